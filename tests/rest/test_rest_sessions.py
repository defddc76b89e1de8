# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests how sessions and API tokens end, and what a refused login reveals."""
import contextlib
import time

import pytest

import rig
from rig import expect

pytestmark = pytest.mark.root


def log_in(server, user='user'):
    return expect(server.get('login', user=user), 200).data['token']


def ask(server, token, method='GET', path='status'):
    with server.client(None) as c:
        return c.ask(method, path, headers={'Authorization': f'Bearer {token}'})


def log_out(server, token):
    return ask(server, token, 'POST', 'logout')


def open_streams(stack, server, token):
    streams = []
    for path in 'status', 'events':
        head = f'GET {rig.V1}{path} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {token}\r\n'
        stream = stack.enter_context(
            server.raw(f'{head}Accept: text/event-stream\r\n\r\n'.encode())
        )
        assert b' 200 ' in stream.recv(20)
        streams.append(stream)
    return streams


def wait_closed(r, streams):
    for stream in streams:
        r.wait('the stream to end', lambda stream=stream: not stream.recv(1 << 20))


def restart(server):
    server.stop()
    server.start()


def test_logout_ends_the_session_and_its_streams_on_every_node(r):
    here, there = r.main.values()
    token, other = log_in(here), log_in(here)
    before = r.status('server1')['config_hash']
    with contextlib.ExitStack() as stack:
        streams = open_streams(stack, here, token) + open_streams(stack, there, token)
        expect(log_out(here, token), 200)
        for server in here, there:
            expect(ask(server, token), 401)
            expect(ask(server, token, path='login'), 401)
            expect(ask(server, token, 'POST', 'groups/failover1/stop'), 401)
            expect(ask(server, other), 200)
        wait_closed(r, streams)
    restart(there)
    expect(ask(there, token), 401)
    expect(log_out(there, token), 200)
    expect(log_out(there, 'nonsense'), 401)
    expect(there.post('logout'), 401)
    assert r.status('server1')['config_hash'] == before


def test_session_is_not_extended_and_a_revoked_token_loses_its_streams(r):
    here, there = r.main.values()
    first = expect(here.get('login'), 200).data

    def aged():
        reply = expect(ask(there, first['token'], path='login'), 200).data
        assert reply['token'] == first['token']
        time.sleep(0.1)
        return reply['seconds'] < first['seconds']

    r.wait('the session to age', aged)
    token = r.cli('server1', 'token', 'create', 'wall', '--role', 'view').stdout.strip()
    r.wait('the token to work', lambda: ask(there, token).status == 200)
    with contextlib.ExitStack() as stack:
        streams = open_streams(stack, there, token)
        r.cli('server1', 'token', 'revoke', 'wall')
        wait_closed(r, streams)


@pytest.mark.slow
def test_logout_without_quorum_reaches_the_nodes_that_return(r):
    here, there = r.main.values()
    early = log_in(here)
    r.cli('server1', 'group', 'stop', 'failover1', '--wait')
    r.kill_agent('server2')
    r.isolate('server1')
    r.wait('the loss of quorum', lambda: not r.status('server1')['quorate'])
    late, unheard = log_in(here), log_in(there)
    for token in early, late:
        expect(ask(here, token), 200)
        expect(log_out(here, token), 200)
        expect(ask(here, token), 401)
    # This node has no daemon, and says that it cannot tell the others.
    expect(log_out(there, unheard), 500)
    expect(ask(there, unheard), 401)
    r.kill_agent('server1')
    r.isolate('server1', False)
    restart(here)
    for node in r.daemons:
        r.start(node)
    for token in early, late, unheard:
        for server in there, here:
            r.wait('the refusal', lambda s=server, t=token: ask(s, t).status == 401, 20)


@pytest.mark.slow
def test_logout_of_a_locked_account_holds_when_it_is_unlocked(r):
    with r.gateway(login_cache=0) as g:
        token = log_in(g, 'leaver')
        r.change_password(g.node, 'leaver', rig.PASSWORD, f'!{rig.PASSWORD}')
        expect(log_out(g, token), 200)
        r.change_password(g.node, 'leaver', f'!{rig.PASSWORD}', rig.PASSWORD)
        expect(g.get('status', user='leaver'), 200)
        expect(ask(g, token), 401)


def test_refusal_does_not_reveal_that_the_password_is_right(r):
    server = r.main['server1']
    r.set_root_password('server1')
    replies = set()
    logins = [(u, p) for u in ('root', 'stranger', 'closed') for p in ('password', 'wrong')]
    # A failure delays the next login from its address.
    for n, (user, password) in enumerate(logins, 200):
        r.add_sources(f'10.0.0.{n}')
        reply = server.get('login', user=user, password=password, source=f'10.0.0.{n}')
        replies.add(expect(reply, 401).body)
    assert len(replies) == 1
    assert not r.asked('root') and not r.asked('stranger')
    with server.client(None, look=False) as c:
        assert '10.0.0.2' not in str(c.get('/').headers)
