# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests fence_holdfast_proxmox against an imitation of the Proxmox VE API (X28)."""
import pytest

from proxmox_emulator import SECRET, TOKEN_ID, UUID, Cluster, Host
from redfish_emulator import Certificate
from test_fence_agents import EXPIRING, agent, expect


@pytest.fixture
def certificate(tmp_path):
    return Certificate(tmp_path, 'IP:127.0.0.1,IP:127.0.0.2')


@pytest.fixture
def cluster():
    return Cluster()


@pytest.fixture
def host(cluster, certificate):
    server = Host(cluster, certificate)
    yield server
    server.stop()


@pytest.fixture
def fence(host, certificate):
    def run(action, **more):
        params = dict(ip='127.0.0.1', ipport=host.port, username=TOKEN_ID, password=SECRET)
        params |= dict(plug=101, ssl_ca_file=certificate.path) | more
        result = agent('proxmox', action=action, **{k: v for k, v in params.items() if v})
        assert SECRET not in result.out + result.err
        return result

    return run


def test_actions(cluster, fence):
    expect(fence('status'), 0, 'Status: ON')
    expect(fence('identify'), 0, f'uuid={UUID}')
    expect(fence('off'), 0, 'Powered OFF')
    expect(fence('status'), 2, 'Status: OFF')
    expect(fence('on'), 0, 'Powered ON')
    expect(fence('reboot'), 0, 'Rebooted')
    assert cluster.commands == ['stop', 'start'] * 2 and cluster.status == 'running'


@pytest.mark.parametrize('config', [{}, {'lock': 'backup'}])
def test_stopped_guest_is_off(cluster, fence, config):
    """Case env-1."""
    cluster.status = 'stopped'
    cluster.config |= config
    expect(fence('off'), 0, 'Powered OFF')
    assert not cluster.commands


@pytest.mark.parametrize(
    'status, config, text',
    [
        ('stopped', {'lock': 'suspended', 'vmstate': 'local:state'}, 'is hibernated'),
        ('stopped', {'vmstate': 'local:state'}, 'is hibernated'),
        ('stopped', {'lock': 'suspending'}, 'is locked (suspending)'),
        ('stopped', {'lock': 'migrate'}, 'is locked (migrate)'),
        ('stopped', {'lock': 'rollback'}, 'is locked (rollback)'),
        ('unknown', {}, 'no clear state'),
    ],
)
def test_guest_that_may_resume_is_neither_off_nor_started(cluster, fence, status, config, text):
    cluster.status = status
    cluster.config |= config
    for action in 'status', 'off', 'on':
        expect(fence(action, power_timeout=0.1, retry_on=0), 1, text)
    assert not cluster.commands


def test_unreachable_host_of_the_guest_means_unknown(cluster, fence):
    cluster.offline.add('pve2')
    for action in 'status', 'off':
        expect(fence(action, power_timeout=0.1), 1, '595 No route to host')


def test_host_without_quorum_is_not_believed(host, certificate, fence):
    """The isolated host still has the guest as stopped, while it runs on another host."""
    isolated = Cluster()
    isolated.quorate, isolated.status = 0, 'stopped'
    other = Host(isolated, certificate, '127.0.0.2', host.port)
    try:
        expect(fence('status', ip='127.0.0.2'), 1, 'has no quorum')
        expect(fence('status', ip='127.0.0.3, 127.0.0.2, 127.0.0.1'), 0, 'Status: ON')
    finally:
        other.stop()


def test_guest_that_migrates_while_it_is_fenced_is_followed(cluster, fence):
    def finish_migration(path):
        if path.endswith('/stop'):
            cluster.node = 'pve3'

    cluster.before_request = finish_migration
    expect(fence('off'), 0, 'Powered OFF')
    assert (cluster.node, cluster.status) == ('pve3', 'stopped')


def test_locked_guest_is_stopped_when_the_lock_ends(cluster, fence):
    def finish_backup(_):
        if len(cluster.commands) == 2:
            cluster.config.pop('lock', None)

    cluster.config['lock'] = 'backup'
    expect(fence('off', power_timeout=EXPIRING), 1, 'VM is locked (backup)')
    cluster.commands.clear()
    cluster.before_request = finish_backup
    expect(fence('off'), 0, 'Powered OFF')


def test_refused_start_is_explained(cluster, fence):
    cluster.status, cluster.config['lock'] = 'stopped', 'backup'
    expect(fence('on', power_timeout=EXPIRING, retry_on=0), 1, 'VM is locked (backup)')


def test_token_is_not_sent_to_an_untrusted_host(host, fence):
    expect(fence('off', ssl_ca_file=None), 1, 'check ssl_ca_file')
    expect(fence('off', ip='localhost'), 1, 'check ssl_ca_file')
    assert host.requests == 0


def test_wrong_token_is_tried_once(host, fence):
    expect(fence('off', password='wrong'), 1, 'check the API token')
    assert host.requests == 1


@pytest.mark.parametrize(
    'more, text',
    [
        (dict(plug=102), 'lists no guest 102'),
        (dict(plug=200), 'not a QEMU virtual machine'),
        (dict(plug=None), 'plug is missing'),
        (dict(plug='n1'), 'plug'),
        (dict(username='root@pam'), 'USER@REALM!NAME'),
        (dict(ip=None), 'ip is missing'),
        (dict(ip='pve1:8006'), 'use ipport'),
    ],
)
def test_invalid_settings(cluster, fence, more, text):
    expect(fence('off', **more), 1, text)
    assert not cluster.commands


@pytest.mark.parametrize('new_host', [True, False])
def test_stop_overrules_a_pending_shutdown_where_the_host_can(cluster, fence, new_host):
    cluster.can_overrule = cluster.shutting_down = new_host
    expect(fence('off', power_timeout=EXPIRING), 0, 'Powered OFF')
    assert cluster.commands == ['stop']
