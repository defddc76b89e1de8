# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests what .ci/release runs and records, and that a release needs its results."""
import os
import re
import shutil
import signal
import subprocess

import pytest

from harness import TOP
from test_release import run

pytestmark = pytest.mark.compute

# Each check runs the file outside/NAME if that exists.
CHECKS = '''
check first 1 "fake first $seed"
check second 50 'fake second'
check third 1 'fake third'
'''
FAKE = '''cd ../outside; echo "$*" >>calls; [ ! -e "$1" ] || . "./$1"'''


class Tree:
    """A repository with the release scripts, a product of one file, and three checks."""

    def __init__(self, top):
        self.path, self.outside = top / 'tree', top / 'outside'
        for directory in '.ci', 'packaging':
            shutil.copytree(f'{TOP}/{directory}', self.path / directory)
        self.write('.ci/release-checks', CHECKS)
        self.write('.ci/release-results', '')
        self.write('.gitignore', '/build/\n')
        self.write('agent/main.c', 'int a;\n')
        self.write('packaging/install-deps', '[ "$1" != packages ] || exit 42\n', 0o755)
        self.write('tests/build', '', 0o755)
        self.write('../outside/fake', FAKE, 0o755)
        self.variables = {'PATH': f'{self.outside}:{os.environ["PATH"]}', 'MINUTES': ''}
        self.run('git', 'init')
        self.commit()

    def write(self, name, text, mode=0o644):
        path = self.path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(mode)

    def replace(self, name, pattern, text):
        self.write(name, re.sub(pattern, text, (self.path / name).read_text()))

    def run(self, *command, **variables):
        return run(*command, cwd=self.path, check=False, env=self.variables | variables)

    def commit(self):
        self.run('git', 'add', '.')
        identity = '-c', 'user.name=test', '-c', 'user.email=test@example.org'
        assert self.run('git', *identity, 'commit', '-m', 'test').returncode == 0

    def check(self, *names, status=0, **variables):
        """Runs .ci/release, and returns the checks that it has started, with their arguments."""
        calls = self.outside / 'calls'
        calls.write_text('')
        done = self.run('.ci/release', *names, **variables)
        assert done.returncode == status, done.stdout + done.stderr
        return calls.read_text().splitlines()

    def is_releasable(self):
        """Status 42 shows that make-release has begun to build."""
        done = self.run('packaging/make-release', 'build/release', CANDIDATE='')
        assert done.returncode == 42 or 'have not all passed' in done.stderr
        return done.returncode == 42


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


def test_release_needs_every_check(tree):
    tree.write('../outside/first', 'exit 1')
    first, _, _ = tree.check(status=1)
    assert not tree.is_releasable()
    assert tree.run('packaging/make-release', 'build/release', CANDIDATE='1').returncode == 42
    assert tree.run('packaging/make-release', 'build/a', CANDIDATE='1', KEY='a').returncode == 64

    tree.write('../outside/first', '')
    assert tree.check() == [first]  # with the same seed
    assert tree.is_releasable() and tree.check() == []
    assert re.search('first .* earlier failures: 1', tree.run('.ci/release', '--status').stdout)

    tree.write('../outside/third', 'exit 1')
    assert tree.check('third', status=1) == ['third']
    assert not tree.is_releasable()


@pytest.mark.slow
def test_results_count_only_for_their_product_code(tree):
    tree.check()
    tree.write('tests/test_new.py', '')
    tree.write('agent/README.md', '')
    tree.replace('packaging/project.mk', '(?<=RELEASE_DATE := ).*', '2031-01-01')
    tree.commit()
    assert tree.is_releasable()

    tarball = tree.run('packaging/make-dist', tree.outside).stdout.strip()
    run('tar', '-xf', tarball, '-C', tree.outside)
    run(f'{tarball.removesuffix(".tar.gz")}/.ci/release', '--status')

    for change in (
        'echo "int b;" >>agent/main.c',
        'chmod +x agent/main.c',
        'git mv agent/main.c agent/other.c',
        'mkdir new; touch new/a.c; git add new',
        'sed -i "s/^VERSION := /&9/" packaging/project.mk',
    ):
        tree.run('sh', '-c', change)
        assert not tree.is_releasable(), change
        tree.run('git', 'reset', '--hard')

    tree.replace('.ci/release-checks', 'fake third', 'fake third more')
    tree.commit()
    assert tree.check() == ['third more']
    tree.write('agent/main.c', 'int b;\n')
    tree.commit()
    assert len(tree.check()) == 3


@pytest.mark.slow
def test_only_a_commit_gets_a_result(tree):
    tree.write('agent/untracked.c', '')
    assert tree.check(status=64) == []
    tree.commit()
    tree.write('../outside/first', 'echo figures >../tree/README.md')
    tree.write('../outside/second', 'echo "int b;" >>../tree/agent/main.c')
    assert len(tree.check(status=64)) == 2
    tree.run('git', 'checkout', 'agent')
    tree.write('../outside/second', '')
    assert tree.check() == ['second', 'third']


@pytest.mark.slow
def test_run_continues_after_a_time_limit_and_an_interruption(tree):
    assert [call.split()[0] for call in tree.check(MINUTES='10', status=1)] == ['first', 'third']
    tree.write('../outside/second', 'echo running; exec sleep 9999')
    options = dict(cwd=tree.path, env=os.environ | tree.variables, stdout=subprocess.PIPE)
    with subprocess.Popen('.ci/release', **options) as process:
        assert b'running\n' in iter(process.stdout.readline, b'')
        process.send_signal(signal.SIGTERM)
    assert process.returncode == 130 and not tree.is_releasable()
    tree.write('../outside/second', '')
    assert tree.check() == ['second']


@pytest.mark.slow
def test_skipped_tests_are_recorded(tree):
    tree.write('../outside/first', 'echo 0 passed, 0 failed, 3 skipped')
    tree.write('../outside/second', 'echo 10 passed, 0 failed, 2 skipped')
    tree.check(status=1)
    status = tree.run('.ci/release', '--status').stdout
    assert re.search('first .* FAILED', status) and re.search('second .* tests: 2;', status)


def test_list_fits_into_six_hours():
    status = run(f'{TOP}/.ci/release', '--status', check=False).stdout
    assert 0 < sum(map(int, re.findall(r'^\S+ +(\d+) min ', status, re.M))) <= 6 * 60
