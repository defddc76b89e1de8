# SPDX-License-Identifier: GPL-3.0-or-later
"""A router keeps an ARP entry for hours, so a missed announcement of a floating IP is an outage."""
import time

import pytest

from lib import VIP, Failure, check, failover

pytestmark = pytest.mark.netns

RECOVERY_S = 3  # ten times the detection time
ANNOUNCING_S = 5  # a new owner has sent its last announcement by then


class StaleArpEntry(Failure):
    """The cluster serves the floating IP, but the client sends to the previous owner."""


def wait_for_direct_reply(c, node):
    since = c.watch.now()
    c.wait(f'{node} to answer at its MAC address', lambda: node in c.watch.answering(since, None))


def client_is_served_by(c, node, limit):
    since = c.watch.now()
    try:
        return c.wait('a reply', lambda: node in (who for _, who in c.watch.replies(since)), limit)
    except Failure:
        return False


def test_router_client_needs_an_announcement(cluster):
    """Tests the test client: ordinary ARP traffic of the new owner must not update its entry."""
    c = cluster
    c.wait_stable()
    c.start_watch()
    c.run_in('sw', 'nft', 'table bridge lossy { chain f { type filter hook forward priority 0; '
             f'arp saddr ip {VIP} arp daddr ip {VIP} drop; }}; }}')
    _, heir, _, _ = failover(c, c.power_off)
    wait_for_direct_reply(c, heir)
    check(not client_is_served_by(c, heir, 1), 'the client has learned without an announcement')
    c.start_watch(arp='host')
    check(client_is_served_by(c, heir, 60), 'a client with a default ARP cache is not served')


@pytest.mark.slow
@pytest.mark.xfail(raises=StaleArpEntry, reason='the owner does not announce when a node returns')
def test_client_is_served_after_partition_heals(cluster):
    """The owner and the client are split from the other nodes until announcements have ended."""
    c = cluster
    owner = c.wait_stable()
    w = c.start_watch()
    c.wait('replies', w.replies)
    c.ip('sw', 'link add island up type bridge', f'link set p{owner}-0 master island',
         'link set pc-0 master island')
    heir = c.wait_owner([n for n in c.names if n != owner])
    time.sleep(ANNOUNCING_S)
    c.ip('sw', f'link set p{owner}-0 master br0', 'link set pc-0 master br0')
    check(c.wait_stable() == heir, 'the group has moved again')
    wait_for_direct_reply(c, heir)
    if not client_is_served_by(c, heir, RECOVERY_S):
        raise StaleArpEntry(f'no reply for {RECOVERY_S} s after the partition has healed')
