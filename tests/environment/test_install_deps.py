# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that packaging/install-deps prints one complete apt command if it cannot install the
packages itself."""
import os
import subprocess

import pytest

from harness import TOP


@pytest.mark.parametrize('uid', [1000, 0], ids=['user', 'apt-fails'])
@pytest.mark.parametrize(
    'parts, expected',
    [(['demo'], {'gcc', 'iproute2'}), ([], {'gcc', 'iproute2', 'python3-pytest'})],
    ids=['demo', 'check'],
)
def test_prints_apt_line(tmp_path, uid, parts, expected):
    # The fakes report conntrackd and the databases as installed. Otherwise the script would write
    # policy-rc.d.
    fakes = {
        'id': f'echo {uid}',
        'apt-get': 'exit 100',
        'flock': 'true',
        'dpkg-query': 'echo "installed make, conntrackd, postgresql, redis-tools, bc, '
        'mariadb-server-core, mariadb-client-core"',
    }
    for name, body in fakes.items():
        (tmp_path / name).write_text(f'#!/bin/sh\n{body}\n')
        (tmp_path / name).chmod(0o755)
    result = subprocess.run(
        [f'{TOP}/packaging/install-deps', *(parts or ['check'] * (uid == 0))],
        env={**os.environ, 'PATH': f'{tmp_path}:{os.environ["PATH"]}'},
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode in ((77,) if uid else (1, 77))
    [line] = [text.split() for text in result.stderr.splitlines() if 'apt install' in text]
    assert line[:3] == ['apt', 'install', '--no-install-recommends']
    assert expected <= set(line)
    assert 'make' not in line
    assert ('python3-pytest' in line) == (not parts)
