# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests when holdfast-notify sends an alert, and with which subject, on a simulated clock."""
import pathlib
import runpy

import pytest

NOTIFIER = pathlib.Path(__file__).parents[2] / 'packaging/holdfast-notify'
RISK = 'if node n1 fails, group web stops: no other node can run it'
LOST = 'node n2 is unreachable'
STANDBY = 'node n2 is in standby. To let it run groups again: holdfast node unstandby n2'


@pytest.fixture(name='observe')
def make_observer(tmp_path, monkeypatch):
    program, log = tmp_path / 'notify', tmp_path / 'subjects'
    program.write_text(f'#!/bin/sh\necho "$HOLDFAST_TEXT" >>{log}\n')
    program.chmod(0o755)
    monkeypatch.setenv('PROGRAM', str(program))
    monkeypatch.setenv('STATE_DIRECTORY', str(tmp_path))
    monkeypatch.setenv('HOLDFAST_SOCKET', str(tmp_path / 'absent'))
    incidents = runpy.run_path(str(NOTIFIER))['Incidents']()

    def observe(start, level, reasons, **n2):
        """Presents a status for one minute, and returns the subjects of the new alerts."""
        status = {
            'cluster': 'front',
            'self': 'n1',
            'quorate': level != 'no quorum',
            'view': {'coordinator': 'n1'},
            'verdict': {'level': level, 'reasons': reasons},
            'groups': [],
            'nodes': [
                {'name': 'n1', 'self': True, 'state': 'member', 'mode': 'online'},
                {'name': 'n2', 'self': False, **n2},
            ],
        }
        log.write_text('')
        for now in (start, start + 60):
            incidents.update_from_status(status, now)
        return log.read_text().splitlines()

    return observe


def test_subject_names_the_failed_node(observe):
    assert observe(0, 'degraded', [RISK, LOST], state='unreachable') == [LOST]


def test_standby_is_reported_late_and_does_not_hide_a_failure(observe):
    assert not observe(0, 'maintenance', [RISK, STANDBY], state='member', standby=True)
    assert observe(900, 'maintenance', [RISK, STANDBY], state='member', standby=True) == [STANDBY]
    reasons = [RISK, LOST, STANDBY]
    assert observe(1000, 'degraded', reasons, state='unreachable', standby=True) == [LOST]


def test_lost_quorum_is_not_delayed_by_a_stopped_node(observe):
    assert observe(0, 'no quorum', ['node n3 is unreachable'], state='left')
