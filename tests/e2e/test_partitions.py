# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests every set of one-way link cuts among three nodes against the expected outcome.

A case consists of a mode, an owner and a set of cuts. In `fence:n1:21+31`, takeover is "fence", n1
runs the group, and the packets from n2 and n3 to n1 are dropped. Six directions give 63 sets; with
three owners and two modes, there are 378 cases.

`fence:n3:32,12` applies its cuts in two steps, a third of the detection time apart, because nodes
rarely miss each other's heartbeats at the same instant. Cases whose first step leaves two
majorities with the owner, and whose second step breaks either of them, are excluded: no choice can
be right there.

Two nodes are *connected* if neither direction between them is cut. A *majority* is a set of two or
three nodes that are all connected. The expected outcomes are:

- stays: The owner is in a majority. The group does not move, and clients see no outage.
  Of two majorities, the one with the owner must win.
- moves: There is a majority, but the owner is not in one. The group moves there once,
  within the takeover time that `holdfast config check` prints. Only the owner may be
  fenced.
- dark: There is no majority. No node serves the group, and no node is fenced.

After the cuts are healed, all nodes must rejoin automatically. A running group must not
move or be interrupted, and a stopped one must start. Two nodes must never answer at once.
"""
import contextlib
import itertools
import json
import os
import random
import time

import pytest

from lib import BIN, VIP, Cluster, check, check_single_owner, report, sh, node_state
from power import PoweredCluster

pytestmark = [pytest.mark.root, pytest.mark.slow]

LINKS = tuple(itertools.permutations((1, 2, 3), 2))  # (1, 2) is the direction from n1 to n2
MODES = ('lease', 'fence')
# A typical client does not notice a shorter outage, because none of its timeouts expires. The test
# client has real-time priority, so machine load adds little to a measured outage.
NOTICEABLE_OUTAGE_MS = 200
# Allowance beyond the takeover time that `config check` prints. It is large because dozens of
# daemons, fence agents and shells share two cores.
SLACK_MS = 2000
# If the service is still unavailable after this many more seconds, the test reports it as down
# instead of late.
GIVE_UP_S = 5
# The time within which all nodes must rejoin. One node may still be booting, and then waits for the
# others.
REJOIN_TIMEOUT_S = 20
STEP_S = 0.1
# The observation period. It exceeds two detection times, so that the test also sees a wrong
# decision that is made late.
QUIET_S = 0.8


class CuttableLinks:
    """A mixin that can cut any direction of the heartbeat network. Clients use another network.

    The cut is made in the switch, or in a firewall on the receiving node, which eBPF probes bypass.
    ARP is never cut. Otherwise a node that cannot receive would also stop sending after some
    seconds, and an implementation that merely waited for that would pass.
    """

    cuts = frozenset()
    firewall = False

    def cut_links(self, cuts):
        """Atomically cuts exactly the directions in `cuts` and restores all others."""
        self.cuts = frozenset(cuts)
        if self.firewall:
            for node in self.names:
                if os.path.exists(f'/run/netns/{self.ns(node)}'):
                    self.apply_firewall_cuts(node)
            return
        rules = ''.join(
            f'iifname "pn{a}-1" oifname "pn{b}-1" ether type != arp drop\n' for a, b in self.cuts
        )
        self.filter('sw', 'bridge', 'forward', rules)

    def apply_firewall_cuts(self, node):
        rules = ''.join(
            f'ip saddr {self.address(f"n{a}", 1)} {port} drop\n'
            for a, b in self.cuts
            if f'n{b}' == node
            for port in ('udp dport 7410', 'tcp dport 7411')
        )
        self.filter(node, 'inet', 'input', rules)

    def filter(self, name, family, hook, rules):
        """Replaces the nftables rules of a namespace in one transaction."""
        sh(
            'ip',
            'netns',
            'exec',
            self.ns(name),
            'nft',
            '-f',
            '-',
            input=f'''table {family} cuts
delete table {family} cuts
table {family} cuts {{
chain dropped {{
type filter hook {hook} priority 0
{rules}}}
}}
''',
        )

    def make_host(self, name):
        super().make_host(name)
        # A fenced node boots with its previous firewall rules.
        if self.firewall and self.cuts and name in self.names:
            self.apply_firewall_cuts(name)

    def start_responder(self, node):
        super().start_responder(node)
        # Log address changes with real-time priority, because a line that is written late would be
        # attributed to the next case.
        self.spawn(
            node, ['chrt', '--fifo', '1', 'ip', '-o', 'monitor', 'address'], f'{node}.addresses'
        )

    def address_removals(self):
        """Returns how often the floating IP was removed from a node, however briefly."""
        count = 0
        for node in self.names:
            with contextlib.suppress(FileNotFoundError), open(
                f'{self.dir}/{node}.addresses', encoding='utf-8'
            ) as f:
                count += sum(line.startswith('Deleted') and f' {VIP}/' in line for line in f)
        return count

    def fenced(self, since):
        return {n for n in self.names for t in self.offs(n) if t > since}

    def budget_ms(self):
        """Returns the worst-case outage for an isolated owner that `config check` reports."""
        result = sh(
            os.path.join(BIN, 'holdfast'), 'config', 'check', '--json', f'{self.dir}/n1/conf'
        ).stdout
        return json.loads(result)['budget']['takeover']['worst_us'] / 1000

    def watch_again(self):
        """Starts a new client, and waits until it is served."""
        w = self.start_watch()
        self.wait('the client to be answered', lambda: w.outage_ms(w.now() - 100000, w.now()) < 50)
        return w


class LeaseCluster(CuttableLinks, Cluster):
    """A cluster with takeover = "lease"."""

    def __init__(self, **kw):
        super().__init__(nodes=3, links=2, **kw)
        self.heartbeat = [1]

    def offs(self, _):
        return []


class FencedCluster(CuttableLinks, PoweredCluster):
    """A cluster with takeover = "fence". The BMCs are on a separate network that is never cut."""

    def __init__(self, **kw):
        super().__init__(nodes=3, **kw)
        for n in self.names:
            self.devices[f'bmc-{n}'] = self.ipmi(n, timeout='3s')


def make_cluster(mode, firewall=False, quarantine=False):
    """Creates a cluster. Quarantine is off by default, so that earlier cases do not affect later
    ones.
    """
    # One request every 5 ms is enough to measure the outages in these tests.
    os.environ['PROBE_PERIOD_US'] = '5000'
    c = {'lease': LeaseCluster, 'fence': FencedCluster}[mode](
        extra='' if quarantine else 'flap_limit = 8; flap_window = "5s";'
    )
    c.firewall = firewall
    return c


# ---- Expected outcomes ----


def majorities(cuts):
    """Returns the sets of two or three nodes that are all connected."""

    def hear(group):
        return not any((a, b) in cuts for a, b in itertools.permutations(group, 2))

    return [
        {f'n{n}' for n in group}
        for size in (2, 3)
        for group in itertools.combinations((1, 2, 3), size)
        if hear(group)
    ]


def expected_outcome(owner, cuts):
    groups = majorities(cuts)
    if any(owner in g for g in groups):
        return 'stays'
    return 'moves' if groups else 'dark'


def isolating_cuts(node):
    """Returns the cuts that isolate a node, as an unplugged cable does."""
    return frozenset(x for x in LINKS if int(node[1:]) in x)


def all_cut_sets():
    return [frozenset(s) for n in range(1, 7) for s in itertools.combinations(LINKS, n)]


def case_name(mode, owner, cuts):
    return f'{mode}:{owner}:' + '+'.join(f'{a}{b}' for a, b in sorted(cuts))


def parse_case(name):
    """Returns the mode, the owner, and the cumulative set of cuts after each step."""
    mode, owner, text = name.split(':')
    steps = [{(int(x[0]), int(x[1])) for x in step.split('+')} for step in text.split(',')]
    if (
        mode not in MODES
        or owner not in ('n1', 'n2', 'n3')
        or not set().union(*steps) <= set(LINKS)
    ):
        raise ValueError(name)
    return mode, owner, [frozenset().union(*steps[: k + 1]) for k in range(len(steps))]


# ---- Observed outcomes ----


def serving_node(c):
    """Returns the node that serves the group as a member of a majority, or None."""
    holders = c.address_owners()
    view = len(holders) == 1 and ((c.status(holders[0]) or {}).get('view') or {}).get('members')
    return holders[0] if view and holders[0] in view and set(view) in majorities(c.cuts) else None


def healthy_owner(c):
    """Returns the owner if all nodes are members and report the same owner. Otherwise returns None.
    """
    result = [c.status(n) for n in c.names]
    if any(not s or not s.get('view') or len(s['view']['members']) != 3 for s in result):
        return None
    groups = [s['groups'][0] for s in result]
    owner = groups[0].get('current')
    agreed = all(g['status'] == 'Online' and g.get('current') == owner for g in groups)
    return owner if agreed and c.address_owners() == [owner] else None


def poll_until(condition, seconds):
    """Like Cluster.wait(), but returns a false value on timeout instead of failing."""
    end = time.monotonic() + seconds
    while not (value := condition()) and time.monotonic() < end:
        time.sleep(0.03)
    return value


def place_group(c, owner):
    """Waits for a healthy cluster and moves the group to `owner`."""
    now = c.wait('all to be well', lambda: healthy_owner(c))
    if now != owner:
        c.cli(now, 'group', 'move', 'web', owner, '--wait')
        c.wait(f'the group to be on {owner}', lambda: healthy_owner(c) == owner)


class Case:
    """Runs one case, from the cuts until full recovery. `wrong` lists the deviations."""

    def __init__(self, c, owner, steps, well=True):
        self.c, self.owner, self.steps, self.want = (
            c,
            owner,
            steps,
            expected_outcome(owner, steps[-1]),
        )
        self.wrong, self.holder = [], owner
        self.limit_ms = c.budget_ms() + SLACK_MS
        if well:
            place_group(c, owner)
        self.watch = c.watch_again()
        self.begin = self.watch.now()
        self.figures = f'{self.cut()}; {self.heal()}'
        both = self.watch.overlap_ms(self.begin, self.watch.now())
        self.expect(both == 0, f'two nodes answered for {both:.0f} ms')

    def expect(self, condition, what):
        if not condition:
            self.wrong.append(what)

    def check_uninterrupted(self, since, off, when):
        """Checks that the group has neither moved nor been interrupted."""
        outage = self.watch.outage_ms(since, self.watch.now())
        moved = self.c.address_owners() != [self.holder]
        self.expect(
            not moved,
            f'needless move {when}, from {self.holder} to '
            f'{" ".join(self.c.address_owners()) or "nowhere"}, '
            f'{outage:.0f} ms without service',
        )
        self.expect(
            moved or (self.c.address_removals() == off and outage < NOTICEABLE_OUTAGE_MS),
            f'stopped and started again {when}, {outage:.0f} ms without service',
        )
        self.holder = (self.c.address_owners() or [None])[0]
        return f'longest silence {outage:.0f} ms'

    def cut(self):
        c, off = self.c, self.c.address_removals()
        for k, cuts in enumerate(self.steps):
            time.sleep(STEP_S if k else 0)
            c.cut_links(cuts)
        seconds = self.limit_ms / 1000 + GIVE_UP_S
        if self.want == 'dark':
            poll_until(lambda: not c.address_owners(), seconds)
        else:
            poll_until(lambda: serving_node(c), seconds)
        time.sleep(QUIET_S)
        fenced = c.fenced(self.begin) - ({self.owner} if self.want == 'moves' else set())
        self.expect(not fenced, f'needlessly fenced: {" ".join(sorted(fenced))}')
        if self.want == 'stays':
            return self.check_uninterrupted(self.begin, off, 'after the cut')
        return self.moved(off) if self.want == 'moves' else self.dark()

    def moved(self, off):
        new_owner, outage = serving_node(self.c), self.watch.outage_ms(self.begin, self.watch.now())
        self.holder = new_owner
        if not new_owner:
            self.wrong.append(f'down: not taken over within {outage:.0f} ms')
            return 'down'
        self.expect(
            outage < self.limit_ms,
            f'late: taken over after {outage:.0f} ms, allowed are {self.limit_ms:.0f}',
        )
        self.expect(
            self.c.address_removals() <= off + 1, f'moved {self.c.address_removals() - off} times'
        )
        return f'on {new_owner} after {outage:.0f} ms' + (
            ', fenced' if self.c.fenced(self.begin) else ''
        )

    def dark(self):
        now = self.watch.now()
        left = self.c.address_owners() or self.watch.answering_nodes(now - 200000, now)
        self.holder = None
        self.expect(not left, f'served without a majority by {" ".join(left)}')
        return 'dark'

    def heal(self):
        c, off, since = self.c, self.c.address_removals(), self.watch.now()
        c.cut_links(())
        ok = poll_until(lambda: healthy_owner(c), REJOIN_TIMEOUT_S)
        if not ok:
            states = ', '.join(
                f'{n} {node_state(c, n, n)}' if c.status(n) else f'{n} off' for n in c.names
            )
            self.wrong.append(f'not whole within {REJOIN_TIMEOUT_S} s after healing: {states}')
            if self.holder:
                self.check_uninterrupted(since, off, 'after healing')
            return 'not whole'
        took = (self.watch.now() - since) / 1000
        time.sleep(QUIET_S)
        fenced = c.fenced(since)
        self.expect(not fenced, f'fenced after healing: {" ".join(sorted(fenced))}')
        text = f'whole after {took:.0f} ms'
        return (
            f'{text}, {self.check_uninterrupted(since, off, "after healing")}'
            if self.holder
            else text
        )

    def story(self):
        """Yields the events of all nodes, for diagnosing a failure."""
        for node in self.c.names:
            if self.c.status(node):
                yield from (
                    f'{node}: {json.dumps(e)}' for e in self.c.events(node) if e['origin'] == node
                )


# ---- Tests ----


def run_cases(mode, names, firewall=False):
    """Runs all the cases, named without their mode, on one cluster, and reports failures at the
    end.
    """
    wrong = []
    with make_cluster(mode, firewall).up() as c:
        for name in names:
            _, owner, steps = parse_case(f'{mode}:{name}')
            case = Case(c, owner, steps)
            wrong += [f'{name}: {w}' for w in case.wrong]
            if case.wrong and not healthy_owner(c):
                break
    check(not wrong, '; '.join(wrong))
    return f'{len(names)} sets of cuts, each as wanted'


def test_owner_that_cannot_receive_fails_over():
    """A firewall drops the heartbeats to the owner only. The failover is as fast as after a link
    cut.
    """
    report(run_cases('fence', ['n1:21+31', 'n3:13+23'], firewall=True))


def test_standby_that_cannot_receive_is_harmless():
    """A standby stops receiving, first from one node and then from both. The service is
    unaffected."""
    report(run_cases('fence', ['n3:32,12', 'n3:31,21', 'n3:12+32'], firewall=True))


def test_group_stays_in_connected_majority():
    """One node receives nothing, and its heartbeats do not reach a second node. The owner and the
    remaining node are connected, so the group stays.
    """
    report(run_cases('lease', ['n1:12+23+32', 'n1:12+32,23', 'n3:23+32,12', 'n3:32,12+23']))


def test_partitions_with_leases():
    """Runs one case of each kind. `make soak T=partitions` runs all of them."""
    report(
        run_cases(
            'lease',
            [
                'n2:12',
                'n3:23+32',
                'n3:13+23',
                'n1:12+13+21+31',
                'n1:12+23+31',
                'n2:12+13+21+23+31+32',
            ],
        )
    )


def test_partitions_with_fencing():
    report(
        run_cases(
            'fence', ['n2:12+21', 'n3:32', 'n3:13+32', 'n1:12+13', 'n2:12+21+23+32', 'n2:12+23+31']
        )
    )


def flap_until_quarantined(c, node, witness, times=5):
    """Disconnects and reconnects a node until the other nodes quarantine it."""
    for _ in range(times):
        c.cut_links(isolating_cuts(node))
        c.wait(f'{node} to be out', lambda: node not in c.status(witness)['view']['members'])
        c.cut_links(())
        c.wait(
            f'{node} to be back or in quarantine',
            lambda: node in c.status(witness)['view']['members']
            or node_state(c, witness, node) == 'quarantined',
        )
    check(
        node_state(c, witness, node) == 'quarantined',
        f'{node} was lost {times} times and is not in quarantine',
    )


@pytest.mark.parametrize('mode', MODES)
def test_quarantined_node_is_admitted_when_needed(mode):
    """The quarantined node n2 is readmitted when its vote is needed, and the group then fails over.
    The group does not move when another node returns.
    """
    with make_cluster(mode, quarantine=True).up() as c:
        place_group(c, 'n1')
        w, off = c.watch_again(), c.address_removals()
        since = w.now()
        flap_until_quarantined(c, 'n2', 'n1')
        check(
            c.address_owners() == ['n1'] and c.address_removals() == off,
            'the owner is not concerned',
        )
        check_single_owner(w, since, w.now())
        first = Case(c, 'n1', [isolating_cuts('n1')], well=False)
        check(not first.wrong, f'n1 cut off: {"; ".join(first.wrong)}')
        again = Case(c, first.holder, [isolating_cuts('n3')], well=False)
        check(not again.wrong, f'n3 cut off: {"; ".join(again.wrong)}')
        report(f'n1 cut off: {first.figures}')


@pytest.mark.parametrize('mode', MODES)
def test_random_partitions_keep_single_owner(mode, seconds=10):
    """The cuts change faster than views can form, with quarantine enabled. There are never two
    owners, and the service returns when the cuts end.
    """
    seed = int(os.environ.get('SEED') or 1)
    rng = random.Random(seed)
    with make_cluster(mode, quarantine=True).up() as c:
        place_group(c, 'n1')
        w = c.watch_again()
        since, end = w.now(), time.monotonic() + seconds - QUIET_S
        while time.monotonic() < end:
            c.cut_links(rng.choice([frozenset(), *all_cut_sets()]))
            time.sleep(rng.uniform(0.02, 0.8))
        # wait, so that a move caused by the last cut does not count as needless
        time.sleep(QUIET_S)
        c.cut_links(())
        healed = w.now()
        owner = poll_until(lambda: serving_node(c), REJOIN_TIMEOUT_S)
        check(owner, f'seed {seed}: nobody serves {REJOIN_TIMEOUT_S} s after the last cut')
        took, off = (w.now() - healed) / 1000, c.address_removals()
        time.sleep(3 * QUIET_S)  # nodes that rejoin meanwhile must not move the group
        check(
            c.address_owners() == [owner] and c.address_removals() == off,
            f'seed {seed}: a needless move from {owner}',
        )
        both = w.overlap_ms(since, w.now())
        check(both == 0, f'seed {seed}: two nodes answered at once for {both} ms')
        report(f'served {took:.0f} ms after the last cut')


def test_nodes_that_fence_each_other_are_powered_on(use_cluster):
    """n3 changes sides while the power-off of n1 is under way, and is then left alone (X7c)."""
    c = use_cluster(make_cluster('fence').up())
    place_group(c, 'n1')
    for node in 'n1', 'n2':
        c.bmc[node].set_behaviour('lie')  # The test decides when a command takes effect.
    for node in 'n1', 'n2':
        c.cut_links(isolating_cuts(node))
        c.wait(f'a power-off command for {node}', lambda n=node: 'power 0' in c.bmc[n].orders())
    for node in 'n1', 'n2':
        c.die(node)
    for node in 'n1', 'n2':
        c.bmc[node].set_behaviour('honest')
    c.cut_links(())
    c.wait('a node to serve', lambda: serving_node(c))
    assert c.events('n3', 'fence-interrupted')


@pytest.fixture(scope='module')
def shared_clusters():
    """One running cluster for each mode, which the cases of the stress test reuse."""
    clusters = {}
    yield clusters
    for c in clusters.values():
        c.close()


def select_cases():
    """Returns the names of all cases, or of a random sample of the size SAMPLE."""
    cases = itertools.product(MODES, ('n1', 'n2', 'n3'), all_cut_sets())
    names = [case_name(*case) for case in cases]
    rng = random.Random(int(os.environ.get('SEED') or 1))
    return sorted(rng.sample(names, int(os.environ.get('SAMPLE') or len(names))), key=names.index)


@pytest.mark.stress
@pytest.mark.parametrize('name', os.environ.get('CASES', '').split() or select_cases())
def test_every_partition(shared_clusters, name):
    """Runs one partition case. The environment variable CASES selects other cases, such as
    fence:n1:21+31. With FIREWALL=1, the links are cut in the nodes' firewalls.
    """
    mode, owner, steps = parse_case(name)
    c = (
        shared_clusters.pop(mode, None)
        or make_cluster(mode, firewall=bool(os.environ.get('FIREWALL'))).up()
    )
    case = Case(c, owner, steps)
    check(not case.wrong, '\n'.join([*case.wrong, *case.story()]) if case.wrong else '')
    report(case.figures)
    shared_clusters[mode] = c
