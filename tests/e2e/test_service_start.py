# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests how the units of a service are started: once by `holdfast service add`, in a sensible
order, and only on the owner (docs/design/applications.md, "The start").
"""
import time

import pytest

from test_guides import enable_watchdogs
from test_service import ADD, CLUSTER, SERVER
from test_service_add import ADDRESS, Hosts

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

UNITS = '/etc/systemd/system'
# The generator for init scripts writes these settings.
INIT_SCRIPT = 'Type=forking\nRemainAfterExit=yes\nGuessMainPID=no\nKillMode=process\n'


@pytest.fixture
def c(use_cluster):
    c = use_cluster(Hosts(3)).up().create_cluster(CLUSTER.replace(' stall_timeout = "1s";', ''))
    enable_watchdogs(c)
    return c


def move(c, node):
    c.run('n3', f'holdfast group move app {node} --wait')


def test_running_service_is_restarted_unless_declined(c):
    """Field case data-4. A unit can run although its next start will fail."""
    c.install_unit(f'ExecStartPre=test -e /etc/app.conf\nExecStart={SERVER} 8080')
    c.run('n1', 'touch /etc/app.conf; systemctl start app; rm /etc/app.conf')
    pid = c.main_pid('n1')
    output = c.run('n1', f'{ADD} --no-restart --yes')
    assert 'has not started' in output and c.main_pid('n1') == pid, output

    c.run('n1', 'holdfast service remove app --yes')
    c.run('n1', 'touch /etc/app.conf; systemctl start app; rm /etc/app.conf')
    c.run('n2', 'touch /etc/app.conf')
    c.refuses(f'{ADD} --yes', 'was not added')


def test_alias_and_socket_of_a_unit(c):
    """Field case data-4. Like rsyslog, the unit requires a socket that activates its alias."""
    c.write_on_hosts(f'{UNITS}/log.socket', '[Socket]\nListenDatagram=/run/log.sock\n')
    lines = '[Unit]\nRequires=log.socket\n[Install]\nAlias=log.service'
    c.install_unit(f'ExecStart={SERVER} 8080\n{lines}')
    c.run('n1', 'systemctl enable --now app')
    c.run('n1', f'{ADD} --yes')
    assert c.on_hosts('systemctl is-enabled app || true') == ['disabled\n'] * 2
    move(c, 'n2')
    c.expect_answer(ADDRESS, 'n2')
    c.run('n1', 'systemctl is-active app log.socket', status=3)

    c.run('n1', 'rm /usr/local/lib/systemd/system/log.service; systemctl daemon-reload')
    assert 'log.service' in c.run('n2', 'holdfast service check app || true')
    c.run('n1', 'holdfast service remove app --yes')
    c.on_hosts(f'! find {UNITS} /usr/local/lib/systemd | grep -e holdfast.conf -e log.service')


def test_listener_starts_last(c):
    """Field case data-10. `late` has asked systemd to start it after the listener."""

    def logs(name):
        return f'ExecStartPre=sh -c "sleep 0.5; echo {name} >>/run/order"\n'

    c.install_unit(f'{logs("db")}ExecStart=sleep 999', 'db')
    c.install_unit(f'{logs("cache")}ExecStart=sleep 999', 'cache')
    c.install_unit(f'ExecStartPre=sh -c "echo web >>/run/order"\nExecStart={SERVER} 8080', 'web')
    c.install_unit(f'{logs("late")}ExecStart=sleep 999\n[Unit]\nAfter=web.service', 'late')
    c.install_unit(f'{logs("app")}ExecStart=sleep 999\n[Unit]\nAfter=db.service')
    c.run('n1', 'systemctl start app late web cache db')
    c.expect_answer('10.0.0.1:8080', 'n1')
    c.run('n1', 'rm /run/order; ' + ADD.replace('app', 'app late web cache db') + ' --yes')
    move(c, 'n2')
    for order in map(str.split, c.on_hosts('cat /run/order')):
        assert order[2:] == ['app', 'web', 'late'], order


def test_unit_without_processes_has_failed(c):
    """Field case data-5."""
    start = 'sh -c "sleep 7001 &"'
    reload = 'sh -c "pkill -xf sleep.7001; sleep 1; sleep 7001 &"'
    c.install_unit(f'{INIT_SCRIPT}ExecStart={start}\nExecReload={reload}')
    c.install_unit(f'{INIT_SCRIPT}ExecStart=sh -c "sleep 0.5 &"\nExecReload=true', 'rules')
    c.install_unit('Type=oneshot\nRemainAfterExit=yes\nExecStart=sh -c "sleep 3 &"', 'once')
    c.install_unit('RemainAfterExit=yes\nExecStart=sleep 3', 'script')
    c.run('n1', 'systemctl start app')
    c.run('n1', 'holdfast service add app rules once script --yes --check none')
    time.sleep(3)
    c.run('n1', 'systemctl reload app rules; systemctl restart app; systemctl daemon-reload')
    time.sleep(3)
    assert not c.events('n1', 'resource-lost')

    c.run('n1', 'pkill -KILL -xf sleep.7001')
    c.wait_for('n1', 'pgrep -xf sleep.7001')
    assert [event['resource'] for event in c.events('n1', 'resource-lost')] == ['app-service']


def test_timer_runs_once_for_each_period(c):
    """Field case data-9. Both nodes have last run the daily job two days ago."""
    stamp = '/var/lib/systemd/timers/stamp-job.timer'
    noon = time.strftime('%H:%M UTC', time.gmtime(time.time() + 12 * 3600))
    c.install_unit()
    c.install_unit('Type=oneshot\nExecStart=sh -c "echo >>/var/runs"', 'job')
    c.write_on_hosts(f'{UNITS}/job.timer', f'[Timer]\nOnCalendar={noon}\nPersistent=true\n')
    make_stale = f'mkdir -p /var/lib/systemd/timers; touch -d "2 days ago" {stamp}'
    c.on_hosts(f'{make_stale}; touch /var/runs; systemctl daemon-reload')
    c.run('n1', 'systemctl start app; ' + ADD.replace('app', 'app job.timer') + ' --yes')
    c.wait_for('n1', 'test -s /var/runs')
    c.run('n2', make_stale)
    move(c, 'n2')

    # The standby also keeps its stamp up to date for a failover.
    c.run('n1', make_stale)
    c.wait('the stamp', lambda: c.path('n1', stamp).stat().st_mtime > time.time() - 3600)
    assert c.on_hosts('wc -l </var/runs') == ['1\n', '0\n']

    # A period that no node has served is caught up, even if a clock was once wrong.
    c.run('n1', 'holdfast group stop app --wait')
    c.on_hosts(make_stale)
    c.run('n1', f'touch -d "next year" {stamp}')
    c.run('n1', 'holdfast group start app n2 --wait')
    c.wait_for('n2', 'test -s /var/runs')


def test_timer_of_an_isolated_service_is_left_out(use_cluster):
    c = use_cluster(Hosts(3)).up().create_cluster(CLUSTER)
    c.install_unit('Type=oneshot\nExecStart=true', 'job')
    timer = '[Unit]\nPartOf=app.service\n[Timer]\nOnCalendar=daily\n'
    c.write_on_hosts(f'{UNITS}/job.timer', timer)
    c.install_unit(f'ExecStart={SERVER} 8080\n[Unit]\nWants=job.timer')
    assert 'will not manage job.timer' in c.run('n1', f'{ADD} --isolate --yes')
    move(c, 'n2')
    c.expect_answer(ADDRESS, 'n2')


def test_dependency_does_not_start_the_service_on_a_standby(c):
    """Field case data-9."""

    def is_refused(node):
        c.wait_for(node, 'test -e /run/holdfast/standby/app.service')
        c.run(node, 'rm -f /var/backup; ! systemctl start backup && test ! -e /var/backup')
        return not c.main_pid(node)

    c.install_unit()
    needs = '[Unit]\nRequires=app.service\nAfter=app.service'
    c.install_unit(f'Type=oneshot\nExecStart=touch /var/backup\n{needs}', 'backup')
    checks = needs.replace('Requires', 'Requisite')
    c.install_unit(f'Type=oneshot\nExecStart=true\n{checks}', 'report')
    c.run('n1', f'systemctl start app; {ADD} --yes; systemctl start backup report')
    assert is_refused('n2')
    move(c, 'n2')
    c.run('n2', 'systemctl start backup')
    assert is_refused('n1')
    c.wait_healthy()

    # An administrator can still start it in maintenance mode, and without the cluster.
    c.run('n1', 'holdfast maintenance on --wait')
    c.wait_for('n1', 'systemctl start app && systemctl stop app')
    c.run('n1', '! systemctl start report && ! systemctl is-active app')
    c.run('n1', 'holdfast maintenance off --wait')
    assert is_refused('n1')

    # A hot restart leaves no barrier to an older version, whose --cleanup would not remove it.
    lists = '[Service]\nExecStopPost=\nExecStopPost=cp -rT /run/holdfast/standby /run/left\n'
    c.run('n1', f'mkdir -p {UNITS}/holdfast.service.d')
    c.write('n1', f'{UNITS}/holdfast.service.d/old.conf', lists)
    c.run('n1', 'systemctl daemon-reload; holdfastd --hand-over; rmdir /run/left')
    assert is_refused('n1')
    c.run('n1', 'systemctl stop holdfast; systemctl start app; systemctl stop app')

    # A daemon that is killed leaves its barrier, and systemd then runs this command.
    c.run('n1', 'touch /run/holdfast/standby/app.service; holdfastd --cleanup')
    c.run('n1', 'systemctl start app && systemctl stop app')


def test_postfix_keeps_its_old_unit_name(c):
    """Field case data-8. The second template has the relevant lines of Postfix 3.10."""
    start = f'ExecStartPre=test -d $MAIL_CONFIG\nExecStart={SERVER} 8080'
    new = f'''[Unit]\nAssertPathExists=/etc/postfix-%I/main.cf
[Service]\nEnvironment=MAIL_CONFIG=/etc/postfix-%I\n{start}\n'''
    c.on_hosts('mkdir -p /etc/postfix')
    c.install_unit(f'ExecStart={SERVER} 8080', 'postfix@')
    c.run('n1', 'systemctl start postfix@-; ' + ADD.replace('app', 'postfix@-') + ' --check none')
    c.write('n2', f'{UNITS}/postfix@.service', new)
    c.run('n2', 'systemctl daemon-reload; ! systemctl start postfix@-')
    c.run('n3', 'holdfast group move postfix-- n2 --wait')
    c.expect_answer(ADDRESS, 'n2')
