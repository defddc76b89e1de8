# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares the prediction of `simulate` for a command with its real effect, in random cluster
states.

`make soak T=simulate` runs many commands.
"""
import json
import os
import random

import pytest

import test_arbiter
from lib import BIN, VIP, Cluster, check, report, sh
from test_status_reasons import wait_status_reason

pytestmark = pytest.mark.netns

DEFAULT_COMMAND_COUNT = 8  # the default number of commands for each kind of cluster


def make_three_node_cluster():
    """Creates three nodes with four groups, each with a different node list."""
    c = Cluster(extra='flap_limit = 8; flap_window = "5s";')
    entries = []
    for i, nodes in enumerate(('"n1", "n2", "n3"', '"n2", "n3", "n1"', '"n3", "n1"', '"n1", "n2"')):
        address = VIP.rpartition('.')[0] + f'.{200 + i}'
        entries.append(
            f'{{ name = "g{i}"; nodes = [ {nodes} ]; failover_limit = 0; '
            f'resources = ( {{ type = "fip"; name = "ip{i}"; address = "{address}/24"; }} ); }}'
        )
    c.groups = f'( {", ".join(entries)} )'
    return c


def awaits_start(group):
    """Whether the group is between two owners. In these clusters, every group can run on some node
    at all times, because each has two nodes or more and only one node is stopped at a time.
    """
    return group['target_state'] == 'online' and group['status'] == 'Offline'


def stable_placement(c):
    """Returns the node of each group, or None while a change is pending or the nodes disagree."""
    reported = []
    for n in c.names:
        s = c.status(n)
        if not s or any('Pending' in o['status'] for o in s['groups'] + s['nodes']):
            return None
        if s['quorate']:
            if any(map(awaits_start, s['groups'])):
                return None
            reported.append({g['name']: g['current'] for g in s['groups']})
    return reported[0] if reported and all(t == reported[0] for t in reported) else None


def choose_command(chance, c, status):
    """Returns a random `simulate` option, its value, and the equivalent real command."""
    up = [s['name'] for s in status['nodes'] if s['status'] == 'Online']
    away = [s['name'] for s in status['nodes'] if s['status'] == 'Offline']
    group, node = chance.choice(status['groups'])['name'], chance.choice(up)
    commands = [('move', f'{group}@{node}', ['group', 'move', group, node])] * 4 + [
        ('stop', group, ['group', 'stop', group]),
        ('start', group, ['group', 'start', group]),
        ('start', f'{group}@{node}', ['group', 'start', group, node]),
    ]
    if len(up) == len(c.names):
        commands += [('leave', node, ['node', 'stop', node, '--yes'])] * 2
    # `simulate` has no option for starting a node. This command only brings the cluster into
    # another state.
    if away:
        commands += [(None, None, ['node', 'start', chance.choice(away)])] * 3
    return chance.choice(commands)


def check_random_commands(c, orders, seed):
    """Runs random commands and checks their predictions. Returns the number of predictions checked.
    """
    rng, prediction_count = random.Random(seed), 0
    for i in range(orders):
        c.wait('all to be at rest', lambda: stable_placement(c))
        member = next(n for n in c.names if (c.status(n) or {}).get('quorate'))
        option, value, command = choose_command(rng, c, c.status(member))
        predicted = None
        if option:
            reported = json.loads(c.cli(member, 'simulate', f'--{option}', value, '--json').stdout)
            predicted = {g['name']: g['after'] for g in reported['groups']}
            prediction_count += 1
        done = c.cli(member, *command, '--wait', check=False)
        actual = c.wait('all to be at rest', lambda: stable_placement(c))
        check(
            predicted is None or predicted == actual,
            f'order {i} of SEED={seed}, {" ".join(command)}: foretold {predicted}, but {actual} '
            'came '
            f'(exit {done.returncode}: {done.stderr.strip()})',
        )
    return prediction_count


def check_both_clusters(orders, seed):
    with make_three_node_cluster().up() as c:
        for n in c.names:
            c.wait_members(n, c.names)
        for g in range(4):
            c.wait_group('n1', f'g{g}')
        n = check_random_commands(c, orders, seed)
    with test_arbiter.Pair().up() as c:
        c.wait('all to be well', c.whole)
        return n + check_random_commands(c, orders, seed)


@pytest.mark.slow
def test_predictions_match_commands():
    """Each command leads to the predicted placement, both with three nodes and with two nodes and
    an arbiter.
    """
    seed = int(os.environ.get('SEED') or 1)
    count = int(os.environ.get('ORDERS') or 2 * DEFAULT_COMMAND_COUNT)
    report(f'{check_both_clusters(count // 2, seed)} commands had the predicted effect')


def test_group_starts_after_its_node_has_left():
    """A node whose group stops slowly leaves before the group is assigned again. Its peer must then
    claim the address (A6), and the group is offline for that time, with nothing pending.
    """
    c = test_arbiter.Pair()
    c.groups = f'''( {{ name = "db"; nodes = [ "n2", "n1" ]; accept_split_brain_risk = true;
  resources = ( {{ type = "fip"; name = "ip"; address = "{VIP}/24"; }},
    {{ type = "exec"; name = "slow"; start = [ "/bin/true" ]; stop = [ "/bin/sleep", "0.3" ]; }} );
}} )'''
    with c.up():
        c.wait_group('n1', 'db', current=['n2'])
        c.cli('n1', 'node', 'stop', 'n2', '--yes')
        placement = c.wait('all to be at rest', lambda: stable_placement(c))
        check(placement == {'db': 'n1'}, f'the cluster came to rest with {placement}')


def check_one_answer(c, group, heir):
    """Checks that the status of each node, `simulate` and `may reboot` predict the same heir."""
    owner = c.wait_group('n1', group)['current']
    for node in c.names:
        c.wait(f'{heir} as the heir', lambda n=node: c.group(n, group)['failover_node'] == heir)
        assert heir or c.status(node)['verdict']['at_risk']
    predicted = json.loads(c.cli('n1', 'simulate', '--down', owner, '--json').stdout)
    assert {g['name']: g['after'] for g in predicted['groups']}[group] == heir
    assert c.cli('n1', 'may', 'reboot', owner, check=False).returncode == (0 if heir else 1)


def test_exclusion_rule_prevents_a_failover():
    c = make_three_node_cluster()
    c.groups += '; exclusions = ( { name = "x"; kind = "absolute"; groups = [ "g1", "g3" ]; } )'
    with c.up():
        c.wait('all to be at rest', lambda: stable_placement(c))
        check_one_answer(c, 'g3', None)
        wait_status_reason(c, 'n2', 'if node n1 fails, group g3 stops: an exclusion rule')
        c.cli('n1', 'group', 'move', 'g1', 'n3', '--wait')
        check_one_answer(c, 'g3', 'n2')
        c.wait('a healthy status', lambda: c.status('n2')['verdict']['level'] == 'healthy')


def test_failing_monitor_prevents_a_failover():
    c = make_three_node_cluster()
    c.groups += '''; monitors = ( { type = "script"; name = "power"; command = [ "/bin/true" ];
      critical = true; interval = "100ms"; retries = 0; } )'''
    with c.up():
        c.wait('all to be at rest', lambda: stable_placement(c))
        c.cli('n1', 'group', 'move', 'g1', 'n3', '--wait')
        c.cli('n1', 'monitor', 'fail', 'power', '--node', 'n2', '--wait')
        check_one_answer(c, 'g3', None)
        c.cli('n1', 'monitor', 'unfail', 'power', '--wait')
        check_one_answer(c, 'g3', 'n2')


def test_predictor_only_explains_the_result():
    """The predictor's text names the cause of an outage, but does not change the result (G96)."""
    with make_three_node_cluster() as c:
        config = c.config_text('n1').replace('name = "g3";', 'name = "g3"; failover = "manual";')
    outages = [{'name': g, 'text': f'group {g} will stop: a cause'} for g in ('g0', 'g3')]
    state = {
        'config': config,
        'placement': {'nodes': c.names, 'groups': {'g0': 'n1', 'g3': 'n1'}},
        'nodes': [{'name': 'n1', 'crash_outages': outages}],
    }
    done = sh(f'{BIN}/holdfast-tool', 'simulate', 'json', 'down=n1', input=json.dumps(state))
    groups = {group['name']: group for group in json.loads(done.stdout)['groups']}
    assert (groups['g3']['after'], groups['g3']['text']) == (None, outages[1]['text'])
    assert groups['g0']['after'] == 'n2'
    assert groups['g0']['text'].startswith(outages[0]['text']) and 'n2' in groups['g0']['text']
