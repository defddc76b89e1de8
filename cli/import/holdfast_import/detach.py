# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a function in a process that outlives the command and its terminal."""
import json
import os
import signal
import syslog
import traceback


def run_detached(name, work):
    """Returns the result of `work()`, which must be serializable as JSON, or None if its process
    died. The result also goes to the system log, because the caller may be gone by then.

    The process inherits all descriptors except the standard ones, and so holds the caller's locks.
    """
    reader, writer = os.pipe()
    child = os.fork()
    if child == 0:
        try:
            os.close(reader)
            os.setsid()
            # The second fork takes the process out of the command's process tree.
            if os.fork() == 0:
                run_worker(name, work, writer)
        finally:
            os._exit(0)
    os.close(writer)
    os.waitpid(child, 0)
    with open(reader, 'rb') as pipe:
        try:
            return json.load(pipe)
        except ValueError:
            return None


def run_worker(name, work, writer):
    # Unlike SIG_IGN, a handler is not inherited by the programs that `work` runs.
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: None)
    null = os.open(os.devnull, os.O_RDWR)
    for descriptor in range(3):
        os.dup2(null, descriptor)
    syslog.openlog(name, syslog.LOG_PID, syslog.LOG_DAEMON)
    try:
        text = json.dumps(work())
    except Exception:  # pylint: disable=broad-except
        syslog.syslog(syslog.LOG_ERR, traceback.format_exc())
        return
    syslog.syslog(syslog.LOG_NOTICE, text)
    with open(writer, 'w', encoding='ascii') as pipe:
        pipe.write(text)
