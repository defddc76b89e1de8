# SPDX-License-Identifier: GPL-3.0-or-later
"""The fake DRBD's model of a replica: its generation UUIDs, its disk and its resource. The rules
follow the kernel source.
"""
import copy
import os
import random
import threading
import time

JUST_CREATED = 4
DISK_STATE_ORDER = [
    'Diskless',
    'Attaching',
    'Failed',
    'Negotiating',
    'Inconsistent',
    'Outdated',
    'DUnknown',
    'Consistent',
    'UpToDate',
]


def random_uuid():
    return random.getrandbits(62) << 2 | 0x10


class CommandFailed(Exception):
    """A failed command, with its exit status and error message."""

    def __init__(self, status, text):
        super().__init__(text)
        self.status = status


class Metadata:
    """DRBD's metadata at the end of a disk."""

    def __init__(self, path, size):
        self.path, self.size = path, size
        self.formatted, self.mark = False, 0
        self.format()

    def format(self):
        self.current, self.bitmap, self.history = JUST_CREATED, 0, [0, 0]
        self.consistent = self.newest = self.peer_old = self.crashed = False

    def new_uuid(self):
        """Starts a new data generation, because this replica continues without its peer."""
        if not self.bitmap:
            self.bitmap = self.current
        else:
            self.history = [self.current, self.history[0]]
        self.current = random_uuid()

    def numbers(self):
        return {
            'current': self.current,
            'bitmap': self.bitmap,
            'history': self.history,
            'crashed': self.crashed,
        }

    def usable(self):
        """Returns the size in bytes that remains for data after DRBD's metadata."""
        return (self.size // 512 - -(-self.size // 512 // (1 << 18)) * 8 - 72) * 512


class UpperMetadata(Metadata):
    """The metadata of the DRBD resource that replicates between sites. This metadata is stored on
    the underlying volume, and so is replicated within the site.
    """

    lower = top = None


class Volume(Metadata):
    """A logical volume with its DRBD metadata."""

    def __init__(self, path, size, tags=(), origin=None):
        super().__init__(path, size)
        self.tags, self.origin = set(tags), origin
        self.time = int(time.time())
        self.uppers = {}  # metadata of the upper layer, by the size of its disk
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, 'ab') as f:
            f.truncate(size)

    def upper(self, top, size):
        found = self.uppers.setdefault(size, UpperMetadata(self.path, size))
        found.lower, found.top = self, top
        return found

    def copy_upper_metadata(self, other):
        self.uppers = {size: copy.copy(upper) for size, upper in other.uppers.items()}
        for upper in self.uppers.values():
            upper.path, upper.lower = self.path, self


def compare_uuids(a, b, a_primary, b_primary):
    """Compares the generation UUIDs of two replicas and returns the resync direction.

    A positive value means that `a` is the source, a negative one that `b` is, and 0 that both have
    the same data. A magnitude of 2 requires a full resync, 100 means split brain, and 1000 means
    unrelated data.
    """
    if a.current == b.current == JUST_CREATED:
        return 0
    if JUST_CREATED in (a.current, b.current):
        return -2 if a.current == JUST_CREATED else 2
    if a.current == b.current:
        if bool(a.bitmap) != bool(b.bitmap):
            return 1 if a.bitmap else -1
        if not a.crashed and not b.crashed:
            return 0
        if a_primary or b_primary:
            return 1 if a_primary else -1
        return 1 if a.crashed else -1
    if a.current == b.bitmap:
        return -1
    if a.current in b.history:
        return -2
    if a.bitmap == b.current:
        return 1
    if b.current in a.history:
        return 2
    if (
        a.bitmap
        and a.bitmap == b.bitmap
        or set(a.history + [a.bitmap]) & set(b.history + [b.bitmap]) - {0}
    ):
        return 100
    return 1000


class Resource:
    def __init__(self, kernel, node, name):
        self.kernel, self.node, self.name = kernel, node, name
        self.minor = self.disk = None  # device minor number; backing Volume
        self.state = 'Diskless'
        self.role, self.frozen, self.opened = 'Secondary', False, 0
        self.link = 'StandAlone'
        # The local and the remote address, and the connected peer Resource.
        self.here = self.there = self.other = None
        self.secret = ''
        self.other_state, self.resync, self.left = 'DUnknown', 'Off', 0
        self.new_uuid_due = False
        # The amount of data, in KiB, that only this replica has, although the generation UUIDs do
        # not show that (U11c).
        self.marked = 0
        # for site replication: whether to suspend writes when the connection is lost
        self.waits = False
        self.peer = False  # DRBD 9: the peer has been configured
        self.size = 0
        self.lines = {}

    # ---- events ----
    def objects(self):
        """Maps each object to its fields, as `drbdsetup events2` prints them."""
        nine = self.kernel.nine
        peer = (
            f'name:{self.name} peer-node-id:{1 if nine else 0} '
            f'conn-name:{"other" if nine else "peer"}'
        )
        out = {
            f'resource name:{self.name}': [
                ('role', self.role),
                ('suspended', 'fencing' if self.frozen else 'no'),
            ]
        }
        if self.here or self.peer:
            out[f'connection {peer}'] = [
                ('connection', self.link),
                ('role', self.other.role if self.other else 'Unknown'),
            ]
        if self.minor is not None:
            out[f'device name:{self.name} volume:0 minor:{self.minor}'] = (
                [('disk', self.state)]
                + ([('client', 'no'), ('quorum', 'yes')] if nine else [])
                + [('size', self.size // 1024), ('lower-pending', 0)]
            )
            if self.here or self.peer:
                out[f'peer-device {peer} volume:0'] = [
                    ('replication', self.resync),
                    ('peer-disk', self.other_state),
                    ('resync-suspended', 'no'),
                    ('out-of-sync', self.left),
                ]
        return out

    def tell(self):
        """Emits events for the changes since the last call."""
        new = self.objects() if self.name in self.node.resources else {}
        for key in reversed([k for k in self.lines if k not in new]):
            self.node.event(
                self.name,
                f'destroy {key.rpartition(" minor:")[0] if key.startswith("device") else key}',
            )
        for key, fields in new.items():
            old = self.lines.get(key)
            changed = [f for f in fields if not old or f not in old]
            if [k for k, _ in changed] == ['size'] and not self.kernel.nine:
                continue  # DRBD 8.4 has no event for a size change
            if changed:
                self.node.event(
                    self.name,
                    f'{"change" if old else "create"} {key} '
                    + ' '.join(f'{k}:{v}' for k, v in changed),
                )
        self.lines = new

    # ---- connection ----
    def lose(self, link='Connecting'):
        """Handles the loss of the connection to the peer."""
        was, old = self.other, self.other_state in ('Inconsistent', 'Outdated')
        if was and self.resync == 'Established':
            self.kernel.replicate(self if self.role == 'Primary' else was)
        self.other, self.resync, self.link = None, 'Off', link
        self.other_state = self.other_state if old else 'DUnknown'
        if (
            was
            and self.role == 'Primary'
            and self.state == 'UpToDate'
            and not old
            and not self.disk.peer_old
        ):
            self.frozen = self.new_uuid_due = True
            self.tell()
            threading.Thread(target=self.run_fence_peer_handler, daemon=True).start()
        self.tell()

    def receive_late_peer_state(self):
        """Simulates the late arrival of the disk state that the peer sent in the handshake. DRBD
        then stops sending writes to the peer.
        """
        self.other_state = 'Inconsistent'
        self.tell()

    def run_fence_peer_handler(self):
        status = self.node.helper('fence-peer', self.name)
        with self.kernel.lock:
            if status == 4 and self.frozen and not self.other:
                self.disk.peer_old = True
                self.thaw()

    def thaw(self):
        """Acknowledges the suspended writes although the peer does not have them."""
        if self.new_uuid_due and self.disk and self.state not in ('Diskless', 'Failed'):
            self.disk.new_uuid()
        self.frozen = self.new_uuid_due = False
        self.tell()

    def try_connect(self):
        for node in self.kernel.nodes.values():
            if node is self.node or self.kernel.is_cut(self, node.name):
                continue
            for r in list(node.resources.values()):
                if (
                    r.link == self.link == 'Connecting'
                    and r.here == self.there
                    and r.there == self.here
                ):
                    self.meet(r)
                    return

    def part(self, other, link='StandAlone'):
        for r in (self, other):
            if link == 'StandAlone' and not self.kernel.nine:
                r.here = r.there = None
            r.link, r.other, r.resync, r.other_state = link, None, 'Off', 'DUnknown'
            r.tell()

    def meet(self, other):
        for r, o in ((self, other), (other, self)):
            r.link, r.other = 'Connected', o
            r.tell()
        if self.role == other.role == 'Primary':
            self.part(other)
            return
        if not self.disk or not other.disk:
            for r, o in ((self, other), (other, self)):
                r.resync, r.other_state = 'Established', o.state
                r.tell()
            return
        way = compare_uuids(self.disk, other.disk, self.role == 'Primary', other.role == 'Primary')
        consistent = [
            DISK_STATE_ORDER.index(r.state) > DISK_STATE_ORDER.index('Inconsistent')
            for r in (self, other)
        ]
        if abs(way) < 100 and consistent[0] != consistent[1]:
            way = 1 if consistent[0] else -1
        source, target = (self, other) if way > 0 else (other, self)
        if way in (100, 1000) or way and target.role == 'Primary':
            for r in (self, other):
                if way == 100:
                    for what in ('initial-split-brain', 'split-brain'):
                        r.node.event(
                            r.name,
                            f'call helper name:{r.name} volume:0 minor:{r.minor} helper:{what}',
                        )
            self.part(other)
        elif way:
            threading.Thread(target=self.resynchronize, args=(source, target), daemon=True).start()
        else:
            self.agree(other)

    def agree(self, other):
        """Completes a connection without resync. A suspended primary does not trust a reattached
        peer, and reconnects.
        """
        for r, o in ((self, other), (other, self)):
            if r.frozen and o.state == 'Consistent':
                r.thaw()
                self.part(other, 'Connecting')
                threading.Timer(0.1, self.kernel.locked(self.try_connect)).start()
                return
        for r, o in ((self, other), (other, self)):
            if r.state in ('Consistent', 'Outdated'):
                r.state = 'UpToDate'
        for r, o in ((self, other), (other, self)):
            r.frozen = r.new_uuid_due = False
            r.in_sync(o)

    def in_sync(self, other):
        self.resync, self.other_state, self.left = 'Established', other.state, self.marked
        if self.state == 'UpToDate':
            self.disk.consistent = self.disk.newest = True
            self.disk.peer_old = self.disk.crashed = False
        self.tell()

    def resynchronize(self, source, target):
        status = target.node.helper('before-resync-target', f'minor-{target.minor}')
        with self.kernel.lock:
            if source.other is not target:
                return
            if status:
                self.part(source if self is target else target, 'Connecting')
                return
            target.disk.consistent = False
            target.state = 'Inconsistent'
            source.state = 'UpToDate'
            source.frozen = source.new_uuid_due = False
            if not source.disk.bitmap:
                source.disk.new_uuid()
            left = source.disk.size // 1024
            for r, o, word in ((source, target, 'SyncSource'), (target, source, 'SyncTarget')):
                r.resync, r.other_state, r.left = word, o.state, left
                r.tell()
        duration = self.kernel.resync_s
        end = time.monotonic() + duration
        while time.monotonic() < end:
            time.sleep(0.02)
            with self.kernel.lock:
                if source.other is not target:
                    return
                source.left = target.left = int(
                    left * max(0, end - time.monotonic()) / max(duration, 0.001)
                )
        with self.kernel.lock:
            if source.other is not target:
                return
            target.disk.history = [target.disk.current, target.disk.history[0]]
            target.disk.current, target.disk.bitmap, source.disk.bitmap = source.disk.current, 0, 0
            target.state, source.marked = 'UpToDate', 0
            self.kernel.replicate(source)
            source.in_sync(target)
            target.in_sync(source)

    # ---- commands ----
    def promote(self, force):
        if self.role == 'Primary':
            return
        if self.other and self.other.role == 'Primary':
            raise CommandFailed(
                11,
                f'{self.minor}: State change failed: (-1) Multiple primaries not allowed by config',
            )
        good = self.state == 'UpToDate' or self.other and self.other.state == 'UpToDate'
        alone = not self.other and self.disk and not self.disk.peer_old
        if alone and self.state in ('UpToDate', 'Consistent') and not force:
            status = self.kernel.unlocked(lambda: self.node.helper('fence-peer', self.name))
            if status != 4:
                text = (
                    '(-2) Need access to UpToDate data'
                    if self.state == 'Consistent'
                    else '(-7) Refusing to be Primary while peer is not outdated'
                )
                raise CommandFailed(
                    17 if self.state == 'Consistent' else 11,
                    f'{self.minor}: State change failed: {text}',
                )
            self.disk.peer_old = good = True
        if not good and not (force and self.disk):
            raise CommandFailed(
                17, f'{self.minor}: State change failed: (-2) Need access to UpToDate data'
            )
        if self.disk and self.state != 'UpToDate':
            if force and self.state != 'Consistent':
                self.disk.new_uuid()
            self.state = 'UpToDate'
            self.disk.consistent = self.disk.newest = True
        if not self.other and not self.disk.bitmap:
            self.disk.new_uuid()
        self.role = 'Primary'
        self.tell()
        if self.other:
            self.other.tell()

    def demote(self):
        if self.role == 'Secondary':
            return
        if self.opened:
            raise CommandFailed(
                11, f'{self.minor}: State change failed: (-12) Device is held open by someone'
            )
        if self.other and self.resync == 'Established':
            self.kernel.replicate(self)
        self.role = 'Secondary'
        self.tell()
        if self.other:
            self.other.tell()

    def disconnect(self, force):
        other = self.other
        if other and not force and self.resync == 'Established':
            if self.role == 'Primary' or other.role == 'Primary':
                user, old = (self, other) if self.role == 'Primary' else (other, self)
                self.kernel.replicate(user)
                user.disk.peer_old = True
                user.disk.new_uuid()
                if old.disk:
                    old.disk.newest, old.state = False, 'Outdated'
        if other:
            other.lose()
        self.lose('StandAlone')
        if not self.kernel.nine:
            self.here = self.there = None
        self.tell()

    def attach(self, disk):
        self.disk = disk
        self.state = (
            ('Consistent' if disk.newest else 'Outdated') if disk.consistent else 'Inconsistent'
        )
        if self.state == 'Consistent' and disk.peer_old:
            self.state = 'UpToDate'
        self.size = self.size or disk.usable()
        self.tell()
        if self.other:
            other = self.other
            self.other = other.other = None
            self.meet(other)

    def detach(self):
        self.state, self.disk = 'Diskless', None
        self.tell()

    def vanish(self):
        """Simulates a power loss of the node."""
        if self.role == 'Primary' and self.resync == 'Established':
            self.kernel.replicate(self)
        other, self.other = self.other, None
        del self.node.resources[self.name]
        if other:
            other.lose()
