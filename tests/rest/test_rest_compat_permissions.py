# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that no request of the storage APIs lets a reader change the cluster."""
import os

import pytest

from harness import TOP


@pytest.fixture(autouse=True)
def compat_modules(monkeypatch):
    monkeypatch.syspath_prepend(os.path.join(TOP, 'rest/compat'))


def test_readers_may_call_only_queries_of_the_element_api():
    import element

    assert all(name.startswith(('Get', 'List')) for name in element.QUERY_METHODS)


def test_permissions_of_the_configuration_manager_api():
    import manager

    anonymous = {path for _, path, right, _ in manager.ROUTES if right == 'none'}
    changes = {
        path for method, path, right, _ in manager.ROUTES if method != 'GET' and right != 'operate'
    }
    assert anonymous == {'/configuration/version', '/storages', '/holdfast/proof'}
    assert changes == {'/sessions', '/sessions/*', '/holdfast/proof'}
