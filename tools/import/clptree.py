# SPDX-License-Identifier: GPL-3.0-or-later
"""clp.conf as a tree in which everything that is not used is listed, and why elements of a place are not carried over."""
import re

import xmltree
from target import Refused

FILE_MAX, NODES_MAX, TEXT_MAX, TAG_MAX, NAME_MAX = 4 << 20, 100000, 4095, 64, 255
# What becomes of a number.
SECONDS, NUMBER, BOOL, NOT, AUTO = (lambda v: f'{v}s'), (lambda v: v), (lambda v: v == 1), (lambda v: v != 1), (lambda v: 'auto' if v else 'manual')

ONLY = 'only CLUSTERPRO needs this setting'
EVENTS = 'events are in the journal of each node. See holdfast-events(7)'
HALTS = "shutdowns are not monitored. If one hangs, use 'holdfast fence off'"
LOG = 'the output of programs is in the log of holdfastd'
OWN_NODE = 'scripts run only on the node of the group'
LAN = 'only heartbeats over LAN are supported'
FORCED_STOP = ('configure fencing by hand (FENCING in holdfast.conf(5)). For a BMC use agent fence_holdfast_ipmi, for a script '
               'fence_holdfast_script, for other devices the package fence-agents. Write passwords into files that secrets names, never '
               'into the configuration')
# The first that fits counts. A path fits all that is below it; "*" is any one tag.
REASONS = [(path.split('/'), why) for path, why in (
    ('all', ONLY),
    ('trekking', ONLY),
    ('webmgr', 'Holdfast has no web manager. Use the command holdfast(8)'),
    ('webalert', EVENTS),
    ('cluster/messages', EVENTS),
    ('cluster/mail', 'mails are sent by holdfast-notify(7)'),
    ('cluster/snmp', "SNMP is not supported. Use 'holdfast events'"),
    ('cluster/cialert', "chassis signals are not supported. Use 'holdfast events'"),
    ('cluster/account', 'Holdfast uses accounts of the system. See operate_group and view_group'),
    ('cluster/heartbeat', 'detection_time sets this value too'),
    ('cluster/networkpartition', 'a node without quorum stops its groups. See takeover and on_quorum_loss'),
    ('cluster/rsctimeout', 'a start or stop that hangs fails after its timeout. See on_start_failure and on_stop_failure'),
    ('cluster/survive', 'final_action_on_last_node sets this for starts and stops together'),
    ('cluster/toratio', "this is not a setting. Use 'holdfast toratio set'"),
    ('cluster/haltp', HALTS),
    ('haltp', HALTS),
    ('cluster/forcestop', FORCED_STOP),
    ('forcestop', FORCED_STOP),
    ('cluster', 'the cluster has no such setting'),
    ('pm', 'systemd restarts holdfastd if it fails'),
    ('networkpartition/disknp', "a quorum disk does the same. Use 'holdfast disk init', and see QUORUM DISK in holdfast.conf(5)"),
    ('networkpartition', 'a majority of nodes decides, or an arbiter for two nodes. See arbiter, and VOTES AND WITNESSES in '
                         'holdfast.conf(5)'),
    ('heartbeat/diskhb', "the partition can be a quorum disk. Use 'holdfast disk init', and see QUORUM DISK in holdfast.conf(5)"),
    ('heartbeat/bmchb', LAN),
    ('heartbeat/comhb', LAN),
    ('heartbeat/witnesshb', 'the witness must be a node. Add it to nodes with witness = true'),
    ('heartbeat', 'heartbeats have no such setting'),
    ('server/device', 'only the addresses of heartbeats are needed'),
    ('server/survive', 'final_action_on_last_node applies to all nodes'),
    ('server', 'nodes have no such setting'),
    ('servergroup', 'each group has its own list of nodes'),
    ('group/gid', 'the order in the file is used instead'),
    ('group', 'groups have no such setting'),
    ('resource/*/server', 'a resource has the same settings on every node'),
    ('resource/*/act', 'resources of this type have no such setting for a start'),
    ('resource/*/deact', 'resources of this type have no such setting for a stop'),
    ('resource/*/parameters/userlog', LOG),
    ('resource/*/parameters/logrotate', LOG),
    ('resource/exec/parameters/act/postrunothers', OWN_NODE),
    ('resource/exec/parameters/deact/prerunothers', OWN_NODE),
    ('resource/exec/parameters/timeout', OWN_NODE),
    ('resource/fip/parameters', 'Holdfast finds duplicate addresses with ARP or neighbour discovery. See check and refresh'),
    ('resource', 'resources of this type have no such setting'),
    ('monitor/*/server', 'a monitor has the same settings on every node. Write one monitor for each node'),
    ('monitor/*/parameters/userlog', LOG),
    ('monitor/*/parameters/logrotate', LOG),
    ('monitor/*/emergency/dumpcollect', 'dumps are not supported'),
    ('monitor/*/emergency', 'recovery has no such step or setting'),
    ('monitor/userw/parameters', 'the checks of this monitor are fixed'),
    ('monitor', 'monitors of this type have no such setting'),
)]
SECRET = re.compile('password|passwd|encrypwd|secret|community', re.I)


class Item:
    """An element, or an attribute of one other than name and id ("@attribute")."""
    __slots__ = ('tag', 'name', 'text', 'line', 'parent', 'children', 'used', 'carried', 'why', 'group')

    def __init__(self, tag, name, text, line, parent):
        self.tag, self.name, self.text, self.line, self.parent = tag, name, text or None, line, parent
        self.children, self.used, self.carried, self.why, self.group = [], False, False, None, None

    def all(self, tag):
        return [child for child in self.children if child.tag == tag]

    def named(self, tag, name):
        return next((child for child in self.children if child.tag == tag and child.name == name), None)

    def find(self, path):
        at = self
        for tag in path.split('/') if path else []:
            at = next((child for child in at.children if child.tag == tag), None) if at else None
        return at

    def peek(self, path):
        """Its text: whether it can be carried over is still open."""
        found = self.find(path)
        return found.text if found else None

    def get(self, path):
        found = self.find(path)
        if found:
            found.used = True
        return found.text if found else None

    def above(self):
        """It and those around it, but for the root."""
        at = self
        while at.parent:
            yield at
            at = at.parent

    def path(self):
        parts = [f'{at.tag}@{at.name}' if at.name is not None else at.tag for at in self.above()]
        return '/'.join(reversed(parts)) or self.tag

    def reason(self):
        tags = [at.tag for at in self.above()][::-1]
        why = next((at.why for at in self.above() if at.why), None)
        if why or SECRET.search(self.tag):
            return why or 'passwords are not imported and not shown. Enter them by hand'
        return next((why for path, why in REASONS if len(path) <= len(tags) and all(a in ('*', b) for a, b in zip(path, tags))),
                    'there is no such setting')


def parse(data):
    count = 0

    def check(node):
        nonlocal count
        if node.parent is None and node.tag != 'root':
            raise Refused(node.line, 'the outermost element is not <root>')
        if node.text:
            if len(node.text.encode()) > TEXT_MAX:
                raise Refused(node.line, f'the text of element <{node.tag}> is longer than {TEXT_MAX} bytes')
            return
        count += 1 + len(node.attrs) - bool(node.attrs.keys() & {'name', 'id'})
        if count > NODES_MAX:
            raise Refused(node.line, f'there are more than {NODES_MAX} elements')
        for name in [node.tag, *node.attrs]:
            if len(name.encode()) > TAG_MAX:
                raise Refused(node.line, f'the name {name[:40]}... of an element is longer than {TAG_MAX} bytes')
        for name, value in node.attrs.items():
            if len(value.encode()) > NAME_MAX:
                raise Refused(node.line, f'attribute {name[:40]} is longer than {NAME_MAX} bytes')

    def make(node, parent):
        label = next((key for key in node.attrs if key in ('name', 'id')), None)
        item = Item(node.tag, node.attrs.get(label), node.text, node.line, parent)
        item.children = [Item('@' + key, None, value, node.line, item) for key, value in node.attrs.items() if key != label]
        item.children += [make(child, item) for child in node.children]
        return item
    return make(xmltree.parse(data, FILE_MAX, check), None)


NOBODY = Item('', None, None, 0, None)  # in the place of an element that is missing


def every(item):
    yield item
    for child in item.children:
        yield from every(child)
