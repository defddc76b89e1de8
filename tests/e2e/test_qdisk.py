# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests two nodes with a quorum disk (docs/design/disk.md).

The basic setup runs a service with takeover by lease and a watchdog on each node, without fencing
or accept_split_brain_risk. After any single failure, exactly one node must run the service.

Each node has its own loop device for a shared file. A hung disk is simulated by stopping the
`holdfast-disk quorum` process.
"""
import contextlib
import os
import re
import shutil
import signal
import time

import pytest

import loop_device
from lib import (
    BIN,
    SETTLE_TIME,
    Cluster,
    check,
    check_lost_requests,
    check_single_owner,
    other_node,
    report,
    sh,
)
from power import PoweredCluster
from test_fencing import check_rejoin, wait_fencing_ready, check_fenced_takeover, start_served_watch
from test_watchdog import WatchdogCluster

pytestmark = pytest.mark.root

QDISK_TIMEOUT_S = 1  # the timeout of the quorum disk, in seconds


class QuorumDiskMixin:
    """A cluster mixin that adds a quorum disk, which gives one side of an even split an extra
    vote."""

    def prepare_disk(self):
        """Creates the quorum disk in memory, because I/O to a real disk on a busy machine could
        exceed the timeout.
        """
        file = f'/dev/shm/{os.path.basename(self.dir)}.disk'
        sh('truncate', '-s', '16M', file)
        self.loops = {}
        # One loop device per node, because each node opens its device exclusively.
        for n in self.names:
            self.loops[n] = loop_device.attach(file)
        os.unlink(file)  # the file is freed with the last loop device
        result = sh(
            os.path.join(BIN, 'holdfast'), 'disk', 'init', '--cluster', 'e2e', self.loops['n1']
        ).stdout
        self.id = re.search(r'id = "([0-9a-f]{16})"', result).group(1)

    def config_text(self, node):
        return super().config_text(node) + (
            f'quorum_disk = {{ device = "{self.loops[node]}"; id = "{self.id}"; timeout = '
            f'"{self.DISK_TIMEOUT}s"; }};\n'
        )

    def close(self):
        self.kill_all_processes()
        while self.loops:
            sh('losetup', '-d', self.loops.popitem()[1], check=False)
        super().close()

    def disk(self, node):
        return (self.status(node) or {}).get('quorum_disk') or {}

    def wait_disk(self):
        """Waits until all nodes use the quorum disk. Before that, the owner could lose the disk's
        vote to its peer.
        """
        self.wait(
            'all to use the disk',
            lambda: all(self.disk(n).get('status') == 'Normal' for n in self.names),
        )


class QdiskFipCluster(QuorumDiskMixin, Cluster):
    """A cluster with a floating IP, whose lease is enforced by the eBPF lease filter."""

    DISK_TIMEOUT = 5

    def __init__(self, nodes=2):
        self.loops = {}
        super().__init__(nodes=nodes, extra='startup_wait = "2s";')
        self.prepare_disk()

    def split(self, here):
        """Partitions the nodes in `here` from the others. An empty list heals the partition."""
        pairs = [
            (a, b) for a in self.names for b in self.names if here and (a in here) != (b in here)
        ]
        rules = ''.join(f'iifname "p{a}-0" oifname "p{b}-0" drop\n' for a, b in pairs)
        sh(
            'ip',
            'netns',
            'exec',
            self.ns('sw'),
            'nft',
            '-f',
            '-',
            input=f'''table bridge apart
delete table bridge apart
table bridge apart {{
chain dropped {{
type filter hook forward priority 0
{rules}}}
}}
''',
        )


class QdiskFencedCluster(QuorumDiskMixin, PoweredCluster):
    """A cluster with a floating IP that is taken over only from a node that is confirmed off."""

    DISK_TIMEOUT = 1

    def __init__(self):
        self.loops = {}
        super().__init__()
        self.prepare_disk()


class QdiskWatchdogPair(QuorumDiskMixin, WatchdogCluster):
    DISK_TIMEOUT = QDISK_TIMEOUT_S
    STARTUP_WAIT = '1s'  # some tests start only one node

    def __init__(self):
        self.loops = {}
        super().__init__(nodes=2)
        self.prepare_disk()

    # ---- Fault injection ----
    def lose(self, node):
        """Powers the node off, which also ends its service."""
        self.power_off(node)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(f'{self.dir}/svc.on.{node}')

    def hang_disk(self, node, hangs=True):
        for pid in self.tree(node):
            with contextlib.suppress(OSError), open(f'/proc/{pid}/cmdline', 'rb') as f:
                if b'\0quorum\0' in f.read():
                    os.kill(pid, signal.SIGSTOP if hangs else signal.SIGCONT)

    # ---- Queries and waits ----
    def state_of(self, node, at):
        return next(s['state'] for s in self.status(at)['nodes'] if s['name'] == node)

    def whole(self):
        """Waits for a healthy cluster, and returns the node that runs the service."""

        def so():
            result = [self.status(n) for n in self.names]
            good = all(
                s
                and s.get('view')
                and len(s['view']['members']) == 2
                and s['quorum_disk']['status'] == 'Normal'
                and not s['quorum_disk']['voted_for']
                and s['groups'][0]['status'] == 'Online'
                for s in result
            )
            return good and len(self.running('svc')) == 1 and self.running('svc')[0]

        return self.wait('all to be well', so)

    def wait_taken_over(self, node):
        """Waits until only `node` runs the service, and returns the seconds waited."""
        start = time.monotonic()
        self.wait(f'{node} alone to run it', lambda: self.running('svc') == [node])
        return time.monotonic() - start

    def check_service_stays(self, owner, seconds):
        """Checks that the service runs on `owner` for `seconds` without a restart."""
        before, end = self.told('svc'), time.monotonic() + seconds
        while time.monotonic() < end:
            check(
                self.running('svc') == [owner] and self.told('svc') == before,
                f'{self.running("svc")}: {self.told("svc")}',
            )
            time.sleep(0.05)

    def finish(self):
        check(not self.double_starts(), f'it ran twice: {self.told("svc")}')


def test_qdisk_power_loss(use_cluster):
    """Each node loses power in turn, and the survivor gets the vote of the disk."""
    c = use_cluster(QdiskWatchdogPair().up())
    owner = c.whole()
    standby = other_node(c, owner)
    before = c.told('svc')
    c.lose(standby)
    c.wait('the vote of the disk', lambda: c.disk(owner).get('vote') and c.status(owner)['quorate'])
    c.check_service_stays(owner, 2 * QDISK_TIMEOUT_S)
    check(c.told('svc') == before, 'it was restarted')
    c.boot(standby)
    check(c.whole() == owner, 'it moved')
    result = c.cli(standby, 'simulate', '--down', owner, check=False).stdout
    row = next((line.split() for line in result.splitlines() if line.startswith('g ')), None)
    check(row and row[1:3] == [owner, standby], f'simulated: {result}')
    c.lose(owner)
    took = c.wait_taken_over(standby)
    c.wait(
        'explain to name the disk', lambda: 'quorum disk' in c.cli(standby, 'explain', 'g').stdout
    )
    c.boot(owner)
    check(c.whole() == standby, 'it moved')
    c.finish()
    report(f'taken over after {took:.1f} s')


@pytest.mark.slow
def test_qdisk_watchdog_resets_hung_owner(use_cluster):
    """The owner's daemon hangs or is killed. The watchdog resets the node before the peer takes
    over.
    """
    c = use_cluster(QdiskWatchdogPair().up())
    times = []
    for fault in (c.freeze, c.kill_agent):
        owner = c.whole()
        c.device = c.devices[owner]
        fault(owner)
        c.wait_reset()
        check(c.running('svc') == [owner], 'the other one was earlier')
        c.lose(owner)
        times.append(f'{c.wait_taken_over(other_node(c, owner)):.1f} s')
        c.boot(owner)
    c.finish()
    report(f'taken over {" and ".join(times)} after the reset')


@pytest.mark.slow
def test_qdisk_partition(use_cluster):
    """The interconnect fails. The owner continues, and each node reports its peer as alive but cut
    off.
    """
    c = use_cluster(QdiskWatchdogPair().up())
    owner = c.whole()
    standby = other_node(c, owner)
    before = c.told('svc')
    c.block(owner)
    c.wait('the vote of the disk', lambda: c.disk(owner).get('vote'))
    for n in c.names:
        c.wait(
            f'{n} to say that the other one is cut off',
            lambda n=n: c.state_of(other_node(c, n), at=n) == 'cut-off',
        )
    c.check_service_stays(owner, 3 * QDISK_TIMEOUT_S)
    result = c.cli(standby, 'status', check=False)
    check(
        result.returncode == 2 and f'{owner} has the vote of the quorum disk' in result.stdout,
        result.stdout,
    )
    check(
        f'node {standby} is up and writes to' in c.cli(owner, 'status', check=False).stdout,
        'not told by the owner',
    )
    c.block(owner, False)
    check(c.whole() == owner and c.told('svc') == before, 'it moved')
    c.finish()


@pytest.mark.slow
@pytest.mark.serial
def test_qdisk_loss_moves_nothing(use_cluster):
    """The disk hangs for both nodes. This is reported, no group moves, and no heartbeat is
    missed."""
    c = use_cluster(QdiskWatchdogPair().up())
    owner = c.whole()
    late = {n: c.status(n)['counters']['loop_late_us_max'] for n in c.names}
    for n in c.names:
        c.hang_disk(n)
    for n in c.names:
        c.wait(
            f'{n} to say it',
            lambda n=n: c.disk(n).get('status') == 'Error' and c.events(n, 'quorum-disk-lost'),
        )
    c.check_service_stays(owner, 3 * QDISK_TIMEOUT_S)
    result = c.cli(owner, 'status', check=False)
    check(result.returncode == 1 and 'cannot use the quorum disk' in result.stdout, result.stdout)
    check(not c.events(owner, 'node-unreachable'), 'a heartbeat was missed')
    later = max(c.status(n)['counters']['loop_late_us_max'] - late[n] for n in c.names)
    for n in c.names:
        c.hang_disk(n, False)
    check(c.whole() == owner and c.events(owner, 'quorum-disk-recovered'), 'it moved')
    c.finish()
    report(f'it stayed; the loop was at most {later / 1000:.1f} ms later than before')


@pytest.mark.slow
def test_qdisk_lost_then_partition(use_cluster):
    """The owner loses the disk and then its peer. It stops the service, and the peer takes over."""
    c = use_cluster(QdiskWatchdogPair().up())
    owner = c.whole()
    standby = other_node(c, owner)
    c.hang_disk(owner)
    c.wait('it to be said', lambda: c.disk(owner).get('status') == 'Error')
    c.wait(
        'the other one to say it too',
        lambda: f'node {owner} is not writing to the quorum disk'
        in c.cli(standby, 'status', check=False).stdout,
    )
    c.block(owner)
    took = c.wait_taken_over(standby)
    c.hang_disk(owner, False)
    c.check_service_stays(standby, 2 * QDISK_TIMEOUT_S)
    c.block(owner, False)
    check(c.whole() == standby, 'it moved')
    c.finish()
    report(f'taken over after {took:.1f} s')


@pytest.mark.slow
def test_qdisk_boot(use_cluster):
    """Both nodes boot at once. Later one node boots after its peer has died while holding the
    disk's vote. That node waits, and learns the peer's decisions from the disk.
    """
    c = use_cluster(QdiskWatchdogPair().up())
    c.whole()
    for n in c.names:
        c.lose(n)
    for n in c.names:
        c.boot(n)
    owner = c.whole()
    standby = other_node(c, owner)
    c.lose(standby)
    c.wait('the vote of the disk', lambda: c.disk(owner).get('vote') and c.status(owner)['quorate'])
    c.cli(owner, 'group', 'stop', 'g', '--wait')
    c.lose(owner)
    c.boot(standby)
    c.wait(
        'it to go on alone',
        lambda: (c.status(standby) or {}).get('lease_valid') and c.status(standby)['startup_done'],
    )
    c.wait('the recorded stop', lambda: c.group(standby, 'g')['target_state'] == 'offline')
    check(not c.running('svc'), 'a command was forgotten')
    c.cli(standby, 'group', 'start', 'g', '--wait')
    check(c.running('svc') == [standby], f'{c.running("svc")}')
    c.lose(standby)  # the node dies while it holds the disk's vote
    start = time.monotonic()
    c.boot(owner)
    c.wait_taken_over(owner)
    took = time.monotonic() - start
    c.boot(standby)
    check(c.whole() == owner, 'it moved')
    c.finish()
    report(f'alone after {took:.1f} s')


@pytest.mark.slow
@pytest.mark.serial
def test_qdisk_daemon_killed(use_cluster):
    """The daemon of the only active node is killed. Its successor keeps the vote of the disk, and
    clients notice nothing.
    """
    c = use_cluster(QdiskFipCluster().up())
    owner = c.wait_stable()
    c.wait_disk()
    c.block(other_node(c, owner))
    c.wait('the vote of the disk', lambda: c.disk(owner).get('vote') and c.status(owner)['quorate'])
    w = c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since = w.now()
    c.kill_agent(owner)
    c.start(owner)
    c.wait(
        'the next agent to go on',
        lambda: c.status(owner)
        and (c.events(owner, 'agent-resumed') or c.events(owner, 'agent-not-resumed')),
    )
    check(c.events(owner, 'agent-resumed'), f'{c.events(owner, "agent-not-resumed")}')
    c.wait(
        'the next agent to have the vote',
        lambda: c.disk(owner).get('vote') and c.status(owner)['lease_valid'],
    )
    time.sleep(c.DISK_TIMEOUT)  # wait until the disk lock of the killed daemon would have expired
    check(c.address_owners() == [owner], 'it moved')
    outage = w.outage_ms(since, w.now())
    check_lost_requests(c, w, since, 300)
    c.block(other_node(c, owner), False)
    check(c.wait_stable() == owner, 'it moved')
    check_single_owner(w, since, w.now())
    report(f'longest silence {outage:.0f} ms')


@pytest.mark.slow
def test_qdisk_four_nodes(use_cluster):
    """In an even split of four nodes, the side that runs the group continues."""
    c = use_cluster(QdiskFipCluster(nodes=4).up())
    owner = c.wait_stable()
    c.wait(
        'all to see each other on the disk',
        lambda: all(s['disk_status'] == 'Normal' for n in c.names for s in c.status(n)['nodes']),
    )
    w = c.start_watch()
    c.wait('replies', lambda: w.replies(w.now() - 200000))
    since = w.now()
    here = [owner, other_node(c, owner)]
    there = [n for n in c.names if n not in here]
    c.split(here)
    for n in here:
        c.wait_members(n, here)
    c.wait('the others to have no quorum', lambda: not any(c.status(n)['quorate'] for n in there))
    time.sleep(1)
    check(c.address_owners() == [owner], 'it moved')
    c.split([])
    check(c.wait_stable() == owner, 'it moved')
    check_single_owner(w, since, w.now())
    outage = w.outage_ms(since, w.now())
    check_lost_requests(c, w, since, 300)
    report(f'longest silence {outage:.0f} ms')


@pytest.mark.slow
def test_qdisk_graceful_shutdown(use_cluster):
    """Each node is stopped and restarted for maintenance. Stopping the standby does not affect
    clients.
    """
    c = use_cluster(QdiskFipCluster().up())
    owner = c.wait_stable()
    w = start_served_watch(c)
    outages = []
    for node in (other_node(c, owner), owner):
        at, since = other_node(c, node), w.now()
        c.cli(at, 'node', 'stop', node, '--wait', '--yes')
        c.wait(
            f'{at} alone to have it',
            lambda at=at: c.address_owners() == [at] and c.disk(at).get('vote'),
        )
        time.sleep(2 * SETTLE_TIME)
        outages.append(w.outage_ms(since, w.now()))
        if node != owner:
            check_lost_requests(c, w, since, 300)
        check(not c.events(at, 'node-unreachable'), f'{node} was treated as failed')
        c.cli(at, 'node', 'start', node, '--wait')
        check(c.wait_stable() == at, 'it moved')
        check_single_owner(w, since, w.now())
    check(outages[1] < 1000 * c.DISK_TIMEOUT / 2, f'the move waited for the disk: {outages} ms')
    report(f'longest silence {outages[0]:.0f} ms, {outages[1]:.0f} ms when it moved')


@pytest.mark.slow
def test_qdisk_with_fencing(use_cluster):
    """With fencing, the disk breaks the tie, so a cut cable causes no fencing. A dead owner is
    still fenced.
    """
    c = use_cluster(QdiskFencedCluster().up())
    owner = wait_fencing_ready(c)
    w = start_served_watch(c)
    since = w.now()
    c.cut_interconnect()
    c.wait('the vote of the disk', lambda: c.disk(owner).get('vote'))
    c.wait('the other one to have no quorum', lambda: not c.status(other_node(c, owner))['quorate'])
    time.sleep(SETTLE_TIME)
    check(
        c.address_owners() == [owner] and not any(c.offs(n) for n in c.names),
        'a node was fenced, or it moved',
    )
    c.cut_interconnect(up=True)
    check(wait_fencing_ready(c) == owner, 'it moved')
    check_single_owner(w, since, w.now())
    since = w.now()
    c.crash(owner)
    new_owner, outage = check_fenced_takeover(c, owner, since)
    check_rejoin(c, owner, new_owner, since)
    report(f'outage {outage:.0f} ms after a crash')


@pytest.mark.slow
def test_qdisk_reconfigured(use_cluster):
    """The quorum disk's timeout changes online, and each node keeps its own device path. A change
    to another disk is rejected.
    """
    c = use_cluster(QdiskWatchdogPair().up())
    owner = c.whole()
    before, text, new = c.told('svc'), c.config_text('n1'), f'{c.dir}/new.conf'
    with open(new, 'w', encoding='utf-8') as f:
        f.write(text.replace(f'timeout = "{QDISK_TIMEOUT_S}s"; }};\n', 'timeout = "2s"; };\n'))
    c.cli('n1', 'config', 'apply', new, '--yes')
    for n in c.names:
        c.wait(f'{n} to have it', lambda n=n: c.disk(n).get('timeout_us') == 2000000)
        check(c.disk(n)['device'] == c.loops[n], f'{n} uses {c.disk(n)["device"]}')
    with open(new, 'w', encoding='utf-8') as f:
        f.write(text.replace(c.id, '0123456789abcdef'))
    result = c.cli('n1', 'config', 'check', new).stderr
    check(
        f'is a different quorum disk: its id is {c.id}' in result, f'config check: {result}'
    )
    result = c.cli('n1', 'config', 'apply', new, '--yes', check=False)
    check(
        result.returncode == 1 and f'is a different quorum disk: its id is {c.id}' in result.stderr,
        f'{result.returncode}: {result.stderr}',
    )
    check(c.whole() == owner and c.told('svc') == before, 'it moved')
    c.finish()


@pytest.mark.slow
def test_qdisk_replacement_is_rejected(use_cluster):
    """Changing the quorum disk while the peer is off is rejected, and stops nothing. A missing disk
    is also rejected while both nodes are up.
    """
    c = use_cluster(QdiskWatchdogPair().up())
    owner = c.whole()
    text, new = c.config_text(owner), f'{c.dir}/new.conf'
    line = next(x for x in text.splitlines() if x.startswith('quorum_disk'))

    def apply(disk):
        with open(new, 'w', encoding='utf-8') as f:
            f.write(text.replace(line, disk))
        return c.cli(owner, 'config', 'apply', new, '--yes', '--stop-groups', check=False)

    away = line.replace(c.loops[owner], '/dev/nowhere').replace(c.id, '0123456789abcdef')
    r = apply(away)
    check(r.returncode == 1 and '/dev/nowhere' in r.stderr, f'a disk that is not there: {r}')
    c.lose(other_node(c, owner))
    c.wait_taken_over(owner)
    before = c.told('svc')
    for what, disk in (
        ('not there', away),
        ('another one', line.replace(c.id, '0123456789abcdef')),
        ('none', ''),
    ):
        r = apply(disk)
        check(r.returncode == 1, f'{what}: {r}')
        c.check_service_stays(owner, 2 * QDISK_TIMEOUT_S)
    r = apply(line)
    check(r.returncode == 0, f'what is in force: {r}')
    r = apply(line.replace(f'"{QDISK_TIMEOUT_S}s"', f'"{2 * QDISK_TIMEOUT_S}s"'))
    check(r.returncode == 0, f'the same disk, with more time: {r}')
    check(c.told('svc') == before, 'it was stopped')
    c.boot(other_node(c, owner))
    c.whole()
    c.finish()


@pytest.mark.slow
def test_qdisk_node_reinstalled(use_cluster):
    """Both nodes are reinstalled and the quorum disk is kept. They use it again automatically."""
    c = use_cluster(QdiskWatchdogPair().up())
    c.whole()
    for n in c.names:
        c.lose(n)
        shutil.rmtree(f'{c.dir}/{n}/state')
        os.makedirs(f'{c.dir}/{n}/state')
    c.boot('n1')
    c.wait(
        'it to be said',
        lambda: re.search(
            'n1 lost its state directory.*', c.cli('n1', 'status', check=False).stdout
        ),
    )
    c.boot('n2')
    owner = c.whole()
    c.lose(owner)
    took = c.wait_taken_over(other_node(c, owner))
    c.finish()
    report(f'taken over after {took:.1f} s')
