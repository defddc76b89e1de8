# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a node knows whether it could start a group, and whether it could restart."""
import os
import signal
from pathlib import Path

import pytest

from lib import BIN, VIP, VIP6, Cluster, check, sh
from test_arbiter import Pair
from test_bpf_datapath import make_bpf_cluster, start_load, wait_datapath_ready
from test_groups import group_config
from test_reachability import wait_healthy, wait_reason, with_heartbeat_network
from test_unknown_state import Services, unit

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

FIP = f'{{ type = "fip"; name = "ip"; address = "{VIP}/24"; check = "100ms"; }}'


def group(*resources, more=''):
    return f"""( {{ name = "g"; nodes = [ "n1", "n2" ]; accept_split_brain_risk = true; {more}
      resources = ( {', '.join(resources)} ); }} )"""


def program(name, start, more=''):
    words = ', '.join(f'"{word}"' for word in start.split())
    return f"""{{ type = "exec"; name = "{name}"; start = [ {words} ]; stop = [ "/bin/true" ];
      watch_processes = false; {more} }}"""


def wait_unmet(c, node, reason):
    def reasons():
        found = c.group('n3', 'g')['unmet_prerequisites']
        return [entry['reason'] for entry in found if entry['node'] == node]

    c.wait(f'{node} to report {reason}', lambda: reasons() == ([reason] if reason else []))


@pytest.mark.parametrize(
    'start, user', [('/no/app', 'root'), ('/bin/true', 'no-account'), ('DIR/private', 'nobody')]
)
def test_resource_with_a_dependency_is_checked(use_cluster, start, user):
    c = use_cluster(Cluster())
    Path(c.dir, 'private').touch(0o700)
    app = program('app', start.replace('DIR', c.dir), f'depends = "ip"; user = "{user}";')
    c.groups = group(FIP, app, more='autostart = false;')
    c.up().wait_members('n3', c.names)
    wait_unmet(c, 'n2', 'missing')


def test_program_that_an_earlier_resource_creates(use_cluster):
    c = use_cluster(Cluster())
    c.groups = group(
        program('install', f'/bin/cp /bin/true {c.dir}/app'),
        FIP.replace('}', 'depends = "install"; }'),
        program('app', f'{c.dir}/app', 'depends = "ip";'),
        more='autostart = false;',
    )
    c.up().wait_members('n3', c.names)
    wait_unmet(c, 'n2', 'warning')
    c.cli('n3', 'group', 'start', 'g', 'n2', '--wait')
    check(os.path.exists(f'{c.dir}/app'), 'the first resource did not run')
    wait_healthy(c)


def test_undeclared_guest_is_a_problem_until_it_is_declared(use_cluster):
    """G34b. The key can be added while the resources run."""
    c = use_cluster(Cluster())
    Path(c.dir, 'stop').write_text('exit; docker stop cart\n')
    Path(c.dir, 'plain').write_text('# no docker\n')

    def configure(**keys):
        stops = {
            'script': f'"{c.dir}/stop"',
            'inline': '"-c", "exit; virsh destroy vm"',
            'plain': f'"{c.dir}/plain"',
            'unsupported': '"-c", "exit; incus stop a"',
        }
        c.groups = group(
            *(
                program(name, '/bin/true', keys.get(name, '')).replace(
                    'stop = [ "/bin/true" ]', f'stop = [ "/bin/sh", {stop} ]'
                )
                for name, stop in stops.items()
            )
        )

    def apply():
        Path(c.dir, 'next').write_text(c.config_text('n1'))
        c.cli('n1', 'config', 'apply', f'{c.dir}/next', '--yes')

    def wait_for_problem(resource):
        def is_expected(node):
            problems = c.status(node)['verdict']['problems']
            found = [p['message'].split()[1] for p in problems if p['code'] == 'guest-undeclared']
            return found == [resource] * bool(resource)

        c.wait(f'the problem of {resource}', lambda: is_expected('n1') and is_expected('n2'))

    configure()
    c.up().wait_members('n3', c.names)
    c.wait_group('n3', 'g', current=['n1'])
    wait_for_problem('script')
    configure(script='guests = "libvirt/cart";')
    apply()
    wait_for_problem('inline')
    configure(script='guests = "libvirt/cart";', inline='guests = "none";')
    apply()
    wait_for_problem(None)
    wait_healthy(c)
    assert not c.events('n1', 'resource-offline')


def test_settings_of_a_unit_are_checked(use_cluster):
    c = use_cluster(Services()).up().create(unit('app.service'))
    for settings, reason, text in (
        ('ExecStart=/bin/no-app', 'missing', 'no-app'),
        ('ExecStartPre=/bin/true\nExecStart=/bin/no-app', 'warning', 'no-app'),
        ('User=no-account\nExecStart=/bin/true', 'missing', 'no-account'),
        ('User=no-account\nDynamicUser=yes\nExecStart=-/bin/no-app', None, None),
        ('EnvironmentFile=/etc/no-file\nExecStart=/bin/true', 'missing', 'no-file'),
        ('ExecStart=/bin/no-app\n[Unit]\nWants=job.service', 'warning', 'no-app'),
        ('RootDirectory=/opt\nExecStart=/bin/no-app', None, None),
    ):
        c.path('n2', '/etc/systemd/system/app.service').write_text(f'[Service]\n{settings}\n')
        c.run('n2', 'systemctl daemon-reload')
        wait_unmet(c, 'n2', reason)
        if text:
            wait_reason(c, 'n1', text)


def hand_over(c, node):
    command = [f'{BIN}/holdfastd', '--hand-over', '--config', f'{c.dir}/{node}/conf']
    return c.spawn(node, command, 'hand-over.log')


def test_upgrade_does_not_wait_for_new_dependencies(use_cluster):
    """A dependency that the unit has gained starts before the hand-over. The notifier restarts."""
    c = use_cluster(Services()).up().create(unit('app.service'))
    c.write('n1', '/etc/holdfast/notify', '#!/bin/sh\n')
    c.run('n1', 'chmod 755 /etc/holdfast/notify; systemctl start holdfast-notify')
    units = '/etc/systemd/system'
    c.write('n1', f'{units}/slow.service', '[Service]\nType=oneshot\nExecStart=sleep 10\n')
    c.write('n1', f'{units}/resource-agents-deps.target', '[Unit]\nWants=slow.service\n')
    c.run('n1', 'systemctl stop resource-agents-deps.target || true')
    show = 'systemctl show -P MainPID app holdfast holdfast-notify'
    before = c.run('n1', show).split()
    assert '0' not in before
    c.run('n1', '/usr/libexec/holdfast/finish-upgrade')
    c.wait_healthy()
    assert [a == b for a, b in zip(before, c.run('n1', show).split())] == [True, False, False]


@pytest.mark.serial
def test_upgrade_of_an_overloaded_node(use_cluster):
    c = use_cluster(Services()).up().create(unit('app.service'))
    show = 'systemctl show -P MainPID'
    before = c.run('n1', f'{show} app')
    # Another executable has to validate the configuration again.
    c.run('n1', 'cd /usr/sbin; cp holdfastd new; mv new holdfastd')
    load = start_load(c, 120)
    c.run('n1', 'holdfastd --hand-over')
    load.kill()
    c.wait_healthy()
    assert c.run('n1', f'{show} app') == before and int(before)
    # Neither the helpers nor their session keep the priority of the start.
    assert not c.run('n1', 'grep -s "nice -" /proc/[0-9]*/autogroup || true')
    assert '-15' not in c.run('n1', 'ps -e -o nice=').split()


def test_node_remembers_its_name(use_cluster):
    c = use_cluster(Services()).up().create(unit('app.service'))
    c.run('n2', 'hostname n2.example.com; systemctl restart holdfast')
    c.wait_healthy()
    c.run('n2', 'hostname n1; holdfastd --hand-over')
    check(c.status('n2')['self'] == 'n2', 'the node has changed its name')
    # A clone has another machine ID, or other addresses.
    c.run('n2', 'hostname clone; systemd-id128 new >/run/id; mount --bind /run/id /etc/machine-id')
    c.run('n2', 'holdfastd --hand-over', status=75)
    c.run('n2', 'umount /etc/machine-id; systemctl stop holdfast; ip address flush eth0')
    c.run('n2', 'holdfastd', status=1)  # The address may come late, so systemd must try again.


@pytest.mark.parametrize(
    'name, damage, status',
    [
        ('n2/conf', lambda old: old + b'{', 78),
        ('n2/conf', lambda old: old.replace(b'100ms', b'200ms'), 75),
        ('key', lambda old: b'', 75),
        ('key', lambda old: os.urandom(32).hex().encode(), 75),
        ('n2/state/state', lambda old: b'x' * len(old), 75),
    ],
    ids=['invalid', 'edited', 'no-key', 'other-key', 'state'],
)
def test_damaged_file_is_reported(use_cluster, name, damage, status):
    c = use_cluster(make_bpf_cluster().up())
    wait_datapath_ready(c)
    path = Path(c.dir, name)
    old = path.read_bytes()
    path.write_bytes(damage(old))
    check(hand_over(c, 'n2').wait(10) == status, 'the hand-over was not refused')
    # The signal only saves the wait for the next check, but it would activate another key.
    if name != 'key' or not path.read_bytes():
        c.signal('n2', signal.SIGHUP, tree=False)
    c.wait('the event', lambda: c.events('n1', 'restart-blocked'), 60)
    for node in c.names:
        wait_reason(c, node, 'n2 would not rejoin')
    path.write_bytes(old)
    wait_healthy(c)


def test_read_only_state_directory(use_cluster):
    c = use_cluster(Cluster().up())
    wait_healthy(c)
    state, enter = f'{c.dir}/n2/state', ['nsenter', '-m', '-t', str(c.daemon_pid('n2'))]
    sh(*enter, 'mount', '--bind', '-o', 'ro', state, state)
    c.signal('n2', signal.SIGHUP, tree=False)
    for node in c.names:
        wait_reason(c, node, 'Read-only')
    sh(*enter, 'umount', '--lazy', state)
    wait_healthy(c)


def test_hand_over_reports_a_lost_lease(use_cluster):
    c = use_cluster(make_bpf_cluster(detection='2s').up())
    owner, _ = wait_datapath_ready(c)
    command = hand_over(c, owner)
    c.agents[owner].wait()
    c.block(owner)
    c.start(owner)
    check(command.wait() == 1, 'the hand-over claims that the groups kept running')
    check(c.events(owner, 'agent-resumed'), 'the start was cold')


@pytest.mark.parametrize('command', [['start', 'g'], ['move', 'g', 'n1', '--wait']])
def test_failed_start_outlasts_its_mark(use_cluster, command):
    c = use_cluster(Cluster(extra='failure_expiry = "1s";'))
    c.make_service()
    c.groups = group(c.service('app'), more='failback = "manual";')
    c.order('app', 'start', 'n1')
    c.up().wait_group('n3', 'g', current=['n2'])
    c.wait('the mark to expire', lambda: not c.group('n3', 'g')['failed_on'])
    wait_reason(c, 'n3', 'last start of app failed')
    c.cli('n3', 'group', 'restart', 'g')
    c.agents['n1'].terminate()
    c.agents['n1'].wait()
    c.start('n1')
    wait_reason(c, 'n1', 'last start of app failed')
    c.wait_agreed()
    c.repair('app', 'start', 'n1')
    c.cli('n3', 'group', *command)
    wait_healthy(c)


def test_failed_start_stays_with_its_group_when_another_is_removed(use_cluster):
    c = use_cluster(Cluster())
    c.make_service()
    failing, sound = (group_config(name, [c.service(f's{name}')]) for name in 'ab')
    c.groups = f'( {failing}, {sound} )'
    c.order('sa', 'start', 'n1')
    c.up().wait_group('n1', 'a', current=['n2'])
    wait_reason(c, 'n1', 'last start of sa failed')
    c.cli('n1', 'group', 'stop', 'a', '--wait')
    c.groups = f'( {sound} )'
    Path(c.dir, 'new').write_text(c.config_text('n1'))
    c.wait_forwarding()
    c.cli('n1', 'config', 'apply', f'{c.dir}/new', '--yes')
    c.cli('n1', 'group', 'move', 'b', 'n3', '--wait')
    wait_healthy(c)
    assert 'b' not in [e['group'] for e in c.events('n1', 'prerequisite-unmet')]


def test_bridge_with_a_guest_loses_its_uplink(use_cluster):
    c = use_cluster(with_heartbeat_network(Cluster(groups=group(FIP))).up(start=False))
    c.ip(
        'n1',
        'link add br0 up type bridge',
        'link add guest up master br0 type veth peer name inside',
        'link set inside up',
        'address flush eth0',
        'link set eth0 master br0',
        f'address add {c.address("n1", 0)}/24 dev br0',
    )
    for node in c.names:
        c.start(node)
    wait_healthy(c)
    c.cli('n3', 'group', 'move', 'g', 'n1', '--wait', check=False)
    c.wait_group('n3', 'g', current=['n1'])
    c.cut('n1', 0)
    c.wait_group('n3', 'g', current=['n2'])
    c.reconnect('n1', 0)
    wait_healthy(c)


@pytest.mark.parametrize(
    'address',
    [f'"{VIP}/24"', f'"{VIP6}/64"', f'"{VIP}/24"; virtual_mac = "02:00:5e:00:01:07"'],
    ids=['ipv4', 'ipv6', 'virtual-mac'],
)
def test_isolated_switch_ports(use_cluster, address):
    c = with_heartbeat_network(Pair())
    c.groups = group(FIP.replace(f'"{VIP}/24"', address))
    c.groups = c.groups.replace('accept_split_brain_risk = true;', '')
    wait_healthy(use_cluster(c.up()))
    c.filter_between_nodes('drop')
    for node in c.names:
        wait_reason(c, node, 'switch ports')
    c.filter_between_nodes()
    wait_healthy(c)
    check(len(c.events('n1', 'group-online')) == 1, 'the probes have disturbed the group')
