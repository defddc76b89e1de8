# SPDX-License-Identifier: GPL-3.0-or-later
"""Forms Holdfast groups from Pacemaker units, and derives their node order and start order."""
import itertools

from constraints import Clone, Unit, block_autostart
from rules import INFINITY, add_scores
from target import WAITS_MAX


class Group:
    """A Holdfast group: colocated resources with the same allowed nodes and autostart state."""

    def __init__(self, units):
        self.units = units
        self.after, self.same_node, self.before, self.optional = [], False, [], False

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
    again = True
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
                block_autostart(
                    then, f'depends on {first.id}, which is disabled or not fully imported'
                )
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
                    f'{then.id} can also run where {first.id} does not, and does not wait for it',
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


class Placement:
    """Ranks the nodes for each set of colocated resources by Pacemaker's scores. The first node is
    the one that Pacemaker would choose now."""

    def __init__(self, cib, sets):
        self.cib, self.load, self.chosen = cib, dict.fromkeys(cib.nodes, 0), {}
        self.set_of = {id(unit): units for units in sets for unit in units}
        self.allowed = self.find_allowed_nodes()
        self.finite = [
            (self.set_of[id(a)], self.set_of[id(b)], score)
            for a, b, score, _ in cib.together + cib.apart
            if score != INFINITY and id(a) in self.set_of and id(b) in self.set_of
        ]
        self.ties = {}
        for tie in self.finite:
            for side in {id(tie[0]): tie, id(tie[1]): tie}:
                self.ties.setdefault(side, []).append(tie)
        for units in sorted(sets, key=lambda units: -max(unit.priority for unit in units)):
            self.choose_node_order(units, set())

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

    def describe_differences(self, units):
        """Yields the ways in which a fixed node order differs from Pacemaker's scores."""
        order, _ = self.chosen[id(units)]
        scores = [self.location_score(units, name) for name in order]
        stickiness = sum(unit.stickiness for unit in units)
        movable = scores[1:] if stickiness > 0 else scores
        if len(set(movable)) < len(movable) and len(self.chosen) > 1:
            yield (
                'Pacemaker balances resources across nodes with equal scores. Holdfast always uses '
                f'the order {", ".join(order)}'
            )
        if len({abs(a - b) > stickiness for a, b in itertools.combinations(scores, 2)}) > 1:
            yield (
                'with these scores and this stickiness, Pacemaker fails back between some nodes '
                f'only. Holdfast {"always" if self.would_fail_back(units) else "never"} fails back'
            )
        if any(-INFINITY < score < 0 for unit in units for score in unit.scores.values()):
            yield (
                'a negative score is imported as a ban. In Pacemaker, stickiness or colocation can '
                'outweigh it'
            )

    def choose_node_order(self, units, above):
        if id(units) in self.chosen or id(units) in above:
            return
        above = above | {id(units)}
        for a, b, _ in self.ties.get(id(units), []):
            if a is units and len(above) < 200:
                self.choose_node_order(b, above)
        nodes = self.eligible_nodes(units)
        scores = {name: self.effective_score(units, name) for name in nodes}
        running = {name for unit in units for name in unit.runs_on}
        position = {name: i for i, name in enumerate(self.cib.nodes)}

        def worth(name):
            # Ties go to the current node, then to the node with the fewest resources. The count is
            # approximate, because it omits resources that are not imported.
            return -scores[name], name not in running, self.load[name], position[name]

        order = sorted(nodes, key=worth)
        usable = [name for name in order if name in self.cib.usable and scores[name] > -INFINITY]
        order = usable + [name for name in order if name not in usable]
        self.chosen[id(units)] = order, usable
        if usable:
            self.load[usable[0]] += sum(len(unit.resources) for unit in units)

    def effective_score(self, units, name):
        total = self.location_score(units, name)
        for unit in units:
            if name in unit.runs_on:
                total = add_scores(total, unit.stickiness)
            if unit.failed_on.get(name, 0) >= unit.limit:
                return -INFINITY
        for a, b, score in self.ties.get(id(units), []):
            if a is units and id(b) in self.chosen and self.chosen[id(b)][1][:1] == [name]:
                total = add_scores(total, score)
            elif b is units and a is not units and id(a) not in self.chosen:
                part = score / INFINITY * total_node_score(a, name)
                total = (
                    add_scores(total, int(part - 0.5 if part < 0 else part + 0.5))
                    if abs(part) < INFINITY
                    else total
                )
        return total

    def would_fail_back(self, units):
        """Returns whether Pacemaker would move these units back to a preferred node."""
        node_scores = sorted(
            (self.location_score(units, name) for name in self.eligible_nodes(units)), reverse=True
        )
        stickiness = 0
        for unit in units:
            stickiness = add_scores(stickiness, unit.stickiness)
        return len(node_scores) > 1 and node_scores[0] > add_scores(node_scores[1], stickiness)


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
                f'{b.id} prefers these nodes regardless of scores, and runs alone elsewhere',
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
