# SPDX-License-Identifier: GPL-3.0-or-later
"""What all programs here share that try services: commands in the machines of the lab, and clients of what fails over there."""
import concurrent.futures
import contextlib
import ctypes
import glob
import importlib.machinery
import importlib.util
import itertools
import json
import os
import socket
import struct
import subprocess
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.realpath(__file__))
BUILD = os.path.join(HERE, '../..', os.environ.get('BUILD', 'build'))
NODES = tuple(range(1, 1 + int(os.environ.get('MACHINES', '2'))))  # of the cluster
WAIT_TIMEOUT = 400  # seconds, for whatever has to happen: a busy host may stand still for minutes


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
        raise Failure(f'vm{i}: {command}: exit {code}: {(err or out).decode(errors="replace").strip()[-500:]}')
    return out.decode(errors='replace')


def map_nodes(function):
    """What it returns for both nodes, at the same time."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return list(pool.map(function, NODES))


def on_both(command):
    return map_nodes(lambda i: guest(i, command))


def wait(what, condition):
    end = time.monotonic() + WAIT_TIMEOUT
    while time.monotonic() < end:
        value = condition()
        if value:
            return value
        time.sleep(0.5)
    raise Failure(f'waited {WAIT_TIMEOUT} s for {what}')


# ---- Holdfast ----

def status(i):
    """What the agent there says; None: it does not."""
    try:
        return json.loads(guest(i, 'holdfast status --json', 30, check=False))
    except (ValueError, lab.Fail):
        return None


def healthy():
    """What the first one says, if all say that all is well. The others are asked when it does: each question costs an emulated machine a good
    part of the second in which it should start."""
    def good(seen):
        return seen and seen.get('verdict', {}).get('level') == 'healthy'
    first = status(NODES[0])
    return good(first) and all(map(good, map_nodes(status))) and first


def is_cluster_online():
    """Both are in one cluster, and all groups are online."""
    seen = map_nodes(status)
    return all(s and s.get('view') and len(s['view']['members']) == len(NODES) and
               all(g['status'] == 'Online' for g in s['groups']) for s in seen)


def start_cluster(text):
    """On the same machines and disks, where another one may run."""
    guest(1, 'holdfast cluster stop --yes --wait', check=False)
    on_both(f"systemctl stop holdfast; umask 077; cat >/etc/holdfast/holdfast.conf <<'EOF'\n{text}\nEOF\nsync; systemctl start holdfast")


def dump_diagnostics():
    """For who looks for the cause. The end is read most."""
    for command in ('dmesg | tail -n 20', 'journalctl -b -u holdfast -n 20 --no-pager', 'holdfast status --long', 'holdfast volume list; drbdsetup status --verbose', 'holdfast events -n 60'):
        for i in NODES:
            try:
                print(f'--- vm{i}: {command}\n{guest(i, command, 30, check=False)}')
            except lab.Fail as error:
                print(f'--- vm{i}: {error}')


def packages(name='holdfast', release=lab.THIS_RELEASE):
    """For a release of Debian, by `make deb` or `make packages`; the newest one first."""
    found = glob.glob(f'{BUILD}/{name}_*~deb{release}_*.deb') + glob.glob(f'{BUILD}/packages/*/{name}_*~deb{release}_*.deb')
    return sorted(found, key=os.path.getmtime, reverse=True)


def package(name='holdfast', release=lab.THIS_RELEASE):
    return packages(name, release)[0]


def install_package(i):
    lab.put(i, package(release=lab.options(i)['release']), '/root/holdfast.deb')
    guest(i, 'dpkg -i /root/holdfast.deb')


def install(nodes=NODES):
    """The package, a key of theirs and the service that checks use, on these nodes; not started yet."""
    with tempfile.TemporaryDirectory() as directory, concurrent.futures.ThreadPoolExecutor() as pool:
        key = f'{directory}/key'
        subprocess.run([f'{BUILD}/bin/holdfast', 'keygen', key], check=True, stdout=subprocess.DEVNULL)
        ledger = f'{directory}/ledger'
        subprocess.run(['gcc', '-std=gnu17', '-O2', '-D_GNU_SOURCE', '-static', '-o', ledger, HERE + '/ledger.c'], check=True)

        def one(i):
            lab.put(i, ledger, '/usr/local/sbin/ledger')
            install_package(i)
            lab.put(i, key, '/etc/holdfast/key')
        list(pool.map(one, nodes))


# ---- the service ----

class Client(threading.Thread):
    """Sends numbers to a `ledger`, each until it is acknowledged."""
    PAUSE = 0  # seconds after a failure

    def __init__(self, address):
        super().__init__(daemon=True)
        self.address = address
        self.link = None
        self.stopped = False
        self.first = time.time_ns() // 10**6  # no number of an earlier client
        self.acknowledged = []  # (when, by whom) of the first number and those that follow
        self.start()

    def run(self):
        with open(f'/run/netns/{lab.NS}', encoding='ascii') as space:  # of this thread alone
            if ctypes.CDLL(None, use_errno=True).setns(space.fileno(), 0x40000000) < 0:
                raise OSError(ctypes.get_errno(), 'setns')
        while not self.stopped:
            try:
                self.link = self.link or self.connect()
                node = self.ask(self.first + len(self.acknowledged))
            except OSError:  # nobody there, or not yet
                self.disconnect()
                node = None
                time.sleep(self.PAUSE)
            if node:
                self.acknowledged.append((time.monotonic(), node))
            time.sleep(0.05)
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
        with contextlib.suppress(OSError):  # what is not sent yet
            if self.link:
                self.link.close()
        self.link = None

    def ask(self, number):
        """Who has acknowledged it."""
        self.link.send(b'%d' % number)
        try:
            answered, node = self.link.recv(64).split()
        except TimeoutError:  # the answer may still come
            return None
        return node.decode() if int(answered) == number else None

    def numbers(self):
        return range(self.first, self.first + len(self.acknowledged))

    def served_since(self, since):
        """Who has answered since then, one after the other."""
        return [node for node, _ in itertools.groupby(node for when, node in self.acknowledged if when > since)]

    def silence(self, since):
        times = [since] + [when for when, _ in self.acknowledged if when > since]
        return max((b - a for a, b in zip(times, times[1:])), default=0)


class Database(Client):
    """The same with PostgreSQL: each number is a row, and acknowledged when it is committed."""
    PAUSE = 1  # it makes a process for each who asks, also while it recovers

    def connect(self):
        with socket.create_connection((self.address, 5432), timeout=5) as service:
            link = service.makefile('rwb')
        startup = b'\0\3\0\0user\0postgres\0\0'
        link.write(struct.pack('!i', len(startup) + 4) + startup)
        self.answer(link)
        return link

    def ask(self, number):
        query = b"INSERT INTO ledger VALUES (%d) ON CONFLICT DO NOTHING; SELECT current_setting('cluster_name')\0" % number
        self.link.write(b'Q' + struct.pack('!i', len(query) + 4) + query)
        return self.answer(self.link)

    @staticmethod
    def answer(link):
        """The newest row, once all is done: it has one column."""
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
