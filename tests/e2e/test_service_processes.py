# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the tracking of daemonized processes, notification programs, and services that were started
outside the cluster.
"""
import os
import signal

import pytest

from lib import check, node_state
from test_groups import ServiceCluster, group_config

pytestmark = pytest.mark.netns

# Usage: NAME DIR start|stop. If DIR/NAME.late exists, the daemon appears only after the start has
# timed out. The stop action does nothing.
DAEMON = """#!/bin/sh
node=$(ip -4 -o addr show eth0 | sed -n '1s/.*inet 10[.]90[.]0[.]\\([0-9]*\\)[/].*/\\1/p')
run="setsid sh -c 'echo \\$\\$ > $2/$1.new.n$node; mv $2/$1.new.n$node $2/$1.pid.n$node; \
exec sleep 1000'"
case $3 in
start)
	if [ -e $2/$1.late ]; then setsid sh -c "sleep 2; $run" & sleep 600; fi
	rm -f $2/$1.pid.n$node; eval "$run &"
	while ! [ -e $2/$1.pid.n$node ]; do sleep 0.02; done ;;
esac
exit 0
"""


def daemon_resource(c, name, extra=''):
    path = f'{c.dir}/daemon'
    with open(path, 'w', encoding='ascii') as f:
        f.write(DAEMON)
    os.chmod(path, 0o755)
    verbs = ' '.join(f'{v} = [ "{path}", "{name}", "{c.dir}", "{v}" ];' for v in ('start', 'stop'))
    return (
        f'{{ type = "exec"; name = "{name}"; {verbs} start_timeout = "20s"; stop_timeout = "20s"; '
        f'{extra} }}'
    )


def running_daemons(c, name):
    """Returns a dict that maps each node on which the daemon runs to its pid."""
    found = {}
    for n in c.names:
        try:
            with open(f'{c.dir}/{name}.pid.{n}', encoding='ascii') as f:
                pid = int(f.read())
            with open(f'/proc/{pid}/stat', encoding='ascii') as f:
                if f.read().rpartition(')')[2].split()[0] != 'Z':
                    found[n] = pid
        except (OSError, ValueError):
            pass
    return found


def pending_daemons(c, name):
    """Returns the pids of the processes that are about to become the daemon."""
    found = []
    for pid in filter(str.isdigit, os.listdir('/proc')):
        try:
            with open(f'/proc/{pid}/cmdline', 'rb') as f:
                if f'{c.dir}/{name}.new'.encode() in f.read():
                    found.append(pid)
        except OSError:
            pass
    return found


@pytest.mark.root
@pytest.mark.slow
def test_daemonized_processes_are_tracked(use_cluster):
    """A daemonized process is tracked by default, even across a restart of holdfastd. It is killed
    on stop and after a start timeout.
    """
    c = use_cluster(
        ServiceCluster(
            lambda c: [
                group_config('app', [daemon_resource(c, 'db')], extra='failback = "manual";')
            ]
        )
    )
    c.up()
    c.ready('app')
    check(
        list(running_daemons(c, 'db')) == ['n1'], f'it runs on n1 alone: {running_daemons(c, "db")}'
    )
    first = running_daemons(c, 'db')['n1']
    c.kill_agent('n1')
    c.start('n1')
    c.wait_members('n1', c.names)
    c.wait_group('n2', 'app', current=['n1'])
    check(running_daemons(c, 'db') == {'n1': first}, 'a killed agent leaves it alone')
    os.kill(first, signal.SIGKILL)
    c.wait('the end of its only process to be noticed', lambda: c.events('n2', 'resource-lost'))
    c.wait('a new daemon', lambda: set(running_daemons(c, 'db').values()) - {first})
    c.wait(
        'n2 to know its node',
        lambda: c.wait_group('n2', 'app')['current'] in running_daemons(c, 'db'),
    )
    owner = c.group('n2', 'app')['current']
    check(list(running_daemons(c, 'db')) == [owner], f'it runs again: {running_daemons(c, "db")}')
    # The stop program does nothing, so Holdfast must kill the process.
    c.cli('n2', 'group', 'stop', 'app', '--wait')
    check(not running_daemons(c, 'db'), 'nothing is left of it')
    c.wait(
        'it to be said',
        lambda: any(
            'terminated processes that its stop program left' in e['text']
            for e in c.events('n2', 'resource-offline')
        ),
    )
    # The start times out. Unless Holdfast kills the start's processes, the service's daemon appears
    # afterwards in a new session.
    text = c.config_text('n1')  # only the starts that must fail get a short timeout
    c.apply(text.replace('start_timeout = "20s"', 'start_timeout = "1s"'))
    open(f'{c.dir}/db.late', 'w', encoding='ascii').close()
    c.cli('n2', 'group', 'start', 'app')
    c.wait('all to have failed', lambda: c.events('n2', 'final-action'))
    check(not pending_daemons(c, 'db'), 'nothing comes up later')
    c.apply(text)
    os.unlink(f'{c.dir}/db.late')
    c.cli('n2', 'group', 'start', 'app', '--wait')
    check(len(running_daemons(c, 'db')) == 1, f'it runs once: {running_daemons(c, "db")}')


NOTIFY = """#!/bin/sh
echo "$HOLDFAST_GROUP $HOLDFAST_NODE $HOLDFAST_FROM>$HOLDFAST_TO $HOLDFAST_REASON $HOLDFAST_OWNER" \
>> DIR/told
[ "$HOLDFAST_NODE" = n2 ] && exit 3
[ "$HOLDFAST_NODE" = n3 ] && { setsid sleep 600 & sleep 600; }
exit 0
"""


@pytest.mark.root
@pytest.mark.slow
def test_notify_program_sees_each_change(use_cluster):
    """The notify program runs once for each state change, in order. If the program fails or hangs,
    the cluster is not blocked."""

    def make(c):
        with open(f'{c.dir}/notify', 'w', encoding='ascii') as f:
            f.write(NOTIFY.replace('DIR', c.dir))
        os.chmod(f'{c.dir}/notify', 0o755)
        return [
            group_config(
                'app',
                [c.service('sapp')],
                extra=f'notify = [ "{c.dir}/notify" ]; notify_timeout = "5s";',
            )
        ]

    def told(c, node):
        with open(f'{c.dir}/told', encoding='ascii') as f:
            return [line.split()[2:] for line in f if line.split()[1] == node]

    c = use_cluster(ServiceCluster(make))
    c.up()
    c.ready('app')
    c.cli('n1', 'group', 'move', 'app', 'n2', '--wait')
    c.cli('n1', 'group', 'move', 'app', 'n1', '--wait')
    c.wait(
        'n1 to be told',
        lambda: [t[0] for t in told(c, 'n1')][-2:] == ['online>standby', 'standby>online'],
    )
    check(told(c, 'n1')[-3][0].endswith('>online'), told(c, 'n1'))
    check(told(c, 'n1')[-1][1:] == ['admin', 'n1'], told(c, 'n1'))
    c.wait(
        'the failures to be said',
        lambda: {e['node'] for e in c.events('n1', 'notify-failed')} == {'n2', 'n3'},
    )
    texts = ' '.join(e['text'] for e in c.events('n1', 'notify-failed'))
    check('exit status 3' in texts and 'aborted after 5s' in texts, texts)
    c.expect_double_start('sapp')  # accept_split_brain_risk
    c.block('n1')
    c.wait(
        'n1 to know that it cannot have it', lambda: told(c, 'n1')[-1][0].endswith('>unavailable')
    )
    check(told(c, 'n1')[-1][1] == 'no-quorum', told(c, 'n1'))


@pytest.mark.slow
def test_last_notification_is_delivered(use_cluster):
    """The daemon is stopped while its notify program is still busy with an earlier change."""

    def make(c):
        script = (
            f'until [ -e {c.dir}/go ]; do sleep 0.1; done; '
            f'echo $HOLDFAST_TO >>{c.dir}/roles-$HOLDFAST_NODE'
        )
        extra = f'notify = [ "/bin/sh", "-c", "{script}" ];'
        return [group_config('app', [c.service('sapp')], extra=extra)]

    c = use_cluster(ServiceCluster(make).up().ready('app'))
    owner = c.group('n1', 'app')['current']
    other = next(n for n in c.names if n != owner)
    daemon = c.agents[owner]
    daemon.terminate()
    c.wait('the node to leave', lambda: c.events(other, 'node-left'))
    # The daemon merges the queued changes only after all peers have acknowledged its stop.
    c.wait(
        'all peers to know that',
        lambda: all(node_state(c, n, owner) == 'left' for n in c.names if n != owner),
    )
    open(f'{c.dir}/go', 'w', encoding='ascii').close()
    check(daemon.wait(60) == 0, 'the daemon did not exit cleanly')
    with open(f'{c.dir}/roles-{owner}', encoding='ascii') as f:
        roles = f.read().split()
    check(len(roles) == 2 and roles[-1] == 'unavailable', roles)


class PrivateDirCluster(ServiceCluster):
    """Each node has a private directory at DIR/here."""

    def own_mounts(self, node):
        os.makedirs(f'{self.dir}/here', exist_ok=True)
        return f'mount --bind {self.dir}/{node} {self.dir}/here;'


def dummy_resource(c, name):
    return (
        f'{{ type = "ocf"; name = "{name}"; agent = "heartbeat:Dummy"; parameters = {{ state = '
        f'"{c.dir}/here/{name}"; }}; }}'
    )


@pytest.mark.root
@pytest.mark.slow
def test_unmanaged_service_on_new_node(use_cluster):
    """A service that was running before it was added to the configuration is adopted on the node
    where it runs.
    """
    names = ['one', 'two', 'three']
    c = use_cluster(PrivateDirCluster(lambda c: [group_config('app', [c.service('sapp')])]))
    c.up()
    c.ready('app')
    for n in names:
        open(f'{c.dir}/n3/{n}', 'w', encoding='ascii').close()
    started_at = [os.stat(f'{c.dir}/n3/{n}').st_mtime_ns for n in names]
    text = c.config_text('n1').replace(
        'groups = (',
        'groups = ( ' + ''.join(group_config(n, [dummy_resource(c, n)]) + ', ' for n in names),
        1,
    )
    c.apply(text)
    for n in names:
        c.wait_group('n1', n, current=['n3'])
    check(
        [os.stat(f'{c.dir}/n3/{n}').st_mtime_ns for n in names] == started_at,
        'they were started again',
    )
    check(not c.events('n1', 'resource-stopping'), 'something was stopped')
    # The resource is changed to a service that already runs on another node.
    open(f'{c.dir}/n2/four', 'w', encoding='ascii').close()
    c.apply(text.replace('/here/one"', '/here/four"'), '--stop-groups')
    c.wait_group('n1', 'one', current=['n2'])


def test_unmanaged_service(use_cluster):
    """A service runs on two nodes before the daemons start. The preferred instance is adopted, and
    the other is stopped.
    """

    def make(c):
        return [group_config('app', [dummy_resource(c, 'dummy')])]

    c = use_cluster(PrivateDirCluster(make))
    c.up(start=False)
    states = {n: f'{c.dir}/{n}/dummy' for n in c.names}
    for n in ('n2', 'n3'):
        open(states[n], 'w', encoding='ascii').close()
    started_at = os.stat(states['n2']).st_mtime_ns
    for n in c.names:
        c.start(n)
    c.wait_group('n1', 'app', current=['n2'])
    c.wait('the other to be stopped', lambda: not os.path.exists(states['n3']))
    check(
        os.stat(states['n2']).st_mtime_ns == started_at and not os.path.exists(states['n1']),
        'it has gone on',
    )
    c.wait(
        'both to be said',
        lambda: {e['node'] for e in c.events('n1', 'resource-found')} == {'n2', 'n3'},
    )
    c.wait(
        'only the other one to be stopped',
        lambda: [e['node'] for e in c.events('n1', 'resource-stopping')] == ['n3'],
    )
