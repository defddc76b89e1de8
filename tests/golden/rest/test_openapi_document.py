# SPDX-License-Identifier: GPL-3.0-or-later
"""rest/openapi.json is a valid OpenAPI document, and replies that contradict it are detected."""
import os

import pytest


@pytest.fixture
def checker():
    import openapi  # jsonschema is too slow to import during collection

    return openapi


def test_document_is_valid(checker):
    if not os.path.exists(checker.OFFICIAL):
        pytest.skip(f'{checker.OFFICIAL} is missing (package openapi-specification)')
    assert not list(checker.faults())


def test_wrong_replies_are_detected(checker):
    assert not list(checker.unnoticed())
