# SPDX-License-Identifier: GPL-3.0-or-later
"""A pair that the previous release has set up is upgraded and rolled back, node by node.

It runs an isolated nginx, PostgreSQL, and a service on a replicated volume, all under client load.
Between the two nodes of each round, both versions take over from each other.

The clients, the service and the status queries run at a low rate, so that they do not saturate the
emulated machines.
"""
import glob
import socket
import subprocess
import time

import pytest

import ledger
import vm_failover
from harness import TOP
from vm_service import (
    Client,
    guest,
    healthy,
    install_ledger,
    lab,
    map_nodes,
    on_both,
    package,
    wait,
)
from volume import FENCED_NODES, SECRET, STORAGE, VOLUME, make_volume

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

DATABASE, WEB = '10.77.0.100', '10.77.0.101'
CLUSTER = (
    'cluster = { name = "check"; takeover = "fence"; detection_time = "5s"; '
    f'stall_timeout = "30s"; flap_limit = 8; }};\n{FENCED_NODES}{STORAGE}'
)
PREPARE = f'''{SECRET}; umask 022; set -e; cd /etc/postgresql/*/main
echo 'host postgres postgres 10.77.0.0/24 trust' >>pg_hba.conf
printf "ledger.node = '%s'\\nshared_buffers = 16MB\\njit = off\\n" $(hostname) >>postgresql.conf
echo 'server {{ listen 80; return 200 $hostname; }}' >/etc/nginx/sites-available/default
install /bin/true /etc/holdfast/notify
systemctl disable --now nginx; systemctl enable holdfast; systemctl enable --now holdfast-notify'''
SERVERS = 'pgrep -ox nginx; pgrep -ox postgres; pgrep -x ledger; cat /proc/sys/*/random/boot_id'
CHECKSUM = 'cksum /usr/sbin/holdfastd'  # Between releases, both have the same version.
NOTIFIER = 'systemctl show -P MainPID holdfast-notify'


class SlowClient(Client):
    INTERVAL = 0.5


class WebClient(SlowClient):
    PAUSE = 0.5

    def connect(self):
        return None

    def ask(self, number):
        with socket.create_connection((self.address, 80), timeout=2) as link:
            link.sendall(b'GET / HTTP/1.0\r\n\r\n')
            return link.makefile().read().partition('\n\n')[2]


class Clients:
    def __init__(self):
        self.web, self.volume = WebClient(WEB), SlowClient(vm_failover.ADDRESS['copied'])
        self.rows = ledger.Ledger()
        self.rows.add_writer('client', lab.NS, DATABASE, timeout=3, pause=SlowClient.INTERVAL)

    def close(self):
        self.web.stop()
        self.volume.stop()
        self.rows.close()

    def find_servers(self, since):
        """Returns the nodes that have answered each client."""
        rows = {row[2] for row in self.rows.since(since, 'client')}
        return [set(self.web.served_since(since)), set(self.volume.served_since(since)), rows]

    def check(self, owner):
        """Waits until `owner` serves all clients, and checks that it has what they have written."""
        since = time.monotonic()
        wait(f'vm{owner}', lambda: all(f'vm{owner}' in s for s in self.find_servers(since)))
        assert not vm_failover.verify_files(owner, 'copied', self.volume.numbers())
        assert not self.rows.lost(lambda text: ledger.run_query(lab.NS, DATABASE, text))

    def describe(self, since):
        return (
            f'longest pauses: nginx {self.web.silence(since):.1f} s, volume '
            f'{self.volume.silence(since):.1f} s, PostgreSQL '
            f'{self.rows.longest_wait_ms(since, "client") / 1000:.1f} s; '
            f'{len(self.volume.acknowledged)} records and {len(self.rows.acknowledged)} rows so far'
        )


def find_package(version):
    if version == 'current':
        return package()
    directory = subprocess.check_output([f'{TOP}/tests/compat/build-previous-release'], text=True)
    return glob.glob(f'{directory.strip()}/holdfast_*~deb{lab.THIS_RELEASE}_*.deb')[0]


def install(i, version):
    return guest(i, f'dpkg -i /root/{version}.deb 2>&1')


def wait_healthy():
    wait('the cluster to be healthy', healthy, interval=8)


def set_up():
    install_ledger()
    for version in 'previous', 'current':
        map_nodes(lambda i, v=version: lab.put(i, find_package(v), f'/root/{v}.deb'))
    map_nodes(lambda i: install(i, 'previous'))
    guest(1, 'holdfast keygen /etc/holdfast/key')
    key = guest(1, 'base64 -w0 /etc/holdfast/key')
    guest(2, f'umask 077; echo {key} | base64 -d >/etc/holdfast/key')
    on_both(PREPARE)
    volume = '{ type = "volume"; name = "volume"; volume = "data"; },'
    group = vm_failover.group('copied', VOLUME, 'depends = [ "volume" ];', volume)
    group = group.replace('" ]; } ); }', '", "2000" ]; } ); }')  # the ledger's idle interval in ms
    make_volume(CLUSTER, group, 'true')
    wait_healthy()
    guest(1, f'holdfast service add nginx --address {WEB}/24 --isolate --check http://{WEB}/')
    guest(1, 'pg_ctlcluster $(pg_lsclusters -h | cut -d" " -f1,2) start')
    guest(1, f'holdfast postgres create --address {DATABASE}/24 --yes')
    wait_healthy()
    ledger.run_query(lab.NS, DATABASE, ledger.Ledger.TABLE)
    on_both('sync')


@pytest.fixture(scope='module')
def clients(machines):
    find_package('previous')  # A build beside the machines would starve them.
    machines.use_image('-upgrade', 'postgresql nginx-light')
    machines.diagnostics += '; holdfast volume list; journalctl -b -t holdfast-db -n 20 --no-pager'
    machines.start(2, set_up, ('san=0', 'data=512M', 'mem=512'))
    running = Clients()
    yield running
    running.close()


def move_groups(clients, target):
    for group, owner in vm_failover.owners().items():
        if owner != target:
            guest(target, f'holdfast group move {group} vm{target} --wait')
    clients.check(target)
    assert set(vm_failover.owners().values()) == {target}


def move_and_fail(clients, i):
    """Node i takes over in a planned move, and its peer after a power cut."""
    move_groups(clients, i)
    lab.power(i, 'off')
    clients.check(3 - i)
    lab.power(i, 'on')
    wait_healthy()


def change_version(clients, i, version):
    """No server may restart or move, except for the standby database in a rollback."""
    (owner,) = set(vm_failover.owners().values())
    before, old, since = on_both(SERVERS), guest(i, CHECKSUM), time.monotonic()
    notifier = guest(i, NOTIFIER)
    output = install(i, version)
    if version == 'previous':
        guest(i, 'systemctl restart holdfast')
    assert guest(i, NOTIFIER) not in (notifier, '0\n')
    assert guest(i, CHECKSUM) != old
    compare = 'cmp /proc/$(systemctl show -P MainPID holdfast)/exe /usr/sbin/holdfastd 2>&1'
    assert not guest(i, compare, check=False), f'the old daemon still runs: {output}'
    wait_healthy()
    clients.check(owner)
    after = on_both(SERVERS)
    assert after[owner - 1] == before[owner - 1] and (after == before or version == 'previous')
    assert clients.find_servers(since) == [{f'vm{owner}'}] * 3
    print(f'vm{i} has the {version} version; {clients.describe(since)}')
    guest(i, 'sync')


# ---- tests; each builds on the state that the previous one left ----


def test_upgrade(clients):
    """The standby is upgraded first, and then the node that runs the services."""
    move_groups(clients, 1)
    change_version(clients, 2, 'current')
    move_and_fail(clients, 2)
    change_version(clients, 1, 'current')


def test_rollback(clients):
    """As docs/install.md describes, each node gives up its groups first."""
    move_groups(clients, 1)
    change_version(clients, 2, 'previous')
    move_and_fail(clients, 2)
    move_groups(clients, 2)
    change_version(clients, 1, 'previous')
    move_groups(clients, 1)
