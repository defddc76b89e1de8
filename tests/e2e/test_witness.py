# SPDX-License-Identifier: GPL-3.0-or-later
"""Pairs with a witness that lacks the cluster key (docs/design/witness.md).

The witness is the real holdfast-witness, and runs as the user nobody.
"""
import json
import os
import shutil
import signal
import tarfile
import time
from pathlib import Path

import pytest

from lib import (
    BIN,
    SETTLE_TIME,
    VIP,
    Cluster,
    Failure,
    Varlink,
    check_lost_requests,
    check_single_owner,
    sh,
    trigger_failover,
)
from power import PoweredCluster
from test_member_change import FakeServiceManager, apply_config, known_node_names
from test_volumes import VolumeCluster, start_cluster
from test_voters import FORCE, shut_down, wait_problem

pytestmark = pytest.mark.root
WITNESS = 'n3'
SECRET = 'a-secret-of-the-configuration'
HOSTS = ('n1', 'n2')
SECOND_ADDRESS = '10.90.0.101'
SLOW_RESTART = 1.5  # seconds; longer than a lease


class Pair(Cluster):
    def __init__(self, nodes=3, **kw):
        super().__init__(nodes=nodes, witnesses=[WITNESS], keyless=True, **kw)
        self.env['INVOCATION_ID'] = 'test'  # Only a supervised daemon does hot restarts.

    def wait_healthy(self):
        def verdict(node):
            return (self.status(node) or {'verdict': {'level': 'no reply'}})['verdict']

        def is_healthy():
            return all(verdict(node)['level'] == 'healthy' for node in self.daemons)

        try:
            self.wait('a healthy cluster', is_healthy)
        except Failure as error:
            raise Failure(f'{error}: {[verdict(node) for node in self.daemons]}') from None
        return self

    def witness_files(self):
        """Returns the contents of everything that the witness stores."""
        paths = Path(self.dir, WITNESS).rglob('*')
        return {path: path.read_bytes() for path in paths if path.is_file()}

    def witness_status(self):
        result = sh(*self.witness_command(WITNESS, 'status', '--json'), check=False)
        return json.loads(result.stdout)

    def cluster_keys(self):
        return [word for word in Path(self.dir, 'key').read_text().split() if len(word) == 64]

    def count_starts(self):
        return len(self.events('n1', 'group-online'))


def other(node):
    return HOSTS[node == HOSTS[0]]


def miss_change(c, first, change, keeps_copy=True):
    """Makes a change while `first` is off, and then leaves `first` alone with the witness. Without
    its copy of the configuration, the witness is like one of version 0.11.0."""
    second = other(first)
    c.power_off(first)
    c.wait_members(second, [second, WITNESS])
    change(second)
    c.power_off(second)
    if not keeps_copy:
        c.power_off(WITNESS)
        for path in Path(c.dir, WITNESS).glob('state/*/config'):
            path.unlink()
        c.boot(WITNESS)
    c.boot(first)


def take_turns(c, first, change, keeps_copy=True):
    miss_change(c, first, change, keeps_copy)
    c.wait_members(first, [first, WITNESS])


def check_stop_is_remembered(c):
    c.wait_group('n1', 'web')
    take_turns(c, 'n1', lambda node: c.cli(node, 'group', 'stop', 'web', '--wait'))
    c.wait_group('n1', 'web', 'Offline')
    wait_problem(c, 'n1', 'group-stopped')
    assert not c.has_address('n1')
    c.cli('n1', 'group', 'start', 'web', '--wait')


def test_failover_and_remembered_command(use_cluster):
    c = use_cluster(Pair().up()).wait_healthy()
    old, _, _, since = trigger_failover(c, c.power_off)
    check_single_owner(c.watch, since, c.watch.now())
    c.boot(old)
    c.wait_healthy()
    check_stop_is_remembered(c)


def list_tokens(c, node):
    return [t['name'] for t in json.loads(c.cli(node, 'token', 'list', '--json').stdout)['tokens']]


def wait_token_in_file(c, node, name, is_present):
    path = Path(c.dir, node, 'conf')
    c.wait('the file', lambda: (f'"{name}"' in path.read_text()) == is_present)


def create_token(c, node, name):
    c.cli(node, 'token', 'create', name, '--role', 'view', '--expires', '1d')
    wait_token_in_file(c, node, name, True)


def revoke_token(c, node, name):
    c.cli(node, 'token', 'revoke', name)
    wait_token_in_file(c, node, name, False)


def test_missed_change_is_not_discarded(use_cluster):
    """The witness knows that there was a change, but does not have its text."""
    c = use_cluster(Pair().up()).wait_healthy()

    def change(node):
        assert 'that are reachable' in c.cli(node, 'set', 'web', 'comment=first', '--yes').stdout
        revoke_token(c, node, 'stolen')

    create_token(c, 'n1', 'stolen')
    take_turns(c, 'n1', change, keeps_copy=False)
    edited = Path(c.dir, 'edited')
    edited.write_text(c.config_text('n1').replace('name = "web";', 'name = "web"; comment = "x";'))
    for command in (
        ['set', 'web', 'failback=auto', '--yes'],
        ['token', 'create', 'other', '--role', 'view', '--expires', '1d'],
        ['token', 'revoke', 'stolen'],
        ['config', 'apply', edited, '--yes'],
    ):
        refused = c.cli('n1', *command, check=False)
        assert refused.returncode == 1 and 'missed a change' in refused.stderr, command
    with Varlink(c.socket('n1')) as client:  # like a client of the previous release
        client.call('ConfigPut', id='old', offset=0, text=edited.read_text())
        prepared = client.call('ConfigPrepare', id='old')['parameters']
        refused = client.call('ConfigCommit', hash=prepared['hash'])
        assert refused['parameters']['outcome'] == 'missed-change'
    c.boot('n2')
    c.wait('the change to reach n1', lambda: 'first' in c.cli('n1', 'config', 'show').stdout)
    c.wait_healthy()
    assert list_tokens(c, 'n1') == []
    c.cli('n1', 'set', 'web', 'failback=auto', '--yes')


@pytest.mark.parametrize(
    'revokes, creates',
    [
        (True, True),
        pytest.param(True, False, marks=pytest.mark.slow, id='result equals the missed text'),
        pytest.param(False, True, marks=pytest.mark.slow, id='result equals the active text'),
    ],
)
def test_discarding_a_missed_change_revives_no_token(use_cluster, revokes, creates):
    c = use_cluster(Pair().up()).wait_healthy()

    def change(node):
        if revokes:
            revoke_token(c, node, 'stolen')
        if creates:
            create_token(c, node, 'lost')

    if revokes:
        create_token(c, 'n1', 'stolen')
    take_turns(c, 'n1', change, keeps_copy=False)
    c.cli('n1', 'config', 'apply', '--force', f'{c.dir}/n1/conf', '--yes')
    create_token(c, 'n1', 'new')
    c.boot('n2')
    c.wait_healthy()
    for node in HOSTS:
        c.wait(f'the tokens of {node}', lambda: list_tokens(c, node) == ['new'])


def test_token_stays_revoked_after_a_change_in_ignorance(use_cluster):
    """No reachable node can tell n1 of the revocation, so n2 repeats it when it returns (C2a)."""
    c = use_cluster(Pair().up()).wait_healthy()
    create_token(c, 'n1', 'stolen')
    c.power_off('n1')
    c.wait_members('n2', ['n2', WITNESS])
    revoke_token(c, 'n2', 'stolen')
    for node in 'n2', WITNESS:
        c.power_off(node)
    c.boot('n1')
    c.wait('a forced quorum', lambda: c.cli('n1', *FORCE, check=False).returncode == 0)
    c.wait('the quorum', lambda: c.status('n1')['quorate'])
    create_token(c, 'n1', 'new')
    for node in 'n2', WITNESS:
        c.boot(node)
    c.wait_members('n2', c.names)
    for node in HOSTS:
        c.wait(f'the tokens of {node}', lambda: list_tokens(c, node) == ['new'])
    assert any('returned token stolen' in event['message'] for event in c.events('n2'))


def apply_edit(c, node, old, new, check=True):
    edited = Path(c.dir, 'edited')
    edited.write_text(Path(c.dir, node, 'conf').read_text().replace(old, new))
    return c.cli(node, 'config', 'apply', str(edited), '--yes', '--stop-groups', check=check)


def has_second_address(c, node):
    return SECOND_ADDRESS in c.run_in(node, 'ip', 'address').stdout


def test_missed_change_comes_from_the_witness(use_cluster):
    """The objects stay the same, so nothing but the text is missing."""
    c = use_cluster(Pair().up()).wait_healthy()
    create_token(c, 'n1', 'stolen')
    take_turns(c, 'n1', lambda node: revoke_token(c, node, 'stolen'))
    c.wait('the revocation', lambda: list_tokens(c, 'n1') == [])
    apply_edit(c, 'n1', VIP, SECOND_ADDRESS)
    c.boot('n2')
    c.wait_healthy()

    take_turns(c, 'n2', lambda node: apply_edit(c, node, SECOND_ADDRESS, VIP))
    c.wait('the new address', lambda: c.has_address('n2'))
    assert not [event['message'] for event in c.events('n2', 'config-failed')]
    assert not any(b'fip1"' in data for data in c.witness_files().values())


def test_way_out_if_the_witness_lacks_the_missed_change(use_cluster):
    c = use_cluster(Pair().up()).wait_healthy()
    old, new = f'"fip1"; address = "{VIP}', f'"fip2"; address = "{SECOND_ADDRESS}'
    miss_change(c, 'n2', lambda node: apply_edit(c, node, old, new), keeps_copy=False)
    assert 'has missed a change' in wait_problem(c, 'n2', 'config-differs')['message']
    assert 'force-quorum' in wait_problem(c, 'n2', 'action-required')['remedy']
    shut_down(c, WITNESS)
    c.wait('a forced quorum', lambda: c.cli('n2', *FORCE, check=False).returncode == 0)
    c.wait('the old address', lambda: c.has_address('n2'))

    for node in 'n1', WITNESS:
        c.boot(node)
    c.wait('the new address', lambda: any(has_second_address(c, node) for node in HOSTS))
    c.wait_healthy()
    assert not c.address_owners()
    c.cli('n2', 'set', 'web', 'comment=later', '--yes')


def test_change_that_the_witness_cannot_follow_is_refused(use_cluster):
    c = use_cluster(Pair().up()).wait_healthy()
    key = c.witness_keys[WITNESS]
    edits = [
        ('name = "e2e"', 'name = "other"'),
        (key, key[::-1]),
        ('witness = true;', 'witness = true; witness_port = 7000;'),
    ]
    for stopped in False, True:
        if stopped:
            c.cli('n1', 'cluster', 'stop', '--yes', '--wait')
        for old, new in edits:
            refused = apply_edit(c, 'n1', old, new, check=False)
            assert refused.returncode and 'cannot follow' in refused.stdout + refused.stderr, new
    c.cli('n1', 'cluster', 'start', '--wait')
    c.wait_healthy()


@pytest.mark.slow
def test_witness_outlasts_a_slow_change_of_the_voters(use_cluster):
    c = use_cluster(Pair(detection='3s').up()).wait_healthy()
    c.wait_group('n1', 'web', current=['n1'])
    c.power_off('n2')
    c.wait_members('n1', ['n1', WITNESS])
    shut_down(c, WITNESS)
    c.wait_members('n1', ['n1'])
    assert c.has_address('n1') and not c.events('n1', 'lease-expired')


def impersonate(c, key):
    """Runs holdfastd in the place and with the address of n2, but with another cluster key."""
    path = Path(c.dir, 'stolen-key')
    path.touch(0o600)
    path.write_text(key + '\n')
    c.write_config('n2', c.config_text('n2').replace(f'"{c.dir}/key"', f'"{path}"'))
    c.start('n2')
    c.wait('the impostor to start', lambda: c.status('n2'))


def count_refused(c, reason):
    return c.status('n1')['counters']['refused'][reason]


def test_stolen_witness_gives_no_command_and_no_secret(use_cluster):
    c = Pair()
    c.groups = c.default_groups().replace('name = "web";', f'name = "web"; comment = "{SECRET}";')
    use_cluster(c.up()).wait_healthy()
    c.cli('n1', 'group', 'move', 'web', 'n1', '--wait')
    stolen = b''.join(c.witness_files().values())
    witness_key, (cluster_key,) = c.witness_keys[WITNESS], c.cluster_keys()
    assert bytes.fromhex(witness_key) in stolen and b'fip1' in stolen  # The search can succeed.
    for secret in SECRET.encode(), cluster_key.encode(), bytes.fromhex(cluster_key):
        assert secret not in stolen
    assert c.dir.encode() not in stolen  # The configuration is full of such paths.

    # The channel closes a connection from the witness's address before any handshake.
    c.run_in(WITNESS, 'bash', '-c', f'cat </dev/tcp/{c.address("n1", 0)}/7411')
    refusal = f'connection from {c.address(WITNESS, 0)}'
    c.wait('the refusal', lambda: refusal in Path(c.dir, 'n1.log').read_text())

    # The attacker also takes over the address of n2, and knows the configuration.
    shut_down(c, 'n2')
    c.reconnect('n2')
    before = count_refused(c, 'key')
    impersonate(c, witness_key)
    c.wait('its heartbeats to be refused', lambda: count_refused(c, 'key') > before + 5)
    for command in ('group', 'stop', 'web'), ('config', 'show'):
        result = c.cli('n2', '-H', 'n1', *command, check=False)
        assert result.returncode and 'rejected the cluster key' in result.stderr, result
    assert 'n2' not in c.status('n1')['view']['members']
    assert c.group('n1', 'web')['status'] == 'Online'


@pytest.mark.slow
def test_former_full_witness_is_refused(use_cluster):
    """A witness that was not converted still has the cluster key, and its old configuration."""
    c = use_cluster(Pair().up()).wait_healthy()
    c.kill_agent(WITNESS)
    c.wait_members('n1', HOSTS)
    shutil.rmtree(f'{c.dir}/{WITNESS}')
    c.witness_keys.clear()
    c.write_config(WITNESS)
    c.start(WITNESS)
    c.wait('its heartbeats to be refused', lambda: count_refused(c, 'key') > 5)
    assert c.cli(WITNESS, '-H', 'n1', 'group', 'list', check=False).returncode
    assert sorted(c.status('n1')['view']['members']) == list(HOSTS)


@pytest.mark.slow
def test_stale_replica_is_not_promoted(use_cluster):
    c = use_cluster(VolumeCluster(keyless=True))
    start_cluster(c)
    c.cli('n1', 'volume', 'create', 'db', '8M', '--wait')
    c.wait_replicas('n1', 'db', n1='in-sync', n2='in-sync')

    def write_alone(node):
        c.wait_group(node, 'db', current=[node])
        c.write(node, 'db', b'newer')

    take_turns(c, 'n1', write_alone)
    c.wait('a stale replica', lambda: 'stale' in str(c.status('n1')['verdict']))
    assert c.group('n1', 'db')['status'] != 'Online'
    c.boot('n2')
    assert c.read(c.wait_group('n1', 'db')['current'], 'db') == b'newer'


@pytest.mark.slow
def test_witness_restarts_disturb_nothing(use_cluster):
    c = use_cluster(Pair(links=2).up()).wait_healthy()
    watch, starts = c.start_watch(), c.count_starts()
    c.wait('replies', watch.replies)
    since = watch.now()
    for number in signal.SIGTERM, signal.SIGKILL:
        for waits in False, True:
            c.signal(WITNESS, number)
            c.agents[WITNESS].wait()
            if waits:
                c.wait_members('n1', HOSTS)
                c.wait(
                    'advice about the service',
                    lambda: 'start holdfast-witness' in c.cli('n1', 'status', check=False).stdout,
                )
            c.start(WITNESS)
            c.wait('the witness', lambda: c.witness_status()['running'])
            c.wait_healthy()
    check_lost_requests(c, watch, since, 2)
    assert c.count_starts() == starts and not c.events('n1', 'lease-expired')
    check_stop_is_remembered(c)


@pytest.mark.slow
def test_new_group_and_new_node(use_cluster):
    c = Pair(nodes=4)
    c.names.remove('n4')
    c.groups = c.default_groups()
    use_cluster(c.up()).wait_healthy()
    starts = c.count_starts()
    c.make_service()
    c.groups = c.groups.removesuffix(')') + (
        ', { name = "app"; nodes = [ "n1", "n2" ]; accept_split_brain_risk = true; '
        f'resources = ( {c.service("svc")} ); }} )'
    )
    result = apply_config(c, 'n2', c.config_text('n2'))
    assert WITNESS not in (result.stdout + result.stderr).replace(c.dir, '')
    c.wait_group('n1', 'app')
    c.wait_healthy()
    assert c.count_starts() == starts + 1

    c.names.append('n4')
    c.make_host('n4')
    c.write_config('n4')
    c.start_responder('n4')
    c.start('n4')
    with FakeServiceManager(c, delay=SLOW_RESTART):
        apply_config(c, 'n1', c.config_text('n1'))
        owner = c.wait_stable()
    assert c.count_starts() == starts + 1
    c.power_off(owner)  # The three others are a majority only with the witness.
    c.wait_group('n4', 'web', current=[other(owner)])


@pytest.mark.slow
def test_third_node_removed(use_cluster):
    """Until the change, the two nodes are a majority only with the witness (J12)."""
    c = Pair(nodes=4)
    c.groups = c.default_groups().replace(', "n4"', '')
    use_cluster(c.up()).wait_healthy()
    starts = c.count_starts()
    c.cli('n1', 'node', 'stop', 'n4', '--yes', '--wait')
    with FakeServiceManager(c, delay=SLOW_RESTART):
        c.cli('n1', 'node', 'remove', 'n4', '--yes')
        c.wait(
            'a healthy pair',
            lambda: all(known_node_names(c, node) == [*HOSTS, WITNESS] for node in HOSTS)
            and all(c.status(node)['verdict']['level'] == 'healthy' for node in HOSTS),
        )
    assert c.count_starts() == starts


def test_no_hand_over_while_the_lease_needs_the_witness(use_cluster):
    c = use_cluster(Pair().up()).wait_healthy()
    _, owner, _, _ = trigger_failover(c, c.power_off)
    command = f'{BIN}/holdfastd', '--hand-over', '--config', f'{c.dir}/{owner}/conf'
    result = c.run_in(owner, *command, check=False)
    assert result.returncode == 75 and 'with the witness' in result.stderr + result.stdout
    assert c.agents[owner].poll() is None


@pytest.mark.slow
def test_cluster_key_rotation(use_cluster):
    """The snapshot must be readable with the new key, although no record has changed."""
    c = use_cluster(Pair().up()).wait_healthy()
    c.cli('n1', 'group', 'move', 'web', 'n1', '--wait')
    epoch = c.status('n1')['view']['epoch']

    def reload_keys():
        before = c.witness_files()
        for node in HOSTS:
            c.signal(node, signal.SIGHUP, tree=False)
        c.wait('a new seal', lambda: c.witness_files() != before)
        time.sleep(SETTLE_TIME)

    sh(f'{BIN}/holdfast', 'keygen', '--rotate', f'{c.dir}/key')
    reload_keys()
    Path(c.dir, 'key').write_text(c.cluster_keys()[0] + '\n')
    reload_keys()
    assert c.status('n1')['view']['epoch'] == epoch
    for node in HOSTS:
        c.power_off(node)
    c.boot('n2')
    c.wait_group('n2', 'web', current=['n2'])


@pytest.mark.slow
def test_commands_leave_the_witness_out(use_cluster):
    c = use_cluster(Pair().up()).wait_healthy()
    for command in 'stop', 'reboot', 'standby', 'remove':
        options = () if command == 'standby' else ('--yes',)
        result = c.cli('n1', 'node', command, WITNESS, *options, check=False)
        assert result.returncode and 'holdfast-witness' in result.stderr, result
    assert 'is a witness' in c.cli('n1', '-H', WITNESS, 'status', check=False).stderr
    for command in (
        'config diff',
        'events',
        'explain --list',
        'fence status',
        'may reboot n2',
        f'may reboot {WITNESS}',
        f'simulate --down {WITNESS}',
        'simulate --down n1',
        'drill web --yes',
        f'backup {c.dir}/backup.tar.gz',
        f'report {c.dir}/report.tar.gz',
    ):
        assert WITNESS not in c.cli('n1', *command.split()).stderr, command
    with tarfile.open(f'{c.dir}/report.tar.gz') as report:
        text = b''.join(report.extractfile(m).read() for m in report if m.isfile())
    assert b'witness_key' in text and c.witness_keys[WITNESS].encode() not in text

    c.cli('n1', 'cluster', 'stop', '--yes', '--wait')
    wait_problem(c, 'n1', 'cluster-stopped')
    assert c.agents[WITNESS].poll() is None
    c.cli('n1', 'cluster', 'start', '--wait')
    c.wait_healthy()


@pytest.mark.slow
def test_two_clusters_share_a_witness(use_cluster):
    """Both clusters even have the same name, as clusters of different owners may."""

    class TwoPairs(Pair):
        def config_text(self, node):
            """n4 and n5 are a second cluster, with their own cluster key and witness key."""
            if node in HOSTS:
                return super().config_text(node)
            text = super().config_text(node).replace(self.witness_keys[WITNESS], second_key)
            for old, new in ('n1', 'n4'), ('n2', 'n5'):
                text = text.replace(f'"{old}"', f'"{new}"')
                text = text.replace(f'"{self.address(old, 0)}"', f'"{self.address(new, 0)}"')
            return text.replace('/key"', '/key2"').replace('.200/24', '.201/24')

    second_key = os.urandom(32).hex()
    c = use_cluster(TwoPairs().up()).wait_healthy()
    epoch = c.status('n1')['view']['epoch']
    sh(f'{BIN}/holdfast', 'keygen', f'{c.dir}/key2')
    for node in 'n4', 'n5':
        c.others.append(node)
        c.make_host(node)
        c.write_config(node)
        c.start_responder(node)
        c.start(node)
    sh(*c.witness_command(WITNESS, 'add'), input=c.ticket('n4'))
    c.wait_members('n4', ['n4', 'n5', WITNESS])
    c.wait_group('n5', 'web', current=['n4'])
    assert len(c.witness_status()['clusters']) == 2
    c.power_off('n4')
    c.wait_group('n5', 'web', current=['n5'])
    assert c.status('n1')['view']['epoch'] == epoch
    trigger_failover(c, c.power_off)


class FencedPair(Pair, PoweredCluster):
    def __init__(self):
        # Without the witness, the status warns if a power-off has outlasted this delay.
        super().__init__(fencing='priority_delay = "auto";')
        del self.devices[f'bmc-{WITNESS}']
        self.levels[WITNESS] = []


@pytest.mark.slow
def test_fenced_pair_fails_over_and_loses_its_witness(use_cluster):
    c = use_cluster(FencedPair().up()).wait_healthy()
    result = c.cli('n1', 'fence', 'off', WITNESS, '--yes', check=False)
    assert result.returncode and 'no node' not in result.stderr, result
    owner = c.wait_stable()
    c.crash(owner)
    c.wait_group(other(owner), 'web', current=[other(owner)])
    c.wait_healthy()

    starts = len(c.events(other(owner), 'group-online'))
    sh(*c.witness_command(WITNESS, 'remove', 'e2e'))
    c.wait_members('n1', HOSTS)
    with FakeServiceManager(c):
        c.cli('n1', 'node', 'remove', WITNESS, '--yes')
        c.wait_healthy()
    assert [node['name'] for node in c.status('n2')['nodes']] == list(HOSTS)
    assert len(c.events(other(owner), 'group-online')) == starts
