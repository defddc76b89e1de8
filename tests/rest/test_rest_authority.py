# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the cluster's certificate authority, with curl and OpenSSL as the judges."""
import os
import shutil
import ssl
from pathlib import Path

import pytest

import rig
from lib import sh

pytestmark = pytest.mark.root

UNTRUSTED = 60  # the exit status of curl
RENEW = 'certificate', 'renew', '--yes'


class OwnKeyFiles(rig.UsualCluster):
    """Each node has the cluster key beside its configuration, as after an installation."""

    def write_config(self, node, text=None):
        key = f'{self.dir}/{node}/key'
        super().write_config(node, self.config_text(node).replace(f'{self.dir}/key', key))
        shutil.copy(f'{self.dir}/key', key)

    def serve(self):
        self.main = {
            n: rig.ApiServer(
                self, n, rig.PORT, scheme='https', cluster_key=f'{self.dir}/{n}/key'
            ).start()
            for n in self.daemons
        }

    def renew(self):
        """Returns the file that a client trusts."""
        program = f'{rig.lib.BIN}/holdfast'
        self.run_in('server1', program, '--socket', self.socket('server1'), *RENEW)
        trusted = Path(self.dir, 'trusted.pem')
        trusted.write_text(self.cli('server2', 'certificate', 'show').stdout)
        return trusted


@pytest.fixture
def c(use_cluster):
    cluster = use_cluster(OwnKeyFiles().up())
    cluster.enter()
    cluster.serve()
    return cluster


def curl(trusted, host, *options):
    url = f'https://{host}:{rig.PORT}/healthz'
    return sh('curl', '-s', '--noproxy', '*', '--cacert', trusted, *options, url, check=False)


def wait_trusted(c, trusted, *hosts):
    for host in hosts:
        c.wait(f'a certificate for {host}', lambda h=host: curl(trusted, h).returncode == 0, 30)


def get_certificate(server):
    return ssl.get_server_certificate((server.address, server.port))


def read_memory(pid):
    with open(f'/proc/{pid}/mem', 'rb', 0) as memory:
        for line in Path(f'/proc/{pid}/maps').read_text().splitlines():
            span, permissions = line.split()[:2]
            begin, end = (int(x, 16) for x in span.split('-'))
            if permissions.startswith('rw') and end - begin < 1 << 26:
                memory.seek(begin)
                yield memory.read(end - begin)


def add_floating_ip(c, address):
    text = Path(c.dir, 'server1/conf').read_text()
    keys = f'type = "fip"; name = "ip{address[-3:]}"; address = "{address}/32"; interface = "eth0";'
    Path(c.dir, 'next').write_text(text.replace('resources = (', f'resources = ( {{ {keys} }},'))
    c.cli('server1', 'config', 'apply', f'{c.dir}/next', '--stop-groups', '--yes')


def test_one_certificate_is_enough_for_all_nodes_and_floating_ips(c):
    assert 'certificate renew' in c.cli('server1', 'certificate', 'show', check=False).stderr
    trusted = c.renew()
    assert 'PRIVATE' not in trusted.read_text()
    wait_trusted(c, trusted, '10.0.0.1', '10.0.0.2', '10.0.0.101')
    for n, server in enumerate(c.main.values(), 1):
        for host, status in (f'server{n}', 0), ('10.0.0.101', 0), (f'server{3 - n}', UNTRUSTED):
            assert curl(trusted, host, '--connect-to', f'::10.0.0.{n}:').returncode == status
        file = Path(c.dir, server.node, 'authority.secret')
        assert file.stat().st_mode & 0o077 == 0
        key = file.read_bytes().splitlines()[1]
        c.wait('the old process to exit', lambda s=server: len(c.tree(s.name)) == 2)
        for pid in c.tree(server.name):
            assert not any(key in part for part in read_memory(pid))

    # The key of the authority cannot vouch for anything outside the cluster.
    authority, leaf = f'{c.dir}/server1/authority.secret', f'{c.dir}/leaf.pem'
    for name, is_valid in (
        ('DNS:server2', True),
        ('IP:10.0.0.77', True),
        ('DNS:www.example.org', False),
        ('DNS:www.server2', False),
        ('DNS:server3', False),
        ('IP:192.0.2.1', False),
        ('IP:2001:db8::1', False),
    ):
        sh(
            *'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes'.split(),
            *('-subj', '/O=test', '-keyout', f'{leaf}.key', '-out', leaf),
            *('-CA', authority, '-CAkey', authority, '-addext', f'subjectAltName={name}'),
        )
        verdict = sh('openssl', 'verify', '-CAfile', trusted, leaf, check=False)
        assert (verdict.returncode == 0) == is_valid, name


@pytest.mark.slow
def test_certificates_follow_the_cluster(c):
    server = c.main['server1']
    trusted = c.renew()
    wait_trusted(c, trusted, '10.0.0.1')
    add_floating_ip(c, '10.0.0.102')
    wait_trusted(c, trusted, '10.0.0.102')

    # Neither a new cluster key nor a restart changes the certificate.
    before = get_certificate(server)
    sh(f'{rig.lib.BIN}/holdfast', 'keygen', '--rotate', f'{c.dir}/server1/key')
    server.stop()
    assert get_certificate(server.start()) == before

    # An address in another network needs a new authority, and spoils no other address meanwhile.
    add_floating_ip(c, '10.9.0.103')
    c.wait('the advice', lambda: 'holdfast certificate renew' in server.log())
    wait_trusted(c, trusted, '10.0.0.1')
    trusted = c.renew()
    c.wait(
        'the new certificate',
        lambda: curl(trusted, '10.9.0.103', '--connect-to', '::10.0.0.2:').returncode == 0,
    )

    # A damaged certificate is replaced, and a configured one is not.
    server.stop()
    Path(server.keys['state_directory'], 'key.pem').write_text('damaged')
    wait_trusted(c, trusted, server.start().address)
    own = {'certificate': f'{c.dir}/own.pem', 'key': f'{c.dir}/own.key'}
    rig.make_certificate(*own.values())
    with c.gateway('server1', scheme='https', cluster_key=server.keys['cluster_key'], **own) as g:
        assert get_certificate(g).split() == Path(own['certificate']).read_text().split()
        assert not os.path.exists(g.keys['state_directory'])

    # A node that is down would keep the old authority.
    c.kill_agent('server2')
    refusal = c.cli('server1', *RENEW, check=False)
    assert refusal.returncode and 'node replace server2' in refusal.stderr
    assert c.cli('server1', 'certificate', 'show').stdout == trusted.read_text()
