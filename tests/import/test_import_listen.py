# SPDX-License-Identifier: GPL-3.0-or-later
"""What `holdfast beside` hears while it runs, damaged and too much: packets of strangers, and changes of the kernel."""
import errno
import random
import socket
import struct
import types

import pytest

import listen
from owners import Owners

FOUR, SIX = '192.0.2.100', '2001:db8::100'


def claim(address, mac):
    if ':' in address:
        return struct.pack('!BBHI16sBB6s', 136, 0, 0, 0, socket.inet_pton(socket.AF_INET6, address), 2, 1, mac)
    return struct.pack('!HHBBH6s4s10x', 1, 0x800, 6, 4, 2, mac, socket.inet_aton(address))


class Wire:
    """A listener for one address, whose network is a pair of sockets."""

    def __init__(self, address):
        self.questions = 0
        self.ear = object.__new__(listen.Neighbours if ':' in address else listen.Arp)
        self.ear.sock, self.other = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self.ear.mac, self.ear.ask = bytes(6), self.asked
        self.listener = listen.Listener([], {})
        self.watched = listen.Watched(Owners(address, lambda _, text, *machines: text.format(*machines)), 1, self.ear, 0)
        self.listener.watched[address] = self.watched
        self.listener.floating.add(address)

    def asked(self, *_):
        self.questions += 1

    def send(self, packet):
        self.other.send(packet)
        self.listener.take(self.ear)

    def turn(self):
        now = listen.time.monotonic()
        self.listener.judge(now)
        self.watched.ask(now)

    def close(self):
        for one in (self.listener, self.ear.sock, self.other):
            one.close()


def damage(data, rng):
    data = bytearray(data)
    for _ in range(rng.choice((0, 0, 1, 4))):
        data[rng.randrange(len(data))] = rng.randrange(256)
    return bytes(rng.choice((data, data, data[:rng.randrange(len(data))], data + rng.randbytes(40))))


def damaged_packets(rng):
    address = rng.choice((FOUR, SIX))
    wire = Wire(address)
    for _ in range(200):
        wire.send(damage(claim(address, bytes([2, 0, 0, 0, 0, rng.randrange(4)])), rng))
        for _ in range(rng.choice((0, 0, 1, listen.SILENT + 1))):
            wire.turn()
    wire.watched.owners.finish(listen.time.monotonic())
    wire.close()


def test_damaged_packets():
    """No packet makes the listener raise an exception."""
    for seed in range(1, 101):
        print(f'seed {seed}')
        damaged_packets(random.Random(seed))


@pytest.mark.parametrize('address', [FOUR, SIX])
def test_many_machines(address):
    """One stranger with many MAC addresses does not have this node fill the network with questions."""
    wire = Wire(address)
    for n in range(1000):
        wire.send(claim(address, struct.pack('!HI', 0x200, n)))
    wire.turn()
    assert 2 <= wire.questions <= 20, f'{wire.questions} questions at once'
    wire.close()


def test_too_many_changes():
    """The kernel has dropped some: all addresses are read anew."""
    def overrun(_):
        raise OSError(errno.ENOBUFS, 'No buffer space available')
    kernel = listen.Kernel()
    kernel.addresses[FOUR, 0] = 24
    kernel.sock = types.SimpleNamespace(recv=overrun, close=kernel.sock.close)
    assert list(kernel.changes()), 'nobody is told'
    assert (FOUR, 0) not in kernel.addresses, 'an address that has gone meanwhile is still there'
    list(kernel.changes())
    kernel.sock.close()
