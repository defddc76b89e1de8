# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows the guides in docs/ as a reader would, and checks the results that they promise."""
import re
import shutil
import sys
import time

import pytest

from guide import Guide, read_blocks
from machines import CONFIG, StockMachines

pytestmark = [pytest.mark.root, pytest.mark.stock]
PAIR = next(read_blocks('tasks.md', 'Change the configuration')).text
TRIO = PAIR.replace(' arbiter = "10.0.0.254";', '').replace(
    '"10.0.0.2" ]; }', '"10.0.0.2" ]; },\n    { name = "n3"; links = [ "10.0.0.3" ]; }'
)
WITNESSED = TRIO.replace('"10.0.0.3" ];', '"10.0.0.3" ]; witness = true;')
CURL = 'curl --fail --silent --max-time 2'
PING = 'ping -c 1 -W 1'


@pytest.fixture
def pair(use_cluster):
    """The example cluster of tasks.md, with its group on n1."""
    c = use_cluster(StockMachines()).up().create_cluster(PAIR)
    place(c, 'web', 'n1')
    return c


def place(c, group, node):
    if c.wait_group(node, group)['current'] != node:
        c.run(node, f'holdfast group move {group} {node}')


def starts(c, node):
    """Returns how many group starts the node's event log has."""
    count = len(c.events(node, 'group-online'))
    assert count
    return count


def join(c, invitation, node, command, options='', answers=None):
    """Runs `invitation` on n1, and enters its join code into `command` on the new node.
    `answers` maps the questions of `invitation` to their answers."""
    inviter = c.terminal('n1', invitation)
    for question, answer in (answers or {}).items():
        inviter.expect(f'(?i){question}.*: ')
        inviter.child.sendline(answer)
    code = inviter.expect(re.escape(command.strip()) + r'\s.*?code: (\S+)\s')[1]
    joiner = c.terminal(node, f'{command.strip()} {options}')
    joiner.expect('(?i)code.*: ')
    joiner.child.sendline(code)
    for terminal in inviter, joiner:
        assert terminal.finish() == 0, terminal.output


def test_quick_start(use_cluster):
    c = use_cluster(StockMachines(3, holdfast=None)).up()
    with Guide(c, 'quick-start.md') as guide:
        terminals = [c.terminal('n1', guide.custom())]
        for node in 'n2', 'n3':
            code = terminals[0].expect(r'code: (\S+)\s')[1]
            terminals.append(c.terminal(node, guide.custom()))
            terminals[-1].expect('(?i)code.*: ')
            terminals[-1].child.sendline(code)
        for terminal in terminals:
            assert terminal.finish() == 0, terminal.output
        c.witness_keys = {'n3': None}
        guide.through('Protect nginx')
        place(c, 'nginx', 'n1')
        guide.through('Check the status')
        c.die('n1')
        assert 'n2' in guide.through('Test a failover')
        c.boot('n1')
        c.wait_healthy()
        assert c.group('n1', 'nginx')['current'] == 'n2'
    c.wait_group('n1', 'nginx', current=['n1'])


def test_quick_start_with_two_machines(use_cluster):
    c = use_cluster(StockMachines()).up()
    join(c, Guide(c, 'two-nodes.md').custom(), 'n2', 'holdfast join 10.0.0.1')
    place(c, 'main', 'n1')
    c.die('n1')
    c.wait_for('client', f'{PING} 10.0.0.100')


def test_configuration_and_floating_ips(pair):
    def tuned_nodes():
        return [node for node in pair.names if '"2s"' in pair.path(node, CONFIG).read_text()]

    guide = Guide(pair, 'tasks.md', 'Change the configuration', 'Preferred node and failback')
    with guide:
        guide.custom()
        guide.through('Tune the failover time')
        # A daemon writes the file after it has applied the configuration.
        pair.wait('all nodes to write the new file', lambda: tuned_nodes() == pair.names)
        guide.step()
        guide.substitute('VERSION', re.findall(r'version (\d+)', guide.output)[1])
    pair.wait('all nodes to write the previous file', lambda: not tuned_nodes())
    with Guide(pair, 'floating-ips.md', end='HAProxy or nginx with a VIP') as guide:
        guide.step()
        pair.wait_for('client', f'{PING} 10.0.0.101; {PING} fd00::100')
        assert 'n1' in guide.through('Find the node that has a VIP')
        pair.wait_for('client', f'{PING} 10.0.0.102')
    pair.wait_for('client', f'{PING} 10.0.0.100')
    pair.run('client', f'{PING} 10.0.0.102', status=1)


def test_placement(pair):
    guide = Guide(pair, 'tasks.md', 'Preferred node and failback', 'Health checks and scripts')
    with guide:
        guide.through('Delay a failback')
        # The next block edits the file, which the daemon may write after `set` has returned.
        pair.wait('the new file', lambda: 'failback_delay' in pair.path('n1', CONFIG).read_text())
        guide.through('Start order and colocation')
        pair.wait_healthy()
    pair.wait_healthy()
    pair.die('n1')
    for group in 'web', 'admin', 'mail':
        pair.wait_group('n2', group, current=['n2'])
    booted = time.monotonic()
    pair.boot('n1')
    for group, node in ('web', 'n1'), ('admin', 'n1'), ('mail', 'n2'):
        pair.wait_group('n2', group, current=[node])
    assert time.monotonic() - booted > 15, 'the failback has not waited for failback_delay'


def test_twelve_tasks(use_cluster):
    c = use_cluster(StockMachines(3)).up().create_cluster(WITNESSED.partition('groups = ')[0])
    c.apt_install('nginx memcached', ['n1', 'n2'])

    def owner(group='nginx'):
        return c.wait_group('n1', group)['current']

    def instance():
        return owner(), c.run(owner(), 'systemctl show -P InvocationID nginx')

    with Guide(c, 'tasks.md', end='Change the configuration') as guide:
        guide.through('List the services')
        before = instance()
        guide.through('Restart a service')
        assert instance() != before
        guide.through('Change the address of a service')
        c.wait_for('client', f'{CURL} http://10.0.0.110/')
        before = instance()
        guide.through('Tolerate a short pause of a node')
        assert instance() == before
        keys = ' '.join(c.run('n1', 'holdfast set nginx').split())
        assert all(text in keys for text in ('debian.html', 'interval 10s', 'failover_delay 2s'))
        for _ in range(3):
            c.run(before[0], 'systemctl kill -s KILL nginx')
            c.wait('a restart', lambda: instance()[1].strip() not in ('', before[1].strip()))
            assert owner() == before[0]
            before = instance()
        guide.through('Prefer a node')
        assert owner() == 'n2'
        guide.through('Ban a service from a node')
        assert owner() == 'n1'
        guide.through('Keep two services apart or together (anti-affinity)')
        assert owner('memcached') != owner()
        c.wait_healthy()
        c.add_watchdogs()
        before, node = instance(), owner('memcached')
        process = c.run(node, 'systemctl show -P MainPID memcached')
        guide.through('Enable the watchdog on all nodes')
        assert instance() == before and c.status('n1')['watchdog']
        assert guide.through('Report the downtime').count(' crash ') == 3
        guide.through('Take a service out of the cluster')
        assert c.run(node, 'systemctl show -P MainPID memcached') == process
        assert 'memcached' not in c.run('n1', 'holdfast service list')
        c.wait_healthy()
        guide.through('Move a group (manual failover or switchover)')
        assert owner() == 'n2'
        while guide.blocks:
            c.wait_healthy()
            guide.step()
    job = 'env -i PATH=/usr/bin:/bin sh -c "$(cut -d " " -f 7- /etc/cron.d/report)"'
    for active, passive in ('n1', 'n2'), ('n2', 'n1'):
        place(c, 'nginx', active)
        assert not c.run(active, job) + c.run(passive, job, status=1)


def test_health_checks(pair):
    with Guide(pair, 'tasks.md', 'Health checks and scripts'):
        pass
    pair.wait_monitor('n1', 'web-check', 'Normal')
    pair.run('n1', 'touch /run/web-disabled')
    pair.wait_for('n2', 'journalctl -t web-changed | grep "web is now online on n2"')


def test_load_balancer(pair):
    pair.ip('c', 'addr add 10.0.0.21/24 dev eth0', 'addr add 10.0.0.22/24 dev eth0')
    backend = [sys.executable, '-m', 'http.server', '-d', f'{pair.dir}/image', '8080']
    pair.spawn('c', backend, 'backend.log')
    with Guide(pair, 'floating-ips.md', 'HAProxy or nginx with a VIP') as guide:
        guide.through('Configure the cluster')
        pair.wait_healthy()
        guide.through('Reload the proxy')
        place(pair, 'web', 'n1')
        pair.run('n1', 'systemctl freeze haproxy')
        pair.wait_group('n2', 'web', current=['n2'])
        pair.wait_for('client', f'{CURL} http://10.0.0.100/')
        pair.run('n1', 'systemctl thaw haproxy')
    pair.wait_healthy()
    pair.die(pair.group('n1', 'web')['current'])
    pair.wait_for('client', f'{CURL} --head http://10.0.0.100/ | grep nginx')


IMPORT_IMAGE = '''
apt install busybox-static
install -D /bin/busybox image/busybox
echo shop >image/index.html
echo 'trap exit TERM; /busybox httpd -f -p 8080 & wait' >image/serve
tar -C image -c . | podman import -c 'CMD ["/busybox","sh","/serve"]' - registry.example.com/shop:1
# The nodes have no cgroup controllers, and may be unable to raise their resource limits.
printf '[containers]\\npids_limit=0\\ndefault_ulimits=["nofile=1024:1024","nproc=1024:1024"]\\n' \\
    >/etc/containers/containers.conf
'''


def enable_watchdogs(c, commands=None):
    c.add_watchdogs()
    commands = commands or next(b.text for b in read_blocks('service.md') if b.action == 'custom')
    c.run('n1', commands)
    c.wait_healthy()


def test_service_and_container(use_cluster):
    c = use_cluster(StockMachines(3)).up().create_cluster(WITNESSED)
    c.apt_install('resource-agents')
    with Guide(c, 'service.md', end='Containers with Podman') as guide:
        enable_watchdogs(c, guide.custom())
    request, identify = f'{CURL} http://10.0.0.101/', 'podman ps --quiet'
    with Guide(c, 'service.md', 'Containers with Podman') as guide:
        guide.through('Install Podman')
        for node in 'n1', 'n2':
            c.run(node, IMPORT_IMAGE)
        guide.through('Add the container')
        owner = c.wait_group('n1', 'shop')['current']

        # The monitor detects the dead port after a firewall reload (field case ui-18).
        container = c.run(owner, identify)
        c.run(owner, 'nft -f /etc/nftables.conf')
        c.wait_for('client', request)
        assert c.run(owner, identify) != container

        # Without the monitor, the failure is never repaired: the port accepts connections but does
        # not answer.
        owner = c.wait_group('n1', 'shop')['current']
        c.run(owner, 'holdfast monitor suspend shop-check; nft -f /etc/nftables.conf')
        c.run('client', f': </dev/tcp/10.0.0.101/80; {request}', status=28)
        guide.step()
        c.wait_for('client', request)
    c.wait_for('client', request)
    c.run(owner, 'holdfast group move shop')
    c.wait_for('client', request)
    assert not c.run(owner, identify)

    place(c, 'web', 'n1')
    c.die('n1')
    c.wait_for('client', f'{request}; {CURL} http://10.0.0.100:8080/')
    c.wait_for('n2', 'test -e /run/web-active; test -e /run/example.state')


def test_promotable_clones(use_cluster):
    c = use_cluster(StockMachines(3)).up().create_cluster(WITNESSED)
    enable_watchdogs(c)
    redis = 'timeout 5 redis-cli -h 10.0.0.101 -a $(sed -n "s/^masterauth //p" /etc/redis/*.conf)'
    with Guide(c, 'promotable-clones.md') as guide:
        guide.through('Configuration')
        c.wait_for('n1', f'{redis} set greeting hello | grep OK')
        c.wait_healthy()
    c.wait_for('n2', f'{redis} get greeting | grep hello')


def test_shared_disk(use_cluster):
    c = use_cluster(StockMachines())
    c.add_disk('/dev/mapper/quorum', '/dev/holdfast/quorum')
    c.add_disk('/dev/mapper/data')
    c.up().create_cluster(PAIR)
    enable_watchdogs(c)
    with Guide(c, 'shared-disk.md') as guide:
        identifier = re.search(r'id = "(\w+)"', guide.through('Prepare the disks'))[1]
        guide.substitute('0123456789abcdef', identifier)
        guide.substitute(' reservation = true;', '')  # A loop device has none.
        guide.substitute(' links = ', ' machine = "physical"; links = ')
        guide.through('Configure the cluster')
        c.wait_healthy()
        place(c, 'web', 'n1')
    c.run('n1', 'test ! -e /srv/data/test.txt')
    c.die('n2')
    c.wait_for('client', f'{CURL} http://10.0.0.100:8080/test.txt | grep hello')


def test_firewall(use_cluster):
    """Follows the firewall guide. The third machine acts as a server on the external network."""
    c = use_cluster(StockMachines(3)).up().create_cluster(PAIR, ['n1', 'n2'])
    c.ip('n3', 'addr add 192.0.2.1/24 dev eth1')
    c.ip('c', 'route add 192.0.2.0/24 via 10.0.0.100')
    c.spawn('n3', ['socat', 'TCP-LISTEN:7,fork', 'PIPE'], 'echo.log')
    with Guide(c, 'firewall.md') as guide:
        config = guide.custom()
        c.apt_install('conntrackd', ['n1', 'n2'])
        swapped = re.sub(r'(?<=10\.0\.0\.)[12]', lambda m: str(3 - int(m[0])), config)
        for node, text in ('n1', config), ('n2', swapped):
            c.write(node, '/etc/conntrackd/conntrackd.conf', text)
            # Disable the pickup of unknown connections. Otherwise the connection would survive even
            # without conntrackd.
            c.run(node, 'sysctl net.netfilter.nf_conntrack_tcp_loose=0')
        guide.through('Configure the cluster')
        place(c, 'gateway', 'n1')
        session = c.terminal('client', 'socat - TCP:192.0.2.1:7,retry=30 | sed -u s/^/echo:/')
        session.child.sendline('before')
        session.expect('echo:before')
        c.wait_for('n2', 'conntrackd -e | grep "ESTABLISHED.*dport=7 "')
    c.wait_group('n1', 'gateway', current=['n2'])
    session.child.sendline('after')
    session.expect('echo:after')


def test_fencing(pair):
    pair.bmc['n1'].start_redfish()
    before = starts(pair, 'n1')
    with Guide(pair, 'fencing.md', end='A UPS with NUT') as guide:
        guide.through('Store the BMC password')
        pair.run('n1', 'echo secret >/etc/holdfast/bmc.secret')
        for node in pair.names:
            pair.run(node, 'umask 77; echo secret >/etc/holdfast/hypervisor.secret')
        guide.substitute('ip=10.80.0.100', 'ip=10.80.0.100 --yes </dev/null')  # has no password
        guide.through('IPMI')
        pair.wait_healthy()
        guide.step()
        guide.substitute('sha256//PIN', re.search(r'ssl_pin=(\S+)', guide.output)[1])
    assert pair.offs('n2') and not pair.offs('n1') and starts(pair, 'n1') == before
    pair.wait_healthy()
    pair.crash('n1')
    pair.wait_group('n2', 'web', current=['n2'])
    assert pair.offs('n1')


FIREWALL = '''table inet filter {{ chain input {{
type filter hook input priority 0; policy drop
meta l4proto != udp ct state established accept
{}}}; }}
'''


def test_second_link_and_network_changes(pair):
    before = starts(pair, 'n1')
    guide = Guide(pair, 'maintenance.md', 'Add a second heartbeat link', 'Restart the network')
    with guide:
        guide.through('Add the link')
        pair.cut('n1', 1)
    assert starts(pair, 'n1') == before
    pair.reconnect('n1', 1)
    pair.wait_healthy()
    pair.cut('n1', 0)
    pair.wait_group('n1', 'web', current=['n2'])
    pair.reconnect('n1', 0)
    pair.ip('c', 'addr add 10.0.0.253/24 dev eth0')
    with Guide(pair, 'maintenance.md', 'Restart the network', 'Move to a new subnet') as guide:
        rules = FIREWALL.format(Guide(pair, 'install.md', end='Upgrade Holdfast').custom())
        for node in pair.names:
            pair.write(node, '/etc/nftables.conf', rules)
            pair.run(node, 'nft -f /etc/nftables.conf')
        pair.wait_healthy()
        guide.through('Restart the network')
        before = starts(pair, 'n2')
        while guide.blocks:
            pair.wait_healthy()
            guide.step()
    pair.wait_healthy()
    assert starts(pair, 'n2') == before


def test_new_subnet(pair):
    before = starts(pair, 'n1')
    pair.ip('c', 'addr add 10.2.0.254/24 dev eth0')
    with Guide(pair, 'maintenance.md', 'Move to a new subnet') as guide:
        guide.through('Move the heartbeats')
        assert starts(pair, 'n1') == before
    assert not pair.events('n1', 'group-stopping')
    pair.ip('c', 'addr del 10.0.0.254/24 dev eth0')
    pair.wait_healthy()
    pair.die('n1')
    pair.wait_group('n2', 'web', current=['n2'])
    pair.wait_for('client', f'{PING} 10.2.0.100')


def test_ups(pair):
    # NUT shuts n2 down first. If the cluster were not stopped beforehand, the group would move to
    # n1.
    place(pair, 'web', 'n2')
    pair.write('n1', '/etc/nut/ups.seq', 'ups.status: OL\nTIMER 1\n')
    with Guide(pair, 'fencing.md', 'A UPS with NUT', 'A UPS for each node') as guide:
        guide.substitute('usbhid-ups\nport = auto', 'dummy-ups\nport = ups.seq')
        while not guide.blocks[0].text.startswith('apt install nut-client'):
            guide.step()
        # The nodes have no SSH server.
        pair.write('n2', '/root/copy', pair.path('n1', '/etc/nut/upsmon.conf').read_text())
        guide.substitute('ssh n1 tail -n 2 /etc/nut/upsmon.conf', 'tail -n 2 copy')
    before = starts(pair, 'n1')
    pair.run('n1', 'systemctl disable nut-monitor nut.target; systemctl mask nut-server')
    pair.write('n1', '/etc/nut/ups.seq', 'ups.status: OB LB\nTIMER 1\n')
    for node in 'n2', 'n1':
        pair.wait_halted(node)
    for node in pair.names:
        pair.boot(node)
    pair.wait_healthy()
    pair.wait('exactly one more start', lambda: starts(pair, 'n1') == before + 1)


def test_maintenance(pair):
    def reboot(command):
        pair.terminal('n1', command).finish()
        pair.wait_halted('n1')
        pair.wait_group('n2', 'web', current=['n2'])
        pair.boot('n1')
        pair.wait_members('n1', pair.names)

    place(pair, 'web', 'n1')
    with Guide(pair, 'maintenance.md', end='Add a node') as guide:
        guide.step()
        reboot('systemctl reboot')
        pair.wait_for('n1', 'holdfast node list n1 | grep -i standby')
        command = guide.custom()
        pair.wait_healthy()
        place(pair, 'web', 'n1')
        reboot(command)
        pair.wait_healthy()
    pair.wait_healthy()


def test_nodes(use_cluster):
    c = use_cluster(StockMachines(3)).up().create_cluster(PAIR, ['n1', 'n2'])
    before = starts(c, 'n1')
    with Guide(c, 'maintenance.md', 'Add a node', 'Add a second heartbeat link') as guide:
        add, command = guide.custom(), guide.custom()
        join(c, add, 'n3', command)
        c.wait_healthy()
        c.die('n3')
        c.wait_members('n1', ['n1', 'n2'])
        shutil.rmtree(f'{c.dir}/n3')
        c.boot('n3')
        join(c, guide.custom(), 'n3', command)
        c.wait_healthy()
    c.wait_members('n1', ['n1', 'n2'])
    assert starts(c, 'n1') == before


def test_monitoring(pair):
    for node in pair.names:
        pair.write(node, '/usr/sbin/sendmail', '#!/bin/sh\n{ echo "$@"; cat; } | logger -t mail\n')
        pair.run(node, 'chmod 755 /usr/sbin/sendmail; useradd nagios')
    pair.run('n1', 'holdfast certificate renew --yes')
    with Guide(pair, 'monitoring.md'):
        pass
    pair.die('n2')
    pair.wait_for('n1', 'journalctl -t mail | grep -B9 "n2 is unreachable" | grep ops@')


def test_access_upgrade_and_uninstall(pair):
    before, key = starts(pair, 'n1'), pair.path('n1', '/etc/holdfast/key')
    old_key = key.read_text().split()[-1]
    for node in pair.names:
        pair.run(node, 'for user in alice bob; do useradd $user; done')
    pair.run(
        'n1',
        'cd /etc/holdfast; openssl req -x509 -newkey ed25519 -nodes -subj /CN=n1 '
        '-keyout rest.key -out rest.crt',
    )
    with Guide(pair, 'web-ui.md', 'Use the web UI') as guide:
        guide.through('Give a user read-only or operator access')
        pair.run('n1', 'runuser -u alice holdfast status; runuser -u bob holdfast timeouts reset')
        pair.run('n1', 'runuser -u alice holdfast group stop web', status=77)
        pair.run('n2', 'systemctl start holdfast-rest')
        assert '"services"' in guide.through('Give a script an API token')
        guide.step()
        shutil.copy(key, pair.path('n2', '/etc/holdfast/key'))
    assert old_key not in key.read_text()
    pair.wait_for('n1', f'{CURL} --cacert /etc/holdfast/rest.crt https://n1:29009/healthz')
    pair.wait_healthy()
    with Guide(pair, 'install.md', 'Upgrade Holdfast', 'Uninstall') as guide:
        guide.through('Upgrade Holdfast')
        assert starts(pair, 'n1') == before
    pair.wait_group('n1', 'web', current=['n2'])
    pair.wait_healthy()
    unit = '[Service]\nExecStart=systemd-socket-activate -l 3306 -a /bin/true\n'
    for node in pair.names:
        pair.write(node, '/etc/systemd/system/mariadb.service', unit)
    add = 'holdfast service add mariadb --address 10.0.0.101/24 --clone --check none --yes'
    pair.run('n1', add)
    place(pair, 'mariadb', 'n1')
    with Guide(pair, 'install.md', 'Uninstall') as guide:
        guide.substitute('10.0.0.100', '10.0.0.101')
    pair.run('client', f'{PING} 10.0.0.101')
    pair.run('client', f'{PING} 10.0.0.100', status=1)
    pair.run('n2', 'ip address add 10.0.0.100/24 dev eth0')
    pair.wait_for('client', f'{PING} 10.0.0.100')


def test_troubleshooting(pair):
    with Guide(pair, 'troubleshooting.md', end='Collect logs for a bug report') as guide:
        guide.through('A node is unreachable or does not join')
        pair.cut('c')
        pair.die('n2')
        pair.wait_for('n1', 'holdfast status', status=2)
    pair.wait_group('n1', 'web', current=['n1'])


def test_backup_report_and_web_ui(pair):
    with Guide(pair, 'web-ui.md', end='Use the web UI'):
        pass
    with Guide(pair, 'troubleshooting.md', 'Collect logs for a bug report'):
        pass
    pair.wait_for('client', f'{CURL} --insecure https://10.0.0.1:29009/ | grep -i holdfast')
    assert 'n2/' in pair.run('n1', 'tar -tf holdfast-report.tar.gz')
    with Guide(pair, 'backup.md') as guide:
        guide.through('Create a backup')
        archive = '/root/holdfast-backup.tar.gz'
        saved = shutil.copy(pair.path('n1', archive), pair.dir)
        for node in pair.names:
            pair.die(node)
            shutil.rmtree(f'{pair.dir}/{node}')
            pair.boot(node)
            shutil.copy(saved, pair.path(node, archive))
    pair.wait_healthy()
    pair.wait_for('client', f'{PING} 10.0.0.100')


def test_postgresql(use_cluster):
    config = TRIO.partition('groups')[0].replace('"n3";', '"n3"; witness = true;')
    c = use_cluster(StockMachines(3)).up().create_cluster(config)
    query = 'cd /; runuser -u postgres -- psql -At -c'
    with Guide(c, 'postgresql.md') as guide:
        guide.substitute('apt upgrade', 'apt upgrade --simulate')
        guide.step()
        c.run('n1', f'{query} "CREATE TABLE answer AS SELECT 42"')
        while guide.blocks:
            guide.step()
            c.wait_healthy()
    assert c.run('n2', f'{query} "TABLE answer"').strip() == '42'
