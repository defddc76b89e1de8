# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares address owners with the real keepalived, for generated configurations and faults.

One keepalived per node runs a whole batch of configurations, each with its own virtual routers.
After each fault, Holdfast's core decides from the same previous owner and the same check results.
"""
import random
import re
import time
from pathlib import Path

import pytest

from differential import Imported, seeds
from lib import report, require_dependency
from test_network_managers import NetworkManagerCluster

NODES = ['n1', 'n2', 'n3']
BATCH, FAULTS, REPEATS = 100, 6, 2
SETTLE_S = 4  # longer than a script interval plus three advertisement intervals
ANNOUNCED = 'moves the addresses from|equal priority|can delay failback'


class Scenario:
    def __init__(self, seed):
        self.seed, self.slot, self.failed = seed, seed % BATCH + 1, set()
        rng = self.rng = random.Random(seed)
        self.priorities = rng.sample(range(60, 200, 20), 3)
        if rng.random() < 0.05:
            self.priorities[1] = self.priorities[0]
        (self.nopreempt,) = rng.choices([[], NODES, NODES[:1]], [14, 5, 1])
        self.size, self.late = rng.choice([1, 1, 2]), rng.random() < 0.1
        self.group_tracks = self.size == 2 and rng.random() < 0.5
        self.weights = {
            f'{rng.choice(["script", "link", "link"])}{self.slot}x{k}': rng.choice(
                [0, 0, 0, 0, 0, 0, -5, -50, 50]
            )
            for k in range(rng.randint(1, 2))
        }
        self.imported = Imported([(f'{n}/keepalived.conf', self.text(n).encode()) for n in NODES])

    def text(self, node):
        scripts = tracks = blocks = ''
        for name, weight in self.weights.items():
            kind = 'script' if name.startswith('script') else 'interface'
            tracks += f'track_{kind} {{\n{name} weight {weight}\n}}\n'
            if kind == 'script':
                scripts += f'vrrp_script {name} {{\nscript "/usr/bin/test ! -e /run/{name}"\n}}\n'
        if self.size == 2:
            blocks = f'vrrp_sync_group g{self.slot} {{\ngroup {{\nv{self.slot}x0\nv{self.slot}x1\n'
            blocks += f'}}\n{tracks if self.group_tracks else ""}}}\n'
        for k in range(self.size):
            blocks += f'''vrrp_instance v{self.slot}x{k} {{
                interface eth0
                version 3
                advert_int 0.5
                virtual_router_id {self.slot + k * BATCH}
                priority {self.priorities[NODES.index(node)]}
                {"nopreempt" if node in self.nopreempt else ""}
                {"" if k or self.group_tracks else tracks}
                virtual_ipaddress {{
                    10.77.{k}.{self.slot}/32
                }}
            }}\n'''
        return blocks + scripts if self.late else scripts + blocks

    def owners(self, addresses):
        return {
            f'v{self.slot}x{k}-ip': '+'.join(
                n for n in NODES if f'10.77.{k}.{self.slot}' in addresses[n]
            )
            or None
            for k in range(self.size)
        }

    def toggle_fault(self, c, addresses):
        """Breaks or repairs one check, preferably on the owner. Returns (node, commands for ip)."""
        node = self.rng.choice(
            NODES + [n for n in NODES if n in self.owners(addresses).values()] * 2
        )
        name = self.rng.choice(list(self.weights))
        self.failed ^= {(name, node)}
        broken, flag = (name, node) in self.failed, Path(f'{c.here(node)}/run/{name}')
        if name.startswith('link'):
            return node, f'link set {name} {"down" if broken else "up"}\n'
        (flag.touch if broken else flag.unlink)()
        return node, ''

    def fails(self, monitor, node):
        return (monitor['name'].removeprefix('link-'), node) in self.failed


def run_ip(c, node, commands):
    c.write('commands', ''.join(commands), node)
    c.run_in(node, 'ip', '-batch', f'{c.here(node)}/run/commands')


def settled_addresses(c):
    last, since, deadline = None, time.monotonic(), time.monotonic() + 120
    while time.monotonic() - since < SETTLE_S:
        assert time.monotonic() < deadline, 'keepalived does not settle'
        now = {
            node: set(re.findall(r'10\.77\.\d+\.\d+', c.run_in(node, 'ip', '-4', 'addr').stdout))
            for node in NODES
        }
        if now != last:
            last, since = now, time.monotonic()
        time.sleep(0.5)
    return last


def find_differences(c, scenarios):
    """Returns {seed: the first difference}. The last fault is the loss of n1."""
    links = [name for one in scenarios for name in one.weights if name.startswith('link')]
    daemons, found = {}, {}
    for node in NODES:
        c.run_in(node, 'sh', '-c', 'echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6')
        add = 'link add {0} up group 7 type veth peer name p{0}\nlink set p{0} up\n'
        run_ip(c, node, map(add.format, links))
        text = ''.join(one.text(node) for one in scenarios)
        c.write('keepalived.conf', 'global_defs {\nscript_user root\n}\n' + text, node)
        daemons[node] = c.daemon('keepalived', '-Pnl', '-f', '/run/keepalived.conf', node=node)
    c.wait('a master', lambda: any('10.77.' in str(c.addresses(node)) for node in NODES))
    steps, before = [], settled_addresses(c)
    for down in [None] * FAULTS + ['n1']:
        if down:
            c.end(daemons.pop(down))
        else:
            changes = [one.toggle_fault(c, before) for one in scenarios]
            for node in NODES:
                run_ip(c, node, (command for at, command in changes if at == node))
        after = settled_addresses(c)
        steps += [(one, set(one.failed), down, before, after) for one in scenarios]
        before = after
    for daemon in daemons.values():
        c.end(daemon)
    for node in NODES:
        run_ip(c, node, ['link delete group 7\n'] if links else [])
        for flag in Path(f'{c.here(node)}/run').glob('script*'):
            flag.unlink()
    for one, failed, down, before, after in steps:
        one.failed = failed
        ours = one.imported.simulate(NODES, one.owners(before), down, one.fails)
        if ours != one.owners(after):
            found.setdefault(
                one.seed,
                f'seed {one.seed}, from {one.owners(before)} with faults {failed} and {down} down: '
                f'Holdfast {ours}, keepalived {one.owners(after)}',
            )
    return found


@pytest.mark.root
@pytest.mark.stress
@pytest.mark.serial
def test_owners_match_keepalived(use_cluster):
    require_dependency('daemons')
    c = use_cluster(NetworkManagerCluster())
    c.make_net()
    inputs, announced, differing = seeds(30), 0, 0
    for first in inputs[::BATCH]:
        batch = inputs[first : first + BATCH]
        scenarios = list(map(Scenario, batch))
        excused = {one.seed for one in scenarios if one.imported.announcements(ANNOUNCED)}
        found = find_differences(c, scenarios)
        announced, differing = announced + len(excused), differing + len(excused & set(found))
        silent = set(found) - excused
        # On a busy machine, a late timer changes keepalived's winner, so a difference must repeat.
        for _ in range(REPEATS):
            if silent:
                report(f'repeating seeds {sorted(silent)}')
                found = find_differences(c, list(map(Scenario, silent)))
                silent = set(found)
        assert not silent, list(found.values())
    report(f'{len(inputs)} configurations: {differing} differ, {announced} have an announcement')
    assert announced < len(inputs) / 2, 'the announcements excuse too many inputs'
