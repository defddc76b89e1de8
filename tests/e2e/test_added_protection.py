# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a second link and fencing make no fault worse, and that a standby that has missed a
change serves. The cluster is the README's, whose nodes have three networks.
"""
import contextlib
import json
import time

import pytest

import ledger
from guide import Guide
from lib import check_duration, report
from machines import CONFIG, Machines
from postgres_cluster import postgres_version
from readme_cluster import ReadmeCluster

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

ADDRESS, SECOND_ADDRESS = '10.0.0.100', '10.0.0.101'
SERVER = 'ExecStart=/usr/bin/python3 -IS -m http.server --directory /usr/share 80'
ASK = 'curl -sf -o /dev/null --max-time 0.1 http://{}/'
DEAD_PORT_EXTRA_MS = 1000
WRITER = 'while date >/srv/dir/now; do sleep 0.2; done'
ALL_KINDS = """cluster = { name = "c"; };
nodes = ( { name = "n1"; links = [ "10.0.0.1" ]; }, { name = "n2"; links = [ "10.0.0.2" ]; },
  { name = "n3"; links = [ "10.0.0.3" ]; witness = true; } );
groups = ( { name = "app"; accept_split_brain_risk = true; resources = (
  { type = "disk"; name = "disk"; device = "/dev/shared"; mount_point = "/srv/disk"; },
  { type = "bind"; name = "bind"; source = "/srv/disk/dir"; mount_point = "/srv/dir"; },
  { type = "systemd"; name = "unit"; unit = "app.service"; },
  { type = "exec"; name = "script"; depends = "bind"; start = [ "/root/script", "start" ];
    stop = [ "/bin/true" ]; },
  { type = "ocf"; name = "agent"; depends = "bind"; agent = "test:writer";
    monitor_interval = "1s"; },
  { type = "fip"; name = "ip"; address = "10.0.0.100/24"; },
  { type = "probe_port"; name = "probe"; port = 9200; } ); } );
monitors = (
  { type = "disk"; name = "write"; path = "/srv/disk"; method = "write"; target = "disk";
    interval = "1s"; timeout = "2s"; },
  { type = "script"; name = "touch"; command = [ "/bin/touch", "/srv/dir/a" ]; target = "unit";
    interval = "1s"; timeout = "2s"; } );
"""
WRITING_AGENT = """#!/bin/sh
case $1 in
meta-data) echo '<resource-agent name="writer"><parameters/><actions>
    <action name="start" timeout="20s"/><action name="stop" timeout="20s"/>
    <action name="monitor" timeout="2s" interval="1s"/></actions></resource-agent>' ;;
start) : >/run/writer ;;
stop) rm -f /run/writer ;;
monitor) [ -e /run/writer ] || exit 7; date >/srv/dir/agent ;;
esac
"""


class Servers(ReadmeCluster):
    group_name = 'app'

    def add_web_server(self):
        self.install_unit(SERVER)
        self.run('n1', f'holdfast service add app --address {ADDRESS}/24 --yes')
        self.wait_healthy()
        return self

    def add_database(self):
        version = postgres_version()
        for node in self.daemons:
            self.run(node, 'install -d -o postgres -g postgres /{etc,var/lib,var/log}/postgresql')
            self.run(node, f'pg_createcluster {version} main -- --no-sync')
            directory = f'/etc/postgresql/{version}/main'
            self.run(node, f'echo "host all postgres 0.0.0.0/0 trust" >>{directory}/pg_hba.conf')
            self.run(node, f'echo "ledger.node = \'{node}\'" >>{directory}/postgresql.conf')
        self.run('n1', f'pg_ctlcluster {version} main start')
        self.run('n1', f'holdfast postgres create --address {ADDRESS}/24 --yes')
        self.group_name = 'db'
        self.wait_healthy()
        return self

    def ask_database(self, query):
        return ledger.run_query(self.ns('c'), ADDRESS, query, timeout=5)

    def replicate_over_client_network(self):
        """A stream stays on the link to which the failure of all others has driven it."""
        for link in 'm', 1:
            self.set_forwarding('n1', link, False)
        self.wait('a stream over the first link', lambda: self.replication_network() == '10.0')
        for link in 'm', 1:
            self.set_forwarding('n1', link, True)
        self.wait_healthy()

    def replication_network(self):
        """Returns the first two parts of the address from which the standby streams, or None."""
        query = "SELECT host(client_addr) FROM pg_stat_replication WHERE state = 'streaming'"
        return next((address.rsplit('.', 2)[0] for address in self.ask_database(query)), None)

    @contextlib.contextmanager
    def writing_client(self):
        """Yields a client's ledger, and afterwards requires all of its acknowledged rows."""
        self.ask_database(ledger.Ledger.TABLE)
        with contextlib.closing(ledger.Ledger()) as rows:
            rows.add_writer('client', self.ns('c'), ADDRESS)
            yield rows
            assert not rows.lost(self.ask_database)

    def measure_write_outage_ms(self, rows, fault):
        """Like measure_outage_ms(), for the writes of the ledger's client."""
        owner, began = self.owner(), time.monotonic()
        self.wait('a row', lambda: rows.since(began, 'client'))
        fault(owner)
        self.wait('a failover', lambda: any(r[2] != owner for r in rows.since(began, 'client')), 90)
        return owner, rows.longest_wait_ms(began, 'client')

    def add_fencing(self, cluster_keys=''):
        """Adds the BMCs of two physical machines."""
        text = self.path('n1', CONFIG).read_text()
        devices = []
        for node in self.daemons:
            self.run(node, 'umask 077; echo secret >/etc/holdfast/bmc.secret')
            keys = f'machine = "physical"; fence = ( {{ devices = "bmc-{node}"; }} );'
            text = text.replace(f'name = "{node}";', f'name = "{node}"; {keys}')
            device = self.ipmi(node, agent='fence_holdfast_ipmi').replace(self.dir, '/etc/holdfast')
            devices.append(f'{{ name = "bmc-{node}"; {device} }}')
        text = text.replace('name = "front";', f'name = "front"; {cluster_keys}')
        fencing = f'fencing = {{ devices = ( {", ".join(devices)} ); }};'
        self.write('n1', '/root/next', f'{fencing}\n{text}')
        self.run('n1', 'holdfast config apply --yes /root/next')
        self.wait_healthy()

    def owner(self):
        return self.group('n1', self.group_name)['current']

    def peer(self, node):
        return 'n2' if node == 'n1' else 'n1'

    def set_client_port(self, node, forwards):
        self.set_forwarding(node, 0, forwards)

    def answers(self, address=ADDRESS):
        return self.run_in('c', *ASK.format(address).split(), check=False).returncode == 0

    def measure_outage_ms(self, fault):
        """Applies the fault to the owner, and returns that node and the time to the next answer."""
        owner = self.owner()
        self.wait('an answer', self.answers)
        began = time.monotonic()
        fault(owner)
        self.wait('an answer from the standby', self.answers)
        return owner, (time.monotonic() - began) * 1000

    def problems(self, node):
        verdict = json.loads(self.run(node, 'holdfast status --json || true'))['verdict']
        return {problem['code']: problem for problem in verdict['problems']}

    def lose_power_with_bmc(self, node):
        self.bmc[node].die()
        self.die(node)

    def restore_power(self, node):
        self.bmc[node].start()
        self.boot(node)
        self.wait_healthy()


def test_dead_client_port_costs_little_more_than_a_power_cut(use_cluster):
    c = use_cluster(Servers()).set_up().add_web_server()
    owner, port_ms = c.measure_outage_ms(lambda node: c.set_client_port(node, False))
    assert owner in c.problems(c.peer(owner))['prerequisite-unmet']['message']
    c.set_client_port(owner, True)
    c.wait_healthy()
    _, power_ms = c.measure_outage_ms(c.die)
    report(f'dead client port: {port_ms:.0f} ms, power cut: {power_ms:.0f} ms')
    check_duration(port_ms, power_ms + DEAD_PORT_EXTRA_MS, 'the outage with a dead client port')


@pytest.mark.parametrize('replicates_there', [False, True])
def test_database_leaves_a_dead_client_port(use_cluster, replicates_there):
    c = use_cluster(Servers()).set_up().add_database()
    assert c.replication_network() == '10.1'
    if replicates_there:
        c.replicate_over_client_network()
    with c.writing_client() as rows:
        owner, port_ms = c.measure_write_outage_ms(rows, lambda n: c.set_client_port(n, False))
        c.set_client_port(owner, True)
        c.wait_healthy()
        _, power_ms = c.measure_write_outage_ms(rows, c.die)
    report(f'dead client port: {port_ms:.0f} ms, power cut: {power_ms:.0f} ms')
    check_duration(port_ms, power_ms + DEAD_PORT_EXTRA_MS, 'the outage with a dead client port')


def test_standby_stays_in_sync_when_its_link_dies(use_cluster):
    c = use_cluster(Servers()).set_up().add_database()
    with c.writing_client() as rows:
        owner, began = c.owner(), time.monotonic()
        changes = len(c.events(owner, 'database-degraded'))
        c.set_forwarding(owner, 1, False)
        c.wait('a stream over another link', lambda: c.replication_network() not in (None, '10.1'))
        changed = time.monotonic()
        c.wait('a row', lambda: rows.since(changed, 'client'))
        waited_ms = rows.longest_wait_ms(began, 'client')
        assert len(c.events(owner, 'database-degraded')) == changes
        c.measure_write_outage_ms(rows, c.die)
    report(f'commits waited for {waited_ms:.0f} ms')


def test_owner_loses_power_with_its_bmc(use_cluster):
    c = use_cluster(Servers()).set_up().add_web_server()
    owner, plain_ms = c.measure_outage_ms(c.lose_power_with_bmc)
    c.restore_power(owner)
    c.add_fencing()
    assert 'failover-needs-fencing' not in c.problems('n1')
    owner, fenced_ms = c.measure_outage_ms(c.lose_power_with_bmc)
    report(f'without fencing: {plain_ms:.0f} ms, with fencing: {fenced_ms:.0f} ms')
    check_duration(fenced_ms, plain_ms + 500, 'the outage with fencing')
    c.restore_power(owner)

    # A virtual machine may only be paused, so its groups wait for fencing or an administrator.
    c.run('n1', f'sed s/physical/virtual/ {CONFIG} >next; holdfast config apply --yes next')
    c.wait_healthy()
    assert 'failover-needs-fencing' in c.problems('n1')
    owner = c.owner()
    c.lose_power_with_bmc(owner)
    heir = c.peer(owner)
    demand = c.wait('the demand', lambda: c.problems(heir).get('action-required'), limit=90)
    assert demand['alert'] and not c.answers()
    c.run(heir, demand['remedy'].split('run: ')[1] + ' --i-checked-that-it-is-off')
    c.wait('an answer', c.answers)


def test_new_service_prefers_isolation_to_fencing(use_cluster):
    c = use_cluster(Servers()).set_up()
    c.add_fencing()
    c.add_web_server()
    assert 'failover-needs-fencing' not in c.problems('n1')
    c.measure_outage_ms(c.lose_power_with_bmc)


def test_takeover_by_fencing_states_its_cost_and_the_remedy(use_cluster):
    c = use_cluster(Servers()).set_up().add_web_server()
    c.add_fencing('takeover = "fence";')
    c.run('n1', c.problems('n1')['failover-needs-fencing']['remedy'].split(': ')[1] + ' --yes')
    c.wait_healthy()
    assert 'failover-needs-fencing' not in c.problems('n1')
    c.measure_outage_ms(c.lose_power_with_bmc)


@pytest.mark.parametrize('witness_restarts', [False, True])
def test_standby_that_has_missed_a_change_serves_with_it(use_cluster, witness_restarts):
    c = use_cluster(Servers()).set_up().add_web_server()
    owner = c.owner()
    standby = c.peer(owner)
    c.run(standby, 'systemctl poweroff --no-block')
    c.wait_halted(standby)
    c.run(owner, f'holdfast set app address={ADDRESS}/24,{SECOND_ADDRESS}/24 --yes')
    c.die(owner)
    if witness_restarts:
        c.run('n3', 'systemctl restart holdfast-witness')
    c.boot(standby)
    c.wait('both addresses', lambda: c.answers() and c.answers(SECOND_ADDRESS))
    c.run('n3', f'grep -rqF {SECOND_ADDRESS} /var/lib/holdfast-witness', status=1)
    c.boot(owner)
    c.wait_healthy()


@pytest.mark.parametrize('owner_has_mains', [False, True])
def test_separate_upss_shut_the_machines_down(use_cluster, owner_has_mains):
    """A stand-in for NUT's client reports the state of the other UPS."""
    c = use_cluster(Servers()).set_up().add_web_server()
    owner = c.owner()
    standby = c.peer(owner)
    c.write(standby, '/root/ups', Guide(c, 'fencing.md', 'A UPS for each node').custom())
    c.write(standby, '/root/upsc', f'#!/bin/sh\necho {"OL" if owner_has_mains else "OB DISCHRG"}\n')
    c.run('n3', 'systemctl poweroff --no-block')
    c.wait_halted('n3')
    c.terminal(standby, 'chmod +x upsc; PATH=$PATH:/root sh ups').finish()
    c.wait_halted(standby)
    if not owner_has_mains:
        c.die(owner)
        for node in 'n3', standby:
            c.boot(node)
    c.wait('an answer', c.answers)


def test_no_kind_of_resource_restarts_in_a_freeze_under_a_timeout_ratio(use_cluster):
    c = use_cluster(Machines(3))
    c.add_disk('/dev/shared')
    c.up()
    c.run('n1', 'mkdir -p files/dir; mkfs.ext4 -q -d files /dev/shared')
    for node in 'n1', 'n2':
        agent = '/usr/lib/ocf/resource.d/test/writer'
        c.write(node, agent, WRITING_AGENT)
        c.write(node, '/root/script', f'#!/bin/sh\n({WRITER}) >/dev/null 2>&1 &\n')
        c.write(node, '/etc/systemd/system/app.service', f'[Service]\nExecStart=sh -c "{WRITER}"\n')
        c.run(node, f'chmod +x script {agent}; systemctl daemon-reload')
    c.create_cluster(ALL_KINDS)
    owner = c.wait_group('n1', 'app')['current']

    def count_stops_after_freeze():
        c.run(owner, 'fsfreeze --freeze /srv/disk; sleep 8; fsfreeze --unfreeze /srv/disk; sleep 3')
        return len(c.events(owner, 'resource-stopping'))

    stops = len(c.events(owner, 'resource-stopping'))
    c.run(owner, 'holdfast timeouts set 10 2m --wait')
    assert count_stops_after_freeze() == stops
    # Without the ratio, the same freeze is a failure.
    c.run(owner, 'holdfast timeouts reset')
    c.wait_healthy()
    assert count_stops_after_freeze() > stops
