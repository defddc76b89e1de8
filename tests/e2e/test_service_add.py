# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests what `holdfast service add` finds out about an application, and that it restores the nodes
after a failure (docs/design/applications.md). test_applications.py uses real packages.
"""
import json
import re

import pytest

from test_service import ADD, CLUSTER, SERVER, Services

pytestmark = [pytest.mark.root, pytest.mark.netns]

HOSTS = 'n1', 'n2'
ADDRESS = '10.0.0.100:8080'
DISK = '/dev/mapper/data'
STATE = 'systemctl show -p Id,UnitFileState,ActiveState'
UMBRELLA = 'Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true'
# SIGUSR1 keeps the server from answering, and busy while /run/busy exists.
STALLING_SERVER = """import http.server as h, os, signal, time
def stall(*_):
    while os.path.exists("/run/busy"): pass
    time.sleep(9999)
signal.signal(signal.SIGUSR1, stall)
os.chdir("/etc")
h.HTTPServer(("", 8080), h.SimpleHTTPRequestHandler).serve_forever()
"""
UNKNOWN_SERVER = """import socketserver as s, sys
class Handler(s.StreamRequestHandler):
    def handle(self): self.wfile.write(b"\\1hello"); self.rfile.read()
s.KINDTCPServer.allow_reuse_address = True
s.KINDTCPServer(("", int(sys.argv[1])), Handler).serve_forever()
"""


class Hosts(Services):
    def on_hosts(self, script):
        return [self.run(node, script) for node in HOSTS]

    def write_on_hosts(self, path, text):
        for node in HOSTS:
            self.write(node, path, text)

    def monitor_events(self, name):
        return [event for event in self.events('n1', name) if event.get('monitor')]


def follow_disk_advice(refusal):
    """Returns the options that a refusal asks for, with a shared disk. The data of n1 count."""
    assert '- Add --disk DEVICE' in refusal, refusal
    named = re.findall(r'(?m)^  (/(?!var/|srv/|opt/).*)', refusal)
    return f'--disk {DISK} --from n1' + f' --data {",".join(named)}' * bool(named)


@pytest.fixture
def c(use_cluster):
    return use_cluster(Hosts(3)).up().create_cluster(CLUSTER)


@pytest.mark.slow
def test_service_as_a_package_leaves_it(c):
    """Field cases app-1, app-3 and app-6."""
    c.install_unit(f'ExecStart={SERVER} 8080\nStateDirectory=shop\n[Install]\nAlias=www.service')
    c.on_hosts('systemctl enable --now app')
    add = ADD.replace('app', 'www') + ' --isolate'
    c.refuses(add, 'would stay behind when it moves:\n  /var/lib/shop\n', '--local-data')
    c.refuses(f'{add} --local-data', 'On n2, app.service will be disabled and stopped', status=64)

    output = c.run('n2', f'{add} --local-data')
    assert 'asks 10.0.0.100 on port 8080 (http)' in output, output
    c.expect_answer(ADDRESS, 'n2')
    assert not c.main_pid('n1')
    c.on_hosts(f'{STATE} app | grep =disabled')
    assert 'separate data on each node' in c.wait_for('n3', 'holdfast status')

    c.run('n2', 'systemctl kill --signal STOP app')
    c.wait('a warning', lambda: c.monitor_events('monitor-caution'))
    c.run('n2', 'systemctl kill --signal CONT app')
    assert 'systemctl enable --now app.service' in c.run('n1', 'holdfast service remove www --yes')


@pytest.mark.slow
def test_failure_restores_every_node(c):
    """Field cases app-2 and app-3."""
    c.install_unit(f'ExecStart={SERVER} --bind 127.0.0.1 8080\n[Install]\nAlias=www.service')
    c.on_hosts('systemctl enable --now app')
    before = c.on_hosts(f'{STATE} app www')
    wrong = 'does not listen on 10.0.0.100, but only on 127.0.0.1:8080'
    c.refuses(f'{ADD} --isolate --yes', wrong, 'see ExecStart= of app.service')
    assert c.on_hosts(f'{STATE} app www') == before

    # As with Ctrl-C, the signal reaches the command's whole process group.
    for name in 'INT', 'HUP':
        add = c.terminal('n1', f'setsid --fork --wait {ADD} --isolate --yes')
        add.expect('Waiting for app.service to answer')
        c.run('n1', f'kill -{name} -- -$(pgrep -ox holdfast)')
        assert add.finish() == 1 and 'was interrupted' in add.output, add.output
        assert c.on_hosts(f'{STATE} app www') == before
        assert [group['name'] for group in c.status('n1')['groups']] == ['other']

    c.on_hosts('systemctl disable --now app')
    c.install_unit('ExecStart=python3 /opt/missing.py')
    c.refuses(f'{ADD} --isolate', "can't open file '/opt/missing.py'", 'was not added')


@pytest.mark.slow
def test_workers_are_managed(c):
    """Field cases app-4 and app-5: an umbrella with an instance, which requires a helper."""
    c.install_unit('ExecStart=sleep 999', 'helper')
    c.install_unit('ExecStart=sleep 999', 'second')
    c.install_unit(UMBRELLA)
    worker = f'ExecStart={SERVER} %i\n[Unit]\nPartOf=app.service\nRequires=helper.service'
    c.install_unit(worker, 'app@')
    c.on_hosts('systemctl --runtime add-wants app.service app@8080; systemctl enable --now app')
    units = 'app@8080 helper second'
    output = c.run('n1', ADD.replace('app', 'app second') + ' --isolate')
    assert 'helper.service will move with it' in output, output
    assert 'second.service has no health check' in output, output
    for old, new in HOSTS, HOSTS[::-1]:
        c.run('n1', f'holdfast group move app {new}')
        c.expect_answer(ADDRESS, new)
        c.run(old, f'systemctl is-active app {units}', status=3)
    c.run('n1', 'systemctl kill --signal KILL app@8080')
    c.wait('the loss', lambda: c.events('n1', 'resource-lost'))
    c.expect_answer(ADDRESS, 'n1')
    assert 'enable --now app.service ' in c.run('n1', 'holdfast service remove app --yes')
    c.on_hosts(f'! systemctl is-active {units}')

    # The umbrella of a named instance stays enabled if it has other instances.
    c.on_hosts('systemctl --runtime add-wants app.service app@8081; systemctl enable app')
    c.refuses(ADD.replace('app', 'app@8080') + ' --isolate', 'is started by app.service')


@pytest.mark.slow
def test_data_is_found_without_a_profile(c):
    def find_data():
        plan = c.run('n1', f'{ADD} --isolate --local-data --dry-run --json 2>/dev/null')
        return json.loads(plan)['local_data']

    c.on_hosts('mkdir -p /var/db /var/log/app /var/cache/app; useradd --system shop')
    logs = '4>/var/log/app/a 5>/var/cache/app/a 6>/var/db/app.log'
    c.install_unit(f'ExecStart=sh -c "exec {SERVER} 8080 3>>/var/db/rows {logs}"')
    assert not find_data()
    c.refuses(f'{ADD} --isolate', 'moves:\n  /var/db\nChoose', 'was not added')

    c.run('n2', 'install -d -o shop /srv/orders')
    c.install_unit(f'ExecStart={SERVER} 8080\nUser=shop')
    assert find_data() == ['/srv/orders']

    profile = '/etc/holdfast/profiles/app.conf'
    keys = 'not_data = [ "/srv/orders" ]; data_command = [ "/bin/echo", "/var/db" ];'
    c.write_on_hosts(profile, f'units = [ "app.service" ];\n{keys}\n')
    assert find_data() == ['/var/db']
    c.run('n2', f'chown shop {profile}')
    c.refuses(f'{ADD} --isolate', f'n2: {profile} must belong to root')


@pytest.mark.slow
def test_busy_service_is_not_restarted(c):
    """Rule M12, and field case app-12."""
    further = '{ type = "fip"; name = "ip2"; address = "10.0.0.98/24"; }'
    c.write('n1', '/root/new.conf', CLUSTER.replace('/24"; }', f'/24"; }}, {further}'))
    c.run('n1', 'holdfast config apply new.conf --yes; holdfast group move other n1 || true')
    c.write_on_hosts('/opt/server.py', STALLING_SERVER)
    c.install_unit('ExecStart=python3 /opt/server.py')
    c.run('n1', 'holdfast service add app --address 10.0.0.99/24 --isolate --yes')
    c.run('n1', r'grep "depends = \[ .ip., .ip2. \]" /etc/holdfast/holdfast.conf')
    faster = 's/"15s"/"1s"/; s/"8s"/"1s"/; s/progress_timeout = "1m"/progress_timeout = "1h"/'
    c.run('n1', f"sed '{faster}' /etc/holdfast/holdfast.conf >new.conf")
    c.run('n1', 'holdfast config apply new.conf --yes')
    c.wait_monitor('n1', 'app-check', 'Normal')

    pid = c.main_pid('n1')
    c.run('n1', f'touch /run/busy; kill -USR1 {pid}')
    c.wait('failed checks', lambda: c.status('n1')['monitors'][0]['statistics']['failures'] > 8)
    assert c.monitor_events('monitor-caution') and not c.monitor_events('monitor-error')
    c.run('n1', 'rm /run/busy')
    c.expect_answer('10.0.0.99:8080', 'n1')
    assert c.main_pid('n1') != pid


@pytest.mark.slow
def test_crash_that_systemd_repairs_is_logged(c):
    c.install_unit(f'ExecStart={SERVER} 8080\nRestart=always')
    c.run('n1', f'systemctl start app; {ADD} --isolate --yes; systemctl restart app')
    c.expect_answer(ADDRESS, 'n1')
    c.run('n1', 'systemctl kill --signal KILL app')
    c.wait('the event', lambda: c.events('n1', 'resource-lost'))
    c.expect_answer(ADDRESS, 'n1')
    assert [event['text'] for event in c.events('n1', 'resource-lost')] == [
        'app.service failed (signal); systemd has restarted it'
    ]
    assert not c.events('n1', 'resource-restarting')
    crash = json.loads(c.run('n2', 'holdfast availability app --json'))['interruptions'][-1]
    assert crash['kind'] == 'crash' and not crash['ongoing'] and crash['length_us'] > 0


@pytest.mark.slow
def test_disk_must_have_the_data(use_cluster):
    c = use_cluster(Hosts(3))
    c.add_disk(DISK)
    c.up().create_cluster(CLUSTER).emulate_reservations()
    c.run('n1', f'mkfs.ext4 -q {DISK}; useradd --uid 801 shop')
    c.run('n2', 'useradd --uid 802 shop')
    c.on_hosts('install -d -o shop /srv/app "/srv/it\'s;more"; hostname >/srv/app/hostname')
    c.install_unit(f'ExecStart={SERVER} 8080 --directory /srv/app\nUser=shop')
    add = f'{ADD} --isolate --yes'
    with_disk = f'{add} --disk {DISK} --mount-point /srv/app'
    differs = 'n2: user shop has the ID 802 here, but 801 on n1'
    c.refuses(add, differs)
    c.refuses(with_disk, differs, 'n1: the disk would hide', 'n2: the disk would hide')
    c.run('n2', 'userdel shop; useradd --uid 801 shop; chown -R shop: /srv/*')

    # A copy of the directory, instead of its contents, is one level too deep.
    c.run('n1', f'mkdir /mnt; mount {DISK} /mnt; cp -a /srv/app /mnt; umount /mnt')
    c.refuses(f'{with_disk} --local-data', 'would hide the files in /srv/app, .* hostname')
    c.run('n2', f'rm /srv/app/*; mkfs.ext4 -qF {DISK}')
    c.run('n1', f'mount {DISK} /srv/app; systemctl start app')
    c.refuses(f'{with_disk} --local-data', 'n1: the disk would hide')
    c.run('n1', 'systemctl stop app; umount /srv/app')

    options = follow_disk_advice(c.run('n1', add, status=1))
    c.refuses(f'{add} {options} --dry-run', 'All checks passed', status=0)
    c.run('n1', f'{add} {options}')
    for node in HOSTS[::-1]:
        c.run('n1', f'holdfast group move app {node}')
        c.expect_answer(ADDRESS, 'n1')
    c.run('n1', 'findmnt --target "/srv/it\'s;more" | grep /dev/loop')


@pytest.mark.slow
def test_busy_host_does_not_lengthen_the_failover_delay(c):
    """Field case keep-6. The start needs little work, but has to share its processor."""
    work = 'python3 -c "import time\\nwhile time.process_time() < 0.4: pass"'
    c.install_unit(f'CPUAffinity=0\nExecStartPre={work}\nExecStart={SERVER} 8080')
    load = 'taskset -c 0 sh -c "while ! pgrep -f http[.]server; do timeout 0.2 yes; done"'
    for _ in range(5):
        c.run('n1', f'systemd-run -p StandardOutput=null -p RuntimeMaxSec=60 {load}')
    result = json.loads(c.run('n1', f'{ADD} --check none --isolate --json 2>/dev/null'))
    began, online = (c.events('n1', f'resource-{name}')[-1] for name in ('starting', 'online'))
    assert online['boot_us'] - began['boot_us'] > 1000000, 'the host was not busy'
    assert result['failover_delay_us'] == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    'port, server, has_check',
    [(7000, 'Threading', True), (50000, 'Threading', True), (0, 'Threading', False)]
    + [(7000, '', False)],
    ids=['fixed port', 'fixed high port', 'random port', 'one client at a time'],
)
def test_unknown_protocol_gets_a_check_only_if_it_cannot_fail(c, port, server, has_check):
    c.write_on_hosts('/opt/server', UNKNOWN_SERVER.replace('KIND', server))
    c.install_unit(f'ExecStart=python3 /opt/server {port}')
    output = c.run('n1', f'{ADD} --isolate --yes')
    assert (f'asks 127.0.0.1 on port {port} (any)' in output) == has_check, output
    assert ('has no health check' in output) != has_check, output
