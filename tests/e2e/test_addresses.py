# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests duplicates of a floating IP: on `lo` behind a load balancer, added manually on another
node, or configured on a host outside the cluster.
"""
import signal
import time

import pytest

from lib import VIP, VIP6, Cluster, check, trigger_failover, report, sh

pytestmark = [pytest.mark.root, pytest.mark.slow]

GROUPS = '''( {{ name = "web"; nodes = [ {nodes} ]; accept_split_brain_risk = true; resources = (
  {{ type = "fip"; name = "fip1"; address = "{vip}/24"; check = "100ms"; }},
  {{ type = "fip"; name = "fip6"; address = "{vip6}/64"; check = "100ms"; }} ); }} )'''.format(
    nodes='"n1", "n2", "n3"', vip=VIP, vip6=VIP6
)


class Eth0Cluster(Cluster):
    """A cluster that looks for the floating IP only on eth0, where clients reach it."""

    def has_address(self, node):
        return (
            f' {VIP}/'
            in sh(
                'ip', '-n', self.ns(node), '-4', '-o', 'addr', 'show', 'dev', 'eth0', check=False
            ).stdout
        )

    def on_lo(self):
        shown = [
            sh('ip', '-n', self.ns(n), '-o', 'addr', 'show', 'dev', 'lo').stdout for n in self.names
        ]
        return [f' {VIP}/32 ' in s and f' {VIP6}/128 ' in s for s in shown]


def test_address_on_loopback_is_kept(use_cluster):
    """With LVS direct routing, every node has the address on `lo` from the start and must keep
    it."""
    c = Eth0Cluster(nodes=4, witnesses=('n4',), groups=GROUPS)
    use_cluster(c.up(start=False))
    for n in c.names:
        c.run_in(
            n, 'sysctl', '-qw', 'net.ipv4.conf.all.arp_ignore=1', 'net.ipv4.conf.all.arp_announce=2'
        )
        for address in (f'{VIP}/32', f'{VIP6}/128'):
            sh('ip', '-n', c.ns(n), 'addr', 'add', address, 'dev', 'lo')
        c.start(n)
    owner, w = c.wait_stable(), c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since = w.now()
    for n in [n for n in ('n1', 'n2', 'n3') if n != owner] + [owner]:
        c.cli(owner, 'group', 'move', 'web', n, '--wait')
        check(c.address_owners() == [n], f'served by {c.address_owners()}, not by {n}')
        check(all(c.on_lo()), f'on lo: {c.on_lo()}')
    moved = w.outage_ms(since, w.now())
    c.wait('a quiet status', lambda: c.status(owner)['verdict']['level'] == 'healthy')
    other = 'n4'  # the witness never runs the group
    c.run_in(other, 'sysctl', '-qw', 'net.ipv4.conf.all.arp_ignore=0')
    for n in c.names:  # Without arp_ignore, the node answers ARP requests for the address on lo.
        c.wait(
            'all to name the setting',
            lambda: find_status_reason(
                c, n, f'on {other}', f'{VIP} on lo', 'net.ipv4.conf.all.arp_ignore=1'
            ),
        )
    event_count = c.wait(
        'the event',
        lambda: sum(e['origin'] == other for e in c.events(other, 'prerequisite-unmet')),
    )
    check(event_count == 1, f'told {event_count} times')
    c.run_in(other, 'sysctl', '-qw', 'net.ipv4.conf.all.arp_ignore=1')
    c.wait('a quiet status', lambda: c.status(owner)['verdict']['level'] == 'healthy')
    outage = trigger_failover(c, c.power_off)[2]
    report(f'moved with {moved:.0f} ms of silence at most, failover {outage:.0f} ms')


def count_missed_requests(c, owner, since):
    """Returns how many client requests (one per ms) were lost or answered by a non-owner."""
    now = c.watch.now()
    return max(0, c.watch.lost(since, now)[0]) + len(
        [w for _, w in c.watch.replies(since, now) if w[0] != '=' and w != owner]
    )


def start_stable_watch(c):
    owner, w = c.wait_stable(), c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    return owner, w.now()


def add_address(c, node, address, check_it=True):
    nodad = ['nodad'] if ':' in address else []
    sh('ip', '-n', c.ns(node), 'addr', 'add', address, 'dev', 'eth0', *nodad, check=check_it)


def node_has_address(c, node, address):
    return f' {address}/' in sh('ip', '-n', c.ns(node), '-o', 'addr', 'show', 'dev', 'eth0').stdout


def find_status_reason(c, node, *words):
    """Returns a reason from an unhealthy status that contains all of `words`."""
    s = c.status(node) or {'verdict': {'level': '', 'reasons': []}}
    return s['verdict']['level'] not in ('', 'healthy') and next(
        (r for r in s['verdict']['reasons'] if all(w in r for w in words)), None
    )


def test_manually_added_duplicate_is_removed(use_cluster):
    """An administrator adds the floating IP to a standby node, and that node announces it. Holdfast
    must remove the duplicate at once."""
    c = use_cluster(Eth0Cluster(groups=GROUPS).up())
    owner, since = start_stable_watch(c)
    for n in [n for n in c.names if n != owner]:
        c.run_in(n, 'sysctl', '-qw', 'net.ipv4.conf.all.arp_notify=1')
        for address in (VIP, VIP6):
            add_address(c, n, f'{address}/24' if address == VIP else f'{address}/64')
            c.wait(
                f'{address} to be gone from {n}', lambda: not node_has_address(c, n, address), 10
            )
        c.wait(
            'an event that names the node, the interface and the address',
            lambda: any(
                all(word in e['message'] for word in (n, 'eth0', VIP))
                for e in c.events(n, 'resource-found')
            ),
        )
    lost = count_missed_requests(c, owner, since)
    check(lost <= 50, f'the client did not reach the owner for {lost} ms')
    c.wait('a healthy status', lambda: c.status(owner)['verdict']['level'] == 'healthy')
    other = next(n for n in c.names if n != owner)
    c.cli(owner, 'maintenance', 'on', '--wait')
    c.wait_agreed()
    add_address(c, other, f'{VIP}/24')
    for n in c.names:
        c.wait('all to say so', lambda: find_status_reason(c, n, f'on {other}', VIP, 'eth0'))
    check(node_has_address(c, other, VIP), 'nothing is done in maintenance mode')
    c.cli(owner, 'maintenance', 'off', '--wait')
    c.wait('it to be gone', lambda: not node_has_address(c, other, VIP))
    c.wait('a healthy status', lambda: c.status(owner)['verdict']['level'] == 'healthy')

    def insist():  # Add the address again and again, announcing it each time, as keepalived does.
        add_address(c, other, f'{VIP}/24', False)
        return find_status_reason(
            c, owner, f'on {other}', 'another program keeps adding it. It is blocked'
        )

    since = c.watch.now()
    c.wait('the end of the fight', insist)
    time.sleep(2)
    insisted = count_missed_requests(c, owner, since)
    check(insisted <= 50, f'the client did not reach the owner for {insisted} ms')
    check(
        node_has_address(c, owner, VIP) and node_has_address(c, other, VIP), 'it is left to people'
    )
    report(f'ended on both other nodes; the client missed the owner for {lost} ms')


class ClusterWithForeignHost(Eth0Cluster):
    """A cluster whose network has an additional host `s` that is not a node."""

    def number(self, name):
        return 253 if name == 's' else super().number(name)

    def make_net(self):
        super().make_net()
        self.others.append('s')
        self.make_host('s')


def test_duplicate_on_other_host_is_reported(use_cluster):
    """A host outside the cluster has the floating IP but does not announce it. The duplicate is
    reported within a second, and the group does not move.
    """
    c = use_cluster(ClusterWithForeignHost(groups=GROUPS).up())
    owner, since = start_stable_watch(c)
    found = 0
    for address in (f'{VIP}/24', f'{VIP6}/64'):
        start = time.time_ns() // 1000
        add_address(c, 's', address)
        added = time.time_ns() // 1000  # starting ip(8) is not part of the detection time
        c.wait(
            'the owner to name it',
            lambda: find_status_reason(
                c, owner, f'on {owner}', c.macs['s'], address.partition('/')[0]
            ),
        )
        reported_at = c.wait(
            'its event',
            lambda: next(
                (e['wall_us'] for e in c.events(owner, 'fip-conflict') if e['wall_us'] > start), 0
            ),
        )
        found = max(found, (reported_at - added) / 1000)
        for n in c.names:
            c.wait('all to say so', lambda: find_status_reason(c, n, f'on {owner}', c.macs['s']))
        sh('ip', '-n', c.ns('s'), 'addr', 'del', address, 'dev', 'eth0')
        c.wait('a healthy status', lambda: c.status(owner)['verdict']['level'] == 'healthy')
    check(found < 1000, f'found after {found:.0f} ms')
    c.wait('the event prerequisite-met', lambda: c.events(owner, 'prerequisite-met'))
    check(
        c.address_owners() == [owner] and not c.events(owner, 'group-offline'),
        'the group must not notice',
    )
    # A duplicate on a node whose daemon is stopped is reported, but not removed.
    other = next(n for n in c.names if n != owner)
    c.signal(other, signal.SIGTERM, tree=False)
    c.agents[other].wait()
    add_address(c, other, f'{VIP}/24')
    c.wait(
        'the node to be named',
        lambda: find_status_reason(c, owner, f'on {owner}', f'node {other}', c.macs[other]),
    )
    check(node_has_address(c, other, VIP), 'without an agent it is left alone')
    lost = count_missed_requests(c, owner, since)
    check(lost <= 50, f'the client did not reach the owner for {lost} ms')
    report(f'named after {found:.0f} ms at most; the client missed the owner for {lost} ms')
