# SPDX-License-Identifier: GPL-3.0-or-later
"""The README's MariaDB on real DRBD, LVM and ext4: snapshots, a full volume, and the way out.
tests/e2e/test_volume_life.py has the same life on simulated DRBD. The tests build on each other.
"""
import json
import pathlib
import re

import pytest

from vm_mariadb import (
    ADD_DATABASE,
    ALL,
    DATABASE,
    DISK,
    HOSTS,
    PACKAGES,
    is_healthy,
    prepare,
    query,
)
from vm_service import HERE, Failure, guest, install, lab, status, wait

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

CONFIG = '''cluster = { name = "check"; detection_time = "5s"; stall_timeout = "20s"; };
nodes = ( { name = "vm1"; links = [ "10.77.0.1" ]; },
          { name = "vm2"; links = [ "10.77.0.2" ]; },
          { name = "vm3"; links = [ "10.77.0.3" ]; witness = true; } );
groups = ();
'''
ROWS = 'SELECT GROUP_CONCAT(n ORDER BY n) FROM synced'
FILLER = '/var/lib/mysql/filler'
# The image masks these units to boot faster. LVM would then start dmeventd outside its unit, and a
# shutdown would wait 90 s for it.
UNMASK_LVM_MONITOR = '''rm /etc/systemd/system/{lvm2-monitor.service,dm-event.socket}
systemctl daemon-reload; systemctl start dm-event.socket lvm2-monitor.service'''


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.use_image('-volume', PACKAGES)
    machines.diagnostics += '; holdfast volume list; lvs; df'
    machines.start(len(ALL), set_up, ('san=0', 'data=4G', 'mem=512'))


def set_up():
    install(ALL)
    for i in ALL:
        prepare(i)
        guest(i, UNMASK_LVM_MONITOR)
        guest(
            i,
            f"umask 077; cat >/etc/holdfast/holdfast.conf <<'EOF'\n{CONFIG}EOF\n"
            'systemctl enable --now holdfast; sync',
        )
    wait('the cluster', is_healthy)
    guest(1, f'{ADD_DATABASE} --from vm1 --empty-disk {DISK} --size 300M --snapshots')


def run_section(i, page, heading):
    text = pathlib.Path(HERE, '../../docs', page).read_text(encoding='utf-8')
    section = text.split(f'## {heading}\n')[1].split('\n## ')[0]
    script = re.search(r'```sh\n(.*?)```', section, re.S)[1].replace('10.0.0.100', DATABASE)
    script = re.sub(r'(?m)^((holdfast (volume restore|service remove)).*)', r'\1 --yes', script)
    return guest(i, f'set -e; {script}')


def insert(n):
    wait('a commit', lambda: query(f'INSERT IGNORE INTO synced VALUES ({n})') is not None)


def rows():
    return wait('the rows', lambda: query(ROWS)).strip()


def owner():
    return int(next(g for g in status(3)['groups'] if g['name'] == 'mariadb')['current'][2:])


def size_mib():
    return int(guest(owner(), 'df -m --output=size /var/lib/mysql | tail -1'))


def read_boot_id(i):
    """Returns None while the machine does not answer."""
    try:
        return guest(i, 'cat /proc/sys/kernel/random/boot_id', 10)
    except (Failure, lab.Fail):
        return None


def take_snapshot():
    """Emulated LVM rarely meets the limit of 2 s. The refusal must then leave nothing behind."""
    try:
        run_section(3, 'volumes.md', 'Take snapshots')
    except Failure as failure:
        assert 'first stop the group' in str(failure)
        wait('the removal', lambda: not any('before-upgrade' in guest(i, 'lvs') for i in HOSTS))
        insert(1)
        guest(3, 'holdfast group stop mariadb --wait')
        run_section(3, 'volumes.md', 'Take snapshots')
        guest(3, 'holdfast group start mariadb --wait')


def test_snapshot_restores_the_database():
    insert(1)
    take_snapshot()
    insert(2)
    run_section(3, 'volumes.md', 'Restore a snapshot')
    assert rows() == '1'
    wait('both replicas', is_healthy)
    guest(3, f'holdfast group move mariadb vm{3 - owner()} --wait')
    assert rows() == '1'


def test_mounted_ext4_grows_from_the_witness():
    free = '$(df -m --output=avail /var/lib/mysql | tail -1)'
    guest(owner(), f'fallocate -l $(({free} - 20))M {FILLER}')
    wait('the warning', lambda: 'filesystem-filling' in json.dumps(status(3)))
    guest(3, 'holdfast volume resize mariadb-data 500M')
    assert size_mib() > 420
    wait('the end of the warning', is_healthy)


def test_full_volume_grows_while_its_group_is_down():
    guest(owner(), f'cat /dev/zero >>{FILLER}; sync; systemctl kill -s KILL mariadb')
    wait('the warning', lambda: 'filesystem-filling' in json.dumps(status(3)))
    guest(3, 'holdfast group stop mariadb --wait')
    assert 'was last' in json.dumps(status(3))
    guest(3, 'holdfast volume resize mariadb-data 800M && holdfast group start mariadb --wait')
    assert size_mib() > 700
    insert(3)
    guest(owner(), f'rm {FILLER}')
    wait('both replicas', is_healthy)


def test_uninstall_leaves_a_plain_server_with_every_row():
    if owner() != 1:
        guest(3, 'holdfast group move mariadb vm1 --wait')
    insert(4)
    run_section(1, 'install.md', 'Hand the services back to systemd')
    insert(5)
    guest(1, 'holdfast cluster stop --yes')
    for i in HOSTS:
        guest(i, 'systemctl disable --now holdfast; holdfastd --ebpf-detach; dpkg -P holdfast')
    before = read_boot_id(1)
    guest(1, "setsid --fork sh -c 'sleep 1; systemctl reboot' >/dev/null 2>&1 </dev/null")
    wait('the reboot', lambda: read_boot_id(1) not in (None, before), interval=2)
    assert rows() == '1,3,4,5'
