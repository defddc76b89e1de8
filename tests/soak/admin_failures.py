# SPDX-License-Identifier: GPL-3.0-or-later
"""Starts and stops that fail for a while. The group must then return by itself (G7, G20)."""
import contextlib
import time

import lib
from admin_oracles import FRESH_US, SECOND, check_undisturbed
from admin_rigs import FAILING, FENCE_TIMEOUT, HOSTS
from admin_steps import (
    WAIT,
    action,
    any_resource,
    is_watched,
    repair,
    signal_service,
    with_dependents,
)

RETURN_LIMIT = 60  # seconds; a stop is retried after 30 s, and a start after 10, 20 and 40 s
LASTING = (0.5, 4, 4, 4, 12)  # seconds from the first failure; 12 s include a retry


def can_fail(*names):
    return lambda s, p: (
        p.resource in names
        and not (s.notes.settings or s.notes.outage or s.edit)
        and is_watched(s, p)
    )


@contextlib.contextmanager
def failing(s, p, verb, nodes):
    """Makes the action fail in the enclosed block, and for `p.lasting` after its first failure."""
    flags = [s.rig.disk_path(node, f'{FAILING}-{verb}-{p.resource}') for node in nodes]
    s.note(f'each {verb} of {p.resource} now fails on {" and ".join(nodes)}')
    for node, flag in zip(nodes, flags):
        s.rig.disk_path(node, f'{FAILING}-delay').write_text(getattr(p, 'delay', '0'))
        flag.touch()
    yield
    s.wait(f'a {verb} of {p.resource}', lambda: any(flag.stat().st_size for flag in flags))
    s.pause(float(p.lasting))
    for flag in flags:
        s.counts[f'failed {verb}s'] += flag.stat().st_size
        flag.unlink()
    s.note(f'the {verb} of {p.resource} works again')


def wait_for_return(s, p, before):
    """Waits until the group is served, by another instance than `before`. Even a query could wake
    a daemon that has lost its timer, so this function only watches the services."""

    def is_back():
        instance = s.ledger.newest[p.resource]
        return instance is not before and s.notes.serving_node(p.group, s.observe(instance.started))

    s.wait(f'group {p.group} to return after the fault', is_back, RETURN_LIMIT, 'no-retry')


def place_group(s, p):
    """Moves the group to the coordinator or away from it, as `p.at` says."""
    is_coordinator = s.rig.status(p.node)['view']['coordinator'] == p.node
    if is_coordinator != (p.at == 'coordinator'):
        p.node = s.node('peer', p.group)
        s.holdfast(f'group move {p.group} {p.node} {WAIT}')
        s.expect(s.notes.members(p.group), p.node)


def sound_instances(s, p):
    """Returns the services of the group that do not need the failing one, and are at rest."""
    now = lib.Watch.now()
    names = set(s.notes.members(p.group)) - set(with_dependents(s, p.resource))
    return {
        name: instance
        for name, instance in s.ledger.running(now - FRESH_US).items()
        if name in names and not instance.stopping and instance.started < now - SECOND
    }


@action(
    'service-fault',
    4,
    can_fail('db', 'app', 'store', 'queue'),
    resource=any_resource,
    where=('all', 'all', 'survivor', 'owner'),
    at=('coordinator', 'other'),
    lasting=LASTING,
    # A slow start fails after the other events of a failover, which would hide a lost wake-up.
    delay=(None, 1.5, 1.5),
)
def fail_starts(s, p):
    place_group(s, p)
    nodes = {'all': HOSTS, 'survivor': [s.node('peer', p.group)], 'owner': [p.node]}[p.where]
    with failing(s, p, 'start', nodes):
        began, before = time.monotonic(), s.ledger.newest[p.resource]
        if p.where == 'survivor':
            s.rig.die(p.node)
            s.begin_power_outage(p.node)
        else:
            signal_service(s, p, 'KILL')
    sound = sound_instances(s, p) if float(p.lasting) > 1 else {}
    wait_for_return(s, p, before)
    node = s.notes.owners[p.group]
    stayed = {name: i for name, i in sound.items() if i.node == node and not i.successor}
    check_undisturbed(stayed, s.ledger.newest)
    s.counts['sound services that outlasted a failing start'] += len(stayed)
    # The backoff ends when the group has run for as long as it has waited. Later steps rely on it.
    s.wait_up_to(time.monotonic() - began, lambda: False)
    if s.notes.outage:
        repair(s, p)
        s.settle()
    # A standby warns of its failed start until an administrator clears the warning (G16b).
    s.holdfast(f'group start {p.group} {WAIT}')


@action(
    'service-fault',
    3,
    can_fail('store', 'queue'),  # systemd kills a unit whose stop command fails
    resource=any_resource,
    by=('move', 'restart'),
    at=('coordinator', 'other'),
    lasting=LASTING,
)
def fail_stops(s, p):
    place_group(s, p)
    # A restart reports the failed stop, and keeps the old instance.
    before = s.ledger.newest[p.resource] if p.by == 'move' else None
    with failing(s, p, 'stop', [p.node]):
        s.holdfast(f'group {p.by} {p.group}' + ' --timeout 2s' * (p.by == 'restart'))
    wait_for_return(s, p, before)
    s.power_on(p.node, FENCE_TIMEOUT)
