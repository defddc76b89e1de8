# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the reasons and the exit status that `holdfast status` reports when a node cannot join. The
tests run the command on that node and on its peers.
"""
import os
import shutil
import time

import pytest

from lib import BIN, Cluster, check, sh
from test_state_loss import stop_daemon, replace_state

pytestmark = [pytest.mark.root, pytest.mark.slow]


def wait_status_reason(c, node, *parts, code=None):
    """Waits until one reason in the status contains all `parts`. If `code` is given, it also waits
    until `holdfast status` exits with that code.
    """

    def so():
        s = c.status(node)
        return s and any(all(p in reason for p in parts) for reason in s['verdict']['reasons'])

    c.wait(f'{node} to say "{" ... ".join(parts)}"', so)
    if code is not None:
        c.wait(
            f'exit status {code} on {node}',
            lambda: c.cli(node, 'status', check=False).returncode == code and so(),
        )


def test_wrong_key_name_or_firewall_is_reported(use_cluster):
    """Of seven nodes, one has the wrong key, one has the wrong cluster name, and one is behind a
    firewall. The status names each cause.
    """
    c = Cluster(nodes=7, extra='startup_wait = "1s";')
    use_cluster(c.up(start=False))
    sh(os.path.join(BIN, 'holdfast'), 'keygen', f'{c.dir}/other')
    c.write_config('n5', c.config_text('n5').replace(f'{c.dir}/key', f'{c.dir}/other'))
    c.write_config('n6', c.config_text('n6').replace('name = "e2e"', 'name = "test"'))
    c.deafen('n7')
    for n in c.names:
        c.start(n)
    c.wait_owner(c.names[:4])
    wait_status_reason(
        c, 'n1', 'node n5 signs its heartbeats with another key', f'Copy {c.dir}/key from n1 to n5'
    )
    wait_status_reason(c, 'n1', 'node n6 uses a different cluster name')
    wait_status_reason(
        c, 'n1', 'node n7 is up, but receives no heartbeats from this node', 'UDP port 7410', code=1
    )
    wait_status_reason(
        c, 'n5', 'node n1 signs its heartbeats with another key', 'from n1 to n5', code=2
    )
    wait_status_reason(c, 'n6', 'node n1 uses a different cluster name')
    wait_status_reason(c, 'n7', 'no heartbeats arrive from other nodes', 'firewall')
    output = c.cli('n1', 'fence', 'confirm', 'n5', check=False).stderr
    check(
        'Node n5 answers on the network' in output,
        f'who says that it is off should know that it is not: {output}',
    )
    # Fix the problems as the status messages advise.
    sh('cp', f'{c.dir}/key', f'{c.dir}/other')
    os.kill(c.agents['n5'].pid, 1)
    c.hear('n7')
    c.wait_members('n1', [n for n in c.names if n != 'n6'])


def test_wrong_port_or_address_is_reported(use_cluster):
    """One node uses another port, one has an unexpected address, and one is stopped."""
    c = Cluster(nodes=7, extra='startup_wait = "1s";')
    use_cluster(c.up(start=False))
    c.write_config('n6', c.config_text('n6').replace('port = 7410', 'port = 7510'))
    for n in c.names[:6]:
        c.write_config(
            n,
            open(f'{c.dir}/{n}/conf', encoding='utf-8')
            .read()
            .replace('"10.90.0.7"', '"10.90.0.77"'),
        )
    for n in c.names:
        c.start(n)
    c.wait_owner(c.names[:5])
    wait_status_reason(
        c, 'n1', 'node n6 is up, but holdfastd is not listening on port 7410'
    )
    wait_status_reason(
        c, 'n6', 'node n1 is up, but holdfastd is not listening on port 7510'
    )
    wait_status_reason(
        c, 'n1', 'node n7 sends its heartbeats from 10.90.0.7, which is not its address'
    )
    c.wait_members('n1', c.names[:5])  # The group can start before n5 has joined.
    c.agents['n5'].terminate()
    c.agents['n5'].wait()
    wait_status_reason(
        c, 'n1', 'node n5 has stopped cleanly. To start it there: systemctl start holdfast', code=1
    )
    c.run_in('n6', 'nft', 'add', 'table', 'inet', 'wall')
    c.run_in(
        'n6', 'nft', 'add', 'chain', 'inet', 'wall', 'in', '{ type filter hook input priority 0; }'
    )
    c.run_in(
        'n6',
        'nft',
        'add',
        'rule',
        'inet',
        'wall',
        'in',
        'udp',
        'dport',
        '7410',
        'reject',
        'with',
        'icmpx',
        'admin-prohibited',
    )
    wait_status_reason(
        c, 'n1', 'the firewall of node n6 rejects heartbeats. Open UDP port 7410 there'
    )


def test_stale_state_behind_firewall_is_reported(three_node_cluster):
    """A node restored from a backup is behind a firewall, so it cannot learn that its state is
    stale.
    """
    c = three_node_cluster
    c.wait_stable()
    stop_daemon(c, 'n3')
    shutil.copytree(f'{c.dir}/n3/state', f'{c.dir}/copy')
    c.start('n3')
    c.wait_stable()
    # The backup predates this start of the daemon, so the restored node will reuse this incarnation
    # number.
    stop_daemon(c, 'n3')
    replace_state(c, 'n3', f'{c.dir}/copy')
    c.deafen('n3')
    c.start('n3')
    wait_status_reason(c, 'n1', 'node n3 has an outdated state directory', 'firewall')
    # Let the daemon run longer than its previous incarnation did, so that its heartbeat sequence
    # numbers overtake the last ones of that incarnation.
    time.sleep(3)
    wait_status_reason(c, 'n1', 'node n3 has an outdated state directory', 'firewall')
    c.hear('n3')
    c.wait_stable()
    check(c.events('n3', 'state-lost'), 'it does not say that its state is old')


def test_one_way_link(use_cluster):
    """The second link of a node works in only one direction. No node may report "healthy"."""
    c = Cluster(links=2)
    use_cluster(c.up())
    c.wait_stable()
    for n in c.names:
        c.wait(f'{n} to be healthy', lambda n=n: c.status(n)['verdict']['level'] == 'healthy')
    c.run_in('n3', 'nft', 'add', 'table', 'inet', 'deaf')
    c.run_in(
        'n3', 'nft', 'add', 'chain', 'inet', 'deaf', 'in', '{ type filter hook input priority 0; }'
    )
    c.run_in('n3', 'nft', 'add', 'rule', 'inet', 'deaf', 'in', 'iifname', 'eth1', 'drop')
    for n in c.names:
        wait_status_reason(c, n, 'link 2 between n3 and n1, n2 is down', code=1)
