# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the tie-breaker and the split-brain protection of an imported configuration.

The importer never sets accept_split_brain_risk; that is the administrator's decision. Unknown
values get a placeholder and a "to do" comment. No group starts until the placeholder is
replaced."""
import ipaddress

from .target import Commented, Settings

# These networks are reserved for documentation, so no real host has such an address.
DOCUMENTATION_NETWORKS = ('192.0.2.0/24', '198.51.100.0/24', '203.0.113.0/24')


class PlaceholderAddresses:
    """Generates placeholder addresses from a documentation network that the imported configuration,
    `text`, does not use."""

    def __init__(self, text):
        free = [
            place for place in DOCUMENTATION_NETWORKS if place.rpartition('.')[0] + '.' not in text
        ] or [DOCUMENTATION_NETWORKS[0]]
        self.hosts = ipaddress.ip_network(free[0])

    def links(self, number, name, like=('',)):
        """Returns placeholder link addresses of the same families as `like`, another node's
        addresses.
        """
        made = [
            f'2001:db8:ffff:{i}::{number + 1}'
            if ':' in one
            else str(self.hosts[1 + number + 32 * i])
            for i, one in enumerate(like[:7])
        ]
        return Commented(made, f'the heartbeat address of {name}', todo=True)

    def arbiter(self):
        return Commented(
            [str(self.hosts[254])],
            'the address of a third device that always answers ping, usually the gateway',
            todo=True,
        )


def is_movable_service(group, count):
    """Returns whether a group can run on several of the `count` nodes, and has resources other than
    floating IPs."""
    return len(group.get('nodes', range(count))) > 1 and any(
        resource['type'] != 'fip' for resource in group.get('resources', [])
    )


def has_movable_services(groups, count):
    return any(is_movable_service(group, count) for group in groups)


def add_split_brain_protection(config, two, disk='DEVICE'):
    """Keeps services from running twice: a watchdog resets a hung node, and with two nodes a quorum
    disk breaks the tie.
    """
    config['cluster']['watchdog'] = Commented(
        '/dev/watchdog', 'required on each node. If there is no hardware watchdog, load softdog'
    )
    if two:
        detection = config['cluster'].get('detection_time', '0ms')
        more = {'timeout': detection} if int(detection[:-2]) > 5000 else {}
        config['quorum_disk'] = Settings(
            device='/dev/holdfast/quorum',
            **more,
            id=Commented(
                '0' * 16,
                f"the ID printed by 'holdfast disk init {disk}'. Without a shared disk, use "
                'fencing, a third node or an arbiter; see holdfast-two-nodes(7)',
                todo=True,
            ),
        )


def postpone_watchdog(config):
    """Leaves the watchdog to sbd, which holds it for as long as Pacemaker runs. A service must not
    fail over without it, so each is confined to its first node. Returns the confined groups."""
    if config['cluster'].pop('watchdog', None) is None:
        return []
    confined = [one for one in config['groups'] if is_movable_service(one, len(config['nodes']))]
    for group in confined:
        group['nodes'] = Commented(group['nodes'][:1], 'until sbd has released the watchdog')
        for key in 'failback', 'priorities', 'stickiness':
            group.pop(key, None)
    return confined
