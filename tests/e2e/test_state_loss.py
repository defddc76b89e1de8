# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests nodes whose state directory is empty or restored from a backup (docs/design/protocol.md, P6
and P7).
"""
import os
import shutil

import pytest

from lib import BIN, Cluster, check, check_single_owner, other_node, report, sh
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


def test_copy_of_a_running_node_does_not_start(use_cluster):
    """A copy of the owner's disk is booted with another MAC address (P8). It starts only once the
    original is off, as after the replacement of a network card.
    """
    c = use_cluster(Cluster())
    c.up()
    owner = c.wait_owner()
    c.wait_stable()
    peer = next(n for n in c.names if n != owner)
    shutil.copytree(f'{c.dir}/{owner}/state', f'{c.dir}/copy/state')
    os.makedirs(f'{c.dir}/copy/run')
    with open(f'{c.dir}/copy/conf', 'w', encoding='ascii') as f:
        f.write(c.config_text(owner).replace(f'{c.dir}/{owner}/', f'{c.dir}/copy/'))
    c.others = c.others + ['x']
    sh('ip', 'netns', 'add', c.ns('x'))
    for k in range(c.links):
        c.make_link('x', k, address=False)
        c.ip('x', f'link set eth{k} arp off', f'addr add {c.address(owner, k)}/24 dev eth{k}')
    command = [f'{BIN}/holdfastd', '--config', f'{c.dir}/copy/conf', '--node', owner]

    copy = c.spawn('x', command, 'copy.log')
    c.wait('the copy to exit', lambda: copy.poll() is not None, 20)
    with open(f'{c.dir}/copy.log', encoding='utf-8') as f:
        check(f'is a copy of node {owner}' in f.read(), 'the copy gives no reason')
    check(not c.events(peer, 'node-restarted'), 'the peer has taken the copy for a restart')
    check(c.address_owners() == [owner], 'the address has moved')

    c.power_off(owner)
    c.ip('x', *(f'link set eth{k} arp on' for k in range(c.links)))
    c.spawn('x', command, 'copy.log')
    c.wait('the copy to take the place of the node', lambda: c.events(peer, 'node-restarted'))
