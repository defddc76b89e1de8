# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests `holdfast config apply` on a running cluster, and the forwarding of commands between nodes.
"""
import contextlib
import json
import os
import signal
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import BIN, VIP, Cluster, Failure, check_duration, check_single_owner, report, sh

pytestmark = pytest.mark.netns


def check(condition, what):
    if not condition:
        raise Failure(what)


class DaemonConnection:
    """A Varlink connection to the local socket of a daemon."""

    def __init__(self, cluster, node):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(60)
        self.socket.connect(cluster.socket(node))
        self.buffer = b''

    def call(self, method, **parameters):
        """Returns the parameters of the reply. An error reply raises Failure."""
        message = {'method': f'io.holdfast.Agent.{method}', 'parameters': parameters}
        self.socket.sendall(json.dumps(message).encode() + b'\0')
        while b'\0' not in self.buffer:
            data = self.socket.recv(65536)
            check(data, f'{method}: the agent closed the connection')
            self.buffer += data
        reply, _, self.buffer = self.buffer.partition(b'\0')
        reply = json.loads(reply)
        if 'error' in reply:
            raise Failure(f"{reply['error']} {reply['parameters']}")
        return reply['parameters']

    def prepare(self, text):
        self.call('ConfigPut', id='test', offset=0, text=text)
        return self.call('ConfigPrepare', id='test')


class ConfigCluster(Cluster):
    def __init__(self, **kw):
        super().__init__(detection='1s', **kw)

    def up(self, start=True):
        super().up(start)
        if start:
            self.wait_stable()
            self.wait_forwarding()
        return self

    def apply(self, text, node='n1', *args, code=0):
        path = f'{self.dir}/new.conf'
        with open(path, 'w', encoding='utf-8') as f:
            f.write(text)
        r = self.cli(node, 'config', 'apply', path, '--yes', *args, check=False)
        check(
            r.returncode == code,
            f'config apply: exit {r.returncode}, not {code}: {r.stdout} {r.stderr}',
        )
        return r.stdout + r.stderr

    def hashes(self, nodes=None):
        return {s['config_hash'] if s else None for s in map(self.status, nodes or self.names)}

    def wait_config_applied(self, generation, nodes=None):
        """Waits until all nodes use the same configuration, with the given generation, and have
        saved it.
        """

        def done():
            for n in nodes or self.names:
                s = self.status(n)
                if (
                    not s
                    or s['config_generation'] != generation
                    or s['config_problem']
                    or s['config_pending']
                ):
                    return False
                path = f'{self.dir}/{n}/state/config.applied'
                if not os.path.exists(path):
                    return False
                with open(path, encoding='ascii') as f:
                    if f'hash {s["config_hash"]}\n' not in f.read():
                        return False
            return len(self.hashes(nodes)) == 1

        return self.wait(f'configuration {generation} everywhere', done)

    def applied(self, node):
        """Returns the time when the node applied its configuration, in microseconds."""
        return self.status(node)['config_applied_wall_us']

    def written(self, node):
        return os.stat(f'{self.dir}/{node}/conf').st_mtime_ns // 1000

    def pid(self, node):
        return [e['args'][1] for e in self.events(node, 'agent-started') if e['origin'] == node][-1]


def wait_nothing_pending(c):
    c.wait(
        'all nodes to discard the pending configuration',
        lambda: all(s['config_pending'] is None for s in map(c.status, c.names)),
        10,
    )


def with_group(text, name='extra', more=''):
    """Inserts a group with an exec resource before all others, so that every index changes."""
    return text.replace(
        'groups = (',
        f'''groups = ( {{ name = "{name}"; nodes = [ "n2", "n3" ]; {more}
  accept_split_brain_risk = true;
  resources = ( {{ type = "exec"; name = "{name}-p"; start = [ "/bin/true" ]; \
stop = [ "/bin/true" ]; }} ); }},''',
        1,
    )


def test_apply_keeps_unchanged_groups_running(use_cluster):
    """Unchanged resources keep running, even though all their indices change."""
    c = use_cluster(ConfigCluster().up())
    base = c.config_text('n1')
    w = c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since, owner = w.now(), c.address_owners()
    pids = {n: c.pid(n) for n in c.names}
    check(
        all(c.applied(n) == c.written(n) for n in c.names),
        'what was never applied has the date of its file',
    )
    check('nothing to change' in c.apply(base), 'the same text changes nothing')
    before = time.time_ns() // 1000
    out = c.apply(base.replace('name = "web";', 'name = "web"; failback = "auto"; comment = "x";'))
    check('group web: failback: "manual" -> "auto"' in out, out)
    c.wait_config_applied(1)
    dates = {n: c.applied(n) for n in c.names}
    check(
        all(before <= d <= time.time_ns() // 1000 for d in dates.values()),
        f'not {before} or later: {dates}',
    )
    text = (
        with_group(base, 'aaa')
        + '''monitors = ( { name = "m"; type = "script"; command = [ "/bin/true" ]; \
interval = "1s"; } );'''
    )
    out = c.apply(text, 'n2')
    check('group aaa added' in out and 'monitor m added' in out, out)
    c.wait_config_applied(2)
    c.wait('the new group', lambda: all(g['status'] == 'Online' for g in c.status('n3')['groups']))
    c.wait(
        'the new monitor', lambda: [m['status'] for m in c.status('n3')['monitors']] == ['Normal']
    )
    c.apply(
        text.replace('detection_time = "1s"', 'detection_time = "800ms"').replace(
            'check = "100ms"', 'check = "200ms"; refresh = "30s"'
        ),
        'n3',
    )
    c.wait_config_applied(3)
    check(c.address_owners() == owner, 'the address has moved')
    # The existing group can still be moved under its new index.
    target = next(n for n in c.names if n != owner[0])
    until = w.now()
    c.cli('n1', 'group', 'move', 'web', target, '--wait')
    c.wait('the move', lambda: c.address_owners() == [target])
    check({n: c.pid(n) for n in c.names} == pids, 'an agent was restarted')
    check_single_owner(w, since, w.now())
    gap = w.outage_ms(since, until)
    check_duration(gap, 300, f'{gap} ms without an answer')
    with open(f'{c.dir}/n1/conf.previous', encoding='utf-8') as f:
        check('detection_time = "1s"' in f.read(), 'the previous file is kept')
    report(f'three changes, longest gap {gap:.0f} ms')


@pytest.mark.root
@pytest.mark.slow
def test_apply_restarts_changed_groups(use_cluster):
    """A changed resource is stopped before the change and started after it."""
    c = use_cluster(ConfigCluster().up())
    base = c.config_text('n1')
    text = base.replace(VIP, '10.90.0.201')
    out = c.apply(text, code=64)
    check('groups that must be restarted: web' in out and '--stop-groups' in out, out)
    check(c.address_owners() != [], 'the floating IP is not served')
    wait_nothing_pending(c)
    c.cli('n1', 'group', 'move', 'web', 'n3', '--wait')
    c.apply(text, 'n1', '--stop-groups')
    c.wait_config_applied(1)
    c.wait_group('n1', 'web', current=['n3'])
    check(c.address_owners() == [], 'the old address has gone')
    has = [
        n for n in c.names if '10.90.0.201/' in sh('ip', '-n', c.ns(n), '-4', '-o', 'addr').stdout
    ]
    check(len(has) == 1, f'{has} have the new address')
    # A group that is removed from the configuration is stopped first.
    c.apply(with_group(text), 'n1')
    c.wait(
        'both groups',
        lambda: [g['status'] for g in c.status('n1')['groups']] == ['Online', 'Online'],
    )
    c.apply(text, 'n2', '--stop-groups')
    c.wait_config_applied(3)
    check([g['name'] for g in c.status('n3')['groups']] == ['web'], 'one group is left')


@pytest.mark.root
@pytest.mark.slow
def test_apply_retries_after_lost_heartbeat(use_cluster):
    """If the heartbeat that reports a prepared configuration is lost, the commit is retried."""
    c = ConfigCluster()
    c.detection = '8s'
    use_cluster(c.up())
    before = c.config_text('n1')
    for n in ('n1', 'n3'):
        c.deafen(n, to='n2')
    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(c.apply, with_group(before))
        c.wait(
            'a refusal',
            lambda: [
                e for e in c.events('n1', 'request-answered') if 'not received' in e['message']
            ],
        )
        for n in ('n1', 'n3'):
            c.hear(n)
        done.result()
    c.wait_config_applied(1)


@pytest.mark.root
@pytest.mark.slow
def test_apply_waits_for_restarting_proxy(use_cluster):
    """`config apply` waits for a member that does not accept commands yet, as is the case just
    after a restart.
    """
    c = use_cluster(ConfigCluster().up())
    c.wait(
        'n1 to reach n3',
        lambda: c.cli('n1', '-H', 'n3', 'group', 'list', check=False).returncode == 0,
    )
    for pid in c.tree('n3'):  # the proxy is restarted one second later
        with contextlib.suppress(OSError), open(f'/proc/{pid}/cmdline', 'rb') as f:
            if b'holdfast-channel' in f.read():
                os.kill(pid, signal.SIGKILL)
    c.wait('n3 to notice it', lambda: c.events('n3', 'proxy-exited'))
    c.apply(with_group(c.config_text('n1')))
    c.wait_config_applied(1)


@pytest.mark.root
@pytest.mark.slow
def test_apply_with_read_only_config_file(use_cluster):
    """A node that cannot write its configuration file reports the error. It uses the new
    configuration anyway, even after a restart.
    """
    c = use_cluster(ConfigCluster().up())
    home = f'{c.dir}/n2'
    parts = ''.join(f'mount --bind {d} {d} && ' for d in (home, f'{home}/state', f'{home}/run'))
    sh(
        'nsenter',
        '-t',
        str(c.tree('n2')[0]),
        '-m',
        'sh',
        '-c',
        f'{parts} mount -o remount,ro,bind {home}',
    )
    c.apply(c.config_text('n1').replace('detection_time = "1s"', 'detection_time = "800ms"'))
    c.wait_config_applied(1, ['n1', 'n3'])
    c.wait('n2 to say so', lambda: c.events('n1', 'config-write-failed'))
    check(not c.events('n1', 'config-failed'), 'it is in force')
    c.kill_agent('n2')
    c.start('n2')
    c.wait_members('n1', c.names)
    c.wait_config_applied(1)


@pytest.mark.root
@pytest.mark.slow
def test_aborted_apply_restarts_groups(use_cluster):
    """If `config apply` is aborted while groups are stopping for it, the groups are started again.
    """
    c = ConfigCluster()
    c.make_service()
    c.groups = c.default_groups().replace('resources = (', f'resources = ( {c.service("svc")},', 1)
    use_cluster(c.up())
    c.wait_group('n2', 'web')
    with open(f'{c.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(c.config_text('n1').replace(VIP, '10.90.0.201'))
    c.order('svc', 'slow-stop')
    with subprocess.Popen(
        [
            os.path.join(BIN, 'holdfast'),
            '--socket',
            c.socket('n2'),
            'config',
            'apply',
            f'{c.dir}/new.conf',
            '--stop-groups',
        ],
        stderr=subprocess.PIPE,
        text=True,
    ) as p:
        c.wait_group('n1', 'web', 'Offline Pending')
        p.terminate()
        outcome = p.stderr.read()
    check(p.returncode == 1 and 'being restarted' in outcome, f'exit {p.returncode}: {outcome}')
    c.repair('svc', 'slow-stop')
    c.wait_group('n1', 'web')
    check(c.wait_owner() and c.running('svc'), 'with its address')
    wait_nothing_pending(c)


def start_slow_apply(c, at, address):
    """Starts `config apply` on node `at`, and returns its process while the group is stopping."""
    with open(f'{c.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(c.config_text('n1').replace(VIP, address))
    c.order('svc', 'slow-stop')
    p = subprocess.Popen(
        [
            os.path.join(BIN, 'holdfast'),
            '--socket',
            c.socket(at),
            'config',
            'apply',
            f'{c.dir}/new.conf',
            '--stop-groups',
        ],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    c.wait_group('n2', 'web', 'Offline Pending')
    return p


def test_killed_apply_restarts_groups():
    kill_during_apply(ConfigCluster())


def kill_during_apply(c):
    """Kills `config apply`, or powers off its node, while a group is stopping for the change.

    That group must restart on the same node. A group that an administrator stopped must stay
    stopped.
    """
    c.make_service()
    idle = c.service('idle')
    c.groups = (
        c.default_groups()
        .replace('resources = (', f'resources = ( {c.service("svc")},', 1)
        .replace(
            '( {',
            f'( {{ name = "idle"; accept_split_brain_risk = true; resources = ( {idle} ); }}, {{',
            1,
        )
    )
    with c.up():
        c.wait_group('n1', 'idle')
        c.wait_group('n1', 'web')
        c.cli('n1', 'group', 'stop', 'idle', '--wait')
        c.cli('n1', 'group', 'move', 'web', 'n2', '--wait')
        for end in ('the tool', 'the node'):
            p = start_slow_apply(c, 'n1', '10.90.0.201')
            if end == 'the node':
                c.power_off('n1')
            p.kill()
            p.wait()
            c.repair('svc', 'slow-stop')
            c.wait_group('n2', 'web', current=['n2'])
            check(c.running('svc') == ['n2'] and c.has_address('n2'), f'after the end of {end}')
        check(
            c.group('n2', 'idle')['status'] == 'Offline' and not c.running('idle'),
            'what a person has stopped stays so',
        )
        check(not c.double_starts(), f'{c.double_starts()}')


@pytest.mark.root
@pytest.mark.slow
def test_concurrent_apply_is_rejected():
    """When two `config apply` commands run concurrently, one is rejected before it has stopped any
    group.
    """
    c = ConfigCluster()
    c.make_service()
    c.groups = c.default_groups().replace('resources = (', f'resources = ( {c.service("svc")},', 1)
    with c.up(), ThreadPoolExecutor(2) as pool:
        c.wait_group('n1', 'web')
        for i in range(3):
            wanted = {
                n: c.config_text('n1').replace(VIP, f'10.90.0.{201 + 2 * i + k}')
                for k, n in enumerate(('n2', 'n3'))
            }
            for n, text in wanted.items():
                with open(f'{c.dir}/new-{n}', 'w', encoding='utf-8') as f:
                    f.write(text)
            # A slow stop keeps the accepted command running until the competing command has begun.
            c.order('svc', 'slow-stop')
            both = [
                pool.submit(
                    c.cli, n, 'config', 'apply', f'{c.dir}/new-{n}', '--stop-groups', check=False
                )
                for n in wanted
            ]
            c.wait('one of them to be refused', lambda both=both: any(f.done() for f in both))
            c.repair('svc', 'slow-stop')
            outcome = [f.result() for f in both]
            check(sorted(r.returncode for r in outcome) == [0, 1], f'one of two: {outcome}')
            check(
                "another 'config apply' is in progress on node n"
                in max(outcome, key=lambda r: r.returncode).stderr,
                f'{outcome}',
            )
            c.wait_config_applied(i + 1)
            c.wait_group('n1', 'web')


@pytest.mark.root
@pytest.mark.slow
def test_apply_fails_if_one_node_rejects(use_cluster):
    """A configuration that one node rejects is not applied on any node."""
    c = use_cluster(ConfigCluster().up())
    base = c.config_text('n1')
    before = c.hashes()
    sh('ip', '-n', c.ns('n1'), 'link', 'add', 'extra0', 'type', 'veth', 'peer', 'name', 'extra1')
    sh('ip', '-n', c.ns('n2'), 'link', 'add', 'extra0', 'type', 'veth', 'peer', 'name', 'extra1')
    text = base.replace('name = "fip1";', 'name = "fip1"; interface = "extra0";')
    out = c.apply(text, code=1)
    check(
        'n3: ' in out
        and 'there is no interface "extra0" on this node' in out
        and 'new.conf:' in out,
        out,
    )
    out = c.apply(base.replace('nodes = (', 'nodes = ( { bogus = 1; }, ', 1), code=1)
    check('error:' in out and 'bogus' in out, out)
    check('is not UTF-8' in c.apply_bytes(b'# caf\xe9\n' + base.encode()), 'latin 1 is refused')
    check(
        'over 1 MiB' in c.apply_bytes(b'#' * (1 << 20) + b'\n' + base.encode()),
        'a huge file is refused',
    )
    check(c.hashes() == before, 'something was changed')
    wait_nothing_pending(c)


def apply_bytes(self, data):
    path = f'{self.dir}/bytes.conf'
    with open(path, 'wb') as f:
        f.write(data)
    r = self.cli('n1', 'config', 'apply', path, '--yes', check=False)
    check(r.returncode == 1, f'exit {r.returncode}')
    return r.stderr


ConfigCluster.apply_bytes = apply_bytes


@pytest.mark.root
@pytest.mark.slow
def test_rejected_config_command_is_not_retried(use_cluster):
    """A command that changes the configuration fails at once, without retries, if a node rejects
    it.
    """
    c = use_cluster(ConfigCluster().up())
    for n in c.names:
        sh('ip', '-n', c.ns(n), 'link', 'add', 'extra0', 'type', 'veth', 'peer', 'name', 'extra1')
    c.apply(
        with_group(c.config_text('n1')).replace(
            'name = "fip1";', 'name = "fip1"; interface = "extra0";'
        ),
        'n1',
        '--stop-groups',
    )
    c.wait_config_applied(1)
    DaemonConnection(c, 'n1').call('AccountAdd', name='anna')
    c.wait_config_applied(2)
    sh('ip', '-n', c.ns('n3'), 'link', 'del', 'extra0')

    def asked():
        with open(f'{c.dir}/n3.log', encoding='utf-8') as f:
            return f.read().count('command ConfigPrepare')

    before = asked()
    try:
        DaemonConnection(c, 'n1').call('AccountAdd', name='otto')
        raise Failure('n3 should refuse it')
    except Failure as error:
        check('no interface "extra0"' in str(error) and 'n3' in str(error), str(error))
    c.wait('n3 to log the command', lambda: asked() > before)
    check(asked() - before == 1, f'asked {asked() - before} times')


@pytest.mark.root
@pytest.mark.slow
def test_manual_edit_causes_warning(use_cluster):
    """Holdfast warns about a manually edited configuration file, and about applying a file that is
    based on an outdated copy.
    """
    c = use_cluster(ConfigCluster().up())

    def warned(node):
        return [w for w in c.status(node)['warnings'] if 'changed by hand' in w]

    base = c.config_text('n1')
    with open(f'{c.dir}/n2/conf', encoding='utf-8') as f:
        file = f.read()
    for text, wanted in (
        (file.replace('name = "web";', 'name = "web"; comment = "mine";'), 1),
        ('# only a comment\n' + file, 0),
    ):
        with open(f'{c.dir}/n2/conf', 'w', encoding='utf-8') as f:
            f.write(text)
        c.wait(f'{wanted} warnings', lambda: len(warned('n2')) == wanted)
    with open(f'{c.dir}/n2/conf', 'w', encoding='utf-8') as f:
        f.write(file.replace('name = "web";', 'name = "web"; comment = "mine";'))
    c.wait('a warning', lambda: warned('n2'))
    out = c.apply(base.replace('name = "web";', 'name = "web"; failback = "auto";'), 'n1')
    check('n2: ' in out and 'has manual edits on this node' in out, out)
    c.wait_config_applied(1)
    c.wait('its end', lambda: not warned('n2'))
    # An administrator applies a copy that lacks the previous change.
    out = c.apply(with_group(base), 'n3')
    check(
        'reverts changes made by configuration 1' in out and 'failback: "auto" -> "manual"' in out,
        out,
    )
    out = c.apply(with_group(base).replace('name = "web";', 'name = "web"; comment = "x";'), 'n3')
    check('reverts changes' not in out, out)


@pytest.mark.root
@pytest.mark.slow
def test_config_warnings_appear_in_status(use_cluster):
    """`config apply` warns about suspicious settings and missing programs. The status shows a
    warning too, until the problem is fixed.
    """
    c = use_cluster(ConfigCluster().up())

    def warned():
        return [w for w in c.status('n2')['warnings'] if any(part in w for part in parts)]

    parts = 'without resources does nothing', '"/no/such" cannot be executed'
    base = c.config_text('n1')
    out = c.apply(
        with_group(base, more='autostart = false;')
        .replace('stop = [ "/bin/true" ]', 'stop = [ "/no/such" ]', 1)
        .replace('groups = (', 'groups = ( { name = "empty"; },', 1)
    )
    check(all(part in out for part in (*parts, 'group empty added')), out)
    c.wait('both warnings', lambda: len(warned()) == 2)
    c.wait_config_applied(1)
    c.for_all('holdfast', 'holdfast-operation')  # no holdfast-tool is next to these
    with open(f'{c.dir}/base.conf', 'w', encoding='utf-8') as f:
        f.write(base)
    outcome = sh(
        f'{c.dir}/holdfast', '--socket', c.socket('n1'), 'config', 'apply', f.name, '--yes'
    )
    check('group empty removed' in outcome.stdout, outcome)
    c.wait('their end', lambda: not warned())


@pytest.mark.root
@pytest.mark.slow
def test_returning_node_fetches_config(use_cluster):
    """A node that rejoins fetches the configuration change that it has missed. If its file was
    edited by hand, the node reports that and keeps the file.
    """
    c = use_cluster(ConfigCluster().up())
    base = c.config_text('n1')
    # A configuration that was prepared but never committed must not block later changes.
    DaemonConnection(c, 'n3').prepare(with_group(base, 'never'))
    c.kill_agent('n3')
    c.wait_members('n1', ['n1', 'n2'])
    out = c.apply(with_group(base, 'aaa'))
    check('n3 is unreachable: it will get the new configuration' in out, out)
    c.wait_config_applied(1, ['n1', 'n2'])
    c.apply(with_group(with_group(base, 'aaa'), 'bbb'))
    c.wait_config_applied(2, ['n1', 'n2'])
    c.start('n3')
    c.wait_config_applied(2)
    c.wait_members('n1', c.names)
    with open(f'{c.dir}/n3/conf', encoding='utf-8') as f:
        check('name = "bbb"' in f.read(), 'the file of n3')
    with open(f'{c.dir}/n3/conf.previous', encoding='utf-8') as f:
        check('name = "bbb"' not in f.read(), 'its former file is kept')
    # A manually edited file is reported but not replaced. The daemon must stop its resources
    # first, because its successor would otherwise continue with the previous configuration (G38).
    c.agents['n2'].terminate()
    c.wait('n2 to exit', lambda: c.agents['n2'].poll() is not None)
    with open(f'{c.dir}/n2/conf', encoding='utf-8') as f:
        text = f.read()
    with open(f'{c.dir}/n2/conf', 'w', encoding='utf-8') as f:
        f.write(
            text.replace('failback = "manual"', 'failback = "auto"')
            if 'failback' in text
            else text.replace('name = "bbb";', 'name = "bbb"; failback = "auto";')
        )
    c.start('n2')
    c.wait_members('n1', c.names)
    c.wait(
        'n2 to differ',
        lambda: any(s['config_differs'] for s in c.status('n1')['nodes'] if s['name'] == 'n2'),
    )
    c.wait(
        'n1 to reach n2',
        lambda: c.cli('n1', '-H', 'n2', 'group', 'list', check=False).returncode == 0,
    )
    r = c.cli('n1', 'config', 'diff', 'n2', check=False)
    check(
        r.returncode == 1 and 'n2: group' in r.stdout and 'failback' in r.stdout,
        r.stdout + r.stderr,
    )
    time.sleep(3)  # Wait, so that the test would notice if the daemon wrongly replaced the file.
    check(len(c.hashes()) == 2, 'a file that was changed by hand must not be replaced')
    c.apply(base, 'n1', '--stop-groups')
    c.wait_config_applied(3)
    check(c.cli('n1', 'config', 'diff', check=False).returncode == 0, 'no difference is left')


@pytest.mark.root
@pytest.mark.slow
def test_returning_node_rejects_invalid_config(use_cluster):
    """A returning node rejects a configuration that conflicts with its own watchdog setting."""
    c = use_cluster(ConfigCluster().up(start=False))
    own = 'watchdog = {{ device = "{}"; timeout = "60s"; }}; key_file'
    texts = {
        n: c.config_text(n).replace(
            'key_file', own.format('/dev/none' if n != 'n3' else '/dev/none3')
        )
        for n in c.names
    }
    for n in c.names:
        c.write_config(n, texts[n])
        c.start(n)
    c.wait_stable()
    c.wait_forwarding()
    c.kill_agent('n3')
    c.wait_members('n1', ['n1', 'n2'])
    c.apply(
        texts['n1']
        + (
            'monitors = ( { name = "own"; type = "userspace"; interval = "1s"; timeout = "60s"; '
            'watchdog = "/dev/none3"; } );'
        )
    )
    c.wait_config_applied(1, ['n1', 'n2'])
    c.start('n3')
    c.wait(
        'n3 to say why not',
        lambda: 'already used by holdfastd' in ((c.status('n3') or {}).get('config_problem') or ''),
    )
    with open(f'{c.dir}/n3/conf', encoding='utf-8') as f:
        check(f.read() == texts['n3'], 'its file was replaced')


@pytest.mark.root
@pytest.mark.slow
def test_node_dies_between_prepare_and_commit(use_cluster):
    """A node that dies between prepare and commit applies the configuration when it returns. The
    test also checks that concurrent changes by two administrators are never mixed.
    """
    c = use_cluster(ConfigCluster().up())
    base = c.config_text('n1')
    first, second = with_group(base, 'aaa'), with_group(base, 'bbb')
    agents = {n: DaemonConnection(c, n) for n in c.names}
    replies = {n: a.prepare(first) for n, a in agents.items()}
    check(len({r['hash'] for r in replies.values()}) == 1, 'one hash')
    agents['n2'].prepare(second)
    try:
        agents['n1'].call('ConfigCommit', hash=replies['n1']['hash'])
        raise Failure('what one member does not have ready was accepted')
    except Failure as error:
        check('not-ready' in str(error), str(error))
    agents['n2'].prepare(first)
    c.kill_agent('n2')
    try:
        agents['n1'].call('ConfigCommit', hash=replies['n1']['hash'])
    except Failure as error:  # n2 may still count as a member
        check('not-ready' in str(error) or 'timeout' in str(error), str(error))
        c.wait_members('n1', ['n1', 'n3'])
        agents['n1'].call('ConfigCommit', hash=replies['n1']['hash'])
    c.wait_config_applied(1, ['n1', 'n3'])
    check(os.path.exists(f'{c.dir}/n2/state/config.pending'), 'n2 has kept it')
    c.start('n2')
    c.wait_config_applied(1)
    c.wait_members('n1', c.names)
    c.wait(
        'n2 to remove the pending configuration',
        lambda: not os.path.exists(f'{c.dir}/n2/state/config.pending'),
    )


@pytest.mark.root
@pytest.mark.slow
def test_vote_change_requires_stopped_cluster(use_cluster):
    """Votes can change only while all nodes are stopped. The daemons then re-execute themselves."""
    c = use_cluster(ConfigCluster().up())
    base = c.config_text('n1')
    text = base.replace('{ name = "n1";', '{ name = "n1"; votes = 2;')
    out = c.apply(text, code=1)
    check('votes of node n1' in out and "'holdfast cluster stop'" in out, out)
    c.cli('n1', 'cluster', 'stop', '--yes', '--wait')
    c.wait(
        'all to be stopped',
        lambda: all(
            s['mode'] == 'stopped' for n in c.names for s in c.status(n)['nodes'] if s['self']
        ),
    )
    pids = {n: c.agents[n].pid for n in c.names}
    c.apply(text)
    for n in c.names:
        c.wait_members(n, c.names)
    check(all(c.status(n)['votes_total'] == 4 for n in c.names), 'the votes count')
    check(
        pids == {n: c.agents[n].pid for n in c.names}
        and all(p.poll() is None for p in c.agents.values()),
        'the processes are the same',
    )
    check(all(c.pid(n) == pids[n] for n in c.names), 'started again in place')
    for n in c.names:
        with open(f'{c.dir}/{n}/state/config.applied', encoding='ascii') as f:
            check(f'\nwall_us {c.applied(n)}\n' in f.read(), 'the date stays after a start')
    c.wait_stable()
    c.wait_forwarding()
    # Export the configuration, and apply it while the daemon is not running.
    c.cli('n1', 'config', 'export', f'{c.dir}/exported')
    with open(f'{c.dir}/exported', encoding='utf-8') as f:
        check('votes = 2' in f.read(), 'what was exported')
    check(
        c.cli('n1', 'config', 'export', f'{c.dir}/exported', check=False).returncode == 1,
        'not twice',
    )
    c.signal('n3', signal.SIGTERM, tree=False)
    c.agents['n3'].wait()
    own = text.replace(f'{c.dir}/n1/', f'{c.dir}/n3/')
    with open(f'{c.dir}/offline.conf', 'w', encoding='utf-8') as f:
        f.write(own.replace('name = "web";', 'name = "web"; comment = "offline";'))
    r = c.cli(
        'n3',
        'config',
        'apply',
        '--offline',
        f'{c.dir}/offline.conf',
        '--config',
        f'{c.dir}/n3/conf',
        check=False,
    )
    check(r.returncode == 0, r.stderr)
    c.start('n3')
    c.wait_members('n3', c.names)
    check([g['name'] for g in c.status('n3')['groups']] == ['web'], 'it runs')
    r = sh(
        os.path.join(BIN, 'holdfast'),
        '--socket',
        c.socket('n3'),
        'config',
        'apply',
        '--offline',
        f'{c.dir}/offline.conf',
        '--config',
        f'{c.dir}/n3/conf',
        check=False,
    )
    check(r.returncode == 75, 'not while an agent runs')


@pytest.mark.slow
@pytest.mark.root
def test_daemon_starts_with_pending_interface(use_cluster):
    """The daemon loads its pending configuration (C5) before it knows any interface."""
    c = use_cluster(ConfigCluster().up())
    text = c.config_text('n1').replace('name = "fip1";', 'name = "fip1"; interface = "eth0";')
    client = DaemonConnection(c, 'n2')
    check(client.prepare(text)['hash'], 'n2 accepts the text')
    c.kill_agent('n2')
    c.start('n2')
    c.wait_members('n2', c.names)
    check(os.path.exists(f'{c.dir}/n2/state/config.pending'), 'n2 has kept it')


def apply_to_stopped_cluster(c, text):
    c.cli('n1', 'cluster', 'stop', '--yes', '--wait')
    c.apply(text)
    for n in c.names:
        c.wait_members(n, c.names)
    c.wait_stable()
    c.wait_forwarding()


@pytest.mark.root
@pytest.mark.slow
def test_replaced_configuration_is_no_longer_agreed(use_cluster):
    """After a change in a stopped cluster, the previous file is a proposal like any other (C6)."""
    c = use_cluster(ConfigCluster().up())
    base = c.config_text('n1')
    agreed = base.replace('name = "web";', 'name = "web"; comment = "agreed";')
    votes = base.replace('{ name = "n1";', '{ name = "n1"; votes = 2;')
    c.apply(agreed)
    c.wait_config_applied(1)
    apply_to_stopped_cluster(c, votes)
    apply_to_stopped_cluster(c, base)
    before = c.hashes()
    c.apply(agreed, 'n1', '--dry-run')
    wait_nothing_pending(c)
    check(c.hashes() == before, 'a dry run changes nothing')
    c.apply(agreed)
    c.wait_config_applied(4)


@pytest.mark.root
@pytest.mark.slow
def test_change_in_stopped_cluster_can_be_undone(use_cluster):
    c = use_cluster(ConfigCluster().up())
    agreed = c.config_text('n1').replace('name = "web";', 'name = "web"; comment = "agreed";')
    c.apply(agreed)
    c.wait_config_applied(1)
    before = c.hashes()
    apply_to_stopped_cluster(c, agreed.replace('port = 7410;', 'port = 7400;'))
    c.apply(agreed, code=1)  # The nodes must discard the text that they have refused.
    apply_to_stopped_cluster(c, agreed)
    check(c.hashes() == before, 'all nodes use the previous configuration')


@pytest.mark.root
@pytest.mark.slow
def test_commands_are_forwarded_between_nodes(use_cluster):
    """With the option -h, commands can be sent from every node to every other node. A dead proxy is
    restarted. After a link is cut, only one connection attempt fails.
    """
    c = use_cluster(ConfigCluster(links=2).up())
    for a in c.names:
        for b in c.names:
            s = json.loads(c.cli(a, '-H', b, 'status', '--json', check=False).stdout)
            check(s['self'] == b, f'{a} asked {b}, {s["self"]} answered')
    # `status` exits with 0 only if the cluster is healthy.
    c.wait('n3 to be healthy', lambda: c.status('n3')['verdict']['level'] == 'healthy')
    check(
        json.loads(c.cli('n1', '-H', '10.91.0.3', 'status', '--json').stdout)['self'] == 'n3',
        'by address',
    )
    r = c.cli('n1', '-H', 'nobody', 'status', check=False)
    check(r.returncode == 3 and "'nobody'" in r.stderr, r.stderr)
    c.cli('n3', 'group', 'move', 'web', '-H', 'n1', '--wait')
    c.cut('n2', 0)
    check(c.cli('n1', '-H', 'n2', 'group', 'list').returncode == 0, 'by the other link')
    c.reconnect('n2', 0)
    parents = {
        int(p.split()[0]): int(p.split()[1])
        for p in sh('ps', '-eo', 'pid,ppid,args').stdout.splitlines()[1:]
        if 'holdfast-channel' in p and int(p.split()[0]) in c.tree('n2')
    }
    # The child process of a connection may not have exited yet.
    victims = [pid for pid, parent in parents.items() if parent not in parents]
    check(len(victims) == 1, f'channels of n2: {victims}')
    os.kill(victims[0], signal.SIGKILL)
    c.wait('an event', lambda: c.events('n2', 'proxy-exited'))
    c.wait(
        'a new channel',
        lambda: c.cli('n1', '-H', 'n2', 'group', 'list', check=False).returncode == 0,
    )
    c.wait_members('n2', c.names)
    c.power_off('n3')
    r = c.cli('n1', '-H', 'n3', 'status', check=False)
    check(r.returncode == 3 and 'link 1 (10.90.0.3:7411)' in r.stderr, r.stderr)


@pytest.mark.root
@pytest.mark.slow
def test_forwarding_with_mtu_mismatch_and_firewall(use_cluster):
    """Commands are forwarded correctly even if the nodes use jumbo frames and the switch does not
    support them. A firewall that blocks the command port is reported before any command fails.
    """
    c = use_cluster(ConfigCluster().up())
    for n in c.names:  # gso_max_segs also prevents the kernel from splitting long segments later.
        sh('ip', '-n', c.ns(n), 'link', 'set', 'eth0', 'mtu', '9000', 'gso_max_segs', '1')
    for n in c.names[1:]:
        remote_status = json.loads(c.cli('n1', '-H', n, 'status', '--json', check=False).stdout)
        check(
            remote_status['self'] == n and len(json.dumps(remote_status)) > 2000,
            f'{n} answers through the switch',
        )
    c.run_in(
        'n2',
        'nft',
        'table inet closed { chain in { type filter hook input priority 0; tcp dport 7411 drop; '
        '}; }',
    )
    c.wait(
        'the status to tell it',
        lambda: 'commands cannot be forwarded to node n2: '
        in c.cli('n1', 'status', check=False).stdout,
    )
    c.run_in('n2', 'nft', 'flush ruleset')
    c.wait(
        'the end of it',
        lambda: 'commands cannot be forwarded to' not in c.cli('n1', 'status', check=False).stdout,
    )
