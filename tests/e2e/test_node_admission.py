# SPDX-License-Identifier: GPL-3.0-or-later
"""`node add` and `node replace` complete, or leave the cluster and the machine as they were."""
import re
import time

import pytest

from machines import CONFIG, Machines
from test_guides import PAIR, PING, TRIO, WITNESSED, place, starts

pytestmark = [pytest.mark.root, pytest.mark.slow]


def begin_join(c, invitation, node, host='10.0.0.1', options=''):
    inviter = c.terminal('n1', f'holdfast node {invitation}')
    command, code = inviter.expect(r'(holdfast join \S+)\s.*?code: (\S+)\s').groups()
    joiner = c.terminal(node, re.sub(r'\S+/', f'{host}/', command) + options)
    joiner.expect('(?i)code.*: ')
    joiner.child.sendline(code)
    return inviter, joiner


def check_refused(c, terminals, node, reason):
    for terminal in terminals:
        assert terminal.finish() == 1 and reason in terminal.output, terminal.output
        assert 'is a node of the cluster' not in terminal.output
    c.run(node, f'test ! -e /etc/holdfast/key; test ! -e {CONFIG}')
    c.run(node, 'systemctl is-active holdfast || systemctl is-enabled holdfast', status=1)
    assert node not in [entry['name'] for entry in c.status('n1')['nodes']]


def test_failed_addition_is_undone(use_cluster):
    c = use_cluster(Machines(3)).up().create_cluster(PAIR, ['n1', 'n2'])
    c.run('n2', 'mkdir /var/lib/holdfast/config.pending')
    check_refused(c, begin_join(c, 'add', 'n3'), 'n3', 'config.pending')
    c.run('n2', 'rmdir /var/lib/holdfast/config.pending')
    # n2 fails after the check, while the new daemon starts.
    hold = 'sh -c "touch /run/held; while [ -e /run/held ]; do sleep 0.1; done"'
    drop_in = '/etc/systemd/system/holdfast.service.d/hold.conf'
    c.write('n3', drop_in, f'[Service]\nExecStartPre=+{hold}\n')
    c.run('n3', 'systemctl daemon-reload')
    terminals = begin_join(c, 'add', 'n3')
    c.wait_for('n3', 'test -e /run/held')
    c.die('n2')
    c.wait_members('n1', ['n1'])
    c.run('n3', 'rm -r /run/held /etc/systemd/system/holdfast.service.d; systemctl daemon-reload')
    check_refused(c, terminals, 'n3', 'nothing was changed')
    assert 'node replace n2' in c.run('n1', 'holdfast node add', status=1)
    c.boot('n2')
    c.wait_for('n1', 'holdfast status')
    for terminal in begin_join(c, 'add', 'n3'):
        assert terminal.finish() == 0, terminal.output
    c.wait_healthy()


@pytest.mark.parametrize('nodes', [3, 4])
def test_addition_by_host_name_logs_no_warning(use_cluster, nodes):
    c = use_cluster(Machines(nodes)).up()
    *old, new = c.names
    c.create_cluster(PAIR if nodes == 3 else TRIO, old)
    c.run(new, 'echo 10.0.0.1 first.example >>/etc/hosts')
    since = time.time() * 1e6
    for terminal in begin_join(c, 'add', new, 'first.example'):
        assert terminal.finish() == 0, terminal.output
    c.wait_healthy()
    events = [e for e in c.events('n1') if e['wall_us'] > since]
    assert not [e['message'] for e in events if e['severity'] in ('warning', 'error')]


def test_rename_with_two_nodes_and_a_witness(use_cluster):
    """Follows docs/maintenance.md."""
    c = use_cluster(Machines(3)).up()
    c.create_cluster(WITNESSED, c.names)
    place(c, 'web', 'n1')
    before = starts(c, 'n1')
    c.run('n2', 'systemctl stop holdfast; rm -r /etc/holdfast/* /var/lib/holdfast/*')
    c.run('n2', 'hostname renamed')
    for terminal in begin_join(c, 'replace n2', 'n2'):
        assert terminal.finish() == 0, terminal.output
    assert starts(c, 'n1') == before
    c.wait_for('n1', 'holdfast group move web renamed --wait')


@pytest.mark.parametrize('kind', ['arbiter', 'majority'])
def test_replacement_with_new_name_and_address(use_cluster, kind):
    c = use_cluster(Machines(4 if kind == 'majority' else 3)).up()
    *old, new = c.names
    config = (TRIO if kind == 'majority' else PAIR).replace(
        '"web";', '"web"; comment = "n2"; nodes = [ "n1", "n2" ]; priorities = [ "n1:9", "n2:9" ];'
    )
    c.create_cluster(config, old)
    place(c, 'web', 'n1')
    c.die('n2')
    old.remove('n2')
    c.wait_members('n1', old)
    c.wait_group('n1', 'web', current=['n1'])
    before = starts(c, 'n1')
    check_refused(c, begin_join(c, 'replace n2', new), new, 'fence confirm')
    c.run('n1', 'holdfast fence confirm n2 --i-checked-that-it-is-off')
    c.write('n1', '/root/new', config.replace('"10.0.0.2"', '"10.0.0.22"'))
    assert 'node replace' in c.run('n1', 'holdfast config apply new', status=1)
    for terminal in begin_join(c, 'replace n2', new):
        assert terminal.finish() == 0, terminal.output
    assert starts(c, 'n1') == before
    expected = config.replace('"n2', f'"{new}').replace(f'comment = "{new}', 'comment = "n2')
    for node in *old, new:
        text = c.path(node, CONFIG).read_text()
        assert text == expected.replace('"10.0.0.2"', f'"{c.address(new, 0)}"')
    c.die('n1')
    c.wait_group(new, 'web', current=[new])
    c.wait_for('client', f'{PING} 10.0.0.100')


def test_replacement_in_fenced_pair(use_cluster):
    c = use_cluster(Machines(3)).up()

    def config(*machines):
        text, devices = PAIR.replace('arbiter = "10.0.0.254"', 'takeover = "fence"'), []
        for i, machine in enumerate(machines, 1):
            text = text.replace(f'"n{i}";', f'"n{i}"; fence = ( {{ devices = "bmc{i}"; }} );')
            devices.append(f'{{ name = "bmc{i}"; {c.ipmi(machine, agent="fence_holdfast_ipmi")} }}')
        text += f'fencing = {{ action = "off"; devices = ( {", ".join(devices)} ); }};\n'
        return text.replace(c.dir, '/etc/holdfast')

    for node in 'n1', 'n2':
        c.run(node, 'umask 077; echo secret >/etc/holdfast/bmc.secret')
    c.create_cluster(config('n1', 'n2'), ['n1', 'n2'])
    place(c, 'web', 'n1')
    c.run('n1', 'holdfast fence off n2')
    c.wait_members('n1', ['n1'])
    before = starts(c, 'n1')
    c.write('n1', '/root/new', config('n1', 'n3'))
    c.run('n1', 'holdfast config apply new')
    c.wait_for('n1', f'cmp new {CONFIG}')
    for terminal in begin_join(c, 'replace n2', 'n3'):
        assert terminal.finish() == 0, terminal.output
    assert starts(c, 'n1') == before and not c.offs('n3')
    c.crash('n1')
    c.wait_group('n3', 'web', current=['n3'])
