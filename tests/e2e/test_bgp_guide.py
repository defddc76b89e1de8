# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows docs/bgp.md on stock machines, whose routing daemons run in their packages' units.

The machine n4 is the router. The subnets share one switch, and the client has an address in each.
"""
import re

import pytest

from machines import CONFIG, StockMachines
from routed_cluster import (
    ADDRESSES,
    BIRD_CONF,
    FRR_CONF,
    FRR_SETUP,
    GROUPS_CONF,
    ROUTER_CONF,
    ROUTER_SYSCTL,
    TOLERANT_TIMERS,
)
from test_guides import PING, place, starts

pytestmark = [pytest.mark.root, pytest.mark.stock]
NODES, ROUTER = ['n1', 'n2', 'n3'], 'n4'
SUBNETS = 1, 2, 3


class RoutedMachines(StockMachines):
    def make_host(self, name):
        super().make_host(name)
        subnets = [self.number(name)] if name in NODES else SUBNETS
        host = 10 if name in NODES else 1 if name == ROUTER else 20
        self.ip(name, 'addr flush dev eth0 scope global', 'addr flush dev eth1')
        for n in subnets:
            self.ip(
                name,
                f'addr add 10.0.{n}.{host}/24 dev eth0',
                f'addr add fd00:{n}::{host}/64 dev eth0 nodad',
            )
        if name != ROUTER:
            n = subnets[0]
            self.ip(name, f'route add default via 10.0.{n}.1', f'route add default via fd00:{n}::1')

    def connect_management(self, name, address):
        super().connect_management(name, address)
        if name in NODES:
            self.ip(name, 'addr flush dev mgmt')


def for_node(text, node):
    for old, new in *TOLERANT_TIMERS, ('10.0.1.', f'10.0.{node[1]}.'), (':1::', f':{node[1]}::'):
        text = text.replace(old, new)
    return text


def configure_router(c):
    *common, ipv4, ipv6 = ROUTER_CONF.splitlines(keepends=True)
    text = for_node(''.join(common), 'n1') + ''.join(for_node(ipv4 + ipv6, n) for n in NODES)
    c.apt_install('bird2', [ROUTER])
    c.write(ROUTER, '/etc/bird/bird.conf', text)
    forwarding = 'net.ipv4.ip_forward = 1\nnet.ipv6.conf.all.forwarding = 1\n'
    c.write(ROUTER, '/etc/sysctl.d/90-no-redirects.conf', forwarding + ROUTER_SYSCTL)
    c.run(ROUTER, 'systemctl restart systemd-sysctl bird')


def configure_nodes(c, daemon):
    c.apt_install('bird2' if daemon == 'bird' else 'frr frr-pythontools', NODES)
    for node in NODES:
        text = for_node(BIRD_CONF if daemon == 'bird' else FRR_CONF, node)
        c.write(node, f'/etc/{daemon}/{daemon}.conf', text)
        c.run(node, f'{FRR_SETUP if daemon == "frr" else ""}systemctl restart {daemon}')


def create_cluster(c):
    inviter = c.terminal('n1', 'holdfast setup --nodes 3 --ip none')
    inviter.expect('Name of the cluster.*: ')
    inviter.child.sendline('front')
    joiners = []
    for node in NODES[1:]:
        command, code = inviter.expect(r'(holdfast join \S+)\s.*?code: (\S+)\s').groups()
        joiners.append(c.terminal(node, command))
        joiners[-1].expect('(?i)code.*: ')
        joiners[-1].child.sendline(code)
    for terminal in inviter, *joiners:
        assert terminal.finish() == 0, terminal.output
    text = re.sub(r'(?ms)^groups = \(.*?\);\n', '', c.path('n1', CONFIG).read_text())
    c.write('n1', '/root/new.conf', text + GROUPS_CONF)
    c.run('n1', 'holdfast config apply --yes new.conf')


def wait_healthy(c):
    for node in NODES:
        c.wait_for(node, 'holdfast status')


def wait_served(c, node):
    c.wait_group(node, 'web', current=[node])
    ipv4, ipv6 = ADDRESSES
    for n in SUBNETS:
        c.wait_for('client', f'{PING} -I 10.0.{n}.20 {ipv4}; {PING} -I fd00:{n}::20 {ipv6}')


def sessions(c):
    """Returns the addresses and ports of the router's sessions, if all are established."""
    if c.run(ROUTER, 'birdc show protocols').count('Established') < 2 * len(NODES):
        return None
    sockets = c.run_in(ROUTER, 'ss', '-Htn', 'state', 'established').stdout
    return sorted(line.split()[2:] for line in sockets.splitlines())


@pytest.mark.parametrize('daemon', ['bird', 'frr'])
def test_guide_with_reload_and_reboot(use_cluster, daemon):
    c = use_cluster(RoutedMachines(nodes=4)).up()
    configure_router(c)
    configure_nodes(c, daemon)
    c.wait('all sessions', lambda: sessions(c))
    create_cluster(c)
    wait_healthy(c)
    place(c, 'web', 'n1')
    wait_served(c, 'n1')
    for node in NODES:
        assert 'warning' not in c.run(node, 'holdfast config check')

    before = sessions(c), starts(c, 'n1')
    for node in NODES:
        c.run(node, f'systemctl reload {daemon}')
    wait_healthy(c)
    wait_served(c, 'n1')
    assert (sessions(c), starts(c, 'n1')) == before

    c.run('n1', 'systemd-run --on-active=1 systemctl poweroff')
    c.wait_halted('n1')
    wait_served(c, c.wait_group('n2', 'web', current=NODES[1:])['current'])
    c.boot('n1')
    wait_healthy(c)
    c.wait_for('n1', 'holdfast group move web n1')
    wait_served(c, 'n1')

    c.die('n1')
    wait_served(c, c.wait_group('n2', 'web', current=NODES[1:])['current'])
    c.boot('n1')
    wait_healthy(c)
