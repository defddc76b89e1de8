# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses a Pacemaker CIB into nodes, resources and the constraints between them.

placement.py turns the result into groups.
"""
import datetime
import re

from .agents import (
    MONITOR_OP_REASONS,
    TRUE_VALUES,
    NotImportable,
    convert_promotable_drbd,
    convert_primitive,
    convert_monitor_operations,
    convert_operation_timeouts,
    convert_promotable_operations,
    is_recurring_monitor,
    make_status_command,
    parse_duration,
)
from .constraints import Constraints, Clone, Unit
from .rules import INFINITY, SCORE, add_scores, parse_score
from .target import (
    NAME_MAX,
    RESOURCES_MAX,
    NameMapper,
    ImportRejected,
    parse_unicast_address,
)
from .xmltree import Node

ROLES = {'Stopped', 'Started', 'Master', 'Slave', 'Promoted', 'Unpromoted'}
ORDER_KINDS = {'Optional', 'Mandatory', 'Serialize'}
PACEMAKER_TIMEOUT = '20s'  # of an operation that has none
GONE_IN_4 = {'master', 'rkt', 'lifetime'}  # elements that version 4.0 of the CIB schema has removed
MULTI_PROMOTED_REASON = (
    'a promotable clone must consist of one OCF resource with one promoted instance; two or '
    'more primaries are not supported'
)
UNIQUE_CLONE_REASON = 'globally unique clones are not supported'
NOT_MANAGED = 'a resource is unmanaged in Pacemaker and may still be running'
UNMANAGED_HINT = (
    'unmanaged resources keep running when Pacemaker stops. Make them managed before the '
    'migration, and import again'
)
CONTAINERS = {
    'cib',
    'configuration',
    'resources',
    'constraints',
    'crm_config',
    'cluster_property_set',
    'nodes',
    'alerts',
    'acls',
    'rsc_defaults',
    'op_defaults',
    'tags',
}
RESOURCE_TAGS = ('primitive', 'group', 'clone', 'master', 'bundle')


class Options(dict):
    """The nvpairs of an element, by name. take() marks a value as imported, and peek() does not."""

    def peek(self, name, default=None):
        return (self[name].get('value') or '') if name in self else default

    def take(self, name, default=None):
        if name in self:
            self[name].used = True
        return self.peek(name, default)


class Cib(Constraints):
    def __init__(self, file, root, notes, now=None):
        self.file, self.notes, self.now = file, notes, now or datetime.datetime.now()
        cib = root if root.tag == 'cib' else next(root.within('cib'), None)
        self.conf = cib.find('configuration') if cib else None
        if root.tag == 'configuration':  # the output of cibadmin --query --scope configuration
            cib = self.conf = root
        if not self.conf:
            raise ImportRejected(root.line, 'this CIB has no <configuration> element')
        self.status = cib.find('status')
        schema = re.search(r'-(\d+)', cib.get('validate-with', ''), re.A)
        self.strict = cib.get('validate-with') != 'none'
        self.schema = int(schema.group(1)) if schema else 0
        self.by_id = {
            node.get('id'): node
            for node in self.conf.within(
                *RESOURCE_TAGS,
                'template',
                'instance_attributes',
                'meta_attributes',
                'operations',
                'nvpair',
                'resource_set',
                'rule',
                'tag',
            )
        }
        self.names, self.of, self.units, self.devices = NameMapper(), {}, [], []
        self.followed = set()
        # `watched` maps each node attribute that a ping or ethmonitor resource sets to a pair: the
        # equivalent Holdfast monitor settings, and the resource's XML element.
        self.watched, self.multipliers = {}, {}
        self.lost = set()  # the elements that were reported as not imported
        self.together, self.apart, self.orders, self.count = [], [], [], 0
        self.validate_cib()
        self.properties = self.read_nvpair_sets(
            self.conf.find('crm_config'), 'cluster_property_set'
        )
        # Pacemaker 3.1 has renamed stonith-* to fencing-*.
        for new in [name for name in self.properties if name.startswith('fencing-')]:
            self.properties.setdefault('stonith-' + new[8:], self.properties.pop(new))
        self.defaults = self.read_nvpair_sets(self.conf, 'rsc_defaults', inner='meta_attributes')
        self.op_timeout = parse_duration(
            self.read_nvpair_sets(self.conf, 'op_defaults', inner='meta_attributes').take('timeout')
        )
        if self.schema >= 4:
            self.report_to_check(
                self.conf,
                'an upgrade to Pacemaker 3 silently drops upstart, nagios and rkt resources, '
                'and starts their dependents without them. To check for this, also import a CIB '
                'from before the upgrade: /var/lib/pacemaker/cib/cib-*.raw',
            )
        self.opt_in = self.properties.take('symmetric-cluster', 'true').lower() not in TRUE_VALUES
        self.read_nodes()
        for node in self.children('resources'):
            self.read_resource(node)
        self.read_status()
        for node in self.children('constraints'):
            self.read_constraint(node)
        self.restrict_clones()
        for attribute, (_, node) in self.watched.items():
            if attribute not in self.followed:
                self.report_not_imported(
                    node,
                    'no constraint uses the node attribute that this resource sets. To move a '
                    'group when connectivity fails, add a monitor with controls_placement = true',
                )

    # ---- import report ----

    def element_path(self, node):
        if node.tag in CONTAINERS:
            return node.tag
        parts = []
        while node and node.tag not in CONTAINERS:
            if node.tag == 'operations':
                pass
            elif node.tag == 'nvpair':
                parts.append(node.get('name') or node.get('id') or 'nvpair')
            elif node.tag.endswith('_attributes') or node.tag in (
                'utilization',
                'resource_set',
                'lifetime',
            ):
                parts.append(node.tag)
            else:
                parts.append(f'{node.tag}@{node.get("id") or node.get("name") or ""}')
            if node.tag in RESOURCE_TAGS or node.tag.startswith('rsc_'):
                break
            node = node.parent
        return '/'.join(reversed(parts))

    def add_report_entry(self, node, text, lost):
        node.used = True
        self.notes.add(self.file, node.line, self.element_path(node), text, lost)

    def report_not_imported(self, node, text):
        self.lost.add(node)
        self.add_report_entry(node, text, True)

    def report_to_check(self, node, text):
        self.add_report_entry(node, text, False)

    # ---- parsing ----

    def validate_cib(self):
        """Rejects a CIB that Pacemaker itself would reject."""
        for node in self.conf.within(
            'primitive',
            'master',
            'rkt',
            'lifetime',
            'date_spec',
            'rule',
            'resource_set',
            'rsc_location',
            'rsc_colocation',
            'rsc_order',
        ):
            problem = None
            for name in ('score', 'role', 'rsc-role', 'with-rsc-role', 'kind'):
                value = node.get(name)
                if value is not None and (
                    not SCORE.fullmatch(value)
                    if name == 'score'
                    else value not in (ORDER_KINDS if name == 'kind' else ROLES)
                ):
                    problem = f'{name} = "{value[:40]}" is not valid'
            if (
                node.tag == 'primitive'
                and not node.get('template')
                and not (node.get('class') and node.get('type'))
            ):
                problem = 'class or type is missing'
            if self.schema >= 4 and (
                node.tag in GONE_IN_4
                or node.get('class') in ('nagios', 'upstart')
                or node.get('moon')
            ):
                what = (
                    f'class {node.get("class")}'
                    if node.tag == 'primitive'
                    else 'moon'
                    if node.get('moon')
                    else f'<{node.tag}>'
                )
                schema = (self.conf.parent or self.conf).get('validate-with')
                problem = f'{what} does not exist in {schema}'
            if problem and self.strict:
                raise ImportRejected(
                    node.line,
                    f'{self.element_path(node)}: {problem}. Pacemaker also rejects this file; '
                    'see crm_verify -x FILE',
                )

    def children(self, tag):
        node = self.conf.find(tag)
        return node.children if node else []

    def resolve_id_ref(self, node):
        """Returns the element that the id-ref of `node` refers to, or `node` itself."""
        return self.by_id.get(node.get('id-ref'), node) if node.get('id-ref') else node

    def read_nvpair_sets(self, node, tag, inner=None):
        """Merges the nvpairs of all sets with this tag, highest score first. Sets that contain a
        rule are skipped and reported as not imported."""
        sets = node.all(tag) if node else []
        if inner:
            sets = [child for outer in sets for child in outer.all(inner)]
        found = Options()
        for one in sorted(
            map(self.resolve_id_ref, sets), key=lambda s: -parse_score(s.get('score'))
        ):
            one.used = True
            if one.all('rule'):
                self.report_not_imported(
                    one, 'rule-based settings are not supported, so these values never apply'
                )
                for child in one.within():
                    child.used = True
                continue
            for pair in map(self.resolve_id_ref, one.all('nvpair')):
                found.setdefault(pair.get('name') or '', pair)
        return found

    def read_nodes(self):
        self.nodes, self.attributes = [], {}
        for node in self.children('nodes'):
            node.used = True
            name = node.get('uname') or node.get('id')
            if node.get('type') in ('remote', 'ping') or not name:
                self.report_not_imported(
                    node,
                    'remote nodes are not supported. Install Holdfast on this node and add it '
                    'to "nodes"',
                )
                continue
            own = self.read_nvpair_sets(node, 'instance_attributes')
            self.nodes.append(name)
            self.attributes[name] = {pair: own.peek(pair) for pair in own}
            self.attributes[name].update(
                {'#uname': name, '#id': node.get('id'), '#kind': 'cluster'}
            )
            if own.take('standby', 'false').lower() in TRUE_VALUES:
                self.report_not_imported(
                    own['standby'],
                    'the node will not be in standby in Holdfast. To put it in standby, run: '
                    f'holdfast node standby {name}',
                )
            if own.take('maintenance', 'false').lower() in TRUE_VALUES:
                self.report_not_imported(
                    own['maintenance'],
                    f'{UNMANAGED_HINT}. Groups that run on this node must be started manually',
                )
        if not self.nodes:
            raise ImportRejected(self.conf.line, 'there are no nodes in this CIB')

    def read_resource_nvpairs(self, node, tag):
        """Returns the nvpairs of a resource, with those of its template as defaults."""
        found = self.read_nvpair_sets(node, tag)
        template = self.by_id.get(node.get('template'))
        if template:
            template.used = True
            for name, pair in self.read_nvpair_sets(template, tag).items():
                found.setdefault(name, pair)
        return found

    def read_operations(self, node):
        found = {}
        for owner in (node, self.by_id.get(node.get('template'))):
            for one in owner.all('operations') if owner else []:
                one.used = True
                for operation in self.resolve_id_ref(one).all('op'):
                    key = operation.get('name'), operation.get('interval', '0')
                    found.setdefault(key[0] if key[0] in ('start', 'stop') else key, operation)
        return found

    # ---- resources ----

    def read_resource(self, node):
        node.used = True
        if node.tag == 'template':
            return
        name = node.get('id') or ''
        if node.tag in ('clone', 'master'):
            self.read_clone(node, name)
            return
        unit = Unit(name, node)
        if node.tag == 'bundle':
            unit.missing = (
                'container bundles are not supported. Use type "ocf" with agent heartbeat:podman'
            )
            self.report_not_imported(node, unit.missing)
            for child in node.within('primitive'):
                self.of[child.get('id')] = unit
            self.mark_subtree_used(node)
        elif node.tag == 'group':
            self.read_group(unit, node)
            return
        elif node.tag == 'primitive':
            if self.read_fence_or_ping_resource(node, name):
                return
            self.fill(unit, node, [node])
        else:
            self.report_not_imported(node, 'unknown kind of resource; Holdfast will not run it')
            return
        self.add_unit(unit)

    def read_group(self, unit, node):
        """Imports a Pacemaker group. If a member is disabled, that member and all later ones are
        split off into a second group."""
        members = node.all('primitive')
        roles = [
            self.read_resource_nvpairs(one, 'meta_attributes').peek('target-role', '').lower()
            for one in members
        ]
        split = roles.index('stopped') if 'stopped' in roles else 0
        self.fill(unit, node, members[: split or None])
        self.add_unit(unit)
        if split:
            rest = Unit(members[split].get('id') or '', members[split])
            rest.head, unit.is_partial = unit, True
            self.fill(rest, node, members[split:])
            self.add_unit(rest)
            self.together.append((rest, unit, INFINITY, node))
            self.report_to_check(
                rest.node,
                'this resource is disabled, so it and the resources that follow it are imported as '
                f'a separate group. Resources that depend on {unit.id} must also be started '
                'manually',
            )

    def add_unit(self, unit):
        self.count += len(unit.resources)
        if self.count > 4 * RESOURCES_MAX:
            raise ImportRejected(unit.node.line, f'there are more than {RESOURCES_MAX} resources')
        self.of[unit.id] = unit
        self.units.append(unit)

    def mark_subtree_used(self, node):
        for child in node.within():
            child.used = True

    def read_fence_or_ping_resource(self, node, name):
        """Handles fencing devices, and agents that only set an attribute and are replaced by a
        monitor. Returns False for any other resource.
        """
        kind, agent = self.get_class_and_type(node)
        if kind == 'stonith':
            self.devices.append(node)
            self.of[name] = None
        elif agent in ('ping', 'pingd', 'ethmonitor'):
            options = self.read_resource_nvpairs(node, 'instance_attributes')
            if agent == 'ethmonitor':
                interface = options.take('interface', '')
                keys = {'type': 'link', 'interface': interface}
                attribute = options.take('name') or f'ethmonitor-{interface}'
            else:
                hosts = re.split(r'[\s,]+', options.take('host_list', '').strip())
                keys = {
                    'type': 'ping',
                    'addresses': [host for host in map(parse_unicast_address, hosts) if host][:16],
                }
                attribute = options.take('name') or 'pingd'
                self.multipliers[attribute] = parse_score(options.take('multiplier'), 1)
                if not all(map(parse_unicast_address, hosts)) and any(hosts):
                    self.report_to_check(
                        options['host_list'],
                        'host names are not supported, so only the IP addresses in this list '
                        'are pinged',
                    )
            self.watched[attribute] = keys, node
            self.of[name] = None
            for operation in self.read_operations(node).values():
                if operation.get('name') == 'monitor':
                    self.report_not_imported(
                        operation, 'Holdfast checks connectivity every 5 seconds instead'
                    )
                operation.used = True
        else:
            return False
        return True

    def get_class_and_type(self, node):
        template = self.by_id.get(node.get('template'))
        return [
            node.get(key) or (template.get(key) if template else None) for key in ('class', 'type')
        ]

    def fill(self, unit, node, members, around=None):
        """Adds the importable members to the unit. `around` holds the options of the enclosing
        clone.
        """
        own = (
            self.read_resource_nvpairs(node, 'meta_attributes')
            if node.tag == 'group'
            else Options()
        )
        unit.chained = own.take('ordered', 'true').lower() in TRUE_VALUES
        own.update({name: pair for name, pair in (around or {}).items() if name not in own})
        for member in members:
            member.used = True
            self.of[member.get('id')] = unit
            meta = self.read_resource_nvpairs(member, 'meta_attributes')
            made = self.convert_member(unit, member, meta)
            if made:
                unit.resources.append(made)
            self.read_meta_attributes(unit, member, made, meta, own)
        self.accept_default_meta(own)

    def convert_member(self, unit, member, meta):
        template = self.by_id.get(member.get('template')) or member
        kind, provider, agent = (
            member.get(key) or template.get(key) for key in ('class', 'provider', 'type')
        )
        options = self.read_resource_nvpairs(member, 'instance_attributes')
        name = (
            clone_instance_name(member.get('id') or '', unit.at)
            if unit.at
            else member.get('id') or ''
        )

        def note(node, text, lost):
            self.add_report_entry(node or member, text, lost)

        try:
            if unit.id in self.promotable and not unit.roles:
                made = convert_promotable_drbd(self.names.get(name), options)
                self.report_to_check(
                    member,
                    'DRBD must already be running on both nodes (systemctl enable drbd). The '
                    'fence-peer handler crm-fence-peer requires Pacemaker; to replace it, see '
                    'EXISTING DRBD RESOURCES in holdfast-from-pacemaker(7)',
                )
            else:
                made = convert_primitive(self.names.get(name), kind, provider, agent, options, note)
            if unit.roles and made['type'] != 'ocf':
                raise NotImportable(MULTI_PROMOTED_REASON)
        except NotImportable as error:
            if not error.harmless:
                unit.missing = unit.missing or str(error)
            self.report_not_imported(member, str(error))
            self.mark_subtree_used(member)
            return None
        made.at = member
        if made['name'] != name and not unit.at:
            self.report_to_check(
                member,
                f'renamed to {made["name"]}, because names are limited to 31 ASCII letters, '
                'digits, "_", "-" and "."',
            )
        for option in options.values():
            if not option.used:
                self.report_not_imported(
                    option,
                    f'Holdfast resources of type {made["type"]} have no equivalent parameter, so '
                    'this parameter is ignored',
                )
        operations = self.read_operations(member)
        convert_operation_timeouts(
            made, operations, self.op_timeout, self.is_fencing_enabled(), note
        )
        if unit.roles:
            convert_promotable_operations(made, operations)
        elif made['type'] == 'ocf':
            convert_monitor_operations(made, operations, self.op_timeout)
        if made['type'] == 'ocf' and not any(map(is_recurring_monitor, operations.values())):
            self.report_to_check(
                member,
                'Pacemaker does not monitor this resource, but Holdfast runs the monitor action of '
                'its agent, and recovers the resource if that fails',
            )
        for operation in operations.values():
            if operation.get('name') == 'monitor' and not operation.used:
                self.report_not_imported(operation, MONITOR_OP_REASONS[made['type']])
            elif operation.get('name') not in ('start', 'stop', 'monitor') and not operation.used:
                self.report_not_imported(operation, 'Holdfast never runs this operation')
            operation.used = True
        return made

    def is_fencing_enabled(self):
        return self.properties.peek('stonith-enabled', 'true').lower() in TRUE_VALUES

    def read_meta_attributes(self, unit, member, made, meta, own):
        def get(name, default=None):
            value = meta.take(name, own.take(name, default))
            return self.defaults.take(name, default) if value is default else value

        fallback = self.properties.take('default-resource-stickiness', '0')
        unit.stickiness = add_scores(
            unit.stickiness, parse_score(get('resource-stickiness', fallback))
        )
        priority = parse_score(get('priority'))
        if priority:
            self.report_not_imported(
                next(o['priority'] for o in (meta, own, self.defaults) if 'priority' in o),
                'Holdfast has no group priorities. If not all groups can run, Holdfast may stop '
                'different groups than Pacemaker would',
            )
        unit.priority = max(unit.priority, priority)
        if get('migration-threshold') is not None:
            options = next(o for o in (meta, own, self.defaults) if 'migration-threshold' in o)
            self.convert_migration_threshold(unit, made, options['migration-threshold'])
        if get('target-role', 'Started').lower() in ('stopped', 'slave', 'unpromoted'):
            unit.stopped = 'disabled in Pacemaker (target-role)'
        if get('maintenance', 'false').lower() in TRUE_VALUES or get(
            'is-managed', 'true'
        ).lower() in ('false', 'no', 'off', '0'):
            unit.stopped = unit.stopped or NOT_MANAGED
            self.report_to_check(unit.node, f'{UNMANAGED_HINT}. The group must be started manually')
        self.accept_default_meta(meta)

    def convert_migration_threshold(self, unit, made, pair):
        limit = parse_score(pair.get('value'), INFINITY) or INFINITY
        unit.limit = min(unit.limit, max(limit, 1))
        if limit < 0:
            self.report_not_imported(
                pair,
                'Pacemaker 2.1 treats a negative threshold as 1, and Pacemaker 3 ignores it. '
                'Holdfast restarts a failed resource once on the same node before its group fails '
                'over',
            )
        elif limit == 1:
            self.report_not_imported(
                pair,
                'a failed resource is restarted once on the same node before its group fails over. '
                'Pacemaker moves the resource at the first failure; for that, set restarts = 0 in '
                'the group',
            )
        elif limit > 10:
            self.report_not_imported(
                pair,
                'a failed resource is restarted once, and then its group fails over. For more '
                'restarts, set the key restarts of the group',
            )
        elif made:
            made['start_retries'] = max(limit - 1, made.get('start_retries') or 0)

    def accept_default_meta(self, meta):
        same = {
            'allow-migrate': 'false',
            'multiple-active': 'stop_start',
            'is-managed': 'true',
            'maintenance': 'false',
            'collocated': 'true',
            'interleave': None,
            'notify': None,
            'ordered': 'false',
            'failure-timeout': '0',
            'critical': 'true',
            'globally-unique': 'false',
            'clone-node-max': '1',
            'master-max': '1',
            'promoted-max': '1',
            'master-node-max': '1',
            'promoted-node-max': '1',
            'promotable': None,
            'clone-max': None,
        }
        for name, pair in meta.items():
            if name in same and same[name] in (None, (pair.get('value') or '').lower()):
                pair.used = True

    promotable = frozenset()

    # ---- clones ----

    def read_clone(self, node, name):
        inner = next(iter(node.all('primitive', 'group')), None)
        meta = self.read_resource_nvpairs(node, 'meta_attributes')
        self.accept_default_meta(meta)
        if inner is None:
            self.report_not_imported(node, 'the clone contains no resource')
            return
        inner.used = True
        if inner.tag == 'primitive' and self.read_fence_or_ping_resource(inner, inner.get('id')):
            self.of[name] = None
            return
        members = [inner] if inner.tag == 'primitive' else inner.all('primitive')
        true = ('true', 'yes', 'on', '1')
        promotable = node.tag == 'master' or meta.peek('promotable', 'false').lower() in true
        unit = Unit(name, node)
        if (
            promotable
            and len(members) == 1
            and self.get_class_and_type(members[0])[1] == 'drbd'
            and has_one_promoted(meta)
        ):
            self.promotable = self.promotable | {name}
            self.fill(unit, node, members, meta)
        elif (
            promotable
            and inner.tag == 'primitive'
            and self.get_class_and_type(inner)[0] == 'ocf'
            and has_one_promoted(meta)
        ):
            self.read_promotable_clone(unit, node, inner, meta)
        elif meta.peek('clone-max') == '1' and not promotable:
            self.fill(unit, inner, members, meta)
        elif promotable or meta.peek('globally-unique', 'false').lower() in true:
            unit.missing = MULTI_PROMOTED_REASON if promotable else UNIQUE_CLONE_REASON
            self.report_not_imported(node, unit.missing)
            self.mark_subtree_used(node)
        else:
            self.read_anonymous_clone(node, name, inner, members, meta)
            return
        for one in [inner, *members]:
            self.of[one.get('id')] = unit
        self.add_unit(unit)

    def read_promotable_clone(self, unit, node, inner, meta):
        """Imports a promotable clone. It runs on all nodes of its group, and is promoted where the
        group runs.
        """
        self.promotable = self.promotable | {unit.id}
        unit.roles = True
        self.fill(unit, node, [inner], meta)
        if unit.missing:
            return
        self.report_to_check(
            node,
            "the agent's state in Pacemaker, such as which replicas are stale, is not imported. "
            'Run the cutover only while all replicas are in sync; see PROMOTABLE CLONES in '
            'holdfast-from-pacemaker(7)',
        )
        limit = meta.peek('clone-max', '')
        if re.fullmatch(r'\d{1,3}', limit, re.A) and int(limit) < len(self.nodes):
            self.report_to_check(
                meta['clone-max'],
                'the clone runs on all nodes of its group. Remove the nodes that have no '
                'replica from "nodes"',
            )

    def read_anonymous_clone(self, node, name, inner, members, meta):
        """Imports an anonymous clone as one pinned group per node. Members that are systemd units
        are not imported; the report tells the user to enable them in systemd."""
        clone = Clone(name, node)
        if meta.peek('notify', '').lower() in TRUE_VALUES:
            self.report_not_imported(meta['notify'], 'the agent receives no clone notifications')
        limit = meta.peek('clone-max', '')
        clone.nodes = self.nodes[: int(limit) if re.fullmatch(r'\d{1,3}', limit, re.A) else None]
        if len(clone.nodes) < len(self.nodes):
            self.report_to_check(
                meta['clone-max'],
                'clone instances do not move between nodes in Holdfast, and are imported only for '
                f'these nodes: {", ".join(clone.nodes) or "none"}',
            )
        for one in [node, inner, *members]:
            self.of[one.get('id')] = clone
        units = [
            member
            for member in members
            if self.get_class_and_type(member)[0] in ('systemd', 'service')
        ]
        for member in units:
            unit = convert_primitive(
                'x', 'systemd', None, self.get_class_and_type(member)[1], Options(), None
            )['unit']
            self.report_not_imported(
                member,
                'Holdfast does not start this unit. Enable it on each node of the clone: systemctl '
                f'enable --now {unit}',
            )
            clone.gates.append({'type': 'systemd', 'unit': unit, **self.read_check_times(member)})
            self.mark_subtree_used(member)
        others = [member for member in members if member not in units]
        for at in clone.nodes if others else []:
            unit = Unit(clone_instance_name(name, at), inner, at)
            unit.scores = {other: -INFINITY for other in self.nodes if other != at}
            self.fill(unit, inner, others, meta)
            for one in [inner, *others]:
                self.of[one.get('id')] = clone
            if any(made['type'] in ('disk', 'fip') for made in unit.resources):
                clone.down = 'a disk or address cannot be active on several nodes at once'
                self.report_not_imported(node, clone.down)
                return
            if unit.missing:
                clone.down = unit.missing
            clone.units[at] = unit
            self.add_unit(unit)
            self.of[unit.id] = clone
        for at, made in [(at, one) for at, unit in clone.units.items() for one in unit.resources]:
            try:
                gate = {'type': 'script', 'command': make_status_command(made)}
            except NotImportable as error:
                clone.down = clone.down or f'no health check can detect whether it runs: {error}'
                continue
            # Each instance has its own name.
            clone.gates.append(dict(gate, nodes=[at], **self.read_check_times(made.at)))
        if others and not clone.down:
            self.report_to_check(
                node, 'imported as one group per node. When you add a node, add a group for it'
            )

    def read_check_times(self, member: Node) -> dict[str, str]:
        """Returns the interval and timeout with which Pacemaker monitors a member of a clone."""
        times: dict[str, str] = {}
        convert_monitor_operations(times, self.read_operations(member), self.op_timeout)
        if not times:
            return {}
        return {
            'interval': times['check_interval'],
            'timeout': times.get('check_timeout', PACEMAKER_TIMEOUT),
        }

    # ---- current status ----

    def read_status(self):
        self.usable = set(self.nodes)
        for name in self.nodes:
            if {
                self.attributes[name].get(word, '').lower() for word in ('standby', 'maintenance')
            } & {'on', 'true', 'yes', '1'}:
                self.usable.discard(name)
        states = self.status.all('node_state') if self.status else []
        if states:
            self.usable &= {state.get('uname') for state in states}
        for state in states:
            name = state.get('uname') or next(
                (n for n in self.nodes if self.attributes[n]['#id'] == state.get('id')), None
            )
            if name not in self.attributes:
                continue
            if (
                state.get('crmd') == 'offline'
                or state.get('in_ccm') in ('false', '0')
                or state.get('join') == 'down'
            ):
                self.usable.discard(name)
            for pair in state.within('nvpair'):
                key, value = pair.get('name') or '', pair.get('value') or ''
                failed = re.match(r'fail-count-([^#]+)', key)
                unit = self.of.get(failed.group(1).partition(':')[0]) if failed else None
                if isinstance(unit, Unit):
                    unit.failed_on[name] = add_scores(
                        unit.failed_on.get(name, 0), parse_score(value)
                    )
                elif key in ('standby', 'maintenance', 'shutdown') and value.lower() not in (
                    'off',
                    'false',
                    'no',
                    '0',
                    '',
                ):
                    self.usable.discard(name)
                elif not failed:
                    self.attributes[name].setdefault(key, value)
            for resource in state.within('lrm_resource'):
                unit = self.of.get((resource.get('id') or '').partition(':')[0])
                if isinstance(unit, Unit) and is_active_by_history(
                    resource, unit.id in self.promotable
                ):
                    unit.runs_on.add(name)
                    if self.attributes[name].get('maintenance', '').lower() in TRUE_VALUES:
                        unit.stopped = unit.stopped or NOT_MANAGED
        for name, reason, text in (
            (
                'stop-all-resources',
                'all resources were stopped (stop-all-resources)',
                'all groups must be started manually',
            ),
            (
                'maintenance-mode',
                NOT_MANAGED,
                f'{UNMANAGED_HINT}. All groups must be started manually',
            ),
        ):
            if self.properties.peek(name, 'false').lower() in TRUE_VALUES:
                self.report_to_check(self.properties[name], text)
                for unit in self.units:
                    unit.stopped = unit.stopped or reason


def has_one_promoted(meta):
    return meta.peek('globally-unique', 'false').lower() not in TRUE_VALUES and all(
        meta.peek(name, '1') == '1' for name in ('promoted-max', 'master-max', 'clone-node-max')
    )


def clone_instance_name(name, node):
    """Returns the name of a clone instance, shortening `name` so that the node name is not cut
    off."""
    return f'{name[:max(NAME_MAX - 1 - len(node), 8)]}-{node}'


def is_active_by_history(resource, promoted):
    """Derives from the operation history whether the resource runs on this node or, with
    `promoted`, whether it is promoted there.
    """
    state = False
    for operation in sorted(
        resource.all('lrm_rsc_op'),
        key=lambda o: int(o.get('call-id') or 0)
        if re.fullmatch(r'\d{1,9}', o.get('call-id') or '', re.A)
        else -1,
    ):
        name, code = operation.get('operation'), operation.get('rc-code')
        if name in ('stop', 'migrate_to') and code == '0':
            state = False
        elif name == 'demote' and code == '0':
            state = not promoted
        elif name == 'promote' and code == '0':
            state = True
        elif name in ('start', 'migrate_from') and code == '0':
            state = not promoted
        elif name == 'monitor' and code in ('0', '7', '8'):
            state = code == '8' or (code == '0' and not promoted)
    return state
