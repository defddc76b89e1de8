# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that Holdfast honours `systemctl stop`, but no stop that a failure has caused (G98a)."""
import pytest

from test_disturbances import ADDRESS, RECOVERIES, Disturbed
from test_service import CLUSTER, SERVER

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

APP = f'ExecStart={SERVER} 8080'
LIMIT_S = 300


@pytest.fixture
def c(use_cluster):
    config = CLUSTER.replace(' stall_timeout = "1s";', '')
    return use_cluster(Disturbed(3)).up().create_cluster(config)


def expect_honoured_stop(c, count=1):
    c.expect_event('unit-stop-requested', count)
    for node in c.names:
        c.wait_for(node, '{ holdfast status || true; } | grep "stopped with systemctl"')
        c.run(node, 'holdfast status', status=1)
        assert c.group(node, 'app')['service'] == 'partial'
    c.run('n1', '! systemctl is-active app; ip address | grep 10.0.0.100')


def test_hooks_stop_and_start_the_service(c):
    """As a Java server does, this one reports its stop as a failure."""
    c.install_unit(f'{APP}\nExecStopPost=false')
    c.add_service()
    c.run('n1', 'systemctl stop app')
    expect_honoured_stop(c)
    checks = 'holdfast events | grep -c monitor- || true'
    before = c.run('n1', checks)
    c.run('n1', f'timeout 17 {SERVER} 8080 --bind 127.0.0.1', status=124)
    assert c.run('n1', checks) == before
    c.run('n1', 'systemctl start app')
    c.expect_event('unit-stop-ended')
    c.expect_answer(ADDRESS, 'n1')
    c.wait_healthy()
    assert not RECOVERIES & set(c.history())

    c.run('n2', 'systemctl stop app; ! systemctl start app; ! systemctl is-active app')
    c.expect_event('unit-start-refused')
    c.wait_healthy()

    c.run('n1', 'systemctl stop app')
    expect_honoured_stop(c, 2)
    c.die('n1')
    c.expect_answer(ADDRESS, 'n2')


def test_failed_start_after_a_stop_is_a_failure(c):
    c.install_unit(f'ExecStartPre=test ! -e /run/broken\n{APP}')
    c.add_service()
    c.run('n1', 'systemctl stop app')
    expect_honoured_stop(c)
    c.run('n1', 'touch /run/broken; ! systemctl start app')
    c.expect_answer(ADDRESS, 'n2')


def test_stop_that_a_failure_has_caused_is_a_failure(c):
    """The unit is bound to another one, and then dies in a reload, which is a job too."""
    c.install_unit('ExecStart=sleep infinity', 'base')
    c.install_unit('ExecStart=sleep infinity\n[Unit]\nRequires=base.service', 'other')
    reload = "ExecReload=sh -c 'kill -9 $MAINPID; sleep 1'"
    c.install_unit(f'{APP}\n{reload}\n[Unit]\nBindsTo=base.service\nAfter=base.service')
    c.add_service()
    c.run('n1', 'holdfast set app restarts=5 --yes')
    faults = 'kill -s KILL base', 'kill -s TERM base', 'reload app || true'
    for count, fault in enumerate(faults, 1):
        c.run('n1', f'systemctl {fault}')
        c.expect_event('resource-lost', count)
        c.expect_answer(ADDRESS, 'n1')
        c.wait_healthy()
    assert 'unit-stop-requested' not in c.history()


@pytest.mark.timeout(2 * LIMIT_S)
def test_forgotten_stop_ends(c):
    c.install_unit(APP)
    c.add_service()
    c.run('n1', 'systemctl stop app')
    expect_honoured_stop(c)
    c.wait('the end of the stop', lambda: c.events('n1', 'unit-stop-ended'), LIMIT_S + 60)
    c.expect_answer(ADDRESS, 'n1')
    c.wait_healthy()
    assert not RECOVERIES & set(c.history())
