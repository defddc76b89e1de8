# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster of the REST tests."""
import pytest


@pytest.fixture
def r(use_cluster):
    """Three nodes with an API server each. The test runs in the clients' network namespace."""
    # Import late, because rig needs jsonschema, which sessions without REST tests do not need.
    import rig

    cluster = use_cluster(rig.RestCluster().up())
    cluster.enter()
    cluster.serve()
    return cluster
