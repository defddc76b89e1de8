# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a node knows whether it could start a group, and whether it could restart."""
import os
from pathlib import Path

import pytest

from lib import VIP, Cluster, check
from test_reachability import wait_healthy, wait_reason
from test_unknown_state import Services, unit

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

FIP = f'{{ type = "fip"; name = "ip"; address = "{VIP}/24"; check = "100ms"; }}'


def group(*resources, more=''):
    return f"""( {{ name = "g"; nodes = [ "n1", "n2" ]; accept_split_brain_risk = true; {more}
      resources = ( {', '.join(resources)} ); }} )"""


def program(name, start, more=''):
    words = ', '.join(f'"{word}"' for word in start.split())
    return f"""{{ type = "exec"; name = "{name}"; start = [ {words} ]; stop = [ "/bin/true" ];
      watch_processes = false; {more} }}"""


def wait_unmet(c, node, reason):
    def reasons():
        found = c.group('n3', 'g')['unmet_prerequisites']
        return [entry['reason'] for entry in found if entry['node'] == node]

    c.wait(f'{node} to report {reason}', lambda: reasons() == ([reason] if reason else []))


@pytest.mark.parametrize(
    'start, user', [('/no/app', 'root'), ('/bin/true', 'no-account'), ('DIR/private', 'nobody')]
)
def test_resource_with_a_dependency_is_checked(use_cluster, start, user):
    c = use_cluster(Cluster())
    Path(c.dir, 'private').touch(0o700)
    app = program('app', start.replace('DIR', c.dir), f'depends = "ip"; user = "{user}";')
    c.groups = group(FIP, app, more='autostart = false;')
    c.up().wait_members('n3', c.names)
    wait_unmet(c, 'n2', 'missing')


def test_program_that_an_earlier_resource_creates(use_cluster):
    c = use_cluster(Cluster())
    c.groups = group(
        program('install', f'/bin/cp /bin/true {c.dir}/app'),
        FIP.replace('}', 'depends = "install"; }'),
        program('app', f'{c.dir}/app', 'depends = "ip";'),
        more='autostart = false;',
    )
    c.up().wait_members('n3', c.names)
    wait_unmet(c, 'n2', 'warning')
    c.cli('n3', 'group', 'start', 'g', 'n2', '--wait')
    check(os.path.exists(f'{c.dir}/app'), 'the first resource did not run')
    wait_healthy(c)


def test_settings_of_a_unit_are_checked(use_cluster):
    c = use_cluster(Services()).up().create(unit('app.service'))
    for settings, reason, text in (
        ('ExecStart=/bin/no-app', 'missing', 'no-app'),
        ('ExecStartPre=/bin/true\nExecStart=/bin/no-app', 'warning', 'no-app'),
        ('User=no-account\nExecStart=/bin/true', 'missing', 'no-account'),
        ('User=no-account\nDynamicUser=yes\nExecStart=-/bin/no-app', None, None),
        ('EnvironmentFile=/etc/no-file\nExecStart=/bin/true', 'missing', 'no-file'),
        ('ExecStart=/bin/no-app\n[Unit]\nWants=job.service', 'warning', 'no-app'),
        ('RootDirectory=/opt\nExecStart=/bin/no-app', None, None),
    ):
        c.path('n2', '/etc/systemd/system/app.service').write_text(f'[Service]\n{settings}\n')
        c.run('n2', 'systemctl daemon-reload')
        wait_unmet(c, 'n2', reason)
        if text:
            wait_reason(c, 'n1', text)
