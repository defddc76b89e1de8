# SPDX-License-Identifier: GPL-3.0-or-later
"""The helper program to which the API server forwards the requests of storage clients
(rest/compat_bridge.c).

Each request arrives on its own connection as one line of JSON. Until this program has responded, it
may call the daemon through the same connection.
"""
import json
import socket
import sys
import threading
import time

import element
import manager
from common import Failure

JOB_POLL_S, JOB_POLL_MAX_S = 0.1, 1.6


def encode_json(value):
    return json.dumps(value, separators=(',', ':'), ensure_ascii=False)


class Request:
    """A client's request, with the attributes method, path, query, headers, body, user, operate,
    session and failure.
    """

    def __init__(self, lines, out, gateway):
        self.lines, self.out, self.gateway = lines, out, gateway
        self.__dict__.update(self.read_message())
        self.gone = False  # the client has disconnected, or the API server is shutting down

    def read_message(self):
        line = self.lines.readline()
        if not line:
            raise EOFError  # the API server no longer waits for a response
        return json.loads(line)

    def send_message(self, value):
        self.out.sendall(encode_json(value).encode('utf-8', 'replace') + b'\n')

    def call_daemon(self, method, order, parameters):
        self.send_message({'call': method, 'order': order, 'parameters': parameters})
        answer = self.read_message()
        self.gone = answer['gone']
        if 'failure' in answer:
            raise Failure(**answer['failure'])
        return answer['reply']

    def query_daemon(self, method, **parameters):
        """Sends a read-only query to the daemon and returns the reply."""
        return self.call_daemon(method, False, parameters)

    def send_command(self, method, **parameters):
        return self.call_daemon(method, True, parameters)

    def get_volume(self, about):
        """Returns the volume with this name or id."""
        volumes = self.query_daemon('VolumeList', volume=str(about))['volumes']
        if not volumes:
            raise Failure('analyzing', 'the reply from holdfastd contains no volume')
        return volumes[0]

    def wait_for_job(self, job, seconds):
        """Waits until the job has ended, `seconds` have passed or the client has gone, and returns
        the job's current state.
        """
        end, pause = time.monotonic() + seconds, JOB_POLL_S
        while True:
            found = self.query_daemon('JobGet', job=job)['job']
            if found['state'] not in ('queued', 'running') or self.gone or time.monotonic() >= end:
                return found
            time.sleep(pause)
            pause = min(2 * pause, JOB_POLL_MAX_S)

    def run_job(self, method, seconds, **parameters):
        """Sends a command that starts a job, and returns its reply when the job has ended or
        `seconds` have passed. An unfinished job continues in the background.
        """
        end = time.monotonic() + seconds
        reply = self.send_command(method, **parameters)
        try:
            job = self.wait_for_job(reply['job'], end - time.monotonic())
        except Failure:
            return reply  # the command was accepted, even though its job cannot be queried
        if job['state'] == 'failed':
            raise Failure('refused', job['message'], job['error'])
        return reply


def serve_connection(connection, constants):
    with connection, connection.makefile('r', encoding='utf-8') as lines:
        try:
            request = Request(lines, connection, constants)
            api = element if request.path.startswith(element.PREFIX) else manager
            request.send_message(
                api.get_auth_requirements(request)
                if request.begins
                else api.handle_request(request)
            )
        except (EOFError, OSError):
            pass


def main():
    control, constants = socket.socket(fileno=sys.stdin.fileno()), json.loads(sys.argv[1])
    while True:
        data, fds, _, _ = socket.recv_fds(control, 1, 1)
        if not data:
            return  # the API server has exited
        threading.Thread(
            target=serve_connection, args=(socket.socket(fileno=fds[0]), constants), daemon=True
        ).start()
