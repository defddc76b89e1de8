# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the event history: it must show the right failover, in the right order, with the names that
were valid at the time.
"""
import json
import os

import pytest

from lib import check, check_single_owner, report, sh
from test_configuration import ConfigCluster, with_group

pytestmark = [pytest.mark.root, pytest.mark.slow]


class ClockSkewCluster(ConfigCluster):
    """Each node has its own adjustable wall clock, and a boot-time clock that restarts on boot."""

    def __init__(self, **kw):
        # The eBPF programs do not support time namespaces.
        super().__init__(extra='ebpf = "off";', **kw)
        self.shim = f'{self.dir}/clockstep.so'
        sh(
            'gcc',
            '-shared',
            '-fPIC',
            '-O2',
            '-D_GNU_SOURCE',
            '-o',
            self.shim,
            os.path.join(os.path.dirname(os.path.abspath(__file__)), 'clockstep.c'),
            '-ldl',
        )
        self.boots = dict.fromkeys(self.names, 0)

    def set_clock(self, node, hours):
        os.makedirs(f'{self.dir}/{node}', exist_ok=True)
        with open(f'{self.dir}/{node}/step', 'w', encoding='ascii') as f:
            f.write(str(int(hours * 3600)))

    def spawn(self, name, args, log):
        if name not in self.names or log != f'{name}.log':
            return super().spawn(name, args, log)
        # Each boot has a lower uptime than the previous one.
        self.boots[name] += 1
        offset = str(100000 - 10000 * self.boots[name])
        clock = ['env', f'LD_PRELOAD={self.shim}', f'CLOCKSTEP_FILE={self.dir}/{name}/step']
        return super().spawn(
            name,
            [
                'unshare',
                '--time',
                '--boottime',
                offset,
                '--monotonic',
                offset,
                '--fork',
                '--kill-child',
                *clock,
                *args,
            ],
            log,
        )

    def explain(self, node, *args):
        return json.loads(self.cli(node, 'explain', *args, '--json').stdout)


REQUIRED_EVENTS = (
    ['node-unreachable', 'takeover-safe', 'group-placed', 'group-starting', 'group-online']
)


def complete_timeline(c, node, owner, heir):
    """Waits until the events that other nodes recorded for this failover have reached `node`."""

    def complete():
        timeline = c.explain(node, 'web')
        names = {step['event']['name'] for step in timeline['steps']}
        return (
            f'from {owner} to {heir}' in timeline['title']
            and names >= set(REQUIRED_EVENTS)
            and timeline
        )

    return c.wait(f'{node} to have all of {REQUIRED_EVENTS}', complete)


def check_timeline_order(told, owner, heir):
    """Checks that the timeline of a power failure has the required events in order, and no events
    of another failover.
    """
    title, steps = told['title'], told['steps']
    check(title.startswith(f'group web failed over from {owner} to {heir} in '), title)
    names = [s['event']['name'] for s in steps]
    at = [names.index(n) for n in REQUIRED_EVENTS]
    check(at == sorted(at), f'{REQUIRED_EVENTS} are in the order {names}')
    check(
        names.count('group-online') == 1 and names.count('group-placed') == 1,
        f'more than one story: {names}',
    )
    check(steps[-1]['at_ms'] < 30000, f'it took {steps[-1]["at_ms"]} ms')
    for n in {s['origin'] for s in steps}:
        own = [s['event']['boot_us'] for s in steps[1:] if s['origin'] == n]
        check(own == sorted(own), f'the steps of {n} are not in its own order')


def test_timeline_order(use_cluster):
    """Timelines stay correct across reboots, wrong clocks and configuration changes."""
    c = ClockSkewCluster()
    for n, hours in zip(c.names, (0, 3, -20)):
        c.set_clock(n, hours)
    use_cluster(c.up())
    base = c.config_text('n1')
    w = c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since = w.now()
    first = c.wait_stable()
    c.power_off(first)
    second = c.wait_owner([n for n in c.names if n != first])
    c.wait_group(second, 'web')
    check_timeline_order(complete_timeline(c, second, first, second), first, second)
    c.boot(first)
    c.wait_stable()
    c.wait_forwarding()
    c.apply(with_group(base, 'aaa'))  # this changes the indices of all groups
    c.wait_config_applied(1)
    c.set_clock(second, -1000)
    c.wait('the group aaa', lambda: c.group('n1', 'aaa')['status'] == 'Online')
    c.power_off(second)
    third = c.wait_owner([n for n in c.names if n != second])
    c.wait_group(third, 'web')
    c.boot(second)
    c.wait_stable()
    for n in c.names:
        check_timeline_order(complete_timeline(c, n, second, third), second, third)
        placed = [e for e in c.events(n, 'group-placed') if e['group'] == 'web']
        check(
            {e['node'] for e in placed} >= {second, third}, f'{n} tells of other groups: {placed}'
        )
    c.apply(base, 'n1', '--stop-groups')
    c.wait_config_applied(2)
    for n in c.names:
        check('aaa' in c.explain(n, 'aaa')['title'], 'a group that has gone has its story')
        check(not [e for e in c.events(n) if '#' in e['message']], 'an event without a name')
    r = c.cli('n1', 'explain', 'nope', check=False)
    check(r.returncode and "there is no group 'nope'" in r.stderr, f'{r.stdout}{r.stderr}')
    check_single_owner(w, since, w.now())
    report(f'{first} to {second} to {third}, told alike by all')
