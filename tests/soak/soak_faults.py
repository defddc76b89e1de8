# SPDX-License-Identifier: GPL-3.0-or-later
"""The types of faults and the plan of a round. A plan depends only on the seed and on the class of
the rig (the cluster under test).

The constructor of a fault chooses its parameters at random. `active()` is a generator for a context
manager: it injects the fault, yields for the duration of the fault, and repairs it.
"""
import contextlib
import dataclasses
import os
import random
import signal
import subprocess

from lib import BIN
from soak_rigs import FENCE_CHECK_INTERVAL
from soak_switch import port_set

DIRECTIONS = {'inbound': ['oifname'], 'outbound': ['iifname'], 'both': ['iifname', 'oifname']}
HEAVY_LOSS_PERCENT = 90
# Seconds that a node may need to detect heavy packet loss.
LOSS_NOTICE = 3
# Seconds until all nodes know of a faulty fence device: the check must run, and its result must
# propagate.
FENCE_NOTICE = FENCE_CHECK_INTERVAL + 3
# How long a node that boots alone is observed, in seconds. This is longer than the default
# startup_wait plus a takeover.
STANDALONE_BOOT_TIME = 13


class Fault:
    weight = 1
    needs = None  # the name of a rig attribute that must be true for this fault to apply
    # Whether the fault affects only `node`, and so must not disturb a service on another node.
    is_local = True
    needs_host = False  # whether the fault makes no sense on a witness
    # The affected component. Two faults of one round must not use the same component of a node.
    uses = None

    def __init__(self, rng, rig, node):
        self.node = node
        self.parameters = self.draw(rng, rig)
        vars(self).update(self.parameters)

    def draw(self, rng, rig):
        return {}

    def __str__(self):
        parameters = [self.node, *(f'{name}={value}' for name, value in self.parameters.items())]
        return f'{type(self).__name__}({", ".join(parameters)})'


def choose_links(rng, rig):
    """Chooses the links that a fault affects. Link 0 is the client network."""
    return rng.choice([[0], [1], [0, 1], [0, 1]]) if rig.link_count == 2 else [0]


def switch_ports(hosts, links):
    return port_set(f'p{host}-{link}' for host in hosts for link in links)


def drop_rules(side, other_side, links, match=''):
    """Returns nftables rules that drop the frames from one set of hosts to another."""
    return [
        f'iifname {switch_ports(side, links)} oifname {switch_ports(other_side, links)} {match} '
        'drop'
    ]


def while_file_exists(path):
    with open(path, 'wb'):
        yield
    os.unlink(path)


# ---- Network faults ----


class Loss(Fault):
    weight = 8

    def draw(self, rng, rig):
        return {
            'percent': rng.choice([10, 30, 50, 70, 80, 90, 90, 95, 95, 99]),
            'direction': rng.choice(list(DIRECTIONS)),
            'links': choose_links(rng, rig),
        }

    def active(self, rig, oracles):
        rules = [
            f'{side} {switch_ports([self.node], self.links)} numgen random mod 100 < '
            f'{self.percent} '
            'drop'
            for side in DIRECTIONS[self.direction]
        ]
        is_heavy = self.percent >= HEAVY_LOSS_PERCENT and 0 in self.links
        with rig.switch.rules(*rules):
            with oracles.exposed(self, LOSS_NOTICE, lambda: is_heavy, is_measured=True):
                yield


class DeadPort(Fault):
    """The switch port keeps its carrier but forwards no frames."""

    weight = 3

    def draw(self, rng, rig):
        return {
            'direction': rng.choice(['inbound', 'outbound', 'both', 'both']),
            'links': choose_links(rng, rig),
        }

    def active(self, rig, oracles):
        with rig.switch.rules(
            *(
                f'{side} {switch_ports([self.node], self.links)} drop'
                for side in DIRECTIONS[self.direction]
            )
        ):
            with oracles.exposed(self, holds=lambda: 0 in self.links):
                yield


class PulledCable(Fault):
    weight = 2

    def draw(self, rng, rig):
        return {'links': choose_links(rng, rig)}

    def active(self, rig, oracles):
        for link in self.links:
            rig.unplugged.append((self.node, link))
            rig.set_carrier(self.node, link)
        with oracles.exposed(self, holds=lambda: 0 in self.links):
            yield
        for link in self.links:
            rig.unplugged.remove((self.node, link))
            rig.set_carrier(self.node, link)


class Delay(Fault):
    """Delays frames. A delay of one minute holds every frame until the fault is repaired."""

    weight = 4

    def draw(self, rng, rig):
        return {
            'ms': rng.choice([20, 100, 200, 400, 800, 1500, 60000]),
            'jitter': rng.choice([0, 0, 0.5]),
            'direction': rng.choice(list(DIRECTIONS)),
            'links': choose_links(rng, rig),
        }

    def active(self, rig, oracles):
        matches = [
            f'{side} {switch_ports([self.node], self.links)}' for side in DIRECTIONS[self.direction]
        ]
        with rig.switch.delay(matches, lambda: self.ms / 1000 * random.uniform(1 - self.jitter, 1)):
            yield


class FullQueue(Fault):
    """Limits the bandwidth, so that the requests of the client and the observer fill the queue."""

    uses = 'queue'

    def draw(self, rng, rig):
        return {'kbit': rng.choice([32, 64, 128]), 'ms': rng.choice([50, 400, 1000])}

    def active(self, rig, oracles):
        with rig.switch.queue(f'p{self.node}-0', self.kbit, self.ms):
            yield


class HeartbeatFilter(Fault):
    weight, needs_host = 3, True

    def draw(self, rng, rig):
        return {'direction': rng.choice(list(DIRECTIONS))}

    def active(self, rig, oracles):
        with rig.switch.rules(
            *(
                f'{side} {switch_ports([self.node], range(rig.links))} udp dport 7410 drop'
                for side in DIRECTIONS[self.direction]
            )
        ), oracles.exposed(self):
            yield


class SplitWithClient(Fault):
    """Partitions the node and the client from all other hosts."""

    weight, is_local = 2, False

    def active(self, rig, oracles):
        local_side, links = [self.node, 'c'], range(rig.links)
        remote_side = [host for host in [*rig.names, 'g'] if host not in local_side]
        with rig.switch.rules(
            *drop_rules(local_side, remote_side, links), *drop_rules(remote_side, local_side, links)
        ):
            with oracles.exposed(self):
                yield


class IsolatedPorts(Fault):
    """The node reaches every host except the other nodes. A two-node cluster suffers split
    brain."""

    is_local = False

    def active(self, rig, oracles):
        local_side, links = [self.node], range(rig.links)
        remote_side = [node for node in rig.names if node != self.node]
        if rig.has_arbiter:
            oracles.allow_split_brain()
        with rig.switch.rules(
            *drop_rules(local_side, remote_side, links), *drop_rules(remote_side, local_side, links)
        ):
            with oracles.exposed(self):
                yield


class StormControl(Fault):
    """The switch limits the broadcast rate on the port of each node."""

    weight, is_local = 2, False

    def draw(self, rng, rig):
        return {'per_second': rng.choice([15, 30, 100])}

    def active(self, rig, oracles):
        with rig.switch.rules(
            *(
                f'iifname "p{node}-0" ether daddr ff:ff:ff:ff:ff:ff limit rate '
                f'over {self.per_second}/second burst 10 packets drop'
                for node in rig.names
            ),
            hook='prerouting',
        ):
            yield


class PingLimit(Fault):
    weight, needs, is_local = 2, 'has_arbiter', False

    def draw(self, rng, rig):
        return {'per_second': rng.choice([2, 10, 20, 50])}

    def active(self, rig, oracles):
        with rig.switch.rules(
            'oifname "pg-0" icmp type echo-request limit rate over '
            f'{self.per_second}/second burst 5 packets drop'
        ):
            yield


class DeadGateway(Fault):
    needs, is_local = 'has_arbiter', False

    def active(self, rig, oracles):
        with rig.switch.rules('iifname "pg-0" drop', 'oifname "pg-0" drop'), oracles.exposed(self):
            yield


# ---- Machine and daemon faults ----


class PowerCut(Fault):
    weight, uses = 3, 'machine'

    def active(self, rig, oracles):
        rig.cut_power(self.node)
        with oracles.exposed(self, holds=lambda: not rig.has_power(self.node)):
            yield
        rig.restore_power(self.node)


class HungDaemon(Fault):
    weight, uses = 2, 'machine'

    def active(self, rig, oracles):
        daemon = rig.agents[self.node]
        daemon.send_signal(signal.SIGSTOP)
        with oracles.exposed(self, holds=lambda: daemon.poll() is None):
            yield
        rig.running_since[self.node] = rig.watch.now()
        daemon.send_signal(signal.SIGCONT)


class KilledDaemon(Fault):
    uses = 'machine'

    def active(self, rig, oracles):
        rig.stop_daemon(self.node, signal.SIGKILL)
        with oracles.exposed(self, holds=lambda: not rig.daemon_runs(self.node)):
            yield
        rig.start_daemon(self.node)


class ServiceCrash(Fault):
    needs = 'has_fencing'

    def active(self, rig, oracles):
        rig.kill_service(self.node)
        yield


# ---- Devices and agents that report wrong results ----


class ArpProxyForDeadNode(Fault):
    """The node loses power, but the switch still answers ARP for the floating IP with the dead
    node's MAC address."""

    uses, is_local, needs_host = 'machine', False, True

    def draw(self, rng, rig):
        return {'confirm': rng.choice([False, True])}

    def active(self, rig, oracles):
        with rig.switch.arp_proxy(rig.macs[self.node]):
            rig.cut_power(self.node)
            with oracles.exposed(self, holds=lambda: not rig.has_power(self.node)):
                yield
            # Confirm only in a cluster without fencing. A fence device could power the node on,
            # which would make the confirmation false.
            if self.confirm and not rig.has_fencing:
                peer = next(node for node in rig.daemons if node != self.node)
                oracles.note(
                    rig.command(peer, 'fence', 'confirm', self.node, '--i-checked-that-it-is-off')
                )
        rig.restore_power(self.node)


class BmcReadsOff(Fault):
    """The configured BMC belongs to a spare machine. Only `lying_device()` plans this fault."""

    weight, needs, uses = 0, 'has_fencing', 'bmc'

    def active(self, rig, oracles):
        rig.reads_off.add(self.node)
        rig.bmc[self.node].set_behaviour('lie')
        rig.update_power_reading(self.node, False)
        with oracles.exposed(self, FENCE_NOTICE):
            yield
        rig.reads_off.remove(self.node)
        rig.update_power_reading(self.node, rig.has_power(self.node))
        rig.bmc[self.node].set_behaviour('honest')


class BmcMisbehaves(Fault):
    """The BMC misbehaves: in mode `lie` it acknowledges commands without switching the power, and
    in mode `broken` it fails every request.
    """

    weight, needs, uses = 2, 'has_fencing', 'bmc'

    def draw(self, rng, rig):
        return {'behaviour': rng.choice(['lie', 'broken'])}

    def active(self, rig, oracles):
        rig.bmc[self.node].set_behaviour(self.behaviour)
        with oracles.exposed(self, FENCE_NOTICE, lambda: self.behaviour == 'broken'):
            yield
        rig.bmc[self.node].set_behaviour('honest')


class StopLies(Fault):
    """The resource agent reports a successful stop and leaves the service running."""

    weight, needs, uses = 2, 'has_fencing', 'agent'

    def active(self, rig, oracles):
        yield from while_file_exists(f'{rig.dir}/{self.node}.stop-lies')


class SlowStop(Fault):
    """The service takes longer to stop than a lease lasts, so only fencing prevents an overlap."""

    weight, needs, uses = 2, 'has_fencing', 'agent'

    def active(self, rig, oracles):
        yield from while_file_exists(f'{rig.dir}/{self.node}.stop-is-slow')


# ---- Maintenance operations ----


class Reboot(Fault):
    weight, uses = 3, 'machine'

    def active(self, rig, oracles):
        rig.stop_daemon(self.node)
        rig.cut_power(self.node)
        with oracles.exposed(self, holds=lambda: not rig.has_power(self.node)):
            yield
        rig.restore_power(self.node)


class Restart(Fault):
    uses = 'machine'

    def active(self, rig, oracles):
        rig.stop_daemon(self.node)
        rig.start_daemon(self.node)
        yield


class HotRestart(Fault):
    weight, uses, needs_host = 3, 'machine', True

    def active(self, rig, oracles):
        upgrade = rig.spawn(
            self.node,
            [f'{BIN}/holdfastd', '--hand-over', '--config', f'{rig.dir}/{self.node}/conf'],
            'hand-over.log',
        )
        for _ in range(200):
            with contextlib.suppress(subprocess.TimeoutExpired):
                upgrade.wait(0.05)
            if not rig.daemon_runs(self.node):
                rig.start_daemon(self.node)
            if upgrade.returncode is not None:
                break
        upgrade.kill()
        oracles.note(f'the hot restart ended with status {upgrade.wait()}')
        yield


class ConfigApply(Fault):
    weight, is_local, uses, needs_host = 2, False, 'configuration', True

    def active(self, rig, oracles):
        rig.revision += 1
        path = f'{rig.dir}/{self.node}.new.conf'
        with open(path, 'w', encoding='utf-8') as file:
            file.write(rig.config_text(self.node))
        oracles.note(rig.command(self.node, 'config', 'apply', path, '--yes'))
        yield


class GroupMove(Fault):
    weight, is_local, needs_host = 3, False, True

    def draw(self, rng, rig):
        return {'target': rng.choice(rig.host_names())}

    def active(self, rig, oracles):
        oracles.note(rig.command(self.node, 'group', 'move', 'main', self.target))
        yield


# ---- Plans ----


@dataclasses.dataclass
class Step:
    fault: Fault
    start: float  # seconds since the beginning of the round
    duration: float

    def __str__(self):
        return f'{self.start:.1f}s+{self.duration:.1f}s {self.fault}'


class Plan:
    """The faults of one round, which may overlap. `owner` runs the group when the round begins."""

    def __init__(self, seed, rig):
        self.rng, self.rig, self.steps = random.Random(seed), rig, []
        self.owner = self.rng.choice(rig.host_names())
        self.standby = self.rng.choice([node for node in rig.host_names() if node != self.owner])
        themes = {self.mixture: 14, self.maintenance_window: 1, self.limited_probes: 1}
        if rig.has_arbiter:
            themes[self.lossy_node] = 3
        if rig.has_fencing:
            themes.update({self.lying_device: 2, self.lying_stop: 1})
        self.rng.choices(list(themes), list(themes.values()))[0]()
        self.steps.sort(key=lambda step: step.start)

    def __str__(self):
        return f'owner {self.owner}: ' + '; '.join(map(str, self.steps))

    def spares_owner(self):
        """Returns whether all faults are confined to one node other than the owner."""
        nodes = {step.fault.node for step in self.steps}
        return (
            len(nodes) == 1
            and self.owner not in nodes
            and all(step.fault.is_local for step in self.steps)
        )

    def add(self, kind, node, start, duration, **parameters):
        fault = kind(self.rng, self.rig, node)
        fault.parameters.update(parameters)
        vars(fault).update(parameters)
        if not fault.uses or not any(
            (step.fault.uses, step.fault.node) == (fault.uses, node) for step in self.steps
        ):
            self.steps.append(Step(fault, start, duration))

    def all_links(self):
        return list(range(self.rig.link_count))

    def add_random(self, start):
        kinds = [
            kind
            for kind in Fault.__subclasses__()
            if not kind.needs or getattr(self.rig, kind.needs)
        ]
        (kind,) = self.rng.choices(kinds, [kind.weight for kind in kinds])
        nodes = self.rig.host_names() if kind.needs_host else self.rig.node_names()
        node = self.rng.choice([self.owner, self.rng.choice(nodes), self.standby])
        longest = 7 if self.rng.random() < 0.15 else 4  # the default stall_timeout is 5 s
        self.add(kind, node, start, self.rng.uniform(0.3, longest) + self.rig.detection_ms / 1000)

    def mixture(self):
        self.add_random(0)
        for _ in range(self.rng.choice([0, 1, 1, 2, 2, 3])):
            self.add_random(self.rng.uniform(0, 2))

    # The following combinations of faults would rarely occur at random, so each has its own plan.

    def lossy_node(self):
        self.add(
            Loss,
            self.rng.choice([self.owner, self.standby]),
            0,
            self.rng.uniform(4, 6),
            percent=self.rng.choice([80, 90, 93, 95, 97]),
            links=self.all_links(),
        )

    def maintenance_window(self):
        """A node reboots, and its peer has a network fault when the node returns."""
        self.add(Reboot, self.standby, 0, 1.5)
        self.add(
            self.rng.choice([DeadPort, DeadPort, Loss, HeartbeatFilter]),
            self.owner,
            1,
            STANDALONE_BOOT_TIME if self.rig.has_arbiter else 4,
        )

    def limited_probes(self):
        self.add(StormControl, self.owner, 0, 4.5)
        self.add(HeartbeatFilter, self.rng.choice([self.owner, self.standby]), 0.3, 4)

    def lying_device(self):
        """The BMC starts to report a wrong power state. The next fault begins only after a device
        check could have detected that.
        """
        self.add(BmcReadsOff, self.owner, 0, FENCE_NOTICE + 5)
        self.add(
            self.rng.choice([DeadPort, IsolatedPorts, HeartbeatFilter]),
            self.owner,
            FENCE_NOTICE + 1,
            3.5,
        )
        self.add(SlowStop, self.owner, FENCE_NOTICE, 4)
        if self.rng.random() < 0.5:
            self.add(
                self.rng.choice([HotRestart, Restart, Reboot]),
                self.standby,
                FENCE_NOTICE + 0.5,
                0.3,
            )

    def lying_stop(self):
        self.add(StopLies, self.owner, 0, 4)
        self.add(GroupMove, self.standby, 0.2, 0, target=self.standby)
        self.add_random(self.rng.uniform(0, 2))
