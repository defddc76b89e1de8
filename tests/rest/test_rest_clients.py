# SPDX-License-Identifier: GPL-3.0-or-later
"""Clients as they come: old ones, many, slow ones, and those that mean no good."""
import contextlib
import json
import random
import select
import socket
import statistics
import struct
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest

import load
import rig
from lib import report
from rig import V1, check, expect, lib

pytestmark = pytest.mark.root

CONNECTIONS, OVERFLOW_SLOTS = 64, 16  # served, and those that are only told that there is no place
GET = rig.request_head() + b'\r\n'


def test_nec_client(r):
    """As NEC's sample clients do it: reads JSON from every reply, and trusts result.code and result.message without a look
    at the HTTP status."""
    def call(path, method='GET', body=None, password='password', base=f'http://10.0.0.1:29009{V1}'):
        request = urllib.request.Request(base + path, body and json.dumps(body).encode(), method=method,
                                         headers={'Authorization': rig.basic('user', password)})
        try:
            with urllib.request.urlopen(request, timeout=lib.WAIT_TIMEOUT) as response:
                data = json.load(response)
        except urllib.error.HTTPError as error:
            data = json.load(error)
        result = data['result']
        check((int(result['code']) != 0) == (result['message'] != ''), f'{path}: {result}')
        return result['message'] == ''

    wrong = [call('nothing'), call('groups/nothing/move', 'POST'), call('cluster', 'PUT'), call('cluster', password='wrong'),
             call('cluster/resume', 'POST', ['x']), call('cluster', base=f'http://10.0.0.3:29009{V1}')]
    right = [call(p) for p in ('cluster', 'servers', 'groups', 'resources', 'monitors', 'groups?select=name')]
    check(all(right) and not any(wrong), f'{right}, {wrong}')
    report(f'{len(right) + len(wrong)} calls')


@pytest.mark.slow
def test_http_features_are_supported(r):
    """What HTTP allows, and curl and proxies do."""
    post = rig.request_head('POST', f'{V1}groups/nothing/stop', 'user')  # 400, but only for who understood the request
    with r.gateway() as g:
        with g.raw(GET + GET) as s:  # pipelined
            text = b''
            while text.count(b'HTTP/1.1 200 ') < 2:
                data = s.recv(65536)
                check(data, f'closed after {text!r}')
                text += data
        for more, body in ((b'Transfer-Encoding: chunked\r\n', b'2\r\n{}\r\n0\r\n\r\n'), (b'Content-Length: 2\r\n', b'{}'),
                           (b'Expect: 100-continue\r\nContent-Length: 2\r\n', b'{}'), (b'Connection: close\r\n', b'')):
            with g.raw(post + more + b'\r\n' + body) as s:
                expect(rig.read_reply(s), 400)
        with g.raw(rig.request_head().replace(b'HTTP/1.1', b'HTTP/1.0') + b'\r\n') as s:
            expect(rig.read_reply(s), 200)
            check(s.recv(1) == b'', 'HTTP/1.0 ends with the connection')
        expect(g.get('servers/%73erver1'), 200)
        with g.raw(b'no such language\r\n\r\n') as s:
            check(rig.read_reply(s).status == 400, 'what is no HTTP')
        expect(g.get('cluster'), 200)


def alive(sock):
    with contextlib.suppress(BlockingIOError):
        return bool(sock.recv(1, socket.MSG_PEEK | socket.MSG_DONTWAIT))
    return True


@pytest.mark.slow
def test_connection_limit(r):
    """64 that have logged in are served, idle or not; the next are told so; one that ends makes room."""
    with r.gateway() as g, contextlib.ExitStack() as stack:
        held = []

        def all_taken():
            held[:] = [s for s in held if alive(s)]  # on a slow machine idle ones may have been cut meanwhile
            while len(held) < CONNECTIONS:
                held.append(stack.enter_context(g.raw(GET)))
                expect(rig.read_reply(held[-1]), 200)
            with g.raw(GET) as s:
                reply = rig.read_reply(s)
                check(reply.status in (200, 503), reply)
                return reply.status == 503 and rig.validate_reply('GET', f'{V1}cluster', reply)
        r.wait('all connections to be taken', all_taken)
        before = g.usage()
        for _ in range(20):  # never a reset instead of the answer
            with g.raw(GET) as s:
                expect(rig.read_reply(s), 503)
        crowd = [stack.enter_context(g.raw()) for _ in range(100)]
        grown = g.usage()[1] - before[1]
        check(grown <= OVERFLOW_SLOTS, f'{grown} descriptors for those that are not served')
        held[1].sendall(GET)
        expect(rig.read_reply(held[1]), 200)
        for s in [*crowd, held.pop()]:
            s.close()
        r.wait('a place to be free', lambda: g.get('cluster').status == 200)
    report(f'{CONNECTIONS} served, the next told')


@pytest.mark.slow
def test_event_stream_limit_per_user(r):
    """Eight of one user may wait for events; those that leave make room, long before a comment would have shown that they are gone."""
    ask = rig.request_head('GET', f'{V1}events', 'user', 'Accept: text/event-stream') + b'\r\n'

    def status(s):
        return int(s.makefile('rb').readline().split()[1])
    for scheme in ('http', 'https'):
        with r.gateway(scheme=scheme) as g, contextlib.ExitStack() as stack:
            crowd = [stack.enter_context(g.raw(ask)) for _ in range(13)]
            check(sorted(map(status, crowd)) == [200] * 8 + [503] * 5, 'the ninth must be told')
            since = time.monotonic()
            stack.close()

            def free(g=g):
                with g.raw(ask) as s:
                    return status(s) == 200
            r.wait('a place to be free', free)
            took = time.monotonic() - since
            check(took < 9, f'{scheme}: free after {took:.1f} s only')
    report(f'free after {took:.1f} s')


@pytest.mark.slow
def test_one_source_cannot_take_all_connections(r):
    """Who takes all connections, silently or with wrong passwords, leaves one to who comes from elsewhere."""
    r.add_sources('10.0.0.249')
    with r.gateway(connections=8) as g:
        for first in (lambda _: b'', lambda n: rig.request_head(user=f'guess{n}') + b'\r\n'):
            with contextlib.ExitStack() as stack:
                for n in range(8 + OVERFLOW_SLOTS):
                    stack.enter_context(g.raw(first(n)))
                for _ in range(10):
                    expect(g.get('cluster', source='10.0.0.249'), 200)


@pytest.mark.slow
def test_unauthenticated_clients(r):
    """Who has not logged in never keeps out who has: silent ones and guesses, of two sources or of twenty, with all that they can hold."""
    sources = [f'10.0.0.{n}' for n in range(200, 220)]
    r.add_sources(*sources)
    with r.gateway() as g:
        for few in (2, len(sources)):
            for first in (lambda _: b'', lambda n: rig.request_head(user=f'guess{n}') + b'\r\n'):
                with contextlib.ExitStack() as stack:
                    for n in range(CONNECTIONS + 2 * OVERFLOW_SLOTS):
                        stack.enter_context(g.raw(first(n), source=sources[n % few]))
                    for source in (*sources[:3], None):  # also from where strangers are
                        expect(g.get('cluster', source=source), 200)
    report(f'{len(sources)} sources, each user served')


def churn_connections(g, n):
    """Connections that end anywhere, half of them with a reset."""
    rng, refused = random.Random(n), 0
    for _ in range(n):
        try:
            with g.raw() as s:
                if rng.random() < 0.5:
                    s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
                s.sendall(GET[:rng.randrange(len(GET) + 1)])
        except ConnectionError:
            refused += 1
    return refused


@pytest.mark.slow
def test_connection_flood_leaks_nothing(r):
    """Thousands of connections: who is connected is served all the while, and nothing is left of them."""
    with r.gateway() as g, g.client(look=False) as c:
        expect(c.get('cluster'), 200)
        before, served, worst = g.usage(), 0, 0
        with ThreadPoolExecutor(2) as pool:
            floods = [pool.submit(churn_connections, g, n) for n in (1500, 1501)]
            while not all(f.done() for f in floods):
                start = time.monotonic()
                expect(c.get('cluster'), 200)
                served, worst = served + 1, max(worst, time.monotonic() - start)
            for f in floods:
                f.result()
        r.wait('nothing to be left', lambda: g.usage()[1] <= before[1])
        expect(g.get('cluster'), 200)
        report(f'3001 came and went; {served} replies meanwhile, the slowest {worst * 1000:.0f} ms')


@pytest.mark.slow
def test_tls_handshakes_do_not_block_clients(r):
    """Who does nothing but begin TLS, where that costs us most, holds up nobody who is connected."""
    own = (f'{r.dir}/rsa.pem', f'{r.dir}/rsa.key')
    rig.make_certificate(*own, ('rsa:4096',))
    with r.gateway(scheme='https', certificate=own[0], key=own[1]) as g, g.client(look=False) as c, ThreadPoolExecutor(8) as pool:
        expect(c.get('cluster'), 200)
        end, took = time.monotonic() + 2, []

        def begin():
            n = 0
            while time.monotonic() < end:
                with g.raw():
                    n += 1
            return n
        begun = [pool.submit(begin) for _ in range(8)]
        while time.monotonic() < end:
            start = time.monotonic()
            expect(c.get('cluster'), 200)
            took.append(time.monotonic() - start)
            time.sleep(0.005)
        median = statistics.median(took) * 1000
        # If the handshakes blocked the server, a reply would wait in the same queue as they do.
        handshake = 2000 * len(begun) / max(1, sum(b.result() for b in begun))
        check(median < max(30, handshake / 2),
              f'a reply took {median:.0f} ms, a handshake {handshake:.0f} ms')
        report(f'{sum(b.result() for b in begun)} of 8 strangers; a reply meanwhile took {median:.1f} ms')


@pytest.mark.slow
def test_slow_clients_time_out(r):
    """Each is cut when its time is over and not before, whatever it does to look alive; others are served."""
    post = rig.request_head('POST', f'{V1}groups/nothing/stop', 'user', 'Content-Length: 60000') + b'\r\n{'
    many = rig.request_head(path='/openapi.json') + b'\r\n'
    kinds = {  # what is sent first, what then goes on for ever, its limit in seconds
        'silent': (b'', b'', 12), 'half a head': (GET[:-2], b'', 12), 'head byte by byte': (GET[:-2] + b'X: ', b'x', 12),
        'idle': (GET, b'', 35), 'body byte by byte': (post, b' ', 30), 'does not read': (many * 200, many, 35)}
    with r.gateway() as g, g.client() as c, contextlib.ExitStack() as stack:
        ends, begun = select.poll(), {}
        for name, (first, _, _) in kinds.items():
            since = time.monotonic()
            s = stack.enter_context(g.raw())
            if name == 'does not read':
                s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            s.sendall(first)
            s.setblocking(False)
            ends.register(s, select.POLLRDHUP)
            begun[s.fileno()] = (name, s, since)
        took = {}

        def all_cut():
            expect(c.get('cluster'), 200)
            for fd, _ in ends.poll(200):
                name, s, since = begun.pop(fd)
                ends.unregister(fd)
                took[name] = time.monotonic() - since
            for name, s, _ in begun.values():
                with contextlib.suppress(OSError):
                    s.send(kinds[name][1])
            return not begun
        try:
            r.wait('all to be cut', all_cut)
        except lib.Failure as error:
            raise lib.Failure(f'{error}, but not {[name for name, _, _ in begun.values()]}') from error
        early = {name: took[name] for name, (_, _, limit) in kinds.items() if took[name] < limit - 1}
        check(not early, f'cut before their time: {early}')
        report(', '.join(f'{name} {t:.0f} s' for name, t in took.items()))


@pytest.mark.slow
def test_short_soak(r):
    """`make soak-rest` is the long form."""
    report(load.soak(r, 4000))
