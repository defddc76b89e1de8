# SPDX-License-Identifier: GPL-3.0-or-later
"""Extracts the commands and files from a guide in docs/, and runs them on `Machines`.

A comment of the form `<!-- test: DIRECTIVE -->` precedes each fenced code block:

    run HOST... [exit=N]   runs the commands on a terminal of each host (n1, n2, ... or client)
    wait HOST... [exit=N]  repeats the commands until they succeed
    file NODE... PATH      writes the block to a file
    append NODE... PATH    appends the block to a file
    edit NODE              applies a diff with `holdfast config edit`; one without context appends
    output                 each line must occur in the previous output; "..." matches any text
    custom                 the test takes the text from the guide and handles it itself
    skip REASON            the block is not run
"""
import collections
import re
from pathlib import Path

from lib import TOP
from machines import CONFIG

Block = collections.namedtuple('Block', 'section line language action arguments text')
TOKEN = re.compile(
    r'^#+ (?P<heading>[^\n]*)'
    r'|^(?: *<!-- test: (?P<directive>[^\n]*) -->\n+)?'
    r'(?P<indent> *)```(?P<language>\w*)\n(?P<text>.*?)^ *```',
    re.M | re.S,
)


def read_blocks(page, start=None, end=None):
    """Yields the blocks from the heading `start` up to, but without, the heading `end`."""
    text, section = Path(TOP, 'docs', page).read_text(encoding='utf-8'), None
    for match in TOKEN.finditer(text):
        if match['heading']:
            section = match['heading']
            if section == end:
                assert not start, f'{page} lacks "{start}"'
                return
            if section == start:
                start = None
        elif not start:
            action, *arguments = (match['directive'] or 'none').split()
            line = text.count('\n', 0, match.start()) + 1
            body = re.sub(f'(?m)^{match["indent"]}', '', match['text'])
            yield Block(section, line, match['language'], action, arguments, body)
    assert not start and not end, f'{page} lacks "{start or end}"'


def apply_diff(config, diff):
    lines = diff.splitlines(keepends=True)
    old, new = (''.join(line[1:] for line in lines if line[0] != sign) for sign in '+-')
    if not old:
        return config + new
    assert config.count(old) == 1, f'the diff does not apply:\n{diff}\n{config}'
    return config.replace(old, new)


class Guide:
    """Runs the blocks of a page, or of the part that `start` and `end` select as for read_blocks(),
    in order. Leaving the `with` statement runs the remaining ones."""

    def __init__(self, machines, page, start=None, end=None):
        self.machines, self.page, self.output = machines, page, ''
        self.blocks = [b for b in read_blocks(page, start, end) if b.action not in ('none', 'skip')]
        assert self.blocks, f'{page} has nothing to run'

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        while self.blocks and not kind:
            self.step()

    def through(self, section):
        """Runs all blocks up to the end of a section, and returns the output of the last one."""
        assert any(b.section == section for b in self.blocks), f'{self.page} lacks "{section}"'
        while any(b.section == section for b in self.blocks):
            self.step()
        return self.output

    def custom(self):
        """Runs the blocks before the next `custom` block, and returns the text of that block."""
        while self.blocks[0].action != 'custom':
            self.step()
        return self.blocks.pop(0).text

    def substitute(self, example, value):
        """Replaces an example value in the remaining blocks, as a reader would."""
        assert any(example in b.text for b in self.blocks), f'{self.page} lacks "{example}"'
        self.blocks = [b._replace(text=b.text.replace(example, value)) for b in self.blocks]

    def step(self):
        """Runs the next block."""
        block, machines = self.blocks.pop(0), self.machines
        print(f'docs/{self.page}:{block.line}: {block.action}', *block.arguments)
        if block.action in ('run', 'wait'):
            run = machines.run if block.action == 'run' else machines.wait_for
            hosts, _, status = ' '.join(block.arguments).partition('exit=')
            for host in hosts.split():
                self.output = run(host, block.text, int(status or 0))
            print(self.output[-1500:])
        elif block.action in ('file', 'append'):
            *nodes, path = block.arguments
            for node in nodes:
                before = machines.path(node, path).read_text() if block.action == 'append' else ''
                machines.write(node, path, before + block.text)
        elif block.action == 'edit':
            (node,) = block.arguments
            before = machines.path(node, CONFIG).read_text()
            machines.write(node, '/root/edited', apply_diff(before, block.text))
            self.output = machines.run(node, 'EDITOR="cp /root/edited" holdfast config edit')
            print(self.output)
            # The daemon writes the file only after the command has returned.
            machines.wait('the new file', lambda: machines.path(node, CONFIG).read_text() != before)
        else:
            assert block.action == 'output', f'the test does not handle "{block.action}"'
            for line in block.text.splitlines():
                pattern = '.*'.join(map(re.escape, ' '.join(line.split()).split('...')))
                assert re.search(pattern, ' '.join(self.output.split())), f'not printed: {line}'
