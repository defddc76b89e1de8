# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests how invalid requests, users, API versions and schemes are rejected, as docs/design/rest.md
specifies.
"""
import json
from concurrent.futures import ThreadPoolExecutor

import pytest

import rig
from lib import report
from rig import V1, check, expect

pytestmark = pytest.mark.root

LONG = 'x' * 200
READS = [  # path, status, word that the reason must contain
    ('/page', 400, ''),
    ('/page/none.js', 400, ''),
    ('/api/v1', 400, ''),
    ('/api/v2/cluster', 400, ''),
    ('nothing', 400, 'nothing'),
    ('clusters', 400, ''),
    ('cluster/status', 400, ''),
    ('servers/server1/status', 400, ''),
    ('metrics/groups', 400, ''),
    ('servers/server9', 400, 'server9'),
    ('groups/nothing', 400, 'nothing'),
    ('resources/nothing', 400, 'nothing'),
    ('monitors/nothing', 400, 'nothing'),
    ('metrics/groups/nothing/uptime', 400, 'nothing'),
    (f'servers/{LONG}', 400, ''),
    ('servers/%00', 400, ''),
    ('servers/%0a%22%ff', 400, ''),
    ('servers/..%2fcluster', 400, ''),
    ('servers?select=status', 400, 'select'),
    ('servers?select=resources', 400, 'select'),
    ('groups?select=resources', 400, 'select'),
    ('cluster?select=name', 400, 'select'),
    ('servers?nothing=1', 400, 'nothing'),
]
METHODS = [  # method, path, expected Allow header
    ('POST', 'cluster', 'GET'),
    ('POST', 'servers/server1', 'GET'),
    ('GET', 'cluster/resume', 'POST'),
    ('GET', 'monitors/spare1/resume', 'POST'),
    ('PUT', 'cluster', 'GET'),
    ('DELETE', 'groups/failover1', 'GET'),
    ('PATCH', 'cluster/resume', 'POST'),
    ('OPTIONS', 'cluster', 'GET'),
]
# These requests would be harmless even if they were wrongly accepted.
BODIES = [  # path, body, word that the reason must contain
    ('cluster/resume', '{', ''),
    ('cluster/resume', '[]', ''),
    ('cluster/resume', '"x"', ''),
    ('cluster/resume', '{} {}', ''),
    ('cluster/resume', '\0', ''),
    ('cluster/resume', b'{"a": "\xff"}', ''),
    ('cluster/resume', '[' * 60000, ''),
    ('cluster/resume', '{"force": true}', 'force'),
    ('groups/start', '', 'target'),
    ('groups/start', '{"target": 1}', 'target'),
    ('groups/start', '{"target": null}', 'target'),
    ('groups/start', '{"target": "server9"}', 'server9'),
    ('groups/start', '{"target": "server1", "force": true}', 'force'),
    ('groups/nothing/start', '{"target": "server1"}', 'nothing'),
    ('groups/failover1/start', '{"target": "server9"}', 'server9'),
    ('groups/nothing/move', '', 'nothing'),
    ('resources/nothing/start', '{"target": "server1"}', 'nothing'),
    ('resources/nothing/stop', '', 'nothing'),
    ('servers/server9/start', '', 'server9'),
    ('monitors/nothing/resume', '{"target": "server1"}', 'nothing'),
    ('monitors/spare1/resume', '{"target": "server9"}', 'server9'),
    ('monitors/spare1/resume', '{"target": ["server1"]}', 'target'),
    ('cluster/toratio/set', '', 'ratio'),
    ('cluster/toratio/set', '{"ratio": 2}', 'time'),
    *[
        ('cluster/toratio/set', '{"ratio": %s, "time": "2m"}' % n, 'ratio')
        for n in ('0', '-1', '10001', '"2"', '2.5', 'null', '1e3')
    ],
    *[
        ('cluster/toratio/set', '{"ratio": 2, "time": %s}' % t, 'time')
        for t in ('"31d"', '"721h"', '"0m"', '"-1m"', '"3"', '"m"', '"3s"', '"3 months"', '3', '""')
    ],
    ('cluster/toratio/set', '{"ratio": 1, "time": "2m"}', 'time'),
    ('scripts/run', '{"target": "10.0.0.1"}', 'script'),
    ('scripts/run', '{"script": "true"}', 'target'),
    ('scripts/run', '{"script": "../asked", "target": "10.0.0.1"}', 'script'),
    ('scripts/run', '{"script": "true", "target": "10.0.0.99"}', '10.0.0.99'),
    ('scripts/run', '{"script": "true", "target": "10.0.0.1", "timeout": 0}', 'timeout'),
    ('scripts/run', '{"script": "true", "target": "10.0.0.1", "timeout": "60"}', 'timeout'),
    ('scripts/run', '{"script": "true", "target": "10.0.0.1", "logdir": 5}', 'logdir'),
]


def expect_reason(what, reply, status, word):
    check(reply.status == status, f'{what}: {status} expected: {reply}')
    result = reply.data['result']
    reported = result['message'] if what.startswith('POST') else result.get('detail', '')
    check(
        word in reported and reported not in rig.MESSAGES[400],
        f'{what}: the reason should name {word}: {reply}',
    )


@pytest.mark.usefixtures('three_nodes')
def test_invalid_requests_are_rejected(r):
    """Each invalid request gets the documented status and message, and the connection stays
    usable."""
    with r.gateway() as g, g.client() as c:
        for path, status, word in READS:
            expect_reason(f'GET {path}', c.get(path), status, word)
        for method, path, allowed in METHODS:
            reply = expect(c.ask(method, path), 405)
            check(
                reply.headers.get('Allow') == allowed,
                f'{method} {path}: Allow: {reply.headers.get("Allow")}',
            )
        for path, body, word in BODIES:
            expect_reason(f'POST {path} {body[:80]!r}', c.ask('POST', path, body), 400, word)
        body = '{"target": "server1"' + ' ' * 65536 + '}'
        expect(g.ask('POST', 'groups/start', body), 413)
        # A chunked body, whose size is not announced.
        expect(g.ask('POST', 'groups/start', iter([body.encode()])), 413)
        # Python reads the reply only after it has sent the whole body, so the server must not reset
        # the connection earlier.
        for large in (b' ' * 5000000, iter([b' ' * 50000] * 100)):
            expect(g.ask('POST', 'groups/start', large), 413)
        with g.raw(
            rig.request_head('GET', V1 + 'cluster', 'user', 'X-Long: ' + 'x' * 9000) + b'\r\n'
        ) as s:
            rig.validate_reply('GET', V1 + 'cluster', expect(rig.read_reply(s), 431))
        for path in ('groups/', 'cluster?select='):
            expect(g.get(path + 'x' * 9000), 431)
        with g.raw(
            rig.request_head('GET', V1 + 'cluster', 'user', *['X-Long: ' + 'x' * 1000] * 40)
            + b'\r\n'
        ) as s:
            check(rig.read_reply(s).status in (413, 431), 'a head over all limits')
        expect(g.get('cluster'), 200)
    report(f'{len(READS) + len(METHODS) + len(BODIES) + 6} requests')


LOGINS = [  # Authorization header, expected status
    (None, 401),
    ('', 401),
    ('Basic', 401),
    ('Basic !!!', 401),
    ('Basic dXNlcg==', 401),
    ('Bearer dXNlcjpwYXNzd29yZA==', 401),
    (rig.basic('user', ''), 401),
    (rig.basic('user', 'Password'), 401),
    (rig.basic('user', 'password '), 401),
    (rig.basic('', 'password'), 401),
    (rig.basic('nobody-at-all', 'password'), 401),
    (rig.basic('locked', 'password'), 401),
    (rig.basic('u' * 300, 'password'), 401),
    (rig.basic('user', 'p' * 600), 401),
    (rig.basic('user\0', 'password'), 401),
    (rig.basic('stranger', 'password'), 401),
    (rig.basic('closed', 'password'), 401),
    (rig.basic('reader', 'password'), 200),
    (rig.basic('odd', rig.ODD_PASSWORD), 200),
    (rig.basic('user', 'password'), 200),
]
# A request that only tests permissions: an operator gets "no such group" regardless of the
# cluster's state.
MISSING_GROUP_STOP = 'groups/nothing/stop'
STATUS_IF_PERMITTED = 400


@pytest.mark.slow
def test_permissions_follow_groups(r):
    """Read and operate permissions follow the default or the configured groups."""
    with r.gateway(lockout_failures=0) as g:
        for header, status in LOGINS:
            with g.client(None) as c:
                reply = expect(
                    c.ask(
                        'GET',
                        'servers',
                        headers={'Authorization': header} if header is not None else {},
                    ),
                    status,
                )
                check(
                    status != 401 or reply.headers.get('WWW-Authenticate', '').startswith('Basic '),
                    f'{header}: {reply.headers}',
                )
        # an unauthenticated client does not learn which paths exist
        expect(g.get('nothing', user=None), 401)
        for user, status in (
            ('reader', 403),
            ('user', STATUS_IF_PERMITTED),
        ):
            with g.client(user) as c:
                expect(c.post(MISSING_GROUP_STOP), status)
                line = f'{V1}{MISSING_GROUP_STOP} by user {user} from 10.0.0.254: refused'
                if status != STATUS_IF_PERMITTED:
                    r.wait(f'the log line "{line}"', lambda line=line: line in g.log())
    # The configured groups are the users' primary groups.
    with r.gateway(read_groups=['stranger'], operate_groups=['reader', 'nobody-at-all']) as g:
        for user, read, operate in (
            ('stranger', 200, 403),
            ('reader', 200, STATUS_IF_PERMITTED),
            ('user', 401, 401),
        ):
            with g.client(user) as c:
                expect(c.get('cluster'), read)
                expect(c.post(MISSING_GROUP_STOP), operate)
    report(f'{len(LOGINS)} logins')


@pytest.mark.slow
def test_wrong_scheme_is_rejected(r):
    """A client that uses HTTP instead of HTTPS, or the reverse, gets an error in the protocol that
    it used.
    """
    for served, tried in (('http', 'https'), ('https', 'http')):
        with r.gateway(scheme=served) as g:
            expect(g.get('cluster'), 200)
            g.keys['scheme'] = tried  # makes the client use the wrong scheme
            expect(g.get('cluster'), 405)
            expect(g.post('monitors/spare1/resume'), 405)


ADDED_IN_VERSION = {  # the requests that each API version introduced
    1: [('GET', 'groups/failover1?select=resources', None)],
    2: [
        ('GET', 'cluster/toratio', None),
        ('POST', 'cluster/toratio/set', {'ratio': 1}),
        ('POST', 'cluster/toratio/reset', None),
        ('POST', 'scripts/run', {'script': 'true', 'target': '10.0.0.2'}),
    ],
    3: [
        ('GET', 'metrics/groups/uptime', None),
        ('GET', 'metrics/groups/failover1/uptime', None),
        ('GET', 'metrics/config/last-applied-date', None),
    ],
}


@pytest.mark.slow
def test_older_api_version_hides_later_paths(r):
    """If api_version is set to an older version, the paths and fields of newer versions are hidden.
    """
    r.script(f'{r.dir}/scripts/true', 'true\n')
    for version in range(4):
        with r.gateway(api_version=f'1.{version}') as g, g.client() as c:
            group, resource = (
                c.get('groups/failover1').data['groups'][0],
                c.get('resources/fip1').data['resources'][0],
            )
            check(
                ('resources' in group, 'group' in resource) == (version > 0, version > 0),
                f'1.{version}: {group}, {resource}',
            )
            for since, requests in ADDED_IN_VERSION.items():
                for method, path, body in requests:
                    reply = rig.retry_while_busy(r, lambda a=(method, path, body): c.ask(*a))
                    check(
                        reply.status == (200 if version >= since else 400),
                        f'1.{version}: {method} {path}: {reply}',
                    )


@pytest.mark.slow
@pytest.mark.usefixtures('three_nodes')
def test_rejected_operations(r):
    """An operation that the cluster rejects gets status 409, the cluster's message and a
    machine-readable reason.
    """
    main = r.main['server1']

    def post(path, **parameters):
        return rig.retry_while_busy(r, lambda: main.post(path, **parameters))

    def no(reason, path, **parameters):
        reply = (main.post if reason == 'busy' else post)(path, **parameters)
        reported = reply.data['result'].get('reason')
        check(
            reply.status == 409 and reason in (None, reported),
            f'{path} should be refused, {reason}: {reply}',
        )

    r.tidy()
    for path, flag in (
        ('groups/failover1/stop', 'slow-stop-exec1'),
        ('groups/failover1/start', 'slow-start-exec1'),
    ):
        r.flag(flag)
        expect(post(path, target='server1'), 200)
        for other in ('groups/failover1/stop', 'groups/failover1/move', 'resources/exec1/stop'):
            no('busy', other)
        no('busy', 'groups/failover1/start', target='server1')
        r.wait(
            'its state to show it',
            lambda: r.state('groups/failover1')['status'].endswith('Pending'),
        )
        r.flag(flag, False)
        r.settle_group('failover1')
    expect(post('groups/failover1/stop'), 200)
    r.settle_group('failover1')
    no(None, 'groups/failover1/move')
    expect(post('groups/failover1/start', target='server1'), 200)
    r.settle_group('failover1')
    expect(post('cluster/suspend'), 200)
    no('maintenance', 'groups/failover1/move')
    expect(post('cluster/resume'), 200)
    no(None, 'scripts/run', script='no-such-script', target='server1')
    r.expect_double_start('exec3')  # accept_split_brain_risk
    r.cut('server3')
    r.wait('server3 to be alone', lambda: not (r.status('server3') or {}).get('quorate', True))
    line = r.run_in(
        'server3',
        'curl',
        '-ksu',
        'user:password',
        '-X',
        'POST',
        'https://127.0.0.1:29009/api/v1/groups/failover2/move',
    )
    check(json.loads(line.stdout)['result'].get('reason') == 'no-quorum', f'alone: {line.stdout}')
    r.wait_members('server1', ['server1', 'server2'])
    expect(r.main['server1'].post('servers/server2/stop'), 200)  # It gives up its vote (V13).
    r.wait_members('server1', ['server1'])
    check(r.status('server1')['quorate'], 'server1 has lost quorum')


@pytest.mark.slow
@pytest.mark.usefixtures('three_nodes')
def test_concurrent_operations(r):
    """While an operation on an object is in progress, a second operation on that object is
    rejected, even if it is sent to a different node.
    """
    r.tidy()
    for path, slow in (
        ('groups/failover1/stop', 'slow-stop-exec1'),
        ('servers/server2/stop', 'slow-stop-exec2'),
    ):
        r.flag(slow)
        with r.main['server1'].client() as a, r.main['server2'].client() as b, ThreadPoolExecutor(
            2
        ) as pool:
            for c in (a, b):
                expect(c.get('cluster'), 200)  # log in beforehand
            replies = list(pool.map(lambda c, path=path: c.post(path), (a, b)))
            check(
                sorted(reply.status for reply in replies) == [200, 409],
                f'{path} twice at once: {replies}',
            )
            expect(max(replies, key=lambda reply: reply.status), 409, 'busy')
        r.flag(slow, False)
    with r.main['server1'].client() as c:
        while True:
            r.wait('server2 to stop', lambda: r.state('servers/server2')['status'] == 'Offline')
            expect(rig.retry_while_busy(r, lambda: c.post('servers/server2/start')), 200)
            reply = c.post('servers/server2/stop')
            # Status 200 means that the node had already joined a view. In that case, try again.
            if reply.status != 200:
                break
        expect(reply, 409, 'busy')  # the node is reachable but not yet in a view
    r.wait('server2 to start', lambda: r.state('servers/server2')['status'] == 'Online')
    main = r.main['server1']
    expect(
        rig.retry_while_busy(r, lambda: main.post('groups/failover1/start', target='server1')), 200
    )
