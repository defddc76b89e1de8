# SPDX-License-Identifier: GPL-3.0-or-later
"""PostgreSQL clients that insert numbered rows and record which inserts were acknowledged.

Each server identifies itself through the setting ledger.node.
"""
import contextlib
import ctypes
import itertools
import socket
import struct
import threading
import time

CLONE_NEWNET = 0x40000000


class ServerError(OSError):
    """The server returned an error or closed the connection."""


def enter_netns(namespace):
    """Moves the calling thread, and no other, into a network namespace."""
    with open(f'/run/netns/{namespace}', 'rb') as f:
        if ctypes.CDLL(None, use_errno=True).setns(f.fileno(), CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), 'setns')


class Session:
    """A minimal client for simple queries with trust authentication.

    Unlike libpq, it guarantees that no wait exceeds its timeout.
    """

    def __init__(self, address, timeout, port=5432):
        self.sock = socket.create_connection(
            (address, port), min(timeout, 0.05) if timeout < 1 else timeout
        )
        try:
            self.sock.settimeout(timeout)
            self.stream = self.sock.makefile('rb')
            body = struct.pack('!I', 3 << 16) + b'user\0postgres\0database\0postgres\0\0'
            self.sock.sendall(struct.pack('!I', len(body) + 4) + body)
            self.rows()
        except OSError:
            self.close()
            raise

    def rows(self):
        rows, error = [], None
        while True:
            header = self.stream.read(5)
            if len(header) < 5:
                raise ServerError(error or 'the server has closed the connection')
            body = self.stream.read(struct.unpack('!I', header[1:])[0] - 4)
            if header[:1] == b'D':  # DataRow: keep the first column
                rows.append(body[6 : 6 + max(struct.unpack('!i', body[2:6])[0], 0)].decode())
            elif header[:1] == b'E':
                error = next(field[1:] for field in body.split(b'\0') if field[:1] == b'M').decode()
            elif header[:1] == b'Z':
                if error:
                    raise ServerError(error)
                return rows

    def ask(self, text):
        self.sock.sendall(b'Q' + struct.pack('!I', len(text) + 5) + text.encode() + b'\0')
        return self.rows()

    def close(self):
        with contextlib.suppress(AttributeError):
            self.stream.close()
        self.sock.close()


def run_query(namespace, address, text, timeout=60):
    """Runs a query from the given namespace and returns the first column of the result."""
    result = []

    def work():
        try:
            enter_netns(namespace)
            with contextlib.closing(Session(address, timeout)) as session:
                result.append(session.ask(text))
        except OSError as error:
            result.append(error)

    thread = threading.Thread(target=work)
    thread.start()
    thread.join()
    if isinstance(result[0], OSError):
        raise result[0]
    return result[0]


class Ledger:
    TABLE = 'CREATE TABLE ledger (n bigint PRIMARY KEY)'

    def __init__(self, session=Session):
        self.session = session
        self.numbers = itertools.count(1)
        self.acknowledged = []  # (row number, time, server, writer name)
        self.ended = threading.Event()
        self.threads = []

    def add_writer(self, name, namespace, address, timeout=0.2, pause=0.01):
        """Starts a writer thread. If an insert gets no reply for `timeout` seconds, the writer
        reconnects and does not retry that row. The row may or may not have been committed.
        """
        self.threads.append(
            threading.Thread(
                target=self.write, args=(name, namespace, address, timeout, pause), daemon=True
            )
        )
        self.threads[-1].start()

    def write(self, name, namespace, address, timeout, pause):
        while not self.ended.wait(pause):
            with contextlib.suppress(OSError):
                # Enter the namespace on every attempt, because a rebooted node has a new one.
                enter_netns(namespace)
                with contextlib.closing(self.session(address, timeout)) as session:
                    while not self.ended.wait(pause):
                        n = next(self.numbers)
                        server = session.ask(
                            f"INSERT INTO ledger VALUES ({n}) RETURNING "
                            "current_setting('ledger.node')"
                        )[0]
                        self.acknowledged.append((n, time.monotonic(), server, name))

    def since(self, when, name):
        return [row for row in self.acknowledged if row[1] >= when and row[3] == name]

    def longest_wait_ms(self, when, name):
        times = [when] + [row[1] for row in self.since(when, name)]
        return max(b - a for a, b in zip(times, times[1:])) * 1000

    def lost(self, read):
        """Returns the acknowledged rows that are missing. `read` runs a query on the database."""
        acked_rows = {row[0] for row in list(self.acknowledged)}
        return sorted(acked_rows - set(map(int, read('SELECT n FROM ledger'))))

    def close(self):
        self.ended.set()
        for thread in self.threads:
            thread.join()
