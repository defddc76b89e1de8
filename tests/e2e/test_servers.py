# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows docs/servers.md on stock machines with Redfish BMCs, and applies faults to the result."""
import json
import time

import pytest

from guide import Guide
from lib import check_duration, report
from machines import CONFIG
from power import peers
from readme_cluster import StockReadmeCluster
from test_added_protection import DEAD_PORT_EXTRA_MS, Servers

pytestmark = [pytest.mark.root, pytest.mark.stock]

WEB_ADDRESS = '10.0.0.101'
TRAP_RECEIVER = """systemctl disable --now snmptrapd.socket snmptrapd.service || true
echo 'authCommunity log public' >/root/trapd.conf
systemd-run snmptrapd -f -C -c /root/trapd.conf -Lf /root/traps -m '' -On udp:162"""
ADMIT_CLIENTS = """cd /etc/postgresql/*/main
echo 'host all postgres 0.0.0.0/0 trust' >>pg_hba.conf
echo "ledger.node = '$(hostname)'" >>postgresql.conf
systemctl reload postgresql"""


class StockServers(Servers, StockReadmeCluster):
    group_name = 'db'

    def __init__(self):
        super().__init__()
        self.with_redfish = set(self.daemons)

    def create_from_guide(self, guide):
        """The nodes are containers in a virtual machine, and pass for physical ones."""
        terminals = []
        for node in self.names:
            code = terminals[0].expect(r'code: (\S+)\s')[1] if terminals else None
            options = ' --machine physical' if node in self.daemons else ''
            terminals.append(self.terminal(node, guide.custom().strip() + options))
            answers = {'code': code, 'password': node in self.daemons and 'secret'}
            answers = {question: answer for question, answer in answers.items() if answer}
            terminals[-1].child.timeout = 60
            while answers:
                question = terminals[-1].expect(f'(?i)({"|".join(answers)})[^\n]*: $')[1]
                terminals[-1].child.sendline(answers.pop(question.lower()))
        for terminal in terminals:
            assert terminal.finish() == 0, terminal.output

    def overheat(self, node):
        peers.write(f'{self.bmc[node].dir}/sensors', json.dumps({'celsius': 50}))


def test_two_physical_servers(use_cluster):
    c = use_cluster(StockServers()).up()
    c.install_postfix()
    c.apt_install('snmp', c.daemons)
    c.apt_install('snmptrapd', ['n3'])
    c.run('n3', TRAP_RECEIVER)
    with Guide(c, 'servers.md') as guide:
        guide.substitute('ops@example.com', 'root@n3.test')
        c.create_from_guide(guide)
        assert '"fence"' not in c.path('n1', CONFIG).read_text()
        guide.step()
        for node in c.daemons:
            c.run(node, ADMIT_CLIENTS)
    c.run('n1', 'holdfast set fencing check_interval=5s --yes')

    with c.writing_client() as rows:
        owner, port_ms = c.measure_write_outage_ms(rows, lambda n: c.set_client_port(n, False))
        c.wait('an answer from nginx', lambda: c.answers(WEB_ADDRESS))
        c.set_client_port(owner, True)
        c.wait_healthy()

        owner, power_ms = c.measure_write_outage_ms(rows, c.lose_power_with_bmc)
        c.wait('an answer from nginx', lambda: c.answers(WEB_ADDRESS))
        c.restore_power(owner)

        began = time.monotonic()
        owner, heat_ms = c.measure_write_outage_ms(rows, c.overheat)
        took = time.monotonic() - began
    assert c.events(c.peer(owner), 'hardware-move') or c.events(owner, 'hardware-move')
    alert = c.problems(owner)['hardware-failing']['message'][:40]
    c.wait('the mail', lambda: alert in c.read_mail(), 90)
    c.wait_for('n3', f'grep -F "{alert}" /root/traps')
    report(
        f'dead client port: {port_ms:.0f} ms, power cut with the BMC: {power_ms:.0f} ms, '
        f'overheating: {heat_ms:.0f} ms after {took:.0f} s'
    )
    check_duration(port_ms, power_ms + DEAD_PORT_EXTRA_MS, 'the outage with a dead client port')
