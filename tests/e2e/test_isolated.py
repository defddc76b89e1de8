# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests systemd units that eBPF isolates from the network when the lease expires
(docs/design/kernel.md, K18). units.c emulates systemd.
"""
import contextlib
import os
import signal
import subprocess
import time

import pytest

from lib import Skipped, build_helper, check, report, sh
from test_volumes import VolumeCluster, start_cluster

pytestmark = [pytest.mark.root, pytest.mark.slow]

PORT = 7778
QUERY_SCRIPT = r"""import socket, sys
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.settimeout(float(sys.argv[3]))
try:
    s.connect((sys.argv[1], int(sys.argv[2])))
    s.send(b'who')
    print(s.recv(64).split(b'\0')[0].decode())
except OSError:
    pass
"""
# The emulated watchdogs of other tests are FUSE mounts, which would be leaks of the service (K24).
WITHOUT_FUSE = 'unshare', '--mount', 'sh', '-c', 'umount -aclt fuse; exec "$@"', 'sh'


class IsolatedUnitCluster(VolumeCluster):
    """A cluster whose service answers on every address of its node, and that has no usable
    watchdog.
    """

    def __init__(self, **kw):
        super().__init__(agent='watchdog = { device = "/dev/none"; timeout = "60s"; };', **kw)
        self.units = {}
        self.bpf = f'{self.dir}/bpf'
        os.makedirs(self.bpf)
        try:
            os.mkdir(f'{self.cgroups()[0]}/{self.ns("try")}')
            os.rmdir(f'{self.cgroups()[0]}/{self.ns("try")}')
        except OSError as error:
            raise Skipped(f'there are no cgroups here: {error}') from error
        if sh('mount', '-t', 'bpf', 'bpf', self.bpf, check=False).returncode:
            raise Skipped('there are no BPF file systems here')

    def own_mounts(self, node):
        if node in self.witnesses:
            return ''
        bus, directory = f'{self.dir}/{node}/bus', f'{self.dir}/{node}/systemd'
        if node not in self.units:
            os.makedirs(f'{directory}/system')
            args = [
                build_helper('units', '-lsystemd', '-lbpf'),
                bus,
                f'{self.cgroups()[0]}/{self.ns(node)}',
                self.bpf,
                directory,
                self.probe,
                'respond',
                node,
                str(PORT),
            ]
            # Use nsenter, because `ip netns exec` hides the cgroup hierarchy.
            enter = ['nsenter', f'--net=/run/netns/{self.ns(node)}', *WITHOUT_FUSE]
            self.units[node] = self.spawn_on_host([*enter, *args], f'{node}.units')
            self.wait('its socket', lambda: os.path.exists(bus))
        return (
            f'mkdir -p /run/systemd; mount --bind {directory} /run/systemd; mount --bind '
            f'{self.bpf} /sys/fs/bpf; export DBUS_SYSTEM_BUS_ADDRESS=unix:path={bus}; '
            f'{super().own_mounts(node)}'
        )

    def close(self):
        for process in self.units.values():
            process.send_signal(signal.SIGTERM)  # SIGTERM lets the emulator stop its service.
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(30)
        if self.units:
            sh('umount', self.bpf, check=False)
        self.units = {}
        super().close()

    def said(self, node):
        """Returns the state changes of the service on the node, oldest first."""
        with open(f'{self.dir}/{node}.units', encoding='utf-8') as f:
            return f.read().split()

    def query_service(self, node, seconds=20):
        """Queries the service at the node's own address, which the floating IP filter does not
        cover. Returns the reply.
        """
        return self.run_in(
            'c', 'python3', '-c', QUERY_SCRIPT, self.address(node, 0), str(PORT), str(seconds)
        ).stdout.strip()


def test_unit_is_isolated_when_daemon_hangs(use_cluster):
    """The owner's daemon hangs and cannot stop its service. The takeover does not wait for that
    stop, because the old instance is isolated from the network. The old instance is stopped as soon
    as its daemon resumes.
    """
    group = (
        '( { name = "app"; nodes = [ "n1", "n2" ]; resources = ( %s { type = "systemd"; name = '
        '"service"; unit = "app.service"; isolate_on_quorum_loss = true; } ); } )'
    )
    # Configure isolation from the start, because the takeover delay of the old configuration would
    # still apply to leases that were granted before a change.
    c = use_cluster(IsolatedUnitCluster(extra='stall_timeout = "1s";', groups=group % ''))
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '8M', '--wait')
    c.groups = group % '{ type = "volume"; name = "disk"; volume = "db"; },'
    with open(f'{c.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(c.config_text('n1'))
    c.cli('n1', 'config', 'apply', f'{c.dir}/new.conf', '--yes', '--stop-groups')
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    owner = c.wait_group('n3', 'app')['current']
    new_owner = 'n2' if owner == 'n1' else 'n1'
    c.wait('it to serve', lambda: c.query_service(owner) == owner)
    c.freeze(owner)
    since = time.monotonic()
    c.wait_group('n3', 'app', current=[new_owner])
    took = time.monotonic() - since
    c.wait('the other one to serve', lambda: c.query_service(new_owner) == new_owner)
    check(c.said(owner)[-1] == 'started', f'it has stopped, so this tries nothing: {c.said(owner)}')
    check(c.query_service(owner, 0.5) == '', 'two answer')
    c.thaw(owner)
    c.wait_members('n3', c.names)
    c.wait('its groups to be stopped', lambda: c.said(owner)[-1] == 'stopped')
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    check(c.said(new_owner)[-1] == 'started', f'the new one was disturbed: {c.said(new_owner)}')
    report(f'taken over in {took:.1f} s from {owner}, whose service went on and reached nobody')
