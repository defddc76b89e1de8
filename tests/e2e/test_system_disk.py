# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests a node whose system disk fails (P12, G100).

The state directories are on loop devices, which really fail while the page cache stays intact.
"""
import contextlib
import fcntl
import os
import struct
import subprocess
import time

import pytest

import loop_device
from lib import Cluster, check, sh
from test_groups import ServiceCluster, check_rejected, group_config
from test_watchdog import WatchdogCluster
from test_worker import EXT4_IOC_SHUTDOWN, EXT4_NOLOGFLUSH, copy_programs

pytestmark = [pytest.mark.root, pytest.mark.slow]


class OwnDisks(Cluster):
    """The nodes `with_disk` have a file system of their own at DIR/`target`."""

    def __init__(self, with_disk=('n1',), target='{node}/state', **kw):
        super().__init__(**kw)
        self.with_disk, self.target = with_disk, target
        self.exempt_from_manager_faults = True

    def mount_point(self, node):
        return f'{self.dir}/{self.target.format(node=node)}'

    def own_mounts(self, node):
        """The image is on a second file system, whose freezing makes the disk hang."""
        if node not in self.with_disk:
            return ''
        outer, attach = f'{self.dir}/{node}.outer', loop_device.__file__
        return (
            f'mkdir {outer} && mkfs.ext4 -q {outer}.img 256M && loop=$({attach} {outer}.img) && '
            f'mount $loop {outer} && losetup -d $loop && '
            f'mkfs.ext4 -q -e remount-ro -d {self.mount_point(node)} {outer}/image 128M && '
            f'loop=$({attach} {outer}/image) && echo $loop >{outer}.device && '
            f'mount $loop {self.mount_point(node)} && losetup -d $loop &&'
        )

    def inside(self, node, path):
        return f'/proc/{self.agents[node].pid}/root{path}'

    def loop(self, node):
        with open(f'{self.dir}/{node}.outer.device', encoding='ascii') as f:
            return f.read().strip()


class DiskCluster(OwnDisks, ServiceCluster):
    def __init__(self, **kw):
        super().__init__(make=lambda c: [group_config('app', [c.service('sapp')])], **kw)

    def serve_on_n1(self):
        self.up().ready('app')
        self.cli('n2', 'group', 'move', 'app', 'n1', '--wait', check=False)
        self.wait_group('n2', 'app', current=['n1'])
        return self

    def problems(self, node='n2'):
        return [p for p in self.status(node)['verdict']['problems'] if p['object'] in self.names]

    def failed_disks(self, node='n2'):
        return {p['object']: p for p in self.problems(node) if p['code'] == 'system-disk-failed'}


@contextlib.contextmanager
def io_errors(c, node):
    """A device without sectors fails every request. A write may extend the image in between."""
    while int(sh('blockdev', '--getsz', c.loop(node)).stdout):
        os.truncate(c.inside(node, f'{c.dir}/{node}.outer/image'), 0)
        sh('losetup', '--set-capacity', c.loop(node))
    yield


@contextlib.contextmanager
def aborted_file_system(c, node):
    name = os.path.basename(c.loop(node))
    with open(f'/sys/fs/ext4/{name}/trigger_fs_error', 'w', encoding='ascii') as f:
        f.write('test')
    yield


@contextlib.contextmanager
def shut_down_file_system(c, node):
    fd = os.open(c.inside(node, c.mount_point(node)), os.O_RDONLY)
    fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, struct.pack('I', EXT4_NOLOGFLUSH))
    os.close(fd)
    yield


@contextlib.contextmanager
def frozen(path):
    sh('fsfreeze', '--freeze', path)
    try:
        yield
    finally:
        sh('fsfreeze', '--unfreeze', path)


@contextlib.contextmanager
def hung_disk(c, node):
    """The loop device has one thread, so all requests queue up behind a write."""
    file = c.inside(node, f'{c.mount_point(node)}/other')
    with frozen(c.inside(node, f'{c.dir}/{node}.outer')):
        dd = ['dd', 'if=/dev/zero', f'of={file}', 'count=1', 'conv=fsync', 'status=none']
        writer = subprocess.Popen(dd)  # pylint: disable=consider-using-with
        yield
    writer.wait()


def check_gave_way(c):
    c.wait('the group to leave n1', lambda: c.running('sapp') in (['n2'], ['n3']), 90)
    c.wait('the reason of the move', lambda: c.events('n2', 'system-disk-move'))
    c.wait('the device in the status', lambda: c.loop('n1') in str(c.failed_disks().get('n1')))
    check('Reinstall' not in str(c.problems()), f'wrong advice: {c.problems()}')
    c.check_no_double_start()


@pytest.mark.parametrize('fault', [io_errors, aborted_file_system])
def test_groups_leave_failed_disk(use_cluster, fault):
    c = use_cluster(DiskCluster()).serve_on_n1()
    with fault(c, 'n1'):
        check_gave_way(c)
    check('system disk of n1' in c.cli('n2', 'explain').stdout.splitlines()[0], 'the timeline')


def test_groups_leave_hung_disk_and_do_not_return(use_cluster):
    c = use_cluster(DiskCluster()).serve_on_n1()
    with hung_disk(c, 'n1'):
        check_gave_way(c)
        check_rejected(c, 'n2', 'group', 'move', 'app', 'n1', says='system disk')
    c.wait('the recovery', lambda: not c.failed_disks())
    check(c.running('sapp') != ['n1'], 'the group has returned')


def test_groups_leave_failed_disk_with_programs(use_cluster):
    c = use_cluster(DiskCluster(target='bin'))
    copy_programs(c, 'holdfast-work')
    c.serve_on_n1()
    with shut_down_file_system(c, 'n1'):
        check_gave_way(c)


def test_failure_of_all_disks_moves_nothing(use_cluster):
    c = use_cluster(DiskCluster(with_disk=('n1', 'n2', 'n3'))).serve_on_n1()
    actions = c.told('sapp')
    with io_errors(c, 'n1'), io_errors(c, 'n2'), io_errors(c, 'n3'):
        c.wait('all failures in the status', lambda: len(c.failed_disks()) == 3, 60)
    check(c.told('sapp') == actions, f'the service was touched: {c.told("sapp")}')


def test_full_and_frozen_file_system_moves_nothing(use_cluster):
    """A backup freezes a file system while it takes a snapshot."""
    c = use_cluster(DiskCluster()).serve_on_n1()
    actions, state = c.told('sapp'), c.inside('n1', c.mount_point('n1'))
    sh('dd', 'if=/dev/zero', f'of={state}/rubbish', 'bs=64k', check=False)
    with frozen(state):
        time.sleep(45)
    check(not c.events('n2', 'system-disk-failed'), 'the disk counts as failed')
    check(c.told('sapp') == actions, f'the service was touched: {c.told("sapp")}')


def test_failed_stop_starts_nothing_elsewhere(use_cluster):
    c = use_cluster(DiskCluster()).serve_on_n1()
    c.order('sapp', 'stop', 'n1')
    with io_errors(c, 'n1'):
        c.wait('the wait to be explained', lambda: c.events('n2', 'system-disk-wait'), 90)
    check(c.running('sapp') == ['n1'] and not c.powered(), f'it runs on {c.running("sapp")}')


def test_move_by_command_is_not_called_refused(use_cluster):
    """The command takes effect, although n1 cannot store it."""
    c = use_cluster(DiskCluster()).serve_on_n1()
    with io_errors(c, 'n1'):
        r = c.cli('n2', 'group', 'move', 'app', 'n2', check=False)
    c.wait('the group on n2', lambda: c.running('sapp') == ['n2'])
    check('not confirmed' in r.stderr and 'refused' not in r.stderr, f'{r}')


class WatchedDiskCluster(OwnDisks, WatchdogCluster):
    pass


def test_watchdog_ends_failed_stop(use_cluster):
    c = use_cluster(WatchedDiskCluster()).start_and_wait_fed()
    c.order('svc', 'stop', 'n1')
    with io_errors(c, 'n1'):
        c.wait('the reset', lambda: c.device.all('reset'), 90)
    check(c.running('svc') == ['n1'], f'it runs on {c.running("svc")}')
    c.power_off('n1')
    c.wait('the group on n2', lambda: c.running('svc') == ['n2'])
