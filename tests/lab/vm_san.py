# SPDX-License-Identifier: GPL-3.0-or-later
"""The SAN lab: two nodes and an iSCSI array with two portals, as in docs/shared-disk.md.

Import this module before vm_service: it selects the image and the network namespace.
"""
import contextlib
import glob
import hashlib
import json
import os
import re
import subprocess
import tarfile
import tempfile

os.environ.setdefault('LAB', '/tmp/lab-san')
os.environ.setdefault('LABNS', os.path.basename(os.environ['LAB']))

from vm_service import (
    BUILD,
    HERE,
    NODES,
    map_nodes,
    guest,
    lab,
    on_both,
    is_cluster_online,
    wait,
)  # noqa: E402

PACKAGES = 'xfsprogs pacemaker pacemaker-cli-utils corosync sbd fence-agents resource-agents'
TARGET = 3
PATHS = (1, 2)  # the lab networks on which the array has an iSCSI portal
QUORUM_LUN, EXT4_LUN, FIRST_PV_LUN, LAST_LUN = 0, 1, 2, 63
PV_SIZE = 160  # MiB
ADDRESS = {'ext4': '10.77.0.201', 'xfs': '10.77.0.202'}
DISK = {
    'ext4': f'device = "/dev/mapper/lun{EXT4_LUN}";',
    'xfs': 'device = "/dev/san/data"; lvm = true;',
}

# The timeouts and the flap limit are high, because the nodes fail far more often than production
# nodes, and emulated processes start slowly.
CLUSTER = """cluster = { name = "san"; detection_time = "3s"; stall_timeout = "20s";
  flap_limit = 8; flap_window = "50s"; };
agent = { watchdog = { device = "/dev/watchdog0"; }; };
nodes = ( { name = "vm1"; links = [ "10.77.0.1", "10.78.0.1" ]; },
          { name = "vm2"; links = [ "10.77.0.2", "10.78.0.2" ]; } );
"""
GROUP = """{ name = "%(name)s"; failover_limit = 0; %(parking)s resources = (
  { type = "fip"; name = "%(name)s-ip"; address = "%(address)s/24"; },
  { type = "disk"; name = "%(name)s-disk"; %(disk)s
    mount_point = "/srv/%(name)s"; reservation = true; },
  { type = "systemd"; name = "%(name)s-ledger"; unit = "ledger-%(name)s.service";
    isolate_on_quorum_loss = true; read_only_shares = true;
    depends = [ "%(name)s-ip", "%(name)s-disk" ]; } ); }"""
UNIT = '[Service]\nExecStart=/usr/local/sbin/ledger /srv/%s %s 500\n'

# Only storage traffic is dropped, so a lost path does not also cut a heartbeat link.
FILTER = """table bridge san {
  set lost { type ifname . ifname; }
  chain forward { type filter hook forward priority 0; iifname . oifname @lost drop; }
}"""


def write(i, path, text):
    guest(i, f"mkdir -p $(dirname {path}); cat >{path} <<'EOF'\n{text}\nEOF")


# ---- faults ----


def change_filter(verb, i, paths):
    pairs = ', '.join(
        f'"vm{a}-{k}" . "vm{b}-{k}"' for k in paths for a, b in ((i, TARGET), (TARGET, i))
    )
    lab.sh(lab.ns('nft') + [f'{verb} element bridge san lost {{ {pairs} }}'])


def lose_paths(i, paths=PATHS):
    """Drops all packets between node `i` and these portals."""
    change_filter('add', i, paths)


def restore_paths(i, paths=PATHS):
    change_filter('add', i, paths)  # add first, because deleting an absent element is an error
    change_filter('delete', i, paths)


def cut_heartbeats(verb='add'):
    """Drops all packets between the two nodes, and none to the array or the clients."""
    pairs = ', '.join(f'"vm{a}-{k}" . "vm{3 - a}-{k}"' for a in NODES for k in (0, 1))
    lab.sh(lab.ns('nft') + [f'{verb} element bridge san lost {{ {pairs} }}'])


@contextlib.contextmanager
def without_quorum(*nodes):
    """Separates the two nodes, and makes the quorum disk hang on `nodes`. Other LUNs still work."""
    for i in nodes:
        guest(i, f'dmsetup suspend --noflush --nolockfs lun{QUORUM_LUN}')
    cut_heartbeats()
    try:
        yield
    finally:
        cut_heartbeats('delete')
        for i in nodes:
            lab.wait(i, 240)
            guest(i, f'dmsetup resume lun{QUORUM_LUN}', check=False)


def restart_target(forget=False, seconds=2):
    guest(
        TARGET,
        'set -e; san-target stop; '
        + ('san-target forget; ' if forget else '')
        + f'sleep {seconds}; san-target start',
    )


# ---- installation ----


def staged_files(tree, stage):
    """Installs the build in `tree` below `stage`. Returns the files that a node needs."""
    subprocess.run(
        [f'{tree}/packaging/install-files'],
        check=True,
        env=dict(os.environ, DESTDIR=stage, BUILD=os.environ.get('BUILD', 'build')),
    )
    patterns = (
        'usr/bin/*',
        'usr/sbin/*',
        'usr/libexec/holdfast/*',
        'usr/lib/udev/rules.d/*',
        'usr/lib/sysusers.d/*',
        'lib/systemd/system/*',
    )
    files = [
        f for p in patterns for f in glob.glob(p, root_dir=stage) if os.path.isfile(f'{stage}/{f}')
    ]
    # strip reports an error for each script among the files, but continues.
    subprocess.run(
        ['strip', *(f for f in files if not os.path.islink(f'{stage}/{f}'))],
        cwd=stage,
        check=False,
        stderr=subprocess.DEVNULL,
    )
    return files


def install_build(tree):
    """Copies the programs built in the source tree `tree` to both nodes, if they have changed."""

    def digest(path):
        with open(path, 'rb') as f:
            return hashlib.file_digest(f, 'sha256').hexdigest()

    record = f'{lab.RUN}/installed.json'
    installed = {}
    if os.path.exists(record):
        with open(record, encoding='ascii') as f:
            installed = json.load(f)
    with tempfile.TemporaryDirectory() as stage:
        digests = {f: digest(f'{stage}/{f}') for f in staged_files(tree, stage)}
        changed = [f for f in digests if digests[f] != installed.get(f)]
        for i in NODES:
            with tarfile.open(f'{lab.vmdir(i)}/share/build.tar', 'w') as archive:
                for name in changed:
                    archive.add(f'{stage}/{name}', name)
    command = 'set -e; tar -C / -b 512 -xf /share/build.tar; '
    if any('lib/' in name for name in changed):
        command += 'systemd-sysusers; systemctl daemon-reload; udevadm control --reload; '
    on_both(command + 'sync -f /usr')
    with open(record, 'w', encoding='ascii') as f:
        json.dump(digests, f)
    return changed


def prepare_nodes(tree, policy):
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run(
            [f'{BUILD}/bin/holdfast', 'keygen', f'{directory}/key'],
            check=True,
            stdout=subprocess.DEVNULL,
        )
        subprocess.run(
            [
                'gcc',
                '-std=gnu2x',
                '-O2',
                '-D_GNU_SOURCE',
                '-static',
                '-o',
                f'{directory}/ledger',
                f'{HERE}/ledger.c',
            ],
            check=True,
        )

        def prepare(i):
            lab.put(i, f'{HERE}/san-guest/san-node', '/usr/local/sbin/san-node')
            lab.put(i, f'{directory}/ledger', '/usr/local/sbin/ledger')
            guest(i, f'mkdir -p /etc/holdfast /srv/{{ext4,xfs}}; san-node init {policy}')
            lab.put(i, f'{directory}/key', '/etc/holdfast/key')
            for name, address in ADDRESS.items():
                write(i, f'/etc/systemd/system/ledger-{name}.service', UNIT % (name, address))

        map_nodes(prepare)
    install_build(tree)


def make_file_systems():
    # The volume is smaller than mkfs.xfs recommends, because pvmove has to copy all of it.
    guest(
        1,
        f"""set -e; mkfs.ext4 -q -b 4096 /dev/mapper/lun{EXT4_LUN}
        vgcreate -q san /dev/mapper/lun{FIRST_PV_LUN}; lvcreate -q -L 32M -n data san
        mkfs.xfs -q --unsupported /dev/san/data""",
    )
    # The second node sees the volume group as it would at its next boot, and autoactivates it.
    guest(2, f'udevadm trigger --settle --action=add /dev/mapper/lun{FIRST_PV_LUN}; vgchange -aay')


def quorum_section():
    """Initializes the quorum disk. Returns the configuration section that `disk init` proposes."""
    printed = guest(1, f'holdfast disk init /dev/mapper/lun{QUORUM_LUN} --force --cluster san')
    return re.search(r'^quorum_disk = .*?};', printed, re.M | re.S).group()


def start_holdfast(groups=tuple(ADDRESS), park=True):
    parking = 'park_timeout = "10m";' if park else ''
    text = ',\n'.join(
        GROUP % {'name': g, 'address': ADDRESS[g], 'disk': DISK[g], 'parking': parking}
        for g in groups
    )
    text = f'{CLUSTER}{quorum_section()}\ngroups = ( {text} );'
    map_nodes(lambda i: write(i, '/etc/holdfast/holdfast.conf', text))
    on_both('systemctl -q enable holdfast; sync -f /etc; systemctl start holdfast')
    wait('the cluster to start', is_cluster_online)


def start_machines(tree, policy):
    """Boots the lab and prepares the storage, with the build in `tree`. Holdfast is not started."""
    subprocess.run(
        [f'{HERE}/lab', 'build', '--if-needed'],
        check=True,
        env=dict(os.environ, LAB=lab.LAB, MORE=PACKAGES),
    )
    lab.down()
    lab.up(TARGET, 'san=0', 'mem=768', 'cold=1', 'realtime=1')
    subprocess.run(lab.ns('nft -f -'), input=FILTER, text=True, check=True)
    lab.put(TARGET, f'{HERE}/san-guest/san-target', '/usr/local/sbin/san-target')
    guest(
        TARGET,
        f"""set -e; san-target init; san-target add {QUORUM_LUN} 32
        san-target add {EXT4_LUN} 64; san-target add {FIRST_PV_LUN} {PV_SIZE}""",
    )
    prepare_nodes(tree, policy)
    make_file_systems()
