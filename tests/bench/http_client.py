# SPDX-License-Identifier: GPL-3.0-or-later
"""Usage: http_client.py FLOATING_IP NODE_ADDRESS...

Requests / from each address every 5 ms. Each request has its own connection, so TCP's
retransmission timer does not delay the first answer after a failover. The page must contain only
the name of the node. The output is the log that `Watch` in tests/e2e/lib.py reads.
"""
import contextlib
import selectors
import socket
import sys
import time

PERIOD_S = 0.005
REQUEST_TIMEOUT_S = 0.2


class Client:
    def __init__(self):
        self.selector = selectors.DefaultSelector()

    def connect(self, address, prefix):
        connection = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        connection.connect_ex((address, 80))
        deadline = time.monotonic() + REQUEST_TIMEOUT_S
        self.selector.register(connection, selectors.EVENT_WRITE, (prefix, deadline))

    def close(self, connection):
        self.selector.unregister(connection)
        connection.close()

    def advance(self, key):
        """Sends the request or reads the response, which fits into one segment."""
        connection, (prefix, _) = key.fileobj, key.data
        with contextlib.suppress(OSError):
            if key.events == selectors.EVENT_WRITE:
                connection.send(b'GET / HTTP/1.0\r\n\r\n')
                self.selector.modify(connection, selectors.EVENT_READ, key.data)
                return
            head, _, body = connection.recv(4096).decode().partition('\r\n\r\n')
            if head.startswith('HTTP/1.1 200') and body:
                print(time.monotonic_ns() // 1000, prefix + body.strip(), flush=True)
        self.close(connection)

    def run(self, floating_ip, *node_addresses):
        while True:
            now = time.monotonic()
            for key in list(self.selector.get_map().values()):
                if key.data[1] < now:
                    self.close(key.fileobj)
            self.connect(floating_ip, '')
            for address in node_addresses:
                self.connect(address, '=')
            while (left := now + PERIOD_S - time.monotonic()) > 0:
                for key, _ in self.selector.select(left):
                    self.advance(key)


if __name__ == '__main__':
    Client().run(*sys.argv[1:])
