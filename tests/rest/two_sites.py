# SPDX-License-Identifier: GPL-3.0-or-later
"""Fakes the daemons of two sites for the tests of the volume APIs.

Each site serves the volume methods of lib/varlink/io.holdfast.Agent.varlink on its own socket,
without any disk. Jobs complete immediately or, if `slow` is set, at the third poll.
"""
import contextlib
import json
import os
import re
import socketserver
import threading
import time
import uuid

AGENT = 'io.holdfast.Agent.'
CLUSTER_KEY = {
    'clusterPairID': int,
    'clusterPairUUID': str,
    'clusterUniqueID': str,
    'mvip': str,
    'name': str,
    'password': str,
    'rpcConnectionID': int,
    'username': str,
}
VOLUME_KEY = {'mvip': str, 'volumeID': int, 'volumeName': str, 'volumePairUUID': str}


class VarlinkError(Exception):
    """An error reply of the varlink interface."""

    def __init__(self, name, **parameters):
        super().__init__(name)
        self.error, self.parameters = name, parameters


def refused(answer, message):
    return VarlinkError('Refused', outcome=answer, message=message)


def write_key(fields):
    return json.dumps(fields, sort_keys=True, separators=(',', ':')).encode().hex()


def read_key(text, wanted, other):
    try:
        fields = json.loads(bytes.fromhex(text)) if re.fullmatch('([0-9a-f]{2})+', text) else None
    except ValueError:
        fields = None
    if not isinstance(fields, dict):
        raise VarlinkError('KeyRefused', reason='damaged')
    if fields.keys() != wanted.keys() or any(type(fields[k]) is not t for k, t in wanted.items()):
        raise VarlinkError(
            'KeyRefused', reason='other' if fields.keys() == other.keys() else 'damaged'
        )
    return fields


def now():
    return int(time.time() * 1e6)


class Site:
    def __init__(self, world, name, address):
        self.world, self.name, self.address, self.uuid = (
            world,
            name,
            address,
            str(uuid.uuid5(uuid.NAMESPACE_DNS, name)),
        )
        self.volumes, self.sites, self.accounts, self.jobs, self.last, self.calls, self.slow = (
            {},
            {},
            {},
            {},
            0,
            [],
            False,
        )
        self.snapshots = {}  # by volume ID

    def number(self):
        self.last += 1
        return self.last

    def deterministic_uuid(self):
        """Returns a UUID that is the same in every run, because the recordings contain it."""
        return str(uuid.uuid5(uuid.NAMESPACE_DNS, f'{self.name} {self.number()}'))

    # ---- lookups ----
    def volume(self, name):
        for v in self.volumes.values():
            if name in (v['name'], str(v['id'])):
                return v
        raise VarlinkError('NoSuchVolume', volume=name)

    def site(self, name):
        for s in self.sites.values():
            if name in (s['name'], str(s['id'])):
                return s
        raise VarlinkError('NoSuchSite', site=name)

    def pair(self, v):
        if not v['pair']:
            raise refused('not-paired', f'volume {v["name"]} is not paired')
        return v['pair']

    def twin(self, v):
        """Returns the paired volume at the other site, or None if the pairing is not complete."""
        p = v['pair']
        return (
            self.world.at(self.site(p['site'])['address']).volumes[p['remote_id']]
            if p and p['site']
            else None
        )

    def job(self, kind, about, **more):
        n = self.number() * 32
        self.jobs[n] = {
            'number': n,
            'kind': kind,
            'object': about['name'],
            'id': about['id'],
            'user': 'root',
            'state': 'succeeded',
            'percent': 100,
            'started_wall_us': now(),
            'ended_wall_us': now(),
            'error': None,
            'message': None,
            'looks': 2 if self.slow else 0,
        }
        return {'job': n, **more}

    def shown_job(self, n):
        if n not in self.jobs:
            raise VarlinkError('NoSuchJob', job=n)
        j = dict(self.jobs[n])
        if j.pop('looks') > 0:
            self.jobs[n]['looks'] -= 1
            j.update(state='running', percent=50, ended_wall_us=None)
        return j

    # ---- methods ----
    def GetStatus(self, lists=None):
        return {
            'status': {
                'cluster': self.name,
                'version': '1.0',
                'quorate': True,
                'self': 'n1',
                'nodes': [{'name': 'n1', 'id': 0}, {'name': 'n2', 'id': 1}],
            }
        }

    def VolumeList(self, volume=None):
        return {
            'volumes': [self.volume(volume)] if volume else list(self.volumes.values()),
            'next_id': self.last + 1,
            'pool_bytes': 1 << 40,
            'pool_free_bytes': 1 << 39,
        }

    def VolumeCreate(self, name, bytes, servers=None, thin=False, notes='', id=None):
        if any(v['name'] == name for v in self.volumes.values()):
            raise refused('exists', f'volume {name} already exists')
        if id is not None and not self.last < id <= 65279:
            raise refused(
                'bad-value',
                f'a new volume cannot have this number: the next one is {self.last + 1}',
            )
        self.last = (id or self.last + 1) - 1
        n = self.number()
        self.volumes[n] = {
            'name': name,
            'id': n,
            'status': 'Normal',
            'message': None,
            'bytes': bytes,
            'device': f'/dev/holdfast/volume/{name}',
            'current': 'n1',
            'group': name,
            'replicas': [{'node': s, 'state': 'in-sync'} for s in ('n1', 'n2')],
            'thin': thin,
            'snapshots': [],
            'created_wall_us': now(),
            'deleted_wall_us': None,
            'purged_wall_us': None,
            'target': False,
            'pair': None,
            'notes': notes,
        }
        return self.job('VolumeCreate', self.volumes[n], id=n)

    def VolumeModify(self, volume, bytes=None, target=None, notes=None):
        v = self.volume(volume)
        if bytes is not None and bytes < v['bytes']:
            raise refused('too-small', f'volume {v["name"]} cannot shrink')
        if target is not None and v['pair']:
            raise refused('paired', f'volume {v["name"]} is paired')
        v.update(
            {
                k: x
                for k, x in (('bytes', bytes), ('target', target), ('notes', notes))
                if x is not None
            }
        )
        return self.job('VolumeModify', v)

    def VolumeSnapshot(self, volume, name=None, delete=False):
        v = self.volume(volume)
        self.snapshots[v['id']] = [
            s for s in self.snapshots.get(v['id'], []) if s['name'] != name
        ] + ([] if delete else [{'name': name, 'created_wall_us': now()}])
        return self.job('VolumeSnapshot', v)

    def VolumeSnapshots(self, volume=None, own=False):
        """Returns the snapshots. They appear in no other reply, because the fake daemon acts as a
        node without a replica.
        """
        return {
            'missing': [],
            'snapshots': [
                {
                    **s,
                    'volume': v['name'],
                    'id': v['id'],
                    'bytes': v['bytes'],
                    'nodes': ['n1', 'n2'],
                }
                for v in ([self.volume(volume)] if volume else self.volumes.values())
                for s in self.snapshots.get(v['id'], [])
            ],
        }

    def VolumeDelete(self, volume, purge=False):
        v = self.volume(volume)
        if v['pair']:
            raise refused('paired', f'volume {v["name"]} is paired with a volume at another site')
        if purge:
            del self.volumes[v['id']]
        v.update(deleted_wall_us=now(), purged_wall_us=now() + 8 * 3600 * 10**6, status='Suspend')
        return self.job('VolumeDelete', v)

    def VolumeRestore(self, volume):
        v = self.volume(volume)
        v.update(deleted_wall_us=None, purged_wall_us=None, status='Normal')
        return self.job('VolumeRestore', v)

    def SiteStart(self, notes=''):
        if len(self.sites) == 4:
            raise VarlinkError('TooMany', limit=4)
        n = self.number()
        key = write_key(
            {
                'clusterPairID': n,
                'clusterPairUUID': self.deterministic_uuid(),
                'clusterUniqueID': self.uuid[:4],
                'mvip': self.address,
                'name': self.name,
                'password': 'p' * 16,
                'rpcConnectionID': n,
                'username': '__SF_pair_' + 'u' * 16,
            }
        )
        self.sites[n] = {
            'id': n,
            'name': f'waiting-{n}',
            'uuid': read_key(key, CLUSTER_KEY, VOLUME_KEY)['clusterPairUUID'],
            'cluster_uuid': '',
            'address': '',
            'version': '',
            'state': 'waiting',
            'latency_us': None,
            'volumes': 0,
            'message': None,
            'notes': notes,
        }
        return {'key': key, 'id': n}

    def SiteComplete(self, key, notes=''):
        k = read_key(key, CLUSTER_KEY, VOLUME_KEY)
        other = self.world.at(k['mvip'])
        if other is self:
            raise VarlinkError('KeyRefused', reason='local')
        theirs = other and other.sites.get(k['clusterPairID'])
        if not theirs or theirs['uuid'] != k['clusterPairUUID'] or theirs['state'] != 'waiting':
            raise VarlinkError('KeyRefused', reason='used')
        if any(s['cluster_uuid'] == other.uuid for s in self.sites.values()):
            raise refused('exists', f'this cluster is already paired with {other.name}')
        n = self.number()
        self.sites[n] = {**theirs, 'id': n, 'notes': notes}
        for s, peer in ((self.sites[n], other), (theirs, self)):
            s.update(
                name=peer.name,
                cluster_uuid=peer.uuid,
                address=peer.address,
                version='1.0',
                state='connected',
                latency_us=1200,
            )
        return self.job('SiteComplete', self.sites[n], id=n)

    def SiteList(self):
        return {
            'cluster_uuid': self.uuid,
            'address': self.address,
            'sites': list(self.sites.values()),
        }

    def SiteRemove(self, site):
        s = self.site(site)
        if any(v['pair'] and v['pair']['site_id'] == s['id'] for v in self.volumes.values()):
            raise refused('paired', f'volumes are paired with site {s["name"]}')
        return self.job('SiteRemove', self.sites.pop(s['id']))

    def PairStart(self, volume, mode='Async', notes=''):
        v = self.volume(volume)
        if v['pair'] and v['pair']['state'] != 'waiting':
            raise VarlinkError('AlreadyPaired', volume=v['name'])
        v['pair'] = {
            'uuid': self.deterministic_uuid(),
            'site': '',
            'site_id': 0,
            'remote_id': 0,
            'remote_name': '',
            'mode': mode,
            'on_disconnect': 'continue',
            'source': True,
            'state': 'waiting',
            'since_wall_us': now(),
            'paused': None,
            'percent': None,
            'message': None,
            'notes': notes,
        }
        return {
            'key': write_key(
                {
                    'mvip': self.address,
                    'volumeID': v['id'],
                    'volumeName': v['name'],
                    'volumePairUUID': v['pair']['uuid'],
                }
            )
        }

    def PairComplete(self, volume, key, overwrite=False, notes=''):
        k, v = read_key(key, VOLUME_KEY, CLUSTER_KEY), self.volume(volume)
        there = next((s for s in self.sites.values() if s['address'] == k['mvip']), None)
        theirs = there and self.world.at(k['mvip']).volumes.get(k['volumeID'])
        if not theirs or not theirs['pair'] or theirs['pair']['uuid'] != k['volumePairUUID']:
            raise VarlinkError('KeyRefused', reason='used')
        if v['pair']:
            raise VarlinkError('AlreadyPaired', volume=v['name'])
        if not overwrite:
            raise refused('data-loss', f'all data of volume {v["name"]} will be overwritten')
        here = next(
            s for s in self.world.at(k['mvip']).sites.values() if s['address'] == self.address
        )
        theirs['pair'].update(
            site=self.name,
            site_id=here['id'],
            remote_id=v['id'],
            remote_name=v['name'],
            state='active',
        )
        v['pair'] = {
            **theirs['pair'],
            'site': there['name'],
            'site_id': there['id'],
            'remote_id': theirs['id'],
            'remote_name': theirs['name'],
            'source': False,
            'notes': notes,
        }
        v['target'] = True
        return self.job('PairComplete', v)

    def PairModify(self, volume, mode=None, paused=None, on_disconnect=None):
        v = self.volume(volume)
        for p, who in ((self.pair(v), 'here'), (self.twin(v) and self.twin(v)['pair'], 'there')):
            if p:
                p.update({k: x for k, x in (('mode', mode), ('on_disconnect', on_disconnect)) if x})
                if paused is not None:
                    p.update(state='paused' if paused else 'active', paused=who if paused else None)
        return self.job('PairModify', v)

    def PairSwitch(self, volume, accept_data_loss=False):
        """Swaps source and target. If the other site is unreachable, takes over locally, provided
        that data loss is accepted.
        """
        v = self.volume(volume)
        there = self.site(self.pair(v)['site'])['state'] == 'connected'
        if not there and not accept_data_loss:
            raise refused('target-down', f'site {v["pair"]["site"]} cannot be reached')
        for end in (v, self.twin(v)) if there else (v,):
            end['pair'].update(source=end['target'], state='active' if there else 'taken-over')
            end['target'] = not end['target']
        return self.job('PairSwitch', v)

    def PairRemove(self, volume):
        v = self.volume(volume)
        self.pair(v)
        for end in filter(None, (self.twin(v), v)):
            end['pair'] = None
        return self.job('PairRemove', v)

    def JobGet(self, job, wait_us=0):
        return {'job': self.shown_job(job)}

    def JobList(self, limit=100):
        return {'jobs': [self.shown_job(n) for n in sorted(self.jobs, reverse=True)[:limit]]}

    def AccountAdd(self, name):
        if name in self.accounts.values():
            raise refused('exists', f'account {name} already exists')
        n = self.number()
        self.accounts[n] = name
        return {'id': n}

    def AccountRemove(self, id):
        if id not in self.accounts:
            raise refused('bad-target', 'there is no such account')
        del self.accounts[id]
        return {'id': id}

    def AccountList(self):
        return {'accounts': [{'id': n, 'name': name} for n, name in self.accounts.items()]}

    # ---- active site ----
    def SiteStatus(self):
        active, names = self.world.active, list(self.world.sites)
        if not active:
            return {
                'status': 'unknown',
                'valid_ms': 0,
                'message': 'etcd cannot be reached',
                'sites': [],
            }
        sites = [
            {
                'name': name,
                'id': f'cluster_{i}',
                'status': 'active' if name == active else 'passive',
                'self': name == self.name,
            }
            for i, name in enumerate(names, 1)
        ]
        return {
            'status': 'active' if self.name == active else 'passive',
            'valid_ms': 1000,
            'message': None,
            'sites': sites,
        }

    def become(self, active):
        if not self.world.active:
            raise refused('no-quorum', 'etcd cannot be reached')
        self.world.active = (
            self.name if active else next(name for name in self.world.sites if name != self.name)
        )
        return {'outcome': 'accepted', 'progress': None, 'done': True, 'failed': False}

    def SitePromote(self, wait=False, accept_data_loss=False):
        return self.become(True)

    def SiteDemote(self, wait=False):
        return self.become(False)

    def SiteSwitch(self, wait=False):
        return self.become(self.world.active != self.name)

    # ---- varlink server ----
    def answer(self, message):
        method = message['method'].removeprefix(AGENT)
        with self.world.lock:
            if method != 'GetStatus':
                self.calls.append(method)
            try:
                if not hasattr(Site, method) or not method[0].isupper():
                    return {
                        'error': 'org.varlink.service.MethodNotFound',
                        'parameters': {'method': method},
                    }
                return {'parameters': getattr(self, method)(**message.get('parameters', {}))}
            except VarlinkError as r:
                return {'error': AGENT + r.error, 'parameters': r.parameters}

    def serve(self, path):
        site = self

        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                data = b''
                while more := self.connection.recv(65536):
                    *messages, data = (data + more).split(b'\0')
                    for m in messages:
                        self.wfile.write(json.dumps(site.answer(json.loads(m))).encode() + b'\0')

        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)
        server = socketserver.ThreadingUnixStreamServer(path, Handler)
        server.daemon_threads = True
        os.chmod(path, 0o666)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return server


class FakeSites:
    """All fake sites, which find each other by address."""

    def __init__(self, **addresses):
        self.lock = threading.Lock()
        self.sites = {name: Site(self, name, address) for name, address in addresses.items()}
        self.active = next(iter(self.sites))

    def at(self, address):
        return next((s for s in self.sites.values() if s.address == address), None)


def main():
    """Serves two sites for manual tests of clients: two_sites.py SOCKET SOCKET [ADDRESS ADDRESS]"""
    import sys

    addresses = sys.argv[3:] or ['192.0.2.100', '192.0.2.200']
    world = FakeSites(local=addresses[0], remote=addresses[1])
    for site, path in zip(world.sites.values(), sys.argv[1:]):
        site.serve(path)
    threading.Event().wait()


if __name__ == '__main__':
    main()
