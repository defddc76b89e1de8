# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests floating IPs with a virtual MAC address (docs/design/virtual-mac.md).

The cluster has two nodes and an arbiter. The client has static neighbour entries, so it reaches a
floating IP only through the virtual MAC address. The gateway resolves addresses normally.
"""
import ipaddress
import json
import re
import time

import pytest

from lib import SETTLE_TIME, VIP, VIP6, sh
from test_arbiter import EVERYTHING, GATEWAY, HEARTBEATS, Pair
from test_bpf_datapath import start_without_bpf, wait_datapath_active
from test_hot_restart import kill_and_start

pytestmark = pytest.mark.root

MACS = {VIP: '00:00:5e:00:01:33', VIP6: '00:00:5e:00:02:33'}
SECOND_VIP = '10.90.0.202'
ROUTED = '10.91.0.1'
# An ARP request of 10.92.0.7 in VLAN 7, from the MAC address in the argument.
SEND_TAGGED = """import socket, sys
s, mac = socket.socket(socket.AF_PACKET, socket.SOCK_RAW), sys.argv[1]
s.bind(('eth0', 0))
arp = f'0806 0001 0800 0604 0001 {mac} 0a5c0007 000000000000 0a5c0008'
s.send(bytes.fromhex(f'ffffffffffff {mac} 8100 0007 {arp}'))"""
ECHO = {'ip': 'icmp type echo-request', 'ip6': 'icmpv6 type echo-request'}


def add_static_neighbour(c, address, mac):
    c.ip('c', f'neigh replace {address} lladdr {mac} dev eth0 nud permanent')


def ping(c, host, *arguments):
    return not c.run_in(host, 'ping', '-c1', '-W0.3', *arguments, check=False).returncode


def resolve(c, host, address):
    """Returns the MAC address that `host` learns for the address."""
    c.ip(host, f'neigh flush to {address}')
    c.wait(f'{host} to resolve {address}', lambda: ping(c, host, address))
    return cached_mac(c, host, address)


def cached_mac(c, host, address):
    return c.ip(host, f'neigh show to {address}').stdout.partition('lladdr ')[2][:17]


def switch_port(c, mac):
    """Returns the node to which the switch forwards frames for `mac`, or None."""
    table = json.loads(sh('bridge', '-j', '-n', c.ns('sw'), 'fdb', 'show').stdout)
    return next((row['ifname'][1:3] for row in table if row['mac'] == mac), None)


def unicast_filter(c, node):
    return sh('bridge', '-n', c.ns(node), 'fdb', 'show').stdout


class VirtualMacPair(Pair):
    def __init__(self, addresses=None):
        super().__init__(detection='1s')
        self.extra = f'arbiter = "{GATEWAY}"; stall_timeout = "5s"; startup_wait = "3s";'
        self.virtual_macs = addresses or MACS
        rows = ', '.join(
            f'{{ type = "fip"; name = "ip{i}"; address = "{address}"; virtual_mac = "{mac}"; }}'
            for i, (address, mac) in enumerate(self.virtual_macs.items())
        )
        self.groups = f'( {{ name = "web"; failover_limit = 0; resources = ( {rows} ); }} )'

    def up(self, start=True):
        super().up(start)
        for address, mac in self.virtual_macs.items():
            add_static_neighbour(self, address, mac)
        if start:
            self.wait_ready()
        return self

    def wait_ready(self):
        self.wait_stable()
        wait_datapath_active(self)
        # A move is refused until the coordinator has learned that the target is ready (G16).
        for node in self.names:
            self.wait(
                f'{node} to consider both nodes eligible',
                lambda n=node: not any(
                    row['reason'] in ('link', 'missing')
                    for row in self.group(n, 'web')['unmet_prerequisites']
                ),
            )
        self.cli('n1', 'group', 'move', 'web', 'n1', '--wait', check=False)
        self.wait_served_by('n1')

    def wait_served_by(self, node):
        self.wait_group(node, 'web', current=[node])
        for address, mac in self.virtual_macs.items():
            self.wait(
                f'{node} to answer for {address}',
                lambda a=address, m=mac: ping(self, 'c', a) and switch_port(self, m) == node,
            )


def test_virtual_mac_moves_with_the_address(use_cluster):
    c = use_cluster(VirtualMacPair().up())
    assert [r['virtual_mac'] for r in c.status('n2')['resources']] == list(MACS.values())
    c.cli('n1', 'group', 'move', 'web', 'n2', '--wait')
    c.wait_served_by('n2')
    for address, mac in MACS.items():
        assert mac in unicast_filter(c, 'n2') and mac not in unicast_filter(c, 'n1')
        assert resolve(c, 'g', address) == mac
        c.wait('the standby node to reach the address', lambda a=address: ping(c, 'n1', a))
    # The node's own address keeps the interface's MAC address.
    c.wait('the node to answer', lambda: ping(c, 'g', c.address('n2', 0)))
    assert c.macs['n2'] in c.ip('g', f'neigh show to {c.address("n2", 0)}').stdout
    c.power_off('n2')
    c.wait_served_by('n1')


@pytest.mark.slow
def test_own_requests_do_not_reveal_the_real_mac(use_cluster):
    """With the default arp_announce, the owner asks for a neighbour in the floating IP's name."""
    c = use_cluster(VirtualMacPair().up())
    for address, neighbour in (VIP, GATEWAY), (VIP6, f'fd90::{c.number("g")}'):
        # The gateway does not reply to the ping, so it sends no request of its own.
        family = 'ip6' if ':' in address else 'ip'
        rule = f'type filter hook input priority 0; {family} saddr {address} {ECHO[family]} drop;'
        c.run_in('g', 'nft', f'table {family} mute {{ chain in {{ {rule} }}; }}')
        c.ip('g', f'neigh flush to {address}')

        def learn(a=address, n=neighbour):
            c.ip('n1', f'neigh flush to {n}')
            ping(c, 'n1', '-I', a, n)
            return cached_mac(c, 'g', a)

        assert c.wait('the neighbour to learn the address', learn) == MACS[address]


@pytest.mark.slow
def test_node_that_has_the_virtual_mac_as_its_own_is_not_eligible(use_cluster):
    c = use_cluster(VirtualMacPair().up())
    c.ip('n2', f'link set eth0 address {MACS[VIP]}')
    c.wait('the report', lambda: 'is the MAC address of eth0' in c.cli('n2', 'events').stdout)
    assert c.group('n2', 'web')['unmet_prerequisites'] == [{'node': 'n2', 'reason': 'missing'}]
    c.ip('n2', f'link set eth0 address {c.macs["n2"]}')
    c.wait_ready()


@pytest.mark.slow
def test_hung_daemon_does_not_attract_the_virtual_mac(use_cluster):
    """The old owner keeps the addresses, but neither sends from the MAC nor routes for it."""
    c = use_cluster(VirtualMacPair().up())
    c.ip('n1', f'addr add {ROUTED}/32 dev lo')
    c.ip('c', f'route add {ROUTED} via {VIP}')
    c.wait('n1 to accept a routed packet', lambda: ping(c, 'c', ROUTED))
    c.freeze('n1')
    c.wait_served_by('n2')
    assert c.has_address('n1')
    for address, mac in MACS.items():
        ping(c, 'n1', '-I', address, 'fd90::254' if ':' in address else '10.90.0.254')
        assert switch_port(c, mac) == 'n2'
    # Without learning, the switch floods the frames for the virtual MAC address to both nodes.
    sh('bridge', '-n', c.ns('sw'), 'link', 'set', 'dev', 'pn2-0', 'learning', 'off')
    c.ip('sw', 'link set pn2-0 type bridge_slave fdb_flush')
    assert not ping(c, 'c', ROUTED)
    assert switch_port(c, MACS[VIP]) is None
    sh('bridge', '-n', c.ns('sw'), 'link', 'set', 'dev', 'pn2-0', 'learning', 'on')
    c.thaw('n1')
    assert c.wait_stable() == 'n2'
    c.wait_served_by('n2')
    c.wait('n1 to clean its filter', lambda: MACS[VIP] not in unicast_filter(c, 'n1'))
    assert not ping(c, 'c', ROUTED)


@pytest.mark.slow
def test_arbiter_probes_identify_the_peer(use_cluster):
    """A reply for the virtual MAC address counts as the peer's, and ends a double ownership."""
    c = use_cluster(VirtualMacPair().up())
    c.filter_between_nodes(HEARTBEATS)
    for node in c.names:
        c.wait_members(node, [node])
    time.sleep(10 * SETTLE_TIME)
    assert c.address_owners() == ['n1']
    c.filter_between_nodes(EVERYTHING)
    c.wait('two owners', lambda: c.address_owners() == c.names)
    c.filter_between_nodes(HEARTBEATS)
    c.wait('n2 to yield (A8)', lambda: c.address_owners() == ['n1'])
    c.wait_served_by('n1')
    c.filter_between_nodes()
    c.wait_served_by(c.wait_stable())


@pytest.mark.slow
def test_virtual_mac_survives_restart_and_reconfiguration(use_cluster, tmp_path):
    """Two addresses share one MAC address, which stays until the last of them has stopped."""
    c = use_cluster(VirtualMacPair({VIP: MACS[VIP], SECOND_VIP: MACS[VIP]}).up())
    c.ip('n1', f'addr add {ROUTED}/32 dev lo')
    c.ip('c', f'route add {ROUTED} via {VIP}')
    kill_and_start(c, 'n1', 0)
    c.wait_served_by('n1')
    c.ip('n1', f'addr del {VIP}/24 dev eth0')
    c.wait_served_by('n1')
    c.cli('n1', 'resource', 'stop', 'ip1', '--wait')
    c.wait('the first address to answer', lambda: ping(c, 'c', ROUTED))
    assert MACS[VIP] in unicast_filter(c, 'n1')
    c.cli('n1', 'resource', 'start', 'ip1', '--wait')
    other = '02:00:00:00:00:33'
    (tmp_path / 'conf').write_text(c.config_text('n1').replace(MACS[VIP], other))
    c.wait_forwarding()
    c.cli('n1', 'config', 'apply', str(tmp_path / 'conf'), '--yes', '--stop-groups')
    c.wait('the new MAC address', lambda: switch_port(c, other))
    assert not ping(c, 'c', VIP) and not ping(c, 'c', ROUTED)
    assert all(MACS[VIP] not in unicast_filter(c, node) for node in c.names)
    add_static_neighbour(c, VIP, other)
    c.wait('the address to answer', lambda: ping(c, 'c', VIP))


@pytest.mark.slow
def test_virtual_mac_on_a_bridge(use_cluster):
    """A bridge passes a frame up only if its forwarding database has the address as local."""
    c = use_cluster(VirtualMacPair().up(start=False))
    for node in c.names:
        c.ip(
            node,
            'addr flush dev eth0',
            'link add br0 up type bridge mcast_snooping 0',
            'link set eth0 master br0',
            *(command.replace('eth0', 'br0') for command in c.address_commands(node, 0)),
        )
        c.start(node)
    c.wait_ready()
    c.cli('n1', 'group', 'move', 'web', 'n2', '--wait')
    c.wait_served_by('n2')
    c.wait('the standby node to reach the address', lambda: ping(c, 'n1', VIP))


@pytest.mark.slow
def test_node_without_bpf_does_not_run_the_group(use_cluster):
    """Such a node would announce a MAC address for which it receives nothing."""
    c = use_cluster(VirtualMacPair().up(start=False))
    start_without_bpf(c, 'n1')
    c.start('n2')
    c.wait_served_by('n2')
    c.wait_members('n2', c.names)
    c.wait('the report of n1', lambda: c.group('n2', 'web')['unmet_prerequisites'])
    assert c.group('n2', 'web')['unmet_prerequisites'] == [{'node': 'n1', 'reason': 'missing'}]
    assert c.cli('n2', 'group', 'move', 'web', 'n1', '--wait', check=False).returncode
    assert c.address_owners() == ['n2']


@pytest.mark.slow
def test_owner_that_loses_its_programs_gives_up_the_group(use_cluster):
    """Without tcx, an ingress qdisc keeps the programs away. A hot restart is not such a loss."""
    c = VirtualMacPair()
    c.env['HOLDFAST_NO_TCX'] = '1'
    use_cluster(c.up())
    kill_and_start(c, 'n1', 0)
    c.wait_served_by('n1')
    time.sleep(4 * SETTLE_TIME)
    assert c.address_owners() == ['n1'] and not c.group('n1', 'web')['unmet_prerequisites']
    c.freeze('n1')  # holdfast-attach would otherwise restore clsact between the two commands
    c.run_in('n1', 'sh', '-c', 'tc qdisc del dev eth0 clsact && tc qdisc add dev eth0 ingress')
    c.thaw('n1')
    c.wait_served_by('n2')
    assert c.address_owners() == ['n2']


def use_mac_elsewhere(c, mac, address):
    """Gives the gateway an interface with that MAC address, as a VRRP router has."""
    c.ip(
        'g',
        f'link add vrrp link eth0 address {mac} type macvlan',
        'link set vrrp addrgenmode none',
        f'addr add {address} dev vrrp' + ' nodad' * (':' in address),
        'link set vrrp up',
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    'address, other, destination',
    [
        pytest.param(VIP, '10.92.0.7/24', '10.92.0.8', id='arp'),
        pytest.param(VIP, '10.92.0.7/24', '224.0.0.18', id='vrrp', marks=pytest.mark.slow),
        pytest.param(VIP6, 'fe80::7/64', 'ff02::12', id='vrrp6', marks=pytest.mark.slow),
    ],
)
def test_foreign_use_of_the_virtual_mac_is_reported(use_cluster, address, other, destination):
    """Case env-9. The other machine has a different IP address."""
    c = use_cluster(VirtualMacPair().up())
    use_mac_elsewhere(c, MACS[address], other)

    def report():
        ping(c, 'g', '-I', 'vrrp', destination)
        return re.search(r'(\S+) also uses its virtual_mac; choose ([0-9a-f:]+)', shown(c))

    derived = b'\x02\x48' + ipaddress.ip_address(address).packed[-4:]
    assert c.wait('the report', report).groups() == (other.partition('/')[0], derived.hex(':'))
    assert c.address_owners() == ['n1']


def shown(c):
    return c.cli('n2', 'status', check=False).stdout


@pytest.mark.slow
def test_reflected_frames_and_other_networks_are_no_foreign_use(use_cluster):
    """Some virtual switches return a guest's own broadcasts to it."""
    c = use_cluster(VirtualMacPair().up())
    c.ip('sw', 'link set pn1-0 type bridge_slave hairpin on')
    c.cli('n1', 'group', 'move', 'web', 'n2', '--wait')
    c.cli('n1', 'group', 'move', 'web', 'n1', '--wait')
    c.run_in('g', 'python3', '-c', SEND_TAGGED, MACS[VIP].replace(':', ''))
    ping(c, 'n1', '-I', VIP, '-b', '10.90.0.255')
    time.sleep(6)  # longer than the interval of the prerequisite scan
    assert 'virtual_mac' not in shown(c) + c.cli('n1', 'events').stdout
