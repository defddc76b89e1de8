# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that this build keeps the promise in docs/compatibility.md."""
import re
from pathlib import Path

import pytest

import interfaces
import snapshot
from harness import TOP


@pytest.mark.parametrize('name', ['config', 'commands', 'exit-codes', 'events'])
def test_table(name):
    snapshot.compare(name, interfaces.table(name))


def test_varlink():
    snapshot.compare('varlink', interfaces.varlink())


def test_metrics():
    facts = set(interfaces.metrics())
    declared = re.findall(r'METRIC\("(\w+)"', Path(TOP, 'include/schema/status.h').read_text())
    missing = {f'holdfast_{name}' for name in declared} - set(map(snapshot.subject, facts))
    assert declared and not missing, 'the generated status must produce every metric'
    snapshot.compare('metrics', facts)


def test_problem_codes():
    snapshot.compare('problems', (f'{c}: about a {t}' for c, t, _ in interfaces.problem_codes()))


def test_problem_codes_are_documented():
    text = Path(TOP, 'docs/problems.md').read_text()
    rows = re.findall(r'(?m)^\| `(\S+)` \| (\w+) \| (\S+) \| \S', text)
    assert sorted(rows) == sorted(interfaces.problem_codes())


def test_alert_rules_use_existing_codes():
    text = Path(TOP, 'packaging/prometheus/holdfast.rules.yml').read_text()
    used = set('|'.join(re.findall(r'code[=!~]+"(.*?)"', text)).split('|'))
    assert used <= {code for code, *_ in interfaces.problem_codes()}


def test_rest():
    snapshot.compare('rest', interfaces.rest())


def test_formats():
    snapshot.compare('formats', interfaces.formats())


OLD = {'a: exists', 'a: requires b', 'a.b: default 1', 'a.b: minimum 2', 'a.b: maximum 10'}


@pytest.mark.parametrize(
    'removed, added, is_compatible',
    [
        (None, 'a.c: exists', True),
        (None, 'other: requires c', True),
        ('a: requires b', None, True),
        ('a.b: maximum 10', 'a.b: maximum 11', True),
        ('a.b: minimum 2', 'a.b: minimum 1', True),
        ('a: exists', None, False),
        (None, 'a: requires c', False),
        (None, 'a: maximum 3', False),
        ('a.b: default 1', 'a.b: default 2', False),
        ('a.b: maximum 10', 'a.b: maximum 9', False),
        ('a.b: minimum 2', 'a.b: minimum 3', False),
    ],
)
def test_comparison_rules(removed, added, is_compatible):
    new = (OLD | {added}) - {removed, None}
    assert (not snapshot.incompatibilities(OLD, new)) == is_compatible
