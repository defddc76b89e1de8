# SPDX-License-Identifier: GPL-3.0-or-later
"""What `explain` and the list of failovers tell, beside a client who was there: which fault it was, and how long it had no
answer. Faults by chance, on real agents; `make stress-explain` runs many."""
import collections
import os
import random
import time

import pytest

import test_link_loss
from lib import Cluster, Varlink, check, report, sh
from test_hostile import watched

pytestmark = pytest.mark.netns

LATE_MS, WRONG = 50, 0.1  # what may be between the two times
FEW = 12  # faults for one cluster: a link that is lost again and again is trusted later each time

# How it is made, how it ends, and words for it, one of which the title has; None: nobody ever told the cluster that clients were cut off
Fault = collections.namedtuple('Fault', 'begin end words')
LASTING = 1.5  # seconds without a quorum
BLINK = 0.2  # and without a link: less than link_timeout


def others(c, node):
    return [n for n in c.names if n != node]


def links(c, node, state):
    """All its cables at one instant."""
    ports = ''.join(f'link set p{node}-{k} {state}\n' for k in range(c.links))
    sh('ip', '-n', c.ns('sw'), '-batch', '-', input=ports)


def cable(c, node, state):
    """That of the clients; heartbeats have another one."""
    sh('ip', '-n', c.ns('sw'), 'link', 'set', f'p{node}-0', state)


def blink(c, owner):
    """For a moment that moves nothing."""
    port = f'ip -n {c.ns("sw")} link set p{owner}-0'
    # At normal priority, a scheduling delay could stretch the interruption beyond link_timeout.
    sh('chrt', '--fifo', '1', 'sh', '-ec', f'{port} down; sleep {BLINK}; {port} up')


def forward(c, node, state):
    """What the switch does with its frames; the node keeps its carrier."""
    ports = ''.join(f'link set dev p{node}-{k} state {state}\n' for k in range(c.links))
    sh('bridge', '-n', c.ns('sw'), '-batch', '-', input=ports)


def power_off(c, node):
    links(c, node, 'down')
    c.power_off(node)


def move(c, owner):
    c.cli(owner, 'group', 'move', 'web', others(c, owner)[0], '--wait')


def restart(c, owner):
    c.cli(owner, 'group', 'stop', 'web', '--wait')
    c.cli(owner, 'group', 'start', 'web', '--wait')


def leave(c, owner):
    c.cli(others(c, owner)[0], 'server', 'stop', owner, '--wait', '--yes')


def come_back(c, owner):
    c.cli(others(c, owner)[0], 'server', 'start', owner, '--wait')


def no_quorum(c, owner):
    """All others are gone for a while. Clients still reach the owner."""
    for n in others(c, owner):
        links(c, n, 'down')
    time.sleep(LASTING)


def quorum(c, owner):
    for n in others(c, owner):
        links(c, n, 'up')


def nothing(*_):
    pass


FAULTS = {
    'power': Fault(power_off, lambda c, o: c.boot(o), 'was unreachable'),
    'cut': Fault(lambda c, o: links(c, o, 'down'), lambda c, o: links(c, o, 'up'), 'was unreachable'),
    'deaf': Fault(lambda c, o: c.deafen(o), lambda c, o: c.hear(o), 'was unreachable'),
    'blocked': Fault(lambda c, o: forward(c, o, 0), lambda c, o: forward(c, o, 3), 'was unreachable'),
    'cable': Fault(lambda c, o: cable(c, o, 'down'), lambda c, o: cable(c, o, 'up'), 'clients could not reach it there'),
    'blink': Fault(blink, nothing, 'clients could not reach group web on'),
    'frozen': Fault(lambda c, o: c.freeze(o), lambda c, o: c.thaw(o), 'did not respond'),
    'moved': Fault(move, nothing, 'by command'),
    'restarted': Fault(restart, nothing, 'by command'),
    'stopped': Fault(leave, come_back, 'was stopped'),
    'quorum': Fault(no_quorum, quorum, 'quorum was lost'),
}


SHORT = ('cut', 'cable', 'blink', 'deaf', 'frozen', 'moved', 'restarted', 'stopped', 'quorum')


def cluster():
    c = test_link_loss.cluster()
    c.heartbeat = [0, 1]
    c.extra = 'stall_timeout = "1s"; flap_limit = 8; flap_window = "5s";'
    return c


def ask(c, node, method, **parameters):
    with Varlink(c.socket(node)) as agent:
        return agent.call(method, **parameters)['parameters']


def settled(c, w):
    """One node alone answers, without a gap, and all are members."""
    for n in c.names:
        c.wait_members(n, c.names)
    c.wait('each node to be able to serve it', lambda: (lambda g: g['status'] == 'Online' and not g['obstacles'])(c.group(c.names[0], 'web')))

    def answers():
        seen = [t for t, who in w.replies(w.now() - 300000) if who[0] != '=']
        return len(seen) > 100 and max(b - a for a, b in zip(seen, seen[1:])) < 30000
    c.wait('a client to be served without a gap', answers)
    return c.wait_owner()


def spread(c, node):
    """Whether this node has the last word of each: copies of events are under way for a moment."""
    known = [(e['origin'], e['boot_us']) for e in ask(c, node, 'GetEvents')['events']]
    newest = [[e['boot_us'] for e in ask(c, n, 'GetEvents', limit=200)['events'] if e['origin'] == n][-1:] for n in c.names]
    return all((n, at) in known for n, last in zip(c.names, newest) for at in last)


def try_one(c, w, name):
    """Returns what a client saw in ms, from and to, and the rows that the cluster tells of it."""
    fault = FAULTS[name]
    owner = settled(c, w)
    before = {(r['origin'], r['wall_us'], r['group']) for r in ask(c, owner, 'GetFailovers')['failovers']}
    since = w.now()
    fault.begin(c, owner)
    if name not in ('quorum', 'blink', 'moved', 'restarted'):
        c.wait('another node to serve', lambda: any(
            who in others(c, owner) for t, who in w.replies(w.now() - 100000) if who[0] != '='))
    time.sleep(0.3)
    until = w.now()
    if name == 'quorum':
        fault.end(c, owner)
        settled(c, w)
        until = w.now()
    seen = w.outage_span(since, until)
    if name != 'quorum':
        fault.end(c, owner)
    settled(c, w)
    c.wait('all to be known', lambda: spread(c, others(c, owner)[0]))
    told = [r for r in ask(c, others(c, owner)[0], 'GetFailovers')['failovers']
            if (r['origin'], r['wall_us'], r['group']) not in before]
    return owner, seen, told


def is_told(name, seen, told):
    """Of the rows that are this fault the time that is nearest to the client's, and what is wrong, if anything is."""
    words = FAULTS[name].words
    rows = [(r['outage_us'] / 1000 if r['outage_us'] is not None else None, r['title']) for r in told]
    if not any(words in title for _, title in rows):
        return None, f'"{words}" is in none of {rows}'
    least, most = seen

    def wrong(ms):
        return max(least - ms, ms - most, 0)
    near = min((ms for ms, title in rows if words in title and ms is not None), key=wrong, default=None)
    if near is not None and wrong(near) <= max(LATE_MS, most * WRONG):
        return near, ''
    return near, f'a client had no answer for {least:.0f} to {most:.0f} ms, told are {rows}'


def account(c, w, since, node, told):
    """For who looks for the reason of a wrong story: what the client and the cluster saw, in ms after the fault."""
    at = [t for t, who in w.replies(since) if who[0] != '=']
    last, first = max(zip([since, *at], at), key=lambda pair: pair[1] - pair[0])
    lines = [((last - since) / 1000, 'client', 'last answer'), ((first - since) / 1000, 'client', 'answer again')]
    lines += [((t - since) / 1000, 'client', f'stood still for {us / 1000:.0f} ms') for t, us in w.stood_still() if t > since]
    lines += [((t - since) / 1000, 'client', f'an answer came late: {text}') for t, text in w.late(since)]
    for who in c.names:
        at = [t for t, name in w.replies(since) if name == f'={who}']
        runs = [(a, b) for a, b in zip([since - 10**9, *at], [*at, since + 10**12]) if b - a > 30000]
        lines += [((b - since) / 1000, who, 'answers who asks it') for a, b in runs if b < since + 10**11]
        lines += [((a - since) / 1000, who, 'answered for the last time') for a, b in runs if a > since - 10**8]
    for row in told:
        for step in ask(c, node, 'Explain', number=row['number'])['steps']:
            lines.append(((step['event']['boot_us'] - since) / 1000, step['origin'], step['event']['message']))
    return ''.join(f'    {ms:8.1f}  {who:6} {what}\n' for ms, who, what in sorted(set(lines)))


def judge(c, w, names):
    """Makes these faults one after the other. Returns the wrong stories."""
    wrong = []
    for name in names:
        since = w.now()
        owner, seen, told = try_one(c, w, name)
        ms, why = is_told(name, seen, told)
        if os.environ.get('FAULTS') or why:
            print(f'witness: {name:10} {seen[0]:6.0f} to {seen[1]:6.0f} ms, told {ms or 0:6.0f} ms  {why}', flush=True)
        if why:
            print(account(c, w, since, others(c, owner)[0], told), flush=True)
        wrong += [f'{name}: {why}'] if why else []
    return wrong


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_timeline_matches_client():
    """A short run: each kind of fault that takes no minutes, in an order by chance. FAULTS=300 is a long one."""
    chance = random.Random(int(os.environ.get('SEED') or 1))
    names = chance.sample(SHORT, len(SHORT))
    if os.environ.get('FAULTS'):
        names = [chance.choice(list(FAULTS)) for _ in range(int(os.environ['FAULTS']))]
    wrong = []
    for i in range(0, len(names), FEW):
        with cluster().up() as c:
            c.wait_group('n1', 'web')
            wrong += judge(c, watched(c), names[i:i + FEW])
    check(not wrong, f'{len(wrong)} of {len(names)} are not told as a client saw them: {"; ".join(wrong)}')
    report(f'{len(names)} faults, each told by its cause and with the time that a client saw')


def test_node_returned(cluster):
    """A node that stopped cleanly comes back: that is one event to the others, and none that says the contrary."""
    c = cluster
    c.wait_stable()
    c.cli('n1', 'server', 'stop', 'n3', '--wait', '--yes')
    c.wait_members('n1', ['n1', 'n2'])
    before = c.events('n1')[-1]['number']
    c.cli('n1', 'server', 'start', 'n3', '--wait')
    c.wait_stable()
    told = [e for e in c.events('n1') if e['number'] > before and e['origin'] == 'n1' and e['severity'] != 'info']
    told = [e['message'] for e in told if not e['name'].startswith('request-')]
    check(len(told) == 1 and told[0].startswith('n3 has joined the cluster'), f'{told}')
    report(told[0])


# ---- the first line ----

def first_line(c, node):
    said = c.cli(node, 'status', check=False)
    return said.returncode, said.stdout.partition('\n')[0]


@pytest.mark.root
@pytest.mark.slow
def test_unknown_is_not_online(use_cluster):
    """One of three nodes is stopped, another one hangs: the third one cannot know that the groups there are served, and they are not."""
    c = Cluster(extra='stall_timeout = "1s";')
    fip = '{{ type = "fip"; name = "ip{0}"; address = "10.90.0.{1}/24"; }}'
    rows = [f'{{ name = "g{i}"; nodes = [ "n{i}", "n{i % 3 + 1}", "n{(i + 1) % 3 + 1}" ]; resources = ( {fip.format(i, 199 + i)} ); }}'
            for i in (1, 2, 3)]
    c.groups = f'( {", ".join(rows)} )'
    use_cluster(c.up())
    for i in (1, 2, 3):
        c.wait_group('n3', f'g{i}', current=[f'n{i}'])
    c.cli('n3', 'server', 'stop', 'n1', '--yes', '--wait')
    c.wait_group('n3', 'g1', current=['n2', 'n3'])
    code, line = first_line(c, 'n3')
    check(code == 3 and 'all groups are online' in line, f'after a planned stop: exit {code}, {line}')
    on = {g['name']: g['current'] for g in c.status('n3')['groups']}
    c.freeze('n2')
    lost = [g for g, n in on.items() if n == 'n2']
    c.wait('it to be said', lambda: 'not answer' in first_line(c, 'n3')[1])
    code, line = first_line(c, 'n3')
    words = f'down: {len(lost)} of 3 groups {"do" if len(lost) > 1 else "does"} not answer'
    check(code == 2 and line.startswith(words), f'exit {code}, {line}')
    rows = {g['name']: (g['service'], g['served'], g['status']) for g in c.status('n3')['groups']}
    check(all(rows[g] == (('unknown', False, 'Unknown') if g in lost else ('online', True, 'Online')) for g in on), f'{rows}')
    for g, n in on.items():
        c.wait(f'{g} to be as it is said', lambda g=g, n=n: (c.run_in(
            'c', 'ping', '-c1', '-W1', f'10.90.0.{199 + int(g[1])}', check=False).returncode == 0) == (n != 'n2'))
    c.thaw('n2')
    c.wait('all to be well', lambda: first_line(c, 'n3')[0] == 3)
    report(words)


@pytest.mark.root
@pytest.mark.slow
def test_stop_is_reported(cluster):
    """A group, all of its resources, or one of them is stopped by command: that is not healthy, and the first line says so."""
    c = cluster
    c.wait_stable()
    c.wait('all to be well', lambda: first_line(c, 'n1')[0] == 0)
    for stop, start in ((['resource', 'stop', 'fip1'], ['resource', 'start', 'fip1']), (['group', 'stop', 'web'], ['group', 'start', 'web'])):
        c.cli('n1', *stop, '--wait')
        c.wait('all nodes to say it', lambda: all(first_line(c, n) == (
            1, 'degraded: 1 of 1 group is stopped by command (nodes 3 of 3)') for n in c.names))
        c.cli('n1', *start, '--wait')
        c.wait('all to be well', lambda: first_line(c, 'n1')[0] == 0)
