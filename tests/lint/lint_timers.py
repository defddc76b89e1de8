# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that each timer says whether the timeout ratio applies to it (R7)."""
import re

from lint_cache import snapshot

REGISTER = 'tests/lint/timers.txt'
# Operations wait on behalf of a command, and the observer only advises.
SOURCES = (
    r'(agent/(?!manager/report/|operations/|helpers/observer/)|'
    r'disk/|fence/run/|lib/(resource|config)/|include/schema/).*\.[ch]'
)
TIMER = re.compile(
    r'#define (\w+_(?:US|MS|S|TICKS|SAMPLES|TO_FAIL))\s|'
    r'KEY\("(\w+)", (?:(?:optional_)?duration|priority_delay|fence_timeout)\)'
)
# These words say that a timer only sets the pace of some work.
PACE = re.compile(
    'INTERVAL|POLL|PAUSE|RETRY|ACCURACY|SETTLE|DEBOUNCE|STAGGER|RESEND|REPEAT|RECHECK|BACKOFF', re.I
)


def read_register():
    """Returns a set of (path, name)."""
    lines = re.sub(r'\n +', ' ', re.sub('(?m)^#.*', '', snapshot(REGISTER).text)).splitlines()
    return {(path, name) for path, *names in filter(None, map(str.split, lines)) for name in names}


def timers(paths):
    if not paths:
        return
    texts = {path: snapshot(path).text for path in paths}
    registered, found = read_register(), set()
    for path, text in texts.items():
        users = '\n'.join(texts.values()) if path.endswith('.h') else text
        for match in TIMER.finditer(text):
            name = match[1] or match[2]
            found.add((path, name))
            scales = re.search(rf'_scale\(\s*{name}\b', users)
            if not (scales or PACE.search(name) or (path, name) in registered):
                line = text.count('\n', 0, match.start()) + 1
                yield f'{path}:{line}: pass {name} to ha_time_scale(), or list it in {REGISTER}'
    for path, name in registered - found:
        yield f'{REGISTER}: {path} has no timer {name}'
