#!/usr/bin/python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Usage: loop_device.py FILE

Attaches FILE to a new loop device and prints its name. Release it with `losetup -d`.

Loop devices belong to the whole machine. `losetup -f`, `-a` and `-j` and `mount -o loop` open the
devices of other tests, and a test that stops a volume kills every process that has its device
open. The lowest free number is also reused at once, while its previous user still refers to it.
Tests therefore create a device with an unused number, and look for devices only through sysfs.
"""
import contextlib
import fcntl
import glob
import os
import random
import struct
import subprocess
import sys

LOOP_CTL_ADD, LOOP_CTL_REMOVE = 0x4C80, 0x4C81
LOOP_SET_STATUS64, LOOP_GET_STATUS64 = 0x4C04, 0x4C05
NUMBERS = range(20000, 60000)


@contextlib.contextmanager
def loop_control(lock):
    """The lock keeps another session from deleting a device that is about to be attached."""
    with open('/dev/loop-control', 'rb') as file:
        fcntl.flock(file, lock)
        yield file


def attach(path, *options):
    """Attaches the file `path` to a new loop device and returns the device's name. `options` are
    passed to losetup.
    """
    with loop_control(fcntl.LOCK_SH) as control:
        while True:
            number = random.SystemRandom().choice(NUMBERS)
            with contextlib.suppress(FileExistsError):
                fcntl.ioctl(control, LOOP_CTL_ADD, number)
                break
        subprocess.run(['losetup', *options, f'/dev/loop{number}', path], check=True)
    return f'/dev/loop{number}'


def set_size_limit(device, size):
    """Resizes a device that is in use, within the present size of its file."""
    info = bytearray(232)  # struct loop_info64
    with open(device, 'rb') as file:
        fcntl.ioctl(file, LOOP_GET_STATUS64, info)
        struct.pack_into('Q', info, 32, size)
        fcntl.ioctl(file, LOOP_SET_STATUS64, info)


def attached_below(directory):
    """Returns "DEVICE: FILE" for each loop device whose file is below `directory`."""
    found = []
    for path in glob.glob('/sys/block/loop*/loop/backing_file'):
        with contextlib.suppress(OSError), open(path, encoding='utf-8') as file:
            if (backing := file.read().strip()).startswith(f'{directory}/'):
                found.append(f'/dev/{path.split("/")[3]}: {backing}')
    return found


def remove_unused():
    """Deletes the devices that attach() has created and that have been released since."""
    for path in glob.glob('/sys/block/loop*'):
        number = int(os.path.basename(path).removeprefix('loop'))
        if number in NUMBERS:
            # The kernel does not remove a device that is in use.
            with contextlib.suppress(OSError), loop_control(fcntl.LOCK_EX) as control:
                fcntl.ioctl(control, LOOP_CTL_REMOVE, number)


if __name__ == '__main__':
    if len(sys.argv) != 2 or sys.argv[1].startswith('-'):
        sys.exit(__doc__)
    print(attach(sys.argv[1]))
