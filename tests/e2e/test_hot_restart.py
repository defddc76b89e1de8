# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a new daemon resumes from the state of a killed or upgraded one
(docs/design/kernel.md, K16).
"""
import os
import signal
import struct
import time

import pytest

import lib
from lib import SETTLE_TIME, VIP, check, check_single_owner, other_node, report, node_state
from test_arbiter import GATEWAY, Pair
from test_hostile import view_epochs
from test_bpf_datapath import (
    make_bpf_cluster,
    wait_new_owner_answers,
    check_no_request_lost,
    wait_datapath_ready,
)

pytestmark = pytest.mark.root

RESTART_DELAY_S = 2  # seconds until the service manager restarts the daemon
CORE_OFFSET = 4096  # offset of the core's state in the file `memory` (MANAGER_CORE_OFFSET)


def has_resumed(c, node):
    return bool([e for e in c.events(node, 'agent-resumed')])


def kill_and_start(c, node, seconds=RESTART_DELAY_S):
    c.kill_agent(node)
    time.sleep(seconds)
    c.start(node)
    c.wait('the next agent to answer', lambda: c.status(node))
    if not has_resumed(c, node):
        reasons = [e['text'] for e in c.events(node, 'agent-not-resumed')]
        check(False, f'the daemon did not resume: {reasons}')


def test_killed_owner_resumes_without_outage(use_cluster):
    """Clients notice nothing when the owner's daemon gets SIGKILL and is restarted after 2 s."""
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    before, since = view_epochs(c), w.now()
    kill_and_start(c, owner)
    for n in c.names:
        if n != owner:
            c.wait(f'{n} to hear it again', lambda n=n: node_state(c, n, owner) == 'member')
    time.sleep(SETTLE_TIME)
    check(view_epochs(c) == before, f'views changed: {before}, {view_epochs(c)}')
    check(c.address_owners() == [owner], 'the group moved')
    check_single_owner(w, since, w.now())
    outage = check_no_request_lost(c, w, since)
    # The resumed daemon must handle commands normally.
    c.cli(owner, 'group', 'move', 'web', other_node(c, owner), '--wait')
    c.wait('one owner', lambda: c.address_owners() == [other_node(c, owner)])
    check_single_owner(w, since, w.now())
    report(f'no reply lost, longest silence {outage:.0f} ms, no view changed')


@pytest.mark.slow
def test_all_daemons_killed_at_once(use_cluster):
    """If all daemons are killed, the leases expire and the service stops. After the restart, one
    node serves again.
    """
    c = use_cluster(make_bpf_cluster().up())
    _, w = wait_datapath_ready(c)
    since = w.now()
    for n in c.names:
        c.kill_agent(n)
    time.sleep(RESTART_DELAY_S)
    check(
        not w.answering_nodes(w.now() - 300000, w.now()), 'an address is answered without any lease'
    )
    for n in c.names:
        c.start(n)
    owner = c.wait_stable()
    c.wait('it to answer', lambda: w.answering_nodes(w.now() - 200000, w.now()) == [owner])
    check_single_owner(w, since, w.now())
    report(f'outage {w.outage_ms(since, w.now()):.0f} ms')


@pytest.mark.slow
def test_resumed_coordinator_performs_failover(use_cluster):
    """The owner loses power while the coordinator's daemon is dead. The restarted daemon performs
    the failover.
    """
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    if owner == c.names[0]:  # the lowest-numbered node is the coordinator
        c.cli(owner, 'group', 'move', 'web', c.names[1], '--wait')
        owner = c.names[1]
        c.wait('it to answer', lambda: w.answering_nodes(w.now() - 200000, w.now()) == [owner])
    since = w.now()
    c.kill_agent(c.names[0])
    c.power_off(owner)
    time.sleep(RESTART_DELAY_S)
    c.start(c.names[0])
    new_owner = wait_new_owner_answers(c, w, owner)
    check(has_resumed(c, c.names[0]), 'the daemon did not resume')
    check_single_owner(w, since, w.now())
    report(f'{new_owner} answers, outage {w.outage_ms(since, w.now()):.0f} ms')


def running_start_programs(c):
    """Returns the pids of the start programs that are still running."""
    return lib.sh('pgrep', '-f', f'{c.dir}/.* start$', check=False).stdout.split()


@pytest.mark.slow
def test_services_survive_daemon_restart(use_cluster):
    """A service keeps running across a daemon restart, and the new daemon can stop it."""
    c = make_bpf_cluster()
    c.make_service()
    hosts = ', '.join(f'"{n}"' for n in c.names)
    c.groups = f'''( {{ name = "web"; nodes = [ {hosts} ]; accept_split_brain_risk = true;
  resources = ( {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; }}, \
{c.service("app", depends="fip1")} ); }} )'''
    use_cluster(c.up())
    owner, w = wait_datapath_ready(c)
    c.wait('the program to run', lambda: c.running('app') == [owner])
    # Wait until the start has completed. Otherwise the new daemon would repeat it.
    c.wait('its start to be recorded', lambda: c.group(owner, 'web')['status'] == 'Online')
    log, since = c.told('app'), w.now()
    kill_and_start(c, owner)
    for n in c.names:
        if n != owner:
            c.wait(f'{n} to hear it again', lambda n=n: node_state(c, n, owner) == 'member')
    time.sleep(SETTLE_TIME)
    check(c.told('app') == log, f'it was touched: {c.told("app")}')
    outage = check_no_request_lost(c, w, since)
    new_owner = other_node(c, owner)
    c.cli(owner, 'group', 'move', 'web', new_owner, '--wait')
    check(c.running('app') == [new_owner], 'it cannot be stopped any more')
    check(not c.double_starts(), 'it ran twice')
    report(f'no reply lost, longest silence {outage:.0f} ms, the program was not touched')


@pytest.mark.slow
def test_start_program_dies_with_daemon(use_cluster):
    """The daemon is killed while a start program is running. Only the daemon gets the signal, as
    under systemd. The start program must end too, so that it cannot continue after the group has
    moved.
    """
    c = make_bpf_cluster()
    c.make_service()
    hosts = ', '.join(f'"{n}"' for n in c.names)
    c.groups = f'''( {{ name = "web"; nodes = [ {hosts} ]; accept_split_brain_risk = true;
  resources = ( {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; }}, \
{c.service("app", depends="fip1")} ); }} )'''
    use_cluster(c.up())
    owner, _ = wait_datapath_ready(c)
    c.wait_group(owner, 'web', current=[owner])
    new_owner = other_node(c, owner)
    slow = f'{c.dir}/app.bad-slow-start'
    open(slow, 'w', encoding='ascii').close()
    c.cli(owner, 'group', 'move', 'web', new_owner)
    c.wait('it to be started there', lambda: c.told('app')[-1] == (new_owner, 'start'))
    os.kill(c.agents[new_owner].pid, signal.SIGKILL)
    c.agents[new_owner].wait()
    c.wait('its start to end', lambda: not running_start_programs(c))
    os.unlink(slow)
    c.start(new_owner)
    c.wait('the program to run once', lambda: len(c.running('app')) == 1)
    check(not c.double_starts(), 'it ran twice')
    report(f'runs on {c.running("app")[0]}')


@pytest.mark.slow
def test_resumed_daemon_probes_ocf_resources(use_cluster):
    """The new daemon probes OCF resources, leaves running ones alone, and restarts stopped ones."""
    c = make_bpf_cluster()
    state = f'{c.dir}/dummy.state'
    hosts = ', '.join(f'"{n}"' for n in c.names)
    c.groups = f'''( {{ name = "web"; nodes = [ {hosts} ]; accept_split_brain_risk = true;
  resources = ( {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; }},
    {{ type = "ocf"; name = "dummy"; agent = "heartbeat:Dummy"; depends = [ "fip1" ]; \
start_retries = 1; parameters = {{ state = "{state}"; }}; }} ); }} )'''
    use_cluster(c.up())
    owner, _ = wait_datapath_ready(c)
    # Wait for the start to finish, because touch(1) creates the file before it sets the time.
    c.wait('it to run', lambda: c.group(owner, 'web')['status'] == 'Online')
    born = os.stat(state).st_mtime_ns
    kill_and_start(c, owner)
    time.sleep(SETTLE_TIME)
    check(os.stat(state).st_mtime_ns == born, 'it was started again')
    c.kill_agent(owner)
    os.unlink(state)
    c.start(owner)
    c.wait('it to run again', lambda: os.path.exists(state))
    c.wait('the event resource-lost', lambda: c.events(owner, 'resource-lost'))
    check(c.address_owners() == [owner], 'the group moved')


def check_cold_start(c, w, node, why):
    """Checks that the new daemon does not resume and logs `why`, and that exactly one node serves
    again.
    """
    since = w.now()
    c.start(node)
    c.wait('the next agent to answer', lambda: c.status(node))
    c.wait(
        'it to say why', lambda: any(why in e['text'] for e in c.events(node, 'agent-not-resumed'))
    )
    owner = c.wait_stable()
    c.wait('one to answer', lambda: w.answering_nodes(w.now() - 200000, w.now()) == [owner])
    check_single_owner(w, since, w.now())


@pytest.mark.slow
def test_kill_during_update_forces_cold_start(use_cluster):
    """If the daemon is killed in the middle of updating its state, the next daemon starts cold."""
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    c.kill_agent(owner)
    with open(f'{c.dir}/{owner}/run/memory', 'r+b') as f:
        f.seek(lib.STATE_LOCK_OFFSET)
        f.write(b'\1')
    check_cold_start(c, w, owner, 'while updating its state')


@pytest.mark.slow
def test_crash_loop_forces_cold_start(use_cluster):
    """A crashing daemon resumes from its saved state three times. The fourth daemon assumes that
    this state causes the crashes, and starts cold.
    """
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    before = view_epochs(c)
    for _ in range(3):
        kill_and_start(c, owner, 0.3)
        c.wait(
            'it to be heard again', lambda: node_state(c, other_node(c, owner), owner) == 'member'
        )
    check(view_epochs(c) == before, 'views changed')
    c.kill_agent(owner)
    check_cold_start(c, w, owner, 'several times')


@pytest.mark.slow
def test_only_kills_count_as_a_crash_loop(use_cluster):
    """Planned restarts neither add to the kills nor hide them."""
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    before = view_epochs(c)
    for step, is_planned in enumerate((False, True, True, True, False, True, False), 1):
        if is_planned:
            c.agents[owner].send_signal(signal.SIGUSR2)
            c.agents[owner].wait()
        else:
            c.kill_agent(owner)
        c.start(owner)
        c.wait('the next agent to answer', lambda: c.status(owner))
        check(not c.events(owner, 'agent-not-resumed'), f'restart {step} was a cold start')
    check(view_epochs(c) == before, 'views changed')
    c.kill_agent(owner)
    check_cold_start(c, w, owner, 'several times')


@pytest.mark.slow
def test_stopped_node_stays_stopped_on_restart(use_cluster):
    """A node stopped for maintenance stays stopped when its daemon is killed or upgraded. It
    rejoins only after a start command or an ordinary restart of holdfastd.
    """
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    since, programs = w.now(), os.environ.get('NEXT', lib.BIN)
    c.cli(other_node(c, owner), 'node', 'stop', owner, '--yes', '--wait')
    new_owner = c.wait_owner([n for n in c.names if n != owner])

    def still(what, n):
        c.wait('the next agent to answer', lambda: c.status(owner))
        c.wait(
            'the next agent to say so',
            lambda: len(
                [e for e in c.events(owner, 'agent-started') if 'remains stopped' in e['text']]
            )
            == n,
        )
        time.sleep(SETTLE_TIME)
        for at in c.names:
            check(
                node_state(c, at, owner) in ('left', 'self'),
                f'{what}: {at} says that it is {node_state(c, at, owner)}',
            )
        check(c.address_owners() == [new_owner], f'{what}: {c.address_owners()}')

    c.kill_agent(owner)
    c.start(owner)
    still('killed', 1)
    upgrade = c.spawn(
        owner,
        [f'{programs}/holdfastd', '--hand-over', '--config', f'{c.dir}/{owner}/conf'],
        'hand-over.log',
    )
    c.agents[owner].wait()
    c.start(owner, programs)
    check(upgrade.wait() == 0, 'the upgrade says that it has failed')
    still('upgraded', 2)
    c.cli(new_owner, 'node', 'start', owner, '--wait')
    c.wait('it to be a member', lambda: node_state(c, new_owner, owner) == 'member')
    c.cli(new_owner, 'node', 'stop', owner, '--yes', '--wait')
    # This is the signal that `systemctl restart holdfast` sends.
    c.signal(owner, signal.SIGTERM, tree=False)
    c.agents[owner].wait()
    c.start(owner)
    c.wait('it to answer', lambda: c.status(owner))
    c.wait('it to be a member again', lambda: node_state(c, new_owner, owner) == 'member')
    c.cli(new_owner, 'cluster', 'stop', '--yes', '--wait')
    for n in c.names:
        c.kill_agent(n)
        c.start(n)
    for n in c.names:
        c.wait(f'{n} to answer', lambda n=n: c.status(n))
    time.sleep(SETTLE_TIME)
    check(c.address_owners() == [], f'the cluster was stopped: {c.address_owners()}')
    c.cli(new_owner, 'cluster', 'start', '--wait')
    c.wait_stable()
    check_single_owner(w, since, w.now())


def test_hot_upgrade_without_outage(use_cluster):
    """The daemon is upgraded to another build while a client is being served. The environment
    variable NEXT names the program directory of that build. By default the current build is used.
    """
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    before, since = view_epochs(c), w.now()
    programs, conf = os.environ.get('NEXT', lib.BIN), f'{c.dir}/{owner}/conf'
    with open(conf, encoding='utf-8') as f:
        text = f.read()
    # Edit the configuration file without applying it. If the new daemon read this file, it would
    # have to do a cold start.
    with open(conf, 'w', encoding='utf-8') as f:
        f.write(text.replace('10.90.0.200/24', '10.90.0.201/24'))
    edited = c.run_in(owner, f'{programs}/holdfastd', '--hand-over', '--config', conf, check=False)
    check(
        edited.returncode == 75
        and 'changes that were not applied' in edited.stderr + edited.stdout,
        f'{edited}',
    )
    with open(conf, 'w', encoding='utf-8') as f:
        f.write(text)
    upgrade = c.spawn(
        owner,
        [f'{programs}/holdfastd', '--hand-over', '--config', f'{c.dir}/{owner}/conf'],
        'hand-over.log',
    )
    ended = c.agents[owner].wait()
    check(ended == lib.EXIT_HOT_RESTART, f'exit status {ended}')
    with open(f'{lib.TOP}/packaging/holdfast.service', encoding='utf-8') as f:
        unit = f.read().splitlines()
    check(
        {f'SuccessExitStatus={ended}', f'RestartForceExitStatus={ended}'} <= set(unit),
        'systemd would record a failure, or start no successor',
    )
    c.run_in(
        owner,
        'env',
        'SERVICE_RESULT=success',
        f'{programs}/holdfastd',
        '--cleanup',
        '--config',
        conf,
    )  # as systemd does in ExecStopPost
    c.start(owner, programs)
    status = upgrade.wait()
    with open(f'{c.dir}/hand-over.log', encoding='utf-8') as f:
        output = f.read()
    check(status == 0 and 'has taken over' in output, f'{status}: {output}')
    texts = [e['text'] for e in c.events(owner, 'agent-resumed')]
    check(len(texts) == 1 and texts[0].startswith('replaced by'), f'{texts}')
    time.sleep(SETTLE_TIME)
    check(view_epochs(c) == before, f'views changed: {before}, {view_epochs(c)}')
    check(c.address_owners() == [owner], 'the group moved')
    check_single_owner(w, since, w.now())
    outage = check_no_request_lost(c, w, since)
    c.cli(owner, 'group', 'move', 'web', other_node(c, owner), '--wait')
    c.wait('one owner', lambda: c.address_owners() == [other_node(c, owner)])
    report(f'no reply lost, longest silence {outage:.0f} ms, no view changed')


def rename_saved_field(c, node, old, new):
    """Renames a field in the saved state, as if a different build had written that state."""
    with open(f'{c.dir}/{node}/run/memory', 'r+b') as f:
        # Read the sizes of the core's state and of the type description from the file header.
        core_size, types_size = struct.unpack('QQ', os.pread(f.fileno(), 16, 24))
        f.seek(CORE_OFFSET + core_size)
        types = f.read(types_size)
        check(types.count(b'\0' + old + b'\0') == 1, f'the core has no field {old}')
        types = types.replace(b'\0' + old + b'\0', b'\0' + new + b'\0')
        fnv1a = 0xCBF29CE484222325
        for byte in types:
            fnv1a = (fnv1a ^ byte) * 0x100000001B3 % 2**64
        os.pwrite(f.fileno(), types, CORE_OFFSET + core_size)
        os.pwrite(f.fileno(), struct.pack('Q', fnv1a), 40)


@pytest.mark.slow
def test_unmappable_state_is_not_resumed(use_cluster):
    """If a field of the lease state was renamed, a hot upgrade is rejected, and a daemon that is
    restarted after a kill starts cold.
    """
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    since, reason = (
        w.now(), 'cannot convert the saved state: lease.quorum_limit.us no longer exists'
    )
    rename_saved_field(c, owner, b'quorum_until', b'quorum_limit')
    upgrade = c.run_in(
        owner,
        f'{lib.BIN}/holdfastd',
        '--hand-over',
        '--config',
        f'{c.dir}/{owner}/conf',
        check=False,
    )
    check(upgrade.returncode == 75 and reason in upgrade.stderr, f'{upgrade}')
    check(upgrade.stderr.startswith('holdfastd: '), f'not a message for a person: {upgrade}')
    check(
        c.agents[owner].poll() is None and c.address_owners() == [owner], 'the old daemon has ended'
    )
    check_no_request_lost(c, w, since)
    c.kill_agent(owner)
    check_cold_start(c, w, owner, reason)


@pytest.mark.slow
def test_other_state_version(use_cluster):
    """A saved state with a different STATE_VERSION is never resumed, even if its fields are the
    same."""
    c = use_cluster(make_bpf_cluster().up())
    owner, w = wait_datapath_ready(c)
    since, reason = w.now(), 'this version of holdfastd cannot resume'
    with open(f'{c.dir}/{owner}/run/memory', 'r+b') as f:
        # the version follows the magic number
        (version,) = struct.unpack('Q', os.pread(f.fileno(), 8, 8))
        os.pwrite(f.fileno(), struct.pack('Q', version - 1), 8)
    upgrade = c.run_in(
        owner,
        f'{lib.BIN}/holdfastd',
        '--hand-over',
        '--config',
        f'{c.dir}/{owner}/conf',
        check=False,
    )
    check(upgrade.returncode == 75 and reason in upgrade.stderr, f'{upgrade}')
    check(
        c.agents[owner].poll() is None and c.address_owners() == [owner], 'the old daemon has ended'
    )
    check_no_request_lost(c, w, since)
    c.kill_agent(owner)
    check_cold_start(c, w, owner, reason)
    check(not has_resumed(c, owner), 'the state was resumed')


@pytest.mark.slow
def test_pair_hot_restart_without_peer(use_cluster):
    """Upgrades and kills the daemon while the peer is unreachable, and after the peer has stopped
    gracefully (K16a).
    """
    c = Pair()
    c.extra = f'arbiter = "{GATEWAY}"; stall_timeout = "20s"; startup_wait = "10m";'
    c.groups = make_bpf_cluster(nodes=2).groups
    use_cluster(c.up())
    owner, w = wait_datapath_ready(c)
    peer = other_node(c, owner)
    hand_over = [f'{lib.BIN}/holdfastd', '--hand-over', '--config', f'{c.dir}/{owner}/conf']

    def serves_alone():
        status = c.status(owner)
        return (
            status
            and status.get('view')
            and len(status['view']['members']) == 1
            and w.answering_nodes(w.now() - 200000, w.now()) == [owner]
        )

    c.power_off(peer)
    c.wait('the owner to serve alone', serves_alone)
    refused = c.run_in(owner, *hand_over, check=False)
    check(refused.returncode == 75 and 'did not stop cleanly' in refused.stderr, f'{refused}')
    check(c.agents[owner].poll() is None, 'the old daemon has ended')

    c.kill_agent(owner)
    c.wait('the lease to expire', lambda: not w.answering_nodes(w.now() - 200000, w.now()))
    since = w.now()
    c.start(owner)
    c.wait('the owner to serve again without startup_wait', serves_alone)
    report(
        f'silent peer: served again {(w.replies(since)[0][0] - since) / 1000:.0f} ms after start'
    )

    c.boot(peer)
    c.wait_stable()
    c.cli(owner, 'node', 'stop', peer, '--yes', '--wait')
    c.power_off(peer)
    c.wait('the owner to serve alone', serves_alone)
    since = w.now()
    upgrade = c.spawn(owner, hand_over, 'hand-over.log')
    c.wait('the old daemon to exit', lambda: c.agents[owner].poll() is not None)
    time.sleep(1)  # longer than an ordinary lease
    c.start(owner)
    check(upgrade.wait() == 0, 'the upgrade failed')
    kill_and_start(c, owner, 1)
    check(len(c.events(owner, 'agent-resumed')) == 2, 'a start was cold')
    check_no_request_lost(c, w, since)


@pytest.mark.slow
def test_muted_address_stays_muted(use_cluster):
    c = use_cluster(make_bpf_cluster().up())
    owner, _ = wait_datapath_ready(c)
    standby = other_node(c, owner)
    c.ip(standby, f'address add {VIP}/24 dev eth0')
    c.wait('the removal', lambda: c.events(standby, 'resource-offline'))
    time.sleep(SETTLE_TIME)
    kill_and_start(c, standby, 0)
    wait_datapath_ready(c)
    # The stopped daemon cannot remove the address, so only the kernel keeps it silent.
    c.stop_between_updates(standby)
    c.ip(standby, f'address add {VIP}/24 dev eth0')
    query = f"""
import select, socket
s = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
s.bind(('eth0', 0x806))
address = socket.inet_aton('{VIP}')
request = bytes.fromhex('0001080006040001') + s.getsockname()[4] + bytes(10) + address
s.sendto(request, ('eth0', 0x806, 0, 0, bytes([255] * 6)))
while select.select([s], [], [], 0.3)[0]:
    packet = s.recv(99)
    if packet[14:18] == address:
        print(packet[8:14].hex(':'))
"""
    c.client.terminate()
    replies = set(c.run_in('c', 'python3', '-c', query).stdout.split())
    c.thaw(standby)
    check(replies == {c.macs[owner]}, f'ARP replies came from {replies}')
