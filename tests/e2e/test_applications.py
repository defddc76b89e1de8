# SPDX-License-Identifier: GPL-3.0-or-later
"""Protects Debian's server packages with `holdfast service add`, from the state in which APT leaves
them. The command is the one in docs/applications.md, and n3 runs each application's own client.
"""
import json
import os
import re
import runpy
import time
from pathlib import Path

import pytest

from applications import APPLICATIONS, CHANGES, COMPOSE, FIP, MEMCACHED, PHP, Application
from lib import TOP, report
from machines import CONFIG, StockMachines
from test_service import CLUSTER
from test_service_add import DISK, HOSTS, follow_disk_advice

pytestmark = [pytest.mark.root, pytest.mark.stock, pytest.mark.apps]

PROFILES = runpy.run_path(f'{TOP}/docs/site/applications.py')['read_profiles']()
FENCED_PAIR = '''cluster = { name = "c"; takeover = "fence"; detection_time = "3s"; };
nodes = ( { name = "n1"; links = [ "10.0.0.1" ]; fence = ( { devices = [ "n1" ]; } ); },
          { name = "n2"; links = [ "10.0.0.2" ]; fence = ( { devices = [ "n2" ]; } ); } );
fencing = { devices = ( %s ); };
groups = (
  { name = "other"; resources = ( { type = "fip"; name = "ip"; address = "10.0.0.99/24"; } ); } );
'''
FREEZE_REPORTED_S = 30
FOLLOWED_S = 10
WRITE_REPORTED_S = 60
# A file counts after 10 s, and the observer looks every 5 s.
WRITE_JUDGED_S = 20
MUMBLE_CHECKS = 7  # They span the two minutes in which the server counts connections.
FTP_LOGIN = f"import ftplib; f = ftplib.FTP('{FIP}', 'a', 'word'); input('logged in')"
SSH = 'ssh -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null'
PEBBLE = f'''echo {FIP} www.a.test >>/etc/hosts
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=n3 -keyout /opt/key -out /opt/certificate
echo '{{"pebble": {{"listenAddress": ":14000", "httpPort": 80, "tlsPort": 443,
    "certificate": "/opt/certificate", "privateKey": "/opt/key"}}}}' >/opt/pebble.json
systemd-run -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 -E PEBBLE_AUTHZREUSE=0 \\
    pebble -config /opt/pebble.json'''
CERTBOT = (
    '--non-interactive --agree-tos --register-unsafely-without-email --no-verify-ssl '
    '--server https://n3:14000/dir'
)
HOOKS = "--pre-hook 'systemctl stop nginx' --post-hook 'systemctl start nginx'"


class Service:
    """An application on n1 and n2, and the records that its clients have been promised."""

    def __init__(self, c, name, app=None):
        self.c, self.name, self.app = c, name, app or APPLICATIONS[name]
        self.units = self.app.units or PROFILES[name]['arguments'].replace('VERSION', PHP)
        self.group = self.units.split()[0]
        self.command = f'holdfast service add {self.units} --address {FIP}/24 --yes'
        self.owner, self.records, self.written = None, [], 0
        c.apt_install(self.app.packages, HOSTS)
        if self.app.client_packages:
            c.apt_install(f'--no-install-recommends {self.app.client_packages}', ['n3'])

    def configure(self):
        # Kea does not start without the floating IP that its configuration names.
        restart = f'systemctl restart {self.units}' + ' || true' * (self.name == 'kea')
        for node in HOSTS if self.app.settings else ():
            self.c.run(node, f'{self.app.settings}\n{restart}')
        self.c.run('n1', self.app.contents)

    def expect_data_refusal(self, options=''):
        output = self.c.run('n1', f'{self.command} {options}', status=1)
        print(output)
        assert tuple(sorted(re.findall(r'(?m)^  (/.*)', output))) == self.app.data, output
        return output

    def apply_remedies(self, options):
        """Runs the commands that make writes durable. Returns the option that the rest needs."""
        dry_run = f'{self.command} {options} --dry-run || true'
        refusal = self.c.run('n1', dry_run)
        for nodes, lines in re.findall(r'(?m)^\S+ on (n\d(?: and n\d)?):\n((?:  .*\n)+)', refusal):
            for node in nodes.split(' and '):
                self.c.run(node, '\n'.join(re.findall(r'(?m)^    (.*)', lines)))
        is_lossy = 'could lose data' in self.c.run('n1', dry_run)
        assert is_lossy == ('--disk' in options and 'unsynced' in PROFILES.get(self.name, {}))
        return ' --accept-data-loss' * is_lossy

    def add(self, options=''):
        options += self.apply_remedies(options)
        output = self.c.run('n1', f'{self.command} {options}')
        print(output)
        assert ('The health check of' in output) == self.app.has_check, output
        self.owner = re.search(r'runs on (\S+), in group', output)[1]

    def remove_data_from_profiles(self):
        script = r"sed -i -E '/^\s*data(_command)? = /d' /usr/share/holdfast/profiles/*.conf"
        for node in HOSTS:
            self.c.run(node, script)

    def list_reported(self):
        """Returns the commands with which the status offers to move data, by directory."""
        reasons = '\n'.join(self.c.status(self.owner)['verdict']['reasons'])
        found = re.findall(r'(holdfast service add \S+ --data (\S+) --from \S+);', reasons)
        return {directory: command for command, directory in found}

    def follow(self, commands, options=''):
        """Runs commands that move directories. `options` are for a group without storage."""
        for command in commands:
            plan = self.c.run(self.owner, f'{command} {options} --dry-run || true')
            options += ' --accept-data-loss' * ('could lose data' in plan)
            print(self.c.run(self.owner, f'{command} --yes {options}'))
            options = ''
        self.settle()

    def standby(self):
        return HOSTS[self.owner == 'n1']

    def write(self):
        if self.app.write:
            self.written += 1
            self.c.wait_for('n3', f'N={self.written}\n{self.app.write}')
            self.records.append(self.written)

    def read(self):
        node = self.owner if self.app.read_on_owner else 'n3'
        for number in self.records if self.app.write else [0]:
            self.c.wait_for(node, f'N={number}\n{self.app.read}')

    def change(self):
        """Changes the configuration on the owner, and gives the standby the promised time."""
        self.c.run(self.owner, CHANGES[self.name].edit)
        changed_at = time.monotonic()
        self.c.run(self.owner, f'holdfast service restart {self.group}')
        self.see_change()
        time.sleep(max(0, changed_at + FOLLOWED_S - time.monotonic()))

    def see_change(self):
        change = CHANGES[self.name]
        self.c.wait_for(self.owner if change.on_owner else 'n3', change.seen)

    def move(self):
        self.c.run(self.owner, f'holdfast group move {self.group} {self.standby()}')
        self.owner = self.standby()
        self.read()

    def settle(self):
        """Waits until the cluster is healthy and the service has all its records."""
        self.c.wait_healthy()
        self.owner = self.c.wait_group('n1', self.group)['current']
        self.read()

    def check_standby(self):
        """Runs the check that a standby repeats only every 30 s. Each machine has some files of its
        own, such as a generated certificate, so differences are expected."""
        command = f'holdfast service check {self.group} --json 2>/dev/null || true'
        findings = json.loads(self.c.run(self.owner, command))['findings']
        print(findings)
        assert not [finding for finding in findings if finding['kind'] == 'obstacle']

    def poll(self, what, condition):
        """Like wait(), but leaves the processors to the other tests."""
        self.c.wait(what, lambda: condition() or time.sleep(0.4))

    def count_alarms(self):
        names = 'monitor-caution', 'monitor-error', 'resource-lost'
        return sum(event['name'] in names for event in self.c.events(self.owner))

    def signal(self, name):
        """Sends a signal to the server, and returns the seconds until Holdfast reports it."""
        config = self.c.path(self.owner, CONFIG).read_text()
        unit = re.search(f'name = "{self.group}-service";[^}}]*? unit = "(.*?)"', config)[1]
        before, began = self.count_alarms(), time.monotonic()
        command = self.app.signal or f'systemctl kill --signal $S {unit}'
        self.c.run(self.owner, f'S={name}\n{command}')
        self.poll(f'a report of SIG{name}', lambda: self.count_alarms() > before)
        return time.monotonic() - began

    def wait_for_check(self):
        """Returns right after a passed check, which is the worst time for a server to freeze."""

        def count():
            return self.c.monitor(self.owner, f'{self.group}-check')['statistics']['checks']

        self.c.wait_monitor(self.owner, f'{self.group}-check', 'Normal')
        before = count()
        self.poll('the next check', lambda: count() > before)

    def count_log_lines(self):
        """Counts the lines in the journal and in the text files below /var/log."""
        script = 'journalctl --sync; { journalctl -q; grep -rIh "" /var/log; } | wc -l'
        return int(self.c.run(self.owner, script))

    def freeze(self):
        self.wait_for_check()
        lines = self.count_log_lines()
        self.wait_for_check()
        lines = self.count_log_lines() - lines
        seconds = self.signal('STOP')
        report(f'{self.name}: {lines} log lines for a check; freeze reported in {seconds:.0f} s')
        assert seconds < FREEZE_REPORTED_S


class FencedPair(StockMachines):
    """n1 and n2 have a shared disk and fence each other. n3 is only a client."""

    def __init__(self):
        super().__init__(3, holdfast=None)
        self.add_disk(DISK, size='1G')

    def create(self):
        self.apt_install('./holdfast_*.deb', HOSTS)
        for node in HOSTS:
            self.run(node, 'umask 77; echo secret >/etc/holdfast/bmc.secret')
        agent = '/usr/sbin/fence_holdfast_ipmi'
        devices = ', '.join(f'{{ name = "{n}"; {self.ipmi(n, agent=agent)} }}' for n in HOSTS)
        return self.create_cluster(FENCED_PAIR % devices.replace(self.dir, '/etc/holdfast'), HOSTS)

    def wait_healthy(self):
        for node in HOSTS:
            self.wait_for(node, 'holdfast status')


@pytest.fixture
def pair(use_cluster):
    return use_cluster(FencedPair()).up().create()


@pytest.fixture
def trio(use_cluster):
    config = CLUSTER.replace(' stall_timeout = "1s";', '')
    return use_cluster(StockMachines(3, 'holdfast_*.deb')).up().create_cluster(config)


def test_enough_applications_have_a_check():
    """Only a server without a TCP port may lack one."""
    assert len(APPLICATIONS) >= 33
    assert {n for n, app in APPLICATIONS.items() if not app.has_check} == {'freeradius', 'kea'}


@pytest.mark.parametrize('name', APPLICATIONS)
def test_application(pair, name):
    c, s, options = pair, Service(pair, name), ''
    s.configure()
    c.run('n1', f'mkfs.ext4 -q {DISK}')
    if s.app.data:
        options = follow_disk_advice(s.expect_data_refusal())
    s.add(options)
    s.write()
    if s.app.later:
        c.wait('a report', lambda: set(s.list_reported()) >= set(s.app.later), WRITE_REPORTED_S)
        s.follow(s.list_reported().values(), '' if s.app.data else f'--disk {DISK}')
    s.move()
    c.wait_healthy()
    assert not s.count_alarms()

    s.change()
    s.write()
    if s.app.data or s.app.later:
        c.cut_power(s.owner, f'/var/lib/holdfast-data/{s.group}-disk')
    else:
        c.die(s.owner)
    if 'unsynced' in PROFILES.get(name, {}):
        s.records.pop()
    failed, s.owner = s.owner, s.standby()
    c.wait_group(s.owner, s.group, current=[s.owner])
    s.see_change()
    s.read()
    s.write()
    c.boot(failed)
    s.settle()

    for node in s.standby(), s.owner:
        c.apt_install(f'--reinstall {s.app.server_packages or s.app.packages}', [node])
        s.settle()
    s.move()
    s.check_standby()

    s.signal('KILL')
    s.settle()
    if s.app.has_check:
        s.freeze()
    assert {event['text'] for event in c.events('n1', 'data-unprotected')} == set(s.app.later)


@pytest.mark.parametrize('name', [name for name, app in APPLICATIONS.items() if app.write])
def test_data_are_found_without_the_profile(pair, name):
    """Field cases data-1 and data-2. The administrator does only what the command and the status
    ask for, and the client must then find its record on the other node."""
    c, s, options = pair, Service(pair, name), ''
    s.configure()
    s.remove_data_from_profiles()
    c.run('n1', f'mkfs.ext4 -q {DISK}')
    plan = c.run('n1', f'{s.command} --dry-run || true')
    if 'Choose one of these' in plan:
        options = follow_disk_advice(plan)
    s.add(options)
    s.write()
    time.sleep(WRITE_JUDGED_S)
    mentioned = {event['text'] for event in c.events(s.owner, 'cache-assumed')}
    mentioned.update(re.findall(r'It has files in (\S+),', plan))
    reported = s.list_reported()
    report(f'{name}: reported {sorted(reported)}, mentioned {sorted(mentioned)}')
    # Only the administrator can know whether the application needs what it keeps in a cache.
    needed = [path for path in mentioned if path in s.app.data and path.startswith('/var/cache/')]
    advice = [f'holdfast service add {s.group} --data {path} --from {s.owner}' for path in needed]
    s.follow([*reported.values(), *advice], '' if options else f'--disk {DISK}')
    s.move()


@pytest.mark.timeout(0)
def test_idle_services_raise_no_warning(pair):
    """Only the directories that the command finds are accepted. IDLE_MINUTES sets the duration."""
    names = 'apache2', 'bind9', 'dovecot', 'mariadb', 'openldap', 'postfix', 'redis', 'samba'
    for number, name in enumerate(names, 101):
        s = Service(pair, name)
        s.configure()
        s.command = s.command.replace(FIP, f'10.0.0.{number}')
        s.add(f'--local-data={",".join(s.app.data)}' if s.app.data else '')
    for node in HOSTS:
        pair.run(node, 'logrotate --force /etc/logrotate.conf')
    time.sleep(max(60 * float(os.environ.get('IDLE_MINUTES') or 0), WRITE_JUDGED_S))
    pair.wait_healthy()
    assert not pair.events('n1', 'data-unprotected')
    mentioned = {event['text'] for event in pair.events('n1', 'cache-assumed')}
    # BIND 9.20 can leave a temporary file when it stops, and Holdfast then mentions the directory.
    undeclared = pair.run('n1', "find /var/cache/bind -type f ! -name 'managed-keys.bind*'").split()
    if undeclared and all(path.startswith('/var/cache/bind/tmp-') for path in undeclared):
        mentioned.discard('/var/cache/bind')
    assert not mentioned, pair.run('n1', 'cat /var/lib/holdfast/observed-writes.json')


@pytest.mark.parametrize('name', ['nginx', 'unbound', 'postfix', 'mosquitto', 'memcached'])
def test_isolation(trio, name):
    s = Service(trio, name, MEMCACHED if name == 'memcached' else None)
    s.configure()
    if s.app.data:
        s.expect_data_refusal('--isolate')
    s.add('--isolate' + ' --local-data' * bool(s.app.data))
    s.move()
    s.write()
    s.settle()
    assert not s.count_alarms()
    if s.app.has_check:
        s.freeze()


def test_login_belongs_to_the_service(trio):
    s = Service(trio, 'pure-ftpd')
    s.configure()
    s.add('--isolate --local-data')
    client = trio.terminal('n3', f'python3 -c "{FTP_LOGIN}"')
    client.expect('logged in')
    trio.run(s.owner, 'grep pure-ftpd.service /proc/$(pgrep -u a pure-ftpd)/cgroup')
    s.write()
    trio.wait('a report', lambda: '/home/a' in s.list_reported(), WRITE_REPORTED_S)
    former, s.records = s.owner, []
    trio.run(former, f'holdfast service add {s.group} --local-data=/home/a')
    s.move()
    trio.run(former, '! pgrep -u a')
    s.write()
    assert not trio.events('n3', 'leak-found')
    trio.die(s.owner)
    trio.wait_group(former, s.group, current=[former])


def test_ssh_stays_available_to_administrators(trio):
    """The second instance is the one of docs/service.md."""
    trio.apt_install('openssh-server')
    output = trio.run('n1', f'holdfast service add sshd --address {FIP}/24 --yes', status=1)
    assert 'must keep running on every node' in output, output

    guide = Path(TOP, 'docs/service.md').read_text(encoding='utf-8')
    unit = re.search(r'(?s)## Logins and SSH.*?```ini\n(.*?)```', guide)[1]
    key = trio.run('n3', 'ssh-keygen -qN "" -t ed25519 -f .ssh/id_ed25519; cat .ssh/*.pub')
    for node in HOSTS:
        trio.write(node, '/etc/systemd/system/sftp.service', unit)
        trio.write(node, '/root/.ssh/authorized_keys', key)
    trio.run('n1', f'holdfast service add sftp --address {FIP}/24 --yes')
    trio.run('n1', 'holdfast group move sftp n1 || holdfast status')
    administrator = trio.terminal('n3', f'{SSH} n1 "echo ready; read; hostname"')
    administrator.expect('ready')
    trio.run('n3', f'{SSH} -p 2222 {FIP} cat /proc/self/cgroup | grep sftp.service')
    trio.run('n1', 'holdfast group move sftp n2')
    trio.run('n3', f'{SSH} -p 2222 {FIP} hostname | grep n2; {SSH} n1 true')
    administrator.child.sendline()
    assert administrator.finish() == 0 and 'n1' in administrator.output


def test_certbot_renews_with_hooks(trio):
    """n3 runs Let's Encrypt's test server, which validates through the floating IP."""
    s = Service(trio, 'nginx')
    trio.apt_install('--no-install-recommends certbot', HOSTS)
    trio.apt_install('pebble', ['n3'])
    trio.run('n3', PEBBLE)
    s.add()
    trio.wait_for(s.owner, 'curl --insecure https://n3:14000/dir')
    trio.run(s.owner, f'certbot certonly {CERTBOT} --standalone -d www.a.test {HOOKS}')
    trio.run(s.owner, f'certbot renew {CERTBOT} --force-renewal --no-random-sleep-on-renew')
    trio.run(s.owner, 'test -e /etc/letsencrypt/archive/www.a.test/cert2.pem')
    owner = s.owner
    s.settle()
    assert s.owner == owner and not s.count_alarms()
    assert len(trio.events(owner, 'unit-stop-requested')) == 2


def test_check_gets_no_ban(trio):
    s = Service(trio, 'mumble')
    s.add('--local-data')
    for _ in range(MUMBLE_CHECKS):
        s.wait_for_check()
    trio.run(s.owner, 'grep "New connection" /var/log/mumble-server/*.log')
    trio.run(s.owner, '! grep "Global ban" /var/log/mumble-server/*.log')
    assert not s.count_alarms()


def test_nginx_serves_the_same_after_a_power_cut(trio):
    """A key that only root can read, and the floating IP in `listen`, must not keep the confined
    test of the configuration from passing. The certificate is renewed as Certbot does it."""
    c, s = trio, Service(trio, 'nginx')
    s.add('--isolate')
    c.run(
        s.owner,
        f'''mkdir -p /etc/letsencrypt/{{archive,live}}/a /srv/a/public; cd /etc/letsencrypt
        chmod 700 archive live; echo secure >/srv/a/public/index.html
        echo 'server {{ listen {FIP}:443 ssl; root /srv/a/public;
            ssl_certificate /etc/letsencrypt/live/a/cert.pem;
            ssl_certificate_key /etc/letsencrypt/live/a/key.pem; }}' >/root/site''',
    )
    for number in 1, 2:
        c.run(
            s.owner,
            f'''cd /etc/letsencrypt/live/a; to=../../archive/a
            openssl req -x509 -newkey ed25519 -nodes -subj /CN=issue{number} \\
                -keyout $to/key{number}.pem -out $to/cert{number}.pem
            ln -sf $to/key{number}.pem key.pem; ln -sf $to/cert{number}.pem cert.pem
            cp -n /root/site /etc/nginx/sites-enabled/a || true; systemctl reload nginx''',
        )
        c.wait_for(s.standby(), f'readlink -e /etc/letsencrypt/live/a/cert.pem | grep t{number}')
    c.run(s.owner, 'echo wrong >/etc/nginx/conf.d/a.conf')
    c.wait_for('n3', '(holdfast status || true) | grep "fails its test"')
    c.run(s.owner, 'rm /etc/nginx/conf.d/a.conf')
    s.change()
    c.die(s.owner)
    s.see_change()
    output = c.wait_for('n3', f'curl --insecure --verbose https://{FIP}/')
    assert 'issue2' in output and 'secure\n' in output, output


def test_rsyslog_starts_after_a_reboot_of_the_standby(pair):
    """Field case data-4."""
    listen = 'module(load="imtcp") input(type="imtcp" port="514")'
    settings = f"echo '{listen}' >/etc/rsyslog.d/a.conf"
    read = f'logger --tcp --server {FIP} --port 514 record'
    s = Service(pair, 'rsyslog', Application('rsyslog', read, settings=settings, units='rsyslog'))
    s.configure()
    pair.run('n1', f'{s.command} --local-data --check none')
    s.settle()
    pair.die(s.standby())
    pair.boot(s.standby())
    s.settle()
    s.check_standby()
    s.move()
    pair.run(s.standby(), 'logger record; systemctl is-active rsyslog syslog.socket', status=3)
    pair.wait_for(s.owner, 'logger local-record; grep local-record /var/log/syslog')


def test_server_without_clients_is_refused(trio):
    s = Service(trio, 'redis')
    output = trio.run('n1', f'{s.command} --isolate --local-data', status=1)
    assert re.search("(?s)only on 127.0.0.1:6379.*Redis needs 'bind", output), output

    # Without a password, Redis stays in protected mode.
    for node in HOSTS:
        trio.run(node, 'echo "bind * -::*" >>/etc/redis/redis.conf; systemctl restart redis-server')
    output = trio.run('n1', f'{s.command} --isolate --local-data', status=1)
    assert re.search('(?s)refuses all clients.*Redis needs .* a password', output), output


def test_answers_from_another_address_are_refused(trio):
    """Field case app-7."""
    s = Service(trio, 'unbound')
    for node in HOSTS:
        trio.write(node, '/etc/unbound/unbound.conf.d/a.conf', 'server:\n interface: 0.0.0.0\n')
    output = trio.run('n1', f'{s.command} --isolate', status=1)
    assert 'comes from another address' in output and 'interface-automatic' in output, output


def test_packet_sockets_are_refused(trio):
    """Field case app-7."""
    output = trio.run('n1', f'{Service(trio, "kea").command} --isolate', status=1)
    assert re.search('packet socket. Enable the watchdog', output), output


def test_restart_policies_are_refused(pair):
    """Field case app-10."""

    def refuses(reason):
        output = pair.run('n1', f'{s.command} --local-data --dry-run', status=1)
        assert f'n2: shop.service cannot be managed, because {reason}' in output, output
        assert 'n1:' not in output, output

    s, override = Service(pair, 'compose'), '/opt/shop/docker-compose.override.yml'
    s.configure()
    pair.run('n2', 'systemctl stop shop')
    pair.write('n2', override, 'services:\n  worker:\n    restart: always\n')
    pair.run('n2', f'cd /opt/shop; {COMPOSE} up --no-start')
    pair.write('n2', override, 'services:\n  worker:\n    restart: "no"\n')
    refuses('its container shop')
    pair.run('n2', f'cd /opt/shop; {COMPOSE} down')
    pair.run('n2', 'docker create --restart always registry.example.com/shop:1')
    pair.run('n1', f'{s.command} --local-data --dry-run')

    unit = '[Service]\nExecStart=docker run --restart=always --name a registry.example.com/shop:1\n'
    pair.write('n2', '/etc/systemd/system/shop.service', unit)
    pair.run('n2', 'systemctl disable shop; systemctl daemon-reload')
    refuses('its command has the restart policy always')


def test_restart_policy_of_a_new_project_is_refused_after_its_start(pair):
    """Holdfast does not run Compose to read the project (field case root-1)."""
    s = Service(pair, 'compose')
    s.configure()
    for node in HOSTS:
        pair.run(node, f'systemctl stop shop; cd /opt/shop; {COMPOSE} down')
        policy = 'services:\n  worker:\n    restart: always\n'
        pair.write(node, '/opt/shop/docker-compose.override.yml', policy)
    output = pair.run('n1', f'{s.command} --local-data', status=1)
    assert 'has the restart policy always' in ' '.join(output.split()), output
    assert 'shop' not in pair.run('n1', 'holdfast resource list')
    assert not any(pair.run(node, 'docker ps --quiet') for node in HOSTS)


def test_silent_engine_fails_no_running_container(pair):
    s, check = Service(pair, 'compose'), 'timeout 8 /usr/libexec/holdfast/holdfast-tool containers'
    s.configure()
    pids = pair.run('n1', 'for id in $(docker ps -q); do docker top $id -o pid | tail -n +2; done')
    pair.run('n1', 'systemctl kill --kill-who=main --signal STOP docker')
    pair.run('n1', f'{check} shop.service')
    pair.run('n1', f'kill -KILL {" ".join(pids.split())}')
    assert 'no container of the unit runs' in pair.run('n1', f'{check} shop.service', status=1)
    pair.run('n1', 'systemctl kill --kill-who=main --signal CONT docker')
