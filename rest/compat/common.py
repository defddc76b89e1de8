# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers that the compatibility APIs for storage clients share."""
import json
import re
import time

NOTES_MAX = 1024
NAME_MAX, SALT_DIGITS = 31, 8


class Failure(Exception):
    """The reason why a request failed. `kind` is one of the kinds in rest/failure.h, and `reason`
    is a machine-readable identifier or empty.
    """

    def __init__(self, kind, message, reason=''):
        super().__init__(message)
        self.kind, self.message, self.reason = kind, message, reason or ''


def get_str(of, key):
    """Returns a string member of a JSON object, or '' if the object or the member is missing."""
    value = of.get(key) if isinstance(of, dict) else None
    return value if isinstance(value, str) else ''


def get_int(of, key):
    value = of.get(key) if isinstance(of, dict) else None
    return value if type(value) is int else 0


def fnv1a_hash(data, salt=None):
    """Returns the 64-bit FNV-1a hash, as in lib/util/hash.c. The result is stable across runs and
    nodes.
    """
    value = 0xCBF29CE484222325
    for byte in data.encode() + (salt.to_bytes(8, 'little') if salt is not None else b''):
        value = (value ^ byte) * 0x100000001B3 % 2**64
    return value


def make_valid_name(wanted, salt=0):
    """Converts the name `wanted`, chosen by the client, to an object name that the daemon accepts.
    A nonzero `salt` adds a hash suffix that distinguishes objects to which the client has given the
    same name.
    """
    if (
        salt == 0
        and re.fullmatch(r'[A-Za-z0-9_][A-Za-z0-9_.-]{0,30}', wanted)
        and not wanted.isdigit()
    ):
        return wanted
    value = fnv1a_hash(wanted, salt)
    plain = re.sub('[^A-Za-z0-9_.-]', '-', wanted.encode().decode('latin-1')).lstrip('-.')[
        : NAME_MAX - SALT_DIGITS - 1
    ]
    return f'{plain or "v"}-{(value ^ value >> 32) % 2 ** 32:08x}'


def format_timestamp(wall_us):
    """Formats microseconds since 1970 like 2016-06-24T15:21:59Z. Returns '' if no time is given."""
    return (
        time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(wall_us // 10**6))
        if wall_us and wall_us > 0
        else ''
    )


def now_us():
    return time.time_ns() // 1000


def new_name_salt():
    return time.monotonic_ns() // 1000


def parse_size(size):
    """Parses a size such as "10G", "1.5 T" or a number of bytes. Returns 0 if it is invalid."""
    found = re.fullmatch(r'(\d+(?:\.\d*)?) *([KMGTP]?)', size, re.ASCII)
    value = float(found[1]) * 1024 ** ' KMGTP'.index(found[2] or ' ') if found else 0
    return int(value) if value <= 2**60 else 0


def decode_notes(thing):
    """Returns the metadata that clients have attached to a volume, pair or site, as a dict."""
    try:
        notes = json.loads(get_str(thing, 'notes'))
    except ValueError:
        notes = None  # the notes are empty, or free text from an administrator
    return notes if isinstance(notes, dict) else {}


def encode_notes(notes):
    """Serializes metadata for the `notes` parameter of a call. Raises Failure if it is too long."""
    data = json.dumps(notes, separators=(',', ':'), ensure_ascii=False)
    n = len(data.encode())
    if n > NOTES_MAX:
        raise Failure(
            'url', f'the names and attributes are too long: {n} bytes, but the limit is {NOTES_MAX}'
        )
    return data
