# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests how `holdfast observe` interprets the output of crm_mon."""
import types

import pytest

from holdfast_import import crmmon, prediction, xmltree

UP, DOWN = 'online="true" expected_up="true"', 'online="false" expected_up="true"'
LEAVES, STANDBY = (
    'online="true" shutdown="true" expected_up="false"',
    'online="true" standby="true" expected_up="true"',
)
FAILED = (
    '<failure op_key="db_monitor_10000" node="a" call="7" task="monitor" exitstatus="not running" '
    'exitcode="7" interval="10000"/>'
)
BROKEN = (
    '<failure op_key="db_start_0" node="b" call="9" task="start" exitstatus="not installed" '
    'exitcode="5" interval="0"/>'
)

# Each case: description, successive crm_mon outputs, and the expected owner changes. An output is
# (node that runs the group, state of node a, failures, target role). A change is (from, to, reason,
# simulation query).
SCENARIOS = [
    ('always one', [('a', UP), ('a', UP)], []),
    ('never started', [('', UP), ('', UP)], []),
    (
        'its node fails',
        [('a', UP), ('a', DOWN), ('', DOWN), ('b', DOWN)],
        [('a', 'b', 'a was lost', 'down=a')],
    ),
    (
        'its node is stopped',
        [('a', UP), ('', LEAVES), ('b', DOWN)],
        [('a', 'b', 'Pacemaker was stopped on a', 'leave=a')],
    ),
    ('standby', [('a', UP), ('b', STANDBY)], [('a', 'b', 'a is on standby', 'leave=a')]),
    (
        'it fails',
        [('a', UP), ('', UP, FAILED), ('a', UP, FAILED)],
        [('a', 'a', 'db failed on a: not running', 'restart')],
    ),
    (
        'it fails between two answers',
        [('a', UP), ('a', UP, FAILED), ('a', UP, FAILED)],
        [('a', 'a', 'db failed on a: not running', 'restart')],
    ),
    (
        'an old failure',
        [('a', UP, FAILED), ('b', UP, FAILED)],
        [('a', 'b', 'moved by a command or a rule', 'move=db')],
    ),
    (
        'moved',
        [('a', UP), ('', UP), ('b', UP)],
        [('a', 'b', 'moved by a command or a rule', 'move=db')],
    ),
    (
        'stopped',
        [('a', UP), ('', UP, '', 'target_role="Stopped"')],
        [('a', None, 'stopped by a command', None)],
    ),
]


def crm_mon_output(where, node, failures='', role=''):
    places = ''.join(f'<node name="{name}"/>' for name in where)
    return xmltree.parse_xml(
        f'''<r><nodes><node name="a" {node}/><node name="b" {UP}/></nodes><resources>\
<resource id="db"
        role="{'Started' if where else 'Stopped'}" {role}>{places}</resource></resources>\
<failures>{failures}</failures></r>'''.encode()
    )


def groups(operations=''):
    made = types.SimpleNamespace(
        at=xmltree.parse_xml(f'<primitive id="db">{operations}</primitive>'.encode())
    )
    group = types.SimpleNamespace(
        made={'name': 'db'}, units=[types.SimpleNamespace(at=None, resources=[made])]
    )
    return crmmon.PacemakerTracker(
        types.SimpleNamespace(names=None, groups=[group]), lambda _: lambda *_: None
    )


def detect_owner_changes(answers):
    followed = groups()
    for at, one in enumerate(answers):
        followed.poll.said.put((at, crm_mon_output(*one)))
        followed.process_events()
    followed.finish(len(answers))
    one = followed.followed[0]
    return [
        (before, after, reason.text, reason.ask)
        for (_, _, before, after), reason in zip(one.owners.changes, one.reasons)
    ]


@pytest.mark.parametrize(
    'answers, changes', [pytest.param(*row, id=name) for name, *row in SCENARIOS]
)
def test_owner_changes(answers, changes):
    assert detect_owner_changes(answers) == changes


def test_resource_problems_are_reported():
    """A resource without a recurring monitor, or one that cannot run on a node, is reported."""
    found = []
    for operations in (
        '',
        '<op name="monitor" interval="0"/>',
        '<op name="monitor" interval="0s"/>',
        '<op name="monitor" interval="10s"/>',
    ):
        followed = groups(operations)
        found.append(list(followed.problems()))
    followed.poll.said.put((0, crm_mon_output('a', UP, BROKEN)))
    followed.process_events()
    assert found == [['db'], ['db'], ['db'], []]
    assert list(followed.problems().values()) == ['cannot run on b: not installed']


def test_prediction_texts():
    words = [
        prediction.describe_prediction(
            types.SimpleNamespace(made={'resources': [{'type': kind}]}), found, 'a'
        )
        for kind, found in (
            ('fip', ('b', 0.4)),
            ('ocf', ('b', 0.4)),
            ('fip', ('a', 0)),
            ('fip', (None, None)),
            ('fip', None),
        )
    ]
    assert words == [
        'would run on b after 400 ms',
        'would run on b after 400 ms plus the time to stop and start its services',
        'would stay on a',
        'would stay down until an administrator intervenes',
        None,
    ]
