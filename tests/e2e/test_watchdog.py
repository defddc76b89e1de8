# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the daemon's use of a watchdog, with a fake device (watchdog_device.c).

The device is a file in a user-space file system, so open, ioctl and close pass through the kernel.
When it logs `reset`, a real machine would be reset, and the test ends the node's daemon.
"""
import os
import signal
import subprocess
import time

import pytest

from lib import BIN, Cluster, Failure, build_helper, read_complete_lines, report

pytestmark = pytest.mark.root

WATCHDOG_CONFIG = 'watchdog = {{ device = "{}"; timeout = "{}s"; }};'


def check(condition, what):
    if not condition:
        raise Failure(what)


class FakeWatchdog:
    """A fake watchdog device. Its log entries are (microseconds, operation, number)."""

    def __init__(self, cluster, node, *options):
        self.dir = f'{cluster.dir}/{node}.watchdog'
        self.path = f'{self.dir}/watchdog'
        self.log = f'{cluster.dir}/{node}.device'
        os.mkdir(self.dir)
        with open(self.log, 'wb') as out:
            self.process = subprocess.Popen(
                [build_helper('watchdog_device'), self.dir, *options],
                stdout=out,
                stdin=subprocess.PIPE,
                start_new_session=True,
            )
        # Use real-time priority. The process stands in for a kernel driver, and if it were delayed,
        # it would miss feeds that arrived in time.
        os.sched_setscheduler(self.process.pid, os.SCHED_FIFO, os.sched_param(99))
        cluster.wait('the device', lambda: self.all('mounted'))

    def lines(self):
        entries = (line.decode('ascii').split() for line in read_complete_lines(self.log))
        return [(int(t), what, int(n)) for t, what, n in entries]

    def all(self, *kinds):
        return [x for x in self.lines() if x[1] in kinds]

    def fed(self):
        """Returns the operations that restart the countdown, including a close without the magic
        character.
        """
        return [
            x
            for x in self.lines()
            if x[1] in ('open', 'timeout', 'feed', 'write') or x[1:] == ('close', 0)
        ]

    def end(self):
        self.process.stdin.close()
        self.process.wait(60)


class WatchdogCluster(Cluster):
    """Three nodes with watchdogs, and a group with one service that can run on `hosts`."""

    STARTUP_WAIT = '60s'  # so that the group starts on n1 even if n1 starts late

    def __init__(
        self, options=(), hosts=('n1', 'n2'), loss='stop-groups', seconds=1, faulty=None, **kw
    ):
        """`options` apply to the devices of the nodes in `faulty`, by default to all."""
        super().__init__(detection='200ms', **kw)
        self.seconds = seconds  # the watchdog timeout; 1 s is the minimum
        self.extra = (
            f'timeout = "150ms"; lease = "1100ms"; lease_margin = "{2002 * seconds}ms"; '
            f'startup_wait = "{self.STARTUP_WAIT}"; ebpf = "off"; on_quorum_loss = '
            f'"{loss}";'
        )
        self.make_service()
        names = ', '.join(f'"{n}"' for n in hosts)
        self.groups = (
            f'( {{ name = "g"; nodes = [ {names} ]; resources = ( {self.service("svc")} ); }} )'
        )
        self.devices = {
            n: FakeWatchdog(self, n, *(options if n in (faulty or self.names) else ()))
            for n in self.names
        }
        self.device = self.devices['n1']

    def config_text(self, node):
        return (
            super()
            .config_text(node)
            .replace(
                'agent = {',
                'agent = { ' + WATCHDOG_CONFIG.format(self.devices[node].path, self.seconds),
                1,
            )
        )

    def close(self):
        self.kill_all_processes()  # Kill the processes that have the device open first.
        while self.devices:
            self.devices.popitem()[1].end()
        super().close()

    def start_and_wait_fed(self, feeds=3):
        """Starts the cluster, and waits until n1 runs the group and feeds its watchdog."""
        self.up()
        self.wait('the group on n1', lambda: self.running('svc') == ['n1'])
        count = len(self.device.all('feed'))
        self.wait('feeding', lambda: len(self.device.all('feed')) >= count + feeds)
        return self

    def wait_reset(self):
        """Waits for the reset, and returns its delay after the last feed in ms."""
        reset = self.wait('the reset', lambda: self.device.all('reset'))[0]
        late = (reset[0] - [t for t, _, _ in self.device.fed() if t < reset[0]][-1]) / 1000
        timeouts = {seconds for _, _, seconds in self.device.all('timeout')}
        check(
            late >= 1000 * self.seconds and timeouts == {self.seconds},
            f'reset {late} ms after it was last fed: {self.device.lines()}',
        )
        return late

    def stop_daemons(self):
        for n in self.names:
            if self.agents[n].poll() is None:
                self.agents[n].send_signal(signal.SIGTERM)
        for n in self.names:
            self.agents[n].wait(60)

    def wait_event(self, name):
        return self.wait(f'event {name}', lambda: self.events('n1', name))[0]


def test_watchdog_resets_node_with_hung_daemon(use_cluster):
    """A healthy daemon feeds the watchdog at intervals of a quarter of its timeout. A hung daemon
    does not feed it.
    """
    c = use_cluster(WatchdogCluster())
    c.start_and_wait_fed()
    check(
        c.device.all('timeout')[0][2] == 1 and len(c.device.all('open')) == 1, f'{c.device.lines()}'
    )
    feeds = [t for t, _, _ in c.device.all('feed')]
    gaps = sorted((b - a) / 1000 for a, b in zip(feeds, feeds[1:]))
    check(gaps[0] > 240, f'fed after {gaps[0]} ms')
    c.freeze('n1')
    frozen = time.monotonic_ns() // 1000
    late = c.wait_reset()
    c.power_off('n1')
    after = [x for x in c.device.fed() if x[0] > frozen + 20000 and x[1] != 'close']
    check(not after, f'fed while frozen: {after}')
    c.wait('the group on n2', lambda: 'n2' in c.running('svc'))
    report(f'fed every {gaps[len(gaps) // 2]:.0f} ms, reset {late:.0f} ms after the last')


@pytest.mark.slow
def test_watchdog_is_adopted_after_kill(use_cluster):
    """After SIGKILL the watchdog stays armed, and the next daemon adopts it unchanged. A graceful
    stop disarms it.
    """
    c = use_cluster(WatchdogCluster(hosts=('n1',), seconds=8))
    c.start_and_wait_fed(feeds=0)
    c.kill_agent('n1')
    c.wait('the close', lambda: c.device.all('close'))
    check(
        c.device.all('close')[0][2] == 0 and not c.device.all('write', 'disable'),
        f'{c.device.lines()}',
    )
    c.start('n1')
    c.wait('the next open', lambda: len(c.device.all('open')) == 2)
    c.wait(
        'feeding',
        lambda: c.device.all('feed') and c.device.all('feed')[-1] > c.device.all('open')[-1],
    )
    check(len(c.device.all('timeout')) == 1, 'its time was set again, which feeds it')
    c.agents['n1'].send_signal(signal.SIGTERM)
    check(c.agents['n1'].wait(60) == 0, 'exit status')
    c.wait('the close', lambda: len(c.device.all('close')) == 2)
    check(c.device.all('close')[1][2] == 1 and c.device.all('disable'), f'{c.device.lines()}')
    check(not c.device.all('reset') and not c.running('svc'), f'{c.device.lines()}')


@pytest.mark.slow
def test_watchdog_resets_if_daemon_stays_dead(use_cluster):
    """With nowayout, the node is not reset if the daemon is stopped gracefully and restarted. The
    node is reset if the daemon is killed and not restarted.
    """
    c = use_cluster(WatchdogCluster(options=['nowayout'], hosts=('n1',), seconds=5))
    c.up()
    c.wait('feeding', lambda: c.device.all('feed'))
    c.agents['n1'].send_signal(signal.SIGTERM)
    check(c.agents['n1'].wait(60) == 0, 'exit status')
    c.wait('the close', lambda: c.device.all('close'))
    check(c.device.all('close')[0][2] == 1 and c.device.all('disable'), f'{c.device.lines()}')
    c.start('n1')
    c.wait('the next open', lambda: len(c.device.all('open')) == 2)
    c.wait('feeding', lambda: c.device.all('feed')[-1] > c.device.all('open')[-1])
    check(not c.device.all('reset'), f'{c.device.lines()}')
    c.kill_agent('n1')
    report(f'reset {c.wait_reset():.0f} ms after the close')


@pytest.mark.slow
def test_watchdog_lost_lease(use_cluster):
    """A node whose service does not stop after lease expiry is reset before the takeover. A timely
    stop avoids the reset.
    """
    c = use_cluster(WatchdogCluster(seconds=4))  # the first stop must end within this time
    c.start_and_wait_fed(feeds=1)
    c.order('svc', 'slow-stop')
    c.block('n1')
    c.wait_event('watchdog-expiring')
    count = len(c.device.fed())
    c.repair('svc', 'slow-stop')
    c.wait('feeding again', lambda: len(c.device.fed()) > count + 1)
    check(not c.device.all('reset') and 'n1' not in c.running('svc'), f'{c.device.lines()}')
    c.wait('the group on n2', lambda: c.running('svc') == ['n2'])
    c.cli('n2', 'group', 'stop', 'g')
    c.block('n1', False)
    c.wait_members('n2', c.names)
    c.cli('n2', 'group', 'start', 'g', 'n1')
    c.wait('the group on n1', lambda: c.running('svc') == ['n1'])
    c.order('svc', 'hang-stop', 'n1')
    c.block('n1')
    late = c.wait_reset()
    reset = time.monotonic()
    started = [x for x in c.told('svc') if x == ('n2', 'start')]
    check(len(started) == 1, f'n2 has started it before the reset: {c.told("svc")}')
    c.power_off('n1')
    c.wait('the group on n2', lambda: c.running('svc') == ['n2'])
    check(not c.double_starts(), 'it ran twice')
    report(
        f'reset {late:.0f} ms after it was last fed, n2 has it '
        f'{(time.monotonic() - reset) * 1000:.0f} ms later'
    )


@pytest.mark.slow
def test_missing_watchdog_does_not_end_daemon_for_good(use_cluster):
    """The driver may be loaded late, so the exit status must be one that systemd retries."""
    c = use_cluster(WatchdogCluster()).up(start=False)
    c.write_config('n1', c.config_text('n1').replace(c.device.path, f'{c.dir}/late'))
    c.start('n1')
    code = c.agents['n1'].wait(120)
    check(code == 1, f'exit status {code}')


@pytest.mark.slow
def test_watchdog_in_use(use_cluster):
    """If another process has the device open, the daemon names that process, and starts only if no
    group needs the watchdog.
    """
    c = use_cluster(WatchdogCluster())
    device_fd = os.open(c.device.path, os.O_RDWR)
    try:
        c.up()
        check(c.agents['n1'].wait(60) == 75, 'exit status')
        with open(f'{c.dir}/n1.log', encoding='utf-8') as f:
            log_text = f.read()
        with open('/proc/self/comm', encoding='utf-8') as f:
            in_use_message = (
                f'{c.device.path[:30]} is in use by {f.read().strip()} (pid {os.getpid()})'
            )
        check(in_use_message in log_text and 'group g requires a watchdog' in log_text, log_text)
        c.groups = c.groups.replace('nodes =', 'accept_split_brain_risk = true; nodes =')
        c.stop_daemons()
        for n in c.names:
            c.write_config(n)
            c.start(n)
        c.wait_members('n1', c.names)
        check(
            in_use_message in str(c.wait_event('watchdog-unavailable')),
            f'{c.events("n1", "watchdog-unavailable")}',
        )
        c.wait('the warning', lambda: any(in_use_message in w for w in c.status('n1')['warnings']))
        check(not c.device.all('timeout', 'feed', 'write'), f'{c.device.lines()}')
    finally:
        os.close(device_fd)


@pytest.mark.slow
def test_watchdog_reset_on_quorum_loss(use_cluster):
    """With on_quorum_loss = "watchdog-reset", a node without quorum stops feeding its watchdog even
    if all its groups have stopped."""
    c = use_cluster(WatchdogCluster(loss='watchdog-reset', hosts=('n1',)))
    c.start_and_wait_fed()
    c.block('n1')
    late = c.wait_reset()
    for name in ('quorum-loss', 'power-action'):
        c.wait_event(name)
    c.wait('the stop', lambda: not c.running('svc'))
    report(f'reset {late:.0f} ms after it was last fed')


@pytest.mark.slow
def test_watchdog_ignores_timeout(use_cluster):
    """The device reports the timeout that was set, but its countdown shows that another timeout is
    in effect. The group leaves that node, and cannot be moved back (W6).
    """
    c = use_cluster(WatchdogCluster(options=['countdown=60'], faulty=('n1',), seconds=2))
    c.up()
    reason = "on n1: its watchdog has failed: the device's timer is not counting down"
    c.wait('the group to run on n2', lambda: c.running('svc') == ['n2'])
    for node in ('n1', 'n3'):
        c.wait(
            f'{node} to report it',
            lambda node=node: f'group g cannot run {reason}' in str(c.status(node)),
        )
        check(c.status(node)['verdict']['level'] != 'healthy', f'{node} says healthy')
    check(c.cli('n3', 'group', 'move', 'g', 'n1', check=False).returncode, 'the move was accepted')
    check(c.running('svc') == ['n2'], 'the group has left n2')


def start_with_open_device(c, node):
    """Starts the daemon with the device already open, as after a re-exec."""
    fd = os.open(c.devices[node].path, os.O_RDWR)
    os.set_inheritable(fd, True)
    with open(f'{c.dir}/{node}.log', 'ab') as out:
        c.agents[node] = subprocess.Popen(
            [
                'ip',
                'netns',
                'exec',
                c.ns(node),
                os.path.join(BIN, 'holdfastd'),
                '--config',
                f'{c.dir}/{node}/conf',
                '--node',
                node,
            ],
            stdout=out,
            stderr=out,
            stdin=subprocess.DEVNULL,
            pass_fds=[fd],
            start_new_session=True,
            env={**c.env, 'HOLDFAST_WATCHDOG_FD': str(fd)},
        )
    c.processes.append(c.agents[node])
    os.close(fd)


@pytest.mark.slow
def test_watchdog_inherited(use_cluster):
    """The daemon never closes an inherited watchdog descriptor, and sets the timeout with the first
    feed. If no watchdog is configured any more, the daemon disarms the device.
    """
    c = use_cluster(WatchdogCluster(hosts=('n1',), seconds=4))
    c.up(start=False)
    start_with_open_device(c, 'n1')
    c.write_config(
        'n2',
        c.config_text('n2')
        .replace(WATCHDOG_CONFIG.format(c.devices['n2'].path, c.seconds), '')
        .replace('8008ms', '1s'),
    )
    start_with_open_device(c, 'n2')
    c.start('n3')
    c.wait('feeding', lambda: c.device.all('feed'))
    what = [x[1:] for x in c.device.all('open', 'close', 'timeout', 'write')]
    check([x[0] for x in what] == ['open', 'timeout'] and what[1][1] == 4, f'{c.device.lines()}')
    c.wait('the end', lambda: c.devices['n2'].all('close'))
    check(
        [x[1] for x in c.devices['n2'].lines()] == ['mounted', 'open', 'write', 'disable', 'close'],
        f'{c.devices["n2"].lines()}',
    )
    c.wait('the event', lambda: c.status('n2') and c.events('n2', 'watchdog-closed'))


@pytest.mark.slow
def test_device_that_waits_for_its_bmc_does_not_stall_the_daemon(use_cluster):
    """One keepalive takes longer than a lease. The device has a pretimeout too."""
    c = use_cluster(WatchdogCluster(options=['ipmi', 'pretimeout=5'], seconds=6))
    c.start_and_wait_fed(feeds=1)
    check(c.device.all('pretimeout'), f'{c.device.lines()}')
    check(c.device.all('feed')[0][0] - c.device.all('open')[0][0] < 1400000, 'late first keepalive')
    check('cannot be disarmed' not in str(c.status('n1')), 'the magic close was not recognized')
    count = len(c.device.all('feed'))
    c.device.process.send_signal(signal.SIGSTOP)
    try:
        end = time.monotonic() + 3.5
        while time.monotonic() < end:
            check(c.status('n1') and c.running('svc') == ['n1'], 'the daemon has stalled')
            time.sleep(0.1)
    finally:
        c.device.process.send_signal(signal.SIGCONT)
    c.wait('feeding', lambda: len(c.device.all('feed')) >= count + 2)
    check(c.running('svc') == ['n1'] and not c.events('n1', 'watchdog-expiring'), 'lease lost')
    check(not c.device.all('reset') and len(c.device.all('timeout')) == 1, f'{c.device.lines()}')
