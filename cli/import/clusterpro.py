# SPDX-License-Identifier: GPL-3.0-or-later
"""Converts clp.conf of CLUSTERPRO X 4 and 5 for Linux."""
import re

from clpmonitor import MIRROR_DISK_REASON, convert_monitors
from clptree import AUTO, BOOL, EMPTY_ITEM, NUMBER, SECONDS, walk_tree
from tiebreakers import PlaceholderAddresses, has_movable_services, add_split_brain_protection
from target import (
    COMMENT_MAX,
    DEPENDS_MAX,
    EXCLUSIONS_MAX,
    LINKS_MAX,
    MONITORS_MAX,
    NODES_MAX,
    RENAMED,
    WAITS_MAX,
    NameMapper,
    Commented,
    Settings,
    parse_unicast_address,
    sanitize_name,
    split_command_line,
    is_valid_config_text,
)

SCRIPT_DIR = '/etc/holdfast/scripts'  # the user must copy the scripts that accompany clp.conf here
NEEDS_FENCING_REASON = (
    'this action needs a fencing device for each node (FENCING in holdfast.conf(5))'
)
QUORUM_LOSS = [
    ('stop-groups', 'the value is 0 (no action), but Holdfast always stops the groups'),
    ('stop-service', None),
    ('shutdown', None),
    ('reboot', None),
    ('panic', None),
    (
        'watchdog-reset',
        'this action needs a watchdog. Set watchdog in agent (WATCHDOG in holdfast.conf(5))',
    ),
    ('panic', 'imported as a kernel panic, without the watchdog'),
    ('bmc-reset', NEEDS_FENCING_REASON),
    ('bmc-off', NEEDS_FENCING_REASON),
    ('bmc-cycle', NEEDS_FENCING_REASON),
    ('bmc-nmi', NEEDS_FENCING_REASON),
]
FINAL_ACTIONS = [
    'continue',
    'none',
    'stop-group',
    'stop-service',
    'shutdown',
    'reboot',
    None,
    None,
    'panic',
    'watchdog-reset',
    'watchdog-panic',
    'bmc-reset',
    'bmc-off',
    'bmc-cycle',
    'bmc-nmi',
    'io-fence',
    'stop-resource',
]
RESOURCE_TYPES = {
    'fip': None,
    'exec': None,
    'disk': None,
    'md': MIRROR_DISK_REASON,
    'hd': MIRROR_DISK_REASON,
    'volmgr': 'a resource of type disk with lvm = true activates its logical volume itself',
    'nas': (
        'this type is not supported. To mount a network file system, use type "ocf" with agent '
        'heartbeat:Filesystem'
    ),
    'vm': (
        'this type is not supported. To run a virtual machine, use type "ocf" with agent '
        'heartbeat:VirtualDomain'
    ),
}
GROUP_TYPES = {
    None: None,
    'failover': None,
    'cluster': 'Holdfast needs no management group, because commands work on every node',
    'virtualmachine': 'groups of virtual machines are not supported',
}

# Numeric settings that are converted directly: path, key, converter, minimum, maximum.
GROUP_SETTINGS = [('failover', 'failover', AUTO, 0, 1), ('failback', 'failback', AUTO, 0, 1)]
RESOURCE_SETTINGS = [
    ('act/retry', 'start_retries', NUMBER, 0, 100),
    ('act/fo', 'failovers', NUMBER, 0, 100),
    ('deact/retry', 'stop_retries', NUMBER, 0, 100),
]
EXEC_SETTINGS = [
    ('parameters/timeout/start', 'start_timeout', SECONDS, 1, 86400),
    ('parameters/timeout/stop', 'stop_timeout', SECONDS, 1, 86400),
]


def make_timeout_settings(start, stop, most):
    return [
        ('act/timeout', 'start_timeout', SECONDS, start, most),
        ('deact/timeout', 'stop_timeout', SECONDS, stop, most),
    ]


class Clusterpro:
    head = [
        'Made by `holdfast import` from a configuration of CLUSTERPRO X. Check the',
        'list of settings that were not imported before you use this file.',
    ]
    repairs = True

    def __init__(self, file, root, notes):
        self.file, self.root, self.notes, self.names = file, root, notes, {}
        self.free = PlaceholderAddresses(' '.join(node.text or '' for node in walk_tree(root)))
        self.resources_alone = self.monitors_alone = False

    # ---- import report ----

    def add_report_entry(self, node, path, text, lost=False):
        node = node.find(path)
        node.used = True
        self.notes.add(self.file, node.line, node.path(), text, lost, again=True)

    def report_dropped(self, node, path, text):
        self.add_report_entry(node, path, text, True)

    def report_not_imported(self, settings, text):
        self.report_dropped(settings.at or self.root, '', text)

    def report_unused_settings(self, node):
        for child in node.children:
            self.report_unused_settings(child)
        if node.used or (node.children and not node.text):
            return
        first = (
            next((one for one in node.parent.children if one.tag == node.tag), node)
            if node.parent
            else node
        )
        if not node.parent:
            self.report_dropped(node, '', 'this text is outside of any setting')
        else:
            self.report_dropped(
                node,
                '',
                'the same setting is already imported'
                if first is not node and first.used and node.name is None
                else node.reason(),
            )

    # ---- values ----

    def read_number(self, node, path, most=(1 << 32) - 1, fallback=None):
        found = node.find(path)
        again, text = found is not None and found.used, node.get(path)
        if text is None:
            return fallback
        if re.fullmatch(r'\d{1,20}', text, re.A) and int(text) <= most:
            return int(text)
        if not again:
            self.report_dropped(found, '', f'"{text[:40]}" is not a number from 0 to {most}')
        return fallback

    def sort_children_by_priority(self, parent, tags, path, most):
        """Returns the children with these tags, sorted by the number at `path`. Children without it
        come last.
        """
        found = []
        for node in [node for tag in tags for node in parent.all(tag)] if parent else []:
            if len(found) == most:
                node.why = 'too many for Holdfast'
                continue
            node.used = True
            rank = self.read_number(node, path)
            found.append((rank is None, rank or 0, len(found), node))
        return [node for *_, node in sorted(found, key=lambda one: one[:3])]

    def convert_numeric_settings(self, out, node, rows):
        for path, key, make, low, high in rows:
            value = self.read_number(node, path, 10000000 if make is SECONDS else high)
            if value is None:
                continue
            fit = min(max(value, low), high)
            if fit != value:
                self.add_report_entry(
                    node, path, f'{value} is not allowed for {key}, so the value is now {fit}'
                )
            out[key] = make(fit)

    def map_name(self, kind, name):
        return self.names.setdefault(kind, NameMapper()).get(name)

    def convert_name(self, out, node, name, kind):
        out['name'] = self.map_name(kind, name)
        if out['name'] != name:
            self.add_report_entry(node, '', RENAMED % out['name'])

    def convert_comment(self, out, node):
        text = node.get('comment')
        if not text:
            return
        if not is_valid_config_text(text):
            self.report_dropped(node, 'comment', 'the text has line breaks or control characters')
            return
        cut = text.encode()[:COMMENT_MAX].decode('utf-8', 'ignore')
        if cut != text:
            self.add_report_entry(node, 'comment', f'shortened to {COMMENT_MAX} bytes')
        out['comment'] = cut

    def convert_final_action(self, out, node, path, key):
        code = self.read_number(node, path, 999)
        monitor, stop = key == 'final_action', key == 'on_stop_failure'
        fits = (
            code is not None
            and code < len(FINAL_ACTIONS)
            and FINAL_ACTIONS[code]
            and (code != 0 if monitor else code != 16 and not (stop and code == 2))
        )
        if fits:
            out[key] = FINAL_ACTIONS[code]
        elif code is not None:
            self.report_dropped(node, path, f'final action {code} does not exist here')
        elif stop:  # point out CLUSTERPRO's different default
            out[key] = Commented('shutdown', 'default of CLUSTERPRO; default of Holdfast: "none"')

    def convert_command(self, out, key, node, path, folder, subfolder, fallback, said=False):
        """Converts an absolute command with its arguments, or the name of a script that accompanies
        clp.conf.
        """
        found, text = node.find(path), node.get(path)
        if text and text.startswith('/'):
            if not is_valid_config_text(text):
                self.report_dropped(found, '', 'the text has line breaks or control characters')
                return
            out[key], shell = split_command_line(text)
            if shell:
                self.add_report_entry(
                    found,
                    '',
                    'imported as a shell command, because of quotes or other special characters',
                )
            return
        parts = [folder, subfolder, text or fallback]
        kinds = ('group', 'resource') if node.group else (None, 'monitor')
        ours = '/'.join(
            [
                SCRIPT_DIR,
                *(self.map_name(kind, part) if kind else part for kind, part in zip(kinds, parts)),
                sanitize_name(parts[2]),
            ]
        )
        out[key] = [ours]
        if not said:
            self.add_report_entry(
                found or node,
                '',
                f'copy scripts/{"/".join(parts)} from the directory of clp.conf to {ours} on '
                'every node, and make '
                'it executable',
            )

    # ---- selection of the groups and resources to import ----

    def resolve_resource_ref(self, reference):
        """Returns the resource that a group's "type@name" entry refers to."""
        tag, at, name = (reference or '').partition('@')
        resources = self.root.find('resource')
        return resources.named(tag, name) if at and resources else None

    def select_importable(self):
        for group in self.root.all('group'):
            group.why = (
                'it has no name'
                if group.name is None
                else GROUP_TYPES.get(
                    group.peek('type'), 'only groups of type failover are supported'
                )
            )
            group.carried = group.used = not group.why
            if group.carried:
                group.get('type')
            for entry in group.all('resource'):
                resource = self.resolve_resource_ref(entry.name)
                if not resource or resource.group:
                    self.report_dropped(
                        entry,
                        '',
                        'this resource already belongs to another group'
                        if resource
                        else 'this resource is not in the file',
                    )
                    continue
                resource.group = group
                resource.why = (
                    RESOURCE_TYPES.get(resource.tag, 'this type of resource is not supported')
                    if group.carried
                    else group.why
                )
                resource.carried = group.carried and not resource.why
                entry.used, entry.why = resource.carried, resource.why
        for node in (self.root.find('resource') or EMPTY_ITEM).children:
            if not node.group and node.tag != 'types':
                node.why = 'this resource belongs to no group'

    def find_group(self, name):
        group = self.root.named('group', name) if name is not None else None
        return group if group and group.carried else None

    def find_resource(self, name):
        return next(
            (
                node
                for node in (self.root.find('resource') or EMPTY_ITEM).children
                if node.carried and node.name is not None and node.name == name
            ),
            None,
        )

    # ---- cluster and nodes ----

    def convert_heartbeat_timing(self, out, cluster):
        timeout = self.read_number(cluster, 'heartbeat/timeout')
        if timeout is None:
            out[
                '#detection_time'
            ] = '#detection_time = "90s"; # default of CLUSTERPRO; default of Holdfast: "1s"'
        elif not 30 <= timeout <= 600000:
            self.report_dropped(
                cluster, 'heartbeat/timeout', f'{timeout} ms is not allowed for detection_time'
            )
        else:
            out['detection_time'] = f'{timeout}ms'
            self.add_report_entry(
                cluster,
                'heartbeat/timeout',
                'imported as detection_time, which also sets the other times. The default of '
                'Holdfast is 1 s',
            )
            interval = self.read_number(cluster, 'heartbeat/interval')
            if interval is not None and (not 10 <= interval <= 60000 or 3 * interval > timeout):
                self.report_dropped(
                    cluster,
                    'heartbeat/interval',
                    f'{interval} ms is not allowed, or more than a third of the timeout',
                )
            elif interval is not None:
                out['interval'] = f'{interval}ms'

    def convert_arbiter(self, out):
        """In a two-node cluster, a node that cannot reach the pingnp addresses stops, as with an
        arbiter.
        """
        if len(self.root.all('server')) != 2:
            return
        partition = self.root.find('networkpartition') or EMPTY_ITEM
        items = [
            item
            for np in partition.all('pingnp')
            for group in np.all('grp')
            for item in group.all('list')
        ]
        found = [
            item.get('ip')
            for item in [item for item in items if parse_unicast_address(item.peek('ip'))][:4]
        ]
        out['arbiter'] = found or self.free.arbiter()

    def convert_quorum_loss_action(self, out, cluster):
        path = 'networkpartition/npaction'
        code = self.read_number(cluster, path, 999)
        if code is None:
            out['#quorum'] = (
                '#on_quorum_loss = "shutdown"; # default of CLUSTERPRO; default of Holdfast: '
                '"stop-groups"'
            )
        elif code >= len(QUORUM_LOSS):
            self.report_dropped(cluster, path, f'on_quorum_loss has no action {code}')
        else:
            out['on_quorum_loss'], remark = QUORUM_LOSS[code]
            if remark:
                self.add_report_entry(cluster, path, remark)

    def read_last_node_policy(self, cluster):
        """Reads whether final actions are suppressed when no other node is healthy. CLUSTERPRO
        enables that with a value of 1 inside the element `survive`."""
        survive = cluster.find('survive') or EMPTY_ITEM
        start, stop = self.read_number(survive, 'rscact', 1, 1), self.read_number(
            survive, 'rscdeact', 1, 1
        )
        if start != stop:
            self.add_report_entry(
                survive,
                'rscact' if survive.peek('rscact') else 'rscdeact',
                'Holdfast has one setting for starts and stops. Final '
                'actions of resources are not carried out if no other node is healthy',
            )
        self.resources_alone = not start and not stop
        self.monitors_alone = not self.read_number(survive, 'monitor', 1, 1)

    def convert_cluster_settings(self):
        out, cluster = Settings(), self.root.find('cluster') or EMPTY_ITEM
        name, comment, system = (
            cluster.get('name'),
            cluster.get('comment'),
            self.root.get('all/serveros'),
        )
        if system and system.lower() != 'linux':
            self.add_report_entry(
                self.root,
                'all/serveros',
                f'the operating system is "{system[:20]}", but only settings of Linux servers are '
                'known',
            )
        if name:
            self.convert_name(out, cluster.find('name'), name, 'cluster')
        else:
            out['name'] = 'cluster'
        if comment and is_valid_config_text(comment):
            out['#comment'] = f'# {comment}'
        elif comment:
            self.report_dropped(
                cluster, 'comment', 'the text has line breaks or control characters'
            )
        self.convert_heartbeat_timing(out, cluster)
        self.convert_arbiter(out)
        self.convert_quorum_loss_action(out, cluster)
        self.read_last_node_policy(cluster)
        return out

    def find_heartbeat_devices(self):
        """Returns the devices of the LAN heartbeats in order of priority. Each becomes a link."""
        ids = []
        for node in self.sort_children_by_priority(
            self.root.find('heartbeat'), ('lanhb', 'lankhb'), 'priority', LINKS_MAX
        ):
            device = node.get('device')
            if device is None or device in ids:
                self.report_dropped(
                    node,
                    '',
                    'another heartbeat already uses this device'
                    if device
                    else 'no device is given',
                )
            else:
                ids.append(device)
        return ids

    def read_device_address(self, server, device_id):
        device = server.named('device', device_id)
        kind = device.get('type') if device else None
        if not device or (kind and kind != 'lan'):
            return None
        device.get('extend')
        info = device.get('info')
        if info and not parse_unicast_address(info):
            self.report_dropped(device, 'info', 'not a usable address')
            return None
        return info

    def make_nodes(self):
        ids, nodes = self.find_heartbeat_devices(), []
        like = [''] * (len(ids) or 1)
        for server in self.sort_children_by_priority(self.root, ('server',), 'priority', NODES_MAX):
            out = Settings()
            if server.name is None or self.root.named('server', server.name) is not server:
                self.report_dropped(
                    server,
                    '',
                    'it has no name' if server.name is None else 'another server has this name',
                )
                continue
            self.convert_name(out, server, server.name, 'server')
            links = [
                address
                for address in (self.read_device_address(server, one) for one in ids)
                if address
            ]
            like = links if len(links) == len(ids) and links else like
            if links and len(links) == len(ids):
                out['links'] = links
            elif self.root.all('server')[1:]:
                out['links'] = self.free.links(len(nodes), out.get('name', 'this node'), like)
                self.add_report_entry(
                    server,
                    '',
                    f'addresses are missing for {len(ids) - len(links)} of {len(ids)} heartbeats. '
                    'Complete links in the result',
                )
            nodes.append(out)
        return nodes

    def find_heartbeat_disk(self):
        """Returns the partition of the disk heartbeat, under the name that the first node with it
        uses.
        """
        disk = (self.root.find('heartbeat') or EMPTY_ITEM).find('diskhb')
        devices = (
            [server.named('device', disk.peek('device')) for server in self.root.all('server')]
            if disk and disk.peek('device')
            else []
        )
        return next(
            (
                device.peek('info')[:100]
                for device in devices
                if device and device.peek('info') and is_valid_config_text(device.peek('info'))
            ),
            'DEVICE',
        )

    # ---- groups ----

    def convert_group_dependencies(self, parent):
        """Returns the names of the groups that are listed as dependencies below `parent`."""
        found = []
        for wait in parent.all('depend'):
            if not self.find_group(wait.name):
                self.report_dropped(wait, '', 'the group itself is not imported')
            elif len(found) == WAITS_MAX:
                self.report_dropped(wait, '', f'a group can wait for at most {WAITS_MAX} others')
            else:
                wait.used = True
                if self.read_number(wait, 'sameserver', 1, 0):
                    self.add_report_entry(
                        wait,
                        'sameserver',
                        'CLUSTERPRO waits only if both groups start on the same server, but '
                        'Holdfast always waits. With '
                        'start_after_same_node = true, the group also starts only on that node',
                    )
                found.append(self.map_name('group', wait.name))
        return found

    def convert_stop_ordering(self, out, deact):
        words = [
            word
            for path, word, fallback in (
                ('cluster/use', 'cluster', 1),
                ('server/use', 'server', 0),
                ('other/use', 'group', 0),
            )
            if self.read_number(deact, path, 1, fallback)
        ]
        if not words:
            deact.why = 'this wait is switched off for every occasion'
            return
        found = self.convert_group_dependencies(deact)
        if found:
            out['stop_after'] = found
            self.convert_numeric_settings(out, deact, [('timeout', 'stop_wait', SECONDS, 1, 86400)])
            out['stop_wait_on'] = words

    def make_group(self, group):
        out = Settings(at=group)
        self.convert_name(out, group, group.name, 'group')
        self.convert_comment(out, group)
        group.get('gid')
        nodes = []
        for policy in self.sort_children_by_priority(group, ('policy',), 'order', NODES_MAX):
            if policy.name is not None and self.root.named('server', policy.name):
                nodes.append(self.map_name('server', policy.name))
            else:
                self.report_dropped(policy, '', 'this server is not in the file')
        if nodes:
            out['nodes'] = nodes
        entries = [
            (entry, self.resolve_resource_ref(entry.name)) for entry in group.all('resource')
        ]
        resources = [
            resource if resource and resource.group is group and resource.carried else None
            for _, resource in entries
        ]
        if None in resources:
            group.get('start')
            out['autostart'] = Commented(False, 'some resources were not imported')
            self.add_report_entry(
                group,
                '',
                'some resources of this group are not imported, so it has autostart = false',
            )
        else:
            self.convert_numeric_settings(out, group, [('start', 'autostart', BOOL, 0, 1)])
        self.convert_numeric_settings(out, group, GROUP_SETTINGS)
        act, deact = group.find('depend/act'), group.find('depend/deact')
        found = self.convert_group_dependencies(act) if act else []
        if found:
            out['start_after'] = found
            self.convert_numeric_settings(out, act, [('timeout', 'start_wait', SECONDS, 1, 86400)])
        if deact:
            self.convert_stop_ordering(out, deact)
        for i, (entry, _) in enumerate(entries):
            if entry.why:
                out[
                    f'#{i}'
                ] = f'# {sanitize_name(entry.name.partition("@")[2])} is missing: {entry.why}'
        made = [
            self.make_resource(resource) for resource in resources if resource and not resource.used
        ]
        if made:
            out['resources'] = made
        return out

    # ---- resources ----

    def convert_resource_dependencies(self, node):
        found, said = [], node.all('depend')
        for depend in said:
            other = self.find_resource(depend.name)
            depend.used = True
            if depend.name is None and not depend.text:
                continue  # an explicitly empty dependency list
            if not other or other.group is not node.group:
                self.report_dropped(
                    depend,
                    '',
                    'the resource itself is not imported. Check the order of starts and stops',
                )
            elif len(found) == DEPENDS_MAX:
                self.report_dropped(
                    depend, '', f'a resource can depend on at most {DEPENDS_MAX} others'
                )
            else:
                found.append(self.map_name('resource', depend.name))
        # By default, programs start after the group's addresses and disks.
        if not said and node.tag == 'exec':
            found = [
                self.map_name('resource', other.name)
                for tag in ('fip', 'disk')
                for other in self.root.find('resource').all(tag)
                if other.carried and other.group is node.group
            ][:DEPENDS_MAX]
        return found

    def make_resource(self, node):
        node.used = True
        out = Settings(type=node.tag, at=node)
        self.convert_name(out, node, node.name, 'resource')
        self.convert_comment(out, node)
        depends = self.convert_resource_dependencies(node)
        if depends:
            out['depends'] = depends
        self.convert_numeric_settings(out, node, RESOURCE_SETTINGS)
        self.convert_final_action(out, node, 'act/action', 'on_start_failure')
        self.convert_final_action(out, node, 'deact/action', 'on_stop_failure')
        if self.resources_alone:
            out['final_action_on_last_node'] = True
        {
            'fip': self.convert_fip_settings,
            'disk': self.convert_disk_settings,
            'exec': self.convert_exec_settings,
        }[node.tag](out, node)
        return out

    def convert_fip_settings(self, out, node):
        text = node.get('parameters/ip')
        self.convert_numeric_settings(out, node, make_timeout_settings(2, 1, 3600))
        if not text or not is_valid_config_text(text):
            self.add_report_entry(
                node,
                'parameters/ip' if node.find('parameters/ip') else '',
                'the address is missing. Set address in the result',
            )
            return
        # for example "fe80::1%eth0/64"
        address, zone, prefix = re.match(r'([^%]*)(%[^/]*)?(.*)', text).groups()
        out['address'] = address + prefix
        if zone and len(zone) > 1:
            out['interface'] = zone[1:16]

    def convert_disk_settings(self, out, node):
        kind = node.get('parameters/disktype')
        self.convert_numeric_settings(out, node, make_timeout_settings(5, 5, 86400))
        for path, key, required in (
            ('device', 'device', True),
            ('mount/point', 'mount_point', True),
            ('fs', 'filesystem', False),
            ('mount/option', 'options', False),
        ):
            text = node.get(f'parameters/{path}')
            if text and is_valid_config_text(text):
                out[key] = text
            elif required:
                self.add_report_entry(node, '', f'{key} is missing. Set it in the result')
        if kind == 'lvm':
            out['lvm'] = True

    def convert_exec_settings(self, out, node):
        for key, path in (('start', 'act'), ('stop', 'deact')):
            self.convert_command(
                out, key, node, f'parameters/{path}/path', node.group.name, node.name, f'{key}.sh'
            )
        self.convert_numeric_settings(out, node, EXEC_SETTINGS)
        for key, path in (('start', 'act'), ('stop', 'deact')):
            if not self.read_number(node, f'parameters/{path}/sync', 1, 1):
                self.add_report_entry(
                    node,
                    f'parameters/{path}/sync',
                    'Holdfast always waits for the end of a start script. The script must end '
                    'after the '
                    'start, or use type "systemd"',
                )
            # CLUSTERPRO stores a second timeout of 180 s next to that of the script.
            if node.find(f'parameters/timeout/{key}'):
                node.get(f'{path}/timeout')

    # ---- complete configuration ----

    def make_exclusions(self):
        """Converts exclusion rules, and the group attribute that versions before X 4 use instead.

        No public file shows how X 4 and later store the rules. This code assumes <xclrule
        name="..."> elements with <type> and <group name="..."/>, and reports anything that it does
        not understand.
        """
        made = []

        def put(name, absolute, groups):
            if len(groups) < 2 or len(made) == EXCLUSIONS_MAX:
                return False
            made.append(
                Settings(
                    name=self.map_name('exclusion', name),
                    kind='absolute' if absolute else 'normal',
                    groups=[self.map_name('group', group) for group in groups],
                )
            )
            return True

        for node in self.root.all('xclrule'):
            kind, groups = (node.get('type') or '1').lower(), []
            if node.name is None or kind not in ('1', '2', 'normal', 'absolute'):
                node.why = 'unknown type of exclusion rule'
                continue
            for group in node.all('group'):
                name = group.name if group.name is not None else group.text
                if self.find_group(name):
                    group.used = True
                    groups.append(name)
                else:
                    self.report_dropped(group, '', 'the group itself is not imported')
            node.used = True
            if not put(node.name, kind in ('2', 'absolute'), groups):
                self.report_dropped(
                    node,
                    '',
                    'fewer than two of the groups are imported'
                    if len(groups) < 2
                    else 'too many exclusion rules for Holdfast',
                )
        for absolute in (True, False):
            groups = [
                group
                for group in self.root.all('group')
                if group.carried and self.read_number(group, 'exclusive', 2, 0) >= 1 + absolute
            ]
            if groups and not put(
                'exclusive-absolute' if absolute else 'exclusive-normal',
                absolute,
                [group.name for group in groups],
            ):
                self.report_dropped(
                    groups[-1],
                    'exclusive',
                    f'no other group has an {"absolute " if absolute else ""}exclusion',
                )
        return made

    def convert(self):
        # The lists of available types contain no settings, so they are not reported.
        for path in ('resource', 'monitor', 'heartbeat'):
            for types in (self.root.find(path) or EMPTY_ITEM).all('types'):
                types.used = True
        self.select_importable()
        config, nodes = Settings(cluster=self.convert_cluster_settings()), self.make_nodes()
        groups = [self.make_group(group) for group in self.root.all('group') if group.carried]
        if len(nodes) > 1 and has_movable_services(groups, len(nodes)):
            add_split_brain_protection(config, len(nodes) == 2, self.find_heartbeat_disk())
            if config['cluster'].pop('arbiter', None) and self.root.find('networkpartition/pingnp'):
                self.add_report_entry(
                    self.root,
                    'networkpartition/pingnp',
                    'an arbiter is enough for floating IPs, but not for programs',
                )
        config['nodes'], config['groups'] = nodes, groups
        config['exclusions'] = self.make_exclusions()
        config['monitors'] = convert_monitors(
            self, (self.root.find('monitor') or EMPTY_ITEM).children, MONITORS_MAX
        )
        self.root.used = not self.root.text
        self.report_unused_settings(self.root)
        return config
