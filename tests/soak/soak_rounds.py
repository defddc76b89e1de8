# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs rounds on a cluster: place the group, inject the faults, repair them, await recovery."""
import concurrent.futures
import contextlib
import dataclasses
import glob
import json
import os
import shutil
import time
import traceback

import lib
from soak_faults import Plan
from soak_oracles import PROBE_PERIOD_US, Oracles
from soak_rigs import RIGS

BATCH = 5  # number of consecutive seeds that share a cluster
ROTATION = [
    'usual',
    'fenced',
    'pair',
    'usual',
    'pair-cable',
    'trio',
    'usual',
    'fenced',
    'pair',
    'usual',
    'fenced',
    'pair-many',
]
TICK = 0.1
# The service must be back within this many seconds after the repair. The limit allows for
# startup_wait and one fencing retry.
SERVICE_LIMIT = 30
HEALTHY_LIMIT = 90
OPERATOR_DELAY = 4  # seconds for automatic recovery before the operator intervenes


@dataclasses.dataclass
class Result:
    seed: int
    rig: str
    plan: str = ''
    faults: list = dataclasses.field(default_factory=list)
    history: list = dataclasses.field(default_factory=list)  # earlier seeds on the same cluster
    violations: dict = dataclasses.field(default_factory=dict)
    seconds: float = 0
    status_checks: int = 0
    moved: bool = False
    logs: str = None


def rig_name(seed):
    return ROTATION[seed // BATCH % len(ROTATION)]


def wait_briefly(condition):
    for _ in range(20):
        if condition():
            return True
        time.sleep(0.02)
    return False


class Round:
    def __init__(self, rig, plan):
        self.rig, self.plan = rig, plan
        self.oracles = None
        self.advice_taken = set()

    def statuses(self):
        return {node: self.rig.quick_status(node) for node in self.rig.daemons}

    def unhealthy_reasons(self, statuses):
        """Returns the reasons why nodes do not report "healthy"."""
        return [
            f'{node}: ' + ('; '.join(status['verdict']['reasons']) if status else 'no status')
            for node, status in statuses.items()
            if not status or status['verdict']['level'] != 'healthy'
        ]

    def prepare(self):
        """Brings the cluster into a healthy state before the round. Otherwise the checks of the
        status would prove nothing.
        """
        rig, owner, watch = self.rig, self.plan.owner, self.rig.watch
        self.oracles = Oracles(rig, watch)

        def wait(what, condition):
            try:
                rig.wait(what, lambda: condition() and not self.unhealthy_reasons(self.statuses()))
            except lib.Failure as failure:
                raise lib.Failure(f'{failure}: {self.unhealthy_reasons(self.statuses())}') from None

        wait('a healthy cluster', self.oracles.is_served)
        # The move command also resets the count for failover_limit.
        self.oracles.note(rig.command(owner, 'group', 'move', 'main', owner, '--wait', timeout=30))
        wait(
            f'{owner} to serve',
            lambda: self.oracles.is_served()
            and watch.answering_nodes(watch.now() - 300000, watch.now()) == [owner],
        )
        self.oracles = Oracles(rig, watch)

    def run_step(self, step):
        time.sleep(step.start)
        self.oracles.note(f'begin {step.fault}')
        with contextlib.contextmanager(step.fault.active)(self.rig, self.oracles):
            time.sleep(step.duration)
        self.oracles.note(f'end {step.fault}')

    def inject(self):
        with concurrent.futures.ThreadPoolExecutor(len(self.plan.steps)) as pool:
            steps = [pool.submit(self.run_step, step) for step in self.plan.steps]
            while concurrent.futures.wait(steps, TICK).not_done:
                self.oracles.check_status(wait_briefly)
            for step in steps:
                step.result()

    def act_as_operator(self, statuses):
        """Performs the actions that by design require an administrator. None of these actions makes
        an automatic recovery faster.
        """
        for node, status in statuses.items():
            if not self.rig.has_power(node):
                self.oracles.note(f'the operator switches {node} on')
                self.rig.restore_power(node)
            for reason in status['verdict']['reasons'] if status else ():
                # The status reasons for a quarantine and for failover_limit end with a suggested
                # command, as in "... To admit it now: holdfast node start n1".
                advice = reason.partition(' holdfast ')[2].split()
                is_limit = 'dropped out repeatedly' in reason or 'failover_limit' in reason
                if is_limit and advice[1:2] == ['start'] and reason not in self.advice_taken:
                    self.advice_taken.add(reason)
                    self.oracles.note(
                        f'the operator follows the advice of {node}: {reason}: '
                        + self.rig.command(node, *advice)
                    )

    def recover(self):
        oracles, start, was_served, noted = self.oracles, time.monotonic(), False, None
        while not oracles.violations:
            elapsed = time.monotonic() - start
            oracles.check_status(wait_briefly)
            oracles.check_crashes()
            is_served = oracles.is_served()
            was_served |= is_served
            if is_served or elapsed > OPERATOR_DELAY:
                statuses = self.statuses()
                complaints = self.unhealthy_reasons(statuses)
                if is_served and not complaints:
                    return
                if elapsed > OPERATOR_DELAY:
                    if complaints != noted:
                        oracles.note(f'status: {complaints}')
                    noted = complaints
                    self.act_as_operator(statuses)
                if not is_served and elapsed > (HEALTHY_LIMIT if was_served else SERVICE_LIMIT):
                    oracles.record_violation(
                        'no-recovery', f'no service after {elapsed:.0f} s: ' f'{complaints}'
                    )
                elif elapsed > HEALTHY_LIMIT:
                    oracles.record_violation(
                        'no-recovery', f'not healthy after {elapsed:.0f} s: ' f'{complaints}'
                    )
            time.sleep(TICK if elapsed < OPERATOR_DELAY else 3 * TICK)

    def run(self):
        self.prepare()
        self.inject()
        repaired = self.rig.watch.now()
        self.oracles.check_owners(repaired)
        self.recover()
        self.oracles.check_owners(repaired)
        if self.plan.spares_owner():
            self.oracles.check_undisturbed(self.plan.owner)

    def save_logs(self, directory):
        shutil.rmtree(directory, ignore_errors=True)
        os.makedirs(directory)
        for path in glob.glob(f'{self.rig.dir}/*.log') + glob.glob(f'{self.rig.dir}/*.power'):
            shutil.copy(path, directory)
        shutil.copy(f'{self.rig.dir}/n1/conf', f'{directory}/holdfast.conf')
        with open(f'{directory}/status.json', 'w', encoding='utf-8') as file:
            json.dump(self.statuses(), file, indent=1)
        self.oracles.record_reply_periods()
        wall_offset = time.time_ns() // 1000 - self.rig.watch.now()
        for node in self.rig.daemons:
            with contextlib.suppress(Exception):  # the daemon may be dead or hung
                events = lib.sh(
                    f'{lib.BIN}/holdfast',
                    '--socket',
                    self.rig.socket(node),
                    'events',
                    '--json',
                    '-n',
                    '1000',
                    timeout=5,
                ).stdout
                for event in json.loads(events)['events']:
                    at = event['wall_us'] - wall_offset
                    if at >= self.oracles.start and event['origin'] == node:
                        self.oracles.note(f'    {node} {event["name"]}: {event["message"]}', at)
        with open(f'{directory}/timeline', 'w', encoding='utf-8') as file:
            lines = sorted(self.oracles.timeline, key=lambda line: float(line.split()[0]))
            print(self.plan, *lines, sep='\n', file=file)


def start_rig(name):
    os.environ['PROBE_PERIOD_US'] = str(PROBE_PERIOD_US)
    rig = RIGS[name]()
    rig.up().start_watch()
    return rig


def run_rounds(seeds, name, logs, keep_all=False):
    """Yields a Result for each seed. The rounds share a cluster until one has a violation."""
    rig, history = None, []
    try:
        for number, seed in enumerate(seeds, 1):
            plan, start = Plan(seed, RIGS[name]), time.monotonic()
            result = Result(
                seed,
                name,
                str(plan),
                history=history,
                faults=[type(step.fault).__name__ for step in plan.steps],
            )
            current = None
            try:
                rig = rig or start_rig(name)
                current = Round(rig, plan)
                current.run()
                result.moved = rig.watch.answering_nodes(
                    current.oracles.start, rig.watch.now()
                ) != [plan.owner]
            except Exception:
                result.violations['error'] = traceback.format_exc()
            if current:
                result.violations.update(current.oracles.violations)
                result.status_checks = current.oracles.status_checks
                if result.violations or keep_all:
                    result.logs = f'{logs}/{name}-{seed}'
                    current.save_logs(result.logs)
            history = history + [seed]
            # Discard the cluster, because its record of quarantined nodes would make the following
            # rounds less effective.
            if result.violations or current.advice_taken or number == len(seeds):
                try:
                    lib.close_clusters()
                except lib.SafetyViolation as error:
                    result.violations.setdefault('crash', str(error))
                rig, history = None, []
            result.seconds = time.monotonic() - start
            yield result
    finally:
        lib.close_clusters()
