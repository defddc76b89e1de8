# SPDX-License-Identifier: GPL-3.0-or-later
"""The oracle "no restart or move without need", which the soak tests share. Times are seconds."""

REJOIN = 2.5  # the time that the nodes may need to find each other again


def must_outlast_outage(lasted, park_timeout):
    """Applies while no other node can take the group over (L30, L34)."""
    return lasted < park_timeout - REJOIN


def must_outlast_pause(lasted, failover_delay):
    """Applies while the owner is silent, and another node could take the group over (L34)."""
    return lasted < failover_delay


def describe_restarts(before, after):
    """Compares two maps from the names of services to their instances, which have a `node`."""
    return '; '.join(
        f'{name} on {old.node} was started again on {after[name].node}'
        for name, old in before.items()
        if after[name] != old
    )
