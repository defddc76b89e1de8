# SPDX-License-Identifier: GPL-3.0-or-later
"""A model of how Pacemaker 2.1.5 assigns primitives and groups to nodes.

The model covers location scores, stickiness, colocation, mandatory ordering, priorities and the
balancing of equal scores. It does not cover utilization or promotion scores.
tests/import/test_import_vs_pacemaker.py checks its conclusions against crm_simulate.
"""
import math

from .cib import NOT_MANAGED
from .constraints import Unit
from .rules import INFINITY, add_scores

# Limits the run time for large CIBs to a few seconds. One step handles one score of one resource.
STEPS_MAX = 1_000_000


class TooComplex(Exception):
    """The model has used up STEPS_MAX."""


class Scheduler:
    def __init__(self, cib):
        self.cib, self.steps = cib, 0
        self.units = sorted(cib.units, key=lambda unit: -unit.priority)
        self.members = {unit: self.make_members(unit) for unit in cib.units}
        self.primaries, self.dependents = ({unit: [] for unit in cib.units} for _ in range(2))
        pairs = [(a, b, s) for a, b, s, _ in cib.together + cib.apart if self.covers(a, b)]
        for a, b, score in sorted(pairs, key=lambda pair: colocation_rank(pair[0])):
            self.dependents[b].append((a, score))
        for a, b, score in sorted(pairs, key=lambda pair: colocation_rank(pair[1])):
            self.primaries[a].append((b, score))
        # If an ordering blocks a group of several members, Pacemaker 2.1.5 still starts the units
        # that are colocated with the group.
        self.needs = [(a, b) for a, b, s in pairs if s == INFINITY and len(b.resources) < 2]
        self.needs += [(b, a) for a, b, must, _ in cib.orders if must and self.covers(a, b)]
        self.is_exact = is_fully_modelled(cib)
        # A unit that only waits for a disabled one is still assigned, and adds to its node's load.
        self.disabled = {
            unit
            for unit in cib.units
            if unit.stopped not in (None, NOT_MANAGED) and not unit.stopped.startswith('depends on')
        }
        # The dependents of a disabled group member have `down` set, and Pacemaker stops them too.
        self.blocked = {unit for unit in cib.units if unit.down and self.is_exact}
        self.running_now = {unit: min(unit.runs_on) for unit in cib.units if unit.runs_on}
        # The state of one run of schedule().
        self.up, self.running, self.scores, self.placed, self.load = (), {}, {}, {}, {}

    def covers(self, *units):
        return all(isinstance(unit, Unit) and unit in self.members for unit in units)

    def make_members(self, unit):
        """Returns the location scores of each member. Only the first member gets those of the
        unit, and the others follow it."""
        default = -INFINITY if self.cib.opt_in and not (unit.at or unit.head) else 0
        first = {
            name: -INFINITY
            if unit.failed_on.get(name, 0) >= unit.limit
            else unit.scores.get(name, default)
            for name in self.cib.nodes
        }
        return [first] + [dict.fromkeys(self.cib.nodes, 0)] * (len(unit.resources) - 1)

    def schedule(self, up, running):
        """Returns {unit: node or None}, given the usable nodes and the previous result."""
        self.up, self.running, self.placed = up, running, {}
        self.load, self.scores = dict.fromkeys(up, 0), {}
        for unit in self.units:
            self.spend(len(self.members[unit]))
            self.scores[unit] = [{name: one[name] for name in up} for one in self.members[unit]]
            if running.get(unit) in up and unit.stickiness > 0:
                count = 1 if unit.stickiness == INFINITY else len(self.scores[unit])
                for scores in self.scores[unit]:
                    scores[running[unit]] = add_scores(
                        scores[running[unit]], unit.stickiness // count
                    )
        try:
            for unit in self.units:
                self.assign(unit)
        except RecursionError:
            raise TooComplex from None
        result = {u: None if u in self.blocked else self.placed[u] for u in self.cib.units}
        while blocked := [a for a, b in self.needs if result[a] and not result[b]]:
            self.spend(len(self.needs))
            result.update(dict.fromkeys(blocked))
        return result

    def spend(self, resources):
        self.steps += resources * len(self.cib.nodes)
        if self.steps > STEPS_MAX:
            raise TooComplex

    def assign(self, unit):
        if unit in self.placed:
            return
        self.placed[unit] = None
        members = self.scores[unit]
        for primary, score in self.primaries[unit]:
            self.assign(primary)
            members[0] = self.follow_primary(members[0], primary, score)
        scores = self.add_followers(members[0], unit, 1, {unit})
        usable = [name for name in self.up if scores[name] >= 0]
        if not usable or unit in self.disabled:
            return
        best, current = max(scores.values()), self.running.get(unit)
        # If the load of the nodes is unknown, the current placement shows how the tie was decided.
        if (best > 0 or not self.is_exact) and scores.get(current) == best:
            node = current
        else:
            node = min(usable, key=lambda n: (-scores[n], self.load[n], n != current, n))
        self.placed[unit] = node
        self.load[node] += len(members)

    def follow_primary(self, scores, primary, score):
        """Returns the scores of a dependent after its primary has been assigned."""
        self.spend(1)
        node = self.placed[primary]
        if score == INFINITY:
            return {name: scores[name] if name == node else -INFINITY for name in scores}
        if node:
            changed = {**scores, node: add_scores(scores[node], score)}
        else:
            changed = {name: add_scores(own, -max(score, 0)) for name, own in scores.items()}
        return changed if score == -INFINITY or has_usable_node(changed) else scores

    def add_followers(self, scores, unit, sign, path):
        """Adds the scores of the unit's later members and of its dependents."""
        for member in self.scores[unit][1:]:
            scores = self.add_weighted(scores, member, sign) or scores
        # Pacemaker 2.1.5 overlooks the dependents of a group until it starts to assign that group.
        visible = unit.node.tag != 'group' or unit in self.placed
        for dependent, score in self.dependents[unit] if visible else []:
            factor = sign * score / INFINITY
            total = dependent not in path and self.add_weighted(
                scores, self.scores[dependent][0], factor
            )
            if total:
                scores = self.add_followers(
                    total, dependent, -1 if factor < 0 else 1, path | {dependent}
                )
        return scores

    def add_weighted(self, scores, other, factor):
        """Returns scores + factor * other, or None if that would leave no usable node."""
        self.spend(1)
        total = {}
        for name, own in scores.items():
            part = 0 if factor < 0 and other[name] < 0 else factor * other[name]
            rounded = math.copysign(max(int(abs(part) + 0.5), 1), part) if part else 0
            total[name] = add_scores(own, int(rounded))
        return total if has_usable_node(total) else None


def is_fully_modelled(cib):
    """Returns whether the model covers every resource that Pacemaker places."""
    others = cib.devices or cib.watched or any(cib.conf.within('clone', 'master', 'bundle'))
    return (
        not others
        and cib.properties.peek('placement-strategy', 'default') == 'default'
        and not any(unit.missing or unit.stopped == NOT_MANAGED for unit in cib.units)
    )


def has_usable_node(scores):
    return any(score >= 0 for score in scores.values())


def colocation_rank(unit):
    return -unit.priority, unit.node.tag != 'group', unit.id
