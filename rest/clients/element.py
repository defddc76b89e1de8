# SPDX-License-Identifier: GPL-3.0-or-later
"""JSON-RPC as NetApp Element speaks it: one request, one method, and errors with its names."""
import json
import re

import switch
from common import Failure, agent_name, notes_of, now_us, number, salt, shown_time, text, written

PREFIX = '/json-rpc/'
API_VERSION = '12.3'
VERSIONS = ['1.0', '5.0', '6.0', '7.0', '8.0', '9.0', '9.6', '10.0', '11.0', '12.0', '12.2', API_VERSION]
WAIT_S = 25  # for an order; clients give up after 30 s
UNIT = 4 << 20  # the agent rounds sizes up to whole ones
ACCESS = ('readWrite', 'replicationTarget')
MODES = ('Async', 'Sync', 'SnapshotsOnly')
KEY = 'pairingKey'  # among the notes of a volume: of the pair that it becomes a part of as soon as it is a target

# Element's limit for a second, by the bytes of a request; we have none, but clients read it.
CURVE = {'4096': 100, '8192': 160, '16384': 270, '32768': 500, '65536': 1000, '131072': 1950, '262144': 3900, '524288': 7600, '1048576': 15000}
# Counters that we do not have are 0: clients calculate with them.
ZERO = ('activeBlockSpace', 'activeSessions', 'averageIOPS', 'clusterRecentIOSize', 'compressionPercent', 'currentIOPS', 'deDuplicationPercent', 'maxIOPS',
        'maxUsedMetadataSpace', 'nonZeroBlocks', 'peakActiveSessions', 'peakIOPS', 'snapshotNonZeroBlocks', 'thinProvisioningPercent', 'totalOps', 'uniqueBlocks',
        'uniqueBlocksUsedSpace', 'usedMetadataSpace', 'usedMetadataSpaceInSnapshots', 'zeroBlocks')
STATES = {'copying': 'ResumingDataTransfer', 'active': 'Active', 'idle': 'Idle', 'paused': 'PausedManual', 'cut': 'PausedDisconnected', 'slow': 'PausedSlowLink',
          'full': 'PausedClusterFull', 'taken-over': 'PausedDisconnected'}
# Names that clients act on; they try again after those of a database.
REASONS = {'no-method': 'xUnknownAPIMethod', 'missing': 'xMissingParameter', 'no-word': 'xUnrecognizedEnumString', 'no-volume': 'xVolumeIDDoesNotExist',
           'no-snapshot': 'xSnapshotIDDoesNotExist', 'no-account': 'xUnknownAccount', 'same-account': 'xDuplicateUsername', 'no-site': 'xClusterPairIDDoesNotExist',
           'key-refused': 'xInvalidPairingKey', 'already-paired': 'xPairingAlreadyExists', 'too-many': 'xExceededLimit', 'busy': 'xDBVersionMismatch',
           'no-quorum': 'xDBConnectionLoss'}
KINDS = {'url': 'xInvalidAPIParameter', 'body': 'xInvalidAPIParameter', 'right': 'xPermissionDenied', 'sending': 'xDBConnectionLoss', 'full': 'xDBConnectionLoss',
         'processing': 'xDBConnectionLoss'}


# ---- parameters ----

class Parameters:
    """What is null is not given."""

    def __init__(self, given):
        self.given = {k: v for k, v in given.items() if v is not None}

    def get(self, name, kind, what, default=None):
        value = self.given.get(name, default)
        if name in self.given and type(value) is not kind:
            raise Failure('url', f'"{name}" must be {what}', 'bad-value')
        return value

    def number(self, name, default=None):
        """May come as text."""
        value = self.given.get(name, default)
        if isinstance(value, str) and re.fullmatch('[0-9]+', value):
            value = int(value)
        if name in self.given and (type(value) is not int or not 0 <= value < 2 ** 63):
            raise Failure('url', f'"{name}" must be a number that is not negative', 'bad-value')
        return value

    def word(self, name, words, default=None):
        """One of them, in any case of letters."""
        if name not in self.given:
            return default
        for word in words:
            if str(self.given[name]).lower() == word.lower():
                return word
        raise Failure('url', f'"{name}" has none of its possible values', 'no-word')

    def need(self, name):
        if name not in self.given:
            raise Failure('url', f'"{name}" is missing', 'missing')

    def id(self, name):
        self.need(name)
        return self.number(name)

    def text(self, name):
        self.need(name)
        if not isinstance(self.given[name], str) or not self.given[name]:
            raise Failure('url', f'"{name}" must be a text', 'bad-value')
        return self.given[name]


# ---- the cluster ----

def get_api(r, p):
    return {'currentVersion': API_VERSION, 'supportedVersions': VERSIONS}


def get_cluster(r, p):
    """Storage is not served to the network, so there is no svip; nor is there a uuid before the first order about volumes or sites."""
    status, sites = r.ask('GetStatus')['status'], r.ask('SiteList')
    uuid = text(sites, 'cluster_uuid')
    return {'clusterInfo': {'name': text(status, 'cluster'), 'uuid': uuid or None, 'uniqueID': uuid[:4], 'mvip': text(sites, 'address'), 'svip': '', 'ensemble': [],
                            'repCount': 2, 'encryptionAtRestState': 'disabled', 'attributes': {}}}


def get_version(r, p):
    status = r.ask('GetStatus')['status']
    version = text(status, 'version')
    nodes = [{'nodeID': s['id'] + 1, 'nodeVersion': version, 'nodeInternalRevision': version} for s in status['servers']]
    return {'clusterAPIVersion': API_VERSION, 'clusterVersion': version, 'clusterVersionInfo': nodes, 'pendingClusterVersion': None,
            'softwareVersionInfo': {'currentVersion': version, 'packageName': '', 'pendingVersion': version, 'startTime': ''}}


def get_capacity(r, p):
    reply = r.ask('VolumeList')
    every = number(reply, 'pool_bytes')
    return {'clusterCapacity': {'maxProvisionedSpace': every, 'maxOverProvisionableSpace': every, 'maxUsedSpace': every, 'usedSpace': every - number(reply, 'pool_free_bytes'),
                                'provisionedSpace': sum(number(v, 'bytes') for v in reply['volumes']), 'timestamp': shown_time(now_us()), **dict.fromkeys(ZERO, 0)}}


# ---- accounts: names for owners of volumes, without a right of their own ----

def show_account(number_, name, volumes):
    own = [v['id'] for v in volumes if number(notes_of(v), 'accountID') == number_ and not v.get('deleted_wall_us')]
    return {'accountID': number_, 'username': name, 'status': 'active', 'volumes': own, 'initiatorSecret': '', 'targetSecret': '', 'attributes': {}}


def list_accounts(r, p):
    accounts, volumes = r.ask('AccountList')['accounts'], r.ask('VolumeList')['volumes']
    return {'accounts': [show_account(a['id'], a['name'], volumes) for a in accounts]}


def find_account(r, key, value):
    for account in list_accounts(r, None)['accounts']:
        if account[key] == value:
            return {'account': account}
    raise Failure('refused', 'there is no such account', 'no-account')


def get_account_by_name(r, p):
    return find_account(r, 'username', p.text('username'))


def get_account_by_id(r, p):
    return find_account(r, 'accountID', p.id('accountID'))


def add_account(r, p):
    name = p.text('username')
    try:
        made = r.order('AccountAdd', name=name)['id']
    except Failure as f:
        f.reason = {'exists': 'same-account'}.get(f.reason, f.reason)
        raise
    return {'accountID': made, 'account': show_account(made, name, [])}


def modify_account(r, p):
    """Clients repeat what an account has already; nothing else of it is kept."""
    found = get_account_by_id(r, p)
    if p.given.get('username', found['account']['username']) != found['account']['username']:
        raise Failure('refused', 'an account cannot get another name')
    return found


def remove_account(r, p):
    account = get_account_by_id(r, p)['account']
    if account['volumes']:
        raise Failure('refused', 'the account has volumes: delete them first')
    r.order('AccountRemove', id=account['accountID'])
    return {}


# ---- volumes, as such clients see them ----

def show_pair(pair):
    copying = text(pair, 'mode') == 'SnapshotsOnly' and text(pair, 'state') == 'copying'
    state = STATES.get(text(pair, 'state'), 'PausedMisconfigured')
    if text(pair, 'state') == 'paused' and text(pair, 'paused') == 'there':
        state = 'PausedManualRemote'
    remote = number(pair, 'remote_id')
    return {'clusterPairID': number(pair, 'site_id'),
            'remoteReplication': {'mode': text(pair, 'mode'), 'pauseLimit': 3145728000, 'remoteServiceID': 0, 'resumeDetails': '',
                                  'snapshotReplication': {'state': 'InProgress' if copying else 'Idle', 'stateDetails': ''}, 'state': state,
                                  'stateDetails': text(pair, 'message')},
            'remoteSliceID': remote, 'remoteVolumeID': remote, 'remoteVolumeName': text(pair, 'remote_name'), 'volumePairUUID': text(pair, 'uuid')}


def show_waiting(key):
    """It has a key, but is no target yet; who is at the other end stands in the key."""
    try:
        fields = json.loads(bytes.fromhex(key))
    except ValueError:
        fields = {}
    return show_pair({'remote_id': number(fields, 'volumeID'), 'remote_name': text(fields, 'volumeName'), 'uuid': text(fields, 'volumePairUUID'), 'mode': 'Async',
                      'message': 'waiting for access replicationTarget'})


def show(volume):
    notes, pair = notes_of(volume), volume.get('pair')
    pairs = [show_pair(pair)] if pair else [show_waiting(text(notes, KEY))] if KEY in notes else []
    qos = {'minIOPS': 50, 'maxIOPS': 15000, 'burstIOPS': 15000, 'burstTime': 60, 'curve': CURVE}
    wanted = notes.get('qos')
    qos.update((k, v) for k, v in (wanted if isinstance(wanted, dict) else {}).items() if k in qos)
    shown = {'volumeID': volume['id'], 'name': text(volume, 'name'), 'access': ACCESS[bool(volume.get('target'))], 'accountID': 0, 'attributes': {}, 'blockSize': 4096,
             'createTime': shown_time(volume.get('created_wall_us')), 'deleteTime': shown_time(volume.get('deleted_wall_us')),
             'purgeTime': shown_time(volume.get('purged_wall_us')), 'enable512e': True, 'iqn': '', 'qos': qos, 'scsiEUIDeviceID': '', 'scsiNAADeviceID': '',
             'sliceCount': 1, 'fifoSize': 5, 'minFifoSize': 0,
             'status': 'deleted' if volume.get('deleted_wall_us') else 'active' if volume.get('copies') else 'init', 'totalSize': number(volume, 'bytes'),
             'virtualVolumeID': None, 'volumeAccessGroups': [], 'volumePairs': pairs}
    for key in ('name', 'accountID', 'attributes'):  # who is told nothing else takes the name that the agent has
        if type(notes.get(key)) is type(shown[key]):  # noqa: E721 (a bool is not an int here)
            shown[key] = notes[key]
    return shown


def list_volumes(r, p, account=None, status=('active', 'init', 'deleted'), paired=False):
    def listed(name, value):
        """Numbers may stand there as texts."""
        wanted = p.get(name, list, 'an array')
        return wanted is None or value in wanted or str(value) in wanted

    def is_wanted(v):
        return (v['status'] in status and (v['volumePairs'] or not paired) and account in (None, v['accountID']) and listed('accounts', v['accountID']) and
                listed('volumeIDs', v['volumeID']) and p.get('isPaired', bool, 'true or false', bool(v['volumePairs'])) == bool(v['volumePairs']) and
                p.given.get('volumeName', v['name']) == v['name'] and p.given.get('volumeStatus', v['status']) == v['status'])
    start, limit = p.number('startVolumeID', 0), p.number('limit')
    for name, kind, what in (('volumeIDs', list, 'an array'), ('accounts', list, 'an array'), ('isPaired', bool, 'true or false')):
        p.get(name, kind, what)
    volumes = sorted((v for v in r.ask('VolumeList')['volumes'] if v['id'] >= start), key=lambda v: v['id'])
    return {'volumes': [v for v in map(show, volumes) if is_wanted(v)][:limit]}


def list_active(r, p):
    return list_volumes(r, p, status=('active', 'init'))


def list_deleted(r, p):
    return list_volumes(r, p, status=('deleted',))


def list_paired(r, p):
    return list_volumes(r, p, status=('active', 'init'), paired=True)


def list_account(r, p):
    return list_volumes(r, p, account=p.id('accountID'))


# ---- orders about volumes ----

def do(r, method, **parameters):
    """Of which nothing but its success is told."""
    r.do(method, WAIT_S, **parameters)
    return {}


def result(r, volume):
    """What clients get back from an order: the volume as it is now."""
    return {'volume': show(r.volume(volume)), 'volumeID': volume, 'curve': CURVE}


def update(notes, p):
    """What we keep for the client. True: something of it was given."""
    given = {key: p.get(key, kind, what) for key, kind, what in (('attributes', dict, 'an object'), ('qos', dict, 'an object'), ('accountID', int, 'a number')) if key in p.given}
    notes.update(given)
    return bool(given)


def create(r, **parameters):
    """Such clients expect snapshots; without a thin pool there are none."""
    try:
        return r.do('VolumeCreate', WAIT_S, thin=True, **parameters)
    except Failure as f:
        if f.reason != 'bad-value':
            raise
        return r.do('VolumeCreate', WAIT_S, **parameters)


def create_volume(r, p):
    """Element lets volumes share a name, so a second one has another name with us."""
    name, size = p.text('name'), p.id('totalSize')
    notes = {'name': name}
    update(notes, p)
    parameters = {'bytes': size, 'notes': written(notes)}
    try:
        reply = create(r, name=agent_name(name), **parameters)
    except Failure as f:
        if f.reason != 'exists':
            raise
        reply = create(r, name=agent_name(name, salt()), **parameters)
    return result(r, reply['id'])


def modify_volume(r, p):
    """All that the agent has one call for, and then, for a pair, who of the two is the copy."""
    volume = r.volume(p.id('volumeID'))
    target, notes, size, changes = bool(volume.get('target')), notes_of(volume), number(volume, 'bytes'), {}
    turns = p.word('access', ACCESS, ACCESS[target]) != ACCESS[target]
    waits = turns and not target and KEY in notes
    if -(-p.number('totalSize', size) // UNIT) * UNIT != size and p.number('totalSize', size) != size:
        changes['bytes'] = p.number('totalSize')
    if update(notes, p):
        changes['notes'] = written(notes)
    if turns and not volume.get('pair') and not waits:
        changes['target'] = not target
    if changes:
        do(r, 'VolumeModify', volume=str(volume['id']), **changes)
    if turns and volume.get('pair'):
        switch.switch(r, volume, not target)
    elif waits:
        join(r, volume['id'])
    return result(r, volume['id'])


def modify_volumes(r, p):
    """The same for each; none is changed if one is not there."""
    p.need('volumeIDs')
    each = [Parameters({**p.given, 'volumeID': v}) for v in p.get('volumeIDs', list, 'an array')]
    for one in each:
        r.volume(one.id('volumeID'))
    return {'volumes': [modify_volume(r, one)['volume'] for one in each]}


def delete_volume(r, p):
    """Clients do not end its pair before."""
    volume = str(p.id('volumeID'))
    try:
        return do(r, 'VolumeDelete', volume=volume)
    except Failure as f:
        if f.reason != 'paired':
            raise
    do(r, 'PairRemove', volume=volume)
    return do(r, 'VolumeDelete', volume=volume)


def restore_volume(r, p):
    return do(r, 'VolumeRestore', volume=str(p.id('volumeID')))


def purge_volume(r, p):
    """The agent would purge one that is in use, too."""
    volume = r.volume(p.id('volumeID'))
    if not volume.get('deleted_wall_us'):
        raise Failure('refused', f'volume {volume["name"]} is not deleted: delete it first')
    return do(r, 'VolumeDelete', volume=str(volume['id']), purge=True)


# ---- snapshots, which have names with us, and no numbers ----

def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def with_snapshots(r, **about):
    """Volumes with the snapshots that any node has: the one that is asked may have no copy."""
    snapshots, volumes = r.ask('VolumeSnapshots', **about)['snapshots'], r.ask('VolumeList', **about)['volumes']
    newest = {(s['id'], s['name']): s for s in sorted(snapshots, key=lambda s: s.get('created_wall_us') or 0)}  # two may have one name
    return [{**v, 'snapshots': [s for s in snapshots if s['id'] == v['id'] and s is newest[s['id'], s['name']]]} for v in volumes]


def snapshot_id(volume, snapshot):
    return volume['id'] << 32 | crc32c(snapshot['name'].encode())


def show_snapshot(volume, snapshot):
    name = snapshot['name']
    return {'snapshotID': snapshot_id(volume, snapshot), 'volumeID': volume['id'], 'name': text(notes_of(volume).get('snapshots'), name) or name,
            'createTime': shown_time(snapshot.get('created_wall_us')), 'totalSize': number(snapshot, 'bytes') or number(volume, 'bytes'), 'status': 'done', 'attributes': {},
            'enableRemoteReplication': False, 'expirationReason': 'None', 'expirationTime': None, 'checksum': ''}


def list_snapshots(r, p):
    about = {'volume': str(p.id('volumeID'))} if 'volumeID' in p.given else {}
    return {'snapshots': [show_snapshot(v, s) for v in with_snapshots(r, **about) for s in v['snapshots']]}


def keep_name(r, volume, name, given):
    """What the agent does not take is kept with the volume: clients look for it. Without room there it has only the other name."""
    notes = notes_of(volume)
    known = {s['name']: text(notes.get('snapshots'), s['name']) for s in volume['snapshots']}
    notes['snapshots'] = {k: v for k, v in {**known, name: given}.items() if v}
    try:
        volume['notes'] = written(notes)
        do(r, 'VolumeModify', volume=str(volume['id']), notes=volume['notes'])
    except Failure:
        pass


def create_snapshot(r, p):
    """The name is the client's, or the time."""
    volume, given = str(p.id('volumeID')), p.given.get('name')
    name = agent_name(given if isinstance(given, str) else shown_time(now_us()))
    do(r, 'VolumeSnapshot', volume=volume, name=name)
    found = with_snapshots(r, volume=volume)[0]
    if isinstance(given, str) and name != given:
        keep_name(r, found, name, given)
    for snapshot in found['snapshots']:
        if snapshot['name'] == name:
            return {'snapshotID': snapshot_id(found, snapshot), 'snapshot': show_snapshot(found, snapshot), 'checksum': ''}
    raise Failure('processing', f'the snapshot "{name}" is not there yet')


def delete_snapshot(r, p):
    wanted = p.id('snapshotID')
    for volume in with_snapshots(r):
        for snapshot in volume['snapshots']:
            if snapshot_id(volume, snapshot) == wanted:
                return do(r, 'VolumeSnapshot', volume=volume['name'], name=snapshot['name'], delete=True)
    raise Failure('refused', 'there is no such snapshot', 'no-snapshot')


# ---- pairs of clusters, which are sites here, and of volumes ----

def start_site(r, p):
    reply = r.order('SiteStart')
    return {'clusterPairID': reply['id'], 'clusterPairingKey': reply['key']}


def complete_site(r, p):
    try:
        return {'clusterPairID': r.do('SiteComplete', WAIT_S, key=p.text('clusterPairingKey'))['id']}
    except Failure as f:
        f.reason = {'exists': 'already-paired'}.get(f.reason, f.reason)
        raise


def list_sites(r, p):
    states = {'connected': 'Connected', 'disconnected': 'Disconnected'}
    return {'clusterPairs': [{'clusterName': text(s, 'name'), 'clusterPairID': s['id'], 'clusterPairUUID': text(s, 'uuid'), 'clusterUUID': text(s, 'cluster_uuid'),
                              'latency': number(s, 'latency_us') // 1000, 'mvip': text(s, 'address'), 'status': states.get(text(s, 'state'), 'Misconfigured'),
                              'version': text(s, 'version')} for s in r.ask('SiteList')['sites']]}


def remove_site(r, p):
    return do(r, 'SiteRemove', site=str(p.id('clusterPairID')))


def start_pair(r, p):
    mode = p.word('mode', MODES, MODES[0])
    return {'volumePairingKey': r.order('PairStart', volume=str(p.id('volumeID')), mode=mode)['key']}


def keep_key(r, volume, key):
    """None: it waits for no pair any more."""
    notes = {**notes_of(volume), KEY: key}
    return do(r, 'VolumeModify', volume=str(volume['id']), notes=written({k: v for k, v in notes.items() if v is not None}))


def complete_pair(r, p):
    """Who has made it a replicationTarget has agreed that its data are overwritten. Many clients do that only after this call: until then a key that is good
    waits with the volume."""
    key, about = p.text('volumePairingKey'), str(p.id('volumeID'))
    try:
        volume = r.volume(about)
    except Failure:
        volume = {}  # a wrong key is told first
    if text(notes_of(volume), KEY) == key:
        raise Failure('refused', 'the volume has this key: set its access to replicationTarget, and the two are paired', 'already-paired')
    try:
        return do(r, 'PairComplete', volume=about, key=key, overwrite=bool(volume.get('target')))
    except Failure as f:
        if f.reason != 'data-loss':
            raise
    return keep_key(r, volume, key)


def join(r, about):
    """It waited for a pair, and now is a target."""
    volume = r.volume(about)
    do(r, 'PairComplete', volume=str(about), key=notes_of(volume)[KEY], overwrite=True)
    keep_key(r, volume, None)


def modify_pair(r, p):
    changes = {'paused': p.get('pausedManual', bool, 'true or false'), 'mode': p.word('mode', MODES)}
    return do(r, 'PairModify', volume=str(p.id('volumeID')), **{k: v for k, v in changes.items() if v is not None})


def remove_pair(r, p):
    """Clients do it to be sure, also where there is no pair."""
    about = str(p.id('volumeID'))
    try:
        return do(r, 'PairRemove', volume=about)
    except Failure as f:
        if f.reason != 'not-paired':
            raise
    volume = r.volume(about)
    return keep_key(r, volume, None) if KEY in notes_of(volume) else {}


# ---- the way of a request ----

QUESTIONS = {'GetAPI': get_api, 'GetClusterInfo': get_cluster, 'GetClusterVersionInfo': get_version, 'GetClusterCapacity': get_capacity, 'ListAccounts': list_accounts,
             'GetAccountByName': get_account_by_name, 'GetAccountByID': get_account_by_id, 'ListVolumes': list_volumes, 'ListActiveVolumes': list_active,
             'ListDeletedVolumes': list_deleted, 'ListVolumesForAccount': list_account, 'ListSnapshots': list_snapshots, 'ListClusterPairs': list_sites,
             'ListActivePairedVolumes': list_paired}
ORDERS = {'AddAccount': add_account, 'ModifyAccount': modify_account, 'RemoveAccount': remove_account, 'CreateVolume': create_volume, 'ModifyVolume': modify_volume,
          'ModifyVolumes': modify_volumes, 'DeleteVolume': delete_volume, 'RestoreDeletedVolume': restore_volume, 'PurgeDeletedVolume': purge_volume,
          'CreateSnapshot': create_snapshot, 'DeleteSnapshot': delete_snapshot, 'StartClusterPairing': start_site, 'CompleteClusterPairing': complete_site,
          'RemoveClusterPair': remove_site, 'StartVolumePairing': start_pair, 'CompleteVolumePairing': complete_pair, 'ModifyVolumePair': modify_pair,
          'RemoveVolumePair': remove_pair}


def begin(r):
    """What a call needs stands in its body, so here it is the least."""
    return {'right': 'read'}


def run(r, name, given):
    function = QUESTIONS.get(name) or ORDERS.get(name)
    unknown = Failure('url', f'xUnknownAPIMethod  method={name}', 'no-method')
    if not function:
        raise unknown
    if not isinstance(given, (dict, type(None))):
        raise Failure('url', '"params" must be an object')
    if name in ORDERS and not r.operate:
        raise Failure('right', 'this user is in none of the groups that may operate')
    try:
        return function(r, Parameters(given or {}))
    except Failure as f:
        raise unknown if f.reason == 'no-method' else f  # nor has the agent


def log_line(name, given):
    """Which object it is about: keys and secrets stay out of it."""
    ids = [number(given, key) for key in ('volumeID', 'clusterPairID', 'snapshotID')]
    return ' '.join([PREFIX, name, *(str(i) for i in ids if i)][:3])


def refuse(status, what):
    """What is no JSON-RPC at all; clients look for this text."""
    return {'status': status, 'type': 'text/html', 'body': f'<html><body><h1>{status} {what}</h1></body></html>\n'}


def answer(r):
    failure = Failure(**r.failure) if r.failure else None
    if failure and failure.kind == 'login':
        return refuse(401, 'Unauthorized.')
    if failure and failure.kind == 'head':
        return refuse(431, 'Request Header Fields Too Large')
    if not re.fullmatch(r'/json-rpc/[0-9.]+/?', r.path):
        return refuse(404, 'Not Found')
    if r.method != 'POST' or (failure and failure.kind == 'method'):
        return {**refuse(405, 'Method Not Allowed'), 'allow': 'POST'}
    name, given = text(r.body, 'method'), (r.body or {}).get('params')
    try:
        if failure:
            raise failure
        said = {'result': run(r, name, given)}
    except Failure as f:
        failure, error = f, REASONS.get(f.reason) or KINDS.get(f.kind, 'xAPINotPermitted')
        said = {'error': {'code': 500, 'name': error, 'message': f.message or error}}
    if 'id' in (r.body or {}):
        said['id'] = r.body['id']
    return {'status': 200, 'type': 'application/json', 'reply': said, 'log': log_line(name, given) if name in ORDERS else None, 'refused': failure and failure.message}
