# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a node's own address remains the source address of its connections, regardless of the
order in which addresses are removed and added.
"""
import json

import pytest

from lib import VIP, VIP6, Cluster, check, check_lost_requests, realtime_priority, report, sh

pytestmark = [pytest.mark.root, pytest.mark.slow]

# An alternative name of eth0 that exceeds the length limit of interface names.
ALT_NAME = 'way-to-the-customers'
GROUPS = f'''( {{ name = "web"; nodes = [ "n1", "n2", "n3" ]; accept_split_brain_risk = true; \
resources = (
  {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; interface = "{ALT_NAME}"; check = "100ms";
     link_timeout = "30s"; }},
  {{ type = "fip"; name = "fip6"; address = "{VIP6}/64"; interface = "{ALT_NAME}"; check = "100ms";
     link_timeout = "30s"; }} ); }} )'''
ROUTE = 'ip route replace default via 10.90.0.254'
# Each entry is a command that removes addresses, and whether clients must be served before the
# node's own address returns.
RESTARTS = (
    ('ip addr flush dev eth0', False),
    ('ip -4 addr flush dev eth0', False),
    ('ip addr del {own}/24 dev eth0', False),
    ('ip addr del {own}/24 dev eth0', True),
    ('ip addr flush dev eth0', True),
)


class AltNameCluster(Cluster):
    def make_host(self, name):
        super().make_host(name)
        if name != 'c':
            sh(
                'ip',
                '-n',
                self.ns(name),
                'link',
                'property',
                'add',
                'dev',
                'eth0',
                'altname',
                ALT_NAME,
            )

    def source(self, node, to):
        found = sh('ip', '-j', '-n', self.ns(node), 'route', 'get', to, check=False).stdout
        return json.loads(found or '[{}]')[0].get('prefsrc')


def wait_served(c, w):
    """Waits for the next reply to the client, and returns its time."""
    since = w.now()
    return c.wait('a reply', lambda: [t for t, who in w.replies(since) if who[0] != '='], 10)[0]


def test_own_address_stays_source(use_cluster):
    """Simulates network restarts on the owner. Heartbeats use a separate link."""
    c = AltNameCluster(groups=GROUPS, links=2)
    c.heartbeat = [1]
    use_cluster(c.up())
    owner, w = c.wait_stable(), c.start_watch()
    own = c.address(owner, 0)
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since, longest = w.now(), 0
    for promote in '0', '1':
        c.run_in(owner, 'sysctl', '-qw', f'net.ipv4.conf.eth0.promote_secondaries={promote}')
        for removal, pause in RESTARTS:
            start, remove = w.now(), removal.format(own=own)
            restore = f'ip addr add {own}/24 dev eth0; {ROUTE}'
            with realtime_priority():
                c.run_in(owner, 'sh', '-c', remove if pause else f'{remove}; {restore}')
            served = wait_served(c, w)
            if pause:
                c.run_in(owner, 'sh', '-c', restore)
            for to in '10.90.0.254', '198.51.100.1':
                c.wait(
                    f'{own} to be the source to {to} after {remove}',
                    lambda: c.source(owner, to) == own,
                    10,
                )
            # No request may be lost, because reordering the addresses never removes the floating IP
            # (G27).
            check_lost_requests(c, w, served, 50)
            longest = max(longest, w.outage_ms(start, w.now()))
            # Pause before the next removal. Holdfast would delay the repair if two removals
            # occurred within 100 ms (G26).
            ended = w.now()
            c.wait('a pause', lambda: w.now() > ended + 150000)
    check(
        c.address_owners() == [owner] and not c.events(owner, 'group-stopping'),
        'the group must not notice',
    )
    check(w.answering_nodes(since, w.now()) == [owner], 'nobody else may answer')
    report(f'{2 * len(RESTARTS)} restarts of the network, no reply for {longest:.0f} ms at most')
