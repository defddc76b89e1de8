# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests nodes whose state directory is empty or restored from a backup (docs/design/protocol.md, P6
and P7).
"""
import os
import shutil

import pytest

from lib import check, check_single_owner, other_node, report
from test_hot_restart import wait_datapath_ready
from test_bpf_datapath import make_bpf_cluster

pytestmark = [pytest.mark.root, pytest.mark.slow]


def replace_state(c, node, copy=None):
    """Empties the state directory as a reinstallation would, or restores it from `copy`. The node
    keeps its name and key.
    """
    state = f'{c.dir}/{node}/state'
    shutil.rmtree(state)
    shutil.rmtree(f'{c.dir}/{node}/run')
    os.makedirs(f'{c.dir}/{node}/run')
    if copy:
        shutil.copytree(copy, state)
    else:
        os.makedirs(state)


def stop_daemon(c, node):
    c.agents[node].terminate()
    c.agents[node].wait()


def test_replaced_node(use_cluster):
    """Each node in turn loses its state, rejoins automatically, and logs the state loss."""
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    for n in c.names:  # Restart each node, so that the other nodes know a later incarnation of it.
        stop_daemon(c, n)
        c.start(n)
        c.wait_stable()
    since = w.now()
    for n in c.names:
        stop_daemon(c, n)
        replace_state(c, n)
        c.start(n)
        c.wait_stable()
        check(c.events(n, 'state-lost'), f'{n} does not say that its state is new')
    check_single_owner(w, since, w.now())
    report(f'all three joined again, {owner} had the group first')


def test_restored_node(use_cluster):
    """A node restored from a backup of its state directory rejoins and logs the state loss."""
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    n = other_node(c, owner)
    stop_daemon(c, n)
    copy = f'{c.dir}/copy'
    shutil.copytree(f'{c.dir}/{n}/state', copy)
    for _ in range(2):
        c.start(n)
        c.wait_stable()
        stop_daemon(c, n)
    since = w.now()
    replace_state(c, n, copy)
    c.start(n)
    c.wait_stable()
    check(c.events(n, 'state-lost'), 'it does not say that its state is old')
    check_single_owner(w, since, w.now())
