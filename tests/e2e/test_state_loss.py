# SPDX-License-Identifier: GPL-3.0-or-later
"""Nodes whose state directory is new, or an old copy (docs/protocol.md, P6 and P7)."""
import os
import shutil

import pytest

from lib import check, check_single_owner, other_node, report
from test_hot_restart import wait_datapath_ready
from test_kernel import make_bpf_cluster

pytestmark = [pytest.mark.root, pytest.mark.slow]


def replace_state(c, node, copy=None):
    """Packages purged and installed anew: same name, same key, no state; or one from a backup."""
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
    """Each node in turn, the owner too: it joins by itself, and says why it is new."""
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    for n in c.names:  # so that each has a life that others can know of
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
    """An old copy of the state directory."""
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
