# SPDX-License-Identifier: GPL-3.0-or-later
"""Virtual machines as a fixture. The tests of a module share them and run in order."""
import contextlib
import os
import signal
import subprocess

import pytest

from vm_service import HERE, guest, lab, packages

CANNOT_RUN = 77  # exit status of build-image if it cannot run on this machine
KEEP = os.environ.get('KEEP') == '1'
BROKEN = pytest.StashKey[str]()  # per module: the test that left the machines in an unknown state


class Machines:
    """Builds images and starts the machines of one test module."""

    def __init__(self, patch):
        self.patch = patch
        self.diagnostics = 'holdfast status --long; holdfast events --all -n 100'
        self.started = False

    def use_image(self, suffix, more_packages):
        """Selects a separate image that has `more_packages` installed."""
        top = lab.LAB + suffix
        self.patch.setenv('LAB', top)
        self.patch.setenv('MORE', more_packages)
        self.patch.setattr(lab, 'LAB', top)
        self.patch.setattr(lab, 'CACHE', f'{top}/cache/{lab.THIS_RELEASE}')
        self.patch.setattr(lab, 'RUN', f'{top}/run')

    @staticmethod
    def build_image(release=lab.THIS_RELEASE):
        """Builds the image if necessary, or skips the test if that is impossible here."""
        done = subprocess.run(
            [f'{HERE}/build-image', '--if-needed', release],
            check=False,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        if done.returncode == CANNOT_RUN:
            pytest.skip(done.stdout.strip().rpartition('\n')[2])
        assert done.returncode == 0, done.stdout

    def start(self, count, set_up, options=('san=0', 'data=256M'), needs_package=True):
        """Boots `count` machines and calls `set_up`. With KEEP=1, running machines are reused."""
        if needs_package and not packages():
            pytest.fail('there is no Debian package; run `make deb`')
        self.started = True
        if KEEP and lab.vms():
            return
        lab.down()  # remove the leftovers of a killed run
        self.build_image()
        lab.up(count, *options)
        set_up()

    def logs(self):
        for i in lab.vms():
            try:
                text = guest(
                    i,
                    'dmesg | tail -n 40; journalctl -b -u holdfast -n 20 --no-pager; '
                    f'{{ {self.diagnostics}; }} 2>&1',
                    30,
                    check=False,
                )
            except lab.Fail as error:
                text = str(error)
            # Only the console shows why the kernel of a machine that was fenced had stopped.
            yield f'vm{i}', f'{text}\nThe end of its console:\n{lab.said(i, 100)}'


RUNNING = pytest.StashKey[Machines]()


@pytest.fixture(scope='module')
def machines(request):
    """The module's machines, not started yet. They are removed afterwards unless KEEP=1."""
    if hasattr(request.config, 'workerinput'):
        pytest.fail('tests with virtual machines share one network; run them without -n')
    with pytest.MonkeyPatch.context() as patch, contextlib.ExitStack() as stack:
        # SIGTERM interrupts the run as Ctrl-C does, so that the machines are removed.
        previous = signal.signal(signal.SIGTERM, signal.default_int_handler)
        stack.callback(signal.signal, signal.SIGTERM, previous)
        running = request.node.stash[RUNNING] = Machines(patch)
        yield running
        if running.started and not KEEP:
            lab.down()


def pytest_runtest_setup(item):
    failed = item.getparent(pytest.Module).stash.get(BROKEN, None)
    if failed:
        pytest.skip(f'the state of the machines is unknown after the failure of {failed}')


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    report = (yield).get_result()
    stash = item.getparent(pytest.Module).stash
    if report.failed and call.when != 'teardown' and RUNNING in stash:
        stash[BROKEN] = item.name
        report.sections.extend(stash[RUNNING].logs())
