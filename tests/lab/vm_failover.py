# SPDX-License-Identifier: GPL-3.0-or-later
"""Failover scenarios on two VMs with a shared disk, an iSCSI target and a replicated volume.

Whatever fails, one node must serve and no data may be lost. During each fault, a client keeps
sending numbers through a floating IP to the `ledger` service, which writes them to the disk. The
other node must take over with every acknowledged number, and the former owner must not write to the
disk from then on.
"""
import collections
import time

from vm_service import (
    map_nodes,
    guest,
    healthy,
    install,
    lab,
    start_cluster,
    is_cluster_online,
    wait,
)
from volume import are_replicas_in_sync, FENCED_NODES, SECRET, STORAGE, VOLUME, make_volume

TARGET = 3
# The Debian releases. VM number FIRST has the older one until it is upgraded; the other VMs have
# the newer one.
FIRST, RELEASES = 1, ['12', '13']
DISK = '/dev/disk/by-path/ip-10.79.0.3:3260-iscsi-iqn.2026-01.lab:'
QUORUM = DISK + 'lio-lun-1'
ADDRESS = {
    'shared': '10.77.0.201',
    'san': '10.77.0.202',
    'lvm': '10.77.0.203',
    'copied': '10.77.0.204',
}
# The cluster configurations differ in how a node knows that its peer no longer writes to the disk.
# The flap limit is raised because the nodes fail much more often than the default tolerates.
REPLICATED = (
    """cluster = { name = "check"; takeover = "fence"; detection_time = "2s"; flap_limit = 8; };
%(quorum)s
"""
    + FENCED_NODES
    + STORAGE
)
FENCED = REPLICATED + 'groups = ( %(shared)s, %(san)s );'
RESERVED = """cluster = { name = "check"; detection_time = "2s"; flap_limit = 8; };
agent = { watchdog = { device = "/dev/watchdog0"; }; };
%(quorum)s
nodes = ( { name = "vm1"; links = [ "10.77.0.1", "10.78.0.1" ]; }, { name = "vm2"; \
links = [ "10.77.0.2", "10.78.0.2" ]; } );
groups = ( %(reserved)s, %(lvm)s );
"""
GROUP = """{ name = "%(name)s"; resources = ( %(first)s
  { type = "fip"; name = "%(name)s-ip"; address = "%(address)s/24"; },
  { type = "disk"; name = "%(name)s-disk"; device = "%(device)s"; mount_point = "/srv/%(name)s"; \
%(more)s },
  { type = "exec"; name = "%(name)s-ledger"; depends = [ "%(name)s-ip", "%(name)s-disk" ]; \
stop = [ "/bin/true" ];
    start = [ "/usr/bin/setsid", "--fork", "/usr/local/sbin/ledger", "/srv/%(name)s", \
"%(address)s" ]; } ); }"""


def verify(lines, acknowledged):
    """Checks the records and write counts of a service. Returns a description of the violation, or
    ''.
    """
    rows = [line.split() for line in lines if line]
    lost = set(acknowledged) - {int(row[0]) for row in rows if row[0].isdigit()}
    if lost:
        return f'{len(lost)} of {len(acknowledged)} records are lost'
    counts = {row[0]: row[1] for row in rows if row[0] in ('vm1', 'vm2')}
    lives = [(row[1], {'vm1': row[2], 'vm2': row[3]}) for row in rows if row[0] == 'begin'] + [
        (None, counts)
    ]
    for (owner, before), (_, after) in zip(lives, lives[1:]):
        other = 'vm2' if owner == 'vm1' else 'vm1'
        if before[other] != after[other]:
            owners_found = ', '.join(' '.join(row) for row in rows if row[0] == 'begin')
            return (
                f'{other} has written {int(after[other]) - int(before[other])} times while '
                f'{owner} had the disk ({owners_found}; now {counts})'
            )
    return ''


# ---- set-up ----


def owners():
    """Maps each group to the number of the VM that runs it."""
    return {
        g['name']: int(g['current'][2:])
        for g in wait('the cluster to be healthy', healthy)['groups']
    }


def group(name, device, more='', first=''):
    return GROUP % {
        'name': name,
        'address': ADDRESS[name],
        'device': device,
        'more': more,
        'first': first,
    }


def expand_config(text):
    return text % {
        'quorum': guest(1, 'grep ^quorum_disk /root/quorum'),
        'shared': group('shared', '/dev/disk/by-id/virtio-shared'),
        'san': group('san', 'LABEL=san'),
        'reserved': group('san', 'LABEL=san', 'reservation = true;'),
        'lvm': group('lvm', '/dev/lab/data', 'lvm = true; reservation = true;'),
    }


def start(cluster):
    if cluster != REPLICATED:
        start_cluster(expand_config(cluster))
    # If the volume group exists, so does the volume, and the cluster is already running.
    elif not guest(1, 'vgs copies', check=False):
        make_volume(
            expand_config(REPLICATED),
            group(
                'copied',
                VOLUME,
                'depends = [ "volume" ];',
                '{ type = "volume"; name = "volume"; volume = "data"; },',
            ),
            'true',
        )


def attach(i):
    # The appended zeros emulate the damage that a power cut can leave where multipathd wrote a key.
    guest(
        i,
        f'lab-initiator 10.79.0.3 15 && lab-multipath paths {DISK}paths-lun-0; head -c 53 '
        '/dev/zero >>/etc/multipath/prkeys; '
        f'{SECRET}; systemctl -q enable holdfast',
    )


def set_up():
    guest(TARGET, 'mkfs.ext4 -q -L san /dev/disk/by-id/virtio-data && lab-target start')
    guest(1, 'mkfs.ext4 -q /dev/disk/by-id/virtio-shared')
    install()
    map_nodes(attach)
    guest(
        1,
        'pvcreate -q /dev/mapper/paths && vgcreate -q --setautoactivation n lab /dev/mapper/paths '
        '&& '
        'lvcreate -q -Wn -l 100%FREE -n data lab && mkfs.ext4 -q /dev/lab/data && vgchange -q -an '
        'lab',
    )
    guest(1, f'holdfast disk init {QUORUM} --cluster check >/root/quorum')


# ---- faults ----


def cut(i, links, how):
    for k in links:
        lab.cut(i, k, how)


def restore_links(i):
    for k in range(lab.LINKS):
        lab.reconnect(i, k)


def reboot(i):
    """Reboots after a short delay, so that the guest agent can still reply before it is stopped."""
    guest(i, "setsid --fork sh -c 'sleep 1; systemctl reboot' >/dev/null 2>&1 </dev/null")


def upgrade(i):
    """Upgrades the VM to the next Debian release: the node stops gracefully and returns with its
    configuration and state.

    A real upgrade of all packages would take half an hour under emulation, so the VM gets a
    preinstalled system instead.
    """
    guest(
        i,
        'systemctl stop holdfast && tar -C / -cf /share/kept.tar etc/holdfast var/lib/holdfast '
        'etc/multipath/prkeys root/quorum',
    )
    guest(i, "sync; setsid --fork sh -c 'sleep 1; systemctl poweroff' >/dev/null 2>&1 </dev/null")
    wait(f'vm{i} to be off', lambda: not lab.pid(i))
    lab.renew(i, RELEASES[-1])
    lab.power(i, 'on')
    lab.wait_started(i)
    install([i])
    attach(i)
    guest(i, 'tar -C / -xf /share/kept.tar && rm /share/kept.tar && systemctl start holdfast')


def restart_target(_):
    guest(TARGET, 'lab-target stop; sleep 5; lab-target start')


def restart_target_losing_reservations(_):
    """Returns once both data disks are reserved again, which takes a restart of each (E7)."""
    guest(TARGET, 'lab-target stop; lab-target forget; sleep 5; lab-target start')
    holders = 'cat /sys/kernel/config/target/core/*/disk[02]/pr/res_holder'
    wait('both disks to be reserved again', lambda: guest(TARGET, holders).count('iqn.') == 2)


def wait_paths(i, n):
    wait(
        f'{n} paths to work',
        lambda: guest(i, 'multipathd show paths raw format %t').split().count('active') == n,
    )


def lose_paths(i):
    """Cuts the two paths to the logical volume in turn.

    The first path is restored before the second is cut, and must have regained its SCSI reservation
    by then.
    """
    cut(i, (1,), 'drop')
    wait_paths(i, 1)
    lab.reconnect(i, 1)
    wait_paths(i, 2)
    cut(i, (2,), 'drop')


def nothing(_):
    pass


# Fields: cluster configuration, services that must move, description of the fault, function that
# injects it, function that repairs it, and services that must not move.
Case = collections.namedtuple('Case', 'cluster moved what fault heal stay', defaults=[()])
CASES = {
    'reboot': Case(FENCED, ADDRESS, 'is restarted in good order', reboot, nothing),
    'power': Case(FENCED, ADDRESS, 'loses its power', lambda i: lab.power(i, 'off'), nothing),
    'frozen': Case(
        FENCED,
        ADDRESS,
        'stands still, its clock goes on',
        lambda i: lab.freeze(i, 0, 'stop'),
        nothing,
    ),
    'lan': Case(
        FENCED,
        ADDRESS,
        'loses the network, not the disks',
        lambda i: cut(i, (0, 1), 'carrier'),
        restore_links,
    ),
    'target': Case(FENCED, [], 'sees the iSCSI target restart', restart_target, nothing),
    'san': Case(
        FENCED,
        ['san'],
        'loses the iSCSI disks, not the network',
        lambda i: cut(i, (2,), 'drop'),
        restore_links,
    ),
    'unfenced-power': Case(
        RESERVED,
        ADDRESS,
        'loses its power',
        lambda i: lab.power(i, 'off'),
        lambda i: lab.power(i, 'on'),
    ),
    'unfenced-pause': Case(
        RESERVED,
        ADDRESS,
        'stands still with its clock, then goes on',
        lambda i: lab.freeze(i, 0, 'pause'),
        lab.thaw,
    ),
    'unfenced-lan': Case(
        RESERVED,
        ADDRESS,
        'loses the network, not the disks',
        lambda i: cut(i, (0, 1), 'carrier'),
        restore_links,
    ),
    'unfenced-target': Case(RESERVED, [], 'sees the iSCSI target restart', restart_target, nothing),
    'unfenced-amnesia': Case(
        RESERVED,
        [],
        'sees it restart without its reservations',
        restart_target_losing_reservations,
        nothing,
    ),
    'unfenced-paths': Case(
        RESERVED,
        ['san'],
        'loses one of two paths to a disk, then the other one',
        lose_paths,
        restore_links,
        ['lvm'],
    ),
    'volume-power': Case(
        REPLICATED, ['copied'], 'loses its power', lambda i: lab.power(i, 'off'), nothing
    ),
    'volume-lan': Case(
        REPLICATED,
        ['copied'],
        'loses the network',
        lambda i: cut(i, (0, 1), 'carrier'),
        restore_links,
    ),
    'volume-upgrade': Case(
        REPLICATED, ['copied'], f'is upgraded from Debian {" to ".join(RELEASES)}', upgrade, nothing
    ),
}


def verify_files(i, name, acknowledged):
    """Checks the files of a service on VM i. Returns a description of the violation, or ''."""
    text = guest(
        i,
        f"cat /srv/{name}/records; dd if=/srv/{name}/counts bs=4096 iflag=direct status=none | tr "
        "-d '\\0'",
    )
    return verify(text.split('\n'), acknowledged)


def verify_service(name, client, since, former):
    """Checks a service after a fault. Returns a description of the violation, or ''."""
    servers = client.served_since(since)
    if len(servers) > 1 and servers != [f'vm{former}', servers[-1]]:
        return f'{name} was served by {", ".join(servers)}'
    # Collect the acknowledged numbers before reading the files, which must then contain them all.
    acknowledged = client.numbers()
    owner = int(servers[-1][2:])
    wrong = verify_files(owner, name, acknowledged)
    return wrong and f'{name}: {wrong}'


def verify_upgrade_outage(name, client, silence):
    """Measures the outage of a planned move, and checks that the outage during the upgrade was
    comparable.

    The margin is wide because emulated machines have irregular timing. Returns a description of the
    violation, or ''.
    """
    since = time.monotonic()
    guest(FIRST, f'holdfast group move {name} vm{FIRST} --wait')
    wait(
        f'{name} to be served by the upgraded machine',
        lambda: client.served_since(time.monotonic() - 1) == [f'vm{FIRST}'],
    )
    planned = client.silence(since)
    print(
        f'{name} was away for {silence:.1f} s for the upgrade, and for {planned:.1f} s when it '
        'was moved by command'
    )
    return (
        ''
        if silence < 2 * planned + 5
        else (
            f'{name} was away for {silence:.0f} s, and for {planned:.0f} s when it was moved by '
            'command'
        )
    )


def run_case(name, clients):
    case = CASES[name]
    before = owners()
    owner = FIRST if case.fault is upgrade else next(iter(before.values()))
    for other in {g for g in before if before[g] != owner}:
        guest(owner, f'holdfast group move {other} vm{owner} --wait')
    for service in before:
        wait(
            f'{service} to be served by vm{owner}',
            lambda s=service: clients[s].served_since(time.monotonic() - 1) == [f'vm{owner}'],
        )
    since = time.monotonic()
    case.fault(owner)
    for service in before:
        wait(
            f'{service} to be served again'
            + (' by the other machine' if service in case.moved else ''),
            lambda s=service: [
                n
                for n in clients[s].served_since(time.monotonic() - 2)
                if s not in case.moved or n != f'vm{owner}'
            ],
        )
    silences = {s: clients[s].silence(since) for s in before}
    case.heal(owner)
    wait('both machines to be in the cluster', is_cluster_online)
    wrong = [w for w in (verify_service(s, clients[s], since, owner) for s in before) if w]
    if case.fault is upgrade:
        wait('both copies to be complete', are_replicas_in_sync)
        wrong += [
            w for w in (verify_upgrade_outage(s, clients[s], silences[s]) for s in before) if w
        ]
    wrong += [
        f'{s} has moved' for s in case.stay if clients[s].served_since(since) != [f'vm{owner}']
    ]
    assert not wrong, '; '.join(wrong)
    gone = ', '.join(f'{s} {seconds:.0f} s' for s, seconds in silences.items())
    print(f'the owner {case.what}; without service: {gone}')
