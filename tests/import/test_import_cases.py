# SPDX-License-Identifier: GPL-3.0-or-later
"""Imports small Pacemaker and keepalived configurations. The expected results follow the behaviour
of the real tools (Pacemaker 2.1 and 3.0).
"""
import json
import subprocess

import pytest

from holdfast_import import command
from harness import BIN
from holdfast_import.target import ImportReport, ImportRejected, Commented


def dummy(name, inner=''):
    return (
        f'<primitive id="{name}" class="ocf" provider="heartbeat" type="Dummy">{inner}</primitive>'
    )


def meta(name, value):
    return (
        f'<meta_attributes id="m-{name}"><nvpair id="n-{name}" name="{name}" '
        f'value="{value}"/></meta_attributes>'
    )


def prefers(resource, node, score):
    return (
        f'<rsc_location id="l-{resource}-{node}" rsc="{resource}" node="{node}" score="{score}"/>'
    )


def colocation(resource, other, score='INFINITY'):
    return (
        f'<rsc_colocation id="c-{resource}-{other}" rsc="{resource}" with-rsc="{other}" '
        f'score="{score}"/>'
    )


def fail_count(resource, node, count):
    return (
        f'<node_state uname="{node}" crmd="online"><transient_attributes '
        'id="t"><instance_attributes id="i"><nvpair id="f" '
        f'name="fail-count-{resource}#start_0" '
        f'value="{count}"/></instance_attributes></transient_attributes></node_state>'
    )


def running_state(node, *resources):
    history = ''.join(
        f'<lrm_resource id="{r}"><lrm_rsc_op id="o" operation="start" rc-code="0" '
        'call-id="3"/></lrm_resource>'
        for r in resources
    )
    return (
        f'<node_state uname="{node}" crmd="online"><lrm '
        f'id="x"><lrm_resources>{history}</lrm_resources></lrm></node_state>'
    )


def cib(resources, constraints='', status='', nodes='abc', schema='3.9', options=''):
    state = ''.join(
        f'<node_state uname="{n}" crmd="online"/>' for n in nodes if f'uname="{n}"' not in status
    )
    return f'''<cib validate-with="pacemaker-{schema}"><configuration><crm_config>\
<cluster_property_set id="o">{options}
</cluster_property_set></crm_config>\
<nodes>{"".join(f'<node id="{n}" uname="{n}"/>' for n in nodes)}</nodes>
<resources>{resources}</resources><constraints>{constraints}</constraints></configuration>\
<status>{status}{state}</status></cib>'''


R1, R2 = dummy('r1'), dummy('r2')
PREFERENCES = prefers('r1', 'b', 100) + prefers('r2', 'a', 50)
UPSTART = '<primitive id="gone" class="upstart" type="x"/>'


def location_with_lifetime(score, end):
    return (
        f'<rsc_location id="l" rsc="r1" node="a" score="{score}"><lifetime><rule id="r" '
        'score="INFINITY">'
        f'<date_expression id="d" operation="lt" end="{end}"/></rule></lifetime></rsc_location>'
    )


# Each case: description, CIB, and for each resource its eligible nodes in order of preference. A
# leading "-" means that it starts only on command, and None that it is not imported.
PACEMAKER = [
    (
        'groups spread',
        cib(f'<group id="g">{dummy("x")}{dummy("y")}</group>{R1}{R2}', nodes='ab'),
        {'x': 'ab', 'y': 'ab', 'r1': 'ba', 'r2': 'ba'},
    ),
    (
        'together',
        cib(R1 + R2, PREFERENCES + colocation('r1', 'r2'), nodes='ab'),
        {'r1': 'ba', 'r2': 'ba'},
    ),
    (
        'together, the other way',
        cib(R1 + R2, PREFERENCES + colocation('r2', 'r1'), nodes='ab'),
        {'r1': 'ba', 'r2': 'ba'},
    ),
    (
        'a low score',
        cib(R1 + R2, PREFERENCES + colocation('r1', 'r2', 60), nodes='ab'),
        {'r1': 'ba', 'r2': 'ab'},
    ),
    (
        'a middle score: both on the other node',
        cib(R1 + R2, PREFERENCES + colocation('r1', 'r2', 110), nodes='ab'),
        {'r1': 'ab', 'r2': 'ab'},
    ),
    (
        'a high score',
        cib(R1 + R2, PREFERENCES + colocation('r1', 'r2', 505000), nodes='ab'),
        {'r1': 'ba', 'r2': 'ba'},
    ),
    (
        'it stays where it is',
        cib(
            f'<group id="g">{R1}{R2}{meta("resource-stickiness", 50)}</group>',
            prefers('g', 'a', 100),
            running_state('b', 'r1', 'r2'),
            'ab',
        ),
        {'r1': 'ba', 'r2': 'ba'},
    ),
    (
        'both stay, since what is not imported is the load of the other node',
        cib(
            R1 + R2 + dummy('gone').replace('class="ocf"', 'class="nagios"'),
            status=running_state('a', 'r1', 'r2') + running_state('b', 'gone'),
            nodes='ab',
        ),
        {'r1': 'ab', 'r2': 'ab'},
    ),
    (
        'it failed there',
        cib(
            dummy('r1', meta('migration-threshold', 1)),
            prefers('r1', 'a', 'INFINITY'),
            fail_count('r1', 'a', 1),
            'ab',
        ),
        {'r1': 'ba'},
    ),
    (
        'it may fail again',
        cib(
            dummy('r1', meta('migration-threshold', 3)),
            prefers('r1', 'a', 'INFINITY'),
            fail_count('r1', 'a', 1),
            'ab',
        ),
        {'r1': 'ab'},
    ),
    (
        'with a clone',
        cib(
            f'<clone id="c">{dummy("d")}</clone>{R1}',
            prefers('c', 'a', '-INFINITY') + colocation('r1', 'c') + prefers('r1', 'a', 1000),
        ),
        {'r1': 'bc', 'd-b': 'b', 'd-c': 'c', 'd-a': None},
    ),
    (
        'first one has no node',
        cib(
            R1 + R2,
            ''.join(prefers('r1', n, '-INFINITY') for n in 'abc')
            + '<rsc_order id="o" first="r1" then="r2"/>',
        ),
        {'r1': None, 'r2': '-abc'},
    ),
    (
        'a group loses a member',
        cib(f'<group id="g">{R1}{UPSTART}{R2}</group>'),
        {'r1': '-abc', 'gone': None, 'r2': '-abc'},
    ),
    (
        'a chain of needs',
        cib(
            f'{UPSTART}{R1}{R2}',
            '<rsc_order id="o" first="gone" then="r1"/>' + colocation('r2', 'r1'),
        ),
        {'r1': '-bca', 'r2': '-bca'},
    ),
    (
        'a ban that ends later',
        cib(R1, location_with_lifetime('-INFINITY', '2999-01-01')),
        {'r1': 'bc'},
    ),
    (
        'a ban that has ended',
        cib(R1, location_with_lifetime('-INFINITY', '2020-01-01')),
        {'r1': 'abc'},
    ),
    (
        'a ban by the hour',
        cib(
            R1,
            '<rsc_location id="l" rsc="r1"><rule id="r" score="-INFINITY"><date_expression id="e" '
            'operation="date_spec">'
            '<date_spec id="d" hours="9-16"/></date_expression></rule></rsc_location>',
        ),
        {'r1': '-abc'},
    ),
    (
        'two rules',
        cib(
            R1,
            '<rsc_location id="l" rsc="r1">'
            + ''.join(
                f'<rule id="r{n}" score="-INFINITY"><expression id="e{n}" attribute="#uname" '
                f'operation="eq" value="{n}"/></rule>'
                for n in 'ab'
            )
            + '</rsc_location>',
        ),
        {'r1': 'c'},
    ),
    (
        'roles',
        cib(
            f'<clone id="p">{meta("promotable", "true")}{dummy("s")}</clone>{R1}',
            colocation('r1', 'p'),
        ),
        {'s': 'abc', 'r1': 'abc'},
    ),
    (
        'roles, rather together',
        cib(
            f'<master id="p">{dummy("s")}</master>{R1}',
            colocation('r1', 'p', 2000) + prefers('p', 'c', 50),
        ),
        {'s': 'cab', 'r1': 'cab'},
    ),
    (
        'roles, beside a standby',
        cib(
            f'<master id="p">{dummy("s")}</master>{R1}',
            colocation('r1', 'p').replace('/>', ' with-rsc-role="Slave"/>'),
        ),
        {'s': 'abc', 'r1': '-bca'},
    ),
    (
        'roles after what moves',
        cib(
            f'<master id="p">{dummy("s")}</master>{R1}',
            colocation('r1', 'p') + '<rsc_order id="o" first="r1" then="p"/>',
        ),
        {'s': '-abc', 'r1': '-abc'},
    ),
    (
        'two promoted',
        cib(
            f'<master id="p">{meta("master-max", "2")}{dummy("s")}</master>{R1}',
            colocation('r1', 'p'),
        ),
        {'s': None, 'r1': '-abc'},
    ),
    (
        'a disk on all nodes',
        cib(
            '<clone id="c"><primitive id="f" class="ocf" provider="heartbeat" '
            'type="Filesystem"><instance_attributes id="i">'
            '<nvpair id="i1" name="device" value="/dev/sdb"/><nvpair id="i2" name="directory" '
            'value="/srv/x"/>'
            f'</instance_attributes></primitive></clone>{R1}',
            colocation('r1', 'c'),
        ),
        {'f-a': None, 'f-b': None, 'r1': '-abc'},
    ),
    (
        'a clone beside one',
        cib(f'<clone id="c">{dummy("d")}</clone>{R1}', colocation('c', 'r1'), nodes='ab'),
        {'d-a': '-a', 'd-b': '-b', 'r1': 'ab'},
    ),
    (
        'a clone on two of three',
        cib(f'<clone id="c">{meta("clone-max", "2")}{dummy("d")}</clone>'),
        {'d-a': 'a', 'd-b': 'b', 'd-c': None},
    ),
    (
        'a clone where nodes are named',
        cib(
            f'<clone id="c">{dummy("d")}</clone>{R1}',
            prefers('c', 'b', 100) + prefers('r1', 'a', 0),
            options='<nvpair id="s" name="symmetric-cluster" value="false"/>',
        ),
        {'d-a': None, 'd-b': 'b', 'r1': 'a'},
    ),
    ('stopped in small letters', cib(dummy('r1', meta('target-role', 'stopped'))), {'r1': '-abc'}),
    (
        'a stopped clone',
        cib(f'<clone id="c">{meta("target-role", "Stopped")}{dummy("d")}</clone>', nodes='ab'),
        {'d-a': '-a', 'd-b': '-b'},
    ),
    (
        'what keeps running when Pacemaker stops',
        cib(dummy('r1', meta('is-managed', 'false')) + dummy('r2', meta('maintenance', 'true'))),
        {'r1': '-abc', 'r2': '-bca'},
    ),
    (
        'a group in maintenance',
        cib(f'<group id="g">{R1}{meta("maintenance", "true")}</group>{R2}', nodes='ab'),
        {'r1': '-ab', 'r2': 'ba'},
    ),
    (
        'a cluster in maintenance',
        cib(R1, options='<nvpair id="s" name="maintenance-mode" value="true"/>'),
        {'r1': '-abc'},
    ),
    (
        'a node in maintenance',
        cib(R1 + R2, status=running_state('b', 'r1') + running_state('a', 'r2')).replace(
            '<node id="b" uname="b"/>',
            '<node id="b" uname="b"><instance_attributes id="k"><nvpair id="k1" '
            'name="maintenance" value="on"/>'
            '</instance_attributes></node>',
        ),
        {'r1': '-acb', 'r2': 'acb'},
    ),
    (
        'all resources are stopped',
        cib(R1, options='<nvpair id="s" name="stop-all-resources" value="true"/>'),
        {'r1': '-abc'},
    ),
    (
        'a pattern of names',
        cib(R1 + R2, '<rsc_location id="l" rsc-pattern="^r[13]$" node="a" score="-INFINITY"/>'),
        {'r1': 'bc', 'r2': 'acb'},
    ),
    (
        'all but a pattern',
        cib(R1 + R2, '<rsc_location id="l" rsc-pattern="!1$" node="a" score="-INFINITY"/>'),
        {'r1': 'abc', 'r2': 'bc'},
    ),
    (
        'a pattern that takes long',
        cib(R1, '<rsc_location id="l" rsc-pattern="(r*)*$" node="a" score="-INFINITY"/>'),
        {'r1': '-abc'},
    ),
    (
        'tied to a site',
        cib(R1 + R2, colocation('r1', 'r2').replace('/>', ' node-attribute="site"/>')),
        {'r1': '-abc', 'r2': 'bca'},
    ),
    (
        'not a role',
        cib(R1, '<rsc_location id="l" rsc="r1" node="b" score="100" role="Startet"/>'),
        'role = "Startet" is not valid',
    ),
    ('not a score', cib(R1, prefers('r1', 'b', '1OO')), 'score = "1OO" is not valid'),
    (
        'master in a new schema',
        cib(
            '<master id="p"><primitive id="s" class="ocf" provider="x" type="y"/></master>',
            schema='4.0',
        ),
        '<master> does not exist in pacemaker-4.0',
    ),
    (
        'entities',
        '<!DOCTYPE cib [<!ENTITY a "b">]><cib>&a;</cib>',
        'declarations in a document type',
    ),
    ('half a file', '<cib>\n<configuration>', 'this is not XML'),
]


def bmc(name, **options):
    pairs = ''.join(
        f'<nvpair id="{name}-{key}" name="{key}" value="{value}"/>'
        for key, value in options.items()
    )
    return (
        f'<primitive id="{name}" class="stonith" type="fence_ipmilan"><instance_attributes '
        f'id="i-{name}">{pairs}</instance_attributes></primitive>'
    )


def levels(*pairs):
    inner = ''.join(
        f'<fencing-level id="v{i}" index="1" {target} devices="{devices}"/>'
        for i, (target, devices) in enumerate(pairs)
    )
    return f'</resources><fencing-topology>{inner}</fencing-topology><resources>'


PDUS = ''.join(bmc(name, pcmk_host_map='a:1;b:2').replace('ipmilan', 'apc') for name in 'xy')
# Each case: description, fence devices in the CIB, and the expected devices of each node.
FENCING = [
    (
        'a BMC for each node',
        bmc('x', pcmk_host_list='a') + bmc('y', pcmk_host_map='b:1'),
        {'a': ['x'], 'b': ['y']},
    ),
    (
        'lists of outlets',
        bmc('x', pcmk_host_map='a:1,2;b:3,4').replace('ipmilan', 'apc'),
        {'a': ['x:1', 'x:2'], 'b': ['x:3', 'x:4']},
    ),
    (
        'plugs with blanks',
        bmc('x', pcmk_host_map=r'a:web\ 1; b:web\ 2').replace('ipmilan', 'virsh'),
        {'a': ['x:web 1'], 'b': ['x:web 2']},
    ),
    (
        'a disabled BMC',
        bmc('x', pcmk_host_list='a').replace(
            '</primitive>', meta('target-role', 'Stopped') + '</primitive>'
        )
        + bmc('y', pcmk_host_list='b')
        + bmc('z', pcmk_host_list='a'),
        {'a': ['z'], 'b': ['y']},
    ),
    ('a BMC that names no node', bmc('x') + bmc('y', pcmk_host_list='b'), {}),
    (
        'two power supplies',
        PDUS + levels(('target="a"', 'x,y'), ('target="b"', 'x')),
        {'a': ['x:1', 'y:1'], 'b': ['x:2']},
    ),
    (
        'two power supplies of all nodes',
        PDUS + levels(('target-pattern="^[ab]$"', 'x,y')),
        {'a': ['x:1', 'y:1'], 'b': ['x:2', 'y:2']},
    ),
    ('one of two power supplies', PDUS + levels(('target="a"', 'x,z'), ('target="b"', 'x,y')), {}),
    (
        'a test of the network before the power',
        PDUS
        + bmc('p').replace('ipmilan', 'heuristics_ping')
        + levels(('target="a"', 'p,x'), ('target="b"', 'p,x,y')),
        {'a': ['x:1'], 'b': ['x:2', 'y:2']},
    ),
    (
        'an agent that only pings',
        bmc('c', pcmk_host_list='a b').replace('ipmilan', 'crosslink') + PDUS,
        {'a': ['x:1', 'y:1'], 'b': ['x:2', 'y:2']},
    ),
    (
        'a BMC with port_as_ip disabled',
        ''.join(bmc(f'x{node}', pcmk_host_map=f'{node}:1', port_as_ip='false') for node in 'ab'),
        {'a': ['xa'], 'b': ['xb']},
    ),
    ('a level for strange nodes', PDUS + levels(('target-pattern="(a*)*"', 'x,y')), {}),
    (
        'a BMC that names two nodes',
        bmc('x', pcmk_host_list='a b') + bmc('y', pcmk_host_list='b'),
        {},
    ),
    (
        'a Redfish BMC that names two nodes',
        bmc('x', pcmk_host_list='a b').replace('ipmilan', 'redfish'),
        {},
    ),
    (
        'two Redfish systems behind one address',
        ''.join(
            bmc(f'x{node}', pcmk_host_list=node, ip='10.9.0.1', systems_uri=f'/Systems/{node}')
            for node in 'ab'
        ).replace('ipmilan', 'redfish'),
        {'a': ['xa'], 'b': ['xb']},
    ),
    ('a native BMC agent that names no node', bmc('x').replace('ipmilan', 'holdfast_redfish'), {}),
    (
        'a BMC kept off its node',
        bmc('x')
        + bmc('y', pcmk_host_list='b')
        + '</resources><constraints>'
        + prefers('x', 'a', '-INFINITY')
        + '</constraints><resources>',
        {'a': ['x'], 'b': ['y']},
    ),
]


def vrrp(node, priority=100, more='', addresses='10.0.0.9/24', head='', script=''):
    check = f'vrrp_script check {{ \n script "{script}"\n interval 2\n}}\n' if script else ''
    return (
        f'{node}.conf',
        f'''global_defs {{
  router_id {node}
}}
{head}{check}vrrp_instance web {{
  interface eth0
  virtual_router_id 51
  priority {priority}
  {more}
  virtual_ipaddress {{
    {addresses}
  }}
}}'''.encode(),
    )


TRACKED = 'track_script {{\n check {}\n}}'.format
SYNCED = (
    'a.conf',
    vrrp('a', script='/x')[1]
    + b'\nvrrp_sync_group s {\n group {\n web\n two\n }\n track_script {\n check\n }\n}'
    + b'\nvrrp_instance two {\n virtual_router_id 6\n virtual_ipaddress {\n 10.0.1.9/24\n }\n}',
)
TEMPLATE = b' \\\n'.join(
    (
        b'$ONE=',
        b'vrrp_instance $NAME {',
        b'interface eth${ID}',
        b'virtual_router_id $ID',
        b'@a priority 90',
        b'@b priority 110',
        b'virtual_ipaddress {',
        b'10.0.${ID}.9/24',
        b'}',
        b'}\n',
    )
)
# Each case: description, files, the expected nodes of each address, and settings that the result
# must contain.
KEEPALIVED = [
    ('the greater priority', [vrrp('a'), vrrp('b', 150)], {'web-ip': 'ba'}, ["failback = 'auto'"]),
    (
        'no preemption',
        [vrrp('a', 150, 'state BACKUP\nnopreempt'), vrrp('b')],
        {'web-ip': 'ab'},
        ["not failback"],
    ),
    (
        'no preemption of a master',
        [vrrp('a', 150, 'state MASTER\nnopreempt'), vrrp('b')],
        {'web-ip': 'ab'},
        ["failback = 'auto'"],
    ),
    (
        'a check without weight',
        [vrrp('a', 120, TRACKED(''), script='/x'), vrrp('b')],
        {'web-ip': 'ab'},
        ['controls_placement = True', "nodes = ['a']"],
    ),
    (
        'a check with weight',
        [vrrp('a', 120, TRACKED('weight -60'), script='/x'), vrrp('b')],
        {'web-ip': 'ab'},
        ["controls_placement = 'prefer'"],
    ),
    (
        'a weight that is too small',
        [vrrp('a', 120, TRACKED('weight -10'), script='/x'), vrrp('b')],
        {'web-ip': 'ab'},
        ['weight = 10'],
    ),
    (
        'a weight that adds',
        [vrrp('a', 120), vrrp('b', 100, TRACKED('weight 30'), script='/x')],
        {'web-ip': 'ba'},
        ["controls_placement = 'prefer'"],
    ),
    (
        'a weight below 255',
        [vrrp('a', 255, TRACKED('weight -100'), script='/x'), vrrp('b', 200)],
        {'web-ip': 'ab'},
        ['not controls_placement'],
    ),
    ('no prefix', [vrrp('a', addresses='10.0.0.9')], {'web-ip': 'a'}, ["address = '10.0.0.9/32'"]),
    (
        'another interface',
        [vrrp('a', addresses='10.0.0.9/24 dev eth1')],
        {'web-ip': 'a'},
        ["interface = 'eth1'"],
    ),
    (
        'lines for one node',
        [
            (
                'one.conf',
                b'vrrp_instance web {\n@a priority 90\n@b priority 110\nvirtual_router_id 5\n'
                b'virtual_ipaddress {\n'
                b'10.0.0.9/24\n}\n}',
            )
        ],
        {'web-ip': 'ba'},
        [],
    ),
    (
        'a definition of several lines',
        [('one.conf', TEMPLATE + b'$NAME=web\n$ID=5\n$ONE\n$NAME=db\n$ID=6\n${ONE}')],
        {'web-ip': 'ba', 'db-ip': 'ba'},
        ["address = '10.0.6.9/24'", "interface = 'eth5'"],
    ),
    (
        'a list of definitions',
        [('one.conf', TEMPLATE + b'~LST({NAME, ID}, {web, 5},{db,6}) $ONE')],
        {'web-ip': 'ba', 'db-ip': 'ba'},
        ["address = '10.0.6.9/24'"],
    ),
    (
        'a definition that is a condition',
        [('one.conf', TEMPLATE.replace(b'@b', b'$B') + b'$B=@b\n$NAME=web\n$ID=5\n$ONE')],
        {'web-ip': 'ba'},
        [],
    ),
    (
        'a sequence',
        [vrrp('a', addresses='~SEQ(N, 10, 5, 22) 10.0.0.${N}/24')],
        {'web-ip3': 'a', 'web-ip4': None},
        ["address = '10.0.0.20/24'"],
    ),
    (
        'sequences in each other',
        [vrrp('a', addresses='~LST(M, 7, 8) ~SEQx(N, 0x10, 0xf) fd00:${M}::${N}/64')],
        {'web-ip4': 'a', 'web-ip5': None},
        ["address = 'fd00:7::10/64'", "address = 'fd00:8::f/64'"],
    ),
    (
        'a sequence without an end',
        [vrrp('a', addresses='~SEQ(N, 1, 0, 2) 10.0.0.$N')],
        '~SEQ needs a variable name and',
        [],
    ),
    (
        'a definition that uses itself',
        [('a.conf', b'global_defs {\n}\n$A= \\\n$A \\\n$A\n$A')],
        'definitions are nested more than',
        [],
    ),
    (
        'signs that begin a comment',
        [vrrp('a', 120, TRACKED(''), script='${_PWD}/x ${_HASH}${_BANG}')],
        {'web-ip': 'a'},
        ["command = ['/etc/keepalived/x', '#!']"],
    ),
    (
        'other addresses',
        [vrrp('a'), vrrp('b', addresses='10.0.0.10/24')],
        'its addresses are not the same',
        [],
    ),
    (
        'unicast and multicast',
        [vrrp('a', more='unicast_peer {\n10.0.0.2\n}'), vrrp('b')],
        '(unicast_peer or multicast) is not the same',
        [],
    ),
    (
        'two versions',
        [vrrp('a'), vrrp('b', more='version 3')],
        'its VRRP version is not the same',
        [],
    ),
    (
        'another router id',
        [vrrp('a'), (vrrp('b')[0], vrrp('b')[1].replace(b'id 51', b'id 52'))],
        'with a different virtual_router_id',
        [],
    ),
    (
        'notify by a user',
        [vrrp('a', more='notify_master /x web\nnotify_backup "/y 1" root')],
        {'web-ip': 'a'},
        [
            "notify = ['/bin/sh', '-c', 'case $HOLDFAST_TO in online) runuser -u web -- /x ;; "
            "standby) /y 1 ;; esac']"
        ],
    ),
    ('a check of a sync group', [SYNCED], {'web-ip': 'a', 'two-ip': 'a'}, ['one monitor']),
    (
        'a byte order mark',
        [
            (name, b'\xef\xbb\xbf' + data.replace(b'\n', b'\r\n'))
            for name, data in (vrrp('a'), vrrp('b', 150))
        ],
        {'web-ip': 'ba'},
        [],
    ),
    (
        'files of another node',
        [('n/keepalived.conf', b'include /etc/keepalived/conf.d/*.conf')],
        'n/conf.d/*.conf: there is no such file',
        [],
    ),
    (
        'half a file',
        [('a.conf', b'vrrp_instance web {\n virtual_ipaddress {\n')],
        'is not closed',
        [],
    ),
]


def placement_summary(config):
    """Returns {resource: nodes} in the notation of the case tables."""
    found = {}
    for group in config.get('groups', []):
        autostart = group.get('autostart', True)
        waits = (autostart.value if isinstance(autostart, Commented) else autostart) is False
        for resource in group['resources']:
            found[resource['name']] = '-' * waits + ''.join(group['nodes'])
    return found


def has_setting(config, words):
    """Checks that a group, resource or monitor has 'key = value', or for 'not key' that none has
    the key.
    """
    if words == 'one monitor':
        return len(config['monitors']) == 1
    parts = [
        one for group in config['groups'] for one in (group, *group['resources'])
    ] + config.get('monitors', [])
    key, _, value = words.partition(' = ')
    return (
        any(key in part and repr(part[key]) == value for part in parts)
        if value
        else not any(key[4:] in part for part in parts)
    )


def as_parameters(table):
    return [pytest.param(*row, id=name) for name, *row in table]


def convert(files):
    return command.select_converter(files, ImportReport(), False, f'{BIN}/holdfast-tool').convert()


def check(files, expected, words=()):
    """`expected` is the placement of the resources, or a part of the error message."""
    if isinstance(expected, str):
        with pytest.raises((ImportRejected, command.Failed)) as refusal:
            convert(files)
        assert expected in refusal.value.text
        return
    config = convert(files)
    placement = placement_summary(config)
    assert {name: placement.get(name) for name in expected} == expected
    for one in words:
        assert has_setting(config, one)


@pytest.mark.parametrize('text, expected', as_parameters(PACEMAKER))
def test_pacemaker(text, expected):
    check([('cib.xml', text.encode())], expected)


@pytest.mark.parametrize('devices, expected', as_parameters(FENCING))
def test_pacemaker_fencing(devices, expected):
    text = cib(devices + R1, nodes='ab').replace('<resources></resources>', '')
    config = convert([('cib.xml', text.replace('<constraints></constraints>', '').encode())])
    assert {
        node['name']: [use for level in node['fence'] for use in level['devices']]
        for node in config['nodes']
        if 'fence' in node
    } == expected


@pytest.mark.parametrize('files, expected, words', as_parameters(KEEPALIVED))
def test_keepalived(files, expected, words):
    check(files, expected, words)


LEVEL = (
    '<instance_attributes id="i"><nvpair id="l" name="OCF_CHECK_LEVEL" value="10"/>'
    '</instance_attributes>'
)


@pytest.mark.parametrize(
    'operations, expected',
    [
        ('', (None, None)),
        ('<op id="a" name="monitor" interval="30" timeout="90s"/>', ('30s', '90s')),
        ('<op id="a" name="monitor" interval="500ms"/>', ('1s', None)),
        ('<op id="a" name="monitor" interval="0" timeout="90s"/>', (None, None)),
        ('<op id="a" name="monitor" interval="5" role="Stopped"/>', (None, None)),
        ('<op id="a" name="monitor" interval="5" enabled="false"/>', (None, None)),
        (
            f'<op id="a" name="monitor" interval="5">{LEVEL}</op>'
            '<op id="b" name="monitor" interval="40"/><op id="c" name="monitor" interval="20"/>',
            ('20s', None),
        ),
        (
            '<op id="a" name="monitor" interval="5"><instance_attributes id="i"><nvpair id="l" '
            'name="OCF_CHECK_LEVEL" value="0"/></instance_attributes></op>',
            ('5s', None),
        ),
    ],
)
def test_pacemaker_monitor_operations(operations, expected):
    """Case env-12."""
    text = cib(dummy('r1', f'<operations>{operations}</operations>'))
    (resource,) = convert([('cib.xml', text.encode())])['groups'][0]['resources']
    assert (resource.get('check_interval'), resource.get('check_timeout')) == expected


def test_resource_without_a_monitor_is_reported():
    for operations, expected in ('', True), ('<op id="a" name="monitor" interval="5"/>', False):
        text = cib(dummy('r1', f'<operations>{operations}</operations>'))
        report = ImportReport()
        files = [('cib.xml', text.encode())]
        command.select_converter(files, report, False, f'{BIN}/holdfast-tool').convert()
        assert ('does not monitor' in str(vars(report))) == expected


@pytest.mark.parametrize(
    'defaults, own, expected',
    [('', '', None), ('vrrp_garp_master_refresh 30', '', '30s')]
    + [('vrrp_garp_master_refresh 30', 'garp_master_refresh 10', '10s')],
)
def test_keepalived_refresh_interval(defaults, own, expected):
    text = (
        f'global_defs {{\n{defaults}\n}}\nvrrp_instance a {{\ninterface eth0\n{own}\n'
        'virtual_router_id 1\nvirtual_ipaddress {\n10.0.0.9/24\n}\n}\n'
    ).encode()
    (fip,) = convert([('a.conf', text), ('b.conf', text)])['groups'][0]['resources']
    assert fip.get('refresh') == expected


def import_files(tmp_path, *texts):
    """Returns the imported text, the texts of the report and the mode of the written file."""
    paths = [tmp_path / f'input{i}' for i in range(len(texts))]
    for path, text in zip(paths, texts):
        path.write_text(text)
    output = tmp_path / 'new.conf'
    done = subprocess.run(
        [f'{BIN}/holdfast', 'import', '--json', '--output', output, *paths],
        capture_output=True,
        check=False,
        umask=0o022,
    )
    report = [entry['text'] for entry in json.loads(done.stdout)['list']]
    return output.read_text(), report, output.stat().st_mode & 0o777


def clone_with_follower(agent, operation=''):
    primitive = f'<primitive id="app" {agent}><operations>{operation}</operations></primitive>'
    return cib(f'{R1}<clone id="all">{primitive}</clone>', colocation('r1', 'all'), nodes='ab')


OCF_AGENT = 'class="ocf" provider="heartbeat" type="Dummy"'


@pytest.mark.parametrize(
    'agent, check',
    [
        (OCF_AGENT, 'monitor'),
        ('class="lsb" type="app"', 'status'),
        ('class="systemd" type="app"', 'app.service'),
    ],
)
@pytest.mark.parametrize(
    'times, expected',
    [('interval="60s" timeout="300s"', ('60s', '300s')), ('interval="2min"', ('120s', '20s'))],
)
def test_follower_checks_a_clone_as_pacemaker_does(agent, check, times, expected):
    text = clone_with_follower(agent, f'<op id="m" name="monitor" {times}/>')
    config = convert([('cib.xml', text.encode())])
    assert all('autostart' not in group for group in config['groups'])
    assert config['monitors']
    for monitor in config['monitors']:
        assert monitor.get('command', [monitor.get('unit')])[-1] == check
        assert (monitor['interval'], monitor['timeout']) == expected


def test_added_check_of_a_clone_is_reported(tmp_path):
    _, report, _ = import_files(tmp_path, clone_with_follower(OCF_AGENT))
    assert any('every 5s' in line for line in report)


def test_blocked_follower_names_the_cause(tmp_path):
    secret = (
        '<instance_attributes id="s"><nvpair id="p" name="passwd" value="x"/></instance_attributes>'
    )
    text = clone_with_follower(OCF_AGENT).replace('<operations>', secret + '<operations>')
    _, report, _ = import_files(tmp_path, text)
    assert any('depends on all' in line and 'needs a secret' in line for line in report)


@pytest.mark.parametrize('score', ['-INFINITY', '100'])
@pytest.mark.parametrize(
    'attribute, condition',
    [
        ('#is_dc', 'operation="eq" value="false"'),
        ('#is_dc', 'operation="ne" value="true"'),
        ('#role', 'operation="defined"'),
        ('#uname', 'operation="eq" value="home" value-source="param"'),
        ('#site-name', 'operation="eq" value="paris"'),
    ],
)
def test_rule_on_a_changing_value_is_reported(tmp_path, score, attribute, condition):
    rule = (
        f'<rsc_location id="l" rsc="r1"><rule id="r" score="{score}">'
        f'<expression id="e" attribute="{attribute}" {condition}/></rule></rsc_location>'
    )
    _, report, _ = import_files(tmp_path, cib(R1, rule))
    assert any('the rule' in line for line in report)


@pytest.mark.parametrize(
    'script, has_secret',
    [
        ('/usr/local/bin/check-db -uha -pExample1', True),
        ('/usr/bin/mysqladmin ping --password=Example1', True),
        ('/usr/bin/redis-cli -a Example1 ping', True),
        ('/usr/bin/curl -sf http://ha:Example1@localhost/', True),
        ('PGPASSWORD=Example1 psql -c select | grep -q 1', True),
        ('/usr/bin/pg_isready -p5432 -U ha', False),
        ('/usr/bin/ls -a /run', False),
    ],
)
def test_password_in_a_check_stays_private(tmp_path, script, has_secret):
    text = (
        f'vrrp_script db {{\nscript "{script}"\n}}\nvrrp_instance a {{\ninterface eth0\n'
        'virtual_router_id 1\nvirtual_ipaddress {\n10.0.0.9/24\n}\ntrack_script {\ndb\n}\n}\n'
    )
    _, report, mode = import_files(tmp_path, text, text)
    assert mode == 0o600
    assert any('seems to be a secret' in line for line in report) == has_secret
    assert not any('Example1' in line for line in report)


@pytest.mark.parametrize('mark, line_end', [('', '\r'), ('\ufeff', '\r\n')])
def test_corosync_conf_from_another_editor(mark, line_end):
    lines = ['totem {', 'token: 3000', '}', ''] if mark else ['# x', 'totem {', 'token: 3000', '}']
    files = [('cib.xml', cib(R1).encode()), ('c.conf', (mark + line_end.join(lines)).encode())]
    assert convert(files)['cluster']['detection_time'] == '3000ms'
