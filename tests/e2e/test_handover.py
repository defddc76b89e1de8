# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests `holdfast service remove --keep-running` (docs/design/applications.md, "The way out")."""
import pytest

from test_service import ADD, CLUSTER, SERVER
from test_service_add import ADDRESS, DISK, Hosts

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

LEAVE = 'holdfast service remove app --keep-running --yes'
LEFTOVERS = 'find /etc/systemd/system/ /run/systemd/system -path "*app*" -name "*holdfast*"'
PATIENT = CLUSTER.replace('stall_timeout = "1s";', 'detection_time = "3s"; stall_timeout = "20s";')


@pytest.fixture
def c(use_cluster):
    c = use_cluster(Hosts(3))
    c.add_disk(DISK)
    return c.up().create_cluster(PATIENT)


def add(c, options=''):
    c.run('n1', f'{ADD} --isolate --yes {options}')
    c.run('n3', 'holdfast group move app n1 --wait')
    c.expect_answer(ADDRESS, 'n1')


def kill_when(c, condition, delay_after):
    """Kills the command, which a slow systemctl holds up in the step that calls `delay_after`."""
    c.run(
        'n1',
        'mv /bin/systemctl /bin/systemctl.real\n'
        f"""printf '#!/bin/sh\\n[ $1 != {delay_after} ] || {{ sleep 3; exit 1; }}\\n"""
        """exec -a systemctl /bin/systemctl.real "$@"' | sed s/sh$/bash/ >/bin/systemctl\n"""
        'chmod 755 /bin/systemctl\n'
        f'{LEAVE} >/tmp/output 2>&1 & until {condition}; do kill -0 $!; sleep 0.1; done\n'
        'kill -9 $!; sleep 4; mv /bin/systemctl.real /bin/systemctl',
    )


def test_isolated_service_keeps_its_process_and_needs_no_lease(c):
    c.install_unit()
    c.run('n1', 'holdfast config export /root/before.conf')
    add(c)
    pid = c.main_pid('n1')
    c.refuses(LEAVE.replace('--yes', '--dry-run'), 'will not be restarted', status=0)
    c.run('n2', 'systemctl stop holdfast')
    c.refuses(LEAVE, 'n2 is unreachable')
    # The daemon enforces this too, because n2 would start the service with its old configuration.
    c.run('n1', 'holdfast maintenance on --group app')
    c.refuses('holdfast config apply /root/before.conf --leave-running -y', 'must be stopped first')
    c.run('n1', 'holdfast maintenance off --group app')
    c.run('n2', 'systemctl start holdfast')
    c.wait_healthy()

    assert 'runs on n1 without Holdfast' in c.run('n3', LEAVE)
    c.wait_healthy()
    assert c.on_hosts(LEFTOVERS) == ['', '']
    c.run('n2', '! systemctl is-enabled app; ! systemctl is-active app')
    for node in 'n2', 'n3':
        c.die(node)
    c.wait('the end of the lease', lambda: not c.status('n1')['lease_valid'])
    c.expect_answer(ADDRESS, 'n1')
    c.run('n1', 'systemctl disable --now holdfast; ip address | grep -A1 10.0.0.100 | grep forever')
    c.expect_answer(ADDRESS, 'n1')
    assert c.main_pid('n1') == pid
    c.run('n1', 'sync')
    c.die('n1')
    c.boot('n1')
    c.expect_answer(ADDRESS, 'n1')


def test_old_address_stays_away_from_a_service_that_has_returned(c):
    c.install_unit()
    add(c)
    c.run('n1', LEAVE)
    add(c)
    c.run('n1', 'holdfast set app address=10.0.0.110/24 --yes')
    c.expect_answer(ADDRESS.replace('100', '110'), 'n1')
    c.run('n1', '! ip address | grep 10.0.0.100')


def test_other_service_of_the_group_stays_and_the_first_can_return(c):
    c.install_unit()
    c.install_unit(f'ExecStart={SERVER} 8081', 'second')
    add(c)
    c.run('n1', ADD.replace('app', 'second') + ' --isolate --yes')
    pids = 'systemctl show -P MainPID app second'
    before = c.run('n1', pids)
    output = c.run('n1', LEAVE.replace('app', 'second'))
    assert 'keeps its other services and its addresses' in output, output
    c.wait_healthy()
    assert c.run('n1', pids) == before

    kill_when(c, '! holdfast resource list | grep -q app-service', 'enable')
    c.run('n1', '! systemctl is-enabled app')
    assert 'was interrupted' in c.run('n2', LEAVE)
    c.run('n1', 'systemctl is-enabled app second')
    assert c.run('n1', pids) == before

    add(c)
    c.run('n3', 'holdfast group move app n2 --wait')
    c.expect_answer(ADDRESS, 'n2')
    c.run('n1', '! ip address | grep 10.0.0.100')
    c.wait_healthy()


def test_current_data_return_from_a_shared_disk(c):
    c.emulate_reservations()
    c.run('n1', f'mkfs.ext4 -q {DISK}')
    c.on_hosts('useradd --uid 801 shop; install -d -o shop /srv/app; hostname >/srv/app/hostname')
    c.install_unit(
        f'ExecStart={SERVER} 8080 --directory /srv/app\nUser=shop\n'
        'ExecStopPost=sh -c "echo stop >>/srv/app/stops"'
    )
    add(c, f'--disk {DISK} --from n1')
    c.run('n1', 'echo current >/srv/app/row; chown shop /srv/app/row; : >/srv/app/stops')
    c.run('n1', 'chown shop /srv/app/stops')

    # A failed copy leaves the service in the cluster, and nothing on the node.
    c.run('n1', 'systemd-run --unit=other -p StandardOutput=append:/srv/app/open sleep 999')
    c.refuses(LEAVE, 'another program still writes to /srv/app/open', 'stays in the cluster')
    c.run('n1', 'systemctl stop other; systemctl is-active app; test ! -e /srv/app.from-holdfast')
    c.wait_healthy()

    kill_when(c, '! holdfast resource list | grep -q app-service', 'enable')
    assert 'data that were copied then' in c.run('n3', LEAVE)
    c.expect_answer(ADDRESS, 'n1')
    c.run('n1', '! grep /dev/loop /proc/self/mountinfo; test ! -e /srv/app.from-holdfast')
    assert c.run('n1', 'cd /srv/app; cat row stops; stat -c %U . row') == (
        'current\nstop\nstop\nshop\nshop\n'
    )
    assert c.run('n1', 'ls /srv/app.before-holdfast') == 'hostname\n'
    assert c.on_hosts(LEFTOVERS) == ['', '']

    # The copy on the disk is outdated now, and must not come back.
    c.run('n1', 'echo newer >/srv/app/row')
    c.run('n1', f'{ADD} --isolate --yes --disk {DISK} --from n1', status=1)
    c.run('n1', 'grep newer /srv/app/row')


def test_clone_continues_only_on_the_node_with_the_address(c):
    """The unit has no section [Install], so `systemctl enable` alone would not start it at boot."""
    unit = '[Service]\nExecStart=systemd-socket-activate -l 3306 -a /bin/true\n'
    c.write_on_hosts('/etc/systemd/system/app.service', unit)
    c.run('n1', f'{ADD} --clone --check none --yes')
    c.run('n3', 'holdfast group move app n1 --wait')
    assert 'will be restarted' in c.run('n1', LEAVE)
    c.run('n1', 'systemctl is-active app; systemctl show -P WantedBy app | grep multi-user')
    c.run('n2', '! systemctl is-active app')
    c.wait_for('client', ': </dev/tcp/10.0.0.100/3306')
    c.wait_healthy()
