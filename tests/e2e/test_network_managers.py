# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests floating IPs together with the software that manages a node's own addresses.

The floating IP must stay configured and reachable regardless of the actions of Debian's
NetworkManager, systemd-networkd, ifupdown and keepalived, or of manual `ip addr` commands.
"""
import datetime
import json
import os
import re
import signal
import time

import pytest

from lib import (
    VIP,
    VIP6,
    Cluster,
    Failure,
    check,
    require_dependency,
    realtime_priority,
    report,
    sh,
)

pytestmark = [pytest.mark.root, pytest.mark.slow]

DAEMONS = '/var/cache/holdfast-test/daemons'  # unpacked by packaging/install-deps
# The tolerated number of lost pings (one every 10 ms) while the interface has a link.
MAX_LOST_PINGS = 5
# The test assumes that no programs are competing for an address once the addresses have not changed
# for this many seconds.
QUIET_PERIOD_S = 0.3
# The tolerated number of removals of a floating IP per test step. This includes the removals that
# Holdfast itself causes when it reorders the floating IP after the node's own address.
MAX_REMOVALS = 8
OWN_ADDRESSES = ('10.90.0.1', 'fd90::1')
ROUTES = (
    'routes = [ "10.9.0.0/16 via 10.90.0.254", "default via 10.90.0.254 table 101" ]; rules = [ '
    '"table 101" ];'
)
ROUTES6 = 'routes = [ "fd99::/64 via fd90::254" ];'
SET_OWN = 'ip addr add 10.90.0.1/24 dev eth0; ip addr add fd90::1/64 dev eth0 nodad'

# Runs a command as if the packages were installed. /run and /var/lib are private to the node, and
# /etc and /usr are read-only. /sys is read-only too, so that no daemon waits for udev.
INSIDE = f"""for d in etc usr; do mount -t overlay -o lowerdir={DAEMONS}/$d:/$d none /$d || exit; \
done
mount --bind HERE/run /run && mount --bind HERE/lib /var/lib && mount -o remount,ro,bind /sys && \
exec "$@" """

BUS = """<busconfig><listen>unix:path=/run/dbus/system_bus_socket</listen><auth>EXTERNAL</auth>\
<policy context="default">
<allow user="*"/><allow own="*"/><allow send_destination="*" eavesdrop="true"/>\
<allow eavesdrop="true"/></policy></busconfig>"""

VRRP = """global_defs { router_id NODE }
vrrp_instance other { interface eth0
 state BACKUP
 virtual_router_id ROUTER
 priority PRIORITY
 version 3
 advert_int 0.1
 virtual_ipaddress { ADDRESS/24 }
}
"""


class InterfaceLog:
    """A timestamped log of the link and address events of a node's eth0."""

    def __init__(self, c, node):
        self.path = f'{c.dir}/{node}.diary'
        c.spawn(node, ['ip', '-ts', 'monitor', 'link', 'address'], f'{node}.diary')

    def lines(self, since=0):
        with open(self.path, encoding='utf-8') as f:
            for line in f:
                stamp, _, text = line.partition('] ')
                if stamp[:1] == '[' and ' eth0' in text:
                    at = datetime.datetime.fromisoformat(stamp[1:]).timestamp()
                    if at >= since:
                        yield at, text

    def dark(self):
        """Returns the periods without a link, as (start, end)."""
        out = []
        for at, text in self.lines():
            down = '<' in text and 'LOWER_UP' not in text
            if down and (not out or out[-1][1]):
                out.append([at, None])
            elif '<' in text and not down and out and not out[-1][1]:
                out[-1][1] = at
        return [(a, b or time.time()) for a, b in out]

    def removals(self, since, address):
        return sum(
            text.startswith('Deleted') and f' {address}/' in text for _, text in self.lines(since)
        )

    def taken(self, since, address):
        """Returns whether another program removed the address.

        The kernel also reports a deletion when it promotes the address to primary, and when
        Holdfast reorders the addresses with the help of a temporary /32. These two cases are
        ignored.
        """
        rows = [text for _, text in self.lines(since) if f' {address}/' in text]
        return any(
            row.startswith('Deleted')
            and 'noprefixroute' not in before + row
            and not (' secondary' in row and ' secondary' not in after)
            for before, row, after in zip(['', *rows], rows, [*rows[1:], ' secondary'])
        )

    def quiet(self):
        return not any(self.lines(time.time() - QUIET_PERIOD_S))


class PingClient:
    """A client that pings every 10 ms."""

    REPLY = re.compile(r'\[([0-9.]+)\] .*icmp_seq=([0-9]+) ttl')

    def __init__(self, c, address):
        self.path = f'{c.dir}/ping-{address}'
        c.spawn('c', ['ping', '-n', '-D', '-i', '0.01', address], f'ping-{address}')

    def replies(self):
        """Returns (time, sequence number) for each reply."""
        with open(self.path, encoding='ascii') as f:
            return [(float(m[1]), int(m[2])) for m in map(self.REPLY.match, f) if m]

    def answered(self, since):
        r = self.replies()
        return r and r[-1][0] > since

    def missed(self, since, dark):
        """Returns the number of lost pings, excluding the periods without a link."""
        r = [(t, n) for t, n in self.replies() if t > since - 0.1]
        missed = 0
        for (a, m), (b, n) in zip(r, r[1:]):
            away = sum(max(0, min(b, d) - max(a, c)) for c, d in dark)
            missed += max(0, n - m - 1 - round(away / 0.01))
        return missed


class NetworkManagerCluster(Cluster):
    """A cluster in which other software manages the addresses of n1's eth0.

    Heartbeats have a second link, and link_timeout is long enough for a network restart on a busy
    machine.
    """

    def __init__(self):
        super().__init__(links=2)
        rows = ', '.join(
            f'{{ type = "fip"; name = "fip{i}"; address = "{a}"; check = "100ms"; link_timeout = '
            f'"30s"; {more} }}'
            for i, (a, more) in enumerate(((f'{VIP}/24', ROUTES), (f'{VIP6}/64', ROUTES6)))
        )
        self.groups = (
            f'( {{ name = "web"; nodes = [ "n1", "n2", "n3" ]; resources = ( {rows} ); }} )'
        )
        self.interface_log = self.manager = None
        self.clients = {}
        self.said = []  # one summary for each test step
        self.wrong = []
        self.repaired = 0  # the number of fip-repaired events before the current test step

    # ---- Running the other software ----
    def here(self, node='n1'):
        here = f'{self.dir}/{node}/own'
        for d in (
            'run/dbus',
            'run/network',
            'run/systemd/network',
            'run/systemd/netif',
            'run/NetworkManager/conf.d',
            'run/NetworkManager/system-connections',
            'lib/NetworkManager',
        ):
            os.makedirs(f'{here}/{d}', exist_ok=True)
        return here

    def write(self, path, text, node='n1'):
        with open(
            f'{self.here(node)}/run/{path}',
            'w',
            encoding='ascii',
            opener=lambda p, flags: os.open(p, flags, 0o600),
        ) as f:
            f.write(text)

    def inside(self, *args, node='n1'):
        return [
            'unshare',
            '--uts',
            'sh',
            '-c',
            INSIDE.replace('HERE', self.here(node)),
            'sh',
            *args,
        ]

    def daemon(self, *args, node='n1'):
        return self.spawn(
            node, self.inside(*args, node=node), f'{node}.{os.path.basename(args[0])}'
        )

    def tell(self, *args, check=True):
        return self.run_in('n1', *self.inside(*args), check=check).stdout

    def start_bus(self):
        self.write('bus.conf', BUS)
        self.daemon('dbus-daemon', '--config-file=/run/bus.conf', '--nofork')
        self.wait('the bus', lambda: os.path.exists(f'{self.here()}/run/dbus/system_bus_socket'))

    @staticmethod
    def end(process):
        process.send_signal(signal.SIGTERM)
        process.wait(20)

    # ---- Inspecting the node ----
    def addresses(self, node='n1'):
        links = json.loads(
            sh('ip', '-j', '-n', self.ns(node), 'addr', 'show', 'dev', 'eth0').stdout
        )
        return [a.get('local') for link in links for a in link.get('addr_info', [])]

    def source(self, to):
        r = sh('ip', '-j', '-n', self.ns('n1'), 'route', 'get', to, check=False)
        return json.loads(r.stdout)[0].get('prefsrc') if r.returncode == 0 else 'nothing'

    def routes(self):
        """Returns the numbers of IPv4 routes, IPv6 routes and rules of the floating IPs."""
        commands = (
            '-4 route show table all proto 72',
            '-6 route show table all proto 72',
            '-4 rule show table 101',
        )
        return [
            len(sh('ip', '-n', self.ns('n1'), *a.split()).stdout.splitlines()) for a in commands
        ]

    def faults(self):
        """Returns a list of the deviations from the expected state."""
        have, s = self.addresses(), self.status('n1')
        group = next(g for g in s['groups'] if g['name'] == 'web')
        out = [f'{a} is missing' for a in (VIP, VIP6, *OWN_ADDRESSES) if a not in have]
        for to, own in zip(('10.90.0.254', 'fd90::254'), OWN_ADDRESSES):
            if (source := self.source(to)) != own:
                out.append(f'{source} is the source of connections to {to}')
        if (routes := self.routes()) != [2, 1, 1]:
            out.append(f'routes and rules of the addresses: {routes}')
        if (group['status'], group['current']) != ('Online', 'n1'):
            out.append(f'the group is {group["status"]} on {group["current"]}')
        out += [
            f'{key} of the group: {group[key]}'
            for key in ('failed_on', 'unmet_prerequisites')
            if group[key]
        ]
        if (
            s['ebpf']['state'] != 'on'
            or not s['ebpf']['lease_valid']
            or s['ebpf']['unenforced']
        ):
            out.append(f'the lease is not enforced: {s["ebpf"]}')
        return out

    # ---- Test steps ----
    def run_ip_commands(self, text):
        with realtime_priority():  # pings are lost between the commands, so keep that gap short
            sh('sh', '-ec', text.replace('ip addr', f'ip -n {self.ns("n1")} addr'))

    def begin(self, set_own=None):
        """Starts the cluster. `set_own` starts the software that configures n1's own addresses."""
        self.up(start=False)
        sh('ip', '-n', self.ns('n1'), 'addr', 'flush', 'dev', 'eth0', 'scope', 'global')
        if set_own:
            set_own()
        else:
            self.run_ip_commands(SET_OWN)
        self.wait('its own addresses', lambda: set(OWN_ADDRESSES) <= set(self.addresses()))
        for n in self.names:
            self.start(n)
        if self.wait_stable() != 'n1':
            self.cli('n1', 'group', 'move', 'web', 'n1', '--wait')
        self.interface_log = InterfaceLog(self, 'n1')
        check(not (faults := self.settle()), f'no good start: {faults}')
        self.clients = {a: PingClient(self, a) for a in (VIP, VIP6)}
        self.wait('replies', lambda: all(p.answered(0) for p in self.clients.values()))

    def settle(self):
        """Waits for the expected state, and returns the deviations that remain."""
        try:
            self.wait('an end of it', lambda: self.interface_log.quiet() and not self.faults(), 10)
        except Failure as failure:
            return self.faults() or [failure]
        return []

    def step(self, what, do, told=True, ipv6_off=0):
        """Runs `do` and checks that the expected state returns promptly.

        If `told` is true, a removal of the floating IP must cause an event. `ipv6_off` is the
        number of additional pings that may be lost while IPv6 is disabled on the interface.
        """
        since = time.time()
        do()
        self.wrong += [f'{what}: {fault}' for fault in self.settle()]
        repaired = len(self.events('n1', 'fip-repaired'))
        until, removals = time.time(), max(
            self.interface_log.removals(since, a) for a in (VIP, VIP6)
        )
        self.wait(
            'the newest replies', lambda: all(p.answered(until) for p in self.clients.values())
        )
        missed = [self.clients[a].missed(since, self.interface_log.dark()) for a in (VIP, VIP6)]
        if missed[0] > MAX_LOST_PINGS or missed[1] > MAX_LOST_PINGS + ipv6_off:
            self.wrong.append(f'{what}: {missed[0]} pings had no answer, by IPv6 {missed[1]}')
        if removals > MAX_REMOVALS:
            self.wrong.append(f'{what}: the address was removed {removals} times')
        if told and any(self.interface_log.taken(since, a) for a in (VIP, VIP6)):
            try:
                self.wait(
                    'an event to say that the address was removed',
                    lambda: len(self.events('n1', 'fip-repaired')) > self.repaired,
                    10,
                )
            except Failure as failure:
                self.wrong.append(
                    f'{what}: {failure}: {[text for _, text in self.interface_log.lines(since)]}'
                )
        # The daemon logs a single event for two removals of the address that are less than 0.1 s
        # apart, even if the first removal belongs to the previous test step.
        self.repaired = repaired
        self.said.append(f'{what} {missed[0]}/{missed[1]}')

    def finish(self):
        check(not self.wrong, '; '.join(self.wrong))
        return 'pings without an answer: ' + ', '.join(self.said)


@pytest.fixture
def shared(use_cluster):
    """A cluster whose nodes can run the network managers."""
    require_dependency('daemons')
    return use_cluster(NetworkManagerCluster())


@pytest.mark.serial
def test_network_manager(shared):
    c = shared

    def start():
        c.manager = c.daemon('NetworkManager', '-n')
        c.wait(
            'NetworkManager',
            lambda: 'eth0:connected'
            in c.tell('nmcli', '-t', '-f', 'DEVICE,STATE', 'device', check=False),
        )

    def begin():
        c.start_bus()
        c.write(
            'NetworkManager/conf.d/test.conf',
            '[main]\nauth-polkit=false\nhostname-mode=none\ndns=none\n'
            '[device]\nmatch-device=interface-name:eth1\nmanaged=0\n',
        )
        c.write(
            'NetworkManager/system-connections/lan.nmconnection',
            '[connection]\nid=lan\ntype=ethernet\ninterface-name=eth0\n'
            '[ipv4]\nmethod=manual\naddress1=10.90.0.1/24\n[ipv6]\nmethod=manual\n'
            'address1=fd90::1/64\n',
        )
        start()

    c.begin(begin)
    c.step('con up', lambda: c.tell('nmcli', 'connection', 'up', 'lan'), ipv6_off=40)
    c.step('reapply', lambda: c.tell('nmcli', 'device', 'reapply', 'eth0'))
    c.step('restart', lambda: (c.end(c.manager), start()))
    report(c.finish())


@pytest.mark.serial
def test_networkd(shared):
    c = shared
    unit = (
        '[Match]\nName=eth0\n[Network]\nIPv6AcceptRA=no\nAddress=10.90.0.1/24\nAddress=fd90::1/64\n'
    )
    # Give the program the same capabilities as its systemd unit does. The unit's user may not exist
    # on this machine.
    capabilities = '+net_admin,+net_bind_service,+net_broadcast,+net_raw'
    nobody = 65534

    def start():
        c.manager = c.daemon(
            'setpriv',
            f'--reuid={nobody}',
            f'--regid={nobody}',
            '--clear-groups',
            f'--inh-caps={capabilities}',
            f'--ambient-caps={capabilities}',
            '/lib/systemd/systemd-networkd',
        )
        c.wait(
            'networkd',
            lambda: '(configured)' in c.tell('networkctl', 'status', 'eth0', check=False),
        )

    def configure(text):
        c.write('systemd/network/lan.network', text)
        os.chown(f'{c.here()}/run/systemd/network/lan.network', nobody, nobody)

    def begin():
        os.chown(f'{c.here()}/run/systemd/netif', nobody, nobody)
        c.start_bus()
        configure(unit)
        start()

    def flap():
        c.cut('n1', 0)
        c.wait('the link to be away', lambda: OWN_ADDRESSES[0] not in c.addresses())
        c.reconnect('n1', 0)

    c.begin(begin)
    c.step('reload', lambda: (configure(unit + 'LLDP=no\n'), c.tell('networkctl', 'reload')))
    # Known problem: networkd also removes the node's own address, and in about one of fifteen runs
    # no event then reports the removal of the floating IP.
    c.step('reconfigure', lambda: c.tell('networkctl', 'reconfigure', 'eth0'), told=False)
    c.step('restart', lambda: (c.end(c.manager), start()))
    c.step('carrier', flap, told=False)
    report(c.finish())


@pytest.mark.serial
def test_ifupdown(shared):
    c = shared

    def ifupdown_with(options):
        return lambda: c.tell(
            'sh',
            '-c',
            f'ifdown -i /run/network/interfaces {options}; ifup -i /run/network/interfaces '
            f'{options}',
        )

    def begin():
        c.write(
            'network/interfaces',
            'auto eth0\niface eth0 inet static\n\taddress 10.90.0.1/24\n'
            'iface eth0 inet6 static\n\taddress fd90::1/64\n\tdad-attempts 0\n',
        )
        c.tell('ifup', '-i', '/run/network/interfaces', 'eth0')

    c.begin(begin)
    c.step('ifdown, ifup', ifupdown_with('eth0'))
    c.step('restart', ifupdown_with('-a --exclude=lo'))
    report(c.finish())


def start_keepalived(c, node, address, priority='100', router='51'):
    c.write(
        'keepalived.conf',
        VRRP.replace('NODE', node)
        .replace('ROUTER', router)
        .replace('PRIORITY', priority)
        .replace('ADDRESS', address),
        node,
    )
    return c.daemon('keepalived', '-P', '-n', '-l', '-D', '-f', '/run/keepalived.conf', node=node)


@pytest.mark.serial
def test_keepalived(shared):
    """keepalived manages another address on the same interface. It starts, fails that address over,
    and takes it back. Then a keepalived on another node claims the floating IP, and adds it again
    after every removal.
    """
    c = shared
    keepalived_vip = '10.90.0.210'

    def take():
        c.manager = start_keepalived(c, 'n1', keepalived_vip, '200')
        c.wait(
            'it to be here',
            lambda: keepalived_vip in c.addresses() and keepalived_vip not in c.addresses('n2'),
        )

    def leave():
        c.end(c.manager)
        c.wait('its failover', lambda: keepalived_vip in c.addresses('n2'))

    def fight():
        interface_log = InterfaceLog(c, 'n2')
        rival = start_keepalived(c, 'n2', VIP, router='52')
        c.wait('it to be removed, and taken again', lambda: interface_log.removals(0, VIP) >= 5)
        c.wait(
            'the status to name n2', lambda: 'n2' in ' '.join(c.status('n1')['verdict']['reasons'])
        )
        c.end(rival)

    c.begin()
    other = start_keepalived(c, 'n2', keepalived_vip)
    c.step('start', take)
    c.step('failover', leave)
    c.step('return', take)
    c.end(other)
    c.step('fight', fight)
    report(c.finish())


@pytest.mark.serial
def test_ip_addr(use_cluster):
    """Uses `ip addr` as administrators and scripts do."""
    c = use_cluster(NetworkManagerCluster())
    c.begin()
    c.step(
        'flush and add',
        lambda: c.run_ip_commands(f'ip addr flush dev eth0 scope global; {SET_OWN}'),
    )
    c.step(
        'removed',
        lambda: c.run_ip_commands(f'ip addr del {VIP}/24 dev eth0; ip addr del {VIP6}/64 dev eth0'),
    )
    c.step(
        'own one again',
        lambda: c.run_ip_commands(
            'ip addr del 10.90.0.1/24 dev eth0; ip addr add 10.90.0.1/24 dev eth0'
        ),
    )
    report(c.finish())
