# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests heartbeat offload: with a short heartbeat interval, daemons that run no group sleep until
their eBPF program wakes them (docs/design/kernel.md, K19 to K22).
"""
import time

import pytest

from lib import check, check_single_owner, other_node, report, node_state
from test_bpf_datapath import make_bpf_cluster, wait_new_owner_answers, wait_datapath_ready
from test_member_change import apply_config

pytestmark = [pytest.mark.root, pytest.mark.slow]

DETECTION_TIME = '100ms'  # gives a heartbeat interval of 20 ms


def count_heartbeats_sent(c, node, beats=50):
    """Returns how many heartbeats the node sends while its kernel answers `beats` probes."""

    def counts():
        s = c.status(node)
        return s['ebpf']['counters']['answered'], max(
            k['sent'] for p in s['nodes'] if not p['self'] for k in p['links']
        )

    answered, sent = counts()

    def enough():
        time.sleep(0.2)
        now = counts()
        return now[0] - answered >= beats and now

    return c.wait('probes to come', enough)[1] - sent


def wait_asleep(c, node):
    c.wait(f'{node} to sleep', lambda: count_heartbeats_sent(c, node) < 12)


@pytest.mark.serial
def test_offload(use_cluster):
    """An idle standby reports a correct status, renews the lease of a hung owner, and takes over
    when the owner is isolated.
    """
    c = use_cluster(make_bpf_cluster(detection=DETECTION_TIME).up())
    owner, w = wait_datapath_ready(c)
    standby, since = other_node(c, owner), w.now()
    wait_asleep(c, standby)
    s = c.status(standby)
    check(
        s['lease_valid'] and s['verdict']['level'] == c.status(owner)['verdict']['level'],
        f'in its sleep it says {s["verdict"]}',
    )
    c.freeze(owner)
    c.wait('the owner to be stalled', lambda: node_state(c, standby, owner) == 'stalled')
    c.thaw(owner)
    wait_asleep(c, standby)
    check(
        c.address_owners() == [owner] and not c.events(owner, 'lease-expired'),
        'a stopped owner has lost its lease',
    )
    c.cut(owner)
    wait_new_owner_answers(c, w, owner)
    c.wait('the standby to miss the owner', lambda: c.events(standby, 'node-unreachable'))
    c.reconnect(owner)
    wait_asleep(c, other_node(c, c.wait_stable()))
    check_single_owner(w, since, w.now())
    report(f'outage {w.outage_ms(since, w.now()):.0f} ms')


@pytest.mark.serial
def test_offload_reconfigured(use_cluster):
    """Changes detection_time on an idle cluster, to values that enable and disable offload."""
    c = use_cluster(make_bpf_cluster(detection=DETECTION_TIME).up())
    owner, w = wait_datapath_ready(c)
    standby, since = other_node(c, owner), w.now()
    c.wait(
        'the standby to reach all',
        lambda: all(
            c.cli(standby, '-H', n, 'group', 'list', check=False).returncode == 0 for n in c.names
        ),
    )
    for steps in ((1000, 90), (100,)):
        wait_asleep(c, standby)
        for ms in steps:
            c.detection = f'{ms}ms'
            apply_config(c, standby, c.config_text(standby))
            c.wait(
                f'all to go by {ms} ms',
                lambda ms=ms: all(c.status(n)['timeout_us'] == 1000 * ms for n in c.names),
            )
    wait_asleep(c, standby)
    check(
        w.answering_nodes(since, w.now()) == [owner] and not c.events(owner, 'lease-expired'),
        'a change has cost the owner its lease',
    )
    c.cut(owner)
    wait_new_owner_answers(c, w, owner)
    check_single_owner(w, since, w.now())
    report(f'outage {w.outage_ms(since, w.now()):.0f} ms')


@pytest.mark.serial
def test_offload_without_timers(use_cluster):
    """Without BPF timers (before Linux 5.15) nothing could wake a daemon, so offload is not
    used."""
    c = make_bpf_cluster(detection=DETECTION_TIME)
    c.env['HOLDFAST_NO_TIMERS'] = '1'
    use_cluster(c.up())
    owner, w = wait_datapath_ready(c)
    sent = [count_heartbeats_sent(c, other_node(c, owner)) for _ in range(2)]
    check(min(sent) >= 20, f'a standby has sent only {sent} vectors')
    c.cut(owner)
    wait_new_owner_answers(c, w, owner)
    report(f'{min(sent)} vectors for 50 probes')
