# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the configure role, operations and API tokens (docs/design/delegation.md) through the REST
API of installed nodes.
"""
import http.client
import json
import sys
import threading

import pytest

from lib import TOP, WAIT_TIMEOUT
from machines import CONFIG
from test_service import CLUSTER, Services
from volume_machines import CLUSTER as VOLUME_CLUSTER
from volume_machines import VolumeMachines

sys.path.append(f'{TOP}/tests/rest')
import openapi  # noqa: E402
import rig  # noqa: E402

pytestmark = [pytest.mark.root, pytest.mark.netns]

ROLES = 'view', 'operate', 'configure'
JOBS_MAX = 32  # CLIENT_JOBS_MAX of the daemon
ENABLE = 'holdfast set cluster configure_group=holdfast-configure offered_units=app --yes'
ADD = {'address': '10.0.0.100/24', 'local_data': True}
# (the least role, method, path, body)
REQUESTS = [
    ('view', 'GET', 'services', None),
    ('view', 'GET', 'services/app', None),
    ('view', 'GET', 'services/app/settings', None),
    ('view', 'GET', 'cluster/settings', None),
    ('view', 'GET', 'availability', None),
    ('view', 'GET', 'jobs', None),
    ('view', 'GET', 'jobs/1', None),
    ('operate', 'GET', 'units', None),
    ('operate', 'POST', 'services/app/restart', {}),
    ('operate', 'POST', 'services/app/start', {}),
    ('operate', 'POST', 'services/app/drill', {}),
    ('operate', 'POST', 'volumes/data/resize', {'size': '1G'}),
    ('configure', 'POST', 'services/app/add', {}),
    ('configure', 'POST', 'services/app/remove', {}),
    ('configure', 'POST', 'services/app/check', {}),
    ('configure', 'POST', 'services/app/sync', {}),
    ('configure', 'POST', 'services/app/set', {'values': {'restarts': '3'}}),
    ('configure', 'POST', 'cluster/set', {'values': {'watchdog': 'true'}}),
]
# (path, operation, object, options)
WAYS_TO_ROOT = [
    ('services/app/set', 'set', 'app', {'values': {'check': '/usr/bin/true'}}),
    ('services/app/set', 'set', 'app', {'values': {'check': 'http://10.0.0.254/'}}),
    ('services/app/set', 'set', 'app', {'values': {'unit': 'ssh.service'}}),
    ('services/app/set', 'set', 'app', {'values': {'accept_split_brain_risk': 'true'}}),
    ('cluster/set', 'set', 'cluster', {'values': {'offered_units': 'ssh'}}),
    ('cluster/set', 'set', 'cluster', {'values': {'configure_group': 'users'}}),
    ('cluster/set', 'set', 'cluster', {'values': {'watchdog': '/dev/null'}}),
    ('services/app/sync', 'service sync', 'app', {'from': 'n2', 'replace_newer': True}),
    ('services/dbus/add', 'service add', 'dbus', {}),
    ('services/app/add', 'service add', 'app', {'data': '/etc'}),
    ('services/app/add', 'service add', 'app', {'disk': '/dev/null'}),
    ('services/app/add', 'service add', 'app', {'replicate': True, 'empty_disk': '/dev/null'}),
]
CALL = """import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect("/run/holdfast/agent.sock")
s.sendall(sys.argv[1].encode() + b"\\0")
reply = b""
while not reply.endswith(b"\\0"):
    reply += s.recv(65536)
print(reply[:-1].decode())
"""


def dry_run(body):
    return None if body is None else {**body, 'dry_run': True}


def in_client_namespace(c, function):
    """Returns the result of `function`, which runs in the network namespace of the client."""
    results = []

    def run():
        with open(f'/run/netns/{c.ns("c")}', encoding='ascii') as namespace:
            if rig.LIBC.setns(namespace.fileno(), rig.CLONE_NEWNET) == 0:
                results.append(function())

    thread = threading.Thread(target=run)
    thread.start()
    thread.join()
    return results[0]


def start_api_servers(c):
    for node in 'n1', 'n2':
        c.run(node, 'systemctl enable --now holdfast-rest')
    for n in 1, 2:
        c.wait_for('client', f'curl --silent --insecure https://10.0.0.{n}:29009/healthz')


class Delegation(Services):
    def prepare(self):
        self.install_unit()
        start_api_servers(self)
        self.tokens = {role: self.create_token(role, f'--role {role}') for role in ROLES}
        return self

    def create_token(self, name, options):
        return self.run('n1', f'holdfast token create {name} {options} 2>/dev/null').strip()

    def ask(self, method, path, body=None, token='configure', node=1):
        """Returns the status and the JSON of the reply, which must conform to the OpenAPI file."""
        connection = http.client.HTTPSConnection(
            f'10.0.0.{node}', rig.PORT, timeout=3 * WAIT_TIMEOUT, context=rig.insecure_tls_context()
        )
        in_client_namespace(self, connection.connect)
        headers = {'Authorization': f'Bearer {self.tokens[token]}'}
        connection.request(method, rig.V1 + path, body and json.dumps(body), headers)
        reply = rig.Reply.read(connection.getresponse())
        connection.close()
        kind = reply.headers['Content-Type']
        openapi.check_reply(method, rig.V1 + path, reply.status, kind, reply.body)
        return reply.status, reply.data if 'json' in kind else reply.body.decode()

    def expect(self, status, method, path, body=None, **options):
        actual, reply = self.ask(method, path, body, **options)
        assert actual == status, f'{method} {path}: {reply}'
        return reply

    def wait_revoked(self, token, node=1):
        """An API server learns of a change through its cache of the status."""
        self.wait('the revocation', lambda: self.ask('GET', 'jobs', None, token, node)[0] == 401)

    def wait_job(self, number, node=1):
        def ended():
            status, reply = self.ask('GET', f'jobs/{number}', node=node)
            return status == 200 and reply['job']['state'] != 'running' and reply['job']

        return self.wait(f'job {number} to end', ended, 3 * WAIT_TIMEOUT)

    def operate(self, path, body=None, **options):
        job = self.wait_job(self.expect(200, 'POST', path, body, **options)['job'])
        assert job['state'] == 'succeeded', json.dumps(job)
        return job

    def call_as(self, user, method, **parameters):
        """Calls the daemon directly, as an attacker who has taken over that account would."""
        call = json.dumps({'method': f'io.holdfast.Agent.{method}', 'parameters': parameters})
        self.write('n1', '/var/call.py', CALL)
        return json.loads(self.run('n1', f"runuser -u {user} -- python3 /var/call.py '{call}'"))


@pytest.fixture
def c(use_cluster):
    return use_cluster(Delegation(3)).up().create_cluster(CLUSTER).prepare()


def test_service_is_protected_changed_and_tested(c):
    refusal = c.expect(403, 'POST', 'services/app/add', ADD)
    assert 'configure_group' in refusal['result']['message']
    assert refusal['command'] == 'holdfast service add app --address=10.0.0.100/24 --local-data'
    c.run('n1', ENABLE)
    units = {u['name']: u for u in c.expect(200, 'GET', 'units')['units']}
    assert units['app.service'] == {'name': 'app.service', 'offered': True, 'nodes': ['n1', 'n2']}

    plan = c.expect(200, 'POST', 'services/app/add', {**ADD, 'dry_run': True})
    assert plan['details']['protection'] == 'isolation' and plan['output']
    assert 'app' not in c.path('n1', CONFIG).read_text().partition('groups =')[2]
    job = c.operate('services/app/add', {**ADD, 'base': plan['base']}, node=2)
    assert job['requester'].endswith('token:configure') and job['operation']['output']
    c.wait_for('client', 'curl --fail --silent --max-time 2 http://10.0.0.100:8080/')

    change = {'values': {'restarts': '3'}, 'base': c.expect(200, 'GET', 'cluster/settings')['base']}
    c.run('n2', 'holdfast set app failover_delay=1s --yes')
    assert c.expect(409, 'POST', 'services/app/set', change)['error']['name'] == 'Conflict'
    assert 'restarts = 3' not in c.path('n1', CONFIG).read_text()
    c.operate('services/app/set', {'values': {'restarts': '3'}})
    keys = {k['key']: k['value'] for k in c.expect(200, 'GET', 'services/app/settings')['keys']}
    assert (keys['restarts'], keys['failover_delay']) == ('3', '1s')
    assert 'token:configure' in c.run('n2', 'holdfast events')

    job = c.operate('services/app/drill', token='operate')
    outage_us = job['operation']['details']['outage_us']
    drill = c.expect(200, 'GET', 'services/app')['services'][0]['last_drill']
    assert drill['passed'] and drill['outage_us'] == outage_us > 0
    c.wait(
        'n2 to know the drill',
        lambda: c.expect(200, 'GET', 'services/app', node=2)['services'][0]['last_drill'],
    )
    assert '\n"app","app",0.' in c.expect(200, 'GET', 'availability?csv=totals', token='view')


@pytest.mark.slow
def test_every_operation_with_every_role(c):
    c.run('n1', ENABLE)
    c.operate('services/app/add', ADD)
    c.tokens['expired'] = c.create_token('expired', '--role configure --expires 1s')
    c.tokens['revoked'] = c.create_token('revoked', '--role configure')
    c.tokens['invented'] = c.tokens['view'][:-4] + 'zzzz'
    c.expect(200, 'GET', 'services', token='revoked', node=2)
    c.run('n1', 'holdfast token revoke revoked')
    for node in 1, 2:
        c.wait_revoked('revoked', node)
    c.wait('the expiry', lambda: c.ask('GET', 'services', token='expired')[0] == 401)
    for least, method, path, body in REQUESTS:
        body = dry_run(body)
        for token in 'expired', 'revoked', 'invented':
            c.expect(401, method, path, body, token=token)
        for role in ROLES:
            status, reply = c.ask(method, path, body, token=role, node=2)
            is_permitted = ROLES.index(role) >= ROLES.index(least)
            assert status in ((200, 400, 409) if is_permitted else (403,)), (role, path, reply)
    operations = {p for p, item in openapi.document()['paths'].items() if 'dry_run' in str(item)}
    assert len(operations) <= sum(method == 'POST' for _, method, _, _ in REQUESTS)
    for node in 'n1', 'n2':
        secrets = ' '.join(f'-e {token}' for token in c.tokens.values())
        c.run(node, f'grep -rs {secrets} /etc/holdfast /var/lib/holdfast /var/log', status=1)


@pytest.mark.slow
def test_role_has_no_way_to_root(c):
    c.run('n1', ENABLE)
    c.operate('services/app/add', ADD)
    before = c.status('n1')['config_hash']
    for path, operation, name, options in WAYS_TO_ROOT:
        refusal = c.expect(403, 'POST', path, options)
        assert refusal['command'].startswith(f'holdfast {operation} '), refusal
        reply = c.call_as(
            'holdfast-rest', 'OperationStart', operation=operation, object=name, options=options
        )
        assert reply['parameters']['error']['name'] == 'NeedsRoot', reply
    for method, parameters in (
        ('TokenCreate', {'name': 'mine', 'role': 'configure', 'lifetime_us': 10**9}),
        ('TokenRevoke', {'name': 'view'}),
        ('ConfigPut', {'id': 'a', 'offset': 0, 'text': ''}),
        ('ConfigGet', {}),
    ):
        assert 'PermissionDenied' in c.call_as('holdfast-rest', method, **parameters)['error']

    c.run('n1', 'useradd -G holdfast olga')
    change = {'operation': 'set', 'object': 'app', 'options': {'values': {'restarts': '3'}}}
    for method in 'OperationPlan', 'OperationStart':
        assert c.call_as('olga', method, **change)['parameters']['error']['name'] == 'NeedsRoot'
    assert c.status('n1')['config_hash'] == before
    c.run('n1', 'holdfast unset cluster configure_group --yes')
    reply = c.call_as('holdfast-rest', 'OperationStart', **change)
    assert reply['parameters']['error']['name'] == 'NeedsRoot'


@pytest.mark.slow
def test_role_gets_only_unused_addresses_of_the_subnets(c):
    c.run('n1', ENABLE)
    for n in 1, 2:
        c.run(f'n{n}', f'ip address add 10.0.0.5{n}/24 dev eth0')
        c.run(f'n{n}', 'ip link add vpn up arp off type veth peer far; ip link set far up')
        c.run(f'n{n}', f'ip address add 10.7.0.{n}/24 dev vpn')
    reasons = {
        '10.0.0.51/24': 'on n1, because it is in use',
        '10.0.0.52': 'it is in use',
        '10.0.0.254/24': 'it is in use',
        '10.0.0.103/8': 'another prefix length',
        '192.0.2.7/32': "none of the node's subnets",
        '10.0.0.0': 'reserves it',
        '10.0.0.255': 'reserves it',
        '10.7.0.254/24': 'cannot check it',
    }

    def assert_refused(path, body, reason):
        assert reason in c.expect(403, 'POST', path, dry_run(body))['error']['message']

    for address, reason in reasons.items():
        assert_refused('services/app/add', {**ADD, 'address': address}, reason)
    c.operate('services/app/add', ADD)
    for address, reason in reasons.items():
        values = {'address': f'10.0.0.100/24,{address}'}
        assert_refused('services/app/set', {'values': values}, reason)
    values = {'address': '10.0.0.100/24,10.0.0.254', 'check': 'http://10.0.0.254/'}
    job = c.wait_job(c.expect(200, 'POST', 'services/app/set', {'values': values})['job'])
    assert job['operation']['error']['name'] == 'NeedsRoot'
    c.operate('services/app/set', {'values': {'address': '10.0.0.100/24,10.0.0.103'}})


@pytest.mark.slow
def test_role_changes_no_other_text(c):
    """The marks of hidden output (BK10) are ordinary characters in the configuration."""
    note = '# Ask \u2039the network team\u203a first.\n'
    text = c.path('n1', CONFIG).read_text().replace('"other";', '"other"; restarts = 2;')
    c.path('n1', '/root/new').write_text(note + text)
    c.run('n1', f'holdfast config apply new --yes; {ENABLE}')
    c.operate('services/app/add', ADD)
    c.operate('services/app/set', {'values': {'comment': '\u2039open'}})
    c.operate('services/app/set', {'values': {'restarts': '3'}})
    text = c.path('n1', CONFIG).read_text()
    assert text.startswith(note) and 'comment = "\u2039open";' in text


@pytest.mark.slow
def test_plans_and_jobs_show_no_secret(c):
    c.run('n1', ENABLE)
    c.install_unit(
        'EnvironmentFile=/etc/default/app\nEnvironment=KEY=SECRET1\n'
        'ExecStart=/usr/bin/python3 -m http.server --directory /etc 8080'
    )
    for node in 'n1', 'n2':
        c.write(node, '/etc/default/app', f'PASSWORD=SECRET2{node}\n')
    c.run('n1', 'holdfast service add app --address 10.0.0.100/24 --local-data --yes')
    c.run('n1', 'holdfast set app "check=http://10.0.0.100:8080/?SECRET3" --yes')
    replies = [c.ask(method, path, dry_run(body)) for _, method, path, body in REQUESTS]
    replies.append(c.expect(200, 'POST', 'services/app/check'))
    assert '/etc/default/app' in str(replies[-1])
    replies.append(c.expect(200, 'POST', 'services/app/sync', {'from': 'n2', 'dry_run': True}))
    replies.append(c.expect(403, 'POST', 'services/app/set', {'values': {'address': '10.0.0.110'}}))
    replies.append(c.operate('services/app/set', {'values': {'check': 'tcp:8080'}}))
    c.install_unit('ExecStart=/bin/sh -c "echo SECRET4; exit 1"')
    replies.append(c.wait_job(c.expect(200, 'POST', 'services/app/restart')['job']))
    assert replies[-1]['state'] == 'failed'
    replies.append(c.operate('services/app/remove'))
    assert not [reply for reply in replies if 'SECRET' in str(reply)]


@pytest.mark.slow
def test_job_outlives_the_servers_and_ends_with_its_node(c):
    c.run('n1', ENABLE)
    gate = 'ExecStartPre=/bin/sh -c "until [ -e /var/go ]; do sleep 0.1; done"'
    c.install_unit(f'{gate}\nExecStart=/usr/bin/python3 -m http.server 8080')
    for node in 'n1', 'n2':
        c.run(node, 'touch /var/go')
    c.operate('services/app/add', ADD)

    for node in 'n1', 'n2':
        c.run(node, 'rm /var/go')
    number = c.expect(200, 'POST', 'services/app/restart')['job']
    assert c.expect(409, 'POST', 'services/app/restart')['error']['name'] == 'Busy'
    c.run('n1', 'systemctl stop holdfast-rest')
    for node in 'n1', 'n2':
        c.run(node, 'touch /var/go')
    job = c.wait_job(number, node=2)
    assert job['state'] == 'succeeded' and job['operation']['command']

    start_api_servers(c)
    c.add_watchdogs()
    c.operate('cluster/set', {'values': {'watchdog': 'true'}})  # restarts the daemons
    assert c.status('n1')['watchdog']

    c.run('n1', 'holdfast group move app n2 --wait || holdfast status app | grep n2')
    c.run('n2', 'rm /var/go')
    number = c.expect(200, 'POST', 'services/app/restart')['job']
    c.wait('n2 to know the job', lambda: c.ask('GET', f'jobs/{number}', node=2)[0] == 200)
    c.die('n1')
    job = c.wait_job(number, node=2)
    assert job['state'] == 'failed' and 'n1 has left' in job['message']


@pytest.mark.slow
def test_clone_is_protected_and_removed(c):
    c.run('n1', ENABLE)
    c.operate('services/app/add', {'address': '10.0.0.100/24', 'clone': True})
    for address in '10.0.0.1', '10.0.0.2', '10.0.0.100':
        c.wait_for('client', f'curl --fail --silent --max-time 2 http://{address}:8080/')
    c.operate('services/app/remove', {'keep_running': True})
    c.wait_for('client', 'curl --fail --silent --max-time 2 http://10.0.0.100:8080/')


class DelegatedVolumes(Delegation, VolumeMachines):
    pass


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_replicated_service_is_protected_and_its_volume_grows(use_cluster):
    config = VOLUME_CLUSTER + 'storage = { volume_group = "vg0"; };\n'
    c = use_cluster(DelegatedVolumes()).up().create_cluster(config).prepare()
    server = 'ExecStart=/usr/bin/python3 -m http.server --directory /var/lib/app 8080'
    c.install_unit(f'StateDirectory=app\n{server}')
    c.run('n1', 'systemctl enable --now app; echo first >/var/lib/app/row')
    c.run('n1', ENABLE)
    add = {'address': '10.0.0.100/24', 'replicate': True, 'from': 'n1', 'size': '160M'}
    c.expect(403, 'POST', 'services/app/add', {**add, 'volume_group': 'vg0'})
    c.operate('services/app/add', add, node=2)
    c.operate('services/app/drill')
    c.wait_for('client', 'curl --silent --max-time 2 http://10.0.0.100:8080/row | grep first')

    def read_level():
        resources = c.expect(200, 'GET', 'status', token='view')['status']['resources']
        return next((r for r in resources if r.get('used_percent') is not None), None)

    assert 100 << 20 < c.wait('the fill level', read_level)['size_bytes'] <= 160 << 20
    # A mounted ext4 grows only with CAP_SYS_RESOURCE, which many containers lack.
    c.run('n1', 'holdfast group stop app --wait')
    c.operate('volumes/app-data/resize', {'size': '256M'}, token='operate')
    c.operate('services/app/start', token='operate')
    c.wait_for('client', 'curl --silent --max-time 2 http://10.0.0.100:8080/row | grep first')
    assert '256' in c.run('n1', 'holdfast volume list')


@pytest.mark.slow
def test_revocation_reaches_a_node_after_a_partition(c):
    c.run('n1', ENABLE)
    c.operate('services/app/add', ADD)
    c.tokens['lost'] = c.create_token('lost', '--role configure')
    c.expect(200, 'GET', 'services', token='lost', node=2)
    c.block('n2')
    c.wait('n2 to lose quorum', lambda: not c.status('n2')['quorate'])
    c.wait_members('n1', ['n1', 'n3'])
    assert 'n2 is unreachable, and accepts the token' in c.run('n1', 'holdfast token revoke lost')
    c.wait_revoked('lost')

    curl = f"curl --silent --insecure --oauth2-bearer {c.tokens['lost']}"
    url = f'https://127.0.0.1:{rig.PORT}{rig.V1}services/app/remove'
    assert json.loads(c.run('n2', f'{curl} -X POST {url}'))['error']['name'] == 'NoQuorum'
    c.block('n2', False)
    c.wait_healthy()
    c.wait_revoked('lost', node=2)


@pytest.mark.slow
def test_token_can_be_revoked_while_its_jobs_fill_the_queue(c):
    groups = [f'g{n}' for n in range(JOBS_MAX)]
    start = '[ "/bin/sh", "-c", "until [ -e /var/go ]; do sleep 1; done" ]'
    entries = ''.join(
        f"""{{ name = "{g}"; autostart = false; accept_split_brain_risk = true; resources = (
          {{ type = "exec"; name = "{g}-r"; start = {start}; stop = [ "/bin/true" ];
            start_timeout = "10m"; watch_processes = false; }} ); }},"""
        for g in groups
    )
    text = c.path('n1', CONFIG).read_text().replace('groups = (', f'groups = ( {entries}')
    c.path('n1', '/root/new').write_text(text)
    c.run('n1', 'holdfast config apply new --yes')
    statuses = [c.ask('POST', f'services/{g}/start', token='operate')[0] for g in groups]
    assert statuses[0] == 200 and statuses[-1] != 200, statuses
    c.run('n1', 'holdfast token revoke operate')
    c.wait_revoked('operate')
