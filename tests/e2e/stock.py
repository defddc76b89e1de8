# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepares and caches what StockMachines need: a Debian root, an APT repository of the packages
that tests have asked for, and Holdfast's packages. RELEASE selects Debian 12 or 13.

Run as a program, this module prepares the root and Holdfast's packages.
"""
import contextlib
import fcntl
import functools
import hashlib
import os
import shutil
import time
from pathlib import Path

from lib import BUILD, TOP, sh

HOST_RELEASE = sh('sh', '-c', '. /etc/os-release; echo ${VERSION_ID:-13}').stdout.strip()
RELEASE = os.environ.get('RELEASE') or HOST_RELEASE
CACHE = Path('/var/cache/holdfast-test/stock', RELEASE)
ROOT, REPOSITORY = CACHE / 'root', CACHE / 'repository'
MAX_AGE_S = 30 * 24 * 3600
# The root has Debian's base system and these packages, most of which the installer adds by default.
UTILITIES = 'dbus,libpam-systemd,ca-certificates,python3,perl,curl'
APT_CONFIG = f'''Dir "{ROOT}";
Dir::State::status "{ROOT}/var/lib/dpkg/status";
Dir::State::lists "{CACHE}/lists";
Dir::Cache "{CACHE}";
Dir::Cache::archives "{REPOSITORY}";
Debug::NoLocking "true";
'''


@contextlib.contextmanager
def locked(directory):
    directory.parent.mkdir(parents=True, exist_ok=True)
    with open(f'{directory}.lock', 'w', encoding='ascii') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@functools.cache
def prepare_root():
    """Creates the root if it is missing, or if it is old and no other process uses it."""
    with locked(CACHE):
        users = os.open(f'{CACHE}.users', os.O_CREAT | os.O_RDWR)  # open until this process ends
        if not ROOT.exists() or time.time() - (CACHE / 'apt.conf').stat().st_mtime > MAX_AGE_S:
            with contextlib.suppress(BlockingIOError):
                fcntl.flock(users, fcntl.LOCK_EX | fcntl.LOCK_NB)
                create_root()
        fcntl.flock(users, fcntl.LOCK_SH)


def create_root():
    print(f'Creating a root of Debian {RELEASE} in {CACHE}', flush=True)
    sh(f'{TOP}/packaging/install-deps', 'stock')
    sh('rm', '-rf', '--one-file-system', str(CACHE))
    for directory in REPOSITORY / 'partial', CACHE / 'lists/partial', CACHE / 'requests':
        directory.mkdir(parents=True)
    (CACHE / 'apt.conf').write_text(APT_CONFIG)
    script = (
        f'. packaging/releases; release_bootstrap {RELEASE} {ROOT}.new '
        f'--variant=important --include={UTILITIES}'
    )
    sh('unshare', '--mount', 'bash', '-ec', script, cwd=TOP)
    os.rename(f'{ROOT}.new', ROOT)


def download(*arguments):
    """Adds everything that `apt-get ARGUMENTS` would install in the root to the repository."""
    done = CACHE / 'requests' / hashlib.sha256(' '.join(arguments).encode()).hexdigest()
    if done.exists():
        return
    with locked(CACHE):
        if done.exists():
            return
        apt = ['env', f'APT_CONFIG={CACHE}/apt.conf', 'apt-get']
        command = [*apt, '--yes', '--download-only', *arguments]
        if sh(*command, check=False).returncode:  # the package lists are missing or out of date
            sh(*apt, 'update')
            sh(*command)
        # An interrupted run can damage the database, so only a complete one is used again.
        database, in_use = CACHE / 'index.db', CACHE / 'index-in-use.db'
        in_use.unlink(missing_ok=True)
        if database.exists():
            database.rename(in_use)
        index = sh('apt-ftparchive', '--db', str(in_use), 'packages', '.', cwd=REPOSITORY).stdout
        in_use.rename(database)
        (CACHE / 'Packages').write_text(index, encoding='utf-8')
        os.replace(CACHE / 'Packages', REPOSITORY / 'Packages')
        done.touch()


def hash_sources():
    digest = hashlib.sha256()
    for top in sorted(Path(TOP).glob('[!.]*')):
        if top.name not in ('build', 'tests'):
            for path in [top, *sorted(top.rglob('*'))]:
                if path.is_file() and path.suffix != '.pyc':
                    digest.update(f'{path} {path.stat().st_mode}'.encode() + path.read_bytes())
    return digest.hexdigest()


@functools.cache
def build_packages():
    """Builds Holdfast's packages if the tree has changed, and returns their paths. DEBS names a
    directory of other packages to test, such as those of a release."""
    directory = Path(os.environ.get('DEBS') or f'{BUILD}/stock/{RELEASE}').absolute()
    if not os.environ.get('DEBS'):
        with locked(directory):
            stamp = directory / hash_sources()
            if not stamp.exists():
                print(f'Building the packages for Debian {RELEASE}', flush=True)
                shutil.rmtree(directory, ignore_errors=True)
                directory.mkdir()
                script = (
                    'packaging/install-deps stock-build; PATH=/usr/lib/ccache:$PATH; '
                    'export DPKG_DEB_COMPRESSOR_TYPE=none; '  # every node has to unpack them
                    'make build-shipped; packaging/make-deb; cp build/*.deb /mnt'
                )
                in_debian = [f'{TOP}/packaging/in-debian', '--keep', 'stock-build', RELEASE]
                sh('env', f'OUT={directory}', *in_debian, 'sh', '-ec', script)
                stamp.touch()
    packages = sorted(directory.glob('holdfast*.deb'))
    assert packages, f'{directory} has no packages'
    fields = '--showformat=${Depends}, ${Recommends}, '
    needs = ''.join(sh('dpkg-deb', '--show', fields, str(deb)).stdout for deb in packages)
    download('satisfy', *(n for n in needs.split(', ') if n and not n.startswith('holdfast')))
    return packages


@functools.cache
def build_rpms():
    """Builds the RPMs from their source package as RHEL 9 would, and again without debuginfo as a
    later version. Returns their directory. RPMS names a directory with other packages to test."""
    directory = Path(os.environ.get('RPMS') or f'{BUILD}/stock/{RELEASE}-rpm').absolute()
    with locked(directory):
        stamp = directory / hash_sources()
        if not os.environ.get('RPMS') and not stamp.exists():
            print(f'Building the RPMs on Debian {RELEASE}', flush=True)
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir()
            in_debian = [f'{TOP}/packaging/in-debian', '--keep', 'stock-rpm', RELEASE]
            sh('env', f'OUT={directory}', *in_debian, 'tests/portability/build-rpms', '/mnt')
            stamp.touch()
    return directory


if __name__ == '__main__':
    prepare_root()
    build_packages()
