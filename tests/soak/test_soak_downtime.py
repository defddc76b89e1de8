# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the oracle for `availability` rejects wrong reports."""
import pytest

from admin_downtime import Reported, check_downtime
from admin_oracles import SECOND, Ledger, Violation
from admin_rigs import select_resources


def seconds(*values):
    return tuple(int(value * SECOND) for value in values)


def check(measured, reported, blind_spots=(), maintenance=()):
    return check_downtime(
        [seconds(*period) for period in measured],
        [Reported(*seconds(*entry)) for entry in reported],
        [seconds(*period) for period in blind_spots],
        [seconds(*period) for period in maintenance],
    )


def test_error_of_less_than_a_second_is_accepted():
    assert check([(10, 14)], [(10.5, 14)]) == [(-SECOND // 2, True)]
    assert check([(10, 10.5)], [])
    assert check([(10, 13), (12, 14)], [(10, 14)]) == [(0, True)]


@pytest.mark.parametrize(
    'reported', [[], [(12, 14)], [(10, 16)], [(30, 34)], [(10, 14), (30, 32)], [(12, 14, 0, 2)]]
)
def test_wrong_report_is_rejected(reported):
    with pytest.raises(Violation):
        check([(10, 14)], reported)


def test_errors_do_not_cancel_each_other():
    with pytest.raises(Violation):
        check([(10, 14), (30, 34)], [(10, 16), (30, 32)])


def test_only_maintenance_mode_excuses_a_start_by_hand():
    assert check([(10, 14)], [(10, 20)], maintenance=[(5, 20)]) == [(6 * SECOND, False)]
    for wrong in {'blind_spots': [(5, 20)]}, {'maintenance': [(5, 16)]}:
        with pytest.raises(Violation):
            check([(10, 14)], [(10, 20)], **wrong)


def test_stated_uncertainty_excuses_only_its_own_size():
    assert check([(10, 14)], [(13, 14, 3)]) == [(-3 * SECOND, False)]
    assert check([(13, 14)], [(10, 14, 0, 3)]) == [(3 * SECOND, False)]
    assert check([(10, 14)], [], [(9, 15)])
    for wrong in ([(13, 14, 1)], []), ([], [(9, 12)]), ([], [(20, 30)]):
        with pytest.raises(Violation):
            check([(10, 14)], *wrong)


def test_ledger_finds_the_gap_between_two_instances():
    ledger = Ledger(None, select_resources(['service']))
    for node, start in ('n1', SECOND), ('n2', 5 * SECOND):
        ledger.record(start, ('db', node, start), 'start')
        for at in start, start + SECOND // 50:
            ledger.record(at, ('db', node, start), 'write')
    assert ledger.gaps['db'] == [(SECOND + SECOND // 50, 5 * SECOND)]
