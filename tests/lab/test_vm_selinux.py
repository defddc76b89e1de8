# SPDX-License-Identifier: GPL-3.0-or-later
"""The quick start and a confined service with replicated data, with SELinux enforcing.

The policy is Debian's, unless POLICY names a tarball of another system's etc/selinux and
var/lib/selinux.
"""
import os
import re
import subprocess

import pytest

from test_vm_setup import ADDRESS, apply_config, is_address_reachable, join_node, wait_members
from vm_service import guest, lab, package, status, wait

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

ALL, HOSTS = (1, 2, 3), (1, 2)
PACKAGES = 'selinux-policy-default policycoreutils selinux-utils nginx-light rsync'
KERNEL = 'selinux=1 security=selinux enforcing=1 audit=1 sysctl.kernel.printk_ratelimit=0'
DENIALS = 'dmesg | grep "avc: *denied" || true'
KEY = '/etc/nginx/key.pem'


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.use_image('-selinux', PACKAGES)
    # The package is installed in the image, because `semodule` takes many minutes under emulation.
    files = os.environ.get('POLICY'), package(), package('holdfast-rest')
    machines.patch.setenv('EXTRA', ' '.join(os.path.abspath(f) for f in files if f))
    machines.diagnostics += f'; {DENIALS}'
    machines.start(len(ALL), set_up, ('san=0', 'data=256M', 'mem=512', f'append={KERNEL}'))


def set_up():
    for i in ALL:
        assert guest(i, 'getenforce') == 'Enforcing\n'
        assert 'audit: type=' in guest(i, 'dmesg'), 'denials would not be logged'
        guest(i, 'systemctl disable --now nginx')


def find_owner(group):
    groups = (status(1) or {}).get('groups', ())
    found = [g for g in groups if (g['name'], g['status']) == (group, 'Online')]
    return found and int(found[0]['current'][2:])


def wait_healthy():
    wait('the cluster', lambda: (status(1) or {}).get('verdict', {}).get('level') == 'healthy')


def fetch():
    command = lab.ns(f'curl --silent --fail --max-time 3 http://{ADDRESS}/page')
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def read_types(i, *paths):
    return [label.split(':')[2] for label in guest(i, f'stat -c %C {" ".join(paths)}').split()]


def find_denials(i):
    """Returns the denials that concern Holdfast.

    The policy also denies parts of Debian's boot, and the udev rule of drbd-utils, which creates
    links that Holdfast does not use.
    """
    found = re.findall('.*(?:holdfast|nginx|bpf|drbd|watchdog).*', guest(i, DENIALS))
    return [line for line in found if not re.search('comm="drbdadm".*:udev_t:', line)]


def cut_power(i):
    assert not find_denials(i)
    guest(i, 'sync')
    lab.power(i, 'off')


# ---- tests; each builds on the state that the previous one left ----


def test_quick_start():
    join_node(2, f'holdfast setup --yes --cluster front --ip {ADDRESS}/24 --arbiter 10.77.0.254')
    wait_members(1, 2)
    wait_healthy()
    owner = wait('the group', lambda: find_owner('main'))
    cut_power(owner)
    wait('the other node to answer', is_address_reachable)
    assert f'vm{owner}' in guest(3 - owner, 'holdfast explain')
    lab.power(owner, 'on')
    wait_members(1, 2)
    guest(owner, f'holdfast group move main vm{owner} --wait')


def test_witness_and_watchdog():
    """Both changes restart the daemons, and systemd holds the watchdog meanwhile."""
    timers = 'detection_time = "5s"; stall_timeout = "20s"'  # for three machines on two processors
    watchdog = 'agent = { watchdog = { device = "/dev/watchdog0"; }; };'
    apply_config(lambda text: re.sub(r'detection_time = "\w+"', timers, text))
    join_node(3, 'holdfast node add', '--witness')
    wait_healthy()
    for i in HOSTS:  # The watchdog is a per-node setting, which `config apply` does not change.
        guest(i, f"echo '{watchdog}' >>/etc/holdfast/holdfast.conf; systemctl restart holdfast")
    wait_healthy()
    for i in HOSTS:
        guest(i, 'holdfastd --hand-over')
        wait_healthy()
        assert guest(i, 'systemctl show -P NFileDescriptorStore holdfast') == '1\n'


def test_isolated_service_with_replicated_data():
    guest(1, 'echo kept >/var/www/html/page; chcon -t public_content_t /var/www/html/page')
    paths = '/var/www', '/var/www/html', '/var/www/html/page'
    before = read_types(1, *paths)
    guest(
        1,
        f'holdfast service add nginx --address {ADDRESS}/24 --isolate --yes --replicate=/var/www '
        '--from vm1 --empty-disk /dev/disk/by-id/virtio-data --size 64M',
    )
    wait_healthy()
    owner = find_owner('main')
    assert wait('the page', fetch) == 'kept\n'
    assert ':httpd_t:' in guest(owner, 'ps -o label= -C nginx'), 'nginx is not confined'
    assert read_types(owner, *paths) == before
    assert read_types(3 - owner, paths[0]) == before[:1]

    cut_power(owner)
    assert wait('the page from the other node', fetch) == 'kept\n'
    assert read_types(3 - owner, *paths) == before
    lab.power(owner, 'on')
    wait_healthy()


def test_sync_copies_labels():
    owner = find_owner('main')
    guest(owner, f'echo secret >{KEY}; chcon -t cert_t {KEY}')
    guest(owner, f'holdfast service sync nginx {KEY} --replace-newer --yes')
    assert read_types(3 - owner, KEY) == ['cert_t']


def test_standby_has_no_false_obstacle():
    """The policy may prevent the test of the configuration, which must not count as a failure."""
    assert 'no unaccepted findings' in guest(1, 'holdfast service check nginx')


def test_api_server():
    guest(1, 'usermod -aG holdfast root; systemctl start holdfast-rest')
    assert 'vm2' in guest(1, 'curl -ksf -u root:root https://localhost:29009/api/v1/servers')


def test_labels_are_those_of_the_policy():
    """A relabelling of the system must not change what works."""
    ours = '{/etc,/var/lib,/usr/sbin}/holdfast* {/etc,/run}/systemd/system/nginx.service.d'
    for i in ALL:
        assert not guest(i, f'restorecon -inRv {ours}')
        assert not find_denials(i)
    for i in HOSTS:  # The witness runs no holdfastd.
        assert read_types(i, '/run/holdfast') == ['var_run_t']  # as holdfast.cil assumes
