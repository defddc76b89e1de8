# SPDX-License-Identifier: GPL-3.0-or-later
"""Calls the API server of another site, on behalf of a client that has a session token for it.

Storage clients have no trusted certificates. The remote API server therefore first proves that it
knows the token and owns the certificate of this TLS connection; a man in the middle would have a
different certificate. The token is only sent after that proof.
"""
import hashlib
import hmac
import http.client
import json
import re
import ssl

import sessions
from common import Failure, get_str

PATH = '/ConfigurationManager/v1/objects/holdfast'
CONNECT_TIMEOUT_S, REPLY_TIMEOUT_S = 10, 60


def hmac_with_token(token, use):
    return hmac.new(token.encode(), use, hashlib.sha256).hexdigest()


def derive_session_name(token):
    """Derives a public session identifier from the token. The token cannot be recovered from the
    identifier."""
    return hmac_with_token(token, b'holdfast name 2')


def compute_certificate_proof(token, certificate):
    return hmac_with_token(token, b'holdfast certificate 2' + hashlib.sha256(certificate).digest())


def serve_certificate_proof(c):
    with sessions.lock:
        token = next(
            (
                s.token
                for s in sessions.list_live_sessions()
                if derive_session_name(s.token) == get_str(c.body, 'session')
            ),
            None,
        )
    if not token:
        raise Failure('refused', 'there is no such session', 'no-object')
    first = re.search(
        '-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----',
        c.r.gateway['certificate'],
        re.DOTALL,
    )
    return {'proof': compute_certificate_proof(token, ssl.PEM_cert_to_DER_cert(first[0]))}


def post_json(connection, path, body, **headers):
    connection.request('POST', path, json.dumps(body), headers)
    return json.loads(connection.getresponse().read())


def verify_peer_and_send(where, token, question):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    connection = http.client.HTTPSConnection(
        where['restServerIp'], where['restServerPort'], timeout=CONNECT_TIMEOUT_S, context=context
    )
    try:
        connection.connect()
        # Never reconnect: a second connection might reach a different, unverified server.
        connection.auto_open = 0
        response = post_json(connection, f'{PATH}/proof', {'session': derive_session_name(token)})
        if not hmac.compare_digest(
            get_str(response, 'proof'),
            compute_certificate_proof(token, connection.sock.getpeercert(binary_form=True)),
        ):
            return None
        connection.sock.settimeout(REPLY_TIMEOUT_S)
        return post_json(connection, PATH, question, Authorization=f'Session {token}')
    finally:
        connection.close()


def call_remote_site(r, where, method, **parameters):
    """Asks the API server at `where` to call `method`, and returns the reply."""
    token = re.fullmatch(
        'Session ([0-9a-f-]{36})', r.headers.get('remote-authorization', ''), re.IGNORECASE
    )
    if not token:
        raise Failure(
            'url', 'the Remote-Authorization header must contain a session of the remote storage'
        )
    try:
        response = verify_peer_and_send(
            where,
            token[1],
            {'method': method, 'storage': where['storageDeviceId'], 'parameters': parameters},
        )
    except (OSError, ValueError, http.client.HTTPException):
        response = None
    if not response:
        raise Failure(
            'refused',
            f'{where["restServerIp"]} port {where["restServerPort"]} is not a Holdfast API server, '
            'or does not accept this session',
            'no-answer',
        )
    if 'reply' not in response:
        raise Failure(
            'refused',
            f'the other storage: {get_str(response, "message")}',
            get_str(response, 'reason'),
        )
    return response['reply']
