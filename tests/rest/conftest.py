# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster of the REST tests."""
import pytest


@pytest.fixture
def three_nodes():
    """Gives `r` three full nodes, for the tests that need a third API server or several groups."""


@pytest.fixture
def r(use_cluster, request):
    """Two nodes with an API server each, and a witness. The test runs in the clients' namespace."""
    # Import late, because rig needs jsonschema, which sessions without REST tests do not need.
    import rig

    kind = rig.RestCluster if 'three_nodes' in request.fixturenames else rig.UsualCluster
    cluster = use_cluster(kind().up())
    cluster.enter()
    cluster.serve()
    return cluster
