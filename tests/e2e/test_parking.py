# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests parking (docs/design/parking.md) with watchdogs, tie-breakers, BGP and a hot restart."""
import contextlib
import signal
import time

import pytest

from lib import Cluster
from power import PoweredCluster
from routed_cluster import RoutedCluster
from test_arbiter import Pair
from test_bgp import hot_restart, wait_guard_ready
from test_fencing import check_fenced_takeover, start_served_watch, wait_fencing_ready
from test_watchdog import WATCHDOG_CONFIG, FakeWatchdog, WatchdogCluster

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]


def enable_parking(c, delay='50s'):
    keys = f'name = "web"; park_timeout = "5m"; failover_delay = "{delay}";'
    c.groups = (c.groups or c.default_groups()).replace('name = "web";', keys)
    return c


@contextlib.contextmanager
def parked(c, owner, nodes):
    """Blocks `nodes` for the duration of the block, and checks that the group then resumes."""
    resumed = len(c.events(owner, 'group-unparked'))
    for node in nodes:
        c.block(node)
    c.wait('the group to be parked', lambda: c.group(owner, 'web')['parked'])
    yield
    for node in nodes:
        c.block(node, False)
    c.wait_members(owner, c.names)
    c.wait('the group to resume', lambda: len(c.events(owner, 'group-unparked')) > resumed)
    assert not c.events(owner, 'group-stopping')


def test_watchdog_is_fed_while_a_group_is_parked(use_cluster):
    c = use_cluster(enable_parking(Cluster())).up(start=False)
    with contextlib.ExitStack() as cleanup:
        devices = {node: FakeWatchdog(c, node) for node in c.names}
        for node, device in devices.items():
            cleanup.callback(device.end)
            c.agent = WATCHDOG_CONFIG.format(device.path, 3)
            c.write_config(node)
            c.start(node)
        cleanup.callback(c.kill_all_processes)
        owner = c.wait_stable()
        with parked(c, owner, c.names):
            feeds = len(devices[owner].fed())
            c.wait('two timeouts', lambda: len(devices[owner].fed()) > feeds + 8)
        assert not any(device.all('reset') for device in devices.values())


def test_owner_that_returns_during_its_stop_is_not_reset(use_cluster):
    """The stop outlasts the watchdog's timeout, but the node has a lease again by then."""
    c = use_cluster(WatchdogCluster(seconds=8)).start_and_wait_fed(feeds=1)
    c.order('svc', 'slow-stop')
    c.block('n1')
    c.wait('the stop', lambda: ('n1', 'stop') in c.told('svc')[1:])
    c.wait_event('watchdog-expiring')
    c.block('n1', False)
    feeds = len(c.device.fed())
    c.wait('a timeout to pass', lambda: len(c.device.fed()) > feeds + 4 or c.device.all('reset'))
    assert not c.device.all('reset')
    c.repair('svc', 'slow-stop')
    c.wait_group('n1', 'g', current=['n1'])
    assert ('n2', 'start') not in c.told('svc')


def test_pair_with_a_gateway_keeps_its_owners(use_cluster):
    """Each node runs one group, and reaches the gateway first in one of the outages."""
    c = use_cluster(enable_parking(Pair(), '0'))
    c.groups = c.groups.replace('name = "db";', 'name = "db"; park_timeout = "5m";')
    c.up()
    before = c.wait('both groups', c.whole)
    for first in c.names:
        with parked(c, before['web'], c.names):
            c.wait('the other group to be parked', lambda: c.group(before['db'], 'db')['parked'])
            c.block(first, False)
            time.sleep(0.8)  # longer than a takeover, and shorter than the wait for the peer
        assert c.wait('both groups', c.whole) == before


def test_short_outage_of_a_fenced_pair_powers_off_no_node(use_cluster):
    c = use_cluster(PoweredCluster()).up()
    owner = wait_fencing_ready(c)
    c.block(owner)
    c.wait('the request to fence', lambda: c.events(owner, 'fence-requested'))
    c.block(owner, False)
    c.wait('its cancellation', lambda: c.events(owner, 'fence-cancelled'))
    assert c.wait_stable() == owner and not any(map(c.offs, c.names))


def test_owner_is_fenced_only_after_the_delay(use_cluster):
    c = use_cluster(enable_parking(PoweredCluster(3, witnesses=['n3']), '12s')).up()
    owner = wait_fencing_ready(c)
    watch = start_served_watch(c)
    with parked(c, owner, c.names):
        time.sleep(3)
    assert 'was parked on' in c.cli(owner, 'explain', 'web').stdout
    with parked(c, owner, [owner]):
        c.wait('the delay', lambda: c.events('n3', 'failover-delayed'))
        assert c.cli('n3', 'may', 'reboot', 'n3', check=False).returncode == 1
    assert not any(map(c.offs, c.names))
    since = watch.now()
    c.block(owner)
    check_fenced_takeover(c, owner, since)
    assert c.offs(owner)[0] - since > 12e6


def test_routes_are_withdrawn_while_a_group_is_parked(use_cluster):
    c = use_cluster(enable_parking(RoutedCluster(witnesses=['n2', 'n3']))).up()
    owner = c.wait_stable()
    c.wait_served(owner)
    wait_guard_ready(c, owner)
    for _ in range(2):
        with parked(c, owner, ['n2', 'n3']):  # The owner's BGP sessions stay up.
            c.wait_routes()
        c.wait_served(owner)


def test_hot_restart_waits_for_a_parked_group(use_cluster):
    c = use_cluster(enable_parking(Cluster())).up()
    owner = c.wait_stable()
    with parked(c, owner, c.names):
        c.signal(owner, signal.SIGUSR2, tree=False)
        time.sleep(1)
        assert c.agents[owner].poll() is None
    hot_restart(c, owner)
    assert not c.events(owner, 'agent-not-resumed')


def test_new_owner_is_no_address_conflict(use_cluster):
    c = use_cluster(enable_parking(Cluster(), '1s')).up()
    owner = c.wait_stable()
    c.deafen(owner)
    heir = c.wait_owner([n for n in c.names if n != owner])
    c.wait('the announcement', lambda: c.events(heir, 'fip-announced')[-1]['origin'] == heir)
    assert c.group(owner, 'web')['parked']
    c.hear(owner)
    assert c.wait_stable() == heir and not c.events(owner, 'fip-conflict')
