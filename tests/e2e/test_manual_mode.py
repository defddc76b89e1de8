# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the manual mode of two machines, and the ways into it and out of it, on nodes that boot
systemd (docs/design/voters.md, V18 to V20). tests/lab/test_vm_manual_mode.py adds real DRBD.
"""
import pytest

from test_guides import PAIR, join
from test_service import ADD, CLUSTER, Services
from test_voters import FORCE, wait_problem, wait_voters

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

ADDRESS = '10.0.0.100:8080'
FORCE_QUORUM = ' '.join(('holdfast', *FORCE))


def count_starts(c, node):
    return len(c.events(node, 'resource-online'))


def test_pair_gives_up_its_arbiter_for_a_service(use_cluster):
    """Field case last-3."""
    c = use_cluster(Services(3)).up().create_cluster(PAIR, ['n1', 'n2'])
    add = f'{ADD} --isolate --manual-mode --yes'
    c.refuses(add, 'app.service is not installed')
    c.install_unit()
    c.refuses(f'{add} --dry-run', 'Manual mode: if its node fails', status=0)
    c.run('n1', add)
    c.run('n1', 'holdfast group move web n2 --wait')
    c.expect_answer(ADDRESS, 'n2')
    wait_voters(c, 'n1', ['n2'])
    assert 'run on n1: holdfast cluster force' in wait_problem(c, 'n1', 'manual-mode')['remedy']
    assert c.status('n1')['verdict']['config_limited']
    assert 'needs holdfast cluster force-quorum' in c.run('n1', 'holdfast simulate --down n2')

    server = c.main_pid('n2')
    c.die('n1')
    c.wait_members('n2', ['n2'])
    c.boot('n1')
    c.wait_members('n2', ['n1', 'n2'])
    assert c.main_pid('n2') == server

    c.die('n2')
    assert 'cluster force-quorum' in wait_problem(c, 'n1', 'voters-absent')['remedy']
    assert 'force-quorum' in c.run('n1', 'holdfast fence confirm n2 --i-checked-that-it-is-off')
    assert not c.main_pid('n1')
    c.run('n1', FORCE_QUORUM)
    c.expect_answer(ADDRESS, 'n1')

    # The record of n2 still gives it the vote.
    c.die('n1')
    c.boot('n2')
    assert 'may have replaced it' in wait_problem(c, 'n2', 'no-quorum')['message']
    wait_problem(c, 'n2', 'voters-absent')
    c.boot('n1')
    c.wait_members('n2', ['n1', 'n2'])
    c.wait('the service', lambda: c.group('n1', 'web')['status'] == 'Online')

    owner = c.group('n1', 'web')['current']
    starts = count_starts(c, owner)
    join(c, 'holdfast node add', 'n3', 'holdfast join 10.0.0.1/7413', '--witness')
    c.wait_healthy()
    assert count_starts(c, owner) == starts
    c.die(owner)
    c.expect_answer(ADDRESS, 'n2' if owner == 'n1' else 'n1')


def test_dead_witness_is_removed(use_cluster):
    """Field case last-1."""
    c = use_cluster(Services(3)).up().create_cluster(CLUSTER)
    c.install_unit()
    c.run('n1', f'{ADD} --isolate')
    server = c.main_pid('n1')
    c.die('n3')
    c.wait_members('n1', ['n1', 'n2'])
    c.refuses('holdfast node remove n3 --yes', 'add --manual-mode', status=64)
    c.run('n1', 'holdfast node remove n3 --yes --manual-mode')
    wait_voters(c, 'n2', ['n1'])
    c.run('n2', 'holdfast may reboot')
    c.die('n2')
    c.wait_members('n1', ['n1'])
    assert server and c.main_pid('n1') == server
    c.boot('n2')
    c.wait_members('n1', ['n1', 'n2'])

    c.run('n1', 'holdfast may reboot')
    c.run('n1', 'systemctl stop holdfast')
    c.expect_answer(ADDRESS, 'n2')
    c.wait_members('n2', ['n2'])
    c.run('n2', 'systemctl restart holdfast')
    c.wait('a start without the node that has left', lambda: c.main_pid('n2'))


@pytest.fixture
def pair(use_cluster):
    c = use_cluster(Services(3)).up().create_cluster(PAIR, ['n1', 'n2'])
    c.write('n1', '/root/new', PAIR.replace('arbiter =', 'manual_mode = true; arbiter ='))
    c.run('n1', 'holdfast config apply new --yes')
    wait_voters(c, 'n2', ['n1'])
    return c


def test_routine_work(pair):
    c = pair
    starts = count_starts(c, 'n1')
    for node in 'n1', 'n2':
        c.run(node, 'holdfastd --hand-over')
    c.wait_members('n1', ['n1', 'n2'])
    assert count_starts(c, 'n1') == starts
    for method in 'move', 'node':
        c.wait_for('n1', f'holdfast drill web --by {method} --yes')
    assert 'would stay down' in c.run('n1', 'holdfast drill web --by manual --yes', status=1)
    c.run('n1', 'holdfast cluster stop --yes --wait; holdfast cluster start --wait')
    c.wait('the group', lambda: c.group('n1', 'web')['status'] == 'Online')


@pytest.mark.parametrize('owner', ['n1', 'n2'])
def test_lost_machine_is_reinstalled(pair, owner):
    c = pair
    c.run('n1', f'holdfast group move web {owner} --wait')
    wait_voters(c, 'n1', [owner])
    c.run('n2', 'systemctl disable holdfast')
    c.die('n2')
    if owner == 'n2':
        wait_problem(c, 'n1', 'voters-absent')
        c.run('n1', FORCE_QUORUM)
    c.wait_members('n1', ['n1'])
    c.wait_group('n1', 'web', current=['n1'])
    c.boot('n2')
    c.run('n2', 'rm -r /etc/holdfast/* /var/lib/holdfast/*')
    starts = count_starts(c, 'n1')
    join(c, 'holdfast node replace n2', 'n2', 'holdfast join 10.0.0.1/7413')
    c.wait_members('n2', ['n1', 'n2'])
    assert count_starts(c, 'n1') == starts
    c.run('n1', 'holdfast group move web n2 --wait')
    wait_voters(c, 'n1', ['n2'])


def test_lost_standby_is_replaced_under_another_name(pair):
    c = pair
    c.die('n2')
    c.wait_members('n1', ['n1'])
    c.run('n1', 'holdfast fence confirm n2 --i-checked-that-it-is-off')
    join(c, 'holdfast node replace n2', 'n3', 'holdfast join 10.0.0.1/7413')
    c.wait_for('n1', 'holdfast group move web n3 --wait')
    wait_voters(c, 'n1', ['n3'])
