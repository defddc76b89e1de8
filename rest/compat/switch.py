# SPDX-License-Identifier: GPL-3.0-or-later
"""Switches a replicated volume between sites, for clients that can only set the volume's access
mode at each site.
"""
import time

from common import Failure, get_str

WAIT_S = 25  # How long to wait for a switchover. Clients time out after 30 s.
HANDOVER_TIMEOUT_S = 10  # The other site is considered lost if it does not react within this time.
POLL_INTERVAL_S = 0.2
SWITCHING_MESSAGE = 'the volume is still being switched over to the other site'


def retry_later_error(why):
    # Use the reason "busy", which makes clients retry the request.
    return Failure('refused', f'{why}: try again', 'busy')


def poll_volume(r, volume):
    time.sleep(POLL_INTERVAL_S)
    return r.get_volume(volume['id'])


def wait_for_handover(r, volume):
    """Waits until the other site, which is reachable, has handed the volume over. The client must
    first release the volume at that site; it then becomes usable here a few seconds later.
    """
    began, begun = time.monotonic(), False
    while time.monotonic() - began < (WAIT_S if begun else HANDOVER_TIMEOUT_S):
        now = poll_volume(r, volume)
        if not now.get('target'):
            return
        begun = begun or get_str(now.get('pair'), 'state') == 'switching'
    if begun:
        raise retry_later_error(SWITCHING_MESSAGE)
    raise Failure(
        'refused',
        'the volume is in use at the other site: set its access there to replicationTarget first',
    )


def switch_pair_source(r, volume, there):
    """Changes the replication source of `volume`: to the remote site if `there` is true, and
    otherwise to this site."""
    site = next(
        (
            s
            for s in ([] if there else r.query_daemon('SiteList')['sites'])
            if s['id'] == volume['pair'].get('site_id')
        ),
        None,
    )
    if not there and (not site or get_str(site, 'state') == 'connected'):
        wait_for_handover(r, volume)
        return
    end = time.monotonic() + HANDOVER_TIMEOUT_S
    # Wait until the replication link is reported as down. Until then, the daemon would try to ask
    # the other site for the volume.
    while not there and get_str(poll_volume(r, volume).get('pair'), 'state') == 'active':
        if time.monotonic() >= end:
            raise retry_later_error('the other site is not yet known to be unreachable')
    r.run_job('PairSwitch', WAIT_S, volume=str(volume['id']), accept_data_loss=not there)
    # The switchover has not finished within WAIT_S.
    if bool(poll_volume(r, volume).get('target')) != there:
        raise retry_later_error(SWITCHING_MESSAGE)
