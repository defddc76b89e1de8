# SPDX-License-Identifier: GPL-3.0-or-later
"""Finds passwords in the imported commands, which every local user can read while they run."""
from __future__ import annotations

import re
from typing import Any

from .agents import contains_secret, is_secret_name
from .target import Commented, ConfigWriter

# Short options that carry a password, by the program that they belong to. "-pVALUE" is suspect with
# any program, unless the value is a port or a path.
SHORT_OPTIONS = {
    'redis-cli': ('-a', '--pass'),
    'valkey-cli': ('-a', '--pass'),
    'curl': ('-u', '--user'),
    'ldapsearch': ('-w',),
    'ipmitool': ('-P',),
    'sshpass': ('-p',),
}


def find_secret_argument(command: list[str]) -> str | None:
    """Describes the first argument that seems to be a secret, without its value."""
    words = [word.strip('"\'') for word in ' '.join(command).split()]
    known: tuple[str, ...] = ()
    for word in words:
        known = SHORT_OPTIONS.get(word.rpartition('/')[2], known)
        name = word.partition('=')[0]
        if word in known or (word.startswith('--') and is_secret_name(name)):
            return f'the value of {name}'
        if word.startswith(tuple(option for option in known if len(option) == 2)) or re.match(
            r'-p(?![\d/])\S', word
        ):
            return f'the value of {word[:2]}'
        if contains_secret(word):
            return f'the value of {name}' if is_secret_name(name) and name != word else 'a login'
    return None


def report_secret_arguments(source: Any, writer: ConfigWriter) -> None:
    """Adds a line to the report for each command that seems to contain a secret."""
    for settings, key in writer.places:
        value = settings.get(key) if settings and key else None
        value = value.value if isinstance(value, Commented) else value
        if key not in ('command', 'notify', 'start', 'stop') or not isinstance(value, list):
            continue
        if secret := find_secret_argument(value):
            source.report_to_check(
                settings,
                f'{secret} in the key "{key}" of {settings.get("name")} seems to be a secret, '
                'which every user of the node can read while the program runs. Move it into a '
                'file that the program reads. Keep the imported file at mode 0600',
            )
