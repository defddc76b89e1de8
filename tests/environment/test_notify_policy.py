# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests when holdfast-notify sends an alert, and with which subject, on a simulated clock."""
import pathlib
import runpy
import time

import pytest

NOTIFIER = pathlib.Path(__file__).parents[2] / 'packaging/holdfast-notify'


def record(code, name, severity='degraded', planned=False):
    fields = {'code': code, 'object': name, 'severity': severity, 'local': False, 'remedy': None}
    return fields | {'message': code, 'planned': planned, 'alert': not planned}


RISK, LOST = record('no-failover', 'web'), record('node-lost', 'n2')


@pytest.fixture(name='observe')
def make_observer(tmp_path, monkeypatch):
    program, log = tmp_path / 'notify', tmp_path / 'subjects'
    program.write_text(f'#!/bin/sh\necho "$HOLDFAST_TEXT" >>{log}\n')
    program.chmod(0o755)
    monkeypatch.setenv('PROGRAM', str(program))
    monkeypatch.setenv('STATE_DIRECTORY', str(tmp_path))
    monkeypatch.setenv('HOLDFAST_SOCKET', str(tmp_path / 'absent'))
    incidents = runpy.run_path(str(NOTIFIER))['Incidents']()

    def observe(start, *problems):
        """Presents a status for one minute, and returns the subjects of the new alerts."""
        status = {
            'cluster': 'front',
            'self': 'n1',
            'quorate': True,
            'view': {'coordinator': 'n1'},
            'verdict': {'problems': problems},
            'nodes': [
                {'name': 'n1', 'self': True, 'state': 'member', 'mode': 'online'},
                {'name': 'n2', 'self': False, 'state': 'member'},
            ],
        }
        log.write_text('')
        for now in (start, start + 60):
            incidents.update_from_status(status, now)
        return log.read_text().splitlines()

    return observe


def test_subject_names_the_failed_node(observe):
    assert observe(0, RISK, LOST) == ['node-lost']


def test_standby_is_reported_late_and_does_not_hide_a_failure(observe):
    assert not observe(0, record('node-standby', 'n2', planned=True))
    assert observe(900, RISK, record('node-standby', 'n2')) == ['node-standby']
    assert observe(1000, RISK, LOST, record('node-standby', 'n2')) == ['node-lost']


def test_fault_is_not_delayed_by_a_stopped_node(observe):
    assert observe(0, record('node-stopped', 'n3', planned=True), LOST) == ['node-lost']
    assert observe(900, record('node-stopped', 'n3'), LOST) == ['node-stopped']


def test_new_wording_and_maintenance_mode_do_not_end_a_problem(observe):
    assert observe(0, record('group-down', 'web'))
    assert not observe(100, record('group-down', 'web') | {'message': 'other words'})
    assert not observe(200, record('group-down', 'web', planned=True))


def test_stopped_node_reports_only_if_no_other_node_can(observe):
    assert not observe(0, record('local-node-stopped', 'n1', 'maintenance'))
    assert observe(100, record('local-node-stopped', 'n1', 'no-quorum'))


class Notifiers:
    """Three notifiers that share an event log. Their wall clock is set back at every poll."""

    def __init__(self, directory):
        self.directory, self.now, self.wall = directory, 1000, 2e9
        self.members, self.problems = ['n1', 'n2', 'n3'], []
        self.events, self.sent, self.running = [], [], {}
        self.timeline = {'title': 'web failed over', 'evidence': [], 'up_ms': 1}
        self.program = lambda node: True
        self.is_recording = True
        self.log('group-placed')  # before the first start
        for node in self.members:
            self.start(node)
        self.run(5)

    def start(self, node):
        def send(_command, _status, message):
            succeeded = self.program(node)
            self.sent += [(node, message)] * succeeded
            return succeeded

        module = runpy.run_path(str(NOTIFIER))['main'].__globals__
        module.update(
            STATE_FILE=self.directory / node,
            clock=lambda: self.now,
            list_channels=lambda: {'program': []},
            run_program=send,
            call_daemon=lambda method, **parameters: self.call(node, method, parameters),
        )
        self.running[node] = module['Incidents']()

    def log(self, name, origin='n1', **fields):
        number = len(self.events) + 1
        event = {'name': name, 'id': name, 'message': name, 'origin': origin, 'group': 'web'}
        event |= {'number': number, 'boot_us': number, 'node': 'n2', 'args': [0, 0]}
        self.events.append(event | fields | dict.fromkeys(('wall_us', 'local_wall_us'), self.wall))

    def call(self, node, method, parameters):
        if method == 'GetEvents':
            return {'events': [dict(e) for e in self.events[parameters.get('since', -1) :][:50]]}
        if method == 'Explain':
            return dict(self.timeline)
        if self.is_recording:
            name = 'alert-sent' if parameters['sent'] else 'alert-failed'
            self.log(name, node, text=parameters['subject'], args=[parameters['resolved']])
        return {'ok': self.is_recording}

    def poll(self, node):
        members = self.members if node in self.members else [node]
        states = dict.fromkeys(('n1', 'n2', 'n3'), 'unreachable') | dict.fromkeys(members, 'member')
        nodes = [
            {'name': n, 'self': n == node, 'mode': 'online', 'state': state}
            for n, state in states.items()
        ]
        status = {'self': node, 'quorate': node in self.members, 'nodes': nodes, 'groups': []}
        verdict = {'problems': self.problems}
        view = {'coordinator': self.members[0]}
        self.running[node].poll(status | {'verdict': verdict, 'view': view})

    def run(self, seconds=300):
        """Returns the sender and the state of each message of that period."""
        before = len(self.sent)
        for _ in range(seconds // 5):
            self.now, self.wall = self.now + 5, self.wall - 3600
            for node in self.running:
                self.poll(node)
        return [(node, message.state) for node, message in self.sent[before:]]


@pytest.fixture(name='n')
def make_notifiers(tmp_path, monkeypatch):
    monkeypatch.setattr('os.fsync', lambda _: None)
    notifiers = Notifiers(tmp_path)
    monkeypatch.setattr(time, 'time', lambda: notifiers.wall)
    return notifiers


@pytest.mark.parametrize('name', ['group-placed', 'fence-confirmed', 'site-takeover'])
def test_event_is_reported_once_by_its_origin(n, name):
    n.log(name, 'n2')
    assert n.run() == [('n2', 'event')]
    n.start('n2')
    assert not n.run()


def test_past_and_planned_events_are_not_reported(n):
    assert not n.run()
    n.timeline['planned'] = True
    n.log('group-placed')
    n.log('site-takeover', args=[1, 2])
    assert not n.run()


def test_move_is_reported_without_an_explanation(n):
    n.timeline = {}
    n.log('group-placed')
    assert n.run(25) == [('n1', 'event')]


def test_unanswered_query_is_repeated_even_if_it_was_late(n):
    n.timeline = {}
    n.log('group-placed')
    assert not n.run(5)
    n.now += 60  # A slow program has held up the notifier.
    assert not n.run(5)
    n.timeline = {'planned': True}
    assert not n.run()


def test_event_survives_a_reboot_of_all_nodes(n):
    n.program = lambda node: False
    n.log('group-placed')
    assert not n.run()
    n.program, n.now = lambda node: True, 10
    for node in n.members:
        n.start(node)
    assert n.run() == [('n1', 'event')]


def test_isolated_origin_leaves_the_event_to_the_members(n):
    n.log('group-placed')
    n.members.remove('n1')
    assert n.run(15) == [('n2', 'event')]
    n.members.insert(0, 'n1')
    assert not n.run()


def test_delivery_is_recorded_when_the_daemon_returns(n):
    n.is_recording = False
    n.log('group-placed')
    assert n.run(20) == [('n1', 'event')]
    n.start('n1')
    n.is_recording = True
    assert not n.run()


def test_long_queue_causes_no_duplicates(n):
    def send_slowly(node):
        if node == 'n1':
            n.now += 20
            n.poll('n2')
        return True

    n.program = send_slowly
    for _ in range(128):
        n.log('group-placed')
    assert n.run(700) == [('n1', 'event')] * 128
    assert len({message.incident for _, message in n.sent}) == 128


def test_problem_keeps_its_id_and_mentions_the_move(n):
    n.problems = [record('node-lost', 'n4')]
    n.log('group-placed')
    assert n.run() == [('n1', 'event'), ('n1', 'problem')]
    del n.running['n1']
    n.problems = []
    assert n.run() == [('n2', 'resolved')]
    n.problems = [record('node-lost', 'n4')]
    assert n.run() == [('n2', 'problem')]
    first, resolved, second = (message for _, message in n.sent[1:])
    assert first.incident == resolved.incident != second.incident
    assert (first.details, second.details) == (['web failed over'], [])


def test_problem_is_reported_again_by_a_node_that_has_missed_its_end(n):
    n.problems = [record('node-lost', 'n4')]
    assert n.run() == [('n1', 'problem')]
    del n.running['n2'], n.running['n3']
    n.problems = []
    assert n.run() == [('n1', 'resolved')]
    del n.running['n1']
    n.members, n.problems = ['n2'], [record('node-lost', 'n4')]
    n.start('n2')
    assert n.run() == [('n2', 'problem')]


def test_last_node_repeats_a_problem_that_an_absent_node_may_have_ended(n):
    n.problems = [record('node-lost', 'n3')]
    assert n.run() == [('n1', 'problem')]
    del n.running['n2'], n.running['n3']
    n.problems, known_to_n2 = [], len(n.events)
    assert n.run() == [('n1', 'resolved')]
    del n.running['n1']
    missed, n.events = n.events[known_to_n2:], n.events[:known_to_n2]
    n.members, n.problems = ['n2'], [record('node-lost', 'n3')]
    n.start('n2')
    assert n.run() == [('n2', 'problem')]
    assert not n.run()
    for event in missed:
        n.log(event['name'], event['origin'], text=event['text'], args=event['args'])
    n.members, n.problems = ['n1', 'n2', 'n3'], []
    assert n.run() == [('n2', 'resolved')]
    first, resolved, second, last = (message.incident for _, message in n.sent)
    assert first == resolved != second == last


def test_repeated_problem_ends_with_a_notice_for_each_id(n):
    del n.running['n2'], n.running['n3']
    n.members, n.problems = ['n1'], [record('node-lost', 'n3')]
    assert n.run() == [('n1', 'problem')]
    for _ in range(2):
        n.start('n1')
        assert n.run() == [('n1', 'problem')]
    n.problems = []
    assert n.run() == [('n1', 'resolved')] * 3
    ids = [message.incident for _, message in n.sent]
    assert len(set(ids)) == 3 and set(ids[:3]) == set(ids[3:])


def test_majority_repeats_no_problem_after_a_restart(n):
    n.members, n.problems = ['n1', 'n2'], [record('node-lost', 'n3')]
    del n.running['n3']
    assert n.run() == [('n1', 'problem')]
    n.start('n1')
    assert not n.run()
    # This node has had quorum without a break since, and so has missed nothing.
    del n.running['n2']
    n.members = ['n1']
    assert not n.run()
