# SPDX-License-Identifier: GPL-3.0-or-later
"""A restart fails if a unit exits right after systemd has reported it as started (G49a)."""
import json
from contextlib import contextmanager

import pytest

from lib import TOP, sh
from test_guides import place
from test_service import CLUSTER, Services

pytestmark = [pytest.mark.root, pytest.mark.netns]
GROUP = '''groups = ( { name = "web"; accept_split_brain_risk = true; resources = (
  { type = "fip"; name = "web-ip"; address = "10.0.0.100/24"; },
  { type = "systemd"; name = "app"; unit = "app.service"; depends = "web-ip"; } ); },'''
OPERATORS = 'agent = { operate_group = "daemon"; };\n'
MISSING = 'ExecStart=/usr/bin/python3 /opt/missing.py'
TOOL = '/usr/libexec/holdfast/holdfast-tool'
FROZEN_TOOL = f'''#!/bin/sh
export FROZEN_CLOCK_US=$(systemctl show --value -p ActiveEnterTimestampMonotonic app)
LD_PRELOAD=/var/frozen_clock.so exec {TOOL}.real "$@"
'''


@contextmanager
def frozen_unit_age(c, node):
    """Keeps the unit's age at zero, so that only a listening port or an exit ends the watch."""
    library = f'{c.dir}/{node}/root/var/frozen_clock.so'
    sh('gcc', '-shared', '-fPIC', '-o', library, f'{TOP}/tests/e2e/frozen_clock.c')
    c.write(node, f'{TOOL}.new', FROZEN_TOOL)
    c.run(node, f'chmod +x {TOOL}.new; ln {TOOL} {TOOL}.real; mv {TOOL}.new {TOOL}')
    yield
    c.run(node, f'mv {TOOL}.real {TOOL}')


@pytest.mark.slow
def test_restart_reports_a_unit_that_exits(use_cluster):
    c = use_cluster(Services(nodes=3)).up()
    c.install_unit()
    c.create_cluster(CLUSTER.replace('groups = (', GROUP) + OPERATORS)
    place(c, 'web', 'n1')

    with frozen_unit_age(c, 'n1'):
        output = c.run('n2', 'holdfast group restart web')
        c.run('n1', 'ss -Hltn sport = 8080 | grep .')
    assert 'is online on n1\ngroup web: done' in output, 'a listening port must end the watch'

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
