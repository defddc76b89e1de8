# SPDX-License-Identifier: GPL-3.0-or-later
"""A pair with a direct cable gains a witness behind a router (case env-5)."""
import os
import re
import time

import pytest

from far_witness import WITNESS, WITNESS_ADDRESS, FarWitness
from guide import read_blocks
from machines import CONFIG
from test_guides import CURL, PAIR, place, starts
from test_node_admission import begin_join, check_refused

pytestmark = [pytest.mark.root, pytest.mark.slow, pytest.mark.serial]
QUIET_S = int(os.environ.get('QUIET_SECONDS') or 10)
UNIT = next(block.text for block in read_blocks('service.md') if 'ExecStart' in block.text)
URL = 'http://10.0.0.101:8080/'


def create_pair(use_cluster, networks=(0, 1)):
    config = PAIR
    for n in 1, 2:
        addresses = ', '.join(f'"10.{k}.0.{n}"' for k in networks)
        config = config.replace(f'[ "10.0.0.{n}" ]', f'[ {addresses} ]')
    c = use_cluster(FarWitness()).up().create_cluster(config, ['n1', 'n2'])
    place(c, 'web', 'n1')
    return c


def join(c, invitation='add'):
    return begin_join(c, invitation, WITNESS, '10.0.0.1', ' --witness')


def admit(c, invitation='add'):
    terminals = join(c, invitation)
    for terminal in terminals:
        assert terminal.finish() == 0, terminal.output
    print(terminals[0].output)
    c.wait_healthy()


def refuse(c, reason):
    inviter, joiner = join(c)
    check_refused(c, [joiner], WITNESS, reason)
    inviter.expect('enter this code')  # It invites the next machine.
    inviter.child.sendintr()
    inviter.finish()


def set_link(c, node, link, state):
    c.ip('sw', f'link set p{node}-{link} {state}')


def wait_served(c, node):
    c.wait_group(node, 'app', current=[node])
    c.wait_for('client', f'{CURL} {URL}')


@pytest.mark.parametrize('networks', [(0, 1), (1, 0)], ids=['lan-first', 'cable-first'])
def test_far_witness_breaks_ties_and_disturbs_nothing(use_cluster, networks):
    c = create_pair(use_cluster, networks)
    before = starts(c, 'n1')
    admit(c)
    links = ', '.join('""' if k else f'"{WITNESS_ADDRESS}"' for k in networks)
    assert f'[ {links} ]' in c.run('n2', f'cat {CONFIG}')
    assert starts(c, 'n1') == before
    for node in 'n1', 'n2':
        c.write(node, '/etc/systemd/system/app.service', UNIT)
    c.run('n1', f'holdfast service add app --address 10.0.0.101/24 --check {URL} --isolate')
    place(c, 'app', 'n1')
    wait_served(c, 'n1')
    c.wait_healthy()  # The witness learns last that the group is online.
    for node in 'n1', 'n2':
        shown = c.run(node, 'holdfast status --heartbeats')
        rows = re.findall(r'^ +server\d :((?: +[ox-])+) *$', shown, re.M)
        assert len(rows) == 9 and 'x' not in ''.join(rows), shown
    c.run(WITNESS, f'test ! -e /etc/holdfast/key; test ! -e {CONFIG}')
    c.run('n1', 'holdfast group move web n2 --wait')

    before = starts(c, 'n1')
    time.sleep(QUIET_S)
    for c.line.delay, c.line.loss in (0.03, 0.5), (0.03, 1), (0.4, 0.03), (2, 0.2):
        time.sleep(8)
    c.line.delay, c.line.loss = 0.03, 0.03
    c.wait_for('n1', 'holdfast status')
    set_link(c, 'n1', 1, 'down')
    c.wait_for('n1', 'holdfast status', status=1)
    set_link(c, 'n1', 1, 'up')
    c.die(WITNESS)
    c.wait_members('n1', ['n1', 'n2'])
    c.boot(WITNESS)
    c.wait_healthy()
    assert starts(c, 'n1') == before, c.run('n1', 'holdfast events')

    set_link(c, 'n1', 0, 'down')
    wait_served(c, 'n2')
    set_link(c, 'n1', 0, 'up')
    for old, new in ('n2', 'n1'), ('n1', 'n2'):
        c.wait_healthy()
        c.die(old)
        wait_served(c, new)
        c.boot(old)
    c.wait_healthy()


def test_unusable_paths_are_refused(use_cluster):
    c = create_pair(use_cluster)
    c.line.delay, c.line.loss = 0.15, 0
    refuse(c, 'Set detection_time')
    c.line.delay = 0.001
    c.run('n2', 'ip route add blackhole 10.5.0.0/24')
    refuse(c, 'does not reach all nodes')
    c.run('n2', 'ip route del blackhole 10.5.0.0/24')
    c.run_in(
        'c',
        'nft',
        'table ip nat { chain c { type nat hook postrouting priority 0; masquerade; }; }',
    )
    refuse(c, 'NAT')
    c.run_in('c', 'nft', 'delete table ip nat')
    admit(c)

    c.run(WITNESS, 'holdfast-witness remove front')
    c.run(WITNESS, f'ip addr del {WITNESS_ADDRESS}/24 dev eth0; ip addr add 10.5.0.4/24 dev eth0')
    c.run(WITNESS, 'ip route add default via 10.5.0.1')
    admit(c, f'replace {WITNESS}')
    assert '[ "10.5.0.4", "" ]' in c.run('n2', f'cat {CONFIG}')


@pytest.mark.parametrize('order', [('n2', WITNESS), (WITNESS, 'n2')], ids=['last', 'first'])
def test_setup_with_a_far_witness_keeps_the_cable(use_cluster, order):
    c = use_cluster(FarWitness()).up()
    c.line.loss = 0
    terminals = [c.terminal('n1', 'holdfast setup --nodes 3 --cluster front --ip none')]
    for node in order:
        command, code = terminals[0].expect(r'(holdfast join \S+)\s.*?code: (\S+)\s').groups()
        terminals.append(c.terminal(node, command + ' --witness' * (node == WITNESS)))
        terminals[-1].expect('(?i)code.*: ')
        terminals[-1].child.sendline(code)
    for terminal in terminals:
        assert terminal.finish() == 0, terminal.output
    c.wait_healthy()
    config = c.run('n2', f'cat {CONFIG}')
    assert '[ "10.0.0.2", "10.1.0.2"' in config and f'[ "{WITNESS_ADDRESS}", ""' in config
