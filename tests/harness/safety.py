# SPDX-License-Identifier: GPL-3.0-or-later
"""Decides which failures of cluster tests may be repeated (.ci/README.md).

`failure` is pytest's traceback, with its source lines. `output` is the test's standard error.
"""
import re

# The names and messages of the checks for two owners, lost data and exposed secrets.
SAFETY_CHECK = re.compile(
    r'check_single_owner|overlap|double_starts|two nodes answered|on two nodes|alone to hold'
    r'|check_rows|\.lost\(|rows are lost|CANARY|which every user can read'
)
# A negative exit status is a signal.
VIOLATION = re.compile(r'SafetyViolation: |: exit -(4|6|7|8|11): |Sanitizer')
# Errors that say only that a step did not happen, and nothing about the correctness of a result.
INCOMPLETE_STEP = re.compile(
    r'(lib\.)?Failure: waited \d+ s for: '
    r'|(lib\.)?Failure: .*/holdfast --socket .*: exit \d: '
    r"|FileNotFoundError: .*'/(proc|sys)/|ProcessLookupError: "
)


def shows_violation(failure, output):
    """Returns whether there is evidence of two owners, lost data, an exposed secret or a crash."""
    return bool(SAFETY_CHECK.search(failure) or VIOLATION.search(f'{failure}\n{output}'))


def is_repeatable(failure, output):
    """Returns whether the gate may repeat a test although no pause of the machine explains its
    failure. Every exception in `failure` must be of a known, harmless kind."""
    errors = re.findall(r'^(?!E ).*\nE +(.*)', f'\n{failure}', re.M)
    return (
        bool(errors)
        and all(map(INCOMPLETE_STEP.match, errors))
        and not shows_violation(failure, output)
    )
