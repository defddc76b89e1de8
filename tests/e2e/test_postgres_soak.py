# SPDX-License-Identifier: GPL-3.0-or-later
"""Mixes faults with routine work on real PostgreSQL servers (`make soak T=postgres`).

No acknowledged row may be missing from the primary after any round. At the end, all rows must also
be on each standby, and in a restore from the first base backup and the WAL archive. The soak test
also fails if the client waits too long (WAIT_LIMIT_MS) in a round that measures the wait, or if
a replaced primary answers a query. The witness of a pair is holdfast-witness.

Half of the rounds are network outages and pauses (postgres_disturbances.py). Unless such a round
outlasts a timer that allows it, no server may restart, the primary may not move, and an open
session must survive.

ROUNDS is the total number of random rounds, SEED repeats a run, and ONLY is a regular expression
that selects steps by name.
"""
import collections
import contextlib
import glob
import json
import math
import os
import random
import re
import shutil
import signal
import statistics
import time
import typing

import pytest

import data_disk
import ledger
from disturbances import describe_restarts
from lib import BIN, VIP, Failure, check, report, sh
from postgres_disturbances import (
    DISTURBANCES,
    StaleReads,
    choose_duration,
    disturb_network,
    set_blocked,
)
from test_postgres_hangs import find_sender, lose_standby_in_shutdown, suspend, wait_killed
from test_postgres_operations import (
    BlockDeviceDatabases,
    make_directory,
    program,
    run_as_postgres,
    wait_archived,
)
from test_postgres_replication import crash_server, write_rows
from test_voters import FORCE, shut_down, wait_problem, wait_voters

pytestmark = pytest.mark.root


class Mode(typing.NamedTuple):
    options: tuple = ()  # for `holdfast postgres create`
    detection: str = '300ms'  # None selects the default
    park_timeout: int = 60  # seconds; `holdfast postgres create` writes this value
    failover_delay: int = 0  # seconds


MODES = {
    'pair': Mode(),
    'quorum': Mode(('--standby', 'n2,n3')),
    'strict': Mode(('--strict',)),
    'defaults': Mode(detection=None),
    'delay': Mode(park_timeout=9, failover_delay=3),
}
Server = collections.namedtuple('Server', 'node pid')

# A failover_delay and the detection time beyond that of Mode() are added to this limit.
WAIT_LIMIT_MS = 5000
# The detection of a suspended server alone takes up to 5 s (U45), which is added to the limit.
DETECTION_MS = {'fault_server_hangs': 5000, 'fault_process_hangs': 5000}

# Like pgBackRest, this command accepts a duplicate only if its contents are identical.
ARCHIVE_COMMAND = (
    'if [ -e {0}/%f ]; then cmp %p {0}/%f; else cp %p {0}/.$$ && mv {0}/.$$ {0}/%f; fi'
)


class SoakCluster(BlockDeviceDatabases):
    def __init__(self, mode, seed, **settings):
        self.settings = MODES[mode]._replace(**settings)
        # The window is as short as the detection time allows.
        flap_window = '5s' if self.settings.detection else '16s'
        super().__init__(
            detection=self.settings.detection,
            witnesses=() if mode == 'quorum' else ['n3'],
            keyless=True,
            extra=f'takeover = "lease"; flap_limit = 8; flap_window = "{flap_window}";',
        )
        self.PAIR = tuple(node for node in self.names if node not in self.witnesses)
        self.mode, self.seed, self.random = mode, seed, random.Random(f'{mode} {seed}')
        self.archive = make_directory(f'{self.dir}/archive')
        self.backups = make_directory(f'{self.dir}/backups')
        self.timers = {}  # name -> seconds
        self.primary = None  # at the beginning of the round
        self.outage_ended = 0  # No client can be served during a network outage.
        self.stale_reads = None
        self.outcomes = collections.Counter()  # of the disturbances

    def set_up(self):
        super().set_up()
        command = ARCHIVE_COMMAND.format(self.archive)
        for node in self.PAIR:
            self.add_line(node, 'postgresql.conf', 'archive_mode = on')
            self.add_line(node, 'postgresql.conf', f"archive_command = '{command}'")
        self.create(*self.settings.options)
        self.set_timers()
        self.write()
        self.stale_reads = StaleReads(self)
        self.take_backup(self.settle(), 'first')
        return self

    def set_timers(self):
        park_timeout, delay = self.settings.park_timeout, self.settings.failover_delay
        if (park_timeout, delay) != (Mode().park_timeout, 0):
            keys = f'park_timeout = "{park_timeout}s"; failover_delay = "{delay}s";'
            self.change('park_timeout = "1m";', keys)
        status = self.status('n1')
        self.timers = {
            'detection_time': status['timeout_us'] / 1e6,
            'lease': status['lease_us'] / 1e6,
            'park_timeout': park_timeout,
            'failover_delay': delay,
        }

    def extra_failover_ms(self):
        return (self.timers['failover_delay'] + self.timers['detection_time'] - 0.3) * 1000

    def servers(self, primary):
        standbys = {f'the server of {n}': Server(n, self.postmaster(n)) for n in self.PAIR}
        return standbys | {'the primary': Server(primary, self.postmaster(primary))}

    def has_resumed(self, node, log_offset):
        return f'group db has resumed on {node}' in self.log(node)[log_offset:]

    def check_rows(self, what):
        super().check_rows(what)
        check(not self.stale_reads.found, f'stale-read: {what}: {self.stale_reads.found[:3]}')

    def wait_written(self, by=None, since=None):
        return super().wait_written(by or self.PAIR, since)

    def other(self, node):
        return self.random.choice([peer for peer in self.PAIR if peer != node])

    def take_backup(self, node, name):
        path = f'{self.backups}/{name}'
        run_as_postgres(self, node, program(self, 'pg_basebackup'), '-N', '-cfast', '-D', path)
        return path

    def remove_saved_directories(self):
        """Frees the space of replaced data directories, as an administrator would."""
        for node in self.PAIR:
            for path in self.kept(node) + glob.glob(f'{self.data(node)}.diverged-*'):
                shutil.rmtree(path)


# ---- Faults. Each generator injects its fault, yields, and then repairs it. ----


def fault_power(c, node):
    c.power_off(node)
    yield
    c.boot(node)


def fault_power_in_switch(c, node):
    """Cuts the power of the old or the new primary during a switchover."""
    console = c.other(node)
    c.cli(console, 'group', 'move', 'db', c.other(c.database(console)['current']), check=False)
    time.sleep(c.random.random() * 0.4)
    yield from fault_power(c, node)


def fault_standby_power_in_shutdown(c, node):
    primary = c.database(node)['current']
    standby = c.other(primary)
    lose_standby_in_shutdown(c, primary, standby, 'group', 'move', 'db', c.other(primary))
    yield
    c.boot(standby)


def fault_freeze(c, node):
    c.block(node)
    c.send(node, '', signal.SIGSTOP)
    yield
    c.block(node, False)
    c.send(node, '', signal.SIGCONT)


def fault_cut(c, node):
    c.block(node)
    yield
    c.block(node, False)


def fault_one_way(c, node):
    c.run_in(
        node,
        'nft',
        'add table inet t; add chain inet t i { type filter hook input priority 0; }; add rule '
        'inet t i iifname != lo drop',
    )
    yield
    c.run_in(node, 'nft', 'delete table inet t')


def fault_replication_cut(c, node):
    peers = ', '.join(c.address(peer, 0) for peer in c.PAIR if peer != node)
    c.run_in(
        node,
        'nft',
        f'add table inet t; add chain inet t i {{ type filter hook input priority 0; }}; add rule '
        f'inet t i ip saddr {{ {peers} }} meta l4proto tcp drop',
    )
    yield
    c.run_in(node, 'nft', 'delete table inet t')


def fault_full_disk(c, node):
    """Fills the disk, and writes until the server exits or cannot receive more WAL."""
    pid, log_offset = c.postmaster(node), len(c.log(node))

    def ended():
        with contextlib.suppress(OSError):
            ledger.run_query(
                c.ns('c'),
                VIP,
                "SELECT pg_logical_emit_message(true, 'fill', repeat('x', 3000000))",
                timeout=1,
            )
        receiver_failed = re.search('FATAL: .*xlogtemp.*No space', c.log(node)[log_offset:])
        return receiver_failed or pid not in c.find_processes(node, 'postgres')

    def is_healthy():
        """A strict pair always reports that its commits need both nodes."""
        problems = c.status(c.other(node))['verdict']['problems']
        return all(problem['code'] == 'commits-need-node' for problem in problems)

    c.wait('a healthy cluster', is_healthy)
    with data_disk.full(f'{c.dir}/{node}/lib'):
        c.wait('the server to end', ended)
        c.wait('the status to report the fault', lambda: not is_healthy())
        yield


def fault_disk_hangs(c, node):
    with c.frozen_disk(node):
        c.wait_status_reason(c.other(node), f'on {node}: writes to the PostgreSQL disk are hanging')
        yield


def fault_disk_hangs_briefly(c, node):
    """Thaws the disk at about the time at which Holdfast gives the server up."""
    with c.frozen_disk(node):
        time.sleep(c.random.uniform(2, 5))
    yield


def fault_daemon_killed(c, node):
    c.kill_agent(node)
    yield
    c.start(node)


def fault_daemon_hangs(c, node):
    """Isolates the node and stops its daemon. PostgreSQL keeps running and accepts local clients.
    """
    c.block(node)
    c.signal(node, signal.SIGSTOP, tree=False)
    yield
    c.block(node, False)
    c.signal(node, signal.SIGCONT, tree=False)


def fault_server_killed(c, node):
    os.kill(c.postmaster(node), signal.SIGKILL)
    yield


def fault_server_hangs(c, node):
    yield from hang_until_killed(c, node, 'postmaster')


def fault_process_hangs(c, node):
    is_standby = c.ask('SELECT pg_is_in_recovery()', node) == ['t']
    processes = ['checkpointer', *(['startup', 'walreceiver'] if is_standby else [])]
    yield from hang_until_killed(c, node, c.random.choice(processes))


def fault_sender_hangs(c, node):
    primary = c.database(node)['current']
    sender = find_sender(c, primary, c.other(primary))
    os.kill(sender, signal.SIGSTOP)
    wait_killed(c, primary, sender)
    yield


def hang_until_killed(c, node, process):
    wait_killed(c, node, suspend(c, node, process))
    yield


def fault_supervisor_killed(c, node):
    c.send(node, 'holdfast-pgsup', signal.SIGKILL)
    yield


def fault_damaged_wal(c, node):
    """Zeroes a part of the newest WAL, and crashes the server."""
    c.ask('CHECKPOINT')
    place = write_rows(c)
    written = c.ask('SELECT pg_current_wal_flush_lsn()')[0]
    flushed = f"SELECT bool_and(flush_lsn >= '{written}') FROM pg_stat_replication"
    c.wait('all standbys to have the rows', lambda: c.ask(flushed) == ['t'])
    crash_server(c, node, place)
    yield


def take_snapshot(c, node, snapshot):
    """Copies the data directory of a frozen server. Returns False if the copy took so long that
    Holdfast replaced the server, because such a copy mixes two states, unlike any real snapshot.
    """
    # A negative window makes rsync compare the nanoseconds of the modification times too.
    copy = ('rsync', '--archive', '--delete', '--modify-window=-1', f'{c.data(node)}/', snapshot)
    # Most files are copied while the server runs, so that it is frozen only briefly.
    sh(*copy, check=False)  # Temporary files may vanish.
    c.send(node, 'postgres', signal.SIGSTOP)
    postmaster = c.postmaster(node)
    sh(*copy, check=False)
    survived = postmaster in c.find_processes(node, 'postgres')
    c.send(node, 'postgres', signal.SIGCONT)
    c.settle()
    return survived


def fault_restored_disk(c, node):
    """Rolls the data directory back in place, as the restore of a block-level snapshot does."""
    snapshot = f'{c.dir}/snapshot'
    check(any(take_snapshot(c, node, snapshot) for _ in range(5)), 'no snapshot was fast enough')
    c.power_off(node)
    yield
    for path in glob.glob(f'{c.data(node)}/pg_wal/**/0*', recursive=True):
        os.unlink(path)
    sh('cp', '-aT', snapshot, c.data(node))
    shutil.rmtree(snapshot)
    c.boot(node)


def fault_replaced_disk(c, node):
    c.power_off(node)
    yield
    sh('find', os.path.dirname(c.data(node)), '-mindepth', '1', '-delete')
    c.boot(node)


def fault_while_parked(c, node):
    """Injects another fault during a network outage, and ends the outage before the repair."""
    fault = c.random.choice(
        (fault_power, fault_daemon_killed, fault_server_killed, fault_supervisor_killed)
    )
    print(f'{fault.__name__} while the primary is parked')
    phases = fault(c, node)
    set_blocked(c, c.names, True)
    time.sleep(c.timers['lease'] * c.random.uniform(0.5, 3))
    next(phases)
    time.sleep(c.random.random() * 0.5)
    # The port of a node without power is down, and cannot forward.
    set_blocked(c, [n for n in c.names if n != node or fault is not fault_power], False)
    c.outage_ended = time.monotonic()
    yield
    next(phases, None)


def boot_in_any_order(c, nodes):
    for node in c.random.sample(nodes, len(nodes)):
        c.boot(node)
        time.sleep(c.random.choice((0, 0, 1)))


def shrink_to(c, node):
    """A node that is not the primary loses power, and the other one leaves. Returns both."""
    first = next(n for n in reversed(c.names) if n not in (node, c.primary))
    second = next(n for n in c.names if n not in (node, first))
    c.power_off(first)
    c.wait_members(node, [n for n in c.names if n != first])
    shut_down(c, second)
    wait_voters(c, node, [node])
    return [first, second]


def fault_last_node_loses_power(c, node):
    """The other two nodes are a majority, but lack the rows that the last one has acknowledged."""
    others = shrink_to(c, node)
    if c.mode != 'strict':
        c.wait_written([node])
    c.power_off(node)
    boot_in_any_order(c, others)
    for other in set(others) & set(c.daemons):
        wait_problem(c, other, 'voters-absent')
    c.boot(node)
    c.outage_ended = time.monotonic()
    yield


def fault_blackout(c, _):
    for node in c.names:
        c.power_off(node)
    boot_in_any_order(c, c.names)
    c.outage_ended = time.monotonic()
    yield


def fault_blackout_with_forced_quorum(c, node):
    """The consent to a loss of data must cost no row, because the replica was in sync."""
    if c.mode == 'quorum':  # Either standby may lack the last commits.
        node = c.primary
    for other in c.names:
        c.power_off(other)
    c.boot(node)
    wait_problem(c, node, 'voters-absent')
    # The node refuses while it still listens for its peers.
    force = *FORCE, '--accept-data-loss'
    c.wait('a forced quorum', lambda: not c.cli(node, *force, check=False).returncode)
    c.outage_ended = time.monotonic()
    yield
    boot_in_any_order(c, [other for other in c.names if other != node])


# ---- Routine work ----


def routine_departures(c, node):
    others = shrink_to(c, node)
    yield
    boot_in_any_order(c, others)


def routine_switchover(c, node):
    c.cli(node, 'group', 'move', 'db', c.other(c.database(node)['current']), '--wait')
    yield


def routine_reboot(c, node):
    """Follows the manual's procedure for a minor upgrade, with a reboot."""
    peer = c.other(node)
    # In strict mode the reboot lock is refused, because commits would block without the standby.
    if c.mode == 'strict':
        c.cli(peer, 'node', 'stop', node, '--force', '--yes', '--wait')
    else:
        c.cli(peer, 'may', 'reboot', node, '--take', '--wait')
    c.power_off(node)
    yield
    c.boot(node)
    c.wait(f'{node} to answer', lambda: c.status(node))
    if c.mode != 'strict':
        release = ('may', 'reboot', node, '--release')
        c.wait('the lock to be released', lambda: not c.cli(peer, *release, check=False).returncode)


def routine_daemon_upgrade(c, node):
    command = [f'{BIN}/holdfastd', '--hand-over', '--config', f'{c.dir}/{node}/conf']
    upgrade = c.spawn(node, command, 'hand-over.log')

    def restart_like_systemd():
        if c.agents[node].poll() is not None:
            c.start(node)
        return upgrade.poll() is not None

    c.wait('the hot restart', restart_like_systemd)
    check(upgrade.returncode == 0, c.log('hand-over'))
    yield


def change_setting(c, node, name, value):
    c.holdfast(node, 'postgres', 'set', f'{name}={value}', '--yes')
    for server in c.PAIR:
        c.wait(f'{name} on {server}', lambda n=server: c.ask(f'SHOW {name}', n) == [str(value)])


def routine_setting_reload(c, node):
    change_setting(c, node, 'work_mem', f'{c.random.randint(2, 16)}MB')
    yield


def routine_setting_restart(c, node):
    change_setting(c, node, 'max_connections', c.random.randint(90, 150))
    yield


def routine_backup(c, node):
    shutil.rmtree(c.take_backup(node, 'latest'))
    yield


def select(steps):
    return [step for step in steps if re.search(os.environ.get('ONLY', ''), step.__name__)]


STEPS = select(step for name, step in globals().items() if name.startswith(('fault_', 'routine_')))


def run_disturbance(c, step, node, seconds):
    """Returns the client's wait in ms from the repair to the next commit, and the outcome."""
    before, log_offset = c.servers(c.primary), len(c.log(c.primary))
    with c.open_session(VIP) as session:
        must_continue = step(c, node, seconds)
        repaired = time.monotonic()
        c.wait_written(since=repaired)
        after = c.servers(c.settle())
        wait_ms = c.ledger.longest_wait_ms(repaired, 'client')
        c.check_rows('after the disturbance')
        if must_continue:
            restarts = describe_restarts(before, after)
            check(not restarts, f'needless-restart: {restarts}')
            session.ask('SELECT 1')
    if after['the primary'] != before['the primary']:
        outcome = 'restarted' if after['the primary'].node == c.primary else 'moved'
    else:
        outcome = 'resumed' if c.has_resumed(c.primary, log_offset) else 'kept its lease'
    c.outcomes[outcome] += 1
    c.outcomes['had to continue'] += must_continue
    # In strict mode, commits wait until a stopped primary has recovered and is in sync again.
    return None if c.mode == 'strict' and outcome in ('restarted', 'moved') else wait_ms, outcome


def run_round(c, step, node, repair_early):
    """Returns the client's longest wait in ms, or None if the round does not measure it."""
    if c.random.random() < 0.5:  # Give the archiver work just before the fault.
        c.ask('SELECT pg_switch_wal()')
    phases, since = step(c, node), time.monotonic()
    next(phases)
    # In strict mode, commits may be suspended until the repair.
    measured = not repair_early and c.mode != 'strict'
    if measured:
        c.wait_written(since=time.monotonic() + 0.05)
        c.check_rows('before the repair')
    # Wait for a random time, so that the repair happens at different stages of the cluster's
    # recovery.
    time.sleep(c.random.random() * 1.5)
    next(phases, None)
    c.settle()
    c.check_rows('after the repair')
    return c.ledger.longest_wait_ms(max(since, c.outage_ended), 'client') if measured else None


def check_restore(c):
    """Replays the whole archive on the first base backup. A gap would end the replay early."""
    expected = {row[0] for row in list(c.ledger.acknowledged)}
    wait_archived(c, c.settle())
    data = f'{c.backups}/first'
    script = f"""cd {data}; rm -f standby.signal postgresql.auto.conf; touch recovery.signal
echo local all all trust >pg_hba.conf
printf '%s\\n' port=5433 fsync=off max_connections=200 "restore_command='cp {c.archive}/%f %p'" \\
    >postgresql.conf
{program(c, "pg_ctl")} -D . -o "-k $PGHOST" -l log start || {{ cat log >&2; exit 1; }}"""
    run_as_postgres(c, 'n1', 'sh', '-c', script)

    def query(text):
        return run_as_postgres(c, 'n1', program(c, 'psql'), '-p5433', '-Atc', text).stdout.split()

    c.wait('the restore to end', lambda: query('SELECT pg_is_in_recovery()') == ['f'])
    missing = expected - set(map(int, query('SELECT n FROM ledger')))
    check(not missing, f'the restore lacks {len(missing)} rows: {sh("tail", f"{data}/log").stdout}')


def soak(c, steps, early_repair_share, wait_limit_ms=math.inf):
    waits, too_long = {}, []
    for number, step in enumerate(steps, 1):
        primary = c.primary = c.settle()
        node = primary if c.random.random() < 0.7 else c.other(primary)
        name = f'{step.__name__}, {"primary" if node == primary else "standby"}'
        title = f'{c.mode}, SEED={c.seed}, round {number} of {len(steps)}: {name} ({node})'
        if step in DISTURBANCES:
            timer, seconds = choose_duration(c)
            title += f' for {seconds:.2f} s, near {timer}'
        try:
            c.remove_saved_directories()
            c.wait_forwarding()
            # Faults this frequent would exceed failover_limit, so reset the failure counts.
            c.cli(primary, 'group', 'start', 'db')
            if step in DISTURBANCES:
                wait_ms, outcome = run_disturbance(c, step, node, seconds)
                title += f': {outcome}'
            else:
                wait_ms = run_round(c, step, node, c.random.random() < early_repair_share)
        except (Failure, OSError) as error:
            # The summary of a repeated test shows only the first exception of a chain.
            failure = Failure(f'{error}; {title}; {json.dumps(c.database(c.other(node)))}')
            raise failure.with_traceback(error.__traceback__) from None
        if wait_ms:
            waits.setdefault(name, []).append(wait_ms)
            extra_ms = c.extra_failover_ms() + DETECTION_MS.get(step.__name__, 0)
            if wait_ms >= wait_limit_ms + extra_ms:
                too_long.append(f'{title}: {wait_ms:.0f} ms')
                print(sh('tail', '-n150', *(f'{c.dir}/{n}.log' for n in c.names)).stdout)
        print(time.strftime('%T'), title, f'{wait_ms:.0f} ms' if wait_ms else '', flush=True)
    for node in c.PAIR:
        c.wait(
            f'{node} to have all rows',
            lambda n=node: not c.ledger.lost(lambda text: c.ask(text, n)),
        )
    check_restore(c)
    report(
        f'{c.mode}: {len(steps)} rounds, {len(c.ledger.acknowledged)} acknowledged rows, none lost'
        + f'\n    the primary in the disturbances: {dict(sorted(c.outcomes.items()))}'
        + ''.join(
            f'\n    {name:41} {len(ms):3} times, median {statistics.median(ms):5.0f} ms, '
            f'longest {max(ms):5.0f} ms'
            for name, ms in sorted(waits.items())
        )
    )
    check(not too_long, f'the client waited too long: {too_long}')


@pytest.mark.slow
def test_postgres_faults(use_cluster):
    """Runs each fault and each routine task once on a primary with one standby."""
    soak(use_cluster(SoakCluster('pair', seed=1)).set_up(), STEPS, early_repair_share=0)


@pytest.mark.slow
def test_oracles_fail_without_parking(use_cluster):
    c = use_cluster(SoakCluster('pair', seed=1, park_timeout=0)).set_up()
    # The primary keeps the filter that it got at its promotion.
    c.cli('n1', 'group', 'move', 'db', c.other(c.settle()), '--wait')
    c.timers['park_timeout'], c.primary = Mode().park_timeout, c.settle()
    with pytest.raises(Failure, match='needless-restart'):
        run_disturbance(c, disturb_network, c.primary, 2)
    with pytest.raises(Failure, match='stale-read'):
        run_round(c, fault_daemon_hangs, c.settle(), repair_early=False)


@pytest.mark.stress
@pytest.mark.timeout(0)
@pytest.mark.parametrize('mode', MODES)
def test_postgres_soak(use_cluster, mode):
    c = use_cluster(SoakCluster(mode, os.environ.get('SEED') or random.randrange(1 << 30))).set_up()
    rounds = int(os.environ.get('ROUNDS') or 300) // len(MODES)
    kinds = [steps for steps in (STEPS, select(DISTURBANCES)) if steps]
    steps = [c.random.choice(c.random.choice(kinds)) for _ in range(rounds)]
    soak(c, steps, early_repair_share=0.2, wait_limit_ms=WAIT_LIMIT_MS)
