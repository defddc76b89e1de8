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


def paused_ms(since_us, until_us):
    """Returns for how long at least one processor was paused, according to `probe still`."""
    with open(session_path('stalls'), encoding='ascii') as file:
        pauses = re.findall(r'^(\d+) !(\d+)\n', file.read(), re.M)
    total, counted_until = 0, since_us
    for start, end in sorted((int(end) - int(length), int(end)) for end, length in pauses):
        total += max(0, min(end, until_us) - max(start, counted_until))
        counted_until = max(counted_until, end)
    return total // 1000


def explaining_pause_ms(failure, since_us, until_us):
    """Returns the length in ms of a machine pause between the start of a test and its failure that
    could have caused the failure, or 0 if there was no such pause."""
    pause = paused_ms(since_us, until_us)
    limit = WAIT_PAUSE_LIMIT_MS if 'Failure: waited' in failure else MEASUREMENT_PAUSE_LIMIT_MS
    return pause if pause >= limit else 0
