# SPDX-License-Identifier: GPL-3.0-or-later
"""Builds a fictitious next version of Holdfast from this tree, for the rolling upgrade test.

That version has one more field in the core state, one more heartbeat section and one more
configuration key. Each is added in the way that docs/compatibility.md prescribes.
"""
import os
import re
import subprocess
from pathlib import Path

from harness import BUILD, TOP

VERSION = '99.0.0'
KEY = 'next_version_key'  # a key of floating IPs
MARKER = 'NEXTWIRE'  # the contents of the new heartbeat section
SOURCES = 'Makefile agent cli hb include lib fence disk rest packaging'.split()
SOURCES += ['tests/tests.mk', 'tests/long.mk']
PROGRAMS = ['holdfastd', 'holdfast', 'holdfast-manager', 'holdfast-channel', 'holdfast-tool']
PROGRAMS += ['holdfast-operation', 'holdfast-tcp']

# Each entry is a file, a pattern that must occur in it, and the replacement.
CHANGES = [
    ('packaging/project.mk', r'(?m)^VERSION := .*', f'VERSION := {VERSION}'),
    # The field comes early, so that nearly all other fields move.
    ('agent/core/state.h', r'\nstruct core \{\n.*\n', r'\g<0>\tuint64_t next_version_field[3];\n'),
    ('hb/internal.h', r'(#define WIRE_MINOR\s+)(\d+)', r'\1(\2 + 1)'),
    (
        'hb/wire/wire_body.c',
        r'(?s)(size_t hb_wire_body_encode\(.*?)(\treturn \(size_t\)\(c\.at - out\);)',
        rf'''\1\tif (size - (size_t)(c.at - out) >= SECTION_BYTES + {len(MARKER)}) {{
		c = codec_writer(c.at, SECTION_BYTES + {len(MARKER)});
		codec_put_u8(&c, 200);
		codec_put_u16(&c, {len(MARKER)});
		codec_magic(&c, "{MARKER}");
	}}\n\2''',
    ),
    ('include/net.h', r'\tuint32_t refresh_s;', rf'\tuint32_t {KEY};\n\g<0>'),
    (
        'include/schema/resource_fip.h',
        r'ENTRY\(KEY\("refresh",',
        rf'ENTRY(KEY("{KEY}", number32), PRIV_AT(net_fip_config, {KEY}), .live = true, .max = 9, '
        r'.default_value = "0", .help = "A key of the next version.")\n\g<0>',
    ),
]


def build():
    """Returns the directory with the programs. Only changed files are compiled again."""
    tree = Path(BUILD, 'next-version')
    wanted = {}
    for source in (Path(TOP, name) for name in SOURCES):
        for path in filter(Path.is_file, [source, *source.rglob('*')]):
            wanted[str(path.relative_to(TOP))] = path.read_bytes()
    for name, pattern, replacement in CHANGES:
        text, count = re.subn(pattern, replacement, wanted[name].decode(), count=1)
        assert count, f'{name} no longer matches {pattern}; adapt CHANGES in {__file__}'
        wanted[name] = text.encode()
    for path in tree.rglob('*.c'):
        name = str(path.relative_to(tree))
        if name not in wanted and not name.startswith('build/'):
            path.unlink()
    for name, data in wanted.items():
        path = tree / name
        if not path.exists() or path.read_bytes() != data:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(data)
            path.chmod(Path(TOP, name).stat().st_mode)
    inherited = ('BUILD', 'CC', 'SAN', 'MAKEFLAGS', 'MFLAGS', 'MAKELEVEL')
    subprocess.run(
        ['nice', 'make', '-s', '-j2', 'CFLAGS=-O0 -g0', *(f'build/bin/{p}' for p in PROGRAMS)],
        cwd=tree,
        env={name: value for name, value in os.environ.items() if name not in inherited},
        check=True,
    )
    return f'{tree}/build/bin'
