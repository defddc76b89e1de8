# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster whose nodes are in different subnets, with the configurations of docs/bgp.md.

The namespace `sw` is the router, and runs BIRD. Each host reaches it through a bridge that keeps
its carrier when the host's port goes down, so that only BFD can detect a power cut. The heartbeats
pass through the router too.

ROUTING_ROOT=DIRECTORY uses the daemons of another Debian release, for example from a root that
`packaging/in-debian --keep` has left behind.
"""
import contextlib
import os
import re
import signal
import socket
from pathlib import Path

from guide import read_blocks
from lib import PORT, Cluster, Watch, read_all_processes, require_dependency, sh

ROUTER_SYSCTL, ROUTER_CONF, BIRD_CONF, FRR_SETUP, FRR_CONF, GROUPS_CONF = (
    block.text for block in read_blocks('bgp.md')
)
ADDRESSES = re.findall(r'address = "(.*?)"', GROUPS_CONF)
ROOT = os.environ.get('ROUTING_ROOT', '/var/cache/holdfast-test/routing')
ROUTER = 'sw'
ROUTING_PROCESSES = {'bird', 'watchfrr', 'zebra', 'bgpd', 'bfdd', 'staticd', 'mgmtd'}
# With the guide's timers, the delays on a busy test machine would end the sessions.
TOLERANT_TIMERS = (
    ('multiplier 3', 'multiplier 40'),
    ('hold time 3', 'hold time 9'),
    ('timers bgp 1 3', 'timers bgp 1 9'),
)
ACCOUNTS = {
    'passwd': 'root:x:0:0::/root:/bin/sh\nfrr:x:990:990::/nonexistent:/bin/false\n',
    'group': 'root:x:0:\nfrr:x:990:\nfrrvty:x:991:frr\n',
    'nsswitch.conf': 'passwd: files\ngroup: files\n',
}


class RoutedCluster(Cluster):
    """`daemon` is 'bird' or 'frr'. `timers` replaces texts in the guide's configurations."""

    GROUPS = GROUPS_CONF.partition('=')[2].rstrip(';\n')

    def __init__(self, daemon='bird', timers=TOLERANT_TIMERS, **options):
        if 'ROUTING_ROOT' not in os.environ:
            require_dependency('routing')
        options.setdefault('groups', self.GROUPS)
        super().__init__(**options)
        self.daemon = daemon
        self.timers = timers

    # ---- Network ----
    def number(self, name):
        return 9 if name == 'c' else super().number(name)

    def address(self, node, link=0):
        return f'10.0.{self.number(node)}.10'

    def cable_command(self, name, k):
        return super().cable_command(name, k).replace('master br0', f'master br-{name}')

    def address_commands(self, name, k):
        subnet = self.number(name)
        return (
            f'addr add 10.0.{subnet}.10/24 dev eth0',
            f'addr add fd00:{subnet}::10/64 dev eth0 nodad',
            f'route add default via 10.0.{subnet}.1',
            f'route add default via fd00:{subnet}::1',
        )

    def make_net(self):
        sh('ip', 'netns', 'add', self.ns(ROUTER))
        self.run_in(
            ROUTER,
            'sysctl',
            '-qw',
            'net.ipv4.ip_forward=1',
            'net.ipv6.conf.all.forwarding=1',
            'net.ipv6.conf.default.accept_dad=0',
        )
        for name in self.names + ['c']:
            subnet = self.number(name)
            self.ip(
                ROUTER,
                'link set lo up',
                f'link add br-{name} up address 02:00:00:00:00:0{subnet} type bridge '
                'mcast_snooping 0',
                f'link add stub-{name} master br-{name} up type veth peer name end-{name}',
                # If this end answered ARP for the router, the BGP packets that then arrive on it
                # would reset the session, because BIRD binds its socket to the bridge.
                f'link set end-{name} arp off up',
                f'addr add 10.0.{subnet}.1/24 dev br-{name}',
                f'addr add fd00:{subnet}::1/64 dev br-{name} nodad',
            )
            self.make_host(name)
        Path(self.dir, 'sysctl.conf').write_text(ROUTER_SYSCTL)
        self.run_in(ROUTER, '/lib/systemd/systemd-sysctl', f'{self.dir}/sysctl.conf')

    def add_local_client(self, node):
        """Creates a client in the subnet of `node`, and returns its name."""
        name = f'c{node}'
        self.others.append(name)
        sh('ip', 'netns', 'add', self.ns(name))
        self.ip(
            ROUTER,
            f'link add to-{name} master br-{node} up type veth peer name eth0 '
            f'netns {self.ns(name)}',
        )
        commands = (line.replace('10/', '20/') for line in self.address_commands(node, 0))
        self.ip(name, 'link set eth0 up', *commands)
        return name

    # ---- Routing daemons ----
    def for_node(self, text, node):
        """Adapts a configuration of n1 to another node, as a reader of the guide would."""
        subnet = self.number(node)
        return text.replace('10.0.1.', f'10.0.{subnet}.').replace('fd00:1:', f'fd00:{subnet}:')

    def file(self, host, path):
        """Returns the place where a file in /etc or /run of the host is kept."""
        file = Path(self.dir, host, 'root', path.lstrip('/'))
        file.parent.mkdir(parents=True, exist_ok=True)
        return file

    def own_mounts(self, node):
        return f'mount --bind {self.file(node, "/run/bird").parent} /run;'

    def routing_command(self, host, script):
        """Returns the arguments that run a script with the routing daemons installed."""
        return [
            'sh',
            '-ec',
            f'mount -t overlay -o lowerdir={self.file(host, "/etc")}:{ROOT}/etc:/etc overlay /etc; '
            f'mount --bind {self.file(host, "/etc/frr")} /etc/frr; '
            f'{self.own_mounts(host)} mount -t tmpfs tmpfs /var/tmp; mount -t tmpfs tmpfs /var/log;'
            f'mount -t overlay -o lowerdir={ROOT}/usr:/usr overlay /usr; '
            'mount -t tmpfs tmpfs /var/lib; install -d -o frr /var/lib/frr; '
            f'mkdir -p /run/bird; {script}',
        ]

    def run_routing(self, host, script):
        return self.run_in(host, *self.routing_command(host, script))

    def install_routing(self, host):
        for name, text in ACCOUNTS.items():
            self.file(host, f'/etc/{name}').write_text(text)
        sh('cp', '-r', '--no-preserve=mode', f'{ROOT}/etc/frr', str(self.file(host, '/etc')))
        bird = self.file(host, '/etc/bird/bird.conf')
        if host == ROUTER:
            *common, ipv4, ipv6 = ROUTER_CONF.splitlines(keepends=True)
            file, text = bird, ''.join(common + [self.for_node(ipv4 + ipv6, n) for n in self.names])
        elif self.daemon == 'bird':
            file, text = bird, self.for_node(BIRD_CONF, host)
        else:
            file, text = self.file(host, '/etc/frr/frr.conf'), self.for_node(FRR_CONF, host)
            self.run_routing(host, FRR_SETUP)
        for old, new in self.timers:
            text = text.replace(old, new)
        file.write_text(text)

    def edit_routing(self, host, *edits):
        """Replaces texts, given as pairs, in a host's configuration and restarts its daemon."""
        daemon = 'bird' if host == ROUTER else self.daemon
        file = self.file(host, f'/etc/{daemon}/{daemon}.conf')
        for old, new in edits:
            assert old in file.read_text()
            file.write_text(file.read_text().replace(old, new))
        self.kill_routing(host)
        self.start_routing(host)

    def start_routing(self, host):
        frr = self.daemon == 'frr' and host != ROUTER
        script = '/usr/lib/frr/frrinit.sh start' if frr else 'exec bird -f'
        self.spawn(host, self.routing_command(host, script), f'{host}.routing')

    def pids(self, host, names):
        """Returns the processes of a host that have one of the given names."""
        here = set(map(int, sh('ip', 'netns', 'pids', self.ns(host)).stdout.split()))
        return [
            pid
            for pid, name in read_all_processes('comm')
            if pid in here and name.decode(errors='replace').strip() in names
        ]

    def signal_processes(self, host, names, number):
        for pid in self.pids(host, names):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def kill_routing(self, host):
        def gone():
            self.signal_processes(host, ROUTING_PROCESSES, signal.SIGKILL)
            return not self.pids(host, ROUTING_PROCESSES)

        self.wait(f'the routing daemon of {host} to exit', gone)

    def up(self, start=True):
        super().up(start=False)
        for host in [ROUTER, *self.names]:
            self.install_routing(host)
            self.start_routing(host)
        self.wait_sessions()
        for n in self.names if start else []:
            self.start(n)
        return self

    def power_off(self, node):
        super().power_off(node)
        self.kill_routing(node)

    def boot(self, node):
        super().boot(node)
        self.start_routing(node)

    # ---- Queries ----
    def ask_router(self, command):
        """Returns the reply of the router's BIRD, or '' if BIRD does not run."""
        reply = ''
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as control:
            control.connect(str(self.file(ROUTER, '/run/bird/bird.ctl')))
            control.sendall(f'{command}\n'.encode())
            with control.makefile() as lines:
                lines.readline()  # the greeting
                for line in lines:
                    reply += line
                    if re.match(r'\d{4} ', line):
                        break
        return reply

    def wait_sessions(self):
        """Waits until the router has a BGP and a BFD session with each address of each node."""
        for command, state in ('show protocols', 'Established'), ('show bfd sessions', ' Up '):
            self.wait(
                f'"{command}" to list all sessions as{state}',
                lambda c=command, s=state: self.ask_router(c).count(s) == 2 * len(self.names),
            )

    def announcers(self, address):
        """Returns the nodes from which the router has a route to the address."""
        route = self.ask_router(f'show route {address}/{128 if ":" in address else 32}')
        return sorted(re.findall(r'via \S+ on br-(\w+)', route))

    def count_route_changes(self):
        """Returns the numbers of updates and withdrawals that each session of the router has
        received.
        """
        counters = re.findall(r'Import \w+: +(\d+)', self.ask_router('show protocols all "bgp*"'))
        assert len(counters) == 4 * len(self.names)
        return counters

    def wait_routes(self, *nodes):
        """Waits until exactly these nodes announce both addresses."""
        self.wait(
            f'routes from {nodes or "no node"}',
            lambda: all(self.announcers(address) == list(nodes) for address in ADDRESSES),
        )

    def wait_served(self, node):
        """Waits until only this node announces the addresses, and the client reaches both."""
        self.wait_routes(node)
        for address in ADDRESSES:
            self.wait(f'{address} to answer the client', lambda a=address: self.answers(a))

    def answers(self, address):
        return self.run_in('c', 'ping', '-c1', '-W1', address, check=False).returncode == 0

    def has_address(self, node):
        return f' {ADDRESSES[0]}/' in sh('ip', '-n', self.ns(node), '-4', 'addr').stdout

    def start_watch(self, arp='host'):
        path = f'{self.dir}/watch-{len(self.processes)}'
        args = [self.probe, 'watch', 'eth0', self.address('c'), ADDRESSES[0], str(PORT)]
        self.client = self.spawn('c', ['env', f'PROBE_ARP={arp}', *args], os.path.basename(path))
        self.watch = Watch(path)
        return self.watch
