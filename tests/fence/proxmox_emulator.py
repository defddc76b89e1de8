# SPDX-License-Identifier: GPL-3.0-or-later
"""Imitates the documented parts of the Proxmox VE API that fence_holdfast_proxmox uses.

As in Proxmox, a command only starts a task, the list of guests lags behind their state, and the
cause of an error is in the status line.
"""
import http.server
import json
import re
import ssl
import threading
import urllib.parse

TOKEN_ID, SECRET = 'fence@pve!holdfast', '0f0e0d0c-1111-4222-8333-444455556666'
UUID = '6e0f4c8a-51d2-4b7e-9c3a-000000000101'


class Refused(Exception):
    """The arguments are the HTTP status and the reason."""


class Cluster:
    """Three hosts, and the guest 101."""

    def __init__(self):
        self.node, self.status, self.quorate = 'pve2', 'running', 1
        self.config = {'name': 'n1', 'smbios1': f'base64=1,serial=dXVpZD0=,uuid={UUID}'}
        self.offline = set()
        self.can_overrule, self.shutting_down = True, False
        self.commands, self.tasks = [], {}
        self.before_request = lambda path: None

    def answer(self, method, path, query=''):
        self.before_request(path)
        if query == 'overrule-shutdown=1':
            if not self.can_overrule:
                raise Refused(400, 'Parameter verification failed.')
            self.shutting_down = False
        if path == '/cluster/status':
            nodes = [{'type': 'node', 'name': f'pve{i}'} for i in (1, 2, 3)]
            return nodes + [{'type': 'cluster', 'name': 'lab', 'quorate': self.quorate}]
        if path == '/cluster/resources':
            return [
                {'vmid': 1010, 'type': 'qemu', 'node': 'pve1', 'status': 'stopped'},
                {'vmid': 101, 'type': 'qemu', 'node': self.node, 'status': 'stopped'},
                {'vmid': 200, 'type': 'lxc', 'node': 'pve1', 'status': 'running'},
            ]
        node, kind, name, resource = re.fullmatch(r'/nodes/(\w+)/(\w+)/([^/]+)/(.*)', path).groups()
        if node in self.offline:
            raise Refused(595, 'No route to host')
        if kind == 'tasks':
            return next(self.tasks[name])
        if (node, name) != (self.node, '101'):
            raise Refused(500, f'Configuration file of guest {name} does not exist')
        if (method, resource) == ('GET', 'config'):
            return self.config
        if (method, resource) == ('GET', 'status/current'):
            return {'vmid': 101, 'status': self.status} | {
                key: self.config[key] for key in self.config.keys() & {'lock'}
            }
        assert method == 'POST', path
        command = resource.removeprefix('status/')
        self.commands.append(command)
        task = f'UPID:{node}:0000A1:0000B2:{len(self.commands):08}:qm{command}:101:{TOKEN_ID}:'
        self.tasks[task] = self.run_task(command)
        return task

    def run_task(self, command):
        yield {'status': 'running'}
        while self.shutting_down:
            yield {'status': 'running'}
        lock = self.config.get('lock')
        if not lock:
            self.status = {'stop': 'stopped', 'start': 'running'}[command]
        yield {'status': 'stopped', 'exitstatus': f'VM is locked ({lock})' if lock else 'OK'}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    disable_nagle_algorithm = True

    def do_GET(self):
        path = urllib.parse.unquote(urllib.parse.urlsplit(self.path).path)
        status, data = (200, 'OK'), None
        self.server.requests += 1
        try:
            if self.headers['Authorization'] != f'PVEAPIToken={TOKEN_ID}={SECRET}':
                raise Refused(401, 'Authentication failed!')
            query = urllib.parse.urlsplit(self.path).query
            data = self.server.cluster.answer(self.command, path.removeprefix('/api2/json'), query)
        except Refused as refusal:
            status = refusal.args
        body = json.dumps({'data': data}).encode()
        self.send_response(*status)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Host(http.server.ThreadingHTTPServer):
    """The API server of one host, which reports the state in `cluster`."""

    def __init__(self, cluster, certificate, address='127.0.0.1', port=0):
        super().__init__((address, port), Handler)
        self.cluster, self.port, self.requests = cluster, self.server_address[1], 0
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate.path, certificate.key)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self):
        self.shutdown()
        self.server_close()
