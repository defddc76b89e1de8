# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests failures of the helper programs.

holdfast-work, which runs the monitors, is missing, is replaced by an upgrade, is killed, or loses
its file system. holdfast-once is missing or hangs.
"""
import fcntl
import os
import shutil
import signal
import struct

import pytest

import loop_device
import test_bpf_datapath
from lib import BIN, VIP, Cluster, check, check_single_owner, sh
from test_groups import ServiceCluster, group_config, script_monitor

pytestmark = [pytest.mark.root, pytest.mark.slow]

# The ext4 shutdown ioctl and its flag. After the ioctl, every read from the file system fails.
EXT4_IOC_SHUTDOWN, EXT4_NOLOGFLUSH = 0x8004587D, 2


def make_monitored_cluster():
    def monitors(c):
        return [
            script_monitor(
                'own',
                [f'{c.dir}/svc', 'sapp', 'look'],
                'target = "sapp"; restarts = 0; failovers = "nodes";',
            ),
            script_monitor(
                'probe', [f'{c.dir}/svc', 'node', 'look'], 'nodes = [ "n1" ]; recovery = "none";'
            ),
            script_monitor('idle', ['/bin/true'], 'nodes = [ "n2" ]; recovery = "none";'),
        ]

    return ServiceCluster(lambda c: [group_config('app', [c.service('sapp')])], monitors=monitors)


def read_text(path):
    with open(path, encoding='utf-8') as f:
        return f.read()


def start_stop_actions(c):
    return [actions for actions in c.told('sapp') if actions[1] != 'look']


def copy_programs(c, *programs):
    """Makes n1 run private copies of these programs from DIR/bin."""
    os.makedirs(f'{c.dir}/bin', exist_ok=True)
    helpers = ('holdfast-channel', 'holdfast-manager', 'holdfast-once', 'holdfast-tcp')
    for name in ('holdfastd', *helpers, *programs):
        shutil.copy(f'{BIN}/{name}', f'{c.dir}/bin')
    c.programs['n1'] = f'{c.dir}/bin'


def start_with_group_on_n1(c, *programs):
    copy_programs(c, *programs)
    c.up().ready('app')
    c.cli('n2', 'group', 'move', 'app', 'n1', '--wait', check=False)
    c.wait_group('n2', 'app', current=['n1'])
    return start_stop_actions(c)


def kill_helper(c, name):
    def named(pid):
        try:
            with open(f'/proc/{pid}/comm', encoding='utf-8') as f:
                return f.read().strip() == name[:15]
        except OSError:  # the process has exited
            return False

    deaths = len(c.events('n1', 'monitors-died'))
    # tree() lists parents before their children.
    os.kill(next(filter(named, c.tree('n1'))), signal.SIGKILL)
    c.wait(f'the end of {name} to be told', lambda: len(c.events('n1', 'monitors-died')) > deaths)


def check_monitors_work(c):
    c.order('node', 'look')
    c.wait_monitor('n1', 'probe', 'Error', 'n1')
    c.repair('node', 'look')
    c.wait_monitor('n1', 'probe', 'Normal', 'n1')


def test_worker_missing(use_cluster):
    """If the worker program is missing, that is reported and no group moves. The daemon uses the
    program as soon as it is installed."""
    c = use_cluster(make_monitored_cluster())
    actions = start_with_group_on_n1(c)
    c.wait(
        'it to be said',
        lambda: any(
            'cannot run holdfast-work: No such file' in str(e)
            for e in c.events('n1', 'monitors-died')
        ),
    )
    refused = c.run_in(
        'n1', f'{c.dir}/bin/holdfastd', '--hand-over', '--config', f'{c.dir}/n1/conf', check=False
    )
    check(refused.returncode == 75 and 'holdfast-work is missing' in refused.stderr, f'{refused}')
    with open(f'{c.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(c.config_text('n2').replace('"own"', '"renamed"'))
    refused = c.cli('n2', 'config', 'apply', f'{c.dir}/new.conf', '--yes', check=False)
    check(
        refused.returncode and 'cannot run holdfast-work' in refused.stdout + refused.stderr,
        f'{refused}',
    )
    shutil.copy(f'{BIN}/holdfast-work', f'{c.dir}/new')
    os.rename(f'{c.dir}/new', f'{c.dir}/bin/holdfast-work')
    c.wait(
        'the next try',
        lambda: (c.monitor('n1', 'probe')['statistics'] or {}).get('checks'),
        limit=60,
    )
    check_monitors_work(c)
    check(start_stop_actions(c) == actions, f'the service was touched: {start_stop_actions(c)}')


def test_worker_replaced(use_cluster):
    """The daemon keeps using its original worker binary after the file has been replaced."""
    c = use_cluster(make_monitored_cluster())
    actions = start_with_group_on_n1(c, 'holdfast-work')
    check_monitors_work(c)
    os.unlink(f'{c.dir}/bin/holdfast-work')
    shutil.copy('/bin/false', f'{c.dir}/bin/holdfast-work')
    for name in ('holdfast-monitor', 'holdfast-work'):
        kill_helper(c, name)
        check_monitors_work(c)
    deaths = len(c.events('n1', 'monitors-died'))
    # this changes the indices of the monitors
    c.apply(c.config_text('n1').replace('"own"', '"renamed"').replace('"idle"', '"n2-only"'))
    c.wait_monitor('n1', 'renamed', 'Normal', 'n1')
    check_monitors_work(c)
    check(len(c.events('n1', 'monitors-died')) == deaths, 'the change has cost a process')
    # n2 has rewritten the configuration text with its own paths.
    c.wait_monitor('n2', 'n2-only', 'Normal', 'n2')
    check(start_stop_actions(c) == actions, f'the service was touched: {start_stop_actions(c)}')


def test_worker_without_disk(use_cluster):
    """The file system that holds the programs fails. Monitors keep running, even after the monitor
    process is restarted.
    """
    c = use_cluster(make_monitored_cluster())
    # Do not inject manager faults. The test needs the manager to read the monitor results, and the
    # manager cannot be restarted once the file system has failed.
    c.exempt_from_manager_faults = True
    directory, image = f'{c.dir}/bin', f'{c.dir}/image'
    # Mount only in the namespace of n1. Otherwise the nodes of other tests would inherit the mount
    # and keep it busy.
    mounts = (
        f'mkfs.ext4 -q -d {directory} {image} 64M && loop=$({loop_device.__file__} {image}) && '
        f'mount $loop {directory} && losetup -d $loop &&'
    )
    c.own_mounts = lambda node: mounts if node == 'n1' else ''
    actions = start_with_group_on_n1(c, 'holdfast-work')
    c.wait_monitor('n1', 'probe', 'Normal', 'n1')
    program = f'/proc/{c.agents["n1"].pid}/root{directory}/holdfast-work'
    check(os.stat(program).st_dev != os.stat(directory).st_dev, 'n1 has no disk of its own')
    with open(program, 'rb') as f:
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        fcntl.ioctl(f, EXT4_IOC_SHUTDOWN, struct.pack('I', EXT4_NOLOGFLUSH))
    check(
        sh('sh', '-c', program, check=False).returncode in (126, 127),
        'the program can still be started',
    )
    check_monitors_work(c)
    kill_helper(c, 'holdfast-monitor')
    check_monitors_work(c)
    check(start_stop_actions(c) == actions, f'the service was touched: {start_stop_actions(c)}')


def edit_file(c, node):
    """Edits the configuration file, so that it differs from the one that the daemon used."""
    with open(f'{c.dir}/{node}/conf', 'a', encoding='utf-8') as f:
        f.write('# edited\n')


def test_admin_tool_missing(use_cluster):
    """The daemon does not start if its configuration file is invalid or cannot be checked. A
    running daemon continues, and --cleanup still removes addresses.
    """
    c = use_cluster(Cluster())
    copy_programs(c, 'holdfast-work')
    c.up().wait_stable()

    def agent(config, *args):
        return c.run_in(
            'n1', f'{c.dir}/bin/holdfastd', '--config', config, '--node', 'n1', *args, check=False
        )

    with open(f'{c.dir}/bad.conf', 'w', encoding='utf-8') as f:
        f.write(c.config_text('n1').replace(c.address('n2', 0), c.address('n3', 0)))
    r = agent(f'{c.dir}/bad.conf')
    check(r.returncode == 78 and 'in links is already used by node' in r.stderr, f'{r}')

    os.unlink(f'{c.dir}/bin/holdfast-once')
    with open(f'{c.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(c.config_text('n2').replace('"web"', '"web"; comment = "new"', 1))
    c.cli('n2', 'config', 'apply', f'{c.dir}/new.conf', '--yes')
    c.cli('n2', 'group', 'move', 'web', 'n1', '--wait', check=False)
    c.wait('the address on n1', lambda: c.has_address('n1'))
    c.kill_agent('n1')
    edit_file(c, 'n1')
    r = agent(f'{c.dir}/n1/conf')
    check(r.returncode == 1 and 'cannot run holdfast-once' in r.stderr, f'{r}')
    r = agent(f'{c.dir}/n1/conf', '--cleanup')
    check(r.returncode == 0 and not c.has_address('n1'), f'{VIP} was left: {r}')

    own = c.address('n1', 0)  # The node's own address is configured as the floating IP by mistake.
    with open(f'{c.dir}/bad.conf', 'w', encoding='utf-8') as f:
        f.write(c.config_text('n1').replace(f'{VIP}/24"', f'{own}/24"; interface = "eth0"'))
    for how in ('without a check', 'after a check'):
        r = agent(f'{c.dir}/bad.conf', '--cleanup')
        check(
            f' {own}/' in c.run_in('n1', 'ip', '-o', 'address').stdout,
            f'{how} the address of the machine was removed: {r}',
        )
        shutil.copy(f'{BIN}/holdfast-once', f'{c.dir}/bin')


def test_admin_tool_hangs(use_cluster):
    """holdfast-once hangs. A restart with an unchanged configuration does not wait for it. With a
    changed configuration, the wait times out after 30 s.
    """
    c = use_cluster(test_bpf_datapath.make_bpf_cluster())
    copy_programs(c, 'holdfast-work')
    c.up().wait_stable()
    c.cli('n2', 'group', 'move', 'web', 'n1', '--wait', check=False)
    _, w = test_bpf_datapath.wait_datapath_ready(c)
    os.unlink(f'{c.dir}/bin/holdfast-once')
    with open(f'{c.dir}/bin/holdfast-once', 'w', encoding='ascii') as f:
        f.write(f'#!/bin/sh\necho $$ >>{c.dir}/hung\nexec sleep 300\n')
        os.fchmod(f.fileno(), 0o755)

    def cleanup(result):
        """Runs --cleanup as systemd does before it restarts the daemon."""
        return c.spawn(
            'n1',
            [
                'env',
                f'SERVICE_RESULT={result}',
                f'{c.dir}/bin/holdfastd',
                '--cleanup',
                '--config',
                f'{c.dir}/n1/conf',
            ],
            'cleanup.log',
        )

    def ended(what, process, limit):
        c.wait(f'{what} to end', lambda: process.poll() is not None, limit=limit)
        return process.returncode

    def restart():
        before = len(c.events('n1', 'agent-resumed'))
        c.kill_agent('n1')
        check(
            ended('--cleanup', cleanup('signal'), 25) == 0 and c.has_address('n1'),
            'the address was not left to the next agent',
        )
        c.start('n1')
        c.wait(
            'the next agent to go on',
            lambda: c.status('n1') and len(c.events('n1', 'agent-resumed')) > before,
            limit=25,
        )
        test_bpf_datapath.wait_datapath_active(c)

    since = w.now()
    restart()
    with open(f'{c.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(c.config_text('n2').replace('"web"', '"web"; comment = "new"', 1))
    c.cli('n2', 'config', 'apply', f'{c.dir}/new.conf', '--yes')
    c.wait(
        'the new file on n1',
        lambda: '"new"' in read_text(f'{c.dir}/n1/conf')
        and not os.path.exists(f'{c.dir}/n1/state/config.pending'),
    )
    restart()
    check(
        c.address_owners() == ['n1'] and not os.path.exists(f'{c.dir}/hung'),
        'the group has moved, or holdfast-once was asked',
    )
    test_bpf_datapath.check_no_request_lost(c, w, since)

    c.kill_agent('n1')
    edit_file(c, 'n1')
    cleaner = cleanup('exit-code')
    c.wait('the address to go', lambda: not c.has_address('n1'))
    check(cleaner.poll() is None, 'the address went only after the check')
    c.start('n1')  # Start concurrently with --cleanup, so that the two timeouts overlap.
    check(
        ended('the agent', c.agents['n1'], 60) == 1
        and 'cannot run holdfast-once' in read_text(f'{c.dir}/n1.log'),
        'the agent did not give up',
    )
    check(ended('--cleanup', cleaner, 60) == 0, '--cleanup has failed')
    check(
        not any(os.path.exists(f'/proc/{pid}') for pid in read_text(f'{c.dir}/hung').split()),
        'holdfast-once was left',
    )
    c.wait_owner(['n2', 'n3'])
    check_single_owner(w, since, w.now())
