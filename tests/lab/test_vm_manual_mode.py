# SPDX-License-Identifier: GPL-3.0-or-later
"""Stock MariaDB on two machines in manual mode, on real DRBD (docs/two-nodes.md). The last tests
add a witness, and so run on the README's cluster (field cases last-1 to last-3, and last-5).
"""
import contextlib
import json
import time

import pytest

import vm_mariadb as db
from vm_mariadb import ADD_DATABASE, DISK, HOSTS, WITNESS, find_instance
from vm_service import guest, lab, package, status, wait

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

FORCE = 'holdfast cluster force-quorum --i-checked-that-they-are-off'


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.use_image('-volume', db.PACKAGES)
    machines.diagnostics += '; holdfast volume list; cat /proc/drbd'
    machines.start(len(db.ALL), set_up, ('san=0', 'data=1G', 'mem=512'))


def set_up():
    db.in_parallel(db.prepare, db.ALL)
    db.in_parallel(lambda i: db.install(i, package()), db.ALL)
    guest(WITNESS, 'sync')
    lab.power(WITNESS, 'off')
    db.invite('holdfast setup --cluster front --ip none --arbiter 10.77.0.254 --yes', 2)
    add = f'{ADD_DATABASE} --from vm1 --empty-disk {DISK} --size 300M'
    assert 'add --manual-mode' in guest(1, f'! {add} 2>&1')
    print(guest(1, f'{add} --manual-mode 2>&1'))
    db.in_parallel(lambda i: guest(i, 'sync'), HOSTS)


def has_problem(i, code):
    return any(p['code'] == code for p in (status(i) or {}).get('verdict', {}).get('problems', ()))


def wait_in_sync():
    """Returns the owner and the standby."""

    def is_in_sync():
        listing = json.loads(guest(1, 'holdfast volume list --json', check=False) or '{}')
        states = {r['state'] for v in listing.get('volumes', ()) for r in v['replicas']}
        return states == {'in-sync'}

    wait('the replicas', is_in_sync)
    owner, _ = find_instance()
    return owner, 3 - owner


def boot(*machines):
    for i in machines:
        lab.power(i, 'on')
    for i in machines:
        lab.wait(i)


def reboot(i):
    def read_boot_id():
        with contextlib.suppress(lab.Fail):
            return guest(i, 'cat /proc/sys/kernel/random/boot_id', 5, check=False)
        return None

    before = read_boot_id()
    guest(i, "setsid --fork sh -c 'sleep 1; systemctl reboot' >/dev/null 2>&1 </dev/null")
    wait(f'vm{i} to reboot', lambda: read_boot_id() not in (None, '', before), 2)


def expect_waiting(i):
    wait(f'vm{i} to ask for a confirmation', lambda: has_problem(i, 'voters-absent'))
    guest(i, '! pgrep -x mariadbd && ! grep -q ro:Primary /proc/drbd')


def replace_peer(i):
    assert '--accept-data-loss' in guest(i, f'! {FORCE} 2>&1')
    guest(i, f'{FORCE} --accept-data-loss')


@pytest.fixture
def writer():
    """A client that writes during the test, and must find all its committed rows afterwards."""
    wait_in_sync()
    client = db.Writer(timeout_s=20)
    client.wait_for_commit()
    began = time.monotonic()
    yield client
    client.wait_for_commit()
    client.stop()
    print(f'longest pause: {client.silence(began):.2f} s')
    assert not db.find_lost_rows(client.rows(), 'synced')


def test_power_cut_of_the_standby(writer):
    _, standby = wait_in_sync()
    instance = find_instance()
    lab.power(standby, 'off')
    writer.wait_for_commit()
    boot(standby)
    wait_in_sync()
    assert find_instance() == instance and writer.connections == 1


def test_split(writer):
    owner, standby = wait_in_sync()
    instance = find_instance()
    pairs = (owner, standby), (standby, owner)
    with db.dropping(*(f'ip saddr 10.77.0.{a} ip daddr 10.77.0.{b}' for a, b in pairs)):
        expect_waiting(standby)
        writer.wait_for_commit()
    wait_in_sync()
    assert find_instance() == instance and writer.connections == 1


def test_reboot_of_the_owner(writer):
    owner, standby = wait_in_sync()
    reboot(owner)
    writer.wait_for_commit()
    assert wait_in_sync() == (standby, owner)


def test_power_cut_of_the_owner(writer):
    owner, standby = wait_in_sync()
    lab.power(owner, 'off')
    expect_waiting(standby)
    replace_peer(standby)
    writer.wait_for_commit()
    with db.dropping(f'ip saddr 10.77.0.{standby} ip daddr 10.77.0.{owner}'):
        boot(owner)
        expect_waiting(owner)
    assert wait_in_sync() == (standby, owner)


def test_blackout(writer):
    for i in HOSTS:
        lab.power(i, 'off')
    boot(*HOSTS)
    writer.wait_for_commit()


def test_blackout_after_which_only_one_machine_boots(writer):
    owner, standby = wait_in_sync()
    for i in owner, standby:
        lab.power(i, 'off')
    boot(owner)
    expect_waiting(owner)
    replace_peer(owner)
    writer.wait_for_commit()
    boot(standby)
    assert wait_in_sync() == (owner, standby)


def test_witness_is_added_without_an_interruption(writer):
    instance = find_instance()
    boot(WITNESS)
    db.invite('holdfast node add', WITNESS)
    wait('the cluster', db.is_healthy)
    lab.power(WITNESS, 'off')
    wait('the loss of the witness', lambda: has_problem(1, 'node-lost'))
    assert find_instance() == instance and writer.connections == 1


def test_standby_reboots_while_the_witness_is_dead(writer):
    """The fixture prints the client's longest pause."""
    _, standby = wait_in_sync()
    instance = find_instance()
    reboot(standby)
    wait_in_sync()
    assert find_instance() == instance and writer.connections == 1


def test_system_disk_of_the_owner_dies(writer):
    """All I/O on the root file system fails (field case last-5)."""
    boot(WITNESS)
    wait('the cluster', db.is_healthy)
    owner, standby = wait_in_sync()
    lab.qmp(owner, 'human-monitor-command', {'command-line': 'drive_del root'})
    died = time.monotonic()
    wait('a commit on the standby', lambda: f'vm{standby}' in writer.served_since(died))
    print(f'the standby served after {time.monotonic() - died:.1f} s')
    print(guest(standby, 'holdfast status; holdfast explain', check=False))
    assert '/dev/vd' in guest(standby, 'holdfast events | grep "system disk"')
