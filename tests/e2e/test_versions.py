# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests a cluster that mixes this version of Holdfast with the last version that used different
heartbeat and state file formats.

The previous version is built once from its commit, in build/former. Alternatively, the environment
variable FORMER names a directory with its programs.
"""
import os
import re
import subprocess

import pytest

import lib
from lib import check, check_single_owner, report
from test_bpf_datapath import make_bpf_cluster, check_no_request_lost, wait_datapath_ready
from test_state_loss import stop_daemon
from test_status_reasons import wait_status_reason

pytestmark = [pytest.mark.root, pytest.mark.slow]

COMMIT = '496a503da9ead5a42c6986bb7fbcc37a77afbb9c'  # heartbeat format 4, state format 5
NEWEST_CLANG = 14  # the newest clang that can build that commit


def build_previous_version():
    """Returns the directory with the programs of the previous version."""
    top = f'{lib.BUILD}/former/{COMMIT[:10]}'
    programs = f'{top}/build/bin'
    if os.environ.get('FORMER'):
        return os.environ['FORMER']
    if subprocess.run(
        ['git', '-C', lib.TOP, 'cat-file', '-e', COMMIT], stderr=subprocess.DEVNULL, check=False
    ).returncode:
        pytest.skip('there is no git history to build the previous version from')
    clang = int(re.search('version ([0-9]+)', lib.sh('clang', '--version').stdout)[1])
    if clang > NEWEST_CLANG:
        pytest.skip(f'the previous version cannot be built with clang {clang}')
    if not os.path.exists(f'{top}/done'):
        os.makedirs(top, exist_ok=True)
        lib.sh('sh', '-c', f'git -C {lib.TOP} archive {COMMIT} | tar -x -C {top}')
        environment = {
            k: v
            for k, v in os.environ.items()
            if k not in ('BUILD', 'MAKEFLAGS', 'MFLAGS', 'MAKELEVEL')
        }
        lib.sh(
            'nice',
            'make',
            '-s',
            'OPT=-O0',
            'build/bin/holdfastd',
            'build/bin/holdfast-channel',
            cwd=top,
            env=environment,
        )
        with open(f'{top}/done', 'w', encoding='ascii'):
            pass
    return programs


def translate_status(part):
    """Renames the keys that the previous version had different names for, as far as the test reads
    them."""
    names = {'kernel': 'ebpf', 'servers': 'nodes', 'kernel_answers': 'responder_replies'}
    if isinstance(part, dict):
        return {names.get(key, key): translate_status(value) for key, value in part.items()}
    return [translate_status(item) for item in part] if isinstance(part, list) else part


def move_group(c, command_node, to):
    """Moves the group with a command that the version on `command_node` understands."""
    if c.programs.get(command_node, lib.BIN) == lib.BIN:
        c.cli(command_node, 'group', 'move', 'web', to, '--wait')
        return
    with lib.Varlink(c.socket(command_node)) as agent:
        reply = agent.call('GroupMove', group='web', server=to, wait=True)
    check(reply['parameters'].get('done'), reply)


def restart_with_programs(c, node, programs):
    """Restarts the node gracefully with the programs of another version, which must accept the
    existing state directory."""
    stop_daemon(c, node)
    c.programs[node] = programs
    c.start(node)
    c.wait_stable()
    check(not c.events(node, 'state-lost'), f'{node} did not know the state of the other version')


@pytest.mark.timeout(2700)  # the build at low priority is slow on a busy machine
def test_two_versions(use_cluster):
    """Every second node runs the previous version. Tests commands, failovers in both directions, an
    upgrade and a downgrade.
    """
    previous = build_previous_version()
    c = use_cluster(make_bpf_cluster(nodes=5).up(start=False))
    read_status = c.status
    c.status = lambda node: translate_status(read_status(node))
    c.programs = {n: previous for n in ('n1', 'n3', 'n5')}
    for n in c.names:
        c.start(n)
    _, w = wait_datapath_ready(c)
    start = w.now()
    refused = c.cli('n2', 'node', 'standby', 'n4', check=False)
    # The command is refused while a node runs an older version (O9).
    check(refused.returncode == 1 and 'older version' in refused.stderr, refused)
    # A command succeeds only when every node has saved it.
    for command_node, to in (('n1', 'n2'), ('n2', 'n3'), ('n3', 'n1')):
        move_group(c, command_node, to)
        c.wait(f'{to} to have the group', lambda to=to: c.address_owners() == [to])
    outages = []
    for expected in ('n2', 'n3'):  # the first surviving node in the group's list
        dead = [n for n in c.names if n < expected]
        c.power_off(dead[-1])
        since = w.now()
        c.wait(
            f'{expected} to answer',
            lambda e=expected: w.answering_nodes(w.now() - 200000, w.now()) == [e],
        )
        outages.append(w.outage_ms(since, w.now()))
    for n in dead:
        c.boot(n)
    c.wait_stable()
    # A hot restart from an incompatible state format is rejected with an explanation.
    since = w.now()
    upgrade = c.run_in(
        'n3', f'{lib.BIN}/holdfastd', '--hand-over', '--config', f'{c.dir}/n3/conf', check=False
    )
    check(upgrade.returncode == 75 and 'systemctl restart holdfast' in upgrade.stderr, f'{upgrade}')
    check_no_request_lost(c, w, since)
    restart_with_programs(c, 'n3', lib.BIN)
    restart_with_programs(c, 'n2', previous)
    check_single_owner(w, start, w.now())
    report(
        f'outages {outages[0]:.0f} ms by the new one, {outages[1]:.0f} ms by the old one; one '
        'upgraded, and one back'
    )


def test_unknown_version(use_cluster):
    """n3 and its peers use incompatible versions, with n3 appearing to be the newer one. The status
    on both sides names the node to upgrade.
    """
    c = use_cluster(lib.Cluster(extra='startup_wait = "1s";').up())
    c.wait_stable()
    c.run_in('n3', 'nft', 'add', 'table', 'inet', 'other')
    for hook, major in (('output', 99), ('input', 1)):
        c.run_in(
            'n3',
            'nft',
            'add',
            'chain',
            'inet',
            'other',
            hook,
            f'{{ type filter hook {hook} priority 0; }}',
        )
        c.run_in(
            'n3',
            'nft',
            'add',
            'rule',
            'inet',
            'other',
            hook,
            'udp',
            'dport',
            '7410',
            '@th,64,32',
            '0x48466862',
            '@th,96,8',
            'set',
            str(major),
        )
    wait_status_reason(
        c, 'n1', 'node n3 runs a newer version of Holdfast', 'Upgrade Holdfast on n1'
    )
    wait_status_reason(
        c, 'n3', 'node n1 runs an older version of Holdfast', 'Upgrade Holdfast on n1'
    )
    check(c.wait_owner(['n1', 'n2']) != 'n3', 'it runs the group alone')
    c.run_in('n3', 'nft', 'delete', 'table', 'inet', 'other')
    c.wait_stable()
