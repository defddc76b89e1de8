# SPDX-License-Identifier: GPL-3.0-or-later
"""Clusters with power control: each node has a BMC (ipmi_sim) and two PDU outlets (fence_pdu,
Modbus).

The devices are on a separate management network, so they stay reachable when the interconnect is
cut. Powering a node off kills all its processes and deletes its namespace, links and addresses
before any device reports "off". Powering it on boots it with the same state directory.
"""
import contextlib
import fcntl
import itertools
import os
import shutil
import sys
import threading
import time
import uuid

from lib import BUILD, TOP, Cluster, Failure, sh

sys.path.insert(0, os.path.join(TOP, 'tests/fence'))
import peers  # noqa: E402
import redfish_emulator  # noqa: E402

# A real BMC needs seconds to cut the power. The fencing delay must outlast that.
USUAL_BMC, USUAL_PRIORITY_DELAY = 'late 1', '3s'

MACHINE_SCRIPT = """#!/bin/sh
# machine 0|1|crash: takes the power of NODE away, or gives it back; crash: it halts, \
with the power on
exec 9>DIR/NODE.lock
flock 9
read -r up idle </proc/uptime
# The BMC's reading changes under the lock, so that it cannot overwrite a later power command.
update_bmc() {
	[ -z "$BMC_READING" ] || { echo $1 >"$BMC_READING.mains"; mv "$BMC_READING.mains" "$BMC_READING"; }
}
if [ "$1" = 1 ]; then
	update_bmc 1
	echo "$up on" >>DIR/NODE.power
	: >DIR/NODE.boot
	exit 0
fi
rm -f DIR/NODE.boot
if [ -e /run/netns/PREFIXNODE ]; then
	# first what others could notice: the kernel of a dead server does not tell that its agent has \
ended
	for port in PORTS; do echo "link del $port"; done | ip -n PREFIXsw -batch -
	while pids=$(ip netns pids PREFIXNODE) && [ -n "$pids" ]; do
		kill -9 $pids
	done
	ip netns del PREFIXNODE
	rm -f DIR/*.on.NODE
fi
read -r up idle </proc/uptime
[ "$1" = crash ] && echo "$up crash" >>DIR/NODE.power || echo "$up off" >>DIR/NODE.power
update_bmc 0
"""

PDU_SCRIPT = """#!/bin/sh
# strip OUTLET VALUE: what fence_pdu switched; a node has two outlets, \
and power while one of them is on
node=n$(($1 / 2 + 1))
echo "$2" >DIR/outlet.$1
twin=$(cat DIR/outlet.$(($1 ^ 1)) 2>/dev/null || echo 1)
if [ "$2" = 0 ] && [ "$twin" = 0 ]; then DIR/$node.bmc/machine 0
elif [ "$2" = 1 ] && [ "$twin" = 0 ]; then DIR/$node.bmc/machine 1
fi
"""


class Bmc:
    """The simulated BMC of one node. tests/fence/bmc-power defines the ways in which it can behave.
    """

    def __init__(self, cluster, node):
        self.cluster, self.node = cluster, node
        self.dir = f'{cluster.dir}/{node}.bmc'
        self.address, self.process = f'10.80.0.{100 + int(node[1:])}', None
        self.redfish = None  # the process of its Redfish service
        # Like most BMCs, ipmi_sim sends the first three fields of the UUID in little-endian order.
        self.uuid = uuid.uuid5(uuid.NAMESPACE_DNS, node)
        os.makedirs(self.dir, exist_ok=True)
        peers.write(
            self.dir + '/lan.conf',
            peers.LAN.format(
                address=self.address,
                port=623,
                more='',
                here=peers.HERE,
                dir=self.dir,
                guid=self.uuid.bytes_le.hex(),
            ),
        )
        peers.write(self.dir + '/bmc.emu', peers.EMU)
        peers.write(self.dir + '/power', '1\n')
        self.set_behaviour()

    def start(self):
        self.process = self.cluster.spawn(
            'bmc',
            [
                'ipmi_sim',
                '-n',
                '-c',
                self.dir + '/lan.conf',
                '-f',
                self.dir + '/bmc.emu',
                '-s',
                self.dir,
            ],
            f'{self.node}.bmc.log',
        )
        if self.node in self.cluster.with_redfish:
            self.start_redfish()

    def start_redfish(self):
        """Starts the Redfish service of this BMC. It controls the same machine as ipmi_sim."""
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.dir + '/listening')
        self.redfish = self.cluster.spawn(
            'bmc',
            [
                sys.executable,
                redfish_emulator.__file__,
                self.address,
                self.dir,
                str(self.uuid),
                self.node,
            ],
            f'{self.node}.redfish.log',
        )
        self.cluster.wait(
            f'the Redfish service of {self.node}', lambda: os.path.exists(self.dir + '/listening')
        )

    def set_behaviour(self, how=USUAL_BMC):
        peers.write(self.dir + '/behaviour.new', how + '\n')
        os.replace(self.dir + '/behaviour.new', self.dir + '/behaviour')

    def die(self):
        for process in filter(None, (self.process, self.redfish)):
            process.kill()
            process.wait()

    def orders(self):
        with contextlib.suppress(FileNotFoundError), open(
            self.dir + '/orders', encoding='ascii'
        ) as f:
            return f.read().splitlines()
        return []

    def power(self):
        with open(self.dir + '/power', encoding='ascii') as f:
            return f.read().strip()


class PoweredCluster(Cluster):
    """A cluster with takeover = "fence". Link 0 is the client network, link 1 the interconnect."""

    def __init__(self, nodes=2, fencing='', boot_delay=0.5, extra='', **kw):
        self.levels = {}  # node -> fencing levels, each a list of device names
        self.delays = {}  # node -> fence_delay
        self.fencing = fencing
        if 'priority_delay' not in fencing:
            self.fencing += f' priority_delay = "{USUAL_PRIORITY_DELAY}";'
        self.devices = {}  # device name -> configuration text
        super().__init__(nodes=nodes, links=2, extra='takeover = "fence"; ' + extra, **kw)
        self.heartbeat = [1]
        self.others.append('bmc')
        self.boot_delay = boot_delay
        self.bmc, self.pdu = {}, None
        self.with_redfish = set()  # nodes whose BMC also serves Redfish
        self.trouble = []  # errors that occurred in the boot thread
        self.ended = threading.Event()
        self.boot_thread = threading.Thread(target=self.boot_powered_nodes, daemon=True)
        peers.write(f'{self.dir}/bmc.secret', 'secret\n')
        os.chmod(f'{self.dir}/bmc.secret', 0o600)
        for n in self.names:
            self.devices[f'bmc-{n}'] = self.ipmi(n)
            self.levels[n] = [[f'bmc-{n}']]

    # ---- Configuration ----
    def ipmi(
        self,
        node,
        timeout='10s',
        agent=f'{BUILD}/bin/fence_holdfast_ipmi',
        more='workaround_flags = "opensesspriv";',
    ):
        return (
            f'agent = "{agent}"; timeout = "{timeout}"; parameters = {{ ip = '
            f'"10.80.0.{100 + int(node[1:])}"; '
            f'username = "admin"; cipher = "3"; {more} }}; secrets = {{ password = '
            f'"{self.dir}/bmc.secret"; }};'
        )

    def redfish(self, node):
        """Returns the device configuration for the node's Redfish service, which up() then
        starts."""
        self.with_redfish.add(node)
        pin = redfish_emulator.Certificate(f'{self.dir}/{node}.bmc').pin
        return (
            f'agent = "{BUILD}/bin/fence_holdfast_redfish"; parameters = {{ '
            f'ip = "10.80.0.{100 + int(node[1:])}"; username = "admin"; ssl_pin = "{pin}"; }}; '
            f'secrets = {{ password = "{self.dir}/bmc.secret"; }};'
        )

    def strip(self, timeout='10s'):
        return (
            f'agent = "{BUILD}/bin/fence_holdfast_modbus"; timeout = "{timeout}"; '
            'parameters = { ip = "10.80.0.100"; confirm_wait = "0.1"; };'
        )

    def more_of_node(self, node):
        levels = ', '.join(
            '{ devices = [ ' + ', '.join(f'"{d}"' for d in level) + ' ]; }'
            for level in self.levels[node]
        )
        delay = f'fence_delay = "{self.delays[node]}";' if node in self.delays else ''
        return f'fence = ( {levels} ); {delay}'

    def config_text(self, node):
        devices = ', '.join(f'{{ name = "{name}"; {text} }}' for name, text in self.devices.items())
        return (
            super().config_text(node)
            + f'fencing = {{ {self.fencing} devices = ( {devices} ); }};\n'
        )

    # ---- Setup ----
    def up(self, start=True):
        super().up(start)
        if start:
            self.wait_fencing_verified()
        return self

    def wait_stable(self):
        owner = super().wait_stable()
        self.wait_fencing_verified()
        return owner

    def make_net(self):
        super().make_net()
        sh(
            'ip',
            '-n',
            self.ns('sw'),
            'link',
            'add',
            'brm',
            'type',
            'bridge',
            'stp_state',
            '0',
            'mcast_snooping',
            '0',
        )
        sh('ip', '-n', self.ns('sw'), 'link', 'set', 'brm', 'up')
        sh('ip', 'netns', 'add', self.ns('bmc'))
        sh('ip', '-n', self.ns('bmc'), 'link', 'set', 'lo', 'up')
        self.connect_management('bmc', '10.80.0.100')
        for n in self.names:
            sh(
                'ip',
                '-n',
                self.ns('bmc'),
                'addr',
                'add',
                f'10.80.0.{100 + int(n[1:])}/24',
                'dev',
                'mgmt',
            )
            self.connect_management(n, f'10.80.0.{int(n[1:])}')
            self.make_machine(n)
        self.start_fence_devices()
        self.boot_thread.start()

    def start_fence_devices(self):
        self.start_pdu()
        for b in self.bmc.values():
            b.start()

    def connect_management(self, name, address):
        """Connects a host to the management network of the BMCs and the PDU."""
        sh(
            'ip',
            '-n',
            self.ns('sw'),
            'link',
            'add',
            f'p{name}-m',
            'type',
            'veth',
            'peer',
            'name',
            'mgmt',
            'netns',
            self.ns(name),
        )
        sh('ip', '-n', self.ns('sw'), 'link', 'set', f'p{name}-m', 'master', 'brm', 'up')
        sh('ip', '-n', self.ns(name), 'link', 'set', 'mgmt', 'up')
        sh('ip', '-n', self.ns(name), 'addr', 'add', f'{address}/24', 'dev', 'mgmt')

    def make_host(self, name):
        super().make_host(name)
        if name in self.names:  # A fixed MAC address lets the client reach the node after a reboot.
            self.macs[name] = f'02:5a:00:00:00:{int(name[1:]):02x}'
            sh('ip', '-n', self.ns(name), 'link', 'set', 'eth0', 'address', self.macs[name])

    def make_machine(self, node):
        self.bmc[node] = Bmc(self, node)
        # The interconnect is cut first, so that the node cannot hand over gracefully.
        ports = ' '.join(f'p{node}-{k}' for k in (1, 'm', 0))
        self.program(f'{self.bmc[node].dir}/machine', MACHINE_SCRIPT, node=node, ports=ports)

    def program(self, path, text, node='', ports=''):
        for placeholder, value in (
            ('DIR', self.dir),
            ('NODE', node),
            ('PREFIX', self.prefix),
            ('PORTS', ports),
        ):
            text = text.replace(placeholder, value)
        peers.write(path, text)
        os.chmod(path, 0o755)

    def start_pdu(self):
        self.program(f'{self.dir}/strip', PDU_SCRIPT)
        self.pdu = self.spawn(
            'bmc',
            [f'{BUILD}/test/fence_pdu', 'tcp', '10.80.0.100', '502', f'{self.dir}/strip'],
            'pdu.log',
        )

    # ---- Power control ----
    @contextlib.contextmanager
    def locked(self, node):
        """Holds the lock that serializes power operations on the node."""
        with open(f'{self.dir}/{node}.lock', 'w', encoding='ascii') as f:
            fcntl.flock(f, fcntl.LOCK_EX)
            yield

    def boot_powered_nodes(self):
        while not self.ended.wait(0.02):
            for node in self.names:
                try:
                    if os.path.exists(f'{self.dir}/{node}.boot'):
                        self.boot_after_delay(node)
                except (Failure, OSError) as error:
                    self.trouble.append(f'{node} did not boot: {error}')

    def boot_after_delay(self, node):
        flag = f'{self.dir}/{node}.boot'
        try:
            if time.time() - os.stat(flag).st_mtime < self.boot_delay:
                return
        except FileNotFoundError:  # the node has been powered off again
            return
        with self.locked(node):
            # the node was powered off while this thread waited for the lock
            if not os.path.exists(flag):
                return
            os.unlink(flag)
            if os.path.exists(f'/run/netns/{self.ns(node)}'):
                return
            shutil.rmtree(f'{self.dir}/{node}/run', ignore_errors=True)
            os.makedirs(f'{self.dir}/{node}/run')
            self.make_host(node)
            self.connect_management(node, f'10.80.0.{int(node[1:])}')
            self.start_responder(node)
            self.start(node)

    def power_log(self, node):
        """Returns the power history as (Watch.now() time, 'off' | 'on' | 'crash'), oldest first."""
        with contextlib.suppress(FileNotFoundError), open(
            f'{self.dir}/{node}.power', encoding='ascii'
        ) as f:
            return [(int(float(line.split()[0]) * 1e6), line.split()[1]) for line in f]
        return []

    def offs(self, node):
        return [t for t, action in self.power_log(node) if action == 'off']

    def power_cuts(self, node):
        """Returns the times at which the node was powered off. Unlike offs(), this counts a
        power-off only once if the command was repeated because of a slow device.
        """
        runs = itertools.groupby(self.power_log(node), key=lambda entry: entry[1])
        return [next(entries)[0] for action, entries in runs if action == 'off']

    def die(self, node):
        """Simulates a mains failure. The BMC stays reachable and reports "off"."""
        self.switch_mains(node, '0')

    def press_power_button(self, node):
        """Powers the node on, as if its power button had been pressed."""
        self.switch_mains(node, '1')

    def switch_mains(self, node, state):
        bmc = self.bmc[node].dir
        sh(f'{bmc}/machine', state, env={**os.environ, 'BMC_READING': f'{bmc}/power'})

    def crash(self, node):
        """Simulates a kernel crash: the node stops responding, but its BMC still reports "on"."""
        sh(f'{self.bmc[node].dir}/machine', 'crash')

    def cut_interconnect(self, up=False):
        """Cuts or restores the interconnect of all nodes. BMCs and clients stay reachable."""
        sh('ip', '-n', self.ns('sw'), 'link', 'set', 'br1', 'up' if up else 'down')

    def has_address(self, node):
        return os.path.exists(f'/run/netns/{self.ns(node)}') and super().has_address(node)

    def close(self):
        self.ended.set()
        if self.boot_thread.is_alive():
            self.boot_thread.join()
        super().close()

    def __exit__(self, kind, value, trace):
        super().__exit__(kind, value, trace)
        if self.trouble and not kind:
            raise Failure('; '.join(self.trouble))
