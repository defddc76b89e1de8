# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests `holdfast cutover` and its rollback with the real keepalived and Pacemaker.

A client sends a request every 10 ms. The command is also killed midway and run again.
"""
import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import sys
import threading
import time
from pathlib import Path

import pytest

import loop_device
from lib import (
    BIN,
    PORT,
    SETTLE_TIME,
    TOP,
    VIP,
    Failure,
    Skipped,
    build_helper,
    check,
    read_all_processes,
    require_dependency,
    report,
    sh,
)
from test_network_managers import NetworkManagerCluster
from test_virtual_mac import MACS, add_static_neighbour, ping, resolve, unicast_filter

pytestmark = [pytest.mark.root, pytest.mark.slow]

MAX_OUTAGE_MS = 1000  # the longest permitted outage for the cutover and for the rollback, in ms
TRIES = 4
USE_VMAC = ' use_vmac\n vmac_xmit_base\n'
BEFORE_LOCAL_STOP = 4  # the checkpoint at which both cluster managers have the address
# A script stops at a checkpoint while the file `checkpoints` says that no more may be passed.
CHECKPOINT = """#!/bin/sh
checkpoint() {
	read -r left 2>/dev/null < CLUSTER/checkpoints || return 0
	echo $((left - 1)) > CLUSTER/checkpoints
	while [ "$left" = 1 ] && [ -e CLUSTER/checkpoints ]; do : > CLUSTER/paused; sleep 0.05; done
}
"""
# Adds a checkpoint before and after each call of crm_resource that changes something.
CRM_RESOURCE = f"""{CHECKPOINT}case $* in
*--set-parameter* | *--delete-parameter* | *--refresh*) ;;
*) exec /usr/sbin/crm_resource "$@" ;;
esac
checkpoint; /usr/sbin/crm_resource "$@" || exit; checkpoint
"""
# Emulates systemctl for keepalived. Old.serve_systemctl() carries out a start or stop.
SYSTEMCTL = f"""{CHECKPOINT}case $2 in
is-active) [ -e HERE/active ] || exit 3; exit 0 ;;
is-enabled) [ -e HERE/enabled ]; exit ;;
esac
checkpoint
for word; do
	case $word in
	enable) : > HERE/enabled ;;
	disable) rm -f HERE/enabled ;;
	start) order=start ;;
	stop) order=stop ;;
	--now) order=stop ;;
	esac
done
[ -n "$order" ] || exit 0
echo $order > HERE/order.new; mv HERE/order.new HERE/order
while [ -e HERE/order ]; do sleep 0.01; done
checkpoint
"""


VRRP = """global_defs { router_id NODE }
vrrp_instance web { interface eth0
 virtual_router_id 51
 priority PRIORITY
 unicast_src_ip OWN
 unicast_peer { PEER }
 virtual_ipaddress { ADDRESS/24 }
}
"""


HOLDER = """mount --make-rprivate /; hostname NODE
for d in etc usr; do mount -t overlay -o \
lowerdir=HERE/$d:/var/cache/holdfast-test/pacemaker/$d:/$d none /$d || exit; done
mount --bind HERE/run /run && mount --bind HERE/lib /var/lib && \
mount -t tmpfs -o mode=1777 none /dev/shm || exit
chown -R hacluster:haclient /var/lib/pacemaker
echo $$ > HERE/holder.new; mv HERE/holder.new HERE/holder; exec sleep infinity"""

COROSYNC = """totem {
 version: 2
 cluster_name: web
 crypto_cipher: none
 crypto_hash: none
}
quorum {
 provider: corosync_votequorum
 two_node: 1
}
logging {
 to_syslog: no
 to_stderr: yes
}
nodelist {
 node {
  nodeid: 1
  name: n1
  ring0_addr: 10.90.0.1
 }
 node {
  nodeid: 2
  name: n2
  ring0_addr: 10.90.0.2
 }
}
"""

CIB = """<cib crm_feature_set="3.0.14" validate-with="pacemaker-3.0" epoch="5" num_updates="0" \
admin_epoch="0"><configuration>
<crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/>\
<nvpair id="o2" name="dc-deadtime" value="2s"/>
</cluster_property_set></crm_config><nodes/><resources><group id="web">
<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="i">\
<nvpair id="i1" name="ip" value="ADDRESS"/>
<nvpair id="i2" name="cidr_netmask" value="24"/><nvpair id="i3" name="nic" value="eth0"/>\
</instance_attributes>
<operations><op id="i4" name="monitor" interval="10s"/></operations></primitive>
<primitive id="data" class="ocf" provider="heartbeat" type="Filesystem">\
<instance_attributes id="d"><nvpair id="d1" name="device" value="/run/disk"/>
<nvpair id="d2" name="directory" value="/var/lib/web"/><nvpair id="d3" name="fstype" value="ext4"/>\
</instance_attributes>
<operations><op id="d4" name="monitor" interval="10s"/></operations></primitive>
<primitive id="app" class="ocf" provider="heartbeat" type="Dummy"><operations>\
<op id="a1" name="monitor" interval="10s"/></operations></primitive>
<primitive id="server" class="systemd" type="app"><operations>\
<op id="s1" name="monitor" interval="10s"/></operations></primitive>
</group></resources><constraints/></configuration><status/></cib>
"""


class Old(NetworkManagerCluster):
    """A keepalived pair and the Holdfast cluster imported from it. A thread emulates systemd."""

    PRIORITIES = {'n1': '200', 'n2': '100'}

    def __init__(self, settings=''):
        super().__init__()
        self.settings = settings  # further lines for the VRRP instance
        self.names, self.unit, self.ended = ['n1', 'n2'], {}, False
        self.kill_when = None  # while this condition holds, systemctl does not return

    def unit_directory(self, node):
        return f'{self.dir}/{node}/unit'

    def own_mounts(self, node):
        return (
            f'mount -t overlay -o lowerdir={self.unit_directory(node)}/usr:/usr none /usr || exit;'
            'mount -t tmpfs none /run || exit;'
        )

    def set_up(self):
        shutil.copytree(f'{TOP}/cli/import/scripts', f'{self.dir}/scripts')
        self.make_net()
        systemctl = SYSTEMCTL.replace('CLUSTER', self.dir)
        for node, peer in (('n1', 'n2'), ('n2', 'n1')):
            os.makedirs(f'{self.unit_directory(node)}/etc')
            os.makedirs(f'{self.unit_directory(node)}/usr/bin')
            with open(f'{self.unit_directory(node)}/usr/bin/systemctl', 'w', encoding='ascii') as f:
                f.write(systemctl.replace('HERE', self.unit_directory(node)))
            Path(self.unit_directory(node), 'enabled').touch()
            os.chmod(f'{self.unit_directory(node)}/usr/bin/systemctl', 0o755)
            self.write('keepalived.conf', self.keepalived_config(node, peer), node)
            shutil.copy(
                f'{self.here(node)}/run/keepalived.conf', f'{self.unit_directory(node)}/etc'
            )
            self.start_unit(node)
            self.start_responder(node)
        threading.Thread(target=self.serve_systemctl, daemon=True).start()
        self.wait('keepalived', lambda: self.address_owners() == ['n1'])

    def keepalived_config(self, node, peer):
        return (
            VRRP.replace(' priority', f'{self.settings} priority')
            .replace('NODE', node)
            .replace('PRIORITY', self.PRIORITIES[node])
            .replace('ADDRESS', VIP)
            .replace('OWN', self.address(node, 0))
            .replace('PEER', self.address(peer, 0))
        )

    def imported(self):
        files = [f'{self.unit_directory(node)}/etc/keepalived.conf' for node in self.names]
        return sh(f'{BIN}/holdfast', 'import', '--stopped', *files, check=False).stdout.replace(
            '192.0.2.254', '10.90.0.254'
        )

    def install_holdfast(self):
        """Imports and completes the configuration and starts Holdfast on all nodes, as the manual
        describes. This must not affect the service.
        """
        text = self.imported()
        sh(f'{BIN}/holdfast', 'keygen', f'{self.dir}/key')
        for node in self.names:
            self.write_config(
                node,
                f"""{text}
agent = {{ key_file = "{self.dir}/key"; state_directory = "{self.dir}/{node}/state"; \
run_directory = "{self.dir}/{node}/run";
  socket = "{self.socket(node)}"; script_directory = "{self.dir}/scripts"; }};""",
            )
            self.start(node)
        for node in self.names:
            self.wait_members(node, self.names)
        self.wait_forwarding()  # a cutover runs scripts on the other nodes

    def start_unit(self, node):
        self.unit[node] = self.daemon(
            'keepalived', '-P', '-n', '-l', '-D', '-f', '/run/keepalived.conf', node=node
        )
        open(f'{self.unit_directory(node)}/active', 'w', encoding='ascii').close()

    def serve_systemctl(self):
        while not self.ended:
            time.sleep(0.005)
            for node in self.names:
                path = f'{self.unit_directory(node)}/order'
                if not os.path.exists(path):
                    continue
                with open(path, encoding='ascii') as f:
                    command = f.read().strip()
                active = os.path.exists(f'{self.unit_directory(node)}/active')
                if command == 'start' and not active:
                    self.start_unit(node)
                elif command == 'stop' and active:
                    self.end(self.unit[node])
                    os.unlink(f'{self.unit_directory(node)}/active')
                while not self.ended and (moment := self.kill_when) and moment():
                    time.sleep(0.005)
                os.unlink(path)

    def tail(self):
        super().tail()
        for name in ('n1.cutover', 'n1.observe', 'n1.keepalived', 'n2.keepalived'):
            if os.path.exists(f'{self.dir}/{name}'):
                with open(f'{self.dir}/{name}', encoding='utf-8', errors='replace') as f:
                    print(f'--- {name}\n' + ''.join(f.readlines()[-25:]), file=sys.stderr)

    def close(self):
        self.ended = True
        super().close()

    def active(self):
        return [
            node for node in self.names if os.path.exists(f'{self.unit_directory(node)}/active')
        ]

    def enabled(self):
        return [n for n in self.names if os.path.exists(f'{self.unit_directory(n)}/enabled')]

    def run_until_checkpoint(self, number, *options):
        """Starts a cutover and returns its process when it has reached the checkpoint `number`.
        Returns None if the cutover has finished with fewer checkpoints."""
        Path(self.dir, 'paused').unlink(missing_ok=True)
        Path(self.dir, 'checkpoints').write_text(f'{number}\n', encoding='ascii')
        process = self.begin('n1', 'cutover', '--yes', *options)
        self.wait(
            f'checkpoint {number}',
            lambda: os.path.exists(f'{self.dir}/paused') or process.poll() is not None,
            180,
        )
        if process.poll() is None:
            return process
        self.resume()
        check(process.returncode == 0, f'cutover {options} ended with {process.returncode}')
        return None

    def resume(self):
        os.unlink(f'{self.dir}/checkpoints')

    def kill_cutover(self):
        """Kills the command, its detached process, and the programs that they run on this node."""
        for pid, line in read_all_processes('cmdline'):
            if b'--cutover' in line and self.socket('n1').encode() in line:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(os.getpgid(pid), signal.SIGKILL)

    def expect_failure(self, process, message):
        """Checks that a cutover fails with `message`, and that keepalived is as it was before."""
        assert process.wait(180) == 1
        assert message in Path(self.dir, 'n1.cutover').read_text(encoding='utf-8')
        assert self.active() == self.enabled() == self.names
        assert not any(group['current'] for group in self.status('n1')['groups'])

    def wait_served_by_n1(self, addresses=(VIP,)):
        for address in addresses:
            self.wait(
                f'n1 alone to serve {address}',
                lambda a=address: ping(self, 'c', a)
                and [n for n in self.names if f' {a}/' in self.ip(n, 'addr').stdout] == ['n1'],
            )

    def begin(self, node, *options):
        """Starts a holdfast command as root on a node."""
        mounts = (
            f'mount --bind {self.unit_directory(node)}/etc /etc/keepalived && hostname {node} && '
            f'mount --bind {self.unit_directory(node)}/usr/bin/systemctl /usr/bin/systemctl && '
            'exec "$@"'
        )
        return self.spawn(
            node,
            self.inside(
                'sh',
                '-c',
                mounts,
                'sh',
                f'{BIN}/holdfast',
                '--socket',
                self.socket(node),
                *options,
                node=node,
            ),
            f'{node}.cutover',
        )

    def change(self, *options, kill_when=None):
        """Runs the cutover and returns its JSON output. If `kill_when` is given, a first run is
        killed when that condition holds.
        """
        if kill_when:
            self.kill_when = kill_when
            process = self.begin('n1', 'cutover', '--yes', *options)
            self.wait('the moment to kill it', kill_when)
            process.kill()
            process.wait()
            self.kill_when = None
        path = f'{self.dir}/n1.cutover'
        open(path, 'w', encoding='ascii').close()
        code = self.begin('n1', 'cutover', '--yes', '--json', *options).wait(180)
        with open(path, encoding='utf-8') as f:
            output = f.read()
        check(code == 0, f'cutover {options} ended with {code}: {output}')
        return json.loads(output)


class OldPacemaker(Old):
    """Pacemaker and Corosync on two nodes, each in a mount namespace that Holdfast shares.

    The group has an address, a file system, an OCF resource, and a systemd unit that answers the
    client. units.c emulates systemd.
    """

    DISK = '/var/lib/web'

    def __init__(self):
        super().__init__()
        self.loops, self.duplicates = [], []

    def put(self, node, path, text):
        path = f'{self.here(node)}/{path}'
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, 'w', encoding='utf-8') as f:
            f.write(text)

    def enter(self, node, *args):
        with open(f'{self.here(node)}/holder', encoding='ascii') as f:
            return ['nsenter', '-t', f.read().strip(), '-m', '-u', '-n', *args]

    def ask(self, node, *args):
        return sh(*self.enter(node, *args), check=False)

    def prepare(self, node):
        self.put(node, 'etc/corosync/corosync.conf', COROSYNC)
        self.put(node, 'lib/pacemaker/cib/cib.xml', CIB.replace('ADDRESS', VIP))
        self.put(node, 'usr/local/sbin/crm_resource', CRM_RESOURCE.replace('CLUSTER', self.dir))
        os.chmod(f'{self.here(node)}/usr/local/sbin/crm_resource', 0o755)
        for directory in (
            'lib/web',
            'etc/corosync/uidgid.d',
            'run/resource-agents',
            'lib/corosync',
            *(f'lib/pacemaker/{d}' for d in ('cores', 'blackbox', 'pengine')),
        ):
            os.makedirs(f'{self.here(node)}/{directory}', exist_ok=True)
        for name, line in (
            ('passwd', 'hacluster:x:990:990::/:/bin/false\n'),
            ('group', 'haclient:x:990:\n'),
        ):
            with open(f'/etc/{name}', encoding='utf-8') as f:
                text = f.read()
            self.put(
                node, f'etc/{name}', text if line.partition(':')[0] + ':' in text else text + line
            )
        self.spawn(
            node,
            [
                'unshare',
                '-m',
                '-u',
                'sh',
                '-c',
                HOLDER.replace('NODE', node).replace('HERE', self.here(node)),
            ],
            f'{node}.holder',
        )
        self.wait('its mounts', lambda: os.path.exists(f'{self.here(node)}/holder'))

    def set_up(self):
        self.make_net()
        self.env.update(
            PCMK_logfacility='none', PCMK_logfile='none', SYSTEMCTL_FORCE_BUS='1'
        )  # units.c has no private socket
        sh('truncate', '-s', '16M', f'{self.dir}/disk')
        sh('mkfs.ext4', '-q', '-F', f'{self.dir}/disk')
        units = build_helper('units', '-lsystemd', '-lbpf')
        for node in self.names:
            self.prepare(node)
            # Each node needs its own device, because exclusive opens are kernel-wide.
            self.loops.append(loop_device.attach(f'{self.dir}/disk'))
            os.symlink(self.loops[-1], f'{self.here(node)}/run/disk')
            self.spawn_on_host(
                self.enter(
                    node,
                    units,
                    '/run/dbus/system_bus_socket',
                    '-',
                    '/sys/fs/bpf',
                    '/run/systemd',
                    self.probe,
                    'respond',
                    node,
                    str(PORT),
                ),
                f'{node}.units',
            )
            self.wait(
                'its socket',
                lambda n=node: os.path.exists(f'{self.here(n)}/run/dbus/system_bus_socket'),
            )
            self.spawn_on_host(self.enter(node, 'corosync', '-f'), f'{node}.corosync')
        try:
            for node in self.names:
                self.wait(
                    'Corosync',
                    lambda n=node: self.ask(n, 'corosync-cfgtool', '-s').returncode == 0,
                    20,
                )
                self.spawn_on_host(self.enter(node, 'pacemakerd', '-f'), f'{node}.pacemaker')
            self.wait(
                'Pacemaker',
                lambda: self.ask('n1', 'crm_resource', '--list').stdout.count('Started') == 4,
            )
        except Failure as error:
            raise Skipped(f'Pacemaker does not start here: {error}') from None
        threading.Thread(target=self.watch_for_duplicates, daemon=True).start()

    def start(self, node, programs=None):
        mount = f'mount -t cgroup2 -o {self.cgroups()[1]} cgroup2 /sys/fs/cgroup; exec "$@"'
        self.agents[node] = self.spawn_on_host(
            self.enter(
                node,
                'sh',
                '-c',
                mount,
                'sh',
                f'{BIN}/holdfastd',
                '--config',
                f'{self.dir}/{node}/conf',
                '--node',
                node,
            ),
            f'{node}.log',
        )

    def begin(self, node, *options):
        return self.spawn_on_host(
            self.enter(node, f'{BIN}/holdfast', '--socket', self.socket(node), *options),
            f'{node}.cutover',
        )

    def imported(self):
        """Returns the imported configuration. It accepts the risk of split brain, because there is
        no watchdog and no shared disk.
        """
        self.begin('n1', 'import', '--stopped', '--output', f'{self.dir}/new.conf').wait(60)
        with open(f'{self.dir}/new.conf', encoding='utf-8') as f:
            text = re.sub(r'(?ms)^quorum_disk = {.*?^};|^\twatchdog = .*?$', '', f.read())
        text = text.replace('cluster = {', 'cluster = {\n\tarbiter = [ "10.90.0.254" ];')
        return text.replace(
            'autostart = false;', 'autostart = false; accept_split_brain_risk = true;'
        )

    def mounted(self):
        """Returns the nodes on which the disk is mounted."""
        found = []
        for node in self.names:
            with open(f'{self.here(node)}/holder', encoding='ascii') as f, open(
                f'/proc/{f.read().strip()}/mounts', encoding='utf-8'
            ) as mounts:
                found += [node] if f' {self.DISK} ' in mounts.read() else []
        return found

    def served(self):
        """Returns the nodes on which the systemd unit runs, each with its number of starts."""
        output = {}
        for node in self.names:
            with open(f'{self.dir}/{node}.units', encoding='utf-8') as f:
                output[node] = f.read().split()
        return {
            node: words.count('started')
            for node, words in output.items()
            if words[-1:] == ['started']
        }

    def watch_for_duplicates(self):
        """Records when the disk or the systemd unit is active on two nodes.

        Two consecutive samples must both show this, because the resource can move while one sample
        is taken.
        """
        while not self.ended:
            with contextlib.suppress(OSError):  # the cluster may be in the middle of its teardown
                self.duplicates += [
                    sample.__name__
                    for sample in (self.mounted, self.served)
                    if len(sample()) > 1 and len(sample()) > 1
                ]
            time.sleep(0.01)

    def close(self):
        for loop in self.loops:  # the device is released with its last unmount
            sh('losetup', '-d', loop, check=False)
        super().close()

    def owners(self):
        """Returns the nodes that run the group, and checks that all its resources run on the same
        nodes.
        """
        found = [
            node
            for node in self.names
            if os.path.exists(f'{self.here(node)}/run/resource-agents/Dummy-app.state')
        ]
        check(
            found == self.mounted() == list(self.served()),
            f'the program runs on {found}, the disk is on {self.mounted()}, the unit on '
            f'{self.served()}',
        )
        return found


def follow(c, owner):
    """Checks that `holdfast observe` reports Pacemaker's actions, their reasons, and the actions
    that Holdfast would have taken.
    """

    def result():
        with open(f'{c.dir}/n1.observe', encoding='utf-8') as f:
            return f.read()

    observer = c.spawn_on_host(c.enter('n1', f'{BIN}/holdfast', 'observe'), 'n1.observe')
    c.wait(
        'it to see the group',
        lambda: f'group web: owned by {owner}' in result()
        and re.search(f'{VIP}: owned by ', result()),
    )
    c.ask('n1', 'crm_standby', '-N', owner, '-v', 'on')
    c.wait(
        'it to see the failover',
        lambda: re.search(
            f'group web: moved from {owner} to .* Reason: {owner} is on standby', result()
        )
        and f'{VIP}: moved from ' in result(),
    )
    c.ask('n1', 'crm_standby', '-N', owner, '-D')
    observer.send_signal(signal.SIGINT)
    check(observer.wait(60) == 1, 'the exit status is not 1')
    check(
        re.search(
            r'group web: would run on n\d after .* plus the time to stop and start its services',
            result(),
        ),
        f'it tells {result()}',
    )


@pytest.mark.serial
def test_cutover_from_keepalived(use_cluster):
    """Cuts over from keepalived and rolls back. In each direction, the command is killed midway,
    and its detached process completes the steps.
    """
    require_dependency('daemons')
    c = use_cluster(Old())
    c.set_up()
    watch = c.start_watch()
    c.wait('the client', lambda: watch.replies())
    since, outages = watch.now(), []
    c.install_holdfast()
    with open(f'{c.dir}/n1.keepalived', encoding='utf-8') as f:
        check(
            f.read().count('Entering MASTER') == 1 and c.active() == c.names,
            'keepalived has lost its address to Holdfast',
        )
    for options, moment, active, by in (
        ((), lambda: c.active() == ['n1'], [], 'holdfast'),
        (('--back',), lambda: c.active() == ['n1'], c.names, 'old'),
    ):
        outages.append(watch.outage_ms(since, watch.now()))
        since = watch.now()
        result = c.change(*options, kill_when=moment)
        check(
            result['done'] and result['groups'] == [{'group': 'web', 'by': by, 'node': 'n1'}],
            f'it tells {result}',
        )
        check(c.active() == active, f'keepalived runs on {c.active()}')
        check(not result['addresses'], f'the killed command left steps to do: {result}')
        check(
            bool(c.group('n2', 'web')['current']) == (by == 'holdfast'),
            'Holdfast has the group' if by == 'old' else 'Holdfast has no group',
        )
    # Holdfast no longer manages the address, so stopping it must not remove the address.
    c.signal('n1', signal.SIGTERM)
    c.agents['n1'].wait(20)
    c.start('n1')
    c.wait_members('n1', c.names)
    outages.append(watch.outage_ms(since, watch.now()))
    check(max(outages) <= MAX_OUTAGE_MS, f'without service for {outages} ms')
    check(
        not watch.overlap_ms(0, watch.now()),
        f'two had the address for {watch.overlap_ms(0, watch.now())} ms',
    )
    report(
        'without service: beside keepalived {:.0f} ms, to Holdfast {:.0f} ms, '
        'back {:.0f} ms'.format(*outages)
    )


@pytest.mark.serial
def test_cutover_is_a_transaction(use_cluster, tmp_path):
    """A refused or failed cutover leaves keepalived in charge, and notify scripts run in order."""
    require_dependency('daemons')
    script = tmp_path / 'role'
    script.write_text(
        f'#!/bin/sh\ntrap "" TERM\n[ $2 = stop ] && [ -e {tmp_path}/slow ] && sleep 3\n'
        f'echo "${{HOLDFAST_NODE:+holdfast-}}$2" >>{tmp_path}/$1\n'
    )
    script.chmod(0o755)
    roles = 'master', 'backup', 'fault', 'stop'
    c = use_cluster(Old(''.join(f' notify_{r} "{script} NODE {r}" root\n' for r in roles)))
    c.set_up()
    c.install_holdfast()

    def calls(node):
        return (tmp_path / node).read_text().split()

    def expect_failure(file, old, new, message):
        path = Path(c.unit_directory('n1'), file)
        original = path.read_text()
        path.write_text(original.replace(old, new))
        c.expect_failure(c.begin('n1', 'cutover', '--yes'), message)
        path.write_text(original)
        c.wait_served_by_n1()

    expect_failure(
        'etc/keepalived.conf', ' priority', ' use_vmac\n priority', 'Nothing was changed'
    )
    assert set(calls('n1') + calls('n2')) <= {'master', 'backup', 'fault'}
    waiting = ['env', 'HOLDFAST_GROUP=web', 'sh', '-c', 'sleep 1000; :', 'until-cutover']
    foreign_call = c.spawn('sw', waiting, 'sw.notify')
    expect_failure('usr/bin/systemctl', 'stop) order=stop', 'stop) exit 1', 'was rolled back')
    assert foreign_call.poll() is None, 'a call of another cluster on this host was cancelled'
    assert not any(call.startswith('holdfast') for call in calls('n1'))
    (tmp_path / 'slow').touch()
    c.change()
    c.wait('the MASTER script', lambda: 'stop' in calls('n1')[:-1])
    assert calls('n1')[-1] == 'holdfast-master' and VIP in c.addresses('n1')
    assert 'holdfast-backup' not in calls('n1'), 'a call of the failed cutover has run'


@pytest.mark.serial
def test_cutover_is_undone_if_the_address_does_not_answer(use_cluster):
    """The switch drops the traffic of the floating IP while only Holdfast has the address."""
    require_dependency('daemons')
    c = use_cluster(Old())
    c.set_up()
    c.install_holdfast()
    process = c.run_until_checkpoint(BEFORE_LOCAL_STOP)
    assert c.active() == ['n1'] and c.group('n1', 'web')['served']
    rule = f'chain lost {{ type filter hook forward priority 0; ip daddr {VIP} drop; }}'
    c.run_in('sw', 'nft', f'table bridge lost {{ {rule}; }}')
    c.resume()
    c.expect_failure(process, f'{VIP} no longer answers on the network. The cutover was rolled')
    c.run_in('sw', 'nft', 'delete table bridge lost')
    c.wait_served_by_n1()


@pytest.mark.parametrize('settings', ['', USE_VMAC], ids=['plain', 'vmac'])
def test_cutover_killed_at_each_step(use_cluster, settings):
    """All processes of the cutover and of its rollback are killed before and after each step."""
    require_dependency('daemons')
    c = use_cluster(Old(settings))
    c.set_up()
    c.install_holdfast()
    watch, kills = c.start_watch(), 0
    for checkpoint in itertools.count(1):
        before = kills
        for options, running in (((), []), (('--back',), c.names)):
            if process := c.run_until_checkpoint(checkpoint, *options):
                c.kill_cutover()
                process.wait()
                c.resume()
                kills += 1
                time.sleep(SETTLE_TIME)
                c.wait_served_by_n1()
                # After a reboot, an enabled keepalived must not be a second owner.
                assert not (c.group('n1', 'web')['current'] and c.enabled())
                assert c.change(*options)['done']
            assert c.active() == c.enabled() == running
            c.wait_served_by_n1()
        if kills == before:
            break
    assert kills == 11
    assert not watch.overlap_ms(0, watch.now())


@pytest.mark.parametrize('options, running', [((), []), (('--back',), ['n1', 'n2'])])
def test_cutover_waits_for_the_script_of_a_killed_one(use_cluster, options, running):
    require_dependency('daemons')
    c = use_cluster(Old())
    c.set_up()
    c.install_holdfast()
    killed = c.run_until_checkpoint(1)  # n2 is about to stop keepalived
    c.kill_cutover()
    killed.wait()
    again = c.begin('n1', 'cutover', '--yes', *options)

    def waits_for_a_lock():
        pids = sh('ip', 'netns', 'pids', c.ns('n2')).stdout.split()
        return any(name == b'flock\n' and str(p) in pids for p, name in read_all_processes('comm'))

    c.wait('it to wait or to end', lambda: waits_for_a_lock() or again.poll() is not None)
    c.resume()
    assert again.wait(180) == 0
    log = Path(c.dir, 'n2.log')
    c.wait('the old script', lambda: b'keepalived-stop on n2 finished' in log.read_bytes())
    assert c.active() == c.enabled() == running
    c.wait_served_by_n1()


def test_cutover_with_virtual_mac(use_cluster):
    """A client with a static ARP entry is served before and after the cutover and the rollback."""
    require_dependency('daemons')
    c = use_cluster(Old(USE_VMAC))
    c.set_up()
    add_static_neighbour(c, VIP, MACS[VIP])
    # Exit status 0 means that the address had one owner, here on the local macvlan interface.
    assert c.begin('n1', 'observe', '--for', '2s').wait(60) == 0
    c.install_holdfast()
    assert c.begin('n1', 'cutover', '--dry-run', '--yes').wait(60) == 0
    c.wait_served_by_n1()
    # The backup's own macvlan interface must not hide the master's reply from Holdfast.
    assert c.cli('n2', 'group', 'start', 'web', 'n2', '--wait', check=False).returncode
    c.cli('n2', 'group', 'stop', 'web', '--wait')
    c.wait_served_by_n1()
    (address,) = c.change()['addresses']
    assert address['answers'] and address['measured'] and not address['two'] and not c.active()
    c.wait_served_by_n1()
    assert MACS[VIP] in unicast_filter(c, 'n1') and 'vrrp' not in c.ip('n1', 'link').stdout
    c.cli('n1', 'group', 'move', 'web', 'n2', '--wait')
    c.wait('n2 to answer', lambda: c.address_owners() == ['n2'] and ping(c, 'c', VIP))
    # keepalived leaves these settings behind until the next boot. Holdfast must not depend on them.
    settings = [f'net.ipv4.conf.eth0.{name}' for name in ('arp_ignore', 'arp_filter')]
    assert c.run_in('n2', 'sysctl', '-n', *settings).stdout.split() == ['1', '1']
    c.ip('c', f'neigh del {VIP} dev eth0')
    assert resolve(c, 'c', VIP) == MACS[VIP]
    c.run_in('n2', 'sysctl', '-qw', *(f'{setting}=0' for setting in settings))
    assert resolve(c, 'c', VIP) == MACS[VIP]
    add_static_neighbour(c, VIP, MACS[VIP])
    (back,) = c.change('--back')['addresses']
    assert back['answers'] and c.active() == c.names
    c.wait_served_by_n1()
    report(f'without an owner: to Holdfast {address["nobody"]} s, back {back["nobody"]} s')


class CrosswiseMasters(Old):
    """Each node is the master of one instance. n2's instance has an excluded address, and both of
    its addresses are in a subnet in which the nodes have no address."""

    FOREIGN = '10.9.9.9', '10.9.9.10'

    def keepalived_config(self, node, peer):
        return super().keepalived_config(node, peer) + (
            'vrrp_instance db { interface eth0\n virtual_router_id 52\n'
            f' priority {self.PRIORITIES[peer]}\n'
            f' virtual_ipaddress {{ {self.FOREIGN[0]}/24 }}\n'
            f' virtual_ipaddress_excluded {{ {self.FOREIGN[1]}/24 }}\n}}\n'
        )


def test_cutover_with_crosswise_masters(use_cluster):
    """The removal of a subnet's first address also removes the others. All must come back, and no
    group may fail back to n2 while keepalived runs on n1."""
    require_dependency('daemons')
    c = use_cluster(CrosswiseMasters())
    c.set_up()
    c.ip('c', 'addr add 10.9.9.254/24 dev eth0')
    c.wait('the master of db', lambda: c.FOREIGN[0] in c.addresses('n2'))
    c.install_holdfast()
    result = c.change()
    assert [group['node'] for group in result['groups']] == ['n1', 'n1']
    c.wait_served_by_n1([VIP, *c.FOREIGN])
    c.change('--back')
    c.wait('n2 to preempt', lambda: set(c.FOREIGN) <= set(c.addresses('n2')))
    c.wait_served_by_n1()


def test_cutover_with_two_masters_or_none(use_cluster, tmp_path):
    """A cutover is refused while keepalived is in the FAULT state, and ends a split brain."""
    require_dependency('daemons')

    class Checked(Old):
        def keepalived_config(self, node, peer):
            script = f'script "/usr/bin/test ! -e {tmp_path}/bad"\n user root'
            return f'vrrp_script up {{\n {script}\n}}\n' + super().keepalived_config(node, peer)

    c = use_cluster(Checked(' track_script { up }\n'))
    c.set_up()
    c.install_holdfast()
    (tmp_path / 'bad').touch()
    c.wait('the FAULT state', lambda: not c.address_owners())
    c.expect_failure(c.begin('n1', 'cutover', '--yes'), 'Nothing was changed')
    (tmp_path / 'bad').unlink()
    rule = 'chain vrrp { type filter hook forward priority 0; ip protocol vrrp drop; }'
    c.run_in('sw', 'nft', f'table bridge apart {{ {rule}; }}')
    c.wait('two masters', lambda: c.address_owners() == c.names)
    c.wait('the health checks', lambda: not c.group('n1', 'web')['unmet_prerequisites'])
    assert c.change()['done']
    c.wait_served_by_n1()


def test_cutover_with_a_backup_outside_the_groups(use_cluster):
    """A third keepalived becomes master when the local one stops. With nopreempt it stays master,
    so the undo must not wait for the local keepalived."""
    require_dependency('daemons')

    class Multicast(Old):
        def keepalived_config(self, node, peer):
            return re.sub(r' unicast_peer.*\n', '', super().keepalived_config(node, peer))

        def start_unit(self, node):
            # With nopreempt, n2 would stay master if its keepalived won the first election.
            if node == 'n2' and node not in self.unit:
                self.wait('n1 to become master', lambda: self.has_address('n1'))
            super().start_unit(node)

    c = use_cluster(Multicast(' nopreempt\n'))
    c.set_up()
    c.install_holdfast()
    path = Path(c.unit_directory('n1'), 'etc/keepalived.conf')
    original = path.read_text()
    peers = f' unicast_peer {{\n{c.address("n2", 0)}\n10.90.0.77\n}}\n'
    path.write_text(original.replace(' priority', f'{peers} priority'))
    c.expect_failure(c.begin('n1', 'cutover', '--yes'), 'unicast_peer 10.90.0.77 is not')
    path.write_text(original)

    third = re.sub(r' unicast_src_ip.*\n', '', original).replace('priority 200', 'priority 150')
    c.write('keepalived.conf', third, 'c')
    c.daemon('keepalived', '-P', '-n', '-l', '-D', '-f', '/run/keepalived.conf', node='c')
    log = Path(c.dir, 'c.keepalived')
    c.wait('the third backup', lambda: 'Entering BACKUP' in log.read_text())
    c.expect_failure(c.begin('n1', 'cutover', '--yes'), f'{VIP} is also active on another host')
    c.wait('one owner', lambda: sum(VIP in c.addresses(n) for n in ('n1', 'n2', 'c')) == 1)


def test_failed_rollback_calls_the_master_script(use_cluster, tmp_path):
    """keepalived stays in the FAULT state, and its notify script has stopped the service."""
    require_dependency('daemons')
    script, calls = tmp_path / 'role', tmp_path / 'n1'
    script.write_text(f'#!/bin/sh\necho "${{HOLDFAST_NODE:+holdfast-}}$2" >>{tmp_path}/$1\n')
    script.chmod(0o755)
    roles = 'master', 'backup', 'fault'
    c = use_cluster(Old(''.join(f' notify_{r} "{script} NODE {r}" root\n' for r in roles)))
    c.set_up()
    c.install_holdfast()
    c.change()
    c.wait('the MASTER script', lambda: calls.read_text().endswith('holdfast-master\n'))
    calls.write_text('')
    c.ip('n1', 'link add down0 type veth peer name down1')
    c.settings += ' track_interface { down0 }\n'
    c.write('keepalived.conf', c.keepalived_config('n1', 'n2'))
    assert c.begin('n1', 'cutover', '--yes', '--back').wait(180) == 1
    assert 'Holdfast keeps the groups' in Path(c.dir, 'n1.cutover').read_text(encoding='utf-8')
    assert calls.read_text().split()[-2:] == ['fault', 'holdfast-master']
    assert not c.active()
    c.wait_served_by_n1()


@pytest.mark.serial
def test_cutover_from_pacemaker(use_cluster):
    """The service keeps running when Holdfast takes over.

    The rollback is killed at the moment when neither cluster manager runs the group.
    """
    require_dependency('pacemaker')
    c = use_cluster(OldPacemaker())
    c.set_up()
    watch = c.start_watch()
    c.wait('the client', lambda: watch.replies())
    follow(c, c.owners()[0])
    since, outages = watch.now(), []
    c.install_holdfast()
    owner = c.owners()
    state = os.stat(f'{c.here(owner[0])}/run/resource-agents/Dummy-app.state').st_ctime_ns
    unit = c.served()
    result = c.change()
    check(
        result['done']
        and result['groups'] == [{'group': 'web', 'by': 'holdfast', 'node': owner[0]}],
        f'it tells {result}',
    )
    check(
        c.owners() == owner and c.served() == unit,
        f'the unit has started again: {c.served()}, before {unit}',
    )
    check(
        os.stat(f'{c.here(owner[0])}/run/resource-agents/Dummy-app.state').st_ctime_ns == state,
        'the program has started again',
    )
    outages.append(watch.outage_ms(since, watch.now()))
    since = watch.now()
    c.cli('n1', 'group', 'move', 'web', '--wait')
    check(c.owners() != owner and len(c.owners()) == 1, f'the program runs on {c.owners()}')
    moved = watch.outage_ms(since, watch.now())
    since = watch.now()
    result = c.change('--back', kill_when=lambda: not c.group('n1', 'web')['current'])
    check(result['done'] and result['groups'][0]['by'] == 'old', f'it tells {result}')
    check(
        len(c.owners()) == 1 and not c.group('n1', 'web')['current'],
        f'the program runs on {c.owners()}',
    )
    outages.append(watch.outage_ms(since, watch.now()))
    # Pacemaker would need 5 s for the rollback if Holdfast did not speed it up.
    check(
        outages[0] <= MAX_OUTAGE_MS and outages[1] <= 4 * MAX_OUTAGE_MS,
        f'without service for {outages} ms',
    )
    # Pacemaker's agents are scripts that slow down under load, so only the best of several attempts
    # must meet the limit.
    for _ in range(TRIES):
        if outages[1] > MAX_OUTAGE_MS:
            check(c.change()['done'], 'Holdfast does not take it again')
            since = watch.now()
            check(
                c.change('--back')['done'] and len(c.owners()) == 1,
                f'the program runs on {c.owners()}',
            )
            outages[1] = watch.outage_ms(since, watch.now())
    check(outages[1] <= MAX_OUTAGE_MS, f'back: without service for {outages[1]} ms')
    # Pacemaker must have taken the group back cleanly, and not as recovery from a failed monitor
    # operation.
    seen = c.ask('n1', 'crm_mon', '-1').stdout
    check('Failed' not in seen, f'Pacemaker took the way back for a failure: {seen}')
    check(
        not watch.overlap_ms(0, watch.now()),
        f'two had the address for {watch.overlap_ms(0, watch.now())} ms',
    )
    check(not c.duplicates, f'two had the disk or the unit: {c.duplicates[:3]}')
    report(
        f'without service: to Holdfast {outages[0]:.0f} ms, moved by it {moved:.0f} ms, back '
        f'{outages[1]:.0f} ms'
    )


@pytest.mark.stress
def test_pacemaker_cutover_killed_at_each_step(use_cluster):
    """The cutover and its rollback are killed, with their detached process, before and after each
    change in Pacemaker."""
    require_dependency('pacemaker')
    c = use_cluster(OldPacemaker())
    c.set_up()
    c.install_holdfast()
    watch, kills = c.start_watch(), 0

    def wait_served_by_one_node():
        c.wait('the address to answer', lambda: ping(c, 'c', VIP))
        assert len(c.owners()) == 1 and c.address_owners() == c.owners()

    for checkpoint in itertools.count(1):
        before = kills
        for options, manager in (((), 'holdfast'), (('--back',), 'old')):
            if process := c.run_until_checkpoint(checkpoint, *options):
                c.kill_cutover()
                process.wait()
                c.resume()
                kills += 1
                time.sleep(SETTLE_TIME)
                wait_served_by_one_node()
                result = c.change(*options)
                assert result['done'] and result['groups'][0]['by'] == manager
            wait_served_by_one_node()
        if kills == before:
            break
    assert kills == 6
    assert not watch.overlap_ms(0, watch.now()) and not c.duplicates
