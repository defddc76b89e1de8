# SPDX-License-Identifier: GPL-3.0-or-later
"""Disturbances that a single server survives. They must cause no restart and no move."""
import time

from admin_oracles import Violation, check_healthy
from admin_rigs import ADDED, FAILOVER_DELAY, PARK_TIMEOUT
from admin_steps import HOST, action, any_node, is_idle_and_isolated
from disturbances import describe_restarts, must_outlast_outage, must_outlast_pause

BOTH_WAYS = ('iifname', 'oifname')
# The package stops `app` for SECONDS. Like Debian's packages, it does not start a disabled unit.
UPGRADE = r"""mkdir -p package/DEBIAN; cd package/DEBIAN
printf 'Package: soak\nVersion: 1\nArchitecture: all\nMaintainer: a\nDescription: a\n' >control
printf '#!/bin/sh\nsystemctl stop app\n' >preinst
printf '#!/bin/sh\nsleep SECONDS; ! systemctl is-active app\n' >postinst
chmod 755 . preinst postinst; cd; dpkg-deb --build package; dpkg --install package.deb"""
MOUNT = 'mount -i -t fuse -o fd=3,rootmode=40000,user_id={0},group_id={0} nas /srv 3<>/dev/fuse'


def has_idle_app(s, _):
    return 'app' in s.rig.resources and not (s.notes.settings or s.notes.outage or s.edit)


def can_park(s, p):
    return s.rig.parks and is_idle_and_isolated(s, p)


def disconnect(s, nodes, seconds):
    """Returns for how many seconds the nodes were cut off, which is longer on a busy machine."""
    s.note(f'disconnects {", ".join(nodes)} for {seconds} s')
    began = time.monotonic()
    reconnect = s.rig.drop_frames(nodes, BOTH_WAYS, (0, 1))
    s.pause(float(seconds))
    reconnect()
    return time.monotonic() - began


def check_outcome(s, before, is_tolerable):
    s.settle(lambda seen, statuses: check_healthy(statuses))
    s.counts['disturbances ' + ('without a restart' if is_tolerable else 'near a limit')] += 1
    # `service add` chooses the delays of an added group, and a timer's job restarts by itself.
    watched = {name: old for name, old in before.items() if name not in (ADDED.name, 'job')}
    if is_tolerable and (restarts := describe_restarts(watched, s.ledger.newest)):
        raise Violation('needless-restart', restarts)


@action('fault', 3, can_park, lasting=(0.2, 0.3, 0.4, 1, 1.3, 3, PARK_TIMEOUT, PARK_TIMEOUT + 0.3))
def lose_network(s, p):
    before = dict(s.ledger.newest)
    lasted = disconnect(s, s.rig.names, p.lasting)
    check_outcome(s, before, must_outlast_outage(lasted, PARK_TIMEOUT))


@action('fault', 3, can_park, on=any_node, lasting=(0.2, 0.3, 0.4, 0.6, 1.2, 1.3, 1.4))
def pause_node(s, p):
    before, began = dict(s.ledger.newest), time.monotonic()
    s.rig.set_frozen(p.node, True)
    disconnect(s, [p.node], p.lasting)
    s.rig.set_frozen(p.node, False)
    check_outcome(s, before, must_outlast_pause(time.monotonic() - began, FAILOVER_DELAY))


@action('routine', 1, has_idle_app, on=HOST, lasting=(0, 0.5, 3))
def upgrade_package(s, p):
    before = dict(s.ledger.newest)
    if before['app'].node == p.node:
        del before['app']
    if not s.shell(p.node, UPGRADE.replace('SECONDS', str(p.lasting))):
        raise Violation('needless-restart', f'app on {p.node} was started during its upgrade')
    check_outcome(s, before, True)


@action('routine', 1, has_idle_app, on=HOST, user=(0, 1234), lasting=(1, 7))
def mount_share(s, p):
    """Root's mount becomes a leak of isolated services within 7 s. The other one is private."""
    before = dict(s.ledger.newest)
    s.note(f'user {p.user} mounts a share on {p.node} for {p.lasting} s')
    s.rig.run(p.node, MOUNT.format(p.user))
    s.pause(float(p.lasting))
    s.rig.run(p.node, 'umount --lazy /srv')
    check_outcome(s, before, True)
