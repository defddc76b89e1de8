# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that each unplanned move has its alert, and an `explain` with true times.

The client's replies show when the floating IP moved. All containers share the host's clocks.
"""
import json
import os
import re
import runpy
import time
import typing
from pathlib import Path

import lib
from admin_oracles import SECOND, Violation
from admin_steps import ACTIONS

ALERTS = '/var/soak/alerts'
TOLERANCE_US = SECOND // 2
# A node that loses only its heartbeat links serves until its lease expires, which its peers cannot
# see. They date the outage from the last heartbeat.
LEASE_US = SECOND
# With these parameters, a fault step moves the floating IP by a command.
PLANNED_MOVE = re.compile('fault=stopped-daemon|group=web .*during=move')
SETUP = f"""
printf '#!/bin/sh\\necho "$(cat)" >>{ALERTS}\\n' >/etc/holdfast/notify
chmod 755 /etc/holdfast/notify
mkdir /etc/systemd/system/holdfast-notify.service.d
printf '[Service]\\nEnvironment=AFTER=2 TAKEOVER=6\\nRestartSec=1s\\n' \\
    >/etc/systemd/system/holdfast-notify.service.d/soak.conf
systemctl enable --now holdfast-notify
"""
incident_id = runpy.run_path(f'{lib.TOP}/packaging/holdfast-notify')['event_incident_id']


class Move(typing.NamedTuple):
    """A move as seen from outside. Times are microseconds of CLOCK_MONOTONIC."""

    first_loss: int  # when the first part of the group fell silent
    last_reply: int
    next_reply: int
    follows_fault: bool


class Report(typing.NamedTuple):
    """What `explain` says about a placement. `down` and `up` are None if it gives no such time."""

    group: str
    title: str
    is_planned: bool
    is_start_unknown: bool
    placed: int
    down: int
    up: int


def check_move(move, reports):
    """Returns the report of the placement that ended the move's outage."""
    found = [r for r in reports if move.first_loss - TOLERANCE_US <= r.placed <= move.next_reply]
    if not found:
        raise Violation('explain', f'no placement is listed for {move}')
    if move.follows_fault and all(r.is_planned and 'failback' not in r.title for r in found):
        raise Violation('explain', f'a fault caused {move}, but it is listed as planned: {found}')
    report = max(found, key=lambda r: r.placed)
    if report.is_planned:
        return report
    earliest = move.first_loss - LEASE_US * ('unreachable' in report.title)
    if 'test failure' in report.title:  # The client cannot see when `monitor fail` took effect.
        earliest = 0
    is_unknown = report.is_start_unknown or report.down is None and 'not respond' in report.title
    # If the start fails after a crash, only the failed placement reports the outage until then.
    is_start_right = is_unknown or any(
        r.down is not None and earliest - TOLERANCE_US <= r.down <= move.last_reply + TOLERANCE_US
        for r in found
        if r is report or 'where it failed' in r.title and 'unreachable' in r.title
    )
    if not is_start_right or report.up and abs(report.up - move.next_reply) > TOLERANCE_US:
        raise Violation('explain', f'the client saw {move}, but the cluster says {report}')
    return report


class Alerts:
    """Runs holdfast-notify on every node, with a program that appends to one shared file."""

    def __init__(self, session):
        self.session, self.rig = session, session.rig
        self.path = Path(self.rig.dir, 'alerts')
        self.path.touch()
        self.checked_at, self.checked_incidents = 0, set()
        self.wall_offset = (time.time_ns() - time.monotonic_ns()) // 1000
        for node in self.rig.daemons:
            os.link(self.path, self.rig.disk_path(node, ALERTS))
            self.rig.run(node, SETUP)
        for node in self.rig.daemons:
            state = self.rig.path(node, '/var/lib/holdfast-notify/told')
            session.wait(f'holdfast-notify on {node}', state.exists)

    def query(self, node, command):
        return json.loads(self.rig.run(node, f'holdfast {command} --json 2>/dev/null'))

    def read_reports(self, node):
        """Yields the report of each new placement, with its incident ID."""
        events = {e['number']: e for e in self.query(node, 'events --lines 9999')['events']}
        for row in self.query(node, 'explain --list')['failovers']:
            event = events.get(row['number'])
            if not event or event['name'] != 'group-placed':
                continue
            if incident_id(event) in self.checked_incidents:
                continue
            timeline = self.query(node, f'explain --event {row["number"]}')
            start = row['started_wall_us'] - self.wall_offset
            times = [
                None if timeline[key] is None else start + int(timeline[key] * 1000)
                for key in ('down_ms', 'up_ms')
            ]
            facts = [row[key] for key in ('group', 'title', 'planned', 'start_unknown')]
            yield incident_id(event), Report(*facts, row['wall_us'] - self.wall_offset, *times)

    def is_fault_step(self, at):
        steps = [text for t, text in self.session.timeline if t <= at and '---- step' in text]
        if not steps or PLANNED_MOVE.search(steps[-1]):
            return False
        return ACTIONS[steps[-1].split()[3]].kind == 'fault'

    def observed_moves(self):
        replies = [reply for reply in self.rig.watch.replies() if reply[1][0] != '=']
        members = self.session.notes.members('web')
        for (last, old), (first, new) in zip(replies, replies[1:]):
            if old == new or first < self.checked_at:
                continue
            if any(last < at < first for at in self.session.unwanted_at):
                self.session.counts['moves of a stopped floating IP, which no client can time'] += 1
                continue
            writes = {
                i.service: i.last_write or i.started
                for i in self.session.ledger.instances.values()
                if i.node == old and i.service in members and i.started < last
            }
            follows_fault = self.is_fault_step(last + SECOND // 20) and self.is_fault_step(first)
            yield Move(min([last, *writes.values()]), last, first, follows_fault)

    def messages(self):
        lines = self.path.read_text(encoding='utf-8').split('\n')[:-1]
        return list(map(json.loads, filter(None, lines)))

    def sent(self):
        return [message['incident'] for message in self.messages()]

    def check(self):
        """Checks what has happened since the last call. The cluster must be at rest."""
        session = self.session
        node = min(session.joined, key=session.joined.get)  # It has the longest history.
        moves = [m for m in self.observed_moves() if m.first_loss > session.joined[node]]
        reports = dict(self.read_reports(node))
        self.checked_at = lib.Watch.now()
        self.checked_incidents |= reports.keys()
        for report in reports.values():
            session.note(str(report))
        for move in moves:
            report = check_move(move, [r for r in reports.values() if r.group == 'web'])
            if not report.is_planned:
                how = 'an unknown start' if report.down is None else "the client's times"
                session.counts[f'unplanned moves explained with {how}'] += 1
        unplanned = {incident for incident, report in reports.items() if not report.is_planned}
        session.pause(25, lambda: unplanned <= set(self.sent()))
        for incident, report in reports.items():
            count = self.sent().count(incident)
            if bool(count) == report.is_planned:
                raise Violation('alert', f'{count} messages for {report}')
            session.counts['alerts for unplanned placements'] += bool(count)
            session.counts['duplicate alerts'] += count > 1
