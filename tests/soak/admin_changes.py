# SPDX-License-Identifier: GPL-3.0-or-later
"""Steps that change a configuration key or the node list while a node fails, and then undo that.

Their oracle is `all-or-nothing`: in the end, all nodes use the old configuration or all use the new
one, as the command has reported, and have it in their files.
"""
import contextlib
import signal
import threading

from admin_keys import KEYS, add_spares, set_key
from admin_oracles import Violation
from admin_rigs import HOSTS
from admin_steps import FENCE_TIMEOUT, HOST, WAIT, action, any_node
from machines import CONFIG

DELAYS = (0.05, 0.1, 0.2, 0.4, 0.8, 1.5)
FAULTS = [None] * 6 + [f'{how}@{delay}' for how in ('power', 'daemon') for delay in DELAYS]
KEY_FAULTS = FAULTS + ['absent'] * 4
APPLY = 'config apply --yes --stop-groups new.conf'
RESERVATION_LIMIT = 20  # seconds for which the client on a dead node keeps its reservation (C1)


def is_idle(s, _):
    return not (s.notes.settings or s.notes.outage or s.edit)


@contextlib.contextmanager
def failing(s, node, fault):
    """Injects the fault during the enclosed commands, or else just after them, and repairs it."""
    how, _, delay = (fault or '').partition('@')
    ended = threading.Event()

    def inject():
        ended.wait(float(delay))
        s.note(f'injects {how} on {node}')
        if how == 'daemon':
            s.rig.send_signal(s.rig.find_daemon(node), signal.SIGKILL)
            return
        s.rig.die(node)
        if not ended.wait(FENCE_TIMEOUT):  # The command may be waiting for the node.
            s.rig.power_on(node)

    thread = threading.Thread(target=inject if delay else None)
    if how == 'absent':
        s.note(f'cuts the power of {node}')
        s.rig.die(node)
        s.pause(2)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
    s.power_on(node, FENCE_TIMEOUT * s.rig.has_fencing)


def find_disagreement(s, nodes):
    """Returns why the nodes are not one cluster with one configuration, or None."""
    daemons = [node for node in nodes if node in s.rig.daemons]
    statuses = [s.rig.status(node) for node in daemons]
    if not all(status and status['view'] for status in statuses):
        return 'a node has no view'
    if len({status['config_hash'] for status in statuses}) > 1:
        return 'the nodes use different configurations'
    if any(len(status['view']['members']) < len(nodes) for status in statuses):
        return 'a node is no member'
    if len({s.read_file(node, CONFIG) for node in daemons}) > 1:
        return 'the nodes have different files'
    return None


def wait_for_agreement(s, nodes, texts=None):
    """Waits until the nodes have agreed for a moment, on one of the texts if these are given."""
    found = []

    def agree():
        found.append(find_disagreement(s, nodes))
        if not found[-1] and texts and s.read_file(nodes[0], CONFIG) not in texts:
            found[-1] = 'the configuration is not the one that the command has reported'
        return found[-10:] == [None] * 10

    try:
        s.wait('the nodes to agree', agree)
    except Violation as violation:
        if violation.oracle != 'stuck':
            raise
        raise Violation('all-or-nothing', next(filter(None, reversed(found)))) from None


def apply_text(s, text, node='n1', fault=None):
    """Applies a configuration, in a stopped cluster if necessary, and returns the outcome."""
    console = s.console(avoid=node if fault == 'absent' else None)
    before, start = s.read_file(console, CONFIG), len(s.timeline)

    def said(words):
        return any(words in line for _, line in s.timeline[start:])

    s.rig.path(console, '/root/new.conf').write_text(text)
    with failing(s, node, fault):
        succeeded = s.holdfast(APPLY, console)
    if not fault and said("another 'config apply' is in progress"):
        s.pause(RESERVATION_LIMIT)
        start = len(s.timeline)
        succeeded = s.holdfast(APPLY, console)
    if said('while the cluster is running'):
        wait_for_agreement(s, s.rig.names, [before])
        s.holdfast(f'cluster stop --yes {WAIT}', console)
        succeeded = s.holdfast(APPLY, console)
        if not succeeded:
            s.holdfast(f'cluster start {WAIT}', console)
    if succeeded:
        outcome, texts = ('no change', [before]) if said('nothing to') else ('applied', [text])
    elif not fault or said('nothing was changed'):
        outcome, texts = 'refused', [before]
    else:
        outcome, texts = 'interrupted', [before, text]
    # A node rewrites the text if it keeps a local setting.
    wait_for_agreement(s, s.rig.names, None if said('does not add or change agent.') else texts)
    return outcome


def has_object(s, p):
    return is_idle(s, p) and set_key(add_spares(s.applied_config(), p.key), p.key)


@action('node', 12, has_object, key=list(KEYS), via=HOST, on=any_node, fault=KEY_FAULTS)
def change_key(s, p):
    original = s.applied_config()
    base = add_spares(original, p.key)
    if base != original:
        apply_text(s, base)
    outcome = apply_text(s, set_key(base, p.key), p.node, getattr(p, 'fault', None))
    s.counts[f'changes of a key: {outcome}'] += 1
    if apply_text(s, original) == 'refused':
        raise Violation('refused', f'the change of {p.key} cannot be undone')


@action('node', 2, is_idle, via=HOST, on=any_node, fault=KEY_FAULTS)
def use_token(s, p):
    """Creates an API token while a node fails, and revokes it."""
    fault = getattr(p, 'fault', None)
    console = s.console(avoid=p.node if fault == 'absent' else None)

    def exists():
        return '"soak-token"' in s.read_file(console, CONFIG)

    with failing(s, p.node, fault):
        succeeded = s.holdfast('token create soak-token', console)
    wait_for_agreement(s, s.rig.names)
    if succeeded:
        s.wait('the token that the command has printed', exists, oracle='all-or-nothing')
    if not s.holdfast('token revoke soak-token', console) and exists():
        s.pause(RESERVATION_LIMIT)
        s.holdfast('token revoke soak-token', console)
    wait_for_agreement(s, s.rig.names)
    s.wait('the token to be revoked', lambda: not exists(), oracle='all-or-nothing')


# ---- The node list ----


def may_change_nodes(s, p):
    return is_idle(s, p) and s.rig.has_optional_witness


def listed_witness(s):
    """Returns the name under which the hosts know the third machine, or None."""
    wait_for_agreement(s, HOSTS)
    return next((n['name'] for n in s.rig.status('n1')['nodes'] if n['name'] not in HOSTS), None)


def expect_witness(s, name):
    s.wait(f'the witness to be {name}', lambda: listed_witness(s) == name)


def reinstall_witness(s, name):
    s.rig.die('n3')
    s.rig.erase_holdfast('n3')
    s.rig.boot('n3')
    s.shell('n3', f'hostname {name}')
    s.wait('the hosts to miss it', lambda: count_members(s) == [len(HOSTS)] * len(HOSTS))


def count_members(s):
    """Returns the size of each host's view."""
    views = [(s.rig.status(node) or {}).get('view') for node in HOSTS]
    return [len(view['members']) if view else 0 for view in views]


def other_host(s):
    return s.console(avoid=s.console())


def join_witness(s, name, fault=None):
    """Adds or replaces the witness, and returns the name of the replaced one or None. After a
    failure, the administrator starts over once.
    """
    for attempt in fault, None:
        old = listed_witness(s)
        reinstall_witness(s, name)
        command = f'replace {old} --with-cluster-key' if old else 'add --witness'
        with failing(s, other_host(s), attempt):
            try:
                s.join('n3', f'holdfast node {command}', '' if old else '--witness')
                break
            except Violation:
                if not attempt:
                    raise
        if 'nothing was changed' in s.timeline[-1][1]:
            expect_witness(s, old)
            if s.rig.path('n3', '/etc/holdfast/key').exists():
                raise Violation('all-or-nothing', 'the refused machine has kept the key')
    expect_witness(s, name)
    return old


def admit_witness(s, name, fault=None):
    """The oracles need holdfastd on every machine, so an added witness is then replaced with one
    that has the cluster key.
    """
    if not join_witness(s, name, fault):
        s.wait('the witness to vote', lambda: count_members(s) == [len(s.rig.names)] * len(HOSTS))
        join_witness(s, name)
    wait_for_agreement(s, s.rig.names)


@action('node', 8, may_change_nodes, via=HOST, removing=FAULTS, adding=FAULTS)
def remove_and_add_node(s, p):
    with failing(s, other_host(s), getattr(p, 'removing', None)):
        succeeded = s.holdfast('node remove n3 --yes')
    if not succeeded and listed_witness(s):
        s.holdfast('node remove n3 --yes')
    expect_witness(s, None)
    admit_witness(s, 'n3', getattr(p, 'adding', None))


@action('node', 8, may_change_nodes, via=HOST, fault=FAULTS)
def replace_under_new_name(s, p):
    admit_witness(s, 'm3', getattr(p, 'fault', None))
    admit_witness(s, 'n3')
