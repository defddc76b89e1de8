# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulator campaigns and the mutants that they must catch. See README.md."""
import collections
import os
import shlex

import pytest

from harness import BIN, BUILD, TOP
from harness.process import run_idle

pytestmark = pytest.mark.compute

SIMULATOR = os.path.relpath(os.path.join(BIN, 'holdfast-sim'), TOP)
MUTANTS = 'tests/sim/mutants'

# A campaign runs `runs` consecutive seeds, unless the environment variable named by `variable`
# gives another number. `make check` runs the first `quick` seeds. The others are split into tests
# of `chunk` seeds each.
Campaign = collections.namedtuple('Campaign', 'options variable runs quick chunk')
CAMPAIGNS = {
    'mixed': Campaign('', 'RUNS', 8000, 80, 1000),
    'kernel': Campaign('--kernel', 'KERNEL_RUNS', 1500, 50, 750),
    'offload': Campaign('--offload', 'OFFLOAD_RUNS', 1500, 25, 750),
    'offload-kernel': Campaign('--offload --kernel', 'OFFLOAD_RUNS', 1500, 25, 750),
    'cuts': Campaign('--cuts', 'CUTS_RUNS', 1500, 100, 750),
    'two': Campaign('--two', 'TWO_RUNS', 4000, 448, 2000),
    'disk': Campaign('--disk', 'DISK_RUNS', 2000, 320, 1000),
    'disk-reach': Campaign('--disk --reach', 'DISK_RUNS', 2000, 40, 1000),
    'volumes': Campaign('--volumes', 'VOLUME_RUNS', 3000, 60, 1000),
    'hung-disks': Campaign('--volumes --isolated', 'ISOLATED_RUNS', 1000, 10, 500),
    'databases': Campaign('--databases', 'DATABASE_RUNS', 1000, 30, 500),
    'sites': Campaign('--sites', 'SITES_RUNS', 500, 8, 250),
    'enabled': Campaign('--enabled', 'ENABLED_RUNS', 1000, 20, 1000),
    'by-hand': Campaign('--by-hand', 'ENABLED_RUNS', 1000, 20, 1000),
    'handover': Campaign('--handover', 'ENABLED_RUNS', 1000, 20, 1000),
    'handover-disk': Campaign('--handover --disk', 'ENABLED_RUNS', 1000, 10, 1000),
    'failing': Campaign('--failing', 'FAILING_RUNS', 1000, 20, 500),
    'every-step': Campaign('--every-step', 'EVERY_STEP_RUNS', 100, 2, 100),
    'isolated': Campaign('--isolated', 'ISOLATED_RUNS', 1000, 40, 1000),
    'parking': Campaign('--parking', 'PARKING_RUNS', 2000, 40, 1000),
    'parking-fence': Campaign('--parking --fence', 'PARKING_RUNS', 2000, 20, 1000),
    'parking-kernel': Campaign('--parking --kernel', 'PARKING_RUNS', 2000, 20, 1000),
    'parking-volumes': Campaign('--parking --volumes', 'PARKING_RUNS', 2000, 20, 500),
    'parking-two': Campaign('--parking --two', 'PARKING_RUNS', 2000, 40, 1000),
    'parking-disk': Campaign('--parking --disk', 'PARKING_RUNS', 2000, 40, 1000),
    'parking-databases': Campaign('--parking --databases', 'DATABASE_RUNS', 1000, 10, 500),
    'parking-clones': Campaign('--parking --clones', 'CLONE_RUNS', 1000, 10, 500),
    'far-witness': Campaign('--far-witness', 'WITNESS_RUNS', 1000, 20, 500),
    'far-parking': Campaign('--far-witness --parking --kernel', 'WITNESS_RUNS', 1000, 10, 500),
    'keyless': Campaign('--keyless', 'WITNESS_RUNS', 2000, 20, 1000),
    'keyless-kernel': Campaign('--keyless --kernel --offload', 'WITNESS_RUNS', 500, 5, 500),
    'keyless-volumes': Campaign('--keyless --volumes', 'WITNESS_RUNS', 1000, 15, 500),
    'keyless-databases': Campaign('--keyless --databases', 'WITNESS_RUNS', 500, 5, 500),
    'keyless-parking': Campaign('--keyless --far-witness --parking', 'WITNESS_RUNS', 500, 5, 500),
    'keyless-clones': Campaign('--keyless --clones', 'WITNESS_RUNS', 250, 2, 250),
    'keyless-fence': Campaign('--keyless --fence', 'WITNESS_RUNS', 250, 2, 250),
    'keyless-regroup': Campaign('--keyless --regroup', 'WITNESS_RUNS', 1000, 10, 500),
    'keyless-leaving': Campaign('--keyless --departures --volumes', 'WITNESS_RUNS', 250, 3, 250),
    'keyless-sites': Campaign('--keyless --sites', 'WITNESS_RUNS', 100, 2, 100),
    'hostile-witness': Campaign('--hostile-witness', 'WITNESS_RUNS', 1000, 10, 500),
    'clones': Campaign('--clones', 'CLONE_RUNS', 1000, 40, 1000),
    'reach': Campaign('--reach', 'REACH_RUNS', 1000, 20, 1000),
    'unfiltered': Campaign('--unfiltered', 'REACH_RUNS', 1000, 20, 1000),
    'system-disk': Campaign('--system-disk', 'REACH_RUNS', 1000, 10, 500),
    'system-volumes': Campaign('--system-disk --volumes --isolated', 'REACH_RUNS', 1000, 5, 500),
    'regroup': Campaign('--regroup', 'REGROUP_RUNS', 2000, 25, 1000),
    'regroup-disk': Campaign('--regroup --disk', 'REGROUP_RUNS', 2000, 25, 1000),
    'regroup-volumes': Campaign('--regroup --volumes', 'REGROUP_RUNS', 500, 5, 250),
    'regroup-databases': Campaign('--regroup --databases --keyless', 'REGROUP_RUNS', 250, 3, 250),
    'margins': Campaign('--regroup --margins', 'REGROUP_RUNS', 1000, 10, 500),
    'keyless-margins': Campaign('--keyless --regroup --margins', 'WITNESS_RUNS', 500, 5, 250),
    'departures': Campaign('--departures', 'DEPARTURE_RUNS', 1000, 10, 500),
    'departures-kernel': Campaign('--departures --kernel', 'DEPARTURE_RUNS', 1000, 5, 500),
    'departures-volumes': Campaign('--departures --volumes', 'DEPARTURE_RUNS', 1000, 10, 500),
    'departures-parking': Campaign('--departures --parking', 'DEPARTURE_RUNS', 1000, 5, 500),
    'manual': Campaign('--manual', 'DEPARTURE_RUNS', 1000, 10, 500),
    'manual-kernel': Campaign('--manual --kernel', 'DEPARTURE_RUNS', 1000, 5, 500),
    'manual-volumes': Campaign('--manual --volumes --parking', 'DEPARTURE_RUNS', 1000, 10, 500),
    'manual-leaving': Campaign('--manual --departures --volumes', 'DEPARTURE_RUNS', 1000, 5, 500),
    'fence': Campaign('--fence', 'FENCE_RUNS', 500, 20, 250),
    'fenced-groups': Campaign('--fence --fenced-groups', 'FENCE_RUNS', 500, 20, 250),
    'keyless-fenced': Campaign('--keyless --fence --fenced-groups', 'FENCE_RUNS', 250, 5, 250),
    'lying': Campaign('--fence --lying', 'FENCE_RUNS', 250, 20, 250),
    'storage': Campaign('--fence --storage', 'FENCE_RUNS', 500, 20, 250),
}
# The first seeds of these campaigns enumerate all sets of network cuts, so SEED does not change
# their starting seed.
ENUMERATING = ('cuts', 'two', 'disk')

# The mutants that `make check` runs: one for each main safety rule, and one for each way of
# building a mutant.
QUICK_MUTANTS = (
    '01-q1-no-wait',
    '05-quorum-off-by-one',
    '70-k4-from-receipt',
    '85-x7-failure-is-success',
    '117-a5-answer-ignored',
    '141-b6-no-wait',
    '161-u4-not-durable',
    '180-z4-free-at-once',
    '220-g42-without-a-lease',
    '301-u29-restart-trusted',
)


def setting(variable, default):
    return int(os.environ.get(variable) or default)


def seed_ranges():
    for name, campaign in CAMPAIGNS.items():
        first = 1 if name in ENUMERATING else setting('SEED', 1)
        end = first + setting(campaign.variable, campaign.runs)
        starts = [first, *range(first + campaign.quick, end, campaign.chunk)]
        for start, stop in zip(starts, [*starts[1:], end]):
            yield pytest.param(
                campaign.options,
                start,
                stop - start,
                id=f'{name}-{start}-{stop - 1}',
                marks=[] if start == first else [pytest.mark.slow],
            )


def mutants():
    names = sorted(
        name.removesuffix('.mutant')
        for name in os.listdir(os.path.join(TOP, MUTANTS))
        if name.endswith('.mutant')
    )
    assert set(QUICK_MUTANTS) <= set(names)
    return [
        pytest.param(name, marks=[] if name in QUICK_MUTANTS else [pytest.mark.slow])
        for name in names
    ]


def run(*command):
    """Returns the output of a command that must succeed."""
    result = run_idle(command, cwd=TOP, env=dict(os.environ, BUILD=os.path.relpath(BUILD, TOP)))
    if result.returncode != 0:
        pytest.fail(
            f'{result.stdout}\nexit status {result.returncode}; to reproduce: '
            f'{shlex.join(command)}',
            pytrace=False,
        )
    print(result.stdout, end='')
    return result.stdout


def test_regression_seeds():
    run(SIMULATOR, '--seeds', 'tests/sim/seeds/kept')


@pytest.mark.parametrize('options, seed, runs', list(seed_ranges()))
def test_campaign(options, seed, runs):
    output = run(
        SIMULATOR,
        *options.split(),
        '--seed',
        str(seed),
        '--runs',
        str(runs),
        '--jobs',
        '1',
        '--verbose',
    )
    assert f'sim: {runs} schedules,' in output


@pytest.mark.parametrize(
    'flaps', [500, pytest.param(setting('FLAPS', 10000), marks=pytest.mark.slow, id='long')]
)
def test_memory_is_constant_while_membership_flaps(monkeypatch, flaps):
    # ASan's quarantine of freed memory and of returned stack frames would look like a leak.
    monkeypatch.setenv(
        'ASAN_OPTIONS',
        'quarantine_size_mb=0:thread_local_quarantine_size_kb=0:detect_stack_use_after_return=0',
    )
    run(SIMULATOR, '--flaps', str(flaps))


@pytest.mark.parametrize(
    'options', ['--quick', pytest.param('', marks=pytest.mark.slow)], ids=['quick', 'all']
)
def test_no_protection_makes_a_fault_worse(options):
    run(os.path.join(BUILD, 'test', 'protection-matrix'), *options.split())


def test_32_nodes_start_together():
    run(SIMULATOR, '--crowd', '32', '--until', '600000')


@pytest.mark.slow
def test_32_nodes_stay_together():
    run(SIMULATOR, '--crowd', '32')


@pytest.mark.parametrize('name', mutants())
def test_mutant_is_caught(name):
    run('tests/sim/mutant', f'{MUTANTS}/{name}.mutant')
