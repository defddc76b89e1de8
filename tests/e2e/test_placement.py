# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests placement constraints, and commands that supersede earlier ones, on three nodes."""
import contextlib
import os
import signal
import time

import pytest

from lib import check
from test_groups import ServiceCluster, group_config, check_rejected, script_monitor

pytestmark = pytest.mark.netns


def test_health_check_controls_placement(use_cluster):
    """A failing health check moves the group away, and its recovery lets the group fail back."""

    def monitors(c):
        return [
            script_monitor(
                'proxy',
                [f'{c.dir}/svc', 'proxy', 'look'],
                'target = "web"; controls_placement = true; rise = 2;',
                timeout='30s',
            )
        ]

    c = use_cluster(
        ServiceCluster(
            lambda c: [
                group_config(
                    'web', [c.service('sweb')], extra='failback = "auto"; failover_window = "1d";'
                )
            ],
            monitors=monitors,
        )
        .up()
        .ready('web')
    )
    # The group starts on another node and fails back if the first result on n1 is late (M8).
    for n in c.names:
        c.wait_group(n, 'web', current=['n1'])
    check(c.group('n1', 'web')['current'] == 'n1', 'the first of its list')
    c.order('proxy', 'look', 'n1')
    c.wait_group('n2', 'web', current=['n2'])
    reasons = c.status('n2')['verdict']['reasons']
    check(
        'monitor proxy reports an error on n1: group web cannot run there' in reasons,
        f'reasons {reasons}',
    )
    check(
        {'node': 'n1', 'reason': 'monitor'} in c.group('n2', 'web')['unmet_prerequisites'],
        'the group must say so, too',
    )
    check_rejected(
        c, 'n2', 'group', 'move', 'web', 'n1', says='a monitor reports an error on node n1'
    )
    c.repair('proxy', 'look', 'n1')
    c.wait_group('n2', 'web', current=['n1'])
    c.order('proxy', 'look')
    c.wait(
        'it to be nowhere',
        lambda: (c.group('n1', 'web').get('blocked') or {}).get('code') == 'monitor-error',
    )
    c.wait('its stop', lambda: not c.running('sweb'))
    c.wait('the verdict "down"', lambda: c.status('n1')['verdict']['level'] == 'down')
    c.repair('proxy', 'look')
    c.wait_group('n1', 'web')
    c.check_no_double_start()


@pytest.mark.root
@pytest.mark.slow
def test_preferred_health_check_never_stops_group(use_cluster):
    """With "prefer", the group runs on the node with the fewest failing health checks. It keeps
    running even if the checks fail on all nodes."""

    def monitors(c):
        return [
            script_monitor(
                'proxy',
                [f'{c.dir}/svc', 'proxy', 'look'],
                'target = "web"; controls_placement = "prefer";',
                timeout='30s',
            ),
            script_monitor(
                'gone',
                ['/usr/bin/no-such-check'],
                'target = "web"; controls_placement = "prefer"; retries = 100;',
            ),
        ]

    c = use_cluster(
        ServiceCluster(lambda c: [group_config('web', [c.service('sweb')])], monitors=monitors)
        .up()
        .ready('web')
    )
    result = c.cli('n1', 'config', 'check', f'{c.dir}/n1/conf', check=False)
    check(
        'no-such-check" cannot be executed on this machine' in result.stdout + result.stderr,
        f'{result.stdout}{result.stderr}',
    )
    c.wait_monitor('n1', 'gone', 'Error')
    # The group starts on another node if the first results on n1 are late (M9).
    for n in c.names:
        c.wait_monitor('n1', 'proxy', 'Normal', n)
    c.cli('n1', 'group', 'move', 'web', 'n1', '--wait')
    c.order('proxy', 'look', 'n1')
    c.wait_group('n2', 'web', current=['n2'])
    c.order('proxy', 'look')
    c.wait_monitor('n2', 'proxy', 'Error')
    reasons = c.status('n2')['verdict']['reasons']
    check(
        'monitor proxy reports an error on n1, n2, n3: group web keeps running on n2' in reasons,
        f'reasons {reasons}',
    )
    c.repair('proxy', 'look')
    time.sleep(1)
    check(
        c.group('n2', 'web')['current'] == 'n2' and c.running('sweb') == ['n2'],
        'it does not go to and fro',
    )
    c.check_no_double_start()


@pytest.mark.root
@pytest.mark.slow
def test_group_follows_priorities_and_weights(use_cluster):
    """Only both failed checks together take the score of n2 below that of n3 (M10)."""

    def monitors(c):
        settings = 'target = "web"; controls_placement = "prefer"; weight = 30;'
        return [
            script_monitor(name, [f'{c.dir}/svc', name, 'look'], settings, timeout='30s')
            for name in ('http', 'dns')
        ]

    def groups(c):
        settings = 'failback = "auto"; priorities = [ "n1:50", "n2:150", "n3:100" ];'
        return [group_config('web', [c.service('sweb')], extra=settings)]

    c = use_cluster(ServiceCluster(groups, monitors=monitors).up().ready('web'))
    c.wait_group('n1', 'web', current=['n2'])
    c.order('http', 'look', 'n2')
    c.wait_monitor('n2', 'http', 'Error', 'n2')
    c.order('dns', 'look', 'n2')
    c.wait_group('n1', 'web', current=['n3'])
    c.repair('dns', 'look', 'n2')
    c.wait_group('n1', 'web', current=['n2'])
    c.check_no_double_start()


@pytest.mark.root
@pytest.mark.slow
def test_last_command_wins(use_cluster):
    """While a stop hangs, a later command supersedes the command that caused the stop."""
    c = use_cluster(
        ServiceCluster(
            lambda c: [
                group_config(
                    'web', [c.service('sip'), c.service('sweb', depends='sip', timeout='10m')]
                ),
                group_config('app', [c.service('sapp')]),
            ]
        )
        .up()
        .ready('web', 'app')
    )
    c.order('sweb', 'hang-stop')
    c.cli('n2', 'node', 'stop', 'n1', '--yes')
    c.wait('the stop to hang', lambda: c.told('sweb')[-1] == ('n1', 'stop'))
    c.wait_group('n2', 'app', current=['n2'])
    c.cli('n2', 'node', 'start', 'n1', '--wait')
    server = next(s for s in c.status('n2')['nodes'] if s['name'] == 'n1')
    check(
        server['mode'] == 'online' and c.events('n1', 'node-stop-cancelled'),
        f'it stays: {server["mode"]}',
    )
    check(c.running('sip') == ['n1'], 'what had not been stopped goes on')

    def hanging_stop():
        for pid in c.tree('n1'):
            with contextlib.suppress(OSError), open(f'/proc/{pid}/cmdline', 'rb') as f:
                if f.read().startswith(b'sleep'):
                    return pid
        return None

    # Kill the stop program, so that it fails before its timeout.
    os.kill(c.wait('the stop program', hanging_stop), signal.SIGKILL)
    c.wait_group('n2', 'web', current=['n1'])
    check(
        c.told('sweb')[-2:] == [('n1', 'stop'), ('n1', 'start')],
        f'started as it was: {c.told("sweb")}',
    )
    c.repair('sweb', 'hang-stop')
    c.cli('n2', 'node', 'stop', 'n1', '--yes', '--wait')
    c.wait_group('n2', 'web', current=['n2', 'n3'])
    c.check_no_double_start()


@pytest.mark.root
@pytest.mark.slow
def test_colocation(use_cluster):
    """Colocated groups move together, in dependency order."""
    c = use_cluster(
        ServiceCluster(
            lambda c: [
                group_config('db', [c.service('sdb')]),
                group_config(
                    'app',
                    [c.service('sapp')],
                    extra='start_after = [ "db" ]; start_after_same_node = true;',
                ),
            ]
        )
        .up()
        .ready('db', 'app')
    )

    def both(node):
        c.wait_group('n3', 'db', current=[node])
        c.wait_group('n3', 'app', current=[node])

    both('n1')
    c.order('sapp', 'slow-stop')
    c.cli('n3', 'group', 'move', 'db', 'n2')
    c.wait('app to stop first', lambda: c.told('sapp')[-1] == ('n1', 'stop'))
    c.wait('db to wait for app', lambda: c.group('n3', 'db')['waits_for'] == 'app')
    check(c.told('sdb') == [('n1', 'start')], 'db did not wait for app')
    c.repair('sapp', 'slow-stop')
    both('n2')
    c.cli('n3', 'group', 'move', 'app', 'n3', '--wait')
    both('n3')
    c.order('sapp', 'start', 'n3')
    c.cli('n1', 'group', 'stop', 'db', '--wait')
    check(not c.running('sapp'), 'app is not without db')
    # The group app fails on n3, which moves the colocated group db away too. The command may or may
    # not see db online on n3 before that.
    r = c.cli('n1', 'group', 'start', 'db', 'n3', '--wait', check=False)
    check(
        r.returncode == 0 or 'not on n3' in r.stdout + r.stderr,
        f'exit {r.returncode}: {r.stdout}{r.stderr}',
    )
    c.wait(
        'both to go where both can be',
        lambda: c.running('sapp') and c.running('sapp') == c.running('sdb'),
    )
    both(c.running('sapp')[0])
    at = c.running('sdb')[0]
    c.power_off(at)
    c.wait(
        'a failover of both',
        lambda: c.running('sapp') not in ([], [at]) and c.running('sapp') == c.running('sdb'),
    )
    c.check_no_double_start()


@pytest.mark.root
@pytest.mark.slow
def test_broken_stop_is_fixed_by_config_change(use_cluster):
    """If the stop program fails or hangs, a new configuration can fix it or remove the resource."""

    def make(c):
        return [
            group_config('web', [c.service('sip'), c.service('sweb', depends='sip', timeout='10m')])
        ]

    c = use_cluster(ServiceCluster(make).up().ready('web'))
    at = c.group('n1', 'web')['current']
    c.wait(
        'a channel to all',
        lambda: all(
            c.cli('n1', '-H', n, 'group', 'list', check=False).returncode == 0 for n in c.names
        ),
    )
    base = c.config_text('n1')
    path = f'{c.dir}/new.conf'

    def write(text):
        with open(path, 'w', encoding='utf-8') as f:
            f.write(text)

    # The fixed configuration stops the service with /bin/rm.
    fixed = base.replace(
        f'stop = [ "{c.dir}/svc", "sweb", "stop" ]', f'stop = [ "/bin/rm", "{c.dir}/sweb.on.{at}" ]'
    )
    write(fixed)
    c.order('sweb', 'stop')
    began = time.monotonic()
    c.cli('n1', 'config', 'apply', '--yes', '--stop-groups', path)
    check(time.monotonic() - began < 60, 'a stop that has failed is not waited for')
    c.wait_group('n1', 'web', current=[at])
    c.repair('sweb', 'stop')
    write(base)
    c.cli('n1', 'config', 'apply', '--yes', '--stop-groups', path)
    c.wait_group('n1', 'web', current=[at])
    c.order('sweb', 'hang-stop')
    c.cli('n1', 'group', 'stop', 'web')
    c.wait('the stop to hang', lambda: c.told('sweb')[-1] == (at, 'stop'))
    write(fixed)
    c.cli('n1', 'config', 'apply', '--yes', '--stop-groups', path)
    c.wait_group('n1', 'web', 'Offline')
    check(not c.running('sweb') and not c.running('sip'), 'stopped by the new program')
    # Break the stop program again, and remove the resource.
    write(base)
    c.cli('n1', 'config', 'apply', '--yes', path)
    c.cli('n1', 'group', 'start', 'web', at, '--wait')
    c.cli('n1', 'group', 'stop', 'web')
    c.wait('the stop to hang', lambda: c.told('sweb')[-1] == (at, 'stop'))
    write(base.replace(', ' + c.service('sweb', depends='sip', timeout='10m'), ''))
    check_rejected(
        c,
        'n1',
        'config',
        'apply',
        '--yes',
        '--stop-groups',
        path,
        says=f'sweb of group web has not stopped on {at}',
    )
    c.cli('n1', 'config', 'apply', '--yes', '--stop-groups', '--leave-running', path)
    c.wait_group('n1', 'web', 'Offline')
    check(
        c.running('sweb') == [at] and not c.running('sip'), 'left as it was, and the rest stopped'
    )
    c.cli('n1', 'group', 'start', 'web', '--wait')
