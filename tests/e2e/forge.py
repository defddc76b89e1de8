#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Forges eBPF heartbeat probes. The format is implemented from docs/design/kernel.md alone.

 forge.py send IF MAC KEY_FILE CLUSTER PORT SELF PEER OUTSIDER_IP COUNT

Runs on switch port IF of node number SELF, whose interface has the address MAC. It
captures genuine probes between SELF and node number PEER, prints "recorded", and waits
for a line of input. It then sends COUNT invalid probes of each kind, followed by a flood
of one second. It prints a JSON object with the number sent for each expected counter.

 forge.py count IF

Counts the probes and replies on switch port IF until the end of its input, and prints a
JSON object that maps "from to type" to the count.
"""
import hashlib
import hmac
import json
import socket
import struct
import sys
import threading
import time

MASK = (1 << 64) - 1
MAGIC = 0x48466B70
PROBE, ANSWER = 1, 2
PROBE_FORMAT = '>IBBBBQIBBH10Q'  # struct format of bytes 0 to 103 of a probe
PROBE_FIELDS = (
    'magic',
    'version',
    'type',
    'from',
    'to',
    'cluster',
    'key',
    'link',
    'flags',
    'zero',
    'incarnation',
    'stamp',
    'lease_epoch',
    'accepted',
    'to_incarnation',
    'token',
    'lease_us',
    'to_lease_epoch',
    'progress',
    'age_us',
)


def siphash128(key, data):
    """Returns the 16-byte SipHash-2-4 of `data`."""

    def rotate(x, n):
        return (x << n | x >> (64 - n)) & MASK

    def rounds(n):
        nonlocal a, b, c, d
        for _ in range(n):
            a = (a + b) & MASK
            b = rotate(b, 13) ^ a
            a = rotate(a, 32)
            c = (c + d) & MASK
            d = rotate(d, 16) ^ c
            a = (a + d) & MASK
            d = rotate(d, 21) ^ a
            c = (c + b) & MASK
            b = rotate(b, 17) ^ c
            c = rotate(c, 32)

    k0, k1 = struct.unpack('<QQ', key)
    a, b, c, d = (
        k0 ^ 0x736F6D6570736575,
        k1 ^ 0x646F72616E646F6D ^ 0xEE,
        k0 ^ 0x6C7967656E657261,
        k1 ^ 0x7465646279746573,
    )
    tail = len(data) % 8
    words = [
        *struct.unpack(f'<{len(data) // 8}Q', data[: len(data) - tail]),
        int.from_bytes(data[len(data) - tail :], 'little') | (len(data) & 255) << 56,
    ]
    for word in words:
        d ^= word
        rounds(2)
        a ^= word
    c ^= 0xEE
    rounds(4)
    first = a ^ b ^ c ^ d
    b ^= 0xDD
    rounds(4)
    return struct.pack('<QQ', first, a ^ b ^ c ^ d)


def derive_probe_key(cluster_key):
    return hmac.new(cluster_key, b'holdfast kernel path 1', hashlib.sha256).digest()[:16]


def cluster_id(name):
    h = 0xCBF29CE484222325
    for byte in name.encode():
        h = ((h ^ byte) * 0x100000001B3) & MASK
    return h


def decode_probe(data):
    return dict(zip(PROBE_FIELDS, struct.unpack(PROBE_FORMAT, data[:104])))


def encode_probe(fields, key):
    body = struct.pack(PROBE_FORMAT, *(fields[n] for n in PROBE_FIELDS))
    return body + siphash128(key, body)


def ip_checksum(data):
    total = sum(struct.unpack(f'>{len(data) // 2}H', data))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    return ~total & 0xFFFF


class SwitchPort:
    """The switch port of a node, on which frames are captured and injected."""

    def __init__(self, interface, mac, port):
        self.port = port
        self.mac = bytes.fromhex(mac.replace(':', ''))
        # Protocol 0 prevents the capture of frames from other interfaces before bind().
        self.sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
        self.sock.setsockopt(socket.SOL_SOCKET, 33, 1 << 24)  # SO_RCVBUFFORCE
        self.sock.bind((interface, 3))

    def hear(self, seconds):
        """Captures probes and replies for `seconds`, and yields (inbound, source, destination,
        payload).
        """
        end = time.monotonic() + seconds
        while (remaining := end - time.monotonic()) > 0:
            self.sock.settimeout(remaining)
            try:
                frame, address = self.sock.recvfrom(2048)
            except socket.timeout:
                return
            if (
                frame[12:14] == b'\x08\x00'
                and frame[23] == 17
                and frame[42:46] == MAGIC.to_bytes(4, 'big')
            ):
                # 4 is PACKET_OUTGOING: from the switch to the node.
                yield address[2] == 4, frame[26:30], frame[30:34], frame[42:]

    def frame(self, source, destination, payload, port=None):
        ports = struct.pack('>HHHH', port or self.port, self.port, 8 + len(payload), 0)
        header = (
            struct.pack('>BBHHHBBH', 0x45, 0, 28 + len(payload), 0, 0, 64, 17, 0)
            + source
            + destination
        )
        header = header[:10] + ip_checksum(header).to_bytes(2, 'big') + header[12:]
        return self.mac + b'\x02\x00\x00\x00\x00\x99' + b'\x08\x00' + header + ports + payload


def bad_probes(seen, key, self_, peer, outsider):
    """Derives invalid probes from a genuine probe and a genuine reply.

    Returns a list of (drop counter, source address or None for that of the peer, payload).
    """
    genuine, own, answer = decode_probe(seen['probe']), seen['own'], seen['answer']

    def changed(**fields):
        return encode_probe(dict(genuine, **fields), key)

    future = genuine['stamp'] + 60_000_000
    return [
        ('mac', None, seen['probe'][:-1] + bytes([seen['probe'][-1] ^ 1])),
        ('mac', None, encode_probe(dict(genuine, stamp=future), bytes(16))),
        ('key', None, changed(key=genuine['key'] ^ 1, stamp=future)),
        ('version', None, changed(version=2, stamp=future)),
        ('cluster', None, changed(cluster=genuine['cluster'] ^ 1, stamp=future)),
        ('size', None, seen['probe'][:-1]),
        ('size', None, seen['probe'] + b'\0'),
        ('size', None, seen['probe'] + bytes(1000)),
        ('size', None, seen['probe'][:60]),
        # a spoofed source address, so that the reply would go to a third party
        ('sender', outsider, changed(stamp=future)),
        # a probe that claims to come from its receiver
        ('sender', None, changed(**{'from': self_}, stamp=future)),
        ('sender', None, changed(**{'from': 31}, stamp=future)),
        ('sender', None, changed(to=peer, stamp=future)),
        ('sender', None, changed(link=8, stamp=future)),
        ('sender', None, own),  # the node's own probe, reflected
        ('format', None, changed(type=3, stamp=future)),
        ('format', None, changed(zero=1, stamp=future)),
        ('replay', None, seen['probe']),
        ('replay', None, changed(stamp=genuine['stamp'] - 1)),
        ('format', None, changed(incarnation=0, stamp=future)),
        # a replayed reply, which user space must drop
        (None, None, answer),
    ]


def count_probes(interface):
    passed, done = {}, []
    threading.Thread(target=lambda: done.append(sys.stdin.read()), daemon=True).start()
    switch_port = SwitchPort(interface, '', 0)
    print('listening', flush=True)
    while not done:
        for _, source, destination, payload in switch_port.hear(0.1):
            kind = f'{socket.inet_ntoa(source)} {socket.inet_ntoa(destination)} {payload[5]}'
            passed[kind] = passed.get(kind, 0) + 1
    print(json.dumps(passed))


def send_forged_probes(interface, mac, key_file, cluster, port, self_, peer, outsider, times):
    self_, peer = int(self_), int(peer)
    address = {n: bytes((10, 90, 0, n + 1)) for n in (self_, peer)}
    with open(key_file, encoding='ascii') as f:
        key = derive_probe_key(bytes.fromhex(next(w for w in f.read().split() if len(w) == 64)))
    switch_port = SwitchPort(interface, mac, int(port))
    seen = {}
    for inbound, source, destination, payload in switch_port.hear(20):
        d = decode_probe(payload)
        if d['cluster'] != cluster_id(cluster) or siphash128(key, payload[:104]) != payload[104:]:
            sys.exit(f'not what docs/design/kernel.md says: {payload.hex()}')
        if inbound and source == address[peer] and d['to'] == self_:
            seen['probe' if d['type'] == PROBE else 'answer'] = payload
        elif not inbound and destination == address[peer] and d['type'] == PROBE:
            seen['own'] = payload
        if len(seen) == 3:
            break
    print('recorded', flush=True)
    sys.stdin.readline()
    sent = {}
    frames = [
        (
            counter,
            switch_port.frame(
                source and socket.inet_aton(source) or address[peer], address[self_], payload
            ),
        )
        for counter, source, payload in bad_probes(seen, key, self_, peer, outsider)
    ]
    for _ in range(int(times)):
        for counter, frame in frames:
            switch_port.sock.send(frame)
            sent[counter or 'answers'] = sent.get(counter or 'answers', 0) + 1
    end, flood = time.monotonic() + 1, 0
    spoofed = [f for counter, f in frames if counter in ('mac', 'sender', 'replay', 'size')]
    while time.monotonic() < end:
        for frame in spoofed:
            switch_port.sock.send(frame)
        flood += len(spoofed)
    print(json.dumps({'sent': sent, 'flood': flood}), flush=True)


if __name__ == '__main__':
    {'send': send_forged_probes, 'count': count_probes}[sys.argv[1]](*sys.argv[2:])
