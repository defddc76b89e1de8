# SPDX-License-Identifier: GPL-3.0-or-later
"""Rejects deprecated terms in comments, identifiers, messages and Markdown. See the glossaries.

String literals, which include messages and JSON keys, are checked only in the product's C code.
Exempt are quotations, code spans, options and file names in a comment or document, because they
may cite an interface that still uses a retired word.
"""
import re

from lint_cache import snapshot

# The pattern of each retired word, and its replacement.
RETIRED = {
    'anew': 'again',
    'astray': 'misplaced',
    'by chance': 'random',
    'clearances?': 'directive',
    'companions?': 'helper',
    'dampers?': 'flap damping',
    'deciders?': 'tie-breaker',
    'doors?': 'listener, or attack surface',
    'errands?': 'RPC',
    'folders?': 'directory',
    'foretold|foresee[ns]?': 'predict, or simulate',
    'forgetful': 'state loss',
    'givers?': 'requester',
    'he|him|his|somebody|whoever': 'the name of the subject',
    'in good order': 'gracefully',
    'keepers?': 'supervisor',
    'kernel path': 'BPF datapath',
    'lobby': 'accept loop',
    'lulls?': 'heartbeat offload',
    '(?<!lab )mend(s|ed|ing)?': 'repair',  # `lab mend` is a command
    'pacers?': 'prober',
    'parcels?': 'descriptors',
    'patience': 'timeout, or grace period',
    'pledge[ds]?': 'peer-site lease',
    'power strips?': 'PDU',
    'reaffirm(s|ed)?': 'recommit',
    'regroup(s|ed|ing)?': 'membership change',
    'restless': 'not converged',
    'rous(e[ds]?|ing)': 'power on',
    'sleepers?': 'idle node',
    'stirred': 'changed',
    'strangers?': 'unknown peer',
    'worn out': 'failover limit reached',
}
# These words are also rejected in the names that scripts use: JSON keys, metrics, events, methods
# and commands.
RETIRED_IN_INTERFACES = {
    'beside': 'observe',
    'changeover': 'cutover',
    '(cluster|group) (suspend(ed)?|resumed?)|node (suspend|resume)': 'maintenance',
    'everywhere': 'clone',
    'servers': 'nodes',
}
# The files that define or record those names. The REST paths keep the names of CLUSTERPRO, and the
# configuration accepts the former names of keys.
INTERFACES = (
    r'.*\.varlink|include/schema/status\.h|'
    r'tests/golden/compat/(command-output|commands|events|metrics)\.txt'
)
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


def split_names(text):
    return re.sub('([a-z])([A-Z])', r'\1 \2', text).replace('_', ' ')


def split_source(token, text):
    """Returns the comments and the code of a source file, both with the file's line numbers."""
    comments, end = '', 0
    for match in token.finditer(text):
        if match['text']:
            comments += (
                ' ' + '\n' * text.count('\n', end, match.start()) + strip_citations(match[0])
            )
            end = match.end()
    return comments, split_names(token.sub(erase, text))


def prose_and_code(path):
    text = snapshot(path).text
    if path.endswith('.md'):
        return strip_citations(re.sub(r'(?ms)^ *```.*?^ *```', erase, text)), ''
    if path.endswith(('.c', '.h')):
        return split_source(C_TOKEN, text)
    if path.endswith('.py') or re.match('#!.*python', text):
        return split_source(PYTHON_TOKEN, text)
    comments = (' '.join(HASH_COMMENT.findall(line)) for line in text.split('\n'))
    titles = re.sub(r'(?m)^(?!story ).*', '', text)  # They become the names of tests.
    return '\n'.join(map(strip_citations, comments)), titles


def extract_messages(text):
    """Returns the messages of a C file, each on its original line."""
    messages, end = '', 0
    for match in C_TOKEN.finditer(text):
        if match[0][0] == '"' and match[0] not in FROZEN_LITERALS:
            words = re.sub(r'\\.|\w+=|--[\w-]+', ' ', match[0])
            messages += '\n' * text.count('\n', end, match.start()) + split_names(words)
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
        yield from find_words(path, prose, RETIRED)
        yield from find_words(path, code, RETIRED)
        if path.endswith(('.c', '.h')) and not path.startswith('tests/'):
            words = {**RETIRED, **RETIRED_IN_MESSAGES}
            yield from find_words(path, extract_messages(snapshot(path).text), words)
        if re.fullmatch(INTERFACES, path):
            names = split_names(re.sub('#.*', '', snapshot(path).text)).replace('-', ' ')
            yield from find_words(path, names, {**RETIRED, **RETIRED_IN_INTERFACES})
