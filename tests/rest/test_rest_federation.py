# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the API that reports the active site.

Runs each example of the TCF-worker documentation verbatim in a shell, and sends the health checks
of load balancers. two_sites.py fakes the daemon.
"""
import subprocess

import pytest

import rig
import two_sites
from lib import report
from rig import check

pytestmark = pytest.mark.root

ADDRESS = '192.168.64.9'
AT = f'"http://{ADDRESS}:8080/tcf'
BOTH = (
    '[{"status":"active","name":"cluster1","id":"cluster_1"},'
    '{"status":"passive","name":"cluster2","id":"cluster_2"}]'
)
EXAMPLES = [  # command as printed in the documentation, expected reply, expected status
    (f'curl -X GET --location {AT}/status"', 'active', 200),
    (f'curl -X GET {AT}/is_active"', 'active', 200),
    (f'curl -X GET {AT}/clusters"', BOTH, 200),
    (f'curl -X POST --location {AT}/toggle"', 'passive', 200),
    (f'curl -X GET {AT}/is_active"', 'passive', 418),
    (f'curl -X POST --location {AT}/promote"', 'active', 200),
    (f'curl -X POST --location {AT}/promote"', 'active', 200),
    # The documentation mistakenly shows the path /promote in this example.
    (f'curl -X POST --location {AT}/demote"', 'passive', 200),
    (f'curl -X GET --location {AT}/status"', 'passive', 200),
]
# The health check requests that HAProxy sends: with a bare "option httpchk", and with a URI or
# http-check.
HAPROXY_CHECKS = [
    b'OPTIONS /tcf/is_active HTTP/1.0\r\n\r\n',
    b'GET /tcf/is_active HTTP/1.0\r\n\r\n',
]


def run_curl(command):
    """Runs a curl command and returns the reply and its status."""
    done = subprocess.run(
        ['sh', '-c', f'{command} -s -w " %{{http_code}}"'],
        capture_output=True,
        text=True,
        check=False,
    )
    text, _, status = done.stdout.rpartition(' ')
    return text, int(status)


def expect(command, *wanted):
    got = run_curl(command)
    check(got == wanted, f'{command}: {got}, not {wanted}')


def expect_health_check_status(gateway, status):
    for request in HAPROXY_CHECKS:
        with gateway.raw(request) as s:
            reply = rig.read_reply(s)
        check(reply.status == status, f'{request}: {reply}')


@pytest.mark.slow
def test_federation_examples_and_health_checks(r):
    rig.lib.sh('ip', '-n', r.ns('server1'), 'addr', 'add', f'{ADDRESS}/32', 'dev', 'lo')
    rig.lib.sh('ip', '-n', r.ns('c'), 'route', 'add', ADDRESS, 'via', r.address('server1', 0))
    world = two_sites.FakeSites(cluster1=ADDRESS, cluster2='192.168.64.10')
    server = world.sites['cluster1'].serve(f'{r.dir}/federation.sock')
    with rig.ApiServer(
        r, 'server1', 8080, socket=f'{r.dir}/federation.sock', anonymous_role='admin'
    ) as gateway:
        for command, text, status in EXAMPLES:
            expect(command, text, status)
        expect_health_check_status(gateway, 418)
        run_curl(f'curl -X POST {AT}/toggle"')
        expect_health_check_status(gateway, 200)
        world.active = None
        r.wait('nobody to be told that it is active', lambda: run_curl(EXAMPLES[1][0])[1] != 200)
        for command, _, _ in EXAMPLES:
            expect(command, '{"error":"etcd cannot be reached"}', 500)
        expect_health_check_status(gateway, 500)
        gateway.configure(anonymous_role='info')
        gateway.reload()
        r.wait('orders to need a login', lambda: run_curl(EXAMPLES[3][0])[1] == 401)
        world.active = 'cluster1'
        r.wait('load balancers to need none', lambda: run_curl(EXAMPLES[1][0])[1] == 200)
    server.shutdown()
    server.server_close()
    report(f'{len(EXAMPLES)} examples')
