# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests nodes that give up their votes, and forced quorum (docs/design/voters.md)."""
import json
import os
import shutil
import signal

import pytest

from lib import check_single_owner
from postgres_cluster import pair
from test_bpf_datapath import check_no_request_lost, make_bpf_cluster, wait_datapath_ready
from test_ocf_promotable import RedisCluster

pytestmark = [pytest.mark.root, pytest.mark.netns]

FORCE = 'cluster', 'force-quorum', '--i-checked-that-they-are-off'


def shut_down(c, node):
    c.signal(node, signal.SIGTERM, tree=False)
    c.wait(f'{node} to exit', lambda: c.agents[node].poll() is not None)
    c.power_off(node)


def wait_voters(c, node, voters):
    c.wait(f'the voters {voters}', lambda: (c.status(node) or {}).get('voters', 0) == voters)


def wait_problem(c, node, code):
    def find():
        problems = (c.status(node) or {}).get('verdict', {}).get('problems', ())
        return next((p for p in problems if p['code'] == code), None)

    c.wait(f'the problem {code}', find)
    return find()


def test_standby_reboots_while_the_third_node_is_dead(use_cluster):
    """Field case last-1."""
    c = use_cluster(make_bpf_cluster(nodes=3, detection='1s').up())
    _, watch = wait_datapath_ready(c)
    start = watch.now()
    c.power_off('n3')
    c.wait_members('n1', ['n1', 'n2'])
    shut_down(c, 'n2')
    c.wait_members('n1', ['n1'])
    assert 'only the votes of n1' in wait_problem(c, 'n1', 'voters-reduced')['message']
    c.boot('n2')
    wait_voters(c, 'n1', None)
    assert not c.events('n1', 'lease-expired') and not c.events('n1', 'group-stopping')
    check_no_request_lost(c, watch, start)

    # The lease of n1 is bounded again, also in its kernel.
    c.boot('n3')
    c.wait_members('n1', c.names)
    c.block('n1')
    c.wait('the takeover', lambda: c.has_address('n2') and not c.has_address('n1'))
    check_single_owner(watch, start, watch.now())


@pytest.mark.slow
def test_shutdown_outlasts_a_slow_change_of_the_voters(use_cluster):
    """The voters change after a quarter of request_timeout, which is longer than any stop here."""
    c = make_bpf_cluster(nodes=3, detection='1s', extra='request_timeout = "110s";')
    c.groups = c.groups.replace('type = "fip";', 'type = "fip"; stop_timeout = "1s";')
    use_cluster(c.up())
    wait_datapath_ready(c)
    c.power_off('n3')
    c.wait_members('n1', ['n1', 'n2'])
    c.signal('n2', signal.SIGTERM, tree=False)
    c.wait('n2 to exit', lambda: c.agents['n2'].poll() is not None, limit=90)
    assert c.agents['n2'].returncode == 0
    wait_voters(c, 'n1', ['n1'])
    assert not c.events('n1', 'lease-expired')


@pytest.mark.slow
def test_quorum_is_forced_after_the_last_voter_has_died(use_cluster):
    """Field case last-2."""
    c = use_cluster(make_bpf_cluster(nodes=3, detection='1s').up())
    wait_datapath_ready(c)
    assert 'has quorum' in c.cli('n1', *FORCE, check=False).stderr
    for node in 'n3', 'n2':
        shut_down(c, node)
    c.power_off('n1')
    for node in 'n2', 'n3':
        c.boot(node)
    c.wait('n3 to learn the voters', lambda: (c.status('n3') or {}).get('voters') == ['n1'])
    assert 'cluster force-quorum' in wait_problem(c, 'n2', 'voters-absent')['remedy']

    plan = c.cli('n2', *FORCE[:2], check=False)
    assert plan.returncode == 64 and 'These nodes must be off: n1\n' in plan.stdout
    assert not c.has_address('n2')
    c.wait('the command to succeed', lambda: c.cli('n2', *FORCE, check=False).returncode == 0)
    c.wait('the group to start', lambda: c.has_address('n2'))
    c.boot('n1')
    c.wait_members('n1', c.names)
    wait_voters(c, 'n1', None)
    assert c.address_owners() == ['n2'] and not c.events('n2', 'group-stopping')


@pytest.mark.slow
def test_forced_quorum_outlasts_a_reboot(use_cluster):
    c = use_cluster(make_bpf_cluster(nodes=3, detection='1s').up())
    wait_datapath_ready(c)
    for node in 'n1', 'n3':
        c.power_off(node)
    wait_problem(c, 'n2', 'voters-absent')
    assert json.loads(c.cli('n2', *FORCE, '--json').stdout)['absent'] == ['n1', 'n3']
    c.wait('the group to start', lambda: c.has_address('n2'))
    c.power_off('n2')
    c.boot('n2')
    c.wait('the group to start again', lambda: c.has_address('n2'))


@pytest.mark.slow
def test_other_nodes_join_a_node_that_was_forced_without_its_state(use_cluster):
    c = use_cluster(make_bpf_cluster(nodes=3, detection='1s').up())
    wait_datapath_ready(c)
    for node in c.names:
        c.power_off(node)
    shutil.rmtree(f'{c.dir}/n2/state')
    os.mkdir(f'{c.dir}/n2/state')
    c.boot('n2')
    c.wait('the command to succeed', lambda: c.cli('n2', *FORCE, check=False).returncode == 0)
    c.wait('the group to start', lambda: c.has_address('n2'))
    for node in 'n1', 'n3':
        c.boot(node)
    c.wait_members('n1', c.names)
    assert c.address_owners() == ['n2'] and not c.events('n2', 'group-stopping')


def force_quorum_with_data(c, node):
    """Powers the other nodes off, and makes `node` serve its replica."""
    others = [n for n in c.names if n != node]
    for other in others:
        c.power_off(other)
    wait_problem(c, node, 'voters-absent')
    refusal = c.cli(node, *FORCE, check=False)
    assert 'may be stale' in refusal.stdout and '--accept-data-loss' in refusal.stderr
    c.cli(node, *FORCE, '--accept-data-loss')
    return others


@pytest.mark.slow
def test_last_postgresql_standby_is_made_to_serve():
    with pair() as c:
        standby = 'n2' if c.settle() == 'n1' else 'n1'
        others = force_quorum_with_data(c, standby)
        c.wait_written()
        for node in others:
            c.boot(node)
        assert c.settle() == standby
        c.check_rows('after the forced quorum')


@pytest.mark.slow
def test_redis_fails_over_again_after_a_forced_quorum():
    with RedisCluster(witnesses=['n3']) as c:
        c.prepare(['n1', 'n2'])
        c.up()
        first = c.serving('n3')
        second = 'n2' if first == 'n1' else 'n1'
        c.put('before', second)
        c.wait_eligible_standby(second)
        for node in force_quorum_with_data(c, second):
            c.boot(node)
        assert c.serving('n3') == second
        c.put('after', first)
        c.wait_eligible_standby(first)
        c.power_off(second)
        c.wait('the failover', lambda: c.group('n3', 'app')['current'] == first)
