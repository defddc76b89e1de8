# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the import of clp.conf: nothing is dropped silently, the result passes `config check`, and
invalid files are rejected.
"""
import re
import subprocess

import pytest

from holdfast_import import clptree, clusterpro, old_cluster, repair
from harness import BIN, TOP
from holdfast_import.target import ImportReport, ImportRejected, ConfigWriter

GOLDEN_DIR = f'{TOP}/tests/golden/import'
XML = '<?xml version="1.0" encoding="UTF-8"?>\n'


def read(name):
    with open(f'{GOLDEN_DIR}/{name}', 'rb') as file:
        return file.read()


def convert(data):
    """Returns the imported configuration as text, and the lines of the import notes."""
    notes = ImportReport()
    source = clusterpro.Clusterpro('clp.conf', clptree.parse_clp_conf(data), notes)
    text = ConfigWriter(source.head, source.convert()).text()
    found, words = notes.sorted()
    return text, [f'{note[0]}:{note[1]}: {words(note)}' for note in found]


@pytest.mark.parametrize('name', ['two-servers', 'four-servers-euc', 'one-server', 'strange-sjis'])
def test_result_is_accepted(name):
    """The result is valid even before manual completion, and does not accept the split-brain risk
    for the user.
    """
    text, _ = convert(read(f'{name}.conf'))
    errors = [
        one
        for one in repair.list_config_problems(f'{BIN}/holdfast-tool', text)
        if one[1] == 'error'
    ]
    assert not errors and 'accept_split_brain_risk' not in text, f'{name}: it is refused: {errors}'


def test_declaration_of_guests_is_proposed():
    data, count = re.subn(
        rb'<path>[^<]*stop[^<]*', b'<path>/usr/bin/docker stop cart', read('two-servers.conf')
    )
    notes = ImportReport()
    source = clusterpro.Clusterpro('clp.conf', clptree.parse_clp_conf(data), notes)
    repair.validate_and_repair(f'{BIN}/holdfast-tool', source, source.convert())
    found, words = notes.sorted()
    assert count and any('guests = [ "docker/cart" ]' in words(note) for note in found)


def test_no_element_is_dropped_silently():
    """Inserts an unknown element after each start tag, and expects a note for every one."""
    text = read('two-servers.conf').decode()
    more, count = re.subn(r'<[^/?!][^>]*(?<!/)>', lambda m: m.group() + '<zzz/>', text)
    _, notes = convert(more.encode())
    listed = sum('zzz: not imported: ' in note for note in notes)
    assert count > 200 and listed == count, f'{listed} of {count} unknown elements are on the list'


def test_unknown_elements_are_listed():
    _, notes = convert(
        (
            XML
            + '<root>\n<a b="1"><c/><c>2</c></a>\n<d name="x" id="y">\n<e>3</e>text</d>\n</root>\n'
        ).encode()
    )
    for line in (
        'clp.conf:3: a/@b: not imported: ',
        'clp.conf:3: a/c: not imported: ',
        'clp.conf:4: d@x: not imported: ',
        'clp.conf:4: d@x/@id: not imported: ',
        'clp.conf:5: d@x/e: not imported: ',
    ):
        assert any(note.startswith(line) for note in notes), f'not on the list: {line}'
    assert len(notes) == 6, f'{len(notes)} notes instead of 6'


def test_passwords_are_not_shown():
    text, notes = convert(read('two-servers.conf'))
    for secret in ('8f3a99aa77', 'c0ffee77'):
        assert secret.encode() in read('two-servers.conf') and secret not in text + ''.join(
            notes
        ), 'a password is shown'


def test_utf_16():
    text, _ = convert(
        '\ufeff<root><cluster><name>sixteen</name></cluster></root>'.encode('utf-16-le')
    )
    assert 'name = "sixteen";' in text, 'UTF-16'


INVALID_FILES = [
    (b'', 'this is not XML: no element found', 1),
    (b'cluster = { };', 'this is not XML', 1),
    (XML + '<root>\n<a>\n</root>\n', 'this is not XML: mismatched tag', 4),
    (XML + '<root>\n<a>', 'this is not XML: no element found', 3),
    (XML + '<html>\n</html>', 'the outermost element is not <root>', 2),
    (XML + '<root>\n<a>&b;</a></root>', 'this is not XML: undefined entity', 3),
    (
        XML + '<!DOCTYPE root [\n<!ENTITY a "aaaa"><!ENTITY b "&a;&a;">]>\n<root>&b;</root>',
        'a document type',
        2,
    ),
    (b'<?xml version="1.0" encoding="EBCDIC"?>\n<root/>', 'encoding "EBCDIC" is not supported', 1),
    (
        b"<?xml version=\"1.0\" encoding='ASCII'?>\n<root>\n\xc3\xa9</root>",
        'the file is not valid ASCII',
        3,
    ),
    (
        b'<?xml version="1.0" encoding="EUC-JP"?>\n<root>\xff\xff</root>',
        'the file is not valid EUC-JP',
        2,
    ),
    (b'<?xml version="1.0" encoding="sjis"?>\n<root>\n\x81', 'the file is not valid sjis', 3),
    (XML.encode() + b'<root>\n\n\xff</root>', 'bytes that are not valid UTF-8', 4),
    ('<root>' + '<a>' * 40, 'nested more than 32 deep', 1),
    ('<root>' + '<a/>' * 100000 + '</root>', 'more than 100000 elements', 1),
    ('<root><a>' + '0123456789' * 500 + '</a></root>', 'longer than 4095 bytes', 1),
    ('<root><' + 'a' * 100 + '/></root>', 'longer than 64 bytes', 1),
    ('<root><a name="' + 'a' * 300 + '"/></root>', 'longer than 255 bytes', 1),
    ('<root>' + ' ' * (4 << 20) + '</root>', 'larger than 4194304 bytes', 0),
]


@pytest.mark.parametrize(
    'data, text, line', INVALID_FILES, ids=[text for _, text, _ in INVALID_FILES]
)
def test_invalid_file_is_rejected(data, text, line):
    with pytest.raises(ImportRejected) as refusal:
        clptree.parse_clp_conf(data if isinstance(data, bytes) else data.encode())
    assert text in refusal.value.text
    assert refusal.value.line == line


@pytest.mark.slow
def test_exit_status(tmp_path):
    def run(file, output=None):
        return subprocess.run(
            [f'{BIN}/holdfast-import', *(['--output', output] if output else []), '--', file],
            cwd=GOLDEN_DIR,
            capture_output=True,
            check=False,
        ).returncode

    path = f'{tmp_path}/new'
    rows = [
        (run('one-server.conf', path), 0, 'a new file'),
        (run('two-servers.conf', path), 73, 'a file that exists'),
    ]
    with open(path, encoding='utf-8') as file:
        assert 'groups = (' in file.read(), 'the file has no groups'
    rows += [
        (run(path), 2, 'one of ours'),
        (run(f'{TOP}/Makefile'), 2, 'not XML'),
        (run('nothing'), 66, 'no file'),
        (run(tmp_path), 66, 'a folder'),
        (run('two-servers.conf'), 1, 'work by hand'),
        (run('one-server.conf', '/nowhere/x'), 73, 'a folder that is not there'),
    ]
    for got, wanted, what in rows:
        assert got == wanted, f'{what}: exit status {got}, not {wanted}'


def test_stopped_option():
    """--stopped disables autostart and changes nothing else. The manual steps respect the order of
    the groups.
    """

    def run(*options):
        found = subprocess.run(
            [f'{BIN}/holdfast-import', *options, '--', 'two-servers.conf'],
            cwd=GOLDEN_DIR,
            capture_output=True,
            text=True,
            check=False,
        ).stdout
        return found, re.findall(r'autostart = (\w+)', found)

    (plain, _), (text, starts) = run(), run('--stopped')
    groups = len(
        clusterpro.Clusterpro(
            'clp.conf', clptree.parse_clp_conf(read('two-servers.conf')), ImportReport()
        ).convert()['groups']
    )
    assert starts == ['false'] * groups, f'--stopped: autostart is {starts} in {groups} groups'

    def rest(result):
        return re.sub(r'\n\t+autostart = [^\n]*', '', result)

    assert rest(text) == rest(plain), '--stopped changes more than autostart'
    steps = old_cluster.format_manual_cutover_steps({'web': {'start_after': ['db']}, 'db': {}})
    assert re.findall(r'group (\w+ \w+)', steps) == [
        'start db',
        'start web',
        'stop web',
        'stop db',
    ], f'the steps by hand: {steps}'
