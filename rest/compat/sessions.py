# SPDX-License-Identifier: GPL-3.0-or-later
"""Sessions of Configuration Manager clients, which exchange a password for a token.

Each token refers to the user's credentials, which are kept encrypted by the API server. The API
server checks them on every request, so a session stops working when the account is removed, loses
its permissions or gets a new password.
"""
import hmac
import threading
import time
import uuid
from types import SimpleNamespace

from common import Failure, now_us, format_timestamp

# The per-user limit keeps a client that never closes its sessions from locking out other users.
MAX_SESSIONS, MAX_SESSIONS_PER_USER = 64, 16
IDLE_TIMEOUT_S = 300  # Maximum time for which a session may be unused.
MAX_LIFETIME_S = 3600  # after this time the client must log in again

sessions_by_id, lock, last = {}, threading.Lock(), 0


def list_live_sessions():
    """Discards expired sessions and returns the others. The caller must hold the lock."""
    now = time.monotonic()
    for key, s in list(sessions_by_id.items()):
        if now >= min(s.end, s.used + s.alive):
            sessions_by_id.pop(key, None)
    return [sessions_by_id[key] for key in sorted(sessions_by_id)]


def touch_session(token):
    with lock:
        for s in list_live_sessions():
            if hmac.compare_digest(s.token.encode(), token.encode()):
                s.used, s.used_wall_us = time.monotonic(), now_us()
                return s
    return None


def format_session(s):
    return {
        'sessionId': s.id,
        'userId': s.user,
        'createdTime': format_timestamp(s.created_wall_us),
        'lastAccessedTime': format_timestamp(s.used_wall_us),
    }


def get_sessions(c):
    with lock:
        return {'data': [format_session(s) for s in list_live_sessions()]}


def find_session(c):
    with lock:
        for s in list_live_sessions():
            if str(s.id) == c.object:
                return s
    raise Failure('refused', f'there is no session {c.object}', 'no-object')


def get_session(c):
    return format_session(find_session(c))


def create_session(c):
    """Creates a session and returns its token. The request must carry a user name and password,
    because a stolen token could otherwise be renewed indefinitely.
    """
    global last
    wanted = c.body.get('aliveTime', IDLE_TIMEOUT_S)
    login = c.r.query_daemon('Seal', until=int(time.time()) + MAX_LIFETIME_S)['login']
    if type(wanted) is not int or not 1 <= wanted <= IDLE_TIMEOUT_S:
        raise Failure('url', f'"aliveTime" must be 1 to {IDLE_TIMEOUT_S} seconds')
    with lock:
        others = list_live_sessions()
        if (
            len(others) >= MAX_SESSIONS
            or sum(s.user == c.r.user for s in others) >= MAX_SESSIONS_PER_USER
        ):
            raise Failure(
                'refused',
                f'the session limit is reached: at most {MAX_SESSIONS} sessions, and '
                f'{MAX_SESSIONS_PER_USER} for each user',
                'too-many',
            )
        last, now = last + 1, time.monotonic()
        s = sessions_by_id[last] = SimpleNamespace(
            id=last,
            token=str(uuid.uuid4()),
            login=login,
            user=c.r.user,
            alive=wanted,
            used=now,
            end=now + MAX_LIFETIME_S,
            created_wall_us=now_us(),
            used_wall_us=now_us(),
        )
    return {'token': s.token, 'sessionId': s.id}


def delete_session(c):
    """Ends a session. Users may end their own sessions, and operators may end any session."""
    s = find_session(c)
    if s.user != c.r.user and not c.r.operate:
        raise Failure('right', 'this session belongs to another user')
    sessions_by_id.pop(s.id, None)
    return {}
