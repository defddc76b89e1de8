# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests file systems on a shared disk, simulated by a loop device and per-node mount namespaces."""
import os
import pathlib
import shutil
import signal
import subprocess
import time

import pytest

import loop_device
from lib import BIN, TOP, check, other_node, sh
from test_groups import ServiceCluster, group_config

pytestmark = pytest.mark.root


class DiskCluster(ServiceCluster):
    """A cluster with one file system, which the owner mounts at DIR/data."""

    MORE = ''

    def __init__(self, **kw):
        self.loop = None
        super().__init__(self.make_groups, **kw)

    def make_groups(self, _):
        sh('truncate', '-s', '16M', f'{self.dir}/disk')
        sh('mkfs.ext4', '-q', '-F', f'{self.dir}/disk')
        self.loop = loop_device.attach(f'{self.dir}/disk')
        disk = (
            f'{{ type = "disk"; name = "data"; device = "{self.loop}"; mount_point = '
            f'"{self.dir}/data"; {self.MORE} }}'
        )
        return [group_config('db', [disk, self.service('sdb', 'depends = [ "data" ];')])]

    def own_mounts(self, node):
        """Hides the kernel's list of file systems, in which a standby would find the owner's."""
        return 'mount -t tmpfs none /sys/fs/ext4; '

    def close(self):
        if self.loop:  # the device is released with its last unmount
            sh('losetup', '-d', self.loop, check=False)
        super().close()

    def mounted(self):
        """Returns the nodes in whose mount namespace the file system is mounted."""
        found = []
        for n in self.names:
            for pid in self.tree(n):
                try:
                    with open(f'/proc/{pid}/mountinfo', encoding='utf-8') as f:
                        if f'{self.dir}/data ' in f.read():
                            found.append(n)
                            break
                except OSError:
                    pass
        return found

    def within(self, node, script):
        """Starts a shell script in the mount namespace of the node's daemon, and returns its
        process.
        """
        return subprocess.Popen(
            ['nsenter', '-t', str(self.daemon_pid(node)), '-m', 'sh', '-c', script],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            text=True,
        )


@pytest.mark.slow
def test_file_system_moves_with_group(use_cluster):
    """The file system moves with its group even while a shell uses it, and is remounted after a
    manual unmount.
    """
    c = use_cluster(DiskCluster())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']
    check(c.mounted() == [owner], f'mounted on {c.mounted()}')
    c.within(owner, f'echo precious > {c.dir}/data/row; sync').wait()
    c.within(owner, f'umount {c.dir}/data').wait()
    c.wait('the loss to be noticed', lambda: c.events('n1', 'resource-lost'))
    c.wait(f'it to be mounted again on {owner}', lambda: c.mounted() == [owner])
    c.wait_group(owner, 'db', current=[owner])
    shell = c.within(owner, f'cd {c.dir}/data; echo; exec sleep 1000')
    shell.stdout.readline()
    target = other_node(c, owner)
    c.cli('n1', 'group', 'move', 'db', target, '--wait')
    shell.wait()
    c.wait(
        'who used it to be named',
        lambda: any('allow the unmount' in e['text'] for e in c.events('n1', 'resource-offline')),
    )
    check(c.mounted() == [target], f'moved, and mounted on {c.mounted()}')
    read = c.within(target, f'cat {c.dir}/data/row')
    check(read.communicate()[0] == 'precious\n', 'what was written is not there')
    c.power_off(target)
    left = next(n for n in c.names if n != target)
    c.wait_group(left, 'db', current=[n for n in c.names if n != target])
    check(len(c.mounted()) == 1, f'after a power cut mounted on {c.mounted()}')
    check(os.path.exists(c.loop), 'the disk is gone')


@pytest.mark.slow
def test_full_disk_is_reported(use_cluster):
    """As long as a file system is full, every node reports that in the first line of its status."""
    c = use_cluster(DiskCluster())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']

    def told(node):
        return (
            '1 of 1 group is affected by a full disk'
            in c.cli(node, 'status', check=False).stdout.partition('\n')[0]
        )

    c.within(owner, f'cat /dev/zero >{c.dir}/data/fill 2>/dev/null; sync').wait()
    c.wait('all nodes to say it', lambda: all(map(told, c.names)))
    check(
        f'group db is affected by a full disk while running on {owner}: '
        f'no space left on {c.dir}/data'
        in c.status('n1')['verdict']['reasons'],
        'where, and on which disk',
    )
    c.within(owner, f'rm {c.dir}/data/fill').wait()
    c.wait('the end of it', lambda: not any(map(told, c.names)))
    check(c.group('n1', 'db')['current'] == owner, 'it has moved, and its disk with it')


@pytest.mark.slow
def test_mount_on_standby_blocks_takeover(use_cluster):
    """If the shared disk is mounted by hand on a standby node, that is reported at once. Takeovers
    are blocked until the disk is unmounted there."""
    c = use_cluster(DiskCluster())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']
    borrower, free = (n for n in c.names if n != owner)
    c.within(borrower, f'mkdir -p {c.dir}/peek; mount {c.loop} {c.dir}/peek').wait()
    c.wait('the event', lambda: any(e['node'] == borrower for e in c.events(free, 'disk-in-use')))
    for n in c.names:
        c.wait(f'{n} to report it', lambda n=n: 'umount' in str(c.status(n)['verdict']['reasons']))
    told = c.status(free)['verdict']
    check(
        told['at_risk']
        and any(f'umount {c.dir}/peek' in r for r in told['reasons']),
        f'the status says {told}',
    )
    check(
        c.group(free, 'db')['current'] == owner and c.mounted() == [owner],
        'the group was stopped for it',
    )
    moved = c.cli('n1', 'group', 'move', 'db', free, check=False)
    check(moved.returncode != 0 and 'umount' in moved.stdout + moved.stderr, f'a move says {moved}')
    c.power_off(owner)
    c.wait(
        'the group to wait', lambda: (c.group(free, 'db')['blocked'] or {}).get('code') == 'in-use'
    )
    check(c.mounted() == [], f'on two nodes: {c.mounted()}')
    c.within(borrower, f'umount {c.dir}/peek').wait()
    c.wait_group(free, 'db', current=[borrower, free])
    c.wait('the warning to end', lambda: 'umount' not in str(c.status(free)['verdict']['reasons']))
    # A stray mount on the configured mount point is unmounted automatically.
    owner = c.group(free, 'db')['current']
    borrower = free if owner == borrower else borrower
    c.within(borrower, f'mount {c.loop} {c.dir}/data').wait()
    c.wait(
        'it to be found',
        lambda: any(e['node'] == borrower for e in c.events(owner, 'resource-found')),
    )
    c.wait('it to be unmounted', lambda: c.mounted() == [owner])
    # Power the node off. All test nodes share one kernel, so this node would otherwise consider the
    # disk in use indefinitely.
    c.power_off(borrower)


class NestedDiskCluster(DiskCluster):
    """Two nested file systems. The inner one is configured first, and has no explicit
    dependency."""

    def make_groups(self, _):
        super().make_groups(_)
        sh('truncate', '-s', '16M', f'{self.dir}/inner')
        sh('mkfs.ext4', '-q', '-F', f'{self.dir}/inner')
        self.inner = loop_device.attach(f'{self.dir}/inner')
        return [
            group_config(
                'db',
                [
                    f'{{ type = "disk"; name = "log"; device = "{self.inner}"; mount_point = '
                    f'"{self.dir}/data/log"; }}',
                    f'{{ type = "disk"; name = "data"; device = "{self.loop}"; mount_point = '
                    f'"{self.dir}/data/"; }}',
                ],
            )
        ]

    def close(self):
        sh('losetup', '-d', self.inner, check=False)
        super().close()

    def disks(self, node):
        """Returns the devices that a write below the outer and the inner mount point would reach.

        `findmnt --target` would also name a hidden mount.
        """
        names = {str(os.stat(device).st_rdev): device for device in (self.loop, self.inner)}
        numbers = self.within(node, f'cd {self.dir}; stat -c %d data data/log').communicate()[0]
        return [names.get(number, 'another device') for number in numbers.split()]


def test_nested_mounts(use_cluster):
    """The outer file system is mounted first, and the inner one is unmounted even if another mount
    hides it."""
    c = use_cluster(NestedDiskCluster())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']
    check(c.disks(owner) == [c.loop, c.inner], f'mounted in the wrong order: {c.disks(owner)}')
    # Without maintenance mode, the daemon could mount the disks again between these commands.
    c.cli(owner, 'maintenance', 'on', '--wait')
    reverse_order = c.within(
        owner,
        f'set -e; cd {c.dir}; umount data/log data; mkdir data/log; mount {c.inner} data/log; '
        f'mount {c.loop} data',
    )
    check(reverse_order.wait() == 0, 'cannot mount the disks in reverse order')
    check(c.disks(owner) == [c.loop, c.loop], f'the inner mount is not hidden: {c.disks(owner)}')
    c.cli(owner, 'maintenance', 'off', '--wait')
    c.wait('the inner mount to be visible again', lambda: c.disks(owner) == [c.loop, c.inner])
    c.wait_group(owner, 'db', current=[owner])
    mounts = c.within(owner, f'findmnt -n -o TARGET -S {c.inner}').communicate()[0].split()
    check(mounts == [f'{c.dir}/data/log'], f'the hidden mount remains: {mounts}')
    target = other_node(c, owner)
    c.cli('n1', 'group', 'move', 'db', target, '--wait')
    check(
        c.disks(target) == [c.loop, c.inner],
        f'moved, and mounted in the wrong order: {c.disks(target)}',
    )
    left = c.within(owner, f'grep {c.dir}/data /proc/self/mountinfo').communicate()[0]
    check(not left, f'still mounted on {owner}: {left}')


def build_scsi_target(path):
    flags = '-std=gnu2x', '-O2', '-D_GNU_SOURCE', f'-I{TOP}', '-shared', '-fPIC'
    sh('gcc', *flags, '-o', path, f'{TOP}/tests/e2e/scsi_target.c')


class ReservedDiskCluster(DiskCluster):
    """A disk with SCSI reservations. A fake libsgutils2 simulates the SCSI target."""

    MORE = 'reservation = true;'

    def own_mounts(self, node):
        """Wraps the programs that send SCSI commands, so that each node is a separate initiator."""
        commands = super().own_mounts(node)
        for name in ('holdfast-disk', 'fence_holdfast_scsi'):
            wrapper = f'{self.dir}/{node}/{name}'
            with open(wrapper, 'w', encoding='ascii') as f:
                f.write(
                    f'#!/bin/sh\nLD_PRELOAD={self.dir}/target.so SCSI_TARGET={self.dir}/target '
                    f'SCSI_HOST={self.number(node) - 1} exec {self.dir}/{name} "$@"\n'
                )
            os.chmod(wrapper, 0o755)
            commands += f'mount --bind {wrapper} {BIN}/{name}; '
        return commands

    def up(self, start=True):
        for name in ('holdfast-disk', 'fence_holdfast_scsi'):
            shutil.copy(f'{BIN}/{name}', self.dir)
        build_scsi_target(f'{self.dir}/target.so')
        return super().up(start)

    def fence(self, node, action, target):
        """Runs the fence agent on a node and returns its exit status."""
        agent = self.within(
            node,
            f'{BIN}/fence_holdfast_scsi --action={action} --plug={target} --cluster=e2e '
            f'--server-local={node} --devices={self.loop} 2>&1',
        )
        print(end=agent.communicate()[0] if agent.wait() == 1 else '')
        return agent.returncode

    def writers(self):
        """Returns the nodes that can write to the disk, according to n1."""
        return [n for n in self.names if self.fence('n1', 'status', n) == 0]


def test_scsi_reservation(use_cluster):
    """Only the owner can write. A node that loses the reservation stops its group at once and names
    the new holder.
    """
    c = use_cluster(ReservedDiskCluster())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']
    check(c.writers() == [owner], f'{owner} has the group, and {c.writers()} can write')
    target = other_node(c, owner)
    c.cli('n1', 'group', 'move', 'db', target, '--wait')
    check(c.writers() == [target], f'{target} has the group, and {c.writers()} can write')
    check(c.fence(owner, 'off', target) == 0, 'it is not cut off')
    c.wait(
        'the loss to be noticed',
        lambda: any(
            f'{owner} has taken the disk' in e['text'] for e in c.events('n1', 'resource-lost')
        ),
    )
    # The group usually restarts in place, but moves if the reservation is lost again while
    # mounting.
    c.wait('it to be back', lambda: c.writers() == [c.group('n1', 'db')['current']])
    c.wait_group('n1', 'db')
    c.cli('n1', 'group', 'stop', 'db', '--wait')
    check(c.writers() == c.names, 'the reservation outlives the group')


class SlowToStop(ReservedDiskCluster):
    """Logs the calls of holdfast-disk, and blocks the stop of the service while DIR/hold exists."""

    def service(self, name, extra=''):
        stop = f'while [ -e {self.dir}/hold ]; do sleep 0.1; done'
        return (
            f'{{ type = "exec"; name = "{name}"; start = [ "/bin/true" ]; '
            f'stop = [ "/bin/sh", "-c", "{stop}" ]; stop_timeout = "5m"; {extra} }}'
        )

    def own_mounts(self, node):
        commands = super().own_mounts(node)
        wrapper = pathlib.Path(self.dir, node, 'holdfast-disk')
        wrapper.write_text(
            wrapper.read_text().replace('\n', f'\necho "$*" >>{self.dir}/{node}/calls\n', 1)
        )
        return commands

    def calls(self, node, action):
        lines = pathlib.Path(self.dir, node, 'calls').read_text().splitlines()
        return [line for line in lines if line.startswith(action + ' ')]


@pytest.mark.slow
def test_incomplete_stop(use_cluster):
    """Tests stops that do not complete. Until a node has released the disk, the cluster must assume
    that the node can still write to it (docs/design/disk-paths.md)."""
    c = use_cluster(SlowToStop())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']
    target = other_node(c, owner)

    # While the stop of the service hangs, the daemon must fail the queued I/O, without waiting for
    # the disk resource to stop (E14). The test stops the service first, so that its stop already
    # hangs when `group stop` arrives.
    hold = pathlib.Path(c.dir, 'hold')
    hold.touch()
    stops = len(c.calls(owner, 'stop'))
    c.cli(owner, 'resource', 'stop', 'sdb')
    c.wait('the stop of the service', lambda: c.events(owner, 'resource-stopping'))
    # Wait, so that the test would notice if the daemon wrongly failed the queued I/O. A scheduling
    # delay here cannot make the test fail.
    time.sleep(1)
    check(not c.calls(owner, 'unblock'), 'I/O was failed although the disk is to stay')
    c.cli(owner, 'group', 'stop', 'db')
    c.wait('queued I/O to be failed', lambda: c.calls(owner, 'unblock'))
    check(len(c.calls(owner, 'stop')) == stops, 'the disk stopped before its service')

    # The disk is not part of a multipath map, so the test adds a map to the journal (E15).
    note = c.calls(owner, 'unblock')[0].split('note=')[1].split()[0]
    check(c.within(owner, f'echo dm-9999 >{note}:queueing').wait() == 0, 'no journal')
    c.cli(owner, 'group', 'start', 'db')
    c.wait(
        'queueing to be restored', lambda: c.within(owner, f'test ! -s {note}:queueing').wait() == 0
    )
    hold.unlink()
    c.ready('db')

    # A file system that the kernel itself is using cannot be unmounted, so the group must not move
    # (E13).
    image = f'{c.dir}/data/inner'
    check(c.within(owner, f'truncate -s 1M {image}').wait() == 0, 'no file')
    inner = loop_device.attach(f'/proc/{c.daemon_pid(owner)}/root{image}')
    try:
        c.cli(owner, 'group', 'move', 'db', target)
        c.wait(
            'status to name the node',
            lambda: f'node {owner} has not released a disk'
            in c.cli(target, 'status', check=False).stdout,
        )
        check(not c.calls(target, 'start'), f'{target} tried to take the disk')
        check(c.writers() == [owner], f'{c.writers()} can write')
    finally:
        sh('losetup', '-d', inner)
    c.wait(
        'the loop device to be released',
        lambda: not os.path.exists(f'/sys/block/{os.path.basename(inner)}/loop'),
    )
    c.cli(owner, 'group', 'start', 'db')
    c.ready('db')

    # The reservation is kept after the group stops, as long as the previous owner is not known to
    # be off (E8).
    lost = c.group(target, 'db')['current']
    left = other_node(c, lost)
    c.power_off(lost)
    c.wait_group(left, 'db', current=[n for n in c.names if n != lost])
    c.cli(left, 'group', 'stop', 'db', '--wait')
    check(c.fence(left, 'status', lost) == 2, f'{lost} can write again')


class DiskOnMapping(SlowToStop):
    """The disk depends on a resource that stands for a LUKS mapping, and stops before it."""

    MORE = SlowToStop.MORE + ' depends = [ "luks" ];'

    def make_groups(self, arg):
        disk = '{ type = "disk";'
        return [super().make_groups(arg)[0].replace(disk, f'{self.service("luks")}, {disk}')]

    def service(self, name, extra=''):
        return (SlowToStop if name == 'luks' else DiskCluster).service(self, name, extra)


@pytest.mark.parametrize('end', ['group stop', 'daemon exit', 'removal'])
def test_queueing_stays_off_until_group_has_stopped(use_cluster, end):
    """`cryptsetup close` hangs if multipath queues I/O again as soon as the disk has stopped. The
    queueing is restored afterwards, even if the daemon or the resource is gone by then (E15)."""
    c = use_cluster(DiskOnMapping())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']
    note = c.calls(owner, 'start')[0].split('note=')[1].split()[0]
    journal = pathlib.Path(f'/proc/{c.daemon_pid(owner)}/root{note}:queueing')
    if end == 'removal':
        journal = journal.with_name('mounted-removed:queueing')
    hold = pathlib.Path(c.dir, 'hold')
    hold.touch()
    # The disk is not part of a multipath map, so the test adds a map to the journal.
    with journal.open('w') as f:
        print('dm-9999', file=f, flush=True)
        if end == 'daemon exit':
            os.kill(c.daemon_pid(owner), signal.SIGTERM)
        else:
            c.cli(owner, 'group', 'stop', 'db')
        if end != 'removal':
            c.wait('the unmount', lambda: owner not in c.mounted())
            calls = len(c.calls(owner, 'unblock'))
            c.wait('queued I/O to be failed', lambda: len(c.calls(owner, 'unblock')) > calls + 1)
            check(os.fstat(f.fileno()).st_size > 0, 'queueing was restored too early')
        hold.unlink()
        c.wait('queueing to be restored', lambda: os.fstat(f.fileno()).st_size == 0)


class StorageFencedCluster(ReservedDiskCluster):
    """A cluster with storage fencing only, and no power fencing."""

    def __init__(self):
        super().__init__(extra='takeover = "fence";')

    def make_groups(self, _):
        groups = super().make_groups(_)
        self.more += (
            f'fencing = {{ devices = ( {{ name = "san"; agent = "{BIN}/fence_holdfast_scsi"; '
            'mechanism = "storage"; '
            f'parameters = {{ devices = "{self.loop}"; cluster = "e2e"; }}; }} ); }};\n'
        )
        return groups

    def more_of_node(self, node):
        return 'fence = ( { devices = [ "san" ]; } );'


@pytest.mark.slow
def test_takeover_after_storage_fencing(use_cluster):
    """After the owner's storage access is fenced and its lease has expired, another node takes over
    the group. The owner is not powered off."""
    c = use_cluster(StorageFencedCluster())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']
    left = other_node(c, owner)
    # Fencing must be verified for every node. That includes the standby nodes, although the
    # reservation already blocks their writes.
    for n in c.names:
        c.wait(
            f'{n} to verify the fencing of the other nodes',
            lambda n=n: {d['verification'] for d in c.fence_devices(n) or []} == {'seen-on'},
        )
    c.power_off(owner)
    c.wait_group(left, 'db', current=[n for n in c.names if n != owner])
    messages = c.wait('the event', lambda: [e['text'] for e in c.events(left, 'fence-confirmed')])
    check(any('the node itself keeps running' in t for t in messages), f'fencing said: {messages}')
    check(c.mounted() == [c.group(left, 'db')['current']], f'mounted on {c.mounted()}')
