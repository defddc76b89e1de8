# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the BPF datapath (docs/design/kernel.md) with daemons that are stopped, killed, isolated,
overloaded and attacked.
"""
import json
import os
import signal
import subprocess
import sys
import time

import pytest

from lib import (
    BIN,
    SETTLE_TIME,
    TOP,
    Cluster,
    build_helper,
    check,
    check_lost_requests,
    trigger_failover,
    check_single_owner,
    other_node,
    report,
    sh,
    node_state,
)
from test_hostile import (
    release_flood,
    check_no_leak,
    view_epochs,
    log_lines,
    read_log,
    resource_usage,
    start_served_watch,
)

pytestmark = pytest.mark.root

STOP_DURATION_S = 5  # seconds for which a daemon is stopped
TC_HANDLES = ('0x4846', '0x4847')  # the tc filter handles that Holdfast uses
LEASE_MS = 360  # the lease duration that results from the 300 ms detection time of these tests
# Allowance for scheduling delays with all nodes on one machine. It is shorter than a failover.
SLOW_MS = 150
FORGE = os.path.join(TOP, 'tests/e2e/forge.py')
TCX = os.path.join(TOP, 'tests/e2e/tcx.py')


def make_bpf_cluster(stall='10s', nodes=3, extra='', **kw):
    """Creates a cluster without accept_split_brain_risk, which requires the eBPF lease filter."""
    c = Cluster(nodes=nodes, extra=f'stall_timeout = "{stall}"; {extra}', **kw)
    c.groups = c.default_groups().replace('accept_split_brain_risk = true;', '')
    return c


def wait_datapath_active(c, nodes=None):
    """Waits until the BPF datapath is active on these nodes and each has probe replies from the
    others.
    """

    def on(node):
        s = c.status(node)
        if not s or s['ebpf']['state'] != 'on' or not s['ebpf']['lease_valid']:
            return False
        return all(
            k['responder_replies'] > 0
            for p in s['nodes']
            if p['name'] in nodes and not p['self']
            for k in p['links']
        )

    nodes = nodes or c.names
    for n in nodes:
        c.wait(f'the kernel path of {n}', lambda n=n: on(n))


def bpf_counter(c, node, name):
    return c.status(node)['ebpf']['counters'][name]


def wait_datapath_ready(c, nodes=None):
    """Waits for a stable cluster with an active BPF datapath. Returns the owner and the Watch."""
    owner = c.wait_stable()
    wait_datapath_active(c, nodes)
    return owner, start_served_watch(c)


def check_no_request_lost(c, w, since):
    """Checks that the client lost no request. Returns the longest gap between replies, in ms."""
    until = w.now()
    check_lost_requests(c, w, since, 2)
    return w.outage_ms(since, until)


def check_continuously(c, seconds, what):
    """Checks for `seconds` that all conditions hold. `what` is a list of (message, condition)."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for text, condition in what:
            check(condition(), text)
        time.sleep(0.05)


def wait_new_owner_answers(c, w, owner):
    def heir():
        seen = w.answering_nodes(w.now() - 200000, w.now())
        return seen[0] if len(seen) == 1 and seen[0] != owner else None

    return c.wait('another node alone to answer', heir)


# ---- Stopped daemons ----


def test_short_daemon_stall_causes_no_failover(use_cluster):
    """The owner's daemon is stopped for less than stall_timeout. The kernel keeps the service
    available.
    """
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    peers = [n for n in c.names if n != owner]
    before, since = view_epochs(c), w.now()
    c.freeze(owner)
    stopped = time.monotonic()
    for n in peers:
        c.wait(f'{n} to see it stalled', lambda n=n: node_state(c, n, owner) == 'stalled')
    seen = (time.monotonic() - stopped) * 1000
    text = c.cli(peers[0], 'status', check=False).stdout
    check('has not responded' in text, f'status does not say it: {text}')
    check_continuously(
        c,
        STOP_DURATION_S - (time.monotonic() - stopped),
        [
            ('it is not stalled all the time', lambda: node_state(c, peers[1], owner) == 'stalled'),
            ('a view changed', lambda: c.status(peers[0])['view']['epoch'] == before[peers[0]]),
        ],
    )
    c.thaw(owner)
    for n in peers:
        c.wait(f'{n} to hear it again', lambda n=n: node_state(c, n, owner) == 'member')
    time.sleep(SETTLE_TIME)
    check(view_epochs(c) == before, f'views changed: {before}, {view_epochs(c)}')
    check(c.address_owners() == [owner], 'the group moved')
    check_single_owner(w, since, w.now())
    for name in ('node-stalled', 'node-resumed'):
        c.wait(f'an event {name}', lambda name=name: c.events(peers[0], name))
    silence = check_no_request_lost(c, w, since)
    report(f'stalled after {seen:.0f} ms, no reply lost, longest silence {silence:.0f} ms')


@pytest.mark.slow
def test_long_daemon_stall_causes_failover(use_cluster):
    """The daemon is stopped for longer than stall_timeout. The group fails over without overlap."""
    c = use_cluster(make_bpf_cluster(stall='300ms').up())
    owner, w = wait_datapath_ready(c)
    since = w.now()
    c.freeze(owner)
    stopped = time.monotonic()
    heir = wait_new_owner_answers(c, w, owner)
    outage = w.outage_ms(since, w.now())
    check(
        owner in c.address_owners(),
        'the stopped agent has not taken its address away: the kernel hides it',
    )
    time.sleep(max(0.0, STOP_DURATION_S - (time.monotonic() - stopped)))
    c.thaw(owner)
    c.wait('the thawed agent to let go', lambda: c.address_owners() == [heir])
    c.wait_stable()
    time.sleep(SETTLE_TIME)
    check(c.address_owners() == [heir], 'no storm after a stall')
    check_single_owner(w, since, w.now())
    report(f'outage {outage:.0f} ms, nobody else answered')


@pytest.mark.slow
def test_killed_daemon_fails_over_after_timeout(use_cluster):
    """After the daemon is killed with SIGKILL, the kernel keeps serving the floating IP until
    stall_timeout and then blocks it. A restarted daemon can rejoin the cluster.
    """
    c = use_cluster(make_bpf_cluster(stall='1s').up())
    owner, w = wait_datapath_ready(c)
    since = w.now()
    c.kill_agent(owner)
    heir = wait_new_owner_answers(c, w, owner)
    outage = w.outage_ms(since, w.now())
    last = max(t for t, who in w.replies(since) if who == f'={owner}')
    check(
        last - since >= 800000,
        f'it answered for {(last - since) / 1000} ms only: peers did not wait',
    )
    # The takeover does not wait for the lease to expire. tests/stories/stall.story checks how long
    # the takeover takes.
    proof = c.wait('the proof', lambda: c.events(heir, 'takeover-safe'))[0]['message']
    check('its eBPF lease filter has blocked its floating IPs' in proof, proof)
    check(owner in c.address_owners(), 'the address is still there: only the kernel hides it')
    time.sleep(1)  # keep observing while the node has no daemon
    check(w.answering_nodes(w.now() - 800000, w.now()) == [heir], 'who answers')
    c.start(owner)
    c.wait('one owner', lambda: c.address_owners() == [heir])
    c.wait_stable()
    wait_datapath_active(c)
    check_single_owner(w, since, w.now())
    # The lease filter must let the floating IP through again.
    c.cli(heir, 'group', 'move', 'web', owner, '--wait')
    c.wait('it to answer', lambda: w.answering_nodes(w.now() - 200000, w.now()) == [owner])
    check_single_owner(w, since, w.now())
    report(
        f'dark {(last - since) / 1000:.0f} ms after the kill, outage {outage:.0f} ms, nobody else '
        'answered'
    )


def isolate(c, node, isolated=True):
    """Makes the switch drop the node's heartbeats and probes. Clients can still reach the node."""
    if not isolated:
        c.run_in('sw', 'nft', 'delete', 'table', 'bridge', 'isolated')
        return
    rules = [
        f'{direction}name "p{node}-{k}" udp dport 7410 drop'
        for k in range(c.links)
        for direction in ('iif', 'oif')
    ]
    text = [
        'table bridge isolated {',
        'chain cut {',
        'type filter hook forward priority 0',
        *rules,
        '}',
        '}',
        '',
    ]
    sh('ip', 'netns', 'exec', c.ns('sw'), 'nft', '-f', '-', input='\n'.join(text))


def test_isolated_hung_owner_blocks_its_address(use_cluster):
    """An isolated node with a stopped daemon blocks its floating IP, though clients can reach
    it."""
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    since = w.now()
    c.freeze(owner)
    peer = other_node(c, owner)
    c.wait('it to be stalled', lambda: node_state(c, peer, owner) == 'stalled')
    check_no_request_lost(c, w, since)
    isolate(c, owner)
    cut_done = w.now()
    heir = wait_new_owner_answers(c, w, owner)
    last = max(t for t, who in w.replies(since) if who == f'={owner}')
    dark = (last - cut_done) / 1000
    check(dark <= LEASE_MS + SLOW_MS, f'it answered for {dark} ms, the lease is {LEASE_MS} ms')
    outage = w.outage_ms(cut_done, w.now())
    check(owner in c.address_owners(), 'its agent did nothing: it is the kernel that is silent')
    isolate(c, owner, False)
    time.sleep(SETTLE_TIME)
    check(
        w.answering_nodes(w.now() - 300000, w.now()) == [heir],
        'mended, but frozen: what is over stays over',
    )
    c.thaw(owner)
    c.wait('the thawed agent to let go', lambda: c.address_owners() == [heir])
    c.wait_stable()
    time.sleep(SETTLE_TIME)
    check(c.address_owners() == [heir], 'it stays where it is')
    check_single_owner(w, since, w.now())
    report(
        f'dark {dark:.0f} ms after the cut (lease {LEASE_MS} ms), outage {outage:.0f} ms, nobody '
        'else answered'
    )


@pytest.mark.slow
def test_kernel_grants_lease_for_hung_daemon(use_cluster):
    """One node is down and the daemon of another is stopped. The kernel of the node with the
    stopped daemon keeps granting the owner's lease.
    """
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    granter, third = [n for n in c.names if n != owner]
    c.power_off(third)
    left = [owner, granter]
    for n in left:
        c.wait_members(n, left)
    before, granted = view_epochs(c, left), bpf_counter(c, granter, 'granted')
    since = w.now()
    c.freeze(granter)
    stopped = time.monotonic()
    c.wait('it to be stalled', lambda: node_state(c, owner, granter) == 'stalled')
    check_continuously(
        c,
        STOP_DURATION_S - (time.monotonic() - stopped),
        [
            ('the lease was lost', lambda: c.status(owner)['lease_valid']),
            ('it is not stalled all the time', lambda: node_state(c, owner, granter) == 'stalled'),
        ],
    )
    c.thaw(granter)
    c.wait('it to be heard', lambda: node_state(c, owner, granter) == 'member')
    time.sleep(SETTLE_TIME)
    check(view_epochs(c, left) == before, f'views changed: {before}, {view_epochs(c, left)}')
    check(c.address_owners() == [owner], 'the group moved')
    grants = bpf_counter(c, granter, 'granted') - granted
    check(grants > 10, f'only {grants} grants by the kernel of {granter}')
    silence = check_no_request_lost(c, w, since)
    report(f'{grants} grants by a kernel alone, no reply lost, longest silence {silence:.0f} ms')


# ---- Overload ----


def memory_hog_mb(most=2048):
    """Returns how many MB the memory hog may use: a quarter of the available memory, so that the
    OOM killer is not triggered, and at most `most`.
    """
    with open('/proc/meminfo', encoding='ascii') as f:
        free = next(int(x.split()[1]) for x in f if x.startswith('MemAvailable'))
    return min(most, free // 4096)


def start_load(c, seconds, loops=64):
    load = subprocess.Popen(
        [build_helper('load'), str(loops), str(memory_hog_mb()), str(seconds)],
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    c.processes.append(load)
    check(load.stdout.readline() == 'loaded\n', 'no load')
    return load


OVERLOAD = 'interval = "20ms"; timeout = "100ms";'


def overload_run(c, seconds):
    """Runs the cluster under load. Returns the counts of view changes and failovers, the longest
    outage and the overlap in ms, the owner, and the lost requests.
    """
    owner = c.wait_stable()
    w = start_served_watch(c)
    before, since = view_epochs(c), w.now()
    load = start_load(c, seconds)
    load.wait()
    after = w.now()
    time.sleep(SETTLE_TIME)
    c.wait_stable()
    views = max(e - before[n] for n, e in view_epochs(c).items())
    answered = w.answering_nodes(since, after)
    return {
        'views': views,
        'failovers': len(answered) - 1,
        'silence_ms': w.outage_ms(since, after),
        'both_ms': w.overlap_ms(since, after),
        'owner': owner,
        'lost': w.lost(since, after),
    }


@pytest.mark.slow
@pytest.mark.serial
def test_overload_causes_no_failover(use_cluster):
    """64 busy loops and a memory hog cause no failover. tests/bench/overload is a longer version of
    this test that compares different settings.
    """
    c = make_bpf_cluster(stall='5s', extra=OVERLOAD)
    use_cluster(c.up())
    wait_datapath_ready(c)
    r = overload_run(c, 5)
    check(r['failovers'] == 0 and r['views'] == 0, f'{r}')
    check(r['both_ms'] == 0, f"two answered for {r['both_ms']} ms")
    report(
        f"no failover, no view change; longest silence {r['silence_ms']:.0f} ms, {r['lost'][0]} "
        f"of {r['lost'][1]} replies late or lost"
    )


# ---- Invalid input ----


def start_forger(c, where, *args):
    p = subprocess.Popen(
        ['ip', 'netns', 'exec', c.ns(where), sys.executable, FORGE, *args],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    c.processes.append(p)
    check(p.stdout.readline() in ('recorded\n', 'listening\n'), 'forge.py heard no probes')
    return p


@pytest.mark.slow
def test_invalid_probes_are_dropped(use_cluster):
    """Spoofed, replayed, reflected, wrongly sized and flooded probes are counted, have no effect,
    and cause no reply to a third party.
    """
    c = use_cluster(make_bpf_cluster(stall='10s').up())
    owner, w = wait_datapath_ready(c)
    peer, victim = other_node(c, owner), owner
    number = {n: str(i) for i, n in enumerate(c.names)}
    times = 20
    send = start_forger(
        c,
        'sw',
        'send',
        f'p{victim}-0',
        c.macs[victim],
        f'{c.dir}/key',
        'e2e',
        '7410',
        number[victim],
        number[peer],
        '10.90.0.254',
        str(times),
    )
    listen = {n: start_forger(c, 'sw', 'count', f'p{n}-0') for n in (peer, 'c')}
    before, counters, memory = (
        view_epochs(c),
        c.status(victim)['ebpf']['counters'],
        resource_usage(c),
    )
    refused = sum(c.status(victim)['counters']['refused'].values())
    lines, since = len(log_lines(c, victim)), w.now()
    release_flood(send)
    reported = json.loads(send.communicate(timeout=60)[0])
    time.sleep(SETTLE_TIME)
    heard = {
        n: json.loads(p.communicate(timeout=60)[0].splitlines()[-1]) for n, p in listen.items()
    }
    check(view_epochs(c) == before and c.address_owners() == [owner], 'something happened')
    now = c.status(victim)['ebpf']['counters']
    for reason, n in reported['sent'].items():
        # the kernel passes probe replies up to the daemon, which rejects them
        if reason == 'answers':
            more = sum(c.status(victim)['counters']['refused'].values()) - refused
            check(more >= n, f'{more} of {n} replayed answers refused')
        else:
            check(
                now[reason] - counters[reason] >= n,
                f'{reason}: {n} sent, {now[reason] - counters[reason]} counted',
            )
    reasons = ('mac', 'key', 'version', 'cluster', 'size', 'sender', 'format', 'replay')
    total, counted = reported['flood'] + sum(reported['sent'].values()), sum(
        now[r] - counters[r] for r in reasons
    )
    check(counted >= (total - reported['sent']['answers']) * 0.95, f'{counted} of {total} counted')
    check(not heard['c'], f'a third party heard {heard["c"]}')
    asked = heard[peer].get(f'{c.address(peer, 0)} {c.address(victim, 0)} 1', 0)
    answered = heard[peer].get(f'{c.address(victim, 0)} {c.address(peer, 0)} 2', 0)
    check(0 < answered <= asked + 1, f'{answered} answers to {asked} probes')
    check(
        now['grant'] - counters['grant'] < 1000 and now['refusal'] == counters['refusal'],
        f'grants {now}',
    )
    check_single_owner(w, since, w.now())
    check_lost_requests(c, w, since, 200)
    grown, new_log_lines = (
        check_no_leak(memory, resource_usage(c)),
        len(log_lines(c, victim)) - lines,
    )
    check(new_log_lines <= 12, f'{new_log_lines} log lines')
    report(
        f'{total} bad probes, {counted} counted by reason; {answered} answers to {asked} genuine '
        f'probes; +{grown} kB, {new_log_lines} log lines'
    )


# ---- Missing BPF support, coexistence, attaching and detaching ----


def start_without_bpf(c, node):
    """Starts the daemon without the capabilities for BPF, as in a container."""
    drop = '-sys_admin,-bpf,-perfmon'
    c.agents[node] = c.spawn(
        node,
        [
            'setpriv',
            f'--bounding-set={drop}',
            f'--inh-caps={drop}',
            os.path.join(BIN, 'holdfastd'),
            '--config',
            f'{c.dir}/{node}/conf',
            '--node',
            node,
        ],
        f'{node}.log',
    )


@pytest.mark.slow
def test_hung_owner_without_bpf_is_replaced_after_its_address_has_expired(use_cluster):
    c = use_cluster(make_bpf_cluster(witnesses=['n3'], keyless=True).up(start=False))
    start_without_bpf(c, 'n1')
    for n in 'n2', 'n3':
        c.start(n)
    c.wait_group('n2', 'web', current=['n1'])
    w = start_served_watch(c)
    since = w.now()
    c.freeze('n1')
    c.wait_group('n2', 'web', current=['n2'])
    c.wait('the expiry', lambda: c.address_owners() == ['n2'])
    check_single_owner(w, since, w.now())


@pytest.mark.slow
def test_node_without_bpf_permission(use_cluster):
    """One of three nodes lacks the permission to use BPF. That node reports the reason, and the
    cluster works normally."""
    c = use_cluster(make_bpf_cluster().up(start=False))
    start_without_bpf(c, 'n1')
    for n in ('n2', 'n3'):
        c.start(n)
    owner, w = c.wait_stable(), start_served_watch(c)
    check(owner == 'n1', f'the owner is {owner}')
    kernel = c.status('n1')['ebpf']
    check(kernel['state'] == 'refused' and kernel['reason'], f'status: {kernel}')
    check('CAP_BPF' in kernel['reason'], f'it does not say what is missing: {kernel["reason"]}')
    check(kernel['reason'] in read_log(c, 'n1.log'), 'the log does not say why')
    check(
        'eBPF datapath: not available' in c.cli('n1', 'status', check=False).stdout,
        'status does not show it',
    )
    wait_datapath_active(c, ['n2', 'n3'])
    check(not attached_programs(c, 'n1'), 'what was refused has left something')
    check(
        'kernel support not available' in c.cli('n1', 'status', '-n', check=False).stdout,
        'status -n',
    )
    since = w.now()
    _, heir, outage, _ = trigger_failover(c, c.cut)
    check_single_owner(w, since, w.now())
    c.wait('the loser to let go', lambda: c.address_owners() == [heir])
    c.reconnect('n1')
    c.wait_stable()
    before = view_epochs(c)
    # n1 learns from the third node's heartbeats and from its own probes that the stopped node is
    # only unresponsive, and not down.
    c.freeze(heir)
    for n in c.names:
        if n != heir:
            c.wait(f'{n} to see it stalled', lambda n=n: node_state(c, n, heir) == 'stalled')
    time.sleep(1)
    c.thaw(heir)
    c.wait('it to be heard', lambda: node_state(c, 'n1', heir) == 'member')
    check(view_epochs(c) == before, 'a view changed')
    check_single_owner(w, since, w.now())
    c.power_off(heir)
    c.wait_owner([n for n in c.names if n != heir])
    check_single_owner(w, since, w.now())
    report(f'"{kernel["reason"]}"; outage {outage:.0f} ms by a cut, stalled peers are seen')


def attached_programs(c, node, interface='eth0'):
    """Returns Holdfast's tcx and tc programs on an interface, as (direction, name, program ID)."""
    out = []
    for direction, ids in json.loads(c.run_in(node, sys.executable, TCX, interface).stdout).items():
        for i in ids or []:
            name = json.loads(sh('bpftool', '-j', 'prog', 'show', 'id', str(i)).stdout)['name']
            out += [(direction, name, i)] if name.startswith('hf_') else []
        text = sh(
            'ip',
            'netns',
            'exec',
            c.ns(node),
            'tc',
            '-j',
            'filter',
            'show',
            'dev',
            interface,
            direction,
            check=False,
        ).stdout
        for f in json.loads(text or '[]'):
            options = f.get('options', {})
            if options.get('handle') in TC_HANDLES:
                out.append(
                    (direction, options['bpf_name'].partition(':')[0], options['prog']['id'])
                )
    return out


def foreign_filter_counts(c, node, interface='eth0'):
    """Returns the number of packets that third-party filters have seen, for each direction."""
    seen = {}
    for direction in ('ingress', 'egress'):
        rows = json.loads(
            c.run_in(node, 'tc', '-s', '-j', 'filter', 'show', 'dev', interface, direction).stdout
            or '[]'
        )
        seen[direction] = sum(
            a['stats']['packets']
            for f in rows
            if f['kind'] == 'u32'
            for a in f.get('options', {}).get('actions', [])
        )
    return seen


def mirror_port(c, node):
    """Installs third-party tc filters that mirror all packets to another interface."""
    c.run_in(node, 'ip', 'link', 'add', 'mirror', 'type', 'veth', 'peer', 'name', 'monitor')
    for interface in ('mirror', 'monitor'):
        c.run_in(node, 'ip', 'link', 'set', interface, 'up')
    c.run_in(node, 'tc', 'qdisc', 'add', 'dev', 'eth0', 'clsact')
    for direction in ('ingress', 'egress'):
        c.run_in(
            node,
            'tc',
            'filter',
            'add',
            'dev',
            'eth0',
            direction,
            'pref',
            '100',
            'protocol',
            'all',
            'u32',
            'match',
            'u32',
            '0',
            '0',
            'action',
            'mirred',
            'egress',
            'mirror',
            'dev',
            'mirror',
        )


@pytest.mark.slow
def test_coexists_with_other_tc_filters(use_cluster):
    """Third-party filters keep working while a daemon is replaced under traffic, and
    --ebpf-detach removes only Holdfast's programs.
    """
    c = use_cluster(make_bpf_cluster().up(start=False))
    mirror_port(c, 'n1')
    for n in c.names:
        c.start(n)
    owner, w = wait_datapath_ready(c)
    check(
        owner == 'n1' and len(attached_programs(c, owner)) == 2,
        f'filters {attached_programs(c, owner)}',
    )
    before, ids = foreign_filter_counts(c, owner), attached_programs(c, owner)
    ping = subprocess.Popen(
        [
            'ip',
            'netns',
            'exec',
            c.ns('c'),
            'ping',
            '-q',
            '-i',
            '0.002',
            '-w',
            '8',
            c.address(owner, 0),
        ],
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    c.processes.append(ping)
    since = w.now()
    c.kill_agent(owner)
    c.start(owner)
    c.wait_stable()
    wait_datapath_active(c)
    now = attached_programs(c, owner)
    check([f[:2] for f in now] == [f[:2] for f in ids], f'programs {ids}, now {now}')
    check(
        {f[2] for f in now}.isdisjoint({f[2] for f in ids}),
        f'the programs were not replaced: {ids}, {now}',
    )
    text = ping.communicate(timeout=60)[0]
    check(' 0% packet loss' in text, f'other traffic suffered: {text}')
    seen = foreign_filter_counts(c, owner)
    check(
        all(seen[direction] > before[direction] + 1000 for direction in seen),
        f'a filter of others saw {before}, then {seen}',
    )
    check_single_owner(w, since, w.now())
    programs = stop_and_detach(c)
    check(
        foreign_filter_counts(c, 'n1')['ingress'] >= seen['ingress'], 'the filter of others is gone'
    )
    report(
        f'{text.split("transmitted")[0].split()[-2]} pings through a restart, none lost; '
        f'{programs} programs gone from the kernel'
    )


ACCEPT = ('protocol', 'all', 'pref', '1', 'bpf', 'bytecode', '1,6 0 0 4294967295,', 'flowid', '1:1')


@pytest.mark.slow
def test_tc_filters_are_restored(use_cluster):
    """Without tcx, Holdfast repairs its filters when another filter takes precedence or clsact is
    deleted. The lease is still enforced afterwards.
    """
    c = make_bpf_cluster(stall='300ms')
    c.env['HOLDFAST_NO_TCX'] = '1'
    use_cluster(c.up())
    owner, w = wait_datapath_ready(c)
    began = time.time() * 1e6
    for direction in ('ingress', 'egress'):
        c.run_in(owner, 'tc', 'filter', 'add', 'dev', 'eth0', direction, *ACCEPT)
    first = (
        c.wait('the filter order', lambda: c.events(owner, 'ebpf-order-restored'))[-1]['wall_us']
        - began
    ) / 1000
    reported, began = len(c.events(owner, 'ebpf-attached')), time.time() * 1e6
    c.run_in(owner, 'tc', 'qdisc', 'del', 'dev', 'eth0', 'clsact')
    c.wait('our programs to be back', lambda: len(attached_programs(c, owner)) == 2)
    event = c.wait('the event', lambda: c.events(owner, 'ebpf-attached')[reported:])[0]
    back = (event['wall_us'] - began) / 1000
    since = w.now()
    c.freeze(owner)
    wait_new_owner_answers(c, w, owner)
    time.sleep(1)
    c.thaw(owner)
    c.wait_stable()
    check_single_owner(w, since, w.now())
    report(f'first again after {first:.0f} ms, back after {back:.0f} ms, nobody else answered')


@pytest.mark.slow
def test_ingress_qdisc(use_cluster):
    """The interface already has an ingress qdisc. With tcx, the lease is still enforced. A node
    without tcx reports the interface and the unprotected group.
    """
    c = use_cluster(make_bpf_cluster(stall='300ms').up(start=False))
    tcx = json.loads(c.run_in('n1', sys.executable, TCX, 'eth0').stdout)['ingress'] is not None
    for n in ('n1', 'n2') if tcx else ('n2',):
        c.run_in(n, 'tc', 'qdisc', 'add', 'dev', 'eth0', 'ingress')
    c.start('n1')
    c.start('n3')
    c.env['HOLDFAST_NO_TCX'] = '1'
    c.start('n2')
    owner, w = c.wait_stable(), start_served_watch(c)
    check(
        owner == 'n1' and not c.status('n1')['ebpf']['unenforced'], f"{c.status('n1')['ebpf']}"
    )
    reported = c.wait('n2 to report the interface', lambda: c.status('n2')['ebpf']['unenforced'])
    check([t['interface'] for t in reported] == ['eth0'], f'status: {reported}')
    for n in c.names:
        c.wait(
            f'{n} to tell it of the group',
            lambda n=n: c.group(n, 'web')['unmet_prerequisites']
            == [{'node': 'n2', 'reason': 'lease'}],
        )
        c.wait(
            f'{n} to be degraded',
            lambda n=n: 'web is not protected if holdfastd hangs on n2'
            in str(c.status(n)['verdict']),
        )
    check(
        c.group('n2', 'web')['enforcement'] == 'agent'
        and c.group('n1', 'web')['enforcement'] == 'kernel',
        'enforcement',
    )
    c.wait(
        'the event on another node',
        lambda: [e for e in c.events('n3', 'ebpf-attach-failed') if 'eth0' in str(e)],
    )
    since = w.now()
    c.freeze('n1')
    wait_new_owner_answers(c, w, 'n1')
    c.thaw('n1')
    c.wait_stable()
    check_single_owner(w, since, w.now())
    report(f'"{reported[0]["reason"]}"')


@pytest.mark.slow
def test_missing_interface(use_cluster):
    """A standby node lacks the network interface that a group needs. The status reports the problem
    without waiting for a failover, and clears it once the interface exists.
    """
    c = make_bpf_cluster()
    c.groups = (
        c.default_groups()
        .replace('/24";', '/24"; interface = "svc0";')
        .replace('accept_split_brain_risk = true;', '')
        .replace('"n2", ', '')
    )

    def add(node):
        c.run_in(node, 'ip', 'link', 'add', 'svc0', 'type', 'veth', 'peer', 'name', 'svc1')
        for i in ('svc0', 'svc1'):
            c.run_in(node, 'ip', 'link', 'set', i, 'up')

    use_cluster(c.up(start=False))
    add('n1')
    for n in c.names:
        c.start(n)
    c.wait_group('n1', 'web', current='n1')
    for n in c.names:
        c.wait(
            f'{n} to know it',
            lambda n=n: c.group(n, 'web')['unmet_prerequisites']
            == [{'node': 'n3', 'reason': 'missing'}],
        )
        c.wait(
            f'{n} to miss a spare node',
            lambda n=n: c.status(n)['verdict']['at_risk'],
        )
    c.wait(
        'the event on another node',
        lambda: 'there is no interface svc0' in str(c.events('n1', 'prerequisite-unmet')[-1:]),
    )
    refused = c.cli('n1', 'group', 'move', 'web', 'n3', check=False)
    check(refused.returncode and 'cannot run on node n3' in refused.stderr, f'{refused}')
    tried = c.cli('n1', 'simulate', '--leave', 'n1').stdout
    check('missing' in tried, f'simulate: {tried}')
    add('n3')
    c.wait('it to be over', lambda: not c.group('n1', 'web')['unmet_prerequisites'])
    c.wait('all to be well', lambda: c.status('n1')['verdict']['level'] == 'healthy')
    c.cli('n1', 'group', 'move', 'web', 'n3', '--wait')
    c.wait_group('n1', 'web', current='n3')
    report(refused.stderr.strip())


@pytest.mark.slow
def test_missing_program(use_cluster):
    """A group's program is missing on all nodes. The group waits, no failure is counted, and the
    group starts once the program exists.
    """
    c = make_bpf_cluster()
    program = os.path.join(c.dir, 'app')
    c.groups = f'''( {{ name = "web"; nodes = [ "n1", "n2" ]; autostart = false; \
accept_split_brain_risk = true;
  resources = ( {{ type = "exec"; name = "app"; start = [ "{program}" ]; \
stop = [ "/bin/true" ]; }} ); }} )'''
    use_cluster(c.up())
    c.wait_members('n3', c.names)
    c.wait('both nodes to miss it', lambda: len(c.group('n3', 'web')['unmet_prerequisites']) == 2)
    c.cli('n3', 'group', 'start', 'web')
    c.wait(
        'it to be blocked', lambda: (c.group('n3', 'web')['blocked'] or {}).get('code') == 'missing'
    )
    reasons = c.wait(
        'the status to give the reason',
        lambda: [
            r for r in c.status('n3')['verdict']['reasons'] if 'there is no such program' in r
        ],
    )
    os.symlink('/bin/true', program)
    c.wait_group('n3', 'web', current=('n1', 'n2'))  # whichever node detects the program first
    check(not c.group('n3', 'web')['failed_on'], 'failed where it was not tried')
    report(reasons[-1])


@pytest.mark.slow
def test_group_follows_uplinks(use_cluster):
    """The floating IP is on a virtual interface. The group moves according to the state of its
    `uplinks`, and stays if no other node is better connected.
    """
    c = make_bpf_cluster()
    c.groups = (
        c.default_groups()
        .replace('/24";', '/24"; interface = "svc0"; uplinks = [ "up1", "up2" ];')
        .replace('accept_split_brain_risk = true;', '')
    )

    def link(node, up, *names):
        for name in names or ('up1', 'up2'):
            c.run_in(node, 'ip', 'link', 'set', f'{name}-far', 'up' if up else 'down')

    use_cluster(c.up(start=False))
    for n in c.names:
        for i in ('svc0', 'up1', 'up2'):
            c.run_in(n, 'ip', 'link', 'add', i, 'type', 'veth', 'peer', 'name', f'{i}-far')
            c.run_in(n, 'ip', 'link', 'set', i, 'up')
            c.run_in(n, 'ip', 'link', 'set', f'{i}-far', 'up')
        c.start(n)
    c.wait_group('n1', 'web', current='n1')
    link('n1', False, 'up1')
    time.sleep(SETTLE_TIME)
    check(
        c.group('n1', 'web')['current'] == 'n1' and not c.group('n1', 'web')['unmet_prerequisites'],
        'one link is enough',
    )
    began = time.monotonic()
    link('n1', False)
    c.wait_group('n2', 'web', current='n2')
    took = time.monotonic() - began
    link('n3', False)
    c.wait('n3 to tell it', lambda: len(c.group('n2', 'web')['unmet_prerequisites']) == 2)
    link('n2', False)
    c.wait('n2 to tell it', lambda: len(c.group('n2', 'web')['unmet_prerequisites']) == 3)
    time.sleep(SETTLE_TIME)
    check(c.group('n2', 'web')['current'] == 'n2', 'no node is better: it stays')
    link('n3', True)
    c.wait_group('n2', 'web', current='n3')
    check(not c.group('n2', 'web')['failed_on'], 'no node has failed')
    report(f'moved {took * 1000:.0f} ms after the last link went')


def stop_and_detach(c):
    """Stops all daemons and runs --ebpf-detach. Returns the number of eBPF programs that were
    unloaded.
    """
    ids = {f[2] for n in c.names for f in attached_programs(c, n)}
    for n in c.names:
        c.signal(n, signal.SIGTERM, tree=False)
    for n in c.names:
        check(c.agents[n].wait(timeout=60) == 0, f'exit of {n}')
        check(len(attached_programs(c, n)) == 2, 'programs go on without an agent')
        c.run_in(n, os.path.join(BIN, 'holdfastd'), '--ebpf-detach')
        check(not attached_programs(c, n), f'left on {n}: {attached_programs(c, n)}')
        qdiscs = c.run_in(n, 'tc', 'qdisc', 'show', 'dev', 'eth0').stdout
        check(
            ('clsact' in qdiscs) == (n == 'n1'), f'clsact of others stays, ours goes: {n}: {qdiscs}'
        )

    def left():
        return [
            i
            for i in ids
            if sh('bpftool', 'prog', 'show', 'id', str(i), check=False).returncode == 0
        ]

    c.wait('the programs to be gone from the kernel', lambda: not left())
    return len(ids)


@pytest.mark.slow
def test_kernel_support_off(use_cluster):
    """With ebpf = "off", nothing is attached, no probes are sent, and a stopped daemon
    counts as unreachable.
    """
    c = Cluster(extra='ebpf = "off";')
    use_cluster(c.up())
    owner, w = c.wait_stable(), start_served_watch(c)
    check(
        c.status(owner)['ebpf']['state'] == 'off' and not attached_programs(c, owner),
        'something is attached',
    )
    listen, since = start_forger(c, 'sw', 'count', f'p{owner}-0'), w.now()
    c.freeze(owner)
    heir = c.wait('another node to hold it', lambda: [n for n in c.address_owners() if n != owner])[
        0
    ]
    check(node_state(c, heir, owner) != 'stalled', 'nobody can tell')
    time.sleep(1)
    both, thawed = w.overlap_ms(since, w.now()), w.now()
    c.thaw(owner)
    c.wait('the thawed agent to let go', lambda: c.address_owners() == [heir])
    c.wait_stable()
    time.sleep(SETTLE_TIME)
    adds = len([e for e in c.events(heir, 'group-starting') if e['group'] == 'web'])
    check(c.address_owners() == [heir] and adds <= 2, f'{adds} starts: a storm after a stall')
    probes = json.loads(listen.communicate(timeout=60)[0].splitlines()[-1])
    check(not probes, f'probes were sent: {probes}')
    report(
        f'no probes; a stopped agent: both answered {both:.0f} ms (accepted risk), '
        f'{w.overlap_ms(thawed, w.now()):.0f} ms after the thaw'
    )


@pytest.mark.slow
def test_attach_helper_is_replaced(use_cluster):
    """holdfastd attaches its eBPF programs through a child process, and replaces that process if it
    dies (K13).
    """
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    since = w.now()

    def helpers():
        return sh(
            'pgrep', '-P', str(c.agents[owner].pid), '-x', 'holdfast-attach', check=False
        ).stdout.split()

    def filtered():
        return c.status(owner)['ebpf']['interfaces']

    (first,), before = helpers(), filtered()
    os.kill(int(first), signal.SIGSTOP)  # simulate a wait for the rtnl lock
    c.ip(owner, 'link add pod0 up type veth peer name pod1', 'addr add 10.7.0.1/24 dev pod0')
    heir = other_node(c, owner)
    for target in (heir, owner):
        c.cli(owner, 'group', 'move', 'web', target, '--wait')
    check(filtered() == before, 'holdfastd attached the filter itself')
    check_single_owner(w, since, w.now())
    os.kill(int(first), signal.SIGKILL)
    c.wait('another helper to filter the new interfaces', lambda: filtered() == before + 2)
    c.ip(owner, 'link add pod2 up type veth peer name pod3')
    c.wait('the container ports to be filtered', lambda: filtered() == before + 4)
    c.ip(owner, 'link del pod0', 'link del pod2')
    c.wait('the deletions to be reported', lambda: filtered() == before)
    check(len(helpers()) == 1 and first not in helpers(), f'helpers: {helpers()}')
