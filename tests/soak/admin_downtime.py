# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares `holdfast availability` with the downtime that was measured from outside.

A group is down while one of its services does not write to the ledger, or while the client gets no
reply from its floating IP. Times are microseconds of CLOCK_MONOTONIC.
"""
import json
import time
import typing

import lib
from admin_oracles import GAP_US, SECOND, Violation

TOLERANCE_US = SECOND
# A service keeps writing while it is parked or cut off, so only a client can see these.
INVISIBLE_TO_LEDGER = 'parking', 'network'


class Reported(typing.NamedTuple):
    """An interruption, with the uncertainty that the report itself states."""

    start: int
    end: int
    unnoticed: int = 0
    unconfirmed: int = 0
    title: str = ''


def merge(periods, slack=0):
    """Returns the union of the periods. Periods that are at most `slack` apart are joined."""
    merged = []
    for start, end in sorted(periods):
        if merged and start <= merged[-1][1] + slack:
            merged[-1] = merged[-1][0], max(end, merged[-1][1])
        else:
            merged.append((start, end))
    return merged


def overlap(periods, start, end):
    return sum(max(0, min(b, end) - max(a, start)) for a, b in merge(periods))


def check_downtime(measured, reported, blind_spots=(), maintenance=()):
    """Compares each incident, so that errors in opposite directions cannot cancel each other.

    Returns the error of each incident, and whether the tolerance alone covers it. A larger error
    is accepted only as far as the report has declared that it cannot know. Any blind spot may hide
    an outage. Those in `maintenance` may also hide its end, if the service was started by hand.
    """
    measured, errors = merge(measured), []
    for start, end in merge([*measured, *(r[:2] for r in reported)], TOLERANCE_US):
        found = [r for r in reported if start <= r.start <= end]
        seen = [(a, b) for a, b in measured if start <= a <= end]
        error = overlap([r[:2] for r in found], start, end) - overlap(seen, start, end)
        tolerance = TOLERANCE_US * max(1, len(found))
        blind = sum(overlap(blind_spots, a, b) for a, b in seen)
        too_little = tolerance + blind + sum(r.unnoticed for r in found)
        periods = merge([*seen, *(r[:2] for r in found)])
        by_hand = sum(overlap(maintenance, a, b) for a, b in periods)
        by_hand -= sum(overlap(maintenance, a, b) for a, b in seen)
        too_much = tolerance + by_hand + sum(r.unconfirmed for r in found)
        if not -too_little <= error <= too_much:
            raise Violation(
                'downtime',
                f'wrong by {error / SECOND:+.1f} s: measured {seen}, reported {found}',
            )
        errors.append((error, abs(error) <= tolerance))
    return errors


class Downtime:
    def __init__(self, session):
        self.session, self.rig = session, session.rig
        self.checked_at = lib.Watch.now()
        self.wall_offset = (time.time_ns() - time.monotonic_ns()) // 1000

    def measure(self, group, since):
        gaps = []
        for name in self.session.notes.members(group):
            if name == 'ip':
                times = [at for at, sender in self.rig.watch.replies() if sender[0] != '=']
                gaps += [(a, b) for a, b in zip(times, times[1:]) if b - a > GAP_US]
            else:
                gaps += self.session.ledger.gaps[name]
        return [(start, end) for start, end in gaps if start >= since]

    def period(self, entry):
        start = entry['started_wall_us'] - self.wall_offset
        return start, start + entry['length_us']

    def read_report(self, reply, group, since):
        has_client = 'ip' in self.session.notes.members(group)
        for entry in reply['interruptions']:
            start, end = self.period(entry)
            if entry['group'] != group or end < since:
                continue
            # An isolated service may outlive its node's lease.
            is_invisible = entry['kind'] in INVISIBLE_TO_LEDGER or self.rig.has_outside
            unconfirmed = entry['unconfirmed_us']
            if is_invisible and not has_client:
                unconfirmed = end - start
            yield Reported(start, end, entry['unnoticed_us'], unconfirmed, entry['title'])

    def check(self):
        """Checks what has happened since the last call. The cluster must be at rest."""
        session = self.session
        node = min(session.joined, key=session.joined.get)  # It has the longest history.
        since = max(self.checked_at, session.joined[node])
        session.observe()
        self.checked_at = lib.Watch.now()
        reply = json.loads(self.rig.run(node, 'holdfast availability --json 2>/dev/null'))
        for group in session.notes.groups:
            kinds = {self.rig.resources[name].kind for name in session.notes.members(group)}
            if not kinds or 'timer' in kinds:  # The job of a timer pauses between its runs.
                continue
            reported = list(self.read_report(reply, group, since))
            spots = [b for b in reply['blind_spots'] if b['group'] in (None, group)]
            blind = [self.period(b) for b in spots]
            maintenance = [self.period(b) for b in spots if b['kind'] == 'maintenance']
            for entry in reported:
                session.note(str(entry))
            measured = self.measure(group, since)
            for error, is_exact in check_downtime(measured, reported, blind, maintenance):
                session.note(f'the downtime of {group} is wrong by {error / SECOND:+.3f} s')
                how = '1 s' if is_exact else 'the stated uncertainty'
                # Without a client, a service that is cut off but keeps running seems to serve.
                judge = 'a client' if 'ip' in session.notes.members(group) else 'the ledger'
                session.counts[f'outages reported within {how} of {judge}'] += 1
