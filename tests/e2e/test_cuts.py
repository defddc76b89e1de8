# SPDX-License-Identifier: GPL-3.0-or-later
"""Every set of directed cuts between three nodes: who must serve, and how to see whether it did.

A case is a mode, an owner and a set of cuts, such as `fence:n1:21+31`: with takeover = "fence", n1 runs the group, and what
n2 and n3 say does not reach n1 any more. Six directions make 63 sets; with three owners and two modes these are 378 cases.
`fence:n3:32,12` is one in two steps, a third of the detection time apart: nodes rarely miss each other's first beat at once.
(Not one whose first step leaves two majorities with the owner and whose second one ends either: nobody can choose well then.)

What is wanted follows from who hears whom. Two nodes *hear each other* while neither direction between them is cut. A
*majority* is two or three nodes that all hear each other.
- stays: the owner is in a majority. The group stays where it is and no client notices. If there are two majorities, the one
  with the owner counts: with only n1 and n2 cut apart, n3 goes on with either of them.
- moves: there is a majority, but the owner is in none. The group moves into it, once, within the time that `holdfast config
  check` prints for a node that is cut off. The owner may be fenced for it, nobody else.
- dark: there is no majority. Nobody serves, nobody is fenced.
After the cuts are healed everybody is a member again, nobody has to help, a group that ran stays where it is and is not
interrupted, and one that did not is started. At no time do two nodes answer.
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

LINKS = tuple(itertools.permutations((1, 2, 3), 2))  # (1, 2): what n1 says reaches n2
MODES = ('lease', 'fence')
NOTICEABLE_OUTAGE_MS = 200  # a client's shortest timeouts; the clients' programs are real-time, so the load of the machine adds little
SLACK_MS = 2000   # beyond the printed time: on two cores with dozens of agents, fence agents and shells take turns
GIVE_UP_S = 5     # more: then it is down and not late
REJOIN_TIMEOUT_S = 20      # until all are members again: one may be booting, and waits for the others when it does
STEP_S = 0.1
QUIET_S = 0.8     # more than two detection times: time for second thoughts, since "nothing happens" is the point


class CuttableLinks:
    """The heartbeats' network, any direction of which can be cut: at the switch, or by a firewall of the node that is to
    hear, which the heartbeats in the kernel pass. The clients' network is another one. ARP is never cut: a deaf node would
    fall silent after some seconds, when it does not find the others any more, and who only waited for that would pass."""

    cuts = frozenset()
    firewall = False

    def cut_links(self, cuts):
        """All at once; those that are not in `cuts` are whole."""
        self.cuts = frozenset(cuts)
        if self.firewall:
            for node in self.names:
                if os.path.exists(f'/run/netns/{self.ns(node)}'):
                    self.apply_firewall_cuts(node)
            return
        rules = ''.join(f'iifname "pn{a}-1" oifname "pn{b}-1" ether type != arp drop\n' for a, b in self.cuts)
        self.filter('sw', 'bridge', 'forward', rules)

    def apply_firewall_cuts(self, node):
        rules = ''.join(f'ip saddr {self.address(f"n{a}", 1)} {port} drop\n' for a, b in self.cuts if f'n{b}' == node
                        for port in ('udp dport 7410', 'tcp dport 7411'))
        self.filter(node, 'inet', 'input', rules)

    def filter(self, name, family, hook, rules):
        """In one transaction."""
        sh('ip', 'netns', 'exec', self.ns(name), 'nft', '-f', '-', input=f'''table {family} cuts
delete table {family} cuts
table {family} cuts {{
chain dropped {{
type filter hook {hook} priority 0
{rules}}}
}}
''')

    def make_host(self, name):
        super().make_host(name)
        if self.firewall and self.cuts and name in self.names:  # it was fenced, and boots with the rules that it had
            self.apply_firewall_cuts(name)

    def start_responder(self, node):
        super().start_responder(node)
        # Real-time priority: a line that is written late would be attributed to the next case.
        self.spawn(node, ['chrt', '--fifo', '1', 'ip', '-o', 'monitor', 'address'],
                   f'{node}.addresses')

    def address_removals(self):
        """How often the floating IP was taken off a node, however briefly."""
        count = 0
        for node in self.names:
            with contextlib.suppress(FileNotFoundError), open(f'{self.dir}/{node}.addresses', encoding='utf-8') as f:
                count += sum(line.startswith('Deleted') and f' {VIP}/' in line for line in f)
        return count

    def fenced(self, since):
        return {n for n in self.names for t in self.offs(n) if t > since}

    def budget_ms(self):
        """The longest time without service when the owner is cut off, as the product itself says it."""
        result = sh(os.path.join(BIN, 'holdfast'), 'config', 'check', '--json', f'{self.dir}/n1/conf').stdout
        return json.loads(result)['budget']['takeover']['worst_us'] / 1000

    def watch_anew(self):
        """Starts a new client, and waits until it is served."""
        w = self.start_watch()
        self.wait('the client to be answered', lambda: w.outage_ms(w.now() - 100000, w.now()) < 50)
        return w


class LeaseCluster(CuttableLinks, Cluster):
    """takeover = "lease"."""

    def __init__(self, **kw):
        super().__init__(nodes=3, links=2, **kw)
        self.heartbeat = [1]

    def offs(self, _):
        return []


class FencedCluster(CuttableLinks, PoweredCluster):
    """takeover = "fence"; the BMCs have a network of their own, which is never cut."""

    def __init__(self, **kw):
        super().__init__(nodes=3, **kw)
        for n in self.names:
            self.devices[f'bmc-{n}'] = self.ipmi(n, timeout='3s')


def make_cluster(mode, firewall=False, quarantine=False):
    """Without quarantines a node may come and go in every case as if it were the first."""
    os.environ['PROBE_PERIOD_US'] = '5000'  # no outage here is so short that a client must ask more often
    c = {'lease': LeaseCluster, 'fence': FencedCluster}[mode](extra='' if quarantine else 'flap_limit = 8; flap_window = "5s";')
    c.firewall = firewall
    return c


# ---- what is wanted ----

def majorities(cuts):
    """Sets of two or three nodes that all hear each other."""
    def hear(group):
        return not any((a, b) in cuts for a, b in itertools.permutations(group, 2))
    return [{f'n{n}' for n in group} for size in (2, 3) for group in itertools.combinations((1, 2, 3), size) if hear(group)]


def expected_outcome(owner, cuts):
    groups = majorities(cuts)
    if any(owner in g for g in groups):
        return 'stays'
    return 'moves' if groups else 'dark'


def isolating_cuts(node):
    """The cuts that leave a node alone, as a cable that is pulled out does."""
    return frozenset(x for x in LINKS if int(node[1:]) in x)


def all_cut_sets():
    return [frozenset(s) for n in range(1, 7) for s in itertools.combinations(LINKS, n)]


def case_name(mode, owner, cuts):
    return f'{mode}:{owner}:' + '+'.join(f'{a}{b}' for a, b in sorted(cuts))


def parse_case(name):
    """The mode, the owner, and what is cut after each step."""
    mode, owner, text = name.split(':')
    steps = [{(int(x[0]), int(x[1])) for x in step.split('+')} for step in text.split(',')]
    if mode not in MODES or owner not in ('n1', 'n2', 'n3') or not set().union(*steps) <= set(LINKS):
        raise ValueError(name)
    return mode, owner, [frozenset().union(*steps[:k + 1]) for k in range(len(steps))]


# ---- what came ----

def serving_node(c):
    """Who serves, with a majority behind it."""
    holders = c.address_owners()
    view = len(holders) == 1 and ((c.status(holders[0]) or {}).get('view') or {}).get('members')
    return holders[0] if view and holders[0] in view and set(view) in majorities(c.cuts) else None


def healthy_owner(c):
    """Who serves in a cluster where all is well."""
    result = [c.status(n) for n in c.names]
    if any(not s or not s.get('view') or len(s['view']['members']) != 3 for s in result):
        return None
    groups = [s['groups'][0] for s in result]
    owner = groups[0].get('current')
    agreed = all(g['status'] == 'Online' and g.get('current') == owner for g in groups)
    return owner if agreed and c.address_owners() == [owner] else None


def poll_until(condition, seconds):
    """Like Cluster.wait(), but not to come is an answer as well."""
    end = time.monotonic() + seconds
    while not (value := condition()) and time.monotonic() < end:
        time.sleep(0.03)
    return value


def place_group(c, owner):
    """The case begins with all well and the group on `owner`."""
    now = c.wait('all to be well', lambda: healthy_owner(c))
    if now != owner:
        c.cli(now, 'group', 'move', 'web', owner, '--wait')
        c.wait(f'the group to be on {owner}', lambda: healthy_owner(c) == owner)


class Case:
    """One set of cuts, from before them until all is well again. `wrong` has what was not as wanted."""

    def __init__(self, c, owner, steps, well=True):
        self.c, self.owner, self.steps, self.want = c, owner, steps, expected_outcome(owner, steps[-1])
        self.wrong, self.holder = [], owner
        self.limit_ms = c.budget_ms() + SLACK_MS
        if well:
            place_group(c, owner)
        self.watch = c.watch_anew()
        self.begin = self.watch.now()
        self.figures = f'{self.cut()}; {self.heal()}'
        both = self.watch.overlap_ms(self.begin, self.watch.now())
        self.expect(both == 0, f'two nodes answered for {both:.0f} ms')

    def expect(self, condition, what):
        if not condition:
            self.wrong.append(what)

    def check_uninterrupted(self, since, off, when):
        """The group is where it was, and was there all the time."""
        outage = self.watch.outage_ms(since, self.watch.now())
        moved = self.c.address_owners() != [self.holder]
        self.expect(not moved, f'needless move {when}, from {self.holder} to {" ".join(self.c.address_owners()) or "nowhere"}, '
                               f'{outage:.0f} ms without service')
        self.expect(moved or (self.c.address_removals() == off and outage < NOTICEABLE_OUTAGE_MS),
                    f'stopped and started again {when}, {outage:.0f} ms without service')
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
        self.expect(outage < self.limit_ms, f'late: taken over after {outage:.0f} ms, allowed are {self.limit_ms:.0f}')
        self.expect(self.c.address_removals() <= off + 1, f'moved {self.c.address_removals() - off} times')
        return f'on {new_owner} after {outage:.0f} ms' + (', fenced' if self.c.fenced(self.begin) else '')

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
            states = ', '.join(f'{n} {node_state(c, n, n)}' if c.status(n) else f'{n} off' for n in c.names)
            self.wrong.append(f'not whole within {REJOIN_TIMEOUT_S} s after healing: {states}')
            if self.holder:
                self.check_uninterrupted(since, off, 'after healing')
            return 'not whole'
        took = (self.watch.now() - since) / 1000
        time.sleep(QUIET_S)
        fenced = c.fenced(since)
        self.expect(not fenced, f'fenced after healing: {" ".join(sorted(fenced))}')
        text = f'whole after {took:.0f} ms'
        return f'{text}, {self.check_uninterrupted(since, off, "after healing")}' if self.holder else text

    def story(self):
        """What all nodes noted since the cuts, for who looks for the cause."""
        for node in self.c.names:
            if self.c.status(node):
                yield from (f'{node}: {json.dumps(e)}' for e in self.c.events(node) if e['origin'] == node)


# ---- scenarios ----

def run_cases(mode, names, firewall=False):
    """Cases in the same cluster, named without their mode. All are tried, also when one fails."""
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
    """A firewall keeps the owner from hearing the others, who hear it: served again as fast as after a cut."""
    report(run_cases('fence', ['n1:21+31', 'n3:13+23'], firewall=True))


def test_standby_that_cannot_receive_is_harmless():
    """Who runs no group becomes deaf, to one of the others first: nobody else notices."""
    report(run_cases('fence', ['n3:32,12', 'n3:31,21', 'n3:12+32'], firewall=True))


def test_group_stays_in_connected_majority():
    """One hears nobody, and another does not hear it. The owner and the third hear each other: the group stays."""
    report(run_cases('lease', ['n1:12+23+32', 'n1:12+32,23', 'n3:23+32,12', 'n3:32,12+23']))


def test_partitions_with_leases():
    """One case of each kind (make stress-partitions has all of them)."""
    report(run_cases('lease', ['n2:12', 'n3:23+32', 'n3:13+23', 'n1:12+13+21+31', 'n1:12+23+31', 'n2:12+13+21+23+31+32']))


def test_partitions_with_fencing():
    report(run_cases('fence', ['n2:12+21', 'n3:32', 'n3:13+32', 'n1:12+13', 'n2:12+21+23+32', 'n2:12+23+31']))


def flap_until_quarantined(c, node, witness, times=5):
    """Its cable is loose, until the others keep it out."""
    for _ in range(times):
        c.cut_links(isolating_cuts(node))
        c.wait(f'{node} to be out', lambda: node not in c.status(witness)['view']['members'])
        c.cut_links(())
        c.wait(f'{node} to be back or in quarantine', lambda: node in c.status(witness)['view']['members'] or
               node_state(c, witness, node) == 'quarantined')
    check(node_state(c, witness, node) == 'quarantined', f'{node} was lost {times} times and is not in quarantine')


@pytest.mark.parametrize('mode', MODES)
def test_quarantined_node_is_admitted_when_needed(mode):
    """n2 is in quarantine when it is needed: it is let in and takes the group over. Who comes back leaves it alone."""
    with make_cluster(mode, quarantine=True).up() as c:
        place_group(c, 'n1')
        w, off = c.watch_anew(), c.address_removals()
        since = w.now()
        flap_until_quarantined(c, 'n2', 'n1')
        check(c.address_owners() == ['n1'] and c.address_removals() == off, 'the owner is not concerned')
        check_single_owner(w, since, w.now())
        first = Case(c, 'n1', [isolating_cuts('n1')], well=False)
        check(not first.wrong, f'n1 cut off: {"; ".join(first.wrong)}')
        again = Case(c, first.holder, [isolating_cuts('n3')], well=False)
        check(not again.wrong, f'n3 cut off: {"; ".join(again.wrong)}')
        report(f'n1 cut off: {first.figures}')


@pytest.mark.parametrize('mode', MODES)
def test_random_partitions_keep_single_owner(mode, seconds=10):
    """Cuts that change faster than anybody can agree on, and quarantines: never two, and served as soon as it ends."""
    seed = int(os.environ.get('SEED') or 1)
    rng = random.Random(seed)
    with make_cluster(mode, quarantine=True).up() as c:
        place_group(c, 'n1')
        w = c.watch_anew()
        since, end = w.now(), time.monotonic() + seconds - QUIET_S
        while time.monotonic() < end:
            c.cut_links(rng.choice([frozenset(), *all_cut_sets()]))
            time.sleep(rng.uniform(0.02, 0.8))
        time.sleep(QUIET_S)  # a move that the last cut causes must not count as needless
        c.cut_links(())
        healed = w.now()
        owner = poll_until(lambda: serving_node(c), REJOIN_TIMEOUT_S)
        check(owner, f'seed {seed}: nobody serves {REJOIN_TIMEOUT_S} s after the last cut')
        took, off = (w.now() - healed) / 1000, c.address_removals()
        time.sleep(3 * QUIET_S)  # whoever comes back meanwhile leaves it alone
        check(c.address_owners() == [owner] and c.address_removals() == off, f'seed {seed}: a needless move from {owner}')
        both = w.overlap_ms(since, w.now())
        check(both == 0, f'seed {seed}: two nodes answered at once for {both} ms')
        report(f'served {took:.0f} ms after the last cut')


@pytest.fixture(scope='module')
def shared_clusters():
    """One running cluster for each mode, which the cases of the stress test reuse."""
    clusters = {}
    yield clusters
    for c in clusters.values():
        c.close()


@pytest.mark.stress
@pytest.mark.parametrize('name', os.environ.get('CASES', '').split() or [
    case_name(*case) for case in itertools.product(MODES, ('n1', 'n2', 'n3'), all_cut_sets())])
def test_every_partition(shared_clusters, name):
    """CASES names other cases, such as fence:n1:21+31. FIREWALL=1 cuts by the nodes' own rules."""
    mode, owner, steps = parse_case(name)
    c = shared_clusters.pop(mode, None) or make_cluster(mode, firewall=bool(os.environ.get('FIREWALL'))).up()
    case = Case(c, owner, steps)
    check(not case.wrong, '\n'.join([*case.wrong, *case.story()]) if case.wrong else '')
    report(case.figures)
    shared_clusters[mode] = c
