# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests promotable clones: services that run on all nodes and are promoted on the node that owns
their group (docs/design/protocol.md, G40 to G47).
"""
import os
import signal

import pytest

from lib import VIP, check, check_single_owner, report
from power import PoweredCluster
from test_groups import ServiceCluster, group_config

pytestmark = pytest.mark.root

# Usage: NAME start|stop|promote|demote. The script manages a daemon that may run on any node, and
# records the promoted instance in a file. An instance counts as promoted for as long as its process
# is alive.
DAEMON = """#!/bin/sh
node=n$(ip -4 -o addr show eth0 | sed -n '1s/.*inet 10[.]90[.]0[.]\\([0-9]*\\)[/].*/\\1/p')
mine=DIR/$1.pid.$node top=DIR/$1.top
echo "$node $2" >>DIR/$1.told
for bad in DIR/$1.bad-$2 DIR/$1.bad-$2.$node; do [ -e $bad ] && exit 1; done
case $2 in
start)
	rm -f $mine
	setsid sh -c "echo \\$\\$ >$mine.new; mv $mine.new $mine; exec sleep 1000" &
	while ! [ -e $mine ]; do sleep 0.02; done ;;
promote)
	for other in $top.n*; do
		[ -e $other ] && [ $other != $top.$node ] || continue
		state=$(sed 's/.*) //' /proc/$(cat $other)/stat 2>/dev/null) # what is dead may wait for \
somebody to notice
		case $state in '' | Z* | X*) ;; *) echo "$other and $node" >>DIR/$1.double ;; esac
	done
	cp $mine $top.new.$node && mv $top.new.$node $top.$node ;;
demote | stop) rm -f $top.$node ;;
esac
exit 0
"""


def read_or_empty(path):
    try:
        with open(path, encoding='ascii') as f:
            return f.read()
    except (FileNotFoundError, ProcessLookupError):
        return ''


def is_process_alive(pid):
    """Returns whether a process is alive. `pid` is the text of a pid file."""
    state = (
        read_or_empty(f'/proc/{pid.strip()}/stat').rpartition(')')[2].split() if pid.strip() else []
    )
    return bool(state) and state[0] not in 'ZX'


def clone_resource(c, name='db', extra=''):
    path = f'{c.dir}/everywhere'
    with open(path, 'w', encoding='ascii') as f:
        f.write(DAEMON.replace('DIR', c.dir))
    os.chmod(path, 0o755)
    verbs = ' '.join(
        f'{v} = [ "{path}", "{name}", "{v}" ];' for v in ('start', 'stop', 'promote', 'demote')
    )
    return f'{{ type = "exec"; name = "{name}"; clone = true; {verbs} {extra} }}'


def running_instances(c, name='db'):
    # The pid file can be missing, because a start removes it.
    pids = {n: read_or_empty(f'{c.dir}/{name}.pid.{n}') for n in c.names}
    return {n: int(pid) for n, pid in pids.items() if is_process_alive(pid)}


def promoted_nodes(c, name='db'):
    return [n for n in c.names if is_process_alive(read_or_empty(f'{c.dir}/{name}.top.{n}'))]


def check_single_promoted(c):
    check(
        not c.double_starts(),
        f'two were promoted: {[read_or_empty(f"{c.dir}/{d}") for d in c.double_starts()]}',
    )


def standby_nodes(c, node):
    return sorted(
        (c.status(node) or {'resources': [{'standby': None}]})['resources'][0]['standby'] or []
    )


def clone_group_resources(c, depends='db'):
    return [
        clone_resource(c),
        f'{{ type = "fip"; name = "ip"; address = "{VIP}/24"; depends = "{depends}"; }}',
    ]


def test_promotable_clone_lifecycle(use_cluster):
    """Each node runs one instance, and exactly one instance is promoted. This must hold through
    failures, commands, a configuration change and killed daemons.
    """
    c = use_cluster(
        ServiceCluster(
            lambda c: [group_config('app', clone_group_resources(c), extra='failback = "manual";')]
        )
    )
    c.up()
    c.ready('app')
    c.wait('all to run it', lambda: len(running_instances(c)) == 3)
    check(promoted_nodes(c) == ['n1'], promoted_nodes(c))
    c.wait('the others to be told', lambda: standby_nodes(c, 'n1') == ['n2', 'n3'])
    c.cli('n3', 'group', 'move', 'app', 'n2', '--wait')
    check(
        promoted_nodes(c) == ['n2'] and len(running_instances(c)) == 3,
        f'{promoted_nodes(c)}, {running_instances(c)}',
    )
    # A failed standby is restarted in place, and the group does not move.
    first = running_instances(c)
    os.kill(first['n3'], signal.SIGKILL)
    c.wait('it to run again', lambda: running_instances(c).get('n3', first['n3']) != first['n3'])
    c.wait('the event instance-failed', lambda: c.events('n3', 'instance-failed'))
    check(promoted_nodes(c) == ['n2'], 'the group stays')
    # A failed promoted instance is restarted and promoted again on the same node.
    os.kill(first['n2'], signal.SIGKILL)
    c.wait(
        'it to be promoted again',
        lambda: running_instances(c).get('n2', first['n2']) != first['n2']
        and promoted_nodes(c) == ['n2'],
    )
    for n in ('n2', 'n3'):
        c.wait_group(n, 'app', current=['n2'])
    # An instance that cannot be demoted is stopped and restarted as a standby.
    c.order('db', 'demote', 'n2')
    before = running_instances(c)
    c.cli('n3', 'group', 'move', 'app', 'n1', '--wait')
    c.wait(
        'a new one to stand by',
        lambda: running_instances(c).get('n2', before['n2']) != before['n2'],
    )
    check(promoted_nodes(c) == ['n1'], promoted_nodes(c))
    c.repair('db', 'demote', 'n2')
    c.wait('both standbys to be recorded', lambda: standby_nodes(c, 'n1') == ['n2', 'n3'])
    # The successor of a killed daemon adopts the running instance. A node that leaves the cluster
    # stops its instance.
    before = running_instances(c)
    c.kill_agent('n1')
    c.start('n1')
    c.wait_members('n1', c.names)  # n2 may still show the state from before the kill
    c.wait_members('n2', c.names)
    c.wait_group('n2', 'app')
    check(
        running_instances(c) == before,
        f'a killed agent leaves them alone: {before}, {running_instances(c)}',
    )
    c.cli('n2', 'node', 'stop', 'n3', '--wait')
    c.wait('it to stop there', lambda: sorted(running_instances(c)) == ['n1', 'n2'])
    c.cli('n2', 'node', 'start', 'n3')
    c.wait('it to start there', lambda: len(running_instances(c)) == 3)
    # Changing the resource requires stopping its group, because standby instances are running.
    text = c.config_text('n1').replace(
        'name = "db";', 'name = "db"; watch_processes = true; user = "root";'
    )
    c.wait('all to be told', lambda: len(standby_nodes(c, 'n1')) == 2)
    c.apply(text, '--stop-groups')
    c.wait_group('n2', 'app')
    c.wait(
        'all to run the new one',
        lambda: len(running_instances(c)) == 3
        and not set(running_instances(c).values()) & set(before.values()),
    )
    c.cli('n2', 'group', 'stop', 'app', '--wait')
    c.wait('it to stop everywhere', lambda: not running_instances(c))
    check_single_promoted(c)


class PoweredServices(PoweredCluster):
    """Three nodes with fencing. A node that cannot be told to demote is powered off."""

    def __init__(self, **kw):
        super().__init__(nodes=3, extra='stall_timeout = "1s";', **kw)
        self.groups = (
            f'( {group_config("app", clone_group_resources(self), extra=chr(32))} )'.replace(
                'accept_split_brain_risk = true;', ''
            )
        )


@pytest.mark.slow
def test_promotion_waits_for_fencing(use_cluster):
    """The node of the promoted instance is isolated, loses power or hangs. Another instance is
    promoted only after that node is off.
    """
    c = use_cluster(PoweredServices().up())
    owner = c.wait_stable()
    w = c.start_watch()
    c.wait('all to run it', lambda: len(running_instances(c)) == 3)
    outages = []
    for fault in (lambda n: c.port(n, 1, False), c.die, c.freeze):
        c.wait(
            'all devices to be checked',
            lambda: all(
                f['check'] != 'Unknown'
                for n in c.names
                for f in (c.status(n) or {'fencing': [{'check': 'Unknown'}]})['fencing']
            ),
        )
        c.wait('replies', lambda: w.replies(w.now() - 200000))
        since = w.now()
        fault(owner)
        new_owner = c.wait_owner([n for n in c.names if n != owner])
        c.wait(
            'clients to be served',
            lambda s=since, h=new_owner: [t for t, who in w.replies(s) if who == '=' + h],
        )
        check(
            promoted_nodes(c) == [new_owner],
            f'{new_owner} serves, promoted are {promoted_nodes(c)}',
        )
        outages.append(w.outage_ms(since, w.now()))
        check_single_owner(w, since, w.now())
        if c.power_log(owner)[-1:] and c.power_log(owner)[-1][1] == 'off':
            c.press_power_button(owner)
        for n in c.names:
            c.wait_members(n, c.names)
        c.wait('all to run it again', lambda: len(running_instances(c)) == 3)
        owner = new_owner
    check_single_promoted(c)
    report(
        'cut off, no power, hanging: outages of '
        + ', '.join(f'{ms:.0f}' for ms in outages)
        + ' ms, never two promoted'
    )
