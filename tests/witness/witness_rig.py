# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs holdfast-witness, and simulated pairs that use it through real sockets."""
import contextlib
import json
import os
import signal
import socket
import subprocess
import time

from harness import BIN, BUILD

WITNESS = os.path.join(BIN, 'holdfast-witness')
PAIRS = os.path.join(BUILD, 'test', 'witness-pairs')
ALL_MEMBERS = 0b111  # n1, n2 and the witness


def wait_for(condition, what, seconds=60):
    """Returns the first true value of `condition`."""
    deadline = time.monotonic() + seconds
    while not (value := condition()):
        assert time.monotonic() < deadline, f'timed out waiting until {what}'
        time.sleep(0.02)
    return value


def find_free_port(kind=socket.SOCK_DGRAM):
    with socket.socket(socket.AF_INET, kind) as probe:
        probe.bind(('127.0.0.1', 0))
        return probe.getsockname()[1]


class Witness:
    """One state directory, and the service that may be running on it."""

    def __init__(self, directory, port=None):
        self.state = os.path.join(directory, 'state')
        self.log_path = os.path.join(directory, 'witness.log')
        self.port = port or find_free_port()
        self.process = None

    def run(self, *arguments, **options):
        command = [WITNESS, *arguments, '--state-dir', self.state]
        return subprocess.run(command, capture_output=True, text=True, check=False, **options)

    def add(self, ticket):
        """Returns the cluster's id."""
        result = self.run('add', '--json', input=ticket)
        assert result.returncode == 0, result.stderr
        return json.loads(result.stdout)['id']

    def status(self):
        return json.loads(self.run('status', '--json').stdout)

    def cluster(self, cluster_id):
        return next(entry for entry in self.status()['clusters'] if entry['id'] == cluster_id)

    def wait_for_state(self, cluster_id, state):
        wait_for(lambda: self.cluster(cluster_id)['state'] == state, f'{cluster_id} is {state}')

    def start(self, listen='127.0.0.1', prefix=(), **options):
        command = [*prefix, WITNESS, 'run', '--state-dir', self.state, '--port', str(self.port)]
        if listen:
            command += ['--listen', listen]
        with open(self.log_path, 'a', encoding='utf-8') as log:
            self.process = subprocess.Popen(command, stderr=log, **options)
        wait_for(self.is_ready, 'the witness runs')

    def is_ready(self):
        assert self.process.poll() is None, self.log()
        return self.status()['running']

    def stop(self, number=signal.SIGTERM):
        """Returns the exit status."""
        process, self.process = self.process, None
        process.send_signal(number)
        return process.wait()

    def log(self):
        with open(self.log_path, encoding='utf-8') as log:
            return log.read()

    def close(self):
        if self.process:
            assert self.stop(signal.SIGKILL) == -signal.SIGKILL, self.log()


class Pairs:
    """A process with `count` pairs, whose nodes are off at first. All have the same name."""

    def __init__(
        self,
        port,
        count=1,
        *,
        name='web',
        address='127.0.0.1',
        seed=0,
        links=1,
        monitors=0,
        interval_ms=50,
        timeout_ms=1000,
        prefix=(),
        stderr=None,
    ):
        arguments = [count, name, address, port, seed, links, monitors, interval_ms, timeout_ms]
        self.process = subprocess.Popen(
            [*prefix, PAIRS, *map(str, arguments)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=stderr,
            text=True,
        )
        self.pairs = [Pair(self, index) for index in range(count)]

    def __iter__(self):
        return iter(self.pairs)

    def call(self, verb, pair, number):
        self.process.stdin.write(f'{verb} {pair} {number}\n')
        self.process.stdin.flush()
        return json.loads(self.process.stdout.readline())

    def close(self):
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()
        self.process.stdout.close()
        assert self.process.wait() == 0


class Pair:
    """The commands for one pair. A node is 0 or 1."""

    def __init__(self, process, index):
        self.process, self.index = process, index
        self.id = None

    def call(self, verb, number=0):
        return self.process.call(verb, self.index, number)

    def ticket(self):
        return self.call('ticket')

    def join(self, witness):
        """Adds the pair to the witness, and starts both nodes."""
        self.id = witness.add(self.ticket())
        self.power_on(0)
        self.power_on(1)

    def nodes(self):
        return self.call('status')

    def power_on(self, node):
        self.call('on', node)

    def power_off(self, node):
        self.call('off', node)

    def wipe_disk(self, node):
        self.call('wipe', node)

    def change_ports(self, node):
        self.call('move', node)

    def suspend(self, node):
        """Gives the command for maintenance mode, which changes a record."""
        self.call('suspend', node)

    def lose_chunks(self, percent):
        self.call('loss', percent)

    def capture(self, node):
        """Returns the node's newest heartbeat and a fetch."""
        return {kind: bytes.fromhex(text) for kind, text in self.call('capture', node).items()}

    def flood(self, node):
        """Replaces the node by a process that floods the witness until the pairs end."""
        self.call('flood', node)

    def count_flood(self):
        return self.call('flood-count')

    def owner(self):
        """Returns the node that runs the resource, or None."""
        return next((n for n, node in enumerate(self.nodes()) if node['runs']), None)

    def is_complete(self):
        nodes = self.nodes()
        in_view = all(node['members'] == ALL_MEMBERS for node in nodes)
        return in_view and any(node['runs'] for node in nodes)

    def wait_until_complete(self):
        wait_for(self.is_complete, 'both nodes and the witness are in a view, and the group runs')

    def count(self, counter):
        return sum(node[counter] for node in self.nodes())

    def fail_over(self):
        """Powers the owner off, and waits for the other node, which needs the witness's vote."""
        owner = self.owner()
        self.power_off(owner)
        wait_for(lambda: self.owner() == 1 - owner, 'the other node has taken over')
        assert self.count('overlaps') == 0
        return owner
