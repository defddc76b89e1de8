# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs every query and opens every page as root, as an operator and as a viewer, on two nodes with
a witness.
"""
import re
from pathlib import Path

import pytest

import rig
from lib import TOP, sh
from rig import expect
from test_rest_secrets import call_socket, query_api_server, query_socket, read_status_socket
from test_rest_web_ui import Browser, require_browser

pytestmark = pytest.mark.root

ROLES = {'root': None, 'user': 'holdfast', 'reader': 'holdfast-view'}
SCENARIOS = {
    'down': 'server1',
    'leave': 'server1',
    'cut': 'server3',
    'fail': 'check1',
    'move': 'failover1@server2',
    'stop': 'failover1',
}
COMMANDS = [
    *(f'simulate --{option} {value}' for option, value in SCENARIOS.items()),
    *(f'{kind} list' for kind in 'node group resource monitor service volume token'.split()),
    *(f'status {option}' for option in ('', '--detail', '--json', '--info', '--host server2')),
    'events',
    'explain --list',
    'availability',
    'fence status',
    'may reboot',
    'config show',
]
# The object for the `*` after each part of a path.
OBJECTS = {
    'servers': 'server3',
    'groups': 'failover1',
    'resources': 'exec1',
    'monitors': 'check1',
    'page': 'main.js',
}
OPERATORS_ONLY = {'report'}
# These need systemd, or the objects that only it can run. tests/e2e/test_first_cluster.py has them.
NEED_SYSTEMD = {'units', 'services/*', 'services/*/settings', 'jobs/*'}


def list_paths():
    """Returns every path that the API server can be asked for."""
    return re.findall(r'"GET", (?:API )?"([^"]+)"', Path(TOP, 'rest/route.c').read_text())


def fill_in(path, objects):
    return re.sub(r'(\w+)/\*', lambda m: f'{m[1]}/{objects[m[1]]}', path)


@pytest.fixture
def roles(r):
    r.set_root_password('server1')
    r.change_file('server1', 'group', ':holdfast-rest,', ':holdfast-rest,root,')
    r.do('server1', 'group', 'move', 'failover1', 'server2')
    r.do('server1', 'group', 'move', 'failover1', 'server1')
    return r


def test_every_query_as_each_role(roles):
    r = roles
    program = r.for_all('holdfast')
    paths = [fill_in(path, OBJECTS) for path in list_paths() if path not in NEED_SYSTEMD]
    paths += [f'simulate?{option}={value}' for option, value in SCENARIOS.items()]
    for user, group in ROLES.items():
        gid = group and rig.ID + rig.GROUPS.index(group)
        account = ['setpriv', '--reuid=65534', f'--regid={gid}', '--clear-groups'] if gid else []
        texts = [
            sh(*account, program, '--socket', r.socket('server1'), *command.split()).stdout
            for command in COMMANDS
        ]
        assert not gid or r.witness_keys['server3'] not in ''.join(texts)
        with r.main['server1'].client(user) as c:
            for path in paths:
                c.look = not path.startswith(('/page/', 'simulate?')) and path != '/'
                refused = user == 'reader' and path in OPERATORS_ONLY
                reply = expect(c.get(path), 403 if refused else 200)
                assert r.witness_keys['server3'].encode() not in reply.body
    # A prediction has no secret, not even for root.
    r.cli('server1', 'simulate', '--save', f'{r.dir}/saved')
    assert r.witness_keys['server3'] not in Path(r.dir, 'saved').read_text()


def test_no_hash_lets_a_viewer_or_operator_confirm_a_secret(r):
    def list_hashes():
        status = r.status('server1')
        number = int(status['config_hash'], 16)
        return {status['config_hash'], str(number), str(number - (1 << 64))}

    def read_public_hash():
        return r.main['server1'].get('status', user='reader').data['status']['config_hash']

    hashes, public = list_hashes(), read_public_hash()
    text = Path(r.dir, 'server1/conf').read_text()
    Path(r.dir, 'next').write_text(text.replace('an argument', 'another secret'))
    r.cli('server1', 'config', 'apply', f'{r.dir}/next', '--yes')
    assert not hashes & list_hashes()
    hashes |= list_hashes()
    assert read_public_hash() == public
    seen = dict(query_socket(r, 'server1', 'operate'))
    seen |= dict(query_api_server(r.main['server1'], 'user'))
    seen['GetKeys'] = call_socket(r, 'server1', 'view', 'GetKeys', object='cluster')
    seen['status socket'] = read_status_socket(r, 'server1', 'holdfast-view')
    assert not [where for where, text in seen.items() if any(h in text for h in hashes)]


def open_every_page(b, group, may_operate):
    """Opens each view and each dialog, and the confirmation of each command."""
    b.see('.verdict')
    for view in b.texts('nav a'):
        b.open_view(view)
        b.see('nav a[aria-current]', view)
        b.do('await page.locator("main", {hasText: "Loading"}).waitFor({state: "detached"})')
        assert not any(b.texts('main .refusal, main [role=alert]')), view
    b.open_view('Overview')
    b.do('await page.hover(".node:has(.pill:not(.ghost))")')
    b.see('.future [aria-busy=false]', f'group {group} will probably move to')
    b.open_group(group)
    b.see('dialog', 'Preferred nodes')
    commands = b.texts('dialog .buttons button')[:-1]
    assert bool(commands) == may_operate
    for command in commands:
        b.click(command, 'dialog')
        b.see('dialog form')
        if command.startswith(('Move', 'Stop')):
            b.see('dialog .scenario', f'group {group} will')
        b.click('Back', 'dialog')


@pytest.mark.slow
def test_every_page_as_each_role(roles):
    """All users share one tab, and each leaves it with an open dialog and a filter."""
    require_browser()
    here, there = roles.main.values()
    with Browser() as b:
        b.do(f'await page.goto("http://{here.address}:{here.port}/")')
        for user in ROLES:
            b.submit_login(user)
            b.see('.verdict')
            assert not b.texts('dialog')
            assert b.do('return await page.inputValue("[name=text]")') == ''
            b.do('await page.fill("[name=text]", "server")')
            open_every_page(b, 'failover1', user != 'reader')
            token = b.do('return await page.evaluate("JSON.parse(sessionStorage.holdfast).token")')
            b.do('await page.locator("header > button").dispatchEvent("click")')
            b.see('#login')
            assert b.texts('#login-why') == ['']
            assert b.do('return await page.inputValue("[name=user]")') == ''
            for server in here, there:
                with server.client(None) as c:
                    reply = c.ask('GET', 'status', headers={'Authorization': f'Bearer {token}'})
                    expect(reply, 401)
        assert not b.do('return complaints')
