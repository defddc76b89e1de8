# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests logins: caching of PAM results, blocking on PAM, and lockout."""
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import rig
from lib import report
from rig import check, expect

pytestmark = pytest.mark.root


@pytest.mark.slow
def test_wrong_passwords_cause_lockout(r):
    """After five wrong passwords, the user cannot log in from that address, even with the right
    password. Other users and addresses are not affected.
    """
    r.add_sources('10.0.0.250')
    with r.gateway(lockout_time='20s') as g:
        for n in range(5):
            since = time.monotonic()
            expect(g.get('cluster', user='victim', password=f'wrong{n}'), 401)
        asked = len(r.asked('victim'))
        check(asked == 5, f'PAM was asked {asked} times')
        expect(g.get('cluster', user='victim'), 401)
        check(len(r.asked('victim')) == asked, 'who is locked out is no question for PAM')
        expect(g.get('cluster', user='victim', source='10.0.0.250'), 200)
        expect(g.get('cluster', user='reader'), 200)

        def over():
            time.sleep(0.5)
            return g.get('cluster', user='victim').status == 200

        r.wait('the lock-out to end', over)
        took = time.monotonic() - since
        check(took > 19, f'it ended after {took:.1f} s of 20')
        report(f'over after {took:.0f} s')


@pytest.mark.slow
def test_repeated_old_password_causes_no_lockout(r):
    """A program that keeps polling with the same old password does not lock the user out."""
    with r.gateway(lockout_failures=2) as g:
        for _ in range(4):
            expect(g.get('cluster', user='patient', password='old'), 401)
        expect(g.get('cluster', user='patient'), 200)


@pytest.mark.slow
def test_failure_count_survives_reload(r):
    """Failed attempts stay counted across a reload and across a successful login from the same
    host.
    """
    with r.gateway(lockout_failures=3) as g:
        expect(g.get('cluster', user='resolute', password='first'), 401)
        expect(g.get('cluster', user='resolute'), 200)
        expect(g.get('cluster', user='resolute', password='second'), 401)
        before = set(r.tree(g.name))
        g.reload()
        r.wait('another gateway to serve', lambda: len(before & set(r.tree(g.name))) == 1)
        expect(g.get('cluster', user='resolute', password='third'), 401)
        expect(g.get('cluster', user='resolute'), 401)


@pytest.mark.slow
def test_unknown_user_is_not_locked_out(r):
    """Login attempts do not count towards a lockout while the user account is temporarily unknown
    to the system.
    """
    with r.gateway(lockout_failures=2) as g:
        r.rename_user(g.node, 'nomad', 'nobody-else')
        for password in ('password', 'Password', 'pass word', 'password'):
            expect(g.get('cluster', user='nomad', password=password), 401)
        r.rename_user(g.node, 'nobody-else', 'nomad')
        expect(g.get('cluster', user='nomad'), 200)


@pytest.mark.slow
def test_parallel_guesses_do_not_bypass_lockout(r):
    """Concurrent wrong passwords cannot bypass the lockout."""
    with r.gateway(lockout_failures=2) as g, ThreadPoolExecutor(8) as pool:
        for reply in pool.map(
            lambda n: g.get('cluster', user='guessed', password=f'guess{n}'), range(8)
        ):
            expect(reply, 401)
        asked = len(r.asked('guessed'))
        check(asked == 2, f'PAM was asked {asked} times')


def test_login_cache(r):
    """Polling causes one PAM call per 7.5 seconds, and many concurrent requests cause only one PAM
    call.
    """
    with r.gateway() as g:
        for user, jobs, n in (('crowd', 20, 20), ('poller', 1, 300)):
            since = time.monotonic()
            with ThreadPoolExecutor(jobs) as pool:
                for reply in pool.map(lambda _, user=user: g.get('cluster', user=user), range(n)):
                    expect(reply, 200)
            asked, allowed = len(r.asked(user)), 1 + int((time.monotonic() - since) / 7)
            check(1 <= asked <= allowed, f'PAM was asked {asked} times for {n} requests of {user}')
    with r.gateway(login_cache=0) as g:
        before = len(r.asked('poller'))
        for _ in range(3):
            expect(g.get('cluster', user='poller'), 200)
        check(
            len(r.asked('poller')) - before == 3,
            f'without memory: {len(r.asked("poller")) - before} questions for 3 requests',
        )


@pytest.mark.slow
def test_changed_password(r):
    """After a password change, the old password works only until the cached login expires. That
    expiry does not count as a failed login attempt.
    """
    with r.gateway(login_cache='1s', lockout_failures=2) as g:
        expect(g.get('cluster', user='fickle'), 200)
        r.change_password(g.node, 'fickle', rig.PASSWORD, rig.ODD_HASH)
        r.wait('the old one to be refused', lambda: g.get('cluster', user='fickle').status == 401)
        expect(g.get('cluster', user='fickle', password=rig.ODD_PASSWORD), 200)


@pytest.mark.slow
def test_hanging_login_blocks_no_other_user(r):
    """While PAM hangs for one user, cached users and clients from other sources are served."""
    r.add_sources('10.0.0.251')
    with r.gateway() as g, ThreadPoolExecutor(1) as pool:
        expect(g.get('cluster'), 200)
        r.flag('hang-slow')
        waiting = pool.submit(g.get, 'cluster', user='slow')
        r.wait('PAM to be asked', lambda: r.asked('slow'))
        expect(g.get('cluster'), 200)
        expect(g.get('cluster', user='reader', source='10.0.0.251'), 200)
        check(not waiting.done(), 'it did not hang')
        r.flag('hang-slow', False)
        expect(waiting.result(), 200)


@pytest.mark.slow
def test_login_is_renewed_in_background(r):
    """A polling client waits for PAM only once, because the login is renewed before the cached
    result expires.
    """
    with r.gateway(login_cache='36s') as g:
        expect(g.get('cluster', user='regular'), 200)
        r.flag('hang-regular')

        def asked_again():
            time.sleep(0.2)
            expect(g.get('cluster', user='regular'), 200)
            return len(r.asked('regular')) == 2

        r.wait('PAM to be asked again', asked_again)
        for _ in range(5):
            expect(g.get('cluster', user='regular'), 200)
        r.flag('hang-regular', False)
        check(len(r.asked('regular')) == 2, f'PAM was asked {len(r.asked("regular"))} times')
