# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs pytest with our configuration on small test files, and checks the order and the report."""
import itertools
import os
import shutil
import subprocess
import sys

import pytest

from harness import TOP, scheduler

TIMED = '''
import os, time, pytest

@pytest.fixture(autouse=True)
def record(request):
    start = time.monotonic()
    time.sleep(0.1)
    yield
    with open('log', 'a') as log:
        print(request.node.originalname, os.getpid(), start, time.monotonic(), file=log)

each = pytest.mark.parametrize('number', range(4))

@each
@pytest.mark.serial
def test_serial(number): pass

@each
def test_ordinary(number): pass

@each
@pytest.mark.group('one')
def test_grouped(number): pass

@each
@pytest.mark.compute
def test_compute(number): pass
'''

OUTCOMES = '''
import os, pytest

def test_passes(): pass
def test_fails(): assert False
def test_crashes_worker(): os._exit(1)

@pytest.mark.parametrize('number', range(2))
def test_skips(number): pytest.skip('a reason')

@pytest.mark.serial
def test_serial(): pass
'''


def test_updating_durations_keeps_the_tests_that_have_not_run(tmp_path, monkeypatch):
    file = 'tests/environment/test_scheduler.py'
    kept, renamed = f'{file}::test_updating_durations[a]', f'{file}::{"former_" * 2}name'
    monkeypatch.setattr(scheduler, 'DURATIONS', tmp_path / 'durations.txt')
    scheduler.DURATIONS.write_text(f'5 {kept}\n6 {renamed}\n7 tests/gone.py::a\n8 {file}::os\n')
    scheduler.update_durations({f'{file}::os': 0.1, 'tests/new.py::a': 9})
    assert scheduler.read_durations() == {kept: 5, 'tests/new.py::a': 9}


def run_pytest(directory, source, workers):
    (directory / 'tests').mkdir()
    (directory / 'tests/test_sample.py').write_text(source)
    shutil.copy(f'{TOP}/tests/conftest.py', directory / 'tests')
    shutil.copy(f'{TOP}/pytest.ini', directory)
    variables = {name: value for name, value in os.environ.items() if not name.startswith('PYTEST')}
    variables['PYTHONPATH'] = f'{TOP}/tests:{TOP}/tests/e2e'
    one_processor = ['taskset', '-c', str(min(os.sched_getaffinity(0)))]
    return subprocess.run(
        [*one_processor, sys.executable, '-m', 'pytest', '-q', f'-n{workers}'],
        cwd=directory,
        env=variables,
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.slow
def test_markers_control_the_schedule(tmp_path):
    result = run_pytest(tmp_path, TIMED, workers=4)
    assert result.stdout.endswith('\n16 passed, 0 failed, 0 skipped\n'), result.stdout
    runs = {}
    for name, pid, start, end in map(str.split, (tmp_path / 'log').read_text().splitlines()):
        runs.setdefault(name, []).append((float(start), float(end), pid))
    # with one processor, compute tests run one at a time too
    for name in ('test_serial', 'test_compute'):
        assert all(a[1] <= b[0] for a, b in itertools.pairwise(sorted(runs[name]))), name
    last_ordinary = max(end for _, end, _ in runs['test_ordinary'] + runs['test_grouped'])
    assert last_ordinary <= min(runs['test_serial'])[0]
    assert len({pid for _, _, pid in runs['test_grouped']}) == 1


@pytest.mark.slow
def test_failures_crashes_and_skips_are_reported(tmp_path):
    result = run_pytest(tmp_path, OUTCOMES, workers=2)
    assert result.returncode == 1
    assert '\n2 skipped: a reason\n' in result.stdout
    assert result.stdout.endswith('\n2 passed, 2 failed, 2 skipped\n'), result.stdout
