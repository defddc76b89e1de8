#!/usr/bin/python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Prints docs/applications.md from the shipped profiles. `make application-page` runs this."""
import json
import re
import textwrap
from pathlib import Path

PROFILES = Path(__file__).parents[2] / 'agent/operations/profiles'
STRING = r'"(?:[^"\\]|\\.)*"'
INTRODUCTION = """\
<!-- Generated from agent/operations/profiles by `make application-page`. Do not edit. -->
# Applications

This page lists the command that protects each application, and its limits. Install the package on
every node, apply the settings named here, and run the command on one node with your own floating
IP. [A systemd service](service.md) explains the command, which also accepts applications that are
not listed.

An application that cannot be isolated needs [fencing](fencing.md) or
[the watchdog](service.md#enable-the-watchdog).

If the application has data, the command first refuses, and names the options that move the data
to a [shared disk or a volume](service.md#data). It also finds directories that are not listed
here. An argument with `VERSION` needs the installed version, as in `php8.2-fpm`.

The names and paths are those of Debian. The profiles also have those of RHEL, which are untested.

The command refuses settings that lose [acknowledged writes](service.md#acknowledged-writes). These
servers can lose some with any settings, and need `--accept-data-loss`: {unsynced}.

A health check shows that the server answers, but not that its back ends work.
"""
CONCLUSION = """\
## Podman and Docker Compose

Run `holdfast service add UNIT --address 10.0.0.100/24` for [the
unit](service.md#containers-with-podman) that starts the container or the Compose project.

- **Data:** the volumes and the writable bind mounts.
- **Health check:** the protocol that a published port suggests. For Compose, a second monitor
  checks that no container has died.
- **Limits:** A restart policy is refused. Docker cannot be isolated. Its containers run outside
  the unit, so a busy one is restarted as soon as its check has failed three times.
"""


def read_profiles():
    """Returns the keys of each profile. The keys of its check are merged with the others."""
    profiles = {}
    for path in sorted(PROFILES.glob('*.conf')):
        text = re.sub(r'(?m)^\s*#.*', '', path.read_text(encoding='utf-8'))
        text, _, rhel = text.partition('\nrhel = {')
        keys = profiles[path.stem] = {}
        if renamed := re.search(rf'arguments = ({STRING})', rhel):
            keys['rhel_arguments'] = json.loads(renamed[1])
        for key, value in re.findall(rf'(\w+) = (\[?(?:\s*{STRING},?)+)', text):
            strings = [json.loads(string) for string in re.findall(STRING, value)]
            keys[key] = strings if value.startswith('[') else ''.join(strings)
    return profiles


def wrap(text, indent=''):
    return textwrap.fill(
        text, 100, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False
    )


def describe_data(profile):
    parts = [f'`{path}`' for path in profile.get('data', [])]
    if 'data_command' in profile:
        parts.append('the directories that its configuration implies')
    return ', '.join(parts) + '.' if parts else 'none by default.'


def describe_check(profile):
    if 'command' in profile:
        return f'`{Path(profile["command"][0]).name}`.'
    if 'protocol' in profile:
        return f'a request in the protocol `{profile["protocol"]}`.'
    return 'a fixed request.' if 'expect' in profile else 'none, so a hang is not noticed.'


def describe(profile):
    no_isolation, rhel = profile.get('no_isolation'), profile.get('rhel_arguments')
    items = {
        'Data': describe_data(profile),
        'Mount options': profile.get('mount_options') and f"'{profile['mount_options']}'.",
        'Health check': describe_check(profile),
        'Settings': profile.get('advice'),
        'Power cut': profile.get('unsynced'),
        'Isolation': no_isolation and f'impossible, because {no_isolation}.',
        'Limits': profile.get('limits'),
        'On RHEL (untested)': rhel and f"use '{rhel}' as the units.",
    }
    lines = [
        wrap(f'- **{name}:** ' + re.sub(r"(?<!\w)'(.+?)'(?!\w)", r'`\1`', text), '  ')
        for name, text in items.items()
        if text
    ]
    command = f'holdfast service add {profile["arguments"]} --address 10.0.0.100/24'
    return f'## {profile["title"]}\n\n```sh\n{command}\n```\n\n' + '\n'.join(lines) + '\n'


def make_page():
    profiles = sorted(read_profiles().values(), key=lambda profile: profile['title'].lower())
    unsynced = ', '.join(profile['title'] for profile in profiles if 'unsynced' in profile)
    paragraphs = [
        wrap(text.format(unsynced=unsynced)) if '{' in text else text
        for text in INTRODUCTION.split('\n\n')
    ]
    return '\n'.join(['\n\n'.join(paragraphs), *map(describe, profiles), CONCLUSION])


if __name__ == '__main__':
    print(make_page(), end='')
