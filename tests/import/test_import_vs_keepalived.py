# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares address owners with the real keepalived, for generated configurations and faults.

One keepalived per node runs a whole batch of configurations, each with its own virtual routers.
After each fault, Holdfast's core decides from the same previous owner and the same check results.
"""
import collections
import random
import re
import signal
import time
from pathlib import Path

import pytest

from differential import Imported, check_announcement_rate, seeds
from lib import report, require_dependency
from test_network_managers import NetworkManagerCluster

NODES = ['n1', 'n2', 'n3']
BATCH, FAULTS, REPEATS = 100, 6, 2
ANNOUNCED = 'moves the addresses from|equal priority|choose differently'
# An election is a race of timers that differ by 4 ms for each point of priority. Real-time
# scheduling keeps other processes from deciding that race.
# A batch changes many links at once. With the default netlink buffer, keepalived loses some of the
# notifications, and keeps the outdated state of those links.
GLOBAL_DEFS = '''global_defs {
script_user root
vrrp_rt_priority 1
vrrp_rlimit_rttime 10000000
vrrp_netlink_monitor_rcv_bufs 16000000
vrrp_netlink_monitor_rcv_bufs_force true
}
'''
SCRIPT = 'vrrp_script {0} {{\nscript "/usr/bin/test ! -e /run/{0}"\ninterval 3\ntimeout 300\n}}\n'

Router = collections.namedtuple('Router', 'state priority preempts')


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
        self.sync_weights = self.size == 2 and rng.random() < 0.4
        self.both_track = self.size == 2 and rng.random() < 0.5
        self.instances = [f'v{self.slot}x{k}' for k in range(self.size)]
        self.imported = Imported([(f'{n}/keepalived.conf', self.text(n).encode()) for n in NODES])

    def text(self, node):
        scripts = tracks = blocks = ''
        for name, weight in self.weights.items():
            kind = 'script' if name.startswith('script') else 'interface'
            tracks += f'track_{kind} {{\n{name} weight {weight}\n}}\n'
            if kind == 'script':
                scripts += SCRIPT.format(name)
        if self.size == 2:
            blocks = f'vrrp_sync_group g{self.slot} {{\ngroup {{\nv{self.slot}x0\nv{self.slot}x1\n'
            blocks += f'}}\n{tracks if self.group_tracks else ""}'
            blocks += 'sync_group_tracking_weight\n}\n' if self.sync_weights else '}\n'
        for k in range(self.size):
            blocks += f'''vrrp_instance v{self.slot}x{k} {{
                interface eth0
                version 3
                advert_int 1
                virtual_router_id {self.slot + k * BATCH}
                priority {self.priorities[NODES.index(node)]}
                {"nopreempt" if node in self.nopreempt else ""}
                {"" if (k and not self.both_track) or self.group_tracks else tracks}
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

    def describe(self, dumps):
        """Returns the injected faults and keepalived's view of them, for an error message."""
        seen = {
            node: [routers.get(name) for name in self.instances]
            + [(name, passing.get(name)) for name in self.weights]
            for node, (routers, passing) in dumps.items()
        }
        return f'seed {self.seed} with faults {self.failed}: {seen}'

    def is_settled(self, dumps, addresses):
        """Returns whether keepalived has noticed every fault and has no election ahead. The answer
        depends only on keepalived's own states and priorities, not on the importer."""
        rows = {}
        for node, (routers, passing) in dumps.items():
            for name in self.weights:
                is_used = name.startswith('link') or passing.get(name) is not None
                if is_used and passing[name] == ((name, node) in self.failed):
                    return False
            rows[node] = [routers[name] for name in self.instances]
        states = {node: {router.state for router in row} for node, row in rows.items()}
        masters = [node for node in rows if states[node] == {'MASTER'}]
        backups = [node for node in rows if states[node] == {'BACKUP'}]
        faults = [node for node in rows if states[node] == {'FAULT'}]
        if len(masters + backups + faults) < len(rows) or len(masters) != (len(faults) < len(rows)):
            return False
        return set(self.owners(addresses).values()) == set(masters or [None]) and not any(
            all(a.preempts and a.priority > b.priority for a, b in zip(rows[n], rows[masters[0]]))
            for n in backups
        )


def run_ip(c, node, commands):
    c.write('commands', ''.join(commands), node)
    c.run_in(node, 'ip', '-batch', f'{c.here(node)}/run/commands')


def parse_dump(text):
    """Returns ({instance: Router}, {check: whether it passes}). A script that no instance uses has
    the value None or is missing. Raises KeyError if the dump is incomplete."""
    if '< Interfaces >' not in text:
        raise KeyError('Interfaces')
    routers, passing = {}, {}
    for kind, name, body in re.findall(r'(?m)^ (VRRP \w+|Name) = (\S+)\n((?:  .*\n)+)', text):
        fields = dict(re.findall(r'(?m)^   (\w[\w ]*) = (.*)', body)[::-1])
        if kind == 'VRRP Instance':
            priority = int(fields['Effective priority'])
            routers[name] = Router(fields['State'], priority, fields['Preempt'] == 'enabled')
        elif kind == 'VRRP Script':
            is_tracked = re.search(r'\bv\d+x\d', body)
            if is_tracked and fields['Status'] not in ('GOOD', 'BAD'):
                raise KeyError(name)
            passing[name] = fields['Status'] == 'GOOD' if is_tracked else None
        elif kind == 'Name':
            passing[name] = fields['State'].startswith('UP, RUNNING')
    return routers, passing


def wait_until_settled(c, daemons, scenarios):
    """Returns the virtual addresses of each node."""
    files = {node: Path(f'{c.here(node)}/run/keepalived.data') for node in daemons}
    deadline, pending, dumps = time.monotonic() + 120, scenarios, {}
    while pending:
        assert time.monotonic() < deadline, f'not settled: {[s.describe(dumps) for s in pending]}'
        for node, daemon in daemons.items():
            assert daemon.poll() is None, f'keepalived has exited on {node}'
            files[node].unlink(missing_ok=True)
            daemon.send_signal(signal.SIGUSR1)
        time.sleep(1)
        addresses = {node: set(c.addresses(node)) for node in NODES}
        try:
            dumps = {node: parse_dump(file.read_text()) for node, file in files.items()}
            pending = [one for one in scenarios if not one.is_settled(dumps, addresses)]
        except (FileNotFoundError, KeyError):
            continue  # a dump is incomplete, or a script has not run yet
    return addresses


def start_keepalived(c, node):
    log = Path(f'{c.dir}/{node}.env')
    log.unlink(missing_ok=True)
    command = 'env TMPDIR=/run keepalived -Pnl -f /run/keepalived.conf'
    daemon = c.daemon(*command.split(), node=node)
    # SIGUSR1 would kill a process that is still starting.
    c.wait(f'keepalived to start on {node}', lambda: 'Startup complete' in log.read_text())
    return daemon


def run_faults(c, scenarios):
    """Starts n1 and then the others, toggles checks, and finally stops and restarts n1. Yields
    (the stopped node or None, addresses before, addresses after) for each step."""
    daemons = {'n1': start_keepalived(c, 'n1')}
    after = wait_until_settled(c, daemons, scenarios)
    for step in ['join', *['toggle'] * FAULTS, 'stop', 'join']:
        before = after
        if step == 'join':
            daemons.update({n: start_keepalived(c, n) for n in NODES if n not in daemons})
        elif step == 'stop':
            c.end(daemons.pop('n1'))
        else:
            changes = [one.toggle_fault(c, before) for one in scenarios]
            for node in NODES:
                run_ip(c, node, (command for at, command in changes if at == node))
        after = wait_until_settled(c, daemons, scenarios)
        yield 'n1' if step == 'stop' else None, before, after
    for daemon in daemons.values():
        c.end(daemon)


def find_differences(c, scenarios):
    """Returns {seed: the first difference}."""
    links = [name for one in scenarios for name in one.weights if name.startswith('link')]
    for node in NODES:
        c.run_in(node, 'sh', '-c', 'echo 1 >/proc/sys/net/ipv6/conf/default/disable_ipv6')
        add = 'link add {0} up group 7 type veth peer name p{0}\nlink set p{0} up\n'
        run_ip(c, node, map(add.format, links))
        c.write('keepalived.conf', GLOBAL_DEFS + ''.join(one.text(node) for one in scenarios), node)
    steps = [
        (one, set(one.failed), *step) for step in run_faults(c, scenarios) for one in scenarios
    ]
    for node in NODES:
        run_ip(c, node, ['link delete group 7\n'] if links else [])
        for flag in Path(f'{c.here(node)}/run').glob('script*'):
            flag.unlink()
    found = {}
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
@pytest.mark.slow
def test_owners_match_keepalived(use_cluster):
    require_dependency('daemons')
    c = use_cluster(NetworkManagerCluster())
    c.make_net()
    inputs, announced, differing, repeated = seeds(30), 0, 0, 0
    for first in range(0, len(inputs), BATCH):
        scenarios = list(map(Scenario, inputs[first : first + BATCH]))
        excused = {one.seed for one in scenarios if one.imported.announcements(ANNOUNCED)}
        found = find_differences(c, scenarios)
        announced, differing = announced + len(excused), differing + len(excused & set(found))
        silent = set(found) - excused
        # A stall of the whole machine can still change the winner of an election. A seed always
        # produces the same faults, so a wrong translation differs again.
        for _ in range(REPEATS):
            if silent:
                report(f'repeating {[found[seed] for seed in silent]}')
                repeated += len(silent)
                found = find_differences(c, list(map(Scenario, silent)))
                silent = set(found)
        assert not silent, list(found.values())
    report(
        f'{len(inputs)} configurations: {differing} differ, {announced} have an announcement, '
        f'{repeated} were repeated'
    )


@pytest.mark.slow
def test_few_configurations_need_an_announcement():
    check_announcement_rate(lambda seed: Scenario(seed).imported.announcements(ANNOUNCED))
