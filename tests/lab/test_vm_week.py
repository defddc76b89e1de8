# SPDX-License-Identifier: GPL-3.0-or-later
"""A week in the life of the README's cluster, beside a single server that has the same events.

Each has a client that commits rows to stock MariaDB throughout. An event happens to one after the
other, because four busy machines overload a small host. The last test compares the downtimes.
"""
import pytest

import vm_mariadb as db
from vm_service import guest, lab
from vm_week import MOVES, NEXT_RELEASE, SINGLE, WEEK, Cluster, SingleServer

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(3600)]

BRIEF_EXCESS_MAX = 2  # seconds that a blink or a short pause may cost more than on a single server
# These events miss the goal of one move more, for the reasons in docs/benchmarks.md. Their limits
# are multiples of the single server's downtime, and only detect a regression.
FACTORS_MAX = {'upgrade of MariaDB': 2.2, 'blackout': 3}


def prepare(i):
    db.prepare(i)
    guest(i, 'sync')


@pytest.fixture(scope='module')
def installations(machines):
    if lab.THIS_RELEASE != '12':
        pytest.skip('the week begins with Debian 12, which must be the release of the host')
    machines.use_image('-volume', db.PACKAGES)
    machines.build_image(NEXT_RELEASE)
    machines.diagnostics += '; holdfast volume list; cat /proc/drbd; tail -n 40 /root/apt.log'
    options = 'san=0', 'data=1G', 'mem=512', 'cold=1'
    machines.start(SINGLE, lambda: db.in_parallel(prepare, lab.vms()), options)
    both = Cluster(), SingleServer()
    yield both
    for installation in both:
        installation.client.stop()


@pytest.mark.parametrize('event', WEEK, ids=lambda event: event.name.replace(' ', '-'))
def test_event(installations, event):
    for_each = db.in_parallel if event.is_lengthy else map
    have_kept_running = list(for_each(lambda one: one.go_through(event), installations))
    assert not any(one.find_lost_rows() for one in installations)
    assert all(have_kept_running) or event.may_restart, 'MariaDB was restarted without need'


def find_limit(event, cluster, single):
    """Returns the longest downtime that the event may cause in the cluster. The time for copying
    the data depends on their size, and has no limit."""
    if event.copies_data:
        return None
    if event.name in FACTORS_MAX:
        return single.downtimes[event.name] * FACTORS_MAX[event.name]
    move = max(cluster.downtimes[move.name] for move in MOVES)
    return single.downtimes[event.name] + (BRIEF_EXCESS_MAX if event.is_brief else move)


def test_downtime(installations):
    cluster, single = installations
    exceeded = []
    print('| event | cluster | single server | limit |\n| --- | ---: | ---: | ---: |')
    for event in (event for event in WEEK if event.name in cluster.downtimes):
        ours, theirs = cluster.downtimes[event.name], single.downtimes[event.name]
        limit = find_limit(event, cluster, single)
        print(f'| {event.name} | {ours:.1f} | {theirs:.1f} | {f"{limit:.1f}" if limit else ""} |')
        if limit and ours > limit:
            exceeded.append(event.name)
    ours, theirs = (sum(one.downtimes.values()) for one in installations)
    print(f'| total | {ours:.0f} | {theirs:.0f} | |')
    print(f'The cluster has acknowledged {len(cluster.client.rows())} rows.')
    assert not exceeded
