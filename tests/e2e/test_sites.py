# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the pairing of two sites: pairing keys, a cut inter-site link, and the removal of a site.
"""
import json
import os
import re
import signal

import pytest

from lib import BIN, Cluster, Failure, Varlink, sh

pytestmark = [pytest.mark.root, pytest.mark.slow]


def check(condition, what):
    if not condition:
        raise Failure(what)


class Osaka(Cluster):
    STEM = 'm'
    NET = 94


class Sites:
    """The cluster `here` has three nodes, and the cluster `there` has one."""

    def __enter__(self):
        self.here = Cluster(more='site = { address = "10.90.0.1"; };')
        self.there = Osaka(nodes=1, more='site = { address = "10.94.0.1"; };', groups='( )')
        for c in (self.here, self.there):
            c.up()
        self.connect()
        for c in (self.here, self.there):
            for n in c.names:
                c.wait_members(n, c.names)
        return self

    def __exit__(self, *_):
        self.here.close()
        self.there.close()

    def connect(self):
        sh(
            'ip',
            '-n',
            self.here.ns('sw'),
            'link',
            'add',
            'wan',
            'type',
            'veth',
            'peer',
            'name',
            'wan',
            'netns',
            self.there.ns('sw'),
        )
        for c, other in ((self.here, self.there), (self.there, self.here)):
            sh('ip', '-n', c.ns('sw'), 'link', 'set', 'wan', 'master', 'br0', 'up')
            for n in c.names:
                sh('ip', '-n', c.ns(n), 'route', 'add', f'10.{other.NET}.0.0/24', 'dev', 'eth0')

    def cut(self, cut=True):
        sh('ip', '-n', self.here.ns('sw'), 'link', 'set', 'wan', 'down' if cut else 'up')


def list_sites(c, node):
    return json.loads(c.cli(node, 'site', 'list', '--json').stdout)['sites']


def wait_site_state(c, node, state):
    return c.wait(
        f'{node} to see its site {state}',
        lambda: next((s for s in list_sites(c, node) if s['state'] == state), None),
    )


def check_rejected(c, node, *args, words):
    r = c.cli(node, *args, check=False)
    check(r.returncode == 1 and words in r.stderr, f'{args}: {r.returncode} {r.stderr}')


def rotate_key(c):
    """Rotates the cluster key, waits until the secrets are re-encrypted, and removes the old
    key."""

    def reload():
        for n in c.names:
            os.kill(c.agents[n].pid, signal.SIGHUP)

    def sealed(node):
        with open(f'{c.dir}/{node}/conf', encoding='utf-8') as f:
            return f.read().partition('secret = "')[2][:8]

    old_secret = sealed(c.names[0])
    sh(os.path.join(BIN, 'holdfast'), 'keygen', '--rotate', f'{c.dir}/key')
    reload()
    c.wait('secrets to be sealed again', lambda: old_secret not in map(sealed, c.names))
    with open(f'{c.dir}/key', 'r+', encoding='ascii') as f:
        keys = [line for line in f if line[0] != '#' and line.strip()]
        f.seek(0)
        f.write(keys[0])
        f.truncate()
    reload()


def expire_pairing_keys(c, node):
    """Backdates the pairing keys so that they have expired."""

    def text():
        with open(f'{c.dir}/{node}/conf', encoding='utf-8') as f:
            return f.read()

    c.wait('the key to be written down', lambda: 'key_expires' in text())

    def apply():
        """Applies the backdated keys. Returns False if another configuration change interferes; the
        next attempt then edits the new text.
        """
        managed = text().partition('managed = {')
        aged, base = (
            managed[1] + re.sub('key_expires = "20..', 'key_expires = "2020', managed[2]),
            c.status(node)['config_hash'],
        )
        for n in c.names:
            with Varlink(c.socket(n)) as agent:
                agent.call('ConfigPut', id='aged', offset=0, text=aged)
                prepared = agent.call('ConfigPrepare', id='aged', base=base)
            if 'error' in prepared:
                return False
        with Varlink(c.socket(node)) as agent:
            return 'error' not in agent.call('ConfigCommit', hash=prepared['parameters']['hash'])

    c.wait('the key to be aged', apply)
    c.wait('all to have it', lambda: all(c.status(n)['config_pending'] is None for n in c.names))


def test_pair_sites():
    with Sites() as s:
        key = s.here.cli('n2', 'site', 'pair').stdout.strip()
        expire_pairing_keys(s.here, 'n2')
        check_rejected(
            s.there, 'm1', 'site', 'pair', s.there.key(key), words='it is older than 24 hours'
        )
        key = s.here.cli('n2', 'site', 'pair').stdout.strip()
        wait_site_state(s.here, 'n3', 'waiting')
        check_rejected(
            s.here, 'n1', 'site', 'pair', s.here.key(key), words='it was created by this cluster'
        )
        check_rejected(
            s.there,
            'm1',
            'site',
            'pair',
            s.there.key(key[:-7] + ('1' if key[-7] == '0' else '0') + key[-6:]),
            words='it is damaged',
        )
        check(
            'paired with e2e' in s.there.cli('m1', 'site', 'pair', s.there.key(key)).stdout,
            'not paired',
        )
        for n in s.here.names:
            site = wait_site_state(s.here, n, 'connected')
            check(site['name'] == 'e2e' and site['address'] == '10.94.0.1', site)
        check_rejected(s.there, 'm1', 'site', 'pair', s.there.key(key), words='been used')
        unused = s.here.cli('n1', 'site', 'pair').stdout.strip()
        check_rejected(
            s.there, 'm1', 'site', 'pair', s.there.key(unused), words='is already paired with e2e'
        )

        rotate_key(s.here)
        s.cut()
        wait_site_state(s.here, 'n1', 'disconnected')
        wait_site_state(s.there, 'm1', 'disconnected')
        s.cut(False)
        wait_site_state(s.here, 'n1', 'connected')
        s.there.kill_agent('m1')
        s.there.start('m1')
        s.there.wait_members('m1', ['m1'])
        wait_site_state(s.there, 'm1', 'connected')

        s.there.cli('m1', 'site', 'remove', 'e2e', '--yes')
        check(not list_sites(s.there, 'm1'), 'it is still there')
        site = wait_site_state(s.here, 'n3', 'misconfigured')
        check('the other site has removed the pairing' in site['message'], site)
        for site in list_sites(s.here, 'n1'):
            s.here.cli('n1', 'site', 'remove', site['name'], '--yes')
        s.here.wait('n2 to forget the site', lambda: not list_sites(s.here, 'n2'))
