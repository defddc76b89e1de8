# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests groups, monitors and cluster operations on three nodes.

The services are scripts that log the actions invoked on them.
"""
import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

import loop_device
from lib import BIN, VIP, Cluster, check, other_node, report, sh

pytestmark = pytest.mark.netns

HTTPD_PROGRAM = next(
    (p for p in ('/usr/sbin/apache2', '/usr/sbin/httpd') if os.path.exists(p)), '/usr/sbin/apache2'
)
MODULES = ('/usr/lib/apache2/modules', '/usr/lib64/httpd/modules', '/usr/lib/httpd/modules')
LISTENER = """import socket
s = socket.create_server(('127.0.0.1', 2345), backlog=512)
while True:
    s.accept()[0].close()
"""


def group_config(name, resources, nodes=('n1', 'n2', 'n3'), extra=''):
    hosts = ', '.join(f'"{n}"' for n in nodes)
    return (
        f'{{ name = "{name}"; nodes = [ {hosts} ]; accept_split_brain_risk = true; {extra} '
        f'resources = ( {", ".join(resources)} ); }}'
    )


def script_monitor(name, command, extra='', timeout='5s'):
    argv = ', '.join(f'"{a}"' for a in command)
    return (
        f'{{ name = "{name}"; type = "script"; command = [ {argv} ]; interval = "200ms"; timeout '
        f'= "{timeout}"; '
        f'first_wait = "0"; {extra} }}'
    )


class ServiceCluster(Cluster):
    """A cluster with fake services. `make(cluster)` returns the configuration text of each
    group."""

    def __init__(self, make, monitors=None, exclusions=None, power=True, **kw):
        super().__init__(**kw)
        self.make_service()
        self.power = f'{self.dir}/power'
        with open(f'{self.dir}/power.sh', 'w', encoding='ascii') as f:
            f.write(
                '#!/bin/sh\nnode=n$(ip -4 -o addr show eth0 | sed -n "1s/.*inet '
                '10[.]90[.]0[.]\\([0-9]*\\)[/].*/\\1/p")\n'
                f'echo "$node $1" >> {self.power}\n'
            )
        os.chmod(f'{self.dir}/power.sh', 0o755)
        os.makedirs(f'{self.dir}/scripts')
        self.agent += f' script_directory = "{self.dir}/scripts";'
        if power:  # Without power_command, the daemon cannot power off or reboot the node.
            self.agent += f' power_command = "{self.dir}/power.sh";'
        self.groups = '( ' + ',\n'.join(make(self)) + ' )'
        if monitors:
            self.more += 'monitors = ( ' + ',\n'.join(monitors(self)) + ' );\n'
        if exclusions:
            self.more += 'exclusions = ( ' + ',\n'.join(exclusions) + ' );\n'

    def apply(self, text, *args):
        with open(f'{self.dir}/new.conf', 'w', encoding='utf-8') as f:
            f.write(text)
        self.cli('n1', 'config', 'apply', f'{self.dir}/new.conf', '--yes', *args)

    def ready(self, *groups):
        for n in self.names:
            self.wait_members(n, self.names)
        for g in groups:
            for n in self.names:
                self.wait_group(n, g)
        return self

    def cli(self, node, *args, check=True):
        r = super().cli(node, *args, check=check)
        if check and '--wait' in args:
            self.wait_agreed()
        return r

    def power_off(self, node):
        """Powers the node off. Its services end before any other node can detect the failure."""
        self.freeze(node)
        super().power_off(node)

    def powered(self):
        try:
            with open(self.power, encoding='ascii') as f:
                return [tuple(line.split()) for line in f]
        except FileNotFoundError:
            return []

    def check_no_double_start(self):
        check(not self.double_starts(), f'started while it ran elsewhere: {self.double_starts()}')


def check_rejected(c, node, *args, code=None, says=''):
    r = c.cli(node, *args, check=False)
    check(
        r.returncode != 0 and (code is None or r.returncode == code), f'{args}: exit {r.returncode}'
    )
    check(says in r.stderr, f'{args}: "{r.stderr.strip()}" does not say "{says}"')


# ---- Groups ----


def test_exclusion_rules(use_cluster):
    """If a group can run only on a node that hosts a conflicting group, an absolute exclusion rule
    keeps it from starting. A normal exclusion rule is overridden in that case."""
    rules = [
        '{ name = "apart"; kind = "absolute"; groups = [ "a", "b" ]; }',
        '{ name = "rather"; kind = "normal"; groups = [ "a", "d" ]; }',
    ]
    c = use_cluster(
        ServiceCluster(
            lambda c: [
                group_config(g, [c.service(f's{g}')], nodes=('n1', 'n2')) for g in ('a', 'b', 'd')
            ],
            exclusions=rules,
        )
        .up()
        .ready('a', 'b', 'd')
    )
    a, b = (c.group('n3', g)['current'] for g in ('a', 'b'))
    check(a != b, f'a and b are both on {a}')
    check(c.group('n3', 'd')['current'] == b, 'd rather keeps away from a')
    check_rejected(c, 'n3', 'group', 'move', 'b', a, says='an exclusion rule prevents the group')
    c.power_off(a)
    c.wait(
        'a to be blocked',
        lambda: (c.group('n3', 'a').get('blocked') or {}).get('code') == 'excluded',
    )
    check(
        c.group('n3', 'b')['current'] == b and not c.running('sa'),
        'the rule holds while a node is away',
    )
    c.boot(a)
    c.wait_group('n3', 'a', current=[a])
    c.check_no_double_start()


@pytest.mark.root
@pytest.mark.slow
def test_group_ordering(use_cluster):
    """Tests start and stop ordering between groups, commands on single resources, and concurrent
    moves.
    """

    def make(c):
        app = 'start_after = [ "db" ]; start_after_same_node = true; start_wait = "60s";'
        db = 'stop_after = [ "app" ]; stop_wait_on = [ "cluster", "group" ]; stop_wait = "60s";'
        return [
            group_config('db', [c.service('sdb')], extra=db),
            group_config('app', [c.service('sapp')], extra=app),
            group_config(
                'three', [c.service('base'), c.service('top', depends='base'), c.service('side')]
            ),
        ]

    c = use_cluster(ServiceCluster(make).up().ready('db', 'app', 'three'))
    check(c.group('n1', 'db')['current'] == c.group('n1', 'app')['current'], 'on the same server')
    c.cli('n1', 'group', 'stop', 'app', '--wait')
    c.cli('n1', 'group', 'stop', 'db', '--wait')
    c.cli('n1', 'group', 'start', 'app')
    c.wait(
        'app to wait for db',
        lambda: (c.group('n1', 'app').get('blocked') or {}).get('code') == 'wait',
    )
    check(
        c.group('n1', 'app')['waits_for'] == 'db' and not c.running('sapp'), 'nothing was started'
    )
    c.cli('n2', 'group', 'start', 'db', '--wait')
    c.wait_group('n1', 'app')
    at = c.group('n1', 'app')['current']
    c.order('sapp', 'slow-stop')
    c.cli('n1', 'group', 'stop', 'app')
    c.cli('n1', 'group', 'stop', 'db')
    c.wait('the stop of app', lambda: c.told('sapp')[-1] == (at, 'stop'))
    check(
        c.running('sdb') == [at] and c.told('sdb')[-1] == (at, 'start'), 'db waits for app to stop'
    )
    c.repair('sapp', 'slow-stop')
    c.wait_group('n1', 'db', 'Offline')
    check(not c.running('sapp') and not c.running('sdb'), 'both stopped')
    check_single_resource_commands(c)
    output = check_concurrent_moves(c)
    c.check_no_double_start()
    report(f'started in order, stopped in reverse; of two moves one won, the other: {output}')


def check_single_resource_commands(c):
    at = c.group('n2', 'three')['current']
    c.cli('n2', 'resource', 'stop', 'base', '--wait')
    check(
        not c.running('base') and not c.running('top') and c.running('side') == [at],
        'what depends on it stops, no more',
    )
    c.cli('n1', 'group', 'stop', 'three', '--wait')
    c.cli('n1', 'resource', 'start', 'top', '--wait')
    check(c.running('top') and c.running('base') and not c.running('side'), 'top and base alone')
    c.cli('n1', 'group', 'start', 'three', '--wait')
    check(c.running('side'), 'all of it')


def check_concurrent_moves(c):
    """Asks two nodes at once to move the same group to different targets."""
    c.cli('n1', 'group', 'move', 'three', 'n1', '--wait', check=False)
    c.wait_group('n1', 'three', current=['n1'])
    c.order('base', 'slow-stop')
    moves = {'n2': 'n3', 'n3': 'n2'}  # node that receives the command -> target of the move

    def answers(node):
        return sum(e['origin'] == node for e in c.events(node, 'request-answered'))

    earlier = {n: answers(n) for n in moves}
    both = {
        n: subprocess.Popen(
            [
                os.path.join(BIN, 'holdfast'),
                '--socket',
                c.socket(n),
                'group',
                'move',
                'three',
                to,
                '--wait',
                '--timeout',
                '60',
            ],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        for n, to in moves.items()
    }
    c.wait('the stop', lambda: c.told('base')[-1] == ('n1', 'stop'))
    c.wait(
        'both orders to be taken in',
        lambda: all(p.poll() is not None or answers(n) > earlier[n] for n, p in both.items()),
    )
    c.repair('base', 'slow-stop')
    ends = {n: (p.communicate(timeout=60), p.returncode) for n, p in both.items()}
    c.wait_group('n1', 'three', current=['n2', 'n3'])
    where = c.group('n1', 'three')['current']
    winners = [n for n in moves if ends[n][1] == 0]
    check(len(winners) == 1, f'one of two orders must win: {ends}')
    check(moves[winners[0]] == where, f'the winner is not obeyed: it is on {where}: {ends}')
    loser = next(n for n in moves if n not in winners)
    output = ends[loser][0][1].strip()
    check(ends[loser][1] and winners[0] in output, f'the other is not told of it: {ends}')
    return output


@pytest.mark.root
@pytest.mark.slow
def test_manual_failover_and_auto_failback(use_cluster):
    c = use_cluster(
        ServiceCluster(
            lambda c: [
                group_config('man', [c.service('sman')], extra='failover = "manual";'),
                group_config('back', [c.service('sback')], extra='failback = "auto";'),
            ]
        ).up()
    )
    c.ready('man', 'back')
    check(c.group('n2', 'back')['current'] == 'n1', 'by policy')
    c.power_off('n1')
    c.wait_group('n2', 'back', current=['n2'])
    blocked = c.wait('the manual group to be blocked', lambda: c.group('n2', 'man').get('blocked'))
    check(blocked['code'] == 'manual' and not c.running('sman'), f'blocked {blocked}')
    c.cli('n2', 'group', 'start', 'man', '--wait')
    check(c.group('n2', 'man')['current'] in ('n2', 'n3'), 'by command it starts elsewhere')
    c.boot('n1')
    c.wait_group('n2', 'back', current=['n1'])
    check(c.group('n2', 'man')['current'] != 'n1', 'no failback where none was asked for')
    c.check_no_double_start()


# ---- Failures ----


@pytest.mark.root
@pytest.mark.slow
def test_start_and_stop_failures(use_cluster):
    """Tests the failover limit, a hung start, a hung stop, and final actions with a fake power
    command.
    """

    def make(c):
        return [
            group_config('bad', [c.service('sbad')], extra='failover_limit = 1;'),
            group_config('slow', [c.service('sslow', start_timeout='4s')]),
            group_config('app', [c.service('sapp', extra='stop_retries = 1;', stop_timeout='2s')]),
            group_config(
                'fin',
                [c.service('sfin', extra='failovers = 0; on_start_failure = "reboot";')],
                extra='autostart = false;',
            ),
        ]

    def monitors(c):
        return [
            script_monitor(
                'watch',
                [f'{c.dir}/svc', 'sbad', 'check'],
                'target = "sbad"; restarts = 0; failovers = "nodes";',
            )
        ]

    c = use_cluster(ServiceCluster(make, monitors=monitors))
    c.order('sslow', 'hang-start', 'n1')
    c.up().ready('bad', 'slow', 'app')
    check(
        c.group('n1', 'slow')['current'] == 'n2',
        'a start that hangs is ended by its timeout, and it goes on',
    )
    check(c.told('sslow')[0] == ('n1', 'start') and not c.running('sslow')[1:], c.told('sslow'))
    check_failover_limit(c)
    check_hung_stop(c)
    c.order('sfin', 'start')
    c.cli('n3', 'group', 'start', 'fin', check=False)
    c.wait('a reboot', lambda: c.powered())
    c.wait(
        'it to be suppressed where nobody else is left',
        lambda: any(c.events(n, 'final-suppressed') for n in c.names[1:]),
    )
    check(c.powered() == [('n1', 'reboot')], f'{c.powered()}')
    c.check_no_double_start()


def check_failover_limit(c):
    first = c.group('n1', 'bad')['current']
    c.order('sbad', 'check')  # makes the check fail on every node
    c.wait(
        'the end of the recovery',
        lambda: any(c.events(n, 'final-action') for n in c.names if n != first),
    )
    starts = [n for n, v in c.told('sbad') if v == 'start']
    check(starts[0] == first and len(starts) == 2, f'one failover, not more: {starts}')
    check(c.running('sbad') == starts[1:], 'where it cannot go on, it is left running')
    c.repair('sbad', 'check')
    c.order('sbad', 'start')
    c.cli('n2', 'group', 'move', 'bad', '--wait', '--timeout', '30', check=False)
    c.wait('the limit', lambda: (c.group('n2', 'bad').get('blocked') or {}).get('code') == 'limit')
    for n in c.names:  # A group that has stopped permanently after a failure has the status Error.
        c.wait_group(n, 'bad', 'Error')
    tried = [n for n, v in c.told('sbad') if v == 'start'][2:]
    check(len(tried) == 2, f'again one failover, not more: {tried}')
    c.repair('sbad', 'start')
    c.cli('n2', 'group', 'start', 'bad', '--wait')
    check(c.running('sbad'), 'a command starts it again')


def check_hung_stop(c):
    """Checks that a hung stop is retried, and is never followed by a start on another node."""
    at = c.group('n1', 'app')['current']
    starts = [e for e in c.told('sapp') if e[1] == 'start']
    c.order('sapp', 'hang-stop')
    r = c.cli('n1', 'group', 'move', 'app', '--wait', '--timeout', '30', check=False)
    check(
        r.returncode == 1 and 'app did not stop' in r.stderr, f'a move that fails must be told: {r}'
    )
    check([v for _, v in c.told('sapp')].count('stop') >= 2, 'it is tried twice')
    c.wait(
        'the failed stop to be shown',
        lambda: any(
            (r['name'], r['status']) == ('sapp', 'Offline Failure')
            for r in c.status('n1')['resources']
        ),
    )
    check(c.running('sapp') == [at], f'it runs on {c.running("sapp")}')
    check(
        [e for e in c.told('sapp') if e[1] == 'start'] == starts,
        'started elsewhere although it may run',
    )
    c.repair('sapp', 'hang-stop')
    c.cli('n1', 'group', 'move', 'app', other_node(c, at))
    c.wait_group('n1', 'app', current=[n for n in c.names if n != at])


# ---- Real resource agents ----

HTTPD = """ServerName e2e
ServerRoot DIR/httpd
DefaultRuntimeDir DIR/httpd/run
PidFile DIR/httpd/run/pid
Listen 8080
Include DIR/httpd/modules
<IfModule mod_unixd.c>
User www-data
Group www-data
</IfModule>
DocumentRoot DIR/mnt
ErrorLog DIR/httpd/error
<Directory DIR/mnt>
Require all granted
</Directory>
<Location /server-status>
SetHandler server-status
Require local
</Location>
"""


def write_httpd_config(c):
    """Writes one Apache configuration for all nodes; Apache never runs on two of them at once."""
    os.makedirs(f'{c.dir}/httpd/run')
    os.chmod(c.dir, 0o755)  # Apache's child processes run as another user.
    with open(f'{c.dir}/httpd/modules', 'w', encoding='ascii') as f:
        for name in ('mpm_event', 'authz_core', 'authz_host', 'status'):
            path = next(
                (p for p in (f'{d}/mod_{name}.so' for d in MODULES) if os.path.exists(p)), None
            )
            if path:
                f.write(f'LoadModule {name}_module {path}\n')
    with open(f'{c.dir}/httpd.conf', 'w', encoding='ascii') as f:
        f.write(HTTPD.replace('DIR', c.dir))


@pytest.mark.root
@pytest.mark.slow
def test_real_ocf_agents(use_cluster, request, tmp_path):
    """Runs Dummy, Filesystem (on a loop device), apache and IPaddr2 from resource-agents."""

    def make(c):
        def ocf(name, agent, depends, **parameters):
            d = f' depends = [ "{depends}" ];' if depends else ''
            p = ' '.join(f'{k} = "{v}";' for k, v in parameters.items())
            return (
                f'{{ type = "ocf"; name = "{name}"; agent = "{agent}";{d} parameters = {{ {p} }}; '
                f'}}'
            )

        return [
            group_config(
                'web',
                [
                    ocf('dummy', 'heartbeat:Dummy', None, state=f'{c.dir}/dummy.state'),
                    ocf(
                        'disk',
                        'ocf:heartbeat:Filesystem',
                        'dummy',
                        device=device,
                        directory=f'{c.dir}/mnt',
                        fstype='ext4',
                        run_fsck='no',
                    ),
                    ocf(
                        'httpd',
                        'heartbeat:apache',
                        'disk',
                        configfile=f'{c.dir}/httpd.conf',
                        httpd=HTTPD_PROGRAM,
                        statusurl='http://127.0.0.1:8080/server-status',
                        testregex='Apache',
                    ),
                    ocf(
                        'ip',
                        'heartbeat:IPaddr2',
                        'httpd',
                        ip=VIP,
                        cidr_netmask='24',
                        nic='eth0',
                        arp_bg='false',
                    ),
                ],
            )
        ]

    def monitors(c):
        return [
            '{ name = "pages"; type = "http"; url = "http://127.0.0.1:8080/page"; interval = '
            '"200ms"; timeout = "5s"; '
            'retries = 1; target = "httpd"; restarts = 1; failovers = 1; }'
        ]

    sh('truncate', '-s', '16M', f'{tmp_path}/disk')
    device = loop_device.attach(f'{tmp_path}/disk')
    request.addfinalizer(lambda: sh('losetup', '-d', device))
    c = use_cluster(ServiceCluster(make, monitors=monitors))
    os.makedirs(f'{c.dir}/mnt')
    write_httpd_config(c)
    os.makedirs(f'{c.dir}/pages')  # The pages are written to the disk when it is formatted.
    with open(f'{c.dir}/pages/page', 'w', encoding='ascii') as f:
        f.write('the page\n')
    os.chmod(f'{c.dir}/pages', 0o755)
    os.chmod(f'{c.dir}/pages/page', 0o644)
    sh('mkfs.ext4', '-q', '-d', f'{c.dir}/pages', device)
    c.up().ready('web')
    at = c.group('n1', 'web')['current']
    check(
        c.address_owners() == [at] and os.path.exists(f'{c.dir}/dummy.state'),
        'the agents did their work',
    )
    check(mounted_nodes(c) == [at], f'mounted on {mounted_nodes(c)}')
    c.wait_monitor('n1', 'pages', 'Normal')
    c.cli('n1', 'group', 'move', 'web', '--wait')
    to = c.group('n1', 'web')['current']
    check(
        to != at and c.address_owners() == [to] and mounted_nodes(c) == [to],
        f'it moved to {to}, mounted on {mounted_nodes(c)}',
    )
    page = c.run_in('c', 'curl', '-sS', '--max-time', '10', f'http://{VIP}:8080/page').stdout
    check(page == 'the page\n', f'the page moved along: {page!r}')
    with open(f'{c.dir}/httpd/run/pid', encoding='ascii') as f:
        server = int(f.read())
    check(os.getpgid(server) == server, 'the server is in a process group of its own')
    os.killpg(server, signal.SIGKILL)
    # The monitor normally detects the failure, unless the agent's own check happens to run first.
    c.wait('a restart', lambda: c.events(to, 'monitor-restart') or c.events(to, 'resource-lost'))
    c.wait_group('n1', 'web', current=[to])
    c.wait_monitor('n1', 'pages', 'Normal')
    c.cli('n1', 'group', 'stop', 'web', '--wait')
    check(
        not c.address_owners()
        and not mounted_nodes(c)
        and not os.path.exists(f'{c.dir}/dummy.state'),
        'stopped',
    )


@pytest.mark.root
@pytest.mark.slow
def test_failed_ocf_resource_is_recovered(use_cluster):
    """A failed OCF resource is first restarted in place and then fails over, even if no monitor is
    configured for it.
    """

    def make(c):
        return [
            group_config(
                'web',
                [
                    f'{{ type = "ocf"; name = "dummy"; agent = "heartbeat:Dummy"; parameters = {{ '
                    f'state = "{c.dir}/dummy.state"; }}; }}'
                ],
            )
        ]

    c = use_cluster(ServiceCluster(make))
    c.up().ready('web')
    at = c.group('n1', 'web')['current']
    for n in range(2):
        c.wait('it to be started', lambda: os.path.exists(f'{c.dir}/dummy.state'))
        c.wait_group(at, 'web', current=[at])  # the first recovery is in place
        c.wait('its own check', lambda: c.status(at)['resources'][0]['check_age_us'] is not None)
        os.unlink(f'{c.dir}/dummy.state')
        c.wait('its loss to be found', lambda n=n: len(c.events(at, 'resource-lost')) > n)
    lost = c.events(at, 'resource-lost')[0]
    check(
        'No process state file found' in json.dumps(lost),
        f'the reason of the agent is missing: {lost}',
    )
    c.wait('a failover', lambda: c.group('n1', 'web')['current'] not in (at, None))
    c.wait_group('n1', 'web')


class OwnAgents(ServiceCluster):
    def own_mounts(self, node):
        return f'mount --bind {self.dir}/agents /usr/lib/ocf/resource.d;'

    def install_agent(self, text):
        os.makedirs(f'{self.dir}/agents/test')
        with open(f'{self.dir}/agents/test/agent', 'w', encoding='ascii') as f:
            f.write(text)
        os.chmod(f.name, 0o755)


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.parametrize('action', ['', '<action name="monitor" interval="1h" timeout="5s"/>'])
def test_configured_ocf_check_interval(use_cluster, action):
    """Case env-12. The agent recommends no monitor action, or a rare one."""
    resource = """{ type = "ocf"; name = "r"; agent = "test:agent";
        check_interval = "1s"; check_timeout = "77s"; }"""
    c = use_cluster(OwnAgents(lambda _: [group_config('web', [resource], nodes=('n1',))]))
    c.install_agent(
        f"""#!/bin/sh
case $1 in
meta-data) echo '<resource-agent name="agent"><actions>{action}</actions></resource-agent>' ;;
start) : >{c.dir}/started ;;
stop) rm -f {c.dir}/started ;;
monitor) [ -e {c.dir}/started ] || exit 7
    echo "$OCF_RESKEY_CRM_meta_interval $OCF_RESKEY_CRM_meta_timeout" >>{c.dir}/started ;;
esac
"""
    )
    c.up().ready('web')
    c.wait('three checks', lambda: Path(c.dir, 'started').read_text().count('1000 77000') >= 3)


@pytest.mark.root
@pytest.mark.slow
def test_blind_ocf_monitor(use_cluster):
    """The monitor actions of two OCF agents initially report their services as running on every
    node. After a stop, only one of the two reports its service as stopped.
    """

    c = use_cluster(
        OwnAgents(
            lambda _: [
                group_config(
                    'web',
                    [
                        f'{{ type = "ocf"; name = "{name}"; agent = "test:agent"; }}'
                        for name in ('honest', 'blind')
                    ],
                    nodes=('n1', 'n2'),
                )
            ]
        )
    )
    c.install_agent(
        f'''#!/bin/sh
stopped={c.dir}/$OCF_RESOURCE_INSTANCE.stopped.$(stat -Lc %i /proc/self/ns/net)
case $1/$OCF_RESOURCE_INSTANCE in
stop/*) : >"$stopped" ;;
monitor/honest) [ ! -e "$stopped" ] || {{ : >{c.dir}/asked; exit 7; }} ;;
esac
'''
    )
    c.up().ready('web')
    standby = 'n2' if c.group('n1', 'web')['current'] == 'n1' else 'n1'
    c.wait('the honest monitor to be tested', lambda: os.path.exists(f'{c.dir}/asked'))
    c.wait('the reason', lambda: 'reports blind as running' in str(c.status(standby)['verdict']))
    check(c.status(standby)['verdict']['level'] != 'healthy', 'the status is healthy')
    events = c.wait('the event', lambda: c.events(standby, 'monitor-unreliable'))
    check([event['resource'] for event in events] == ['blind'], f'{events}')


@pytest.mark.root
@pytest.mark.slow
def test_maintenance_mode_allows_manual_changes(use_cluster):
    """In maintenance mode, an administrator can stop and start a resource without affecting the
    group's floating IP. A resource that is left stopped is started when the mode ends.
    """

    def make(c):
        return [
            group_config(
                f'g{i}',
                [
                    f'{{ type = "fip"; name = "ip{i}"; address = "10.90.0.20{i}/24"; }}',
                    f'{{ type = "ocf"; name = "d{i}"; agent = "heartbeat:Dummy"; parameters = {{ '
                    f'state = "{c.dir}/d{i}.state"; }}; }}',
                ],
                # All nodes see the state file, so a standby's probe would find the service (G37).
                nodes=['n1'],
            )
            for i in '12'
        ]

    c = use_cluster(ServiceCluster(make))
    c.up().ready('g1', 'g2')
    at = [c.group('n1', f'g{i}')['current'] for i in '12']
    c.cli('n1', 'maintenance', 'on', '--wait')
    for i, n in zip('12', at):
        os.unlink(f'{c.dir}/d{i}.state')
        c.wait(
            'it to be missed',
            lambda i=i, n=n: any(
                e['resource'] == f'd{i}' and 'until maintenance mode ends' in json.dumps(e)
                for e in c.events(n, 'resource-lost')
            ),
        )
        # Reverse the order of the groups, which changes their indices.
        c.apply(c.config_text('n1').replace(c.groups, f'( {", ".join(reversed(make(c)))} )'))
    with open(f'{c.dir}/d1.state', 'w', encoding='ascii'):
        pass
    c.cli('n1', 'maintenance', 'off')
    c.wait('the other one to be started', lambda: os.path.exists(f'{c.dir}/d2.state'))
    c.wait_group('n1', 'g2')
    for n in set(at):
        stopped = {e['resource'] for e in c.events(n, 'resource-stopping')}
        check(not stopped & {'d1', 'ip1'}, f'what ran was stopped on {n}: {stopped}')


def mounted_nodes(c):
    """Returns the nodes in whose mount namespace the file system is mounted."""
    out = []
    for n in c.names:
        with open(f'/proc/{c.agents[n].pid}/mounts', encoding='utf-8') as f:
            if f' {c.dir}/mnt ' in f.read():
                out.append(n)
    return out


# ---- Monitors ----


def test_recovery_escalation(use_cluster):
    """Recovery escalates from restart to failover to the final action, and a pre-recovery hook runs
    before each step.
    """

    def monitors(c):
        before = ' '.join(
            f'before_{s} = [ "{c.dir}/note", "{s}" ];' for s in ('restart', 'failover', 'final')
        )
        return [
            script_monitor(
                'watch',
                [f'{c.dir}/svc', 'sapp', 'check'],
                'target = "sapp"; restarts = 1; failovers = 1; '
                f'final_action = "stop-group"; final_action_on_last_node = true; {before}',
            )
        ]

    def make(c):
        return [
            group_config('app', [c.service('sapp')]),
            group_config(
                'alone', [c.service('sal', extra='failovers = 0; on_start_failure = "bmc-reset";')]
            ),
        ]

    c = use_cluster(ServiceCluster(make, monitors=monitors, power=False))
    c.order('sal', 'start')
    with open(f'{c.dir}/note', 'w', encoding='ascii') as f:
        f.write(f'#!/bin/sh\necho "$1" >> {c.dir}/notes\n')
    os.chmod(f'{c.dir}/note', 0o755)
    c.up().ready('app')
    at = c.group('n1', 'app')['current']
    c.wait_monitor('n1', 'watch', 'Normal')
    os.unlink(f'{c.dir}/sapp.on.{at}')  # simulate the death of the service
    c.wait(
        'a restart in place',
        lambda: [t for t in c.told('sapp') if t[1] != 'check'][-2:]
        == [(at, 'stop'), (at, 'start')],
    )
    c.wait_group('n1', 'app', current=[at])
    c.wait_monitor('n1', 'watch', 'Normal')
    c.order('sapp', 'check')  # the check now fails permanently on all nodes
    new_owner = c.wait(
        'a failover',
        lambda: next((n for n, verb in c.told('sapp') if verb == 'start' and n != at), None),
    )
    c.wait('the final action', lambda: any(c.events(n, 'final-action') for n in c.names))
    g = c.wait_group('n1', 'app', 'Error')
    check(
        g['blocked']['code'] == 'halted' and not c.running('sapp'),
        f'it is to be stopped everywhere: {g}',
    )
    with open(f'{c.dir}/notes', encoding='ascii') as f:
        notes = f.read().split()
    # Recovery steps are counted per node. The third node has no failover target left.
    check(notes == ['restart', 'failover'] * 2 + ['restart', 'final'], f'programs {notes}')
    c.wait('the event final-impossible', lambda: c.events('n1', 'final-impossible'))
    check(not c.events('n1', 'power-action'), 'a fencing device out of nothing')
    c.check_no_double_start()
    report(f'{at}: restart in place, then {new_owner}, then stopped; programs {" ".join(notes)}')


@pytest.mark.root
@pytest.mark.slow
def test_critical_monitor_bans_node(use_cluster):
    """No group is placed on a node where a critical monitor fails."""
    c = use_cluster(
        ServiceCluster(
            lambda c: [group_config('app', [c.service('sapp')], extra='autostart = false;')],
            monitors=lambda c: [
                script_monitor(
                    'crit', [f'{c.dir}/svc', 'node', 'look'], 'critical = true; recovery = "none";'
                )
            ],
        )
    )
    c.order('node', 'look', 'n1')
    c.order('node', 'look', 'n2')
    c.up()
    for n in ('n1', 'n2'):
        c.wait_monitor('n3', 'crit', 'Error', n)
    c.cli('n3', 'group', 'start', 'app', '--wait')
    check(
        c.group('n3', 'app')['current'] == 'n3',
        'the third in its list, but the only one that is well',
    )
    c.order('node', 'look', 'n3')
    c.wait_monitor('n3', 'crit', 'Error')
    check(c.group('n3', 'app')['current'] == 'n3', 'what runs stays')
    c.cli('n3', 'group', 'stop', 'app', '--wait')
    c.cli('n3', 'group', 'start', 'app', check=False)
    c.wait(
        'it to be blocked',
        lambda: (c.group('n3', 'app').get('blocked') or {}).get('code') == 'monitor-error',
    )
    c.repair('node', 'look', 'n2')
    c.wait_group('n3', 'app', current=['n2'])


@pytest.mark.root
@pytest.mark.slow
def test_misbehaving_monitors_are_isolated(use_cluster):
    """Three monitors misbehave: one hangs, one floods its output, and one fails while suspended.
    They disturb neither other monitors nor heartbeats.
    """

    def monitors(c):
        return [
            script_monitor('hangs', ['/bin/sleep', '600'], timeout='1s'),
            script_monitor('floods', ['/bin/sh', '-c', 'yes holdfast | head -c 20000000; exit 1']),
            script_monitor(
                'quiet',
                [f'{c.dir}/svc', 'node', 'look'],
                'target = "sapp"; restarts = 0; failovers = "nodes";',
            ),
            script_monitor('fine', ['/bin/true']),
        ]

    c = use_cluster(
        ServiceCluster(lambda c: [group_config('app', [c.service('sapp')])], monitors=monitors)
        .up()
        .ready('app')
    )
    at = c.group('n1', 'app')['current']
    epoch = c.status('n1')['view']['epoch']
    c.cli('n1', 'monitor', 'suspend', 'quiet', '--wait')
    c.order('node', 'look')
    for m in ('hangs', 'floods'):
        c.wait_monitor('n1', m, 'Error')
    c.wait_monitor('n1', 'fine', 'Normal')
    before = c.monitor('n1', 'fine')['statistics']['checks']
    c.wait(
        'it to go on checking', lambda: c.monitor('n1', 'fine')['statistics']['checks'] > before + 5
    )
    check(
        c.group('n1', 'app')['current'] == at and len(c.told('sapp')) == 1,
        'a suspended monitor causes nothing',
    )
    check(c.status('n1')['view']['epoch'] == epoch, 'a view changed')
    size = max(os.path.getsize(f'{c.dir}/{n}.log') for n in c.names)
    check(size < 200_000, f'the log has {size} bytes')
    c.cli('n2', 'monitor', 'resume', 'quiet', '--wait')
    c.wait_group('n1', 'app', current=[n for n in c.names if n != at])
    report(f'log {size // 1000} kB')


@pytest.mark.root
@pytest.mark.slow
@pytest.mark.serial
def test_many_monitors_do_not_delay_heartbeats(count=512):
    """512 monitors with an interval of 1 s on one node do not delay heartbeats."""

    def monitors(c):
        return [
            '{ name = "m%d"; nodes = [ "n1" ]; interval = "1s"; timeout = "20s"; recovery = '
            '"node"; %s }'
            % (
                i,
                (
                    'type = "script"; command = [ "/bin/true" ];',
                    'type = "tcp"; address = "127.0.0.1"; port = 2345;',
                    'type = "process"; process = "holdfastd";',
                    'type = "disk"; path = "/"; limit = "100%";',
                )[i % 4],
            )
            for i in range(count)
        ]

    figures = []
    for load in (None, monitors):
        with ServiceCluster(
            lambda c: [group_config('app', [c.service('sapp')])], monitors=load
        ) as c:
            c.up(start=False)
            listener = c.spawn('n1', [sys.executable, '-c', LISTENER], 'listener')
            c.wait('the listener', lambda c=c: ':2345 ' in c.run_in('n1', 'ss', '-Hltn').stdout)
            for n in c.names:
                c.start(n)
            c.ready('app')
            if load:
                c.wait(
                    'every monitor to have checked',
                    lambda: all(
                        (m['statistics'] or {}).get('checks', 0) >= 2
                        for m in c.status('n1')['monitors']
                    ),
                )
            figures.append(measure_heartbeats(c, 6))
            if load:
                wrong = [
                    (m['name'], m['status'], m['statistics']['text'])
                    for m in c.status('n1')['monitors']
                    if m['status'] != 'Normal'
                ]
                check(not wrong, f'{len(wrong)} are not normal: {wrong[:4]}')
                check(
                    not c.events('n1', 'monitor-error')
                    and c.told('sapp') == [(c.group('n1', 'app')['current'], 'start')],
                    'something was recovered',
                )
            check(listener.poll() is None, 'the listener died')
    report(f'without: {figures[0]}; with {count}: {figures[1]}')


def measure_heartbeats(c, seconds):
    """Checks the heartbeat counters over an idle period of `seconds`, and returns a summary."""

    def links(s):
        return [
            link for server in s['nodes'] for link in server['links'] if server['name'] != 'n1'
        ]

    first = c.status('n1')
    time.sleep(seconds)
    last = c.status('n1')
    check(last['view']['epoch'] == first['view']['epoch'], 'a view changed')
    check(
        not c.events('n1', 'node-unreachable') and not c.events('n2', 'node-unreachable'),
        'a node was taken for dead',
    )
    late = sum(x['late'] for x in links(last)) - sum(x['late'] for x in links(first))
    check(late == 0, f'{late} beats came late')
    got = sum(x['received'] for x in links(last)) - sum(x['received'] for x in links(first))
    check(got > 0, 'no beat was counted')
    worst = last['counters']['loop_late_us_max']
    check(worst < last['timeout_us'], f'the loop was late by {worst} us')
    rtt = [max(x[k] for x in links(last)) for k in ('rtt_us_p50', 'rtt_us_p99', 'rtt_us_max')]
    return (
        f'late beats {late} of {got}, loop late at most {worst} us, rtt p50/p99/max '
        f'{"/".join(map(str, rtt))} us'
    )


# ---- Simulation and drills ----


@pytest.mark.root
@pytest.mark.slow
def test_simulate_and_drill_match_reality(use_cluster):
    """`simulate` predicts the placement after a node failure, a monitor failure and a node stop,
    and `drill` exercises the failover.
    """

    def make(c):
        return [
            group_config('a', [c.service('sa')]),
            group_config('b', [c.service('sb')], nodes=('n2', 'n3', 'n1')),
            group_config('d', [c.service('sd')], nodes=('n1', 'n3', 'n2')),
            group_config('pinned', [c.service('sp')], nodes=('n3',)),
        ]

    def monitors(c):
        return [
            script_monitor(
                'watch',
                ['/bin/true'],
                'target = "sa"; restarts = 0; failovers = "nodes"; recovery = "a";',
            )
        ]

    c = use_cluster(ServiceCluster(make, monitors=monitors).up().ready('a', 'b', 'd', 'pinned'))
    c.wait_monitor('n2', 'watch', 'Normal')
    result = simulate_fault(c, 'n2', '--fail', 'watch@n1')
    c.cli('n2', 'simulate', '--save', f'{c.dir}/state.json')
    check(os.stat(f'{c.dir}/state.json').st_mode & 0o077 == 0, 'others can read what was saved')
    c.cli('n2', 'monitor', 'fail', 'watch', '--node', 'n1')
    check_prediction(c, 'n2', result)
    c.cli('n2', 'monitor', 'unfail', 'watch', '--node', 'n1')
    c.wait_monitor('n1', 'watch', 'Normal')
    saved = c.cli('n3', 'simulate', '--state', f'{c.dir}/state.json', '--fail', 'watch', '--json')
    assert {g['name']: g['after'] for g in json.loads(saved.stdout)['groups']} == result
    result = simulate_fault(c, 'n3', '--down', 'n2')
    c.power_off('n2')
    check_prediction(c, 'n3', result)
    c.boot('n2')
    c.ready()
    result = simulate_fault(c, 'n2', '--leave', 'n1')
    c.cli('n2', 'node', 'stop', 'n1', '--yes', '--wait')
    check_prediction(c, 'n2', result)
    c.cli('n2', 'node', 'start', 'n1', '--wait')
    for g in 'abd':
        c.wait_group('n2', g)
    took = [run_drill(c, 'a', way) for way in ('move', 'monitor', 'node')]
    c.wait('no problem but the pinned group', lambda: c.status('n1')['verdict']['config_limited'])
    r = c.cli('n1', 'drill', 'pinned', '--by', 'move', '--yes', check=False)
    check(
        r.returncode == 1 and 'another node can run the group' in r.stdout,
        f'a group that cannot move: {r}',
    )
    check(c.running('sp') == ['n3'] and len(c.told('sp')) == 1, 'and nothing was tried')
    r = c.cli('n1', 'drill', 'a', c.group('n1', 'a')['current'], '--yes', check=False)
    check(r.returncode == 1 and 'already running on that node' in r.stdout, f'to where it is: {r}')
    c.check_no_double_start()
    report(f'all came true; drills by move, monitor, server: {", ".join(took)}')


def simulate_fault(c, node, *fault):
    c.wait_agreed()
    answer = json.loads(c.cli(node, 'simulate', *fault, '--json').stdout)
    for g in answer['groups']:
        now = c.group(node, g['name'])['current']
        check(g['before'] == now, f'{fault}: {g["name"]} is on {now}, not on {g["before"]}')
        hit = g['name'] == 'a' if fault[0] == '--fail' else now == fault[1]
        check(g['after'] and (g['after'] != now) == hit, f'{fault}: {g}')
    return {g['name']: g['after'] for g in answer['groups']}


def check_prediction(c, node, said):
    for name, where in said.items():
        c.wait_group(node, name, current=[where])
    now = {g['name']: g['current'] for g in c.status(node)['groups']}
    check(now == said, f'predicted {said}, but {now} came')


def run_drill(c, name, way):
    c.wait_agreed()
    at = c.group('n2', name)['current']
    node = next(n for n in c.names if n != at)
    c.wait_monitor(node, 'watch', 'Normal')
    c.wait('no problem but the pinned group', lambda: c.status(node)['verdict']['config_limited'])
    r = c.cli(node, 'drill', name, '--by', way, '--yes', '--json', check=False)
    check(
        r.returncode == 0, f'drill by {way}: {r.returncode} {r.stdout[-2000:]} {r.stderr[-2000:]}'
    )
    result = json.loads(r.stdout)
    check(
        result['passed']
        and result['from'] == at
        and result['to'] == c.group(node, name)['current'] != at,
        f'{result}',
    )
    return f'{result["outage_us"] / 1e6:.1f} s'


# ---- Cluster operations ----


@pytest.mark.root
@pytest.mark.slow
def test_timeout_ratio_survives_restart(use_cluster):
    """The timeout multiplier survives a daemon restart and lets the cluster tolerate a long link
    cut. Resetting the multiplier does not evict any node.
    """
    c = use_cluster(
        ServiceCluster(lambda c: [group_config('app', [c.service('sapp')])]).up().ready('app')
    )
    at = c.group('n1', 'app')['current']
    rest = [n for n in c.names if n != at]
    c.cli(rest[0], 'toratio', 'set', '20', '10m', '--wait')
    c.kill_agent(rest[1])
    c.start(rest[1])
    c.wait('a restarted agent to know', lambda: (c.status(rest[1]) or {}).get('ratio') == 20)
    for n in c.names:
        c.wait_members(n, c.names)
        # The multiplier takes effect only after the longer lease duration is saved to disk (P4).
        c.wait(
            f'the ratio to be in force on {n}',
            lambda n=n: (s := c.status(n))['timeout_in_force_us'] == 20 * s['timeout_us'],
        )
    c.wait_agreed()
    before = c.status(rest[0])['view']['epoch']
    c.cut(at)
    time.sleep(2)  # more than six times the normal detection time
    c.reconnect(at)
    c.wait('the link', lambda: all(len(c.status(n)['view']['members']) == 3 for n in rest))
    check(c.status(rest[0])['view']['epoch'] == before, 'a view changed in spite of the ratio')
    check(c.running('sapp') == [at], 'nothing moved')
    c.cli(rest[0], 'toratio', 'reset', '--wait')
    c.wait('all to know', lambda: all(c.status(n)['ratio'] == 1 for n in c.names))
    check(c.status(rest[0])['view']['epoch'] == before, 'the shrinking ratio cost a member')
    c.power_off(at)
    c.wait_group(rest[0], 'app', current=rest)
    c.check_no_double_start()


def run_as_group_member(c, group, node, *args):
    """Runs the CLI as an unprivileged user whose only group is `group`."""
    return sh(
        'setpriv',
        '--reuid',
        '65534',
        '--regid',
        group,
        '--clear-groups',
        os.path.join(BIN, 'holdfast'),
        '--socket',
        c.socket(node),
        *args,
        check=False,
    )


def run_as_viewer(c, node, *args):
    return run_as_group_member(c, 'nogroup', node, *args)


def check_script_logs(c):
    """Checks that an operator can run a script and choose its log file, but not in a directory that
    only root can write.
    """
    with open(f'{c.dir}/scripts/hello', 'w', encoding='ascii') as f:
        f.write('#!/bin/sh\necho "hello from $(id -un)"; exit 3\n')
    os.chmod(f'{c.dir}/scripts/hello', 0o755)
    os.mkdir(f'{c.dir}/logs')
    os.chmod(f'{c.dir}/logs', 0o1777)
    for way in ([], ['-H', 'n2']):
        r = run_as_group_member(
            c, 'daemon', 'n1', *way, 'script', 'run', 'hello', '--log', f'{c.dir}/logs/hello'
        )
        check(r.returncode == 3, f'the script ends with 3: {r}')
    with open(f'{c.dir}/logs/hello', encoding='ascii') as f:
        check(f.read() == 'hello from root\n' * 2, 'both outputs are in the log')
    check(os.stat(f'{c.dir}/logs/hello').st_uid == 65534, 'the log is of nobody')
    r = run_as_group_member(c, 'daemon', 'n1', 'script', 'run', 'hello', '--log', f'{c.dir}/hello')
    check(
        r.returncode == 1 and 'the log file cannot be opened' in r.stderr, f'a folder of root: {r}'
    )
    check(not os.path.exists(f'{c.dir}/hello'), 'nothing was made there')
    c.cli('n1', 'script', 'run', 'hello', '--log', f'{c.dir}/hello', check=False)
    check(os.stat(f'{c.dir}/hello').st_uid == 0, 'root may')


def check_no_privilege_escalation(c):
    """Checks that an operator cannot apply a configuration, which would run programs as root."""
    proof = f'{c.dir}/became-root'
    theirs = f'{c.dir}/theirs.conf'
    with open(f'{c.dir}/n1/conf', encoding='utf-8') as f:
        text = f.read()
    with open(theirs, 'w', encoding='utf-8') as f:
        f.write(
            text
            + (
                f'monitors = ({{ name = "m"; type = "script"; command = [ "/usr/bin/touch", '
                f'"{proof}" ]; }});\n'
            )
        )
    os.chmod(theirs, 0o644)
    for way in ([], ['-H', 'n2']):
        for args in (
            ('config', 'apply', '--yes', theirs),
            ('config', 'export', '--yes', f'{c.dir}/logs/out'),
        ):
            r = run_as_group_member(c, 'daemon', 'n1', *way, *args)
            check(r.returncode == 77 and 'configuration' in r.stderr, f'{args} is refused: {r}')
    check(not os.path.exists(proof), 'nothing ran')


@pytest.mark.root
@pytest.mark.slow
def test_remote_commands_keep_permissions(use_cluster):
    """Every node can be queried from every node, and read-only users stay read-only remotely."""
    c = use_cluster(
        ServiceCluster(
            lambda c: [group_config('app', [c.service('sapp')])],
            agent='operate_group = "daemon"; view_group = "nogroup";',
        )
    )
    os.chmod(c.dir, 0o755)
    c.up().ready('app')
    c.wait_forwarding()
    for n in c.names:
        # `status` exits with 0 only if the cluster is healthy.
        c.wait(f'{n} to be healthy', lambda n=n: c.status(n)['verdict']['level'] == 'healthy')
        for at in c.names:
            output = json.loads(c.cli(at, '--host', n, 'status', '--json').stdout)
            check(output['self'] == n, f'{output["self"]} answered for {n}')
    check(
        json.loads(c.cli('n1', '-H', c.address('n2', 0), 'status', '--json').stdout)['self']
        == 'n2',
        'by its address',
    )
    c.cli('n1', '-H', 'n3', 'group', 'stop', 'app', '--wait')
    check(not c.running('sapp'), 'it obeys from afar')
    r = run_as_viewer(c, 'n1', '-H', 'n2', 'status', '--json')
    check(json.loads(r.stdout).get('self') == 'n2', f'a viewer may look: {r}')
    for way in ([], ['-H', 'n2'], ['-H', 'n1']):
        r = run_as_viewer(c, 'n1', *way, 'group', 'start', 'app')
        check(
            r.returncode not in (0, 4) and 'ermission' in r.stderr + r.stdout,
            f'a viewer may not change: {way}, {r}',
        )
    check(
        c.group('n1', 'app')['status'] == 'Offline' and not c.running('sapp'),
        'and nothing was done',
    )
    check_script_logs(c)
    check_no_privilege_escalation(c)
    check_rejected(c, 'n1', '-H', 'nowhere', 'status', says='nowhere')
    c.cli('n2', '-H', 'n1', 'group', 'start', 'app', '--wait')
    c.power_off('n3')
    since = time.monotonic()
    check_rejected(c, 'n1', '-H', 'n3', 'status', says='n3')
    took = time.monotonic() - since
    report(f'nine ways, view-only rights hold; a dead server is told after {took:.1f} s')
