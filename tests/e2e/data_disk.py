# SPDX-License-Identifier: GPL-3.0-or-later
"""File systems for the data of a database server, which a test can freeze or fill."""
import contextlib
import os

import loop_device
from lib import sh


def mount(path, size):
    """Mounts a new ext4 file system on its own loop device. Its image is a file beside `path`."""
    sh('truncate', '-s', size, f'{path}.img')
    sh('mkfs.ext4', '-q', '-b', '4096', '-E', 'assume_storage_prezeroed=1', f'{path}.img')
    device = loop_device.attach(f'{path}.img')
    sh('mount', device, path)
    sh('losetup', '-d', device)  # takes effect after the unmount


def unmount(path):
    # A frozen file system would outlive its mounts, together with its loop device.
    sh('fsfreeze', '--unfreeze', path, check=False)
    sh('umount', '--lazy', path)
    # Removing the mount point also removes the copies of the mount in the namespaces of concurrent
    # tests.
    with contextlib.suppress(OSError):
        os.rmdir(path)


@contextlib.contextmanager
def frozen(path):
    """Blocks all writes to the file system. Not even SIGKILL ends a process that waits for one."""
    sh('fsfreeze', '--freeze', path)
    try:
        yield
    finally:
        sh('fsfreeze', '--unfreeze', path, check=False)  # unmount() may have been first.


@contextlib.contextmanager
def full(path):
    """Allocates all free blocks, including those that are reserved for root."""
    filler, disk = f'{path}/filler', os.statvfs(path)
    sh('fallocate', '-l', str(disk.f_bfree * disk.f_frsize), filler, check=False)
    sh('dd', 'if=/dev/zero', f'of={filler}', 'bs=4K', 'oflag=append', 'conv=notrunc', check=False)
    yield
    os.unlink(filler)
