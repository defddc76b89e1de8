# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests an exec resource that is restarted by hand in maintenance mode (G37b, G37c)."""
from pathlib import Path

import pytest

from lib import Cluster

pytestmark = pytest.mark.root

# Each node has its own directory, named after its address. The service holds a lock there.
SCRIPT = """#!/bin/sh
cd "${0%/*}/n$(ip -o -4 address show eth0 | sed 's|/.*||; s/.*[.]//')"
echo $1 >>calls
[ ! -e broken-$1 ] || exit 4
[ ! -e ignored-$1 ] || exit 0
case $1 in
start) exec 9>lock; flock -w 1 9 || exit 0; setsid sleep 600 >/dev/null 2>&1 & echo $! >pid ;;
stop) flock -sn lock true || kill "$(cat pid)"; flock -s lock true ;;
status) ! flock -sn lock true ;;
esac
"""


class Scripted(Cluster):
    options = ''

    def configure(self, *verbs):
        keys = ' '.join(f'{verb} = [ "{self.dir}/svc", "{verb}" ];' for verb in verbs)
        self.groups = f"""( {{ name = "g"; nodes = [ "n1", "n2" ]; accept_split_brain_risk = true;
          resources = ( {{ type = "exec"; name = "svc"; {keys} {self.options} }} ); }} )"""

    def by_hand(self, node, verb):
        return self.run_in(node, f'{self.dir}/svc', verb, check=False).returncode == 0

    def install(self, *verbs):
        Path(self.dir, 'svc').write_text(SCRIPT, encoding='ascii')
        Path(self.dir, 'svc').chmod(0o755)
        self.configure(*verbs)

    def restart_in_maintenance(self, *verbs):
        self.install(*verbs)
        self.up().wait_group('n1', 'g', current=['n1'])
        self.cli('n1', 'maintenance', 'on')
        self.by_hand('n1', 'stop')
        self.wait('the exit to be noticed', lambda: self.events('n1', 'resource-lost'))
        self.by_hand('n1', 'start')

    def run_outside_cgroup(self, options=''):
        self.options = options
        self.restart_in_maintenance('start', 'stop', 'status')
        self.cli('n1', 'maintenance', 'off')
        self.wait_group('n1', 'g', current=['n1'])

    def wait_polls(self, count):
        calls = Path(self.dir, 'n1', 'calls')
        calls.write_bytes(b'')
        self.wait('the status command', lambda: calls.read_bytes().count(b'status') >= count)

    def end_maintenance_with_broken(self, verb):
        Path(self.dir, 'n2', f'broken-{verb}').touch()
        self.cli('n1', 'maintenance', 'off', check=False)
        self.wait('the way out', lambda: 'node stop n2' in str(self.status('n1')['verdict']))

    def has_owner_stopped(self):
        return 'stopping on n1' in str(self.events('n1', 'resource-stopping'))

    def wait_restart(self):
        self.wait('the restart', lambda: len(self.events('n1', 'resource-online')) == 2)


@pytest.fixture(name='c')
def scripted_fixture(use_cluster):
    return use_cluster(Scripted(detection='2s'))


def test_status_command_keeps_the_service_and_finds_a_second_copy(c):
    c.restart_in_maintenance('start', 'stop', 'status')
    c.by_hand('n2', 'start')
    c.end_maintenance_with_broken('status')
    Path(c.dir, 'n2', 'broken-status').unlink()
    c.wait('the second copy to be stopped', lambda: not c.by_hand('n2', 'status'))
    c.wait_group('n1', 'g', current=['n1'])
    assert not c.has_owner_stopped()
    c.by_hand('n1', 'stop')
    c.wait_restart()


@pytest.mark.slow
@pytest.mark.parametrize('way_out', ['node-stop', 'status'])
def test_service_keeps_running_while_its_stop_fails_on_the_standby(c, way_out):
    c.restart_in_maintenance('start', 'stop')
    c.end_maintenance_with_broken('stop')
    assert c.by_hand('n1', 'status') and not c.has_owner_stopped()
    if way_out == 'status':
        c.configure('start', 'stop', 'status')
        Path(c.dir, 'new.conf').write_text(c.config_text('n1'), encoding='ascii')
        c.cli('n1', 'config', 'apply', f'{c.dir}/new.conf', '--yes')
    else:
        c.cli('n1', 'node', 'stop', 'n2')
    c.wait_restart()


def test_move_waits_until_status_confirms_the_stop(c):
    c.run_outside_cgroup()
    Path(c.dir, 'n1', 'ignored-stop').touch()
    c.cli('n1', 'group', 'move', 'g', 'n2', '--no-wait')
    c.wait_polls(10)
    assert not c.by_hand('n2', 'status')
    Path(c.dir, 'n1', 'ignored-stop').unlink()
    c.by_hand('n1', 'stop')
    c.wait_group('n1', 'g', current=['n2'])


def test_stop_fails_if_status_does_not_confirm_it(c):
    c.run_outside_cgroup('stop_timeout = "1s";')
    Path(c.dir, 'n1', 'ignored-stop').touch()
    c.cli('n1', 'group', 'stop', 'g', '--no-wait')
    c.wait('the failure', lambda: b'not confirmed the stop' in Path(c.dir, 'n1.log').read_bytes())


@pytest.mark.slow
def test_inconclusive_status_is_tolerated_for_a_limited_time(c):
    c.run_outside_cgroup('stop_timeout = "5s";')
    Path(c.dir, 'n1', 'broken-status').touch()
    c.wait_polls(3)
    assert not c.has_owner_stopped()
    c.wait('the failure', lambda: 'no answer' in str(c.events('n1', 'resource-lost')))
    Path(c.dir, 'n1', 'broken-status').unlink()
    c.wait_restart()


@pytest.mark.slow
def test_adopted_service_is_polled(c):
    c.install('start', 'stop', 'status')
    c.up(start=False).by_hand('n1', 'start')
    pid = Path(c.dir, 'n1', 'pid').read_bytes()
    for node in c.names:
        c.start(node)
    c.wait_group('n1', 'g', current=['n1'])
    assert Path(c.dir, 'n1', 'pid').read_bytes() == pid
    c.wait_polls(2)
    c.by_hand('n1', 'stop')
    c.wait('the restart', lambda: c.by_hand('n1', 'status'))
