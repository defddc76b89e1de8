# SPDX-License-Identifier: GPL-3.0-or-later
"""A change of link addresses or ports completes on all nodes, or is refused beforehand (C10)."""
import pytest

from test_bpf_datapath import wait_datapath_ready
from test_member_change import (
    FakeServiceManager,
    apply_config,
    make_supervised_cluster,
    write_new_config,
)

pytestmark = [pytest.mark.root, pytest.mark.slow]


def start_cluster(use_cluster, nodes, links=1):
    c = use_cluster(make_supervised_cluster(nodes, links=links))
    if nodes == 2:
        c.extra += f' arbiter = "{c.address("c", 0)}";'
    c.up()
    wait_datapath_ready(c)
    return c


def hashes(c, nodes=None):
    return {(c.status(n) or {}).get('config_hash') for n in nodes or c.names}


def renumber(c, text, node, link, assign=True):
    old = c.address(node, link)
    if assign:
        c.ip(node, f'addr replace {old}1/24 dev eth{link}')
    return text.replace(f'"{old}"', f'"{old}1"')


def check_refused(c, text, reason):
    before = hashes(c)
    result = c.cli('n1', 'config', 'apply', write_new_config(c, text), '--yes', check=False)
    assert result.returncode == 1 and reason in result.stderr, result
    assert hashes(c) == before


def check_applied(c, text):
    before = hashes(c)
    with FakeServiceManager(c):
        apply_config(c, 'n1', text)
        c.wait_stable()
    assert len(hashes(c)) == 1 and hashes(c) != before


@pytest.mark.parametrize('nodes, links', [(2, 1), (3, 1), (2, 2)])
def test_all_links_of_a_node_change_only_in_a_stopped_cluster(use_cluster, nodes, links):
    c = start_cluster(use_cluster, nodes, links)
    text = c.config_text('n1')
    for link in range(links):
        text = renumber(c, text, 'n2', link)
    check_refused(c, text, 'cluster stop')
    c.cli('n1', 'cluster', 'stop', '--yes', '--wait')
    check_applied(c, text)


def test_the_remaining_link_must_work(use_cluster):
    def second_link():
        return c.status('n1')['nodes'][1]['links'][1]['status']

    c = start_cluster(use_cluster, 3, 2)
    check_refused(c, renumber(c, c.config_text('n1'), 'n2', 0, assign=False), 'does not have')
    text = renumber(c, c.config_text('n1'), 'n2', 0)
    check_refused(c, renumber(c, text, 'n3', 1), 'cluster stop')
    c.cut('n2', 1)
    c.wait('the link to fail', lambda: second_link() != 'Normal')
    check_refused(c, text, 'Repair')
    c.reconnect('n2', 1)
    c.wait('health', lambda: not any(c.cli(n, 'status', check=False).returncode for n in c.names))
    check_applied(c, text)


def test_ports(use_cluster):
    c = start_cluster(use_cluster, 3)

    def ports(keys):
        return c.config_text('n1').replace('port = 7410;', keys)

    script = (
        'import signal, socket; u = socket.socket(type=socket.SOCK_DGRAM); u.bind(("", 7000)); '
        't = socket.create_server(("", 7000)); signal.pause()'
    )
    c.spawn('n2', ['python3', '-c', script], 'holder')
    c.wait('the port to be taken', lambda: ':7000' in c.run_in('n2', 'ss', '-ltn').stdout)
    check_refused(c, ports('channel_port = 7000;'), 'TCP port 7000')
    check_refused(c, ports('port = 7000;'), 'UDP port 7000')
    check_applied(c, ports('channel_port = 7001;'))
    c.power_off('n3')
    c.wait_members('n1', ['n1', 'n2'])
    check_refused(c, ports('channel_port = 7002;'), 'n3 is unreachable')
    c.cli('n1', 'cluster', 'stop', '--yes', '--wait')
    check_refused(c, ports('port = 7002; channel_port = 7001;'), '--offline')
