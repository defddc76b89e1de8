# SPDX-License-Identifier: GPL-3.0-or-later
"""Debian's routine work in the machines: package upgrades, release upgrades and reboots.

The machines cannot reach Debian's archive. The host downloads what a machine needs, and offers it
as a repository in the machine's shared directory.
"""
import json
import os
import pathlib
import shutil
import subprocess
import threading

from vm_service import guest, lab, wait

APT_SCRIPT = """exec >/root/apt.log 2>&1; export DEBIAN_FRONTEND=noninteractive
echo 'deb [trusted=yes] file:/share/repository ./' >/etc/apt/sources.list
apt-get -q update &&
    apt-get -qy --no-install-recommends -o Dpkg::Options::=--force-confold {} && sync
echo $? >/share/repository/result
"""
APT_TIMEOUT = 2400  # seconds
APT_LISTS = threading.Lock()  # The downloads for all machines use those of the image.


def download(i, release, arguments, directory):
    """Fetches the packages that `apt-get ARGUMENTS` would install in machine i."""
    state = pathlib.Path(lab.image({'release': release}), 'apt')
    status = f'{lab.vmdir(i)}/dpkg-status'
    lab.get(i, '/var/lib/dpkg/status', status)
    settings = {
        'Dir::Etc::SourceList': state / 'sources',
        'Dir::Etc::SourceParts': '/dev/null',
        'Dir::State': state / 'state',
        'Dir::State::status': status,
        'Dir::Cache': state / 'cache',
        'Dir::Cache::archives': directory,
        'Acquire::Languages': 'none',
        'APT::Install-Recommends': 'false',
        'APT::Sandbox::User': 'root',
    }
    apt = ['apt-get', '-qy', *(f'-o{key}={value}' for key, value in settings.items())]
    with APT_LISTS:
        lab.sh([*apt, 'update'])
        lab.sh([*apt, '--download-only', *arguments])


def run_apt(i, release, arguments, own_packages=()):
    """Runs `apt-get ARGUMENTS` in machine i, with the archive of `release` and the package files
    in `own_packages`. The machine keeps its edited configuration files."""
    directory = pathlib.Path(lab.vmdir(i), 'share/repository')
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir()
    own_packages = [shutil.copy(file, directory) for file in own_packages]
    download(i, release, [*arguments.split(), *own_packages], directory)
    # APT writes the colon of an epoch as %3a, which would be decoded again in a URI.
    for file in list(directory.glob('*%*')):
        file.rename(file.with_name(file.name.replace('%', '')))
    index = subprocess.check_output(['apt-ftparchive', 'packages', '.'], cwd=directory)
    (directory / 'Packages').write_bytes(index)
    (directory / 'run').write_text(APT_SCRIPT.format(arguments), encoding='ascii')
    # An upgrade of the guest agent ends all commands that the agent has started.
    guest(i, 'systemd-run sh /share/repository/run')
    result = directory / 'result'
    status = wait('APT', lambda: result.exists() and result.read_text(), timeout=APT_TIMEOUT)
    assert int(status) == 0, guest(i, 'tail -n 40 /root/apt.log')


def wait_booted(i):
    lab.wait_started(i)
    guest(i, 'until mountpoint -q /share; do sleep 0.2; done')


def shut_down_for_reboot(i):
    """Returns when the machine begins to boot again. It must have the option cold=1."""
    before = lab.pid(i)
    guest(i, "setsid --fork sh -c 'sleep 1; systemctl reboot' >/dev/null 2>&1 </dev/null")
    wait(f'vm{i} to reset', lambda: lab.pid(i) not in (None, before), 0.1)


def reboot(i):
    shut_down_for_reboot(i)
    wait_booted(i)


def boot_kernel(i, release):
    """Reboots the machine's present system with the kernel of another Debian release."""
    options = {**lab.options(i), 'release': release}
    modules = max(pathlib.Path(lab.image(options), 'kernel/lib/modules').iterdir())
    # Copying the modules into an emulated machine would take minutes.
    shared = f'{lab.vmdir(i)}/share/modules'
    shutil.copytree(modules, shared, symlinks=True, copy_function=os.link)
    guest(i, f'ln -s /share/modules /usr/lib/modules/{modules.name}')
    shut_down_for_reboot(i)
    lab.power(i, 'off')
    pathlib.Path(lab.vmdir(i), 'vm.json').write_text(json.dumps(options), encoding='ascii')
    lab.power(i, 'on')
    wait_booted(i)
    assert guest(i, 'uname -r').strip() == modules.name
