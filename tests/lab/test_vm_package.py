# SPDX-License-Identifier: GPL-3.0-or-later
"""Installs, upgrades and removes the DEB and RPM packages under systemd. See the script
`package`."""
import subprocess

import pytest

from harness import TOP

pytestmark = [pytest.mark.vm, pytest.mark.root, pytest.mark.timeout(900)]

CANNOT_RUN = 77


def test_packages_under_systemd():
    done = subprocess.run(
        [f'{TOP}/tests/lab/package'],
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors='replace',
        check=False,
    )
    if done.returncode == CANNOT_RUN:
        pytest.skip(done.stdout.strip())
    print(done.stdout)
    assert done.returncode == 0, [line for line in done.stdout.splitlines() if 'FAILED' in line]
