# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the WAL archive, replication slots, rebuilds and other operational behaviour of PostgreSQL
(docs/design/postgres.md, U40 to U49).
"""
import glob
import os
import shutil
import signal
import time
from pathlib import Path

import pytest

import data_disk
import ledger
from lib import VIP, Skipped, check, report, sh
from postgres_cluster import Databases, pair, postgres_version

pytestmark = [pytest.mark.root, pytest.mark.slow]


def make_directory(path):
    os.makedirs(path)
    shutil.chown(path, 'postgres', 'postgres')
    return path


def create_with(c, *settings):
    for node in c.PAIR:
        c.add_line(node, 'postgresql.conf', '\n'.join(settings))
    c.create()
    c.write()


def switch(c):
    target = c.other(c.settle())
    c.cli('n3', 'group', 'move', 'db', target, '--wait')
    check(c.settle() == target, f'the primary did not move to {target}')
    return target


def run_as_postgres(c, node, *args):
    # Only Debian's build of libpq looks for the socket in this directory by default.
    user = ('setpriv', '--reuid=postgres', '--regid=postgres', '--init-groups')
    return c.on(node, *user, 'env', 'PGHOST=/run/postgresql', *args)


def program(c, name):
    return f'/usr/lib/postgresql/{c.version}/bin/{name}'


def spawn_client(c, name, address, *args):
    return c.spawn('c', [program(c, name), '-h', address, '-U', 'postgres', *args], f'{name}.log')


def wait_no_reason(c, words):
    c.wait(
        f'the warning "{words}" to end',
        lambda: not any(words in r for r in c.status('n3')['verdict']['reasons']),
    )


def complete_segments(c, count):
    """Makes the server finish `count` WAL segments, and returns their names."""
    names = []
    for _ in range(count):
        c.wait_written()
        names += c.ask('SELECT pg_walfile_name(pg_switch_wal() - 1)')
    c.wait_written()
    return names


def write_wal(c, megabytes):
    for _ in range(megabytes // 10):
        c.ask("SELECT pg_logical_emit_message(true, 'fill', repeat('x', 10000000))")
        c.ask('CHECKPOINT')


def rebuild_standby(c, node, state):
    """Forces a standby to take a new base backup, by writing `state` to its state file."""
    c.cli('n3', 'node', 'stop', node, '--wait', '--yes')
    c.wait('its supervisor to exit', lambda: not c.find_processes(node, 'holdfast-pgsup'))
    sh('sed', '-i', f's/^[a-z]* /{state} /', f'{c.data(node)}.holdfast')
    c.wait_written()
    c.cli('n3', 'node', 'start', node, '--wait')


# ---- The WAL archive ----


def create_archiving(c, command):
    """Creates a database whose archive_command fails while the returned path exists."""
    outage = f'{c.dir}/archive-outage'
    create_with(c, 'archive_mode = on', f"archive_command = 'test ! -e {outage} && {command}'")
    return outage


def wait_archived(c, node):
    status = f'{c.data(node)}/pg_wal/archive_status'
    timeline = complete_segments(c, 1)[0][:8]

    def done():
        c.ask('SELECT pg_reload_conf()')  # After a failure, the archiver sleeps for a minute.
        names = os.listdir(status)
        waiting = [name for name in names if name.endswith(('.ready', '.held'))]
        return f'{timeline}.adopted' in names and not waiting

    c.wait('the archiver to finish', done)


def test_postgres_point_in_time_restore(use_cluster):
    """The archive is unreachable during a switchover and a power cut, and the lost node never
    returns. pgBackRest must still restore every row up to a later point in time.
    """
    if not shutil.which('pgbackrest'):
        raise Skipped('pgBackRest is not installed')
    c = use_cluster(Databases()).set_up()
    if c.version > 15 and sh('pgbackrest', 'version').stdout.split()[1] < '2.53':
        raise Skipped('this pgBackRest is too old for this PostgreSQL')
    repository = make_directory(f'{c.dir}/repository')
    with open(f'{repository}/conf', 'w', encoding='ascii') as f:
        f.write(
            f'[global]\nrepo1-path={repository}\nlock-path={repository}\nlog-level-file=off\n'
            f'spool-path={repository}/spool\nstart-fast=y\ncompress-type=lz4\nrepo1-bundle=y\n'
            f'[db]\npg1-path=/var/lib/postgresql/{c.version}/main\n'
        )
    backrest = ['pgbackrest', f'--config={repository}/conf', '--stanza=db']
    outage = create_archiving(c, ' '.join(backrest) + ' archive-push %p')
    run_as_postgres(c, 'n1', *backrest, 'stanza-create')
    run_as_postgres(c, 'n1', *backrest, 'backup')
    sh('touch', outage)
    complete_segments(c, 2)
    c.wait_status_reason('n3', 'archiving of WAL file')
    switch(c)
    complete_segments(c, 2)
    c.power_off('n2')
    os.unlink(outage)
    c.wait_written(['n1'])
    expected = {row[0] for row in list(c.ledger.acknowledged)}
    target = c.ask('SELECT clock_timestamp()')[0]
    c.ask('INSERT INTO ledger VALUES (-1)')
    wait_archived(c, 'n1')
    wait_no_reason(c, 'archiv')

    data = '/var/lib/postgresql/restored'
    options = [f'--pg1-path={data}', '--type=time', f'--target={target}', '--target-action=promote']
    run_as_postgres(c, 'n1', *backrest, *options, 'restore')
    script = (
        f'cd {data}; echo port=5433 >postgresql.conf; echo local all all trust >pg_hba.conf; '
        f'{program(c, "pg_ctl")} -D . -o "-k $PGHOST" -l log start || {{ cat log >&2; exit 1; }}'
    )
    run_as_postgres(c, 'n1', 'sh', '-c', script)

    def query(text):
        return run_as_postgres(c, 'n1', program(c, 'psql'), '-p5433', '-Atc', text).stdout.split()

    c.wait('the restore to end', lambda: query('SELECT pg_is_in_recovery()') == ['f'])
    restored = set(map(int, query('SELECT n FROM ledger')))
    check(expected <= restored, f'the restore lacks {len(expected - restored)} rows')
    check(-1 not in restored, 'the restore went beyond its target')
    report(f'{len(expected)} rows restored across two changes of the primary')


def suspend_maintenance(c, node):
    """Suspends a standby's maintenance process, once it has stored the primary's backlog."""
    name = 'holdfast-pg-maintenance'[:15]  # The kernel truncates the name of a process.
    c.wait('the backlog to be stored', lambda: os.path.exists(f'{c.data(node)}.archive/backlog'))
    c.wait('the maintenance process', lambda: c.find_processes(node, name))
    c.send(node, name, signal.SIGSTOP)


def test_postgres_archive_backlog(use_cluster):
    """Uses the archive_command of PostgreSQL's manual, which rejects duplicates."""
    c = use_cluster(Databases()).set_up()
    archive = make_directory(f'{c.dir}/archive')
    outage = create_archiving(c, f'test ! -f {archive}/%f && cp %p {archive}/%f')
    # The standby does not learn that a segment was archived, and submits it again.
    wait_archived(c, 'n1')
    c.wait('a saved backlog', lambda: os.path.exists(f'{c.data("n2")}.archive/backlog'))
    suspend_maintenance(c, 'n2')
    wait_archived(c, 'n1')
    c.power_off('n1')
    c.wait_status_reason('n3', "archiving of the previous primary's WAL is failing")
    later = complete_segments(c, 1)[0]
    c.wait('the archiver to continue', lambda: later in os.listdir(archive))
    c.boot('n1')
    wait_archived(c, c.settle())
    wait_no_reason(c, 'archiv')
    # The unarchived segments are older than the standby's base backup, and one copy of a segment is
    # lost.
    sh('touch', outage)
    copied, lost = complete_segments(c, 2)
    rebuild_standby(c, 'n1', 'copying')
    c.settle()
    c.wait('the copies', lambda: {copied, lost} <= set(os.listdir(f'{c.data("n1")}.archive')))
    suspend_maintenance(c, 'n1')
    os.unlink(f'{c.data("n1")}.archive/{lost}')
    c.power_off('n2')
    os.unlink(outage)
    c.wait_status_reason('n3', f'may have a gap at {lost}')
    c.wait('the copy to be archived', lambda: copied in os.listdir(archive))
    c.boot('n2')
    wait_archived(c, c.settle())
    wait_no_reason(c, 'archiv')
    # The primary restarts in place and has lost an archive status file.
    sh('touch', outage)
    unmarked = complete_segments(c, 2)[1]
    os.unlink(f'{c.data("n1")}/pg_wal/archive_status/{unmarked}.ready')
    os.kill(c.postmaster('n1'), signal.SIGQUIT)
    c.wait('a new timeline', lambda: complete_segments(c, 1)[0][:8] > unmarked[:8])
    os.unlink(outage)
    wait_archived(c, c.settle())
    numbers = {int(name[16:], 16) for name in os.listdir(archive) if len(name) == 24}
    check(len(numbers) == max(numbers) - min(numbers) + 1, f'a gap in {sorted(numbers)}')


def test_postgres_hanging_archive_command(use_cluster):
    c = use_cluster(Databases()).set_up()
    hang = f'{c.dir}/archive-hangs'
    sh('touch', hang)
    command = f'while test -e {hang}; do sleep 1; done'
    create_with(c, 'archive_mode = on', f"archive_command = '{command}'")
    complete_segments(c, 1)
    time.sleep(25)  # The warning is given after 30 s without progress.
    c.wait_status_reason('n3', 'archiving is stuck at')
    os.unlink(hang)
    wait_no_reason(c, 'archiv')


def test_postgres_unarchived_wal_outranks_alter_system(use_cluster):
    """A former primary keeps its unarchived WAL although ALTER SYSTEM has set wal_keep_size."""
    c = use_cluster(Databases()).set_up()
    outage = create_archiving(c, 'true')
    c.holdfast('n1', 'postgres', 'set', 'wal_keep_size=1MB')
    sh('touch', outage)
    complete_segments(c, 2)
    c.power_off('n1')
    c.wait_written(['n2'])
    c.power_off('n2')  # Without a primary, n1 cannot hand its WAL over.
    c.boot('n1')
    assert c.ask('SHOW wal_keep_size', 'n1') == ['104857599MB']
    c.ask("ALTER SYSTEM SET work_mem = '5MB'", 'n1')  # rewrites postgresql.auto.conf
    c.boot('n2')
    c.settle()
    c.wait('the setting to return', lambda: c.ask('SHOW wal_keep_size', 'n1') == ['1MB'])


# ---- Replication slots ----


def test_postgres_slots(use_cluster):
    c = use_cluster(Databases()).set_up()
    create_with(c, 'wal_level = logical')
    # The replication slot retains the WAL that the standby needs, even beyond wal_keep_size.
    control = os.stat(f'{c.data("n2")}/global/pg_control').st_ino
    c.cli('n3', 'node', 'stop', 'n2', '--wait', '--yes')
    write_wal(c, 40)
    c.cli('n3', 'node', 'start', 'n2', '--wait')
    c.settle()
    check(os.stat(f'{c.data("n2")}/global/pg_control').st_ino == control, 'n2 was rebuilt')
    c.ask("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding')")
    c.wait_status_reason('n3', 'logical slot cdc will not survive a failover')
    switch(c)
    c.wait_status_reason('n3', 'on n1: unused replication slot cdc')
    # A replication slot must not retain so much WAL that the disk fills up.
    slots = 'SELECT slot_name FROM pg_replication_slots'
    write_wal(c, 90)
    c.wait('the unused slot to be dropped', lambda: c.ask(slots, 'n1') == ['holdfast_n2'])
    wait_no_reason(c, 'slot')
    c.cli('n3', 'node', 'stop', 'n1', '--wait', '--yes')
    check(c.ask(slots) == ['holdfast_n1'], 'n1 has no slot')
    write_wal(c, 90)
    c.wait("the standby's slot to be dropped", lambda: not c.ask(slots))
    write_wal(c, 10)
    c.cli('n3', 'node', 'start', 'n1', '--wait')
    c.settle()
    c.check_rows('after the rebuild')


FIND_SLOT = "SELECT 1 FROM pg_replication_slots WHERE slot_name = 'cdc' AND NOT temporary"


def create_with_failover_slot(use_cluster):
    c = use_cluster(Databases())
    if postgres_version() < 17:
        raise Skipped('failover slots need PostgreSQL 17')
    create_with(c.set_up(), 'wal_level = logical', 'max_prepared_transactions = 1')
    c.ask("SELECT pg_create_logical_replication_slot('cdc', 'test_decoding', false, false, true)")
    return c


def consume_until_copied(c):
    def copied():
        c.ask('SELECT pg_log_standby_snapshot()')
        c.ask("SELECT count(*) FROM pg_logical_slot_get_changes('cdc', NULL, NULL)")
        return all(c.ask(FIND_SLOT, node) for node in c.PAIR)

    c.wait('a copy of the slot', copied)


def switch_with_slot(c, meanwhile=lambda c: None):
    """Repeats the move until the cluster has noticed the copy, which takes up to a second."""
    target = c.other(c.settle())
    move = ('group', 'move', 'db', target)
    c.wait('the move', lambda: c.cli('n3', *move, check=False).returncode == 0 or meanwhile(c))
    c.wait_written([target])
    return c.settle()


def test_postgres_move_back_waits_for_failover_slot(use_cluster):
    """The former primary gets no copy of the slot while the consumer is stopped (U43)."""
    c = create_with_failover_slot(use_cluster)
    consume_until_copied(c)
    assert switch_with_slot(c) == 'n2'
    for command in (
        ('group', 'move', 'db', 'n1'),
        ('node', 'stop', 'n2', '--yes'),
        ('node', 'standby', 'n2'),
    ):
        result = c.cli('n3', *command, check=False)
        assert result.returncode and 'failover slot' in result.stderr, result
    assert c.cli('n3', 'may', 'reboot', 'n2', check=False).returncode
    # The slot on n1 may still be its original, which it drops before it can get a copy.
    assert switch_with_slot(c, consume_until_copied) == 'n1'
    consume_until_copied(c)
    # A slot that is dropped on purpose disappears from the standby too, and holds up nothing.
    c.ask("SELECT pg_drop_replication_slot('cdc')")
    c.wait('the copy to be dropped', lambda: not c.ask(FIND_SLOT, 'n2'))
    wait_no_reason(c, 'slot')
    c.wait('a safe switchover', lambda: c.group('n3', 'db')['switchover'] == 'safe')


def test_postgres_last_copy_of_failover_slot_is_kept(use_cluster):
    """The standby is promoted before it has a copy, and the former primary keeps the slot (U43)."""
    c = create_with_failover_slot(use_cluster)
    consume_until_copied(c)
    # An open transaction keeps the catalog rows that the slot needs, also on a primary without it.
    c.ask("BEGIN; SELECT pg_current_xact_id(); PREPARE TRANSACTION 'pin'")
    xid = c.ask('SELECT transaction FROM pg_prepared_xacts')[0]
    pinned = f"{FIND_SLOT} AND catalog_xmin = '{xid}'"
    c.wait('the new xmin', lambda: consume_until_copied(c) or c.ask(pinned, 'n2'))
    assert switch_with_slot(c) == 'n2'
    c.wait('n1 to drop its own slot', lambda: not c.ask(FIND_SLOT, 'n1'))
    c.cli('n3', 'node', 'stop', 'n2', '--yes', '--force', '--wait')
    c.wait_written(['n1'])
    c.ask('INSERT INTO ledger VALUES (-1)')
    c.cli('n3', 'node', 'start', 'n2', '--wait')
    c.wait_status_reason('n3', 'the primary lacks failover slot cdc')
    assert switch_with_slot(c) == 'n2'
    changes = c.ask("SELECT data FROM pg_logical_slot_get_changes('cdc', NULL, NULL)")
    assert any(line.endswith(':-1') for line in changes)
    c.ask("ROLLBACK PREPARED 'pin'")
    # A slot that is dropped while the standby is down needs the manual's command.
    consume_until_copied(c)
    c.cli('n3', 'node', 'stop', 'n1', '--yes', '--wait')
    c.ask("SELECT pg_drop_replication_slot('cdc')")
    c.cli('n3', 'node', 'start', 'n1', '--wait')
    c.wait_status_reason('n3', 'on n1: the primary lacks failover slot cdc')
    c.ask('SELECT pg_sync_replication_slots()', 'n1')
    wait_no_reason(c, 'slot')
    assert not c.ask(FIND_SLOT, 'n1')


def test_postgres_failover_slot(use_cluster):
    """A consumer receives every row, across switchovers in both directions and a power cut."""
    c = create_with_failover_slot(use_cluster)
    first, received = next(c.ledger.numbers), []

    def consume():
        c.ask('SELECT pg_log_standby_snapshot()')
        changes = c.ask("SELECT data FROM pg_logical_slot_get_changes('cdc', NULL, NULL)")
        received.extend(int(line.split(':')[-1]) for line in changes if 'INSERT' in line)

    def wait_synchronized(node):
        query = "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = 'cdc'"
        copy = query + ' AND synced AND NOT temporary'
        c.wait('a copy of the slot', lambda: consume() or c.ask(copy, node))
        c.wait('the copy to catch up', lambda: c.ask(copy, node) == c.ask(query))

    for standby in ('n2', 'n1'):
        wait_synchronized(standby)
        c.wait(
            'the consumer to wait for the standby',
            lambda n=standby: c.ask('SHOW synchronized_standby_slots') == [f'holdfast_{n}'],
        )
        switch_with_slot(c)
    wait_synchronized('n2')
    c.power_off('n1')
    c.wait_written(['n2'])
    expected = {row[0] for row in list(c.ledger.acknowledged) if row[0] > first}
    consume()
    check(expected <= set(received), f'{len(expected - set(received))} rows were not decoded')
    check(len(received) == len(set(received)), 'consumed changes were delivered again')
    c.boot('n1')
    c.settle()
    wait_synchronized('n1')
    wait_no_reason(c, 'slot')


# ---- Restarts and switchovers ----


def test_postgres_unlogged_tables(use_cluster):
    c = use_cluster(Databases()).set_up()
    fill = 'INSERT INTO cache SELECT i, point(i, i) FROM generate_series(1, 2000) i'
    count = "SET enable_seqscan = off; SELECT count(*) FROM cache WHERE p <@ box '0,0,9999,9999'"
    c.start_unmanaged('n1')
    c.ask('CREATE UNLOGGED TABLE cache (i int, p point); CREATE INDEX ON cache USING gist(p)', 'n1')
    c.ask(fill, 'n1')
    create_with(c)
    check(c.ask(count) == ['2000'], 'postgres create has emptied the table')
    switch(c)
    c.wait('an event', lambda: 'unlogged tables were emptied' in c.cli('n3', 'events').stdout)
    c.ask(fill)
    c.cli('n3', 'group', 'stop', 'db', '--wait')
    c.wait(
        'both supervisors to exit',
        lambda: not any(c.find_processes(n, 'holdfast-pgsup') for n in c.PAIR),
    )
    # The former primary takes longer to start than the standby.
    c.send('n2', 'holdfast-exec', signal.SIGSTOP)
    c.cli('n3', 'group', 'start', 'db')
    c.wait('n1 to start', lambda: c.find_processes('n1', 'postgres'))
    c.send('n2', 'holdfast-exec', signal.SIGCONT)
    c.ask(fill)
    check(c.ask(count) == ['4000'], 'the restart has emptied or damaged the table')
    switch(c)
    check(c.ask(count) == ['0'], 'outdated contents have come back')


def test_postgres_invalid_configuration(use_cluster):
    """A typo in a PostgreSQL configuration file that was never reloaded must block neither commits
    nor a restart."""
    c = use_cluster(Databases()).set_up()
    create_with(c, r"ledger.text = 'it''s a \\ sign'")
    c.settle()
    c.add_line('n1', 'postgresql.conf', 'work_men = 8MB')
    c.power_off('n2')
    c.wait_written(['n1'], since=time.monotonic() + 0.5)
    c.wait_status_reason('n3', 'invalid configuration: postgresql.conf:')
    c.boot('n2')
    switch(c)
    check(c.ask('SHOW ledger.text', 'n1') == ["it's a \\ sign"], 'a setting was lost')
    sh('sed', '-i', 's/work_men/work_mem/', f'{c.dir}/n1/etc/{c.version}/main/postgresql.conf')
    wait_no_reason(c, 'invalid configuration')
    c.wait('the corrected file to apply', lambda: c.ask('SHOW work_mem', 'n1') == ['8MB'])


@pytest.mark.parametrize('line', ['work_men = 8MB', "work_mem = '8MB"])
def test_postgres_invalid_auto_conf(use_cluster, line):
    """A typo in postgresql.auto.conf blocks no commit, and valid settings of that file are kept."""
    c = use_cluster(Databases()).set_up()
    create_with(c)
    c.holdfast('n1', 'postgres', 'set', 'work_mem=6MB')
    snapshots = f'{c.dir}/n1/**/last-valid.auto.conf'
    c.wait(
        'a snapshot of the setting',
        lambda: any(b'6MB' in Path(p).read_bytes() for p in glob.glob(snapshots, recursive=True)),
    )
    with open(f'{c.data("n1")}/postgresql.auto.conf', 'a', encoding='ascii') as f:
        f.write(line + '\n')
    c.power_off('n2')
    c.wait_written(['n1'], since=time.monotonic() + 0.5)
    c.wait_status_reason('n3', 'Review and delete main.invalid.auto.conf')
    assert c.ask('SHOW work_mem') == ['6MB']
    rejected = Path(f'{c.data("n1")}.invalid.auto.conf')
    assert line in rejected.read_text('ascii')
    rejected.unlink()
    wait_no_reason(c, 'invalid')


def test_postgres_busy_switchover(use_cluster):
    """A switchover succeeds while a query blocks WAL replay indefinitely, a WAL receiver hangs, and
    a client waits for a result."""
    c = use_cluster(Databases()).set_up()
    create_with(c, 'max_standby_streaming_delay = -1', 'wal_sender_timeout = 0')
    c.ask('SET synchronous_commit = remote_apply; CREATE TABLE report AS SELECT 1')
    sleeping = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"

    def block_replay(node):
        spawn_client(c, 'psql', c.address(node, 0), '-c', 'SELECT pg_sleep(3600) FROM report')
        c.wait('the query to run', lambda: c.ask(sleeping, node))
        c.ask('LOCK report; SELECT pg_current_xact_id()')

    block_replay('n2')
    c.wait_status_reason('n3', 'on n2: WAL replay lags')
    c.wait('the primary to show the lag', lambda: c.database('n1')['lag_bytes'] > 20000)
    c.add_line('n1', 'pg_hba.conf', 'host replication postgres 0.0.0.0/0 trust')
    c.ask('SELECT pg_reload_conf()')
    receiver = spawn_client(c, 'pg_receivewal', VIP, '-D', make_directory(f'{c.dir}/wal'))
    c.wait('the receiver to stream', lambda: os.listdir(f'{c.dir}/wal'))
    receiver.send_signal(signal.SIGSTOP)
    client = spawn_client(c, 'psql', VIP, '-c', 'SELECT pg_sleep(3600)')
    c.wait('the client to wait', lambda: c.ask(sleeping))
    switch(c)
    c.wait('the client to be disconnected', lambda: client.poll() is not None)
    check('immediate shutdown' not in c.log('n1'), 'the shutdown was not clean')
    block_replay('n1')
    c.power_off('n2')
    c.wait_written(['n1'])
    c.check_rows('after the failover')


# ---- Stalls ----


class BlockDeviceDatabases(Databases):
    """Each server has an ext4 file system on its own loop device."""

    def make_disk(self, path):
        data_disk.mount(path, '2G')
        self.disks.append(path)

    def frozen_disk(self, node):
        return data_disk.frozen(f'{self.dir}/{node}/lib')


def test_postgres_stalled_primary(use_cluster):
    c = use_cluster(BlockDeviceDatabases()).set_up()
    create_with(c)
    c.settle()
    with c.frozen_disk('n1'):
        since = time.monotonic()
        c.wait_written(['n2'])
        report(f'a frozen disk costs {c.ledger.longest_wait_ms(since, "client"):.0f} ms')
        c.wait_status_reason('n3', 'writes to the PostgreSQL disk are hanging')
    c.settle()
    with c.frozen_disk('n2'):
        c.cli('n3', 'group', 'move', 'db', 'n1', '--wait')
        c.wait_written(['n1'])
    c.settle()
    postmaster = c.postmaster('n1')
    os.kill(postmaster, signal.SIGSTOP)
    c.wait('it to be killed', lambda: postmaster not in c.find_processes('n1', 'postgres'))
    if c.settle() == 'n1':
        switch(c)
    c.check_rows('after all stalls')
    # A stalled primary must not be killed if there is no standby that could take over.
    c.cli('n3', 'node', 'stop', 'n1', '--wait', '--yes')
    c.wait('asynchronous commits', lambda: c.ask('SHOW synchronous_standby_names') == [''])
    postmaster = c.postmaster('n2')
    with c.frozen_disk('n2'):
        c.wait_status_reason('n3', 'on n2: writes to the PostgreSQL disk are hanging')
    c.wait_written(['n2'])
    check(c.postmaster('n2') == postmaster, 'the only primary was restarted')


def test_postgres_heavy_checkpoints(use_cluster):
    """Continuous checkpoints cause no failover. CHECKPOINT_SECONDS sets the duration, and
    CHECKPOINT_PAUSE the seconds between two checkpoints.
    """
    c = use_cluster(BlockDeviceDatabases()).set_up()
    create_with(c, 'shared_buffers = 256MB', 'max_wal_size = 256MB')
    c.ask('CREATE TABLE heavy (i int, filler char(700)) WITH (fillfactor = 10)')
    fill = "INSERT INTO heavy SELECT i, '' FROM generate_series(1, 12000) i"
    ledger.run_query(c.ns('c'), VIP, fill)
    postmaster, rounds = c.postmaster('n1'), 0
    end = time.monotonic() + int(os.environ.get('CHECKPOINT_SECONDS', '10'))
    while time.monotonic() < end:
        for text in ('UPDATE heavy SET i = i + 1', 'CHECKPOINT'):
            ledger.run_query(c.ns('c'), VIP, text)
        rounds += 1
        time.sleep(int(os.environ.get('CHECKPOINT_PAUSE', '0')))
    check(c.settle() == 'n1' and c.postmaster('n1') == postmaster, 'the primary was replaced')
    report(f'{rounds} checkpoints of 94 MB each')


# ---- Rebuilds ----


def test_postgres_rebuild_with_external_directories(use_cluster):
    c = use_cluster(Databases()).set_up()
    data, lib = c.data('n2'), f'{c.dir}/n2/lib'
    # The parent directory belongs to root, so the WAL directory cannot be renamed.
    os.mkdir(f'{lib}/disk')
    os.rename(f'{data}/pg_wal', f'{lib}/disk/wal')
    os.symlink('/var/lib/postgresql/disk/wal', f'{data}/pg_wal')
    for node in c.PAIR:
        make_directory(f'{c.dir}/{node}/lib/space')
    create_with(c)
    c.ask("CREATE TABLESPACE space LOCATION '/var/lib/postgresql/space'")
    c.ask('SET synchronous_commit = remote_apply; CREATE TABLE t TABLESPACE space AS SELECT 7')
    for state in ('copying', 'ahead'):
        rebuild_standby(c, 'n2', state)
        c.settle()
        check(c.ask('TABLE t', 'n2') == ['7'], 'the tablespace was not copied')
        check(os.path.islink(f'{data}/pg_wal'), 'the separate WAL directory was lost')
    check(glob.glob(f'{lib}/space.kept-*/PG_*/*/*'), 'the old tablespace was not kept')
    check(glob.glob(f'{max(c.kept("n2"))}/pg_wal/0*'), 'the old WAL was not kept')
    # If the directory contains unrelated files, the rebuild is refused before it removes anything.
    inside = ['nsenter', '-m', '-t', str(c.agents['n2'].pid)]
    mount_point = f'/var/lib/postgresql/{c.version}/main/dumps'
    make_directory(f'{data}/dumps')
    sh('touch', make_directory(f'{lib}/dumps') + '/dump', f'{lib}/space/notes')
    sh(*inside, 'mount', '--bind', '/var/lib/postgresql/dumps', mount_point)
    rebuild_standby(c, 'n2', 'copying')
    c.wait_status_reason('n3', 'dumps in the data directory is a mount point')
    sh(*inside, 'umount', mount_point)
    c.wait_status_reason('n3', '/space contains unrelated files')
    check(os.listdir(f'{lib}/dumps') and os.listdir(f'{data}/base'), 'files were removed')
    os.unlink(f'{lib}/space/notes')
    c.settle()


def test_postgres_rewind_keeps_wal(use_cluster):
    c = use_cluster(pair())
    c.change('type = "postgres";', 'type = "postgres"; standby_timeout = "1h";')
    c.ask('CREATE TABLE notes (t text)')
    c.settle()
    os.kill(int(c.ask('SELECT active_pid FROM pg_replication_slots')[0]), signal.SIGSTOP)
    c.ask("SET synchronous_commit = local; INSERT INTO notes VALUES ('only on n1')")
    c.power_off('n1')
    c.wait_written(['n2'])
    c.boot('n1')
    c.settle()
    check(not c.ask('TABLE notes', 'n1'), 'n1 was not rewound')
    sh('grep', '-q', 'only on n1', '/dev/null', *glob.glob(f'{c.data("n1")}.diverged-*/*'))


def test_postgres_stall_under_a_timeout_ratio(use_cluster):
    c = use_cluster(BlockDeviceDatabases()).set_up()
    create_with(c)
    primary = c.settle()
    servers = [c.postmaster(node) for node in c.PAIR]
    c.cli('n3', 'timeouts', 'set', '10', '2m', '--wait')
    for node in c.PAIR:
        with c.frozen_disk(node):
            time.sleep(8)  # the length of a snapshot
        assert c.settle() == primary
    assert [c.postmaster(node) for node in c.PAIR] == servers

    with c.frozen_disk(primary):
        c.cli('n3', 'timeouts', 'reset', '--wait')
        c.wait_written([c.other(primary)])
    c.check_rows('after the failover')
