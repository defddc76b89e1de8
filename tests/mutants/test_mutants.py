# SPDX-License-Identifier: GPL-3.0-or-later
"""The tests of `make check` must catch each mutant in this directory. See README.md."""
import os
from pathlib import Path

import pytest

from harness import environment
from mutants.mutant import Mutant, MutantError, parse, try_mutant

# Most of the named tests need root, and a skipped test says nothing about a mutant.
pytestmark = [pytest.mark.slow, pytest.mark.compute, pytest.mark.root]

FILES = sorted(Path(__file__).parent.glob('*.mutant'))
FAST_TEST = 'tests/unit/test_fence_guest_state.c::test_saved_libvirt_guest_is_not_off'


@pytest.mark.parametrize('path', FILES, ids=lambda path: path.stem)
def test_mutant_is_killed(path):
    passed = try_mutant(parse(path.read_text(encoding='utf-8')), path.stem)
    assert not passed, 'these tests do not notice the mutant'


def test_named_tests_pass_without_a_change():
    """Otherwise the private build directory could be the cause of their failures."""
    mutants = [parse(path.read_text(encoding='utf-8')) for path in FILES]
    tests = sorted({test for mutant in mutants for test in mutant.tests})
    programs = [program for mutant in mutants for program in mutant.programs]
    assert try_mutant(Mutant(programs=programs, tests=tests), 'unchanged') == tests


def test_compile_error_is_no_kill():
    mutant = Mutant(sources={'fence/agents/libvirt_state.c': 'no C'}, tests=[FAST_TEST])
    with pytest.raises(MutantError, match='does not build'):
        try_mutant(mutant, 'compile-error')


def test_missing_test_is_no_kill():
    with pytest.raises(MutantError, match='does not find'):
        try_mutant(Mutant(tests=[f'{FAST_TEST}_any_more']), 'missing')


def test_slow_test_is_no_kill():
    with pytest.raises(MutantError, match='make check'):
        try_mutant(Mutant(tests=['tests/fence/test_libvirt_agent.py::test_actions']), 'slow')


def test_skipped_test_is_no_kill(monkeypatch):
    credentials = os.environ[environment.CACHE_VARIABLE].partition(':')[0]
    monkeypatch.setenv(environment.CACHE_VARIABLE, f'{credentials}:{environment.NONE}:')
    test = 'tests/unit/test_service_paths.c::test_disks_of_the_cluster_are_not_entered'
    with pytest.raises(MutantError, match='was skipped'):
        try_mutant(Mutant(tests=[test]), 'skipped')
