# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests a manager process (docs/design/manager.md) that hangs, starves or dies.

No service or failover may depend on the manager, and its replacement must answer pending clients.
"""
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
from lib import BIN, Cluster, check, other_node, report
from test_configuration import DaemonConnection
from test_hostile import view_epochs, start_served_watch
from test_bpf_datapath import check_no_request_lost

pytestmark = [pytest.mark.root, pytest.mark.slow]

FAILOVERS = (
    'cut',
    'blocked_port',
    'kill_node',
    'kill_agent',
    'partition',
    'planned_move',
    'deaf_owner',
    'one_of_two_links',
    'coordinator_lost',
    'graceful_shutdown',
)


def manager_pid(c, node):
    return c.wait(f'the manager of {node}', lambda: trouble.find_manager(c.agents[node].pid))


def wait_healthy(c, node):
    c.wait(f'{node} to be healthy', lambda: c.status(node)['verdict']['level'] == 'healthy')


@pytest.mark.serial
def test_faulty_manager_is_replaced(cluster):
    """After each kind of fault, the next command succeeds, the service is unaffected, and an event
    subscriber keeps receiving events.
    """

    def followed():
        with open(f'{c.dir}/follower.log', encoding='utf-8') as f:
            return len(f.readlines())

    c = cluster
    owner, w = c.wait_stable(), start_served_watch(c)
    begin, before, queried_node = w.now(), view_epochs(c), other_node(c, owner)
    wait_healthy(c, queried_node)
    c.spawn_on_host(
        [
            os.path.join(BIN, 'holdfast'),
            '--socket',
            c.socket(queried_node),
            'events',
            '--follow',
            '-n',
            '3',
        ],
        'follower.log',
    )
    c.wait('the newest events', lambda: followed() >= 3)
    for what, make in trouble.MANAGER_FAULTS.items():
        for command in (['status'], ['explain']):
            manager = manager_pid(c, queried_node)
            make(manager)
            result = c.cli(queried_node, *command, check=False)
            check(result.returncode == 0, f'{command} after {what}: {result.stdout}{result.stderr}')
            check(
                manager_pid(c, queried_node) != manager,
                f'the manager was not replaced after {what}',
            )
    outage = check_no_request_lost(c, w, begin)
    check(view_epochs(c) == before and c.address_owners() == [owner], 'something happened')
    check('holdfast-manager on' in c.cli(queried_node, 'events').stdout, 'no event tells of it')
    lines = followed()
    for make in trouble.MANAGER_FAULTS.values():
        make(manager_pid(c, queried_node))
        owner = other_node(c, owner)
        c.cli(queried_node, 'group', 'move', 'web', owner, '--wait')
        check(c.address_owners() == [owner], 'it was not moved')
    c.wait('the follower to tell of the moves', lambda: followed() > lines)
    report(f'each question was answered; longest silence {outage:.0f} ms')


def read_status_socket(path, uid=0):
    """Connects to the status socket as `uid`, and returns the number of bytes received."""
    code = (
        'import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); '
        'print(len(s.makefile("rb").read()))'
    )
    directory, name = os.path.split(path)
    return int(
        subprocess.run(
            ['/usr/bin/python3', '-c', code, name],
            cwd=directory,
            user=uid,
            group=uid,
            extra_groups=[],
            capture_output=True,
            check=True,
        ).stdout
    )


def accepts_passed_fds(path):
    with socket.socket(socket.AF_UNIX) as s, open(os.devnull, 'rb') as null, contextlib.suppress(
        PermissionError
    ):
        s.connect(path)
        return socket.send_fds(s, [b' '], [null.fileno()]) > 0
    return False


def test_status_fast_path(cluster):
    """`holdfast status` works without a connection to the daemon. This shortcut never returns stale
    data, and returns no data to unauthorized users or while the daemon hangs.
    """
    c = cluster
    owner = c.wait_stable()
    queried_node = other_node(c, owner)
    path = c.socket(queried_node)
    os.rename(path, f'{path}.away')
    os.mknod(path)
    c.wait(
        'a status without the socket of the agent',
        lambda: c.cli(queried_node, 'status', check=False).returncode == 0,
    )
    os.rename(f'{path}.away', path)

    for _ in range(10):
        owner = other_node(c, owner)
        c.cli(queried_node, 'status', check=False)
        c.cli(queried_node, 'group', 'move', 'web', owner, '--wait')
        shown = json.loads(c.cli(queried_node, 'status', '--json', check=False).stdout)['groups'][0]
        check(shown['current'] == owner, f'moved to {owner}, but: {shown}')

    c.wait('a status for root', lambda: read_status_socket(f'{path}.status') > 0)
    check(read_status_socket(f'{path}.status', 65534) == 0, 'a stranger got something')

    if tuple(map(int, re.findall(r'\d+', os.uname().release)[:2])) >= (6, 16):
        check(not accepts_passed_fds(path), 'the agent takes descriptors from clients')

    os.rename(path, f'{path}.away')
    os.mknod(path)
    # The manager's user now differs from the owner of the daemon's socket.
    os.chown(path, 65534, -1)
    check(
        'not reachable' in c.cli(queried_node, 'status', check=False).stderr,
        'the shortcut of another user was believed',
    )
    os.rename(f'{path}.away', path)

    c.agents[queried_node].send_signal(signal.SIGSTOP)
    c.wait('silence for an agent that hangs', lambda: read_status_socket(f'{path}.status') == 0)
    c.agents[queried_node].send_signal(signal.SIGCONT)
    c.wait('a status again', lambda: read_status_socket(f'{path}.status') > 0)
    c.agents[queried_node].terminate()
    c.agents[queried_node].wait()
    check(
        'not reachable' in c.cli(queried_node, 'status', check=False).stderr,
        'a status of an agent that has ended',
    )


@pytest.mark.serial
def test_failover_with_manager_faults(monkeypatch):
    """The failover scenarios meet their limits while managers are killed, stopped and starved."""
    seed = int(os.environ.get('SEED') or 1)
    trouble.fault_counts.clear()
    for i, name in enumerate(FAILOVERS):
        report(f'{name}, SEED={seed}')
        monkeypatch.setenv('TROUBLE', str(seed + i))
        scenario = getattr(test_scenarios, f'test_{name}')
        with contextlib.ExitStack() as stack:
            if 'cluster' in inspect.signature(scenario).parameters:
                scenario(cluster=stack.enter_context(Cluster().up()))
            else:
                scenario(use_cluster=stack.enter_context)
    check(
        all(trouble.fault_counts[what] for what in trouble.MANAGER_FAULTS),
        f'too little was done to them: {dict(trouble.fault_counts)}',
    )


def make_private_program_dir(c):
    """Creates a program directory in which the manager can be replaced, and returns its path."""
    programs = f'{c.dir}/programs'
    os.mkdir(programs)
    for name in os.listdir(BIN):
        (shutil.copy if name in ('holdfastd', 'holdfast-manager') else os.symlink)(
            os.path.realpath(f'{BIN}/{name}'), f'{programs}/{name}'
        )
    return programs


def test_incompatible_manager_binary(use_cluster):
    """The manager's executable is replaced with an incompatible version, but the daemon keeps using
    the original. Commands must also take effect on a node that has no working manager.
    """
    c = use_cluster(Cluster().up(start=False))
    programs = make_private_program_dir(c)
    for n in c.names:
        c.start(n, programs)
    owner = c.wait_stable()
    wait_healthy(c, owner)
    shutil.copy('/bin/false', f'{programs}/new')
    os.rename(f'{programs}/new', f'{programs}/holdfast-manager')
    os.kill(manager_pid(c, owner), signal.SIGKILL)
    c.cli(owner, 'status')

    alone = other_node(c, owner)
    c.agents[alone].terminate()
    c.agents[alone].wait()
    c.start(alone, programs)
    c.wait(
        'its refusal',
        lambda: 'holdfast-manager is not responding' in c.cli(alone, 'status', check=False).stderr,
    )
    c.wait(
        'a command without a manager',
        lambda: c.cli(alone, 'group', 'move', 'web', alone, check=False).returncode == 0,
    )
    c.wait('the group to move', lambda: c.address_owners() == [alone])
    # Send the request as the API server does, first to a node without a manager and then to a node
    # that has one.
    for queried_node, to in ((alone, owner), (owner, alone)):
        c.wait_group(owner, 'web')
        check(
            DaemonConnection(c, queried_node).call('GroupMove', group='web', node=to, idle=True)[
                'outcome'
            ]
            == 'accepted',
            f'idle on {queried_node}',
        )
        c.wait('the group to move', lambda: c.address_owners() == [to])
