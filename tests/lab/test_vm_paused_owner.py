# SPDX-License-Identifier: GPL-3.0-or-later
"""The owner of a shared disk is paused together with its clock and its watchdog, and returns after
its successor has written. The cluster is the README's, and `service add` chooses the protection.
TRIALS sets the number of pauses.
"""
import json
import os

import pytest

from vm_mariadb import ALL, HOSTS, create_cluster, in_parallel, is_healthy
from vm_service import guest, lab, package, wait

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(3600)]

TRIALS = int(os.environ.get('TRIALS', 4))
RESERVABLE, UNRESERVABLE = '/dev/sda', '/dev/disk/by-id/virtio-shared'
# The service always has unwritten changes, which a stale owner would flush over newer ones.
UNIT = """[Service]
StateDirectory=app
ExecStart=sh -c 'cd /var/lib/app; while sleep 1; do : >$$RANDOM.$$(cut -d. -f1 /proc/uptime); done'
"""
ADD = 'holdfast service add app --check none --data /var/lib/app --from vm1 --yes --disk'
WRITE = 'mkdir {0}; cd {0}; for n in $(seq 150); do echo {0} $n >$n; done; sync -f .'


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.use_image('-rsync', 'rsync')
    machines.start(len(ALL), set_up, ('san=1', 'mem=384'))


def set_up():
    in_parallel(lambda i: guest(i, 'ip addr flush eth1; ip addr flush eth2'), ALL)
    create_cluster(package())
    guest(1, f'mkfs.ext4 -qF {RESERVABLE}; mkfs.ext4 -qF {UNRESERVABLE}')
    for i in HOSTS:
        guest(i, f"cat >/etc/systemd/system/app.service <<'END'\n{UNIT}END\nmkdir /var/lib/app")
    guest(1, 'holdfast set cluster watchdog=true --yes')
    wait('the cluster', is_healthy)


def is_serving(i):
    return lab.run(i, 'systemctl is-active app && mountpoint /var/lib/app', 60)[0] == 0


def test_disk_without_reservations_is_refused():
    before = guest(1, 'cat /etc/holdfast/holdfast.conf')
    assert lab.run(1, f'{ADD} {UNRESERVABLE}', 400)[0] == 1
    assert guest(1, 'cat /etc/holdfast/holdfast.conf') == before


def test_successor_keeps_its_files():
    print(guest(1, f'{ADD} {RESERVABLE} 2>&1'))
    for trial in range(TRIALS):
        wait('the cluster', is_healthy)
        owner, other = HOSTS if is_serving(1) else reversed(HOSTS)
        lab.freeze(owner, 0, 'pause' if trial % 4 < 2 else 'stop')
        wait('the takeover', lambda other=other: is_serving(other))
        guest(other, 'set -e; cd /var/lib/app; ' + WRITE.format(f'trial-{trial}'))
        lab.thaw(owner)
        wait('the former owner', is_healthy)
        # Only a new mount shows what is on the disk.
        guest(other, 'holdfast group stop app --yes; holdfast group start app')
        serving = wait('the start', lambda: next(filter(is_serving, HOSTS), None))
        found = guest(serving, 'cat /var/lib/app/trial-*/*').splitlines()
        assert set(found) == {f'trial-{t} {n + 1}' for t in range(trial + 1) for n in range(150)}
        print(f'trial {trial}: all files are there', flush=True)
        for i in HOSTS:  # Repeated failures would end in a quarantine.
            guest(i, f'holdfast node start vm{i}', check=False)
    guest(1, 'holdfast group stop app --yes')
    guest(1, f'e2fsck -fn {RESERVABLE}')
    events = json.loads(guest(1, 'holdfast events --all -n 10000 --json'))['events']
    assert 'realtime-suspended' not in {event['name'] for event in events}
