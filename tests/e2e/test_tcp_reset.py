# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that clients which wait for data are told when a floating IP moves (docs/design/tcp.md)."""
import contextlib
import os
import select
import signal
import socket
import threading
import time
from itertools import permutations

import pytest

from lib import BIN, EXIT_HOT_RESTART, VIP, VIP6, check, other_node, sh
from tcp_clients import IPV4_PORT, TARGETS, TcpCluster, ended

pytestmark = pytest.mark.netns
slow = pytest.mark.slow

NFS_PORT, UDP_PORT = 2049, 7002
RECORD_BYTES = 37
MANY = TARGETS * 20  # The list of these connections is larger than a TLS handshake.
QUIET_S = 2  # long enough for two scans, or for three tickles


def start(use_cluster, **kw):
    c = use_cluster(TcpCluster(**{'detection': '1s', **kw})).up()
    owner = c.wait_stable()
    c.wait_group(owner, 'web', current=[owner])
    c.wait('all helpers', lambda: all(map(c.helper_pid, c.names)))
    return c, owner


def wait_shared(c, owner, clients):
    """Waits until the backups of the owner have been sent a list of this size."""
    for n in [n for n in c.names if n != owner][:2]:
        c.wait(f'the list on {n}', lambda n=n: c.list_bytes(n) > RECORD_BYTES * len(clients))


def connect_shared(c, owner, targets=MANY, client='c'):
    """Opens connections, and waits until the backups have them. The helper is paused meanwhile,
    because wait_shared() cannot tell an almost complete list from a complete one."""
    helper = c.wait('the helper', lambda: c.helper_pid(owner))
    os.kill(helper, signal.SIGSTOP)
    try:
        clients = c.connect(targets, client)
    finally:
        os.kill(helper, signal.SIGCONT)
    wait_shared(c, owner, clients)
    return clients


def wait_ended(c, clients):
    c.wait('all clients to be told', lambda: len(ended(clients)) == len(clients))


def check_still_open(clients):
    time.sleep(QUIET_S)
    check(not ended(clients), f'{len(ended(clients))} connections have ended')


def move(c, owner, target=None):
    target = target or other_node(c, owner)
    c.cli(owner, 'group', 'move', 'web', target, '--wait')
    return target


def restart_hot(c, node):
    helper = c.helper_pid(node)
    c.spawn(node, [f'{BIN}/holdfastd', '--hand-over', '--config', f'{c.dir}/{node}/conf'], 'over')
    check(c.agents[node].wait(60) == EXIT_HOT_RESTART, f'{node} did not hand over')
    c.start(node)
    c.wait('a new helper', lambda: c.helper_pid(node) not in (None, helper))


def test_move_and_power_cut(use_cluster):
    c, owner = start(use_cluster)
    clients = connect_shared(c, owner)
    c.power_off(owner)
    wait_ended(c, clients)
    new = c.wait_owner([n for n in c.names if n != owner])
    c.wait('the event', lambda: c.counted(new, 'tcp-tickled') == len(clients))

    clients = c.connect()
    move(c, new, next(n for n in c.names if n not in (owner, new)))
    wait_ended(c, clients)


@slow
@pytest.mark.parametrize('command', [('group', 'stop', 'web'), ('resource', 'stop', 'v4')])
def test_stop_resets(use_cluster, command):
    """Without a next owner, only the reset by the old owner can reach the clients."""
    c, owner = start(use_cluster)
    clients = c.connect()
    stopped = [s for s in clients if command[0] == 'group' or s.family == socket.AF_INET]
    c.cli(owner, *command, '--wait')
    wait_ended(c, stopped)
    c.wait('the events', lambda: c.counted(owner, 'tcp-reset') == len(stopped))
    check(ended(clients) == stopped, 'a connection to the other address has ended')


@slow
def test_only_a_move_leaves_nfs_connections_to_the_next_owner(use_cluster):
    c, owner = start(use_cluster)
    for n in c.names:
        with c.inside(n):
            c.sockets.append(socket.create_server(('', NFS_PORT)))
    clients = c.connect([(VIP, NFS_PORT)] * 3)
    new = move(c, owner)
    wait_ended(c, clients)
    c.wait('the event', lambda: c.counted(new, 'tcp-tickled') == len(clients))
    check(not c.counted(owner, 'tcp-reset'), 'the old owner has reset NFS connections')

    clients = c.connect([(VIP, NFS_PORT)])
    c.cli(new, 'group', 'stop', 'web', '--wait')
    wait_ended(c, clients)


@slow
def test_clients_that_reconnect_at_once(use_cluster):
    """A client can reach the old owner again between its reset and the removal of the address."""
    c, owner = start(use_cluster)
    clients, done = c.connect(MANY), threading.Event()

    def reconnect():
        with c.inside('c'):
            while not done.wait(0.0002):
                for s in ended(clients)[:1]:
                    with contextlib.suppress(OSError):
                        clients[clients.index(s)] = socket.create_connection(TARGETS[0], 30)
                        c.sockets.append(s)

    def all_on(node):
        text = c.run_in(node, 'ss', '-Htn', 'state', 'established', f'src {VIP}').stdout
        return all(f':{s.getsockname()[1]}' in text for s in clients) and not ended(clients)

    thread = threading.Thread(target=reconnect)
    thread.start()
    try:
        for _ in range(10):
            owner = move(c, owner)
            c.wait('all clients to reach the new owner', lambda node=owner: all_on(node))
    finally:
        done.set()
        thread.join()
        c.sockets += clients


@slow
def test_failover_does_not_wait_for_resets(use_cluster):
    c = use_cluster(TcpCluster(detection='1s'))
    c.more = f'''monitors = ( {{ name = "m"; type = "script"; target = "web"; restarts = 0;
  command = [ "/bin/sh", "-c", "! rm {c.dir}/fail" ]; interval = "200ms"; first_wait = "0"; }} );'''
    owner = c.up().wait_stable()
    clients = connect_shared(c, owner)
    sh('touch', f'{c.dir}/fail')
    wait_ended(c, clients)
    new = c.wait_owner([n for n in c.names if n != owner])
    c.wait('the event', lambda: c.counted(new, 'tcp-tickled') == len(clients))
    check(c.counted(owner, 'tcp-reset') == 0, 'the failover waited for the resets')


@slow
def test_other_connections_are_left_alone(use_cluster):
    """Neither the node's own address nor a copy of the floating IP on `lo` loses connections."""
    c, owner = start(use_cluster)
    c.ip(owner, f'addr add {VIP}/32 dev lo')
    kept = c.connect([(c.address(owner, 0), IPV4_PORT), (VIP, IPV4_PORT)])
    reset = c.connect([TARGETS[1]])
    c.cli(owner, 'group', 'stop', 'web', '--wait')
    wait_ended(c, reset)
    check_still_open(kept)


@slow
def test_last_reply_is_delivered(use_cluster):
    """A socket that the server has closed is not reset, even if its FIN is unacknowledged."""
    c, owner = start(use_cluster)
    (client,) = c.connect([TARGETS[0]])
    server = c.listeners[owner].accept()[0]
    c.add_firewall(owner, 'input', f'tcp dport {IPV4_PORT} drop;')
    server.sendall(b'COMMIT')
    server.close()
    reset = c.connect([TARGETS[1]])
    c.cli(owner, 'group', 'stop', 'web', '--wait')
    wait_ended(c, reset)
    check(client.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0, 'the client was reset')
    check(client.recv(99) == b'COMMIT', 'the reply was lost')


@slow
def test_key_turns_it_off_and_on(use_cluster):
    c = use_cluster(TcpCluster(keys='reset_connections = false;', detection='1s')).up()
    owner = c.wait_stable()
    c.wait_group(owner, 'web', current=[owner])
    clients = c.connect()
    owner = move(c, owner)
    check_still_open(clients)
    check(not c.helper_pid(owner), 'the helper runs although no address needs it')

    clients = c.connect()
    with open(f'{c.dir}/next.conf', 'w', encoding='utf-8') as f:
        f.write(c.config_text(owner).replace('reset_connections = false;', ''))
    c.cli(owner, 'config', 'apply', f'{c.dir}/next.conf', '--yes')
    c.wait('all helpers', lambda: all(map(c.helper_pid, c.names)))
    check_still_open(clients)
    move(c, owner)
    wait_ended(c, clients)


@slow
def test_hot_restarts(use_cluster):
    """Hot restarts end no connection, and the lists are complete again afterwards."""
    c, owner = start(use_cluster)
    clients = connect_shared(c, owner)
    for n in c.names:
        restart_hot(c, n)
        c.wait_stable()
    check_still_open(clients)
    check(c.counted(owner, 'tcp-tickled') == 0, 'live connections were tickled')
    wait_shared(c, owner, clients)
    c.power_off(owner)
    wait_ended(c, clients)


@slow
@pytest.mark.root
def test_hung_owner(use_cluster):
    """The new owner tells the clients, and the old owner discards its sockets when it resumes."""
    c, owner = start(use_cluster, extra='stall_timeout = "2s";')
    clients = connect_shared(c, owner)
    c.signal(owner, signal.SIGSTOP, tree=False)
    wait_ended(c, clients)
    fresh = c.connect()
    c.thaw(owner)
    c.wait(
        'the old sockets to go',
        lambda: not c.run_in(owner, 'ss', '-Htn', f'src {VIP} or src [{VIP6}]').stdout,
    )
    check_still_open(fresh)


@slow
def test_hung_helper(use_cluster):
    """A move does not depend on the helper, and the daemon replaces a helper that hangs."""
    c, owner = start(use_cluster)
    clients = connect_shared(c, owner)
    helper = c.helper_pid(owner)
    os.kill(helper, signal.SIGSTOP)
    move(c, owner)
    wait_ended(c, clients)
    c.wait('a new helper', lambda: c.helper_pid(owner) not in (None, helper), 120)
    check(c.events(owner, 'tcp-helper-exited'), 'the restart left no event')


@slow
def test_new_owner_is_no_backup(use_cluster):
    """The backups pass the list on to a new owner that has no copy."""
    c, owner = start(use_cluster, nodes=4)
    *backups, last = [n for n in c.names if n != owner]
    for n in backups:
        c.cli(owner, 'node', 'standby', n, '--wait')
    clients = connect_shared(c, owner)
    check(c.list_bytes(last) < RECORD_BYTES * len(clients), f'{last} has a copy')
    c.power_off(owner)
    wait_ended(c, clients)


@slow
def test_stateful_firewall_before_clients(use_cluster):
    c, owner = start(use_cluster)
    c.add_remote_client()
    clients = connect_shared(c, owner, MANY, 'far')
    c.power_off(owner)
    wait_ended(c, clients)


@slow
@pytest.mark.parametrize('node_firewall', [False, True], ids=['router', 'router-and-nodes'])
def test_stateful_firewall_before_a_server(use_cluster, node_firewall):
    """The owner has idle outgoing connections from the floating IPs, as to a database."""
    c, owner = start(use_cluster)
    c.add_inner_host('c', 'far', 80)
    c.add_firewall('c', 'forward', 'iifname inner meta l4proto tcp ct state new drop;')
    for n in c.names:
        c.ip(n, 'route add 10.80.0/24 via 10.90.0.254', 'route add fd80::/64 via fd90::254')
        if node_firewall:
            c.add_firewall(n, 'input')
    with c.inside('far'):
        server = socket.create_server(('', 5432), family=socket.AF_INET6, dualstack_ipv6=True)
    c.sockets.append(server)
    helper, sessions = c.helper_pid(owner), []
    os.kill(helper, signal.SIGSTOP)  # as in connect_shared()
    for source, address in [(VIP, '10.80.0.2'), (VIP6, 'fd80::2')] * 30:
        c.connect([(address, 5432)], owner, (source, 0))
        sessions.append(server.accept()[0])
    c.sockets += sessions
    os.kill(helper, signal.SIGCONT)
    wait_shared(c, owner, sessions)
    c.power_off(owner)
    c.wait('the server to be told', lambda: len(ended(sessions)) == len(sessions), 20)


@slow
def test_node_firewall_rejects_unknown_connections(use_cluster):
    """Tests the rule that docs/floating-ips.md recommends."""
    c, owner = start(use_cluster)
    for n in c.names:
        c.add_firewall(n, 'input', 'ct state new tcp flags & syn == 0 reject with tcp reset;')
    clients = connect_shared(c, owner)
    c.power_off(owner)
    wait_ended(c, clients)


@slow
def test_reconnect_from_same_port(use_cluster):
    """NFS clients reuse their port. The tickle must leave no entry in the node's connection
    tracking that makes the new SYN invalid."""
    c, owner = start(use_cluster)
    for n in c.names:
        c.add_firewall(n, 'input')
    source = ('', 900)
    clients = c.connect([TARGETS[0]], source=source) + connect_shared(c, owner)
    c.power_off(owner)
    wait_ended(c, clients)
    new = c.wait_owner([n for n in c.names if n != owner])
    table = c.run_in(new, 'cat', '/proc/net/nf_conntrack').stdout.splitlines()
    sources = [line.partition('src=')[2].split()[0] for line in table if ' tcp ' in line]
    check(VIP not in sources, 'a connection from the floating IP is tracked')
    clients[0].close()
    check_still_open(c.connect([TARGETS[0]], source=source))


@slow
def test_clients_on_the_nodes_are_reset(use_cluster):
    """Case env-10. One of the clients runs on the node that takes over."""
    c, owner = start(use_cluster)
    others = [n for n in c.names if n != owner]
    helper = c.helper_pid(owner)
    os.kill(helper, signal.SIGSTOP)
    clients = [s for n in others for s in c.connect(MANY, n)]
    os.kill(helper, signal.SIGCONT)
    wait_shared(c, owner, clients)
    c.power_off(owner)
    wait_ended(c, clients)
    check_still_open(c.connect(client=c.wait_owner(others)))


class UdpEcho:
    """A server in each node's container, and a client that keeps its source port."""

    def __init__(self, c, address):
        self.target, self.servers, self.number = (address, UDP_PORT + (':' in address)), [], 0
        family = socket.AF_INET6 if ':' in address else socket.AF_INET
        for name in [f'{n}box' for n in c.names] + ['c']:
            with c.inside(name):
                self.client = socket.socket(family, socket.SOCK_DGRAM)
            c.sockets.append(self.client)
            if name != 'c':
                self.client.bind(('', self.target[1]))
                self.servers.append(self.client)

    def answers(self):
        self.number += 1
        self.client.sendto(b'%d' % self.number, self.target)
        while ready := select.select([self.client, *self.servers], [], [], 0.1)[0]:
            data, sender = ready[0].recvfrom(100)
            if ready[0] is not self.client:
                ready[0].sendto(data, sender)
            elif int(data) == self.number:
                return True
        return False


def publish_udp_port(c, node, host):
    """Gives the node's container a new address, and forwards UDP to it as a runtime would."""
    c.ip(
        f'{node}box',
        'addr flush dev eth0 scope global',
        f'addr add 10.81.0.{host}/24 dev eth0',
        f'addr add fd81::{host}/64 dev eth0 nodad',
        'route replace default via 10.81.0.1',
    )
    rules = f'''table inet nat {{ chain c {{ type nat hook prerouting priority dstnat;
ip daddr {VIP} meta l4proto udp dnat ip to 10.81.0.{host}
ip6 daddr {VIP6} meta l4proto udp dnat ip6 to fd81::{host}; }}; }}'''
    sh('ip', 'netns', 'exec', c.ns(node), 'nft', '-f', '-', input=rules)


@slow
def test_udp_flows_reach_a_container_that_starts_late(use_cluster, tmp_path):
    """Case env-8. The NAT rule appears after the client's first datagram. When the group returns
    to its first node, the container there has another address."""
    ready = tmp_path / 'ready'
    ready.touch()
    c, first = start(
        use_cluster,
        more_resources=f''', {{ type = "exec"; name = "box"; depends = [ "v4", "v6" ];
  start = [ "/bin/sh", "-c", "until [ -e {ready} ]; do sleep 0.1; done" ];
  stop = [ "/bin/true" ]; }}''',
        group_keys='accept_split_brain_risk = true;',
    )
    for n in c.names:
        c.add_inner_host(n, f'{n}box', 81)
        c.add_firewall(n, 'input')
    flows = [UdpEcho(c, address) for address in (VIP, VIP6)]
    publish_udp_port(c, first, 2)
    c.wait('replies', lambda: all(flow.answers() for flow in flows))
    for host, (old, new) in enumerate(permutations([first, other_node(c, first)]), 3):
        ready.unlink()
        c.run_in(old, 'nft', 'delete table inet nat')
        c.cli(old, 'group', 'move', 'web', new, '--no-wait')
        c.wait_owner([new])
        for _ in range(3):
            check(not any(flow.answers() for flow in flows), 'a reply without a container')
        publish_udp_port(c, new, host)
        ready.touch()
        c.wait('replies', lambda: all([flow.answers() for flow in flows]))
        c.wait_group(new, 'web', current=[new])


def forward_to_containers(c):
    """Gives each node a container, to which it forwards ports 7000 and 7001 of the floating IPs."""
    rules = f'''table inet nat {{ chain c {{ type nat hook prerouting priority dstnat;
ip daddr {VIP} meta l4proto tcp dnat ip to 10.81.0.2
ip6 daddr {VIP6} meta l4proto tcp dnat ip6 to fd81::2; }}; }}'''
    for n in c.names:
        c.add_inner_host(n, f'{n}box', 81)
        c.listen(f'{n}box')
        sh('ip', 'netns', 'exec', c.ns(n), 'nft', '-f', '-', input=rules)


@slow
def test_dnat_to_containers(use_cluster):
    c, owner = start(use_cluster)
    forward_to_containers(c)
    clients = connect_shared(c, owner)
    c.power_off(owner)
    wait_ended(c, clients)
    alive = [n for n in c.names if n != owner]
    new = c.wait_owner(alive)
    clients = c.connect()
    move(c, new, next(n for n in alive if n != new))
    wait_ended(c, clients)


@slow
def test_conntrackd_connections_are_left_alone(use_cluster):
    c, owner = start(
        use_cluster,
        keys='depends = "flows";',
        more_resources=', { type = "connections"; name = "flows"; }',
    )
    forward_to_containers(c)
    clients = c.connect()
    move(c, owner)
    check_still_open(clients)


@slow
def test_routed_address(use_cluster):
    """The address is on `lo`, and the test changes the client's route as a routing daemon would."""
    routed = '10.99.0.1'
    c, owner = start(
        use_cluster,
        more_resources=f', {{ type = "fip"; name = "routed"; address = "{routed}/32"; '
        'interface = "lo"; }',
    )
    c.ip('c', f'route add {routed} via {c.address(owner, 0)}')
    clients = connect_shared(c, owner, [(routed, IPV4_PORT)] * len(MANY))
    c.power_off(owner)
    new = c.wait_owner([n for n in c.names if n != owner])
    c.ip('c', f'route replace {routed} via {c.address(new, 0)}')
    wait_ended(c, clients)
    clients = c.connect([(routed, IPV4_PORT)])
    c.cli(new, 'group', 'stop', 'web', '--wait')
    wait_ended(c, clients)


@slow
def test_privileges_and_blocked_channel(use_cluster):
    c, owner = start(use_cluster)
    c.wait('the socket', lambda: os.path.exists(c.socket(owner) + '.tcp'))
    with open(f'/proc/{c.helper_pid(owner)}/status', encoding='ascii') as f:
        check('CapPrm:\t0000000000003000\n' in f, 'not exactly CAP_NET_ADMIN and CAP_NET_RAW')
    c.add_firewall(other_node(c, owner), 'input', 'tcp dport 7411 reject with tcp reset;')
    c.connect()
    c.wait('the warning', lambda: c.events(owner, 'tcp-problem'))
    check(os.stat(c.socket(owner) + '.tcp').st_mode & 0o777 == 0o600, 'other users can connect')
