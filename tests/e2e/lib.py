# SPDX-License-Identifier: GPL-3.0-or-later
"""Test clusters of real daemons in network namespaces.

A cluster has one namespace per node, one bridge per link, and a client that records which node
answers for the floating IP. Its files are in a private directory under /tmp, and its namespaces are
named after this process. close() kills the processes of the cluster by pid and removes the
directory and the namespaces.
"""
import atexit
import bisect
import contextlib
import functools
import glob
import itertools
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

import crashes
import execs
import loop_device
from trouble import ManagerFaultInjector

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
BUILD = os.path.join(TOP, os.environ.get('BUILD', 'build'))
BIN = os.path.join(BUILD, 'bin')
# Other users must be able to read the test files, regardless of the caller's umask.
os.umask(0o022)
PORT = 7777
# holdfast-witness must work without privileges.
AS_NOBODY = 'setpriv', '--reuid=65534', '--regid=65534', '--clear-groups'
VIP = '10.90.0.200'
VIP6 = 'fd90::200'
EXIT_HOT_RESTART = 79
# The offset of the lock flag in the file `memory`; see the header in lib/startup/hot_restart.c.
STATE_LOCK_OFFSET = 113
SETTLE_TIME = 0.5  # The observation time, in seconds, for tests that assert that nothing happens.
WAIT_TIMEOUT = 60  # seconds; the generous default timeout of wait()
# The maximum random delay, in seconds, before each poll in wait(). Setting a delay exposes flaky
# tests that rely on seeing a short-lived state.
POLL_LAG = float(os.environ.get('E2E_LAG', '0'))
CRASH_MESSAGE = re.compile(
    rf'by signal (?:{"|".join(str(int(s)) for s in crashes.SIGNALS)})\b'
    r'|Assertion .* failed|Sanitizer'
)
# A program that is written in Python crashes without a signal.
TRACEBACK = re.compile(r'File "[^"]*/(holdfast-[\w-]+)", line \d+, in <module>')


SERVICE = """#!/bin/sh
# NAME start|stop: which node this is, its first address tells. Files say how it is to fail: see \
order()
node=STEM$(ip -4 -o addr show eth0 | sed -n '1s/.*inet 10[.]NET[.]0[.]\\([0-9]*\\)[/].*/\\1/p')
echo "$node $2" >> DIR/$1.log
for bad in DIR/$1.bad-hang-$2 DIR/$1.bad-hang-$2.$node; do [ -e $bad ] && exec sleep 600; done
while [ -e DIR/$1.bad-slow-$2 ]; do sleep 0.05; done
for bad in DIR/$1.bad-$2 DIR/$1.bad-$2.$node; do [ -e $bad ] && exit 1; done
case $2 in
start)
	for other in DIR/$1.on.*; do
		[ -e DIR/closing ] && break
		[ -e $other ] && [ $other != DIR/$1.on.$node ] && : > DIR/$1.double
	done
	: > DIR/$1.on.$node ;;
stop) rm -f DIR/$1.on.$node ;;
check) [ -e DIR/$1.on.$node ] ;;
esac
"""


STATES = {
    'Unknown',
    'Normal',
    'Caution',
    'Error',
    'Unused',
    'Suspend',
    'Maintenance',
    'Online',
    'Offline',
    'Online Pending',
    # This set contains every status value that clients know.
    'Offline Pending',
    'Online Failure',
    'Offline Failure',
}
seen_states = set()
# test_whole_run.py reads this file to check that every status value has occurred.
SEEN_STATES_FILE = os.path.join(BUILD, 'seen-states')
# The heartbeat timeouts that the clusters of the current test have reported as configured. Only a
# longer pause of the machine excuses a failure (tests/harness/README.md).
seen_detection_times_ms = set()
cluster_numbers = itertools.count(1)
# The fixtures close these clusters if a test fails before it has registered them for cleanup.
open_clusters = []


class Failure(AssertionError):
    pass


class SafetyViolation(Failure):
    """A crash or a double start that the test has not declared."""


class LimitExceeded(Failure):
    """A measured duration has reached the limit that the test sets for it."""

    def __init__(self, what, limit_ms):
        super().__init__(what)
        self.limit_ms = limit_ms


class Skipped(Failure):
    """An optional program or kernel feature is missing. conftest.py reports the test as skipped."""


@functools.lru_cache(None)
def require_dependency(part):
    """Installs a dependency set with packaging/install-deps, or raises Skipped."""
    result = subprocess.run(
        [f'{TOP}/packaging/install-deps', part], capture_output=True, text=True, check=False
    )
    if result.returncode:
        raise Skipped(result.stderr.strip().split('\n')[-1])


def record_states(part):
    """Checks that every status in a reply is one of STATES, and records it for
    test_whole_run.py."""
    if isinstance(part, list):
        for p in part:
            record_states(p)
    elif isinstance(part, dict):
        for key, value in part.items():
            if key in ('status', 'default_status') and isinstance(value, str):
                if value not in STATES:
                    raise Failure(f'"{value}" is no status: {part}')
                seen_states.add(value)
            elif isinstance(value, (list, dict)):
                record_states(value)


def sh(*args, check=True, **kw):
    r = subprocess.run(args, capture_output=True, text=True, **kw)
    if check and r.returncode:
        raise Failure(
            f"{' '.join(args)}: exit {r.returncode}: {r.stderr.strip() or r.stdout.strip()}"
        )
    return r


def read_complete_lines(path, offset=0):
    """Returns the lines of a growing log from byte `offset` on, as bytes with their newlines.

    A reader can see half of an append that crosses a page boundary. Iterating over the file would
    then yield the two halves as separate lines, so the log is read at once and cut afterwards.
    """
    with open(path, 'rb') as f:
        f.seek(offset)
        return [line + b'\n' for line in f.read().split(b'\n')[:-1]]


def read_all_processes(name):
    """Yields the pid and the first 64 kB of /proc/PID/`name` of each process."""
    for pid in filter(str.isdigit, os.listdir('/proc')):
        with contextlib.suppress(OSError), open(f'/proc/{pid}/{name}', 'rb', buffering=0) as f:
            yield int(pid), f.read(65536)


def process_tree(root):
    """Returns the pid `root`, followed by the pids of all its descendants."""
    children = {}
    for pid, stat in read_all_processes('stat'):
        with contextlib.suppress(IndexError):
            children.setdefault(int(stat.rpartition(b')')[2].split(None, 2)[1]), []).append(pid)
    todo, out = [root], []
    while todo:
        pid = todo.pop()
        out.append(pid)
        todo += children.get(pid, [])
    return out


def report(figures):
    """Prints a test's measurements. `pytest -rP` shows them."""
    print(figures)


def build_helper(name, *libraries):
    """Compiles tests/e2e/NAME.c if it has changed, and returns the path of the result."""
    program = os.path.join(BUILD, 'test', name)
    source = os.path.join(TOP, f'tests/e2e/{name}.c')
    compiler = ['gcc', '-std=gnu2x', '-D_GNU_SOURCE', '-I' + TOP]
    if name.endswith('.bpf'):
        headers = f'-idirafter/usr/include/{os.uname().machine}-linux-gnu'
        compiler = ['clang', '-target', 'bpf', '-mcpu=v3', '-g', '-c', headers]
    if not os.path.exists(program) or os.path.getmtime(program) < os.path.getmtime(source):
        os.makedirs(os.path.dirname(program), exist_ok=True)
        sh(*compiler, '-O2', '-o', f'{program}.{os.getpid()}', source, *libraries)
        os.replace(f'{program}.{os.getpid()}', program)
    return program


@functools.lru_cache(None)
def crash_recorder():
    """Starts to record crashes. Returns None without full root, or if the kernel cannot do it."""
    with contextlib.suppress(OSError):
        if os.geteuid() == 0:
            return crashes.Recorder(build_helper('crashes.bpf'))
    return None


os.register_at_fork(after_in_child=crash_recorder.cache_clear)


def take_crashes():
    return crash_recorder().take() if crash_recorder() else []


class Varlink:
    """A client of the daemon's local socket. Unlike the CLI, it needs no new process for each call.
    """

    def __init__(self, path):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(20)
        self.sock.connect(path)
        self.left = b''

    def send(self, method, more=False, **parameters):
        message = {'method': method, 'parameters': parameters}
        if more:
            message['more'] = True
        self.sock.sendall(json.dumps(message).encode() + b'\0')

    def receive(self):
        while b'\0' not in self.left:
            data = self.sock.recv(65536)
            if not data:
                raise ConnectionError('the agent closed the connection')
            self.left += data
        message, _, self.left = self.left.partition(b'\0')
        return json.loads(message)

    def call(self, method, **parameters):
        self.send(f'io.holdfast.Agent.{method}', **parameters)
        return self.receive()

    def status(self):
        return self.call('GetStatus')['parameters']['status']

    def close(self):
        self.sock.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class Watch:
    """Reads the log of `probe watch` (probe.c). Times are microseconds of CLOCK_MONOTONIC."""

    def __init__(self, path):
        self.path = path
        self.offset = 0
        self.lock = threading.Lock()
        self.records = {kind: [] for kind in ('reply', '#', '!', '~')}

    @staticmethod
    def now():
        return time.monotonic_ns() // 1000

    def read(self, kind, since=0, until=None):
        """Returns the records of one kind as (time, text). Each line is parsed only once."""
        with self.lock, open(self.path, 'rb') as f:
            f.seek(self.offset)
            data = f.read()
            data = data[: data.rfind(b'\n') + 1]
            self.offset += len(data)
            for line in data.decode('ascii').splitlines():
                t, _, text = line.partition(' ')
                if text[0] in '#!~':
                    self.records[text[0]].append((int(t), text[1:]))
                else:
                    self.records['reply'].append((int(t), text))
            records = self.records[kind]
            end = None if until is None else bisect.bisect_left(records, (until + 1,))
            return records[bisect.bisect_left(records, (since,)) : end]

    def replies(self, since=0, until=None):
        """Returns (time, node) for each reply. The node has the form '=NODE' if the request was
        sent directly to that node's MAC address."""
        return self.read('reply', since, until)

    def questions(self, since):
        """Returns samples of the number of requests that the client has sent, as (time, number)."""
        return [(t, int(n)) for t, n in self.read('#', since)]

    def lost(self, since, until):
        """Returns how many of the client's requests in the period were not answered, and how many
        it sent.

        Requests in flight at either end of the period can cause an error of one or two.
        """
        inside = [(t, n) for t, n in self.questions(since) if t <= until]
        if len(inside) < 2:
            raise Failure('the client asked nothing')
        (t0, n0), (t1, n1) = inside[0], inside[-1]
        return n1 - n0 - len([t for t, sender in self.replies(t0, t1) if sender[0] != '=']), n1 - n0

    def client_stalls(self):
        """Returns the periods in which the client could not run, as (end, microseconds)."""
        return [(t, int(n)) for t, n in self.read('!')]

    def late(self, since):
        """Returns the delayed replies, as (time, 'REQUEST_US,REPLY_US')."""
        return self.read('~', since + 1)

    def outage_ms(self, since, until):
        """Returns the longest gap between replies to the client in ms, excluding the time in which
        the client itself was stalled.
        """
        times = [t for t, sender in self.replies(since, until) if sender[0] != '=']
        edges = [since] + times + [until]
        stalls = [(t, us) for t, us in self.client_stalls() if since < t <= until]
        return (
            max(b - a - sum(us for t, us in stalls if a < t <= b) for a, b in zip(edges, edges[1:]))
            / 1000
        )

    def outage_span(self, since, until):
        """Returns a lower and an upper bound for the longest outage, in ms.

        The bounds differ only if the outage may have begun or ended while the client was stalled or
        while a delayed reply was in flight.
        """
        times = sorted(t for t, sender in self.replies(since, until) if sender[0] != '=')
        first, last = max(zip([since] + times, times + [until]), key=lambda pair: pair[1] - pair[0])
        near = 2500  # the time in microseconds that the client needs for its next request and reply
        unseen = sum(
            us
            for t, us in self.client_stalls()
            if abs(t - last) < near or abs(t - us - first) < near
        )
        unseen += max(
            (int(what.partition(',')[2]) for t, what in self.late(first) if abs(t - last) < near),
            default=0,
        )
        return (last - first - unseen) / 1000, (last - first) / 1000

    def answering_nodes(self, since, until):
        return sorted({sender[1:] for _, sender in self.replies(since, until) if sender[0] == '='})

    def overlap_ms(self, since, until, hole_us=12500):
        """Returns the total time for which more than one node answered for the floating IP.

        Each node is probed every 5 ms, and counts as answering between two replies that are at most
        `hole_us` apart. A handover without overlap therefore counts as zero. So does a move to
        another node and back, which takes at least 14 ms.
        """
        runs = {}  # node -> [[from, to], ...]
        for t, sender in self.replies(since, until):
            if sender[0] != '=':
                continue
            node_runs = runs.setdefault(sender, [])
            if node_runs and t - node_runs[-1][1] <= hole_us:
                node_runs[-1][1] = t
            else:
                node_runs.append([t, t])
        edges = sorted(
            (t, step)
            for node_runs in runs.values()
            for run in node_runs
            for t, step in zip(run, (1, -1))
        )
        both = answering = last = 0
        for t, step in edges:
            both += t - last if answering > 1 else 0
            answering, last = answering + step, t
        return both / 1000


class Cluster:
    STEM = 'n'  # nodes are n1, n2, ...
    NET = 90  # link k is the network 10.(NET + k).0.0/24

    def __init__(
        self,
        nodes=3,
        links=1,
        witnesses=(),
        detection='300ms',
        groups=None,
        extra='',
        more='',
        agent='',
        keyless=False,
    ):
        """With `keyless`, the witnesses run holdfast-witness instead of holdfastd (needs root)."""
        self.names = [f'{self.STEM}{i + 1}' for i in range(nodes)]
        self.witnesses = set(witnesses)
        self.witness_keys = {n: os.urandom(32).hex() for n in witnesses if keyless}
        self.links = links
        self.prefix = f'hf{os.getpid()}-{next(cluster_numbers)}-'
        self.dir = tempfile.mkdtemp(prefix='hf-', dir='/tmp')
        self.detection = detection
        self.extra = extra
        self.has_bpffs = False  # whether a daemon that starts can pin the filter of rule K18
        self.groups = groups
        self.more = more  # additional configuration sections, such as monitors and exclusions
        self.agent = agent  # additional keys of the `agent` section
        self.manager_killer, self.exempt_from_manager_faults = None, False
        self.agents = {}  # node -> Popen
        self.programs = {}  # node -> program directory, for nodes that run another version
        self.responders = {}  # node -> Popen
        self.processes = []
        self.crashes, self.expected_crashes, self.expected_double_starts = [], set(), set()
        self.env = dict(os.environ)
        self.macs = {}
        self.client = self.watch = None  # the process of `probe watch`, and its log
        self.others = ['c', 'sw']  # namespaces other than those of the nodes
        self.heartbeat = list(range(links))  # the links that are configured for heartbeats
        self.probe = build_helper('probe')
        crash_recorder()
        open_clusters.append(self)

    @property
    def daemons(self):
        """The nodes that run holdfastd. Only they have a status and take commands."""
        return [n for n in self.names if n not in self.witness_keys]

    # ---- Setup ----
    def ns(self, name):
        return self.prefix + name

    def run_in(self, name, *args, check=True):
        return sh('ip', 'netns', 'exec', self.ns(name), *args, check=check)

    def spawn(self, name, args, log, stdin='/dev/null'):
        return self.spawn_on_host(['ip', 'netns', 'exec', self.ns(name), *args], log, stdin)

    def spawn_on_host(self, args, log, stdin='/dev/null'):
        """Starts a process on the host, outside the namespaces of the cluster."""
        out = open(os.path.join(self.dir, log), 'ab')
        with open(stdin, 'rb') as stdin_file:
            p = subprocess.Popen(
                args, stdout=out, stderr=out, stdin=stdin_file, env=self.env, start_new_session=True
            )
        out.close()
        self.processes.append(p)
        return p

    def number(self, name):
        """Returns the host part of the IP addresses of `name`."""
        return 254 if name == 'c' else int(name[len(self.STEM) :])

    def address(self, node, link):
        return f'10.{self.NET + link}.0.{self.number(node)}'

    def ip(self, name, *commands):
        """Runs several commands of ip(8) in one namespace with a single process."""
        return sh('ip', '-n', self.ns(name), '-batch', '-', input='\n'.join(commands) + '\n')

    def make_net(self):
        sh('ip', 'netns', 'add', self.ns('sw'))
        self.ip(
            'sw',
            *(
                f'link add br{k} up type bridge stp_state 0 mcast_snooping 0'
                for k in range(self.links)
            ),
        )
        for name in self.names + ['c']:
            self.make_host(name)

    def make_host(self, name):
        """Creates the namespace and links of a host.

        A node keeps its MAC address across reboots, so that the client can still address it.
        """
        sh('ip', 'netns', 'add', self.ns(name))
        self.run_in(
            name,
            'sysctl',
            '-qw',
            'net.ipv6.conf.all.accept_dad=0',
            'net.ipv6.conf.default.accept_dad=0',
        )
        mac = self.macs.get(name) or ':'.join(f'{byte:02x}' for byte in b'\2' + os.urandom(5))
        if name != 'c':
            self.macs[name] = mac
        links = range(self.links)
        self.ip(
            'sw', *(self.cable_command(name, k) + ('' if k else f' address {mac}') for k in links)
        )
        self.ip(
            name,
            'link set lo up',
            *(f'link set eth{k} up' for k in links),
            *(command for k in links for command in self.address_commands(name, k)),
        )

    def cable_command(self, name, k):
        return (
            f'link add p{name}-{k} master br{k} up type veth '
            f'peer name eth{k} netns {self.ns(name)}'
        )

    def address_commands(self, name, k):
        return (
            f'addr add {self.address(name, k)}/24 dev eth{k}',
            f'addr add fd{self.NET + k:02}::{self.number(name)}/64 dev eth{k} nodad',
        )

    def make_link(self, name, k, address=True):
        """Creates an interface and its switch port, unless they exist."""
        if sh('ip', '-n', self.ns(name), 'link', 'show', f'eth{k}', check=False).returncode:
            self.ip('sw', self.cable_command(name, k))
            self.ip(name, f'link set eth{k} up')
        if address:
            self.ip(name, *self.address_commands(name, k))

    def default_groups(self):
        hosts = ', '.join(f'"{n}"' for n in self.names if n not in self.witnesses)
        return f'''( {{ name = "web"; nodes = [ {hosts} ]; accept_split_brain_risk = true;
  resources = ( {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; }} ); }} )'''

    def config_text(self, node):
        entries = []
        for n in self.names:
            links = ', '.join(f'"{self.address(n, k)}"' for k in self.heartbeat)
            entries.append(
                f'{{ name = "{n}"; links = [ {links} '
                f'];{" witness = true;" if n in self.witnesses else ""} '
                f'{self.witness_key_setting(n)}{self.more_of_node(n)} }}'
            )
        # If no detection time is given, the default applies.
        timing = f'detection_time = "{self.detection}";' if self.detection else ''
        return f'''cluster = {{ name = "e2e"; port = 7410; {timing} {self.extra} }};
agent = {{ key_file = "{self.dir}/key"; state_directory = "{self.dir}/{node}/state";
  run_directory = "{self.dir}/{node}/run"; socket = "{self.socket(node)}"; {self.agent} }};
nodes = ( {', '.join(entries)} );
groups = {self.groups or self.default_groups()};
{self.more}
'''

    def witness_key_setting(self, node):
        return f'witness_key = "{self.witness_keys[node]}"; ' if node in self.witness_keys else ''

    def more_of_node(self, node):
        """Returns additional configuration keys for the node. Subclasses override this."""
        return ''

    def socket(self, node):
        return f'{self.dir}/{node}/sock'

    def write_config(self, node, text=None):
        for d in ('state', 'run'):
            os.makedirs(f'{self.dir}/{node}/{d}', exist_ok=True)
        with open(f'{self.dir}/{node}/conf', 'w', encoding='utf-8') as f:
            f.write(text or self.config_text(node))

    def up(self, start=True):
        self.make_net()
        sh(os.path.join(BIN, 'holdfast'), 'keygen', f'{self.dir}/key')
        with open(f'{self.dir}/key', 'rb') as f:
            execs.secrets |= {
                word: 'the cluster key' for word in f.read().split() if len(word) >= 32
            }
        execs.secrets |= {key.encode(): 'a witness key' for key in self.witness_keys.values()}
        for n in self.daemons:
            self.write_config(n)
        for n in self.names:
            self.start_responder(n)
        if os.environ.get('TROUBLE') and not self.exempt_from_manager_faults:
            self.manager_killer = ManagerFaultInjector(self, int(os.environ['TROUBLE']))
        if start:
            for n in self.names:
                self.start(n)
        return self

    def start_responder(self, node):
        self.responders[node] = self.spawn(
            node, [self.probe, 'respond', node, str(PORT)], f'{node}.responder'
        )

    def witness_command(self, node, *args):
        """Returns the command line of holdfast-witness, whose user owns only its state."""
        program, state = f'{self.dir}/holdfast-witness', f'{self.dir}/{node}/state'
        if not os.path.exists(program):
            self.for_all('holdfast-witness')
        os.makedirs(state, exist_ok=True)
        os.chown(state, 65534, 65534)
        return [*AS_NOBODY, program, '--state-dir', state, *args]

    def ticket(self, node):
        """Returns the ticket for the witness in the configuration of `node`."""
        return self.cli(node, 'config', 'ticket', f'{self.dir}/{node}/conf').stdout

    def start_witness(self, node):
        """Before the first start, the witness gets its ticket from the first node."""
        if not os.path.exists(f'{self.dir}/{node}/state'):
            sh(*self.witness_command(node, 'add'), input=self.ticket(self.daemons[0]))
        self.agents[node] = self.spawn(node, self.witness_command(node, 'run'), f'{node}.log')

    def start(self, node, programs=None):
        if node in self.witness_keys:
            self.start_witness(node)
            return
        programs = programs or self.programs.get(node, BIN)
        # `ip netns exec` remounts /sys, which hides the cgroup hierarchy. The emulated watchdogs of
        # other tests are FUSE mounts, which would be leaks of an isolated service (K24).
        mounts = (
            f'while read -r _ at _; do case $at in {self.dir}/*) ;; '
            '*.watchdog) echo "$at" ;; esac; done </proc/mounts | xargs -r umount -clq; '
            f'mount -t cgroup2 -o {self.cgroups()[1]} cgroup2 /sys/fs/cgroup; '
            f'{"mount -t bpf bpf /sys/fs/bpf; " if self.has_bpffs else ""}'
            f'{self.own_mounts(node)}'
        )
        self.agents[node] = self.spawn(
            node,
            [
                'sh',
                '-c',
                f'{mounts} exec "$@"',
                'sh',
                os.path.join(programs, 'holdfastd'),
                '--config',
                f'{self.dir}/{node}/conf',
                '--node',
                node,
            ],
            f'{node}.log',
        )

    def own_mounts(self, node):
        """Returns shell commands that set up private mounts for the node."""
        return ''

    @staticmethod
    def cgroups():
        """Returns the mount point and the mount options of cgroup2. A new mount must repeat these
        options, because the options of any cgroup2 mount apply to the whole machine.
        """
        with open('/proc/mounts', encoding='utf-8') as f:
            return next(
                (line.split()[1::2][:2] for line in f if line.split()[2] == 'cgroup2'),
                ['/none', 'rw'],
            )

    def remove_cgroups(self):
        """Removes the cgroups that killed daemons have left behind."""
        for n in self.names:
            with contextlib.suppress(OSError):
                run = os.stat(f'{self.dir}/{n}/run')
                top = f'{self.cgroups()[0]}/resources-{run.st_dev:x}-{run.st_ino:x}'
                for directory, _, _ in os.walk(top, topdown=False):
                    os.rmdir(directory)

    def for_all(self, *programs):
        """Copies programs to a directory that every user can access, because the build tree may be
        in root's home directory. Also makes the sockets accessible to all users. Returns the path
        of the first program.
        """
        os.chmod(self.dir, 0o711)
        for name in programs:
            source = os.path.realpath(os.path.join(BIN, name))
            # The program locates its helpers relative to its real path.
            if os.path.islink(os.path.join(BIN, name)):
                shutil.copytree(os.path.dirname(source), f'{self.dir}/{name}.parts')
                os.symlink(f'{name}.parts/{name}', f'{self.dir}/{name}')
            else:
                shutil.copy(source, self.dir)
                os.chmod(f'{self.dir}/{name}', 0o755)
        return f'{self.dir}/{programs[0]}'

    def start_watch(self, arp='router', client='10.90.0.254', address=VIP):
        """Starts the client. `arp` is 'router' or 'host': see PROBE_ARP in probe.c."""
        if self.client:  # The previous client must release its ports.
            self.client.terminate()
            self.client.wait()
        path = f'{self.dir}/watch-{len(self.processes)}'
        args = [self.probe, 'watch', 'eth0', client, address, str(PORT)]
        args += [f'{n}={self.macs[n]}' for n in self.names if n not in self.witnesses]
        out = open(path, 'wb')
        p = subprocess.Popen(
            ['ip', 'netns', 'exec', self.ns('c'), *args],
            stdout=out,
            start_new_session=True,
            env={**os.environ, 'PROBE_ARP': arp},
        )
        out.close()
        self.processes.append(p)
        self.client, self.watch = p, Watch(path)
        return self.watch

    # ---- Fault injection ----
    def tree(self, node):
        """Returns the pids of the daemon and all its descendants."""
        return process_tree(self.agents[node].pid)

    def daemon_pid(self, node):
        """Waits until start() has set up the node's mount namespace, and returns the pid of
        holdfastd.
        """
        pid = self.agents[node].pid

        def started():
            with contextlib.suppress(FileNotFoundError):
                return os.path.basename(os.readlink(f'/proc/{pid}/exe')).startswith('holdfastd')
            return False

        self.wait(f'holdfastd to start on {node}', started)
        return pid

    def signal(self, node, sig, tree=True):
        if self.agents[node].returncode is not None:
            return  # the pid may now belong to a process of another test
        for pid in self.tree(node) if tree else [self.agents[node].pid]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, sig)

    def is_updating_state(self, node):
        """Returns whether the daemon is in the middle of updating its state.

        If the daemon is killed at that moment, its successor cannot resume from that state.
        test_hot_restart.py covers this case separately.
        """
        with contextlib.suppress(FileNotFoundError), open(
            f'{self.dir}/{node}/run/memory', 'rb'
        ) as f:
            f.seek(STATE_LOCK_OFFSET)
            return f.read(1) == b'\1'
        return False

    def stop_between_updates(self, node):
        """Stops the daemon with SIGSTOP while it is not updating its state.

        This is the typical case for a killed daemon, because updates take about 0.1 % of the time.
        """
        pid = self.agents[node].pid

        def state():  # 'Z' means that the process has exited
            with contextlib.suppress(FileNotFoundError), open(
                f'/proc/{pid}/stat', encoding='latin-1'
            ) as f:
                return f.read().rpartition(')')[2].split()[0]
            return 'Z'

        while state() not in 'TZ':
            os.kill(pid, signal.SIGSTOP)
            self.wait('it to stand still', lambda: state() in 'TZ')
            if self.is_updating_state(node):
                os.kill(pid, signal.SIGCONT)
                self.wait('it to go on', lambda: state() != 'T')

    def kill_agent(self, node):
        """Kills the daemon and its helpers. The node's network stack and the responder that answers
        the client keep running.
        """
        self.stop_between_updates(node)
        self.signal(node, signal.SIGKILL)
        self.agents[node].wait()

    def freeze(self, node):
        self.signal(node, signal.SIGSTOP)

    def thaw(self, node):
        self.signal(node, signal.SIGCONT)

    def port(self, node, link, up):
        sh('ip', '-n', self.ns('sw'), 'link', 'set', f'p{node}-{link}', 'up' if up else 'down')

    def cut(self, node, link=None):
        for k in range(self.links) if link is None else [link]:
            self.port(node, k, False)

    def reconnect(self, node, link=None):
        for k in range(self.links) if link is None else [link]:
            self.port(node, k, True)

    def set_forwarding(self, node, link, forwards):
        """Makes a switch port forward or drop all frames. The node keeps its carrier."""
        state = '3' if forwards else '0'
        sh('bridge', '-n', self.ns('sw'), 'link', 'set', 'dev', f'p{node}-{link}', 'state', state)

    def block(self, node, blocked=True):
        """Makes the switch drop all frames to and from the node, which keeps its carrier."""
        for k in range(self.links):
            self.set_forwarding(node, k, not blocked)

    def deafen(self, node, to=None):
        """Drops the heartbeats that `node` receives from `to`, or from all nodes if `to` is
        None."""
        self.run_in(node, 'nft', 'add', 'table', 'inet', 'deaf')
        self.run_in(
            node,
            'nft',
            'add',
            'chain',
            'inet',
            'deaf',
            'in',
            '{ type filter hook input priority 0; }',
        )
        for k in range(self.links):
            for n in [to] if to else [n for n in self.names if n != node]:
                self.run_in(
                    node,
                    'nft',
                    'add',
                    'rule',
                    'inet',
                    'deaf',
                    'in',
                    'ip',
                    'saddr',
                    self.address(n, k),
                    'udp',
                    'dport',
                    '7410',
                    'drop',
                )

    def hear(self, node):
        self.run_in(node, 'nft', 'delete', 'table', 'inet', 'deaf')

    def power_off(self, node):
        """Simulates a power failure by cutting the links and killing the processes of the node."""
        self.end_fake_services(node)  # before another node can detect the failure
        self.cut(node)
        self.kill_agent(node)
        self.end_fake_services(node)  # a start may have been in progress
        self.responders[node].kill()
        self.responders[node].wait()

    def boot(self, node):
        """Boots a node after power_off(), with a new namespace and the same state directory."""
        sh('ip', 'netns', 'del', self.ns(node))
        for k in range(self.links):  # the veth pair may outlive the namespace for a moment
            sh('ip', '-n', self.ns('sw'), 'link', 'del', f'p{node}-{k}', check=False)
        shutil.rmtree(f'{self.dir}/{node}/run', ignore_errors=True)
        os.makedirs(f'{self.dir}/{node}/run')
        self.make_host(node)
        self.start_responder(node)
        self.start(node)

    # ---- Fake services ----
    def make_service(self):
        """Creates the script of a fake service.

        The script keeps a marker file while the service runs, logs its actions, and detects a start
        while the service runs on another node.
        """
        path = f'{self.dir}/svc'
        with open(path, 'w', encoding='ascii') as f:
            f.write(
                SERVICE.replace('STEM', self.STEM)
                .replace('NET', str(self.NET))
                .replace('DIR', self.dir)
            )
        os.chmod(path, 0o755)
        return path

    def service(
        self, name, extra='', depends=None, timeout='20s', start_timeout=None, stop_timeout=None
    ):
        d = f' depends = [ "{depends}" ];' if depends else ''
        return (
            f'{{ type = "exec"; name = "{name}";{d} start = [ "{self.dir}/svc", "{name}", "start" '
            ']; '
            f'stop = [ "{self.dir}/svc", "{name}", "stop" ]; '
            f'start_timeout = "{start_timeout or timeout}"; '
            f'stop_timeout = "{stop_timeout or timeout}"; {extra} }}'
        )

    def running(self, name):
        """Returns the nodes on which the service runs."""
        return [n for n in self.names if os.path.exists(f'{self.dir}/{name}.on.{n}')]

    def end_fake_services(self, node):
        for marker in glob.glob(f'{self.dir}/*.on.{node}'):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(marker)

    def told(self, name):
        """Returns the actions invoked on the service as (node, action), oldest first."""
        try:
            lines = read_complete_lines(f'{self.dir}/{name}.log')
            return [tuple(line.decode('ascii').split()) for line in lines]
        except FileNotFoundError:
            return []

    def double_starts(self):
        return [f for f in os.listdir(self.dir) if f.endswith('.double')]

    def order(self, name, verb, node=None):
        """Makes the action `verb` of the fake service fail from now on, on one node or on all. The
        verb 'hang-start' makes the start hang indefinitely, and 'slow-start' delays it until
        repair() is called.
        """
        with open(
            f'{self.dir}/{name}.bad-{verb}' + (f'.{node}' if node else ''), 'w', encoding='ascii'
        ):
            pass

    def repair(self, name, verb, node=None):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(f'{self.dir}/{name}.bad-{verb}' + (f'.{node}' if node else ''))

    # ---- Queries and waits ----
    def group(self, node, name):
        return next(g for g in self.status(node)['groups'] if g['name'] == name)

    def wait_group(self, node, name, status='Online', current=None):
        def so():
            s = self.status(node)
            g = s and next((g for g in s['groups'] if g['name'] == name), None)
            return (
                g
                if g and g['status'] == status and (current is None or g['current'] in current)
                else None
            )

        return self.wait(f'group {name} to be {status} on {current or "any"}', so)

    def monitor(self, node, name):
        return next(m for m in self.status(node)['monitors'] if m['name'] == name)

    def wait_monitor(self, node, name, status, server=None):
        def so():
            s = self.status(node)
            m = s and next((m for m in s['monitors'] if m['name'] == name), None)
            if not m:
                return None
            # The field `default_status` is a monitor's default. The status lists only the nodes
            # on which the monitor has a different state.
            seen = (
                m['status']
                if not server
                else next(
                    (x['status'] for x in m['nodes'] if x['node'] == server), m['default_status']
                )
            )
            return m if seen == status else None

        return self.wait(f'monitor {name} to be {status} on {server or "all"}', so)

    def cli(self, node, *args, check=True):
        return sh(os.path.join(BIN, 'holdfast'), '--socket', self.socket(node), *args, check=check)

    def key(self, text):
        """Writes the key of another site to a file, and returns the --key option for it."""
        with tempfile.NamedTemporaryFile('w', dir=self.dir, prefix='key.', delete=False) as f:
            f.write(text)
        execs.secrets[text.strip().encode()] = 'the key of another site'
        return f'--key={f.name}'

    def status(self, node):
        """Returns the equivalent of `holdfast status --json`, or None if the daemon is unreachable.

        It uses the socket directly, because starting a process would dominate the cost of polling.
        """
        try:
            with Varlink(self.socket(node)) as agent:
                status = agent.call('GetStatus')['parameters']['status']
        except (OSError, KeyError, ValueError):
            return None
        record_states(status)
        seen_detection_times_ms.add(status['timeout_us'] / 1000)
        return status

    def events(self, node, name=None):
        events = json.loads(self.cli(node, 'events', '--json', '-n', '10000').stdout)['events']
        return [e for e in events if name is None or e['name'] == name]

    def has_address(self, node):
        """Returns whether the node has the floating IP. Avoids starting a process where possible.
        """
        responder = self.responders.get(node)
        if responder and responder.poll() is None:
            with contextlib.suppress(OSError), open(
                f'/proc/{responder.pid}/net/fib_trie', encoding='ascii'
            ) as f:
                leaf = f.read().partition(f'-- {VIP}\n')[2]
                return 'host LOCAL' in leaf.partition('--')[0]
        return (
            f' {VIP}/'
            in sh('ip', '-n', self.ns(node), '-4', '-o', 'addr', 'show', check=False).stdout
        )

    def address_owners(self):
        """Returns the nodes that have the floating IP configured."""
        return [n for n in self.names if self.has_address(n)]

    def wait(self, what, condition, limit=WAIT_TIMEOUT):
        start = time.monotonic()
        while True:
            # Always make one last attempt after the deadline, in case this process was descheduled.
            expired = time.monotonic() >= start + limit
            if POLL_LAG:
                time.sleep(random.choice((0, 0, POLL_LAG * random.random())))
            value = condition()
            if value:
                return value
            if expired:
                raise Failure(f'waited {limit} s for: {what}')
            # Long waits poll less often, to leave the processors to other tests.
            time.sleep(min(0.1, max(0.02, (time.monotonic() - start) / 10)))

    def wait_forwarding(self):
        """Waits until every node can forward commands to every node."""
        for a, b in itertools.product(self.daemons, repeat=2):
            self.wait(
                f'{a} to reach {b}',
                lambda a=a, b=b: self.cli(a, '-H', b, 'group', 'list', check=False).returncode == 0,
            )

    def wait_agreed(self):
        """Waits until all nodes report the same state. The effect of a command reaches the other
        nodes only with the next heartbeats.
        """

        def same():
            statuses = [s for s in map(self.status, self.names) if s and s.get('view')]
            return (
                len(
                    {
                        json.dumps(
                            [
                                s['view']['epoch'],
                                s['ratio'],
                                s['mode'],
                                *(
                                    [[o['name'], o['status'], o.get('current')] for o in s[kind]]
                                    for kind in ('groups', 'resources', 'monitors')
                                ),
                            ]
                        )
                        for s in statuses
                    }
                )
                <= 1
            )

        self.wait('all to tell the same', same)

    def wait_members(self, node, members):
        def same():
            s = self.status(node)
            return s and s.get('view') and sorted(s['view']['members']) == sorted(members)

        return self.wait(f'{node} to be in a view of {members}', same)

    def wait_owner(self, among=None):
        # `among` limits the search to some nodes. A node whose daemon is dead may still have the
        # address configured, although its eBPF lease filter blocks the traffic.
        def one():
            h = [n for n in self.address_owners() if among is None or n in among]
            return h[0] if len(h) == 1 else None

        return self.wait(f'one of {among or self.names} alone to hold {VIP}', one)

    def wait_stable(self):
        """Waits until all nodes are in one view and the group is online. Returns the owner."""
        owner = self.wait_owner()
        for n in self.daemons:
            self.wait_members(n, self.names)
        return owner

    def fence_devices(self, node, of=None):
        """Returns the fence devices of the other nodes as `node` sees them, or None if its daemon
        does not reply.
        """
        try:
            with Varlink(self.socket(node)) as agent:
                targets = agent.call('FenceStatus')['parameters']['nodes']
        except (OSError, KeyError, ValueError):
            return None
        return [
            device
            for target in targets
            if not target['self'] and of in (None, target['name'])
            for level in target['levels']
            for device in level['devices']
        ]

    def wait_fencing_verified(self):
        """Waits until every node has classified every fence device as trusted or faulty."""

        def judged(node):
            devices = self.fence_devices(node)
            return devices is not None and all(
                d.get('verification') != 'unverified' for d in devices
            )

        for n in self.daemons:
            self.wait(f'{n} to verify the fence devices', lambda n=n: judged(n))

    def memory_kb(self, node):
        with open(f'/proc/{self.agents[node].pid}/status', encoding='ascii') as f:
            return next(int(x.split()[1]) for x in f if x.startswith('VmRSS'))

    def tail(self):
        for n in self.names:
            path = f'{self.dir}/{n}.log'
            if os.path.exists(path):
                with open(path, encoding='utf-8', errors='replace') as f:
                    lines = f.readlines()[-25:]
                print(f'--- {n}.log\n' + ''.join(lines), file=sys.stderr)

    def kill_all_processes(self):
        """Kills the daemons, their helpers and all other processes in the cluster's namespaces."""
        # The fake service of a killed node leaves its marker, and another node may still take over.
        with contextlib.suppress(FileNotFoundError), open(f'{self.dir}/closing', 'wb'):
            pass
        for n in list(self.agents):
            with contextlib.suppress(Exception):
                self.thaw(n)
                self.signal(n, signal.SIGKILL)
        for p in self.processes:
            if p.poll() is None:
                p.kill()
            p.wait()
        for pid in self.in_each_namespace('pids').split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)

    def in_each_namespace(self, command):
        """Runs `ip netns COMMAND` for each namespace that still exists, and returns the output."""
        batch = ''.join(
            f'netns {command} {ns}\n'
            for ns in map(self.ns, self.names + self.others)
            if os.path.exists(f'/run/netns/{ns}')
        )
        return sh('ip', '-force', '-batch', '-', input=batch, check=False).stdout

    def leftovers(self):
        """Returns the namespaces, loop devices, mounts and processes of the cluster that remain."""
        out = glob.glob(f'/run/netns/{self.prefix}*')
        out += loop_device.attached_below(self.dir)
        with open('/proc/mounts', encoding='utf-8') as f:
            out += [line for line in f if self.dir in line]
        return out + [
            f'process {pid}: ' + os.fsdecode(cmdline).replace('\0', ' ')
            for pid, cmdline in read_all_processes('cmdline')
            if self.dir.encode() in cmdline
        ]

    def expect_crash(self, pid=None):
        """Declares that the test is about to make this process crash. Without `pid`, it declares
        the crash of a program that is not Holdfast's, whose signal holdfast-reaper raises again."""
        self.expected_crashes.add(pid)
        if pid and crash_recorder():
            crash_recorder().watch_only_children(pid)

    def expect_double_start(self, *names):
        """Declares that the test lets these services or units run on two nodes."""
        self.expected_double_starts.update(names)

    def find_crashes(self):
        """Returns the undeclared crashes so far. If a test has several clusters, the first cluster
        that asks gets the kernel's reports."""
        relays = None in self.expected_crashes
        self.crashes += [t for t in take_crashes() if not (relays and '"holdfast-reaper"' in t)]
        found = self.crashes or [
            f'process {p.pid} crashed: {p.args}'
            for p in self.processes
            if -(p.poll() or 0) in crashes.SIGNALS and p.pid not in self.expected_crashes
        ]
        needs_logs = not crash_recorder() and not self.expected_crashes
        for path in glob.glob(f'{self.dir}/*.log'):
            with contextlib.suppress(OSError), open(path, errors='replace') as f:
                text = f.read()
                found = found + [f'{name} raised an exception' for name in TRACEBACK.findall(text)]
                if needs_logs:
                    found += filter(CRASH_MESSAGE.search, text.splitlines())
        return found

    def find_safety_violations(self):
        """Returns the crashes and double starts that the test has not declared."""
        markers = self.double_starts() if os.path.isdir(self.dir) else []
        names = {marker.removesuffix('.double') for marker in markers} - self.expected_double_starts
        return self.find_crashes() + [f'{name} was started on two nodes' for name in sorted(names)]

    def close(self):
        """Removes the cluster. Raises SafetyViolation after an undeclared crash or double start."""
        if self not in open_clusters:
            return
        open_clusters.remove(self)
        if self.manager_killer:
            self.manager_killer.end()
        try:
            self.kill_all_processes()
            self.in_each_namespace('del')
            try:
                self.wait('nothing to be left', lambda: not self.leftovers())
            except Failure as error:
                raise Failure(f'{error}: {self.leftovers()}') from None
        except Exception:
            check_safety(self.find_safety_violations())
            raise
        if violations := self.find_safety_violations():
            Cluster.tail(self)  # a subclass would ask the nodes, which no longer exist
        self.remove_cgroups()
        if os.environ.get('KEEP_LOGS') != '1':
            shutil.rmtree(self.dir, ignore_errors=True)
        check_safety(violations)

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        if kind and kind is not KeyboardInterrupt:
            self.tail()
        self.close()


@atexit.register
def close_clusters():
    """Removes the clusters that are still open, such as one whose set-up has failed."""
    with contextlib.ExitStack() as stack:
        for cluster in open_clusters:
            stack.callback(Cluster.close, cluster)  # close() of a half-built subclass may fail
            stack.callback(cluster.close)


def check(condition, what):
    if not condition:
        raise Failure(what)


def check_duration(measured_ms, limit_ms, what):
    """Like check(), but a pause of the machine that is longer than the limit excuses a failure."""
    if measured_ms >= limit_ms:
        raise LimitExceeded(what, limit_ms)


def check_safety(violations):
    if violations:
        raise SafetyViolation('; '.join(violations))


def check_single_owner(w, since, until):
    both = w.overlap_ms(since, until)
    check(both == 0, f'two nodes answered at once for {both} ms')


def check_lost_requests(c, w, since, most):
    """Checks that at most `most` of the client's requests (one per millisecond) were dropped.

    A reply that is only late does not count, so scheduling delays do not affect the result.
    """
    until, counts = w.now(), []
    c.wait('the client to send requests', lambda: len(w.questions(until)) > 1)

    # Wait for a later sample of the client's counters. Delayed replies have arrived by then, so
    # only lost requests remain unanswered.
    def answered():
        counts.append(w.lost(since, w.now()))
        return counts[-1][0] <= most

    with contextlib.suppress(Failure):
        c.wait('late replies', answered, 10)
    lost, sent = counts[-1]
    check(
        lost <= most,
        f'{lost} of {sent} requests were not answered; the longest silence was '
        f'{w.outage_ms(since, until)} ms',
    )


@contextlib.contextmanager
def realtime_priority():
    """Lets this thread and the commands that it starts preempt other tests, where permitted.

    Use this for short sequences of commands that must finish before one of Holdfast's timeouts
    expires.
    """
    policy, parameters = os.sched_getscheduler(0), os.sched_getparam(0)
    with contextlib.suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_RR, os.sched_param(1))
    try:
        yield
    finally:
        os.sched_setscheduler(0, policy, parameters)


def trigger_failover(c, fault, **kw):
    """Injects `fault(owner)` and waits until exactly one other node serves the floating IP.

    Returns (old owner, new owner, outage in ms, time of the fault).
    """
    owner = c.wait_stable()
    w = c.watch or c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since = w.now()
    fault(owner)
    others = [n for n in c.names if n != owner]

    def heir():
        h = [n for n in c.address_owners() if n in others]
        seen = w.answering_nodes(w.now() - 200000, w.now())
        return h[0] if len(h) == 1 and h[0] in seen else None

    new = c.wait('another node to answer', heir)
    return owner, new, w.outage_ms(since, w.now()), since


def other_node(c, node):
    return next(n for n in c.names if n != node)


def node_state(c, at, node):
    return next(s['state'] for s in c.status(at)['nodes'] if s['name'] == node)
