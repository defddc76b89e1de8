# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks the schedule and the oracles of tests/lab/soak-volume for the README's cluster."""
import pytest

from volume_disturbances import ALL_TIMERS, FAULTS, Instance, Outcome, ReadmeCluster, judge

TIMERS = {'interval': 0.1, 'lease': 1.2, 'failover': 4, 'park_timeout': 60}
RESTARTED = {'after': Instance('vm1', 'second'), 'connection_kept': False}
MOVED = {'after': Instance('vm2', 'second'), 'connection_kept': False, 'servers': ['vm1', 'vm2']}
UNSYNCED_LOST = {'lost': {'synced': 0, 'unsynced': 7}}


@pytest.mark.parametrize(
    'fault, lasted, changes, violated',
    (
        ('outage', 5, {}, ''),
        ('outage', 63, RESTARTED, 'needless-restart'),
        ('heartbeats', 57, RESTARTED, 'needless-restart'),
        ('heartbeats', 59, RESTARTED, ''),
        ('pause', 3.8, MOVED, 'needless-restart'),
        ('pause', 3.9, MOVED | UNSYNCED_LOST, ''),
        ('pause2', 60, MOVED, 'needless-restart'),
        ('pause', 5, RESTARTED | UNSYNCED_LOST, 'lost-unsynced'),
        ('heartbeats', 63, MOVED | UNSYNCED_LOST, 'lost-unsynced'),
        ('move', 9, MOVED | UNSYNCED_LOST, 'lost-unsynced'),
        ('power', 9, MOVED | {'lost': {'synced': 1, 'unsynced': 1}}, 'lost-commit'),
        ('outage', 5, {'connection_kept': False}, 'disconnected'),
        ('cut', 5, MOVED | {'servers': ['vm1', 'vm2', 'vm1', 'vm2']}, 'two-owners'),
        ('heartbeats', 5, {'last_reply': 2}, 'no-lease'),
        ('outage', 1, {'outage': 12}, 'slow'),
        ('cut', 5, MOVED | {'outage': 96}, 'slow'),
    ),
)
def test_oracles(fault, lasted, changes, violated):
    undisturbed = {
        'before': Instance('vm1', 'first'),
        'after': Instance('vm1', 'first'),
        'servers': ['vm1'],
        'outage': lasted,
        'last_reply': 0,
        'connection_kept': True,
        'lost': {'synced': 0, 'unsynced': 0},
        'resumed': True,
    }
    seen = Outcome(lasted, **undisturbed | changes)
    assert list(judge(FAULTS[fault], seen, TIMERS)) == violated.split()


def test_sixty_faults_cover_every_timer():
    steps = ReadmeCluster.schedule(1, 60)
    assert len(steps) == sum(len(fault.timers) for fault in FAULTS.values())
    assert all(map(ReadmeCluster.is_step, steps))
    for name in 'outage', 'pause':
        assert {s[:-5] for s in steps} >= {f'{name}:{timer}' for timer in ALL_TIMERS}
    assert ReadmeCluster.schedule(1, 20) == steps[:20]
