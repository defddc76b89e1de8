# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognizes cluster tests that failed because the whole machine was paused.

A hypervisor can stop a virtual machine for longer than the detection time. The nodes then correctly
fail over, so the test failure does not indicate a bug. Such a test is repeated and listed in the
summary. A failure without a measured pause is never repeated.
"""
import re

from harness import session_path

TRIES = 3
MEASUREMENT_PAUSE_LIMIT_MS = 50
WAIT_PAUSE_LIMIT_MS = 150  # roughly the time after which a node is considered unreachable


def paused_ms(since_us):
    """Returns the total length of the pauses that `probe still` has logged since `since_us`."""
    with open(session_path('stalls'), encoding='ascii') as file:
        pauses = re.findall(r'^(\d+) !(\d+)\n', file.read(), re.M)
    return sum(int(length) for end, length in pauses if int(end) > since_us) // 1000


def explaining_pause_ms(output, since_us):
    """Returns the length in ms of a machine pause that could have caused the test failure in
    `output`, or 0 if there was no such pause."""
    starved = re.findall(r'^agents had no processor for (\d+) ms$', output, re.M)
    pause = paused_ms(since_us) + max(map(int, starved), default=0)
    limit = WAIT_PAUSE_LIMIT_MS if 'Failure: waited' in output else MEASUREMENT_PAUSE_LIMIT_MS
    return pause if pause >= limit else 0
