# SPDX-License-Identifier: GPL-3.0-or-later
"""Network faults. All are injected in the network switch, so that they persist when a node reboots.
"""
import contextlib
import ctypes
import heapq
import itertools
import os
import select
import socket
import struct
import threading
import time

from lib import VIP, sh

# probe.c uses these ports for the requests that it sends to the MAC address of each node.
OBSERVER_PORTS = '41000-41039'
CLONE_NEWNET = 0x40000000
ETH_P_ARP = 0x0806

NETLINK_NETFILTER = 12
NFULNL_MSG_CONFIG = 4 << 8 | 1
NFULA_CFG_CMD, NFULA_CFG_MODE, NFULA_CFG_QTHRESH = 1, 2, 5
NFULNL_CFG_CMD_BIND, NFULNL_COPY_PACKET = 1, 2
NFULA_IFINDEX_PHYSOUTDEV, NFULA_PAYLOAD, NFULA_L2HDR = 7, 9, 21
SOL_NETLINK, NETLINK_NO_ENOBUFS = 270, 5


def netlink_attribute(kind, value):
    return struct.pack('HH', 4 + len(value), kind) + value + bytes(-len(value) % 4)


def logged_frames(data):
    """Yields the output interface's index and the frame of each NFLOG message in `data`."""
    while data:
        (length,) = struct.unpack_from('I', data)
        attributes, at = {}, 20
        while at < length:
            size, kind = struct.unpack_from('HH', data, at)
            attributes[kind & 0x3FFF] = data[at + 4 : at + size]
            at += size + -size % 4
        yield (
            int.from_bytes(attributes[NFULA_IFINDEX_PHYSOUTDEV], 'big'),
            attributes[NFULA_L2HDR] + attributes[NFULA_PAYLOAD],
        )
        data = data[length + -length % 4 :]


def with_udp_checksum(frame):
    """Fills in the checksum of a UDP/IPv4 frame, which veth omits because of checksum offload."""
    if frame[12:15] != b'\x08\x00\x45' or frame[23] != socket.IPPROTO_UDP:
        return frame
    words = frame[26:34] + b'\0\x11' + frame[38:40] + frame[34:40] + frame[42:]
    total = int.from_bytes(words + bytes(len(words) % 2), 'big') % 0xFFFF
    return frame[:40] + (0xFFFF - total).to_bytes(2, 'big') + frame[42:]


def port_set(ports):
    return '{ ' + ', '.join(f'"{port}"' for port in ports) + ' }'


class Switch:
    """Injects network faults. Each fault method is a context manager that removes the fault on
    exit."""

    def __init__(self, namespace):
        self.namespace = namespace
        self.numbers = itertools.count(1)

    def run(self, *command, **options):
        return sh('ip', 'netns', 'exec', self.namespace, *command, **options)

    @contextlib.contextmanager
    def rules(self, *rules, hook='forward', priority=0):
        """Applies nftables rules to all frames except those of the observer, which must always be
        able to reach every node."""
        table = f'fault{next(self.numbers)}'
        self.run(
            'nft',
            '-f',
            '-',
            input='\n'.join(
                [
                    f'table bridge {table} {{',
                    'chain frames {',
                    f'type filter hook {hook} priority {priority}',
                    f'udp sport {OBSERVER_PORTS} accept',
                    f'udp dport {OBSERVER_PORTS} accept',
                    *rules,
                    '}',
                    '}',
                    '',
                ]
            ),
        )
        try:
            yield
        finally:
            self.run('nft', 'delete', 'table', 'bridge', table)

    @contextlib.contextmanager
    def queue(self, port, kbit, milliseconds):
        """Limits the bandwidth towards a host, with a queue of limited capacity."""
        # The port is missing while its node has no power.
        self.run(
            'tc',
            'qdisc',
            'replace',
            'dev',
            port,
            'root',
            'tbf',
            'rate',
            f'{kbit}kbit',
            'burst',
            '2k',
            'latency',
            f'{milliseconds}ms',
            check=False,
        )
        try:
            yield
        finally:
            self.run('tc', 'qdisc', 'del', 'dev', port, 'root', check=False)

    @contextlib.contextmanager
    def thread(self, work):
        """Runs `work(ready, done)` in a thread in the switch's namespace. Both arguments are
        Events.
        """
        ready, done, errors = threading.Event(), threading.Event(), []

        def main():
            try:
                with open(f'/run/netns/{self.namespace}', 'rb') as namespace:
                    if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET):
                        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
                work(ready, done)
            except Exception as error:
                errors.append(error)
            ready.set()

        thread = threading.Thread(target=main, daemon=True)
        thread.start()
        ready.wait()
        try:
            yield
        finally:
            done.set()
            thread.join()
        if errors:
            raise errors[0]

    @contextlib.contextmanager
    def delay(self, matches, seconds):
        """Delays each ARP, ICMP and UDP frame by `seconds()`, and flushes the queue on exit.

        This does not use netem, which the kernel may lack. A rule that runs after all others drops
        each frame and passes a copy to a thread. The thread later sends the copy through the same
        port.
        """
        group = next(self.numbers)

        def forward(ready, done):
            with socket.socket(
                socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER
            ) as log, socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0) as wire:

                def send(index, frame):
                    with contextlib.suppress(OSError):  # the port may be down or gone
                        wire.sendto(with_udp_checksum(frame), (socket.if_indextoname(index), 0))

                body = (
                    struct.pack('!BBH', 0, 0, group)
                    + netlink_attribute(NFULA_CFG_CMD, bytes([NFULNL_CFG_CMD_BIND]))
                    + netlink_attribute(
                        NFULA_CFG_MODE, struct.pack('!IBx', 2048, NFULNL_COPY_PACKET)
                    )
                    + netlink_attribute(NFULA_CFG_QTHRESH, struct.pack('!I', 1))
                )
                log.setsockopt(SOL_NETLINK, NETLINK_NO_ENOBUFS, 1)
                log.send(struct.pack('IHHII', 16 + len(body), NFULNL_MSG_CONFIG, 5, 0, 0) + body)
                if error := -struct.unpack_from('i', log.recv(4096), 16)[0]:
                    raise OSError(error, f'cannot bind to NFLOG: {os.strerror(error)}')
                ready.set()
                delayed = []
                while not done.is_set():
                    wait = min(0.05, max(0, delayed[0][0] - time.monotonic())) if delayed else 0.05
                    if select.select([log], [], [], wait)[0]:
                        for index, frame in logged_frames(log.recv(65536)):
                            heapq.heappush(delayed, (time.monotonic() + seconds(), index, frame))
                    while delayed and delayed[0][0] <= time.monotonic():
                        send(*heapq.heappop(delayed)[1:])
                for _, index, frame in sorted(delayed):
                    send(index, frame)

        rules = [
            f'{match} {protocol} log group {group} drop'
            for match in matches
            for protocol in ('ether type arp', 'ip protocol { icmp, udp }')
        ]
        with self.thread(forward), self.rules(*rules, priority=100):
            yield

    def arp_proxy(self, mac):
        """Answers ARP requests for the floating IP with `mac`, as ARP suppression does."""
        mac, address = bytes.fromhex(mac.replace(':', '')), socket.inet_aton(VIP)

        def answer(ready, done):
            with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0) as bridge:
                bridge.bind(('br0', ETH_P_ARP))
                ready.set()
                while not done.is_set():
                    if not select.select([bridge], [], [], 0.05)[0]:
                        continue
                    frame = bridge.recv(2048)
                    if frame[20:22] == b'\0\1' and frame[38:42] == address != frame[28:32]:
                        bridge.send(
                            frame[6:12]
                            + mac
                            + frame[12:20]
                            + b'\0\2'
                            + mac
                            + address
                            + frame[22:32]
                        )

        return self.thread(answer)
