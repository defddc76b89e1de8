# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the evidence that a node needs for a takeover in a two-node cluster with an arbiter
(docs/design/protocol.md, A5 to A13).

The scenario tests and the simulator cover the decisions. These tests cover the real probes and
replies.
"""
import json
import os
import signal
import time

import pytest

from lib import BIN, SETTLE_TIME, VIP, check, sh
from test_arbiter import HEARTBEATS, Pair

pytestmark = [pytest.mark.netns, pytest.mark.root]

VIP6 = 'fd90::200'
BROADCASTS_A_SECOND = 38  # the rate limit for broadcast probes (A9)


class MultiGroupPair(Pair):
    """A two-node cluster with one group for each list of addresses. All groups prefer `owner`."""

    def __init__(self, owner, *groups):
        super().__init__()
        self.owner, self.standby = owner, self.peer(owner)
        self.addresses = {address for group in groups for address in group}
        self.others = self.others + ['s']
        self.groups = '( ' + ', '.join(self.group_text(*g) for g in enumerate(groups)) + ' )'

    def group_text(self, number, addresses):
        def fip(i, address):
            place = '/32"; interface = "lo' if address.startswith('192.0.2.') else ''
            return f'{{ type = "fip"; name = "ip{number}-{i}"; address = "{address}{place}"; }}'

        return (
            f'{{ name = "g{number}"; nodes = [ "{self.owner}", "{self.standby}" ]; '
            f'resources = ( {", ".join(fip(*a) for a in enumerate(addresses))} ); }}'
        )

    def number(self, name):
        return 252 if name == 's' else super().number(name)

    def assigned_addresses(self, node):
        links = json.loads(sh('ip', '-n', self.ns(node), '-j', 'addr').stdout)
        return {a['local'] for link in links for a in link['addr_info']} & self.addresses

    def wait_serves(self, node):
        self.wait(
            f'{node} to hold all addresses', lambda: self.assigned_addresses(node) == self.addresses
        )

    def wait_stable(self):
        for node in self.names:
            self.wait_members(node, self.names)
        self.wait(
            'all groups to be online',
            lambda: all(
                group['status'] == 'Online'
                for node in self.names
                for group in self.status(node)['groups']
            ),
        )

    def wait_ready(self):
        self.wait_stable()
        for group in self.status(self.owner)['groups']:
            # The group is on the other node if its preferred owner started only after startup_wait
            # had expired.
            if group['current'] != self.owner:
                self.cli(self.owner, 'group', 'move', group['name'], self.owner, '--wait')
        self.wait_serves(self.owner)

    def local_events(self, node, name):
        return [event for event in self.events(node, name) if event['origin'] == node]

    def switch(self, rules=''):
        sh(
            'ip',
            'netns',
            'exec',
            self.ns('sw'),
            'nft',
            '-f',
            '-',
            input=f'''table bridge faults
delete table bridge faults
table bridge faults {{
chain ingress {{
type filter hook prerouting priority 0
}}
chain egress {{
type filter hook forward priority 0
}}
}}
{rules}
''',
        )

    def check_nothing_moves(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            check(
                not self.assigned_addresses(self.standby),
                f'the standby holds {self.assigned_addresses(self.standby)}',
            )
            check(
                self.assigned_addresses(self.owner) == self.addresses,
                'the owner has given up an address',
            )
            time.sleep(0.1)

    def confirm(self, node):
        self.cli(node, 'fence', 'confirm', self.peer(node), '--i-checked-that-it-is-off')


@pytest.mark.slow
@pytest.mark.parametrize('owner, address', [('n2', VIP), ('n1', VIP6)], ids=['ipv4', 'ipv6'])
def test_standby_with_heavy_loss_does_not_take_over(use_cluster, owner, address):
    c = use_cluster(MultiGroupPair(owner, [address]).up())
    c.wait_ready()
    starts = len(c.local_events(c.standby, 'group-starting'))
    for percent, seconds in ((90, 4), (95, 2), (75, 2)):
        c.switch(
            f'add rule bridge faults egress oifname "p{c.standby}-0" '
            f'numgen random mod 100 < {percent} drop'
        )
        c.check_nothing_moves(seconds)
    c.switch()
    c.wait_stable()
    check(len(c.local_events(c.standby, 'group-starting')) == starts, 'the standby started a group')
    c.power_off(c.owner)
    c.wait_serves(c.standby)


@pytest.mark.slow
def test_reboot_during_maintenance(use_cluster):
    c = use_cluster(MultiGroupPair('n1', [VIP]).up())
    c.wait_ready()
    c.signal('n2', signal.SIGTERM, tree=False)
    c.agents['n2'].wait()
    c.power_off('n2')
    c.block('n1')
    c.boot('n2')
    c.wait(
        'n2 to wait for n1',
        lambda: c.assigned_addresses('n2')
        or (c.status('n2') and c.local_events('n2', 'awaiting-peer')),
    )
    c.check_nothing_moves(2 * SETTLE_TIME)
    status = c.cli('n2', 'status', check=False).stdout
    check('holdfast fence confirm n1' in status, status)
    c.power_off('n1')
    c.confirm('n2')
    c.wait_serves('n2')


@pytest.mark.slow
def test_many_groups_share_one_probe_budget(use_cluster):
    c = use_cluster(
        MultiGroupPair(
            'n1', *([f'10.90.0.{100 + i}' if i % 4 else f'fd90::1{i:02}'] for i in range(40))
        ).up()
    )
    c.wait_ready()
    began = time.monotonic()
    c.switch(
        '''add counter bridge faults probes
add rule bridge faults ingress iifname "pn2-0" meta pkttype != { host, other } counter name probes
add rule bridge faults ingress meta pkttype != { host, other } limit rate over 100/second drop'''
    )
    c.filter_between_nodes(HEARTBEATS)
    c.wait(
        'the owner to be seen',
        lambda: c.assigned_addresses('n2') or c.local_events('n2', 'address-in-use'),
    )
    c.check_nothing_moves(2)
    counter = c.run_in('sw', 'nft', '-j', 'list', 'counter', 'bridge', 'faults', 'probes').stdout
    probes = json.loads(counter)['nftables'][-1]['counter']['packets']
    check(0 < probes <= BROADCASTS_A_SECOND * (time.monotonic() - began), f'{probes} broadcasts')
    # Simulate a broadcast storm that exhausts the switch's limit. Unicast probes still reach the
    # owner.
    c.switch('add rule bridge faults ingress iifname "pn2-0" meta pkttype != { host, other } drop')
    c.check_nothing_moves(2.5)
    c.switch()
    c.power_off('n1')
    c.wait_serves('n2')


@pytest.mark.slow
def test_takeover_probes_every_address(use_cluster):
    """The standby can reach only one of the owner's addresses, as if that address were on a
    separate VLAN. The nine regular probe cycles never get to that address, so the takeover itself
    must probe it (A6).
    """
    groups = [[f'10.90.0.{100 + i}'] for i in range(16)]
    groups[-1].append(VIP6)
    c = use_cluster(MultiGroupPair('n1', *groups).up())
    c.wait_ready()
    c.switch(
        f'''add rule bridge faults egress {HEARTBEATS}
add rule bridge faults egress iifname "pn1-0" oifname "pn2-0" ether type arp drop'''
    )
    c.wait(
        'the owner to be seen',
        lambda: c.assigned_addresses('n2') or c.local_events('n2', 'address-in-use'),
    )
    c.check_nothing_moves(2)


@pytest.mark.slow
@pytest.mark.parametrize('address', [VIP, VIP6], ids=['ipv4', 'ipv6'])
def test_replies_are_distinguished_by_mac(use_cluster, address):
    """Host s first answers ARP probes with the MAC address of the dead owner, as a switch with ARP
    suppression does. Later it answers with its own MAC address. The address on lo cannot be probed,
    and must not block the takeover."""
    c = use_cluster(MultiGroupPair('n1', [address, '192.0.2.1']).up())
    c.wait_ready()
    c.make_host('s')
    c.cut('s')
    c.ip(
        's',
        f'link set eth0 address {c.macs["n1"]}',
        f'addr add {address}/64 dev eth0 nodad'
        if ':' in address
        else f'addr add {address}/24 dev eth0',
    )
    c.reconnect('s')
    c.power_off('n1')
    c.wait(
        'the status to name the dead node',
        lambda: f'by node n1 (MAC {c.macs["n1"]})' in c.cli('n2', 'status', check=False).stdout,
    )
    c.confirm('n2')
    c.wait_serves('n2')

    c.cut('s')
    c.ip('s', 'link set eth0 address 02:00:00:00:00:99')
    c.boot('n1')
    c.wait_stable()
    c.cli('n2', 'group', 'move', 'g0', 'n1', '--wait')
    c.wait_serves('n1')
    c.power_off('n1')
    c.wait_serves('n2')
    c.reconnect('s')
    c.wait(
        'n2 to notice the third machine',
        lambda: any(
            '02:00:00:00:00:99' in json.dumps(event)
            for event in c.local_events('n2', 'address-in-use')
        ),
    )
    time.sleep(SETTLE_TIME)
    check(c.assigned_addresses('n2') == c.addresses, 'n2 has given way to a third machine')


def test_config_check_rejects_unprobeable_group(tmp_path):
    path = tmp_path / 'holdfast.conf'
    path.write_text(
        '''cluster = { name = "c"; arbiter = "192.0.2.254"; };
nodes = ( { name = "a"; links = "192.0.2.1"; }, { name = "b"; links = "192.0.2.2"; } );
groups = ( { name = "g"; resources = (
    { name = "x"; type = "fip"; address = "198.51.100.1/32"; interface = "lo"; } ); } );
'''
    )
    result = sh(
        'unshare', '-n', os.path.join(BIN, 'holdfast'), 'config', 'check', str(path), check=False
    )
    check(
        result.returncode == 2
        and 'group "g": none of its floating IPs can be probed' in result.stderr,
        str(result),
    )
