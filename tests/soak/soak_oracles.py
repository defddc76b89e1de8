# SPDX-License-Identifier: GPL-3.0-or-later
"""The oracles. They judge by the wire, the service's lock and the injected faults.

Holdfast's status is only ever the subject of a check, never its evidence. Times are microseconds
of CLOCK_MONOTONIC, as in lib.Watch.
"""
import contextlib
import dataclasses
import signal
import typing

SECOND = 1000000
PROBE_PERIOD_US = 10000
MAX_REPLY_GAP_US = 25000         # a node that misses two of the observer's requests has stopped answering
SPLIT_RESOLUTION_US = SECOND     # holdfast-two-nodes(7): after a split, one node stops within a second


@dataclasses.dataclass
class Exposure:
    """A fault after which the cluster would not survive one more failure."""
    fault: object
    due: int                   # from then on, the status must show it
    holds: typing.Callable     # false once the cluster has repaired it, as by a power cycle
    measure_us: int            # a daemon must have run for so long to be able to know


class Oracles:
    def __init__(self, rig, watch):
        self.rig, self.watch = rig, watch
        self.start = watch.now()
        self.notice_us = rig.detection_ms * 1000 + SECOND
        self.exposures = []
        self.split_since = None
        self.violations = {}   # oracle -> its first finding
        self.timeline = []
        self.status_checks = 0

    def note(self, text, at=None):
        self.timeline.append(f'{((at or self.watch.now()) - self.start) / SECOND:7.3f} {text}')

    def record_violation(self, oracle, text):
        if oracle not in self.violations:
            self.violations[oracle] = text
            self.note(f'VIOLATION {oracle}: {text}')

    # ---- what the faults declare ----

    @contextlib.contextmanager
    def exposed(self, fault, seconds=None, holds=lambda: True, is_measured=False):
        """The status must not be healthy after `seconds`; by default the detection time and 1 s.

        If the fault `is_measured` over time, a daemon that starts or resumes gets that time again.
        """
        delay = self.notice_us if seconds is None else int(seconds * SECOND)
        exposure = Exposure(fault, self.watch.now() + delay, holds, delay * is_measured)
        self.exposures.append(exposure)
        try:
            yield
        finally:
            exposure.holds = None

    def allow_split_brain(self):
        """The nodes of a pair reach the arbiter but not each other (docs/guarantees.md)."""
        self.split_since = self.split_since or self.watch.now()

    # ---- the status is honest ----

    def client_log_end(self):
        """The time up to which the client has written its log; 0 if it lags far behind."""
        samples = self.watch.questions(self.watch.now() - SECOND)
        return samples[-1][0] if samples else 0

    def is_unanswered(self, since, until):
        """Whether the client asked all the time, and got no reply."""
        stalled = sum(us for t, us in self.watch.client_stalls() if since < t <= until)
        return all(responder[0] == '=' for _, responder in self.watch.replies(since - stalled, until))

    def due_exposures(self, at):
        for exposure in list(self.exposures):
            holds = exposure.holds
            if not holds or not holds():
                exposure.holds = None
            elif at > exposure.due:
                yield exposure

    def check_status(self, wait):
        """Queries all nodes if none may say "healthy". `wait(condition)` waits for a short time.

        A reason against "healthy" counts only if it held from before the query until after it.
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
                    self.record_violation('healthy-exposed', f'{node} says healthy during {exposure.fault}')
            # If the service has just returned, the client finds out with its next requests.
            until = answered + 5 * PROBE_PERIOD_US
            if (unanswered and wait(lambda: self.client_log_end() > until)
                    and self.is_unanswered(logged - self.notice_us, self.client_log_end())):
                self.record_violation('healthy-unanswered', f'{node} says healthy, but the client has had '
                              f'no answer for {self.notice_us / SECOND} s')

    # ---- one owner ----

    def check_owners(self, repaired):
        """`repaired` is when the last fault ended."""
        now = self.watch.now()
        periods = [(self.start, now)]
        if self.split_since:
            periods = [(self.start, self.split_since), (repaired + SPLIT_RESOLUTION_US, now)]
        both = sum(self.watch.overlap_ms(since, until, MAX_REPLY_GAP_US) for since, until in periods)
        if both:
            self.record_violation('two-owners', f'two nodes answered for the floating IP for {both:.0f} ms')
        if nodes := self.rig.service_conflicts():
            self.record_violation('two-services', f'{nodes[0]} started the service while it ran elsewhere')

    # ---- the service stays, or returns ----

    def check_undisturbed(self, owner):
        """For rounds whose faults are confined to a standby node."""
        now = self.watch.now()
        others = set(self.watch.answering_nodes(self.start, now)) - {owner}
        outage = self.watch.outage_ms(self.start, now)
        if others:
            self.record_violation('needless-outage', f'{min(others)} took over from the healthy {owner}')
        elif outage * 1000 > self.notice_us:
            self.record_violation('needless-outage', f'the healthy {owner} was silent for {outage:.0f} ms')

    def is_served(self):
        now = self.watch.now()
        since = now - SECOND // 3
        return (len(self.watch.answering_nodes(since, now)) == 1
                and self.watch.outage_ms(since, now) < 150 and self.rig.service_runs())

    def check_crashes(self):
        for node, daemon in self.rig.daemons:
            if (daemon.poll() or 0) < 0 and -daemon.returncode not in (signal.SIGKILL,
                                                                       signal.SIGTERM):
                self.record_violation('crash', f'holdfastd on {node} died of signal {-daemon.returncode}')

    def record_reply_periods(self):
        """Adds to the timeline when each node began and ceased to answer."""
        periods = {}
        for t, responder in self.watch.replies(self.start):
            node_periods = periods.setdefault(responder, [])
            if node_periods and t - node_periods[-1][1] <= (MAX_REPLY_GAP_US if responder[0] == '=' else SECOND // 2):
                node_periods[-1][1] = t
            else:
                node_periods.append([t, t])
        for responder, node_periods in periods.items():
            text = f'{responder.lstrip("=")} answers the {"observer" if responder[0] == "=" else "client"}'
            for since, until in node_periods:
                self.note(f'{text} until {(until - self.start) / SECOND:.3f}', since)
