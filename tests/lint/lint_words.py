# SPDX-License-Identifier: GPL-3.0-or-later
"""Rejects deprecated terms in comments, identifiers, messages and Markdown. See docs/glossary.md.

A message is a string literal with a space in the product's C code. Other literals are not checked.
Neither are quotations, code spans, options and file names in a comment or document, because they
may cite an interface that still uses a retired word.
"""
import re

from lint_cache import snapshot

# The pattern of each retired word, and its replacement.
RETIRED = {
    'astray': 'misplaced',
    'by chance': 'random',
    'companions?': 'helper',
    'dampers?': 'flap damping',
    'deciders?': 'tie-breaker',
    'doors?': 'listener, or attack surface',
    'errands?': 'RPC',
    'foretold|foresee[ns]?': 'predict, or simulate',
    'forgetful': 'state loss',
    'givers?': 'requester',
    'he|him|his|somebody|whoever': 'the name of the subject',
    'in good order': 'gracefully',
    'lobby': 'accept loop',
    'pacers?': 'prober',
    'parcels?': 'descriptors',
    'power strips?': 'PDU',
    'reaffirm(s|ed)?': 'recommit',
    'restless': 'not converged',
    'rous(e[ds]?|ing)': 'power on',
    'stirred': 'changed',
    'strangers?': 'unknown peer',
    'worn out': 'failover limit reached',
}
# These words are rejected only in prose, because test helpers and some interfaces still use them as
# names.
RETIRED_IN_PROSE = {
    'anew': 'again',
    'clearances?': 'directive',
    'folders?': 'directory',
    'keepers?': 'supervisor',
    'kernel path': 'BPF datapath',
    'lulls?': 'heartbeat offload',
    '(?<!lab )mend(s|ed|ing)?': 'repair',  # `lab mend` is a command
    'patience': 'timeout, or grace period',
    'pledge[ds]?': 'peer-site lease',
    'regroup(s|ed|ing)?': 'membership change',
    'sleepers?': 'idle node',
}
# These words are rejected only in messages.
RETIRED_IN_MESSAGES = {
    'again and again': 'repeatedly',
    'all the same': 'anyway',
    'an order': 'a command',
    'for ever': 'indefinitely',
    'no memory': 'out of memory',
    'under way': 'in progress',
}
# Literals that are part of a protocol, and can never change.
FROZEN_LITERALS = {'"holdfast kernel path 1"'}
CITATION = re.compile(r'`[^`]*`|"[^"\n]*"|--[\w-]+|\]\([^)]*\)|\b[\w/-]+\.(?:c|h|py|md|story)\b')
LITERAL = r'''"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*\''''
C_TOKEN = re.compile(rf'(?P<text>/\*.*?\*/|//[^\n]*)|{LITERAL}', re.S)
PYTHON_TOKEN = re.compile(
    rf'''(?P<text>#[^\n]*|^ *""".*?""")|""".*?"""|\'\'\'.*?\'\'\'|{LITERAL}''', re.S | re.M
)
HASH_COMMENT = re.compile(r'(?:^|\s)#\s(.*)')


def erase(match):
    """Returns a replacement for the match that preserves the line numbers of the following text."""
    return ' ' + '\n' * match[0].count('\n')


def strip_citations(text):
    return CITATION.sub(erase, text.replace('"""', ''))


def split_source(token, text):
    """Returns the comments and the code of a source file, both with the file's line numbers."""
    comments, end = '', 0
    for match in token.finditer(text):
        if match['text']:
            comments += (
                ' ' + '\n' * text.count('\n', end, match.start()) + strip_citations(match[0])
            )
            end = match.end()
    return comments, re.sub('([a-z])([A-Z])', r'\1 \2', token.sub(erase, text)).replace('_', ' ')


def prose_and_code(path):
    text = snapshot(path).text
    if path.endswith('.md'):
        return strip_citations(re.sub(r'(?ms)^ *```.*?^ *```', erase, text)), ''
    if path.endswith(('.c', '.h')):
        return split_source(C_TOKEN, text)
    if path.endswith('.py') or re.match('#!.*python', text):
        return split_source(PYTHON_TOKEN, text)
    comments = (' '.join(HASH_COMMENT.findall(line)) for line in text.split('\n'))
    return '\n'.join(map(strip_citations, comments)), ''


def extract_messages(text):
    """Returns the messages of a C file, each on its original line."""
    messages, end = '', 0
    for match in C_TOKEN.finditer(text):
        if match[0][0] == '"' and ' ' in match[0] and match[0] not in FROZEN_LITERALS:
            words = re.sub(r'\\.|\w+=|--[\w-]+', ' ', match[0])
            messages += '\n' * text.count('\n', end, match.start()) + words
            end = match.start()
    return messages


def find_words(path, text, words):
    text = text.lower()
    for match in re.finditer(rf'\b({"|".join(words)})\b', text):
        replacement = next(new for old, new in words.items() if re.fullmatch(old, match[0]))
        line = text.count('\n', 0, match.start()) + 1
        yield f'{path}:{line}: "{match[0]}" is retired; write: {replacement}'


def retired_words(paths):
    for path in paths:
        prose, code = prose_and_code(path)
        yield from find_words(path, prose, {**RETIRED, **RETIRED_IN_PROSE})
        yield from find_words(path, code, RETIRED)
        if path.endswith(('.c', '.h')) and not path.startswith('tests/'):
            words = {**RETIRED, **RETIRED_IN_PROSE, **RETIRED_IN_MESSAGES}
            yield from find_words(path, extract_messages(snapshot(path).text), words)
