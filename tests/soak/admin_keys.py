# SPDX-License-Identifier: GPL-3.0-or-later
"""A change for every configuration key. test_soak_admin.py checks that none is missing.

Keys are named as in tests/golden/compat/config.txt. The keys of groups, resources and monitors are
changed on spare objects, so that the services of the rig keep their meaning for the oracles.
"""
import re

TRUE, ECHO = '[ "/usr/bin/true" ]', '[ "/usr/bin/echo" ]'
TIMEOUTS = 'start_timeout = "41s"; stop_timeout = "42s";'
SERVICE = f'{TIMEOUTS} clone = true; isolate_on_quorum_loss = true; verify_stop = false;'

# A section stands for all its keys.
EXCLUDED_KEYS = {
    'written only by Holdfast': (
        'managed volumes sites pairs accounts tokens nodes.removed monitors.service '
        'resources.service resources.service_id'
    ),
    'changed only by `node add` and `node replace`': 'nodes.witness_key nodes.witness_port',
    'contains other keys': 'file agent.watchdog fencing.devices nodes.fence groups.resources',
    'an older name of another key': (
        'monitors.gate storage.copy_link resources/exec.everywhere resources/ocf.everywhere '
        'resources/systemd.everywhere'
    ),
    'needs disks, a database, conntrackd or a router, which no rig has': (
        'quorum_disk resources/disk resources/nfs resources/volume resources/postgres '
        'resources/bind resources/connections groups.standby_of resources/fip.routed '
        'resources/fip.unannounced'
    ),
}

# The spare resource or monitor before the change.
SPARES = {
    'resources/fip': 'address = "10.0.0.103/24";',
    'resources/exec': f'start = {TRUE}; stop = {TRUE};',
    'resources/probe_port': 'port = 9200;',
    'resources/systemd': 'unit = "spare@a.service";',
    'resources/ocf': 'agent = "soak:spare"; parameters = { name = "spare"; };',
    'monitors/disk': 'path = "/var";',
    'monitors/fip': 'resource = "spare-ip";',
    'monitors/http': 'url = "http://127.0.0.1/";',
    'monitors/link': 'interface = "eth0";',
    'monitors/pid': 'pid_file = "/run/a.pid";',
    'monitors/ping': 'addresses = [ "10.0.0.254" ];',
    'monitors/process': 'process = "systemd";',
    'monitors/script': f'command = {TRUE};',
    'monitors/systemd': 'unit = "dbus.service";',
    'monitors/tcp': 'address = "127.0.0.1"; port = 1;',
    'monitors/udp': 'address = "127.0.0.1"; port = 1; send = "a"; expect = "a";',
    'monitors/userspace': '',
}

# The new values. Some are wrong in some rigs, and must then be refused.
VALUES = {
    'cluster': '''name = "other"; port = 7400; takeover = "lease"; arbiter = "10.1.0.254";
        ebpf = "off"; on_quorum_loss = "reboot"; channel_port = 7401; detection_time = "700ms";
        interval = "40ms"; timeout = "600ms"; stall_timeout = "4s"; lease = "900ms";
        lease_margin = "6s"; drift = 2000; startup_wait = "7s"; request_timeout = "7s";
        late_warning = "90%"; flap_limit = 7; flap_window = "7s"; failure_expiry = "2s";
        quarantine = "2s"; quarantine_max = "2s"; planned_grace = "3s"; manual_mode = true;
        watchdog = "/dev/emulated/watchdog"; watchdog_timeout = "2s";
        alert_mail = [ "root" ]; alert_snmp = [ "127.0.0.1" ]; alert_snmp_community = "word";
        share_node_files = true;
        configure_group = "adm"; offered_units = [ "spare@a.service" ];''',
    'agent': '''key_file = "/a/key"; state_directory = "/a/state"; run_directory = "/a/run";
        socket = "/a/socket"; script_directory = "/a/scripts"; power_command = "/usr/bin/true";
        operate_group = "adm"; view_group = "users"; admin_group = "sudo"; realtime = false;
        event_records = 4096;''',
    'watchdog': 'device = "/dev/other"; timeout = "3s";',
    'nodes': 'name = "m2"; links = [ "10.1.0.22" ]; votes = 2; witness = true; fence_delay = "1s"; '
    'machine = "physical";',
    'fence': 'devices = "bmc-n2";',
    'fencing': '''action = "off"; retries = 2; retry_wait = "2s"; priority_delay = "3s";
        check_interval = "6s";''',
    'devices': '''name = "other"; comment = "a"; agent = "fence_missing"; mechanism = "storage";
        check_identity = false; timeout = "19s"; parameters = { }; secrets = { };''',
    'storage': 'volume_group = "vg1"; thin_pool = "pool"; replication_link = 1;',
    'site': '''address = "10.0.0.103"; port = 7402; buffer = 16; start_wait = "5s";
        accept_pairing_by_operators = true; etcd = [ "https://10.0.0.254:2379" ];
        etcd_ca_file = "/a/ca"; etcd_certificate_file = "/a/crt"; etcd_key_file = "/a/key";
        etcd_user = "a"; etcd_password_file = "/a/password"; lease = "20s"; failover = "auto";
        failover_after = "2m"; failover_hold = "5m"; failover_limit = 2;''',
    'exclusions': 'name = "other"; kind = "absolute"; groups = [ "spare", "web", "batch" ];',
    'groups': f'''name = "other"; comment = "a"; nodes = [ "n2" ]; site = "active";
        autostart = false; failover = "manual"; failback = "auto"; failback_delay = "1s";
        park_timeout = "9s"; failover_delay = "1s";
        priorities = [ "n1:10", "n2:20" ]; stickiness = 5; failover_limit = 9;
        restarts = 2; failovers = 2;
        failover_window = "1m"; start_after = [ "web" ]; start_after_same_node = true;
        start_wait = "9s"; start_wait_timeout = "continue"; stop_after = [ "web" ];
        stop_wait = "9s"; stop_wait_on = [ "node" ]; notify = {TRUE}; notify_timeout = "9s";
        accept_split_brain_risk = false;''',
    'resources': '''name = "other"; type = "exec"; comment = "a"; depends = "spare-ip";
        start_retries = 1; stop_retries = 1; failovers = 1; on_start_failure = "stop-group";
        on_stop_failure = "reboot"; final_action_on_last_node = true;''',
    'resources/probe_port': f'{TIMEOUTS} port = 9201;',
    'resources/fip': f'''{TIMEOUTS} address = "10.0.0.104/24"; interface = "eth0"; check = "90ms";
        virtual_mac = "00:00:5e:00:01:33"; refresh = "9s"; uplinks = [ "eth1" ];
        link_timeout = "1s"; source = true; reset_connections = false;
        routes = [ "192.0.2.0/24 via 10.0.0.254" ]; rules = [ "from 192.0.2.0/24 lookup 101" ];''',
    'resources/exec': f'''{SERVICE} start = {ECHO}; stop = {ECHO}; promote = {TRUE};
        demote = {TRUE}; user = "nobody"; watch_processes = false; status = [ "/bin/false" ];
        guests = "none";''',
    'resources/systemd': f'''{SERVICE} unit = "spare@b.service"; read_only_shares = true;
        compared_paths = [ "/etc/spare" ]; local_directories = [ "/srv/spare" ];
        follow_owner = false; content_paths = [ "/srv/spare-site" ];
        local_data = true; best_effort_isolation = true;''',
    'resources/ocf': f'''{SERVICE} agent = "soak:other"; parameters = {{ name = "a" }};
        secrets = {{ word = "/etc/holdfast/bmc.secret" }}; promotable = false;
        monitor_interval = "2s"; hang_timeout = "9s"; replication_check = {TRUE};
        check_interval = "7s"; check_timeout = "9s"; guests = "none";''',
    'monitors': f'''name = "other"; type = "link"; comment = "a"; nodes = [ "n2" ];
        interval = "9s"; timeout = "9s"; retries = 1; rise = 2; first_wait = "1s";
        retry_on_timeout = false; recover_on_timeout = false; timing = "always";
        target = "spare-r"; recovery = "spare"; restarts = 1; failovers = 1;
        final_action = "stop-group"; final_action_on_last_node = true; before_restart = {TRUE};
        before_failover = {TRUE}; before_final = {TRUE}; script_timeout = "9s"; critical = true;
        controls_placement = true; weight = 5; progress_timeout = "9s";''',
    'monitors/disk': 'path = "/run"; method = "write"; limit = "99%";',
    'monitors/fip': 'resource = "spare-r"; check_link = false;',
    'monitors/http': 'url = "http://127.0.0.1/a"; host = "a.example"; status = 204;',
    'monitors/link': 'interface = "eth1";',
    'monitors/pid': 'pid_file = "/run/b.pid";',
    'monitors/ping': 'addresses = [ "10.1.0.254" ];',
    'monitors/process': 'process = "holdfastd"; minimum = 2;',
    'monitors/script': f'command = {ECHO}; user = "nobody";',
    'monitors/systemd': 'unit = "holdfast.service";',
    'monitors/tcp': '''address = "127.0.0.2"; port = 2; protocol = "smtp"; send = "b"; expect = "b";
        quit = "b";''',
    'monitors/udp': 'address = "127.0.0.2"; port = 2; protocol = "dns"; send = "b"; expect = "b";',
    'monitors/userspace': 'watchdog = "/dev/other";',
}
KEYS = {
    f'{section}.{name}': value
    for section, text in VALUES.items()
    for name, value in re.findall(r'(\w+) = ([^;]*);', text)
}

# Each pattern ends at the opening brace of the object whose keys are changed.
ANCHORS = {
    'nodes': r'\{(?=\s*name = "n2")',
    'fence': r'fence = \(\s*\{',
    'devices': r'devices = \(\s*\{',
    'exclusions': r'exclusions = \( \{',
    'groups': r'\{(?= name = "spare")',
    'resources': r'\{(?= name = "spare-r")',
    'monitors': r'\{(?= name = "spare-m")',
}
SECTIONS = {
    'agent': '{ }',
    'storage': '{ volume_group = "vg0"; }',
    'site': '{ address = "10.0.0.100"; }',
    'exclusions': '( { name = "apart"; groups = [ "spare", "web" ]; } )',
}


def spare_entry(name, section, default):
    section = section if section.startswith(default.partition('/')[0] + '/') else default
    return f'name = "{name}"; type = "{section.partition("/")[2]}"; {SPARES[section]}'


def add_spares(text, key):
    """Returns the configuration with the objects that the key belongs to."""
    section = key.partition('.')[0]
    if section in SECTIONS and not re.search(f'(?m)^{section} = ', text):
        text += f'{section} = {SECTIONS[section]};\n'
    if not section.startswith(('groups', 'resources', 'monitors', 'exclusions')):
        return text
    group = f'''{{ name = "spare"; nodes = [ "n1", "n2" ]; accept_split_brain_risk = true;
  resources = ( {{ name = "spare-ip"; type = "fip"; address = "10.0.0.102/24"; }},
    {{ {spare_entry("spare-r", section, "resources/fip")} }} ); }},'''
    text = re.sub(r'(?m)^groups = \(', rf'\g<0> {group}', text)
    if not section.startswith('monitors'):
        return text
    # The retries keep a failing monitor from starting a recovery.
    entry = spare_entry('spare-m', section, 'monitors/script')
    monitor = f'{{ {entry} retries = 100; target = "spare-ip"; }},'
    return re.sub(r'(?m)^monitors = \(', rf'\g<0> {monitor}', text)


def set_key(text, key):
    """Returns the configuration with the new value, or None if it lacks the key's object."""
    section, name = key.split('.')
    anchor = re.search(ANCHORS.get(section.partition('/')[0], rf'\b{section} = \{{'), text)
    if not anchor:
        return None
    head, tail, depth = text[: anchor.end()], text[anchor.end() :], 0
    for token in re.finditer(rf'\b{name} = (\{{[^}}]*\}}|[^;]*);|[{{}}]', tail):
        depth += {'{': 1, '}': -1}.get(token[0], 0)
        if depth == 0 and token[1]:
            tail = tail[: token.start()] + tail[token.end() :]
        if depth < 0 or depth == 0 and token[1]:
            break
    return f'{head} {name} = {KEYS[key]};{tail}'
