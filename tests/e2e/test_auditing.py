# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the names and commands that events record (docs/monitoring.md)."""
import os
import subprocess
from pathlib import Path

import pytest

from lib import BIN, Cluster
from test_local_security import CALL_SCRIPT, run_as

pytestmark = pytest.mark.root

ALICE, BOB, API_SERVER, NAMELESS, OPERATORS = 41001, 41002, 41003, 41004, 1
ACCOUNTS = {'root': 0, 'alice': ALICE, 'bob': BOB, 'holdfast-rest': API_SERVER}
REMOTE_SCRIPT = CALL_SCRIPT.replace('def ask', "s.sendall(b'n1\\n'); replies.readline()\ndef ask")


class AuditedCluster(Cluster):
    def __init__(self):
        super().__init__(agent='realtime = false; operate_group = "daemon";', detection='1s')
        os.chmod(self.dir, 0o755)
        lines = (f'{name}:x:{uid}:1::/:/bin/sh\n' for name, uid in ACCOUNTS.items())
        Path(self.dir, 'passwd').write_text(''.join(lines))

    def own_mounts(self, node):
        return f'mount --bind {self.dir}/passwd /etc/passwd;'

    def recorded_for(self, action):
        def texts():
            return [e['text'] for e in self.events('n1', 'request-received')]

        before = len(texts())
        action()
        return self.wait('the event', lambda: texts()[before:])[0]

    def type_command(self, uid, login, node, *words):
        become = f'setpriv --reuid {uid} --regid {OPERATORS} --clear-groups'
        script = f'printf {login} >/proc/self/loginuid || exit 77; exec {become} "$@"'
        argv = ['sh', '-c', script, 'sh', f'{BIN}/holdfast', '--socket', self.socket(node), *words]

        def run():
            env = os.environ | {'SUDO_USER': 'bob', 'USER': 'bob', 'LOGNAME': 'bob'}
            if subprocess.run(argv, env=env, check=False).returncode == 77:
                pytest.skip('the login ID cannot be set')

        return self.recorded_for(run)

    def call_as(self, uid, *calls, script=CALL_SCRIPT, socket=None):
        calls = [*calls, ('RatioReset', {})]
        socket = socket or self.socket('n1')
        return self.recorded_for(lambda: run_as(uid, OPERATORS, script, socket, told=calls))


@pytest.mark.slow
def test_one_person_has_one_name(use_cluster):
    c = use_cluster(AuditedCluster()).up()
    group = c.wait('the daemon', lambda: c.status('n1'))['groups'][0]['name']
    c.wait_group('n1', group)
    c.wait_forwarding()
    start = 'group', 'start', group
    for uid, login in (ALICE, ALICE), (0, ALICE), (ALICE, BOB):
        assert c.type_command(uid, login, 'n1', *start) == 'alice'
        assert c.type_command(uid, login, 'n2', '--host', 'n1', *start) == 'alice on n2'
    assert c.call_as(API_SERVER, ('SetRequester', {'user': 'alice'})) == 'alice'
    assert c.call_as(NAMELESS) == f'user {NAMELESS}'

    assert c.call_as(ALICE, ('SetRequester', {'user': 'bob'})) == 'alice for bob'
    forged = 'SetLogin', {'name': 'bob'}
    assert c.call_as(ALICE, forged) == 'alice'
    proxy = str(Path(c.socket('n2')).with_name('peer.sock'))
    assert c.call_as(ALICE, forged, script=REMOTE_SCRIPT, socket=proxy) == 'alice on n2'

    c.call_as(ALICE, ('ScriptRun', {'script': 'missing'}))
    assert [e['text'] for e in c.events('n1', 'requested-by')] == ['alice']

    restart = 'group', 'restart', group
    assert c.type_command(0, ALICE, 'n1', *restart) == f'alice (group restart {group})'


@pytest.mark.slow
def test_hung_name_service_does_not_block_commands(use_cluster):
    c = use_cluster(AuditedCluster()).up()
    c.wait_forwarding()
    os.mkfifo(f'{c.dir}/hung')
    for node in 'n1', 'n2':
        mount = 'mount', '--bind', f'{c.dir}/hung', '/etc/passwd'
        subprocess.run(['nsenter', '-m', '-t', str(c.daemon_pid(node)), *mount], check=True)
    assert c.call_as(ALICE) == f'user {ALICE}'
    proxy = str(Path(c.socket('n2')).with_name('peer.sock'))
    assert c.call_as(ALICE, script=REMOTE_SCRIPT, socket=proxy) == f'user {ALICE} on n2'
