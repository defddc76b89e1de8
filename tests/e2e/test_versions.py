# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests a cluster that mixes this version of Holdfast with the previous release.

That release is built once from its commit, in build/former. Alternatively, the environment variable
FORMER names a directory with its programs.
"""
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

import lib
import next_version
import test_fencing
from lib import check, check_single_owner, report
from power import PoweredCluster
from test_bpf_datapath import (
    check_no_request_lost,
    make_bpf_cluster,
    wait_datapath_active,
    wait_datapath_ready,
)
from test_service import ADD, CLUSTER, SERVER, Services
from test_status_reasons import wait_status_reason
from test_witness import Pair

pytestmark = [pytest.mark.root, pytest.mark.slow]

PROGRAMS = sorted(
    {*next_version.PROGRAMS, 'holdfast-work', 'holdfast-witness'} - {'holdfast-operation'}
)


def build_previous_release():
    """Returns the directory with the programs of the previous release."""
    if os.environ.get('FORMER'):
        return os.environ['FORMER']
    script = Path(lib.TOP, 'tests/compat/build-previous-release').read_text(encoding='utf-8')
    commit = re.search(r'(?m)^commit=(\w+)', script)[1]
    top = f'{lib.BUILD}/former/{commit}'
    if subprocess.run(
        ['git', '-C', lib.TOP, 'cat-file', '-e', commit], stderr=subprocess.DEVNULL, check=False
    ).returncode:
        pytest.skip('there is no git history to build the previous release from')
    if not all(os.path.exists(f'{top}/build/bin/{name}') for name in PROGRAMS):
        os.makedirs(top, exist_ok=True)
        lib.sh('sh', '-c', f'git -C {lib.TOP} archive {commit} | tar -x --skip-old-files -C {top}')
        environment = {
            k: v
            for k, v in os.environ.items()
            if k not in ('BUILD', 'MAKEFLAGS', 'MFLAGS', 'MAKELEVEL')
        }
        targets = [f'build/bin/{name}' for name in PROGRAMS]
        make = ['nice', 'make', '-s', 'OPT=-O0', *targets]
        lib.sh('flock', top, *make, cwd=top, env=environment)  # Tests run in parallel.
    return f'{top}/build/bin'


def run_own_command(c, node, *args):
    """Runs the `holdfast` command of the version that `node` runs."""
    return lib.sh(f'{c.programs[node]}/holdfast', '--socket', c.socket(node), *args).stdout


def list_event_origins(c, node):
    reply = json.loads(run_own_command(c, node, 'events', '--all', '--lines', '1000', '--json'))
    return {event['origin'] for event in reply['events']}


def hot_restart(c, node, programs):
    """Does what the package and systemd do."""
    hand_over = [f'{programs}/holdfastd', '--hand-over', '--config', f'{c.dir}/{node}/conf']
    command = c.spawn(node, hand_over, 'hand-over.log')
    c.wait('the running daemon to exit', lambda: c.agents[node].poll() is not None)
    check(c.agents[node].returncode == lib.EXIT_HOT_RESTART, 'the running daemon has failed')
    c.programs[node] = programs
    c.start(node)
    check(command.wait() == 0, f'the hot restart of {node} has failed')
    c.wait_stable()
    wait_datapath_active(c)


@pytest.mark.timeout(2700)  # the build at low priority is slow on a busy machine
def test_two_versions(use_cluster):
    """Every second node runs the previous release. Tests commands, event replication, and
    failovers in both directions, and a hot restart.
    """
    previous = build_previous_release()
    c = use_cluster(make_bpf_cluster(nodes=5, detection='1s').up(start=False))
    c.programs = {n: previous if n in ('n1', 'n3', 'n5') else lib.BIN for n in c.names}
    for n in c.names:
        c.start(n)
    _, w = wait_datapath_ready(c)
    start = w.now()
    # Each version finds the feature bits in the heartbeats of the other (O9).
    run_own_command(c, 'n1', 'node', 'standby', 'n4')
    run_own_command(c, 'n2', 'node', 'unstandby', 'n4')
    # A command succeeds only when every node has saved it.
    for command_node, to in (('n1', 'n2'), ('n2', 'n3'), ('n3', 'n1')):
        run_own_command(c, command_node, 'group', 'move', 'web', to, '--wait')
        c.wait(f'{to} to have the group', lambda to=to: c.address_owners() == [to])
    for n in 'n1', 'n2':
        c.wait(f'all events on {n}', lambda n=n: list_event_origins(c, n) == set(c.names))
    outages = []
    for dead, successor in ('n1', 'n2'), ('n2', 'n3'):
        c.power_off(dead)
        since = w.now()
        c.wait(
            f'{successor} to answer',
            lambda n=successor: w.answering_nodes(w.now() - 200000, w.now()) == [n],
        )
        outages.append(w.outage_ms(since, w.now()))
    # Each of the two nodes starts from the state directory of the other version.
    c.programs |= {'n1': lib.BIN, 'n2': previous}
    for n in 'n1', 'n2':
        c.boot(n)
    c.wait_stable()
    for n in 'n1', 'n2':
        check(not c.events(n, 'state-lost'), f'{n} cannot read the state of the other version')
    wait_datapath_active(c)
    since = w.now()
    hot_restart(c, 'n3', lib.BIN)
    # The previous release lacks fields of the core state, so it leaves the running daemon alone.
    back = [f'{previous}/holdfastd', '--hand-over', '--config', f'{c.dir}/n3/conf']
    check(c.spawn('n3', back, 'hand-over.log').wait() != 0, 'the hot restart was not refused')
    check(c.agents['n3'].poll() is None, 'the running daemon has exited')
    check(c.address_owners() == ['n3'], 'a hot restart has moved the group')
    check_no_request_lost(c, w, since)
    check_single_owner(w, start, w.now())
    report(f'outages: {outages[0]:.0f} ms to this version, {outages[1]:.0f} ms to the previous one')


@pytest.mark.timeout(2700)
def test_service_add_omits_what_the_previous_release_rejects(use_cluster):
    """Only the witness runs the previous release."""
    previous = build_previous_release()
    c = use_cluster(Services(3)).up()
    for name in PROGRAMS:
        directory = {'holdfastd': 'sbin', 'holdfast': 'bin'}.get(name, 'libexec/holdfast')
        lib.sh('cp', f'{previous}/{name}', str(c.path('n3', f'/usr/{directory}')))
    c.create_cluster(CLUSTER)
    c.wait_healthy()
    c.install_unit(f'ExecStart={SERVER} 8080\nStateDirectory=shop')
    output = c.run('n1', f'{ADD} --local-data')
    assert 'The health check of' in output, output
    assert 'service_id' not in c.run('n1', 'cat /etc/holdfast/holdfast.conf')
    c.wait_healthy()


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


@pytest.mark.timeout(2700)
@pytest.mark.parametrize('old_witness', [False, True])
def test_witness_of_the_other_version(use_cluster, old_witness):
    """Each node in turn is alone with the witness. n1 runs the previous release."""
    previous = build_previous_release()
    c = use_cluster(Pair())
    c.programs = {'n1': previous, 'n2': lib.BIN}
    if old_witness:
        c.for_all('holdfast-witness')
        shutil.copy(f'{previous}/holdfast-witness', c.dir)
    c.up()
    for _ in c.daemons:
        c.wait_members('n2', c.names)
        dead, _, _, since = lib.trigger_failover(c, c.power_off)
        check_single_owner(c.watch, since, c.watch.now())
        c.boot(dead)


@pytest.mark.timeout(2700)
def test_fenced_pair_of_two_versions(use_cluster):
    """Each version wins a fence race as the owner, and then fences a crashed owner."""
    c = use_cluster(PoweredCluster(fencing='priority_delay = "5s";'))
    c.programs = {'n1': build_previous_release(), 'n2': lib.BIN}
    test_fencing.wait_fencing_ready(c.up())
    w = test_fencing.start_served_watch(c)
    for _ in c.names:
        race = test_fencing.run_fence_race(c)
        check(race['survived'] and race['owns'] and not race['both'], f'{race}')
        since = w.now()
        c.crash(race['owner'])
        heir, _ = test_fencing.check_fenced_takeover(c, race['owner'], since)
        test_fencing.check_rejoin(c, race['owner'], heir, since)
