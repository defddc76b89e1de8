# SPDX-License-Identifier: GPL-3.0-or-later
"""The arguments of all programs that are started while scenarios run: every local user can read them, so none may be a secret."""
import contextlib
import os
import subprocess
import tempfile
import time

secrets = {}  # of the current test: the secret and its description


def record_path():
    """Returns the log of the current pytest session. Scripts that use lib.py have none."""
    return os.path.join(os.environ['HOLDFAST_TEST_SESSION'], 'execs')


@contextlib.contextmanager
def record_execs(program, source):
    """Logs to record_path(). `program` is built from execs.c, and `source` is execs.bpf.c."""
    with open(record_path(), 'wb') as log, tempfile.NamedTemporaryFile(suffix='.o') as code:
        subprocess.run(['clang', '-target', 'bpf', '-mcpu=v3', '-O2', '-g', f'-idirafter/usr/include/{os.uname().machine}-linux-gnu',
                        '-c', '-o', code.name, source], check=True)
        traced = 'mount -t tracefs none /sys/kernel/tracing; exec "$@"'  # for itself, where no systemd has done it
        with subprocess.Popen(['unshare', '-m', 'sh', '-c', traced, 'sh', program, code.name], stdout=log, stderr=subprocess.DEVNULL) as recorder:
            while not os.path.getsize(log.name) and recorder.poll() is None:
                time.sleep(0.01)
            if recorder.poll() is not None:
                print('e2e: this kernel does not tell which programs are started: secrets among their arguments are not looked for')
            try:
                yield
            finally:
                recorder.terminate()


def log_size():
    return os.path.getsize(record_path()) if os.path.exists(record_path()) else 0


def find_secret(since):
    """What a program was told since the record had this size; None: nothing."""
    if not secrets or not os.path.exists(record_path()):
        return None
    with open(record_path(), 'rb') as f:
        f.seek(since)
        arguments = f.read()
    return next((what for secret, what in secrets.items() if secret in arguments), None)
