# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the connections that an isolated service closes without a lease, before a delayed daemon
has frozen it (K18, K25)."""
import os
import signal
import socket
import time
from pathlib import Path

import pytest

from lib import EXIT_HOT_RESTART
from machines import Machines
from tcp_clients import TcpCluster

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

SIZE = 20000
LEASE_ENDED = 2  # seconds
# For each line "connect" or "close" in its FIFO, the service opens a connection, or writes to the
# connection and closes it. It hands a listener to the test, so no stop aborts its connections, as
# on a kernel without CONFIG_INET_DIAG_DESTROY.
SERVICE = f"""import os, socket, sys
directory, address, port = sys.argv[1:]
commands = open(os.open(f'{{directory}}/{{port}}.fifo', os.O_RDWR))
listener = socket.create_server(('127.0.0.1', 0))
with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as test:
    test.connect(f'{{directory}}/listeners')
    socket.send_fds(test, [b'x'], [listener.fileno()])
if os.fork():
    sys.exit()
for command in commands:
    if command == 'connect\\n':
        s = socket.create_connection((address, int(port)))
        s.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 10 * {SIZE})
    else:
        s.sendall(bytes({SIZE}))
        s.close()
"""
GROUPS = {'patient': ('10.90.0.254', 5001, '50s'), 'hasty': ('fd90::254', 5002, '3s')}
DOWNLOAD_SERVER = f"""import os, socket, time
s = socket.create_server(('', 8080))
while True:
    with s.accept()[0] as connection:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 10 * {SIZE})
        while not os.path.exists('/run/reply'):
            time.sleep(0.01)
        os.unlink('/run/reply')
        connection.sendall(bytes({SIZE}))
"""
UNIT_CLUSTER = """
cluster = { name = "c"; };
nodes = ( { name = "n1"; links = [ "10.0.0.1" ]; }, { name = "n2"; links = [ "10.0.0.2" ]; },
  { name = "n3"; links = [ "10.0.0.3" ]; witness = true; } );
groups = ( { name = "app"; park_timeout = "5m"; failover_delay = "50s"; resources = (
  { type = "fip"; name = "ip"; address = "10.0.0.100/24"; },
  { type = "systemd"; name = "unit"; unit = "app.service"; isolate_on_quorum_loss = true; } ); } );
"""


class Parked(TcpCluster):
    def own_mounts(self, node):
        return 'mount -t bpf bpf /sys/fs/bpf;'

    def create(self):
        Path(self.dir, 'service').write_text(SERVICE, encoding='ascii')
        self.sockets.append(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.sockets[-1].bind(f'{self.dir}/listeners')
        groups = []
        for name, (address, port, delay) in GROUPS.items():
            os.mkfifo(f'{self.dir}/{port}.fifo')
            groups.append(
                f"""{{ name = "{name}"; nodes = [ "n1", "n2" ]; failback = "manual";
  park_timeout = "5m"; failover_delay = "{delay}"; resources = (
  {{ type = "exec"; name = "{name}-app"; isolate_on_quorum_loss = true; stop = [ "/bin/true" ];
    start = [ "/usr/bin/python3", "{self.dir}/service", "{self.dir}", "{address}", "{port}" ];
  }} ); }}"""
            )
        self.groups = f'( {", ".join(groups)} )'
        self.up()
        for name in GROUPS:
            self.wait_group('n1', name)
            self.bring_home(name)
        return self

    def bring_home(self, name):
        if self.group('n1', name)['current'] != 'n1':
            self.cli('n1', 'group', 'move', name, 'n1', '--wait')
        self.wait_group('n1', name, current=['n1'])

    def tell(self, name, command):
        Path(self.dir, f'{GROUPS[name][1]}.fifo').write_text(f'{command}\n', encoding='ascii')

    def accept(self, name):
        with self.inside('c'):
            address = ('', GROUPS[name][1])
            with socket.create_server(address, family=socket.AF_INET6, dualstack_ipv6=True) as s:
                s.settimeout(20)
                self.tell(name, 'connect')
                self.sockets.append(s.accept()[0])
        return self.sockets[-1]

    def is_closing(self, name):
        selection = ('state', 'fin-wait-1', f'dport = {GROUPS[name][1]}')
        return self.run_in('n1', 'ss', '-Htn', *selection).stdout

    def park_and_close(self, names, blocked):
        self.signal('n1', signal.SIGSTOP, tree=False)
        for node in blocked:
            self.block(node)
        time.sleep(LEASE_ENDED)
        for name in names:
            self.tell(name, 'close')
            self.wait('the close', lambda name=name: self.is_closing(name))
        self.signal('n1', signal.SIGCONT, tree=False)
        self.wait('parking', lambda: all(self.group('n1', name)['parked'] for name in GROUPS))

    def resume(self):
        for node in self.names:
            self.block(node, False)
        self.wait('the resumption', lambda: not self.group('n1', 'patient')['parked'])
        self.wait_members('n1', self.names)


def count_received(connection, timeout=20):
    connection.settimeout(timeout)
    with connection.makefile('rb') as stream:
        return len(stream.read())


@pytest.fixture(name='c')
def parked_fixture(use_cluster):
    return use_cluster(Parked(detection='1s')).create()


def test_closed_connections_continue_with_their_group(c):
    for hot_restart in False, False, True:
        if hot_restart:  # The services keep the filter that the previous daemon has loaded.
            c.signal('n1', signal.SIGUSR2, tree=False)
            assert c.agents['n1'].wait(60) == EXIT_HOT_RESTART
            c.start('n1')
            c.wait('the next daemon', lambda: c.status('n1'))
        connections = [c.accept(name) for name in GROUPS]
        c.park_and_close(GROUPS, c.names)
        c.resume()
        assert [count_received(s) for s in connections] == [SIZE, SIZE]
    assert not c.events('n1', 'group-stopping')


def test_closed_connection_of_a_group_that_failed_over_stays_blocked(c):
    c.park_and_close([], c.names)  # The permission of this resumption must not last.
    c.resume()
    kept, lost = (c.accept(name) for name in GROUPS)
    # A child keeps the cgroup, which the next instance on this node then reuses.
    run = os.stat(f'{c.dir}/n1/run')
    os.mkdir(f'{c.cgroups()[0]}/resources-{run.st_dev:x}-{run.st_ino:x}/hasty-app/child')
    c.park_and_close(GROUPS, ['n1'])
    c.wait_group('n2', 'hasty', current=['n2'])
    c.resume()
    assert count_received(kept) == SIZE

    c.bring_home('hasty')
    c.park_and_close([], c.names)
    c.resume()
    lost.send(b'x')  # The old socket's own timer may be many seconds away.
    time.sleep(2)
    assert c.is_closing('hasty')
    lost.setblocking(False)
    with pytest.raises(BlockingIOError):
        lost.recv(1)


def test_download_from_a_unit_continues(use_cluster):
    c = use_cluster(Machines(3)).up()
    for node in 'n1', 'n2':
        c.write(node, '/root/server', DOWNLOAD_SERVER)
        unit = '[Service]\nExecStart=python3 /root/server\n'
        c.write(node, '/etc/systemd/system/app.service', unit)
    c.create_cluster(UNIT_CLUSTER)
    owner = c.wait('the start', lambda: c.group('n1', 'app')['current'])
    download = ['bash', '-c', 'wc -c </dev/tcp/10.0.0.100/8080']
    for log in 'first', 'restarted':
        c.wait_for(owner, 'ss -Hltn sport = 8080 | grep .')
        c.spawn('c', download, log)
        c.wait_for(owner, 'ss -Htn state established sport = 8080 | grep .')
        c.run(owner, 'systemctl kill --kill-whom=main -s STOP holdfast')
        c.block(owner)
        time.sleep(LEASE_ENDED)
        c.run(owner, 'touch /run/reply')
        c.wait_for(owner, 'ss -Htn state fin-wait-1 sport = 8080 | grep .')
        c.run(owner, 'systemctl kill --kill-whom=main -s CONT holdfast')
        c.wait('parking', lambda: c.group(owner, 'app')['parked'])
        c.block(owner, False)
        assert int(c.wait('the download', Path(c.dir, log).read_text, 20)) == SIZE
        assert not c.events(owner, 'group-stopping')
        c.run(owner, 'systemctl restart app')
