# SPDX-License-Identifier: GPL-3.0-or-later
"""Plants a marker in each place that can hold a secret, lets programs fail and print it, and
searches everything that viewers and operators can obtain on every node (BK10, BK11).
"""
import gzip
import json
import re
from pathlib import Path

import pytest

import rig
from lib import TOP, Cluster, Varlink
from postgres_cluster import Databases
from test_backup import write_file
from test_local_security import NOBODY_UID, run_as
from test_notify import NotifyingCluster
from test_sites import Sites, wait_site_state

pytestmark = pytest.mark.root

AGENT = '''#!/bin/sh
state=DIR/$OCF_RESOURCE_INSTANCE.up
case $1 in
meta-data) cat <<EOF
<resource-agent name="Leaky"><parameters/><actions>
<action name="monitor" interval="1s" timeout="20s"/></actions></resource-agent>
EOF
    exit ;;
monitor) [ -e $state ] || exit 7 ;;
esac
if [ "$1" = "${OCF_RESOURCE_INSTANCE#*-}" ]; then
    echo changed >DIR/$OCF_RESOURCE_INSTANCE.secret
    echo "ocf-exit-reason:$OCF_RESOURCE_INSTANCE said $OCF_RESKEY_login $OCF_RESKEY_auth" >&2
    exit 1
fi
case $1 in start) touch $state ;; stop) rm -f $state ;; esac
'''
FENCE_AGENT = '''#!/bin/sh
echo fence said $(sed -nE 's/^(pass|pwd|psk|auth|password)=//p')
exit 1
'''
NOTIFY_PROGRAM = '''#!/bin/sh
cat >>DIR/alerts
echo "cannot reach https://hooks.example.org/CANARYwebhook" >&2
exit 1
'''
READ_SOCKET_SCRIPT = '''import json, socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
print(json.dumps(s.makefile(errors='replace').read()))
'''
# Each resource is named after the action of its agent that fails.
OCF_RESOURCES = ('ocf-start', 'ocf-monitor', 'ocf-stop', 'clone-start')
QUERIES = '''GetStatus GetConfig GetEvents Explain GetFailovers GetAvailability GetPrediction
RatioGet FenceStatus FenceHistory
    VolumeList SiteList SiteStatus JobList AccountList ConfigState ConfigGet GetBackup GetReport
    AuthorityGet SessionList'''


def marker(place):
    """Each part between the separators shows if it remains."""
    return f'CANARY{place}:CANARY@CANARY&CANARY;CANARY'


class LeakyCluster(rig.ApiServerMixin, Cluster):
    def __init__(self):
        super().__init__(witnesses=['n3'], detection='1s')
        write_file(f'{self.dir}/agents/test/Leaky', AGENT.replace('DIR', self.dir), 0o755)
        write_file(f'{self.dir}/fence_leaky', FENCE_AGENT, 0o755)
        write_file(f'{self.dir}/leak', '#!/bin/sh\necho "$1 said $2"; exit 1\n', 0o755)
        groups = [self.ocf_group(name) for name in OCF_RESOURCES]
        parameters = ' '.join(f'{n} = "{marker(n)}";' for n in ('pass', 'pwd', 'psk', 'auth'))
        self.groups = f'''( {', '.join(groups)},
  {{ name = "app"; nodes = [ "n1", "n2" ]; notify = {self.command('notify')};
    accept_split_brain_risk = true; resources = ( {{ type = "exec"; name = "exec";
      start = {self.command('start')}; stop = [ "/bin/true", "{marker('stop')}" ]; }} ); }},
  {{ name = "data"; nodes = [ "n1" ]; autostart = false; accept_split_brain_risk = true;
    resources = ( {{ type = "disk"; name = "disk"; device = "/dev/missing";
      mount_point = "/mnt/data"; options = "phrase=CANARYmount"; }} ); }} )'''
        self.more = f'''# {marker('comment')}
monitors = (
  {{ name = "script"; type = "script"; retries = 0; command = {self.command('script')}; }},
  {{ name = "shell"; type = "script"; retries = 0;
    command = [ "/bin/sh", "-c", "echo shell said canary; exit 1" ]; }},
  {{ name = "http"; type = "http"; retries = 0; url = "http://127.0.0.1/CANARYpath?CANARYq"; }},
  {{ name = "https"; type = "http"; retries = 0; url = "https://127.0.0.1/CANARYtls"; }} );
fencing = {{ devices = ( {{ name = "bmc"; agent = "{self.dir}/fence_leaky";
  parameters = {{ ip = "bmc.example.org"; {parameters} }};
  secrets = {{ password = {self.secret_file('bmc')}; }}; }} ); }};'''

    def command(self, place):
        return f'[ "{self.dir}/leak", "{place}", "{marker(place)}" ]'

    def secret_file(self, place):
        write_file(f'{self.dir}/{place}.secret', marker(place) + '\n')
        return f'"{self.dir}/{place}.secret"'

    def ocf_group(self, name):
        clone = 'clone = true; promotable = false;' if 'clone' in name else ''
        return f'''{{ name = "g-{name}"; nodes = [ "n1" ]; accept_split_brain_risk = true;
  resources = ( {{ type = "ocf"; name = "{name}"; agent = "test:Leaky"; {clone}
    parameters = {{ auth = "{marker('parameter')}"; }};
    secrets = {{ login = {self.secret_file(name)}; }}; }} ); }}'''

    def more_of_node(self, node):
        return 'fence = ( { devices = [ "bmc" ]; } );' if node == 'n2' else ''

    def own_mounts(self, node):
        return f'mount --bind {self.dir}/agents /usr/lib/ocf/resource.d;'


def call_socket(c, node, access, method, /, **parameters):
    with Varlink(c.socket(node)) as client:
        client.call('DropPrivileges', access=access, origin=node, uid=1000)
        client.send(f'io.holdfast.Agent.{method}', more=True, **parameters)
        replies = [client.receive()]
        while replies[-1].get('continues'):
            replies.append(client.receive())
        return str(replies)


def query_socket(c, node, access):
    for method in QUERIES.split():
        yield method, call_socket(c, node, access, method)
    for kind in ('node', 'group', 'resource', 'monitor'):
        yield kind, call_socket(c, node, access, 'GetSettings', kind=kind)
    for method in ('FenceTest', 'FenceOn'):
        yield method, call_socket(c, node, access, method, node='n2')


def read_status_socket(c, node, group):
    """Returns the reply of the status fast path, which sends none if it is too slow."""
    gid = rig.ID + list(rig.GROUPS).index(group)

    def read():
        text = run_as(NOBODY_UID, gid, READ_SOCKET_SCRIPT, f'{c.socket(node)}.status')
        return text.endswith('\0') and text

    return c.wait('a reply on the status socket', read)


def query_api_server(server, user):
    """The web UI gets all its data from these paths."""
    paths = re.findall(r'"GET", (?:API )?"([^"*]+)"', Path(TOP, 'rest/route.c').read_text())
    for path in paths:
        with rig.Client(server, user, look=False) as client:
            body = client.get(path).body
        yield path, str(gzip.decompress(body) if body.startswith(b'\x1f\x8b') else body)


def collect_replies(c):
    """Returns the text that each role obtains, by (node, role, query)."""
    c.enter()
    seen = {}
    for node in c.names:
        server = rig.ApiServer(c, node, rig.PORT).start()
        for access, user in (('view', 'reader'), ('operate', 'user')):
            for what, text in (*query_socket(c, node, access), *query_api_server(server, user)):
                seen[node, access, what] = text
        seen[node, 'admin', 'GetReport'] = call_socket(c, node, 'admin', 'GetReport')
    return seen


def assert_no_secret(seen, *secrets):
    pattern = '|'.join([r'(?i:CANARY)[\w-]*', *map(re.escape, secrets)])
    found = {where: set(re.findall(pattern, text)) for where, text in seen.items()}
    assert not {where: markers for where, markers in found.items() if markers}


@pytest.mark.parametrize('invalid_file', [False, pytest.param(True, marks=pytest.mark.slow)])
def test_no_secret_reaches_viewers_or_operators(use_cluster, invalid_file):
    c = use_cluster(LeakyCluster()).up()
    key = Path(c.dir, 'key').read_text().split()[-1]
    c.wait_group('n3', 'g-ocf-stop')
    c.wait_forwarding()
    write_file(f'{c.dir}/program', NOTIFY_PROGRAM.replace('DIR', c.dir), 0o755)
    for node in c.names:
        NotifyingCluster.listen(c, node)
    c.cli('n1', 'group', 'stop', 'g-ocf-stop', check=False)
    for place in (*OCF_RESOURCES, 'script', 'shell'):
        c.wait(f'the failure of {place}', lambda: f'{place} said' in str(c.events('n3')))
    if invalid_file:
        c.write_config('n1', f'start [ "{marker("syntax")}" ];\n')
        c.wait('the check of the file', lambda: c.events('n3', 'restart-blocked'))
    alerts = Path(c.dir, 'alerts')
    c.wait('an alert', lambda: alerts.exists() and 'g-ocf-start' in alerts.read_text())

    seen = collect_replies(c)
    seen['n3', 'operate', 'status socket'] = read_status_socket(c, 'n3', 'holdfast')
    assert_no_secret({**seen, 'alerts': alerts.read_text()}, key, ' said')
    assert '(output hidden)' in seen['n1', 'operate', 'FenceOn']
    assert '(output hidden)' in seen['n3', 'operate', 'report']
    assert 'kernel.txt' in seen['n3', 'admin', 'GetReport']
    assert 'kernel.txt' not in seen['n3', 'operate', 'GetReport']
    assert 'fence said' in call_socket(c, 'n1', 'admin', 'FenceOn', node='n2')
    assert 'ocf-start said (hidden)' in c.cli('n3', 'status', check=False).stdout
    assert 'https://127.0.0.1/(hidden)' in seen['n3', 'view', 'status']
    assert 'bmc.example.org' in seen['n3', 'view', 'config']
    assert marker('psk') in call_socket(c, 'n3', 'admin', 'GetConfig')
    call_socket(c, 'n1', 'admin', 'AlertRecord', subject='/mnt/\x1b[2J', sent=True, resolved=False)
    assert '/mnt/?[2J' in [event['text'] for event in c.events('n1')]


class LeakyDatabases(rig.ApiServerMixin, Databases):
    pass


@pytest.mark.slow
def test_no_secret_of_postgres_reaches_viewers_or_operators(use_cluster):
    """Settings fail, differ between the servers, are refused, and have a syntax error."""
    c = use_cluster(LeakyDatabases()).set_up()
    c.create()
    c.wait_pair()

    def wait_warning(words):
        c.wait(words, lambda: words in str(c.status('n3')['verdict']['reasons']))

    def set_parameter(*settings):
        return c.holdfast('n3', 'postgres', 'set', *settings, '--yes', check=False).returncode

    archive = 'archive_command=echo CANARYoutput >&2; false CANARYarchive'
    assert set_parameter('archive_mode=on', archive) == 0
    assert set_parameter('primary_conninfo=password=CANARYmanaged') != 0
    assert set_parameter('session_preload_libraries=CANARYreverted') != 0
    c.ask("CREATE ROLE app PASSWORD 'CANARYrole'")
    c.ask('SELECT pg_switch_wal()')
    wait_warning('archiv')
    c.add_line('n2', 'postgresql.conf', "archive_cleanup_command = 'true CANARYdifferent'")
    c.add_line(
        'n2',
        'pg_hba.conf',
        'host all app 192.0.2.0/24 ldap ldapserver=a ldapbasedn=b ldapbindpasswd=CANARYldap',
    )
    c.ask('SELECT pg_reload_conf()', 'n2')
    wait_warning('archive_cleanup_command')
    wait_warning('pg_hba.conf')
    c.add_line('n2', 'postgresql.conf', "restore_command = 'a' CANARYsyntax")
    c.on('n2', 'kill', '-QUIT', str(c.postmaster('n2')))
    wait_warning('invalid configuration')

    passfile = next(Path(c.dir, 'n1').glob('run/**/secret'))
    assert_no_secret(collect_replies(c), passfile.read_text().strip().rpartition(':')[2])


@pytest.mark.slow
def test_no_secret_of_a_site_reaches_viewers_or_operators():
    with Sites() as s:
        key, unused = (s.here.cli(n, 'site', 'pair').stdout.strip() for n in ('n1', 'n2'))
        for attempt in (key[:-2], key, key, unused):  # All but the second are refused.
            s.there.cli('m1', 'site', 'pair', s.there.key(attempt), check=False)
        wait_site_state(s.here, 'n3', 'connected')
        s.cut()
        wait_site_state(s.here, 'n3', 'disconnected')

        secrets = [key[:-2], unused]
        secrets += [json.loads(bytes.fromhex(k))['password'] for k in (key, unused)]
        seen = {}
        for c in s.here, s.there:
            for node in c.names:
                secrets += re.findall('secret = "(.+?)"', Path(c.dir, node, 'conf').read_text())
                for access in 'view', 'operate':
                    seen |= {(node, access, q): text for q, text in query_socket(c, node, access)}
        assert len(set(secrets)) == 7  # two encrypted secrets here, and one there
        assert_no_secret(seen, *secrets)
        assert 'disconnected' in seen['n3', 'view', 'SiteList']
