# SPDX-License-Identifier: GPL-3.0-or-later
"""Common code of test_vm_nfs.py and bench-nfs: two NFS servers and a client, each with a kernel."""
import os
import re
import subprocess
import tempfile
import time

from vm_service import BUILD, HERE, Failure, guest, lab, map_nodes, on_both, wait
from volume import FENCED_NODES, SECRET

# The test and the benchmark share one image.
IMAGE_PACKAGES = (
    'nfs-kernel-server pacemaker pacemaker-cli-utils corosync sbd fence-agents resource-agents'
)
# The Debian releases of the VMs, as for `lab up`; for example "12,13".
RELEASES = os.environ.get('RELEASES') or lab.THIS_RELEASE
MACHINES = ('san=0', 'data=256M', 'mem=512', f'release={RELEASES}')
CLIENT = 3
ADDRESS = '10.77.0.201'
DISK = '/dev/disk/by-id/virtio-shared'
MOUNT_POINT = '/srv/files'
EXPORT = f'{MOUNT_POINT}/data'
NETWORK = '10.77.0.0/24'
# The nodes fail more often than the default flap limit tolerates.
CLUSTER = f"""cluster = {{ name = "lab"; takeover = "fence"; flap_limit = 8; %s }};
{FENCED_NODES}
"""
DISK_RESOURCE = (
    f'{{ type = "disk"; name = "disk"; device = "{DISK}"; mount_point = "{MOUNT_POINT}"; }}'
)
CREATE_EXPORT = 'install -d -m 777 /mnt/data'


def install_build(i):
    """Installs the programs in build/ on VM i, with the libraries that its release lacks."""
    with tempfile.TemporaryDirectory() as top:
        subprocess.run(
            'packaging/install-files && cd $DESTDIR && rm -r usr/share/{man,doc,ansible} && '
            'mkdir -p libraries && cp $(ldd usr/sbin/holdfastd usr/libexec/holdfast/* 2>/dev/null '
            "| grep -o '/[^ ]*/lib\\(config\\|sgutils2\\)[^ ]*' | sort -u) libraries && "
            'tar -cf ../build.tar *',
            shell=True,
            executable='bash',
            check=True,
            cwd=f'{HERE}/../..',
            env=dict(
                os.environ, DESTDIR=f'{top}/root', PREFIX='/usr', SYSTEM='debian', BUILD=BUILD
            ),
        )
        lab.put(i, f'{top}/build.tar', '/root/build.tar')
    guest(
        i,
        'tar -xf /root/build.tar -C / --keep-directory-symlink --no-overwrite-dir && '
        'cp -n /libraries/* /usr/lib/x86_64-linux-gnu/; systemd-sysusers holdfast.conf',
    )


def set_up():
    """Installs Holdfast, and creates the file system. The NFS packages keep Debian's defaults."""
    # The image has no systemd generators, to boot faster. NFS needs this one.
    restore_generator = (
        'systemctl stop nfs-server nfsdcld rpc-statd rpc_pipefs.target; '
        'rm /etc/systemd/system-generators/rpc-pipefs-generator; systemctl daemon-reload'
    )
    map_nodes(install_build)
    key = guest(1, 'mkdir -p /etc/holdfast; holdfast keygen /root/key >&2; base64 -w0 /root/key')
    on_both(
        f'mkdir -p /etc/holdfast {MOUNT_POINT}; {restore_generator}; {SECRET}; '
        f'echo {key} | base64 -d >/etc/holdfast/key; sync'
    )
    guest(1, f'mkfs.ext4 -q -F {DISK} && mount {DISK} /mnt && {CREATE_EXPORT} && umount /mnt')
    lab.put(CLIENT, f'{HERE}/nfs-client', '/usr/local/sbin/nfs-client')
    guest(CLIENT, restore_generator)


def follow_guide():
    """Prepares the nodes as docs/nfs.md describes."""
    on_both(
        'systemctl -q mask --now nfs-server && systemctl -q enable --now holdfast-nfs && '
        'systemctl -q enable holdfast && sync'
    )


def group(storage=DISK_RESOURCE, settings='', clients=f'{NETWORK}(rw)', more=''):
    return f"""{{ name = "files"; resources = ( {storage},
  {{ type = "nfs"; name = "nfs"; depends = "disk"; state_directory = "{MOUNT_POINT}/nfs-state";
    exports = [ "{EXPORT} {clients}" ]; {settings} }}, {more}
  {{ type = "fip"; name = "ip"; address = "{ADDRESS}/24"; depends = "nfs"; }} ); }}"""


def find_owner():
    """Returns the number of the VM that answers ARP for the floating IP.

    The nodes are not asked, because a node that has been fenced may be booting.
    """

    def resolve():
        lab.sh(lab.ns(f'bash -c "echo >/dev/udp/{ADDRESS}/9"'))
        found = re.search(r'lladdr \S+:(\w\w) ', lab.sh(lab.ns(f'ip neighbor show {ADDRESS}')))
        return found and int(found[1], 16)

    lab.sh(lab.ns(f'ip neighbor flush to {ADDRESS}'))
    return wait('a node with the floating IP', resolve)


class AddressProbe:
    """Pings the floating IP from the host while the context is open. Afterwards, `outage` is the
    longest time in seconds without a reply."""

    def __enter__(self):
        self.output = tempfile.TemporaryFile('w+')
        command = lab.ns(f'ping -D -n -i 0.05 {ADDRESS}')
        self.process = subprocess.Popen(command, stdout=self.output, stderr=subprocess.DEVNULL)
        wait('a reply to ping', lambda: os.fstat(self.output.fileno()).st_size > 100)
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait()
        with self.output:
            self.output.seek(0)
            times = [float(t) for t in re.findall(r'\[([\d.]+)\] \d+ bytes', self.output.read())]
        self.outage = max((b - a for a, b in zip(times, times[1:])), default=0)


class Client:
    """A mount with default options on the client VM, and a process that holds a lock on it."""

    def __init__(self, version):
        self.version = version
        self.name = f'v{version}-{time.time_ns()}'
        self.directory = f'/mnt/{self.name}'
        self.log = f'/run/{self.name}.log'
        guest(
            CLIENT,
            f'mkdir {self.directory} && mount -t nfs -o vers={version} {ADDRESS}:{EXPORT} '
            f'{self.directory} && {{ nfs-client {self.directory}/{self.name} >{self.log} 2>&1 & '
            f'echo $! >{self.log}.pid; }}',
        )
        wait_for_progress([self])

    def __repr__(self):
        return self.name

    def longest_stall(self, since):
        """Returns the longest time in seconds between two fsyncs, after `since` of them."""
        times = [
            float(line.split()[1])
            for line in guest(CLIENT, f'tail -n +{since} {self.log}').splitlines()
        ]
        return max(b - a for a, b in zip(times, times[1:]))

    def stop(self):
        guest(
            CLIENT,
            f'pid=$(cat {self.log}.pid); kill $pid; while [ -e /proc/$pid ]; do sleep 0.2; done; '
            f'umount {self.directory}',
        )


# The functions below take all clients at once, because a command in a VM takes about a second.


def count_writes(clients):
    """Returns how many numbers fsync has confirmed to each client. Fails after a client's error."""
    lines = guest(CLIENT, '; '.join(f'echo "$(tail -n 1 {c.log})"' for c in clients)).splitlines()
    for client, last in zip(clients, lines):
        if last and not re.fullmatch(r'\d+ [\d.]+', last):
            raise Failure(f'{client} has failed: {guest(CLIENT, f"tail -n 5 {client.log}")}')
    return [int(last.split()[0]) + 1 if last else 0 for last in lines]


def wait_for_progress(clients):
    """Waits for an fsync of each client that began after this call. Returns count_writes()."""
    before = count_writes(clients)

    def progress():
        now = count_writes(clients)
        return all(a + 1 < b for a, b in zip(before, now)) and now

    return wait(f'{clients} to write', progress)


def are_locked(owner, names):
    """Asks the server's kernel. A write delegation lets the client keep its lock locally."""
    script = (
        f'for inode in $(cd {EXPORT} && stat -c %i {" ".join(names)}); do '
        'grep -E -m 1 "(POSIX|DELEG) .* WRITE .*:$inode " /proc/locks; done'
    )
    return len(guest(owner, script, check=False).splitlines()) == len(names)


def verify(clients):
    """Checks that the clients still write, hold their locks, and have lost no confirmed number.

    Returns the number of the VM that serves.
    """
    confirmed = wait_for_progress(clients)
    owner, names = find_owner(), [client.name for client in clients]
    wait(f'the locks of {clients} on vm{owner}', lambda: are_locked(owner, names))
    guest(
        owner,
        ' && '.join(
            f'head -n {n} {EXPORT}/{client.name} | cmp - <(seq 0 {n - 1})'
            for client, n in zip(clients, confirmed)
        ),
    )
    return owner
