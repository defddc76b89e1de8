# SPDX-License-Identifier: GPL-3.0-or-later
"""`config check` and `config apply` compare shared disks with the storage of the node."""
import os
import re

import pytest

from lib import BIN, check, sh
from test_disks import DiskCluster

pytestmark = pytest.mark.root


def test_missing_device_is_refused(use_cluster):
    """A configuration with a missing device is rejected without stopping a group. The missing
    device is an error only if the check runs on a cluster node.
    """
    c = use_cluster(DiskCluster())
    c.up()
    c.ready('db')
    owner = c.group('n1', 'db')['current']
    text, path = c.config_text('n1'), f'{c.dir}/new.conf'

    def write(new):
        with open(path, 'w', encoding='utf-8') as f:
            f.write(new)
        return path

    def apply(new):
        return c.cli('n1', 'config', 'apply', write(new), '--yes', '--stop-groups', check=False)

    missing = text.replace(c.loop, '/dev/hf-missing')
    for new, reason in (
        (missing, '/dev/hf-missing does not exist'),
        (text.replace(c.loop, '/dev/null'), '/dev/null is not a block device'),
    ):
        r = apply(new)
        check(r.returncode == 1 and f'resource "data": {reason}' in r.stderr, f'apply: {r}')
    check(c.group('n1', 'db')['current'] == owner and c.mounted() == [owner], 'the group moved')
    check(not c.events(owner, 'resource-offline'), 'a resource was stopped')

    # This machine counts as a cluster node only if the first node is configured with its loopback
    # address.
    def check_file(first_address, *options):
        addresses = iter([first_address, '203.0.113.2', '203.0.113.3'])
        new = re.sub(r'links = \[.*?\]', lambda _: f'links = [ "{next(addresses)}" ]', missing)
        return sh(
            os.path.join(BIN, 'holdfast'), 'config', 'check', *options, write(new), check=False
        )

    r = check_file('127.0.0.1')
    check(
        r.returncode == 2 and 'error: resource "data": /dev/hf-missing' in r.stderr,
        f'on a node: {r}',
    )
    r = check_file('127.0.0.1', '--allow-missing-disks')  # as the Ansible role does
    check(
        r.returncode == 0 and 'warning: resource "data": /dev/hf-missing' in r.stderr,
        f'with --allow-missing-disks: {r}',
    )
    r = check_file('203.0.113.1')
    check(
        r.returncode == 0 and 'is a cluster node: /dev/hf-missing' in r.stderr,
        f'on another machine: {r}',
    )
