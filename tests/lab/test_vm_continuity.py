# SPDX-License-Identifier: GPL-3.0-or-later
"""Stock MariaDB on a replicated volume outlasts network outages and pauses, on real DRBD
(docs/design/parking.md, L38). The cluster has one network, and vm3 is a witness.
"""
import json
import subprocess
import threading
import time

import pytest

import test_vm_volume as volume
from test_vm_volume import wait_in_sync
from vm_mariadb import ADD_DATABASE, ALL, DATABASE, DISK, in_image, query
from vm_service import guest, lab, wait

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

CONFIG = '''cluster = { name = "check"; detection_time = "1s"; stall_timeout = "20s"; };
nodes = ( { name = "vm1"; links = [ "10.77.0.1" ]; }, { name = "vm2"; links = [ "10.77.0.2" ]; },
          { name = "vm3"; links = [ "10.77.0.3" ]; witness = true; } );
groups = ();
'''


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.use_image('-volume', volume.PACKAGES)
    machines.diagnostics += '; holdfast volume list; cat /proc/drbd'
    machines.start(len(ALL), set_up, ('san=0', 'data=1G', 'mem=512'))


def set_up():
    volume.set_up(CONFIG)
    print(guest(1, f'{ADD_DATABASE} --from vm1 --empty-disk {DISK} --size 300M 2>&1'))
    wait('the table', lambda: query('CREATE TABLE unsynced (n BIGINT) ENGINE=MyISAM') is not None)


class Session(threading.Thread):
    """Inserts rows over one connection. MyISAM acknowledges a row without syncing it."""

    def __init__(self):
        super().__init__(daemon=True)
        options = '--no-defaults', '--skip-reconnect', '--unbuffered', '-ushop', '-pshop', '-NB'
        self.client = subprocess.Popen(
            [*in_image(), 'mariadb', *options, '-h', DATABASE, 'shop'],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.rows, self.done = {}, threading.Event()

    def run(self):
        while not self.done.wait(0.1):
            row = time.time_ns()
            inserts = ''.join(f'INSERT INTO {t} VALUES ({row});' for t in ('ledger', 'unsynced'))
            print(inserts, 'SELECT 1;', file=self.client.stdin, flush=True)
            if not self.client.stdout.readline():
                return
            self.rows[row] = time.monotonic()

    def wait_for_rows(self):
        count = len(self.rows)
        wait('a commit', lambda: len(self.rows) > count + 5 or not self.is_alive())
        assert self.is_alive(), 'the connection was lost'

    def __enter__(self):
        self.start()
        self.wait_for_rows()
        return self

    def __exit__(self, error, *_):
        try:
            if not error:
                self.wait_for_rows()
        finally:
            self.done.set()
            self.client.kill()
            self.client.wait()
        if not error:
            times = list(self.rows.values())
            print(f'longest pause: {max(b - a for a, b in zip(times, times[1:])):.1f} s')
            stored = wait('the rows', lambda: query('SELECT * FROM unsynced'))
            assert set(self.rows) <= set(map(int, stored.split()))


def find_instance():
    owner = wait_in_sync()
    return owner, guest(owner, 'systemctl show -p MainPID mariadb')


def list_events(node):
    return json.loads(guest(node, 'holdfast events -n 1000 --json'))['events']


def count_resumptions(node):
    return [e['name'] for e in list_events(node)].count('group-unparked')


@pytest.mark.parametrize('seconds', (1, 5, 30))
def test_network_outage(seconds):
    instance = find_instance()
    resumptions = count_resumptions(instance[0])
    with Session():
        lab.cut(instance[0], 0, 'drop')
        lab.cut(3, 0, 'drop')
        time.sleep(seconds)  # the length of the fault
        lab.reconnect(3, 0)
        lab.reconnect(instance[0], 0)
    assert find_instance() == instance
    assert seconds == 1 or count_resumptions(instance[0]) > resumptions


@pytest.mark.parametrize('how', ('stop', 'pause'))
def test_paused_owner(how):
    instance = find_instance()
    with Session():
        lab.freeze(instance[0], 2, how)
    assert find_instance() == instance


def test_replaced_owner_returns_without_a_split_brain():
    first, _ = find_instance()
    with volume.Writer() as writer:
        lab.cut(first, 0, 'drop')
        wait('the takeover', lambda: volume.owner() == 3 - first)
        writer.wait_for_row()
        guest(first, 'systemctl is-active mariadb')
        lab.reconnect(first, 0)
        assert wait_in_sync() == 3 - first
    assert not [e['message'] for e in list_events(first) if 'disk has failed' in e['message']]
    guest(3, 'holdfast volume verify mariadb-data')
    guest(3, f'holdfast group move mariadb vm{first} --wait')
