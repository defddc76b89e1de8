#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prints a manual page, with the entries of its keys generated from their declarations.

Usage, from the top of the tree: key_manual.py PAGE [COMPILER [OPTION...]]
Each line `.\\" keys FILE TABLE` of the page is replaced. See include/schema/README.md.
"""
from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from pathlib import Path

from c_tables import elements, integer, members, preprocess, string, strings

DIRECTIVE = re.compile(r'(?m)^\.\\" keys (\S+) (\w+)\n')
SECOND = 1000000
UNITS = {'d': 86400 * SECOND, 'h': 3600 * SECOND, 'm': 60 * SECOND, 's': SECOND, 'ms': 1000}


def expand_sources(compiler: Sequence[str]) -> dict[str, str]:
    """Returns the expanded text of each file that can define a table of keys or a type."""
    paths = sorted(Path('lib/config').rglob('*.c'))
    source = ''.join(f'@FILE "{path}"\n#include "{path}"\n' for path in paths)
    text = preprocess([*compiler, '-I.', '-D_GNU_SOURCE', '-DHF_KEY_MANUAL'], source)
    parts = re.split(r'@FILE "(\S+)"', text)[1:]
    return {parts[i]: parts[i + 1] for i in range(0, len(parts), 2)}


def find_type(key: dict[str, str], sources: Sequence[str]) -> dict[str, str]:
    """Returns the members of the key's type, or none for a key that holds objects."""
    if 'type' not in key:
        return {}
    definition = re.compile(rf'struct config_type {key["type"].lstrip("&")} = (?=\{{)')
    for text in sources:
        if found := definition.search(text):
            return members(elements(text, found.end()))
    raise ValueError(f'lib/config does not define the type {key["type"]}')


def format_duration(us: int) -> str:
    return next((f'{us // n}{unit}' for unit, n in UNITS.items() if us and us % n == 0), f'{us}')


def describe_values(key: dict[str, str], kind: dict[str, str]) -> str:
    least, most = integer(key.get('min', '0')), integer(key.get('max', '0'))
    kinds = kind.get('kinds', 'KIND_LIST')
    choices = [word for word in strings(kind.get('choices', '')) if word]
    if 'unit' in kind:
        return f'{format_duration(least)} to {format_duration(most)}'
    if 'KIND_LIST' in kinds or 'KIND_GROUP' in kinds:
        shape = 'command' if key.get('type') == '&config_type_command' else 'list'
        return f'{"group" if "KIND_GROUP" in kinds else shape} of {least} to {most}' if most else ''
    if choices:
        return '|'.join(choices)
    if kinds == 'KIND_BOOL':
        return 'true|false'
    if 'KIND_NUMBER' in kinds:
        sign = '%' if 'percent' in key['type'] else ''
        return f'{least}{sign} to {most}{sign}' if most else ''
    return f'at most {most} bytes' if most else ''


def to_roff(text: str) -> str:
    text = text.replace('\\', r'\e').replace('"', r'\(dq')
    text = re.sub(r'\b([a-z][\w.-]+)(?=\([1-8]\))', r'`\1`', text)
    text = re.sub(r'`(.*?)`', lambda word: r'\fB' + word[1].replace('-', r'\-') + r'\fR', text)
    return re.sub(r'(?<=\.) (?=[A-Z])', '\n', text.replace('\n', '\n.IP\n'))


def format_entry(key: dict[str, str], kind: dict[str, str], explained: set[str]) -> str:
    name, manual = string(key['name']), string(key.get('manual', ''))
    if 'help' not in key:
        raise ValueError(f'the key "{name}" needs a sentence in .help')
    facts = [describe_values(key, kind)]
    if 'required' in key:
        facts.append('required')
    if 'default_value' in key:
        facts.append(f'default {string(key["default_value"])}')
    # Several resource types share a key, whose rules are printed only for the first.
    rules = 'See its first entry.' if manual and manual in explained else manual
    explained.add(manual)
    summary = f' ({", ".join(filter(None, facts))})' if any(facts) else ''
    body = f'{string(key["help"])} {rules}'.strip()
    return f'.TP\n\\fB{name}\\fR{summary}\n{to_roff(body)}\n'


def main() -> None:
    page, *compiler = sys.argv[1:]
    sources = expand_sources(compiler or ['cc'])
    explained: set[str] = set()

    def format_table(directive: re.Match[str]) -> str:
        text = sources[directive[1]]
        table = re.search(rf'struct config_key {directive[2]}\[\] = (?=\{{)', text)
        if not table:
            raise ValueError(f'{directive[1]} has no table {directive[2]}')
        keys = [members(elements(entry)) for entry in elements(text, table.end())[:-1]]
        # A type of the same file hides the static types of other files.
        scope = [text, *sources.values()]
        return ''.join(format_entry(key, find_type(key, scope), explained) for key in keys)

    try:
        print(DIRECTIVE.sub(format_table, Path(page).read_text(encoding='utf-8')), end='')
    except ValueError as error:
        sys.exit(f'{page}: {error}')


if __name__ == '__main__':
    main()
