# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests `holdfast service add` and the isolation of every resource type (K18), on nodes that boot
systemd.
"""
import json
import os
import re
import signal

import pytest

from lib import check
from machines import CONFIG, Machines
from test_disks import build_scsi_target
from test_guides import CURL, PAIR, enable_watchdogs, join

pytestmark = [pytest.mark.root, pytest.mark.netns]

CLUSTER = """
cluster = { name = "c"; stall_timeout = "1s"; };
nodes = (
  { name = "n1"; links = [ "10.0.0.1" ]; },
  { name = "n2"; links = [ "10.0.0.2" ]; },
  { name = "n3"; links = [ "10.0.0.3" ]; witness = true; } );
groups = (
  { name = "other"; resources = ( { type = "fip"; name = "ip"; address = "10.0.0.99/24"; } ); } );
"""
SERVER = '/usr/bin/python3 -m http.server --directory /etc'
ADD = 'holdfast service add app --address 10.0.0.100/24'
ENABLE_WATCHDOG = 'holdfast set cluster watchdog=true --yes'
DISABLE_WATCHDOG = 'holdfast set cluster watchdog=false --yes'
CHECK = '--check http://10.0.0.100:8080/'
MOUNT_FUSE = 'mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 nas /home 3<>/dev/fuse'
# Works as an init script and as an OCF agent. /opt/command is the server.
SCRIPT = """#!/bin/sh
pid=/run/${OCF_RESOURCE_INSTANCE:-script}.pid
case $1 in
start) setsid sh /opt/command ${OCF_RESKEY_port:-8080} >/dev/null 2>&1 & echo $! >$pid ;;
stop) pkill -F $pid; rm -f $pid ;;
monitor) pgrep -F $pid >/dev/null 2>&1 || exit 7 ;;
meta-data) echo '<resource-agent name="Web"><parameters><parameter name="port"/></parameters>
  <actions><action name="monitor" interval="10" timeout="20"/></actions></resource-agent>' ;;
esac
"""
AGENT = '/usr/lib/ocf/resource.d/test/Web'
PROGRAMS = f"""groups = ( {{ name = "web"; failback = "manual"; resources = (
  {{ type = "exec"; name = "script"; isolate_on_quorum_loss = true;
    start = [ "{AGENT}", "start" ]; stop = [ "{AGENT}", "stop" ]; }},
  {{ type = "ocf"; name = "agent"; agent = "test:Web"; parameters = {{ port = "8081"; }};
    isolate_on_quorum_loss = true; }} ); }},"""


class Services(Machines):
    def install_unit(self, lines=f'ExecStart={SERVER} 8080', name='app'):
        for node in 'n1', 'n2':
            unit = f'[Service]\n{lines}\n[Install]\nWantedBy=multi-user.target\n'
            self.write(node, f'/etc/systemd/system/{name}.service', unit)
            self.run(node, 'systemctl daemon-reload')

    def emulate_reservations(self):
        """Makes holdfast-disk talk to an emulated SCSI target that all nodes share."""
        build_scsi_target(f'{self.dir}/target.so')
        open(f'{self.dir}/target', 'wb').close()
        program = '/usr/libexec/holdfast/holdfast-disk'
        for host, node in enumerate(('n1', 'n2')):
            for name in 'target', 'target.so':
                os.link(f'{self.dir}/{name}', f'{self.dir}/{node}/root/var/{name}')
            variables = f'LD_PRELOAD=/var/target.so SCSI_TARGET=/var/target SCSI_HOST={host}'
            self.run(node, f'mv {program} {program}.real; install /dev/null {program}')
            self.write(node, program, f'#!/bin/sh\n{variables} exec {program}.real "$@"\n')

    def main_pid(self, node):
        return int(self.run(node, 'systemctl show --value -p MainPID app'))

    def expect_answer(self, address, node):
        self.wait_for('client', f'{CURL} http://{address}/hostname | grep -x {node}')

    def refuses(self, command, *texts, status=1):
        before = self.status('n1')['config_hash']
        output = self.run('n1', f'{command} </dev/null', status)
        for text in texts:
            check(re.search(text, output), f'"{text}" is missing from:\n{output}')
        check(self.status('n1')['config_hash'] == before, 'the configuration has changed')


@pytest.fixture
def c(use_cluster):
    return use_cluster(Services(3)).up().create_cluster(CLUSTER)


def test_add_isolate_and_remove(c):
    c.refuses(f'{ADD} --isolate', 'n1: app.service is not installed', 'n2: app.service is not')
    c.install_unit()
    c.run('n2', 'systemctl start app')
    c.refuses(f'{ADD} --no-isolate', 'only isolation could protect')
    c.refuses(f'{ADD} --isolate --dry-run', 'runs on n2, and will be restarted once', status=0)

    before = c.main_pid('n2')
    result = json.loads(c.run('n1', f'{ADD} {CHECK} --yes --json 2>/dev/null'))
    assert (result['node'], result['protection']) == ('n2', 'isolation')
    assert result['failover_us'] < 600000 and 'text' not in result
    assert c.main_pid('n2') not in (0, before)
    c.expect_answer('10.0.0.100:8080', 'n2')
    c.run('n2', 'ls /sys/fs/bpf/*@app-service')
    c.refuses(f'{ADD} --isolate', 'already resource app')

    daemon = int(c.run('n2', 'systemctl show --value -p MainPID holdfast'))
    c.run('n2', f'kill -{signal.SIGSTOP.value} {daemon}')
    c.expect_answer('10.0.0.100:8080', 'n1')
    assert c.main_pid('n2')
    c.run('client', 'curl --silent --max-time 0.5 http://10.0.0.2:8080/', status=28)
    c.run('n2', f'kill -CONT {daemon}')
    c.wait_healthy()

    c.run('n2', 'holdfast service remove app --yes')
    for node in 'n1', 'n2':
        c.wait_for(node, 'test -z "$(systemctl show --value -p IPEgressFilterPath app)"')
        c.run(node, '! ls /sys/fs/bpf/*@*')
        assert not c.main_pid(node)
    assert [g['name'] for g in c.status('n1')['groups']] == ['other']
    assert not c.status('n1')['monitors']


@pytest.mark.slow
def test_keys_are_set_although_the_witness_is_offline(c):
    c.install_unit()
    c.run('n3', 'systemctl stop holdfast')
    c.wait('the witness to leave', lambda: c.status('n1')['nodes'][2]['status'] == 'Offline')
    c.run('n1', f'{ADD} --isolate --local-data --yes')
    keys = 'read_only_shares = true', 'local_data = true', 'park_timeout = ', 'protocol = "http"'
    for node in 'n1', 'n2':
        text = c.path(node, CONFIG).read_text()
        assert all(key in text for key in keys), text


@pytest.mark.slow
def test_service_that_cannot_be_isolated_is_removed_again(c):
    for node in 'n1', 'n2':
        c.run(node, 'cp /usr/bin/sleep /root/docker; mkdir /sys/fs/cgroup/away')
        c.run(node, 'mknod /dev/shared b 7 0')
    leave = 'echo 0 >/sys/fs/cgroup/away/cgroup.procs; exec sleep 20'
    address = 'ip addr %s 10.0.0.77/24 dev eth0'
    for lines, reason in (
        ('ExecStart=/root/docker 999', 'docker leaves its work to a container engine'),
        ('Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true', 'no process runs'),
        (f'ExecStart=/bin/sh -c "({leave}) & wait"', r'sleep \(PID \d+\) has moved'),
        (f'ExecStart=/bin/sh -c "sleep 999 & {leave}"', 'its main process has moved'),
        ('ExecStart=/bin/sh -c "exec sleep 999 3>/dev/shared"', 'can write to the device'),
        (
            f'ExecStartPre={address % "add"}\nExecStart=sleep 999\nExecStopPost={address % "del"}',
            'address 10.0.0.77',
        ),
    ):
        c.install_unit(lines)
        c.refuses(f'{ADD} --isolate', f'cannot be isolated: .*{reason}')
    c.wait_healthy()

    # A standby that could not start the service is reported before it is needed.
    c.install_unit()
    c.run('n1', f'{ADD} --isolate')
    standby = 'n2' if c.group('n1', 'app')['current'] == 'n1' else 'n1'
    c.run(standby, 'umount /sys/fs/bpf')
    c.wait_for('n3', '{ holdfast status || true; } | grep "cannot write to /sys/fs/bpf"')


@pytest.mark.slow
def test_running_instance_survives_a_failed_addition(c):
    c.install_unit()
    c.run('n2', 'systemctl start app')
    add = 'holdfast service add app --isolate --yes --address'
    c.refuses(f'{add} 10.0.0.254/24 --dry-run', 'another machine on the network has the address')
    c.refuses(f'{add} 192.168.7.7/24 --dry-run', 'n1: cannot use the address 192.168.7.7')
    c.refuses(f'{add} 10.0.0.100/24 --check smtp:8080', 'was not added')
    c.expect_answer('10.0.0.2:8080', 'n2')


@pytest.mark.slow
def test_overlapping_additions_leave_one_instance(c):
    gate = 'ExecStop=/bin/sh -c "touch /var/stopping; until [ -e /var/go ]; do sleep 0.1; done"'
    c.install_unit(f'ExecStart={SERVER} 8080\n{gate}')
    c.run('n1', 'touch /var/go')
    for node in 'n1', 'n2':
        c.run(node, 'systemctl enable --now app')
    first, same_node, other_node, late = terminals = [
        c.terminal(node, f'{ADD} --local-data') for node in ('n1', 'n1', 'n2', 'n2')
    ]
    for terminal in terminals:
        terminal.child.expect('Add and restart')

    def assert_refused(terminal, reason):
        terminal.child.sendline('y')
        assert terminal.finish() == 1 and reason in terminal.output, terminal.output

    first.child.sendline('y')
    c.wait_for('n2', 'test -e /var/stopping')
    assert_refused(same_node, 'in progress on this node')
    assert_refused(other_node, 'in progress on n1')
    c.run('n2', 'touch /var/go')
    assert first.finish() == 0, first.output
    assert_refused(late, 'changed meanwhile')
    script = 'systemctl is-enabled app || true; systemctl is-active app || true'
    states = [c.run(node, script).split() for node in ('n1', 'n2')]
    assert states == [['disabled', 'active'], ['disabled', 'inactive']]


@pytest.mark.slow
def test_administrator_who_is_not_root_adds_a_service_after_a_killed_addition(use_cluster):
    c = use_cluster(Services(3)).up()
    c.create_cluster(f'agent = {{ admin_group = "games"; }};{CLUSTER}')
    gate = 'ExecStop=/bin/sh -c "touch /var/stopping; until [ -e /var/go ]; do sleep 0.1; done"'
    c.install_unit(f'ExecStart={SERVER} 8081\n{gate}', 'slow')
    c.install_unit()
    c.run('n1', 'touch /var/go')
    for node in 'n1', 'n2':
        c.run(node, 'systemctl enable --now slow')
    killed = c.terminal('n1', 'holdfast service add slow --local-data --yes')
    c.wait_for('n2', 'test -e /var/stopping')
    add = f'runuser -u games -- {ADD} --local-data --yes'
    c.refuses(add, 'in progress on this node')
    c.run('n1', 'pkill -KILL -x holdfast')
    killed.finish()
    c.run('n2', 'touch /var/go')
    for node in 'n1', 'n2':
        c.wait_for(node, 'systemctl is-enabled slow && systemctl is-active slow')
    c.wait_for('n1', '! pgrep -f "holdfast-operation [r]un"')
    c.run('n1', add)
    c.expect_answer('10.0.0.100:8080', 'n1')


@pytest.mark.slow
def test_programs_and_agents_are_isolated(c):
    for node in 'n1', 'n2':
        c.write(node, AGENT, SCRIPT)
        c.write(node, '/opt/command', f'exec {SERVER} $1\n')
        c.run(node, f'chmod 755 {AGENT}')
    c.write('n1', '/root/new.conf', CLUSTER.replace('groups = (', PROGRAMS))
    c.run('n1', 'holdfast config apply new.conf')
    for _ in range(2):
        old = c.wait_group('n3', 'web')['current']
        new = 'n2' if old == 'n1' else 'n1'
        for port in 8080, 8081:
            c.expect_answer(f'10.0.0.{old[1]}:{port}', old)
        c.run(old, 'systemctl kill --kill-whom=main -s STOP holdfast')
        for port in 8080, 8081:
            c.expect_answer(f'10.0.0.{new[1]}:{port}', new)
            c.run(old, f'pgrep -f "http.server.* {port}"')
            c.run('client', f'curl --silent --max-time 0.5 http://10.0.0.{old[1]}:{port}', 28)
        c.run(old, 'systemctl kill --kill-whom=main -s CONT holdfast')
        c.wait_healthy()

    # The agent's monitor still reports "running", but the server has left the filtered cgroup.
    c.run(new, 'cat /run/agent.pid >/sys/fs/cgroup/terminal/cgroup.procs')
    c.wait_for(new, 'holdfast events | grep "not isolated: python3 .* has moved"')


@pytest.mark.slow
def test_isolated_programs_that_were_started_by_hand_are_restarted(c):
    """Their start succeeds without doing anything if they run already, as OCF requires."""
    for node in 'n1', 'n2':
        c.write(node, AGENT, SCRIPT.replace('start) ', 'start) $0 monitor && exit; '))
        c.write(node, '/opt/command', f'exec {SERVER} $1\n')
        c.run(node, f'chmod 755 {AGENT}')
    status = f'status = [ "/bin/sh", "-c", "{AGENT} monitor || exit 3" ]; start = '
    programs = PROGRAMS.replace('start = ', status)
    c.write('n1', '/root/new.conf', CLUSTER.replace('groups = (', programs))
    c.run('n1', 'holdfast config apply new.conf')
    owner = c.wait_group('n3', 'web')['current']
    c.run(
        owner,
        'holdfast group stop web --wait; holdfast maintenance on --wait\n'
        f'{AGENT} start; OCF_RESOURCE_INSTANCE=agent OCF_RESKEY_port=8081 {AGENT} start\n'
        'holdfast maintenance off --wait',
    )
    c.wait('the probes', lambda: len(c.events(owner, 'resource-found')) == 2)
    c.run(owner, 'holdfast group start web --wait')
    assert not c.events(owner, 'resource-start-failed')
    for port in 8080, 8081:
        c.expect_answer(f'10.0.0.{owner[1]}:{port}', owner)
    c.wait_healthy()


@pytest.mark.slow
def test_first_watchdog_service_needs_no_cluster_stop(use_cluster):
    # Each daemon restarts for this change (J7), which can take more than 1 s on a busy machine.
    c = use_cluster(Services(3)).up().create_cluster(CLUSTER.replace('stall_timeout = "1s";', ''))
    enable_watchdogs(c)
    c.install_unit()
    c.run('n2', 'systemctl start app')
    before, starts = c.main_pid('n2'), len(c.events('n3', 'group-online'))
    output = c.run('n1', f'{ADD} --no-restart')
    assert 'the watchdog resets' in output and 'will be adopted' in output, output
    assert c.main_pid('n2') == before
    c.wait_healthy()
    assert len(c.events('n3', 'group-online')) == starts + 1

    c.run('n1', 'holdfast service remove app --yes')
    c.wait_healthy()
    assert len(c.events('n3', 'group-online')) == starts + 1

    # The second service turns out to need the watchdog, which lengthens the wait for a lease (J11).
    assert 'the kernel blocks' in c.run('n1', ADD)
    owner = c.wait_group('n3', 'app')['current']
    before = c.main_pid(owner)
    packet_socket = 'from socket import *; s = socket(AF_PACKET, SOCK_RAW); s.recv(1)'
    c.install_unit(f'ExecStart=python3 -c "{packet_socket}"', 'second')
    output = c.run('n1', 'holdfast service add second --check none')
    assert 'has a PACKET socket' in output and 'the watchdog resets' in output, output
    c.wait_healthy()
    c.refuses(DISABLE_WATCHDOG, 'watchdog')
    c.run('n1', 'holdfast service remove second --yes')
    c.run('n1', DISABLE_WATCHDOG)
    c.wait_healthy()
    assert c.main_pid(owner) == before


@pytest.mark.slow
def test_watchdog_is_enabled_on_all_nodes_or_on_none(use_cluster):
    c = use_cluster(Services(3)).up().create_cluster(CLUSTER.replace('stall_timeout = "1s";', ''))
    c.add_watchdogs()
    c.run('n3', 'rm /dev/watchdog')  # A witness needs none.
    c.run('n2', 'mv /dev/watchdog /dev/later')
    c.refuses(ENABLE_WATCHDOG, 'n2.*cannot open /dev/watchdog')
    c.run('n2', 'ln -s null /dev/watchdog')
    c.refuses(ENABLE_WATCHDOG, 'n2.*/dev/watchdog is (not a watchdog|in use)')
    c.run('n2', 'mv /dev/later /dev/watchdog; systemctl stop holdfast')
    c.refuses(ENABLE_WATCHDOG, 'watchdog of n2 cannot be tested')
    assert not c.events('n1', 'watchdog-armed')

    c.run('n2', 'systemctl start holdfast')
    c.wait_healthy()
    c.run('n1', ENABLE_WATCHDOG)
    c.wait_healthy()
    for node, state in ('n1', 'armed'), ('n2', 'armed'), ('n3', 'off'):
        assert json.loads(c.run(node, 'holdfast status --json'))['watchdog']['state'] == state

    # An expired lease does not show that a node with the short margin runs nothing.
    c.install_unit()
    c.run('n1', f'{ADD} --no-isolate')
    c.run('n1', 'holdfast group move app n1 --wait || true')
    c.die('n2')
    c.wait_members('n1', ['n1', 'n3'])
    c.wait_group('n1', 'other', current=['n1'])
    c.refuses('holdfast service remove app --yes', 'holdfast fence confirm')
    c.run('n1', 'holdfast fence confirm n2 --i-checked-that-it-is-off')
    c.run('n1', 'holdfast service remove app --yes')


@pytest.mark.slow
def test_pair_is_offered_a_clone_or_a_witness(use_cluster):
    c = use_cluster(Services(3)).up().create_cluster(PAIR, ['n1', 'n2'])
    c.install_unit()
    c.refuses(f'{ADD} --isolate --yes', '(?s)BMCs.*join --witness.*add --manual-mode', status=64)
    c.refuses(f'{ADD} --yes', 'a witness', '--manual-mode', 'add --clone', status=64)
    c.run('n1', f'{ADD} --check http://127.0.0.1:8080/')  # the terminal answers the question
    for node in 'n1', 'n2':
        c.expect_answer(f'10.0.0.{node[1]}:8080', node)
    c.run('n1', 'holdfast service remove app')

    join(c, 'holdfast node add', 'n3', 'holdfast join 10.0.0.1/7413', '--witness')
    c.wait_healthy()
    assert 'witness = true' in c.path('n2', CONFIG).read_text()
    starts = len(c.events('n1', 'resource-online'))
    c.run('n1', f'{ADD} --isolate')
    c.expect_answer('10.0.0.100:8080', c.group('n1', 'web')['current'])
    assert len(c.events('n1', 'resource-online')) == starts + 1


@pytest.mark.slow
def test_isolated_service_on_a_reserved_disk(use_cluster):
    c = use_cluster(Services(3))
    c.add_disk('/dev/mapper/data')
    c.up().create_cluster(CLUSTER)
    c.run('n1', 'mkfs.ext4 -q /dev/mapper/data')
    c.install_unit(f'ExecStartPre=/bin/sh -c "hostname >>/srv/starts"\nExecStart={SERVER} 8080')
    add = f'{ADD} --disk /dev/mapper/data --mount-point /srv --isolate'
    c.refuses(add, '(?i)reservation')  # a loop device has none
    c.emulate_reservations()
    c.run('n1', 'systemctl start app')
    c.refuses(add, 'runs here without the disk')
    c.run('n1', 'systemctl stop app')
    c.refuses(add, 'would hide the files in /srv, such as starts')
    c.run('n1', 'rm /srv/starts')

    assert 'the kernel blocks' in c.run('n1', f'{add} {CHECK}')
    c.run('n1', f'grep "progress_timeout = .10m" {CONFIG}')
    old = c.group('n3', 'app')['current']
    new = 'n2' if old == 'n1' else 'n1'
    c.run(old, 'sync; systemctl kill --kill-whom=main -s STOP holdfast')
    c.expect_answer('10.0.0.100:8080', new)
    assert c.run(new, 'cat /srv/starts').split() == [old, new]
    assert c.main_pid(old)
    c.run('client', f'curl --silent --max-time 0.5 http://10.0.0.{old[1]}:8080/', status=28)


@pytest.mark.slow
def test_systemd_monitor_survives_daemon_reexec(use_cluster):
    monitor = """monitors = ( { type = "systemd"; name = "bus"; unit = "dbus.service";
  target = "ip"; interval = "100ms"; first_wait = "0"; retries = 0; } );"""
    c = use_cluster(Machines(nodes=3)).up().create_cluster(f'{CLUSTER}{monitor}\n')
    owner = c.wait_group('n1', 'other')['current']
    c.wait_monitor(owner, 'bus', 'Normal')
    for _ in range(15):
        c.run(owner, 'systemctl daemon-reexec; systemctl is-active dbus')
    assert not [event['text'] for event in c.events(owner, 'monitor-error')]
