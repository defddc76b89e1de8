# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests how fence_holdfast_libvirt asks several hosts (X28), with a script in place of virsh.
test_libvirt_agent.py has the slow tests with real daemons.
"""
import os
import subprocess

import pytest

from harness import BIN

UUID = '6e0f4c8a-51d2-4b7e-9c3a-000000000002'
# The file of a host has one line for each query, and its last line is repeated.
VIRSH = f'''#!/bin/sh
cd "${{0%/*}}"
host=${{2##*/}}
read -r state reason <"$host"
case $3 in
dominfo*) [ "$(wc -l <"$host")" = 1 ] || sed -i 1d "$host" ;;
*)
    echo "$host ${{3% --domain *}}" >>commands
    case $3 in
    start*) echo running booted ;;
    *) echo "${{DESTROYED:-off destroyed}}" ;;
    esac >"$host"
    exit
esac
case $state in
absent) exit ;;
unreachable) echo 'error: failed to connect' >&2; exit 1 ;;
off) state='shut off' ;;
esac
printf 'Name: vm\\nUUID: {UUID}\\nState: %s\\nManaged save: no\\n' "$state"
printf '%s (%s)\\n{UUID} vm\\n' "$state" "$reason"
'''
ON, FAILED, OFF = 0, 1, 2  # exit statuses of the action "status"


@pytest.fixture
def fence(tmp_path):
    """Returns a function that runs an action, and returns its exit status and virsh's commands."""
    (tmp_path / 'virsh').write_text(VIRSH)
    (tmp_path / 'virsh').chmod(0o755)

    def run(action, a, b, **environment):
        for name, text in ('a', f'{a}\n'), ('b', f'{b}\n'), ('commands', ''):
            (tmp_path / name).write_text(text)
        # Only a refused action lasts until its timeout.
        timeout = 1 if action != 'status' and 'unreachable' in (a, b) else 20
        result = subprocess.run(
            [f'{BIN}/fence_holdfast_libvirt'],
            input=f'action={action}\nplug=vm\nuri=test:///a,test:///b\npower_timeout={timeout}\n',
            env=dict(os.environ, PATH=f'{tmp_path}:{os.environ["PATH"]}', **environment),
            text=True,
            check=False,
        )
        return result.returncode, (tmp_path / 'commands').read_text().splitlines()

    return run


def test_off_needs_the_answers_of_all_hosts(fence):
    assert fence('status', 'off destroyed', 'absent') == (OFF, [])
    assert fence('status', 'off destroyed', 'paused user') == (ON, [])
    assert fence('status', 'off destroyed', 'unreachable') == (FAILED, [])
    assert fence('status', 'unreachable', 'off destroyed') == (FAILED, [])


def test_guest_that_migrates_between_two_queries_is_on(fence):
    assert fence('status', 'off shutdown\nrunning migrated', 'off migrated') == (ON, [])


def test_migrating_guest_is_destroyed_on_both_hosts(fence):
    assert fence('off', 'paused migrating', 'running booted') == (0, ['a destroy', 'b destroy'])


def test_transient_guest_is_off_when_it_has_been_destroyed(fence):
    assert fence('off', 'absent', 'running booted', DESTROYED='absent') == (0, ['b destroy'])


def test_nothing_is_destroyed_while_a_host_is_unreachable(fence):
    assert fence('off', 'running booted', 'unreachable') == (FAILED, [])


def test_started_guest_does_not_resume_saved_memory(fence):
    assert fence('on', 'off migrated', 'off destroyed') == (0, ['b start --force-boot'])
