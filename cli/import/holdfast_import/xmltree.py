# SPDX-License-Identifier: GPL-3.0-or-later
"""Parses XML into a tree with line numbers. Limits size and depth, and rejects entity
declarations."""
import codecs
import re
from xml.parsers import expat

from .target import ImportRejected

FILE_MAX = 16 << 20
DEPTH_MAX = 32
NODES_MAX = 200000
TEXT_MAX = 65535
# Encodings that need a different Python codec. cp932 is the variant of Shift_JIS that leaves ASCII
# unchanged and includes the Windows extensions. Files that declare GB2312 are really written in
# GBK.
ENCODING_ALIASES = {
    'shift_jis': 'cp932',
    'shift-jis': 'cp932',
    'sjis': 'cp932',
    'gb2312': 'gbk',
    'euc-jp': 'euc_jp',
}
ENCODINGS = {
    'ascii',
    'iso8859-1',
    'utf-16',
    'utf-16-le',
    'utf-16-be',
    'cp932',
    'gbk',
    'euc_jp',
    'cp1252',
    'iso8859-15',
}


class Node:
    """An XML element. `used` means that it was imported or reported."""

    __slots__ = ('tag', 'attrs', 'line', 'text', 'children', 'parent', 'used')

    def __init__(self, tag, attrs, line, parent):
        self.tag, self.attrs, self.line, self.parent = tag, attrs, line, parent
        self.text, self.children, self.used = '', [], False

    def get(self, name, default=None):
        return self.attrs.get(name, default)

    def all(self, *tags):
        return [child for child in self.children if child.tag in tags]

    def find(self, path):
        """Returns the first element at a path of tags, or None."""
        node = self
        for tag in path.split('/') if path else []:
            node = (
                next((child for child in node.children if child.tag == tag), None) if node else None
            )
        return node

    def within(self, *tags):
        """Yields all descendants, or only those with one of `tags`."""
        stack = self.children[::-1]
        while stack:
            node = stack.pop()
            if not tags or node.tag in tags:
                yield node
            stack += node.children[::-1]


def decode_xml_bytes(data):
    """Decodes the file with the encoding that its XML declaration names."""
    wide = data[:2] in (b'\xfe\xff', b'\xff\xfe')
    named = re.match(rb'''<\?xml[^>]*?encoding\s*=\s*["']([^"'>]*)["'][^>]*\?>''', data[:256])
    name = 'utf-16' if wide else named.group(1).decode('latin-1') if named else 'utf-8'
    if name.lower() in ('utf-8', 'utf8'):
        name = 'utf-8'
    try:
        codec = codecs.lookup(ENCODING_ALIASES.get(name.lower(), name)).name
    except (LookupError, ValueError):
        codec = None
    if codec != 'utf-8' and codec not in ENCODINGS:
        raise ImportRejected(
            1,
            f'encoding "{name[:40]}" is not supported. Convert the file to UTF-8 with iconv(1), '
            'and correct '
            'the encoding in its first line',
        )
    try:
        return data.decode(codec)
    except UnicodeDecodeError as error:
        line = 1 + data.count(b'\n', 0, error.start)
        if codec == 'utf-8':
            raise ImportRejected(line, 'the file contains bytes that are not valid UTF-8') from None
        raise ImportRejected(
            line, f'the file is not valid {name}, although it declares that encoding'
        ) from None


def parse_xml(data, file_max=FILE_MAX, check=None):
    """Returns the root element. The optional `check(node)` may reject an element by raising an
    exception.
    """
    if len(data) > file_max:
        raise ImportRejected(0, f'the file is larger than {file_max} bytes')
    text = re.sub(
        r'^\s*<\?xml[^>]*\?>',
        lambda m: '\n' * m.group().count('\n'),
        decode_xml_bytes(data).lstrip('\ufeff'),
    )
    parser = expat.ParserCreate('utf-8')
    parser.buffer_text = True
    stack, root, count = [], [], 0

    def begin(tag, attrs):
        nonlocal count
        count += 1
        line = parser.CurrentLineNumber
        if len(stack) == DEPTH_MAX:
            raise ImportRejected(line, f'elements are nested more than {DEPTH_MAX} deep')
        if count > NODES_MAX:
            raise ImportRejected(line, f'there are more than {NODES_MAX} elements')
        node = Node(tag, attrs, line, stack[-1] if stack else None)
        if check:
            check(node)
        (stack[-1].children if stack else root).append(node)
        stack.append(node)

    def end(_tag):
        node = stack.pop()
        node.text = node.text.strip(' \t\r\n')

    def characters(more):
        if more.strip():
            stack[-1].text += more
            if len(stack[-1].text) > TEXT_MAX:
                raise ImportRejected(
                    parser.CurrentLineNumber,
                    f'the text of element <{stack[-1].tag[:40]}> is longer than {TEXT_MAX} bytes',
                )
            if check:
                check(stack[-1])

    def doctype(_name, _system, _public, internal):
        if internal:
            raise ImportRejected(
                parser.CurrentLineNumber,
                'declarations in a document type (<!DOCTYPE ...>) are not allowed',
            )

    parser.StartElementHandler, parser.EndElementHandler = begin, end
    parser.CharacterDataHandler, parser.StartDoctypeDeclHandler = characters, doctype
    try:
        parser.Parse(text.encode('utf-8', 'surrogatepass'), True)
    except expat.ExpatError as error:
        raise ImportRejected(
            error.lineno, f'this is not XML: {expat.ErrorString(error.code)}'
        ) from None
    return root[0]
