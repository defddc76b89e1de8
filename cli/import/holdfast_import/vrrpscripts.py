# SPDX-License-Identifier: GPL-3.0-or-later
"""Converts keepalived's notify scripts, and inspects the scripts that keepalived.conf names."""
import contextlib
import os
import re
import shlex

from .keepalivedconf import KEEPALIVED_DIR

STATES = {'online': 'MASTER', 'standby': 'BACKUP', 'unavailable': 'FAULT'}
NOTIFY_KEYWORDS = 'notify_master', 'notify_backup', 'notify_fault', 'notify'
SCRIPT_BYTES_MAX = 65536
# Shell wrapper that suppresses Holdfast's notify calls while keepalived still runs and calls the
# same scripts. The "online" call is delayed instead, so that it comes after keepalived's
# notify_stop. The PID file is checked because systemd reports a stopping unit as not active. A
# keepalived that is stopped but enabled has not been through the cutover, which disables it.
# SIGUSR1 cancels a delayed call.
CUTOVER_GUARD = (
    'trap "exit 0" USR1; '
    '[ "$HOLDFAST_REASON$HOLDFAST_OWNER" != none ] || exit 0; '
    '[ -z "$HOLDFAST_OWNER" ] && systemctl --quiet is-enabled keepalived 2>/dev/null && exit 0; '
    'while systemctl --quiet is-active keepalived || '
    'grep -qx keepalived "/proc/$(cat /run/keepalived.pid)/comm"; '
    'do [ "$HOLDFAST_TO" = online ] || exit 0; sleep 0.1; done 2>/dev/null; exec "$@"'
)


def defer_until_cutover(command):
    return ['/bin/sh', '-c', CUTOVER_GUARD, 'until-cutover', *command]


def controls_keepalived(command, directory):
    """Returns whether a command, or a script that it names, mentions the keepalived daemon.

    `directory` is the copy of /etc/keepalived. Returns None if no named file can be read.
    """
    texts = []
    for path in re.findall(r'/[^\s\'";|&]+', command):
        if path.startswith(KEEPALIVED_DIR):
            path = os.path.join(directory, path[len(KEEPALIVED_DIR) :])
        if os.path.isfile(path) and os.path.getsize(path):
            with contextlib.suppress(OSError), open(path, 'rb') as file:
                texts.append(file.read(SCRIPT_BYTES_MAX).decode('latin-1'))
    pattern = r'(?m)^(?![ \t]*#).*\bkeepalived(?![\w/-]|\.(log|conf|sh))'
    if any(re.search(pattern, text) for text in [command, *texts]):
        return True
    return False if texts else None


def format_role_cases(lines, default_account):
    """Returns a shell `case` statement that runs one node's notify scripts for the new role.
    `lines` holds (N, line) pairs, and the shell variable $pN holds the priority of instance N."""
    cases = {}
    for number, line in lines:
        user, *group = line.words[2:4] or default_account
        command = line.words[1]
        if user != 'root' or group not in ([], ['root']):
            options = ['-u', user, *(['-g', *group] if group else [])]
            command = f'runuser {shlex.join(options)} -- {command}'
        name = shlex.quote(line.parent.rest())
        for role, state in STATES.items():
            if line.key == f'notify_{state.lower()}':
                cases.setdefault(role, []).append(command)
            elif line.key == 'notify' and line.parent.key == 'vrrp_sync_group':
                cases.setdefault(role, []).append(f'{command} GROUP {name} {state} 0')
            elif line.key == 'notify':
                cases.setdefault(role, []).append(f'{command} INSTANCE {name} {state} $p{number}')
    text = ' '.join(f'{role}) {"; ".join(commands)} ;;' for role, commands in cases.items())
    return f'case $HOLDFAST_TO in {text} esac' if cases else ''


def select_by_node(statements):
    """Combines {node name: shell statement} into one statement."""
    if len(set(statements.values())) == 1:
        return next(iter(statements.values()))
    text = ' '.join(f'{node}) {one} ;;' for node, one in statements.items() if one)
    return f'case $HOLDFAST_NODE in {text} esac'
