# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the commands of `holdfast` on three nodes: their effects, the states that are reported, and
the cases in which they are rejected.

Power actions go to a fake power_command that logs them.
"""
import json
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import Cluster, Failure, realtime_priority, report

pytestmark = pytest.mark.netns


def check(condition, what):
    if not condition:
        raise Failure(what)


def config_list(*all_of_them):
    return '[ ' + ', '.join(f'"{n}"' for n in all_of_them) + ' ]'


class FlagFileCluster(Cluster):
    """A cluster whose services are controlled by flag files: fail-start-NAME, fail-stop-NAME,
    slow-start-NAME and slow-stop-NAME.
    """

    def __init__(self, groups, monitors='', **kw):
        super().__init__(groups=groups, **kw)
        self.monitors = monitors
        self.power = {}

    def program(self, name, **keys):
        more = ' '.join(f'{k} = {v};' for k, v in keys.items())
        return (
            f'{{ type = "exec"; name = "{name}"; {more} start = [ "{self.dir}/driver", "start", '
            f'"{name}" ]; '
            f'stop = [ "{self.dir}/driver", "stop", "{name}" ]; }}'
        )

    def config_text(self, node):
        groups = self.groups(self) if callable(self.groups) else self.groups
        monitors = self.monitors(self) if callable(self.monitors) else self.monitors
        hold, self.groups = self.groups, groups
        try:
            text = super().config_text(node)
        finally:
            self.groups = hold
        text = text.replace('agent = {', f'agent = {{ power_command = "{self.dir}/{node}-power";')
        return text + (f'monitors = ( {monitors} );\n' if monitors else '')

    def script(self, path, text):
        with open(path, 'w', encoding='ascii') as f:
            f.write('#!/bin/sh\n' + text)
        os.chmod(path, 0o755)

    def up(self, start=True):
        # The scripts identify their node by its network namespace. The power command also logs any
        # service that is still running.
        self.script(
            f'{self.dir}/driver',
            f'cd {self.dir}\n'
            'while [ -e "slow-$1-$2" ]; do sleep 0.05; done\n'
            '[ ! -e "fail-$1-$2" ] || { echo "told to fail" >&2; exit 1; }\n'
            'here=$(readlink /proc/self/ns/net)\n'
            'if [ $1 = start ]; then : >"runs-$2-$here"; else rm -f "runs-$2-$here"; fi\n'
            f'exec {self.make_service()} "$2" "$1"\n',  # It detects a double start.
        )
        for n in self.names:
            self.script(
                f'{self.dir}/{n}-power',
                f'cd {self.dir}\nfor r in runs-*-$(readlink /proc/self/ns/net); do\n'
                f'  [ ! -e "$r" ] || echo "while $r" >>{n}-powered\ndone\n'
                f'echo "$1" >>{n}-powered\n',
            )
        super().up(start)
        if start:
            self.settle()
        return self

    def settle(self):
        for n in self.names:
            self.wait_members(n, self.names)
        self.wait(
            'all that is wanted to be online',
            lambda: all(
                g['status'] == 'Online'
                for g in self.status(self.names[0])['groups']
                if g['target_state'] == 'online'
            ),
        )

    def flag(self, name, on=True):
        path = f'{self.dir}/{name}'
        if on:
            open(path, 'w', encoding='ascii').close()
        else:
            os.unlink(path)

    def powered(self, node):
        try:
            with open(f'{self.dir}/{node}-powered', encoding='ascii') as f:
                return f.read().split()
        except FileNotFoundError:
            return []

    def runs(self):
        """Returns the marker files of the services that are running on any node."""
        return sorted(f for f in os.listdir(self.dir) if f.startswith('runs-'))

    # ---- Queries and waits ----
    def object(self, node, kind, name):
        return next(o for o in self.status(node)[kind] if o['name'] == name)

    def state(self, node, kind, name):
        return self.object(node, kind, name)['status']

    def current(self, node, group):
        return self.object(node, 'groups', group)['current']

    def wait_state(self, node, kind, name, status):
        try:
            return self.wait(
                f'{name} to be {status} at {node}',
                lambda: self.state(node, kind, name) == status,
                30,
            )
        except Failure as e:
            raise Failure(f'{e}; it is {self.state(node, kind, name)}') from e

    def do(self, node, *words):
        """Runs a command with --wait, and waits until all nodes report its effect."""
        out = self.cli(node, *words, '--wait').stdout
        self.wait_agreed()
        return out

    def refused(self, node, *words, code=1, says):
        r = self.cli(node, *words, check=False)
        check(
            r.returncode == code and says in r.stderr,
            f"'{' '.join(words)}' should be refused with {says!r}: exit {r.returncode}, "
            f"{r.stderr!r}",
        )


def group_config(name, *programs, **keys):
    more = ' '.join(f'{k} = {v};' for k, v in keys.items())
    return (
        f'{{ name = "{name}"; accept_split_brain_risk = true; {more} resources = ( '
        f'{", ".join(programs)} ); }}'
    )


def one_group(c):
    return (
        '( ' + group_config('web', c.program('a'), c.program('b', depends=config_list('a'))) + ' )'
    )


@pytest.mark.slow
def test_resource_commands_follow_dependencies(use_cluster):
    """Stopping a resource stops its dependents, and starting one starts its dependencies. The
    pending and failed states are reported.
    """
    c = use_cluster(FlagFileCluster(one_group).up())
    owner = c.current('n1', 'web')
    c.do('n2', 'resource', 'stop', 'a')
    check([c.state('n3', 'resources', r) for r in 'ab'] == ['Offline', 'Offline'], 'b depends on a')
    check(c.current('n3', 'web') == owner, 'the group stays where it is')
    c.do('n3', 'resource', 'start', 'b')
    check([c.state('n1', 'resources', r) for r in 'ab'] == ['Online', 'Online'], 'b needs a')
    c.do('n1', 'resource', 'stop', 'b')
    check(c.state('n1', 'resources', 'a') == 'Online', 'a does not depend on b')
    output = c.cli('n3', 'status', check=False).stdout
    check(
        'resource b of group web is stopped by command' in output,
        f'who misses it should learn why: {output}',
    )
    c.flag('slow-start-b')
    c.cli('n1', 'resource', 'start', 'b')
    c.wait_state('n2', 'resources', 'b', 'Online Pending')
    c.wait_state('n2', 'groups', 'web', 'Online Pending')
    c.flag('slow-start-b', False)
    c.wait_state('n2', 'resources', 'b', 'Online')
    c.flag('slow-stop-a')
    c.cli('n1', 'group', 'stop', 'web')
    c.wait_state('n2', 'resources', 'a', 'Offline Pending')
    c.wait_state('n2', 'groups', 'web', 'Offline Pending')
    c.flag('slow-stop-a', False)
    c.wait_state('n2', 'groups', 'web', 'Offline')
    c.do('n1', 'group', 'start', 'web')
    c.flag('fail-stop-a')
    r = c.cli('n1', 'group', 'stop', 'web', '--wait', check=False)
    check(r.returncode == 1, f'a stop that fails must be told: exit {r.returncode}')
    c.wait_state('n2', 'resources', 'a', 'Offline Failure')
    c.wait_state('n2', 'groups', 'web', 'Error')


@pytest.mark.root
@pytest.mark.slow
def test_start_failure(use_cluster):
    """A start fails and no other node can run the group. The final action 'none' leaves the
    resource in the status Online Failure.
    """

    def groups(c):
        return '( ' + group_config('web', c.program('a'), nodes=config_list('n1')) + ' )'

    c = use_cluster(FlagFileCluster(groups).up())
    c.do('n1', 'group', 'stop', 'web')
    c.flag('fail-start-a')
    r = c.cli('n1', 'group', 'start', 'web', '--wait', '--timeout', '30', check=False)
    check(
        r.returncode == 1,
        f'a start that fails must be told: exit {r.returncode} {r.stdout}{r.stderr}',
    )
    c.wait_state('n2', 'resources', 'a', 'Online Failure')
    c.wait_state('n2', 'groups', 'web', 'Error')
    report(r.stderr.strip().splitlines()[-1])  # The earlier lines of the output depend on timing.


@pytest.mark.root
@pytest.mark.slow
def test_maintenance_mode_prevents_failover(use_cluster):
    """In maintenance mode, commands are rejected and a node failure moves nothing. The group is
    placed after `maintenance off`.
    """
    c = use_cluster(FlagFileCluster(one_group).up())
    c.do('n1', 'maintenance', 'on')
    owner = c.current('n1', 'web')
    rest = [n for n in c.names if n != owner]
    for n in c.names:
        check(
            c.status(n)['status'] == 'Maintenance' and c.status(n)['mode'] == 'maintenance',
            f'{n} does not say so',
        )
    check(
        c.cli(rest[0], 'status', check=False).returncode == 1,
        'a suspended cluster is not protected',
    )
    for words in (
        ['group', 'move', 'web'],
        ['group', 'stop', 'web'],
        ['group', 'start', 'web'],
        ['resource', 'stop', 'a'],
        ['node', 'stop', owner, '--yes'],
        ['cluster', 'stop', '--yes'],
    ):
        c.refused(rest[0], *words, says='maintenance mode')
    c.power_off(owner)
    c.wait('the death to be seen', lambda: owner not in c.status(rest[0])['view']['members'])
    c.wait(
        'the group to be blocked',
        lambda: (c.object(rest[0], 'groups', 'web')['blocked'] or {}).get('code') == 'maintenance',
    )
    output = c.cli(rest[0], 'status', check=False).stdout
    check('not started: maintenance mode is on' in output, 'the verdict must say why')
    check(f'node {owner} is unreachable\n' in output, output)
    check(
        c.cli(rest[0], 'status', check=False).returncode == 2,
        'a service is down, in maintenance mode too',
    )
    check(c.current(rest[0], 'web') is None, 'nobody may take it over')
    for n in rest:  # Maintenance mode survives a restart of the daemons.
        c.kill_agent(n)
        c.start(n)
    for n in rest:
        c.wait_members(n, rest)
        check(c.status(n)['mode'] == 'maintenance', f'{n} has forgotten it')
    check(c.current(rest[0], 'web') is None, 'still nobody')
    c.boot(owner)
    c.wait('the reborn node to know', lambda: (c.status(owner) or {}).get('mode') == 'maintenance')
    c.do(rest[0], 'maintenance', 'off')
    c.wait_state(rest[1], 'groups', 'web', 'Online')
    check(c.status(rest[1])['mode'] == 'running', 'resumed')


@pytest.mark.root
@pytest.mark.slow
def test_node_stop_start_reboot_shutdown(use_cluster):
    """Stops, starts, reboots and shuts down single nodes. Groups move first, and peers see a
    graceful departure.
    """
    c = use_cluster(FlagFileCluster(one_group).up())
    owner = c.current('n1', 'web')
    c.refused(owner, 'node', 'stop', owner, code=64, says='will probably move to')
    c.refused(
        owner, 'node', 'reboot', 'n3' if owner != 'n3' else 'n2', code=64, says='will be rebooted'
    )
    c.do(owner, 'node', 'stop', owner, '--yes')
    rest = [n for n in c.names if n != owner]
    c.wait_state(rest[0], 'groups', 'web', 'Online')
    check(c.current(rest[0], 'web') != owner, 'it must have moved')
    c.wait('it to have left', lambda: c.object(rest[0], 'nodes', owner)['state'] == 'left')
    check(not c.events(rest[0], 'node-unreachable'), 'that is no death')
    check(c.powered(owner) == [], 'stop is no shutdown')
    c.do(rest[0], 'node', 'start', owner)
    c.settle()
    owner = c.current('n1', 'web')
    rest = [n for n in c.names if n != owner]
    c.do(rest[0], 'node', 'reboot', owner, '--yes')
    c.wait('the reboot', lambda: c.powered(owner) == ['reboot'])
    c.wait_state(rest[0], 'groups', 'web', 'Online')
    c.do(rest[0], 'node', 'shutdown', rest[1], '--yes', '--force')
    c.wait('the shutdown', lambda: c.powered(rest[1]) == ['shutdown'])
    c.wait(
        'the timeline to show the orderly stop',
        lambda: 'was stopped' in c.cli(rest[0], 'explain', 'web').stdout,
    )
    check(c.powered(rest[0]) == [], 'nobody else is touched')


@pytest.mark.root
@pytest.mark.slow
def test_last_needed_voter_stops_without_force(use_cluster):
    """With one node down, another one gives up its vote, and only its own groups stop (V13)."""

    def groups(c):
        return (
            '( '
            + group_config('web', c.program('a'), nodes=config_list('n1', 'n2'))
            + ', '
            + group_config('db', c.program('b'), nodes=config_list('n2'))
            + ' )'
        )

    c = use_cluster(FlagFileCluster(groups).up())
    c.power_off('n3')
    c.wait('it to be gone', lambda: c.object('n1', 'nodes', 'n3')['state'] == 'unreachable')
    c.do('n1', 'node', 'stop', 'n2', '--yes', '--wait')
    c.wait_members('n1', ['n1'])
    stopped = [e['message'].split()[1] for e in c.events('n1', 'group-stopping')]
    check(c.current('n1', 'web') == 'n1' and stopped == ['db'], f'stopped: {stopped}')
    c.do('n1', 'node', 'start', 'n2', '--wait')
    c.wait('db to start again', lambda: c.current('n1', 'db') == 'n2')


@pytest.mark.root
@pytest.mark.slow
def test_cluster_stop_start_reboot_shutdown(use_cluster):
    """Stops, starts and reboots the cluster. Groups stop in place, and each node runs its power
    action.
    """
    c = use_cluster(FlagFileCluster(one_group).up())
    placed = len([e for e in c.events('n1', 'group-starting')])
    c.refused('n1', 'cluster', 'stop', code=64, says='group web will stop')
    c.do('n1', 'cluster', 'stop', '--yes')
    c.wait(
        'all to have stopped',
        lambda: all(c.object(n, 'nodes', n)['mode'] == 'stopped' for n in c.names),
    )
    check(len(c.events('n1', 'group-starting')) == placed, 'a group wandered during the stop')
    check(not c.runs(), f'still running: {c.runs()}')
    check(c.cli('n2', 'status', check=False).returncode == 2, 'all services are down')
    c.refused('n2', 'group', 'start', 'web', code=2, says='To start it: holdfast cluster start')
    check(not c.events('n1', 'group-no-target'), 'nobody is missing where all were told to stop')
    c.do('n2', 'cluster', 'start')
    c.settle()
    c.do('n3', 'cluster', 'reboot', '--yes')
    c.wait('all to be rebooted', lambda: all(c.powered(n) == ['reboot'] for n in c.names))
    c.do('n1', 'cluster', 'start')
    c.settle()
    c.do('n1', 'cluster', 'shutdown', '--yes')
    c.wait(
        'all to be powered off',
        lambda: all(c.powered(n) == ['reboot', 'shutdown'] for n in c.names),
    )


def pause_under_ratio(c):
    c.do('n1', 'toratio', 'set', '10', '6s')
    # The command returns once its record is replicated. The timeout multiplier takes effect only
    # after the longer lease duration is saved to disk (P4).
    for n in c.names:
        c.wait(
            f'the ratio to be in force at {n}',
            lambda n=n: (
                lambda s: s['ratio'] == 10 and s['timeout_in_force_us'] == 10 * s['timeout_us']
            )(c.status(n)),
        )
    left = json.loads(c.cli('n3', 'toratio', 'show', '--json').stdout)['left_us']
    check(0 < left <= 6000000, f'left {left}')
    c.freeze('n3')
    time.sleep(0.9)  # three times the normal timeout of 300 ms
    c.thaw('n3')


@pytest.mark.root
@pytest.mark.slow
def test_timeout_ratio_applies_and_expires(use_cluster):
    """The timeout multiplier applies on all nodes, lets the cluster tolerate a long pause of a
    daemon, and expires automatically.
    """
    c = use_cluster(FlagFileCluster(one_group).up())
    with realtime_priority():  # the pause must end before the timeout multiplier expires
        pause_under_ratio(c)
    check(
        not c.events('n1', 'node-unreachable') and not c.events('n2', 'node-unreachable'),
        'nobody died',
    )
    c.wait('the ratio to end', lambda: all(c.status(n)['ratio'] == 1 for n in c.names))
    for n in c.names:
        c.wait(f'{n} to say that it ended', lambda n=n: c.events(n, 'ratio-ended'))
    began, ended = (
        min(e['wall_us'] for e in c.events('n1', name)) for name in ('ratio-set', 'ratio-ended')
    )
    took = (ended - began) / 1e6
    check(5 < took < 12, f'it was in force for {took:.1f} s instead of 6')
    c.do('n2', 'toratio', 'set', '2', '30d')
    c.do('n3', 'toratio', 'reset')
    c.wait(
        'the reset',
        lambda: c.cli('n1', 'toratio', 'show').stdout.startswith('current ratio   : 1\n'),
    )
    c.do('n1', 'toratio', 'set', '2', '1h')
    c.do('n1', 'toratio', 'set', '1')
    c.wait('ratio 1 to restore', lambda: c.status('n2')['ratio'] == 1)
    report(f'expired after {took:.1f} s')


def monitor_program(c):
    return f'[ "/bin/sh", "-c", "test ! -e {c.dir}/sick-$0 || {{ echo sick; exit 2; }}", "%s" ]'


def monitor_configs(c):
    check_of = monitor_program(c)
    return ', '.join(
        [
            f'{{ name = "well"; type = "script"; command = {check_of % "well"}; interval = '
            '"100ms"; timeout = "30s"; '
            f'nodes = [ "n1", "n2" ]; }}',
            f'{{ name = "patient"; type = "script"; command = {check_of % "patient"}; interval = '
            '"100ms"; timeout = "30s"; '
            f'retries = 100; }}',
            f'{{ name = "critical"; type = "script"; command = {check_of % "critical"}; interval '
            '= "100ms"; timeout = "30s"; '
            f'critical = true; nodes = [ "n3" ]; }}',
            f'{{ name = "follower"; type = "script"; command = {check_of % "follower"}; interval '
            '= "100ms"; timeout = "30s"; '
            f'target = "b"; timing = "active"; first_wait = "0"; restarts = 1; failovers = 1; }}',
        ]
    )


@pytest.mark.root
@pytest.mark.slow
def test_monitor_states(use_cluster):
    """Tests every monitor status, suspend and resume, injected failures, and statistics."""
    c = use_cluster(FlagFileCluster(one_group, monitor_configs).up())
    owner = c.current('n1', 'web')
    idle = next(n for n in c.names if n != owner)
    for m in ('well', 'patient', 'critical', 'follower'):
        c.wait_state('n1', 'monitors', m, 'Normal')
    lines = dict(line.split(None, 1) for line in c.cli('n1', 'monitor', 'list').stdout.splitlines())
    check(
        f'{owner}=Normal' in lines['follower'] and f'{idle}=Offline' in lines['follower'],
        lines['follower'],
    )
    c.flag('sick-patient')
    c.wait_state('n2', 'monitors', 'patient', 'Caution')
    c.flag('sick-patient', False)
    c.wait_state('n2', 'monitors', 'patient', 'Normal')
    c.flag('sick-critical')
    c.wait_state('n2', 'monitors', 'critical', 'Error')
    check(
        c.object('n2', 'nodes', 'n3')['critical_in_error'] == ['critical'],
        'the server must say so',
    )
    c.wait_state('n1', 'monitors', 'critical', 'Error')
    c.refused('n1', 'group', 'move', 'web', 'n3', says='a monitor reports an error on node n3')
    c.flag('sick-critical', False)
    c.wait_state('n2', 'monitors', 'critical', 'Normal')
    c.do('n1', 'monitor', 'fail', 'well', '--node', 'n1')
    c.wait_state('n3', 'monitors', 'well', 'Caution')
    c.do('n2', 'monitor', 'fail', 'well')
    c.wait_state('n3', 'monitors', 'well', 'Error')
    output = c.cli('n3', 'status', check=False).stdout
    check('well has an injected failure on n1, n2' in output, 'the verdict must say so')
    c.do('n3', 'monitor', 'unfail', 'well')
    c.wait_state('n3', 'monitors', 'well', 'Normal')
    c.do('n1', 'monitor', 'suspend', 'well')
    c.wait_state('n2', 'monitors', 'well', 'Suspend')
    checks = c.object('n1', 'monitors', 'well')['statistics']['checks']
    c.do('n2', 'monitor', 'resume', 'well', '--node', 'n2')
    check('n1=Suspend,n2=' in c.cli('n2', 'monitor', 'list', 'well').stdout, 'resumed on n2 only')
    c.do('n2', 'monitor', 'resume', 'well')
    c.wait('figures', lambda: c.object('n1', 'monitors', 'well')['statistics']['checks'] > checks)
    s = c.object('n1', 'monitors', 'well')['statistics']
    check(0 < s['mean_us'] <= s['max_us'] and s['failures'] > 0, f'figures: {s}')
    c.do('n1', 'group', 'stop', 'web')
    c.wait_state('n1', 'monitors', 'follower', 'Offline')
    for n in (n for n in c.names if n != 'n1'):
        # If only the daemons were killed, their kernels would keep granting leases (K8).
        c.power_off(n)
    c.wait_state('n1', 'monitors', 'well', 'Unknown')


def test_monitor_recovery(use_cluster):
    """A failing monitor causes a restart in place and then a failover. The timeline shows both."""
    c = use_cluster(FlagFileCluster(one_group, monitor_configs).up())
    owner = c.current('n1', 'web')
    c.wait_state('n1', 'monitors', 'follower', 'Normal')
    c.do('n1', 'monitor', 'fail', 'follower', '--node', owner)
    new_owner = c.wait(
        'the group to move',
        lambda: next(
            (
                n
                for n in c.names
                if n not in (owner, None)
                and c.current(n, 'web') == n
                and c.state(n, 'groups', 'web') == 'Online'
            ),
            None,
        ),
    )
    for part in (
        'monitor follower reported an error',
        'monitor reports an error: follower',
        'restart by monitor: follower',
        # Wait for each entry, because the events of other nodes arrive with a short delay.
        'failover by monitor: follower',
        'group online',
    ):
        c.wait(
            f'the timeline to have {part!r}',
            lambda p=part: p in c.cli(new_owner, 'explain', 'web', '--detail').stdout,
        )
    check(len(c.events(owner, 'monitor-restart')) == 1, 'one restart before')
    c.do('n1', 'monitor', 'unfail', 'follower')
    report(f'restarted, then moved to {new_owner}')


@pytest.mark.root
@pytest.mark.slow
def test_invalid_commands_are_rejected(use_cluster):
    """Unknown names, wrong states and missing quorum cause a clear error and no partial change."""

    def groups(c):
        return (
            '( '
            + group_config('web', c.program('a'), nodes=config_list('n1', 'n2'))
            + ', '
            + group_config('db', c.program('d'), autostart='false')
            + ' ); '
            'exclusions = ( { name = "apart"; kind = "absolute"; groups = [ "web", "db" ]; } )'
        )

    c = use_cluster(FlagFileCluster(groups).up())
    owner = c.current('n1', 'web')
    c.refused('n1', 'group', 'start', 'nope', says="there is no group 'nope'")
    c.refused('n1', 'resource', 'stop', 'nope', says="there is no resource 'nope'")
    c.refused('n1', 'monitor', 'suspend', 'nope', says="there is no monitor 'nope'")
    c.refused('n1', 'node', 'reboot', 'nope', '--yes', says="there is no node 'nope'")
    c.refused('n1', 'status', '--xcl', 'nope', says="there is no exclusion 'nope'")
    c.refused('n1', 'group', 'move', 'web', 'n3', says="n3 is not in the group's node list")
    c.refused('n1', 'group', 'move', 'db', says='db is stopped')
    c.refused('n1', 'group', 'start', 'db', owner, says=f'the group from running on node {owner}')
    check(c.state('n1', 'groups', 'db') == 'Offline', 'nothing half done')
    c.cut('n3')
    c.wait('n3 to be alone', lambda: not (c.status('n3') or {}).get('quorate', True))
    c.refused('n3', 'maintenance', 'on', code=2, says='no quorum')
    c.wait('n1 to miss n3', lambda: c.object('n1', 'nodes', 'n3')['state'] == 'unreachable')
    c.refused(
        'n1',
        'node',
        'start',
        'n3',
        says='node n3 is unreachable. If the node is powered on, start holdfastd on it',
    )
    check(c.status('n1')['mode'] == 'running', 'nothing half done')


def check_start_does_not_move(c, owner, others):
    """Checks that a start command never moves a running group, and reports when there is nothing to
    do.
    """
    move = (
        f'group web runs on node {owner}, not on {others[0]}. To move it: holdfast group move web '
        f'{others[0]}'
    )
    for more in ([], ['--wait']):
        c.refused('n1', 'group', 'start', 'web', others[0], *more, says=move)
        c.refused('n1', 'resource', 'start', 'a', '--node', others[0], *more, says=move)
    out = c.cli('n1', 'group', 'start', 'web', owner).stdout
    check(out == f'group web is online on {owner}: nothing to do\n', out)
    check(c.current('n1', 'web') == owner, 'it has moved')


@pytest.mark.root
@pytest.mark.slow
def test_concurrent_commands():
    """A command either completes, is in progress, or fails with a reason. It is never accepted and
    then ignored.
    """
    with FlagFileCluster(one_group).up() as c, ThreadPoolExecutor(2) as pool:
        owner = c.current('n1', 'web')
        others = [n for n in c.names if n != owner]
        check_start_does_not_move(c, owner, others)
        conflicts = 0

        def move_to(node):
            with realtime_priority():
                return c.cli(node, 'group', 'move', 'web', node, check=False)

        for _ in range(20):  # two administrators issue conflicting commands simultaneously
            output = list(pool.map(move_to, others))
            accepted = [n for n, r in zip(others, output) if r.returncode == 0]
            # On a busy machine one command can start so late that the two do not overlap.
            if len(accepted) < 2:
                conflicts += 1
                check(
                    sorted(r.returncode for r in output) == [0, 1],
                    f'one of two is carried out: {output}',
                )
                check(
                    f'issued on node {accepted[0]}'
                    in max(output, key=lambda r: r.returncode).stderr,
                    f'by whom: {output}',
                )
            c.wait_group('n1', 'web', current=accepted)
            c.wait_agreed()
            c.do('n1', 'group', 'move', 'web', owner)
            if conflicts == 5:
                break
        check(conflicts == 5, f'only {conflicts} of 20 simultaneous commands were refused')
        c.flag('slow-stop-b')

        def answers():  # The events of earlier commands on other nodes may still be arriving.
            return sum(e['origin'] == 'n1' for e in c.events('n1', 'request-answered'))

        answered = answers()
        first = pool.submit(c.cli, 'n1', 'group', 'move', 'web', others[0], '--wait', check=False)
        # Wait until the first command is accepted. Otherwise the two commands would count as
        # simultaneous.
        c.wait('it to be accepted', lambda: answers() > answered)
        c.wait_state('n1', 'groups', 'web', 'Offline Pending')
        c.cli('n2', 'group', 'move', 'web', others[1])
        output = first.result()
        check(
            output.returncode == 1
            and 'superseded by a later command issued on node n2' in output.stderr,
            f'{output}',
        )
        c.cli('n3', 'maintenance', 'on')  # A move that is in progress still completes.
        c.flag('slow-stop-b', False)
        c.wait_group('n1', 'web', current=[others[1]])
        c.do('n1', 'maintenance', 'off')
        c.flag('fail-stop-a')
        c.refused(
            'n1',
            'cluster',
            'stop',
            '--yes',
            '--wait',
            '--timeout',
            '30',
            says=f'group web did not stop on {others[1]}',
        )


@pytest.mark.root
@pytest.mark.slow
def test_commands_outside_cluster(use_cluster):
    """A node that is not a cluster member forwards queries and commands to a member. If no member
    is reachable, the node reports its local view.
    """
    c = use_cluster(FlagFileCluster(one_group).up())
    owner = c.current('n1', 'web')
    n, other = [x for x in c.names if x != owner]
    asked = f'using node {{}}, because {n} is not a cluster member\n'
    c.wait_forwarding()
    c.do(owner, 'node', 'stop', n, '--yes')
    r = c.cli(n, 'status', check=False)
    check(
        any(r.stdout.startswith(asked.format(m) + 'maintenance: ') for m in (owner, other))
        and r.returncode == 1,
        f'{r}',
    )
    check(
        'not in the cluster' in c.cli(n, 'status', '--local', check=False).stdout,
        'its own view is still to be had',
    )
    r = c.cli(n, 'group', 'list', 'web')
    check(
        f' Online  {owner} ' in r.stdout and r.stderr in (asked.format(owner), asked.format(other)),
        f'{r}',
    )
    c.refused(
        n, 'group', 'start', 'web', other, says=f'group web runs on node {owner}, not on {other}'
    )
    c.cli(n, 'group', 'move', 'web', other, '--wait')
    check(c.current(other, 'web') == other, 'the order was not executed')
    c.cli(n, 'node', 'start', n, '--wait')
    c.settle()
    c.deafen(n)  # The node receives no heartbeats, but can still forward commands.
    c.wait('it to be outside', lambda: not c.status(n)['quorate'])
    check('using node' in c.cli(n, 'status', check=False).stdout, 'isolated')
    c.hear(n)
    c.settle()
    c.cut(n)
    c.wait('it to be alone', lambda: not c.status(n)['quorate'])
    # The status Caution means that the node is prevented from joining.
    c.wait_state(n, 'nodes', n, 'Caution')
    with realtime_priority():
        began = time.monotonic()
        r = c.cli(n, 'status', check=False)
        took = time.monotonic() - began
    check(
        f'{n} has no quorum and cannot reach a cluster member' in r.stderr
        and r.returncode == 2,
        f'{r}',
    )
    check(took < 4, f'the command waited {took:.1f} s for unreachable nodes')


@pytest.mark.root
@pytest.mark.slow
def test_sigterm_with_failing_stop(use_cluster):
    """After SIGTERM and a failed stop, the daemon waits only for the timeouts of its local
    resources.
    """

    def groups(c):
        return (
            '( '
            + group_config(
                'web', c.program('a', stop_timeout='"2s"'), nodes=config_list('n1', 'n2')
            )
            + ', '
            + group_config('far', c.program('f', stop_timeout='"1h"'), nodes=config_list('n3'))
            + ' )'
        )

    c = use_cluster(FlagFileCluster(groups).up())
    owner = c.wait_group('n3', 'web')['current']
    other = next(n for n in ('n1', 'n2') if n != owner)
    c.flag('fail-stop-a')
    began = time.monotonic()
    c.signal(owner, signal.SIGTERM, tree=False)
    c.wait('the agent to end', lambda: c.agents[owner].poll() is not None, 60)
    took = time.monotonic() - began
    c.wait_members('n3', [n for n in c.names if n != owner])
    c.wait(
        'the group to wait for its proof',
        lambda: owner in [c.object(n, 'groups', 'web')['may_run_on'] for n in (other, 'n3')],
    )
    check(len(c.runs()) == 2, 'what did not stop is not taken over')
    report(f'ended after {took:.0f} s')


@pytest.mark.root
@pytest.mark.slow
def test_sigterm_on_all_nodes(use_cluster):
    """If all daemons get SIGTERM, idle nodes keep voting until the last group has stopped."""

    def groups(c):
        return (
            '( '
            + group_config(
                'web', c.program('a', stop_timeout='"60s"'), nodes=config_list('n1', 'n2', 'n3')
            )
            + ' )'
        )

    c = use_cluster(FlagFileCluster(groups).up())
    c.flag('slow-stop-a')
    began = time.monotonic()
    for n in c.names:
        c.signal(n, signal.SIGTERM, tree=False)
    # Wait for longer than an idle daemon would normally take to exit. One node may exit early,
    # because its vote is not needed for quorum until it learns that the other nodes are exiting
    # too.

    def ended():
        return [n for n, a in c.agents.items() if a.poll() is not None]

    c.wait(
        '12 s, or two agents to end',
        lambda: time.monotonic() - began > 12 or 'n1' in ended() or len(ended()) > 1,
        30,
    )
    check(ended() in ([], ['n2'], ['n3']), 'votes went away while a group was being stopped')
    c.flag('slow-stop-a', False)
    c.wait('all to end', lambda: all(a.poll() is not None for a in c.agents.values()), 30)
    check(all(a.poll() == 0 for a in c.agents.values()), 'not in good order')
    report(f'ended after {time.monotonic() - began:.0f} s')
