# SPDX-License-Identifier: GPL-3.0-or-later
"""The world outside a cluster of isolated services: clients that ask every address, and a database.

An isolated service may keep running after a takeover, so its local ledger cannot show a violation.
What counts is which instance the outside hears, and when. tests/e2e/writer.c is the other end.
"""
import collections
import contextlib
import re
import selectors
import socket
import struct
import threading
import time
import typing

from ledger import enter_netns

DATABASE_PORT = 7000
PERIOD = 0.02  # seconds between two requests to each address
RECONNECT = 0.1  # seconds of silence after which a client opens another connection
SO_TIMESTAMPNS = 35
RECORD = re.compile(rb'<(\w+) (\w+) (\d+) (\d+)>')


class Arrival(typing.NamedTuple):
    """A record that has reached the outside. Times are microseconds of CLOCK_MONOTONIC."""

    time: int
    channel: str
    instance: tuple  # (service, node, start time), as in the ledger
    written: int


def service_port(service):
    return DATABASE_PORT + ord(service[0])


def channels(addresses):
    """Returns the channels on which a service that has these addresses must be heard."""
    return {f'{protocol} {end}' for protocol in ('TCP', 'UDP') for end in ('database', *addresses)}


class Outside(threading.Thread):
    """Appends to `arrivals` whatever the database or a client receives."""

    def __init__(self, namespace, addresses, services):
        super().__init__(daemon=True)
        self.namespace, self.addresses = namespace, addresses
        self.ports = list(map(service_port, services))
        self.arrivals = collections.deque()
        self.ended = threading.Event()
        self.selector = selectors.DefaultSelector()
        self.attempts = {}  # (address, port) -> a connection that has not delivered anything yet
        self.active = collections.defaultdict(float)  # (address, port) -> last attempt or data

    def watch(self, sock, channel, target=None):
        sock.setblocking(False)
        # The kernel's timestamps stay exact when this thread is not scheduled.
        sock.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        # A silent connection stays open for late data, until its node has forgotten it.
        if sock.type == socket.SOCK_STREAM:
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 30)
        self.selector.register(sock, selectors.EVENT_READ, (channel, target))
        return sock

    def open(self, address, kind, channel, target=None):
        family = socket.AF_INET6 if ':' in address else socket.AF_INET
        return self.watch(socket.socket(family, kind), channel, target)

    def drop(self, sock):
        if sock and sock.fileno() >= 0:
            self.selector.unregister(sock)
            sock.close()

    def ask(self, datagram_socket, target):
        with contextlib.suppress(OSError):
            datagram_socket.sendto(b'?', target)
        if time.monotonic() > self.active[target] + RECONNECT:
            self.drop(self.attempts.get(target))
            sock = self.open(target[0], socket.SOCK_STREAM, f'TCP {target[0]}', target)
            sock.connect_ex(target)
            self.attempts[target], self.active[target] = sock, time.monotonic()

    def receive(self, sock, channel, target):
        try:
            data, ancillary, _, _ = sock.recvmsg(65536, 64)
        except BlockingIOError:
            raise
        except OSError:
            data = b''
        if not data and sock.type == socket.SOCK_STREAM:
            self.drop(sock)
        if not (records := RECORD.findall(data)):
            return
        self.active[target] = time.monotonic()
        if self.attempts.get(target) is sock:
            del self.attempts[target]
        seconds, nanoseconds = struct.unpack('ll', ancillary[0][2])
        # The timestamp is wall-clock time. A delay between these two calls makes it only earlier.
        arrived = (seconds * 10**9 + nanoseconds + time.monotonic_ns() - time.time_ns()) // 1000
        service, node, started, written = records[0]
        instance = service.decode(), node.decode(), int(started)
        self.arrivals.append(Arrival(arrived, channel, instance, int(written)))

    def run(self):
        enter_netns(self.namespace)
        listener = self.watch(socket.create_server(('', DATABASE_PORT)), None)
        self.open('', socket.SOCK_DGRAM, 'UDP database').bind(('', DATABASE_PORT))
        clients = {a: self.open(a, socket.SOCK_DGRAM, f'UDP {a}') for a in self.addresses}
        while not self.ended.wait(PERIOD):
            for key, _ in self.selector.select(0):
                with contextlib.suppress(BlockingIOError):  # Each loop empties its socket.
                    while key.fileobj is listener:
                        self.watch(listener.accept()[0], 'TCP database')
                    while key.fileobj.type == socket.SOCK_DGRAM:
                        self.receive(key.fileobj, *key.data)
                    self.receive(key.fileobj, *key.data)
            for address, sock in clients.items():
                for port in self.ports:
                    self.ask(sock, (address, port))
        for key in list(self.selector.get_map().values()):
            self.drop(key.fileobj)
        self.selector.close()

    def take_arrivals(self):
        assert self.is_alive(), 'the clients and the database have failed'
        return [self.arrivals.popleft() for _ in range(len(self.arrivals))]

    def close(self):
        self.ended.set()
        self.join()
