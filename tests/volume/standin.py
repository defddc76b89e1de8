# SPDX-License-Identifier: GPL-3.0-or-later
"""Fakes DRBD (8.4 and 9), LVM and the device mapper on several nodes, with the same commands,
output and exit statuses.

The rules for suspending writes, for promotion and for the resync direction follow the kernel
source. Commands reach the fake through tests/volume/tool.c, and kernel requests through kernel.c.

The data of a replica is a file, which programs use through a loop device. The file is copied to the
other node only when needed, not on every write. A write counts as replicated if the replicas were
in sync at some later time.
"""
import contextlib
import copy
import glob
import os
import re
import shutil
import socket
import struct
import subprocess
import threading
import time

import loop_device
import netlink
from between import SiteResource
from drbd import JUST_CREATED, CommandFailed, Resource, Volume, random_uuid

HERE = os.path.dirname(os.path.abspath(__file__))
TOOLS = [
    'drbdsetup',
    'drbdsetup-84',
    'drbdmeta',
    'dmsetup',
    'dd',
    'lvs',
    'lvcreate',
    'lvchange',
    'lvextend',
    'lvremove',
    'lvmconfig',
    'vgs',
]
EXTENT = 4 << 20


def lvm_reads_device(node, argv, *names):
    """Returns whether LVM would read the device with these `names`.

    A device must pass both filters, and a filter on the command line replaces the one in lvm.conf.
    A device passes a filter unless one of its names is rejected and none is accepted. For each name
    the first matching pattern decides.
    """
    given = dict(re.findall(r'(\w*filter)=(\[.*?"\])', argv[argv.index('--config') + 1]))
    for text in (node.filters | given).values():
        patterns = re.findall(r'"([ar])\|(.*?)\|"', text)
        verdicts = {
            next((verdict for verdict, pattern in patterns if re.search(pattern, name)), None)
            for name in names
        }
        if 'r' in verdicts and 'a' not in verdicts:
            return False
    return True


def lvm_would_hang(node, argv):
    return (
        node.disk_hangs
        and lvm_reads_device(node, argv, '/dev/sdx')
        or any(
            r.frozen
            and lvm_reads_device(node, argv, f'/dev/drbd{r.minor}', f'/dev/block/147:{r.minor}')
            for r in node.resources.values()
        )
    )


def decode_stamp(data):
    """Returns the higher of the two slots in a stamp's logical volume, ignoring the checksums."""
    return max(struct.unpack_from('<Q4088xQ4088x', data))


def read_stamp(path):
    with open(path, 'rb') as f:
        return decode_stamp(f.read(8192))


class Node:
    def __init__(self, kernel, name, netns=None):
        self.kernel, self.name, self.netns = kernel, name, netns
        self.ports = None  # local and remote port, to reach another site without `holdfast-site`
        self.directory = f'{kernel.directory}/{name}'
        self.volumes, self.resources, self.tops, self.listeners = {}, {}, {}, []
        self.pools = {'pool': 64 << 20}  # the size of each thin pool
        self.pool_percent = 12.5
        self.free = 512 << 20  # free bytes in the volume group
        # The number of commands so far, and the fault to inject as (kind, command number).
        self.count, self.trouble = 0, None
        self.disk_hangs = False  # I/O to /dev/sdx hangs; that disk is unrelated to volumes
        self.filters = {}  # the administrator's filters in lvm.conf
        self.physical_volume = '/dev/null'
        self.unusable = 0  # so many of them are taken just before each lvcreate
        self.group_fails = False  # LVM cannot read or lock the volume group
        self.hangs = None  # name of a program that always hangs
        self.hung = 0  # number of commands that have hung
        self.waits = None  # name of a program that blocks until this is None again
        self.opened = set()  # logical volumes that are in use
        self.freed = {}  # the first bytes of each removed logical volume, by its name
        self.log = []
        self.queries = 0  # number of calls of `drbdsetup events2 --now`
        self.delayed = None  # the events that delay_events() is holding back
        os.makedirs(f'{self.directory}/mapper')
        os.makedirs(f'{self.directory}/holdfast')
        os.makedirs(f'{self.directory}/vg0')
        os.makedirs(f'{self.directory}/module/drbd/parameters')
        with open(f'{self.directory}/module/drbd/version', 'w', encoding='ascii') as f:
            f.write(f'{kernel.version}\n')
        with open(
            f'{self.directory}/module/drbd/parameters/usermode_helper', 'w', encoding='ascii'
        ) as f:
            f.write('/sbin/drbdadm\n')
        self.netlink = netlink.serve(
            f'{self.directory}/module/drbd/netlink',
            lambda argv: kernel.run(self, 'netlink', argv),
            kernel.nine,
        )

    def mounts(self):
        """Returns shell commands that give a process this node's devices and the fake programs."""
        return (
            f'mkdir -p /dev/mapper /dev/holdfast /dev/vg0; mount --bind {self.directory}/mapper '
            f'/dev/mapper; mount --bind {self.directory}/vg0 /dev/vg0; '
            f'mount --bind {self.directory}/holdfast /dev/holdfast; mount --bind '
            f'{self.directory}/module /sys/module; '
            f'mount --bind {self.kernel.program} {self.kernel.build}/bin/holdfast-volume; '
            f'export PATH={self.kernel.directory}/bin:$PATH STANDIN={self.kernel.path} '
            f'STANDIN_NODE={self.name}; '
        )

    @contextlib.contextmanager
    def delay_events(self):
        """Holds DRBD's events back until the block ends. Queries still see the current state."""
        self.delayed = []
        try:
            yield
        finally:
            with self.kernel.lock:
                delayed, self.delayed = self.delayed, None
                for name, line in delayed:
                    self.event(name, line)

    def event(self, name, line):
        if self.delayed is not None:
            self.delayed.append((name, line))
            return
        for wanted, connection in list(self.listeners):
            if wanted in (None, name):
                try:
                    send_output(connection, 1, line + '\n')
                except OSError:
                    self.listeners.remove((wanted, connection))

    def helper(self, what, argument):
        """Runs DRBD's usermode helper as the kernel would. Returns its exit status, or 0 if the
        program is missing.
        """
        path = f'{self.directory}/module/drbd/parameters/usermode_helper'
        with open(path, encoding='ascii') as f:
            program = f.read().strip()
        env = {
            'PATH': f'{self.kernel.directory}/bin:/usr/sbin:/usr/bin',
            'STANDIN': self.kernel.path,
            'STANDIN_NODE': self.name,
        }
        self.log.append(('helper', what, argument))
        with contextlib.suppress(OSError):
            return subprocess.run(
                [program, what, argument], env=env, check=False, capture_output=True
            ).returncode
        return 0

    def resource(self, name):
        """Finds a resource by its name or minor number."""
        for r in self.resources.values():
            if name in (r.name, r.minor):
                return r
        raise CommandFailed(10, f'{name}: Failure: (158) Unknown resource')

    def power_off(self):
        """Simulates a power cycle. Only the contents of the disks survive."""
        with self.kernel.lock:
            for r in reversed(list(self.resources.values())):  # upper layers first
                if r.role == 'Primary' and r.disk:
                    r.disk.crashed = True
                r.vanish()
            for name in list(self.tops):
                self.remove_top(name)
            for _, connection in self.listeners:
                connection.close()
            self.listeners = []

    def snapshot_disks(self):
        """Returns the node's logical volumes with their contents, as a hypervisor saves them."""
        with self.kernel.lock:
            for r in self.resources.values():
                if r.other and r.other.role == 'Primary' and r.resync == 'Established':
                    self.kernel.replicate(r.other)
            saved = {}
            for name, volume in self.volumes.items():
                with open(volume.path, 'rb') as f:
                    saved[name] = copy.deepcopy(volume), f.read()
            return saved

    def restore_disks(self, saved):
        """Rolls the disks of a node that is off back to the result of snapshot_disks()."""
        self.volumes = {name: copy.deepcopy(volume) for name, (volume, _) in saved.items()}
        for volume, data in saved.values():
            with open(volume.path, 'wb') as f:
                f.write(data)

    def remove_top(self, name):
        loop = self.tops.pop(name)['loop']
        with contextlib.suppress(OSError):
            os.unlink(f'{self.directory}/mapper/{name}')
        if loop:
            subprocess.run(['losetup', '-d', loop], check=False)


def send_output(connection, where, text):
    data = text.encode()
    connection.sendall(struct.pack('<BH', where, len(data)) + data)


class FakeStorage:
    """All fake nodes and the links between them."""

    def __init__(self, directory, names, version='8.4.11', build='build', loops=True, netns=None):
        """`netns` maps each node to its network namespace, for connections to another site."""
        self.directory, self.version, self.nine, self.loops = (
            directory,
            version,
            version.startswith('9'),
            loops,
        )
        self.path = f'{directory}/standin'
        self.lock = threading.RLock()
        self.closed = threading.Event()
        self.cuts = set()
        self.resync_s = 0.05
        self.stale_state = False
        self.deferred_snapshots = None
        os.makedirs(f'{directory}/bin')
        self.build = os.path.abspath(build)
        tool = self.make('volume_tool', f'{HERE}/tool.c')
        sanitizers = ['-fsanitize=address,undefined', f'{build}/obj/tests/sanitizers/options.o']
        self.program = self.make(
            'volume_program',
            f'{HERE}/kernel.c',
            f'{build}/obj/disk/volume/main.o',
            *(f'{build}/lib/lib{x}.a' for x in ('disk-volume', 'proc', 'util')),
            '-lnl-3',
            *(sanitizers if 'address' in build else []),
        )
        for name in TOOLS:
            shutil.copy(tool, f'{directory}/bin/{name}')
        self.nodes = {name: Node(self, name, (netns or {}).get(name)) for name in names}
        self.server = socket.socket(socket.AF_UNIX)
        self.server.bind(self.path)
        self.server.listen(64)
        threading.Thread(target=self.accept, daemon=True).start()

    def make(self, name, *of):
        """Builds a test program if it is older than its inputs, and returns its path."""
        made = f'{self.build}/test/{name}'
        if not os.path.exists(made) or any(
            os.path.getmtime(made) < os.path.getmtime(x) for x in of if x[0] != '-'
        ):
            os.makedirs(os.path.dirname(made), exist_ok=True)
            subprocess.run(
                ['gcc', '-std=gnu2x', '-O1', '-D_GNU_SOURCE', '-o', f'{made}.{os.getpid()}', *of],
                check=True,
            )
            os.replace(f'{made}.{os.getpid()}', made)
        return made

    def close(self):
        for node in self.nodes.values():
            node.power_off()
            node.netlink.shutdown(socket.SHUT_RDWR)
            node.netlink.close()
        # Shut the socket down first. Otherwise the accept thread would serve the next socket that
        # reuses this descriptor.
        self.server.shutdown(socket.SHUT_RDWR)
        self.server.close()
        self.closed.set()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                connection, _ = self.server.accept()
                threading.Thread(target=self.serve, args=(connection,), daemon=True).start()

    def locked(self, act):
        def run():
            with self.lock:
                act()

        return run

    def unlocked(self, act):
        """Calls `act` without holding the lock, so that other commands can run while a DRBD helper
        program is running."""
        self.lock.release()
        try:
            return act()
        finally:
            self.lock.acquire()

    def is_cut(self, r, node):
        return any(
            pair == frozenset((r.node.name, node)) and network in (r.here or '')
            for pair, network in self.cuts
        )

    def cut(self, a, b, network=''):
        """Cuts all links between two nodes, or only the one whose addresses contain `network`."""
        with self.lock:
            self.cuts.add((frozenset((a, b)), network))
            for r in list(self.nodes[a].resources.values()):
                if r.other and r.other.node.name == b and self.is_cut(r, b):
                    other = r.other
                    r.lose()
                    other.lose()

    def reconnect(self, a, b, network=''):
        with self.lock:
            self.cuts.discard((frozenset((a, b)), network))
            for r in list(self.nodes[a].resources.values()):
                r.try_connect()

    def replicate(self, source):
        """Copies the volume's data from `source` to its peer."""
        target = source.other
        if (
            target
            and not source.marked
            and source.disk
            and target.disk
            and os.path.exists(source.disk.path)
        ):
            for top in source.node.tops.values():
                if top['loop']:
                    subprocess.run(['blockdev', '--flushbufs', top['loop']], check=False)
            subprocess.run(
                ['cp', '--sparse=always', source.disk.path, target.disk.path], check=False
            )
            target.disk.copy_upper_metadata(source.disk)

    # ---- requests ----
    def serve(self, connection):
        with contextlib.suppress(OSError, ValueError):
            data = b''
            while chunk := connection.recv(65536):
                data += chunk
            node, tool, *argv, end = data.decode().split('\0')
            if end != '.':
                return
            node = self.nodes[node]
            # With DRBD 8.4, the real drbdsetup only executes drbdsetup-84, so both are the same
            # tool.
            if tool == 'drbdsetup-84' and not self.nine:
                tool = 'drbdsetup'
            if tool == 'drbdsetup' and argv[0] == 'events2':
                self.events(node, argv, connection)
                return
            if tool in ('lvs', 'vgs'):
                send_output(connection, 2, '  WARNING: what LVM says besides is no answer.\n')
            status, text = self.run(node, tool, argv)
            send_output(connection, 2 if status else 1, text + '\n' if text else '')
            connection.sendall(bytes([0, status]))
        connection.close()

    def run(self, node, tool, argv):
        node.count += 1
        node.log.append((tool, *argv))
        how = node.trouble[0] if node.trouble and node.trouble[1] == node.count else ''
        if (
            how == 'hang'
            or tool == node.hangs
            or tool in ('lvs', 'vgs')
            and lvm_would_hang(node, argv)
        ):
            node.hung += 1
            self.closed.wait()
            return 20, f'{tool}: the test has ended'
        while tool == node.waits:
            time.sleep(0.01)
        if how == 'fail':
            return 20, f'{tool}: it was told to fail'
        try:
            with self.lock:
                text = getattr(self, tool)(node, argv) or ''
        except CommandFailed as e:
            return e.status, str(e)
        if how == 'late':
            time.sleep(0.5)
        return (20, 'the answer was lost') if how == 'lost' else (0, text)

    def events(self, node, argv, connection):
        name = next((a for a in argv[1:] if a[0] != '-'), None)
        with self.lock:
            for r in node.resources.values():
                for key, fields in r.objects().items() if name in (None, r.name) else ():
                    send_output(
                        connection,
                        1,
                        f'exists {key} ' + ' '.join(f'{k}:{v}' for k, v in fields) + '\n',
                    )
            send_output(connection, 1, 'exists -\n')
            if '--now' in argv:
                node.queries += 1
            else:
                node.listeners.append((name, connection))
                return
        connection.sendall(bytes([0, 0]))
        connection.close()

    # ---- drbdsetup, drbdmeta ----
    def netlink(self, node, argv):
        self.drbdsetup(node, argv, True)

    def drbdsetup(self, node, argv, secretly=False):
        if self.secret(argv) and not secretly:
            raise CommandFailed(10, 'every user can read the secret of this link')
        what, options = argv[0], [a for a in argv[1:] if a.startswith('--')]
        words = [a for a in argv[1:] if not a.startswith('--')]
        force = '--force' in options
        if what == 'new-resource':
            if words[0] not in node.resources:
                node.resources[words[0]] = (
                    SiteResource if words[0].endswith('-site') else Resource
                )(self, node, words[0])
            r = node.resources[words[0]]
        elif what == 'down' and words[0] not in node.resources:
            return None
        elif what in ('disconnect', 'net-options') and not self.nine:
            r = next(
                (r for r in node.resources.values() if (r.here, r.there) == tuple(words)), None
            )
            if not r:
                raise CommandFailed(10, '??: Failure: (126) UnknownConnection')
        else:
            r = node.resource(words[0])
        return getattr(self, what.replace('-', '_'))(r, words[1:], force, options)

    def new_resource(self, r, *_):
        r.tell()

    def new_minor(self, r, words, *_):
        r.minor = words[0]
        r.tell()

    def new_peer(self, r, _words, _force, options):
        r.peer, r.secret = True, self.secret(options)
        r.tell()

    @staticmethod
    def secret(options):
        return next((o for o in options if o.startswith('--shared-secret=')), '')

    @staticmethod
    def net_options(r, _words, _force, options):
        r.waits = (
            '--fencing=resource-and-stonith' in options
            if any(o.startswith('--fencing') for o in options)
            else r.waits
        )
        r.secret = next((o for o in options if o.startswith('--shared-secret=')), r.secret)

    disk_options = net_options

    def new_path(self, r, words, *_):
        if r.here:
            raise CommandFailed(10, f'{r.name}: Failure: (165) There is already a path')
        r.here, r.there = words[1:]

    def del_path(self, r, words, *_):
        if [r.here, r.there] != words[1:] or r.link != 'StandAlone':
            raise CommandFailed(10, f'{r.name}: Failure: (126) UnknownConnection')
        r.here = r.there = None

    def show(self, r, *_):
        """Returns the resource's settings in the syntax of drbd.conf."""
        here, there = ((a or '').replace(':', ' ', 1) for a in (r.here, r.there))
        secret = (
            f'    net {{\n        shared-secret   \t"{r.secret.partition("=")[2]}";\n    }}\n'
            if r.secret
            else ''
        )
        if self.nine:
            path = (
                f'        path {{\n            _this_host {here};\n'
                f'            _remote_host {there};\n        }}\n'
                if here
                else ''
            )
            return (
                f'resource "{r.name}" {{\n    _this_host {{\n        node-id\t\t\t0;\n    }}\n'
                f'    connection {{\n        _peer_node_id 1;\n{path}{secret}    }}\n}}'
            )
        hosts = [
            f'    {which}_host {{\n        address\t\t\t{a};\n' + (end if a else '')
            for which, a, end in (('_remote', there, '    }\n'), ('_this', here, ''))
        ]
        return (
            f'resource {r.name} {{\n{secret}'
            + (''.join(hosts) if here else '    _this_host {\n')
            + (
                f'        volume 0 {{\n            device\t\t\tminor {r.minor};\n        }}\n'
                f'    }}\n}}'
            )
        )

    def attach(self, r, words, *_):
        disk = self.volume(r.node, words[0])
        if not disk.formatted:
            raise CommandFailed(
                10, f'{r.minor}: Failure: (119) No valid meta-data signature found.'
            )
        if r.disk:
            raise CommandFailed(
                10, f'{r.minor}: Failure: (124) Device is attached to a disk (use detach first)'
            )
        r.attach(disk)

    def connect(self, r, words, _, options):
        if r.link != 'StandAlone':
            raise CommandFailed(
                10, f'{r.name}: Failure: (125) Device has a net-config (use disconnect first)'
            )
        if not self.nine:
            (r.here, r.there), r.secret = words, self.secret(options)
            r.tell()
        r.discard = '--discard-my-data' in options
        if r.discard and isinstance(r.disk, Volume):
            r.disk.current, r.disk.bitmap, r.disk.history = JUST_CREATED, 0, [0, 0]
        r.link = 'Connecting'
        r.tell()
        threading.Timer(0.01, self.locked(r.try_connect)).start()

    def disconnect(self, r, _words, force, _):
        r.disconnect(force)

    def primary(self, r, _words, force, _):
        r.promote(force)

    def secondary(self, r, *_):
        r.demote()

    def resume_io(self, r, *_):
        if r.frozen:
            r.thaw()

    def detach(self, r, *_):
        if r.state != 'Diskless':
            r.state = 'Failed'
            r.tell()
            threading.Timer(0.03, self.locked(r.detach)).start()

    def down(self, r, *_):
        r.demote()
        r.disconnect(False)
        r.detach()
        del r.node.resources[r.name]
        r.tell()

    def new_current_uuid(self, r, *_):
        if r.link == 'StandAlone':
            r.disk.new_uuid()
            return
        if not r.other or r.disk.current != JUST_CREATED or r.other.disk.current != JUST_CREATED:
            raise CommandFailed(10, f'{r.minor}: Failure: (151) can not do that while connected')
        uuid = random_uuid()
        for x in (r, r.other):
            x.disk.current, x.state = uuid, 'UpToDate'
        for x in (r, r.other):
            x.in_sync(x.other)
        if self.stale_state:
            r.receive_late_peer_state()

    def invalidate_remote(self, r, *_):
        if self.nine or r.resync != 'Established':
            raise CommandFailed(
                11,
                f'{r.minor}: State change failed: (-15) Need a connection to start verify or '
                'resync',
            )
        # DRBD changes its state before the command returns, and runs the handlers afterwards.
        r.resync = 'StartingSyncS'
        r.tell()
        threading.Thread(target=r.resynchronize, args=(r, r.other), daemon=True).start()

    def invalidate(self, r, *_):
        r.resync = 'StartingSyncT'
        r.tell()
        threading.Thread(target=r.resynchronize, args=(r.other, r), daemon=True).start()

    def resize(self, r, *_):
        if 'Primary' not in (r.role, r.other and r.other.role):
            raise CommandFailed(
                10, f'{r.minor}: Failure: (130) Only possible if one side is primary'
            )
        if isinstance(r, SiteResource):
            r.resize()
            return
        sides = [x for x in (r, r.other) if x and x.disk]
        for x in sides:
            x.size = min(s.disk.usable() for s in sides)
            x.tell()

    def check_resize(self, *_):
        pass

    def get_gi(self, r, *_):
        if not r.disk:
            raise CommandFailed(1, 'Device has no disk')
        return (
            ':'.join(f'{u:016X}' for u in (r.disk.current, r.disk.bitmap, *r.disk.history))
            + ':1:1:0:0:0:0:0'
        )

    def drbdmeta(self, node, argv):
        _minor, _format, path, _index, what, *rest = [a for a in argv if not a.startswith('--')]
        disk = self.volume(node, path)
        if what == 'create-md':
            disk.formatted = True
            disk.format()
        elif not disk.formatted:
            raise CommandFailed(1 if what == 'read-dev-uuid' else 255, '')
        elif what == 'write-dev-uuid':
            disk.mark = int(rest[0], 16)
        elif what == 'read-dev-uuid':
            return f'{disk.mark:016X}'
        return None

    @staticmethod
    def dd(node, argv):
        """Emulates a write that waits for the other site, or the restore of a snapshot."""
        words = dict(a.split('=', 1) for a in argv)
        r = node.resource(words['of'].removeprefix('/dev/drbd'))
        if words['if'] == words['of']:
            r.settle()
            return
        snapshot = FakeStorage.volume(node, words['if'])
        subprocess.run(['cp', '--sparse=always', snapshot.path, r.disk.path], check=True)
        r.disk.copy_upper_metadata(snapshot)

    # ---- LVM ----
    @staticmethod
    def volume(node, path):
        path = path.removeprefix('/dev/')
        top = node.tops.get(path.removeprefix('mapper/'))
        if top and top['lower'] and top['lower'].disk:
            return top['lower'].disk.upper(path.removeprefix('mapper/'), top['size'])
        if path not in node.volumes:
            raise CommandFailed(5, f'  Failed to find logical volume "{path}"')
        return node.volumes[path]

    @staticmethod
    def options(argv):
        """Splits `argv` into positional arguments and a dictionary of options."""
        words, out, rest = [], {}, iter(argv)
        for a in rest:
            if a in ('--yes', '--noheadings', '--nosuffix', '--snapshot', '--ignoreactivationskip'):
                out[a] = True
            elif a.startswith('--'):
                out[a] = next(rest)
            else:
                words.append(a)
        return words, out

    def lvs(self, node, argv):
        words, options = self.options(argv)
        if node.group_fails or words[0].partition('/')[0] != 'vg0':
            raise CommandFailed(5, f'  Cannot process volume group {words[0]}')
        if 'data_percent' in options['--options']:
            if (pool := words[0].partition('/')[2]) not in node.pools:
                raise CommandFailed(5, f'  Failed to find logical volume "{words[0]}"')
            return f'  {node.pools[pool]} {node.pool_percent:.2f}'
        key, _, value = options['--select'].partition('=')
        if key == 'origin':
            return '\n'.join(
                f'  {os.path.basename(p)} {v.time} {",".join(sorted(v.tags))}'
                for p, v in node.volumes.items()
                if p.startswith(words[0]) and v.origin == value
            )
        v = node.volumes.get(words[0] + '/' + value.strip('"'))
        return v and f'  {v.size} {",".join(sorted(v.tags))}'

    @staticmethod
    def lvmconfig(node, _):
        return '\n'.join(f'{key}={value}' for key, value in node.filters.items())

    def vgs(self, node, argv):
        words, options = self.options(argv)
        if '--select' in options:
            return '  vg0' if options['--select'] == 'vg_name="vg0"' else ''
        if words != ['vg0']:
            raise CommandFailed(5, f'  Volume group "{words[0]}" not found')
        if options['--options'] == 'vg_extent_size':
            return f'  {EXTENT}'
        if options['--options'] == 'pv_name':
            return f'  {node.physical_volume}'
        return f'  {1 << 30} {node.free}'

    def lvcreate(self, node, argv):
        words, options = self.options(argv)
        if options.get('--type') == 'thin-pool':
            node.pools[options['--name']] = int(options['--size'].rstrip('b'))
            return
        if '--snapshot' in options:
            origin = self.volume(node, words[0])
            path = f'{os.path.dirname(words[0])}/{options["--name"]}'
            size, tags, of = origin.size, {options['--addtag']}, os.path.basename(words[0])
        else:
            path = f'{words[0]}/{options["--name"]}'
            size = (
                -(-int((options.get('--size') or options['--virtualsize']).rstrip('b')) // EXTENT)
                * EXTENT
            )
            tags, of = {options['--addtag']}, None
            if '--size' in options and size > node.free - node.unusable:
                raise CommandFailed(
                    5,
                    f'  Volume group "{words[0]}" has insufficient free space '
                    f'({node.free // EXTENT} extents): {size // EXTENT} required.',
                )
            if options.get('--thinpool', 'pool') not in node.pools:
                raise CommandFailed(5, f'  Thin pool {options["--thinpool"]} not found.')
        if path in node.volumes:
            raise CommandFailed(
                5,
                f'  Logical Volume "{options["--name"]}" already exists in volume group '
                f'"{os.path.dirname(path)}"',
            )
        if words[0].partition('/')[0] != 'vg0':
            raise CommandFailed(5, f'  Volume group "{words[0]}" not found')
        made = node.volumes[path] = Volume(f'{node.directory}/{path}', size, tags, of)
        if of and self.deferred_snapshots is not None:
            self.deferred_snapshots.append((node, origin, made))
        elif of:
            self.copy_snapshot(node, origin, made)
        elif path in node.freed:
            # LVM allocates the same extents again, and zeroes only their first 4 KiB.
            with open(made.path, 'r+b') as f:
                f.write(bytes(4096) + node.freed.pop(path)[4096:])

    def copy_snapshot(self, node, origin, made):
        for r in node.resources.values():
            if r.disk is origin and r.other and r.resync == 'Established':
                self.replicate(r if r.role == 'Primary' else r.other)
        subprocess.run(['cp', '--sparse=always', origin.path, made.path], check=True)
        made.copy_upper_metadata(origin)

    @contextlib.contextmanager
    def instant_snapshots(self):
        """Copies the data of new snapshots only at the end of the block, which must not write. A
        large copy would exceed the time for which Holdfast suspends writes."""
        self.deferred_snapshots = []
        yield
        with self.lock:
            deferred, self.deferred_snapshots = self.deferred_snapshots, None
            for node, origin, made in deferred:
                if made in node.volumes.values():
                    self.copy_snapshot(node, origin, made)

    def lvchange(self, node, argv):
        words, options = self.options(argv)
        tags = self.volume(node, words[0]).tags
        tags.discard(options.get('--deltag'))
        tags.update(tag for option, tag in zip(argv, argv[1:]) if option == '--addtag')

    def lvextend(self, node, argv):
        words, options = self.options(argv)
        v = self.volume(node, words[0])
        v.size = -(-int(options['--size'].rstrip('b')) // EXTENT) * EXTENT
        os.truncate(v.path, v.size)

    def lvremove(self, node, argv):
        if node.group_fails:
            raise CommandFailed(5, '  Cannot process volume group vg0')
        if argv[1] in node.opened:
            raise CommandFailed(5, f'  Logical volume {argv[1]} in use.')
        words, _ = self.options(argv)
        path = self.volume(node, words[0]).path
        with open(path, 'rb') as f:
            node.freed[words[0]] = f.read(8192)
        os.unlink(path)
        del node.volumes[words[0]]

    # ---- device mapper ----
    def dmsetup(self, node, argv):
        what, words = argv[0], [a for a in argv[1:] if not a.startswith('-')]
        if what == 'create':
            return self.create_top(node, words[0], argv[argv.index('--table') + 1])
        top = node.tops.get(words[-1] if what == 'info' else words[0])
        if not top:
            raise CommandFailed(1, f'Device {words[0]} not found\nCommand failed.')
        if what == 'remove':
            if self.users(top['loop']) or any(
                r.disk and getattr(r.disk, 'top', None) == words[0] for r in node.resources.values()
            ):
                raise CommandFailed(
                    1,
                    f'device-mapper: remove ioctl on {words[0]}  failed: Device or resource busy\n'
                    'Command failed.',
                )
            self.close_lower(top)
            node.remove_top(words[0])
        elif what == 'info':
            return str(self.users(top['loop']))
        elif what in ('suspend', 'resume'):
            top['suspended'] = what == 'suspend'
        elif what == 'wipe_table':
            self.close_lower(top)
        elif what == 'rename':
            os.rename(f'{node.directory}/mapper/{words[0]}', f'{node.directory}/mapper/{words[1]}')
            node.tops[words[1]] = node.tops.pop(words[0])
        elif what == 'table':
            return top['table'].replace('/dev/drbd', '147:')
        elif what == 'load':
            top['table'] = argv[argv.index('--table') + 1]
            top['size'] = int(top['table'].split()[1]) * 512
            self.close_lower(top)
            top['lower'] = node.resource(top['table'].split()[3].removeprefix('/dev/drbd'))
            top['lower'].opened += 1
            if top['loop']:
                loop_device.set_size_limit(top['loop'], top['size'])
        return None

    def create_top(self, node, name, table):
        lower = node.resource(table.split()[3].removeprefix('/dev/drbd'))
        if name in node.tops:
            raise CommandFailed(
                1,
                f'device-mapper: create ioctl on {name} failed: Device or resource busy\n'
                'Command failed.',
            )
        if lower.role != 'Primary' or int(table.split()[1]) * 512 > lower.size:
            raise CommandFailed(
                1,
                f'device-mapper: reload ioctl on {name} failed: Wrong medium type\nCommand failed.',
            )
        loop, size = None, int(table.split()[1]) * 512
        # Create a loop device only for devices that services use. Devices that only DRBD uses need
        # none.
        if self.loops and lower.disk and '+' not in name:
            loop = loop_device.attach(lower.disk.path, '--sizelimit', str(size))
        os.symlink(loop or lower.disk.path, f'{node.directory}/mapper/{name}')
        lower.opened += 1
        node.tops[name] = {
            'loop': loop,
            'table': table,
            'size': size,
            'lower': lower,
            'suspended': False,
        }

    @staticmethod
    def close_lower(top):
        if top['lower']:
            top['lower'].opened -= 1
        top['lower'] = None

    @staticmethod
    def users(loop):
        """Counts the open descriptors and mounts of a loop device."""
        if not loop:
            return 0
        device, found = os.stat(loop).st_rdev, 0
        for fd in glob.glob('/proc/[0-9]*/fd/*'):
            with contextlib.suppress(OSError):
                found += os.stat(fd).st_rdev == device
        number = f' {os.major(device)}:{os.minor(device)} '
        for path in glob.glob('/proc/[0-9]*/mountinfo'):
            with contextlib.suppress(OSError), open(path, encoding='utf-8') as f:
                found += number in f.read()
        return found
