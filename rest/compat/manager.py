# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements the REST API of Hitachi Configuration Manager: paths, sessions, jobs and errors.

Volumes appear as logical devices (LDEVs) in a single pool, and other sites appear as remote storage
systems.
"""
import re

import remote
import sessions
from common import (
    Failure,
    make_valid_name,
    parse_size,
    fnv1a_hash,
    decode_notes,
    now_us,
    get_int,
    new_name_salt,
    format_timestamp,
    get_str,
    encode_notes,
)

PATH = '/ConfigurationManager'
BLOCK, MIB, GIB = 512, 1 << 20, 1 << 30
PORT = 23451
MODELS = {
    '836000': 'VSP G800',
    '832000': 'VSP G200',
    '834000': 'VSP G600',
    '800000': 'VSP G1000',
    '880000': 'VSP G130',
    '882000': 'VSP G350',
    '886000': 'VSP G900',
    # The keys of this table are the first six digits of a storage id.
    '900000': 'VSP 5500',
    '934000': 'VSP E590',
    '936000': 'VSP E990',
}
# Maps the kind and reason of a failure to the HTTP status and the message id.
ERRORS = {
    ('refused', 'no-volume'): (404, 'KART30013-E'),
    ('refused', 'no-object'): (404, 'KART30013-E'),
    ('refused', 'no-job'): (404, 'KART30013-E'),
    ('refused', 'no-site'): (404, 'KART30070-E'),
    ('refused', 'too-many'): (503, 'KART00003-E'),
    ('refused', 'busy'): (503, 'KART00003-E'),
    ('refused', 'no-quorum'): (503, 'KART00003-E'),
    ('login', 'expired'): (401, 'KART40047-E'),
    ('login', ''): (401, 'KART30085-E'),
    ('right', ''): (403, 'KART40038-E'),
    ('method', ''): (405, 'KART40038-E'),
    ('sending', ''): (503, 'KART00003-E'),
    ('processing', ''): (503, 'KART00003-E'),
    ('analyzing', 'no-method'): (404, 'KART30013-E'),
    ('analyzing', ''): (500, 'KART40038-E'),
    ('full', ''): (503, 'KART00003-E'),
}


class Call:
    """A request together with its route, the object that its path names, and the URL prefix for
    links in the response. The prefix depends on which of two URL layouts the client uses.
    """

    def __init__(self, r):
        self.r, self.body = r, r.body or {}
        self.storage, self.resource = split_storage_path(r.path)
        self.base = f'{PATH}/v1/objects' + (f'/storages/{self.storage}' if self.storage else '')
        self.row, self.object = find_route(self.resource, r.method)


def bad_request_error(message):
    return Failure('url', message)


def refusal_error(reason, message):
    return Failure('refused', message, reason)


# ---- jobs ----

# A job that has already finished when the response is sent is not stored anywhere. Instead, its job
# number has the DONE bit set, and encodes the type and id of the created object.
DONE, DONE_SHIFT = 1 << 40, 32  # Job numbers from the daemon are always below DONE.
DONE_NOTHING, DONE_REMOTE, DONE_PAIR = 0, 1, 2
JOB_KINDS = (
    ('VolumeCreate', 'POST', 'ldevs'),
    ('VolumeDelete', 'DELETE', 'ldevs'),
    ('Volume', 'PATCH', 'ldevs'),
    ('SiteRemove', 'DELETE', 'remote-storages'),
    # The first element of each entry is matched as a prefix of the daemon's job kind.
    ('Pair', 'POST', 'ldevs'),
    ('', 'POST', 'resource-groups'),
)
JOB_STATES = {
    'queued': ('Initializing', 'Queued'),
    'running': ('Running', 'Started'),
    'succeeded': ('Completed', 'Succeeded'),
    'failed': ('Completed', 'Failed'),
}


def make_finished_job(what, about=0):
    return {'job': DONE | what << DONE_SHIFT | about}


def format_error_detail(source, message):
    return {'errorSource': source, 'message': message, 'cause': message, 'solution': ''}


def format_job(c, job, link=None):
    method, resource = next(
        (m, r) for kind, m, r in JOB_KINDS if get_str(job, 'kind').startswith(kind)
    )
    status, state = JOB_STATES.get(get_str(job, 'state'), ('Completed', 'Unknown'))
    link = link or f'{c.base}/{resource}/{get_int(job, "id")}'
    ended = format_timestamp(job.get('ended_wall_us'))
    formatted = {
        'jobId': job['number'],
        'self': f'{c.base}/jobs/{job["number"]}',
        'userId': get_str(job, 'user'),
        'status': status,
        'state': state,
        'createdTime': format_timestamp(job.get('started_wall_us')),
        'updatedTime': ended or format_timestamp(now_us()),
        **({'completedTime': ended} if ended else {}),
        'request': {'requestUrl': link, 'requestMethod': method, 'requestBody': ''},
        'affectedResources': [link],
    }
    if state == 'Failed':
        formatted['error'] = {
            **format_error_detail(link, get_str(job, 'message')),
            'messageId': 'KART40038-E',
            'errorCode': {'SSB1': '', 'SSB2': ''},
        }
    return formatted


def find_created_resource_link(c, job):
    """Returns the link to the resource that a finished job has created, or None if it no longer
    exists.
    """
    what, about = (job ^ DONE) >> DONE_SHIFT, job % (1 << DONE_SHIFT)
    if what == DONE_PAIR:
        return next(
            (
                f'{c.base}/remote-mirror-copypairs/{p["remoteMirrorCopyPairId"]}'
                for p in list_copy_pairs(c)
                if p['ldevId'] == about
            ),
            None,
        )
    if what == DONE_REMOTE:
        return next(
            (
                f'{c.base}/remote-storages/{site_storage_id(s)}'
                for s in c.r.query_daemon('SiteList')['sites']
                if s['id'] == about
            ),
            None,
        )
    return None


def synthesize_job(c, job):
    """Builds a minimal job record for a job about which nothing is known except whether it has
    finished."""
    finished = bool(job & DONE)
    return {
        'number': job,
        'user': c.r.user,
        'state': 'succeeded' if finished else 'running',
        'started_wall_us': now_us(),
        'ended_wall_us': now_us() if finished else 0,
    }


def parse_wait_headers(c):
    """Returns how many seconds the client wants to wait for the job to finish, according to its
    headers. A client that asks to wait repeats its command if it receives an unfinished job.
    """
    if not c.r.headers.get('response-job-status', '').startswith('Completed'):
        return 0
    wait = c.r.headers.get('response-max-wait', '')
    return min(int(wait), 1800) if re.fullmatch('[0-9]+', wait) else 30


def wait_and_format_job(c, job, given=False):
    """Waits for a job as long as the client has asked, and returns its description. If `given` is
    true, this request started the job. A failure to query the job is then not reported, because the
    client would repeat the command.
    """
    try:
        found = (
            synthesize_job(c, job) if job & DONE else c.r.wait_for_job(job, parse_wait_headers(c))
        )
    except Failure:
        if not given:
            raise
        found = synthesize_job(c, job)
    if get_str(found, 'kind').startswith('Pair'):
        job = make_finished_job(DONE_PAIR, found['id'])['job']
    return format_job(c, found, find_created_resource_link(c, job) if job & DONE else None)


def get_job(c):
    if not re.fullmatch('[0-9]{1,18}', c.object):
        raise refusal_error('no-job', f'there is no job {c.object}')
    return wait_and_format_job(c, int(c.object))


def get_jobs(c):
    return {
        'data': [
            format_job(c, job)
            for job in c.r.query_daemon('JobList', limit=get_query_int(c, 'count', 100))['jobs']
        ]
    }


def ignore_lock_request(c):
    """Accepts a lock or unlock request without doing anything. The cluster executes commands one at
    a time, so no lock is needed.
    """
    return make_finished_job(DONE_NOTHING)


def get_empty_list(c):
    """Returns an empty list of NVM subsystems. Clients request that list to check that a volume is
    unused before they delete it.
    """
    return {'data': []}


def get_query_int(c, name, default):
    return int(c.r.query[name]) if re.fullmatch('[0-9]{1,18}', c.r.query.get(name, '')) else default


# ---- this cluster as the local storage system, and other sites as remote storages ----


def derive_storage_id(cluster):
    """Returns the default storage id of a cluster, which is the same on all nodes and at both
    sites.
    """
    return f'836000{fnv1a_hash(cluster) % 10 ** 6:06}'


def local_storage_id(r):
    return r.gateway['storage'] or derive_storage_id(
        r.query_daemon('GetStatus')['status']['cluster']
    )


def site_storage_id(site):
    return get_str(decode_notes(site), 'storageDeviceId') or derive_storage_id(
        get_str(site, 'name')
    )


def format_storage(storage):
    return {
        'storageDeviceId': storage,
        'model': MODELS.get(storage[:6], 'VSP G800'),
        'serialNumber': int(storage[6:] or 0),
    }


def get_api_version(c):
    return {'productName': 'Configuration Manager REST API', 'apiVersion': '1.10.0'}


def get_storage(c):
    return format_storage(local_storage_id(c.r))


def get_storages(c):
    return {'data': [get_storage(c)]}


def make_endpoint(storage, address, port):
    """Describes where clients reach a storage system. The values that a client supplies for a site
    are stored in the site's notes under the same keys.
    """
    return {'storageDeviceId': storage, 'restServerIp': address, 'restServerPort': port}


def local_endpoint(c, sites):
    return make_endpoint(local_storage_id(c.r), get_str(sites, 'address'), c.r.gateway['port'])


def site_endpoint(site):
    notes = decode_notes(site)
    return {
        k: notes.get(k, v)
        for k, v in make_endpoint(site_storage_id(site), get_str(site, 'address'), PORT).items()
    }


def format_endpoint(where, kind):
    return {**format_storage(where['storageDeviceId']), **where, 'dkcType': kind}


def find_site(c, storage):
    for site in c.r.query_daemon('SiteList')['sites']:
        if site_storage_id(site) == storage:
            return site
    raise refusal_error('no-site', f'storage {storage} is not registered')


def get_remote_storages(c):
    sites = c.r.query_daemon('SiteList')
    return {
        'data': [
            format_endpoint(local_endpoint(c, sites), 'Local'),
            *(format_endpoint(site_endpoint(s), 'Remote') for s in sites['sites']),
        ]
    }


def get_remote_storage(c):
    return format_endpoint(site_endpoint(find_site(c, c.object)), 'Remote')


def remove_site(r, uuid):
    """Removes the site with this UUID, if it still exists."""
    for site in r.query_daemon('SiteList')['sites']:
        if site['uuid'] == uuid:
            return r.send_command('SiteRemove', site=str(site['id']))
    return {}


def delete_remote_storage(c):
    """Unregisters a remote storage system. If the client asks for deletion at both sites, the
    remote site is handled first. If that step fails, the local entry still exists and the client
    can repeat the request."""
    site = find_site(c, c.object)
    if c.body.get('isMutualDeletion') is True:
        remote.call_remote_site(c.r, site_endpoint(site), 'SiteRemove', uuid=site['uuid'])
    return remove_site(c.r, site['uuid'])


def register_remote_storage(c):
    """Starts site pairing at this site and completes it at the remote site. If the remote step
    fails, the local step is undone.
    """
    storage, address, port = (
        get_str(c.body, 'storageDeviceId'),
        get_str(c.body, 'restServerIp'),
        get_int(c.body, 'restServerPort'),
    )
    if not address or not re.fullmatch('[0-9]{12}', storage) or not 0 <= port < 65536:
        raise bad_request_error(
            '"storageDeviceId" must have 12 digits, "restServerIp" must be an address or a host '
            'name, and "restServerPort" must be a port number'
        )
    sites, where = c.r.query_daemon('SiteList'), make_endpoint(storage, address, port or PORT)
    if any(site_storage_id(s) == storage for s in sites['sites']):
        raise refusal_error('exists', f'storage {storage} is already registered')
    pairing = c.r.send_command('SiteStart', notes=encode_notes(where))
    try:
        remote.call_remote_site(
            c.r,
            where,
            'SiteComplete',
            key=pairing['key'],
            notes=encode_notes(local_endpoint(c, sites)),
        )
    except Failure:
        c.r.send_command('SiteRemove', site=str(pairing['id']))
        raise
    return make_finished_job(DONE_REMOTE, pairing['id'])


def serve_remote_site_call(c):
    """Executes a call that another site's API server makes on behalf of this user. Only calls that
    are part of a two-site operation, such as pairing, are allowed."""
    method, given, own = (
        get_str(c.body, 'method'),
        c.body.get('parameters') or {},
        local_storage_id(c.r),
    )
    try:
        if get_str(c.body, 'storage') != own:
            raise refusal_error(
                'no-site', f'this is storage {own}, not {get_str(c.body, "storage")}'
            )
        if method == 'SiteRemove':
            return {'reply': remove_site(c.r, get_str(given, 'uuid'))}
        if method not in ('SiteComplete', 'PairComplete'):
            raise bad_request_error('the other API server sent an unknown command')
        return {'reply': c.r.run_job(method, 30, **given)}
    except Failure as f:
        return {'reason': f.reason, 'message': f.message}


# ---- volumes ----


def format_ldev(volume):
    """Describes a volume as a logical device (LDEV). Clients pair only LDEVs that have a port, so
    one port is reported. That port represents the volume's block device."""
    size = get_int(volume, 'bytes')
    return {
        'ldevId': volume['id'],
        'clprId': 0,
        'emulationType': 'OPEN-V-CVS',
        'byteFormatCapacity': f'{size / GIB:.2f} G',
        'blockCapacity': size // BLOCK,
        'numOfPorts': 1,
        'ports': [],
        'attributes': ['CVS', 'HDP', *(['HORC'] if volume.get('pair') else [])],
        'label': get_str(decode_notes(volume), 'name') or get_str(volume, 'name'),
        'status': 'BLK' if volume.get('status') == 'Error' else 'NML',
        'poolId': 0,
        'resourceGroupId': 0,
        'isFullAllocationEnabled': not volume.get('thin'),
    }


def get_ldevs(c):
    reply, first = c.r.query_daemon('VolumeList'), get_query_int(c, 'headLdevId', 0)
    if c.r.query.get('ldevOption') == 'undefined':  # the client asks for an unused id
        return {
            'data': [
                {
                    'ldevId': max(first, get_int(reply, 'next_id')),
                    'emulationType': 'NOT DEFINED',
                    'resourceGroupId': 0,
                }
            ]
        }
    volumes = sorted(
        (v for v in reply['volumes'] if v['id'] >= first and not v.get('deleted_wall_us')),
        key=lambda v: v['id'],
    )
    return {'data': [format_ldev(v) for v in volumes[: get_query_int(c, 'count', 100)]]}


def find_ldev(c):
    volume = c.r.get_volume(c.object)
    if volume.get('deleted_wall_us'):
        raise refusal_error('no-volume', f'there is no LDEV {c.object}')
    return volume


def get_ldev(c):
    return format_ldev(find_ldev(c))


def parse_capacity(given, size, blocks):
    """Reads a size that is given as a string or as a block count. At least one known client sends
    the count as a float, such as 2097152.0."""
    n = given.get(blocks) if isinstance(given, dict) else 0
    value = parse_size(get_str(given, size)) or (
        int(n) * BLOCK if type(n) in (int, float) and 1 <= n < 2**54 else 0
    )
    if not value:
        raise bad_request_error(f'"{size}" must be a size such as "10G", or "{blocks}" a number')
    return value


def create_ldev(c):
    """Creates a volume. Its name is generated, because Holdfast requires one and clients identify
    logical devices (LDEVs) only by number.
    """
    size, label, pool = (
        parse_capacity(c.body, 'byteFormatCapacity', 'blockCapacity'),
        get_str(c.body, 'label'),
        c.body.get('poolId'),
    )
    if (
        type(c.body.get('ldevId', 0)) is not int
        or isinstance(pool, str)
        or get_int(c.body, 'poolId')
    ):
        raise bad_request_error('"ldevId" must be a number, "poolId" 0')
    chosen = {'id': c.body['ldevId']} if 'ldevId' in c.body else {}
    named = {'notes': encode_notes({'name': label})} if label else {}
    return c.r.send_command(
        'VolumeCreate',
        name=make_valid_name(label or 'ldev', new_name_salt()),
        bytes=size,
        **chosen,
        **named,
    )


def relabel_ldev(c):
    if not isinstance(c.body.get('label'), str):
        raise bad_request_error('only "label" can be changed')
    return c.r.send_command(
        'VolumeModify',
        volume=c.object,
        notes=encode_notes({**decode_notes(find_ldev(c)), 'name': c.body['label']}),
    )


def delete_ldev(c):
    find_ldev(c)
    return c.r.send_command('VolumeDelete', volume=c.object)


def expand_ldev(c):
    more = parse_capacity(
        c.body.get('parameters'), 'additionalByteFormatCapacity', 'additionalBlockCapacity'
    )
    return c.r.send_command(
        'VolumeModify', volume=c.object, bytes=get_int(find_ldev(c), 'bytes') + more
    )


def format_pool(c):
    reply = c.r.query_daemon('VolumeList')
    total, unused = get_int(reply, 'pool_bytes'), get_int(reply, 'pool_free_bytes')
    return {
        'poolId': 0,
        'poolName': 'holdfast',
        'poolStatus': 'POLN',
        'poolType': 'HDP',
        'totalPoolCapacity': total // MIB,
        'availableVolumeCapacity': unused // MIB,
        'usedCapacityRate': (total - unused) * 100 // total if total else 0,
    }


def get_pool(c):
    if c.object != '0':
        raise refusal_error('no-object', f'there is no pool {c.object}')
    return format_pool(c)


def get_pools(c):
    return {'data': [format_pool(c)]}


# ---- copy pairs and copy groups, whose names the client chooses ----

# Maps Holdfast's state of a volume pair to the Hitachi status codes of its primary and secondary
# volume.
PAIR_STATES = {
    'syncing': ('COPY', 'COPY'),
    'active': ('PAIR', 'PAIR'),
    'idle': ('PSUS', 'SSUS'),
    'paused': ('PSUS', 'SSUS'),
    'disconnected': ('PSUE', 'PSUE'),
    'slow': ('PSUE', 'PSUE'),
    'full': ('PSUE', 'PSUE'),
    'switching': ('PSUS', 'SSUS'),
    'taken-over': ('PSUS', 'SSWS'),
    'split': ('PSUE', 'SSWS'),
    'broken': ('PSUE', 'PSUE'),
}
# Fields that are removed from responses, because some clients fail on unknown JSON members.
INTERNAL_FIELDS = ('ldevId', 'source', 'localDeviceGroupName', 'remoteDeviceGroupName')


def format_copy_pair(volume, here, there):
    """Describes a replicated volume as a copy pair, using the names that the client has stored with
    the pair. A pair that was created by other means is named after its volume.
    """
    pair, name = volume['pair'], volume['name']
    source, sync, own, other = (
        bool(pair.get('source')),
        get_str(pair, 'mode') == 'Sync',
        volume['id'],
        get_int(pair, 'remote_id'),
    )
    # `first` tells whether the local volume is the primary. After a takeover, the volume in use is
    # still reported as the secondary until replication is reversed.
    first = source != (get_str(pair, 'state') == 'taken-over')
    primary, secondary = PAIR_STATES.get(get_str(pair, 'state'), ('SMPL', 'SMPL'))
    formatted = {
        'ldevId': own,
        'source': source,
        'replicationType': 'TC' if sync else 'UR',
        'pvolLdevId': own if first else other,
        'svolLdevId': other if first else own,
        'pvolStatus': primary,
        'svolStatus': secondary,
        'pvolStorageDeviceId': here if first else there,
        'svolStorageDeviceId': there if first else here,
        'fenceLevel': 'DATA'
        if get_str(pair, 'on_disconnect') == 'wait'
        else 'NEVER'
        if sync
        else 'ASYNC',
        'copyProgressRate': get_int(pair, 'percent'),
        'copyGroupName': name,
        'copyPairName': name,
        'localDeviceGroupName': name,
        'remoteDeviceGroupName': name,
    }
    formatted.update((k, v) for k, v in decode_notes(pair).items() if k in formatted)
    names = (
        formatted[k]
        for k in ('copyGroupName', 'localDeviceGroupName', 'remoteDeviceGroupName', 'copyPairName')
    )
    return {**formatted, 'remoteMirrorCopyPairId': ','.join((there, *names))}


def list_copy_pairs(c):
    storages = {s['id']: site_storage_id(s) for s in c.r.query_daemon('SiteList')['sites']}
    here = local_storage_id(c.r)
    return [
        format_copy_pair(v, here, storages[v['pair']['site_id']])
        for v in c.r.query_daemon('VolumeList')['volumes']
        # Skip volumes whose pairing key has not been used by the other site yet.
        if v.get('pair') and v['pair'].get('site_id') in storages
    ]


def strip_internal_fields(pairs):
    return [{k: v for k, v in pair.items() if k not in INTERNAL_FIELDS} for pair in pairs]


def get_copy_pairs(c):
    return {'data': strip_internal_fields(list_copy_pairs(c))}


def find_copy_pairs(c):
    """Returns the pair that the path names, or the pairs of the named group. Only the group and
    pair names are compared, because clients fill unknown parts of the id with placeholders.
    """
    parts, one = [*c.object.split(','), '', '', '', ''], '/remote-mirror-copypairs/' in c.r.path
    found = [
        p
        for p in list_copy_pairs(c)
        if p['copyGroupName'] == parts[1] and (not one or p['copyPairName'] == parts[4])
    ]
    if not found:
        raise refusal_error(
            'no-object', f'there is no copy {"pair" if one else "group"} {c.object}'
        )
    return found


def get_copy_pair(c):
    return strip_internal_fields(find_copy_pairs(c))[0]


def format_copy_group(pair):
    whole = pair['remoteMirrorCopyPairId']
    return {
        'remoteMirrorCopyGroupId': whole.rpartition(',')[0],
        'copyGroupName': pair['copyGroupName'],
        'localDeviceGroupName': pair['localDeviceGroupName'],
        'remoteDeviceGroupName': pair['remoteDeviceGroupName'],
        'remoteStorageDeviceId': whole.partition(',')[0],
        'muNumber': 0,
    }


def get_copy_group(c):
    pairs = find_copy_pairs(c)
    return {**format_copy_group(pairs[0]), 'copyPairs': strip_internal_fields(pairs)}


def get_copy_groups(c):
    return {
        'data': list(
            {p['copyGroupName']: format_copy_group(p) for p in list_copy_pairs(c)}.values()
        )
    }


def send_command_to_pairs(c, method, **value):
    """Sends a command for one pair, or for each pair of a group, and returns the last reply."""
    return [
        c.r.send_command(method, volume=str(pair['ldevId']), **value) for pair in find_copy_pairs(c)
    ][-1]


def delete_pair(c):
    return send_command_to_pairs(c, 'PairRemove')


def make_local_site_source(c, accept):
    """Makes this site the replication source of the requested pairs. Pairs whose source is already
    here are skipped, because clients repeat a command after a timeout, and a second switchover
    would hand the volume back.
    """
    pairs = find_copy_pairs(c)
    reply = make_finished_job(DONE_PAIR, pairs[0]['ldevId'])
    for pair in pairs:
        if not pair['source']:
            reply = c.r.send_command(
                'PairSwitch', volume=str(pair['ldevId']), accept_data_loss=accept
            )
    return reply


def split_pair(c):
    """Pauses replication. If the client requests the mode SSWS (secondary volume writable), this
    site takes the volume over instead, even without the other site.
    """
    if get_str(c.body.get('parameters'), 'svolOperationMode') == 'SSWS':
        return make_local_site_source(c, True)
    return send_command_to_pairs(c, 'PairModify', paused=True)


def resync_pair(c):
    return send_command_to_pairs(c, 'PairModify', paused=False)


def take_over_pair(c):
    return make_local_site_source(c, get_str(c.body.get('parameters'), 'mode') == 'forceSplit')


def create_copy_pair(c):
    """Starts pairing here and completes it at the remote site, whose volume is overwritten. After a
    failure neither volume is paired.
    """
    group, name, kind = (
        get_str(c.body, 'copyGroupName'),
        get_str(c.body, 'copyPairName'),
        get_str(c.body, 'replicationType'),
    )
    if (
        type(c.body.get('pvolLdevId')) is not int
        or type(c.body.get('svolLdevId')) is not int
        or kind not in ('TC', 'UR')
        or not group
        or not name
        or re.search('[,/]', group + name)
    ):
        raise bad_request_error(
            'the request must contain "pvolLdevId", "svolLdevId", "replicationType" (TC or UR), '
            '"copyGroupName" and "copyPairName" (without \',\' and \'/\')'
        )
    local, other = (
        get_str(c.body, 'localDeviceGroupName') or group,
        get_str(c.body, 'remoteDeviceGroupName') or group,
    )

    def names(first, second):  # Each site lists its own device group before that of the other site.
        return encode_notes(
            {
                'copyGroupName': group,
                'copyPairName': name,
                'localDeviceGroupName': first,
                'remoteDeviceGroupName': second,
            }
        )

    where, own = site_endpoint(find_site(c, get_str(c.body, 'remoteStorageDeviceId'))), str(
        c.body['pvolLdevId']
    )
    key = c.r.send_command(
        'PairStart', volume=own, mode='Sync' if kind == 'TC' else 'Async', notes=names(local, other)
    )['key']
    try:
        remote.call_remote_site(
            c.r,
            where,
            'PairComplete',
            volume=str(c.body['svolLdevId']),
            overwrite=True,
            notes=names(other, local),
            key=key,
        )
    except Failure:
        c.r.send_command('PairRemove', volume=own)
        raise
    if c.body.get('fenceLevel') == 'DATA':
        c.r.send_command('PairModify', volume=own, on_disconnect='wait')
    return make_finished_job(DONE_PAIR, c.body['pvolLdevId'])


# ---- routing ----

GROUP, PAIR = '/remote-mirror-copygroups/*', '/remote-mirror-copypairs/*'
# Each route has the HTTP methods, the path below "objects" (without the storage id), the required
# permission and the handler. Routes that require the permission "operate" are commands and respond
# with a job.
ROUTES = [
    ('GET', '/configuration/version', 'none', get_api_version),
    ('GET', '/storages', 'none', get_storages),
    ('GET', '/storage', 'read', get_storage),
    ('POST', '/holdfast/proof', 'none', remote.serve_certificate_proof),
    ('POST', '/holdfast', 'operate', serve_remote_site_call),
    ('GET', '/sessions', 'read', sessions.get_sessions),
    ('POST', '/sessions', 'read', sessions.create_session),
    ('GET', '/sessions/*', 'read', sessions.get_session),
    ('DELETE', '/sessions/*', 'read', sessions.delete_session),
    ('GET', '/jobs', 'read', get_jobs),
    ('GET', '/jobs/*', 'read', get_job),
    ('POST PUT', '/resource-group-service/actions/lock/invoke', 'operate', ignore_lock_request),
    ('POST PUT', '/resource-group-service/actions/unlock/invoke', 'operate', ignore_lock_request),
    ('GET', '/pools', 'read', get_pools),
    ('GET', '/pools/*', 'read', get_pool),
    ('GET', '/nvm-subsystems', 'read', get_empty_list),
    ('GET', '/ldevs', 'read', get_ldevs),
    ('POST', '/ldevs', 'operate', create_ldev),
    ('GET', '/ldevs/*', 'read', get_ldev),
    ('PATCH PUT', '/ldevs/*', 'operate', relabel_ldev),
    ('DELETE', '/ldevs/*', 'operate', delete_ldev),
    ('POST PUT', '/ldevs/*/actions/expand/invoke', 'operate', expand_ldev),
    ('GET', '/remote-storages', 'read', get_remote_storages),
    ('POST', '/remote-storages', 'operate', register_remote_storage),
    ('GET', '/remote-storages/*', 'read', get_remote_storage),
    ('DELETE', '/remote-storages/*', 'operate', delete_remote_storage),
    ('GET', '/remote-replications', 'read', get_copy_pairs),
    ('GET', '/remote-mirror-copygroups', 'read', get_copy_groups),
    ('GET', GROUP, 'read', get_copy_group),
    ('DELETE', GROUP, 'operate', delete_pair),
    ('GET', '/remote-mirror-copypairs', 'read', get_copy_pairs),
    ('POST', '/remote-mirror-copypairs', 'operate', create_copy_pair),
    ('GET', PAIR, 'read', get_copy_pair),
    ('DELETE', PAIR, 'operate', delete_pair),
    *(
        ('POST PUT', f'{path}/actions/{action}/invoke', 'operate', function)
        for path in (PAIR, GROUP)
        for action, function in (
            ('split', split_pair),
            ('resync', resync_pair),
            ('takeover', take_over_pair),
        )
    ),
]


def split_storage_path(path):
    """Returns the storage id and the resource path, for any of these layouts: .../objects/ldevs,
    .../objects/storages/ID/ldevs and /v1/ID/services/...
    """
    rest = path[len(PATH) :]
    found = re.match('/v1/objects(?:/storages/([^/]+))?(/.*|$)', rest) or re.match(
        '/v1/([^/]*)/services(/.*)', rest
    )
    if not found:
        return '', rest
    return found[1] or '', '/storage' if found[1] and found[2] in ('', '/') else found[2]


def find_route(resource, method=None):
    """Returns the matching route and the object name in the path, or (None, '')."""
    for route in ROUTES:
        found = re.fullmatch(re.escape(route[1]).replace(r'\*', '([^/]+)'), resource)
        if found and (not method or method in route[0].split()):
            return route, found[1] if '*' in route[1] else ''
    return None, ''


def get_auth_requirements(r):
    """Returns the permission that the request requires. If the request has a valid session token,
    also returns that session's credentials, which replace the password.
    """
    route, _ = find_route(split_storage_path(r.path)[1], r.method)
    session = sessions.touch_session(r.session) if r.session else None
    return {
        'right': route[2] if route else 'read',
        'challenge': f'{"Session" if r.session else "Basic"} realm="Block storage"',
        **({'login': session.login, 'user': session.user} if session else {}),
    }


def dispatch_route(c):
    if not c.row and find_route(c.resource)[0]:
        raise Failure('method', f'this path does not support {c.r.method}')
    if not c.row or len(c.object) > 255 or not c.object.isprintable():
        raise refusal_error('no-object', f'there is no path "{c.r.path}"')
    # The storage id "instance" stands for whichever storage system receives the request.
    if c.storage not in ('', 'instance') and c.storage != local_storage_id(c.r):
        raise refusal_error(
            'no-site',
            f'storage {c.storage} is not served here. The local ID is {local_storage_id(c.r)}',
        )
    return c.row[3](c)


def handle_request(r):
    c, failure, status = Call(r), Failure(**r.failure) if r.failure else None, 200
    is_command = bool(c.row) and c.row[2] == 'operate'
    try:
        if failure:
            raise failure
        response = dispatch_route(c)
        if is_command and c.row[3] is not serve_remote_site_call:
            response, status = wait_and_format_job(c, get_int(response, 'job'), given=True), 202
    except Failure as f:
        failure = f
        reason = 'expired' if f.kind == 'login' and r.session else f.reason
        status, message = ERRORS.get((f.kind, reason)) or ERRORS.get(
            (f.kind, ''), (400, 'KART40038-E')
        )
        response = {
            **format_error_detail(r.path, f.message or 'the login is not valid'),
            'solutionType': 'SEE_ERROR_DETAIL',
            'messageId': message,
            'errorCode': {'SSB1': '', 'SSB2': ''},
            'detailCode': message,
        }
    return {
        'status': status,
        'type': 'application/json;charset=UTF-8',
        'reply': response,
        'log': r.path if is_command else None,
        'refused': failure and failure.message,
    }
