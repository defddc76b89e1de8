# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the detection of fence devices that control no machine or the wrong machine."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import time
import uuid

import pytest

from lib import BUILD, Varlink, check
from power import PoweredCluster, peers
from test_fencing import (
    wait_fencing_failed,
    fencing_entry,
    check_fenced_takeover,
    check_no_takeover,
    other_node,
    start_served_watch,
)

pytestmark = [pytest.mark.netns, pytest.mark.root]


class ClusterWithDmi(PoweredCluster):
    """Each node has its own DMI data, with the UUID that its BMC reports."""

    def start(self, node, programs=None):
        directory = f'{self.dir}/{node}/dmi'
        os.makedirs(directory, exist_ok=True)
        peers.write(f'{directory}/product_uuid', f'{self.bmc[node].uuid}\n')
        self.env['HOLDFAST_DMI_DIRECTORY'] = directory
        super().start(node, programs)


def wait_verification(c, target, state, nodes=None):
    for n in nodes or c.names:
        c.wait(
            f'{n} to show the fencing of {target} as {state}',
            lambda n=n: (fencing_entry(c, n, target) or {}).get('verification') == state,
        )


def wait_verdict(c, node, text):
    def verdict():
        found = (c.status(node) or {}).get('verdict', {})
        return found if text in json.dumps(found) else None

    return c.wait(f'the status of {node} to say "{text}"', verdict)


def is_saved(c, node):
    """Returns whether the node's fence-verification file has the expected fence levels. The levels
    are recognized by their last fields (docs/design/disk-formats.md).
    """
    failed_with_two_outlets, seen_on = '000000010202', '00000000000105'
    with contextlib.suppress(FileNotFoundError):
        ledger = pathlib.Path(c.dir, node, 'state/fence-verification').read_text(encoding='ascii')
        return failed_with_two_outlets in ledger and ledger.count(seen_on) == 2
    return False


def has_tried_on(c, node):
    with Varlink(c.socket(node)) as agent:
        history = agent.call('FenceHistory')['parameters']['operations']
        return any(o['operation'] == 'on' for o in history)


def apply_config(c):
    path = f'{c.dir}/new.conf'
    peers.write(path, c.config_text('n1'))
    c.cli('n1', 'config', 'apply', '--yes', path)


def test_device_reads_off(use_cluster):
    """The owner's BMC wrongly begins to report that the node is off. The cluster reports the faulty
    device and does not fail over."""
    c = use_cluster(PoweredCluster().up())
    owner = c.wait_stable()
    standby = other_node(c, owner)
    wait_verification(c, owner, 'seen-on')
    start_served_watch(c)
    peers.write(f'{c.bmc[owner].dir}/power', '0\n')
    c.bmc[owner].set_behaviour('lie')
    message = f'reports power off although node {owner} is running'
    result = c.cli(standby, 'fence', 'test', check=False)
    check(result.returncode == 1 and message in result.stderr, f'{result}')
    for n in c.names:
        check(wait_verdict(c, n, message)['level'] != 'healthy', f'{c.status(n)}')
    check(c.cli(standby, 'fence', 'status', check=False).returncode == 1, 'fence status succeeds')
    check(
        c.cli(standby, 'fence', 'off', owner, '--yes', check=False).returncode != 0,
        'fence off succeeds',
    )

    # Keep the standby from being powered off, so that the test would notice a wrong takeover.
    c.bmc[standby].set_behaviour('lie')
    c.cut_interconnect()
    wait_fencing_failed(c, standby, owner)
    check_no_takeover(c, owner, 0.3)
    check(not c.bmc[owner].orders(), 'a device that is not trusted was used')


def test_swapped_bmcs(use_cluster):
    """The BMCs of two nodes are swapped, and the status names both nodes. The corrected settings
    are verified and pass the power-cycle test.
    """
    c = ClusterWithDmi()
    c.devices = {'bmc-n1': c.ipmi('n2'), 'bmc-n2': c.ipmi('n1')}
    use_cluster(c.up())
    owner = c.wait_stable()
    standby = other_node(c, owner)
    for n in c.names:
        wait_verdict(c, n, 'controls node n2, not node n1')
        wait_verdict(c, n, 'controls node n1, not node n2')
    result = c.cli(owner, 'fence', 'test', standby, '--power-cycle', '--yes', check=False)
    check(result.returncode != 0 and 'not verified' in result.stderr, f'{result}')

    c.devices = {f'bmc-{n}': c.ipmi(n) for n in c.names}
    apply_config(c)
    for n in c.names:
        wait_verification(c, n, 'identified')
    result = c.cli(standby, 'fence', 'test', owner, '--power-cycle', '--yes', check=False)
    check(result.returncode != 0 and 'runs group web' in result.stderr, f'{result}')
    check(not any(bmc.orders() for bmc in c.bmc.values()), 'a refused test has switched a node')
    c.cli(owner, 'fence', 'test', standby, '--power-cycle', '--yes')
    check(c.offs(standby) and not c.offs(owner), f'{c.power_log("n1")}, {c.power_log("n2")}')
    wait_verification(c, standby, 'power-cycled')
    check(c.wait_stable() == owner, 'the group has moved')


@pytest.mark.slow
def test_device_slower_than_priority_delay(use_cluster):
    """All nodes warn about a BMC that takes longer than priority_delay. The measurement survives a
    restart of the node that took it, and the advised delay ends the warning."""
    c = use_cluster(PoweredCluster(fencing='priority_delay = "2s";').up())
    owner = c.wait_stable()
    standby = other_node(c, owner)
    c.bmc[standby].set_behaviour('late 3')
    result = c.cli(owner, 'fence', 'test', standby, '--power-cycle', '--yes')
    advice = re.search(r'Set priority_delay to at least ("\d+s")', result.stdout)
    check(advice, f'{result}')
    for n in c.names:
        wait_verdict(c, n, f'node {standby} took more than')
    c.wait_stable()
    c.bmc[standby].set_behaviour('honest')
    c.die(owner)
    c.wait('the restart', lambda: c.agents[owner].poll() is None and c.status(owner))
    c.wait_stable()
    wait_verdict(c, owner, f'node {standby} took more than')
    c.fencing = f'priority_delay = {advice[1]};'
    apply_config(c)
    for n in c.names:
        c.wait(f'the warning of {n} to end', lambda n=n: 'took more' not in json.dumps(c.status(n)))


@pytest.mark.slow
def test_measured_devices_allow_a_shorter_delay(use_cluster):
    c = use_cluster(PoweredCluster(fencing='priority_delay = "auto";').up())
    for _ in c.names:
        owner = c.wait_stable()
        c.bmc[other_node(c, owner)].set_behaviour('late 4')
        result = c.cli(owner, 'fence', 'test', other_node(c, owner), '--power-cycle', '--yes')
        c.wait_stable()
        c.cli(owner, 'group', 'move', 'web', other_node(c, owner), '--wait')
    advice = re.search(r'holdfast (set fencing priority_delay=\d+s)', result.stdout)
    check(advice, f'{result}')
    c.cli(owner, *advice[1].split(), '--yes')
    check('"auto"' not in c.cli(owner, 'config', 'show').stdout.split('priority_delay')[1][:10], '')
    check('took more' not in json.dumps(c.status(owner)), 'the advised delay is too short')


@pytest.mark.slow
def test_bmc_that_makes_up_its_identifier_can_fence(use_cluster):
    c = ClusterWithDmi()
    c.devices = {f'bmc-{node}': c.redfish(node) for node in c.names}
    use_cluster(c.up(start=False))
    for node in c.names:  # The BMCs keep the former ones.
        c.bmc[node].uuid = uuid.uuid4()
        c.start(node)
    owner = c.wait_stable()
    wait_verification(c, owner, 'seen-on')
    since = start_served_watch(c).now()
    c.crash(owner)
    check_fenced_takeover(c, owner, since)


@pytest.mark.slow
def test_node_survives_its_fencing(use_cluster):
    """A fence script reports success but does not power the node off. The cluster must not trust
    the script until it has passed the fence test.
    """
    c = PoweredCluster()
    for n in c.names:
        c.program(
            f'{c.dir}/stop-{n}',
            '#!/bin/sh\n[ "$CLP_FORCESTOP_MODE" = 0 ] || '
            '[ ! -e DIR/repaired ] || DIR/NODE.bmc/machine 0\n',
            node=n,
        )
        c.devices[f'bmc-{n}'] = (
            f'agent = "{BUILD}/bin/fence_holdfast_script"; '
            f'parameters = {{ script = "{c.dir}/stop-{n}"; }};'
        )
    use_cluster(c.up())
    owner = c.wait_stable()
    standby = other_node(c, owner)
    c.cli(owner, 'fence', 'off', standby, '--yes')
    wait_verification(c, standby, 'test-failed')
    wait_verdict(c, owner, f'node {standby} was confirmed as powered off but is still a cluster')
    check(
        c.cli(owner, 'fence', 'off', standby, '--yes', check=False).returncode != 0,
        'the script is still used',
    )

    peers.write(f'{c.dir}/repaired', '')
    c.wait_stable()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        test = pool.submit(c.cli, owner, 'fence', 'test', standby, '--power-cycle', '--yes')
        c.wait('the test to try "on"', lambda: test.done() or has_tried_on(c, owner))
        c.press_power_button(standby)
        test.result()
    wait_verification(c, standby, 'power-cycled')
    c.wait('the warning to end', lambda: 'powered off but' not in json.dumps(c.status(owner)))


@pytest.mark.slow
def test_swapped_outlets_and_cold_start(use_cluster):
    """Swapped PDU outlets can be detected only by the power-cycle test. The result of that test
    survives a cold start of the cluster."""
    c = PoweredCluster(nodes=3, extra='startup_wait = "1s";')
    c.devices['pdu'] = c.strip()
    c.levels.update(n2=[['pdu:4,5'], ['bmc-n2']], n3=[['pdu:2,3'], ['bmc-n3']])
    use_cluster(c.up())
    if c.wait_stable() != 'n1':
        c.cli('n1', 'group', 'move', 'web', 'n1', '--wait')
        c.wait_stable()
    wait_verification(c, 'n2', 'seen-on')
    result = c.cli('n1', 'fence', 'test', 'n2', '--power-cycle', '--yes', check=False)
    check(
        result.returncode == 1 and 'node n3 went down instead of node n2' in result.stderr,
        f'{result}',
    )
    c.wait_stable()
    for n in c.names:
        wait_verdict(c, n, 'power-cycle test')
    for n in ('n1', 'n3'):
        c.wait(f'{n} to save the failed test and both BMCs', lambda n=n: is_saved(c, n))

    for n in c.names:
        # Freeze all nodes first, so that none can fence another while they are being shut down.
        c.freeze(n)
    for n in c.names:
        c.crash(n)
    for n in ('n1', 'n3'):
        c.press_power_button(n)
    c.wait_owner(['n1', 'n3'])
    check('power 0' in c.bmc['n2'].orders(), 'n2 was not fenced by its second level')
    check(len(c.power_cuts('n3')) == 1, f'the failed level was used again: {c.power_log("n3")}')


@pytest.mark.slow
@pytest.mark.parametrize('nodes, fault', [(2, 'freeze'), (3, 'freeze'), (2, 'kill_agent')])
def test_off_is_refused_while_the_kernel_answers(use_cluster, nodes, fault):
    """Case env-3: between two checks, the BMC begins to read "off", and the daemon fails (X29).

    Two nodes only read the BMC during the fence delay, whereas three nodes command it off.
    """
    c = use_cluster(PoweredCluster(nodes, extra='stall_timeout = "1s";').up())
    owner = c.wait_stable()
    others = [n for n in c.names if n != owner]
    wait_verification(c, owner, 'seen-on')
    peers.write(f'{c.bmc[owner].dir}/power', '0\n')
    c.bmc[owner].set_behaviour('lie')
    getattr(c, fault)(owner)
    wait_verification(c, owner, 'test-failed', others)
    wait_verdict(c, others[0], f'node {owner} kept running')
    for n in others:
        check(not c.events(n, 'fence-confirmed') and not c.has_address(n), f'{n} took over')


@pytest.mark.slow
def test_fencing_waits_for_a_long_detection_time(use_cluster):
    """X29 holds the "off" for longer than the device may take, which must not fail the attempt."""
    c = PoweredCluster(3, detection='15s', extra='stall_timeout = "15s";')
    c.devices = {f'bmc-{n}': c.ipmi(n, timeout='2s') for n in c.names}
    owner = use_cluster(c.up()).wait_stable()
    wait_verification(c, owner, 'seen-on')
    c.freeze(owner)
    (new,) = c.wait('a takeover', lambda: [n for n in c.address_owners() if n != owner], 90)
    check(not c.events(new, 'fence-failed'), f'{c.events(new, "fence-failed")}')


@pytest.mark.slow
def test_node_that_boots_again_does_not_discredit_its_device(use_cluster):
    """The kernel that answers during the wait of X29 is not the one that was powered off."""
    c = use_cluster(PoweredCluster(3, detection='5s', extra='stall_timeout = "5s";').up())
    owner = c.wait_stable()
    others = [n for n in c.names if n != owner]
    wait_verification(c, owner, 'seen-on')
    c.freeze(owner)
    c.wait('the power-off', lambda: c.offs(owner))
    time.sleep(1.5)  # The agent's "off" leaves no trace while it is held back.
    c.press_power_button(owner)
    c.wait('the end of the attempt', lambda: any(fence_history(c, n) for n in others))
    for n in others:
        check(fencing_entry(c, n, owner)['verification'] == 'seen-on', f'{n} distrusts the device')


def fence_history(c, node):
    return json.loads(c.cli(node, 'fence', 'history', '--json').stdout)['operations']


@pytest.mark.slow
def test_upgrade_waits_for_a_power_cycle_test(use_cluster):
    c = use_cluster(PoweredCluster(3, boot_delay=3).up())
    owner = c.wait_stable()
    standby = other_node(c, owner)
    wait_verification(c, standby, 'seen-on')
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        test = pool.submit(c.cli, owner, 'fence', 'test', standby, '--power-cycle', '--yes')
        c.wait('the power-off', lambda: c.offs(standby))
        command = [f'{BUILD}/bin/holdfastd', '--hand-over', '--config', f'{c.dir}/{owner}/conf']
        upgrade = c.spawn(owner, command, 'hand-over.log')
        c.agents[owner].wait()
        c.start(owner)
        test.result()
    check(upgrade.wait() == 0, 'the upgrade has failed')
    wait_verification(c, standby, 'power-cycled')


@pytest.mark.slow
def test_agent_that_cannot_confirm_a_stopped_guest_is_announced(use_cluster):
    """Case env-1. The agent has the name of fence_virsh, but works through the test's BMC."""
    c = PoweredCluster()
    c.program(f'{c.dir}/fence_virsh', f'#!/bin/sh\nexec {BUILD}/bin/fence_holdfast_ipmi "$@"\n')
    for n in c.names:
        c.devices[f'bmc-{n}'] = c.ipmi(n).replace(
            f'{BUILD}/bin/fence_holdfast_ipmi', f'{c.dir}/fence_virsh'
        )
    use_cluster(c.up())
    owner = c.wait('an owner', c.address_owners)[0]
    standby = other_node(c, owner)
    wait_verification(c, owner, 'seen-on')
    verdict = wait_verdict(c, standby, f'if node {owner} is switched off')
    check('Use fence_holdfast_libvirt' in json.dumps(verdict), f'{verdict}')
    predicted = c.cli(standby, 'simulate', '--down', owner, check=False).stdout
    check('fence confirm' in predicted and 'until an administrator acts' in predicted, predicted)

    # Case env-4: the status quotes the error of an agent.
    c.bmc[owner].set_behaviour('broken')
    c.cli(standby, 'fence', 'test', check=False)
    wait_verdict(c, standby, 'refused to report its power state')


@pytest.mark.slow
def test_hung_node_stays_off_after_a_manual_power_off(use_cluster):
    """The kernel's silence ends the wait of X29 just when the cluster begins to fence the node."""
    c = use_cluster(PoweredCluster(3, extra='stall_timeout = "60s";', detection='2s').up())
    owner = c.wait_stable()
    others = [n for n in c.names if n != owner]
    wait_verification(c, owner, 'seen-on')
    c.freeze(owner)
    c.wait('the stall', lambda: c.events(others[0], 'node-stalled'))
    c.cli(others[0], 'fence', 'off', owner, '--yes')
    c.wait_owner(others)
    check(c.bmc[owner].orders() == ['power 0'], f'{c.bmc[owner].orders()}')
