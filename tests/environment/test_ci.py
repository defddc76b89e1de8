# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests which failures the gate repeats, and what the nightly run selects and reports."""
import collections
import os
import re
import shutil
import subprocess
import sys
import time

import pytest

from harness import TOP, safety

pytestmark = pytest.mark.compute

# Each test fails in its first `runs` runs.
SAMPLE = '''
import os, pathlib, shutil, subprocess, time, pytest, harness, lib
from unittest import mock

def read_status(detection_ms):
    reply = dict(parameters=dict(status=dict(timeout_us=detection_ms * 1000)))
    with mock.patch('lib.Varlink') as varlink:
        varlink().__enter__().call.return_value = reply
        lib.Cluster.status(mock.Mock(), 'n1')

def pause(*lengths_ms):
    for ms in lengths_ms:
        time.sleep(ms / 1000)
        with open(harness.session_path('stalls'), 'a') as log:
            print(lib.Watch.now(), f'!{{ms * 1000}}', file=log)

@pytest.fixture
def shared_clusters():
    pass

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
SHARED = 'request.getfixturevalue("shared_clusters"); c = lib.Cluster(); '
LONE_CRASH = 'subprocess.run([shutil.copy("/bin/sh", "./holdfast-x"), "-c", "kill -SEGV $$"])'
CLAIM = 'pathlib.Path(c.dir, "n1.log").write_text("holdfastd got no CPU time for 2 s"); '
PAUSE = 'read_status(100); pause(200); '
MODULES = f'{TOP}/tests:{TOP}/tests/e2e'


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


def run_sample(tmp_path, directory, failure, count=1, runs=1):
    (tmp_path / 'tests' / directory).mkdir(parents=True)
    sample = SAMPLE.format(failure=failure, count=count, runs=runs)
    (tmp_path / 'tests' / directory / 'test_sample.py').write_text(sample)
    shutil.copy(f'{TOP}/pytest.ini', tmp_path)
    # The monitors are left out, because a real pause of the machine would cause another run.
    with open(f'{TOP}/tests/conftest.py', encoding='utf-8') as conftest:
        (tmp_path / 'tests/conftest.py').write_text(
            conftest.read() + 'environment.has_namespaces = lambda: False\n'
        )
    return run(tmp_path, sys.executable, '-m', 'pytest', '--junitxml=report', PYTHONPATH=MODULES)


@pytest.mark.slow
@pytest.mark.parametrize(
    'code',
    [
        pytest.param('c = lib.Cluster(); ' + CRASH + PAUSE, id='crash'),
        pytest.param(SHARED + DOUBLE_START, id='double start in a shared cluster'),
        pytest.param(LONE_CRASH, id='crash without a cluster', marks=pytest.mark.root),
    ],
)
def test_violation_alone_fails_a_test(tmp_path, code):
    assert run_sample(tmp_path, 'rest', code).returncode == 1
    log = (tmp_path / 'build/failures.log').read_text()
    assert log.startswith('FAILED tests/rest/test_sample.py') and 'SafetyViolation' in log


@pytest.mark.slow
def test_failure_log_has_the_logs_of_the_nodes(tmp_path):
    code = f'c = request.getfixturevalue("use_cluster")(lib.Cluster()); {CLAIM}{TIMEOUT}'
    run_sample(tmp_path, 'e2e', code)
    _, _, teardown = (tmp_path / 'build/failures.log').read_text().partition('teardown of')
    assert 'got no CPU time' in teardown


@pytest.mark.slow
@pytest.mark.parametrize('excuse, status', [(PAUSE, 0), ('', 1)], ids=['measured', 'logged'])
def test_daemon_cannot_excuse_a_failure(tmp_path, excuse, status):
    code = f'c = request.getfixturevalue("use_cluster")(lib.Cluster()); {CLAIM}{excuse}{TIMEOUT}'
    assert run_sample(tmp_path, 'e2e', code).returncode == status
    log = (tmp_path / 'build/failures.log').read_text()
    assert 'waited 60 s for: a group' in log and 'got no CPU time' in log


@pytest.mark.slow
@pytest.mark.parametrize(
    'code, status',
    [
        pytest.param('pause(*[49] * 8); assert False', 1, id='many short pauses'),
        pytest.param('pause(200); assert False', 1, id='shorter than the detection time'),
        pytest.param('pause(400); assert False', 0, id='longer than the detection time'),
        pytest.param('pause(200); lib.check_duration(210, 150, "")', 0, id='longer than a limit'),
        pytest.param('pause(100); lib.check_duration(210, 150, "")', 1, id='shorter than a limit'),
    ],
)
def test_pause_is_compared_with_the_timers_of_the_test(tmp_path, code, status):
    assert run_sample(tmp_path, 'e2e', f'read_status(300); {code}').returncode == status
    assert (tmp_path / 'runs-0').read_text() == ('x' if status else 'xx')


@pytest.mark.slow
def test_timers_of_an_earlier_test_do_not_count(tmp_path):
    code = 'read_status([50, 300][number]); pause(100); assert number == 0'
    assert '1 passed, 1 failed' in run_sample(tmp_path, 'e2e', code, count=2).stdout


@pytest.mark.slow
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
    first = run_sample(tmp_path, directory, failure, count, runs)
    assert first.stdout.count('\nFAILED ') == count, first.stdout
    second = run(tmp_path, f'{TOP}/tests/repeat-flaky', 'report', PYTHONPATH=MODULES)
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


FAKE_MAKE = '''case $* in
check-sim | 'lab T=short') echo "FAILED test of $*"; exit 2 ;;
*) echo "$*" >>calls; sleep ${HANG:-0} ;;
esac'''
DAYS = [day + week for week in '12' for day in ('Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun')]
Stage = collections.namedtuple('Stage', 'day minutes')


def commit(directory, *paths, age_s=0):
    """Commits the files at `paths`, each with a slow test as its content."""
    for path in paths:
        (directory / path).parent.mkdir(parents=True, exist_ok=True)
        (directory / path).write_text('@pytest.mark.slow\n')
    git = ('git', '-c', 'user.name=test', '-c', 'user.email=test@example.org')
    date = f'{time.time() - age_s:.0f} +0000'
    for command in (('init',), ('add', *paths), ('commit', '-m', 'test')):
        assert run(directory, *git, *command, GIT_COMMITTER_DATE=date).returncode == 0


@pytest.fixture
def nightly(tmp_path):
    """Runs .ci/nightly with a fake make, in a repository whose last commit is two days old."""
    shutil.copytree(f'{TOP}/.ci', tmp_path / '.ci')
    commit(tmp_path, 'tests/harness/durations.txt', 'rest/old.c', age_s=2 * 86400)
    for name, text in {
        'packaging/install-deps': '',
        'tests/build': '',
        'tests/run-in-clean-root': 'exec "$@"',
        'bin/make': FAKE_MAKE,
        # Show only the command, because following the log would cost 0.1 s for each stage.
        'bin/tail': 'for log; do :; done; head -n 1 "$log"',
    }.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(f'#!/bin/sh\n{text}\n')
        (tmp_path / name).chmod(0o755)
    defaults = dict(PATH=f'{tmp_path}/bin:{os.environ["PATH"]}', SEED='', DAY='Sat1', SINCE='')
    return lambda *stages, **more: run(tmp_path, '.ci/nightly', *stages, **{**defaults, **more})


def list_stages():
    rows = map(str.split, run(TOP, '.ci/nightly', '--list').stdout.splitlines())
    return {name: Stage(day, int(minutes)) for name, day, minutes, *_ in rows}


def started_stages(result):
    return re.findall(r'^== run_stage (\S+)$', result.stdout, re.M)


@pytest.mark.slow
def test_nightly_continues_and_lists_all_failures(tmp_path, nightly):
    result = nightly('--all')
    summary = result.stdout.partition('stages passed')[2]
    assert result.returncode == 1 and started_stages(result) == list(list_stages())
    assert re.findall('FAILED test of (.*)', summary) == ['check-sim', 'lab T=short']
    assert nightly('fuzz', 'lint').returncode == 0
    assert len(list(tmp_path.glob('build/nightly/*/lint.log'))) == 2
    assert nightly('fuzz', 'nothing').returncode == 64


def test_nightly_runs_every_stage_within_two_weeks(nightly):
    stages = list_stages()
    nights = [started_stages(nightly(DAY=day)) for day in DAYS]
    assert set().union(*nights) == set(stages)
    # The installation of packages and the build need the rest of the night.
    assert max(sum(stages[name].minutes for name in night) for night in nights) <= 80
    assert nightly(DAY='Monday').returncode == 64
    assert started_stages(nightly(DAY='')) in nights


@pytest.mark.parametrize('kind, at_release', [('soak', set()), ('lab', {'week', 'release'})])
def test_nightly_has_every_long_test(kind, at_release):
    lines = run(TOP, 'make', '-s', kind, 'T=', MAKEFLAGS='').stdout.splitlines()
    expected = {f'{kind}-{name}' for name in {line.split()[0] for line in lines} - at_release}
    assert {name for name in list_stages() if name.startswith(f'{kind}-')} == expected


def test_make_lab_has_every_module():
    with open(f'{TOP}/tests/long.mk', encoding='utf-8') as rules:
        named = ' '.join(re.findall(r'\t\$\(call pytest_vm,([\w ]+)', rules.read())).split()
    modules = re.findall(r'test_vm_(\w+)\.py', ' '.join(os.listdir(f'{TOP}/tests/lab')))
    assert set(named) == set(modules)


@pytest.mark.slow
def test_nightly_adds_the_stages_for_recent_changes_that_fit(tmp_path, nightly):
    usual = started_stages(nightly())
    commit(tmp_path, 'tests/model/a.pml', 'tests/e2e/test_new.py')
    assert started_stages(nightly()) == [*usual, 'changed-tests', 'model']
    assert 'PYTEST_ARGS=tests/e2e/test_new.py' in (tmp_path / 'calls').read_text()
    assert started_stages(nightly(SINCE='HEAD')) == usual
    assert nightly(SINCE='unknown').returncode == 64

    result = nightly(NIGHT_LIMIT_S='600')
    assert result.returncode == 0 and started_stages(result) == [*usual, 'changed-tests']
    assert 'no time tonight for: model' in result.stdout


def test_nightly_prints_new_seeds(tmp_path, nightly):
    output = nightly('soak-rest').stdout + nightly('soak-rest').stdout
    calls = set((tmp_path / 'calls').read_text().splitlines())
    assert len(calls) == 2
    assert all(call.startswith('soak T=rest SHORT=1 SEED=') and call in output for call in calls)


def test_nightly_ends_a_stage_at_its_limit(nightly):
    result = nightly('lint', HANG='9999', STAGE_LIMIT_S='1')
    assert result.returncode == 1 and result.stdout.endswith('FAILED to finish within 1 s\n')


@pytest.mark.slow
def test_nightly_ends_with_the_night_and_fails_the_stages_that_it_missed(nightly):
    result = nightly(HANG='9999', NIGHT_LIMIT_S='2')
    assert result.returncode == 1 and '== 0 of ' in result.stdout
    assert 'FAILED to start' in result.stdout.splitlines()[-1]


@pytest.mark.parametrize('kind', ['lab', 'soak', 'bench'])
def test_make_lists_every_long_test(kind):
    with open(f'{TOP}/tests/long.mk', encoding='utf-8') as rules:
        names = set(re.findall(rf'^{kind}/([\w-]+)', rules.read(), re.M))
    result = run(TOP, 'make', '-s', kind, 'T=unknown', MAKEFLAGS='')
    assert result.returncode and {line.split()[0] for line in result.stdout.splitlines()} == names
