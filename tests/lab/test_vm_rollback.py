# SPDX-License-Identifier: GPL-3.0-or-later
"""A replica's disk is rolled back to a snapshot, with real DRBD and LVM on two VMs that fence each
other (docs/design/volumes.md, U18). The tests write directly to the volume.
"""
import json
import subprocess

import pytest

from vm_service import NODES, guest, install, is_cluster_online, lab, on_both, start_cluster, wait
from volume import FENCED_NODES, SECRET, STORAGE, VOLUME, are_replicas_in_sync

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

CONFIG = (
    'cluster = { name = "check"; takeover = "fence"; detection_time = "5s"; flap_limit = 8; };\n'
    f'{FENCED_NODES}{STORAGE}groups = ();\n'
)
STAMP = '/dev/copies/hf-1-stamp'


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.diagnostics += '; holdfast volume list; drbdsetup status --verbose; lvs'
    machines.start(2, set_up)


def set_up():
    install()
    on_both(
        f'{SECRET}; systemctl -q enable holdfast; '
        'vgcreate -q copies $(readlink -f /dev/disk/by-id/virtio-data)'
    )
    start_cluster(CONFIG)
    wait('the cluster', is_cluster_online)
    guest(1, 'holdfast volume create data 32M --wait')
    on_both('sync')


def has_device(i):
    return bool(guest(i, f'[ ! -b {VOLUME} ] || echo yes'))


def use_on(i):
    wait('both replicas to be in sync', are_replicas_in_sync)
    wait('an owner', lambda: any(has_device(k) for k in NODES))
    if not has_device(i):
        guest(i, f'holdfast group move data vm{i} --wait')


def checksum(i):
    return guest(i, f'dd if={VOLUME} bs=1M iflag=direct status=none | md5sum')


def read_stamp(i):
    slots = guest(i, f'dd if={STAMP} bs=8192 count=1 iflag=direct status=none | od -An -tu8 -w4096')
    return max(int(line.split()[0]) for line in slots.splitlines())


def write_until_stamped(i):
    """Writes until the stamps have advanced several times, so that the state files have newer ones
    than before. Returns the volume's checksum.
    """
    for _ in range(4):
        before = {k: read_stamp(k) for k in NODES}
        guest(i, f'dd if=/dev/urandom of={VOLUME} bs=1M count=2 oflag=direct,dsync status=none')
        wait('new stamps', lambda old=before: all(read_stamp(k) > old[k] for k in NODES))
    return checksum(i)


def copy_disk(i, source, target):
    paths = [f'{lab.vmdir(i)}/{name}.raw' for name in (source, target)]
    subprocess.run(['cp', '--sparse=always', *paths], check=True)


def boot(*nodes):
    for i in nodes:
        lab.power(i, 'on')
    for i in nodes:
        lab.wait(i)


def count_detections(i):
    events = json.loads(guest(i, 'holdfast events --json -n 10000'))['events']
    return sum(e['name'] == 'volume-disk-rollback' for e in events)


def test_rolled_back_replica_is_refused_and_resynchronized():
    use_on(1)
    copy_disk(2, 'data', 'snapshot')
    expected = write_until_stamped(1)
    for i in NODES:
        lab.power(i, 'off')
    copy_disk(2, 'snapshot', 'data')
    boot(2)
    wait(
        'the reason in the status',
        lambda: 'the disk of vm2 was rolled back' in guest(2, 'holdfast status', check=False),
    )
    assert 'disk:Consistent' in guest(2, 'drbdsetup status hf-1'), 'DRBD has noticed it too'
    assert not has_device(2)
    boot(1)
    use_on(2)
    assert checksum(2) == expected
    assert count_detections(2)


def test_power_cut_is_no_rollback():
    use_on(1)
    detections = [count_detections(i) for i in NODES]
    expected = write_until_stamped(1)
    lab.power(1, 'off')
    wait('the failover', lambda: has_device(2))
    assert checksum(2) == expected
    boot(1)
    use_on(1)
    assert checksum(1) == expected
    assert [count_detections(i) for i in NODES] == detections
