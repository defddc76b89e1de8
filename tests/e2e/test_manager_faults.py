# SPDX-License-Identifier: GPL-3.0-or-later
"""The manager (docs/manager.md) may hang, starve and die: no service or failover depends on it, and who asks gets his answer from the next one."""
import contextlib
import json
import inspect
import os
import re
import shutil
import signal
import socket
import subprocess

import pytest

import test_scenarios
import trouble
from lib import BIN, Cluster, check, other, report
from test_configuration import Agent
from test_hostile import epochs, watched
from test_kernel import nothing_lost

pytestmark = [pytest.mark.root, pytest.mark.slow]

FAILOVERS = ('cut', 'blocked_port', 'kill_node', 'kill_agent', 'partition', 'planned_move', 'deaf_owner',
             'one_of_two_links', 'coordinator_lost', 'graceful_shutdown')


def manager_of(c, node):
    return c.wait(f'the manager of {node}', lambda: trouble.find_manager(c.agents[node].pid))


def wait_healthy(c, node):
    c.wait(f'{node} to be healthy', lambda: c.status(node)['verdict']['level'] == 'healthy')


@pytest.mark.serial
def test_manager_dies(cluster):
    """After each kind of trouble the very next command is answered; the service sees nothing, and who follows the events goes on."""
    def followed():
        with open(f'{c.dir}/follower.log', encoding='utf-8') as f:
            return len(f.readlines())
    c = cluster
    owner, w = c.wait_stable(), watched(c)
    begin, before, asked = w.now(), epochs(c), other(c, owner)
    wait_healthy(c, asked)
    c.spawn_here([os.path.join(BIN, 'holdfast'), '--socket', c.socket(asked), 'events', '--follow', '-n', '3'], 'follower.log')
    c.wait('the newest events', lambda: followed() >= 3)
    for what, make in trouble.TROUBLES.items():
        for command in (['status'], ['explain']):
            manager = manager_of(c, asked)
            make(manager)
            said = c.cli(asked, *command, check=False)
            check(said.returncode == 0, f'{command} after {what}: {said.stdout}{said.stderr}')
            check(manager_of(c, asked) != manager, f'the manager was not replaced after {what}')
    silence = nothing_lost(c, w, begin)
    check(epochs(c) == before and c.holders() == [owner], 'something happened')
    check('holdfast-manager on' in c.cli(asked, 'events').stdout, 'no event tells of it')
    lines = followed()
    for make in trouble.TROUBLES.values():
        make(manager_of(c, asked))
        owner = other(c, owner)
        c.cli(asked, 'group', 'move', 'web', owner, '--wait')
        check(c.holders() == [owner], 'it was not moved')
    c.wait('the follower to tell of the moves', lambda: followed() > lines)
    report(f'each question was answered; longest silence {silence:.0f} ms')


def read_shortcut(path, uid=0):
    """All that a user gets who connects."""
    code = 'import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); print(len(s.makefile("rb").read()))'
    folder, name = os.path.split(path)
    return int(subprocess.run(['/usr/bin/python3', '-c', code, name], cwd=folder, user=uid, group=uid, extra_groups=[], capture_output=True, check=True).stdout)


def takes_descriptors(path):
    with socket.socket(socket.AF_UNIX) as s, open(os.devnull, 'rb') as null, contextlib.suppress(PermissionError):
        s.connect(path)
        return socket.send_fds(s, [b' '], [null.fileno()]) > 0
    return False


def test_status_fast_path(cluster):
    """`holdfast status` needs no connection to the agent, and yet tells nothing old, nothing to strangers, and nothing for an agent that hangs."""
    c = cluster
    owner = c.wait_stable()
    asked = other(c, owner)
    path = c.socket(asked)
    os.rename(path, f'{path}.away')
    os.mknod(path)
    c.wait('a status without the socket of the agent', lambda: c.cli(asked, 'status', check=False).returncode == 0)
    os.rename(f'{path}.away', path)

    for _ in range(10):
        owner = other(c, owner)
        c.cli(asked, 'status', check=False)
        c.cli(asked, 'group', 'move', 'web', owner, '--wait')
        shown = json.loads(c.cli(asked, 'status', '--json', check=False).stdout)['groups'][0]
        check(shown['current'] == owner, f'moved to {owner}, but: {shown}')

    c.wait('a status for root', lambda: read_shortcut(f'{path}.status') > 0)
    check(read_shortcut(f'{path}.status', 65534) == 0, 'a stranger got something')

    if tuple(map(int, re.findall(r'\d+', os.uname().release)[:2])) >= (6, 16):
        check(not takes_descriptors(path), 'the agent takes descriptors from clients')

    os.rename(path, f'{path}.away')
    os.mknod(path)
    os.chown(path, 65534, -1)  # now the manager is somebody else than who owns the agent's socket
    check('not reachable' in c.cli(asked, 'status', check=False).stderr, 'the shortcut of another user was believed')
    os.rename(f'{path}.away', path)

    c.agents[asked].send_signal(signal.SIGSTOP)
    c.wait('silence for an agent that hangs', lambda: read_shortcut(f'{path}.status') == 0)
    c.agents[asked].send_signal(signal.SIGCONT)
    c.wait('a status again', lambda: read_shortcut(f'{path}.status') > 0)
    c.agents[asked].terminate()
    c.agents[asked].wait()
    check('not reachable' in c.cli(asked, 'status', check=False).stderr, 'a status of an agent that has ended')


@pytest.mark.serial
def test_failover_with_manager_faults(monkeypatch):
    """The failover scenarios keep their limits while managers are killed, frozen and starved."""
    seed = int(os.environ.get('SEED') or 1)
    trouble.done.clear()
    for i, name in enumerate(FAILOVERS):
        report(f'{name}, SEED={seed}')
        monkeypatch.setenv('TROUBLE', str(seed + i))
        scenario = getattr(test_scenarios, f'test_{name}')
        with contextlib.ExitStack() as stack:
            if 'cluster' in inspect.signature(scenario).parameters:
                scenario(cluster=stack.enter_context(Cluster().up()))
            else:
                scenario(use_cluster=stack.enter_context)
    check(all(trouble.done[what] for what in trouble.TROUBLES), f'too little was done to them: {dict(trouble.done)}')


def programs_of_its_own(c):
    """A folder of programs in which the manager can be replaced."""
    programs = f'{c.dir}/programs'
    os.mkdir(programs)
    for name in os.listdir(BIN):
        (shutil.copy if name in ('holdfastd', 'holdfast-manager') else os.symlink)(os.path.realpath(f'{BIN}/{name}'), f'{programs}/{name}')
    return programs


def test_manager_upgraded(use_cluster):
    """The file of the manager is replaced by one that cannot work with this agent, which keeps to its own. Without any, commands still take effect."""
    c = use_cluster(Cluster().up(start=False))
    programs = programs_of_its_own(c)
    for n in c.names:
        c.start(n, programs)
    owner = c.wait_stable()
    wait_healthy(c, owner)
    shutil.copy('/bin/false', f'{programs}/new')
    os.rename(f'{programs}/new', f'{programs}/holdfast-manager')
    os.kill(manager_of(c, owner), signal.SIGKILL)
    c.cli(owner, 'status')

    alone = other(c, owner)
    c.agents[alone].terminate()
    c.agents[alone].wait()
    c.start(alone, programs)
    c.wait('its refusal', lambda: 'holdfast-manager does not answer' in c.cli(alone, 'status', check=False).stderr)
    c.wait('a command without a manager', lambda: c.cli(alone, 'group', 'move', 'web', alone, check=False).returncode == 0)
    c.wait('the group to move', lambda: c.holders() == [alone])
    for asked, to in ((alone, owner), (owner, alone)):  # as the gateway asks: without a manager, and with one
        c.wait_group(owner, 'web')
        check(Agent(c, asked).call('GroupMove', group='web', server=to, idle=True)['answer'] == 'accepted', f'idle on {asked}')
        c.wait('the group to move', lambda: c.holders() == [to])
