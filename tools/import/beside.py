# SPDX-License-Identifier: GPL-3.0-or-later
"""`holdfast beside`: follows the cluster that runs on this machine, and changes nothing."""
import datetime
import json
import os
import pwd
import re
import signal
import subprocess
import sys
import time

import command
import crmmon
import foresight
import here
import listen
from clusterpro import Clusterpro
from keepalived import Keepalived
from owners import Owners, length
from pacemaker import Pacemaker
from repair import check, settle
from target import List, Refused, Said, plain

CALM, FOUND, DENIED = 0, 1, 77
OCF = '/usr/lib/ocf/resource.d'
CHECK_TIME = 60  # seconds at most
CHECK_USER = 'keepalived_script'  # who runs the checks of keepalived, if there is such a user


def bare(value):
    return value.value if isinstance(value, Said) else value


def stamp(at):
    """Wall time of a monotonic one."""
    return datetime.datetime.fromtimestamp(at - time.monotonic() + time.time()).astimezone()


def keepalived_version():
    """As (2, 3); or None."""
    try:
        done = subprocess.run(['/usr/sbin/keepalived', '--version'], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=20,
                              check=False)
    except (OSError, subprocess.TimeoutExpired):
        return None
    found = re.search(r'Keepalived v(\d+)\.(\d+)', done.stderr + done.stdout)
    return found and tuple(map(int, found.groups()))


class Checks:
    """Of the old cluster: which can never have worked here."""

    def __init__(self, source, config, run):
        self.run, self.found = run, []
        self.no_links = isinstance(source, Keepalived) and (keepalived_version() or (0, 0)) >= (2, 3)
        if isinstance(source, Clusterpro):  # its scripts are looked for where they will be, not where they are
            return
        default = next((line.value('script_user') for root in getattr(source, 'roots', []) for line in root.all('global_defs')
                        if line.value('script_user')), CHECK_USER)
        for monitor in config.get('monitors', []):
            if monitor['type'] == 'script' and here.name() in monitor.get('nodes', [here.name()]):
                self.look(monitor['name'], monitor['command'], monitor.get('user', default))
        for resource in (resource for group in config['groups'] for resource in group['resources'] if resource['type'] == 'ocf'):
            path = os.path.join(OCF, *bare(resource['agent']).split(':')[-2:])
            self.add(resource['name'], path, self.obstacle(path))

    def add(self, name, program, problem):
        self.found.append({'name': bare(name), 'program': program, 'problem': problem})

    def more(self, problems):
        """What Pacemaker itself knows of them."""
        for name, problem in problems.items():
            known = next((one for one in self.found if one['name'] == name), None)
            if known:
                known['problem'] = known['problem'] or problem
            else:
                self.add(name, None, problem)

    @staticmethod
    def obstacle(program):
        if not os.path.exists(program):
            return f'{program} does not exist'
        return None if os.path.isfile(program) and os.access(program, os.X_OK) else f'{program} is not executable'

    def look(self, name, words, user):
        program = next((word for word in (words[2].split() if words[:2] == ['/bin/sh', '-c'] else words) if word != '/usr/bin/env'), '')
        problem = self.obstacle(program) if program.startswith('/') else None
        if self.no_links and words[0].startswith('/') and os.path.realpath(os.path.dirname(words[0])) != os.path.dirname(words[0]):
            problem = problem or f'this version of keepalived ignores it, because a folder of {words[0]} is a symbolic link'
        self.add(name, program, problem or (self.try_once(words, user) if self.run else None))

    @staticmethod
    def try_once(words, user):
        """As keepalived does it."""
        try:
            who = pwd.getpwnam(user)
            rights = {'user': who.pw_uid, 'group': who.pw_gid, 'extra_groups': []}
        except KeyError:
            rights = {}
        try:
            status = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, cwd='/',
                                    timeout=CHECK_TIME, check=False, start_new_session=True, **rights).returncode
        except subprocess.TimeoutExpired:
            return f'it did not end within {CHECK_TIME} s'
        except OSError as error:
            return f'it cannot be run: {error.strerror}'
        return f'it failed now, with exit status {status}' if status else None


class Beside:
    def __init__(self, files, in_json, run_checks):
        self.in_json, notes = in_json, List()
        loaded = [(path, command.load(path)) for path in files] or command.find_own()
        try:
            source = command.find_source(loaded, notes, True)
            config = source.convert()
        except Refused as error:
            raise command.Failed(command.ERRORS, error.file or loaded[0][0], plain(error.text), error.line) from None
        addresses = [resource for group in config['groups'] for resource in group['resources'] if resource['type'] == 'fip']
        if not addresses and not (isinstance(source, Pacemaker) and config['groups']):
            raise command.Failed(command.ERRORS, loaded[0][0], 'this cluster has no floating IP, so there is nothing to follow')
        self.names = {address: bare(node['name']) for node in config.get('nodes', []) for address in bare(node.get('links', []))}
        self.owners = [Owners(address, self.teller_of(address)) for address in
                       dict.fromkeys(bare(one['address']).partition('/')[0] for one in addresses)]
        interfaces = {bare(one['address']).partition('/')[0]: bare(one.get('interface')) for one in addresses}
        self.checks = Checks(source, config, run_checks)
        self.groups = crmmon.Groups(source, self.teller) if isinstance(source, Pacemaker) else None
        self.followed = self.groups.followed if self.groups else []
        self.tool = os.path.join(os.path.dirname(os.path.abspath(sys.argv[0])), 'holdfast-tool')
        self.config = settle(self.tool, source, config)[0].text()
        budget = (check(self.tool, self.config) or {}).get('budget', {}) if len(config['nodes']) > 1 else {}
        self.expected = [{'group': group['name'], 'typical': group['outage']['typical_us'] / 1e6, 'worst': group['outage']['worst_us'] / 1e6}
                         for group in budget.get('groups', [])]
        self.lost, self.to_check = notes.count(True), notes.count(False)
        self.kind, self.stopped = type(source).__name__.lower(), False
        try:
            self.listener = listen.Listener(self.owners, interfaces)
        except PermissionError:
            raise command.Failed(DENIED, 'this node', 'only root can see who has an address') from None

    # ---- as it happens ----

    def teller(self, what):
        def say(at, text):
            if not self.in_json:
                print(f'{stamp(at):%Y-%m-%d %H:%M:%S.%f}'[:-3], f'{what}: {text}', flush=True)
        return say

    def teller_of(self, address):
        say = self.teller(address)
        return lambda at, text, *machines: say(at, text.format(*map(self.name, machines)))

    def name(self, machine):
        """Of a node, if it is known; else its address."""
        if machine is None or machine == listen.HERE:
            return machine and here.name()
        if isinstance(machine, str):  # of Pacemaker
            return machine
        mac = ':'.join(f'{byte:02x}' for byte in machine)
        address = self.listener.stations.get(machine)
        if not address:  # who speaks to this node is in its own table
            with open('/proc/net/arp', encoding='ascii') as file:
                known = [line.split()[0] for line in file if line.split()[3] == mac]
            address = next((one for one in known if one not in self.listener.floating), mac)
        return self.names.get(address, address)

    def follow(self, seconds):
        def stop(*_):
            self.stopped = True
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, stop)
        self.began = self.listener.began
        if not self.in_json:
            print(f'following {self.kind} on {here.name()}{f" for {length(seconds)}" if seconds else ""}. To end: Ctrl-C', flush=True)
            for address in self.listener.unseen:
                print(f'{address}: not followed, because this node has no other address on that interface')
        self.listener.greet(self.names)
        if self.groups:
            self.groups.poll.start()
        while not self.stopped and (seconds is None or time.monotonic() - self.began < seconds):
            self.listener.step()
            if self.groups:
                self.groups.step()
        self.ended = time.monotonic()
        for one in self.owners:
            one.finish(self.ended)
        self.listener.close()
        self.foreseen = []
        if self.groups:
            self.groups.finish(self.ended)
            self.checks.more(self.groups.problems())
            self.foreseen = foresight.foresee(self.tool, self.config, self.followed, self.groups.names)
        self.checks = self.checks.found

    # ---- at the end ----

    def as_json(self):
        def when(at):
            return stamp(at).isoformat(timespec='milliseconds')

        def nobody(change, **more):
            at, seconds, before, after = change
            return {'since': when(at), 'seconds': round(seconds, 3), 'before': self.name(before), 'after': self.name(after), **more}

        def two(found):
            at, seconds, *machines = found
            return {'since': when(at), 'seconds': round(seconds, 3), 'nodes': [self.name(machine) for machine in machines]}
        return json.dumps({
            'schema': 1, 'cluster': self.kind, 'node': here.name(), 'since': when(self.began), 'seconds': round(self.ended - self.began, 3),
            'addresses': [{
                'address': one.address, 'followed': one.address not in self.listener.unseen,
                'nobody': [nobody(change) for change in one.changes], 'two': [two(found) for found in one.both]} for one in self.owners],
            'groups': [{
                'group': one.name, 'two': [two(found) for found in one.owners.both],
                'nobody': [nobody(change, reason=reason and reason.text, holdfast=text)
                           for change, reason, text in zip(one.owners.changes, one.reasons, texts)]
            } for one, texts in zip(self.followed, self.foreseen)],
            'checks': self.checks, 'holdfast': self.expected, 'config': self.config, 'not_imported': self.lost, 'to_check': self.to_check
        }, indent=2, ensure_ascii=False)

    def report(self):
        print(f'\nThe configuration that Holdfast would use (settings not imported: {self.lost}, settings to check: {self.to_check}. '
              'To list them: holdfast import):\n')
        print(self.config)
        print(f'Seen from {here.name()} in {length(self.ended - self.began)}:')
        for one in self.owners + [group.owners for group in self.followed]:
            moved = [seconds for _, seconds, before, after in one.changes if before and after and before != after]
            away = [seconds for _, seconds, before, after in one.changes if not before or not after or before == after]
            found = [told(moved, 'failover{s}, without an owner for {longest}'), told(away, '{times} without an owner, for {longest}'),
                     told([seconds for _, seconds, *_ in one.both], '{times} with two owners, for {longest}')]
            calm = 'not followed' if one.address in self.listener.unseen else 'always one owner' if one.owner else 'did not run'
            print(f'  {one.address}: {"; ".join(filter(None, found)) or calm}')
        for one in self.checks:
            if one['problem']:
                print(f'  check {one["name"]} does not work: {one["problem"]}')
        if self.expected:
            print('With Holdfast, if a node fails:')
        for group in self.expected:
            print(f'  {group["group"]}: without service for {length(group["typical"])}, at most {length(group["worst"])}')
        told_by = [(change[0], one.name, text) for one, texts in zip(self.followed, self.foreseen)
                   for change, text in zip(one.owners.changes, texts) if text]
        if told_by:
            print('What Holdfast would have done:')
        for at, name, text in sorted(told_by):
            print(f'  {stamp(at):%Y-%m-%d %H:%M:%S} group {name}: {text}')

    def status(self):
        return FOUND if any(one.changes or one.both for one in self.owners + [group.owners for group in self.followed]) or any(one['problem'] for one in self.checks) else CALM


def told(found, text):
    """How often, and how long at most."""
    many = len(found) > 1
    return found and f'{len(found)} ' + text.format(s='s' if many else '', times='times' if many else 'time',
                                                    longest=('up to ' if many else '') + length(max(found)))


def main(argv):
    """[--for SECONDS] [--run-checks] [--json] [--] [FILE...], as holdfast(8) calls it."""
    seconds, run_checks, in_json = None, False, False
    while argv and argv[0].startswith('--'):
        option = argv.pop(0)
        if option == '--for' and argv:
            seconds = float(argv.pop(0))
        elif option == '--run-checks':
            run_checks = True
        elif option == '--json':
            in_json = True
        elif option == '--':
            break
        else:
            return command.USAGE
    sys.stdout.reconfigure(encoding='utf-8', errors='replace')
    sys.stderr.reconfigure(encoding='utf-8', errors='replace')
    try:
        beside = Beside(argv, in_json, run_checks)
    except command.Failed as error:
        return command.tell(error, in_json)
    beside.follow(seconds)
    if in_json:
        print(beside.as_json())
    else:
        beside.report()
    return beside.status()
