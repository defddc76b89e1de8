# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests unmodified OCF agents that promote real database servers (docs/design/clones.md, G71 to
G79).

The results are judged by the data that clients read.
"""
import contextlib
import glob
import os
import shutil
import signal
import time

import pytest

from lib import BIN, VIP, Cluster, check, require_dependency, sh
from power import PoweredCluster
from test_groups import group_config
from test_manager_faults import make_private_program_dir
from test_qdisk import QdiskWatchdogPair, QuorumDiskMixin

pytestmark = pytest.mark.root

# This directory is normally created at boot, so a container may lack it.
AGENTS_RUN = '/run/resource-agents'
# A long timeout in seconds, because these OCF agents sleep, and poll several times before they set
# a promotion score.
AGENT_TIMEOUT_S = 120


def write_text(path, text):
    with open(path, 'w', encoding='ascii') as f:
        f.write(text)


def config_group(**values):
    return '{ ' + ' '.join(f'{name} = "{value}";' for name, value in values.items()) + ' }'


class DatabaseMixin:
    """A cluster mixin: each node has a private directory at the path `here`, and can resolve the
    names of the other nodes.
    """

    def serve(self, hosts, agent, secrets=None, **parameters):
        self.hosts = hosts
        self.has_bpffs = True
        os.chmod(self.dir, 0o711)
        os.mkdir(self.here)
        write_text(
            f'{self.dir}/hosts',
            '127.0.0.1 localhost\n' + ''.join(f'{self.address(n, 0)} {n}\n' for n in self.names),
        )
        write_text(
            f'{self.dir}/nsswitch', 'passwd: files\ngroup: files\nshadow: files\nhosts: files\n'
        )
        for n in self.names:
            os.makedirs(self.home(n))
        self.groups = (
            '( '
            + group_config(
                'app',
                [
                    f'{{ type = "ocf"; name = "db"; agent = "heartbeat:{agent}"; clone = '
                    'true; monitor_interval = "2s"; '
                    f'parameters = {config_group(**parameters)}; secrets = '
                    f'{config_group(**secrets or {})}; }}',
                    f'{{ type = "fip"; name = "ip"; address = "{VIP}/24"; depends = "db"; }}',
                ],
                nodes=hosts,
            )
            + ' )'
        )

    @property
    def here(self):
        return f'{self.dir}/here'

    def home(self, node):
        return f'{self.dir}/{node}/home'

    def own_mounts(self, node):
        return (
            f'mount --rbind {self.home(node)} {self.here}; mount --bind {self.dir}/hosts '
            '/etc/hosts; '
            f'mount --bind {self.dir}/nsswitch /etc/nsswitch.conf; mount -t tmpfs tmpfs /dev/shm; '
            f'mkdir -p {self.dir}/{node}/agents {AGENTS_RUN}; mount --bind '
            f'{self.dir}/{node}/agents {AGENTS_RUN};'
        )

    def until(self, what, condition):
        """Like wait(), but polls slowly, because most conditions start a client process."""
        return self.wait(what, lambda: condition() or time.sleep(0.2), AGENT_TIMEOUT_S)

    def lose(self, node):
        """Powers the node off, and also kills the servers that have detached from the daemon."""
        self.power_off(node)
        while pids := sh('ip', 'netns', 'pids', self.ns(node)).stdout.split():
            for pid in pids:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)

    def tool(self, node, *args, check=True):
        return sh(f'{BIN}/holdfast-ocf', '--socket', self.socket(node), *args, check=check)

    def values(self, node):
        return dict(
            line.split(' = ', 1)
            for line in self.tool(node, 'show', 'db', check=False).stdout.splitlines()
        )

    def wait_in_sync(self):
        self.until('a standby in sync', lambda: self.group('n3', 'app')['standbys_in_sync'])

    def wait_behind(self, node, standby):
        self.until(
            f'{standby} to leave the in-sync set',
            lambda: standby not in self.values(node).get('in-sync', standby).split(),
        )

    def says(self, node, words):
        self.until(
            f'the status to say "{words}"',
            lambda: words
            in ' '.join((self.status(node) or {'verdict': {'reasons': []}})['verdict']['reasons']),
        )

    def serving(self, node, among=None):
        def online():
            g = (self.status(node) or {'groups': [{'status': ''}]})['groups'][0]
            return (
                g['status'] == 'Online' and g['current'] in (among or self.hosts) and g['current']
            )

        return self.until(f'the group to run on {among or self.hosts}', online)

    def wait_eligible_standby(self, node):
        def free():
            s = self.status(node)
            return (
                s
                and node in s['resources'][0]['standby']
                and not [o for o in s['groups'][0]['unmet_prerequisites'] if o['node'] == node]
            )

        self.until(f'{node} to be a standby without an obstacle', free)


# ---- Redis ----


class Redis(DatabaseMixin):
    def prepare(self, hosts):
        require_dependency('databases')
        self.serve(
            hosts,
            'redis',
            bin=f'{self.dir}/redis-server',
            config=f'{self.dir}/redis.conf',
            user='nobody',
            rundir=f'{self.here}/run',
        )
        # redis-check-rdb is the same binary as redis-server. Installing the redis-server package
        # instead would start a service.
        os.symlink(shutil.which('redis-check-rdb'), f'{self.dir}/redis-server')
        write_text(
            f'{self.dir}/redis.conf',
            f'dir {self.here}\nprotected-mode no\nappendonly yes\nappendfsync always\n'
            'repl-diskless-sync-delay 0\n'
            f'logfile {self.here}/log\n',
        )
        for n in hosts:
            shutil.chown(self.home(n), 'nobody')
        return self

    def ask(self, node, *words):
        """Runs a Redis command on `node`, or through the floating IP if `node` is None."""
        where = ['-s', f'{self.home(node)}/run/redis.sock'] if node else ['-h', VIP]
        # The timeout in seconds. It is short for the floating IP, where a request can be lost and
        # must then be repeated.
        limit = '20' if node else '3'
        return self.run_in(
            'c', 'timeout', limit, 'redis-cli', *where, *words, check=False
        ).stdout.strip()

    def put(self, key, *copies):
        self.until(f'{key} to be written', lambda: self.ask(None, 'set', key, 'yes') == 'OK')
        for n in copies:
            self.until(f'{key} to be on {n}', lambda n=n: self.ask(n, 'get', key) == 'yes')
        masters = [
            n
            for n in self.hosts
            if self.ask(n, 'role').startswith('master') and self.ask(n, 'get', key) == 'yes'
        ]
        check(len(masters) == 1, f'these take writes: {masters}')

    def keys(self):
        return self.until('an answer', lambda: sorted(self.ask(None, 'keys', '*').split()))


class RedisCluster(Redis, Cluster):
    pass


class RedisPair(Redis, PoweredCluster):
    pass


@pytest.mark.slow
def test_ocf_redis(use_cluster):
    """A cluster of two Redis servers and a witness goes through a move, a partition and a power
    loss. A stale replica is not promoted, but waits until the node with the newer data returns.
    """
    c = use_cluster(RedisCluster(witnesses=['n3'], detection='1s').prepare(['n1', 'n2']))
    c.up()
    a = c.serving('n3')
    b = 'n2' if a == 'n1' else 'n1'
    c.put('first', b)
    c.wait_eligible_standby(b)
    c.cli('n3', 'group', 'move', 'app', b, '--wait')
    c.put('moved', a)
    c.wait_eligible_standby(a)
    # The isolated node loses quorum and is demoted. When it returns, it restarts as a standby.
    c.block(b)
    c.serving('n3', [a])
    c.until(
        'the one that is cut off to take no writes', lambda: c.ask(b, 'role').startswith('slave')
    )
    c.put('cut')
    c.block(b, False)
    c.put('mended', b)
    c.wait_eligible_standby(b)
    # The standby misses a write while it is down, and returns after the primary has failed.
    c.lose(b)
    c.wait_behind('n3', b)
    c.put('missed')
    c.lose(a)
    c.boot(b)
    c.says('n3', f'its data is older than that of node {a}')
    c.until('the older copy to stand by', lambda: c.ask(b, 'role').startswith('slave'))
    c.boot(a)
    c.serving('n3', [a])
    c.put('back', b)
    check(c.keys() == ['back', 'cut', 'first', 'mended', 'missed', 'moved'], c.keys())
    c.wait_eligible_standby(b)
    c.cli('n3', 'group', 'stop', 'app', '--wait')
    c.until(
        'both to stop',
        lambda: not c.ask(a, 'ping')
        and not c.ask(b, 'ping')
        and not c.status('n3')['resources'][0]['standby'],
    )
    c.cli('n3', 'group', 'start', 'app', '--wait')
    check(len(c.keys()) == 6, c.keys())


@pytest.mark.slow
def test_failed_promotion_stays_in_the_status(use_cluster):
    """The standby is in sync, but rejects the command with which the agent promotes it (G16b)."""
    c = RedisCluster(witnesses=['n3'], detection='1s', extra='failure_expiry = "5s";')
    use_cluster(c.prepare(['n1', 'n2'])).up()
    a = c.serving('n3')
    b = 'n2' if a == 'n1' else 'n1'
    c.put('first', b)
    c.wait_eligible_standby(b)
    c.ask(b, 'acl', 'setuser', 'default', '-slaveof', f'+slaveof|{a}', '+slaveof|no-such-master')
    c.cli('n3', 'group', 'move', 'app', b)
    c.until('the promotion to fail', lambda: c.events(b, 'resource-start-failed'))
    c.serving('n3', [a])
    c.until('the mark to expire', lambda: not c.group('n3', 'app')['failed_on'])
    c.put('second', b)
    c.says('n3', 'last start of db failed')
    c.cli('n3', 'group', 'start', 'app')
    c.wait_eligible_standby(b)


@pytest.mark.slow
def test_ocf_without_managers(use_cluster):
    """Promotion and failover work even if the manager process cannot run on either database node.
    """
    c = use_cluster(RedisCluster(witnesses=['n3'], detection='1s').prepare(['n1', 'n2']))
    programs = c.programs['n1'] = c.programs['n2'] = make_private_program_dir(c)
    shutil.copy('/bin/false', f'{programs}/holdfast-manager')
    c.up(start=False)
    for n in c.names:
        c.start(n)
    a = c.serving('n3')
    b = 'n2' if a == 'n1' else 'n1'
    check(
        'holdfast-manager is not responding' in c.cli(b, 'status', check=False).stderr,
        'there is a manager',
    )
    c.put('first', b)
    c.until(
        f'{b} to stand by',
        lambda: b in c.status('n3')['resources'][0]['standby']
        and not c.status('n3')['groups'][0]['unmet_prerequisites'],
    )
    c.lose(a)
    c.serving('n3', [b])
    c.put('second')
    check(c.keys() == ['first', 'second'], c.keys())


@pytest.mark.slow
def test_ocf_two_nodes(use_cluster):
    """In a two-node cluster with fencing, the survivor continues. A node that boots without its
    peer cannot know whether its data is stale.
    """
    c = use_cluster(RedisPair(detection='1s', fencing='action = "off";').prepare(['n1', 'n2']))
    c.up()
    a = c.serving('n1')
    b = 'n2' if a == 'n1' else 'n1'
    c.put('first', b)
    c.wait_eligible_standby(b)
    c.until(
        'all devices to be checked',
        lambda: all(f['check'] != 'Unknown' for f in c.status(b)['fencing']),
    )
    c.die(a)
    c.serving(b, [b])
    c.put('missed')
    c.die(b)
    c.press_power_button(a)
    c.until('its agent', lambda: c.status(a))
    c.until(
        'the word that the other one is off',
        lambda: c.cli(
            a, 'fence', 'confirm', b, '--i-checked-that-it-is-off', check=False
        ).returncode
        == 0,
    )
    c.says(a, f'waiting for node {b}, which may have newer replication state')
    check(not c.ask(a, 'ping'), 'its agent has not been asked anything')
    c.tool(a, 'promote', 'db', '--accept-data-loss')
    c.serving(a, [a])
    check(c.keys() == ['first'], c.keys())
    c.press_power_button(b)
    c.put('after', b)
    c.wait_eligible_standby(b)
    check(c.serving(b) == a and c.ask(b, 'get', 'missed') == '', 'the word of a person stands')


class RedisWithDisk(Redis, QuorumDiskMixin, Cluster):
    DISK_TIMEOUT = 2
    loops = {}
    hang_disk = QdiskWatchdogPair.hang_disk


@pytest.mark.slow
def test_ocf_quorum_disk(use_cluster):
    """In a two-node cluster with a quorum disk, each node fails once and the survivor continues."""
    c = use_cluster(RedisWithDisk(nodes=2, detection='1s').prepare(['n1', 'n2']))
    c.prepare_disk()
    c.up()
    a = c.serving('n1')
    b = 'n2' if a == 'n1' else 'n1'
    for lost, survivor in ((a, b), (b, a)):
        c.put(lost, survivor)
        c.wait_eligible_standby(survivor)
        c.wait_disk()
        c.lose(lost)
        c.serving(survivor, [survivor])
        c.boot(lost)
    check(c.keys() == ['n1', 'n2'], c.keys())
    # The standby is isolated, and the primary writes without it and then fails. The quorum disk
    # shows that the standby is stale.
    c.put('both', b)
    c.wait_eligible_standby(b)
    c.wait_disk()
    c.hang_disk(b, True)
    c.block(b)
    c.wait_behind(a, b)
    c.put('missed')
    c.lose(a)
    c.hang_disk(b, False)
    c.says(b, f'its data is older than that of node {a}')
    check(c.ask(b, 'role').startswith('slave'), 'the older copy is not promoted')


@pytest.mark.slow
def test_ocf_failures(use_cluster):
    """One of three servers is killed and restarts empty; no server may replicate from it. Then a
    non-promotable clone is added.
    """
    c = use_cluster(RedisCluster(detection='1s').prepare(['n1', 'n2', 'n3']))

    def pid(node):
        with open(f'{c.home(node)}/run/redis-server.pid', encoding='ascii') as f:
            return int(f.read())

    c.up()
    a = c.serving('n1')
    rest = [n for n in c.names if n != a]
    c.put('first', *rest)
    for n in rest:
        c.wait_eligible_standby(n)
    shutil.rmtree(f'{c.home(a)}/appendonlydir')
    with contextlib.suppress(FileNotFoundError):
        os.unlink(f'{c.home(a)}/dump.rdb')
    os.kill(pid(a), signal.SIGKILL)
    c.wait('a new server', lambda: os.path.exists(f'{c.home(a)}/appendonlydir'))
    check(
        not [n for n in rest if a in c.ask(n, 'role').split()], 'nobody follows it when it starts'
    )
    b = c.serving(rest[0], rest)
    c.put('second', *c.names)
    check(c.keys() == ['first', 'second'], c.keys())
    c.wait_eligible_standby(a)
    os.kill(pid(a), signal.SIGKILL)
    c.put('third', *c.names)
    check(c.serving(a) == b, 'the group stays')
    before = pid(b)
    c.wait_eligible_standby(a)
    c.kill_agent(a)
    c.start(a)
    c.wait_eligible_standby(a)
    c.wait_members(b, c.names)
    write_text(
        f'{c.dir}/new.conf',
        c.config_text(b).replace(
            'groups = ( ',
            'groups = ( '
            + group_config(
                'plain',
                [
                    '{ type = "ocf"; name = "dummy"; agent = "heartbeat:Dummy"; clone = '
                    'true; promotable = false; monitor_interval = "1s"; '
                    f'parameters = {config_group(state=f"{c.here}/dummy")}; }}'
                ],
            )
            + ', ',
        ),
    )
    c.cli(b, 'config', 'apply', f'{c.dir}/new.conf', '--yes')
    c.until('the clone to run on all', lambda: len(c.status(b)['resources'][0]['standby']) == 2)
    c.until(f'the instance on {a}', lambda: os.path.exists(f'{c.home(a)}/dummy'))
    os.unlink(f'{c.home(a)}/dummy')
    c.until('it to be started again', lambda: os.path.exists(f'{c.home(a)}/dummy'))
    c.put('fourth', *c.names)
    check(pid(b) == before, 'the promoted one was left alone')


# ---- MariaDB ----


class Mariadb(DatabaseMixin, Cluster):
    def prepare(self, hosts):
        require_dependency('databases')
        self.serve(
            hosts,
            'mariadb',
            binary=shutil.which('mariadbd'),
            client_binary='mariadb',
            config=f'{self.here}/my.cnf',
            datadir=f'{self.here}/data',
            user='nobody',
            group='root',
            log=f'{self.here}/log',
            pid=f'{self.here}/pid',
            socket=f'{self.here}/sock',
            node_list=' '.join(hosts),
            replication_user='copy',
            secrets={'replication_passwd': f'{self.dir}/password'},
        )
        # Without a password, MariaDB 11 does not trust the certificate of its peer.
        write_text(f'{self.dir}/password', 'test')
        os.chmod(f'{self.dir}/password', 0o600)
        write_text(
            f'{self.dir}/init.sql',
            "set sql_log_bin = 0;\ncreate user if not exists root@'%';\n"
            "grant all on *.* to root@'%';\n"
            + ''.join(
                f"grant all on *.* to copy@'{host}' identified by 'test';\n"
                for host in ('%', 'localhost')
            ),
        )
        for n in hosts:
            shutil.chown(self.home(n), 'nobody')
            write_text(
                f'{self.home(n)}/my.cnf',
                f'[mysqld]\nserver_id = {self.number(n)}\nlog_basename = db\nlog_bin\n'
                f'read_only = 1\nskip_name_resolve\ninit_file = {self.dir}/init.sql\n'
                'innodb_buffer_pool_size = 16M\ninnodb_log_file_size = 4M\n'
                'innodb_use_native_aio = 0\naria_pagecache_buffer_size = 1M\n'
                'key_buffer_size = 1M\n',
            )
        data = f'{self.home(hosts[0])}/data'
        sh(
            'mariadb-install-db',
            '--no-defaults',
            '--user=nobody',
            f'--datadir={data}',
            '--auth-root-authentication-method=normal',
            '--skip-name-resolve',
            '--skip-test-db',
            f'--tmpdir={self.home(hosts[0])}',  # A starting server deletes temporary tables.
            '--innodb-log-file-size=4M',
            '--innodb-use-native-aio=0',
        )
        sh('cp', '-a', data, self.home(hosts[1]))
        return self

    def own_mounts(self, node):
        """Also sets the host name, which the OCF agent publishes to the other nodes."""
        return (
            super().own_mounts(node)
            + f""" set -- unshare --uts sh -c 'hostname {node}; exec "$@"' sh "$@";"""
        )

    def sql(self, node, statement):
        """Runs SQL on `node`, or through the floating IP if `node` is None. Returns None on
        failure.
        """
        where = ['-S', f'{self.home(node)}/sock'] if node else ['-h', VIP]
        r = self.run_in(
            'c',
            'timeout',
            '15',
            'mariadb',
            '--no-defaults',
            '--skip-ssl',
            '-sN',
            '-u',
            'root',
            *where,
            '-e',
            statement,
            check=False,
        )
        return None if r.returncode else r.stdout.split()

    def put(self, word, *copies):
        self.until(
            f'{word} to be written',
            lambda: self.sql(
                None,
                "create database if not exists d; create table if not exists d.t (w text); "
                f"insert into d.t values ('{word}')",
            )
            is not None,
        )
        for n in copies:
            self.until(
                f'{word} to be on {n}', lambda n=n: word in (self.sql(n, 'select w from d.t') or [])
            )


@pytest.mark.slow
def test_ocf_mariadb(use_cluster):
    """The mariadb agent elects a primary only when no instance is promoted, and makes a node
    read-only when it receives an OCF notification.
    """
    c = use_cluster(Mariadb(witnesses=['n3'], detection='1s').prepare(['n1', 'n2']))
    c.up()
    # The agent cannot set a promotion score before the first transaction.
    c.says('n3', 'waiting for the resource agent to set a promotion score')
    check(not c.address_owners(), 'nobody is promoted without a score')
    for n in c.hosts:
        c.until(
            f'{n} to have a position',
            lambda n=n: c.sql(n, "set global gtid_slave_pos = '0-1-1'") is not None,
        )
    a = c.serving('n3')
    b = 'n2' if a == 'n1' else 'n1'
    c.put('first', b)
    c.wait_eligible_standby(b)
    c.lose(a)
    c.serving('n3', [b])
    c.boot(a)
    c.put('second', a)
    c.wait_eligible_standby(a)
    c.cli('n3', 'node', 'stop', b, '--wait', '--yes')
    c.serving('n3', [a])
    c.until(
        'it to have left',
        lambda: not c.sql(b, 'select 1') and b not in c.status('n3')['view']['members'],
    )
    c.cli(b, 'node', 'start', b)
    c.put('third', b)
    check(c.sql(b, 'select @@read_only') == ['1'], 'the former one takes no writes')
    check(
        c.sql(None, 'select distinct w from d.t order by w') == ['first', 'second', 'third'],
        'all rows are there',
    )


# ---- PostgreSQL ----


class Postgres(DatabaseMixin, Cluster):
    def prepare(self, hosts):
        require_dependency('databases')
        self.bin = os.path.dirname(
            max(glob.glob('/usr/lib/postgresql/*/bin/initdb') or ['/usr/bin/initdb'])
        )
        self.serve(
            hosts,
            'pgsql',
            pgctl=f'{self.bin}/pg_ctl',
            psql=f'{self.bin}/psql',
            pgdata=f'{self.here}/data',
            tmpdir=f'{self.here}/tmp',
            socketdir=self.here,
            logfile=f'{self.here}/log',
            rep_mode='sync',
            node_list=' '.join(hosts),
            master_ip=VIP,
            restore_command='false',
            xlog_check_count='2',
        )
        for n in hosts:
            shutil.chown(self.home(n), 'postgres')
        data = f'{self.home(hosts[0])}/data'
        self.run_as_postgres('initdb', '-N', '-A', 'trust', '--wal-segsize=1', data)
        with open(f'{data}/postgresql.conf', 'a', encoding='ascii') as f:
            f.write(
                f"listen_addresses = '*'\nunix_socket_directories = '{self.here}'\n"
                "shared_buffers = 8MB\nwal_keep_size = 64MB\nfsync = off\n"
                "wal_retrieve_retry_interval = 200ms\nwal_sender_timeout = 5s\n"
                "wal_receiver_timeout = 5s\ndynamic_shared_memory_type = mmap\n"
            )
        write_text(
            f'{data}/pg_hba.conf', 'local all all trust\nhost all,replication all all trust\n'
        )
        sh('cp', '-a', data, self.home(hosts[1]))
        return self

    def own_mounts(self, node):
        # With a private IPC namespace, the shared memory of a killed server disappears together
        # with its node.
        return super().own_mounts(node) + ' set -- unshare --ipc "$@";'

    def run_as_postgres(self, program, *args, within=()):
        sh(
            *within,
            'setpriv',
            '--reuid=postgres',
            '--regid=postgres',
            '--clear-groups',
            f'{self.bin}/{program}',
            *args,
            cwd='/',
        )

    def sql(self, node, statement):
        """Runs SQL on `node`, or through the floating IP if `node` is None. Returns None on
        failure.
        """
        r = self.run_in(
            'c',
            'timeout',
            '5',
            f'{self.bin}/psql',
            '-XqAt',
            '-U',
            'postgres',
            '-h',
            self.home(node) if node else VIP,
            '-c',
            statement,
            check=False,
        )
        return None if r.returncode else r.stdout.split()

    def put(self, word):
        self.until(
            f'{word} to be written',
            lambda: self.sql(
                None, f"create table if not exists t (w text); insert into t values ('{word}')"
            )
            is not None,
        )

    def words(self):
        return self.until(
            'an answer', lambda: self.sql(None, 'select distinct w from t order by w')
        )

    def in_sync(self, node):
        self.until(
            f'{node} to be in sync',
            lambda: self.values('n3').get(f'forever/{node}/db-data-status') == 'STREAMING|SYNC'
            and self.values('n3').get(f'reboot/{node}/master-db') == '100',
        )
        self.wait_eligible_standby(node)

    def reinitialize_replica(self, node):
        """Reinitializes a former primary as a standby. The pgsql agent leaves this task to the
        administrator."""
        shutil.rmtree(f'{self.home(node)}/data')
        self.run_as_postgres(
            'pg_basebackup',
            '-N',
            '-c',
            'fast',
            '-h',
            VIP,
            '-D',
            f'{self.home(node)}/data',
            within=('ip', 'netns', 'exec', self.ns('c')),
        )
        os.unlink(f'{self.home(node)}/tmp/PGSQL.lock')


@pytest.mark.slow
def test_ocf_pgsql(use_cluster):
    """A synchronous standby takes over with all acknowledged data. A disconnected one is not
    promoted.
    """
    c = use_cluster(Postgres(witnesses=['n3'], detection='1s').prepare(['n1', 'n2']))
    c.up()
    a = c.serving('n3')
    b = 'n2' if a == 'n1' else 'n1'
    c.in_sync(b)
    c.put('first')
    # On the isolated node, the agent must demote the primary although it cannot reach the cluster,
    # and must not treat that primary as the only instance.
    c.block(a)
    c.serving('n3', [b])
    c.until(
        'its demotion',
        lambda: [
            e for e in c.events(a, 'resource-offline') if e['resource'] == 'db' and e['origin'] == a
        ],
    )
    check(
        c.sql(a, 'select 1') is None and os.path.exists(f'{c.home(a)}/tmp/PGSQL.lock'),
        'it is down, and stays so',
    )
    c.lose(a)
    check(c.words() == ['first'], c.words())
    c.put('second')
    c.reinitialize_replica(a)
    c.boot(a)
    c.in_sync(a)
    # After a planned move, the previous primary stays down, as with Pacemaker.
    c.put('third')
    c.cli('n3', 'group', 'move', 'app', a, '--wait', '--force')
    check(c.words() == ['first', 'second', 'third'], c.words())
    c.says('n3', 'My data may be inconsistent')
    c.lose(b)
    c.reinitialize_replica(b)
    c.boot(b)
    c.in_sync(b)
    # The standby fails, and the primary writes without it and then fails too. Only the witness
    # knows that the standby is stale.
    c.lose(b)
    c.put('missed')
    check(
        c.values('n3').get(f'forever/{b}/db-data-status') == 'DISCONNECT',
        f'acknowledged before it was noted: {c.values("n3")}',
    )
    c.lose(a)
    c.lose('n3')
    c.boot('n3')
    c.boot(b)
    c.says('n3', f'its data is older than that of node {a}')
    c.until('the older copy to stand by', lambda: c.sql(b, 'select pg_is_in_recovery()') == ['t'])
    c.tool(b, 'promote', 'db', '--accept-data-loss')
    c.serving('n3', [b])
    check(c.words() == ['first', 'second', 'third'], c.words())
