# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests holdfast-witness as a process, with simulated data nodes on loopback sockets."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import time

import pytest

from harness import BIN
from witness_rig import WITNESS, Pairs, Witness, wait_for

NOBODY = 65534
UNCONNECTED = '00000000:0000'  # in /proc/net/udp
SNAPSHOT_TYPE = 6  # at offset 24 of a datagram


@pytest.fixture
def witness(tmp_path):
    with contextlib.closing(Witness(tmp_path)) as instance:
        yield instance
        if os.path.exists(instance.log_path):
            print(instance.log())


@pytest.fixture
def make_pairs(witness):
    with contextlib.ExitStack() as stack:

        def make(count=1, **options):
            pairs = Pairs(witness.port, count, **options)
            stack.callback(pairs.close)
            return list(pairs)

        yield make


def join_all(witness, pairs):
    for pair in pairs:
        pair.join(witness)
    for pair in pairs:
        pair.wait_until_complete()
        witness.wait_for_state(pair.id, 'healthy')
        wait_for(lambda: witness.cluster(pair.id)['snapshot_bytes'], 'the witness has a snapshot')


def state_file(witness, cluster_id):
    return pathlib.Path(witness.state, cluster_id, 'state')


def open_attacker(witness):
    attacker = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    attacker.connect(('127.0.0.1', witness.port))
    return attacker


def receive_until_silent(attacker):
    attacker.settimeout(0.5)
    datagrams = []
    with contextlib.suppress(TimeoutError):
        while len(datagrams) < 1000:
            datagrams.append(attacker.recv(2048))
    return datagrams


def test_clusters_with_one_name_fail_over_separately(witness, make_pairs):
    witness.start()
    failing, other = make_pairs(2)
    join_all(witness, [failing, other])
    assert witness.run('status').returncode == 0
    lost = failing.fail_over()
    witness.wait_for_state(failing.id, 'degraded')
    nodes = witness.cluster(failing.id)['nodes']
    assert nodes[lost]['state'] == 'unreachable'
    assert nodes[lost]['last_heard_ms'] > nodes[1 - lost]['last_heard_ms']
    assert witness.run('status').returncode == 1
    assert witness.cluster(other.id)['state'] == 'healthy'
    assert other.count('stops') == 0


@pytest.mark.parametrize('stop', [signal.SIGTERM, signal.SIGKILL], ids=['stop', 'kill'])
def test_restart_keeps_the_records_and_disturbs_no_pair(witness, make_pairs, stop):
    witness.start()
    (pair,) = make_pairs()
    join_all(witness, [pair])
    assert witness.stop(stop) == (0 if stop == signal.SIGTERM else -stop)
    witness.start()
    wait_for(lambda: pair.nodes()[0]['witness_incarnation'] == 2, 'the next incarnation is heard')
    witness.wait_for_state(pair.id, 'healthy')
    assert pair.count('stops') == 0

    # Only the witness's disk can tell the second node of this command.
    first = pair.fail_over()
    second = 1 - first
    pair.suspend(second)
    wait_for(lambda: pair.count('commands'), 'the command is accepted')
    pair.power_off(second)
    witness.stop(stop)
    witness.start()
    pair.power_on(first)
    wait_for(lambda: pair.nodes()[first]['suspended'], 'the node has the record of the witness')


def test_restarted_witness_sends_first(witness):
    """The nodes cannot reach a witness with a new MAC address until it has sent something."""
    witness.start()
    with contextlib.closing(Pairs(witness.port)) as pairs:
        join_all(witness, list(pairs))
        remotes = read_queues(witness).keys() - {UNCONNECTED}
        witness.stop(signal.SIGKILL)
    assert len(remotes) == 2
    for remote in remotes:  # The second restart shows that a saved route is saved again.
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as node:
            node.bind(('127.0.0.1', int(remote.split(':')[1], 16)))
            node.settimeout(30)
            witness.start()
            assert node.recvfrom(2048)[1] == ('127.0.0.1', witness.port)
            assert witness.status()['clusters'][0]['state'] == 'silent'
            witness.stop()


def test_large_snapshot_passes_a_lossy_path(witness, make_pairs):
    witness.start()
    (pair,) = make_pairs(monitors=512)
    pair.lose_chunks(20)
    join_all(witness, [pair])
    assert witness.cluster(pair.id)['snapshot_bytes'] > 30000
    pair.power_off(0)
    pair.power_off(1)
    fetched = pair.count('snapshots')
    pair.power_on(0)
    wait_for(lambda: pair.count('snapshots') > fetched, 'the node has fetched the snapshot')


def test_node_without_state_returns_from_another_address(witness, make_pairs):
    witness.start()
    (pair,) = make_pairs()
    join_all(witness, [pair])
    pair.power_off(0)
    pair.power_off(1)
    fetched = pair.count('snapshots')
    pair.wipe_disk(0)
    pair.change_ports(0)
    pair.power_on(0)
    wait_for(lambda: pair.count('snapshots') > fetched, 'the node has fetched the snapshot')
    pair.power_on(1)
    pair.wait_until_complete()


@pytest.mark.parametrize(
    'listen, address',
    [('0.0.0.0', '127.0.0.7'), (None, '127.0.0.7'), (None, '::1')],
    ids=['ipv4', 'dual-stack-ipv4', 'dual-stack-ipv6'],
)
@pytest.mark.netns
def test_links_follow_changed_addresses(tmp_path, listen, address):
    """The nodes accept only replies from the address to which they have sent."""
    with contextlib.ExitStack() as stack:
        witness = stack.enter_context(contextlib.closing(Witness(tmp_path)))
        script = 'ip link set lo up && exec "$@"'
        witness.start(listen, prefix=['unshare', '--net', 'sh', '-c', script, 'sh'])
        enter = ['nsenter', f'--net=/proc/{witness.process.pid}/ns/net']
        pairs = Pairs(witness.port, address=address, links=2, prefix=enter)
        (pair,) = stack.enter_context(contextlib.closing(pairs))
        join_all(witness, [pair])
        survivor = 1 - pair.owner()
        pair.change_ports(survivor)
        pair.fail_over()  # which takes longer than the timeout of the old links

        def both_links_work():
            node = pair.nodes()[survivor]
            return node['links_from_witness'] == node['links_to_witness'] == 0b11

        wait_for(both_links_work, 'both links work in both directions')


def test_replay_redirects_nothing_and_amplifies_little(witness, make_pairs):
    witness.start()
    (pair,) = make_pairs(monitors=512)
    join_all(witness, [pair])
    recorded = pair.capture(0)
    pair.power_off(0)
    witness.wait_for_state(pair.id, 'degraded')
    with open_attacker(witness) as attacker:
        attacker.send(recorded['heartbeat'])
        assert len(receive_until_silent(attacker)) <= 1
        assert witness.cluster(pair.id)['state'] == 'degraded'

        began = time.monotonic()
        for _ in range(50):
            attacker.send(recorded['fetch'])
        attacker.settimeout(60)
        assert attacker.recv(2048)[24] == SNAPSHOT_TYPE
        replies = receive_until_silent(attacker)
        assert len(replies) <= 20 + 40 * (time.monotonic() - began)


def test_flood_does_not_keep_another_pair_from_failing_over(witness, make_pairs):
    witness.start()
    (victim,) = make_pairs(name='victim')
    (hostile,) = make_pairs(name='hostile', seed=1)
    join_all(witness, [victim, hostile])
    began = time.monotonic()
    hostile.power_off(1)
    hostile.flood(0)
    wait_for(lambda: witness.cluster(hostile.id)['snapshot_bytes'] > 70000, 'a huge offer is taken')
    wait_for(lambda: witness.cluster(hostile.id)['throttled'] > 1000, 'the flood is throttled')
    victim.fail_over()
    assert witness.cluster(victim.id)['throttled'] == 0
    assert witness.status()['rejected_datagrams'] > 0
    lines = witness.log().count(f'cluster {hostile.id}:')
    assert lines <= 11 * (2 + (time.monotonic() - began) // 10)


def read_queues(witness):
    """Returns the queued bytes and the drops of the witness's sockets, by their remote address."""
    rows = [line.split() for line in pathlib.Path('/proc/net/udp').read_text().splitlines()[1:]]
    return {
        row[2]: (int(row[4].split(':')[1], 16), int(row[-1]))
        for row in rows
        if row[1] == f'{socket.htonl(socket.INADDR_LOOPBACK):08X}:{witness.port:04X}'
    }


def test_stalled_witness_has_a_queue_for_each_node_and_drops_its_backlog(witness, make_pairs):
    witness.start()
    (pair,) = make_pairs(timeout_ms=500)
    join_all(witness, [pair])
    witness.process.send_signal(signal.SIGSTOP)
    with open_attacker(witness) as attacker:

        def overflow_shared_queue():
            for _ in range(1000):
                attacker.send(bytes(1200))
            return read_queues(witness)[UNCONNECTED][1] > 0

        wait_for(overflow_shared_queue, 'the shared queue is full')
    before = read_queues(witness)

    def count_growing_queues():
        return sum(size > before[remote][0] for remote, (size, _) in read_queues(witness).items())

    wait_for(lambda: count_growing_queues() == 2, 'the heartbeats of both nodes still arrive')

    pair.power_off(0)
    time.sleep(0.6)  # The queued heartbeats of the dead node must not count as signs of life.
    witness.process.send_signal(signal.SIGCONT)
    wait_for(lambda: not any(size for size, _ in read_queues(witness).values()), 'all is read')
    assert witness.cluster(pair.id)['nodes'][0]['last_heard_ms'] >= 600


def test_unwritable_cluster_fails_alone(witness, make_pairs):
    witness.start()
    broken, other = make_pairs(2)
    join_all(witness, [broken, other])
    obstacle = state_file(witness, broken.id).with_suffix('.new')
    wait_for(lambda: try_mkdir(obstacle), 'no write is in progress')
    broken.suspend(0)
    witness.wait_for_state(broken.id, 'failed')
    other.fail_over()
    obstacle.rmdir()
    witness.wait_for_state(broken.id, 'healthy')


def try_mkdir(path):
    with contextlib.suppress(FileExistsError):
        path.mkdir()
    return path.is_dir()


def test_damaged_file_affects_only_its_cluster(witness, make_pairs):
    witness.start()
    damaged, other = make_pairs(2)
    join_all(witness, [damaged, other])
    witness.stop()
    path = state_file(witness, damaged.id)
    contents = bytearray(path.read_bytes())
    contents[-20] ^= 1
    path.write_bytes(contents)
    witness.start()
    witness.wait_for_state(other.id, 'healthy')
    assert witness.cluster(damaged.id)['state'] == 'failed'
    assert f'cluster {damaged.id} is not served' in witness.log()
    witness.add(damaged.ticket())
    witness.wait_for_state(damaged.id, 'healthy')
    assert path.with_suffix('.damaged').read_bytes() == contents


def test_add_and_remove(witness, make_pairs, tmp_path):
    first, second = make_pairs(2)
    ticket = tmp_path / 'ticket'
    ticket.write_text(first.ticket() + '\n')
    added = json.loads(witness.run('add', '--json', ticket).stdout)
    assert (added['changed'], added['running']) == (True, False)
    assert witness.run('status').returncode == 3
    assert witness.cluster(added['id'])['state'] == 'stopped'
    witness.start()
    join_all(witness, [first, second])

    witness.stop()
    stored = state_file(witness, first.id).read_bytes()
    assert not json.loads(witness.run('add', '--json', ticket).stdout)['changed']
    assert state_file(witness, first.id).read_bytes() == stored
    witness.start()

    assert witness.run('remove', 'web').returncode == 1  # Both have this name.
    assert witness.run('remove', first.id).returncode == 0
    assert [entry['id'] for entry in witness.status()['clusters']] == [second.id]
    assert not state_file(witness, first.id).parent.exists()
    wait_for(lambda: first.nodes()[0]['members'] == 0b011, 'the pair continues alone')
    witness.wait_for_state(second.id, 'healthy')
    assert witness.run('remove', 'web').returncode == 0
    assert witness.status()['clusters'] == []


def test_errors_have_their_exit_codes(witness, make_pairs):
    (pair,) = make_pairs()
    assert witness.run('add', input='no ticket').returncode == 1
    assert witness.run('add', input=pair.ticket()[:-2]).returncode == 1
    assert not os.path.exists(witness.state)
    for arguments in ['vote'], ['remove'], ['status', 'web'], ['run', '--port', '0'], ['--what']:
        assert witness.run(*arguments).returncode == 64
    assert witness.run('--help').returncode == 0


def test_second_service_is_refused(witness, tmp_path):
    witness.start()
    assert witness.run('run', '--listen', '127.0.0.2', timeout=60).returncode == 1
    second = Witness(tmp_path / 'second', witness.port)
    (tmp_path / 'second').mkdir()
    same_port = ['--listen', '127.0.0.1', '--port', str(witness.port)]
    assert second.run('run', *same_port, timeout=60).returncode == 1
    assert witness.status()['running']


def test_service_manager_is_notified(witness):
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind('')
        manager.settimeout(60)
        name = '@' + manager.getsockname()[1:].decode()
        witness.start(env=dict(os.environ, NOTIFY_SOCKET=name))
        assert manager.recv(100) == b'READY=1'
        assert manager.recv(100) == b'WATCHDOG=1'


@pytest.mark.netns
def test_holdfast_status_shows_the_witness(witness, make_pairs):
    """On a machine that has a witness, but no configuration of holdfastd."""
    witness.start()
    (pair,) = make_pairs()
    cluster_id = witness.add(pair.ticket())
    environment = dict(os.environ, HOLDFAST_WITNESS_STATE_DIR=witness.state)
    environment.pop('HOLDFAST_SOCKET', None)
    script = 'for d in /etc/holdfast /run; do [ ! -d $d ] || mount -t tmpfs none $d; done; "$@"'
    command = ['unshare', '--mount', 'sh', '-c', script, 'sh', f'{BIN}/holdfast', 'status']
    result = subprocess.run([*command, '--json'], env=environment, capture_output=True, check=False)
    assert [entry['id'] for entry in json.loads(result.stdout)['clusters']] == [cluster_id]
    assert result.returncode == 1

    # Programs such as holdfast-notify ask for the status of the local holdfastd.
    local = [*command, '--local', '--json']
    result = subprocess.run(local, env=environment, capture_output=True, check=False)
    assert result.returncode == 3 and b'clusters' not in result.stdout


@pytest.fixture
def foreign_witness():
    """A state directory that belongs to another user, who can reach it."""
    directory = tempfile.mkdtemp()
    os.chmod(directory, 0o755)
    with contextlib.closing(Witness(directory)) as instance:
        os.mkdir(instance.state, 0o700)
        os.chown(instance.state, NOBODY, NOBODY)
        yield instance
    shutil.rmtree(directory)


@pytest.mark.root
def test_root_acts_as_the_owner_of_the_state(foreign_witness, make_pairs, tmp_path):
    first, second = make_pairs(2)
    foreign_witness.start()
    foreign_witness.add(first.ticket())
    owners = set()
    for path in pathlib.Path(foreign_witness.state).rglob('*'):
        with contextlib.suppress(FileNotFoundError):  # The service renames a file at each write.
            owners.add(path.lstat().st_uid)
    assert owners == {NOBODY}
    credentials = pathlib.Path(f'/proc/{foreign_witness.process.pid}/status').read_text()
    assert 'CapPrm:\t0000000000000000' in credentials

    scratch = Witness(tmp_path)
    planted = pathlib.Path(foreign_witness.state, scratch.add(second.ticket()))
    secret = tmp_path / 'of-root'
    secret.mkdir(0o700)
    planted.symlink_to(secret)
    assert foreign_witness.run('add', input=second.ticket()).returncode == 77
    assert list(secret.iterdir()) == []


@pytest.mark.root
def test_runs_as_process_1_with_an_arbitrary_user(foreign_witness):
    os.chown(foreign_witness.state, 54321, 54321)
    program = shutil.copy(WITNESS, os.path.dirname(foreign_witness.state))
    os.chmod(program, 0o755)  # as in the package, whatever the umask of the build
    container = ['unshare', '--pid', '--kill-child', '--setuid', '54321', '--setgid', '54321']
    foreign_witness.start(prefix=[*container, 'sh', '-c', f'shift; exec {program} "$@"', 'sh'])
    parent = foreign_witness.process.pid
    child = int(pathlib.Path(f'/proc/{parent}/task/{parent}/children').read_text())
    os.kill(child, signal.SIGTERM)
    assert foreign_witness.process.wait(60) == 0
    foreign_witness.process = None
