# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests floating IPs that temporarily lose their link, interface or subnet. Heartbeats use a
separate link.
"""
import time

import pytest

from lib import VIP, VIP6, Cluster
from lib import check, check_duration, check_single_owner, realtime_priority, report, sh
from test_hostile import start_served_watch

pytestmark = [pytest.mark.root, pytest.mark.slow]

GAP_MS = 60  # The longest permitted outage when the address does not have to move.


def make_link_cluster(nodes='[ "n1", "n2", "n3" ]', timeout='300ms'):
    c = Cluster(links=2)
    c.heartbeat = [1]
    c.groups = f'''( {{ name = "web"; nodes = {nodes};
  resources = ( {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; \
link_timeout = "{timeout}"; }},
    {{ type = "fip"; name = "fip2"; address = "{VIP6}/64"; check = "100ms"; \
link_timeout = "{timeout}"; }} ); }} )'''
    return c


def wait_served(c):
    """Waits for a healthy cluster, and returns the owner and the Watch."""
    c.wait_group('n1', 'web')
    for n in c.names:
        c.wait_members(n, c.names)
    return c.wait_owner(), start_served_watch(c)


def set_client_ports(c, nodes, state):
    """Sets the state of the nodes' ports on the client switch. Heartbeats are not affected."""
    for n in nodes:
        sh('ip', '-n', c.ns('sw'), 'link', 'set', f'p{n}-0', state)


def run_realtime_shell(c, node, text):
    with realtime_priority():
        c.run_in(node, 'sh', '-ec', text)


def own_address_commands(c, node, interface='eth0'):
    """Returns the shell commands that configure the node's own addresses."""
    return (
        f'ip addr add {c.address(node, 0)}/24 dev {interface}; '
        f'ip -6 addr add fd90::{c.number(node)}/64 dev {interface} nodad'
    )


def wait_reply_ms(c, w, since, what):
    """Waits for the first reply to the client after `since`, and returns the delay in ms."""
    first = c.wait(what, lambda: [t for t, who in w.replies(since) if who[0] != '='])[0]
    return (first - since) / 1000


def check_no_failure(c, w, since):
    """Checks that no failure was counted, and that two nodes never answered at once."""
    for n in c.names:
        group = c.group(n, 'web')
        check(not group['failed_on'] and not group['failovers'], f'{n} counts a failure: {group}')
    check_single_owner(w, since, w.now())


@pytest.mark.serial
def test_switch_outage(use_cluster):
    """All nodes lose their link to the clients. The group does not move during the outage, and
    afterwards runs on the first node whose link returns.
    """
    c = use_cluster(make_link_cluster().up())
    owner, w = wait_served(c)
    since = w.now()
    set_client_ports(c, c.names, 'down')
    time.sleep(3)
    verdict = c.status(owner)['verdict']
    check(
        verdict['level'] == 'down' and 'cannot be reached' in str(verdict['reasons']), f'{verdict}'
    )
    check(c.address_owners() == [owner], 'no node is better')
    set_client_ports(c, [owner], 'up')
    same = wait_reply_ms(c, w, w.now(), 'the owner to answer')
    set_client_ports(c, [owner], 'down')
    time.sleep(1)
    new_owner = next(n for n in c.names if n != owner)
    set_client_ports(c, [new_owner], 'up')
    other = wait_reply_ms(c, w, w.now(), 'the only node with a link to answer')
    check(c.wait_owner() == new_owner, 'it goes to the link')
    check(same < 1000 and other < 1000, f'{same} ms, and {other} ms on another node')
    set_client_ports(c, [n for n in c.names if n != new_owner], 'up')
    c.wait('all to be well', lambda: c.status(owner)['verdict']['level'] == 'healthy')
    check_no_failure(c, w, since)
    report(f'back {same:.0f} ms after its own link, {other:.0f} ms after another one')


@pytest.mark.serial
def test_flapping_port(use_cluster):
    """A brief link loss does not move the group. A long link loss moves it, but is not counted as a
    failure of the group."""
    c = use_cluster(make_link_cluster().up())
    owner, w = wait_served(c)
    since = w.now()
    for _ in range(3):
        with realtime_priority():
            set_client_ports(c, [owner], 'down')
            time.sleep(0.15)
            set_client_ports(c, [owner], 'up')
        time.sleep(0.3)
    check(
        c.address_owners() == [owner] and not c.events(owner, 'group-stopping'), 'the group moved'
    )
    set_client_ports(c, [owner], 'down')
    cut = w.now()
    c.wait('another node to have it', lambda: c.address_owners() not in ([], [owner]))
    took = wait_reply_ms(c, w, cut, 'an answer')
    check_no_failure(c, w, since)
    report(f'stayed for 150 ms, moved {took:.0f} ms after a real loss')


@pytest.mark.serial
def test_interface_recreated(use_cluster):
    """The interface is deleted and recreated on the owner, and then deleted on all nodes and
    recreated on one.
    """
    c = use_cluster(make_link_cluster(timeout='3s').up())
    owner, w = wait_served(c)
    since = w.now()

    def remove(node):
        c.run_in(node, 'ip', 'link', 'del', 'eth0')

    def make(node):
        sh(
            'ip',
            '-n',
            c.ns('sw'),
            'link',
            'add',
            f'p{node}-0',
            'type',
            'veth',
            'peer',
            'name',
            'eth0',
            'address',
            c.macs[node],
            'netns',
            c.ns(node),
        )
        run_realtime_shell(c, node, f'ip link set eth0 up; {own_address_commands(c, node)}')
        sh('ip', '-n', c.ns('sw'), 'link', 'set', f'p{node}-0', 'master', 'br0', 'up')

    with realtime_priority():
        remove(owner)
        make(owner)
    wait_reply_ms(c, w, w.now(), 'the new interface to answer')
    check(c.wait_owner() == owner and not c.events(owner, 'group-stopping'), 'the group moved')
    for n in c.names:
        remove(n)
    c.wait('all to know it', lambda: len(c.group(owner, 'web')['unmet_prerequisites']) == 3)
    new_owner = next(n for n in c.names if n != owner)
    make(new_owner)
    took = wait_reply_ms(c, w, w.now(), 'the only interface to answer')
    check(took < 1000, f'{took} ms')
    check(c.wait_owner() == new_owner, 'it goes to the interface')
    check_no_failure(c, w, since)
    report(f'answered {took:.0f} ms after an interface was there')


@pytest.mark.serial
def test_interface_moved_into_bridge(use_cluster):
    """The interface is added to a bridge. The floating IP follows the node's addresses to the
    bridge.
    """
    c = use_cluster(make_link_cluster(nodes='[ "n1" ]').up())
    owner, w = wait_served(c)
    since = w.now()
    run_realtime_shell(
        c,
        owner,
        'ip link add br9 type bridge; ip link set br9 up; ip link set eth0 master br9; '
        f'ip addr flush dev eth0; {own_address_commands(c, owner, "br9")}',
    )
    up = w.now()
    took = wait_reply_ms(c, w, up, 'the bridge to answer')
    c.wait(
        'the IPv6 address on the bridge',
        lambda: f' {VIP6}/' in c.run_in(owner, 'ip', 'addr', 'show', 'dev', 'br9').stdout,
    )
    where = c.run_in(owner, 'ip', '-o', 'addr', 'show').stdout

    def on(interface):
        return [
            ip
            for ip in (VIP, VIP6)
            if [
                line
                for line in where.splitlines()
                if f' {ip}/' in line and f' {interface} ' in line
            ]
        ]

    check(on('br9') == [VIP, VIP6] and not on('eth0'), where)
    check(not c.events(owner, 'group-stopping'), 'the group moved')
    check_no_failure(c, w, since)
    report(f'on the bridge {took:.0f} ms after the node itself')


@pytest.mark.serial
def test_addresses_flushed(use_cluster):
    """The addresses of the only eligible node are flushed repeatedly, and the floating IP is
    restored each time.
    """
    c = use_cluster(make_link_cluster(nodes='[ "n1" ]').up())
    owner, w = wait_served(c)
    since = w.now()
    gaps = []
    for _ in range(6):
        start = w.now()
        run_realtime_shell(c, owner, f'ip addr flush dev eth0; {own_address_commands(c, owner)}')
        wait_reply_ms(c, w, w.now(), 'the address to be restored')
        gaps.append(w.outage_ms(start, w.now()))
        # Pause between the flushes, because the daemon treats removals that are less than 100 ms
        # apart as one (lib/net/fip.c).
        time.sleep(0.25)
    check(
        c.address_owners() == [owner] and not c.events(owner, 'group-stopping'), 'the group moved'
    )
    check_no_failure(c, w, since)
    # Ignore the longest gap. A scheduling delay lengthens only one gap, whereas a growing back-off
    # would lengthen all later ones.
    check_duration(sorted(gaps)[-2], GAP_MS, f'no answer for {gaps} ms')
    report(f'longest silence {max(gaps):.0f} ms')


@pytest.mark.serial
def test_address_briefly_rejected(use_cluster):
    """IPv6 is briefly disabled on the owner, as in a network restart. The node stays eligible to
    run the group.
    """
    c = use_cluster(make_link_cluster(nodes='[ "n1", "n2" ]', timeout='5s').up())
    owner, w = wait_served(c)
    other = next(n for n in ('n1', 'n2') if n != owner)
    since = w.now()
    off = '/proc/sys/net/ipv6/conf/eth0/disable_ipv6'
    run_realtime_shell(
        c,
        owner,
        f'echo 1 >{off}; sleep 1.5; echo 0 >{off}; ip -6 addr add fd90::{c.number(owner)}/64 dev '
        'eth0 nodad',
    )
    c.wait(
        'it to be back',
        lambda: VIP6 in c.run_in(owner, 'ip', '-6', 'addr', 'show', 'dev', 'eth0').stdout,
    )
    c.cli(owner, 'group', 'move', 'web', other, '--wait')
    set_client_ports(c, [other], 'down')
    c.wait('the group to go where clients reach it', lambda: c.address_owners() == [owner])
    check_no_failure(c, w, since)


@pytest.mark.serial
def test_zero_link_timeout_ignores_link_state(use_cluster):
    """With link_timeout = 0, an interface that is briefly down does not move the group."""
    c = use_cluster(make_link_cluster(timeout='0').up())
    owner, w = wait_served(c)
    since = w.now()
    run_realtime_shell(
        c,
        owner,
        'ip link set eth0 down; sleep 0.1; ip link set eth0 up; ip -6 addr add '
        f'fd90::{c.number(owner)}/64 dev eth0 nodad',
    )
    wait_reply_ms(c, w, w.now(), 'the interface to answer')
    check(
        c.address_owners() == [owner] and not c.events(owner, 'group-stopping'), 'the group moved'
    )
    check_no_failure(c, w, since)


def test_lossy_link_is_reported(use_cluster):
    """A lossy link passes enough heartbeats to stay up. Even so, the nodes at both ends of the link
    must not report "healthy".
    """
    c = use_cluster(Cluster(links=2, detection='1s').up())
    c.wait_stable()
    c.run_in(
        'sw',
        'nft',
        'table bridge loss { chain frames { type filter hook forward priority 0; '
        'iifname "pn2-1" numgen random mod 100 < 70 drop; }; }',
    )
    for node, peer in (('n1', 'n2'), ('n2', 'n1')):
        c.wait(
            f'{node} to report the loss',
            lambda node=node, peer=peer: any(
                reason.startswith(f'link 2 between {node} and {peer}') and 'losing most' in reason
                for reason in c.status(node)['verdict']['reasons']
            ),
        )
    c.run_in('sw', 'nft', 'delete table bridge loss')
    c.wait(
        'a healthy cluster',
        lambda: all(c.status(node)['verdict']['level'] == 'healthy' for node in c.names),
    )
