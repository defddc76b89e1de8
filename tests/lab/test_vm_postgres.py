# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests a PostgreSQL primary and standby on two VMs that can fence each other. The tests use the
Holdfast package and Debian's own systemd units. They include a power cut that loses unflushed data.
"""
import contextlib
import os
import time

import pytest

import ledger
from vm_service import (
    map_nodes,
    guest,
    install,
    lab,
    on_both,
    start_cluster,
    status,
    is_cluster_online,
    wait,
)
from volume import FENCED_NODES, SECRET

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

ADDRESS = '10.77.0.100'
BOOT_ID = 'cat /proc/sys/kernel/random/boot_id'
rows = ledger.Ledger()


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.use_image('-pair', 'postgresql')
    machines.diagnostics += '; journalctl -b -t holdfast-db -n 40 --no-pager'
    machines.start(2, set_up)
    yield
    rows.close()


def set_up():
    install()
    on_both(
        f"""{SECRET}; cd /etc/postgresql/*/main || exit
echo 'host postgres postgres 10.77.0.0/24 trust' >>pg_hba.conf
printf "ledger.node = '%s'\\nshared_buffers = 16MB\\njit = off\\n" $(hostname) >>postgresql.conf
rm -f /etc/systemd/system-generators/postgresql-generator  # the image has none, to boot faster
systemctl enable holdfast postgresql && systemctl restart postgresql"""
    )
    start_cluster(
        f'cluster = {{ name = "lab"; takeover = "fence"; detection_time = "3s"; }};\n'
        f'{FENCED_NODES}\ngroups = ();'
    )
    wait('the cluster', is_cluster_online)


def run_query(text):
    def answered():
        with contextlib.suppress(OSError):
            return [ledger.run_query(lab.NS, ADDRESS, text, timeout=20)]
        return None

    return wait(f'an answer to {text}', answered)[0]


def wait_for_write(by=('vm1', 'vm2')):
    since = time.monotonic()
    return wait(
        f'a row to be written by {by}',
        lambda: [row[2] for row in rows.since(since, 'client') if row[2] in by],
    )[0]


def wait_for_primary():
    """Waits until the standby is in sync, and returns the number of the primary's VM."""

    def whole():
        states = {
            (d.get('status'), d.get('current'))
            for s in map_nodes(status)
            for d in (s or {}).get('databases') or [{}]
        }
        return len(states) == 1 and states.copy().pop()[0] == 'Normal' and states.pop()[1]

    if not rows.threads:
        run_query(ledger.Ledger.TABLE.replace('TABLE', 'TABLE IF NOT EXISTS') + '; TRUNCATE ledger')
        rows.add_writer('client', lab.NS, ADDRESS, timeout=3, pause=0.1)
    wait_for_write()
    return int(wait('a primary with its standby', whole)[2:])


def check_rows():
    lost = rows.lost(run_query)
    assert not lost, f'{len(lost)} acknowledged rows are lost: {lost[:5]}'


# ---- tests; each builds on the state that the previous one left ----


def test_one_command_creates_pair():
    """One command turns two standalone PostgreSQL servers, both managed by systemd, into a primary
    and a standby."""
    wait('both servers', lambda: all('online' in output for output in on_both('pg_lsclusters')))
    guest(1, "cd /; runuser -u postgres -- psql -c 'CREATE TABLE before AS SELECT 1'")
    # Machines from one image share a system identifier, and `create` refuses a second primary.
    guest(2, "systemctl stop 'postgresql@*'")
    guest(1, f'holdfast postgres create --address {ADDRESS}/24 --yes')
    assert wait_for_primary() == 1 and run_query('SELECT count(*) FROM before') == [
        '1'
    ], 'the data of vm1 are not served'


def switch_over():
    other = 3 - wait_for_primary()
    boots = on_both(BOOT_ID)
    guest(1, f'holdfast group move db vm{other} --wait')
    wait_for_write([f'vm{other}'])
    check_rows()
    assert wait_for_primary() == other and on_both(BOOT_ID) == boots, 'a node was fenced'


@pytest.mark.parametrize('_repetition', range(int(os.environ.get('SWITCHOVERS') or 1)))
def test_switchover(_repetition):
    """The standby becomes the primary while a client writes, and no node is fenced."""
    switch_over()


@pytest.mark.parametrize('repetition', range(int(os.environ.get('POWER_CUTS') or 1)))
def test_power_cut(repetition):
    """No row is lost when the primary loses power. The former primary rejoins as the standby."""
    lost = wait_for_primary()
    lab.power(lost, 'off')
    wait_for_write([f'vm{3 - lost}'])
    check_rows()
    lab.power(lost, 'on')  # in case fencing has left the VM off
    assert (
        wait_for_primary() != lost
        and 'active' not in guest(lost, "systemctl is-active 'postgresql@*'", check=False).split()
    ), 'the node is not the standby, or Debian has started a second server'
    if repetition == 0:
        switch_over()
