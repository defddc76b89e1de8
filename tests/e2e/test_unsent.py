# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests what becomes of the data that a stopped service has left in the kernel (G99, G99a)."""
import contextlib
import os
from pathlib import Path

import pytest

from lib import Cluster, sh
from machines import CONFIG, Machines

pytestmark = pytest.mark.root

SIZE = 200000
# The receiver keeps its window closed until the file "read" exists.
RECEIVER = """import os, socket, sys, time
s = socket.create_server(('::', int(sys.argv[2])), family=socket.AF_INET6, dualstack_ipv6=True)
s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
print('listening', flush=True)
connection = s.accept()[0]
while not os.path.exists(sys.argv[1] + '/read'):
    time.sleep(0.01)
print(len(connection.makefile('rb').read()), flush=True)
"""
SENDER = f"""import os, socket, sys, time
s = socket.create_connection((sys.argv[1], int(sys.argv[2])))
s.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, {SIZE})
s.sendall(bytes({SIZE}))
if sys.argv[3] == 'stay' and not os.fork():
    time.sleep(600)
"""
DATAGRAM_RECEIVER = """import socket
s = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
s.bind(('::', 9))
print('listening', flush=True)
while True:
    print(s.recv(9), flush=True)
"""
# Connects to one new neighbour after another, each of which is resolved after 30 ms.
CONNECTOR = """import socket, subprocess, time
ip = subprocess.Popen(['ip', '-batch', '-'], stdin=subprocess.PIPE, text=True)
for i in range(256, 1000):
    address = f'10.77.{i // 256}.{i % 256}'
    with socket.socket() as s:
        s.setblocking(False)
        s.connect_ex((address, 9))
        time.sleep(0.03)
        print(f'neigh replace {address} dev eth1 lladdr 2:0:0:0:0:1', file=ip.stdin, flush=True)
        print('failed' if s.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) else 'ok', flush=True)
"""
# Runs a command in the cgroup $1, which is removed afterwards if $2 is "remove".
IN_CGROUP = """cgroup=$1 fate=$2; shift 2; mkdir -p $cgroup
sh -ec 'echo $$ >$0/cgroup.procs; exec "$@"' $cgroup "$@"
[ $fate != remove ] || rmdir $cgroup
"""
ONE_NODE = """
cluster = { name = "c"; };
nodes = ( { name = "n1"; links = [ "10.0.0.1" ]; } );
groups = ( { name = "g"; autostart = false; accept_split_brain_risk = true;
  resources = ( { type = "systemd"; name = "app"; unit = "app.service"; KEYS } ); } );
"""


class Senders(Cluster):
    def create(self, address='10.91.0.254', keys='', fate='stay', start='', stop='true'):
        """Starts a service on n1 that sends to port 5001, over a link without heartbeats. `start`
        is a prefix of its command."""
        Path(self.dir, 'send').write_text(SENDER, encoding='ascii')
        Path(self.dir, 'in-cgroup').write_text(IN_CGROUP, encoding='ascii')
        self.heartbeat = [0]
        self.groups = f"""( {{ name = "g"; nodes = [ "n1" ]; autostart = false;
          accept_split_brain_risk = true; resources = ( {{ type = "exec"; name = "app"; {keys}
            start = [ "/bin/sh", "-c", "{start} python3 {self.dir}/send {address} 5001 {fate}" ];
            stop = [ "/bin/sh", "-c", "{stop}" ]; }} ); }} )"""
        self.up().listen(5001)
        self.wait('the start', lambda: self.command('start').returncode == 0)
        self.wait_group('n1', 'g')

    def run_job(self, cgroup, fate, address, port):
        """Runs a sender on n1 that exits at once, in a cgroup of its own."""
        self.listen(port)
        send = ['ip', 'netns', 'exec', self.ns('n1'), 'python3', f'{self.dir}/send', address]
        path = f'{self.cgroups()[0]}/{self.prefix}{cgroup}'
        sh('sh', '-e', f'{self.dir}/in-cgroup', path, fate, *send, str(port), 'exit')

    def remove_cgroups(self):
        super().remove_cgroups()
        for cgroup in Path(self.cgroups()[0]).glob(f'{self.prefix}*'):
            with contextlib.suppress(OSError):
                os.rmdir(cgroup)

    def command(self, verb):
        return self.cli('n1', 'group', verb, 'g', '--no-wait', check=False)

    def listen(self, port):
        self.spawn('c', ['python3', '-c', RECEIVER, self.dir, str(port)], str(port))
        self.wait_output(port, 'listening')

    def wait_output(self, port, text):
        self.wait(f'the output {text}', lambda: text in Path(self.dir, str(port)).read_text())

    def sockets(self, port):
        return self.run_in('n1', 'ss', '-Hnto', f'dport = {port}').stdout

    def wait_stopped(self):
        return self.wait('the stop', lambda: self.events('n1', 'resource-offline'))[0]['message']


@pytest.fixture(name='c')
def senders_fixture(use_cluster):
    return use_cluster(Senders(links=2, detection='2s'))


@pytest.mark.parametrize(
    'service',
    [('10.91.0.254', '', 'stay'), ('fd91::254', 'verify_stop = false;', 'exit')],
    ids=['running', 'ipv6-exited-unverified'],
)
def test_stop_discards_unsent_data_but_not_that_of_a_bystander(c, service):
    c.create(*service)
    c.listen(5002)
    c.run_in('n1', 'python3', f'{c.dir}/send', service[0], '5002', 'exit')
    c.cut('n1', 1)
    assert 'timer' in c.sockets(5001)
    c.command('stop')
    message = c.wait_stopped()
    assert 'discarded unsent data of 1 socket' in message
    assert ('terminated processes' in message) == (service[2] == 'stay')
    assert 'timer' not in c.sockets(5001)
    c.reconnect('n1', 1)
    Path(c.dir, 'read').touch()
    c.wait_output(5002, str(SIZE))


@pytest.mark.parametrize('address', ['10.91.0.254', 'fd91::254'])
def test_stop_spares_the_jobs_that_have_ended(c, address):
    c.create(address, 'stop_timeout = "2s";')
    c.run_job('removed', 'remove', address, 5002)
    c.run_job('empty', 'keep', address, 5003)
    c.command('stop')
    assert 'of 1 socket' in c.wait_stopped()
    assert 'timer' not in c.sockets(5001)
    Path(c.dir, 'read').touch()
    c.wait_output(5002, str(SIZE))
    c.wait_output(5003, str(SIZE))


@pytest.mark.slow
def test_next_daemon_knows_the_owner_of_a_removed_cgroup(c):
    c.create(keys='stop_timeout = "2s";', fate='exit')
    c.run_job('job', 'remove', '10.91.0.254', 5002)
    c.kill_agent('n1')
    c.start('n1')
    c.wait('the next daemon', lambda: c.status('n1') and c.command('stop').returncode == 0)
    assert 'of 1 socket' in c.wait_stopped()
    assert 'timer' not in c.sockets(5001) and 'timer' in c.sockets(5002)


@pytest.mark.slow
def test_cgroup_that_no_daemon_has_seen_counts_as_part_of_the_service(c):
    c.create(keys='stop_timeout = "2s";')
    c.kill_agent('n1')
    c.run_job('job', 'remove', '10.91.0.254', 5002)
    c.start('n1')
    c.wait('the next daemon', lambda: c.status('n1') and c.command('stop').returncode == 0)
    assert 'of 2 sockets' in c.wait_stopped()


@pytest.mark.slow
def test_stop_includes_the_cgroups_that_the_service_has_used(c):
    """The start and the stop hand work to other cgroups, and a container ends in between."""
    elsewhere = f'sh {c.dir}/in-cgroup /sys/fs/cgroup/{c.prefix}'
    c.create(
        keys='stop_timeout = "4s";',
        fate='exit',
        start=f'{elsewhere}start remove',
        stop=f'{elsewhere}stop remove python3 {c.dir}/send 10.91.0.254 5002 exit',
    )
    c.listen(5002)
    c.run_job('x/docker-0123.scope', 'remove', '10.91.0.254', 5003)
    c.run_job('job', 'remove', '10.91.0.254', 5004)
    c.command('stop')
    assert 'of 3 sockets' in c.wait_stopped()
    assert 'timer' in c.sockets(5004)


@pytest.mark.slow
@pytest.mark.netns
@pytest.mark.parametrize('keys', ['', 'isolate_on_quorum_loss = true;'], ids=['plain', 'isolated'])
def test_stop_includes_earlier_runs_and_child_cgroups_of_a_unit(use_cluster, keys):
    """Each run of the unit leaves one connection in its cgroup, and one in a removed child."""
    c = use_cluster(Machines(1)).up()
    send = 'python3 /root/send 10.0.0.254 5001 exit'
    child = 'sh /root/in-cgroup /sys/fs/cgroup/system.slice/app.service/child remove'
    job = f'systemd-run --wait {send.replace("5001", "5002")}'
    # This listener never accepts, so its window stays closed.
    listen = RECEIVER.replace('s.accept()[0]', 'time.sleep(600)')
    for port in '5001', '5002':
        c.spawn('c', ['python3', '-c', listen, c.dir, port], port)
        c.wait('the listener', Path(c.dir, port).read_text)
    c.write('n1', '/root/send', SENDER)
    c.write('n1', '/root/in-cgroup', IN_CGROUP)
    unit = f'[Service]\nExecStart=sh -c "{send}; {child} {send}; exec sleep 999"\n'
    unit += f'Restart=always\nDelegate=yes\nExecStop=sh -c "{job if keys else "true"}"\n'
    c.write('n1', '/etc/systemd/system/app.service', unit)
    c.write('n1', CONFIG, ONE_NODE.replace('KEYS', keys))
    c.run('n1', 'holdfast keygen /etc/holdfast/key; systemctl start holdfast')
    c.wait_for('n1', 'holdfast group start g')

    def count(port):
        return c.run('n1', f'ss -Hnto state fin-wait-1 dport = {port}').count('timer')

    for run, restart in enumerate(('kill --signal KILL app', 'kill --signal KILL app', ''), 1):
        c.wait_for('n1', 'grep -x sleep /proc/$(systemctl show -P MainPID app)/comm')
        c.wait('the connections', lambda n=2 * run: count(5001) == n)
        c.run('n1', job)
        if restart:
            c.run('n1', f'systemctl {restart}')
    jobs = count(5002)
    c.run('n1', 'holdfast group stop g')
    assert count(5001) == 0
    assert jobs >= 3 and count(5002) == jobs + bool(keys)


@pytest.mark.slow
def test_stop_waits_for_a_slow_receiver(c):
    c.create()
    c.command('stop')
    c.wait('the service to exit', lambda: 'ESTAB' not in c.sockets(5001))
    Path(c.dir, 'read').touch()
    assert 'discard' not in c.wait_stopped()
    c.wait_output(5001, str(SIZE))


@pytest.mark.parametrize('address', ['10.91.0.77', 'fd91::77'])
def test_stop_drops_packets_that_wait_for_a_neighbour_but_fails_no_connect(c, address):
    # The wait for the receiver must not use up the timeout.
    c.create(keys='stop_timeout = "2s";', stop=f"bash -c 'echo old >/dev/udp/{address}/9'")
    for family in 'ipv4', 'ipv6':
        c.run_in('n1', 'sysctl', f'net.{family}.neigh.eth1.mcast_solicit=600')
    c.spawn('c', ['python3', '-c', DATAGRAM_RECEIVER], '9')
    c.wait_output(9, 'listening')
    c.listen(5002)
    c.spawn('n1', ['python3', f'{c.dir}/send', address, '5002', 'exit'], 'bystander')
    c.wait('its request', lambda: 'INCOMPLETE' in c.ip('n1', f'neigh show {address}').stdout)
    c.command('stop')
    c.wait_stopped()
    assert not c.events('n1', 'resource-timeout')
    c.ip('c', f'address add {address}/{"64 nodad" if ":" in address else 24} dev eth1')
    c.run_in('n1', 'bash', '-c', f'echo new >/dev/udp/{address}/9')
    c.wait_output(9, 'new')
    assert 'old' not in Path(c.dir, '9').read_text()
    assert not Path(c.dir, 'bystander').read_text()
    Path(c.dir, 'read').touch()
    c.wait_output(5002, str(SIZE))


@pytest.mark.slow
def test_stop_spares_a_bystander_in_the_root_cgroup(c):
    root = sh('findmnt', '-fnt', 'cgroup2', '-o', 'TARGET').stdout.strip()
    if Path(root).stat().st_ino != 1:
        pytest.skip('the root cgroup is not visible')
    c.create(keys='stop_timeout = "2s";')
    c.listen(5002)
    c.run_in('n1', 'ss', '-Klt')  # A listener in the root cgroup would protect the bystander.
    send = f'ip netns exec {c.ns("n1")} python3 {c.dir}/send 10.91.0.254 5002 exit'
    sh('sh', '-ec', f'echo $$ >{root}/cgroup.procs; {send}')
    c.command('stop')
    assert 'of 1 socket' in c.wait_stopped()


@pytest.mark.slow
def test_stop_waits_for_the_slow_neighbour_of_a_bystander(c):
    c.create(keys='stop_timeout = "2s";')
    c.ip('n1', 'route add 10.77.0.0/16 dev eth1')
    c.spawn('n1', ['python3', '-c', CONNECTOR], '9')
    c.wait_output(9, 'ok')
    c.command('stop')
    c.wait_stopped()
    output = Path(c.dir, '9')
    size = output.stat().st_size
    c.wait('the pending attempt', lambda: output.stat().st_size > size)
    assert b'failed' not in output.read_bytes()
