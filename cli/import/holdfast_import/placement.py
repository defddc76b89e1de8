# SPDX-License-Identifier: GPL-3.0-or-later
"""Forms Holdfast groups from Pacemaker units, and derives their node order and start order."""
import contextlib
import functools
import itertools

from .constraints import Clone, Unit, block_autostart
from .rules import INFINITY, add_scores
from .scheduler import Scheduler, TooComplex
from .target import WAITS_MAX

# The number of nodes in a group's order that the scheduler model chooses. Scores order the rest.
MODELLED_FAILOVERS = 3


class Group:
    """A Holdfast group: colocated resources with the same allowed nodes and autostart state."""

    def __init__(self, units):
        self.units = units
        self.after, self.same_node, self.before, self.optional = [], False, [], False
        # The group's nodes, priorities and stickiness, with the node names of the CIB.
        self.order, self.priorities, self.stickiness = [], {}, 0
        self.at = None  # the XML element that names the group

    def waits_for(self, other):
        """Returns whether this group waits for `other`, directly or indirectly."""
        stack, seen = [self], set()
        while stack:
            group = stack.pop()
            if group is other:
                return True
            if id(group) not in seen:
                seen.add(id(group))
                stack += group.after
        return False


def propagate_autostart_block(cib):
    """Sets `down` on every unit that depends on a missing resource, so that it does not start
    automatically.
    """
    for unit in cib.units:
        if unit.missing:
            unit.down = unit.down or 'some of its resources are not imported'
    for a, b, _, _ in cib.together:
        if isinstance(a, Clone) and isinstance(b, Unit):
            block_autostart(a, f'must be colocated with {b.id}')
    again, causes = True, {}  # For each blocked item, the reason at the start of its chain.
    while again:
        again = False
        # Even with a finite colocation score, an address is useless without its service.
        needs = [
            (b, a)
            for a, b, score, _ in cib.together
            if score == INFINITY or getattr(b, 'missing', None)
        ]
        needs += [(a, b) for a, b, mandatory, _ in cib.orders if mandatory]
        for first, then in needs:
            if isinstance(then, Unit) and getattr(first, 'stopped', None) and not then.stopped:
                then.stopped, again = (
                    f'depends on {first.id}, which does not start automatically',
                    True,
                )
            if not first.down or isinstance(first, Unit) and first.harmless:
                continue
            if not then.down:
                cause = causes[id(then)] = causes.get(id(first), first.down)
                block_autostart(then, f'depends on {first.id}: {cause}')
                again = True


def convert_clone_constraints(cib):
    """Restricts units that depend on a clone to the clone's nodes, and gives them monitors that
    check whether the clone runs.
    """
    rest = []
    for a, b, score, node in cib.together:
        if isinstance(a, Clone) and isinstance(b, Clone):
            cib.prefer([a], {name: -INFINITY for name in cib.nodes if name not in b.nodes}, node)
        elif isinstance(a, Clone):
            cib.report_not_imported(
                node, f'{a.id} would run on all of its nodes, not only where {b.id} runs'
            )
        elif isinstance(b, Clone) and score == INFINITY:
            cib.prefer([a], {name: -INFINITY for name in cib.nodes if name not in b.nodes}, node)
            a.gates += [dict(gate, gate=True) for gate in b.gates]
        elif isinstance(b, Clone):
            cib.report_not_imported(
                node, f'{a.id} is not colocated with {b.id}, because the score is not INFINITY'
            )
        else:
            rest.append((a, b, score, node))
    cib.together = rest
    rest = []
    for first, then, mandatory, node in cib.orders:
        if isinstance(first, Clone) and isinstance(then, Clone):
            for name, unit in then.units.items():
                if name in first.units:
                    rest.append((first.units[name], unit, mandatory, node))
                elif mandatory:
                    unit.gates += [
                        dict(gate, gate=True) for gate in first.gates if gate not in unit.gates
                    ]
        elif isinstance(then, Clone):
            rest += [(first, unit, mandatory, node) for unit in then.units.values()]
            if not then.units:
                cib.report_not_imported(
                    node, f'systemd starts {then.id} at boot, regardless of this ordering'
                )
        elif isinstance(first, Clone):
            if mandatory and set(first.nodes) >= {
                name for name in cib.nodes if then.scores.get(name, 0) > -INFINITY
            }:
                then.gates += [
                    dict(gate, gate=True)
                    for gate in first.gates
                    if dict(gate, gate=True) not in then.gates
                ]
            elif mandatory:
                cib.report_not_imported(
                    node,
                    f'{then.id} does not wait for {first.id}, and can run on nodes without '
                    f'{first.id}',
                )
        else:
            rest.append((first, then, mandatory, node))
    cib.orders = rest
    for a, b, _, node in cib.apart[:]:
        if isinstance(a, Clone) or isinstance(b, Clone):
            cib.apart = [pair for pair in cib.apart if pair[3] is not node]
            cib.report_not_imported(
                node, 'anti-colocation with a clone is not enforced. Set "nodes" in the group'
            )


# ---- colocation ----


def connected_components(items, pairs):
    """Returns the sets of items that `pairs` connect, ordered by their first item."""
    parent = {id(item): item for item in items}

    def root(item):
        while parent[id(item)] is not item:
            parent[id(item)] = item = parent[id(parent[id(item)])]
        return item

    for a, b in pairs:
        parent[id(root(b))] = root(a)
    found = {}
    for item in items:
        found.setdefault(id(root(item)), []).append(item)
    return list(found.values())


def total_node_score(units, name):
    total = 0
    for unit in units:
        total = add_scores(total, unit.scores.get(name, 0))
    return total


def total_stickiness(units):
    return functools.reduce(add_scores, (unit.stickiness for unit in units), 0)


class Placement:
    """Ranks the nodes for each set of colocated resources. The first node is the one that Pacemaker
    would choose now, and each further node is its choice after the previous ones have failed."""

    def __init__(self, cib, sets):
        self.cib, self.sets, self.scheduler = cib, sets, Scheduler(cib)
        self.set_of = {id(unit): units for units in sets for unit in units}
        self.allowed, self.schedules = self.find_allowed_nodes(), {}
        self.orders = {id(units): self.choose_node_order(units) for units in sets}

    def are_colocated(self, group, other):
        return self.set_of[id(group.units[0])] is self.set_of[id(other.units[0])]

    def find_allowed_nodes(self):
        """Returns {unit: allowed nodes}. If A must run with B, then A inherits the bans of B, but B
        does not inherit those of A."""
        cib = self.cib
        allowed = {
            unit: frozenset(name for name in cib.nodes if cib.is_allowed_on(unit, name))
            for unit in cib.units
        }
        needs = [(a, b) for a, b, score, _ in cib.together if score == INFINITY]
        needs += [
            (then, first)
            for first, then, mandatory, _ in cib.orders
            if mandatory and first in self.set_of.get(id(then), [])
        ]
        while pending := [(a, b) for a, b in needs if allowed[a] - allowed[b]]:
            for a, b in pending:
                allowed[a] &= allowed[b]
        return allowed

    def eligible_nodes(self, units):
        return [name for name in self.cib.nodes if any(name in self.allowed[u] for u in units)]

    def location_score(self, units, name):
        """Returns the total location score of colocated units on node `name`. If some of them are
        banned there, the score is lowered so that the node ranks last."""
        placed = [unit for unit in units if self.allowed[unit]]
        if all(name in self.allowed[unit] for unit in placed):
            return total_node_score(placed, name)
        own = total_node_score([unit for unit in placed if name in self.allowed[unit]], name)
        return min(own, INFINITY // 4) - INFINITY // 2

    def describe_possible_differences(self, units):
        """Yields what can differ in principle. The report uses these texts if the exact comparison
        (comparison.py) is not possible."""
        order = self.orders[id(units)]
        scores = [self.location_score(units, name) for name in order]
        stickiness = total_stickiness(units)
        movable = scores[1:] if stickiness > 0 else scores
        if len(set(movable)) < len(movable) and len(self.sets) > 1:
            yield (
                'Pacemaker balances resources across nodes with equal scores. Holdfast always uses '
                f'the order {", ".join(order)}'
            )
        moves = {abs(a - b) > stickiness for a, b in itertools.combinations(scores, 2)}
        failback, priorities = self.choose_failback(units)
        if len(moves) > 1 and not priorities:
            yield (
                'because of the location scores and the stickiness, Pacemaker fails back only '
                f'between certain nodes. Holdfast {"always" if failback else "never"} fails back'
            )

    def schedule_after(self, failed):
        """Returns Pacemaker's placement after the nodes in `failed` have failed in turn."""
        if failed not in self.schedules:
            up = [name for name in self.cib.nodes if name in self.cib.usable and name not in failed]
            before = self.schedule_after(failed[:-1]) if failed else self.scheduler.running_now
            self.schedules[failed] = self.scheduler.schedule(up, before)
        return self.schedules[failed]

    def choose_node_order(self, units):
        nodes, order = self.eligible_nodes(units), ()
        with contextlib.suppress(TooComplex):
            while len(order) < min(len(nodes) - 1, MODELLED_FAILOVERS):
                placed = self.schedule_after(order)
                node = next((placed[unit] for unit in units if placed[unit] in nodes), None)
                if not node:
                    break
                order += (node,)

        def rank(name):
            running = [unit for unit in units if name in unit.runs_on]
            banned = any(unit.failed_on.get(name, 0) >= unit.limit for unit in units)
            score = add_scores(self.location_score(units, name), total_stickiness(running))
            return banned or name not in self.cib.usable, -score, not running

        return [*order, *sorted((name for name in nodes if name not in order), key=rank)]

    def choose_failback(self, units):
        """Returns (whether the units fail back, {node: priority}). Priorities are needed only if
        stickiness or equal scores prevent some failbacks, but not all of them (M10)."""
        # The promotion score keeps the promoted instance of a clone where it is.
        if any(unit.roles for unit in units):
            return False, {}
        scores = {name: self.location_score(units, name) for name in self.orders[id(units)]}
        ranked, stickiness = sorted(scores.values(), reverse=True), total_stickiness(units)
        moves = [a > add_scores(b, stickiness) for a, b in itertools.combinations(ranked, 2)]
        # Priorities would override a node order that does not follow the scores, and would
        # outweigh the monitor of a connectivity rule.
        has_preference = any(gate['gate'] == 'prefer' for unit in units for gate in unit.gates)
        if len(set(moves)) < 2 or ranked != list(scores.values()) or has_preference:
            return any(moves[:1]), {}
        offset = 1 - min(ranked[-1], 1)
        return True, {name: min(score + offset, INFINITY) for name, score in scores.items()}


# ---- ordering ----


def resolve_group_ordering(cib, groups):
    """Sets the start order between groups, and returns the dependencies within groups as [(unit,
    unit)].
    """
    group_of = {id(unit): group for group in groups for unit in group.units}
    within = []
    for a, b, score, node in cib.together:
        ours, other = group_of[id(a)], group_of[id(b)]
        if score != INFINITY or ours is other:
            continue
        if other.waits_for(ours) or len(ours.after) == WAITS_MAX:
            cib.report_not_imported(
                node, 'these groups cannot be colocated, and may run on different nodes'
            )
        elif other not in ours.after:
            ours.after.append(other)
            ours.same_node = True
    for first, then, mandatory, node in sorted(cib.orders, key=lambda order: not order[2]):
        ours, other = group_of[id(then)], group_of[id(first)]
        if ours is other:
            if then.roles and not first.roles:
                cib.report_not_imported(
                    node,
                    f'{then.id} runs on all nodes, and cannot wait for a resource that runs '
                    'on only one',
                )
                block_autostart(then, f'the ordering after {first.id} is not imported')
            elif mandatory:
                within.append((first, then))
            else:
                cib.report_not_imported(
                    node,
                    'optional ordering within a group is not enforced. For mandatory '
                    'ordering, use "depends"',
                )
        elif other in ours.after:
            continue
        elif ours.same_node or (ours.after and not mandatory and not ours.optional):
            cib.report_not_imported(
                node,
                f'{then.id} does not wait for {first.id}, because a group cannot combine '
                'different kinds of ordering',
            )
        elif other.waits_for(ours) or len(ours.after) == WAITS_MAX:
            cib.report_not_imported(
                node,
                'this ordering is not enforced, because it would form a cycle or exceed 8 '
                'dependencies',
            )
        else:
            ours.after.append(other)
            ours.optional = not mandatory
            if mandatory:
                cib.report_to_check(
                    node,
                    f'{then.id} waits for {first.id} to start, but keeps running when {first.id} '
                    'stops or moves. Pacemaker stops or restarts it',
                )
            if len(other.before) < WAITS_MAX and node.get('symmetrical', 'true') != 'false':
                other.before.append(ours)
    return within


def report_colocation_differences(cib, place):
    primaries = {}
    for a, b, score, node in cib.together:
        if score != INFINITY:
            continue
        if place.allowed[a] and place.allowed[a] != place.allowed[b]:
            cib.report_to_check(
                node,
                f'{a.id} is allowed on fewer nodes than {b.id}, so it forms a separate group. '
                f'{b.id} prefers the nodes of {a.id}, and runs without {a.id} on other nodes',
            )
        if primaries.setdefault(a, b) is not b:
            cib.report_to_check(
                node,
                f'{b.id} and {primaries[a].id} now move together, because {a.id} needs both. '
                'Pacemaker can place them on different nodes',
            )
    for a, b, _, node in cib.apart:
        cib.report_to_check(
            node,
            f'Holdfast never displaces a running group. Pacemaker can move or stop {a.id} to make '
            f'room for {b.id}',
        )


def form_groups_from_units(cib):
    """Returns the groups and their Placement."""
    propagate_autostart_block(cib)
    convert_clone_constraints(cib)
    propagate_autostart_block(cib)
    mandatory_pairs = [(a, b) for a, b, score, _ in cib.together if score == INFINITY]
    sets = connected_components(cib.units, mandatory_pairs)
    place = Placement(cib, sets)
    groups = []
    report_colocation_differences(cib, place)
    for unit in cib.units:
        if not place.allowed[unit]:
            unit.down, unit.resources = 'no node is allowed to run this resource', []
            cib.report_not_imported(unit.node, unit.down)
    propagate_autostart_block(cib)
    for units in sets:
        parts = {}
        for unit in units:
            if unit.resources:
                key = bool(unit.down), bool(unit.stopped), bool(unit.head), place.allowed[unit]
                parts.setdefault(key, []).append(unit)
        groups += [Group(part) for part in parts.values()]
    kept = {id(unit) for group in groups for unit in group.units}
    for name in ('together', 'apart', 'orders'):
        setattr(
            cib,
            name,
            [pair for pair in getattr(cib, name) if id(pair[0]) in kept and id(pair[1]) in kept],
        )
    return groups, place
