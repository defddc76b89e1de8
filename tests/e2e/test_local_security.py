# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the restrictions on the local users of a node (holdfast-security(7)). The tests act as
these users, with harmless input.
"""
import grp
import json
import os
import re
import subprocess

import pytest

import execs
from lib import TOP, Cluster, check, report
from test_groups import ServiceCluster, group_config
from test_volumes import VolumeCluster, start_cluster

pytestmark = pytest.mark.root

NOBODY_UID = 65534
CALL_SCRIPT = """import json, socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect(sys.argv[1])
replies = s.makefile('rb')
def ask(method, parameters):
    s.sendall(json.dumps({'method': 'io.holdfast.Agent.' + method, \
'parameters': parameters}).encode() + b'\\0')
    text = b''
    while text[-1:] != b'\\0':
        text += replies.read(1)
    return json.loads(text[:-1])
print(json.dumps([ask(*call) for call in json.load(sys.stdin)]))
"""
FIND_ACCESSIBLE_SCRIPT = """import contextlib, json, os, stat, sys
found = {'read': [], 'write': []}
for directory, _, files in os.walk(sys.argv[1]):
    for path in [directory, *(os.path.join(directory, f) for f in files)]:
        with contextlib.suppress(FileNotFoundError):  # others make and remove files meanwhile
            kind = os.lstat(path).st_mode
            if not stat.S_ISLNK(kind) and not stat.S_ISSOCK(kind):
                found['write'] += [path] if os.access(path, os.W_OK) else []
                found['read'] += [path] if os.path.isfile(path) and os.access(path, os.R_OK) else []
print(json.dumps(found))
"""


def run_as(uid, gid, script, *args, groups=(), told=None):
    """Runs a Python script as the given user with `told` as JSON input, and returns its JSON
    output.
    """
    r = subprocess.run(
        ['/usr/bin/python3', '-c', script, *args],
        user=uid,
        group=gid,
        extra_groups=groups,
        cwd='/',
        env={},
        text=True,
        input=json.dumps(told),
        capture_output=True,
        check=False,
    )
    check(r.returncode == 0, r.stderr)
    return json.loads(r.stdout)


def documented_permissions():
    """Returns the permission that each method requires according to the table RIGHTS in
    holdfast(8).
    """
    with open(f'{TOP}/docs/man/holdfast.8', encoding='utf-8') as f:
        table = f.read().partition('.TS')[2].partition('.TE')[0]
    required, right = {}, None
    for first, _, methods in re.findall(
        r'T\{\n(.*?)\nT\}\|T\{\n(.*?)\nT\}\|T\{\n(.*?)\nT\}', table, re.S
    ):
        right = first if first.isalpha() else right
        required |= {method: right for method in methods.split()}
    return required


def error_name(reply):
    return reply.get('error', '').rpartition('.')[2]


def test_method_permissions_match_manual(use_cluster):
    """Calls every method as an unprivileged user, a viewer and an operator, and compares the
    results with the documented table.
    """
    required = documented_permissions()
    # These methods are reserved for Holdfast's own processes and for other sites.
    others = ['DropPrivileges', 'PeerExchange', 'PeerPair', 'PeerHello', 'PeerTerm', 'PeerDemote']
    others.append('SetLogin')
    c = use_cluster(
        ServiceCluster(
            lambda c: [group_config('app', [c.service('sapp')])],
            agent='operate_group = "daemon"; view_group = "games";',
        )
    )
    os.chmod(c.dir, 0o755)
    c.up().ready('app')
    before = c.status('n1')['config_hash'], c.group('n1', 'app')['current']
    for name, may in (('nogroup', ()), ('games', ('view',)), ('daemon', ('view', 'operate'))):
        # With an unknown parameter, an authorized caller gets InvalidParameter and the call has no
        # effect.
        calls = [(method, {'surely_not': 1}) for method in required] + [
            (method, {}) for method in others
        ]
        replies = run_as(
            NOBODY_UID, grp.getgrnam(name).gr_gid, CALL_SCRIPT, c.socket('n1'), told=calls
        )
        for (method, _), reply in zip(calls, replies):
            wanted = 'InvalidParameter' if required.get(method) in may else 'PermissionDenied'
            check(error_name(reply) == wanted, f'{name}: {method}: {reply}, not {wanted}')
    check(
        (c.status('n1')['config_hash'], c.group('n1', 'app')['current']) == before,
        'something has changed',
    )
    report(f'{len(required)} methods, as the table says')


@pytest.mark.slow
def test_operator_cannot_pair_sites_by_default(use_cluster):
    """An operator cannot create or use a site pairing key unless the configuration allows it.

    Pairing with a site under the operator's control would allow writes to volumes, and thus root
    access.
    """
    c = use_cluster(
        Cluster(
            more='site = { address = "10.90.0.1"; };',
            agent='realtime = false; operate_group = "daemon";',
        )
    )
    os.chmod(c.dir, 0o755)
    c.up()
    for n in c.names:
        c.wait_members(n, c.names)

    def ask(*calls):
        return run_as(
            NOBODY_UID, grp.getgrnam('daemon').gr_gid, CALL_SCRIPT, c.socket('n1'), told=calls
        )

    key = c.cli('n1', '--host', 'n2', 'site', 'pair').stdout.strip()
    for reply in ask(('SiteStart', {}), ('SiteComplete', {'key': key})):
        check(
            error_name(reply) == 'Refused'
            and 'accept_pairing_by_operators' in reply['parameters']['message'],
            f'he is told {reply}',
        )

    with open(f'{c.dir}/accepted', 'w', encoding='utf-8') as f:
        f.write(
            c.config_text('n1').replace('site = {', 'site = { accept_pairing_by_operators = true;')
        )
    # Retry, because `config apply` is rejected while the configuration change for the pairing key
    # is still in progress.
    c.wait(
        'the risk to be accepted',
        lambda: c.cli('n1', 'config', 'apply', f'{c.dir}/accepted', '--yes', check=False).returncode
        == 0,
    )
    c.wait('him to get a key', lambda: 'key' in ask(('SiteStart', {}))[0]['parameters'])


@pytest.mark.slow
def test_local_user_cannot_read_secrets(use_cluster):
    """An unprivileged user cannot read a cluster or volume secret, or write to any file of a
    node."""
    c = use_cluster(VolumeCluster())
    os.chmod(c.dir, 0o755)
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '64M', '--thin', '--wait')
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    secrets = {
        **execs.secrets,
        **{
            r.secret.partition('=')[2].encode(): 'the secret of a volume'
            for r in c.drbd.nodes['n1'].resources.values()
        },
    }
    check(len(secrets) >= 2 and all(secrets), f'secrets: {len(secrets)}')
    found = run_as(NOBODY_UID, NOBODY_UID, FIND_ACCESSIBLE_SCRIPT, f'{c.dir}/n1')
    check(found['read'] and not found['write'], f'he can write to {found["write"]}')
    for path in found['read']:
        with open(path, 'rb') as f:
            text = f.read()
        check(
            not [what for secret, what in secrets.items() if secret in text], f'{path} has a secret'
        )
    report(f'{len(found["read"])} files can be read, none has a secret')
