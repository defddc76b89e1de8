# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests replicas whose disks are rolled back outside Holdfast (docs/design/volumes.md, U18), with
the fake DRBD. tests/lab/test_vm_rollback.py uses the real one.
"""
import json
import re
import shutil
import time

import pytest

from lib import check
from standin import read_stamp
from test_volumes import VolumeCluster, start_cluster

pytestmark = pytest.mark.root

BOTH_IN_SYNC = {'n1': 'in-sync', 'n2': 'in-sync'}
# The only volume record of a state file, followed by the two stamps.
VOLUME_RECORD = re.compile(rb'\0\x01db\0{30}.{51}(.{8})\xff{4}(.{8})', re.DOTALL)


class RollbackCluster(VolumeCluster):
    """The volume "db" runs on n1. Its replicas have a snapshot that lacks the last write."""

    def prepare(self):
        start_cluster(self)
        self.cli('n3', 'volume', 'create', 'db', '8M', '--thin', '--wait')
        if self.wait_group('n3', 'db')['current'] != 'n1':
            self.cli('n3', 'group', 'move', 'db', 'n1', '--wait')
        self.write('n1', 'db', b'old')
        self.wait_for_stamps()
        snapshots = {name: node.snapshot_disks() for name, node in self.drbd.nodes.items()}
        for name in self.names:
            shutil.copy(self.state_file(name), f'{self.dir}/{name}.state')
        self.write('n1', 'db', b'new')
        self.wait_for_stamps()
        return snapshots

    def state_file(self, node):
        return f'{self.dir}/{node}/state/state'

    def wait_for_stamps(self):
        """Waits until the state files of all nodes have newer stamps than the disks have now."""
        for index, replica in enumerate(('n1', 'n2')):
            first = read_stamp(self.drbd.nodes[replica].volumes['vg0/hf-1-stamp'].path)

            def is_remembered(index=index, first=first):
                return all(self.read_stored_stamp(name, index) > first for name in self.names)

            self.wait(f'the stamp of {replica} to be remembered', is_remembered)

    def read_stored_stamp(self, node, index):
        """Returns the stamp of replica `index` in the node's state file, or 0 if it has none
        (docs/design/disk-formats.md)."""
        stamps = [0]
        with open(self.state_file(node), 'rb') as f:
            for _slot in range(2):
                sectors = [f.read(512) for _ in range(160)]
                record = VOLUME_RECORD.search(b''.join(sector[24:508] for sector in sectors))
                is_complete = len({sector[8:16] for sector in sectors}) == 1
                if record and is_complete:
                    stamps.append(int.from_bytes(record[1 + index], 'big'))
        return max(stamps)

    def cut_power_of_both(self):
        """Isolates both nodes first, so that neither continues alone in a new data generation."""
        for name in self.drbd.nodes:
            self.cut(name)
        for name in self.drbd.nodes:
            self.power_off(name)

    def restore(self, node, snapshots, with_state=False):
        self.drbd.nodes[node].restore_disks(snapshots[node])
        if with_state:
            shutil.copy(f'{self.dir}/{node}.state', self.state_file(node))
        self.drbd.nodes[node].log.clear()

    def wait_reason(self, node, text):
        def is_given():
            return text in json.dumps(self.status(node))

        self.wait(f'the status of {node} to say "{text}"', is_given)

    def force_promotion(self, node):
        command = ('volume', 'promote', 'db', node, '--accept-data-loss')
        self.wait('the promotion', lambda: self.cli('n3', *command, check=False).returncode == 0)

    def has_run(self, node, word):
        return any(word in command for command in self.drbd.nodes[node].log)

    def check_data(self, node, expected):
        if self.wait_group('n3', 'db')['current'] != node:
            self.cli('n3', 'group', 'move', 'db', node, '--wait')
        found = self.read(node, 'db')
        check(found == expected, f'{node} has {found}, not {expected}')


@pytest.mark.parametrize('with_state', [pytest.param(False, marks=pytest.mark.slow), True])
def test_rolled_back_replica_waits_for_its_peer(use_cluster, with_state):
    """The replica is not promoted while its peer is absent, and then gets a full resync. If its
    state file was rolled back too, only the witness knows of the rollback.
    """
    c = use_cluster(RollbackCluster())
    snapshots = c.prepare()
    c.cut_power_of_both()
    c.restore('n2', snapshots, with_state)
    c.boot('n2')
    c.wait_reason('n3', 'the disk of n2 was rolled back and may lack acknowledged writes. Start n1')
    check(c.copies('n3', 'db')['n2'] == 'rolled-back', c.copies('n3', 'db'))
    check(c.events('n2', 'volume-disk-rollback'), 'there is no event')
    check(not c.has_run('n2', 'primary'), 'the rolled-back replica was promoted')
    check(not c.has_run('n2', 'create-md'), 'the only reachable replica was discarded')
    c.boot('n1')
    c.wait_replicas('n3', 'db', **BOTH_IN_SYNC)
    check(c.has_run('n2', 'create-md'), 'the replica has kept its metadata')
    c.check_data('n2', b'new')


@pytest.mark.slow
def test_power_cut_is_no_rollback(use_cluster):
    c = use_cluster(RollbackCluster())
    c.prepare()
    c.cut_power_of_both()
    c.boot('n2')
    c.wait_group('n3', 'db', current=['n2'])
    c.check_data('n2', b'new')
    c.drbd.nodes['n1'].log.clear()
    c.boot('n1')
    c.wait_replicas('n3', 'db', **BOTH_IN_SYNC)
    check(not c.has_run('n1', 'create-md'), 'an intact replica got a full resync')


@pytest.mark.slow
def test_stale_replica_is_rolled_back(use_cluster):
    """The owner's bitmap covers only the writes since the peer was lost, which is not enough."""
    c = use_cluster(RollbackCluster())
    snapshots = c.prepare()
    c.power_off('n2')
    c.wait('n2 to be dropped', lambda: c.copies('n3', 'db')['n2'] == 'stale')
    c.restore('n2', snapshots)
    c.boot('n2')
    c.wait_replicas('n3', 'db', **BOTH_IN_SYNC)
    check(c.has_run('n2', 'create-md'), 'the replica has kept its metadata')


@pytest.mark.slow
@pytest.mark.parametrize('both', [False, True])
def test_administrator_accepts_rolled_back_replica(use_cluster, both):
    """The other replica is overwritten only by `volume heal`, which saves it first."""
    c = use_cluster(RollbackCluster())
    snapshots = c.prepare()
    c.cut_power_of_both()
    for node in ('n1', 'n2') if both else ('n2',):
        c.restore(node, snapshots)
        c.boot(node)
    c.drbd.nodes['n1'].log.clear()
    c.wait_reason('n3', 'no replica is known to have all' if both else 'was rolled back')
    refused = c.cli('n3', 'volume', 'promote', 'db', 'n2', check=False)
    check(refused.returncode != 0 and 'n2 was rolled back' in refused.stderr, refused.stderr)
    c.force_promotion('n2')
    c.wait_group('n3', 'db', current=['n2'])
    c.check_data('n2', b'old')
    if not both:
        c.boot('n1')
    c.wait_reason('n3', 'holdfast volume heal db --keep n2')
    refusal = c.cli('n3', 'volume', 'heal', 'db', '--keep', 'n1', check=False).stderr
    check('is marked as rolled back' in refusal, refusal)
    check(c.cli('n3', 'group', 'move', 'db', 'n1', check=False).returncode != 0, 'the group moves')
    time.sleep(2)
    check(not c.has_run('n1', 'create-md'), 'n1 was overwritten without a command')
    check(not c.has_run('n1', 'connect'), 'n1 has connected with its old metadata')
    c.cli('n3', 'volume', 'heal', 'db', '--keep', 'n2', '--wait')
    c.wait_replicas('n3', 'db', **BOTH_IN_SYNC)
    check(any('lost-' in name for name in c.drbd.nodes['n1'].volumes), 'n1 was not saved')
    c.check_data('n1', b'old')


@pytest.mark.slow
def test_rollback_is_found_after_promotion(use_cluster):
    """No member remembers the stamp, so the replica is promoted. The returning peer reveals the
    rollback, and its data are still there.
    """
    c = use_cluster(RollbackCluster())
    snapshots = c.prepare()
    c.cut_power_of_both()
    c.power_off('n3')
    c.restore('n2', snapshots, with_state=True)
    shutil.copy(f'{c.dir}/n3.state', c.state_file('n3'))
    for node in ('n2', 'n3'):
        c.boot(node)
    c.wait_group('n3', 'db', current=['n2'])
    c.check_data('n2', b'old')
    path = c.drbd.nodes['n2'].volumes['vg0/hf-1-stamp'].path
    first = read_stamp(path)
    c.wait('n2 to run for longer than it has lost', lambda: read_stamp(path) > first + 10)
    c.boot('n1')
    c.wait_reason('n3', 'volume db is in use on n2, whose disk was rolled back')
    c.wait_members('n3', c.names)
    c.cli('n3', 'group', 'stop', 'db', '--wait')
    c.force_promotion('n1')
    c.cli('n3', 'group', 'start', 'db', '--wait')
    c.check_data('n1', b'new')
    c.cli('n3', 'volume', 'heal', 'db', '--keep', 'n1', '--wait')
    c.wait_replicas('n3', 'db', **BOTH_IN_SYNC)
    c.check_data('n2', b'new')


@pytest.mark.slow
@pytest.mark.parametrize('keep, is_n1_slow', [('n1', False), ('n2', False), ('n2', True)])
def test_writes_after_rollback_wait_for_a_choice(use_cluster, keep, is_n1_slow):
    """The rolled-back replica accepts writes. The peer then returns with a record of a higher
    epoch, which lists the peer as up to date. The administrator can still keep either replica.
    """
    c = use_cluster(RollbackCluster())
    snapshots = c.prepare()
    for _ in range(2):  # Each new view raises the epoch of the record.
        c.power_off('n1')
        c.wait_members('n3', ['n2', 'n3'])
        c.wait('n1 to be dropped', lambda: c.copies('n3', 'db')['n1'] == 'stale')
        c.wait_group('n3', 'db', current=['n2'])
        c.boot('n1')
        c.wait_members('n3', c.names)
        c.wait_replicas('n3', 'db', **BOTH_IN_SYNC)
    c.check_data('n1', b'new')
    c.cut_power_of_both()
    c.power_off('n3')
    c.restore('n2', snapshots, with_state=True)
    shutil.copy(f'{c.dir}/n3.state', c.state_file('n3'))
    for node in ('n2', 'n3'):
        c.boot(node)
    c.wait_group('n3', 'db', current=['n2'])
    c.write('n2', 'db', b'own')
    c.boot('n1')
    c.wait_members('n3', c.names)
    c.wait('the rollback to be found', lambda: c.events('n2', 'volume-disk-rollback'))
    c.cli('n3', 'group', 'stop', 'db', '--wait')
    c.wait('the record of n1 to win', lambda: c.copies('n3', 'db')['n1'] == 'in-sync')
    time.sleep(2)
    check(not c.has_run('n2', 'create-md'), 'n2 was overwritten without a command')
    c.wait_reason('n3', 'holdfast volume heal db --keep NODE')
    if keep == 'n2':
        refusal = c.cli('n3', 'volume', 'heal', 'db', '--keep', 'n2', check=False).stderr
        check('holdfast volume promote db n2 --accept-data-loss' in refusal, refusal)
        c.drbd.nodes['n1'].waits = 'drbdsetup' if is_n1_slow else None
        c.force_promotion('n2')
        c.wait_reason('n3', 'holdfast volume heal db --keep n2')
        if is_n1_slow:  # n1 is still listening, so n2 must not connect.
            time.sleep(2)
            check(not c.events('n1', 'volume-split'), 'the replicas have met')
            c.drbd.nodes['n1'].waits = None
    c.cli('n3', 'volume', 'heal', 'db', '--keep', keep, '--wait')
    c.cli('n3', 'group', 'start', 'db', '--wait')
    c.wait_replicas('n3', 'db', **BOTH_IN_SYNC)
    data = {'n1': b'new', 'n2': b'own'}
    loser = 'n2' if keep == 'n1' else 'n1'
    c.check_data(loser, data[keep])
    (saved,) = (v for name, v in c.drbd.nodes[loser].volumes.items() if 'lost-' in name)
    with open(saved.path, 'rb') as f:
        check(data[loser] in f.read(1 << 20), f'the snapshot lacks the data of {loser}')
