# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster that most users have: two nodes and a witness, as `setup` and `service add` write it.
"""
import contextlib
import os
import signal

from lib import VIP, Cluster, sh

WITNESS = 'n3'
# These nodes have no systemd, so a script takes the place of the unit.
UNIT = """#!/bin/sh
pid=${0%/*}/unit-$(readlink /proc/self/ns/net).pid
if [ "$1" = start ]; then setsid sleep infinity >/dev/null 2>&1 & echo $! >"$pid"
elif [ -e "$pid" ]; then kill "$(cat "$pid")"; rm "$pid"; fi
exit 0
"""


def install_unit(directory):
    with open(f'{directory}/unit', 'w', encoding='ascii') as unit:
        unit.write(UNIT)
    os.chmod(f'{directory}/unit', 0o755)


def isolated_service(directory, address):
    """Returns a resource that runs the script of install_unit(), after the resource `address`."""
    return f'''
  {{ type = "exec"; name = "app"; depends = "{address}"; isolate_on_quorum_loss = true;
    start = [ "{directory}/unit", "start" ]; stop = [ "{directory}/unit", "stop" ]; }}'''


class UsualCluster(Cluster):
    """Has the default timing, and the group "web" with a floating IP and an isolated service.

    Isolation and holdfast-witness need root. For other users, the witness runs holdfastd, and the
    group has only its floating IP.
    """

    def __init__(self, is_root=True):
        super().__init__(witnesses=[WITNESS], keyless=is_root, detection=None)
        self.has_bpffs = is_root

    def make_net(self):
        super().make_net()
        install_unit(self.dir)

    def default_groups(self):
        resources = f'{{ type = "fip"; name = "fip1"; address = "{VIP}/24"; }}'
        if self.has_bpffs:
            resources += f', {isolated_service(self.dir, "fip1")}'
        return f'( {{ name = "web"; park_timeout = "1m"; resources = ( {resources} ); }} )'

    def write_config(self, node, text=None):
        super().write_config(node, text)
        os.chmod(f'{self.dir}/{node}/conf', 0o600)  # It has the key of the witness.

    def power_off(self, node):
        """The service has a cgroup and a session of its own, and would outlive the daemon."""
        super().power_off(node)
        for pid in sh('ip', 'netns', 'pids', self.ns(node)).stdout.split():
            with contextlib.suppress(ProcessLookupError):
                os.kill(int(pid), signal.SIGKILL)

    def wait_stable(self):
        """The service starts after the address, and is part of a stable cluster."""
        owner = super().wait_stable()
        self.wait_group(owner, 'web')
        return owner
