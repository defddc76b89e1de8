# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs CPU-bound programs without disturbing the clusters of concurrent tests."""
import contextlib
import os
import signal
import subprocess

# This nice value gives a tenth of the normal CPU share. With a smaller share, the tests would not
# finish on a busy machine.
NICE = 10


def enter_idle_priority():
    """Gives the calling process, which must lead its own session, a low CPU priority."""
    os.sched_setscheduler(0, os.SCHED_BATCH, os.sched_param(0))
    os.nice(NICE)
    # Also lower the priority of the session. With autogroups the scheduler divides the time between
    # sessions first (sched(7)), so the policy of a process counts only within its session.
    with contextlib.suppress(OSError), open('/proc/self/autogroup', 'w', encoding='ascii') as file:
        file.write(str(NICE))


def run_idle(command, **options):
    """Runs `command` at idle priority and returns a subprocess.CompletedProcess.

    Its `stdout` holds standard output and standard error as text. `options` are passed to
    subprocess.Popen. If the test is interrupted, the command and its children are killed.
    """
    with subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors='replace',
        start_new_session=True,
        preexec_fn=enter_idle_priority,
        **options
    ) as process:
        try:
            output, _ = process.communicate()
        except BaseException:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            raise
    return subprocess.CompletedProcess(command, process.returncode, output)
