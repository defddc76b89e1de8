# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the routes and routing rules that belong to floating IPs (docs/design/operations.md,
G25)."""
import shlex
import signal
import subprocess

import pytest

from lib import BIN, VIP, VIP6, Cluster, check, check_single_owner, other_node, report, sh
from test_configuration import ConfigCluster
from test_hot_restart import kill_and_start
from test_bpf_datapath import check_no_request_lost, wait_datapath_ready

pytestmark = [pytest.mark.root, pytest.mark.slow]

GATEWAY = '10.90.0.254'
HOLDFAST_PROTO = 'proto 72'


def installed_routes(c, node):
    """Returns the routes and rules that Holdfast has installed on the node."""
    seen = [
        sh('ip', '-n', c.ns(node), *what).stdout
        for what in (
            ('-4', 'route', 'show', 'table', 'all'),
            ('-6', 'route', 'show', 'table', 'all'),
            ('rule',),
            ('-6', 'rule'),
        )
    ]
    return [line.strip() for line in ''.join(seen).splitlines() if HOLDFAST_PROTO in line]


def has_all_routes(c, node, gateway=GATEWAY):
    lines = installed_routes(c, node)
    return (
        len(lines) == 5
        and f'10.91.0.0/16 via {gateway} dev eth0 {HOLDFAST_PROTO} src {VIP}' in lines
    )


def test_routes_follow_floating_ip(use_cluster):
    """Routes follow their address, are restored after removal, and can be changed without an
    outage.
    """
    c = ConfigCluster(extra='stall_timeout = "10s";')
    c.groups = f'''( {{ name = "web"; resources = (
  {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; rules = "table 100";
     routes = [ "10.91.0.0/16 via {GATEWAY}", "default via {GATEWAY} table 100" ]; }},
  {{ type = "fip"; name = "fip2"; address = "{VIP6}/64"; check = "100ms"; rules = "table 100"; \
routes = "default via fd90::254"; }} ); }} )'''
    use_cluster(c.up())
    owner, w = wait_datapath_ready(c)
    standby = other_node(c, owner)
    check(
        has_all_routes(c, owner) and not installed_routes(c, standby),
        f'{owner} has {installed_routes(c, owner)}, {standby} {installed_routes(c, standby)}',
    )

    sh('ip', '-n', c.ns(owner), 'addr', 'del', f'{VIP}/24', 'dev', 'eth0')
    sh('ip', '-n', c.ns(owner), 'addr', 'del', f'{VIP6}/64', 'dev', 'eth0')
    c.wait('the addresses to be back with their routes', lambda: has_all_routes(c, owner))
    sh('ip', '-n', c.ns(owner), 'route', 'del', '10.91.0.0/16')
    c.wait('an event', lambda: c.events(owner, 'route-restored'))
    check(has_all_routes(c, owner), f'not put back: {installed_routes(c, owner)}')

    sh('ip', '-n', c.ns(owner), 'route', 'add', 'unreachable', GATEWAY, 'scope', 'link')
    sh('ip', '-n', c.ns(owner), 'route', 'del', '10.91.0.0/16')
    c.wait(
        'all nodes to say that it is missing',
        lambda: all(
            f'group web has a warning on {owner}: missing route '
            in c.cli(n, 'status', check=False).stdout
            for n in c.names
        ),
    )
    sh('ip', '-n', c.ns(owner), 'route', 'del', 'unreachable', GATEWAY)
    c.wait(
        'it to be back',
        lambda: has_all_routes(c, owner) and not c.group(standby, 'web')['unmet_prerequisites'],
    )

    since = w.now()
    new = GATEWAY.replace('254', '253')
    c.apply(c.config_text('n1').replace(f'10.91.0.0/16 via {GATEWAY}', f'10.91.0.0/16 via {new}'))
    c.wait('the other gateway', lambda: has_all_routes(c, owner, new))
    c.wait_config_applied(1)

    with subprocess.Popen(
        ['ip', '-n', c.ns(owner), 'monitor', 'route', 'rule'], stdout=subprocess.PIPE, text=True
    ) as monitor:
        kill_and_start(c, owner)
        c.wait_stable()
        monitor.send_signal(signal.SIGTERM)
        gone = [
            line for line in monitor.stdout if HOLDFAST_PROTO in line and line.startswith('Deleted')
        ]
    check(not gone and has_all_routes(c, owner, new), f'removed by the next agent: {gone}')
    longest_gap = check_no_request_lost(c, w, since)

    c.cli(owner, 'group', 'move', 'web', standby, '--wait')
    c.wait('the routes on the new owner', lambda: has_all_routes(c, standby, new))
    check(
        has_all_routes(c, standby, new) and not installed_routes(c, owner),
        f'{owner} has {installed_routes(c, owner)}, {standby} {installed_routes(c, standby)}',
    )
    check_single_owner(w, since, w.now())
    report(f'moved with their address; longest silence before that {longest_gap:.0f} ms')


def test_address_without_a_route_back(use_cluster):
    """The client is the gateway of both networks, and has an address in a remote one."""
    c = ConfigCluster(links=2)
    address, remote = c.address('c', 1).rpartition('.')[0] + '.100', '198.51.100.7'
    c.groups = f'''( {{ name = "web"; resources = (
  {{ type = "fip"; name = "back"; address = "{address}/24"; }} ); }} )'''
    use_cluster(c)
    Cluster.up(c)
    owner = c.wait_group('n1', 'web')['current']
    c.ip('c', f'address add {remote}/32 dev lo')

    def list_notes(node):
        return [p for p in c.status(node)['verdict']['problems'] if p['code'] == 'no-return-route']

    def reaches(source):
        ping = 'ping', '-c1', '-W1', '-I', source, address
        return c.run_in('c', *ping, check=False).returncode == 0

    assert not list_notes(owner)
    for node in c.names:
        c.ip(node, f'route add default via {c.address("c", 0)}')
        c.run_in(node, 'sysctl', 'net.ipv4.conf.all.rp_filter=1')
    assert reaches(c.address('c', 1)) and not reaches(remote)
    assert all(map(list_notes, c.names))
    command = list_notes(owner)[0]['remedy'].partition('holdfast ')[2]
    checked = c.run_in(owner, f'{BIN}/holdfast', 'config', 'check', f'{c.dir}/{owner}/conf')
    assert command in ' '.join((checked.stdout + checked.stderr).split())

    c.cli(owner, *shlex.split(command.replace('GATEWAY', c.address('c', 1))))
    c.wait('the remote client', lambda: reaches(remote))
    assert reaches(c.address('c', 1)) and not any(map(list_notes, c.names))
