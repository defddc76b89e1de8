# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a former primary's writes outlast the failover that discards them (G90)."""
import os
import re
import shutil
import signal
from pathlib import Path

import pytest

from lib import TOP, require_dependency, sh
from test_ocf_replication import WITNESS, make_cluster
from test_redis_parking import watched_redis

pytestmark = pytest.mark.root

HOOK = f'{TOP}/agent/drivers/ocf/holdfast-hook-'
LOST = 987654321


def run_redis(directory, *commands):
    """Starts a server on the files in `directory`, and returns its answers to the commands."""
    script = (
        'cd $0; ./redis-server --port 0 --unixsocket socket --logfile log & '
        'until redis-cli -s socket get a 2>&1 | grep -qvE "LOADING|connect"; do sleep 0.02; done; '
        'printf "%s\\n" "$@" shutdown | redis-cli -s socket; wait'
    )
    server = Path(directory, 'redis-server')
    server.unlink(missing_ok=True)
    server.symlink_to(shutil.which('redis-check-rdb'))
    return sh('sh', '-c', script, str(directory), *commands).stdout.split()


def write_while_cut_off(c, node, write):
    """Holds the node's daemon, which would otherwise demote the primary at some unknown time."""
    daemon = c.daemon_pid(node)
    os.kill(daemon, signal.SIGSTOP)
    c.block(node)
    write(node)
    os.kill(daemon, signal.SIGCONT)


def fail_over_with_unreplicated_write(c, write):
    """Returns the event of the former primary, which is only cut off for a while."""
    primary, standby = c.start_load()
    with c.idle(standby):
        write_while_cut_off(c, primary, write)
        c.serving(WITNESS, [standby])
        c.block(primary, False)
        (event,) = c.until('the event', lambda: c.events(WITNESS, 'writes-discarded'))
    print(event['message'])
    assert (event['node'], event['resource']) == (primary, 'db')
    return event['text'].replace(c.here, c.home(primary))


@pytest.mark.slow
@pytest.mark.parametrize('persistence', ['appendonly yes', 'appendonly no'])
def test_redis(use_cluster, persistence):
    c = make_cluster(use_cluster, 'redis')
    sh('sed', '-i', f's/^appendonly yes/{persistence}/', f'{c.dir}/redis.conf')
    text = fail_over_with_unreplicated_write(c, lambda node: c.ask(node, 'set', 'lost', str(LOST)))
    amount, kept = re.fullmatch(r'(\d+) bytes of commands; kept in (.*)', text).groups()
    assert 0 < int(amount) < 200
    primary, standby = c.settle()
    assert not c.ask(standby, 'get', 'lost')
    assert run_redis(kept, 'get lost') == [str(LOST)]

    c.cli(WITNESS, 'group', 'move', 'app', standby, '--wait')
    c.settle()
    assert len(c.events(primary, 'writes-discarded')) == 1


@pytest.mark.slow
@pytest.mark.netns
def test_parked_redis():
    with watched_redis() as (c, old, new):
        write_while_cut_off(c, old, lambda node: c.ask(node, 'set', 'lost', str(LOST)))
        c.serving(WITNESS, [new])
        c.block(old, False)
        (event,) = c.until('the event', lambda: c.events(WITNESS, 'writes-discarded'))
        print(event['message'])
        c.wait_eligible_standby(old)
        kept = event['text'].split()[-1].replace(c.here, c.home(old))
        assert not c.ask(old, 'get', 'lost') and run_redis(kept, 'get lost') == [str(LOST)]


@pytest.mark.slow
def test_mariadb(use_cluster):
    def write(node):
        c.sql(node, f'set global rpl_semi_sync_master_enabled = 0; insert d.numbers set n = {LOST}')

    c = make_cluster(use_cluster, 'mariadb')
    text = fail_over_with_unreplicated_write(c, write)
    pattern = Path(re.fullmatch(r'1 transactions; kept in (.*)', text)[1])
    assert any(b'%d' % LOST in log.read_bytes() for log in pattern.parent.glob(pattern.name))


@pytest.mark.parametrize(
    'successor, expected, is_kept',
    [
        ('position=b:900 history={}:500', 'none', False),
        ('position=b:900 history={}:460', '40 bytes', True),
        ('position=b:900 history={}:600', 'an unknown amount', False),
        ('position=unknown', 'an unknown amount', True),
    ],
)
def test_redis_hook(tmp_path, successor, expected, is_kept):
    require_dependency('databases')
    fields = {'repl-id': 'a' * 40, 'repl-offset': '500'}
    strings = [b'%c%s' % (len(text), text.encode()) for pair in fields.items() for text in pair]
    (tmp_path / 'dump.rdb').write_bytes(b'REDIS0009\xfa%s%s\xfa%s%s' % tuple(strings))
    (tmp_path / 'conf').write_text(f'dir {tmp_path}\n')
    variables = f'OCF_RESKEY_config={tmp_path}/conf', 'OCF_RESKEY_user=root'
    successor = f'HOLDFAST_SUCCESSOR={successor.format(fields["repl-id"])}'
    output = sh('env', *variables, successor, f'{HOOK}redis', 'keep-stopped').stdout
    assert output.startswith(expected)
    assert bool(list(tmp_path.glob('kept-*/dump.rdb'))) == is_kept


@pytest.mark.parametrize(
    'own, expected', [('0-1-100', 'none'), ('0-3-9', 'none'), ('0-1-105,2-1-3', '8 transactions')]
)
def test_mariadb_hook(tmp_path, own, expected):
    client = tmp_path / 'client'
    client.write_text(
        f'#!/bin/sh\ncase "$*" in *gtid*) echo {own} ;; *basename*) echo {tmp_path}/log ;;\n'
        "*) printf 'log.000001\\t4\\n' ;; esac\n"
    )
    client.chmod(0o755)
    (tmp_path / 'log.000001').touch()
    variables = f'OCF_RESKEY_client_binary={client}', 'OCF_RESKEY_user=root'
    successor = 'HOLDFAST_SUCCESSOR=link=down history=0-2:50 position=0-1:100'
    output = sh('env', *variables, successor, f'{HOOK}mariadb', 'keep-running').stdout
    assert output.startswith(expected)
    assert bool(list(tmp_path.glob('log.000001.kept-*'))) == (expected != 'none')
