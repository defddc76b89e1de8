# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests when the problem records in the status count as planned (docs/design/problems.md)."""
import os
from pathlib import Path

import pytest

from lib import Cluster, sh
from test_groups import ServiceCluster, group_config, script_monitor

pytestmark = pytest.mark.netns


def list_problems(c, node='n1'):
    return (c.status(node) or {}).get('verdict', {}).get('problems', [])


def wait_for_problem(c, code, node='n1', **fields):
    wanted = (fields | {'code': code}).items()
    return c.wait(
        f'{code} with {fields}',
        lambda: next((p for p in list_problems(c, node) if wanted <= p.items()), None),
    )


def test_crash_after_a_planned_reboot_is_not_planned(use_cluster):
    c = use_cluster(Cluster().up())
    c.wait_stable()
    c.cli('n3', 'may', 'reboot', '--take', '--wait')
    c.power_off('n3')
    wait_for_problem(c, 'node-stopped', object='n3', planned=True)
    c.wait('only planned problems', lambda: not any(p['alert'] for p in list_problems(c)))
    c.boot('n3')
    c.wait_stable()
    c.wait('no problems', lambda: not list_problems(c))
    c.power_off('n3')
    wait_for_problem(c, 'node-lost', object='n3', alert=True, planned_until_wall_us=None)
    assert not any(node['reboot_lock'] for node in c.status('n1')['nodes'])


@pytest.mark.slow
def test_all_planned_work_expires(use_cluster):
    c = ServiceCluster(
        lambda c: [group_config('app', [c.service('sapp')], ('n1', 'n2'))],
        lambda c: [script_monitor('check', ['/bin/true'], 'target = "sapp";')],
        witnesses=['n3'],
        extra='planned_grace = "3s";',
    )
    use_cluster(c.up().ready('app'))
    for code, begin, end in (
        ('node-standby', 'node standby n2', 'node unstandby n2'),
        ('no-failover', 'node stop n2 --yes', 'node start n2'),
        ('quorum-at-risk', 'node stop n3 --yes', 'node start n3'),
        ('node-standby', 'node standby n2', 'node unstandby n2'),  # gets a new grace period
        ('cluster-maintenance', 'maintenance on', 'maintenance off'),
        ('monitor-paused', 'monitor suspend check', 'monitor resume check'),
        ('group-stopped', 'group stop app', 'group start app'),
        ('cluster-stopped', 'cluster stop --yes', 'cluster start'),
    ):
        c.cli('n1', *begin.split())
        first = wait_for_problem(c, code, planned=True, alert=False)
        c.wait('only planned problems', lambda: not any(p['alert'] for p in list_problems(c)))
        wait_for_problem(c, code, planned=False, alert=True, since_wall_us=first['since_wall_us'])
        c.cli('n1', *end.split())
        c.wait('no problems', lambda: not list_problems(c))


@pytest.mark.slow
def test_grace_period_survives_a_restart_and_clock_steps(use_cluster):
    c = Cluster()
    shim, step = f'{c.dir}/clockstep.so', Path(c.dir, 'step')
    source = str(Path(__file__).with_name('clockstep.c'))
    sh('gcc', '-shared', '-fPIC', '-D_GNU_SOURCE', '-o', shim, source, '-ldl')
    step.write_text('0')
    c.env.update(LD_PRELOAD=shim, CLOCKSTEP_FILE=str(step))
    use_cluster(c.up()).wait_stable()
    c.cli('n3', 'may', 'reboot', '--take', '--wait')
    c.power_off('n3')
    since = wait_for_problem(c, 'node-stopped')['since_wall_us']
    c.wait('a later second', lambda: c.status('n1')['now_wall_us'] > since + 10**6)
    c.kill_agent('n1')
    c.start('n1')
    c.wait_members('n1', ['n1', 'n2'])
    for seconds in (86400, -86400, 0):
        step.write_text(str(seconds))
        wait_for_problem(c, 'node-stopped', planned=True, since_wall_us=since + seconds * 10**6)

    # A grace period that cannot be timed is not granted.
    os.unlink(f'{c.socket("n1")}.problems')
    os.mkdir(f'{c.socket("n1")}.problems')
    wait_for_problem(c, 'node-stopped', alert=True)


@pytest.mark.slow
def test_stopped_node_reports_the_loss_of_the_others(use_cluster):
    c = use_cluster(Cluster().up())
    c.wait_stable()
    c.cli('n1', 'node', 'stop', 'n3', '--yes')
    wait_for_problem(c, 'local-node-stopped', 'n3', planned=True, severity='maintenance')
    c.power_off('n1')
    c.power_off('n2')
    wait_for_problem(c, 'local-node-stopped', 'n3', alert=True)
