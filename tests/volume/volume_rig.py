# SPDX-License-Identifier: GPL-3.0-or-later
"""Two nodes that run holdfast-volume against the fake DRBD, LVM and device mapper of standin.py.

`Agent` takes the place of holdfastd, so a test decides which replicas are in sync and what DRBD
may do.
"""
import ctypes
import os
import select
import shutil
import socket
import subprocess
import sys
import tempfile
import time

from harness import BUILD
from standin import FakeStorage

PROGRAM = f'{BUILD}/bin/holdfast-volume'
TIMEOUT = 60
SIZE = 8 << 20
SETTINGS, DIRECTIVE, ORDER, PAIR, REPORT, SNAPSHOT, DONE, PAIR_REPORT = range(8)
IN_USE, KEPT, PURGED = range(3)
UNKNOWN, NONE, CONSISTENT, STALE, INCONSISTENT, FAILED, SPLIT = range(7)
STAMP_ADVANCE, STAMP_HOLD, STAMP_REINITIALIZE, STAMP_ACCEPT = range(4)
(
    HOLD,
    MAKE_SNAPSHOT,
    RESUME_WRITES,
    REMOVE_SNAPSHOT,
    DISCARD,
    KEEP,
    RELEASE,
    FIT,
    MOUNT,
    CHECK,
) = range(10)


# ---- include/ipc/volume.h ----
def struct(name, *fields):
    types = {'b': ctypes.c_uint8, 'h': ctypes.c_uint16, 'i': ctypes.c_uint32, 'q': ctypes.c_uint64}
    return type(
        name,
        (ctypes.Structure,),
        {
            '_fields_': [
                (n, types.get(t, t))
                for n, t in (f.split(':') if isinstance(f, str) else f for f in fields)
            ]
        },
    )


def text(n):
    return ctypes.c_char * n


Side = struct('Side', ('name', text(32)), ('address', ctypes.c_uint8 * 128))
Settings = struct(
    'Settings',
    'kind:b',
    'index:b',
    'n:b',
    'wanted:b',
    'id:i',
    'bytes:q',
    ('name', text(32)),
    ('group', text(64)),
    ('pool', text(64)),
    ('copy', Side * 2),
    ('secret', text(64)),
    'moved:q',
    'first:b',
    'link:b',
)
Directive = struct(
    'Directive',
    'kind:b',
    'id:i',
    'number:i',
    'change:i',
    'go_on:b',
    'link:b',
    'leaves:b',
    'fresh:b',
    'was_assigned:b',
    'stamp_action:b',
    'required_stamp:q',
)
Report = struct(
    'Report',
    'kind:b',
    'copy:b',
    'deadlocked:b',
    'id:i',
    'change:i',
    'directive:i',
    'promoted:b',
    'there:b',
    'frozen:b',
    'hung:b',
    'ahead:b',
    'connected:b',
    'in_sync:b',
    'percent:b',
    'behind_bytes:q',
    'left_us:q',
    'bytes:q',
    'pool_bytes:q',
    'pool_free:q',
    'stamp:q',
    'verified_wall_s:q',
    'problem_kind:b',
    ('problem', text(160)),
)
Pair = struct(
    'Pair',
    'kind:b',
    'serves:b',
    'id:i',
    ('uuid', text(37)),
    'first:b',
    'link:b',
    'sync:b',
    'wait:b',
    'discard:b',
    ('secret', text(64)),
    ('back', text(32)),
)
PairReport = struct(
    'PairReport',
    'kind:b',
    'up:b',
    'id:i',
    'serves:b',
    'connected:b',
    'in_sync:b',
    'ahead:b',
    'written:b',
    'whole:b',
    'split:b',
    'frozen:b',
    'back:b',
    'percent:b',
    'behind_bytes:q',
    'left_us:q',
    'whole_wall_us:q',
    ('problem', text(160)),
)
Order = struct(
    'Order',
    'kind:b',
    'what:b',
    'id:i',
    'number:i',
    'force:b',
    ('name', text(32)),
    ('path', text(128)),
)
Done = struct('Done', 'kind:b', 'number:i', 'good:b', ('problem', text(160)))
Snapshot = struct(
    'Snapshot',
    'kind:b',
    'index:b',
    'n:b',
    'id:i',
    ('name', text(32)),
    'created_wall_us:q',
    'bytes:q',
)


class Failure(AssertionError):
    pass


def wait(what, fact):
    end = time.monotonic() + TIMEOUT
    while not (result := fact()):
        if time.monotonic() > end:
            raise Failure(f'timed out waiting for {what}')
        time.sleep(0.01)
    return result


class Agent:
    """Takes the role of holdfastd for one volume on one node: sends commands to holdfast-volume and
    receives its reports.
    """

    def __init__(self, lab, name):
        self.lab, self.name, self.directory = lab, name, f'{lab.directory}/{name}/run/volumes'
        self.node = lab.standin.nodes[name]
        os.makedirs(os.path.dirname(self.directory))
        self.process = self.socket = self.report = self.paired = None
        self.wanted = {'serves': 1}  # desired state of the site replication
        self.secret = b'fedcba9876543210'  # shared secret of the two sites
        self.directives = self.orders = 0
        self.allowed, self.done, self.snapshots, self.reports = {}, {}, [], []

    def command(self, *args):
        return [
            'unshare',
            '-m',
            'sh',
            '-c',
            f'{self.node.mounts()} exec "$@"',
            'sh',
            PROGRAM,
            *args,
        ]

    def run(self, action, *words, limit=TIMEOUT):
        """Returns the exit status and the output. The status is None if the program was killed
        after `limit` seconds.
        """
        args = self.command(action, 'id=7', 'name=db', f'directory={self.directory}', *words)
        with subprocess.Popen(
            args,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        ) as p:
            try:
                output, _ = p.communicate(timeout=limit)
                return p.returncode, output.strip()
            except subprocess.TimeoutExpired:
                p.kill()
                return None, 'killed'

    def run_until_hung(self, action, *words):
        """Like run(), but kills the program as soon as one of its commands hangs."""
        args, hung = (
            self.command(action, 'id=7', 'name=db', f'directory={self.directory}', *words),
            self.node.hung,
        )
        with subprocess.Popen(
            args,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        ) as p:
            try:
                wait(
                    f'{action} to end or hang',
                    lambda: p.poll() is not None or self.node.hung > hung,
                )
                return (
                    (None, 'killed')
                    if p.poll() is None
                    else (p.returncode, p.stdout.read().strip())
                )
            finally:
                p.kill()

    def start(self, *words):
        status, output = self.run('start', *words)
        assert status == 0, f'{self.name}: start: {status}, {output}'
        assert self.is_used(), f'{self.name}: started, and not in use'

    def start_without_device(self):
        """Starts the volume and asserts that its device is not made available."""
        status, output = self.run('start')
        assert (
            status == 0 and not self.is_device_available()
        ), f'{self.name}: start: {status}, {output}'

    def stop(self, *words):
        status, output = self.run('stop', *words)
        assert status == 0, f'{self.name}: stop: {status}, {output}'
        assert not self.is_used(), f'{self.name}: stopped, and still in use'

    def resource(self):
        return self.node.resources.get('hf-7')

    def is_used(self):
        r = self.resource()
        return bool(r and r.role == 'Primary' or 'holdfast-db' in self.node.tops)

    def is_device_available(self):
        r = self.resource()
        return bool(
            r
            and r.role == 'Primary'
            and 'holdfast-db' in self.node.tops
            and os.path.islink(f'{self.node.directory}/holdfast/volume/db')
        )

    # ---- the watch process ----
    def watch(self, **settings):
        self.socket, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with open(f'{self.lab.directory}/{self.name}.log', 'ab') as log:
            self.process = subprocess.Popen(
                self.command('watch', f'directory={self.directory}'),
                stdin=theirs,
                stdout=log,
                stderr=log,
            )
        theirs.close()
        self.report = self.paired = None
        self.configure(**settings)
        self.pair()

    def is_idle(self):
        """Returns whether the watch process is idle: it sleeps, and its only children are those
        that read DRBD's events and keep the stamps.
        """

        def read(path):
            with open(f'/proc/{path}', encoding='utf-8') as f:
                return f.read()

        def has_step():
            return any(
                not {'events2', 'stamp'} & set(read(f'{child}/cmdline').split('\0'))
                for child in read(f'{pid}/task/{pid}/children').split()
            )

        pid = self.process.pid
        try:
            return not has_step() and ') S ' in read(f'{pid}/stat') and not has_step()
        except (FileNotFoundError, ProcessLookupError):  # a child process has just ended
            return False

    def end(self, kill=False):
        if not self.process:
            return
        if kill:
            self.process.kill()
        self.socket.close()
        self.process.wait()
        self.process = None

    def configure(
        self,
        wanted=IN_USE,
        size=SIZE,
        thin=True,
        n=1,
        index=0,
        volume=7,
        link=0,
        moved=0,
        group=b'vg0',
    ):
        s = Settings(
            kind=SETTINGS,
            n=n,
            index=index,
            wanted=wanted,
            id=volume,
            bytes=size,
            name=b'db' if volume == 7 else b'web',
            group=group,
            pool=b'pool' if thin else b'',
            secret=b'0123456789abcdef',
            moved=moved,
            first=self.name == 'n1',
            link=link + 1,
        )
        names = [self.name, next(x for x in self.lab.agents if x != self.name)] if n else []
        for side, name in zip(s.copy, names):
            side.name = name.encode()
            address = (
                socket.AF_INET.to_bytes(2, sys.byteorder)
                + b'\0\0'
                + socket.inet_aton(f'10.{link}.0.{name[1:]}')
            )
            ctypes.memmove(side.address, address, len(address))
        self.socket.send(bytes(s))

    def pair(self, **wanted):
        """Changes the given settings of the site replication and keeps the others."""
        self.wanted |= wanted
        self.socket.send(bytes(Pair(kind=PAIR, id=7, secret=self.secret, **self.wanted)))

    def wait_pair(self, **facts):
        def told():
            for agent in [
                *self.lab.agents.values(),
                *(self.lab.other.agents.values() if self.lab.other else ()),
            ]:
                agent.hear()
            return self.paired and all(getattr(self.paired, k) == v for k, v in facts.items())

        try:
            wait(f'{self.name} to tell {facts}', told)
        except Failure as e:
            told = (
                {n: getattr(self.paired, n) for n, _ in PairReport._fields_}
                if self.paired
                else None
            )
            raise Failure(f'{e}. It told {told}') from None

    def hear(self):
        """Reads all pending messages, answers reports as the core does, and returns the newest
        report.
        """
        while self.process and select.select([self.socket], [], [], 0)[0]:
            data = self.socket.recv(4096)
            assert data, f'{self.name}: holdfast-volume watch has ended'
            if data[0] == REPORT:
                before, report = self.report, Report.from_buffer_copy(data)
                if report.id != 7:
                    continue
                self.report = report
                self.reports.append(report)
                if not before or before.change != self.report.change:
                    self.answer()
            elif data[0] == DONE:
                done = Done.from_buffer_copy(data)
                self.done[done.number] = (bool(done.good), done.problem.decode())
            elif data[0] == PAIR_REPORT:
                self.paired = PairReport.from_buffer_copy(data)
            elif data[0] == SNAPSHOT:
                s = Snapshot.from_buffer_copy(data)
                self.snapshots = self.snapshots[: s.index] + ([s.name.decode()] if s.n else [])
        return self.report

    def allow(self, **allowed):
        self.allowed = allowed
        self.answer()

    def cut_off(self):
        """Tells the replica to disconnect from its peer, and waits until it is disconnected."""
        self.allow(link=0)
        number = self.directives
        wait(
            f'{self.name} to be cut off',
            lambda: self.hear().directive >= number and not self.report.connected,
        )

    def answer(self):
        if self.allowed and self.report:
            self.directives += 1
            self.socket.send(
                bytes(
                    Directive(
                        kind=DIRECTIVE,
                        id=7,
                        number=self.directives,
                        change=self.report.change,
                        **self.allowed,
                    )
                )
            )

    def order(self, what, name='', force=False, volume=7):
        self.orders += 1
        self.socket.send(
            bytes(
                Order(
                    kind=ORDER,
                    what=what,
                    id=volume,
                    number=self.orders,
                    force=force,
                    name=name.encode(),
                )
            )
        )
        number = self.orders
        wait(f'an answer to order {what}', lambda: self.hear() and number in self.done)
        return self.done[number]

    def is_(self, **facts):
        r = self.hear()
        return bool(r and all(getattr(r, k) == v for k, v in facts.items()))

    def wait(self, **facts):
        def told():
            for agent in self.lab.agents.values():
                agent.hear()
            return self.is_(**facts)

        try:
            wait(f'{self.name} to tell {facts}', told)
        except Failure as e:
            told = {n: getattr(self.report, n) for n, _ in Report._fields_} if self.report else None
            raise Failure(f'{e}. It told {told}') from None


class Lab:
    def __init__(self, version):
        self.directory = tempfile.mkdtemp(prefix='hf-volume-', dir='/tmp')
        self.standin = FakeStorage(self.directory, ['n1', 'n2'], version, BUILD)
        self.agents = {}
        for name in ('n1', 'n2'):
            self.agents[name] = Agent(self, name)
        self.allowed = {'link': 1, 'fresh': 1}
        self.other = None  # the Lab of the other site

    def close(self):
        for agent in self.agents.values():  # pytest shows this output if the test has failed
            print(
                f'  {agent.name}: the last commands of {len(agent.node.log)}:',
                *(' '.join(c)[:110] for c in agent.node.log[-16:]),
                sep='\n    ',
            )
        for agent in self.agents.values():
            agent.end()
        self.standin.close()
        shutil.rmtree(self.directory, ignore_errors=True)

    def up(self, **settings):
        """Starts both watch processes and waits until the replicas are in sync."""
        for agent in self.agents.values():
            agent.allowed = self.allowed
            agent.watch(**settings)
        for agent in self.agents.values():
            agent.wait(copy=CONSISTENT, connected=1, in_sync=1, frozen=0)
        return self.agents.values()

    def write(self, agent, data):
        with open(f'{agent.node.directory}/mapper/holdfast-db', 'r+b') as f:
            f.write(data)
            f.flush()
            os.fsync(f.fileno())

    def read(self, agent, n):
        with open(f'{agent.node.directory}/mapper/holdfast-db', 'rb') as f:
            return f.read(n)
