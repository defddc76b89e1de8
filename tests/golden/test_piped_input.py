# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands read a configuration from a pipe or FIFO whose writer is slow."""
import fcntl
import os
import struct
import subprocess
import termios
import time

import pytest

from lib import BIN

TEXT = b'''cluster = { name = "piped"; };
nodes = ( { name = "n1"; links = [ "192.0.2.1" ]; } );
'''


def unread_bytes(fd):
    return struct.unpack('i', fcntl.ioctl(fd, termios.FIONREAD, bytes(4)))[0]


def is_sleeping_or_gone(process):
    with open(f'/proc/{process.pid}/stat', encoding='latin-1') as f:
        return f.read().rpartition(')')[2].split()[0] in 'SZ'


def run_with_slow_writer(arguments, source, tmp_path, text):
    """Writes the second half of `text` only after the command has found the pipe empty."""
    if source == 'fifo':
        path = str(tmp_path / 'fifo')
        os.mkfifo(path)
        writer = os.open(path, os.O_RDWR)
        reader = os.open(os.devnull, os.O_RDONLY)
    else:
        reader, writer = os.pipe()
        path = '/dev/stdin' if source == 'stdin' else f'/dev/fd/{reader}'
    os.write(writer, text[:20])
    with subprocess.Popen(
        [f'{BIN}/holdfast', *arguments, path],
        stdin=reader,
        pass_fds=[reader],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as process:
        while process.poll() is None and (unread_bytes(writer) or not is_sleeping_or_gone(process)):
            time.sleep(0.005)
        os.write(writer, text[20:])
        os.close(writer)
        os.close(reader)
        return process.communicate()[0], process.returncode


@pytest.mark.parametrize('source', ['stdin', 'substitution', 'fifo'])
def test_slow_writer(source, tmp_path):
    output, status = run_with_slow_writer(['config', 'check'], source, tmp_path, TEXT)
    assert status == 0, output


@pytest.mark.parametrize('source', ['stdin', 'substitution', 'fifo'])
def test_apply_reads_to_the_end(source, tmp_path):
    """`config apply` reads all of its input. The error about the invalid last line shows this
    without a running daemon.
    """
    output, _ = run_with_slow_writer(['config', 'apply'], source, tmp_path, TEXT + b'\xff\n')
    assert ':3: this line is not UTF-8' in output
