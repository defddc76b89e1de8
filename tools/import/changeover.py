# SPDX-License-Identifier: GPL-3.0-or-later
"""`holdfast changeover`: from the old cluster that runs here to Holdfast, and back (docs/changeover.md). It writes nothing down: what
runs where tells how far it is."""
import fcntl
import json
import os
import re
import subprocess
import sys
import threading
import time

import command
import here
import listen
from oldcluster import Keepalived, Pacemaker, Stopped, bare, by_hand
from owners import Owners, length
from repair import settle
from target import UNTIL, List, Refused, Said, plain

DONE, NOT_DONE, DENIED = 0, 1, 77
PATIENCE = 60  # seconds for what either cluster starts or stops
LOCK = '/run/holdfast-changeover.lock'  # one at a time, also what goes on after its command was killed


class Holdfast:
    """By its own command."""

    def __init__(self, socket):
        folder = os.path.dirname(os.path.abspath(sys.argv[0]))
        program = next((path for path in (f'{folder}/holdfast', f'{folder}/../../bin/holdfast') if os.path.exists(path)), 'holdfast')
        self.command = [program, '--socket', socket]

    def run(self, *words):
        return subprocess.run([*self.command, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def groups(self):
        said = self.run('status', '--json')
        try:
            return {group['name']: group for group in json.loads(said.stdout)['groups']}
        except (ValueError, KeyError):
            raise Stopped(said.stderr.strip().removeprefix('holdfast: ') or 'holdfastd does not answer') from None

    def order(self, *words):
        """Of groups, and waits for its end."""
        said = self.run('group', *words, '--wait', f'--timeout={PATIENCE}')
        if said.returncode:
            raise Stopped(f"'holdfast group {' '.join(words)}' failed: {(said.stderr.strip() or said.stdout.strip()).splitlines()[-1:]}")

    def script(self, node, name):
        """Its exit status on another node."""
        said = self.run('--host', node, 'script', 'run', name, '--json')
        try:
            return json.loads(said.stdout)['exit_code']
        except (ValueError, KeyError):
            raise Stopped(f'node {node} does not run the script {name}: {said.stderr.strip()}. To put it there, on that node: '
                          'install -D -t /etc/holdfast/scripts /usr/share/holdfast/import/scripts/*') from None


class Measure(threading.Thread):
    """Who has the addresses meanwhile."""

    def __init__(self, addresses):
        super().__init__(daemon=True)
        self.owners = [Owners(address, lambda *_: None) for address in addresses]
        self.listener, self.ended = listen.Listener(self.owners, {}), False

    def run(self):
        while not self.ended:
            self.listener.step()

    def end(self):
        self.ended = True
        self.join()
        now = time.monotonic()
        for one in self.owners:
            one.finish(now)
        return [{'address': one.address, 'measured': one.address not in self.listener.unseen,
                 'nobody': round(max([seconds for _, seconds, *_ in one.changes], default=0), 3),
                 'two': round(max([seconds for _, seconds, *_ in one.both], default=0), 3)} for one in self.owners]


class Changeover:
    def __init__(self, socket, names, lock):
        notes = List()  # what Pacemaker leaves alone for our sake is imported as it was before
        loaded = [(path, re.sub(rb'<nvpair [^>]*name="maintenance"[^>]*/>', b'', data)) for path, data in command.find_own()]
        try:
            source = command.find_source(loaded, notes, True)
            config = source.convert()
        except Refused as error:
            raise command.Failed(command.ERRORS, error.file or loaded[0][0], plain(error.text), error.line) from None
        settle(os.path.join(os.path.dirname(os.path.abspath(sys.argv[0])), 'holdfast-tool'), source, config)
        self.holdfast, kinds = Holdfast(socket), {'Keepalived': Keepalived, 'Pacemaker': Pacemaker}
        groups = {bare(group['name']): group for group in config['groups']}
        if type(source).__name__ not in kinds:
            raise Stopped(by_hand({name: group for name, group in groups.items() if not self.is_held(group)} or groups))
        unknown = [name for name in names if name not in groups]
        if unknown:
            raise Stopped(f'the old cluster has no group {unknown[0]}. It has: {", ".join(groups)}')
        known = self.holdfast.groups()
        missing = [name for name in names or groups if name not in known]
        if missing:
            raise Stopped(f'Holdfast has no group {missing[0]}. First import this cluster: holdfast import --stopped')
        # what lacks something starts only if it is named
        self.groups = {name: group for name, group in groups.items() if (name in names if names else not self.is_held(group))}
        if not self.groups:
            raise Stopped('something is missing in every group, so name those that are meant')
        self.old = kinds[type(source).__name__](self.holdfast, source, self.groups, len(self.groups) < len(groups), lock)
        self.addresses = list(dict.fromkeys(bare(resource['address']).partition('/')[0] for group in self.groups.values()
                                            for resource in group['resources'] if resource['type'] == 'fip'))

    @staticmethod
    def is_held(group):
        held = group.get('autostart')
        return isinstance(held, Said) and held.comment != UNTIL

    def state(self):
        """{group: (who has it, node)}"""
        known, state = self.holdfast.groups(), {}
        for name in self.groups:
            ours = known[name]['current']
            theirs = self.old.node_of(name, ours)
            state[name] = (('both' if theirs else 'holdfast') if ours else 'old' if theirs else 'nobody'), ours or theirs
        return state

    def tell(self, state):
        words = {'both': f'Holdfast and {self.old.title} have it', 'holdfast': 'Holdfast has it', 'old': f'{self.old.title} has it',
                 'nobody': 'it does not run'}
        for name, (who, node) in state.items():
            print(f'group {name}: {words[who]}{f" on {node}" if node else ""}', flush=True)

    def run(self, back, dry_run, yes, in_json):
        state, found, wanted = self.state(), [], 'old' if back else 'holdfast'
        if not in_json:
            self.tell(state)
        if all(who == wanted for who, _ in state.values()) and self.old.is_settled(back):
            return self.report(state, found, wanted, in_json, back)
        steps = self.old.plan(back, state)
        if not in_json:
            print('\n'.join(['What will be done:', *(f'  {step}' for step in steps)]), flush=True)
        if dry_run:
            return self.report(state, found, wanted, in_json, back, steps)
        self.confirm(yes)
        measure = Measure(self.addresses)
        measure.start()
        try:
            (self.old.give_back if back else self.old.take)(state)
            time.sleep(1)  # what follows shows by now
        finally:
            found = measure.end()
        return self.report(self.state(), found, wanted, in_json, back)

    @staticmethod
    def confirm(yes):
        if not yes and not sys.stdin.isatty():
            raise command.Failed(command.USAGE, 'holdfast', "this was not confirmed. To do it without a terminal: --yes")
        if not yes:
            print('Go on? [y/N] ', end='', file=sys.stderr, flush=True)
            if sys.stdin.readline()[:1] not in ('y', 'Y'):
                raise Stopped('nothing was changed')

    def report(self, state, found, wanted, in_json, back, steps=None):
        done = all(who == wanted for who, _ in state.values())
        if in_json:
            print(json.dumps({
                'schema': 1, 'cluster': self.old.title, 'done': done, 'steps': steps or [],
                'groups': [{'group': name, 'by': who, 'node': node} for name, (who, node) in state.items()],
                'addresses': found}, indent=2, ensure_ascii=False))
            return DONE if done or steps else NOT_DONE
        if steps:
            return DONE
        for one in found:
            print(f'{one["address"]}: ' + ('not measured, because this node has no other address there' if not one['measured'] else
                                           f'without an owner for {length(one["nobody"])}' if one['nobody'] else 'always had an owner')
                  + (f', with two for {length(one["two"])}' if one['two'] else ''))
        if found:
            self.tell(state)
        if done:
            print(self.old.farewell(back))
        return DONE if done else NOT_DONE


def main(argv):
    """--socket PATH [--back] [--dry-run] [--yes] [--json] [--] [GROUP...], as holdfast(8) calls it."""
    options, socket = set(), ''
    while argv and argv[0].startswith('--'):
        option = argv.pop(0)
        if option == '--socket' and argv:
            socket = argv.pop(0)
        elif option == '--':
            break
        else:
            options.add(option)
    if os.geteuid():
        return command.tell(command.Failed(DENIED, here.name(), 'only root can change over'), '--json' in options)
    try:
        lock = os.open(LOCK, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        fcntl.flock(lock, fcntl.LOCK_EX)
        return Changeover(socket, argv, lock).run('--back' in options, '--dry-run' in options, '--yes' in options, '--json' in options)
    except command.Failed as error:
        return command.tell(error, '--json' in options)
    except Stopped as error:
        if '--json' in options:
            print(json.dumps({'schema': 1, 'error': {'name': 'NotChangedOver', 'message': str(error)}}, indent=2))
        print(f'holdfast: {error}', file=sys.stderr)
        return NOT_DONE
