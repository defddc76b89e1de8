# SPDX-License-Identifier: GPL-3.0-or-later
"""Failover for clients that can only say at which site a paired volume is to be used."""
import time

from common import Failure, get_str

WAIT_S = 25  # clients give up after 30 s
HANDOVER_TIMEOUT_S = 10  # a site that is silent for so long is lost
POLL_INTERVAL_S = 0.2
SWITCHING_MESSAGE = 'the volume is still changing to the other site'


def retry_later_error(why):
    return Failure('refused', f'{why}: try again', 'busy')  # the client asks again


def poll_volume(r, volume):
    time.sleep(POLL_INTERVAL_S)
    return r.get_volume(volume['id'])


def wait_for_handover(r, volume):
    """A site that we hear gives the volume up first: then it comes by itself, a few seconds later."""
    began, begun = time.monotonic(), False
    while time.monotonic() - began < (WAIT_S if begun else HANDOVER_TIMEOUT_S):
        now = poll_volume(r, volume)
        if not now.get('target'):
            return
        begun = begun or get_str(now.get('pair'), 'state') == 'switching'
    if begun:
        raise retry_later_error(SWITCHING_MESSAGE)
    raise Failure('refused', 'the volume is in use at the other site: set its access there to replicationTarget first')


def switch_pair_source(r, volume, there):
    """The paired `volume` is to be used at the other site from now on, or here."""
    site = next((s for s in ([] if there else r.query_daemon('SiteList')['sites']) if s['id'] == volume['pair'].get('site_id')), None)
    if not there and (not site or get_str(site, 'state') == 'connected'):
        wait_for_handover(r, volume)
        return
    end = time.monotonic() + HANDOVER_TIMEOUT_S
    while not there and get_str(poll_volume(r, volume).get('pair'), 'state') == 'active':  # as long as the link seems to be there, the agent would ask the other site
        if time.monotonic() >= end:
            raise retry_later_error('the link to the other site is not known to be cut yet')
    r.run_job('PairSwitch', WAIT_S, volume=str(volume['id']), accept_data_loss=not there)
    if bool(poll_volume(r, volume).get('target')) != there:  # it took longer than we wait
        raise retry_later_error(SWITCHING_MESSAGE)
