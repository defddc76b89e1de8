# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the simulator of promotable clones, and requires that it catches each mutant."""
import glob
import os
import subprocess

import pytest

from harness import BUILD, TOP
from harness.process import run_idle

pytestmark = pytest.mark.compute

# Each mutant has a file in agent/drivers/ocf/, a text that occurs once in it, the replacement,
# and the first seed to try.
MUTANTS = {
    'g72-not-published': ('attr_sync.c', 'OCF_REPORT_PUBLISHED', 'OCF_REPORT_VERIFIED', 1),
    'g72-not-numbered': ('promotion.c', 'attrs_advance_sequence(values, epoch)', '', 1),
    'g72-only-in-memory': ('attr_sync.c', '&& json_array_size(durable)', '', 1),
    'g79a-same-node': ('notify.c', 'known && id && strcmp(known, id) != 0', 'false', 1),
    'g83-not-recorded': ('steps.c', 'o->check && (due || urgent)', 'false', 1),
    'g84-link-ignored': ('replication.c', 'if (!o->position.link_up)', 'if (false)', 1),
    'g84-old-evidence': ('replication.c', '< LAG_TOLERANCE_US', '< UINT64_MAX', 1),
    'g84-demoted-in-sync': ('steps.c', 'attr_sync_commit(o, o->check', 'attr_sync_commit(o, 0', 1),
    'g85-not-compared': ('promotion.c', 'evidence <= DATA_STALE', 'false', 1),
    'g85-primary-trusted': ('promotion.c', 'return position.unknown', 'return true', 1),
    'g85-empty-primary': ('promotion.c', 'position.empty && !record.position.empty', 'false', 116),
    'g85-newest-ignored': ('promotion.c', 'position_contains(&a, &b)', 'false', 1),
    'g85-no-wait': ('steps.c', 'o->attempt < POSITION_TRIES', 'false', 1),
    'g85-rebooted-replica': ('replication.c', '!replication_may_have_missed_record(o)', 'true', 1),
    'g86-no-final-position': ('steps.c', 'record(o, o->check', 'record(o, false', 1),
    'g87-no-warning': ('attr_sync.c', ': STORAGE_DURABLE_FULL', ': STORAGE_DURABLE', 1),
}


@pytest.mark.parametrize('runs', [10, pytest.param(200, marks=pytest.mark.slow)])
def test_invariants_hold(runs):
    result = run_idle([f'{BUILD}/test/ocf-sim', '1', str(runs)])
    assert result.returncode == 0, result.stdout


@pytest.mark.slow
@pytest.mark.parametrize('name', MUTANTS)
def test_mutant_is_caught(name, tmp_path):
    file, old, new, seed = MUTANTS[name]
    with open(f'{TOP}/agent/drivers/ocf/{file}', encoding='utf-8') as f:
        source = f.read()
    assert source.count(old) == 1, f'update the mutant: {old!r} must occur once in {file}'
    (tmp_path / file).write_text(source.replace(old, new))
    compiler = os.environ.get('CC', 'gcc')
    dialect = subprocess.check_output([f'{TOP}/packaging/c-dialect', compiler], text=True).split()
    build = run_idle(
        [
            compiler,
            *(*dialect, '-w', '-D_GNU_SOURCE', f'-I{TOP}'),
            *(['-fsanitize=address,undefined'] if 'address' in BUILD else []),
            *('-o', tmp_path / 'sim', tmp_path / file),
            *glob.glob(f'{BUILD}/obj/tests/sim/ocf/*.o'),
            *(f'{BUILD}/lib/lib{part}.a' for part in ('agent-drivers-ocf', 'varlink', 'util')),
            '-ljansson',
        ]
    )
    assert build.returncode == 0, build.stdout
    result = run_idle([tmp_path / 'sim', str(seed), '300'])
    print(result.stdout)
    assert 'VIOLATION' in result.stdout
