# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests two-node clusters that use their gateway as the arbiter (docs/design/protocol.md, A1 to
A9).

A case names a fault and the affected node, such as `frozen:n1`. Each node runs a group with a
floating IP. A client on the same switch sends requests to one floating IP, and also to each node
directly in order to detect two owners. FAULTS defines where the groups must run during each fault.
After the repair, the cluster must recover automatically within the times that `holdfast config
check` prints.
"""
import collections
import json
import os
import pathlib
import random
import shutil
import time

import pytest

from lib import BIN, SETTLE_TIME, TOP, VIP, Cluster, Varlink
from lib import build_helper, check, check_duration, other_node, report, sh
from test_configuration import kill_during_apply

pytestmark = pytest.mark.netns

STRESS_CLUSTERS = 3  # the number of clusters in `make soak T=two-node`

GATEWAY = '10.90.0.253'
VIPS = {'web': VIP, 'db': '10.90.0.201'}
HEARTBEATS = 'udp dport 7410 drop'
EVERYTHING = 'drop'
# Allowance in ms for delays of the test programs and the client, which lack real-time priority.
SLACK_MS = 1000


class Pair(Cluster):
    def __init__(self, detection='300ms', extra=''):
        super().__init__(
            nodes=2,
            detection=detection,
            extra=f'arbiter = "{GATEWAY}"; stall_timeout = "1s"; '
            f'startup_wait = "2s"; flap_limit = 8; flap_window = "5s"; {extra}',
        )
        self.others = self.others + ['g']
        fip = '{{ type = "fip"; name = "ip-{0}"; address = "{1}/24"; check = "100ms"; }}'
        # The tests cause many failovers within minutes, so failover_limit is disabled.
        self.groups = f'''( {{ name = "web"; failover_limit = 0; \
resources = ( {fip.format("web", VIPS["web"])} ); }},
  {{ name = "db"; failover_limit = 0; nodes = [ "n2", "n1" ]; \
resources = ( {fip.format("db", VIPS["db"])} ); }} )'''

    def number(self, name):
        return 253 if name == 'g' else super().number(name)

    def make_net(self):
        super().make_net()
        self.make_host('g')

    def peer(self, node):
        return next(n for n in self.names if n != node)

    def filter_between_nodes(self, rule=None, to=None):
        """Applies an nftables rule to the frames between the two nodes, or only to those sent to
        `to`.
        """
        rules = ''.join(
            f'iifname "p{self.peer(n)}-0" oifname "p{n}-0" {rule}\n'
            for n in self.names
            if rule and to in (None, n)
        )
        sh(
            'ip',
            'netns',
            'exec',
            self.ns('sw'),
            'nft',
            '-f',
            '-',
            input=f'''table bridge apart
delete table bridge apart
table bridge apart {{
chain dropped {{
type filter hook forward priority 0
{rules}}}
}}
''',
        )

    def group_locations(self):
        """Returns a dict that maps each group to the nodes that have its address."""
        out = {g: [] for g in VIPS}
        for node in self.names:
            try:
                with open(f'/proc/{self.responders[node].pid}/net/fib_trie', encoding='ascii') as f:
                    trie = f.read()
            except OSError:
                continue
            for group, vip in VIPS.items():
                if 'host LOCAL' in trie.partition(f'-- {vip}\n')[2].partition('--')[0]:
                    out[group].append(node)
        return out

    def budget(self):
        """Returns the time budget and lease duration that `holdfast config check` reports."""
        result = json.loads(
            sh(
                os.path.join(BIN, 'holdfast'), 'config', 'check', '--json', f'{self.dir}/n1/conf'
            ).stdout
        )
        return result['budget']

    def whole(self):
        """If the cluster is healthy, returns a dict that maps each group to its node. Otherwise
        returns None.
        """
        result = [self.status(n) for n in self.names]
        if any(not s or not s.get('view') or len(s['view']['members']) != 2 for s in result):
            return None
        where = {g: n[0] for g, n in self.group_locations().items() if len(n) == 1}
        agreed = all(
            g['status'] == 'Online' and g['current'] == where.get(g['name'])
            for s in result
            for g in s['groups']
        )
        return where if agreed and len(where) == len(VIPS) else None

    def watch_again(self):
        """Starts a new client with an empty log, and waits until it receives replies."""
        w = self.start_watch()
        self.wait('the client to be answered', lambda: w.outage_ms(w.now() - 100000, w.now()) < 50)
        return w

    def off(self):
        for node in self.names:
            self.power_off(node)

    def leave(self, node):
        self.cli(node, 'node', 'stop', node, '--wait', '--yes')


# The expected placement of the groups during a fault.
STAY = 'stay'  # no group moves
PEER = 'peer'  # all groups run on the other node
NOWHERE = 'nobody'
ANY = 'any'  # each group runs on exactly one node
BOTH = 'both'  # split brain: each group runs on both nodes, which no rule can prevent

Fault = collections.namedtuple('Fault', 'begin end wanted limit')

FAULTS = {
    'cut': Fault(Pair.cut, Pair.reconnect, PEER, 'takeover'),
    'blocked': Fault(Pair.block, lambda c, n: c.block(n, False), PEER, 'takeover'),
    'power': Fault(Pair.power_off, Pair.boot, PEER, 'takeover'),
    'killed': Fault(Pair.kill_agent, Pair.start, PEER, 'stalled'),
    'frozen': Fault(Pair.freeze, Pair.thaw, PEER, 'stalled'),
    'heartbeats': Fault(
        lambda c, _: c.filter_between_nodes(HEARTBEATS),
        lambda c, _: c.filter_between_nodes(),
        STAY,
        None,
    ),
    'deaf': Fault(
        lambda c, n: c.filter_between_nodes(HEARTBEATS, to=n),
        lambda c, _: c.filter_between_nodes(),
        STAY,
        None,
    ),
    'gateway': Fault(lambda c, _: c.cut('g'), lambda c, _: c.reconnect('g'), STAY, None),
    'gateway-and-heartbeats': Fault(
        lambda c, _: (c.cut('g'), c.filter_between_nodes(HEARTBEATS)),
        lambda c, _: (c.reconnect('g'), c.filter_between_nodes()),
        NOWHERE,
        None,
    ),
    'gateway-and-power': Fault(
        lambda c, n: (c.cut('g'), c.power_off(n)),
        lambda c, n: (c.reconnect('g'), c.boot(n)),
        NOWHERE,
        None,
    ),
    'stopped': Fault(
        Pair.leave, lambda c, n: c.cli(c.peer(n), 'node', 'start', n, '--wait'), PEER, 'left'
    ),
    'stopped-without-gateway': Fault(
        lambda c, n: (c.cut('g'), c.leave(n)),
        lambda c, n: (c.cli(c.peer(n), 'node', 'start', n, '--wait'), c.reconnect('g')),
        PEER,
        'left',
    ),
    'one-boots': Fault(lambda c, n: (c.off(), c.boot(c.peer(n))), Pair.boot, PEER, 'alone'),
    'both-boot': Fault(
        lambda c, _: (c.off(), c.boot('n1'), c.boot('n2')), lambda c, _: None, ANY, 'alone'
    ),
    'isolated': Fault(
        lambda c, _: c.filter_between_nodes(EVERYTHING),
        lambda c, _: c.filter_between_nodes(),
        BOTH,
        None,
    ),
}


def outage_limits(c):
    """Returns the longest permitted outage for each kind of fault, in ms."""
    result = c.budget()
    takeover = result['takeover']['worst_us'] / 1000
    return {
        'takeover': takeover,
        'stalled': takeover + 1000,
        'alone': result['alone_us'] / 1000 + 1000,
        'left': 500,
        None: 200,
    }


def is_placed_as_expected(c, wanted, before, victim):
    where = c.group_locations()
    if wanted == STAY:
        return where == {g: [n] for g, n in before.items()}
    if wanted == PEER:
        return all(
            n == [c.peer(victim)] or (n and victim in n and c.peer(victim) in n)
            for n in where.values()
        )
    if wanted == ANY:
        return all(len(n) == 1 for n in where.values())
    return all(len(n) == (2 if wanted == BOTH else 0) for n in where.values())


def expected_nodes_answer(c, w, wanted, before, victim):
    """Returns whether the expected nodes answer for the group that the client uses."""
    seen = w.answering_nodes(w.now() - 200000, w.now())
    if wanted in (NOWHERE, BOTH):
        return len(seen) == (0 if wanted == NOWHERE else 2)
    return len(seen) == 1 and (
        wanted == ANY or seen == [before['web'] if wanted == STAY else c.peer(victim)]
    )


def run_fault_case(c, name):
    """Injects and repairs a fault. Returns the outage, the overlap and the outage limit, in ms."""
    kind, victim = name.split(':')
    fault, allowed = FAULTS[kind], outage_limits(c)
    before = c.wait('all to be well', c.whole)
    w = c.watch_again()
    since = w.now()
    fault.begin(c, victim)
    if fault.limit == 'alone':
        for node in c.names:
            if c.agents[node].poll() is None:
                c.wait(f'holdfastd to answer on {node}', lambda node=node: c.status(node))
        since = w.now()  # The budget does not include the time needed to start a process.
    if fault.wanted == STAY:  # Observe for longer than a takeover would take.
        end = time.monotonic() + allowed['takeover'] / 1000 + 0.3
        while time.monotonic() < end:
            check(
                is_placed_as_expected(c, STAY, before, victim),
                f'{name}: groups moved: {before}, {c.group_locations()}',
            )
            time.sleep(0.05)
    c.wait(
        f'{name}: the groups: {fault.wanted}',
        lambda: is_placed_as_expected(c, fault.wanted, before, victim)
        and expected_nodes_answer(c, w, fault.wanted, before, victim),
    )
    repaired_at = w.now()
    outage = w.outage_ms(since, repaired_at)
    overlap = 0 if fault.wanted == BOTH else w.overlap_ms(since, repaired_at)
    fault.end(c, victim)
    if fault.wanted == BOTH:
        repaired_at = w.now()  # two owners are expected until the repair
    c.wait(f'{name}: all to be well again', c.whole)
    c.wait('one node to answer', lambda: len(w.answering_nodes(w.now() - 200000, w.now())) == 1)
    time.sleep(0.2)
    overlap = max(overlap, w.overlap_ms(repaired_at, w.now()))
    if fault.wanted != NOWHERE:
        outage = max(outage, w.outage_ms(repaired_at, w.now()))
    return outage, overlap, allowed[fault.limit]


def check_fault_case(c, name):
    outage, overlap, allowed = run_fault_case(c, name)
    lease = c.status('n1')['lease_us'] / 1000
    check(
        overlap <= lease,
        f'{name}: two nodes answered for {overlap:.0f} ms, longer than a lease ({lease:.0f} ms)',
    )
    check(
        FAULTS[name.split(':')[0]].wanted == NOWHERE or outage <= allowed + SLACK_MS,
        f'{name}: {outage:.0f} ms without service, {allowed:.0f} are allowed',
    )
    return outage, overlap


def check_fault_cases(*names):
    with Pair().up() as c:
        return ', '.join(f'{n} {check_fault_case(c, n)[0]:.0f} ms' for n in names)


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_pair_fails_over_on_link_or_power_loss():
    report(check_fault_cases('cut:n1', 'blocked:n2', 'power:n1'))


@pytest.mark.root
@pytest.mark.slow
def test_pair_fails_over_on_dead_or_hung_daemon():
    report(check_fault_cases('killed:n1', 'frozen:n2'))


@pytest.mark.root
@pytest.mark.slow
def test_pair_keeps_groups_on_heartbeat_loss():
    """The nodes lose each other's heartbeats, and there is no other fault."""
    report(check_fault_cases('heartbeats:n1', 'deaf:n1', 'deaf:n2'))


@pytest.mark.root
@pytest.mark.slow
def test_pair_without_gateway():
    report(check_fault_cases('gateway:n1', 'gateway-and-heartbeats:n1', 'gateway-and-power:n2'))


@pytest.mark.slow
def test_pair_graceful_shutdown():
    report(check_fault_cases('stopped:n1', 'stopped:n2', 'stopped-without-gateway:n1'))


@pytest.mark.root
@pytest.mark.slow
def test_pair_boot():
    report(check_fault_cases('both-boot:n1', 'one-boots:n1', 'one-boots:n2'))


@pytest.mark.root
@pytest.mark.slow
def test_pair_split_with_gateway_on_both_sides():
    """The nodes are cut off from each other, but both reach the gateway. This split brain cannot be
    prevented, but ends as soon as the nodes reconnect.
    """
    report(check_fault_cases('isolated:n1'))


def test_pair_simulation_predicts_failover(use_cluster):
    """`holdfast simulate` predicts the results of the other tests in this file."""
    c = use_cluster(Pair().up())
    # The group is on the other node if n1 started only after startup_wait had expired.
    if c.wait('all to be well', c.whole)['web'] != 'n1':
        c.cli('n1', 'group', 'move', 'web', 'n1', '--wait')
        c.wait('all to be well', c.whole)
    for option, node, new_owner in (
        ('--down', 'n1', 'n2'),
        ('--cut', 'n1', 'n2'),
        ('--cut', 'n1,n2', 'n1'),
        ('--leave', 'n1', 'n2'),
    ):
        result = c.cli('n2', 'simulate', option, node, check=False).stdout
        row = next(line.split() for line in result.splitlines() if line.startswith('web '))
        check(row[1:3] == ['n1', new_owner], f'{option} {node}: {row}')


@pytest.mark.root
@pytest.mark.slow
def test_pair_reports_unreachable_arbiter(use_cluster):
    """The status, an event and `config check` report an unreachable arbiter and suggest a
    command."""
    c = use_cluster(Pair().up())
    c.wait('all to be well', c.whole)
    c.cut('g')
    c.wait(
        'an event', lambda: any(e['origin'] == 'n1' for e in c.events('n1', 'arbiter-unreachable'))
    )
    result = c.cli('n1', 'status', check=False)
    check(
        result.returncode == 1 and f'Test it: ping {GATEWAY}' in result.stdout,
        f'exit {result.returncode}: {result.stdout}',
    )
    checked = c.run_in(
        'n1', os.path.join(BIN, 'holdfast'), 'config', 'check', f'{c.dir}/n1/conf'
    ).stderr
    check(f'arbiter = "{GATEWAY}" does not answer pings' in checked, checked)
    c.reconnect('g')
    c.wait(
        'the end of it',
        lambda: c.events('n1', 'arbiter-reachable')
        and c.cli('n1', 'status', check=False).returncode == 0,
    )


def irregular_loss():
    """Returns an nftables expression that matches 65 of every 100 packets, at most 13 in a row. The
    pattern is fixed, because with truly random loss all packets would occasionally be lost for a
    whole lease.
    """
    lost = sorted(random.Random(4).sample(range(100), 65))
    return f'numgen inc mod 100 {{ {", ".join(map(str, lost))} }}'


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.parametrize(
    'detection, drops',
    [('300ms', 'limit rate over 8/second burst 2 packets'), ('1s', irregular_loss())],
    ids=['rate-limit', 'random-loss'],
)
def test_pair_tolerates_lossy_gateway(use_cluster, detection, drops):
    """The gateway answers only a third of the pings. The status reports this, and the surviving
    node serves without interruption.

    At 25 pings per second, a cluster needs the longer detection time to tolerate random loss (A20).
    """
    c = Pair(detection)
    # The short timeouts of the base class are invalid with a detection time of 1 s.
    c.extra = f'arbiter = "{GATEWAY}";'
    use_cluster(c.up())
    c.wait('all to be well', c.whole)
    rules = ' '.join(
        f'ip saddr {c.address(n, 0)} icmp type echo-request {drops} drop;' for n in c.names
    )
    c.run_in(
        'g',
        'nft',
        f'table ip busy {{ chain input {{ type filter hook input priority 0; {rules} }}; }}',
    )
    # `config check` sends only a few pings. A single run may therefore misjudge the loss rate, so
    # repeat the check until it warns.
    c.wait(
        'config check to warn',
        lambda: f'arbiter = "{GATEWAY}" answers only'
        in c.run_in(
            'n1', os.path.join(BIN, 'holdfast'), 'config', 'check', f'{c.dir}/n1/conf'
        ).stderr,
    )
    c.wait(
        'the status to tell it',
        lambda: f'arbiter {GATEWAY} answers only' in c.cli('n2', 'status', check=False).stdout,
    )
    w = c.watch_again()
    c.power_off('n1')
    c.wait(
        'the other node to serve', lambda: w.answering_nodes(w.now() - 100000, w.now()) == ['n2']
    )
    since = w.now()
    time.sleep(4)  # observe for several lease periods; random loss could let any of them expire
    outage = w.outage_ms(since, w.now())
    check_duration(outage, 200, f'{outage:.0f} ms without service while nothing happened')
    report(f'no break over {outage:.0f} ms')


class FreshMachines(Cluster):
    """Two newly installed machines, each with its own /etc, /var/lib, /run and host name. The
    client acts as the gateway.
    """

    NET = 0
    ADDRESS = '10.0.0.100'

    def make_host(self, name):
        super().make_host(name)
        if name not in self.names:
            return
        root = f'{self.dir}/{name}.root'
        shutil.copytree(
            '/etc', f'{root}/etc', symlinks=True, ignore=lambda *_: ['holdfast', 'netns']
        )
        for path in ('etc/holdfast', 'var', 'run'):
            os.makedirs(f'{root}/{path}')
        # The final sleep keeps the namespaces of the machine alive.
        boot = (
            f'hostname {name}; mount --bind {root}/etc /etc; mount --bind {root}/var /var/lib; '
            f'mount --bind {root}/run /run; '
            'exec sleep infinity'
        )
        self.responders[name] = self.spawn(
            name, ['unshare', '-m', '-u', 'sh', '-c', boot], f'{name}.machine'
        )
        command = pathlib.Path(f'/proc/{self.responders[name].pid}/comm')
        self.wait(f'the mounts of {name}', lambda: command.read_text(encoding='ascii') == 'sleep\n')

    def on(self, node, *args, check=True):
        return sh(
            'nsenter', '-t', str(self.responders[node].pid), '-m', '-u', '-n', *args, check=check
        )

    def has(self, node):
        return f' {self.ADDRESS}/' in self.on(node, 'ip', '-4', '-o', 'addr').stdout


def manual_examples():
    """Returns the example commands and files of the manual page, in order."""
    with open(os.path.join(TOP, 'docs/man/holdfast-two-nodes.7'), encoding='utf-8') as f:
        text = f.read().replace('\\-', '-')
    return [part.partition('\n.EE')[0] for part in text.split('.EX\n')[1:]]


@pytest.mark.slow
@pytest.mark.root
def test_pair_setup_from_manual(use_cluster):
    """Follows the instructions in holdfast-two-nodes(7) exactly, except for the steps that install
    the package or use scp or systemd."""
    page = manual_examples()
    config = next(e for e in page if e.startswith('cluster'))
    check(len(config.splitlines()) <= 12, 'too long')
    c = use_cluster(FreshMachines(nodes=2))
    c.make_net()
    start = time.monotonic()
    with open(f'{c.dir}/n1.root/etc/holdfast/holdfast.conf', 'w', encoding='utf-8') as f:
        f.write(config)
    for step in ('holdfast keygen', 'holdfast config check'):
        command = next(
            line for e in page for line in e.splitlines() if line.startswith(step)
        ).split()
        result = c.on('n1', os.path.join(BIN, command[0]), *command[1:])
    check(
        'does not answer' not in result.stderr and 'if an arbiter answers' in result.stdout,
        f'{result.stderr}{result.stdout}',
    )
    for name in ('key', 'holdfast.conf'):
        shutil.copy2(f'{c.dir}/n1.root/etc/holdfast/{name}', f'{c.dir}/n2.root/etc/holdfast/{name}')
    for n in c.names:
        c.agents[n] = c.spawn(
            n,
            ['nsenter', '-t', str(c.responders[n].pid), '-m', '-u', os.path.join(BIN, 'holdfastd')],
            f'{n}.log',
        )

    def healthy(node):
        return c.on(node, os.path.join(BIN, 'holdfast'), 'status', check=False).stdout.startswith(
            'healthy: all groups are online'
        )

    c.wait('both to be healthy', lambda: all(healthy(n) for n in c.names))
    owner = next(n for n in c.names if c.has(n))
    new_owner = next(n for n in c.names if n != owner)
    c.run_in('c', 'ping', '-c', '1', '-W', '5', c.ADDRESS)
    c.cut(owner)
    cut = time.monotonic()
    c.wait(
        'the other node to answer',
        lambda: c.has(new_owner)
        and c.run_in('c', 'ping', '-c', '1', '-W', '1', c.ADDRESS, check=False).returncode == 0,
    )
    outage = time.monotonic() - cut
    result = c.on(new_owner, os.path.join(BIN, 'holdfast'), 'explain', 'web').stdout
    check('failed over' in result or new_owner in result, result)
    c.reconnect(owner)
    c.wait('all to be well', lambda: all(healthy(n) for n in c.names))
    check(c.has(new_owner) and not c.has(owner), 'it must stay where it is')
    report(
        f'{len(config.splitlines())} lines of configuration, a failover after {cut - start:.0f} '
        f's, in {outage:.1f} s'
    )


@pytest.mark.root
@pytest.mark.slow
def test_pair_completes_interrupted_config_apply():
    """The surviving node completes a configuration change that the killed node had begun."""
    kill_during_apply(Pair())


@pytest.mark.root
@pytest.mark.slow
def test_pair_arbiter_replaced(use_cluster):
    """Replaces the arbiter while the other node is off.

    The new arbiter is accepted only if it is reachable. The old arbiter need not be reachable.
    """
    other = '10.90.0.252'
    c = use_cluster(Pair())
    c.up()
    c.wait_stable()
    sh('ip', '-n', c.ns('g'), 'addr', 'add', f'{other}/23', 'dev', 'eth0')
    text = c.config_text('n1')
    path = f'{c.dir}/new.conf'

    def apply(arbiter):
        with open(path, 'w', encoding='utf-8') as f:
            f.write(text.replace(GATEWAY, arbiter))
        return c.cli('n1', 'config', 'apply', path, '--yes', check=False)

    c.power_off('n2')
    c.wait('n1 to serve both', lambda: c.group_locations() == {'web': ['n1'], 'db': ['n1']})
    r = apply('10.90.0.99')
    check(
        r.returncode == 1 and 'no arbiter answers the pings of this node' in r.stderr,
        f'a wrong arbiter: {r}',
    )
    r = apply(other)
    check(
        r.returncode == 1 and 'holdfast fence confirm n2' in r.stderr,
        f'n2 may go by the former one: {r}',
    )
    check(c.group_locations() == {'web': ['n1'], 'db': ['n1']}, 'all goes on')
    sh('ip', '-n', c.ns('g'), 'addr', 'del', f'{GATEWAY}/24', 'dev', 'eth0')
    c.wait('n1 to stop', lambda: c.group_locations() == {'web': [], 'db': []})
    c.cli('n1', 'fence', 'confirm', 'n2', '--i-checked-that-it-is-off')
    c.wait('n1 to serve by that word', lambda: c.group_locations() == {'web': ['n1'], 'db': ['n1']})
    r = apply(other)
    check(r.returncode == 0, f'the way out: {r}')
    c.boot('n2')
    c.wait(
        'n2 to follow',
        lambda: (c.status('n2') or {}).get('config_hash') == c.status('n1')['config_hash'],
    )
    c.wait_members('n1', ['n1', 'n2'])


def deliver_delayed_heartbeat(c):
    """The owner forms a single-node view and then loses its link. One heartbeat stays queued in its
    kernel, waiting for ARP resolution. The kernel sends that heartbeat when the link returns, after
    the other node has taken over."""
    owner = c.wait('both nodes to agree', c.whole)['web']
    new_owner = other_node(c, owner)
    # keeps packets queued while ARP is unanswered
    c.run_in(owner, 'sysctl', '-qw', 'net.ipv4.neigh.eth0.mcast_solicit=100')

    def is_resolving():
        return 'INCOMPLETE' in c.ip(owner, f'neigh show {c.address(new_owner, 0)}').stdout

    c.filter_between_nodes(HEARTBEATS)
    for node in c.names:
        c.wait_members(node, [node])
    c.cut(owner)
    c.filter_between_nodes()
    c.wait('a heartbeat to be queued', is_resolving)
    # Newer heartbeats normally follow the delayed one within microseconds. Drop them, so that the
    # delayed heartbeat stays the latest one for longer.
    c.run_in(
        owner,
        'nft',
        'table inet mute { chain out { type filter hook output priority 0; '
        'udp dport 7410 drop; }; }',
    )
    c.wait_owner([new_owner])
    c.reconnect(owner)
    c.wait('the queue to be sent', lambda: not is_resolving())
    time.sleep(SETTLE_TIME)
    check(
        all(event['origin'] != new_owner for event in c.events(new_owner, 'group-offline')),
        f'{new_owner} has stopped a group that ran nowhere else',
    )


@pytest.mark.root
@pytest.mark.slow
def test_pair_ignores_heartbeat_from_before_failover(use_cluster):
    deliver_delayed_heartbeat(use_cluster(Pair().up()))


class TwoSwitchPair(Pair):
    """The heartbeats and the arbiter use eth0. The floating IP is on a second network."""

    ADDRESS = '10.91.0.200'
    MAC = '02:00:00:00:07:07'

    def __init__(self):
        super().__init__(detection='1s')
        self.extra = f'arbiter = "{GATEWAY}"; startup_wait = "3s";'
        fip = f'{{ type = "fip"; name = "ip"; address = "{self.ADDRESS}/24"; }}'
        self.groups = f'( {{ name = "web"; resources = ( {fip} ); }} )'

    def start_with(self, commands):
        """Runs the `ip` commands of each node, and starts the cluster with the group on n1."""
        self.up(start=False)
        self.ip('sw', 'link add lan up type bridge')
        for node in self.names:
            cable = f'l{node} master lan up type veth peer lan netns {self.ns(node)}'
            self.ip('sw', f'link add {cable}')
            self.ip(node, f'addr add 10.91.0.{self.number(node)}/24 dev lan', *commands[node])
            self.ip(node, 'link set lan up')
            self.start(node)
        self.wait('the group to run on n1', self.move_to_n1)

    def move_to_n1(self):
        self.cli('n1', 'group', 'move', 'web', 'n1', '--wait', check=False)
        views = [self.status(node) for node in self.names]
        return self.holders() == ['n1'] and all(
            s and s.get('view') and len(s['view']['members']) == 2 for s in views
        )

    def holders(self):
        return [n for n in self.names if self.ADDRESS in self.ip(n, 'addr').stdout]

    def check_no_takeover_without_heartbeats(self):
        self.filter_between_nodes(HEARTBEATS)
        for node in self.names:
            self.wait_members(node, [node])
        time.sleep(5)  # twice the longest series of probe rounds
        assert self.holders() == ['n1']
        self.filter_between_nodes()
        self.wait('both nodes to be members', self.move_to_n1)

    def reasons(self, node):
        return ' '.join(self.status(node)['verdict']['reasons'])


@pytest.mark.root
@pytest.mark.slow
def test_pair_with_one_mac_address_does_not_take_over(use_cluster):
    c = use_cluster(TwoSwitchPair())
    c.start_with(dict.fromkeys(c.names, [f'link set lan address {c.MAC}']))
    c.check_no_takeover_without_heartbeats()
    for node in c.names:
        c.wait('the warning', lambda n=node: f'MAC address {c.MAC}' in c.reasons(n))
    c.ip('n2', 'link set lan address 02:00:00:00:07:08')
    for node in c.names:
        c.wait('the warning to end', lambda n=node: 'MAC address' not in c.reasons(n))
    c.ip('sw', 'link set ln1 down')
    c.power_off('n1')
    c.wait('the takeover', lambda: c.ADDRESS in c.ip('n2', 'addr').stdout)


@pytest.mark.root
@pytest.mark.slow
def test_pair_hears_a_peer_that_has_the_mac_address_of_an_unrelated_interface(use_cluster):
    c = use_cluster(TwoSwitchPair())
    c.start_with(
        {
            'n1': [f'link set lan address {c.MAC}'],
            'n2': [f'link add other up address {c.MAC} type bridge'],
        }
    )
    c.check_no_takeover_without_heartbeats()


@pytest.mark.root
@pytest.mark.stress
@pytest.mark.timeout(0)
@pytest.mark.parametrize('share', range(STRESS_CLUSTERS))
def test_random_faults_under_load(use_cluster, share):
    """Injects faults while a busy loop is running. The environment variable RUNS sets the number of
    random faults; alternatively CASES names the faults (such as frozen:n1).
    """
    seed = int(os.environ.get('SEED') or random.randrange(1 << 30))
    every = [f'{kind}:{node}' for kind in FAULTS for node in ('n1', 'n2')]
    names = os.environ.get('CASES', '').split() or random.Random(seed).choices(
        every, k=int(os.environ.get('RUNS') or 200)
    )
    report(f'SEED={seed}')
    c = use_cluster(Pair().up())
    c.spawn_on_host([build_helper('load'), '1', '16', '86400'], 'load.log')
    for name in names[share::STRESS_CLUSTERS]:
        outage, overlap = check_fault_case(c, name)
        report(f'{name:28} outage {outage:5.0f} ms, two nodes answered for {overlap:3.0f} ms')


def test_survivor_completes_a_restart(use_cluster):
    """The node dies between the stop and the start of `group restart` (G49)."""
    c = use_cluster(Pair())
    c.up()
    c.wait_group('n1', 'web', current=['n1'])
    with Varlink(c.socket('n1')) as client:
        reply = client.call('GroupStop', group='web', restart=True)
    check('error' not in reply, f'the stop is answered with {reply}')
    c.wait_group('n2', 'web', 'Offline')
    c.power_off('n1')
    c.wait_group('n2', 'web', current=['n2'])
