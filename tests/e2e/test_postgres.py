# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests PostgreSQL with a synchronous standby (docs/design/postgres.md), using real servers in
Debian's layout and clients that track acknowledged rows.
"""
import contextlib
import glob
import os
import re
import shutil
import signal
import socket
import time
from pathlib import Path

import pytest

import ledger
from lib import VIP, check, report, sh
from postgres_cluster import Databases, pair
from power import PoweredCluster

pytestmark = pytest.mark.root


@pytest.mark.slow
def test_postgres_create_and_switchover(use_cluster):
    """Creates a replicated database from two installed servers, one of which has data, and tests
    switchovers and online changes.
    """
    c = use_cluster(Databases(witnesses=()))
    c.set_up()
    for node in c.PAIR:
        c.start_unmanaged(node)
    c.ask("CREATE TABLE before AS SELECT 'from before' AS word", 'n1')
    # A point-in-time restore leaves recovery_target_time behind. A standby's WAL replay must not
    # stop at that time.
    c.ask("ALTER SYSTEM SET recovery_target_time = '2020-01-01'", 'n1')
    refused = c.holdfast(
        'n1', 'postgres', 'create', '--address', f'{VIP}/24', '--standby', 'n2', check=False
    )
    check(
        refused.returncode
        and 'will be restarted as the primary' in refused.stdout
        and not c.status('n1')['databases'],
        refused.stderr,
    )
    output = c.create('--standby', 'n2')
    check('database db runs on n1, with a synchronous standby on n2' in output, output)
    check(
        c.ask('SELECT word FROM before') == ['from before']
        and len(c.kept('n2')) == 1
        and not c.kept('n1'),
        'the data of both are there',
    )
    with open(f'{c.dir}/n2/etc/{c.version}/main/start.conf', encoding='ascii') as f:
        check(f.read().split()[-1] == 'manual', 'Debian does not start it any more')
    check(
        'synchronous standby' in c.holdfast('n2', 'postgres', 'create').stdout,
        'once more changes nothing',
    )
    c.write()
    source = c.ask('SELECT conninfo FROM pg_stat_wal_receiver', 'n2')[0]
    check(
        'channel_binding=require' in source,
        f'the standby would take anybody for the primary: {source}',
    )
    listed = c.cli('n1', 'postgres', 'list').stdout.split('\n')[1].split()
    check(
        listed[:4] == ['db', 'Normal', 'n1', 'n1=in-sync,n2=in-sync'] and listed[4].isdigit(),
        listed,
    )
    took = []
    for target in ('n2', 'n1', 'n2'):
        since = time.monotonic()
        c.cli('n3', 'group', 'move', 'db', target, '--wait')
        c.wait_written([target])
        took.append(c.ledger.longest_wait_ms(since, 'client'))
        check(c.settle() == target, 'it stays')
        c.check_rows('a planned switch')
    check(
        c.log('n1').count('a new copy') == 0 and c.log('n2').count('a new copy') == 1,
        'a switch needs no new copy',
    )
    # A configuration change does not restart the servers.
    before = [c.postmaster(n) for n in c.PAIR]
    text = c.change('type = "postgres";', 'type = "postgres"; standby_timeout = "1s";')
    check(
        len([line for line in text[text.index('groups') :].splitlines() if line.strip()]) <= 12,
        text,
    )
    c.settle()
    check([c.postmaster(n) for n in c.PAIR] == before, 'no server was restarted')
    with open(f'{c.dir}/next.conf', 'w', encoding='utf-8') as f:
        f.write(text.replace('[ "n1", "n2" ]', '[ "n1", "n3" ]'))
    refused = c.cli('n1', 'config', 'apply', f'{c.dir}/next.conf', '--yes', check=False)
    check(
        refused.returncode and 'Move the group first' in refused.stderr,
        f'the node of the primary stays in the group: {refused.stderr}',
    )
    screen = c.cli('n2', 'status', check=False).stdout
    check('replica of db on n1: in sync, lag ' in screen, screen)
    # The standby hangs while its node stays healthy.
    c.send('n1', 'postgres', signal.SIGSTOP)
    c.wait_status_reason('n3', 'the replica on n1 cannot be used (stale')
    c.wait_written(['n2'])
    refused = c.cli('n3', 'group', 'move', 'db', 'n1', check=False)
    check(refused.returncode and 'is not in sync' in refused.stderr, refused.stderr)
    c.send('n1', 'postgres', signal.SIGCONT)
    c.settle()
    # A minor upgrade is a rolling restart.
    for node in ('n1', 'n2'):
        c.cli('n3', 'node', 'stop', node, '--wait', '--yes')
        c.wait_written([c.other(node)])
        c.wait('its server to stop', lambda n=node: not c.find_processes(n, 'postgres'))
        c.cli('n3', 'node', 'start', node, '--wait')
        c.settle()
    c.cli('n3', 'resource', 'stop', 'db')
    c.wait('the status to say that nobody serves', lambda: c.database('n3')['status'] == 'Offline')
    c.cli('n3', 'group', 'stop', 'db', '--wait')
    c.wait('both to stop', lambda: not any(c.find_processes(n, 'postgres') for n in c.PAIR))
    c.cli('n3', 'group', 'start', 'db', '--wait')
    c.settle()
    c.check_rows('in the end')
    report(
        f'switches cost a client {", ".join(f"{ms:.0f}" for ms in took)} ms; '
        f'{len(c.ledger.acknowledged)} rows, none lost'
    )


@pytest.mark.slow
def test_postgres_stale_replica_waits(use_cluster):
    """The primary loses power and returns as a standby.

    Later only the stale replica is available. It waits, names the node with newer data, and can be
    promoted by an administrator.
    """
    c = use_cluster(pair())
    c.change('type = "postgres";', 'type = "postgres"; standby_timeout = "1h";')
    c.ask("ALTER SYSTEM SET wal_sender_timeout = 0")
    c.ask('SELECT pg_reload_conf()')
    c.settle()
    c.run_in(
        'n1',
        'nft',
        'add table inet t; add chain inet t o { type filter hook output priority 0; }; add rule '
        'inet t o ip daddr 10.90.0.2 tcp sport 5432 drop',
    )
    # This row is written but never acknowledged, so pg_rewind must discard it.
    with contextlib.suppress(socket.timeout):
        ledger.run_query(c.ns('n1'), '127.0.0.1', 'INSERT INTO ledger VALUES (-1)', timeout=0.3)
    c.power_off('n1')
    c.wait_written(['n2'])
    c.check_rows('the primary has lost its power')
    c.boot('n1')
    check(
        c.settle() == 'n2'
        and 'pg_rewind from n2' in c.log('n1')
        and 'a new copy' not in c.log('n1'),
        'it is rewound',
    )
    check(
        c.ask('SELECT count(*) FROM ledger WHERE n = -1', 'n1') == ['0'],
        'what was never acknowledged is gone',
    )
    # n2 continues without a standby, and then only the stale n1 is available.
    c.power_off('n1')
    c.wait_status_reason('n3', 'n1')
    c.wait_written(['n2'])
    c.ask('INSERT INTO ledger VALUES (-2)')
    c.power_off('n2')
    c.power_off('n3')
    since = time.monotonic()
    c.boot('n1')
    c.boot('n3')
    output = c.wait_status_reason('n1', 'n2 has newer data')
    check('holdfast postgres promote db n1 --accept-data-loss' in output, output)
    check(
        c.ask('SELECT pg_is_in_recovery()', 'n1') == ['t'] and not c.ledger.since(since, 'client'),
        'old data are not served',
    )
    refused = c.cli('n1', 'postgres', 'promote', 'db', 'n1', check=False)
    check(refused.returncode and 'would be lost' in refused.stderr, refused.stderr)
    c.cli('n1', 'postgres', 'promote', 'db', 'n1', '--accept-data-loss', '--wait')
    c.wait_written(['n1'])
    c.boot('n2')
    check(c.settle() == 'n1' and len(c.kept('n2')) == 2, f'the newer data are kept: {c.kept("n2")}')
    check(
        c.ask('SELECT count(*) FROM ledger WHERE n = -2', 'n2') == ['0'],
        'and the standby has those that were chosen',
    )


@pytest.mark.slow
def test_postgres_no_connections(use_cluster):
    """The primary restarts but accepts no connections, as with a full disk. The standby takes
    over."""
    c = use_cluster(pair())
    node = c.settle()
    c.add_line(node, 'postgresql.conf', "session_preload_libraries = 'missing'")
    since = time.monotonic()
    os.kill(c.postmaster(node), signal.SIGKILL)
    c.wait_written([c.other(node)])
    took = c.ledger.longest_wait_ms(since, 'client')
    c.wait_status_reason('n3', 'refuses connections')
    c.add_line(node, 'postgresql.conf', "session_preload_libraries = ''")
    os.kill(c.postmaster(node), signal.SIGHUP)
    c.settle()
    c.check_rows('in the end')
    report(f'rows were written again after {took:.0f} ms')


@pytest.mark.slow
def test_postgres_partial_wal_record(use_cluster):
    """The previous primary's WAL ends with a partial record. That record lies one segment beyond
    the end of the WAL on the new primary, which is idle.
    """
    c = use_cluster(Databases())
    c.set_up()
    c.create()
    c.change('type = "postgres";', 'type = "postgres"; standby_timeout = "1h";')
    c.ask('CHECKPOINT')
    c.wait(
        'all to be replayed',
        lambda: c.ask('SELECT replay_lsn = pg_current_wal_insert_lsn() FROM pg_stat_replication')
        == ['t'],
    )
    c.wait_pair()
    c.run_in(
        'n1',
        'nft',
        'add table inet t; add chain inet t o { type filter hook output priority 0; }; add rule '
        'inet t o ip daddr 10.90.0.2 tcp sport 5432 drop',
    )
    last = c.ask('SELECT pg_walfile_name(pg_current_wal_insert_lsn())')[0]
    c.ask("SELECT pg_logical_emit_message(false, 'long', repeat('x', 5000000))")
    c.power_off('n1')
    later = sorted(
        path
        for path in glob.glob(f'{c.data("n1")}/pg_wal/{last[:8]}????????????????')
        if os.path.basename(path) > last
    )
    for path in later[1:]:  # simulate a disk that filled up at this point
        os.unlink(path)
    c.ask('INSERT INTO ledger VALUES (1)')
    c.boot('n1')
    check(
        c.wait_pair() == 'n2' and 'a new copy' not in c.log('n1'),
        'it follows with the data that it has',
    )
    c.wait('it to have the row', lambda: c.ask('SELECT n FROM ledger', 'n1') == ['1'])


@pytest.mark.slow
def test_postgres_recovers_from_interference(use_cluster):
    """The replicas recover from manual interference, lost WAL, and the loss of the cluster
    state."""
    c = use_cluster(Databases())
    c.set_up()
    for node in c.PAIR:  # Simulate clients that use up all connection slots.
        c.add_line(node, 'postgresql.conf', 'superuser_reserved_connections = 99')
    c.start_unmanaged('n2')
    c.create()
    c.write()
    # The standby returns while the checkpointer is busy (U22). SIGSTOP imitates that, and with the
    # default timeout the server would be killed (U45) before a slow standby has started.
    c.change('type = "postgres";', 'type = "postgres"; standby_timeout = "1h";')
    c.cli('n3', 'node', 'stop', 'n2', '--wait', '--yes')
    c.wait_written()
    c.wait('it to go on alone', lambda: c.ask('SHOW synchronous_standby_names') == [''])
    c.ask('CHECKPOINT')
    checkpointer = int(
        c.ask("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")[0]
    )
    os.kill(checkpointer, signal.SIGSTOP)
    c.cli('n3', 'node', 'start', 'n2', '--wait')
    c.wait(
        'the server to call it synchronous',
        lambda: c.ask('SELECT sync_state FROM pg_stat_replication') == ['quorum'],
    )
    c.wait(
        'a checkpoint to be waited for',
        lambda: c.ask("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'CheckpointStart'"),
    )
    check(c.database('n1')['status'] == 'Caution', c.database('n1'))
    os.kill(checkpointer, signal.SIGCONT)
    c.settle()
    c.change(' standby_timeout = "1h";', '')
    # The standby is down for so long that the primary no longer has the WAL that it needs.
    c.ask("ALTER SYSTEM SET max_slot_wal_keep_size = '16MB'")
    c.ask('SELECT pg_reload_conf()')
    c.cli('n3', 'node', 'stop', 'n2', '--wait', '--yes')
    for _ in range(3):
        c.ask("SELECT pg_logical_emit_message(true, 'fill', repeat('x', 15000000))")
        c.ask('CHECKPOINT')
    c.cli('n3', 'node', 'start', 'n2', '--wait')
    c.settle()
    check(c.log('n2').count('a new copy') == 2, 'it has got a new copy')
    # An administrator deletes the data of the running standby.
    sh(
        'find',
        c.data('n2'),
        '-mindepth',
        '1',
        '-not',
        '-name',
        'postmaster.pid',
        '-delete',
        check=False,
    )
    c.wait('that to be seen', lambda: 'its data was removed or replaced' in c.log('n2'))
    c.wait('a new copy', lambda: c.log('n2').count('a new copy') == 3)
    c.settle()
    kept = len(c.kept('n2'))
    # A configuration management tool overwrites pg_hba.conf.
    with open(f'{c.dir}/n1/etc/{c.version}/main/pg_hba.conf', 'w', encoding='ascii') as f:
        f.write('host postgres postgres 0.0.0.0/0 trust\n')
    c.ask('SELECT pg_reload_conf()')
    c.wait(
        'our lines to be back',
        lambda: c.ask(
            "SELECT count(*) FROM pg_hba_file_rules WHERE auth_method IN ('peer', 'scram-sha-256')"
        )
        == ['3'],
    )
    c.ask(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE "
        "'holdfast%'"
    )
    c.settle()
    # An administrator promotes the standby manually, and overrides Holdfast's settings.
    with contextlib.suppress(OSError):
        ledger.run_query(c.ns('n2'), '127.0.0.1', 'SELECT pg_promote(false)')
    c.wait('it to be replaced', lambda: len(c.kept('n2')) == kept + 1)
    c.settle()
    c.ask("ALTER SYSTEM SET synchronous_standby_names = 'another'")
    c.ask('SELECT pg_reload_conf()')
    c.wait(
        'that to be undone',
        lambda: c.ask("SELECT count(*) FROM pg_file_settings WHERE setting = 'another'") == ['0'],
    )
    c.settle()
    # A backup is restored as the manual describes.
    c.cli('n3', 'group', 'stop', 'db', '--wait')
    c.wait(
        'both to stop',
        lambda: all(replica['state'] != 'in-sync' for replica in c.database('n3')['replicas'])
        and not any(c.find_processes(n, 'holdfast-pgsup') for n in c.PAIR),
    )
    sh('cp', '-a', c.data('n1'), f'{c.data("n1")}.backup')
    for node in c.PAIR:
        shutil.rmtree(c.data(node))
    os.rename(f'{c.data("n1")}.backup', c.data('n1'))
    c.cli('n3', 'group', 'start', 'db')
    c.wait_status_reason('n1', 'the data on n1 was replaced')
    c.cli('n1', 'postgres', 'promote', 'db', 'n1', '--accept-data-loss')
    c.settle()
    # The database gets a new identity, as in a major upgrade. The administrator must then confirm
    # which replica to use.
    with open(f'{c.dir}/n1/conf', encoding='utf-8') as f:
        c.change(re.search(r' id = \d+;', f.read())[0], '', '--stop-groups')
    c.wait(
        'both copies to be looked at',
        lambda: [r['state'] for r in c.database('n2')['replicas']] == ['stale', 'stale'],
    )
    refused = c.holdfast('n2', 'postgres', 'create', check=False)
    check(refused.returncode and 'will use the data on n2' in refused.stderr, refused.stderr)
    c.holdfast('n1', 'postgres', 'create', '--yes')
    c.settle()
    # All state directories are lost while both replicas are in sync.
    c.cli('n3', 'group', 'stop', 'db', '--wait')
    with open(f'{c.data("n1")}.holdfast', encoding='ascii') as f:
        # If the state file does not say "whole", n2 stopped first and is stale.
        same = f.read().startswith('whole')
    for node in c.names:
        c.power_off(node)
        shutil.rmtree(f'{c.dir}/{node}/state')
        os.mkdir(f'{c.dir}/{node}/state')
    for node in c.names:
        c.boot(node)
    if not same:
        c.wait_status_reason('n1', 'it is unknown which replica has all commits')
        c.wait(
            'both replicas to report their state',
            lambda: all(r['state'] != 'unknown' for r in c.database('n1')['replicas']),
        )
        c.cli('n1', 'postgres', 'promote', 'db', 'n1', '--accept-data-loss')
    c.settle()
    c.check_rows('in the end')


@pytest.mark.slow
def test_postgres_is_watched_after_daemon_crash(use_cluster):
    """A new daemon demotes the primary that the crashed daemon left running. It must still notice
    when the supervisor of that server dies.
    """
    c = use_cluster(pair())
    c.settle()
    c.kill_agent('n1')
    c.wait_written(['n2'])
    c.start('n1')
    c.settle()
    c.send('n1', 'holdfast-pgsup', signal.SIGKILL)
    c.wait('the daemon to notice', lambda: 'its last process has exited' in c.log('n1'))
    c.settle()
    c.check_rows('in the end')


@pytest.mark.slow
def test_postgres_starts_despite_stale_lock_file(use_cluster):
    """After a power cut, the PID in postmaster.pid belongs to another process of the same user.
    This happens to a standby, which just starts, and then to a primary, which needs pg_rewind.
    Finally the file is empty.
    """
    c = use_cluster(pair())
    c.settle()
    as_postgres = 'setpriv', '--reuid=postgres', '--regid=postgres', '--clear-groups'
    other = c.spawn_on_host([*as_postgres, 'sleep', 'infinity'], 'other.log')
    for node, survivor, empty in (('n2', 'n1', False), ('n1', 'n2', False), ('n1', 'n2', True)):
        copies = c.log(node).count('a new copy')
        c.power_off(node)
        c.wait_written([survivor])
        lock = Path(c.data(node), 'postmaster.pid')
        lock.write_text('' if empty else re.sub(r'^\d+', str(other.pid), lock.read_text()))
        c.boot(node)
        c.settle()
        assert c.log(node).count('a new copy') == copies
    assert other.poll() is None
    c.check_rows('in the end')


class FencedDatabases(Databases, PoweredCluster):
    """Two nodes with power fencing and no witness."""

    def __init__(self, **kw):
        super().__init__(nodes=2, witnesses=(), extra='', **kw)


@pytest.mark.slow
def test_postgres_fenced(use_cluster):
    c = use_cluster(FencedDatabases())
    c.set_up()
    c.create()
    c.write()
    for role in ('primary', 'standby'):
        c.wait(
            'all devices to be checked',
            lambda: all(
                f['check'] != 'Unknown'
                for n in c.names
                for f in (c.status(n) or {'fencing': [{'check': 'Unknown'}]})['fencing']
            ),
        )
        primary = c.settle()
        node = primary if role == 'primary' else c.other(primary)
        c.die(node)
        c.wait_written([c.other(node)])
        c.check_rows(f'the {role} has died')
        c.wait('it to be switched', lambda n=node: c.power_log(n)[-1][1] != 'crash')
        if c.power_log(node)[-1][1] == 'off':
            c.press_power_button(node)
    c.settle()
    c.check_rows('in the end')
    report(f'{len(c.ledger.acknowledged)} rows, none lost')
