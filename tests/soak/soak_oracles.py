# SPDX-License-Identifier: GPL-3.0-or-later
"""The test oracles. They rely on observed traffic, the lock of the service and the injected faults.

The status that Holdfast reports is checked, but is never used as evidence. Times are microseconds
of CLOCK_MONOTONIC, as in lib.Watch.

An oracle is violated when:
- two-owners: two nodes answer the observer at the same time
- two-services: the service starts while another instance holds its lock
- healthy-unanswered: a node says "healthy" although the client has had no answer for the detection
  time plus one second
- healthy-exposed: a node says "healthy" although one more failure would not be survived: after the
  detection time plus one second for a lost node, port or gateway; after 3 s for a loss of 90 % or
  more; after check_interval plus 3 s for a BMC
- needless-outage: the faults touch only a standby node, and yet the owner changes or falls silent
- no-recovery: the service is not back 30 s after the repair, or the status not healthy after 90 s
- crash: a Holdfast program crashes, or holdfastd dies of a signal that the run did not send
- error: the run itself failed, or a new cluster did not become healthy
"""
import contextlib
import dataclasses
import signal
import typing

SECOND = 1000000
PROBE_PERIOD_US = 10000
# A node counts as no longer answering after it has missed two of the observer's requests.
MAX_REPLY_GAP_US = 25000
# After a partition heals, one of the two owners must stop within this time (holdfast-two-nodes(7)).
SPLIT_RESOLUTION_US = SECOND


@dataclasses.dataclass
class Exposure:
    """A fault that removes the cluster's redundancy, so the status must not be "healthy"."""

    fault: object
    due: int  # the time from which the status must report the fault
    # A function that returns false once the cluster has repaired the fault, for example by a power
    # cycle.
    holds: typing.Callable
    # The time for which a daemon must have run before it can detect the fault.
    measure_us: int


class Oracles:
    def __init__(self, rig, watch):
        self.rig, self.watch = rig, watch
        self.start = watch.now()
        self.notice_us = rig.detection_ms * 1000 + SECOND
        self.exposures = []
        self.split_since = None
        self.violations = {}  # oracle name -> its first violation
        self.timeline = []
        self.status_checks = 0

    def note(self, text, at=None):
        self.timeline.append(f'{((at or self.watch.now()) - self.start) / SECOND:7.3f} {text}')

    def record_violation(self, oracle, text):
        if oracle not in self.violations:
            self.violations[oracle] = text
            self.note(f'VIOLATION {oracle}: {text}')

    # ---- Expectations that the faults declare ----

    @contextlib.contextmanager
    def exposed(self, fault, seconds=None, holds=lambda: True, is_measured=False):
        """Declares that the status must not be healthy once the fault has lasted for `seconds`.

        The default is the detection time plus 1 s. If `is_measured` is true, the daemon detects the
        fault by measuring over time, so the delay starts again whenever a daemon starts or resumes.
        """
        delay = self.notice_us if seconds is None else int(seconds * SECOND)
        exposure = Exposure(fault, self.watch.now() + delay, holds, delay * is_measured)
        self.exposures.append(exposure)
        try:
            yield
        finally:
            exposure.holds = None

    def allow_split_brain(self):
        """Tolerates two owners, because both nodes reach the arbiter but not each other
        (docs/guarantees.md).
        """
        self.split_since = self.split_since or self.watch.now()

    # ---- Oracle: the status is accurate ----

    def client_log_end(self):
        """Returns the time of the last entry in the client's log, or 0 if the log is far behind the
        current time."""
        samples = self.watch.questions(self.watch.now() - SECOND)
        return samples[-1][0] if samples else 0

    def is_unanswered(self, since, until):
        """Returns whether the client sent requests throughout the period and received no reply."""
        stalled = sum(us for t, us in self.watch.client_stalls() if since < t <= until)
        return all(
            responder[0] == '=' for _, responder in self.watch.replies(since - stalled, until)
        )

    def due_exposures(self, at):
        for exposure in list(self.exposures):
            holds = exposure.holds
            if not holds or not holds():
                exposure.holds = None
            elif at > exposure.due:
                yield exposure

    def check_status(self, wait):
        """Queries the status of all nodes, and records a violation if a node wrongly reports
        "healthy".

        A fault is considered only if it was active for the whole duration of the query.
        `wait(condition)` must wait briefly for a condition.
        """
        queried_at, logged = self.watch.now(), self.client_log_end()
        unanswered = logged and self.is_unanswered(logged - self.notice_us, logged)
        if not unanswered and not any(self.due_exposures(queried_at)):
            return
        for node in self.rig.names:
            status = self.rig.quick_status(node)
            answered = self.watch.now()
            self.status_checks += bool(status)
            if not status or status['verdict']['level'] != 'healthy':
                continue
            for exposure in self.due_exposures(queried_at):
                if queried_at - self.rig.running_since[node] >= exposure.measure_us:
                    self.record_violation(
                        'healthy-exposed', f'{node} says healthy during {exposure.fault}'
                    )
            # If the service has just recovered, the next requests of the client will show that.
            until = answered + 5 * PROBE_PERIOD_US
            if (
                unanswered
                and wait(lambda: self.client_log_end() > until)
                and self.is_unanswered(logged - self.notice_us, self.client_log_end())
            ):
                self.record_violation(
                    'healthy-unanswered',
                    f'{node} says healthy, but the client has had '
                    f'no answer for {self.notice_us / SECOND} s',
                )

    # ---- Oracle: at most one owner ----

    def check_owners(self, repaired):
        """Checks that the group never ran twice. `repaired` is the time when the last fault
        ended."""
        now = self.watch.now()
        periods = [(self.start, now)]
        if self.split_since:
            periods = [(self.start, self.split_since), (repaired + SPLIT_RESOLUTION_US, now)]
        both = sum(
            self.watch.overlap_ms(since, until, MAX_REPLY_GAP_US) for since, until in periods
        )
        if both:
            self.record_violation(
                'two-owners', f'two nodes answered for the floating IP for {both:.0f} ms'
            )
        if nodes := self.rig.service_conflicts():
            self.record_violation(
                'two-services', f'{nodes[0]} started the service while it ran elsewhere'
            )

    # ---- Oracle: the service stays available or recovers ----

    def check_undisturbed(self, owner):
        """Checks that faults confined to a standby node caused neither a failover nor an outage."""
        now = self.watch.now()
        others = set(self.watch.answering_nodes(self.start, now)) - {owner}
        outage = self.watch.outage_ms(self.start, now)
        if others:
            self.record_violation(
                'needless-outage', f'{min(others)} took over from the healthy {owner}'
            )
        elif outage * 1000 > self.notice_us:
            self.record_violation(
                'needless-outage', f'the healthy {owner} was silent for {outage:.0f} ms'
            )

    def is_served(self):
        now = self.watch.now()
        since = now - SECOND // 3
        return (
            len(self.watch.answering_nodes(since, now)) == 1
            and self.watch.outage_ms(since, now) < 150
            and self.rig.service_runs()
        )

    def check_crashes(self):
        for text in self.rig.find_crashes():
            self.record_violation('crash', text)
        for node, daemon in self.rig.started_daemons:
            if (daemon.poll() or 0) < 0 and -daemon.returncode not in (
                signal.SIGKILL,
                signal.SIGTERM,
            ):
                self.record_violation(
                    'crash', f'holdfastd on {node} died of signal {-daemon.returncode}'
                )

    def record_reply_periods(self):
        """Adds the periods in which each node replied to the timeline."""
        periods = {}
        for t, responder in self.watch.replies(self.start):
            node_periods = periods.setdefault(responder, [])
            if node_periods and t - node_periods[-1][1] <= (
                MAX_REPLY_GAP_US if responder[0] == '=' else SECOND // 2
            ):
                node_periods[-1][1] = t
            else:
                node_periods.append([t, t])
        for responder, node_periods in periods.items():
            text = (
                f'{responder.lstrip("=")} answers the '
                f'{"observer" if responder[0] == "=" else "client"}'
            )
            for since, until in node_periods:
                self.note(f'{text} until {(until - self.start) / SECOND:.3f}', since)
