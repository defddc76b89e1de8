# SPDX-License-Identifier: GPL-3.0-or-later
"""The README's cluster with MariaDB on a replicated volume (docs/volumes.md), and its clients.

vm1 and vm2 have the replicas, and vm3 is a witness. They share one network, and have neither
watchdogs nor fencing. All timers are those that `setup` and `service add` choose.
"""
import contextlib
import functools
import os
import pathlib
import random
import re
import select
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from vm_service import HERE, JOIN, Client, guest, lab, status, wait

PACKAGES = 'mariadb-server samba smbclient rsync attr acl xfsprogs thin-provisioning-tools'
ALL, HOSTS = (1, 2, 3), (1, 2)
WITNESS = 3
DATABASE = '10.77.0.201'
DISK = '/dev/disk/by-id/virtio-data'
GUIDE = pathlib.Path(HERE, '../../docs/volumes.md').read_text(encoding='utf-8')
ADD_DATABASE = re.search('(holdfast service add mariadb .*) --empty-disk', GUIDE)[1]
# The MyISAM table shows what a takeover loses.
ADD_DATABASE = ADD_DATABASE.replace('10.0.0.100', DATABASE) + ' --yes --accept-data-loss'
# The lab has no DNS server. The host cache would also block a client after many aborted connects.
PREPARE = """set -e
sed -i 's/^bind-address.*/bind-address = *\\nskip-name-resolve/' \
    /etc/mysql/mariadb.conf.d/50-server.cnf
systemctl restart mariadb
mariadb -e "CREATE DATABASE shop; CREATE USER shop IDENTIFIED BY 'shop';
GRANT ALL ON shop.* TO shop; CREATE TABLE shop.synced (n BIGINT PRIMARY KEY) ENGINE=InnoDB;
CREATE TABLE shop.unsynced (n BIGINT NOT NULL) ENGINE=MyISAM"
"""
TABLES = 'synced', 'unsynced'


def in_parallel(function, machines):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(function, machines))


def prepare(i):
    """Starts MariaDB, unless the machine is the witness."""
    unused = 'smbd nmbd mariadb' if i == WITNESS else 'smbd nmbd'
    # `setup` would use every network that it finds.
    guest(i, f'systemctl disable --now {unused}; ip addr flush eth1; ip addr flush eth2')
    if i != WITNESS:
        guest(i, PREPARE)


def boot(machines):
    build = f'{HERE}/build-image', '--if-needed'
    subprocess.run(build, env={**os.environ, 'MORE': PACKAGES}, check=True)
    lab.up(len(machines), 'san=0', 'data=1G', 'mem=512')
    in_parallel(prepare, machines)


def install(i, package):
    lab.put(i, package, '/root/holdfast.deb')
    guest(i, 'dpkg -i /root/holdfast.deb')


def invite(command, *joiners):
    """Runs `command` on vm1, while the machines in `joiners` join with the codes that it prints."""

    def join(count, i):
        def find_invitations():
            return JOIN.findall(guest(1, 'cat /root/said', check=False))[count:]

        address, code = wait('a join code', find_invitations)[0]
        guest(i, f'echo {code} | holdfast join {address} --yes' + ' --witness' * (i == WITNESS))

    guest(1, 'rm -f /root/said')
    steps = [functools.partial(join, count, i) for count, i in enumerate(joiners)]
    steps.append(lambda: guest(1, f'set -o pipefail; {command} | tee /root/said'))
    in_parallel(lambda step: step(), steps)


def create_cluster(package):
    in_parallel(lambda i: install(i, package), ALL)
    invite('holdfast setup --nodes 3 --cluster front --ip none --yes', 2, WITNESS)
    wait('the cluster', is_healthy)


def add_database():
    """Returns the output of `service add`."""
    output = guest(1, f'{ADD_DATABASE} --from vm1 --empty-disk {DISK} --size 300M 2>&1')
    in_parallel(lambda i: guest(i, 'sync'), ALL)
    return output


def is_healthy():
    """The status is healthy only if all nodes are members and both replicas are in sync."""
    return all((status(i) or {}).get('verdict', {}).get('level') == 'healthy' for i in HOSTS)


def find_instance(hosts=HOSTS):
    """Returns the machine that runs MariaDB and an ID of that process, without asking Holdfast."""
    command = 'pgrep -x mariadbd >/dev/null && systemctl show -P InvocationID mariadb'

    def find():
        answers = in_parallel(lambda i: guest(i, command, check=False).strip(), hosts)
        found = [(i, answer) for i, answer in zip(hosts, answers) if answer]
        return len(found) == 1 and found[0]

    return wait('exactly one MariaDB server', find)


@contextlib.contextmanager
def dropping(*matches):
    """The switch drops the frames that match any of these nftables expressions. The machines keep
    their carrier."""
    rules = ''.join(f'{match} drop; ' for match in matches)
    chains = ''.join(
        f'chain {hook} {{ type filter hook {hook} priority 0; {rules}}}\n'
        for hook in ('prerouting', 'postrouting')
    )
    table = f'table bridge fault{threading.get_native_id()}'
    subprocess.run(lab.ns('nft -f -'), input=f'{table} {{\n{chains}}}\n', text=True, check=True)
    try:
        yield
    finally:
        lab.sh(lab.ns(f'nft delete {table}'))


def ports_of(machine='*'):
    """Returns the expressions for all frames of one machine, or of all machines."""
    name = 'vm*' if machine == '*' else f'vm{machine}-*'
    return f'iifname "{name}"', f'oifname "{name}"'


def in_image():
    """Runs a program of the image on the host, which keeps the load off the slow machines."""
    return 'ip', 'netns', 'exec', lab.NS, 'chroot', f'{lab.CACHE}/root'


def run_client(*command, text=None):
    prefix = 'timeout', '8', *in_image()
    done = subprocess.run(
        [*prefix, *command], input=text, capture_output=True, text=True, check=False
    )
    return None if done.returncode else done.stdout


def query(text, host=DATABASE):
    options = '--no-defaults', '--connect-timeout=2', '-ushop', '-pshop', '-NB', 'shop'
    return run_client('mariadb', *options, '-h', host, '-e', text)


def repair_table():
    """MyISAM does not always recover from a crash by itself."""
    query('REPAIR TABLE unsynced')


class Connection(subprocess.Popen):
    def __init__(self, host):
        options = '--no-defaults', '--skip-reconnect', '--unbuffered', '-ushop', '-pshop', '-NB'
        super().__init__(
            [*in_image(), 'mariadb', *options, '-h', host, 'shop'],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            bufsize=0,
        )

    def close(self):
        with self:
            self.kill()


class Writer(Client):
    """Inserts each number into both tables. MyISAM acknowledges a row without syncing it.

    The client keeps its connection until that breaks, or a reply takes more than `timeout_s`.
    """

    PAUSE, INTERVAL = 0.5, 0.1

    def __init__(self, timeout_s, address=DATABASE, tables=TABLES):
        self.timeout_s, self.tables, self.connections = timeout_s, tables, 0
        self.offset = random.getrandbits(60)  # keeps the rows of different clients apart
        super().__init__(address)

    def connect(self):
        self.connections += 1
        return Connection(self.address)

    def ask(self, number):
        row = self.offset + number
        inserts = ''.join(f'INSERT IGNORE INTO {table} VALUES ({row});' for table in self.tables)
        self.link.stdin.write(f'{inserts} SELECT @@hostname;\n'.encode())
        has_answered = select.select([self.link.stdout], [], [], self.timeout_s)[0]
        node = has_answered and self.link.stdout.readline().decode().strip()
        if has_answered and not node and b'marked as crashed' in self.link.stderr.read():
            repair_table()
        if not node:
            raise ConnectionError('MariaDB has not answered')
        return node

    def rows(self):
        return {self.offset + number for number in self.numbers()}

    def wait_for_commit(self):
        since = time.monotonic()
        wait('a commit', lambda: self.served_since(since), 0.1)


def find_lost_rows(rows, table, host=DATABASE):
    """Returns those of the acknowledged `rows` that are not in the table."""

    def read():
        return query(f'SELECT 0 UNION ALL SELECT n FROM {table}', host) or repair_table()

    return rows - set(map(int, wait(f'the table {table}', read).split()))
