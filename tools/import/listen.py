# SPDX-License-Identifier: GPL-3.0-or-later
"""Which machines have floating IPs, by what any host may do: look at its own addresses, hear ARP and neighbour discovery, and ask as
before each connection. The questions name an address of this node. Without one they would look like the test for duplicates, and who is
about to take the address would believe that it is in use."""
import contextlib
import errno
import ipaddress
import select
import socket
import struct
import time

ASK = 0.05         # seconds between two questions to who has an address
ASK_ALL = 1        # between two to everybody, who may have it too
ASK_PATIENCE = 60  # so long everybody is asked as often if nobody has it
SILENT = 4         # questions without an answer: the address is not there any more
LOAD_MAX = 200     # questions a second, for all addresses
MACHINES_MAX = 8   # that have one address: each is asked again and again, and a stranger can make up any number

ETH_P_ARP, ARPHRD_ETHER, ICMPV6_FILTER = 0x806, 1, 1
SO_TIMESTAMPNS = 35
NEWLINK, GETLINK, NEWADDR, DELADDR, GETADDR = 16, 18, 20, 21, 22
LINK, IPV4, IPV6 = 0x1, 0x10, 0x100  # groups of changes
LOWER_UP = 0x10000
HERE = 'here'


def receive(sock):
    """(data, when the kernel had it by time.monotonic()) of all that has come."""
    with contextlib.suppress(OSError):  # nothing more, or the interface went down
        while True:
            data, more, _, _ = sock.recvmsg(65536, 64)
            at = time.monotonic()
            for level, kind, stamp in more:
                if (level, kind) == (socket.SOL_SOCKET, SO_TIMESTAMPNS):
                    seconds, ns = struct.unpack('qq', stamp[:16])
                    at = min(at, seconds + ns / 1e9 - time.time() + time.monotonic())
            yield data, at


class Kernel:
    """Addresses and links of this node, as they change."""

    def __init__(self):
        self.down, self.links = set(), set()  # indexes of interfaces; of those that were asked for
        self.load()

    def load(self):
        """With a new socket: changes that wait in an old one are older than what is read now."""
        self.sock = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE)
        self.sock.bind((0, LINK | IPV4 | IPV6))
        self.addresses = {}  # (address, index of its interface): length of its prefix
        self.sock.sendall(struct.pack('=IHHIIBBBBI', 24, GETADDR, 0x301, 1, 0, 0, 0, 0, 0, 0))
        try:
            while self.take(self.sock.recv(65536)):
                pass
        except OSError as error:
            if error.errno != errno.ENOBUFS:
                raise
            self.sock.close()
            self.load()
            return
        self.sock.setblocking(False)
        for index in list(self.links):
            self.ask_link(index)

    def ask_link(self, index):
        self.links.add(index)
        self.sock.sendall(struct.pack('=IHHIIBBHiII', 32, GETLINK, 1, 2, 0, 0, 0, 0, index, 0, 0))

    def take(self, data):
        """False at the end of a list."""
        while len(data) >= 16:
            size, kind = struct.unpack_from('=IH', data)
            body, data = data[16:size], data[(size + 3) & ~3 or 16:]
            if kind == 3:
                return False
            if kind == NEWLINK:
                index, flags = struct.unpack_from('=iI', body, 4)
                (self.down.discard if flags & LOWER_UP else self.down.add)(index)
            elif kind in (NEWADDR, DELADDR):
                self.take_address(kind, body)
        return True

    def take_address(self, kind, body):
        _, prefix, _, _, index = struct.unpack_from('=BBBBI', body)
        found, at = {}, 8
        while at + 4 <= len(body):
            size, what = struct.unpack_from('=HH', body, at)
            found[what] = body[at + 4:at + size]
            at += max(4, (size + 3) & ~3)
        key = str(ipaddress.ip_address(found.get(2, found.get(1)))), index  # the local one, if the other end has one too
        if kind == NEWADDR:
            self.addresses[key] = prefix
        else:
            self.addresses.pop(key, None)

    def changes(self):
        """Takes them one by one: an address may come and go at once."""
        try:
            while True:
                self.take(self.sock.recv(65536))
                yield
        except BlockingIOError:
            pass
        except OSError:  # there were too many
            self.sock.close()
            self.load()
            yield

    def interface_of(self, address):
        """Whose network it is in."""
        address = ipaddress.ip_address(address)
        for (own, index), prefix in self.addresses.items():
            if address in ipaddress.ip_interface(f'{own}/{prefix}').network:
                return index
        return None


class Arp:
    """IPv4 on one interface."""

    def __init__(self, name):
        self.sock = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK, 0)
        self.sock.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self.sock.bind((name, ETH_P_ARP))
        self.name, self.mac = name, self.sock.getsockname()[4]
        self.speaks = self.sock.getsockname()[3] == ARPHRD_ETHER

    def ask(self, address, own, to=None):
        """Who has this address? All, or one machine."""
        if self.speaks and own:
            packet = struct.pack('!HHBBH6s4s6s4s', 1, 0x800, 6, 4, 1, self.mac, socket.inet_aton(own), bytes(6), socket.inet_aton(address))
            with contextlib.suppress(OSError):  # the interface may be down
                self.sock.sendto(packet, (self.name, ETH_P_ARP, 0, 0, to or b'\xff' * 6))

    def heard(self):
        """(address, MAC address of who says that he has it, time)"""
        for data, at in receive(self.sock):
            if data[:6] == b'\0\1\x08\0\6\4' and len(data) >= 28 and data[8:14] != self.mac:
                yield socket.inet_ntoa(data[14:18]), data[8:14], at


class Neighbours:
    """IPv6 on one interface. Questions go to the group of the address, which few machines hear."""

    def __init__(self, name):
        self.sock = socket.socket(socket.AF_INET6, socket.SOCK_RAW | socket.SOCK_NONBLOCK, socket.IPPROTO_ICMPV6)
        self.sock.setsockopt(socket.IPPROTO_ICMPV6, ICMPV6_FILTER, struct.pack('=8I', *(0xffffffff ^ (256 if i == 4 else 0) for i in range(8))))
        self.sock.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, name.encode())
        self.sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
        self.index = socket.if_nametoindex(name)
        with socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, 0) as link:
            link.bind((name, 0))
            self.mac = link.getsockname()[4]
            self.speaks = link.getsockname()[3] == ARPHRD_ETHER

    def ask(self, address, _own, _to=None):
        target = socket.inet_pton(socket.AF_INET6, address)
        group = socket.inet_ntop(socket.AF_INET6, bytes.fromhex('ff0200000000000000000001ff') + target[13:])
        with contextlib.suppress(OSError):
            self.sock.sendto(struct.pack('!BBHI16sBB6s', 135, 0, 0, 0, target, 1, 1, self.mac), (group, 0, 0, self.index))

    def heard(self):
        for data, at in receive(self.sock):
            if len(data) >= 32 and data[0] == 136 and data[24:26] == b'\2\1' and data[26:32] != self.mac:
                yield socket.inet_ntop(socket.AF_INET6, data[8:24]), data[26:32], at


class Watched:
    """One address: whom to ask, and who has not answered."""

    def __init__(self, owners, index, ear, now):
        self.owners, self.index, self.ear = owners, index, ear
        self.asked = {}  # machine: questions since it was heard last
        self.asked_all, self.began = 0, now
        self.own, self.here, self.dark = None, False, False  # from which address to ask; whether this node has it; cannot be seen

    def ask(self, now):
        for machine in self.asked:
            self.ear.ask(self.owners.address, self.own, machine)
            self.asked[machine] += 1
        here, free = HERE in self.owners.runs, now - (self.owners.free or self.began)
        if now - self.asked_all >= ASK_ALL or not self.asked and not here and free < ASK_PATIENCE:
            self.ear.ask(self.owners.address, self.own)
            self.asked_all = now


class Listener:
    def __init__(self, owners, interfaces):
        """`interfaces`: names by address, as far as they are known."""
        self.kernel, self.ears, self.watched, self.unseen = Kernel(), {}, {}, []
        self.floating = {one.address for one in owners}
        self.stations = {}  # addresses of machines that are no floating IPs, by MAC address
        self.next = self.began = time.monotonic()
        for one in owners:
            name = interfaces.get(one.address)
            try:
                index = socket.if_nametoindex(name) if name else self.kernel.interface_of(one.address)
            except OSError:
                index = None
            ear = index and self.ear(index, ':' in one.address)
            if ear and ear.speaks and self.own_address(index, one.address):
                self.watched[one.address] = Watched(one, index, ear, self.next)
            else:
                self.unseen.append(one.address)
        self.pause = max(ASK, len(self.watched) / LOAD_MAX)
        self.look_here(self.began)

    def ear(self, index, six):
        if (index, six) not in self.ears:
            self.ears[index, six] = (Neighbours if six else Arp)(socket.if_indextoname(index))
            self.kernel.ask_link(index)
        return self.ears[index, six]

    def greet(self, addresses):
        """Asks for other machines once: then they can be called by their names."""
        for address in addresses:
            for (index, six), ear in self.ears.items():
                if six == (':' in address) and self.kernel.interface_of(address) == index:
                    ear.ask(address, self.own_address(index, address))

    def own_address(self, index, address):
        """From which this node asks for `address`: in the same network if it has one there, never a floating IP."""
        mine = [(ipaddress.ip_address(address) not in ipaddress.ip_interface(f'{own}/{prefix}').network, own)
                for (own, where), prefix in self.kernel.addresses.items()
                if where == index and own not in self.floating and (':' in own) == (':' in address)]
        return min(mine)[1] if mine else None

    def look_here(self, at):
        """After a change."""
        for address, one in self.watched.items():
            one.own = self.own_address(one.index, address)
            dark = one.index in self.kernel.down or not one.own
            if dark != one.dark:
                one.dark, one.asked, one.began = dark, {}, at
                one.owners.lost_sight(at)
                one.owners.say(at, 'not seen, because this node has no link to its network' if dark else 'this node has its link again')
            one.here = (address, one.index) in self.kernel.addresses and not dark
            if one.here:
                one.owners.heard(HERE, at)
            elif HERE in one.owners.runs:
                one.owners.gone(HERE)

    def take(self, ear):
        for address, mac, at in ear.heard():
            one = self.watched.get(address)
            if one and one.ear is ear and not one.dark:
                if mac in one.asked or len(one.asked) < MACHINES_MAX:
                    one.asked[mac] = 0
                    one.owners.heard(mac, at)
            elif address not in self.floating and address[:4] not in ('0.0.', 'fe80') and len(self.stations) < 4096:
                self.stations.setdefault(mac, address)

    def judge(self, now):
        for one in self.watched.values():
            for machine in [machine for machine, asked in one.asked.items() if asked >= SILENT]:
                del one.asked[machine]
                one.owners.gone(machine)
            if not one.owners.runs and one.owners.free is None and not one.dark and now - one.began > 1:
                one.owners.nobody(one.began)

    def step(self):
        """Waits for what happens next, for a twentieth of a second at most."""
        socks = {self.kernel.sock: None, **{ear.sock: ear for ear in self.ears.values()}}
        ready = select.select(list(socks), [], [], max(0, self.next - time.monotonic()))[0]
        now = time.monotonic()
        for _ in self.kernel.changes():
            self.look_here(now)
        for one in self.watched.values():
            if one.here:
                one.owners.heard(HERE, now)
        for sock in ready:
            if socks[sock]:
                self.take(socks[sock])
        if now >= self.next:
            self.judge(now)
            for one in self.watched.values():
                if not one.dark:
                    one.ask(now)
            self.next = time.monotonic() + self.pause

    def close(self):
        for sock in [self.kernel.sock, *(ear.sock for ear in self.ears.values())]:
            sock.close()
