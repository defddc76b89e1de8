# SPDX-License-Identifier: GPL-3.0-or-later
"""An upgrade with apt removes no package, whether the command names all packages or only the first.

The test packages are empty, and depend on each other as packaging/debian/control states.
"""
import re
import shutil
import subprocess

import pytest

from harness import TOP

pytestmark = pytest.mark.skipif(
    not (shutil.which('apt-get') and shutil.which('dpkg-deb')), reason='needs apt and dpkg'
)


def control_stanzas(version):
    """Returns the control stanza of each binary package, by name."""
    with open(f'{TOP}/packaging/debian/control', encoding='utf-8') as file:
        text = file.read().replace('\n ', ' ').replace('${binary:Version}', version)
    stanzas = {}
    for name, fields in re.findall(r'^Package: (\S+)\n((?:.+\n)*)', text, re.M):
        depends = ','.join(re.findall(r'^Depends:(.*)', fields, re.M)).split(',')
        own = ','.join(one for one in depends if one.strip().startswith('holdfast'))
        stanzas[name] = (
            f'Package: {name}\nVersion: {version}\nArchitecture: all\n'
            'Maintainer: nobody <nobody@localhost>\nDescription: a test\n'
            + (f'Depends:{own}\n' if own else '')
        )
    return stanzas


@pytest.fixture
def system(tmp_path):
    """A directory with a dpkg status file in which version 1 is installed, and with the package
    files of version 2.
    """
    for directory in ('lists/partial', 'archives/partial'):
        (tmp_path / directory).mkdir(parents=True)
    (tmp_path / 'status').write_text(
        ''.join(
            f'{stanza}Status: install ok installed\n\n' for stanza in control_stanzas('1').values()
        )
    )
    for name, stanza in control_stanzas('2').items():
        (tmp_path / name / 'DEBIAN').mkdir(parents=True)
        (tmp_path / name / 'DEBIAN/control').write_text(stanza)
        subprocess.run(
            ['dpkg-deb', '-Znone', '-b', name, f'{name}_2.deb'], cwd=tmp_path, check=True
        )
    return tmp_path


def simulate_install(system, *arguments):
    """Returns the names of the packages that apt would install, and of those it would remove."""
    options = [
        f'Dir::State={system}',
        f'Dir::State::status={system}/status',
        f'Dir::Cache={system}',
        'Dir::Etc::sourcelist=/dev/null',
        'Dir::Etc::sourceparts=/dev/null',
        'Debug::NoLocking=1',
    ]
    output = subprocess.run(
        ['apt-get', '-s', *(f'-o{x}' for x in options), 'install', *arguments],
        stdout=subprocess.PIPE,
        text=True,
        check=True,
    ).stdout
    return [sorted(re.findall(rf'^{action} (\S+)', output, re.M)) for action in ('Inst', 'Remv')]


def test_upgrade_of_all_packages(system):
    installed, removed = simulate_install(system, '--only-upgrade', *system.glob('*_2.deb'))
    assert installed == sorted(control_stanzas('2'))
    assert not removed


def test_upgrade_of_the_main_package(system):
    installed, removed = simulate_install(system, system / 'holdfast_2.deb')
    assert 'holdfast' in installed
    assert not removed
