# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks of the Markdown documents. Each check yields its findings."""
import collections
import fnmatch
import os
import re

from lint_cache import snapshot

MAX_COLUMNS = 100
RULE_INDEX = 'docs/design/rules.md'
RULE_INDEX_INTRO = '''# Index of rules

Code, tests and mutants cite these rules by number. The invariants I1 to I6 are defined in
[protocol.md](protocol.md#the-invariants). `make rule-index` generates this file from the documents,
and `make lint` checks that it is current.
'''
# Matches the definition of a rule: `- **L3 Title.** Text`, or a paragraph that starts in the same
# way.
RULE = re.compile(
    r'^(?: *- \**|\*\*)((?:BK|EV|NF|[A-Z])[0-9]+[a-z]?) (?:((?:[^*\n]|\n +)+?)\.?\*\*)?', re.M
)

LINK = re.compile(r'\]\(([^)\s]+)\)')
WORD = re.compile(r'[\w.*/$~<>{},:@+-]+')
SOURCE_FILE = re.compile(r'[\w*][\w.*/-]*\.(c|h|py|md|mk|js|mjs|pml|story|words|mutant|varlink)')
PLACEHOLDER = re.compile(r'(?<![A-Za-z])(X|NAME|FILE)(?![A-Za-z])')
# Names that look like files of this tree, but are not.
FOREIGN_FILES = {'Node.js'}


def prose_lines(path):
    """Yields the number and text of each line that is not in a code block."""
    fenced, indented, previous = False, False, ''
    for number, line in enumerate(snapshot(path).text.split('\n'), 1):
        is_fence = line.lstrip().startswith('```')
        fenced ^= is_fence
        indented = line.startswith(('    ', '\t')) and (indented or not previous)
        if not (fenced or is_fence or indented):
            yield number, line
        previous = line


def line_lengths(paths):
    """Reports overlong lines. Tables, headings, code blocks and single words or links are exempt,
    because they cannot be wrapped.
    """
    for path in paths:
        for number, line in prose_lines(path):
            if len(line) > MAX_COLUMNS and not re.fullmatch(r' *([|#].*|\S+|!?\[.*\)\S?)', line):
                yield f'{path}:{number}: {len(line)} columns, at most {MAX_COLUMNS}'


def anchors(path):
    return {
        re.sub(r'[^\w -]', '', line.lstrip('#').strip().lower()).replace(' ', '-')
        for _, line in prose_lines(path)
        if line.startswith('#')
    }


def broken_links(path, line):
    for link in LINK.findall(re.sub('`[^`]*`', '', line)):
        if re.match('[a-z]+:', link):
            continue
        name, _, anchor = link.partition('#')
        target = os.path.join(os.path.dirname(path), name) if name else path
        if not os.path.exists(target) or anchor and anchor not in anchors(target):
            yield link


class FileNames:
    """The files and directories of the tree. Documents may omit leading directories."""

    def __init__(self, files):
        self.top = {path.partition('/')[0] for path in files if '/' in path}
        self.paths = collections.defaultdict(set)  # path suffix -> full paths
        for path in files:
            parts = path.split('/')
            for end in range(1, len(parts) + 1):
                for start in range(end):
                    self.paths['/'.join(parts[start:end])].add('/'.join(parts[:end]))

    def is_reference(self, word):
        if word in FOREIGN_FILES or PLACEHOLDER.search(word) or word.startswith('build/'):
            return False
        first, slash, _ = word.partition('/')
        return SOURCE_FILE.fullmatch(word) or (
            slash and first in self.top and re.fullmatch(r'[\w.*/@-]+', word)
        )

    def find(self, name):
        name = name.rstrip('/')
        suffixes = fnmatch.filter(self.paths, name) if '*' in name else [name]
        return {path for suffix in suffixes for path in self.paths.get(suffix, ())}


def references(paths, files):
    """Checks that the links, file names and pytest IDs in the documents `paths` exist in `files`.
    """
    names = FileNames(files)
    for path in paths:
        for number, line in enumerate(snapshot(path).text.split('\n'), 1):
            for link in broken_links(path, line):
                yield f'{path}:{number}: the link to {link} is broken'
            for word in WORD.findall(LINK.sub(']', line).replace('**', '')):
                name, _, test = word.rstrip('.,:').partition('::')
                if not names.is_reference(name):
                    continue
                matches = names.find(name)
                case = rf'(def |TEST\(){test}\b|TEST\({test.removeprefix("test_")}\b'
                if not matches:
                    yield f'{path}:{number}: {name} does not exist'
                elif test and not any(re.search(case, snapshot(m).text) for m in matches):
                    yield f'{path}:{number}: {name} has no {test}'


def rule_definitions(paths):
    """Returns (number, title, document) for each rule, in the order of the numbers."""

    def order(rule):
        letter, digits, suffix = re.split('([0-9]+)', rule[0])
        return letter, int(digits), suffix

    rules = [
        (number, ' '.join(title.split()), path)
        for path in paths
        for number, title in RULE.findall(snapshot(path).text)
    ]
    return sorted(rules, key=order)


def format_rule_index(paths):
    text, letter = RULE_INDEX_INTRO, None
    for number, title, path in rule_definitions(paths):
        if number[0] != letter:
            letter = number[0]
            text += f'\n## {letter}\n\n| Rule | Title |\n| --- | --- |\n'
        link = os.path.relpath(path, os.path.dirname(RULE_INDEX))
        text += f'| [{number}]({link}) | {title} |\n'
    return text


def rules(paths):
    """Checks that each rule has a title and a unique number, and is listed in the index."""
    documents = {}
    for number, title, path in rule_definitions(paths):
        if number in documents:
            yield f'{path}: rule {number} is also defined in {documents[number]}'
        if not title:
            yield f'{path}: rule {number} has no title; write "- **{number} Title.** Text"'
        documents[number] = path
    if not os.path.exists(RULE_INDEX) or snapshot(RULE_INDEX).text != format_rule_index(paths):
        yield f'{RULE_INDEX}: out of date; run make rule-index'


def decisions(paths):
    """Checks that each decision record has a unique number."""
    first = {}
    for path in paths:
        other = first.setdefault(os.path.basename(path).partition('-')[0], path)
        if other != path:
            yield f'{path}: has the same number as {other}'
