# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the announcement of floating IPs by gratuitous ARP and neighbour advertisements.

A router keeps an ARP entry for hours, so a missed announcement causes an outage.
"""
import time

import pytest

from lib import VIP, VIP6, Cluster, Failure, Skipped, check, trigger_failover, sh
from test_arbiter import Pair

pytestmark = pytest.mark.netns

# seconds; a generous limit, but shorter than the interval of periodic announcements
RECOVERY_S = 20
EARLY_SERIES_S = 1.5  # the first four announcements of a series are sent within this many seconds


def wait_for_direct_reply(c, node):
    since = c.watch.now()
    c.wait(
        f'{node} to answer at its MAC address', lambda: node in c.watch.answering_nodes(since, None)
    )


def client_is_served_by(c, node, limit):
    since = c.watch.now()
    try:
        return c.wait('a reply', lambda: node in (who for _, who in c.watch.replies(since)), limit)
    except Failure:
        return False


def test_router_client_needs_an_announcement(cluster):
    """Validates the test client: ordinary ARP traffic of the new owner must not update the client's
    ARP entry for the floating IP.
    """
    c = cluster
    c.wait_stable()
    c.start_watch()
    c.run_in(
        'sw',
        'nft',
        'table bridge lossy { chain f { type filter hook forward priority 0; '
        f'arp saddr ip {VIP} arp daddr ip {VIP} drop; }}; }}',
    )
    _, new_owner, _, _ = trigger_failover(c, c.power_off)
    wait_for_direct_reply(c, new_owner)
    check(
        not client_is_served_by(c, new_owner, 1), 'the client has learned without an announcement'
    )
    c.start_watch(arp='host')
    check(client_is_served_by(c, new_owner, 60), 'a client with a default ARP cache is not served')


def end_early_announcements(c, node):
    """Waits until the announcement interval has grown to 2 s. Returns the number of
    fips-reannounced events so far.
    """
    time.sleep(EARLY_SERIES_S)
    return len(c.events(node, 'fips-reannounced'))


def drop_all_but_new_series(c):
    """Makes the switch pass only the initial burst of a series of announcements. Otherwise a
    periodic announcement could make the test pass by accident.
    """
    c.run_in(
        'sw',
        'nft',
        'table bridge burst { chain f { type filter hook forward priority 0; '
        f'oifname pc-0 arp saddr ip {VIP} arp daddr ip {VIP} '
        'limit rate 2/second burst 5 packets drop; }; }',
    )


class DualStack(Cluster):
    """A cluster whose group also has an IPv6 floating IP."""

    def default_groups(self):
        return (
            super()
            .default_groups()
            .replace(
                '} ); } )', f'}}, {{ type = "fip"; name = "fip6"; address = "{VIP6}/64"; }} ); }} )'
            )
        )

    def client_entry(self, address):
        return self.ip('c', f'neigh show {address}').stdout

    def seed_client(self, address, node):
        """Gives the client a neighbour entry that maps `address` to `node`. The client does not
        verify the entry, but updates it from an announcement.
        """
        self.ip('c', f'neigh replace {address} lladdr {self.macs[node]} dev eth0 nud stale')


class DualStackPair(DualStack, Pair):
    def __init__(self):
        super().__init__()
        self.groups = self.default_groups()


@pytest.mark.slow
@pytest.mark.parametrize('kind', [DualStack, DualStackPair])
def test_client_is_served_after_partition_heals(use_cluster, kind):
    """The owner and the client are partitioned from the other nodes and the arbiter, if any, while
    the new owner announces the address.
    """
    c = use_cluster(kind()).up()
    owner = c.wait_stable()
    w = c.start_watch()
    c.wait('replies', w.replies)
    c.ip(
        'sw',
        'link add island up type bridge',
        f'link set p{owner}-0 master island',
        'link set pc-0 master island',
    )
    new_owner = c.wait_owner([n for n in c.names if n != owner])
    before = end_early_announcements(c, new_owner)
    drop_all_but_new_series(c)
    c.seed_client(VIP6, owner)
    # The client returns first, because the owner's return triggers the only burst that can pass.
    c.ip('sw', 'link set pc-0 master br0', f'link set p{owner}-0 master br0')
    check(c.wait_stable() == new_owner, 'the group has moved again')
    check(client_is_served_by(c, new_owner, RECOVERY_S), 'no reply after the partition has healed')
    c.wait(
        'the IPv6 entry to change', lambda: c.macs[new_owner] in c.client_entry(VIP6), RECOVERY_S
    )
    c.wait(
        'an event with the reason and both addresses',
        lambda: any(
            owner in e['message'] and '2 floating IPs' in e['message']
            for e in c.events(new_owner, 'fips-reannounced')[before:]
        ),
    )


@pytest.mark.slow
def test_switch_forwards_long_after_carrier(use_cluster):
    """The switch ports begin to forward traffic long after their carrier has come up. Heartbeats
    use another network, so a node notices the change only when the gateway (the client) replies.
    """
    c = Cluster(links=2)
    c.heartbeat = [1]
    use_cluster(c).up()
    for node in c.names:
        c.ip(node, f'route add default via {c.address("c", 0)}')
    owner = c.wait_stable()
    c.wait('replies', c.start_watch().replies)
    c.run_in(
        'sw',
        'nft',
        'table bridge stp { chain f { type filter hook forward priority 0; '
        'iifname { pn1-0, pn2-0, pn3-0 } drop; }; }',
    )
    c.cut(owner, 0)
    new_owner = c.wait_owner([n for n in c.names if n != owner])
    end_early_announcements(c, new_owner)
    drop_all_but_new_series(c)
    c.run_in('sw', 'nft', 'delete table bridge stp')
    check(
        client_is_served_by(c, new_owner, RECOVERY_S), 'no reply after the ports began to forward'
    )
    c.wait(
        'explain to mention the gateway',
        lambda: 'the gateway answered' in c.cli(new_owner, 'explain', 'web').stdout,
    )


class Overlay(DualStack):
    """The client is behind a VXLAN port with neigh_suppress, as in an EVPN fabric."""

    def make_net(self):
        super().make_net()
        self.others.append('leaf')
        sh('ip', 'netns', 'add', self.ns('leaf'))
        if self.run_in(
            'sw',
            'ip',
            *'link add vx type vxlan id 5 remote 10.99.0.2 dstport 4789'.split(),
            check=False,
        ).returncode:
            raise Skipped('this kernel has no VXLAN')
        self.ip(
            'sw',
            f'link add under up type veth peer name under netns {self.ns("leaf")}',
            'addr add 10.99.0.1/24 dev under',
            'link set vx master br0 up',
            'link set vx type bridge_slave neigh_suppress on',
            f'link set pc-0 netns {self.ns("leaf")}',
        )
        self.ip(
            'leaf',
            'link set under up',
            'addr add 10.99.0.2/24 dev under',
            'link add br0 up type bridge mcast_snooping 0',
            'link set pc-0 master br0 up',
            'link add vx master br0 up type vxlan id 5 remote 10.99.0.1 dstport 4789',
        )


@pytest.mark.slow
def test_client_behind_neigh_suppress(use_cluster):
    c = use_cluster(Overlay()).up()
    owner = c.wait_stable()
    new_owner, third = (n for n in c.names if n != owner)

    # The new owner has never communicated with the client, so only the IPv4 announcement can reach
    # the client.
    c.seed_client(VIP, owner)
    c.cli(owner, 'group', 'move', 'web', new_owner, '--wait')
    c.wait('the ARP entry to change', lambda: c.macs[new_owner] in c.client_entry(VIP), RECOVERY_S)

    # A known neighbour gets the gratuitous ARP and the advertisement by unicast.
    w = c.start_watch()
    c.wait('replies', lambda: new_owner in (who for _, who in w.replies()))
    c.run_in(third, 'ping', '-c1', '-W10', c.address('c', 0))
    c.seed_client(VIP6, new_owner)
    c.cli(new_owner, 'group', 'move', 'web', third, '--wait')
    check(client_is_served_by(c, third, RECOVERY_S), 'the router has not learned the new owner')
    c.wait('the IPv6 entry to change', lambda: c.macs[third] in c.client_entry(VIP6), RECOVERY_S)
