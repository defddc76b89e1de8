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


def test_report_omits_the_output_of_services(use_cluster):
    """Only an administrator's request adds it (BK9). The resource is named so that it logs under
    the identifier of the API server."""
    service = '''{ type = "exec"; name = "rest"; stop = [ "/bin/true" ];
      start = [ "/bin/sh", "-c", "echo row-$((1+1)); echo row-$((1+2)) >&2; %s" ]; },
      { type'''
    monitor = '''monitors = ( { name = "check"; type = "script";
      command = [ "/bin/sh", "-c", "echo row-$((1+3))" ]; } );\n'''
    # journald knows the unit of a line only if the writer is still running.
    linger = 'until journalctl -u holdfast | grep -q row-$((1+2)); do sleep 0.1; done'
    config = CONFIG.replace('{ type', service % linger)
    config = config.replace('"web";', '"web"; accept_split_brain_risk = true;')
    c = use_cluster(Machines()).up().create_cluster(config + monitor)
    rows = ('row-2', 'row-3', 'row-4')
    for row in rows:
        c.wait_for('n1', f'journalctl -u holdfast | grep -q {row}')
    c.wait_for('n1', 'holdfast backup - >/dev/null')

    def read_report(options, files):
        return c.run('n2', f'holdfast report {options} - | tar -xzO --wildcards "{files}"')

    text = read_report('', '*')
    assert 'holdfastd[' in text and 'systemd[1]' in text and 'row-' not in text
    text = read_report('--service-logs', '*/n1/services-unfiltered.txt')
    assert all(row in text for row in rows)
    assert 'services-unfiltered.txt' in read_report('--service-logs', '*/README.txt')
    c.run('n1', 'systemctl stop holdfast')
    for options, expected in (('', False), ('--service-logs', True)):
        assert ('row-2' in c.run('n1', f'holdfast report {options} - | tar -xzO')) == expected
