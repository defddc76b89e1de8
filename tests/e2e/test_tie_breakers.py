# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that every tie-breaker leaves the groups to the node that clients reach (X10b)."""
import pytest

from lib import VIP, Cluster
from power import PoweredCluster
from test_arbiter import Pair
from test_fencing import wait_fencing_ready
from test_qdisk import QdiskFipCluster

pytestmark = [pytest.mark.root, pytest.mark.slow]

CLUSTERS = {
    'disk': QdiskFipCluster,
    'fencing': lambda: PoweredCluster(detection='1s'),
    'arbiter': Pair,
    'witness': lambda: Cluster(witnesses=['n3']),
}
GROUPS = f'''( {{ name = "web";
    resources = ( {{ type = "fip"; name = "ip"; address = "{VIP}/24"; }} ); }},
  {{ name = "batch"; accept_split_brain_risk = true; resources = (
    {{ type = "exec"; name = "job"; start = [ "/bin/true" ]; stop = [ "/bin/true" ]; }} ); }} )'''


@pytest.mark.parametrize('tie_breaker', CLUSTERS)
def test_unplugged_owner_of_a_group_without_an_address(use_cluster, tie_breaker):
    c = use_cluster(CLUSTERS[tie_breaker]())
    c.groups = GROUPS
    c.up()
    for group in ('web', 'batch'):
        c.wait_group('n2', group, current='n1')
    if tie_breaker == 'disk':
        c.wait_disk()
    elif tie_breaker == 'fencing':
        wait_fencing_ready(c)
    c.cut('n1')
    c.wait_group('n2', 'web', current='n2')
    c.wait_owner(['n2'])
