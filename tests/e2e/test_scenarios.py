# SPDX-License-Identifier: GPL-3.0-or-later
"""Basic failovers: each test injects a fault and checks which node answers on the floating IP."""
import os
import signal
import time

import pytest

from lib import (
    BIN,
    SETTLE_TIME,
    VIP,
    VIP6,
    Cluster,
    check,
    check_lost_requests,
    trigger_failover,
    check_single_owner,
    other_node,
    realtime_priority,
    report,
    sh,
    node_state,
)

pytestmark = pytest.mark.netns


@pytest.mark.serial
def test_cut(cluster):
    c = cluster
    owner, new_owner, outage, since = trigger_failover(c, c.cut)
    c.reconnect(owner)
    c.wait_stable()
    check(c.address_owners() == [new_owner], 'the group must stay where it is')
    check_single_owner(c.watch, since, c.watch.now())
    report(f'outage {outage:.0f} ms, nobody else answered')


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_blocked_port(cluster):
    c = cluster
    owner, new_owner, outage, since = trigger_failover(c, c.block)
    c.wait('the loser to lose quorum', lambda: not c.status(owner)['quorate'])
    c.block(owner, False)
    check(c.wait_stable() == new_owner, 'the group must stay where it is')
    check_single_owner(c.watch, since, c.watch.now())
    report(f'outage {outage:.0f} ms')


@pytest.mark.serial
def test_kill_node(cluster):
    c = cluster
    owner, _, outage, since = trigger_failover(c, c.power_off)
    check_single_owner(c.watch, since, c.watch.now())
    c.boot(owner)
    c.wait_stable()
    check_single_owner(c.watch, since, c.watch.now())
    report(f'outage {outage:.0f} ms, rebooted and rejoined')


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_kill_agent(use_cluster):
    """Only the daemon dies. Without eBPF the node keeps the floating IP, so the time with two
    owners is measured but not asserted.
    """
    c = use_cluster(Cluster(extra='ebpf = "off";').up())
    owner, _, outage, since = trigger_failover(c, c.kill_agent)
    both = c.watch.overlap_ms(since, c.watch.now())
    restarted = c.watch.now()
    c.start(owner)
    c.wait_stable()
    end = c.watch.now()
    c.wait('one owner', lambda: len(c.address_owners()) == 1)
    report(
        f'outage {outage:.0f} ms; both answered {both + c.watch.overlap_ms(restarted, end):.0f} '
        'ms (accepted risk)'
    )


@pytest.mark.serial
def test_planned_move(cluster):
    """Moves the group six times. A planned move skips the duplicate address probe (G29)."""
    c = cluster
    owner, w, outages = c.wait_stable(), c.start_watch(), []
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    begin = w.now()
    for _ in range(6):
        since, owner = w.now(), other_node(c, owner)
        c.cli('n2', 'group', 'move', 'web', owner, '--wait')
        c.wait('it to answer', lambda: w.answering_nodes(w.now() - 100000, w.now()) == [owner])
        outages.append(w.outage_ms(since, w.now()))
    check_single_owner(w, begin, w.now())
    outages.sort()
    check(outages[2] < 50, f'outages of {outages} ms: a search for others takes 100')
    report(f'outage {outages[2]:.1f} ms, {outages[0]:.1f} to {outages[-1]:.1f}')


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_partition(use_cluster):
    """The owner is in the minority partition."""
    c = use_cluster(Cluster(nodes=5).up())
    owner, new_owner, outage, since = trigger_failover(
        c, lambda o: (c.block(o), c.block(other_node(c, o)))
    )
    c.wait('the minority to let go', lambda: c.address_owners() == [new_owner])
    for n in c.names:
        c.block(n, False)
    c.wait_stable()
    check_single_owner(c.watch, since, c.watch.now())
    report(f'outage {outage:.0f} ms')


def test_minority_stops_its_groups(cluster):
    c = cluster
    owner = c.wait_stable()
    w = c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    for n in c.names:
        if n != owner:
            c.power_off(n)
    # A parked group keeps its address, but does not answer.
    c.wait('the lone node to fall silent', lambda: not w.answering_nodes(w.now() - 300000, w.now()))
    c.wait('it to lose quorum', lambda: not c.status(owner)['quorate'])
    s = c.status(owner)
    check(
        not s['quorate'] and s['verdict']['level'] in ('no quorum', 'down'),
        f"verdict {s['verdict']}",
    )
    check(c.cli(owner, 'status', check=False).returncode == 2, 'exit code of status')
    back = other_node(c, owner)
    start = w.now()
    c.boot(back)
    c.wait('replies', lambda: w.answering_nodes(start, w.now()))
    report(f'service back {(w.now() - start) / 1000:.0f} ms after a second node booted')


@pytest.mark.slow
def test_one_way_cut_causes_one_view_change(three_node_cluster):
    c = three_node_cluster
    owner = c.wait_stable()
    w = c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since = w.now()
    deaf, not_heard = [n for n in c.names if n != owner]
    before = c.status(owner)['view']['epoch']
    c.deafen(deaf, not_heard)
    c.wait('the view to lose one of them', lambda: len(c.status(owner)['view']['members']) == 2)
    time.sleep(2)
    views = len({e['epoch'] for e in c.events(owner, 'view-installed') if e['epoch'] > before})
    check(views == 1, f'{views} view changes for one fault')
    check(c.address_owners() == [owner], 'the owner is not concerned')
    states = [s['state'] for s in c.status(owner)['nodes']]
    check('isolated' in states, f'nobody is shown as isolated: {states}')
    c.hear(deaf)
    c.wait_stable()
    check_single_owner(w, since, w.now())
    report(f'one view change, longest silence {w.outage_ms(since, w.now()):.0f} ms')


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_deaf_owner(cluster):
    """The owner can send but not receive heartbeats. Its group must fail over exactly once."""
    c = cluster
    owner, new_owner, outage, since = trigger_failover(c, c.deafen)
    c.wait('the deaf node to lose quorum', lambda: not c.status(owner)['quorate'])
    c.hear(owner)
    check(c.wait_stable() == new_owner, 'the group must stay where it is')
    check_single_owner(c.watch, since, c.watch.now())
    report(f'outage {outage:.0f} ms')


@pytest.mark.root
@pytest.mark.slow
def test_flapping_link(three_node_cluster):
    c = three_node_cluster
    owner = c.wait_stable()
    w = c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since = w.now()
    bad = [n for n in c.names if n != owner][1]

    def quarantined():
        c.block(bad)
        c.wait('it to be out', lambda: bad not in c.status(owner)['view']['members'])
        c.block(bad, False)
        return (
            c.wait(
                'it to be back or in quarantine',
                lambda: bad in c.status(owner)['view']['members']
                or node_state(c, owner, bad) == 'quarantined',
            )
            and node_state(c, owner, bad) == 'quarantined'
        )

    flaps = 0
    while not quarantined():
        flaps += 1
        check(flaps < 10, 'no quarantine')
    check(c.address_owners() == [owner], 'the owner is not concerned')
    c.cli(owner, 'node', 'start', bad, '--wait')
    c.wait_stable()
    check_single_owner(w, since, w.now())
    report(
        f'quarantined after {flaps + 1} departures, released by command, silence '
        f'{w.outage_ms(since, w.now()):.0f} ms'
    )


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_one_of_two_links(use_cluster):
    c = use_cluster(Cluster(links=2).up())
    owner = c.wait_stable()
    w = c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since = w.now()
    epoch = c.status(owner)['view']['epoch']
    c.cut(owner, 1)
    watcher = other_node(c, owner)
    c.wait(
        'the link to be shown down',
        lambda: any(
            k['status'] == 'Error'
            for s in c.status(watcher)['nodes']
            if s['name'] == owner
            for k in s['links']
        ),
    )
    time.sleep(SETTLE_TIME)
    check(c.status(owner)['view']['epoch'] == epoch, 'the view changed')
    check(c.address_owners() == [owner], 'the group moved')
    c.reconnect(owner, 1)
    c.wait(
        'the link to be shown up',
        lambda: all(
            k['status'] == 'Normal'
            for s in c.status(watcher)['nodes']
            if s['name'] == owner
            for k in s['links']
        ),
    )
    check_single_owner(w, since, w.now())
    report(f'no failover, longest silence {w.outage_ms(since, w.now()):.0f} ms')


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_coordinator_lost(three_node_cluster):
    """The coordinator dies while another node owns the group, which must not move."""
    c = three_node_cluster
    c.wait_stable()
    coordinator = c.status('n1')['view']['coordinator']
    target = other_node(c, coordinator)
    c.cli('n1', 'group', 'move', 'web', target, '--wait')
    check(c.wait_stable() == target, 'moved')
    w = c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since = w.now()
    c.power_off(coordinator)
    left = [n for n in c.names if n != coordinator]
    for n in left:
        c.wait_members(n, left)
    time.sleep(SETTLE_TIME)
    check(c.address_owners() == [target] or c.wait_owner(left) == target, 'the group moved')
    outage = w.outage_ms(since, w.now())
    check_lost_requests(c, w, since, 200)
    report(f'group undisturbed, longest silence {outage:.0f} ms')


def test_stop_survives_full_power_loss(cluster):
    c = cluster
    c.wait_stable()
    c.cli('n2', 'group', 'stop', 'web', '--wait')
    c.wait('the group to stop', lambda: not c.address_owners())
    for n in c.names:
        c.power_off(n)
    for n in c.names:
        c.boot(n)
    for n in c.daemons:
        c.wait_members(n, c.names)
    time.sleep(SETTLE_TIME)
    check(not c.address_owners(), 'an accepted stop was forgotten')
    start = time.monotonic()
    c.cli('n1', 'group', 'start', 'web', '--wait')
    owner = c.wait_owner()
    report(f'stop remembered; started on {owner} in {(time.monotonic() - start) * 1000:.0f} ms')


@pytest.mark.serial
def test_graceful_shutdown(use_cluster):
    """SIGTERM moves the group before the daemon exits, without waiting for the lease to expire."""
    c = use_cluster(Cluster(detection='2s').up())
    owner, new_owner, outage, since = trigger_failover(
        c, lambda o: c.signal(o, signal.SIGTERM, tree=False)
    )
    c.wait('the agent to exit', lambda: c.agents[owner].poll() is not None)
    check(c.agents[owner].returncode == 0, f'exit {c.agents[owner].returncode}')
    check(not c.events(new_owner, 'node-unreachable'), 'a leaver was taken for dead')
    check(outage < 2000, f'outage {outage} ms: the lease was waited for')
    check_single_owner(c.watch, since, c.watch.now())
    report(f'outage {outage:.0f} ms at 2 s detection')


def test_basic_commands(cluster):
    c = cluster
    owner = c.wait_stable()
    w = c.start_watch()
    since = w.now()
    target = other_node(c, owner)
    c.cli(owner, 'group', 'move', 'web', target, '--wait')
    check(c.address_owners() == [target], 'group move')
    moved = w.outage_ms(since + 200000, w.now())
    c.cli(target, 'node', 'stop', target, '--wait', '--yes')
    check(c.wait_owner([n for n in c.names if n != target]), 'node stop')
    c.wait('it to be offline', lambda: node_state(c, owner, target) == 'left')
    c.cli(owner, 'node', 'start', target, '--wait')
    c.wait_stable()
    for args, code in (
        (('group', 'move', 'nothing'), 1),
        (('group', 'start', 'web', 'n9'), 1),
        (('node', 'stop', 'n9', '--yes'), 1),
        (('group', 'frob', 'web'), 64),
    ):
        r = c.cli(owner, *args, check=False)
        check(r.returncode == code and r.stderr.strip(), f'{args}: exit {r.returncode}: {r.stderr}')
    check_single_owner(w, since, w.now())
    report(f'moved with {moved:.0f} ms of silence')


def test_exec_group(use_cluster):
    groups = '''( {{ name = "web"; nodes = [ "n1", "n2", "n3" ]; accept_split_brain_risk = true; \
resources = (
  {{ type = "fip"; name = "fip1"; address = "{vip}/24"; check = "100ms"; }},
  {{ type = "fip"; name = "fip6"; address = "{vip6}/64"; check = "100ms"; }},
  {{ type = "exec"; name = "app"; depends = [ "fip1" ]; start = [ "{d}/app", "start" ]; \
stop = [ "{d}/app", "stop" ];
     start_timeout = "10s"; stop_timeout = "10s"; }} ); }} )'''
    c = Cluster()
    c.groups = groups.format(vip=VIP, vip6=VIP6, d=c.dir)
    app = f'{c.dir}/app'
    with open(app, 'w', encoding='ascii') as f:
        f.write(
            '#!/bin/sh\necho "$1 $CLP_EVENT $CLP_SERVER $CLP_GROUPNAME $CLP_RESNAME" '
            f'>>{c.dir}/app.log\n'
            f'ip -4 -o addr show | grep -q "{VIP}/" || exit 3\n'
        )
    os.chmod(app, 0o755)
    use_cluster(c.up())
    # wait for the whole group, because its program starts after its address
    c.wait_group('n1', 'web')
    owner, new_owner, outage, since = trigger_failover(c, c.power_off)
    c.wait(
        'both addresses on the heir',
        lambda: VIP6 in sh('ip', '-n', c.ns(new_owner), '-6', '-o', 'addr').stdout,
    )

    def log():
        with open(f'{c.dir}/app.log', encoding='ascii') as f:
            return f.read().splitlines()

    c.wait('the program on the heir', lambda: len(log()) > 1)
    check(log() == ['start START HOME web app', 'start FAILOVER OTHER web app'], f'{log()}')
    check(c.run_in('c', 'ping', '-6', '-c', '1', '-W', '5', VIP6).returncode == 0, 'IPv6')
    check_single_owner(c.watch, since, c.watch.now())
    c.wait_group(new_owner, 'web', current=[new_owner])
    text = c.cli(new_owner, 'explain', 'web').stdout
    check(new_owner in text and 'ms' in text, f'explain: {text}')
    report(f'outage {outage:.0f} ms, environment and order right, IPv6 answers')


@pytest.mark.slow
def test_failing_exec(use_cluster):
    groups = '''( {{ name = "web"; nodes = [ "n1", "n2", "n3" ]; accept_split_brain_risk = true; \
resources = (
  {{ type = "fip"; name = "fip1"; address = "{vip}/24"; check = "50ms"; }},
  {{ type = "exec"; name = "app"; depends = [ "fip1" ]; start = [ "{d}/app", "start" ]; \
stop = [ "{d}/app", "stop" ];
     start_timeout = "5s"; stop_timeout = "10s"; }} ); }} )'''
    c = Cluster()
    c.groups = groups.format(vip=VIP, d=c.dir)
    # The start fails on n1, hangs on n2, and succeeds on n3.
    with open(f'{c.dir}/app', 'w', encoding='ascii') as f:
        f.write(
            '#!/bin/sh\n[ "$1" = stop ] && exit 0\nip -4 -o addr show | grep -q "10.90.0.1/" && '
            'exit 7\n'
            'ip -4 -o addr show | grep -q "10.90.0.2/" && sleep 1000\nexit 0\n'
        )
    os.chmod(f'{c.dir}/app', 0o755)
    use_cluster(c.up())
    check(c.wait_owner(['n3']), 'the third node takes it')
    c.wait('group online', lambda: any(g['status'] == 'Online' for g in c.status('n1')['groups']))
    text = ' '.join(e['message'] for e in c.events('n1'))
    check('exit status 7' in text, 'the reason of the failure is not in the events')


def test_removed_address_is_restored(cluster):
    c = cluster
    owner = c.wait_stable()
    sh('ip', '-n', c.ns(owner), 'addr', 'del', f'{VIP}/24', 'dev', 'eth0')
    c.wait('the address to be back', lambda: c.address_owners() == [owner])
    c.wait('an event', lambda: c.events(owner, 'fip-repaired'))


@pytest.mark.root
@pytest.mark.slow
def test_duplicate_address(use_cluster):
    """A host outside the cluster has the address. The start fails with a clear reason, and succeeds
    once the address is free.
    """
    c = Cluster()
    use_cluster(c.up(start=False))
    sh('ip', '-n', c.ns('c'), 'addr', 'add', f'{VIP}/24', 'dev', 'eth0')
    for n in c.names:
        c.start(n)
    c.wait(
        'the group to fail',
        lambda: any(g['status'] == 'Error' for g in (c.status('n1') or {}).get('groups', [])),
    )
    check(not c.address_owners(), 'the address must not be taken')
    failures = c.events('n1', 'resource-start-failed')
    check(
        any(VIP in e['message'] for e in failures),
        f'no clear reason: {[e["message"] for e in failures]}',
    )
    time.sleep(2)  # give the nodes time to probe the address again
    sh('ip', '-n', c.ns('c'), 'addr', 'del', f'{VIP}/24', 'dev', 'eth0')
    with realtime_priority():
        start = time.monotonic()
        owner = c.wait_owner()
        took = time.monotonic() - start
    check(took < 5, f'started {took:.1f} s after it was gone')
    report(f'refused on all nodes; started by itself on {owner} {took:.1f} s after it was gone')


def test_config_mismatch(use_cluster):
    c = Cluster()
    use_cluster(c.up(start=False))
    c.write_config('n3', c.config_text('n3').replace('check = "100ms"', 'check = "150ms"'))
    for n in c.names:
        c.start(n)
    c.wait_stable()
    c.wait(
        'the difference to be shown',
        lambda: any(s['config_differs'] for s in c.status('n1')['nodes']),
    )
    check('n3' in c.cli('n1', 'status', check=False).stdout, 'status')
    c.signal('n2', signal.SIGTERM, tree=False)
    c.agents['n2'].wait()
    c.write_config(
        'n2', c.config_text('n2').replace('name = "n1"', 'name = "nx"').replace('"n1"', '"nx"')
    )
    c.start('n2')
    c.wait(
        'a node with another node list to be kept out',
        lambda: node_state(c, 'n1', 'n2') == 'mismatch',
    )
    c.wait_members('n1', ['n1', 'n3'])


@pytest.mark.root
@pytest.mark.slow
def test_wrong_key(use_cluster):
    c = Cluster()
    use_cluster(c.up(start=False))
    sh(os.path.join(BIN, 'holdfast'), 'keygen', f'{c.dir}/other')
    c.write_config('n3', c.config_text('n3').replace(f'{c.dir}/key', f'{c.dir}/other'))
    for n in c.names:
        c.start(n)
    c.wait_owner(['n1', 'n2'])
    c.wait_members('n1', ['n1', 'n2'])
    c.wait(
        'the refusals to be counted',
        lambda: sum(c.status('n1')['counters']['refused'].values()) > 10,
    )
    os.chmod(f'{c.dir}/key', 0o644)
    c.signal('n2', signal.SIGTERM, tree=False)
    c.agents['n2'].wait()
    c.start('n2')
    code = c.agents['n2'].wait(timeout=60)
    check(code not in (0, 1), f'a readable key must be refused, exit {code}')
    report(f'kept out and counted; a key that others can read ends the start (exit {code})')


def test_key_rotation(cluster):
    c = cluster
    owner = c.wait_stable()
    epoch = c.status(owner)['view']['epoch']
    sh(os.path.join(BIN, 'holdfast'), 'keygen', '--rotate', f'{c.dir}/key')
    # The nodes share one key file, and reload it one after another.
    for n in c.daemons:
        c.signal(n, signal.SIGHUP, tree=False)
        time.sleep(0.1)
    time.sleep(SETTLE_TIME)
    check(c.status(owner)['view']['epoch'] == epoch, 'a view was lost')


@pytest.mark.root
@pytest.mark.slow
def test_wall_clock_step_has_no_effect(use_cluster):
    c = Cluster()
    shim = f'{c.dir}/clockstep.so'
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'clockstep.c')
    sh('gcc', '-shared', '-fPIC', '-O2', '-D_GNU_SOURCE', '-o', shim, source, '-ldl')
    step = f'{c.dir}/step'
    with open(step, 'w', encoding='ascii') as f:
        f.write('0')
    c.env.update(LD_PRELOAD=shim, CLOCKSTEP_FILE=step)
    use_cluster(c.up())
    owner = c.wait_stable()
    w = c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    epoch = c.status(owner)['view']['epoch']
    before = c.status(owner)['now_wall_us']
    since = w.now()
    for seconds in (86400, -86400):
        with open(step, 'w', encoding='ascii') as f:
            f.write(str(seconds))
        c.wait(
            'the agent to see the step',
            lambda s=seconds: abs(c.status(owner)['now_wall_us'] - before - s * 1000000)
            < 3600 * 1000000,
        )
        time.sleep(SETTLE_TIME)
    check(
        c.status(owner)['view']['epoch'] == epoch and c.address_owners() == [owner],
        'something happened',
    )
    check_single_owner(w, since, w.now())
    report(
        'a day forth and two back: nothing happened, longest silence '
        f'{w.outage_ms(since, w.now()):.0f} ms'
    )


def test_second_daemon_is_rejected(cluster):
    c = cluster
    owner = c.wait_stable()
    second = c.spawn(
        owner,
        [f'{BIN}/holdfastd', '--config', f'{c.dir}/{owner}/conf', '--node', owner],
        'second.log',
    )
    code = second.wait(timeout=60)
    text = open(f'{c.dir}/second.log', encoding='utf-8').read()
    check(code == 75 and str(c.agents[owner].pid) in text, f'exit {code}: {text}')
    check(c.address_owners() == [owner], 'the owner has changed')


def test_damaged_files(cluster):
    c = cluster
    c.wait_stable()
    c.signal('n2', signal.SIGTERM, tree=False)
    c.agents['n2'].wait()
    path = f'{c.dir}/n2/state/state'
    good = open(path, 'rb').read()
    with open(path, 'wb') as f:
        f.write(bytes(b ^ 0x5A for b in good))
    c.start('n2')
    code = c.agents['n2'].wait(timeout=60)
    text = open(f'{c.dir}/n2.log', encoding='utf-8').read()
    check(
        code == 65 and os.path.dirname(path) in text and 'damaged' in text, f'exit {code}: {text}'
    )
    check(open(path, 'rb').read() != good, 'it must not be reset silently')
    with open(path, 'wb') as f:
        f.write(good)
    c.start('n2')
    c.wait_stable()
    report(f'refused with exit {code}; joins again with the file restored')


def test_witness_never_runs_groups(use_cluster):
    c = use_cluster(Cluster(witnesses=['n3']).up())
    owner, new_owner, outage, since = trigger_failover(c, c.power_off)
    check('n3' not in (owner, new_owner), 'a witness never hosts')
    check_single_owner(c.watch, since, c.watch.now())
    report(f'outage {outage:.0f} ms with two servers and a witness')


@pytest.mark.slow
def test_survivors_keep_events(cluster):
    """The surviving nodes keep the events of the dead node."""
    c = cluster
    owner = c.wait_stable()
    c.wait(
        'its events to be copied',
        lambda: any(e['origin'] == owner for e in c.events(other_node(c, owner), 'group-online')),
    )
    c.power_off(owner)
    new_owner = c.wait_owner([n for n in c.names if n != owner])
    c.wait('the story', lambda: c.cli(new_owner, 'explain', 'web').stdout)
    events = [e for e in c.events(new_owner) if e['origin'] == owner]
    report(
        f'{len(events)} events of the dead node; explain has '
        f'{len(c.cli(new_owner, "explain", "web").stdout.splitlines())} lines'
    )


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_thirty_two_nodes(use_cluster):
    c = Cluster(nodes=32, detection='3s', extra='startup_wait = "60s";')
    use_cluster(c.up())
    c.wait(
        '32 members',
        lambda: (c.status('n1') or {}).get('view') and len(c.status('n1')['view']['members']) == 32,
        180,
    )
    c.wait_owner()
    owner, _, outage, since = trigger_failover(c, c.power_off)
    memory = max(c.memory_kb(n) for n in c.names if n != owner)
    check_single_owner(c.watch, since, c.watch.now())
    report(f'outage {outage:.0f} ms at 3 s detection, at most {memory / 1024:.1f} MB resident')
