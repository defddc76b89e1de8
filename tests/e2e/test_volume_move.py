# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests moving a replica to another node while the volume is in use. tests/volume/standin.py
simulates DRBD and LVM.
"""
import pytest

from lib import Varlink, check, report
from test_member_change import FakeServiceManager, known_node_names
from test_state_loss import replace_state
from test_volumes import VolumeCluster, start_cluster

pytestmark = [pytest.mark.root, pytest.mark.slow]


class VolumeMoveCluster(VolumeCluster):
    """Three nodes with disks, and a witness."""

    DISKS = 3

    def make(self, *words):
        """Creates a volume with replicas on n1 and n2, in use on n1."""
        start_cluster(self)
        self.cli('n4', 'volume', 'create', 'db', '8M', *words, '--wait')
        if self.wait_group('n4', 'db')['current'] != 'n1':
            self.cli('n4', 'group', 'move', 'db', 'n1', '--wait')
        self.wait_group('n4', 'db', current=['n1'])
        self.wait_replicas('n4', 'db', n1='in-sync', n2='in-sync')
        self.write('n1', 'db', b'precious')

    def move(self, *nodes, wait=True, **kw):
        return self.cli(
            'n4',
            'volume',
            'move',
            'db',
            *nodes,
            '--yes',
            *(['--wait', '--timeout', '60'] if wait else []),
            **kw,
        )

    def has_replica(self, node):
        return any(name.startswith('vg0/hf-') for name in list(self.drbd.nodes[node].volumes))


def test_replica_moves_while_in_use(use_cluster):
    """`node remove` suggests moving the replica first. After the move the node can be removed,
    without interrupting the volume.
    """
    c = use_cluster(VolumeMoveCluster())
    c.env['INVOCATION_ID'] = 'test'  # systemd sets this variable
    c.make()
    refused = c.cli('n4', 'node', 'remove', 'n2', '--yes', check=False)
    check(
        refused.returncode == 1 and 'holdfast volume move db n2 n3 --wait' in refused.stderr,
        f'{refused}',
    )
    elsewhere = c.move('n1', 'n3', check=False)
    check(
        elsewhere.returncode == 1 and 'holdfast group move db n2' in elsewhere.stderr,
        f'it takes the copy that is in use: {elsewhere}',
    )
    began = len(c.events('n1', 'group-online'))
    c.drbd.resync_s = 7  # the progress is polled every 2 s
    output = c.move('n2', 'n3').stdout
    check('%' in output and 'done' in output, f'without progress: {output}')
    check(c.copies('n4', 'db') == {'n1': 'in-sync', 'n3': 'in-sync'}, f'{c.volume("n4", "db")}')
    check(not c.has_replica('n2'), f'the former copy stays: {c.drbd.nodes["n2"].volumes}')
    check(len(c.events('n1', 'group-online')) == began, 'the group was restarted')
    with FakeServiceManager(c):
        c.cli('n4', 'node', 'remove', 'n2', '--yes')
        c.wait(
            'all to know that',
            lambda: all(known_node_names(c, n) == ['n1', 'n3', 'n4'] for n in ('n1', 'n3', 'n4')),
        )
    c.wait('the cluster', lambda: c.copies('n4', 'db') == {'n1': 'in-sync', 'n3': 'in-sync'})
    c.wait_group('n4', 'db', current=['n1'])
    c.power_off('n1')
    c.wait_group('n4', 'db', current=['n3'])
    check(c.read('n3', 'db') == b'precious', 'data are lost')
    report(output.strip().replace('\n', '; '))


def test_volume_move_survives_interruption(use_cluster):
    """The move completes although the target loses power and the coordinating daemon is killed.
    Then the owner fails.
    """
    c = use_cluster(VolumeMoveCluster())
    c.make()
    c.drbd.resync_s = 1000  # the resync lasts until the test interrupts it
    c.move('n2', 'n3', wait=False)
    c.wait('it to be copied', lambda: (c.copies('n1', 'db') or {}).get('n3') == 'syncing')
    check(c.has_replica('n2'), 'the former copy is gone before the new one is complete')
    c.kill_agent('n4')
    c.power_off('n3')
    c.write('n1', 'db', b'newer')
    c.drbd.resync_s = 0.05
    c.start('n4')
    c.boot('n3')
    c.wait_replicas('n4', 'db', n1='in-sync', n3='in-sync')
    c.wait('the former copy to be gone', lambda: not c.has_replica('n2'))
    c.power_off('n1')
    c.wait_group('n4', 'db', current=['n3'])
    check(c.read('n3', 'db') == b'newer', 'old data')


def test_volume_move_back(use_cluster):
    """A move is reversed midway. The original replica needs new metadata, because DRBD's bitmap now
    tracks another peer.
    """
    c = use_cluster(VolumeMoveCluster())
    c.make()
    c.drbd.resync_s = 1000  # the resync lasts until the test interrupts it
    c.move('n2', 'n3', wait=False)
    c.wait('it to be copied', lambda: (c.copies('n1', 'db') or {}).get('n3') == 'syncing')
    c.write('n1', 'db', b'newer')
    before = len(c.drbd.nodes['n2'].log)
    c.drbd.resync_s = 0.05  # affects later resyncs only
    c.move('n3', 'n2')
    check(
        any('create-md' in words for words in c.drbd.nodes['n2'].log[before:]),
        'it goes on with old metadata',
    )
    check(c.copies('n4', 'db') == {'n1': 'in-sync', 'n2': 'in-sync'}, f'{c.volume("n4", "db")}')
    check(not c.has_replica('n3'), 'half a copy stays')
    # Move again to n3, where all earlier replica state must have been discarded.
    c.move('n2', 'n3')
    c.power_off('n1')
    c.wait_group('n4', 'db', current=['n3'])
    check(c.read('n3', 'db') == b'newer', 'old data')


def test_volume_move_without_space(use_cluster):
    """A move to a node without enough space fails with a reason and changes nothing."""
    c = use_cluster(VolumeMoveCluster())
    c.make()
    c.drbd.nodes['n3'].free = 4 << 20
    assert 'n3: volume group vg0 has only 4' in c.move('n2', 'n3', check=False).stderr
    c.drbd.nodes['n3'].free = c.drbd.nodes['n3'].unusable = 1 << 30
    refused = c.move('n2', 'n3', check=False)
    check(refused.returncode == 1 and 'n3' in refused.stderr, f'{refused}')
    check(c.copies('n4', 'db') == {'n1': 'in-sync', 'n2': 'in-sync'}, f'{c.volume("n4", "db")}')
    c.wait(
        'it to be taken back',
        lambda: 'being moved'
        not in c.cli('n4', 'volume', 'move', 'db', 'n2', 'n4', '--yes', check=False).stderr,
    )
    c.wait('the event that the volume works again', lambda: c.events('n4', 'volume-recovered'))
    c.drbd.nodes['n3'].unusable = 0
    c.move('n2', 'n3')
    report(refused.stderr.strip())


def lose_replica(c):
    """Creates a volume on n1 and n2, and then powers n2 off permanently."""
    start_cluster(c)
    c.cli('n4', 'volume', 'create', 'db', '8M')
    c.wait_replicas('n4', 'db', n1='in-sync', n2='in-sync')
    c.power_off('n2')
    c.wait_members('n4', ['n1', 'n3', 'n4'])


def purge_volume(c):
    c.cli('n4', 'volume', 'delete', 'db', '--purge', '--yes')
    c.wait('the copy on n1 to be gone', lambda: not c.has_replica('n1'))


def test_purged_node_removed(use_cluster):
    """A lost node can be removed once its volumes are purged. The removal is refused while a
    deleted volume on that node could still be restored.
    """
    c = use_cluster(VolumeMoveCluster())
    c.env['INVOCATION_ID'] = 'test'  # systemd sets this variable
    lose_replica(c)
    c.cli('n4', 'volume', 'delete', 'db', '--yes')
    c.cli('n4', 'fence', 'confirm', 'n2', '--i-checked-that-it-is-off')
    refused = c.cli('n4', 'node', 'remove', 'n2', '--yes', check=False)
    check(
        refused.returncode == 1 and 'n2 has a replica of volume db' in refused.stderr, f'{refused}'
    )
    with Varlink(c.socket('n4')) as agent:
        refused = agent.call('VolumeDelete', volume='db', purge=True, forget=True)
    check('error' in refused and c.has_replica('n1'), f'it was forgotten with its data: {refused}')
    purge_volume(c)
    c.wait('n4 to know that the replica is gone', lambda: c.copies('n4', 'db')['n1'] == 'missing')
    with FakeServiceManager(c):
        c.cli('n4', 'node', 'remove', 'n2', '--yes')
        c.wait(
            'all to know that',
            lambda: all(known_node_names(c, n) == ['n1', 'n3', 'n4'] for n in ('n1', 'n3', 'n4')),
        )
    check(not c.volume('n4', 'db'), 'the volume is still listed')


def test_purged_node_replaced(use_cluster):
    """A purged volume had a replica on a lost node. The volume's record is dropped when a machine
    with empty disks replaces that node.
    """
    c = use_cluster(VolumeMoveCluster())
    lose_replica(c)
    purge_volume(c)
    c.drbd.nodes['n2'].volumes.clear()
    replace_state(c, 'n2')
    c.boot('n2')
    c.wait('the volume to be forgotten', lambda: not c.volume('n4', 'db'))
