# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs every request example of chapter 3 of the CLUSTERPRO guide verbatim in a shell.

The cluster uses the guide's names and addresses. Replies must have the documented structure, and
operations must take effect.
"""
import json
import os
import subprocess

import pytest

import rig
from lib import report
from rig import check, retry_while_busy

pytestmark = pytest.mark.root

OK = {'code': 0, 'message': ''}
UPTIME = {'days': 1, 'hours': 1, 'minutes': 1, 'seconds': 1}
GROUPS = [
    {'name': 'failover1', 'status': 'Online', 'current': 'server1', 'resources': [{'name': 'fip1'}]}
]
RESOURCES = [
    {'name': 'fip1', 'type': 'fip', 'status': 'Online', 'current': 'server1', 'group': 'failover1'}
]
MONITORS = [
    {
        'name': 'fipw1',
        'type': 'fip',
        'status': 'Normal',
        'servers': [{'name': 'server1', 'status': 'Normal'}],
    }
]

# Each entry is a command as printed in the guide, and its reply without "result". A list in the
# reply matches any number of elements with the same structure.
READ = [
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/cluster',
        {'cluster': {'name': 'cluster', 'status': 'Normal'}},
    ),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/cluster/toratio',
        {'cluster': {'toratio': 2}},
    ),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/servers',
        {'servers': [{'name': 'server1', 'status': 'Online'}]},
    ),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/servers/server1',
        {'servers': [{'name': 'server1', 'status': 'Online'}]},
    ),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/servers?select=name',
        {'servers': [{'name': 'server1'}]},
    ),
    ('curl -u user:password http://10.0.0.1:29009/api/v1/groups', {'groups': GROUPS}),
    ('curl -u user:password http://10.0.0.1:29009/api/v1/groups/failover1', {'groups': GROUPS}),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/groups?select=name',
        {'groups': [{'name': 'failover1'}]},
    ),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/groups/failover1?select=resources',
        {'groups': [{'resources': [{'name': 'fip1'}]}]},
    ),
    ('curl -u user:password http://10.0.0.1:29009/api/v1/resources', {'resources': RESOURCES}),
    ('curl -u user:password http://10.0.0.1:29009/api/v1/resources/fip1', {'resources': RESOURCES}),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/resources?select=name',
        {'resources': [{'name': 'fip1'}]},
    ),
    ('curl -u user:password http://10.0.0.1:29009/api/v1/monitors', {'monitors': MONITORS}),
    ('curl -u user:password http://10.0.0.1:29009/api/v1/monitors/fipw1', {'monitors': MONITORS}),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/monitors?select=name',
        {'monitors': [{'name': 'fipw1'}]},
    ),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/metrics/groups/uptime',
        {'groups': [{'name': 'failover1', 'current': 'server1', 'uptime': UPTIME}]},
    ),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/metrics/groups/failover1/uptime',
        {'groups': [{'name': 'failover1', 'current': 'server1', 'uptime': UPTIME}]},
    ),
    (
        'curl -u user:password http://10.0.0.1:29009/api/v1/metrics/config/last-applied-date',
        {'config': {'last-applied-date': '2023-07-17T01:19:03+09:00'}},
    ),
]

# Each entry is a command as printed in the guide, and a path with the values that a client must see
# afterwards. The order ensures that each command has an effect. Entries that do not start with
# "curl" are our own intermediate steps.
OPERATE = [
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/cluster/suspend',
        'cluster',
        {'status': 'Suspend'},
    ),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/cluster/resume',
        'cluster',
        {'status': 'Normal'},
    ),
    (
        """curl -u user:password -X POST http://10.0.0.1:29009/api/v1/cluster/toratio/set \
-d '{ "ratio" : 2, "time" : "3d"}'""",
        'cluster/toratio',
        {'toratio': 2},
    ),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/cluster/toratio/reset',
        'cluster/toratio',
        {'toratio': 1},
    ),
    (
        """curl -u user:password -X POST http://10.0.0.1:29009/api/v1/monitors/fipw1/suspend \
-d '{ "target" : "server1" }'""",
        'monitors/fipw1',
        {'server1': 'Suspend'},
    ),
    (
        """curl -u user:password -X POST http://10.0.0.1:29009/api/v1/monitors/fipw1/resume \
-d '{ "target" : "server1" }'""",
        'monitors/fipw1',
        {'server1': 'Normal'},
    ),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/resources/exec1/stop',
        'resources/exec1',
        {'status': 'Offline'},
    ),
    ('resources/fip1/stop', 'resources/fip1', {'status': 'Offline'}),
    (
        """curl -u user:password -X POST http://10.0.0.1:29009/api/v1/resources/fip1/start \
-d '{ "target" : "server1" }'""",
        'resources/fip1',
        {'status': 'Online', 'current': 'server1'},
    ),
    ('resources/exec1/start {"target": "server1"}', 'resources/exec1', {'status': 'Online'}),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/groups/failover1/stop',
        'groups/failover1',
        {'status': 'Offline', 'current': 'None'},
    ),
    (
        """curl -u user:password -X POST http://10.0.0.1:29009/api/v1/groups/failover1/start \
-d '{ "target" : "server1" }'""",
        'groups/failover1',
        {'status': 'Online', 'current': 'server1'},
    ),
    (
        """curl -u user:password -X POST http://10.0.0.1:29009/api/v1/groups/stop \
-d '{ "target" : "server1" }'""",
        'groups/failover1',
        {'status': 'Offline', 'current': 'None'},
    ),
    (
        """curl -u user:password -X POST http://10.0.0.1:29009/api/v1/groups/start \
-d '{ "target" : "server1" }'""",
        'groups/failover1',
        {'status': 'Online', 'current': 'server1'},
    ),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/groups/failover1/move',
        'groups/failover1',
        {'status': 'Online', 'current': 'server2'},
    ),
    (
        """curl -u user:password -X POST http://10.0.0.1:29009/api/v1/groups/failover1/move \
-d '{ "target" : "server1" }'""",
        'groups/failover1',
        {'status': 'Online', 'current': 'server1'},
    ),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/servers/server1/stop',
        'servers/server1',
        {'status': 'Offline'},
    ),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/servers/server1/start',
        'servers/server1',
        {'status': 'Online'},
    ),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/servers/server1/reboot',
        'power',
        {'server1': ['reboot']},
    ),
    ('servers/server1/start', 'servers/server1', {'status': 'Online'}),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/servers/server1/shutdown',
        'power',
        {'server1': ['reboot', 'shutdown']},
    ),
    ('servers/server1/start', 'servers/server1', {'status': 'Online'}),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/cluster/stop',
        'servers',
        {'status': 'Offline'},
    ),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/cluster/start',
        'servers',
        {'status': 'Online'},
    ),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/cluster/reboot',
        'power',
        {'server1': ['reboot', 'shutdown', 'reboot'], 'server2': ['reboot'], 'server3': ['reboot']},
    ),
    ('cluster/start', 'servers', {'status': 'Online'}),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/cluster/shutdown',
        'power',
        {'server2': ['reboot', 'shutdown'], 'server3': ['reboot', 'shutdown']},
    ),
    ('cluster/start', 'servers', {'status': 'Online'}),
    (
        'curl -u user:password -X POST http://10.0.0.1:29009/api/v1/scripts/run '
        """-d '{ "script" : "script.bat", "target" : "10.0.0.2", "timeout" : 60, """
        r""""logdir" : "C:\tmp\script.log" }'""",
        'ran',
        {'script.bat': 'server2'},
    ),
]


def shape(value):
    """Returns the structure of a JSON value: its keys and types. All elements of a list must have
    the same structure.
    """
    if isinstance(value, dict):
        return {key: shape(v) for key, v in value.items()}
    if isinstance(value, list):
        kinds = [shape(v) for v in value]
        check(all(k == kinds[0] for k in kinds), f'elements differ in shape: {value}')
        return kinds[:1]
    return type(value).__name__


def curl(r, line):
    """Runs the command line unchanged. Our additional options are in a .curlrc file."""
    with open(f'{r.dir}/.curlrc', 'w', encoding='ascii') as f:
        f.write(
            'silent\nshow-error\nmax-time = 60\nwrite-out = "\\n%{http_code} %{content_type}"\n'
        )
    out = subprocess.run(
        ['sh', '-c', line],
        env={**os.environ, 'CURL_HOME': r.dir},
        capture_output=True,
        text=True,
        check=False,
    )
    check(out.returncode == 0, f'{line}: exit {out.returncode}: {out.stderr}')
    body, _, trailer = out.stdout.rpartition('\n')
    code, _, kind = trailer.partition(' ')
    method, path = (
        'POST' if ' -X POST ' in line else 'GET',
        '/api' + line.partition('/api')[2].partition(' ')[0],
    )
    return rig.validate_reply(
        method, path, rig.Reply(int(code), {'Content-Type': kind}, body.encode())
    )


@pytest.mark.usefixtures('three_nodes')
def test_guide_reads(r):
    """Runs all examples that read information."""
    for line, wanted in READ:
        reply = curl(r, line)
        check(reply.status == 200, f'{line}: {reply}')
        check(
            shape(reply.data) == shape({'result': OK, **wanted}),
            f'{line}: the guide has another shape: {reply}',
        )
        named = line.partition('/api/v1/')[2].partition('?')[0].split('/')[1:2]
        if named and named[0] in ('server1', 'failover1', 'fip1', 'fipw1') and '?' not in line:
            ((kind, objects),) = ((k, v) for k, v in reply.data.items() if k != 'result')
            check([o['name'] for o in objects] == named, f'{line}: {kind} {objects}')
    report(f'{len(READ)} examples')


def has_values(r, path, values):
    """Returns whether every object at `path` has these values."""
    if path == 'power':
        return all(r.powered(n) == done for n, done in values.items())
    if path == 'ran':
        return all(r.ran(script) == server for script, server in values.items())
    reply = r.main['server1'].get(path)
    # While the cluster starts or stops, the API server waits only 1 s for a node with quorum.
    if reply.status == 500 and b'no cluster member is reachable' in reply.body:
        return False
    objects = next(v for k, v in reply.data.items() if k != 'result')
    for o in objects if isinstance(objects, list) else [objects]:
        flat = {**o, **{s['name']: s['status'] for s in o.get('servers', [])}}
        if any(flat.get(k) != v for k, v in values.items()):
            return False
    return True


@pytest.mark.slow
@pytest.mark.usefixtures('three_nodes')
def test_guide_operations(r):
    """Runs all examples of operations, and waits for each to take effect."""
    r.script(f'{r.dir}/scripts/script.bat', f'readlink /proc/self/ns/net >{r.dir}/script.bat-ran\n')
    r.tidy()

    def order(line):
        path, _, body = line.partition(' ')
        return curl(r, line) if path == 'curl' else r.main['server1'].ask('POST', path, body)

    for line, path, values in OPERATE:
        reply = retry_while_busy(r, lambda line=line: order(line))
        check(reply.status == 200 and json.loads(reply.body) == {'result': OK}, f'{line}: {reply}')
        r.wait(
            f'{path} to be {values} after {line}',
            lambda path=path, values=values: has_values(r, path, values),
        )
    report(f'{sum(row[0].startswith("curl") for row in OPERATE)} examples')


@pytest.mark.slow
@pytest.mark.usefixtures('three_nodes')
def test_stopped_cluster_reports_offline(r):
    """After a cluster stop, all objects are reported as Offline, because clients wait for that
    state.
    """
    main = r.main['server1']
    rig.expect(retry_while_busy(r, lambda: main.post('cluster/stop')), 200)
    for kind in ('servers', 'groups', 'resources', 'monitors'):
        r.wait(
            f'{kind} to be offline', lambda kind=kind: has_values(r, kind, {'status': 'Offline'})
        )
    rig.expect(retry_while_busy(r, lambda: main.post('cluster/start')), 200)
    r.wait('the servers to be online', lambda: has_values(r, 'servers', {'status': 'Online'}))
