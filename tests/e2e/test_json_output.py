# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks the exit codes and JSON keys of real commands against their snapshot
(tests/compat/README.md)."""
import json

import pytest

import lib
import snapshot

pytestmark = pytest.mark.root

COMMANDS = '''version
status
availability
service list
set web
set web comment=x
group list
group is-active web
resource list
monitor list
node list
volume list
postgres list
fence status
fence history
timeouts show
config show
config check FILE
config diff
config apply FILE --dry-run
config export NEW
simulate --down n1
may reboot n3
group move web n2 --wait
group restart web
maintenance on --wait
maintenance off --wait
group move missing
group teleport'''.split('\n')
# The contents of these keys depend on the machine or on timing. The snapshot of the Varlink
# interface covers them.
OPAQUE = {'counters', 'kernel', 'warnings', 'waits', 'problems', 'last_interruption'}


def key_paths(value, path=''):
    if isinstance(value, list):
        for item in value:
            yield from key_paths(item, f'{path}[]')
    elif isinstance(value, dict):
        for key, inner in value.items():
            yield f'{path}.{key}'
            if key not in OPAQUE:
                yield from key_paths(inner, f'{path}.{key}')


def test_exit_codes_and_keys(use_cluster):
    monitors = 'monitors = ( { type = "ping"; name = "client"; addresses = "10.90.0.254"; } );'
    # The long detection time keeps a busy machine from changing the membership.
    c = use_cluster(lib.Cluster(detection='3s', more=monitors).up())
    c.wait_stable()
    c.wait_forwarding()  # `config diff` queries the other nodes.
    c.wait('the first health check', lambda: c.monitor('n1', 'client')['statistics'])
    files = {'FILE': f'{c.dir}/n1/conf', 'NEW': f'{c.dir}/exported'}
    facts = set()

    def record(command, label=''):
        done = c.cli('n1', *(files.get(w, w) for w in command.split()), '--json', check=False)
        facts.add(f'{command}{label}: exit code {done.returncode}')
        paths = key_paths(json.loads(done.stdout or 'null'))
        facts.update(f'{command}{label}: {path}' for path in paths)

    def wait_status(code):
        c.wait(f'status {code}', lambda: c.cli('n1', 'status', check=False).returncode == code)

    for command in COMMANDS:
        if command in ('status', 'may reboot n3'):
            wait_status(0)
        record(command)
    record('events --lines 100')  # Only some events have the key `minor`.
    c.kill_agent('n1')
    record('status', ' without a daemon')
    snapshot.compare('command-output', facts)
