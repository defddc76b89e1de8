# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses clp.conf into a tree that tracks which elements were used, and explains the unused ones.
"""
import re

from . import xmltree
from .target import ImportRejected

FILE_MAX, NODES_MAX, TEXT_MAX, TAG_MAX, NAME_MAX = 4 << 20, 100000, 4095, 64, 255
# Converters from a number in clp.conf to a Holdfast value.
SECONDS, NUMBER, BOOL, NOT, AUTO = (
    (lambda v: f'{v}s'),
    (lambda v: v),
    (lambda v: v == 1),
    (lambda v: v != 1),
    (lambda v: 'auto' if v else 'manual'),
)

CLUSTERPRO_ONLY_REASON = 'this setting is specific to CLUSTERPRO and is not applied'
EVENTS_REASON = 'Holdfast logs events to the systemd journal of each node. See holdfast-events(7)'
SHUTDOWN_REASON = (
    "Holdfast does not monitor shutdowns. If a shutdown hangs, use 'holdfast fence off'"
)
LOG_REASON = 'program output goes to the holdfastd log'
LOCAL_SCRIPT_REASON = 'scripts run only on the node that owns the group'
LAN_ONLY_REASON = 'only heartbeats over LAN are supported'
FORCED_STOP_REASON = (
    'configure fencing manually (FENCING in holdfast.conf(5)). Use fence_holdfast_ipmi for a '
    'BMC, fence_holdfast_script for a script, or the fence-agents package for other devices. '
    'Store passwords in the files listed under "secrets", never in the configuration'
)
# The reasons for not importing an element, by path. The first match wins. A path also matches
# everything below it, and "*" matches any single tag.
REASONS = [
    (path.split('/'), why)
    for path, why in (
        ('all', CLUSTERPRO_ONLY_REASON),
        ('trekking', CLUSTERPRO_ONLY_REASON),
        ('webmgr', 'WebManager settings are not applied. Use holdfast(8) or the Holdfast web UI'),
        ('webalert', EVENTS_REASON),
        ('cluster/messages', EVENTS_REASON),
        ('cluster/mail', 'for email alerts, set cluster.alert_mail. See holdfast-notify(7)'),
        ('cluster/snmp', "SNMP is not supported. Use 'holdfast events'"),
        ('cluster/cialert', "chassis identify lamps are not supported. Use 'holdfast events'"),
        (
            'cluster/account',
            'Holdfast uses the accounts of the operating system. See operate_group and view_group '
            'in holdfast.conf(5)',
        ),
        ('cluster/heartbeat', 'Holdfast derives this value from its detection_time setting'),
        (
            'cluster/networkpartition',
            'in Holdfast, a node without quorum stops its groups. See "takeover" and '
            '"on_quorum_loss" in holdfast.conf(5)',
        ),
        (
            'cluster/rsctimeout',
            'Holdfast treats a start or stop that times out as a failure. See on_start_failure and '
            'on_stop_failure',
        ),
        (
            'cluster/survive',
            'Holdfast uses final_action_on_last_node for both start and stop failures',
        ),
        ('cluster/toratio', "use the command 'holdfast timeouts set' instead"),
        ('cluster/haltp', SHUTDOWN_REASON),
        ('haltp', SHUTDOWN_REASON),
        ('cluster/forcestop', FORCED_STOP_REASON),
        ('forcestop', FORCED_STOP_REASON),
        ('cluster', 'Holdfast has no equivalent cluster setting'),
        ('pm', 'this setting is not needed, because systemd restarts holdfastd after a failure'),
        (
            'networkpartition/disknp',
            "use a quorum disk instead. See 'holdfast disk init' and QUORUM DISK in "
            'holdfast.conf(5)',
        ),
        (
            'networkpartition',
            'Holdfast uses majority quorum, or an arbiter as the tie-breaker of two nodes. See '
            'VOTES AND WITNESSES in holdfast.conf(5)',
        ),
        (
            'heartbeat/diskhb',
            "to use this partition as a quorum disk, run 'holdfast disk init'. See QUORUM DISK in "
            'holdfast.conf(5)',
        ),
        ('heartbeat/bmchb', LAN_ONLY_REASON),
        ('heartbeat/comhb', LAN_ONLY_REASON),
        (
            'heartbeat/witnesshb',
            'Holdfast has its own witness. After the migration, run: holdfast node add --witness',
        ),
        ('heartbeat', 'Holdfast has no equivalent heartbeat setting'),
        ('server/device', 'only heartbeat addresses are imported'),
        ('server/survive', 'final_action_on_last_node applies to all nodes'),
        ('server', 'Holdfast has no equivalent node setting'),
        (
            'servergroup',
            'server groups are not supported. In Holdfast, each group has its own list of nodes',
        ),
        (
            'group/gid',
            'Holdfast has no group IDs, and uses the order of the groups in the file instead',
        ),
        ('group', 'Holdfast has no equivalent group setting'),
        (
            'resource/*/server',
            'per-server settings are not supported; a resource has the same settings on every node',
        ),
        ('resource/*/act', 'Holdfast has no equivalent start setting for this resource type'),
        ('resource/*/deact', 'Holdfast has no equivalent stop setting for this resource type'),
        ('resource/*/parameters/userlog', LOG_REASON),
        ('resource/*/parameters/logrotate', LOG_REASON),
        ('resource/exec/parameters/act/postrunothers', LOCAL_SCRIPT_REASON),
        ('resource/exec/parameters/deact/prerunothers', LOCAL_SCRIPT_REASON),
        ('resource/exec/parameters/timeout', LOCAL_SCRIPT_REASON),
        (
            'resource/fip/parameters',
            'Holdfast finds duplicate addresses with ARP or neighbour discovery. See "check" and '
            '"refresh" in holdfast.conf(5)',
        ),
        ('resource', 'Holdfast has no equivalent setting for this resource type'),
        (
            'monitor/*/server',
            'per-server settings are not supported. Define a separate monitor for each node',
        ),
        ('monitor/*/parameters/userlog', LOG_REASON),
        ('monitor/*/parameters/logrotate', LOG_REASON),
        ('monitor/*/emergency/dumpcollect', 'dumps are not supported'),
        ('monitor/*/emergency', 'Holdfast has no equivalent recovery step or setting'),
        ('monitor/userw/parameters', 'the checks of this monitor are not configurable'),
        ('monitor', 'Holdfast has no equivalent setting for this monitor type'),
    )
]
SECRET = re.compile('password|passwd|encrypwd|secret|community', re.I)


class Item:
    """A node of the clp.conf tree. XML attributes other than name and id become child items whose
    tag is the attribute name prefixed with "@"."""

    __slots__ = (
        'tag',
        'name',
        'text',
        'line',
        'parent',
        'children',
        'used',
        'carried',
        'why',
        'group',
    )

    def __init__(self, tag, name, text, line, parent):
        self.tag, self.name, self.text, self.line, self.parent = (
            tag,
            name,
            text or None,
            line,
            parent,
        )
        self.children, self.used, self.carried, self.why, self.group = [], False, False, None, None

    def all(self, tag):
        return [child for child in self.children if child.tag == tag]

    def named(self, tag, name):
        return next(
            (child for child in self.children if child.tag == tag and child.name == name), None
        )

    def find(self, path):
        at = self
        for tag in path.split('/') if path else []:
            at = next((child for child in at.children if child.tag == tag), None) if at else None
        return at

    def peek(self, path):
        """Returns the text at `path` without marking it as imported."""
        found = self.find(path)
        return found.text if found else None

    def get(self, path):
        found = self.find(path)
        if found:
            found.used = True
        return found.text if found else None

    def self_and_ancestors(self):
        """Yields this item and its ancestors, except for the root."""
        at = self
        while at.parent:
            yield at
            at = at.parent

    def path(self):
        parts = [
            f'{at.tag}@{at.name}' if at.name is not None else at.tag
            for at in self.self_and_ancestors()
        ]
        return '/'.join(reversed(parts)) or self.tag

    def reason(self):
        tags = [at.tag for at in self.self_and_ancestors()][::-1]
        why = next((at.why for at in self.self_and_ancestors() if at.why), None)
        if why or SECRET.search(self.tag):
            return why or 'passwords are neither imported nor shown. Enter them manually'
        return next(
            (
                why
                for path, why in REASONS
                if len(path) <= len(tags) and all(a in ('*', b) for a, b in zip(path, tags))
            ),
            'Holdfast has no equivalent, so this setting no longer applies',
        )


def parse_clp_conf(data):
    count = 0

    def check(node):
        nonlocal count
        if node.parent is None and node.tag != 'root':
            raise ImportRejected(node.line, 'the outermost element is not <root>')
        if node.text:
            if len(node.text.encode()) > TEXT_MAX:
                raise ImportRejected(
                    node.line, f'the text of element <{node.tag}> is longer than {TEXT_MAX} bytes'
                )
            return
        count += 1 + len(node.attrs) - bool(node.attrs.keys() & {'name', 'id'})
        if count > NODES_MAX:
            raise ImportRejected(node.line, f'there are more than {NODES_MAX} elements')
        for name in [node.tag, *node.attrs]:
            if len(name.encode()) > TAG_MAX:
                raise ImportRejected(
                    node.line,
                    f'the name {name[:40]}... of an element is longer than {TAG_MAX} bytes',
                )
        for name, value in node.attrs.items():
            if len(value.encode()) > NAME_MAX:
                raise ImportRejected(
                    node.line, f'attribute {name[:40]} is longer than {NAME_MAX} bytes'
                )

    def make(node, parent):
        label = next((key for key in node.attrs if key in ('name', 'id')), None)
        item = Item(node.tag, node.attrs.get(label), node.text, node.line, parent)
        item.children = [
            Item('@' + key, None, value, node.line, item)
            for key, value in node.attrs.items()
            if key != label
        ]
        item.children += [make(child, item) for child in node.children]
        return item

    return make(xmltree.parse_xml(data, FILE_MAX, check), None)


EMPTY_ITEM = Item('', None, None, 0, None)  # stands in for a missing element


def walk_tree(item):
    yield item
    for child in item.children:
        yield from walk_tree(child)
