# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the compatibility APIs for third-party storage clients, with API servers of two sites and
fake daemons (two_sites.py).

Recorded requests of real clients are replayed byte for byte and must get the same replies. Invalid
requests must change nothing.
"""
import contextlib
import glob
import json
import os
import re
import sys
import types

import pytest

import rig
import two_sites
from lib import report
from rig import check

pytestmark = [pytest.mark.root, pytest.mark.slow]

SITES = {'local': ('192.0.2.100', '836000410000'), 'remote': ('192.0.2.200', '832000420000')}
HERE = os.path.dirname(os.path.abspath(__file__))


class Clients:
    """Sends requests to the API servers of two sites."""

    def __init__(self):
        super().__init__()
        self.gateways = {}

    def say(self, name, request):
        """Sends the raw bytes of a request and returns the reply."""
        with self.gateways[name].raw(request) as s:
            return rig.read_reply(s)

    def call(self, name, method, params=None, user='user', path='/json-rpc/12.3', **more):
        """Calls a method of the Element API. Returns the result or the name of the error."""
        body = json.dumps({'method': method, 'params': params or {}, 'id': 7, **more}).encode()
        reply = self.say(
            name,
            rig.request_head('POST', path, user, f'Content-Length: {len(body)}') + b'\r\n' + body,
        )
        check(reply.status == 200 and reply.data.get('id') == 7, reply)
        return reply.data.get('result', reply.data.get('error', {}).get('name'))

    def ask(self, name, method, path, body=None, *headers, user='user'):
        """Sends a request of the Configuration Manager API."""
        data = json.dumps(body).encode() if body is not None else b''
        return self.say(
            name,
            rig.request_head(
                method,
                f'/ConfigurationManager{path}',
                user,
                f'Content-Length: {len(data)}',
                *headers,
            )
            + b'\r\n'
            + data,
        )


class Pair(Clients, contextlib.ExitStack):
    """API servers for two new sites on one node, at the addresses used in the recordings."""

    def __init__(self, r):
        super().__init__()
        self.rig = r
        self.world = two_sites.FakeSites(**{name: address for name, (address, _) in SITES.items()})
        for name, (address, storage) in SITES.items():
            path = f'{r.dir}/site-{name}.sock'
            server = self.world.sites[name].serve(path)
            self.callback(server.server_close)
            self.callback(server.shutdown)
            g = r.gateway(
                'server2',
                socket=path,
                address=address,
                scheme='https',
                second_port=23451,
                storage_id=storage,
                login_cache='1s',
            )
            # some clients make one API server call the other on this port
            g.address, g.port, g.keys['port'] = address, 443, 443
            self.gateways[name] = self.enter_context(g)

    def state(self):
        return json.dumps([[s.volumes, s.sites, s.accounts] for s in self.world.sites.values()])


def make_addresses(r):
    for address, _ in SITES.values():
        r.run_in('server2', 'ip', 'addr', 'add', f'{address}/32', 'dev', 'lo')
        rig.lib.sh('ip', '-n', r.ns('c'), 'route', 'add', address, 'via', r.address('server2', 0))


def masked(text):
    """Masks the parts that differ between runs: times and generated volume names."""
    return re.sub(r'\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ|[a-z]+-[0-9a-f]{8}(?![0-9a-f-])', 'NEW', text)


def replay_recording(pair, path):
    """Replays a recording and compares the replies. Returns the number of requests."""
    with open(path, encoding='utf-8') as f:
        steps, tokens = json.load(f), {}
    for step in steps:
        request = step['request']
        for name, token in tokens.items():
            request = request.replace(f'<{name} token>', token)
        reply = pair.say(step['to'], request.encode())
        text = reply.body.decode()
        if token := re.search('"token":"([^"]+)"', text):
            tokens[step['to']] = token[1]
            text = text.replace(token[1], f'<{step["to"]} token>')
        check(
            (reply.status, masked(text)) == (step['status'], masked(step['reply'])),
            f'{os.path.basename(path)}: {request[:300]!r}\nis   {reply.status} {text}\n'
            f'was  {step["status"]} {step["reply"]}',
        )
    return len(steps)


KEY = 'clusterPairingKey'


def corrupt_key_variants(key):
    """Returns variants of `key` that were corrupted in transit, and strings that are not keys."""
    return [
        key[:-1],
        key[:-2],
        key + '2d',
        key[:40] + '\n' + key[40:],
        key.upper(),
        'key',
        '7b7d',
        key.replace('22', '27', 1),
    ]


def check_invalid_keys(pair):
    key = pair.call('local', 'StartClusterPairing')[KEY]
    before = pair.state()
    for bad in corrupt_key_variants(key):
        check(
            pair.call('remote', 'CompleteClusterPairing', {KEY: bad}) == 'xInvalidPairingKey',
            f'{bad!r}',
        )
    check(
        pair.call('local', 'CompleteClusterPairing', {KEY: key}) == 'xInvalidPairingKey',
        'its own key',
    )
    check(pair.state() == before, 'a key that is refused changes nothing')
    check(
        'clusterPairID' in pair.call('remote', 'CompleteClusterPairing', {KEY: key}),
        'it is still good',
    )
    check(
        pair.call('remote', 'CompleteClusterPairing', {KEY: key}) == 'xInvalidPairingKey',
        'for one use',
    )


def check_element_errors(pair):
    """Invalid Element calls return Element's error names."""
    volume = pair.call(
        'local', 'CreateVolume', {'name': 'a', 'accountID': 0, 'totalSize': 1 << 30}
    )['volumeID']
    before = pair.state()
    for wanted, method, params in (
        ('xUnknownAPIMethod', 'NoSuchMethod', {}),
        ('xUnknownAPIMethod', '', {}),
        ('xMissingParameter', 'DeleteVolume', {}),
        ('xInvalidAPIParameter', 'DeleteVolume', {'volumeID': 'x'}),
        ('xVolumeIDDoesNotExist', 'DeleteVolume', {'volumeID': 99}),
        ('xInvalidAPIParameter', 'DeleteVolume', [volume]),
        ('xUnrecognizedEnumString', 'StartVolumePairing', {'volumeID': volume, 'mode': 'fast'}),
        ('xAPINotPermitted', 'ModifyVolumePair', {'volumeID': volume, 'pausedManual': True}),
        ('xAPINotPermitted', 'PurgeDeletedVolume', {'volumeID': volume}),
        (
            'xInvalidAPIParameter',
            'ModifyVolume',
            {'volumeID': volume, 'attributes': {'a': 'b' * 1100}},
        ),
        ('xUnrecognizedEnumString', 'ModifyVolume', {'volumeID': volume, 'access': 'locked'}),
        ('xUnknownAccount', 'GetAccountByName', {'username': 'x'}),
        ('xClusterPairIDDoesNotExist', 'RemoveClusterPair', {'clusterPairID': 99}),
    ):
        got = pair.call('local', method, params)
        check(got == wanted, f'{method} {params}: {got}, not {wanted}')
    check(pair.call('local', 'RemoveVolumePair', {'volumeID': volume}) == {}, 'no pair is none')
    check(
        pair.call('local', 'DeleteVolume', {'volumeID': volume}, user='reader')
        == 'xPermissionDenied',
        'who may only read',
    )
    check(len(pair.call('local', 'ListVolumes', user='reader')['volumes']) == 1, 'he may read')
    for path, user, status, text in (
        ('/json-rpc/x', 'user', 404, '404 Not Found'),
        ('/json-rpc/12.3/', 'nobody', 401, '401 Unauthorized.'),
    ):
        reply = pair.say(
            'local', rig.request_head('POST', path, user, 'Content-Length: 2') + b'\r\n{}'
        )
        check(reply.status == status and text in reply.body.decode(), reply)
    check(pair.state() == before, 'a wrong call changes nothing')


def check_site_failover(pair):
    """A planned site switchover demotes the source and then promotes the target.

    Promoting the target alone is allowed only if the source is unreachable.
    """
    pair.call(
        'remote', 'CompleteClusterPairing', {KEY: pair.call('local', 'StartClusterPairing')[KEY]}
    )
    volumes = {
        site: pair.call(site, 'CreateVolume', {'name': 'db', 'accountID': 0, 'totalSize': 1 << 30})[
            'volumeID'
        ]
        for site in SITES
    }

    def access(site, value=None):
        if value:
            result = pair.call(site, 'ModifyVolume', {'volumeID': volumes[site], 'access': value})
            return result['volume']['access'] if isinstance(result, dict) else result
        return pair.call(site, 'ListVolumes', {'volumeIDs': [volumes[site]]})['volumes'][0][
            'access'
        ]

    key = {
        'volumeID': volumes['remote'],
        'volumePairingKey': pair.call(
            'local', 'StartVolumePairing', {'volumeID': volumes['local']}
        )['volumePairingKey'],
    }
    check(
        pair.call(
            'remote',
            'CompleteVolumePairing',
            {**key, 'volumePairingKey': key['volumePairingKey'][:-2]},
        )
        == 'xInvalidPairingKey',
        'damaged',
    )
    check(
        pair.call('remote', 'CompleteVolumePairing', key) == {} and access('remote') == 'readWrite',
        'nobody has said that its data may go',
    )
    waiting = pair.call('remote', 'ListActivePairedVolumes')['volumes'][0]['volumePairs'][0]
    check(
        (waiting['remoteVolumeID'], waiting['remoteReplication']['state'])
        == (volumes['local'], 'PausedMisconfigured'),
        waiting,
    )
    check(
        pair.call('remote', 'CompleteVolumePairing', key) == 'xPairingAlreadyExists', 'for one use'
    )
    check(
        pair.call('remote', 'RemoveVolumePair', {'volumeID': volumes['remote']}) == {},
        'it waits no more',
    )
    check(pair.call('remote', 'ListActivePairedVolumes') == {'volumes': []}, 'nor is it shown')
    check(pair.call('remote', 'CompleteVolumePairing', key) == {}, 'once more')
    check(access('remote', 'replicationTarget') == 'replicationTarget', 'now somebody has')
    check(
        pair.call('remote', 'ListActivePairedVolumes')['volumes'][0]['volumePairs'][0][
            'remoteReplication'
        ]['state']
        == 'Active',
        'paired',
    )
    check(
        access('remote', 'readWrite') == 'xAPINotPermitted'
        and access('remote') == 'replicationTarget',
        'the source is in use, and heard',
    )
    check(
        access('local', 'replicationTarget') == 'replicationTarget'
        and access('remote', 'readWrite') == 'readWrite',
        'in order',
    )
    for s in pair.world.sites['local'].sites.values():
        s['state'] = 'disconnected'
    for v in pair.world.sites['local'].volumes.values():
        v['pair']['state'] = 'disconnected'
    check(access('local', 'readWrite') == 'readWrite', 'without the other site')


def check_repeated_takeover(pair):
    """Checks that a repeated takeover request does not switch the volume back to the other site."""
    pair.call(
        'remote', 'CompleteClusterPairing', {KEY: pair.call('local', 'StartClusterPairing')[KEY]}
    )
    volume, target = (
        {
            'volumeID': pair.call(
                site, 'CreateVolume', {'name': 'db', 'accountID': 0, 'totalSize': 1 << 30}
            )['volumeID']
        }
        for site in SITES
    )
    pair.call('remote', 'ModifyVolume', {**target, 'access': 'replicationTarget'})
    pair.call(
        'remote',
        'CompleteVolumePairing',
        {
            **target,
            'volumePairingKey': pair.call('local', 'StartVolumePairing', volume)[
                'volumePairingKey'
            ],
        },
    )
    used = pair.world.sites['remote'].volumes[target['volumeID']]
    for site, action, body in (
        ('remote', 'takeover', {}),
        ('remote', 'takeover', {}),
        ('remote', 'split', {'parameters': {'svolOperationMode': 'SSWS'}}),
        ('local', 'takeover', {}),
    ):
        path = '/v1/objects/remote-mirror-copypairs'
        name = pair.ask(site, 'GET', path).data['data'][0]['remoteMirrorCopyPairId']
        reply = pair.ask(site, 'PUT', f'{path}/{name}/actions/{action}/invoke', body)
        check(
            reply.status == 202
            and reply.data['affectedResources'] == [f'/ConfigurationManager{path}/{name}'],
            reply,
        )
        check(used['target'] == (site == 'local'), f'{action} at {site}: it is in use elsewhere')


def check_deletion_rules(pair):
    """Deletion and pairing work as clients expect.

    An account with volumes cannot be removed, deleting a volume removes its pairing, and two
    clusters can be paired only once.
    """
    pair.call(
        'remote', 'CompleteClusterPairing', {KEY: pair.call('local', 'StartClusterPairing')[KEY]}
    )
    check(
        pair.call(
            'remote',
            'CompleteClusterPairing',
            {KEY: pair.call('local', 'StartClusterPairing')[KEY]},
        )
        == 'xPairingAlreadyExists',
        'a second pair',
    )
    account = {'accountID': pair.call('local', 'AddAccount', {'username': 'tenant'})['accountID']}
    volume = {
        'volumeID': pair.call(
            'local', 'CreateVolume', {'name': 'db', 'totalSize': 1 << 30, **account}
        )['volumeID']
    }
    target = {
        'volumeID': pair.call('remote', 'CreateVolume', {'name': 'db', 'totalSize': 1 << 30})[
            'volumeID'
        ]
    }
    pair.call('remote', 'ModifyVolume', {**target, 'access': 'replicationTarget'})
    pair.call(
        'remote',
        'CompleteVolumePairing',
        {
            **target,
            'volumePairingKey': pair.call('local', 'StartVolumePairing', volume)[
                'volumePairingKey'
            ],
        },
    )
    before = pair.state()
    for wanted, method, params in (
        ('xAPINotPermitted', 'RemoveAccount', account),
        ('xAPINotPermitted', 'ModifyAccount', {**account, 'username': 'x'}),
        ('xUnknownAccount', 'RemoveAccount', {'accountID': 99}),
        ('xMissingParameter', 'RemoveAccount', {}),
        ('xMissingParameter', 'ModifyVolumes', {}),
        ('xInvalidAPIParameter', 'ModifyVolumes', {'volumeIDs': 5}),
        (
            'xVolumeIDDoesNotExist',
            'ModifyVolumes',
            {'volumeIDs': [volume['volumeID'], 99], 'attributes': {'a': 1}},
        ),
        ('xInvalidAPIParameter', 'ListVolumes', {'volumeIDs': 5}),
        ('xInvalidAPIParameter', 'ListVolumes', {'isPaired': 'true'}),
    ):
        got = pair.call('local', method, params)
        check(got == wanted, f'{method} {params}: {got}, not {wanted}')
    check(
        pair.call('local', 'ModifyAccount', {**account, 'username': 'tenant'})['account'][
            'username'
        ]
        == 'tenant',
        'as it is',
    )
    check(
        len(
            pair.call(
                'local',
                'ListVolumes',
                {'volumeIDs': [str(volume['volumeID'])], 'volumeStatus': 'active'},
            )['volumes']
        )
        == 1,
        'a number as text',
    )
    check(pair.state() == before, 'nothing has changed')
    check(
        pair.call(
            'local', 'ModifyVolumes', {'volumeIDs': [volume['volumeID']], 'attributes': {'a': 1}}
        )['volumes'][0]['attributes']
        == {'a': 1},
        'each of them',
    )
    check(
        pair.call('local', 'DeleteVolume', volume) == {}
        and pair.call('remote', 'ListActivePairedVolumes') == {'volumes': []},
        'with its pair',
    )
    check(
        pair.call('local', 'RemoveAccount', account) == {}
        and pair.call('local', 'RemoveAccount', account) == 'xUnknownAccount',
        'now it goes',
    )


def check_ldev_numbers(pair):
    """A logical device (LDEV) gets the number that the client chooses, if that number was never
    used.
    """
    base = '/v1/objects/ldevs'
    free = pair.ask('local', 'GET', f'{base}?ldevOption=undefined&count=1').data['data'][0][
        'ldevId'
    ]
    made = pair.ask(
        'local', 'POST', base, {'blockCapacity': 2097152.0, 'poolId': 0, 'ldevId': free + 5}
    )
    check(made.data['affectedResources'] == [f'/ConfigurationManager{base}/{free + 5}'], made)
    before = pair.state()
    for number in (free + 5, free, 0, -1, 1 << 40, '7', None):
        reply = pair.ask(
            'local', 'POST', base, {'blockCapacity': 2097152, 'poolId': 0, 'ldevId': number}
        )
        check((reply.status, reply.data['messageId']) == (400, 'KART40038-E'), f'{number}: {reply}')
    check(
        pair.ask('local', 'POST', base, {'blockCapacity': 2097152, 'poolId': 7}).status == 400,
        'another pool',
    )
    check(pair.state() == before, 'none of them was made')


def check_manager_errors(pair):
    """Configuration Manager errors have all the fields and message IDs of that API."""
    base = f'/v1/objects/storages/{SITES["local"][1]}'
    before = pair.state()
    for status, message, method, path, body in (
        (404, 'KART30013-E', 'GET', f'{base}/ports', None),
        (404, 'KART30013-E', 'GET', f'{base}/ldevs/99', None),
        (404, 'KART30013-E', 'GET', f'{base}/jobs/99', None),
        (404, 'KART30070-E', 'GET', f'/v1/objects/storages/{SITES["remote"][1]}/ldevs', None),
        (404, 'KART30070-E', 'GET', f'{base}/remote-storages/123456789012', None),
        (405, 'KART40038-E', 'DELETE', f'{base}/ldevs', None),
        (
            400,
            'KART40038-E',
            'POST',
            f'{base}/ldevs',
            {'poolId': 0, 'byteFormatCapacity': '1 banana'},
        ),
        (400, 'KART40038-E', 'POST', f'{base}/remote-storages', {'storageDeviceId': '1'}),
        (
            400,
            'KART40038-E',
            'POST',
            f'{base}/remote-storages',
            {
                'storageDeviceId': SITES['remote'][1],
                'restServerIp': SITES['remote'][0],
                'restServerPort': 23451,
            },
        ),
        (400, 'KART40038-E', 'POST', f'{base}/sessions', {'aliveTime': 301}),
    ):
        reply = pair.ask('local', method, path, body)
        check(
            reply.status == status and reply.data['messageId'] == message,
            f'{method} {path}: {reply}',
        )
        check(
            {
                'errorSource',
                'message',
                'cause',
                'solution',
                'solutionType',
                'errorCode',
                'detailCode',
            }
            <= reply.data.keys(),
            reply,
        )
    check(
        pair.ask('local', 'POST', f'{base}/ldevs', {'blockCapacity': 4096}, user='reader').status
        == 403,
        'who may only read',
    )
    check(pair.state() == before, 'a wrong request changes nothing')
    head = (
        b'GET /ConfigurationManager/v1/objects/jobs HTTP/1.1\r\nHost: x\r\n'
        b'Authorization: Session 00000000-0000-4000-8000-000000000000\r\n\r\n'
    )
    reply = pair.say('local', head)
    check(
        (reply.status, reply.data['messageId'], reply.headers['WWW-Authenticate'][:7])
        == (401, 'KART40047-E', 'Session'),
        reply,
    )


def sessions(pair):
    """A user may have 16 sessions, and each stays valid until it is ended. A pairing request with
    an invalid token for the remote site is rejected.
    """
    base = '/v1/objects'
    made = [pair.ask('local', 'POST', f'{base}/sessions') for _ in range(17)]
    check([m.status for m in made] == [200] * 16 + [503], f'{made[-2:]}')
    check(
        pair.ask('local', 'POST', f'{base}/sessions', user='reader').status == 200,
        'another user still gets one',
    )
    first = made[0].data
    head = f'Authorization: Session {first["token"]}'.encode()
    ask = b'%s /ConfigurationManager/v1/objects/%s HTTP/1.1\r\nHost: x\r\n' + head + b'\r\n\r\n'
    check(pair.say('local', ask % (b'GET', b'sessions')).status == 200, 'by its token')
    check(
        pair.say('local', ask % (b'POST', b'sessions')).status == 401, 'no session out of a session'
    )
    check(
        pair.say('local', ask % (b'DELETE', b'sessions/%d' % first['sessionId'])).status == 200,
        'its end',
    )
    check(pair.say('local', ask % (b'GET', b'sessions')).status == 401, 'it has ended')
    before = pair.state()
    other = {
        'storageDeviceId': SITES['remote'][1],
        'restServerIp': SITES['remote'][0],
        'restServerPort': 23451,
    }
    reply = pair.ask(
        'local',
        'POST',
        f'{base}/remote-storages',
        other,
        f'Remote-Authorization: Session {first["token"]}',
    )
    check(reply.status == 400 and 'accept this session' in reply.data['message'], reply)
    check(pair.state() == before, 'nothing of it stays')
    left = pair.ask('local', 'POST', f'{base}/sessions', user='leaver').data['token'].encode()
    ask = (
        b'GET /ConfigurationManager/v1/objects/sessions HTTP/1.1\r\nHost: x\r\n'
        b'Authorization: Session ' + left + b'\r\n\r\n'
    )
    check(pair.say('local', ask).status == 200, 'who may operate')
    pair.rig.close_account('server2', 'leaver')
    pair.rig.wait(
        'the session of a closed account to end',
        lambda: pair.say('local', ask).status in (401, 403),
    )


def check_helper_functions():
    """Tests the helper functions for names, sizes and notes, and the way in which an API server
    proves that it issued a token.
    """
    sys.path.insert(0, f'{rig.TOP}/rest/compat')
    import common
    import remote

    for wanted in (
        'db',
        '12',
        '',
        '-x',
        'UUID-6f1c1f5a-1b2c-4d3e-8f90-a1b2c3d4e5f6',
        'ä b/c',
        '..',
        'a,b',
    ):
        names = [common.make_valid_name(wanted, salt) for salt in range(3)]
        check(
            len(set(names)) == 3 and names[0] == common.make_valid_name(wanted),
            f'{wanted}: {names}',
        )
        check(
            all(
                re.fullmatch('[A-Za-z0-9_][A-Za-z0-9_.-]{0,30}', name) and not name.isdigit()
                for name in names
            ),
            f'{wanted}: {names}',
        )
    check(common.make_valid_name('db') == 'db', 'a good name stays')
    for size, value in (
        ('10G', 10 << 30),
        ('1.5 T', 3 << 39),
        ('1073741824', 1 << 30),
        ('1K', 1024),
        *((wrong, 0) for wrong in ('', 'G', '1 banana', '-1G', 'nan', '1e99', '10GB', ' 1G')),
    ):
        check(common.parse_size(size) == value, size)
    for notes, known in (
        ('', {}),
        ('none', {}),
        ('[]', {}),
        ('{"name":"x"}', {'name': 'x'}),
        (None, {}),
    ):
        check(common.decode_notes({'notes': notes}) == known, notes)
    check(
        (common.format_timestamp(1466780519000000), common.format_timestamp(None))
        == ('2016-06-24T15:01:59Z', ''),
        'times',
    )
    check(
        len(
            {
                remote.compute_certificate_proof(token, certificate)
                for token in 'ab'
                for certificate in (b'ours', b'of who stands between')
            }
            | {remote.derive_session_name('a')}
        )
        == 5,
        'a proof is for one token and one certificate',
    )


def check_session_expiry():
    """Sessions expire, which frees their slots."""
    import sessions as module

    def begin(n):
        r = types.SimpleNamespace(
            user=f'user{n // 16}', query_daemon=lambda *_, **__: {'login': ''}
        )
        return module.create_session(types.SimpleNamespace(body={}, r=r))

    made = [begin(n) for n in range(64)]
    for n, seconds in ((0, {'used': module.IDLE_TIMEOUT_S}), (1, {'end': module.MAX_LIFETIME_S})):
        try:
            begin(64)
            check(False, 'there are 64 places')
        except module.Failure as f:
            check(f.reason == 'too-many', f)
        session = module.touch_session(made[n]['token'])
        for name, s in seconds.items():
            setattr(session, name, getattr(session, name) - s)
        check(module.touch_session(made[n]['token']) is None, f'not for ever: {seconds}')
        begin(64)


def test_storage_apis(r):
    """Runs all scenarios in sequence, each with new sites."""
    check_helper_functions()
    check_session_expiry()
    make_addresses(r)
    replayed = 0
    for path in sorted(glob.glob(f'{HERE}/recorded/*.json')):
        with Pair(r) as pair:
            replayed += replay_recording(pair, path)
    for scenario in (
        check_invalid_keys,
        check_element_errors,
        check_site_failover,
        check_repeated_takeover,
        check_deletion_rules,
        check_ldev_numbers,
        check_manager_errors,
        sessions,
    ):
        with Pair(r) as pair:
            scenario(pair)
    report(f'{replayed} recorded requests answered as ever')
