# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the monitoring of paths to shared disks (docs/design/disk-paths.md).

Loop devices simulate a multipath map and its two paths. Each node sees private files in place of
their sysfs directories.
"""
import fcntl
import os
import pathlib
import shutil
import socket
import subprocess
import time

import pytest

import loop_device
from lib import BIN, WAIT_TIMEOUT, check, other_node, sh
from test_disks import DiskCluster

pytestmark = pytest.mark.root


class FakeMultipath:
    """One node's view of the multipath map `device`, with the paths `paths` and a running
    multipathd.
    """

    def __init__(self, directory, device, paths):
        self.dir = pathlib.Path(directory)
        self.map = os.path.basename(device)
        self.paths = [os.path.basename(path) for path in paths]
        self.pid_file = None
        self.write(f'{self.map}/dm/uuid', 'mpath-36001')
        self.write(f'{self.map}/dm/name', 'lun1')
        for name in (self.map, *self.paths):
            for attribute in ('size', 'dev', 'ro'):
                text = pathlib.Path(f'/sys/class/block/{name}/{attribute}').read_text('ascii')
                self.write(f'{name}/{attribute}', text.strip())
        for path in self.paths:
            self.write(f'{self.map}/slaves/{path}', '')
        self.write('run/multipathd.pid', '1')
        self.set_working(2)
        self.start_multipathd()

    def write(self, name, text, mode=0o644):
        path = self.dir / name
        path.parent.mkdir(parents=True, exist_ok=True)
        new = self.dir / 'new'
        new.write_text(f'{text}\n', 'ascii')
        new.chmod(mode)
        new.replace(path)

    def set_working(self, count):
        for i, path in enumerate(self.paths):
            self.write(f'{path}/device/state', 'running' if i < count else 'transport-offline')

    def start_multipathd(self):
        self.pid_file = os.open(self.dir / 'run/multipathd.pid', os.O_RDWR)
        fcntl.lockf(self.pid_file, fcntl.LOCK_EX)

    def stop_multipathd(self):
        if self.pid_file is not None:
            os.close(self.pid_file)
        self.pid_file = None

    def mounts(self):
        binds = [(name, f'/sys/devices/virtual/block/{name}') for name in (self.map, *self.paths)]
        return ''.join(
            f'mount -n --bind {self.dir}/{name} {place}; '
            for name, place in (*binds, ('run', '/run'))
        )


def attach_paths(image):
    return [loop_device.attach(image, '--read-only') for _ in range(2)]


class MultipathDisk(DiskCluster):
    def __init__(self):
        self.path_devices, self.stacks = [], {}
        super().__init__()
        self.path_devices = attach_paths(f'{self.dir}/disk')
        self.stacks = {
            node: FakeMultipath(f'{self.dir}/stack-{node}', self.loop, self.path_devices)
            for node in self.names
        }

    def own_mounts(self, node):
        return super().own_mounts(node) + self.stacks[node].mounts()

    def close(self):
        for stack in self.stacks.values():
            stack.stop_multipathd()
        for device in self.path_devices:
            sh('losetup', '-d', device, check=False)
        super().close()

    def wait_reason(self, text):
        def shown(node):
            verdict = self.status(node)['verdict']
            return verdict['level'] != 'healthy' and any(text in r for r in verdict['reasons'])

        self.wait(f'all nodes to report "{text}"', lambda: all(map(shown, self.names)), 60)

    def wait_no_reason(self, *texts):
        def gone(node):
            return not any(t in r for t in texts for r in self.status(node)['verdict']['reasons'])

        self.wait(f'the end of {texts}', lambda: all(map(gone, self.names)), 60)


@pytest.mark.slow
def test_lost_paths(use_cluster):
    """Every node reports failed paths. If all nodes lose all paths, the group stays and waits. If
    only the owner loses them, the group moves.
    """
    c = use_cluster(MultipathDisk())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']
    standby = other_node(c, owner)

    c.stacks[owner].set_working(1)
    c.stacks[standby].stop_multipathd()
    c.wait_reason(f'node {owner} has 1 of 2 paths to disk lun1')
    c.wait_reason(f'node {standby}: multipathd is not running')
    c.stacks[standby].start_multipathd()

    standbys = [node for node in c.names if node != owner]
    for node in standbys:
        c.stacks[node].set_working(0)
    for node in standbys:
        c.wait_reason(f'group db cannot run on {node}: disk lun1 has no working path')
    c.stacks[owner].set_working(0)
    c.wait_reason(f'group db waits on {owner}: disk lun1 has no working path')
    c.wait('the owner to decide to wait', lambda: c.events(owner, 'storage-wait'), 60)
    for node in (owner, *standbys):
        c.stacks[node].set_working(2)
        c.wait_no_reason(f'node {node} has', f'on {node}: disk')
    c.wait_no_reason('multipathd')
    check(not c.events(owner, 'resource-stopping'), 'the group was stopped during the pause')

    c.stacks[owner].set_working(0)
    c.wait('the handover', lambda: c.events(owner, 'storage-handover'), 90)
    c.wait_group(owner, 'db', current=standbys)
    check(owner not in c.mounted(), f'the disk is still mounted on {owner}')
    c.stacks[owner].set_working(2)
    c.wait_no_reason('path')
    c.wait(
        'the former owner to be a candidate again',
        lambda: not any(c.group(node, 'db')['failed_on'] for node in c.names),
    )


class DiskWithCheckLog(MultipathDisk):
    """Appends a line to DIR/failed-checks whenever the disk's health check fails."""

    def own_mounts(self, node):
        program = shutil.copy(f'{BIN}/holdfast-disk', self.stacks[node].dir)
        self.stacks[node].write(
            'wrapper',
            f'#!/bin/sh\n[ "$1" = look ] || exec {program} "$@"\n'
            f'{program} "$@" || {{ s=$?; echo $s >>{self.dir}/failed-checks; exit $s; }}',
            0o755,
        )
        wrapper = self.stacks[node].dir / 'wrapper'
        return f'mount -n --bind {wrapper} {BIN}/holdfast-disk; {super().own_mounts(node)}'


@pytest.mark.slow
def test_disk_lost_during_outage(use_cluster):
    """The first health check after an outage counts, although the monitor has just started (E6)."""
    c = use_cluster(DiskWithCheckLog())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']
    for stack in c.stacks.values():
        stack.set_working(0)
    c.wait('the owner to decide to wait', lambda: c.events(owner, 'storage-wait'), 60)
    check(c.within(owner, f'mount -n -o remount,ro {c.dir}/data').wait() == 0, 'not remounted')
    c.stacks[owner].set_working(2)
    c.wait('the loss to be noticed', lambda: c.events(owner, 'resource-lost'), 60)
    failed = pathlib.Path(f'{c.dir}/failed-checks').read_text('ascii').split()
    check(len(failed) == 1, f'the resource was lost only after {len(failed)} failed checks')
    c.wait_group(owner, 'db', current=[owner])


def test_takeover_prerequisites_are_checked(tmp_path):
    """`holdfast-disk paths` reports unmet prerequisites of a start, and keeps working while LVM
    hangs.
    """
    sh('truncate', '-s', '1M', f'{tmp_path}/disk')
    devices = [loop_device.attach(f'{tmp_path}/disk'), *attach_paths(f'{tmp_path}/disk')]
    stack = FakeMultipath(tmp_path, devices[0], devices[1:])
    os.mkfifo(tmp_path / 'never')
    # readers of the FIFO block until this descriptor is closed
    hang = os.open(tmp_path / 'never', os.O_RDWR)
    stack.write('config', 'defaults {\n\tpolling_interval 5\n}')
    for name, script in {
        'mpathpersist': '',
        'lvmconfig': 'exit 5',
        'multipath': f'cat {tmp_path}/config',
        'multipathd': f'cat {tmp_path}/config',
        'vgs': f'case "$*" in *hung*) cat {tmp_path}/never;; esac\n'
        f'echo "  {devices[0]}"; echo "  [unknown]"',
    }.items():
        stack.write(f'bin/{name}', f'#!/bin/sh\n{script}', 0o755)
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    ours.settimeout(WAIT_TIMEOUT)

    def wait_for(*present, absent=()):
        deadline, report = time.monotonic() + 60, ''
        while not all(t in report for t in present) or any(t in report for t in absent):
            check(time.monotonic() < deadline, f'expected {present}, the last report is: {report}')
            report = ours.recv(65536).decode()

    with theirs:
        process = subprocess.Popen(
            [
                'unshare',
                '--mount',
                'sh',
                '-c',
                f'{stack.mounts()} exec "$@"',
                'sh',
                f'{BIN}/holdfast-disk',
                'paths',
                '0:l:/dev/hung/data',
                f'1:r:{devices[0]}',
                '2:l:/dev/partial/data',
                f'3::{devices[1]}',
            ],
            stdin=theirs,
            env={**os.environ, 'PATH': f'{tmp_path}/bin:{os.environ["PATH"]}'},
        )
    try:
        wait_for(
            ' 2 2 lun1\n',
            'blocked 1 multipath.conf needs "reservation_key file"',
            'warning 2 a disk of volume group partial is missing',
        )
        stack.write('config', 'defaults {\n\treservation_key file\n}')
        wait_for(' 2 2 lun1\n', absent=['blocked'])
        stack.stop_multipathd()
        stack.set_working(0)
        wait_for(
            'blocked 1 multipathd is not running',
            ' 0 2 lun1\n',
            'lost 1 ',
            'lost 2 ',
            absent=['lost 0 ', 'lost 3 '],
        )
        ours.close()
        check(process.wait(WAIT_TIMEOUT) == 0, 'the process must end with its socket')
    finally:
        ours.close()
        os.close(hang)
        process.kill()
        process.wait()
        stack.stop_multipathd()
        for device in devices:
            sh('losetup', '-d', device, check=False)
