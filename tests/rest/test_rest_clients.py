# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the API server with legacy, numerous, slow and malicious clients."""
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

# The number of connections that are served, and the number of additional ones that only receive a
# 503.
CONNECTIONS, OVERFLOW_SLOTS = 64, 16
GET = rig.request_head() + b'\r\n'


@pytest.mark.usefixtures('three_nodes')
def test_nec_client(r):
    """Acts like NEC's sample clients, which parse every reply as JSON and rely on result.code and
    result.message, ignoring the HTTP status.
    """

    def call(path, method='GET', body=None, password='password', base=f'http://10.0.0.1:29009{V1}'):
        request = urllib.request.Request(
            base + path,
            body and json.dumps(body).encode(),
            method=method,
            headers={'Authorization': rig.basic('user', password)},
        )
        try:
            with urllib.request.urlopen(request, timeout=lib.WAIT_TIMEOUT) as response:
                data = json.load(response)
        except urllib.error.HTTPError as error:
            data = json.load(error)
        result = data['result']
        check((int(result['code']) != 0) == (result['message'] != ''), f'{path}: {result}')
        return result['message'] == ''

    wrong = [
        call('nothing'),
        call('groups/nothing/move', 'POST'),
        call('cluster', 'PUT'),
        call('cluster', password='wrong'),
        call('cluster/resume', 'POST', ['x']),
        call('cluster', base=f'http://10.0.0.3:29009{V1}'),
    ]
    right = [
        call(p)
        for p in ('cluster', 'servers', 'groups', 'resources', 'monitors', 'groups?select=name')
    ]
    check(all(right) and not any(wrong), f'{right}, {wrong}')
    report(f'{len(right) + len(wrong)} calls')


@pytest.mark.slow
def test_http_features_are_supported(r):
    """HTTP features that curl and proxies use are supported."""
    # This request gets status 400 from the API, which shows that the server has parsed it.
    post = rig.request_head('POST', f'{V1}groups/nothing/stop', 'user')
    with r.gateway() as g:
        with g.raw(GET + GET) as s:  # two pipelined requests
            text = b''
            while text.count(b'HTTP/1.1 200 ') < 2:
                data = s.recv(65536)
                check(data, f'closed after {text!r}')
                text += data
        for more, body in (
            (b'Transfer-Encoding: chunked\r\n', b'2\r\n{}\r\n0\r\n\r\n'),
            (b'Content-Length: 2\r\n', b'{}'),
            (b'Expect: 100-continue\r\nContent-Length: 2\r\n', b'{}'),
            (b'Connection: close\r\n', b''),
        ):
            with g.raw(post + more + b'\r\n' + body) as s:
                expect(rig.read_reply(s), 400)
        with g.raw(rig.request_head().replace(b'HTTP/1.1', b'HTTP/1.0') + b'\r\n') as s:
            expect(rig.read_reply(s), 200)
            check(s.recv(1) == b'', 'HTTP/1.0 ends with the connection')
        expect(g.get('servers/%73erver1'), 200)
        with g.raw(b'no such language\r\n\r\n') as s:
            # libmicrohttpd 0.9.72 does not check the version, so the missing login is reported.
            assert rig.read_reply(s).status in (400, 401)
        expect(g.get('cluster'), 200)


def alive(sock):
    with contextlib.suppress(BlockingIOError):
        return bool(sock.recv(1, socket.MSG_PEEK | socket.MSG_DONTWAIT))
    return True


@pytest.mark.slow
def test_connection_limit(r):
    """64 authenticated connections are served, even if idle. Further ones get a 503 until one
    closes.
    """
    with r.gateway() as g, contextlib.ExitStack() as stack:
        held = []

        def all_taken():
            # On a slow machine, idle connections may have timed out.
            held[:] = [s for s in held if alive(s)]
            while len(held) < CONNECTIONS:
                held.append(stack.enter_context(g.raw(GET)))
                expect(rig.read_reply(held[-1]), 200)
            with g.raw(GET) as s:
                reply = rig.read_reply(s)
                check(reply.status in (200, 503), reply)
                return reply.status == 503 and rig.validate_reply('GET', f'{V1}cluster', reply)

        r.wait('all connections to be taken', all_taken)
        before = g.usage()
        for _ in range(20):  # the client always gets the reply, never a reset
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
    """A user may have eight event streams. When a client closes a stream, the server frees the slot
    promptly, without waiting until its next keep-alive message fails.
    """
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
    """One client address occupies all connections, either by leaving them idle or by sending wrong
    passwords. Clients at other addresses must still be served.
    """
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
    """Unauthenticated connections never lock out a valid user, whether they are idle or guess
    passwords, and whether they come from two or from twenty source addresses.
    """
    sources = [f'10.0.0.{n}' for n in range(200, 220)]
    r.add_sources(*sources)
    with r.gateway() as g:
        for few in (2, len(sources)):
            for first in (lambda _: b'', lambda n: rig.request_head(user=f'guess{n}') + b'\r\n'):
                with contextlib.ExitStack() as stack:
                    for n in range(CONNECTIONS + 2 * OVERFLOW_SLOTS):
                        stack.enter_context(g.raw(first(n), source=sources[n % few]))
                    # the valid user also connects from the attackers' addresses
                    for source in (*sources[:3], None):
                        expect(g.get('cluster', source=source), 200)
    report(f'{len(sources)} sources, each user served')


def churn_connections(g, n):
    """Opens `n` connections and closes each at a random point, half of them with a reset."""
    rng, refused = random.Random(n), 0
    for _ in range(n):
        try:
            with g.raw() as s:
                if rng.random() < 0.5:
                    s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack('ii', 1, 0))
                s.sendall(GET[: rng.randrange(len(GET) + 1)])
        except ConnectionError:
            refused += 1
    return refused


@pytest.mark.slow
def test_connection_flood_leaks_nothing(r):
    """During a flood of connections, an established client is served throughout, and nothing
    leaks."""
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
    """A flood of expensive TLS handshakes does not delay established clients."""
    own = (f'{r.dir}/rsa.pem', f'{r.dir}/rsa.key')
    rig.make_certificate(*own, ('rsa:4096',))
    with r.gateway(scheme='https', certificate=own[0], key=own[1]) as g, g.client(
        look=False
    ) as c, ThreadPoolExecutor(8) as pool:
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
        # If handshakes blocked the server, a reply would take about as long as a queued handshake.
        handshake = 2000 * len(begun) / max(1, sum(b.result() for b in begun))
        check(
            median < max(30, handshake / 2),
            f'a reply took {median:.0f} ms, a handshake {handshake:.0f} ms',
        )
        report(
            f'{sum(b.result() for b in begun)} of 8 strangers; a reply meanwhile took '
            f'{median:.1f} ms'
        )


@pytest.mark.slow
def test_slow_clients_time_out(r):
    """Each kind of slow client is disconnected at its timeout, not earlier, while other clients are
    served.
    """
    post = (
        rig.request_head('POST', f'{V1}groups/nothing/stop', 'user', 'Content-Length: 60000')
        + b'\r\n{'
    )
    many = rig.request_head(path='/openapi.json') + b'\r\n'
    kinds = {  # (initial data, data that is repeated forever, timeout in seconds)
        'silent': (b'', b'', 12),
        'half a head': (GET[:-2], b'', 12),
        'head byte by byte': (GET[:-2] + b'X: ', b'x', 12),
        'idle': (GET, b'', 35),
        'body byte by byte': (post, b' ', 30),
        'does not read': (many * 200, many, 35),
    }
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
            raise lib.Failure(
                f'{error}, but not {[name for name, _, _ in begun.values()]}'
            ) from error
        early = {
            name: took[name] for name, (_, _, limit) in kinds.items() if took[name] < limit - 1
        }
        check(not early, f'cut before their time: {early}')
        report(', '.join(f'{name} {t:.0f} s' for name, t in took.items()))


@pytest.mark.slow
@pytest.mark.usefixtures('three_nodes')
def test_short_soak(r):
    """A short version of `make soak T=rest`."""
    report(load.soak(r, 4000))
