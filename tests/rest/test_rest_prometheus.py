# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a Prometheus server with the packaged scrape configuration and rules against real nodes."""
import contextlib
import json
import os
import re
import shutil
import urllib.parse
import urllib.request
from pathlib import Path

import pytest
import yaml

from rig import lib

pytestmark = [pytest.mark.root, pytest.mark.slow]

PACKAGED = Path(lib.TOP, 'packaging/prometheus')
PROGRAM = shutil.which('prometheus') or '/usr/local/lib/holdfast-test/prometheus'


class Prometheus:
    def __init__(self, r, servers, directory):
        """Changes only the paths, the targets, the user and the delays in the packaged files."""
        self.r, self.address = r, f'{r.address("c", 0)}:9090'
        rules = re.sub(r'for: \d+m', 'for: 2s', (PACKAGED / 'holdfast.rules.yml').read_text())
        (directory / 'rules.yml').write_text(rules.replace('10m', '8s'))
        (directory / 'holdfast.password').write_text('password\n')
        (directory / 'holdfast.pem').write_text(
            ''.join(Path(s.keys['state_directory'], 'certificate.pem').read_text() for s in servers)
        )
        text = (PACKAGED / 'prometheus.yml').read_text().replace('/etc/prometheus/', '')
        config = yaml.safe_load(text.replace('15s', '1s').replace(': prometheus', ': reader'))
        targets = [f'{server.address}:{server.port}' for server in servers]
        config['scrape_configs'][0]['static_configs'] = [{'targets': targets}]
        config |= {'global': {'evaluation_interval': '1s'}, 'rule_files': ['rules.yml']}
        (directory / 'config.yml').write_text(yaml.safe_dump(config))
        options = [f'--config.file={directory}/config.yml', f'--storage.tsdb.path={directory}/data']
        self.process = r.spawn('c', [PROGRAM, *options], 'prometheus.log')

    def query(self, expression):
        url = f'http://{self.address}/api/v1/query?query={urllib.parse.quote(expression)}'
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as reply:
            return json.load(reply)['data']['result']

    def wait(self, expression):
        def holds():
            with contextlib.suppress(OSError):
                return self.query(expression)
            return False

        self.r.wait(expression, holds)

    def wait_for_alerts(self, *names):
        def firing():
            return {a['metric']['alertname'] for a in self.query('ALERTS{alertstate="firing"}')}

        self.r.wait(f'the alerts {names}', lambda: firing() == {f'Holdfast{n}' for n in names})

    def read_panels(self):
        """Runs all queries of the dashboard, and returns their values by the panel's title."""
        text = (PACKAGED / 'holdfast.dashboard.json').read_text()
        text = re.sub(r'\$__(range|rate_interval)', '1h', text).replace('$cluster', 'my-cluster')
        return {
            panel['title']: [
                row['value'][1] for t in panel.get('targets', ()) for row in self.query(t['expr'])
            ]
            for panel in json.loads(text)['panels']
        }


@pytest.mark.usefixtures('three_nodes')
def test_prometheus_server(r, tmp_path):
    if not os.path.exists(PROGRAM):
        pytest.skip('prometheus is missing: packaging/install-deps tools')
    r.tidy()
    with contextlib.ExitStack() as stack, contextlib.ExitStack() as serving:
        servers = [serving.enter_context(r.gateway(n, scheme='https')) for n in r.names]
        p = Prometheus(r, servers, tmp_path)
        stack.callback(p.process.kill)
        p.wait('sum(holdfast_verdict{level="healthy"}) == 3')
        p.wait_for_alerts()
        assert p.read_panels()['State'] == ['0']

        r.isolate('server3')
        try:
            p.wait_for_alerts('NodeLost', 'Failover', 'AtRisk')
            panels = p.read_panels()
            assert panels['State'] == panels['Nodes in the cluster'] == ['2']
            assert panels['Failovers in the time shown'] == ['1']
            p.wait_for_alerts('NodeLost', 'AtRisk')
        finally:
            r.isolate('server3', False)

        # The returning node learns of the failover only now, which must not fire the alert again.
        r.tidy()
        p.wait('min(holdfast_group_failovers_total{group="failover3"} offset 3s) > 0')
        assert not p.query('last_over_time(ALERTS{alertname="HoldfastFailover"}[3s])')

        serving.close()
        p.wait_for_alerts('NoMetrics')
        assert p.read_panels()['State'] == ['4']
