# SPDX-License-Identifier: GPL-3.0-or-later
"""Hooks for all tests: collection, skips by privilege, scheduling and the summary of a run."""
import collections
import contextlib
import gc
import os
import shutil
import signal
import tempfile
import threading
import time

import pytest

from harness import BUILD, SESSION_VARIABLE, cmocka, environment, scheduler

# Tests at idle priority get almost no CPU time while the other tests keep the machine busy.
COMPUTE_TIMEOUT_S = 3600

os.umask(0o022)  # some tests run programs as other users, which must be able to read their files


def is_worker(config):
    return hasattr(config, 'workerinput')


class FailureLog:
    """Appends each failure to a file at once, so that neither a later run nor a lost terminal or a
    killed pytest can lose a rare failure."""

    def __init__(self, path):
        self.path = path
        self.failed = set()

    def pytest_runtest_logreport(self, report):
        for name, output in report.user_properties if report.when == 'setup' else ():
            if name == 'excused_failure':
                self.append(f'REPEATED {report.nodeid} at {time.strftime("%F %T")}', output)
        if report.failed:
            self.failed.add(report.nodeid)
            title = f'FAILED {report.nodeid} at {time.strftime("%F %T")} in {BUILD}'
            self.append(title, report.longreprtext, report.capstdout, report.capstderr)
        elif report.nodeid in self.failed:  # A cluster prints its logs during the teardown.
            texts = [text for name, text in report.sections if name.endswith('teardown')]
            self.append(f'teardown of {report.nodeid}', *texts)

    def append(self, *texts):
        with contextlib.suppress(OSError):  # the tree may belong to another user
            self.path.parent.mkdir(exist_ok=True)
            with open(self.path, 'a', encoding='utf-8', errors='replace') as log:
                print(*texts, sep='\n', file=log)


def pytest_addoption(parser):
    parser.addoption(
        '--update-durations',
        action='store_true',
        help='write the durations of this run to tests/harness/durations.txt',
    )
    parser.addoption(
        '--failure-log',
        default='build/failures.log',
        help='the file to which failures are appended, relative to the top of the tree',
    )


def pytest_configure(config):
    config.pluginmanager.import_plugin('harness.clusters')
    if threading.current_thread() is threading.main_thread():
        # Turn SIGTERM into KeyboardInterrupt, after which pytest tears down the fixtures, so that
        # no cluster is left running.
        signal.signal(signal.SIGTERM, signal.default_int_handler)
    if not is_worker(config):
        directory = os.environ[SESSION_VARIABLE] = tempfile.mkdtemp(prefix='holdfast-session-')
        config.add_cleanup(lambda: shutil.rmtree(directory))
        config.pluginmanager.register(FailureLog(config.rootpath / config.option.failure_log))
        # Detect the privileges once, so that the xdist workers inherit the result.
        environment.privilege_level()


@pytest.hookimpl(hookwrapper=True)
def pytest_collection():
    """Keeps the garbage collector away from the thousands of items, which live until the end."""
    gc.disable()
    yield
    gc.freeze()
    gc.enable()


def pytest_collect_file(file_path, parent):
    if file_path.match('tests/unit/test_*.c') or file_path.match('tests/stories/*.story'):
        return cmocka.Program.from_parent(parent, path=file_path)
    return None


def pytest_collection_modifyitems(items):
    for item in items:
        if item.get_closest_marker('compute') and not item.get_closest_marker('timeout'):
            item.add_marker(pytest.mark.timeout(COMPUTE_TIMEOUT_S))
        for marker in ('root', 'netns'):
            reason = item.get_closest_marker(marker) and environment.skip_reason(marker)
            if reason:
                item.add_marker(pytest.mark.skip(reason=reason))
                break


@pytest.hookimpl(tryfirst=True)
def pytest_collection_finish(session):
    if getattr(session.config, 'workerinput', {}).get('workerid') == 'gw0':
        scheduler.write_plan(session.items)


def pytest_xdist_make_scheduler(config, log):
    return scheduler.QueueScheduling(config, log) if config.getvalue('dist') == 'load' else None


def pytest_terminal_summary(terminalreporter, config):
    stats = terminalreporter.stats
    reasons = collections.Counter(
        report.longrepr[2].removeprefix('Skipped: ') for report in stats.get('skipped', [])
    )
    for reason, count in reasons.most_common():
        terminalreporter.write_line(f'{count} skipped: {reason}')
    reports = [
        report for group in stats.values() for report in group if hasattr(report, 'duration')
    ]
    for report in reports:
        for name, value in report.user_properties if report.when == 'teardown' else ():
            if name == 'repeated':
                terminalreporter.write_line(f'repeated {report.nodeid}: the machine {value}')
    if config.option.update_durations:
        durations = collections.Counter()
        for report in reports:
            durations[report.nodeid] += report.duration
        scheduler.update_durations(durations)


def pytest_unconfigure(config):
    reporter = config.pluginmanager.get_plugin('terminalreporter')
    if reporter and not is_worker(config) and not config.option.collectonly:

        def count(*outcomes):
            return sum(len(reporter.stats.get(outcome, [])) for outcome in outcomes)

        reporter.write_line(
            f'{count("passed")} passed, {count("failed", "error")} failed, '
            f'{count("skipped")} skipped'
        )
