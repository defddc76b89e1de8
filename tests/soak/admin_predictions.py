# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares the answers to "what if this node fails?" with each other, and with a real failure."""
import contextlib
import json
import math
import subprocess
import time
import typing

import lib
from admin_changes import apply_text, is_idle
from admin_health import BREAKAGES, Breakage, has, vacate_standby, wait_for_verdicts
from admin_oracles import Violation, check_healthy
from admin_rigs import FAILING, FAILURE_EXPIRY, FENCE_TIMEOUT
from admin_session import COMMAND_LIMIT, SETTLE_LIMIT
from admin_steps import WAIT, action, any_node, repair
from machines import ENVIRONMENT, HIDE_SYSTEMD, REVEAL_SYSTEMD

AGREEMENT_LIMIT = 15  # seconds; the state can change between two commands
TAKEOVER_LIMIT = 8  # seconds after which a group that has not failed over counts as lost


class Answers(typing.NamedTuple):
    """What the commands say about one node. `down` and `leave` map each running group to its node
    after a crash and after a clean stop, or to None."""

    node: str
    down: dict
    leave: dict
    may_reboot: bool
    reasons: list


def find_doubtful_groups(status, outcomes):
    """Returns the groups that would move to a node with a warning, where Holdfast cannot know
    whether they will start (G16)."""
    return {
        group['name']
        for group in status['groups']
        for entry in group['unmet_prerequisites']
        if entry['reason'] == 'warning'
        and group['current'] != entry['node'] == outcomes.get(group['name'])
    }


def check_agreement(notes, status, answers):
    """A crash and a clean stop may have different outcomes, so they are never compared."""
    verdict = status['verdict']

    def require(condition, text):
        if not condition:
            said = f'{status["self"]} says {verdict["level"]}: {verdict["reasons"]}'
            raise Violation('disagreement', f'{text}: {answers}; {said}')

    for group in status['groups']:
        if group['status'] == 'Online' and group['current'] == answers.node:
            name, heir = group['name'], group['failover_node']
            require(answers.down.get(name) == heir, f'the failover node of {name} is {heir}')
    if not all(answers.down.values()):
        require(verdict['level'] != 'healthy', 'a crash stops a group of a healthy cluster')
        if notes.outage and not notes.subjects('maintenance'):
            require(answers.node in str(verdict['reasons']), 'the verdict omits a critical node')
    if not all(answers.leave.values()) or find_doubtful_groups(status, answers.leave):
        require(not answers.may_reboot, 'a reboot that may stop a group is permitted')
    elif not (notes.outage or notes.subjects('maintenance') or notes.subjects('failing')):
        require(answers.may_reboot, 'a harmless reboot is refused')


class Predictions:
    def __init__(self, session):
        self.session, self.rig = session, session.rig
        self.rounds = 0

    def query(self, node, command, key):
        # A login shell would cost more than the command.
        words = f'nsenter -a -t{self.rig.init_pid(node)} holdfast {command} --json'.split()
        result = subprocess.run(words, env=ENVIRONMENT, capture_output=True, timeout=COMMAND_LIMIT)
        reply = json.loads(result.stdout or '{}')
        if key not in reply:
            raise Violation('disagreement', f'"{command}" has failed on {node}: {result}')
        return reply

    def simulate(self, asked, fault, node):
        """Returns the outcome before any retry, because the status does not count on one (G96)."""
        command = f'simulate --{fault} {node}'
        result = self.query(asked, command, 'groups')
        retries = [d['at_us'] for d in result['decisions'] if d['name'] == 'group-retry']
        if retries:
            result = self.query(asked, f'{command} --for {retries[0] // 1000 - 1}ms', 'groups')
        return {
            group['name']: None if group.get('unreachable') else group['after']
            for group in result['groups']
            if group['before']
        }

    def compare_once(self):
        notes = self.session.notes
        nodes = [node for node in self.rig.names if node not in notes.absent_nodes()]
        daemons = [node for node in nodes if node in self.rig.daemons]
        statuses = [self.query(node, 'status', 'verdict') for node in daemons]
        # A retry asks the same nodes, so that it cannot hide a node that is always wrong.
        asked = [daemons[(self.rounds + i) % len(daemons)] for i in range(3)]
        found = {}
        for node in nodes:
            reboot = self.query(asked[0], f'may reboot {node}', 'safe')
            down = self.simulate(asked[1], 'down', node)
            leave = self.simulate(asked[2], 'leave', node)
            found[node] = Answers(node, down, leave, reboot['safe'], reboot['reasons'])
            for status in statuses:
                check_agreement(notes, status, found[node])
        return found

    def compare(self):
        """Waits until the commands agree, and returns their answers by node."""
        s, deadline = self.session, time.monotonic() + AGREEMENT_LIMIT
        if s.notes.diverged or s.notes.outage and s.notes.outage.is_symmetric:
            s.counts['comparisons of the commands: skipped in a split cluster'] += 1
            return None
        self.rounds += 1
        when = 'at once'
        while True:
            try:
                found = self.compare_once()
                s.counts[f'comparisons of the commands: agreed {when}'] += 1
                return found
            except Violation as violation:
                s.note(f'    round {self.rounds}: {violation}')
                if time.monotonic() > deadline:
                    raise
            when = 'after a retry'
            s.pause(1)

    def wait_for_outcome(self, what, predicted):
        s, start, since = self.session, time.monotonic(), lib.Watch.now()
        minimum = 2 if all(predicted.values()) else TAKEOVER_LIMIT
        actual = {}

        def has_come_true():
            seen = s.observe(since)
            actual.update({group: s.notes.serving_node(group, seen) for group in predicted})
            return actual == predicted and time.monotonic() > start + minimum

        if not s.wait_up_to(SETTLE_LIMIT, has_come_true):
            raise Violation('misprediction', f'{what}: predicted {predicted}, but found {actual}')

    def carry_out(self, node, by):
        """Takes the node down, and keeps it from booting until the outcome is known."""
        s, answers = self.session, self.compare()[node]
        seen = s.observe()
        outcomes = answers.leave if by == 'reboot' else answers.down
        predicted = {g: outcomes.get(g) for g in s.notes.groups if s.notes.serving_node(g, seen)}
        status = self.query(node if node in self.rig.daemons else s.console(), 'status', 'groups')
        for group in find_doubtful_groups(status, predicted):
            s.counts['predictions for a node with a warning, which are not verified'] += 1
            del predicted[group]
        s.note(f'tests by {by}: {answers}')
        boot_delay, self.rig.boot_delay = self.rig.boot_delay, math.inf
        if by == 'reboot':
            s.shell(node, 'systemctl reboot')
            s.wait(f'{node} to shut down', lambda: not self.rig.has_power(node))
        else:
            (self.rig.die if by == 'power' else self.rig.crash)(node)
        self.wait_for_outcome(f'{by} of {node}', predicted)
        self.rig.boot_delay = boot_delay
        outcome = 'all groups survive' if all(predicted.values()) else 'a group stops'
        s.counts[f'true predictions: {by}, {outcome}'] += bool(predicted)


FAILURES = ('crash', 'power', 'reboot', 'reboot')


def is_predictable(s, _):
    """A second node may fail only if the first one is certain to stay away."""
    is_certain = not s.notes.second_outage and all(o.is_planned for o in s.notes.outages())
    return is_certain and not (s.edit or s.notes.subjects('failing'))


def power_on_all(s):
    for node in s.rig.names:
        s.rig.power_on(node, FENCE_TIMEOUT * s.rig.has_fencing)
    for node in s.rig.names:
        s.power_on(node, FENCE_TIMEOUT * s.rig.has_fencing)


def may_test(s, p):
    return is_predictable(s, p) and not (s.notes.outage and s.notes.outage.node == p.node)


@action('routine', 9, may_test, on=any_node, by=FAILURES)
def verify_prediction(s, p):
    s.pause(FAILURE_EXPIRY)  # A failure of the last step must not expire after the prediction.
    s.predictions.carry_out(p.node, p.by)
    if s.notes.outage:
        s.doubt('stopped')
    power_on_all(s)
    if s.notes.outage:
        repair(s, p)


# ---- Obstacles to a failover ----

SCRIPTED = {
    'no-probe': Breakage(HIDE_SYSTEMD, REVEAL_SYSTEMD, has('app')),
    **{name: BREAKAGES[name] for name in ('masked-unit', 'unit-account', 'fence-secret')},
    'arbiter': BREAKAGES['arbiter']._replace(applies=lambda rig: rig.is_arbiter_pair),
}


@contextlib.contextmanager
def scripted(s, p, standby):
    assert s.shell(standby, SCRIPTED[p.what].script), f'cannot break {p.what}'
    yield
    s.shell(standby, SCRIPTED[p.what].undo)


@contextlib.contextmanager
def failed_start(s, p, standby):
    flag = s.rig.disk_path(standby, f'{FAILING}-start-{s.notes.members(p.group)[0]}')
    s.rig.disk_path(standby, f'{FAILING}-delay').write_text('0')
    flag.touch()
    s.holdfast(f'group move {p.group} {standby} {WAIT}')
    s.settle()
    yield
    flag.unlink()


@contextlib.contextmanager
def no_client_link(s, _, standby):
    s.rig.set_cables(standby, (0,), False)
    s.notes.unplugged = standby
    yield
    s.rig.set_cables(standby, (0,), True)
    s.notes.unplugged = None


@contextlib.contextmanager
def manual_failover(s, *_):
    original = s.applied_config()
    apply_text(s, original.replace('failover_limit', 'failover = "manual"; failover_limit', 1))
    yield
    s.wait('the nodes to rejoin', lambda: has_all_members(s))
    apply_text(s, original)


def has_all_members(s):
    views = [(s.rig.status(node) or {}).get('view') for node in s.rig.daemons]
    return all(view and len(view['members']) == len(s.rig.names) for view in views)


OBSTACLES = {
    **dict.fromkeys(SCRIPTED, scripted),
    'failed-start': failed_start,
    'client-link': no_client_link,
    'manual': manual_failover,
}


def applicable_obstacles(s, group):
    names = [name for name, breakage in SCRIPTED.items() if breakage.applies(s.rig)]
    names += ['failed-start'] * 2 * bool({'db', 'store', 'queue'} & set(s.notes.members(group)))
    return names + ['client-link'] * s.rig.heartbeat_link + ['manual']


@action(
    'routine',
    8,
    lambda s, p: is_idle(s, p) and p.what in applicable_obstacles(s, p.group),
    what=applicable_obstacles,
    by=FAILURES,
)
def obstruct_failover(s, p):
    """Keeps a standby from taking over, expects the alerts, and then takes the owner down."""
    standby = vacate_standby(s, p)
    s.redundancy.wait_for_silence()
    with OBSTACLES[p.what](s, p, standby):
        wait_for_verdicts(s, 0)
        if p.what == 'no-probe' or p.what != 'manual' and len(s.rig.hosts) == 2:
            s.redundancy.expect_alerts(p.what)
        for _ in s.rig.names[1:]:  # With the next comparison, each node has run each command.
            s.predictions.compare()
        s.predictions.carry_out(s.node('owner', p.group), p.by)
        power_on_all(s)
    s.wait('the nodes to rejoin', lambda: has_all_members(s))
    if p.what in ('failed-start', 'masked-unit', 'unit-account', 'manual'):
        for group in s.notes.groups:  # This also clears the warning of a failed start (G16b).
            s.holdfast(f'group start {group} {WAIT}')
    wait_for_verdicts(s, len(s.rig.daemons))
    s.settle(lambda seen, statuses: check_healthy(statuses))
    s.counts[f'obstacles to a failover: {p.what}'] += 1
