# SPDX-License-Identifier: GPL-3.0-or-later
"""Disturbances that a single server survives. A group that can be parked must survive them too."""
import time

from admin_oracles import Violation, check_healthy
from admin_rigs import ADDED, FAILOVER_DELAY, PARK_TIMEOUT
from admin_steps import action, any_node, is_idle_and_isolated

BOTH_WAYS = ('iifname', 'oifname')
REJOIN = 2.5  # seconds that the nodes may need to find each other again


def can_park(s, p):
    return s.rig.parks and is_idle_and_isolated(s, p)


def disconnect(s, nodes, seconds):
    """Returns for how many seconds the nodes were cut off, which is longer on a busy machine."""
    s.note(f'disconnects {", ".join(nodes)} for {seconds} s')
    began = time.monotonic()
    reconnect = s.rig.drop_frames(nodes, BOTH_WAYS, (0, 1))
    s.pause(float(seconds))
    reconnect()
    return time.monotonic() - began


def check_outcome(s, before, is_tolerable):
    s.settle(lambda seen, statuses: check_healthy(statuses))
    s.counts['disturbances ' + ('without a restart' if is_tolerable else 'near a limit')] += 1
    for name, old in before.items():
        # The timers of an added group are chosen by `service add`.
        if is_tolerable and name != ADDED.name and s.ledger.newest[name] is not old:
            raise Violation(
                'needless-restart',
                f'{name} on {old.node} was started again on {s.ledger.newest[name].node}',
            )


@action('fault', 3, can_park, lasting=(0.2, 0.3, 0.4, 1, 1.3, 3, PARK_TIMEOUT, PARK_TIMEOUT + 0.3))
def lose_network(s, p):
    before = dict(s.ledger.newest)
    lasted = disconnect(s, s.rig.names, p.lasting)
    check_outcome(s, before, lasted < PARK_TIMEOUT - REJOIN)


@action('fault', 3, can_park, on=any_node, lasting=(0.2, 0.3, 0.4, 0.6, 1.2, 1.3, 1.4))
def pause_node(s, p):
    before, began = dict(s.ledger.newest), time.monotonic()
    s.rig.set_frozen(p.node, True)
    disconnect(s, [p.node], p.lasting)
    s.rig.set_frozen(p.node, False)
    check_outcome(s, before, time.monotonic() - began < FAILOVER_DELAY)
