# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks the end-to-end tests as a whole. It needs `make check-all`, or `make check` followed by
`make check-slow`.
"""
import pytest

import lib

pytestmark = [pytest.mark.root, pytest.mark.slow, pytest.mark.serial, pytest.mark.whole_run]


def test_every_status_was_seen():
    """Every status value has occurred in some test. Serial tests run last, so the other tests have
    recorded their statuses by now.
    """
    with open(lib.SEEN_STATES_FILE, encoding='ascii') as file:
        seen = set(file.read().splitlines())
    # The status "Unused" cannot occur here, because it needs a link that only one of two nodes has.
    # test_cli_render covers it.
    assert lib.STATES - {'Unused'} <= seen
