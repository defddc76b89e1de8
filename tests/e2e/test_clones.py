# SPDX-License-Identifier: GPL-3.0-or-later
"""Services that run on all nodes, and are promoted where their group is (docs/protocol.md, G40 to G47)."""
import os
import signal

import pytest

from lib import VIP, check, never_two, report
from power import Powered
from test_groups import Services, group

pytestmark = pytest.mark.root

# NAME start|stop|promote|demote: a daemon that may run anywhere, and a file that says who is promoted. A process that was
# promoted counts for as long as it lives.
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
		state=$(sed 's/.*) //' /proc/$(cat $other)/stat 2>/dev/null) # what is dead may wait for somebody to notice
		case $state in '' | Z* | X*) ;; *) echo "$other and $node" >>DIR/$1.double ;; esac
	done
	cp $mine $top.new.$node && mv $top.new.$node $top.$node ;;
demote | stop) rm -f $top.$node ;;
esac
exit 0
"""


def read(path):
    try:
        with open(path, encoding='ascii') as f:
            return f.read()
    except (FileNotFoundError, ProcessLookupError):
        return ''


def lives(pid):
    """Of a number in a file."""
    state = read(f'/proc/{pid.strip()}/stat').rpartition(')')[2].split() if pid.strip() else []
    return bool(state) and state[0] not in 'ZX'


def daemon(c, name='db', extra=''):
    path = f'{c.dir}/everywhere'
    with open(path, 'w', encoding='ascii') as f:
        f.write(DAEMON.replace('DIR', c.dir))
    os.chmod(path, 0o755)
    verbs = ' '.join(f'{v} = [ "{path}", "{name}", "{v}" ];' for v in ('start', 'stop', 'promote', 'demote'))
    return f'{{ type = "exec"; name = "{name}"; everywhere = true; {verbs} {extra} }}'


def running(c, name='db'):
    pids = {n: read(f'{c.dir}/{name}.pid.{n}') for n in c.names}  # a start removes the file
    return {n: int(pid) for n, pid in pids.items() if lives(pid)}


def promoted(c, name='db'):
    return [n for n in c.names if lives(read(f'{c.dir}/{name}.top.{n}'))]


def check_never_two(c):
    check(not c.doubles(), f'two were promoted: {[read(f"{c.dir}/{d}") for d in c.doubles()]}')


def standby(c, node):
    return sorted((c.status(node) or {'resources': [{'standby': None}]})['resources'][0]['standby'] or [])


def resources(c, depends='db'):
    return [daemon(c), f'{{ type = "fip"; name = "ip"; address = "{VIP}/24"; depends = "{depends}"; }}']


def test_clones(use_cluster):
    """One instance on each node, one of them promoted; failures, commands, another configuration, agents that are killed."""
    c = use_cluster(Services(lambda c: [group('app', resources(c), extra='failback = "manual";')]))
    c.up()
    c.ready('app')
    c.wait('all to run it', lambda: len(running(c)) == 3)
    check(promoted(c) == ['n1'], promoted(c))
    c.wait('the others to be told', lambda: standby(c, 'n1') == ['n2', 'n3'])
    c.cli('n3', 'group', 'move', 'app', 'n2', '--wait')
    check(promoted(c) == ['n2'] and len(running(c)) == 3, f'{promoted(c)}, {running(c)}')
    # a standby fails: started again there, and nobody moves
    first = running(c)
    os.kill(first['n3'], signal.SIGKILL)
    c.wait('it to run again', lambda: running(c).get('n3', first['n3']) != first['n3'])
    c.wait('the event instance-failed', lambda: c.events('n3', 'instance-failed'))
    check(promoted(c) == ['n2'], 'the group stays')
    # the promoted one: started and promoted again where it was
    os.kill(first['n2'], signal.SIGKILL)
    c.wait('it to be promoted again', lambda: running(c).get('n2', first['n2']) != first['n2'] and promoted(c) == ['n2'])
    for n in ('n2', 'n3'):
        c.wait_group(n, 'app', current=['n2'])
    # what cannot be demoted is stopped, and starts as a standby
    c.order('db', 'demote', 'n2')
    before = running(c)
    c.cli('n3', 'group', 'move', 'app', 'n1', '--wait')
    c.wait('a new one to stand by', lambda: running(c).get('n2', before['n2']) != before['n2'])
    check(promoted(c) == ['n1'], promoted(c))
    c.repair('db', 'demote', 'n2')
    c.wait('both standbys to be recorded', lambda: standby(c, 'n1') == ['n2', 'n3'])
    # a killed agent, whose successor takes over what runs; one that left stops its own
    before = running(c)
    c.kill_agent('n1')
    c.start('n1')
    c.wait_members('n2', c.names)
    c.wait_group('n2', 'app')
    check(running(c) == before, f'a killed agent leaves them alone: {before}, {running(c)}')
    c.cli('n2', 'server', 'stop', 'n3', '--wait')
    c.wait('it to stop there', lambda: sorted(running(c)) == ['n1', 'n2'])
    c.cli('n2', 'server', 'start', 'n3')
    c.wait('it to start there', lambda: len(running(c)) == 3)
    # another program: it is a standby somewhere, so its group must stop
    text = c.config_text('n1').replace('name = "db";', 'name = "db"; watch_processes = true; user = "root";')
    c.wait('all to be told', lambda: len(standby(c, 'n1')) == 2)
    c.apply(text, '--stop-groups')
    c.wait_group('n2', 'app')
    c.wait('all to run the new one', lambda: len(running(c)) == 3 and not set(running(c).values()) & set(before.values()))
    c.cli('n2', 'group', 'stop', 'app', '--wait')
    c.wait('it to stop everywhere', lambda: not running(c))
    check_never_two(c)


class PoweredServices(Powered):
    """Three nodes with fencing: what cannot be told to demote is switched off."""

    def __init__(self, **kw):
        super().__init__(nodes=3, extra='stall_timeout = "1s";', **kw)
        self.groups = f'( {group("app", resources(self), extra=chr(32))} )'.replace('accept_split_brain_risk = true;', '')


@pytest.mark.slow
def test_promoted_node_lost(use_cluster):
    """The node of the promoted one is cut off, loses its power, hangs: another one is promoted when it is off, not before."""
    c = use_cluster(PoweredServices().up())
    owner = c.wait_stable()
    w = c.start_watch()
    c.wait('all to run it', lambda: len(running(c)) == 3)
    took = []
    for fault in (lambda n: c.port(n, 1, False), c.die, c.freeze):
        c.wait('all devices to be checked', lambda: all(f['check'] != 'Unknown' for n in c.names for f in (c.status(n) or {'fencing': [{'check': 'Unknown'}]})['fencing']))
        c.wait('replies', lambda: w.replies(w.now() - 200000))
        since = w.now()
        fault(owner)
        heir = c.wait_owner([n for n in c.names if n != owner])
        c.wait('clients to be served', lambda s=since, h=heir: [t for t, who in w.replies(s) if who == '=' + h])
        check(promoted(c) == [heir], f'{heir} serves, promoted are {promoted(c)}')
        took.append(w.outage_ms(since, w.now()))
        never_two(w, since, w.now())
        if c.power_log(owner)[-1:] and c.power_log(owner)[-1][1] == 'off':
            c.come_up_now(owner)
        for n in c.names:
            c.wait_members(n, c.names)
        c.wait('all to run it again', lambda: len(running(c)) == 3)
        owner = heir
    check_never_two(c)
    report('cut off, no power, hanging: outages of ' + ', '.join(f'{ms:.0f}' for ms in took) + ' ms, never two promoted')
