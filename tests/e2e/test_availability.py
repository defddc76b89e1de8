# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that real daemons record every interruption, and keep the records."""
import csv
import json
import os
import signal
import time
from pathlib import Path

import pytest

from lib import VIP, Cluster, Failure, report

pytestmark = [pytest.mark.netns, pytest.mark.slow]

# The service is a process, so that it can be killed. Its check fails while the file `hung` exists.
# All nodes share the files, so a stop must not kill the process of another node.
CONTROL = '''#!/bin/sh
cd "$(dirname "$0")"
case $1 in
start) setsid sleep 9999 </dev/null >/dev/null 2>&1 & echo $! >app.pid; rm -f hung ;;
stop) pid=$(cat app.pid); [ ! "/proc/$pid/ns/net" -ef /proc/self/ns/net ] || kill "$pid" ;;
check) [ ! -e hung ] ;;
esac
'''


def create_cluster(use_cluster, agent=''):
    c = use_cluster(Cluster(detection='1500ms', agent=agent))
    control = Path(c.dir, 'control')
    control.write_text(CONTROL, encoding='ascii')
    control.chmod(0o755)
    c.groups = f'''( {{ name = "web"; nodes = [ "n1", "n2" ]; accept_split_brain_risk = true;
  resources = ( {{ type = "fip"; name = "ip"; address = "{VIP}/24"; }},
    {{ type = "exec"; name = "app"; start_retries = 9; start = [ "{control}", "start" ];
       stop = [ "{control}", "stop" ]; }} ); }} )'''
    c.more = f'''monitors = ( {{ type = "script"; name = "answers"; target = "app"; restarts = 9;
  command = [ "{control}", "check" ]; interval = "500ms"; timeout = "5s";
  first_wait = "0s"; }} );'''
    c.up()
    c.wait_stable()
    c.wait_group('n1', 'web')
    return c


def query(c, node, *args):
    return json.loads(c.cli(node, *args, '--json').stdout)


def wait_for_kinds(c, node, kinds):
    """Returns the node's interruptions, once they have all ended and have these kinds."""

    def find():
        found = query(c, node, 'availability')['interruptions']
        return [e['kind'] for e in found if not e['ongoing']] == kinds and found

    try:
        return c.wait(f'the interruptions {kinds}', find, limit=90)
    except Failure:
        report(c.cli(node, 'availability', '--list').stdout)
        raise


def power_off(c, node):
    """The service has left the daemon's process tree."""
    has_service = c.has_address(node)
    pid = Path(c.dir, 'app.pid').read_text(encoding='ascii')
    c.freeze(node)
    if has_service:
        os.kill(int(pid), signal.SIGKILL)
    c.power_off(node)


def roll_event_log_over(c):
    newest = c.events('n3')[-1]['number']

    def is_done():
        for verb in 'suspend', 'resume':
            c.cli('n3', 'monitor', verb, 'answers')
        time.sleep(0.3)
        return query(c, 'n3', 'events', '--lines', '999')['events'][0]['number'] > newest + 50

    c.wait('the events to be dropped', is_done, limit=300)


def test_every_interruption_is_listed(use_cluster):
    c = create_cluster(use_cluster)
    kinds = []

    def expect(kind, planned):
        kinds.append(kind)
        entry = wait_for_kinds(c, 'n3', kinds)[-1]
        assert entry['planned'] == planned
        c.wait_group('n3', 'web')
        return entry

    for _ in range(5):
        os.kill(int(Path(c.dir, 'app.pid').read_text(encoding='ascii')), signal.SIGKILL)
        assert expect('crash', False)['resources'] == ['app']
    Path(c.dir, 'hung').touch()
    assert expect('failed-check', False)['unnoticed_us'] > 0
    c.cli('n2', 'group', 'stop', 'web', '--wait')
    time.sleep(2)
    c.wait('the status', lambda: c.group('n3', 'web')['last_interruption']['ongoing'])
    c.cli('n2', 'group', 'start', 'web', '--wait')
    stop = expect('stop', True)
    assert stop['length_us'] >= 2000000
    assert 'was stopped for' in c.cli('n3', 'explain', '--event', str(stop['number'])).stdout
    c.cli('n1', 'group', 'restart', 'web')
    expect('restart', True)
    c.cli('n1', 'resource', 'restart', 'app')
    expect('restart', True)
    c.cli('n1', 'resource', 'stop', 'app', '--wait')
    c.cli('n1', 'resource', 'start', 'app', '--wait')
    expect('stop', True)
    c.cli('n1', 'group', 'move', 'web', 'n2', '--wait')
    expect('move', True)
    c.cli('n1', 'node', 'stop', 'n2', '--wait', '--yes')
    expect('move', True)
    c.cli('n1', 'cluster', 'stop', '--wait', '--yes')
    c.cli('n1', 'cluster', 'start', '--wait')
    c.wait_group('n3', 'web')
    expect('node-stop' if c.wait_owner() == 'n1' else 'move', True)

    listed = c.cli('n3', 'explain', '--list').stdout
    report(listed + c.cli('n3', 'availability', 'web').stdout)
    assert len(listed.splitlines()) == len(kinds)
    (row,) = csv.DictReader(c.cli('n3', 'availability', '--csv').stdout.splitlines())
    assert (row['service'], row['interruptions']) == ('web', str(len(kinds)))
    sample = f'holdfast_availability_interruptions{{service="web",group="web"}} {len(kinds)}\n'
    assert sample in c.cli('n3', 'availability', 'web', '--since', '1h', '--metrics').stdout


def test_hung_daemon_dates_the_events_that_waited_in_its_socket(use_cluster):
    c = create_cluster(use_cluster)
    c.signal('n1', signal.SIGSTOP, tree=False)
    (seen,) = wait_for_kinds(c, 'n3', ['failover'])
    time.sleep(3)
    c.signal('n1', signal.SIGCONT, tree=False)
    (late,) = wait_for_kinds(c, 'n1', ['failover'])
    for field in 'started_wall_us', 'length_us':
        assert abs(late[field] - seen[field]) < 500000, (late, seen)


def test_stop_of_the_only_node_is_planned(use_cluster):
    c = use_cluster(Cluster(nodes=1).up())
    c.wait_group('n1', 'web')
    c.signal('n1', signal.SIGTERM, tree=False)
    c.agents['n1'].wait()
    c.start('n1')
    c.wait_group('n1', 'web')
    assert wait_for_kinds(c, 'n1', ['node-stop'])[0]['planned']


def test_history_outlives_events_nodes_and_blackout(use_cluster):
    c = create_cluster(use_cluster, agent='event_records = 256;')
    lost = c.wait_owner()
    roll_event_log_over(c)
    power_off(c, lost)
    (failover,) = wait_for_kinds(c, 'n3', ['failover'])
    assert failover['cause'] == f'{lost} was unreachable'
    roll_event_log_over(c)
    assert not query(c, 'n3', 'availability')['interruptions'][0]['number']
    c.boot(lost)
    c.wait_stable()
    c.wait_forwarding()
    wait_for_kinds(c, lost, ['failover'])
    assert not query(c, lost, 'availability')['blind_spots']
    for action in c.freeze, lambda node: power_off(c, node):
        for node in c.names:
            action(node)
    time.sleep(3)
    for node in c.names:
        c.boot(node)
    c.wait_stable()
    for node in c.names:
        old, blackout = wait_for_kinds(c, node, ['failover', 'blackout'])
        assert abs(old['length_us'] - failover['length_us']) < 300000
        assert blackout['length_us'] >= blackout['unconfirmed_us'] >= 3000000
        assert f'{lost} was unreachable' in c.cli(node, 'explain', '--list').stdout
        text = c.cli(node, 'availability', 'web').stdout
        report(text)
        assert 'holdfastd was running on no node' in text


def test_node_with_new_disk_copies_the_history(use_cluster):
    c = create_cluster(use_cluster, agent='event_records = 256;')
    c.cli('n1', 'group', 'restart', 'web')
    roll_event_log_over(c)
    c.power_off('n2')
    for path in Path(c.dir, 'n2', 'state').iterdir():
        if path.is_file():
            path.unlink()
    c.boot('n2')
    c.wait_stable()
    assert not wait_for_kinds(c, 'n2', ['restart'])[0]['number']
    own, peer = (query(c, node, 'availability')['groups'][0] for node in ('n2', 'n3'))
    assert abs(own['recorded_us'] - peer['recorded_us']) < 2000000
