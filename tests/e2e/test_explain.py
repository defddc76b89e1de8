# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares the cause and outage that `explain` and the failover list report with what a client saw.

Random faults are injected into real daemons. `make soak T=explain` runs many of them.
"""
import collections
import os
import random
import time

import pytest

import test_link_loss
from lib import Cluster, Varlink, check, report, sh
from test_hostile import start_served_watch

pytestmark = pytest.mark.netns

# The tolerated difference between the reported and the observed outage: absolute and relative.
TOLERANCE_MS, TOLERANCE_RATIO = 50, 0.1
# The number of faults to inject into one cluster. It is limited because the nodes wait longer after
# each failure of a link before they trust that link again.
FAULTS_PER_CLUSTER = 12

# A fault: the functions that inject and repair it, and the text that the title of its failover
# report must contain.
Fault = collections.namedtuple('Fault', 'begin end words')
QUORUM_LOSS_S = 1.5  # seconds without quorum
LINK_BLINK_S = 0.2  # duration of a brief link outage, in seconds; less than link_timeout


def other_nodes(c, node):
    return [n for n in c.names if n != node]


def set_all_links(c, node, state):
    """Sets the state of all links of a node at once."""
    ports = ''.join(f'link set p{node}-{k} {state}\n' for k in range(c.links))
    sh('ip', '-n', c.ns('sw'), '-batch', '-', input=ports)


def set_client_link(c, node, state):
    """Sets the state of the node's link to the client. Heartbeats continue on a second link."""
    sh('ip', '-n', c.ns('sw'), 'link', 'set', f'p{node}-0', state)


def blink_client_link(c, owner):
    """Interrupts the client link too briefly to cause a failover."""
    port = f'ip -n {c.ns("sw")} link set p{owner}-0'
    # At normal priority, a scheduling delay could stretch the interruption beyond link_timeout.
    sh('chrt', '--fifo', '1', 'sh', '-ec', f'{port} down; sleep {LINK_BLINK_S}; {port} up')


def set_forwarding(c, node, state):
    """Sets the forwarding state of the node's switch ports. The node keeps its carrier."""
    ports = ''.join(f'link set dev p{node}-{k} state {state}\n' for k in range(c.links))
    sh('bridge', '-n', c.ns('sw'), '-batch', '-', input=ports)


def power_off(c, node):
    set_all_links(c, node, 'down')
    c.power_off(node)


def move_group(c, owner):
    c.cli(owner, 'group', 'move', 'web', other_nodes(c, owner)[0], '--wait')


def restart_group(c, owner):
    c.cli(owner, 'group', 'stop', 'web', '--wait')
    c.cli(owner, 'group', 'start', 'web', '--wait')


def stop_node(c, owner):
    c.cli(other_nodes(c, owner)[0], 'node', 'stop', owner, '--wait', '--yes')


def start_node(c, owner):
    c.cli(other_nodes(c, owner)[0], 'node', 'start', owner, '--wait')


def break_quorum(c, owner):
    """Disconnects all other nodes for a while. Clients can still reach the owner."""
    for n in other_nodes(c, owner):
        set_all_links(c, n, 'down')
    time.sleep(QUORUM_LOSS_S)


def restore_quorum(c, owner):
    for n in other_nodes(c, owner):
        set_all_links(c, n, 'up')


def do_nothing(*_):
    pass


FAULTS = {
    'power': Fault(power_off, lambda c, o: c.boot(o), 'was unreachable'),
    'cut': Fault(
        lambda c, o: set_all_links(c, o, 'down'),
        lambda c, o: set_all_links(c, o, 'up'),
        'was unreachable',
    ),
    'deaf': Fault(lambda c, o: c.deafen(o), lambda c, o: c.hear(o), 'was unreachable'),
    'blocked': Fault(
        lambda c, o: set_forwarding(c, o, 0),
        lambda c, o: set_forwarding(c, o, 3),
        'was unreachable',
    ),
    'cable': Fault(
        lambda c, o: set_client_link(c, o, 'down'),
        lambda c, o: set_client_link(c, o, 'up'),
        'clients could not reach it on that node',
    ),
    'blink': Fault(blink_client_link, do_nothing, 'clients could not reach group web on'),
    'frozen': Fault(lambda c, o: c.freeze(o), lambda c, o: c.thaw(o), 'did not respond'),
    'moved': Fault(move_group, do_nothing, 'by command'),
    'restarted': Fault(restart_group, do_nothing, 'was stopped for'),
    'stopped': Fault(stop_node, start_node, 'was stopped'),
    'quorum': Fault(break_quorum, restore_quorum, 'quorum was lost'),
}


SHORT_FAULTS = (
    'cut',
    'cable',
    'blink',
    'deaf',
    'frozen',
    'moved',
    'restarted',
    'stopped',
    'quorum',
)


def cluster():
    c = test_link_loss.make_link_cluster()
    c.heartbeat = [0, 1]
    c.extra = 'stall_timeout = "1s"; flap_limit = 8; flap_window = "5s";'
    return c


def call_method(c, node, method, **parameters):
    with Varlink(c.socket(node)) as agent:
        return agent.call(method, **parameters)['parameters']


def wait_steady_service(c, w):
    """Waits until all nodes are members and one serves without gaps. Returns that node."""
    for n in c.names:
        c.wait_members(n, c.names)
    c.wait(
        'each node to be able to serve it',
        lambda: (lambda g: g['status'] == 'Online' and not g['unmet_prerequisites'])(
            c.group(c.names[0], 'web')
        ),
    )

    def answers():
        seen = [t for t, source in w.replies(w.now() - 300000) if source[0] != '=']
        return len(seen) > 100 and max(b - a for a, b in zip(seen, seen[1:])) < 30000

    c.wait('a client to be served without a gap', answers)
    return c.wait_owner()


def are_events_replicated(c, node):
    """Returns whether the latest event of every node has been replicated to `node`."""
    known = [(e['origin'], e['boot_us']) for e in call_method(c, node, 'GetEvents')['events']]
    newest = [
        [
            e['boot_us']
            for e in call_method(c, n, 'GetEvents', limit=200)['events']
            if e['origin'] == n
        ][-1:]
        for n in c.daemons
    ]
    return all((n, at) in known for n, last in zip(c.daemons, newest) for at in last)


def measure_stop_ms(c, owner, since):
    """Returns how long the owner took to stop the group.

    A planned outage is reported from the beginning of the stop. The floating IP answers until the
    kernel removes it, which waits while any process of the machine changes a network interface.
    """
    events = call_method(c, owner, 'GetEvents', limit=200)['events']
    own = [e for e in events if e['origin'] == owner and e['boot_us'] >= since]
    began, ended = (
        next(e['boot_us'] for e in own if e['name'] == name)
        for name in ('group-stopping', 'group-offline')
    )
    return (ended - began) / 1000


def run_fault(c, w, name):
    """Injects and repairs one fault. Returns the owner, the bounds of the observed outage in ms,
    and the new entries of the failover list.
    """
    fault = FAULTS[name]
    owner = wait_steady_service(c, w)
    before = {
        (r['origin'], r['wall_us'], r['group'])
        for r in call_method(c, owner, 'GetFailovers')['failovers']
    }
    since = w.now()
    fault.begin(c, owner)
    if name not in ('quorum', 'blink', 'moved', 'restarted'):
        c.wait(
            'another node to serve',
            lambda: any(
                source in other_nodes(c, owner)
                for t, source in w.replies(w.now() - 100000)
                if source[0] != '='
            ),
        )
    time.sleep(0.3)
    until = w.now()
    if name == 'quorum':
        fault.end(c, owner)
        wait_steady_service(c, w)
        until = w.now()
    least, most = w.outage_span(since, until)
    if name in ('moved', 'restarted', 'stopped'):
        most += measure_stop_ms(c, owner, since)
    if name != 'quorum':
        fault.end(c, owner)
    wait_steady_service(c, w)
    c.wait('all to be known', lambda: are_events_replicated(c, other_nodes(c, owner)[0]))
    reported = [
        r
        for r in call_method(c, other_nodes(c, owner)[0], 'GetFailovers')['failovers']
        if (r['origin'], r['wall_us'], r['group']) not in before
    ]
    return owner, (least, most), reported


def compare_report(name, seen, told):
    """Returns the reported outage that is closest to the observed one, and an error text or ''."""
    words = FAULTS[name].words
    rows = [
        (r['outage_us'] / 1000 if r['outage_us'] is not None else None, r['title']) for r in told
    ]
    if not any(words in title for _, title in rows):
        return None, f'"{words}" is in none of {rows}'
    least, most = seen

    def wrong(ms):
        return max(least - ms, ms - most, 0)

    near = min(
        (ms for ms, title in rows if words in title and ms is not None), key=wrong, default=None
    )
    if near is not None and wrong(near) <= max(TOLERANCE_MS, most * TOLERANCE_RATIO):
        return near, ''
    return near, f'a client had no answer for {least:.0f} to {most:.0f} ms, told are {rows}'


def format_diagnosis(c, w, since, node, told):
    """Formats what the client and the cluster saw, in ms since the fault, for diagnosing a
    failure."""
    at = [t for t, source in w.replies(since) if source[0] != '=']
    last, first = max(zip([since, *at], at), key=lambda pair: pair[1] - pair[0])
    lines = [
        ((last - since) / 1000, 'client', 'last answer'),
        ((first - since) / 1000, 'client', 'answer again'),
    ]
    lines += [
        ((t - since) / 1000, 'client', f'stood still for {us / 1000:.0f} ms')
        for t, us in w.client_stalls()
        if t > since
    ]
    lines += [
        ((t - since) / 1000, 'client', f'an answer came late: {text}') for t, text in w.late(since)
    ]
    for source in c.names:
        at = [t for t, name in w.replies(since) if name == f'={source}']
        runs = [
            (a, b) for a, b in zip([since - 10**9, *at], [*at, since + 10**12]) if b - a > 30000
        ]
        lines += [
            ((b - since) / 1000, source, 'answers who asks it')
            for a, b in runs
            if b < since + 10**11
        ]
        lines += [
            ((a - since) / 1000, source, 'answered for the last time')
            for a, b in runs
            if a > since - 10**8
        ]
    for row in told:
        for step in call_method(c, node, 'Explain', number=row['number'])['steps']:
            lines.append(
                (
                    (step['event']['boot_us'] - since) / 1000,
                    step['origin'],
                    step['event']['message'],
                )
            )
    return ''.join(f'    {ms:8.1f}  {source:6} {what}\n' for ms, source, what in sorted(set(lines)))


def check_fault_reports(c, w, names):
    """Injects the faults in sequence, and returns a list of the wrong reports."""
    wrong = []
    for name in names:
        since = w.now()
        owner, seen, reported = run_fault(c, w, name)
        ms, errmsg = compare_report(name, seen, reported)
        if os.environ.get('FAULTS') or errmsg:
            print(
                f'witness: {name:10} {seen[0]:6.0f} to {seen[1]:6.0f} ms, told {ms or 0:6.0f} ms  '
                f'{errmsg}',
                flush=True,
            )
        if errmsg:
            print(format_diagnosis(c, w, since, other_nodes(c, owner)[0], reported), flush=True)
        wrong += [f'{name}: {errmsg}'] if errmsg else []
    return wrong


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_timeline_matches_client():
    """Injects each short fault once, in random order. Set FAULTS=300 for a long run."""
    rng = random.Random(int(os.environ.get('SEED') or 1))
    names = rng.sample(SHORT_FAULTS, len(SHORT_FAULTS))
    if os.environ.get('FAULTS'):
        names = [rng.choice(list(FAULTS)) for _ in range(int(os.environ['FAULTS']))]
    wrong = []
    for i in range(0, len(names), FAULTS_PER_CLUSTER):
        with cluster().up() as c:
            c.wait_group('n1', 'web')
            wrong += check_fault_reports(
                c, start_served_watch(c), names[i : i + FAULTS_PER_CLUSTER]
            )
    check(
        not wrong,
        f'{len(wrong)} of {len(names)} are not told as a client saw them: {"; ".join(wrong)}',
    )
    report(f'{len(names)} faults, each told by its cause and with the time that a client saw')


@pytest.mark.slow
def test_power_cut_of_all_nodes_has_no_duration(cluster):
    c = cluster
    c.wait_stable()
    owner = c.wait_owner()
    for action in c.freeze, c.power_off:
        for n in c.names:
            action(n)
    for n in c.names:
        c.boot(n)
    c.wait_stable()
    c.wait('all to be known', lambda: are_events_replicated(c, owner))
    (row,) = call_method(c, owner, 'GetFailovers')['failovers']
    assert row['took_us'] is row['outage_us'] is None and row['start_unknown']
    assert not row['planned']
    for options in (), ('--list',):
        text = c.cli(owner, 'explain', *options).stdout
        assert 'before ' in text and 'unknown' in text
        report(text)


def test_returning_node_causes_one_event(three_node_cluster):
    """The return of a gracefully stopped node causes exactly one notable event on the other
    nodes."""
    c = three_node_cluster
    c.wait_stable()
    c.cli('n1', 'node', 'stop', 'n3', '--wait', '--yes')
    c.wait_members('n1', ['n1', 'n2'])
    # The coordinator logs this last event of the stop after the new view is installed (N3).
    c.wait('n3 to be confirmed down', lambda: c.events('n1', 'takeover-safe'))
    before = c.events('n1')[-1]['number']
    c.cli('n1', 'node', 'start', 'n3', '--wait')
    c.wait_stable()
    notable = [
        e
        for e in c.events('n1')
        if e['number'] > before and e['origin'] == 'n1' and e['severity'] != 'info'
    ]
    notable = [e['message'] for e in notable if not e['name'].startswith('request-')]
    check(len(notable) == 1 and notable[0].startswith('n3 has joined the cluster'), f'{notable}')
    report(notable[0])


# ---- The first line of the status ----


def first_line(c, node):
    result = c.cli(node, 'status', check=False)
    return result.returncode, result.stdout.partition('\n')[0]


@pytest.mark.root
@pytest.mark.slow
def test_unknown_is_not_online(use_cluster):
    """One of three nodes is stopped and another hangs. The third must not report the groups of the
    hung node as online.
    """
    c = Cluster(extra='stall_timeout = "1s";')
    fip = '{{ type = "fip"; name = "ip{0}"; address = "10.90.0.{1}/24"; }}'
    rows = [
        f'{{ name = "g{i}"; nodes = [ "n{i}", "n{i % 3 + 1}", "n{(i + 1) % 3 + 1}" ]; resources = '
        f'( {fip.format(i, 199 + i)} ); }}'
        for i in (1, 2, 3)
    ]
    c.groups = f'( {", ".join(rows)} )'
    use_cluster(c.up())
    for i in (1, 2, 3):
        c.wait_group('n3', f'g{i}', current=[f'n{i}'])
    c.cli('n3', 'node', 'stop', 'n1', '--yes', '--wait')
    c.wait_group('n3', 'g1', current=['n2', 'n3'])
    for n in ('n2', 'n3'):
        c.wait_members(n, ['n2', 'n3'])
    code, line = first_line(c, 'n3')
    check(
        code == 1 and 'maintenance: all groups are online' in line,
        f'after a planned stop: exit {code}, {line}',
    )
    on = {g['name']: g['current'] for g in c.status('n3')['groups']}
    c.freeze('n2')
    lost = [g for g, n in on.items() if n == 'n2']
    c.wait('it to be said', lambda: 'unknown state' in first_line(c, 'n3')[1])
    code, line = first_line(c, 'n3')
    words = f'down: {len(lost)} of 3 groups {"are" if len(lost) > 1 else "is"} in an unknown state'
    check(code == 2 and line.startswith(words), f'exit {code}, {line}')
    rows = {g['name']: (g['service'], g['served'], g['status']) for g in c.status('n3')['groups']}
    check(
        all(
            rows[g] == (('unknown', False, 'Unknown') if g in lost else ('online', True, 'Online'))
            for g in on
        ),
        f'{rows}',
    )
    for g, n in on.items():
        c.wait(
            f'{g} to be as it is said',
            lambda g=g, n=n: (
                c.run_in(
                    'c', 'ping', '-c1', '-W1', f'10.90.0.{199 + int(g[1])}', check=False
                ).returncode
                == 0
            )
            == (n != 'n2'),
        )
    c.thaw('n2')
    c.wait('all to be well', lambda: first_line(c, 'n3')[0] == 1)
    report(words)


@pytest.mark.root
@pytest.mark.slow
def test_stop_is_reported(cluster):
    """If a group or a resource is stopped by command, the first line of the status reports
    "maintenance".
    """
    c = cluster
    c.wait_stable()
    c.wait('all to be well', lambda: first_line(c, 'n1')[0] == 0)
    for stop, start in (
        (['resource', 'stop', 'fip1'], ['resource', 'start', 'app']),
        (['group', 'stop', 'web'], ['group', 'start', 'web']),
    ):
        c.cli('n1', *stop, '--wait')
        c.wait(
            'all nodes to say it',
            lambda: all(
                first_line(c, n)
                == (1, 'maintenance: 1 of 1 group is stopped by command (nodes 3 of 3)')
                for n in c.daemons
            ),
        )
        c.cli('n1', *start, '--wait')
        c.wait('all to be well', lambda: first_line(c, 'n1')[0] == 0)
