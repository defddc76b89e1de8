# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that a lasting loss of redundancy raises an alert from holdfast-notify and Prometheus.

Whether redundancy is lost, and whether that was planned, follows from the administrator's notes.
"""
import concurrent.futures
import http.client
import json
import re
import shutil
import time
import typing
from pathlib import Path

import lib
from admin_changes import is_idle
from admin_oracles import CERTAIN, Violation
from admin_rigs import GRACE_PERIOD
from admin_steps import action, any_node, cut_power, reboot, shut_down_node
from ledger import enter_netns

PROMETHEUS = shutil.which('prometheus') or '/usr/local/lib/holdfast-test/prometheus'
# Seconds. This allows two notifiers to miss their turns. It is shorter than the grace period, so
# that a crash which is taken for planned work is noticed.
ALERT_LIMIT = 20
SILENCE_LIMIT = 40
SPEEDUP = 120  # of the `for` clauses in the rules
SETUP = """
useradd --groups holdfast --password "$(openssl passwd -6 secret)" scraper
echo 'scheme = "http";' >/etc/holdfast/holdfast-rest.conf
systemctl enable --now holdfast-rest
"""


def shorten_delays(rules):
    def shorten(match):
        seconds = int(match[1]) * {'s': 1, 'm': 60, 'h': 3600}[match[2]]
        return f'for: {seconds * 1000 // SPEEDUP}ms'

    return re.sub(r'for: (\d+)([smh])$', shorten, rules, flags=re.M)


class Prometheus:
    """A server on the client's machine, which scrapes all nodes and evaluates the shipped rules."""

    def __init__(self, rig):
        self.rig = rig
        for node in rig.daemons:
            rig.run(node, SETUP)
        rules = Path(lib.TOP, 'packaging/prometheus/holdfast.rules.yml')
        Path(rig.dir, 'rules.yml').write_text(shorten_delays(rules.read_text()))
        job = {
            'job_name': 'soak',
            'basic_auth': {'username': 'scraper', 'password': 'secret'},
            'static_configs': [{'targets': [f'{rig.address(n, 0)}:29009' for n in rig.daemons]}],
        }
        config = {
            'global': {'scrape_interval': '2s', 'evaluation_interval': '1s'},
            'rule_files': ['rules.yml'],
            'scrape_configs': [job],
        }
        Path(rig.dir, 'prometheus.yml').write_text(json.dumps(config))
        options = f'--config.file={rig.dir}/prometheus.yml', f'--storage.tsdb.path={rig.dir}/tsdb'
        rig.spawn('c', [PROMETHEUS, *options], 'prometheus.out')

    def query(self, metric):
        """Returns the labels of the series that have the value 1."""

        def fetch():
            enter_netns(self.rig.ns('c'))
            connection = http.client.HTTPConnection('127.0.0.1', 9090, timeout=10)
            connection.request('GET', f'/api/v1/query?query={metric}')
            return json.load(connection.getresponse())['data']['result']

        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            rows = thread.submit(fetch).result()
        return [row['metric'] for row in rows if row['value'][1] == '1']

    def is_ready(self):
        try:
            return len(self.query('holdfast_up')) == len(self.rig.daemons)
        except (OSError, ValueError):
            return False

    def firing(self):
        """Omits the notice of a past failover, which says nothing about the present."""
        alerts = self.query('ALERTS')
        return [a for a in alerts if a['alertstate'] == 'firing' and a['severity'] != 'info']


class Loss(typing.NamedTuple):
    kind: str
    subject: str  # what the message and the rule must name
    is_planned: bool


def find_losses(notes, hosts):
    """Returns the reasons why the failure of one more node could stop a group."""
    if notes.diverged or not any(map(notes.is_wanted, notes.groups)):
        return set()
    losses, outage = set(), notes.outage
    if outage and outage.holds():
        kind = 'stopped node' if outage.is_planned else 'failed node'
        losses.add(Loss(kind, '' if outage.is_symmetric else outage.node, outage.is_planned))
    for (kind, subject), certainty in notes.settings.items():
        is_harmless = subject in hosts and len(hosts) > 2 or not notes.is_wanted(subject)
        if kind in ('standby', 'maintenance') and certainty == CERTAIN and not is_harmless:
            losses.add(Loss(kind, subject, True))
    return losses


def find_open_problems(messages):
    resolved = {m['incident'] for m in messages if m['state'] == 'resolved'}
    problems = [m for m in messages if m['state'] == 'problem' and m['incident'] not in resolved]
    return [reason for message in problems for reason in message['reasons']]


class Redundancy:
    def __init__(self, session):
        self.session = session
        self.due = {}  # Loss -> the end of its grace period, or None after its alerts
        self.boots = {}  # pid of a node's systemd -> when it was first seen
        self.prometheus = Prometheus(session.rig)
        session.wait('Prometheus to scrape all nodes', self.prometheus.is_ready, oracle='error')

    def losses(self):
        return find_losses(self.session.notes, self.session.rig.hosts)

    def raised(self, subject=''):
        problems = find_open_problems(self.session.alerts.messages())
        rules = [
            labels['alertname']
            for labels in self.prometheus.firing()
            if subject in ('', *labels.values()) or labels['severity'] == 'critical'
        ]
        return [text for text in problems if subject in text], rules

    def expect_alerts(self, kind, subject='', lasts=lambda: True):
        s = self.session
        if not s.wait_up_to(ALERT_LIMIT, lambda: not lasts() or all(self.raised(subject))):
            mails, rules = self.raised()
            raise Violation('silent-loss', f'{kind} {subject}: messages {mails}, rules {rules}')
        if lasts():
            s.note(f'    alerts for {kind} {subject}: {self.raised(subject)}')
            s.counts[f'losses of redundancy with both alerts: {kind}'] += 1

    def wait_for_silence(self):
        """An alert that never ends would satisfy every later expectation."""
        if not self.session.wait_up_to(SILENCE_LIMIT, lambda: not any(self.raised())):
            raise Violation('stale-alert', f'in a healthy cluster: {self.raised()}')

    def longest_uptime(self, now):
        pids = filter(None, map(self.session.rig.init_pid, self.session.rig.daemons))
        self.boots = {pid: self.boots.get(pid, now) for pid in pids}
        return now - min(self.boots.values(), default=0)

    def check(self):
        """Grace periods begin again if all nodes have rebooted (docs/problems.md)."""
        now = time.monotonic()
        uptime = self.longest_uptime(now)
        self.due = {x: self.due.get(x, now + GRACE_PERIOD * x.is_planned) for x in self.losses()}
        for loss, due in self.due.items():
            if due and due <= now and uptime >= GRACE_PERIOD * loss.is_planned:
                self.expect_alerts(loss.kind, loss.subject, lambda: loss in self.losses())
                self.due[loss] = None

    def outlast_grace_periods(self):
        self.check()
        while any(self.due.values()):
            self.session.pause(1)
            self.check()


@action('routine', 4, lambda s, p: any(x.is_planned for x in find_losses(s.notes, s.rig.hosts)))
def forget_work(s, _):
    s.redundancy.outlast_grace_periods()


@action('node', 1.5, is_idle, on=any_node, by=('systemctl', 'holdfast'))
def abandon_node(s, p):
    """Shuts a node down, which does not return within the grace period."""
    s.redundancy.wait_for_silence()
    shut_down_node(s, p)
    forget_work(s, p)


@action('node', 3, is_idle, on=any_node, by=('lock', 'lock', 'systemctl', 'holdfast'))
def crash_after_reboot(s, p):
    reboot(s, p)
    s.settle()
    s.redundancy.wait_for_silence()
    cut_power(s, p)
