# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a dry run cannot change anything (docs/design/operations.md, C6 and C11)."""
from pathlib import Path

import pytest

from lib import BIN, sh
from test_configuration import ConfigCluster, DaemonConnection

pytestmark = pytest.mark.root


def write_proposal(c, comment, node='n1'):
    path = Path(c.dir, f'{comment}.conf')
    text = c.config_text(node).replace('name = "web";', f'name = "web"; comment = "{comment}";')
    path.write_text(text, encoding='utf-8')
    return path


def read_config_files(c):
    paths = [*Path(c.dir).glob('n?/conf*'), *Path(c.dir).glob('n?/state/config.*')]
    return {path: path.read_bytes() for path in paths if path.is_file()}


def apply_offline(c, node, *options):
    path = str(write_proposal(c, 'offline', node))
    c.cli(node, 'config', 'apply', path, '--offline', '--config', f'{c.dir}/{node}/conf', *options)


@pytest.mark.slow
@pytest.mark.parametrize('options, status', [(['--dry-run'], 0), ([], 64)], ids=['dry', 'declined'])
def test_previous_file_after_an_offline_change(use_cluster, options, status):
    c = use_cluster(ConfigCluster(extra='startup_wait = "5s";').up())
    present = ['n1', 'n2']
    apply = ['config', 'apply', str(write_proposal(c, 'agreed'))]
    c.cli('n1', *apply, '--yes')
    c.wait_config_applied(1)
    for node in c.names:
        c.agents[node].terminate()
    for node in c.names:
        c.agents[node].wait()
    for node in present:
        apply_offline(c, node)
        c.start(node)
    c.wait_group('n1', 'web')
    before = c.hashes(present), read_config_files(c)
    assert c.cli('n1', *apply, *options, check=False).returncode == status
    c.wait('no pending file', lambda: not list(Path(c.dir).glob('n?/state/config.pending')))
    assert (c.hashes(present), read_config_files(c)) == before
    c.cli('n1', *apply, '--yes')
    c.wait_config_applied(2, present)


def test_offline_dry_run_installs_nothing(use_cluster):
    c = use_cluster(ConfigCluster().up(start=False))
    before = read_config_files(c)
    apply_offline(c, 'n1', '--dry-run')
    assert before and read_config_files(c) == before


def test_dry_run_leaves_another_change_alone(use_cluster):
    c = use_cluster(ConfigCluster().up())
    clients = [DaemonConnection(c, node) for node in c.names]
    text = write_proposal(c, 'real').read_text(encoding='utf-8')
    (prepared,) = {client.prepare(text)['hash'] for client in clients}
    before = read_config_files(c)
    long_text = '# This text needs several messages.\n' * 5000 + text.replace('"real"', '"dry"')
    assert 'comment' in c.apply(long_text, 'n2', '--dry-run')
    c.apply('cluster = {', 'n2', '--dry-run', code=1)
    missing = text.replace('type = "fip";', 'type = "fip"; interface = "missing0";')
    assert 'missing0' in c.apply(missing, 'n2', '--dry-run', code=1)
    assert read_config_files(c) == before
    clients[0].call('ConfigCommit', hash=prepared)
    c.wait_config_applied(1)
    assert c.hashes() == {prepared}


@pytest.mark.slow
def test_helper_of_a_dry_run_cannot_send_commands(use_cluster):
    """Each command stands for a dry run that has failed to stop before its change."""
    c = use_cluster(ConfigCluster().up())
    marked = ['env', 'HOLDFAST_IN_DRY_RUN=1', f'{BIN}/holdfast', '--socket', c.socket('n1')]
    sh(*marked, 'config', 'show')
    for command in (
        ['config', 'apply', str(write_proposal(c, 'new')), '--yes'],
        ['maintenance', 'on'],
        ['--host', 'n2', 'group', 'move', 'web'],
    ):
        assert 'Read-only' in sh(*marked, *command, check=False).stderr
