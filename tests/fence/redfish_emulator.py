# SPDX-License-Identifier: GPL-3.0-or-later
"""Emulates the parts of a Redfish service (DMTF DSP0266) that power control needs: systems,
sessions and tasks.

Tests use the class Bmc, whose attributes select the behaviour. test_redfish_emulator.py drives it
with clients that this project did not write. Run as a program, it serves one machine of the
end-to-end tests on port 443:

    redfish_emulator.py ADDRESS DIRECTORY UUID HOSTNAME     (DIRECTORY as for bmc-power)
"""
import base64
import contextlib
import hashlib
import http.server
import json
import os
import socket
import socketserver
import ssl
import subprocess
import sys
import threading
import time
import uuid

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = '/redfish/v1'
SESSIONS = f'{ROOT}/SessionService/Sessions'
TASKS = f'{ROOT}/TaskService/TaskMonitors'
USERS = {'admin': 'secret', 'watcher': 'looking'}  # only admin may switch the power
RESET_TYPES = ['On', 'ForceOff', 'GracefulShutdown', 'ForceRestart', 'Nmi', 'PushPowerButton']
USUAL_DELAY = 0.2  # No real BMC has switched the power by the time of the next request.
CHASSIS = f'{ROOT}/Chassis/1'
SENSORS = {'celsius': 24, 'fan': 'OK', 'supply': 'OK'}
DROP = object()  # returned in place of a reply to close the connection


def openssl(*arguments):
    return subprocess.run(['openssl', *arguments], check=True, capture_output=True).stdout


class Certificate:
    """A self-signed certificate for the loopback addresses. If `directory` already has one, it is
    reused.
    """

    def __init__(self, directory, names='IP:127.0.0.1,IP:::1'):
        self.path, self.key = f'{directory}/certificate.pem', f'{directory}/key.pem'
        if not os.path.exists(self.path):
            os.makedirs(directory, exist_ok=True)
            openssl(
                'req',
                '-x509',
                '-newkey',
                'ec',
                '-pkeyopt',
                'ec_paramgen_curve:P-256',
                '-nodes',
                '-days',
                '30',
                '-subj',
                '/CN=emulated BMC',
                '-addext',
                f'subjectAltName={names}',
                '-addext',
                'keyUsage=digitalSignature,keyCertSign',
                '-keyout',
                self.key,
                '-out',
                self.path,
            )
            os.chmod(self.path, 0o644)

    def server_context(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.path, self.key)
        return context

    @property
    def pin(self):
        digest = hashlib.sha256(openssl('pkey', '-in', self.key, '-pubout', '-outform', 'DER'))
        return 'sha256//' + base64.b64encode(digest.digest()).decode()

    @property
    def fingerprint(self):
        line = openssl('x509', '-in', self.path, '-noout', '-fingerprint', '-sha256')
        return line.decode().strip().partition('=')[2]


class System:
    """A computer system whose power changes `delay` seconds after a command."""

    def __init__(self, name='1', power='On'):
        self.name, self.path = name, f'{ROOT}/Systems/{name}'
        self.uuid, self.hostname = str(uuid.uuid5(uuid.NAMESPACE_DNS, name)), f'host-{name}'
        self.power = power
        self.delay = USUAL_DELAY
        self.cached_for = 0  # seconds for which it still reports the state before a change
        self.refuses_on_for = 0  # seconds after a power-off in which "On" gets HTTP 409
        self.changed = None  # (time, previous state) of the last power change
        self.has_action_info = False  # whether only a separate resource lists the reset types
        # whether it reports PoweringOff and PoweringOn during the delay
        self.shows_transition = True
        self.obeys = True
        # power states to report in the next readings, regardless of the real state
        self.script = []
        self.overrides = {}  # properties that replace those of the system's Redfish resource
        self.reset_types = list(RESET_TYPES)
        self.target = f'{self.path}/Actions/ComputerSystem.Reset'
        self.sensors = {}  # changes to SENSORS
        self.commands = []  # every valid ResetType received, executed or not
        self.pending = None  # (time, state) of a power change that is not yet complete

    def has_changed_within(self, seconds):
        return self.changed and time.monotonic() < self.changed[0] + seconds

    def state(self):
        if self.pending and time.monotonic() >= self.pending[0]:
            self.changed = self.pending[0], self.power
            self.power, self.pending = self.pending[1], None
        if self.has_changed_within(self.cached_for):
            return self.changed[1]
        if self.pending and self.shows_transition:
            return 'Powering' + self.pending[1]
        return self.power

    def switch(self, state):
        if self.obeys and not (self.pending and self.pending[1] == state):
            self.pending = time.monotonic() + self.delay, state

    def restart(self):
        pass

    def read_sensors(self):
        return SENSORS | self.sensors

    def action_info(self):
        parameter = {'Name': 'ResetType', 'AllowableValues': self.reset_types}
        return resource(f'{self.path}/ResetActionInfo', 'ActionInfo.v1_1_2', Parameters=[parameter])

    def reset(self, kind):
        """Executes a reset command. Returns False if the system is already in the requested power
        state.
        """
        self.commands.append(kind)
        state = self.state()
        wanted = {
            'On': 'On',
            'ForceOn': 'On',
            'ForceOff': 'Off',
            'GracefulShutdown': 'Off',
            'PushPowerButton': 'On' if state == 'Off' else 'Off',
        }.get(kind)
        if wanted == 'On' and self.has_changed_within(self.refuses_on_for):
            return False
        if kind == 'ForceRestart':
            self.restart()
        if wanted and wanted != state:
            self.switch(wanted)
        return wanted != state

    def resource(self):
        state = self.script.pop(0) if self.script else self.state()
        action = {'target': self.target, 'ResetType@Redfish.AllowableValues': self.reset_types}
        if self.has_action_info:
            action = {'target': self.target, '@Redfish.ActionInfo': f'{self.path}/ResetActionInfo'}
        return resource(
            self.path,
            'ComputerSystem.v1_13_0',
            **{
                'SystemType': 'Physical',
                'Manufacturer': 'Holdfast tests',
                'UUID': self.uuid,
                'SerialNumber': f'SN-{self.name}',
                'HostName': self.hostname,
                'PowerState': state,
                'Status': {
                    'State': 'StandbyOffline' if state == 'Off' else 'Enabled',
                    'Health': 'OK',
                },
                'Boot': {
                    'BootSourceOverrideEnabled': 'Disabled',
                    'BootSourceOverrideTarget': 'None',
                },
                'Links': {'Chassis': [link(CHASSIS)]},
                'Actions': {'#ComputerSystem.Reset': action},
            }
            | self.overrides,
        )


class ScriptedSystem(System):
    """A system whose power is controlled by bmc-power, like that of ipmi_sim."""

    def __init__(self, directory):
        super().__init__()
        self.command = [f'{HERE}/bmc-power', directory]
        self.sensor_file = f'{directory}/sensors'

    def read_sensors(self):
        with contextlib.suppress(FileNotFoundError), open(self.sensor_file, encoding='ascii') as f:
            return SENSORS | json.load(f)
        return SENSORS

    def state(self):
        out = subprocess.run([*self.command, 'get', 'power'], capture_output=True, check=False)
        return {b'power:1\n': 'On', b'power:0\n': 'Off'}.get(out.stdout)

    def switch(self, state):
        subprocess.run([*self.command, 'set', 'power', str(int(state == 'On'))], check=False)

    def restart(self):
        subprocess.run([*self.command, 'set', 'reset', '1'], check=False)


def link(path):
    return {'@odata.id': path}


def resource(path, kind, **properties):
    name = kind.partition('.')[0]
    return {
        **link(path),
        '@odata.type': f'#{kind}.{name}',
        'Id': path.rpartition('/')[2],
        'Name': name,
        **properties,
    }


def collection(path, kind, members):
    return {
        **link(path),
        '@odata.type': f'#{kind}Collection.{kind}Collection',
        'Name': kind,
        'Members': [link(member) for member in members],
        'Members@odata.count': len(members),
    }


def part(name, health, state='Enabled', **properties):
    return {'Name': name, 'Status': {'State': state, 'Health': health}, **properties}


def chassis_resources(celsius, fan, supply):
    """Like real BMCs, it lists parts that are absent, and thresholds that are not set."""
    health = 'Critical' if celsius >= 47 else 'Warning' if celsius >= 42 else 'OK'
    limits = {'UpperThresholdNonCritical': 42, 'UpperThresholdCritical': 47}
    thermal, power = f'{CHASSIS}/Thermal', f'{CHASSIS}/Power'
    return {
        CHASSIS: resource(
            CHASSIS, 'Chassis.v1_14_0', PowerState='Off', Thermal=link(thermal), Power=link(power)
        ),
        thermal: resource(
            thermal,
            'Thermal.v1_7_0',
            Temperatures=[
                part('CPU 2', 'Critical', 'Absent', ReadingCelsius=255, **limits),
                part('Chipset', 'OK', ReadingCelsius=61, UpperThresholdCritical=0),
                part('Outdoor', 'Critical', ReadingCelsius=2, LowerThresholdCritical=3),
                part('Inlet', health, ReadingCelsius=celsius, **limits),
            ],
            Fans=[part('Fan 1', fan), part('Fan 2', 'Critical', 'Absent')],
        ),
        power: resource(
            power, 'Power.v1_6_0', PowerSupplies=[part('PS 1', 'OK'), part('PS 2', supply)]
        ),
    }


def error(status, identifier, message):
    """Returns an error reply in the format of the Redfish specification, as (status, body,
    headers).
    """
    info = {'MessageId': f'Base.1.8.{identifier}', 'Message': message, 'Severity': 'Critical'}
    body = {
        'error': {
            'code': 'Base.1.8.GeneralError',
            'message': 'See ExtendedInfo.',
            '@Message.ExtendedInfo': [info],
        }
    }
    return status, body, {'WWW-Authenticate': 'Basic realm="Redfish"'} if status == 401 else {}


UNAUTHORIZED = error(401, 'NoValidSession', 'The request has no valid credentials.')
NOT_FOUND = error(404, 'ResourceMissingAtURI', 'There is no resource at this URI.')


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def serve(self):
        bmc = self.server
        self.body = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        time.sleep(bmc.request_latency)
        with bmc.lock:
            bmc.requests.append((self.command, self.path))
            bmc.credentials_seen |= 'Authorization' in self.headers or b'Password' in self.body
        reply = bmc.intercept(self) or bmc.answer(self)
        if reply is DROP:
            self.close_connection = True
            return
        status, body, headers = reply
        data = body if isinstance(body, bytes) else json.dumps(body).encode() if body else b''
        self.send_response(status)
        standard = {'OData-Version': '4.0', 'Content-Length': len(data)}
        if data:
            standard['Content-Type'] = 'application/json'
        if self.close_connection:  # Without this header, a client may try to reuse the connection.
            standard['Connection'] = 'close'
        for name, value in (standard | headers).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = do_DELETE = serve


class Bmc(socketserver.ThreadingTCPServer):
    """The emulated Redfish service. It listens on `port` from its creation until stop()."""

    daemon_threads = True
    allow_reuse_address = True

    def __init__(self, certificate, systems=None, address='127.0.0.1', port=0):
        self.address_family = socket.AF_INET6 if ':' in address else socket.AF_INET
        super().__init__((address, port), Handler)
        self.address, self.port = address, self.server_address[1]
        self.tls = certificate.server_context()
        self.systems = systems or [System()]
        self.basic = True  # whether HTTP Basic authentication is enabled
        self.sessions, self.session_limit = {}, 4  # token -> user
        self.tasks = None  # if set to a list, commands are answered with 202 and a task monitor
        self.task_fails = False
        self.handshake_latency = self.request_latency = 0  # seconds
        # Tests can set this hook. If it returns a reply, that reply is sent instead of the regular
        # one from answer().
        self.intercept = lambda request: None
        self.requests, self.connections, self.credentials_seen = [], 0, False
        self.lock = threading.RLock()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self):
        self.shutdown()
        self.server_close()

    def finish_request(self, request, client_address):
        self.connections += 1
        time.sleep(self.handshake_latency)
        # A client may reject the certificate, or disconnect before the reply.
        with contextlib.suppress(OSError), self.tls.wrap_socket(request, server_side=True) as tls:
            Handler(tls, client_address, self)

    def user(self, request):
        if 'X-Auth-Token' in request.headers:
            return self.sessions.get(request.headers['X-Auth-Token'])
        scheme, _, text = request.headers.get('Authorization', '').partition(' ')
        if scheme != 'Basic' or not self.basic:
            return None
        user, _, password = base64.b64decode(text).decode().partition(':')
        return user if USERS.get(user) == password else None

    def answer(self, request):
        """Returns the regular reply to a request, as (status, body, headers)."""
        method, path = request.command, request.path.rstrip('/')
        with self.lock:
            if method == 'POST' and request.headers.get_content_type() != 'application/json':
                return error(415, 'HeaderInvalid', 'The content type must be application/json.')
            if (method, path) == ('POST', SESSIONS):
                return self.log_in(json.loads(request.body))
            user = self.user(request)
            if not user and (method != 'GET' or path not in ('/redfish', ROOT)):
                return UNAUTHORIZED
            if method == 'POST':
                return self.reset(path, user, json.loads(request.body).get('ResetType'))
            if method == 'DELETE':
                ended = self.sessions.pop(path.removeprefix(SESSIONS + '/'), None)
                return (204, None, {}) if ended else NOT_FOUND
            if path.startswith(TASKS):
                return self.task(path)
            body = self.get(path)
            return (200, body, {}) if body else NOT_FOUND

    def get(self, path):
        if path.startswith(CHASSIS):
            return chassis_resources(**self.systems[0].read_sensors()).get(path)
        for system in self.systems:
            if path == system.path:
                return system.resource()
            if path == f'{system.path}/ResetActionInfo':
                return system.action_info()
        return {
            '/redfish': {'v1': f'{ROOT}/'},
            ROOT: resource(
                ROOT,
                'ServiceRoot.v1_5_0',
                RedfishVersion='1.6.0',
                Systems=link(f'{ROOT}/Systems'),
                Links={'Sessions': link(SESSIONS)},
                SessionService=link(f'{ROOT}/SessionService'),
            ),
            f'{ROOT}/Systems': collection(
                f'{ROOT}/Systems', 'ComputerSystem', [system.path for system in self.systems]
            ),
            f'{ROOT}/SessionService': resource(
                f'{ROOT}/SessionService',
                'SessionService.v1_1_6',
                ServiceEnabled=True,
                Sessions=link(SESSIONS),
            ),
            SESSIONS: collection(SESSIONS, 'Session', [f'{SESSIONS}/{t}' for t in self.sessions]),
        }.get(path)

    def log_in(self, body):
        user = body.get('UserName')
        if user not in USERS or USERS[user] != body.get('Password'):
            return UNAUTHORIZED
        if len(self.sessions) >= self.session_limit:
            return error(503, 'SessionLimitExceeded', 'All sessions are in use.')
        token = uuid.uuid4().hex
        self.sessions[token] = user
        path = f'{SESSIONS}/{token}'
        return (
            201,
            resource(path, 'Session.v1_1_0', UserName=user),
            {'X-Auth-Token': token, 'Location': path},
        )

    def reset(self, path, user, kind):
        system = next((system for system in self.systems if system.target == path), None)
        if not system:
            return NOT_FOUND
        if user != 'admin':
            return error(403, 'InsufficientPrivilege', 'This user may not switch the power.')
        if kind not in system.reset_types:
            return error(400, 'ActionParameterNotSupported', f'ResetType {kind} is not supported.')
        if not system.reset(kind):
            return error(409, 'ResourceInUse', 'The system is in that state already.')
        if self.tasks is None:
            return 204, None, {}
        self.tasks.append(system)
        path = f'{TASKS}/{len(self.tasks) - 1}'
        return 202, resource(path, 'Task.v1_4_3', TaskState='Running'), {'Location': path}

    def task(self, path):
        system = self.tasks[int(path.rpartition('/')[2])]
        system.state()
        if self.task_fails:
            return error(500, 'InternalError', 'The power controller does not respond.')
        if system.pending:
            return 202, resource(path, 'Task.v1_4_3', TaskState='Running'), {'Location': path}
        return 204, None, {}


def main(address, directory, identifier, hostname):
    system = ScriptedSystem(directory)
    system.uuid, system.hostname = identifier, hostname
    Bmc(Certificate(directory), [system], address, 443)
    with open(f'{directory}/listening', 'w', encoding='ascii'):
        pass
    threading.Event().wait()


if __name__ == '__main__':
    main(*sys.argv[1:])
