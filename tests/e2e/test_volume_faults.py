# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the checks before a volume is created, its verification, and hung or full disks (field
cases vol-3 to vol-10). tests/lab/test_vm_volume.py has the same faults on real DRBD.
"""
import contextlib
import fcntl
import json
import os
import subprocess
import threading

import pytest

from test_volumes import VolumeCluster, start_cluster

pytestmark = pytest.mark.root

MIB = 1 << 20


def create_volume(c, *options):
    """Returns the owner and the standby."""
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', *options, '--wait')
    owner = c.wait_group('n3', 'db')['current']
    return owner, 'n2' if owner == 'n1' else 'n1'


def replica_path(c, node, suffix=''):
    return c.drbd.nodes[node].volumes[f'vg0/hf-1{suffix}'].path


def overwrite(path, offset, data):
    with open(path, 'r+b') as f:
        f.seek(offset)
        f.write(data)


def fail(c, *arguments):
    result = c.cli('n3', *arguments, check=False)
    assert result.returncode == 1, result
    return result


def wait_problem(c, code, present=True):
    """Asks the witness, which has no replica of its own."""

    def find():
        problems = c.status('n3')['verdict']['problems']
        return [f"{p['message']} {p.get('remedy')}" for p in problems if p['code'] == code]

    c.wait(f'{code} to be {present}', lambda: bool(find()) == present)
    return ' '.join(find())


@contextlib.contextmanager
def loop_device(path, sector_bytes):
    with open(path, 'wb') as f:
        f.truncate(MIB)
    command = ['losetup', '--find', '--show', '--sector-size', str(sector_bytes), path]
    device = subprocess.check_output(command, text=True).strip()
    try:
        yield device
    finally:
        subprocess.run(['losetup', '--detach', device], check=True)


def test_creation_checks_both_nodes_first(use_cluster):
    def refuses(reason, group='vg0'):
        error = fail(c, 'volume', 'create', 'db', '8M', '--volume-group', group).stderr
        assert reason in error, error
        assert c.volume('n3', 'db') is None and not c.drbd.nodes['n1'].volumes

    c = use_cluster(VolumeCluster(storage=''))
    start_cluster(c)
    refuses('n1: there is no volume group vg1. Create it on an empty disk: vgcreate vg1', 'vg1')
    c.drbd.nodes['n2'].free = 4 * MIB
    refuses('n2: volume group vg0 has only 4')
    c.drbd.nodes['n2'].free = 400 * MIB
    with loop_device(f'{c.dir}/small', 512) as small, loop_device(f'{c.dir}/large', 4096) as large:
        c.drbd.nodes['n1'].physical_volume, c.drbd.nodes['n2'].physical_volume = small, large
        refuses('the disks of n1 have sectors of 512 bytes, and those of n2 of 4096 bytes')
        c.drbd.nodes['n1'].physical_volume = large
        c.cli('n3', 'volume', 'create', 'db', '8M', '--wait')


def test_new_thick_replicas_are_zeroed(use_cluster):
    c = use_cluster(VolumeCluster())
    for node in 'n1', 'n2':
        c.drbd.nodes[node].freed['vg0/hf-1'] = os.urandom(MIB)
    create_volume(c, '8M')
    for node in 'n1', 'n2':
        with open(replica_path(c, node), 'rb') as f:
            assert f.read(MIB) == bytes(MIB)


@pytest.mark.slow
def test_verification_finds_a_damaged_block(use_cluster):
    c = use_cluster(VolumeCluster())
    owner, standby = create_volume(c, '136M')
    assert 'the replicas are identical' in c.cli('n3', 'volume', 'verify').stdout
    c.wait('the event', lambda: c.events('n3', 'volume-verified'))
    assert 'no volume' in c.cli('n1', 'volume', 'verify', '--older-than', '30d').stdout

    overwrite(replica_path(c, standby), 130 * MIB + 20000, b'damage')
    result = json.loads(fail(c, 'volume', 'verify', 'db', '--json').stdout)
    assert result['volumes'] == [{'volume': 'db', 'complete': True, 'differing_bytes': 16384}]
    assert 'holdfast volume heal db --keep NODE' in wait_problem(c, 'replicas-diverged')
    for node in standby, owner:  # The result is stored with the replicas.
        c.kill_agent(node)
        c.start(node)
        c.wait_members(node, c.names)
    wait_problem(c, 'replicas-diverged')

    heal = 'volume', 'heal', 'db', '--accept-data-loss', '--wait', '--keep'
    owner = c.wait_group('n3', 'db')['current']
    assert f'group move db {standby}' in fail(c, *heal, standby).stderr
    c.cli('n3', *heal, owner)
    wait_problem(c, 'replicas-diverged', False)
    c.wait('the resync', lambda: c.cli('n3', 'volume', 'verify', check=False).returncode == 0)


@pytest.mark.slow
def test_blocks_that_are_being_written_do_not_count(use_cluster):
    """One block differs in every comparison, but never has the same content twice."""
    c = use_cluster(VolumeCluster())
    owner, _ = create_volume(c, '8M')
    done = threading.Event()

    def write():
        while not done.wait(0.01):
            overwrite(replica_path(c, owner), 4096, os.urandom(8))

    threading.Thread(target=write, daemon=True).start()
    try:
        c.cli('n3', 'volume', 'verify')
    finally:
        done.set()


def test_verification_needs_connected_replicas(use_cluster):
    c = use_cluster(VolumeCluster())
    create_volume(c, '8M')
    c.drbd.cut('n1', 'n2')
    assert 'not connected and in sync' in fail(c, 'volume', 'verify').stderr


@pytest.mark.slow
def test_hung_disk_is_reported_and_avoided(use_cluster):
    """The lock makes the stamp's process wait, as a hung disk would."""
    c = use_cluster(VolumeCluster())
    owner, standby = create_volume(c, '8M')
    with open(replica_path(c, standby, '-stamp'), 'rb') as stamp:
        fcntl.flock(stamp, fcntl.LOCK_EX)
        c.wait('the report', lambda: 'is not responding' in wait_problem(c, 'replica-unusable'))
        assert c.cli('n3', 'node', 'stop', owner, '--yes', check=False).returncode != 0
    wait_problem(c, 'replica-unusable', False)


@pytest.mark.slow
def test_every_node_warns_of_a_filling_pool(use_cluster):
    c = use_cluster(VolumeCluster())
    c.drbd.nodes['n2'].pool_percent = 86
    create_volume(c, '8M', '--thin')
    assert 'on n2, the thin pool vg0/pool is 85 % full' in wait_problem(c, 'pool-full')
