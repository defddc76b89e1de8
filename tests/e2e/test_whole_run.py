# SPDX-License-Identifier: GPL-3.0-or-later
"""A check on the end-to-end tests as a whole. Only `make check-all` selects it."""
import pytest

import lib
from harness import session_path

pytestmark = [pytest.mark.root, pytest.mark.slow, pytest.mark.serial, pytest.mark.whole_run]


def test_every_status_was_seen():
    """Serial tests run last, so the other tests have recorded their statuses by now."""
    with open(session_path('states'), encoding='ascii') as file:
        seen = set(file.read().splitlines())
    # "Unused" needs a link that only one of two nodes has; test_cli_render covers it.
    assert lib.STATES - {'Unused'} <= seen
