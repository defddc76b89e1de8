# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests holdfast-notify(7) on all nodes: one message when an incident begins, and one when it ends.
"""
import email
import email.policy
import http.server
import json
import os
import re
import shutil
import socket
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import pytest

from lib import BIN, TOP, check, read_complete_lines, report
from test_groups import ServiceCluster, group_config, script_monitor

pytestmark = pytest.mark.netns


class NotifyingCluster(ServiceCluster):
    """Each node runs the packaged notifier, with a handler that logs the messages."""

    def listen(self, node, **settings):
        own = {
            'PATH': f'{BIN}:{os.environ["PATH"]}',
            'HOLDFAST_SOCKET': self.socket(node),
            'STATE_DIRECTORY': f'{self.dir}/{node}',
            'PROGRAM': f'{self.dir}/program',
            'AFTER': '2',
            **settings,
        }
        return self.spawn_on_host(
            ['env', *(f'{k}={v}' for k, v in own.items()), f'{TOP}/packaging/holdfast-notify'],
            f'{node}.notify',
        )

    def messages(self, what):
        """Returns the messages whose reasons match `what`, as (state, sending node)."""
        try:
            told = [json.loads(line) for line in read_complete_lines(f'{self.dir}/messages')]
        except FileNotFoundError:
            return []
        # The reason for an incident can change while it lasts. The final message uses the latest
        # text, such as "node n1: ...".
        ends = {'problem': ' ', 'resolved': r'\b'}
        return [
            (m['state'], m['node'])
            for m in told
            if m['state'] in ends
            and any(re.search(what + ends[m['state']], r) for r in m['reasons'])
        ]

    def state_saved_at(self, node):
        """Returns the time when the notifier last saved its state."""
        return (
            os.path.exists(f'{self.dir}/{node}/told')
            and os.stat(f'{self.dir}/{node}/told').st_mtime_ns
        )


def check_isolated_node_is_quiet(c):
    """Checks that an isolated node, which cannot see the group, does not report that the group has
    recovered.
    """
    c.order('sapp', 'start')
    c.cli('n1', 'group', 'move', 'app', check=False)
    c.wait('a message', lambda: c.messages('group app'))
    isolated = next(
        n
        for n in c.names
        if n not in (c.messages('group app')[0][1], c.status(n)['view']['coordinator'])
    )

    def rows():
        with open(f'{c.dir}/{isolated}/told', encoding='utf-8') as f:
            problems = json.load(f)['problems']
        return [row for name, row in problems.items() if name == 'group-down app']

    # Each notifier polls on its own schedule.
    c.wait(
        'it to note that this was told',
        lambda: c.state_saved_at(isolated) and any(row['incident'] for row in rows()),
    )
    c.cut(isolated)
    c.wait('it to be alone', lambda: not c.status(isolated)['quorate'])
    since = time.clock_gettime(time.CLOCK_BOOTTIME)

    def noted():  # Wait for longer than the notifier needs to report the end of an incident.
        return any(row['seen'] > since + 4 for row in rows())

    c.wait('it to have looked for a while', lambda: noted() or len(c.messages('group app')) > 1)
    check(
        [state for state, _ in c.messages('group app')] == ['problem'], f'{c.messages("group app")}'
    )


@pytest.mark.slow
def test_incident_is_notified_once(use_cluster):
    """The coordinator dies and later returns. The new coordinator reports the incident once, even
    if its notifier restarts.
    """
    c = use_cluster(
        NotifyingCluster(lambda c: [group_config('app', [c.service('sapp')])]).up().ready('app')
    )
    # The handler logs a message only if it gets the documented environment.
    with open(f'{c.dir}/program', 'w', encoding='ascii') as f:
        f.write(
            '#!/bin/sh\n[ "$HOLDFAST_STATE" ] && [ "$HOLDFAST_TEXT" ] && echo "$(cat)" >> '
            f'{c.dir}/messages\n'
        )
    os.chmod(f.name, 0o755)
    c.wait(
        'all to be well', lambda: all(c.status(n)['verdict']['level'] == 'healthy' for n in c.names)
    )
    listeners = {n: c.listen(n) for n in c.names}
    lost = c.status('n1')['view']['coordinator']
    c.power_off(lost)
    c.wait('a message', lambda: c.messages(f'node {lost}'))
    sender = c.messages(f'node {lost}')[0][1]
    listeners[sender].terminate()
    listeners[sender].wait()
    before = c.state_saved_at(sender)
    c.listen(sender)
    c.wait('the new one to have looked', lambda: c.state_saved_at(sender) != before)
    check(
        c.messages(f'node {lost}') == [('problem', sender)],
        f'after a restart: {c.messages("node " + lost)}',
    )
    c.boot(lost)
    c.wait(
        'the node to be healthy again',
        lambda: all(
            (c.status(n) or {}).get('verdict', {}).get('level') == 'healthy' for n in c.names
        ),
    )
    c.wait('it to be over', lambda: len(c.messages(f'node {lost}')) > 1)
    check(
        c.messages(f'node {lost}') == [('problem', sender), ('resolved', sender)],
        f'{c.messages("node " + lost)}',
    )
    check_isolated_node_is_quiet(c)
    report(f'3 nodes, 2 messages by {sender}')


@pytest.mark.slow
@pytest.mark.parametrize('fault', ['program fails', 'notifier is not running'])
def test_another_node_sends_the_alert(use_cluster, fault):
    """An alert is still sent if the coordinator cannot send it and the only other node has a full
    disk."""
    c = use_cluster(
        NotifyingCluster(lambda c: [group_config('app', [c.service('sapp')])]).up().ready('app')
    )
    with open(f'{c.dir}/program', 'w', encoding='ascii') as f:
        f.write(f'#!/bin/sh\necho "$(cat)" >> {c.dir}/messages\n')
    os.chmod(f.name, 0o755)
    c.power_off('n3')
    c.wait('a view without n3', lambda: len(c.status('n1')['view']['members']) == 2)
    coordinator = c.status('n1')['view']['coordinator']
    other = 'n2' if coordinator == 'n1' else 'n1'
    os.symlink('/dev/full', f'{c.dir}/{other}/told.new')
    if fault == 'program fails':
        c.listen(coordinator, PROGRAM='/bin/false')
    c.listen(other, TAKEOVER=3600 if fault == 'program fails' else 1)
    c.wait('the delivery to be recorded', lambda: c.events(coordinator, 'alert-sent'))
    check(c.messages('node n3') == [('problem', other)], c.messages('node n3'))

    brief, full = (c.cli('n1', 'events', *option).stdout for option in ((), ('--all',)))
    report(brief)
    fact = 'node n3 is unreachable'
    check(0 < brief.count(fact) < full.count(fact), brief)


@pytest.fixture(name='inbox')
def receive_mail_and_webhooks(tmp_path):
    """Runs an SMTP server and a web server. Yields the mails, the posted documents, and the
    environment for the packaged examples."""
    smtp = pytest.importorskip('aiosmtpd.controller', reason='packaging/install-deps tools')
    mails, posts = [], []

    class Mailbox:
        async def handle_DATA(self, _server, _session, envelope):
            mails.append(email.message_from_bytes(envelope.content, policy=email.policy.default))
            return '250 OK'

    class Hook(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            posts.append(json.loads(self.rfile.read(int(self.headers['Content-Length']))))
            self.send_response_only(204)
            self.end_headers()

    with socket.create_server(('127.0.0.1', 0)) as probe:
        port = probe.getsockname()[1]
    (tmp_path / 'mail').symlink_to(shutil.which('s-nail') or pytest.skip('s-nail is missing'))
    (tmp_path / 'mailrc').write_text(
        f'set v15-compat sendwait nosave mta=smtp://127.0.0.1:{port} smtp-auth=none '
        'from=root@example.com hostname=example.com\n'
    )
    mail_server = smtp.Controller(Mailbox(), '127.0.0.1', port, server_hostname='example.com')
    mail_server.start()
    with http.server.HTTPServer(('127.0.0.1', 0), Hook) as web_server:
        threading.Thread(target=web_server.serve_forever, daemon=True).start()
        yield mails, posts, {
            'PATH': f'{tmp_path}:{BIN}:{os.environ["PATH"]}',
            'MAILRC': tmp_path / 'mailrc',
            'MAIL_TO': 'ops@example.com',
            'URL': f'http://127.0.0.1:{web_server.server_port}/',
        }
        web_server.shutdown()
    mail_server.stop()


@pytest.mark.slow
def test_failover_reaches_mail_server_and_webhook(use_cluster, inbox):
    """A check fails once. The sender delivers the message, and dies before it can record that."""
    mails, posts, settings = inbox

    def monitors(c):
        script = f'if rm {c.dir}/fault 2>/dev/null; then echo queue is stuck; exit 1; fi'
        keys = 'target = "sapp"; retries = 0; restarts = 0;'
        return [script_monitor('queue', ['/bin/sh', '-c', script], keys)]

    c = NotifyingCluster(lambda c: [group_config('app', [c.service('sapp')])], monitors)
    use_cluster(c.up().ready('app'))
    sender = c.status('n1')['view']['coordinator']
    program = Path(c.dir, 'program')
    program.write_text(
        f'#!/bin/sh -e\ncd {TOP}/packaging/examples\nsh notify-webhook\nsh notify-mail\n'
        f'[ $HOLDFAST_NODE/$HOLDFAST_STATE != {sender}/event ] || kill -KILL $PPID\n'
    )
    program.chmod(0o755)
    listeners = {n: c.listen(n, **settings) for n in c.names}
    c.wait('the notifiers to start', lambda: all(map(c.state_saved_at, c.names)))
    for target in [n for n in c.names if n != sender][-1], sender:
        c.cli('n1', 'group', 'move', 'app', target, '--wait')
    c.wait_monitor(sender, 'queue', 'Normal')
    Path(c.dir, 'fault').touch()
    c.wait('the first delivery', lambda: listeners[sender].poll() is not None)
    c.power_off(sender)
    c.wait('a mail about the node', lambda: any('unreachable' in m['Subject'] for m in mails))
    first, second = (post for post in posts if post['state'] == 'event')
    assert first['node'] == sender != second['node'] and first['incident'] == second['incident']
    assert '(output hidden)' in first['reasons'][0] and 'queue is stuck' not in str(posts)
    title = c.cli(second['node'], 'explain').stdout.splitlines()[0]
    assert second['reasons'][0].replace('(output hidden)', '‹queue is stuck›') in title
    copies = [mail for mail in mails if first['incident'] in mail.get_content()]
    assert len(copies) == 2 and first['reasons'][0] in copies[0]['Subject']
    report(f'{copies[0]["Subject"]}\n{copies[0].get_content()}')


def test_notify_examples():
    """Tests the packaged webhook and mail examples. Each names the package to install if its
    program is missing.
    """
    message, got = '{"state": "problem"}', []

    class Hook(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            got.append(self.rfile.read(int(self.headers['Content-Length'])).decode())
            self.send_response_only(204 if self.path == '/hook' else 500)
            self.end_headers()

    def run(name, **env):
        told = {
            'HOLDFAST_CLUSTER': 'front',
            'HOLDFAST_STATE': 'resolved',
            'HOLDFAST_TEXT': 'a $b',
            'HOLDFAST_REASONS': 'a $b\nc',
        }
        return subprocess.run(
            ['/bin/sh', f'{TOP}/packaging/examples/notify-{name}'],
            input=message,
            env=told | env,
            text=True,
            capture_output=True,
            check=False,
        )

    with tempfile.TemporaryDirectory() as directory, http.server.HTTPServer(
        ('127.0.0.1', 0), Hook
    ) as server:
        for name, package in (('mail', 'bsd-mailx'), ('webhook', 'curl')):
            result = run(name, PATH=directory)
            check(
                result.returncode and f'apt install {package}' in result.stderr,
                f'without its program: {result}',
            )
        threading.Thread(target=server.serve_forever, daemon=True).start()
        codes = [
            run(
                'webhook',
                PATH=os.environ['PATH'],
                URL=f'http://127.0.0.1:{server.server_port}/{path}',
            ).returncode
            for path in ('hook', 'broken')
        ]
        server.shutdown()
        check(
            got == [message] * 2 and codes[0] == 0 and codes[1],
            f'the server got {got}, and it ended with {codes}',
        )
        with open(f'{directory}/mail', 'w', encoding='ascii') as f:
            f.write('#!/bin/sh\nprintf "%s|" "$@"; exec /bin/cat\n')
        os.chmod(f.name, 0o755)
        result = run('mail', PATH=directory).stdout
        check(result.startswith('-s|front: resolved: a $b|root|a $b\nc\n'), f'the mail: {result}')
