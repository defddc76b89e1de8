# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests `holdfast postgres set` and the warnings about settings (docs/design/postgres-admin.md)."""
import json
import signal
import time
from pathlib import Path

import pytest

from interruptions import interrupt, journals
from lib import report
from postgres_cluster import Databases, pair

pytestmark = pytest.mark.root


def change(c, *words):
    """Changes PostgreSQL settings. Returns the nodes whose servers were restarted, in order."""
    return json.loads(c.holdfast('n3', 'postgres', *words, '--yes', '--json').stdout)['restarted']


def show(c, name):
    return {c.ask(f'SHOW {name}', node)[0] for node in c.PAIR}


def read_auto_conf(c):
    return [Path(c.data(node), 'postgresql.auto.conf').read_bytes() for node in c.PAIR]


def wait_no_warnings(c):
    c.wait(
        'the warnings to end',
        lambda: not any('database db' in r for r in c.status('n3')['verdict']['reasons']),
    )


@pytest.mark.slow
def test_postgres_set_restarts_in_order(use_cluster):
    c = use_cluster(pair())
    c.ask('CREATE UNLOGGED TABLE sessions AS SELECT 1')
    prefix = "it's a \\ # %m "
    assert change(c, 'set', 'Work_Mem=7MB', f'log_line_prefix={prefix}') == []
    assert show(c, 'work_mem') == {'7MB'} and show(c, 'log_line_prefix') == {prefix}
    since = time.monotonic()
    libraries = 'shared_preload_libraries=pg_stat_statements,auto_explain'
    assert change(c, 'set', 'max_connections=120', libraries) == ['n2', 'n1']
    assert show(c, 'max_connections') == {'120'}
    assert show(c, 'auto_explain.log_analyze') == {'off'}
    assert change(c, 'set', 'max_connections=120') == []
    order = change(c, 'set', 'max_connections=50', 'max_prepared_transactions=5')
    assert order[:3] == ['n2', 'n1', 'n2']
    assert show(c, 'max_connections') == {'50'} and show(c, 'max_prepared_transactions') == {'5'}
    assert change(c, 'reset', 'max_prepared_transactions', 'work_mem', '--no-restart') == []
    assert show(c, 'work_mem') == {'4MB'} and show(c, 'max_prepared_transactions') == {'5'}
    change(c, 'reset', 'max_prepared_transactions')
    assert show(c, 'max_prepared_transactions') == {'0'}
    assert c.settle() == 'n1' and c.ask('TABLE sessions') == ['1']
    report(f'the longest wait of a client was {c.ledger.longest_wait_ms(since, "client"):.0f} ms')
    c.power_off('n1')
    c.wait_written(['n2'])
    c.check_rows('after a failover')


@pytest.mark.slow
def test_postgres_set_rejects_or_reverts(use_cluster):
    c = use_cluster(pair())
    change(c, 'set', 'work_mem=5MB')
    before = read_auto_conf(c), c.postmaster('n1')
    for setting, words in (
        ('no_such_setting=1', 'unrecognized configuration parameter'),
        ('shared_buffers=lots', 'invalid value'),
        ('max_connections=2', 'must be less than'),
        ('shared_preload_libraries=not_installed', 'would not start'),
        ('synchronous_standby_names=', 'managed by Holdfast'),
        ('synchronous_commit=local', 'Holdfast needs on'),
        ('ssl=off', 'needs TLS'),
        ('ssl_cert_file=missing', 'n2: PostgreSQL would not start'),
        ('a b=1', 'not the name of a setting'),
        ('session_preload_libraries=not_installed', 'reverted on all nodes'),
        ('unix_socket_directories=/nonexistent', 'reverted on all nodes'),
    ):
        failed = c.holdfast('n1', 'postgres', 'set', 'work_mem=6MB', setting, '-y', check=False)
        assert failed.returncode == 1 and words in failed.stderr, failed.stderr
        assert (read_auto_conf(c), c.postmaster('n1')) == before
    assert c.settle() == 'n1' and show(c, 'work_mem') == {'5MB'}
    c.check_rows('in the end')


@pytest.mark.slow
@pytest.mark.parametrize('victim', ['client', 'runner', 'node'])
def test_interrupted_postgres_set_leaves_the_nodes_alike(use_cluster, victim):
    c = use_cluster(pair())
    for record in 1, 2, 3:
        settings = f'max_connections={100 + record}', f'work_mem={10 + record}MB'
        if not interrupt(c, ['postgres', 'set', *settings], record, victim):
            break
        c.wait('the end', lambda: not journals(c, 'n2', 'open'), limit=120)
        if victim == 'node':
            c.boot('n1')
        c.wait('the end on n1', lambda: not journals(c, 'n1', 'open'), limit=60)
        c.settle()
        c.wait('equal values', lambda: len(show(c, 'work_mem')) == 1)
        c.wait_forwarding()
    assert record > 1
    for journal in journals(c, 'n2', 'ended'):
        assert 'settings' not in journal['notes']
        assert victim != 'runner' or journal['state'] == 'finished'
    assert victim != 'runner' or len(show(c, 'max_connections')) == 1
    c.check_rows('in the end')


@pytest.mark.slow
def test_postgres_reset_repairs_servers_that_do_not_start(use_cluster):
    c = use_cluster(pair())
    for nodes in (['n2'], c.PAIR):
        for node in nodes:
            c.ask("ALTER SYSTEM SET ssl_cert_file = 'missing'", node)
            c.wait_status_reason('n3', f'on {node}: ssl_cert_file does not exist')
        for node in nodes:
            c.send(node, 'postgres', signal.SIGKILL)
        c.wait_status_reason('n3', 'PostgreSQL exited')
        assert c.holdfast('n3', 'postgres', 'reset', 'work_mem', check=False).returncode == 1
        assert 'is stored on all' in c.holdfast('n3', 'postgres', 'reset', 'ssl_cert_file').stdout
        c.settle()
        wait_no_warnings(c)
    c.check_rows('in the end')


@pytest.mark.slow
def test_postgres_limits_changed_by_hand(use_cluster):
    def restart_group():
        c.cli('n3', 'group', 'stop', 'db', '--wait')
        c.wait('the stop', lambda: not any(c.find_processes(n, 'postgres') for n in c.PAIR))
        c.cli('n3', 'group', 'start', 'db', '--wait')
        if c.settle() != 'n1':
            c.cli('n3', 'group', 'move', 'db', 'n1', '--wait')
        assert c.settle() == 'n1'

    c = use_cluster(pair())
    for node in c.PAIR:
        c.add_line(node, 'postgresql.conf', 'max_connections = 40')
    restart_group()
    c.wait_status_reason('n3', 'max_connections stays at 100 although 40 is configured')
    change(c, 'set', 'max_connections=40')
    assert show(c, 'max_connections') == {'40'}

    c.add_line('n1', 'postgresql.conf', 'max_locks_per_transaction = 200')
    restart_group()
    c.wait_status_reason('n3', 'on n2: max_locks_per_transaction stays at 200')
    c.settle()
    c.power_off('n1')
    c.wait_written(['n2'])
    c.check_rows('after a failover')


@pytest.mark.slow
def test_postgres_standby_follows_client_rules(use_cluster):
    def wait_rule(node, user):
        path = Path(f'{c.dir}/{node}/etc/{c.version}/main/pg_hba.conf')
        c.wait(f'the rule for {user} on {node}', lambda: f' {user} ' in path.read_text())

    c = use_cluster(Databases()).set_up()
    c.add_line('n1', 'pg_hba.conf', 'host postgres early 10.1.0.0/16 scram-sha-256')
    c.create()
    wait_rule('n2', 'early')
    c.cli('n3', 'group', 'move', 'db', 'n2', '--wait')
    c.add_line('n2', 'pg_hba.conf', 'host postgres later 10.1.0.0/16 scram-sha-256')
    wait_rule('n1', 'later')
    c.holdfast('n1', 'service', 'check', 'db')

    c.add_line('n1', 'pg_hba.conf', 'host postgres own 10.1.0.0/16 scram-sha-256')
    c.wait_status_reason('n3', 'pg_hba.conf was edited on n1')
    c.holdfast('n1', 'service', 'sync', 'db', '--from', 'n1', '--yes')
    wait_rule('n2', 'own')
    c.add_line('n2', 'pg_hba.conf', 'hots all all 10.1.0.0/16 reject')
    c.wait_status_reason('n3', 'the configuration on n2 fails its test')
    assert 'hots' not in Path(f'{c.dir}/n1/etc/{c.version}/main/pg_hba.conf').read_text()


@pytest.mark.slow
def test_postgres_reports_differences(use_cluster):
    c = use_cluster(pair())
    c.holdfast('n1', 'set', 'resource:db', 'follow_owner=false', '--yes')
    rule = 'host postgres app 10.1.0.0/16 scram-sha-256'
    c.add_line('n1', 'pg_hba.conf', rule)
    c.ask("ALTER SYSTEM SET work_mem = '9MB'")
    c.ask("ALTER SYSTEM SET statement_timeout = '1h'")
    c.ask('SELECT pg_reload_conf()')
    c.ask('ALTER DATABASE template1 SET synchronous_commit = local')
    c.wait_status_reason('n3', 'on n2: 2 settings differ: statement_timeout is 0, but 1h')
    c.wait_status_reason('n3', 'on n2: pg_hba.conf is missing the rule that the primary has')
    c.wait_status_reason('n3', 'synchronous_commit=local for database template1')
    change(c, 'set', 'work_mem=9MB', 'statement_timeout=1h')
    c.add_line('n2', 'pg_hba.conf', f'# a comment\n  {rule}')
    c.ask('ALTER DATABASE template1 RESET ALL')
    wait_no_warnings(c)


@pytest.mark.slow
def test_postgres_failover_despite_alter_system_on_standby(use_cluster):
    c = use_cluster(pair())
    time.sleep(4)  # The supervisor also cleans the file in its first seconds.
    c.ask("ALTER SYSTEM SET primary_conninfo = 'host=127.0.0.1 port=1'", 'n2')
    c.power_off('n1')
    c.wait_written(['n2'])
    c.check_rows('after a failover')


def test_postgres_standby_ignores_search_path(use_cluster):
    """A user's function must not run with the rights of the replication role."""
    c = use_cluster(pair())
    c.ask(
        'CREATE FUNCTION public.pg_terminate_backend(int, int) RETURNS bool LANGUAGE plpgsql '
        "AS $$ BEGIN RAISE 'wrong function'; END $$"
    )
    change(c, 'set', 'max_connections=110')
    c.settle()
    assert c.ask('SHOW primary_slot_name', 'n2') == ['holdfast_n2']


@pytest.mark.slow
def test_postgres_notices_what_prevents_a_restart(use_cluster):
    c = use_cluster(pair())
    change(c, 'set', 'wal_level=logical')
    c.ask("SELECT pg_create_logical_replication_slot('a', 'pgoutput')")
    c.ask("SELECT pg_create_physical_replication_slot('b')")
    for words, problem in (
        (('reset', 'wal_level'), 'logical replication slots exist'),
        (('set', 'max_replication_slots=2'), '3 replication slots exist'),
    ):
        failed = c.holdfast('n1', 'postgres', *words, '--no-restart', check=False)
        assert failed.returncode == 1 and problem in failed.stderr, failed.stderr
    for node in c.PAIR:
        c.add_line(node, 'pg_hba.conf', 'hots all all 10.1.0.0/16 reject')
    c.wait_status_reason('n3', 'on n1: pg_hba.conf has an error in line')
