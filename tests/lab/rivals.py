# SPDX-License-Identifier: GPL-3.0-or-later
"""Common code of the benchmarks that run the same service under Holdfast and under
Pacemaker, on VMs that lose power in turn.

Import this module first, because it selects the image that contains Pacemaker.
"""
import contextlib
import os
import subprocess

os.environ['LAB'] = os.environ.get('LAB', '/tmp/lab') + '-bench'

from race import REPS, measure_power_loss, log  # noqa: E402
from vm_service import HERE, NODES, Client, guest, install, lab, on_both, wait  # noqa: E402

PACKAGES = 'pacemaker pacemaker-cli-utils corosync sbd fence-agents resource-agents'
ADDRESS = '10.77.0.201'
MOUNT_POINT = '/srv/shared'
UNIT = f"""[Service]
ExecStart=/usr/local/sbin/ledger {MOUNT_POINT} {ADDRESS}
"""
COROSYNC = """totem {
  version: 2
  cluster_name: bench
  crypto_cipher: none
  crypto_hash: none
}
quorum {
  provider: corosync_votequorum
  two_node: 1
}
nodelist {
  node {
    nodeid: 1
    name: vm1
    ring0_addr: 10.77.0.1
    ring1_addr: 10.78.0.1
  }
  node {
    nodeid: 2
    name: vm2
    ring0_addr: 10.77.0.2
    ring1_addr: 10.78.0.2
  }
}
"""
# The resource group for Pacemaker: floating IP, file system and service.
GROUP = f"""<group id="db">
<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="i">\
<nvpair id="i1" name="ip" value="{ADDRESS}"/>
<nvpair id="i2" name="cidr_netmask" value="24"/></instance_attributes></primitive>
<primitive id="disk" class="ocf" provider="heartbeat" type="Filesystem">\
<instance_attributes id="d"><nvpair id="d1" name="device" value="%s"/>
<nvpair id="d2" name="directory" value="{MOUNT_POINT}"/>\
<nvpair id="d3" name="fstype" value="ext4"/></instance_attributes></primitive>
<primitive id="ledger" class="systemd" type="ledger"/>
</group>"""


def write(i, path, text):
    guest(i, f"mkdir -p $(dirname {path}); cat >{path} <<'EOF'\n{text}EOF")


# ---- Pacemaker ----


def start_pacemaker(services, **sections):
    """Starts Pacemaker and replaces the given `sections` of the CIB, such as resources and
    constraints.
    """
    for i in NODES:
        write(i, '/etc/corosync/corosync.conf', COROSYNC)
    on_both(
        f'systemctl -q enable {services} corosync pacemaker; sync; systemctl start corosync '
        'pacemaker'
    )
    wait(
        'both nodes in Pacemaker',
        lambda: 'vm1 vm2' in guest(1, 'crm_mon -1 | grep Online:', check=False),
    )
    # Some agents need more than 20 s on emulated machines. A longer timeout does not affect the
    # results as long as no operation fails.
    guest(
        1,
        'crm_attribute -n stonith-enabled -v true && crm_attribute -t rsc_defaults -n '
        'resource-stickiness -v 100 && '
        'crm_attribute -t op_defaults -n timeout -v 300',
    )
    for name, text in sections.items():
        write(1, f'/root/{name}.xml', f'<{name}>{text}</{name}>\n')
        guest(1, f'cibadmin --replace -o {name} --xml-file /root/{name}.xml')


def start_pacemaker_with_sbd(disk, resources, **sections):
    """Like start_pacemaker(), with sbd on the shared `disk` for fencing."""
    fencing = f"""<primitive id="fencing" class="stonith" type="fence_sbd">
<instance_attributes id="f"><nvpair id="f1" name="devices" value="{disk}"/></instance_attributes>
</primitive>"""
    guest(1, f'sbd -d {disk} create && sbd -d {disk} allocate vm1 && sbd -d {disk} allocate vm2')
    on_both(f'grep -q ^SBD_DEVICE /etc/default/sbd || echo SBD_DEVICE={disk} >>/etc/default/sbd')
    start_pacemaker('sbd', resources=fencing + resources, **sections)


def pacemaker_runs(started):
    """Returns whether both nodes are online and `started` resources have started."""
    seen = [guest(i, 'crm_mon -1', check=False) for i in NODES]
    return all('Online: [ vm1 vm2 ]' in s and s.count('Started') == started for s in seen)


def stop_pacemaker(services):
    on_both(
        f'systemctl stop pacemaker corosync; systemctl -q disable {services} corosync pacemaker'
    )


# ---- the comparison ----


def build_image(more_packages=''):
    env = dict(os.environ, MORE=PACKAGES + more_packages)
    subprocess.run([HERE + '/lab', 'build', '--if-needed'], check=True, env=env)


def install_service():
    install()
    for i in NODES:
        write(i, '/etc/systemd/system/ledger.service', UNIT)
    on_both('systemctl daemon-reload')


@contextlib.contextmanager
def running_machines(machines):
    """Runs VMs with both products and the service. `machines` are the arguments of `lab up`."""
    build_image()
    lab.down()
    try:
        lab.up(*machines)
        install_service()
        yield
    finally:
        lab.down()


def compare_products(machines, set_up, products):
    """Measures each product and prints the results.

    `products` maps each name to its functions (start, is_ready, stop). Pacemaker must be last;
    RIVAL=no omits it.
    """
    if os.environ.get('RIVAL') == 'no':
        products.popitem()
    with running_machines(machines):
        set_up()
        client = Client(ADDRESS)
        medians = {
            name: measure_power_loss(name, client, *product) for name, product in products.items()
        }
    baseline = list(medians.values())[-1]
    for name, median in medians.items():
        log(
            f'{name}: {median:.1f} s (median of {REPS})'
            + (f', {median / baseline:.2f} of the time of Pacemaker' if len(medians) > 1 else '')
        )
    return 0
