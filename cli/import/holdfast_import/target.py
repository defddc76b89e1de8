# SPDX-License-Identifier: GPL-3.0-or-later
"""The output of every converter: a tree of settings, its writer, and a report of what was not
imported.
"""
import hashlib
import ipaddress
import re

NAME_MAX = 31
COMMENT_MAX = 127
NODES_MAX, LINKS_MAX, GROUPS_MAX, RESOURCES_MAX, EXCLUSIONS_MAX, MONITORS_MAX = (
    32,
    8,
    128,
    512,
    32,
    512,
)
WAITS_MAX = DEPENDS_MAX = 8
# The comment written next to `autostart = false` for groups that the old cluster still runs.
UNTIL_CUTOVER = "until 'holdfast cutover'"
RENAMED = (
    f'renamed to %s, because names are limited to {NAME_MAX} ASCII letters, digits, '
    '"_", "-" and "."'
)


class ImportRejected(Exception):
    """The whole file cannot be imported."""

    def __init__(self, line, text, file=None):
        super().__init__(text)
        self.line, self.text, self.file = line, text, file


class Settings(dict):
    """A section of settings. A key that begins with # is a comment line. `at` is the source
    element.
    """

    def __init__(self, *args, at=None, **more):
        super().__init__(*args, **more)
        self.at = at


class Commented:
    """A value with a trailing comment. `todo` means that it must be replaced before the result is
    usable.
    """

    def __init__(self, value, comment, todo=False):
        self.value, self.comment, self.todo = value, comment, todo


def mask_control_chars(text):
    """Replaces control characters, so that an input file cannot send escape sequences to the
    terminal.
    """
    return ''.join('?' if c < ' ' or '\x7f' <= c < '\xa0' else c for c in text)


def is_valid_config_text(text, lines=False):
    """Returns whether the text has only characters that a configuration may contain."""
    return not any(
        (c < ' ' or '\x7f' <= c < '\xa0' or '\ud800' <= c < '\ue000')
        and not (lines and c in '\n\t')
        for c in text
    )


class ImportReport:
    """The settings that were not imported or have a different meaning, printed as FILE:LINE: path:
    text.
    """

    def __init__(self):
        self.notes, self.had = [], set()

    def add(self, file, line, path, text, lost, again=False):
        """Adds an entry. Duplicates are dropped unless `again` is set."""
        note = file, line, mask_control_chars(path), mask_control_chars(text), lost
        if again or note not in self.had:
            self.notes.append(note)
        self.had.add(note)

    def sorted(self):
        def words(note):
            return f'{note[2]}: {"not imported: " if note[4] else ""}{note[3]}'

        return sorted(self.notes, key=lambda n: (n[0], n[1], words(n).encode())), words

    def count(self, lost):
        return sum(note[4] == lost for note in self.notes)


# ---- values ----


def sanitize_name(name):
    """Converts a name to Holdfast's character set and length. Each invalid byte becomes an
    underscore.
    """
    name = (
        re.sub(rb'[^A-Za-z0-9_.-]', b'_', name.encode('utf-8', 'replace')).decode('ascii')[
            :NAME_MAX
        ]
        or 'unnamed'
    )
    return '_' + name[1:] if name[0] in '-.' else name


class NameMapper:
    """Maps source names to unique Holdfast names. A hash suffix separates names that would
    collide."""

    def __init__(self):
        self.of, self.taken = {}, set()

    def get(self, name):
        if name not in self.of:
            new, salt = sanitize_name(name), name
            while new in self.taken:
                salt = hashlib.sha256(salt.encode('utf-8', 'replace')).hexdigest()
                new = f'{sanitize_name(name)[:NAME_MAX - 5]}-{salt[:4]}'
            self.taken.add(new)
            self.of[name] = new
        return self.of[name]


def parse_unicast_address(text):
    """Returns the canonical form of an IP address that a single host can have, or None."""
    try:
        address = ipaddress.ip_address(text or '')
    except ValueError:
        return None
    useless = (
        address.is_multicast
        or address.is_unspecified
        or getattr(address, 'ipv4_mapped', None)
        or '%' in text
    )
    if address.version == 4:
        useless = (
            useless
            or address in ipaddress.ip_network('240.0.0.0/4')
            or address in ipaddress.ip_network('0.0.0.0/8')
        )
    return None if useless else str(address)


def format_config_duration(seconds):
    return f'{int(seconds)}s' if seconds == int(seconds) else f'{round(seconds * 1000)}ms'


def split_command_line(text):
    """Returns a command line as a list of arguments, and whether it needs a shell."""
    if re.search(r'["\'\\$`;|&<>*?(){}]', text):
        return ['/bin/sh', '-c', text], True
    return text.split(), False


# ---- output ----


def quote_config_string(text):
    return '"' + re.sub(r'["\\]', r'\\\g<0>', text).replace('\n', '\\n').replace('\t', '\\t') + '"'


def format_config_value(value):
    if isinstance(value, bool):
        return 'true' if value else 'false'
    if isinstance(value, int):
        return str(value)
    if isinstance(value, list):
        return '[ ' + ', '.join(map(quote_config_string, value)) + ' ]'
    return quote_config_string(value)


class ConfigWriter:
    """Formats a tree of settings. `places` records the (settings, key) of each output line."""

    def __init__(self, head, config):
        self.lines, self.places, self.todo = [], [], []
        for line in head:
            self.write_lines(f'# {mask_control_chars(line)}', None, None)
        self.write_lines('', None, None)
        for key, value in config.items():
            if key.startswith('#'):
                self.write_comment(config, key, '')
            elif value:
                self.write_setting(config, key, value, '')
            else:
                continue
            self.write_lines('', config, key)
        while self.lines and not self.lines[-1]:
            self.lines.pop()

    def write_lines(self, text, settings, key):
        for line in text.split('\n'):
            self.lines.append(line)
            self.places.append((settings, key))

    def write_comment(self, settings, key, tabs):
        """Makes every line a comment, because the text may quote the imported file."""
        for line in settings[key].split('\n'):
            prefix = '' if line.lstrip(' \t').startswith('#') else '# '
            self.write_lines(tabs + prefix + line, settings, key)

    def write_section(self, settings, tabs):
        for key, value in settings.items():
            if key.startswith('#'):
                self.write_comment(settings, key, tabs)
            else:
                self.write_setting(settings, key, value, tabs)

    def write_setting(self, settings, key, value, tabs):
        if isinstance(value, Commented):
            self.write_lines(
                f'{tabs}{key} = {format_config_value(value.value)}; # '
                f'{"to do: " if value.todo else ""}{mask_control_chars(value.comment)}',
                settings,
                key,
            )
            if value.todo:
                self.todo.append((len(self.lines), value.comment))
        elif isinstance(value, dict):
            self.write_lines(f'{tabs}{key} = {{', settings, key)
            self.write_section(value, tabs + '\t')
            self.write_lines(f'{tabs}}};', settings, key)
        elif isinstance(value, list) and value and isinstance(value[0], dict):
            self.write_lines(f'{tabs}{key} = (', settings, key)
            for i, item in enumerate(value):
                self.write_lines(f'{tabs}\t{{', item, None)
                self.write_section(item, tabs + '\t\t')
                self.write_lines(f'{tabs}\t}}{"," if i + 1 < len(value) else ""}', item, None)
            self.write_lines(f'{tabs});', settings, key)
        else:
            self.write_lines(f'{tabs}{key} = {format_config_value(value)};', settings, key)

    def text(self):
        return '\n'.join(self.lines) + '\n'
