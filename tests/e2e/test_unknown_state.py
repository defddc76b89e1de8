# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests routine administration on nodes that boot systemd: a service must not run twice because a
node has assumed that it is stopped, and must not stop without a reason (G22, G37 to G39, O1).
"""
import pytest

from lib import check
from machines import CONFIG, HIDDEN_SYSTEMD, HIDE_SYSTEMD, REVEAL_SYSTEMD, Machines

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

CLUSTER = """
cluster = {{ name = "c"; }};
nodes = (
  {{ name = "n1"; links = [ "10.0.0.1" ]; }},
  {{ name = "n2"; links = [ "10.0.0.2" ]; }},
  {{ name = "n3"; links = [ "10.0.0.3" ]; witness = true; }} );
groups = ( {{ name = "g"; nodes = [ "n1", "n2" ]; failback = "manual";
  accept_split_brain_risk = true; resources = ( {resources} ); }} );
"""
SCRIPT = """#!/bin/sh
case $1 in
start) trap '' HUP; setsid sleep 7001 >/dev/null 2>&1 & ;;
stop) pkill -xf 'sleep 7001' || true ;;
esac
"""
# The service ignores SIGTERM, and the stop program does not wait for it.
SLOW_EXIT = """#!/bin/sh
case $1 in
start) trap '' HUP TERM; setsid sleep 7001 >/dev/null 2>&1 & ;;
stop) touch /var/lib/stopped ;;
esac
"""
EXEC = '{ name = "svc"; type = "exec"; start = [ "/opt/svc", "start" ]; '
EXEC += 'stop = [ "/opt/svc", "stop" ]; }'
AGENT = """#!/bin/sh
case $1 in
meta-data) exec /usr/lib/ocf/resource.d/heartbeat/Dummy meta-data ;;
monitor)
    test ! -e /run/uninstalled || exit 5
    pgrep -xf 'sleep 7001' >/dev/null || exit 7
    test ! -e /run/sick ;;
start | stop) exec /opt/svc $1 ;;
esac
"""
AGENT_PATH = '/usr/lib/ocf/resource.d/local/svc'
OCF = '{ name = "svc"; type = "ocf"; agent = "local:svc"; }'
# The database notes whether its application was still running when it was told to stop.
UNITS = {
    'db.service': '[Service]\nExecStart=/bin/sleep 7002\n'
    'ExecStop=/bin/sh -c "pgrep -xf \'/bin/sleep 7003\' >/var/lib/app-pids; true"\n',
    'app.service': '[Service]\nExecStart=/bin/sleep 7003\nExecStop=/bin/sleep 1\n',
    'job.timer': '[Timer]\nOnActiveSec=10ms\nAccuracySec=10ms\n',
    'job.service': '[Service]\nType=oneshot\nExecStart=/bin/sleep 7004\n',
    'all.service': '[Unit]\nWants=part.service\n'
    '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n',
    'part.service': '[Unit]\nPartOf=all.service\nBefore=all.service\n'
    '[Service]\nExecStart=/bin/sleep 7005\nExecStop=/bin/sleep 2\n',
}


def unit(name, more=''):
    return f'{{ name = "{name.split(".")[0]}"; type = "systemd"; unit = "{name}"; {more} }}'


class Services(Machines):
    def __init__(self):
        super().__init__(nodes=3)

    def create(self, *resources):
        for node in ('n1', 'n2'):
            self.write(node, '/opt/svc', SCRIPT)
            self.path(node, '/opt/svc').chmod(0o755)
            for name, text in UNITS.items():
                self.path(node, f'/etc/systemd/system/{name}').write_text(text)
        for node in self.names:
            self.path(node, '/etc/holdfast/key').touch(0o600)
            self.path(node, '/etc/holdfast/key').write_bytes(self.make_key())
            self.write(node, CONFIG, CLUSTER.format(resources=', '.join(resources)))
            self.run(node, 'systemctl enable --now holdfast')
        self.wait_online('n1')
        return self

    def install_agent(self):
        for node in self.names:
            self.write(node, AGENT_PATH, AGENT)
            self.run(node, f'chmod 755 {AGENT_PATH}')
        return self

    def move_by_hand(self):
        self.run('n1', 'holdfast maintenance on; /opt/svc stop')
        self.run('n2', 'systemd-run -p KillMode=process /opt/svc start')
        self.wait('the copy on n2', lambda: self.nodes_with(7001) == ['n2'])

    def wait_for_only_copy(self, node):
        """Waits until the service runs on `node`, and checks that no other copy runs then."""
        self.wait(f'the start on {node}', lambda: node in self.nodes_with(7001), 90)
        assert self.nodes_with(7001) == [node]

    def make_key(self):
        self.run('n1', 'test -e /root/key || holdfast keygen /root/key')
        return self.path('n1', '/root/key').read_bytes()

    def wait_online(self, node):
        for asked in self.names:
            self.wait_group(asked, 'g', current=[node])

    def copies(self, mark):
        """Returns a (node, pid) pair for each process `sleep MARK`."""
        return [
            (node, pid)
            for node in ('n1', 'n2')
            for pid in self.run(node, f"pgrep -f '^[/bin]*sleep {mark}$' || true").split()
        ]

    def nodes_with(self, mark):
        return [node for node, _ in self.copies(mark)]


@pytest.fixture(name='c')
def services_fixture(use_cluster):
    return use_cluster(Services()).up()


@pytest.mark.parametrize('scope', ['', '--group g'])
def test_service_started_by_hand_after_a_lost_lease(c, scope):
    c.create(EXEC)
    c.run('n1', 'holdfast group move g n2 --wait')
    c.run('n1', f'holdfast maintenance on {scope}')
    c.cut('n2')
    c.wait('the stop', lambda: not c.copies(7001))
    c.wait_members('n1', ['n1', 'n3'])
    c.reconnect('n2')
    c.wait_members('n1', c.names)
    c.run('n2', '/opt/svc start')
    c.wait('the copy that was started by hand', lambda: c.nodes_with(7001) == ['n2'])
    c.run('n1', f'holdfast maintenance off {scope}')
    c.wait_group('n1', 'g')
    assert c.nodes_with(7001) == ['n2']


def test_daemon_is_killed_after_an_unapplied_edit(c):
    c.create(EXEC)
    before = c.copies(7001)
    c.run('n1', f'sed -i \'s/name = "svc"/name = "new"/\' {CONFIG}')
    c.run('n1', 'systemctl kill --kill-who=main --signal=KILL holdfast')
    c.wait('the edit to be reported', lambda: 'changed by hand' in str(c.status('n1')))
    c.wait('the next daemon', lambda: c.events('n1', 'agent-resumed') or c.nodes_with(7001)[1:])
    assert c.copies(7001) == before
    c.wait_for('n1', 'holdfast group move g n2 --wait')
    assert c.nodes_with(7001) == ['n2']


def test_daemon_is_killed_while_its_file_has_errors(c):
    c.create(EXEC)
    c.run('n1', f'echo "oops {{" >>{CONFIG}')
    c.run('n1', 'systemctl kill --kill-who=main --signal=KILL holdfast')
    c.wait_for('n1', 'journalctl -u holdfast | grep "continuing with the previous"')
    c.wait('one copy', lambda: c.nodes_with(7001) == [c.wait_group('n1', 'g')['current']])


def test_daemon_does_not_start_beside_an_unknown_resource(c):
    c.create(EXEC)
    c.run('n2', 'systemctl stop holdfast; touch /run/holdfast/held/gone')
    c.run('n2', 'systemctl start holdfast', status=1)
    c.wait_for('n2', 'journalctl -u holdfast | grep "resource gone may still be running"')


def test_move_stops_the_work_behind_a_unit(c):
    c.create(unit('job.timer'), unit('all.service'))
    c.wait('the job', lambda: c.nodes_with(7004) == ['n1'])
    c.run('n1', 'holdfast group move g n2 --wait')
    check('n1' not in c.nodes_with(7005), 'the part of the service runs on both nodes')
    check('n1' not in c.nodes_with(7004), 'the job of the timer still runs on n1')


def test_unit_started_on_the_standby_after_a_restart_of_dbus(c):
    c.create(unit('db.service'))
    c.run('n1', 'holdfast group move g n2 --wait')
    c.expect_double_start('db.service')
    c.run('n1', 'systemctl restart dbus; systemctl start db')
    c.wait('the second copy to be stopped', lambda: c.nodes_with(7002) == ['n2'])


@pytest.mark.parametrize('resource', [EXEC, OCF], ids=['exec', 'ocf'])
@pytest.mark.parametrize('own_maintenance', [False, True], ids=['in-service', 'own-maintenance'])
def test_service_is_moved_by_hand_in_maintenance_mode(c, resource, own_maintenance):
    c.install_agent().create(resource)
    if own_maintenance:
        c.run('n1', 'holdfast maintenance on --node n2')
    c.move_by_hand()
    c.run('n1', 'holdfast maintenance off')
    c.wait_for_only_copy('n1')


OBSTACLES = {
    'not-executable': (OCF, f'chmod -x {AGENT_PATH}', f'chmod +x {AGENT_PATH}'),
    'removed': (OCF, f'mv {AGENT_PATH} /root/agent', f'mv /root/agent {AGENT_PATH}'),
    'not-installed': (OCF, 'touch /run/uninstalled', 'rm /run/uninstalled'),
    'no-stop-command': (EXEC, 'chmod -x /opt/svc', 'chmod +x /opt/svc'),
}


@pytest.mark.parametrize('obstacle', OBSTACLES)
def test_service_is_moved_by_hand_to_a_node_that_cannot_check_it(c, obstacle):
    resource, damage, repair = OBSTACLES[obstacle]

    def is_unknown():
        assert c.nodes_with(7001) == ['n2']
        return 'unknown whether resource svc runs on n2' in str(c.status('n3')['verdict'])

    c.install_agent().create(resource)
    c.move_by_hand()
    c.run('n2', damage)
    if resource == EXEC:
        c.wait('the missing program', lambda: c.events('n2', 'prerequisite-unmet'))
    c.run('n1', 'holdfast maintenance off')
    c.wait('the unknown state', is_unknown)
    c.run('n2', 'systemctl kill --kill-who=main --signal=KILL holdfast')
    c.wait_for('n2', 'test $(holdfast events --json -n 999 | grep -o resource-unknown | wc -l) = 2')
    c.wait('the unknown state', is_unknown)
    c.run('n2', repair)
    c.wait_for_only_copy('n1')


ROUTINE_WORK = {
    'restart': 'systemctl kill --kill-who=main --signal=KILL holdfast',
    'apply': 'sed "s/accept_split_brain_risk/failover_limit = 7; &/" /etc/holdfast/holdfast.conf '
    '>/root/new.conf; holdfast config apply /root/new.conf --yes',
}


@pytest.mark.parametrize('work', ROUTINE_WORK)
def test_missing_program_is_not_forgotten_until_the_next_scan(c, work):
    c.create(EXEC)
    c.run('n2', 'chmod -x /opt/svc')
    c.wait('the missing program', lambda: c.events('n2', 'prerequisite-unmet'))
    c.run('n2', ROUTINE_WORK[work])
    c.wait_for('n2', 'test $(holdfast events -n 999 | grep -c "cannot run on n2") -ge 2')
    assert not c.events('n2', 'prerequisite-met')
    c.run('n2', 'chmod +x /opt/svc')
    c.wait('the repair', lambda: c.events('n2', 'prerequisite-met'))


def test_software_that_was_never_installed_does_not_hold_its_group_back(c):
    c.run('n2', 'touch /run/uninstalled')
    c.install_agent().create(OCF)
    c.run('n1', 'holdfast maintenance on; /opt/svc stop')
    c.wait('the stop', lambda: not c.copies(7001))
    c.run('n1', 'holdfast maintenance off')
    c.wait_for_only_copy('n1')


def test_node_without_systemd_does_not_hold_a_unit_back(c):
    c.write(
        'n2',
        '/etc/systemd/system/holdfast.service.d/no-systemd.conf',
        '[Service]\nTemporaryFileSystem=/run/systemd /run/dbus\nBindPaths=/run/systemd/notify\n',
    )
    c.create(unit('db.service'))
    c.run('n1', 'holdfast maintenance on; systemctl stop db; holdfast maintenance off')
    c.wait('the restart', lambda: c.nodes_with(7002) or c.events('n2', 'resource-unknown'))
    assert c.nodes_with(7002) == ['n1']


def test_probe_is_repeated_when_the_agent_can_be_executed(c):
    c.install_agent().create(OCF)
    c.run('n2', f'systemctl stop holdfast; chmod -x {AGENT_PATH}; systemctl start holdfast')
    c.wait('the missing agent', lambda: c.events('n2', 'prerequisite-unmet'))
    c.run('n2', f'/opt/svc start; chmod +x {AGENT_PATH}')
    c.wait('the next poll', lambda: c.events('n2', 'resource-found'), 150)
    c.wait('the second copy to be stopped', lambda: c.nodes_with(7001) == ['n1'])


def test_unit_is_unknown_while_systemd_is_unreachable(c):
    c.create(unit('db.service'))
    c.run('n1', 'holdfast group stop g --wait')
    c.run('n2', HIDE_SYSTEMD)
    c.run('n2', HIDDEN_SYSTEMD.format('systemctl start db'))
    c.wait(
        'the status to report the failed probe',
        lambda: 'unknown whether resource db runs on n2' in str(c.status('n3')['verdict']),
    )
    c.run('n1', 'holdfast group start g --no-wait')
    c.run('n2', REVEAL_SYSTEMD)
    c.wait_online('n2')
    assert c.nodes_with(7002) == ['n2']


def test_helper_is_killed_while_a_stopped_service_exits(c):
    c.create(EXEC)
    c.run('n1', 'holdfast group stop g --wait')
    c.write('n1', '/opt/svc', SLOW_EXIT)
    c.run('n1', 'holdfast group start g n1 --wait; holdfast group move g n2 --no-wait')
    c.wait('the stop program to end', c.path('n1', '/var/lib/stopped').exists)
    c.run('n1', 'pkill -KILL -x holdfast-exec')
    c.wait('the start on n2', lambda: 'n2' in c.nodes_with(7001))
    assert c.nodes_with(7001) == ['n2']


def test_disk_stays_in_use_on_the_standby(use_cluster):
    c = use_cluster(Services())
    c.add_disk('/dev/shared')
    c.up().run('n1', 'mkfs.ext4 -q /dev/shared')
    c.create('{ name = "data"; type = "disk"; device = "/dev/shared"; mount_point = "/srv/d"; }')

    def reported(text):
        return text in str(c.status('n3')['verdict']['reasons'])

    def hold(path):
        c.run('n2', f'systemd-run --unit=holder --working-directory={path} /bin/sleep 7006')
        c.wait('the holder', lambda: c.copies(7006))

    c.run('n2', 'mkdir -p /srv/peek; mount -o ro,noload /dev/shared /srv/peek')
    hold('/srv/peek')
    c.wait('the warning', lambda: reported('umount /srv/peek'))
    c.run('n2', 'umount -l /srv/peek')
    c.wait('the next probe', lambda: not reported('umount /srv/peek'))
    check(reported('keep the detached file system open'), 'a lazy unmount has ended the warning')
    c.run('n2', 'systemctl stop holder')
    c.wait('the next poll to end the warning', lambda: not reported('is in use on n2'), 150)


def test_disk_is_mounted_in_a_private_namespace_of_the_standby(use_cluster):
    c = use_cluster(Services())
    c.add_disk('/dev/shared')
    c.up().run('n1', 'mkfs.ext4 -q /dev/shared')
    c.create('{ name = "data"; type = "disk"; device = "/dev/shared"; mount_point = "/srv/d"; }')
    command = 'mount -m -o ro,noload /dev/shared /opt/peek && exec /bin/sleep 7006'
    c.run('n2', f"systemd-run --property=PrivateMounts=yes /bin/sh -c '{command}'")
    c.wait('the holder', lambda: c.copies(7006))
    c.run('n2', 'mount -t tmpfs other /srv')  # Any change of the mounts starts a probe.
    c.wait('the warning', lambda: 'is in use on n2' in str(c.status('n3')['verdict']['reasons']))


def test_new_file_system_hides_no_data(use_cluster):
    c = use_cluster(Services())
    c.add_disk('/dev/shared')
    c.up().run('n1', 'mkfs.ext4 -q /dev/shared')
    c.create('{ name = "data"; type = "disk"; device = "/dev/shared"; mount_point = "/srv/d"; }')
    c.run('n1', 'holdfast group stop g --wait; echo data >/srv/d/file')
    c.run('n1', '! holdfast group start g n1 --wait')
    c.wait('both refusals', lambda: len(c.events('n3', 'resource-start-failed')) >= 2)
    assert 'would hide the files in /srv/d on n1' in str(c.events('n3', 'resource-start-failed'))
    c.run('n2', '! mountpoint -q /srv/d')
    c.run('n1', 'holdfast group stop g --wait; mv /srv/d/file /srv')
    c.run('n1', 'holdfast group start g n1 --wait; holdfast group move g n2 --wait')


def test_script_on_the_shared_disk_is_restarted_by_hand(use_cluster):
    c = use_cluster(Services())
    c.add_disk('/dev/shared')
    c.up().write('n1', '/root/disk/svc', SCRIPT)
    c.run('n1', 'chmod 755 /root/disk/svc; mkfs.ext4 -q -d /root/disk /dev/shared')
    c.create(
        '{ name = "data"; type = "disk"; device = "/dev/shared"; mount_point = "/srv/d"; }',
        EXEC.replace('/opt/', '/srv/d/'),
    )
    c.run('n1', 'holdfast maintenance on; /srv/d/svc stop; /srv/d/svc start')
    c.wait('the exit to be noticed', lambda: c.events('n1', 'resource-lost'))
    c.run('n1', 'holdfast maintenance off')
    c.wait_online('n1')
    c.wait_for_only_copy('n1')
    assert 'storage is not active' in str(c.events('n2', 'resource-offline'))


def test_ocf_service_that_runs_badly_on_the_standby(c):
    """Its monitor returns a generic error, which does not show that the service is stopped."""
    c.install_agent().create(OCF)
    c.run('n2', 'holdfast maintenance on; touch /run/sick; /opt/svc start')
    c.wait('the second copy', lambda: c.nodes_with(7001) == ['n1', 'n2'])
    c.run('n2', 'holdfast maintenance off')
    c.wait('the second copy to be stopped', lambda: c.nodes_with(7001) == ['n1'])


def test_ocf_address_started_on_the_standby_is_polled(c):
    c.create(
        '{ name = "ip"; type = "ocf"; agent = "heartbeat:IPaddr2"; '
        'parameters = { ip = "10.0.0.100"; cidr_netmask = "24"; }; }'
    )
    c.run('n2', 'ip address add 10.0.0.100/24 dev eth0')
    c.wait('its removal', lambda: '10.0.0.100/' not in c.run('n2', 'ip address'), 150)


@pytest.mark.parametrize('what', ['group restart g', 'resource restart app'])
def test_node_dies_during_a_restart(c, what):
    c.create(unit('app.service'))
    c.path('n1', '/etc/systemd/system/app.service').write_text(
        UNITS['app.service'].replace('sleep 1', 'sleep 7007')
    )
    c.run('n1', f'systemctl daemon-reload; systemd-run holdfast {what}')
    c.wait('the stop to begin', lambda: c.copies(7007))
    c.die('n1')
    c.wait_group('n3', 'g', current=['n2'])
    c.wait_for('n2', 'systemctl is-active app')


def test_stop_command_during_a_resource_restart(c):
    c.create(unit('db.service'), unit('app.service', 'depends = [ "db" ];'))
    c.path('n1', '/etc/systemd/system/app.service').write_text(
        UNITS['app.service'].replace('sleep 1', 'sh -c "sleep 7007; true"')
    )
    c.run('n1', 'systemctl daemon-reload; systemd-run --unit=restart holdfast resource restart db')
    c.wait('the stop to begin', lambda: c.copies(7007))
    c.run('n2', 'holdfast resource stop app --no-wait')
    c.run('n1', "pkill -xf 'sleep 7007'")
    c.wait_for('n1', '! systemctl is-active restart')
    assert (c.nodes_with(7002), c.nodes_with(7003)) == (['n1'], [])


def test_changed_type_ends_a_failed_probe(c):
    c.create(unit('db.service'))
    c.run('n1', 'holdfast group stop g --wait')
    c.run('n2', HIDE_SYSTEMD)
    c.wait('the failed probe', lambda: 'unknown whether' in str(c.status('n1')['verdict']))
    c.write('n1', '/root/new.conf', CLUSTER.format(resources=EXEC.replace('"svc"', '"db"')))
    c.run('n1', 'holdfast config apply /root/new.conf --yes; holdfast group start g --no-wait')
    c.wait_online('n1')


def test_restart_of_holdfast_in_maintenance_mode(c):
    c.create(EXEC, unit('db.service'))
    before = c.copies('700[12]')
    c.run('n1', 'holdfast maintenance on; systemctl restart holdfast')
    assert c.copies('700[12]') == before
    c.wait_for('n1', 'holdfast maintenance off')
    c.wait_online('n1')
    assert c.copies('700[12]') == before


@pytest.mark.parametrize('before', ['true', 'systemctl daemon-reload'], ids=['fresh', 'reloaded'])
def test_reboot_stops_units_in_order(c, before):
    c.create(unit('db.service'), unit('app.service', 'depends = [ "db" ];'))
    c.run('n1', before)
    c.terminal('n1', 'systemctl reboot').finish()
    c.wait_group('n2', 'g', current=['n2'])
    c.wait_halted('n1')
    c.boot('n1')
    assert c.path('n1', '/var/lib/app-pids').read_text() == ''


@pytest.mark.parametrize('scope', ['', '--group g'])
def test_isolated_service_restarted_by_hand_returns_to_its_cgroup(c, scope):
    """The agent finds the copy, which has no lease filter and would prevent a failover (K18)."""
    c.install_agent().create(OCF.replace('; }', '; isolate_on_quorum_loss = true; }'))
    isolated = c.copies(7001)
    c.run('n1', f'holdfast maintenance on {scope}; holdfast maintenance off {scope}')
    c.run('n1', f'holdfast maintenance on {scope}')
    assert c.copies(7001) == isolated
    c.run('n1', '/opt/svc stop; systemd-run --wait -p KillMode=process /opt/svc start')
    c.run('n1', f'holdfast maintenance off {scope}')
    c.wait('the restart', lambda: len(c.events('n1', 'resource-online')) == 2, 20)
    c.run('n1', "grep '/svc$' /proc/$(pgrep -xf 'sleep 7001')/cgroup")
    c.wait_healthy()
