# SPDX-License-Identifier: GPL-3.0-or-later
"""make demo KEEP=1: lets the user operate the demo's cluster from another terminal.

That terminal is outside the demo's namespaces. It reaches the cluster through Unix sockets in the
session's directory: those of holdfastd, and one on which the demo executes `democtl` commands.
"""
import contextlib
import http.server
import json
import os
import select
import shlex
import socket
import socketserver
import sys
import urllib.request

import lib
from harness import environment

USER = PASSWORD = 'demo'  # only the demo's API server knows this account; see login.c

HOLDFAST = '''#!/bin/sh
HOLDFAST_SOCKET=$(cat {directory}/socket-path) exec {program} "$@"
'''
DEMOCTL = '''#!/bin/sh
reply=$(curl -q -sS --noproxy '*' --unix-socket {directory}/control --fail-with-body \\
	--data-raw "$*" http://demo/ 2>/dev/null)
status=$?
echo "${{reply:-The demo is not running.}}"
[ $status = 0 ]
'''
CHECK_LOGIN = f'''#!/bin/sh
[ "$PAM_USER" = {USER} ] && [ "$(tr -d '\\0')" = {PASSWORD} ]
'''
INSTRUCTIONS = '''
In another terminal, as the same user, first run:
  cd {directory} && export PATH="$PWD/bin:$PATH"

Use the service, and break and repair a node:
  democtl request                   # GET {url}: the reply names the node
  democtl break {owner}                  # power off {owner}, which runs the service
  democtl repair {owner}                 # power it on again

Operate the cluster (holdfast connects to node {node}, or to another node if you break {node}):
  holdfast status --watch           # the cluster, live
  holdfast group move web           # move the service to another node
  holdfast simulate --down n1       # what would happen if n1 failed
  holdfast drill web --by monitor   # a real failover as a test
  holdfast may reboot --take        # take the reboot lock: the node leaves the cluster
  holdfast may reboot --release     # return the lock: the node rejoins
  holdfast config apply new.conf    # check the service every 2 seconds; edit the file to try more

{web_ui}

Press Enter here to stop the cluster.'''
WEB_UI = f'''Open the web UI (user {USER}, password {PASSWORD}), or use the REST API:
  xdg-open {{url}}
  curl --noproxy 127.0.0.1 -u {USER}:{PASSWORD} {{url}}api/v1/groups'''
NO_WEB_UI = 'No web UI or REST API: holdfast-rest must start as root and switch to another user.'


def write(path, text, mode=0o644):
    with open(f'{path}.new', 'w', encoding='utf-8') as file:
        file.write(text)
    os.chmod(file.name, mode)
    os.replace(file.name, path)


class Refused(Exception):
    """Raised for a democtl command that cannot be executed."""


class ControlHandler(http.server.BaseHTTPRequestHandler):
    timeout = 10

    def do_POST(self):
        words = self.rfile.read(int(self.headers['Content-Length'])).decode().split()
        try:
            status, reply = 200, self.server.execute(words)
        except (Refused, lib.Failure) as error:
            status, reply = 409, f'democtl: {error}'
        with contextlib.suppress(ConnectionError):  # the user has interrupted democtl
            self.send_response(status)
            self.end_headers()
            self.wfile.write(reply.encode())

    def log_message(self, *_):
        pass


class Session:
    def __init__(self, cluster, directory):
        self.cluster = cluster
        self.directory = directory
        self.node = None  # the node to which `holdfast` and the API server connect

    def connect_to(self, node):
        self.node = node
        write(f'{self.directory}/socket-path', self.cluster.socket(node))
        link = f'{self.cluster.dir}/api.sock'
        os.symlink(self.cluster.socket(node), f'{link}.new')
        os.replace(f'{link}.new', link)

    def members(self):
        view = (self.cluster.status(self.node) or {}).get('view')
        return view['members'] if view else []

    def break_node(self, node):
        cluster = self.cluster
        if not cluster.is_powered(node):
            raise Refused(f'{node} is already powered off.')
        others = [name for name in cluster.names if name != node]
        for other in others:
            if not cluster.is_powered(other) or other not in self.members():
                raise Refused(
                    f'{other} is not in the cluster, which would lose quorum without '
                    f'{node}. First run: democtl repair {other}'
                )
        if node == self.node:
            self.connect_to(others[-1])
        cluster.power_off(node)
        cluster.wait_members(self.node, others)
        return f'{node} is powered off. To see what happened: holdfast explain web'

    def repair_node(self, node):
        cluster = self.cluster
        if cluster.is_powered(node):
            if node in self.members():
                return f'{node} is already in the cluster.'
            # the node may still be running, for example after `may reboot --take`
            cluster.power_off(node)
        cluster.boot(node)
        cluster.wait(f'{node} to join the cluster', lambda: node in self.members())
        return f'{node} has booted and joined the cluster.'

    def execute(self, words):
        if words == ['request']:
            result = self.cluster.request()
            if result.returncode:
                raise Refused(f'the service did not reply: {result.stderr.strip()}')
            return result.stdout
        actions = {'break': self.break_node, 'repair': self.repair_node}
        if len(words) == 2 and words[0] in actions and words[1] in self.cluster.names:
            return actions[words[0]](words[1])
        raise Refused('use "request", "break NODE" or "repair NODE"; the nodes are n1, n2 and n3.')

    def start_api_server(self):
        """Starts holdfast-rest on this machine, and returns its URL once a login works."""
        cluster, home = self.cluster, self.cluster.dir
        program = cluster.for_all('holdfast-rest', 'holdfast-tool')
        os.chmod(self.directory, 0o711)
        write(f'{home}/check-login', CHECK_LOGIN, 0o755)
        write(
            f'{home}/holdfast-rest.pam',
            f'auth sufficient pam_exec.so quiet expose_authtok {home}/check-login\n'
            'auth requisite pam_deny.so\naccount required pam_permit.so\n',
        )
        library = cluster.build_library('login', '-lpam')
        with socket.create_server(('127.0.0.1', 0)) as unused:
            port = unused.getsockname()[1]
        settings = {
            'address': '127.0.0.1',
            'port': port,
            'scheme': 'http',
            'user': 'nobody',
            'socket': f'{home}/api.sock',
            'pam_service': 'holdfast-rest.pam',
            'read_groups': ['nogroup'],
            'operate_groups': ['nogroup'],
            'state_directory': f'{home}/rest',
            'cluster_key': f'{home}/key',
        }
        write(
            f'{home}/rest.conf',
            ''.join(f'{key} = {json.dumps(value)};\n' for key, value in settings.items()),
        )
        server = cluster.spawn_on_host(
            [
                'env',
                f'LD_PRELOAD={library}',
                f'DEMO_PAM_DIRECTORY={home}',
                program,
                '--config',
                f'{home}/rest.conf',
            ],
            'rest.log',
        )
        url = f'http://127.0.0.1:{port}/'
        passwords = urllib.request.HTTPPasswordMgrWithPriorAuth()
        passwords.add_password(None, url, USER, PASSWORD, is_authenticated=True)
        client = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPBasicAuthHandler(passwords)
        )

        def accepts_login():
            if server.poll() is not None:
                with open(f'{home}/rest.log', encoding='utf-8') as log:
                    raise lib.Failure(f'holdfast-rest did not start: {log.read().strip()}')
            with contextlib.suppress(OSError), client.open(f'{url}api/v1/groups', timeout=10):
                return True
            return False

        cluster.wait('the API server to accept a login', accepts_login)
        return url

    def write_files(self):
        cluster = self.cluster
        os.mkdir(f'{self.directory}/bin')
        for name, script in (('holdfast', HOLDFAST), ('democtl', DEMOCTL)):
            write(
                f'{self.directory}/bin/{name}',
                script.format(directory=self.directory, program=shlex.quote(f'{lib.BIN}/holdfast')),
                0o755,
            )
        write(f'{self.directory}/new.conf', cluster.changed_config(self.node))

    def run(self, failed, owner):
        """Repairs the node `failed`, and executes democtl commands until a line arrives on standard
        input.
        """
        cluster = self.cluster
        self.connect_to(next(node for node in cluster.names if node not in (failed, owner)))
        self.repair_node(failed)
        self.write_files()
        web_ui = (
            WEB_UI.format(url=self.start_api_server())
            if environment.has_other_users()
            else NO_WEB_UI
        )

        def healthy():
            result = cluster.cli(self.node, 'status', check=False)
            return result.returncode == 0 and result.stdout.splitlines()[0]

        print(cluster.wait('a healthy cluster', healthy))
        with socketserver.UnixStreamServer(f'{self.directory}/control', ControlHandler) as control:
            os.chmod(control.server_address, 0o600)
            control.execute = self.execute
            print(
                INSTRUCTIONS.format(
                    directory=self.directory,
                    url=cluster.url,
                    owner=owner,
                    node=self.node,
                    web_ui=web_ui,
                ),
                flush=True,
            )
            while sys.stdin not in select.select([sys.stdin, control], [], [])[0]:
                control.handle_request()
        sys.stdin.readline()
