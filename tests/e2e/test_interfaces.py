# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the interfaces of a node: heartbeat links that share one device, and network maintenance.
"""
import os
import time

import pytest

from lib import BIN, TOP, Cluster, check, require_dependency, check_single_owner, other_node
from power import PoweredCluster

pytestmark = pytest.mark.netns

DAEMONS = '/var/cache/holdfast-test/daemons'  # unpacked by packaging/install-deps
FENCE_DELAY_S = 1.5  # Longer than priority_delay, so that any fencing would have begun.


def status_reasons(c, node):
    return ' '.join(c.status(node)['verdict']['reasons'])


def wait_healthy(c):
    c.wait(
        'all nodes to be healthy',
        lambda: all(
            (c.status(n) or {}).get('verdict', {}).get('level') == 'healthy' for n in c.names
        ),
    )


def test_shared_device_and_interface_down_are_reported(use_cluster):
    c = use_cluster(Cluster(links=2)).up()
    wait_healthy(c)

    def warned(node):
        return [w for w in c.status(node)['warnings'] if 'links 1 and 2 share device eth0' in w]

    check(not warned('n1'), 'separate interfaces are reported as shared')
    c.ip('n3', 'link set eth1 down')
    c.wait(
        'n1 to know why',
        lambda: 'node n3: interface eth1 of link 2 was taken down' in status_reasons(c, 'n1'),
    )

    # Link 2 of n3 now runs over eth0, like a VLAN on a trunk port.
    c.ip(
        'n3',
        'addr flush dev eth1',
        'link add mv0 link eth0 up type macvlan',
        f'addr add {c.address("n3", 1)}/24 dev mv0',
    )
    for node in c.names:
        c.wait(f'{node} to warn', lambda node=node: warned(node))
    check('node n3' in warned('n1')[0], f'the warning does not name the node: {warned("n1")}')

    c.kill_agent('n1')
    c.start('n1')
    c.wait('n1 to remember the warning', lambda: c.status('n1') and warned('n1'))

    c.ip('n3', 'link del mv0', 'link set eth1 up', f'addr add {c.address("n3", 1)}/24 dev eth1')
    c.wait('the warning to end', lambda: not any(map(warned, c.names)))
    c.wait('the reason to end', lambda: 'taken down' not in status_reasons(c, 'n1'))


class Ifupdown:
    """Debian's ifupdown with the Holdfast hook, on one node."""

    def __init__(self, c, node):
        self.c, self.node, self.dir = c, node, f'{c.dir}/ifupdown'
        with open(f'{TOP}/packaging/holdfast-network.hook', encoding='ascii') as f:
            hook = f.read().replace('/usr/libexec/holdfast', f'{TOP}/packaging')
        for phase in ('down', 'up'):
            self.write(f'etc/network/if-{phase}.d/holdfast', hook)
        for phase in ('pre-up', 'post-down'):
            os.makedirs(f'{self.dir}/etc/network/if-{phase}.d')
        self.write(
            'etc/network/interfaces',
            ''.join(
                f'auto eth{k}\niface eth{k} inet static\n address {c.address(node, k)}/24\n'
                for k in range(c.links)
            ),
        )
        self.write('run/network/ifstate', 'eth0=eth0\neth1=eth1\n')
        for k in range(c.links):
            self.write(f'run/network/ifstate.eth{k}', f'eth{k}\n')

    def write(self, path, text):
        os.makedirs(os.path.dirname(f'{self.dir}/{path}'), exist_ok=True)
        with open(f'{self.dir}/{path}', 'w', encoding='ascii') as f:
            f.write(text)
        os.chmod(f.name, 0o755)

    def run(self, command):
        """Runs an ifupdown command. Hooks get a fixed PATH, so the CLI is put in /usr/local/bin."""
        self.write(
            'bin/holdfast',
            f'#!/bin/sh\nexec {BIN}/holdfast --socket {self.c.socket(self.node)} "$@"\n',
        )
        return self.c.run_in(
            self.node,
            'sh',
            '-ec',
            f'''
            mount -t overlay -o lowerdir={self.dir}/etc:/etc none /etc
            mount --bind {self.dir}/run /run
            mount --bind {self.dir}/bin /usr/local/bin
            exec {DAEMONS}/sbin/{command}''',
        ).stderr


@pytest.mark.root
@pytest.mark.slow
def test_restart_of_networking_hands_over(use_cluster):
    """The owner hands its groups over when its network is restarted. `systemctl restart networking`
    runs `ifdown -a` and `ifup -a`.
    """
    require_dependency('daemons')
    c = PoweredCluster()
    c.heartbeat = [0, 1]
    use_cluster(c).up()
    owner = c.wait_stable()
    standby = other_node(c, owner)
    c.wait('both links', lambda: 'link' not in status_reasons(c, owner))
    w = c.start_watch()
    ifupdown = Ifupdown(c, owner)

    check('leaving' not in ifupdown.run('ifdown eth1'), 'it left although a link remained')
    ifupdown.run('ifup eth1')
    check(c.wait_stable() == owner, 'the group has moved')

    check('leaving the cluster' in ifupdown.run('ifdown -a'), 'it did not say that it leaves')
    c.wait_owner([standby])
    c.wait(
        'the node to be silent',
        lambda: not any(
            link['status'] == 'Normal' for s in c.status(standby)['nodes'] for link in s['links']
        ),
    )
    time.sleep(FENCE_DELAY_S)
    check('rejoining' in ifupdown.run('ifup -a'), 'it did not say that it rejoins')
    c.wait_stable()

    # A node that an administrator has stopped stays stopped across a network restart.
    c.cli(standby, 'node', 'stop', owner, '--yes', '--wait')
    check('holdfast' not in ifupdown.run('ifdown -a') + ifupdown.run('ifup -a'), 'the hook acted')

    for node in c.names:
        check(not c.offs(node) and not c.events(node, 'fence-started'), f'fencing on {node}')
    check_single_owner(w, 0, w.now())
