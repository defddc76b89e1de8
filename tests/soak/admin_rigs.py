# SPDX-License-Identifier: GPL-3.0-or-later
"""The clusters of the random administrator: their services, their hardware and their faults."""
import contextlib
import os
import re
import shutil
import subprocess
import typing
from pathlib import Path

import lib
from admin_outside import Outside, channels
from lib import PORT, build_helper, sh
from machines import ENVIRONMENT, RebootingMachines
from soak_switch import Switch, port_set

ADDRESS = '10.0.0.100'
ADDED_ADDRESS = '10.0.0.101'  # for `service add`
HOSTS = ('n1', 'n2')
# Holdfast switches a fenced node on again. A power button that is pressed before that makes the
# fence device look faulty.
FENCE_TIMEOUT = 5
GRACE_PERIOD = 30  # seconds for which planned work raises no alert
PARK_TIMEOUT, FAILOVER_DELAY, FAILURE_EXPIRY = 6, 1, 1  # seconds
LEDGER = '/var/log/soak/ledger'  # Elsewhere, Holdfast would report it as unprotected data.
# While FAILING-ACTION-SERVICE exists, that action fails and appends a byte to the file.
FAILING = '/var/soak/failing'
MONITOR = 'web-check'
OCF_AGENT = '/usr/lib/ocf/resource.d/soak/service'
# Their services write no ledger; see admin_keys.py.
SPARE_AGENTS = '/usr/lib/ocf/resource.d/soak/spare', '/usr/lib/ocf/resource.d/soak/other'
TIMEOUTS = 'start_timeout = "8s"; stop_timeout = "8s";'

# The init script of the exec resource is also the OCF agent and the health check.
CONTROL_SCRIPT = f'''#!/bin/sh
name=${{2:-$OCF_RESKEY_name}}
file=/run/$name.pid
runs() {{ [ -s "$file" ] && ! flock -n -s "$file" true; }}
flag={FAILING}-${{1#pre-}}-$name
if [ -e "$flag" ]; then
    truncate --no-create --size=+1 "$flag"
    sleep "$(cat {FAILING}-delay)"
    exit 1
fi
case $1 in
meta-data)
    echo '<?xml version="1.0"?><resource-agent name="service"><version>1.0</version>
<parameters><parameter name="name" required="1"><content type="string"/></parameter>
</parameters><actions><action name="start" timeout="5s"/><action name="stop" timeout="5s"/>
<action name="monitor" timeout="5s" interval="1s"/></actions></resource-agent>' ;;
start)
    runs && exit 0
    setsid writer {LEDGER} "$name" </dev/null >/dev/null 2>&1 &
    until runs; do sleep 0.02; done ;;
stop)
    runs || exit 0
    read -r pid <"$file"
    kill "$pid"
    kill -CONT "$pid"
    flock -s "$file" true ;;
monitor)
    runs || exit 7
    read -r pid <"$file"
    ! grep -q '^State:.T' "/proc/$pid/status" ;;
validate-all | pre-start) ;;
*) exit 3 ;;
esac
'''


def service_unit(name, header='', seconds=''):
    return f'''[Unit]
StartLimitIntervalSec=0
{header}
[Service]
Type=exec
ExecStartPre=/usr/bin/soak-control pre-start {name}
ExecStart=/usr/bin/writer {LEDGER} {name} {seconds}
'''


UNITS = {
    'basic.target.d/journal.conf': '[Unit]\nWants=systemd-journal-flush.service\n',
    'db.service': service_unit('db'),
    'app.service': service_unit('app'),
    'mail.service': service_unit('mail'),
    'spare@.service': '[Service]\nExecStart=sleep infinity\n',
    'part.service': service_unit('part', 'PartOf=parts.target'),
    'parts.target': '[Unit]\nWants=part.service\n',
    'wanted.service': service_unit('wanted'),
    'wants.target': '[Unit]\nWants=wanted.service\n',
    'job.service': service_unit('job', seconds=3),
    'job.timer': '[Timer]\nOnActiveSec=10ms\nOnUnitInactiveSec=100ms\nAccuracySec=10ms\n',
}


class Resource(typing.NamedTuple):
    """A resource. Except for the floating IP, its work is done by a writer with the same name."""

    name: str
    group: str
    kind: str
    unit: str = None
    depends: str = None

    def config(self, service_keys=''):
        if self.kind == 'fip':
            keys = f'type = "fip"; address = "{ADDRESS}/24"; check = "50ms";'
        elif self.unit:
            keys = f'type = "systemd"; unit = "{self.unit}";'
        elif self.kind == 'ocf':
            keys = (
                f'type = "ocf"; agent = "soak:service"; parameters = {{ name = "{self.name}"; }};'
            )
        else:
            keys = 'type = "exec"; ' + ' '.join(
                f'{verb} = [ "{OCF_AGENT}", "{verb}", "{self.name}" ];'
                for verb in ('start', 'stop')
            )
        depends = f' depends = "{self.depends}-r";' if self.depends else ''
        keys += service_keys * (self.kind != 'fip')
        return f'{{ name = "{self.name}-r"; {keys} {TIMEOUTS}{depends} }}'

    def command_by_hand(self, verb):
        if not self.unit:
            return f'BY_HAND=1 {OCF_AGENT} {verb} {self.name}'
        behind_unit = f' {self.name}.service' if verb == 'stop' and self.kind != 'service' else ''
        return f'systemctl {verb} {self.unit}{behind_unit}'


# A resource is listed after the resource that it depends on.
RESOURCES = (
    Resource('db', 'web', 'service', 'db.service'),
    Resource('app', 'web', 'service', 'app.service', depends='db'),
    Resource('ip', 'web', 'fip', depends='app'),
    Resource('store', 'scripts', 'ocf'),
    Resource('queue', 'scripts', 'exec', depends='store'),
    Resource('part', 'batch', 'target', 'parts.target'),
    Resource('wanted', 'batch', 'loose-target', 'wants.target'),
    Resource('job', 'batch', 'timer', 'job.timer'),
)
ADDED = Resource('mail', 'mail', 'service', 'mail.service')  # by `service add`
KINDS = sorted({resource.kind for resource in RESOURCES} - {'fip'})


def select_resources(kinds):
    """Returns the floating IP and the resources of the given kinds, by name."""
    chosen = {r.name: r for r in RESOURCES if r.kind in ('fip', *kinds)}
    return {
        name: r if r.depends in chosen else r._replace(depends=None) for name, r in chosen.items()
    }


class Rig(RebootingMachines):
    """A cluster whose services record their work in a ledger."""

    title = None
    size, heartbeat_link = 2, 1
    hosts, excluded_actions = HOSTS, ()
    has_services = True
    has_watchdog = has_fencing = has_outside = has_optional_witness = is_arbiter_pair = False
    parks = is_manual = False
    cluster_keys = group_keys = service_keys = ''
    timing = 'detection_time = "500ms"; stall_timeout = "3s";'

    def __init__(self, kinds, source_tree):
        super().__init__(nodes=self.size)
        if not self.has_optional_witness:
            witnesses = [node for node in self.names if node not in self.hosts]
            self.witness_keys = {node: os.urandom(32).hex() for node in witnesses}
        self.source_tree = source_tree  # None selects the build of this tree
        self.resources = select_resources(kinds)
        self.boot_delay = 0.1
        self.boots = dict.fromkeys(self.names, 0)
        self.unplugged = set()  # (node, link)
        self.switch_rules = contextlib.ExitStack()
        self.ledger_path = f'{self.dir}/ledger'
        self.env['PROBE_PERIOD_US'] = '20000'

    # ---- Setup ----
    def node_entry(self, node):
        keys = 'witness = true; ' * (node not in self.hosts)
        keys += self.witness_key_setting(node)
        keys += f'fence = ( {{ devices = "bmc-{node}"; }} ); ' * self.has_fencing
        address = self.address(node, self.heartbeat_link)
        return f'{{ name = "{node}"; links = [ "{address}" ]; {keys}}}'

    def group_entry(self, group):
        hosts = ', '.join(f'"{node}"' for node in self.hosts)
        resources = ',\n    '.join(
            r.config(self.service_keys) for r in self.resources.values() if r.group == group
        )
        return (
            f'{{ name = "{group}"; comment = "revision 0"; nodes = [ {hosts} ]; '
            f'failover_limit = 0;{self.group_keys} resources = (\n    {resources} ); }}'
        )

    def config_text(self, node=None):
        """Returns a configuration in which every timeout and every penalty is short."""
        groups = dict.fromkeys(resource.group for resource in self.resources.values())
        check, target = f'"{OCF_AGENT}", "monitor", "app"', 'app'
        if 'app' not in self.resources:
            check, target = '"/usr/bin/true"', 'ip'
        separator = ',\n  '
        return f'''cluster = {{ name = "soak"; {self.cluster_keys}
  {self.timing} failure_expiry = "{FAILURE_EXPIRY}s"; planned_grace = "{GRACE_PERIOD}s";
  flap_limit = 8; flap_window = "8s"; quarantine = "1s"; quarantine_max = "1s"; }};
nodes = ( {separator.join(map(self.node_entry, self.names))} );
groups = ( {separator.join(map(self.group_entry, groups))} );
monitors = ( {{ type = "script"; name = "{MONITOR}"; command = [ {check} ];
  target = "{target}-r"; interval = "500ms"; timeout = "5s"; first_wait = "2s"; restarts = 1; }} );
{self.other_sections()}
'''

    def other_sections(self):
        return ''

    def install(self, image):
        if self.source_tree:
            script = f'{self.source_tree}/packaging/install-files'
            sh('env', f'DESTDIR={image}', 'BUILD=build', script)
        else:
            super().install(image)
        if self.has_watchdog:
            self.install_watchdog(image)
        files = {f'/usr/lib/systemd/system/{name}': text for name, text in UNITS.items()}
        files['/usr/lib/systemd/journald.conf.d/soak.conf'] = (
            '[Journal]\nStorage=persistent\nReadKMsg=no\n'
        )
        files[OCF_AGENT] = CONTROL_SCRIPT
        files |= dict.fromkeys(SPARE_AGENTS, CONTROL_SCRIPT.replace(LEDGER, '/dev/null'))
        for path, text in files.items():
            file = Path(f'{image}{path}')
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text, encoding='ascii')
        for agent in OCF_AGENT, *SPARE_AGENTS:
            os.chmod(f'{image}{agent}', 0o755)
        # The units have their own copy, because some steps break the agent.
        shutil.copy(f'{image}{OCF_AGENT}', image / 'usr/bin/soak-control')
        shutil.copy(build_helper('writer'), image / 'usr/bin')
        Path(self.ledger_path).touch()
        for node in self.names:
            for path in LEDGER, FAILING:
                self.disk_path(node, path).parent.mkdir(parents=True)
            os.link(self.ledger_path, self.disk_path(node, LEDGER))

    def create(self):
        self.up()
        for node in self.names:
            self.path(node, '/etc/holdfast/bmc.secret').touch(0o600)
            self.path(node, '/etc/holdfast/bmc.secret').write_text('secret\n')
            self.path(node, '/etc/holdfast/scripts').mkdir()
            shutil.copy('/usr/bin/true', self.path(node, '/etc/holdfast/scripts/nothing'))
        self.replace_rejected_targets()
        self.create_cluster(self.config_text(), status=int(self.is_manual))
        self.start_watch(client=self.address('c', 0), address=ADDRESS)

    def replace_rejected_targets(self):
        """A build may refuse a target. The administrator then names the service behind it."""
        for name, resource in self.resources.items():
            if resource.kind.endswith('target'):
                self.write('n1', '/root/new.conf', self.config_text())
                output = self.run('n1', 'holdfast config check new.conf || true')
                if re.search(r'error.*target', output):
                    self.resources[name] = resource._replace(kind='service', unit=f'{name}.service')

    def double_starts(self):
        """Leaves double starts to the ledger, which shows every write of every kind of service."""
        return []

    def close(self):
        self.switch_rules.close()
        super().close()

    def make_host(self, name):
        super().make_host(name)
        for node, link in list(self.unplugged):
            if node == name:
                self.port(node, link, False)

    def start(self, node, programs=None):
        self.responders[node] = self.spawn(
            node, [self.probe, 'respond', node, str(PORT)], f'{node}.responder'
        )
        super().start(node)
        self.boots[node] += 1

    # ---- Hardware ----
    def power_on(self, node, after=0):
        """Presses the power button if the node has been off for `after` seconds."""
        if self.has_power(node) or os.path.exists(f'{self.dir}/{node}.boot'):
            return
        since = max((at for at, _ in self.power_log(node)), default=0)
        if lib.Watch.now() - since >= after * 1e6:
            self.press_power_button(node)

    def erase_state(self, node):
        shutil.rmtree(self.disk_path(node, '/var/lib/holdfast'), ignore_errors=True)

    def erase_holdfast(self, node):
        """Makes a node that is off look like a new machine with the package installed."""
        etc = Path(self.dir, node, 'upper/etc')
        self.erase_state(node)
        shutil.rmtree(self.disk_path(node, '/var/lib/holdfast-witness'), ignore_errors=True)
        units = 'systemd/system/*/holdfast.*', 'systemd/system/*/holdfast-witness.*'
        for pattern in 'holdfast/holdfast.conf*', 'holdfast/key', *units:
            for path in etc.glob(pattern):
                path.unlink()

    def set_cables(self, node, links, is_plugged):
        """Pulls or plugs cables. A pulled cable stays pulled when the node reboots."""
        with self.locked(node):
            for link in links:
                (self.unplugged.discard if is_plugged else self.unplugged.add)((node, link))
                if self.has_power(node):
                    self.port(node, link, is_plugged)

    def drop_frames(self, nodes, sides, links):
        """Makes switch ports drop frames but keep their carrier. Returns the repair function."""
        ports = port_set(f'p{node}-{link}' for node in nodes for link in links)
        rules = Switch(self.ns('sw')).rules(*(f'{side} {ports} drop' for side in sides))
        self.switch_rules.enter_context(rules)
        return self.switch_rules.close

    def set_frozen(self, node, is_frozen):
        """Freezes or thaws all processes of the node. Its kernel and its watchdog keep running."""
        with contextlib.suppress(OSError):
            for cgroup in self.path(node, '/sys/fs/cgroup').iterdir():
                if cgroup.is_dir() and cgroup.name != 'hardware.slice':
                    (cgroup / 'cgroup.freeze').write_text(str(int(is_frozen)))

    # ---- Processes ----
    def tree(self, node):
        pids = [self.agents[node].pid] if self.agents[node].poll() is None else []
        for pid in pids:
            with contextlib.suppress(OSError):
                pids += map(int, Path(f'/proc/{pid}/task/{pid}/children').read_text().split())
        return pids

    def holdfast_processes(self, node):
        """Returns (name, pid) for holdfastd and its helpers, parents first."""
        found = []
        for pid in self.tree(node):
            with contextlib.suppress(OSError):
                name = Path(f'/proc/{pid}/comm').read_text().strip()
                if name.startswith(('holdfastd', 'holdfast-')):
                    found.append((name, pid))
        return found

    def unit(self, node):
        return 'holdfast' if node in self.daemons else 'holdfast-witness'

    def find_daemon(self, node):
        """The kernel shortens the name of a process to 15 characters."""
        wanted = 'holdfastd' if node in self.daemons else 'holdfast-witness'[:15]
        return next((pid for name, pid in self.holdfast_processes(node) if name == wanted), None)

    @staticmethod
    def send_signal(pid, number):
        with contextlib.suppress(ProcessLookupError):
            if pid:
                os.kill(pid, number)

    def start_shell(self, node, script):
        return subprocess.Popen(
            [*self.login_prefix(node), 'sh', '-ec', f'cd\n{script}'],
            env=ENVIRONMENT,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors='replace',
            start_new_session=True,
        )

    def status(self, node):
        """Returns the status, or None if the daemon does not reply promptly."""
        with contextlib.suppress(OSError, KeyError, ValueError):
            with lib.Varlink(self.socket(node)) as daemon:
                daemon.sock.settimeout(0.5)
                return daemon.status()
        return None

    def journal(self, node):
        directory = self.disk_path(node, '/var/log/journal')
        command = 'journalctl', f'--directory={directory}', '--output=short-monotonic', '--quiet'
        return sh(*command, check=False, errors='replace').stdout


class Pair(Rig):
    title = 'two nodes and an arbiter, with a floating IP'
    heartbeat_link, has_services = 0, False
    cluster_keys = 'arbiter = "10.0.0.254";'
    is_arbiter_pair = True


class Trio(Pair):
    title = 'the same with a witness that has the cluster key, and can be removed and added'
    size, has_optional_witness, is_arbiter_pair = 3, True, False


class Watchdog(Rig):
    title = 'two nodes and a witness, with watchdogs'
    size, has_watchdog = 3, True

    def other_sections(self):
        return 'agent = { watchdog = { device = "/dev/emulated/watchdog"; timeout = "2s"; }; };'


class Three(Watchdog):
    title = 'three nodes that can all run the groups, with watchdogs'
    hosts = (*HOSTS, 'n3')
    excluded_actions = 'change-key', 'fail-starts', 'fail-stops'  # These assume a single standby.


class Fenced(Rig):
    title = 'two nodes with IPMI fencing'
    has_fencing = True
    cluster_keys = 'takeover = "fence";'

    def other_sections(self):
        devices = ',\n  '.join(
            f'{{ name = "bmc-{node}"; {self.ipmi(node, agent="fence_holdfast_ipmi")} }}'
            for node in self.names
        ).replace(self.dir, '/etc/holdfast')
        return (
            'fencing = { priority_delay = "4s"; retry_wait = "1s"; check_interval = "5s";\n'
            f'  devices = ( {devices} ); }};'
        )


class Isolated(Rig):
    title = 'two nodes and a witness, without watchdogs, with isolated services'
    size, has_outside = 3, True
    service_keys = ' isolate_on_quorum_loss = true;'
    timing = 'detection_time = "300ms"; stall_timeout = "1s";'
    outside = None

    def install(self, image):
        super().install(image)
        (image / 'etc/writer-database').write_text(self.address('c', 0))

    def node_addresses(self, node):
        return [self.address(node, 0), self.address(node, 1), f'fd00::{self.number(node)}']

    def expected_channels(self, resource, node):
        floating = {'web': [ADDRESS], ADDED.group: [ADDED_ADDRESS]}.get(resource.group, [])
        return channels(self.node_addresses(node) + floating)

    def create(self):
        super().create()
        # The clients must find a node again as soon as it is repaired.
        settings = 'retrans_time_ms=50', 'base_reachable_time_ms=200', 'delay_first_probe_time=0'
        tables = 'ipv4.neigh.eth0', 'ipv4.neigh.eth1', 'ipv6.neigh.eth0'
        self.run_in('c', 'sysctl', *(f'net.{table}.{s}' for table in tables for s in settings))
        addresses = [ADDRESS, ADDED_ADDRESS, *self.node_addresses('n1'), *self.node_addresses('n2')]
        services = [r.name for r in (*self.resources.values(), ADDED) if r.kind != 'fip']
        self.outside = Outside(self.ns('c'), addresses, services)
        self.outside.start()

    def close(self):
        if self.outside:
            self.outside.close()
        super().close()


class Unprotected(Isolated):
    title = 'the same without isolation, to show that the oracles can fail'
    group_keys, service_keys = ' accept_split_brain_risk = true;', ''


class Parking(Isolated):
    title = 'isolated services that are parked instead of stopped when the lease ends'
    parks = True
    group_keys = f' park_timeout = "{PARK_TIMEOUT}s"; failover_delay = "{FAILOVER_DELAY}s";'


class Manual(Isolated):
    title = 'two nodes in manual mode, with isolated services'
    size, is_manual = 2, True
    cluster_keys = 'manual_mode = true;'
    # These expect an automatic failover, or the verdict "healthy".
    excluded_actions = 'break-standby', 'obstruct-failover', 'fail-starts', 'replace-node'


RIGS = {
    'pair': Pair,
    'trio': Trio,
    'watchdog': Watchdog,
    'three': Three,
    'fenced': Fenced,
    'isolated': Isolated,
    'unprotected': Unprotected,
    'parking': Parking,
    'manual': Manual,
}
