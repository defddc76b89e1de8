# SPDX-License-Identifier: GPL-3.0-or-later
"""Records the arguments of every program that is started during the tests.

Every local user can read program arguments, so they must never contain a secret.
"""
import contextlib
import os
import subprocess
import time

secrets = {}  # secret -> description, for the current test


def record_path():
    """Returns the path of the log of executed programs. Only pytest sessions have such a log;
    standalone scripts do not.
    """
    return os.path.join(os.environ['HOLDFAST_TEST_SESSION'], 'execs')


@contextlib.contextmanager
def record_execs(program, code):
    """Logs all execs to record_path(). The arguments are the compiled execs.c and execs.bpf.c."""
    with open(record_path(), 'wb') as log:
        # Mount tracefs privately, in case systemd has not mounted it.
        traced = 'mount -t tracefs none /sys/kernel/tracing; exec "$@"'
        with subprocess.Popen(
            ['unshare', '-m', 'sh', '-c', traced, 'sh', program, code],
            stdout=log,
            stderr=subprocess.DEVNULL,
        ) as recorder:
            while not os.path.getsize(log.name) and recorder.poll() is None:
                time.sleep(0.01)
            if recorder.poll() is not None:
                print(
                    'e2e: this kernel does not tell which programs are started: secrets among '
                    'their arguments are not looked for'
                )
            try:
                yield
            finally:
                recorder.terminate()


def log_size():
    return os.path.getsize(record_path()) if os.path.exists(record_path()) else 0


def find_secret(since):
    """Returns the description of a secret logged after byte offset `since`, or None."""
    if not secrets or not os.path.exists(record_path()):
        return None
    with open(record_path(), 'rb') as f:
        f.seek(since)
        arguments = f.read()
    return next((what for secret, what in secrets.items() if secret in arguments), None)
