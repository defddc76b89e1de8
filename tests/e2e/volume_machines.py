# SPDX-License-Identifier: GPL-3.0-or-later
"""Machines that boot systemd and have volumes, for which tests/volume/standin.py simulates DRBD and
LVM. The file systems are real. n1 and n2 have the volume group vg0, and n3 is a witness.
"""
from pathlib import Path

import loop_device
from lib import BUILD, sh
from machines import Machines
from standin import TOOLS, FakeStorage

HOSTS = 'n1', 'n2'
CLUSTER = """
cluster = { name = "c"; detection_time = "5s"; stall_timeout = "20s"; };
nodes = (
  { name = "n1"; links = [ "10.0.0.1" ]; },
  { name = "n2"; links = [ "10.0.0.2" ]; },
  { name = "n3"; links = [ "10.0.0.3" ]; witness = true; } );
groups = ();
"""
# The fake creates loop devices at any time, so the node's /dev has a file for each possible one.
CREATE_LOOP_FILES = f"""import os, stat
for n in {loop_device.NUMBERS}: os.mknod(f"dev/loop{{n}}", stat.S_IFBLK | 0o600, os.makedev(7, n))
"""


class VolumeMachines(Machines):
    def __init__(self):
        super().__init__(3)
        # The fake copies the whole volume at each move and snapshot.
        self.memory = f'{self.dir}/memory'
        sh('mount', '--mkdir', '-t', 'tmpfs', 'fake', self.memory)
        self.drbd = FakeStorage(f'{self.memory}/drbd', HOSTS, build=BUILD)
        for node in HOSTS:
            Path(self.dir, node).mkdir(exist_ok=True)
            Path(self.dir, node, 'prepare-root').write_text(self.connect_to_fake(node))

    def connect_to_fake(self, node):
        fake, own = self.drbd, self.drbd.nodes[node].directory
        return f"""
            mount --mkdir --bind {fake.directory} var/fake
            for name in mapper holdfast vg0; do mount --mkdir --bind {own}/$name dev/$name; done
            mount --bind {own}/module sys/module
            python3 -c '{CREATE_LOOP_FILES}'
            cp {fake.program} usr/libexec/holdfast/holdfast-volume
            for name in {' '.join(TOOLS)}; do
                rm -f usr/sbin/$name
                printf '%s\\n' '#!/bin/sh' 'export STANDIN=/var/fake/standin STANDIN_NODE={node}' \\
                    "exec /var/fake/bin/$name \\"\\$@\\"" >usr/sbin/$name
                chmod 755 usr/sbin/$name
            done
            ln -sf /bin/true usr/sbin/thin_check
        """

    def close(self):
        if self.drbd:
            self.kill_all_processes()
            self.drbd.close()
            self.drbd = None
            sh('umount', '--lazy', self.memory)
        super().close()
