# SPDX-License-Identifier: GPL-3.0-or-later
"""Detects which machines hold floating IPs, without help from the cluster manager.

This module watches the local addresses, listens to ARP and neighbour discovery, and sends ordinary
address resolution requests. The requests carry a local source address. Otherwise they would look
like duplicate address detection, and a node that is about to take over the address would consider
it in use."""
import contextlib
import errno
import ipaddress
import select
import socket
import struct
import time

PROBE_INTERVAL_S = 0.05  # between probes to a known owner of an address
BROADCAST_INTERVAL_S = 1  # between broadcast probes, which find additional owners
# An address without an owner is probed by broadcast at the fast rate for this long.
FAST_BROADCAST_S = 60
# After this many unanswered probes, a machine is assumed to have lost the address.
MISSED_PROBES_MAX = 4
PROBES_PER_SECOND_MAX = 200  # for all addresses together
# The maximum number of owners tracked per address. It limits the probe traffic that an attacker can
# cause by forging replies from many MAC addresses.
MACHINES_MAX = 8

ETH_P_ARP, ARPHRD_ETHER, ICMPV6_FILTER = 0x806, 1, 1
SO_TIMESTAMPNS = 35
NEWLINK, GETLINK, NEWADDR, DELADDR, GETADDR = 16, 18, 20, 21, 22
LINK, IPV4, IPV6 = 0x1, 0x10, 0x100  # netlink multicast groups
IFLA_LINK, IFLA_LINKINFO, IFLA_INFO_KIND = 5, 18, 1
LOWER_UP = 0x10000
HERE = 'here'


def receive_timestamped(sock):
    """Yields (data, kernel receive time on the time.monotonic() scale) for all pending packets."""
    with contextlib.suppress(OSError):  # no more packets, or the interface went down
        while True:
            data, more, _, _ = sock.recvmsg(65536, 64)
            at = time.monotonic()
            for level, kind, stamp in more:
                if (level, kind) == (socket.SOL_SOCKET, SO_TIMESTAMPNS):
                    seconds, ns = struct.unpack('qq', stamp[:16])
                    at = min(at, seconds + ns / 1e9 - time.time() + time.monotonic())
            yield data, at


def parse_attributes(data):
    """Returns {type: payload} for a sequence of netlink attributes."""
    found, at = {}, 0
    while at + 4 <= len(data):
        size, kind = struct.unpack_from('=HH', data, at)
        found[kind & 0x3FFF] = data[at + 4 : at + size]
        at += max(4, (size + 3) & ~3)
    return found


class NetlinkMonitor:
    """Tracks the addresses and link states of this node through netlink."""

    def __init__(self):
        # Interface indexes: `down` are without carrier, and `links` are being monitored.
        self.down, self.links = set(), set()
        self.load_addresses()

    def load_addresses(self):
        """Reads all addresses through a new socket, because changes queued on the old one would be
        stale.
        """
        self.sock = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE)
        self.sock.bind((0, LINK | IPV4 | IPV6))
        self.addresses = {}  # (address, interface index): prefix length
        self.parents = {}  # the underlying interface of each macvlan and ipvlan interface
        try:
            for request, size in ((GETLINK, 32), (GETADDR, 24)):
                self.sock.sendall(struct.pack('=IHHI', size, request, 0x301, 1).ljust(size, b'\0'))
                while self.process_input(self.sock.recv(65536)):
                    pass
        except OSError as error:
            if error.errno != errno.ENOBUFS:
                raise
            self.sock.close()
            self.load_addresses()
            return
        self.sock.setblocking(False)
        for index in list(self.links):
            self.request_link_state(index)

    def request_link_state(self, index):
        self.links.add(index)
        self.sock.sendall(struct.pack('=IHHIIBBHiII', 32, GETLINK, 1, 2, 0, 0, 0, 0, index, 0, 0))

    def process_input(self, data):
        """Applies a buffer of netlink messages. Returns False at the end of a dump."""
        while len(data) >= 16:
            size, kind = struct.unpack_from('=IH', data)
            body, data = data[16:size], data[(size + 3) & ~3 or 16 :]
            if kind == 3:
                return False
            if kind == NEWLINK:
                index, flags = struct.unpack_from('=iI', body, 4)
                (self.down.discard if flags & LOWER_UP else self.down.add)(index)
                found = parse_attributes(body[16:])
                link_kind = parse_attributes(found.get(IFLA_LINKINFO, b'')).get(IFLA_INFO_KIND)
                if link_kind in (b'macvlan\0', b'ipvlan\0') and IFLA_LINK in found:
                    self.parents[index] = struct.unpack('=i', found[IFLA_LINK])[0]
            elif kind in (NEWADDR, DELADDR):
                self.apply_address_message(kind, body)
        return True

    def apply_address_message(self, kind, body):
        _, prefix, _, _, index = struct.unpack_from('=BBBBI', body)
        found = parse_attributes(body[8:])
        # Prefer IFA_LOCAL, because IFA_ADDRESS is the remote end of a point-to-point link.
        key = str(ipaddress.ip_address(found.get(2, found.get(1)))), index
        if kind == NEWADDR:
            self.addresses[key] = prefix
        else:
            self.addresses.pop(key, None)

    def read_changes(self):
        """Applies pending netlink messages and yields after each, so that the caller also sees an
        address that was added and quickly removed again."""
        try:
            while True:
                self.process_input(self.sock.recv(65536))
                yield
        except BlockingIOError:
            pass
        except OSError:  # the socket buffer has overflowed
            self.sock.close()
            self.load_addresses()
            yield

    def has_address(self, address, index):
        """Returns whether the address is on the interface, or on one that keepalived has created
        on top of it for use_vmac or use_ipvlan."""
        children = [child for child, parent in self.parents.items() if parent == index]
        return any((address, one) in self.addresses for one in [index, *children])

    def find_interface_for(self, address):
        """Returns the index of the interface whose subnet contains `address`, or None."""
        address = ipaddress.ip_address(address)
        for (own, index), prefix in self.addresses.items():
            if address in ipaddress.ip_interface(f'{own}/{prefix}').network:
                return index
        return None


class ArpProber:
    """Probes IPv4 addresses on one interface with ARP."""

    def __init__(self, name):
        self.sock = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK, 0)
        self.sock.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self.sock.bind((name, ETH_P_ARP))
        self.name, self.mac = name, self.sock.getsockname()[4]
        self.is_ethernet = self.sock.getsockname()[3] == ARPHRD_ETHER

    def send_probe(self, address, own, to=None):
        """Sends an ARP request for `address`, by broadcast or to the MAC address `to`."""
        if self.is_ethernet and own:
            packet = struct.pack(
                '!HHBBH6s4s6s4s',
                1,
                0x800,
                6,
                4,
                1,
                self.mac,
                socket.inet_aton(own),
                bytes(6),
                socket.inet_aton(address),
            )
            with contextlib.suppress(OSError):  # sending fails while the interface is down
                self.sock.sendto(packet, (self.name, ETH_P_ARP, 0, 0, to or b'\xff' * 6))

    def read_claims(self):
        """Yields (address, MAC address of the machine that claims it, time) for each received
        packet.
        """
        for data, at in receive_timestamped(self.sock):
            if data[:6] == b'\0\1\x08\0\6\4' and len(data) >= 28 and data[8:14] != self.mac:
                yield socket.inet_ntoa(data[14:18]), data[8:14], at


class NdpProber:
    """Probes IPv6 addresses on one interface. Probes go to the solicited-node multicast group,
    which few machines receive.
    """

    def __init__(self, name):
        self.sock = socket.socket(
            socket.AF_INET6, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.IPPROTO_ICMPV6
        )
        self.sock.setsockopt(
            socket.IPPROTO_ICMPV6,
            ICMPV6_FILTER,
            struct.pack('=8I', *(0xFFFFFFFF ^ (256 if i == 4 else 0) for i in range(8))),
        )
        self.sock.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, name.encode())
        self.sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        self.index = socket.if_nametoindex(name)
        with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, 0) as link:
            link.bind((name, 0))
            self.mac = link.getsockname()[4]
            self.is_ethernet = link.getsockname()[3] == ARPHRD_ETHER

    def send_probe(self, address, _own, _to=None):
        target = socket.inet_pton(socket.AF_INET6, address)
        group = socket.inet_ntop(
            socket.AF_INET6, bytes.fromhex('ff0200000000000000000001ff') + target[13:]
        )
        with contextlib.suppress(OSError):
            self.sock.sendto(
                struct.pack('!BBHI16sBB6s', 135, 0, 0, 0, target, 1, 1, self.mac),
                (group, 0, 0, self.index),
            )

    def read_claims(self):
        for data, at in receive_timestamped(self.sock):
            if (
                len(data) >= 32
                and data[0] == 136
                and data[24:26] == b'\2\1'
                and data[26:32] != self.mac
            ):
                yield socket.inet_ntop(socket.AF_INET6, data[8:24]), data[26:32], at


class WatchedAddress:
    """The probe state of one address: its known owners and their unanswered probes."""

    def __init__(self, owners, index, ear, now):
        self.owners, self.index, self.ear = owners, index, ear
        # maps each owner's MAC address to the number of probes since its last reply
        self.asked = {}
        self.last_broadcast, self.began = 0, now
        # The source address of probes, whether this node has the address, and whether observation
        # is impossible.
        self.own, self.here, self.unobservable = None, False, False

    def send_probe(self, now):
        for machine in self.asked:
            self.ear.send_probe(self.owners.address, self.own, machine)
            self.asked[machine] += 1
        here, free = HERE in self.owners.runs, now - (self.owners.free or self.began)
        if (
            now - self.last_broadcast >= BROADCAST_INTERVAL_S
            or not self.asked
            and not here
            and free < FAST_BROADCAST_S
        ):
            self.ear.send_probe(self.owners.address, self.own)
            self.last_broadcast = now


class Listener:
    def __init__(self, owners, interfaces):
        """`interfaces` maps addresses to interface names, as far as they are known."""
        self.kernel, self.probers, self.watched, self.unseen = NetlinkMonitor(), {}, {}, []
        self.floating = {one.address for one in owners}
        # maps a MAC address to an IP address of that machine that is not a floating IP
        self.stations = {}
        self.next = self.began = time.monotonic()
        for one in owners:
            name = interfaces.get(one.address)
            try:
                index = (
                    socket.if_nametoindex(name)
                    if name
                    else self.kernel.find_interface_for(one.address)
                )
            except OSError:
                index = None
            prober = index and self.get_prober(index, ':' in one.address)
            if prober and prober.is_ethernet and self.pick_source_address(index, one.address):
                self.watched[one.address] = WatchedAddress(one, index, prober, self.next)
            else:
                self.unseen.append(one.address)
        self.pause = max(PROBE_INTERVAL_S, len(self.watched) / PROBES_PER_SECOND_MAX)
        self.update_local_ownership(self.began)

    def get_prober(self, index, six):
        if (index, six) not in self.probers:
            self.probers[index, six] = (NdpProber if six else ArpProber)(
                socket.if_indextoname(index)
            )
            self.kernel.request_link_state(index)
        return self.probers[index, six]

    def probe_node_addresses(self, addresses):
        """Probes the nodes' addresses once, so that their MAC addresses can be mapped to node
        names.
        """
        for address in addresses:
            for (index, six), prober in self.probers.items():
                if six == (':' in address) and self.kernel.find_interface_for(address) == index:
                    prober.send_probe(address, self.pick_source_address(index, address))

    def pick_source_address(self, index, address):
        """Returns the source address for probing `address`. It is never a floating IP, and is in
        the same subnet if possible.
        """
        mine = [
            (
                ipaddress.ip_address(address)
                not in ipaddress.ip_interface(f'{own}/{prefix}').network,
                own,
            )
            for (own, where), prefix in self.kernel.addresses.items()
            if where == index and own not in self.floating and (':' in own) == (':' in address)
        ]
        return min(mine)[1] if mine else None

    def update_local_ownership(self, at):
        """Re-evaluates which addresses this node has and can observe, after a netlink change."""
        for address, one in self.watched.items():
            one.own = self.pick_source_address(one.index, address)
            dark = one.index in self.kernel.down or not one.own
            if dark != one.unobservable:
                one.unobservable, one.asked, one.began = dark, {}, at
                one.owners.reset_observation(at)
                one.owners.say(
                    at,
                    "not observed, because this node's link to the network is down"
                    if dark
                    else "this node's link is up again",
                )
            one.here = self.kernel.has_address(address, one.index) and not dark
            if one.here:
                one.owners.record_seen(HERE, at)
            elif HERE in one.owners.runs:
                one.owners.record_gone(HERE)

    def process_input(self, ear):
        for address, mac, at in ear.read_claims():
            one = self.watched.get(address)
            if one and one.ear is ear and not one.unobservable:
                if mac in one.asked or len(one.asked) < MACHINES_MAX:
                    one.asked[mac] = 0
                    one.owners.record_seen(mac, at)
            elif (
                address not in self.floating
                and address[:4] not in ('0.0.', 'fe80')
                and len(self.stations) < 4096
            ):
                self.stations.setdefault(mac, address)

    def expire_silent_owners(self, now):
        for one in self.watched.values():
            for machine in [
                machine for machine, asked in one.asked.items() if asked >= MISSED_PROBES_MAX
            ]:
                del one.asked[machine]
                one.owners.record_gone(machine)
            if (
                not one.owners.runs
                and one.owners.free is None
                and not one.unobservable
                and now - one.began > 1
            ):
                one.owners.nobody(one.began)

    def process_events(self):
        """Waits for packets until the next probe is due, normally at most 50 ms, and processes
        them.
        """
        socks = {
            self.kernel.sock: None,
            **{prober.sock: prober for prober in self.probers.values()},
        }
        ready = select.select(list(socks), [], [], max(0, self.next - time.monotonic()))[0]
        now = time.monotonic()
        for _ in self.kernel.read_changes():
            self.update_local_ownership(now)
        for one in self.watched.values():
            if one.here:
                one.owners.record_seen(HERE, now)
        for sock in ready:
            if socks[sock]:
                self.process_input(socks[sock])
        if now >= self.next:
            self.expire_silent_owners(now)
            for one in self.watched.values():
                if not one.unobservable:
                    one.send_probe(now)
            self.next = time.monotonic() + self.pause

    def close(self):
        for sock in [self.kernel.sock, *(prober.sock for prober in self.probers.values())]:
            sock.close()
