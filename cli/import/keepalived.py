# SPDX-License-Identifier: GPL-3.0-or-later
"""Converts the keepalived.conf files of all nodes. Each VRRP instance or sync group becomes a
group.
"""
import os
import re
import shlex

from tiebreakers import PlaceholderAddresses
from target import (
    GROUPS_MAX,
    NODES_MAX,
    RESOURCES_MAX,
    NameMapper,
    ImportRejected,
    Commented,
    Settings,
    parse_unicast_address,
    sanitize_name,
    split_command_line,
    is_valid_config_text,
    format_config_duration,
)

TWO_MASTERS = 'keepalived can have two masters with this configuration, so correct it first'
MASTER, BACKUP, FAULT = 'online', 'standby', 'unavailable'
TRACK_KEYWORDS = 'track_script', 'track_interface', 'track_process'

NO_FILE = (
    "there is no such file. Copy the node's whole /etc/keepalived directory, and import the "
    'keepalived.conf in the copy'
)

# The reasons for not importing a line, by its keyword or that of the nearest enclosing block.
REASONS = {
    'authentication': 'the cluster key authenticates heartbeats instead. See holdfast keygen',
    'advert_int': (
        'failures are detected after detection_time instead: by default 1 s with an arbiter, '
        'otherwise 250 ms'
    ),
    'preempt_delay': (
        'the group fails back without delay once the preferred node is healthy. To choose the '
        'time yourself, set failback = "manual"'
    ),
    'use_vmac': (
        'virtual MAC addresses are not supported: the MAC address changes at each failover, '
        "which breaks static ARP entries. Remove use_vmac before 'holdfast cutover'"
    ),
    'vmac_xmit_base': 'addresses keep the MAC address of the interface',
    'use_ipvlan': (
        "addresses are added directly to the interface. Remove use_ipvlan before 'holdfast "
        "cutover'"
    ),
    'virtual_server': (
        'load balancing (LVS) is not supported. Keep it in keepalived without vrrp_instance, or '
        'use HAProxy or ldirectord'
    ),
    'virtual_server_group': 'load balancing (LVS) is not supported',
    'lvs_sync_daemon': 'load balancing (LVS) is not supported',
    'smtp_alert': 'no email is sent until you configure holdfast-notify(7)',
    'static_ipaddress': (
        "these addresses disappear when keepalived stops. Add them to the node's network "
        'configuration'
    ),
    'static_routes': (
        "these routes disappear when keepalived stops. Add them to the node's network "
        'configuration'
    ),
    'static_rules': (
        "these rules disappear when keepalived stops. Add them to the node's network "
        'configuration'
    ),
    'track_file': (
        'the file no longer affects placement. Use a monitor of type "script" that reads it'
    ),
    'vrrp_track_file': (
        'the file no longer affects placement. Use a monitor of type "script" that reads it'
    ),
    'track_bfd': 'BFD is not supported. Use a monitor of type "ping"',
    'bfd_instance': 'BFD is not supported. Use a monitor of type "ping"',
    **dict.fromkeys(
        (
            'notify',
            'notify_master',
            'notify_backup',
            'notify_fault',
            'virtual_routes',
            'virtual_rules',
        ),
        'it is not the same on all nodes, and only that of the first one is imported',
    ),
    'include': NO_FILE,
    'net_namespace': "addresses are added in the node's default network namespace",
    'global_defs': 'Holdfast has no equivalent, so this setting no longer applies',
    'vrrp_script': 'monitors have no equivalent, so the check runs without this setting',
    'vrrp_track_process': 'monitors have no equivalent, so the check runs without this setting',
    'vrrp_sync_group': 'groups have no equivalent, so this setting no longer applies',
    'vrrp_instance': 'groups have no equivalent, so this setting no longer applies',
}
# Keywords that are not reported, because Holdfast behaves the same way or they have no effect.
IGNORED_KEYWORDS = {
    'global_defs': {
        'router_id',
        'script_user',
        'enable_script_security',
        'use_symlink_paths',
        'vrrp_version',
        'notification_email',
        'notification_email_from',
        'smtp_server',
        'smtp_connect_timeout',
        'enable_traps',
        'vrrp_skip_check_adv_addr',
    },
    'vrrp_instance': {
        'virtual_router_id',
        'nopreempt',
        'mcast_src_ip',
        'unicast_src_ip',
        'unicast_peer',
        'dont_track_primary',
        'accept',
        'version',
        'debug',
        'native_ipv6',
        'garp_master_delay',
        'garp_master_refresh',
        'garp_master_repeat',
    },
    'vrrp_sync_group': {'sync_group_tracking_weight', 'global_tracking'},
}


def parse_clamped_int(text, low, high, default):
    return (
        min(max(int(text), low), high) if re.fullmatch(r'-?\d{1,9}', text or '', re.A) else default
    )


class Instance:
    """A vrrp_instance in the file of one node."""

    def __init__(self, line, version):
        self.line, self.name = line, line.words[1] if len(line.words) > 1 else ''
        self.id = line.value('virtual_router_id', '')
        self.interface = line.value('interface', '')
        self.version = line.value('version', version)
        self.priority = parse_clamped_int(line.value('priority'), 1, 255, 100)
        self.state = line.value('state', 'BACKUP')
        self.unicast = line.first('unicast_peer')
        self.addresses = [
            self.parse_virtual_address(one)
            for block in line.all('virtual_ipaddress')
            for one in block.block or []
        ]
        self.more = [
            self.parse_virtual_address(one)
            for block in line.all('virtual_ipaddress_excluded')
            for one in block.block or []
        ]
        for block in line.all('virtual_ipaddress', 'virtual_ipaddress_excluded'):
            block.used = True

    def parse_virtual_address(self, line):
        """Parses a virtual address into (address, prefix, interface, line)."""
        text, _, prefix = line.words[0].partition('/')
        address = parse_unicast_address(text)
        if not address:
            raise ImportRejected(
                line.number, f'"{text[:60]}" is not a valid unicast address', line.file
            )
        words = dict(zip(line.words[1:], line.words[2:]))
        line.used = True
        return (
            address,
            prefix or ('128' if ':' in address else '32'),
            words.get('dev', self.interface),
            line,
        )

    def key(self):
        family = ':' in self.addresses[0][0] if self.addresses else False
        return self.id or self.name, family


class Keepalived:
    repairs = True
    head = [
        'Generated by `holdfast import` from a keepalived configuration. Review the',
        'list of settings that were not imported before you use this file.',
    ]

    def __init__(self, files, notes, here=None):
        """`files` is a list of (file, node name or None, root)."""
        self.notes, self.here, self.roots = notes, here, [root for _, _, root in files]
        self.names, self.monitor_names, self.monitors, self.put = NameMapper(), NameMapper(), [], []
        self.free = PlaceholderAddresses(
            ' '.join(' '.join(line.words) for root in self.roots for line in walk_lines(root))
        )
        if len(files) > NODES_MAX:
            raise ImportRejected(1, f'there are more than {NODES_MAX} nodes')
        self.files = [file for file, _, _ in files]
        self.nodes = self.choose_node_names(files)
        self.instances = [self.read_instances(root) for root in self.roots]
        missing = next((line for root in self.roots for line in root.all('include')), None)
        if not all(self.instances) and missing:
            raise ImportRejected(
                missing.number, f'include {missing.rest()[:60]}: {NO_FILE}', missing.file
            )
        if not any(self.instances):
            raise ImportRejected(
                1, 'there is no vrrp_instance, so no address moves between nodes', self.files[0]
            )

    def add_report_entry(self, line, text, lost):
        line.used = True
        parts, at = [], line
        while at and at.words:
            parts.append('@'.join(at.words[:2]) if at.block is not None else at.words[0])
            at = at.parent
        self.notes.add(line.file, line.number, '/'.join(reversed(parts)), text, lost)

    def report_not_imported(self, settings, text):
        self.add_report_entry(settings.at or self.instances[0][0].line, text, True)

    # ---- nodes ----

    def choose_node_names(self, files):
        ids = [
            next(
                (
                    line.value('router_id')
                    for line in root.all('global_defs')
                    if line.value('router_id')
                ),
                None,
            )
            for root in self.roots
        ]
        paths = [os.path.abspath(file) for file in self.files]
        bases = [os.path.splitext(os.path.basename(path))[0] for path in paths]
        directories = [os.path.basename(os.path.dirname(path)) for path in paths]
        for i, names in enumerate(
            (
                [name for _, name, _ in files],
                [self.here.local_host_name()] if self.here else [None],
                ids,
                bases,
                directories,
            )
        ):
            self.certain = i < 2
            if all(names) and len(set(map(sanitize_name, names))) == len(files):
                return [sanitize_name(name) for name in names]
        return [f'node{i + 1}' for i in range(len(files))]

    def infer_node_address(self, i):
        """Returns the address of node `i` if the unicast settings reveal it, otherwise None."""
        for instance in self.instances[i]:
            own = instance.line.value('unicast_src_ip') or instance.line.value('mcast_src_ip')
            if parse_unicast_address(own):
                return parse_unicast_address(own)
        peers = [
            {line.words[0] for one in instances if one.unicast for line in one.unicast.block or []}
            for instances in self.instances
        ]
        others = [peers[k] for k in range(len(peers)) if k != i]
        found = sorted(set.intersection(*others) - peers[i]) if others else []
        return parse_unicast_address(found[0]) if len(found) == 1 else None

    def make_nodes(self):
        made = []
        for i, name in enumerate(self.nodes):
            node = Settings(name=name if self.certain else Commented(name, 'must be its host name'))
            if len(self.nodes) > 1:
                known = self.infer_node_address(i)
                node['links'] = [known] if known else self.free.links(i, name)
            made.append(node)
        return made

    # ---- VRRP instances ----

    def read_instances(self, root):
        version = next(
            (
                line.value('vrrp_version')
                for line in root.all('global_defs')
                if line.value('vrrp_version')
            ),
            '2',
        )
        found = []
        for line in root.all('vrrp_instance'):
            line.used = True
            if len(found) == RESOURCES_MAX:
                raise ImportRejected(
                    line.number, f'there are more than {RESOURCES_MAX} instances', line.file
                )
            if not line.block:
                raise ImportRejected(line.number, 'this instance is empty', line.file)
            found.append(Instance(line, version))
        return found

    def match_instances(self):
        """Matches the instances of the same virtual router across nodes, and returns [{node:
        Instance}]. Rejects configurations that already produce two masters.
        """
        found = {}
        for i, instances in enumerate(self.instances):
            for instance in instances:
                key = instance.key()
                if i in found.get(key, {}):
                    key = (*key, instance.interface)
                found.setdefault(key, {})[i] = instance
        for one in found.values():
            first = next(iter(one.values()))
            for other in one.values():
                self.compare(first, other)
        self.reject_duplicate_addresses(found.values())
        return list(found.values())

    def reject_duplicate_addresses(self, found):
        """Rejects an address that another node has under a different virtual_router_id."""
        owners = {}
        for one in found:
            for i, instance in one.items():
                for address, _, interface, _ in instance.addresses + instance.more:
                    place = address, interface if address.startswith('fe80:') else None
                    at, owner, other = owners.setdefault(place, (i, one, instance))
                    if owner is not one and at != i:
                        raise ImportRejected(
                            instance.line.number,
                            f'vrrp_instance {instance.name[:40]}: address {address} is also in '
                            f'{other.line.file}:{other.line.number}, with a different '
                            f'virtual_router_id. {TWO_MASTERS}',
                            instance.line.file,
                        )

    def compare(self, a, b):
        where = f'as in {a.line.file}:{a.line.number}'
        if {one[0] for one in a.addresses} != {one[0] for one in b.addresses}:
            mine, its = ({one[0] for one in x.addresses} for x in (b, a))
            raise ImportRejected(
                b.line.number,
                f'vrrp_instance {b.name[:40]}: its addresses are not the same {where} (only in '
                'one of them: '
                f'{", ".join(sorted(mine ^ its)[:5])}). {TWO_MASTERS}',
                b.line.file,
            )
        if a.version != b.version:
            raise ImportRejected(
                b.line.number,
                f'vrrp_instance {b.name[:40]}: its VRRP version is not the same {where}. '
                f'{TWO_MASTERS}',
                b.line.file,
            )
        if bool(a.unicast) != bool(b.unicast):
            raise ImportRejected(
                b.line.number,
                f'vrrp_instance {b.name[:40]}: one has unicast_peer, the other uses multicast, '
                f'{where}. {TWO_MASTERS}',
                b.line.file,
            )

    # ---- groups ----

    def read_sync_groups(self):
        """Returns {instance name: (sync group name, line)}. The first node that defines a group
        wins.
        """
        found = {}
        for root in self.roots:
            for line in root.all('vrrp_sync_group'):
                line.used = True
                for block in line.all('group'):
                    block.used = True
                    names = [word for one in block.block or [] for word in one.words]
                    for one in block.block or []:
                        one.used = True
                    for name in names:
                        found.setdefault(
                            name, (line.words[1] if len(line.words) > 1 else 'sync', line)
                        )
        return found

    def convert(self):
        sync, groups = self.read_sync_groups(), {}
        for one in self.match_instances():
            instance = next(iter(one.values()))
            name, line = sync.get(instance.name, (instance.name, None))
            groups.setdefault(name or f'vrrp{instance.id}', (line, []))[1].append(one)
        made = [self.make_group(name, line, members) for name, (line, members) in groups.items()]
        if len(made) > GROUPS_MAX or sum(len(group['resources']) for group in made) > RESOURCES_MAX:
            raise ImportRejected(
                1, f'there are more than {GROUPS_MAX} groups or {RESOURCES_MAX} addresses'
            )
        cluster = Settings(name='keepalived')
        if len(self.nodes) == 2:
            gateway = self.here.default_gateway() if self.here else None
            cluster['arbiter'] = [gateway] if gateway else self.free.arbiter()
        if len(self.nodes) == 1:
            self.add_report_entry(
                self.instances[0][0].line,
                'only one node is imported. Import the files of all nodes together, or add the '
                "other nodes later with 'holdfast node add'",
                False,
            )
        self.report_unused_settings()
        return Settings(
            cluster=cluster, nodes=self.make_nodes(), groups=made, monitors=self.monitors
        )

    def make_group(self, name, sync, members):
        first = members[0]
        healthy = {i: self.healthy_priority(i, instance) for i, instance in first.items()}
        order = sorted(first, key=lambda i: (-healthy[i], first[i].state != 'MASTER', i))
        best = first[order[0]]
        group = Settings(name=self.names.get(name), at=best.line)
        group['nodes'] = [self.nodes[i] for i in order]
        nopreempt = best.line.first('nopreempt')
        if nopreempt and best.state == 'MASTER':
            self.add_report_entry(
                nopreempt,
                'it has no effect with state MASTER, so the group returns to this node (failback '
                '= "auto")',
                False,
            )
        if len(order) > 1 and not (nopreempt and best.state != 'MASTER'):
            group['failback'] = 'auto'
        notify = self.convert_notify_scripts([sync] if sync else [], best, members)
        if notify:
            group['notify'] = notify
        group['resources'] = [fip for one in members for fip in self.convert_virtual_addresses(one)]
        for one in members:
            self.convert_tracked_checks(group, one, sync, healthy)
        return group

    def healthy_priority(self, i, instance):
        """Returns the instance's priority while all checks pass, including their positive
        weights."""
        weights = [
            self.resolve_tracked_check(i, line, block.key)[2]
            for key in TRACK_KEYWORDS
            for block in instance.line.all(key)
            for line in block.block or []
        ]
        return (
            min(254, instance.priority + sum(weight for weight in weights if weight > 0))
            if instance.priority < 255
            else 255
        )

    def convert_virtual_addresses(self, one):
        """Returns the floating IPs of an instance. Routes go to the first address of their
        family."""
        made, best = [], next(iter(one.values()))
        count = len(best.addresses) + len(best.more)
        for address, prefix, interface, line in best.addresses + best.more:
            name = f'{best.name or "vrrp"}-ip{len(made) + 1 if count > 1 else ""}'
            fip = Settings(
                type='fip', name=self.names.get(name), address=f'{address}/{prefix}', at=line
            )
            devices = {
                dev
                for instance in one.values()
                for other, _, dev, _ in instance.addresses + instance.more
                if other == address
            }
            if interface and len(devices) == 1:
                fip['interface'] = interface
            elif len(devices) > 1:
                self.add_report_entry(
                    line,
                    f'the interface name differs between nodes ({", ".join(sorted(devices))}). '
                    'Give the interfaces a common alternative name (ip link property add), and '
                    'set "interface"',
                    False,
                )
            for word in line.words[1:]:
                if word in ('label', 'scope', 'peer', 'home', 'preferred_lft', 'track_group'):
                    self.add_report_entry(line, f'{word} does not exist here', True)
            made.append(fip)
        for key, ours in (('virtual_routes', 'routes'), ('virtual_rules', 'rules')):
            block = best.line.first(key)
            for line in block.block or [] if block else []:
                text = convert_route_or_rule(line.words, ours)
                fip = next(
                    (fip for fip in made if text and (':' in fip['address']) == (':' in text)), None
                )
                if fip:
                    fip[ours] = fip.get(ours, []) + [text]
                    line.used = True
                else:
                    self.add_report_entry(
                        line,
                        'no floating IP can have it. See ROUTES OF FLOATING IPS in '
                        'holdfast.conf(5)',
                        True,
                    )
        return made

    # ---- checks and notify programs ----

    def convert_tracked_checks(self, group, one, sync, healthy):
        """Converts checks to monitors that run on the nodes whose instance tracks them."""
        weighted = not sync or any(
            block.all('sync_group_tracking_weight')
            for root in self.roots
            for block in root.all('vrrp_sync_group')
            if block.words == sync.words
        )
        found = {}
        for i, instance in one.items():
            own = [
                block
                for block in self.roots[i].all('vrrp_sync_group')
                if sync and block.words == sync.words
            ]
            for block in [
                block
                for owner in [instance.line, *own]
                for key in TRACK_KEYWORDS
                for block in owner.all(key)
            ]:
                block.used = True
                for line in block.block or []:
                    line.used = True
                    made, definition, weight = self.resolve_tracked_check(i, line, block.key)
                    if made:
                        key = block.key, line.key, repr(sorted(made.items())), weight != 0
                        found.setdefault(key, (line, made, weight, definition, instance, []))[
                            5
                        ].append(i)
        for (kind, name, _, _), (line, made, weight, definition, instance, nodes) in found.items():
            if weight and instance.priority == 255:
                self.add_report_entry(
                    line, 'it has no effect, because the priority of the instance is 255', True
                )
            elif (
                weight
                and len(healthy) > 1
                and not any(
                    healthy[i] >= healthy[k] > healthy[i] - abs(weight)
                    for i in nodes
                    for k in healthy
                    if k != i
                )
            ):
                self.add_report_entry(
                    line,
                    f'it has no effect: with its weight of {weight} the order of the nodes stays '
                    'the same',
                    True,
                )
            elif weight and not weighted:
                self.add_report_entry(
                    line, 'it has no effect, because a weight does not count in a sync group', True
                )
            else:
                self.add_check_monitor(
                    group,
                    name if kind != 'track_interface' else f'link-{name}',
                    made,
                    weight,
                    nodes,
                    line,
                )
                if made.get('command'):
                    self.warn_about_check_script(definition.first('script'))

    def add_check_monitor(self, group, name, made, weight, nodes, line):
        own = [self.nodes[i] for i in sorted(set(nodes))]
        key = made, group['name'], own, bool(weight)
        if key in self.put:  # all instances of a sync group share its checks
            return
        self.put.append(key)
        made = Settings(made)
        taken = {monitor['name'] for monitor in self.monitors}
        name = next(
            new
            for new in map(
                self.monitor_names.get,
                [name, f'{name}-{group["name"]}', *(f'{name}-{i}' for i in range(2, 999))],
            )
            if new not in taken
        )
        monitor = Settings(name=name, type=made.pop('type'), at=line, **made)
        if len(set(nodes)) < len(group['nodes']):
            monitor['nodes'] = own
        monitor.update(target=group['name'], controls_placement='prefer' if weight else True)
        self.monitors.append(monitor)

    def resolve_tracked_check(self, i, line, kind):
        """Returns (monitor settings, the block that defines the check, its weight)."""
        definition = None
        if kind == 'track_interface':
            made = Settings(type='link', interface=line.key)
        else:
            tag = 'vrrp_script' if kind == 'track_script' else 'vrrp_track_process'
            definition = next(
                (one for one in self.roots[i].all(tag) if one.words[1:2] == [line.key]), None
            )
            if not definition:
                self.add_report_entry(line, f'there is no {tag} "{line.key[:60]}"', True)
                return None, None, 0
            definition.used = True
            made = (
                self.convert_vrrp_script(definition)
                if kind == 'track_script'
                else self.convert_track_process(definition)
            )
        words = dict(zip(line.words[1:], line.words[2:]))
        if 'reverse' in line.words:
            self.add_report_entry(
                line,
                'a check that must fail (reverse) is not supported. Use a program that does the '
                'opposite',
                True,
            )
            return None, None, 0
        return (
            made,
            definition,
            parse_clamped_int(
                words.get('weight', definition.value('weight') if definition else None),
                -254,
                254,
                0,
            ),
        )

    def convert_check_timing(self, definition, made):
        interval = definition.value('interval', '1')
        seconds = float(interval) if re.fullmatch(r'\d{1,6}(\.\d{1,6})?', interval, re.A) else 1.0
        made['interval'] = format_config_duration(min(max(seconds, 0.1), 86400))
        limit = definition.value('timeout', '')
        made['timeout'] = (
            format_config_duration(min(max(float(limit), 0.1), 86400))
            if re.fullmatch(r'\d{1,6}(\.\d{1,6})?', limit, re.A)
            else made['interval']
        )
        fall, rise = (
            parse_clamped_int(definition.value(word), 1, 100, 1) for word in ('fall', 'rise')
        )
        if fall > 1:
            made['retries'] = fall - 1
        if rise > 1:
            made['rise'] = rise
        return made

    def convert_vrrp_script(self, definition):
        line = definition.first('script')
        text = line.rest() if line else ''
        if not is_valid_config_text(text) or not text.strip():
            self.add_report_entry(
                definition, 'no script is specified, so the check does not run', True
            )
            return None
        words, _ = split_command_line(text)
        if not words[0].startswith('/'):
            words = ['/usr/bin/env', *words]
        made = Settings(type='script', command=words)
        user = definition.value('user')
        if user and user != 'root':
            made['user'] = user
        return self.convert_check_timing(definition, made)

    def warn_about_check_script(self, line):
        text = line.rest()
        said = 'run this check on each node before the cutover, because a failure moves the group'
        if re.match(r'/(bin|sbin|lib)/', text):
            said += (
                '. keepalived 2.3 and later ignore it, because its path contains a symbolic '
                'link; Holdfast does not'
            )
        elif 'pidof' in text:
            said += '. pidof always fails under keepalived 2.2, but works under Holdfast'
        self.add_report_entry(line, said, False)

    def convert_track_process(self, definition):
        line = definition.first('process')
        if (
            not line
            or len(line.words) != 2
            or (len(line.words[1]) > 15 and not line.words[1].startswith('/'))
        ):
            self.add_report_entry(
                line or definition,
                'the process is not monitored. Arguments are not supported, and a name of more '
                'than 15 bytes must be a full path',
                True,
            )
            return None
        made = Settings(type='process', process=line.words[1], interval='1s', timeout='1s')
        if definition.value('quorum'):
            made['minimum'] = parse_clamped_int(definition.value('quorum'), 1, 100000, 1)
        return made

    def convert_notify_scripts(self, sync, best, members):
        """Combines the notify scripts of all roles into one command."""
        cases, lines = {}, []
        name = 'GROUP' if sync else 'INSTANCE'
        for block in sync + [one[next(iter(one))].line for one in members]:
            for key, role in (
                ('notify_master', MASTER),
                ('notify_backup', BACKUP),
                ('notify_fault', FAULT),
            ):
                line = block.first(key)
                if line and is_valid_config_text(line.rest()):
                    cases.setdefault(role, []).append(notify_command_text(line))
                    lines.append(line)
            line = block.first('notify')
            if line and is_valid_config_text(line.rest()):
                lines.append(line)
                what = re.sub(
                    r'[^A-Za-z0-9_.-]', '_', block.words[1] if len(block.words) > 1 else ''
                )
                for role, word in ((MASTER, 'MASTER'), (BACKUP, 'BACKUP'), (FAULT, 'FAULT')):
                    cases.setdefault(role, []).append(
                        f'{notify_command_text(line)} {name} {what} {word} {best.priority}'
                    )
        if not cases:
            return None
        for line in lines:
            self.add_report_entry(
                line,
                'imported as notify of the group, which runs on every node. Nothing waits for it. '
                'If it starts a service, '
                'make that a resource of the group instead',
                False,
            )
        text = ' '.join(f'{role}) {"; ".join(commands)} ;;' for role, commands in cases.items())
        return ['/bin/sh', '-c', f'case $HOLDFAST_TO in {text} esac']

    # ---- unused settings ----

    def report_unused_settings(self):
        stack = [line for root in self.roots for line in root.block][::-1]
        said = {
            line_identity(line) for root in self.roots for line in walk_lines(root) if line.used
        }
        while stack:
            line = stack.pop()
            top = line
            while top.parent and top.parent.words:
                top = top.parent
            if line.used and line.block is not None and line.key not in ('unicast_peer',):
                stack += line.block[::-1]
            elif not line.used and line.key == 'global_defs':
                line.used = True
                stack += (line.block or [])[::-1]
            elif not line.used and line.key not in IGNORED_KEYWORDS.get(top.key, ()):
                around = line
                while around.parent and around.parent.words and around.key not in REASONS:
                    around = around.parent
                what = line_identity(line)
                if what not in said:  # report identical lines of several nodes only once
                    self.add_report_entry(
                        line,
                        REASONS.get(
                            around.key,
                            'Holdfast has no equivalent, so this setting no longer applies',
                        ),
                        True,
                    )
                said.add(what)


def notify_command_text(line):
    """Returns the command of a notify line. An optional second argument names the user to run it
    as.
    """
    user = line.words[2] if len(line.words) > 2 else 'root'
    return line.words[1] if user == 'root' else f'runuser -u {shlex.quote(user)} -- {line.words[1]}'


def walk_lines(root):
    stack = list(root.block or [])
    while stack:
        line = stack.pop()
        yield line
        stack += line.block or []


def line_identity(line):
    """Returns a key that is equal for identical lines in the files of different nodes."""
    return (
        tuple(line.words),
        tuple(line.parent.words),
        tuple(tuple(one.words) for one in walk_lines(line)) if line.block else (),
    )


def convert_route_or_rule(words, kind):
    """Returns the route or rule in the syntax of holdfast.conf(5), or None if a keyword has no
    equivalent.
    """
    words = [{'gw': 'via'}.get(word, word) for word in words if kind == 'rules' or word != 'to']
    if kind == 'routes' and words[:1] == ['src'] and len(words) > 2:
        words = words[2:] + words[:2]
    known = {
        'via',
        'src',
        'dev',
        'table',
        'metric',
        'mtu',
        'from',
        'to',
        'iif',
        'fwmark',
        'priority',
        'suppress_prefixlength',
        'onlink',
    }
    names = words[1::2] if kind == 'routes' else words[::2]
    return ' '.join(words) if all(name in known for name in names) else None
