# SPDX-License-Identifier: GPL-3.0-or-later
"""Kills an operation at a chosen step."""
import json
import os
import signal
import subprocess
import time
from pathlib import Path

from lib import BIN, process_tree, sh


def journals(c, node, state):
    found = []
    for path in Path(c.dir, node, 'state/operations').glob(f'*.{state}'):
        try:
            found.append(json.loads(path.read_text()))
        except FileNotFoundError:
            pass
    return found


def interrupt(c, words, record, victim):
    """Runs a command on n1, and kills `victim` when the journal has its record number `record`.
    Returns False if the command has ended before that."""
    command = [f'{BIN}/holdfast', '--socket', c.socket('n1'), *words, '--yes']
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as client:
        while not any(j['sequence'] >= record for j in journals(c, 'n2', 'open')):
            if client.poll() is not None:
                return False
            time.sleep(0.001)
        runners = [pid for pid in process_tree(client.pid) if pid != client.pid]
        if victim == 'node':
            for pid in runners:
                os.kill(pid, signal.SIGSTOP)
            c.power_off('n1')
        for pid in [client.pid] if victim == 'client' else runners:
            sh('kill', '-KILL', str(pid), check=False)
    return True
