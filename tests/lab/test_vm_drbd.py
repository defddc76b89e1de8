# SPDX-License-Identifier: GPL-3.0-or-later
"""Verifies the assumptions that docs/design/volumes.md makes about DRBD 8.4 and device-mapper, on
two VMs without Holdfast.

Each test starts with two identical replicas and performs the same steps as holdfast-volume.
"""
import time

import pytest

from vm_service import guest, lab, on_both

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

# The usable size of a replica. The backing volume has additional space for the metadata of two DRBD
# layers.
SECTORS = 120000
FILES = {
    '/root/volumes.res': """global { usage-count no; }
common {
  net { timeout 20; ping-int 3; connect-int 3; after-sb-0pri disconnect; after-sb-1pri disconnect; \
after-sb-2pri disconnect; }
}
resource db {
  disk { fencing resource-and-stonith; }
  device /dev/drbd7207 minor 7207; disk /dev/vg0/db; meta-disk internal;
  on vm1 { address 10.77.0.1:7507; }
  on vm2 { address 10.77.0.2:7507; }
}
resource site {
  net { protocol A; }
  device /dev/drbd7307 minor 7307; disk /dev/mapper/below; meta-disk internal;
  on vm1 { address 127.0.0.1:7601; }
  on vm2 { address 127.0.0.1:7602; }
}
""",
    '/usr/local/sbin/helper': """#!/bin/sh
# what the kernel asks: /run/answer.QUESTION says what to answer, else "I do not know" to fence-peer
echo "$*" >>/run/asked
[ -e "/run/answer.$1" ] && exit "$(cat "/run/answer.$1")"
[ "$1" != fence-peer ]
""",
    '/usr/local/sbin/writer': """#!/usr/bin/python3
# writer FILE: numbers, each in /run/written once it is acknowledged; "error" after one that failed
import mmap, os, sys, time
file, block, n = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT | os.O_DIRECT, 0o600), mmap.mmap(-1, \
4096), 0
written = open('/run/written', 'w', buffering=1)
while True:
    n += 1
    block[:] = f'{n}\\n'.encode().ljust(4096, b'\\0')
    try:
        os.pwrite(file, block, 4096 * (1000 + n % 1000))
    except OSError:
        sys.exit(print('error', file=written))
    print(n, file=written)
    time.sleep(0.05)
""",
}
# Shell functions for every command: `drbd COMMAND`, `state WORDS` (tests DRBD's status for the
# words), `await CONDITION` and `written` (the last acknowledged number).
TOOLS = """export LC_ALL=C
drbd() { drbdadm -c /root/volumes.res "$@" >/run/said 2>&1 || { local r=$?; cat /run/said >&2; \
return $r; }; }
state() { drbdsetup status "${2:-db}" --verbose --statistics | grep -q -- "$1"; }
await() { until "$@"; do sleep 0.1; done; }
written() { tail -n 1 /run/written; }
more() { local n=$(written); await eval '[ "$(written)" != "'$n'" ]'; }
attach() { drbd new-resource $1 && drbd new-minor $1 && drbd attach $1; }
write_to() { rm -f /run/written; setsid writer "$1" </dev/null >/dev/null 2>&1 & await [ -s \
/run/written ]; }
layer() { dmsetup reload top --table "0 %d linear $1 0" && dmsetup suspend top && \
dmsetup resume top; }
use() { drbd primary db && dmsetup create top --table "0 %d linear /dev/drbd7207 0"; }
sum() { dd if=/dev/vg0/db bs=1M count=58 iflag=direct status=none | md5sum; }
""" % (
    SECTORS,
    SECTORS,
)


def on(i, command):
    return guest(i, TOOLS + command).strip()


def expect(i, command, code):
    """Asserts that the command exits with status `code`."""
    got = on(i, f'({command}) >/dev/null 2>&1; echo $?')
    assert got == str(code), f'vm{i}: {command}: exit status {got}, not {code}'


def assert_equal(what, a, b):
    assert a == b, f'{what}: {a!r} and {b!r}'


def cut_replication_link():
    """Cuts the replication link, and returns once the primary on vm1 has suspended I/O."""
    lab.cut(1, 0, 'drop')
    on(1, 'await state suspended:fencing')


def assert_replicas_identical():
    """Waits until the replicas are in sync, demotes both, and asserts that their disks have the
    same content.
    """
    on(
        1,
        'await state peer-disk:UpToDate; pkill writer; await eval "! pgrep -x writer"; umount '
        '/srv 2>/dev/null; dmsetup remove top 2>/dev/null; drbd secondary db',
    )
    on(2, 'umount /srv 2>/dev/null; dmsetup remove top 2>/dev/null; drbd secondary db')
    assert_equal('the copies', on(1, 'sum'), on(2, 'sum'))


# ---- fixtures ----


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.diagnostics = 'cat /run/asked; drbdsetup status all --verbose'
    machines.start(2, set_up, needs_package=False)


def set_up():
    for path, text in FILES.items():
        on_both(f"cat >{path} <<'END'\n{text}END\nchmod +x {path}")
    # Use printf, because a trailing newline would become part of the helper's path.
    on_both(
        'modprobe -a loop drbd; printf /usr/local/sbin/helper '
        '>/sys/module/drbd/parameters/usermode_helper; '
        'vgcreate -q vg0 $(readlink -f /dev/disk/by-id/virtio-data) && lvcreate -q -y -Wn -Zn -n '
        'db -L 64M vg0'
    )


@pytest.fixture(autouse=True)
def new_replicas():
    """Creates two new replicas that are connected and in sync."""
    lab.reconnect(1, 0)
    on_both(
        TOOLS
        + (
            'rm -f /run/answer.* /run/asked; pkill writer; drbd down db; drbd create-md --force '
            'db && attach db && drbd connect db'
        )
    )
    on(1, 'await state peer-disk:Inconsistent; drbd new-current-uuid --clear-bitmap db/0')
    on_both(TOOLS + 'await state peer-disk:UpToDate')


# ---- tests ----


def test_primary_suspends_io_without_peer():
    """A primary that loses its peer acknowledges no writes, and resumes when the peer returns
    (U2)."""
    on(1, 'use && write_to /dev/mapper/top')
    cut_replication_link()
    before = on(1, 'written')
    assert_equal('written while it was frozen', before, on(1, 'sleep 1; written'))
    lab.reconnect(1, 0)
    on(1, 'more; ! state suspended:fencing')
    assert_replicas_identical()


def test_suspended_primary_resumes_standalone():
    """A suspended primary can be disconnected and resumed standalone. The peer is resynchronized
    later (U4).
    """
    on(1, 'use && write_to /dev/mapper/top')
    cut_replication_link()
    on(
        1,
        'drbd disconnect --force db; state suspended:fencing && drbd resume-io db && more && drbd '
        'connect db',
    )
    lab.reconnect(1, 0)
    assert_replicas_identical()


def test_reconnect_acknowledges_pending_writes():
    """A suspended primary that connects to a reattached peer acknowledges pending writes before the
    peer has them (U8).
    """
    on(1, 'use && write_to /dev/mapper/top')
    cut_replication_link()
    before = on(1, 'written')
    on(2, 'drbd disconnect --force db; drbd down db; attach db; state disk:Consistent')
    lab.reconnect(1, 0)
    on(
        2,
        '''(drbdsetup events2 db | while read -r line; do case $line in *connection:BrokenPipe* | \
*connection:NetworkFailure*)
        drbdsetup disconnect ipv4:10.77.0.2:7507 ipv4:10.77.0.1:7507 --force; break;; esac; \
done) >/dev/null 2>&1 &
        sleep 0.5; drbd connect db; wait; state disk:UpToDate''',
    )
    on(1, f'[ "$(written)" -gt {before} ] && state suspended:fencing')
    on(2, 'drbd connect db')
    assert_replicas_identical()


def test_suspended_volume_can_be_stopped():
    """A volume with suspended I/O can be stopped after the peer has taken it over. Data that exists
    only on the old primary is overwritten (U7).
    """
    on(
        1,
        'use && mkfs.ext4 -q /dev/mapper/top && mount /dev/mapper/top /srv && write_to '
        '/srv/numbers',
    )
    cut_replication_link()
    on(
        2,
        '''echo 4 >/run/answer.fence-peer; drbd disconnect --force db && use && \
mount /dev/mapper/top /srv && echo mine >/srv/new && sync &&
        drbd connect db''',
    )
    stop_suspended_volume('umount /srv && dmsetup remove top')
    lab.reconnect(1, 0)
    on(1, 'drbd connect db; await state replication:Established')
    assert_equal('the new file', 'mine', on(2, 'await state peer-disk:UpToDate; cat /srv/new'))
    assert_replicas_identical()


def stop_suspended_volume(how):
    """Stops a suspended volume in the order of rule U7.

    Detaching while the backing disk has writes in flight would crash the kernel.
    """
    on(
        1,
        f'''pkill -KILL writer; await state lower-pending:0; drbd detach --force db; \
await state disk:Diskless; drbd resume-io db
        await eval "! pgrep -x writer"; {how} && drbd secondary db && drbd down db && attach db''',
    )


def test_open_device_gives_errors_after_stop():
    """A process that keeps the device open after the stop gets only I/O errors (U7). The last
    primary is the resync source (U8).
    """
    on(
        1,
        '''use && mkfs.ext4 -q /dev/mapper/top && mount /dev/mapper/top /srv && \
truncate -s 4M /srv/disk && losetup -f /srv/disk
        write_to /srv/numbers''',
    )
    cut_replication_link()
    stop_suspended_volume(
        f'''! umount /srv 2>/dev/null && umount -l /srv && dmsetup rename top gone && \
dmsetup reload gone --table "0 {SECTORS} error" &&
        dmsetup suspend --noflush --nolockfs gone && dmsetup resume gone'''
    )
    lab.reconnect(1, 0)
    on(2, 'await state connection:Connecting; echo 1 >/run/answer.before-resync-target')
    on(1, 'drbd connect db')
    # DRBD marked the replica Outdated before it called the handler
    on(2, 'await eval "! state connection:Connec"; state disk:Outdated')
    expect(2, 'drbdsetup primary 7207', 17)
    on(2, 'rm /run/answer.*; drbd connect db')
    on(
        1,
        'state connection:Connecting || drbd connect db; losetup -D; await dmsetup remove gone '
        '2>/dev/null',
    )
    assert_replicas_identical()


def test_promotion_rules_and_split_brain():
    """Shows when DRBD allows a promotion, and that it leaves the resolution of a split brain to
    Holdfast (U6).
    """
    on(1, 'drbd primary db')
    expect(2, 'drbdsetup primary 7207', 11)
    on(1, 'drbd secondary db')
    on_both(TOOLS + 'drbd disconnect --force db')
    expect(2, 'drbdsetup primary 7207', 11)  # the fence-peer handler answers "unknown"
    on_both(
        TOOLS
        + (
            'echo 4 >/run/answer.fence-peer; drbd primary db && dd if=/dev/urandom '
            'of=/dev/drbd7207 bs=4k count=1 oflag=direct status=none; drbd secondary db'
        )
    )
    on_both(TOOLS + 'drbd connect db')
    on_both(TOOLS + 'await eval "! state connection:Connec"; state disk:UpToDate')
    on(2, 'drbd connect --discard-my-data db')
    on(1, 'drbd connect db')
    assert_replicas_identical()


def test_layer_is_inserted_below_mounted_fs():
    """A second DRBD layer can be inserted below a mounted file system and removed again (U1)."""
    on(
        1,
        '''use && mkfs.ext4 -q /dev/mapper/top && mount /dev/mapper/top /srv && \
write_to /srv/numbers
        dmsetup create below --table "0 $(blockdev --getsz /dev/drbd7207) linear /dev/drbd7207 0"
        drbd create-md --force site && attach site && drbd primary --force site && \
layer /dev/drbd7307 && more && echo new >/srv/new && sync
        dmsetup deps top | grep -q 7307 && layer /dev/drbd7207 && more && drbd secondary site && \
drbd down site && dmsetup remove below
        pkill writer; await eval "! pgrep -x writer"; umount /srv && e2fsck -fn /dev/mapper/top''',
    )
    assert_replicas_identical()


def test_dead_proxy_blocks_no_write():
    """Both DRBD connections work through a proxy on 127.0.0.1, and a dead proxy blocks no write
    (Y3).
    """
    calls = {1: (7602, 7601, 2), 2: (7601, 7602, 1)}
    for i, (other, own, peer) in calls.items():
        on(
            i,
            f'''drbd down db; dmsetup create below --table "0 $(blockdev --getsz /dev/vg0/db) \
linear /dev/vg0/db 0"
            for way in "{other},bind=127.0.0.1 10.78.0.{peer}:{other + 1000}" "{own + 1000} \
127.0.0.1:{own}"; do
                setsid socat TCP-LISTEN:${{way% *}},reuseaddr,fork TCP:${{way#* }} </dev/null \
>/dev/null 2>&1 &
            done; drbd create-md --force site && attach site && drbd connect site''',
        )
    on(
        1,
        '''await state peer-disk:Inconsistent site; drbd new-current-uuid --clear-bitmap site/0; \
await state peer-disk:UpToDate site
        drbd primary site; write_to /dev/drbd7307; more; pkill -KILL socat; more; more; \
pkill writer; await eval "! pgrep -x writer"''',
    )
    on_both(
        TOOLS
        + (
            'pkill -KILL socat; drbd secondary site; drbd down site; dmsetup remove below; attach '
            'db; drbd connect db'
        )
    )


def replace_backing_table(i, table):
    """Replaces the device-mapper table of the backing volume on VM i while it is in use.

    In `table`, {0} stands for the underlying device and offset.
    """
    on(
        i,
        f'''set -- $(dmsetup table vg0-db); [ $3 = delay ] || echo "$4 $5" >/run/disk
        dmsetup reload vg0-db --table "0 $2 {table.format('$(cat /run/disk)')}" && \
dmsetup suspend vg0-db && dmsetup resume vg0-db''',
    )


def test_fsync_does_not_wait_for_peer_flush():
    """fsync waits until the peer has received the data, but not until the peer's disk has flushed
    it (U15).
    """
    on(1, 'use')
    replace_backing_table(2, 'delay {0} 0 {0} 0 {0} 5000')
    took = on(
        1,
        """python3 -c '
import mmap, os, time
volume = os.open("/dev/mapper/top", os.O_RDWR | os.O_DIRECT)
begin = time.monotonic()
os.pwrite(volume, mmap.mmap(-1, 4096), 0)
os.fsync(volume)
print(time.monotonic() - begin)'""",
    )
    replace_backing_table(2, 'linear {0}')
    assert float(took) < 5, f'it took {took} s'
    assert_replicas_identical()


def test_former_replica_needs_new_metadata():
    """If a replica is replaced and later returns with its old metadata, DRBD wrongly considers it
    in sync (U17a).
    """
    on(1, 'use; dd if=/dev/urandom of=/dev/mapper/top bs=1M count=58 oflag=direct status=none')
    on(
        2,
        'drbd down db; lvrename vg0 db former; lvcreate -q -y -Wn -Zn -n db -L 64M vg0; drbd '
        'create-md --force db; attach db',
    )
    # Write data that the former replica lacks.
    on(1, 'dd if=/dev/urandom of=/dev/mapper/top bs=1M count=1 oflag=direct status=none')
    on_both(TOOLS + 'drbdsetup disk-options 7207 --c-plan-ahead=0 --resync-rate=4M')
    on(
        2,
        r'''left() { drbdsetup status db --verbose --statistics |
            sed -n "s/.*out-of-sync:\([0-9]*\).*/\1/p" | head -n 1; }
        drbd connect db; await state replication:SyncTarget; await eval '[ "$(left)" -lt 40000 ]'
        drbd disconnect --force db; drbd down db; lvremove -q -y vg0/db
        lvrename vg0 former db; attach db''',
    )
    on(
        1,
        '! state suspended:fencing || drbd resume-io db; drbdsetup disk-options 7207 '
        '--resync-rate=100M',
    )
    on(2, 'drbd connect db; await state replication:Established; await state disk:UpToDate')
    on(1, 'await state peer-disk:UpToDate')
    message = on(1, 'dmesg | grep "syncUUID did not get through" | tail -n 1')
    assert on(1, 'sync; sum') != on(2, 'sum'), (
        'both are the same, so a former copy needs no new metadata any more. The kernel said: '
        f'{message}'
    )
    on(
        2,
        'drbd down db; drbd create-md --force db; attach db; drbd connect db; await state '
        'disk:UpToDate',
    )
    assert_replicas_identical()


def test_hung_command_blocks_other_volumes():
    """A DRBD command that hangs on a dead disk also blocks commands for all other volumes."""
    on(1, 'use && write_to /dev/mapper/top')
    on(2, 'dmsetup suspend --noflush --nolockfs vg0-db')
    time.sleep(1)  # let a write reach the suspended disk
    held = on(
        2,
        '''drbdadm -c /root/volumes.res disconnect --force db >/dev/null 2>&1 & sleep 1; \
drbdsetup new-resource other >/dev/null 2>&1 & sleep 3
        kill -0 $! 2>/dev/null && echo held; dmsetup resume vg0-db; wait; drbdsetup down other''',
    )
    assert_equal('another command', 'held', held)
    on(2, 'drbd connect db')
    assert_replicas_identical()
