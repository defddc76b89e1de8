# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the demo shows a failover, and that the commands it prints work in the cluster that
it leaves running."""
import contextlib
import json
import os
import re
import signal
import subprocess
import time

import pytest

from harness import TOP, environment

DEMO = f'{TOP}/tests/demo/demo'
TIMEOUT = 90


def wait(description, condition):
    deadline = time.monotonic() + TIMEOUT
    while not (value := condition()):
        assert time.monotonic() < deadline, f'timed out waiting for {description}'
        time.sleep(0.1)
    return value


def commands_in(text):
    """Returns the indented lines of `text` without their comments."""
    return [line.partition(' #')[0].strip() for line in text.splitlines() if line.startswith('  ')]


class Visitor:
    """Reads the output of `make demo KEEP=1`, and types commands into another terminal."""

    def __init__(self, process, prefix):
        self.process, self.prefix, self.output = process, prefix, ''
        for line in process.stdout:
            self.output += line
            if line.startswith('Press Enter'):
                break
        print(self.output)
        instructions = self.output.partition('In another terminal')[2]
        assert 'Press Enter' in instructions, 'the demo did not hand over a cluster'
        self.offered = commands_in(instructions)
        self.directory = self.offered[0].split()[1]

    def printed(self, start):
        return next(command for command in self.offered if command.startswith(start))

    @contextlib.contextmanager
    def start(self, command):
        """Starts `command` with a terminal as its input, on which "y" is typed to confirm a prompt.
        """
        keyboard, terminal = os.openpty()
        os.write(keyboard, b'y\n')
        process = subprocess.Popen(
            [*self.prefix, 'sh', '-c', f'{self.offered[0]} && exec {command}'],
            cwd=TOP,
            text=True,
            stdin=terminal,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        with process:
            try:
                yield process
            finally:
                process.terminate()
                os.close(keyboard)
                os.close(terminal)

    def attempt(self, command):
        with self.start(command) as process:
            output = process.communicate(timeout=TIMEOUT)[0]
        print(f'$ {command}\n{output}')
        return process.returncode, output

    def run(self, command):
        status, output = self.attempt(command)
        assert status == 0, f'{command}: {output}'
        return output

    def wait_healthy(self):
        wait('a healthy cluster', lambda: self.attempt('holdfast status')[0] == 0)

    def serving_node(self):
        request = self.printed('democtl request')
        return wait('the service', lambda: re.fullmatch(r'(n\d)\n', self.attempt(request)[1]))[1]


@contextlib.contextmanager
def visit(mode, options=(), prefix=()):
    # With the default detection time, a loaded machine could cause additional failovers.
    command = [*prefix, 'env', 'KEEP=1', DEMO, '--detection-time=600ms', *options]
    with subprocess.Popen(
        command,
        cwd=TOP,
        text=True,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        start_new_session=True,
    ) as process:
        try:
            visitor = Visitor(process, prefix)
            assert visitor.output.startswith(f'Mode: {mode}')
            assert re.search(
                r'down for [0-9.]+ seconds, then node n\d ran it. Two nodes never', visitor.output
            )
            assert re.search(r'keeps running\nhealthy: .*nodes 3 of 3', visitor.output)
            yield visitor
        finally:
            process.terminate()


def check_break_and_repair(visitor):
    assert 'web-check' in visitor.run('holdfast status --detail')
    node = visitor.serving_node()
    assert visitor.printed('democtl break') == f'democtl break {node}'
    visitor.run(visitor.printed('democtl break'))
    successor = visitor.serving_node()
    assert successor != node
    status, output = visitor.attempt(f'democtl break {successor}')
    assert status != 0 and 'would lose quorum' in output
    visitor.run(visitor.printed('democtl repair'))
    visitor.wait_healthy()


def check_web_ui(visitor):
    url = visitor.printed('xdg-open').split()[1]
    assert '<html' in visitor.run(f'curl -sSfL --compressed --noproxy 127.0.0.1 {url}')
    curl = visitor.printed('curl')
    assert json.loads(visitor.run(f'{curl} -sSf'))['groups'][0]['name'] == 'web'
    assert '401' in visitor.attempt(curl.replace('demo:demo', 'demo:wrong') + ' -sSf')[1]


def check_offered_commands(visitor, web_ui):
    assert ('No web UI or REST API: ' in visitor.output) != web_ui
    commands = [command for command in visitor.offered if command.startswith('holdfast ')]
    assert len(commands) >= 7
    for command in commands:
        if '--watch' in command:
            with visitor.start(command) as process:
                assert any(line.startswith('healthy') for line in process.stdout)
            continue
        node = visitor.serving_node()
        visitor.run(command)
        if 'group move' in command:
            wait('the service to move', lambda: visitor.serving_node() != node)
        elif 'may reboot --take' in command:
            assert visitor.attempt('holdfast status')[0] != 0
            continue  # The next command returns the lock.
        elif 'config apply' in command:
            assert 'interval = "2s"' in visitor.run('holdfast config show')
        visitor.wait_healthy()
    if web_ui:
        check_web_ui(visitor)


def check_stop(visitor, interrupt=False):
    """Stops the demo with Enter or Ctrl-C, and checks that nothing remains of it."""
    if interrupt:
        os.killpg(visitor.process.pid, signal.SIGINT)
    else:
        print(file=visitor.process.stdin, flush=True)
    status = visitor.process.wait(TIMEOUT)
    output = visitor.process.stdout.read()
    assert (status, output) == (130 if interrupt else 0, ''), output
    assert not os.path.exists(visitor.directory)
    wait(
        'all processes to end',
        lambda: subprocess.run(
            ['pgrep', '-f', visitor.directory], capture_output=True, check=False
        ).returncode
        == 1,
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    'options, mode',
    [
        pytest.param(['--loopback'], 'loopback', id='loopback'),
        pytest.param(
            ['--no-containers'], 'network namespaces', id='namespaces', marks=pytest.mark.netns
        ),
        pytest.param([], 'containers', id='containers', marks=pytest.mark.root),
    ],
)
def test_demo(options, mode):
    with visit(mode, options) as visitor:
        check_break_and_repair(visitor)
        check_offered_commands(visitor, web_ui=environment.has_other_users())
        check_stop(visitor)


@pytest.mark.slow
@pytest.mark.root
@pytest.mark.parametrize(
    'name, mode',
    [('user', 'network namespaces'), ('restricted-user', 'loopback'), ('container', 'loopback')],
)
def test_demo_without_privileges(name, mode):
    with visit(mode, prefix=['tests/run-unprivileged', '--network', name]) as visitor:
        check_break_and_repair(visitor)
        check_offered_commands(visitor, web_ui=name == 'container')
        check_stop(visitor)


@pytest.mark.slow
def test_interrupt_after_breaking_the_connected_node():
    namespaces = environment.has_namespaces() or environment.can_enter_user_namespace()
    with visit('network namespaces' if namespaces else 'loopback', ['--no-containers']) as visitor:
        node = re.search(r'holdfast connects to node (n\d)', visitor.output)[1]
        visitor.run(f'democtl break {node}')
        assert 'nodes 2 of 3' in visitor.attempt('holdfast status')[1]
        check_stop(visitor, interrupt=True)


@pytest.mark.slow
def test_server_without_pid_file_does_not_outlive_its_node():
    """A node can lose power after its server has forked, but before the pid file is written."""
    with visit('loopback', ['--loopback']) as visitor:
        os.unlink(f'{visitor.directory}/cluster/{visitor.serving_node()}/run/service.pid')
        check_stop(visitor)
