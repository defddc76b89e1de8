# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the daemon's watchdog with real drivers in a Debian VM: QEMU's i6300esb and softdog."""
import json
import os
import re
import socket
import subprocess
import threading
import time

import pytest

from harness import BUILD, TOP
from vm_service import lab

pytestmark = [
    pytest.mark.vm,
    pytest.mark.slow,
    pytest.mark.root,
    pytest.mark.timeout(1800),
    pytest.mark.parametrize('driver', ['i6300esb', 'softdog']),
]

TIMEOUT = 5  # seconds
CRASH_TIMEOUT = 30
SERVICE = 'holdfast'
CONFIG = """cluster = { name = "lab"; startup_wait = "3s"; };
agent = { key_file = "/etc/holdfast/key"; watchdog = { device = "%s"; timeout = "%us"; }; };
nodes = ( { name = "vm1"; links = [ "10.77.0.1" ]; } );
groups = ( { name = "g"; nodes = [ "vm1" ]; resources = ( { type = "exec"; name = "r"; \
start = [ "/bin/true" ]; stop = [ "/bin/true" ]; } ); } );
"""
HOLD = 'import os,time; f = os.open("%s", 1)\nwhile os.write(f, b"x"): time.sleep(1)'


@pytest.fixture(scope='module', autouse=True)
def machine(machines):
    machines.start(1, install, ['san=0'], needs_package=False)


def guest(command, limit=60, check=True):
    code, out, err = lab.run(1, command, limit)
    text = (out + err).decode(errors='replace').strip()
    if check and code:
        raise RuntimeError(f'{command}: exit {code}: {text}')
    return text


def check_step(what, ok, detail=''):
    __tracebackhide__ = True
    print(what, detail)
    assert ok, f'{what}: {detail}'


def wait(condition, limit=30.0):
    end = time.monotonic() + limit
    while time.monotonic() < end:
        if condition():
            return True
        time.sleep(0.3)
    return False


class ResetListener:
    """Listens to QMP events until the VM is reset or `seconds` have passed.

    `fired` is the time at which QEMU's own watchdog device fired. On a busy host that can be
    seconds before the reset is seen.
    """

    def __init__(self, seconds):
        self.at = self.fired = None
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(seconds)
        self.socket.connect(lab.vmdir(1) + '/qmp.sock')
        self.file = self.socket.makefile('rw')
        self.file.readline()
        self.file.write('{"execute":"qmp_capabilities"}\n')
        self.file.flush()
        self.file.readline()
        self.thread = threading.Thread(target=self.listen)
        self.thread.start()

    def listen(self):
        try:
            for line in self.file:
                event = json.loads(line).get('event')
                if event == 'WATCHDOG':
                    self.fired = time.monotonic()
                if event == 'RESET':
                    self.at = time.monotonic()
                    break
        except OSError:
            pass
        self.socket.close()

    def wait(self):
        self.thread.join()
        return self.at


def install():
    """Installs the programs, the systemd unit and a library that the image lacks. The installed
    files survive a reset of the VM.
    """
    guest('mkdir -p /etc/holdfast /etc/systemd/system')
    library = re.search(
        r'libconfig\.so\.\d+ => (\S+)',
        subprocess.run(
            ['ldd', f'{BUILD}/bin/holdfastd'], capture_output=True, text=True, check=True
        ).stdout,
    ).group(1)
    for source, target in (
        (f'{BUILD}/bin/holdfastd', '/usr/sbin/holdfastd'),
        (f'{BUILD}/bin/holdfast', '/usr/bin/holdfast'),
        (f'{BUILD}/bin/holdfast-work', '/usr/sbin/holdfast-work'),
        (f'{BUILD}/bin/holdfast-once', '/usr/sbin/holdfast-once'),
        (library, f'/usr/lib/x86_64-linux-gnu/{os.path.basename(library)}'),
        (f'{TOP}/packaging/holdfast.service', '/etc/systemd/system/holdfast.service'),
    ):
        lab.put(1, os.path.realpath(source), target)
    guest(
        'chmod 755 /usr/sbin/holdfast* /usr/bin/holdfast; ldconfig; [ -e /etc/holdfast/key ] || '
        'holdfast keygen /etc/holdfast/key; '
        'systemctl daemon-reload; sync'
    )


def prepare_vm():
    """Waits for the VM, stops the daemon and loads the watchdog drivers."""
    lab.wait(1)
    guest(
        'systemctl stop holdfast; systemctl reset-failed holdfast; modprobe i6300esb; modprobe '
        'softdog; true',
        check=False,
    )


def device_of(driver):
    identity = {'i6300esb': 'i6300ESB', 'softdog': 'Software'}[driver]
    return guest(
        f"grep -l {identity} /sys/class/watchdog/*/identity | sed "
        "'s#.*/\\(watchdog[0-9]*\\)/.*#\\1#'"
    )


def journal():
    return guest(f'journalctl -b -u {SERVICE} -o cat --no-pager', check=False)


def agent_pid():
    return int(guest(f'systemctl show -p MainPID --value {SERVICE}') or 0)


def start(device, timeout=TIMEOUT):
    guest(
        f'cat >/etc/holdfast/holdfast.conf <<X\n{CONFIG % ("/dev/" + device, timeout)}X\n'
        f'journalctl --rotate >/dev/null 2>&1; systemctl start {SERVICE}'
    )


def state(device):
    return guest(f'cd /sys/class/watchdog/{device}; echo $(cat state timeout timeleft 2>/dev/null)')


def boot_id():
    return guest('cat /proc/sys/kernel/random/boot_id')


def test_watchdog_resets_only_a_frozen_daemon(driver):
    prepare_vm()
    device, boot = device_of(driver), boot_id()
    start(device)
    log_text = journal()
    check_step(
        f'armed on /dev/{device}',
        state(device).startswith(f'active {TIMEOUT}') and 'if holdfastd hangs for' in log_text,
        next(
            (line for line in log_text.splitlines() if 'if holdfastd hangs for' in line),
            log_text[-300:],
        ),
    )
    time.sleep(2 * TIMEOUT)
    check_step(
        f'{2 * TIMEOUT} s later it has not been reset',
        boot_id() == boot and agent_pid(),
        state(device),
    )

    guest(f'systemctl stop {SERVICE}')
    check_step('orderly stop: disarmed', state(device).startswith('inactive'), state(device))
    time.sleep(TIMEOUT + 2)
    check_step(f'{TIMEOUT + 2} s later it has not been reset', boot_id() == boot)

    guest(
        f'(setsid python3 -c \'{HOLD % ("/dev/" + device)}\' >/dev/null 2>&1 & echo $! '
        '>/tmp/holder)'
    )
    held = wait(lambda: state(device).startswith('active'))
    holder = guest('pgrep -f os.open.*watchdog | head -1')
    start(device)
    words = f'/dev/{device} is in use by python3 (pid {holder})'
    check_step(
        'held by another process: refused, with its name',
        held and words in journal(),
        next((x for x in journal().splitlines() if 'in use by' in x), journal()[-300:]),
    )
    guest(f'systemctl stop {SERVICE}')
    # The process that holds the device exits without the magic close, so disarm the device before
    # the driver resets the VM.
    guest(
        f'kill {holder}; python3 -c \'import os; f = os.open("/dev/{device}", 1); os.write(f, '
        'b"V"); os.close(f)\''
    )

    start(device)
    wait(lambda: state(device).startswith('active'))
    resets = ResetListener(60)
    pid = agent_pid()
    before = time.monotonic()
    guest(f'kill -STOP {pid}')
    after = time.monotonic()
    at = resets.wait()
    first = resets.fired or at
    check_step(
        'agent frozen (SIGSTOP): reset',
        at is not None and first - after < TIMEOUT + 3,
        at
        and (
            f'{"device fired" if resets.fired else "reset"} {first - after:.2f} to '
            f'{first - before:.2f} s after the freeze; '
        )
        + (f'reset seen {at - first:.2f} s later' if resets.fired else ''),
    )
    lab.wait(1)
    check_step('it has booted again', boot_id() != boot)


def test_restarted_daemon_takes_over_watchdog(driver):
    """After a crash, systemd keeps the watchdog device open, and the restarted daemon takes it
    over. The restart is slow in this VM.
    """
    prepare_vm()
    device, boot = device_of(driver), boot_id()
    start(device, CRASH_TIMEOUT)
    pid = agent_pid()
    guest(f'kill -KILL {pid}')
    check_step('kill -9: ticks on', state(device).startswith('active'), state(device))

    def taken():
        return next(
            (x for x in journal().splitlines() if f'/dev/{device}, ' in x and 'taken over' in x),
            None,
        )

    came = wait(lambda: agent_pid() not in (0, pid) and taken())
    check_step('the next agent takes it over', came, taken())
    time.sleep(CRASH_TIMEOUT + 2)
    check_step(
        f'{CRASH_TIMEOUT + 2} s later it has not been reset', boot_id() == boot, state(device)
    )
    guest(f'systemctl stop {SERVICE}')
    check_step('orderly stop: disarmed', state(device).startswith('inactive'), state(device))
