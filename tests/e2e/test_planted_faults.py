# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the harness fails a test in which a program has crashed or a service has run twice."""
import os
import signal

import pytest

from lib import Cluster, SafetyViolation
from test_unknown_state import Services, unit
from trouble import find_manager

pytestmark = pytest.mark.netns


def abort_daemon(c, node):
    os.kill(c.daemon_pid(node), signal.SIGABRT)
    c.agents[node].wait()


@pytest.mark.slow
def test_crash_of_a_restarted_daemon_fails(cluster):
    cluster.expect_crash(cluster.daemon_pid('n1'))
    abort_daemon(cluster, 'n1')
    assert not cluster.find_safety_violations()
    cluster.start('n1')
    abort_daemon(cluster, 'n1')
    cluster.start('n1')
    with pytest.raises(SafetyViolation, match='holdfastd'):
        cluster.close()
    assert not cluster.leftovers() and not os.path.exists(cluster.dir)


@pytest.mark.slow
@pytest.mark.root
def test_unlogged_crash_of_a_helper_during_teardown_fails(cluster):
    cluster.wait_stable()
    manager = cluster.wait('the manager', lambda: find_manager(cluster.agents['n1'].pid))
    cluster.signal('n1', signal.SIGSTOP, tree=False)

    def kill_all_processes():
        os.kill(manager, signal.SIGSYS)  # ASan would report SIGSEGV as a memory error.
        Cluster.kill_all_processes(cluster)

    cluster.kill_all_processes = kill_all_processes
    with pytest.raises(SafetyViolation, match='holdfast-manager .* SIGSYS'):
        cluster.close()


def test_exception_in_a_script_fails(use_cluster, tmp_path):
    c = use_cluster(Cluster())
    (tmp_path / 'holdfast-notify').write_text('1 / 0')
    c.spawn_on_host(['/usr/bin/python3', tmp_path / 'holdfast-notify'], 'notify.log').wait()
    with pytest.raises(SafetyViolation, match='holdfast-notify'):
        c.close()


def test_double_start_fails(use_cluster):
    c = use_cluster(Cluster(nodes=2).up(start=False))
    script = c.make_service()
    c.expect_double_start('declared')
    for node in c.names:
        for name in 'declared', 'app':
            c.run_in(node, script, name, 'start')
    with pytest.raises(SafetyViolation, match='^app was started on two nodes$'):
        c.close()


@pytest.mark.slow
@pytest.mark.root
def test_crash_and_double_start_under_systemd_fail(use_cluster):
    c = use_cluster(Services()).up().create(unit('app.service'))
    c.run('n1', 'holdfast maintenance on')
    c.run('n3', 'systemctl kill --kill-who=main --signal=ABRT holdfast')
    c.wait_for('n3', 'systemctl show -P NRestarts holdfast | grep -x 1')
    c.run('n2', 'systemctl start app')
    c.wait('the harness to see both instances', c.double_starts)
    with pytest.raises(SafetyViolation, match='holdfastd .* SIGABRT; app.service was started'):
        c.close()
