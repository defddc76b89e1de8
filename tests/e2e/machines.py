# SPDX-License-Identifier: GPL-3.0-or-later
"""Nodes that resemble freshly installed machines: each is a container that boots systemd, with
Holdfast installed at its usual paths (see boot-node). Machines borrow this machine's programs, and
are quick to create. StockMachines are unmodified Debian with Holdfast's packages.

Node nN has 10.0.0.N on eth0, 10.1.0.N on eth1, and a BMC at 10.80.0.10N. The client, 10.0.0.254, is
also the gateway.
"""
import contextlib
import fcntl
import os
import re
import shutil
import signal
import struct
import sys
import time
from pathlib import Path

import pexpect

import loop_device
import stock
from lib import BUILD, TOP, WAIT_TIMEOUT, Failure, build_helper, check, report, sh
from power import PoweredCluster
from unit_watch import UnitWatch

ENVIRONMENT = {
    'PATH': '/usr/sbin:/usr/bin',
    'HOME': '/root',
    'LANG': 'C.UTF-8',
    'TERM': 'dumb',
    'NO_COLOR': '1',
    'SYSTEMD_PAGER': '',
    'PAGER': 'cat',
    'DEBIAN_FRONTEND': 'noninteractive',
}
CONFIRMATION = r'\[(y/N|Y/n)\]'
PROMPTS_MAX = 30
FS_IOC_SHUTDOWN, SHUTDOWN_WITHOUT_LOG_FLUSH = 0x8004587D, 2
# These capabilities only act on the kernel that the nodes share with this machine.
BOUNDING_SET = (
    '-sys_time,-sys_module,-sys_rawio,-syslog,-audit_control,-mac_admin,-wake_alarm,-block_suspend'
)
STOP_BUS = 'systemctl mask --runtime --now dbus.socket dbus.service'
START_BUS = 'systemctl unmask --runtime dbus.socket dbus.service; systemctl start dbus'
# Without the bus and its own socket, systemd can be reached only through HIDDEN_SYSTEMD (G22c).
HIDDEN_SYSTEMD = 'unshare --mount sh -c "umount /run/systemd/private; {}"'
HIDE_SYSTEMD = f'mount --bind /dev/null /run/systemd/private; {HIDDEN_SYSTEMD.format(STOP_BUS)}'
REVEAL_SYSTEMD = f'umount /run/systemd/private; {START_BUS}'
CONFIG = '/etc/holdfast/holdfast.conf'
WATCHDOG_LOG = '/var/log/watchdog'
# The device has a slice of its own, which keeps running when the rest of the node hangs.
WATCHDOG_UNITS = {
    'watchdog-device.service': f'''[Unit]
DefaultDependencies=no
[Service]
Slice=hardware.slice
CPUSchedulingPolicy=fifo
CPUSchedulingPriority=99
ExecStartPre=mkdir /dev/emulated
ExecStart=sh -c "sleep infinity | watchdog_device /dev/emulated >{WATCHDOG_LOG}"
ExecStartPost=sh -c "until [ -e /dev/emulated/watchdog ]; do sleep 0.02; done"
''',
    'hardware.slice': '[Unit]\nDefaultDependencies=no\n',
}


class Terminal:
    """Runs shell commands on a terminal, and answers every confirmation prompt with yes."""

    def __init__(self, prefix, script):
        command = [*prefix, 'bash', '-e', '-o', 'pipefail', '-c', f'cd\n{script}']
        self.child = pexpect.spawn(
            command[0],
            command[1:],
            env=ENVIRONMENT,
            encoding='utf-8',
            codec_errors='replace',
            timeout=150,
            dimensions=(50, 100),
        )
        self.output = ''

    def expect(self, pattern):
        """Reads the output up to `pattern`, and returns the match."""
        for _ in range(PROMPTS_MAX):
            is_prompt = self.child.expect([pattern, CONFIRMATION])
            self.output += self.child.before.replace('\r', '')
            if not is_prompt:
                return self.child.match
            self.child.sendline('y')
        raise AssertionError(f'the command keeps prompting:\n{self.output[-3000:]}')

    def finish(self):
        """Waits for the commands to end, and returns their exit status."""
        self.expect(pexpect.EOF)
        status = self.child.wait()
        self.child.close()
        return status


class Machines(PoweredCluster):
    NET = 0

    def __init__(self, nodes=2):
        super().__init__(nodes=nodes)
        self.disks = {node: {} for node in self.names}  # path on the node -> loop device
        self.cgroup = f'{self.cgroups()[0]}/{self.prefix}machines'
        self.env['BOUNDING_SET'] = BOUNDING_SET

    def add_disk(self, *paths, size='64M'):
        """Gives all nodes an empty shared disk that appears under the given paths. Call this before
        up()."""
        image = f'{self.dir}/{os.path.basename(paths[0])}.disk'
        sh('truncate', '-s', size, image)
        # Each node needs its own device, because exclusive opens are kernel-wide.
        for disks in self.disks.values():
            disks.update(dict.fromkeys(paths, loop_device.attach(image)))

    def install(self, image):
        """Installs Holdfast in the image that all nodes boot from."""
        sh('env', f'DESTDIR={image}', f'BUILD={BUILD}', f'{TOP}/packaging/install-files')

    def up(self, start=True):
        image = Path(self.dir, 'image')
        (image / 'usr/lib').mkdir(parents=True)
        (image / 'lib').symlink_to('usr/lib')
        self.install(image)
        self.make_net()
        for node in self.names:
            self.start(node)
        for node in self.names:
            self.wait_booted(node)
        return self

    def make_net(self):
        super().make_net()
        UnitWatch(self).start()

    def make_host(self, name):
        super().make_host(name)
        if name in self.names:
            self.ip(name, 'route add default via 10.0.0.254')

    def start_responder(self, node):
        """Does nothing, because only the services that a guide installs may answer the client."""

    def start(self, node, programs=None):
        cgroup = f'{self.cgroup}/{node}-{len(self.processes)}'
        os.makedirs(cgroup)
        disks = ' '.join(f'{path}={device}' for path, device in self.disks[node].items())
        script = (
            f'echo $$ >{cgroup}/cgroup.procs && exec nsenter --net=/run/netns/{self.ns(node)} '
            'unshare --mount --pid --uts --ipc --cgroup --kill-child '
            f'{TOP}/tests/e2e/boot-node {self.dir}/{node} {self.dir}/image {node} {disks}'
        )
        self.agents[node] = self.spawn_on_host(['sh', '-c', script], f'{node}.log')

    def init_pid(self, node):
        """Returns the pid of the node's systemd, or None if it is not running."""
        for pid in self.tree(node)[1:2]:
            with contextlib.suppress(OSError):
                if Path(f'/proc/{pid}/comm').read_text() == 'systemd\n':
                    return pid
        return None

    def wait_booted(self, node):
        self.wait(f'systemd on {node}', lambda: self.init_pid(node))
        self.wait_for(node, 'systemctl is-active multi-user.target')

    def wait_halted(self, node):
        """Waits until the node has shut down, and then removes its network stack."""
        self.wait(f'{node} to shut down', lambda: self.agents[node].poll() is not None, 180)
        self.die(node)

    def cut_power(self, node, mount_point):
        """Like die(), but the file system on `mount_point` also loses its unwritten data, which the
        kernel that all nodes share would otherwise write."""
        directory = os.open(self.path(node, mount_point), os.O_DIRECTORY)
        for cgroup in Path(self.cgroup).glob(f'{node}-*'):
            (cgroup / 'cgroup.freeze').write_text('1')
        fcntl.ioctl(directory, FS_IOC_SHUTDOWN, struct.pack('I', SHUTDOWN_WITHOUT_LOG_FLUSH))
        os.close(directory)
        self.die(node)

    def boot(self, node):
        self.press_power_button(node)
        self.wait_booted(node)

    def path(self, node, path):
        """Returns the path through which the test can access a file of the node."""
        return Path(f'/proc/{self.init_pid(node)}/root{path}')

    def socket(self, node):
        return str(self.path(node, '/run/holdfast/agent.sock'))

    def write(self, node, path, text):
        self.run(node, f"mkdir -p {os.path.dirname(path)}; cat >{path} <<'END.'\n{text}END.")

    def login_prefix(self, node):
        """Returns the arguments that run a command on the node, outside all of its units."""
        pid = self.init_pid(node)
        check(pid, f'{node} is not running')
        join_cgroup = 'mkdir -p $0 && echo $$ >$0/cgroup.procs && exec "$@"'
        cgroup = f'/proc/{pid}/root/sys/fs/cgroup/terminal'
        return ['sh', '-c', join_cgroup, cgroup, 'nsenter', '-a', f'-t{pid}']

    def terminal(self, host, script):
        if host == 'client':
            return Terminal(['nsenter', f'--net=/run/netns/{self.ns("c")}'], script)
        if 'apt install' in script:
            script = f'apt-get -qq update\n{script}'
        return Terminal(self.login_prefix(host), script)

    def run(self, host, script, status=0):
        """Runs shell commands on a node or on 'client', and returns their output."""
        terminal = self.terminal(host, script)
        actual = terminal.finish()
        assert actual == status, f'{host}: exit status {actual} from:\n{script}\n{terminal.output}'
        return terminal.output

    def wait_for(self, host, script, status=0):
        """Like run(), but repeats the commands until they have the expected exit status."""
        deadline = time.monotonic() + WAIT_TIMEOUT
        while time.monotonic() < deadline:
            terminal = self.terminal(host, script)
            if terminal.finish() == status:
                return terminal.output
            time.sleep(0.3)
        return self.run(host, script, status)

    def wait_healthy(self):
        for node in self.daemons:
            self.wait_for(node, 'holdfast status')

    def create_cluster(self, config, nodes=None, status=0):
        """Starts the cluster, and waits until `holdfast status` exits with `status`."""
        self.run('n1', 'holdfast keygen /etc/holdfast/key')
        key = self.path('n1', '/etc/holdfast/key').read_bytes()
        for node in nodes or self.daemons:
            self.path(node, '/etc/holdfast/key').touch(0o600)
            self.path(node, '/etc/holdfast/key').write_bytes(key)
            self.write(node, CONFIG, config)
            self.run(node, 'systemctl enable --now holdfast')
        for node in self.witness_keys:
            self.path(node, '/root/ticket').write_text(self.run('n1', 'holdfast config ticket'))
            self.run(node, 'systemctl enable --now holdfast-witness; holdfast-witness add ticket')
        for node in nodes or self.daemons:
            self.wait_for(node, 'holdfast status', status)
        return self

    def add_watchdogs(self):
        """Emulates /dev/watchdog until the next reboot. The device never resets its node."""
        for node in self.names:
            sh('cp', build_helper('watchdog_device'), str(self.path(node, '/usr/bin')))
            self.run(
                node,
                'mkdir /dev/emulated; ln -s emulated/watchdog /dev/watchdog\n'
                'systemd-run sh -c "sleep infinity | watchdog_device /dev/emulated >/dev/null"',
            )
            self.wait_for(node, 'test -e /dev/watchdog')

    def tail(self):
        for node in filter(self.init_pid, self.agents):
            log = self.run(node, 'journalctl -n 30 -o cat || true; holdfast status || true')
            print(f'--- {node}\n{log}', file=sys.stderr)
        super().tail()

    def kill_all_processes(self):
        super().kill_all_processes()
        if os.path.exists(self.cgroup):
            events = Path(self.cgroup, 'cgroup.events')
            self.wait('the nodes to exit', lambda: 'populated 0' in events.read_text())
            usage = Path(self.cgroup, 'cpu.stat').read_text().split()[1]
            report(f'the nodes used {int(usage) / 1e6:.1f} s of CPU time')
            for directory, _, _ in os.walk(self.cgroup, topdown=False):
                os.rmdir(directory)
        for device in {device for disks in self.disks.values() for device in disks.values()}:
            sh('losetup', '-d', device)


class StockMachines(Machines):
    """Unmodified Debian (see stock.py). `apt install NAME` works in every script, for any package
    of the release. Holdfast's packages are in /root, and a new node installs those that match the
    pattern `holdfast`."""

    def __init__(self, nodes=2, holdfast='holdfast*.deb'):
        stock.prepare_root()
        self.packages = stock.build_packages()
        super().__init__(nodes)
        self.holdfast = holdfast
        self.env.update(STOCK_ROOT=str(stock.ROOT), APT_REPOSITORY=str(stock.REPOSITORY))

    def install(self, image):
        (image / 'root').mkdir(0o700)
        for package in self.packages:
            shutil.copy(package, image / 'root')

    def wait_booted(self, node):
        super().wait_booted(node)
        installed = Path(self.dir, node, 'installed')
        if self.holdfast and not installed.exists():
            self.apt_install(f'./{self.holdfast}', [node])
            installed.touch()

    def login_prefix(self, node):
        return [*super().login_prefix(node), 'setpriv', f'--bounding-set={BOUNDING_SET}']

    def terminal(self, host, script):
        installations = re.findall(r'\bapt install ([^\n;&|#<>]*)', script)
        for arguments in installations:
            stock.download('install', *(w for w in arguments.split() if not w.endswith('.deb')))
        terminal = super().terminal(host, script)
        if installations:
            terminal.child.timeout = 600
        return terminal

    def apt_install(self, arguments, nodes=None):
        """Installs packages on all nodes or on `nodes`. Debian enables and starts the servers."""
        script = f'apt install --yes {arguments} >/root/apt.log 2>&1 || ! cat /root/apt.log'
        for terminal in [self.terminal(node, script) for node in nodes or self.names]:
            assert terminal.finish() == 0, terminal.output


class RebootingMachines(Machines):
    """Containers that reboot, power off and are reset by their watchdogs like real machines."""

    def install_watchdog(self, image, user='holdfast.service'):
        """Adds /dev/emulated/watchdog to the image. It appears before the unit `user` starts."""
        dependency = '[Unit]\nWants=watchdog-device.service\nAfter=watchdog-device.service\n'
        for name, text in {**WATCHDOG_UNITS, f'{user}.d/watchdog.conf': dependency}.items():
            file = image / 'usr/lib/systemd/system' / name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(text, encoding='ascii')
        (image / 'usr/bin').mkdir(exist_ok=True)
        shutil.copy(build_helper('watchdog_device'), image / 'usr/bin')

    def disk_path(self, node, path):
        """Like path(), for files below /var, but also works while the node is off."""
        return Path(f'{self.dir}/{node}/root{path}')

    def start(self, node, programs=None):
        self.disk_path(node, WATCHDOG_LOG).unlink(missing_ok=True)
        super().start(node)

    def boot_powered_nodes(self):
        while not self.ended.wait(0.03):
            for node in list(self.agents):
                try:
                    self.follow_firmware(node)
                    self.boot_after_delay(node)
                except (Failure, OSError) as error:
                    self.trouble.append(f'{node} did not boot: {error}')

    def follow_firmware(self, node):
        """Carries out a reboot or power-off that the node or its watchdog has asked for."""
        if not self.has_power(node):
            return
        # reboot(2) in a PID namespace ends its init with SIGHUP, or with SIGINT for a power-off.
        status = self.agents[node].poll()
        if status == -signal.SIGINT:
            self.die(node)
        elif status == -signal.SIGHUP or self.has_watchdog_expired(node):
            self.crash(node)
            if self.bmc[node].power() == '1':
                sh(f'{self.bmc[node].dir}/machine', '1')

    def has_watchdog_expired(self, node):
        with contextlib.suppress(FileNotFoundError):
            return ' reset ' in self.disk_path(node, WATCHDOG_LOG).read_text(encoding='ascii')
        return False

    def has_power(self, node):
        return os.path.exists(f'/run/netns/{self.ns(node)}')
