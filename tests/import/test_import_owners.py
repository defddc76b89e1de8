# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests how `holdfast observe` derives an address's owner from the hosts that answer for it."""
import pytest

from holdfast_import.owners import OwnershipTracker

# A scenario is a list of steps, with times in tenths of a second:
#   a5   host a answers at time 5         ?9   this node's link fails at time 9
#   a-   host a is gone                   !9   the observation ends at time 9
# It is followed by the expected owner changes (old, new, start of the gap, duration)
# and the periods with two owners (start, duration).
SCENARIOS = [
    ('always one', 'a0 a1 a2 !3', [], []),
    ('it fails, another one takes over', 'a0 a1 a- b6 !9', [('a', 'b', 1, 5)], []),
    (
        'the other one is heard before the silence counts',
        'a0 a1 b3 a- b4 !9',
        [('a', 'b', 1, 2)],
        [],
    ),
    ('handed over without a gap', 'a0 a1 b1 a- !9', [('a', 'b', 1, 0)], []),
    ('it returns', 'a0 a1 a- a7 !9', [('a', 'a', 1, 6)], []),
    ('nobody until the end', 'a0 a1 a- !9', [('a', None, 1, 8)], []),
    ('two, then the first', 'a0 b2 a4 b5 a6 b- a7 !9', [], [(2, 3)]),
    ('two, then the second', 'a0 b2 a4 b5 a- !9', [('a', 'b', 4, 0)], [(2, 2)]),
    ('two until the end', 'a0 b2 a4 b5 !9', [], [(2, 7)]),
    ('what happens without a link does not count', 'a0 a1 ?2 b8 !9', [], []),
    ('a link that fails while nobody has it', 'a0 a1 a- ?4 b8 !9', [('a', None, 1, 3)], []),
]


def replay_scenario(story):
    owners = OwnershipTracker('10.0.0.1', lambda at, text, *machines: text.format(*machines))
    for host, at in (step for step in story.split()):
        if at == '-':
            owners.record_gone(host)
        elif host in '?!':
            (owners.finish if host == '!' else owners.reset_observation)(int(at) / 10)
        else:
            owners.record_seen(host, int(at) / 10)
    return (
        [
            (before, after, round(at * 10), round(seconds * 10))
            for at, seconds, before, after in owners.changes
        ],
        [(round(at * 10), round(seconds * 10)) for at, seconds, *_ in owners.both],
    )


@pytest.mark.parametrize(
    'story, changes, overlaps', [pytest.param(*row, id=name) for name, *row in SCENARIOS]
)
def test_owner_changes_and_overlaps(story, changes, overlaps):
    assert replay_scenario(story) == (changes, overlaps)
