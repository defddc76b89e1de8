# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests which pauses of the machine excuse a failed cluster test."""
import pytest

from harness import SESSION_VARIABLE, stalls

SECOND_US = 1_000_000
SHORT_PAUSES = [(end_ms, 49) for end_ms in range(1100, 21000, 100)]


@pytest.mark.parametrize(
    'pauses, timers_ms, expected_ms',
    [
        pytest.param([], [300], 0, id='no pause'),
        pytest.param([(5000, 301)], [300], 301, id='longer than the timer'),
        pytest.param([(5000, 300)], [300], 0, id='as long as the timer'),
        pytest.param([(5000, 900)], [1000], 0, id='slow cluster'),
        pytest.param([(5000, 90)], [300, 60], 90, id='the shortest timer counts'),
        pytest.param([(5000, 2000)], [], 0, id='no timer'),
        pytest.param(SHORT_PAUSES, [300], 0, id='many short pauses'),
        pytest.param([*SHORT_PAUSES, (5000, 400)], [300], 400, id='one long among them'),
        pytest.param([(5000, 200), (5001, 200)], [300], 0, id='on two processors'),
        pytest.param([(900, 400)], [300], 0, id='before the test'),
        pytest.param([(1100, 400)], [300], 0, id='mostly before the test'),
        pytest.param([(21300, 400)], [300], 0, id='mostly after the failure'),
    ],
)
def test_only_one_long_pause_excuses(tmp_path, monkeypatch, pauses, timers_ms, expected_ms):
    """Each pause is (end, length) in ms. The test starts at 1 s and fails at 21 s."""
    monkeypatch.setenv(SESSION_VARIABLE, str(tmp_path))
    log = ''.join(f'{end * 1000} !{length * 1000}\n' for end, length in pauses)
    (tmp_path / 'stalls').write_text(log)
    assert stalls.explaining_pause_ms(timers_ms, SECOND_US, 21 * SECOND_US) == expected_ms
