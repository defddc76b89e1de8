# SPDX-License-Identifier: GPL-3.0-or-later
"""The owner of a shared disk is paused together with its clock and its watchdog, and returns after
its successor has written. The cluster is the README's, and `service add` chooses the protection.
TRIALS sets the number of pauses.
"""
import os

import pytest

from vm_mariadb import ALL, HOSTS, WITNESS, create_cluster, in_parallel, is_healthy
from vm_service import guest, lab, package, wait

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(3600)]

TRIALS = int(os.environ.get('TRIALS', 4))
RESERVABLE = '/dev/disk/by-path/ip-10.79.0.3:3260-iscsi-iqn.2026-01.lab:lio-lun-0'
# The first has no reservations, and the second cannot abort the commands of a former owner.
UNRESERVABLE = '/dev/disk/by-id/virtio-shared', '/dev/sda'
# The service always has unwritten changes, which a stale owner would flush over newer ones.
UNIT = """[Service]
ExecStart=sh -c 'cd /srv/app; while sleep 1; do mktemp -p . >/dev/null; done'
"""
ADD = 'holdfast service add app --check none --mount-point /srv/app --yes --disk'
WRITE = 'mkdir {0}; cd {0}; for n in $(seq 150); do echo {0} $n >$n; done; sync -f .'


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.start(len(ALL), set_up, ('san=1', 'mem=384'))


def attach_disks():
    """The witness's machine is also the array."""
    for i in ALL:
        guest(i, f'ip addr add 10.78.0.{i}/24 dev eth1; ip addr add 10.79.0.{i}/24 dev eth2')
    guest(WITNESS, 'lab-target start')
    in_parallel(lambda i: guest(i, 'lab-initiator 10.79.0.3'), HOSTS)
    for disk in RESERVABLE, *UNRESERVABLE:
        guest(1, f'mkfs.ext4 -qF {disk}')


def set_up():
    in_parallel(lambda i: guest(i, 'ip addr flush eth1; ip addr flush eth2'), ALL)
    create_cluster(package())
    attach_disks()
    for i in HOSTS:
        guest(i, f"cat >/etc/systemd/system/app.service <<'END'\n{UNIT}END\nmkdir /srv/app")
    guest(1, 'holdfast set cluster watchdog=true --yes')
    wait('the cluster', is_healthy)


def is_serving(i):
    return lab.run(i, 'systemctl is-active app && mountpoint /srv/app', 60)[0] == 0


def check_files(i, trials):
    found = guest(i, 'cat /srv/app/trial-*/*').splitlines()
    assert set(found) == {f'trial-{t} {n + 1}' for t in range(trials) for n in range(150)}


@pytest.mark.parametrize('disk', UNRESERVABLE)
def test_disk_without_reservations_is_refused(disk):
    before = guest(1, 'cat /etc/holdfast/holdfast.conf')
    status, _, errors = lab.run(1, f'{ADD} {disk}', 400)
    assert status == 1 and b'is a virtual machine' in errors
    assert guest(1, 'cat /etc/holdfast/holdfast.conf') == before


def test_successor_keeps_its_files():
    print(guest(1, f'{ADD} {RESERVABLE} 2>&1'))
    for trial in range(TRIALS):
        wait('the cluster', is_healthy)
        owner, other = HOSTS if is_serving(1) else reversed(HOSTS)
        lab.freeze(owner, 0, 'pause' if trial % 4 < 2 else 'stop')
        wait('the takeover', lambda other=other: is_serving(other))
        guest(other, 'set -e; cd /srv/app; ' + WRITE.format(f'trial-{trial}'))
        lab.thaw(owner)
        wait('the former owner', is_healthy)
        check_files(other, trial + 1)
        print(f'trial {trial}: all files are there', flush=True)
        for i in HOSTS:  # Repeated failures would end in a quarantine.
            guest(i, f'holdfast node start vm{i}', check=False)
    # Only a new mount shows what is on the disk. Each trial has made one for those before it.
    guest(1, f'set -e; holdfast group stop app --wait; e2fsck -fn {RESERVABLE}')
    guest(1, 'holdfast group start app')
    check_files(wait('the start', lambda: next(filter(is_serving, HOSTS), None)), TRIALS)
