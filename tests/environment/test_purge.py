# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the Debian package's postrm script in a temporary root directory."""
import os
import pathlib
import subprocess

POSTRM = pathlib.Path(__file__).parents[2] / 'packaging/debian/holdfast.postrm'


def test_only_purge_removes_secrets(tmp_path):
    etc = tmp_path / 'etc/holdfast'
    etc.mkdir(parents=True)
    names = {'key', 'key.previous', 'bmc1.secret', 'bmc2.secret.previous', 'holdfast.conf'}
    names |= {f'{name}.before-restore-1' for name in names}
    for name in names | {'notify'}:
        (etc / name).touch()
    env = os.environ | {'DPKG_ROOT': str(tmp_path)}
    for action, kept in (('remove', names), ('purge', set())):
        subprocess.run(['sh', POSTRM, action], env=env, check=True)
        assert set(os.listdir(etc)) == kept | {'notify'}


def test_purge_keeps_data_below_the_state_directory(tmp_path):
    state = tmp_path / 'var/lib/holdfast'
    (state / 'data').mkdir(parents=True)
    for name in ('state', 'data/table'):
        (state / name).touch()
    subprocess.run(['sh', POSTRM, 'purge'], env=os.environ | {'DPKG_ROOT': tmp_path}, check=True)
    assert sorted(path.name for path in state.rglob('*')) == ['data', 'table']


def test_purge_removes_only_our_nfs_exports(tmp_path):
    exports = tmp_path / 'etc/exports.d'
    exports.mkdir(parents=True)
    for name in ('holdfast.exports', 'home.exports'):
        (exports / name).touch()
    subprocess.run(['sh', POSTRM, 'purge'], env=os.environ | {'DPKG_ROOT': tmp_path}, check=True)
    assert os.listdir(exports) == ['home.exports']
