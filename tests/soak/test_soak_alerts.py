# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the oracle for `explain` rejects wrong reports."""
import pytest

from admin_alerts import Move, Report, check_move
from admin_oracles import SECOND, Violation

DOWN, UP = 100 * SECOND, 104 * SECOND
MOVE = Move(DOWN, DOWN, UP, follows_fault=True)
TRUE = Report('web', 'failed over', False, False, UP, DOWN, UP)


def test_true_and_unknown_times_are_accepted():
    assert check_move(MOVE, [TRUE])
    assert check_move(MOVE, [TRUE._replace(down=None, is_start_unknown=True)])


@pytest.mark.parametrize(
    'change',
    [{'down': 0}, {'down': UP}, {'down': None}, {'up': DOWN}, {'placed': 0}, {'is_planned': True}],
)
def test_wrong_report_is_rejected(change):
    with pytest.raises(Violation):
        check_move(MOVE, [TRUE._replace(**change)])
