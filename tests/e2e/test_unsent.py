# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests what becomes of the data that a stopped service has left in the kernel (G99, G99a)."""
from pathlib import Path

import pytest

from lib import Cluster, sh

pytestmark = pytest.mark.root

SIZE = 200000
# The receiver keeps its window closed until the file "read" exists.
RECEIVER = """import os, socket, sys, time
s = socket.create_server(('::', int(sys.argv[2])), family=socket.AF_INET6, dualstack_ipv6=True)
s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
print('listening', flush=True)
connection = s.accept()[0]
while not os.path.exists(sys.argv[1] + '/read'):
    time.sleep(0.01)
print(len(connection.makefile('rb').read()), flush=True)
"""
SENDER = f"""import os, socket, sys, time
s = socket.create_connection((sys.argv[1], int(sys.argv[2])))
s.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, {SIZE})
s.sendall(bytes({SIZE}))
if sys.argv[3] == 'stay' and not os.fork():
    time.sleep(600)
"""
# Connects to one new neighbour after another, each of which is resolved after 30 ms.
CONNECTOR = """import socket, subprocess, time
ip = subprocess.Popen(['ip', '-batch', '-'], stdin=subprocess.PIPE, text=True)
for i in range(256, 1000):
    address = f'10.77.{i // 256}.{i % 256}'
    with socket.socket() as s:
        s.setblocking(False)
        s.connect_ex((address, 9))
        time.sleep(0.03)
        print(f'neigh replace {address} dev eth1 lladdr 2:0:0:0:0:1', file=ip.stdin, flush=True)
        print('failed' if s.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) else 'ok', flush=True)
"""


class Senders(Cluster):
    def create(self, address='10.91.0.254', keys='', fate='stay'):
        """Starts a service on n1 that sends to port 5001, over a link without heartbeats."""
        Path(self.dir, 'send').write_text(SENDER, encoding='ascii')
        self.heartbeat = [0]
        self.groups = f"""( {{ name = "g"; nodes = [ "n1" ]; autostart = false;
          accept_split_brain_risk = true; resources = ( {{ type = "exec"; name = "app"; {keys}
            start = [ "/usr/bin/python3", "{self.dir}/send", "{address}", "5001", "{fate}" ];
            stop = [ "/bin/true" ]; }} ); }} )"""
        self.up().listen(5001)
        self.wait('the start', lambda: self.command('start').returncode == 0)
        self.wait_group('n1', 'g')

    def command(self, verb):
        return self.cli('n1', 'group', verb, 'g', '--no-wait', check=False)

    def listen(self, port):
        self.spawn('c', ['python3', '-c', RECEIVER, self.dir, str(port)], str(port))
        self.wait_output(port, 'listening')

    def wait_output(self, port, text):
        self.wait(f'the output {text}', lambda: text in Path(self.dir, str(port)).read_text())

    def sockets(self, port):
        return self.run_in('n1', 'ss', '-Hnto', f'dport = {port}').stdout

    def wait_stopped(self):
        return self.wait('the stop', lambda: self.events('n1', 'resource-offline'))[0]['message']


@pytest.fixture(name='c')
def senders_fixture(use_cluster):
    return use_cluster(Senders(links=2, detection='2s'))


@pytest.mark.parametrize(
    'service',
    [('10.91.0.254', '', 'stay'), ('fd91::254', 'verify_stop = false;', 'exit')],
    ids=['running', 'ipv6-exited-unverified'],
)
def test_stop_discards_unsent_data_but_not_that_of_a_bystander(c, service):
    c.create(*service)
    c.listen(5002)
    c.run_in('n1', 'python3', f'{c.dir}/send', service[0], '5002', 'exit')
    c.cut('n1', 1)
    assert 'timer' in c.sockets(5001)
    c.command('stop')
    message = c.wait_stopped()
    assert 'discarded unsent data of 1 socket' in message
    assert ('terminated processes' in message) == (service[2] == 'stay')
    assert 'timer' not in c.sockets(5001)
    c.reconnect('n1', 1)
    Path(c.dir, 'read').touch()
    c.wait_output(5002, str(SIZE))


@pytest.mark.slow
def test_stop_waits_for_a_slow_receiver(c):
    c.create()
    c.command('stop')
    c.wait('the service to exit', lambda: 'ESTAB' not in c.sockets(5001))
    Path(c.dir, 'read').touch()
    assert 'discard' not in c.wait_stopped()
    c.wait_output(5001, str(SIZE))


def test_stop_drops_packets_that_wait_for_arp(c):
    c.create(keys='stop_timeout = "2s";')  # The wait for the receiver must not use this up.
    c.run_in('n1', 'sysctl', 'net.ipv4.neigh.eth1.mcast_solicit=600')
    c.run_in('n1', 'bash', '-c', 'echo >/dev/udp/10.91.0.77/9')
    assert 'INCOMPLETE' in c.ip('n1', 'neigh show 10.91.0.77').stdout
    c.command('stop')
    c.wait_stopped()
    assert 'INCOMPLETE' not in c.ip('n1', 'neigh show 10.91.0.77').stdout
    assert not c.events('n1', 'resource-timeout')


@pytest.mark.slow
def test_stop_spares_a_bystander_in_the_root_cgroup(c):
    root = sh('findmnt', '-fnt', 'cgroup2', '-o', 'TARGET').stdout.strip()
    if Path(root).stat().st_ino != 1:
        pytest.skip('the root cgroup is not visible')
    c.create(keys='stop_timeout = "2s";')
    c.listen(5002)
    c.run_in('n1', 'ss', '-Klt')  # A listener in the root cgroup would protect the bystander.
    send = f'ip netns exec {c.ns("n1")} python3 {c.dir}/send 10.91.0.254 5002 exit'
    sh('sh', '-ec', f'echo $$ >{root}/cgroup.procs; {send}')
    c.command('stop')
    assert 'of 1 socket' in c.wait_stopped()


@pytest.mark.slow
def test_stop_waits_for_the_slow_neighbour_of_a_bystander(c):
    c.create(keys='stop_timeout = "2s";')
    c.ip('n1', 'route add 10.77.0.0/16 dev eth1')
    c.spawn('n1', ['python3', '-c', CONNECTOR], '9')
    c.wait_output(9, 'ok')
    c.command('stop')
    c.wait_stopped()
    output = Path(c.dir, '9')
    size = output.stat().st_size
    c.wait('the pending attempt', lambda: output.stat().st_size > size)
    assert b'failed' not in output.read_bytes()
