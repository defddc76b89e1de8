# SPDX-License-Identifier: GPL-3.0-or-later
"""Agents that are killed, and those that come after them (docs/kernel.md, K16)."""
import os
import signal
import struct
import time

import pytest

import lib
from lib import SETTLE, VIP, check, never_two, other, report, state_of
from test_arbiter import GATEWAY, Pair
from test_hostile import epochs
from test_kernel import cluster, heir_answers, nothing_lost, ready

pytestmark = pytest.mark.root

RESTART = 2  # seconds until the service manager starts the next one
CORE_AT = 4096  # offset of the core in the file `memory`: MANAGER_CORE_AT


def resumed(c, node):
    return bool([e for e in c.events(node, 'agent-resumed')])


def kill_and_start(c, node, seconds=RESTART):
    c.kill_agent(node)
    time.sleep(seconds)
    c.start(node)
    c.wait('the next agent to answer', lambda: c.status(node))
    if not resumed(c, node):
        why = [e['text'] for e in c.events(node, 'agent-not-resumed')]
        check(False, f'it did not go on: {why}')


def test_killed_owner(use_cluster):
    """kill -9, a new agent after 2 s: nobody notices."""
    c = use_cluster(cluster().up())
    owner, w = ready(c)
    before, since = epochs(c), w.now()
    kill_and_start(c, owner)
    for n in c.names:
        if n != owner:
            c.wait(f'{n} to hear it again', lambda n=n: state_of(c, n, owner) == 'member')
    time.sleep(SETTLE)
    check(epochs(c) == before, f'views changed: {before}, {epochs(c)}')
    check(c.holders() == [owner], 'the group moved')
    never_two(w, since, w.now())
    silence = nothing_lost(c, w, since)
    c.cli(owner, 'group', 'move', 'web', other(c, owner), '--wait')  # it works on as any other
    c.wait('one owner', lambda: c.holders() == [other(c, owner)])
    never_two(w, since, w.now())
    report(f'no reply lost, longest silence {silence:.0f} ms, no view changed')


@pytest.mark.slow
def test_killed_all(use_cluster):
    """All agents at once: nobody grants any more, so all goes dark; after the start one node serves."""
    c = use_cluster(cluster().up())
    _, w = ready(c)
    since = w.now()
    for n in c.names:
        c.kill_agent(n)
    time.sleep(RESTART)
    check(not w.answering(w.now() - 300000, w.now()), 'an address is answered without any lease')
    for n in c.names:
        c.start(n)
    owner = c.wait_stable()
    c.wait('it to answer', lambda: w.answering(w.now() - 200000, w.now()) == [owner])
    never_two(w, since, w.now())
    report(f'outage {w.outage_ms(since, w.now()):.0f} ms')


@pytest.mark.slow
def test_killed_coordinator(use_cluster):
    """The owner loses its power while the coordinator's agent is dead: its successor takes the failover up."""
    c = use_cluster(cluster().up())
    owner, w = ready(c)
    if owner == c.names[0]:  # the lowest node is the coordinator
        c.cli(owner, 'group', 'move', 'web', c.names[1], '--wait')
        owner = c.names[1]
        c.wait('it to answer', lambda: w.answering(w.now() - 200000, w.now()) == [owner])
    since = w.now()
    c.kill_agent(c.names[0])
    c.power_off(owner)
    time.sleep(RESTART)
    c.start(c.names[0])
    heir = heir_answers(c, w, owner)
    check(resumed(c, c.names[0]), 'it did not go on')
    never_two(w, since, w.now())
    report(f'{heir} answers, outage {w.outage_ms(since, w.now()):.0f} ms')


def starts(c):
    """Processes of start programs that have not ended."""
    return lib.sh('pgrep', '-f', f'{c.dir}/.* start$', check=False).stdout.split()


@pytest.mark.slow
def test_killed_with_programs(use_cluster):
    """What it had started runs on, is not started again, and can be stopped by its successor."""
    c = cluster()
    c.make_service()
    hosts = ', '.join(f'"{n}"' for n in c.names)
    c.groups = f'''( {{ name = "web"; nodes = [ {hosts} ]; accept_split_brain_risk = true;
  resources = ( {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; }}, {c.service("app", depends="fip1")} ); }} )'''
    use_cluster(c.up())
    owner, w = ready(c)
    c.wait('the program to run', lambda: c.running('app') == [owner])
    # a start that holdfastd has not seen finish is repeated by its successor
    c.wait('its start to be recorded', lambda: c.group(owner, 'web')['status'] == 'Online')
    log, since = c.told('app'), w.now()
    kill_and_start(c, owner)
    for n in c.names:
        if n != owner:
            c.wait(f'{n} to hear it again', lambda n=n: state_of(c, n, owner) == 'member')
    time.sleep(SETTLE)
    check(c.told('app') == log, f'it was touched: {c.told("app")}')
    silence = nothing_lost(c, w, since)
    heir = other(c, owner)
    c.cli(owner, 'group', 'move', 'web', heir, '--wait')
    check(c.running('app') == [heir], 'it cannot be stopped any more')
    check(not c.doubles(), 'it ran twice')
    report(f'no reply lost, longest silence {silence:.0f} ms, the program was not touched')


@pytest.mark.slow
def test_killed_in_a_start(use_cluster):
    """Only the agent dies, as systemd has it, while a start program runs: that program ends too, and cannot go on when
    the group has long been elsewhere."""
    c = cluster()
    c.make_service()
    hosts = ', '.join(f'"{n}"' for n in c.names)
    c.groups = f'''( {{ name = "web"; nodes = [ {hosts} ]; accept_split_brain_risk = true;
  resources = ( {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; }}, {c.service("app", depends="fip1")} ); }} )'''
    use_cluster(c.up())
    owner, _ = ready(c)
    c.wait_group(owner, 'web', current=[owner])
    heir = other(c, owner)
    slow = f'{c.dir}/app.bad-slow-start'
    open(slow, 'w', encoding='ascii').close()
    c.cli(owner, 'group', 'move', 'web', heir)
    c.wait('it to be started there', lambda: c.told('app')[-1] == (heir, 'start'))
    os.kill(c.agents[heir].pid, signal.SIGKILL)
    c.agents[heir].wait()
    c.wait('its start to end', lambda: not starts(c))
    os.unlink(slow)
    c.start(heir)
    c.wait('the program to run once', lambda: len(c.running('app')) == 1)
    check(not c.doubles(), 'it ran twice')
    report(f'runs on {c.running("app")[0]}')


@pytest.mark.slow
def test_killed_with_ocf(use_cluster):
    """Its successor asks the resource agent: what runs is left alone, what has ended meanwhile is started again."""
    c = cluster()
    state = f'{c.dir}/dummy.state'
    hosts = ', '.join(f'"{n}"' for n in c.names)
    c.groups = f'''( {{ name = "web"; nodes = [ {hosts} ]; accept_split_brain_risk = true;
  resources = ( {{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; }},
    {{ type = "ocf"; name = "dummy"; agent = "heartbeat:Dummy"; depends = [ "fip1" ]; start_retries = 1; parameters = {{ state = "{state}"; }}; }} ); }} )'''
    use_cluster(c.up())
    owner, _ = ready(c)
    c.wait('it to run', lambda: c.group(owner, 'web')['status'] == 'Online')  # touch(1) makes the file, then sets its time
    born = os.stat(state).st_mtime_ns
    kill_and_start(c, owner)
    time.sleep(SETTLE)
    check(os.stat(state).st_mtime_ns == born, 'it was started again')
    c.kill_agent(owner)
    os.unlink(state)
    c.start(owner)
    c.wait('it to run again', lambda: os.path.exists(state))
    c.wait('the event resource-lost', lambda: c.events(owner, 'resource-lost'))
    check(c.holders() == [owner], 'the group moved')


def starts_cold(c, w, node, why):
    """The next agent stops what the killed one left; one node serves again, and never two."""
    since = w.now()
    c.start(node)
    c.wait('the next agent to answer', lambda: c.status(node))
    c.wait('it to say why', lambda: any(why in e['text'] for e in c.events(node, 'agent-not-resumed')))
    owner = c.wait_stable()
    c.wait('one to answer', lambda: w.answering(w.now() - 200000, w.now()) == [owner])
    never_two(w, since, w.now())


@pytest.mark.slow
def test_killed_in_a_decision(use_cluster):
    """Memory that was being changed is not gone on with."""
    c = use_cluster(cluster().up())
    owner, w = ready(c)
    c.kill_agent(owner)
    with open(f'{c.dir}/{owner}/run/memory', 'r+b') as f:
        f.seek(lib.LOCKED)
        f.write(b'\1')
    starts_cold(c, w, owner, 'in the middle of a decision')


@pytest.mark.slow
def test_killed_again_and_again(use_cluster):
    """Three successors go on; the fourth takes the state for what kills them."""
    c = use_cluster(cluster().up())
    owner, w = ready(c)
    before = epochs(c)
    for _ in range(3):
        kill_and_start(c, owner, 0.3)
        c.wait('it to be heard again', lambda: state_of(c, other(c, owner), owner) == 'member')
    check(epochs(c) == before, 'views changed')
    c.kill_agent(owner)
    starts_cold(c, w, owner, 'several times')


@pytest.mark.slow
def test_stays_stopped(use_cluster):
    """A node that is stopped for maintenance stays so when its agent is killed or upgraded, until it is told to start, or
    somebody starts holdfastd anew."""
    c = use_cluster(cluster().up())
    owner, w = ready(c)
    since, programs = w.now(), os.environ.get('NEXT', lib.BIN)
    c.cli(other(c, owner), 'server', 'stop', owner, '--yes', '--wait')
    heir = c.wait_owner([n for n in c.names if n != owner])

    def still(what, n):
        c.wait('the next agent to answer', lambda: c.status(owner))
        c.wait('the next agent to say so', lambda: len([e for e in c.events(owner, 'agent-started') if 'stays stopped' in e['text']]) == n)
        time.sleep(SETTLE)
        for at in c.names:
            check(state_of(c, at, owner) in ('left', 'self'), f'{what}: {at} says that it is {state_of(c, at, owner)}')
        check(c.holders() == [heir], f'{what}: {c.holders()}')

    c.kill_agent(owner)
    c.start(owner)
    still('killed', 1)
    order = c.spawn(owner, [f'{programs}/holdfastd', '--hand-over', '--config', f'{c.dir}/{owner}/conf'], 'hand-over.log')
    c.agents[owner].wait()
    c.start(owner, programs)
    check(order.wait() == 0, 'the upgrade says that it has failed')
    still('upgraded', 2)
    c.cli(heir, 'server', 'start', owner, '--wait')
    c.wait('it to be a member', lambda: state_of(c, heir, owner) == 'member')
    c.cli(heir, 'server', 'stop', owner, '--yes', '--wait')
    c.signal(owner, signal.SIGTERM, tree=False)  # systemctl restart holdfast
    c.agents[owner].wait()
    c.start(owner)
    c.wait('it to answer', lambda: c.status(owner))
    c.wait('it to be a member again', lambda: state_of(c, heir, owner) == 'member')
    c.cli(heir, 'cluster', 'stop', '--yes', '--wait')
    for n in c.names:
        c.kill_agent(n)
        c.start(n)
    for n in c.names:
        c.wait(f'{n} to answer', lambda n=n: c.status(n))
    time.sleep(SETTLE)
    check(c.holders() == [], f'the cluster was stopped: {c.holders()}')
    c.cli(heir, 'cluster', 'start', '--wait')
    c.wait_stable()
    never_two(w, since, w.now())


def test_hot_restart(use_cluster):
    """Another version of the agent takes over, with a client at the address. NEXT: its programs; else it is the same one."""
    c = use_cluster(cluster().up())
    owner, w = ready(c)
    before, since = epochs(c), w.now()
    programs, conf = os.environ.get('NEXT', lib.BIN), f'{c.dir}/{owner}/conf'
    with open(conf, encoding='utf-8') as f:
        text = f.read()
    with open(conf, 'w', encoding='utf-8') as f:  # edited, and not in force: who reads it begins anew
        f.write(text.replace('10.90.0.200/24', '10.90.0.201/24'))
    edited = c.run_in(owner, f'{programs}/holdfastd', '--hand-over', '--config', conf, check=False)
    check(edited.returncode == 75 and 'is not in force yet' in edited.stderr + edited.stdout, f'{edited}')
    with open(conf, 'w', encoding='utf-8') as f:
        f.write(text)
    order = c.spawn(owner, [f'{programs}/holdfastd', '--hand-over', '--config', f'{c.dir}/{owner}/conf'], 'hand-over.log')
    ended = c.agents[owner].wait()
    check(ended == lib.EXIT_HOT_RESTART, f'exit status {ended}')
    with open(f'{lib.TOP}/packaging/holdfast.service', encoding='utf-8') as f:
        unit = f.read().splitlines()
    check({f'SuccessExitStatus={ended}', f'RestartForceExitStatus={ended}'} <= set(unit),
          'systemd would record a failure, or start no successor')
    c.run_in(owner, 'env', 'SERVICE_RESULT=success', f'{programs}/holdfastd', '--cleanup',
             '--config', conf)  # ExecStopPost
    c.start(owner, programs)
    status = order.wait()
    with open(f'{c.dir}/hand-over.log', encoding='utf-8') as f:
        said = f.read()
    check(status == 0 and 'has taken over' in said, f'{status}: {said}')
    texts = [e['text'] for e in c.events(owner, 'agent-resumed')]
    check(len(texts) == 1 and texts[0].startswith('replaced by'), f'{texts}')
    time.sleep(SETTLE)
    check(epochs(c) == before, f'views changed: {before}, {epochs(c)}')
    check(c.holders() == [owner], 'the group moved')
    never_two(w, since, w.now())
    silence = nothing_lost(c, w, since)
    c.cli(owner, 'group', 'move', 'web', other(c, owner), '--wait')
    c.wait('one owner', lambda: c.holders() == [other(c, owner)])
    report(f'no reply lost, longest silence {silence:.0f} ms, no view changed')


def rename_saved_field(c, node, old, new):
    """Makes the saved state look as if the running build had another name for a field."""
    with open(f'{c.dir}/{node}/run/memory', 'r+b') as f:
        core_size, types_size = struct.unpack('QQ', os.pread(f.fileno(), 16, 24))  # struct head
        f.seek(CORE_AT + core_size)
        types = f.read(types_size)
        check(types.count(b'\0' + old + b'\0') == 1, f'the core has no field {old}')
        types = types.replace(b'\0' + old + b'\0', b'\0' + new + b'\0')
        fnv1a = 0xcbf29ce484222325
        for byte in types:
            fnv1a = (fnv1a ^ byte) * 0x100000001b3 % 2**64
        os.pwrite(f.fileno(), types, CORE_AT + core_size)
        os.pwrite(f.fileno(), struct.pack('Q', fnv1a), 40)


def test_unmappable_state(use_cluster):
    """A renamed lease timer: the upgrade is refused, and a restart after a kill is a cold one."""
    c = use_cluster(cluster().up())
    owner, w = ready(c)
    since, reason = w.now(), 'cannot map the saved state: lease.quorum_limit.us no longer exists'
    rename_saved_field(c, owner, b'quorum_until', b'quorum_limit')
    order = c.run_in(owner, f'{lib.BIN}/holdfastd', '--hand-over', '--config',
                     f'{c.dir}/{owner}/conf', check=False)
    check(order.returncode == 75 and reason in order.stderr, f'{order}')
    check(c.agents[owner].poll() is None and c.holders() == [owner], 'the old daemon has ended')
    nothing_lost(c, w, since)
    c.kill_agent(owner)
    starts_cold(c, w, owner, reason)


def test_other_state_version(use_cluster):
    """The saved state has the same fields, but another STATE_VERSION: it is never resumed."""
    c = use_cluster(cluster().up())
    owner, w = ready(c)
    since, reason = w.now(), 'this version of holdfastd cannot go on'
    with open(f'{c.dir}/{owner}/run/memory', 'r+b') as f:
        version, = struct.unpack('Q', os.pread(f.fileno(), 8, 8))  # after the magic number
        os.pwrite(f.fileno(), struct.pack('Q', version - 1), 8)
    upgrade = c.run_in(owner, f'{lib.BIN}/holdfastd', '--hand-over', '--config',
                       f'{c.dir}/{owner}/conf', check=False)
    check(upgrade.returncode == 75 and reason in upgrade.stderr, f'{upgrade}')
    check(c.agents[owner].poll() is None and c.holders() == [owner], 'the old daemon has ended')
    nothing_lost(c, w, since)
    c.kill_agent(owner)
    starts_cold(c, w, owner, reason)
    check(not resumed(c, owner), 'the state was resumed')


def test_pair_without_peer(use_cluster):
    """Upgrades and kills while the peer is silent, and after it has stopped cleanly (K16a)."""
    c = Pair()
    c.extra = f'arbiter = "{GATEWAY}"; stall_timeout = "20s"; startup_wait = "10m";'
    c.groups = cluster(nodes=2).groups
    use_cluster(c.up())
    owner, w = ready(c)
    peer = other(c, owner)
    hand_over = [f'{lib.BIN}/holdfastd', '--hand-over', '--config', f'{c.dir}/{owner}/conf']

    def serves_alone():
        status = c.status(owner)
        return (status and status.get('view') and len(status['view']['members']) == 1
                and w.answering(w.now() - 200000, w.now()) == [owner])

    c.power_off(peer)
    c.wait('the owner to serve alone', serves_alone)
    refused = c.run_in(owner, *hand_over, check=False)
    check(refused.returncode == 75 and 'did not stop cleanly' in refused.stderr, f'{refused}')
    check(c.agents[owner].poll() is None, 'the old daemon has ended')

    c.kill_agent(owner)
    c.wait('the lease to expire', lambda: not w.answering(w.now() - 200000, w.now()))
    since = w.now()
    c.start(owner)
    c.wait('the owner to serve again without startup_wait', serves_alone)
    report(f'silent peer: served again {(w.replies(since)[0][0] - since) / 1000:.0f} ms after start')

    c.boot(peer)
    c.wait_stable()
    c.cli(owner, 'server', 'stop', peer, '--yes', '--wait')
    c.power_off(peer)
    c.wait('the owner to serve alone', serves_alone)
    since = w.now()
    order = c.spawn(owner, hand_over, 'hand-over.log')
    c.wait('the old daemon to exit', lambda: c.agents[owner].poll() is not None)
    time.sleep(1)  # longer than an ordinary lease
    c.start(owner)
    check(order.wait() == 0, 'the upgrade failed')
    kill_and_start(c, owner, 1)
    check(len(c.events(owner, 'agent-resumed')) == 2, 'a start was cold')
    nothing_lost(c, w, since)
