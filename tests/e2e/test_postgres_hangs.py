# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests PostgreSQL servers that run but do not work: suspended processes, full disks and WAL that
cannot be replayed (docs/design/postgres.md, U37 and U45 to U45c).
"""
import concurrent.futures
import contextlib
import ctypes
import os
import signal
import socket
import time

import pytest

import ledger
from lib import VIP, report, sh
from postgres_cluster import Databases, pair
from test_postgres_replication import checkpoint, damage_wal, write_rows

pytestmark = [pytest.mark.root, pytest.mark.slow]


def suspend(c, node, process):
    """Stops the postmaster, or the process with that backend_type. Returns its PID."""
    query = f"SELECT pid FROM pg_stat_activity WHERE backend_type = '{process}'"
    pid = (
        c.postmaster(node)
        if process == 'postmaster'
        else int(c.wait(f'the {process} process', lambda: c.ask(query, node))[0])
    )
    os.kill(pid, signal.SIGSTOP)
    return pid


def wait_killed(c, node, pid):
    c.wait('the server to be killed', lambda: pid not in c.find_processes(node, 'postgres'))


def wait_event(c, words):
    c.wait(f'the event "{words}"', lambda: words in c.cli('n3', 'events').stdout)


def test_suspended_standby_is_restarted(use_cluster):
    c = use_cluster(pair())
    for process in ('postmaster', 'startup', 'walreceiver'):
        c.settle()
        since = time.monotonic()
        wait_killed(c, 'n2', suspend(c, 'n2', process))
        c.ask('SELECT 1', 'n2')
        report(f'{process}: the standby answered after {time.monotonic() - since:.1f} s')
    assert c.settle() == 'n1'
    wait_event(c, 'killed the standby')
    suspend(c, 'n2', 'postmaster')
    c.power_off('n1')
    c.wait_written(['n2'])
    c.check_rows('after the failover')


def test_suspended_primary_is_restarted(use_cluster):
    """The checkpointer must run for commits to resume after the loss of the standby."""
    c = use_cluster(pair())
    primary = c.settle()
    wait_killed(c, primary, suspend(c, primary, 'checkpointer'))
    primary = c.settle()
    c.power_off(c.other(primary))
    c.wait('asynchronous commits', lambda: c.ask('SHOW synchronous_standby_names') == [''])
    since = time.monotonic()
    wait_killed(c, primary, suspend(c, primary, 'postmaster'))
    c.ask('SELECT 1')
    report(f'the only server answered after {time.monotonic() - since:.1f} s')
    c.check_rows('in the end')


@pytest.mark.parametrize('node', ['n1', 'n2'])
def test_slow_process_does_not_outlive_the_supervisor(use_cluster, node):
    c = use_cluster(pair())
    c.settle()
    writer = suspend(c, node, 'background writer')
    c.send(node, 'holdfast-pgsup', signal.SIGKILL)
    wait_killed(c, node, writer)
    c.settle()
    assert 'recalcitrant' not in c.log(node)
    c.check_rows('in the end')


@pytest.mark.parametrize('node, cause', [('n1', 'crash'), ('n2', 'crash'), ('n1', 'lost lease')])
def test_slow_process_does_not_delay_the_exit(use_cluster, node, cause):
    """U45c: the postmaster would wait for 5 s, and then log that it kills its children."""
    c = use_cluster(pair())
    if cause == 'lost lease':  # A parked primary would not exit.
        c.change('park_timeout = "1m";', 'park_timeout = "0s";')
    assert c.settle() == 'n1'
    postmaster = c.postmaster(node)
    query = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"
    checkpointer = int(c.ask(query, node)[0])
    suspend(c, node, 'background writer')
    since = time.monotonic()
    if cause == 'crash':
        os.kill(checkpointer, signal.SIGKILL)
    else:
        c.block(node)
    wait_killed(c, node, postmaster)
    report(f'{cause}: the server had exited after {time.monotonic() - since:.1f} s')
    assert 'recalcitrant' not in c.log(node)
    if cause != 'crash':
        c.block(node, False)
    c.settle()
    assert 'processes that delayed the exit' in c.cli(node, 'events').stdout
    c.check_rows('in the end')


def test_ended_sessions_are_not_taken_for_a_crash(use_cluster):
    c = use_cluster(pair())
    c.settle()
    postmasters = [c.postmaster(node) for node in c.PAIR]
    for node in c.PAIR:
        sessions = "pg_stat_activity WHERE application_name = 'holdfast'"
        assert 't' in c.ask(f'SELECT pg_terminate_backend(pid) FROM {sessions}', node)
    c.wait_written(since=time.monotonic() + 2)
    assert [c.postmaster(node) for node in c.PAIR] == postmasters


def find_sender(c, primary, standby):
    query = f"SELECT active_pid FROM pg_replication_slots WHERE slot_name = 'holdfast_{standby}'"
    return int(c.wait('a WAL sender', lambda: c.ask(f'{query} AND active', primary))[0])


def test_suspended_wal_sender_is_ended(use_cluster):
    c = use_cluster(pair())
    c.settle()
    postmaster, sender = c.postmaster('n1'), find_sender(c, 'n1', 'n2')
    # Like a CPU limiter, leave the sender suspended nearly all the time.
    for _ in range(12):
        os.kill(sender, signal.SIGSTOP)
        time.sleep(0.4)
        os.kill(sender, signal.SIGCONT)
        time.sleep(0.002)
    assert find_sender(c, 'n1', 'n2') == sender
    since = time.monotonic()
    os.kill(sender, signal.SIGSTOP)
    wait_killed(c, 'n1', sender)
    assert c.settle() == 'n1' and c.postmaster('n1') == postmaster
    report(f'the standby was in sync again after {time.monotonic() - since:.1f} s')
    wait_event(c, f'ended WAL sender {sender}')
    c.power_off('n1')
    c.wait_written(['n2'])
    c.check_rows('after a failover')


def test_status_names_a_wal_sender_that_cannot_be_ended(use_cluster):
    c = use_cluster(pair())
    c.settle()
    postmaster, sender = c.postmaster('n1'), find_sender(c, 'n1', 'n2')
    ptrace, seize, interrupt, detach = ctypes.CDLL(None).ptrace, 0x4206, 0x4207, 17
    assert ptrace(seize, sender, None, None) == ptrace(interrupt, sender, None, None) == 0
    try:
        report(c.wait_status_reason('n3', f'WAL sender {sender} on n1'))
        c.wait_written()
    finally:
        ptrace(detach, sender, None, None)
    assert c.settle() == 'n1' and c.postmaster('n1') == postmaster
    c.check_rows('in the end')


def lose_standby_in_shutdown(c, primary, standby, *command):
    """Runs the command, and cuts the standby's power during the primary's shutdown."""
    offset = len(c.log(primary))
    # This holds the shutdown until the standby is gone, and does not affect clients before it.
    launcher = suspend(c, primary, 'autovacuum launcher')
    c.cli(primary, *command, '--no-wait')
    c.wait('the shutdown', lambda: 'received fast shutdown request' in c.log(primary)[offset:])
    c.cut(standby)
    os.kill(launcher, signal.SIGCONT)
    c.power_off(standby)


@pytest.mark.parametrize('standbys, target', [('n2', 'n2'), ('n2,n3', 'n2'), ('n2,n3', 'n3')])
def test_standby_loses_power_in_switchover(use_cluster, standbys, target):
    c = use_cluster(Databases(witnesses=[] if 'n3' in standbys else ['n3']))
    c.PAIR = ('n1', *standbys.split(','))
    c.set_up().create('--standby', standbys)
    c.write()
    assert c.settle() == 'n1'
    since = time.monotonic()
    lose_standby_in_shutdown(c, 'n1', 'n2', 'group', 'move', 'db', target)
    c.wait_written(['n1', 'n3'])
    report(f'the client waited for {c.ledger.longest_wait_ms(since, "client"):.0f} ms')
    assert 'received immediate shutdown request' not in c.log('n1')
    assert 'refusing the promotion' not in c.log('n1')
    c.check_rows('without the standby')
    c.boot('n2')
    c.wait_pair()
    c.check_rows('in the end')


def connect_silently(c, node):
    """Returns a socket that has sent no startup packet, and the PID of its server process."""
    def connect():
        ledger.enter_netns(c.ns('c'))
        return socket.create_connection((c.address(node, 0), 5432))

    def find_process():
        return sh('pgrep', '-P', str(c.postmaster(node)), '-f', '^/', check=False).stdout.split()

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        sock = thread.submit(connect).result()
    return sock, int(c.wait('the process of the connection', find_process)[0])


@pytest.mark.parametrize('is_suspended', [False, True])
def test_silent_connection_in_switchover(use_cluster, is_suspended):
    """PostgreSQL waits for such a connection, and meanwhile accepts no other one (U45c)."""
    c = use_cluster(Databases()).set_up()
    c.create()
    assert c.wait_pair() == 'n1'
    launcher = suspend(c, 'n1', 'autovacuum launcher')
    c.cli('n1', 'group', 'move', 'db', 'n2', '--no-wait')
    c.wait('the shutdown', lambda: 'received fast shutdown request' in c.log('n1'))
    sock, pid = connect_silently(c, 'n1')
    with sock:
        if is_suspended:
            os.kill(pid, signal.SIGSTOP)
        os.kill(launcher, signal.SIGCONT)
        c.wait_group('n3', 'db', current=['n2'])
    assert 'killed the primary' not in c.log('n1')
    assert ('received immediate shutdown request' in c.log('n1')) == is_suspended


def test_maintenance_mode_leaves_the_servers_alone(use_cluster):
    c = use_cluster(pair())
    c.settle()
    c.cli('n3', 'maintenance', 'on')
    c.wait_status_reason('n1', 'is in maintenance mode')
    pid = suspend(c, 'n1', 'postmaster')
    c.wait_status_reason('n3', 'on n1: a PostgreSQL process is suspended')
    os.kill(pid, signal.SIGCONT)
    assert c.ask('SELECT 1') == ['1'] and c.postmaster('n1') == pid
    # The same as `pg_ctlcluster restart`, which would ask the systemd of the test machine.
    c.on('n1', 'pg_ctlcluster', '--skip-systemctl-redirect', str(c.version), 'main', 'stop')
    c.start_unmanaged('n1')
    c.wait_status_reason('n3', 'has no primary, and none is promoted in maintenance mode')
    c.wait_status_reason('n3', 'is not restarted until maintenance mode ends')
    assert 'starting' not in str(c.status('n3')['verdict'])
    c.cli('n3', 'maintenance', 'off')
    c.settle()
    c.cli('n3', 'resource', 'restart', 'db')
    c.settle()
    c.check_rows('in the end')


def fill_disk(c, node, leave_percent=0):
    directory = f'{c.dir}/{node}/lib'
    disk = os.statvfs(directory)
    blocks = disk.f_bavail - disk.f_blocks * leave_percent // 100
    size = [f'count={blocks}'] if leave_percent else []
    output = [f'of={directory}/full', 'oflag=append', 'conv=notrunc']
    sh('dd', 'if=/dev/zero', *output, f'bs={disk.f_frsize}', *size, check=False)


def test_full_disk_of_the_primary(use_cluster):
    """The servers have spare WAL segments, so they keep running on a full disk."""
    c = use_cluster(pair())
    c.holdfast('n1', 'postgres', 'set', 'min_wal_size=16MB', 'wal_keep_size=0')
    for _ in range(4):
        c.ask("SELECT pg_logical_emit_message(true, 'fill', repeat('x', 4000000))")
        checkpoint(c)
    assert c.settle() == 'n1'
    pid = c.postmaster('n1')
    fill_disk(c, 'n2', leave_percent=3)
    c.wait_status_reason('n3', 'on n2: the disk of the data directory is more than 90 % full')
    fill_disk(c, 'n1')
    c.wait_status_reason('n3', 'on n1: PostgreSQL cannot write')
    assert c.postmaster('n1') == pid and c.database('n3')['current'] == 'n1'
    c.change('{ name = "db"; nodes', '{ name = "db"; failover = "manual"; nodes')
    os.unlink(f'{c.dir}/n2/lib/full')
    c.wait('n2 to have space', lambda: 'on n2: the disk' not in str(c.status('n1')['verdict']))
    time.sleep(1)
    assert c.postmaster('n1') == pid and c.ask('SELECT 1') == ['1']
    c.change('failover = "manual";', '')
    c.wait_written(['n2'])
    wait_event(c, 'killed the primary, because PostgreSQL cannot write')
    ledger.run_query(c.ns('c'), VIP, 'CREATE TABLE large AS SELECT generate_series(1, 100000)')
    os.unlink(f'{c.dir}/n1/lib/full')
    assert c.settle() == 'n2'
    c.wait('the warnings to end', lambda: 'disk' not in str(c.status('n3')['verdict']))
    c.check_rows('in the end')


@contextlib.contextmanager
def unreplayed_rows(c):
    """Commits rows that n2 receives but does not replay. Yields their place in the WAL."""
    checkpoint(c)
    c.settle()
    c.ask('SELECT pg_wal_replay_pause()', 'n2')
    c.wait('the pause', lambda: c.ask('SELECT pg_get_wal_replay_pause_state()', 'n2') == ['paused'])
    c.ask('SELECT pg_switch_wal()')  # The paused process has already read its present page.
    c.ask("SELECT pg_logical_emit_message(true, 'fill', repeat('x', 20000))")
    place = write_rows(c)
    c.ask("SELECT pg_logical_emit_message(true, 'fill', repeat('x', 20000))")
    yield place
    c.ask('SELECT pg_wal_replay_resume()', 'n2')


@pytest.mark.parametrize(
    'damaged, repair', [(['n2'], 'restarting PostgreSQL'), (['n1', 'n2'], 'taking a base backup')]
)
def test_standby_that_cannot_replay_a_record_is_repaired(use_cluster, damaged, repair):
    """A restart fetches the record again, which does not help if the primary's copy is damaged."""
    c = use_cluster(pair())
    with unreplayed_rows(c) as place:
        for node in damaged:
            damage_wal(c, node, place)
    wait_event(c, repair)
    assert c.settle() == 'n1'
    assert ('taking a base backup' in c.cli('n3', 'events').stdout) == ('n1' in damaged)
    c.power_off('n1')
    c.wait_written(['n2'])
    c.check_rows('after a failover')
