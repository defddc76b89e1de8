# SPDX-License-Identifier: GPL-3.0-or-later
"""Converts the monitors of CLUSTERPRO X: their type-specific settings and their recovery steps."""
import re

from .clptree import EMPTY_ITEM, NOT, NUMBER, SECONDS
from .target import Settings, parse_unicast_address, is_valid_config_text

ADDRESSES_MAX = 16
MIRROR_DISK_REASON = "mirror disks are not imported. Use 'holdfast volume create'"
# The protocol and the default port of the monitors that ask a server.
PROTOCOL_MONITORS = {
    'ftpw': ('ftp', 21),
    'smtpw': ('smtp', 25),
    'pop3w': ('pop3', 110),
    'imap4w': ('imap', 143),
    'sambaw': ('smb', 445),
}
# A database is asked through its own client, because it logs or blocks incomplete logins.
DATABASE_MONITORS = {
    'mysqlw': (['/usr/bin/mysqladmin', 'ping'], 'root'),
    'psqlw': (['/usr/bin/pg_isready', '--timeout=0'], 'postgres'),
}
UNSUPPORTED_MONITORS = {
    'pidw': 'the process of a start script cannot be monitored. Use type "pid" with the PID file '
    'of the program, or type "process" with its name',
    'volmgrw': 'this monitor type is not supported. Use type "script" with your own check',
    **dict.fromkeys(('mdw', 'mdnw', 'hdw', 'hdnw'), MIRROR_DISK_REASON),
    'arpw': (
        'Holdfast sends gratuitous ARP for floating IPs automatically. See "refresh" in '
        'holdfast.conf(5)'
    ),
}
UNSUPPORTED_MONITOR_REASON = (
    'this type is not supported. Use type "script" with a program, or type "tcp" for a port'
)
MONITOR_SETTINGS = [
    ('polling/interval', 'interval', SECONDS, 1, 86400),
    ('polling/timeout', 'timeout', SECONDS, 1, 86400),
    ('polling/reconfirmation', 'retries', NUMBER, 0, 100),
    ('firstmonwait', 'first_wait', SECONDS, 0, 86400),
    ('emergency/timeout/notreconfirmation/use', 'retry_on_timeout', NOT, 0, 1),
    ('emergency/timeout/notrecovery/use', 'recover_on_timeout', NOT, 0, 1),
]


# ---- converters by type: each fills `out`, or returns the reason why it cannot ----


def convert_fip_monitor(source, out, node):
    for place in ('target', 'relation/name'):
        found = source.find_resource(node.peek(place))
        if found and found.tag == 'fip':
            out['resource'] = source.map_name('resource', found.name)
            out['check_link'] = source.read_number(node, 'parameters/monmii', 1, 0) == 1
            return None
    return 'the floating IP that this monitor checks is not imported'


def convert_ping_monitor(source, out, node):
    entries = (node.find('parameters') or EMPTY_ITEM).all('list')
    if not any(parse_unicast_address(entry.peek('ip')) for entry in entries):
        return 'no address is given'
    out['addresses'] = []
    for entry in entries:
        address = entry.get('ip')
        entry.used = True
        if len(out['addresses']) == ADDRESSES_MAX:
            source.report_dropped(
                entry, '', f'a monitor can have at most {ADDRESSES_MAX} addresses'
            )
        elif not parse_unicast_address(address):
            source.report_dropped(entry, '', 'not an IP address. Host names are not supported')
        else:
            out['addresses'].append(address)
    return None


def convert_link_monitor(_source, out, node):
    name = node.peek('parameters/object')
    if (
        not name
        or not re.fullmatch(r'[^/: ]{1,15}', name)
        or name in ('.', '..')
        or not is_valid_config_text(name)
    ):
        return 'no interface is given'
    out['interface'] = node.get('parameters/object')
    return None


def convert_script_monitor(source, out, node):
    normal = node.get('parameters/normalval')
    # Read the setting only to keep it out of the report. The script path makes it redundant.
    node.get('parameters/default')
    source.convert_command(
        out, 'command', node, 'parameters/path', 'monitor.s', node.name, 'genw.sh'
    )
    if not source.read_number(node, 'parameters/sync', 1, 1):
        source.add_report_entry(
            node,
            'parameters/sync',
            'the program must exit after each check. For a long-running program, use a monitor '
            'of type "process"',
        )
    if normal and normal != '0':
        source.report_dropped(
            node, 'parameters/normalval', 'Holdfast treats only exit code 0 as success'
        )
    return None


def convert_process_monitor(source, out, node):
    name = node.peek('parameters/processname')
    if not name or not is_valid_config_text(name):
        return 'no process is given'
    if re.search(r'[ *?]', name):
        return 'arguments and patterns are not supported. Give only the name of the program'
    if not name.startswith('/') and (len(name.encode()) > 15 or '/' in name):
        return (
            'the process name is longer than 15 bytes or is a relative path. Specify the full path '
            'of the program'
        )
    out['process'] = node.get('parameters/processname')
    source.convert_numeric_settings(
        out, node, [('parameters/processnum', 'minimum', NUMBER, 1, 100000)]
    )
    return None


def convert_userspace_monitor(source, out, node):
    out['#watchdog'] = '#watchdog = "/dev/watchdog"; # resets the node when this check hangs'
    if node.get('parameters/method'):
        source.add_report_entry(
            node,
            'parameters/method',
            'to use a watchdog with this monitor, uncomment its "watchdog" line in the generated '
            'configuration',
        )
    return None


def convert_disk_monitor(source, out, node):
    path = node.peek('parameters/object')
    if not path or not path.startswith('/') or not is_valid_config_text(path):
        return 'the path of the device or file to check is missing or invalid'
    method = (node.get('parameters/method') or '').lower()
    out['path'] = node.get('parameters/object')
    out['method'] = 'write' if method.startswith('write') else 'read'
    if method and not method.startswith(('write', 'read')):
        source.add_report_entry(
            node,
            'parameters/method',
            'this check method is not supported, so the monitor uses method "read"',
        )
    return None


def convert_http_monitor(source, out, node):
    https, uri, host = (
        node.peek(f'parameters/{name}') for name in ('https', 'requesturi', 'servername')
    )
    scheme, default_port = ('https', 443) if https and https != '0' else ('http', 80)
    host = '127.0.0.1' if not host or host.lower() == 'localhost' else host
    if not parse_unicast_address(host):
        return 'host names are not supported. Give the IP address'
    if uri and re.search(r'[^!-~]|[#"\\]', uri):
        return 'the request URI contains characters that must be percent-encoded (%XX)'
    for name in ('requesturi', 'servername', 'https'):
        node.get(f'parameters/{name}')
    port = source.read_number(node, 'parameters/port', 65535, default_port) or default_port
    url_host = f'[{host}]' if ':' in host else host
    slash = '' if (uri or '').startswith('/') else '/'
    out['url'] = f'{scheme}://{url_host}:{port}{slash}{uri or ""}'
    if source.read_number(node, 'parameters/requesttype', 1, 1) == 0:
        source.add_report_entry(node, 'parameters/requesttype', 'Holdfast sends GET, not HEAD')
    return None


def convert_protocol_monitor(source, out, node):
    protocol, port = PROTOCOL_MONITORS[node.tag]
    out['address'] = node.peek('parameters/ipaddress') or '127.0.0.1'
    if not parse_unicast_address(out['address']):
        return 'host names are not supported. Give the IP address'
    node.get('parameters/ipaddress')
    out['port'] = source.read_number(node, 'parameters/port', 65535, port) or port
    out['protocol'] = protocol
    source.add_report_entry(node, '', 'Holdfast checks that the server answers, without a login')
    return None


def convert_database_monitor(source, out, node):
    command, user = DATABASE_MONITORS[node.tag]
    port = source.read_number(node, 'parameters/port', 65535, 0)
    out['command'] = command + ([f'--port={port}'] if port else [])
    if user != 'root':
        out['user'] = user
    source.add_report_entry(
        node, '', f'{command[0]} checks that the local server answers, and runs no query'
    )
    return None


# Maps a CLUSTERPRO monitor type to (Holdfast type, active, converter). `active` means that by
# default the monitor runs only while its target is online.
MONITOR_TYPES = {
    'fipw': ('fip', True, convert_fip_monitor),
    'ipw': ('ping', False, convert_ping_monitor),
    'miiw': ('link', False, convert_link_monitor),
    'genw': ('script', False, convert_script_monitor),
    'psw': ('process', False, convert_process_monitor),
    'userw': ('userspace', False, convert_userspace_monitor),
    'diskw': ('disk', False, convert_disk_monitor),
    'httpw': ('http', True, convert_http_monitor),
    **dict.fromkeys(PROTOCOL_MONITORS, ('tcp', True, convert_protocol_monitor)),
    **dict.fromkeys(DATABASE_MONITORS, ('script', True, convert_database_monitor)),
}


# ---- settings that all monitors have ----


def convert_monitor_target(source, out, node, active):
    target = node.get('target')
    active = source.read_number(node, 'polling/timing', 1, int(active))
    if active and (source.find_resource(target) or source.find_group(target)):
        out['target'] = source.map_name(
            'resource' if source.find_resource(target) else 'group', target
        )
        return
    out['timing'] = 'always'
    if active and target:
        source.report_dropped(
            node, 'target', 'the target resource is not imported, so the monitor is always active'
        )


def convert_monitor_nodes(source, out, node):
    found = []
    for servers in (node.find('polling') or EMPTY_ITEM).all('servers'):
        name = servers.get('name')
        servers.used = True
        if name and source.root.named('server', name):
            found.append(source.map_name('server', name))
        else:
            source.report_dropped(servers, '', 'this server is not defined in the file')
    if found:
        out['nodes'] = found


def convert_recovery_target(source, out, node):
    """Returns the kind of recovery target: "rsc", "grp", "cls", or None if there is none."""
    kind, name = node.get('relation/type'), node.get('relation/name')
    if kind == 'cls':
        out['recovery'] = 'node'
        return kind
    if (kind == 'grp' and source.find_group(name)) or (
        kind == 'rsc' and source.find_resource(name)
    ):
        out['recovery'] = source.map_name('group' if kind == 'grp' else 'resource', name)
        return kind
    out['recovery'] = 'none'
    if kind or name:
        source.report_dropped(
            node,
            'relation/name' if name else 'relation/type',
            'the recovery target is not imported, so errors are only reported',
        )
    return None


def convert_recovery_steps(source, out, node, recovers):
    recovered = recovers in ('rsc', 'grp')
    action = node.get('emergency/action')
    # The fallback values are CLUSTERPRO's default thresholds.
    out['restarts'] = source.read_number(
        node, 'emergency/threshold/restart', 100, 3 if recovered else 0
    )
    out['failovers'] = source.read_number(node, 'emergency/threshold/fo', 100, int(recovered))
    if source.read_number(node, 'emergency/threshold/script', 100, 0):
        source.report_dropped(
            node,
            'emergency/threshold/script',
            'a recovery script is not supported as a separate step. To run a script before each '
            'restart, set before_restart',
        )
    if action and not recovers:
        source.report_dropped(
            node,
            'emergency/action',
            'this final action is not imported, because the monitor has no restart or failover '
            'step and a single error would trigger the action',
        )
    elif (action == '2' and not recovered) or (action == '16' and recovers != 'rsc'):
        source.report_dropped(
            node,
            'emergency/action',
            'this final action (stop resource or stop group) does not match the type of the '
            "monitor's recovery target",
        )
    else:
        source.convert_final_action(out, node, 'emergency/action', 'final_action')
    if source.monitors_alone:
        out['final_action_on_last_node'] = True
    before = node.find('emergency/preaction') or EMPTY_ITEM
    before.get('path')
    # Read the setting only to keep it out of the report. The script path makes it redundant.
    before.get('default')
    reported = False
    for path, key in (
        ('userestart', 'before_restart'),
        ('usefailover', 'before_failover'),
        ('use', 'before_final'),
    ):
        if source.read_number(before, path, 1, 0):
            source.convert_command(
                out, key, before, 'path', 'monitor.s', node.name, 'preaction.sh', reported
            )
            reported = True
    if reported:
        source.convert_numeric_settings(
            out, before, [('timeout', 'script_timeout', SECONDS, 1, 86400)]
        )


def convert_monitors(source, nodes, most):
    made = []
    for node in nodes:
        if node.tag == 'types':
            continue
        kind, active, put = MONITOR_TYPES.get(node.tag, (None, None, None))
        own = Settings()
        node.why = (
            'the name is missing'
            if node.name is None
            else "the number of monitors exceeds Holdfast's limit"
            if len(made) == most
            else put(source, own, node)
            if put
            else UNSUPPORTED_MONITORS.get(node.tag, UNSUPPORTED_MONITOR_REASON)
        )
        if node.why:
            continue
        node.used = node.carried = True
        out = Settings(at=node)
        source.convert_name(out, node, node.name, 'monitor')
        out['type'] = kind
        source.convert_comment(out, node)
        convert_monitor_target(source, out, node, active)
        source.convert_numeric_settings(out, node, MONITOR_SETTINGS)
        convert_monitor_nodes(source, out, node)
        out.update(own)
        convert_recovery_steps(source, out, node, convert_recovery_target(source, out, node))
        made.append(out)
    return made
