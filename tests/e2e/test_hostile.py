# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests robustness: each test attacks real daemons or deprives them of a resource, and checks that
the cluster is unaffected.
"""
import contextlib
import json
import os
import re
import select
import shutil
import signal
import socket
import struct
import subprocess
import time

import pytest

from lib import (
    BIN,
    SETTLE_TIME,
    VIP,
    Cluster,
    Failure,
    Varlink,
    build_helper,
    check,
    check_duration,
    check_single_owner,
    other_node,
    report,
    sh,
    node_state,
)

pytestmark = pytest.mark.netns

FLOOD_SECONDS = 3
FLOOD_KINDS = [
    'junk',
    'truncated',
    'oversized',
    'replayed',
    'reflected',
    'flipped',
    'version',
    'key',
    'stranger',
    'length',
]


# ---- Helpers ----


def start_flood(c, node, peer, kinds, seconds=FLOOD_SECONDS):
    """Starts the flood program, which captures heartbeats at the node's switch port. It begins to
    send when it reads a line on its standard input.
    """
    args = [
        build_helper('flood'),
        f'p{node}-0',
        c.macs[node],
        c.address(node, 0),
        c.address(peer, 0),
        '10.90.0.253',
        '7410',
        str(seconds),
        *kinds,
    ]
    p = subprocess.Popen(
        ['ip', 'netns', 'exec', c.ns('sw'), *args],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    c.processes.append(p)
    check(p.stdout.readline() == 'recorded\n', 'the flood heard no heartbeats')
    return p


def release_flood(flood):
    flood.stdin.write('go\n')
    flood.stdin.flush()


def flood_counts(flood):
    words = flood.communicate(timeout=60)[0].split()
    return {k: int(n) for k, n in zip(words[::2], words[1::2])}


def start_served_watch(c):
    w = c.watch or c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    return w


def log_lines(c, node):
    with open(f'{c.dir}/{node}.log', encoding='utf-8', errors='replace') as f:
        return f.read().splitlines()


def read_log(c, log):
    with open(f'{c.dir}/{log}', encoding='utf-8', errors='replace') as f:
        return f.read()


def memory_kb(pid):
    with open(f'/proc/{pid}/status', encoding='ascii') as f:
        return next(int(x.split()[1]) for x in f if x.startswith('VmRSS'))


def count_descriptors(pid):
    return len(os.listdir(f'/proc/{pid}/fd'))


def resource_usage(c, nodes=None):
    """Returns a dict that maps each node to the RSS in kB and the descriptor count of its
    daemon."""
    return {
        n: (memory_kb(c.agents[n].pid), count_descriptors(c.agents[n].pid))
        for n in nodes or c.names
    }


def check_no_leak(before, after, kb=1024):
    for n, (rss, fds) in after.items():
        check(rss - before[n][0] <= kb, f'{n} grew from {before[n][0]} to {rss} kB')
        check(fds - before[n][1] <= 2, f'{n} had {before[n][1]} descriptors, now {fds}')
    return max(rss - before[n][0] for n, (rss, _) in after.items())


def view_epochs(c, nodes=None):
    return {n: c.status(n)['view']['epoch'] for n in nodes or c.daemons}


def store_child(c, node):
    for pid in c.tree(node)[1:]:
        with contextlib.suppress(OSError), open(f'/proc/{pid}/comm', encoding='ascii') as f:
            if f.read().strip() == 'holdfast-store':
                return pid
    raise Failure(f'{node} has no store process')


def stop_agent(c, node):
    c.signal(node, signal.SIGTERM, tree=False)
    return c.agents[node].wait(timeout=60)


# ---- The heartbeat port ----


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_heartbeat_flood(three_node_cluster):
    """Floods the owner's port with all kinds of invalid datagrams, as fast as one core can send."""
    c = three_node_cluster
    owner = c.wait_stable()
    w = start_served_watch(c)
    peer = other_node(c, owner)
    flood = start_flood(c, owner, peer, FLOOD_KINDS)
    c.wait('the links to be quiet', lambda: c.status(owner)['lease_valid'])
    epoch, refused = view_epochs(c), c.status(owner)['counters']['refused']
    lines, before = len(log_lines(c, owner)), resource_usage(c)
    since = w.now()
    # Give the flood real-time priority, because a real attacker would have a dedicated CPU.
    os.sched_setscheduler(flood.pid, os.SCHED_RR, os.sched_param(1))
    release_flood(flood)
    while flood.poll() is None:
        check(
            c.cli(owner, 'status', check=False).returncode in (0, 1),
            'the command line during the flood',
        )
        time.sleep(0.5)
    n = flood_counts(flood)['total']
    outage = w.outage_ms(since, w.now())
    check(view_epochs(c) == epoch, f'views changed: {epoch}, {view_epochs(c)}')
    check(c.address_owners() == [owner], 'the group moved')
    check_single_owner(w, since, w.now())
    check_duration(outage, 200, f'the service was silent for {outage} ms')
    now = c.status(owner)['counters']['refused']
    for reason in ('size', 'magic', 'version', 'key', 'hmac', 'sender', 'replay'):
        check(
            now[reason] > refused[reason] + 100, f'{reason}: {refused[reason]}, now {now[reason]}'
        )
    grown = check_no_leak(before, resource_usage(c))
    messages = log_lines(c, owner)[lines:]
    warnings = [x for x in messages if 'invalid packets' in x]
    check(warnings, f'no word about it in the log: {messages}')
    check(len(messages) <= 12, f'{len(messages)} log lines: {messages}')
    counted = sum(now.values()) - sum(refused.values())
    report(
        f'{n // FLOOD_SECONDS // 1000} thousand a second, {counted * 100 // n} % counted, '
        f'{len(messages)} log lines, '
        f'+{grown} kB, longest silence {outage:.0f} ms'
    )


@pytest.mark.root
@pytest.mark.slow
def test_replayed_heartbeats(three_node_cluster):
    """Replayed heartbeats of a dead node do not hide its failure, even from a restarted daemon."""
    c = three_node_cluster
    owner = c.wait_stable()
    w = start_served_watch(c)
    victim = other_node(c, owner)
    left = [n for n in c.names if n != victim]
    third = next(n for n in left if n != owner)
    floods = [start_flood(c, n, victim, ['replayed', 'reflected'], 5) for n in left]
    since = w.now()
    for f in floods:
        release_flood(f)
    c.power_off(victim)
    start = time.monotonic()
    for n in left:
        c.wait_members(n, left)
    lost = (time.monotonic() - start) * 1000
    check(lost < 5000, f'{lost} ms until the dead node was out')
    c.kill_agent(third)
    c.start(third)
    for n in left:
        c.wait_members(n, left)
    state = node_state(c, third, victim)
    # A replayed heartbeat that the restarted daemon has not seen before is accepted once.
    absent = ('unknown', 'unreachable', 'left', 'reachable', 'isolated')
    check(state in absent, f'the dead node is {state}')
    for f in floods:
        flood_counts(f)
    for n in left:
        check(sorted(c.status(n)['view']['members']) == sorted(left), f"view {c.status(n)['view']}")
    check_single_owner(w, since, w.now())
    c.boot(victim)
    c.wait_stable()
    report(
        f'out {lost:.0f} ms after its end in spite of its recordings; a restarted agent was not '
        'fooled; rejoined'
    )


# ---- The state disk ----


@contextlib.contextmanager
def small_disk(c, node, size='6m'):
    """Puts the state directory of `node` on a small file system of its own."""
    path = f'{c.dir}/{node}/state'
    sh('mount', '-t', 'tmpfs', '-o', f'size={size},mode=0700', 'e2e', path)
    try:
        yield path
    finally:
        if node in c.agents:
            c.kill_agent(node)
        c.wait('the disk to be free', lambda: sh('umount', path, check=False).returncode == 0)


def fill_disk(path):
    """Fills the file system completely."""
    fd = os.open(f'{path}/rubbish', os.O_WRONLY | os.O_CREAT, 0o600)
    with contextlib.suppress(OSError):
        while True:
            os.write(fd, b'x' * 4096)
    os.close(fd)
    check(os.statvfs(path).f_bavail == 0, 'the disk is not full')


@pytest.mark.root
@pytest.mark.slow
def test_full_state_disk():
    """A full disk prevents the first start of the daemon, but is harmless later, because the state
    files have a fixed size.
    """
    c = Cluster()
    with c.up(start=False), small_disk(c, 'n1') as path:
        os.mkdir(f'{path}/state')
        fill_disk(path)
        c.write_config('n1', c.config_text('n1').replace(path, f'{path}/state'))
        for n in c.names:
            c.start(n)
        code = c.agents['n1'].wait(timeout=60)
        text = read_log(c, 'n1.log')
        check(code == 1 and path in text and 'No space left' in text, f'exit {code}: {text}')
        os.unlink(f'{path}/rubbish')
        c.start('n1')
        c.wait_stable()
        fill_disk(path)
        for target in ('n2', 'n1'):
            c.cli('n1', 'group', 'move', 'web', target, '--wait')
        check(c.address_owners() == ['n1'], 'moved there and back')
        check(c.status('n1')['store_ok'], 'the store failed')
        stop_agent(c, 'n1')
        c.start('n1')
        c.wait_stable()
        report(
            f'first start refused (exit {code}), started when freed; nothing needs room later, '
            'not even a restart'
        )


def fail_writes(pid, fail=True):
    """Makes every file write of the process fail with EFBIG, to simulate a failing disk."""
    sh('prlimit', '--pid', str(pid), '--fsize=' + ('0:' if fail else 'unlimited:'))


@pytest.mark.root
@pytest.mark.slow
def test_failing_state_disk(use_cluster):
    c = use_cluster(Cluster(extra='request_timeout = "3s";').up())
    owner = c.wait_stable()
    w = start_served_watch(c)
    bad, third = [n for n in c.names if n != owner]
    child = store_child(c, bad)
    fail_writes(child)
    # This command is in progress when the failure is detected.
    r = c.cli(third, 'group', 'move', 'web', third, check=False)
    check(r.returncode == 1 and 'state directory' in r.stderr, f'exit {r.returncode}: {r.stderr}')

    def settled_owner():
        """The unconfirmed move may still take effect."""
        groups = [c.group(n, 'web') for n in c.names]
        places = {group[key] for group in groups for key in ('owner', 'current')}
        return all(g['status'] == 'Online' for g in groups) and len(places) == 1 and places.pop()

    owner = c.wait('the group to settle', settled_owner)
    third = next(n for n in c.names if n not in (owner, bad))
    for args in (
        ('group', 'stop', 'web'),
        ('group', 'move', 'web', third),
        ('node', 'stop', owner, '--yes'),
    ):
        r = c.cli(third, *args, check=False)
        check(
            r.returncode == 1 and 'state directory' in r.stderr,
            f'{args}: exit {r.returncode}: {r.stderr}',
        )
    time.sleep(SETTLE_TIME)
    check(c.address_owners() == [owner], 'a refused command was carried out')
    c.wait('the failure to be shown', lambda: not c.status(bad)['store_ok'])
    check(c.cli(bad, 'status', check=False).returncode == 1, 'exit code of status')
    c.wait('the event store-failed', lambda: c.events(bad, 'store-failed'))
    since = w.now()
    # The failover needs both other nodes, including the one with the failed disk.
    c.power_off(owner)
    new_owner = c.wait_owner([bad, third])
    outage = w.outage_ms(since, w.now())
    fail_writes(child, False)
    c.wait('the recovery to be told', lambda: c.events(bad, 'store-recovered'))
    c.wait('the verdict', lambda: c.status(bad)['store_ok'])
    target = next(n for n in (bad, third) if n != new_owner)
    c.wait(
        'a command to be accepted',
        lambda: c.cli(third, 'group', 'move', 'web', target, '--wait', check=False).returncode == 0,
    )
    check_single_owner(w, since, w.now())
    report(f'commands refused, failover in {outage:.0f} ms, recovered')


@pytest.mark.root
@pytest.mark.slow
def test_hanging_state_disk(use_cluster):
    c = use_cluster(Cluster(extra='request_timeout = "2s";').up())
    owner = c.wait_stable()
    w = start_served_watch(c)
    bad, third = [n for n in c.names if n != owner]
    child = store_child(c, bad)
    os.kill(child, signal.SIGSTOP)
    try:
        since = w.now()
        c.power_off(owner)
        c.wait_owner([bad, third])
        outage = w.outage_ms(since, w.now())
        epoch = view_epochs(c, [bad, third])
        start = time.monotonic()
        r = c.cli(third, 'group', 'stop', 'web', check=False)
        took = time.monotonic() - start
        check(r.returncode != 0 and r.stderr.strip(), f'exit {r.returncode}: {r.stderr}')
        check(took < 10, f'answered after {took} s')
        check(view_epochs(c, [bad, third]) == epoch, 'beats depend on the disk')
    finally:
        os.kill(child, signal.SIGCONT)
    c.wait(
        'a command to be accepted',
        lambda: c.cli(third, 'group', 'start', 'web', '--wait', check=False).returncode == 0,
    )
    before = len(c.events(bad))
    os.kill(child, signal.SIGKILL)
    c.wait(
        'the store to be started again',
        lambda: c.cli(third, 'group', 'stop', 'web', '--wait', check=False).returncode == 0,
    )
    c.wait('another child', lambda: store_child(c, bad) != child)
    c.kill_agent(bad)
    c.start(bad)
    c.wait('it to be back', lambda: (c.status(bad) or {}).get('view'))
    check(c.address_owners() in ([], [owner]), 'the stop was forgotten')
    check(len(c.events(bad)) >= before, 'events were lost')
    report(
        f'hanging: command answered "{r.stderr.strip()}" (exit {r.returncode}), failover '
        f'{outage:.0f} ms; '
        f'store process killed: nothing lost'
    )


# ---- Problems at startup ----


@pytest.mark.root
@pytest.mark.slow
def test_missing_and_recreated_interface(use_cluster):
    """An interface is missing at startup and is removed again later. It then returns, first without
    its address and then with it.
    """
    c = use_cluster(Cluster(extra='startup_wait = "1s";').up(start=False))
    sh('ip', '-n', c.ns('n3'), 'link', 'del', 'eth0')
    for n in c.names:
        c.start(n)
    owner = c.wait_owner(['n1', 'n2'])
    c.wait('n3 to answer', lambda: c.status('n3'))
    links = [k for s in c.status('n3')['nodes'] for k in s['links']]
    check(links and not any(k['open'] for k in links), f'{links}')
    check(c.cli('n3', 'status', check=False).returncode == 2, 'exit code of status')
    c.make_link('n3', 0)
    c.wait_stable()
    sh('ip', '-n', c.ns(owner), 'link', 'del', 'eth0')
    new_owner = c.wait_owner([n for n in c.names if n != owner])
    c.wait('the loser to let go', lambda: c.status(owner)['groups'][0]['current'] != owner)
    c.make_link(owner, 0, address=False)
    time.sleep(1.5)  # longer than the interval at which addresses are checked again
    check(
        not c.status(owner)['view'] or owner not in c.status(new_owner)['view']['members'],
        'a member without address',
    )
    c.make_link(owner, 0)
    c.wait_stable()
    check(c.address_owners() == [new_owner], f'{c.address_owners()} instead of {new_owner}')


def test_startup_errors_name_their_cause(use_cluster):
    """Every startup error has a stable exit status and a message that names the cause."""
    c = Cluster()
    use_cluster(c.up(start=False))
    good = c.config_text('n1')
    key = f'{c.dir}/key'
    cases = [
        ('a key that is not there', good.replace(key, key + '.none'), 66, r'key\.none'),
        ('a key that is a directory', good.replace(key, c.dir), None, re.escape(c.dir)),
        ('a key of rubbish', good.replace(key, c.dir + '/rubbish'), None, 'rubbish'),
        ('an endless key', good.replace(key, '/dev/zero'), None, '/dev/zero'),
        ('an unknown option', good.replace('port =', 'prot ='), 78, r'conf:1.*prot'),
        ('a syntax error', good.replace('};', '}', 1).replace('{', '', 1), 78, r'conf:\d+'),
        ('a bad number', good.replace('7410', '74100'), 78, r'conf:1.*port'),
        (
            'an unknown node in a group',
            good.replace('[ "n1", "n2", "n3" ]', '[ "n1", "n9" ]'),
            78,
            r'conf:.*n9',
        ),
        ('nothing', ' ', 78, 'cluster'),
        ('binary rubbish', '\x00\x01\x02\x7f' * 1000, 78, 'conf'),
        ('deep nesting', 'a = ' + '(' * 100000, 78, 'conf'),
        (
            'a state directory that cannot be made',
            good.replace(f'{c.dir}/n1/state', '/proc/none/state'),
            None,
            '/proc/none/state',
        ),
        (
            'a state directory that is a file',
            good.replace(f'{c.dir}/n1/state', f'{c.dir}/rubbish'),
            None,
            'rubbish',
        ),
        (
            'a socket path that is too long',
            good.replace(c.socket('n1'), '/tmp/' + 'x' * 200),
            78,
            r'conf:.*socket',
        ),
    ]
    with open(f'{c.dir}/rubbish', 'wb') as f:
        f.write(os.urandom(1000))
    os.chmod(f'{c.dir}/rubbish', 0o600)
    for what, text, code, words in cases:
        c.write_config('n1', text)
        check_start_fails(c, what, [], code, words)
    c.write_config('n1', good)
    check_start_fails(c, 'a node that does not exist', ['--node', 'nx'], 78, 'nx')
    check_start_fails(c, 'no such file', ['--config', '/nowhere'], 66, '/nowhere')
    check_start_fails(c, 'a folder', ['--config', c.dir], None, re.escape(c.dir))
    check_start_fails(c, 'an option too many', ['--frob'], 64, 'frob')
    report(f'{len(cases) + 4} starts refused, each with its reason')


PORT_HOLDER_SCRIPT = """
import fcntl, os, socket, sys, time
os.setgroups([]); os.setgid(65534); os.setuid(65534)
held = [socket.socket(socket.AF_INET, kind) for kind in (socket.SOCK_DGRAM, socket.SOCK_STREAM)]
for s, port in zip(held, (7410, 7411)):
    s.bind(('0.0.0.0', port))
held[1].listen()
directory = os.open(sys.argv[1], os.O_RDONLY)
fcntl.flock(directory, fcntl.LOCK_EX)
print('held', flush=True)
time.sleep(1000)
"""


@pytest.mark.root
@pytest.mark.slow
def test_ports_in_use(use_cluster):
    """A local user occupies the ports and locks a directory while the daemon is down. The daemon
    names that user, and binds the ports once they are free.
    """
    c = use_cluster(Cluster().up(start=False))
    os.chmod(c.dir, 0o755)
    c.start('n2')
    c.start('n3')
    holder = c.spawn('n1', ['python3', '-c', PORT_HOLDER_SCRIPT, f'{c.dir}/n1'], 'holder')
    c.wait('the ports to be held', lambda: 'held' in read_log(c, 'holder'))
    c.start('n1')
    for words in ('UDP port 7410', 'TCP port 7411'):
        c.wait(
            f'a word on {words}',
            lambda words=words: re.search(
                f'{words}.*(python3.*)?user nobody', read_log(c, 'n1.log')
            ),
        )
    check(f'process {holder.pid} (python3)' in read_log(c, 'n1.log'), 'who it is')
    c.wait('holdfastd to answer', lambda: c.status('n1'))
    c.wait('an event', lambda: any('nobody' in e['message'] for e in c.events('n1', 'port-in-use')))
    check(c.agents['n1'].poll() is None, 'the daemon has exited')
    holder.kill()
    holder.wait()
    c.wait_members('n2', c.names)
    c.wait('an event', lambda: 'port-free' in c.cli('n1', 'events', '--json').stdout)
    c.wait(
        'the channel',
        lambda: c.cli('n2', '-H', 'n1', 'status', '--json', check=False).returncode != 3,
    )
    second = c.spawn('n1', c.agents['n1'].args[4:], 'second')
    check(
        second.wait(60) == 75 and 'another holdfastd' in read_log(c, 'second'),
        'a second agent is still refused',
    )


@pytest.mark.root
@pytest.mark.slow
def test_unsafe_path_permissions(use_cluster):
    """A user who can write to files that the daemon trusts could become root. The daemon therefore
    refuses to start, and prints the command that fixes the permissions.
    """
    c = Cluster()
    use_cluster(c.up(start=False))
    c.write_config(
        'n1',
        c.config_text('n1').replace(
            'agent = {', f'agent = {{ script_directory = "{c.dir}/n1/scripts"; '
        ),
    )
    os.mkdir(f'{c.dir}/n1/scripts')
    for place in ('state', 'run', 'conf', '../key', '.'):
        path = os.path.normpath(f'{c.dir}/n1/{place}')
        mode = os.stat(path).st_mode & 0o7777
        for loosen, words in (
            (lambda path=path, mode=mode: os.chmod(path, mode | 0o020), f'chmod go-w {path}'),
            (lambda path=path: os.chown(path, 65534, 65534), f'chown root {path}'),
        ):
            loosen()
            check_start_fails(
                c, f'{place} of others', [], 77, re.escape(words) if place != '../key' else ''
            )
            os.chmod(path, mode)
            os.chown(path, 0, 0)
    os.chmod(f'{c.dir}/n1/scripts', 0o777)
    for n in c.names:
        c.start(n)
    c.wait_members('n1', c.names)
    with open(f'{c.dir}/n1/scripts/mine', 'w', encoding='ascii') as f:
        f.write('#!/bin/sh\n')
    os.chmod(f'{c.dir}/n1/scripts/mine', 0o755)
    r = c.cli('n1', 'script', 'run', 'mine', check=False)
    check(r.returncode == 1 and 'script directory' in r.stderr, r)
    c.wait(
        'the remedy in the log', lambda: f'chmod go-w {c.dir}/n1/scripts' in read_log(c, 'n1.log')
    )


def check_start_fails(c, what, args, code, words, node='n1'):
    base = [os.path.join(BIN, 'holdfastd'), '--config', f'{c.dir}/n1/conf', '--node', 'n1']
    r = subprocess.run(
        ['ip', 'netns', 'exec', c.ns(node), *base, *args],
        capture_output=True,
        timeout=20,
        check=False,
    )
    text = r.stderr.decode(errors='replace')
    check(
        r.returncode in ({1, 64, 65, 66, 75, 77, 78} if code is None else {code}),
        f'{what}: exit {r.returncode}: {text}',
    )
    check(re.search(words, text), f'{what}: "{text}" does not name it')
    check(len(text) < 20000, f'{what}: {len(text)} bytes of messages')


# ---- The local socket ----


def connect(path):
    k = socket.socket(socket.AF_UNIX)
    k.settimeout(5)
    k.connect(path)
    return k


def flood_socket(path, chunk, total):
    """Sends `total` bytes, or fewer if the daemon stops reading. Returns the number of bytes sent
    and the last reply.
    """
    n, last = 0, b''
    with connect(path) as k, contextlib.suppress(OSError):
        k.settimeout(0.7)
        while n < total:
            n += k.send(chunk)
        k.shutdown(socket.SHUT_WR)
    with contextlib.suppress(OSError):
        last = k.recv(4096)
    return n, last


def abuse_socket(path):
    """Abuses the socket in every way that a single client can. Returns notes on the results."""
    messages = []
    held = []
    for _ in range(200):
        with contextlib.suppress(OSError):
            held.append(connect(path))
    for k in held[::2]:  # send incomplete messages
        with contextlib.suppress(OSError):
            k.send(b'{"method":"io.holdfast.Agent.GetSta')
    time.sleep(0.3)
    for k in held:
        k.close()
    n, _ = flood_socket(path, b'x' * 65536, 100 * 1024 * 1024)
    messages.append(f'{n >> 10} kB without an end taken')
    flood_socket(path, os.urandom(65536) + b'\0', 4 << 20)
    flood_socket(path, b'\0' * 65536, 4 << 20)
    flood_socket(path, b'[' * 60000 + b'\0', 1 << 20)
    flood_socket(path, b'{"method":' * 6000 + b'\0', 1 << 20)
    flood_socket(
        path, b'{"method":"a.b.C","parameters":{"a":' + b'[' * 2000 + b']' * 2000 + b'}}\0', 1 << 20
    )
    many = b'{"method":"io.holdfast.Agent.GetStatus"}\0'
    for more in (b'', b',"more":true', b',"oneway":true'):
        # the replies are never read
        flood_socket(path, many.replace(b'}', more + b'}') * 500, 2 << 20)
    follow = (
        b'{"method":"io.holdfast.Agent.GetEvents",'
        b'"parameters":{"follow":true,"since":0},"more":true}\0'
    )
    slow = []
    for _ in range(30):  # event subscribers that never read
        with contextlib.suppress(OSError):
            slow.append(connect(path))
            slow[-1].send(follow * 20)
    for k in slow[:10]:
        k.close()
    for method in (
        'GroupMove',
        'GroupStart',
        'NodeStop',
        'Explain',
        'GetEvents',
        'Nothing',
        '',
        'GetConfig',
    ):
        for parameters in (
            {},
            {'group': None},
            {'group': 'x' * 60000},
            {'group': 7, 'node': []},
            {'node': 'n9'},
            {'since': -1, 'limit': 1 << 62},
            {'number': -1},
            [],
            'x',
            {'group': 'web\n\x1b[2J', 'node': '%s%n'},
        ):
            m = {'method': f'io.holdfast.Agent.{method}', 'parameters': parameters}
            with contextlib.suppress(OSError), connect(path) as k:
                k.send(json.dumps(m).encode() + b'\0')
                reply = k.recv(65536)
                if b'"error"' not in reply and method not in ('GetEvents', 'GetConfig', 'Explain'):
                    messages.append(f'{method} {parameters}: {reply[:200]}')
    for k in slow:
        k.close()
    return messages


def abuse_socket_as(path, uid):
    """Runs abuse_socket() in a child process as `uid`. Returns its pid and a pipe with the
    result."""
    read, write = os.pipe()
    pid = os.fork()
    if pid == 0:
        status = 1
        try:
            os.close(read)
            os.setgroups([])
            os.setgid(uid)
            os.setuid(uid)
            os.write(write, json.dumps(abuse_socket(path)).encode()[:60000])
            status = 0
        finally:
            os._exit(status)
    os.close(write)
    return pid, os.fdopen(read, 'rb')


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_socket_abuse(cluster):
    c = cluster
    owner = c.wait_stable()
    w = start_served_watch(c)
    os.chmod(c.dir, 0o755)
    epoch, before = view_epochs(c), resource_usage(c)
    late = {n: len(c.events(n, 'node-late')) for n in c.daemons}
    since, words, worst = w.now(), [], 0
    path = c.socket(owner)
    for uid in (0, 65534):
        pid, out = abuse_socket_as(path, uid)
        while not select.select([out], [], [], 0.2)[0]:
            start = time.monotonic()
            code = c.cli(owner, 'status', check=False).returncode
            worst = max(worst, time.monotonic() - start)
            # Root's 200 connections may exhaust the connection limit; those of an ordinary user
            # must not.
            check(
                code in (0, 1) or uid == 0 and code == 3,
                f'the command line of root: exit {code}, abused by {uid}',
            )
        messages = out.read()
        out.close()
        check(os.waitpid(pid, 0)[1] == 0, f'the abuser with uid {uid} failed')
        words.append(json.loads(messages))
        check(len(words[-1]) == 1, f'taken from {uid}: {words[-1][1:]}')
    check(view_epochs(c) == epoch and c.address_owners() == [owner], 'views or groups changed')
    check(c.cli(owner, 'status', check=False).returncode in (0, 1), 'the command line afterwards')
    c.wait(
        'the connections to be gone',
        lambda: count_descriptors(c.agents[owner].pid) <= before[owner][1] + 2,
    )
    grown = check_no_leak(before, resource_usage(c), 6 * 1024)
    more = {n: len(c.events(n, 'node-late')) - late[n] for n in c.daemons}
    check(sum(more.values()) <= 2, f'late beats: {more}')
    outage = w.outage_ms(since, w.now())
    check_single_owner(w, since, w.now())
    report(
        f'{words[0][0]}, +{grown} kB, {sum(more.values())} late beats, longest silence '
        f'{outage:.0f} ms, '
        f'status took at most {worst * 1000:.0f} ms'
    )


# ---- Damaged state files ----

SECTOR = 512
SLOT = 81920
RING_HEADER = 4096
RECORD = 256


def crc32c(data):
    crc = 0xFFFFFFFF
    for b in data:
        crc ^= b
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def with_other_version(state):
    """Returns the same state with valid checksums but another format version."""
    out = bytearray(state)
    for slot in (0, SLOT):
        payload = bytearray(
            b''.join(
                state[slot + i * SECTOR + 24 : slot + i * SECTOR + 508]
                for i in range(SLOT // SECTOR)
            )
        )
        payload[0:4] = struct.pack('>I', 99)
        payload[4:8] = struct.pack('>I', crc32c(bytes(payload[0:4] + payload[8:])))
        for i in range(SLOT // SECTOR):
            at = slot + i * SECTOR
            out[at + 24 : at + 508] = payload[i * 484 : (i + 1) * 484]
            out[at + 508 : at + 512] = struct.pack('>I', crc32c(bytes(out[at : at + 508])))
    return bytes(out)


def flip_bit(data, at, bit=0):
    return data[:at] + bytes([data[at] ^ 1 << bit]) + data[at + 1 :]


def last_record(events):
    """Returns the index of the record with the highest sequence number."""
    records = [events[i : i + RECORD] for i in range(RING_HEADER, len(events), RECORD)]
    return max(range(len(records)), key=lambda i: struct.unpack('>Q', records[i][16:24])[0])


@pytest.mark.root
@pytest.mark.slow
def test_damaged_state_prevents_start(three_node_cluster):
    """If its state file is damaged in any way, the daemon exits with status 65, prints a remedy,
    and does not touch the file.
    """
    c = three_node_cluster
    c.wait_stable()
    check(stop_agent(c, 'n3') == 0, 'n3 leaves')
    directory = f'{c.dir}/n3/state'
    state, events = (open(f'{directory}/{f}', 'rb').read() for f in ('state', 'events'))
    last = RING_HEADER + last_record(events) * RECORD
    cases = [
        ('state', 'truncated', state[:-1]),
        ('state', 'empty', b''),
        ('state', 'one slot', state[:SLOT]),
        ('state', 'oversized', state + b'\0'),
        ('state', 'zeros', bytes(len(state))),
        ('state', 'another version', with_other_version(state)),
        ('state', 'a sparse terabyte', None),
    ]
    cases += [
        ('state', f'bit {b} of byte {at}', flip_bit(state, at, b))
        for at, b in (
            (0, 0),
            (5, 1),
            (9, 3),
            (24, 7),
            (600, 2),
            (SLOT - 1, 0),
            (SLOT, 5),
            (2 * SLOT - 1, 7),
        )
    ]
    cases += [
        ('events', 'truncated', events[:-1]),
        ('events', 'empty', b''),
        ('events', 'oversized', events + b'\0'),
        ('events', 'zeros', bytes(len(events))),
        ('events', 'flipped header', flip_bit(events, 20)),
        ('events', 'a flipped early record', flip_bit(events, RING_HEADER + 30)),
        ('events', 'rubbish far away', flip_bit(events, len(events) - 7)),
    ]
    for name, what, data in cases:
        damage_file(c, directory, name, data)
        check_damage_detected(c, directory, name, what)
        write_file(f'{directory}/{name}', state if name == 'state' else events)
    os.unlink(f'{directory}/state')
    check_damage_detected(c, directory, 'state', 'removed')
    write_file(f'{directory}/state', state)
    write_file(f'{directory}/events', flip_bit(events, last + 100))  # simulate a torn last write
    c.start('n3')
    c.wait_stable()
    c.wait(
        'the torn record to be logged', lambda: 'not written completely' in read_log(c, 'n3.log')
    )
    report(f'{len(cases) + 1} damages refused with exit 65 and advice; a torn last record accepted')


def write_file(path, data):
    with open(path, 'wb') as f:
        f.write(data)


def damage_file(c, directory, name, data):
    if data is None:
        os.truncate(f'{directory}/{name}', 1 << 40)
    else:
        write_file(f'{directory}/{name}', data)


def check_damage_detected(c, directory, name, what):
    def look():
        out = {}
        for f in ('state', 'events'):
            with contextlib.suppress(FileNotFoundError), open(f'{directory}/{f}', 'rb') as file:
                out[f] = os.path.getsize(f'{directory}/{f}'), file.read(8 << 20)
        return out

    before = look()
    start = time.monotonic()
    check_start_fails(
        c,
        f'{name}: {what}',
        ['--node', 'n3', '--config', f'{c.dir}/n3/conf'],
        65,
        'reset-state|Install the version that wrote it' if name == 'state' else '[Mm]ove|Rename',
        node='n3',
    )
    check(time.monotonic() - start < 10, f'{name}: {what}: took {time.monotonic() - start} s')
    check(look() == before, f'{name}: {what}: the file was changed')


@pytest.mark.root
@pytest.mark.slow
def test_reset_state(three_node_cluster):
    """Follows the section "Recovery" of docs/design/disk-formats.md, and also tries the likely
    mistakes."""
    c = three_node_cluster
    c.wait_stable()
    config = f'{c.dir}/n3/conf'
    tool = [os.path.join(BIN, 'holdfastd'), '--reset-state', '--config', config]
    args = ['--epoch', '1', '--incarnation', '1', '--lease', '1s']
    r = sh(*tool, *args, check=False)
    check(r.returncode == 75, f'while an agent runs: exit {r.returncode}: {r.stderr}')
    check(stop_agent(c, 'n3') == 0, 'n3 leaves')
    r = sh(*tool, *args, check=False)
    check(r.returncode == 64 and r.stderr, f'a sound file: exit {r.returncode}: {r.stderr}')
    path = f'{c.dir}/n3/state/state'
    good = open(path, 'rb').read()
    write_file(path, flip_bit(good, 700))
    for wrong in (
        [],
        args[:4],
        ['--epoch', '0', *args[2:]],
        [*args[:5], '0'],
        ['--epoch', '99999999999999999999', *args[2:]],
    ):
        r = sh(*tool, *wrong, check=False)
        check(r.returncode == 64 and r.stderr.strip(), f'{wrong}: exit {r.returncode}: {r.stderr}')
    r = sh(
        os.path.join(BIN, 'holdfast-once'),
        '--reset-state',
        '0' * 16,
        config,
        '1',
        '1',
        '1s',
        check=False,
    )
    check(
        r.returncode == 1 and 'does not match the version' in r.stderr,
        f'for another build: exit {r.returncode}: {r.stderr}',
    )
    check_start_fails(
        c, 'damaged', ['--node', 'n3', '--config', config], 65, 'reset-state', node='n3'
    )
    time.sleep(1)  # longer than the lease
    seen = [c.status(n) for n in ('n1', 'n2')]
    epoch = max(s['view']['epoch'] for s in seen)
    incarnation = max(k['incarnation'] for s in seen for k in s['nodes'] if k['name'] == 'n3')
    r = sh(*tool, '--epoch', str(epoch), '--incarnation', str(incarnation), '--lease', '2s')
    kept = [f for f in os.listdir(os.path.dirname(path)) if f.startswith('state.damaged')]
    check(
        kept and open(f'{os.path.dirname(path)}/{kept[0]}', 'rb').read() == flip_bit(good, 700),
        'the damaged file is kept',
    )
    c.start('n3')
    c.wait_stable()
    now = next(k['incarnation'] for k in c.status('n1')['nodes'] if k['name'] == 'n3')
    check(now > incarnation, f'incarnation {incarnation}, then {now}')
    c.cli('n3', 'group', 'move', 'web', 'n3', '--wait')
    check(c.address_owners() == ['n3'], 'it serves again')
    report(f'incarnation {incarnation}, then {now}; holds the group again')


# ---- Misbehaving programs ----

APP = """#!/bin/sh
. {d}/mode
[ "$1" = stop ] && [ -n "$STOP" ] && eval "$STOP"
[ "$1" = start ] && eval "$START"
exit 0
"""


def exec_cluster(nodes='"n1", "n2", "n3"', start_timeout='20s'):
    c = Cluster()
    c.groups = f"""( {{ name = "web"; nodes = [ {nodes} ]; accept_split_brain_risk = true; \
resources = (
  {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; }},
  {{ type = "exec"; name = "app"; depends = [ "fip1" ]; start = [ "{c.dir}/app", "start" ]; \
stop = [ "{c.dir}/app", "stop" ];
     start_timeout = "{start_timeout}"; stop_timeout = "20s";
     on_start_failure = "stop-group"; }} ); }} )"""
    set_app_behaviour(c, 'START=true', 'STOP=true')
    write_file(f'{c.dir}/app', APP.format(d=c.dir).encode())
    os.chmod(f'{c.dir}/app', 0o755)
    return c


def set_app_behaviour(c, *lines):
    write_file(f'{c.dir}/mode.new', ('\n'.join(lines) + '\n').encode())
    os.rename(f'{c.dir}/mode.new', f'{c.dir}/mode')


def group_status(c, at='n1'):
    return (c.status(at) or {'groups': [{'status': '?'}]})['groups'][0]['status']


def restart_group(c):
    """Stops and starts the group. Returns whether it is online afterwards."""
    c.cli('n1', 'group', 'stop', 'web', '--wait', check=False)
    c.wait(
        'the group to be offline', lambda: group_status(c) == 'Offline' and not c.address_owners()
    )
    c.cli('n1', 'group', 'start', 'web', '--wait', check=False)
    return (
        c.wait(
            'the start to end', lambda: group_status(c) in ('Online', 'Error') and group_status(c)
        )
        == 'Online'
    )


@pytest.mark.root
@pytest.mark.slow
def test_misbehaving_programs(use_cluster):
    """A misbehaving start program must block neither its group nor the daemon."""
    c = use_cluster(exec_cluster('"n1"', start_timeout='4s').up())
    c.wait_stable()
    c.wait('the group', lambda: group_status(c) == 'Online')
    w, before = start_served_watch(c), resource_usage(c)
    epoch, since = view_epochs(c), w.now()
    nice = {  # These starts succeed, regardless of the processes that they leave behind.
        'floods its output': 'head -c 3000000 /dev/zero | tr "\\\\0" "x"; '
        'head -c 200000 /dev/urandom >&2',
        'leaves a grandchild with its output': f'(sleep 600 & echo $! >>{c.dir}/pids)',
        'leaves a daemon of its own session': f'setsid sh -c "echo \\$\\$ >>{c.dir}/pids; '
        'exec sleep 600" & sleep 0.2',
        'closes its input and output': 'exec <&- >&- 2>&-',
    }
    for what, start in nice.items():
        set_app_behaviour(c, f"START='{start}'")
        check(restart_group(c), f'a program that {what}: {group_status(c)}')
    bad = {  # These starts fail. The group ends in Error, and the daemon keeps running.
        'ignores SIGTERM': 'trap "" TERM; while :; do sleep 0.1; done',
        'hangs with grandchildren': 'sh -c "sleep 600 & sleep 600"',
        'kills itself': 'kill -SEGV $$',
    }
    c.expect_crash()
    for what, start in bad.items():
        set_app_behaviour(c, f"START='{start}'")
        check(not restart_group(c), f'a program that {what} was taken for started')
        c.wait(f'{what}: the address to be removed', lambda: not c.address_owners())
    for what, spoil in (('missing', os.unlink), ('not executable', lambda p: os.chmod(p, 0o644))):
        program = open(f'{c.dir}/app', 'rb').read()
        # A stop program that cannot be executed would block the group, so stop the group first.
        c.cli('n1', 'group', 'stop', 'web', '--wait', check=False)
        spoil(f'{c.dir}/app')
        c.cli('n1', 'group', 'start', 'web', check=False)
        c.wait('the start to fail', lambda: group_status(c) == 'Error')
        text = ' '.join(e['message'] for e in c.events('n1', 'resource-start-failed')[-6:])
        check('cannot execute the program' in text, f'{what}: {text}')
        write_file(f'{c.dir}/app', program)
        os.chmod(f'{c.dir}/app', 0o755)
        set_app_behaviour(c, 'START=true')
        check(restart_group(c), f'{what}: put right, and started again')
    check(view_epochs(c) == epoch, 'the view changed')
    grown = check_no_leak(before, resource_usage(c))
    check_single_owner(w, since, w.now())
    left = open(f'{c.dir}/pids', encoding='ascii').read().split()
    for pid in left:
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(pid), signal.SIGKILL)
    report(
        f'{len(nice)} odd programs started, {len(bad) + 2} failures told and survived, +{grown} kB'
    )


@pytest.mark.root
@pytest.mark.slow
def test_failed_stop_blocks_takeover(use_cluster):
    """After a failed stop, no other node takes the group until the problem is fixed."""
    c = use_cluster(exec_cluster().up())
    owner = c.wait_stable()
    c.wait('the group', lambda: group_status(c) == 'Online')
    w = start_served_watch(c)
    since = w.now()
    set_app_behaviour(c, 'START=true', 'STOP="echo cannot let go; exit 9"')
    r = c.cli(owner, 'group', 'move', 'web', other_node(c, owner), '--wait', check=False)
    check(r.returncode != 0, f'a move whose stop failed: exit {r.returncode}, {r.stdout}')
    c.wait(
        'the group to be shown in error', lambda: group_status(c, other_node(c, owner)) == 'Error'
    )
    time.sleep(SETTLE_TIME)
    check(not [n for n in c.address_owners() if n != owner], 'another node took it')
    texts = ' '.join(e['message'] for e in c.events(owner, 'resource-stop-failed'))
    check('exit status 9' in texts, f'events: {texts}')
    check(
        c.status(other_node(c, owner))['groups'][0]['current'] == owner,
        f"{c.status(owner)['groups']}",
    )
    verdict = c.status(owner)['verdict']
    check(
        verdict['level'] != 'healthy' and 'web' in ' '.join([verdict['text'], *verdict['reasons']]),
        f'{verdict}',
    )
    set_app_behaviour(c, 'START=true')
    start = time.monotonic()
    c.cli(owner, 'group', 'stop', 'web', '--wait')
    check(time.monotonic() - start < 10, 'the repaired stop was not tried at once')
    c.cli(owner, 'group', 'start', 'web', other_node(c, owner), '--wait')
    c.wait('the group', lambda: group_status(c) == 'Online')
    check(c.address_owners() == [other_node(c, owner)], f'{c.address_owners()}')
    check_single_owner(w, since, w.now())
    report(f'stayed put and said why ("{verdict["text"]}"); repaired, stopped, started elsewhere')


# ---- Prolonged flapping ----

# The highest flap limit and the shortest window, so that flapping does not cause a quarantine.
NO_QUARANTINE = 'flap_limit = 8; flap_window = "1s"; quarantine = "1s"; quarantine_max = "1s";'


def use_small_event_ring(c):
    """Configures the smallest event ring, which fills quickly, so that memory usage levels off."""
    text = c.config_text
    c.config_text = lambda node: text(node).replace('agent = {', 'agent = { event_records = 256;')
    return c


def flap_member(c, times):
    """Makes a node leave and rejoin `times` times. Returns the number of view changes and the
    owner.
    """
    owner = c.wait_stable()
    bad, watcher = [n for n in c.names if n != owner]
    with Varlink(c.socket(watcher)) as v:
        first = v.status()['view']['epoch']

        def members(n):
            view = v.status()['view']
            return view and len(view['members']) == n

        for _ in range(times):
            c.block(bad)
            c.wait('it to be out', lambda: members(2))
            c.block(bad, False)
            c.wait('it to be in', lambda: members(3))
        c.wait_stable()
        return v.status()['view']['epoch'] - first, owner


@pytest.mark.root
@pytest.mark.slow
def test_membership_flaps_do_not_leak():
    """Membership flaps leak neither memory nor file descriptors."""
    flap_repeatedly(20)


def flap_repeatedly(times):
    """Makes a node leave and rejoin `times` times, and checks for leaks. A few flaps run before the
    measurement begins, so that the fixed-size buffers are already full.
    """
    with use_small_event_ring(Cluster(detection='60ms', extra=NO_QUARANTINE)).up() as c:
        flap_member(c, 8)
        before = resource_usage(c)
        epochs_seen, _ = flap_member(c, times)
        after = resource_usage(c)
        check(epochs_seen >= 2 * times, f'{epochs_seen} views for {times} flaps')
        grown = check_no_leak(before, after, 256)
        report(
            f'{times} flaps, {epochs_seen} views: RSS {max(r for r, _ in before.values())} kB, '
            'then '
            f'{max(r for r, _ in after.values())} kB (at most +{grown}), '
            f'{max(f for _, f in after.values())} descriptors'
        )


# ---- Changes under load ----


@pytest.mark.root
@pytest.mark.slow
def test_key_rotation_under_load(use_cluster):
    """Adds a new cluster key on one node after another while groups are being moved, and then
    removes the old key.
    """
    c = use_cluster(Cluster().up(start=False))
    for n in c.names:
        shutil.copy2(f'{c.dir}/key', f'{c.dir}/{n}/key')
        c.write_config(n, c.config_text(n).replace(f'"{c.dir}/key"', f'"{c.dir}/{n}/key"'))
        c.start(n)
    c.wait_stable()
    w = start_served_watch(c)
    since, moves, epoch = w.now(), 0, view_epochs(c)
    sh(os.path.join(BIN, 'holdfast'), 'keygen', '--rotate', f'{c.dir}/key')
    both = open(f'{c.dir}/key', encoding='ascii').read()
    keys = [x for x in both.split() if len(x) == 64]
    check(len(keys) == 2, f'{len(keys)} keys after the rotation')
    for text in (both, keys[0] + '\n'):
        for n in c.names:
            with open(f'{c.dir}/{n}/key', 'w', encoding='ascii') as f:
                f.write(text)
            c.signal(n, signal.SIGHUP, tree=False)
            for target in ('n2', 'n1'):
                c.cli(n, 'group', 'move', 'web', target, '--wait')
                moves += 1
    check(view_epochs(c) == epoch, 'a view was lost')
    refused = c.status('n1')['counters']['refused']
    check(refused['key'] == 0 and refused['hmac'] == 0, f'beats were refused: {refused}')
    # With an invalid key file, the current key stays in use.
    write_file(f'{c.dir}/n2/key', b'rubbish\n')
    c.signal('n2', signal.SIGHUP, tree=False)
    c.wait(
        'the complaint',
        lambda: [x for x in log_lines(c, 'n2') if f'{c.dir}/n2/key' in x and 'reloaded' not in x],
    )
    # A node that has only the old key is excluded.
    write_file(f'{c.dir}/n3/key', (keys[1] + '\n').encode())
    c.signal('n3', signal.SIGHUP, tree=False)
    c.wait_members('n1', ['n1', 'n2'])
    check_single_owner(w, since, w.now())
    report(
        f'{moves} moves, no view lost, no beat refused; a broken file changes nothing; the old '
        'key alone is kept out'
    )


@pytest.mark.root
@pytest.mark.slow
def test_two_boot_at_once(three_node_cluster):
    """Two of three nodes repeatedly lose power and boot at the same time. The third node runs
    nothing while they are down.
    """
    c = three_node_cluster
    owner = c.wait_stable()
    w = start_served_watch(c)
    since, rounds = w.now(), 2
    for _ in range(rounds):
        two = [n for n in c.names if n != owner]
        for n in two:
            c.power_off(n)
        c.wait('the last one to let go', lambda: not c.address_owners())
        for n in two:
            c.boot(n)
        owner = c.wait_stable()
    check_single_owner(w, since, w.now())
    report(f'{rounds} times, service back each time')
