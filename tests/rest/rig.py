# SPDX-License-Identifier: GPL-3.0-or-later
"""Fixture of the REST tests: the README's cluster, that of the CLUSTERPRO guide's examples, their
users and API servers, and a client that validates every reply.

Each node has its own /etc/passwd, shadow, group and PAM service in an overlay on /etc, so the users
of this machine are not changed.
"""
import base64
import contextlib
import ctypes
import http.client
import itertools
import json
import os
import shutil
import signal
import socket
import ssl
import sys

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(TOP, 'tests/e2e'), os.path.join(TOP, 'tests/rest')]
import lib  # noqa: E402
import openapi  # noqa: E402
from lib import Failure  # noqa: E402
from test_operations import FlagFileCluster, check, group_config, config_list  # noqa: E402

PORT = 29009
V1 = '/api/v1/'
# hash of "password"
PASSWORD = (
    '$6$holdfast$'
    'v2gLVv90syKCvBuMP7DKe7QAE.xHYBmV9hJ8TaTkf3H04uDkmhyWo83feSxbPNHZ0joKsHatCr0p1An0Q0LeJ0'
)
ODD_PASSWORD = 'p:ä ß"'  # a password that a careless parser would truncate
ODD_HASH = (
    '$6$holdfast$'
    'sNlH7n2zZSnWBPd0zMG6Ano/j71Vy/jhTYQIDjmoW8.inD88Gjy6VvpACq/gOPhJzMbIamDOQqwSrZD15REZ51'
)
USERS = {  # name: (group, password hash, day of account expiry)
    'holdfast-rest': ('holdfast', '!', ''),
    'user': ('holdfast', PASSWORD, ''),
    'leaver': ('holdfast', PASSWORD, ''),
    'reader': ('holdfast-view', PASSWORD, ''),
    'stranger': (None, PASSWORD, ''),
    'locked': ('holdfast', '!' + PASSWORD, ''),
    'closed': ('holdfast', PASSWORD, '1'),
    'odd': ('holdfast', ODD_HASH, ''),
    # each of the following belongs to one test, which counts the PAM calls for that user
    'poller': ('holdfast', PASSWORD, ''),
    'crowd': ('holdfast-view', PASSWORD, ''),
    'fickle': ('holdfast', PASSWORD, ''),
    'slow': ('holdfast', PASSWORD, ''),
    'victim': ('holdfast', PASSWORD, ''),
    'guessed': ('holdfast', PASSWORD, ''),
    'regular': ('holdfast-view', PASSWORD, ''),
    'resolute': ('holdfast', PASSWORD, ''),
    'patient': ('holdfast', PASSWORD, ''),
    'nomad': ('holdfast', PASSWORD, ''),
    # The users in the recorded client sessions, with the passwords local_pass and remote_pass.
    'local_user': (
        'holdfast',
        '$6$holdfast$'
        '4nENfGl..ff3MuVMxqNAcE6bupiicaa5XDnD/7XAnrTOcMHaFWPUXcjx9qaSVswRN3Y.FlGnQg6Ktpj1mmFed0',
        '',
    ),
    'remote_user': (
        'holdfast',
        '$6$holdfast$'
        '77xx2J9Azu8uAihfVhf59gZAh6OHqT6YfHUnpSI7DGF.WbP8kzR0kdSt3kRDsxO0tLQI8dWULBezQ7WzAKcB31',
        '',
    ),
}
GROUPS = ('holdfast', 'holdfast-view')
ID = 64100  # first user and group ID
MESSAGES = {  # error messages by HTTP status, from chapter 4 of the CLUSTERPRO guide
    400: ['The requested URL has an error.'],
    401: ['Authentication failed.'],
    403: ['The request has not been allowed.'],
    405: ['The request has an error.'],
    500: [
        'An error occurred while sending the request.',
        'An error occurred while processing the request.',
        'An error occurred while analyzing the response data.',
    ],
}
PAM = """auth optional pam_exec.so quiet {dir}/asked
auth required pam_unix.so nodelay
account required pam_unix.so
"""
ASKED = """echo "$PAM_USER $PAM_RHOST" >>{dir}/asked.log
while [ -e {dir}/hang-$PAM_USER ]; do sleep 0.05; done
"""
UNIT = """pid={dir}/pid-$(readlink /proc/self/ns/net)
if [ $1 = start ]; then setsid sleep infinity >/dev/null 2>&1 & echo $! >"$pid"
elif [ -e "$pid" ]; then kill "$(cat "$pid")"; rm "$pid"; fi
"""
LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNET = 0x40000000


def groups(c):
    def one(n, *nodes):
        fip = f'{{ type = "fip"; name = "fip{n}"; address = "10.0.0.{100 + n}/24"; check = 0; }}'
        return group_config(
            f'failover{n}',
            fip,
            c.program(f'exec{n}', depends=config_list(f'fip{n}')),
            nodes=config_list(*nodes),
        )

    return (
        '( '
        + one(1, 'server1', 'server2', 'server3')
        + ', '
        + one(2, 'server2', 'server3', 'server1')
        + ', '
        + one(3, 'server3', 'server1')
        + ' )'
    )


def monitors(_):
    fips = [
        f'{{ name = "fipw{n}"; type = "fip"; resource = "fip{n}"; interval = "200ms"; timeout = '
        f'"5s"; }}'
        for n in (1, 2)
    ]
    spares = [
        f'{{ name = "{n}"; type = "script"; command = [ "/bin/true" ]; interval = "1s"; timeout = '
        f'"30s"; }}'
        # Spare monitors for tests that run concurrently with other tests.
        for n in ('spare1', 'spare2', 'spare3')
    ]
    return ', '.join(fips + spares)


class ApiServerMixin:
    """A cluster mixin for tests of the API server. It adds user accounts on the nodes and a network
    namespace for clients.
    """

    def __init__(self, *args, **kw):
        super().__init__(*args, **kw)
        self.gateway_program = self.for_all('holdfast-rest', 'holdfast-tool', 'holdfast-clients')
        self.home = os.open('/proc/self/ns/net', os.O_RDONLY)

    # ---- users ----
    def make_net(self):
        super().make_net()
        for n in self.names:
            self.make_etc(self.etc(n))

    def etc(self, node):
        return f'{self.dir}/{node}-etc'

    def spawn(self, name, args, log, stdin='/dev/null'):
        """Starts a process with the node's account files mounted over /etc. Bind mounts of single
        files would not work: the kernel detaches them when the host replaces /etc/passwd, as
        happens when a package adds a user.
        """
        if name in self.names:
            mount = f'mount -t overlay -o lowerdir={self.etc(name)}:/etc etc /etc'
            args = ['sh', '-c', f'{mount} && exec "$@"', 'sh', *args]
        return super().spawn(name, args, log, stdin)

    def make_etc(self, etc):
        os.makedirs(f'{etc}/pam.d')
        with open(f'{etc}/pam.d/holdfast-rest', 'w', encoding='ascii') as f:
            f.write(PAM.format(dir=self.dir))
        ids = {name: ID + i for i, name in enumerate([*GROUPS, *USERS])}
        rows = {
            'group': [
                f'{g}:x:{ids[g]}:' + ','.join(u for u, row in USERS.items() if row[0] == g)
                for g in GROUPS
            ],
            'passwd': [f'{u}:x:{ids[u]}:{ids[u]}::/nonexistent:/usr/sbin/nologin' for u in USERS],
            'shadow': [
                f'{u}:{password}:19000:0:99999:7::{end}:' for u, (_, password, end) in USERS.items()
            ],
        }
        rows['group'] += [f'{u}:x:{ids[u]}:' for u in USERS]
        for name, more in rows.items():
            with open(f'/etc/{name}', encoding='utf-8') as f:
                kept = [line for line in f.read().splitlines() if line.partition(':')[0] not in ids]
            with open(f'{etc}/{name}', 'w', encoding='utf-8') as f:
                f.writelines(f'{line}\n' for line in kept + more)
            shutil.copymode(f'/etc/{name}', f'{etc}/{name}')

    # ---- the clients' namespace ----
    def enter(self, fd=None):
        """Moves this thread, and all threads and processes it starts later, into the clients'
        namespace or into `fd`.
        """
        new = os.open(f'/run/netns/{self.ns("c")}', os.O_RDONLY) if fd is None else fd
        if LIBC.setns(new, CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), 'setns')
        if fd is None:
            os.close(new)

    def close(self):
        # Leave the namespace first, because the cleanup kills every process that is still in it.
        self.enter(self.home)
        super().close()


class RestCluster(ApiServerMixin, FlagFileCluster):
    """Three full nodes with a group each, as in the CLUSTERPRO guide."""

    STEM, NET = 'server', 0

    def __init__(self, **kw):
        extra = 'stall_timeout = "1s"; flap_limit = 8;'
        super().__init__(**{'groups': groups, 'monitors': monitors, 'extra': extra, **kw})
        self.gateways = []
        self.ports = itertools.count(PORT + 1)

    def config_text(self, node):
        text = super().config_text(node).replace('name = "e2e"', 'name = "cluster"', 1)
        return text.replace('agent = {', f'agent = {{ script_directory = "{self.dir}/scripts";', 1)

    def make_net(self):
        super().make_net()
        self.script(f'{self.dir}/asked', ASKED.format(dir=self.dir))
        os.makedirs(f'{self.dir}/scripts', exist_ok=True)

    # ---- users ----
    def change_file(self, node, name, old, new):
        """Edits an account file in place. The file cannot be replaced, because it is mounted on the
        node."""
        with open(f'{self.etc(node)}/{name}', 'r+', encoding='utf-8') as f:
            text = f.read().replace(old, new)
            f.seek(0)
            f.write(text)
            f.truncate()

    def close_account(self, node, user):
        self.change_file(
            node,
            'shadow',
            f'\n{user}:{USERS[user][1]}:19000:0:99999:7:::',
            f'\n{user}:{USERS[user][1]}:19000:0:99999:7::1:',
        )

    def change_password(self, node, user, old, new):
        self.change_file(node, 'shadow', f'{user}:{old}:', f'{user}:{new}:')

    def set_root_password(self, node):
        with open(f'{self.etc(node)}/shadow', encoding='utf-8') as f:
            old = next(line for line in f if line.startswith('root:'))
        self.change_file(node, 'shadow', old, f'root:{PASSWORD}:19000:0:99999:7:::\n')

    def rename_user(self, node, old, new):
        self.change_file(node, 'passwd', f'\n{old}:', f'\n{new}:')

    def asked(self, user):
        """Returns the source address of each PAM call for this user, oldest first."""
        with contextlib.suppress(FileNotFoundError), open(
            f'{self.dir}/asked.log', encoding='utf-8'
        ) as f:
            return [line.partition(' ')[2].strip() for line in f if line.partition(' ')[0] == user]
        return []

    def add_sources(self, *addresses):
        for a in addresses:
            lib.sh('ip', '-n', self.ns('c'), 'addr', 'add', f'{a}/24', 'dev', 'eth0')

    def isolate(self, node, isolated=True):
        """Blocks the traffic between `node` and the other nodes. Clients can still reach it."""
        if not isolated:
            self.run_in(node, 'nft', 'delete', 'table', 'inet', 'alone')
            return
        others = '{ ' + ', '.join(self.address(n, 0) for n in self.names if n != node) + ' }'
        self.run_in(
            node,
            'nft',
            f'table inet alone {{ chain in {{ type filter hook input priority 0; ip saddr '
            f'{others} drop; }}; '
            f'chain out {{ type filter hook output priority 0; ip daddr {others} drop; }}; }}',
        )

    # ---- API servers ----
    def gateway(self, node='server2', **keys):
        """Returns a new API server, not yet started, for the exclusive use of one test."""
        return ApiServer(self, node, next(self.ports), **keys)

    def serve(self):
        """Starts an API server on each node at the default port. The last one uses HTTPS."""
        self.main = {
            n: ApiServer(self, n, PORT, **({'scheme': 'https'} if n == 'server3' else {})).start()
            for n in self.daemons
        }

    def ran(self, script):
        """Returns the node on which the test script last ran."""
        with contextlib.suppress(FileNotFoundError), open(
            f'{self.dir}/{script}-ran', encoding='ascii'
        ) as f:
            return {
                f'net:[{os.stat(f"/run/netns/{self.ns(n)}").st_ino}]': n for n in self.names
            }.get(f.read().strip())
        return None

    def tidy(self):
        """Restores the initial state after a previous test: all nodes are members, and group N runs
        on node N.
        """
        for name in os.listdir(self.dir):
            if name.startswith('slow-'):
                self.flag(name, False)
        self.settle()
        for n, name in enumerate(self.names[: len(self.status('server1')['groups'])], 1):
            if self.current(name, f'failover{n}') != name:
                self.do(name, 'group', 'move', f'failover{n}', name)

    def settle_group(self, name):
        def so():
            g = next(g for g in self.status('server1')['groups'] if g['name'] == name)
            return g['status'].lower() == g['target_state']

        self.wait(f'{name} to be what is wanted', so)

    def state(self, path, at='server1'):
        """Returns the object at `path` as a client sees it, or the first object of a list."""
        data = self.main[at].get(path).data
        kind = next(k for k in data if k != 'result')
        return data[kind][0] if isinstance(data[kind], list) else data[kind]


class UsualCluster(RestCluster):
    """Two nodes and a witness without the cluster key, with what `setup` and `service add` write.
    These nodes have no systemd, so a script takes the place of the unit.
    """

    def __init__(self):
        super().__init__(
            groups=self.service_group,
            monitors=self.service_check,
            witnesses=['server3'],
            keyless=True,
            detection=None,
            extra='',
        )
        self.has_bpffs = True

    @staticmethod
    def service_group(c):
        return f'''( {{ name = "failover1"; park_timeout = "1m"; resources = (
  {{ type = "fip"; name = "fip1"; address = "10.0.0.101/24"; }},
  {{ type = "exec"; name = "exec1"; depends = "fip1"; isolate_on_quorum_loss = true;
    start = [ "{c.dir}/unit", "start" ]; stop = [ "{c.dir}/unit", "stop" ]; }} ); }} )'''

    def make_net(self):
        super().make_net()
        self.script(f'{self.dir}/unit', UNIT.format(dir=self.dir))

    @staticmethod
    def service_check(_):
        return (
            '{ name = "check1"; type = "script"; target = "exec1"; '
            'command = [ "/bin/true", "an argument" ]; }'
        )

    def settle(self):
        for n in self.daemons:
            self.wait_members(n, self.names)
        self.wait_group('server1', 'failover1')


class Reply:
    def __init__(self, status, headers, body):
        self.status, self.headers, self.body = status, headers, body

    @classmethod
    def read(cls, response):
        return cls(response.status, response.headers, response.read())

    @property
    def data(self):
        return json.loads(self.body)

    def __repr__(self):
        return f'HTTP {self.status}, {self.body[:500]!r}'


def validate_reply(method, path, reply):
    """Checks the properties of every reply: the result envelope, and conformance with the OpenAPI
    document.
    """
    kind = reply.headers.get('Content-Type', '')
    openapi.check_reply(method, path, reply.status, kind, reply.body)
    if reply.status == 200 and path in ('/metrics', '/openapi.json', f'{V1}report'):
        return reply
    what = f'{method} {path}: {reply}'
    check(kind.partition(';')[0] == 'application/json', f'{what}: {kind}')
    result, good = reply.data['result'], reply.status == 200
    check(
        (result['code'], result['message']) == (0, '')
        if good
        else result['code'] == reply.status and result['message'],
        what,
    )
    check(
        good
        or method == 'POST'
        or result['message'] in MESSAGES.get(reply.status, [result['message']]),
        what,
    )
    check(
        method != 'POST' or 'detail' not in result, f'{what}: clients show people only the message'
    )
    return reply


def basic(user, password):
    return 'Basic ' + base64.b64encode(f'{user}:{password}'.encode()).decode()


def make_certificate(certificate, key, kind=('ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1')):
    lib.sh(
        'openssl',
        'req',
        '-x509',
        '-newkey',
        *kind,
        '-nodes',
        '-days',
        '2',
        '-subj',
        '/CN=own',
        '-out',
        certificate,
        '-keyout',
        key,
    )


def insecure_tls_context():
    """Returns a TLS context that accepts any certificate."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


class Client:
    """An HTTP client with one persistent connection."""

    def __init__(self, gateway, user='user', password='password', source=None, look=True):
        kind, more = (
            (http.client.HTTPSConnection, {'context': insecure_tls_context()})
            if gateway.tls
            else (http.client.HTTPConnection, {})
        )
        self.http = kind(
            gateway.address,
            gateway.port,
            timeout=lib.WAIT_TIMEOUT,
            source_address=source and (source, 0),
            **more,
        )
        self.headers = {} if user is None else {'Authorization': basic(user, password)}
        self.look = look

    def ask(self, method, path, body=None, headers=None):
        path = path if path.startswith('/') else V1 + path
        body = json.dumps(body) if isinstance(body, dict) else body
        self.http.request(method, path, body, {**self.headers, **(headers or {})})
        reply = Reply.read(self.http.getresponse())
        return validate_reply(method, path, reply) if self.look else reply

    def get(self, path):
        return self.ask('GET', path)

    def post(self, path, **parameters):
        return self.ask('POST', path, parameters or None)

    def close(self):
        self.http.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class ApiServer:
    """A `holdfast-rest` process on one node, with its own port, configuration and state
    directory."""

    def __init__(self, rig, node, port, **keys):
        self.rig, self.node, self.port, self.address = rig, node, port, rig.address(node, 0)
        self.name = f'{node}-rest-{port}'
        self.config = f'{rig.dir}/{self.name}.conf'
        self.keys = {
            'port': port,
            'scheme': 'http',
            'socket': rig.socket(node),
            'state_directory': f'{rig.dir}/{self.name}',
            'cluster_key': f'{rig.dir}/key',
            **keys,
        }
        self.process = None

    @property
    def tls(self):
        return self.keys['scheme'] == 'https'

    def configure(self, **keys):
        self.keys.update(keys)
        with open(self.config, 'w', encoding='utf-8') as f:
            f.writelines(
                f'{key} = {json.dumps(value)};\n'
                for key, value in self.keys.items()
                if value is not None
            )

    def start(self):
        self.configure()
        self.process = self.rig.spawn(
            self.node, [self.rig.gateway_program, '--config', self.config], f'{self.name}.log'
        )
        # Register the process like a daemon, so that tree(), signal() and memory_kb() work for it.
        self.rig.agents[self.name] = self.process
        self.rig.wait(f'{self.name} to listen', self.listens)
        return self

    def listens(self):
        if self.process.poll() is not None:
            raise Failure(f'{self.name} ended with {self.process.returncode}: {self.log()[-500:]}')
        with contextlib.suppress(OSError), socket.create_connection(
            (self.address, self.port), lib.WAIT_TIMEOUT
        ):
            return True
        return False

    def reload(self):
        os.kill(self.process.pid, signal.SIGHUP)

    def stop(self):
        """Stops the server and returns its exit status."""
        self.process.terminate()
        return self.process.wait(lib.WAIT_TIMEOUT)

    def log(self):
        with open(f'{self.rig.dir}/{self.name}.log', encoding='utf-8', errors='replace') as f:
            return f.read()

    def usage(self):
        """Returns the memory in kB and the number of descriptors of the server and its privileged
        parent.
        """
        kb = fds = 0
        for pid in self.rig.tree(self.name):
            with contextlib.suppress(OSError):  # a login process may exit meanwhile
                fds += len(os.listdir(f'/proc/{pid}/fd'))
                with open(f'/proc/{pid}/status', encoding='ascii') as f:
                    kb += sum(int(x.split()[1]) for x in f if x.startswith('VmRSS'))
        return kb, fds

    def client(self, *args, **kw):
        return Client(self, *args, **kw)

    def ask(self, method, path, body=None, **kw):
        with self.client(**kw) as c:
            return c.ask(method, path, body)

    def get(self, path, **kw):
        return self.ask('GET', path, **kw)

    def post(self, path, **parameters):
        return self.ask('POST', path, parameters or None)

    def raw(self, data=b'', source=None):
        """Returns a raw connection, for tests that violate the protocol."""
        s = socket.create_connection(
            (self.address, self.port), lib.WAIT_TIMEOUT, source and (source, 0)
        )
        if self.tls:
            s = insecure_tls_context().wrap_socket(s)
        s.sendall(data)
        return s

    def __enter__(self):
        return self.start()

    def __exit__(self, kind, *_):
        if kind:
            print(f'--- {self.name}.log\n{self.log()[-3000:]}', file=sys.stderr)
        if self.process.poll() is None:
            self.rig.signal(self.name, signal.SIGKILL)
            self.process.wait()


def request_head(method='GET', path=V1 + 'cluster', user='user', *lines):
    """Returns the request line and headers as bytes, without the terminating empty line."""
    rows = [
        f'{method} {path} HTTP/1.1',
        'Host: x',
        f'Authorization: {basic(user, "password")}',
        *lines,
    ]
    return ''.join(f'{row}\r\n' for row in rows).encode()


def read_reply(sock):
    """Reads one reply from a raw connection."""
    response = http.client.HTTPResponse(sock)
    response.begin()
    return Reply.read(response)


def expect(reply, status, reason=None):
    check(reply.status == status, f'{status} expected: {reply}')
    check(
        reason is None or reply.data['result'].get('reason') == reason,
        f'reason {reason} expected: {reply}',
    )
    return reply


def retry_while_busy(rig, ask):
    """Repeats the request `ask` for as long as it is rejected because an earlier operation is in
    progress.
    """

    def settled():
        reply = ask()
        return (
            reply if (reply.status, reply.data['result'].get('reason')) != (409, 'busy') else None
        )

    return rig.wait('the operation before to end', settled)
