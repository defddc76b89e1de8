# SPDX-License-Identifier: GPL-3.0-or-later
"""The faults and oracles of `soak-volume` for the README's cluster. Times are seconds.

An oracle is violated when:
- needless-restart: MariaDB restarts or moves, unless the group was moved, its owner lost power or
  was silent for longer than service add promises, or the heartbeats were lost for nearly
  park_timeout
- disconnected: an open connection breaks although MariaDB continues
- lost-commit: an acknowledged InnoDB row is missing
- lost-unsynced: an acknowledged MyISAM row is missing, unless the owner has failed and was replaced
- two-owners: a node answers after its successor, or the group moves twice
- no-lease: MariaDB answers although no node can have a lease
- slow: the outage exceeds the fault by 10 s, or by 90 s if MariaDB restarts
"""
import collections
import dataclasses
import json
import random
import re
import sys
import time
import typing

import vm_mariadb
from vm_mariadb import TABLES, WITNESS, dropping, ports_of
from vm_service import HERE, Failure, guest, lab, package, wait

sys.path.append(f'{HERE}/../e2e')
from disturbances import describe_restarts, must_outlast_outage

# These are ping-int plus ping-timeout, timeout, and timeout times ko-count in disk/volume/drbd.c.
DRBD_TIMERS = {'drbd_ping': 2.5, 'drbd_timeout': 1.5, 'drbd_ko': 10.5}
SHORT_TIMERS = 'timeout', 'lease', 'failover_delay', 'failover', 'stall_timeout', *DRBD_TIMERS
ALL_TIMERS = *SHORT_TIMERS, 'park_timeout'
SPREAD, SPREAD_MAX = 0.25, 4  # A fault's length differs from its timer by this share, or less.
# The outage may exceed the fault by this much, if the instance continues or if it is replaced.
EXCESS_MAX, EXCESS_MAX_AFTER_RESTART = 10, 90
IN_FLIGHT = 0.5  # the time until the client has recorded a reply that was already on its way

Instance = collections.namedtuple('Instance', 'node started')


def read_timers():
    text = guest(1, 'holdfast config show')
    timers = dict(DRBD_TIMERS)
    for key in 'interval', 'timeout', 'lease', 'stall_timeout', 'failover_delay', 'park_timeout':
        number, unit = re.search(rf'\b{key} = "(\d+)(ms|s|m)"', text).groups()
        timers[key] = int(number) * {'ms': 0.001, 's': 1, 'm': 60}[unit]
    timers['failover'] = timers['timeout'] + timers['failover_delay']
    return timers


# ---- faults ----


def drop(seconds, *matches):
    with dropping(*matches):
        time.sleep(seconds)


def drop_ports(seconds, protocols, ports):
    drop(seconds, *(f'{p} {side} {ports}' for p in protocols for side in ('sport', 'dport')))


def cut_power(i):
    lab.power(i, 'off')
    wait('a commit', lambda: vm_mariadb.query('REPLACE INTO synced VALUES (0)') is not None)
    lab.power(i, 'on')


def move_group(owner):
    guest(owner, f'holdfast group move mariadb vm{3 - owner} --wait')


def always(*_):
    return True


def never(*_):
    return False


def is_pause_tolerable(lasted, timers):
    """This is the limit that `service add` prints."""
    return lasted < timers['failover'] - 1.5 * timers['interval']


class Fault(typing.NamedTuple):
    description: str
    inject: typing.Callable  # takes the owner and the length
    timers: tuple  # A schedule has the fault once for each entry. None stands for no length.
    is_tolerable: typing.Callable  # takes the actual length and the timers
    fails_owner: bool = False  # If the group moves, the owner's page cache may be lost.
    ends_all_leases: bool = False


FAULTS = {
    # park_timeout does not apply, because writes are suspended (L38).
    'outage': Fault(
        'the whole network fails',
        lambda _, seconds: drop(seconds, *ports_of()),
        ALL_TIMERS,
        always,
        ends_all_leases=True,
    ),
    'heartbeats': Fault(
        'only the traffic between the daemons is lost',
        lambda _, seconds: drop_ports(seconds, ('udp', 'tcp'), '7410-7411'),
        ('timeout', 'lease', 'failover', 'drbd_ko', 'park_timeout', 'park_timeout'),
        lambda lasted, timers: must_outlast_outage(lasted, timers['park_timeout']),
        ends_all_leases=True,
    ),
    'replication': Fault(
        "only DRBD's traffic is lost",
        lambda _, seconds: drop_ports(seconds, ('tcp',), '7500-7755'),
        tuple(DRBD_TIMERS),
        always,
    ),
    'cut': Fault(
        'the owner is cut off',
        lambda owner, seconds: drop(seconds, *ports_of(owner)),
        ALL_TIMERS,
        is_pause_tolerable,
        fails_owner=True,
    ),
    'pause': Fault(
        'the owner is paused', lab.freeze, ALL_TIMERS, is_pause_tolerable, fails_owner=True
    ),
    'suspend': Fault(
        'the owner and its clock are paused',
        lambda owner, seconds: lab.freeze(owner, seconds, 'pause'),
        SHORT_TIMERS,
        is_pause_tolerable,
        fails_owner=True,
    ),
    'pause2': Fault(
        'the standby is paused',
        lambda owner, seconds: lab.freeze(3 - owner, seconds),
        SHORT_TIMERS,
        always,
    ),
    'pause3': Fault(
        'the witness is paused',
        lambda _, seconds: lab.freeze(WITNESS, seconds),
        ('timeout', 'lease', 'stall_timeout'),
        always,
    ),
    'power': Fault(
        'the owner loses power',
        lambda owner, _: cut_power(owner),
        (None, None),
        never,
        fails_owner=True,
    ),
    'power2': Fault(
        'the standby loses power', lambda owner, _: cut_power(3 - owner), (None,), always
    ),
    'move': Fault('the group is moved', lambda owner, _: move_group(owner), (None, None), never),
}
STEP = re.compile(rf'({"|".join(FAULTS)})(?::({"|".join(ALL_TIMERS)})([-+][\d.]+)?)?')


def parse_step(step, timers):
    """Returns the fault and its length. The step `pause:lease+0.5` is a pause that exceeds the
    lease by half of the spread."""
    name, timer, shift = STEP.fullmatch(step).groups()
    if not timer:
        return FAULTS[name], None
    return FAULTS[name], timers[timer] + float(shift or 0) * min(SPREAD * timers[timer], SPREAD_MAX)


# ---- oracles ----


@dataclasses.dataclass
class Outcome:
    """The observations of one step. Only `resumed` comes from Holdfast's own reports."""

    lasted: float
    before: Instance
    after: Instance
    servers: list  # the nodes that have answered, in order
    outage: float
    last_reply: float  # the time from the start of the fault to the last reply during it
    connection_kept: bool
    lost: dict  # table -> the number of acknowledged rows that it lacks
    resumed: bool


def judge(fault, seen, timers):
    """Returns the violated oracles, each with an explanation."""
    restart = describe_restarts({'MariaDB': seen.before}, {'MariaDB': seen.after})
    replaced = fault.fails_owner and seen.after.node != seen.before.node
    excess_max = EXCESS_MAX_AFTER_RESTART if restart else EXCESS_MAX
    owners = list(dict.fromkeys((seen.before.node, seen.after.node)))
    oracles = {
        'needless-restart': fault.is_tolerable(seen.lasted, timers) and restart,
        'disconnected': not restart and not seen.connection_kept and 'the open connection broke',
        'lost-commit': seen.lost['synced'] and f'{seen.lost["synced"]} InnoDB rows are lost',
        'lost-unsynced': seen.lost['unsynced']
        and not replaced
        and f'{seen.lost["unsynced"]} MyISAM rows are lost, although no owner was replaced',
        'two-owners': seen.servers != owners and f'the replies came from {", ".join(seen.servers)}',
        'no-lease': fault.ends_all_leases
        and seen.last_reply > timers['lease'] + IN_FLIGHT
        and f'MariaDB answered {seen.last_reply:.1f} s after the last heartbeat',
        'slow': seen.outage > seen.lasted + excess_max and f'the outage took {seen.outage:.1f} s',
    }
    return {oracle: text for oracle, text in oracles.items() if text}


def find_instance():
    machine, invocation = vm_mariadb.find_instance()
    return Instance(f'vm{machine}', invocation)


def list_events(machine, options):
    return json.loads(guest(machine, f'holdfast events --json {options}'))['events']


class ReadmeCluster:
    """One client reconnects after 2 s and measures the outage. Another keeps its connection."""

    def __init__(self):
        self.timers = read_timers()
        self.clients = self.hasty, self.patient = vm_mariadb.Writer(2), vm_mariadb.Writer(150)
        self.lost = {table: set() for table in TABLES}
        self.counts = collections.Counter()

    @staticmethod
    def set_up():
        vm_mariadb.boot(vm_mariadb.ALL)
        vm_mariadb.create_cluster(package())
        vm_mariadb.add_database()

    @staticmethod
    def is_step(step):
        match = STEP.fullmatch(step)
        return match and (match[2] is None) == (None in FAULTS[match[1]].timers)

    @staticmethod
    def schedule(seed, count):
        """Every 60 steps combine each fault with each of its timers, in a random order."""
        rng, steps = random.Random(seed), []
        while len(steps) < count:
            deck = [
                f'{name}:{timer}{rng.uniform(-1, 1):+.2f}' if timer else name
                for name, fault in FAULTS.items()
                for timer in fault.timers
            ]
            steps += rng.sample(deck, len(deck))
        return steps[:count]

    def settle(self):
        for _ in range(2):  # A recovery may begin after the first commit.
            for client in self.clients:
                client.wait_for_commit()
            wait('a healthy cluster', vm_mariadb.is_healthy)

    def count_newly_lost(self, table):
        rows = self.hasty.rows() | self.patient.rows()
        lost = vm_mariadb.find_lost_rows(rows - self.lost[table], table)
        self.lost[table] |= lost
        return len(lost)

    def observe(self, fault, seconds):
        self.settle()
        before, connections = find_instance(), self.patient.connections
        owner = int(before.node[2:])
        last_event = list_events(owner, '--all -n 1')[-1]['number']
        since = time.monotonic()
        self.hasty.wait_for_commit()
        began = time.monotonic()
        fault.inject(owner, seconds)
        ended = time.monotonic()
        self.settle()
        after = find_instance()
        if after != before:
            # A damaged table also loses new rows until it is repaired. They belong to this step.
            vm_mariadb.repair_table()
        replies = [at for at, _ in self.hasty.acknowledged if at < began + (seconds or 0)]
        events = list_events(owner, f'--after {last_event}')
        return Outcome(
            lasted=ended - began,
            before=before,
            after=after,
            servers=self.hasty.served_since(since),
            outage=self.hasty.silence(since),
            last_reply=replies[-1] - began,
            connection_kept=self.patient.connections == connections,
            lost={table: self.count_newly_lost(table) for table in TABLES},
            resumed=any(event['name'] == 'group-unparked' for event in events),
        )

    def step(self, _, step, __):
        fault, seconds = parse_step(step, self.timers)
        seen = self.observe(fault, seconds)
        if seen.after == seen.before:
            result = 'resumed' if seen.resumed else 'was never parked'
        else:
            result = 'restarted' if seen.after.node == seen.before.node else 'moved'
        self.counts[result] += 1
        text = (
            f'{fault.description} ({seen.lasted:.2f} s); the group {result}; outage '
            f'{seen.outage:.1f} s; {seen.lost["unsynced"]} unsynced rows lost'
        )
        violations = judge(fault, seen, self.timers)
        if violations:
            raise Failure('; '.join((*map(': '.join, violations.items()), text)))
        return text

    def recover(self):
        for i in vm_mariadb.ALL:
            lab.power(i, 'on')
        self.settle()

    def finish(self):
        for client in self.clients:
            client.stopped = True
        results = ', '.join(f'{result} in {n}' for result, n in sorted(self.counts.items()))
        lost = ', '.join(f'{len(rows)} from the {t} table' for t, rows in self.lost.items())
        count = sum(len(client.acknowledged) for client in self.clients)
        return f'the group {results}; {count} acknowledged rows; lost: {lost}'
