# SPDX-License-Identifier: GPL-3.0-or-later
"""`systemctl poweroff` on a group's owner: what the resources need outlives Holdfast (G39a)."""
from pathlib import Path

import pytest

import stock
from machines import StockMachines
from test_guides import IMPORT_IMAGE, PING, place

pytestmark = [pytest.mark.root, pytest.mark.stock]
CONFIG = '''cluster = { name = "front"; takeover = "fence"; detection_time = "3s"; };
nodes = ( { name = "n1"; links = [ "10.0.0.1" ]; fence = ( { devices = [ "n1" ]; } ); },
          { name = "n2"; links = [ "10.0.0.2" ]; fence = ( { devices = [ "n2" ]; } ); } );
fencing = { devices = ( %s ); };
groups = ( { name = "web"; resources = (
    { type = "fip"; name = "web-ip"; address = "10.0.0.100/24"; },
    { name = "app"; %s },
    { type = "exec"; name = "slow"; depends = [ "app" ];
      start = [ "/bin/true" ]; stop = [ "/bin/sh", "/root/stop" ]; } ); } );
'''
# The pause gives systemd time to stop everything that it is free to stop.
SLOW_STOP = '''[ "$(systemctl is-system-running)" = stopping ] || exit 0
sleep 5
sh -ex /root/check >/root/checked 2>&1 && echo passed >>/root/checked
exit 0
'''
UNIT = '''[Unit]
{}
[Service]
ExecStart=sleep infinity
{}
[Install]
WantedBy=multi-user.target
'''
GUEST = '''<domain type="qemu">
<name>guest</name>
<memory unit="MiB">16</memory><os><type>hvm</type></os></domain>
'''
# The nodes have no cgroup controllers, and may be unable to raise their resource limits.
QEMU_CONFIG = 'cgroup_controllers = []\nnamespaces = []\nmax_core = 0\n'


@pytest.fixture
def c(use_cluster):
    return use_cluster(StockMachines(holdfast='holdfast_*.deb')).up()


def add_unit(c, name, unit='', service=''):
    for node in c.names:
        c.write(node, f'/etc/systemd/system/{name}.service', UNIT.format(unit, service))


def create_cluster(c, resource):
    for node in c.names:
        c.write(node, '/root/stop', SLOW_STOP)
        c.run(node, 'umask 77; echo secret >/etc/holdfast/bmc.secret')
    agent = '/usr/sbin/fence_holdfast_ipmi'
    devices = ', '.join(f'{{ name = "{n}"; {c.ipmi(n, agent=agent)} }}' for n in c.names)
    c.create_cluster(CONFIG % (devices.replace(c.dir, '/etc/holdfast'), resource))
    place(c, 'web', 'n1')
    c.wait_healthy()


def power_off(c, check):
    """Powers n1 off, and expects the commands `check` to succeed while the group stops."""
    c.write('n1', '/root/check', f'{check}\n')
    c.terminal('n1', 'systemctl poweroff').finish()
    c.wait_halted('n1')
    output = Path(c.dir, 'n1/root/root/checked').read_text(encoding='utf-8')
    assert output.endswith('passed\n'), output
    c.wait_group('n2', 'web', current=['n2'])
    c.wait_for('client', f'{PING} 10.0.0.100')
    assert c.events('n2', 'node-left') and not c.events('n2', 'fence-started')
    c.boot('n1')
    c.wait_healthy()
    c.run('n1', 'journalctl --grep "ordering cycle"', status=1)
    return c.run('n1', 'journalctl -o cat -u holdfast-shutdown')


@pytest.mark.parametrize('runtime, packages', [('docker', 'docker.io'), ('podman', 'podman runc')])
def test_container(c, runtime, packages):
    if runtime == 'docker' and stock.RELEASE != '12':
        packages += ' docker-cli'
    c.apt_install(f'--no-install-recommends resource-agents {packages}')
    for node in c.names:
        c.run(node, 'mkdir -p /etc/containers' + IMPORT_IMAGE.replace('podman', runtime))
    create_cluster(
        c,
        f'type = "ocf"; agent = "heartbeat:{runtime}"; parameters = {{ name = "shop"; '
        'monitor_cmd = "/busybox true"; '
        'image = "registry.example.com/shop:1"; run_opts = "--network=host"; };',
    )
    power_off(c, f'curl --fail http://127.0.0.1:8080/; {runtime} ps | grep shop')


def test_virtual_machine(c):
    c.apt_install(
        '--no-install-recommends resource-agents libvirt-daemon-system libvirt-clients '
        'qemu-system-x86 libxml2-utils'
    )
    for node in c.names:
        c.write(node, '/etc/guest.xml', GUEST)
        c.write(node, '/etc/libvirt/qemu.conf', QEMU_CONFIG)
        c.run(node, 'systemctl disable --now libvirt-guests; systemctl restart libvirtd')
        c.run(node, 'virsh capabilities')  # the first query is slow
    # The guest has no operating system that could react to the power button.
    create_cluster(
        c,
        'type = "ocf"; agent = "heartbeat:VirtualDomain"; '
        'parameters = { config = "/etc/guest.xml"; force_stop = "true"; };',
    )
    # libvirt creates no scope on these nodes. Elsewhere, the guest's scope waits for this target.
    power_off(
        c, 'virsh domstate guest | grep running; systemctl is-active virt-guest-shutdown.target'
    )


def test_services_scopes_and_mounts(c):
    c.apt_install('--no-install-recommends bird2 frr redis-server resource-agents', ['n1'])
    add_unit(c, 'app', 'After=holdfast.service')
    add_unit(c, 'declared')
    add_unit(c, 'client', 'After=holdfast.service', 'ExecStop=sleep 1\nExecStop=touch /run/left')
    c.write(
        'n1',
        '/etc/systemd/system/resource-agents-deps.target.d/local.conf',
        '[Unit]\nWants=declared.service\nAfter=declared.service\n',
    )
    create_cluster(c, 'type = "systemd"; unit = "app.service";')
    c.run(
        'n1',
        'echo "tmpfs /mnt tmpfs _netdev,nofail" >>/etc/fstab\n'
        'systemctl enable --now client; systemctl start mnt.mount\n'
        'systemd-run --scope --unit=work nohup setsid --fork sleep infinity',
    )
    units = 'app declared bird frr dbus work.scope mnt.mount'
    power_off(
        c,
        f'for unit in {units}; do systemctl is-active $unit; done\n'
        'birdc show status; redis-cli ping; test -e /run/left',
    )


def test_stop_script_that_calls_systemctl(c):
    """The shutdown must continue, but the managed unit and its dependency must still wait."""
    add_unit(
        c,
        'app',
        'Wants=helper.service\nAfter=helper.service',
        'ExecStop=sh -c "sleep 1 && systemctl daemon-reload && sleep 2"\n'
        'ExecStop=sh -c "systemctl is-active helper dbus >/root/dependencies"',
    )
    for name in 'helper', 'manual', 'enabled':
        add_unit(c, name)
    create_cluster(c, 'type = "systemd"; unit = "app.service";')
    c.run('n1', 'systemctl enable --now enabled; systemctl start manual')
    log = power_off(
        c,
        'systemctl stop manual; systemctl is-active enabled\n'
        'systemctl stop enabled; systemctl is-active app',
    )
    assert 'waits for enabled' in log
    assert c.run('n1', 'cat dependencies').split() == ['active', 'active']


def test_start_does_not_wait_for_other_services(c):
    add_unit(c, 'app')
    add_unit(c, 'docker', service='Type=oneshot')
    create_cluster(c, 'type = "systemd"; unit = "app.service";')
    c.run('n2', 'systemctl enable docker')
    c.terminal('n2', 'systemctl poweroff').finish()
    c.wait_halted('n2')
    c.press_power_button('n2')
    c.wait('systemd on n2', lambda: c.init_pid('n2'))
    c.wait_healthy()
    assert 'activating' in c.run('n2', 'systemctl is-active docker', status=3)
