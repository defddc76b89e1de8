# SPDX-License-Identifier: GPL-3.0-or-later
"""Evaluates the package's alert rules with promtool, on the metrics of real nodes during planned
work and real faults.

Each stage is one scrape of all nodes, repeated for STAGE_MIN minutes of simulated time. A fault
that lasts minutes is thus tested in seconds.
"""
import os
import re
import shutil
import subprocess

import pytest

from lib import report
from rig import check, lib
from test_rest_service import PROMTOOL, metrics

pytestmark = pytest.mark.root

RULES = os.path.join(lib.TOP, 'packaging/prometheus/holdfast.rules.yml')
STEP_S = 15
STAGE_MIN = 12
# The times at which alerts are checked, in minutes from the start of a stage. The first check
# covers the immediate alerts, and the second those with a long delay.
CHECK_MINUTES = (3, 11)


def scrape(r, used):
    """Returns {series: value} for all nodes that respond."""
    out = {}
    for name, gateway in r.main.items():
        for line in metrics(r, gateway).splitlines():
            series, _, value = line.rpartition(' ')
            metric, _, labels = series.partition('{')
            if metric in used:
                labels = f'job="c",instance="{name}"' + (f',{labels[:-1]}' if labels else '')
                out[f'{metric}{{{labels}}}'] = value
    return out


def all_served(said):
    """Returns whether every group that should run is online, and no node still reports a previous
    owner.
    """

    def groups(metric):
        return [
            re.search('group="([^"]*)"', s)[1]
            for s, v in said.items()
            if s.startswith(f'{metric}{{') and v == '1'
        ]

    here = groups('holdfast_group_online_local')
    return set(groups('holdfast_group_should_run')) <= set(groups('holdfast_group_online')) and len(
        here
    ) == len(set(here))


def none_served(said):
    """Returns whether no node reports any group as online."""
    return not any(s.startswith('holdfast_group_online{') and v == '1' for s, v in said.items())


def quoted(text):
    return "'" + text.replace("'", "''") + "'"


def rule_test(stages):
    """Returns input for `promtool test rules`. Each stage is (metrics of all nodes, alerts that
    must fire).
    """
    n = STAGE_MIN * 60 // STEP_S
    every = sorted({s for samples, _ in stages for s in samples})
    lines = [
        f'rule_files: [{RULES}]',
        f'evaluation_interval: {STEP_S}s',
        'tests:',
        f'  - interval: {STEP_S}s',
        '    input_series:',
    ]
    for s in every:
        values = ' '.join(
            f'{samples[s]}+0x{n - 1}' if s in samples else f'stale _x{n - 1}'
            for samples, _ in stages
        )
        lines += [f'      - series: {quoted(s)}', f'        values: {quoted(values)}']
    lines.append('    promql_expr_test:')
    for i, (_, wanted) in enumerate(stages):
        for minute in CHECK_MINUTES:
            firing = [a for a, late in wanted if minute == CHECK_MINUTES[-1] or not late]
            firing = [a for a in firing if a != 'HoldfastFailover' or minute == CHECK_MINUTES[0]]
            lines += [
                "      - expr: 'count by (alertname) (ALERTS{alertstate=\"firing\"})'",
                f'        eval_time: {i * STAGE_MIN + minute}m',
                '        exp_samples:' + ('' if firing else ' []'),
            ]
            for a in sorted(set(firing)):
                lines += [
                    f"          - labels: '{{alertname=\"{a}\"}}'",
                    f'            value: {firing.count(a)}',
                ]
    return '\n'.join(lines) + '\n'


@pytest.fixture
def promtool():
    tool = shutil.which('promtool') or PROMTOOL
    if not os.path.exists(tool):
        pytest.skip('promtool is missing: packaging/install-deps tools')
    return tool


def check_rules(tool, directory, stages):
    path = f'{directory}/alerts.yml'
    with open(path, 'w', encoding='utf-8') as f:
        f.write(rule_test(stages))
    samples = subprocess.run(
        [tool, 'test', 'rules', path], capture_output=True, text=True, check=False
    )
    check(samples.returncode == 0, f'promtool: {samples.stdout}{samples.stderr}')


def list_problems(r, node):
    return r.status(node)['verdict']['problems']


def set_planned_grace(r, duration):
    text = r.config_text('server1')
    with open(f'{r.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(text.replace('flap_limit', f'planned_grace = "{duration}"; flap_limit'))
    r.cli('server1', 'config', 'apply', f.name, '--yes')


@pytest.mark.slow
@pytest.mark.usefixtures('three_nodes')
def test_alerts_fire_only_for_real_faults(r, promtool):
    """Planned work fires no alert until its grace period ends. An isolated node and the loss of
    quorum fire the matching alerts.
    """
    with open(RULES, encoding='utf-8') as f:
        used = set(re.findall(r'holdfast_\w+', f.read()))
    r.tidy()
    stages = []

    def stage(*wanted):
        down = any(alert == 'HoldfastGroupDown' for alert, _ in wanted)
        reached = none_served if down else all_served
        samples = r.wait(
            'the groups to be served' if not down else 'the groups to be down',
            lambda: (lambda s: s if reached(s) else None)(scrape(r, used)),
        )
        stages.append((samples, wanted))

    stage()
    r.do('server1', 'group', 'move', 'failover1', 'server2')
    stage()
    r.do('server1', 'node', 'stop', 'server3', '--yes')
    r.wait('the node to leave', lambda: len(r.status('server1')['view']['members']) == 2)
    stage()
    set_planned_grace(r, '1s')
    r.wait('the expiry', lambda: all(p['alert'] for p in list_problems(r, 'server1')))
    stage(('HoldfastAtRisk', True), ('HoldfastProblem', True))
    r.do('server1', 'node', 'start', 'server3')
    r.tidy()
    set_planned_grace(r, '15m')
    r.do('server1', 'group', 'stop', 'failover2')
    stage()
    r.do('server1', 'group', 'start', 'failover2')
    r.do('server1', 'maintenance', 'on')
    stage()
    r.do('server1', 'maintenance', 'off')
    r.tidy()
    stage()
    try:
        r.isolate('server3')
        # While the group is starting, the cluster is reported as down and not as at risk.
        r.wait_group('server1', 'failover3', current=['server1'])
        r.wait(
            'the group to fail over', lambda: r.state('groups/failover3')['current'] == 'server1'
        )
        r.wait('the loser to know', lambda: not r.status('server3')['quorate'])
        stage(
            ('HoldfastNodeLost', False), ('HoldfastFailover', False), ('HoldfastAtRisk', True)
        )
        r.isolate('server2')
        r.wait('all to stop', lambda: not any(r.status(n)['quorate'] for n in r.names))
        stage(*[('HoldfastGroupDown', False), ('HoldfastProblem', True)] * 3)
    finally:
        for name in ('server2', 'server3'):
            r.run_in(name, 'nft', 'delete', 'table', 'inet', 'alone', check=False)
    r.tidy()
    check_rules(promtool, r.dir, stages)
    report(f'{len(stages)} stages, {len(stages[0][0])} series')


@pytest.mark.parametrize('code, name', [('group-down', 'web'), ('cluster-stopped', 'c')])
def test_a_rebooted_node_does_not_extend_the_grace_period(promtool, tmp_path, code, name):
    """Each node dates a problem itself, so a node that keeps rebooting always calls it planned."""

    def samples(node, is_planned):
        labels = f'job="c",instance="{node}"'
        problem = f'{labels},code="{code}",object="{name}"'
        return {
            f'holdfast_group_should_run{{{labels},group="web"}}': 1,
            f'holdfast_problem_planned{{{problem}}}': int(is_planned),
            f'holdfast_problem_alert{{{problem}}}': int(not is_planned),
        }

    alerts = [('HoldfastGroupDown', False)] + [('HoldfastProblem', True)] * (code != 'group-down')
    stages = [
        (samples('n1', True) | samples('n2', True), []),
        (samples('n1', False) | samples('n2', True), alerts),
    ]
    check_rules(promtool, tmp_path, stages)
