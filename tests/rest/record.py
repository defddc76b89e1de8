#!/usr/bin/python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Records the traffic between a third-party client and two API servers, for replay by
tests/rest/test_rest_storage_apis.py.

  record.py FILE CERTIFICATE KEY NAME=LISTEN_ADDRESS:PORT=SERVER_ADDRESS:PORT...

The script is a TLS-terminating proxy in front of API servers that use
tests/rest/two_sites.py. It writes FILE on SIGTERM. Session tokens differ between runs,
so they are replaced by <NAME token>.
"""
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
    """Returns the bytes of one HTTP request or reply, or b'' at the end of the stream."""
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
            # Skip certificate verification: the API server is our own, on this machine.
            trusting = ssl._create_unverified_context()
            gateway = trusting.wrap_socket(socket.create_connection(to))
            asked, answered = client.makefile('rb'), gateway.makefile('rb')
            while request := read_message(asked):
                gateway.sendall(request)
                reply = read_message(answered)
                with lock:
                    if token := TOKEN.search(reply.decode()):
                        tokens[token[1]] = name
                    if b'/objects/holdfast ' not in request:  # skip calls between the API servers
                        exchanges.append(
                            {
                                'to': name,
                                'request': without_tokens(request.decode()),
                                'status': int(reply.split()[1]),
                                'reply': without_tokens(reply.decode().partition('\r\n\r\n')[2]),
                            }
                        )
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
