# SPDX-License-Identifier: GPL-3.0-or-later
"""Common code of vm_failover.py, soak-volume and bench-volume: a replicated volume on two VMs that
fence each other.
"""
import json

from vm_service import NODES, map_nodes, guest, lab, start_cluster, is_cluster_online, wait

VOLUME = '/dev/holdfast/volume/data'
REPLICA_COUNT = 2


def fence_devices(nodes):
    return (
        'fencing = { devices = ( '
        + ', '.join(
            f"""{{ name = "bmc{i}"; agent = "fence_holdfast_ipmi"; parameters = {{
    ip = "10.79.0.10{i}"; username = "admin"; cipher = "3"; workaround_flags = "opensesspriv"; }};
  secrets = {{ password = "/etc/holdfast/bmc.secret"; }}; }}"""
            for i in nodes
        )
        + ' ); };'
    )


def fenced_nodes_config(nodes):
    """Returns the configuration of `nodes` with their fence devices."""
    return (
        fence_devices(nodes)
        + '\nnodes = ( '
        + ', '.join(
            f'{{ name = "vm{i}"; links = [ "10.77.0.{i}", "10.78.0.{i}" ]; fence = ( {{ devices = '
            f'"bmc{i}"; }} ); }}'
            for i in nodes
        )
        + ' );'
    )


FENCED_NODES = fenced_nodes_config(NODES)
SECRET = 'umask 077; echo secret >/etc/holdfast/bmc.secret'
# Replication uses a dedicated link without client traffic.
STORAGE = 'storage = { volume_group = "copies"; replication_link = 2; };'
RESOURCES = f"""{{ type = "volume"; name = "volume"; volume = "data"; }},
  {{ type = "disk"; name = "disk"; device = "{VOLUME}"; mount_point = "%s"; \
depends = [ "volume" ]; }}"""


def make_volume(cluster, groups, fill, options=''):
    """Creates a volume in the running cluster, as an administrator would, and then adds `groups` to
    the configuration. The shell command `fill` populates the new file system at /mnt.
    """
    for i in NODES:
        guest(
            i,
            'vgs copies 2>/dev/null || vgcreate -q copies $(readlink -f '
            '/dev/disk/by-id/virtio-data)',
        )
    start_cluster(cluster + 'groups = ();\n')
    wait('the cluster', is_cluster_online)
    guest(1, f'holdfast volume create data 200M --wait {options}')
    owner = wait(
        'the volume',
        lambda: next((i for i in NODES if guest(i, f'[ ! -b {VOLUME} ] || echo here')), 0),
    )
    guest(owner, f'mkfs.ext4 -q {VOLUME} && mount {VOLUME} /mnt && {{ {fill}; }} && umount /mnt')
    guest(
        1,
        f"cat >/root/new.conf <<'EOF'\n{cluster}groups = ( {groups} );\nEOF\n"
        "holdfast config apply /root/new.conf --yes --stop-groups",
    )


def are_replicas_in_sync():
    """Returns whether all nodes report that every replica has every acknowledged write."""

    def says(i):
        try:
            volumes = json.loads(guest(i, 'holdfast volume list --json', 30, check=False))
        except (ValueError, lab.Fail):
            return False
        # A daemon that is still starting yields an error object.
        volumes = volumes.get('volumes') if isinstance(volumes, dict) else volumes
        return bool(volumes) and all(
            len(v['replicas']) == REPLICA_COUNT
            and all(c['state'] == 'in-sync' for c in v['replicas'])
            for v in volumes
        )

    return all(map_nodes(says))


# ---- faults of the disk with the replicas ----


def throttle_disk(i, bytes_per_second):
    limits = dict.fromkeys(('bps_rd', 'bps_wr', 'iops', 'iops_rd', 'iops_wr'), 0)
    lab.qmp(i, 'block_set_io_throttle', {'device': 'data', 'bps': bytes_per_second, **limits})


def hang_disk(i):
    """The disk completes one more request, and the next one after more than an hour."""
    throttle_disk(i, 1)


def resume_disk(i):
    throttle_disk(i, 0)


def break_disk(i):
    """Unplugs the disk, so that all requests fail until the machine boots again."""
    guest(
        i,
        'disk=$(readlink -f /dev/disk/by-id/virtio-data); '
        'echo 1 >/sys/block/${disk##*/}/device/../remove',
    )
