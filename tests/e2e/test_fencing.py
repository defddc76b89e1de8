# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests fencing through BMCs and a PDU on a management network (power.py).

Each takeover is checked for two properties: the previous owner was off before the new owner
answered a client, and two nodes never answered at the same time.
"""
import contextlib
import itertools
import os
import random
import signal
import time

import pytest

from lib import BIN, TOP, check, check_duration, check_single_owner, report, sh
from power import PoweredCluster

pytestmark = pytest.mark.netns

BENCHMARK_REPS = int(os.environ.get('REPS', '0'))
# short timeouts, for a BMC that may be dead
SHORT_BMC_TIMEOUTS = 'login_timeout = "1"; power_timeout = "2"; workaround_flags = "opensesspriv";'


def wait_fencing_ready(c, nodes=None):
    """Waits until the cluster is stable and all fence devices have been checked. Returns the owner.
    """
    owner = c.wait_stable()
    for n in nodes or c.names:
        c.wait(
            f'{n} to know all devices',
            lambda n=n: all(
                f['check'] != 'Unknown'
                for f in (c.status(n) or {'fencing': [{'check': 'Unknown'}]})['fencing']
            ),
        )
    return owner


def start_served_watch(c):
    w = c.watch or c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    return w


def other_node(c, node):
    return next(n for n in c.names if n != node)


def fencing_entry(c, node, target):
    """Returns the fencing entry for `target` in the status of `node`."""
    return next(
        (f for f in (c.status(node) or {'fencing': []})['fencing'] if f['node'] == target), None
    )


def first_reply(c, node, since):
    return next((t for t, who in c.watch.replies(since) if who == '=' + node), None)


def check_fenced_takeover(c, owner, since, among=None):
    """Waits until another node serves, and checks that the owner was off first. Returns the new
    owner and the outage in ms.
    """
    heir = c.wait_owner(among or [n for n in c.names if n != owner])
    c.wait('the heir to answer', lambda: first_reply(c, heir, since))
    off = [t for t in c.offs(owner) if t > since]
    check(off, f'{heir} took over, but {owner} was never off: {c.power_log(owner)}')
    # The resolution of /proc/uptime is 10 ms.
    check(first_reply(c, heir, since) > off[0] - 10000, f'{heir} answered before {owner} was off')
    outage = c.watch.outage_ms(since, c.watch.now())
    check_single_owner(c.watch, since, c.watch.now())
    return heir, outage


def check_rejoin(c, owner, heir, since):
    """Checks that the fenced node is powered on and rejoins without disturbing the service."""
    c.wait(
        f'{owner} to be switched on',
        lambda: [x for x in c.power_log(owner) if x[1] == 'on' and x[0] > since],
    )
    before = c.watch.now()
    wait_fencing_ready(c)
    check(c.address_owners() == [heir], 'the group must stay where it is')
    outage = c.watch.outage_ms(before, c.watch.now())
    check_duration(outage, 150, f'an outage of {outage} ms when {owner} joined')
    check_single_owner(c.watch, since, c.watch.now())


def check_no_takeover(c, owner, seconds):
    """Checks for `seconds` that no other node has the address or answers for it."""
    since, end = c.watch.now(), time.monotonic() + seconds
    while time.monotonic() < end:
        check(
            not [n for n in c.address_owners() if n != owner],
            f'taken over without a proof: {c.address_owners()}',
        )
        time.sleep(0.02)
    check(set(c.watch.answering_nodes(since, c.watch.now())) <= {owner}, 'another node answered')


def wait_fencing_failed(c, node, target):
    return c.wait(
        f'{node} to say that {target} cannot be fenced',
        lambda: (fencing_entry(c, node, target) or {}).get('state') == 'failed',
    )


# ---- Two nodes whose interconnect is cut ----


def run_fence_race(c):
    """Runs one fence race, which only the owner should survive. Returns the measurements and
    outcome.
    """
    w, owner = c.watch, c.address_owners()[0]
    loser = other_node(c, owner)
    time.sleep(random.random() * 0.1)  # cut at a random phase of the heartbeat interval
    since = w.now()
    c.cut_interconnect()
    c.wait('a node to be fenced', lambda: [n for n in c.names for t in c.offs(n) if t > since])
    # The wait also ends if both nodes were fenced, so that there is no survivor.
    c.wait(
        'the survivor to know it',
        lambda: all([t for t in c.offs(n) if t > since] for n in c.names)
        or any((fencing_entry(c, n, other_node(c, n)) or {}).get('off') for n in c.names),
    )
    offs = {n: [t for t in c.offs(n) if t > since] for n in c.names}
    if all(offs.values()):  # no node is left to power the other on
        for n in c.names:
            c.press_power_button(n)
    # The fenced node must not fence its peer when it boots in isolation (X4).
    elif not offs[owner]:
        c.wait(f'{loser} to boot', lambda: c.agents[loser].poll() is None and c.status(loser))
    c.cut_interconnect(up=True)
    wait_fencing_ready(c)
    now = w.now()
    offs = {n: [t for t in c.power_cuts(n) if t > since] for n in c.names}
    return {
        'owner': owner,
        'outage': w.outage_ms(since, now),
        'off': (min(min(o) for o in offs.values() if o) - since) / 1000,
        'survived': not offs[owner] and len(offs[loser]) == 1,
        'mutual': all(offs.values()),
        'both': w.overlap_ms(since, now),
        'owns': c.address_owners() == [owner],
    }


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.parametrize('seconds', [7, 20])
def test_one_node_survives_a_cut_with_slow_bmcs_and_the_defaults(use_cluster, seconds):
    c = PoweredCluster(fencing='priority_delay = "auto";')
    c.devices = {
        'bmc-n1': c.ipmi('n1', timeout='auto'),
        'bmc-n2': c.redfish('n2') if seconds == 7 else c.ipmi('n2', timeout='auto'),
    }
    use_cluster(c.up())
    wait_fencing_ready(c)
    start_served_watch(c)
    for bmc in c.bmc.values():
        bmc.set_behaviour(f'late {seconds}')
    for _ in range(BENCHMARK_REPS or 1):
        owner = c.address_owners()[0]
        r = run_fence_race(c)
        check(r['survived'] and r['owns'] and r['both'] == 0, f'{r}')
        check(not c.bmc[owner].orders(), 'the standby has commanded a power-off')
        check(not c.events(owner, 'fence-failed'), 'the first attempt has failed')
    report(f'the standby was off after {r["off"]:.0f} ms; outage {r["outage"]:.0f} ms')


@pytest.mark.root
@pytest.mark.slow
def test_fence_race():
    """In a two-node cluster that has fencing but no tie-breaker, exactly one node survives a
    network split and owns the group."""
    # The owner fences without delay. Its fence agent must finish before the other node's fencing
    # delay has expired.
    with PoweredCluster(fencing=f'priority_delay = "{3 if BENCHMARK_REPS else 30}s";').up() as c:
        wait_fencing_ready(c)
        rows = []
        start_served_watch(c)
        for k in range(BENCHMARK_REPS or 2):
            if k % 2:  # Alternate the owner, to show that the node order does not decide the race.
                c.cli('n1', 'group', 'move', 'web', other_node(c, c.address_owners()[0]), '--wait')
                wait_fencing_ready(c)
            rows.append(run_fence_race(c))
            r = rows[-1]
            if BENCHMARK_REPS:
                print(f'{k + 1}: {r}', flush=True)
            else:
                check(
                    r['survived'] and r['owns'] and not r['mutual'] and r['both'] == 0,
                    f'{r}; {c.power_log("n1")}, {c.power_log("n2")}',
                )
        report(summarize_races(rows))


def summarize_races(rows):
    def most(key):
        values = sorted(r[key] for r in rows)
        return f'{values[len(values) // 2]:.0f} ms (most {values[-1]:.0f})'

    return (
        f'{len(rows)} cuts: the owner survived {sum(r["survived"] and r["owns"] for r in rows)}, '
        'mutual kills '
        f'{sum(r["mutual"] for r in rows)}, double answers {sum(r["both"] > 0 for r in rows)}, '
        f'off after {most("off")}, '
        f'longest silence {most("outage")}'
    )


# ---- Loss of the owner ----


def start_drbd_fence_handler(c, node, peer):
    """Starts the fence-peer handler as DRBD does when it loses its peer, with fake DRBD tools."""
    tools = f'{c.dir}/tools'
    os.mkdir(tools)
    for name, text in (
        ('drbdsetup', 'fencing resource-and-stonith;'),
        ('drbdadm', 'UpToDate/DUnknown'),
    ):
        with open(f'{tools}/{name}', 'w', encoding='ascii') as f:
            f.write(f'#!/bin/sh\necho "{text}"\n')
        os.chmod(f'{tools}/{name}', 0o755)
    return c.spawn(
        node,
        [
            'env',
            f'PATH={tools}:{BIN}:{os.environ["PATH"]}',
            'DRBD_RESOURCE=r0',
            f'DRBD_PEER={peer}',
            f'{TOP}/agent/drivers/holdfast-fence-peer',
            '--socket',
            c.socket(node),
        ],
        f'{node}.drbd',
    )


def test_fence_test_does_not_switch_power(use_cluster):
    """`holdfast fence test` queries the devices without switching power."""
    c = use_cluster(PoweredCluster().up())
    wait_fencing_ready(c)
    result = c.run_in('n1', f'{BIN}/holdfast', '--socket', c.socket('n1'), 'fence', 'test')
    check('bmc-n2' in result.stdout, result.stdout)
    check(not any(c.bmc[n].orders() for n in c.names), 'a device has received a power command')


def test_crashed_owner_is_fenced(use_cluster):
    """In a two-node cluster, the owner crashes. It is fenced, its group is taken over, and it
    reboots and rejoins.
    """
    c = use_cluster(PoweredCluster().up())
    owner = wait_fencing_ready(c)
    w = start_served_watch(c)
    since = w.now()
    drbd = start_drbd_fence_handler(c, other_node(c, owner), owner)
    c.crash(owner)
    heir, outage = check_fenced_takeover(c, owner, since)
    check_rejoin(c, owner, heir, since)
    check(drbd.wait(60) == 7, f'DRBD is told {drbd.returncode}')
    orders = c.bmc[owner].orders()  # A command that is not answered in time is repeated.
    check([order for order, _ in itertools.groupby(orders)] == ['power 0', 'power 1'], f'{orders}')
    check(not c.offs(heir), 'and nobody else was fenced')
    report(f'outage {outage:.0f} ms, joined again')


def check_power_loss_takeover(fail):
    """Calls `fail` to cut the power of the owner in a two-node cluster. Checks that the other node
    takes over without waiting for the fencing delay.
    """
    with PoweredCluster(fencing='priority_delay = "20s";').up() as c:
        owner = wait_fencing_ready(c)
        w = start_served_watch(c)
        since = w.now()
        fail(c, owner)
        heir, outage = check_fenced_takeover(c, owner, since)
        check(outage < 10000, f'an outage of {outage} ms')
        check_rejoin(c, owner, heir, since)
        check('power 0' not in c.bmc[owner].orders(), 'it was switched off, too')
        return f'outage {outage:.0f} ms, joined again'


@pytest.mark.root
@pytest.mark.slow
def test_powered_off_owner_needs_no_delay():
    """The owner loses power. Its BMC keeps running and reports that the node is off, so the
    takeover needs no fencing delay.
    """
    report(check_power_loss_takeover(PoweredCluster.die))


@pytest.mark.root
@pytest.mark.slow
def test_delayed_off_reading_ends_fence_delay():
    """The BMC reports "off" only after a delay, so it must be queried again."""

    def fail(c, owner):
        c.crash(owner)
        other = next(n for n in c.names if n != owner)
        c.wait('the order that waits', lambda: c.events(other, 'fence-delayed'))
        c.die(owner)

    report(check_power_loss_takeover(fail))


@pytest.mark.root
@pytest.mark.slow
def test_hung_owner_is_fenced(use_cluster):
    """First the daemon hangs, then all processes. The node is fenced before each takeover."""
    c = use_cluster(
        PoweredCluster(extra='stall_timeout = "1s";', fencing='priority_delay = "1s";').up()
    )
    wait_fencing_ready(c)
    w, outages = start_served_watch(c), []
    for whole in (False, True):
        owner, since = c.address_owners()[0], w.now()
        if whole:
            for pid in sh('ip', 'netns', 'pids', c.ns(owner)).stdout.split():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGSTOP)
        else:
            c.freeze(owner)
        heir, outage = check_fenced_takeover(c, owner, since)
        outages.append(f'{outage:.0f}')
        check_rejoin(c, owner, heir, since)
    report(f'agent, all processes: outage {", ".join(outages)} ms')


@pytest.mark.root
@pytest.mark.slow
def test_majority_fences_without_delay(use_cluster):
    """If the owner is isolated from the other two nodes, they fence it without delay."""
    c = use_cluster(PoweredCluster(nodes=3, fencing='priority_delay = "20s";').up())
    owner = wait_fencing_ready(c)
    w = start_served_watch(c)
    since = w.now()
    c.port(owner, 1, False)
    heir, outage = check_fenced_takeover(c, owner, since)
    off = (c.offs(owner)[0] - since) / 1000
    check(off < 15000, f'{owner} was fenced only after {off} ms: a majority needs no delay')
    check(not any(c.offs(n) for n in c.names if n != owner), 'and nobody else was fenced')
    c.wait(f'{owner} to boot', lambda: c.agents[owner].poll() is None and c.status(owner))
    check_rejoin(c, owner, heir, since)
    report(f'off after {off:.0f} ms, outage {outage:.0f} ms')


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.parametrize('is_isolated', [False, True])
def test_held_power_button_starts_a_shutdown(use_cluster, is_isolated):
    """The BMC powers off by holding the button for 4 s, so the daemon first gets a SIGTERM."""
    c = use_cluster(PoweredCluster(nodes=3).up())
    owner = wait_fencing_ready(c)
    other, since = other_node(c, owner), start_served_watch(c).now()
    c.bmc[owner].set_behaviour('late 4')
    if is_isolated:
        c.port(owner, 1, False)
    else:
        arguments = ['--socket', c.socket(other), 'fence', 'off', owner, '--yes']
        command = c.spawn(other, [f'{BIN}/holdfast', *arguments], 'fence-off.log')
    c.wait('a power-off command', c.bmc[owner].orders)
    c.agents[owner].send_signal(signal.SIGTERM)
    if is_isolated:
        heir, _ = check_fenced_takeover(c, owner, since)
    else:
        check(command.wait(60) == 0 and c.offs(owner), 'the shutdown has ended the command')
        heir = c.wait_owner([n for n in c.names if n != owner])
        c.cli(other, 'fence', 'on', owner)
    check_rejoin(c, owner, heir, since)
    check(not any(c.offs(n) for n in c.names if n != owner), 'another node was fenced')


# ---- Failing devices ----


def add_pdu_level(c):
    c.devices['pdu'] = c.strip()
    for n in c.names:
        k = 2 * int(n[1:]) - 2
        c.devices[f'bmc-{n}'] = c.ipmi(n, timeout='3s', more=SHORT_BMC_TIMEOUTS)
        c.levels[n] = [[f'bmc-{n}'], [f'pdu:{k}', f'pdu:{k + 1}']]
    return c


@pytest.mark.root
@pytest.mark.slow
def test_pdu_is_used_when_bmc_is_dead(use_cluster):
    """The BMC fails with its node, so both PDU outlets are switched off before the takeover."""
    c = use_cluster(add_pdu_level(PoweredCluster(fencing='retries = 0;')).up())
    owner = wait_fencing_ready(c)
    w = start_served_watch(c)
    c.bmc[owner].die()
    since = w.now()
    c.crash(owner)
    heir, outage = check_fenced_takeover(c, owner, since)
    check_rejoin(c, owner, heir, since)  # both outlets are switched on again
    report(f'outage {outage:.0f} ms with a dead BMC')


@pytest.mark.root
@pytest.mark.slow
def test_failed_fencing_needs_confirmation(use_cluster):
    """If no device responds, the failure is reported and the takeover waits for an administrator's
    confirmation.
    """
    c = PoweredCluster(fencing='retries = 0; retry_wait = "30s";')
    for n in c.names:
        c.devices[f'bmc-{n}'] = c.ipmi(n, timeout='3s', more=SHORT_BMC_TIMEOUTS)
    use_cluster(c.up())
    owner = wait_fencing_ready(c)
    heir = other_node(c, owner)
    start_served_watch(c)
    c.bmc[owner].die()
    c.crash(owner)
    wait_fencing_failed(c, heir, owner)
    check_no_takeover(c, owner, 1)
    r = c.cli(heir, 'fence', 'status', check=False)
    check(r.returncode == 1 and 'failed' in r.stdout and owner in r.stdout, f'fence status: {r}')
    r = c.cli(heir, 'status', check=False)
    check('failed' in r.stdout or 'fenc' in r.stdout, f'status: {r.stdout}')
    r = c.cli(heir, 'explain', 'web', check=False)
    check('fenc' in r.stdout and owner in r.stdout, f'explain: {r.stdout}')
    c.wait('the event fence-exhausted', lambda: c.events(heir, 'fence-exhausted'))
    r = c.cli(heir, 'fence', 'confirm', owner, check=False)
    check(r.returncode != 0 and not c.has_address(heir), f'without the long option: {r}')
    since = c.watch.now()
    c.cli(heir, 'fence', 'confirm', owner, '--i-checked-that-it-is-off')
    c.wait_owner([heir])
    took = (c.watch.now() - since) / 1000
    c.wait('the event fence-manual-confirm', lambda: c.events(heir, 'fence-manual-confirm'))
    c.wait('the heir to answer', lambda: first_reply(c, heir, since))
    report(f'nothing for a while, then {took:.0f} ms after a person\'s word')


@pytest.mark.root
@pytest.mark.slow
def test_false_bmc_success_prevents_takeover(use_cluster):
    """The BMC reports a successful power-off, but its node stays on. No takeover may happen, and
    fencing is retried until it works.
    """
    c = PoweredCluster(fencing='retries = 0; retry_wait = "1s";')
    # Shorten only the wait for "off". The other timeouts stay long, because the BMC may reply
    # slowly under load.
    for n in c.names:
        c.devices[f'bmc-{n}'] = c.ipmi(
            n, timeout='20s', more='power_timeout = "2"; workaround_flags = "opensesspriv";'
        )
    use_cluster(c.up())
    owner = wait_fencing_ready(c)
    w = start_served_watch(c)
    c.bmc[owner].set_behaviour('lie')
    since = w.now()
    c.crash(owner)
    c.wait('a power-off command', lambda: 'power 0' in c.bmc[owner].orders())
    wait_fencing_failed(c, other_node(c, owner), owner)
    check_no_takeover(c, owner, 1)
    c.bmc[owner].set_behaviour()
    heir, outage = check_fenced_takeover(c, owner, since)
    check_rejoin(c, owner, heir, since)
    report(f'no takeover by a lie; outage {outage:.0f} ms until it was true')


@pytest.mark.slow
@pytest.mark.root
def test_fencing_with_fence_ipmilan(use_cluster):
    """Uses fence_ipmilan from the fence-agents package as the device."""
    c = PoweredCluster()
    for n in c.names:
        c.devices[f'bmc-{n}'] = c.ipmi(
            n, timeout='20s', agent='fence_ipmilan', more='lanplus = "1"; power_wait = "0";'
        )
    use_cluster(c.up())
    owner = wait_fencing_ready(c)
    w = start_served_watch(c)
    since = w.now()
    c.crash(owner)
    heir, outage = check_fenced_takeover(c, owner, since)
    check_rejoin(c, owner, heir, since)
    report(f'outage {outage:.0f} ms')


# ---- Cases without fencing ----


@pytest.mark.root
@pytest.mark.slow
def test_graceful_shutdown_is_not_fenced(use_cluster):
    """First the standby and later the owner shut down gracefully. The client loses no reply during
    the standby's shutdown, and no node is fenced.
    """
    c = use_cluster(PoweredCluster().up())
    owner = wait_fencing_ready(c)
    heir, w = other_node(c, owner), start_served_watch(c)
    since = w.now()
    c.agents[heir].send_signal(signal.SIGTERM)
    c.agents[heir].wait(30)
    c.wait_members(owner, [owner])
    time.sleep(1)  # wait, so that the test would notice unwanted fencing
    lost, asked = w.lost(since, w.now())
    # Requests in flight at both ends of the period may be counted as lost.
    check(lost <= 2, f'{lost} of {asked} answers were lost')
    c.start(heir)
    wait_fencing_ready(c)
    since = w.now()
    c.agents[owner].send_signal(signal.SIGTERM)
    c.agents[owner].wait(30)
    c.wait_owner([heir])
    c.wait('the heir to answer', lambda: first_reply(c, heir, since))
    outage = w.outage_ms(since, w.now())
    check_single_owner(w, since, w.now())
    check(
        not c.offs('n1') + c.offs('n2') and not any(b.orders() for b in c.bmc.values()),
        'a node was fenced',
    )
    report(f'{asked - lost} of {asked} answered; the owner left: outage {outage:.0f} ms')


@pytest.mark.root
@pytest.mark.slow
def test_node_booting_alone_does_not_fence(use_cluster):
    """A node that boots while its peer is off does not fence the peer. It waits until an
    administrator confirms that the peer is off."""
    c = use_cluster(PoweredCluster().up())
    wait_fencing_ready(c)
    start_served_watch(c)
    for n in c.names:
        # Freeze both nodes first, so that neither can fence the other while they are being shut
        # down.
        c.freeze(n)
    for n in c.names:
        c.die(n)
    c.press_power_button('n1')
    c.wait('n1 to be up', lambda: c.status('n1'))
    check_no_takeover(c, None, 2)
    check(not c.bmc['n2'].orders(), 'it fenced on boot')
    c.cli('n1', 'fence', 'confirm', 'n2', '--i-checked-that-it-is-off')
    c.wait_owner(['n1'])
    c.press_power_button('n2')
    wait_fencing_ready(c)
    check(c.address_owners() == ['n1'], 'the group must stay where it is')
    check(not any(b.orders() for b in c.bmc.values()), 'a node was fenced')
