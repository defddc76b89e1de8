# SPDX-License-Identifier: GPL-3.0-or-later
"""Replays the corpus of every fuzz target, with a fixed series of mutations of each input."""
import contextlib
import os
import shlex
import subprocess

import pytest

from harness import BUILD, TOP
from harness.process import run_idle

TARGETS = sorted(
    name[len('fuzz_') : -len('.c')]
    for name in os.listdir(os.path.dirname(__file__))
    if name.startswith('fuzz_') and name.endswith('.c')
)
# These targets mostly wait, for timers and for direct I/O, so they are not `compute` tests.
WAITING = ('rest_http', 'disk_ext')
MUTATIONS = int(os.environ.get('MUTATIONS') or 2000)
# The number of mutations that `make check` runs. The slow test continues from there.
QUICK_MUTATIONS = 100


def mutation_ranges():
    ranges = [pytest.param(0, min(MUTATIONS, QUICK_MUTATIONS), id='quick')]
    if MUTATIONS > QUICK_MUTATIONS:
        ranges.append(
            pytest.param(QUICK_MUTATIONS + 1, MUTATIONS, id='rest', marks=pytest.mark.slow)
        )
    return ranges


@pytest.mark.parametrize('first, last', mutation_ranges())
@pytest.mark.parametrize(
    'target',
    [
        pytest.param(target, marks=[] if target in WAITING else [pytest.mark.compute])
        for target in TARGETS
    ],
)
def test_replay(target, first, last):
    build = os.path.relpath(BUILD, TOP)
    crash = f'{build}/fuzz/crash-{target}-{first}'
    os.makedirs(os.path.join(BUILD, 'fuzz'), exist_ok=True)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(os.path.join(TOP, crash))
    command = [
        f'{build}/test/replay_{target}',
        '-f',
        str(first),
        '-m',
        str(last),
        '-c',
        crash,
        f'tests/fuzz/corpus/{target}',
    ]
    # Make UBSan stop at the first error. By default it reports the error and continues.
    environment = dict(os.environ, UBSAN_OPTIONS='halt_on_error=1:print_stacktrace=1')
    if target in WAITING:
        result = subprocess.run(
            command,
            cwd=TOP,
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors='replace',
            check=False,
        )
    else:
        result = run_idle(command, cwd=TOP, env=environment)
    if result.returncode != 0:
        pytest.fail(
            f'{result.stdout}\nexit status {result.returncode}; to reproduce: '
            f'{shlex.join(command)}',
            pytrace=False,
        )
    print(result.stdout, end='')
