# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests two sites with two VMs each, and a volume that DRBD replicates from one site to the other.
"""
import json
import os

import pytest

from vm_service import guest, install, lab, wait
from volume import SECRET, STORAGE, VOLUME, fenced_nodes_config

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

SITES = {'tokyo': (1, 2), 'osaka': (3, 4)}
CONFIG = """cluster = { name = "%s"; takeover = "fence"; detection_time = "5s"; flap_limit = 8; };
site = { address = "10.77.0.%d"; start_wait = "20s"; };
groups = ();
"""
# The writer records each number in /share/last after it is on the disk. /share survives a power
# cut.
WRITER = f"""set -e; mount {VOLUME} /mnt; rm -f /mnt/numbers
setsid --fork sh -c 'n=0; while n=$((n + 1)); echo $n >>/mnt/numbers && sync /mnt/numbers; \
do echo $n >/share/last; done' >/dev/null 2>&1 </dev/null"""


def volume(site):
    """Returns the status of the site's volume, or None if no node of the site reports it."""
    for i in SITES[site]:
        try:
            return next(
                iter(
                    json.loads(guest(i, 'holdfast volume list --json', 30, check=False))['volumes']
                ),
                None,
            )
        except (ValueError, KeyError, lab.Fail):
            pass
    return None


def used_on(site):
    """Returns the node of the site on which the volume's device exists, or None."""
    return next(
        (i for i in SITES[site] if guest(i, f'[ ! -b {VOLUME} ] || echo here', check=False)), None
    )


def wait_used(site):
    return wait(f'{site} to use the volume', lambda: used_on(site))


def wait_pair(state, sites=SITES):
    for site in sites:
        wait(
            f'the pair to be {state} at {site}',
            lambda s=site: ((volume(s) or {}).get('pair') or {}).get('state') == state,
        )


def switch(site, how=''):
    """Makes `site` the active site, and returns the node that uses the volume there."""
    guest(SITES[site][0], f'holdfast volume switch data --wait {how}')
    return wait_used(site)


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.diagnostics += '; holdfast volume list'
    machines.start(4, set_up)


def set_up():
    for site, nodes in SITES.items():
        install(nodes)
        text = CONFIG % (site, nodes[0]) + fenced_nodes_config(nodes) + STORAGE
        for i in nodes:
            guest(
                i,
                f"""{SECRET}; vgcreate -q copies $(readlink -f /dev/disk/by-id/virtio-data); \
systemctl -q enable holdfast
                cat >/etc/holdfast/holdfast.conf <<'EOF'\n{text}\nEOF\nsync; \
systemctl start holdfast""",
            )
    for site, nodes in SITES.items():
        wait(
            f'{site} to be a cluster',
            lambda n=nodes: guest(n[0], 'holdfast status >/dev/null && echo yes', check=False),
        )
        guest(nodes[0], 'holdfast volume create data 64M --wait')
    guest(
        wait_used('tokyo'),
        f'mkfs.ext4 -q {VOLUME} && mount {VOLUME} /mnt && echo from tokyo >/mnt/letter && umount '
        '/mnt',
    )
    key = guest(1, 'holdfast site pair').strip()
    guest(3, f'echo {key} | holdfast site pair --key')
    key = guest(2, 'holdfast volume pair data').strip()
    guest(4, f'echo {key} | holdfast volume pair data --key --overwrite --wait')


@pytest.fixture(autouse=True)
def active_in_tokyo():
    wait_pair('active')
    if not used_on('tokyo'):
        switch('tokyo')
        wait_pair('active')


def test_switchover_in_both_directions():
    """Data written at one site can be read at the other after a switchover, in both directions."""
    for site, other in (('osaka', 'tokyo'), ('tokyo', 'osaka')):
        owner = switch(site)
        assert not used_on(other), 'both sites use it'
        found = guest(
            owner,
            f'mount {VOLUME} /mnt && cat /mnt/letter && echo from {site} >/mnt/letter && umount '
            '/mnt',
        ).strip()
        assert found == f'from {other}', f'{site} has read "{found}"'
        wait_pair('active')


def lose_tokyo(mode, more=0):
    """Powers off the site Tokyo while it writes numbers. Returns how many numbers the site Osaka
    has, and how many were acknowledged.

    If `more` is set, Tokyo first loses its link to Osaka and writes that many more numbers.
    """
    owner = wait_used('tokyo')
    guest(owner, 'dmesg --clear')
    guest(owner, f'holdfast volume pair data --mode {mode}')
    wait(
        f'DRBD to copy in mode {mode}',
        lambda: ('protocol A;' in ' '.join(guest(owner, 'drbdsetup show hf-1-site').split()))
        == (mode == 'Async'),
    )
    wait_pair('active')
    guest(owner, WRITER)
    last_path = f'{lab.vmdir(owner)}/share/last'

    def last():
        with open(last_path, encoding='ascii') as f:
            return int(f.read() or 0)

    wait('numbers to be written', lambda: os.path.exists(last_path) and last() > 100)
    assert 'Connected ->' not in guest(owner, 'dmesg'), 'the link was cut for the other mode'
    if more:
        lab.cut(owner, 0, 'drop')
        # Wait until Tokyo has noticed the cut. Until then it still tries to replicate its writes.
        wait_pair('disconnected', ['tokyo'])
        wait('tokyo to go on alone', lambda reached=last() + more: last() > reached)
    # Power off the owner last, so that the other node cannot briefly take over.
    for i in sorted(SITES['tokyo'], key=lambda i: i == owner):
        lab.power(i, 'off')
    if more:  # otherwise the switchover would wait for the data that is not yet replicated
        wait(
            'osaka to miss tokyo',
            lambda: json.loads(guest(3, 'holdfast site list --json'))['sites'][0]['state']
            == 'disconnected',
        )
    successor = switch('osaka', '--accept-data-loss')
    found = [
        int(n)
        for n in guest(successor, f'mount {VOLUME} /mnt && cat /mnt/numbers && umount /mnt').split()
    ]
    assert found == list(
        range(1, len(found) + 1)
    ), f'osaka has {len(found)} numbers, and not from the first to the last'
    acknowledged = last()
    os.unlink(last_path)
    lab.reconnect(owner, 0)
    for i in SITES['tokyo']:
        lab.power(i, 'on')
    return len(found), acknowledged


def test_lost_site_in_sync_mode_keeps_all_writes():
    """When a site loses power in Sync mode, the other site has every acknowledged write. The failed
    site later rejoins as the replica.
    """
    found, acknowledged = lose_tokyo('Sync')
    assert (
        found >= acknowledged
    ), f'{acknowledged - found} of {acknowledged} acknowledged numbers are lost'
    wait_pair('active')
    assert not used_on('tokyo'), 'both sites use it'


def test_lost_link_in_async_mode_splits_the_sites():
    """In mode Async a site loses its link, keeps writing and then loses power.

    The other site reports how much data it lacks, and the administrator resolves the split brain.
    """
    found, acknowledged = lose_tokyo('Async', more=50)
    assert found < acknowledged, 'nothing was written without the other site'
    wait_pair('split')
    guest(3, 'holdfast volume heal data --keep osaka --wait')
    wait_pair('active')
    assert not used_on('tokyo'), 'both sites use it'
    assert 'The replica lags by at least' in guest(
        1, 'holdfast events -n 400'
    ), 'nobody has said what the copy lacked'
