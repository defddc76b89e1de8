# SPDX-License-Identifier: GPL-3.0-or-later
"""Sets up a cluster on new VMs (two, or MACHINES=3) with Ansible over ssh and sudo, and updates it
while a client is served.

The updates use the package's playbook, needrestart and holdfast-reboot.service. The VMs really
reboot.
"""
import contextlib
import glob
import itertools
import json
import os
import re
import signal
import subprocess
import tempfile
import time

import pytest

from vm_service import NODES, map_nodes, guest, lab, on_both, package, is_cluster_online, wait

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

ADDRESS = '10.77.0.100'
WORKSTATION = lab.LAB + '-ansible/run/desk'  # files on the administrator's workstation
EXAMPLES = WORKSTATION + '/usr/share/holdfast/examples'
MONITOR = 'holdfast_more=monitors=({type="ping";name="gateway";addresses="10.77.0.254";});'
# A long detection time, because an emulated machine that is running Python may send its heartbeats
# late.
TIMES = 'holdfast_detection_time=2s'
# Restores the parts of a normal installation that the image omits to boot faster. No APT repository
# is reachable from the VMs.
PREPARE_MACHINE = """useradd -m -s /bin/bash admin && install -d -o admin ~admin/.ssh && \
echo '%s' >~admin/.ssh/authorized_keys
echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
ip route add default via 10.77.0.254
systemctl unmask systemd-logind systemd-user-sessions && \
systemctl start ssh systemd-logind systemd-user-sessions; sync"""


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.use_image('-ansible', 'openssh-server sudo needrestart unattended-upgrades')
    machines.diagnostics += '; journalctl -n 20 -u holdfast-reboot'
    machines.start(len(NODES), set_up)


def set_up():
    os.makedirs(WORKSTATION)
    lab.sh(['dpkg-deb', '-x', package(), WORKSTATION])
    lab.sh(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', WORKSTATION + '/key'])
    with open(WORKSTATION + '/key.pub', encoding='ascii') as key:
        on_both(PREPARE_MACHINE % key.read().strip())
    reported = {
        'ansible_user': 'admin',
        'ansible_ssh_private_key_file': WORKSTATION + '/key',
        'ansible_python_interpreter': '/usr/bin/python3',
        'ansible_ssh_common_args': '-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null',
        'holdfast_package': os.path.realpath(package()),
        'holdfast_cluster': 'front',
        'holdfast_ip': ADDRESS + '/24',
        'holdfast_arbiter': '10.77.0.254' if len(NODES) == 2 else '',
    }
    with open(WORKSTATION + '/inventory.json', 'w', encoding='ascii') as inventory:
        json.dump(
            {
                'front': {
                    'hosts': {f'vm{i}': {'ansible_host': f'10.77.0.{i}'} for i in NODES},
                    'vars': reported,
                }
            },
            inventory,
        )


def run_playbook(book, *variables):
    """Runs a playbook. Returns the number of changes reported for each machine, in ascending
    order."""
    env = dict(
        os.environ,
        ANSIBLE_ROLES_PATH=WORKSTATION + '/usr/share/ansible/roles',
        ANSIBLE_HOME=WORKSTATION + '/home',
        ANSIBLE_PIPELINING='1',
        ANSIBLE_TIMEOUT='60',
        ANSIBLE_NOCOLOR='1',
        LC_ALL='C.UTF-8',
    )
    output = lab.sh(
        [
            *lab.ns('ansible-playbook'),
            '-i',
            WORKSTATION + '/inventory.json',
            f'{EXAMPLES}/{book}',
            *('-e' + v for v in variables),
        ],
        env=env,
    )
    return sorted(int(n) for n in re.findall(r'(?m)^vm\d +: ok=.* changed=(\d+)', output))


@contextlib.contextmanager
def pinged(address):
    """Pings `address` during the `with` block. Yields a list that receives the start and end times
    of the longest gap between replies when the block ends.
    """
    longest, begin = [], time.time()
    with tempfile.TemporaryFile('w+') as output, subprocess.Popen(
        lab.ns(f'ping -D -i 0.2 {address}'), stdout=output, stderr=subprocess.DEVNULL
    ) as ping:
        try:
            yield longest
        finally:
            ping.send_signal(signal.SIGINT)
            ping.wait()
        output.seek(0)
        times = [
            begin,
            *map(float, re.findall(r'\[([\d.]+)\] \d+ bytes from', output.read())),
            time.time(),
        ]
        longest += max(itertools.pairwise(times), key=lambda gap: gap[1] - gap[0])


def read_boot_id(i):
    with contextlib.suppress(lab.Fail):
        return guest(i, 'cat /proc/sys/kernel/random/boot_id', 10, check=False)
    return None


@contextlib.contextmanager
def expect_rolling_reboot():
    """Checks that every machine reboots, never two at once, and that clients do not wait for any
    reboot.
    """
    before = map_nodes(read_boot_id)
    with contextlib.ExitStack() as pings:
        service, *machines = (
            pings.enter_context(pinged(address))
            for address in (ADDRESS, *(f'10.77.0.{i}' for i in NODES))
        )
        yield
        wait(
            'each machine to reboot',
            lambda: all(now and now != then for now, then in zip(map_nodes(read_boot_id), before)),
        )
        wait('the cluster', is_cluster_online)
    for one, other in itertools.pairwise(sorted(machines)):
        assert one[1] < other[0], f'two machines were away together for {one[1] - other[0]:.0f} s'
    silence, away = service[1] - service[0], min(end - begin for begin, end in machines)
    assert (
        silence < away / 2
    ), f'clients waited for {silence:.1f} s, and a machine was away for {away:.0f} s'
    print(
        f'each machine was away for {away:.0f} s or more, clients waited for {silence:.1f} s at '
        'most',
        flush=True,
    )


def daemon_pids():
    return on_both('systemctl show -P MainPID holdfast')


# ---- tests; each builds on the state that the previous one left ----


def test_playbook_creates_cluster():
    """The manual's playbook turns new machines into a cluster with a floating IP."""
    reported = run_playbook('ansible/site.yml', TIMES)
    assert (
        len(reported) == len(NODES) and reported[0]
    ), f'a new cluster is told as {reported} changes'
    lab.sh(lab.ns(f'ping -c 1 -w 5 {ADDRESS}'))


def test_change_is_applied_only_once():
    """A new monitor counts as one change and restarts no daemon. Repeating the playbook changes
    nothing.
    """
    before = daemon_pids()
    reported = run_playbook('ansible/site.yml', TIMES, MONITOR)
    assert sum(reported) == 1, f'one change is told as {reported}'
    assert all(
        'gateway' in output for output in on_both('holdfast monitor list')
    ), 'not every node has the new monitor'
    reported = run_playbook('ansible/site.yml', TIMES, MONITOR)
    assert reported == [0] * len(NODES), f'no change is told as {reported}'
    assert daemon_pids() == before, 'an agent was restarted'


def test_needrestart_skips_the_daemon():
    """After a library update, needrestart restarts other services that use the library, but not the
    daemon.
    """
    units = 'systemctl show -P MainPID holdfast neighbour'
    guest(
        1,
        'systemd-run --unit neighbour -E LD_PRELOAD=$(ls /usr/lib/*/libconfig.so.*[0-9] | head -n '
        '1) sleep infinity',
    )
    agent, other = guest(1, units).split()
    output = guest(
        1,
        '''file=$(realpath /usr/lib/*/libconfig.so.*[0-9] | head -n 1) && cp $file $file.new && \
mv $file.new $file
        needrestart -l -r a 2>&1''',
    )
    now = guest(1, units).split()
    assert (
        'holdfast.service' in output and now[0] == agent and now[1] != other
    ), f'the agent and another service were {agent} and {other}, and are {now}: {output}'


def test_rolling_reboot():
    """The update playbook reboots the machines one at a time."""
    on_both('touch /run/reboot-required')
    with expect_rolling_reboot():
        run_playbook('reboot-ansible.yml')


def test_simultaneous_kernel_update():
    """All machines get a new kernel and reboot by themselves.

    On the first machine unattended-upgrades signals that a reboot is required, and on the others
    needrestart does.
    """
    start = 'systemctl start --no-block holdfast-reboot'
    (path,) = glob.glob(lab.CACHE + '/kernel/boot/vmlinuz-*')
    release = path.rpartition('vmlinuz-')[2].encode()
    with open(path, 'rb') as old, open(WORKSTATION + '/vmlinuz', 'wb') as new:
        new.write(old.read().replace(release, b'9' + release[1:]))
    guest(NODES[0], '/etc/kernel/postinst.d/unattended-upgrades')
    for i in NODES[1:]:
        lab.put(i, WORKSTATION + '/vmlinuz', '/boot/vmlinuz-new')
    with expect_rolling_reboot():
        on_both(start)


def test_reboots_only_once():
    """If a machine still runs its old kernel after an automatic reboot, it is not rebooted again
    every night."""
    before = map_nodes(read_boot_id)
    assert 'KSTA: 3' in guest(2, 'needrestart -b -k'), 'needrestart sees no newer kernel'
    guest(2, 'systemctl start holdfast-reboot')
    assert is_cluster_online() and map_nodes(read_boot_id) == before, 'it has left the cluster'
