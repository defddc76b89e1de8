# SPDX-License-Identifier: GPL-3.0-or-later
"""A restart fails if a unit exits right after systemd has reported it as started (G49a)."""
import json
import time

import pytest

from test_guides import place
from test_service import CLUSTER, Services

pytestmark = [pytest.mark.root, pytest.mark.netns]
GROUP = '''groups = ( { name = "web"; accept_split_brain_risk = true; resources = (
  { type = "fip"; name = "web-ip"; address = "10.0.0.100/24"; },
  { type = "systemd"; name = "app"; unit = "app.service"; depends = "web-ip"; } ); },'''
OPERATORS = 'agent = { operate_group = "daemon"; };\n'
MISSING = 'ExecStart=/usr/bin/python3 /opt/missing.py'


def test_restart_reports_a_unit_that_exits(use_cluster):
    c = use_cluster(Services(nodes=3)).up()
    c.install_unit()
    c.create_cluster(CLUSTER.replace('groups = (', GROUP) + OPERATORS)
    place(c, 'web', 'n1')

    began = time.monotonic()
    c.run('n2', 'holdfast group restart web')
    c.run('n1', 'ss -Hltn sport = 8080 | grep .')
    assert time.monotonic() - began < 2, 'the restart has waited for a server that listens'

    c.install_unit('ExecStart=sleep infinity')
    c.run('n1', 'holdfast resource restart app')

    # The unit counts as online for 20 s while systemd repeats its start (G18).
    c.install_unit(f'{MISSING}\nRestart=always\nRestartSec=10')
    output = c.run('n2', 'holdfast resource restart app', status=1)
    assert 'app.service did not keep running on n1 (result: exit-code)' in output
    assert "can't open file '/opt/missing.py'" in output and 'runs on' not in output

    c.run('n1', 'useradd -G daemon olga')
    output = c.run('n1', 'runuser -u olga -- holdfast resource restart app', status=1)
    assert 'result: exit-code' in output and 'missing.py' not in output

    c.install_unit(MISSING)
    result = json.loads(c.run('n1', 'holdfast group restart web --json 2>/dev/null', status=1))
    assert result['failed'] and not result['done'] and 'exit-code' in result['reason']
