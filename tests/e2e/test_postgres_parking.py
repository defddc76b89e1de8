# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests a PostgreSQL primary that outlasts its lease (docs/design/parking.md, L40 and L41)."""
import os
import signal
import time

import pytest

import ledger
from lib import VIP, report
from postgres_cluster import Databases, pair
from test_postgres_hangs import suspend

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]


def block_all(c, blocked=True):
    for node in c.names:
        c.block(node, blocked)


def answers_locally(c, node, query):
    """Returns the result of a query over TCP on the node itself, or None without an answer."""
    try:
        return ledger.run_query(c.ns(node), c.address(node, 0), query, timeout=1)
    except OSError:
        return None


def test_primary_continues_after_an_outage():
    with pair() as c:
        primary = c.settle()
        postmaster = c.postmaster(primary)
        with c.open_session(VIP) as floating, c.open_session(c.address(primary, 0)) as direct:
            for seconds in 1, 5, 30:
                resumed = len(c.events(primary, 'group-unparked'))
                block_all(c)
                time.sleep(seconds)
                block_all(c, False)
                since = time.monotonic()
                c.wait_written()
                report(f'commits resume {time.monotonic() - since:.1f} s after {seconds} s')
                assert c.settle() == primary and c.postmaster(primary) == postmaster
                assert len(c.events(primary, 'group-unparked')) > resumed or seconds == 1
                assert floating.ask('SELECT 1') == direct.ask('SELECT 1') == ['1']
        c.check_rows('after the outages')


def test_connection_that_the_parked_server_closes_is_not_left_hanging():
    """The server's last message reaches the client when the group resumes (K25)."""
    with pair() as c:
        c.settle()
        with c.open_session(VIP) as session:
            session.ask("SET idle_session_timeout = '3s'")
            block_all(c)
            time.sleep(4)
            block_all(c, False)
            session.sock.settimeout(15)
            with pytest.raises(ledger.ServerError, match='idle-session timeout'):
                session.rows()


def test_replaced_primary_answers_no_client():
    with pair() as c:
        old = c.settle()
        new = c.other(old)
        c.block(old)
        c.wait_written([new])
        assert c.group(old, 'db')['parked']
        assert answers_locally(c, old, 'SELECT 1') is None
        c.signal(old, signal.SIGSTOP, tree=False)
        c.block(old, False)
        with pytest.raises(OSError):
            ledger.run_query(c.ns('c'), c.address(old, 0), 'SELECT 1', timeout=3)
        c.signal(old, signal.SIGCONT, tree=False)
        assert c.settle() == new and not c.events(old, 'group-unparked')
        c.check_rows('after the failover')
        # A standby is not filtered, although it has been the primary.
        c.block(old)
        c.wait('the lease to end', lambda: len(c.events(old, 'lease-expired')) > 1)
        assert answers_locally(c, old, 'SELECT pg_is_in_recovery()') == ['t']


@pytest.mark.parametrize('stage', ['preparing-shutdown', 'shutting-down'])
def test_switchover_does_not_wait_for_blocked_replication(stage):
    """The node gets no lease until the primary has stopped, so the standby cannot answer (L41)."""
    with pair() as c:
        old = c.settle()
        # This process holds the primary in that stage until the lease has ended.
        process = 'autovacuum launcher' if stage == 'shutting-down' else 'checkpointer'
        holder = suspend(c, old, process)
        c.cli(old, 'group', 'move', 'db', c.other(old), '--no-wait')
        c.wait(stage, lambda: f'-> {stage}' in c.log(old))
        block_all(c)
        c.wait('the lease to end', lambda: c.events(old, 'lease-expired'))
        os.kill(holder, signal.SIGCONT)
        block_all(c, False)
        assert c.settle() == c.other(old)
        assert 'received immediate shutdown request' not in c.log(old)
        c.check_rows('after the switchover')


def test_filter_follows_the_configuration():
    """A primary that was promoted without the filter, as by version 0.10.0, gets it later."""
    with pair() as c:
        c.settle()
        c.change('park_timeout = "1m";', 'park_timeout = "0s";')
        c.cli('n1', 'group', 'move', 'db', c.other(c.settle()), '--wait')
        primary = c.settle()
        postmaster = c.postmaster(primary)
        c.change('park_timeout = "0s";', 'park_timeout = "4s";')
        assert c.settle() == primary and c.postmaster(primary) == postmaster
        block_all(c)
        c.wait('the group to be parked', lambda: c.events(primary, 'group-parked'))
        assert answers_locally(c, primary, 'SELECT 1') is None
        c.wait(
            'the demotion after park_timeout',
            lambda: answers_locally(c, primary, 'SELECT pg_is_in_recovery()') == ['t'],
        )
        block_all(c, False)
        c.settle()
        c.check_rows('after park_timeout')


def test_primary_without_a_filter_is_not_parked(use_cluster):
    c = use_cluster(Databases())
    c.has_bpffs = False
    c.set_up().create()
    c.write()
    old = c.settle()
    c.block(old)
    c.wait_written([c.other(old)])
    c.wait(
        'the demotion', lambda: answers_locally(c, old, 'SELECT pg_is_in_recovery()') == ['t']
    )
    assert not c.events(old, 'group-parked') and 'will not be parked' in c.log(old)
    c.block(old, False)
    c.settle()
    c.check_rows('after the failover')
