# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests fencing through Redfish with real daemons, and the detection of Redfish BMCs by `holdfast
setup`."""
import os
import shutil
import sys

import pytest

from lib import BIN, check, report
from power import peers, redfish_emulator
from test_fence_verification import ClusterWithDmi, wait_verdict, wait_verification
from test_fencing import (
    wait_fencing_failed,
    other_node,
    wait_fencing_ready,
    check_fenced_takeover,
    start_served_watch,
)
from test_joining import SetupMachines
from test_watchdog import FakeWatchdog

IPMI_GUID = 'b123456789abcdefb123456789000002'


@pytest.mark.slow
@pytest.mark.netns
def test_failover_with_redfish_fencing(use_cluster):
    """The owner crashes with its power on. It is powered off once, its group fails over, and it is
    powered on again.
    """
    c = ClusterWithDmi()
    c.devices = {f'bmc-{node}': c.redfish(node) for node in c.names}
    use_cluster(c.up())
    owner = wait_fencing_ready(c)
    wait_verification(c, owner, 'identified')
    since = start_served_watch(c).now()
    c.crash(owner)
    new_owner, outage = check_fenced_takeover(c, owner, since)
    c.wait(f'{owner} to be powered on', lambda: c.power_log(owner)[-1][1] == 'on')
    check(wait_fencing_ready(c) == new_owner, 'the group has moved back')
    check(c.bmc[owner].orders() == ['power 0', 'power 1'], f'{c.bmc[owner].orders()}')
    check(not c.bmc[new_owner].orders(), f'the BMC of {new_owner} has received a command')
    report(f'outage {outage:.0f} ms')


@pytest.mark.netns
@pytest.mark.slow
def test_swapped_addresses(use_cluster):
    """Each fence device is configured with the address and the certificate pin of the other node's
    BMC. Neither device may be used."""
    c = ClusterWithDmi()
    c.devices = {'bmc-n1': c.redfish('n2'), 'bmc-n2': c.redfish('n1')}
    use_cluster(c.up())
    owner = c.wait_stable()
    standby = other_node(c, owner)
    for node in c.names:
        wait_verdict(c, node, 'controls node n2, not node n1')
        wait_verdict(c, node, 'controls node n1, not node n2')
    c.cut_interconnect()
    wait_fencing_failed(c, standby, owner)
    check(standby not in c.address_owners(), f'{standby} has taken over')
    check(not any(bmc.orders() for bmc in c.bmc.values()), 'a swapped BMC has received a command')


class MachinesWithBmcs(SetupMachines):
    """The BMC of n1 (10.0.0.201) serves Redfish, and that of n2 (10.0.0.202) only IPMI."""

    uuids = {}  # of the machines; by default they have none

    def begin(self, node, *command, **options):
        self.env['HOLDFAST_DMI_DIRECTORY'] = directory = f'{self.dir}/{node}.dmi'
        os.makedirs(directory, exist_ok=True)
        peers.write(f'{directory}/product_uuid', self.uuids.get(node, ''))
        return super().begin(node, *command, **options)

    def start_bmcs(self):
        self.secret = f'{self.dir}/bmc.secret'
        peers.write(self.secret, 'secret\n')
        os.chmod(self.secret, 0o600)
        redfish, ipmi = self.bmcs = [f'{self.dir}/{node}.bmc' for node in self.names]
        for number, directory in enumerate(self.bmcs, 1):
            os.mkdir(directory)
            peers.write(f'{directory}/power', '1\n')
            peers.write(f'{directory}/behaviour', 'honest\n')
            self.run_in('c', 'ip', 'addr', 'add', f'10.0.0.20{number}/24', 'dev', 'eth0')
            # Without systemd, `holdfast setup` exits after it has written the configuration files.
            shutil.rmtree(f'{self.dir}/n{number}.root/run/systemd')
        peers.write(
            f'{ipmi}/lan.conf',
            peers.LAN.format(
                address='10.0.0.202', port=623, more='', guid=IPMI_GUID, here=peers.HERE, dir=ipmi
            ),
        )
        peers.write(f'{ipmi}/bmc.emu', peers.EMU)
        self.spawn(
            'c',
            ['ipmi_sim', '-n', '-c', f'{ipmi}/lan.conf', '-f', f'{ipmi}/bmc.emu', '-s', ipmi],
            'ipmi.log',
        )
        self.certificate = redfish_emulator.Certificate(redfish)
        self.spawn(
            'c',
            [sys.executable, redfish_emulator.__file__, '10.0.0.201', redfish, peers.GUID, 'n1'],
            'redfish.log',
        )
        self.wait(
            'the BMCs',
            lambda: os.path.exists(f'{redfish}/listening')
            and self.run_in('c', 'ss', '-Hlun', 'sport = 623').stdout,
        )

    def set_up(self, *options, answer=None):
        """Runs setup and join. Returns the exit status and output of setup."""

        def bmc(address):
            return '--bmc', address, '--bmc-user', 'admin', '--bmc-password', self.secret

        keyboard, terminal = os.openpty()
        os.write(keyboard, f'{answer}\n'.encode() * 3)  # one certificate, two identities
        setup = self.begin(
            'n1',
            'setup',
            '--cluster',
            'c',
            '--ip',
            'none',
            *bmc('10.0.0.201'),
            *options,
            *([] if answer else ['--yes']),
            stdin=os.ttyname(terminal),
        )
        address, code = self.command()
        peers.write(f'{self.dir}/code', code)
        join = self.begin(
            'n2', 'join', address, '--yes', *bmc('10.0.0.202'), stdin=f'{self.dir}/code'
        )
        self.ended(setup, 'setup')
        self.ended(join, 'join')
        os.close(keyboard)
        os.close(terminal)
        return setup.returncode, self.said('n1', 'setup')


@pytest.mark.root
@pytest.mark.slow
def test_setup_detects_redfish_and_ipmi(use_cluster):
    c = use_cluster(MachinesWithBmcs())
    c.make_net()
    c.start_bmcs()

    code, output = c.set_up(answer='n')
    check(code == 1 and c.certificate.fingerprint in output and 'not accepted' in output, output)
    code, output = c.set_up('--bmc-pin', 'sha256//' + 'A' * 43 + '=')
    check(code == 1 and 'does not match ssl_pin' in output, output)
    check(not os.path.exists(f'{c.bmcs[0]}/readings'), 'setup logged in to an untrusted BMC')
    peers.write(f'{c.bmcs[1]}/power', '0\n')
    code, output = c.set_up()
    check(code == 1 and '10.0.0.202 reports power off' in output and c.is_unconfigured(), output)

    peers.write(f'{c.bmcs[1]}/power', '1\n')
    code, output = c.set_up(answer='y')
    check(
        code == 0 and 'n1: reachable (Redfish)' in output and 'n2: reachable (IPMI)' in output,
        output,
    )
    with open(f'{c.dir}/n2.root/etc/holdfast/holdfast.conf', encoding='utf-8') as f:
        first, _, second = f.read().partition('name = "bmc2"')
    check(
        '"fence_holdfast_redfish"' in first and f'ssl_pin = "{c.certificate.pin}"' in first, first
    )
    check('"fence_holdfast_ipmi"' in second and 'ssl_pin' not in second, second)
    check('takeover = "fence"' in first and 'priority_delay' not in first, first)
    check('Is 10.0.0.202 the BMC of n2?' in output and 'adds 33 s more' in output, output)


@pytest.mark.root
@pytest.mark.slow
def test_setup_settles_identities_and_enables_the_watchdog(use_cluster):
    c = use_cluster(MachinesWithBmcs())
    device = FakeWatchdog(c, 'both')  # The machines test it one after the other.
    try:
        c.make_net()
        c.start_bmcs()
        c.uuids = {'n1': IPMI_GUID, 'n2': peers.GUID}
        code, output = c.set_up()
        check(code == 1 and 'is that of n2, not of n1' in output and c.is_unconfigured(), output)
        c.uuids = {'n1': peers.GUID, 'n2': IPMI_GUID}
        code, output = c.set_up('--watchdog', f'{device.dir}/absent')
        check(code == 1 and 'cannot use the watchdog' in output and c.is_unconfigured(), output)
        code, output = c.set_up('--watchdog', device.path, '--machine', 'physical')
        check(code == 0 and output.count('reports the identity of that machine') == 2, output)
        check(len(device.all('open')) == len(device.all('disable')) == 2, f'{device.lines()}')
    finally:
        device.end()
    with open(f'{c.dir}/n2.root/etc/holdfast/holdfast.conf', encoding='utf-8') as f:
        text = f.read()
    for setting in (f'watchdog = "{device.path}"', 'machine = "physical"', 'machine = "virtual"'):
        check(setting in text, text)


@pytest.mark.root
@pytest.mark.slow
def test_setup_measures_the_bmc_of_the_other_node(use_cluster):
    """This BMC switches no machine, which only the power-cycle test can find."""
    c = use_cluster(MachinesWithBmcs())
    c.make_net()
    c.start_bmcs()
    for node in c.names:
        os.makedirs(f'{c.dir}/{node}.root/run/systemd/system')
        c.on(node, 'mount', '-t', 'tmpfs', '-o', 'mode=755', 'agents', '/usr/libexec')
        agents = [f'{BIN}/fence_holdfast_{kind}' for kind in ('ipmi', 'redfish')]
        c.on(node, 'install', '-D', '-t', '/usr/libexec/holdfast', *agents)
    code, output = c.set_up('--measure')
    check(code == 1 and 'n2 is still running' in output, output)
    check('holdfast fence test n1 --power-cycle' in output, output)
    text = c.on('n2', 'cat', '/etc/holdfast/holdfast.conf').stdout
    check('arbiter = "10.0.0.254"' in text and 'detection_time' not in text, text)
