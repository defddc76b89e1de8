# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests whether floating IPs answer on the network, for `holdfast cutover`.

An address of another node is probed with ARP or neighbour discovery. An address of this node would
always answer locally. It therefore pings other hosts, whose replies have to find their way back to
the address as a client's packets do.
"""
import contextlib
import os
import select
import socket
import struct
import time

from . import address_watch
from .owners import OwnershipTracker

ROUND_S = 0.25
ECHO_REQUEST = {socket.AF_INET: 8, socket.AF_INET6: 128}
ECHO_REPLY = {socket.AF_INET: 0, socket.AF_INET6: 129}
ALL_NODES = 'ff02::1'


def make_echo_request(family, token):
    packet = struct.pack('!BBH', ECHO_REQUEST[family], 0, 0) + token
    total = sum(struct.unpack(f'!{len(packet) // 2}H', packet))
    # The kernel overwrites the checksum for IPv6.
    return packet[:2] + struct.pack('!H', 0xFFFF - total % 0xFFFF) + token


def open_ping_socket(stack, address, index):
    if ':' not in address:
        sock = stack.enter_context(socket.socket(type=socket.SOCK_RAW, proto=socket.IPPROTO_ICMP))
        sock.bind((address, 0))
        return sock
    sock = stack.enter_context(
        socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
    )
    sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_LOOP, 0)
    sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_IF, index)
    sock.bind((address, 0, 0, index))
    return sock


def ping_from(addresses, hosts):
    """Returns the local addresses that receive a reply from one of `hosts` within one round.
    `addresses` maps each address to its interface index."""
    answering, waiting, poll = set(), {}, select.poll()
    with contextlib.ExitStack() as stack:
        for address, index in addresses.items():
            with contextlib.suppress(OSError):  # the address has just been removed
                sock, token = open_ping_socket(stack, address, index), os.urandom(12)
                waiting[sock.fileno()] = address, sock, token
                poll.register(sock, select.POLLIN)
                sock.setblocking(False)
                for host in [*hosts, ALL_NODES]:
                    if (':' in host) == (':' in address):
                        with contextlib.suppress(OSError):  # there is no route to this host
                            sock.sendto(make_echo_request(sock.family, token), (host, 0))
        end = time.monotonic() + ROUND_S
        while len(answering) < len(waiting) and (left := end - time.monotonic()) > 0:
            for descriptor, _ in poll.poll(left * 1000):
                address, sock, token = waiting[descriptor]
                with contextlib.suppress(OSError):
                    reply = sock.recv(2048)[-4 - len(token) :]
                    if reply[4:] == token and reply[0] == ECHO_REPLY[sock.family]:
                        answering.add(address)
    return answering


def resolve(addresses):
    """Returns the addresses for which another host answers ARP or ND within one round."""
    owners = [OwnershipTracker(address, lambda *_: None) for address in addresses]
    with contextlib.closing(address_watch.Listener(owners, {})) as listener:
        end = time.monotonic() + ROUND_S
        while time.monotonic() < end and not all(one.runs for one in owners):
            listener.process_events()
    return {one.address for one in owners if one.runs}


def find_answering(addresses, hosts, seconds):
    """Returns those of `addresses` that answer within `seconds`. `hosts` are addresses of other
    machines that may reply to pings."""
    missing, end = set(addresses), time.monotonic() + seconds
    while missing and time.monotonic() < end:
        kernel = address_watch.NetlinkMonitor()
        kernel.sock.close()
        local = dict(list(kernel.addresses))
        remote = missing - set(local)
        missing -= ping_from(
            {address: local[address] for address in missing - remote},
            [host for host in hosts if host not in local],
        )
        missing -= resolve(remote)
    return set(addresses) - missing


def find_duplicate(addresses, seconds):
    """Returns the first of `addresses` that two hosts hold at once within `seconds`, or None."""
    owners = [OwnershipTracker(address, lambda *_: None) for address in addresses]
    with contextlib.closing(address_watch.Listener(owners, {})) as listener:
        # A new owner that does not announce itself is found by the next broadcast probe.
        end = time.monotonic() + seconds + address_watch.BROADCAST_INTERVAL_S
        while listener.watched and time.monotonic() < end:
            listener.process_events()
            for one in owners:
                if one.dual_since is not None:
                    return one.address
    return None
