# SPDX-License-Identifier: GPL-3.0-or-later
"""Common code of the VM tests: runs commands in the lab's VMs, and provides clients for the
services that fail over.
"""
import concurrent.futures
import contextlib
import ctypes
import glob
import importlib.machinery
import importlib.util
import itertools
import json
import os
import re
import socket
import struct
import subprocess
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.realpath(__file__))
BUILD = os.path.join(HERE, '../..', os.environ.get('BUILD', 'build'))
NODES = tuple(range(1, 1 + int(os.environ.get('MACHINES', '2'))))  # the VMs that are cluster nodes
WAIT_TIMEOUT = 400  # general timeout in seconds; a busy host can stall for minutes
JOIN = re.compile(r'holdfast join (\S+)\s+When prompted, enter this code: (\S+)')


def load_lab():
    loader = importlib.machinery.SourceFileLoader('lab', HERE + '/lab')
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader('lab', loader))
    loader.exec_module(module)
    return module


lab = load_lab()


class Failure(Exception):
    pass


def guest(i, command, limit=WAIT_TIMEOUT, check=True):
    code, out, err = lab.run(i, command, limit)
    if check and code:
        raise Failure(
            f'vm{i}: {command}: exit {code}: {(err or out).decode(errors="replace").strip()[-500:]}'
        )
    return out.decode(errors='replace')


def map_nodes(function):
    """Calls `function` for all nodes concurrently and returns the results."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(function, NODES))


def on_both(command):
    return map_nodes(lambda i: guest(i, command))


def wait(what, condition, interval=0.5, timeout=WAIT_TIMEOUT):
    end = time.monotonic() + timeout
    while time.monotonic() < end:
        value = condition()
        if value:
            return value
        time.sleep(interval)
    raise Failure(f'waited {timeout} s for {what}')


# ---- Holdfast ----


def status(i):
    """Returns the status that the daemon on VM i reports, or None if it does not respond."""
    try:
        return json.loads(guest(i, 'holdfast status --json', 30, check=False))
    except (ValueError, lab.Fail):
        return None


def healthy():
    """Returns the status of the first node if all nodes report a healthy cluster, otherwise a false
    value.

    The other nodes are queried only once the first is healthy, because each query costs an emulated
    machine almost a second of CPU time, which would slow down its start.
    """

    def good(seen):
        return seen and seen.get('verdict', {}).get('level') == 'healthy'

    first = status(NODES[0])
    return good(first) and all(map(good, map_nodes(status))) and first


def is_cluster_online():
    """Returns whether all nodes are members of the cluster and all groups are online."""
    seen = map_nodes(status)
    return all(
        s
        and s.get('view')
        and len(s['view']['members']) == len(NODES)
        and all(g['status'] == 'Online' for g in s['groups'])
        for s in seen
    )


def start_cluster(text):
    """Starts a cluster with the configuration `text`, after stopping any cluster that runs on the
    VMs.
    """
    guest(1, 'holdfast cluster stop --yes --wait', check=False)
    on_both(
        f"systemctl stop holdfast; umask 077; cat >/etc/holdfast/holdfast.conf <<'EOF'\n{text}\n"
        "EOF\nsync; systemctl start holdfast"
    )


def dump_diagnostics():
    """Prints logs and status of all nodes. The most useful output comes last."""
    for command in (
        'dmesg | tail -n 20',
        'journalctl -b -u holdfast -n 20 --no-pager',
        'holdfast status --long',
        'holdfast volume list; drbdsetup status --verbose',
        'holdfast events -n 60',
    ):
        for i in NODES:
            try:
                print(f'--- vm{i}: {command}\n{guest(i, command, 30, check=False)}')
            except lab.Fail as error:
                print(f'--- vm{i}: {error}')


def packages(name='holdfast', release=lab.THIS_RELEASE):
    """Returns the packages that `make deb` or `make packages` built for a Debian release, newest
    first.
    """
    found = glob.glob(f'{BUILD}/{name}_*~deb{release}_*.deb') + glob.glob(
        f'{BUILD}/packages/*/{name}_*~deb{release}_*.deb'
    )
    return sorted(found, key=os.path.getmtime, reverse=True)


def package(name='holdfast', release=lab.THIS_RELEASE):
    return packages(name, release)[0]


def install_package(i):
    lab.put(i, package(release=lab.options(i)['release']), '/root/holdfast.deb')
    guest(i, 'dpkg -i /root/holdfast.deb')


def install_ledger(nodes=NODES):
    """Installs the `ledger` service on `nodes`."""
    with tempfile.TemporaryDirectory() as directory:
        ledger = f'{directory}/ledger'
        options = ('-std=gnu2x', '-O2', '-D_GNU_SOURCE', '-static')
        subprocess.run(['gcc', *options, '-o', ledger, f'{HERE}/ledger.c'], check=True)
        for i in nodes:
            lab.put(i, ledger, '/usr/local/sbin/ledger')


def install(nodes=NODES):
    """Installs the package, a shared key and the `ledger` service on `nodes`, without starting
    anything.
    """
    install_ledger(nodes)
    with (
        tempfile.TemporaryDirectory() as directory,
        concurrent.futures.ThreadPoolExecutor() as pool,
    ):
        key = f'{directory}/key'
        subprocess.run(
            [f'{BUILD}/bin/holdfast', 'keygen', key], check=True, stdout=subprocess.DEVNULL
        )

        def one(i):
            install_package(i)
            lab.put(i, key, '/etc/holdfast/key')

        list(pool.map(one, nodes))


# ---- clients ----


class Client(threading.Thread):
    """Sends consecutive numbers to a `ledger` service, repeating each until it is acknowledged."""

    PAUSE = 0  # seconds to wait after a failure
    INTERVAL = 0.05  # seconds between requests

    def __init__(self, address):
        super().__init__(daemon=True)
        self.address = address
        self.link = None
        self.stopped = False
        # Start above all numbers that earlier clients have sent.
        self.first = time.time_ns() // 10**6
        self.acknowledged = []  # (time, node) for each number, starting with `first`
        self.start()

    def run(self):
        # setns() affects only this thread
        with open(f'/run/netns/{lab.NS}', encoding='ascii') as space:
            if ctypes.CDLL(None, use_errno=True).setns(space.fileno(), 0x40000000) < 0:
                raise OSError(ctypes.get_errno(), 'setns')
        while not self.stopped:
            try:
                self.link = self.link or self.connect()
                node = self.ask(self.first + len(self.acknowledged))
            except OSError:  # the service is not reachable at the moment
                self.disconnect()
                node = None
                time.sleep(self.PAUSE)
            if node:
                self.acknowledged.append((time.monotonic(), node))
            time.sleep(self.INTERVAL)
        self.disconnect()

    def stop(self):
        self.stopped = True
        self.join()

    def connect(self):
        service = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        service.settimeout(0.5)
        service.connect((self.address, 7000))
        return service

    def disconnect(self):
        with contextlib.suppress(OSError):  # closing fails if unsent data remains
            if self.link:
                self.link.close()
        self.link = None

    def ask(self, number):
        """Sends a number. Returns the name of the node that acknowledged it, or None."""
        self.link.send(b'%d' % number)
        try:
            answered, node = self.link.recv(64).split()
        except TimeoutError:  # keep the socket, because the reply may still arrive
            return None
        return node.decode() if int(answered) == number else None

    def numbers(self):
        return range(self.first, self.first + len(self.acknowledged))

    def served_since(self, since):
        """Returns the sequence of nodes that have replied since the time `since`, without
        consecutive duplicates.
        """
        return [
            node
            for node, _ in itertools.groupby(
                node for when, node in self.acknowledged if when > since
            )
        ]

    def silence(self, since):
        times = [since] + [when for when, _ in self.acknowledged if when > since]
        return max((b - a for a, b in zip(times, times[1:])), default=0)


class Database(Client):
    """A client for PostgreSQL. Each number is a row, and counts as acknowledged once it is
    committed.
    """

    # Seconds between connection attempts. PostgreSQL forks for each attempt, even during recovery.
    PAUSE = 1

    def connect(self):
        with socket.create_connection((self.address, 5432), timeout=5) as service:
            link = service.makefile('rwb')
        startup = b'\0\3\0\0user\0postgres\0\0'
        link.write(struct.pack('!i', len(startup) + 4) + startup)
        self.answer(link)
        return link

    def ask(self, number):
        query = (
            b"INSERT INTO ledger VALUES (%d) ON CONFLICT DO NOTHING; SELECT "
            b"current_setting('cluster_name')\0" % number
        )
        self.link.write(b'Q' + struct.pack('!i', len(query) + 4) + query)
        return self.answer(self.link)

    @staticmethod
    def answer(link):
        """Reads messages until ReadyForQuery, and returns the single column of the last row."""
        row = None
        link.flush()
        while True:
            head = link.read(5)
            if len(head) < 5:
                raise ConnectionError('it has ended')
            kind, size = struct.unpack('!ci', head)
            text = link.read(size - 4)
            if kind == b'E':
                raise ConnectionError(text)
            if kind == b'D':
                row = text[6:].decode()
            if kind == b'Z':
                return row
