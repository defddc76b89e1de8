# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the exit status that holdfast-fence-peer returns to DRBD.

Holdfast and the DRBD tools are replaced by a script that takes its replies from files.
"""
import json
import os
import subprocess
import tempfile
import time

import pytest

from harness import TOP

HANDLER = f'{TOP}/agent/drivers/holdfast-fence-peer'
FAKE_TOOL = """#!/bin/sh
# Each order has a file with what it says, and perhaps one with its exit status
case "$0 $*" in
*drbdsetup*) what=policy ;; *dstate*) what=disks ;; *script*) what=script ;; \
*events*) what=events ;; *status*) what=status ;;
*"fence off"*) what=off ;; *) what=other ;;
esac
echo "$*" >>HERE/orders
cat HERE/$what 2>/dev/null
exit $(cat HERE/$what.exit 2>/dev/null || echo 0)
"""
SAFE, WEAK = 'net { fencing resource-and-stonith; }', 'net { fencing resource-only; }'
UP_TO_DATE = 'UpToDate/DUnknown'


def status(state, off=False, quorate=True, members=('n1',), **more):
    return {
        'quorate': quorate,
        'lease_valid': quorate,
        'mode': 'running',
        'view': {'members': list(members)},
        'nodes': [{'name': 'n1', 'state': 'member'}, {'name': 'n2', 'state': state}],
        'fencing': [{'node': 'n2', 'off': off, 'state': 'idle'}],
        **more,
    }


def fenced(seconds):
    """Returns a function that builds a fake event list. The list says that the node was fenced
    `seconds` before that function was called.
    """
    return lambda: {
        'events': [
            {'name': 'fence-confirmed', 'node': 'n2',
             'local_wall_us': (time.time() - seconds) * 1e6}
        ]
    }


# Each case: description, replies of the fake tools, expected exit status, and a text that must
# appear in the handler's messages or commands.
CASES = [
    (
        'the other node marks its copy',
        {'status': status('member'), 'script': {'exit_code': 0}},
        4,
        'marked its replica as outdated',
    ),
    (
        'its copy is worse anyway',
        {'status': status('member'), 'script': {'exit_code': 5}},
        3,
        'cannot be used',
    ),
    (
        'its copy is in use',
        {'status': status('member'), 'script': {'exit_code': 17}},
        6,
        'uses its copy',
    ),
    ('its script is missing', {'status': status('member'), 'script': ''}, 1, 'drbd-outdate.r0'),
    (
        'it has just been fenced',
        {'status': status('unreachable', off=True), 'events': fenced(0)},
        7,
        'was fenced',
    ),
    ('it is back already', {'status': status('member'), 'events': fenced(0)}, 7, 'was fenced'),
    (
        'it was fenced long ago, and is silent again',
        {'status': status('unreachable', off=True), 'events': fenced(60)},
        7,
        'fence on n2',
    ),
    (
        'it is silent, and nobody needs it fenced',
        {'status': status('unreachable')},
        7,
        'fence off n2 --yes',
    ),
    (
        'no device confirms that it is off',
        {'status': status('unreachable'), 'off.exit': '1'},
        1,
        'n2 cannot be fenced',
    ),
    (
        'its fence devices are not verified',
        {
            'status': status(
                'unreachable',
                fencing=[{'node': 'n2', 'state': 'idle', 'verification': 'unverified'}],
            )
        },
        1,
        'not verified',
    ),
    (
        'this node may be the one that is cut off',
        {'status': status('unreachable', quorate=False)},
        1,
        'not confirmed off',
    ),
    (
        'a tie that is not decided',
        {'status': status('unreachable', members=('n1', 'n2'))},
        1,
        'not confirmed off',
    ),
    ('it has left in good order', {'status': status('left')}, 1, 'not confirmed off'),
    ('maintenance', {'status': status('unreachable', mode='maintenance')}, 1, 'not confirmed off'),
    ('Holdfast does not run', {'status': ''}, 1, 'Holdfast does not answer'),
    (
        'the own copy may be old',
        {'status': status('unreachable', off=True), 'disks': 'Consistent/DUnknown'},
        1,
        'may lag behind',
    ),
    (
        'one volume of two may be old',
        {'status': status('unreachable', off=True),
         'disks': 'UpToDate/DUnknown\nOutdated/DUnknown'},
        1,
        'may lag behind',
    ),
    (
        'DRBD would not wait for an answer',
        {'status': status('member'), 'policy': WEAK},
        1,
        'resource-and-stonith',
    ),
]


def run_handler(files):
    """Runs the handler. Returns its exit status, and its messages followed by the commands it
    ran."""
    with tempfile.TemporaryDirectory() as here:
        for name in ('holdfast', 'drbdadm', 'drbdsetup'):
            with open(f'{here}/{name}', 'w', encoding='utf-8') as file:
                file.write(FAKE_TOOL.replace('HERE', here))
            os.chmod(f'{here}/{name}', 0o755)
        for name, text in {
            'policy': SAFE,
            'disks': UP_TO_DATE,
            'events': {'events': []},
            **files,
        }.items():
            with open(f'{here}/{name}', 'w', encoding='utf-8') as file:
                text = text() if callable(text) else text
                file.write(text if isinstance(text, str) else json.dumps(text))
        env = {
            'PATH': f'{here}:{os.environ["PATH"]}',
            'DRBD_RESOURCE': 'r0',
            'DRBD_PEER_NODE_ID': '1',
            'DRBD_NODE_ID_1': 'n2',
        }
        done = subprocess.run(
            [HANDLER, '--timeout', '0'],
            env=env,
            capture_output=True,
            text=True,
            check=False,
            timeout=60,
        )
        end = time.monotonic() + 30
        while True:  # the final `fence on` runs in the background after the handler has exited
            with open(f'{here}/orders', encoding='utf-8') as file:
                commands = file.read()
            if (
                'fence off' not in commands
                or done.returncode != 7
                or 'fence on' in commands
                or time.monotonic() > end
            ):
                return done.returncode, done.stderr + commands
            time.sleep(0.02)


@pytest.mark.parametrize('files, code, word', [pytest.param(*row, id=name) for name, *row in CASES])
def test_handler_exit_status(files, code, word):
    found, output = run_handler(files)
    assert found == code, output
    assert word in output
