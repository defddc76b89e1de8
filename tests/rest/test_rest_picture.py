# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes the picture in the README: PICTURES=$PWD/docs pytest -m stress THIS_FILE."""
import pytest

import rig
from test_rest_web_ui import Browser, expect_group_on_node

pytestmark = [pytest.mark.root, pytest.mark.stress]

NAMES = {'cluster': 'shop'}
for number, (group, service) in enumerate(
    (('storefront', 'nginx'), ('orders', 'order-api'), ('mail', 'postfix')), 1
):
    NAMES |= {f'failover{number}': group, f'fip{number}': f'{group}-ip', f'exec{number}': service}


class Shop(rig.RestCluster):
    STEM = 'berlin'

    def config_text(self, node):
        text = super().config_text(node).replace('"server', f'"{self.STEM}')
        for old, new in NAMES.items():
            text = text.replace(f'"{old}"', f'"{new}"')
        return text


def test_picture_of_a_failover(use_cluster):
    c = use_cluster(Shop().up())
    c.enter()
    c.serve()
    with Browser() as b:
        b.log_in(c.main['berlin2'], 'user')
        b.see('.verdict', 'healthy')
        c.power_off('berlin1')
        expect_group_on_node(b, 'storefront', 'berlin2')
        b.see('.failovers', 'group storefront failed over from berlin1 to')
        b.screenshot('page-lost', full=False)
