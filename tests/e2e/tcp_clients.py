# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster with TCP clients that wait for data, for test_tcp_reset.py and tests/bench/clients."""
import contextlib
import ctypes
import resource
import select
import socket
import time

from lib import VIP, VIP6, Cluster, check, read_all_processes, sh

CLONE_NEWNET = 0x40000000
DUAL_STACK_PORT, IPV4_PORT = 7000, 7001
# The three kinds of server socket: IPv4, IPv6, and IPv4 on a dual-stack listener.
TARGETS = ((VIP, IPV4_PORT), (VIP6, DUAL_STACK_PORT), (VIP, DUAL_STACK_PORT))
STATEFUL_RULES = '''table inet wall {{ chain c {{ type filter hook {hook} priority filter;
meta l4proto tcp ct state invalid drop; {more} }}; }}'''
libc = ctypes.CDLL(None, use_errno=True)


def allow_many_files():
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))


class TcpCluster(Cluster):
    """Every node listens all the time and never accepts, so only Holdfast can end a connection."""

    def __init__(self, keys='', more_resources='', group_keys='', **kw):
        super().__init__(**kw)
        self.sockets = []
        self.groups = f'''( {{ name = "web"; {group_keys} resources = (
  {{ type = "fip"; name = "v4"; address = "{VIP}/24"; check = "0"; {keys} }},
  {{ type = "fip"; name = "v6"; address = "{VIP6}/64"; check = "0"; {keys} }}
  {more_resources} ); }} )'''

    @contextlib.contextmanager
    def inside(self, name):
        """Makes this thread create its sockets in the namespace of `name`."""
        with open('/proc/thread-self/ns/net', 'rb') as home:
            with open(f'/run/netns/{self.ns(name)}', 'rb') as target:
                check(libc.setns(target.fileno(), CLONE_NEWNET) == 0, f'cannot enter {name}')
            try:
                yield
            finally:
                libc.setns(home.fileno(), CLONE_NEWNET)

    def listen(self, name):
        self.run_in(name, 'sysctl', '-qw', 'net.core.somaxconn=65535')
        with self.inside(name):
            dual = socket.create_server(
                ('', DUAL_STACK_PORT), family=socket.AF_INET6, dualstack_ipv6=True, backlog=65535
            )
            ipv4 = socket.create_server(('', IPV4_PORT), backlog=65535)
        self.sockets += [dual, ipv4]
        return ipv4

    def up(self, start=True):
        super().up(start)
        self.listeners = {n: self.listen(n) for n in self.names}
        return self

    def connect(self, targets=TARGETS, client='c', source=None):
        with self.inside(client):
            made = [socket.create_connection(t, 20, source) for t in targets]
        self.sockets += made
        return made

    def add_firewall(self, name, hook, more=''):
        rules = STATEFUL_RULES.format(hook=hook, more=more)
        sh('ip', 'netns', 'exec', self.ns(name), 'nft', '-f', '-', input=rules)

    def add_inner_host(self, outer, inner, net):
        """Connects a new namespace to `outer` only, which forwards its packets. The new host has
        the addresses 10.NET.0.2 and fdNET::2."""
        self.others.append(inner)
        sh('ip', 'netns', 'add', self.ns(inner))
        self.run_in(inner, 'sysctl', '-qw', 'net.ipv6.conf.default.accept_dad=0')
        self.run_in(
            outer, 'sysctl', '-qw', 'net.ipv4.ip_forward=1', 'net.ipv6.conf.all.forwarding=1'
        )
        self.ip(
            outer,
            f'link add inner up type veth peer name eth0 netns {self.ns(inner)}',
            f'addr add 10.{net}.0.1/24 dev inner',
            f'addr add fd{net}::1/64 dev inner nodad',
        )
        self.ip(
            inner,
            'link set eth0 up',
            f'addr add 10.{net}.0.2/24 dev eth0',
            f'addr add fd{net}::2/64 dev eth0 nodad',
            f'route add default via 10.{net}.0.1',
            f'route add ::/0 via fd{net}::1',
        )

    def add_remote_client(self):
        """Creates the client `far` behind `c`, which becomes a stateful firewall."""
        self.add_inner_host('c', 'far', 80)
        self.add_firewall('c', 'forward', 'iifname eth0 meta l4proto tcp ct state new drop;')
        for n in self.names:
            self.ip(n, 'route add 10.80.0/24 via 10.90.0.254', 'route add fd80::/64 via fd90::254')

    def helper_pid(self, node):
        tree = self.tree(node)
        names = read_all_processes('comm')
        return next((p for p, name in names if p in tree and name == b'holdfast-tcp\n'), None)

    def list_bytes(self, node):
        """Returns the most bytes that `node` has received on one connection between proxies."""
        text = self.run_in(node, 'ss', '-Htin', 'sport = :7411').stdout
        fields = [word.partition(':') for word in text.split()]
        return max((int(n) for key, _, n in fields if key == 'bytes_received'), default=0)

    def counted(self, node, event):
        """Returns the number of connections that the node's events of this name report."""
        return sum(e['args'][0] for e in self.events(node, event) if e['origin'] == node)

    def close(self):
        for s in self.sockets:
            s.close()
        super().close()


def ended(sockets):
    """Returns the sockets whose connections have been reset or closed."""
    poller = select.poll()
    for s in sockets:
        poller.register(s, select.POLLRDHUP)
    ready = {fd for fd, _ in poller.poll(0)}
    return [s for s in sockets if s.fileno() in ready]


def wait_for_ends(files, limit):
    """Returns the monotonic time at which each socket or pidfd became readable within the limit."""
    times, deadline = [], time.monotonic() + limit
    with select.epoll() as poller:
        for f in files:
            poller.register(f, select.EPOLLIN | select.EPOLLONESHOT)
        while len(times) < len(files) and time.monotonic() < deadline:
            times += len(poller.poll(0.05)) * [time.monotonic()]
    return times


def cpu_seconds(pids):
    total = 0
    for pid in pids:
        with contextlib.suppress(OSError), open(f'/proc/{pid}/schedstat', encoding='ascii') as f:
            total += int(f.read().split()[0])
    return total / 1e9
