# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses Pacemaker's location, colocation and order constraints."""
import re

from .rules import INFINITY, add_scores, evaluate_rule, compile_name_pattern, parse_score
from .target import ImportRejected
from .xmltree import Node

PAIRS_MAX = 10000
PROMOTED_ROLES, OTHER_ROLES = {'Master', 'Promoted'}, {'Slave', 'Unpromoted', 'Stopped'}
# Constraints that tools generate, by the prefix of their id.
GENERATED_CONSTRAINTS = {
    'cli-ban-': 'this constraint was left by a move or ban command (see pcs resource clear)',
    'cli-prefer-': 'this constraint was left by a move command (see pcs resource clear)',
    'drbd-fence-by-handler-': (
        'DRBD set this constraint because a replica is stale, and removes it after the resync'
    ),
}


class Unit:
    """A resource or group that Pacemaker places as a whole. `missing` is the reason why it is
    imported incompletely, and `down` the reason why it must not start automatically.
    """

    def __init__(self, name, node, at=None):
        self.id, self.node, self.at = name, node, at  # `at` is the node of a clone instance
        self.resources, self.chained = [], True
        # True for a promotable clone, which runs on all nodes and is promoted on one.
        self.roles = False
        self.missing = self.down = None
        # A group is split in two at its first disabled member. The running half has `is_partial`
        # set, and `head` of the disabled half points to the running half.
        self.head, self.is_partial = None, False
        # `stopped` is the reason why the unit starts only on an administrator's command.
        self.harmless, self.stopped = False, None
        self.scores, self.runs_on, self.failed_on = {}, set(), {}
        self.stickiness, self.priority, self.limit, self.gates = 0, 0, INFINITY, []


class Clone:
    """A clone. `nodes` lists where it may run, `units` has its instances by node, and `gates` has
    the monitors that detect whether it runs.
    """

    def __init__(self, name, node):
        self.id, self.node, self.nodes, self.units, self.gates, self.down = (
            name,
            node,
            [],
            {},
            [],
            None,
        )
        self.scores = {}


def block_autostart(item, why):
    """Prevents a unit, or a clone and all its instances, from starting automatically."""
    item.down = item.down or why
    for unit in item.units.values() if isinstance(item, Clone) else []:
        unit.down = unit.down or why


class Constraints:
    """The base class of Cib that parses constraints."""

    def read_constraint(self, node):
        node.used = True
        kind = {
            'rsc_location': self.read_location_constraint,
            'rsc_colocation': self.read_colocation_constraint,
            'rsc_order': self.read_order_constraint,
        }.get(node.tag)
        if kind is None:
            self.report_not_imported(
                node,
                'tickets are not supported. For multi-site clusters, see "site" in '
                'holdfast.conf(5)'
                if node.tag == 'rsc_ticket'
                else 'unknown kind of constraint; it is not enforced',
            )
            for target in self.resolve_location_targets(node) if node.tag == 'rsc_ticket' else []:
                block_autostart(
                    target, 'a resource requires a ticket and may be running at another site'
                )
        elif self.is_within_lifetime(node):
            kind(node)
            if len(self.together) + len(self.apart) + len(self.orders) > PAIRS_MAX:
                raise ImportRejected(node.line, 'there are too many constraints')
        for child in node.within(
            'lifetime',
            'rule',
            'expression',
            'date_expression',
            'date_spec',
            'duration',
            'resource_set',
            'resource_ref',
        ):
            child.used = True

    def is_within_lifetime(self, node):
        """Returns False if the constraint's <lifetime> rules exclude the current time. Holdfast has
        no temporary constraints, so the import report warns about every <lifetime>."""
        for rule in [rule for life in node.all('lifetime') for rule in life.all('rule')]:
            found = evaluate_rule(rule, {}, self.now)
            if found.holds is False:
                self.report_not_imported(
                    node,
                    'the constraint has expired or is not active yet, so Holdfast will never apply '
                    'it',
                )
                return False
            self.report_to_check(
                node,
                'this temporary constraint is imported as permanent. Update the configuration '
                'when it expires',
            )
        return True

    def resolve_resource_refs(self, node, name):
        """Returns the units that the constraint's attribute `name` refers to, directly or through a
        tag.
        """
        text = node.get(name)
        tag = self.by_id.get(text)
        ids = [ref.get('id') for ref in tag.all('obj_ref')] if tag and tag.tag == 'tag' else [text]
        found = []
        for one in ids:
            key = one if one in self.of else (one or '').partition(':')[0]
            if key in self.of:
                found.append(self.of[key])
            else:
                self.report_not_imported(node, f'there is no resource "{(one or "")[:60]}"')
        # Skip fencing devices and ping resources (None), which Holdfast does not place.
        return [one for one in found if one is not None]

    def sets(self, node):
        """Returns (members, sequential, element) for each resource set of the constraint."""
        found = []
        for one in map(self.resolve_id_ref, node.all('resource_set')):
            members = [
                member
                for ref in one.all('resource_ref')
                for member in self.resolve_resource_refs(ref, 'id')
            ]
            found.append(
                (
                    members,
                    one.get('sequential', 'true').lower() not in ('false', 'no', 'off', '0'),
                    one,
                )
            )
        if sum(len(members) for members, _, _ in found) ** 2 > PAIRS_MAX:
            raise ImportRejected(
                node.line, f'{self.element_path(node)}: the constraint has too many resources'
            )
        return found

    def attribute_values(self, node, *names):
        """Returns the values of these attributes in a constraint and in its sets and rules."""
        parts = [node, *map(self.resolve_id_ref, node.all('resource_set', 'rule'))]
        return {part.get(name) for part in parts for name in names}

    def stop_if_group_is_partial(self, node, dependent, needed):
        """Disables autostart of `dependent` if it requires the whole group `needed` and that group
        has a disabled member. Pacemaker would not start `dependent` either."""
        names = self.attribute_values(node, 'with-rsc', 'first')
        names |= {ref.get('id') for ref in node.within('resource_ref')}
        members = {one.get('id') for one in needed.node.all('primitive')}
        if isinstance(needed, Unit) and needed.is_partial and not names & members:
            block_autostart(dependent, f'depends on {needed.id}, which has a disabled member')

    def colocation_dependents(self, node):
        if node.get('rsc'):
            return self.resolve_resource_refs(node, 'rsc')
        sets = [members for members, _, _ in self.sets(node)]
        return [
            unit for members in sets for unit in (members[1:] if members is sets[-1] else members)
        ]

    def resolve_location_targets(self, node):
        if node.all('resource_set'):
            return [member for members, _, _ in self.sets(node) for member in members]
        if node.get('rsc-pattern'):
            return self.match_resource_pattern(node, node.get('rsc-pattern'))
        return self.resolve_resource_refs(node, 'rsc')

    def match_resource_pattern(self, node, pattern):
        """Returns the top-level resources, groups and clones that match a pattern. Members are not
        matched.
        """
        other = pattern.startswith('!')
        found = [
            self.of[one.get('id')]
            for one in self.children('resources')
            if self.of.get(one.get('id'))
        ]
        try:
            match = compile_name_pattern(pattern[other:])
        except re.error:
            self.report_not_imported(
                node,
                'this resource pattern is not supported, so all groups must be started manually',
            )
            for target in found:
                block_autostart(target, 'a constraint that may apply to this group is not imported')
            return []
        return [
            self.of[one.get('id')]
            for one in self.children('resources')
            if self.of.get(one.get('id')) and bool(match(one.get('id'))) != other
        ]

    def read_location_constraint(self, node):
        targets = self.resolve_location_targets(node)
        left = next(
            (
                why
                for begin, why in GENERATED_CONSTRAINTS.items()
                if (node.get('id') or '').startswith(begin)
            ),
            None,
        )
        if left:
            self.report_to_check(
                node,
                f'{left}. It is imported as a permanent constraint. If it is not needed, remove it '
                'and import again',
            )
        member = self.by_id.get(node.get('rsc'))
        if member and member in member.parent.all('primitive')[1:] and member.parent.tag == 'group':
            self.report_to_check(
                node,
                'Holdfast applies this constraint to the whole group. In Pacemaker, the resources '
                'that precede this resource in the group can still run on a node from which it is '
                'banned',
            )
        roles = self.attribute_values(node, 'role')
        if roles & OTHER_ROLES:
            self.report_not_imported(
                node,
                'constraints on the Unpromoted or Stopped role are not supported and not '
                'enforced',
            )
            for target in targets if '-INFINITY' in self.attribute_values(node, 'score') else []:
                block_autostart(
                    target, 'a constraint that bans this group from a node is not imported'
                )
            return
        if roles & PROMOTED_ROLES and any(getattr(target, 'roles', False) for target in targets):
            self.report_to_check(
                node,
                'Holdfast applies this constraint to the whole group, so the clone runs only on '
                'nodes where it may be promoted',
            )
        for rule in node.all('rule'):
            self.read_location_rule(node, self.resolve_id_ref(rule), targets)
        if node.get('node') is not None:
            name = node.get('node')
            if name not in self.nodes:
                self.report_not_imported(node, f'there is no node "{name[:60]}"')
                return
            self.prefer(targets, {name: parse_score(node.get('score'))}, node)

    def prefer(self, targets, scores, node):
        for target in targets:
            for name, score in scores.items():
                target.scores[name] = add_scores(target.scores.get(name, 0), score)
                if isinstance(target, Clone) and score == -INFINITY and name in target.nodes:
                    target.nodes.remove(name)
                    self.units = [unit for unit in self.units if unit is not target.units.get(name)]

    def is_allowed_on(self, target, name):
        """Returns whether the location constraints of a unit or clone allow it on a node."""
        inherits = isinstance(target, Unit) and (target.at or target.head)
        score = target.scores.get(name, -INFINITY if self.opt_in and not inherits else 0)
        if isinstance(target, Unit) and name in target.runs_on:
            score = add_scores(score, max(target.stickiness, 0))
        return score >= 0  # any negative total is a ban

    def restrict_clones(self):
        for clone in dict.fromkeys(one for one in self.of.values() if isinstance(one, Clone)):
            banned = [name for name in clone.nodes if not self.is_allowed_on(clone, name)]
            self.prefer([clone], dict.fromkeys(banned, -INFINITY), clone.node)
            if not clone.nodes:
                block_autostart(clone, 'no node is allowed to run this clone')
                self.report_not_imported(clone.node, clone.down)

    def report_unknown_rule(self, node: Node, attribute: str, targets: list, is_ban: bool) -> None:
        self.report_not_imported(
            node,
            f'Holdfast cannot follow this condition on "{attribute}", so the rule never applies'
            + ('. Set "nodes" in the group, and then remove "autostart"' if is_ban else ''),
        )
        for target in targets if is_ban else []:
            block_autostart(target, f'a ban that depends on "{attribute}" is not imported')

    def read_location_rule(self, node, rule, targets):
        score, named = parse_score(rule.get('score')), rule.get('score-attribute')
        watched = {e.get('attribute') for e in rule.within('expression')} | {named}
        watched &= set(self.watched)
        if watched:
            self.convert_connectivity_rule(node, rule, targets, watched)
            return
        scores, attributes, changes = {}, set(), False
        for name in self.nodes:
            found = evaluate_rule(rule, self.attributes[name], self.now)
            attributes |= found.attributes
            if found.holds is None and found.unknown:
                self.report_unknown_rule(node, found.unknown, targets, score == -INFINITY)
                return
            if found.holds is None:
                if score == -INFINITY:
                    self.report_not_imported(
                        node,
                        'recurring time-based bans are not supported, so the group must be '
                        'started manually',
                    )
                    for target in targets:
                        block_autostart(target, 'a time-based ban is not imported')
                else:
                    self.report_not_imported(
                        node,
                        'recurring time-based preferences are not supported, so this rule '
                        'never applies',
                    )
                return
            changes |= found.changes
            if found.holds:
                scores[name] = parse_score(self.attributes[name].get(named)) if named else score
        if changes:
            self.report_to_check(
                node,
                'this rule starts or ends at a future date, but is imported as it applies today. '
                'On that date, update the "nodes" setting of the group',
            )
        if attributes | ({named} if named else set()):
            self.report_to_check(
                node,
                'Holdfast has no node attributes, so the rule is replaced by the nodes that '
                f'currently match: {", ".join(sorted(scores)) or "none"}',
            )
        self.prefer(targets, scores, node)

    def make_connectivity_gates(self, node, rule, attribute):
        """Converts a connectivity rule to monitor settings. The rule is evaluated for every
        possible count of reachable hosts, to find out whether it requires one host or all of
        them."""
        keys, _ = self.watched[attribute]
        hosts, score = keys.get('addresses', [None]), parse_score(rule.get('score'))
        named = rule.get('score-attribute')

        def is_penalized(name, count):
            values = {other: str(INFINITY) for other in self.watched}
            values[attribute] = str(count * self.multipliers.get(attribute, 1))
            holds = evaluate_rule(rule, {**self.attributes[name], **values}, self.now).holds
            return count < len(hosts) if named else bool(holds) == (score < 0)

        tables = {
            tuple(is_penalized(name, n) for n in range(len(hosts) + 1)) for name in self.nodes
        }
        table = max(tables)
        ban = score == -INFINITY and not named
        needs_all = all(table[:-1]) and len(hosts) > 1
        others = {one.get('attribute') for one in rule.within('expression', 'date_expression')}
        exact = table[0] and not table[-1] and (needs_all or not any(table[1:]))
        if not exact or others - {attribute} or not ban:
            self.report_to_check(
                node,
                'this rule is only approximated: regardless of other conditions and scores, the '
                f'group {"requires" if ban else "prefers"} a node that reaches '
                f'{"all" if needs_all else "at least one"} of the targets of "{attribute}"',
            )
        gate = dict(keys, gate=ban or 'prefer')
        return [dict(gate, addresses=[host]) for host in hosts] if needs_all else [gate]

    def convert_connectivity_rule(self, node, rule, targets, watched):
        """Converts a rule on a ping or link attribute to a monitor. With -INFINITY, a failure bans
        the group from the node. With a finite score, the group only prefers other nodes.
        """
        self.followed |= watched
        for target in targets:
            if isinstance(target, Clone):
                self.report_not_imported(
                    node, 'the clone keeps running on a node that loses connectivity'
                )
                continue
            for attribute in sorted(watched):
                keys, _ = self.watched[attribute]
                if not keys.get('addresses') and not keys.get('interface'):
                    self.report_not_imported(
                        node,
                        f'the resource that sets "{attribute}" has no usable address or '
                        'interface, so this rule never applies',
                    )
                else:
                    target.gates += self.make_connectivity_gates(node, rule, attribute)

    def read_colocation_constraint(self, node):
        scores = [one.get('score') for one in [node, *node.all('resource_set')]]
        score = parse_score(next(filter(None, scores), None))
        if node.get('node-attribute', '#uname') != '#uname':
            self.report_not_imported(
                node, 'colocation by node attribute is not supported and not enforced'
            )
            for target in self.colocation_dependents(node) if abs(score) == INFINITY else []:
                block_autostart(target, 'a constraint on this group is not imported')
            return
        roles = self.attribute_values(node, 'rsc-role', 'with-rsc-role', 'role')
        if roles & OTHER_ROLES:
            self.report_not_imported(
                node,
                'constraints on the Unpromoted or Stopped role are not supported and not '
                'enforced',
            )
            for target in (
                self.colocation_dependents(node) if score > 0 or score == -INFINITY else []
            ):
                block_autostart(target, 'a colocation with an unpromoted instance is not imported')
            return
        pairs = (
            [
                (a, b)
                for a in self.resolve_resource_refs(node, 'rsc')
                for b in self.resolve_resource_refs(node, 'with-rsc')
            ]
            if node.get('rsc')
            else []
        )
        before = []
        for members, sequential, one in self.sets(node):
            if parse_score(one.get('score'), score) != score:
                self.report_not_imported(
                    one,
                    'the score of this resource set is ignored, and the score of the constraint '
                    f'({score}) is used instead',
                )
            if sequential and score < 0:
                pairs += [(b, a) for i, a in enumerate(members) for b in members[i + 1 :]]
            elif sequential:
                pairs += list(zip(members[1:], members))
            pairs += [(a, b) for a in before for b in members]
            before = members
        if score == 0:
            self.report_not_imported(node, 'a colocation with score 0 has no effect')
            return
        for a, b in pairs:
            if score == INFINITY and a is not b:
                self.stop_if_group_is_partial(node, a, b)
            if {a.id, b.id} & self.promotable and not roles & PROMOTED_ROLES:
                self.report_to_check(
                    node,
                    'Holdfast applies this constraint only to the promoted instance of the clone',
                )
            if a is not b and 0 < score < INFINITY and getattr(b, 'roles', False):
                self.report_to_check(
                    node,
                    f'{a.id} always runs where {b.id} is promoted, as if the score were INFINITY',
                )
                self.together.append((a, b, INFINITY, node))
            elif a is not b:
                (self.together if score > 0 else self.apart).append((a, b, score, node))

    def read_order_constraint(self, node):
        kind = node.get('kind') or (
            'Optional' if parse_score(node.get('score'), INFINITY) == 0 else 'Mandatory'
        )
        if self.attribute_values(node, 'first-action', 'then-action', 'action') & {
            'stop',
            'demote',
        }:
            self.report_not_imported(
                node, 'the ordering of stop and demote actions is not supported and not enforced'
            )
            return
        if kind == 'Serialize':
            self.report_not_imported(
                node,
                'serialization is not supported, so these resources can start at the same time',
            )
            return
        pairs = (
            [
                (a, b)
                for a in self.resolve_resource_refs(node, 'first')
                for b in self.resolve_resource_refs(node, 'then')
            ]
            if node.get('first')
            else []
        )
        before = []
        for members, sequential, _ in self.sets(node):
            if sequential:
                pairs += list(zip(members, members[1:]))
            pairs += [(a, b) for a in before for b in members]
            before = members
        for first, then in pairs:
            if first is not then:
                if kind == 'Mandatory':
                    self.stop_if_group_is_partial(node, then, first)
                self.orders.append((first, then, kind == 'Mandatory', node))
