# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the complete two-site workflows of NetApp Element and Hitachi Configuration Manager
clients, from pairing to deletion.

The daemons and API servers are real. tests/volume/standin.py simulates DRBD.
"""

import pytest

import rig
import test_site_replication
from lib import check
from test_rest_storage_apis import KEY, SITES, Clients

pytestmark = [pytest.mark.root, pytest.mark.slow]

SIZE = 8 << 20
ALLOW_OPERATOR_PAIRING = 'accept_pairing_by_operators = true; '


class LocalSite(rig.ApiServerMixin, test_site_replication.Site):
    """The local site, from the clients' point of view."""

    MORE = ALLOW_OPERATOR_PAIRING


class RemoteSite(rig.ApiServerMixin, test_site_replication.Osaka):
    """The remote site."""

    MORE = ALLOW_OPERATOR_PAIRING


class Sites(Clients, test_site_replication.SitePair):
    """Two sites, each with an API server."""

    SITES = LocalSite, RemoteSite

    def __enter__(self):
        self.connect()
        for c in self.both:
            self.route(c, ['c'])
        self.here.enter()
        for c, (name, (_, storage)) in zip(self.both, SITES.items()):
            self.gateways[name] = rig.ApiServer(
                c, c.names[0], rig.PORT, scheme='https', second_port=23451, storage_id=storage
            ).start()
        return self

    def must(self, name, method, /, **params):
        """Calls an Element method that must succeed, retrying on xDBVersionMismatch as clients
        do."""

        def done():
            result = self.call(name, method, params)
            return [result] if result != 'xDBVersionMismatch' else None

        result = self.here.wait(f'{name} {method}', done)[0]
        check(isinstance(result, dict), f'{name} {method} {params}: {result}')
        return result

    def wait_all(self, what, look, *wanted):
        """Waits until `look(site)` returns the wanted values for the local and the remote site."""
        return self.here.wait(
            f'{what} to be {wanted}', lambda: tuple(look(name) for name in SITES) == wanted
        )


# ---- Element ----


def run_element_workflow(s):
    ids = {}

    def state(name):
        volume = next(iter(s.must(name, 'ListActivePairedVolumes')['volumes']), None)
        return volume and volume['volumePairs'][0]['remoteReplication']['state']

    def access(name, value):
        check(
            s.must(name, 'ModifyVolume', volumeID=ids[name], access=value)['volume']['access']
            == value,
            f'{name}: not {value}',
        )

    def wait_active():
        s.wait_all('the pair', state, 'Active', 'Active')

    def wait_sites():
        s.wait_all(
            'sites',
            lambda name: s.must(name, 'ListClusterPairs')['clusterPairs'][0]['status'],
            'Connected',
            'Connected',
        )

    s.must(
        'remote',
        'CompleteClusterPairing',
        clusterPairingKey=s.must('local', 'StartClusterPairing')[KEY],
    )
    wait_sites()
    account = s.must('local', 'AddAccount', username='tenant')['accountID']
    check(
        s.call('local', 'RemoveAccount', {'accountID': account}) == {}
        and s.must('local', 'ListAccounts') == {'accounts': []},
        'it has gone',
    )
    for name in SITES:
        ids[name] = s.must(name, 'CreateVolume', name='db', accountID=0, totalSize=SIZE)['volumeID']
    s.here.write(s.here.wait_device(), 'db', b'one')
    key = s.must('local', 'StartVolumePairing', volumeID=ids['local'], mode='Sync')[
        'volumePairingKey'
    ]
    # Like Ansible, complete the pairing before making the volume a replication target.
    s.must('remote', 'CompleteVolumePairing', volumeID=ids['remote'], volumePairingKey=key)
    access('remote', 'replicationTarget')
    wait_active()
    s.must('local', 'ModifyVolumePair', volumeID=ids['local'], pausedManual=True)
    s.wait_all('the pair', state, 'PausedManual', 'PausedManualRemote')
    s.must('local', 'ModifyVolumePair', volumeID=ids['local'], pausedManual=False)
    wait_active()

    check(
        s.call('remote', 'ModifyVolume', {'volumeID': ids['remote'], 'access': 'readWrite'})
        == 'xAPINotPermitted',
        'it is in use at the source',
    )
    access('local', 'replicationTarget')
    access('remote', 'readWrite')
    owner = s.there.wait_device()
    check(
        not s.here.nodes_with_device() and s.there.read(owner, 'db') == b'one', 'other data there'
    )
    wait_active()
    # The state that clients see can be out of date by a second.
    s.there.wait('the copies to be in step', lambda: s.there.is_in_sync(owner))
    s.there.write(owner, 'db', b'two')

    s.cut()
    s.here.wait(
        'the other site to be lost',
        lambda: s.must('local', 'ListClusterPairs')['clusterPairs'][0]['status'] == 'Disconnected',
    )
    access('local', 'readWrite')
    check(s.here.read(s.here.wait_device(), 'db') == b'two', 'other data back home')
    s.cut(False)
    wait_sites()

    for name in reversed(SITES):  # Like OpenStack, delete each volume while it is still paired.
        s.must(name, 'DeleteVolume', volumeID=ids[name])
        s.must(name, 'PurgeDeletedVolume', volumeID=ids[name])
    for name in SITES:
        s.must(
            name,
            'RemoveClusterPair',
            clusterPairID=s.must(name, 'ListClusterPairs')['clusterPairs'][0]['clusterPairID'],
        )


# ---- Configuration Manager ----


def run_config_manager_workflow(s):
    token = {name: s.ask(name, 'POST', '/v1/objects/sessions').data['token'] for name in SITES}
    both = f'Remote-Authorization: Session {token["remote"]}'
    remote = s.there.address(s.there.names[0], 0)
    storage = SITES['remote'][1]

    def order(name, method, path, body=None):
        """Sends a request, waits for its job, and returns the ID of the affected resource."""
        reply = s.ask(
            name, method, f'/v1/objects/{path}', body, both, 'Response-Job-Status: Completed'
        )
        check(
            reply.status == 202 and reply.data['state'] == 'Succeeded', f'{method} {path}: {reply}'
        )
        return reply.data['affectedResources'][0].rpartition('/')[2]

    def state(name):
        pair = next(
            iter(s.ask(name, 'GET', '/v1/objects/remote-mirror-copypairs').data['data']), None
        )
        return pair and (pair['pvolStatus'], pair['svolStatus'])

    def wait_state(*wanted):
        s.wait_all('the pair', state, wanted, wanted)

    def free(name):
        return s.ask(name, 'GET', '/v1/objects/ldevs?ldevOption=undefined&count=1').data['data'][0][
            'ldevId'
        ]

    # Run twice. The deletion must also remove the remote registration, or the second pass would
    # fail.
    for _ in range(2):
        check(
            order(
                'local',
                'POST',
                'remote-storages',
                {'storageDeviceId': storage, 'restServerIp': remote, 'restServerPort': 23451},
            )
            == storage,
            'another storage',
        )
        order('local', 'DELETE', f'remote-storages/{storage}', {'isMutualDeletion': True})
    order(
        'local',
        'POST',
        'remote-storages',
        {'storageDeviceId': storage, 'restServerIp': remote, 'restServerPort': 23451},
    )
    wanted = {name: free(name) + 3 for name in SITES}
    ids = {
        name: int(
            order(
                name,
                'POST',
                'ldevs',
                {'poolId': 0, 'blockCapacity': SIZE // 512, 'ldevId': wanted[name]},
            )
        )
        for name in SITES
    }
    check(ids == wanted, f'{ids}, not {wanted}')
    pair = order(
        'local',
        'POST',
        'remote-mirror-copypairs',
        {
            'copyGroupName': 'g',
            'copyPairName': 'p',
            'replicationType': 'TC',
            'remoteStorageDeviceId': storage,
            'pvolLdevId': ids['local'],
            'svolLdevId': ids['remote'],
        },
    )
    wait_state('PAIR', 'PAIR')
    order(
        'local', 'POST', f'remote-mirror-copygroups/{pair.rpartition(",")[0]}/actions/split/invoke'
    )
    wait_state('PSUS', 'SSUS')
    order('local', 'POST', f'remote-mirror-copypairs/{pair}/actions/resync/invoke')
    wait_state('PAIR', 'PAIR')
    order('remote', 'POST', f'remote-mirror-copypairs/{pair}/actions/takeover/invoke')
    source = s.ask('local', 'GET', f'/v1/objects/remote-mirror-copypairs/{pair}').data[
        'pvolStorageDeviceId'
    ]
    check(source == storage, f'{source} is the source')
    for name in SITES:
        order(name, 'DELETE', f'remote-mirror-copypairs/{pair}')
    order('local', 'DELETE', f'remote-storages/{storage}')
    for name in SITES:
        order(name, 'DELETE', f'ldevs/{ids[name]}')


def test_storage_clients():
    """The workflows of both storage APIs succeed on two clusters."""
    with Sites() as s:
        run_element_workflow(s)
        run_config_manager_workflow(s)
