# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests a Redis primary that outlasts its lease, with a watchdog (docs/design/parking.md, L42)."""
import concurrent.futures
import contextlib
import os
import shutil
import signal
import socket
import time

import pytest

import ledger
from lib import VIP, report, require_dependency, sh
from test_ocf_promotable import RedisCluster, config_group, write_text
from test_verified_stop import SystemdNode, require_logind
from test_watchdog import WATCHDOG_CONFIG, FakeWatchdog

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

GUIDE_KEYS = 'park_timeout = "1m"; failover_delay = "3s";'


@contextlib.contextmanager
def watched_redis(has_filter=True, keys=GUIDE_KEYS):
    """Yields the cluster, its primary and its replica. No watchdog may expire meanwhile."""
    with RedisCluster(witnesses=['n3']) as c, contextlib.ExitStack() as cleanup:
        c.prepare(['n1', 'n2'])
        c.has_bpffs = has_filter
        c.groups = c.groups.replace('accept_split_brain_risk = true;', '')
        c.groups = c.groups.replace('name = "app";', f'name = "app"; {keys}')
        c.extra = 'lease_margin = "10100ms";'
        c.agent = WATCHDOG_CONFIG.format('/dev/null', 5)
        c.up(start=False)
        devices = {node: FakeWatchdog(c, node) for node in c.names}
        for node, device in devices.items():
            cleanup.callback(device.end)
            c.agent = WATCHDOG_CONFIG.format(device.path, 5)
            c.write_config(node)
            c.start(node)
        cleanup.callback(c.kill_all_processes)
        primary = c.serving('n3')
        replica = 'n2' if primary == 'n1' else 'n1'
        c.put('first', replica)
        c.wait_eligible_standby(replica)
        yield c, primary, replica
        assert not any(device.all('reset') for device in devices.values())


def connect(c, namespace, address, timeout):
    def work():
        ledger.enter_netns(c.ns(namespace))
        return socket.create_connection((address, 6379), timeout)

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(work).result()


def connect_to_unix_socket(c, node):
    path = c.ask(node, 'config', 'get', 'unixsocket').split()[-1].replace('/var/run/', '/run/')
    connection = socket.socket(socket.AF_UNIX)
    connection.settimeout(2)
    connection.connect(f'/proc/{c.agents[node].pid}/root{path}')
    return connection


def write(connection):
    connection.sendall(b'SET open yes\r\n')
    return connection.recv(100)


def run_id(c, node):
    return next(line for line in c.ask(node, 'info', 'server').split() if 'run_id' in line)


def pause(c, node, seconds):
    """Blocks the node too, because its kernel would otherwise keep its lease."""
    pids = list(map(int, sh('ip', 'netns', 'pids', c.ns(node)).stdout.split()))
    for number, wait in (signal.SIGSTOP, seconds), (signal.SIGCONT, 0):
        c.block(node, number == signal.SIGSTOP)
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)
        time.sleep(wait)


def check_redundancy(c, key, replica):
    c.put(key, replica)
    c.wait_eligible_standby(replica)
    c.wait_in_sync()


def test_primary_continues_after_outages_and_a_pause():
    with watched_redis() as (c, primary, replica), connect(c, 'c', VIP, 30) as connection:
        server = run_id(c, primary)
        for seconds in 1, 5, 30:
            for node in c.names:
                c.block(node)
            time.sleep(seconds)
            for node in c.names:
                c.block(node, False)
            since = time.monotonic()
            assert write(connection) == b'+OK\r\n'
            report(f'writes resume {time.monotonic() - since:.1f} s after {seconds} s')
            check_redundancy(c, f'outage-{seconds}', replica)
        pause(c, primary, 2)
        since = time.monotonic()
        assert write(connection) == b'+OK\r\n'
        report(f'writes resume {time.monotonic() - since:.1f} s after the pause')
        check_redundancy(c, 'pause', replica)
        assert run_id(c, primary) == server and not c.events(primary, 'group-stopping')
        # The replica may not have noticed the pause yet, and is then out of sync for a moment.
        move = ('n3', 'group', 'move', 'app', replica, '--wait')
        c.until('the switchover', lambda: c.cli(*move, check=False).returncode == 0)
        assert c.ask(None, 'get', 'pause') == 'yes'


def test_replaced_primary_accepts_no_write():
    with watched_redis() as (c, old, new), connect(c, old, c.address(old, 0), 2) as local:
        assert write(local) == b'+OK\r\n'
        server = run_id(c, old)
        unix = connect_to_unix_socket(c, old)
        assert write(unix) == b'+OK\r\n'
        c.block(old)
        c.serving('n3', [new])
        assert c.group(old, 'app')['parked']
        with pytest.raises(TimeoutError):
            write(local)
        unix.sendall(b'SET lost yes\r\n')
        with pytest.raises(TimeoutError):
            unix.recv(100)
        c.until('a write', lambda: c.ask(None, 'set', 'later', 'yes') == 'OK')
        c.block(old, False)
        since = time.monotonic()
        c.until('the stop', lambda: c.events(old, 'group-offline'))
        assert time.monotonic() - since < 25  # A demotion would hang for 30 s.
        with unix, contextlib.suppress(ConnectionResetError):
            assert unix.recv(100) == b''
        check_redundancy(c, 'returned', old)
        assert run_id(c, old) != server and not c.events(old, 'group-unparked')  # G74


def test_primary_saves_its_memory_at_park_timeout():
    with watched_redis(keys='park_timeout = "4s"; failover_delay = "3s";') as (c, old, _):
        assert c.ask(old, 'config', 'set', 'save', '3600 1') == 'OK'
        c.put('in-memory')
        dump = '/'.join(c.ask(old, 'config', 'get', k).split()[-1] for k in ('dir', 'dbfilename'))
        for node in c.names:
            c.block(node)
        c.until('the stop', lambda: c.events(old, 'group-offline'))
        with open(f'/proc/{c.agents[old].pid}/root{dump}', 'rb') as file:
            assert b'in-memory' in file.read()
        for node in c.names:
            c.block(node, False)
        c.serving('n3')
        assert c.ask(None, 'get', 'in-memory') == 'yes'


def test_primary_without_a_filter_is_promoted_again_in_place():
    with watched_redis(has_filter=False) as (c, primary, replica):
        server = run_id(c, primary)
        pause(c, primary, 2)
        since = time.monotonic()
        c.wait('the demotion', lambda: c.events(primary, 'group-stopping'))
        c.put('resumed')
        report(f'writes resume {time.monotonic() - since:.1f} s after the pause')
        check_redundancy(c, 'pause', replica)
        assert c.serving('n3') == primary and run_id(c, primary) == server
        assert not c.events(primary, 'group-parked')


@pytest.mark.parametrize('keys, cgroup', [('', 'session-'), (GUIDE_KEYS, 'db')])
def test_server_stays_in_the_filtered_cgroup(use_cluster, keys, cgroup):
    """The agent calls su(1), whose PAM module normally moves the server into a login session."""
    require_dependency('databases')
    require_logind()
    c = SystemdNode()
    os.chmod(c.dir, 0o711)
    os.symlink(shutil.which('redis-check-rdb'), f'{c.dir}/redis-server')
    write_text(f'{c.dir}/redis.conf', 'dir /run/redis\n')
    parameters = config_group(
        bin=f'{c.dir}/redis-server', config=f'{c.dir}/redis.conf', user='nobody'
    )
    c.groups = (
        f'( {{ name = "app"; {keys} resources = ( {{ type = "ocf"; name = "db"; clone = true; '
        f'agent = "heartbeat:redis"; parameters = {parameters}; }} ); }} )'
    )
    use_cluster(c.up())
    servers = c.wait('the server', lambda: c.processes_named('redis-server *:6379'))
    assert all(name.startswith(cgroup) for name in servers.values()), servers
