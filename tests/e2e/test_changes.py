# SPDX-License-Identifier: GPL-3.0-or-later
"""The runner of operations: objects without an editor, the history, and an end in any case."""
import json
import re
import time
from pathlib import Path

import pytest

from interruptions import interrupt, journals
from lib import BIN, VIP, Cluster, sh
from power import PoweredCluster
from test_member_change import FakeServiceManager, known_node_names, link_statuses
from test_member_change import make_supervised_cluster

pytestmark = pytest.mark.root
OTHER = '10.90.0.101'
ENDED = 'operation-finished', 'operation-undone', 'operation-failed'


@pytest.fixture
def c(use_cluster):
    """Two nodes and a witness. The group `web` has an address and the service `app`."""
    cluster = use_cluster(Cluster(3, links=2, witnesses=['n3'], keyless=True))
    cluster.heartbeat = [0]
    cluster.make_service()
    cluster.groups = f'''( {{ name = "web"; nodes = [ "n1", "n2" ]; accept_split_brain_risk = true;
  resources = ( {{ type = "fip"; name = "ip"; address = "{VIP}/24"; check = "100ms"; }},
    {cluster.service('app', depends='ip')} ); }} )'''
    cluster.up().wait_group('n2', 'web')
    cluster.wait_forwarding()
    return cluster


def values(c, node, name):
    keys = json.loads(c.cli(node, 'set', name, '--json').stdout)['keys']
    return {key['key']: key['value'] for key in keys}


def refusal(c, *words):
    result = c.cli('n1', *words, check=False)
    assert result.returncode, result.stdout
    return result.stderr


def log(c, node):
    return json.loads(c.cli(node, 'config', 'log', '--json').stdout)['versions']


def edit(c, script):
    command = [f'{BIN}/holdfast', '--socket', c.socket('n1'), 'config', 'edit', '--yes']
    return sh('env', f'VISUAL={script}', f'TMPDIR={c.dir}', *command, check=False)


def test_objects_need_no_editor(c):
    starts = c.told('app')
    c.cli('n2', 'monitor', 'add', 'space', 'type=disk', 'path=/', 'limit=100%')
    c.wait_monitor('n1', 'space', 'Normal')
    assert 'fails on' in refusal(c, 'monitor', 'add', 'port', 'type=tcp', 'address=::1', 'port=9')
    c.cli('n1', 'monitor', 'set', 'space', 'interval=5s')
    assert values(c, 'n2', 'space')['interval'] == '5s'
    assert 'path=' in complete(c, 'monitor add m type=disk pa')
    assert complete(c, 'monitor add m type=di').split() == ['type=disk']

    c.cli('n1', 'address', 'add', 'web', f'{OTHER}/24')
    assert 'already' in refusal(c, 'address', 'add', 'web', OTHER)
    c.run_in('c', 'ping', '-c1', '-W5', OTHER)
    c.cli('n1', 'address', 'set', OTHER, 'address=10.90.0.102/24', '--yes')
    c.run_in('c', 'ping', '-c1', '-W5', '10.90.0.102')
    c.cli('n1', 'config', 'revert', '--yes')
    c.cli('n2', 'address', 'remove', OTHER, '--yes')
    assert values(c, 'n1', 'web')['address'] == f'{VIP}/24'

    told = Path(c.dir, 'told')
    c.cli('n1', 'notify', 'add', 'web', '--', '/bin/sh', '-c', f'echo "it moved" >>{told}')
    assert c.told('app') == starts
    c.cli('n1', 'group', 'move', 'web', '--wait')
    c.wait('the notification', lambda: told.exists() and 'it moved' in told.read_text())
    c.cli('n1', 'notify', 'remove', 'web')
    c.cli('n1', 'monitor', 'set', 'space', 'name=room')
    c.cli('n1', 'monitor', 'remove', 'room')
    assert not c.status('n2')['monitors'] and not values(c, 'n2', 'web')['notify']


def test_group_is_built_and_removed_piece_by_piece(c):
    c.cli('n1', 'group', 'add', 'more', 'nodes=n2,n1', 'accept_split_brain_risk=true', '--yes')
    for name in 'first', 'second':
        scripts = [f'{verb}={c.dir}/svc {name} {verb}' for verb in ('start', 'stop')]
        c.cli('n1', 'resource', 'add', 'more', name, 'type=exec', *scripts, '--yes')
        c.wait(name, lambda name=name: c.running(name) == ['n2'])
    c.cli('n2', 'resource', 'set', 'second', 'depends=first', '--yes')
    assert 'still needed' in refusal(c, 'resource', 'remove', 'first', '--yes')
    c.cli('n2', 'resource', 'remove', 'second', '--yes')
    assert (c.running('first'), c.running('second')) == (['n2'], [])
    c.cli('n2', 'group', 'remove', 'more', '--yes')
    assert not c.running('first')
    assert len(c.told('app')) == 1


@pytest.mark.slow
def test_links_come_and_go_under_a_running_group(use_cluster):
    c = use_cluster(make_supervised_cluster(3, links=2))
    c.heartbeat = [0]
    owner = c.up().wait_stable()
    c.wait_forwarding()
    with FakeServiceManager(c):
        c.cli('n1', 'link', 'add', *(f'{n}={c.address(n, 1)}' for n in c.names), '--yes')
        c.wait('two links', lambda: all(link_statuses(c, n) == ['Normal'] * 4 for n in c.names))
        c.wait_stable()
        c.wait_forwarding()
        c.cli('n2', 'link', 'remove', c.address('n1', 0), '--yes')
        c.wait('one link', lambda: all(link_statuses(c, n) == ['Normal'] * 2 for n in c.names))
    assert values(c, 'n3', 'node:n1')['links'] == c.address('n1', 1)
    assert c.address_owners() == [owner]


def test_fence_device_gets_its_password_on_all_nodes(use_cluster):
    c = use_cluster(PoweredCluster().up())
    c.wait_stable()
    c.wait_forwarding()
    keys = [f'agent={BIN}/fence_holdfast_ipmi', 'ip=10.80.0.102', 'username=admin', 'cipher=3']
    keys += ['workaround_flags=opensesspriv', 'nodes=n2']
    c.cli('n2', 'fence', 'add', 'new', *keys, '--password-file', f'{c.dir}/bmc.secret', '--yes')
    assert values(c, 'n1', 'n2')['fence'] == 'bmc-n2,new'
    [secret] = Path(c.dir).glob('new-*.secret')
    assert secret.stat().st_mode & 0o777 == 0o600
    assert all('SecretPut' in Path(c.dir, f'{n}.log').read_text() for n in c.names)
    assert 'new' in complete(c, 'fence remove n')
    c.cli('n1', 'fence', 'remove', 'bmc-n2', '--yes')
    assert 'new' in c.cli('n1', 'fence', 'test', 'n2').stdout


def maintenance(c, node):
    return [p for p in c.status(node)['verdict']['problems'] if p['code'].endswith('maintenance')]


def test_maintenance_has_an_author_a_reason_and_an_end(c):
    assert 'one line' in refusal(c, 'maintenance', 'on', '--reason', 'a\nb')
    c.cli('n2', 'maintenance', 'on', '--group', 'web', '--reason', 'new "disk"', '--for', '1h')
    [problem] = maintenance(c, 'n1')
    assert problem['command'] == 'holdfast maintenance off --group web'
    assert (problem['author'], problem['reason']) == ('root', 'new "disk"')
    assert 3500 < problem['until_wall_us'] / 1e6 - time.time() <= 3600
    assert 'new "disk"' in c.cli('n1', 'status', check=False).stdout

    c.cli('n1', 'maintenance', 'on', '--group', 'web', '--for', '2s')
    c.wait('the end', lambda: not maintenance(c, 'n2'), limit=60)
    assert 'its time is over' in c.cli('n2', 'events').stdout
    c.cli('n1', 'maintenance', 'on', '--group', 'web')
    assert [p['until_wall_us'] for p in maintenance(c, 'n2')] == [None]


@pytest.mark.parametrize('words', ['group move web --wait', 'drill web --yes --force'])
def test_failed_start_ends_a_move_or_a_drill_with_its_cause(c, words):
    owner = c.wait_group('n1', 'web')['current']
    other = 'n2' if owner == 'n1' else 'n1'
    c.order('app', 'start', other)
    result = c.cli('n1', *words.split(), check=False)
    assert result.returncode == 1
    assert re.search(r'app.*(exit|status)', result.stdout + result.stderr)
    assert 'timed out' not in result.stdout + result.stderr
    c.wait_group('n1', 'web', current=[owner])


def complete(c, line):
    command = [f'{BIN}/holdfast', '__complete', *line.split()]
    return sh('env', f'HOLDFAST_SOCKET={c.socket("n1")}', *command).stdout


def test_history_tells_who_changed_what_and_revives_no_token(c):
    c.cli('n1', 'token', 'create', 'old')
    c.cli('n2', 'set', 'web', 'restarts=3')
    wanted = log(c, 'n1')[0]
    assert wanted['command'] == 'set web' and 'root' in wanted['author']
    assert wanted['differences'] == ['group web: restarts: 3 added']

    c.power_off('n2')
    c.wait_group('n1', 'web', current=['n1'])
    c.wait_members('n1', ['n1', 'n3'])
    c.cli('n1', 'set', 'web', 'restarts=4', 'comment=away')
    c.cli('n1', 'token', 'revoke', 'old')
    c.boot('n2')
    c.wait_members('n2', ['n1', 'n2', 'n3'])
    c.wait('the missed change', lambda: values(c, 'n2', 'web')['comment'] == 'away')
    c.wait_agreed()
    c.wait_forwarding()
    commands = [version['command'] for version in log(c, 'n2')]
    assert commands == ['token revoke old', 'set web', 'set web', 'token create old', None]
    assert 'restarts: 3 -> 4' in c.cli('n2', 'config', 'log').stdout

    assert 'no reachable node has' in refusal(c, 'config', 'revert', '99', '--yes')
    c.cli('n2', 'config', 'revert', str(wanted['version']), '--yes')
    assert (values(c, 'n1', 'web')['restarts'], values(c, 'n1', 'web')['comment']) == ('3', '')
    assert 'old' not in c.cli('n1', 'token', 'list').stdout


def test_no_text_of_an_edit_is_dropped(c):
    c.cli('n1', 'set', 'web', 'restarts=3')
    previous = Path(c.dir, 'n1/conf.previous')
    c.wait('the backup', previous.exists)
    before = previous.read_text()
    c.cli('n1', 'token', 'create', 'ci')
    c.wait('the file', lambda: 'tokens' in Path(c.dir, 'n1/conf').read_text())
    assert previous.read_text() == before

    monitor = 'monitors = ( { name = \\"space\\"; type = \\"disk\\"; path = \\"/\\"; } );'
    assert edit(c, f'sed -i "\\$a {monitor}"').returncode == 0
    assert [m['name'] for m in c.status('n2')['monitors']] == ['space']
    result = edit(c, 'sed -i s/\\"view\\"/\\"configure\\"/')
    assert result.returncode == 1 and 'that Holdfast writes' in result.stderr


# ---- An operation always ends ----


def wait_for_end(c, victim):
    c.wait('the end', lambda: not journals(c, 'n2', 'open'), limit=120)
    if victim == 'node':
        c.wait_group('n2', 'web', current=['n2'])
        c.boot('n1')
    c.wait('the end on n1', lambda: not journals(c, 'n1', 'open'), limit=60)
    c.wait_agreed()
    c.wait_forwarding()
    return c.wait_group('n1', 'web')['current']


SLOW = pytest.mark.slow


@pytest.mark.parametrize('victim', ['client', 'runner', pytest.param('node', marks=SLOW)])
def test_interrupted_change_is_finished_or_undone(c, victim):
    """The change restarts the group."""
    for record in range(1, 10):
        before = values(c, 'n1', 'web')
        owner = c.wait_group('n1', 'web')['current']
        address = f'10.90.0.{110 + record}/24'
        if not interrupt(c, ['set', 'web', f'address={address}', 'comment=new'], record, victim):
            break
        wait_for_end(c, victim)
        after = values(c, 'n1', 'web')
        assert after == values(c, 'n2', 'web')
        assert after in (before, {**before, 'address': address, 'comment': 'new'})
        assert victim == 'node' or c.running('app') == [owner]
    assert record > 2
    assert not c.events('n2', 'operation-failed')
    assert victim == 'client' or any(c.events('n2', name) for name in ENDED)


def test_interrupted_change_makes_its_move(c):
    owner = c.wait_group('n1', 'web')['current']
    assert interrupt(c, ['set', 'web', f'ban={owner}'], 2, 'runner')
    assert wait_for_end(c, 'runner') != owner


@SLOW
@pytest.mark.parametrize('victim', ['runner', 'node'])
@pytest.mark.parametrize('record', range(1, 6))
def test_interrupted_harmful_change_is_undone(c, victim, record):
    before = values(c, 'n1', 'app')
    assert interrupt(c, ['set', 'app', 'start=/bin/false'], record, victim)
    wait_for_end(c, victim)
    assert values(c, 'n1', 'app') == values(c, 'n2', 'app') == before
    assert not c.events('n2', 'operation-failed')


@SLOW
@pytest.mark.parametrize('record', [2, 3, 4])
def test_interrupted_removal_of_a_node_is_finished(use_cluster, record):
    c = use_cluster(make_supervised_cluster(4).up())
    c.wait_stable()
    c.wait_forwarding()
    with FakeServiceManager(c):
        assert interrupt(c, ['node', 'remove', 'n4'], record, 'runner')
        c.names, c.others = c.names[:3], [*c.others, 'n4']
        c.wait('the end', lambda: journals(c, 'n2', 'ended'), limit=120)
        c.wait('three nodes', lambda: all(known_node_names(c, n) == c.names for n in c.names))
    assert [journal['state'] for journal in journals(c, 'n2', 'ended')] == ['finished']
    c.wait('n4 to end', lambda: c.agents['n4'].poll() == 78)
    c.wait_stable()
