# SPDX-License-Identifier: GPL-3.0-or-later
"""The oracles of the random administrator.

What runs where is known from the services' ledger (tests/e2e/writer.c) and from the replies to a
client. What should run follows from the administrator's own notes. Holdfast's status is only ever
compared with those two.

An oracle is violated when:
- two-writers: a service writes after another instance of it has started; in the rig isolated, only
  on the same node
- two-owners: two nodes answer for the floating IP at the same time
- stop-order: a service is told to stop while a service that depends on it runs, except in
  maintenance mode
- not-served: a group is not running completely on one node, although nothing prevents that
- no-retry: a group is not back 60 s after its starts or stops have ceased to fail; the run sends no
  command or query meanwhile
- not-stopped, no-effect: a stop or a move has succeeded, but the services are not where it says
- needless-restart: a service restarts or moves after a network outage well below park_timeout, a
  pause below failover_delay, a new mount, or the upgrade of a package that does not stop it; or it
  starts during its own upgrade
- interrupted: a service stops because of a hot restart, a key rotation, a restart of a system
  service, the departure or return of another node while its own is the last one, a restart of
  holdfast in maintenance mode or the retry of a start that the service does not depend on
- status: a node reports a group where it does not run, "healthy" while a group or a node is out, or
  "down" while all groups are served
- no-member, stuck: a working node does not rejoin, or does not finish a reboot or a shutdown
- false-healthy: 75 s after a silent breakage, a node still says "healthy", but a killed daemon on
  the standby or a power cut of the owner is not survived
- false-quorum: nodes that lack the last voter, or boot alone, have a quorum or do not report the
  absent voters
- refused: service add or service remove fails in a healthy cluster, a change of a key cannot be
  undone, a second node may not leave, or a quorum cannot be forced
- all-or-nothing: after a change, the nodes differ in their configurations or files, or these
  contradict the command's result
- unreported-rule: a group runs against a ban, an exclusion or a colocation that holdfast set has
  added, and a status does not say so (admin_rules.py)
- not-healthy: the status is not healthy after the last step
- explain: after the run or 50 steps, a move of the floating IP, unless a command had stopped it, is
  not listed, is listed as planned although a fault caused it, or is unplanned and has times that
  differ from the client's by more than 0.5 s and are not marked as unknown; the outage of an
  unreachable node may begin another second earlier, and that of monitor fail at any earlier time;
  if a start fails after a crash, two placements may each report a part of the outage
- downtime: after the run or 50 steps, availability differs by more than 1 s for each interruption
  from the time in which a service did not write or the client got no reply, beyond the uncertainty
  that the report itself states; the summary counts both cases. A group without a client is not
  compared while it is parked or cut off, and one with a timer not at all
- alert: after the run or 50 steps, an unplanned placement of any group has no message from
  holdfast-notify, or a planned one has a message; any message during stay-idle
- disagreement: for 15 s after a step, status, simulate and may reboot contradict each other about
  any node
- misprediction: after a predicted failure, a group does not run where simulate said, or runs within
  8 s although it was predicted to stop
- silent-loss: 20 s after a loss of redundancy, or after its grace period if it was planned,
  holdfast-notify has no open incident for it, or no Prometheus rule fires
- stale-alert: an incident stays open or a rule keeps firing for 40 s in a healthy cluster
- crash: the kernel or the journal shows that a Holdfast program has crashed, unless systemd has
  aborted a daemon that the run kept suspended
- error: the test itself failed, or a new cluster did not become healthy

The first three oracles apply at all times. The others must be satisfied within 30 s, so they do not
detect a slow failover, or a status that is wrong only briefly.

The commands agree if each group's failover node is the result of simulate --down, no node says
"healthy" while a crash would stop a group, and may reboot refuses if simulate --leave stops a
group. It may refuse for other reasons only during an outage, maintenance or monitor fail. All
working nodes are asked for their status, and they take turns with the other commands. The
comparison is skipped while a fenced pair is partitioned.

If a group would move to a node on which it has a warning, Holdfast cannot know whether the start
will succeed. may reboot must then refuse too, and the group's prediction is not verified.

Redundancy is lost if a step leaves a node out of service, or leaves standby or maintenance mode on,
and during a silent breakage or an obstacle to a failover. A fault that is repaired within its step
need not raise an alert. The grace period is 30 s. A Prometheus server scrapes holdfast-rest on
every node, and evaluates the shipped rules with for clauses that are 120 times shorter. The alert
program of holdfast-notify writes to a file instead of sending mail.
"""
import collections
import dataclasses
import math
import typing

from admin_rigs import ADDED, HOSTS
from lib import read_complete_lines

SECOND = 1000000
FRESH_US = SECOND // 2  # A service runs if its last write or reply is at most this old.
GAP_US = SECOND // 5  # A longer time without a write or a reply is an outage.
QUEUED_US = SECOND // 10  # A record that takes longer to arrive has waited in a queue.
ABORT_AFTER_US = 10 * SECOND  # WatchdogSec is 30 s, and the last ping can be 15 s old.
CERTAIN, POSSIBLE = 'certain', 'possible'


class Violation(Exception):
    def __init__(self, oracle, text):
        super().__init__(f'{oracle}: {text}')
        self.oracle = oracle


@dataclasses.dataclass
class Instance:
    """One process of a service. Times are microseconds of CLOCK_MONOTONIC."""

    service: str
    node: str
    started: int
    is_by_hand: bool
    last_write: int = 0
    stopping: int = None
    has_exited: bool = False
    successor: 'Instance' = None  # the first later instance on another node
    heard: dict = dataclasses.field(default_factory=dict)  # channel -> time of the last arrival


class Ledger:
    """Follows the ledger, and checks the safety properties on every line."""

    def __init__(self, path, resources, has_outside=False):
        self.path, self.offset, self.resources = path, 0, resources
        self.has_outside = has_outside  # if so, an old instance may keep running on another node
        self.instances = {}  # (service, node, start time) -> Instance
        self.newest = {}  # service -> the instance that started last
        self.unordered = set()  # the groups whose stop order is not Holdfast's responsibility
        self.history = []  # (time, text) for all events except writes
        self.written = {}  # service -> the time of its last write
        self.gaps = collections.defaultdict(list)  # service -> [(last write, next write)]

    def read(self):
        for line in read_complete_lines(self.path, self.offset):
            self.offset += len(line)
            time, service, node, started, event = line.decode('ascii').split()
            self.record(int(time), (service, node, int(started)), event)

    def record(self, time, key, event):
        if event != 'write':
            self.history.append((time, f'{key[0]} on {key[1]}: {event}'))
        if event.startswith('start'):
            self.instances[key] = self.newest[key[0]] = Instance(*key, event == 'start-by-hand')
            for old in self.instances.values():
                if old.service == key[0] and old.node != key[1] and not old.successor:
                    old.successor = self.instances[key]
        instance = self.instances[key]
        if event == 'stopping':
            instance.stopping = time
        elif event == 'exit':
            instance.has_exited = True
        elif event == 'write':
            if time - self.written.get(key[0], time) > GAP_US:
                self.gaps[key[0]].append((self.written[key[0]], time))
            instance.last_write = self.written[key[0]] = time
            self.check_single_writer(instance)
            self.check_stop_order(instance)

    def check_single_writer(self, instance):
        newest = self.newest[instance.service]
        if newest is not instance and (not self.has_outside or newest.node == instance.node):
            raise Violation(
                'two-writers',
                f'{instance.service} wrote on {instance.node} after it had started on '
                f'{newest.node}',
            )

    def record_arrival(self, arrival):
        """Checks that the outside hears no instance after another node has taken over."""
        if arrival.instance[0] not in self.resources:
            return  # A spare service writes no ledger (admin_keys.py).
        instance = self.instances[arrival.instance]
        instance.heard[arrival.channel] = arrival.time
        successor = instance.successor
        if successor and arrival.time > successor.started:
            age = arrival.time - arrival.written
            raise Violation(
                'late-data' if age > QUEUED_US else 'two-instances',
                f'{instance.service} on {instance.node} was heard ({arrival.channel}) '
                f'{(arrival.time - successor.started) // 1000} ms after it had started on '
                f'{successor.node}; the record was {age // 1000} ms old',
            )

    def check_stop_order(self, instance):
        resource = self.resources[instance.service]
        needed = self.newest.get(resource.depends)
        if (
            needed
            and needed.node == instance.node
            and (needed.stopping or 0) > instance.started
            and resource.group not in self.unordered
        ):
            raise Violation(
                'stop-order',
                f'{needed.service} was told to stop on {needed.node} while {instance.service}, '
                'which depends on it, was still running',
            )

    def running(self, since):
        """Returns the instance of each service that has written since that time."""
        return {
            service: instance
            for service, instance in self.newest.items()
            if instance.last_write >= since and not instance.has_exited
        }


class Observation(typing.NamedTuple):
    nodes: dict  # resource -> the node on which it runs
    is_client_served: bool


def observe(ledger, watch, since):
    """Returns what has been running since that time, and is still running."""
    since = max(since, watch.now() - FRESH_US)
    ledger.read()
    nodes = {service: instance.node for service, instance in ledger.running(since).items()}
    senders = [sender for _, sender in watch.replies(since)]
    direct = [sender[1:] for sender in senders if sender[0] == '=']
    if direct:
        nodes['ip'] = direct[-1]
    return Observation(nodes, nodes.get('ip') in senders)


def check_single_address(watch, since):
    if both := watch.overlap_ms(since, watch.now()):
        raise Violation('two-owners', f'two nodes answered for the floating IP for {both} ms')


@dataclasses.dataclass
class Outage:
    """A node that the administrator or a fault has taken out of service."""

    node: str
    repair: typing.Callable
    # Returns false once the cluster has ended the outage itself, for example by a power cycle.
    holds: typing.Callable
    # In a partition of two nodes, either node may be the one that continues. In manual mode,
    # neither may.
    is_symmetric: bool = False
    is_planned: bool = False
    settings: tuple = ()  # those that the node may remember


@dataclasses.dataclass
class Freeze:
    """A time during which the run has suspended a daemon. systemd aborts a daemon that stays
    suspended for WatchdogSec, which is no crash."""

    node: str
    pid: int
    since: int
    until: float = math.inf

    def excuses(self, time):
        return self.since + ABORT_AFTER_US <= time <= self.until + SECOND


class Notes:
    """What the administrator has asked for, and what is broken.

    A setting is a tuple such as ('standby', 'n1'). It is CERTAIN after its command has succeeded,
    and POSSIBLE if a command that sets or clears it has failed or was interrupted.
    """

    def __init__(self, resources, is_manual=False):
        self.resources, self.is_manual = resources, is_manual
        self.groups = list(dict.fromkeys(resource.group for resource in resources.values()))
        self.settings = {}
        self.outage = None
        self.second_outage = None  # leaves a single node of three, and is repaired first
        self.is_forced = False  # whether an administrator has confirmed the absent nodes off
        self.owners = dict.fromkeys(self.groups, HOSTS[0])  # where each group ran last
        self.diverged = None  # a node whose daemon has started with an edited file
        self.unplugged = None  # a node whose client cable was pulled on purpose

    def members(self, group):
        return [name for name, resource in self.resources.items() if resource.group == group]

    def subjects(self, kind):
        return [subject for other, subject in self.settings if other == kind]

    def outages(self):
        return [outage for outage in (self.outage, self.second_outage) if outage]

    def absent_nodes(self):
        return [outage.node for outage in self.outages()]

    def may_have_the_only_vote(self, node):
        """In manual mode, the vote follows the groups that run."""
        return self.is_manual and any(
            self.owners[group] == node or not self.must_run(group) for group in self.groups
        )

    def maintenance(self, group):
        """Returns CERTAIN, POSSIBLE or None. Only a node's maintenance ends with a failover."""
        found = [self.settings.get(('maintenance', scope)) for scope in ('cluster', group)]
        if CERTAIN in found:
            return CERTAIN
        if POSSIBLE in found or ('maintenance', self.owners[group]) in self.settings:
            return POSSIBLE
        return None

    def usable_hosts(self):
        excluded = self.subjects('standby') + self.subjects('maintenance')
        if self.outage and self.outage.is_symmetric and (excluded or self.is_manual):
            return []
        return [node for node in HOSTS if node not in excluded + self.absent_nodes()]

    def is_wanted(self, group):
        """Returns whether no part of the group may have been stopped on purpose."""
        return not {group, *self.members(group)} & set(self.subjects('stopped'))

    def must_run(self, group):
        return bool(
            self.is_wanted(group)
            and self.usable_hosts()
            and not self.maintenance(group)
            and not self.diverged
            and ('failing', group) not in self.settings
        )

    def must_not_run(self, group):
        return self.settings.get(('stopped', group)) == CERTAIN and not self.maintenance(group)

    def serving_node(self, group, seen):
        """Returns the node on which the whole group runs, or None."""
        nodes = {seen.nodes.get(name) for name in self.members(group)}
        if len(nodes) > 1 or 'ip' in self.members(group) and not seen.is_client_served:
            return None
        # Only the floating IP of `web` has a client. That of the added group needs the same cable.
        return None if group == ADDED.group and nodes == {self.unplugged} else nodes.pop()

    def describe(self, group, seen):
        return ', '.join(
            f'{name} on {seen.nodes[name]}' if name in seen.nodes else f'{name} nowhere'
            for name in self.members(group)
        )


def check_service(notes, seen):
    """Checks that each group is served if it can be, and stopped if it was told to stop."""
    for group in notes.groups:
        if notes.must_run(group) and not notes.serving_node(group, seen):
            raise Violation('not-served', f'group {group}: {notes.describe(group, seen)}')
        if notes.must_not_run(group) and set(notes.members(group)) & set(seen.nodes):
            raise Violation('not-stopped', f'group {group}: {notes.describe(group, seen)}')


def check_heard(notes, ledger, expected_channels, since):
    """Checks that each served service reaches the outside in every way. A channel that is always
    silent could not show a second instance."""
    for name, instance in ledger.running(since).items():
        resource = notes.resources[name]
        heard = {channel for channel, time in instance.heard.items() if time >= since}
        silent = expected_channels(resource, instance.node) - heard
        if silent and resource.group in notes.groups and notes.must_run(resource.group):
            raise Violation('not-served', f'{name} on {instance.node} is silent: {sorted(silent)}')


def check_group_status(notes, seen, node, status):
    for entry in status['groups']:
        if entry['name'] not in notes.groups:
            raise Violation('status', f'{node} lists group {entry["name"]}, which was removed')
        group, actual = entry['name'], notes.serving_node(entry['name'], seen)
        claimed = entry['current'] if entry['status'] == 'Online' else None
        if status['verdict']['level'] == 'healthy' and not actual:
            raise Violation('status', f'{node} says "healthy": {notes.describe(group, seen)}')
        is_predictable = notes.must_run(group) or notes.must_not_run(group)
        if is_predictable and claimed != actual:
            raise Violation(
                'status',
                f'{node} says that group {group} is {entry["status"]} on {entry["current"]}: '
                f'{notes.describe(group, seen)}',
            )


def cannot_replace_view(notes, status):
    """The kernel of a hung daemon keeps granting leases (K8). If the other nodes are no quorum,
    their old view thus continues, and their status has to say that the cluster is blocked."""
    outage = notes.outage
    if notes.is_manual:
        lacks_quorum = outage.is_symmetric
    else:
        lacks_quorum = notes.diverged not in (None, outage.node)
    return lacks_quorum and any(
        problem['code'] == 'cluster-blocked' for problem in status['verdict']['problems']
    )


def check_status(notes, seen, statuses):
    """Compares the status of each node, which is None if it did not reply, with the facts."""
    outage = notes.outage
    is_out = outage and outage.holds()
    # A node is fenced only if some group should run, and not in maintenance mode (X2).
    is_excluded = is_out and any(
        notes.is_wanted(group) and not notes.maintenance(group) for group in notes.groups
    )
    working = {node for node in statuses if node not in (*notes.absent_nodes(), notes.diverged)}
    if outage and outage.is_symmetric:
        working = set()
    for node, status in statuses.items():
        level = status and status['verdict']['level']
        if is_out and level == 'healthy':
            raise Violation('status', f'{node} says "healthy" while {outage.node} is out')
        members = set(((status or {}).get('view') or {}).get('members', ()))
        is_kept = is_excluded and node != outage.node and {node, outage.node} <= members
        if is_kept and not cannot_replace_view(notes, status):
            raise Violation('status', f'{node} counts {outage.node} as a member while it is out')
        if not status and (node in working or not outage):
            raise Violation('no-member', f'holdfastd on {node} does not reply')
        # Such nodes form no common view, so only heartbeats show that a fault has ended.
        if notes.diverged and not outage:
            if not all(peer['self'] or peer['paths'] for peer in status['nodes']):
                raise Violation('no-member', f'{node} does not reach all other nodes')
        if node not in working:
            continue
        if not working <= members and not notes.diverged:
            raise Violation('no-member', f'{node} has the members {sorted(members)}')
        check_group_status(notes, seen, node, status)
        if level in ('down', 'no quorum') and all(map(notes.must_run, notes.groups)):
            raise Violation('status', f'{node} says "{level}" while all groups are served')


def check_healthy(statuses):
    """Checks the verdict of a cluster in which everything has been repaired and undone. The manual
    mode is always degraded."""
    for node, status in statuses.items():
        verdict = status['verdict']
        codes = [p['code'] for p in verdict.get('problems', ()) if p['severity'] != 'info']
        if verdict['level'] != 'healthy' and codes != ['manual-mode']:
            raise Violation('not-healthy', f'{node} says {verdict["level"]}: {verdict["reasons"]}')


def check_undisturbed(before, after):
    """Checks that the instances that ran before a step are still running after it."""
    for service, instance in before.items():
        if after.get(service) is not instance:
            raise Violation('interrupted', f'{service} on {instance.node} was stopped')
