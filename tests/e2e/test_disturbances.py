# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that disturbances which a single server survives cause no restart and no move
(docs/design/parking.md, G97 and G98). The nodes boot systemd.
"""
import json

import pytest

from machines import CONFIG
from test_guides import enable_watchdogs
from test_service import ADD, CHECK, CLUSTER, SERVER, Services

pytestmark = [pytest.mark.root, pytest.mark.netns]

ADDRESS = '10.0.0.100:8080'
RECOVERIES = {'resource-lost', 'monitor-error', 'group-stopping', 'group-restarting'}
PACKAGE = f"""mkdir -p app/DEBIAN app/lib/systemd/system
printf '[Service]\\nExecStart={SERVER} 8080\\n' >app/lib/systemd/system/app.service
printf 'Package: app\\nVersion: 1\\nArchitecture: all\\nMaintainer: a\\nDescription: a\\n' \\
    >app/DEBIAN/control
printf '#!/bin/sh\\nsystemctl stop app\\n' >app/DEBIAN/prerm
printf '#!/bin/sh\\nwhile [ -e /run/busy ]; do sleep 0.1; done; ! systemctl is-active app\\n' \\
    >app/DEBIAN/postinst
chmod 755 app/DEBIAN app/DEBIAN/p*; dpkg-deb --build app; dpkg --install app.deb
"""
LOCK = 'f = open("/var/lib/dpkg/lock-frontend", "w"); fcntl.lockf(f, fcntl.LOCK_EX)'
WHILE_BUSY = 'while [ -e /run/busy ]; do sleep 0.1; done'


class Disturbed(Services):
    since = 0

    def add_service(self, options=CHECK):
        """Adds the service, which starts on n1, and returns the result of the command."""
        result = json.loads(self.run('n1', f'{ADD} {options} --isolate --json 2>/dev/null'))
        self.expect_answer(ADDRESS, 'n1')
        self.since = self.events('n1')[-1]['number']
        return result

    def history(self):
        """Returns the names of the events about the service since it was added."""
        events = [e for e in self.events('n1') if e['number'] > self.since]
        return [e['name'] for e in events if e.get('group') == 'app' or e.get('monitor')]

    def expect_event(self, name, count=1):
        self.wait(f'event {name}', lambda: self.history().count(name) >= count)

    def begin_installation(self, postinst):
        """Installs a package on n1 that does not contain the unit. Returns the terminal of dpkg as
        soon as the script `postinst` runs. /run/busy exists until the caller removes it."""
        control = 'Package: extra\nVersion: 1\nArchitecture: all\nMaintainer: a\nDescription: a\n'
        self.write('n1', '/root/extra/DEBIAN/control', control)
        self.write('n1', '/root/extra/DEBIAN/postinst', f'#!/bin/sh -e\necho began\n{postinst}\n')
        self.run('n1', 'chmod -R 755 extra; dpkg-deb --build extra; touch /run/busy')
        dpkg = self.terminal('n1', 'dpkg --install extra.deb')
        dpkg.expect('began')
        return dpkg

    def end_installation(self, dpkg):
        self.run('n1', 'rm /run/busy')
        assert dpkg.finish() == 0, dpkg.output
        self.expect_answer(ADDRESS, 'n1')
        self.wait_healthy()

    def expect_down_for_upgrade(self):
        for node in self.names:
            self.wait_for(node, '{ holdfast status || true; } | grep "down.*package upgrade"')
            assert self.group(node, 'app')['service'] == 'down'

    def change_config(self, script):
        self.run('n1', f"sed '{script}' /etc/holdfast/holdfast.conf >new.conf")
        self.run('n1', 'holdfast config apply new.conf --yes')


@pytest.fixture
def c(use_cluster):
    config = CLUSTER.replace(' stall_timeout = "1s";', '')
    return use_cluster(Disturbed(3)).up().create_cluster(config)


@pytest.mark.slow
def test_service_outlasts_network_outages(c):
    c.install_unit(f'ExecStartPre=sleep 3\nExecStart={SERVER} 8080')
    assert c.add_service()['tolerated_pause_us'] > 1000000
    c.change_config('s/failover_delay = ".s"/failover_delay = "50s"/')
    pid = c.main_pid('n1')
    client = c.terminal(
        'client',
        'exec 3<>/dev/tcp/10.0.0.100/8080; echo connected; read\n'
        'printf "GET /hostname\\r\\n\\r\\n" >&3; grep -x n1 <&3',
    )
    client.expect('connected')
    unblock = lambda node: c.block(node, False)
    outages = (c.names, c.block, unblock), (c.names, c.cut, c.reconnect), (['n1'], c.block, unblock)
    for count, (nodes, begin, end) in enumerate(outages, 1):
        for node in nodes:
            begin(node)
        c.wait('the group to be parked', lambda: c.group('n1', 'app')['parked'])
        c.run('n1', 'curl --silent --max-time 1 http://127.0.0.1:8080/', status=28)
        for node in nodes:
            end(node)
        c.expect_event('group-unparked', count)
        c.expect_answer(ADDRESS, 'n1')
        c.wait_healthy()
    client.child.sendline()
    assert client.finish() == 0, 'the open connection was lost'
    assert c.main_pid('n1') == pid and not RECOVERIES & set(c.history())


@pytest.mark.slow
def test_replaced_instance_is_stopped_by_signal(c):
    """Like that of bind9, the stop command needs loopback, which is blocked."""
    stop = 'ExecStop=curl --silent http://127.0.0.1:8080/\nTimeoutStopSec=1h'
    c.install_unit(f'ExecStart={SERVER} 8080\n{stop}')
    c.add_service()
    c.block('n1')
    c.expect_answer(ADDRESS, 'n2')
    assert c.main_pid('n1')
    c.block('n1', False)
    c.wait_healthy()
    assert not c.main_pid('n1') and 'group-unparked' not in c.history()
    c.expect_event('stop-forced')
    c.run('n1', 'holdfast group move app n1')


@pytest.mark.slow
def test_hung_service_is_killed_but_a_busy_one_is_not(c):
    c.install_unit('ExecStart=python3 /opt/server.py\nTimeoutSec=1h')
    for node in 'n1', 'n2':
        c.write(
            node,
            '/opt/server.py',
            'import http.server as h, os, signal, time\n'
            'def stall(*_):\n'
            '    while os.path.exists("/run/busy"): pass\n'
            '    time.sleep(9999)\n'
            'signal.signal(signal.SIGTERM, signal.SIG_IGN)\n'
            'signal.signal(signal.SIGUSR1, stall)\n'
            'os.chdir("/etc")\n'
            'h.HTTPServer(("", 8080), h.SimpleHTTPRequestHandler).serve_forever()\n',
        )
    c.add_service()
    pid = c.main_pid('n1')
    # The service hangs while it is parked, which must not give it another hour to start.
    for node in 'n2', 'n3':
        c.block(node)
    c.expect_event('group-parked')
    c.run('n1', f'touch /run/busy; kill -USR1 {pid}')
    for node in 'n2', 'n3':
        c.block(node, False)
    c.expect_event('resource-stopping')
    c.run('n1', f'sleep 12; kill -0 {pid}; rm /run/busy')
    c.expect_event('stop-forced')
    c.expect_answer(ADDRESS, 'n1')


@pytest.mark.slow
def test_start_ends_with_the_first_passed_check(c):
    c.install_unit(f'ExecStart={SERVER} 8081\nTimeoutStartSec=1')
    c.refuses(f'{ADD} {CHECK} --isolate', 'Waiting for app.service', 'not added: .*app-check')
    c.install_unit(f'ExecStart=sh -c "sleep 30; exec {SERVER} 8080"\nTimeoutStartSec=600')
    assert c.add_service()['tolerated_pause_us'] > 4000000
    c.run('n1', 'grep "start_timeout = .630s" /etc/holdfast/holdfast.conf')
    c.run('n1', 'holdfast resource restart app-service')
    c.change_config('s/name = "other";/& comment = "changed during the start";/')
    c.expect_answer(ADDRESS, 'n1')
    assert not RECOVERIES & set(c.history())


@pytest.mark.slow
def test_package_upgrade_causes_no_recovery(c):
    for node in 'n1', 'n2':
        c.run(node, PACKAGE)
    c.add_service()
    c.change_config('s/interval = "5s"/interval = "1s"/')
    for meanwhile in 'sleep 6', 'holdfastd --hand-over; sleep 6', 'true':
        upgrade = c.terminal('n1', 'touch /run/busy; dpkg --install app.deb')
        c.wait_for('n3', '{ holdfast status || true; } | grep "package upgrade"')
        c.run('n1', f'{meanwhile}; rm /run/busy')
        assert upgrade.finish() == 0, 'the service was started during the upgrade'
        c.expect_answer(ADDRESS, 'n1')
        c.wait_healthy()
    assert not RECOVERIES & set(c.history())

    # APT holds its lock while it waits at a prompt, which excuses no crash.
    apt = c.terminal('n1', f"python3 -c 'import fcntl; {LOCK}; input(\"locked\")'")
    apt.expect('locked')
    c.run('n1', 'systemctl kill --signal KILL app')
    c.expect_event('resource-lost')
    c.expect_answer(ADDRESS, 'n1')
    apt.child.sendline()
    apt.finish()

    upgrade = c.terminal('n1', 'touch /run/busy; dpkg --install app.deb')
    c.wait('the service to stop', lambda: not c.main_pid('n1'))
    c.block('n1')
    c.expect_answer(ADDRESS, 'n2')


@pytest.mark.slow
@pytest.mark.parametrize('postinst', ['', 'systemctl restart app'], ids=['unrelated', 'restart'])
@pytest.mark.parametrize('signal', ['TERM', 'USR1'])
def test_service_that_ends_by_itself_does_not_wait_for_dpkg(c, signal, postinst):
    """systemd counts both SIGTERM and the exit status 0, which follows SIGUSR1, as a success."""
    c.install_unit(
        f'ExecStart=sh -c "trap \'exit 0\' USR1; {SERVER} 8080 & wait"\nExecStopPost=sleep 0.3'
    )
    c.add_service()
    kill = f'sleep 0.05; systemctl kill --kill-whom main --signal {signal} app'
    dpkg = c.begin_installation(f'{postinst}\n{kill}\n{WHILE_BUSY}')
    c.expect_event('resource-lost')
    c.expect_answer(ADDRESS, 'n1')
    c.end_installation(dpkg)


@pytest.mark.slow
def test_other_package_may_stop_and_restart_the_service(c):
    c.install_unit(f'ExecStart={SERVER} 8080')
    c.add_service()
    c.change_config('s/interval = "5s"/interval = "1s"/')
    for meanwhile in 'sleep 4', 'holdfastd --hand-over; sleep 4':
        dpkg = c.begin_installation(f'systemctl stop app; {WHILE_BUSY}; ! systemctl is-active app')
        c.expect_down_for_upgrade()
        c.run('n1', meanwhile)
        c.end_installation(dpkg)

    # needrestart runs when all packages are configured, and restarts several units at once. The
    # service stays inactive until the unit before it has started.
    c.install_unit(f'ExecStart=sleep infinity\nExecStartPre=sh -c "{WHILE_BUSY}"', name='first')
    c.run('n1', 'systemctl start first; touch /run/busy')
    c.write('n1', '/etc/systemd/system/first.service.d/order.conf', '[Unit]\nBefore=app.service\n')
    restart = 'os.system("systemctl daemon-reload; systemctl restart first app")'
    apt = c.terminal('n1', f"python3 -c 'import fcntl, os; {LOCK}; {restart}'")
    c.expect_down_for_upgrade()
    c.run('n1', 'sleep 4; systemctl list-jobs | grep app.service')
    c.end_installation(apt)
    assert not RECOVERIES & set(c.history())


@pytest.mark.slow
def test_service_that_ends_during_its_own_upgrade_waits(c):
    """A start could run a mixture of old and new files."""
    for node in 'n1', 'n2':
        c.run(node, PACKAGE.replace('systemctl stop app', 'true'))
    c.add_service()
    for signal in 'KILL', 'TERM':
        dpkg = c.terminal('n1', 'touch /run/busy; dpkg --install app.deb')
        dpkg.expect('Setting up app')
        c.run('n1', f'systemctl kill --signal {signal} app')
        c.expect_down_for_upgrade()
        c.run('n1', 'sleep 2')
        c.end_installation(dpkg)
    assert not RECOVERIES & set(c.history())


# The real program gives such an answer only if dpkg rewrites its status file during the query.
STALE_QUERY = """#!/bin/sh
echo "$*" >>/run/queries
if [ "$1" = -Wf ] && rm /run/stale 2>/dev/null; then printf 'ii '; exit; fi
exec /usr/bin/dpkg-query.real "$@"
"""


@pytest.mark.slow
def test_package_status_is_read_only_after_a_change_and_may_be_stale(c):
    for node in 'n1', 'n2':
        c.run(node, PACKAGE)
    c.add_service()
    c.run('n1', 'mv /usr/bin/dpkg-query{,.real}')
    c.write('n1', '/usr/bin/dpkg-query', STALE_QUERY)
    c.run('n1', 'chmod +x /usr/bin/dpkg-query')
    dpkg = c.terminal('n1', 'touch /run/busy; dpkg --install app.deb')
    c.expect_down_for_upgrade()
    for _ in range(3):
        c.run('n1', 'touch /run/stale; cd /var/lib/dpkg; cp status copy; mv copy status')
        c.wait_for('n1', 'test ! -e /run/stale')
        c.run('n1', 'sleep 0.5')
        assert not c.main_pid('n1')
    c.wait_for('n1', 'rm -f /run/queries; sleep 1; test ! -e /run/queries')
    c.end_installation(dpkg)


@pytest.mark.slow
def test_stop_by_an_administrator_while_apt_runs(c):
    c.install_unit(f'ExecStart={SERVER} 8080')
    c.add_service()
    apt = c.terminal('n1', f"python3 -c 'import fcntl; {LOCK}; input(\"downloading\")'")
    apt.expect('downloading')
    c.run('n1', 'systemctl stop app')
    c.expect_answer(ADDRESS, 'n1')
    apt.child.sendline()
    apt.finish()

    # systemd does not say who has asked for a stop, so it could have been the package's script.
    dpkg = c.begin_installation(WHILE_BUSY)
    c.run('n1', 'systemctl stop app')
    c.expect_down_for_upgrade()
    c.end_installation(dpkg)


@pytest.mark.slow
def test_only_a_restart_is_excused_while_rpm_runs(c):
    """The node has RHEL's release file and lock file, but the test plays the part of RPM."""
    c.install_unit(f'ExecStart={SERVER} 8080\nExecStopPost=sleep 4')
    c.add_service()
    c.change_config('s/interval = "5s"/interval = "1s"/')
    c.run(
        'n1',
        'mkdir -p /var/lib/rpm; touch /etc/redhat-release /var/lib/rpm/.rpm.lock\n'
        'rm /usr/bin/dpkg-query; holdfastd --hand-over',
    )
    c.wait_healthy()
    lock = LOCK.replace('dpkg/lock-frontend', 'rpm/.rpm.lock')
    rpm = c.terminal('n1', f"python3 -c 'import fcntl; {lock}; input(\"locked\")'")
    rpm.expect('locked')
    c.run('n1', 'systemctl try-restart app')
    c.expect_answer(ADDRESS, 'n1')
    assert 'upgrade-wait' in c.history() and not RECOVERIES & set(c.history())
    c.run('n1', 'systemctl kill app')
    c.expect_event('resource-lost')
    c.expect_answer(ADDRESS, 'n1')


@pytest.mark.slow
def test_other_users_do_not_affect_a_service(c):
    wait = 'ExecStartPre=sh -c "touch /run/starting; while [ -e /run/busy ]; do sleep 0.1; done"'
    c.install_unit(f'{wait}\nExecStart={SERVER} 8080')
    options = 'fd=3,rootmode=40000,user_id=1234,group_id=1234'
    for node in 'n1', 'n2':
        c.run(node, f'mount -i -t fuse.sshfs -o {options} laptop /home 3<>/dev/fuse')
    c.add_service()
    logind = '[Service]\nType=notify\nExecStart=/lib/systemd/systemd-logind\n'  # no sandbox
    c.write('n2', '/etc/systemd/system/systemd-logind.service', logind)
    c.run('n2', 'touch /run/busy; systemctl daemon-reload; systemctl start systemd-logind')
    move = c.terminal('n1', 'holdfast group move app n2')
    c.wait_for('n2', 'test -e /run/starting')
    session = 'su nobody -s /bin/sh -c "sleep 999"'
    c.run('n2', f"systemd-run {session}; systemd-run sh -c '{session}; true'")
    c.wait_for('n2', 'test $(ps -o cgroup:200 -C sleep | grep -c /session-) = 2')
    c.run('n2', 'rm /run/busy')
    assert move.finish() == 0, move.output
    c.run('n1', 'holdfast group move app n1')
    c.expect_answer(ADDRESS, 'n1')

    c.install_unit(f'ExecStart={SERVER} 8081\nUser=nobody', name='mine')
    for node in 'n1', 'n2':
        c.run(node, f'mount -i -t fuse -o {options.replace("1234", "65534")} nas /srv 3<>/dev/fuse')
    c.run('n1', 'holdfast service add mine --isolate')
    mounts = '/proc/$(systemctl show --value -p MainPID mine)/mounts'
    c.run(c.group('n1', 'mine')['current'], f'grep "^nas /srv fuse ro" {mounts}')


@pytest.mark.slow
def test_parking_drops_packets_that_wait_for_arp(c):
    c.install_unit(f'ExecStart={SERVER} 8080')
    c.add_service()
    c.run('n1', 'ip ntable change name arp_cache dev eth0 mcast_probes 600')
    c.run('n1', 'echo >/dev/udp/10.0.0.77/9; ip neigh show 10.0.0.77 | grep INCOMPLETE')
    c.block('n1')
    c.wait_for('n1', '! ip neigh show 10.0.0.77 | grep INCOMPLETE')
    assert c.group('n1', 'app')['parked']


@pytest.fixture
def watched(use_cluster):
    """A cluster with watchdogs. Its first service restarts the daemons, which takes a while."""
    c = use_cluster(Disturbed(3)).up().create_cluster(CLUSTER.replace('stall_timeout = "1s";', ''))
    enable_watchdogs(c)
    return c


@pytest.mark.slow
def test_service_with_a_watchdog_is_parked(watched):
    c = watched
    packet_socket = 'python3 -c "import socket; socket.socket(socket.AF_PACKET, socket.SOCK_RAW)"'
    c.install_unit(f'ExecStartPre={packet_socket}\nExecStart={SERVER} 8080')
    c.run('n1', 'systemctl start app')
    pid = c.main_pid('n1')
    declined = json.loads(c.run('n1', f'{ADD} --no-isolate --dry-run --json 2>/dev/null'))
    result = json.loads(c.run('n1', f'{ADD} --no-restart --json 2>/dev/null </dev/null'))
    assert result['isolated'] and not result['restarts_because'] and not declined['isolated']
    assert result['protection'] == 'watchdog' and result['failover_us'] == declined['failover_us']

    c.wait_healthy()
    for node in c.names:
        c.block(node)
    c.wait('the group to be parked', lambda: c.group('n1', 'app')['parked'])
    c.run('n1', 'curl --silent --max-time 1 http://127.0.0.1:8080/', status=28)
    for node in c.names:
        c.block(node, False)
    c.expect_answer(ADDRESS, 'n1')
    assert c.main_pid('n1') == pid and not c.events('n1', 'watchdog-expiring')

    # The standby has lost its filter, but still starts the service. Its leak delays no takeover.
    c.wait_healthy()
    c.run('n2', 'umount /sys/fs/bpf')
    c.run('n1', 'holdfast group move app n2 --wait')
    c.wait_for('n1', 'holdfast status >status && grep "not isolated" status')
    c.block('n2')
    c.expect_answer(ADDRESS, 'n1')


@pytest.mark.slow
def test_service_that_cannot_be_isolated_keeps_only_its_watchdog(watched):
    c = watched
    for node in 'n1', 'n2':
        c.run(node, 'mknod /dev/shared b 7 0')
    c.install_unit(f'ExecStart=/bin/sh -c "exec {SERVER} 8080 3>/dev/shared"')
    output = c.run('n1', f'{ADD} </dev/null')
    assert 'restarts the service, because it cannot be isolated: ' in output, output
    c.expect_answer(ADDRESS, 'n1')
    assert 'isolat' not in c.run('n1', f'cat {CONFIG}; holdfast status')
