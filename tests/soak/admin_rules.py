# SPDX-License-Identifier: GPL-3.0-or-later
"""Steps that add a placement rule against the present placement, and then remove it.

Their oracle is `unreported-rule`. It reads the rule from the file, and the placement from the
services themselves.
"""
import re

from admin_changes import apply_text, is_idle, wait_for_agreement
from admin_oracles import Violation
from admin_steps import SIGNALLED, action


def is_banned(text, group, node):
    entry = re.search(rf'name = "{group}";(.*?)(?:resources = \(.*?\);)(.*?)\}}', text, re.S)
    listed = re.search(r'\bnodes = \[(.*?)\]', entry[1] + entry[2])
    return bool(listed) and f'"{node}"' not in listed[1]


def find_violators(text, nodes, group, other):
    """Returns the groups of which the status must report one. `nodes` maps groups to nodes."""
    if nodes[group] and is_banned(text, group, nodes[group]):
        return {group}
    if not nodes[group] or not nodes[other]:
        return set()
    if nodes[group] == nodes[other] and f'groups = [ "{group}", "{other}" ]' in text:
        return {group, other}
    if nodes[group] != nodes[other] and f'start_after = [ "{other}" ]' in text:
        return {group}
    return set()


def check_reports(violators, statuses):
    for node, status in statuses.items():
        problems = status['verdict']['problems']
        reported = {p['object'] for p in problems if p['code'] == 'misplaced'}
        if violators and not violators & reported:
            raise Violation('unreported-rule', f'{node} does not report {sorted(violators)}')
        if reported - violators:
            raise Violation('status', f'{node} calls {sorted(reported)} misplaced')


def has_second_group(s, p):
    return is_idle(s, p) and len(s.notes.groups) > 1


@action(
    'command',
    6,
    has_second_group,
    rule=('ban', 'ban', 'apart', 'together'),
    option=(None, None, 'no-move'),
    **SIGNALLED,
)
def set_rule(s, p):
    original = s.applied_config()
    other = next(group for group in s.notes.groups if group != p.group)
    value = s.node('owner', p.group) if p.rule == 'ban' else other
    option = '--no-move' if getattr(p, 'option', None) else ''
    succeeded = s.holdfast(f'set {p.group} {p.rule}={value} --yes {option}')
    wait_for_agreement(s, s.rig.daemons)
    text = s.applied_config()

    def check(seen, statuses):
        nodes = {group: s.notes.serving_node(group, seen) for group in (p.group, other)}
        violators = find_violators(text, nodes, p.group, other)
        if violators and succeeded and not option:
            raise Violation('no-effect', f'the command has succeeded, but leaves {nodes}')
        check_reports(violators, statuses)

    s.settle(check)
    s.holdfast(f'unset {p.group} {p.rule} --yes')
    if apply_text(s, original) == 'refused':
        raise Violation('refused', f'the rule {p.rule} cannot be removed')
