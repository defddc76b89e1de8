# SPDX-License-Identifier: GPL-3.0-or-later
"""`holdfast import`: detects the input format, converts it, validates the result and prints it."""
import codecs
import json
import os
import re
import sys

from . import (
    clptree,
    clusterpro,
    corosync,
    keepalived,
    keepalivedconf,
    local_machine,
    pacemaker,
    vrrpscripts,
    xmltree,
)
from .passwords import report_secret_arguments
from .repair import disable_group_autostart, validate_and_repair
from .target import UNTIL_CUTOVER, ImportReport, ImportRejected, mask_control_chars

EXIT_DONE, EXIT_NEEDS_EDITING, EXIT_ERRORS, EXIT_USAGE, EXIT_NO_INPUT, EXIT_CANNOT_CREATE = (
    0,
    1,
    2,
    64,
    66,
    73,
)
SUPPORTED_FORMATS_HINT = (
    'Supported formats: a Pacemaker CIB (cibadmin --query), the keepalived.conf files of all '
    'nodes, and CLUSTERPRO X clp.conf'
)
COROSYNC = '/etc/corosync/corosync.conf'
# The standard locations of the configuration of the supported cluster managers.
LOCAL_CONFIG_PATHS = [
    '/etc/keepalived/keepalived.conf',
    '/var/lib/pacemaker/cib/cib.xml',
    '/opt/nec/clusterpro/etc/clp.conf',
]
# Formats that cannot be imported, each with a pattern that identifies it and the next step.
UNSUPPORTED_FORMATS = [
    (
        rb'^(Cluster Name|Pacemaker Nodes):|^ *Resource: \S+ \(class=|^pcs ',
        "the output of 'pcs config'. Import the XML instead: pcs cluster cib >cib.xml",
    ),
    (
        rb'^[ \t]*(primitive \S|node \d+: |property cib-bootstrap-options)',
        "the output of 'crm configure show'. Import the XML instead: cibadmin --query >cib.xml",
    ),
    (
        rb'^(Cluster name|Cluster Summary):|<crm_mon|<pacemaker-result',
        "Pacemaker's status. Import its configuration instead: cibadmin --query >cib.xml",
    ),
    (
        rb'^(scope|restapi|postgresql|bootstrap):',
        "a Patroni configuration. To adopt the database, use 'holdfast postgres create'; see "
        'holdfast-postgres(7)',
    ),
    (
        rb'accept_split_brain_risk|detection_time|^cluster = ',
        'a Holdfast configuration. To use it, run: holdfast config apply FILE',
    ),
]


class Failed(Exception):
    """A fatal error, with the exit status of the command."""

    def __init__(self, status, file, text, line=None):
        super().__init__(text)
        self.status, self.file, self.text, self.line = status, file, text, line

    def words(self):
        return f'{self.file}:{f"{self.line}:" if self.line is not None else ""} error: {self.text}'


def read_input_file(path):
    try:
        with open(path, 'rb') as file:
            return file.read(xmltree.FILE_MAX + 1)
    except OSError as error:
        raise Failed(EXIT_NO_INPUT, path, f'cannot read this file: {error.strerror}') from None


def detect_file_format(data):
    head = data.removeprefix(codecs.BOM_UTF8).replace(b'\0', b'').replace(b'\r', b'\n')
    if b'<cib' in head or (b'<configuration' in head and b'<resources' in head):
        return 'pacemaker'
    if re.search(rb'^[ \t]*totem\s*\{', head, re.M):
        return 'corosync'
    if re.search(rb'^\s*(@\S+\s+)?(vrrp_|virtual_server\b|global_defs\b|include\s)', head, re.M):
        return 'keepalived'
    return 'clusterpro' if b'<root' in head else None


def find_tool():
    return os.path.join(os.path.dirname(os.path.abspath(sys.argv[0])), 'holdfast-tool')


def make_pacemaker_converter(files, kinds, notes, own, tool):
    path, data = files[kinds.index('pacemaker')]
    corosync_files = [file for file, kind in zip(files, kinds) if kind == 'corosync']
    for near in (
        []
        if corosync_files
        else [os.path.join(os.path.dirname(path), 'corosync.conf')] + ([COROSYNC] if own else [])
    ):
        if os.path.exists(near):
            corosync_files.append((near, read_input_file(near)))
    blocks = None
    if corosync_files:
        try:
            blocks = corosync_files[0][0], corosync.parse_corosync_conf(
                corosync_files[0][1].decode('utf-8-sig', 'replace')
            )
        except ImportRejected as error:
            raise Failed(EXIT_ERRORS, corosync_files[0][0], error.text, error.line) from None
    return pacemaker.Pacemaker(
        path, xmltree.parse_xml(data), notes, blocks, local_machine if own else None, tool=tool
    )


def select_converter(files, notes, own, tool=None):
    """Detects the format of the files and returns the matching converter. `own` means that the
    files are this node's configuration, so local information may be used."""
    kinds = [detect_file_format(data) for _, data in files]
    if 'pacemaker' in kinds:
        if kinds.count('pacemaker') > 1 or set(kinds) - {'pacemaker', 'corosync'}:
            raise Failed(
                EXIT_USAGE, files[-1][0], 'specify exactly one CIB, and optionally corosync.conf'
            )
        return make_pacemaker_converter(files, kinds, notes, own, tool or find_tool())
    if set(kinds) == {'keepalived'}:
        read = keepalivedconf.parse_keepalived_files(files)
        local = local_machine if own and len(read) == 1 else None
        return keepalived.Keepalived(read, notes, local)
    path, data = files[0]
    if kinds[0] == 'clusterpro' and len(files) == 1:
        return clusterpro.Clusterpro(path, clptree.parse_clp_conf(data), notes)
    if set(kinds) == {'corosync'}:
        raise Failed(
            EXIT_ERRORS,
            path,
            'this is only the Corosync configuration. Also specify the Pacemaker CIB: cibadmin '
            '--query >cib.xml',
        )
    path, data = files[kinds.index(None) if None in kinds else 0]
    for pattern, text in UNSUPPORTED_FORMATS:
        if re.search(pattern, data, re.M):
            raise Failed(EXIT_ERRORS, path, f'this is {text}')
    raise Failed(EXIT_ERRORS, path, f'unrecognized file format. {SUPPORTED_FORMATS_HINT}')


def open_private(path: str, flags: int) -> int:
    return os.open(path, flags, 0o600)


def write_output(path, text):
    """Writes to standard output, or to a new file that only its owner can read, because commands
    may contain passwords. An existing file is never overwritten."""
    try:
        if path is None:
            sys.stdout.write(text)
            sys.stdout.flush()
            return
        with open(path, 'x', encoding='utf-8', opener=open_private) as file:
            file.write(text)
    except OSError as error:
        raise Failed(
            EXIT_CANNOT_CREATE,
            path or 'standard output',
            f'cannot write this file: {error.strerror}',
        ) from None


def print_import_report(notes, problems, judged, name):
    """Prints everything that the administrator must review to standard error."""
    found, words = notes.sorted()
    for note in found:
        print(f'{note[0]}:{note[1]}: {words(note)}', file=sys.stderr)
    print(
        f'settings not imported: {notes.count(True)}, settings to check: {notes.count(False)}',
        file=sys.stderr,
    )
    if any(kind != 'warning' for _, kind, _ in problems):
        print('correct these problems before you use the result:', file=sys.stderr)
        for line, kind, text in problems:
            print(f'{name}:{line}: {kind}: {text}', file=sys.stderr)
    if not judged:
        print(
            "the result was not checked, because holdfast-tool cannot be run. Use 'holdfast "
            "config check'",
            file=sys.stderr,
        )


def format_json_result(notes, writer, problems):
    found, _ = notes.sorted()
    return (
        json.dumps(
            {
                'schema': 1,
                'config': writer.text(),
                'not_imported': notes.count(True),
                'to_check': notes.count(False),
                'list': [
                    {'file': n[0], 'line': n[1], 'path': n[2], 'text': n[3], 'imported': not n[4]}
                    for n in found
                ],
                'problems': [
                    {'line': line, 'severity': kind, 'text': text} for line, kind, text in problems
                ],
            },
            indent=2,
            ensure_ascii=False,
        )
        + '\n'
    )


def load_local_cluster_config():
    """Returns [(path, contents)] for the cluster manager that is configured on this node."""
    files = [path for path in LOCAL_CONFIG_PATHS if os.path.exists(path)]
    if len(files) > 1:
        raise Failed(
            EXIT_USAGE,
            'this node',
            f'found several cluster configurations. Specify one of: {", ".join(files)}',
        )
    if not files:
        raise Failed(
            EXIT_NO_INPUT,
            'this node',
            'found no cluster configuration that this user can access ('
            f'{", ".join(LOCAL_CONFIG_PATHS)}). Specify a file. {SUPPORTED_FORMATS_HINT}',
        )
    running = local_machine.query_running_cib() if 'pacemaker' in files[0] else None
    return [(files[0], running or read_input_file(files[0]))]


def run_import(files, output, in_json, stopped):
    own, notes = not files, ImportReport()
    loaded = (
        load_local_cluster_config() if own else [(path, read_input_file(path)) for path in files]
    )
    files = [path for path, _ in loaded]
    try:
        source = select_converter(loaded, notes, own)
        config = source.convert()
        if not config.get('nodes'):
            raise Failed(EXIT_ERRORS, files[0], 'there are no nodes in this file')
        for group in config['groups'] if stopped else []:
            disable_group_autostart(group, UNTIL_CUTOVER)
            if isinstance(source, keepalived.Keepalived) and 'notify' in group:
                group['notify'] = vrrpscripts.defer_until_cutover(group['notify'])
        if stopped and isinstance(source, pacemaker.Pacemaker):
            source.prepare_for_cutover(config)
    except ImportRejected as error:
        raise Failed(
            EXIT_ERRORS, error.file or files[0], mask_control_chars(error.text), error.line
        ) from None
    writer, problems = validate_and_repair(find_tool(), source, config)
    report_secret_arguments(source, writer)
    validated, problems = problems is not None, problems or []
    problems = sorted(
        problems + [(line, 'to do', text) for line, text in writer.todo],
        key=lambda problem: problem[0],
    )
    if output:
        write_output(output, writer.text())
    if in_json:
        write_output(None, format_json_result(notes, writer, problems))
    else:
        if not output:
            write_output(None, writer.text())
        print_import_report(notes, problems, validated, output or 'the result')
    return (
        EXIT_DONE
        if validated and all(kind == 'warning' for _, kind, _ in problems)
        else EXIT_NEEDS_EDITING
    )


def report_fatal_error(error, in_json):
    if in_json:
        sys.stdout.write(
            json.dumps(
                {'schema': 1, 'error': {'name': 'NotImported', 'message': error.words()}}, indent=2
            )
            + '\n'
        )
    print(error.words(), file=sys.stderr)
    return error.status


def main(argv):
    """holdfast(8) passes these arguments: [--output FILE] [--stopped] [--json] [--] [FILE...]"""
    output, in_json, stopped = None, False, False
    while argv and argv[0].startswith('--'):
        option = argv.pop(0)
        if option == '--output' and argv:
            output = argv.pop(0)
        elif option == '--json':
            in_json = True
        elif option == '--stopped':
            stopped = True
        elif option == '--':
            break
        else:
            return EXIT_USAGE
    sys.stdout.reconfigure(encoding='utf-8', errors='replace')
    sys.stderr.reconfigure(encoding='utf-8', errors='replace')
    try:
        return run_import(argv, output, in_json, stopped)
    except Failed as error:
        return report_fatal_error(error, in_json)
