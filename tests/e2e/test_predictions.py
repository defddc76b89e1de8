# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that `status`, `simulate` and `may reboot` give the same answer to "what if this node
fails?", and that the answer is true."""
import json
import re

import pytest

from machines import HIDE_SYSTEMD, REVEAL_SYSTEMD, START_BUS, STOP_BUS, Machines

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

CLUSTER = """
cluster = {{ name = "c"; failure_expiry = "1s"; }};
nodes = (
  {{ name = "n1"; links = [ "10.0.0.1" ]; }},
  {{ name = "n2"; links = [ "10.0.0.2" ]; }},
  {{ name = "n3"; links = [ "10.0.0.3" ]; witness = {witness}; }} );
groups = ( {{ name = "g"; failback = "manual"; resources = (
  {{ name = "app"; type = "systemd"; unit = "app.service"; isolate_on_quorum_loss = true; }} );
}} );
"""
UNIT = '[Service]\nExecStartPre=/bin/test ! -e /run/broken\nExecStart=/bin/sleep infinity\n'


def create_cluster(use_cluster, has_witness):
    c = use_cluster(Machines(nodes=3)).up()
    for node in c.names:
        c.write(node, '/etc/systemd/system/app.service', UNIT)
    c.create_cluster(CLUSTER.format(witness=json.dumps(has_witness)))
    wait_for_answers(c, c.names, 'n1', 'n2')
    return c


def query(c, node, command):
    return json.loads(c.run(node, f'holdfast {command} --json 2>/dev/null || true'))


def query_answers(c, asked, lost):
    answers = {
        fault: query(c, asked, f'simulate --{fault} {lost}')['groups'][0]['after']
        for fault in ('down', 'leave')
    }
    answers['safe'] = query(c, asked, f'may reboot {lost}')['safe']
    return answers


def check_answers(c, asked, lost, after):
    """Checks that the commands expect the group on the node `after` once `lost` is gone."""
    answers = query_answers(c, asked, lost)
    assert answers == {'down': after, 'leave': after, 'safe': bool(after)}, f'asked on {asked}'


def wait_for_answers(c, nodes, owner, after):
    for node in nodes:
        c.wait_group(node, 'g', current=[owner])
        c.wait(f'{node} to predict {after}', lambda: c.group(node, 'g')['failover_node'] == after)
        check_answers(c, node, owner, after)


@pytest.mark.parametrize('blind, other', [('n2', 'n3'), ('n3', 'n2')])
def test_one_standby_of_two_cannot_probe(use_cluster, blind, other):
    c = create_cluster(use_cluster, has_witness=False)
    c.run(blind, HIDE_SYSTEMD)
    wait_for_answers(c, c.names, 'n1', None)
    c.die('n1')
    c.wait_members(other, ['n2', 'n3'])
    c.wait('the end of the lease', lambda: c.events(other, 'takeover-safe'))
    assert c.status(other)['verdict']['level'] == 'down'
    c.run(other, '! systemctl is-active app')
    c.run(blind, REVEAL_SYSTEMD)
    c.wait_group(other, 'g', current=['n2', 'n3'])


def test_standby_without_dbus_does_not_prevent_a_failover(use_cluster):
    c = create_cluster(use_cluster, has_witness=False)
    c.expect_double_start('app.service')
    c.run('n3', STOP_BUS)
    for count in (1, 2):  # The reconnection finds the first copy, and a signal the second.
        c.run('n3', 'systemctl start app')
        c.wait('the stop of the copy', lambda n=count: len(c.events('n3', 'resource-offline')) >= n)
    wait_for_answers(c, c.names, 'n1', 'n2')
    c.die('n1')
    c.wait_group('n2', 'g', current=['n2'])
    c.run('n2', 'holdfast group move g n3 --wait')
    c.run('n3', 'systemctl is-active app && ! systemctl is-active dbus')


def test_node_returns_to_dbus_so_that_a_stop_survives_a_reexec(use_cluster):
    c = create_cluster(use_cluster, has_witness=False)
    directory = '/run/systemd/system/app.service.d'
    drop_in = r'[Service]\nExecStop=systemctl daemon-reexec\nExecStop=sleep 1\n'
    c.run('n1', f'mkdir -p {directory}; printf "{drop_in}" >{directory}/reexec.conf')
    c.run('n1', f'{STOP_BUS}; sleep 2; {START_BUS}')
    journal = 'journalctl -u holdfast | grep'
    c.run('n1', f'timeout 15 sh -c "until {journal} D-Bus.is.available; do sleep 0.2; done"')
    c.run('n1', 'holdfast group move g n2 --wait')
    c.run('n1', f'! {journal} "connection to systemd was lost"')


def test_last_start_on_the_only_standby_has_failed(use_cluster):
    c = create_cluster(use_cluster, has_witness=True)
    c.run('n2', 'touch /run/broken; ! holdfast group move g n2 --wait')
    c.wait_group('n1', 'g', current=['n1'])
    c.wait('the marks to expire', lambda: not any(c.group(n, 'g')['failed_on'] for n in c.names))
    c.run('n1', 'holdfast may reboot', status=1)
    wait_for_answers(c, c.names, 'n1', None)
    c.run('n2', 'rm /run/broken; holdfast group start g --wait')
    c.wait_healthy()
    wait_for_answers(c, c.names, 'n1', 'n2')


def test_owner_is_in_maintenance_mode(use_cluster):
    c = create_cluster(use_cluster, has_witness=True)
    c.run('n1', 'holdfast maintenance on --node n1 --wait')
    assert c.group('n1', 'g')['failover_node'] == 'n2'
    assert query(c, 'n1', 'simulate --down n1')['groups'][0]['after'] == 'n2'
    c.die('n1')
    c.wait_group('n2', 'g', current=['n2'])


def test_status_names_every_node_that_must_not_fail(use_cluster):
    c = create_cluster(use_cluster, has_witness=True)
    c.die('n1')
    wait_for_answers(c, ['n2', 'n3'], 'n2', None)
    for asked in 'n2', 'n3':
        # A node that leaves gives up its vote, and one that fails does not (docs/design/voters.md).
        assert query_answers(c, asked, 'n3') == {'down': None, 'leave': 'n2', 'safe': True}
        reasons = '\n'.join(c.status(asked)['verdict']['reasons'])
        conditions = re.findall(r'\bif (.*?) fails', reasons)
        assert set(re.findall(r'\bn\d\b', ' '.join(conditions))) == {'n2', 'n3'}
    c.run('n3', 'systemctl stop holdfast')
    c.wait_members('n2', ['n2'])
    c.wait_group('n2', 'g', current=['n2'])
    assert not c.events('n2', 'group-stopping')
