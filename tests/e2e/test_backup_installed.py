# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests reports and restores with the default paths, the real journal and the systemd units."""
import pytest

from machines import Machines

pytestmark = [pytest.mark.root, pytest.mark.slow]

CONFIG = '''cluster = { name = "front"; arbiter = "10.0.0.254"; };
nodes = ( { name = "n1"; links = [ "10.0.0.1" ]; }, { name = "n2"; links = [ "10.0.0.2" ]; } );
groups = ( { name = "web";
  resources = ( { type = "fip"; name = "ip"; address = "10.0.0.100/24"; } ); } );
'''


def test_report_and_restore_under_systemd(use_cluster):
    c = use_cluster(Machines()).up().create_cluster(CONFIG)
    c.wait_for('n1', 'holdfast backup - >/var/backup')
    c.run('n1', 'useradd -G holdfast alice; echo alice:pw | chpasswd')
    c.run('n1', 'systemctl start holdfast-rest')
    download = 'curl -ksS --fail-with-body -u alice:pw https://localhost:29009/api/v1/report'
    for command in ('holdfast report -', download):
        text = c.run('n1', f'{command} | tar -xzO --wildcards "*/n2/*.txt"')
        assert 'holdfastd[' in text and 'inet 10.0.0.2/' in text
    c.path('n2', '/var/backup').write_bytes(c.path('n1', '/var/backup').read_bytes())
    for command in (
        'systemctl stop holdfast; rm -r /etc/holdfast/* /var/lib/holdfast/*',
        'holdfast restore - </var/backup',
        'systemctl start holdfast',
    ):
        for node in c.names:
            c.run(node, command)
    c.wait_healthy()
    c.wait_for('client', 'ping -c 1 -W 1 10.0.0.100')
