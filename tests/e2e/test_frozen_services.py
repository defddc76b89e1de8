# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a parked service does nothing, and that isolation restricts no service while its node
has a lease (docs/design/parking.md, L44). The cluster is the README's.
"""
import time

import pytest

from readme_cluster import ReadmeCluster

pytestmark = [pytest.mark.root, pytest.mark.netns]

# Stands for a worker that hands each job to a local relay. It would also do so at its stop.
WORKER = """import os, signal, socket, sys, time
def hand_over(text):
    with open('/run/relay', 'a') as relay:
        relay.write(f'{text}\\n')
signal.signal(signal.SIGTERM, lambda *_: sys.exit(hand_over('last words')))
systemd = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
while True:
    hand_over(os.getpid())
    if 'NOTIFY_SOCKET' in os.environ:
        systemd.sendto(b'WATCHDOG=1', os.environ['NOTIFY_SOCKET'])
    time.sleep(0.05)
"""
RUN_WORKER = 'ExecStart=/usr/bin/python3 -IS /usr/local/worker\nRestart=always\nRestartSec=0'


class Workers(ReadmeCluster):
    def add_worker(self, lines='', options=''):
        """Returns the node that runs the worker, and the other one."""
        for node in self.daemons:
            self.write(node, '/usr/local/worker', WORKER)
        self.install_unit(f'{RUN_WORKER}\n{lines}')
        self.run('n1', f'holdfast service add app --check none --local-data --yes {options}')
        self.wait_healthy()
        owner = self.group('n1', 'app')['current']
        self.wait_working(owner)
        return owner, 'n2' if owner == 'n1' else 'n1'

    def jobs(self, node):
        relay = self.path(node, '/run/relay')
        return relay.read_text().splitlines() if relay.exists() else []

    def wait_working(self, node):
        count = len(self.jobs(node))
        self.wait(f'a job on {node}', lambda: len(self.jobs(node)) > count)

    def park(self, owner, nodes):
        """Returns the jobs that the owner has handed over until it was frozen. The owner is
        blocked last, because the others would replace it if they still had each other."""
        for node in sorted(nodes, key=lambda node: node == owner):
            self.block(node)
        self.wait('parking', lambda: self.group(owner, 'app')['parked'])
        self.wait('a second without a job', lambda: self.is_idle(owner), limit=15)
        return self.jobs(owner)

    def is_idle(self, node):
        before = self.jobs(node)
        time.sleep(1)
        return self.jobs(node) == before

    def reconnect(self, owner):
        for node in sorted(self.names, key=lambda node: node != owner):
            self.block(node, False)
        self.wait_healthy()


@pytest.fixture
def c(use_cluster):
    return use_cluster(Workers()).set_up()


def test_parked_service_waits_and_never_acts_after_its_replacement(c):
    owner, other = c.add_worker('WatchdogSec=3s')
    pid = c.main_pid(owner)
    jobs = c.park(owner, c.names)
    time.sleep(3)  # longer than the unit's watchdog
    assert c.jobs(owner) == jobs
    c.reconnect(owner)
    c.wait_working(owner)
    assert c.main_pid(owner) == pid and not c.events(owner, 'group-stopping')
    c.run(owner, f'grep "/app.service$" /proc/{pid}/cgroup')

    jobs = c.park(owner, [owner])
    c.wait_working(other)
    c.reconnect(owner)
    assert c.jobs(owner) == jobs and not c.main_pid(owner)
    assert c.events(owner, 'stop-forced')
    c.run(other, f'holdfast group move app {owner}')
    c.wait_working(owner)


@pytest.mark.slow
def test_service_is_not_thawed_at_park_timeout(c):
    owner, other = c.add_worker()
    c.run('n1', 'holdfast set app park_timeout=6s --yes')
    jobs = c.park(owner, [owner])
    c.wait('the stop', lambda: c.events(owner, 'group-offline'))
    assert c.jobs(owner) == jobs and not c.main_pid(owner)


@pytest.mark.slow
def test_next_daemon_does_not_thaw_the_service(c):
    owner, other = c.add_worker()
    jobs = c.park(owner, [owner])
    c.run(owner, 'systemctl kill --kill-whom=main --signal=KILL holdfast')
    c.wait('the stop', lambda: not c.main_pid(owner))
    c.reconnect(owner)
    assert c.jobs(owner) == jobs


@pytest.mark.slow
def test_systemd_does_not_thaw_the_service(c):
    """Log rotation reloads a service, and systemd restarts one that the kernel has killed."""
    owner, other = c.add_worker('ExecReload=/bin/true')
    jobs = c.park(owner, c.names)
    c.run(owner, 'systemctl daemon-reload; systemctl reload --no-block app')
    assert c.is_idle(owner) and c.jobs(owner) == jobs
    c.run(owner, f'kill -KILL {c.main_pid(owner)}')
    c.wait('the next instance to be frozen', lambda: c.is_idle(owner), limit=15)
    c.reconnect(owner)
    c.wait_working(c.group('n1', 'app')['current'])


@pytest.mark.slow
def test_service_with_a_watchdog_is_frozen(c):
    c.add_watchdogs()
    c.run('n1', 'holdfast set cluster watchdog=true --yes')
    owner, other = c.add_worker()
    jobs = c.park(owner, [owner])
    c.wait_working(other)
    c.reconnect(owner)
    assert c.jobs(owner) == jobs


@pytest.mark.slow
def test_isolated_service_keeps_its_privileges(c):
    """sendmail depends on a set-group-ID program, and arping on a capability and a packet socket.
    """
    packet_socket = 'import socket; socket.socket(socket.AF_PACKET, socket.SOCK_RAW)'
    for node in c.daemons:
        c.run(
            node,
            'install -m 2755 -g mail /usr/bin/id /usr/local/drop\n'
            'install /usr/bin/python3 /usr/local/raw; setcap cap_net_raw=ep /usr/local/raw\n'
            'install -m 666 /dev/null /run/relay',
        )
    c.add_worker(
        'User=nobody\nExecStartPre=sh -c "/usr/local/drop -gn | grep -x mail"\n'
        f'ExecStartPre=/usr/local/raw -c "{packet_socket}"',
        '--isolate',
    )
