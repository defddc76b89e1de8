# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests `holdfast drill`. The fault that it injects must end even if the command is killed."""
import json
import os
import signal
import subprocess

import pytest

from lib import BIN, TOP, check, process_tree, report
from test_groups import ServiceCluster, group_config, script_monitor

pytestmark = pytest.mark.netns


def start_drill(c, at, way):
    """Starts a drill once all nodes are healthy. A node that has just joined is "Online" before it
    has a lease or accepts commands, and a drill refuses to begin at that time. --force lets the
    drill begin even if a heartbeat is late afterwards.
    """
    c.wait(
        'all nodes to be healthy',
        lambda: all(c.status(n)['verdict']['level'] == 'healthy' for n in c.names),
    )
    c.wait_forwarding()
    with open(f'{c.dir}/drill.log', 'w', encoding='utf-8') as log:
        return subprocess.Popen(
            [
                os.path.join(BIN, 'holdfast'),
                '--socket',
                c.socket(at),
                'drill',
                'app',
                '--by',
                way,
                '--yes',
                '--force',
            ],
            stdout=log,
            stderr=log,
        )


def goes_on(c, drill):
    """Fails the test with the drill's output if the drill has failed. Otherwise returns True."""
    if drill.poll():
        with open(f'{c.dir}/drill.log', encoding='utf-8') as log:
            check(False, f'the drill has failed: {log.read()}')
    return True


def is_cluster_healthy(c, names):
    """Returns whether all nodes are online, no monitor fails, and the group is online."""
    seen = [c.status(n) for n in names]
    return all(
        s
        and all(x['status'] == 'Online' for x in s['nodes'] if x['name'] in names)
        and all(m['status'] == 'Normal' for m in s['monitors'])
        and s['groups'][0]['status'] == 'Online'
        for s in seen
    )


def node_mode(c, node):
    return next(s['mode'] for s in c.status(node)['nodes'] if s['name'] == node)


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.parametrize('victim', ['client', 'runner'])
def test_killed_drill_leaves_no_fault(use_cluster, victim):
    """A drill that is killed at any point leaves no node stopped and no monitor failing.

    The same holds if the node that runs the drill loses power, or if the daemon of the stopped node
    restarts. A node that an administrator stops meanwhile stays stopped.
    """

    def monitors(_):
        return [
            script_monitor(
                'watch',
                ['/bin/true'],
                'target = "sapp"; restarts = 0; failovers = "nodes"; recovery = "app";',
            )
        ]

    done = []
    c = use_cluster(
        ServiceCluster(lambda c: [group_config('app', [c.service('sapp')])], monitors=monitors)
        .up()
        .ready('app')
    )

    def play(what, way, point, here=False, before=None, after=None, left=None):
        c.wait(f'all to be well before {what}', lambda: is_cluster_healthy(c, c.names))
        owner = c.group('n1', 'app')['current']
        at = owner if here else next(n for n in c.names if n != owner)
        if before:
            before()
        c.order('sapp', 'slow-start')  # keeps the drill from finishing
        p = start_drill(c, at, way)
        c.wait(what, lambda: point(owner) or not goes_on(c, p))
        if left:
            left(at, owner)
        for pid in process_tree(p.pid) if victim == 'runner' else [p.pid]:
            os.kill(pid, signal.SIGKILL)
        p.wait()
        c.repair('sapp', 'slow-start')
        if after:
            after(at, owner)
        c.wait(f'all to be well after: {what}', lambda: is_cluster_healthy(c, c.names))
        done.append(what)

    def stopped(owner):
        return node_mode(c, owner) == 'stopped'

    def killed(_, owner):
        c.kill_agent(owner)
        c.start(owner)
        c.wait('the next agent', lambda: c.status(owner))

    def wait_undone(_, owner):
        """The cluster also looks healthy before the stop has taken effect."""
        c.wait('the stop to be undone', lambda: len(c.events(owner, 'request-answered')) >= 2)

    play('the order', 'node', lambda owner: c.events(owner, 'request-received'), after=wait_undone)
    play(
        'a stop that takes its time',
        'node',
        lambda owner: node_mode(c, owner) == 'stopping',
        before=lambda: c.order('sapp', 'slow-stop'),
        after=lambda *_: c.repair('sapp', 'slow-stop'),
    )
    play('a node that has stopped', 'node', stopped)
    play('one that stopped itself', 'node', stopped, here=True)
    play('one whose agent was killed, too', 'node', stopped, left=killed)
    play(
        'a node that lost its power',
        'node',
        stopped,
        left=lambda at, _: c.power_off(at),
        after=lambda at, _: c.boot(at),
    )
    play(
        'a monitor that fails',
        'monitor',
        lambda owner: c.monitor(owner, 'watch')['status'] != 'Normal'
        or c.group(owner, 'app')['current'] != owner,
    )
    owner = c.group('n1', 'app')['current']
    at = next(n for n in c.names if n != owner)
    c.order('sapp', 'slow-start')
    p = start_drill(c, at, 'node')
    c.wait('it to have stopped', lambda: stopped(owner) or not goes_on(c, p))
    processes = process_tree(p.pid)
    for pid in processes:
        os.kill(pid, signal.SIGSTOP)  # the drill sends no further commands
    c.repair('sapp', 'slow-start')
    c.cli(at, 'node', 'start', owner, '--wait')
    c.wait('it to be back', lambda: is_cluster_healthy(c, c.names))
    c.cli(at, 'node', 'stop', owner, '--yes', '--wait')
    for pid in processes:
        os.kill(pid, signal.SIGKILL)
    p.wait()
    # The move also serves as a delay: if the node had wrongly been started, it would rejoin before
    # the move completes.
    c.cli(at, 'group', 'move', 'app', '--wait')
    check(stopped(owner), 'a node that a person has stopped was started')
    check(not c.double_starts(), f'{c.double_starts()}')
    report(f'ended by itself {len(done)} times')


def test_status_shows_the_result_when_the_drill_ends(use_cluster):
    """A script that reads the status after a drill must not get the result of the previous one."""
    c = use_cluster(
        ServiceCluster(lambda c: [group_config('app', [c.service('sapp')])]).up().ready('app')
    )

    def last_drill():
        services = json.loads(c.cli('n1', 'service', 'list', '--json').stdout)['services']
        return services[0]['last_drill']

    assert start_drill(c, 'n1', 'move').wait() == 0
    assert last_drill()['passed']
    c.order('sapp', 'slow-start')
    c.cli('n1', 'drill', 'app', '--timeout', '100ms', '--force', '--yes', check=False)
    assert not last_drill()['passed']
    c.repair('sapp', 'slow-start')


def run_scheduled_drill(c, *names):
    """Runs the script of holdfast-drill.timer on these nodes, and returns the exit statuses."""
    program, ends = os.path.join(TOP, 'packaging/holdfast-drill'), []
    for n in names:
        env = dict(
            os.environ,
            PATH=f'{BIN}:{os.environ["PATH"]}',
            HOLDFAST_SOCKET=c.socket(n),
            STATE_DIRECTORY=f'{c.dir}/drills',
            NOTIFY=f'{c.dir}/tell',
        )
        ends.append(
            subprocess.run(
                [program], env=env, check=False, timeout=240, stderr=subprocess.DEVNULL
            ).returncode
        )
    return ends


@pytest.mark.slow
def test_scheduled_drill_reports_regressions(use_cluster):
    """A scheduled drill runs on only one node, and moves each group to another node and back. A
    notification is sent only if the result is worse than that of earlier drills.
    """
    c = use_cluster(
        ServiceCluster(lambda c: [group_config('app', [c.service('sapp')])]).up().ready('app')
    )

    def told():
        with open(f'{c.dir}/told', encoding='utf-8') as f:
            return [json.loads(line)['reasons'][0] for line in f]

    with open(f'{c.dir}/tell', 'w', encoding='ascii') as f:
        f.write(f'#!/bin/sh\ncat >> {c.dir}/told\n')
    os.chmod(f.name, 0o755)

    def well():
        c.wait(
            'all to be well',
            lambda: all(c.status(n)['verdict']['level'] == 'healthy' for n in c.names),
        )

    well()
    home, moves = c.group('n1', 'app')['current'], len(c.told('sapp'))
    check(run_scheduled_drill(c, *c.names) == [0, 0, 0], 'a drill must succeed')
    c.wait_group('n1', 'app', current=[home])
    check(
        [what for _, what in c.told('sapp')[moves:]] == ['stop', 'start'] * 2,
        f'{c.told("sapp")[moves:]}',
    )
    check(not os.path.exists(f'{c.dir}/told'), 'nothing was to be told')
    with open(f'{c.dir}/drills/app', encoding='ascii') as f:
        took = int(f.read().split()[1])
    # The recorded outage must be the one that the nodes measured, not one obtained by polling.
    coordinator = c.status('n1')['view']['coordinator']
    known = [
        (f['outage_us'] or 0) // 1000
        for f in json.loads(c.cli(coordinator, 'explain', '--list', '--json').stdout)['failovers']
    ]
    # Allow a difference of 1 ms, because the drill and the nodes round the outage down separately.
    check(took > 0 and any(abs(took - ms) <= 1 for ms in known), f'{took} ms were kept, of {known}')
    well()
    with open(f'{c.dir}/drills/app', 'w', encoding='ascii') as f:
        # Put a negative outage into the history, so that the next drill counts as slower than
        # before.
        f.write('2026-01-01T04:30:00 -9000\n' * 3)
    check(sorted(run_scheduled_drill(c, *c.names)) == [0, 0, 1], 'it took longer')
    check(len(told()) == 1 and 'group app took ' in told()[0], f'{told()}')
    c.cli('n1', 'maintenance', 'on', '--wait')
    check(
        run_scheduled_drill(c, *c.names) == [0, 0, 0] and len(told()) == 1,
        'nothing in maintenance mode',
    )
    report(told()[0])
