# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds the node failures after which Pacemaker and the imported configuration place differently.

The search visits every placement that Pacemaker reaches when nodes fail and return, one at a time
and without a loss of quorum. It does not examine failures of resources.
"""
import collections


class Coordinator:
    """A model of Holdfast's placement rules for healthy nodes (G5, G9, G11, G13, G21, M10).

    tests/import/test_import_vs_pacemaker.py checks its conclusions against the real decision core.
    """

    def __init__(self, groups, exclusions, place):
        self.groups = [group for group in groups if 'autostart' not in group.made]
        self.place, self.up, self.owners = place, (), {}
        self.colocated = {
            group: [one for one in self.groups if place.are_colocated(group, one)]
            for group in self.groups
        }
        self.rivals = collections.defaultdict(list)
        by_name = {group.made['name']: group for group in groups}
        for exclusion in exclusions:
            a, b = map(by_name.get, exclusion['groups'])
            self.rivals[a, exclusion['kind']].append(b)
            self.rivals[b, exclusion['kind']].append(a)

    def schedule(self, up, running):
        """Takes and returns {group: node or None}."""
        self.up = up
        self.owners = {group: node for group, node in running.items() if node in up}
        for _ in range(3 * len(self.groups)):
            if not self.start_groups() and not any(map(self.move_group, self.groups)):
                break
        return self.owners

    def has_rival_on(self, group, kind, node):
        return any(self.owners.get(other) == node for other in self.rivals[group, kind])

    def candidates(self, group):
        return [
            node
            for node in group.order
            if node in self.up and not self.has_rival_on(group, 'absolute', node)
        ]

    def fits_set(self, group, node):
        return all(node in self.candidates(one) for one in self.colocated[group])

    def score(self, group, node):
        return sum(one.priorities.get(node, 0) for one in self.colocated[group])

    def select_node(self, group, nodes):
        def rank(node):
            discouraged = self.has_rival_on(group, 'normal', node)
            return not self.fits_set(group, node), -self.score(group, node), discouraged

        return min(nodes, key=rank, default=None)

    def start_groups(self):
        online = dict(self.owners)
        for group in self.groups:
            if group in online or not (group.optional or all(g in online for g in group.after)):
                continue
            nodes = self.candidates(group)
            if group.same_node:
                nodes = [node for node in nodes if all(online[g] == node for g in group.after)]
            if nodes:
                self.owners[group] = self.select_node(group, nodes)
        return self.owners != online

    def move_group(self, group):
        """Performs a failback, or moves a colocation set so that `group` can start."""
        owner, members = self.owners.get(group), self.colocated[group]
        nodes = [node for node in self.candidates(group) if self.fits_set(group, node)]
        if not all(one in self.owners for one in group.after):
            return False
        if group.same_node:
            nodes = [] if owner else nodes
        elif 'failback' not in group.made or not all(one in self.owners for one in members):
            return False
        else:
            nodes = [
                node
                for node in nodes
                if self.is_better(group, node, owner)
                and not self.has_rival_on(group, 'normal', node)
            ]
        if nodes:
            target = self.select_node(group, nodes)
            self.owners.update({one: target for one in members if one in self.owners})
        return bool(nodes)

    def is_better(self, group, node, owner):
        if group.priorities:
            return self.score(group, node) > self.score(group, owner) + group.stickiness
        return owner in group.order and group.order.index(node) < group.order.index(owner)


def find_placement_differences(scheduler, coordinator, groups):
    """Returns {unit: description of its first difference}. Raises scheduler.TooComplex."""
    cib, found = scheduler.cib, {}
    nodes = tuple(name for name in cib.nodes if name in cib.usable)
    minimum = len(cib.nodes) // 2 + 1 if len(cib.nodes) > 2 else 1
    group_of = {unit: group for group in groups for unit in group.units}
    queue, seen = collections.deque([(nodes, None, [])]), set()
    while queue:
        up, before, events = queue.popleft()
        theirs = scheduler.schedule(up, before or scheduler.running_now)
        running = {group: before[group.units[0]] for group in groups} if before else {}
        ours = coordinator.schedule(up, running)
        for unit, node in theirs.items():
            own = ours.get(group_of.get(unit))
            if own != node:
                found.setdefault(unit, describe_difference(events, unit, node, own))
        state = up, tuple(theirs.values())
        if state in seen:
            continue
        seen.add(state)
        for name in nodes:
            changed = tuple(other for other in nodes if (other in up) != (other == name))
            event = f'{name} {"fails" if name in up else "returns"}'
            if len(changed) >= minimum:
                queue.append((changed, theirs, [*events, event]))
    return found


def describe_difference(events, unit, theirs, ours):
    when = f'if {", then ".join(events)}' if events else 'with all nodes online'
    pacemaker = f'runs {unit.id} on {theirs}' if theirs else f'does not run {unit.id}'
    holdfast = f'runs it on {ours}' if ours else 'does not run it'
    return f'the placement differs: {when}, Pacemaker {pacemaker}, but Holdfast {holdfast}'
