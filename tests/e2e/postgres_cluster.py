# SPDX-License-Identifier: GPL-3.0-or-later
"""A test cluster with real PostgreSQL servers in Debian's layout.

POSTGRES_VERSION=17 selects the binaries in /usr/lib/postgresql/17.
"""
import concurrent.futures
import contextlib
import glob
import os
import re
import shutil
import signal
import time

import data_disk
import ledger
from lib import BIN, VIP, Cluster, Skipped, check, require_dependency, sh

POSTGRES_DIRECTORIES = {
    'lib': '/var/lib/postgresql',
    'etc': '/etc/postgresql',
    'sockets': '/run/postgresql',
    'log': '/var/log/postgresql',
}
SMALL_SERVER_SETTINGS = {
    'shared_buffers': '16MB',
    'max_wal_size': '16MB',
    'min_wal_size': '2MB',
    'wal_keep_size': '16MB',
    'dynamic_shared_memory_type': 'mmap',
}


def postgres_version():
    """Returns the major version under test: POSTGRES_VERSION, or else the newest installed one."""
    installed = glob.glob('/usr/lib/postgresql/*/bin/postgres')
    return int(os.environ.get('POSTGRES_VERSION') or max(int(p.split('/')[4]) for p in installed))


class Databases(Cluster):
    """n1 and n2 have PostgreSQL installed, each on its own small file system. n3 only votes."""

    PAIR = ('n1', 'n2')

    def __init__(self, **kw):
        require_dependency('databases')
        if not shutil.which('pg_createcluster'):
            raise Skipped('this system does not set PostgreSQL up as Debian does')
        super().__init__(
            **{
                'nodes': 3,
                'witnesses': ['n3'],
                'groups': '( )',
                'extra': 'takeover = "lease";',
                **kw,
            }
        )
        self.version = postgres_version()
        self.ledger = ledger.Ledger()
        self.disks = []
        self.has_bpffs = True
        os.chmod(self.dir, 0o711)

    def own_mounts(self, node):
        binds = ''.join(
            f'mount --bind {self.dir}/{node}/{name} {place}; '
            for name, place in POSTGRES_DIRECTORIES.items()
        )
        return (
            f'mkdir -p /run/postgresql; {binds} set -- unshare --ipc "$@";'
            if node in self.PAIR
            else ''
        )

    def on(self, node, *args, check=True):
        """Runs a command as an administrator who is logged in to the node."""
        return self.run_in(
            node, 'sh', '-c', f'{self.own_mounts(node)} cd /; exec "$@"', 'sh', *args, check=check
        )

    def data(self, node):
        return f'{self.dir}/{node}/lib/{self.version}/main'

    def make_disk(self, path):
        sh('mount', '-t', 'tmpfs', '-o', 'size=300M', 'postgres', path)
        self.disks.append(path)

    def install(self, node, settings=SMALL_SERVER_SETTINGS):
        for name in POSTGRES_DIRECTORIES:
            os.makedirs(f'{self.dir}/{node}/{name}')
            if name == 'lib':
                self.make_disk(f'{self.dir}/{node}/lib')
            shutil.chown(f'{self.dir}/{node}/{name}', 'postgres', 'postgres')
            os.chmod(f'{self.dir}/{node}/{name}', 0o755)
        options = [word for key, value in settings.items() for word in ('-o', f'{key}={value}')]
        self.on(
            node,
            'pg_createcluster',
            '--locale',
            'C',
            '-p',
            '5432',
            *options,
            str(self.version),
            'main',
            '--',
            '--no-sync',
            *(['--wal-segsize=1'] if settings else []),
        )
        self.add_line(
            node,
            'postgresql.conf',
            f"ledger.node = '{node}'" + ('\nssl = off' if node == 'n2' else ''),
        )
        sh(
            'sed',
            '-i',
            '/^host.*127.0.0.1/d',
            f'{self.dir}/{node}/etc/{self.version}/main/pg_hba.conf',
        )
        self.add_line(node, 'pg_hba.conf', 'host postgres postgres 0.0.0.0/0 trust')

    def add_line(self, node, name, line):
        with open(f'{self.dir}/{node}/etc/{self.version}/main/{name}', 'a', encoding='ascii') as f:
            f.write(line + '\n')

    def start_unmanaged(self, node):
        """Starts PostgreSQL outside the cluster, as the Debian package does."""
        self.on(
            node, 'pg_ctlcluster', '--skip-systemctl-redirect', str(self.version), 'main', 'start'
        )

    def holdfast(self, node, *args, check=True):
        return self.on(node, f'{BIN}/holdfast', '--socket', self.socket(node), *args, check=check)

    def set_up(self):
        for node in self.PAIR:
            os.makedirs(f'{self.dir}/{node}')
        self.up(start=False)
        for node in self.PAIR:
            self.install(node)
        for node in self.names:
            self.start(node)
        for node in self.daemons:
            self.wait_members(node, self.names)
        self.wait_forwarding()  # `postgres create` runs steps on the other nodes.
        return self

    def create(self, *more):
        output = self.holdfast(
            'n1', 'postgres', 'create', '--address', f'{VIP}/24', '--yes', *more
        ).stdout
        self.ask(ledger.Ledger.TABLE)
        return output

    def write(self):
        """Starts one writer that connects to the floating IP. Also starts a writer for each node,
        which would detect a second primary."""
        self.ledger.add_writer('client', self.ns('c'), VIP)
        for node in self.PAIR:
            self.ledger.add_writer(node, self.ns(node), '127.0.0.1', timeout=2, pause=0.1)
        self.wait_written()

    def change(self, old, new, *more):
        """Applies a text replacement to the current configuration, and returns the previous
        text."""
        with open(f'{self.dir}/n1/conf', encoding='utf-8') as f:
            text = f.read()
        with open(f'{self.dir}/next.conf', 'w', encoding='utf-8') as f:
            f.write(text.replace(old, new))
        self.cli('n1', 'config', 'apply', f'{self.dir}/next.conf', '--yes', *more)
        return text

    def ask(self, text, node=None):
        def answered():
            try:
                return [
                    ledger.run_query(
                        self.ns(node or 'c'), '127.0.0.1' if node else VIP, text, timeout=5
                    )
                ]
            except OSError as error:
                if isinstance(error, ledger.ServerError) and not re.search(
                    'database system is|connection', str(error)
                ):
                    raise
                return None

        return self.wait(f'an answer to {text}', answered)[0]

    def open_session(self, address):
        def connect():
            ledger.enter_netns(self.ns('c'))
            return ledger.Session(address, 60)

        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            return contextlib.closing(thread.submit(connect).result())

    def database(self, node):
        return next(iter((self.status(node) or {}).get('databases', [])), None) or {
            'status': None,
            'replicas': [],
            'message': None,
        }

    def wait_pair(self, asked=None):
        """Waits until all nodes report an in-sync standby, and returns the primary."""

        def whole():
            states = {
                (d['status'], d.get('current')) for d in map(self.database, asked or self.daemons)
            }
            return len(states) == 1 and states.copy().pop()[0] == 'Normal' and states.pop()[1]

        return self.wait('a primary with its standby', whole)

    def wait_written(self, by=PAIR, since=None):
        since = since or time.monotonic()
        return self.wait(
            f'{by} to acknowledge a row',
            lambda: [r[2] for r in self.ledger.since(since, 'client') if r[2] in by],
        )[0]

    def wait_status_reason(self, node, words):
        return self.wait(
            f'{node} to say "{words}"',
            lambda: [
                r
                for r in (self.status(node) or {'verdict': {'reasons': []}})['verdict']['reasons']
                if words in r
            ],
        )[0]

    def settle(self):
        """Waits until a write confirms that there is a stable primary with an in-sync standby.
        Returns the primary.
        """
        while True:
            self.wait_written()
            primary = self.wait_pair()
            if self.wait_written() == primary and self.wait_pair() == primary:
                return primary

    def check_rows(self, what):
        lost = self.ledger.lost(self.ask)
        check(not lost, f'{what}: {len(lost)} acknowledged rows are lost: {lost[:5]}')

    def other(self, node):
        return self.PAIR[node == self.PAIR[0]]

    def find_processes(self, node, name):
        found = []
        for pid in sh('ip', 'netns', 'pids', self.ns(node)).stdout.split():
            with contextlib.suppress(OSError), open(f'/proc/{pid}/comm', encoding='ascii') as f:
                if f.read().startswith(name):
                    found.append(int(pid))
        return found

    def send(self, node, name, number):
        for pid in self.find_processes(node, name):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def postmaster(self, node):
        with open(f'{self.data(node)}/postmaster.pid', encoding='ascii') as f:
            return int(f.readline())

    def power_off(self, node):
        self.cut(node)
        # Stop all processes first, so that none can react to the death of another.
        self.send(node, '', signal.SIGSTOP)
        while self.find_processes(node, ''):
            self.send(node, '', signal.SIGKILL)
        self.agents[node].wait()
        self.responders[node].wait()

    def kept(self, node):
        return glob.glob(f'{self.data(node)}.kept-*')

    def log(self, node):
        with open(f'{self.dir}/{node}.log', encoding='utf-8', errors='replace') as f:
            return f.read()

    def close(self):
        self.ledger.close()
        self.kill_all_processes()
        for path in self.disks:
            data_disk.unmount(path)
        super().close()


@contextlib.contextmanager
def pair(**kw):
    with Databases(**kw) as c:
        c.set_up()
        c.create()
        c.write()
        yield c
