# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the detection of poor connectivity: the ping rate, dead switch ports and full queues.

These are rules A20 to A24 and L21 of docs/design/protocol.md. tests/stories/connectivity.story
checks the timing.
"""
import json
import time

import pytest

from lib import Cluster, check, check_single_owner, sh
from test_arbiter import GATEWAY, Pair

pytestmark = [pytest.mark.netns, pytest.mark.root]

FLOOD = '''
import socket, time
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
start = time.monotonic()
for i in range(10 ** 6):  # 1.5 Mbit/s
    s.sendto(bytes(1400), ('10.90.0.254', 9))
    time.sleep(max(0, start + i / 130 - time.monotonic()))
'''


def with_heartbeat_network(cluster):
    """Puts clients and the gateway on link 0, and heartbeats on link 1 only. Returns the cluster.
    """
    cluster.links, cluster.heartbeat = 2, [1]
    return cluster


def set_client_forwarding(c, node, forwards):
    """Enables or disables forwarding on the node's client port, which keeps its carrier."""
    sh(
        'bridge',
        '-n',
        c.ns('sw'),
        'link',
        'set',
        'dev',
        f'p{node}-0',
        'state',
        '3' if forwards else '0',
    )


def wait_reason(c, node, text):
    def reported():
        verdict = (c.status(node) or {}).get('verdict', {})
        return any(text in reason for reason in verdict.get('reasons', [])) and verdict['level']

    level = c.wait(f'{node} to report "{text}"', reported)
    check(level != 'healthy', f'{node} is healthy although {text}')


def wait_healthy(c):
    c.wait(
        'all nodes to be healthy',
        lambda: all(
            (c.status(n) or {}).get('verdict', {}).get('level') == 'healthy' for n in c.names
        ),
    )


def wait_answered(c, watch, nodes):
    c.wait(
        f'one of {nodes} to answer the client',
        lambda: any(watch.answering_nodes(watch.now() - 200000, watch.now()) == [n] for n in nodes),
    )


def count_stops(c, node):
    return sum(event['origin'] == node for event in c.events(node, 'group-stopping'))


def spread_groups(c):
    """Places one group on each node. Returns the number of group stops so far on each node."""
    wanted = {'web': 'n1', 'db': 'n2'}
    for group, node in c.wait('both groups to run', c.whole).items():
        if node != wanted[group]:
            c.cli(node, 'group', 'move', group, wanted[group], '--wait')
    c.wait('one group on each node', lambda: c.whole() == wanted)
    return {node: count_stops(c, node) for node in c.names}


@pytest.mark.slow
def test_pair_port_forwards_nothing(use_cluster):
    c = use_cluster(with_heartbeat_network(Pair('240ms')).up())
    stops = spread_groups(c)
    watch = c.watch_again()
    since = watch.now()

    set_client_forwarding(c, 'n2', False)
    c.wait('db to move', lambda: c.whole() == {'web': 'n1', 'db': 'n1'})
    for node in c.names:
        wait_reason(c, node, 'the arbiter is reachable from n1 but not from n2')
    refused = c.cli('n1', 'may', 'reboot', 'n1', '--take', check=False)
    check(refused.returncode == 1 and 'group web' in refused.stdout, f'may reboot: {refused}')
    for way in ('move', 'node'):
        drill = c.cli('n2', 'drill', 'web', '--by', way, '--force', '--yes', check=False)
        check(drill.returncode == 1 and 'The drill failed' in drill.stdout, f'drill: {drill}')
    for fault in ('--down', '--leave'):
        future = json.loads(c.cli('n2', 'simulate', fault, 'n1', '--json', check=False).stdout)
        check(all(g['outage_us'] is None for g in future['groups']), f'{fault}: {future}')
    check(count_stops(c, 'n1') == stops['n1'], 'n1 has stopped a group')

    set_client_forwarding(c, 'n2', True)
    wait_healthy(c)
    set_client_forwarding(c, 'n1', False)
    wait_answered(c, watch, ['n2'])
    check_single_owner(watch, since, watch.now())
    c.wait(
        'explain to give the reason',
        lambda: 'the arbiter is reachable from another node'
        in c.cli('n2', 'explain', 'web', check=False).stdout,
    )


@pytest.mark.slow
def test_pair_gateway_fails_and_limits_pings(use_cluster):
    """An unreachable gateway causes no move, and gets at most 25 pings per second from a node."""
    c = use_cluster(with_heartbeat_network(Pair('240ms')).up())
    stops = spread_groups(c)
    start = time.monotonic()
    c.run_in(
        'g',
        'nft',
        'table ip mute { chain input { type filter hook input priority 0; '
        f'ip saddr {c.address("n1", 0)} icmp type echo-request counter; '
        'icmp type echo-request drop; }; }',
    )
    for node in c.names:
        wait_reason(c, node, f'arbiter {GATEWAY} is not responding')
    rules = c.run_in('g', 'nft', 'list', 'table', 'ip', 'mute').stdout.split()
    pings, seconds = int(rules[rules.index('packets') + 1]), time.monotonic() - start
    check(0 < pings <= 25 * seconds + 2, f'{pings} pings in {seconds:.2f} s')
    c.run_in('g', 'nft', 'delete', 'table', 'ip', 'mute')
    wait_healthy(c)
    check({n: count_stops(c, n) for n in c.names} == stops, 'a group has moved')


@pytest.mark.slow
def test_last_node_finds_new_gateway_address(use_cluster):
    """The gateway changes its MAC address without announcing it, and the node's kernel never
    verifies its ARP entry. The node must still find the gateway.
    """
    c = use_cluster(Pair('240ms').up(start=False))
    c.run_in(
        'n1',
        'sysctl',
        '-qw',
        'net.ipv4.neigh.eth0.delay_first_probe_time=3600',
        'net.ipv4.neigh.eth0.base_reachable_time_ms=3600000',
    )
    c.start('n1')
    c.wait('n1 to run both groups', lambda: c.group_locations() == {'web': ['n1'], 'db': ['n1']})
    c.ip('g', 'link set eth0 address 02:00:00:00:99:99')
    replies = c.status('n1')['arbiters'][0]['replies']
    c.wait('more replies', lambda: c.status('n1')['arbiters'][0]['replies'] > replies + 10)
    c.wait('n1 to run both groups', lambda: c.group_locations() == {'web': ['n1'], 'db': ['n1']})


@pytest.mark.slow
def test_three_nodes_port_forwards_nothing(use_cluster):
    c = use_cluster(with_heartbeat_network(Cluster(extra='arbiter = "10.90.0.254";')).up())
    owner = c.wait_stable()
    watch = c.start_watch()
    others = [n for n in c.names if n != owner]
    set_client_forwarding(c, owner, False)
    wait_answered(c, watch, others)
    for node in c.names:
        wait_reason(c, node, f'but not from {owner}')
    set_client_forwarding(c, owner, True)
    wait_healthy(c)


@pytest.mark.slow
@pytest.mark.parametrize('make', [Cluster, Pair], ids=['three-nodes', 'pair'])
def test_full_queue(use_cluster, make):
    """The owner's packets are delayed in a full queue. Its heartbeats arrive, but every lease grant
    has expired by the time it is received.

    The owner's last replies to the client are delayed too, so only the scenario tests can check for
    a single owner.
    """
    c = use_cluster(make(detection='240ms').up())
    owner = c.wait_stable()
    watch = c.start_watch()
    wait_answered(c, watch, [owner])
    c.run_in(
        owner,
        'tc',
        'qdisc',
        'add',
        'dev',
        'eth0',
        'root',
        'tbf',
        'rate',
        '1mbit',
        'burst',
        '5k',
        'latency',
        '400ms',
    )
    flood = c.spawn(owner, ['/usr/bin/python3', '-c', FLOOD], 'flood.log')
    wait_answered(c, watch, [n for n in c.names if n != owner])
    for node in c.names:
        wait_reason(
            c,
            node,
            f'node {owner} cannot get a lease, so it cannot run groups: its ' 'heartbeats take',
        )
    new_owner = c.wait_owner([n for n in c.names if n != owner])
    refused = c.cli(new_owner, 'may', 'reboot', check=False)
    check(refused.returncode == 1, f'may reboot: {refused}')
    flood.terminate()
    c.wait('the end of the delay', lambda: c.events(owner, 'lease-starved-end'))
