# SPDX-License-Identifier: GPL-3.0-or-later
"""The Holdfast clusters of the benchmark `disturbances`, each set up as its guide describes."""
import contextlib
import re
from pathlib import Path

from guide import Guide, read_blocks
from lib import TOP, Failure, sh
from power import PoweredCluster
from rig import Rig
from trio import ADDRESS, HOSTS, WATCHDOG

GATEWAY = '10.0.0.254'


class Isolation(Rig):
    """Two nodes and a witness, with `service add --isolate` (docs/service.md)."""

    measured_unit = 'slow'
    add_options = '--isolate'

    def __init__(self, previous_release=False):
        super().__init__('holdfast_*.deb')
        self.docs = Path(TOP, 'docs')
        self.daemon_nodes = HOSTS
        if previous_release:
            self.daemon_nodes = self.members  # Its witness is a full node.
            build = Path(sh(f'{TOP}/tests/compat/build-previous-release').stdout.strip())
            self.packages = sorted(build.glob('holdfast_*.deb'))
            self.docs = build.absolute().parent / 'docs'

    @contextlib.contextmanager
    def open_guide(self, page):
        """Opens the page of the release that is measured. Its output goes to a log file."""
        with open(f'{self.dir}/guides.log', 'a', encoding='utf-8') as log:
            with contextlib.redirect_stdout(log):
                yield Guide(self, self.docs / page)

    def enable_watchdogs(self):
        blocks = read_blocks(self.docs / 'service.md')
        commands = next(block.text for block in blocks if block.action == 'custom')
        self.run('n1', commands.replace('true', f'{WATCHDOG} --yes'))
        self.wait_healthy()

    def configure(self):
        self.set_up_holdfast()

    def add_service(self):
        check = f'--check http://{ADDRESS}/' if self.unit == 'haproxy' else ''
        options = f'--address {ADDRESS}/24 {self.add_options} {check}'
        self.run('n1', f'holdfast service add {self.unit} {options}')

    def remove_service(self):
        self.run('n1', f'holdfast service remove {self.unit} --yes')

    def is_idle(self):
        """Also ends the quarantines and failure records that earlier trials have caused."""
        node = self.daemon_nodes[-1]
        status = self.status(node)
        if not status or any(group['status'] != 'Online' for group in status['groups']):
            return False
        commands = [f'holdfast node start {host}' for host in HOSTS]
        commands += [f'holdfast group start {group["name"]}' for group in status['groups']]
        script = ''.join(f'{command} || true; ' for command in commands) + 'holdfast status'
        try:
            return self.terminal(node, script).finish() == 0
        except Failure:  # The node has just been reset.
            return False


class Watchdog(Isolation):
    """Two nodes and a witness, with watchdogs and best-effort isolation (docs/service.md)."""

    add_options = '--no-restart'

    def configure(self):
        self.set_up_holdfast()
        self.enable_watchdogs()


class Redis(Watchdog):
    """A primary and an asynchronous replica (docs/promotable-clones.md)."""

    measured_unit = 'redis-server'

    def add_service(self):
        with self.open_guide('promotable-clones.md') as guide:
            guide.substitute('10.0.0.101', ADDRESS)
            guide.substitute('$password', 'CHANGE-ME')
            # The guide extends a list of groups, which this cluster does not have yet.
            guide.substitute(' groups = (\n+', '+groups = (\n+')
            guide.substitute('\n+    },\n', '\n+    } );\n')
            guide.through('Configuration')


class PostgreSQL(Isolation):
    """A primary, a synchronous standby and a witness (docs/postgresql.md)."""

    measured_unit = 'postgresql'

    def add_service(self):
        self.run_parallel(self.hosts, 'systemctl enable --now postgresql')
        self.run('n1', f'holdfast postgres create --address {ADDRESS}/24')


class Gateway(Isolation):
    """The pair of docs/quick-start.md. It may run a service only as a clone, on both nodes."""

    members = HOSTS
    add_options = '--clone'

    def configure(self):
        self.set_up_holdfast(f'--arbiter {GATEWAY}')


class SharedDisk(Gateway):
    """A pair with watchdogs, a quorum disk and a data disk that has no reservation."""

    def up(self, start=True):
        self.add_disk('/dev/mapper/quorum', '/dev/holdfast/quorum')
        self.add_disk('/dev/mapper/data')
        return super().up(start)

    def configure(self):
        super().configure()
        self.enable_watchdogs()

    def adapt(self, guide):
        guide.substitute('watchdog = true', f'watchdog = "{WATCHDOG}"')
        guide.substitute(' reservation = true;', '')
        guide.substitute('; links = ', '; machine = "physical"; links = ')
        guide.substitute('files.service', f'{self.unit}.service')

    def follow_guide(self):
        with self.open_guide('shared-disk.md') as guide:
            identifier = re.search(r'id = "(\w+)"', guide.through('Prepare the disks'))[1]
            guide.substitute('0123456789abcdef', identifier)
            self.adapt(guide)
            guide.through('Configure the cluster')

    def add_service(self):
        self.follow_guide()


class QuorumDisk(SharedDisk):
    """The same pair without watchdogs and the guide's group, and with `service add --isolate`."""

    add_options = '--isolate'

    def configure(self):
        Gateway.configure(self)
        self.follow_guide()
        self.wait_healthy()

    def adapt(self, guide):
        config = next(block.text for block in guide.blocks if 'quorum_disk' in block.text)
        guide.substitute(config, config.partition('groups = ')[0].replace(' watchdog = true;', ''))

    def add_service(self):
        Isolation.add_service(self)


class Fencing(Isolation):
    """A pair with one network for heartbeats, and with `setup --bmc` (docs/fencing.md)."""

    members = HOSTS
    add_options = ''

    def connect_management(self, name, address):
        """The nodes reach the BMCs, but not each other, on the management network."""
        PoweredCluster.connect_management(self, name, address)
        if name in self.names:
            self.ip('sw', f'link set p{name}-m type bridge_slave isolated on')

    def join_options(self, node):
        return f'--bmc {self.bmc[node].address} --bmc-user admin --bmc-password /root/bmc.secret'

    def configure(self):
        self.run_parallel(self.members, 'umask 77; echo secret >bmc.secret')
        self.set_up_holdfast(self.join_options('n1'))


CONFIGURATIONS = {
    'isolation': Isolation,
    'watchdog': Watchdog,
    'redis': Redis,
    'postgresql': PostgreSQL,
    'shared-disk': SharedDisk,
    'quorum-disk': QuorumDisk,
    'fencing': Fencing,
    'gateway': Gateway,
}
