# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that the oracles of the random-fault run detect violations, using synthetic logs and a
virtual clock.
"""
import types

import pytest

import lib
from soak_faults import Fault, Plan
from soak_oracles import PROBE_PERIOD_US, SECOND, Oracles
from soak_rigs import RIGS
from soak_rounds import rig_name


class OracleFixture:
    def __init__(self, path):
        self.time, self.level, self.conflicts = 10 * SECOND, 'healthy', []
        self.path = path
        path.touch()
        watch = lib.Watch(path)
        watch.now = lambda: self.time
        rig = types.SimpleNamespace(
            names=['n1', 'n2'],
            detection_ms=240,
            service_conflicts=lambda: self.conflicts,
            running_since={'n1': 0, 'n2': 0},
            quick_status=lambda node: {'verdict': {'level': self.level}},
        )
        self.oracles = Oracles(rig, watch)

    def run(self, seconds, *replies):
        """Advances the clock and logs `replies` in each probe period: 'n1' is a reply to the
        client, and '=n1' a reply to the observer.
        """
        with open(self.path, 'a', encoding='ascii') as log:
            for _ in range(round(seconds * SECOND / PROBE_PERIOD_US)):
                self.time += PROBE_PERIOD_US
                log.writelines(f'{self.time} {text}\n' for text in (*replies, '#0'))

    def status_violations(self, *replies):
        self.oracles.check_status(lambda condition: self.run(0.06, *replies) or condition())
        return list(self.oracles.violations)

    def owner_violations(self, repaired=0):
        self.oracles.check_owners(repaired)
        return list(self.oracles.violations)


@pytest.fixture
def world(tmp_path):
    world = OracleFixture(tmp_path / 'watch')
    world.run(2, 'n1', '=n1')
    return world


def test_handover_is_not_an_overlap(world):
    world.run(1, 'n2', '=n2')
    assert world.owner_violations() == []
    world.run(0.02, '=n1', '=n2')
    world.conflicts.append('n1')
    assert world.owner_violations() == ['two-owners', 'two-services']


def test_split_brain_is_tolerated_for_limited_time(world):
    world.oracles.allow_split_brain()
    world.run(3, '=n1', '=n2')
    repaired = world.time
    world.run(0.9, '=n1', '=n2')
    assert world.owner_violations(repaired) == []
    world.run(0.2, '=n1', '=n2')
    assert world.owner_violations(repaired) == ['two-owners']


def test_detects_healthy_status_during_outage(world):
    world.run(1.2, '=n1')
    assert world.status_violations() == []
    world.run(0.1, '=n1')
    world.level = 'down'
    assert world.status_violations() == []
    world.level = 'healthy'
    assert world.status_violations() == ['healthy-unanswered']


def test_tolerates_recovery_during_status_query(world):
    world.run(2)
    assert world.status_violations('n1') == []


def test_detects_healthy_status_while_degraded(world):
    with world.oracles.exposed('a repaired fault', 1):
        pass
    with world.oracles.exposed('a fault', 3):
        world.run(2.9, 'n1')
        assert world.status_violations('n1') == []
        world.run(0.2, 'n1')
        assert world.status_violations('n1') == ['healthy-exposed']


def test_detects_false_failover(world):
    world.oracles.check_undisturbed('n1')
    assert not world.oracles.violations
    world.run(0.1, 'n2', '=n2')
    world.oracles.check_undisturbed('n1')
    assert list(world.oracles.violations) == ['needless-outage']


def test_plans_are_reproducible_and_use_all_faults():
    def plans():
        return [Plan(seed, RIGS[rig_name(seed)]) for seed in range(500)]

    assert list(map(str, plans())) == list(map(str, plans()))
    used = {type(step.fault) for plan in plans() for step in plan.steps}
    assert used == set(Fault.__subclasses__())
