# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the compiler flags, the source tarball, the APT repository and the checks before
publication (docs/releasing.md). `make check-packages` covers the packages themselves."""
import os
import re
import shutil
import subprocess
import tarfile
from pathlib import Path

import pytest

from harness import TOP
from lib import require_dependency

FLAGS = {'CPPFLAGS': '-D_FORTIFY_SOURCE=3', 'CFLAGS': '-Os', 'LDFLAGS': '-Wl,-z,nodlopen'}
REAL = {'MAINTAINER': 'A Test <test@holdfast.internal>', 'URL': 'https://holdfast.internal/'}


def run(*command, check=True, env=None, **options):
    inherited = {k: v for k, v in os.environ.items() if not re.match('MAKE|MFLAGS|GIT_|KEY$', k)}
    done = subprocess.run(
        command, env=inherited | (env or {}), capture_output=True, text=True, check=False, **options
    )
    assert not (check and done.returncode), done.stdout + done.stderr
    return done


@pytest.mark.parametrize('on_command_line', [False, True])
def test_distribution_flags_are_added(tmp_path, on_command_line):
    settings = [f'{name}={value}' for name, value in FLAGS.items()] if on_command_line else []
    command = 'make', '-n', 'V=1', 'CC=gcc', 'SAN=', f'B={tmp_path}', *settings, 'shipped'
    output = run(*command, cwd=TOP, env=None if on_command_line else FLAGS).stdout
    lines = re.findall(r'\bgcc -.*', output)
    assert any(' -c ' in line for line in lines) and any(' -c ' not in line for line in lines)
    for line in lines:
        assert '-fms-extensions' in line and re.findall(r' (-O\w)', line)[-1] == '-Os', line
        assert '-D_FORTIFY_SOURCE=2' not in line, line
        assert FLAGS['CPPFLAGS' if ' -c ' in line else 'LDFLAGS'] in line, line


@pytest.mark.slow
def test_tarball_reproduces_itself(tmp_path):
    first = Path(run(f'{TOP}/packaging/make-dist', tmp_path / 'first').stdout.strip())
    run('tar', '-xmf', first, '--no-same-permissions', '-C', tmp_path, umask=0o077)
    (tree,) = tmp_path.glob('holdfast-*')
    run(tree / 'packaging/make-dist', tmp_path / 'second', env={'TZ': 'Pacific/Auckland'})
    assert first.read_bytes() == (tmp_path / 'second' / first.name).read_bytes()
    with tarfile.open(first) as archive:
        assert archive.getmember(f'{tree.name}/packaging/make-dist').mode == 0o755


class Release:
    """A tree with only the release scripts, and its release, which has one empty package."""

    def __init__(self, top):
        self.top, self.tree, self.files = top, top / 'tree', top / 'release'
        self.site, self.home = top / 'site', {'GNUPGHOME': str(top / 'gpg')}
        (top / 'gpg').mkdir(mode=0o700)
        shutil.copytree(f'{TOP}/packaging', self.tree / 'packaging')
        self.set(VERSION='1.2.3', RELEASE_DATE='2030-01-02', **REAL)
        (self.tree / 'CHANGELOG.md').write_text('## 1.2.3 (2030-01-02)\n')

    def set(self, **values):
        path = self.tree / 'packaging/project.mk'
        for name, value in values.items():
            path.write_text(re.sub(f'(?m)^({name} := ).*', rf'\g<1>{value}', path.read_text()))

    def build(self, key=REAL['MAINTAINER']):
        control = self.top / 'package/DEBIAN/control'
        control.parent.mkdir(parents=True)
        control.parent.chmod(0o755)
        control.write_text('Package: holdfast\nVersion: 1.2.3\nArchitecture: all\n')
        (self.files / 'trixie').mkdir(parents=True)
        run('dpkg-deb', '--build', self.top / 'package', self.files / 'trixie')
        run(self.tree / 'packaging/make-dist', self.files)
        run('gpg', '--batch', '--passphrase=', '--quick-gen-key', key, 'ed25519', env=self.home)
        run(self.tree / 'packaging/make-repository', self.files, env=self.home | {'KEY': key})

    def publish(self):
        return run(self.tree / 'packaging/publish', self.files, self.site, check=False)

    def check_refused(self, reason):
        done = self.publish()
        assert done.returncode == 1 and not self.site.exists()
        assert reason in done.stderr and done.stderr.count('publish: ') == 1, done.stderr

    def apt(self, *arguments):
        """Runs apt-get with the published repository as its only source."""
        state = self.top / 'apt'
        (state / 'lists/partial').mkdir(parents=True, exist_ok=True)
        source = f'deb [signed-by={self.site}/holdfast.gpg] copy:{self.site} trixie/\n'
        (state / 'sources.list').write_text(source)
        options = [f'-oDir::{name}={state}' for name in ('State', 'Cache', 'Etc')]
        options += ['-oDir::State::status=/dev/null', '-oAPT::Sandbox::User=root']
        return run('apt-get', *options, *arguments, cwd=state, check=False)


@pytest.fixture
def release(tmp_path):
    if not shutil.which('apt-get'):
        pytest.skip('the APT repository can only be built on Debian')
    require_dependency('repository')
    made = Release(tmp_path)
    yield made
    run('gpgconf', '--kill', 'gpg-agent', env=made.home)


@pytest.mark.slow
def test_apt_verifies_the_published_repository(release):
    release.build()
    done = release.publish()
    assert done.returncode == 0, done.stderr
    for arguments in (['update', '--error-on=any'], ['download', 'holdfast']):
        done = release.apt(*arguments)
        assert done.returncode == 0, done.stdout + done.stderr
    index = release.site / 'trixie/InRelease'
    index.write_text(index.read_text().replace('Origin: Holdfast', 'Origin: Attacker'))
    shutil.rmtree(release.top / 'apt')
    assert release.apt('update', '--error-on=any').returncode


@pytest.mark.slow
@pytest.mark.parametrize(
    'values, reason',
    [
        ({'MAINTAINER': 'The Holdfast team <holdfast@holdfast.invalid>'}, 'Set MAINTAINER'),
        ({'URL': 'https://holdfast.invalid/'}, 'Set URL'),
        ({'VERSION': '1.2.4'}, 'CHANGELOG.md lacks'),
    ],
)
def test_placeholders_are_not_published(release, values, reason):
    release.set(**values)
    release.build()
    release.check_refused(reason)


@pytest.mark.slow
def test_throw_away_key_is_not_published(release):
    release.build('Holdfast throw-away key <throw-away@holdfast.invalid>')
    release.check_refused('throw-away key')


@pytest.mark.slow
@pytest.mark.parametrize(
    'name, reason',
    [('release/trixie/Packages', 'signed checksums'), ('tree/CHANGELOG.md', 'from this tree')],
)
def test_changed_files_are_not_published(release, name, reason):
    release.build()
    with open(release.top / name, 'a', encoding='ascii') as file:
        file.write('\n')
    release.check_refused(reason)


@pytest.mark.slow
def test_published_package_is_not_replaced(release):
    release.build()
    for _ in range(2):  # an interrupted publication can be repeated
        done = release.publish()
        assert done.returncode == 0, done.stderr
    (package,) = release.site.glob('trixie/*.deb')
    package.write_text('an earlier build')
    done = release.publish()
    assert done.returncode == 1 and f'{package.name} is already published' in done.stderr
    assert package.read_text() == 'an earlier build'


def test_release_does_not_replace_other_files(tmp_path):
    (tmp_path / 'index.html').touch()
    done = run(f'{TOP}/packaging/make-release', tmp_path, check=False)
    assert done.returncode == 64 and os.listdir(tmp_path) == ['index.html']
