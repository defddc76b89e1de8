# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests fence_holdfast_libvirt against two real libvirt daemons with QEMU guests (X28)."""
import contextlib
import os
import shutil
import signal
import subprocess
import uuid

import pytest

from harness import BUILD, TOP
from libvirt_host import LibvirtHost
from peers import wait_for
from test_clusterlabs_agents import run_fence_process, write_config
from test_fence_agents import agent, expect

pytestmark = [pytest.mark.slow, pytest.mark.root, pytest.mark.group('libvirt')]
GUEST = 'vm&2'  # the plug of n2 in write_config()
UUID = '6e0f4c8a-51d2-4b7e-9c3a-000000000002'


@pytest.fixture(scope='module')
def hosts():
    if subprocess.call([f'{TOP}/packaging/install-deps', 'libvirt']) != 0:
        pytest.skip('needs libvirt: packaging/install-deps libvirt')
    with contextlib.ExitStack() as stack:
        started = []
        for name in 'host-a', 'host-b':
            started.append(LibvirtHost(name))
            stack.callback(started[-1].stop)
        yield started


@pytest.fixture
def a(hosts):
    """The host on which the guest is defined and running."""
    for host in hosts:
        for guest in host.virsh('list', '--all', '--uuid').split():
            host.run(f'destroy {guest}; undefine --managed-save {guest}')
    hosts[0].add_guest(GUEST, UUID)
    hosts[0].virsh('start', UUID)
    return hosts[0]


@pytest.fixture
def b(hosts):
    return hosts[1]


def fence(action, *hosts, **more):
    return agent(
        'libvirt', action=action, **dict(plug=GUEST, uri=','.join(h.uri for h in hosts)) | more
    )


def assert_unknown(hosts, text, **more):
    for action in 'status', 'off', 'on':
        expect(fence(action, *hosts, power_timeout=1, retry_on=0, **more), 1, text)


def test_actions(a, b):
    expect(fence('status', a, b), 0, 'Status: ON')
    expect(fence('identify', b, a), 0, f'uuid={UUID}')
    expect(fence('off', b, a), 0, 'Powered OFF')
    assert a.state(UUID) == 'shut off (destroyed)'
    expect(fence('status', a, b, plug=UUID.upper()), 2, 'Status: OFF')
    expect(fence('on', b, a), 0, 'Powered ON')
    before = a.virsh('domid', UUID)
    expect(fence('reboot', a), 0, 'Rebooted')
    assert a.state(UUID) == 'running (booted)' and a.virsh('domid', UUID) != before


def test_destroyed_guest_is_confirmed_by_the_fence_process(a, b, tmp_path):
    """Case env-1."""
    config = write_config(tmp_path, f'{BUILD}/bin/fence_holdfast_libvirt', uri=f'{a.uri},{b.uri}')
    assert run_fence_process(config, 'check')['state'] == 'on'
    a.virsh('destroy', UUID)
    assert run_fence_process(config, 'off')['result'] == 'confirmed'
    a.restart_daemon()
    assert run_fence_process(config, 'off')['result'] == 'confirmed'


def test_paused_guest_is_destroyed(a):
    a.virsh('suspend', UUID)
    expect(fence('status', a), 0, 'Status: ON')
    expect(fence('off', a), 0, 'Powered OFF')
    assert a.run('resume', UUID).returncode != 0


def test_managed_save_is_neither_off_nor_resumed(a, b):
    a.virsh('managedsave', UUID)
    assert_unknown([b, a], 'is saved')
    a.restart_daemon()
    assert_unknown([a], 'is saved')
    a.virsh('start', UUID)
    assert a.state(UUID) == 'running (restored)'


def test_guest_saved_to_a_file_is_not_off(a):
    a.virsh('save', UUID, a.dir / 'memory')
    assert_unknown([a], 'is saved')


def test_migrated_guest_is_followed(a, b):
    a.migrate(UUID, b, '--persistent')
    assert_unknown([a], 'has migrated')
    expect(fence('status', a, b), 0, 'Status: ON')
    expect(fence('reboot', a, b), 0, 'Rebooted')
    assert (a.state(UUID), b.state(UUID)) == ('shut off (migrated)', 'running (booted)')


def test_guest_that_no_listed_host_has_is_not_off(a, b):
    a.migrate(UUID, b, '--persistent', '--undefinesource')
    assert_unknown([a], 'no host has a guest')


def test_transient_guest_is_confirmed_when_it_is_destroyed(a, b):
    a.migrate(UUID, b)
    expect(fence('off', a, b), 0, 'Powered OFF')
    assert not b.virsh('list', '--all')


def test_migrating_guest_is_destroyed_on_both_hosts(a, b):
    a.virsh('migrate-setspeed', UUID, 1)
    with subprocess.Popen(
        ['virsh', '-c', a.uri, 'migrate', '--live', '--p2p', '--tunnelled', UUID, b.uri]
    ):
        assert wait_for(lambda: UUID in b.virsh('list', '--uuid'))
        expect(fence('off', a, b), 0, 'Powered OFF')
        assert not a.virsh('list') and not b.virsh('list')
    assert not a.virsh('list') and not b.virsh('list')


def test_guest_that_migrates_between_two_queries_is_on(a, b, tmp_path):
    """The guest leaves host B just after the agent has found it shut off on host A."""
    a.migrate(UUID, b, '--persistent')
    a.restart_daemon()  # libvirt forgets that the guest has migrated
    virsh = shutil.which('virsh')
    (tmp_path / 'virsh').write_text(
        f'''#!/bin/sh
case $2 in *{b.dir}*) until [ -e {tmp_path}/moved ]; do /bin/sleep 0.1; done; esac
{virsh} "$@" || exit
[ -e {tmp_path}/moved ] ||
    {virsh} -c '{b.uri}' migrate --live --p2p --tunnelled {UUID} '{a.uri}' >/dev/null
: >{tmp_path}/moved
'''
    )
    (tmp_path / 'virsh').chmod(0o755)
    expect(fence('status', a, b, env={'PATH': str(tmp_path)}), 0, 'Status: ON')
    assert a.state(UUID) == 'running (migrated)'


def test_hung_host_means_unknown_and_nothing_is_destroyed(a, b):
    pid = b.daemon_pid()
    os.kill(pid, signal.SIGSTOP)
    try:
        expect(fence('off', a, b, power_timeout=3), 1, str(b.dir))
        assert a.state(UUID) == 'running (booted)'
        a.virsh('destroy', UUID)
        expect(fence('status', a, b, power_timeout=3), 1, str(b.dir))
    finally:
        os.kill(pid, signal.SIGCONT)


def test_unreachable_host_is_named(a):
    missing = 'qemu+unix:///system?socket=/nonexistent'
    expect(fence('status', uri=f'{a.uri},{missing}'), 1, missing, 'No such file')


def test_other_guest_of_the_same_name_is_spared(a, b):
    b.add_guest(GUEST, uuid.uuid4(), 'create')
    assert_unknown([a, b], 'different guests')
    expect(fence('off', a, b, plug=UUID), 0)
    assert b.state(GUEST) == 'running (booted)'


def test_name_that_is_the_id_of_another_guest(a):
    name = a.virsh('domid', UUID)
    expect(fence('off', a, plug=name, power_timeout=1), 1, 'no host has a guest')
    a.add_guest(name, uuid.uuid4())
    assert_unknown([a], 'another guest', plug=name)
    assert a.state(UUID) == 'running (booted)'


def test_guest_is_not_started_on_a_guessed_host(a, b):
    b.add_guest(GUEST, UUID)
    expect(fence('off', b, a), 0, 'Powered OFF')
    expect(fence('on', a, b), 1, 'not clear which host')


@pytest.mark.parametrize(
    'more, text',
    [
        (dict(uri=' , '), 'uri is missing'),
        (dict(plug="it's"), 'use the UUID'),
        (dict(uri='a,' * 33), 'more than 32'),
        (dict(uri='test:///default', env={'PATH': '/nonexistent'}), 'libvirt-clients'),
    ],
)
def test_invalid_settings(more, text):
    expect(fence('status', **more), 1, text)
