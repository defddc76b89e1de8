# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses keepalived.conf into a tree of lines and blocks.

It supports $definitions, ~SEQ and ~LST repetitions, @node conditions and included files.
"""
import glob
import os
import re

from .target import NODES_MAX, ImportRejected

KEEPALIVED_DIR = '/etc/keepalived/'
# Pseudo-keywords that the parser inserts to record unbalanced braces, which keepalived tolerates.
MISSING_BRACE, EXTRA_BRACE = 'missing }', 'extra }'
DEPTH_MAX, LINES_MAX, FILES_MAX, LINE_MAX, REPEATS_MAX = 16, 100000, 64, 4096, 1024
WORD = re.compile(
    r'''"((?:[^"\\]|\\.)*)"|'([^']*)'|([{}])(?=\s|$)|((?:[^\s"'{}]|[{}](?!\s|$))+|["'])'''
)


class Line:
    """A keyword with its arguments and, for a block, its child lines. `used` means imported or
    reported. `unread` holds the arguments that the converter has skipped.
    """

    __slots__ = ('words', 'file', 'number', 'block', 'used', 'unread', 'parent')

    def __init__(self, words, file, number, parent):
        self.words, self.file, self.number, self.parent = words, file, number, parent
        self.block, self.used, self.unread = None, False, []

    @property
    def key(self):
        return self.words[0] if self.words else ''

    def rest(self):
        return ' '.join(self.words[1:])

    def all(self, *keys):
        return [line for line in self.block or [] if line.key in keys]

    def first(self, *keys):
        """Returns the last matching line, which takes precedence in keepalived. Marks all matches
        as used.
        """
        found = self.all(*keys)
        for line in found:
            line.used = True
        return found[-1] if found else None

    def value(self, key, default=None):
        line = self.first(key)
        if line:
            line.unread = line.words[2:]
        return line.words[1] if line and len(line.words) > 1 else default


def strip_comment(line):
    """Removes everything from the first unquoted # or !."""
    quote = None
    for i, c in enumerate(line):
        if quote:
            quote = None if c == quote and line[i - 1] != '\\' else quote
        elif c in '"\'':
            quote = c
        elif c in '#!':
            return line[:i]
    return line


def expand_seq_directive(text, form):
    """Returns the definitions for each iteration of ~SEQ(name, [first, [step,]] last). Raises
    ValueError.
    """
    name, *words = (word.strip() for word in text.split(','))
    *before, last = (int(word, 16 if 'x' in word.lower() else 10) for word in words)
    first = before[0] if before else 1 if last > 0 else -1
    (step,) = before[1:] or [1 if last >= first else -1]
    return [
        {name: format(n, form)}
        for n in range(first, last + (1 if step > 0 else -1), step)[: REPEATS_MAX + 1]
    ]


def expand_lst_directive(text):
    """Returns the definitions for each iteration of ~LST(name, value...) or ~LST({name, name},
    {value, value}...).
    """
    rows = re.findall(r'\{([^{}]*)\}', text) if text.lstrip().startswith('{') else text.split(',')
    names, *rows = ([word.strip() for word in row.split(',')] for row in rows)
    return [dict(zip(names, row + [''] * len(names))) for row in rows]


class Reader:
    def __init__(self, node=None):
        self.node, self.nodes, self.home = node, [], None
        self.definitions = {'_PWD': KEEPALIVED_DIR.rstrip('/'), '_HASH': '#', '_BANG': '!'}
        self.lines = self.files = 0
        self.root = Line([], '', 1, None)
        self.root.block = []
        self.stack = [self.root]

    def read(self, file, text):
        self.files += 1
        self.home = self.home or os.path.dirname(file)
        depth, pending, begin = len(self.stack), '', 1
        for number, line in enumerate(text.splitlines(), 1):
            self.lines += 1
            if self.lines > LINES_MAX or len(line) + len(pending) > LINE_MAX:
                raise ImportRejected(
                    number,
                    f'there are more than {LINES_MAX} lines, or a line has more than {LINE_MAX} '
                    'characters',
                    file,
                )
            line = strip_comment(line).rstrip()
            begin = begin if pending else number
            if line.endswith('\\'):  # a multi-line definition keeps its line breaks
                pending += line[:-1] + (
                    '\n' if re.match(r'\s*(@\S+\s+)?\$\w+\s*=', pending + line, re.A) else ' '
                )
                continue
            self.parse_line(file, begin, (pending + line).strip())
            pending = ''
        while len(self.stack) > depth:
            unclosed = self.stack.pop()
            self.root.block.append(Line([MISSING_BRACE], file, unclosed.number, self.root))

    def parse_line(self, file, number, text, depth=0):
        """Parses one logical line. `depth` counts the definitions and repetitions that produced
        it."""
        self.lines += depth > 0
        if depth > DEPTH_MAX or self.lines > LINES_MAX:
            raise ImportRejected(
                number,
                f'definitions are nested more than {DEPTH_MAX} deep, or expand to more than '
                f'{LINES_MAX} lines',
                file,
            )
        condition = re.match(r'@(\^?)([^\s]+)\s*', text)
        if condition:
            name = condition.group(2)
            if name not in self.nodes:
                self.nodes.append(name)
            if (name == self.node) == bool(condition.group(1)):
                return
            text = text[condition.end() :]
        defined = re.match(r'\$(\w+)\s*=\s*(.*)$', text, re.A | re.S)
        if defined:
            self.definitions[defined.group(1)] = defined.group(2).strip('"')[:LINE_MAX]
            return
        repeated = re.match(r'~(SEQx?|LST)\(([^)]*)\)\s*(.*)', text)
        if repeated:
            self.expand_repetition(file, number, *repeated.groups(), depth)
            return
        full = self.expand_definitions(file, number, text)
        if '\n' in full or full != text and full.startswith(('@', '~')):
            for line in full.split('\n'):
                self.parse_line(file, number, line.strip(), depth + 1)
        elif re.match(r'include\w?\s', full):
            self.read_included_files(file, number, full.split(None, 1)[1].strip('"'))
        else:
            self.parse_line_words(file, number, full)

    def expand_definitions(self, file, number, text):
        """Expands $NAME references. Stops as soon as the result has several lines: they must be
        parsed one by one, because a line may define a name that a later line uses."""
        for _ in range(4):
            text = re.sub(
                r'\$\{(\w+)\}|\$(\w+)',
                lambda m: self.definitions.get(m.group(1) or m.group(2), m.group()),
                text,
                flags=re.A,
            )
            if len(text) > LINE_MAX:
                raise ImportRejected(
                    number, 'this line is too long after its definitions are expanded', file
                )
            if '\n' in text:
                break
        return text

    def expand_repetition(self, file, number, kind, values, text, depth):
        values = self.expand_definitions(file, number, values)
        try:
            iterations = (
                expand_lst_directive(values)
                if kind == 'LST'
                else expand_seq_directive(values, 'x' if kind == 'SEQx' else 'd')
            )
        except (ValueError, OverflowError):
            iterations = []
        if not 0 < len(iterations) <= REPEATS_MAX:
            raise ImportRejected(
                number,
                f'~{kind} needs a variable name and must generate between 1 and {REPEATS_MAX} '
                'values',
                file,
            )
        for iteration in iterations:
            self.definitions.update(iteration)
            self.parse_line(file, number, text, depth + 1)

    def read_included_files(self, file, number, pattern):
        """Reads the files that match `pattern`, relative to `file`. Paths in /etc/keepalived are
        looked up next to the copied configuration, not in this machine's /etc/keepalived.
        """
        if pattern.startswith(KEEPALIVED_DIR):
            pattern = os.path.join(os.path.abspath(self.home), pattern[len(KEEPALIVED_DIR) :])
        paths = sorted(
            path
            for path in glob.glob(os.path.join(os.path.dirname(file), pattern))
            if os.path.isfile(path)
        )
        if not paths:
            self.stack[-1].block.append(Line(['include', pattern], file, number, self.stack[-1]))
        for path in paths:
            if self.files == FILES_MAX or os.path.getsize(path) > 1 << 20:
                raise ImportRejected(
                    number,
                    f'more than {FILES_MAX} files are included, or an included file exceeds '
                    '1 MiB',
                    file,
                )
            with open(path, encoding='utf-8-sig', errors='replace') as more:
                self.read(path, more.read())

    def parse_line_words(self, file, number, text):
        words = []
        for quoted, single, brace, plain in (match.groups() for match in WORD.finditer(text)):
            if brace == '{':
                self.open_block(file, number, words)
                words = []
            elif brace:
                self.add_line(file, number, words)
                words = []
                if len(self.stack) == 1:
                    self.add_line(file, number, [EXTRA_BRACE])
                else:
                    self.stack.pop()
            else:
                words.append(
                    plain if plain is not None else quoted if quoted is not None else single
                )
        self.add_line(file, number, words)

    def add_line(self, file, number, words):
        if words:
            self.stack[-1].block.append(Line(words, file, number, self.stack[-1]))

    def open_block(self, file, number, words):
        """Starts a block with `words` as its header. A "{" on its own belongs to the previous
        line."""
        block = self.stack[-1].block
        if words or not block or block[-1].block is not None:
            self.add_line(file, number, words or ['{'])
        line = block[-1]
        line.block = []
        if len(self.stack) == DEPTH_MAX:
            raise ImportRejected(number, f'blocks are nested more than {DEPTH_MAX} deep', file)
        self.stack.append(line)


def read_as_node(file, data, node):
    reader = Reader(node)
    reader.read(file, data.decode('utf-8-sig', 'replace'))
    return reader


def names_in_path(file):
    """Returns the directory name and the base name, either of which may be the node's name."""
    directory, base = os.path.split(os.path.abspath(file))
    return os.path.basename(directory), os.path.splitext(base)[0]


def parse_keepalived_files(files):
    """Parses [(path, data)] and returns (path, node name or None, root) for each node.

    Normally each file describes one node. A file with @NAME conditions can be shared by several
    nodes, so it is parsed again for each NAME that has no file of its own."""
    conditions = [read_as_node(*file, None).nodes[: NODES_MAX + 1] for file in files]
    free = {name: file for file, names in zip(files, conditions) for name in names}

    def claim(names):
        return next((name for name in names if free.pop(name, None)), None)

    by_path = [claim(names_in_path(path)) for path, _ in files]
    nodes = [(name or claim(names), file) for name, names, file in zip(by_path, conditions, files)]
    nodes += free.items()
    if len(nodes) == 1 and conditions[0]:
        nodes.append((None, files[0]))  # a single @NAME implies a second, unnamed node
    return [(file[0], name, read_as_node(*file, name).root) for name, file in nodes]
