# SPDX-License-Identifier: GPL-3.0-or-later
"""DRBD's generic netlink interface for the fake DRBD.

Messages in the format of linux/drbd_genl.h are translated into drbdsetup commands, and their result
into a reply.
"""
import contextlib
import re
import socket
import struct
import threading

CONTROL, DRBD, ERROR = 16, 31, 2  # message types
GOOD, INVALID = 101, 162
# Names of the commands, and of the text and numeric network options, by their netlink numbers.
COMMANDS = {10: 'connect', 29: 'net-options'}
TEXTS = {1: 'shared-secret', 2: 'cram-hmac-alg'}
NUMBERS = {7: 'connect-int', 8: 'timeout', 9: 'ping-int', 10: 'ping-timeout', 13: 'ko-count'}


def attributes(data):
    """Parses netlink attributes into a dictionary by type, with the flag bits masked off."""
    found = {}
    while data:
        n, kind = struct.unpack_from('=HH', data)
        if n < 4 or n > len(data):
            raise ValueError('an attribute that is cut off')
        found[kind & 0x3FFF] = data[4:n]
        data = data[-(-n // 4) * 4 :]
    return found


def text(data):
    value, end, rest = data.partition(b'\0')
    if not end or rest:
        raise ValueError('a text without its end')
    return value.decode()


def number(data):
    return struct.unpack('=I', data)[0]


def address(data):
    family, port = struct.unpack('=H', data[:2])[0], struct.unpack('!H', data[2:4])[0]
    if family == socket.AF_INET and len(data) == 16:
        return f'ipv4:{socket.inet_ntop(family, data[4:8])}:{port}'
    if family == socket.AF_INET6 and len(data) == 28:
        return f'ipv6:[{socket.inet_ntop(family, data[8:24])}]:{port}'
    raise ValueError('no address')


def to_drbdsetup_args(command, data, nine):
    """Returns the drbdsetup arguments that are equivalent to a request."""
    if struct.unpack_from('=I', data)[0] != 0xFFFFFFFF:
        raise ValueError('a device, where a connection is meant')
    parts = attributes(data[8:])
    context, options = attributes(parts[2]), attributes(parts[5])
    args = [COMMANDS[command], text(context.pop(2))]
    args += (
        [str(number(context.pop(6)))]
        if nine
        else [address(context.pop(3)), address(context.pop(4))]
    )
    for kind, value in options.items():
        if kind in TEXTS:
            args.append(f'--{TEXTS[kind]}={text(value)}')
        elif kind == 6:
            args.append(f'--protocol={" ABC"[number(value)]}')
        elif kind == 25 and not nine and value == b'\1':
            args.append('--discard-my-data')
        else:
            args.append(f'--{NUMBERS[kind]}={number(value)}')
    if context or set(parts) != {2, 5}:
        raise ValueError('more than DRBD knows')
    return args


def message(kind, data):
    return struct.pack('=IHHII', 16 + len(data), kind, 0, 0, 0) + data


def handle_request(data, run, nine):
    """Returns the reply to a request. `run` executes a command and returns its exit status and
    output.
    """
    length, kind, flags = struct.unpack_from('=IHH', data)
    command = data[16]
    if length != len(data) or not flags & 1:
        return message(ERROR, struct.pack('=i', -22) + data[:16])
    if kind == CONTROL:
        known = command == 3 and text(attributes(data[20:])[2]) == 'drbd'
        return (
            message(CONTROL, b'\1\2\0\0' + struct.pack('=HHHxx', 6, 1, DRBD))
            if known
            else message(ERROR, struct.pack('=i', -2) + data[:16])
        )
    try:
        status, output = run(to_drbdsetup_args(command, data[20:], nine))
    except (ValueError, KeyError, IndexError, struct.error) as e:
        status, output = 10, f'({INVALID}) {e}'
    code = re.search(r'\((\d+)\)', output)
    return message(
        DRBD,
        data[16:20]
        + struct.pack(
            '=Ii', 0xFFFFFFFF, GOOD if status == 0 else int(code[1]) if code else INVALID
        ),
    )


def serve(path, run, nine):
    """Serves requests on a Unix socket at `path` until the returned socket is closed."""

    def attend(connection):
        with connection, contextlib.suppress(OSError):
            while data := connection.recv(65536):
                connection.send(handle_request(data, run, nine))

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=attend, args=(server.accept()[0],), daemon=True).start()

    server = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    server.bind(path)
    server.listen(16)
    threading.Thread(target=accept, daemon=True).start()
    return server
