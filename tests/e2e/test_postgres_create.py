# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests `holdfast postgres create`: its preflight checks, its rollback after a failure, and the
adoption of existing servers (docs/design/postgres-admin.md).
"""
import contextlib
import json
import os
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import ledger
from lib import VIP, Failure, require_dependency
from machines import Machines
from postgres_cluster import Databases, postgres_version

pytestmark = pytest.mark.root

AS_POSTGRES = ('setpriv', '--reuid=postgres', '--regid=postgres', '--init-groups', '--reset-env')
BLOCK_PORT = (
    'add table inet t; add chain inet t i { type filter hook input priority 0; }; '
    'add rule inet t i ip saddr 10.90.0.2 tcp dport 5432 '
)


def try_create(c, *options):
    return c.holdfast('n1', 'postgres', 'create', '--address', f'{VIP}/24', *options, check=False)


def config_directory(c, node):
    return Path(f'{c.dir}/{node}/etc/{c.version}/main')


def assert_switchover_works(c):
    c.write()
    c.cli('n3', 'group', 'move', 'db', 'n2', '--wait')
    assert c.settle() == 'n2'
    c.check_rows('after the switchover')


@pytest.mark.slow
def test_postgres_create_lists_all_problems(use_cluster):
    c = use_cluster(Databases()).set_up()
    for node in c.PAIR:
        c.start_unmanaged(node)
    servers = [c.postmaster(node) for node in c.PAIR]
    c.ask('CREATE UNLOGGED TABLE sessions AS SELECT 1', 'n1')
    plan = try_create(c)
    assert plan.returncode and 'public.sessions in database postgres' in plan.stdout, plan.stdout
    assert f'data directory  /var/lib/postgresql/{c.version}/main' in plan.stdout
    assert 'user            postgres' in plan.stdout
    assert try_create(c, '--dry-run', '--yes').returncode == 0

    os.chown(os.path.dirname(c.data('n1')), 0, 0)
    c.add_line('n1', 'postgresql.conf', "shared_preload_libraries = 'not_installed'")
    c.add_line('n2', 'postgresql.conf', 'max_wal_senders = 0')
    os.chown(config_directory(c, 'n2') / 'pg_hba.conf', 0, 0)
    c.ask('CREATE DATABASE theirs', 'n2')
    c.run_in('n1', 'nft', BLOCK_PORT + 'reject with icmp type admin-prohibited')
    c.run_in('n2', 'ip', 'address', 'add', f'{VIP}/32', 'dev', 'lo')
    problems = json.loads(try_create(c, '--yes', '--json').stdout)['problems']
    for node, words in (
        ('n1', f'cannot write to /var/lib/postgresql/{c.version} '),
        ('n1', 'not_installed'),
        ('n2', 'max_wal_senders is 0'),
        ('n2', 'pg_hba.conf, so the file must be owned by user postgres'),
        ('n2', 'contains a different database'),
        ('n2', 'cannot reach port 5432 of n1'),
        ('n2', 'already in use'),
    ):
        assert any(p.startswith(node) and words in p for p in problems), (words, problems)
    assert [c.postmaster(node) for node in c.PAIR] == servers
    assert not c.status('n1')['databases']


def test_postgres_refuses_privileged_users(use_cluster):
    c = use_cluster(Databases(agent='admin_group = "games";')).set_up()
    os.chown(c.data('n1'), 0, 0)
    data = f'/var/lib/postgresql/{c.version}/main'
    for options, words in (
        ((), 'belongs to root, not to postgres'),
        (('--user', 'root'), 'privileged (UID 0)'),
        (('--user', 'games'), 'privileged (group games)'),
    ):
        refused = try_create(c, '--yes', '--data-directory', data, *options)
        assert refused.returncode and words in refused.stderr, refused.stderr
    assert not c.status('n1')['databases']
    c.change(
        'groups = ( )',
        'groups = ( { name = "db"; nodes = [ "n1", "n2" ]; resources = ( { type = "postgres"; '
        f'name = "db"; data_directory = "{data}"; user = "games"; }} ); }} )',
    )
    c.wait('the supervisor to be refused', lambda: 'privileged (group games)' in c.log('n2'))
    assert not c.find_processes('n2', 'holdfast-pgsup')
    with pytest.raises(Failure, match='must be an unprivileged account'):
        c.change('user = "games"', 'user = "root"')


@pytest.mark.slow
@pytest.mark.parametrize('running', [False, True])
def test_postgres_create_finds_custom_directory(use_cluster, running):
    """The command finds a custom data directory, as `pg_createcluster -d` creates it, even if the
    directory's name needs escaping."""
    c = use_cluster(Databases()).set_up()
    name = '19" rack'
    for node in c.PAIR:
        if node == 'n1' and running:
            c.start_unmanaged(node)
        os.rename(c.data(node), f'{c.dir}/{node}/lib/{name}')
        c.add_line(node, 'postgresql.conf', f"data_directory = '/var/lib/postgresql/{name}'")
    c.create()
    assert_switchover_works(c)
    assert c.ask('SHOW data_directory') == [f'/var/lib/postgresql/{name}']


@pytest.mark.slow
@pytest.mark.parametrize('fault', ['start', 'firewall'])
def test_postgres_create_undoes_failure(use_cluster, fault):
    """The command rolls back after failures that its preflight checks cannot predict. One failure
    occurs after the base backup, and one before it."""
    c = use_cluster(Databases()).set_up()
    for node in c.PAIR:
        c.start_unmanaged(node)
        c.ask(f"CREATE TABLE origin AS SELECT '{node}' AS node", node)
    c.ask('CREATE UNLOGGED TABLE sessions AS SELECT 1', 'n1')
    if fault == 'firewall':
        c.run_in('n1', 'nft', BLOCK_PORT + 'reject with tcp reset')
    else:
        # The base backup copies this setting to n2, where the directory does not exist.
        c.on('n1', *AS_POSTGRES, 'mkdir', '/run/postgresql/extra')
        c.ask("ALTER SYSTEM SET unix_socket_directories = '/run/postgresql/extra'", 'n1')

    def read_files():
        paths = [path for node in c.PAIR for path in config_directory(c, node).glob('*.conf')]
        return {path: path.read_bytes() for path in [*paths, Path(f'{c.dir}/n1/conf')]}

    before = read_files()
    failed = try_create(c, '--yes', '--timeout', '8s')
    assert failed.returncode and 'previous state is restored' in failed.stderr, failed.stderr
    assert read_files() == before
    for node in c.PAIR:
        assert c.ask('UPDATE origin SET node = node RETURNING node', node) == [node]
        assert c.ask("SELECT 1 FROM pg_roles WHERE rolname = 'holdfast'", node) == []
        assert c.ask('SELECT slot_name FROM pg_replication_slots', node) == []
        assert not os.path.exists(f'{c.data(node)}.holdfast')
    assert c.ask('TABLE sessions', 'n1') == ['1']
    assert not os.path.exists(f'{c.data("n1")}/pgsql_tmp.unlogged')

    c.run_in('n1', 'nft', 'delete table inet t', check=False)
    c.ask('ALTER SYSTEM RESET ALL', 'n1')
    c.create()
    assert c.ask('TABLE origin') == ['n1']


@pytest.mark.slow
def test_postgres_undo_keeps_unlogged_tables_of_demoted_server(use_cluster):
    """A demoted server restarts as a standby, which deletes the files of its unlogged tables. The
    rollback must put the saved files back (U47, U52)."""
    c = use_cluster(Databases()).set_up()
    c.start_unmanaged('n1')
    c.ask('CREATE UNLOGGED TABLE sessions AS SELECT point(1, 2) AS place', 'n1')
    c.ask('CREATE INDEX ON sessions USING gist (place)', 'n1')
    c.run_in('n1', 'nft', BLOCK_PORT + 'reject with tcp reset')
    with ThreadPoolExecutor() as pool:
        creation = pool.submit(try_create, c, '--yes', '--timeout', '8s')
        c.wait_group('n1', 'db')
        c.send('n1', 'holdfast-operat\n', signal.SIGSTOP)
        try:
            c.cli('n1', 'node', 'standby', 'n1', '--force')
            c.wait('a standby', lambda: c.ask('SELECT pg_is_in_recovery()', 'n1') == ['t'])
        finally:
            c.send('n1', 'holdfast-operat\n', signal.SIGCONT)
    assert creation.result().returncode == 1 and not c.status('n1').get('databases')
    assert c.ask('UPDATE sessions SET place = place RETURNING place', 'n1') == ['(1,2)']
    assert not list(Path(c.data('n1')).glob('**/pgsql_tmp.unlogged*'))


@pytest.mark.slow
def test_postgres_undo_returns_server_to_systemd(use_cluster):
    require_dependency('databases')
    nodes = ', '.join(f'{{ name = "n{i}"; links = [ "10.0.0.{i}" ]; }}' for i in (1, 2, 3))
    c = use_cluster(Machines(3)).up()
    c.create_cluster(f'cluster = {{ name = "test"; }};\nnodes = ( {nodes} );\n')
    version = postgres_version()
    for node in Databases.PAIR:
        c.run(node, 'install -d -o postgres -g postgres /{etc,var/lib,var/log}/postgresql')
        c.run(node, f'pg_createcluster --start {version} main -- --no-sync')
    c.run_in('n1', 'nft', BLOCK_PORT.replace('10.90.', '10.0.') + 'reject with tcp reset')
    create = 'holdfast postgres create --address 10.0.0.100/24 --standby n2 --timeout 8s'
    assert 'previous state is restored' in c.run('n1', create, status=1)
    c.run('n1', f'systemctl is-active postgresql@{version}-main')
    c.run('n1', 'cd /; runuser -u postgres -- psql -c "CREATE TABLE writable ()"')


@pytest.mark.slow
def test_postgres_slow_base_backup_is_no_error(use_cluster):
    """While a slow base backup is running, an earlier connection error must not make the command
    give up and roll back."""

    def standby():
        return next((r for r in c.database('n1')['replicas'] if r['node'] == 'n2'), {})

    c = use_cluster(Databases()).set_up()
    c.run_in('n1', 'nft', BLOCK_PORT + 'reject with tcp reset')
    creation = ThreadPoolExecutor().submit(try_create, c, '--yes', '--timeout', '10m')
    c.wait('the error', lambda: standby().get('problem'))
    pid = int(c.ask("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")[0])
    os.kill(pid, signal.SIGSTOP)
    c.run_in('n1', 'nft', 'delete table inet t')
    c.wait('the base backup', lambda: standby().get('state') == 'syncing')
    c.wait('the error to end', lambda: not standby().get('problem'))
    os.kill(pid, signal.SIGCONT)
    assert creation.result().returncode == 0


@pytest.mark.slow
def test_postgres_create_with_all_options(use_cluster):
    c = use_cluster(Databases(witnesses=()))
    c.PAIR = tuple(c.names)
    c.set_up()
    address = '10.90.0.101'
    output = c.create('--standby', 'n2,n3', '--strict', '--read-only-address', f'{address}/24')
    assert 'synchronous standbys on n2, n3' in output
    assert 'synchronous_strict = true' in c.cli('n1', 'config', 'show').stdout

    def reaches_standby():
        with contextlib.suppress(OSError):
            return ledger.run_query(c.ns('c'), address, 'SELECT pg_is_in_recovery()', 1) == ['t']
        return False

    c.wait('the read-only address to be on a standby', reaches_standby)
    c.write()
    c.holdfast('n2', 'postgres', 'set', 'max_connections=60', '--yes')
    assert [c.ask('SHOW max_connections', node) for node in c.PAIR] == [['60']] * 3
    assert c.settle() == 'n1'
    c.check_rows('after a rolling restart')


def adopt_standby(c, data):
    marker = Path(data) / 'only-on-the-standby'
    marker.touch()
    shutil.chown(marker, 'postgres', 'postgres')
    slots = c.ask('SELECT slot_name FROM pg_replication_slots', 'n1')
    created = try_create(c, '--yes')
    assert created.returncode == 0 and 'will keep its data' in created.stdout, created.stderr
    assert marker.exists()
    assert slots and not set(slots) & set(c.ask('SELECT slot_name FROM pg_replication_slots'))
    c.ask(ledger.Ledger.TABLE)
    assert_switchover_works(c)


def wait_streaming(c):
    c.wait(
        'the standby to stream',
        lambda: c.ask('SELECT state FROM pg_stat_replication WHERE replay_lsn IS NOT NULL', 'n1')
        == ['streaming'],
        180,
    )
    c.ask('SELECT 1', 'n2')


@pytest.mark.slow
def test_postgres_create_adopts_standby(use_cluster):
    c = use_cluster(Databases()).set_up()
    c.add_line('n1', 'postgresql.conf', "listen_addresses = '*'")
    c.add_line('n1', 'pg_hba.conf', 'host replication postgres 0.0.0.0/0 trust')
    c.start_unmanaged('n1')
    shutil.rmtree(c.data('n2'))
    backup = f'-h {c.address("n1", 0)} -D /var/lib/postgresql/{c.version}/main -R -C -S old -c fast'
    c.on('n2', *AS_POSTGRES, f'/usr/lib/postgresql/{c.version}/bin/pg_basebackup', *backup.split())
    assert 'replaced by a base backup' in try_create(c, '--dry-run').stdout
    c.start_unmanaged('n2')
    wait_streaming(c)
    adopt_standby(c, c.data('n2'))


def start_patroni(c, node):
    address, path = c.address(node, 0), Path(f'{c.dir}/{node}/patroni.yml')
    settings = {
        'scope': 'test',
        'name': node,
        'etcd3': {'host': f'{c.address("n3", 0)}:2379'},
        'restapi': {'listen': f'{address}:8008', 'connect_address': f'{address}:8008'},
        'bootstrap': {
            'dcs': {'loop_wait': 1, 'synchronous_mode': True},
            'initdb': [{'locale': 'C'}, {'wal-segsize': '1'}],
        },
        'postgresql': {
            'listen': '*:5432',
            'connect_address': f'{address}:5432',
            'data_dir': '/var/lib/postgresql/patroni',
            'bin_dir': f'/usr/lib/postgresql/{c.version}/bin',
            'parameters': {'ledger.node': node, 'unix_socket_directories': '/run/postgresql'},
            'pgpass': '/var/lib/postgresql/pgpass',
            'pg_hba': ['local all all peer', 'host all,replication all 0.0.0.0/0 trust'],
            'basebackup': {'checkpoint': 'fast'},
            'authentication': {
                'replication': {'username': 'replicator', 'password': 'test'},
                'superuser': {'username': 'postgres', 'password': 'test'},
            },
        },
    }
    path.write_text(json.dumps(settings), encoding='ascii')
    shell = ['sh', '-c', f'{c.own_mounts(node)} cd /; exec "$@"', 'sh']
    return c.spawn(node, [*shell, *AS_POSTGRES, '/usr/bin/patroni', str(path)], f'{node}.patroni')


@pytest.mark.slow
def test_postgres_create_adopts_patroni_cluster(use_cluster):
    require_dependency('patroni')
    require_dependency('tools')
    c = use_cluster(Databases()).set_up()
    etcd = shutil.which('etcd', path=f'/usr/local/lib/holdfast-test:{os.environ["PATH"]}')
    url = f'http://{c.address("n3", 0)}:2379'
    urls = ['--listen-client-urls', url, '--advertise-client-urls', url]
    c.spawn('n3', [etcd, '--data-dir', f'{c.dir}/etcd', *urls], 'n3.etcd')
    managers = [start_patroni(c, 'n1')]
    c.ask('SELECT 1', 'n1')
    managers.append(start_patroni(c, 'n2'))
    wait_streaming(c)
    refused = try_create(c, '--yes')
    assert all(f'{node}: Patroni is running' in refused.stderr for node in c.PAIR), refused.stderr
    c.run_in('n3', '/usr/bin/patronictl', '-c', f'{c.dir}/n1/patroni.yml', 'pause', '--wait')
    for manager in managers:
        manager.terminate()
        manager.wait()
    adopt_standby(c, f'{c.dir}/n2/lib/patroni')
