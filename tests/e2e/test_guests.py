# SPDX-License-Identifier: GPL-3.0-or-later
"""A stop that leaves its virtual machine or container running has failed (G34a). The tests use
Debian's agents and engines."""
import pytest

import stock
from machines import CONFIG, StockMachines
from test_guides import IMPORT_IMAGE
from test_shutdown import GUEST, QEMU_CONFIG

pytestmark = [pytest.mark.root, pytest.mark.stock]
CLUSTER = '''cluster = { name = "c"; };
nodes = ( { name = "n1"; links = [ "10.0.0.1" ]; } );
groups = ( %s );
'''
IMAGE = 'registry.example.com/shop:1'
RUN = '--detach --network=host --name {} ' + IMAGE + ' /busybox sleep 9999'
COMPOSE = f'''version: "3"
services:
  web:
    image: {IMAGE}
    network_mode: host
    command: /busybox sleep 9999
    stop_signal: SIGKILL
'''
# The start also stands for a user who starts an unrelated container at the same moment.
SCRIPT = f'''#!/bin/sh
NAME=cart
case $1 in
start) docker run --rm {RUN.format('$NAME')}; docker run {RUN.format('unrelated')} || true ;;
stop) docker kill "$NAME" || true ;;
esac
'''


@pytest.fixture
def c(use_cluster):
    return use_cluster(StockMachines(nodes=1, holdfast='holdfast_*.deb')).up()


def create_cluster(c, **resources):
    groups = (
        f'{{ name = "{name}"; autostart = false; resources = ( {{ name = "{name}"; {keys} }} ); }}'
        for name, keys in resources.items()
    )
    c.write('n1', CONFIG, CLUSTER % ', '.join(groups))
    c.run('n1', 'holdfast keygen /etc/holdfast/key')
    assert 'cannot verify' not in c.run('n1', f'holdfast config check {CONFIG}')
    c.run('n1', 'systemctl enable --now holdfast')
    c.wait_members('n1', c.names)


def agent(agent_name, **parameters):
    keys = ' '.join(f'{key} = "{value}";' for key, value in parameters.items())
    return f'type = "ocf"; agent = "heartbeat:{agent_name}"; parameters = {{ {keys} }};'


def start(c, group):
    c.run('n1', f'holdfast group start {group} --wait')


def stop(c, group):
    c.run('n1', f'holdfast group stop {group} --wait')


def assert_stop_fails(c, group, guest, state='is still running'):
    c.run('n1', f'holdfast group stop {group} --wait', status=1)
    message = c.events('n1', 'resource-stop-failed')[-1]['message']
    assert f'reported success, but {guest} {state}' in message


def install_engine(c, engine, packages):
    c.apt_install(f'--no-install-recommends resource-agents {packages}')
    c.run('n1', 'mkdir -p /etc/containers' + IMPORT_IMAGE.replace('podman', engine))


def test_virtual_machine_without_its_definition(c):
    c.apt_install(
        '--no-install-recommends resource-agents libvirt-daemon-system libvirt-clients '
        'qemu-system-x86 libxml2-utils'
    )
    c.write('n1', '/etc/guest.xml', GUEST)
    c.write('n1', '/etc/other.xml', GUEST.replace('>guest<', '>guest2<'))
    c.write('n1', '/etc/libvirt/qemu.conf', QEMU_CONFIG)
    c.run('n1', 'systemctl restart libvirtd; virsh create /etc/other.xml')
    create_cluster(c, vm=agent('VirtualDomain', config='/etc/guest.xml', force_stop='true'))
    start(c, 'vm')
    stop(c, 'vm')

    start(c, 'vm')
    c.run('n1', 'holdfast maintenance on; systemctl restart holdfast')
    c.run('n1', 'virsh destroy guest; virsh create /etc/guest.xml')
    c.wait_for('n1', 'holdfast maintenance off')
    c.wait_group('n1', 'vm', current=['n1'])
    c.run('n1', 'rm /etc/guest.xml')
    assert_stop_fails(c, 'vm', 'libvirt guest guest')
    c.run('n1', 'virsh destroy guest')
    stop(c, 'vm')


def test_adopted_podman_container(c):
    install_engine(c, 'podman', 'podman runc')
    create_cluster(c, shop=agent('podman', image=IMAGE, monitor_cmd='/busybox true'))
    c.run('n1', f'podman run {RUN.format("shop")}; podman run {RUN.format("shop2")}')
    start(c, 'shop')
    c.run('n1', 'podman rename shop old')
    assert_stop_fails(c, 'shop', 'podman guest shop')
    c.run('n1', 'podman kill old')
    stop(c, 'shop')


def test_docker_containers(c):
    cli = '' if stock.RELEASE == '12' else 'docker-cli'
    install_engine(c, 'docker', f'docker.io docker-compose gawk {cli}')
    c.write('n1', '/srv/my-site/docker-compose.yml', COMPOSE)
    c.write('n1', '/root/cart', SCRIPT)
    create_cluster(
        c,
        shop=agent('docker', image=IMAGE, run_opts='--network=host', monitor_cmd='/busybox true'),
        site=agent('docker-compose', dirpath='/srv/my-site'),
        cart='type = "exec"; start = [ "/bin/sh", "/root/cart", "start" ]; '
        'stop = [ "/bin/sh", "/root/cart", "stop" ]; guests = [ "docker/cart" ];',
    )
    c.write('n1', '/etc/systemd/system/box.service', '[Service]\nExecStart=docker run box\n')
    unit = '{ type = "systemd"; name = "box"; unit = "box.service"; }'
    c.write('n1', '/root/unit.conf', CLUSTER % f'{{ name = "g"; resources = ( {unit} ); }}')
    assert '"box": Holdfast cannot verify' in c.run('n1', 'holdfast config check /root/unit.conf')
    for group in 'cart', 'shop', 'site':
        start(c, group)
        stop(c, group)
        start(c, group)
    c.run('n1', 'docker ps | grep unrelated')

    c.run('n1', 'mv /srv/my-site/docker-compose.yml /root')
    name = c.run('n1', 'docker ps --format "{{.Names}}" | grep site').strip()
    assert_stop_fails(c, 'site', f'docker guest {name}')
    c.run('n1', 'docker rename shop old')
    assert_stop_fails(c, 'shop', 'docker guest shop')
    # The new container has another cgroup. Without its socket, the engine seems to be down.
    c.run('n1', f'docker rename cart first; docker kill first; docker run {RUN.format("cart")}')
    c.run('n1', 'mv /run/docker.sock /run/hidden.sock')
    assert_stop_fails(c, 'cart', 'docker guest cart', 'cannot be inspected')
    c.run('n1', f'mv /run/hidden.sock /run/docker.sock; docker kill old {name}')
    for group in 'cart', 'shop', 'site':
        stop(c, group)
