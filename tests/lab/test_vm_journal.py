# SPDX-License-Identifier: GPL-3.0-or-later
"""Holdfast notices an aborted ext4 or XFS journal on the kernels of Debian 12 and 13, which report
that state differently from each other and from newer kernels.

Each machine is a cluster of one node. Its disks fail writes only for a moment, so that no other
check can notice the fault.
"""
import json

import pytest

from vm_debian import boot_kernel
from vm_mariadb import DISK, PACKAGES, in_parallel
from vm_service import guest, install, status, wait

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

MACHINES = {'12': 1, '13': 2}
SECTORS = 700000
DEVICES = 'ext4', 'xfs', 'state'
GROUP = """{{ name = "{0}"; resources = ( {{ type = "disk"; name = "{0}-fs";
  device = "/dev/mapper/{0}"; mount_point = "/srv/{0}"; }} ); }}"""
CONFIG = f"""cluster = {{ name = "check"; detection_time = "5s"; stall_timeout = "20s"; }};
nodes = ( {{ name = "vm%d"; links = [ "10.77.0.%d" ]; }} );
groups = ( {GROUP.format('ext4')}, {GROUP.format('xfs')} );
"""


def table(name, target='linear', options=''):
    return f'0 {SECTORS} {target} {DISK} {DEVICES.index(name) * SECTORS} {options}'


def prepare(i):
    guest(i, 'systemctl disable --now mariadb smbd nmbd')
    install([i])
    if i == MACHINES['13']:
        boot_kernel(i, '13')
    for name in DEVICES:
        mkfs = 'mkfs.xfs' if name == 'xfs' else 'mkfs.ext4'
        guest(i, f"dmsetup create {name} --table '{table(name)}' && {mkfs} -q /dev/mapper/{name}")
    guest(
        i,
        f"set -e; umask 077; cat >/etc/holdfast/holdfast.conf <<'EOF'\n{CONFIG % (i, i)}EOF\n"
        'mount --mkdir /dev/mapper/state /var/lib/holdfast; systemctl start holdfast',
    )


@pytest.fixture(scope='module', autouse=True)
def nodes(machines):
    machines.use_image('-volume', PACKAGES)
    machines.build_image('13')
    options = 'san=0', 'data=1100M', 'mem=512', 'cold=1'
    machines.start(len(MACHINES), lambda: in_parallel(prepare, MACHINES.values()), options)


def wait_writable(i, directory):
    """Creates a new file, because Linux 6.1 can touch an existing one after an abort."""
    script = f'mountpoint -q {directory} && mktemp -p {directory}'
    wait(f'{directory} to be writable', lambda: guest(i, script, check=False))


def abort_journal(i, name, directory):
    def load(text):
        return f"dmsetup reload {name} --table '{text}'; dmsetup resume --nolockfs {name}"

    wait_writable(i, directory)
    guest(
        i,
        f"{load(table(name, 'flakey', '0 100 1 error_writes'))}\n"
        f'touch {directory}/lost; sync -f {directory}; touch {directory}/rejected\n'
        f'rejected=$?; {load(table(name))}; [ $rejected != 0 ]',
    )


@pytest.mark.parametrize('name', ('ext4', 'xfs'))
@pytest.mark.parametrize('release', MACHINES)
def test_disk_is_mounted_again(release, name):
    i = MACHINES[release]
    abort_journal(i, name, f'/srv/{name}')
    wait_writable(i, f'/srv/{name}')
    events = json.loads(guest(i, 'holdfast events --all -n 200 --json'))['events']
    assert any(f'{name}-fs' in e['message'] and 'has shut down' in e['message'] for e in events)


@pytest.mark.parametrize('release', MACHINES)
def test_system_disk_is_reported(release):
    i = MACHINES[release]
    abort_journal(i, 'state', '/var/lib/holdfast')
    wait('the problem', lambda: 'system-disk-failed' in json.dumps(status(i)), interval=3)
