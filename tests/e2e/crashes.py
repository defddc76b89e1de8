# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets the kernel report the crashes of Holdfast's programs among this process's descendants.

The report depends neither on a log nor on the parent of the program, which may be holdfastd or the
systemd of a container. Tests in other processes do not affect it.
"""
import ctypes
import os
import signal

# The same signals as in crashes.bpf.c.
SIGNALS = [signal.Signals[f'SIG{name}'] for name in 'ILL TRAP ABRT BUS FPE SEGV SYS'.split()]


class Crash(ctypes.Structure):
    _fields_ = [
        ('pid', ctypes.c_int),
        ('signal', ctypes.c_int),
        ('name', ctypes.c_char * 16),
        ('program', ctypes.c_char * 64),
    ]


class Pointer(ctypes.c_void_p):
    """ctypes would convert a plain c_void_p to an integer, and truncate that in the next call."""


class Recorder:
    def __init__(self, path):
        """Loads the compiled crashes.bpf.c until this process ends, or raises OSError."""
        self.libbpf = ctypes.CDLL('libbpf.so.1', use_errno=True)
        self.libbpf.libbpf_set_print(None)
        code = self.call('bpf_object__open_file', path.encode(), None, returns=Pointer)
        self.call('bpf_object__load', code)
        for name in b'watch_child', b'record_crash':
            program = self.call('bpf_object__find_program_by_name', code, name, returns=Pointer)
            self.call('bpf_program__attach', program, returns=Pointer)
        self.watched = self.call('bpf_object__find_map_fd_by_name', code, b'watched')
        self.crashes = self.call('bpf_object__find_map_fd_by_name', code, b'crashes')
        self.watch_only_children(os.getpid())

    def call(self, name, *arguments, returns=ctypes.c_int):
        function = self.libbpf[name]
        function.restype = returns
        result = function(*arguments)
        if not result if returns is Pointer else result < 0:
            raise OSError(ctypes.get_errno(), f'{name}: {os.strerror(ctypes.get_errno())}')
        return result

    def watch_only_children(self, pid):
        """Ignores a crash of the process itself, and watches its future descendants."""
        pidfd = os.pidfd_open(pid)
        try:
            key, value = (ctypes.byref(ctypes.c_int(number)) for number in (pidfd, 1))
            self.call('bpf_map_update_elem', self.watched, key, value, ctypes.c_uint64(0))
        finally:
            os.close(pidfd)

    def take(self):
        """Returns a description of each crash since the previous call."""
        found, crash = [], Crash()
        while not self.libbpf.bpf_map_lookup_and_delete_elem(
            self.crashes, None, ctypes.byref(crash)
        ):
            if b'holdfast' in crash.name + crash.program:
                found.append(
                    f'{crash.program.decode()} (pid {crash.pid}, "{crash.name.decode()}") '
                    f'crashed with {signal.Signals(crash.signal).name}'
                )
        return found
