# SPDX-License-Identifier: GPL-3.0-or-later
"""Two nodes with a LAN and a direct cable, and the machine n3 behind a slow and lossy route.

The client is the router. This kernel may lack netem, so a thread carries the frames between two TAP
devices.
"""
import collections
import fcntl
import os
import random
import select
import struct
import threading
import time

from lib import sh
from machines import Machines

WITNESS, WITNESS_ADDRESS, ROUTER_ADDRESS = 'n3', '10.5.0.3', '10.5.0.1'
TUNSETIFF, IFF_TAP_NO_PI = 0x400454CA, 0x1002


class SlowLine(threading.Thread):
    """`delay` in seconds and the probability `loss` apply to each direction, and may be changed."""

    def __init__(self, names):
        super().__init__(daemon=True)
        self.delay, self.loss, self.ended = 0.03, 0.03, False
        self.ends = [os.open('/dev/net/tun', os.O_RDWR) for _ in names]
        for fd, name in zip(self.ends, names):
            fcntl.ioctl(fd, TUNSETIFF, struct.pack('16sH', name.encode(), IFF_TAP_NO_PI))

    def run(self):
        # The load of the test machine must not add to the delay.
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
        queue = collections.deque()
        while not self.ended:
            wait = min(0.1, max(0, queue[0][0] - time.monotonic())) if queue else 0.1
            for fd in select.select(self.ends, [], [], wait)[0]:
                frame, other = os.read(fd, 2048), sum(self.ends) - fd
                if random.random() >= self.loss:
                    queue.append((time.monotonic() + self.delay, other, frame))
            while queue and queue[0][0] <= time.monotonic():
                os.write(*queue.popleft()[1:])

    def stop(self):
        self.ended = True
        self.join()
        for fd in self.ends:
            os.close(fd)


class FarWitness(Machines):
    def __init__(self):
        super().__init__(3)
        self.line = None

    def make_net(self):
        super().make_net()
        names = [f'{self.prefix}{side}' for side in 'ab']
        self.line = SlowLine(names)
        for name, host in zip(names, ('sw', 'c')):
            sh('ip', 'link', 'set', name, 'netns', self.ns(host), 'name', 'wan')
        self.ip('sw', 'link add brw up type bridge', 'link set wan master brw up')
        self.ip('c', 'link del eth1', 'link set wan up', f'addr add {ROUTER_ADDRESS}/24 dev wan')
        self.run_in('c', 'sysctl', '-qw', 'net.ipv4.ip_forward=1')
        self.move_away()
        self.line.start()

    def make_host(self, name):
        super().make_host(name)
        if name == WITNESS and self.line:
            self.move_away()

    def move_away(self):
        self.ip('sw', f'link set p{WITNESS}-0 master brw')
        self.ip(
            WITNESS,
            'link del eth1',
            'addr flush dev eth0',
            f'addr add {WITNESS_ADDRESS}/24 dev eth0',
            f'route add default via {ROUTER_ADDRESS}',
        )

    def close(self):
        if self.line:
            self.line.stop()
        super().close()
