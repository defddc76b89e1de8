# SPDX-License-Identifier: GPL-3.0-or-later
"""System calls for namespaces and mounts that Python 3.11 lacks, and a minimal init process."""
import contextlib
import ctypes
import fcntl
import os
import signal
import socket
import struct
import sys

CLONE_NEWNS = 0x20000
CLONE_NEWIPC = 0x8000000
CLONE_NEWUSER = 0x10000000
CLONE_NEWPID = 0x20000000
CLONE_NEWNET = 0x40000000

MS_RDONLY = 0x1
MS_NOSUID = 0x2
MS_NODEV = 0x4
MS_NOEXEC = 0x8
MS_REMOUNT = 0x20
MS_BIND = 0x1000
MS_REC = 0x4000
MS_PRIVATE = 0x40000
MNT_DETACH = 0x2

PR_SET_PDEATHSIG = 1
FORWARDED_SIGNALS = {signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM}

LIBC = ctypes.CDLL(None, use_errno=True)


def call_libc(function, *arguments):
    """Calls a function of the C library and raises OSError if it returns a negative number."""
    result = getattr(LIBC, function)(
        *(os.fsencode(a) if isinstance(a, str) else a for a in arguments)
    )
    if result < 0:
        error = ctypes.get_errno()
        paths = ' '.join(a for a in arguments[:2] if isinstance(a, str))
        raise OSError(error, f'{function} {paths}'.strip() + f': {os.strerror(error)}')
    return result


def prctl(option, value):
    call_libc('prctl', option, *map(ctypes.c_ulong, (value, 0, 0, 0)))


def mount(source, target, kind=None, flags=0, options=None):
    call_libc('mount', source, target, kind, ctypes.c_ulong(flags), options)


def mount_tmpfs(target, mode=0o755, flags=0):
    os.makedirs(target, exist_ok=True)
    mount('tmpfs', target, 'tmpfs', flags, f'mode={mode:o}')


def bind_mount(source, target):
    """Bind-mounts a file, or a directory with its submounts, at `target`."""
    if os.path.isdir(source):
        os.makedirs(target, exist_ok=True)
    elif not os.path.exists(target):
        write_file(target, '')
    mount(source, target, flags=MS_BIND | MS_REC)


def write_file(path, text):
    with open(path, 'w', encoding='utf-8') as file:
        file.write(text)


def unshare(flags):
    """Enters new namespaces. A new mount namespace does not propagate mounts to the old one."""
    uid, gid = os.geteuid(), os.getegid()
    call_libc('unshare', flags)
    if flags & CLONE_NEWUSER:
        write_file('/proc/self/setgroups', 'deny')
        write_file('/proc/self/uid_map', f'0 {uid} 1')
        write_file('/proc/self/gid_map', f'0 {gid} 1')
    if flags & CLONE_NEWNS:
        mount('none', '/', flags=MS_REC | MS_PRIVATE)
    if flags & CLONE_NEWNET:
        siocsifflags, iff_up = 0x8914, 0x1
        with socket.socket() as sock:
            fcntl.ioctl(sock, siocsifflags, struct.pack('16sH22x', b'lo', iff_up))


def fork_and_supervise(cleanup=lambda: None):
    """Forks, and returns only in the child, which is killed if the parent dies.

    The parent forwards signals, reaps orphans and exits with the status of the child, so it can
    be the init process of a PID namespace.
    """
    awaited = FORWARDED_SIGNALS | {signal.SIGCHLD}
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, awaited)
    child = os.fork()
    if child == 0:
        prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
        return
    while True:
        info = signal.sigwaitinfo(awaited)
        if info.si_signo != signal.SIGCHLD:
            # A signal from the terminal (si_code > 0) has already reached the whole process group,
            # so it need not be forwarded.
            if info.si_code <= 0:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(child, info.si_signo)
            continue
        while (ended := os.waitpid(-1, os.WNOHANG))[0]:
            if ended[0] == child:
                cleanup()
                code = os.waitstatus_to_exitcode(ended[1])
                os._exit(code if code >= 0 else 128 - code)


def exec_command(command, environment):
    """Replaces this process with `command`, or exits with status 127 as a shell does."""
    for ignored_by_python in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(ignored_by_python, signal.SIG_DFL)
    try:
        os.execvpe(command[0], command, environment)
    except OSError as error:
        print(f'{command[0]}: {error.strerror}', file=sys.stderr)
        sys.exit(127)
