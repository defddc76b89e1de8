# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads C initializers from the preprocessor's output.

Nothing is compiled or run, so a cross build gets the same result as a native one.
"""
from __future__ import annotations

import ast
import re
import subprocess
from collections.abc import Sequence

STRING = re.compile(r'"(?:[^"\\]|\\.)*"')
TOKEN = re.compile(rf'{STRING.pattern}|[(){{}},]')


def preprocess(compiler: Sequence[str], source: str) -> str:
    """Returns the expanded source on one line."""
    command = [*compiler, '-E', '-P', '-w', '-x', 'c', '-']
    return ' '.join(subprocess.check_output(command, input=source, encoding='utf-8').split())


def elements(text: str, start: int = 0) -> list[str]:
    """Returns the comma-separated elements between the bracket at `start` and its partner."""
    found, depth, begin = [], 0, start + 1
    for token in TOKEN.finditer(text, start):
        depth += {'(': 1, '{': 1, ')': -1, '}': -1}.get(token[0], 0)
        if depth == 0 or (depth == 1 and token[0] == ','):
            found.append(text[begin : token.start()].strip())
            begin = token.end()
        if depth == 0:
            return [element for element in found if element]
    raise ValueError(f'unbalanced brackets in {text[start : start + 80]}')


def members(initializers: Sequence[str]) -> dict[str, str]:
    """Maps the name of each designated member to its value."""
    pairs = (re.fullmatch(r'\.(\w+) ?= ?(.*)', text) for text in initializers)
    return {pair[1]: pair[2] for pair in pairs if pair}


def strings(text: str) -> list[str]:
    return [ast.literal_eval(literal) for literal in STRING.findall(text)]


def string(text: str) -> str:
    """Joins adjacent string literals, as the compiler does."""
    return ''.join(strings(text))


def integer(text: str) -> int:
    """Evaluates a constant expression that consists of numbers and operators."""
    plain = re.sub(r'(?<=\d)[uUlL]+\b|\((?:u?int\d+_t|size_t)\)', '', text)
    if not re.fullmatch(r'[-+*/<>() \dxa-fA-F]+', plain):
        raise ValueError(f'"{text}" is not made of numbers and macros')
    return int(eval(plain.replace('/', '//'), {'__builtins__': {}}))
