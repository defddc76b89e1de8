# SPDX-License-Identifier: GPL-3.0-or-later
"""Converts a parsed CIB to a Holdfast configuration: nodes, fencing, groups, exclusions, monitors.
"""
import re

import corosync
from agents import convert_parameters, parse_duration, find_fip_for_ipsrcaddr
from cib import Cib
from tiebreakers import PlaceholderAddresses, has_movable_services, add_split_brain_protection
from place import form_groups_from_units, resolve_group_ordering, total_node_score
from rules import INFINITY, compile_name_pattern
from xmltree import Node
from target import (
    DEPENDS_MAX,
    EXCLUSIONS_MAX,
    GROUPS_MAX,
    LINKS_MAX,
    NODES_MAX,
    RESOURCES_MAX,
    NameMapper,
    ImportRejected,
    Commented,
    Settings,
    parse_unicast_address,
    sanitize_name,
    format_config_duration,
)

OUTPUT_HEADER = [
    'Made by `holdfast import` from a configuration of Pacemaker. Check the',
    'list of settings that were not imported before you use this file.',
]
NON_POWER_AGENTS = {
    'fence_compute',
    'fence_evacuate',
    'fence_kdump',
    'fence_heuristics_ping',
    'fence_ifmib',
    'fence_brocade',
    'fence_cisco_mds',
    'fence_sanbox2',
    'fence_aws_vpc_net',
    'fence_dummy',
    'fence_ack_manual',
}
# Agents for controllers that are built into one node, and so cannot fence any other node.
BMC_AGENTS = re.compile(
    r'fence_(ipmilan(plus)?|i?drac|imm|ilo(\d\w*|_mp|_ssh)?|redfish|'
    r'holdfast_(ipmi|redfish)|rsa|rsb|amt(_ws)?)'
)

# Cluster properties with a specific explanation. The next table lists those that are not reported.
PROPERTY_REASONS = {
    'no-quorum-policy': 'a node without quorum always stops its groups',
    'placement-strategy': 'groups are not placed by load. Set nodes of each group',
    'priority-fencing-delay': 'set priority_delay in fencing. It lets the half survive '
    'that runs more groups',
    'start-failure-is-fatal': 'start_retries sets this for each resource',
}
IGNORED_PROPERTIES = {
    'cluster-infrastructure',
    'dc-version',
    'last-lrm-refresh',
    'have-watchdog',
    'cluster-name',
    'stonith-enabled',
    'stonith-action',
    'symmetric-cluster',
    'default-resource-stickiness',
    'expected-quorum-votes',
    'cib-bootstrap-options',
    'cluster-recheck-interval',
    'cluster-delay',
    'dc-deadtime',
}
EQUIVALENT_VALUES = {
    'no-quorum-policy': 'stop',
    'stop-all-resources': 'false',
    'maintenance-mode': 'false',
    'placement-strategy': 'default',
    'start-failure-is-fatal': 'true',
}


class Pacemaker:
    head, repairs = OUTPUT_HEADER, True

    def __init__(self, file, root, notes, beside=None, here=None, now=None):
        self.cib = Cib(file, root, notes, now)
        self.corosync_file, self.corosync = beside or (None, corosync.Block('', 0))
        # Local information (here.py) if this machine is a node of the cluster, otherwise None.
        self.here = here
        self.names = NameMapper()
        self.monitors, self.monitor_names = [], NameMapper()
        texts = ' '.join(node.get('value') or '' for node in self.cib.conf.within('nvpair'))
        self.addresses = PlaceholderAddresses(texts)
        if len(self.cib.nodes) > NODES_MAX:
            raise ImportRejected(self.cib.conf.line, f'there are more than {NODES_MAX} nodes')
        self.groups, self.place = form_groups_from_units(self.cib)

    def report_not_imported(self, settings, text):
        """Reports an object as not imported, because `config check` has rejected it."""
        self.cib.report_not_imported(
            settings.at if isinstance(settings.at, Node) else self.cib.conf, text
        )

    def report_to_check(self, settings, text):
        """Reports an imported object as one that the administrator must check."""
        self.cib.report_to_check(
            settings.at if isinstance(settings.at, Node) else self.cib.conf, text
        )

    # ---- nodes ----

    def read_ring_addresses(self):
        """Returns {node name: (block, ring addresses)} from corosync.conf."""
        found = {}
        for block in self.corosync.first('nodelist').all('node'):
            rings = [block.get(f'ring{i}_addr') for i in range(LINKS_MAX)]
            for name in (block.get('name'), rings[0]):
                if name:
                    found.setdefault(name, (block, [ring for ring in rings if ring]))
            by_id = next(
                (n for n in self.cib.nodes if self.cib.attributes[n]['#id'] == block.get('nodeid')),
                None,
            )
            if by_id:
                found.setdefault(by_id, (block, [ring for ring in rings if ring]))
        return found

    def make_nodes(self, levels):
        known, made = self.read_ring_addresses(), []
        like = next(
            (
                rings
                for _, rings in known.values()
                if rings and all(map(parse_unicast_address, rings))
            ),
            [''],
        )
        for i, name in enumerate(self.cib.nodes):
            node = Settings(name=self.names.get(name), at=name)
            if node['name'] != name:
                self.cib.notes.add(
                    self.cib.file,
                    self.cib.conf.find('nodes').line,
                    f'node@{name}',
                    f'renamed to {node["name"]}, which must be its host name, or stand in the '
                    'file of that node',
                    False,
                )
            block, rings = known.get(name, (None, []))
            addresses = [
                parse_unicast_address(ring)
                or (self.here.lookup_in_hosts_file(ring) if self.here else None)
                for ring in rings
            ]
            if not rings and self.here:
                addresses = [self.here.lookup_in_hosts_file(name)]
            if (
                addresses
                and all(addresses)
                and len(addresses) in (len(like), 1 if like == [''] else 0)
                and len(self.cib.nodes) > 1
            ):
                node['links'] = addresses
            elif len(self.cib.nodes) > 1:
                node['links'] = self.addresses.links(i, name, like)
            votes = block.get('quorum_votes') if block else None
            if votes and re.fullmatch(r'\d{1,2}', votes, re.A) and votes != '1':
                node['votes'] = int(votes)
            if name in levels:
                node['fence'] = levels[name]
            made.append(node)
        return made

    # ---- fencing ----

    def find_fence_targets(self, device, options):
        """Returns {node: plug or None} for the nodes that a fencing device powers off."""
        plug = options.take('port') or options.take('plug')
        listed = re.findall(
            r'([^\s:;=,]+)[:=]((?:\\.|[^\s;\\])+)', options.take('pcmk_host_map', '')
        )
        hosts = re.split(
            r'[\s,;]+',
            options.take('pcmk_host_list')
            or options.peek('hostlist')
            or options.peek('hostname')
            or '',
        )
        hosts = [host for host in hosts if host in self.cib.nodes]
        if listed:
            return {
                name: re.sub(r'\\(.)', r'\1', value)
                for name, value in listed
                if name in self.cib.nodes
            }
        if hosts:
            return {host: plug or (host if len(hosts) > 1 else None) for host in hosts}
        if plug in self.cib.nodes:
            return {plug: plug}
        banned = {
            node.get('node')
            for node in self.cib.children('constraints')
            if node.tag == 'rsc_location'
            and node.get('rsc') == device.get('id')
            and node.get('score') == '-INFINITY'
        }
        if len(banned) == 1 and banned <= set(self.cib.nodes):
            return dict.fromkeys(banned, plug)
        named = [
            name
            for name in self.cib.nodes
            if re.search(
                rf'(^|[^A-Za-z0-9]){re.escape(name)}($|[^A-Za-z0-9])', device.get('id') or ''
            )
        ]
        if len(named) == 1:
            return {named[0]: plug}
        if plug or BMC_AGENTS.fullmatch(self.cib.get_class_and_type(device)[1]):
            return {}
        return {name: name for name in self.cib.nodes}  # the device lists its own plugs

    def convert_fence_device(self, device):
        kind, agent = self.cib.get_class_and_type(device)
        options = self.cib.read_resource_nvpairs(device, 'instance_attributes')
        for operation in self.cib.read_operations(device).values():
            operation.used = True
        meta = self.cib.read_resource_nvpairs(device, 'meta_attributes')
        for pair in meta.values():
            pair.used = True
        if meta.peek('target-role', '').lower() == 'stopped':
            self.cib.report_not_imported(device, 'it was disabled (target-role)')
        elif agent in ('fence_sbd', 'external/sbd', 'fence_watchdog'):
            self.cib.report_not_imported(
                device,
                'a quorum disk and a watchdog do the same. See QUORUM DISK in holdfast.conf(5)',
            )
        elif not re.fullmatch(r'fence_[A-Za-z0-9._-]+', agent or ''):
            self.cib.report_not_imported(
                device,
                f'fencing by "{kind}:{agent}" is not supported. Use an agent of the package '
                'fence-agents',
            )
        elif agent in NON_POWER_AGENTS:
            self.cib.report_not_imported(
                device, 'this device does not cut off power, which alone proves that a node is off'
            )
        elif agent in ('fence_scsi', 'fence_mpath'):
            self.cib.report_not_imported(
                device, 'set reservation = true in resources of type "disk" instead'
            )
        else:
            targets = self.find_fence_targets(device, options)
            several = len(targets) > 1 and BMC_AGENTS.fullmatch(agent)
            if several or not targets:
                self.cib.report_not_imported(
                    device,
                    'it is part of one node, but is said to power off several: '
                    f'{", ".join(targets)}'
                    if several
                    else 'it does not say which node it powers off. Set pcmk_host_list',
                )
                self.cib.mark_subtree_used(device)
                return None, {}
            if BMC_AGENTS.fullmatch(agent) and not options.peek('port_as_ip'):
                # BMC agents ignore the plug number, and Holdfast rejects a plug for them.
                targets = dict.fromkeys(targets)
            made = Settings(
                name=self.cib.names.get(device.get('id') or 'device'), agent=agent, at=device
            )
            for name, pair in options.items():
                if (
                    name.startswith(('pcmk_', 'action', 'option', 'nodename'))
                    or name in ('method', 'stonith-timeout')
                    and not pair.used
                ):
                    limit = (
                        parse_duration(pair.get('value')) if name == 'pcmk_off_timeout' else None
                    )
                    if limit:
                        made['timeout'] = format_config_duration(min(max(limit, 1), 600))
                        pair.used = True
                    elif name.startswith('pcmk_delay'):
                        self.cib.report_not_imported(
                            pair, 'to choose which of two nodes survives, set its fence_delay'
                        )
                    elif not pair.used:
                        self.cib.report_not_imported(
                            pair, 'Holdfast decides this itself. See fencing in holdfast.conf(5)'
                        )
            for name in [name for name in options if options[name].used]:
                del options[name]
            convert_parameters(made, made['name'], options, self.cib.add_report_entry)
            return made, targets
        self.cib.mark_subtree_used(device)
        return None, {}

    def convert_fencing(self):
        """Returns (devices, {node: fencing levels})."""
        devices, targets = [], {}
        for device in self.cib.devices[:32]:
            made, its = self.convert_fence_device(device)
            if made:
                devices.append(made)
                targets[device.get('id')] = made['name'], its
        # Devices that do not switch power can be omitted from a level without weakening it.
        others = {
            device.get('id')
            for device in self.cib.devices
            if self.cib.get_class_and_type(device)[1] in NON_POWER_AGENTS
        }
        levels, topology = {}, self.cib.conf.find('fencing-topology')
        for level in sorted(
            topology.all('fencing-level') if topology else [],
            key=lambda one: one.get('index', '9').zfill(3),
        ):
            level.used = True
            names = [
                name
                for name in re.split(r'[\s,]+', level.get('devices', '').strip())
                if name not in others
            ]
            used = [targets.get(name, (name, {})) for name in names]
            nodes = self.find_fence_level_nodes(level)
            for node in self.cib.nodes if nodes is None else nodes:
                # An incomplete level, such as one of two power supplies, does not confirm that the
                # node is off.
                levels.setdefault(node, [])
                uses = [
                    use for name, its in used for use in expand_device_plugs(name, its.get(node))
                ]
                if nodes and 0 < len(uses) <= 8 and all(node in its for _, its in used):
                    levels[node].append(Settings(devices=uses))
                else:
                    self.cib.report_not_imported(
                        level,
                        f'{node} or one of the devices is not imported, and the others alone do '
                        'not prove that it is off',
                    )
            if not nodes:
                self.cib.report_not_imported(
                    level,
                    'it is not clear which nodes it means'
                    if nodes is None
                    else 'there is no such node',
                )
        for node in self.cib.nodes:
            if node not in levels:
                uses = [
                    expand_device_plugs(name, its[node])
                    for name, its in targets.values()
                    if node in its
                ]
                levels.update({node: [Settings(devices=use) for use in uses[:8]]} if uses else {})
        return devices, {node: its for node, its in levels.items() if its}

    def find_fence_level_nodes(self, level):
        """Returns the nodes that a fencing level applies to, or None if that is unknown."""
        if level.get('target-attribute'):
            return [
                node
                for node in self.cib.nodes
                if self.cib.attributes[node].get(level.get('target-attribute'))
                == level.get('target-value')
            ]
        try:
            match = (
                compile_name_pattern(level.get('target-pattern'))
                if level.get('target-pattern')
                else level.get('target').__eq__
            )
        except re.error:
            return None
        return [node for node in self.cib.nodes if match(node)]

    # ---- groups ----

    def make_group(self, group, within):
        first = min(
            group.units,
            key=lambda unit: (
                unit.node.tag != 'group',
                any(a is unit for a, _, _, _ in self.cib.together),
            ),
        )
        name = first.id if first.node.tag == 'group' and not first.at else f'{first.id}-group'
        made = Settings(name=self.cib.names.get(name), at=first.node)
        units = next(units for units in self.place.set_of.values() if group.units[0] in units)
        order, usable = self.place.chosen[id(units)]
        made['nodes'] = [self.names.get(node) for node in order]
        preferred = max(order, key=lambda name: total_node_score(units, name))
        if total_node_score(units, preferred) > total_node_score(units, order[0]):
            self.cib.report_to_check(
                first.node,
                f'it begins on {order[0]}, where Pacemaker would start it now, although '
                f'{preferred} is preferred',
            )
        down = next((unit.down for unit in group.units if unit.down), None)
        if down:
            made['autostart'] = Commented(False, down)
            self.cib.report_to_check(first.node, f'it has autostart = false: {down}')
        elif any(unit.stopped for unit in group.units):
            made['autostart'] = Commented(
                False, next(unit.stopped for unit in group.units if unit.stopped)
            )
        # the promotion score keeps a promoted resource in place
        if self.place.would_fail_back(units) and not any(unit.roles for unit in units):
            made['failback'] = 'auto'
        resources, last = [], {}
        for unit in group.units:
            for resource in unit.resources:
                if unit.chained and last.get(id(unit)):
                    resource['depends'] = [last[id(unit)][-1]]
                last.setdefault(id(unit), []).append(resource['name'])
        for before, after in within:
            if before in group.units and after in group.units:
                needed = last[id(before)][-1:] if before.chained else last[id(before)]
                for resource in after.resources[:1] if after.chained else after.resources:
                    resource['depends'] = list(dict.fromkeys(resource.get('depends', []) + needed))
        for unit in group.units:
            for resource in unit.resources:
                if len(resource.get('depends', [])) > DEPENDS_MAX:
                    self.cib.report_not_imported(
                        unit.node, f'a resource can depend on at most {DEPENDS_MAX} others'
                    )
                    resource['depends'] = resource['depends'][:DEPENDS_MAX]
                resources.append(resource)
        made['resources'] = self.merge_source_addresses(resources)
        return made

    def merge_source_addresses(self, resources):
        """Replaces each IPsrcaddr by the key `source` of the floating IP that it names."""
        for agent in list(resources):
            fip = find_fip_for_ipsrcaddr(agent, resources)
            others = [r for r in resources if r is not agent]
            if not fip:
                continue
            inherited = [fip['name'], *agent.get('depends', [])]
            depends = {}
            for resource in others:
                if agent['name'] in resource.get('depends', []):
                    names = dict.fromkeys(resource['depends'] + inherited)
                    depends[resource['name']] = [
                        name for name in names if name not in (agent['name'], resource['name'])
                    ]
            if any(len(names) > DEPENDS_MAX for names in depends.values()):
                continue
            for resource in others:
                if resource['name'] in depends:
                    resource['depends'] = depends[resource['name']]
                    if not resource['depends']:
                        del resource['depends']
            fip['source'] = True
            self.report_to_check(
                agent, f'imported as source = true of the floating IP {fip["name"]}'
            )
            resources = others
        return resources

    def convert_group_ordering(self, group, made):
        resources = made.pop('resources')
        if group.after:
            made['start_after'] = [other.made['name'] for other in group.after]
            if group.same_node:
                made['start_after_same_node'] = True
            if group.optional:
                made['start_wait'], made['start_wait_timeout'] = '1m', 'continue'
        if group.before:
            made['stop_after'] = [other.made['name'] for other in group.before]
        made['resources'] = resources

    def add_placement_monitors(self, group, made):
        gates = [gate for unit in group.units for gate in unit.gates]
        for i, gate in enumerate(gates):
            if gate in gates[:i]:
                continue
            name = self.monitor_names.get(f'{gate["type"]}-{made["name"]}' + (f'-{i}' if i else ''))
            monitor = Settings(name=name, type=gate['type'], at=group.units[0].node)
            monitor.update(
                {key: value for key, value in gate.items() if key not in ('type', 'gate')}
            )
            monitor.update(
                target=made['name'],
                interval='5s',
                timeout='20s' if gate['type'] == 'script' else '2s',
                retries=1,
                controls_placement=gate['gate'],
            )
            self.monitors.append(monitor)

    def make_exclusions(self):
        made = []
        group_of = {id(unit): group for group in self.groups for unit in group.units}
        for a, b, score, node in self.cib.apart:
            ours, other = group_of[id(a)], group_of[id(b)]
            names = [ours.made['name'], other.made['name']]
            if ours is other:
                self.cib.report_not_imported(
                    node, 'these resources are tied to the same node by other constraints'
                )
            elif len(made) == EXCLUSIONS_MAX:
                self.cib.report_not_imported(
                    node, f'there can be at most {EXCLUSIONS_MAX} exclusions'
                )
            elif not any(set(names) <= set(one['groups']) for one in made):
                kind = 'absolute' if score == -INFINITY else 'normal'
                made.append(
                    Settings(
                        name=self.exclusion_names.get(node.get('id') or 'apart'),
                        kind=kind,
                        groups=names,
                        at=node,
                    )
                )
        return made

    # ---- complete configuration ----

    def convert(self):
        cib = self.cib
        devices, levels = self.convert_fencing()
        within = resolve_group_ordering(cib, self.groups)
        for a, b, score, node in cib.together:
            if score != INFINITY:
                cib.report_not_imported(
                    node,
                    'groups can only be tied firmly. They start where Pacemaker would start them '
                    'now',
                )
        for group in self.groups:
            group.made = self.make_group(group, within)
        self.exclusion_names = NameMapper()
        for group in self.groups:
            self.convert_group_ordering(group, group.made)
            self.add_placement_monitors(group, group.made)
        groups = [group.made for group in self.groups]
        if (
            len(groups) > GROUPS_MAX
            or sum(len(group['resources']) for group in groups) > RESOURCES_MAX
        ):
            raise ImportRejected(
                cib.conf.line,
                f'there are more than {GROUPS_MAX} groups or {RESOURCES_MAX} resources',
            )
        config = self.convert_cluster_properties(devices, levels, groups)
        config['groups'], config['exclusions'], config['monitors'] = (
            groups,
            self.make_exclusions(),
            self.monitors,
        )
        self.report_unused_settings()
        return config

    def convert_cluster_properties(self, devices, levels, groups):
        """Builds the cluster and node settings, including fencing and the tiebreaker."""
        cib, names = self.cib, self.cib.properties
        cluster = Settings(
            name=sanitize_name(
                self.corosync.first('totem').get('cluster_name')
                or names.peek('cluster-name')
                or 'cluster'
            )
        )
        self.convert_corosync_settings(cluster)
        config = Settings(cluster=cluster)
        two = len(cib.nodes) == 2
        wants = cib.is_fencing_enabled()
        fenced = wants and devices and all(node in levels for node in cib.nodes)
        if names.peek('no-quorum-policy') == 'suicide':
            cluster['on_quorum_loss'] = 'reboot'
            names.take('no-quorum-policy')
        for device in [] if fenced else devices:
            cib.report_not_imported(
                device.at,
                'fencing is used only if every node has it'
                if wants
                else 'Pacemaker did not use it (stonith-enabled)',
            )
        if fenced:
            cluster['takeover'] = 'fence'
            config['fencing'] = Settings(devices=devices)
            if names.take('stonith-action') in ('off', 'poweroff'):
                config['fencing'] = Settings(action='off', devices=devices)
        elif has_movable_services(groups, len(cib.nodes)):
            add_split_brain_protection(config, two)
            cib.report_to_check(
                names.get('stonith-enabled') or cib.conf,
                (
                    'not every node has a fencing device that is imported'
                    if wants
                    else 'Pacemaker ran without fencing'
                )
                + '. Here a watchdog on each node keeps programs from running twice',
            )
        elif two:
            gateway = self.here.default_gateway() if self.here else None
            known = next(
                (
                    gate['addresses']
                    for group in self.groups
                    for unit in group.units
                    for gate in unit.gates
                    if gate['type'] == 'ping'
                ),
                [gateway] if gateway else None,
            )
            cluster['arbiter'] = known[:4] if known else self.addresses.arbiter()
        config['nodes'] = self.make_nodes(levels if fenced else {})
        return config

    def convert_corosync_settings(self, cluster):
        totem, quorum = self.corosync.first('totem'), self.corosync.first('quorum')
        token = totem.get('token')
        if token and re.fullmatch(r'\d{2,6}', token, re.A) and 30 <= int(token) <= 600000:
            cluster['detection_time'] = f'{token}ms'
            self.cib.notes.add(
                self.corosync_file,
                totem.line_of('token'),
                'totem/token',
                'imported as detection_time, which also sets the other times. The default of '
                'Holdfast is 1 s',
                False,
            )
        for device in quorum.all('device'):
            host = device.first(device.get('model', 'net')).get('host', 'its host')
            self.cib.notes.add(
                self.corosync_file,
                device.line,
                'quorum/device',
                f'install Holdfast on {host}, and add it to nodes with witness = true',
                True,
            )

    # ---- unused settings ----

    def report_unused_settings(self):
        cib = self.cib
        for name, pair in cib.properties.items():
            if (
                pair.used
                or name in IGNORED_PROPERTIES
                or EQUIVALENT_VALUES.get(name) == (pair.get('value') or '').lower()
            ):
                pair.used = True
            else:
                cib.report_not_imported(
                    pair, PROPERTY_REASONS.get(name, 'only Pacemaker needs this setting')
                )
        reasons = {
            'acls': 'rights are those of system groups. See RIGHTS in holdfast(8)',
            'alerts': 'use holdfast-notify(7), or notify of a group',
            'utilization': 'groups are not placed by load. Set nodes of each group',
            'failure-timeout': 'use failure_expiry in cluster',
            'allow-migrate': 'live migration is not supported: it is stopped and started',
            'priority': 'groups have no priorities',
            'critical': 'if it fails, its whole group moves. To prevent that, give it a group of '
            'its own',
        }
        stack = [cib.conf]
        while stack:
            node = stack.pop()
            if (
                node.tag
                in (
                    'configuration',
                    'template',
                    'instance_attributes',
                    'meta_attributes',
                    'tags',
                    'tag',
                )
                or node.used
                or (
                    node.tag
                    in (
                        'nodes',
                        'resources',
                        'constraints',
                        'crm_config',
                        'cluster_property_set',
                        'rsc_defaults',
                        'op_defaults',
                        'fencing-topology',
                        'operations',
                    )
                )
            ):
                stack += node.children
            elif node.tag not in ('acls', 'alerts') or node.children:
                key = node.get('name') if node.tag == 'nvpair' else node.tag
                around = node.parent.parent if node.tag == 'nvpair' else None
                other = (
                    'nodes have no attributes here'
                    if around and around.tag == 'node'
                    else 'only Pacemaker needs this setting'
                    if around and around.tag.endswith('_defaults')
                    else 'there is no such setting'
                )
                cib.report_not_imported(node, reasons.get(key, other))


def expand_device_plugs(name, plugs):
    """Returns one entry per outlet. In pcmk_host_map, "1,2" means two power supplies."""
    return [f'{name}:{plug.strip()}' for plug in (plugs or '').split(',') if plug.strip()] or [name]
