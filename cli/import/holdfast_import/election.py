# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds cases in which VRRP and Holdfast would choose different nodes.

Holdfast's scores (M10) equal VRRP's effective priorities, with these exceptions: VRRP clamps a
priority to 1..254, sets preemption for each node, and elects each instance of a sync group
separately. Both choose the best available node, so it is sufficient to compare each pair of nodes.
"""
import itertools

OWNER_PRIORITY = 255  # the priority of the address owner, which weights never change
CHECKS_MAX = 6  # limits the number of combinations of failed checks, and so the run time


class Router:
    """One node of a VRRP instance. `weights` maps check names to non-zero weights."""

    def __init__(self, name, priority, preempts, weights):
        self.name, self.base, self.preempts, self.weights = name, priority, preempts, weights

    def score(self, failed=()):
        """A positive weight counts while its check passes, a negative one while it fails."""
        return self.base + sum(w for name, w in self.weights.items() if (name in failed) == (w < 0))

    def priority(self, failed=()):
        if self.base == OWNER_PRIORITY:
            return self.base
        return min(max(self.score(failed), 1), OWNER_PRIORITY - 1)


class Candidate:
    """One node of a group, with a Router for each instance of the group."""

    def __init__(self, routers):
        self.routers, self.name = routers, routers[0].name
        self.preempts = all(router.preempts for router in routers)
        # The weights of Holdfast's monitors. A check that several instances track counts once.
        self.weights = {name: w for one in routers[::-1] for name, w in one.weights.items()}
        self.merged = Router(self.name, routers[0].base, self.preempts, self.weights)

    def failure_sets(self):
        """Returns every subset of the first CHECKS_MAX checks, and the set of all checks."""
        names = list(self.weights)
        sizes = range(CHECKS_MAX + 1)
        subsets = [one for n in sizes for one in itertools.combinations(names[:CHECKS_MAX], n)]
        return list(dict.fromkeys([*subsets, tuple(names)]))

    def describe(self, failed):
        return f'{self.name} ({"failing: " + ", ".join(failed) if failed else "healthy"})'


def compare_states(candidates):
    """Yields (a, its failed checks, b, its failed checks, b's lead in Holdfast, b's lead in each
    VRRP instance)."""
    for a, b in itertools.permutations(candidates, 2):
        for of_a, of_b in itertools.product(a.failure_sets(), b.failure_sets()):
            leads = [y.priority(of_b) - x.priority(of_a) for x, y in zip(a.routers, b.routers)]
            yield a, of_a, b, of_b, b.merged.score(of_b) - a.merged.score(of_a), leads


def find_differences(candidates, failback):
    """Returns {cause: example} for the states in which Holdfast and VRRP choose different nodes.
    The causes are "preemption", "clamping", "sync" and "tie"."""
    found = {}
    for a, of_a, b, of_b, lead, leads in compare_states(candidates):
        # A backup takes over a sync group only if it wins all of its instances.
        wins = min(leads) > 0
        moves, vrrp_moves = failback and lead > 0, b.preempts and wins
        states = a.describe(of_a), b.describe(of_b)
        if wins == (lead > 0):
            cause = 'preemption'
        else:
            clamped = any(r.score(of_a) != r.priority(of_a) for r in a.routers)
            clamped |= any(r.score(of_b) != r.priority(of_b) for r in b.routers)
            cause = 'clamping' if clamped else 'sync'
        if moves != vrrp_moves:
            mover, stayer = ('Holdfast', 'keepalived') if moves else ('keepalived', 'Holdfast')
            text = f'{mover} moves the addresses from %s to %s, but {stayer} does not'
            found.setdefault(cause, text % states)
        elif cause != 'preemption' and len(candidates) > 2:
            found.setdefault(
                cause,
                'if the master fails, keepalived and Holdfast can choose differently between %s '
                'and %s' % states,
            )
        # With two nodes, a failure of the master leaves only one candidate, so a tie matters only
        # when both nodes start.
        elif not lead and (len(candidates) > 2 or not (of_a or of_b)):
            found.setdefault('tie', '%s and %s have equal priority' % states)
    return found
