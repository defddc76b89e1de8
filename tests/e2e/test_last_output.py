# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the last output line of a failed start program is read from the real journal."""
import pytest

from machines import Machines

pytestmark = [pytest.mark.root, pytest.mark.slow]

CONFIG = '''cluster = { name = "c"; };
nodes = ( { name = "n1"; links = [ "10.0.0.1" ]; } );
groups = ( { name = "web"; accept_split_brain_risk = true; resources = (
  { type = "exec"; name = "app"; user = "nobody"; watch_processes = false;
    start = [ "/bin/sh", "/etc/start" ]; stop = [ "/bin/true" ]; } ); } );
'''


def test_failed_start_shows_last_output(use_cluster):
    c = use_cluster(Machines(nodes=1)).up()
    c.write('n1', '/etc/start', 'echo starting; echo port in use >&2; exit 3\n')
    c.write('n1', '/etc/holdfast/holdfast.conf', CONFIG)
    c.run('n1', 'chmod 644 /etc/start; holdfast keygen /etc/holdfast/key; systemctl start holdfast')

    def start_until(command, pattern):
        """The start is repeated, because a busy journal may store the line too late."""
        return c.wait_for(
            'n1',
            'holdfast group start web --wait >/dev/null 2>&1 || true\n'
            f'holdfast {command} >out || true; cat out; grep -q "{pattern}" out',
        )

    for command in ('status', 'explain'):
        output = start_until(command, 'exit status 3: ‹port in use›')
        print(output)
        assert "'none'" not in output
    # A silent program must not be given the output of an earlier run.
    c.write('n1', '/etc/start', 'exit 4\n')
    assert 'exit status 4: ‹port' not in start_until('status', 'exit status 4')


def test_secrets_stay_out_of_events_and_reports(use_cluster):
    """The part of test_rest_secrets.py that needs a journal (BK9 to BK11)."""
    c = use_cluster(Machines(nodes=1)).up()
    config = CONFIG.replace('"/etc/start"', '"/etc/start", "CANARY:a@b"')
    c.write('n1', '/etc/start', 'echo "rejected $1"; sleep 0.2; exit 3\n')
    c.run('n1', 'chmod 644 /etc/start; holdfast keygen /etc/holdfast/key')
    c.write('n1', '/etc/holdfast/holdfast.conf', config.replace('start = [', 'start ['))
    c.run('n1', 'systemctl start --no-block holdfast')
    c.wait_for('n1', 'journalctl -u holdfast | grep "holdfast.conf:5"')
    c.write('n1', '/etc/holdfast/holdfast.conf', config)
    c.run('n1', 'systemctl reset-failed; systemctl restart holdfast')
    c.wait_for('n1', 'holdfast group start web --wait || true; holdfast events | grep rejected')
    report = 'holdfast report --force /root/report %s; tar -xzOf /root/report'
    assert 'CANARY' not in c.run('n1', report % '')
    assert 'CANARY' in c.run('n1', report % '--service-logs')


def test_talkative_service_does_not_silence_holdfast(use_cluster):
    """journald limits the rate of each unit, and resource processes run in that of holdfastd."""
    c = use_cluster(Machines(nodes=1)).up()
    c.write('n1', '/etc/start', 'seq 100000; echo finished\n')
    c.write('n1', '/etc/holdfast/holdfast.conf', CONFIG)
    c.run('n1', 'chmod 644 /etc/start; holdfast keygen /etc/holdfast/key; systemctl start holdfast')
    c.wait_for('n1', 'holdfast group is-active web')
    c.wait_for('n1', 'journalctl --sync; holdfast group stop web --wait')
    c.wait_for('n1', 'journalctl -n 50 -t holdfastd | grep "group web has stopped"')
