# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the API server as a service: its processes, configuration, certificate, connection to the
daemon, and reports about the cluster.
"""
import glob
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import rig
from lib import report
from rig import V1, check, expect, lib
from test_joining import process_memory
from test_local_security import CALL_SCRIPT, FIND_ACCESSIBLE_SCRIPT, error_name, run_as

pytestmark = pytest.mark.root

PROMTOOL = '/usr/local/lib/holdfast-test/promtool'


@pytest.mark.slow
def test_reload_loses_no_request(r):
    """A reload under continuous load loses no request, and an invalid file changes nothing."""
    with r.gateway(operate_groups=['holdfast', 'admims']) as g, ThreadPoolExecutor(2) as pool:
        r.wait(
            'the misspelt group to be told',
            lambda: 'operate_groups: there is no group "admims"' in g.log(),
        )
        enough = threading.Event()

        def ask_on():
            n = 0
            with g.client(look=False) as c:
                while not enough.is_set():
                    expect(c.get('groups'), 200)
                    n += 1
            return n

        def serves(version):
            return ('resources' in g.get('groups/failover1').data['groups'][0]) == (
                version != '1.0'
            )

        busy = [pool.submit(ask_on) for _ in range(2)]
        try:
            for version in ('1.0', '1.3') * 5 + ('1.0',):
                g.configure(api_version=version)
                g.reload()
                r.wait(f'version {version} to be served', lambda version=version: serves(version))
            g.configure(api_version='7.0')
            g.reload()
            r.wait('the error to be told', lambda: f'{g.config}:' in g.log())
            check(serves('1.0'), 'what was in force stays')
        finally:
            enough.set()
        report(f'{sum(b.result() for b in busy)} requests, none lost')


@pytest.mark.slow
def test_graceful_stop(r):
    """On shutdown, requests in progress complete and new connections are refused."""
    r.script(
        f'{r.dir}/scripts/wait',
        f': >{r.dir}/wait-began\nwhile [ ! -e {r.dir}/wait-end ]; do sleep 0.05; done\n',
    )

    def closed():
        try:
            g.raw().close()
        except ConnectionRefusedError:
            return True
        # the server closed its socket before accepting this connection: try again
        except ConnectionResetError:
            pass
        return False

    with r.gateway() as g, ThreadPoolExecutor(1) as pool:
        running = pool.submit(g.post, 'scripts/run', script='wait', target='server2')
        r.wait('the script to run', lambda: os.path.exists(f'{r.dir}/wait-began'))
        g.process.terminate()
        r.wait('it to listen no more', closed)
        r.flag('wait-end')
        expect(running.result(), 200)
        check(g.process.wait(lib.WAIT_TIMEOUT) == 0, f'exit code {g.process.returncode}')


def read_proc_status(pid):
    with open(f'/proc/{pid}/status', encoding='ascii') as f:
        return {key: value.split() for key, _, value in (line.partition(':') for line in f)}


@pytest.mark.slow
def test_worker_is_unprivileged_and_restarted(r):
    """The process that parses client input has no privileges, and is replaced when it dies."""
    own = str(rig.ID + len(rig.GROUPS) + list(rig.USERS).index('holdfast-rest'))
    with r.gateway() as g:
        expect(g.get('cluster'), 200)

        def workers():
            return {
                pid: read_proc_status(pid)
                for pid in r.tree(g.name)
                if read_proc_status(pid)['Uid'][0] == own
            }

        ((pid, about),) = workers().items()
        check(
            about['Uid'] == [own] * 4 and about['Gid'] == [own] * 4,
            f'{about["Uid"]} {about["Gid"]}',
        )
        check(
            about['NoNewPrivs'] == ['1']
            and all(int(about[c][0], 16) == 0 for c in ('CapEff', 'CapPrm', 'CapInh', 'CapAmb')),
            f'{about}',
        )
        os.kill(pid, signal.SIGKILL)
        r.wait('another', lambda: pid not in r.tree(g.name) and workers())
        expect(g.get('cluster'), 200)


@pytest.mark.slow
def test_compromised_process(r):
    """An attacker who controls the network-facing process cannot get the cluster key.

    The attacker can issue operator commands in any user's name, but can do nothing else.
    """
    with open(f'{r.dir}/key', encoding='ascii') as f:
        key = next(word for word in f.read().split() if len(word) == 64)
    calls = [
        ('SetRequester', {'user': 'root'}),
        ('RatioReset', {}),
        ('ConfigGet', {}),
        ('ConfigPrepare', {'id': 'x'}),
        ('VolumeStep', {'volume': 1, 'step': 'down'}),
        ('DropPrivileges', {'access': 'admin', 'origin': 'server1', 'uid': 0}),
        ('PeerPair', {}),
    ]
    with r.gateway() as g:
        expect(g.get('cluster'), 200)
        ((pid, about),) = (
            (pid, read_proc_status(pid))
            for pid in r.tree(g.name)
            if read_proc_status(pid)['Uid'][0] != '0'
        )
        for part in process_memory(pid):
            check(
                key.encode() not in part and bytes.fromhex(key) not in part,
                'the key of the cluster is in its memory',
            )
        ids = int(about['Uid'][0]), int(about['Gid'][0])
        output = run_as(
            *ids,
            CALL_SCRIPT,
            r.socket(g.node),
            groups=[int(n) for n in about['Groups']],
            told=calls,
        )
        check([error_name(s) for s in output] == ['', ''] + ['PermissionDenied'] * 5, output)
        r.wait(
            'the order, as that of root',
            lambda: [e for e in r.events(g.node, 'request-received') if e['text'] == 'root'],
        )
        found = run_as(
            *ids, FIND_ACCESSIBLE_SCRIPT, r.dir, groups=[int(n) for n in about['Groups']]
        )
        check(
            f'{r.dir}/key' not in found['read'] and not found['write'],
            f'it can write to {found["write"]}',
        )


def server_certificate(g):
    """Returns the certificate that the server presents."""
    return ssl.get_server_certificate((g.address, g.port))


def test_certificate_is_kept_and_reloaded(r):
    """The certificate is created at the first start and kept. A reload replaces it without
    disturbing connections.
    """
    own = {'certificate': f'{r.dir}/own.pem', 'key': f'{r.dir}/own.key'}
    rig.make_certificate(*own.values())
    with r.gateway(scheme='https') as g:
        made = server_certificate(g)
        context = ssl.create_default_context(cadata=made)
        context.check_hostname = False
        # The certificate must be valid with itself as the only CA.
        with socket.create_connection((g.address, g.port)) as s, context.wrap_socket(s) as tls:
            check(tls.version() in ('TLSv1.2', 'TLSv1.3'), tls.version())
        for path in glob.glob(f'{g.keys["state_directory"]}/**', recursive=True):
            check(
                os.path.isdir(path)
                or os.stat(path).st_mode & 0o077 == 0
                or 'PRIVATE' not in open(path, encoding='ascii').read(),
                f'others may read {path}',
            )
        check(
            g.stop() == 0 and g.start() and server_certificate(g) == made,
            'it must be the same after a restart',
        )
        with g.client() as c:
            expect(c.get('cluster'), 200)
            g.configure(**own)
            g.reload()
            with open(own['certificate'], encoding='ascii') as f:
                wanted = f.read()
            r.wait('the new one', lambda: server_certificate(g).split() == wanted.split())
            expect(c.get('cluster'), 200)
        g.configure(key=f'{r.dir}/key')  # not a PEM file
        g.reload()
        r.wait('the error to be told', lambda: f'{r.dir}/key' in g.log())
        expect(g.get('cluster'), 200)


def metrics(r, gateway):
    """Returns metrics that include the daemon's data. It retries, because a scrape does not wait
    for a delayed daemon.
    """

    def scrape():
        reply = expect(gateway.get('/metrics'), 200)
        kind, text = reply.headers['Content-Type'], reply.body.decode()
        check(kind.startswith('text/plain; version=0.0.4'), kind)
        return '\nholdfast_up 1\n' in text and text

    return r.wait(f'{gateway.name} to report holdfast_up 1', scrape)


def test_metrics_format_is_valid(r):
    """promtool accepts the format of the metrics."""
    tool = shutil.which('promtool') or PROMTOOL
    text = metrics(r, r.main['server1'])
    lines = f'{text.count(chr(10))} lines'
    if not os.path.exists(tool):
        pytest.skip('promtool is missing: packaging/install-deps tools')
    output = subprocess.run(
        [tool, 'check', 'metrics'], input=text, capture_output=True, text=True, check=False
    )
    check(
        output.returncode == 0 and not output.stdout + output.stderr,
        f'promtool: {output.stdout}{output.stderr}',
    )
    report(lines)


@pytest.mark.slow
def test_event_stream_resumes_without_gaps(r):
    """Events are streamed live, and a client that reconnects with Last-Event-ID misses none."""
    main = r.main['server1']

    def stream(last=None):
        more = [f'Last-Event-ID: {last}'] if last is not None else []
        s = main.raw(
            rig.request_head('GET', f'{V1}events', 'user', 'Accept: text/event-stream', *more)
            + b'\r\n'
        )
        response = rig.http.client.HTTPResponse(s)
        response.begin()
        kind = response.headers['Content-Type']
        check(
            response.status == 200 and kind.partition(';')[0] == 'text/event-stream',
            f'{response.status} {kind}',
        )
        return s, response

    def numbers(response):
        for line in response:
            key, _, value = line.decode().rstrip('\n').partition(': ')
            if key == 'id':
                number = int(value)
            elif key == 'data':
                check(json.loads(value)['number'] == number, f'{number}: {value}')
                yield number

    def cause():
        for what in ('suspend', 'resume'):
            expect(main.post(f'monitors/check1/{what}', target='server1'), 200)
        return r.events('server1')[-1]['number']

    s, response = stream()
    known = r.events('server1')[-1]['number']  # the stream must contain all later events
    with s:
        last, seen, live = cause(), [], numbers(response)
        while not seen or seen[-1] < last:
            seen.append(next(live))
    check(
        seen == list(range(seen[0], seen[-1] + 1)) and seen[0] <= known + 1,
        f'{seen}, while {known} was the last before',
    )
    last = cause()  # an event occurs while no client is connected
    s, response = stream(seen[-1])
    with s:
        live, again = numbers(response), []
        while not again or again[-1] < last:
            again.append(next(live))
    check(again == list(range(seen[-1] + 1, again[-1] + 1)), f'{again} after {seen[-1]}')
    for _ in range(60):  # more events than the server buffers for a slow client
        last = cause()
    s, response = stream(1)
    with s:
        live, every = numbers(response), []
        while not every or every[-1] < last:
            every.append(next(live))
    check(
        every == list(range(every[0], every[-1] + 1)),
        f'{len(every)} from {every[0]} to {every[-1]}',
    )
    s, response = stream(last + 10**6)  # an ID from another node or from a lost event log
    with s:
        last = cause()
        line = next(line for line in response if line[:1] in b'i:')
        check(line.startswith(b'id'), f'what is new comes all the same, not {line} for silence')
    oldest = [main.get(f'events?since={n}&limit=2').data['events'] for n in (0, 1)]
    check(oldest[0] == oldest[1], f'{oldest}: who reads page by page begins with 0')
    expect(main.get('explain?number=5'), 400)
    result = main.get('events').data['events']
    check(result[-1]['number'] >= last, f'{result[-1]}')
    report(f'{len(seen)} live, {len(again)} after a pause, {len(every)} at once')


@pytest.mark.slow
@pytest.mark.usefixtures('three_nodes')
def test_stopped_node_still_serves_api(r):
    """The API server of a stopped node still reports on the whole cluster and accepts commands for
    the cluster.
    """
    here, there = r.main['server3'], r.main['server1']
    r.tidy()
    expect(rig.retry_while_busy(r, lambda: there.post('servers/server3/stop')), 200)
    r.wait('server3 to be stopped', lambda: r.state('servers/server3')['status'] == 'Offline')
    for path in ('cluster', 'servers', 'groups', 'resources'):
        r.wait(
            f'{path} to be the same', lambda path=path: here.get(path).data == there.get(path).data
        )
    expect(here.get('/healthz', user=None), 500)
    # The stopped node may ask either member, and each member builds the timeline from its own log.
    r.wait(
        'the timeline of a member',
        lambda: here.get('explain').data['title']
        in [member.get('explain').data['title'] for member in (there, r.main['server2'])],
    )
    expect(
        rig.retry_while_busy(r, lambda: here.post('groups/failover1/move', target='server2')), 200
    )
    r.wait(
        'the group to move', lambda: r.state('groups/failover1', 'server3')['current'] == 'server2'
    )
    expect(rig.retry_while_busy(r, lambda: here.post('servers/server3/start')), 200)
    r.wait('server3 to be back', lambda: here.get('/healthz').status == 200)


@pytest.mark.slow
@pytest.mark.usefixtures('three_nodes')
def test_isolated_node_serves_health_checks(r):
    """On an isolated node, health checks and metrics do not wait while the API server searches for
    the other nodes.
    """
    here = r.main['server3']
    r.tidy()
    r.isolate('server3')
    try:
        r.wait('it to be alone', lambda: not r.status('server3')['quorate'])
        with ThreadPoolExecutor(1) as pool:
            looks = pool.submit(here.get, 'groups')
            for path in ('/healthz', '/metrics') * 3:
                here.get(path)
            check(not looks.done(), 'they wait for each other')
            expect(looks.result(), 500)
    finally:
        r.isolate('server3', False)
    r.wait('server3 to be back', lambda: here.get('/healthz').status == 200)


@pytest.mark.slow
@pytest.mark.usefixtures('three_nodes')
def test_agent_lost(r):
    """If the daemon dies, its API server returns 500 and is unhealthy until the daemon is back.

    The other nodes show and explain the failover.
    """
    here, there = r.main['server3'], r.main['server1']
    r.tidy()
    r.wait('it to be healthy', lambda: here.get('/healthz').status == 200)
    r.expect_double_start('exec1', 'exec3')  # accept_split_brain_risk
    r.kill_agent('server3')
    reply = r.wait(
        'it to be noticed', lambda: (lambda a: a if a.status != 200 else None)(here.get('cluster'))
    )
    check(
        (reply.status, reply.data['result']['message'])
        == (500, 'An error occurred while sending the request.'),
        reply,
    )
    check(reply.data['cluster'] == {'name': '', 'status': ''}, reply)
    expect(here.post('groups/failover3/move'), 500)
    health = here.get('/healthz', user=None)
    check(
        health.status >= 500 and r.socket('server3') not in health.body.decode(),
        f'{health}: strangers learn no more',
    )
    check('\nholdfast_up 0\n' in here.get('/metrics').body.decode(), 'its metrics must say so')
    r.wait(
        'the group to fail over',
        lambda: (lambda g: (g['status'], g['current']) == ('Online', 'server1'))(
            r.state('groups/failover3')
        ),
    )

    def explained():
        steps = expect(there.get('explain'), 200).data['steps']
        return any(s['event'].get('group') == 'failover3' for s in steps) and steps

    steps = r.wait('the failover to be explained', explained)
    # with two of three nodes gone, no node can take over this node's groups
    r.kill_agent('server1')
    r.wait(
        'its group to be unknown',
        lambda: r.state('groups/failover1', 'server2')['status'] == 'Unknown',
    )
    r.start('server1')
    r.start('server3')
    r.wait('the agent to be back', lambda: (r.status('server3') or {}).get('quorate'))
    r.wait(
        'the gateway to say so',
        lambda: here.get('/healthz').status == 200 and here.get('cluster').status == 200,
        15,
    )
    report(f'{len(steps)} steps explained')


@pytest.mark.slow
def test_agent_unresponsive(r):
    """If the daemon accepts connections but never replies, every waiting client gets an error."""
    path = f'{r.dir}/silent'
    with socket.socket(socket.AF_UNIX) as agent, r.gateway(socket=path) as g, ThreadPoolExecutor(
        5
    ) as pool:
        # log in first, so that the login is not part of the measurement
        expect(g.get('/openapi.json'), 200)
        agent.bind(path)
        agent.listen(8)
        os.chmod(path, 0o666)
        since = time.monotonic()
        waiting = pool.map(g.get, ('cluster', 'groups', 'servers/server1'))
        for _ in range(12):  # overflow the socket's backlog
            with socket.socket(socket.AF_UNIX) as client:
                client.setblocking(False)
                client.connect_ex(path)
        scrape, health = pool.map(g.get, ('/metrics', '/healthz'))
        took = time.monotonic() - since
        check(b'\nholdfast_up 0\n' in scrape.body, 'the metrics must say that it is silent')
        check(health.status >= 500, 'nor is it healthy')
        check(took < 5, f'{took:.1f} s: they waited for the 5 s timeout of the status query')
        for reply in waiting:
            check(reply.status >= 500, reply)
        report(f'after {time.monotonic() - since:.0f} s')


@pytest.mark.slow
def test_config_check_json_matches_text(r):
    """The --json output has the same problems and settings as the human-readable output."""
    wrong, good = f'{r.dir}/wrong.conf', f'{r.dir}/good.conf'
    for path, text in (wrong, 'port = 0;\nprot = "\\xff";\n'), (good, 'port = 5;\n'):
        with open(path, 'w', encoding='ascii') as f:
            f.write(text)

    def run(*options):
        return subprocess.run(
            [f'{lib.BIN}/holdfast-rest', *options], capture_output=True, text=True, check=False
        )

    result, shown_to_people = run('--check', '--json', '-c', wrong), run('--check', '-c', wrong)
    data = json.loads(result.stdout)
    lines = [f'{data["file"]}:{p["line"]}: {p["severity"]}: {p["text"]}' for p in data['problems']]
    check(result.returncode == shown_to_people.returncode == 78 and not data['valid'], f'{result}')
    check(
        len(lines) == 2 and lines == shown_to_people.stderr.splitlines(),
        f'{lines} {shown_to_people}',
    )
    result = run('--print', '--json', '-c', good)
    data = json.loads(result.stdout)
    check(result.returncode == 0 and data['valid'] and not data['problems'], f'{result}')
    check(
        'port = 5;' in data['config'] and data['config'] == run('--print', '-c', good).stdout,
        data['config'],
    )
    with open(good, 'w', encoding='ascii') as f:
        f.write('user = "nobody"; certificate = "/etc/hostname"; key = "/etc/hostname";\n')
    result = run('--check', '--json', '-c', good)
    problems_text = ''.join(
        f'{good}: {p["severity"]}: {p["text"]}\n' for p in json.loads(result.stdout)['problems']
    )
    check(
        result.returncode == 65
        and '/etc/hostname' in problems_text
        and problems_text == run('--check', '-c', good).stderr,
        f'no certificate: {result}',
    )
    check(run('--print', '-c', good).returncode == 0, 'the settings themselves are right')
    check(run('--json').returncode == 64, '--json without --check is no way to start')
