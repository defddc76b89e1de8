# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the configuration accepts common alternative spellings, and that error messages
identify each mistake."""
import re

import pytest

from lib import BIN, sh
from test_groups import ServiceCluster, group_config

HOSTS = '192.0.2.1 one\n127.0.1.1 debian\n192.0.2.2 two\n192.0.2.3 two\n'
LONG_NAME = 'prod-frankfurt-loadbalancer-node-01.example.org'


def make_config(name='n1', link='192.0.2.1', more=''):
    return (
        'cluster = { name = "c"; };\n'
        f'nodes = ( {{ name = "{name}"; links = [ "{link}", ]; }}, );\n'
        f'groups = ( {{ name = "g"; nodes = [ "{name}" ]; resources = (\n'
        '{ type = "fip"; name = "ip"; address = "192.0.2.9/24"; interface = "eht0"; } ); } );\n'
        f'{more}\n'
    )


def run_on_host(directory, host, text, *arguments):
    """Runs `holdfast config` on a machine with this host name, HOSTS and no network."""
    files = {'hosts': HOSTS, 'host.conf': 'multi on\n', 'new.conf': text}
    for name, content in files.items():
        (directory / name).write_text(content)
    script = (
        f'mount --bind hosts /etc/hosts && hostname {host} && '
        f'RESOLV_HOST_CONF=host.conf {BIN}/holdfast config "$@" new.conf'
    )
    return sh('unshare', '-mun', 'sh', '-c', script, 'sh', *arguments, cwd=directory, check=False)


@pytest.mark.parametrize(
    'line, cause',
    [
        ('a = 500ms;', 'a duration, size, percentage or address needs double quotes'),
        ('a = 192.168.100.200;', 'an address must be in double quotes'),
        ("a = 'x';", 'not single quotes'),
        ('a = \u201cx\u201d;', 'typographic quote'),
        ('a = yes;', 'a boolean must be true or false'),
        ('a { };', "'=' is missing"),
        ('a = ( { } { } );', 'a comma is missing'),
        ('a = ( { }; { } );', 'not semicolons'),
        ('a = [ { } ];', r'must be enclosed in \( \)'),
        ('storage = { copy_link = 1; replication_link = 1; };', 'copy_link is a former name'),
    ],
)
def test_cause_is_named(tmp_path, line, cause):
    (tmp_path / 'c').write_text(make_config(more=line), encoding='utf-8')
    result = sh(f'{BIN}/holdfast', 'config', 'check', str(tmp_path / 'c'), check=False)
    assert re.search(f':5: error: .*{cause}', result.stderr)


@pytest.mark.netns
@pytest.mark.parametrize('version', ['8.4.11', '9.2.12'])
def test_drbd_9_is_named_as_untested(tmp_path, version):
    (tmp_path / 'c').write_text(make_config(more='storage = { volume_group = "vg0"; };'))
    script = (
        'mount -t tmpfs modules /sys/module && mkdir /sys/module/drbd && '
        f'echo {version} >/sys/module/drbd/version && {BIN}/holdfast config check c 2>&1'
    )
    output = sh('unshare', '-mn', 'sh', '-c', script, cwd=tmp_path).stdout
    assert ('has never been tested' in output) == version.startswith('9')


@pytest.mark.netns
def test_host_names_are_replaced(tmp_path):
    text = make_config(LONG_NAME, 'one')
    result = run_on_host(tmp_path, 'x', text, 'apply', '--offline', '--config', f'{tmp_path}/out')
    assert result.returncode == 0, result.stderr
    stored = (tmp_path / 'out').read_text()
    assert '"192.0.2.1" /* one */' in stored and LONG_NAME not in stored
    # Only the machine with the long host name regards itself as that node.
    for host in (LONG_NAME, LONG_NAME.replace('01', '02')):
        result = run_on_host(tmp_path, host, stored, 'check')
        assert ('no interface "eht0"' in result.stderr) == (host == LONG_NAME)


@pytest.mark.netns
@pytest.mark.parametrize('link, cause', [('debian', 'loopback'), ('two', 'several'), ('none', '')])
def test_unusable_host_name(tmp_path, link, cause):
    result = run_on_host(tmp_path, 'n1', make_config(link=link), 'check')
    assert result.returncode and re.search(f':2: error: .*"{link}".*{cause}', result.stderr)


HTTPS_SERVER = """
import http.server, os, ssl, sys
os.chdir(sys.argv[1])
names = []
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        good = self.headers['Host'] == names[-1] == 'www.example.org' and os.path.exists('good')
        self.send_response(200 if good else 503)
        self.end_headers()
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain('tls.crt', 'tls.key')
context.sni_callback = lambda _, name, __: names.append(name)
server = http.server.HTTPServer(('127.0.0.1', 443), Handler)
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
"""


@pytest.mark.slow
@pytest.mark.netns
def test_https_monitor(use_cluster):
    monitor = (
        '{ name = "tls"; type = "http"; url = "https://127.0.0.1"; host = "www.example.org"; '
        'nodes = [ "n1" ]; interval = "500ms"; retries = 0; first_wait = "0"; }'
    )
    c = ServiceCluster(lambda c: [group_config('app', [c.service('sapp')])], lambda c: [monitor])
    use_cluster(c).up().ready('app')

    def failed_with(text):
        return any(text in e['text'] for e in c.events('n1', 'monitor-error'))

    c.wait('a refused connection', lambda: failed_with('127.0.0.1:443: Connection refused'))
    request = 'openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=x -keyout tls.key -out tls.crt'
    sh(*request.split(), cwd=c.dir)
    sh('touch', f'{c.dir}/good')
    c.spawn('n1', ['python3', '-c', HTTPS_SERVER, c.dir], 'https')
    c.wait('the check to pass', lambda: c.events('n1', 'monitor-normal'))
    sh('rm', f'{c.dir}/good')
    c.wait('the status to be reported', lambda: failed_with('HTTP status 503'))
