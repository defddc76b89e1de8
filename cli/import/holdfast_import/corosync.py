# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses corosync.conf, which consists of nested blocks of `key: value` lines."""
from .target import ImportRejected

DEPTH_MAX = 8
# Settings left out of the import report. Logging and the wire format cannot affect placement, and
# the quorum/device block has its own report entry.
IGNORED = set(
    'logging quorum/device quorum/provider totem/version totem/config_version totem/cluster_uuid '
    'totem/transport totem/secauth totem/crypto_cipher totem/crypto_hash totem/ip_version'.split()
)


class Block:
    def __init__(self, name, line):
        self.name, self.line, self.values, self.blocks = name, line, {}, []
        self.read = set()

    def get(self, key, default=None):
        self.read.add(key)
        return self.values.get(key, (default, 0))[0]

    def unread_settings(self, prefix=''):
        """Yields (line, path) for each setting that the converter has not read."""
        for key, (_, line) in self.values.items():
            if key not in self.read and prefix + key not in IGNORED:
                yield line, prefix + key
        for block in self.blocks:
            if prefix + block.name not in IGNORED:
                yield from block.unread_settings(f'{prefix}{block.name}/')

    def line_of(self, key):
        return self.values.get(key, (None, self.line))[1]

    def all(self, name):
        return [block for block in self.blocks if block.name == name]

    def first(self, name):
        return next(iter(self.all(name)), Block(name, self.line))


def parse_corosync_conf(text):
    stack = [Block('', 1)]
    for number, line in enumerate(text.splitlines(), 1):
        line = line.strip()
        if not line or line.startswith('#'):
            continue
        if line.endswith('{'):
            if len(stack) > DEPTH_MAX:
                raise ImportRejected(number, f'blocks are nested more than {DEPTH_MAX} deep')
            block = Block(line[:-1].strip(), number)
            stack[-1].blocks.append(block)
            stack.append(block)
        elif line == '}':
            if len(stack) == 1:
                raise ImportRejected(number, 'unmatched closing brace')
            stack.pop()
        else:
            key, colon, value = line.partition(':')
            if not colon:
                raise ImportRejected(number, f'"{line[:40]}" is not valid corosync.conf syntax')
            stack[-1].values[key.strip()] = value.strip(), number
    if len(stack) > 1:
        raise ImportRejected(
            stack[-1].line, f'the block "{stack[-1].name[:40]}" is not closed: }} is missing'
        )
    return stack[0]
