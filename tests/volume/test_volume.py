# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests holdfast-volume on two nodes and between two sites, with DRBD 8.4 and 9. See volume_rig.py.
"""
import concurrent.futures
import contextlib
import ctypes
import fcntl
import os
import re
import socket
import subprocess
import time

import pytest

from drbd import CommandFailed
from standin import decode_stamp, read_stamp
from volume_rig import (
    CHECK,
    DIRECTIVE,
    DISCARD,
    RESUME_WRITES,
    HOLD,
    IN_USE,
    KEEP,
    KEPT,
    RELEASE,
    MAKE_SNAPSHOT,
    NONE,
    STALE,
    ORDER,
    INCONSISTENT,
    TIMEOUT,
    PURGED,
    REMOVE_SNAPSHOT,
    SIZE,
    SPLIT,
    STAMP_ACCEPT,
    STAMP_HOLD,
    STAMP_REINITIALIZE,
    UNKNOWN,
    CONSISTENT,
    Directive,
    Lab,
    Order,
    wait,
)

pytestmark = pytest.mark.root  # the volumes are loop devices

PIDFD_GETFD = 438
UUID = b'0f2b7a30-5d1c-4e0f-9a77-2b1c3d4e5f60'
DRBD_8, DRBD_9 = '8.4.11', '9.2.8'
drbd_8_only = pytest.mark.parametrize('version', [DRBD_8])


@pytest.fixture(params=[DRBD_8, DRBD_9])
def version(request):
    return request.param


@pytest.fixture
def lab(version):
    """Two nodes on which holdfast-volume does not run yet."""
    with contextlib.closing(Lab(version)) as nodes:
        yield nodes


@pytest.fixture
def sites(version):
    """The four fake daemons of two sites. Each site has a volume with two replicas that are in
    sync.
    """
    with contextlib.ExitStack() as stack:
        ports = [stack.enter_context(socket.socket()) for _ in range(2)]
        # Bind the ports, so that other tests cannot use them. With SO_REUSEADDR, the fake DRBD can
        # still listen on them.
        for port in ports:
            port.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            port.bind(('127.0.0.1', 0))
        ports = [port.getsockname()[1] for port in ports]
        here, there = (stack.enter_context(contextlib.closing(Lab(version))) for _ in range(2))
        here.other, there.other = there, here
        for i, site in enumerate((here, there)):
            for agent in site.up():
                agent.wanted = {'serves': 1, 'first': i}
                agent.node.ports = ports[i], ports[1 - i]
                agent.pair()
        yield [*here.agents.values(), *there.agents.values()]


def test_switchover(lab):
    """A volume is created, used on one node and then on the other with the same data, and shut down
    gracefully.
    """
    a, b = lab.up()
    assert a.run('find')[0] == 7, 'nobody uses it yet'
    a.start()
    assert a.is_device_available() and a.run('look')[0] == 0, 'it is not whole in use'
    a.wait(promoted=1)
    b.wait(there=1)
    lab.write(a, b'precious')
    assert b.run('start')[0] == 1, 'two have it in use'
    a.stop()
    assert a.run('look')[0] == 7 and a.run('stop')[0] == 0, 'stopped is stopped'
    b.start()
    assert lab.read(b, 8) == b'precious', 'what was written is not there'
    b.stop()
    for agent in (a, b):
        agent.configure(n=0)
        wait('the goodbye', lambda x=agent: x.hear() and 0 in x.done)
        assert not agent.resource(), f'{agent.name}: not taken down'


@pytest.mark.slow
def test_settings_arrive_one_by_one(lab):
    """The helper receives the settings of several volumes one at a time. It must not take any
    volume down before it has received all settings.
    """
    a, b = lab.up()
    a.start()
    for volumes in ((8, 7), (7, 8), (8, 7)):
        for i, volume in enumerate(volumes):
            b.configure(volume=volume, index=i, n=2)
            time.sleep(0.2)
    assert (
        b.is_(copy=CONSISTENT, in_sync=1) and ('drbdsetup', 'down', 'hf-7') not in b.node.log
    ), 'it was taken down'
    b.configure(volume=8)
    wait('it to be taken down', lambda: 'hf-7' not in b.node.resources)


def test_link_loss(lab):
    """After a link cut, writes block until the cluster has recorded the other replica as stale.
    That replica is resynchronized later.
    """
    a, b = lab.up()
    a.start()
    a.wait(promoted=1)
    lab.standin.cut('n1', 'n2')
    a.wait(frozen=1, in_sync=0, connected=0)
    b.wait(connected=0, there=0)
    b.allow(link=0)
    time.sleep(0.2)
    assert a.resource().frozen, 'writes go on without a word'
    a.allow(link=1, go_on=1)
    a.wait(frozen=0, promoted=1)
    lab.write(a, b'newest')
    lab.standin.reconnect('n1', 'n2')
    b.allow(link=1)
    a.allow(link=1)
    a.wait(in_sync=1)
    b.wait(copy=CONSISTENT, in_sync=1)
    assert (
        'helper',
        'before-resync-target',
        f'minor-{b.resource().minor}',
    ) in b.node.log, 'the kernel asked nobody'
    a.stop()
    b.start()
    assert lab.read(b, 6) == b'newest', 'it was not brought up to date'


def roll_back_peer(lab):
    """Rolls n2 back within one data generation. Returns both agents, and n2's last stamp."""
    a, b = lab.up()
    a.start()
    lab.write(a, b'old')
    snapshot = b.node.snapshot_disks()
    before = decode_stamp(snapshot['vg0/hf-7-stamp'][1])
    lab.write(a, b'new')
    wait('the stamp to advance', lambda: b.hear().stamp > before)
    a.stop()
    remembered = b.report.stamp
    b.end(kill=True)
    b.node.power_off()
    b.node.restore_disks(snapshot)
    b.allowed = {'link': 0, 'stamp_action': STAMP_HOLD, 'required_stamp': remembered}
    b.watch()
    b.wait(copy=CONSISTENT)
    assert b.report.stamp == before < remembered, 'the first report lacks the stamp of the disk'
    return a, b, remembered


def test_rolled_back_replica_gets_full_resync(lab):
    """DRBD considers the replicas identical, so only new metadata bring the lost write back."""
    a, b, remembered = roll_back_peer(lab)
    assert a.resource().disk.current == b.resource().disk.current
    b.allow(link=0, stamp_action=STAMP_REINITIALIZE, required_stamp=remembered)
    wait('a new stamp', lambda: b.hear().stamp > remembered)
    assert b.report.copy == INCONSISTENT, 'the stamp was raised over the old metadata'
    b.allow(link=1)
    b.wait(copy=CONSISTENT, in_sync=1)
    b.start()
    assert lab.read(b, 3) == b'new'


@pytest.mark.slow
@drbd_8_only
@pytest.mark.parametrize('tool', ['drbdsetup', 'lvchange', 'drbdmeta'])
def test_interrupted_reinitialization_keeps_stamp(lab, tool):
    _, b, remembered = roll_back_peer(lab)
    wait('the watcher to be idle', b.is_idle)
    b.node.hangs = tool
    b.allow(link=0, stamp_action=STAMP_REINITIALIZE, required_stamp=remembered)
    wait(f'{tool} to hang', lambda: b.node.hung)
    assert read_stamp(b.node.volumes['vg0/hf-7-stamp'].path) < remembered


@pytest.mark.slow
@drbd_8_only
def test_rolled_back_replica_is_accepted(lab):
    _, b, remembered = roll_back_peer(lab)
    b.allow(link=0, stamp_action=STAMP_ACCEPT, required_stamp=remembered)
    wait('a new stamp', lambda: b.hear().stamp > remembered)
    b.start('standalone=true')
    assert lab.read(b, 3) == b'old'


@pytest.mark.slow
@drbd_8_only
def test_torn_stamp_leaves_previous_one(lab):
    """A power cut in the write of a stamp must not look like a rollback."""
    _, b = lab.up()
    wait('a first stamp', lambda: b.hear().stamp)
    first = b.report.stamp
    wait('a second stamp', lambda: b.hear().stamp > first)
    published = b.report.stamp
    b.end(kill=True)
    b.node.power_off()
    path = b.node.volumes['vg0/hf-7-stamp'].path
    with open(path, 'r+b') as f:
        fcntl.flock(f, fcntl.LOCK_EX)
        stored = read_stamp(path)
        f.seek(4096 if int.from_bytes(f.read(8), 'little') == stored else 0)
        f.write(b'\xff' * 12)
    b.allowed = {'link': 0}
    b.watch()
    b.wait(copy=CONSISTENT)
    assert b.report.stamp == stored >= published


@pytest.mark.slow
@drbd_8_only
@pytest.mark.parametrize('fault', [None, 'lost answer', 'power cut'])
def test_recreated_stamp_is_zero(lab, fault):
    """An administrator removes the stamp after restoring a replica. The new logical volume gets the
    same extent, and must not inherit the stamp, even if its creation is interrupted.
    """
    _, b = lab.up()
    wait('a first stamp', lambda: b.hear().stamp)
    first = b.report.stamp
    wait('a stamp in the second slot', lambda: b.hear().stamp > first)
    b.end(kill=True)
    b.node.power_off()
    storage = b.node.kernel
    storage.lvremove(b.node, ['--yes', 'vg0/hf-7-stamp'])
    lvcreate = storage.lvcreate

    def create_and_fail(node, argv):
        lvcreate(node, argv)
        if fault == 'power cut':
            b.end(kill=True)
        storage.lvcreate = lvcreate
        raise CommandFailed(5, '  Aborting. Failed to wipe start of new LV.')

    if fault:
        storage.lvcreate = create_and_fail
    b.allowed = {'link': 0}
    b.watch()
    if fault == 'power cut':
        wait('the power cut', lambda: storage.lvcreate is lvcreate)
        b.node.power_off()
        b.watch()
    b.wait(copy=CONSISTENT)
    assert b.report.stamp == 0


def test_former_replica_returns(lab):
    """A replica that is moved to another node and back gets new metadata exactly once per move.
    This holds even if its DRBD resource was never taken down.
    """
    a, b = lab.up()
    a.start()
    a.wait(promoted=1)

    def formatted():
        return sum('create-md' in words for words in b.node.log)

    for moved, kept in ((5, KEPT), (6, IN_USE)):
        before = formatted()
        b.configure(wanted=kept)
        if kept == KEPT:
            wait('it to be taken down', lambda: not b.resource())
            b.wait(copy=STALE)
            a.wait(connected=0, frozen=0)  # the peer has disconnected gracefully
        lab.write(a, b'newer %d' % moved)
        b.reports.clear()
        b.configure(moved=moved)
        wait('it to begin again', lambda before=before: b.hear() and formatted() > before)
        b.wait(copy=CONSISTENT, in_sync=1)
        copies = [r.copy for r in b.reports]  # the first report may predate the reconfiguration
        assert (
            UNKNOWN in copies
            and CONSISTENT not in copies[copies.index(UNKNOWN) : copies.index(INCONSISTENT)]
        ), f'it was taken for whole: {copies}'
        b.configure(moved=moved)
        b.end(kill=True)
        b.watch(moved=moved)
        b.wait(copy=CONSISTENT, in_sync=1)
        assert formatted() == before + 1, 'it began more than once'
    a.stop()
    b.start()
    assert lab.read(b, 7) == b'newer 6', 'old data'


def test_address_change(lab):
    """When the replicas get new addresses while the volume is in use, DRBD reconnects. If the peer
    is lost afterwards, the helper must still apply the replica directives.
    """
    a, b = lab.up()
    a.start()
    a.wait(promoted=1)
    a.allow(link=1, go_on=1)
    a.configure(link=1)
    b.configure(link=1)
    wait(
        'it to go by the new link',
        lambda: a.is_(in_sync=1, frozen=0)
        and b.is_(copy=CONSISTENT, in_sync=1)
        and all(x.resource().here == f'ipv4:10.1.0.{x.name[1:]}:7507' for x in (a, b)),
    )
    with open(f'{a.directory}/7.volume', encoding='ascii') as note:
        assert '\nlink=2\n' in note.read(), 'the next agent will not know the link'
    lab.write(a, b'written')
    a.end()
    a.allowed = {'link': 0}
    # The link changed while no `holdfast-volume watch` process ran, so the immediate disconnect
    # must use DRBD's current addresses.
    a.watch(link=2)
    a.wait(connected=0)
    wait('the old link to be cut', lambda: a.resource().link == 'StandAlone')
    a.allow(link=1, go_on=1)
    b.configure(link=2)
    wait(
        'it to go by the newest link',
        lambda: a.is_(in_sync=1, frozen=0) and b.is_(copy=CONSISTENT, in_sync=1),
    )
    before = len(a.node.log)
    a.configure(link=2)
    time.sleep(0.3)
    assert not any('disconnect' in c for c in a.node.log[before:]), 'a link that is right is cut'
    b.end(kill=True)
    b.node.power_off()
    a.wait(frozen=0, connected=0)


def test_owner_disconnects_first_on_a_quiet_device(lab):
    """U9d. The standby learns of the new link before the owner does."""
    a, b = lab.up()
    a.start()
    a.wait(promoted=1)
    a.allow(link=1, go_on=1)
    before = len(a.node.log), len(b.node.log)
    b.configure(link=1)
    wait('the standby to see the change', lambda: any('show' in c for c in b.node.log[before[1] :]))
    a.configure(link=1)
    wait('the new link', lambda: '10.1.0' in (a.resource().here or ''))
    a.wait(in_sync=1, frozen=0)
    steps = [c[1] for c in a.node.log[before[0] :] if c[1] in ('suspend', 'disconnect', 'resume')]
    assert re.match('suspend( disconnect)+ resume', ' '.join(steps))
    # On a busy machine the owner may repeat these steps.
    wait('the device to resume', lambda: not any(t['suspended'] for t in a.node.tops.values()))
    lab.write(a, b'written')


def test_outdated_directive_is_ignored(lab):
    """A replica directive that refers to an older report is ignored."""
    a, _ = lab.up()
    a.start()
    a.wait(promoted=1)
    old = a.report.change
    a.allowed = {}
    lab.standin.cut('n1', 'n2')
    a.wait(frozen=1)
    a.socket.send(bytes(Directive(kind=DIRECTIVE, id=7, number=99, change=old, go_on=1, link=1)))
    time.sleep(0.3)
    assert a.resource().frozen, 'an old directive let writes go on'


def test_lvm_skips_frozen_volume(lab):
    """LVM does not read a volume whose writes are suspended, and starts no scan of other disks
    meanwhile (rule U9c).
    """
    a, _ = lab.up()
    a.start()
    a.wait(promoted=1)
    a.end()
    lab.standin.cut('n1', 'n2')
    wait('writes to wait', lambda: a.resource().frozen)
    assert a.run_until_hung('list')[0] == 0, 'LVM reads a volume whose writes wait'
    assert a.run('snapshot', 'snapshot=sunday')[0] == 0, 'no snapshot'
    a.node.log.clear()
    a.allowed = {'link': 1}
    a.watch()
    a.wait(frozen=1)
    assert not a.order(MAKE_SNAPSHOT, 'monday')[0], 'a snapshot while writes wait'
    assert not a.order(HOLD)[0], 'writes that wait are to be held'
    a.socket.send(bytes(Order(kind=ORDER, what=REMOVE_SNAPSHOT, id=7, number=99, name=b'sunday')))
    assert 'busy' in a.order(MAKE_SNAPSHOT, 'monday')[1], 'the removal of a snapshot does not wait'
    assert not any(
        words[0][:2] in ('lv', 'vg') for words in a.node.log
    ), 'LVM was begun while writes wait'
    a.allow(link=1, go_on=1)
    a.wait(frozen=0)
    wait('the snapshot to be removed', lambda: a.hear() and a.done.get(99) == (True, ''))


def test_snapshot_in_use(lab):
    """A snapshot that LVM fails to remove is not reported as removed. A snapshot that is already
    gone is reported as removed.
    """
    a, _ = lab.up()
    assert a.order(MAKE_SNAPSHOT, 'monday')[0], 'no snapshot'
    a.node.opened.add('vg0/hf-7.monday')
    assert not a.order(REMOVE_SNAPSHOT, 'monday')[0], 'a snapshot that stays is told as removed'
    a.node.opened.clear()
    a.node.group_fails = True
    assert not a.order(REMOVE_SNAPSHOT, 'monday')[
        0
    ], 'a snapshot that LVM cannot look for is told as removed'
    a.node.group_fails = False
    assert (
        a.order(REMOVE_SNAPSHOT, 'monday')[0] and a.order(REMOVE_SNAPSHOT, 'monday')[0]
    ), 'it is not removed'


def test_missing_volume_group(lab):
    """A volume that could never be created, because its volume group was misspelled, can be
    deleted.
    """
    a = lab.agents['n1']
    a.watch(thin=False, group=b'vg9')
    wait('its problem', lambda: a.hear() and b'vg9' in a.report.problem)
    a.configure(thin=False, group=b'vg9', wanted=PURGED)
    a.wait(copy=NONE, problem=b'')


def test_lvm_filters(lab):
    """LVM reads neither a disk that the administrator has filtered out nor a volume whose writes
    are suspended (rule U9c).
    """
    a, _ = lab.up()
    a.start()
    a.end()
    lab.standin.cut('n1', 'n2')
    wait('writes to wait', lambda: a.resource().frozen)
    a.node.disk_hangs = True
    hides, other = '["r|^/dev/sdx|","a|.*|"]', '["r|^/dev/sr|"]'
    for a.node.filters in (
        {'filter': hides},
        {'global_filter': hides},
        {'filter': hides, 'global_filter': other},
        {'global_filter': hides, 'filter': '"r|^/dev/sr|"'},
    ):
        assert a.run_until_hung('list')[0] == 0, f'LVM hangs with {a.node.filters}'


@pytest.mark.parametrize(
    'thin, stops',
    [(True, False), (False, False), (True, True)],
    ids=['thin', 'thick', 'thin-stopped'],
)
def test_foreign_disk(lab, thin, stops):
    """The peer is lost while LVM hangs on an unrelated disk. The helper must still be able to
    resume writes or to release the volume (rule U9c).
    """
    a, _ = lab.up(thin=thin)
    a.start()
    a.wait(promoted=1)
    a.end()
    a.node.disk_hangs = True
    a.node.log.clear()
    a.allowed = {'link': 1, 'go_on': not stops}
    a.watch(thin=thin)  # a new watch process must query LVM for the free space and the size
    wait(
        'a look of LVM',
        lambda: a.hear() and any(words[0] in ('lvs', 'vgs') for words in a.node.log),
    )
    lab.standin.cut('n1', 'n2')
    if stops:
        a.wait(frozen=1)
        assert a.order(RELEASE)[0], 'it is not let go'
    a.wait(connected=0, frozen=0)
    assert not a.report.problem, f'what was ended is told as a problem: {a.report.problem}'


@pytest.mark.slow
def test_unkillable_command(lab):
    """A command that is blocked by suspended writes cannot be killed. While the command holds the
    lock, only the operation that resumes writes may run (rule U9c).
    """
    libc = ctypes.CDLL(None)
    a, _ = lab.up()
    a.start()
    a.end()
    a.node.log.clear()
    a.node.hangs = 'dmsetup'
    with subprocess.Popen(a.command('stop', 'id=7', 'name=db', f'directory={a.directory}')) as stop:
        wait('dmsetup', lambda: any(words[0] == 'dmsetup' for words in a.node.log))
        with open(f'/proc/{stop.pid}/task/{stop.pid}/children', encoding='ascii') as children:
            program = os.pidfd_open(int(children.read().split()[0]))
        # The command holds the lock through its standard input. Keep that descriptor open, as if
        # the process had survived the kill.
        kept = libc.syscall(PIDFD_GETFD, program, 0, 0)
        assert kept >= 0, 'cannot take over its lock'
        stop.kill()
    a.node.hangs = None
    lab.standin.cut('n1', 'n2')
    wait('writes to wait', lambda: a.resource().frozen)
    assert a.run('stop', limit=1)[0] is None, 'a stop beside a program that still works'
    assert (
        a.run('cut')[0] == 0 and a.run('go-on')[0] == 0 and not a.resource().frozen
    ), 'writes wait for what waits for them'
    os.close(kept)
    os.close(program)
    a.stop()


@pytest.mark.parametrize('version, stale', [(DRBD_8, False), (DRBD_8, True), (DRBD_9, False)])
def test_stale_peer_state_forces_resync(lab, stale):
    """Two empty replicas are declared in sync. A full resync follows only if DRBD on one node
    receives an outdated state from its peer afterwards (rule U11c).
    """
    lab.standin.stale_state = stale
    a, b = lab.up()

    def resynced():
        return any('invalidate-remote' in words for words in a.node.log + b.node.log)

    if stale:  # The replicas look complete until the outdated state has been noticed.
        wait('the full resync', lambda: a.hear() and b.hear() and resynced())
    wait(
        'both to be complete',
        lambda: a.hear()
        and b.hear()
        and a.resource().other_state == 'UpToDate'
        and a.report.in_sync,
    )
    assert resynced() == stale, 'all is copied if, and only if, it must'


@drbd_8_only
def test_stale_peer_is_resynced_before_promotion(lab):
    """DRBD can stop sending writes to a peer that still considers itself in sync. The volume must
    not be promoted in that state (rule U11c).
    """
    a, b = lab.up()
    a.end()
    lab.standin.resync_s = 1000
    lab.standin.locked(a.resource().receive_late_peer_state)()
    a.start()
    commands = [words[1] for words in a.node.log]
    assert 'invalidate-remote' in commands[: commands.index('primary')], 'it is promoted first'
    b.wait(copy=INCONSISTENT)


@drbd_8_only
@pytest.mark.parametrize(
    'resync, then',
    [
        ('Established', 'back'),
        ('Established', 'away'),
        ('Established', 'standalone'),
        ('Established', 'stopped'),
        ('StartingSyncS', 'back'),
    ],
)
def test_stale_peer_state_loses_no_write(lab, resync, then):
    """No write is lost if the stale peer state arrives while the volume is in use, and the link
    fails before holdfast-volume can react (rule U11c).
    """
    a, b = lab.up()
    a.start()
    a.wait(promoted=1)
    with open(f'{a.directory}/7.lock', 'w', encoding='ascii') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # simulates a long-running step of holdfast-volume
        # In the state StartingSyncS, a start has requested the resync, which has not begun yet.
        a.resource().resync = resync
        lab.standin.locked(a.resource().receive_late_peer_state)()
        a.resource().marked = a.resource().left = 4
        lab.write(a, b'alone')
        a.wait(in_sync=0)
        lab.standin.cut('n1', 'n2')
        a.wait(connected=0)
        if then == 'back':
            lab.standin.reconnect('n1', 'n2')
            a.wait(connected=1)
            assert not a.report.in_sync, 'a copy that lacks a write is told as complete'
        if then == 'standalone':  # DRBD then reports no out-of-sync blocks
            lab.standin.locked(lambda: a.resource().disconnect(force=True))()
    if then != 'back':
        a.allow(link=1, go_on=1)
        if then == 'stopped':
            a.stop()
            a.configure(n=0)
            wait('the goodbye', lambda: a.hear() and 0 in a.done)
        else:
            a.wait(ahead=1)
        a.end(kill=True)  # from now on only DRBD's metadata records the write
        lab.standin.reconnect('n1', 'n2')
        a.watch()
    a.wait(in_sync=1)
    b.wait(copy=CONSISTENT, in_sync=1)
    a.stop()
    b.start()
    assert lab.read(b, 5) == b'alone', f'{then}: an acknowledged write is lost'


@drbd_8_only
@pytest.mark.parametrize('link', ['up', 'down'])
def test_late_events_do_not_hide_missing_writes(lab, link):
    """DRBD's last event shows a connected, up-to-date peer, but the peer lacks a write. The peer is
    not reported as in sync while the events about the repair are delayed (rule U11c).
    """
    a, b = lab.up()
    a.start()
    a.wait(promoted=1)
    lab.standin.resync_s = 1000
    with contextlib.ExitStack() as delay:
        with open(f'{a.directory}/7.lock', 'w', encoding='ascii') as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # simulates a long-running step of holdfast-volume
            lab.standin.locked(a.resource().receive_late_peer_state)()
            a.resource().marked = a.resource().left = 4
            lab.write(a, b'alone')
            a.wait(in_sync=0)
            del a.reports[:]
            lab.standin.cut('n1', 'n2')
            a.wait(connected=0)
            lab.standin.reconnect('n1', 'n2')
            a.wait(connected=1)
            delay.enter_context(a.node.delay_events())
            if link == 'down':
                lab.standin.cut('n1', 'n2')
            queries = a.node.queries
        # The first attempt never counts, because the connection has changed since it began.
        wait('a third step', lambda: a.hear() and a.node.queries >= queries + 3)
        a.hear()
        assert not any(r.in_sync for r in a.reports), 'a replica that lacks a write is in sync'
        lab.standin.resync_s = 0
    if link == 'up':
        lab.standin.cut('n1', 'n2')  # ends the slow resync
    a.allow(link=1, go_on=1)
    a.wait(connected=0)
    lab.standin.reconnect('n1', 'n2')
    a.wait(in_sync=1)
    b.wait(copy=CONSISTENT, in_sync=1)
    a.stop()
    b.start()
    assert lab.read(b, 5) == b'alone', 'an acknowledged write is lost'


def test_takeover(lab):
    """When the owner loses power, the other replica is promoted standalone as soon as the cluster
    allows it. The former owner's replica is later resynchronized from the new primary.
    """
    a, b = lab.up()
    a.start()
    a.wait(promoted=1)
    lab.write(a, b'one')
    a.end(kill=True)
    a.node.power_off()
    b.wait(connected=0)
    assert b.run('start')[0] == 1, 'promoted without a word'
    assert b.run('start', 'standalone=true')[0] == 1, 'promoted while it may connect'
    b.cut_off()
    b.start('standalone=true')
    assert lab.read(b, 3) == b'one', 'an acknowledged write is lost'
    lab.write(b, b'two')
    b.wait(promoted=1)
    b.allow(link=1)
    a.allowed = {'link': 1}
    a.watch()
    a.wait(copy=CONSISTENT, in_sync=1)
    b.stop()
    a.start()
    assert lab.read(a, 3) == b'two', 'the wrong copy was overwritten'


def test_takeover_runs_minimal_commands(lab):
    """A takeover runs only the essential commands and does not wait for udev, even if DRBD has not
    yet noticed the owner's loss.
    """
    a, b = lab.up()
    a.start()
    b.wait(there=1)
    wait('the look at its snapshots', lambda: b.hear() and 'origin=hf-7' in b.node.log[-1])
    a.end(kill=True)
    before = len(b.node.log)
    b.cut_off()
    b.start('standalone=true')
    b.wait(promoted=1)
    # The watch process polls the pool and the snapshots periodically, independently of the start.
    # Each poll queries the pool and then the replica, so a further query would be the start's.
    log = list(b.node.log)
    polls = log[max(i for i in range(before) if 'origin=hf-7' in log[i]) :]
    pool, replica = 'lv_size,data_percent', 'lv_size,lv_tags'
    assert sum(replica in c for c in polls) <= sum(pool in c for c in polls), f'it took {polls}'
    periodic = {'lvmconfig', pool, replica, 'origin=hf-7'}
    commands = [c for c in log[before:] if c[0] != 'helper' and not periodic & set(c)]
    assert [c[1] for c in commands] == ['disconnect', 'primary', 'create'], f'it took {commands}'
    assert '--noudevsync' in commands[-1], 'it waits for udev'


def test_standalone_writes_reported_after_restart(lab):
    """A node writes without its peer and then loses power. After the reboot, its very first replica
    report must show those writes. Otherwise the peer's stale replica would be considered up to
    date.
    """
    a, b = lab.up()
    a.start()
    a.wait(promoted=1)
    b.end(kill=True)
    b.node.power_off()
    a.wait(frozen=1)
    a.allow(link=1, go_on=1)
    a.wait(frozen=0)
    lab.write(a, b'new')
    a.end(kill=True)
    a.node.power_off()
    a.allowed, a.reports = {}, []
    a.watch()
    a.wait(copy=CONSISTENT, ahead=1)
    assert not [
        r for r in a.reports if r.copy == CONSISTENT and not r.ahead
    ], 'it said first that nothing was written alone'


def test_isolated_owner_releases_its_device(lab):
    """An isolated owner whose writes are suspended kills the processes that use the volume,
    releases the device, and becomes a secondary.
    """
    a, b = lab.up()
    a.start()
    a.wait(promoted=1)
    lab.standin.cut('n1', 'n2')
    a.wait(frozen=1)
    b.cut_off()
    b.start('standalone=true')
    with open(f'{a.node.directory}/mapper/holdfast-db', 'rb') as f:
        user = subprocess.Popen(['sleep', '1000'], stdin=f)
    a.allow(link=0)
    a.stop()
    assert user.wait() != 0, 'who used it lives on'
    b.wait(promoted=1)
    b.allow(link=1)
    lab.standin.reconnect('n1', 'n2')
    a.wait(copy=CONSISTENT)
    a.allow(link=1)
    a.wait(copy=CONSISTENT, in_sync=1)


def test_resize(lab):
    """A volume can be enlarged while it is in use. A recreated replica is resynchronized from its
    peer."""
    a, b = lab.up(thin=False)
    a.start()
    for agent in (a, b):
        agent.configure(size=2 * SIZE, thin=False)
    a.wait(bytes=2 * SIZE)
    assert a.resource().size >= 2 * SIZE, 'the device is smaller than what was told'
    b.end()
    b.node.power_off()
    b.node.volumes.clear()
    a.wait(connected=0)
    a.allow(link=1, go_on=1)
    b.allowed = {'link': 1}
    b.watch(size=2 * SIZE, thin=False)
    b.wait(copy=CONSISTENT, in_sync=1)


def test_recreated_replicas_are_not_in_sync(lab):
    """Two recreated replicas count as in sync only if the volume was never used."""
    lab.allowed = {'link': 1, 'fresh': 0}
    for agent in lab.agents.values():
        agent.allowed = lab.allowed
        agent.watch()
    for agent in lab.agents.values():
        agent.wait(copy=INCONSISTENT, connected=1)
    time.sleep(0.3)
    assert all(
        a.is_(copy=INCONSISTENT) for a in lab.agents.values()
    ), 'an empty volume took the place of a lost one'


@pytest.mark.slow
def test_snapshots(lab):
    """Snapshots of both replicas are taken at the same moment, and are purged with the volume."""
    a, b = lab.up()
    a.start()

    def snapshot_within_one_hold():
        began = time.monotonic()
        assert a.order(HOLD) == (True, ''), 'writes are not held'
        assert not a.order(RESUME_WRITES, volume=8)[0], 'the command for another volume succeeded'
        for agent in (a, b):
            assert agent.order(MAKE_SNAPSHOT, 'monday') == (
                True,
                '',
            ), f'{agent.name} has no snapshot'
        suspended = a.node.tops['holdfast-db']['suspended']
        if a.order(RESUME_WRITES) == (True, ''):
            assert suspended, 'writes resumed during the hold'
            return True
        # Writes are suspended for at most 2 s (SUSPEND_MAX_MS), which a loaded machine can exceed.
        assert time.monotonic() - began >= 2, 'the hold ended early'
        for agent in (a, b):
            assert agent.order(REMOVE_SNAPSHOT, 'monday')[0]
        return False

    wait('both snapshots within one hold', snapshot_within_one_hold)
    assert not a.node.tops['holdfast-db']['suspended'], 'writes wait for ever'
    wait('the list', lambda: b.hear() and b.snapshots == ['monday'])
    assert b.order(REMOVE_SNAPSHOT, 'monday') == (True, ''), 'it cannot be removed'
    assert a.order(HOLD)[0], 'writes are not held again'
    wait('the end of the hold', lambda: not a.node.tops['holdfast-db']['suspended'])
    assert not a.order(RESUME_WRITES)[0], 'the hold was over, and nobody says so'
    assert a.order(HOLD)[0], 'writes are not held again'
    os.rename(f'{a.node.directory}/mapper/holdfast-db', f'{a.node.directory}/moved')
    assert 'moved during the operation' in a.order(RESUME_WRITES)[1], (
        'it is not said that it was stopped'
    )
    top = a.node.tops.pop('holdfast-db')
    message = a.order(HOLD)[1]
    a.node.tops['holdfast-db'] = top
    assert 'moved during the operation' in message, (
        f'it is not said why writes cannot be held: {message}'
    )
    os.rename(f'{a.node.directory}/moved', f'{a.node.directory}/mapper/holdfast-db')
    a.node.tops['holdfast-db']['suspended'] = True
    # Simulate the death of the process that suspended the writes.
    with open(f'{a.directory}/7.hold', 'w', encoding='ascii'):
        assert (
            a.run('look')[0] == 0 and not a.node.tops['holdfast-db']['suspended']
        ), 'writes wait for ever'
    a.stop()
    for agent in (a, b):
        agent.configure(wanted=KEPT)
        agent.wait(copy=STALE)
        agent.configure(wanted=PURGED)
        agent.wait(copy=NONE)
        assert not agent.node.volumes, 'it says that it was removed'


@pytest.mark.slow
def test_snapshot_rollback(lab):
    """A rollback to a snapshot completes before the volume is used, even if the watch process is
    killed. The rollback is also replicated to the other node.
    """
    a, b = lab.up()
    a.start()
    lab.write(a, b'old data')
    for agent in (a, b):
        assert agent.order(MAKE_SNAPSHOT, 'monday') == (True, ''), f'{agent.name} has no snapshot'
    lab.write(a, b'new')
    a.stop()
    assert (
        a.order(CHECK, 'monday')[0] and 'not on this node' in a.order(CHECK, 'sunday')[1]
    ), 'it does not know its snapshots'
    for agent in (a, b):
        agent.pair(serves=0, back=b'monday')
    a.start_without_device()
    wait(
        'it to begin',
        lambda: a.hear() and any(c[0] == 'lvchange' and 'vg0/hf-7.monday' in c for c in a.node.log),
    )
    a.end(kill=True)
    a.watch()
    a.wait_pair(back=1)
    assert a.is_device_available() and a.run('look')[0] == 0, 'what uses it would find no device'
    a.stop()
    a.wait_pair(back=0)
    b.start_without_device()
    b.wait_pair(back=1)
    for agent in (a, b):
        agent.pair(serves=1, back=b'')
    assert lab.read(b, 8) == b'old data', f'it has other data: {lab.read(b, 8)}'
    b.wait_pair(back=0)
    assert (
        b.is_device_available() and ('dmsetup', 'remove', 'holdfast-db') not in b.node.log
    ), 'it was taken away again'
    b.stop()
    a.start()
    assert lab.read(a, 8) == b'old data', 'the other copy has other data'


def test_split_brain(lab):
    """If both replicas were written independently, the split brain is reported, and resolved by the
    administrator's command.
    """
    a, b = lab.up()
    lab.standin.cut('n1', 'n2')
    for agent in (a, b):
        agent.wait(connected=0)
        agent.cut_off()
        agent.start('standalone=true')
        agent.wait(promoted=1)
    lab.write(a, b'mine')
    lab.write(b, b'lost')
    b.stop()
    lab.standin.reconnect('n1', 'n2')
    for agent in (a, b):
        agent.allow(link=1)
    for agent in (a, b):
        agent.wait(copy=SPLIT)
    assert b.order(DISCARD, 'lost-today')[0], 'it cannot be healed'
    assert a.order(KEEP)[0], 'it cannot be healed'
    b.wait(copy=CONSISTENT, in_sync=1)
    assert 'vg0/hf-7.lost-today' in b.node.volumes, 'what was overwritten is not kept'
    a.stop()
    b.start()
    assert lab.read(b, 4) == b'mine', 'the wrong copy was kept'


def test_new_watch_process_adopts_state(lab):
    """After the watch process is killed, a new one adopts the existing state, including suspended
    writes."""
    a, _ = lab.up()
    a.start()
    a.wait(promoted=1)
    a.end(kill=True)
    lab.standin.cut('n1', 'n2')
    a.allowed = {'link': 1}
    a.watch()
    a.wait(promoted=1, frozen=1, copy=CONSISTENT)
    a.allow(link=1, go_on=1)
    a.wait(frozen=0)


# ---- two sites ----


def test_site_switch(sites):
    """Replication to another site is enabled while the volume is in use. The data reaches the other
    site, which then takes over.
    """
    a, b, c, d = sites
    a.start()
    c.start()
    a.lab.write(a, b'one')
    c.lab.write(c, b'else')
    with open(f'{a.node.directory}/mapper/holdfast-db', 'rb'):  # keeps the volume in use
        for agent in (a, b):
            agent.pair(uuid=UUID, link=1)
        for agent in (c, d):
            agent.pair(uuid=UUID, serves=0, link=1)
        a.wait_pair(up=1, serves=1, connected=1, in_sync=1, whole=1, ahead=0)
        c.wait_pair(up=1, serves=0, connected=1, in_sync=1, whole=1, ahead=0)
    assert not c.is_device_available() and c.run('look')[0] == 0, 'the copy can be used'
    a.lab.write(a, b'two')
    a.stop()
    a.wait_pair(up=0)
    b.start()
    b.wait_pair(up=1, serves=1, in_sync=1)
    c.stop()
    d.start()
    b.wait_pair(connected=1, in_sync=1)
    b.lab.write(b, b'three')
    for agent in (a, b):  # hand the volume over to the other site
        agent.pair(serves=0)
    b.wait_pair(serves=0, in_sync=1, ahead=0)
    assert not b.is_device_available(), 'both can be used'
    for agent in (c, d):
        agent.pair(serves=1)
    d.wait_pair(serves=1, in_sync=1)
    assert d.lab.read(d, 5) == b'three', 'the last write is missing'
    for agent in (a, b, c, d):
        agent.pair(uuid=b'', link=0, serves=1)
    for agent in (b, d):
        agent.wait_pair(up=0)
        wait('both to have it', agent.is_device_available)
        assert (
            agent.lab.read(agent, 5) == b'three' and 'holdfast-+7' not in agent.node.tops
        ), 'the pair is not gone'


@pytest.mark.slow
def test_new_pairing_replaces_previous_one(sites):
    """A new pairing can immediately replace the previous one while the volume is in use, and
    inherits no state from it.
    """
    a, b, c, d = sites
    a.start()
    c.start()
    a.lab.write(a, b'one')
    with open(f'{a.node.directory}/mapper/holdfast-db', 'rb'):
        for uuid in (UUID, UUID[::-1]):
            for agent in (a, b, c, d):
                agent.hear()
                agent.secret, agent.paired = uuid[:16], None
                agent.pair(uuid=uuid, serves=int(agent in (a, b)), link=1)
            for agent in (a, c):
                agent.wait_pair(connected=1, in_sync=1, whole=1)


@pytest.mark.slow
def test_new_owner_takes_over_site_replication(sites):
    """If the owner is cut off from its peer but not from the other site, the new owner takes over
    the site replication.
    """
    a, b, c, d = sites
    for agent in (a, b):
        agent.pair(uuid=UUID, link=1)
    for agent in (c, d):
        agent.pair(uuid=UUID, serves=0, link=1)
    c.start()
    a.start()
    a.wait_pair(in_sync=1)
    a.lab.write(a, b'one')
    a.lab.standin.cut('n1', 'n2')
    a.wait(frozen=1)
    a.node.resources['hf-7-site'].sever()
    b.cut_off()
    b.start('standalone=true')
    b.lab.write(b, b'two')
    a.allow(link=0)
    a.stop()
    assert not a.node.resources.get('hf-7-site'), 'it holds on to the other site'
    b.wait_pair(serves=1, in_sync=1)
    c.wait_pair(in_sync=1, split=0)
    b.allow(link=1)
    a.lab.standin.reconnect('n1', 'n2')
    a.wait(copy=CONSISTENT)
    a.allow(link=1)
    a.wait(copy=CONSISTENT, in_sync=1)
    b.pair(serves=0)
    b.wait_pair(serves=0, in_sync=1)
    c.pair(serves=1)
    c.wait_pair(serves=1)
    assert c.lab.read(c, 3) == b'two', 'the other site has other data'


@pytest.mark.slow
def test_site_lost_during_resync(sites):
    """If the other site is lost in the middle of a resync to this site, this site restores its last
    consistent state.
    """
    a, b, c, d = sites
    for agent in (a, b):
        agent.pair(uuid=UUID, link=1)
    for agent in (c, d):
        agent.pair(uuid=UUID, serves=0, link=1)
    c.start()
    a.start()
    a.lab.write(a, b'one')
    c.wait_pair(in_sync=1)
    a.wait_pair(in_sync=1)
    c.pair(link=0)
    c.wait_pair(connected=0)
    a.lab.write(a, b'two')
    a.lab.standin.resync_s = 1000
    c.pair(link=1)
    c.wait_pair(connected=1, whole=0)
    wait('the last whole state', lambda: c.hear() and c.paired.whole_wall_us)
    for agent in (a, b):
        agent.end(kill=True)
        agent.node.power_off()
    with open(f'{c.resource().disk.path}', 'r+b') as f:
        f.write(b'ha')
    c.wait_pair(connected=0, whole=0)
    for agent in (c, d):
        agent.pair(serves=1)
    c.wait_pair(serves=1)
    assert (
        c.is_device_available() and c.lab.read(c, 3) == b'one'
    ), 'the last whole state is not back'


@pytest.mark.slow
def test_writes_wait_for_other_site(sites):
    """A volume can be configured to wait for the other site. While that site is unreachable, writes
    then block and the volume does not start. A pause also releases a start that is in progress.
    """
    a, b, c, d = sites
    for agent in (a, b):
        agent.pair(uuid=UUID, link=1, sync=1, wait=1)
    for agent in (c, d):
        agent.pair(uuid=UUID, serves=0, link=1, sync=1, wait=1)
    c.start()
    a.start()
    a.wait_pair(serves=1, in_sync=1, frozen=0)
    c.end(kill=True)
    c.node.power_off()
    a.wait_pair(connected=0, frozen=1)
    a.stop()
    assert b.run('start', limit=3)[0] is None, 'it begins without the other site'
    b.stop()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        start = pool.submit(b.start)
        wait('the start to wait for the other site', lambda: 'hf-7-site' in b.node.resources)
        for agent in (a, b):
            agent.pair(link=0, wait=0)  # pause the replication
        start.result()
    b.wait_pair(serves=1, frozen=0, ahead=1)


@pytest.mark.parametrize('how', ['pause', 'stop'])
@pytest.mark.slow
def test_command_hangs_on_other_site(sites, how):
    """A command is blocked because its writes wait for the other site. Pausing the site replication
    or stopping the volume must unblock it (rule U9c). While the command is blocked, requests to
    suspend writes are rejected.
    """
    a, b, c, d = sites
    for agent in (a, b):
        agent.pair(uuid=UUID, link=1, sync=1, wait=1)
    for agent in (c, d):
        agent.pair(uuid=UUID, serves=0, link=1, sync=1, wait=1)
    c.start()
    a.start()
    a.wait_pair(serves=1, in_sync=1, frozen=0)
    c.end(kill=True)
    c.node.power_off()
    a.wait_pair(connected=0, frozen=1)
    assert 'blocked' in a.order(HOLD)[1], 'writes that wait are to be held'
    between = a.node.resources['hf-7-site']
    # Wait until holdfast-volume is idle. The next test covers the case in which it still has steps
    # pending.
    wait('the pending steps', lambda: a.hear() and a.is_idle())
    with open(f'{a.directory}/7.io-lock', 'w', encoding='ascii') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # like dd, which holds the lock until its write completes
        if how == 'pause':
            a.pair(link=0, wait=0)
        else:
            command = a.command('stop', 'id=7', 'name=db', f'directory={a.directory}')
            stop = subprocess.Popen(command)
        wait(f'the {how} to end the wait', lambda between=between: a.hear() and not between.frozen)
        assert a.is_device_available(), 'a stop beside a program that still works'
    if how == 'pause':
        a.wait_pair(serves=1, frozen=0)
    else:
        assert stop.wait(TIMEOUT) == 0 and not a.is_used(), 'it is not stopped'


@pytest.mark.slow
@drbd_8_only
def test_pause_after_command_hung_before_site_loss(sites):
    """Pausing the site replication also unblocks a command that took the lock before the other site
    was lost (rule U9c).
    """
    a, b, c, d = sites
    for agent in sites:
        agent.pair(uuid=UUID, serves=int(agent in (a, b)), link=1, sync=1, wait=1)
    c.start()
    a.start()
    a.wait_pair(serves=1, in_sync=1, frozen=0)
    between = a.node.resources['hf-7-site']
    with open(f'{a.directory}/7.io-lock', 'w', encoding='ascii') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        c.end(kill=True)
        c.node.power_off()
        a.wait_pair(connected=0, frozen=1)
        a.pair(link=0, wait=0)
        paused_at = time.monotonic()
        wait('the pause to resume the writes', lambda: a.hear() and not between.frozen)
        assert time.monotonic() - paused_at < 45, 'it waited for the 60 s limit of the query'
    a.wait_pair(serves=1, frozen=0)


@pytest.mark.slow
def test_other_site_lost(sites):
    """The other site takes over. If the first site has written nothing since then, it automatically
    becomes the replica. Otherwise that needs a command from the administrator.
    """
    a, b, c, d = sites
    for agent in (a, b):
        agent.pair(uuid=UUID, link=1)
    for agent in (c, d):
        agent.pair(uuid=UUID, serves=0, link=1)
    a.start()
    c.start()
    a.wait_pair(in_sync=1)
    c.wait_pair(in_sync=1)
    a.lab.write(a, b'one')
    for agent in (a, b):
        agent.end(kill=True)
        agent.node.power_off()
    c.wait_pair(connected=0, ahead=0)
    for agent in (c, d):
        agent.pair(serves=1)
    c.wait_pair(serves=1, ahead=1)
    assert c.lab.read(c, 3) == b'one', 'an acknowledged write is missing'
    c.lab.write(c, b'two')
    for agent in (a, b):
        agent.wanted |= {'serves': 0, 'link': 0}
        agent.watch()
    for agent in (a, b):
        agent.wait(copy=CONSISTENT, in_sync=1)
    a.start()
    a.wait_pair(up=1, serves=0, ahead=0)
    a.pair(link=1)
    for agent in (a, c):
        agent.wait_pair(in_sync=1)
    for agent in (a, c):  # now write at both sites independently
        agent.pair(link=0)
    for agent in (a, c):
        agent.wait_pair(connected=0)
    a.pair(serves=1)
    a.wait_pair(serves=1, ahead=1)
    a.lab.write(a, b'mine')
    c.lab.write(c, b'lost')
    c.pair(serves=0)
    for agent in (a, c):
        agent.pair(link=1)
    for agent in (a, c):
        agent.wait_pair(split=1, connected=0)
        agent.pair(link=0)
    c.pair(discard=1, link=1)
    a.pair(link=1)
    a.wait_pair(in_sync=1)
    c.wait_pair(in_sync=1, ahead=0)
    assert any('lost-' in name for name in c.node.volumes), 'what was overwritten is not kept'
    a.pair(serves=0)
    a.wait_pair(serves=0, in_sync=1)
    c.pair(serves=1, discard=0)
    c.wait_pair(serves=1)
    assert c.lab.read(c, 4) == b'mine', 'the wrong data were kept'


@pytest.mark.slow
def test_undetected_split_brain(sites):
    """Overwritten data is kept in a snapshot even if DRBD does not detect the split brain.

    One site was disconnected before it learned that its resync had ended, and kept writing. DRBD
    then mistakes it for a stale replica of the other site.
    """
    a, b, c, d = sites
    a.start()
    for agent in (a, b):
        agent.pair(uuid=UUID, link=1)
    for agent in (c, d):
        agent.pair(uuid=UUID, serves=0, link=1)
    c.start()
    for agent in (a, c):
        agent.wait_pair(in_sync=1)
    for agent in (a, c):
        agent.pair(link=0)
        agent.wait_pair(connected=0)
    c.pair(serves=1)
    c.wait_pair(serves=1, ahead=1)
    a.lab.write(a, b'lost')
    a.pair(serves=0)
    a.wait_pair(serves=0)
    mine, theirs = (agent.node.resources['hf-7-site'].disk for agent in (a, c))
    mine.current, mine.bitmap, mine.history = theirs.bitmap, mine.current, [0, 0]
    for agent in (a, c):
        agent.pair(link=1)
    for agent in (a, c):
        agent.wait_pair(in_sync=1)
    assert any('lost-' in name for name in a.node.volumes), 'what was overwritten is not kept'


# ---- failing commands ----


@pytest.mark.parametrize(
    'how',
    ['hang', *(pytest.param(how, marks=pytest.mark.slow) for how in ('fail', 'lost', 'late'))],
)
def test_command_faults(lab, how):
    """A start or stop reports the correct result even if any one of its commands fails, hangs,
    completes late or loses its reply.
    """
    a, _ = lab.up()
    a.end()
    k, hit = 0, True
    while hit:
        k += 1
        a.node.trouble = (how, a.node.count + k)
        started = a.run_until_hung('start')
        hit = a.node.count >= a.node.trouble[1]
        assert started[0] != 0 or a.is_device_available(), f'{how} {k}: started, it says: {started}'
        a.node.trouble = None
        a.stop('urgent=true')
    k, hit = 0, True
    while hit:
        k += 1
        a.start()
        a.node.trouble = (how, a.node.count + k)
        stopped = a.run_until_hung('stop', 'urgent=true')
        hit = a.node.count >= a.node.trouble[1]
        assert stopped[0] != 0 or not a.is_used(), f'{how} {k}: stopped, it says: {stopped}'
        a.node.trouble = None
        a.stop('urgent=true')


@pytest.mark.slow
def test_interrupted_stop(lab):
    """A stop is interrupted because a command's reply is lost. The completed steps remain in
    effect. The remaining steps run later, unless the volume has been started again.
    """
    a, _ = lab.up()
    a.end()
    a.start()
    a.node.log.clear()
    a.stop()
    a.start()
    a.node.trouble = (
        'lost',
        a.node.count
        + 1
        + next(i for i, words in enumerate(a.node.log) if words[:2] == ('dmsetup', 'remove')),
    )
    a.stop()
    for again in (True, False):
        a.start()
        a.node.trouble = ('hang', a.node.count + 2)
        assert a.run_until_hung('stop')[0] is None and a.is_used(), 'it did not hang'
        if again:
            a.start()
        a.watch()
        if again:
            a.wait(promoted=1)
            time.sleep(6)  # longer than the watch process needs to notice the unfinished stop
            assert a.is_device_available(), 'what was started again is given up'
            a.end()
            a.stop()
    wait('the rest of its stop', lambda: a.hear() and not a.is_used())
