#!/usr/bin/python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a client of another product says to two gateways, and what they answer, for tests/rest/test_rest_storage_apis.py to say again.

Usage: record.py FILE CERTIFICATE KEY NAME=ADDRESS:PORT=ADDRESS:PORT OF THE GATEWAY...
It stands before gateways of tests/rest/two_sites.py, takes TLS off, and writes FILE when it is told to end. Tokens of sessions, which
are new each time, become <NAME token>."""
import json
import re
import signal
import socket
import socketserver
import ssl
import sys
import threading

TOKEN = re.compile(r'"token":"([0-9a-f-]{36})"')
exchanges, tokens, lock = [], {}, threading.Lock()


def read_message(stream):
    """The bytes of one request or reply; b'': none follows."""
    head = b''
    while not head.endswith(b'\r\n\r\n'):
        line = stream.readline()
        if not line:
            return b''
        head += line
    length = re.search(rb'(?i)\r\ncontent-length: *(\d+)', head)
    return head + stream.read(int(length[1]) if length else 0)


def without_tokens(text):
    for token, name in tokens.items():
        text = text.replace(token, f'<{name} token>')
    return text


def listen(name, place, to, context):
    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            client = context.wrap_socket(self.request, server_side=True)
            trusting = ssl._create_unverified_context()  # it is our own, on this machine
            gateway = trusting.wrap_socket(socket.create_connection(to))
            asked, answered = client.makefile('rb'), gateway.makefile('rb')
            while request := read_message(asked):
                gateway.sendall(request)
                reply = read_message(answered)
                with lock:
                    if token := TOKEN.search(reply.decode()):
                        tokens[token[1]] = name
                    if b'/objects/holdfast ' not in request:  # one gateway to another
                        exchanges.append({'to': name, 'request': without_tokens(request.decode()), 'status': int(reply.split()[1]),
                                     'reply': without_tokens(reply.decode().partition('\r\n\r\n')[2])})
                client.sendall(reply)
                if b' HTTP/1.0\r\n' in request:
                    client.unwrap()
                    break

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True
    threading.Thread(target=Server(place, Handler).serve_forever, daemon=True).start()


def main():
    path, certificate, key, *places = sys.argv[1:]
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    for place in places:
        name, *both = place.split('=')
        listen(name, *((host, int(port)) for host, port in (b.split(':') for b in both)), context)
    signal.sigwait({signal.SIGTERM})
    with open(path, 'w', encoding='utf-8') as f:
        f.write('[\n' + ',\n'.join(json.dumps(s, ensure_ascii=False) for s in exchanges) + '\n]\n')


main()
