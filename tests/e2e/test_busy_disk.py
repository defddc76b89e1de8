# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that units outside a group cannot prevent its move by using its disk (E13)."""
import pytest

from test_service import ADD, CLUSTER, SERVER
from test_service_add import DISK, Hosts

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

LOGGER = """import signal, socket
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind("/srv/app/log")
signal.pause()
"""


def test_sockets_of_other_units(use_cluster):
    """Field case data-7: a logger has bound a socket in the spool of a mail server."""
    c = use_cluster(Hosts(3))
    c.add_disk(DISK)
    c.up().create_cluster(CLUSTER).emulate_reservations()
    c.run('n1', f'mkfs.ext4 -q {DISK}')
    c.on_hosts('mkdir -p /srv/app')
    c.install_unit(f'ExecStart={SERVER} 8080')
    c.run('n1', f'{ADD} --isolate --yes --disk {DISK} --mount-point /srv/app')
    c.run('n1', 'holdfast group is-active app || holdfast group move app n1')
    c.write('n1', '/root/logger.py', LOGGER)
    c.run('n1', 'systemd-run --unit logger -p PrivateNetwork=yes python3 /root/logger.py')
    c.wait_for('n1', 'test -S /srv/app/log')
    c.run('n1', 'holdfast group move app n2')
    assert 'killed python3' in str(c.events('n1', 'resource-offline'))

    # systemd itself holds these.
    for name, listen in (
        ('stream', 'ListenStream=/srv/app/a socket'),
        ('fifo', 'ListenFIFO=/srv/app/fifo'),
        ('beside', 'ListenStream=/srv/socket'),
    ):
        c.run('n2', f'systemd-run --unit {name} --socket-property "{listen}" cat')
    c.run('n2', 'holdfast group move app n1; systemctl is-active beside.socket')
    assert '.socket to allow the unmount' in str(c.events('n1', 'resource-offline'))
