# SPDX-License-Identifier: GPL-3.0-or-later
"""Failover on a shared disk, an iSCSI target and a replicated volume. See vm_failover.py."""
import functools

import pytest

from vm_failover import ADDRESS, CASES, RELEASES, run_case, set_up, start, upgrade
from vm_service import Client, lab, packages

pytestmark = [pytest.mark.vm, pytest.mark.root, pytest.mark.timeout(1800)]

SHORT = ('power', 'volume-power')  # the cases that `make lab T=short` runs


@pytest.fixture(scope='module')
def missing_release(request, machines):
    """Returns the reason why the machines cannot have both Debian releases, or None if they can."""
    if not any(
        item.module is request.module and item.get_closest_marker('slow')
        for item in request.session.items
    ):
        return 'the short run uses one release'
    for release in RELEASES:
        if not packages(release=release):
            return f'there is no package for Debian {release}: make packages RELEASES={release}'
        try:
            machines.build_image(release)
        except pytest.skip.Exception as skip:
            return skip.msg
    return None


@pytest.fixture(scope='module')
def clients(machines, missing_release):
    """Provides a client for each service. Two VMs are the cluster nodes, and the third VM is the
    iSCSI target."""
    releases = lab.THIS_RELEASE if missing_release else ','.join(RELEASES)
    machines.diagnostics += '; holdfast volume list; drbdsetup status --verbose'
    machines.start(3, set_up, ('san=0', 'data=512M', f'release={releases}'))
    running = {name: Client(address) for name, address in ADDRESS.items()}
    yield running
    for client in running.values():
        client.stop()


@pytest.fixture(scope='module')
def configure(clients):
    """Returns a function that starts the cluster with a configuration, unless that configuration is
    already running.
    """
    return functools.lru_cache(maxsize=1)(start)


@pytest.mark.parametrize(
    'name', [pytest.param(name, marks=() if name in SHORT else pytest.mark.slow) for name in CASES]
)
def test_failover(name, clients, configure, missing_release):
    if CASES[name].fault is upgrade and missing_release:
        pytest.skip(missing_release)
    configure(CASES[name].cluster)
    run_case(name, clients)
