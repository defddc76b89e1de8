#!/usr/bin/python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sends a mix of requests from separate processes, and checks that the API server leaks no memory
or descriptors.
"""
import contextlib
import itertools
import os
import random
import subprocess
import sys
import types

import rig
from rig import check

PATHS = (
    'cluster',
    'cluster/toratio',
    'servers',
    'servers/server1',
    'groups',
    'groups/failover1',
    'groups?select=name',
    'resources',
    'monitors',
    'metrics/groups/uptime',
    'metrics/config/last-applied-date',
    '/metrics',
)
INVALID_REQUESTS = (
    ('GET', 'nothing', None, 400),
    ('GET', 'groups/nothing', None, 400),
    ('DELETE', 'cluster', None, 405),
    ('POST', 'groups/start', '{"target": ', 400),
    ('POST', 'groups/nothing/stop', None, 400),
)
GROWTH_KB = 1024  # memory growth that is tolerated as noise


def send_random_request(gateway, client, chance):
    """Sends one request of a randomly chosen kind. Returns the reply (None if the client does not
    wait for it) and the HTTP statuses that it may have.
    """
    kind = chance.random()
    if kind < 0.877:  # polling on a persistent connection
        return client.ask('GET', chance.choice(PATHS)), (200,)
    if kind < 0.927:
        with rig.Client(gateway, look=False) as c:
            return c.ask('GET', 'groups'), (200,)
    if kind < 0.967:
        method, path, body, status = chance.choice(INVALID_REQUESTS)
        return client.ask(method, path, body), (status,)
    if kind < 0.97:  # rare, because each failed login is delayed by a second
        with rig.Client(gateway, 'intruder', 'guess', look=False) as c:
            return c.ask('GET', 'cluster'), (401,)
    if kind < 0.98:  # may conflict with the same operation from another process
        return client.ask(
            'POST',
            f'monitors/spare2/{chance.choice(("suspend", "resume"))}',
            '{"target": "server2"}',
        ), (200, 409)
    with contextlib.suppress(ConnectionError), rig.ApiServer.raw(gateway) as s:
        s.sendall(
            rig.request_head()[: chance.randrange(100)]
            if kind < 0.99
            else rig.request_head() + b'\r\n'
        )
    return None, ()


def run_worker(address, port, scheme, n, seed):
    """Main function of a worker process: sends `n` requests."""
    gateway = types.SimpleNamespace(address=address, port=int(port), tls=scheme == 'https')
    chance = random.Random(int(seed))
    with rig.Client(gateway, look=False) as client:
        for i in range(int(n)):
            reply, allowed = send_random_request(gateway, client, chance)
            if reply and reply.status not in allowed:
                sys.exit(f'request {i} of seed {seed}: {allowed} expected: {reply}')
    return 0


def soak(r, requests):
    """Sends requests over HTTP and HTTPS, and checks that memory and descriptor usage do not grow
    after a warm-up.
    """
    seeds = itertools.count(int(os.environ.get('SEED') or 1))

    def batch(n):
        workers = [
            subprocess.Popen(
                [
                    sys.executable,
                    __file__,
                    g.address,
                    str(g.port),
                    g.keys['scheme'],
                    str(n // 2),
                    str(next(seeds)),
                ],
                stderr=subprocess.PIPE,
                text=True,
            )
            for g in both
        ]
        errors = [w.communicate()[1] for w in workers]
        check(not any(w.returncode for w in workers), ''.join(errors)[-1000:])

    with r.gateway() as plain, r.gateway(scheme='https') as tls_server:
        both = (plain, tls_server)
        batch(max(requests // 10, 1000))
        before = [g.usage() for g in both]
        batch(requests)
        r.wait(
            'descriptors to be as before',
            lambda: all(g.usage()[1] <= b[1] for g, b in zip(both, before)),
        )
        after = [g.usage() for g in both]
        grown = [a[0] - b[0] for a, b in zip(after, before)]
        check(max(grown) <= GROWTH_KB, f'memory grew by {grown} kB, before: {before}')
        return (
            f'{requests} requests: {before[0][0]} and {before[1][0]} kB (https), {grown[0]:+} and '
            f'{grown[1]:+} at the end, '
            f'{after[0][1]} and {after[1][1]} descriptors'
        )


if __name__ == '__main__':
    sys.exit(run_worker(*sys.argv[1:]))
