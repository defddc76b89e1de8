# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests alerts by mail and SNMP on the README's cluster, with Postfix and snmptrapd on the
witness's machine.
"""
import json

import pytest

from readme_cluster import StockReadmeCluster

pytestmark = [pytest.mark.root, pytest.mark.stock]

COMMUNITY = 'not-public'
RECEIVER = f"""systemctl disable --now snmptrapd.socket snmptrapd.service || true
echo 'authCommunity log {COMMUNITY}' >/root/trapd.conf
systemd-run snmptrapd -f -C -c /root/trapd.conf -Lf /root/traps -m '' -On udp:162"""
MIB = '/usr/share/snmp/mibs/HOLDFAST-MIB.txt'
OPERATOR = 'runuser -u anna --'


def test_mail_and_traps_arrive(use_cluster):
    c = use_cluster(StockReadmeCluster()).set_up()
    c.apt_install('python3', c.daemons)
    assert 'needs /usr/sbin/sendmail' in c.run('n1', 'holdfast set cluster alert_mail=root@n3.test')
    c.run('n1', 'useradd -G holdfast anna')
    assert c.run('n1', f'{OPERATOR} holdfast alert test', status=1).count('failed (mail)') == 2

    c.install_postfix()
    c.apt_install('snmp', c.daemons)
    c.apt_install('snmptrapd', ['n3'])
    c.run('n3', RECEIVER)
    c.run('n1', f'holdfast set cluster alert_snmp=10.0.0.3 alert_snmp_community={COMMUNITY}')
    result = json.loads(c.run('n1', f'{OPERATOR} holdfast alert test --json 2>/dev/null'))
    assert result['nodes'] == dict.fromkeys(c.daemons, {'sent': True, 'channels': 'mail, snmp'})
    assert COMMUNITY not in c.run('n1', f'{OPERATOR} holdfast config show')
    c.run('n1', f'! {OPERATOR} cat /run/holdfast/alerts')
    oid = '.'.join(c.run('n1', f"grep -oP '{{ iso \\K[0-9 ]+' {MIB}").split())

    def wait_for_alert(text, trap):
        c.wait(f'a mail with "{text}"', lambda: f'Subject: front: {text}' in c.read_mail(), 90)
        c.wait_for('n3', f'grep -F "OID: .1.{oid}.0.{trap}" /root/traps')

    for node in c.daemons:
        wait_for_alert(f'test alert from {node}', 4)
        c.wait_for('n3', f'grep \'.1.4.0 = STRING: "test alert from {node}"\' /root/traps')

    c.block('n1')
    wait_for_alert('node n1', 1)
    c.block('n1', False)
    wait_for_alert('resolved: ', 2)

    c.run('n2', 'holdfast unset cluster alert_mail alert_snmp')
    for node in c.daemons:
        c.wait_for(node, '! pgrep -f "^/usr/bin/python3 .*holdfast-notify"')
