# SPDX-License-Identifier: GPL-3.0-or-later
"""Site failover for clients that can only select the site at which a paired volume is used."""
import time

from common import Failure, get_str

WAIT_S = 25  # clients time out after 30 s
HANDOVER_TIMEOUT_S = 10  # a site that does not react for this long counts as lost
POLL_INTERVAL_S = 0.2
SWITCHING_MESSAGE = 'the volume is still changing to the other site'


def retry_later_error(why):
    return Failure('refused', f'{why}: try again', 'busy')  # clients retry after this error


def poll_volume(r, volume):
    time.sleep(POLL_INTERVAL_S)
    return r.get_volume(volume['id'])


def wait_for_handover(r, volume):
    """Waits for a reachable site to hand the volume over. The other site must give it up first, and
    the volume then arrives automatically a few seconds later.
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
    """Makes the remote site the source of the paired `volume` if `there` is true, otherwise this
    site.
    """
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
    # While the link appears to be up, the daemon would try to ask the other site.
    while not there and get_str(poll_volume(r, volume).get('pair'), 'state') == 'active':
        if time.monotonic() >= end:
            raise retry_later_error('the link to the other site is not known to be cut yet')
    r.run_job('PairSwitch', WAIT_S, volume=str(volume['id']), accept_data_loss=not there)
    if bool(poll_volume(r, volume).get('target')) != there:  # the switch takes longer than WAIT_S
        raise retry_later_error(SWITCHING_MESSAGE)
