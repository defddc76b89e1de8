# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that connections survive the failover of a NAT firewall pair with Debian's conntrackd
(docs/firewall.md).

The client is on link 0 and the server on link 1. The firewalls never forward a packet back to its
source network; otherwise the standby would forward packets for the floating IP and appear to answer
them itself. They accept only packets of known connections and choose NAT ports at random, so a node
cannot continue a connection whose state was not replicated to it.
"""
import contextlib
import hashlib
import json
import os
import signal

import pytest

from lib import BIN, TOP, VIP, Cluster, Failure, check, check_single_owner, other_node, report, sh

pytestmark = pytest.mark.netns

OUTSIDE = '10.91.0.200'
SERVER = '10.91.0.100'
RULES = f'''table ip wall {{
chain forward {{
type filter hook forward priority filter; policy drop
iifname eth0 oifname eth0 drop
ct state established accept
iifname eth0 tcp flags & (syn | ack) == syn ct state new accept
}}
chain nat {{
type nat hook postrouting priority srcnat
oifname eth1 ip saddr 10.90.0.254 meta l4proto tcp snat to {OUTSIDE}:20000-29999 fully-random
}}
}}
'''
# An echo client. It sends a number, waits for the echo, and prints the time.
ECHO_CLIENT = f'''import socket, time
s = socket.create_connection(('{SERVER}', 7), 20)
n = 0
while True:
    n += 1
    s.sendall(b'%9d' % n)
    assert int(s.recv(9, socket.MSG_WAITALL)) == n
    print(time.monotonic_ns() // 1000, flush=True)
    time.sleep(0.005)
'''
DOWNLOAD_SERVER = '''import hashlib, os, socket, time
total = hashlib.sha256()
with socket.create_server(('', 80)) as s:
    c = s.accept()[0]
    c.recv(4096)
    c.sendall(b'HTTP/1.0 200 OK\\r\\n\\r\\n')
    while not os.path.exists('enough'):
        data = os.urandom(10000)
        c.sendall(data)
        total.update(data)
        time.sleep(0.01)
    c.close()
print(total.hexdigest())
'''
ECHO_SERVER = '''import socket
with socket.create_server(('', 7)) as s:
    c = s.accept()[0]
    while True:
        c.sendall(c.recv(9, socket.MSG_WAITALL))
'''


# Gives each node a private /run, in which the conntrackd check keeps a file. /run/lock is
# read-only, so the check fails if it writes there.
PRIVATE_RUN_MOUNTS = (
    'mount -t tmpfs tmpfs /run; mkdir /run/lock; mount -t tmpfs -o ro tmpfs /run/lock;'
)


class FirewallPair(Cluster):
    def __init__(self, wait='1s'):
        super().__init__(nodes=3, links=2, witnesses=['n3'], detection=None)
        self.others.append('s')
        self.conntrackd_processes = {}
        self.groups = f'''( {{ name = "wall"; resources = (
  {{ type = "connections"; name = "flows"; wait = "{wait}"; }},
  {{ type = "fip"; name = "inside"; address = "{VIP}/24"; depends = "flows"; }},
  {{ type = "fip"; name = "outside"; address = "{OUTSIDE}/24"; depends = "flows"; }} ); }} );
monitors = ( {{ type = "script"; name = "copying"; interval = "1s"; nodes = [ "n1", "n2" ]; \
command = [ "{BIN}/holdfast-connections", "check" ]; }} )'''

    def number(self, name):
        return 100 if name == 's' else super().number(name)

    def make_net(self):
        super().make_net()
        self.make_host('s')
        sh('ip', '-n', self.ns('s'), 'link', 'set', 'eth0', 'down')
        sh('ip', '-n', self.ns('c'), 'link', 'set', 'eth1', 'down')
        sh('ip', '-n', self.ns('c'), 'route', 'add', '10.91.0.0/24', 'via', VIP)

    def start_responder(self, node):
        """Starts the responder, and also sets up the firewall and conntrackd before the daemon
        starts.
        """
        super().start_responder(node)
        if node in self.witnesses:
            return
        sh(
            'ip',
            'netns',
            'exec',
            self.ns(node),
            'sh',
            '-c',
            'sysctl -qw net.ipv4.ip_forward=1; exec nft -f -',
            input=RULES,
        )
        self.copy(node)

    def copy(self, node):
        """Starts conntrackd with the configuration from the guide, adapted to this
        cluster."""
        with open(f'{TOP}/docs/firewall.md', encoding='utf-8') as f:
            text = 'Sync {' + f.read().partition('\nSync {')[2].partition('\n```')[0]
        here, there = self.address(node, 0), self.address(other_node(self, node), 0)
        outside = ''.join(f'\nIPv4_address {self.address(n, 1)}' for n in self.names)
        for old, new in (
            ('Address Ignore {', 'Address Ignore {' + outside),
            ('10.0.0.1\n', f'{here}\n'),
            ('10.0.0.2\n', f'{there}\n'),
            ('/run/', f'{self.dir}/{node}/'),
            ('General {', 'General {\n    Systemd no'),
        ):
            check(old in text, f'the page has no {old} any more')
            text = text.replace(old, new)
        with open(f'{self.dir}/{node}/conntrackd', 'w', encoding='ascii') as f:
            f.write(text)
        with contextlib.suppress(FileNotFoundError):
            # Remove the stale lock file, as systemd does in the setup from the guide.
            os.unlink(f'{self.dir}/{node}/conntrackd.lock')
        self.conntrackd_processes[node] = self.spawn(
            node, ['conntrackd', '-C', f'{self.dir}/{node}/conntrackd'], f'{node}.conntrackd'
        )

    def own_mounts(self, node):
        if node in self.witnesses:
            return ''
        return (
            f'mount --bind {self.dir}/{node}/conntrackd /etc/conntrackd/conntrackd.conf; '
            f'{PRIVATE_RUN_MOUNTS}'
        )

    def power_off(self, node):
        super().power_off(node)
        self.conntrackd_processes[node].kill()
        self.conntrackd_processes[node].wait()

    def wait_replicated(self, node, n):
        """Waits until `n` connections to the server have been replicated to the node."""

        def ask(*what):
            return sh(
                'conntrackd', '-C', f'{self.dir}/{node}/conntrackd', *what, check=False
            ).stdout

        try:
            self.wait(
                f'{node} to know {n} connections',
                lambda: ask('-e').count(f'ESTABLISHED src=10.90.0.254 dst={SERVER}') == n,
            )
        except Failure as failure:
            raise Failure(
                f'{failure}. It knows: {ask("-e")} {ask("-i")} {ask("-s", "network")}'
            ) from failure

    def times(self):
        with open(f'{self.dir}/talk', encoding='ascii') as f:
            return [int(t) for t in f.read().split('\n')[:-1]]


def last_online_event_contains(c, node, what):
    """Returns whether the node's latest resource-online event for "flows" contains `what`."""
    return (
        what
        in [json.dumps(e) for e in c.events(node, 'resource-online') if '"flows"' in json.dumps(e)][
            -1
        ]
    )


@pytest.mark.slow
def test_connections_survive_failover(use_cluster):
    """An echo session and a download survive a link cut, a power failure and a manual move."""
    c = use_cluster(
        FirewallPair(wait='10s')
    )  # committing the connections to the kernel takes more than the default 1 s on a busy host
    c.up()
    owner = c.wait_owner()
    w = c.start_watch()
    c.spawn('s', ['python3', '-c', ECHO_SERVER], 'echo')
    served = c.spawn('s', ['env', '-C', c.dir, 'python3', '-c', DOWNLOAD_SERVER], 'served')
    c.wait(
        'both servers',
        lambda: all(f':{p} ' in c.run_in('s', 'ss', '-Hltn').stdout for p in (7, 80)),
    )
    talk = c.spawn('c', ['python3', '-c', ECHO_CLIENT], 'talk')
    load = c.spawn('c', ['curl', '-sSf', '-o', f'{c.dir}/got', f'http://{SERVER}/'], 'curl')
    c.wait('the talk to begin', lambda: c.times())

    def goes_on(what, since):
        until = max(since + 500000, w.now())
        c.wait(
            f'the talk to go on after {what}',
            lambda: talk.poll() is not None or c.times()[-1] > until,
        )
        check(talk.poll() is None and load.poll() is None, f'{what}: a connection was cut')
        times = [since] + [t for t in c.times() if t > since]
        return f'{max(b - a for a, b in zip(times, times[1:])) / 1000:.0f} ms {what}'

    standby, gaps = other_node(c, owner), []
    for fault, what in ((c.cut, 'cut off'), (c.power_off, 'dead'), (None, 'moved')):
        c.wait_replicated(standby, 2)
        since = w.now()
        if fault:
            fault(owner)
        else:
            c.cli(owner, 'group', 'move', 'wall', standby, '--wait')
        c.wait_owner([standby])
        gaps.append(goes_on(what, since))
        check(
            last_online_event_contains(c, standby, ' connections are known'),
            f'{standby} does not say how many it knows',
        )
        if fault == c.cut:
            c.reconnect(owner)
        elif fault:
            c.boot(owner)
        c.wait_stable()
        owner, standby = standby, owner
    with open(f'{c.dir}/enough', 'w', encoding='ascii'):
        pass
    check(served.wait(60) == load.wait(60) == 0, 'the download did not end')
    with open(f'{c.dir}/got', 'rb') as f, open(f'{c.dir}/served', encoding='ascii') as told_by:
        check(
            hashlib.sha256(f.read()).hexdigest() == told_by.read().strip(), 'the download has gaps'
        )
    check_single_owner(w, 0, w.now())

    c.wait_group(owner, 'wall')
    # The group still moves if conntrackd is not running, and Holdfast reports that the connections
    # were lost.
    c.conntrackd_processes[standby].kill()
    c.conntrackd_processes[standby].wait()
    result = sh(
        'ip',
        'netns',
        'exec',
        c.ns(standby),
        'sh',
        '-c',
        f'{c.own_mounts(standby)} {BIN}/holdfast-connections check',
        check=False,
    )
    check(result.returncode == 1 and 'does not run' in result.stdout, f'check: {result.stdout}')
    c.cli(owner, 'group', 'move', 'wall', standby, '--wait')
    check(
        last_online_event_contains(
            c, standby, 'open connections are lost: conntrackd does not run'
        ),
        f'{standby} does not say that they are lost',
    )
    report(f'longest silence of a connection: {", ".join(gaps)}')


def run_check(c, node):
    return sh(
        'ip',
        'netns',
        'exec',
        c.ns(node),
        'sh',
        '-c',
        f'{c.own_mounts(node)} {BIN}/holdfast-connections check',
        check=False,
        timeout=60,
    )


@pytest.mark.slow
def test_conntrackd_is_cut_off_or_hangs(use_cluster):
    c = use_cluster(FirewallPair())
    c.up()
    owner = c.wait_stable()
    standby = other_node(c, owner)
    c.wait('the check to pass', lambda: run_check(c, standby).returncode == 0)

    # The new owner's kernel has conntrack entries for its own heartbeats, but none that were
    # replicated from the old owner.
    c.run_in(
        standby,
        'nft',
        'table ip cut { chain c { type filter hook input priority 0; ' 'udp dport 3780 drop; }; }',
    )
    c.wait_monitor(owner, 'copying', 'Error', standby)
    check('hears no other node' in run_check(c, standby).stdout, 'the check does not say why')
    sh('conntrackd', '-C', f'{c.dir}/{standby}/conntrackd', '-f', 'external')
    c.cli(owner, 'group', 'move', 'wall', standby, '--wait')
    check(
        last_online_event_contains(c, standby, ': 0 connections are known')
        or last_online_event_contains(c, standby, 'did not commit'),
        f'a wrong count: {c.events(standby, "resource-online")}',
    )

    for node in (owner, standby):
        c.conntrackd_processes[node].send_signal(signal.SIGSTOP)
    c.cli(standby, 'group', 'move', 'wall', owner, '--wait')
    check(c.address_owners() == [owner], 'the floating IP has not moved')
    check(
        last_online_event_contains(c, owner, 'did not commit within 1.000 s'),
        'the event does not name the cause',
    )
    for node in (owner, standby):
        check(not c.events(node, 'resource-timeout'), f'a resource has timed out on {node}')
    check('does not respond' in run_check(c, standby).stdout, 'the check does not say why')
