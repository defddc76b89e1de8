# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests holdfast-import on the files in tests/golden/import, unchanged and damaged.

After a deliberate change, run this module with GOLDEN_UPDATE=1 and read `git diff`.
"""
import fnmatch
import json
import os
import subprocess
import sys
import tempfile

import pytest

from harness import BIN, TOP
from harness.process import run_idle

GOLDEN_DIR = f'{TOP}/tests/golden/import'
PROGRAM = f'{BIN}/holdfast-import'


def golden_text(directory, files):
    done = subprocess.run(
        [PROGRAM, '--', *files], cwd=directory, capture_output=True, text=True, timeout=60
    )
    return f'---- result\n{done.stdout}---- list\n{done.stderr}---- exit status {done.returncode}\n'


def clp_text(path):
    """Imports a clp.conf with --json and formats the result as golden text."""
    with tempfile.TemporaryDirectory() as directory:
        os.symlink(path, f'{directory}/clp.conf')
        done = subprocess.run(
            [PROGRAM, '--json', 'clp.conf'],
            cwd=directory,
            capture_output=True,
            text=True,
            check=False,
            timeout=60,
        )
    found = json.loads(done.stdout)
    notes = ''.join(
        f'{n["file"]}:{n["line"]}: {n["path"]}: '
        f'{"" if n["imported"] else "not imported: "}{n["text"]}\n'
        for n in found['list']
    )
    problems = ''.join(
        f'result:{p["line"]}: {p["severity"]}: {p["text"]}\n' for p in found['problems']
    )
    return f'---- result\n{found["config"]}---- list\n{notes}---- by hand\n{problems}'


def compare(path, got):
    if os.environ.get('GOLDEN_UPDATE'):
        with open(path, 'w', encoding='utf-8') as file:
            file.write(got)
    with open(path, encoding='utf-8') as file:
        assert got == file.read(), 'to see the difference: GOLDEN_UPDATE=1, then git diff'


@pytest.mark.parametrize('name', sorted(next(os.walk(GOLDEN_DIR))[1]))
def test_pacemaker_or_keepalived(name):
    path = f'{GOLDEN_DIR}/{name}'
    compare(f'{path}.out', golden_text(path, sorted(os.listdir(path))))


@pytest.mark.parametrize('name', sorted(fnmatch.filter(os.listdir(GOLDEN_DIR), '*.conf')))
def test_clusterpro(name):
    compare(f'{GOLDEN_DIR}/{name.removesuffix(".conf")}.out', clp_text(f'{GOLDEN_DIR}/{name}'))


@pytest.mark.compute
@pytest.mark.parametrize(
    'first, rounds', [(1, 200), pytest.param(201, 1800, marks=pytest.mark.slow)]
)
def test_damaged_files(first, rounds):
    done = run_idle([sys.executable, f'{TOP}/tests/import/fuzz.py', str(rounds), str(first)])
    assert done.returncode == 0, done.stdout
