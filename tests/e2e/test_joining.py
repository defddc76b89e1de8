# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests `holdfast setup` and `holdfast join` on newly installed machines.

Each machine has its own /etc, /run and host name. A fake systemctl tells the test to start the
daemon. The client acts as the gateway.
"""
import contextlib
import os
import re

import pytest

import execs
from lib import BIN, EXIT_HOT_RESTART, check, report, sh
from test_arbiter import FreshMachines

pytestmark = pytest.mark.root

JOIN_INSTRUCTIONS = re.compile(r'holdfast join (\S+)\s+When prompted, enter this code: (\S+)')


def all_command_lines():
    """Yields the command line of every process, as any local user can read it."""
    for pid in filter(str.isdigit, os.listdir('/proc')):
        with contextlib.suppress(OSError), open(f'/proc/{pid}/cmdline', 'rb') as f:
            yield f.read()


def process_uid(pid):
    with open(f'/proc/{pid}/status', encoding='ascii') as f:
        return int(re.search(r'Uid:	(\d+)', f.read()).group(1))


def process_memory(pid):
    """Yields the writable memory of a process, as an attacker who compromises it would see it."""
    with open(f'/proc/{pid}/maps', encoding='ascii') as maps, open(
        f'/proc/{pid}/mem', 'rb', 0
    ) as mem:
        for line in maps:
            start, end = (int(n, 16) for n in line.split()[0].split('-'))
            if ' rw' in line:
                mem.seek(start)
                yield mem.read(end - start)


class SetupMachines(FreshMachines):
    code = None

    def __init__(self, nodes=2, **kw):
        super().__init__(nodes=nodes, **kw)
        # systemd sets this variable; it tells the daemon that it will be restarted.
        self.env['INVOCATION_ID'] = 'test'
        os.mkdir(f'{self.dir}/bin')
        with open(f'{self.dir}/bin/systemctl', 'w', encoding='ascii') as f:
            f.write(f'#!/bin/sh\n: > {self.dir}/$(hostname).starts\n')
        os.chmod(f'{self.dir}/bin/systemctl', 0o755)
        # On a physical machine, setup would enable the watchdog of the host that runs the tests.
        os.symlink('/bin/true', f'{self.dir}/bin/systemd-detect-virt')
        self.env['PATH'] = f'{self.dir}/bin:{BIN}:{self.env["PATH"]}'

    def make_host(self, name):
        super().make_host(name)
        if name in self.names:
            os.makedirs(f'{self.dir}/{name}.root/run/systemd/system')
            self.run_in(name, 'ip', 'route', 'add', 'default', 'via', '10.0.0.254')

    def begin(self, node, *command, stdin='/dev/null'):
        """Starts a holdfast command in the background. said() returns its output."""
        log = f'{node}.{command[0]}'
        open(f'{self.dir}/{log}', 'w', encoding='ascii').close()
        return self.spawn(
            node,
            [
                'nsenter',
                '-t',
                str(self.responders[node].pid),
                '-m',
                '-u',
                f'{BIN}/holdfast',
                *command,
            ],
            log,
            stdin,
        )

    def begin_join(self, node, address, code):
        """Starts `holdfast join` and supplies the join code on standard input, as an administrator
        would.
        """
        self.code = code.encode()
        execs.secrets[self.code] = 'the code of a machine that joins'
        with open(f'{self.dir}/code', 'w', encoding='ascii') as f:
            f.write(code)
        return self.begin(node, 'join', address, '--yes', stdin=f.name)

    def said(self, node, command):
        with open(f'{self.dir}/{node}.{command}', encoding='utf-8') as f:
            return f.read()

    def command(self, but=(), of='setup'):
        """Waits for a command on n1 to print join instructions. Returns the address and the
        code."""
        return self.wait(
            'a code',
            lambda: [
                m.groups()
                for m in JOIN_INSTRUCTIONS.finditer(self.said('n1', of))
                if m.groups() not in but
            ],
        )[-1]

    def lose(self, node):
        """Replaces a node with a blank machine that has the same name and addresses."""
        self.kill_agent(node)
        del self.agents[node]
        self.on(node, 'holdfastd', '--cleanup', check=False)
        sh(
            'sh',
            '-c',
            f'rm -rf {self.dir}/{node}.starts {self.dir}/{node}.root/etc/holdfast/* '
            f'{self.dir}/{node}.root/var/* {self.dir}/{node}.root/run/holdfast',
        )

    def ended(self, process, what):
        """Waits for a command to exit, and returns its status.

        Meanwhile it starts daemons as systemd would, and checks that no command line exposes the
        join code.
        """

        def done():
            check(
                not [a for a in all_command_lines() if self.code and self.code in a],
                'every local user can read the code',
            )
            for n in [
                n for n, agent in self.agents.items() if agent.poll() in (-9, EXIT_HOT_RESTART)
            ]:
                del self.agents[n]
            for n in self.names:
                if os.path.exists(f'{self.dir}/{n}.starts') and n not in self.agents:
                    self.agents[n] = self.spawn(
                        n,
                        [
                            'nsenter',
                            '-t',
                            str(self.responders[n].pid),
                            '-m',
                            '-u',
                            f'{BIN}/holdfastd',
                        ],
                        f'{n}.log',
                    )
            return process.poll() is not None

        self.wait(f'{what} to end', done, 150)
        return process.returncode

    def join(self, node, address, code):
        """Runs `holdfast join`, and returns its exit status and output."""
        code = self.ended(self.begin_join(node, address, code), 'join')
        return code, self.said(node, 'join')

    def connect_without_code(self, node, address):
        """Connects without a join code, and returns the pid of the process on n1 that handles the
        connection.
        """
        self.spawn(
            node, ['bash', '-c', f'exec 3<>/dev/tcp/{address}; exec sleep 60'], f'{node}.knock'
        )

        def untrusted_processes():
            for pid in filter(str.isdigit, os.listdir('/proc')):
                with contextlib.suppress(OSError):
                    if (
                        os.readlink(f'/proc/{pid}/exe').endswith('/holdfast-setup')
                        and os.stat(f'/proc/{pid}/ns/net').st_ino == home
                        and process_uid(pid) == 65534
                    ):
                        yield pid

        home = os.stat(f'/proc/{self.responders["n1"].pid}/ns/net').st_ino
        return self.wait('somebody to speak to a stranger', lambda: list(untrusted_processes()))[0]

    def is_unconfigured(self):
        return not [
            n
            for n in self.names
            for f in ('key', 'holdfast.conf')
            if os.path.exists(f'{self.dir}/{n}.root/etc/holdfast/{f}')
        ]


def test_setup_and_join(use_cluster):
    """Two commands create a two-node cluster with two networks and a reachable floating IP."""
    c = use_cluster(SetupMachines(links=2))
    c.make_net()
    setup = c.begin('n1', 'setup', '--yes')
    address, code = c.command()
    check(address == '10.0.0.1', address)
    joined = c.begin_join('n2', address, code)
    check(
        c.ended(setup, 'setup') == 0 and c.ended(joined, 'join') == 0,
        c.said('n1', 'setup') + c.said('n2', 'join'),
    )
    for n in c.names:
        c.wait(
            f'{n} to be healthy',
            lambda n=n: c.on(n, f'{BIN}/holdfast', 'status', check=False).returncode == 0,
        )
        output = c.on(n, f'{BIN}/holdfast', 'status').stdout
        check(output.startswith('healthy: all groups are online'), output)
        check('for full protection, add ' in output and 'network' not in output, output)
    with open(f'{c.dir}/n2.root/etc/holdfast/holdfast.conf', encoding='utf-8') as f:
        text = f.read()
    for n in c.names:
        assert os.stat(f'{c.dir}/{n}.root/etc/holdfast/holdfast.conf').st_mode & 0o777 == 0o600
    check(
        '"10.0.0.2", "10.1.0.2"' in text
        and 'arbiter = "10.0.0.254"; detection_time = "240ms"' in text,
        text,
    )
    vip = re.search(r'type = "fip".*address = "([0-9.]+)/24"', text).group(1)
    c.run_in('c', 'ping', '-c', '1', '-W', '5', vip)
    again = c.join('n2', address, code)
    check(again[0] == 1 and 'is already in a cluster' in again[1], again)
    report(f'clients reach {vip}')


@pytest.mark.slow
def test_setup_and_join_warn_about_leased_addresses(use_cluster):
    c = use_cluster(SetupMachines(links=2))
    c.make_net()
    c.ip('n1', 'addr change 10.1.0.1/24 dev eth1 valid_lft 3600 preferred_lft 3600')
    c.ip('n2', 'addr change 10.0.0.2/24 dev eth0 valid_lft 3600 preferred_lft 3600')
    setup = c.begin('n1', 'setup', '--yes', '--ip', '10.0.0.100/24')
    joined = c.begin_join('n2', *c.command())
    check(c.ended(setup, 'setup') == 0 and c.ended(joined, 'join') == 0, c.said('n1', 'setup'))
    for said, leased in (c.said('n1', 'setup'), '10.1.0.1'), (c.said('n2', 'join'), '10.0.0.2'):
        check(re.findall(r'address (\S+) .*DHCP', said) == [leased], said)


@pytest.mark.slow
def test_setup_skips_link_on_same_device(use_cluster):
    """Setup skips a second link on the same device. The second network of n2 is stacked on its
    first interface, like a VLAN on a bond.
    """
    c = use_cluster(SetupMachines(links=2))
    c.make_net()
    c.ip(
        'n2',
        'addr flush dev eth1',
        'link add mv0 link eth0 up type macvlan',
        'addr add 10.1.0.2/24 dev mv0',
    )
    setup = c.begin('n1', 'setup', '--yes', '--ip', '10.0.0.100/24')
    joined = c.begin_join('n2', *c.command())
    check(c.ended(setup, 'setup') == 0 and c.ended(joined, 'join') == 0, c.said('n1', 'setup'))
    said = c.said('n1', 'setup')
    check('mv0 of n2 is not used for heartbeats' in said and '10.1.0.2' not in said, said)


@pytest.mark.slow
def test_failed_join_changes_nothing(use_cluster):
    """When a join fails, both sides print a remedy and no file is written. The next join code
    works.
    """
    c = use_cluster(SetupMachines())
    c.make_net()
    none = c.join('n2', '10.0.0.1', 'k7qm-x2vd-9ahr')
    check(none[0] == 1 and 'is not listening at' in none[1], none)
    mistyped = c.join('n2', '10.0.0.1', 'k7qm-x2vd')
    check('is not a valid join code' in mistyped[1], mistyped)
    setup = c.begin('n1', 'setup', '--yes', '--cluster', 'front', '--ip', '10.0.0.100/24')
    first = c.command()
    wrong = c.join('n2', '10.0.0.1', 'k7qm-x2vd-9ahr')
    check(wrong[0] == 1 and 'rejected this code' in wrong[1] and setup.poll() is None, wrong)
    c.on('n2', 'hostname', 'n1')
    taken = c.join('n2', *first)
    # Setup prints the remedy after it has rejected the machine, and before the next code.
    second = c.command(but=[first])
    check(
        taken[0] == 1
        and 'node n1 already exists' in taken[1]
        and 'hostnamectl' in c.said('n1', 'setup'),
        taken,
    )
    c.on('n2', 'hostname', 'n2')
    used = c.join('n2', *first)
    check(used[0] == 1 and 'rejected this code' in used[1], used)
    sh(
        'ip',
        'netns',
        'exec',
        c.ns('n2'),
        'nft',
        'add table inet f; add chain inet f in { type filter hook input priority 0; }; '
        'add rule inet f in udp dport 7410 drop',
    )
    blocked = c.join('n2', *second)
    check(blocked[0] == 1 and 'Open UDP port 7410' in blocked[1], blocked)
    check(
        c.ended(setup, 'setup') == 1 and 'Open UDP port 7410' in c.said('n1', 'setup'),
        c.said('n1', 'setup'),
    )
    check(c.is_unconfigured() and not c.agents, 'something was written')
    c.run_in('n2', 'nft', 'delete', 'table', 'inet', 'f')
    setup = c.begin('n1', 'setup', '--yes', '--cluster', 'front', '--ip', '10.0.0.100/24')
    joined = c.begin_join('n2', *c.command())
    check(
        c.ended(setup, 'setup') == 0 and c.ended(joined, 'join') == 0,
        c.said('n1', 'setup') + c.said('n2', 'join'),
    )


@pytest.mark.slow
def test_node_replaced(use_cluster):
    """Two commands replace a lost node with a new machine. The service keeps running and can move
    to the new machine.
    """
    c = use_cluster(SetupMachines())
    c.make_net()
    setup = c.begin('n1', 'setup', '--yes', '--ip', '10.0.0.100/24')
    joined = c.begin_join('n2', *c.command())
    check(
        c.ended(setup, 'setup') == 0 and c.ended(joined, 'join') == 0,
        c.said('n1', 'setup') + c.said('n2', 'join'),
    )
    there = c.begin('n1', 'node', 'replace', 'n2')
    check(
        there.wait() == 1 and 'n2 is still running' in c.said('n1', 'node'),
        (there.returncode, c.said('n1', 'node')),
    )
    c.lose('n2')
    c.wait(
        'n2 to be missed',
        lambda: '"state": "unreachable"'
        in c.on('n1', f'{BIN}/holdfast', 'status', '--json', check=False).stdout.replace(
            '":"', '": "'
        ),
    )
    replace = c.begin('n1', 'node', 'replace', 'n2')
    first = c.command(of='node')
    c.on('n2', 'hostname', 'n1')
    named = c.join('n2', *first)
    check(named[0] == 1 and 'node n1 already exists' in named[1], named)
    c.on('n2', 'hostname', 'n2')
    joined = c.begin_join('n2', *c.command(but=[first], of='node'))
    check(
        c.ended(replace, 'replace') == 0 and c.ended(joined, 'join') == 0,
        c.said('n1', 'node') + c.said('n2', 'join'),
    )
    check(c.has('n1') and not c.has('n2'), 'the service was touched')
    c.on('n1', f'{BIN}/holdfast', 'group', 'move', 'main', 'n2', '--wait')
    check(c.has('n2') and not c.has('n1'), 'it does not run on the new machine')


@pytest.mark.slow
def test_node_is_added_removed_and_added_again(use_cluster):
    """Two commands add a third node to a two-node cluster. The service keeps running and can move
    to the new node. That node is then removed and added again.
    """
    c = use_cluster(SetupMachines(nodes=3))
    c.make_net()
    setup = c.begin('n1', 'setup', '--yes', '--ip', '10.0.0.100/24')
    joined = c.begin_join('n2', *c.command())
    check(
        c.ended(setup, 'setup') == 0 and c.ended(joined, 'join') == 0,
        c.said('n1', 'setup') + c.said('n2', 'join'),
    )
    volume = ('volume', 'create', 'db', '8M', '--volume-group', 'vg0')
    create = c.begin('n1', *volume)
    check(
        create.wait() == 1 and 'holdfast node add' in c.said('n1', 'volume'), c.said('n1', 'volume')
    )
    add = c.begin('n1', 'node', 'add')
    first = c.command(of='node')
    with open(f'{c.dir}/n1.root/etc/holdfast/key', 'rb') as f:
        key = f.read().split()[-1]
    check(
        not [m for m in process_memory(c.connect_without_code('n3', first[0])) if key in m],
        'whoever speaks to strangers knows the key of the cluster',
    )
    c.on('n3', 'hostname', 'n2')
    named = c.join('n3', *first)
    check(named[0] == 1 and 'node n2 already exists' in named[1], named)
    c.on('n3', 'hostname', 'n3')
    joined = c.begin_join('n3', *c.command(but=[first], of='node'))
    check(
        c.ended(add, 'node add') == 0 and c.ended(joined, 'join') == 0,
        c.said('n1', 'node') + c.said('n3', 'join'),
    )
    check(c.has('n1') and not c.has('n2') and not c.has('n3'), 'the service was touched')
    c.on('n1', f'{BIN}/holdfast', 'group', 'move', 'main', 'n3', '--wait')
    check(c.has('n3') and not c.has('n1'), 'it does not run on the new machine')
    remove = c.begin('n1', 'node', 'remove', 'n3', '--yes')
    check(
        c.ended(remove, 'node remove') == 0 and 'n3 was removed' in c.said('n1', 'node'),
        c.said('n1', 'node'),
    )
    c.wait('n3 to end', lambda: c.agents['n3'].poll() == 78)
    c.wait('the group to start on n1 or n2', lambda: c.has('n1') or c.has('n2'))
    check(
        c.has('n1') != c.has('n2') and not c.has('n3'), 'the service does not run on one of the two'
    )
    last = c.begin('n1', 'node', 'remove', 'n2', '--yes')
    check(
        last.wait() == 1 and 'only one node would be left' in c.said('n1', 'node'),
        c.said('n1', 'node'),
    )
    del c.agents['n3']
    os.unlink(f'{c.dir}/n3.starts')
    config = f'{c.dir}/n3.root/etc/holdfast/holdfast.conf'
    os.chmod(config, 0o644)
    add = c.begin('n1', 'node', 'add')
    joined = c.begin_join('n3', *c.command(of='node'))
    check(
        c.ended(add, 'node add') == 0 and c.ended(joined, 'join') == 0,
        c.said('n1', 'node') + c.said('n3', 'join'),
    )
    assert {os.stat(config + suffix).st_mode & 0o777 for suffix in ('', '.previous')} == {0o600}
    c.on('n1', f'{BIN}/holdfast', 'group', 'move', 'main', 'n3', '--wait')
    create = c.begin('n1', *volume)
    # The cluster may have volumes now, so only the missing storage of these machines is refused.
    check(
        create.wait() == 1 and re.search('n1: .*(not installed|DRBD|vg0)', c.said('n1', 'volume')),
        c.said('n1', 'volume'),
    )
    check(c.has('n3'), 'the service was touched')
