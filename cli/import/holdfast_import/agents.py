# SPDX-License-Identifier: GPL-3.0-or-later
"""Converts Pacemaker primitives to Holdfast resources, or gives the reason why that is impossible.
"""
import ipaddress
import math
import re

from .target import (
    Settings,
    parse_unicast_address,
    sanitize_name,
    is_valid_config_text,
    format_config_duration,
)

TRUE_VALUES = ('on', 'true', 'yes', 'y', '1')
CLUSTER_FS_REASON = 'cluster file systems and their lock managers are not supported'
NEEDS_PACEMAKER_REASON = 'this agent needs a running Pacemaker'

# Agents that do not work without Pacemaker, each with the reason that is reported.
UNSUPPORTED_AGENTS = {
    **dict.fromkeys(
        (
            'controld',
            'o2cb',
            'clvm',
            'clvmd',
            'cmirrord',
            'lvmlockd',
            'gfs2',
            'EvmsSCC',
            'Evmsd',
            'dlm',
        ),
        CLUSTER_FS_REASON,
    ),
    **dict.fromkeys(
        (
            'galera',
            'rabbitmq-cluster',
            'rabbitmq-server-ha',
            'azure-events',
            'azure-events-az',
            'azure-sap-zone',
            'podman-etcd',
            'ovndb-servers',
            'sg_persist',
            'mpathpersist',
            'NovaEvacuate',
            'NovaCompute',
            'SAPHana',
            'SAPHanaController',
            'SAPHanaTopology',
            'SAPHanaFilesystem',
        ),
        NEEDS_PACEMAKER_REASON,
    ),
    **dict.fromkeys(
        (
            'NodeUtilization',
            'SysInfo',
            'HealthCPU',
            'HealthIOWait',
            'HealthSMART',
            'attribute',
            'machine-info',
            'storage-mon',
            'ovsmonitor',
            'openstack-info',
            'lxd-info',
            'diskd',
            'ifspeed',
            'Stateful-attribute',
        ),
        'this agent only sets node attributes for Pacemaker. Use a Holdfast monitor (health check) '
        'instead',
    ),
    'ClusterMon': "use 'holdfast events' or a group's notify program instead",
    'remote': (
        'remote nodes are not supported. Install Holdfast on this node and add it to "nodes"'
    ),
}
HARMLESS_AGENTS = ('ClusterMon',)  # no other resource depends on their function
NETWORK_FS = {
    'nfs',
    'nfs4',
    'cifs',
    'smb3',
    'smbfs',
    'glusterfs',
    'ceph',
    'lustre',
    'tmpfs',
    'none',
    'bind',
    'overlay',
    'fuse',
}
UNIT_TYPES = ('service', 'socket', 'mount', 'automount', 'swap', 'target', 'path', 'timer')
ROOT_ONLY = 'owner root, mode 0600'


class NotImportable(Exception):
    """Raised when a resource cannot be imported; the message is the reason. `harmless` means that
    dependent resources still work without the resource."""

    def __init__(self, why, harmless=False):
        super().__init__(why)
        self.harmless = harmless


def parse_duration(text):
    """Parses a duration in Pacemaker's syntax. Returns seconds, or None if the text is invalid."""
    text = (text or '').strip()
    plain = re.fullmatch(
        r'(\d{1,12}(?:\.\d{1,9})?)\s*(us|usec|ms|msec|s|sec|m|min|h|hr|)', text, re.I | re.A
    )
    if plain:
        unit = plain.group(2).lower()
        return float(plain.group(1)) * {
            'u': 1e-6,
            'ms': 1e-3,
            'msec': 1e-3,
            'm': 60,
            'min': 60,
            'h': 3600,
            'hr': 3600,
        }.get('u' if unit.startswith('u') else unit, 1)
    iso = re.fullmatch(
        r'P(?:(\d{1,6})D)?T?(?:(\d{1,6})H)?(?:(\d{1,6})M)?(?:(\d{1,9})S)?', text, re.A
    )
    return (
        sum(int(n or 0) * size for n, size in zip(iso.groups(), (86400, 3600, 60, 1)))
        if iso
        else None
    )


def is_secret_name(name):
    """Returns whether a parameter name suggests a secret. Must match lib/config/secret.c."""
    name = name.lower()
    if name.endswith(('_file', '_script', '_path', '-file', '-script', '-path')):
        return False
    return name.endswith(('_key', '-key', '_kg', '-kg', 'k_g')) or any(
        part in name
        for part in (
            'passw',
            'passphrase',
            'passcode',
            'secret',
            'community',
            'token',
            'apikey',
            'credential',
        )
    )


def contains_secret(value):
    return bool(re.search(r'://[^/]*@', value)) or any(
        is_secret_name(name) for name in re.findall(r'([\w-]+)=.', value, re.A)
    )


def convert_parameters(made, owner, options, note):
    """Converts all options to agent parameters. Secret values are replaced by references to
    files."""
    parameters, secrets = Settings(), Settings()
    for name in list(options):
        node = options[name]
        value = options.take(name)
        if (
            not re.fullmatch(r'[A-Za-z0-9_-]{1,63}', name)
            or not is_valid_config_text(value, lines=True)
            or len(value) > 1023
        ):
            note(
                node,
                "the parameter's name or value is too long or contains invalid characters",
                True,
            )
        elif is_secret_name(name) or contains_secret(value):
            path = f'/etc/holdfast/{sanitize_name(owner)}.{name}.secret'
            secrets[name] = path
            note(
                node,
                f'secrets are not imported. Write the value into {path} on every node '
                f'({ROOT_ONLY})',
                False,
            )
        else:
            parameters[name] = value
    if parameters:
        made['parameters'] = parameters
    if secrets:
        made['secrets'] = secrets


# ---- converters for specific agents ----


def parse_prefix_length(mask):
    try:
        return ipaddress.ip_network(f'0.0.0.0/{mask}').prefixlen if '.' in mask else int(mask)
    except ValueError:
        return None


def convert_ipaddr_to_fip(made, options, note):
    text = options.peek('ip') or options.peek('ipv6addr') or ''
    address, _, prefix = text.partition('/')
    nic = options.peek('nic', '').partition(':')[0]
    prefix = prefix or options.peek('cidr_netmask') or options.peek('netmask') or ''
    length = parse_prefix_length(prefix) if prefix else None
    if (
        not parse_unicast_address(address)
        or nic == 'lo'
        or (prefix and length is None)
        or options.peek('clusterip_hash')
    ):
        return False
    made['type'] = 'fip'
    made['address'] = address + (f'/{length}' if prefix else '')
    if nic:
        made['interface'] = nic
    for name in ('ip', 'ipv6addr', 'nic', 'cidr_netmask', 'netmask'):
        options.take(name)
    return True


def convert_filesystem_to_disk(made, options, note):
    device, fstype = options.peek('device', '').strip(), options.peek('fstype', '').strip().lower()
    if fstype in ('gfs2', 'gfs', 'ocfs2'):
        raise NotImportable(CLUSTER_FS_REASON)
    tag = re.fullmatch(r'-([LU])\s*(\S+)', device)
    if tag:
        device = f'{"LABEL" if tag.group(1) == "L" else "UUID"}={tag.group(2)}'
    mount_options = re.sub(r'^-o\s*', '', options.peek('options', '').strip())
    if (
        fstype in NETWORK_FS
        or fstype.startswith('fuse')
        or re.search(r'\b(r?bind|loop)\b', mount_options)
        or not re.match(r'/dev/\S+$|(LABEL|UUID|PARTLABEL|PARTUUID)=\S+$', device)
    ):
        return False
    made['type'], made['device'] = 'disk', device
    made['mount_point'] = re.sub(r'(?<=.)/+$', '', options.peek('directory', ''))
    if fstype not in ('', 'auto'):
        made['filesystem'] = fstype
    if mount_options:
        made['options'] = mount_options
    if options.peek('run_fsck') == 'no':
        made['check'] = False
    for name in (
        'device',
        'fstype',
        'options',
        'directory',
        'run_fsck',
        'force_unmount',
        'fast_stop',
        'force_clones',
    ):
        options.take(name)
    return True


def find_fip_for_ipsrcaddr(made, resources):
    """If `made` is an IPsrcaddr resource, returns the floating IP in `resources` that has the same
    address, or None. The `source` setting of that floating IP replaces the resource."""
    parameters = made.get('parameters', {})
    if (
        made.get('agent') != 'heartbeat:IPsrcaddr'
        or parameters.get('table', '') not in ('', 'main')
        or parameters.get('destination', '') not in ('', '0.0.0.0/0', '::/0')
    ):
        return None
    address = parse_unicast_address(parameters.get('ipaddress'))
    return next(
        (
            r
            for r in resources
            if r['type'] == 'fip'
            and parse_unicast_address(r['address'].partition('/')[0]) == address
        ),
        None,
    )


NATIVE_CONVERTERS = {
    'IPaddr2': convert_ipaddr_to_fip,
    'IPaddr': convert_ipaddr_to_fip,
    'IPv6addr': convert_ipaddr_to_fip,
    'Filesystem': convert_filesystem_to_disk,
}


def convert_ocf_resource(made, provider, agent, options, note):
    if agent in UNSUPPORTED_AGENTS:
        raise NotImportable(
            UNSUPPORTED_AGENTS[agent],
            agent in HARMLESS_AGENTS or 'only sets attributes' in UNSUPPORTED_AGENTS[agent],
        )
    if (
        provider == 'heartbeat'
        and agent in NATIVE_CONVERTERS
        and NATIVE_CONVERTERS[agent](made, options, note)
    ):
        return
    if not re.fullmatch(r'[A-Za-z0-9_.-]+', provider or '') or not re.fullmatch(
        r'[A-Za-z0-9_.-]+', agent or ''
    ):
        raise NotImportable('the provider or agent name is invalid')
    made['type'], made['agent'] = 'ocf', f'{provider}:{agent}'
    convert_parameters(made, made['name'], options, note)


def convert_systemd_resource(made, name):
    if not re.search(rf'\.({"|".join(UNIT_TYPES)})$', name):
        name += '.service'
    made['type'], made['unit'] = 'systemd', name


def convert_lsb_resource(made, name, options, note):
    path = name if name.startswith('/') else f'/etc/init.d/{name}'
    made['type'], made['start'], made['stop'] = 'exec', [path, 'start'], [path, 'stop']


REFUSED_CLASSES = {
    'upstart': 'upstart is not supported. If the service has a systemd unit, use type "systemd"',
    'nagios': 'nagios plugins are not supported as resources. Use a monitor of type "script"',
    'heartbeat': 'Heartbeat 1 scripts are not supported. Use type "exec"',
}


def convert_primitive(name, kind, provider, agent, options, note):
    """Returns the converted resource, without timeouts and dependencies. Raises NotImportable."""
    made = Settings(type='', name=name)
    if kind == 'ocf':
        convert_ocf_resource(made, provider, agent, options, note)
    elif kind == 'systemd':
        convert_systemd_resource(made, agent)
    elif kind == 'service':
        convert_systemd_resource(made, agent)
        note(None, 'imported as a systemd unit', False)
    elif kind == 'lsb':
        convert_lsb_resource(made, agent, options, note)
        note(
            None,
            'if a systemd unit of this name exists, use type "systemd" instead, which detects '
            'service failures',
            False,
        )
    else:
        raise NotImportable(
            REFUSED_CLASSES.get(kind, f'resources of class "{kind}" are not supported')
        )
    return made


def make_status_command(made: Settings) -> list[str]:
    """Returns the command with which Pacemaker monitors a resource. Raises NotImportable."""
    if made['type'] == 'exec' and made['start'][1:] == ['start']:
        return [made['start'][0], 'status']
    if made['type'] != 'ocf':
        raise NotImportable(f'a resource of type {made["type"]} has no status command')
    if 'secrets' in made:
        raise NotImportable('its agent needs a secret, which a command line must not have')
    provider, _, agent = made['agent'].partition(':')
    values = [f'OCF_RESKEY_{key}={value}' for key, value in made.get('parameters', {}).items()]
    if len(values) > 50 or not all(map(is_valid_config_text, values)):
        raise NotImportable('the parameters of its agent do not fit on a command line')
    return [
        '/usr/bin/env',
        'OCF_ROOT=/usr/lib/ocf',
        f'OCF_RESOURCE_INSTANCE={made["name"]}',
        *values,
        f'/usr/lib/ocf/resource.d/{provider}/{agent}',
        'monitor',
    ]


def convert_promotable_drbd(name, options):
    """Converts a DRBD resource that Pacemaker promotes to an exec resource that runs drbdadm."""
    resource = options.take('drbd_resource')
    if not re.fullmatch(r'[A-Za-z0-9_.-]+', resource or ''):
        raise NotImportable('the name of the DRBD resource is missing (drbd_resource)')
    options.take('drbdconf')
    return Settings(
        type='exec',
        name=name,
        start=['/usr/sbin/drbdadm', 'primary', resource],
        # start_retries repeats the promotion until DRBD has noticed that the peer is down.
        stop=['/usr/sbin/drbdadm', 'secondary', resource],
        start_retries=20,
    )


# Holdfast's limits in seconds, by resource type: minimum start timeout, minimum stop timeout, and
# maximum timeout.
TIMEOUT_LIMITS = {
    'fip': (2, 1, 3600),
    'exec': (1, 1, 86400),
    'systemd': (1, 1, 86400),
    'ocf': (1, 1, 86400),
    'disk': (5, 5, 86400),
}
MONITOR_OP_REASONS = {
    'ocf': (
        'Holdfast takes only the most frequent ordinary monitor operation, and runs deeper checks '
        'as the agent recommends'
    ),
    'fip': 'Holdfast monitors the address automatically',
    'disk': 'Holdfast monitors the file system automatically',
    'systemd': 'Holdfast monitors the unit automatically',
    'exec': (
        "Holdfast monitors only the script's processes. For further checks, add a monitor of "
        'type "script"'
    ),
}


def convert_operation_timeouts(made, operations, default, fenced, note):
    """Converts the start and stop timeouts, and reports on-fail settings that have no
    equivalent."""
    low_start, low_stop, high = TIMEOUT_LIMITS[made['type']]
    for name, low in (('start', low_start), ('stop', low_stop)):
        own = operations.get(name)
        limit = parse_duration(own.get('timeout') if own else None) or default
        if limit:
            made[f'{name}_timeout'] = format_config_duration(min(max(limit, low), high))
    for operation in operations.values():
        name, fail = operation.get('name'), operation.get('on-fail') or operation.get('on_fail')
        if name == 'stop' and fail == 'fence':
            fenced = True
        elif (
            fail
            and not (name == 'stop' and fail == 'block')
            and not (name != 'stop' and fail == 'restart')
        ):
            note(
                operation,
                f'on-fail = "{fail}" is not supported; a failed resource is restarted or fails '
                'over. See on_start_failure and on_stop_failure',
                True,
            )
    if fenced:
        made['on_stop_failure'] = 'reboot'


def has_own_parameters(operation):
    """Check level 0 is what a monitor without parameters has."""
    return any(
        block.all('rule')
        or block.get('id-ref')
        or any(
            (pair.get('name'), pair.get('value')) != ('OCF_CHECK_LEVEL', '0')
            for pair in block.all('nvpair')
        )
        for block in operation.all('instance_attributes')
    )


def is_recurring_monitor(operation):
    return (
        operation.get('name') == 'monitor'
        and parse_duration(operation.get('interval'))
        and operation.get('role', 'Started') != 'Stopped'
        and operation.get('enabled', 'true').lower() in TRUE_VALUES
    )


def convert_monitor_operations(made, operations, default_timeout):
    """Takes the interval and timeout of an ordinary OCF resource from its most frequent monitor
    operation. An operation with parameters of its own, such as a deeper check, does not count."""
    recurring = [
        operation
        for operation in operations.values()
        if is_recurring_monitor(operation)
        and operation.get('role', 'Started') == 'Started'
        and not has_own_parameters(operation)
    ]
    if not recurring:
        return
    operation = min(recurring, key=lambda one: parse_duration(one.get('interval')))
    operation.used = True
    for block in operation.all('instance_attributes'):
        for node in block, *block.all('nvpair'):
            node.used = True
    for key, seconds, high in (
        ('check_interval', parse_duration(operation.get('interval')), 86400),
        ('check_timeout', parse_duration(operation.get('timeout')) or default_timeout, 3600),
    ):
        if seconds:
            made[key] = format_config_duration(min(math.ceil(seconds), high))


def convert_promotable_operations(made, operations):
    """Makes the resource a promotable clone. Promotion uses the start timeout, and demotion the
    stop timeout.
    """
    made['clone'] = True
    intervals = []
    for operation in operations.values():
        name, limit = operation.get('name'), parse_duration(operation.get('timeout'))
        operation.used = operation.used or name in ('monitor', 'promote', 'demote', 'notify')
        if name == 'monitor' and parse_duration(operation.get('interval')):
            intervals.append(parse_duration(operation.get('interval')))
        like = {'promote': 'start', 'demote': 'stop'}.get(name)
        if like and limit and limit > (parse_duration(made.get(f'{like}_timeout')) or 60):
            made[f'{like}_timeout'] = format_config_duration(min(limit, TIMEOUT_LIMITS['ocf'][2]))
    if intervals:
        made['monitor_interval'] = format_config_duration(min(max(min(intervals), 1), 3600))
