# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the resource type "nfs" with the kernel's server and client (docs/design/nfs.md).

One client for each protocol version holds a lock and calls fsync during all tests. FAULTS=30 sets
the number of random faults, SEED= repeats a run, and RELEASES=12,13 selects the Debian releases.
"""
import os
import random

import pytest

import vm_nfs
from vm_nfs import ADDRESS, CLIENT, CLUSTER, EXPORT, MOUNT_POINT, NETWORK, Client
from vm_nfs import count_writes, find_owner, group, verify
from vm_service import guest, healthy, lab, on_both, start_cluster, wait
from volume import RESOURCES, STORAGE, are_replicas_in_sync, make_volume

FAULT_COUNT = int(os.environ.get('FAULTS') or 2)
SEED = int(os.environ.get('SEED') or random.randrange(10**6))
pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

# Emulated machines on a busy host can stall for longer than the default detection time, and can
# need more than the default stall_timeout to restart holdfastd.
TOLERANT = CLUSTER % 'detection_time = "3s"; stall_timeout = "25s";'
clients = []


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.use_image('-nfs', vm_nfs.IMAGE_PACKAGES)
    for release in vm_nfs.RELEASES.split(','):
        machines.build_image(release)
    machines.diagnostics += '; journalctl -b -n 40 --no-pager; cat /proc/locks'
    machines.start(3, vm_nfs.set_up, vm_nfs.MACHINES, needs_package=False)


def check_config():
    return guest(
        1,
        f"umask 077; cat >/root/check.conf <<'EOF'\n{TOLERANT}groups = ( {group()} );\nEOF\n"
        'holdfast config check /root/check.conf 2>&1',
    )


def count_events(i, text):
    return guest(i, 'holdfast events -n 1000').count(text)


# ---- faults; each takes the number of the VM that serves ----


def move(owner):
    guest(owner, f'holdfast group move files vm{3 - owner} --wait')


def move_twice(owner):
    """The second move comes while the clients are still reclaiming."""
    guest(
        owner,
        f'holdfast group move files vm{3 - owner} --wait && '
        f'holdfast group move files vm{owner} --wait',
    )


def cut_power(owner):
    lab.power(owner, 'off')
    wait('the takeover', lambda: find_owner() != owner)
    lab.power(owner, 'on')
    lab.wait_started(owner)


def reboot(owner):
    boot = guest(owner, 'cat /proc/sys/kernel/random/boot_id')
    guest(owner, 'systemd-run -q --on-active=1 systemctl reboot')

    def has_rebooted():
        try:
            return guest(owner, 'cat /proc/sys/kernel/random/boot_id', 30) != boot
        except lab.Fail:
            return False

    wait(f'vm{owner} to reboot', has_rebooted)


def kill_holdfastd(owner):
    guest(owner, 'systemctl kill --kill-whom=main -s KILL holdfast')


def hot_restart(owner):
    guest(owner, 'holdfastd --hand-over')


def reload_exports(owner):
    guest(owner, 'exportfs -ra')


def export_another_directory(owner):
    """Each of these commands resets all other live exports to the options in the files."""
    guest(owner, 'exportfs -o ro 10.77.0.9:/usr && exportfs -u 10.77.0.9:/usr')


def stop_and_start(owner):
    guest(owner, 'holdfast group stop files --wait && holdfast group start files --wait')


FAULTS = [move] * 3 + [cut_power] * 2
FAULTS += [move_twice, reboot, kill_holdfastd, hot_restart, stop_and_start]


def survive(fault):
    wait('a healthy cluster', healthy)
    owner, before = find_owner(), count_writes(clients)
    fault(owner)
    owner = verify(clients)
    stalls = [f'v{c.version} {c.longest_stall(n):.1f} s' for c, n in zip(clients, before)]
    print(f'{fault.__name__}: the clients stalled for {", ".join(stalls)}')
    return owner


# ---- tests; each builds on the state that the previous one left ----


def test_config_check_names_the_missing_steps():
    assert 'systemctl mask --now nfs-server' in check_config()
    assert 'systemctl enable --now holdfast-nfs' in check_config()
    vm_nfs.follow_guide()
    assert 'resource "nfs"' not in check_config()


def test_server_starts_and_standby_is_ready():
    start_cluster(f'{TOLERANT}groups = ( {group()} );')
    wait('a healthy cluster', healthy)
    assert guest(3 - find_owner(), 'pidof rpc.mountd')


def test_new_idle_client_keeps_its_lock_in_a_power_cut():
    """No write follows the record of this client, so only nfsdcld can have made it durable."""
    owner = find_owner()
    guest(
        owner,
        f'install -m 666 /dev/null {EXPORT}/idle && mount -o remount,commit=600 {MOUNT_POINT} && '
        f'sync -f {MOUNT_POINT}',
    )
    holder = guest(
        CLIENT,
        f'mkdir -p /mnt/idle && mount -t nfs {ADDRESS}:{EXPORT} /mnt/idle && '
        'exec 9<>/mnt/idle/idle && flock 9 && { sleep infinity &>/dev/null & echo $!; }',
    ).strip()
    cut_power(owner)
    wait('the lock', lambda: vm_nfs.are_locked(3 - owner, ['idle']))
    guest(CLIENT, f'kill {holder}; until umount /mnt/idle; do sleep 0.2; done')


def test_clients_connect():
    clients[:] = [Client(version) for version in ('4.2', '4.1', '3')]
    verify(clients)


def test_move_keeps_locks_and_leaves_nothing_behind():
    old = find_owner()
    assert survive(move) != old
    left = guest(
        old,
        'grep -v ^0 /proc/fs/nfsd/threads; pidof nfsdcld rpc.statd holdfast-sm; exportfs; '
        f'findmnt {MOUNT_POINT}',
        check=False,
    )
    assert not left


def test_power_cut_keeps_locks():
    old = find_owner()
    assert survive(cut_power) != old


def test_second_move_during_grace_period_keeps_locks():
    survive(move_twice)


def test_consecutive_moves_keep_nfsv3_locks_without_a_reverse_name():
    """sm-notify would need that name, and would lose every second notification."""
    for node in 1, 2:
        assert not guest(node, f'getent hosts {ADDRESS}', check=False)
    for _ in range(3):
        survive(move)


def test_frozen_file_system_is_no_failure_under_a_timeout_ratio():
    """The freeze outlasts the unscaled timeout of the server's check."""
    wait('a healthy cluster', healthy)
    owner = find_owner()
    server = guest(owner, 'pidof nfsdcld')
    guest(
        owner,
        f'holdfast timeouts set 10 5m --wait && fsfreeze --freeze {MOUNT_POINT} && sleep 45 && '
        f'fsfreeze --unfreeze {MOUNT_POINT}',
    )
    assert verify(clients) == owner and guest(owner, 'pidof nfsdcld') == server
    guest(owner, 'holdfast timeouts reset --wait')


def test_reloading_the_exports_by_hand_is_harmless():
    survive(reload_exports)


def test_unrelated_export_by_hand_is_harmless():
    survive(export_another_directory)


def test_leftover_in_etc_exports_does_not_change_file_handles():
    wait('a healthy cluster', healthy)
    standby = 3 - find_owner()
    guest(standby, f'echo "{EXPORT} {NETWORK}(ro,no_subtree_check,fsid=7)" >/etc/exports')
    assert survive(move) == standby
    guest(standby, ': >/etc/exports')


def test_export_with_other_options_is_reported():
    wait('a healthy cluster', healthy)
    owner = find_owner()
    guest(owner, f'exportfs -i -o ro 10.77.0.9:{EXPORT}')
    wait('the warning', lambda: 'also exports' in guest(3 - owner, 'holdfast status', check=False))
    guest(owner, 'exportfs -r')
    wait('a healthy cluster', healthy)
    assert verify(clients) == owner


@pytest.mark.parametrize(
    'command, reason',
    [
        # A check that overlaps with the exit finds the process, but not its pipe.
        ('kill -KILL $(pidof nfsdcld)', 'nfsdcld'),
        ('kill -KILL $(pidof rpc.statd)', 'rpc.statd'),
        ('kill -STOP $(pidof rpc.mountd)', 'no answer'),
    ],
    ids=['nfsdcld', 'statd', 'mountd'],
)
def test_health_check_finds_a_failed_daemon(command, reason):
    def find_server():
        return guest(find_owner(), 'hostname; pidof nfsdcld', check=False).split()

    wait('a healthy cluster', healthy)
    owner, server = find_owner(), find_server()
    before = count_events(owner, reason)
    guest(owner, command)
    wait(f'an event with "{reason}"', lambda: count_events(owner, reason) > before)
    wait('a new server', lambda: (now := find_server()) != server and len(now) == 2)
    verify(clients)
    guest(owner, 'kill -CONT $(pidof rpc.mountd)')


def test_changed_permissions_are_reported_before_a_failover():
    wait('a healthy cluster', healthy)
    owner = find_owner()
    guest(owner, f'chmod g+w {MOUNT_POINT}')
    wait('the warning', lambda: 'chmod go-w' in guest(3 - owner, 'holdfast status', check=False))
    assert not healthy() and find_owner() == owner
    guest(owner, f'chmod g-w {MOUNT_POINT}')
    wait('a healthy cluster', healthy)


def test_unreachable_client_is_reported():
    wait('a healthy cluster', healthy)
    owner = find_owner()
    record = '0100007f 000186b5 00000003 00000010 00 10.77.0.99 server'
    guest(owner, f'echo {record} >{MOUNT_POINT}/nfs-state/statd/sm/10.77.0.99')
    new = survive(move)
    wait('the warning', lambda: count_events(new, 'may have lost locks: 10.77.0.99'))


def test_lockd_gets_an_answer_for_a_client_without_locks():
    """Otherwise it would delay the move by a minute. rpc.statd logs the request."""
    wait('a healthy cluster', healthy)
    owner, versions = find_owner(), [client.version for client in clients]

    def count_answers():
        return guest(owner, 'journalctl -b -t rpc.statd').count('SM_UNMON')

    for client in clients:
        client.stop()
    before = count_answers()
    move(owner)
    wait('the answer', lambda: count_answers() > before)
    assert not guest(owner, 'pidof rpc.statd', check=False)
    clients[:] = map(Client, versions)
    verify(clients)


def test_export_replaced_by_hand_is_restored():
    """The clients are stopped first, because the manual command makes their file handles stale."""
    wait('a healthy cluster', healthy)
    owner, versions = find_owner(), [client.version for client in clients]
    for client in clients:
        client.stop()
    guest(owner, f'exportfs -i -o ro {NETWORK}:{EXPORT}')
    wait('the event', lambda: count_events(owner, 'not exported with the configured options'))
    restored = f'grep "^{EXPORT}.*(rw,.*fsid=" /var/lib/nfs/etab'
    wait('the export', lambda: guest(find_owner(), restored, check=False))
    wait('a healthy cluster', healthy)
    clients[:] = map(Client, versions)
    verify(clients)


@pytest.mark.parametrize('number', range(FAULT_COUNT))
def test_random_fault(number):
    """Each series of len(FAULTS) faults has all of them, in a random order."""
    series, place = divmod(number, len(FAULTS))
    print(f'SEED={SEED}', end=' ')
    survive(random.Random(f'{SEED} {series}').sample(FAULTS, len(FAULTS))[place])


def test_replicated_volume():
    """The same on a volume, with a server that offers only NFSv4."""
    for client in clients:
        client.stop()
    on_both("mkdir -p /etc/nfs.conf.d; printf '[nfsd]\\nvers3=n\\n' >/etc/nfs.conf.d/v4.conf; sync")
    make_volume(TOLERANT + STORAGE, group(RESOURCES % MOUNT_POINT), vm_nfs.CREATE_EXPORT)
    wait('a healthy cluster', healthy)
    assert not guest(CLIENT, f'rpcinfo -t {ADDRESS} nfs 3 | grep ready', check=False)
    clients[:] = [Client('4.2')]
    for fault in (move, cut_power):
        wait('the replicas', are_replicas_in_sync)
        survive(fault)
    assert 'drbd' in guest(find_owner(), f'lsblk -s $(findmnt -n -o SOURCE -T {EXPORT})')
