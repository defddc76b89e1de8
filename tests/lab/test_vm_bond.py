# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the status reports links that have lost their redundancy or only appear to be
redundant. The tests use the bonding and 8021q drivers of Debian's kernel.
"""
import json
import os

import pytest

from harness import BUILD
from vm_service import guest, lab, wait

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

PROGRAMS = (
    'holdfast',
    'holdfastd',
    'holdfast-work',
    'holdfast-once',
    'holdfast-manager',
    'holdfast-channel',
    'holdfast-tcp',
)
CONFIG = '''cluster = { name = "lab"; };
agent = { key_file = "/etc/holdfast/key"; };
nodes = ( { name = "vm1"; links = [ "10.60.0.1", "10.61.0.1" ]; } );
'''
# The veth peers act as switch ports. When a peer is set down, the corresponding port of the bond
# loses its carrier.
NETWORK = '''set -e
ip link add bond1 type bond mode active-backup miimon 100
for i in 0 1; do
    ip link add port$i type veth peer name switch$i
    ip link set port$i master bond1
    ip link set switch$i up
done
ip link set bond1 up
ip link add bond1.10 link bond1 up type vlan id 10
ip addr add 10.60.0.1/24 dev bond1
ip addr add 10.61.0.1/24 dev bond1.10
'''


def set_up():
    for program in PROGRAMS:
        lab.put(1, os.path.realpath(f'{BUILD}/bin/{program}'), f'/usr/sbin/{program}')
    guest(1, NETWORK)
    guest(
        1,
        'chmod 755 /usr/sbin/holdfast*; mkdir -p /etc/holdfast; '
        f"echo '{CONFIG}' >/etc/holdfast/holdfast.conf; holdfast keygen /etc/holdfast/key; "
        'systemd-run --unit holdfast /usr/sbin/holdfastd',
    )


@pytest.fixture(scope='module', autouse=True)
def machine(machines):
    machines.start(1, set_up, ['san=0'], needs_package=False)


def wait_for_status(reason=None, warning=None):
    """Waits for these texts. The only other reason for "degraded" is that there is one node."""
    expected = ['the cluster has only one node'] + ([reason] if reason else [])

    def matches():
        status = json.loads(guest(1, 'holdfast status --json', check=False) or '{}')
        verdict = status.get('verdict', {})
        return (
            verdict.get('level') == 'degraded'
            and len(verdict['reasons']) == len(expected)
            and all(any(text in line for line in verdict['reasons']) for text in expected)
            and (not warning or any(warning in line for line in status['warnings']))
        )

    wait(f'the reasons {expected} and the warning "{warning}"', matches, 60)


def test_bond_redundancy_is_reported():
    shared = 'heartbeat links 1 and 2 share device bond1'
    wait_for_status(warning=shared)
    guest(1, 'ip link set switch1 down')
    wait_for_status(reason='port port1 of bond bond1 is down (1 of 2 are up)')
    guest(1, 'ip link set switch1 up')
    wait_for_status(warning=shared)
    guest(1, 'ip link set port1 nomaster')
    wait_for_status(warning='bond bond1 has only one port')
