# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the Grafana dashboard.

Its queries must use only existing metrics and states, must return results for the metrics of a real
node, and must show the current state of clusters with faults.
"""
import itertools
import json
import os
import re
import shutil
import subprocess

import pytest

from harness import TOP

PROMTOOL = shutil.which('promtool') or '/usr/local/lib/holdfast-test/promtool'
# Matches the queries that may return nothing for the sample metrics, in which no group fails over
# and the cluster's state is "degraded".
MAY_BE_EMPTY = r'\[2m\]|^count\(.* == [013]\)$'
MINUTES = 10
LAPTOP_WIDTH = 1366  # screen width in pixels

# Each scenario is a Prometheus job with two nodes. An entry is (node, first minute, last minute,
# metrics that differ from HEALTHY in that period, or None if the scrape fails).
NOW = 60
HEALTHY = {
    'holdfast_up{}': 1,
    'holdfast_quorate{}': 1,
    'holdfast_group_should_run{group="g"}': 1,
    'holdfast_group_online{group="g"}': 1,
    'holdfast_group_failovers_total{group="g"}': 0,
    **{f'holdfast_verdict{{level="{level}"}}': 0 for level in ('maintenance', 'degraded', 'down')},
}
NO_AGENT = dict.fromkeys(HEALTHY) | {'holdfast_up{}': 0}
UNSERVED = {'holdfast_group_online{group="g"}': 0}
NO_QUORUM = {
    'holdfast_quorate{}': 0,
    'holdfast_volume_replica_state{volume="v",node="b",state="unknown"}': 1,
}
ONE_FAILOVER = {'holdfast_group_failovers_total{group="g"}': 1}
SCENARIOS = {
    'recovered': [(n, 10, 20, {'holdfast_verdict{level="maintenance"}': 1}) for n in 'ab'],
    'down': [(n, 50, NOW, UNSERVED | {'holdfast_verdict{level="down"}': 1}) for n in 'ab'],
    'silent': [(n, 30, NOW, None) for n in 'ab'],
    'no-agents': [(n, 30, NOW, NO_AGENT) for n in 'ab'],
    'cut-off': [('a', 30, NOW, UNSERVED | NO_QUORUM)],
    'passive-site': [
        (n, 0, NOW, UNSERVED | {'holdfast_group_service{group="g",service="elsewhere"}': 1})
        for n in 'ab'
    ],
    'one-failover': [('a', 20, NOW, ONE_FAILOVER), ('b', 21, NOW, ONE_FAILOVER)],
    'there-and-back': [
        ('a', 10, 15, None),
        ('b', 10, 39, ONE_FAILOVER),
        ('b', 40, 45, None),
        ('a', 40, NOW, ONE_FAILOVER),
    ],
}


def read(path):
    with open(f'{TOP}/{path}', encoding='utf-8') as f:
        return f.read()


def overlap(a, b):
    return (
        a['x'] < b['x'] + b['w']
        and b['x'] < a['x'] + a['w']
        and a['y'] < b['y'] + b['h']
        and b['y'] < a['y'] + a['h']
    )


def find_dashboard_errors(board, questions):
    source = read('include/schema/status.h') + read('rest/metrics.c')
    metrics = set(re.findall(r'(?:METRIC|VALUE)\(\s*"(\w+)"', source))
    words = {w for row in re.findall(r'\.words = "([^"]*)"', source) for w in row.split('|')}
    for expr in questions:
        for name in set(re.findall(r'holdfast_(\w+)', expr)) - metrics:
            yield f'there is no metric holdfast_{name}: {expr}'
        for row in re.findall(r'(?:level|state)[!=~]+"([^"$]*)"', expr):
            yield from (f'there is no state {w}: {expr}' for w in row.split('|') if w not in words)
    panels = board['panels']
    if len({p['id'] for p in panels}) != len(panels):
        yield 'two panels have the same id'
    for a, b in itertools.combinations(panels, 2):
        if overlap(a['gridPos'], b['gridPos']):
            yield f'"{a["title"]}" lies over "{b["title"]}"'


def table_width(panel):
    fields = panel['fieldConfig']
    columns = next(
        t['options']['indexByName'] for t in panel['transformations'] if t['id'] == 'organize'
    )
    fixed = [
        p['value']
        for o in fields['overrides']
        for p in o['properties']
        if p['id'] == 'custom.width'
    ]
    return sum(fixed) + (len(columns) - len(fixed)) * fields['defaults'].get('custom', {}).get(
        'minWidth', 150
    )


def find_misleading(board):
    """Yields the places where Grafana would display correct query results in a misleading way."""
    levels = re.findall(r'\tHEALTH_(\w+),', read('agent/manager/report/health.h'))
    shown = [level for level in levels if level not in ('LIMITED', 'AT_RISK', 'NO_QUORUM')]
    ranks = {level: str(rank) for rank, level in enumerate(shown)}
    text = json.dumps(board).replace('\\"', '"')
    numbers = re.findall(r'(?:(\d) \* )?holdfast_verdict{level="(\w+)"', text) + re.findall(
        r'"(\d)": {"text": "(\w+)"', text
    )
    numbers += re.findall(r'"(\d)"}, "properties": \[{"id": "displayName", "value": "(\w+)"', text)
    for number, level in sorted(set(numbers)):
        if ranks.get(level.upper(), number) != (number or '1'):
            yield (
                f'{level} is {number or 1}, but for holdfast status it is {ranks[level.upper()]} '
                'on the way to the worst'
            )
    for url in re.findall(r'"url": "(/d/[^"]*)"', text):
        if '${__url_time_range}' not in url:
            yield f'a link loses the time that is shown: {url}'
    for p in board['panels']:
        defaults = p.get('fieldConfig', {}).get('defaults', {})
        if p['type'] == 'stat' and not all(
            t.get('instant') and not t.get('range') for t in p['targets']
        ):
            yield (
                f'"{p["title"]}" asks for a range, so it shows the last value that there was, '
                'however old'
            )
        if p['type'] == 'stat' and any('count_values' in t['expr'] for t in p['targets']):
            yield f'the tiles of "{p["title"]}" change places: count_values answers in any order'
        green = any(
            step['color'] == 'green' for step in defaults.get('thresholds', {}).get('steps', [])[:1]
        )
        if green and not any(
            m['options'].get('match') == 'null' for m in defaults.get('mappings', [])
        ):
            yield f'"{p["title"]}" is green without an answer'
        if (
            p['type'] == 'state-timeline'
            and defaults.get('color', {}).get('mode', 'thresholds') == 'thresholds'
        ):
            yield f'"{p["title"]}" has its colours by thresholds, between which all states are one'
        if (
            p['type'] == 'timeseries'
            and 'color' not in defaults
            and not p['fieldConfig']['overrides']
        ):
            yield f'"{p["title"]}" does not say which colours its lines have'
        if p['type'] == 'table' and table_width(p) > LAPTOP_WIDTH * p['gridPos']['w'] / 24 - 26:
            yield f'the last columns of "{p["title"]}" are out of sight on a laptop'
        if (
            p['type'] == 'timeseries'
            and 'stacking' in defaults['custom']
            and defaults.get('noValue') != '0'
        ):
            yield f'"{p["title"]}" stacks series with gaps'


def scenario_series():
    for (job, scenario), node in itertools.product(SCENARIOS.items(), 'ab'):
        minutes = [HEALTHY | {'up{}': 1}] * (NOW + 1)
        for affected, first, last, what in scenario:
            if affected == node:
                minutes[first : last + 1] = [
                    {'up{}': 0} if what is None else HEALTHY | what | {'up{}': 1}
                ] * (last + 1 - first)
        for series in sorted({s for m in minutes for s in m}):
            yield {
                'series': series.replace('{', f'{{job="{job}",instance="{node}",'),
                'values': ' '.join(
                    'stale' if m.get(series) is None else str(m[series]) for m in minutes
                ),
            }


def scenario_rule_test(board):
    """Returns input for `promtool test rules` that checks the panels' values at the end of each
    scenario.
    """
    queries = {
        (p['title'], t['refId']): t['expr'] for p in board['panels'] for t in p.get('targets', [])
    }
    tests = []

    def expect(expr, job, samples):
        tests.append(
            {
                'expr': expr.replace('$cluster', job).replace('$__range', f'{NOW}m'),
                'eval_time': f'{NOW}m',
                'exp_samples': [
                    {'labels': f'{{{labels}}}', 'value': v}
                    for labels, v in samples.items()
                    if v is not None
                ],
            }
        )

    def expect_both(column, title, values, label=False):
        """Checks a value both in the table of all clusters and in each cluster's tile. `values`
        maps scenarios to expected values. The default is 0, and None means no result.
        """
        values = dict.fromkeys(SCENARIOS, 0) | values
        expect(
            queries['Clusters, worst first', column],
            '',
            {f'job="{job}"': v for job, v in values.items()},
        )
        for job, v in values.items():
            expect(queries[title, 'A'], job, {f'job="{job}"' if label else '': v})

    states = dict.fromkeys(SCENARIOS, 0) | {'down': 3, 'silent': 4, 'no-agents': 4}
    expect_both('A', 'State', states, label=True)
    for t in next(p for p in board['panels'] if p['title'] == 'Clusters by state')['targets']:
        expect(
            t['expr'],
            '',
            {'': sum(str(state) == t['legendFormat'] for state in states.values()) or None},
        )
    expect_both(
        'B',
        'Groups that should run and serve nobody',
        {'down': 1, 'silent': None, 'no-agents': None},
    )
    expect_both('D', 'Failovers in the time shown', {'one-failover': 1, 'there-and-back': 2})
    for job, nodes, problem in (
        ('recovered', '', ''),
        ('silent', 'ab', 'Prometheus cannot read its metrics'),
        ('no-agents', 'ab', 'holdfastd does not answer'),
        ('cut-off', 'a', 'it has no quorum'),
    ):
        expect(
            f'group by (node, problem) ({queries["Problems now", "A"]})',
            job,
            {f'node="{n}",problem="{problem}"': 1 for n in nodes},
        )
    return json.dumps(
        {
            'tests': [
                {
                    'interval': '1m',
                    'input_series': list(scenario_series()),
                    'promql_expr_test': tests,
                }
            ]
        }
    )


def sample_rule_test(questions):
    """Returns input for `promtool test rules` with one cluster of two nodes that report identical
    metrics.
    """
    used = {name for expr in questions for name in re.findall(r'holdfast_\w+', expr)}
    lines = [
        'rule_files: []',
        'evaluation_interval: 15s',
        'tests:',
        '  - interval: 15s',
        '    input_series:',
    ]
    for row in read('tests/golden/rest/status.metrics').splitlines():
        series, _, value = row.rpartition(' ')
        name, _, labels = series.partition('{')
        for node in ('n1', 'n2') if name in used else ():
            own = f'job="c",instance="{node}"' + (f',{labels[:-1]}' if labels else '')
            lines += [
                f"      - series: '{name}{{{own}}}'",
                f"        values: '{value}+0x{MINUTES * 4}'",
            ]
    lines.append('    promql_expr_test:')
    for expr in questions:
        for word, value in (('$cluster', 'c'), ('$__range', '6h'), ('$__rate_interval', '1m')):
            expr = expr.replace(word, value)
        some = f'count({expr}) >= bool 1' + (
            ' or vector(1)' if re.search(MAY_BE_EMPTY, expr) else ''
        )
        lines += [
            f"      - expr: '{some}'",
            f'        eval_time: {MINUTES}m',
            "        exp_samples: [{labels: '{}', value: 1}]",
        ]
    return '\n'.join(lines) + '\n'


@pytest.fixture(scope='module')
def board():
    return json.loads(read('packaging/prometheus/holdfast.dashboard.json'))


@pytest.fixture(scope='module')
def questions(board):
    """Returns all PromQL expressions of the dashboard."""
    found = [t['expr'] for p in board['panels'] for t in p.get('targets', [])]
    return found + [a['target']['expr'] for a in board['annotations']['list']]


@pytest.fixture
def promtool(tmp_path):
    """Returns a function that passes a text to `promtool test rules` and expects success."""
    if not os.path.exists(PROMTOOL):
        pytest.skip('promtool is missing; packaging/install-deps installs it')

    def run(text):
        (tmp_path / 'test.yml').write_text(text, encoding='utf-8')
        done = subprocess.run(
            [PROMTOOL, 'test', 'rules', tmp_path / 'test.yml'],
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr

    return run


def test_metrics_exist_and_panels_do_not_overlap(board, questions):
    assert questions
    assert not list(find_dashboard_errors(board, questions))


def test_panels_do_not_mislead(board):
    assert not list(find_misleading(board))


def test_queries_have_results_for_a_real_node(questions, promtool):
    promtool(sample_rule_test(questions))


def test_panels_show_the_current_state(board, promtool):
    promtool(scenario_rule_test(board))
