# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the everyday commands against real daemons: status, standby, maintenance mode, restart and
`config edit`.
"""
import glob
import os
import pty
import re
import subprocess

import pytest

from lib import BIN
from test_fencing import PoweredCluster, wait_fencing_ready
from test_operations import FlagFileCluster

pytestmark = pytest.mark.netns


@pytest.fixture(name='c')
def cluster_with_service(use_cluster):
    def groups(c):
        return (
            '( { name = "web"; comment = "first"; accept_split_brain_risk = true; resources = ( '
            '{ type = "fip"; name = "vip"; address = "10.90.0.200/24"; }, '
            f'{c.program("a")}, {c.program("b", depends="""[ "a" ]""")} ); }} )'
        )

    c = use_cluster(FlagFileCluster(groups).up())
    c.wait_agreed()
    return c


def wait_for_status(c, node, pattern, code):
    def matches():
        result = c.cli(node, 'status', '--local', check=False)
        return result.returncode == code and re.search(pattern, result.stdout, re.S)

    c.wait(f'the status of {node} to match {pattern}', matches)


def run(c, node, *args, stdout=subprocess.PIPE, **env):
    return subprocess.run(
        [f'{BIN}/holdfast', '--socket', c.socket(node), *args],
        stdin=subprocess.DEVNULL,
        stdout=stdout,
        stderr=subprocess.PIPE,
        env=os.environ | env,
        text=True,
        check=False,
    )


def test_standby_survives_reboot_and_keeps_vote(c):
    wait_for_status(c, 'n2', r'^healthy.*\nweb +online +n1 +10.90.0.200', 0)
    c.cli('n1', 'node', 'standby', '--wait')
    assert c.address_owners() == ['n2']
    c.refused('n2', 'group', 'move', 'web', 'n1', says='holdfast node unstandby n1')
    c.wait_group('n3', 'web', current=['n2'])
    assert 'move to n3' in c.cli('n3', 'simulate', '--leave', 'n2', '--json').stdout
    c.wait('the explanation', lambda: 'node standby n1' in c.cli('n2', 'explain').stdout)
    c.power_off('n1')
    c.boot('n1')
    wait_for_status(c, 'n1', r'^maintenance.*\nn1 +standby +10.90.0.1 ', 1)
    c.power_off('n2')
    wait_for_status(c, 'n1', r'^degraded.*\nweb +online +n3 ', 1)
    for n in ('n1', 'n3'):
        c.wait('a restart', lambda n=n: run(c, n, 'group', 'restart', 'web').returncode == 0)
    c.wait_group('n1', 'web', current=['n3'])
    c.refused('n1', 'node', 'standby', 'n3', says='--force')
    c.refused('n1', 'node', 'stop', 'n3', '--yes', says='--force')
    c.cli('n1', 'node', 'standby', 'n3', '--force', '--wait')
    wait_for_status(c, 'n1', '^down.*nodes are in standby', 2)
    c.cli('n3', 'node', 'unstandby', 'n1')
    wait_for_status(c, 'n1', r'\nweb +online +n1 ', 1)
    c.power_off('n3')
    wait_for_status(c, 'n1', '^no quorum', 2)


def test_maintenance_mode_and_restart(c):
    for scope in ([], ['--node', 'n1'], ['--group', 'web']):
        c.cli('n2', 'maintenance', 'on', *scope)
        wait_for_status(c, 'n3', r'^maintenance.*\nweb +maintenance +n1 ', 1)
        c.refused('n2', 'group', 'restart', 'web', says='maintenance mode')
        assert 'maintenance mode' in c.cli('n1', 'may', 'reboot', check=False).stdout
        c.cli('n2', 'maintenance', 'off', *scope)
        wait_for_status(c, 'n3', '^healthy', 0)

    master, terminal = pty.openpty()
    assert run(c, 'n3', 'group', 'move', 'web', 'n2', stdout=terminal).returncode == 0
    os.close(terminal)
    with open(master, 'rb', buffering=0) as screen:
        assert any(b'web is online on n2' in line for line in screen)

    for command, restarted in (('resource b', 'b'), ('resource a', 'ab'), ('group web', 'ab')):
        for marker in c.runs():
            os.unlink(f'{c.dir}/{marker}')
        c.cli('n3', *command.replace(' ', ' restart ').split())
        assert ''.join(marker.split('-')[1] for marker in c.runs()) == restarted
        assert c.address_owners() == ['n2']


@pytest.mark.slow
@pytest.mark.parametrize('target', ['group web', 'resource a'])
def test_restart_continues_without_its_client(c, target):
    kind, name = target.split()
    c.flag('slow-stop-a')
    command = [f'{BIN}/holdfast', '--socket', c.socket('n2'), kind, 'restart', name]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as client:
        c.wait('b to stop', lambda: not any(m.startswith('runs-b') for m in c.runs()))
        client.kill()
    c.flag('slow-stop-a', False)
    c.wait('b to run again', lambda: any(m.startswith('runs-b') for m in c.runs()))
    wait_for_status(c, 'n3', r'^healthy.*\nweb +online +n1 ', 0)
    events = c.cli('n2', 'events', '--all').stdout
    assert re.search(rf'on n2 from root \({kind} restart \w+\): {kind} start', events)


def interrupt_restart(c, target, phase, command):
    """Runs `command` while the restart of `target` waits for resource a to stop or to start.
    Returns the exit code and the error message of the restart.
    """
    kind, name = target.split()
    c.flag(f'slow-{phase}-a')
    with subprocess.Popen(
        [f'{BIN}/holdfast', '--socket', c.socket('n2'), kind, 'restart', name],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
    ) as client:
        try:
            pending = 'Offline Pending' if phase == 'stop' else 'Online Pending'
            c.wait_state('n2', 'resources', 'a', pending)
            # Until the restart's own command is accepted, another one conflicts with it (N4).
            accepted = re.compile(f"command '{kind} {phase} {name}[^']*': accepted")
            c.wait('acceptance', lambda: accepted.search(c.cli('n2', 'events', '--all').stdout))
            c.cli('n3', *command.split())
        finally:
            c.flag(f'slow-{phase}-a', False)
        message = client.communicate()[1]
    c.wait_agreed()
    return client.returncode, message


@pytest.mark.slow
@pytest.mark.parametrize('phase', ['stop', 'start'])
@pytest.mark.parametrize('target', ['group web', 'resource a'])
def test_group_stop_cancels_a_restart(c, target, phase):
    code, message = interrupt_restart(c, target, phase, 'group stop web')
    assert c.object('n2', 'groups', 'web')['target_state'] == 'offline'
    assert code == 1 and 'superseded by a later command' in message
    c.wait_state('n2', 'groups', 'web', 'Offline')
    assert not c.runs()


@pytest.mark.slow
@pytest.mark.parametrize(
    'phase, name, stopped', [('start', 'a', ['a', 'b']), ('stop', 'vip', ['vip'])]
)
def test_resource_restart_respects_a_resource_stop(c, phase, name, stopped):
    code, _ = interrupt_restart(c, 'resource a', phase, f'resource stop {name}')
    assert [r for r in ('vip', 'a', 'b') if c.object('n2', 'resources', r)['stopped']] == stopped
    assert code == (1 if name == 'a' else 0)


@pytest.mark.slow
def test_group_restart_uses_another_node_if_its_node_is_refused(c):
    code, message = interrupt_restart(c, 'group web', 'stop', 'node standby n1')
    assert code == 0, message
    assert c.address_owners() in (['n2'], ['n3'])


@pytest.mark.slow
def test_manual_failover_is_not_healthy_but_allows_a_drill(c):
    c.wait_forwarding()
    text = c.config_text('n1').replace('name = "web";', 'name = "web"; failover = "manual";')
    with open(f'{c.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(text)
    c.cli('n1', 'config', 'apply', f'{c.dir}/new.conf', '--yes')
    for n in c.names:
        wait_for_status(c, n, '^degraded.*group web stays down until you start it', 1)
        c.wait('a quiet cluster', lambda n=n: c.status(n)['verdict']['config_limited'])
    assert c.status('n1')['status'] == 'Normal'
    c.cli('n1', 'drill', 'web', '--yes')


@pytest.mark.slow
@pytest.mark.parametrize(
    'name, headline, code',
    [('a', 'down: 1 of 1 group has failed', 2), ('b', 'degraded: 1 of 1 group has partly', 1)],
    ids=['whole', 'part'],
)
def test_failed_start_names_program_and_its_log(c, name, headline, code):
    c.flag(f'fail-start-{name}')
    c.refused('n2', 'group', 'restart', 'web', says='failed')
    for n in c.names:
        wait_for_status(
            c, n, rf'^{headline}.*resource {name} \(\S+/driver\).*-t holdfast-{name}', code
        )
    c.wait(
        'explain to report the failure',
        lambda: re.match(
            rf'.*web failed to start on n\d: resource {name}: .*exit status 1',
            c.cli('n1', 'explain').stdout,
        ),
    )


@pytest.mark.slow
def test_config_edit(c):
    def edit(editor):
        return run(c, 'n1', 'config', 'edit', '--yes', VISUAL=editor, TMPDIR=c.dir)

    c.wait_forwarding()
    assert 'not modified' in edit('true').stdout
    result = edit('sed -i s/first/second/')
    assert result.returncode == 0, result
    assert c.object('n3', 'groups', 'web')['comment'] == 'second'
    assert not glob.glob(f'{c.dir}/holdfast-*/holdfast.conf')

    result = edit('sed -i s/comment/coment/')
    (draft,) = glob.glob(f'{c.dir}/holdfast-*/holdfast.conf')
    assert result.returncode == 1 and f'Your version is in {draft}' in result.stderr
    assert os.stat(draft).st_mode & 0o777 == 0o600
    assert os.stat(os.path.dirname(draft)).st_mode & 0o777 == 0o700

    other = f'VISUAL="sed -i s/second/theirs/" {BIN}/holdfast --socket {c.socket("n1")}'
    result = edit(f'{other} config edit --yes; sed -i s/second/mine/')
    assert result.returncode == 1 and 'changed while you were editing' in result.stderr
    assert c.object('n3', 'groups', 'web')['comment'] == 'theirs'


def test_may_reboot_gives_same_answer_on_both_nodes_of_fenced_pair(use_cluster):
    c = use_cluster(PoweredCluster().up())
    wait_fencing_ready(c)
    for asked in c.names:
        c.wait_group(asked, 'web')  # A group that is still starting blocks the reboot.
        for target in c.names:
            result = c.cli(asked, 'may', 'reboot', target, check=False)
            assert result.returncode == 0, (asked, target, result.stdout)


def test_restart_is_refused_until_a_lost_node_is_confirmed_down(use_cluster):
    c = use_cluster(PoweredCluster(nodes=3).up())
    owner = wait_fencing_ready(c)
    other, lost = (n for n in c.names if n != owner)
    c.bmc[lost].die()
    c.crash(lost)
    c.wait('a new view', lambda: lost not in c.status(owner)['view']['members'])
    result = c.cli(owner, 'group', 'restart', 'web', '--timeout', '5', check=False)
    assert c.has_address(owner) and f'{lost} is confirmed down' in result.stderr, result
    c.cli(owner, 'fence', 'confirm', lost, '--i-checked-that-it-is-off')
    for n in (owner, other):
        c.wait('a restart', lambda n=n: run(c, n, 'group', 'restart', 'web').returncode == 0)


@pytest.mark.slow
def test_restarts_are_announced_early(c, tmp_path):
    def preview(old, new):
        path = tmp_path / 'new.conf'
        path.write_text(c.config_text('n1').replace(old, new, 1))
        commands = ['check'], ['apply', '--dry-run']
        results = [c.cli('n1', 'config', *command, str(path)) for command in commands]
        return [result.stdout + result.stderr for result in results]

    needs_restart = 'restart holdfastd|cluster stop|stopping the cluster'
    assert not re.search(needs_restart, ''.join(preview('', '')))
    for output in preview('agent = {', 'agent = { watchdog = { device = "/dev/null"; };'):
        assert re.search('warning: .*does not add or change agent.watchdog.*cluster', output)
    for output in preview('port = 7410;', 'port = 7500;'):
        assert re.search(r"(cluster stop'\)|stopping the cluster): port", output)


@pytest.mark.slow
def test_maintenance_off_names_group_that_remains_covered(c):
    c.do('n1', 'maintenance', 'on', '--group', 'web')
    c.do('n1', 'maintenance', 'on', '--node', 'n1')
    assert 'web remains in maintenance' in c.do('n1', 'maintenance', 'off')
    assert 'web remains in maintenance' in c.do('n1', 'maintenance', 'off', '--group', 'web')
    assert 'remains in maintenance' not in c.do('n1', 'maintenance', 'off', '--node', 'n1')


@pytest.mark.slow
def test_fenced_failover_is_listed_without_its_steps(use_cluster):
    c = use_cluster(PoweredCluster().up())
    owner = wait_fencing_ready(c)
    (survivor,) = set(c.names) - {owner}
    # The event of the first start must not be mistaken for the end of the failover.
    c.wait('the first start to be listed', lambda: c.events(survivor, 'group-online'))
    before = len(c.events(survivor))
    c.crash(owner)

    def listed():
        return [e['name'] for e in c.events(survivor)[before:] if not e.get('minor')]

    c.wait('the failover', lambda: 'group-online' in listed())
    names = listed()
    print(names)
    assert {'node-unreachable', 'fence-confirmed', 'group-placed'} <= set(names)
    if 'fence-failed' not in names:
        assert not {'fence-requested', 'fence-delayed', 'fence-started'} & set(names)
