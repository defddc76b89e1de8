# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the listener of `holdfast observe` with corrupt or excessive input: packets from unknown
hosts and address changes from the kernel.
"""
import errno
import random
import socket
import struct
import types

import pytest

from holdfast_import import address_watch
from holdfast_import.owners import OwnershipTracker

IPV4_ADDRESS, IPV6_ADDRESS = '192.0.2.100', '2001:db8::100'


def address_announcement(address, mac):
    if ':' in address:
        return struct.pack(
            '!BBHI16sBB6s', 136, 0, 0, 0, socket.inet_pton(socket.AF_INET6, address), 2, 1, mac
        )
    return struct.pack('!HHBBH6s4s10x', 1, 0x800, 6, 4, 2, mac, socket.inet_aton(address))


class FakeNetwork:
    """A listener for one address, with a socket pair in place of the network."""

    def __init__(self, address):
        self.questions = 0
        prober = address_watch.NdpProber if ':' in address else address_watch.ArpProber
        self.ear = object.__new__(prober)
        self.ear.sock, self.other = socket.socketpair(
            socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK
        )
        self.ear.mac, self.ear.send_probe = bytes(6), self.asked
        self.listener = address_watch.Listener([], {})
        self.watched = address_watch.WatchedAddress(
            OwnershipTracker(address, lambda _, text, *machines: text.format(*machines)),
            1,
            self.ear,
            0,
        )
        self.listener.watched[address] = self.watched
        self.listener.floating.add(address)

    def asked(self, *_):
        self.questions += 1

    def send(self, packet):
        self.other.send(packet)
        self.listener.process_input(self.ear)

    def turn(self):
        now = address_watch.time.monotonic()
        self.listener.expire_silent_owners(now)
        self.watched.send_probe(now)

    def close(self):
        for one in (self.listener, self.ear.sock, self.other):
            one.close()


def corrupt_packet(data, rng):
    data = bytearray(data)
    for _ in range(rng.choice((0, 0, 1, 4))):
        data[rng.randrange(len(data))] = rng.randrange(256)
    return bytes(
        rng.choice((data, data, data[: rng.randrange(len(data))], data + rng.randbytes(40)))
    )


def feed_corrupt_packets(rng):
    address = rng.choice((IPV4_ADDRESS, IPV6_ADDRESS))
    wire = FakeNetwork(address)
    for _ in range(200):
        wire.send(
            corrupt_packet(
                address_announcement(address, bytes([2, 0, 0, 0, 0, rng.randrange(4)])), rng
            )
        )
        for _ in range(rng.choice((0, 0, 1, address_watch.MISSED_PROBES_MAX + 1))):
            wire.turn()
    wire.watched.owners.finish(address_watch.time.monotonic())
    wire.close()


def test_damaged_packets():
    """No packet makes the listener raise an exception."""
    for seed in range(1, 101):
        print(f'seed {seed}')
        feed_corrupt_packets(random.Random(seed))


@pytest.mark.parametrize('address', [IPV4_ADDRESS, IPV6_ADDRESS])
def test_probes_are_limited_with_many_macs(address):
    """An attacker with many MAC addresses cannot make this node flood the network with probes."""
    wire = FakeNetwork(address)
    for n in range(1000):
        wire.send(address_announcement(address, struct.pack('!HI', 0x200, n)))
    wire.turn()
    assert 2 <= wire.questions <= 20, f'{wire.questions} questions at once'
    wire.close()


def test_netlink_overrun_rereads_addresses():
    """After the kernel has dropped notifications, the listener reads all addresses again."""

    def overrun(_):
        raise OSError(errno.ENOBUFS, 'No buffer space available')

    kernel = address_watch.NetlinkMonitor()
    kernel.addresses[IPV4_ADDRESS, 0] = 24
    kernel.sock = types.SimpleNamespace(recv=overrun, close=kernel.sock.close)
    assert list(kernel.read_changes()), 'nobody is told'
    assert (
        IPV4_ADDRESS,
        0,
    ) not in kernel.addresses, 'an address that has gone meanwhile is still there'
    list(kernel.read_changes())
    kernel.sock.close()
