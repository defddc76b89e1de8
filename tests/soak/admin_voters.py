# SPDX-License-Identifier: GPL-3.0-or-later
"""Steps that leave a single node running, and blackouts (docs/design/voters.md).

Most of these steps end while the other nodes are still absent, so that the generator can mix in
routine work on the last node.
"""
import contextlib
import itertools
import types

from admin_oracles import POSSIBLE, Violation
from admin_predictions import power_on_all
from admin_rigs import HOSTS
from admin_steps import (
    HOST,
    action,
    cut_power,
    groups_at_rest,
    kill_daemon,
    run_until_rebooted,
    shut_down_node,
    stop_node,
)

FORCE = 'cluster force-quorum --i-checked-that-they-are-off'
# Seconds for which nodes without a quorum are watched. A cluster starts in less.
WATCH_TIME = 4
ORDERS = [''.join(order) for order in itertools.permutations('123')]


def other_nodes(s, node):
    return [other for other in s.rig.names if other != node]


def find_last_node(s):
    return next(node for node in s.rig.names if node not in s.notes.absent_nodes())


def are_absent_nodes_off(s):
    return not any(map(s.rig.has_power, s.notes.absent_nodes()))


def can_serve_alone(s, node):
    """The voters are only reduced to keep a group running (V13)."""
    notes = s.notes
    return not s.edit and node in notes.usable_hosts() and any(map(notes.must_run, notes.groups))


def groups_at_rest_on(s, node):
    return [group for group in groups_at_rest(s) if s.notes.owners[group] == node]


def has_quorum(s, node):
    return (s.rig.status(node) or {}).get('quorate')


def expect_no_quorum(s, nodes):
    """Waits until the nodes say so, and checks that they then start nothing."""
    nodes = [node for node in nodes if node in s.rig.daemons]

    def lack_voters():
        verdicts = [(s.rig.status(node) or {}).get('verdict', {}) for node in nodes]
        return all(
            any(p['code'] == 'voters-absent' for p in verdict.get('problems', ()))
            for verdict in verdicts
        )

    s.wait(f'{", ".join(nodes)} to report the absent voters', lack_voters, oracle='false-quorum')
    if s.wait_up_to(WATCH_TIME, lambda: any(has_quorum(s, node) for node in nodes)):
        raise Violation('false-quorum', f'{", ".join(nodes)} must wait for another node')
    s.counts['nodes that have waited for an absent voter'] += len(nodes)


def force_quorum(s, node):
    """The command is refused until the node has listened for its peers."""

    def try_again():
        return has_quorum(s, node) or s.holdfast(FORCE, node)

    if not s.holdfast(FORCE, node):
        s.wait(f'{node} to accept a forced quorum', try_again, oracle='refused')
    s.notes.is_forced = True
    s.counts['forced quorums'] += 1


def cut_all_power(s):
    s.note('cuts the power of all nodes')
    for node in s.rig.names:
        s.rig.die(node)
    s.doubt('stopped')
    s.notes.outage = s.notes.second_outage = None
    s.notes.is_forced = False


# ---- Departures ----


def may_shrink(s, p):
    """A watchdog would end the outage of a node that hangs or is cut off. No command may stop a
    node whose group is in maintenance mode (O8)."""
    outage = s.notes.outage
    if p.by != 'systemctl' and any(map(s.notes.maintenance, s.notes.groups)):
        return False
    if outage and (not outage.holds() or s.rig.has_watchdog and not are_absent_nodes_off(s)):
        return False
    return len(s.rig.names) == 3 and not s.notes.second_outage and can_serve_alone(s, p.node)


@action(
    'voters',
    14,
    may_shrink,
    on=HOST,
    first=('peer', 'witness', 'witness'),
    lost=('power', 'power', 'systemctl'),
    by=('systemctl', 'systemctl', 'holdfast', 'stop'),
    returns=('first', 'second'),
)
def shrink_to_one_node(s, p):
    """Takes a node out of service unless one is out already. The other one then leaves cleanly."""
    notes, others = s.notes, other_nodes(s, p.node)
    if not notes.outage:
        first = types.SimpleNamespace(node=others[p.first == 'witness'], by=p.lost)
        (cut_power if p.lost == 'power' else shut_down_node)(s, first)
        s.settle()
    second = types.SimpleNamespace(node=next(n for n in others if n != notes.outage.node), by=p.by)
    with s.undisturbed(groups_at_rest_on(s, p.node)):
        (stop_node if p.by == 'stop' else shut_down_node)(s, second)
        if not notes.second_outage:
            raise Violation('refused', f'{second.node} may not leave')
    if p.returns == 'first':
        notes.outage, notes.second_outage = notes.second_outage, notes.outage
    s.counts['clusters that have shrunk to one node'] += 1


def is_alone(s, _):
    return len(s.notes.absent_nodes()) == len(s.rig.names) - 1 and not s.edit


def is_last_voter(s, p):
    return is_alone(s, p) and (s.notes.second_outage or s.rig.is_manual) and are_absent_nodes_off(s)


@action('voters', 25, is_last_voter, by=('reboot', 'power', 'daemon', 'upgrade'))
def restart_last_node(s, p):
    p.node = find_last_node(s)
    if p.by == 'upgrade':
        with s.undisturbed(groups_at_rest(s)):
            s.shell(p.node, 'holdfastd --hand-over')
        return
    s.doubt('stopped')
    if p.by == 'daemon':
        kill_daemon(s, p)
    elif p.by == 'reboot':
        run_until_rebooted(s, [p.node], lambda: s.shell(p.node, 'systemctl reboot'))
    else:
        s.rig.die(p.node)
    s.power_on(p.node)
    if s.rig.is_manual and not s.notes.outage.is_planned:
        if p.by != 'daemon':  # A hot restart may keep the quorum.
            expect_no_quorum(s, [p.node])
        force_quorum(s, p.node)


# ---- Returns ----


def have_left_cleanly(s, p):
    return is_last_voter(s, p) and s.notes.second_outage and not s.notes.is_forced


@contextlib.contextmanager
def returning(s):
    yield s.notes.absent_nodes()
    s.notes.outage = s.notes.second_outage = None
    s.notes.is_forced = False


@action('voters', 10, lambda s, p: s.notes.second_outage and are_absent_nodes_off(s))
def return_together(s, _):
    with s.undisturbed(groups_at_rest(s)), returning(s):
        power_on_all(s)


@action(
    'voters',
    25,
    lambda s, p: have_left_cleanly(s, p) and s.rig.heartbeat_link,
    erased=(None, 0, 1),
)
def return_without_contact(s, p):
    """The other two nodes boot and reach only each other. One of them may have lost its state."""
    last = find_last_node(s)
    with s.undisturbed(groups_at_rest(s)), returning(s) as nodes:
        if hasattr(p, 'erased'):
            s.erase_state(nodes[int(p.erased)])
        reconnect = s.rig.drop_frames([last], ('iifname', 'oifname'), (s.rig.heartbeat_link,))
        power_on_all(s)
        expect_no_quorum(s, nodes)
        reconnect()


@action('voters', 25, have_left_cleanly, then=('return', 'force', 'force'))
def lose_last_node(s, p):
    """The other two nodes boot. They wait for the last one, unless a stale host is forced."""
    notes, last, nodes = s.notes, find_last_node(s), s.notes.absent_nodes()
    remembered = [setting for outage in notes.outages() for setting in outage.settings]
    cut_all_power(s)
    for node in nodes:
        s.power_on(node)
    expect_no_quorum(s, nodes)
    if p.then == 'return':
        s.power_on(last)
        return
    notes.settings = dict.fromkeys([*remembered, *notes.settings], POSSIBLE)
    s.begin_power_outage(last)
    force_quorum(s, next(node for node in nodes if node in HOSTS))


# ---- Blackouts ----


def may_black_out(s, _):
    """The nodes that were confirmed off must not boot before the forced node."""
    return not (s.edit or s.notes.is_forced) and are_absent_nodes_off(s)


@action('voters', 3, may_black_out, order=ORDERS, gap=(0, 0, 1, 3))
def black_out(s, p):
    cut_all_power(s)
    for node in (f'n{digit}' for digit in p.order):
        if node in s.rig.names:
            s.rig.power_on(node)
            s.pause(float(p.gap))
    power_on_all(s)


def may_boot_alone(s, p):
    """The tie-breakers have rules of their own for a single node (A13, X11)."""
    has_no_tie_breaker = len(s.rig.names) == 3 or s.rig.is_manual
    is_member = p.node in HOSTS and p.node not in s.notes.absent_nodes()
    return has_no_tie_breaker and is_member and may_black_out(s, p) and not is_alone(s, p)


@action('voters', 6, may_boot_alone, on=HOST, returns=('first', 'second'))
def boot_alone(s, p):
    """After a blackout, only one host boots, and the administrator forces its quorum."""
    cut_all_power(s)
    for node in other_nodes(s, p.node)[:: 1 if p.returns == 'second' else -1]:
        s.begin_power_outage(node)
    s.power_on(p.node)
    expect_no_quorum(s, [p.node])
    force_quorum(s, p.node)
    s.notes.outage.is_symmetric = False


def has_lost_voter(s, _):
    outage = s.notes.outage
    return s.rig.is_manual and outage and outage.is_symmetric and are_absent_nodes_off(s)


@action('undo', 140, lambda s, p: has_lost_voter(s, p) and not s.edit)
def replace_owner(s, _):
    force_quorum(s, find_last_node(s))
    s.notes.outage.is_symmetric = False
