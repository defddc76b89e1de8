# SPDX-License-Identifier: GPL-3.0-or-later
"""Routes and rules that belong to floating IPs (docs/operations.md, G25)."""
import signal
import subprocess

import pytest

from lib import VIP, VIP6, check, never_two, other, report, sh
from test_configuration import Configured
from test_hot_restart import kill_and_start
from test_kernel import nothing_lost, ready

pytestmark = [pytest.mark.root, pytest.mark.slow]

GATEWAY = '10.90.0.254'
OURS = 'proto 72'


def shown(c, node):
    """What the node has of ours."""
    seen = [sh('ip', '-n', c.ns(node), *what).stdout for what in (
        ('-4', 'route', 'show', 'table', 'all'), ('-6', 'route', 'show', 'table', 'all'), ('rule',), ('-6', 'rule'))]
    return [line.strip() for line in ''.join(seen).splitlines() if OURS in line]


def complete(c, node, gateway=GATEWAY):
    lines = shown(c, node)
    return len(lines) == 5 and f'10.91.0.0/16 via {gateway} dev eth0 {OURS} src {VIP}' in lines


def test_routes(use_cluster):
    """They are where their address is, whatever happens to it, and change while it stays."""
    c = Configured(extra='stall_timeout = "10s";')
    c.groups = f'''( {{ name = "web"; resources = (
  {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; rules = "table 100";
     routes = [ "10.91.0.0/16 via {GATEWAY}", "default via {GATEWAY} table 100" ]; }},
  {{ type = "fip"; name = "fip2"; address = "{VIP6}/64"; check = "100ms"; rules = "table 100"; routes = "default via fd90::254"; }} ); }} )'''
    use_cluster(c.up())
    owner, w = ready(c)
    heir = other(c, owner)
    check(complete(c, owner) and not shown(c, heir), f'{owner} has {shown(c, owner)}, {heir} {shown(c, heir)}')

    sh('ip', '-n', c.ns(owner), 'addr', 'del', f'{VIP}/24', 'dev', 'eth0')
    sh('ip', '-n', c.ns(owner), 'addr', 'del', f'{VIP6}/64', 'dev', 'eth0')
    c.wait('the addresses to be back with their routes', lambda: complete(c, owner))
    sh('ip', '-n', c.ns(owner), 'route', 'del', '10.91.0.0/16')
    c.wait('an event', lambda: c.events(owner, 'route-restored'))
    check(complete(c, owner), f'not put back: {shown(c, owner)}')

    sh('ip', '-n', c.ns(owner), 'route', 'add', 'unreachable', GATEWAY, 'scope', 'link')
    sh('ip', '-n', c.ns(owner), 'route', 'del', '10.91.0.0/16')
    c.wait('all nodes to say that it is missing', lambda: all(
        f'group web lacks a route to some clients on {owner}: route ' in c.cli(n, 'status', check=False).stdout
        for n in c.names))
    sh('ip', '-n', c.ns(owner), 'route', 'del', 'unreachable', GATEWAY)
    c.wait('it to be back', lambda: complete(c, owner) and not c.group(heir, 'web')['obstacles'])

    since = w.now()
    new = GATEWAY.replace('254', '253')
    c.apply(c.config_text('n1').replace(f'10.91.0.0/16 via {GATEWAY}', f'10.91.0.0/16 via {new}'))
    c.wait('the other gateway', lambda: complete(c, owner, new))
    c.settled(1)

    with subprocess.Popen(['ip', '-n', c.ns(owner), 'monitor', 'route', 'rule'], stdout=subprocess.PIPE, text=True) as monitor:
        kill_and_start(c, owner)
        c.wait_stable()
        monitor.send_signal(signal.SIGTERM)
        gone = [line for line in monitor.stdout if OURS in line and line.startswith('Deleted')]
    check(not gone and complete(c, owner, new), f'removed by the next agent: {gone}')
    silence = nothing_lost(c, w, since)

    c.cli(owner, 'group', 'move', 'web', heir, '--wait')
    c.wait('the routes on the new owner', lambda: complete(c, heir, new))
    check(complete(c, heir, new) and not shown(c, owner), f'{owner} has {shown(c, owner)}, {heir} {shown(c, heir)}')
    never_two(w, since, w.now())
    report(f'moved with their address; longest silence before that {silence:.0f} ms')
