# SPDX-License-Identifier: GPL-3.0-or-later
"""The external tools that examine one file at a time. Their clean results are cached."""
import collections
import functools
import hashlib
import os
import re
import shutil
import subprocess
import tempfile

import lint_cleanup
from lint_cache import closure, included_files, snapshot

LIBRARIES = 'libsystemd libnl-3.0 libconfig jansson gnutls libfreeipmi libmodbus libpq'.split()
DEFINES = ['-I.', '-D_GNU_SOURCE', '-DHOLDFAST_VERSION="lint"']
DIALECT = ['-std=gnu2x', '-fms-extensions']
# The clang-format version of Debian 12. Other versions format the same code differently.
FORMAT_VERSION = '14'

# The analyzer abandons a function after this many steps. The limit is a third of clang's default,
# which more than halves the run time. According to debug.Stats, the same basic blocks are still
# visited.
MAX_NODES = 75000
MAX_NODES_DEEP = 225000

# Matches the padding warnings for structures in headers. These warnings are ignored, because the
# structures group their fields by subject, and because a hot restart depends on the layout of some
# of them.
HEADER_PADDING = re.compile(r'\S+\.h:\d+:\d+: warning: Excessive padding in ')

# `findings` is a list of messages. `data` is the tool's output, which is cached if there are no
# findings.
Result = collections.namedtuple('Result', 'findings data', defaults=[''])


def execute(command, **environment):
    return subprocess.run(
        command,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        errors='replace',
        check=False,
        env={**os.environ, 'LC_ALL': 'C.UTF-8', **environment},
    )


def findings_of(process, path):
    """Returns the findings of a tool run. Any output counts as a finding, and so does a failure
    without output.
    """
    lines = (process.stdout + process.stderr).splitlines()
    if process.returncode and not lines:
        return [f'{path}: {process.args[0]} exited with status {process.returncode}']
    return lines


@functools.lru_cache(None)
def library_flags():
    flags = [
        flag
        for name in LIBRARIES
        for flag in execute(['pkg-config', '--cflags', name]).stdout.split()
    ]
    return [re.sub('^-I', '-isystem', flag) for flag in dict.fromkeys(flags)]


@functools.lru_cache(None)
def include_directories():
    output = execute(['gcc', *library_flags(), '-E', '-v', '-x', 'c', os.devnull]).stderr
    return ('.', *re.findall(r'^ (/\S+)$', output, re.M))


@functools.lru_cache(None)
def c_inputs(path):
    return closure(path, lambda header: included_files(header, include_directories()))


class Tool:
    name = program = None
    options = ()
    configuration = ()  # files that affect every result
    batch_size = 1
    statuses = (0, 1)  # exit statuses of a completed run, without and with findings
    version_option = '--version'

    def __init__(self, files):
        self.files = files

    @functools.cached_property
    def version(self):
        output = execute([self.program, self.version_option]).stdout
        return re.sub(r'.*Host CPU.*', '', output)

    @functools.cached_property
    def settings(self):
        """Returns all inputs that can change a result, other than the checked files."""
        with open(shutil.which(self.program), 'rb') as file:
            return self.name, self.options, self.version, hashlib.sha256(file.read()).hexdigest()

    def skip_reason(self):
        return None

    def inputs(self, path):
        return {path, *self.configuration}

    def check(self, paths):
        """Returns a Result for each path."""
        process = execute([self.program, *self.options, *paths])
        findings = findings_of(process, paths[0])
        by_path = {
            path: [line for line in findings if line.startswith(f'{path}:')] for path in paths
        }
        if process.returncode not in self.statuses or sum(map(len, by_path.values())) != len(
            findings
        ):
            failure = findings + [f'{self.program} exited with status {process.returncode}']
            # Report the failure for all files, because the tool may have stopped before checking
            # each one.
            return [Result(failure) for _ in paths]
        return [Result(by_path[path]) for path in paths]


class Analyzer(Tool):
    """A static analyzer for C. It reads a copy of the source with explicit cleanup calls."""

    def inputs(self, path):
        return {*c_inputs(path), *self.configuration, 'tests/lint/lint_cleanup.py'}

    def check(self, paths):
        (path,) = paths
        headers = [
            snapshot(name).text for name in sorted(c_inputs(path)) if not os.path.isabs(name)
        ]
        try:
            text = lint_cleanup.expand(snapshot(path).text, headers)
        except lint_cleanup.Unsupported as error:
            return [Result([f'{path}:{error}'])]
        with tempfile.TemporaryDirectory(prefix='holdfast-lint-') as directory:
            copy = os.path.join(directory, path)
            os.makedirs(os.path.dirname(copy), exist_ok=True)
            with open(copy, 'w', encoding='utf-8', errors='surrogateescape') as file:
                file.write(text)
            findings = self.analyze(copy, os.path.dirname(path) or '.')
        prefix = re.compile(f'^({re.escape(directory)}/|{re.escape(os.getcwd())}/)?([.]/)?', re.M)
        return [Result([prefix.sub('', finding) for finding in findings])]


class ClangTidy(Analyzer):
    name = 'clang-tidy'
    program = os.environ.get('CLANG_TIDY', 'clang-tidy')
    configuration = ('.clang-tidy',)

    def __init__(self, files, deep=False, explain=False):
        super().__init__(files)
        self.shown = 'warning|error|note' if explain else 'warning|error'
        self.options = [
            *DIALECT,
            '-Wno-microsoft-anon-tag',
            *DEFINES,
            *library_flags(),
            '-fno-caret-diagnostics',
            '-Xclang',
            '-analyzer-config',
            '-Xclang',
            f'max-nodes={MAX_NODES_DEEP if deep else MAX_NODES}',
        ]

    def analyze(self, copy, directory):
        # The analyzer allocates its graph in many small steps; huge pages save the page faults.
        process = execute(
            [
                self.program,
                '--quiet',
                '--config-file=.clang-tidy',
                copy,
                '--',
                *self.options,
                f'-iquote{directory}',
            ],
            GLIBC_TUNABLES='glibc.malloc.hugetlb=1',
        )
        lines = [
            line
            for line in process.stdout.splitlines()
            if re.search(f'(^|: )({self.shown}): ', line)
        ]
        # Split the output into findings, keeping each one together with its notes.
        findings = re.split(r'\n(?!.*: note: )', '\n'.join(lines))
        findings = [
            finding for finding in findings if finding and not HEADER_PADDING.match(finding)
        ]
        return findings or (findings_of(process, copy) if process.returncode else [])


class Cppcheck(Analyzer):
    name = program = 'cppcheck'
    options = [
        '--quiet',
        '--std=c11',
        '--enable=warning,performance,portability',
        '--inline-suppr',
        '--suppress=missingIncludeSystem',
        '--suppress=normalCheckLevelMaxBranches',
        *DEFINES,
        '--template={file}:{line}: {severity}: {message} [{id}]',
    ]

    def analyze(self, copy, directory):
        return findings_of(execute([self.program, *self.options, f'-I{directory}', copy]), copy)


class Symbols(Tool):
    """Lists the global symbols of a C file as lines of `name type`, without needing a build."""

    name = 'symbols'
    program = 'gcc'

    def __init__(self, files):
        super().__init__(files)
        self.options = [*DIALECT, *DEFINES, *library_flags(), '-O0', '-w', '-pipe', '-c']

    def inputs(self, path):
        return c_inputs(path)

    def check(self, paths):
        (path,) = paths
        with tempfile.TemporaryDirectory(prefix='holdfast-lint-') as directory:
            process = execute([self.program, *self.options, '-o', f'{directory}/file.o', path])
            if process.returncode == 0:
                process = execute(['nm', '--extern-only', '--portability', f'{directory}/file.o'])
        if process.returncode:
            return [Result(['\n'.join(findings_of(process, path))])]
        return [
            Result(
                [],
                ''.join(' '.join(line.split()[:2]) + '\n' for line in process.stdout.splitlines()),
            )
        ]


class ClangFormat(Tool):
    name = 'format'
    program = 'clang-format'
    options = ['--dry-run', '-Werror', '--ferror-limit=3']
    configuration = ('.clang-format',)
    batch_size = 40

    def skip_reason(self):
        if f' version {FORMAT_VERSION}.' in self.version:
            return None
        return f'the layout is defined by clang-format {FORMAT_VERSION}, which Debian 12 has'

    def check(self, paths):
        process = execute([self.program, *self.options, *paths])
        findings = findings_of(process, paths[0])
        findings = [line for line in findings if ': error: ' in line] or findings
        # Attribute the findings to every file, so that no file of the batch is cached as clean.
        return [Result(findings) for _ in paths]


class Flake8(Tool):
    name = program = 'flake8'
    options = ['--config=.flake8', '--jobs=1']
    configuration = ('.flake8',)
    batch_size = 40


class Codespell(Tool):
    name = program = 'codespell'
    options = ['--check-hidden']
    configuration = ('.codespellrc',)
    batch_size = 400
    statuses = (0, 65)


class Shellcheck(Tool):
    name = program = 'shellcheck'
    options = ['--format=gcc']
    configuration = ('.shellcheckrc',)

    def inputs(self, path):
        return {*closure(path, self.sourced_files), *self.configuration}

    def sourced_files(self, path):
        """Returns the scripts whose base name occurs in a `source` command or directive."""
        commands = re.findall(r'(?:^|[\s;&|({])(?:\. |source[ =])(.*)', snapshot(path).text, re.M)
        words = set(re.findall(r'[\w.+-]+', ' '.join(commands)))
        return {script for script in self.files if os.path.basename(script) in words}


class Manuals(Tool):
    name = 'manuals'
    program = 'man'
    options = ['--warnings', '-E', 'UTF-8', '-l', '-Tutf8', '-Z']

    @functools.cached_property
    def version(self):
        return execute(['man', '--version']).stdout + execute(['groff', '--version']).stdout

    def check(self, paths):
        (path,) = paths
        process = execute([self.program, *self.options, path], MANROFFSEQ='')
        process.stdout = ''  # discard the formatted page; only warnings matter
        return [Result([f'{path}: {line}' for line in findings_of(process, path)])]
