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
