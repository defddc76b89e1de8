# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests how holdfast-disk judges a shared disk before a change (E38), without a cluster."""
import os

import pytest

import loop_device
from lib import BIN, sh
from test_disks import build_scsi_target

pytestmark = pytest.mark.root

UNRESERVABLE = 9


@pytest.fixture(scope='module')
def disk(tmp_path_factory):
    directory = tmp_path_factory.mktemp('exposure')
    sh('truncate', '-s', '1M', f'{directory}/disk')
    build_scsi_target(f'{directory}/target.so')
    device = loop_device.attach(f'{directory}/disk')
    yield device, [f'LD_PRELOAD={directory}/target.so', 'SCSI_HOST=0']
    sh('losetup', '-d', device)


def run(tmp_path, variables, *words, detection=0):
    detect = tmp_path / 'systemd-detect-virt'
    detect.write_text(f'#!/bin/sh\nexit {detection}\n')
    detect.chmod(0o755)
    environment = f'PATH={tmp_path}:{os.environ["PATH"]}', f'SCSI_TARGET={tmp_path}/target'
    command = 'env', *environment, *variables, f'{BIN}/holdfast-disk', *words, 'cluster=c'
    return sh(*command, check=False)


def test_which_disks_can_be_reserved(disk, tmp_path):
    device, scsi = disk
    words = 'reservable', f'device={device}'
    assert run(tmp_path, [], *words).returncode == UNRESERVABLE
    assert run(tmp_path, scsi, *words, 'others=/dev/absent\n').returncode == 0
    assert run(tmp_path, scsi, *words, f'others=/dev/absent\n{device}').returncode == UNRESERVABLE
    assert run(tmp_path, scsi, 'reservable', 'device=/dev/absent').returncode == 1
    with open(tmp_path / 'target', 'r+b') as target:
        target.write(b'foreign!')  # the key of the first host
    assert run(tmp_path, scsi, *words).returncode == 1


@pytest.mark.parametrize(
    'keys, detection, kinds',
    [
        ('exposed=true', 0, 'x'),
        ('exposed=true', 1, ''),
        ('exposed=true', 2, 'x'),
        ('exposed=true machine=physical', 0, ''),
        ('exposed=true machine=virtual', 1, 'x'),
        ('exposed=false', 0, ''),
        ('reservation=true', 1, 'n'),
    ],
)
def test_audit_of_a_disk_without_reservations(disk, tmp_path, keys, detection, kinds):
    words = 'audit', f'device={disk[0]}', 'node=n1', *keys.split()
    lines = run(tmp_path, [], *words, detection=detection).stdout.splitlines()
    assert ''.join(line[0] for line in lines) == kinds
