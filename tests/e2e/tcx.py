# SPDX-License-Identifier: GPL-3.0-or-later
"""Prints the IDs of the tcx programs of an interface as JSON: {"ingress": [..], "egress": [..]}.

It calls bpf(2) directly, because the tools of Debian 12 do not support tcx. A value of null means
that the kernel does not support it either.
"""
import ctypes
import json
import os
import platform
import socket
import struct
import sys

SYS_BPF = {'x86_64': 321, 'aarch64': 280}[platform.machine()]  # the system call number of bpf(2)
BPF_PROG_QUERY = 16
ATTACH_TYPES = {'ingress': 46, 'egress': 47}


def query_program_ids(index, way):
    ids = (ctypes.c_uint32 * 64)()
    attr = ctypes.create_string_buffer(
        struct.pack(
            '=IIIIQII4Q', index, ATTACH_TYPES[way], 0, 0, ctypes.addressof(ids), 64, 0, 0, 0, 0, 0
        )
    )
    if ctypes.CDLL(None, use_errno=True).syscall(SYS_BPF, BPF_PROG_QUERY, attr, 64) < 0:
        if ctypes.get_errno() == 22:  # EINVAL
            return None
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return list(ids[: struct.unpack_from('=I', attr, 24)[0]])


if __name__ == '__main__':
    print(
        json.dumps(
            {
                way: query_program_ids(socket.if_nametoindex(sys.argv[1]), way)
                for way in ATTACH_TYPES
            }
        )
    )
