# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a stop counts as successful only if the kernel shows that the resource's processes,
mounts and addresses are gone (docs/resource-agents.md)."""
import contextlib
import glob
import os
import shutil
import signal
from pathlib import Path

import pytest

from lib import BIN, PORT, VIP, Cluster, Skipped, sh

pytestmark = pytest.mark.root


def write(path, text, mode=0o644):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text, encoding='ascii')
    Path(path).chmod(mode)


def group(name, resources, nodes='"n1", "n2"', more=''):
    return (
        f'{{ name = "{name}"; nodes = [ {nodes} ]; accept_split_brain_risk = true; {more}'
        f' resources = ( {resources} ); }}'
    )


def wait_event(c, node, name, *words):
    def seen():
        return c.status(node) and [
            e for e in c.events(node, name) if all(word in e['message'] for word in words)
        ]

    return c.wait(f'the event {name} with {words}', seen)


# ---- Mounts and addresses ----

# While the file "blind" exists, this agent fails to see its own mount. heartbeat:Filesystem can
# have the same fault.
AGENT = """#!/bin/sh
mounted() { [ ! -e DIR/blind ] && mountpoint -q "$OCF_RESKEY_directory"; }
case $1 in
start) mounted || mount -t tmpfs "$OCF_RESKEY_device" "$OCF_RESKEY_directory" ;;
stop) ! mounted || umount "$OCF_RESKEY_directory" ;;
monitor) mounted || exit 7 ;;
*) exit 3 ;;
esac
"""
SCRIPT = """#!/bin/sh
case $1 in
start) ip addr replace fd90::77/64 dev eth0 nodad ;;
stop) [ -e DIR/blind ] || ip addr del fd90::77/64 dev eth0 ;;
esac
exit 0
"""


class UnreliableAgentCluster(Cluster):
    """Each node has its own mount namespace. n2 boots with the file system mounted."""

    def own_mounts(self, node):
        at_boot = f'mount -t tmpfs shared {self.dir}/data;' if node == 'n2' else ''
        return f'mount --bind {self.dir}/agents /usr/lib/ocf/resource.d; {at_boot}'

    def is_mounted(self, node):
        return f' {self.dir}/data ' in Path(f'/proc/{self.agents[node].pid}/mounts').read_text()

    def unmount(self, node):
        sh('nsenter', '-m', '-t', str(self.agents[node].pid), 'umount', f'{self.dir}/data')


def test_leftover_mount_or_address_fails_stop(use_cluster):
    """Holdfast detects a leftover mount or address when a probe, an OCF stop action or a stop
    script wrongly reports the resource as stopped (field case ocf-2)."""
    c = UnreliableAgentCluster(witnesses=['n3'])
    write(f'{c.dir}/agents/site/Filesystem', AGENT.replace('DIR', c.dir), 0o755)
    write(f'{c.dir}/script', SCRIPT.replace('DIR', c.dir), 0o755)
    os.mkdir(f'{c.dir}/data')
    blind = Path(f'{c.dir}/blind')
    blind.touch()
    files = (
        f'{{ type = "ocf"; name = "fs"; agent = "site:Filesystem"; parameters = '
        f'{{ device = "shared"; directory = "{c.dir}/data"; }}; }}'
    )
    script = (
        f'{{ type = "exec"; name = "ip"; start = [ "{c.dir}/script", "start" ]; '
        f'stop = [ "{c.dir}/script", "stop" ]; }}'
    )
    c.groups = f'( {group("files", files, more="autostart = false;")}, {group("app", script)} )'
    use_cluster(c.up())

    wait_event(c, 'n2', 'resource-found', 'reported as stopped, but shared is mounted on')
    blind.unlink()
    for node in c.names:
        c.wait_members(node, c.names)
    # A node that has joined is refused as a target until it has stopped its orphans (S1).
    for node in c.names:
        c.wait('n1 to be online', lambda n=node: c.status(n)['nodes'][0]['mode'] == 'online')
    c.wait_agreed()
    c.cli('n1', 'group', 'start', 'files', 'n1')
    c.wait_group('n1', 'files', current=['n1'])
    owner = c.wait_group('n1', 'app')['current']
    other = 'n2' if owner == 'n1' else 'n1'
    assert c.is_mounted('n1') and not c.is_mounted('n2')

    c.wait_agreed()
    blind.touch()
    c.cli('n1', 'group', 'move', 'files', 'n2', check=False)
    c.cli('n1', 'group', 'move', 'app', other, check=False)
    wait_event(c, 'n1', 'resource-stop-failed', f'success, but shared is mounted on {c.dir}/data')
    wait_event(c, owner, 'resource-stop-failed', 'success, but address fd90::77 is assigned')
    assert c.is_mounted('n1') and not c.is_mounted('n2')
    assert 'fd90::77' not in c.run_in(other, 'ip', 'addr').stdout

    blind.unlink()
    c.unmount('n1')
    c.cli('n1', 'group', 'start', 'files', 'n2', check=False)
    c.wait_group('n1', 'files', current=['n2'])


INCONCLUSIVE_AGENT = """#!/bin/sh
case $1 in
start) touch DIR/running ;;
stop) rm -f DIR/running ;;
meta-data) echo '<resource-agent name="Unsure"><actions>
  <action name="monitor" interval="1s" timeout="20s"/></actions></resource-agent>' ;;
monitor)
    [ -e DIR/running ] || exit 7
    [ ! -e DIR/unsure ] || { echo "ocf-exit-reason:$(cat DIR/unsure)" >&2; exit 3; } ;;
*) exit 3 ;;
esac
"""


def test_inconclusive_check_degrades_every_node(use_cluster):
    """A built-in check that cannot tell whether the resource runs causes no recovery, but no node
    may call the cluster healthy (G16)."""
    c = UnreliableAgentCluster(witnesses=['n3'])
    write(f'{c.dir}/agents/site/Unsure', INCONCLUSIVE_AGENT.replace('DIR', c.dir), 0o755)
    os.mkdir(f'{c.dir}/data')
    resource = '{ type = "ocf"; name = "unsure"; agent = "site:Unsure"; }'
    c.groups = f'( {group("app", resource)} )'
    use_cluster(c.up())
    owner = c.wait_group('n1', 'app')['current']
    warning = f'group app has a warning on {owner}: resource unsure: '

    def count_warnings(reason=''):
        return sum(warning + reason in c.cli(n, 'status', check=False).stdout for n in c.names)

    # A failed check counts only after the first success, or after the initial grace period.
    for reason in ('first reason', 'second reason'):
        write(f'{c.dir}/unsure', reason)
        c.wait(f'the {reason} on every node', lambda: count_warnings(f'‹{reason}›') == len(c.names))
    assert c.status('n3')['verdict']['level'] != 'healthy'
    os.unlink(f'{c.dir}/unsure')
    c.wait('the warning to end', lambda: count_warnings() == 0)
    assert len(c.events(owner, 'resource-online')) == 1


# ---- The lease filter ----

QUERY_SCRIPT = f"""import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.settimeout(0.5)
s.sendto(b'who', ('{VIP}', {PORT}))
try:
    print(s.recv(64).split(b'\\0')[0].decode())
except OSError:
    pass
"""


def test_filter_outlasts_the_address(use_cluster):
    """With DNAT a service answers even without the floating IP, so the lease filter must block that
    address until the service has stopped (field case net-11).
    """
    c = Cluster()
    c.make_service()
    fip = f'{{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; }}'
    c.groups = f'( {group("web", fip + ", " + c.service("app", timeout="10m"))} )'
    use_cluster(c.up())
    c.wait_stable()
    owner = c.wait_group('n3', 'web')['current']
    c.run_in(
        owner,
        'nft',
        'add table ip n; add chain ip n p { type nat hook prerouting priority 0;'
        f' }}; add rule ip n p ip daddr {VIP} dnat to {c.address(owner, 0)}',
    )
    c.run_in('c', 'ip', 'neigh', 'replace', VIP, 'lladdr', c.macs[owner], 'dev', 'eth0')

    def answers():
        return c.run_in('c', '/usr/bin/python3', '-IS', '-c', QUERY_SCRIPT).stdout.strip() == owner

    c.wait('the owner to answer', answers)
    c.expect_double_start('app')  # the stop outlasts the lease, a risk that the group accepts
    c.order('app', 'slow-stop')
    c.deafen(owner)
    c.wait('the address to be removed', lambda: not c.has_address(owner))
    assert not answers()

    # Neither the cleanup after a crash nor the next daemon may unblock the address.
    c.kill_agent(owner)
    c.run_in(owner, f'{BIN}/holdfastd', '--cleanup', '--config', f'{c.dir}/{owner}/conf')
    assert not answers()
    os.unlink(f'{c.dir}/{owner}/run/memory')
    stops = c.told('app').count((owner, 'stop'))
    c.start(owner)
    c.wait('the next stop', lambda: c.told('app').count((owner, 'stop')) > stops)
    assert not answers()

    # Once the service has stopped, the node must again be able to connect to the address and to
    # forward packets to it.
    c.repair('app', 'slow-stop')
    c.wait('the filter to be lifted', answers)


# ---- Routes ----


@pytest.mark.slow
def test_source_address(use_cluster):
    """The source address is restored after quorum loss, with the real IPsrcaddr and with `source =
    true` (field case ocf-3).
    """
    fip = f'{{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; %s }}'
    agent = (
        f'{{ type = "ocf"; name = "src"; agent = "heartbeat:IPsrcaddr"; depends = [ "fip1" ];'
        f' parameters = {{ ipaddress = "{VIP}"; cidr_netmask = "24"; }}; }}'
    )
    c = use_cluster(Cluster(groups=f'( {group("web", fip % "" + ", " + agent)} )').up(start=False))
    for node in c.names:
        c.ip(node, 'route add default via 10.90.0.254')
        c.start(node)

    def source(node):
        return c.run_in(node, 'ip', 'route', 'get', '192.0.2.1').stdout.split(' src ')[1].split()[0]

    def lose_quorum():
        c.wait_stable()
        owner = c.wait_group('n3', 'web')['current']
        c.wait('the floating IP to be the source', lambda: source(owner) == VIP)
        c.deafen(owner)
        c.wait_group('n3', 'web', current=['n2' if owner == 'n1' else 'n1'])
        c.wait('the address to be removed', lambda: not c.has_address(owner))
        c.hear(owner)
        c.wait_stable()
        assert source(owner) == c.address(owner, 0)
        return owner

    wait_event(c, lose_quorum(), 'route-restored', 'restored 2 route')
    c.wait_agreed()
    c.groups = f'( {group("web", fip % "source = true;")} )'
    write(f'{c.dir}/new.conf', c.config_text('n1'))
    c.cli('n3', 'config', 'apply', f'{c.dir}/new.conf', '--yes', '--stop-groups')
    lose_quorum()


# ---- Real systemd ----

SYSTEMD = '/lib/systemd/systemd'
# The node boots without the host's units, and cannot change the host's settings or devices.
BOOT = """set -e
mount -t proc proc /proc
mount --bind -o ro /proc/sys /proc/sys
umount -l /sys
mount -t sysfs -o ro sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t bpf bpf /sys/fs/bpf
mount -t tmpfs -o mode=755 dev DIR/dev
cp -a /dev/null /dev/zero /dev/random /dev/urandom DIR/dev
mkdir DIR/dev/shm DIR/dev/pts
: >DIR/dev/console
mount --bind DIR/console DIR/dev/console
mount --move DIR/dev /dev
for directory in /run /var/log /var/lib/systemd; do mount -t tmpfs -o mode=755 none $directory; done
mount -t overlay -o lowerdir=/etc,upperdir=DIR/etc,workdir=DIR/etc.work etc /etc
exec env -i container=holdfast-test SYSTEMD_GENERATOR_PATH=DIR/none \
    SYSTEMD_ENVIRONMENT_GENERATOR_PATH=DIR/none \
    SYSTEMD_UNIT_PATH=/run/systemd/transient:/run/systemd/system:DIR/units \
    SYSTEMD --unit=holdfast.service --log-target=console
"""
UNITS = {
    'dbus.socket': '[Socket]\nListenStream=/run/dbus/system_bus_socket',
    'dbus.service': 'Requires=dbus.socket\nAfter=dbus.socket\n[Service]\nType=notify\n'
    'ExecStart=/usr/bin/dbus-daemon --system --address=systemd: --nofork'
    ' --nopidfile --systemd-activation',
    'systemd-logind.service': 'Requires=dbus.service\nAfter=dbus.service\n[Service]\nType=notify\n'
    'ExecStart=/lib/systemd/systemd-logind',
    'user-runtime-dir@.service': '[Service]\nType=oneshot\nRemainAfterExit=yes\n'
    'ExecStart=/bin/mkdir -p /run/user/%i',
    'user@.service': '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true',
    'systemd-user-sessions.service': '[Service]\nType=oneshot\nExecStart=/bin/true',
    'holdfast.service': 'Requires=systemd-logind.service\nAfter=systemd-logind.service\n[Service]\n'
    f'ExecStart={BIN}/holdfastd --config DIR/n1/conf --node n1\n'
    'StandardOutput=append:DIR/n1.log\nKillMode=process\nDelegate=\n'
    'Restart=on-failure\nRestartSec=200ms',
    'sloppy.service': '[Service]\nKillMode=process\n'
    'ExecStart=/bin/sh -c "sleep 7003 & exec sleep 7000"',
    'sysv.service': '[Service]\nType=oneshot\nRemainAfterExit=yes\n'
    'ExecStart=DIR/login start su 8001',
    'broken.service': '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/false',
    'dhcp.service': '[Service]\nType=notify\nNotifyAccess=all\nExecStart=DIR/packet',
}
PACKET = """#!/usr/bin/python3 -IS
import os, signal, socket
packets = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
ready = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
ready.sendto(b'READY=1', os.environ['NOTIFY_SOCKET'])
signal.pause()
"""
# A service script whose supervisor restarts its server, like mysqld_safe. The stop action ends
# neither process.
LOGIN = """#!/bin/sh
case $1 in
start) $2 -s /bin/sh - nobody -c "setsid sh -c 'while :; do sleep $3; done' >/dev/null 2>&1 &" ;;
esac
exit 0
"""


class SystemdNode(Cluster):
    """One node in its own namespaces, with systemd as PID 1, D-Bus and logind."""

    def __init__(self):
        super().__init__(nodes=1, agent='realtime = false;')
        self.cgroup = f'{self.cgroups()[0]}/{self.ns("n1")}'

    def start(self, node, programs=None):
        for name, text in UNITS.items():
            write(
                f'{self.dir}/units/{name}',
                f'[Unit]\nDefaultDependencies=no\n{text}\n'.replace('DIR', self.dir),
            )
        for name in ('dev', 'etc', 'etc.work'):
            os.mkdir(f'{self.dir}/{name}')
        write(f'{self.dir}/console', '')
        write(
            f'{self.dir}/boot', BOOT.replace('DIR', self.dir).replace('SYSTEMD -', SYSTEMD + ' -')
        )
        os.mkdir(self.cgroup)
        self.agents[node] = self.spawn_on_host(
            [
                'sh',
                '-c',
                f'echo 0 >{self.cgroup}/cgroup.procs && exec "$@"',
                'sh',
                'nsenter',
                f'--net=/run/netns/{self.ns(node)}',
                'unshare',
                '--pid',
                '--fork',
                '--mount',
                '--cgroup',
                '--ipc',
                '--uts',
                'sh',
                f'{self.dir}/boot',
            ],
            f'{node}.log',
        )

    def processes_named(self, *words):
        """Returns pid -> cgroup for the node's processes whose command line contains these
        arguments.
        """
        found = {}
        # Unlike Path.rglob(), os.walk() skips a cgroup that is removed during the search.
        for directory, _, _ in os.walk(self.cgroup):
            with contextlib.suppress(OSError):
                for pid in Path(directory, 'cgroup.procs').read_text().split():
                    with contextlib.suppress(OSError):
                        if '\0'.join(words) in Path(f'/proc/{pid}/cmdline').read_text():
                            found[int(pid)] = os.path.basename(directory)
        return found

    def systemctl(self, *args):
        init = str(self.tree('n1')[1])
        return sh('nsenter', '-a', '-t', init, 'systemctl', *args).stdout.strip()

    def kill_agent(self, node):
        """Kills holdfastd, and waits until systemd has started the next one."""

        def main_process():
            return self.systemctl('show', '--property=MainPID', '--value', 'holdfast.service')

        killed = main_process()
        self.systemctl('kill', '--kill-who=main', '--signal=KILL', 'holdfast.service')
        self.wait('the next daemon', lambda: main_process() not in ('0', killed))
        self.wait('its status', lambda: self.status(node))

    def remove_cgroups(self):
        events = Path(f'{self.cgroup}/cgroup.events')
        self.wait(
            'its cgroup to be empty',
            lambda: not events.exists() or 'populated 0' in events.read_text(),
        )
        for directory, _, _ in os.walk(self.cgroup, topdown=False):
            os.rmdir(directory)


def require_logind():
    if not (
        os.path.exists(SYSTEMD)
        and shutil.which('dbus-daemon')
        and any(glob.glob(f'{lib}/security/pam_systemd.so') for lib in ('/lib/*', '/lib64'))
    ):
        raise Skipped('systemd, D-Bus or pam_systemd is not installed')


@pytest.mark.slow
def test_under_systemd(use_cluster):
    """Tests processes that escape to login sessions, units with packet sockets (field cases ocf-1
    and net-1), and a unit that leaves a process behind.
    """
    require_logind()
    c = SystemdNode()
    write(f'{c.dir}/login', LOGIN, 0o755)
    write(f'{c.dir}/packet', PACKET, 0o755)
    tools = {'su': '7001', 'runuser': '7002'}
    resources = [
        f'{{ type = "exec"; name = "{tool}"; '
        + ''.join(
            f'{verb} = [ "{c.dir}/login", "{verb}", "{tool}", "{mark}" ]; '
            for verb in ('start', 'stop')
        )
        + '}'
        for tool, mark in tools.items()
    ]
    resources.append('{ type = "systemd"; name = "sloppy"; unit = "sloppy.service"; }')
    groups = [group('db', ', '.join(resources), '"n1"')]
    groups += [
        group(
            f'{name}-group',
            f'{{ type = "systemd"; name = "{name}"; unit = '
            f'"{name}.service"; isolate_on_quorum_loss = true; }}',
            '"n1"',
        )
        for name in ('broken', 'dhcp')
    ]
    groups.append(
        group(
            'old',
            '{ type = "systemd"; name = "sysv"; unit = "sysv.service"; }',
            '"n1"',
            'autostart = false;',
        )
    )
    script = resources[0].replace('"su";', '"orphan"; watch_processes = false;')
    groups.append(group('unreaped', script.replace('7001', '8002'), '"n1"', 'autostart = false;'))
    c.groups = f'( {", ".join(groups)} )'
    use_cluster(c.up())

    c.wait_group('n1', 'db')
    for mark in tools.values():
        servers = c.wait('the server', lambda: c.processes_named('sleep', mark))
        assert all(cgroup.startswith('session-') for cgroup in servers.values())
    wait_event(c, 'n1', 'resource-start-failed', 'broken.service has failed', 'journalctl -u')
    wait_event(c, 'n1', 'leak-found', 'dhcp', 'a PACKET socket')
    for name in ('broken-group', 'dhcp-group'):
        c.cli('n1', 'group', 'stop', name)

    # The processes stay tracked across a restart of the daemon.
    c.kill_agent('n1')
    c.wait_group('n1', 'db')
    c.cli('n1', 'group', 'stop', 'db')
    c.wait_group('n1', 'db', 'Offline')
    assert not c.processes_named('sleep 700') and not c.processes_named('sleep', '700')
    wait_event(c, 'n1', 'resource-offline', 'terminated sleep (PID', 'which the unit left running')

    # A stop fails if untracked processes remain in a login session. This is tested with the
    # processes of a systemd unit, and with those of a script whose reaper process was killed.
    for name in ('old', 'unreaped'):
        c.cli('n1', 'group', 'start', name)
        c.wait_group('n1', name)
    wait_event(c, 'n1', 'resource-online', 'sysv', 'has moved to cgroup session-')
    reapers = [pid for pid, cgroup in c.processes_named('holdfastd').items() if 'orphan' in cgroup]
    assert len(reapers) == 1
    os.kill(reapers[0], signal.SIGKILL)
    for name in ('old', 'unreaped'):
        c.cli('n1', 'group', 'stop', name, check=False)
    for name in ('sysv', 'orphan'):
        wait_event(c, 'n1', 'resource-stop-failed', name, 'is running in session-')
    c.systemctl('kill', '--signal=KILL', *set(c.processes_named('sleep 800').values()))
    c.wait('them to end', lambda: not c.processes_named('sleep 800'))

    # A probe finds the processes of a unit that systemd reports as inactive.
    c.systemctl('start', 'sloppy.service')
    c.wait('its process', lambda: c.processes_named('sleep', '7003'))
    c.systemctl('stop', 'sloppy.service')
    c.kill_agent('n1')
    wait_event(c, 'n1', 'resource-found', 'reported as stopped, but process sleep (PID')
