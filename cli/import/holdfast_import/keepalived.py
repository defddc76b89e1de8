# SPDX-License-Identifier: GPL-3.0-or-later
"""Converts the keepalived.conf files of all nodes. Each VRRP instance or sync group becomes a
group.
"""
import collections
import os
import re

from .election import OWNER_PRIORITY, Candidate, Router, find_differences
from .keepalivedconf import EXTRA_BRACE, MISSING_BRACE, names_in_path
from .virtualmac import convert_virtual_mac, report_virtual_mac_lines
from .vrrpscripts import NOTIFY_KEYWORDS, controls_keepalived, format_role_cases, select_by_node
from .tiebreakers import PlaceholderAddresses
from .target import (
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

TWO_MASTERS = (
    'With this configuration, keepalived can elect two masters. Correct it and import again'
)
CHECK_USER = 'keepalived_script'  # keepalived's default for script_user, if this user exists
# A tracked check on one node. `weight` is None if keepalived ignores the check's result.
Check = collections.namedtuple('Check', 'name line settings definition weight')
ADDRESS_FLAGS = set('home -nodad nodad mngtmpaddr noprefixroute autojoin no_track use_vmac'.split())
ROUTE_KEYWORDS = {
    'routes': {'via', 'src', 'dev', 'table', 'metric', 'mtu'},
    'rules': {'from', 'to', 'iif', 'fwmark', 'table', 'priority', 'suppress_prefixlength'},
}
ROUTE_ALIASES = {
    'routes': {'gw': 'via', 'oif': 'dev', 'priority': 'metric', 'preference': 'metric'},
    'rules': {'lookup': 'table', 'dev': 'iif', 'preference': 'priority', 'pref': 'priority'},
}
# The report entries for the causes that election.find_differences() returns.
ELECTION_DIFFERENCES = {
    'preemption': (
        'only some nodes have nopreempt, but Holdfast uses one failback setting for all nodes: {}'
    ),
    'clamping': 'keepalived limits weighted priorities to 1..254, and Holdfast does not: {}',
    'sync': 'the instances of this sync group differ in their priorities or weights: {}',
    'tie': (
        '{}. keepalived then elects the node that starts first or has the highest IP address, '
        'whereas Holdfast uses the order of "nodes"'
    ),
}
SYMLINK_ADVICE = (
    '. keepalived 2.3 and later ignore this script because its path contains a symbolic link, but '
    'Holdfast runs the script'
)
TRACK_KEYWORDS = 'track_script', 'track_interface', 'track_process'

NO_FILE = (
    "there is no such file. Copy the node's whole /etc/keepalived directory, and import "
    'keepalived.conf from the copied directory'
)

# The reasons for not importing a line, by its keyword or that of the nearest enclosing block.
REASONS = {
    'authentication': (
        "Holdfast authenticates heartbeats with the cluster key instead. See 'holdfast keygen'"
    ),
    'advert_int': (
        'Holdfast uses detection_time instead, which defaults to 1 s with an arbiter (a ping '
        'target) and to 250 ms without'
    ),
    'preempt_delay': (
        'the group fails back without delay once the preferred node is healthy. To delay the '
        'failback, set failback_delay in the group'
    ),
    'use_ipvlan': (
        "addresses are added directly to the interface. Remove use_ipvlan before 'holdfast "
        "cutover'"
    ),
    'virtual_server': (
        'load balancing (LVS) is not supported. Continue to run keepalived for LVS only (without '
        'vrrp_instance), or use HAProxy or ldirectord'
    ),
    'virtual_server_group': 'load balancing (LVS) is not supported',
    'lvs_sync_daemon': 'load balancing (LVS) is not supported',
    'smtp_alert': 'for email alerts, set cluster.alert_mail. See holdfast-notify(7)',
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
        'tracked files are not supported. Use a monitor of type "script" that reads the file'
    ),
    'vrrp_track_file': (
        'tracked files are not supported. Use a monitor of type "script" that reads the file'
    ),
    'track_bfd': 'BFD is not supported. Use a monitor of type "ping"',
    'bfd_instance': 'BFD is not supported. Use a monitor of type "ping"',
    **dict.fromkeys(
        'notify_stop notify_deleted notify_master_rx_lower_pri notify_fifo_script '
        'vrrp_notify_fifo_script lvs_notify_fifo_script startup_script shutdown_script'.split(),
        'Holdfast does not run this program. Call it from the "notify" program of the group or '
        'from a systemd unit',
    ),
    **dict.fromkeys(
        ('notify_fifo', 'vrrp_notify_fifo'),
        'state changes are no longer written to this FIFO. Use the "notify" program of the group',
    ),
    **dict.fromkeys(
        ('garp_master_delay', 'garp_master_repeat'),
        'Holdfast sends gratuitous ARP for two minutes after a move, and then at the interval set '
        'by "refresh"',
    ),
    **dict.fromkeys(
        ('vrrp_strict', 'no_accept'), 'the node always accepts packets for its floating IPs'
    ),
    'dont_track_primary': 'the group moves when its link fails, unless you set link_timeout = 0',
    'enable_traps': 'for SNMP traps, set cluster.alert_snmp. See holdfast-notify(7)',
    'include': NO_FILE,
    'net_namespace': "addresses are added in the node's default network namespace",
    'global_defs': 'Holdfast has no equivalent, so this setting no longer applies',
    'vrrp_script': 'Holdfast has no equivalent monitor setting, so the check runs without it',
    'vrrp_track_process': (
        'Holdfast has no equivalent monitor setting, so the check runs without it'
    ),
    'vrrp_sync_group': 'Holdfast has no equivalent group setting, so this setting is ignored',
    'vrrp_instance': 'Holdfast has no equivalent group setting, so this setting is ignored',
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
        'vrrp_skip_check_adv_addr',
    },
    'vrrp_instance': {
        'virtual_router_id',
        'nopreempt',
        'mcast_src_ip',
        'unicast_src_ip',
        'unicast_peer',
        'accept',
        'version',
        'debug',
        'native_ipv6',
    },
    'vrrp_sync_group': {'sync_group_tracking_weight', 'global_tracking'},
}


def parse_clamped_int(text, low, high, default):
    return (
        min(max(int(text), low), high) if re.fullmatch(r'-?\d{1,9}', text or '', re.A) else default
    )


def parse_int_in_range(text, low, high, default):
    """Returns the default for a number outside the range, as keepalived does for some settings."""
    number = parse_clamped_int(text, low - 1, high + 1, default)
    return number if low <= number <= high else default


class Instance:
    """A vrrp_instance in the file of one node."""

    def __init__(self, line, version):
        self.line, self.name = line, line.words[1] if len(line.words) > 1 else ''
        self.id = line.value('virtual_router_id', '')
        self.interface = line.value('interface', '')
        self.version = line.value('version', version)
        self.priority = parse_int_in_range(line.value('priority'), 1, OWNER_PRIORITY, 100)
        self.state = line.value('state', 'BACKUP')
        self.preempts = (
            not line.first('nopreempt') or self.state == 'MASTER' or self.priority == OWNER_PRIORITY
        )
        self.checks = {}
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
        self.names, self.monitor_names = NameMapper(), NameMapper()
        self.monitors, self.monitored = [], []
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
        self.report_unbalanced_braces()
        if not any(self.instances):
            raise ImportRejected(
                1, 'there is no vrrp_instance, so there are no addresses to import', self.files[0]
            )

    def report_unbalanced_braces(self):
        for root, instances in zip(self.roots, self.instances):
            for line in root.all(MISSING_BRACE, EXTRA_BRACE):
                if line.key == EXTRA_BRACE:
                    text = 'this closing brace has no matching opening brace and is ignored'
                elif any(instance.addresses for instance in instances):
                    text = 'this block is not closed, so it extends to the end of the file'
                else:
                    raise ImportRejected(line.number, 'this block is not closed', line.file)
                self.add_report_entry(line, f'{text}. Check that the file is complete', False)

    def global_setting(self, i, key):
        """Returns the arguments of a keyword in the global_defs of node `i`."""
        lines = [block.first(key) for block in self.roots[i].all('global_defs')]
        return next((line.words[1:] for line in reversed(lines) if line), [])

    def script_account(self, i):
        """Returns [user] or [user, group] for scripts that do not name their own account."""
        default = CHECK_USER if self.here and self.here.has_user(CHECK_USER) else 'root'
        return self.global_setting(i, 'script_user')[:2] or [default]

    def add_report_entry(self, line, text, lost):
        line.used = True
        parts, at = [], line
        while at and at.words:
            parts.append('@'.join(at.words[:2]) if at.block is not None else at.words[0])
            at = at.parent
        self.notes.add(line.file, line.number, '/'.join(reversed(parts)), text, lost)

    def report_not_imported(self, settings, text):
        self.add_report_entry(settings.at or self.instances[0][0].line, text, True)

    def report_to_check(self, settings: Settings, text: str) -> None:
        self.add_report_entry(settings.at or self.instances[0][0].line, text, False)

    # ---- nodes ----

    def choose_node_names(self, files):
        """Returns the node names, and records in `guessed` those that the user must confirm."""
        given = [name for _, name, _ in files]
        ids = [''.join(self.global_setting(i, 'router_id')[:1]) for i in range(len(files))]
        directories, bases = zip(*map(names_in_path, self.files))
        local = [self.here.local_host_name()] if self.here else []
        numbered = [f'node{i + 1}' for i in range(len(files))]
        for source in (local, directories if len(set(directories)) > 1 else [], ids, bases):
            names = [a or b for a, b in zip(given, source)]
            shared_file = source is bases and len(set(bases)) < len(files)
            if all(names) and len(set(map(sanitize_name, names))) == len(files) and not shared_file:
                break
        else:
            names = [a or b for a, b in zip(given, numbered)]
        self.certain = bool(local) or all(given)
        self.guessed = [
            len(files) > 1 and name not in (given[i], directories[i]) and ids[i] != bases[i]
            for i, name in enumerate(names)
        ]
        return list(map(NameMapper().get, names))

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
            unsure = Commented(name, "must be the node's host name", todo=self.guessed[i])
            node = Settings(name=name if self.certain else unsure)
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
        """Pairs up the vrrp_instance blocks that describe the same virtual router on different
        nodes. Returns [{node: Instance}]. Rejects configurations with which keepalived itself can
        elect two masters."""
        found = []
        for i, instances in enumerate(self.instances):
            unmatched = list(instances)
            # The same virtual router ID can be used on several networks, so it does not identify an
            # instance. Also match by shared address, then by interface, then by name.
            for same in (
                lambda a, b: {one[0] for one in a.addresses} & {one[0] for one in b.addresses},
                lambda a, b: a.interface == b.interface,
                lambda a, b: a.name == b.name,
            ):
                for one in found:
                    first = next(iter(one.values()))
                    for instance in list(unmatched):
                        if i not in one and first.key() == instance.key() and same(first, instance):
                            self.compare(first, instance)
                            one[i] = instance
                            unmatched.remove(instance)
            found += [{i: instance} for instance in unmatched]
        self.reject_duplicate_addresses(found)
        for one in found:
            if len(one) == 1 < len(self.nodes):
                ((i, instance),) = one.items()
                text = f'only {self.nodes[i]} has this instance, so its addresses cannot fail over'
                self.add_report_entry(instance.line, text, False)
        return found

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
                f'vrrp_instance {b.name[:40]}: its addresses are not the same {where} (present in '
                f'only one definition: {", ".join(sorted(mine ^ its)[:5])}). {TWO_MASTERS}',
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
                f'vrrp_instance {b.name[:40]}: its transport (unicast_peer or multicast) is not '
                f'the same {where}. {TWO_MASTERS}',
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
            name, line = next(
                (sync[other.name] for other in one.values() if other.name in sync),
                (instance.name, None),
            )
            name = name or f'vrrp{instance.id}'
            while name in groups and not (line and groups[name][0]):
                name += '_'  # unrelated instances with the same name stay independent
            groups.setdefault(name, (line, []))[1].append(one)
        made = [self.make_group(name, line, members) for name, (line, members) in groups.items()]
        if len(made) > GROUPS_MAX or sum(len(group['resources']) for group in made) > RESOURCES_MAX:
            raise ImportRejected(
                1, f'there are more than {GROUPS_MAX} groups or {RESOURCES_MAX} addresses'
            )
        for group in made:
            self.drop_redundant_priorities(group)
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
        if len(self.nodes) > 2:
            self.add_report_entry(
                self.instances[0][0].line,
                f'Holdfast serves the addresses only while {len(self.nodes) // 2 + 1} of the '
                f'{len(self.nodes)} nodes reach each other, whereas keepalived serves them from '
                'any one node',
                False,
            )
        self.report_unused_settings()
        return Settings(
            cluster=cluster, nodes=self.make_nodes(), groups=made, monitors=self.monitors
        )

    def sync_blocks(self, i, instance):
        """Returns the sync groups of node `i` that contain the instance."""
        return [
            sync
            for sync in self.roots[i].all('vrrp_sync_group')
            if any(
                instance.name in line.words
                for block in sync.all('group')
                for line in block.block or []
            )
        ]

    def make_group(self, name, sync, members):
        first = members[0]
        routers = [{i: self.make_router(i, one[i]) for i in one} for one in members]
        ranks = {i: Candidate([its[i] for its in routers if i in its]) for i in first}
        scores = {i: ranks[i].merged.score() for i in first}
        order = sorted(first, key=lambda i: (-scores[i], first[i].state != 'MASTER', i))
        group = Settings(name=self.names.get(name), at=first[order[0]].line)
        group['nodes'] = [self.nodes[i] for i in order]
        group['priorities'] = [f'{self.nodes[i]}:{scores[i]}' for i in order]
        self.convert_election(group, sync, members, [ranks[i] for i in order])
        notify = self.convert_notify_scripts(order, members)
        if notify:
            group['notify'] = notify
        group['resources'] = [fip for one in members for fip in self.convert_virtual_addresses(one)]
        for one in members:
            if sync and (
                set(one) != set(first) or not all(self.sync_blocks(*x) for x in one.items())
            ):
                self.add_report_entry(
                    sync,
                    'the sync group differs between nodes. In Holdfast, all of its addresses move '
                    f'together between {", ".join(group["nodes"])}',
                    False,
                )
            self.convert_tracked_checks(group, one, ranks)
        return group

    def drop_redundant_priorities(self, group):
        """Removes the priorities if the node list has the same effect. Without priorities, Holdfast
        also avoids a node on which a monitor of another group fails (G5, G9)."""
        distinct = {text.rpartition(':')[2] for text in group['priorities']}
        needed = 'failback' in group and len(distinct) < len(group['nodes'])
        needed |= any(one['target'] != group['name'] or 'weight' in one for one in self.monitors)
        if not needed or len(group['nodes']) == 1:
            del group['priorities']

    def make_router(self, i, instance):
        """Reads the checks that the instance tracks on node `i`, and returns a Router with the
        instance's priority, preemption mode and check weights."""
        syncs = self.sync_blocks(i, instance)
        for owner in [instance.line, *syncs]:
            seen = set()
            for block in owner.all(*TRACK_KEYWORDS):
                block.used, block.unread = True, block.words[1:]
                for line in block.block or []:
                    settings, definition, weight = self.resolve_tracked_check(i, line, block.key)
                    name = line.key if definition else f'link-{line.key}'
                    earlier = instance.checks.get((block.key, name))
                    # keepalived uses the first entry of a block. The entry of a sync group replaces
                    # that of the instance, unless the instance tracks the check without a weight.
                    if settings and (block.key, name) not in seen:
                        seen.add((block.key, name))
                        weight = weight and self.effective_weight(i, instance, line, weight)
                        if not earlier or earlier.weight != 0:
                            check = Check(name, line, settings, definition, weight)
                            instance.checks[block.key, name] = check
        weights = {check.name: check.weight for check in instance.checks.values() if check.weight}
        return Router(self.nodes[i], instance.priority, instance.preempts, weights)

    def effective_weight(self, i, instance, line, weight):
        """Returns the weight that keepalived 2.2.7 gives to a weighted check: 0 if a failure puts
        the instance into the FAULT state, or None if the check has no effect."""
        kind, syncs = line.parent.key, self.sync_blocks(i, instance)
        weighted = all(sync.all('sync_group_tracking_weight', 'global_tracking') for sync in syncs)
        if line.parent.parent.key == 'vrrp_sync_group':
            members = [one for one in self.instances[i] if self.sync_blocks(i, one) == syncs]
            reason = any(one.priority == OWNER_PRIORITY for one in members) and 'at priority 255'
        elif kind == 'track_interface' and line.key == instance.interface:
            reason = "for the instance's own interface"
        elif instance.priority == OWNER_PRIORITY or (kind == 'track_script' and not weighted):
            return None
        else:
            # See tests/findings/keepalived-applies-ignored-weight.sh.
            if kind == 'track_interface' and not weighted:
                text = (
                    'keepalived logs that this weight is ignored in a sync group, but actually '
                    'applies it'
                )
                self.add_report_entry(line, f'{text}. Holdfast applies it too', False)
            return weight
        if not reason:
            return weight
        text = f'keepalived ignores this weight {reason}, so any failure moves the addresses'
        self.add_report_entry(line, f'{text}. Holdfast does the same', False)
        return 0

    def convert_election(self, group, sync, members, candidates):
        """Chooses the failback mode, and reports the states in which keepalived and Holdfast choose
        different nodes. `candidates` is in the order of the group's node list."""
        instances = [instance for one in members for instance in one.values()]
        for instance in instances:
            if instance.preempts and instance.line.first('nopreempt'):
                text = 'keepalived ignores nopreempt with state MASTER or priority 255'
                self.add_report_entry(instance.line.first('nopreempt'), text, False)
        manual, auto = (find_differences(candidates, failback) for failback in (False, True))
        found = manual
        if manual != auto and (
            'preemption' not in auto or ('preemption' in manual and candidates[0].preempts)
        ):
            group['failback'], found = 'auto', auto
        weighted = [c.line for one in instances for c in one.checks.values() if c.weight]
        lines = {
            'preemption': [one.line.first('nopreempt') for one in instances if not one.preempts],
            'clamping': weighted,
            'sync': [sync],
            'tie': [group.at.first('priority')],
        }
        for cause, example in found.items():
            line = next(filter(None, lines[cause]), group.at)
            self.add_report_entry(line, ELECTION_DIFFERENCES[cause].format(example), False)

    def read_refresh_interval(self, one):
        """Returns the shortest interval at which a node repeats its announcements, or 0."""
        intervals = []
        for i, instance in one.items():
            default = next(iter(self.global_setting(i, 'vrrp_garp_master_refresh')), None)
            text = instance.line.value('garp_master_refresh', default)
            intervals.append(parse_clamped_int(text, 0, 86400, 0))
        return min(filter(None, intervals), default=0)

    def convert_virtual_addresses(self, one):
        """Returns the floating IP resources of an instance. Each virtual route or rule is attached
        to the first floating IP of the same address family."""
        made, best = [], next(iter(one.values()))
        count = len(best.addresses) + len(best.more)
        refresh = self.read_refresh_interval(one)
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
            if refresh:
                fip['refresh'] = format_config_duration(refresh)
            convert_virtual_mac(one.values(), fip, address, self.add_report_entry)
            made.append(fip)
        self.report_node_differences(
            [{entry[:2]: entry[3] for entry in x.addresses + x.more} for x in one.values()]
        )
        for instance in one.values():
            report_virtual_mac_lines(instance, self.add_report_entry)
            for *_, line in instance.addresses + instance.more:
                self.report_address_options(line)
        for kind in ROUTE_KEYWORDS:
            self.convert_routes(one, kind, made)
        return made

    def report_node_differences(self, entries):
        """Reports entries that only some nodes have, because Holdfast applies the first node's
        entries to all nodes. `entries` has one {value: line} per node."""
        for own in entries:
            for value, line in own.items():
                line.used = True
                if value not in entries[0]:
                    text = (
                        'this entry is missing from the configuration of the first node, so '
                        'Holdfast does not add it on any node'
                    )
                    self.add_report_entry(line, text, True)
                elif not all(value in other for other in entries):
                    text = (
                        'only some nodes have this entry, but Holdfast adds it on whichever node '
                        'is active'
                    )
                    self.add_report_entry(line, text, False)

    def report_address_options(self, line):
        words = iter(line.words[1:])
        for word in words:
            option = word if word in ADDRESS_FLAGS else f'{word} {next(words, "")}'.strip()
            if word not in ('dev', 'use_vmac') and option != 'scope global':
                self.add_report_entry(line, f'the address is added without "{option}"', True)

    def convert_routes(self, one, kind, fips):
        entries = []
        for instance in one.values():
            entries.append({})
            for block in instance.line.all(f'virtual_{kind}'):
                block.used, block.unread = True, block.words[1:]
                entries[-1].update({tuple(line.words): line for line in block.block or []})
        self.report_node_differences(entries)
        for line in entries[0].values():
            text, dropped = convert_route_or_rule(line.words, kind)
            six = ':' in ' '.join(line.words) or bool({'inet6', 'default6'} & set(line.words))
            fip = next((fip for fip in fips if (':' in fip['address']) == six), None)
            if not text or not fip:
                self.add_report_entry(
                    line,
                    'the group starts without this entry, because its syntax or address family is '
                    'not supported. See ROUTES OF FLOATING IPS in holdfast.conf(5)',
                    True,
                )
                continue
            fip[kind] = fip.get(kind, []) + [text]
            if dropped:
                self.add_report_entry(
                    line,
                    f'imported without "{" ".join(dropped)}": Holdfast always uses routing '
                    'protocol number 72 and the default scope, and restores the entry if it is '
                    'deleted',
                    False,
                )

    # ---- checks and notify programs ----

    def convert_tracked_checks(self, group, one, ranks):
        """Converts tracked checks to monitors, each restricted to the nodes that track the check.
        `ranks` has the Candidate of each node."""
        found = {}
        for i, instance in one.items():
            for check in instance.checks.values():
                weight = check.weight and (ranks[i].weights[check.name] if i in ranks else None)
                key = check.name, repr(check.settings), weight and abs(weight)
                found.setdefault(key, (check, []))[1].append(i)
        for (_, _, weight), (check, nodes) in found.items():
            if 'command' in check.settings and weight is not None:
                self.warn_about_check_script(check.definition.first('script'), nodes)
            if weight is None:
                self.add_report_entry(
                    check.line,
                    'Holdfast does not run this check, because keepalived ignores its result. This '
                    'applies to weighted checks at priority 255, and to weighted scripts in a sync '
                    'group without sync_group_tracking_weight',
                    True,
                )
            else:
                self.add_check_monitor(group, check, weight, nodes)

    def add_check_monitor(self, group, check, weight, nodes):
        own = [self.nodes[i] for i in sorted(nodes)]
        key = check.name, check.settings, group['name'], weight
        # All instances of a sync group share its checks.
        own = [node for node in own if (key, node) not in self.monitored]
        if not own:
            return
        self.monitored += [(key, node) for node in own]
        made, name = Settings(check.settings), check.name
        taken = {monitor['name'] for monitor in self.monitors}
        name = next(
            new
            for new in map(
                self.monitor_names.get,
                [name, f'{name}-{group["name"]}', *(f'{name}-{i}' for i in range(2, 999))],
            )
            if new not in taken
        )
        monitor = Settings(name=name, type=made.pop('type'), at=check.line, **made)
        if len(own) < len(group['nodes']):
            monitor['nodes'] = own
        monitor.update(target=group['name'], controls_placement='prefer' if weight else True)
        if weight:
            monitor['weight'] = weight
        self.monitors.append(monitor)

    def resolve_tracked_check(self, i, line, kind):
        """Returns (monitor settings or None, the block that defines the check, its weight)."""
        definition, default, options, line.used = None, None, line.words[1:], True
        if kind == 'track_interface':
            made = Settings(type='link', interface=line.key, interval='500ms', timeout='1s')
        else:
            root, script = self.roots[i], kind == 'track_script'
            tag = 'vrrp_script' if script else 'vrrp_track_process'
            definition = next((one for one in root.all(tag) if one.words[1:2] == [line.key]), None)
            if not definition or root.block.index(definition) > root.block.index(
                line.parent.parent
            ):
                self.add_report_entry(
                    line,
                    f'{tag} "{line.key[:60]}" is not defined before this line, so keepalived '
                    'ignores the check, and so does Holdfast',
                    True,
                )
                return None, None, 0
            definition.used = True
            made = (
                self.convert_vrrp_script(i, definition)
                if script
                else self.convert_track_process(definition)
            )
            default = definition.first('weight')
            if default and 'weight' not in options:
                options = default.words + options
            elif default:
                options = options + default.words[2:]
        if 'reverse' in options and 'noreverse' not in options:
            self.add_report_entry(
                line,
                'reversed checks are not supported, so this check no longer affects placement. Use '
                'a script that inverts the result',
                True,
            )
            return None, None, 0
        weight = dict(zip(options, options[1:])).get('weight')
        line.unread = [w for w in options if w not in ('weight', weight, 'reverse', 'noreverse')]
        # keepalived ignores a weight that is out of range, and reduces 254 to 253.
        fallback = parse_int_in_range(default and default.rest(), -254, 254, 0)
        number = parse_int_in_range(weight, -254, 254, fallback)
        if weight and parse_clamped_int(weight, -255, 255, None) != number:
            text = f'the weight is not a number from -253 to 253, so {number} is used instead'
            self.add_report_entry(line, text, False)
        return made, definition, min(max(number, -253), 253)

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

    def convert_vrrp_script(self, i, definition):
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
        own = definition.first('user')
        user, *group = (own.words[1:3] if own else []) or self.script_account(i)
        if user != 'root':
            made['user'] = user
        if group not in ([], [user]):
            text = f'the check runs with the Unix groups of user {user}, not with group {group[0]}'
            self.add_report_entry(own or line, text, False)
        if len(line.words) > 2:
            text = (
                'the arguments of this script are not quoted. Holdfast passes them to the script, '
                'whereas keepalived may have ignored them'
            )
            self.add_report_entry(line, text, False)
        return self.convert_check_timing(definition, made)

    def inspect_script(self, i, line, has_user):
        """Warns about a script that controls keepalived, and returns further advice as text."""
        found = controls_keepalived(line.rest(), os.path.dirname(self.files[i]))
        if found:
            self.add_report_entry(
                line,
                f'on {self.nodes[i]}, this script refers to keepalived. Stopping keepalived no '
                'longer moves the addresses: use a check that exits with a non-zero status and has '
                'controls_placement = true',
                False,
            )
        advice = '. Make sure that it does not start or stop keepalived' if found is None else ''
        if not (has_user or self.here or self.global_setting(i, 'script_user')):
            advice += f'. It runs as root, even if the user {CHECK_USER} exists'
        return advice

    def warn_about_check_script(self, line, nodes):
        advice = [self.inspect_script(i, line, line.parent.all('user')) for i in nodes]
        text = line.rest()
        said = (
            'test this check on each node before the cutover, because the group moves if the check '
            'fails'
        )
        if re.match(r'/(bin|sbin|lib)/', text):
            said += SYMLINK_ADVICE
        if 'pidof' in text:
            said += '. pidof always fails under keepalived 2.2, but works under Holdfast'
        self.add_report_entry(line, said + advice[0], False)

    def convert_track_process(self, definition):
        line = definition.first('process')
        if (
            not line
            or len(line.words) != 2
            or (len(line.words[1]) > 15 and not line.words[1].startswith('/'))
        ):
            self.add_report_entry(
                line or definition,
                'the process is not monitored. Specify the process without arguments, and use its '
                'full path if the name is longer than 15 bytes',
                True,
            )
            return None
        made = Settings(type='process', process=line.words[1], interval='1s', timeout='1s')
        if definition.value('quorum'):
            made['minimum'] = parse_clamped_int(definition.value('quorum'), 1, 100000, 1)
        return made

    def convert_notify_scripts(self, nodes, members):
        """Combines the notify scripts of all nodes and roles into one command."""
        priorities, cases, reported = {}, {}, {}
        for i in nodes:
            instances = [one[i] for one in members if i in one]
            blocks = [one.line for one in instances] + self.sync_blocks(i, instances[0])
            lines = [
                (number, line)
                for number, block in enumerate(blocks)
                for key in NOTIFY_KEYWORDS
                for line in block.all(key)[:1]  # keepalived ignores a second script
                if line.rest().strip() and is_valid_config_text(line.rest())
            ]
            cases[self.nodes[i]] = format_role_cases(lines, self.script_account(i))
            priorities[self.nodes[i]] = ' '.join(
                f'p{number}={one.priority}'
                for number, one in enumerate(instances)
                if one.line.all('notify')
            )
            for _, line in lines:
                line.used, line.unread = True, line.words[4:]
                advice = self.inspect_script(i, line, line.words[2:])
                reported.setdefault(line_identity(line), (line, advice))
        if not reported:
            return None
        text = '; '.join(filter(None, map(select_by_node, (priorities, cases))))
        for line, advice in reported.values():
            if line.key == 'notify':
                advice += (
                    '. The script is never called with the state STOP, and its priority argument '
                    'does not include tracking weights'
                )
            if re.match(r'/(bin|sbin|lib)/', line.rest()):
                advice += SYMLINK_ADVICE
            if '$HOLDFAST_NODE' in text:
                advice += '. If you rename a node, also rename it in "notify"'
            self.add_report_entry(
                line,
                'imported into the notify program of the group. Failovers do not wait for this '
                'script. If it starts a service, define that service as a resource '
                f'instead{advice}',
                False,
            )
        return ['/bin/sh', '-c', text]

    # ---- unused settings ----

    def report_unused_settings(self):
        """Reports every line and argument that the conversion has not consumed."""
        stack, reported = [line for root in self.roots for line in root.block][::-1], set()
        while stack:
            line = stack.pop()
            if line.key in IGNORED_KEYWORDS.get(line.parent.key, ()) and not line.unread:
                continue
            text = None
            if line.used or line.key == 'global_defs':
                stack += (line.block or [])[::-1]
                if line.unread:
                    text = f'the extra arguments "{" ".join(line.unread)[:60]}" are ignored'
            else:
                text = explain_unused_line(line)
            # Identical lines of several nodes are reported only once.
            if text and line_identity(line) not in reported:
                reported.add(line_identity(line))
                self.add_report_entry(line, text, True)


def explain_unused_line(line):
    if line.key in ('vrrp_instance', 'vrrp_sync_group', 'vrrp_script') and line.parent.words:
        return 'this whole block is ignored, because it is inside another block. Check the braces'
    if line.key in ('vrrp_script', 'vrrp_track_process'):
        return 'this check does not run, because no vrrp_instance defined after it refers to it'
    if line.key in NOTIFY_KEYWORDS:
        return 'this script does not run, because the line is empty, repeated or misplaced'
    while line.parent and line.key not in REASONS:
        line = line.parent
    return REASONS.get(line.key, REASONS['global_defs'])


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
        tuple(line.parent.parent.words) if line.parent.parent else (),
        tuple(tuple(one.words) for one in walk_lines(line)) if line.block else (),
    )


def convert_route_or_rule(words, kind):
    """Converts a virtual route or rule. Returns (text, dropped): the entry in holdfast.conf(5)
    syntax, or None if unsupported, and the options left out because they do not affect routing."""
    head, options, flags, dropped, words = [], {}, [], [], iter(words)
    for word in words:
        word = ROUTE_ALIASES[kind].get(word, word)
        if word in ROUTE_KEYWORDS[kind]:
            options[word] = next(words, '')
        elif word in ('protocol', 'proto', 'scope'):
            dropped += [word, next(words, '')]
        elif word == 'no_track':
            dropped.append(word)
        elif word == 'onlink':
            flags.append(word)
        elif word not in ('to', 'inet', 'inet6', 'unicast'):
            head.append('default' if word == 'default6' else word)
    if len(head) != (kind == 'routes'):
        return None, []
    # In Holdfast, `src` and `from` default to the floating IP. Set them explicitly to keep
    # keepalived's behaviour.
    options.setdefault(*(('src', 'none') if kind == 'routes' else ('from', 'all')))
    return ' '.join([*head, *map(' '.join, options.items()), *flags]), dropped
