# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the replication check of promotable clones with real Redis and MariaDB servers (G80 to
G87). A client writes through the floating IP, and no acknowledged write may be lost.
"""
import collections
import contextlib
import itertools
import os
import random
import re
import select
import shutil
import signal
import subprocess
import threading
import time
from pathlib import Path

import pytest

import data_disk
from lib import VIP, Cluster, check, check_duration, report, require_dependency, sh
from test_backup import back_up, lose_all_nodes, rebuild, restore
from test_ocf_promotable import DatabaseMixin, Mariadb, RedisCluster, write_text

pytestmark = pytest.mark.root

HOSTS, WITNESS = ['n1', 'n2'], 'n3'


class Writer(threading.Thread):
    """Writes increasing numbers with the database's own client, and reconnects after errors."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.acknowledged = []
        self.failures = 0
        self.numbers = itertools.count()
        self.paused = threading.Lock()
        self.done = threading.Event()

    def write_one(self, client):
        with self.paused, contextlib.suppress(BrokenPipeError):
            number = next(self.numbers)
            client.stdin.write(self.cluster.WRITE.format(number).encode())
            if select.select([client.stdout], [], [], 2)[0] and client.stdout.readline() == b'1\n':
                self.acknowledged.append(number)
                return True
        self.failures += 1
        return False

    def connect(self, address):
        return subprocess.Popen(
            ['ip', 'netns', 'exec', self.cluster.ns('c'), *self.cluster.CLIENT, '-h', address],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            bufsize=0,
        )

    def write_to(self, node):
        """Tries one write at the node's own address. If it is acknowledged, it must survive."""
        with self.connect(self.cluster.address(node, 0)) as client:
            acknowledged = self.write_one(client)
            client.kill()
        return acknowledged

    def run(self):
        while not self.done.wait(0.2):
            with self.connect(VIP) as client:
                while not self.done.wait(0.01) and self.write_one(client):
                    pass
                client.kill()


class LoadMixin:
    """A cluster mixin with two database nodes, a client that keeps writing, and a witness. Tests
    can make the witness's state directory run out of space.
    """

    writer = None
    disks = ()

    def disk(self, node):
        return f'{self.home(node)}/data'

    def make_disks(self):
        """Moves the data to file systems of their own. The socket, the PID file and the log stay
        outside, as they do in /run and /var/log.
        """
        for node in HOSTS:
            path = self.disk(node)
            os.rename(path, f'{path}.old')
            os.mkdir(path)
            data_disk.mount(path, '500M')
            self.disks += (path,)
            os.rmdir(f'{path}/lost+found')
            sh('cp', '-aT', f'{path}.old', path)
            shutil.rmtree(f'{path}.old')

    def start_load(self):
        self.up()
        self.initialize()
        self.writer = Writer(self)
        self.writer.start()
        return self.settle()

    def close(self):
        if self.writer:
            self.writer.done.set()
            self.writer.join()
        self.kill_all_processes()
        for path in self.disks:
            data_disk.unmount(path)
        return super().close()

    def own_mounts(self, node):
        state = f'mount -t tmpfs -o size=16m,mode=700 tmpfs {self.dir}/{node}/state;'
        return (state if node == WITNESS else '') + super().own_mounts(node)

    @contextlib.contextmanager
    def full_witness(self):
        filler = f'/proc/{self.daemon_pid(WITNESS)}/root{self.dir}/{WITNESS}/state/filler'
        sh('dd', 'if=/dev/zero', f'of={filler}', 'bs=1M', 'count=17', check=False)
        self.says(WITNESS, f'the state directory of node {WITNESS} is full')
        yield
        os.unlink(filler)

    @contextlib.contextmanager
    def idle(self, standby):
        """Pauses the client before a crash, because asynchronous replication may legitimately lose
        the last writes.
        """
        with self.writer.paused:
            self.until(f'{standby} to have every write', lambda: not self.missing_on(standby))
            yield

    def missing_on(self, node):
        expected = set(self.writer.acknowledged)
        return sorted(expected - {int(n) for n in self.read_numbers(node) if n.isdigit()})

    def wait_written(self):
        count = len(self.writer.acknowledged)
        self.until('the client to write', lambda: len(self.writer.acknowledged) > count + 5)

    def is_healthy(self):
        return self.status(WITNESS)['verdict']['level'] == 'healthy'

    @contextlib.contextmanager
    def outage(self, fault, node):
        """Applies a fault to the disk of a healthy primary, and waits until a write has failed."""
        self.until('a healthy cluster', self.is_healthy)
        self.wait_written()
        count = self.writer.failures
        with fault(self.disk(node)):
            self.until('a write to fail', lambda: self.writer.failures > count)
            yield

    def wait_outage_reported(self):
        self.until('the status to report the outage', lambda: not self.is_healthy())

    def wait_out_of_sync(self):
        self.until('no standby in sync', lambda: not self.group(WITNESS, 'app')['standbys_in_sync'])

    def wait_recorded(self):
        """Waits until the cluster has recorded a replication position that the primary read after
        this function was called."""
        seen = set()
        self.until(
            'two new records',
            lambda: seen.add(self.values(WITNESS).get('forever//@acknowledged'))
            or len(seen - {None}) > 2,
        )

    def settle(self):
        """Waits for an in-sync standby, checks the data, and returns the primary and the standby.
        """

        def roles():
            self.wait_written()
            group = self.group(WITNESS, 'app')
            ready = group['status'] == 'Online' and not group['unmet_prerequisites']
            return ready and [(group['current'], n) for n in group['standbys_in_sync']]

        primary, standby = self.until('a standby that is in sync', roles)[0]
        lost = self.missing_on(primary)
        check(not lost, f'{len(lost)} acknowledged writes are missing on {primary}: {lost[:20]}')
        check(not self.writer.write_to(standby), f'the standby {standby} accepts writes')
        return primary, standby

    def try_command(self, *command):
        return self.cli(WITNESS, *command, check=False)

    def server_pid(self, node):
        return int(Path(self.home(node), self.PID_FILE).read_text(encoding='ascii'))

    def kill_server(self, node, number=signal.SIGKILL):
        os.kill(self.server_pid(node), number)

    def says_silent(self, node):
        self.says(WITNESS, f'on {node}: resource db: the instance does not answer')

    @contextlib.contextmanager
    def hung_server(self, node):
        """Stops the server with a signal. Afterwards, requires that it was killed for a stated
        reason, and that no stop has failed.
        """

        def count(condition):
            return len([e for e in self.events(node) if e['origin'] == node and condition(e)])

        def kills():
            return count(lambda e: e['name'] == 'instance-stopped' and 'was killed' in str(e))

        pid, before = self.server_pid(node), kills()
        os.kill(pid, signal.SIGSTOP)
        yield
        self.until('the event', lambda: kills() > before)
        assert not os.path.exists(f'/proc/{pid}')
        assert not count(lambda e: 'stop-failed' in e['name'])


class LoadedRedis(LoadMixin, RedisCluster):
    CLIENT = ['redis-cli']
    WRITE = 'sadd numbers {}\n'
    PID_FILE = 'run/redis-server.pid'

    def make_disks(self):
        sh('sed', '-i', '/^dir /s|$|/data|', f'{self.dir}/redis.conf')
        sh('install', '-d', '-o', 'nobody', *map(self.disk, HOSTS))
        super().make_disks()

    def initialize(self):
        self.serving(WITNESS)

    def read_numbers(self, node):
        return self.ask(node, 'smembers', 'numbers').split()

    def break_replication(self, node):
        self.ask(node, 'config', 'set', 'masterauth', 'wrong')
        self.ask(node, 'client', 'kill', 'type', 'master')

    def repair_replication(self, node):
        self.ask(node, 'config', 'set', 'masterauth', '')

    def rotate_log(self, node):
        self.ask(node, 'bgrewriteaof')


class LoadedMariadb(LoadMixin, Mariadb):
    CLIENT = ['mariadb', '--no-defaults', '--skip-ssl', '-nsN', '-u', 'app', '-papp']
    # The database client exits on the first error.
    WRITE = 'insert into d.numbers values ({}); select 1;\n'
    PID_FILE = 'pid'

    def initialize(self):
        # The agent cannot set a promotion score before the first transaction.
        for n in HOSTS:
            self.until(
                f'{n} to have a position',
                lambda n=n: self.sql(n, "set global gtid_slave_pos = '0-1-1'") is not None,
            )
        self.put('first', *HOSTS)
        self.sql(
            None,
            'create table d.numbers (n int primary key); create user app identified by "app"',
        )
        self.sql(self.serving(WITNESS), 'grant insert on d.* to app')

    def read_numbers(self, node):
        return self.sql(node, 'select n from d.numbers') or []

    def break_replication(self, node):
        self.sql(node, 'stop slave')

    def repair_replication(self, node):
        self.sql(node, 'start slave')

    def rotate_log(self, node):
        self.sql(node, 'flush binary logs')


def make_cluster(use_cluster, kind, keys='', links=1):
    cluster = {'redis': LoadedRedis, 'mariadb': LoadedMariadb}[kind]
    c = use_cluster(cluster(witnesses=[WITNESS], detection='1s', links=links).prepare(HOSTS))
    c.groups = c.groups.replace('monitor_interval', f'{keys} monitor_interval')
    return c


# ---- rounds: each starts with a healthy cluster, and repairs its faults ----


def switch(c, _, standby):
    c.cli(WITNESS, 'group', 'move', 'app', standby, '--wait')
    c.serving(WITNESS, [standby])


def switch_and_return_at_once(c, primary, standby):
    switch(c, primary, standby)
    c.until('the move back', lambda: c.try_command('group', 'move', 'app', primary).returncode == 0)
    c.serving(WITNESS, [primary])


def switch_as_replication_breaks(c, primary, standby):
    """Moves the group just as replication breaks. The move is usually accepted before the fault is
    detected, and the group must then return to the old primary."""
    c.break_replication(standby)
    c.until('a write that the standby lacks', lambda: c.missing_on(standby))
    c.try_command('group', 'move', 'app', standby, '--wait')
    c.serving(WITNESS, [primary])
    c.repair_replication(standby)


def refuse_with_broken_replication(c, primary, standby):
    c.break_replication(standby)
    c.says(WITNESS, f'replication from node {primary} is down')
    for command in (
        ('group', 'move', 'app', standby, '--force'),
        ('may', 'reboot', primary, '--take'),
        ('node', 'stop', primary, '--yes'),
        ('node', 'standby', primary),
        ('drill', 'app', '--force', '--yes'),
    ):
        result = c.try_command(*command)
        output = result.stdout + result.stderr
        check(result.returncode and 'in sync' in output, f'{command}: {output}')
    c.repair_replication(standby)


def rolling_reboot(c, primary, standby):
    for node in (standby, primary):
        c.cli(WITNESS, 'may', 'reboot', node, '--take', '--wait')
        c.until(f'the server on {node} to stop', lambda n=node: not c.read_numbers(n))
        c.lose(node)
        c.boot(node)


def rotate_logs_and_switch(c, primary, standby):
    for node in HOSTS:
        c.rotate_log(node)
    switch(c, primary, standby)


def drill(c, *_):
    c.cli(WITNESS, 'drill', 'app', '--back', '--force', '--yes')


def restart_group(c, *_):
    c.cli(WITNESS, 'group', 'stop', 'app', '--wait')
    c.until('the instances to stop', lambda: not c.status(WITNESS)['resources'][0]['standby'])
    c.cli(WITNESS, 'group', 'start', 'app')


def switch_as_standby_crashes(c, _, standby):
    c.kill_server(standby)
    c.try_command('group', 'move', 'app', standby, '--wait')


def crash_primary(c, primary, standby):
    with c.idle(standby):
        c.kill_server(primary)


def hang_primary(c, primary, standby):
    with c.idle(standby), c.hung_server(primary):
        c.says_silent(primary)
        assert c.group(WITNESS, 'app')['standbys_in_sync'] == [standby]


def hang_standby(c, primary, standby):
    with c.hung_server(standby):
        c.says_silent(standby)
    assert c.serving(WITNESS) == primary


def switch_as_primary_hangs(c, primary, standby):
    with c.idle(standby), c.hung_server(primary):
        switch(c, primary, standby)


def hang_disk_of_primary(c, primary, _):
    with c.outage(data_disk.frozen, primary):
        c.wait_outage_reported()


def hang_disk_of_standby(c, primary, standby):
    with data_disk.frozen(c.disk(standby)):
        c.wait_out_of_sync()
        c.wait_written()
    assert c.serving(WITNESS) == primary


def switch_as_disk_hangs(c, primary, standby):
    """The demotion waits for the disk, and the blocked writes complete in the middle of it."""
    with data_disk.frozen(c.disk(primary)):
        # MariaDB can be stuck in a write that makes the standby appear to lag.
        if c.try_command('group', 'move', 'app', standby).returncode == 0:
            c.until('the address to be removed', lambda: not c.has_address(primary))
        c.wait_outage_reported()
        check(not c.writer.write_to(standby), 'the standby was promoted before the demotion')
    c.writer.write_to(primary)


def fill_disk_of_primary(c, primary, standby):
    """Redis exits, because it syncs every write. MariaDB waits for free space."""
    with c.outage(data_disk.full, primary):
        c.wait_outage_reported()
        if isinstance(c, LoadedRedis):
            c.serving(WITNESS, [standby])
            c.wait_written()


def fill_disk_of_standby(c, primary, standby):
    with data_disk.full(c.disk(standby)):
        c.wait_out_of_sync()
        c.wait_written()
    # A start on the full disk may have to time out first, and its retry is delayed.
    c.wait('a standby in sync', lambda: c.group(WITNESS, 'app')['standbys_in_sync'], limit=420)
    assert c.serving(WITNESS) == primary


def switch_as_full_disk_rejects_writes(c, primary, standby):
    """Redis keeps running on a full disk unless it syncs every write."""
    assert c.ask(primary, 'config', 'set', 'appendfsync', 'everysec') == 'OK'
    with c.outage(data_disk.full, primary):
        c.wait_outage_reported()
        switch(c, primary, standby)
        c.wait_written()
    c.settle()
    # The manual's repair of the append-only file. Without it, Redis may refuse to start again.
    c.rotate_log(primary)
    c.until('the rewrite', lambda: 'aof_rewrite_in_progress:0' in c.ask(primary, 'info'))
    c.kill_server(primary)
    c.wait_out_of_sync()


def lose_primary_with_full_witness(c, primary, standby):
    with c.full_witness():
        with c.idle(standby):
            c.lose(primary)
        c.serving(WITNESS, [standby])
    c.boot(primary)


def lose_both_with_full_witness(c, primary, standby):
    with c.full_witness():
        c.lose(standby)
        c.wait_behind(primary, standby)
        c.wait_written()
        c.lose(primary)
    c.boot(standby)
    c.says(WITNESS, f'its data is older than that of node {primary}')
    c.boot(primary)
    c.serving(WITNESS, [primary])


def lose_primary_with_broken_replication(c, primary, standby):
    c.break_replication(standby)
    c.says(WITNESS, f'replication from node {primary} is down')
    c.wait_recorded()
    c.lose(primary)
    c.says(WITNESS, f'lacks writes that node {primary} acknowledged')
    c.repair_replication(standby)
    c.boot(primary)
    c.serving(WITNESS, [primary])


ROUNDS = (
    switch_and_return_at_once,
    switch_as_replication_breaks,
    refuse_with_broken_replication,
    rolling_reboot,
    rotate_logs_and_switch,
    drill,
    restart_group,
    switch_as_standby_crashes,
    crash_primary,
    hang_primary,
    hang_standby,
    switch_as_primary_hangs,
    hang_disk_of_primary,
    hang_disk_of_standby,
    switch_as_disk_hangs,
    fill_disk_of_primary,
    fill_disk_of_standby,
    lose_primary_with_full_witness,
    lose_both_with_full_witness,
    lose_primary_with_broken_replication,
)
REDIS_ROUNDS = (switch_as_full_disk_rejects_writes,)


@pytest.mark.slow
@pytest.mark.timeout(0 if 'ROUNDS' in os.environ else 1800)
@pytest.mark.parametrize('kind', ['redis', 'mariadb'])
def test_soak(use_cluster, kind):
    """Runs the rounds in a random order, by default each of them once. ONLY is a regular expression
    that selects rounds by name.
    """
    rounds = [
        run
        for run in ROUNDS + (REDIS_ROUNDS if kind == 'redis' else ())
        if re.search(os.environ.get('ONLY', ''), run.__name__)
    ]
    rng = random.Random(int(os.environ.get('SEED', '1')))
    count = int(os.environ.get('ROUNDS', len(rounds)))
    pending = collections.deque()
    c = make_cluster(use_cluster, kind)
    c.make_disks()
    roles = c.start_load()
    for number in range(count):
        if not pending:
            pending.extend(rng.sample(rounds, len(rounds)))
        run, began = pending.popleft(), time.monotonic()
        print(f'round {number + 1}: {run.__name__}', end='', flush=True)
        run(c, *roles)
        roles = c.settle()
        print(f', {time.monotonic() - began:.0f} s', flush=True)
    report(f'{kind}: {count} rounds, none of {len(c.writer.acknowledged)} acknowledged writes lost')


@pytest.mark.slow
@pytest.mark.parametrize('kind', ['redis', 'mariadb'])
def test_hung_server_is_killed(use_cluster, kind):
    c = make_cluster(use_cluster, kind)
    primary, standby = c.start_load()
    for run in (hang_standby, hang_primary, switch_as_primary_hangs):
        run(c, primary, standby)
        primary, standby = c.settle()
    with c.hung_server(standby):
        c.cli(WITNESS, 'group', 'stop', 'app', '--wait')


@pytest.mark.slow
def test_no_failover_while_a_hung_disk_keeps_the_primary_from_exiting(use_cluster):
    c = make_cluster(use_cluster, 'redis', 'start_timeout = "20s"; stop_timeout = "10s";')
    c.make_disks()
    primary, standby = c.start_load()
    with c.outage(data_disk.frozen, primary):
        c.says(WITNESS, f'did not stop on {primary}')
        assert not c.writer.write_to(standby)
    c.settle()


@pytest.mark.slow
@pytest.mark.parametrize('kind, fault', [('redis', 'full'), ('mariadb', 'frozen')])
def test_failing_writes_are_reported(use_cluster, kind, fault):
    c = make_cluster(use_cluster, kind)
    c.make_disks()
    primary, _ = c.start_load()
    if kind == 'redis':
        assert c.ask(primary, 'config', 'set', 'appendfsync', 'everysec') == 'OK'
    with contextlib.ExitStack() as stack:
        # Freeze between two writes. In the middle of one, the standby could appear to lag.
        with c.writer.paused:
            stack.enter_context(getattr(data_disk, fault)(c.disk(primary)))
            failures = c.writer.failures
        c.until('writes to fail', lambda: c.writer.failures > failures + 5)
        c.wait_outage_reported()


@pytest.mark.slow
def test_mariadb_primary_returns_after_a_crash_on_a_full_disk(use_cluster):
    c = make_cluster(use_cluster, 'mariadb')
    c.make_disks()
    primary, _ = c.start_load()
    with c.outage(data_disk.full, primary):
        c.wait_outage_reported()
        c.kill_server(primary)
    c.settle()


# Keeps Redis computing for 20 s, which is longer than an idle server may be silent.
BUSY_SCRIPT = """local last = redis.call('time')[1] + 20
while redis.call('time')[1] + 0 < last do end return 'done'"""


@pytest.mark.slow
def test_busy_server_is_not_killed(use_cluster):
    c = make_cluster(use_cluster, 'redis', 'hang_timeout = "5s";')
    primary, standby = c.start_load()
    pid = c.server_pid(primary)
    os.setpriority(os.PRIO_PROCESS, pid, 19)
    assert c.ask(primary, 'config', 'set', 'busy-reply-threshold', '0') == 'OK'
    socket = f'{c.home(primary)}/run/redis.sock'
    with subprocess.Popen(
        ['redis-cli', '-s', socket, 'eval', BUSY_SCRIPT, '0'], stdout=subprocess.PIPE
    ) as client:
        c.says_silent(primary)
        assert client.stdout.read() == b'done\n'
    assert c.settle() == (primary, standby) and c.server_pid(primary) == pid


@pytest.mark.slow
def test_slow_server_is_not_killed(use_cluster):
    """The server misses the timeout of every check, but answers within hang_timeout."""
    c = make_cluster(use_cluster, 'redis', 'hang_timeout = "15s";')
    primary, standby = c.start_load()
    pid = c.server_pid(primary)
    for _ in range(4):
        os.kill(pid, signal.SIGSTOP)
        time.sleep(7)
        os.kill(pid, signal.SIGCONT)
        assert c.ask(primary, 'ping') == 'PONG'
    assert c.settle() == (primary, standby) and c.server_pid(primary) == pid


@pytest.mark.slow
@pytest.mark.parametrize('kind', ['redis', 'mariadb'])
def test_primary_leaves_a_dead_client_port(use_cluster, kind):
    """The names of the nodes, by which the agents replicate, resolve to the second link."""
    c = make_cluster(use_cluster, kind, links=2)
    hosts = Path(c.dir, 'hosts')
    hosts.write_text(hosts.read_text().replace('10.90.', '10.91.'))
    primary, standby = c.start_load()
    began = time.monotonic()
    c.set_forwarding(primary, 0, False)
    c.serving(WITNESS, [standby])
    port_ms = (time.monotonic() - began) * 1000
    c.set_forwarding(primary, 0, True)
    assert c.settle() == (standby, primary)
    began = time.monotonic()
    c.cli(WITNESS, 'group', 'move', 'app', primary, '--wait')
    move_ms = (time.monotonic() - began) * 1000
    report(f'dead client port: {port_ms:.0f} ms, planned move: {move_ms:.0f} ms')
    check_duration(port_ms, 2 * move_ms + 2000, 'the detection of the dead port, and the move')


@pytest.mark.slow
@pytest.mark.parametrize('kind', ['redis', 'mariadb'])
def test_replication_over_a_dead_client_port_loses_no_write(use_cluster, kind):
    c = make_cluster(use_cluster, kind, links=2)
    primary, standby = c.start_load()
    c.set_forwarding(primary, 0, False)
    c.until('the stop', lambda: c.group(WITNESS, 'app')['current'] != primary)
    c.until(
        'the end of the start',
        lambda: c.has_address(standby) or c.events(standby, 'resource-start-failed'),
    )
    report(f'the standby {"serves" if c.has_address(standby) else "has refused"}')
    c.set_forwarding(primary, 0, True)
    c.settle()


@pytest.mark.slow
@pytest.mark.parametrize('kind', ['redis', 'mariadb'])
def test_stalled_server_is_not_killed_under_a_timeout_ratio(use_cluster, kind):
    c = make_cluster(use_cluster, kind, 'hang_timeout = "5s";')
    c.make_disks()
    primary, standby = c.start_load()
    pid = c.server_pid(primary)
    c.cli(WITNESS, 'timeouts', 'set', '10', '2m', '--wait')
    with data_disk.frozen(c.disk(primary)):
        time.sleep(8)  # the length of a snapshot
    os.kill(pid, signal.SIGSTOP)
    time.sleep(12)
    os.kill(pid, signal.SIGCONT)
    assert c.settle() == (primary, standby) and c.server_pid(primary) == pid


@pytest.mark.slow
def test_hung_primary_is_spared_without_replica_and_in_maintenance(use_cluster):
    c = make_cluster(use_cluster, 'redis', 'hang_timeout = "5s";')
    primary, standby = c.start_load()
    pid = c.server_pid(primary)

    def hang_and_recover():
        os.kill(pid, signal.SIGSTOP)
        c.says_silent(primary)
        time.sleep(10)  # Nothing must happen, so there is no condition to wait for.
        os.kill(pid, signal.SIGCONT)
        c.repair_replication(standby)
        assert c.settle() == (primary, standby) and c.server_pid(primary) == pid

    c.break_replication(standby)
    c.says(WITNESS, f'replication from node {primary} is down')
    hang_and_recover()
    c.cli(WITNESS, 'maintenance', 'on', '--node', primary, '--wait')
    hang_and_recover()


@pytest.mark.slow
def test_hung_primary_without_replica_is_restarted_in_the_end(use_cluster):
    c = make_cluster(use_cluster, 'redis', 'start_timeout = "20s"; stop_timeout = "10s";')
    primary, standby = c.start_load()
    c.lose(standby)
    with c.hung_server(primary):
        c.says_silent(primary)
    c.wait_written()
    assert not c.missing_on(primary)


@pytest.mark.slow
def test_redis_snapshot_goes_back_in_time(use_cluster):
    """With Debian's default persistence, a crashed primary restarts from an old snapshot."""
    c = make_cluster(use_cluster, 'redis')
    sh('sed', '-i', '/^append/d', f'{c.dir}/redis.conf')
    restart_group(c, *c.start_load())
    primary, standby = c.settle()
    c.wait_recorded()
    crash_primary(c, primary, standby)
    check(c.settle() == (standby, primary), 'the intact replica must take over')
    # The only intact replica is down. The replica that has lost recent writes must not be promoted.
    c.ask(standby, 'save')
    c.lose(primary)
    c.wait_written()
    c.wait_recorded()
    c.kill_server(standby)
    c.says(WITNESS, f'lacks writes that node {standby} acknowledged')
    c.tool(standby, 'promote', 'db', '--accept-data-loss')
    c.serving(WITNESS, [standby])


@pytest.mark.slow
def test_mariadb_replayed_transactions_survive_a_move(use_cluster):
    """Replayed transactions keep another server's ID, so gtid_current_pos ignores them."""
    c = make_cluster(use_cluster, 'mariadb')
    switch(c, *c.start_load())  # gtid_slave_pos then names a write of the standby.
    primary, standby = c.settle()
    with c.idle(standby):
        # Packet loss stalls the replication, while both of its threads keep running.
        chain = 'chain input { type filter hook input priority 0; tcp sport 3306 drop; }'
        c.run_in(standby, 'nft', f'table ip stall {{ {chain}; }}')
        replayed = range(10**6, 10**6 + 20)
        rows = ''.join(f'insert into d.numbers values ({n});' for n in replayed)
        assert c.sql(primary, f'set server_id = 77; {rows}') is not None
        c.writer.acknowledged += replayed
        c.try_command('group', 'move', 'app', standby, '--wait')
        assert not c.missing_on(c.serving(WITNESS))
        c.run_in(standby, 'nft', 'delete table ip stall')
        c.until('the rows', lambda: not c.missing_on(standby))
        c.wait_in_sync()
        # The manual's step, without which the former primary cannot rejoin.
        assert c.sql(primary, 'set global gtid_slave_pos = @@gtid_binlog_pos') is not None
        switch(c, primary, standby)
    assert c.settle() == (standby, primary)


@pytest.mark.slow
def test_mariadb_is_read_only_and_waits_only_for_connected_replicas(use_cluster):
    c = make_cluster(use_cluster, 'mariadb')
    primary, standby = c.start_load()

    def counter(node, name):
        return int(c.sql(node, f"show status like 'Rpl_semi_sync_master_{name}'")[1])

    assert c.sql(standby, 'select @@rpl_semi_sync_slave_kill_conn_timeout') == ['1']
    with c.idle(standby):
        c.lose(primary)
    c.serving(WITNESS, [standby])
    c.wait_written()
    assert counter(standby, 'no_times') == 0, 'a commit waited for the absent replica'
    options = Path(c.home(primary), 'my.cnf')
    complete = options.read_text()
    options.write_text(complete.replace('read_only = 1', ''))
    c.boot(primary)
    c.says(WITNESS, 'set read_only = 1')
    assert c.sql(primary, 'select 1') is None
    options.write_text(complete)
    assert c.settle() == (standby, primary)
    before = counter(standby, 'yes_tx')
    c.until('semi-synchronous commits', lambda: counter(standby, 'yes_tx') > before)


@pytest.mark.parametrize(
    'options, arguments, accepted',
    [
        ('[mysqld]\nread_only = 1', '', True),
        ('[mariadb]\nread-only', '', True),
        ('[server]\nloose_read_only = On', '', True),
        ('[mysqld]', '--read-only', True),
        ('[mysqld]\ninnodb_read_only = 1', '', False),
        ('[client]\nread_only = 1', '', False),
        ('[mysqld]\nread_only = 1\nread_only = 0', '', False),
        ('[mysqld]\nread_only = 1', '--skip-read-only', False),
    ],
)
def test_mariadb_option_file(tmp_path, options, arguments, accepted):
    require_dependency('databases')
    (tmp_path / 'my.cnf').write_text(f'{options}\n')
    result = sh(
        'env',
        f'OCF_RESKEY_config={tmp_path}/my.cnf',
        f'OCF_RESKEY_additional_parameters={arguments}',
        str(Path(__file__).parents[2] / 'agent/drivers/ocf/holdfast-hook-mariadb'),
        'before-start',
        check=False,
    )
    assert (result.returncode == 0) == accepted, result.stdout + result.stderr


@pytest.mark.parametrize(
    'applied, logged, history, expected',
    [
        ('', '', '', 'none'),
        ('0-2-50', '', '', '0-2:50'),
        ('0-2-50', '0-1-9', '0-1-9', '0-2:50'),
        ('0-2-50', '0-1-100', '0-1-100', '0-1:100'),
        ('0-2-50', '0-2-50', '0-1-9,0-2-50', '0-2:50'),
        ('0-2-50', '0-7-120', '0-1-100,0-7-120', '0-7:120'),
        ('0-2-50', '0-7-20', '0-1-9,0-7-20', '0-2:50 0-7:20'),
        ('0-2-50,3-2-8', '0-1-100,5-7-2', '0-1-100,5-7-2', '0-1:100 3-2:8 5-7:2'),
        ('0-2-50', '0-2-30', '0-1-100,0-2-30', 'unknown'),
    ],
)
def test_mariadb_position(tmp_path, applied, logged, history, expected):
    client = tmp_path / 'client'
    client.write_text(
        f'#!/bin/sh\necho "log_bin: 1\nserver_id: 1\napplied: {applied}\nlogged: {logged}\n'
        f'history: {history}"\n'
    )
    client.chmod(0o755)
    script = Path(__file__).parents[2] / 'agent/drivers/ocf/holdfast-replication-mariadb'
    words = sh('env', f'OCF_RESKEY_client_binary={client}', str(script)).stdout.split()
    assert sorted(w[9:] for w in words if w.startswith('position=')) == expected.split()


# ---- an agent for which Holdfast ships no check ----

AGENT = """#!/bin/sh
cd "$OCF_RESKEY_home" || exit 7
case $1 in
start) echo 0 >role; crm_master -l reboot -v 1 ;;
promote) echo 8 >role ;;
demote) [ ! -e hang ] || sleep 1000; echo 0 >role ;;
stop) rm -f role hang ;;
monitor)
    [ ! -e note ] || ! crm_attribute -l forever -n note -v "$(cat note)" || rm note
    exit "$(cat role || echo 7)" ;;
esac
"""


class CustomAgent(DatabaseMixin, Cluster):
    def prepare(self, keys):
        os.mkdir(f'{self.dir}/provider')
        write_text(f'{self.dir}/provider/custom', AGENT)
        os.chmod(f'{self.dir}/provider/custom', 0o755)
        self.serve(HOSTS, 'custom', home=self.here)
        self.groups = self.groups.replace('monitor_interval', f'{keys} monitor_interval')
        return self

    def own_mounts(self, node):
        provider = f'mount --bind {self.dir}/provider /usr/lib/ocf/resource.d/heartbeat;'
        return provider + super().own_mounts(node)

    def prepare_with_check(self):
        self.prepare(f'replication_check = [ "{shutil.which("cat")}", "{self.here}/position" ];')
        for node in HOSTS:
            self.set_output(node, 'position=log:5 link=up')

    def set_output(self, node, text):
        write_text(f'{self.home(node)}/new', text)
        os.rename(f'{self.home(node)}/new', f'{self.home(node)}/position')

    def cut_channel(self, node):
        """Breaks the node's TCP connections to the other daemons. Heartbeats continue."""
        rules = ' '.join(f'tcp {end} 7411 reject with tcp reset;' for end in ('dport', 'sport'))
        chain = f'chain input {{ type filter hook input priority 0; {rules} }}'
        self.run_in(node, 'nft', f'table inet channel {{ {chain}; }}')

    def repair_channel(self, node):
        self.run_in(node, 'nft', 'delete table inet channel')

    def start_pair(self):
        self.up()
        primary = self.serving(WITNESS)
        standby = HOSTS[primary == HOSTS[0]]
        self.until('a standby', lambda: self.values(standby).get(f'reboot/{standby}/@follows'))
        return primary, standby


@pytest.mark.slow
def test_unverified_clone_and_hanging_demotion(use_cluster):
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s'))
    c.prepare('stop_timeout = "12s";')
    primary, standby = c.start_pair()
    c.says(WITNESS, 'replication is not verified')
    for command in (('group', 'move', 'app'), ('node', 'stop', primary, '--yes')):
        refused = c.cli(WITNESS, *command, check=False)
        check(refused.returncode and 'not verified' in refused.stderr, refused.stderr)
    write_text(f'{c.home(primary)}/hang', '')
    move = ('group', 'move', 'app', standby, '--force')
    c.until('the move', lambda: c.cli(WITNESS, *move, check=False).returncode == 0)
    c.serving(WITNESS, [standby])
    failures = [e for e in c.events(primary) if 'stop-failed' in e['name']]
    check(not failures, f'the instance must be stopped within stop_timeout: {failures}')


def test_restart_is_refused_while_a_replica_is_in_maintenance(use_cluster):
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s')).prepare('')
    _, standby = c.start_pair()
    c.until('the instance', lambda: standby in c.status(WITNESS)['resources'][0]['standby'])
    c.cli(WITNESS, 'maintenance', 'on', '--node', standby)
    for kind, name in (('group', 'app'), ('resource', 'db')):
        refused = c.cli(WITNESS, kind, 'restart', name, '--timeout', '5', check=False)
        check(f'maintenance off --node {standby}' in refused.stderr, refused.stderr)


@pytest.mark.slow
def test_custom_replication_check(use_cluster):
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s'))
    c.prepare_with_check()
    c.set_output('n1', 'position=log:5 link=up')
    c.set_output('n2', 'position=log:7 link=up')
    check(c.start_pair() == ('n2', 'n1'), 'the newer replica must be promoted')
    c.says(WITNESS, 'the replica lags behind node n2')
    c.set_output('n1', 'all is well')
    c.says(WITNESS, 'printed no valid position')
    c.set_output('n1', 'position=log:7 link=up')
    c.until('n1 to be in sync', lambda: c.group(WITNESS, 'app')['standbys_in_sync'])
    # The replication position of the running primary moves backwards.
    c.set_output('n2', 'position=log:6 link=up')
    c.serving(WITNESS, ['n1'])


@pytest.mark.slow
def test_failover_needs_no_channel_to_the_witness(use_cluster):
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s'))
    c.prepare_with_check()
    primary, standby = c.start_pair()
    c.wait_in_sync()
    c.cut_channel(WITNESS)
    c.lose(primary)
    c.serving(WITNESS, [standby])


def test_standby_that_misses_a_write_of_the_agent_is_not_promoted(use_cluster):
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s')).prepare('')
    primary, standby = c.start_pair()
    c.wait_eligible_standby(standby)

    def write_note(text):
        write_text(f'{c.home(primary)}/new', text)
        os.rename(f'{c.home(primary)}/new', f'{c.home(primary)}/note')
        c.until('the write', lambda: not os.path.exists(f'{c.home(primary)}/note'))

    c.cut_channel(standby)
    write_note('first')
    assert c.values(WITNESS)['in-sync'] == primary
    c.repair_channel(standby)
    c.until('it to rejoin', lambda: standby in c.values(WITNESS)['in-sync'])
    c.cut_channel(standby)
    write_note('second')
    c.lose(primary)
    c.says(WITNESS, f'its data is older than that of node {primary}')
    assert not c.has_address(standby)


def test_standby_with_an_old_position_record_is_not_promoted(use_cluster):
    """No member but the primary receives the position, so only the core's record reveals it."""
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s'))
    c.prepare_with_check()
    primary, standby = c.start_pair()
    c.wait_in_sync()
    c.cut_channel(primary)
    c.set_output(primary, 'position=log:9')
    waiting = f'waiting for node {primary}, which may have newer replication state'
    c.says(WITNESS, waiting)
    c.lose(primary)
    c.wait_members(WITNESS, [standby, WITNESS])
    c.says(WITNESS, waiting)
    c.repair_channel(primary)
    c.boot(primary)
    assert c.serving(WITNESS) == primary


def test_recorded_position_does_not_return_to_its_history(use_cluster):
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s'))
    c.prepare_with_check()
    primary, standby = c.start_pair()

    def wait_record(text):
        c.until(text, lambda: c.values(WITNESS)['forever//@acknowledged'] == f'{primary} {text}')

    c.set_output(primary, 'position=next:9 history=log:5')
    wait_record('running position=next:9 history=log:5')
    c.set_output(primary, 'position=log:5 history=next:9')
    wait_record('outdated position=next:9 history=log:5')
    c.until('no standby in sync', lambda: not c.group(WITNESS, 'app')['standbys_in_sync'])
    for node in (standby, primary):
        c.set_output(node, 'position=next:10 link=up')
    c.wait_in_sync()


@pytest.mark.slow
def test_failing_check_in_maintenance_prevents_failover(use_cluster):
    """The replica contains the last record, but the primary may be far ahead of it (G83)."""
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s'))
    c.prepare_with_check()
    primary, standby = c.start_pair()
    c.cli(WITNESS, 'maintenance', 'on', '--node', primary, '--wait')
    for output in ('position=log:4', 'access denied'):
        c.set_output(primary, 'position=log:5')
        c.wait_in_sync()
        c.set_output(primary, output)
        c.until('no standby in sync', lambda: not c.group(WITNESS, 'app')['standbys_in_sync'])
    c.until(
        'the witness to have the outdated record',
        lambda: c.values(WITNESS)['forever//@acknowledged'] == f'{primary} outdated position=log:5',
    )
    c.lose(primary)
    c.says(WITNESS, f'may lack writes that node {primary} acknowledged')
    assert not c.has_address(standby)
    c.set_output(primary, 'position=log:9')
    c.cli(WITNESS, 'maintenance', 'off', '--node', primary)
    c.boot(primary)
    c.serving(WITNESS, [primary])


@pytest.mark.slow
@pytest.mark.parametrize('checked', [True, False])
def test_restored_clone_waits_for_choice_of_primary(use_cluster, checked):
    """Nothing is promoted after a restore (BK8), and failovers work again after the choice."""
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s'))
    if checked:
        c.prepare_with_check()
    else:
        c.prepare('')
    c.start_pair()
    back_up(c)
    lose_all_nodes(c)
    rebuild(c)
    c.says(WITNESS, 'restored from a backup and may be stale')
    assert not c.address_owners()
    c.tool('n2', 'promote', 'db', '--accept-data-loss')
    assert c.serving(WITNESS) == 'n2'
    c.wait_eligible_standby('n1')
    c.lose('n2')
    c.serving(WITNESS, ['n1'])


def test_restored_primary_waits_although_the_witness_names_it(use_cluster):
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s')).prepare('')
    primary, standby = c.start_pair()
    back_up(c)
    c.lose(standby)
    c.wait_behind(WITNESS, standby)
    c.lose(primary)
    c.ip(primary, 'link set eth0 down')
    restore(c, primary, '--force')
    for node in HOSTS:
        c.boot(node)
    c.says(WITNESS, 'restored from a backup and may be stale')
    assert not c.has_address(primary)


def test_clone_waits_after_all_records_are_lost(use_cluster):
    c = use_cluster(CustomAgent(witnesses=[WITNESS], detection='1s')).prepare('')
    primary, _ = c.start_pair()
    for node in reversed(c.names):
        c.lose(node)
    for node in c.names:
        for path in Path(c.dir, node, 'state').iterdir():
            if path.is_file() and not path.name.startswith('ocf-'):
                path.unlink()
        c.boot(node)
    c.says(WITNESS, 'the newest replication state is missing')
    assert not c.address_owners()
    c.tool(primary, 'promote', 'db', '--accept-data-loss')
    assert c.serving(WITNESS) == primary
