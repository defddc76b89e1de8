# SPDX-License-Identifier: GPL-3.0-or-later
"""The pytest plugin for tests of real daemons. It provides the cluster fixtures, starts the stall
detector and the exec recorder, and repeats tests that failed because the machine stalled.
"""
import contextlib
import os
import subprocess

import pytest
from _pytest.runner import runtestprotocol

import execs
import lib
import loop_device
from harness import environment, safety, session_path, stalls
from usual_cluster import UsualCluster

DIRECTORIES = ('tests/e2e/', 'tests/rest/')
WATCHED_DIRECTORIES = (*DIRECTORIES, 'tests/demo/', 'tests/import/', 'tests/soak/', 'tests/volume/')
FAILED_AT_US = pytest.StashKey[int]()
TIMERS_MS = pytest.StashKey[list]()  # A longer pause excuses the failure.
FAILED = pytest.StashKey[bool]()
monitors = contextlib.ExitStack()


@pytest.fixture
def use_cluster(request):
    """Returns a function that takes a cluster, enters it as a context manager, and closes it after
    the test. If the test has failed, the cluster prints the end of each node's log.
    """
    stack = contextlib.ExitStack()
    yield stack.enter_context
    failure = lib.Failure() if request.node.stash.get(FAILED, True) else None
    stack.__exit__(failure and type(failure), failure, None)


@pytest.fixture
def cluster(use_cluster):
    """Two started nodes and a witness, with the group "web" (tests/e2e/usual_cluster.py)."""
    return use_cluster(UsualCluster(environment.has_full_root()).up())


@pytest.fixture
def three_node_cluster(use_cluster):
    """Three started nodes that can all run the group "web", which has one floating IP."""
    return use_cluster(lib.Cluster().up())


@pytest.fixture(autouse=True)
def detect_violations(request):
    """Covers the clusters that outlive their test, and the programs that belong to no cluster."""
    # An earlier crash counts only in a shared cluster, because unit tests cause crashes on purpose.
    earlier, is_shared = lib.take_crashes(), bool(lib.open_clusters)
    yield
    if not request.node.nodeid.startswith(WATCHED_DIRECTORIES):
        return
    found = [text for c in lib.open_clusters for text in c.find_safety_violations()]
    lib.check_safety(found + lib.take_crashes() + earlier * is_shared)


@pytest.fixture(autouse=True)
def isolate_cluster_test(request, detect_violations):
    """Resets the process state after a cluster test, and checks that no secret was exposed."""
    if not request.node.nodeid.startswith(DIRECTORIES):
        yield
        return
    variables, offset = dict(os.environ), execs.log_size()
    execs.secrets.clear()
    yield
    os.environ.clear()
    os.environ.update(variables)
    if 'shared_clusters' not in request.fixturenames or request.node.stash.get(FAILED, True):
        lib.close_clusters()
    with open(lib.SEEN_STATES_FILE, 'a', encoding='ascii') as file:
        file.write(''.join(f'{state}\n' for state in lib.seen_states))
    secret = execs.find_secret(offset)
    assert not secret, f'a program received {secret} as an argument, which every user can read'


def start_monitors(test_ids):
    """Starts the stall detector and the recorder of program arguments, once for the session."""
    if os.path.exists(session_path('stalls')):
        return
    with open(session_path('stalls'), 'wb') as log:
        if not environment.has_namespaces() or not any(t.startswith(DIRECTORIES) for t in test_ids):
            return
        detector = monitors.enter_context(
            subprocess.Popen([lib.build_helper('probe'), 'still'], stdout=log)
        )
    monitors.callback(detector.terminate)
    if environment.has_full_root():
        monitors.enter_context(
            execs.record_execs(lib.build_helper('execs', '-lbpf'), lib.build_helper('execs.bpf'))
        )


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_node_collection_finished(ids):
    start_monitors(ids)


def pytest_collection_finish(session):
    if not hasattr(session.config, 'workerinput') and not session.config.option.collectonly:
        start_monitors([item.nodeid for item in session.items])


def pytest_sessionfinish(session):
    monitors.close()
    if not hasattr(session.config, 'workerinput'):
        loop_device.remove_unused()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    if call.excinfo and call.excinfo.errisinstance(lib.Skipped):
        report.outcome = 'skipped'
        report.longrepr = (str(item.path), item.location[1] + 1, f'Skipped: {call.excinfo.value}')
    item.stash[FAILED] = report.failed
    if report.failed and not item.stash.get(FAILED_AT_US, 0):
        item.stash[FAILED_AT_US] = lib.Watch.now()
        item.stash[TIMERS_MS] = list(lib.seen_detection_times_ms)
        if call.excinfo and call.excinfo.errisinstance(lib.LimitExceeded):
            item.stash[TIMERS_MS].append(call.excinfo.value.limit_ms)


def pytest_runtest_protocol(item, nextitem):
    # Almost every long run includes a pause, so repeating such runs would hide their failures.
    is_long = any(map(item.get_closest_marker, ('stress', 'apps')))
    if not item.nodeid.startswith(DIRECTORIES) or is_long:
        return None
    item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
    for tries_left in reversed(range(stalls.TRIES)):
        item._report_sections.clear()  # the output of the previous attempt
        lib.seen_detection_times_ms.clear()
        since_us, item.stash[FAILED_AT_US] = lib.Watch.now(), 0
        reports = runtestprotocol(item, log=False, nextitem=nextitem)
        failures = '\n'.join(report.longreprtext for report in reports if report.failed)
        output = f'{failures}\n{reports[-1].capstderr}'
        until_us = item.stash[FAILED_AT_US]
        pause = failures and stalls.explaining_pause_ms(item.stash[TIMERS_MS], since_us, until_us)
        if not pause or not tries_left or safety.shows_violation(failures, output):
            break
        error = next((line[1:].strip() for line in failures.splitlines() if line[:2] == 'E '), '')
        item.user_properties.append(('repeated', f'paused for {pause} ms; {error[:200]}'))
        item.user_properties.append(('excused_failure', output))
    if safety.is_repeatable(failures, output):
        reports[-1].user_properties.append(('repeatable', item.nodeid))  # for tests/repeat-flaky
    for report in reports:
        item.ihook.pytest_runtest_logreport(report=report)
    item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
    return True
