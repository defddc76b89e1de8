# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a sequence of steps on a new cluster, and shortens a sequence that fails."""
import collections
import contextlib
import dataclasses
import io
import random
import subprocess
import time
import traceback

import admin_health  # noqa: F401 (registers its actions)
import admin_changes  # noqa: F401 (registers its actions)
import admin_disturbances  # noqa: F401 (registers its actions)
import admin_failures  # noqa: F401 (registers its actions)
import admin_rules  # noqa: F401 (registers its actions)
import admin_voters  # noqa: F401 (registers its actions)
import lib
from admin_alerts import Alerts
from admin_downtime import Downtime
from admin_oracles import Ledger, Violation
from admin_predictions import Predictions
from admin_redundancy import Redundancy
from admin_rigs import RIGS
from admin_session import Session
from admin_steps import Generator, Step

RIG_CYCLE = 'watchdog fenced three fenced pair isolated trio parking manual'.split()
ALERT_CHECK_STEPS = 50  # A node's event history lasts for about 100 faults.


@dataclasses.dataclass
class Result:
    steps: list = dataclasses.field(default_factory=list)  # includes the step that has failed
    violation: Violation = None
    counts: collections.Counter = None


def choose_kinds(seed, rig):
    """Returns the kinds of resources for a run. They vary, so that a defect of one kind does not
    end every run before it reaches the others."""
    if not RIGS[rig].has_services:
        return []
    chance = random.Random(f'kinds {seed}')
    kinds = [kind for kind in ('service', 'exec', 'ocf') if chance.random() < 0.7] or ['exec']
    if RIGS[rig].has_outside:  # Only a unit with a main process can be isolated.
        return kinds
    return kinds + chance.choice([[], [], [], ['target'], ['loose-target'], ['timer']])


def random_steps(seed, count, without=(), only=()):
    def steps(session):
        generator = Generator(seed, without, only)
        for _ in range(count - 1):
            yield generator.next_step(session)
        yield Step('restore', {})

    return steps


def given_steps(sequence):
    """Skips the steps whose preconditions do not hold, so that any subsequence can be run."""
    return lambda session: (step for step in sequence if step.applies(session))


def run_steps(rig, steps, logs=None, show=lambda text: None):
    """Runs `steps(session)` on the rig, which it creates and removes. Saves the logs if asked."""
    session = Session(rig, Ledger(rig.ledger_path, rig.resources, rig.has_outside))
    result = Result(counts=session.counts)
    try:
        rig.create()
        session.settle()
        session.alerts, downtime = Alerts(session), Downtime(session)
        session.predictions, session.redundancy = Predictions(session), Redundancy(session)
        for step in steps(session):
            result.steps.append(step)
            session.note(f'---- step {len(result.steps)}: {step}')
            start = time.monotonic()
            step.run(session)
            session.redundancy.check()
            session.predictions.compare()
            is_at_rest = not (session.notes.outage or session.notes.settings or session.edit)
            if len(result.steps) % ALERT_CHECK_STEPS == 0 and is_at_rest:
                session.alerts.check()
                downtime.check()
            show(f'{len(result.steps):4} {time.monotonic() - start:4.1f}s {step}')
        session.check_crashes()
        session.alerts.check()
        downtime.check()
    except Violation as violation:
        result.violation = violation
    except (AssertionError, OSError, subprocess.SubprocessError):
        result.violation = Violation('error', traceback.format_exc(limit=-3))
    finally:
        try:
            if logs:
                session.note(f'---- {result.violation or "the end"}')
                for node in rig.agents if result.violation else ():
                    session.note(f'{node}: {(rig.status(node) or {}).get("verdict")}')
                session.save_logs(logs)
        finally:
            result.violation = close_rig(rig) or result.violation
    return result


def close_rig(rig):
    """Returns the violation for a crash, which is the likely cause of any other violation."""
    try:
        with contextlib.redirect_stdout(io.StringIO()):
            rig.close()
    except lib.SafetyViolation as error:
        return Violation('crash', error)
    return None


def shorten(steps, fails, has_time):
    """Returns a subsequence that still fails. `fails(steps)` returns the steps that it ran up to
    the same violation, or None.

    Every attempt needs a new cluster, and the cause is mostly recent. The search therefore tries
    ever longer tails first, and then removes ever smaller blocks of steps.
    """
    length = 1
    while length < len(steps) and has_time():
        steps = fails(steps[-length:]) or steps
        length *= 2
    size = len(steps) // 2
    while size:
        start = 0
        while start + size < len(steps) and has_time():
            shorter = fails(steps[:start] + steps[start + size :])
            steps, start = (shorter, start) if shorter else (steps, start + size)
        size //= 2
    return steps


def build_commit(commit):
    """Builds a commit below the build directory, and returns its source tree."""
    name = lib.sh('git', '-C', lib.TOP, 'rev-parse', '--short', commit).stdout.strip()
    tree = f'{lib.BUILD}/soak-admin/tree-{name}'
    script = '[ -d "$2" ] || git clone -qsn "$0" "$2"; cd "$2"; git checkout -q "$1"; make -sj2'
    subprocess.run(['sh', '-ec', script, lib.TOP, name, tree], check=True)
    return tree
