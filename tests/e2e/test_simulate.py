# SPDX-License-Identifier: GPL-3.0-or-later
"""What `simulate` says of an order, beside what the order does a moment later, from states that chance has made.
`make stress-simulate` runs many."""
import json
import os
import random

import pytest

import test_arbiter
from lib import VIP, Cluster, check, report

pytestmark = pytest.mark.netns

SHORT = 8  # orders of each kind of cluster in an ordinary run


def three():
    """Four groups on three nodes, each with another list."""
    c = Cluster(extra='flap_limit = 8; flap_window = "5s";')
    rows = []
    for i, nodes in enumerate(('"n1", "n2", "n3"', '"n2", "n3", "n1"', '"n3", "n1"', '"n1", "n2"')):
        address = VIP.rpartition('.')[0] + f'.{200 + i}'
        rows.append(f'{{ name = "g{i}"; nodes = [ {nodes} ]; failover_limit = 0; '
                    f'resources = ( {{ type = "fip"; name = "ip{i}"; address = "{address}/24"; }} ); }}')
    c.groups = f'( {", ".join(rows)} )'
    return c


def where(c, node):
    """Group -> node; None while something is on its way, or nodes do not agree."""
    told = []
    for n in c.names:
        s = c.status(n)
        if not s or any('Pending' in o['status'] for o in s['groups'] + s['servers']):
            return None
        if s['quorate']:
            told.append({g['name']: g['current'] for g in s['groups']})
    return told[0] if told and all(t == told[0] for t in told) else None


def choose(chance, c, status):
    """An option of simulate, its value, and the command that does the same."""
    up = [s['name'] for s in status['servers'] if s['status'] == 'Online']
    away = [s['name'] for s in status['servers'] if s['status'] == 'Offline']
    group, node = chance.choice(status['groups'])['name'], chance.choice(up)
    orders = [('move', f'{group}@{node}', ['group', 'move', group, node])] * 4 + [
        ('stop', group, ['group', 'stop', group]), ('start', group, ['group', 'start', group]),
        ('start', f'{group}@{node}', ['group', 'start', group, node])]
    if len(up) == len(c.names):
        orders += [('leave', node, ['server', 'stop', node, '--yes'])] * 2
    if away:  # which is not foretold: a way to another state
        orders += [(None, None, ['server', 'start', chance.choice(away)])] * 3
    return chance.choice(orders)


def run(c, orders, seed):
    """Returns how many were foretold."""
    chance, foretold = random.Random(seed), 0
    for i in range(orders):
        c.wait('all to be at rest', lambda: where(c, 'n1'))
        member = next(n for n in c.names if (c.status(n) or {}).get('quorate'))
        option, value, command = choose(chance, c, c.status(member))
        said = None
        if option:
            told = json.loads(c.cli(member, 'simulate', f'--{option}', value, '--json').stdout)
            said = {g['name']: g['after'] for g in told['groups']}
            foretold += 1
        done = c.cli(member, *command, '--wait', check=False)
        came = c.wait('all to be at rest', lambda: where(c, 'n1'))
        check(said is None or said == came, f'order {i} of SEED={seed}, {" ".join(command)}: foretold {said}, but {came} came '
              f'(exit {done.returncode}: {done.stderr.strip()})')
    return foretold


def many(orders, seed):
    with three().up() as c:
        for n in c.names:
            c.wait_members(n, c.names)
        for g in range(4):
            c.wait_group('n1', f'g{g}')
        n = run(c, orders, seed)
    with test_arbiter.Pair().up() as c:
        c.wait('all to be well', c.whole)
        return n + run(c, orders, seed)


def test_predictions_match_commands():
    """A short run; the state after each order is the one that was foretold, in a cluster of three and in a pair with an arbiter."""
    seed = int(os.environ.get('SEED') or 1)
    report(f'{many(int(os.environ.get("ORDERS") or 2 * SHORT) // 2, seed)} orders did what was foretold')
