# SPDX-License-Identifier: GPL-3.0-or-later
"""Clients, checks and scenarios for the SAN lab, shared by soak-san and bench-san.

No check relies on what Holdfast reports. The evidence comes from the clients, from the files on
the disks, and from the array's own trace of the writes that it accepted.
"""
import contextlib
import itertools
import re
import time

import vm_san as san
from vm_failover import verify
from vm_service import NODES, Client, Failure, map_nodes, guest, lab, on_both, status

TRACED_WRITE = re.compile(r'lab:(vm\d) <- LUN (\d+) ')
TIMEOUT = 240  # seconds
# In seconds. The timeout is long so that old builds can be measured too: commit a331a953 needs 12
# minutes to take over after the loss of all paths.
TAKEOVER_TIMEOUT = 1000


class Violation(Failure):
    """Raised if acknowledged data is lost, a former owner has written, or a file system is damaged.
    """


class SlowClient(Client):
    """A client that sends only four records a second, which leaves the emulated machines enough CPU
    time for the cluster.
    """

    def ask(self, number):
        time.sleep(0.2)
        return super().ask(number)


def wait(what, condition, seconds=TIMEOUT, interval=1):
    """Polls `condition` until it holds. Failures to reach a node are ignored, because the node may
    be rebooting.
    """
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(lab.Fail):
            if value := condition():
                return value
        time.sleep(interval)
    raise Failure(f'waited {seconds} s for {what}')


def peer(i):
    return 3 - i


def collapse_repeats(sequence):
    return [item for item, _ in itertools.groupby(sequence)]


def working_paths(i):
    """Returns the smallest number of working paths that node `i` has to any LUN."""
    lines = guest(i, "multipathd show paths raw format '%m %t %T'", 20, check=False).splitlines()
    rows = [line.split() for line in lines if line.startswith('lun')]
    return min((rows.count([name, 'active', 'ready']) for name, *_ in rows), default=0)


def wait_for_paths(i, count=2):
    wait(f'vm{i} to have {count} working paths', lambda: working_paths(i) == count)


def healthy(i):
    return (status(i) or {}).get('verdict', {}).get('level') == 'healthy'


def wait_for_status(i, text):
    wait(
        f'the status on vm{i} to say "{text}"',
        lambda: text in guest(i, 'holdfast status', 30, check=False),
        interval=2,
    )


def boot_id(i):
    return guest(i, 'cat /proc/sys/kernel/random/boot_id', 10)


def reboot(i):
    """Starts an orderly reboot and waits until the node is back."""
    before = boot_id(i)
    guest(i, "setsid --fork sh -c 'sleep 1; systemctl reboot' >/dev/null 2>&1 </dev/null")
    wait(f'vm{i} to reboot', lambda: boot_id(i) != before, interval=2)


class Workload:
    """One client for each group, and the checks of their data."""

    def __init__(self, groups=tuple(san.ADDRESS)):
        self.clients = {g: SlowClient(san.ADDRESS[g]) for g in groups}
        self.starts = dict.fromkeys(groups, 0)
        self.write_count = 0
        self.since = time.monotonic()
        self.first_owner = {}

    def stop(self):
        for client in self.clients.values():
            client.stop()

    # ---- observation ----

    def owner(self, group, other_than=None, seconds=TIMEOUT):
        """Waits for a new acknowledgement, and returns the number of the node that sent it."""
        now = time.monotonic()

        def senders():
            return [n for n in self.clients[group].served_since(now) if n != f'vm{other_than}']

        what = f'{group} to be served' + (f' by vm{peer(other_than)}' if other_than else '')
        return int(wait(what, senders, seconds, 0.2)[-1][2:])

    def groups_of(self, i):
        return [g for g in self.clients if self.owner(g) == i]

    def outage(self):
        """Returns the longest time without an acknowledgement since begin(), in seconds."""
        return max(client.silence(self.since) for client in self.clients.values())

    def accepted_writes(self):
        """Returns, for each group, the nodes whose writes the array has accepted since the last
        call.
        """
        guest(san.TARGET, 'san-target writes >/share/writes')
        writers = {group: [] for group in san.ADDRESS}
        with open(f'{lab.vmdir(san.TARGET)}/share/writes', encoding='ascii') as trace:
            for line in trace:
                if not (match := TRACED_WRITE.search(line)):
                    raise Failure(f'the trace of the array is incomplete: {line}')
                writers['ext4' if int(match[2]) == san.EXT4_LUN else 'xfs'].append(match[1])
                self.write_count += 1
        return writers

    # ---- checks ----

    def begin(self):
        self.since = time.monotonic()
        self.first_owner = {group: self.owner(group) for group in self.clients}

    def start(self):
        """Starts observing the services, and discards the writes that were traced during set-up.
        Call this once, when the groups are running.
        """
        self.settle()
        self.accepted_writes()
        self.begin()
        self.check_records()

    def settle(self):
        for i in NODES:
            lab.wait(i, TIMEOUT)  # a command that is sent during the boot takes a minute to fail
            wait_for_paths(i)
        for i in NODES:
            wait(f'vm{i} to report a healthy cluster', lambda i=i: healthy(i))

    def check_writers(self):
        """Checks that the sequence of nodes that wrote to each disk equals the sequence of nodes
        that served the clients.
        """
        writers = self.accepted_writes()
        for group, client in self.clients.items():
            first = [f'vm{self.first_owner[group]}']
            served = collapse_repeats(first + client.served_since(self.since))
            wrote = collapse_repeats(first + writers[group])
            if wrote != served:
                raise Violation(
                    f'{group} was served by {", ".join(served)}, '
                    f'but the array accepted writes from {", ".join(wrote)}'
                )

    def check_records(self):
        """Checks each service's records, reading the files with direct I/O to bypass the page
        cache. Returns the groups whose service has restarted.
        """
        restarted = []
        for group, client in self.clients.items():
            acknowledged = client.numbers()
            text = guest(
                self.owner(group),
                f'set -e; for f in /srv/{group}/{{records,counts}}; do '
                'dd if=$f bs=1M iflag=direct status=none; echo; done',
            )
            if problem := verify(text.replace('\0', '').split('\n'), acknowledged):
                raise Violation(f'{group}: {problem}')
            if text.count('begin') != self.starts[group]:
                restarted.append(group)
            self.starts[group] = text.count('begin')
        return restarted

    def check(self):
        """Runs the checks for the time since begin(). Returns the groups that have restarted."""
        problems, restarted = [], []
        for group in self.clients:
            self.owner(group)
        for check in (self.check_writers, lambda: restarted.extend(self.check_records())):
            try:
                check()
            except Violation as violation:
                problems.append(str(violation))
        if problems:
            raise Violation('; '.join(problems))
        self.first_owner = {group: self.owner(group) for group in self.clients}
        self.since = time.monotonic()
        return restarted

    @contextlib.contextmanager
    def uninterrupted(self, pauses):
        """Checks that the body of the `with` block restarts no service. Appends the longest service
        pause during the block to `pauses`.
        """
        self.check_records()
        since = time.monotonic()
        yield
        restarted = self.check_records()
        pauses.append(max(client.silence(since) for client in self.clients.values()))
        if restarted:
            raise Failure(f'the service of {" and ".join(restarted)} was restarted')

    # ---- commands ----

    def move(self, group):
        """Moves the group to the other node, where the first start must succeed."""
        source = self.owner(group)
        guest(source, f'holdfast group move {group} vm{peer(source)} --wait', TIMEOUT)
        self.owner(group, other_than=source)

    @contextlib.contextmanager
    def stopped(self, i):
        """Stops all groups with commands on node `i`. No node may write until the `with` block has
        ended.
        """
        guest(
            i,
            ' '.join(f'holdfast group stop {g} --wait & p="$p $!";' for g in self.clients)
            + ' for p in $p; do wait $p || exit; done',
            TIMEOUT,
        )
        self.check_writers()
        yield
        late = [
            f'{len(nodes)} writes from {" and ".join(sorted(set(nodes)))} to the disks of '
            f'{group}'
            for group, nodes in self.accepted_writes().items()
            if nodes
        ]
        code, out, err = lab.run(san.TARGET, 'san-target check', TIMEOUT)
        problems = [f'the array accepted {", ".join(late)} after `group stop`'] if late else []
        if code:
            problems.append(f'a file system is damaged:\n{(out + err).decode()}')
        for group, client in self.clients.items():
            self.first_owner[group] = int(client.acknowledged[-1][1][2:])
        since = time.monotonic()
        guest(i, ' && '.join(f'holdfast group start {g}' for g in self.clients))
        if problems:
            try:
                self.check_records()
            except Failure as failure:
                problems.append(str(failure))
            raise Violation('; '.join(problems))
        self.since = since

    # ---- routine storage work ----

    def physical_volume(self):
        """Returns the LUN of the volume group, its size in MiB and its number of extents."""
        name, size, extents = guest(
            self.owner('xfs'),
            'pvs --noheadings --units m --nosuffix -S vg_name=san '
            '-o pv_name,dev_size,pv_pe_count',
        ).split()
        return int(name.rpartition('lun')[2]), int(float(size)), int(extents)

    def autoactivate_on_standby(self):
        """Autoactivates the volume group on the standby, as udev does when that node boots."""
        guest(peer(self.owner('xfs')), 'vgchange -aay')

    def grow_lun(self):
        """Enlarges the LUN of the ext4 file system. Only the owner rescans it."""
        guest(san.TARGET, f'san-target grow {san.EXT4_LUN} 8')
        guest(
            self.owner('ext4'),
            f'san-node resize {san.EXT4_LUN} && resize2fs /dev/mapper/lun{san.EXT4_LUN}',
        )

    def lvextend(self):
        guest(self.owner('xfs'), 'lvextend -q -l +1 san/data && xfs_growfs /srv/xfs')

    def grow_physical_volume(self):
        """Enlarges the physical volume. The standby still sees the old LUN size, so the new extent
        lies beyond the end of its device.
        """
        lun, _, extents = self.physical_volume()
        device = f'/dev/mapper/lun{lun}'
        guest(san.TARGET, f'san-target grow {lun} 4')
        guest(
            self.owner('xfs'),
            f'set -e; san-node resize {lun}; pvresize -q {device}; '
            f'lvextend -q -l +1 san/data {device}:{extents}; xfs_growfs /srv/xfs',
        )

    def add_lun(self):
        """Exports a replacement for the LUN of the volume group. Returns the old and the new LUN.
        """
        old, size, _ = self.physical_volume()
        new = old + 1 if old < san.LAST_LUN else san.FIRST_PV_LUN
        guest(san.TARGET, f'san-target add {new} {size}')
        on_both(f'san-node add {new}')
        return old, new

    def pvmove(self):
        """Moves the volume to a new LUN. Returns the old LUN, which is still exported."""
        old, new = self.add_lun()
        guest(
            self.owner('xfs'),
            f'set -e; vgextend -q san /dev/mapper/lun{new}; '
            f'pvmove -q -i 1 /dev/mapper/lun{old}; vgreduce -q san /dev/mapper/lun{old}',
        )
        return old

    def retire(self, lun):
        """Removes a LUN once the owner has released it. Until then the owner keeps its multipath
        map open (docs/shared-disk.md).
        """
        # If any keys are registered, this command prints "N registered reservation keys follow".
        keys = f'mpathpersist --in -k /dev/mapper/lun{lun}'
        wait(f'lun{lun} to be released', lambda: 'follow' not in guest(self.owner('xfs'), keys))
        map_nodes(lambda i: guest(i, f'san-node remove {lun}'))
        guest(san.TARGET, f'san-target remove {lun}')

    # ---- faults ----

    def lose_all_paths(self, i):
        """Cuts all storage paths of node `i` and waits until the other node serves all groups.
        Returns the outage in seconds.
        """
        groups = self.groups_of(i)
        since = time.monotonic()
        san.lose_paths(i)
        for group in groups:
            self.owner(group, other_than=i, seconds=TAKEOVER_TIMEOUT)
        return max(self.clients[group].silence(since) for group in groups)

    def lose_path_alone(self, paths):
        """Powers one node off and cuts each of the other node's `paths` in turn. Returns the
        durations of the service pauses."""
        owner, pauses = self.owner('ext4'), []
        lab.power(peer(owner), 'off')
        wait(
            f'vm{owner} to be alone',
            lambda: ((status(owner) or {}).get('view') or {}).get('members') == [f'vm{owner}'],
        )
        for group in self.clients:
            self.owner(group, other_than=peer(owner))
        for path in paths:
            with self.uninterrupted(pauses):
                san.lose_paths(owner, [path])
                wait_for_paths(owner, 1)
                # Keep observing, because a watchdog reset would occur some time after the path
                # failure.
                time.sleep(10)
                san.restore_paths(owner)
                wait_for_paths(owner)
        lab.power(peer(owner), 'on')
        return pauses
