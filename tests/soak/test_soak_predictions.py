# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the random administrator's oracles for predictions and for the loss of redundancy."""
import re
from pathlib import Path

import pytest

import lib
from admin_oracles import CERTAIN, POSSIBLE, Notes, Outage, Violation
from admin_predictions import Answers, check_agreement
from admin_redundancy import find_losses, find_open_problems, shorten_delays
from admin_rigs import HOSTS, select_resources


def compare(level='degraded', heir='n2', down='n2', leave='n2', may_reboot=True, warned='n3'):
    group = {'name': 'web', 'status': 'Online', 'current': 'n1', 'failover_node': heir}
    group['unmet_prerequisites'] = [{'node': warned, 'reason': 'warning'}]
    status = {'self': 'n2', 'verdict': {'level': level, 'reasons': []}, 'groups': [group]}
    answers = Answers('n1', {'web': down}, {'web': leave}, may_reboot, [])
    check_agreement(Notes(select_resources([])), status, answers)


def test_a_crash_and_a_clean_stop_may_differ():
    compare(heir=None, down=None)


@pytest.mark.parametrize(
    'answers',
    [
        {'heir': None},
        {'down': 'n3'},
        {'warned': 'n2'},
        {'leave': None},
        {'may_reboot': False},
        {'level': 'healthy', 'heir': None, 'down': None},
    ],
)
def test_contradictions_are_found(answers):
    with pytest.raises(Violation):
        compare(**answers)


def test_only_certain_losses_need_alerts():
    notes = Notes(select_resources([]))
    notes.settings = {('standby', 'n1'): CERTAIN, ('maintenance', 'web'): POSSIBLE}
    notes.outage = Outage('n3', None, lambda: True)
    assert find_losses(notes, HOSTS) == {('standby', 'n1', True), ('failed node', 'n3', False)}


def test_past_incidents_and_events_are_no_alerts():
    states = ('a', 'problem'), ('a', 'resolved'), ('b', 'event'), ('c', 'problem')
    messages = [{'incident': name, 'state': state, 'reasons': [name]} for name, state in states]
    assert find_open_problems(messages) == ['c']


def test_every_delay_in_the_rules_is_shortened():
    rules = Path(lib.TOP, 'packaging/prometheus/holdfast.rules.yml').read_text(encoding='utf-8')
    assert set(re.findall(r'for: \d+(.*)', shorten_delays(rules))) == {'ms'}
