# SPDX-License-Identifier: GPL-3.0-or-later
"""Replaces cleanup attributes (lib/util/cleanup.h) in C source with explicit calls.

Clang's analyzer and cppcheck ignore __attribute__((cleanup)). They would report a leak for each
such variable, and would miss a double free or use after free that involves the cleanup function.
The expanded text has the same line numbers as the original.
"""
import re

TOKEN = re.compile(
    r'''
    (?P<skip> /\*.*?\*/ | //[^\n]* | ^[ \t]*\#(?:/\*.*?\*/|\\\n|[^\n])* )
    | "(?:\\.|[^"\\])*" | '(?:\\.|[^'\\])*' | \w+ | \S''',
    re.S | re.M | re.X,
)
ALIAS = re.compile(r'^#define\s+(\w+)\s+_cleanup_\((\w+)\)', re.M)
BRACKETS = {'(': 1, '[': 1, '{': 1, ')': -1, ']': -1, '}': -1}
JUMPS = ('return', 'break', 'continue', 'goto')


class Unsupported(Exception):
    """The source has a construct that cannot be expanded correctly. The message starts with the
    line number.
    """


def calls(cleanups):
    return ''.join(f'{function}(&{variable}); ' for function, variable, _ in reversed(cleanups))


class Expander:
    """A parser that knows C's statements, but treats expressions as balanced brackets.

    `live` is the tuple of (function, variable, position) for the cleanups that are in scope.
    `targets` maps `break` and `continue` to the cleanups that are in scope where they jump to.
    """

    def __init__(self, text, aliases):
        self.text = text
        self.aliases = aliases
        self.tokens = [match for match in TOKEN.finditer(text) if not match['skip']]
        self.words = [match[0] for match in self.tokens]
        self.position = 0
        self.edits = []  # (start, end, replacement)
        self.labels = {}
        self.gotos = []

    def fail(self, position, reason):
        line = self.text.count('\n', 0, self.tokens[position].start()) + 1
        raise Unsupported(f'{line}: cannot expand cleanup attributes: {reason}')

    def is_attribute(self, word):
        return word == '_cleanup_' or word in self.aliases

    def after_brackets(self, start):
        depth = 0
        for position in range(start, len(self.words)):
            depth += BRACKETS.get(self.words[position], 0)
            if depth == 0:
                return position + 1
        return self.fail(start, 'unbalanced brackets')

    def skip(self):
        """Skips one token or one bracketed expression. The skipped text must contain nothing that
        affects cleanups."""
        start, self.position = self.position, self.after_brackets(self.position)
        for position in range(start, self.position):
            word = self.words[position]
            if word in JUMPS or self.is_attribute(word):
                self.fail(position, f'{word} is not at the start of a statement')

    def skip_past(self, word):
        while self.words[self.position] != word:
            self.skip()
        self.position += 1

    def replace(self, position, text):
        self.edits.append((*self.tokens[position].span(), text))

    def block(self, live, targets):
        outer = len(live)
        self.position += 1
        while self.words[self.position] != '}':
            if self.is_attribute(self.words[self.position]):
                live += self.declaration()
            else:
                self.statement(live, targets)
        self.replace(self.position, calls(live[outer:]) + '}')
        self.position += 1

    def declaration(self):
        """Removes the attribute, and returns a cleanup for each declared variable."""
        start = self.position
        function = self.aliases.get(self.words[start]) or self.words[start + 2]
        self.position += 1 if self.words[start] in self.aliases else 4
        for position in range(start, self.position):
            self.replace(position, ' ' * len(self.words[position]))
        cleanups, variable, in_initializer = [], None, False
        while True:
            word = self.words[self.position]
            if word in (',', ';'):
                cleanups.append((function, variable, start))
                in_initializer = False
            elif word == '=':
                in_initializer = True
            elif word.isidentifier() and not in_initializer:
                variable = word
            self.skip()
            if word == ';':
                return tuple(cleanups)

    def statement(self, live, targets):
        start = self.position
        word, following = self.words[start : start + 2]
        in_loop = {'break': live, 'continue': live}
        if word == '{':
            self.block(live, targets)
        elif word in JUMPS:
            self.jump(live, targets)
        elif word == 'case' or following == ':':
            self.labels[word] = live
            self.skip_past(':')
            self.statement(live, targets)
        elif word == 'do':
            self.position += 1
            self.statement(live, in_loop)
            self.skip_past(';')
        elif word in ('if', 'switch') or self.is_loop(start):
            self.position += 1
            self.skip()
            inner = {'if': targets, 'switch': {**targets, 'break': live}}.get(word, in_loop)
            self.statement(live, inner)
            if word == 'if' and self.words[self.position] == 'else':
                self.position += 1
                self.statement(live, targets)
        else:
            self.skip_past(';')

    def is_loop(self, start):
        """Returns whether the statement is a loop. A call that is directly followed by a statement
        counts as a loop macro.
        """
        if self.words[start] in ('for', 'while'):
            return True
        if not self.words[start].isidentifier() or self.words[start + 1] != '(':
            return False
        following = self.words[self.after_brackets(start + 1)]
        return following == '{' or following.isidentifier()

    def jump(self, live, targets):
        start, word = self.position, self.words[self.position]
        self.position += 1
        self.skip_past(';')
        end = self.position - 1
        if word == 'goto':
            # Resolve the goto later, because its label may not have been parsed yet.
            self.gotos.append((start, end, live))
        elif word != 'return':
            self.call_before(start, end, live[len(targets[word]) :])
        elif end == start + 1:
            self.call_before(start, end, live)
        elif live:  # the return value must be computed before the cleanups run
            self.replace(start, '{ __auto_type result_ = (')
            self.replace(end, f'); {calls(live)}return result_; }}')

    def call_before(self, start, end, cleanups):
        if cleanups:
            self.replace(start, f'{{ {calls(cleanups)}{self.words[start]}')
            self.replace(end, '; }')

    def function(self):
        self.labels, self.gotos = {}, []
        self.block((), {})
        for start, end, live in self.gotos:
            kept = self.labels[self.words[start + 1]]
            self.call_before(start, end, [cleanup for cleanup in live if cleanup not in kept])

    def expand(self):
        while self.position < len(self.words):
            start, end = self.position, self.after_brackets(self.position)
            if self.words[start] == '{' and any(map(self.is_attribute, self.words[start:end])):
                try:
                    self.function()
                except (IndexError, KeyError):
                    self.fail(start, 'the statements of this function were not understood')
            self.position = end
        pieces, copied = [], 0
        for start, end, replacement in sorted(self.edits):
            pieces += [self.text[copied:start], replacement]
            copied = end
        return ''.join(pieces) + self.text[copied:]


def expand(text, headers):
    """Returns `text` with explicit cleanup calls. `headers` holds the text of all headers that
    `text` includes."""
    aliases = dict(alias for source in (*headers, text) for alias in ALIAS.findall(source))
    if not any(name in text for name in ('_cleanup_', *aliases)):
        return text
    return Expander(text, aliases).expand()
