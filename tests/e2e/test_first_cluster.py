# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the web UI and the REST API on the README's cluster, made by `setup`, `join` and `service
add`, with clients that trust only the cluster's certificate authority.
"""
import shutil
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from lib import TOP, sh
from test_delegation import in_client_namespace
from test_guides import CURL
from test_service import ADD, CHECK, Services

sys.path.append(f'{TOP}/tests/rest')
import rig  # noqa: E402
from test_rest_roles import open_every_page  # noqa: E402
from test_rest_web_ui import Browser, require_browser  # noqa: E402

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

SETUP = 'holdfast setup --cluster front --ip none'
INVITATION = r'(holdfast join \S+(?: --witness)?)\s.*?code: (\S+)\s'
ACCOUNTS = {'root': 'holdfast', 'bob': 'holdfast', 'alice': 'holdfast-view'}


def enter_code(c, node, command, code):
    terminal = c.terminal(node, command)
    terminal.expect('(?i)code.*: ')
    terminal.child.sendline(code)
    return terminal


def assert_has_no_key(c, node):
    assert not list(c.path(node, '/etc/holdfast').glob('key')), f'{node} has the cluster key'
    assert not list(c.path(node, '/etc/holdfast').glob('*.secret'))


def finish(*terminals):
    for terminal in terminals:
        assert terminal.finish() == 0, terminal.output


def create_cluster(c):
    """The witness first tries to join as a node."""
    inviter = c.terminal('n1', f'{SETUP} --witness')
    node = enter_code(c, 'n2', *inviter.expect(INVITATION).groups())
    command, code = inviter.expect(INVITATION).groups()
    assert enter_code(c, 'n3', command.removesuffix(' --witness'), code).finish() != 0
    finish(inviter, node, enter_code(c, 'n3', *inviter.expect(INVITATION).groups()))
    assert_has_no_key(c, 'n3')


def test_setup_asks_before_a_machine_gets_the_cluster_key(use_cluster):
    c = use_cluster(Services(3)).up()
    inviter = c.terminal('n1', f'{SETUP} --nodes 3')
    intruder = enter_code(c, 'n3', *inviter.expect(INVITATION).groups())
    inviter.child.expect(r'n3 at 10.0.0.3 .*\[y/N\]')
    inviter.child.sendline('')
    assert intruder.finish() != 0
    node = enter_code(c, 'n2', *inviter.expect(INVITATION).groups())
    command, code = inviter.expect(INVITATION).groups()
    finish(inviter, node, enter_code(c, 'n3', f'{command} --witness', code))
    assert_has_no_key(c, 'n3')


def test_clients_trust_one_certificate_and_survive_their_node(use_cluster, tmp_path, monkeypatch):
    require_browser()
    if not shutil.which('certutil'):
        pytest.skip('certutil is missing: apt install libnss3-tools')
    c = use_cluster(Services(3)).up()
    create_cluster(c)
    c.install_unit()
    for node in 'n1', 'n2':
        for user, group in ACCOUNTS.items():
            c.run(node, f'id {user} || useradd {user}; usermod -aG {group} {user}')
            c.run(node, f'echo {user}:password | chpasswd')
        c.run(node, 'systemctl enable --now holdfast-rest')
    trusted = Path(c.dir, 'holdfast.pem')
    trusted.write_text(c.run('n2', 'runuser -u alice holdfast certificate show'))
    c.run('n1', f'{ADD} {CHECK} --local-data --yes')
    curl = f'{CURL} --cacert {trusted}'
    for host in '10.0.0.1', '10.0.0.2', '10.0.0.100':
        c.wait_for('client', f'{curl} https://{host}:{rig.PORT}/healthz')
    for user in ACCOUNTS:
        for path in 'services/app', 'services/app/settings', *['units'] * (user != 'alice'):
            c.wait_for('client', f'{curl} -u {user}:password https://10.0.0.1:29009/api/v1/{path}')

    store = tmp_path / '.pki/nssdb'
    store.mkdir(parents=True)
    sh('certutil', '-d', f'sql:{store}', '-N', '--empty-password')
    sh('certutil', '-d', f'sql:{store}', '-A', '-n', 'holdfast', '-t', 'C,,', '-i', trusted)
    monkeypatch.setenv('HOME', str(tmp_path))
    with in_client_namespace(c, Browser) as b:
        for user, host in ('root', '10.0.0.100'), ('alice', '10.0.0.2'), ('bob', '10.0.0.1'):
            b.do('await look({ignoreHTTPSErrors: false})')
            b.log_in(SimpleNamespace(tls=True, address=host, port=rig.PORT), user)
            b.see('.verdict')
            b.do('await page.evaluate(`location.hash = "#service/app"`)')
            b.see('.service h2', 'app')
            b.open_view('Overview')
            open_every_page(b, 'app', user != 'alice')
        c.die('n1')
        b.see('.source', 'Live from n2')
        assert not b.do('return complaints')
    c.wait_for('client', f'{curl} https://10.0.0.100:{rig.PORT}/healthz')
