# SPDX-License-Identifier: GPL-3.0-or-later
"""The demo's cluster for root: two nodes and a witness, as containers that boot systemd."""
import concurrent.futures
import contextlib
import glob
import os
import shutil
import time
from pathlib import Path

import lib
from demo_cluster import HTTP_PORT, DemoCluster
from ledger import enter_netns
from machines import CONFIG, Machines

ADDRESS = '10.0.0.100'
HOSTS = ('n1', 'n2')
# The API server runs as an ordinary user outside the containers, and cannot reach their /run.
SOCKET = '/srv/agent.sock'
UNIT = f'''[Service]
ExecStart=/usr/bin/python3 -m http.server --directory /srv/www {HTTP_PORT}
'''


class ContainerCluster(DemoCluster, Machines):
    """`holdfast service add` puts an ordinary systemd unit under the cluster's control."""

    url = f'http://{ADDRESS}:{HTTP_PORT}/'

    @classmethod
    def boot_if_possible(cls, directory, detection):
        """Returns a cluster whose nodes have booted, or None if this machine cannot run them."""
        if not (os.path.exists('/lib/systemd/systemd') and shutil.which('dbus-daemon')):
            return None
        cluster = cls(directory, detection)
        try:
            return cluster.up()
        except (lib.Failure, OSError) as error:
            print('Cannot use containers:', str(error).partition('\n')[0])
            cluster.close()
            shutil.rmtree(cluster.dir, ignore_errors=True)
            return None

    def install(self, image):
        """Installs only the programs that have been built, because the others take time."""
        places = {'holdfastd': 'sbin', 'holdfast': 'bin'}
        files = {
            path: f'{places.get(os.path.basename(path), "libexec/holdfast")}/'
            for path in glob.glob(f'{lib.BIN}/holdfast*')
        }
        files[f'{lib.TOP}/packaging/holdfast.service'] = 'lib/systemd/system/'
        for path in Path(lib.TOP, 'packaging').glob('*.sysusers'):
            files[str(path)] = f'lib/sysusers.d/{path.stem}.conf'
        os.makedirs(f'{image}/etc/holdfast')
        for source, target in files.items():
            os.makedirs(os.path.dirname(f'{image}/usr/{target}'), exist_ok=True)
            copy = shutil.copy(source, f'{image}/usr/{target}')
            os.chmod(copy, 0o755 if source.startswith(lib.BIN) else 0o644)

    def start_fence_devices(self):
        """Does nothing, because the demo does not fence."""

    def start(self, node, programs=None):
        """Fails at once if the container cannot be set up, instead of waiting for its systemd."""
        super().start(node)
        self.wait(f'{node} to boot', lambda: self.init_pid(node) or not self.is_powered(node))
        lib.check(self.is_powered(node), f'the container {node} has failed')

    def socket(self, node):
        return f'{self.dir}/{node}/root{SOCKET}'

    def terminal(self, host, script):
        return super().terminal(host, f'export HOLDFAST_SOCKET={SOCKET}\n{script}')

    def run_client(self, *command):
        return self.run_in('c', *command, check=False)

    def start_cluster(self):
        self.create_cluster(
            f'''cluster = {{ name = "demo"; detection_time = "{self.detection}"; {self.extra} }};
agent = {{ socket = "{SOCKET}"; {self.agent} }};
nodes = ( {{ name = "n1"; links = [ "10.0.0.1" ]; }},
          {{ name = "n2"; links = [ "10.0.0.2" ]; }},
          {{ name = "n3"; links = [ "10.0.0.3" ]; witness = true; }} );
'''
        )
        shutil.copy(self.path('n1', '/etc/holdfast/key'), self.dir)  # for the API server
        for node in HOSTS:
            self.write(node, '/etc/systemd/system/web.service', UNIT)
            self.run(node, 'mkdir /srv/www; hostname >/srv/www/index.html; systemctl daemon-reload')
        command = f'holdfast service add web --address {ADDRESS}/24 --check {self.url} --isolate'
        print(f'n1# {command}\n{self.run("n1", f"{command} --yes")}', flush=True)
        owner = self.wait('the service to reply', self.serving)[0]
        self.wait_healthy()
        return owner

    def changed_config(self, node):
        text = self.path(node, CONFIG).read_text()
        return text.replace('interval = "5s"; timeout = "4s"', 'interval = "2s"; timeout = "2s"')

    def ask(self, address, connect_timeout):
        with concurrent.futures.ThreadPoolExecutor(1, '', enter_netns, [self.ns('c')]) as client:
            return client.submit(super().ask, address, connect_timeout).result()

    def serving(self):
        return [node for node in HOSTS if self.ask(self.address(node, 0), 0.2)]

    def fail(self, owner):
        since = time.monotonic()
        self.port(owner, 0, False)  # the emulated power cut takes a moment
        self.power_off(owner)
        # A short timeout replaces TCP's retransmission timer, which would hide the takeover.
        successor = self.wait('the service to reply again', lambda: self.ask(ADDRESS, 0.03))
        outage = time.monotonic() - since
        self.wait_group(successor, 'web')
        return successor, outage * 1000, len({successor, *self.serving()}) > 1

    def power_off(self, node):
        self.die(node)

    def close(self):
        with contextlib.redirect_stdout(None):  # the report of CPU time is meant for tests
            super().close()
