# SPDX-License-Identifier: GPL-3.0-or-later
"""Detects the privileges of the tests and the demo by attempting the privileged operations.

The user ID is not a reliable indicator: root in a container lacks most capabilities, and an
ordinary user may or may not be allowed to use a user namespace. This module must not import pytest.
"""
import ctypes
import functools
import os
import struct
import subprocess
import sys

from harness import TOP, namespace

FULL_ROOT = 'root'
# this process can build networks of namespaces, but lacks some root privileges
NAMESPACES = 'namespaces'
NONE = 'none'

CACHE_VARIABLE = 'HOLDFAST_TEST_PRIVILEGES'
RUN_IN_NAMESPACE = os.path.join(TOP, 'tests', 'run-in-namespace')

# The namespace operations that a test cluster needs. A container can allow unshare(2) and still
# deny the sysfs mount of `ip netns exec` or the write to /proc/sys.
NETWORK_PROBE = '''
mount -t tmpfs tmpfs /run
ip netns add probe
ip link add bridge0 type bridge
ip link add port0 type veth peer name eth0 netns probe
ip netns exec probe sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
'''


def path_with_sbin():
    """Returns PATH with the directories that Debian omits for ordinary users."""
    path = os.environ.get('PATH', os.defpath).split(':')
    return ':'.join(path + [d for d in ('/usr/local/sbin', '/usr/sbin', '/sbin') if d not in path])


def _command_succeeds(*command):
    try:
        return (
            subprocess.run(
                command,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                check=False,
                env={**os.environ, 'PATH': path_with_sbin()},
            ).returncode
            == 0
        )
    except OSError:
        return False


def _try_ebpf():
    # BPF_PROG_LOAD of a traffic classifier that consists of "r0 = 0; exit".
    code = ctypes.create_string_buffer(struct.pack('BBhiBBhi', 0xB7, 0, 0, 0, 0x95, 0, 0, 0))
    licence = ctypes.create_string_buffer(b'GPL')
    attributes = struct.pack('IIQQ', 3, 2, ctypes.addressof(code), ctypes.addressof(licence))
    number = {'x86_64': 321, 'ppc64le': 361, 's390x': 351}.get(os.uname().machine, 280)
    namespace.call_libc('syscall', number, 5, attributes, len(attributes))


def _try_loop_devices():
    os.close(os.open('/dev/loop-control', os.O_RDWR))


def _try_cgroups():
    # Use a new cgroup namespace. Otherwise the options of the mount would apply to the whole
    # machine.
    clone_newcgroup = 0x2000000
    namespace.unshare(namespace.CLONE_NEWNS | clone_newcgroup)
    namespace.mount('cgroup2', '/sys/fs/cgroup', 'cgroup2')
    if not os.access('/sys/fs/cgroup/cgroup.procs', os.W_OK):
        raise PermissionError


def _try_realtime():
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))


def _try_other_users():
    os.setgroups([])
    os.setuid(65534)


ROOT_FEATURES = {
    'eBPF': _try_ebpf,
    'loop devices': _try_loop_devices,
    'cgroups': _try_cgroups,
    'real-time priority': _try_realtime,
    'other user IDs': _try_other_users,
}


def _works_in_child(attempt):
    child = os.fork()
    if child == 0:
        status = 1
        try:
            attempt()
            status = 0
        finally:
            os._exit(status)
    return os.waitpid(child, 0)[1] == 0


def _credentials_cache_key():
    """Returns a cache key, so that a result probed with other privileges is not reused."""
    with open('/proc/self/status', encoding='utf-8', errors='replace') as file:
        fields = [line.split()[1] for line in file if line.startswith(('CapEff', 'Seccomp'))]
    return '-'.join([str(os.geteuid()), str(os.stat('/proc/self/ns/user').st_ino), *fields])


@functools.lru_cache(None)
def _probe_privileges():
    """Returns the level of privileges and the names of the ROOT_FEATURES that are missing."""
    credentials = _credentials_cache_key()
    cached = os.environ.get(CACHE_VARIABLE, '').split(':')
    if len(cached) == 3 and cached[0] == credentials:
        return cached[1], cached[2]
    missing = ', '.join(
        name for name, attempt in ROOT_FEATURES.items() if not _works_in_child(attempt)
    )
    if not _command_succeeds('unshare', '--net', '--mount', 'sh', '-ec', NETWORK_PROBE):
        found = NONE
    else:
        found = NAMESPACES if missing else FULL_ROOT
    os.environ[CACHE_VARIABLE] = f'{credentials}:{found}:{missing}'
    return found, missing


def privilege_level():
    """Returns FULL_ROOT, NAMESPACES or NONE."""
    return _probe_privileges()[0]


def has_full_root():
    return privilege_level() == FULL_ROOT


def has_namespaces():
    """Returns whether this process can create network and mount namespaces directly."""
    return privilege_level() != NONE


def has_other_users():
    """Returns whether this process can switch to another user ID."""
    return 'other user IDs' not in _probe_privileges()[1]


@functools.lru_cache(None)
def can_enter_user_namespace():
    """Returns whether tests/run-in-namespace can provide the namespaces that this process lacks."""
    return _command_succeeds(
        sys.executable, RUN_IN_NAMESPACE, '--force', 'sh', '-ec', NETWORK_PROBE
    )


def _read_sysctl(name):
    try:
        with open('/proc/sys/' + name.replace('.', '/'), encoding='ascii') as file:
            return file.read().strip()
    except OSError:
        return None


def _how_to_allow_user_namespaces():
    for name, denying, allowing in (
        ('kernel.unprivileged_userns_clone', '0', '1'),
        ('user.max_user_namespaces', '0', '10000'),
        ('kernel.apparmor_restrict_unprivileged_userns', '1', '0'),
    ):
        if _read_sysctl(name) == denying:
            return f' (most of them also run after `sysctl {name}={allowing}`)'
    return ''


def skip_reason(marker):
    """Returns why tests with the marker `root` or `netns` cannot run here, or None if they can.

    The sentence is the same for both markers, so that one line can summarize all skips.
    """
    found, missing = _probe_privileges()
    if found == FULL_ROOT or (found == NAMESPACES and marker == 'netns'):
        return None
    remedy = 'run them as root on a host or in a virtual machine, or with `docker run --privileged`'
    if found == NAMESPACES:
        return f'These tests need full root, and this environment has no {missing}; {remedy}.'
    if can_enter_user_namespace():
        return (
            'These tests need network namespaces or full root; `make check` or '
            '`tests/run-in-namespace pytest-3` runs most of them, and root runs all.'
        )
    return (
        'These tests need network namespaces or full root, and this environment allows '
        f'neither; {remedy}{_how_to_allow_user_namespaces()}.'
    )
