# SPDX-License-Identifier: GPL-3.0-or-later
"""The life cycle of an installation from the signed APT repository that `make release` builds.

Two new VMs, one with Debian 12 and one with Debian 13, install the packages, form a pair with a
replicated volume, survive a power cut, upgrade, roll back and purge. The upgrade uses the same
programs with a higher package version; tests/e2e/test_rolling_upgrade.py covers builds that differ.
"""
import os
import shutil
import subprocess
import time

import pytest

import vm_failover
from harness import TOP
from vm_service import (
    BUILD,
    NODES,
    Client,
    guest,
    healthy,
    install_ledger,
    lab,
    map_nodes,
    on_both,
    wait,
)
from volume import FENCED_NODES, SECRET, STORAGE, VOLUME, make_volume

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

RELEASE = f'{BUILD}/release'
SUITES = {'12': 'bookworm', '13': 'trixie'}
PACKAGES = ('holdfast', 'holdfast-rest', 'holdfast-compat')
SERVER, PORT = '10.77.0.254', 8056
GROUP = 'copied'
CLUSTER = (
    'cluster = { name = "check"; takeover = "fence"; detection_time = "5s"; '
    f'stall_timeout = "30s"; }};\n{FENCED_NODES}{STORAGE}'
)
# The VMs cannot reach Debian's archive, so their images contain the dependencies.
APT = 'DEBIAN_FRONTEND=noninteractive apt-get -q -y --no-install-recommends'


@pytest.fixture(scope='module')
def web_root(machines, tmp_path_factory):
    """Boots the VMs, and returns the directory of a web server that has the release in /release."""
    if not all(os.path.exists(f'{RELEASE}/{suite}/InRelease') for suite in SUITES.values()):
        pytest.fail('there is no release for Debian 12 and 13; run `make release`')
    for release in SUITES:
        machines.build_image(release)
    machines.diagnostics += '; holdfast volume list; drbdsetup status --verbose'
    options = ('san=0', 'data=512M', f'release={",".join(SUITES)}')
    machines.start(len(NODES), install_ledger, options, needs_package=False)
    root = tmp_path_factory.mktemp('www')
    shutil.copytree(RELEASE, root / 'release')
    command = f'/usr/bin/python3 -m http.server --bind {SERVER} --directory {root} {PORT}'
    with subprocess.Popen(lab.ns(command), stderr=subprocess.DEVNULL) as server:
        try:
            wait('the web server', lambda: guest(1, f'curl -sf {SERVER}:{PORT}/', check=False))
            yield root
        finally:
            server.terminate()


@pytest.fixture(scope='module')
def client(web_root):
    running = Client(vm_failover.ADDRESS[GROUP])
    yield running
    running.stop()


def suite_of(i):
    return SUITES[lab.options(i)['release']]


def add_repository(i, name):
    """Adds the repository in the web server's directory `name`, as docs/install.md describes."""
    url, keyring = f'http://{SERVER}:{PORT}/{name}', f'/usr/share/keyrings/holdfast-{name}.gpg'
    guest(
        i,
        f"""set -e; curl -sf -o {keyring} {url}/holdfast.gpg; chmod 644 {keyring}
printf '%s\\n' 'Types: deb' 'URIs: {url}' 'Suites: {suite_of(i)}/' 'Signed-By: {keyring}' \\
  >/etc/apt/sources.list.d/holdfast-{name}.sources
{APT} update --error-on=any""",
    )


def publish_next_version(web_root):
    """Publishes the release's packages with a higher version, in a repository named `next`."""
    script = '''
        trap 'gpgconf --kill gpg-agent' EXIT
        mkdir -m 700 "$GNUPGHOME"
        gpg --batch --quiet --passphrase '' --quick-generate-key "$KEY" ed25519 sign 1d
        for package in release/*/holdfast*.deb; do
            case $package in *-dbgsym_*) continue ;; esac
            target=next/${package#release/}
            mkdir -p "${target%/*}"
            dpkg-deb -R "$package" unpacked
            sed -i 's/-1~deb/+next&/' unpacked/DEBIAN/control
            for program in unpacked/usr/sbin/holdfast*; do
                [ ! -e "$program" ] || echo next >>"$program"
            done
            dpkg-deb -Znone -b unpacked "$target"
            rm -r unpacked
        done
        "$1" next'''
    subprocess.run(
        ['sh', '-ec', script, 'sh', f'{TOP}/packaging/make-repository'],
        cwd=web_root,
        env=dict(os.environ, GNUPGHOME=f'{web_root}/gpg', KEY='test@holdfast.invalid'),
        check=True,
    )


def installed_version(i):
    return guest(i, "dpkg-query -W -f '${Version}' holdfast")


def change_version(client, version_of):
    """Installs the version `version_of(i)` on one node after the other. The service must neither
    restart nor move."""
    (owner,) = vm_failover.owners().values()
    service = guest(owner, 'pgrep -x ledger')
    since = time.monotonic()
    for i in NODES:
        version = version_of(i)
        packages = ' '.join(f'{name}={version}' for name in PACKAGES)
        output = guest(i, f'{APT} install --allow-downgrades {packages} 2>&1')
        assert installed_version(i) == version
        compare = 'cmp /proc/$(systemctl show -P MainPID holdfast)/exe /usr/sbin/holdfastd 2>&1'
        assert not guest(i, compare, check=False), f'the old daemon still runs: {output}'
        wait('the cluster to be healthy', healthy)
    wait('a reply', lambda: client.served_since(time.monotonic() - 1))
    assert client.served_since(since) == [f'vm{owner}']
    assert guest(owner, 'pgrep -x ledger') == service
    assert not vm_failover.verify_service(GROUP, client, since, owner)
    print(f'longest wait of the client: {client.silence(since):.1f} s')


# ---- tests; each builds on the state that the previous one left ----


def test_install_from_repository(web_root):
    def install(i):
        guest(i, 'rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*')
        add_repository(i, 'release')
        guest(i, f'{APT} install {" ".join(PACKAGES)}')
        assert installed_version(i).endswith(f'~deb{lab.options(i)["release"]}')

    map_nodes(install)


def test_create_pair(client):
    guest(1, 'holdfast keygen /etc/holdfast/key')
    key = guest(1, 'base64 -w0 /etc/holdfast/key')
    guest(2, f'umask 077; echo {key} | base64 -d >/etc/holdfast/key')
    on_both(f'{SECRET}; systemctl -q enable holdfast')
    volume = '{ type = "volume"; name = "volume"; volume = "data"; },'
    group = vm_failover.group(GROUP, VOLUME, 'depends = [ "volume" ];', volume)
    make_volume(CLUSTER, group, 'true')
    on_both('sync')
    wait('a reply', lambda: client.acknowledged)


def test_power_cut(client):
    vm_failover.run_case('volume-power', {GROUP: client})


def test_upgrade(web_root, client):
    publish_next_version(web_root)
    map_nodes(lambda i: add_repository(i, 'next'))
    change_version(client, lambda i: installed_version(i).replace('-1~deb', '+next-1~deb'))


def test_rollback(client):
    change_version(client, lambda i: installed_version(i).replace('+next', ''))


def test_purge_keeps_data(client):
    """A purge removes the configuration, the keys and the state. Both replicas keep every
    acknowledged record."""
    guest(1, 'holdfast cluster stop --yes --wait')
    acknowledged = client.numbers()
    on_both(f'{APT} purge {" ".join(PACKAGES)}')
    for i in NODES:
        assert not guest(i, 'find /etc /var/lib /usr/sbin /usr/bin -maxdepth 1 -name "holdfast*"')
        guest(i, f'mkdir -p /srv/{GROUP} && mount -t ext4 -o ro /dev/copies/hf-1 /srv/{GROUP}')
        assert not vm_failover.verify_files(i, GROUP, acknowledged)
