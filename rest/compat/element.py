# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements the JSON-RPC API of NetApp Element, with one method per request and Element's error
names.
"""
import json
import re

import switch
from common import (
    Failure,
    make_valid_name,
    decode_notes,
    now_us,
    get_int,
    new_name_salt,
    format_timestamp,
    get_str,
    encode_notes,
)

PREFIX = '/json-rpc/'
API_VERSION = '12.3'
VERSIONS = [
    '1.0',
    '5.0',
    '6.0',
    '7.0',
    '8.0',
    '9.0',
    '9.6',
    '10.0',
    '11.0',
    '12.0',
    '12.2',
    API_VERSION,
]
WAIT_S = 25  # How long to wait for a job. Clients time out after 30 s.
SIZE_UNIT = 4 << 20  # The daemon rounds sizes up to a multiple of this.
ACCESS = ('readWrite', 'replicationTarget')
MODES = ('Async', 'Sync', 'SnapshotsOnly')
# Name of the entry in a volume's notes (its client metadata) that stores a pairing key until the
# volume becomes a replication target.
PAIRING_KEY_NOTE = 'pairingKey'

# Element's QoS curve, keyed by request size in bytes. Holdfast has no I/O limits, but clients
# expect this table in replies.
QOS_CURVE = {
    '4096': 100,
    '8192': 160,
    '16384': 270,
    '32768': 500,
    '65536': 1000,
    '131072': 1950,
    '262144': 3900,
    '524288': 7600,
    '1048576': 15000,
}
# Counters that Holdfast lacks are reported as 0, because clients do arithmetic on them.
ZERO_COUNTERS = (
    'activeBlockSpace',
    'activeSessions',
    'averageIOPS',
    'clusterRecentIOSize',
    'compressionPercent',
    'currentIOPS',
    'deDuplicationPercent',
    'maxIOPS',
    'maxUsedMetadataSpace',
    'nonZeroBlocks',
    'peakActiveSessions',
    'peakIOPS',
    'snapshotNonZeroBlocks',
    'thinProvisioningPercent',
    'totalOps',
    'uniqueBlocks',
    'uniqueBlocksUsedSpace',
    'usedMetadataSpace',
    'usedMetadataSpaceInSnapshots',
    'zeroBlocks',
)
PAIR_STATES = {
    'syncing': 'ResumingDataTransfer',
    'active': 'Active',
    'idle': 'Idle',
    'paused': 'PausedManual',
    'disconnected': 'PausedDisconnected',
    'slow': 'PausedSlowLink',
    'full': 'PausedClusterFull',
    'taken-over': 'PausedDisconnected',
}
# Maps the reason of a failure to an Element error name. Clients depend on these names; for example,
# they retry a request after an error that starts with xDB.
ERRORS_BY_REASON = {
    'no-method': 'xUnknownAPIMethod',
    'missing': 'xMissingParameter',
    'no-word': 'xUnrecognizedEnumString',
    'no-volume': 'xVolumeIDDoesNotExist',
    'no-snapshot': 'xSnapshotIDDoesNotExist',
    'no-account': 'xUnknownAccount',
    'same-account': 'xDuplicateUsername',
    'no-site': 'xClusterPairIDDoesNotExist',
    'key-refused': 'xInvalidPairingKey',
    'already-paired': 'xPairingAlreadyExists',
    'too-many': 'xExceededLimit',
    'busy': 'xDBVersionMismatch',
    'no-quorum': 'xDBConnectionLoss',
}
ERRORS_BY_KIND = {
    'url': 'xInvalidAPIParameter',
    'body': 'xInvalidAPIParameter',
    'right': 'xPermissionDenied',
    'sending': 'xDBConnectionLoss',
    'full': 'xDBConnectionLoss',
    'processing': 'xDBConnectionLoss',
}


# ---- parameters ----


class Parameters:
    """The parameters of a JSON-RPC request. A null value counts as absent."""

    def __init__(self, given):
        self.given = {k: v for k, v in given.items() if v is not None}

    def get(self, name, kind, what, default=None):
        value = self.given.get(name, default)
        if name in self.given and type(value) is not kind:
            raise Failure('url', f'"{name}" must be {what}', 'bad-value')
        return value

    def get_number(self, name, default=None):
        """Returns a non-negative integer parameter, which clients may also send as a string."""
        value = self.given.get(name, default)
        if isinstance(value, str) and re.fullmatch('[0-9]+', value):
            value = int(value)
        if name in self.given and (type(value) is not int or not 0 <= value < 2**63):
            raise Failure('url', f'"{name}" must be a non-negative number', 'bad-value')
        return value

    def get_enum(self, name, words, default=None):
        """Returns the element of `words` that the parameter matches, ignoring case."""
        if name not in self.given:
            return default
        for word in words:
            if str(self.given[name]).lower() == word.lower():
                return word
        raise Failure('url', f'"{name}" has an unsupported value', 'no-word')

    def require_param(self, name):
        if name not in self.given:
            raise Failure('url', f'"{name}" is missing', 'missing')

    def require_id(self, name):
        self.require_param(name)
        return self.get_number(name)

    def require_string(self, name):
        self.require_param(name)
        if not isinstance(self.given[name], str) or not self.given[name]:
            raise Failure('url', f'"{name}" must be a string', 'bad-value')
        return self.given[name]


# ---- the cluster ----


def get_api_versions(r, p):
    return {'currentVersion': API_VERSION, 'supportedVersions': VERSIONS}


def get_cluster_info(r, p):
    """Describes the cluster. The storage virtual IP (svip) is empty, because storage is not served
    over the network. The cluster has no UUID until the first volume or site command has been run.
    """
    status, sites = r.query_daemon('GetStatus')['status'], r.query_daemon('SiteList')
    uuid = get_str(sites, 'cluster_uuid')
    return {
        'clusterInfo': {
            'name': get_str(status, 'cluster'),
            'uuid': uuid or None,
            'uniqueID': uuid[:4],
            'mvip': get_str(sites, 'address'),
            'svip': '',
            'ensemble': [],
            'repCount': 2,
            'encryptionAtRestState': 'disabled',
            'attributes': {},
        }
    }


def get_cluster_version_info(r, p):
    status = r.query_daemon('GetStatus')['status']
    version = get_str(status, 'version')
    nodes = [
        {'nodeID': s['id'] + 1, 'nodeVersion': version, 'nodeInternalRevision': version}
        for s in status['nodes']
    ]
    return {
        'clusterAPIVersion': API_VERSION,
        'clusterVersion': version,
        'clusterVersionInfo': nodes,
        'pendingClusterVersion': None,
        'softwareVersionInfo': {
            'currentVersion': version,
            'packageName': '',
            'pendingVersion': version,
            'startTime': '',
        },
    }


def get_cluster_capacity(r, p):
    reply = r.query_daemon('VolumeList')
    total = get_int(reply, 'pool_bytes')
    return {
        'clusterCapacity': {
            'maxProvisionedSpace': total,
            'maxOverProvisionableSpace': total,
            'maxUsedSpace': total,
            'usedSpace': total - get_int(reply, 'pool_free_bytes'),
            'provisionedSpace': sum(get_int(v, 'bytes') for v in reply['volumes']),
            'timestamp': format_timestamp(now_us()),
            **dict.fromkeys(ZERO_COUNTERS, 0),
        }
    }


# ---- accounts: they only name the owners of volumes, and carry no permissions ----


def format_account(number_, name, volumes):
    own = [
        v['id']
        for v in volumes
        if get_int(decode_notes(v), 'accountID') == number_ and not v.get('deleted_wall_us')
    ]
    return {
        'accountID': number_,
        'username': name,
        'status': 'active',
        'volumes': own,
        'initiatorSecret': '',
        'targetSecret': '',
        'attributes': {},
    }


def list_accounts(r, p):
    accounts, volumes = (
        r.query_daemon('AccountList')['accounts'],
        r.query_daemon('VolumeList')['volumes'],
    )
    return {'accounts': [format_account(a['id'], a['name'], volumes) for a in accounts]}


def find_account(r, key, value):
    for account in list_accounts(r, None)['accounts']:
        if account[key] == value:
            return {'account': account}
    raise Failure('refused', 'there is no such account', 'no-account')


def get_account_by_name(r, p):
    return find_account(r, 'username', p.require_string('username'))


def get_account_by_id(r, p):
    return find_account(r, 'accountID', p.require_id('accountID'))


def add_account(r, p):
    name = p.require_string('username')
    try:
        account_id = r.send_command('AccountAdd', name=name)['id']
    except Failure as f:
        f.reason = {'exists': 'same-account'}.get(f.reason, f.reason)
        raise
    return {'accountID': account_id, 'account': format_account(account_id, name, [])}


def modify_account(r, p):
    """Returns the account unchanged. Holdfast stores only the account's name, which cannot be
    changed. A request to set the name to its current value is accepted, because clients routinely
    send one."""
    found = get_account_by_id(r, p)
    if p.given.get('username', found['account']['username']) != found['account']['username']:
        raise Failure('refused', 'an account cannot be renamed')
    return found


def remove_account(r, p):
    account = get_account_by_id(r, p)['account']
    if account['volumes']:
        raise Failure('refused', 'the account has volumes: delete them first')
    r.send_command('AccountRemove', id=account['accountID'])
    return {}


# ---- volumes in Element's format ----


def format_volume_pair(pair):
    copying = get_str(pair, 'mode') == 'SnapshotsOnly' and get_str(pair, 'state') == 'syncing'
    state = PAIR_STATES.get(get_str(pair, 'state'), 'PausedMisconfigured')
    if get_str(pair, 'state') == 'paused' and get_str(pair, 'paused') == 'there':
        state = 'PausedManualRemote'
    remote = get_int(pair, 'remote_id')
    return {
        'clusterPairID': get_int(pair, 'site_id'),
        'remoteReplication': {
            'mode': get_str(pair, 'mode'),
            'pauseLimit': 3145728000,
            'remoteServiceID': 0,
            'resumeDetails': '',
            'snapshotReplication': {
                'state': 'InProgress' if copying else 'Idle',
                'stateDetails': '',
            },
            'state': state,
            'stateDetails': get_str(pair, 'message'),
        },
        'remoteSliceID': remote,
        'remoteVolumeID': remote,
        'remoteVolumeName': get_str(pair, 'remote_name'),
        'volumePairUUID': get_str(pair, 'uuid'),
    }


def format_pending_pair(key):
    """Builds the volume pair entry for a volume that has a stored pairing key but is not a
    replication target yet. The remote volume's identity is read from the key.
    """
    try:
        fields = json.loads(bytes.fromhex(key))
    except ValueError:
        fields = {}
    return format_volume_pair(
        {
            'remote_id': get_int(fields, 'volumeID'),
            'remote_name': get_str(fields, 'volumeName'),
            'uuid': get_str(fields, 'volumePairUUID'),
            'mode': 'Async',
            'message': 'waiting for access replicationTarget',
        }
    )


def format_volume(volume):
    notes, pair = decode_notes(volume), volume.get('pair')
    pairs = (
        [format_volume_pair(pair)]
        if pair
        else [format_pending_pair(get_str(notes, PAIRING_KEY_NOTE))]
        if PAIRING_KEY_NOTE in notes
        else []
    )
    qos = {'minIOPS': 50, 'maxIOPS': 15000, 'burstIOPS': 15000, 'burstTime': 60, 'curve': QOS_CURVE}
    wanted = notes.get('qos')
    qos.update((k, v) for k, v in (wanted if isinstance(wanted, dict) else {}).items() if k in qos)
    formatted = {
        'volumeID': volume['id'],
        'name': get_str(volume, 'name'),
        'access': ACCESS[bool(volume.get('target'))],
        'accountID': 0,
        'attributes': {},
        'blockSize': 4096,
        'createTime': format_timestamp(volume.get('created_wall_us')),
        'deleteTime': format_timestamp(volume.get('deleted_wall_us')),
        'purgeTime': format_timestamp(volume.get('purged_wall_us')),
        'enable512e': True,
        'iqn': '',
        'qos': qos,
        'scsiEUIDeviceID': '',
        'scsiNAADeviceID': '',
        'sliceCount': 1,
        'fifoSize': 5,
        'minFifoSize': 0,
        'status': 'deleted'
        if volume.get('deleted_wall_us')
        else 'active'
        if volume.get('replicas')
        else 'init',
        'totalSize': get_int(volume, 'bytes'),
        'virtualVolumeID': None,
        'volumeAccessGroups': [],
        'volumePairs': pairs,
    }
    # Values that the client has stored in the notes override the defaults. For example, the
    # client's name for the volume replaces the daemon's.
    for key in ('name', 'accountID', 'attributes'):
        if type(notes.get(key)) is type(formatted[key]):  # noqa: E721 (a bool is not an int here)
            formatted[key] = notes[key]
    return formatted


def list_volumes(r, p, account=None, status=('active', 'init', 'deleted'), paired=False):
    def listed(name, value):
        """Returns whether the array parameter `name` is absent or contains `value`. The array may
        hold numbers as strings.
        """
        wanted = p.get(name, list, 'an array')
        return wanted is None or value in wanted or str(value) in wanted

    def is_wanted(v):
        return (
            v['status'] in status
            and (v['volumePairs'] or not paired)
            and account in (None, v['accountID'])
            and listed('accounts', v['accountID'])
            and listed('volumeIDs', v['volumeID'])
            and p.get('isPaired', bool, 'true or false', bool(v['volumePairs']))
            == bool(v['volumePairs'])
            and p.given.get('volumeName', v['name']) == v['name']
            and p.given.get('volumeStatus', v['status']) == v['status']
        )

    start, limit = p.get_number('startVolumeID', 0), p.get_number('limit')
    for name, kind, what in (
        ('volumeIDs', list, 'an array'),
        ('accounts', list, 'an array'),
        ('isPaired', bool, 'true or false'),
    ):
        p.get(name, kind, what)
    volumes = sorted(
        (v for v in r.query_daemon('VolumeList')['volumes'] if v['id'] >= start),
        key=lambda v: v['id'],
    )
    return {'volumes': [v for v in map(format_volume, volumes) if is_wanted(v)][:limit]}


def list_active_volumes(r, p):
    return list_volumes(r, p, status=('active', 'init'))


def list_deleted_volumes(r, p):
    return list_volumes(r, p, status=('deleted',))


def list_paired_volumes(r, p):
    return list_volumes(r, p, status=('active', 'init'), paired=True)


def list_account_volumes(r, p):
    return list_volumes(r, p, account=p.require_id('accountID'))


# ---- volume commands ----


def run_job_with_empty_result(r, method, **parameters):
    """Runs a job for a method whose result is an empty object."""
    r.run_job(method, WAIT_S, **parameters)
    return {}


def make_volume_result(r, volume):
    """Returns the result of a volume command, which contains the current state of the volume."""
    return {'volume': format_volume(r.get_volume(volume)), 'volumeID': volume, 'curve': QOS_CURVE}


def update_notes_from_params(notes, p):
    """Copies the client's metadata parameters to `notes`. Returns True if any was given."""
    given = {
        key: p.get(key, kind, what)
        for key, kind, what in (
            ('attributes', dict, 'an object'),
            ('qos', dict, 'an object'),
            ('accountID', int, 'a number'),
        )
        if key in p.given
    }
    notes.update(given)
    return bool(given)


def create_thin_or_thick_volume(r, **parameters):
    """Creates a thin volume if possible, because clients expect snapshots. Without a thin pool,
    creates a thick volume."""
    try:
        return r.run_job('VolumeCreate', WAIT_S, thin=True, **parameters)
    except Failure as f:
        if f.reason != 'bad-value':
            raise
        return r.run_job('VolumeCreate', WAIT_S, **parameters)


def create_volume(r, p):
    """Creates a volume. Element allows duplicate volume names but Holdfast does not, so a duplicate
    gets a unique suffix internally.
    """
    name, size = p.require_string('name'), p.require_id('totalSize')
    notes = {'name': name}
    update_notes_from_params(notes, p)
    parameters = {'bytes': size, 'notes': encode_notes(notes)}
    try:
        reply = create_thin_or_thick_volume(r, name=make_valid_name(name), **parameters)
    except Failure as f:
        if f.reason != 'exists':
            raise
        reply = create_thin_or_thick_volume(
            r, name=make_valid_name(name, new_name_salt()), **parameters
        )
    return make_volume_result(r, reply['id'])


def modify_volume(r, p):
    """Applies all changes that VolumeModify supports, and then any change of the replication
    direction.
    """
    volume = r.get_volume(p.require_id('volumeID'))
    target, notes, size, changes = (
        bool(volume.get('target')),
        decode_notes(volume),
        get_int(volume, 'bytes'),
        {},
    )
    access_changes = p.get_enum('access', ACCESS, ACCESS[target]) != ACCESS[target]
    pairing_deferred = access_changes and not target and PAIRING_KEY_NOTE in notes
    if (
        -(-p.get_number('totalSize', size) // SIZE_UNIT) * SIZE_UNIT != size
        and p.get_number('totalSize', size) != size
    ):
        changes['bytes'] = p.get_number('totalSize')
    if update_notes_from_params(notes, p):
        changes['notes'] = encode_notes(notes)
    if access_changes and not volume.get('pair') and not pairing_deferred:
        changes['target'] = not target
    if changes:
        run_job_with_empty_result(r, 'VolumeModify', volume=str(volume['id']), **changes)
    if access_changes and volume.get('pair'):
        switch.switch_pair_source(r, volume, not target)
    elif pairing_deferred:
        complete_deferred_pairing(r, volume['id'])
    return make_volume_result(r, volume['id'])


def modify_volumes(r, p):
    """Applies the same change to each volume. No volume is changed if one of them does not
    exist."""
    p.require_param('volumeIDs')
    each = [Parameters({**p.given, 'volumeID': v}) for v in p.get('volumeIDs', list, 'an array')]
    for one in each:
        r.get_volume(one.require_id('volumeID'))
    return {'volumes': [modify_volume(r, one)['volume'] for one in each]}


def delete_volume(r, p):
    """Deletes a volume. If it is paired, the pair is removed first, because clients do not do that
    themselves.
    """
    volume = str(p.require_id('volumeID'))
    try:
        return run_job_with_empty_result(r, 'VolumeDelete', volume=volume)
    except Failure as f:
        if f.reason != 'paired':
            raise
    run_job_with_empty_result(r, 'PairRemove', volume=volume)
    return run_job_with_empty_result(r, 'VolumeDelete', volume=volume)


def restore_volume(r, p):
    return run_job_with_empty_result(r, 'VolumeRestore', volume=str(p.require_id('volumeID')))


def purge_volume(r, p):
    """Permanently removes a volume. It must have been deleted first; this is checked here because
    the daemon would also purge a volume that is in use.
    """
    volume = r.get_volume(p.require_id('volumeID'))
    if not volume.get('deleted_wall_us'):
        raise Failure('refused', f'volume {volume["name"]} is not deleted: delete it first')
    return run_job_with_empty_result(r, 'VolumeDelete', volume=str(volume['id']), purge=True)


# ---- snapshots: Holdfast identifies them by name, Element by number ----


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def list_volumes_with_snapshots(r, **about):
    """Lists volumes with their snapshots from all nodes, because the queried node may have no
    replica.
    """
    snapshots, volumes = (
        r.query_daemon('VolumeSnapshots', **about)['snapshots'],
        r.query_daemon('VolumeList', **about)['volumes'],
    )
    # If two snapshots of a volume have the same name, only the newer one is listed.
    newest = {
        (s['id'], s['name']): s
        for s in sorted(snapshots, key=lambda s: s.get('created_wall_us') or 0)
    }
    return [
        {
            **v,
            'snapshots': [
                s for s in snapshots if s['id'] == v['id'] and s is newest[s['id'], s['name']]
            ],
        }
        for v in volumes
    ]


def make_snapshot_id(volume, snapshot):
    return volume['id'] << 32 | crc32c(snapshot['name'].encode())


def format_snapshot(volume, snapshot):
    name = snapshot['name']
    return {
        'snapshotID': make_snapshot_id(volume, snapshot),
        'volumeID': volume['id'],
        'name': get_str(decode_notes(volume).get('snapshots'), name) or name,
        'createTime': format_timestamp(snapshot.get('created_wall_us')),
        'totalSize': get_int(snapshot, 'bytes') or get_int(volume, 'bytes'),
        'status': 'done',
        'attributes': {},
        'enableRemoteReplication': False,
        'expirationReason': 'None',
        'expirationTime': None,
        'checksum': '',
    }


def list_snapshots(r, p):
    about = {'volume': str(p.require_id('volumeID'))} if 'volumeID' in p.given else {}
    return {
        'snapshots': [
            format_snapshot(v, s)
            for v in list_volumes_with_snapshots(r, **about)
            for s in v['snapshots']
        ]
    }


def store_snapshot_name(r, volume, name, given):
    """Stores the client's name for a snapshot in the volume's notes. Clients look snapshots up by
    that name, even if it had to be converted to a name that the daemon accepts. If the notes are
    full, the snapshot is known only by its converted name."""
    notes = decode_notes(volume)
    known = {s['name']: get_str(notes.get('snapshots'), s['name']) for s in volume['snapshots']}
    notes['snapshots'] = {k: v for k, v in {**known, name: given}.items() if v}
    try:
        volume['notes'] = encode_notes(notes)
        run_job_with_empty_result(
            r, 'VolumeModify', volume=str(volume['id']), notes=volume['notes']
        )
    except Failure:
        pass


def create_snapshot(r, p):
    """Creates a snapshot that is named by the client, or by default after the current time."""
    volume, given = str(p.require_id('volumeID')), p.given.get('name')
    name = make_valid_name(given if isinstance(given, str) else format_timestamp(now_us()))
    run_job_with_empty_result(r, 'VolumeSnapshot', volume=volume, name=name)
    found = list_volumes_with_snapshots(r, volume=volume)[0]
    if isinstance(given, str) and name != given:
        store_snapshot_name(r, found, name, given)
    for snapshot in found['snapshots']:
        if snapshot['name'] == name:
            return {
                'snapshotID': make_snapshot_id(found, snapshot),
                'snapshot': format_snapshot(found, snapshot),
                'checksum': '',
            }
    raise Failure('processing', f'the snapshot "{name}" does not exist yet')


def delete_snapshot(r, p):
    wanted = p.require_id('snapshotID')
    for volume in list_volumes_with_snapshots(r):
        for snapshot in volume['snapshots']:
            if make_snapshot_id(volume, snapshot) == wanted:
                return run_job_with_empty_result(
                    r, 'VolumeSnapshot', volume=volume['name'], name=snapshot['name'], delete=True
                )
    raise Failure('refused', 'there is no such snapshot', 'no-snapshot')


# ---- cluster pairs (sites in Holdfast) and volume pairs ----


def start_cluster_pairing(r, p):
    reply = r.send_command('SiteStart')
    return {'clusterPairID': reply['id'], 'clusterPairingKey': reply['key']}


def complete_cluster_pairing(r, p):
    try:
        return {
            'clusterPairID': r.run_job(
                'SiteComplete', WAIT_S, key=p.require_string('clusterPairingKey')
            )['id']
        }
    except Failure as f:
        f.reason = {'exists': 'already-paired'}.get(f.reason, f.reason)
        raise


def list_cluster_pairs(r, p):
    states = {'connected': 'Connected', 'disconnected': 'Disconnected'}
    return {
        'clusterPairs': [
            {
                'clusterName': get_str(s, 'name'),
                'clusterPairID': s['id'],
                'clusterPairUUID': get_str(s, 'uuid'),
                'clusterUUID': get_str(s, 'cluster_uuid'),
                'latency': get_int(s, 'latency_us') // 1000,
                'mvip': get_str(s, 'address'),
                'status': states.get(get_str(s, 'state'), 'Misconfigured'),
                'version': get_str(s, 'version'),
            }
            for s in r.query_daemon('SiteList')['sites']
        ]
    }


def remove_cluster_pair(r, p):
    return run_job_with_empty_result(r, 'SiteRemove', site=str(p.require_id('clusterPairID')))


def start_volume_pairing(r, p):
    mode = p.get_enum('mode', MODES, MODES[0])
    return {
        'volumePairingKey': r.send_command(
            'PairStart', volume=str(p.require_id('volumeID')), mode=mode
        )['key']
    }


def store_pairing_key(r, volume, key):
    """Stores the key of a deferred pairing in the volume's notes, or removes it if `key` is
    None."""
    notes = {**decode_notes(volume), PAIRING_KEY_NOTE: key}
    return run_job_with_empty_result(
        r,
        'VolumeModify',
        volume=str(volume['id']),
        notes=encode_notes({k: v for k, v in notes.items() if v is not None}),
    )


def complete_volume_pairing(r, p):
    """Completes the pairing if the volume's access mode is replicationTarget, which is the client's
    consent to overwrite its data. Many clients set that mode only after this call. For them, the
    pairing key is validated and stored with the volume, and the pairing is completed when the mode
    is set."""
    key, about = p.require_string('volumePairingKey'), str(p.require_id('volumeID'))
    try:
        volume = r.get_volume(about)
    except Failure:
        # Carry on without the volume, so that an invalid pairing key is reported first.
        volume = {}
    if get_str(decode_notes(volume), PAIRING_KEY_NOTE) == key:
        raise Failure(
            'refused',
            'the volume already has this pairing key: set its access to replicationTarget to '
            'complete the pairing',
            'already-paired',
        )
    try:
        return run_job_with_empty_result(
            r, 'PairComplete', volume=about, key=key, overwrite=bool(volume.get('target'))
        )
    except Failure as f:
        if f.reason != 'data-loss':
            raise
    return store_pairing_key(r, volume, key)


def complete_deferred_pairing(r, about):
    """Completes a pairing with the key that was stored earlier, now that the client has made the
    volume a replication target.
    """
    volume = r.get_volume(about)
    run_job_with_empty_result(
        r,
        'PairComplete',
        volume=str(about),
        key=decode_notes(volume)[PAIRING_KEY_NOTE],
        overwrite=True,
    )
    store_pairing_key(r, volume, None)


def modify_volume_pair(r, p):
    changes = {
        'paused': p.get('pausedManual', bool, 'true or false'),
        'mode': p.get_enum('mode', MODES),
    }
    return run_job_with_empty_result(
        r,
        'PairModify',
        volume=str(p.require_id('volumeID')),
        **{k: v for k, v in changes.items() if v is not None},
    )


def remove_volume_pair(r, p):
    """Removes the volume's pair or its stored pairing key. Also succeeds if there is neither,
    because clients call this method as a precaution.
    """
    about = str(p.require_id('volumeID'))
    try:
        return run_job_with_empty_result(r, 'PairRemove', volume=about)
    except Failure as f:
        if f.reason != 'not-paired':
            raise
    volume = r.get_volume(about)
    return store_pairing_key(r, volume, None) if PAIRING_KEY_NOTE in decode_notes(volume) else {}


# ---- request dispatch ----

QUERY_METHODS = {
    'GetAPI': get_api_versions,
    'GetClusterInfo': get_cluster_info,
    'GetClusterVersionInfo': get_cluster_version_info,
    'GetClusterCapacity': get_cluster_capacity,
    'ListAccounts': list_accounts,
    'GetAccountByName': get_account_by_name,
    'GetAccountByID': get_account_by_id,
    'ListVolumes': list_volumes,
    'ListActiveVolumes': list_active_volumes,
    'ListDeletedVolumes': list_deleted_volumes,
    'ListVolumesForAccount': list_account_volumes,
    'ListSnapshots': list_snapshots,
    'ListClusterPairs': list_cluster_pairs,
    'ListActivePairedVolumes': list_paired_volumes,
}
COMMAND_METHODS = {
    'AddAccount': add_account,
    'ModifyAccount': modify_account,
    'RemoveAccount': remove_account,
    'CreateVolume': create_volume,
    'ModifyVolume': modify_volume,
    'ModifyVolumes': modify_volumes,
    'DeleteVolume': delete_volume,
    'RestoreDeletedVolume': restore_volume,
    'PurgeDeletedVolume': purge_volume,
    'CreateSnapshot': create_snapshot,
    'DeleteSnapshot': delete_snapshot,
    'StartClusterPairing': start_cluster_pairing,
    'CompleteClusterPairing': complete_cluster_pairing,
    'RemoveClusterPair': remove_cluster_pair,
    'StartVolumePairing': start_volume_pairing,
    'CompleteVolumePairing': complete_volume_pairing,
    'ModifyVolumePair': modify_volume_pair,
    'RemoveVolumePair': remove_volume_pair,
}


def get_auth_requirements(r):
    """Returns the permission that is checked when the request headers arrive. Only read permission
    is required at that point. The JSON-RPC method is in the request body, so its own permission is
    checked later."""
    return {'right': 'read'}


def dispatch_rpc_method(r, name, given):
    function = QUERY_METHODS.get(name) or COMMAND_METHODS.get(name)
    unknown = Failure('url', f'xUnknownAPIMethod  method={name}', 'no-method')
    if not function:
        raise unknown
    if not isinstance(given, (dict, type(None))):
        raise Failure('url', '"params" must be an object')
    if name in COMMAND_METHODS and not r.operate:
        raise Failure('right', 'this user is not in any of the operate_groups')
    try:
        return function(r, Parameters(given or {}))
    except Failure as f:
        # If the daemon does not implement the underlying method, report an unknown API method.
        raise unknown if f.reason == 'no-method' else f


def format_log_line(name, given):
    """Returns the log line for a command. It contains only the method and the object id, so that
    keys and secrets stay out of the log.
    """
    ids = [get_int(given, key) for key in ('volumeID', 'clusterPairID', 'snapshotID')]
    return ' '.join([PREFIX, name, *(str(i) for i in ids if i)][:3])


def make_http_error(status, what):
    """Builds an HTML error response for a request that is not valid JSON-RPC over HTTP. Clients
    search the body for the status text.
    """
    return {
        'status': status,
        'type': 'text/html',
        'body': f'<html><body><h1>{status} {what}</h1></body></html>\n',
    }


def handle_request(r):
    failure = Failure(**r.failure) if r.failure else None
    if failure and failure.kind == 'login':
        return make_http_error(401, 'Unauthorized.')
    if failure and failure.kind == 'head':
        return make_http_error(431, 'Request Header Fields Too Large')
    if not re.fullmatch(r'/json-rpc/[0-9.]+/?', r.path):
        return make_http_error(404, 'Not Found')
    if r.method != 'POST' or (failure and failure.kind == 'method'):
        return {**make_http_error(405, 'Method Not Allowed'), 'allow': 'POST'}
    name, given = get_str(r.body, 'method'), (r.body or {}).get('params')
    try:
        if failure:
            raise failure
        response = {'result': dispatch_rpc_method(r, name, given)}
    except Failure as f:
        failure, error = f, ERRORS_BY_REASON.get(f.reason) or ERRORS_BY_KIND.get(
            f.kind, 'xAPINotPermitted'
        )
        response = {'error': {'code': 500, 'name': error, 'message': f.message or error}}
    if 'id' in (r.body or {}):
        response['id'] = r.body['id']
    return {
        'status': 200,
        'type': 'application/json',
        'reply': response,
        'log': format_log_line(name, given) if name in COMMAND_METHODS else None,
        'refused': failure and failure.message,
    }
