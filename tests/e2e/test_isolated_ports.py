# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests a pair whose switch ports reach only the gateway (docs/design/protocol.md, A27)."""
import time

import pytest

from lib import sh
from test_arbiter import GATEWAY, Pair

pytestmark = [pytest.mark.root, pytest.mark.netns]


class PrivateVlan(Pair):
    is_isolated = False

    def make_net(self):
        super().make_net()
        self.run_in('g', 'sysctl', '-qw', 'net.ipv4.ip_forward=1', 'net.ipv6.conf.all.forwarding=1')

    def make_host(self, name):
        super().make_host(name)
        if self.is_isolated:
            self.isolate_ports()

    def isolate_ports(self):
        self.is_isolated = True
        for node in self.names:
            sh('bridge', '-n', self.ns('sw'), 'link', 'set', 'dev', f'p{node}-0', 'isolated', 'on')

    def expect_owners(self, owners, seconds=3):
        """A takeover needs less than half a second."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            assert self.group_locations() == {group: [node] for group, node in owners.items()}
            time.sleep(0.05)


class PrivateVlan6(PrivateVlan):
    """The heartbeats use IPv6, and the default gateway is not the arbiter's address."""

    def make_net(self):
        super().make_net()
        self.ip('g', 'address add fe80::1/64 dev eth0 nodad')
        for name in *self.names, 'g':
            self.ip(name, f'address add fd77::{self.number(name)}/64 dev eth0 nodad')
        for node in self.names:
            self.ip(node, 'route add default via fe80::1 dev eth0')

    def config_text(self, node):
        text = super().config_text(node)
        assert GATEWAY in text
        for n in self.names:
            text = text.replace(f'"{self.address(n, 0)}"', f'"fd77::{self.number(n)}"')
        return text


@pytest.mark.parametrize('kind', [PrivateVlan, pytest.param(PrivateVlan6, marks=pytest.mark.slow)])
def test_each_address_keeps_its_one_owner(use_cluster, kind):
    c = use_cluster(kind()).up()
    owners = c.wait('both groups', c.whole)
    c.isolate_ports()
    c.expect_owners(owners)
    assert c.wait('a common view', c.whole) == owners


@pytest.mark.slow
def test_pair_keeps_working_behind_isolated_ports(use_cluster):
    c = use_cluster(PrivateVlan()).up()
    owners = c.wait('both groups', c.whole)
    c.isolate_ports()
    c.expect_owners(owners, 35)  # The nodes try the direct path again meanwhile.
    c.power_off('n1')
    c.wait('the takeover', lambda: all(n == ['n2'] for n in c.group_locations().values()))
    c.boot('n1')
    c.wait('a common view', c.whole)
    assert not c.events('n1', 'address-answered')
    c.cli('n2', 'group', 'move', 'db', 'n1', '--wait')
