# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests parking with a reserved disk (L43). tests/lab/soak-san does the same on a real array."""
import fcntl
import os

import pytest

from lib import other_node
from test_disks import ReservedDiskCluster
from test_parking import parked

pytestmark = [pytest.mark.root, pytest.mark.netns]


class ParkedDiskCluster(ReservedDiskCluster):
    """The group web consists of the disk, and waits long for its owner.

    No successor could mount the disk meanwhile, because the nodes share one kernel.
    """

    def make_groups(self, cluster):
        super().make_groups(cluster)
        return [
            '{ name = "web"; park_timeout = "5m"; failover_delay = "4m"; resources = ('
            f'{{ type = "disk"; name = "data"; device = "{self.loop}"; reservation = true; '
            f'mount_point = "{self.dir}/data"; }} ); }}'
        ]

    def start_and_find_owner(self):
        self.up()
        self.ready('web')
        return self.group('n1', 'web')['current']

    def cut_off(self, owner):
        self.block(owner)
        self.wait('the group to be parked', lambda: self.group(owner, 'web')['parked'])

    def wait_for_stop(self, owner):
        """Returns the reason why the parked group has stopped."""
        events = self.wait('the end of parking', lambda: self.events(owner, 'parking-ended'))
        self.wait('the unmount', lambda: owner not in self.mounted())
        return events[0]['text']

    def disk_contains(self, text):
        with open(f'{self.dir}/disk', 'rb') as f:
            return text.encode() in f.read()


def test_parked_disk_is_flushed_and_resumes(use_cluster):
    c = use_cluster(ParkedDiskCluster())
    owner = c.start_and_find_owner()
    token = os.urandom(16).hex()
    with parked(c, owner, c.names):
        c.within(owner, f'echo {token} > {c.dir}/data/unsynced').wait()
        # The kernel's own writeback would take 30 s.
        c.wait('the flush', lambda: c.disk_contains(token), limit=20)
    assert c.mounted() == c.writers() == [owner]


@pytest.mark.slow
def test_parked_owner_stops_when_its_disk_is_taken(use_cluster):
    c = use_cluster(ParkedDiskCluster())
    owner = c.start_and_find_owner()
    c.cut_off(owner)
    other = other_node(c, owner)
    assert c.fence(other, 'off', owner) == 0
    assert f'{other} has taken the disk' in c.wait_for_stop(owner)


@pytest.mark.slow
def test_parked_owner_stops_when_its_disk_hangs(use_cluster):
    c = use_cluster(ParkedDiskCluster())
    owner = c.start_and_find_owner()
    c.cut_off(owner)
    with open(f'{c.dir}/target', 'rb') as target:
        fcntl.flock(target, fcntl.LOCK_EX)  # every SCSI command waits for this lock
        c.wait('the end of parking', lambda: c.events(owner, 'parking-ended'))
    assert 'does not answer' in c.wait_for_stop(owner)
