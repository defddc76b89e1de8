# SPDX-License-Identifier: GPL-3.0-or-later
"""The fake DRBD resource that replicates a volume between two sites.

Like real DRBD it connects over TCP, so holdfast-site can proxy it. Both sides connect. The
connection opened by the side with the higher random number is kept, and that side also decides the
direction of the resync. Each message is a line of JSON, optionally followed by data.
"""
import contextlib
import ctypes
import json
import os
import queue
import random
import socket
import subprocess
import threading
import time
import types
import zlib

from drbd import JUST_CREATED, CommandFailed, Resource, compare_uuids

BLOCK = 65536
CLONE_NEWNET = 0x40000000


def socket_in_namespace(namespace):
    """Creates a socket in the named network namespace."""
    if not namespace:
        return socket.socket()
    libc = ctypes.CDLL(None, use_errno=True)
    with open('/proc/thread-self/ns/net', encoding='ascii') as own, open(
        f'/run/netns/{namespace}', encoding='ascii'
    ) as other:
        if libc.setns(other.fileno(), CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), f'setns {namespace}')
        try:
            return socket.socket()
        finally:
            libc.setns(own.fileno(), CLONE_NEWNET)


def parse_address(address):
    host, _, port = address.removeprefix('ipv4:').rpartition(':')
    return host, int(port)


class PeerConnection:
    """A connection with its own sender thread."""

    def __init__(self, connection):
        self.connection, self.input = connection, connection.makefile('rb')
        self.out, self.acks = queue.Queue(), {}
        threading.Thread(target=self.send, daemon=True).start()

    def put(self, data=b'', **message):
        self.out.put(json.dumps(message).encode() + b'\n' + data)

    def send(self):
        with contextlib.suppress(OSError):
            while data := self.out.get():
                self.connection.sendall(data)
            self.connection.shutdown(socket.SHUT_RDWR)

    def close(self):
        """Closes the connection after all queued messages have been sent."""
        self.out.put(b'')

    def messages(self):
        with contextlib.suppress(OSError, ValueError):
            while line := self.input.readline():
                yield json.loads(line)

    def settle(self, limit):
        """Waits up to `limit` seconds until the peer has received all queued messages. Returns
        False on timeout.
        """
        number, done = random.getrandbits(62), threading.Event()
        self.acks[number] = done
        self.put(settle=number)
        return done.wait(limit)


class SiteResource(Resource):
    def __init__(self, kernel, node, name):
        super().__init__(kernel, node, name)
        self.wire, self.seeks, self.severed = None, False, False
        self.number = random.getrandbits(62)
        self.secret, self.discard = '', False
        # The checksums of the peer's blocks, and the modification time of our data when it was last
        # sent.
        self.theirs, self.written = [], 0

    # ---- connection ----
    def place(self, far):
        return (
            ('127.0.0.1', self.node.ports[far])
            if self.node.ports
            else parse_address(self.there if far else self.here)
        )

    def try_connect(self):
        if not self.seeks:
            self.seeks = True
            threading.Thread(target=self.accept, args=(self.place(0),), daemon=True).start()
            threading.Thread(target=self.call, args=(self.place(1),), daemon=True).start()

    def is_up(self):
        return self.node.resources.get(self.name) is self and not self.severed

    def accept(self, here):
        with socket_in_namespace(self.node.netns) as listener:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            while self.is_up():
                try:  # retry, because the previous owner of the port is about to release it
                    listener.bind(here)
                    break
                except OSError:
                    time.sleep(0.1)
            listener.listen(4)
            listener.settimeout(0.1)
            while self.is_up():
                with contextlib.suppress(OSError):
                    threading.Thread(
                        target=self.handshake, args=(listener.accept()[0], False), daemon=True
                    ).start()

    def call(self, there):
        while self.is_up():
            if self.link == 'Connecting':
                with contextlib.suppress(OSError):
                    connection = socket_in_namespace(self.node.netns)
                    connection.settimeout(3)
                    connection.connect(there)
                    self.handshake(connection, True)
            time.sleep(0.5)

    def checksums(self):
        with open(self.disk.path, 'rb') as f:
            left = self.disk.usable()
            return [zlib.crc32(f.read(min(BLOCK, left - at))) for at in range(0, left, BLOCK)]

    def handshake(self, connection, opened):
        connection.settimeout(3)
        wire = PeerConnection(connection)
        with self.kernel.lock:
            if self.link != 'Connecting' or not self.disk or self.severed:
                wire.close()
                return
            wire.put(
                number=self.number,
                secret=self.secret,
                discard=self.discard,
                role=self.role,
                state=self.state,
                room=self.disk.usable(),
                sums=self.checksums(),
                **self.disk.numbers(),
            )
        hello = next(wire.messages(), None)
        with self.kernel.lock:
            if (
                not hello
                or hello['secret'] != self.secret
                or (self.number > hello['number']) != opened
                or self.link != 'Connecting'
                or self.severed
            ):
                wire.close()
                return
            connection.settimeout(None)
            self.wire, self.theirs, self.written = wire, hello['sums'], 0
            self.other = types.SimpleNamespace(
                **hello, tell=lambda: None, disk=None, node=types.SimpleNamespace(name=None)
            )
            self.link, self.frozen = 'Connected', False
            self.tell()
        threading.Thread(target=self.listen, args=(wire,), daemon=True).start()
        if opened:
            way = self.judge()
            wire.put(way=-way)
            self.begin(wire, way)

    def judge(self):
        """Returns the resync direction as compare_uuids() does. A positive value makes this side
        the source.
        """
        with self.kernel.lock:
            other = self.other
            if not other or not self.disk:
                return 1000
            way = compare_uuids(self.disk, other, self.role == 'Primary', other.role == 'Primary')
            consistent = [state != 'Inconsistent' for state in (self.state, other.state)]
            if abs(way) < 100 and consistent[0] != consistent[1]:
                way = 2 if consistent[0] else -2
            if way == 100 and self.discard != other.discard:
                way = -1 if self.discard else 1
            target = self.role if way < 0 else other.role if 0 < way < 100 else ''
            return 1000 if target == 'Primary' or self.role == other.role == 'Primary' else way

    # ---- resync ----
    def begin(self, wire, way):
        if way < 0 and abs(way) < 100:
            self.node.helper('before-resync-target', f'minor-{self.minor}')
        with self.kernel.lock:
            if self.wire is not wire:
                return
            if abs(way) >= 100:
                if abs(way) == 100:
                    self.node.event(
                        self.name,
                        f'call helper name:{self.name} volume:0 minor:{self.minor} '
                        'helper:split-brain',
                    )
                self.lose('StandAlone')
            elif way < 0:
                self.disk.consistent, self.state = False, 'Inconsistent'
                self.copying('SyncTarget')
                wire.put(ready=True)
            elif way == 0:
                self.state = self.state if self.disk.current == JUST_CREATED else 'UpToDate'
                self.agree()

    def copying(self, word):
        self.resync, self.other_state, self.left = (
            word,
            self.other.state,
            self.disk.usable() // 1024,
        )
        self.tell()

    def agree(self):
        self.in_sync(self.other)
        if self.role == 'Primary':
            threading.Thread(target=self.follow, args=(self.wire,), daemon=True).start()

    def copy(self, wire):
        """Resynchronizes the peer, which is waiting for our data."""
        with self.kernel.lock:
            if self.wire is not wire:
                return
            self.state, self.other.state = 'UpToDate', 'Inconsistent'
            if not self.disk.bitmap:
                self.disk.new_uuid()
            self.copying('SyncSource')
        end = time.monotonic() + self.kernel.resync_s
        while self.wire is wire and time.monotonic() < end:
            time.sleep(0.02)
        with self.kernel.lock:
            if self.wire is not wire:
                return
            self.push(True)
            wire.put(done=self.disk.current)
        good = wire.settle(60)
        with self.kernel.lock:
            if good and self.wire is wire:
                self.disk.bitmap, self.other.state = 0, 'UpToDate'
                self.agree()

    def follow(self, wire):
        """Sends new writes to the peer periodically while this side is primary."""
        while self.wire is wire and self.role == 'Primary':
            with self.kernel.lock:
                self.push()
            time.sleep(0.1)

    def push(self, anyway=False):
        if not self.wire or not self.disk or (not anyway and self.resync != 'Established'):
            return
        for top in self.node.tops.values():
            if top['loop'] and top['lower'] is self:
                subprocess.run(['blockdev', '--flushbufs', top['loop']], check=False)
        changed = os.stat(self.disk.path).st_mtime_ns
        if changed == self.written:
            return
        self.written = changed
        with open(self.disk.path, 'rb') as f:
            for at in range(0, self.disk.usable(), BLOCK):
                data = f.read(min(BLOCK, self.disk.usable() - at))
                i, crc = at // BLOCK, zlib.crc32(data)
                if self.theirs[i : i + 1] != [crc]:
                    self.theirs[i : i + 1] = [crc]
                    packed = zlib.compress(data, 1)
                    self.wire.put(packed, at=at, bytes=len(packed))

    # ---- incoming messages ----
    def listen(self, wire):
        for m in wire.messages():
            data = wire.input.read(m['bytes']) if 'bytes' in m else b''
            if 'way' in m:
                self.begin(wire, m['way'])
            elif 'settle' in m:
                wire.put(ack=m['settle'])
            elif 'ack' in m:
                wire.acks[m['ack']].set()
            else:
                with self.kernel.lock:
                    if self.wire is wire and self.disk:
                        self.take(wire, m, data)
        with self.kernel.lock:
            if self.wire is wire:
                self.lose()

    def take(self, wire, m, data):
        if 'ready' in m:
            threading.Thread(target=self.copy, args=(wire,), daemon=True).start()
        elif 'at' in m:
            with open(self.disk.path, 'r+b') as f:
                f.seek(m['at'])
                f.write(zlib.decompress(data))
        elif 'done' in m:
            self.disk.history = [self.disk.current, self.disk.history[0]]
            self.disk.current, self.disk.bitmap, self.state, self.other.state = (
                m['done'],
                0,
                'UpToDate',
                'UpToDate',
            )
            self.agree()
        elif 'forced' in m:
            threading.Thread(target=self.begin, args=(wire, -2), daemon=True).start()
        elif 'role' in m:
            self.other.role, self.other.state, self.other.room = m['role'], m['state'], m['room']
            if self.resync == 'Established':
                self.other_state = m['state']
            if m.get('grow'):
                self.grow()
            super().tell()

    def tell(self):
        super().tell()
        if self.wire and self.disk:
            self.wire.put(role=self.role, state=self.state, room=self.disk.usable())

    # ---- disconnection ----
    def lose(self, link='Connecting'):
        was, self.wire = self.wire, None
        if was:
            was.close()
        self.other, self.resync, self.link, self.other_state = None, 'Off', link, 'DUnknown'
        if was and self.role == 'Primary' and self.state == 'UpToDate':
            self.frozen = self.waits and link != 'StandAlone'
            if not self.disk.bitmap:
                self.disk.new_uuid()
        self.tell()

    def disconnect(self, force):
        if not force:
            self.push()
        self.lose('StandAlone')
        if not self.kernel.nine:
            self.here = self.there = None
        self.tell()

    def vanish(self):
        self.push()
        wire, self.wire, self.link = self.wire, None, 'StandAlone'
        if wire:
            self.kernel.unlocked(lambda: wire.settle(2))
            wire.close()
        del self.node.resources[self.name]

    def sever(self):
        """Simulates the loss of the proxy connection through holdfast-site."""
        with self.kernel.lock:
            self.severed = True
            self.lose()

    # ---- commands ----
    def settle(self):
        self.push()
        wire = self.wire
        if wire and not self.kernel.unlocked(lambda: wire.settle(5)):
            raise CommandFailed(1, 'dd: the other site does not answer')

    def attach(self, disk):
        self.disk, self.size = disk, disk.usable()
        self.state = (
            ('UpToDate' if disk.newest else 'Outdated') if disk.consistent else 'Inconsistent'
        )
        self.tell()

    def promote(self, force):
        if self.role == 'Primary':
            return
        if self.other and self.other.role == 'Primary':
            raise CommandFailed(
                11,
                f'{self.minor}: State change failed: (-1) Multiple primaries not allowed by config',
            )
        forced = force and self.state != 'UpToDate'
        if not forced and self.state != 'UpToDate':
            raise CommandFailed(
                17, f'{self.minor}: State change failed: (-2) Need access to UpToDate data'
            )
        if forced or (not self.other and not self.disk.bitmap):
            self.disk.new_uuid()
        self.state, self.role = 'UpToDate', 'Primary'
        self.disk.consistent = self.disk.newest = True
        self.tell()
        if forced and self.wire:
            self.wire.put(forced=True)
        elif self.resync == 'Established':
            self.agree()

    def demote(self):
        if self.opened:
            raise CommandFailed(
                11, f'{self.minor}: State change failed: (-12) Device is held open by someone'
            )
        self.push()
        self.role = 'Secondary'
        self.tell()

    def grow(self):
        """Moves the metadata to the new end of the device."""
        old, size = self.disk, self.node.tops[self.disk.top]['size']
        if size != old.size:
            del old.lower.uppers[old.size]
            old.lower.uppers[size], old.size = old, size
        if self.other:
            self.size = min(old.usable(), self.other.room)
        self.theirs = []

    def resize(self):
        self.grow()
        self.tell()
        if self.wire:
            self.wire.put(role=self.role, state=self.state, room=self.disk.usable(), grow=True)
