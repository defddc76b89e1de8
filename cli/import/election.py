# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds cases in which VRRP and Holdfast would choose different nodes. VRRP ranks nodes by weighted
priority, and Holdfast by the number of failed checks.

Both choose the best available node, so it is sufficient to compare each pair of nodes."""
import itertools

OWNER_PRIORITY = 255  # the priority of the address owner, which weights never change


class Router:
    """One node of a VRRP instance. `weights` maps check names to non-zero weights."""

    def __init__(self, name, priority, preempts, weights):
        self.name, self.base, self.preempts, self.weights = name, priority, preempts, weights

    def priority(self, failed=()):
        if self.base == OWNER_PRIORITY:
            return self.base
        total = sum(w for name, w in self.weights.items() if (name in failed) == (w < 0))
        return min(max(self.base + total, 1), OWNER_PRIORITY - 1)

    def failure_sets(self):
        """Returns the sets of failed checks to evaluate: every subset of the first six checks
        (limited to bound the run time), plus the set of all checks."""
        names = list(self.weights)
        return [
            failed for size in range(7) for failed in itertools.combinations(names[:6], size)
        ] + [tuple(names)]


def weights_can_reorder(routers):
    """Returns whether any combination of failed checks changes the ranking of two routers."""
    return any(
        a.weights and a.priority() >= b.priority() >= a.priority(a.weights)
        for a, b in itertools.permutations(routers, 2)
    )


def find_differences(routers, failback):
    """Describes situations in which Holdfast and VRRP choose different nodes, with one example per
    kind of difference. `routers` is in the order of the group's node list."""
    found = {}
    for (rank, owner), (other_rank, other) in itertools.permutations(enumerate(routers), 2):
        for ours, theirs in itertools.product(owner.failure_sets(), other.failure_sets()):
            vrrp_moves = other.preempts and other.priority(theirs) > owner.priority(ours)
            # Holdfast prefers the node with fewer failed checks (M9), and never fails back to a
            # node that has a failed check (G9).
            moves = len(theirs) < len(ours) or (failback and other_rank < rank and not theirs)
            if moves != vrrp_moves:
                kind = moves, ours == theirs
                found.setdefault(kind, describe_state(owner, ours, other, theirs, moves))
    return list(found.values())


def describe_state(owner, ours, other, theirs, moves):
    def health(router, failed):
        return f'{router.name} ({"failing: " + ", ".join(failed) if failed else "healthy"})'

    mover, keeper = ('Holdfast', 'keepalived') if moves else ('keepalived', 'Holdfast')
    return (
        f'{mover} moves the addresses from {health(owner, ours)} to {health(other, theirs)}, but '
        f'{keeper} does not'
    )
