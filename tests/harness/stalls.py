# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognizes cluster tests that failed because the whole machine was paused.

A hypervisor can stop a virtual machine for longer than the detection time. The nodes then correctly
fail over, so the test failure does not indicate a bug. Such a test is repeated and listed in the
summary. Short pauses are never added up: a cluster must tolerate any number of them, and every
long test on a busy machine has some.
"""
import re

from harness import session_path

TRIES = 3


def longest_pause_ms(since_us, until_us):
    """Returns the longest single pause of a processor, according to `probe still`. Only the part of
    a pause that lies within the period counts."""
    with open(session_path('stalls'), encoding='ascii') as file:
        pauses = re.findall(r'^(\d+) !(\d+)\n', file.read(), re.M)
    longest_us = 0
    for end, length in pauses:
        start_us, end_us = int(end) - int(length), int(end)
        longest_us = max(longest_us, min(end_us, until_us) - max(start_us, since_us))
    return longest_us // 1000


def explaining_pause_ms(timers_ms, since_us, until_us):
    """Returns the length of a pause between the start of a test and its failure that was longer
    than one of the test's timers, or 0 if there was no such pause."""
    pause_ms = longest_pause_ms(since_us, until_us)
    return pause_ms if any(pause_ms > timer_ms for timer_ms in timers_ms) else 0
