# SPDX-License-Identifier: GPL-3.0-or-later
"""Sets up a cluster on new VMs, and performs administrative tasks on it while a client is served.
"""
import contextlib
import json
import re
import signal
import subprocess

import pytest

from vm_service import JOIN, guest, lab, package, wait
from volume import SECRET, fence_devices

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

MACHINES = (1, 2, 3)
ADDRESS = '10.77.0.100'
PING_INTERVAL = 0.2  # seconds between pings
# Longest tolerated outage during a daemon restart, in seconds. If the daemon takes longer than
# stall_timeout to start, its groups stop for a short time. Starting normally takes 0.1 s, but 5 s
# under emulation. tests/e2e/test_hot_restart.py shows without emulation that no reply is lost.
MAX_RESTART_OUTAGE = 20
# The DRBD configuration that holdfast-from-pacemaker(7) describes.
DRBD = '''global { usage-count no; }
resource r0 {
  net { timeout 20; ping-int 3; connect-int 3; }
  disk { fencing resource-and-stonith; }
  handlers { fence-peer /usr/libexec/holdfast/holdfast-fence-peer; }
  device /dev/drbd0; disk /dev/disk/by-id/virtio-data; meta-disk internal;
  on vm1 { address 10.77.0.1:7788; }
  on vm2 { address 10.77.0.2:7788; }
}
'''


def install(i):
    lab.put(i, package(), '/root/holdfast.deb')
    guest(i, 'dpkg -i /root/holdfast.deb')


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.start(len(MACHINES), set_up)


def set_up():
    for i in MACHINES:
        install(i)
        guest(i, SECRET)


def is_up(i):
    with contextlib.suppress(lab.Fail):
        return guest(i, 'uptime', 10)
    return None


def members():
    """Returns the members if all of them report the same view and all groups are online. Otherwise
    returns None.
    """
    seen = []
    for i in MACHINES:
        with contextlib.suppress(ValueError, lab.Fail):
            s = json.loads(guest(i, 'holdfast status --json', 30, check=False))
            if s.get('view'):
                seen.append((s['view']['members'], [g['status'] for g in s['groups']]))
    return (
        seen[0][0]
        if seen
        and all(s == seen[0] for s in seen)
        and set(seen[0][1]) == {'Online'}
        and len(seen) == len(seen[0][0])
        else None
    )


def wait_members(*machines):
    wait(
        f'{len(machines)} nodes to be a cluster', lambda: members() == [f'vm{i}' for i in machines]
    )


def join_node(i, command, options=''):
    """Runs `command` on vm1, which prints an address and a join code. Uses both to join VM i to the
    cluster."""
    guest(
        1,
        f"setsid --fork sh -c '{command} >/root/said 2>&1; echo exit $? >>/root/said' >/dev/null "
        "2>&1 </dev/null",
    )
    address, code = wait('a code', lambda: JOIN.search(guest(1, 'cat /root/said'))).groups()
    guest(i, f'echo {code} | holdfast join {address} --yes {options}')
    output = wait(
        'the first machine to be ready',
        lambda: re.search(r'(?s).*exit (\d+)$', guest(1, 'cat /root/said').strip()),
    )
    assert output.group(1) == '0', f'{command}: {output.group(0)}'


@contextlib.contextmanager
def expect_service(restart=False):
    """Asserts that every ping is answered during the block. With `restart`, allows an outage of
    MAX_RESTART_OUTAGE.
    """
    with subprocess.Popen(
        lab.ns(f'ping -i {PING_INTERVAL} {ADDRESS}'), stdout=subprocess.PIPE, text=True
    ) as ping:
        try:
            yield
        finally:
            ping.send_signal(signal.SIGINT)
            sent, answered = map(
                int,
                re.search(
                    r'(\d+) packets transmitted, (\d+) received', ping.communicate()[0]
                ).groups(),
            )
    if sent < 2 or answered < sent - 1:  # the last reply may still be in flight
        lost = f'{sent - answered} of {sent} pings had no answer'
        assert (
            sent >= 2 and restart and (sent - answered) * PING_INTERVAL <= MAX_RESTART_OUTAGE
        ), lost
        print(f'{lost}, as agents start slowly here', flush=True)


def fencing_is_verified():
    """Returns whether all fence devices are verified. A node that loses power before its devices
    are verified is not fenced.
    """
    with contextlib.suppress(ValueError, KeyError, lab.Fail):
        nodes = json.loads(guest(1, 'holdfast status --json', 30, check=False))['fencing']
        return len(nodes) == len(MACHINES) and all(n['check'] == 'Normal' for n in nodes)
    return False


def is_address_reachable():
    return not subprocess.run(
        lab.ns(f'ping -c 1 -W 1 {ADDRESS}'), stdout=subprocess.DEVNULL, check=False
    ).returncode


def apply_config(change):
    """Applies the configuration that results from `change(text)` to all nodes."""
    text = change(guest(1, 'cat /etc/holdfast/holdfast.conf'))
    guest(
        1,
        f"umask 077; cat >/root/new.conf <<'EOF'\n{text}\nEOF\n"
        "holdfast config apply /root/new.conf --yes",
    )


# ---- tests; each builds on the state that the previous one left ----


def test_setup_and_join_create_cluster():
    """One command on each of two new machines creates a cluster with a floating IP."""
    join_node(2, f'holdfast setup --yes --ip {ADDRESS}/24 --arbiter 10.77.0.254')
    wait_members(1, 2)
    with expect_service():
        guest(1, 'holdfast config check /etc/holdfast/holdfast.conf')


def test_compat_commands():
    """The CLUSTERPRO X commands are available."""
    lab.put(1, package('holdfast-compat'), '/root/compat.deb')
    guest(1, 'dpkg -i /root/compat.deb')
    owner = guest(1, 'clpgrp -n main').strip()
    assert owner in ('vm1', 'vm2') and owner in guest(1, 'clpstat'), f'clpgrp -n says "{owner}"'


def test_add_node():
    """A third node joins while a client is served."""
    # Lengthen the detection time first. With the short timeouts of `setup`, an idle VM needs up to
    # half a CPU, so three VMs would starve on two CPUs.
    with expect_service():
        apply_config(
            lambda text: re.sub(
                r'detection_time = "\w+"',
                f'detection_time = "1s"; stall_timeout = "{MAX_RESTART_OUTAGE}s"',
                text,
            )
        )
    with expect_service(restart=True):
        join_node(3, 'holdfast node add')
        wait_members(1, 2, 3)


def test_enable_fencing():
    """Fencing is enabled while a client is served. When the owner then loses power, another node
    takes over.
    """
    with expect_service(restart=True):
        apply_config(
            lambda text: re.sub(
                r'name = "vm(\d)";', r'name = "vm\1"; fence = ( { devices = "bmc\1"; } );', text
            ).replace(
                'cluster = {', fence_devices(MACHINES) + '\ncluster = {\n takeover = "fence";', 1
            )
        )
        wait_members(1, 2, 3)
    wait('the fence devices to be verified', fencing_is_verified)
    # Exit status 1 means degraded, for example while a daemon that has just restarted does not yet
    # accept commands.
    output = guest(1, 'holdfast status --json || [ $? = 1 ]')
    owner = int(json.loads(output)['groups'][0]['current'][2:])
    lab.power(owner, 'off')
    wait('another node to answer', is_address_reachable)
    lab.power(owner, 'on')
    wait_members(1, 2, 3)


def write(i, word):
    """Writes `word` to the device and returns when DRBD has acknowledged it."""
    guest(i, f'echo {word} | dd of=/dev/drbd0 bs=4k conv=sync oflag=direct status=none')


def wait_disk_state(i, state):
    wait(f'{state} at vm{i}', lambda: guest(i, 'drbdadm dstate r0', check=False).strip() == state)


def test_external_drbd():
    """A DRBD resource that Holdfast does not manage continues without its peer once the peer is
    outdated or powered off.
    """
    for i in (1, 2):
        guest(
            i,
            f'''cat >/etc/drbd.conf <<'END'
{DRBD}END
install -D /usr/share/holdfast/import/scripts/drbd-outdate /etc/holdfast/scripts/drbd-outdate.r0
modprobe drbd && drbdadm create-md --force r0 && drbdadm up r0''',
        )
    wait_disk_state(1, 'Inconsistent/Inconsistent')
    guest(1, 'drbdadm new-current-uuid --clear-bitmap r0/0 && drbdadm primary r0')
    guest(
        2,
        'nft add table ip cut && nft "add chain ip cut in { type filter hook input priority 0; }" '
        '&& nft add rule ip cut in meta l4proto tcp th dport 7788 drop '
        '&& nft add rule ip cut in meta l4proto tcp th sport 7788 drop',
    )
    write(1, 'first')
    wait_disk_state(1, 'UpToDate/Outdated')
    guest(2, 'nft delete table ip cut')
    wait_disk_state(1, 'UpToDate/UpToDate')
    lab.power(1, 'off')
    # Retry, as start_retries would: the promotion fails until DRBD has noticed the loss of its
    # peer.
    guest(2, 'until drbdadm primary r0; do sleep 0.5; done')
    assert guest(2, 'head -c 5 /dev/drbd0') == 'first', 'what was acknowledged is not there'
    write(2, 'second')
    lab.power(1, 'on')  # in case Holdfast has left the VM off
    wait_members(1, 2, 3)
    guest(2, 'drbdadm down r0')


def test_remove_node():
    """A node is removed permanently while a client is served."""
    with expect_service(restart=True):
        guest(1, 'holdfast node remove vm3 --yes')
        wait_members(1, 2)


def test_replace_node():
    """A new machine replaces a lost node."""
    lab.power(2, 'off')
    lab.renew(2)
    wait('another node to answer', is_address_reachable)
    wait('the new machine, which fencing has started', lambda: is_up(2))
    install(2)
    with expect_service(restart=True):
        join_node(2, 'holdfast node replace vm2')
        wait_members(1, 2)
