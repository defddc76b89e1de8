# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests replicas that lose WAL, strict mode, quorum commit and the read-only address with real
PostgreSQL servers (docs/design/postgres.md, U28 to U36).
"""
import contextlib
import glob
import json
import os
import shutil
import signal
import socket
import time
from pathlib import Path

import pytest

import ledger
from lib import Skipped, check, sh
from postgres_cluster import Databases, pair

pytestmark = pytest.mark.root

READ_ADDRESS = '10.90.0.201'


def write_rows(c):
    """Commits some rows, and returns the WAL file and the offset at which they begin."""
    name, offset = c.ask(
        "SELECT file_name || ' ' || file_offset "
        "FROM pg_walfile_name_offset(pg_current_wal_insert_lsn())"
    )[0].split()
    for _ in range(20):
        n = next(c.ledger.numbers)
        c.ask(f'INSERT INTO ledger VALUES ({n})')
        c.ledger.acknowledged.append((n, time.monotonic(), None, 'test'))
    return name, int(offset)


def damage_wal(c, node, place):
    with open(f'{c.data(node)}/pg_wal/{place[0]}', 'r+b') as f:
        f.seek(place[1])
        f.write(bytes(min(512, os.fstat(f.fileno()).st_size - place[1])))


def crash_server(c, node, place):
    c.send(node, 'postgres', signal.SIGSTOP)
    damage_wal(c, node, place)
    c.send(node, 'postgres', signal.SIGKILL)


def checkpoint(c):
    """Completes the checkpoint that follows a promotion, so that the WAL that a test damages later
    lies after that checkpoint."""
    c.ask('CHECKPOINT')


def set_strict(c):
    c.change('type = "postgres";', 'type = "postgres"; synchronous_strict = true;')


def wait_position_stored(c, node):
    """Waits until the node has written its state file several times. The node writes that file
    whenever the WAL position advances."""

    def written_at():
        return max(os.stat(p).st_mtime_ns for p in glob.glob(f'{c.dir}/{node}/state/state*'))

    for _ in range(3):
        last = written_at()
        c.wait('a write of the state file', lambda t=last: written_at() != t)


def wait_commit_rule(c, acks, standbys):
    names = ', '.join(f'"holdfast-{node}"' for node in sorted(standbys))
    rule = f'ANY {acks} ({names})'
    c.wait(f'the rule {rule}', lambda: c.ask('SHOW synchronous_standby_names') == [rule])


def test_primary_with_damaged_wal_is_not_promoted(use_cluster):
    """The primary restarts with damaged WAL, so its replay ends early. The standby has all rows and
    takes over. The damaged data directory is kept."""
    c = use_cluster(pair())
    checkpoint(c)
    check(c.settle() == 'n1', 'n1 is the primary')
    crash_server(c, 'n1', write_rows(c))
    c.wait_written(['n2'])
    c.settle()
    c.check_rows('after the failover')
    check(len(c.kept('n1')) == 1, 'the damaged data directory is kept')
    check('on n1 is not promoted' in c.log('n1'), 'an event gives the reason')


@pytest.mark.slow
def test_standby_that_cannot_become_consistent_is_rebuilt(use_cluster):
    """A standby cannot become consistent, because a clean shutdown has set its minimum recovery
    point beyond a damaged part of its WAL. The standby must be rebuilt."""
    c = use_cluster(pair())
    checkpoint(c)
    c.settle()
    kept = len(c.kept('n2'))
    place = write_rows(c)
    written = c.ask('SELECT pg_current_wal_flush_lsn()')[0]
    replayed = f"SELECT pg_last_wal_replay_lsn() >= '{written}'"
    c.wait('the replay', lambda: c.ask(replayed, 'n2') == ['t'])
    damage_wal(c, 'n2', place)
    os.kill(c.postmaster('n2'), signal.SIGINT)
    c.wait('a rebuild', lambda: len(c.kept('n2')) == kept + 1)
    c.settle()
    c.check_rows('in the end')


@pytest.mark.slow
def test_standby_rejoins_primary_with_slow_logins(use_cluster):
    """A busy primary takes seconds to accept a connection, which is not a dead link."""
    c = use_cluster(pair())
    c.settle()
    kept, postmaster = c.kept('n2'), c.postmaster('n1')
    c.add_line('n1', 'postgresql.conf', 'pre_auth_delay = 3')
    os.kill(postmaster, signal.SIGHUP)
    c.power_off('n2')
    c.wait('the loss of the standby', lambda: c.database('n1')['status'] != 'Normal')
    c.boot('n2')
    c.wait_pair()
    assert (c.kept('n2'), c.postmaster('n1')) == (kept, postmaster)


@pytest.mark.slow
def test_slow_start_with_preallocated_wal_is_no_damage(use_cluster):
    """A standby that starts slowly has its WAL checked (U32). A segment that PostgreSQL has
    preallocated and not yet written must not count as damage."""
    c = use_cluster(pair())
    c.settle()
    kept, postmaster = c.kept('n2'), c.postmaster('n2')
    wal, gate = Path(c.data('n2'), 'pg_wal'), '/var/lib/postgresql/may-start'
    # The order of a directory is undefined, so add segments until one of them is listed first.
    for number in range(0x40, 0x100):
        blank = wal / f'{2:08X}{0:08X}{number:08X}'
        blank.touch(0o600)
        os.truncate(blank, 1 << 20)
        shutil.chown(blank, 'postgres')
        if next(name for name in os.listdir(wal) if len(name) == 24) == blank.name:
            break
    else:
        raise Skipped('this file system lists the oldest file first')
    # The server waits for the passphrase of its key.
    key = '/var/lib/postgresql/key.pem'
    request = f'req -x509 -subj /CN=n2 -passout pass:phrase -keyout {key} -out {key}.crt'
    c.on('n2', 'sh', '-c', f'openssl {request} && chown postgres {key}*')
    c.add_line(
        'n2',
        'postgresql.conf',
        f"ssl = on\nssl_key_file = '{key}'\nssl_cert_file = '{key}.crt'\n"
        f"ssl_passphrase_command = 'until [ -e {gate} ]; do sleep 0.1; done; echo phrase'",
    )
    os.kill(postmaster, signal.SIGINT)
    c.wait('the delayed start', lambda: c.find_processes('n2', 'sleep'))
    time.sleep(5)  # The check runs 2 s after the start, and must have no effect.
    c.on('n2', 'touch', gate)
    c.settle()
    assert c.kept('n2') == kept
    c.check_rows('in the end')


@pytest.mark.slow
@pytest.mark.parametrize('damaged', Databases.PAIR)
def test_damaged_replica_waits_for_the_intact_one(use_cluster, damaged):
    """All nodes lose power, and the replica that returns first has lost WAL."""
    c = use_cluster(pair())
    checkpoint(c)
    c.settle()
    place = write_rows(c)
    wait_position_stored(c, 'n3')
    for node in ('n3', 'n1', 'n2'):
        c.power_off(node)
    damage_wal(c, damaged, place)
    c.boot(damaged)
    c.boot('n3')
    reason = c.wait_status_reason('n3', f'on {damaged}, lacks acknowledged commits')
    check(f'Start or repair {c.other(damaged)}' in reason, reason)
    c.boot(c.other(damaged))
    check(c.settle() == c.other(damaged), 'the intact replica is promoted')
    c.check_rows('in the end')


@pytest.mark.slow
def test_restored_snapshot_of_the_only_replica(use_cluster):
    """The primary runs alone, and its disk is then rolled back. No intact copy exists, so only an
    administrator can promote a replica."""
    c = use_cluster(pair())
    c.power_off('n2')
    c.wait('asynchronous commits', lambda: c.ask('SHOW synchronous_standby_names') == [''])
    c.send('n1', 'postgres', signal.SIGSTOP)
    sh('cp', '-a', c.data('n1'), f'{c.dir}/snapshot')
    c.send('n1', 'postgres', signal.SIGCONT)
    write_rows(c)
    wait_position_stored(c, 'n3')
    c.power_off('n1')
    for path in glob.glob(f'{c.data("n1")}/pg_wal/0*'):
        os.unlink(path)
    # The files are overwritten in place, so their inodes stay, as with a block-level snapshot.
    sh('cp', '-aT', f'{c.dir}/snapshot', c.data('n1'))
    for node in c.PAIR:
        c.boot(node)
    c.wait_status_reason('n3', 'lacks acknowledged commits. Restore the missing WAL')
    c.cli('n3', 'postgres', 'promote', 'db', 'n1', '--accept-data-loss')
    check(c.settle() == 'n1', 'the chosen replica is promoted')
    c.cli('n3', 'group', 'move', 'db', 'n2', '--wait')
    c.wait_written(['n2'])


@pytest.mark.slow
def test_later_timeline_without_the_acknowledged_commits_is_not_promoted(use_cluster):
    """While all nodes are off, the standby's disk is rolled back, and someone promotes that copy
    for a moment. Its timeline then has the highest number."""
    c = use_cluster(pair())
    c.send('n2', 'postgres', signal.SIGSTOP)
    sh('cp', '-a', c.data('n2'), f'{c.dir}/snapshot')
    c.send('n2', 'postgres', signal.SIGCONT)
    write_rows(c)
    wait_position_stored(c, 'n3')
    for node in ('n3', 'n1', 'n2'):
        c.power_off(node)
    for path in glob.glob(f'{c.data("n2")}/pg_wal/0*'):
        os.unlink(path)
    sh('cp', '-aT', f'{c.dir}/snapshot', c.data('n2'))
    for lock in (f'{c.data("n2")}/postmaster.pid', f'{c.dir}/n2/sockets/.s.PGSQL.5432.lock'):
        os.unlink(lock)
    control = ('pg_ctlcluster', '--skip-systemctl-redirect', str(c.version), 'main')
    for action in (('start', '--', '-o', '--listen_addresses='), ('promote',), ('stop',)):
        c.on('n2', *control, *action)
    sh('install', '-o', 'postgres', '/dev/null', f'{c.data("n2")}/standby.signal')
    for node in c.names:
        c.boot(node)
    primary = c.settle()
    c.check_rows('after the return')
    assert primary == 'n1'


@pytest.mark.slow
def test_standby_beyond_the_fork_is_not_overwritten(use_cluster):
    """A replica that has lost commits is promoted while the standby is down. The cluster cannot
    detect the loss, because the commits are newer than the last recorded position. When the standby
    returns, it keeps its data and reports the loss."""
    c = use_cluster(Databases())
    c.set_up()
    c.create()
    checkpoint(c)
    c.wait_pair()
    c.send('n1', 'holdfast-pgsup', signal.SIGSTOP)
    place = write_rows(c)
    for node in ('n3', 'n1', 'n2'):
        c.power_off(node)
    damage_wal(c, 'n1', place)
    c.boot('n1')
    c.boot('n3')
    c.ask('INSERT INTO ledger VALUES (-1)')
    c.boot('n2')
    c.wait_status_reason('n3', 'has commits that the primary has lost')
    check(not c.ledger.lost(lambda text: c.ask(text, 'n2')), 'the standby still has all rows')
    os.rename(c.data('n2'), f'{c.data("n2")}.saved')
    c.wait_pair()


@pytest.mark.slow
def test_reboot_waits_for_standby(use_cluster):
    """In a rolling upgrade, the primary's reboot must wait while the standby is still starting or
    is stale (G80)."""
    c = use_cluster(pair())
    c.settle()
    c.send('n2', 'postgres', signal.SIGSTOP)
    c.wait('the standby to be stale', lambda: c.group('n3', 'db')['switchover'] == 'not-in-sync')
    refused = c.cli('n3', 'may', 'reboot', 'n1', '--take', check=False)
    check(refused.returncode and 'is in sync' in refused.stdout, refused)
    c.send('n2', 'postgres', signal.SIGCONT)
    c.settle()
    for node in ('n2', 'n1'):
        c.cli('n3', 'may', 'reboot', node, '--take', '--wait')
        c.wait_written([c.other(node)])
        c.cli('n3', 'may', 'reboot', node, '--release')
    c.settle()
    c.check_rows('after the rolling restart')


@pytest.mark.slow
def test_strict_mode(use_cluster):
    """No commit is acknowledged without a standby, so the standby can take over even if it was
    down when the primary failed."""
    c = use_cluster(pair())
    set_strict(c)
    c.settle()
    for command in (('node', 'stop', 'n2', '--yes'), ('may', 'reboot', 'n1')):
        refused = c.cli('n3', *command, check=False)
        check(refused.returncode and '_strict' in refused.stdout + refused.stderr, refused)
    c.power_off('n2')
    c.wait_status_reason('n1', 'standby is available, because synchronous_strict')
    with pytest.raises(socket.timeout):
        ledger.run_query(c.ns('n1'), '127.0.0.1', 'INSERT INTO ledger VALUES (-1)', timeout=1)
    c.power_off('n1')
    sh('rm', '-r', c.data('n1'))
    for node in c.PAIR:
        c.boot(node)
    check(c.settle() == 'n2', 'the standby has taken over')
    c.check_rows('after the loss of the primary')
    c.send('n1', 'postgres', signal.SIGSTOP)
    c.wait_status_reason('n3', 'standby is available, because synchronous_strict')
    c.change('synchronous_strict = true;', '')
    c.wait_written(['n2'])


@contextlib.contextmanager
def replicas(count):
    """Creates a database on two nodes, and adds replicas on the other nodes while clients write."""
    with Databases(nodes=count, witnesses=()) as c:
        c.PAIR = tuple(c.names)
        c.set_up()
        c.create('--standby', 'n2')
        c.write()
        c.change('[ "n1", "n2" ]', '[ ' + ', '.join(f'"{n}"' for n in c.names) + ' ]')
        wait_commit_rule(c, count // 2, c.names[1:])
        yield c


def wait_reader(c, nodes):
    def answered():
        with contextlib.suppress(OSError):
            node = ledger.run_query(c.ns('c'), READ_ADDRESS, 'SHOW ledger.node', timeout=0.9)[0]
            return node in nodes
        return False

    c.wait(f'{nodes} to answer at the read-only address', answered)


@pytest.mark.slow
def test_quorum_commit_and_read_only_address(use_cluster):
    """Commits continue while the preferred standby receives nothing, and a failover then chooses
    the other standby. The read-only address stays on a usable standby."""
    c = use_cluster(replicas(3))
    c.change('type = "postgres";', 'type = "postgres"; standby_timeout = "1h";')
    c.change(
        '{ name = "db"; nodes',
        '{ name = "readers"; standby_of = "db"; resources = ( { type = "fip"; name = "read-ip"; '
        f'address = "{READ_ADDRESS}/24"; }} ); }}, {{ name = "db"; nodes',
    )
    wait_reader(c, ['n2', 'n3'])
    c.wait('a healthy status', lambda: c.status('n3')['verdict']['level'] == 'healthy')
    predicted = json.loads(c.cli('n3', 'simulate', '--down', 'n1', '--json').stdout)['groups']
    assert {g['name']: g['after'] for g in predicted} == {'db': 'n2', 'readers': 'n3'}
    c.run_in(
        'n2',
        'nft',
        'add table inet t; add chain inet t i { type filter hook input priority 0; }; add rule '
        f'inet t i ip saddr {c.address("n1", 0)} tcp sport 5432 drop',
    )
    write_rows(c)
    c.power_off('n1')
    c.wait_written(['n3'])
    c.check_rows('after the failover')
    wait_reader(c, ['n2'])
    c.send('n2', 'postgres', signal.SIGSTOP)
    wait_reader(c, ['n3'])
    c.send('n2', 'postgres', signal.SIGCONT)
    c.boot('n1')
    wait_commit_rule(c, 1, ['n1', 'n2'])
    c.wait_pair()
    c.cli('n3', 'group', 'move', 'db', 'n2', '--wait')
    c.wait_written(['n2'])
    wait_reader(c, ['n1', 'n3'])
    c.check_rows('in the end')


@pytest.mark.slow
def test_commits_do_not_rely_on_a_node_in_standby(use_cluster):
    """n2 cannot take over, so commits must wait for n3, however much it lags (U38)."""
    c = use_cluster(replicas(3))
    c.change('type = "postgres";', 'type = "postgres"; standby_timeout = "1h";')
    c.cli('n1', 'node', 'standby', 'n2', '--wait')
    wait_commit_rule(c, 1, ['n3'])
    assert c.wait_pair() == 'n1'
    c.power_off('n3')
    wait_commit_rule(c, 1, ['n2'])
    c.boot('n3')
    wait_commit_rule(c, 1, ['n3'])
    c.wait_pair()
    write_rows(c)
    c.power_off('n1')
    c.wait_written(['n3'])
    c.check_rows('after the failover')
    c.boot('n1')
    c.cli('n3', 'node', 'unstandby', 'n2')
    wait_commit_rule(c, 1, ['n1', 'n2'])


@pytest.mark.slow
def test_four_standbys_survive_two_failures(use_cluster):
    c = use_cluster(replicas(5))
    for node in ('n1', 'n2'):
        c.power_off(node)
    primary = c.wait_written(c.names[2:])
    c.check_rows('after the failover')
    for node in ('n1', 'n2'):
        c.boot(node)
    wait_commit_rule(c, 2, set(c.names) - {primary})
    c.check_rows('in the end')


@pytest.mark.slow
def test_adding_a_standby_keeps_the_primary_running(use_cluster):
    c = use_cluster(Databases(witnesses=[]))
    c.PAIR = ('n1', 'n2', 'n3')
    c.set_up().create('--standby', 'n2')
    postmaster = c.postmaster('n1')
    # The primary must be older than the time that a restarted one has to accept connections.
    time.sleep(31)
    c.change('nodes = [ "n1", "n2" ]', 'nodes = [ "n1", "n2", "n3" ]')
    c.wait('three replicas', lambda: len(c.database('n1')['replicas']) == 3)
    assert c.wait_pair() == 'n1' and c.postmaster('n1') == postmaster


@pytest.mark.slow
def test_strict_primary_without_standby_survives_a_stall(use_cluster):
    """The lost standby stays in the record (U33), but cannot replace the primary (U45)."""
    c = use_cluster(Databases()).set_up()
    c.create('--strict')
    c.power_off('n2')
    postmaster = c.postmaster('n1')
    os.kill(postmaster, signal.SIGSTOP)
    c.wait('a warning', lambda: 'process is suspended' in c.cli('n1', 'events').stdout)
    os.kill(postmaster, signal.SIGCONT)
    assert c.ask('SELECT 1') == ['1'] and c.postmaster('n1') == postmaster


# ---- Other servers that write to the archive (U35, U36) ----

COPY = '/var/lib/postgresql/copy'


def run_as_postgres(c, node, script):
    path = f'PATH=/usr/lib/postgresql/{c.version}/bin:$PATH'
    user = ('setpriv', '--reuid=postgres', '--regid=postgres', '--init-groups')
    return c.on(node, *user, 'sh', '-ec', f'{path}; {script}')


def create_with_archive(c, mode='on'):
    """Creates the database, and a base backup in COPY on n1. Returns the archive directory."""
    archive = Path(c.dir, 'archive')
    archive.mkdir()
    shutil.chown(archive, 'postgres')
    store = f'cmp -s %p {archive}/%f || {{ cp %p {archive}/$$ && mv -n {archive}/$$ {archive}/%f'
    settings = (
        f"archive_mode = {mode}\narchive_command = '{store} && cmp %p {archive}/%f; }}'\n"
        f"restore_command = 'cp {archive}/%f %p'"
    )
    for node in c.PAIR:
        c.add_line(node, 'postgresql.conf', settings)
    c.create()
    c.write()
    c.settle()
    run_as_postgres(
        c,
        'n1',
        f"pg_basebackup -h /run/postgresql -D {COPY} -c fast --no-sync; cd {COPY}; "
        "rm -f standby.signal; echo local all all trust >pg_hba.conf; touch postgresql.conf",
    )
    Path(c.dir, 'n1/lib/copy/postgresql.conf').write_text(settings, encoding='ascii')
    return archive


def run_copy(c, signal_file):
    """Starts the copy as a restore test does, and lets it archive a row of its own."""
    run_as_postgres(
        c,
        'n1',
        f"cd {COPY}; export PGHOST={COPY} PGPORT=5433; touch {signal_file}; "
        f"pg_ctl -D . -l log -o '-k {COPY}' start; "
        "until psql -c 'INSERT INTO ledger VALUES (-1)'; do sleep 0.1; done; "
        "psql -c 'SELECT pg_switch_wal()'; pg_ctl -D . stop",
    )


def cycle_power(c):
    """The witness goes first, or a slow test would leave time for an additional promotion."""
    for node in 'n3', *c.PAIR:
        c.power_off(node)
    for node in c.names:
        c.boot(node)


def check_untouched_by_copy(c):
    c.settle()
    c.check_rows('after the restore test')
    assert c.ask('SELECT count(*) FROM ledger WHERE n < 0') == ['0']


@pytest.mark.slow
@pytest.mark.parametrize('mode, checkpointed', [('on', False), ('always', True)])
def test_timeline_of_a_restore_test_is_not_followed(use_cluster, mode, checkpointed):
    c = use_cluster(Databases()).set_up()
    archive = create_with_archive(c, mode)
    run_copy(c, 'recovery.signal')
    foreign, kept = (archive / '00000003.history').read_text(), c.kept('n2')
    write_rows(c)
    if checkpointed:
        checkpoint(c)
    cycle_power(c)
    check_untouched_by_copy(c)
    # The cluster skips the foreign timeline, so it can go on archiving after each promotion.
    for timeline in (4, 5):
        name = c.ask('SELECT pg_walfile_name(pg_switch_wal() - 1)')[0]
        assert int(name[:8], 16) == timeline
        c.wait(f'{name} to be archived', (archive / name).exists)
        standby = c.other(c.settle())
        status = Path(c.data(standby), 'pg_wal/archive_status')
        c.wait("the standby's queue", lambda s=status: not list(s.glob('*.history.ready')))
        c.cli('n3', 'group', 'move', 'db', standby, '--wait')
        check_untouched_by_copy(c)
    assert (archive / '00000003.history').read_text() == foreign
    assert c.kept('n1') + c.kept('n2') == kept


@pytest.mark.slow
def test_wal_of_a_copy_on_the_same_timeline_is_not_replayed(use_cluster):
    """A copy that is started without recovery.signal archives segments under the same names."""
    c = use_cluster(Databases()).set_up()
    create_with_archive(c)
    run_copy(c, 'no-signal')
    write_rows(c)
    cycle_power(c)
    check_untouched_by_copy(c)


@pytest.mark.slow
def test_promotion_survives_a_hung_archive_and_an_unused_placeholder(use_cluster):
    c = use_cluster(pair())
    c.settle()
    kept = c.kept('n2')
    c.add_line('n2', 'postgresql.conf', "restore_command = 'sleep 1000'")
    c.power_off('n2')
    Path(c.data('n2'), 'pg_wal/00000003.history').write_text(
        '# Holdfast skipped this timeline, because the WAL archive had it.\n', encoding='ascii'
    )
    c.boot('n2')
    c.settle()
    c.power_off('n1')
    c.wait_written(['n2'])
    c.check_rows('after the failover')
    assert c.kept('n2') == kept and not c.find_processes('n2', 'sleep')


@pytest.mark.slow
def test_restored_backup_is_recovered_from_the_archive(use_cluster):
    c = use_cluster(Databases()).set_up()
    archive = create_with_archive(c)
    c.ask('INSERT INTO ledger VALUES (-2)')
    name = c.ask('SELECT pg_walfile_name(pg_switch_wal() - 1)')[0]
    c.wait('the archiver', (archive / name).exists)
    for node in reversed(c.PAIR):  # the standby first, so that it cannot take over
        c.power_off(node)
        shutil.rmtree(c.data(node))
    os.rename(f'{c.dir}/n1/lib/copy', c.data('n1'))
    for node in c.PAIR:
        c.boot(node)
    # Until n1 has reported its data, other reasons suggest the same option.
    c.wait_status_reason('n3', 'the data on n1 was replaced')
    c.cli('n3', 'postgres', 'promote', 'db', 'n1', '--accept-data-loss')
    assert c.settle() == 'n1'
    assert c.ask('SELECT count(*) FROM ledger WHERE n = -2') == ['1']
