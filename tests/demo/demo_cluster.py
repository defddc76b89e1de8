# SPDX-License-Identifier: GPL-3.0-or-later
"""The demo's cluster: three nodes in network namespaces or on loopback addresses."""
import atexit
import contextlib
import http.client
import json
import os
import shutil
import signal
import time

import lib
from harness import environment

HERE = os.path.dirname(os.path.abspath(__file__))
HTTP_PORT = 28080
ACCEPT_RISK = '''
  # For the demo only. If holdfastd hangs, something else must stop this group before another node
  # starts it: fencing, a watchdog or, for a floating IP, eBPF. The demo has none of them here.
  accept_split_brain_risk = true;'''


class DemoCluster(lib.Cluster):
    """Base class of the demo's clusters. Subclasses provide `url` (of the service),
    start_cluster(), fail() and run_client().
    """

    url = None

    def __init__(self, directory, detection):
        super().__init__(nodes=3)
        self.detection = detection
        # Users of the demo cause failures in quick succession. These settings keep the cluster from
        # quarantining the affected node for a long time.
        self.extra = 'flap_limit = 8; flap_window = "20s"; failure_expiry = "10s";'
        shutil.rmtree(self.dir)
        self.dir = f'{directory}/cluster'
        os.mkdir(self.dir, 0o700)
        os.chmod(shutil.copy(f'{HERE}/service', self.dir), 0o755)
        if environment.has_other_users():
            self.agent = 'operate_group = "nogroup"; view_group = "nogroup";'  # for the API server
        if os.geteuid() != 0:
            self.env['LD_PRELOAD'] = self.build_library('unprivileged')

    def find_safety_violations(self):
        """Reports nothing, because the user of the demo may crash or start anything."""
        return []

    def build_library(self, name, *options):
        library = f'{self.dir}/{name}.so'
        lib.sh(
            'gcc', '-D_GNU_SOURCE', '-shared', '-fPIC', '-o', library, f'{HERE}/{name}.c', *options
        )
        return library

    def config_text(self, node):
        return (
            super().config_text(node).replace('name = "e2e"', 'name = "demo"')
            + f'''\
monitors = ( {{ name = "web-check"; type = "http"; url = "{self.url}"; target = "web";
  interval = "1s"; timeout = "10s"; }} );
'''
        )

    def changed_config(self, node):
        """Returns the configuration with a health check every two seconds."""
        return self.config_text(node).replace('interval = "1s"', 'interval = "2s"')

    def server_keys(self, *addresses):
        """Returns the configuration keys of the resource that runs the HTTP server."""
        program = [f'{self.dir}/service', self.dir]
        return f'''type = "exec"; name = "web-server";
    start = {json.dumps([*program, 'start', str(HTTP_PORT), *addresses])};
    stop = {json.dumps([*program, 'stop'])};'''

    def request(self):
        """Sends a request to the service from the client, and returns curl's result."""
        return self.run_client('curl', '-q', '-sS', '--noproxy', '*', '--max-time', '5', self.url)

    def ask(self, address, connect_timeout):
        """Returns the name of the node that answers an HTTP request, or None."""
        connection = http.client.HTTPConnection(address, HTTP_PORT, timeout=connect_timeout)
        with contextlib.suppress(OSError), contextlib.closing(connection):
            connection.connect()
            connection.sock.settimeout(5)
            connection.request('GET', '/')
            return connection.getresponse().read().decode().strip()
        return None

    def is_powered(self, node):
        return node in self.agents and self.agents[node].poll() is None


class NamespaceCluster(DemoCluster):
    """Each node has a network namespace and an HTTP server. A floating IP selects one of them."""

    url = f'http://{lib.VIP}:{HTTP_PORT}/'

    def __init__(self, directory, detection):
        super().__init__(directory, detection)

    def default_groups(self):
        risk = '' if environment.has_full_root() else ACCEPT_RISK
        return f'''( {{ name = "web"; nodes = [ "n1", "n2", "n3" ];{risk}
  resources = ( {{ {self.server_keys('0.0.0.0')} clone = true; }},
  {{ type = "fip"; name = "web-ip"; address = "{lib.VIP}/24"; depends = "web-server"; }} ); }} )'''

    def run_client(self, *command):
        return self.run_in('c', *command, check=False)

    def start_cluster(self):
        self.up()
        owner = self.wait_stable()
        for node in self.names:
            self.wait(
                f'the HTTP server of {node}',
                lambda: os.path.exists(f'{self.dir}/{node}/run/service.pid'),
            )
        self.wait_monitor(owner, 'web-check', 'Normal', owner)
        return owner

    def kill_server(self, node):
        """Kills the node's HTTP server through its pid file, because the server is no longer a
        descendant of holdfastd.
        """
        with contextlib.suppress(OSError, ValueError):
            with open(f'{self.dir}/{node}/run/service.pid', encoding='ascii') as file:
                os.unlink(file.name)
                os.kill(int(file.read()), signal.SIGKILL)

    def power_off(self, node):
        super().power_off(node)
        self.kill_server(node)

    def fail(self, owner):
        """Makes the owner fail. Returns the new owner, the outage in ms, and whether two nodes ever
        replied at the same time.
        """
        watch = self.start_watch()
        client = self.processes[-1]
        self.wait('replies', lambda: watch.replies(watch.now() - 200000))
        since = watch.now()
        self.power_off(owner)
        successor = self.wait_owner([n for n in self.names if n != owner])
        self.wait(
            'replies', lambda: successor in watch.answering_nodes(watch.now() - 100000, watch.now())
        )
        self.wait_group(successor, 'web')
        time.sleep(0.3)  # let the client see undisturbed service
        until = watch.now()
        client.kill()  # the client's log would otherwise grow for as long as the cluster runs
        return successor, watch.outage_ms(since, until), watch.overlap_ms(since, until) > 0


class LoopbackCluster(DemoCluster):
    """Each node has its own loopback address. The HTTP server runs on one node at a time.

    The server listens on the service's address and on its node's address, so that the client can
    detect two servers running at once.
    """

    def __init__(self, directory, detection):
        super().__init__(directory, detection)
        # Choose a random network. A network derived from the PID would not be unique, because demos
        # in different PID namespaces can share a network namespace.
        self.network = f'127.{1 + os.urandom(1)[0] % 254}.{os.urandom(1)[0]}'
        self.url = f'http://{self.network}.200:{HTTP_PORT}/'

    def address(self, node, link=0):
        return f'{self.network}.{self.number(node)}'

    def default_groups(self):
        keys = self.server_keys(f'{self.network}.200', f'{self.network}.NODE')
        return f'''( {{ name = "web"; nodes = [ "n1", "n2", "n3" ];{ACCEPT_RISK}
  resources = ( {{ {keys} }} ); }} )'''

    def run_client(self, *command):
        return lib.sh(*command, check=False)

    def spawn_on_host(self, args, log, stdin='/dev/null'):
        return super().spawn_on_host([f'{HERE}/subreaper', *args], log, stdin)

    def kill_descendants(self, subreaper):
        """Repeats the search until the subreaper exits, because a process may fork meanwhile."""

        def ended():
            if subreaper.poll() is not None:
                return True
            for pid in lib.process_tree(subreaper.pid)[1:]:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return False

        self.wait(f'the processes of {subreaper.args[1:]} to end', ended)

    def start(self, node, programs=None):
        self.agents[node] = self.spawn_on_host(
            [f'{lib.BIN}/holdfastd', '--config', f'{self.dir}/{node}/conf', '--node', node],
            f'{node}.log',
        )

    def serving(self):
        """Returns the nodes that answer an HTTP request."""
        return list(filter(None, (self.ask(self.address(node), 5) for node in self.names)))

    def start_cluster(self):
        lib.sh(f'{lib.BIN}/holdfast', 'keygen', f'{self.dir}/key')
        for node in self.names:
            self.write_config(node)
            self.start(node)
        for node in self.names:
            self.wait_members(node, self.names)
            self.wait_group(node, 'web')
        return self.wait('the service to reply', self.serving)[0]

    def power_off(self, node):
        self.kill_descendants(self.agents[node])

    def boot(self, node):
        shutil.rmtree(f'{self.dir}/{node}/run')
        os.mkdir(f'{self.dir}/{node}/run')
        self.start(node)

    def fail(self, owner):
        since = time.monotonic()
        self.power_off(owner)
        nodes = self.wait('the service to reply again', lambda: set(self.serving()) - {owner})
        outage = time.monotonic() - since
        successor = min(nodes)
        self.wait_group(successor, 'web')
        return successor, outage * 1000, len(nodes | set(self.serving())) > 1

    def close(self):
        for process in self.processes:
            self.kill_descendants(process)
        self.remove_cgroups()
        atexit.unregister(self.close)
