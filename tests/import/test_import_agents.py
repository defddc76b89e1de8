# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the OCF agents that the importer replaces, and the warnings about known agent bugs from the
importer and `config check`.
"""
import json
import re
import subprocess
from pathlib import Path

import pytest

from harness import BIN, TOP
from test_import_cases import bmc, cib, convert


def primitive(name, agent, **parameters):
    pairs = ''.join(
        f'<nvpair id="{name}-{key}" name="{key}" value="{value}"/>'
        for key, value in parameters.items()
    )
    return (
        f'<primitive id="{name}" class="ocf" provider="heartbeat" type="{agent}">'
        f'<instance_attributes id="{name}-all">{pairs}</instance_attributes></primitive>'
    )


def resources_of(*primitives):
    text = cib(f'<group id="g">{"".join(primitives)}</group>')
    return convert([('cib.xml', text.encode())])['groups'][0]['resources']


def test_netdev_is_a_disk():
    (disk,) = resources_of(
        primitive(
            'fs',
            'Filesystem',
            device='/dev/mapper/lun',
            fstype='xfs',
            directory='/srv/db',
            options='_netdev,noatime',
        )
    )
    assert (disk['type'], disk['options']) == ('disk', '_netdev,noatime')


@pytest.mark.parametrize('address, spelling', [('10.0.0.9', '10.0.0.9'), ('fd00::9', 'FD00:0::9')])
def test_source_address(address, spelling):
    fip, first, last = resources_of(
        primitive('ip', 'IPaddr2', ip=address),
        primitive('first', 'Dummy'),
        primitive('src', 'IPsrcaddr', ipaddress=spelling),
        primitive('last', 'Dummy'),
    )
    assert fip['source'] is True
    assert (first['depends'], sorted(last['depends'])) == (['ip'], ['first', 'ip'])


@pytest.mark.parametrize(
    'parameters',
    [
        {'ipaddress': '10.0.0.8'},
        {'ipaddress': '10.0.0.9', 'table': '7'},
        {'ipaddress': '10.0.0.9', 'destination': '10.1.0.0/16'},
    ],
)
def test_source_address_that_stays_an_agent(parameters):
    fip, agent = resources_of(
        primitive('ip', 'IPaddr2', ip='10.0.0.9'), primitive('src', 'IPsrcaddr', **parameters)
    )
    assert 'source' not in fip and agent['agent'] == 'heartbeat:IPsrcaddr'


def mount(name, device, options):
    return primitive(name, 'Filesystem', device=device, directory=f'/srv/{name}', options=options)


# Each entry has the resources to import, and a substring of each warning that they must cause.
FAULTS = {
    'short': (mount('short', '/dev/sdb1', 'loop'), ['overlook its own mount', 'sdb10 for sdb1']),
    'long': (mount('long', '/dev/sdb10', 'noatime'), []),
    'ro': (mount('ro', '/data', 'ro,bind'), ['read-only']),
    'rw': (mount('rw', '/data', 'bind,errors=remount-ro'), []),
    'src': (primitive('src', 'IPsrcaddr', ipaddress='10.0.0.8'), ['source = true']),
    'vlan': (primitive('vlan', 'iface-vlan', vlan_id='7'), ['stop action fails whenever its']),
    's1': (primitive('s1', 'Squid', squid_port='3128'), ['another Squid', 'Debian 13']),
    's2': (primitive('s2', 'Squid', squid_port='3128'), ['another Squid', 'Debian 13']),
    's3': (primitive('s3', 'Squid', squid_port='8080'), ['Debian 13']),
    'dns': (primitive('dns', 'named'), ['named.service']),
    'locks': (primitive('locks', 'nfsnotify'), ['without notifying anyone']),
    'mail': (primitive('mail', 'postfix'), ['default instance']),
    'relay': (primitive('relay', 'postfix', config_dir='/etc/postfix-relay'), []),
    'rsync': (primitive('rsync', 'rsyncd'), ['stale PID file']),
    'vm': (primitive('vm', 'VirtualDomain', shutdown_mode='agent'), ['CRM_shutdown_mode']),
}


def test_fence_agent_faults_are_reported(tmp_path):
    devices = ''.join(
        bmc(name, pcmk_host_list='a b', missing_as_off='true').replace('ipmilan', agent)
        for name, agent in (('x', 'virsh'), ('y', 'sbd'))
    )
    (tmp_path / 'cib.xml').write_text(cib(devices, nodes='ab'))
    report = subprocess.run(
        [f'{BIN}/holdfast-import', '--json', tmp_path / 'cib.xml'], capture_output=True, check=False
    )
    notes = '\n'.join(note['text'] for note in json.loads(report.stdout)['list'])
    for part in ('known fault of agent fence_virsh', 'with missing_as_off', 'Use a quorum disk'):
        assert part in notes


@pytest.mark.parametrize(
    'sign',
    [
        {'resources': '<primitive id="f" class="stonith" type="external/sbd"/>'},
        {'properties': {'have-watchdog': 'true'}},
        {'properties': {'stonith-watchdog-timeout': '10s'}},
    ],
)
def test_watchdog_is_left_to_sbd_until_the_end_of_the_migration(tmp_path, sign):
    resources = primitive('app', 'Dummy') + primitive('ip', 'IPaddr2', ip='10.0.0.9')
    pairs = ''.join(
        f'<nvpair id="{key}" name="{key}" value="{value}"/>'
        for key, value in sign.get('properties', {}).items()
    )
    (tmp_path / 'cib.xml').write_text(cib(resources + sign.get('resources', ''), options=pairs))

    def imported(*options):
        command = [f'{BIN}/holdfast-import', '--json', *options, tmp_path / 'cib.xml']
        result = json.loads(subprocess.run(command, capture_output=True, check=False).stdout)
        assert not [one for one in result['problems'] if one['severity'] == 'error']
        nodes = re.findall(r'\tnodes = \[(.*?)\]', result['config'])
        return (
            'watchdog = ' in result['config'],
            [one.count(',') + 1 for one in nodes],
            any('cannot fail over' in note['text'] for note in result['list']),
        )

    assert imported('--stopped') == (False, [1, 3], True)
    assert imported() == (True, [3, 3], False)


def test_declaration_of_guests_is_proposed(tmp_path):
    (tmp_path / 'cart').write_text('#!/bin/sh\npodman $1 cart\n')
    (tmp_path / 'plain').write_text('#!/bin/sh\n')
    scripts = ''.join(
        f'<primitive id="{name}" class="lsb" type="{tmp_path}/{name}"/>'
        for name in ('cart', 'plain')
    )
    (tmp_path / 'cib.xml').write_text(cib(scripts + primitive('shop', 'podman', image='shop')))
    report = subprocess.run(
        [f'{BIN}/holdfast-import', '--json', tmp_path / 'cib.xml'], capture_output=True, check=False
    )
    (note,) = [note for note in json.loads(report.stdout)['list'] if 'guests = ' in note['text']]
    assert note['path'].endswith('cart') and 'guests = [ "podman/NAME" ]' in note['text']


def test_known_faults(tmp_path):
    """The importer, `config check` and the manual describe the same known bugs of resource agents.
    """
    (tmp_path / 'cib.xml').write_text(cib(''.join(xml for xml, _ in FAULTS.values())))
    imported = json.loads(
        subprocess.run(
            [f'{BIN}/holdfast-import', '--json', 'cib.xml'],
            cwd=tmp_path,
            capture_output=True,
            check=False,
        ).stdout
    )
    notes = [note for note in imported['list'] if note['text'].startswith('known fault')]
    assert all(note['imported'] for note in notes)
    for name, (_, parts) in FAULTS.items():
        texts = [note['text'] for note in notes if re.search(rf'\b{name}$', note['path'])]
        assert len(texts) == len(parts), (name, notes)
        assert all(any(part in text for text in texts) for part in parts)

    (tmp_path / 'conf').write_text(imported['config'])
    checked = subprocess.run(
        [f'{BIN}/holdfast-tool', 'check', 'conf', '--file'],
        cwd=tmp_path,
        capture_output=True,
        check=False,
    )
    warnings = {
        problem['text'].partition(': ')[2]
        for problem in json.loads(checked.stdout)['problems']
        if 'known fault' in problem['text']
    }
    assert warnings == {note['text'] for note in notes}

    rows = re.findall(
        r'^\| (\S+) \| (4[\d., ]+) \|', Path(f'{TOP}/docs/resource-agents.md').read_text(), re.M
    )
    assert sorted(rows) == sorted(
        re.match(r'known fault of agent (\S+) \(resource-agents (.*?)\)', text).groups()
        for text in warnings
    )
