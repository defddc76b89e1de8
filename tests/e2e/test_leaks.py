# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a finding about isolation limits the takeover and stops no service (K23, K24, Q7)."""
import pytest

from test_service import ADD, CLUSTER, MOUNT_FUSE, SERVER, Services

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

ADDRESS = '10.0.0.100:8080'
# Serves a FUSE file system on descriptor 3, in which every name is an empty file.
FUSE_SERVER = """
import os, struct
def attributes(node):
    return struct.pack('Q52xII20x', node, 0o40777 if node == 1 else 0o100666, 1)
while True:
    opcode, unique, node = struct.unpack_from('4xIQQ', os.read(3, 1 << 20))
    reply = {1: struct.pack('Q32x', 2) + attributes(2), 3: bytes(16) + attributes(node),
             14: bytes(16), 26: struct.pack('II56x', 7, 26)}.get(opcode, b'')
    if opcode not in (2, 36, 42):
        os.write(3, struct.pack('IiQ', 16 + len(reply), 0 if reply else -38, unique) + reply)
"""


@pytest.fixture
def c(use_cluster):
    return use_cluster(Services(3)).up().create_cluster(CLUSTER)


def mount_share(c, node, point):
    mount = MOUNT_FUSE.replace('/home 3<>/dev/fuse', f'"{point}"')
    c.write(node, '/root/fuse.py', FUSE_SERVER)
    c.write(node, '/root/share', f'exec 3<>/dev/fuse; {mount}; exec python3 /root/fuse.py\n')
    c.run(node, f'mkdir -p "{point}"; systemd-run sh /root/share')
    c.wait_for(node, f'test -f "{point}/file"')


def wait_status(c, text):
    c.wait_for('n3', f'{{ holdfast status || true; }} | tr -s " \\n" " " | grep "{text}"')


def test_proven_leak_is_remembered(c):
    wrapper = f'{SERVER} 8080 & sleep 1; until [ -e /run/go ]; do sleep 0.2; done; /root/docker 999'
    c.install_unit(f'ExecStart=/bin/sh -c "{wrapper}; wait"')
    for node in 'n1', 'n2':
        c.run(node, 'cp /usr/bin/sleep /root/docker')
    c.run('n1', 'touch /run/go')
    join = 'holdfast service add app --address 10.0.0.99/24 --isolate --yes'
    c.refuses(join, 'cannot be isolated: docker leaves')
    c.wait_healthy()

    c.run('n1', f'rm /run/go; {ADD} --isolate')
    pid = c.main_pid('n1')
    c.run('n1', 'touch /run/go')
    wait_status(c, 'docker leaves.*holdfast group clear-leak app')
    wait_status(c, 'if node n1 fails, group app stops')
    c.refuses('holdfast group clear-leak app', 'still found a leak: docker')
    c.run('n3', 'holdfast may reboot n1')
    assert 'group app will stop' in c.run('n3', 'holdfast simulate --down n1 || true')
    c.expect_answer(ADDRESS, 'n1')
    assert c.main_pid('n1') == pid

    c.run('n1', 'systemctl kill --kill-whom=main -s STOP holdfast')
    c.wait_for('n2', 'holdfast group is-active other')
    c.run('n2', 'sleep 5; systemctl restart holdfast')
    wait_status(c, 'holdfast fence confirm n1')
    assert not c.main_pid('n2')
    c.run('n1', 'systemctl stop app')
    c.run('n3', 'holdfast fence confirm n1 --i-checked-that-it-is-off')
    c.expect_answer(ADDRESS, 'n2')
    c.run('n1', 'systemctl kill --kill-whom=main -s CONT holdfast')
    wait_status(c, 'holdfast group clear-leak app')
    c.wait_for('n3', 'holdfast group clear-leak app')
    c.wait_healthy()


def test_shares_are_read_only_for_the_service(c):
    mount_share(c, 'n1', '/mnt/early share')
    c.install_unit("""ExecStart=/bin/sh -c "exec sleep 999 3>>'/mnt/early share/file'" """)
    c.run('n1', 'systemctl start app')
    c.refuses(f'{ADD} --isolate --yes', 'n1: .* cannot be isolated: sleep can write to /mnt/early')
    c.run('n1', 'systemctl stop app')
    for command in 'ExecStartPre=mount /srv', 'ExecStop=touch /mnt/a', 'ExecStopPost=touch /mnt/a':
        c.install_unit(f'{command}\nExecStart=sleep 999')
        c.refuses(f'{ADD} --isolate --dry-run', 'While it can write', status=0)

    c.install_unit(f'ExecStart={SERVER} 8080\nExecStop=-/bin/kill $MAINPID')
    assert 'will be read-only' in c.run('n1', f'{ADD} --isolate')
    pid = c.main_pid('n1')
    mount_share(c, 'n1', '/mnt/late')
    for file in '/mnt/early share/file', '/mnt/late/file':
        c.wait_for('n1', f'! true >>"/proc/{pid}/root{file}"')
        c.run('n1', f'test -f "/proc/{pid}/root{file}" && true >>"{file}"')
    assert not c.events('n1', 'leak-found')

    # A mount with a file that is open for writing cannot become read-only.
    remount = f'nsenter -m -t {pid} mount -i -o remount,bind,rw /mnt/late'
    write = f'until {remount}; sleep 999 >>/proc/{pid}/root/mnt/late/file; do sleep 0.1; done'
    c.run('n1', f'systemd-run -u writer sh -c "{write}"')
    wait_status(c, 'can write to /mnt/late')
    c.run('n1', 'systemctl stop writer')
    c.wait_for('n1', 'holdfast events | grep "isolated again"')
    c.wait_healthy()
    assert c.main_pid('n1') == pid


def test_new_mounts_and_restarts_do_not_wait_for_the_periodic_check(c):
    """Each round begins right after a check, so the periodic one is 20 s away."""

    def expect_read_only(point):
        mounts = '/proc/$(systemctl show -P MainPID app)/mounts'
        query = f'grep -s "^nas {point} fuse ro" {mounts} || true'
        c.wait(f'{point} to become read-only', lambda: c.run('n1', query), 15)

    c.install_unit(f'ExecStart={SERVER} 8080\nRestart=always')
    c.run('n1', f'{ADD} --isolate')
    for point in '/mnt/a', '/mnt/b':
        mount_share(c, 'n1', point)
        expect_read_only(point)
    for restart in 'kill --signal KILL', 'restart':
        old = c.main_pid('n1')
        c.run('n1', f'systemctl {restart} app')
        c.wait('a new process', lambda: c.main_pid('n1') not in (old, 0))
        expect_read_only('/mnt/a')
    assert not c.events('n1', 'leak-found')


def test_writable_share_does_not_prevent_a_start(c):
    c.install_unit(f'ExecStart={SERVER} 8080\nDelegate=yes')
    c.run('n1', MOUNT_FUSE)
    c.refuses(f'{ADD} --isolate', 'cannot be isolated: python3 can write to /home')
    c.run('n1', f'umount -l /home; {ADD} --isolate')
    c.run('n2', f'{MOUNT_FUSE}; holdfast group move app n2')
    c.expect_answer(ADDRESS, 'n2')
    wait_status(c, 'can write to /home')
    c.run('n2', 'grep "^nas /home fuse rw" /proc/mounts && holdfast group move app n1')
    c.wait_healthy()


def test_namespace_of_another_unit_stays_writable(c):
    mount_share(c, 'n1', '/mnt/share')
    c.run('n1', 'systemd-run -u guest -p Type=exec -p PrivateMounts=yes sleep 999')
    guest = c.run('n1', 'systemctl show -P MainPID guest').strip()
    c.install_unit(f'ExecStart=sh -c "sleep 1; exec nsenter -m -t {guest} sleep 999"')
    c.refuses(f'{ADD} --isolate', 'sleep can write to /mnt/share')
    c.run('n1', f'true >>/proc/{guest}/root/mnt/share/file')
