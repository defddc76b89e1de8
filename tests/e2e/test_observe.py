# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests `holdfast observe`, which observes a pair of Debian's keepalived during a failover and
during a duplicate address.

Its report is compared with what a client saw. Observing must not change the state of any node.
"""
import json
import os
import re
import signal
import time

import pytest

from lib import BIN, check, require_dependency, report, sh
from test_network_managers import PingClient, NetworkManagerCluster, start_keepalived

pytestmark = pytest.mark.root

KEEPALIVED_VIP = '10.90.0.210'
# The tolerated difference, in seconds, between the reported and the observed outage.
TOLERANCE_S = 0.1
CHECK = 'vrrp_script gone { script "/nowhere/check" }\n'


class Observer:
    """A `holdfast observe` process on one node, with text or JSON output."""

    def __init__(self, c, node, *options):
        self.c, self.path = c, f'{c.dir}/{node}.observe'
        self.process = c.spawn(
            node,
            [f'{BIN}/holdfast', 'observe', *options, f'{c.dir}/followed.conf'],
            f'{node}.observe',
        )

    def text(self):
        with open(self.path, encoding='utf-8') as f:
            return f.read()

    def end(self):
        self.process.send_signal(signal.SIGINT)
        return self.process.wait(20)


def network_state(c, node):
    """Returns the externally visible network state of a node."""
    commands = (
        'ip -d link',
        'ip addr',
        'ip route show table all',
        'ip -6 route show table all',
        'ip rule',
        'ss -Hlntu',
        'nft list ruleset',
        'bpftool net',
        'tc qdisc',
    )
    return {
        command: sorted(c.run_in(node, *command.split()).stdout.splitlines())
        for command in commands
    }


def longest_outage(client, since):
    """Returns the longest gap between replies, in seconds."""
    times = [at for at, _ in client.replies() if at > since - 0.1]
    return max(b - a for a, b in zip(times, times[1:]))


def reported_outage(text):
    """Returns the outage of the first failover in the output, in seconds."""
    number, unit = re.search(r'moved from.* outage of ([0-9.]+) (ms|s)', text).groups()
    return float(number) / (1000 if unit == 'ms' else 1)


@pytest.mark.serial
def test_observe_keepalived(use_cluster):
    require_dependency('daemons')
    c = use_cluster(NetworkManagerCluster())
    c.make_net()
    start_keepalived(c, 'n1', KEEPALIVED_VIP, '200')
    start_keepalived(c, 'n2', KEEPALIVED_VIP)
    c.wait(
        'the address',
        lambda: KEEPALIVED_VIP in c.addresses('n1') and KEEPALIVED_VIP not in c.addresses('n2'),
    )
    with open(f'{c.here("n2")}/run/keepalived.conf', encoding='ascii') as f:
        text = f.read()
    with open(f'{c.dir}/followed.conf', 'w', encoding='ascii') as f:
        f.write(CHECK + text.replace('priority', 'track_script { gone }\n priority'))
    client = PingClient(c, KEEPALIVED_VIP)
    c.wait('replies', lambda: client.answered(0))
    before = {node: network_state(c, node) for node in c.names}
    standby, third = Observer(c, 'n2', '--json'), Observer(c, 'n3')
    c.wait(
        'it to see the owner',
        lambda: f'{KEEPALIVED_VIP}: ' in third.text()
        and c.run_in('n2', 'cat', '/proc/net/packet').stdout.count('0806'),
    )
    check(
        {node: network_state(c, node) for node in c.names} == before,
        'something is different while it runs',
    )

    since = time.time()
    c.cut('n1', 0)
    c.wait(
        'the failover', lambda: 'moved from' in third.text() and client.answered(time.time() - 0.1)
    )
    real = longest_outage(client, since)
    reported = [reported_outage(third.text())]
    c.reconnect('n1', 0)
    c.wait(
        'its return',
        lambda: third.text().count('moved from') == 2 and KEEPALIVED_VIP not in c.addresses('n2'),
    )

    sh('ip', '-n', c.ns('n2'), 'addr', 'add', f'{KEEPALIVED_VIP}/24', 'dev', 'eth0')
    c.wait('both to be seen', lambda: 'two owners: ' in third.text())
    sh('ip', '-n', c.ns('n2'), 'addr', 'del', f'{KEEPALIVED_VIP}/24', 'dev', 'eth0')
    c.wait('one to be seen', lambda: 'address conflict ended' in third.text())
    check((standby.end(), third.end()) == (1, 1), 'the exit status is not 1')

    c.wait(
        'all to be as before', lambda: {node: network_state(c, node) for node in c.names} == before
    )
    found = json.loads(standby.text())
    address = found['addresses'][0]
    reported.append(address['nobody'][0]['seconds'])
    check(
        all(abs(one - real) <= TOLERANCE_S for one in reported),
        f'the client was without it for {real:.3f} s; told were {reported}',
    )
    check(address['two'] and len(address['nobody']) == 2, f'told was {address}')
    check(
        [one['problem'] for one in found['checks']] == ['/nowhere/check does not exist'],
        f'checks: {found["checks"]}',
    )
    check(
        KEEPALIVED_VIP in found['config'] and 'check gone does not work' in third.text(),
        'the configuration or the check is missing',
    )
    check(not os.path.exists(f'/proc/{standby.process.pid}'), 'it still runs')
    report(
        f'outage {real * 1000:.0f} ms, told as {reported[1] * 1000:.0f} and from a third node '
        f'{reported[0] * 1000:.0f} ms'
    )
