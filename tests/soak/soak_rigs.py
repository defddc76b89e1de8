# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster configurations ("rigs") of the random-fault run, and operations on their nodes."""
import contextlib
import fcntl
import os
import re
import signal
import subprocess
import threading

import lib
import power
from lib import BIN, TOP, VIP, sh
from soak_switch import Switch
from usual_cluster import WITNESS, install_unit, isolated_service

FENCE_CHECK_INTERVAL = 5  # seconds; the shortest that the configuration accepts

# The service takes a lock on a file that all nodes share. A second instance cannot get that lock,
# so every overlap is detected.
OCF_AGENT = '''#!/bin/sh
node=$OCF_RESKEY_directory/$(cat "${0%/*}/node")
runs() { [ -e "$node.service" ] && ! flock -n -s "$node.service" true; }
case $1 in
meta-data)
    echo '<?xml version="1.0"?><resource-agent name="service"><version>1.0</version>
<parameters><parameter name="directory" required="1"><content type="string"/></parameter>
</parameters><actions><action name="start" timeout="5s"/><action name="stop" timeout="5s"/>
<action name="monitor" timeout="20s" interval="2s"/></actions></resource-agent>' ;;
start)
    runs && exit 0
    (
        exec 8>>"$node.service" 9>>"$OCF_RESKEY_directory/service.lock"
        flock 8
        flock -w 0.02 9 || echo "${node##*/}" >>"$OCF_RESKEY_directory/service.conflicts"
        exec sleep infinity
    ) </dev/null >/dev/null 2>&1 &
    echo $! >"$node.pid"
    until runs; do sleep 0.01; done ;;
stop)
    [ -e "$node.stop-lies" ] && exit 0
    [ -e "$node.stop-is-slow" ] && sleep 3
    while runs; do kill "$(cat "$node.pid")"; sleep 0.01; done ;;
monitor) runs || exit 7 ;;
*) exit 3 ;;
esac
'''


def setup_detection_ms():
    """Returns the detection time that `holdfast setup` configures for a two-node cluster."""
    with open(f'{TOP}/cli/setup/internal.h', encoding='utf-8') as header:
        return int(re.search(r'#define PLAN_FAST_DETECTION "(\d+)ms"', header.read())[1])


def floating_ip(name, address=VIP, more=''):
    return f'{{ type = "fip"; name = "{name}-ip"; address = "{address}/24"; {more}}}'


class Rig(lib.Cluster):
    """A cluster whose group `main` has the floating IP. All methods may be called concurrently."""

    title = None
    size, link_count = 3, 1
    has_arbiter = has_fencing = False
    detection_ms = None

    def __init__(self, **options):
        super().__init__(nodes=self.size, detection=f'{self.detection_ms}ms', **options)
        self.switch = Switch(self.ns('sw'))
        self.unplugged = []  # (host, link), once for each fault that has pulled this cable
        self.started_daemons = []  # (node, process) for every start so far
        self.running_since = {}  # node -> the time (Watch.now()) when its daemon started or resumed
        self.revision = 0  # the revision number of the configuration
        self.mutex = {node: threading.RLock() for node in self.names}
        self.macs['c'] = '02:5a:00:00:00:fe'
        if self.has_arbiter:
            self.others.append('g')

    @classmethod
    def node_names(cls):
        return [f'n{number + 1}' for number in range(cls.size)]

    @classmethod
    def host_names(cls):
        """Returns the nodes that can run the group and take commands."""
        return cls.node_names()

    def number(self, name):
        return 253 if name == 'g' else super().number(name)

    def main_resources(self):
        return floating_ip('main')

    def other_groups(self):
        return ''

    def group_keys(self):
        return ''

    def default_groups(self):
        comment = f'comment = "revision {self.revision}"; ' if self.revision else ''
        return (
            f'( {self.other_groups()}'
            f'{{ name = "main"; {comment}{self.group_keys()}'
            f'resources = ( {self.main_resources()} ); }} )'
        )

    def make_net(self):
        super().make_net()
        if self.has_arbiter:
            self.make_host('g')

    def make_host(self, name):
        super().make_host(name)
        if name in self.names:  # replies to the observer must not depend on ARP
            self.ip(
                name,
                f'neigh replace {self.address("c", 0)} lladdr {self.macs["c"]} '
                'dev eth0 nud permanent',
            )
        for host, link in list(self.unplugged):
            if host == name:
                self.set_carrier(host, link)

    def start(self, node, programs=None):
        self.running_since[node] = lib.Watch.now()
        super().start(node, programs)
        self.started_daemons.append((node, self.agents[node]))

    def set_carrier(self, host, link):
        state = 'down' if (host, link) in self.unplugged else 'up'
        sh('ip', '-n', self.ns('sw'), 'link', 'set', f'p{host}-{link}', state, check=False)

    def locked(self, node):
        """Returns the lock that serializes power operations on the node."""
        return self.mutex[node]

    def has_power(self, node):
        return os.path.exists(f'/run/netns/{self.ns(node)}')

    def daemon_runs(self, node):
        return self.agents[node].poll() is None

    def cut_power(self, node):
        with self.locked(node):
            if not self.has_power(node):
                return
            self.ip('sw', *(f'link del p{node}-{link}' for link in range(self.links)))
            while pids := sh('ip', 'netns', 'pids', self.ns(node)).stdout.split():
                for pid in pids:
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(int(pid), signal.SIGKILL)
            sh('ip', 'netns', 'del', self.ns(node))

    def restore_power(self, node):
        with self.locked(node):
            if self.has_power(node):
                return
            if node in self.daemons:
                sh('find', f'{self.dir}/{node}/run', '-mindepth', '1', '-delete')
            self.make_host(node)
            self.start_responder(node)
            self.start(node)

    def start_daemon(self, node):
        """Starts holdfastd if the node has power and no running daemon, as systemd would."""
        with self.locked(node):
            if self.has_power(node) and not self.daemon_runs(node):
                self.start(node)

    def stop_daemon(self, node, number=signal.SIGTERM):
        daemon = self.agents[node]
        daemon.send_signal(number)
        try:
            daemon.wait(15)
        except subprocess.TimeoutExpired:
            daemon.kill()
            daemon.wait()

    def command(self, node, *arguments, timeout=5):
        """Runs the CLI, and returns its exit status and its last line of output. The command may
        fail during a fault.
        """
        try:
            result = sh(
                f'{BIN}/holdfast',
                '--socket',
                self.socket(node),
                *arguments,
                check=False,
                timeout=timeout,
                stdin=subprocess.DEVNULL,
            )
        except subprocess.TimeoutExpired:
            return f'no answer within {timeout} s'
        output = (result.stdout + result.stderr).strip().rpartition('\n')[2]
        return f'exit {result.returncode}: {output}'

    def quick_status(self, node):
        """Returns the status, or None if the daemon does not reply promptly."""
        with contextlib.suppress(OSError, KeyError, ValueError):
            with lib.Varlink(self.socket(node)) as daemon:
                daemon.sock.settimeout(0.3)
                return daemon.status()
        return None

    def service_runs(self):
        return True

    def service_conflicts(self):
        """Returns the nodes that started the service while another instance held its lock."""
        return []


class Pair(Rig):
    title = 'a pair as `holdfast setup` writes it'
    size, has_arbiter = 2, True
    detection_ms = setup_detection_ms()

    def __init__(self):
        super().__init__(links=self.link_count, extra='arbiter = "10.90.0.253";')


class PairWithCable(Pair):
    title = 'the same pair with a separate heartbeat cable'
    link_count = 2


class PairWithManyGroups(Pair):
    title = 'the same pair with 20 groups'

    def other_groups(self):
        return ''.join(
            f'{{ name = "g{i}"; resources = ( '
            f'{floating_ip(f"g{i}", f"10.90.0.{100 + i}")} ); }},\n'
            for i in range(19)
        )


class Usual(Rig):
    title = 'two nodes, a witness and an isolated service, as `setup` and `service add` write it'
    detection_ms = 250

    def __init__(self):
        super().__init__(witnesses=[WITNESS], keyless=True)
        self.detection, self.has_bpffs = None, True

    @classmethod
    def host_names(cls):
        return [node for node in cls.node_names() if node != WITNESS]

    def make_net(self):
        super().make_net()
        install_unit(self.dir)

    def group_keys(self):
        return 'park_timeout = "1m"; '

    def main_resources(self):
        return f'{floating_ip("main")}, {isolated_service(self.dir, "main-ip")}'


class Trio(Rig):
    title = 'three nodes with leases and a floating IP'
    detection_ms = 250


class FencedTrio(Rig, power.PoweredCluster):
    title = 'three nodes with two links, BMCs and a service'
    link_count, has_fencing = 2, True
    detection_ms = 1000

    def __init__(self):
        super().__init__(fencing=f'check_interval = "{FENCE_CHECK_INTERVAL}s";')
        self.heartbeat = [0, 1]
        self.reads_off = set()  # nodes whose BMC reports "off" regardless of the real power state
        for node in self.names:
            directory = f'{self.dir}/{node}.ocf/soak'
            os.makedirs(directory)
            self.program(f'{directory}/service', OCF_AGENT)
            self.program(f'{directory}/node', node)

    locked = power.PoweredCluster.locked

    def own_mounts(self, node):
        return (
            f'{super().own_mounts(node)} '
            f'mount --bind {self.dir}/{node}.ocf /usr/lib/ocf/resource.d;'
        )

    def main_resources(self):
        return (
            '{ type = "ocf"; name = "service"; agent = "soak:service"; start_timeout = "10s"; '
            f'stop_timeout = "5s"; parameters = {{ directory = "{self.dir}"; }}; }}, '
            + floating_ip('main', more='depends = "service"; ')
        )

    def update_power_reading(self, node, is_on):
        path = f'{self.bmc[node].dir}/power'
        self.program(f'{path}.new', '1\n' if is_on and node not in self.reads_off else '0\n')
        os.replace(f'{path}.new', path)

    def cut_power(self, node):
        sh(f'{self.bmc[node].dir}/machine', '0')
        self.update_power_reading(node, False)

    def restore_power(self, node):
        if not self.has_power(node) and not os.path.exists(f'{self.dir}/{node}.boot'):
            self.update_power_reading(node, True)
            sh(f'{self.bmc[node].dir}/machine', '1')

    def runs_service(self, node):
        with open(f'{self.dir}/{node}.service', 'a', encoding='ascii') as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False

    def service_runs(self):
        return sum(map(self.runs_service, self.names)) == 1

    def service_conflicts(self):
        with contextlib.suppress(FileNotFoundError):
            with open(f'{self.dir}/service.conflicts', encoding='ascii') as conflicts:
                return conflicts.read().split()
        return []

    def kill_service(self, node):
        with self.locked(node), contextlib.suppress(OSError, ValueError):
            if self.runs_service(node):
                with open(f'{self.dir}/{node}.pid', encoding='ascii') as pid:
                    os.kill(int(pid.read()), signal.SIGKILL)


RIGS = {
    'usual': Usual,
    'pair': Pair,
    'pair-cable': PairWithCable,
    'pair-many': PairWithManyGroups,
    'trio': Trio,
    'fenced': FencedTrio,
}
