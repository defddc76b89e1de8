# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that an import keeps the meaning of a configuration, or reports the difference."""
import re
import subprocess

import pytest

from holdfast_import import command
from holdfast_import.target import ImportReport
from differential import Imported
from test_import_agents import primitive
from test_import_cases import (
    R1,
    R2,
    TRACKED,
    cib,
    colocation,
    dummy,
    meta,
    placement_summary,
    prefers,
    vrrp,
)

OPT_IN = '<nvpair id="s" name="symmetric-cluster" value="false"/>'
CLONE = f'<clone id="c">{dummy("d")}</clone>'


def pair(more='', **options):
    return [vrrp('a', 150, more, **options), vrrp('b', 100, more, **options)]


def weighted(x, y, more=''):
    return pair(f'track_interface {{\nx weight {x}\ny weight {y}\n}}\n{more}')


def xml(*parts, **options):
    return [('cib.xml', cib(*parts, **options).encode())]


def resource_set(attributes, *names):
    members = ''.join(f'<resource_ref id="{name}"/>' for name in names)
    return f'<resource_set {attributes}>{members}</resource_set>'


def ban(condition):
    return f'<rsc_location rsc="r1"><rule score="-INFINITY">{condition}</rule></rsc_location>'


def ping(limit):
    return xml(
        R1 + primitive('p', 'ping', host_list='10.0.0.1 10.0.0.2 10.0.0.3', multiplier=10),
        ban(f'<expression attribute="pingd" operation="lt" value="{limit}"/>'),
    )


LAN, WAN = vrrp('a')[1], vrrp('a', addresses='10.1.0.9')[1].replace(b'eth0', b'eth1')
SHARED = vrrp('x', more='@a priority 90\n@b priority 110')[1]
# Each case: the files, and texts that the configuration or report must contain, or with "!" not.
CASES = {
    'equal priority': ([vrrp('a'), vrrp('b')], '!failback =', 'equal priority'),
    'weights differ': (weighted(-70, -20), 'weight = 70', 'weight = 20', '"a:150", "b:100"'),
    'weights add up': (weighted(-30, -30), '"prefer"', 'interval = "500ms"', '!keepalived does'),
    'positive weights': (weighted(60, -5), '"a:210", "b:160"', 'weight = 60'),
    'clamped weights': (weighted(-200, -5), 'limits weighted priorities to 1..254'),
    'weights with nopreempt': (weighted(-60, -60, 'nopreempt'), '!failback =', '!keepalived does'),
    'nopreempt on one node': (
        [vrrp('a', 150, 'nopreempt\ntrack_interface { x weight -60 }'), vrrp('b', 100)],
        'only some nodes have nopreempt',
    ),
    'partial failback': (
        xml(
            dummy('r1', meta('resource-stickiness', 100)),
            prefers('r1', 'a', 300) + prefers('r1', 'b', 100) + prefers('r1', 'c', 90),
        ),
        '"a:300", "b:100", "c:90"',
        'stickiness = 100',
        '!differs',
    ),
    'load balancing': (xml(R1 + R2), 'the placement differs: if a fails, Pacemaker runs r'),
    'late definition': (
        [('a', vrrp('a', more=TRACKED(''))[1] + b'\nvrrp_script check {\nscript /x\n}')],
        '!monitors',
        'not defined before',
    ),
    'script user': (
        pair(TRACKED('') + '\nnotify /n', script='/x', head='global_defs {\nscript_user u\n}\n'),
        'user = "u"',
        'runuser -u u -- /n',
    ),
    'excluded address': (
        [vrrp('a'), vrrp('b', more='virtual_ipaddress_excluded { 10.0.0.8 }')],
        'missing from the configuration of the first node',
    ),
    'address options': (pair(addresses='10.0.0.9 no_track metric 5'), '"no_track"', '"metric 5"'),
    'shared file': ([('a/k.conf', SHARED), ('b/k.conf', SHARED)], 'nodes = [ "b", "a" ]'),
    'unnamed node': (
        [('k', vrrp('a', more='@^a priority 90')[1])],
        '[ "a", "node2" ]',
        'to do: must be',
    ),
    'directory names': ([('n1/k', LAN), ('n2/k', vrrp('b')[1])], '[ "n1", "n2" ]'),
    'missing brace': ([('a', LAN[:-1])], '10.0.0.9', 'not closed'),
    'reused router ID': ([('a', LAN + b'\n' + WAN), ('b', WAN + b'\n' + LAN)], '!cannot fail over'),
    'route options': (
        pair('virtual_routes { 10.5.0.0/16 no_track dev eth0 scope link }'),
        '"10.5.0.0/16 dev eth0 src none"',
    ),
    'startup script': (pair(head='global_defs { startup_script /x }\n'), 'not run this program'),
    'extra argument': (pair('state BACKUP nopreempt'), 'extra arguments "nopreempt"'),
    'clone instances': (xml(CLONE + R1, colocation('r1', 'c')), 'INSTANCE=d-a', 'INSTANCE=d-c'),
    'opt-in clone': (xml(CLONE, prefers('c', 'a', 0), options=OPT_IN), '!no node is', '!d-b'),
    'stop order': (
        xml(R1 + R2, '<rsc_order>' + resource_set('action="stop"', 'r1', 'r2') + '</rsc_order>'),
        '!start_after',
        'ordering of stop',
    ),
    'threshold': (xml(dummy('r1', meta('migration-threshold', 1))), 'at the first failure'),
    'one ping target': (ping(1), '"10.0.0.1", "10.0.0.2"', '!approximated'),
    'two ping targets': (ping(20), 'approximated'),
    'all ping targets': (ping(30), '[ "10.0.0.2" ]', '!approximated'),
    'future ban': (xml(R1, ban('<date_expression operation="gt" start="2999-01-01"/>')), 'future'),
    'two primaries': (
        xml(f'<master id="m">{meta("master-max", 2)}{primitive("d", "drbd")}</master>'),
        'two or more primaries',
    ),
    'configuration only': (
        [('x', re.search('(?s)<configuration>.*</configuration>', cib(R1))[0].encode())],
        '"r1"',
    ),
}
PLACEMENTS = {
    'banned dependent': (
        xml(R1 + R2, colocation('r2', 'r1') + prefers('r2', 'a', '-INFINITY')),
        {'r1': 'bca', 'r2': 'bc'},
    ),
    'opt-in dependent': (
        xml(
            R1 + R2,
            colocation('r2', 'r1')
            + prefers('r1', 'a', 0)
            + prefers('r1', 'b', 0)
            + prefers('r2', 'a', 0),
            options=OPT_IN,
        ),
        {'r1': 'ab', 'r2': 'a'},
    ),
    'disabled member': (
        xml(f'<group id="g">{R1}{dummy("x", meta("target-role", "Stopped"))}{R2}</group>'),
        {'r1': 'abc', 'x': '-abc', 'r2': '-abc'},
    ),
    'role of a set': (
        xml(
            f'<master id="m">{R1}</master>{R2}',
            '<rsc_colocation score="INFINITY">'
            + resource_set('', 'r2')
            + resource_set('role="Slave"', 'm')
            + '</rsc_colocation>',
        ),
        {'r1': 'abc', 'r2': '-bca'},
    ),
    'dependent of a group with a disabled member': (
        xml(
            f'<group id="g">{R1}{dummy("x", meta("target-role", "Stopped"))}</group>{R2}',
            colocation('r2', 'g'),
        ),
        {'r1': 'abc', 'x': '-abc', 'r2': '-abc'},
    ),
    'ticket': (xml(R1, '<rsc_ticket rsc="r1" ticket="t"/>'), {'r1': '-abc'}),
}


@pytest.mark.parametrize('name', CASES)
def test_converted_or_reported(name):
    files, *texts = CASES[name]
    imported = Imported(files)
    output = imported.text + '\n'.join(note[2] for note in imported.notes)
    for text in texts:
        assert (text.lstrip('!') in output) != text.startswith('!'), f'{text}\n{output}'


@pytest.mark.parametrize('name', PLACEMENTS)
def test_placement(name):
    files, expected = PLACEMENTS[name]
    assert placement_summary(Imported(files).config) == expected


def test_check_that_stops_keepalived(tmp_path):
    files = pair(TRACKED('weight -5'), script='/etc/keepalived/check')
    for script, warns in (
        ('pkill keepalived', True),
        ('# for keepalived\nls /etc/keepalived/', False),
    ):
        (tmp_path / 'check').write_text(script)
        imported = Imported([(f'{tmp_path}/{name}', data) for name, data in files])
        assert bool(imported.announcements('refers to keepalived')) == warns
        assert imported.config['monitors']


def test_notify_arguments_are_those_of_the_node():
    sync = 'vrrp_sync_group s {\ngroup { web }\n}\n'
    files = [
        vrrp('a', 150, 'notify echo', head=sync),
        vrrp('b', 100, 'notify echo\nnotify_master "echo only b"', head=sync),
    ]
    notify = Imported(files).config['groups'][0]['notify']
    assert [
        subprocess.check_output(notify, env={'HOLDFAST_NODE': node, 'HOLDFAST_TO': 'online'})
        for node in 'ab'
    ] == [b'INSTANCE web MASTER 150\n', b'only b\nINSTANCE web MASTER 100\n']


@pytest.mark.parametrize(
    'text, advice',
    [
        (b'Cluster Name: x\n', 'pcs cluster cib'),
        (b'node 1: a\nprimitive ip IPaddr2\n', 'cibadmin --query >'),
        (b'scope: x\n', 'postgres create'),
    ],
)
def test_other_formats_get_the_next_step(text, advice):
    with pytest.raises(command.Failed, match=advice):
        Imported([('file', text)])


@pytest.mark.parametrize('addition', [r'\1 zzz="1"\2', r'\1\2<zzz/>'])
def test_unknown_xml_is_reported_everywhere(addition):
    text = (
        ping(1)[0][1]
        .decode()
        .replace('</resources>', f'<group id="g">{R2}</group>{CLONE}</resources>')
    )
    text = text.replace('</constraints>', colocation('g', 'c') + '</constraints>')
    tags = re.compile(r'(<\w[^>]*?)(/?>)').finditer(
        text, text.index('<crm_c'), text.index('<status')
    )
    for tag in tags:
        changed = text[: tag.start()] + tag.expand(addition) + text[tag.end() :]
        assert 'zzz' in str(Imported([('cib.xml', changed.encode())]).notes), tag[0]


def test_unknown_keyword_is_reported_everywhere():
    first, (name, data) = pair(TRACKED('') + '\nvirtual_routes {\n}', script='/x')
    lines = data.split(b'\n')
    for at in range(lines.index(b'  virtual_ipaddress {') + 1):
        changed = b'\n'.join([*lines[:at], b'zzz 1', *lines[at:]])
        notes = Imported([first, (name, changed)]).notes
        assert any(line == at + 1 and 'zzz' in path for line, path, _ in notes), lines[at]


def test_unknown_corosync_setting_is_reported():
    files = xml(R1) + [('corosync.conf', b'totem {\n}\nquorum {\nlast_man_standing: 1\n}')]
    assert (4, 'quorum/last_man_standing') in [note[:2] for note in Imported(files).notes]


@pytest.mark.parametrize('nodes', ['ab', 'abc'])
def test_need_for_a_majority_is_announced(nodes):
    """Case env-12."""
    text = b'vrrp_instance web {\n interface eth0\n virtual_ipaddress {\n 10.0.0.9/24\n }\n}\n'
    report = ImportReport()
    files = [(f'{n}/keepalived.conf', text) for n in nodes]
    command.select_converter(files, report, True).convert()
    assert ('only while 2 of the 3 nodes' in str(vars(report))) == (len(nodes) == 3)
