# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks that only new Python and JavaScript files get. exempt.txt lists the older files."""
import os
import shutil

from lint_tools import execute, findings_of

HERE = os.path.dirname(os.path.abspath(__file__))
# `packaging/install-deps javascript` installs the packages of package.json here.
NODE_MODULES = '/usr/local/lib/holdfast-test/javascript/node_modules'


def read_exempt():
    with open(f'{HERE}/exempt.txt', encoding='utf-8') as file:
        return {line.strip() for line in file if not line.startswith('#')}


def new_files(paths, in_tests):
    exempt = read_exempt()
    return [p for p in paths if p not in exempt and (in_tests or not p.startswith('tests/'))]


def run(command, part, paths):
    if not paths:
        return []
    if not shutil.which(command[0]):
        return [f'{os.path.basename(command[0])} is missing: run packaging/install-deps {part}']
    process = execute([*command, *paths], NODE_PATH=NODE_MODULES)
    return findings_of(process, paths[0]) if process.returncode else []


def mypy(paths):
    """Imports of exempt modules have no types, so they are not followed."""
    command = ['mypy', '--strict', '--no-error-summary', '--scripts-are-modules']
    command += ['--follow-imports=skip', '--ignore-missing-imports', '--cache-dir=build/mypy']
    return run(command, 'lint', new_files(paths, in_tests=False))


def eslint(paths):
    command = [f'{NODE_MODULES}/.bin/eslint', '--config', f'{HERE}/eslint.config.cjs']
    return run(command, 'javascript', new_files(paths, in_tests=True))


def tsc(paths):
    """tsc also checks the files that a new one imports, so their findings are left out."""
    command = [f'{NODE_MODULES}/.bin/tsc', '--checkJs', '--allowJs', '--noEmit', '--strict']
    command += ['--target', 'esnext', '--module', 'preserve', '--pretty', 'false']
    ignored = (' ', *(f'{path}(' for path in read_exempt()))
    lines = run(command, 'javascript', new_files(paths, in_tests=False))
    return [line for line in lines if not line.startswith(ignored)]
