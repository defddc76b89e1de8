# SPDX-License-Identifier: GPL-3.0-or-later
"""The services, the disturbances and the measurement of the benchmark `disturbances`."""
import collections
import math
import random
import socket
import struct
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from ledger import enter_netns
from lib import TOP, Watch, check
from machines import StockMachines
from trio import ADDRESS, HOSTS, WITNESS, Trio

RECOVERY_MAX_S = 300
HTTP = b'GET / HTTP/1.0\r\n\r\n'
DNS = bytes.fromhex('001b 0001 0000 0001 0000 0000 0000') + b'\x09localhost\0\0\1\0\1'
SLOW_UNIT = r"""systemctl disable --now nginx
printf '%s\n' [Service] 'ExecStartPre=sleep 10' 'ExecStopPost=sleep 10' \
    'ExecStart=nginx -g "daemon off;"' >/etc/systemd/system/slow.service; systemctl daemon-reload"""
HAPROXY = r"""printf '%s\n' 'frontend web' ' bind :80' ' http-request return status 200' \
    >>/etc/haproxy/haproxy.cfg"""
MARIADB = "sed -i 's/^bind-address.*/skip-name-resolve/' /etc/mysql/mariadb.conf.d/50-server.cnf"
MARIADB_TABLE = """mariadb -e 'CREATE DATABASE bench; CREATE TABLE bench.t (n INT);
CREATE USER bench; GRANT ALL ON bench.* TO bench'"""
# HandshakeResponse41 for a user without a password, which does not depend on the server's greeting.
MARIADB_LOGIN = struct.pack('<IIB23x', 0x8201, 1 << 24, 33) + b'bench\0\0'
REDIS = r"printf '%s\n' 'bind *' 'requirepass CHANGE-ME' >>/etc/redis/redis.conf"
POSTGRESQL = """cd /etc/postgresql/*/main
echo "listen_addresses = '*'" >>postgresql.conf
echo 'host postgres postgres 10.0.0.254/32 trust' >>pg_hba.conf
runuser -u postgres -- psql -c 'CREATE TABLE bench (n int)'"""


def mariadb_packet(sequence, body):
    return struct.pack('<I', sequence << 24 | len(body)) + body


def postgres_message(kind, body):
    return kind + struct.pack('!I', len(body) + 4) + body


# A client sends `login` when it connects. A request has succeeded if the reply contains `answer`,
# so that a database counts as available only while it commits writes.
Service = collections.namedtuple(
    'Service', 'package setup process port request login answer', defaults=(b'', b'')
)
SERVICES = {
    'nginx': Service('nginx', '', 'nginx', 80, HTTP),
    'slow': Service('nginx', SLOW_UNIT, 'nginx', 80, HTTP),
    'named': Service('bind9', '', 'named', 53, DNS),
    'haproxy': Service('haproxy', HAPROXY, 'haproxy', 80, HTTP),
    'mariadb': Service(
        'mariadb-server',
        f'{MARIADB}\n{MARIADB_TABLE}',
        'mariadbd',
        3306,
        login=mariadb_packet(1, MARIADB_LOGIN),
        request=mariadb_packet(0, b'\3INSERT INTO bench.t VALUES (1)')
        + mariadb_packet(0, b'\3SELECT CONCAT("inserted:", ROW_COUNT())')
        + mariadb_packet(0, b'\1'),  # Without COM_QUIT, the server logs every connection.
        answer=b'inserted:1',
    ),
    'redis-server': Service(
        'redis-server',
        REDIS,
        'redis-server',
        6379,
        login=b'AUTH CHANGE-ME\r\n',
        request=b'INCR bench\r\n',
        answer=b'\r\n:',
    ),
    'postgresql': Service(
        'postgresql',
        POSTGRESQL,
        'postgres',
        5432,
        login=postgres_message(b'', struct.pack('!I', 3 << 16) + b'user\0postgres\0\0'),
        request=postgres_message(b'Q', b'INSERT INTO bench VALUES (1)\0'),
        answer=b'INSERT 0 1',
    ),
}


class Measurement:
    """Disturbs the service `unit` and measures it, in containers or in virtual machines."""

    never_recovers = ()
    unit = None
    service_address = ADDRESS
    period_s, timeout_s = 0.05, 0.5  # of the client's requests
    gap_min_us = 200000  # Shorter gaps between answers are no outage.

    def open_connection(self):
        service = SERVICES[self.unit]
        with ThreadPoolExecutor(1, '', enter_netns, [self.client_netns]) as client:
            address = self.service_address, service.port
            connection = client.submit(socket.create_connection, address, 5)
        connection.result().sendall(service.login)
        return connection.result()

    def is_answered(self, connection):
        service, reply = SERVICES[self.unit], b''
        try:
            connection.sendall(service.request)
            while data := connection.recv(4096):
                reply += data
                if service.answer in reply:
                    return True
        except OSError:
            pass
        return False

    def wait_settled(self):
        """Waits until the cluster is idle and the client has had answers for three seconds."""
        began = Watch.now()

        def is_steady():
            now = Watch.now()
            return now - began > 3000000 and self.watch.outage_ms(now - 3000000, now) < 1000

        for _ in range(2):  # A recovery may begin while the service still answers.
            self.wait('steady answers', is_steady, RECOVERY_MAX_S)
            self.wait('an idle cluster', self.is_idle, RECOVERY_MAX_S)

    def measure(self, name, *arguments):
        owner, process = self.find_server()
        earlier_events = self.count_power_events()
        with self.open_connection() as connection:
            time.sleep(random.random())  # The disturbance hits a random phase of all timers.
            since = Watch.now()
            getattr(self, name)(owner, *arguments)
            self.wait_settled()
            times = [since, *(at for at, _ in self.watch.replies(since))]
            answered = self.is_answered(connection)
        gaps = [b - a for a, b in zip(times, times[1:])]
        new_owner, new_process = self.find_server()
        same_process = (new_owner, new_process) == (owner, process)
        events = self.count_power_events() - earlier_events
        roles = {**dict.fromkeys(HOSTS, 'standby'), WITNESS: 'witness', owner: 'owner'}
        if name == 'power_cut':  # The benchmark itself has powered the owner off.
            del roles[owner]
        return {
            'outage_s': sum(gap for gap in gaps if gap > self.gap_min_us) / 1e6,
            'moved': new_owner != owner,
            'same_process': same_process,
            'connection_kept': answered,
            'reset': [role for node, role in roles.items() if events[node, 'crash']],
            'powered_off': [role for node, role in roles.items() if events[node, 'off']],
        }

    def measure_all(self, disturbances):
        """Yields the title of the disturbance and the result of each trial."""
        unit, service = self.unit, SERVICES[self.unit]
        client_program = sys.executable, f'{TOP}/tests/bench/tcp_client.py'
        request, answer = (service.login + service.request).hex(), service.answer.hex()
        arguments = self.service_address, service.port, request, answer
        command = ['ip', 'netns', 'exec', self.client_netns, *client_program]
        command += map(str, (*arguments, self.period_s, self.timeout_s))
        with tempfile.NamedTemporaryFile() as log, subprocess.Popen(command, stdout=log) as client:
            try:
                self.watch = Watch(log.name)
                self.wait_settled()
                for name, *seconds in disturbances:
                    if name not in self.never_recovers:
                        title = name.replace('_', ' ') + ''.join(f' of {s:g} s' for s in seconds)
                        yield f'{title}; {unit}', self.measure(name, *seconds)
            finally:
                client.terminate()


class Rig(Measurement, Trio, StockMachines):
    """A subclass defines configure(), add_service(), remove_service() and is_idle()."""

    hosts = HOSTS

    def __init__(self, holdfast=None):
        super().__init__(len(self.members), holdfast)
        self.client_netns = self.ns('c')

    # ---- Disturbances ----
    def outage(self, _, seconds):
        """The switch drops all frames, even of a node that reboots meanwhile. The nodes keep their
        carrier, and reach their BMCs and disks."""
        self.ip('sw', 'link set br0 down')
        time.sleep(seconds)
        self.ip('sw', 'link set br0 up')

    def pause(self, node, seconds):
        def freeze(state):
            for path in Path(self.cgroup).glob(f'{node}-*/cgroup.freeze'):
                path.write_text(state)

        self.block(node)
        freeze('1')
        time.sleep(seconds)
        with self.locked(node):
            if self.has_power(node):  # The node may have been fenced.
                self.block(node, False)
        freeze('0')

    def power_cut(self, node):
        delay, self.boot_delay = self.boot_delay, math.inf
        self.port(node, 0, False)
        self.die(node)
        since = Watch.now()
        self.wait('the failover', lambda: self.watch.replies(since), RECOVERY_MAX_S)
        self.boot_delay = delay
        self.boot(node)

    def upgrade(self, node):
        self.run(node, f'apt-get reinstall --yes {SERVICES[self.unit].package} >/root/apt.log 2>&1')

    def hang(self, node):
        self.run(node, f'systemctl kill --signal STOP {self.unit}')

    # ---- Observations ----
    def find_server(self):
        """Returns the node that has the address, and the PID and start time of its server."""
        owners = [node for node in self.hosts if self.run(node, f'ip address show to {ADDRESS}')]
        check(len(owners) == 1, f'the address is on these nodes: {owners}')
        oldest = f'$(pgrep --oldest --exact {SERVICES[self.unit].process})'
        return owners[0], self.run(owners[0], f'cut -d " " -f 1,22 /proc/{oldest}/stat')

    def count_power_events(self):
        """Counts the resets by a watchdog ('crash') and the power-offs ('off') of each node."""
        return collections.Counter(
            (node, action) for node in self.members for _, action in self.power_log(node)
        )

    def measure_service(self, unit, disturbances):
        self.unit, service = unit, SERVICES[unit]
        self.apt_install(service.package, self.hosts)
        self.run_parallel(self.hosts, f'{service.setup}\nsystemctl disable --now {unit}')
        self.add_service()
        return self.measure_all(disturbances)


class SingleServer(Rig):
    members = hosts = ('n1',)
    never_recovers = ('hang', 'power_cut')

    def configure(self):
        self.ip('n1', f'addr add {ADDRESS}/24 dev eth0')

    def add_service(self):
        self.run('n1', f'systemctl enable --now {self.unit}')

    def remove_service(self):
        self.run('n1', f'systemctl disable --now {self.unit}')

    def is_idle(self):
        return True
