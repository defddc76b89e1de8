# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests probe ports (K27) and unannounced addresses, also behind two kinds of load balancer."""
import concurrent.futures
import contextlib
import os
import re
import signal
import socket
import sys
import threading
import time
from pathlib import Path

import pytest

import ledger
from guide import read_blocks
from lib import BIN, VIP, Cluster, other_node, report, sh
from test_site_failover import find_test_tool
from test_versions import hot_restart

pytestmark = [pytest.mark.root, pytest.mark.netns]

PROBE_PORT, WEB_PORT, BALANCER, VIP6 = 9200, 8080, 'n9', 'fd90::100'
PROBE = f'{{ type = "probe_port"; name = "probe"; port = {PROBE_PORT}; }}'
REQUEST = b'GET /name HTTP/1.0\r\nHost: x\r\n\r\n'


def unannounced(name, address):
    return f'{{ type = "fip"; name = "{name}"; address = "{address}"; unannounced = true; }}'


class Balanced(Cluster):
    """The group has a service and the probe port. Each node runs a web server that names it."""

    def __init__(self, *resources, **kw):
        super().__init__(**kw)
        self.has_bpffs = True
        self.env['INVOCATION_ID'] = 'test'  # Only a supervised daemon does hot restarts.
        self.make_service()
        self.set_resources(PROBE, self.service('app'), *resources)

    def set_resources(self, *resources):
        self.groups = (
            '( { name = "web"; accept_split_brain_risk = true; '
            f'resources = ( {", ".join(resources)} ); }} )'
        )

    def start_web_servers(self):
        self.others.append(BALANCER)
        self.make_host(BALANCER)
        for node in self.names:
            Path(self.dir, node, 'name').write_text(node)
            server = ['-m', 'http.server', '-b', '::', '-d', f'{self.dir}/{node}', str(WEB_PORT)]
            self.spawn(node, [sys.executable, *server], f'{node}.web.log')

    def connect(self, source, address, port):
        def work():
            ledger.enter_netns(self.ns(source))
            return socket.create_connection((address, port), 0.3)

        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            return thread.submit(work).result()

    def accepts(self, node):
        """A TCP check. It runs on the node itself, and so also works while the node is cut off."""
        with contextlib.suppress(OSError), self.connect(node, '127.0.0.1', PROBE_PORT):
            return True
        return False

    def get(self, address, port, source='c'):
        """Returns the body of a reply with status 200, or None."""
        with contextlib.suppress(OSError), self.connect(source, address, port) as connection:
            connection.sendall(REQUEST)
            head, _, body = connection.makefile('rb').read().decode().partition('\r\n\r\n')
            return body if ' 200 OK' in head else None
        return None

    def answering(self, source='c'):
        return [n for n in self.names if self.get(self.address(n, 0), PROBE_PORT, source) == '']

    def wait_probed(self, among=None):
        def only_one():
            nodes = [n for n in self.answering() if n in (among or self.names)]
            return len(nodes) == 1 and nodes[0]

        return self.wait('one node to answer the probe', only_one)

    def responder_pids(self, node):
        def is_responder(pid):
            with contextlib.suppress(OSError):
                return Path(f'/proc/{pid}/comm').read_text() == 'holdfast-probe\n'
            return False

        pids = sh('ip', 'netns', 'pids', self.ns(node)).stdout.split()
        return [int(pid) for pid in pids if is_responder(pid)]

    def wait_takeover(self, owner):
        """Requires that the old owner's port is closed when the next owner's service starts."""
        heir = self.wait('a new owner', lambda: set(self.running('app')) - {owner}).pop()
        assert not self.accepts(owner)
        return self.wait_probed([heir])


def test_port_follows_the_group(use_cluster):
    c = use_cluster(Balanced())
    c.order('app', 'slow-start')
    c.up()
    c.wait('the start of the service', lambda: c.told('app'))
    assert not any(map(c.accepts, c.names))
    c.repair('app', 'slow-start')
    owner = c.wait_probed()
    assert c.get(f'fd90::{c.number(owner)}', PROBE_PORT) == ''

    c.cli(owner, 'group', 'move', 'web', heir := other_node(c, owner), '--wait')
    assert c.answering() == [heir] and not c.responder_pids(owner)
    c.cli(heir, 'resource', 'stop', 'app', '--wait')
    assert not c.answering()
    c.cli(heir, 'group', 'start', 'web', '--wait')
    c.wait_probed([heir])

    (pid,) = c.responder_pids(heir)
    os.kill(pid, signal.SIGKILL)
    c.wait('a new responder', lambda: set(c.responder_pids(heir)) - {pid})
    c.wait_probed([heir])


@pytest.mark.slow
def test_commands_of_the_guide(use_cluster):
    c = Balanced()
    c.set_resources(c.service('app'))
    owner = use_cluster(c).up().wait_group('n1', 'web')['current']
    for block in read_blocks('floating-ips.md', 'Behind a load balancer'):
        if block.text.startswith('holdfast resource add'):
            c.cli('n1', *block.text.split()[1:], '--yes')
    c.wait_probed([owner])
    assert '10.0.0.110/32' in c.run_in(owner, 'ip', 'address', 'show', 'lo').stdout
    assert c.told('app').count((owner, 'start')) == 1
    c.cli('n1', 'resource', 'remove', 'web-probe', '--yes')
    c.wait('the responder to end', lambda: not c.responder_pids(owner))


@pytest.mark.slow
def test_idle_and_slow_clients_do_not_keep_a_balancer_out(use_cluster):
    c = use_cluster(Balanced()).up()
    owner = c.wait_probed()
    with contextlib.ExitStack() as stack:
        for _ in range(300):
            last = stack.enter_context(c.connect('c', c.address(owner, 0), PROBE_PORT))
        assert c.answering() == [owner]
        last.sendall(REQUEST[:-2])
        with pytest.raises(TimeoutError):
            last.recv(100)
        last.sendall(REQUEST[-2:])
        assert last.recv(100).startswith(b'HTTP/1.1 200 ')


@pytest.mark.slow
@pytest.mark.parametrize('hangs', ['daemon', 'daemon without eBPF', 'responder too'])
def test_port_closes_with_the_lease(use_cluster, hangs):
    c = Balanced(extra='ebpf = "off";' if hangs == 'daemon without eBPF' else '')
    c.expect_double_start('app')  # The service has no protection of its own.
    owner = use_cluster(c).up().wait_probed()
    (pid,) = c.responder_pids(owner)
    for process in c.tree(owner):
        if process != pid:
            os.kill(process, signal.SIGSTOP)
    if hangs == 'responder too':
        os.kill(pid, signal.SIGSTOP)
    c.block(owner)
    heir = c.wait_takeover(owner)
    c.block(owner, False)
    c.thaw(owner)
    c.wait('the old responder to end', lambda: not c.responder_pids(owner))
    c.wait_members(owner, c.names)
    assert c.answering() == [heir]


@pytest.mark.slow
def test_port_outlasts_a_restart_a_change_and_parking(use_cluster):
    c = Balanced(detection='1s')
    c.set_resources(unannounced('ip', VIP), PROBE)
    c.groups = c.groups.replace('accept_split_brain_risk = true;', 'park_timeout = "1m";')
    owner = use_cluster(c).up().wait_probed()
    pids = c.responder_pids(owner)
    hot_restart(c, owner, BIN)
    assert c.answering() == [owner]

    c.groups = c.groups.replace(PROBE, f'{PROBE}, {unannounced("ip6", VIP6)}')
    Path(c.dir, 'next').write_text(c.config_text(owner))
    c.cli(owner, 'config', 'apply', '--yes', f'{c.dir}/next')
    c.wait('the address', lambda: VIP6 in c.run_in(owner, 'ip', 'address').stdout)

    for node in c.names:
        c.block(node)
    c.wait('the port to close', lambda: not c.accepts(owner))
    for node in c.names:
        c.block(node, False)
    c.wait_probed([owner])
    assert c.responder_pids(owner) == pids


@pytest.mark.slow
def test_killed_daemon_leaves_no_responder(use_cluster):
    c = use_cluster(Balanced(extra='ebpf = "off";'))
    c.expect_double_start('app')
    owner = c.up().wait_probed()
    (pid,) = c.responder_pids(owner)
    c.agents[owner].kill()
    heir = c.wait_takeover(owner)
    c.start(owner)
    c.wait('the old responder to end', lambda: pid not in c.responder_pids(owner))
    assert c.answering() == [heir]


@pytest.mark.slow
def test_occupied_port_moves_the_group(use_cluster):
    c = use_cluster(Balanced()).up(start=False)
    c.spawn('n1', [sys.executable, '-m', 'http.server', str(PROBE_PORT)], 'other.log')
    c.wait('the other server', lambda: c.accepts('n1'))
    for node in c.names:
        c.start(node)
    if c.wait_probed() != 'n1':
        c.cli('n1', 'group', 'move', 'web', 'n1', '--wait', check=False)
    c.wait('the reason', lambda: 'already in use' in str(c.events('n1', 'resource-start-failed')))
    c.wait_probed(['n2', 'n3'])


def measure_failovers(c, ask):
    """Moves the group, and then cuts its owner off. `ask` returns the node that serves a client."""
    owner = c.wait_probed()
    c.wait('an answer', lambda: ask() == owner)
    c.cli(owner, 'group', 'move', 'web', heir := other_node(c, owner), '--wait')
    c.wait('an answer from the new owner', lambda: ask() == heir)
    began = time.monotonic()
    c.block(heir)
    c.wait('an answer from a third owner', lambda: ask() not in (None, heir))
    report(f'clients are served again after {(time.monotonic() - began) * 1000:.0f} ms')


@pytest.mark.slow
@pytest.mark.parametrize('protocol', ['http', 'tcp'])
def test_haproxy(use_cluster, protocol):
    c = use_cluster(Balanced()).up()
    c.start_web_servers()
    blocks = read_blocks('floating-ips.md', 'Behind a load balancer')
    backend = next(b.text for b in blocks if b.text.startswith('backend'))
    backend = backend.replace('10.0.0.', '10.90.0.').replace(':80', f':{WEB_PORT}')
    backend += re.search(r' *server n2.*\n', backend)[0].replace('n2', 'n3').replace('.2:', '.3:')
    Path(c.dir, 'haproxy.cfg').write_text(
        'defaults\n timeout connect 1s\n timeout client 5s\n timeout server 5s\n'
        'frontend in\n bind :80\n default_backend web\n'
        + (backend if protocol == 'http' else backend.replace('option httpchk', ''))
    )
    c.spawn(BALANCER, [find_test_tool('haproxy'), '-db', '-f', f'{c.dir}/haproxy.cfg'], 'lb.log')
    measure_failovers(c, lambda: c.get(c.address(BALANCER, 0), 80))


@contextlib.contextmanager
def direct_server_return(c):
    """The balancer changes only the MAC addresses of a packet, and never sees a reply."""

    def follow_probe():
        while not ended.wait(0.05):
            for node in c.answering(BALANCER):
                c.ip(
                    BALANCER,
                    f'route replace {VIP} via {c.address(node, 0)}',
                    f'route replace {VIP6} via fd90::{c.number(node)}',
                )

    settings = ['net.ipv4.ip_forward=1', 'net.ipv6.conf.all.forwarding=1']
    c.run_in(BALANCER, 'sysctl', '-qw', *settings)
    ignored = [f'net.ipv{v}.conf.{i}.accept_redirects=0' for v in (4, 6) for i in ('all', 'eth0')]
    c.run_in('c', 'sysctl', '-qw', *ignored)
    c.ip('c', f'route add {VIP} via {c.address(BALANCER, 0)}', f'route add {VIP6} via fd90::9')
    ended, thread = threading.Event(), threading.Thread(target=follow_probe)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def list_claims(capture):
    """Returns the ARP packets and neighbour advertisements that tell where a VIP is."""
    ipv4, ipv6 = socket.inet_aton(VIP), socket.inet_pton(socket.AF_INET6, VIP6)
    frames = []
    with contextlib.suppress(BlockingIOError):
        while True:
            frames.append(capture.recv(2000, socket.MSG_DONTWAIT))
    assert any(frame[12:14] == b'\x08\x06' for frame in frames)
    return [
        frame
        for frame in frames
        if (frame[12:14] == b'\x08\x06' and frame[28:32] == ipv4)
        or (frame[12:14] == b'\x86\xdd' and frame[20] == 58 and frame[54] in (135, 136))
        and (frame[22:38] == ipv6 or (frame[54] == 136 and frame[62:78] == ipv6))
    ]


def open_capture(c):
    def work():
        ledger.enter_netns(c.ns('c'))
        capture = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
        capture.setsockopt(socket.SOL_SOCKET, 33, 1 << 26)  # SO_RCVBUFFORCE
        return capture

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(work).result()


@pytest.mark.slow
def test_balancer_that_forwards_packets_unchanged(use_cluster):
    c = use_cluster(Balanced(unannounced('ip', VIP), unannounced('ip6', VIP6))).up(start=False)
    c.start_web_servers()

    def ask():
        for node in c.names:  # The reply then needs an ARP request, which has a sender address.
            c.ip(node, 'neigh flush all')
        answer = c.get(VIP, WEB_PORT)
        return answer if answer == c.get(VIP6, WEB_PORT) else None

    with open_capture(c) as capture:
        for node in c.names:
            c.start(node)
        c.wait_probed()
        assert c.get(VIP, WEB_PORT) is None and c.get(VIP6, WEB_PORT) is None
        with direct_server_return(c):
            measure_failovers(c, ask)
        assert not list_claims(capture)
