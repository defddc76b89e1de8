# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the reboot lock. `holdfast may reboot --take` lets self-updating nodes reboot one at a
time, and an administrator can release the lock of a node that does not return.
"""
import json
import os
import subprocess

import pytest

from lib import BIN, TOP, check, report
from test_groups import ServiceCluster, group_config, check_rejected
from test_voters import shut_down

pytestmark = pytest.mark.netns


def start_may_reboot(c, node, *args):
    return subprocess.Popen(
        [os.path.join(BIN, 'holdfast'), '--socket', c.socket(node), 'may', 'reboot', *args],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


def lock_holders(c, node):
    return [s['name'] for s in c.status(node)['nodes'] if s['reboot_lock']]


@pytest.mark.slow
def test_reboot_lock(use_cluster):
    """All nodes request the lock at once and get it in turn. Then one node does not return."""
    c = use_cluster(
        ServiceCluster(lambda c: [group_config('app', [c.service('sapp')])]).up().ready('app')
    )
    c.wait_agreed()
    c.cli('n2', 'may', 'reboot')
    check(json.loads(c.cli('n2', 'may', 'reboot', 'n1', '--json').stdout)['safe'], 'n1 may go')
    requests = {n: start_may_reboot(c, n, '--take', '--wait') for n in c.names}
    remaining = list(c.names)
    while remaining:
        gone = c.wait(
            'one to go',
            lambda: next((n for n in remaining if requests[n].poll() is not None), None),
        )
        check(requests[gone].returncode == 0, f'{gone}: {requests[gone].communicate()[0]}')
        check(
            [n for n in remaining if requests[n].poll() is not None] == [gone],
            'two went at the same time',
        )
        check(gone not in c.running('sapp') and c.running('sapp'), f'{gone} went with its group')
        c.power_off(gone)
        remaining.remove(gone)
        check(
            all(requests[n].poll() is None for n in remaining),
            f'another one went while {gone} was away',
        )
        c.boot(gone)
    c.wait('all to be back', lambda: all(not lock_holders(c, n) for n in c.names if c.status(n)))
    c.ready('app')
    check_failed_stop_denies_reboot(c)
    last = check_lock_release(c)
    c.check_no_double_start()
    report(f'three nodes went one after the other; then {last}')


def check_failed_stop_denies_reboot(c):
    """Checks that a node whose group fails to stop is denied the reboot and rejoins the cluster."""
    at = c.running('sapp')[0]
    c.order('sapp', 'stop', at)
    request = start_may_reboot(c, at, '--take')
    output = request.communicate(timeout=120)[0]
    check(
        request.returncode == 1 and f'not all groups could be moved off node {at}' in output,
        f'{request.returncode}: {output}',
    )
    c.repair('sapp', 'stop', at)
    c.wait('nobody to have it', lambda: not lock_holders(c, 'n1'))
    c.ready('app')


def reboot_by_timer(c, node):
    """Runs the script of holdfast-reboot.timer with a fake systemctl."""
    with open(f'{c.dir}/systemctl', 'w', encoding='ascii') as f:
        f.write(f'#!/bin/sh\necho "$*" >> {c.dir}/rebooted\n')
    os.chmod(f.name, 0o755)
    env = dict(
        os.environ,
        PATH=f'{c.dir}:{BIN}:{os.environ["PATH"]}',
        HOLDFAST_SOCKET=c.socket(node),
        REQUIRED=f'{c.dir}/required',
    )
    program = os.path.join(TOP, 'packaging/holdfast-reboot')
    subprocess.run([program], env=env, check=True, timeout=60)
    check(not lock_holders(c, node) and not os.path.exists(f'{c.dir}/rebooted'), 'nothing was due')
    with open(env['REQUIRED'], 'w', encoding='ascii'):
        pass
    subprocess.run([program], env=env, check=True, timeout=60)
    with open(f'{c.dir}/rebooted', encoding='ascii') as f:
        check(f.read() == 'reboot\n', 'it must have rebooted once')


def check_lock_release(c):
    reboot_by_timer(c, 'n2')
    c.power_off('n2')
    check_rejected(c, 'n1', 'may', 'reboot', code=1)
    output = c.cli('n1', 'may', 'reboot', check=False).stdout
    check('node n2 was stopped or is rebooting, and has not' in output, output)
    c.cli('n3', 'may', 'reboot', 'n2', '--release')
    c.wait('nobody to have it', lambda: not lock_holders(c, 'n1'))
    # The last node can serve alone, because n1 gives up its vote when it leaves (V13).
    output = c.cli('n1', 'may', 'reboot', '--wait').stdout
    shut_down(c, 'n1')
    c.wait_group('n3', 'app', current=['n3'])
    return output.strip().replace('\n', ': ')
