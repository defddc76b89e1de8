# SPDX-License-Identifier: GPL-3.0-or-later
"""Mixes edits on either node with moves and power cuts, while the standby follows (G16f).

Each edit writes a text of its own, which says whether it is secret or broken. SEED and STEPS select
another run.
"""
import itertools
import os
import random
import stat
import time

import pytest

from lib import report
from standby import Followers
from test_service_add import HOSTS

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

SEED, STEPS = int(os.environ.get('SEED', 1)), int(os.environ.get('STEPS', 500))
MAIN = '/etc/shop/main'
DIRECTORIES = '/srv/site/a', '/srv/site/b'
FILES = ['/etc/shop/a', '/etc/shop/b', *(f'{d}/{name}' for d in DIRECTORIES for name in 'xyz')]
BACKUPS = '/var/lib/holdfast/service-backups'


def read(path):
    try:
        return path.read_text()
    except FileNotFoundError:
        return None


class Administrator:
    def __init__(self, c):
        self.c, self.random, self.owner = c, random.Random(SEED), 'n1'
        self.numbers = itertools.count()
        self.written = {}  # (node, path) -> the last text that was written there
        self.broken = {node: set() for node in HOSTS}  # the broken texts that were written there

    def standby(self):
        return HOSTS[self.owner == 'n1']

    def choose_node(self):
        return self.owner if self.random.random() < 0.85 else self.standby()

    def write(self, node, path, text):
        """Replaces the file as an editor does. A secret protects itself by its mode."""
        temporary = self.c.path(node, f'{path}~')
        temporary.touch(0o600)
        temporary.write_text(text)
        temporary.chmod(0o600 if 'secret' in text else 0o644)
        temporary.rename(self.c.path(node, path))
        self.written[node, path] = text

    def make_text(self, *kinds):
        return f'{self.random.choice(kinds)} {next(self.numbers)}\n'

    def edit(self):
        text = self.make_text('public', 'secret')
        self.write(self.choose_node(), self.random.choice(FILES), text)

    def remove(self):
        node, path = self.choose_node(), self.random.choice(FILES)
        self.c.path(node, path).unlink(missing_ok=True)
        self.written.pop((node, path), None)

    def configure(self):
        node, text = self.choose_node(), Followers.MAIN + self.make_text('port', 'port', 'error')
        if 'error' in text:
            self.broken[node].add(text)
        self.write(node, MAIN, text)

    def upgrade(self):
        path, text = self.random.choice(FILES[:2]), self.make_text('public')
        for node in self.random.sample(HOSTS, 2):
            self.write(node, path, text)

    def toggle_directory(self):
        """A directory with a readable file is closed, and later emptied and opened again."""
        directory = self.c.path(self.owner, '/srv/site/closed')
        if directory.exists() and not directory.stat().st_mode & stat.S_IXOTH:
            (directory / 'hidden').unlink(missing_ok=True)
            directory.chmod(0o755)
        else:
            directory.mkdir(0o700, exist_ok=True)
            directory.chmod(0o700)
            (directory / 'hidden').write_text('hidden\n')

    def move(self):
        command = f'holdfast group move app {self.standby()} || true'
        self.c.run(self.owner, command)
        self.find_owner('n3')

    def cut_power(self):
        node = self.random.choice(HOSTS)
        survivor = HOSTS[node == 'n1']
        self.c.die(node)
        self.c.wait_group(survivor, 'app', current=[survivor])
        self.c.boot(node)
        self.c.wait_for(node, '(holdfast status || true) | grep "3 of 3 votes"')
        self.find_owner(survivor)

    def find_owner(self, node):
        self.owner = self.c.wait_group(node, 'app')['current']

    def resolve(self):
        """Repairs the owner's configuration, and discards the standby's edits."""
        self.write(self.owner, MAIN, Followers.MAIN + self.make_text('port'))
        self.c.wait_for(self.owner, 'holdfast service sync app --replace-newer --yes')
        self.c.wait_in_step()

    def check(self):
        for (node, path), text in list(self.written.items()):
            if read(self.c.path(node, path)) != text:
                kept = self.c.path(node, BACKUPS).glob(f'*{path}')
                assert text in map(read, kept), f'{node} has lost {text!r} in {path}'
                del self.written[node, path]
        for node in HOSTS:
            text = read(self.c.path(node, MAIN))
            assert 'error' not in text or text in self.broken[node], f'{node} has got {text!r}'
            self.check_access(node)

    def check_access(self, node):
        for path in FILES:
            try:
                with open(self.c.path(node, path), encoding='ascii') as file:
                    mode = stat.S_IMODE(os.fstat(file.fileno()).st_mode)
                    assert mode == 0o600 or 'secret' not in file.read(), f'{node}: {path}'
            except FileNotFoundError:
                continue
        directory = self.c.path(node, '/srv/site/closed')

        def is_open():
            return directory.exists() and directory.stat().st_mode & stat.S_IXOTH

        assert not (is_open() and (directory / 'hidden').exists() and is_open()), node


@pytest.mark.timeout(0)
def test_random_administration(use_cluster):
    c = use_cluster(Followers(3)).start_cluster()
    c.run('n1', f'mkdir -p {" ".join(DIRECTORIES)}')
    c.add_service()
    c.wait_in_step()
    a = Administrator(c)
    weights = {
        a.edit: 100,
        a.remove: 25,
        a.configure: 25,
        a.upgrade: 15,
        a.toggle_directory: 20,
        a.resolve: 6,
        a.move: 4,
        a.cut_power: 2,
    }
    for number in range(STEPS):
        (step,) = a.random.choices(list(weights), list(weights.values()))
        print(number, step.__name__, a.owner)
        step()
        # The next step sometimes meets a copy in flight, and sometimes its result.
        time.sleep(a.random.choice((0, 0, 0.05, 0.3, 0.8)))
        a.check()
    a.resolve()
    a.check()
    copies = [len(list(c.path(node, BACKUPS).glob('*-automatic-*'))) for node in HOSTS]
    report(f'seed {SEED}: {sum(copies)} automatic copies have replaced files')
    assert sum(copies) > STEPS / 50
