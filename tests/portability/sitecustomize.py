# SPDX-License-Identifier: GPL-3.0-or-later
"""Adds what RHEL's Python 3.9 has. conda-forge builds for an older C library."""
import ctypes
import os
import time


def system_call(number, *arguments):
    result = ctypes.CDLL(None, use_errno=True).syscall(number, *arguments)
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


os.pidfd_open = lambda pid, flags=0: system_call(434, pid, flags)
os.memfd_create = lambda name, flags=1: system_call(319, os.fsencode(name), flags)
time.CLOCK_BOOTTIME = 7
