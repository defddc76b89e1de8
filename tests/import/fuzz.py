#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Feeds mutated files to the importer. Each must be imported, or rejected with a line number.

Usage: tests/import/fuzz.py ROUNDS [FIRST_SEED]

This is a separate program, run by test_import_golden.py, because it limits its own memory and CPU
time.
"""
import glob
import os
import random
import re
import resource
import signal
import sys
import tempfile
import traceback

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, f'{TOP}/cli/import')
from holdfast_import import command  # noqa: E402
from holdfast_import.repair import validate_and_repair  # noqa: E402
from holdfast_import.target import ImportReport, ImportRejected, ConfigWriter  # noqa: E402

LIMIT_S = 10  # CPU time of one round
TOOL = os.path.join(TOP, os.environ.get('BUILD', 'build'), 'bin/holdfast-tool')
WORDS = [
    '',
    '0',
    '-1',
    '99999999999999999999',
    'INFINITY',
    '-INFINITY',
    'true',
    'a',
    'b',
    '\u00e9' * 40,
    '%s',
    '../x',
    '10.0.0.1',
    '\u0663',
    'x' * 300,
    '[',
    '*',
    '"',
    '{',
    '}',
    '# ',
    '!',
    ':',
    '::',
    '/0',
    '2030-01-01',
]


def mutate(data, rng):
    """Returns `data` with some lines, values or bytes changed, deleted or moved."""
    lines = data.split(b'\n')
    for _ in range(rng.choice([1, 1, 2, 4, 8])):
        at = rng.randrange(len(lines))
        how = rng.choice((0, 1, 2, 2, 2, 2, 3, 3, 3, 3, 4, 5, 6))
        if how == 0:
            del lines[at]
        elif how == 1:
            lines.insert(rng.randrange(len(lines) + 1), lines[at])
        elif how == 2:
            values = re.findall(rb'"([^"]*)"', data) or [b'']
            lines[at] = re.sub(
                rb'"[^"]*"', lambda m: b'"' + rng.choice(values) + b'"', lines[at], count=1
            )
        elif how == 3:
            word = rng.choice(WORDS).replace('"', "'").encode()
            lines[at] = re.sub(rb'"[^"]*"', lambda m: b'"' + word + b'"', lines[at], count=1)
        elif how == 4:
            words = lines[at].split(b' ')
            words[rng.randrange(len(words))] = rng.choice(WORDS).encode()
            lines[at] = b' '.join(words)
        elif how == 5:
            text = bytearray(lines[at] or b' ')
            text[rng.randrange(len(text))] = rng.randrange(256)
            lines[at] = bytes(text)
        else:
            other = rng.randrange(len(lines))
            lines[at], lines[other] = lines[other], lines[at]
        lines = lines or [b'']
    return b'\n'.join(lines)


def convert(files, judged):
    """Imports the files. If `judged` is true, also asserts that `config check` accepts the
    result."""
    notes = ImportReport()
    try:
        source = command.select_converter(files, notes, False, TOOL)
        config = source.convert()
        assert ConfigWriter(source.head, config).text() and all(note[3] for note in notes.notes)
        if judged and config.get('nodes'):
            errors = [
                text
                for _, kind, text in validate_and_repair(TOOL, source, config)[1]
                if kind == 'error'
            ]
            assert not errors, errors[0]
        return 'imported'
    except (ImportRejected, command.Failed) as error:
        assert error.text
        return 'refused'


def seeds():
    """Returns the seed inputs as lists of paths: single files, or all files of one directory."""
    found = [
        [path]
        for path in sorted(
            glob.glob(f'{TOP}/tests/golden/import/*.xml')
            + glob.glob(f'{TOP}/tests/golden/import/*.conf')
        )
    ]
    return found + [
        sorted(glob.glob(f'{directory}/*'))
        for directory in sorted(glob.glob(f'{TOP}/tests/golden/import/*/'))
    ]


def main():
    rounds, first = int(sys.argv[1]), int((sys.argv + ['1'])[2])
    if 'address' not in os.environ.get('BUILD', ''):  # ASan reserves terabytes.
        resource.setrlimit(resource.RLIMIT_AS, (2 << 30, 2 << 30))

    def late(*_):
        raise TimeoutError(f'longer than {LIMIT_S} s')

    signal.signal(signal.SIGPROF, late)
    corpus = [
        [(os.path.basename(path), open(path, 'rb').read()) for path in paths] for paths in seeds()
    ]
    count = {'imported': 0, 'refused': 0}
    for seed in range(first, first + rounds):
        rng = random.Random(seed)
        files = [
            (name, mutate(data, rng) if rng.randrange(3) else data)
            for name, data in rng.choice(corpus)
        ]
        signal.setitimer(signal.ITIMER_PROF, LIMIT_S)
        try:
            count[convert(files, seed % 8 == 0)] += 1
        except Exception:  # noqa: BLE001 whatever it is, it is a fault
            signal.setitimer(signal.ITIMER_PROF, 0)
            traceback.print_exc()
            kept = tempfile.mkdtemp(prefix='import-fuzz-')
            for name, data in files:
                with open(f'{kept}/{name}', 'wb') as file:
                    file.write(data)
            print(f'import fuzz: FAILED with seed {seed}; the input is in {kept}')
            return 1
        signal.setitimer(signal.ITIMER_PROF, 0)
    print(f'import fuzz: {count["imported"]} imported, {count["refused"]} refused')
    return 0


if __name__ == '__main__':
    sys.exit(main())
