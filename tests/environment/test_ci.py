# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests which failures the gate repeats, and that the nightly run continues after a failure."""
import os
import shutil
import subprocess
import sys

import pytest

from harness import TOP, safety

pytestmark = pytest.mark.compute

# Each test fails in its first `runs` runs.
SAMPLE = '''
import os, pathlib, signal, subprocess, pytest, lib

@pytest.mark.parametrize('number', range({count}))
def test_sample(number, request):
    with open(f'runs-{{number}}', 'a') as log:
        log.write('x')
    if os.path.getsize(log.name) <= {runs}:
        {failure}
'''
TIMEOUT = 'raise lib.Failure("waited 60 s for: a group")'
CLUSTER = 'c = lib.Cluster(); request.addfinalizer(c.close); '
CRASH = 'c.spawn_on_host(["sh", "-c", "ulimit -c 0; kill -ABRT $$"], "n1.log").wait(); '
DOUBLE_START = 'pathlib.Path(c.dir, "app.double").touch(); '


def run(directory, *command, **variables):
    inherited = {name: value for name, value in os.environ.items() if not name.startswith('PYTEST')}
    return subprocess.run(
        command,
        cwd=directory,
        env={**inherited, **variables},
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.parametrize(
    'directory, failure, count, runs, repeated, accepted',
    [
        pytest.param('e2e', CLUSTER + TIMEOUT, 1, 1, True, True, id='flaky'),
        pytest.param('e2e', TIMEOUT, 1, 2, True, False, id='fails twice'),
        pytest.param('e2e', TIMEOUT, 4, 1, False, False, id='too many'),
        pytest.param('unit', TIMEOUT, 1, 1, False, False, id='unit test'),
        pytest.param('e2e', 'assert [] == ["row"]', 1, 1, False, False, id='assertion'),
        pytest.param('e2e', CLUSTER + CRASH + TIMEOUT, 1, 1, False, False, id='crash'),
        pytest.param('e2e', CLUSTER + DOUBLE_START + TIMEOUT, 1, 1, False, False, id='two owners'),
    ],
)
def test_gate_repeats_only_harmless_failures(
    tmp_path, directory, failure, count, runs, repeated, accepted
):
    (tmp_path / 'tests' / directory).mkdir(parents=True)
    sample = SAMPLE.format(failure=failure, count=count, runs=runs)
    (tmp_path / 'tests' / directory / 'test_sample.py').write_text(sample)
    shutil.copy(f'{TOP}/pytest.ini', tmp_path)
    # The monitors are left out, because a real pause of the machine would cause another run.
    with open(f'{TOP}/tests/conftest.py', encoding='utf-8') as conftest:
        (tmp_path / 'tests/conftest.py').write_text(
            conftest.read() + 'environment.has_namespaces = lambda: False\n'
        )
    path = f'{TOP}/tests:{TOP}/tests/e2e'
    first = run(tmp_path, sys.executable, '-m', 'pytest', '--junitxml=report', PYTHONPATH=path)
    assert first.stdout.endswith(f'\n0 passed, {count} failed, 0 skipped\n'), first.stdout
    second = run(tmp_path, f'{TOP}/tests/repeat-flaky', 'report', PYTHONPATH=path)
    assert (tmp_path / 'runs-0').read_text() == 'x' * (1 + repeated)
    assert second.returncode == (not accepted), second.stderr
    assert ('\nFLAKY tests/e2e/test_sample.py::test_sample[0]\n' in second.stdout) == accepted
    assert not accepted or 'waited 60 s for: a group' in second.stdout


@pytest.mark.parametrize(
    'errors, violation, repeatable',
    [
        (['lib.Failure: build/bin/holdfast --socket s group move: exit 1: busy'], False, True),
        (['lib.Failure: build/bin/holdfast --socket s status: exit -11: '], True, False),
        (["FileNotFoundError: [Errno 2] No such file: '/sys/fs/cgroup/a'"], False, True),
        (["FileNotFoundError: [Errno 2] No such file: '/mnt/records'"], False, False),
        (['lib.Failure: two nodes answered at once for 12.0 ms'], True, False),
        (['lib.Failure: after the move: 2 acknowledged rows are lost: [1, 2]'], True, False),
        (['lib.Failure: waited 60 s for: one of [] alone to hold 10.90.0.200'], True, False),
        (['lib.Failure: waited 60 s for: a group', 'assert 1 == 2'], False, False),
        ([], False, False),
    ],
)
def test_failures_are_classified(errors, violation, repeatable):
    failure = ''.join(f'    step()\nE   {error}\nE   details\n' for error in errors)
    assert safety.shows_violation(failure, '') == violation
    assert safety.is_repeatable(failure, '') == repeatable


def test_nightly_continues_and_lists_all_failures(tmp_path):
    shutil.copytree(f'{TOP}/.ci', tmp_path / '.ci')
    for name, text in {
        'packaging/install-deps': '',
        'tests/run-in-clean-root': 'exec "$@"',
        'bin/make': 'case $1 in check-*) echo "FAILED test of $1"; exit 2;; esac; touch $1',
    }.items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_text(f'#!/bin/sh\n{text}\n')
        (tmp_path / name).chmod(0o755)
    path = f'{tmp_path}/bin:{os.environ["PATH"]}'
    result = run(tmp_path, '.ci/nightly', PATH=path)
    summary = result.stdout.partition('2 of 5 stages passed')[2]
    assert result.returncode == 1 and (tmp_path / 'lint').exists()
    assert 'FAILED test of check-all' in summary and 'FAILED test of check-vm' in summary
    assert run(tmp_path, '.ci/nightly', 'fuzz', 'lint', PATH=path).returncode == 0
