# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that groups leave a node that is about to stop, and only then (P20, G110)."""
import json
import os
import pathlib
import time

import pytest

from lib import check, check_single_owner, report, sh
from power import PoweredCluster, peers
from test_fencing import other_node, start_served_watch

pytestmark = [pytest.mark.netns, pytest.mark.root, pytest.mark.slow]


class ClusterWithSensors(PoweredCluster):
    """Each node has a Redfish BMC, and a small root file system with its own /proc and /sys."""

    def __init__(self):
        super().__init__(fencing='check_interval = "5s";')
        self.devices = {f'bmc-{node}': self.redfish(node) for node in self.names}
        self.roots = {node: pathlib.Path(self.dir, f'{node}.machine') for node in self.names}
        for root in self.roots.values():
            root.mkdir()
            sh('mount', '-t', 'tmpfs', '-o', 'size=4M', 'machine', str(root))

    def start(self, node, programs=None):
        self.env['HOLDFAST_MACHINE_ROOT'] = str(self.roots[node])
        super().start(node, programs)

    def close(self):
        self.kill_all_processes()
        while self.roots:
            sh('umount', '--lazy', str(self.roots.popitem()[1]))
        super().close()

    def set_sensors(self, node, **readings):
        peers.write(f'{self.bmc[node].dir}/sensors.new', json.dumps(readings))
        os.replace(f'{self.bmc[node].dir}/sensors.new', f'{self.bmc[node].dir}/sensors')

    def write(self, node, path, text):
        (self.roots[node] / path).parent.mkdir(parents=True, exist_ok=True)
        (self.roots[node] / path).write_text(text)

    def wait_problem(self, code, *nodes):
        """Waits until every node reports the problem about exactly these nodes."""

        def about(observer):
            problems = self.status(observer)['verdict']['problems']
            return {p['object'] for p in problems if p['code'] == code}

        self.wait(f'{code} of {nodes}', lambda: all(about(n) == {*nodes} for n in self.names), 60)

    def moves(self):
        return [event for node in self.names for event in self.events(node, 'hardware-move')]


def test_group_leaves_an_overheating_node_once(use_cluster):
    c = use_cluster(ClusterWithSensors().up())
    owner = c.wait_stable()
    standby, since = other_node(c, owner), start_served_watch(c).now()
    began = time.monotonic()
    c.set_sensors(owner, celsius=50)
    c.wait_problem('hardware-failing', owner)
    c.wait_owner([standby])
    took = time.monotonic() - began
    check(c.events(owner, 'hardware-critical') and c.moves(), 'an event is missing')
    # The heat follows the load.
    c.set_sensors(owner)
    c.wait_problem('hardware-failing')
    c.set_sensors(standby, celsius=50)
    c.wait_problem('hardware-failing', standby)
    c.set_sensors(standby, celsius=50, fan='Critical')
    c.wait_problem('hardware-degraded', standby)
    check(c.address_owners() == [standby], 'the group has moved back')
    check(not any(bmc.orders() for bmc in c.bmc.values()), 'a node was fenced')
    check_single_owner(c.watch, since, c.watch.now())
    report(f'moved after {took:.0f} s; outage {c.watch.outage_ms(since, c.watch.now()):.0f} ms')


def test_group_stays_if_all_nodes_overheat(use_cluster):
    c = use_cluster(ClusterWithSensors().up())
    owner = c.wait_stable()
    for node in c.names:
        c.set_sensors(node, celsius=50)
    c.wait_problem('hardware-failing', *c.names)
    check(not c.moves(), 'the group has moved')
    c.set_sensors(other_node(c, owner), supply='Critical')
    c.wait_owner([other_node(c, owner)])


def test_faults_that_the_kernel_reports(use_cluster):
    c = use_cluster(ClusterWithSensors().up())
    owner = c.wait_stable()
    c.write(owner, 'proc/meminfo', 'MemTotal: 8000000 kB\nMemAvailable: 90000 kB\n')
    c.write(owner, 'log', 'x' * 3700000)
    c.set_sensors(owner, supply='Critical')
    for code in ('memory-exhausted', 'system-disk-filling', 'hardware-degraded'):
        c.wait_problem(code, owner)
    with pytest.raises(OSError):
        c.write(owner, 'log', 'x' * 5000000)
    c.wait_problem('system-disk-full', owner)
    refusal = c.cli(owner, 'may', 'reboot', other_node(c, owner), check=False)
    check(refusal.returncode and 'is full' in refusal.stdout + refusal.stderr, f'{refusal}')
    check(not c.moves(), 'the group has moved')
    c.write(owner, 'log', '')
    c.wait_problem('system-disk-full')
    c.write(owner, 'sys/devices/system/edac/mc/mc1/ue_count', '2\n')
    c.wait_problem('hardware-failing', owner)
    c.wait_owner([other_node(c, owner)])
