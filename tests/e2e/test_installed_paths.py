# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that the paths named in the manual, the programs and the examples are installed, and that
nothing but documentation depends on /usr/share/doc."""
import gzip
import re

from lib import BUILD, TOP, sh

# The administrator installs the key of the APT repository.
PATH = re.compile(r'/usr/(?!local|share/keyrings)[\w./-]*[/_-]holdfast[\w./*-]*', re.ASCII)
DOCUMENT = re.compile(r'.*\.(md|svg|png)|COPYING.*|copyright|changelog.*')


def check_installed_paths(root):
    problems, count = set(), 0
    for file in root.rglob('*'):
        name = file.relative_to(root)
        if file.is_symlink() or file.is_dir() or file.name.lower().startswith('changelog'):
            continue
        if name.is_relative_to('usr/share/doc') and not DOCUMENT.fullmatch(file.name):
            problems.add(f'{name} is not documentation')
        data = gzip.decompress(file.read_bytes()) if file.suffix == '.gz' else file.read_bytes()
        for match in PATH.findall(data.decode('latin-1').replace('\\-', '-')):
            path, count = match.strip('./'), count + 1
            if not any(root.glob(path)):
                problems.add(f'{name} names /{path}, which is not installed')
            elif re.match('usr/share/doc/.*/', path) and not DOCUMENT.fullmatch(path):
                problems.add(f'{name} names /{path}, which some hosts exclude')
    assert count and not problems, '\n'.join(sorted(problems))


def test_named_paths_are_installed(tmp_path):
    sh('env', f'DESTDIR={tmp_path}', f'BUILD={BUILD}', f'{TOP}/packaging/install-files')
    check_installed_paths(tmp_path)
