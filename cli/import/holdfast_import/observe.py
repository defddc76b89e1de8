# SPDX-License-Identifier: GPL-3.0-or-later
"""`holdfast observe`: monitors the existing keepalived, Pacemaker or CLUSTERPRO cluster on this
machine without changing it."""
import datetime
import json
import os
import pwd
import re
import signal
import subprocess
import sys
import time

from . import address_watch, command, crmmon, local_machine, prediction
from .clusterpro import Clusterpro
from .keepalived import CHECK_USER, Keepalived
from .owners import OwnershipTracker, format_duration
from .pacemaker import Pacemaker
from .repair import run_config_check, validate_and_repair
from .target import ImportReport, ImportRejected, Commented, mask_control_chars

EXIT_NO_FINDINGS, EXIT_FINDINGS, EXIT_DENIED = 0, 1, 77
OCF_AGENT_DIR = '/usr/lib/ocf/resource.d'
CHECK_TIMEOUT_S = 60  # the longest time that a check may run


def unwrap_value(value):
    return value.value if isinstance(value, Commented) else value


def monotonic_to_datetime(at):
    """Converts a time from time.monotonic() to local wall-clock time."""
    return datetime.datetime.fromtimestamp(at - time.monotonic() + time.time()).astimezone()


def keepalived_version():
    """Returns the installed version as a tuple such as (2, 3), or None."""
    try:
        done = subprocess.run(
            ['/usr/sbin/keepalived', '--version'],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=20,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired):
        return None
    found = re.search(r'Keepalived v(\d+)\.(\d+)', done.stderr + done.stdout)
    return found and tuple(map(int, found.groups()))


class HealthCheckAudit:
    """Finds health checks of the old cluster that cannot work on this node."""

    def __init__(self, source, config, run):
        self.run, self.found = run, []
        self.no_links = isinstance(source, Keepalived) and (keepalived_version() or (0, 0)) >= (
            2,
            3,
        )
        # The import rewrites CLUSTERPRO's script paths to a directory that the user has yet to
        # fill, so the scripts cannot be checked.
        if isinstance(source, Clusterpro):
            return
        for monitor in config.get('monitors', []):
            if monitor['type'] == 'script' and local_machine.local_host_name() in monitor.get(
                'nodes', [local_machine.local_host_name()]
            ):
                self.audit_script_check(
                    monitor['name'], monitor['command'], monitor.get('user', CHECK_USER)
                )
        for resource in (
            resource
            for group in config['groups']
            for resource in group['resources']
            if resource['type'] == 'ocf'
        ):
            path = os.path.join(OCF_AGENT_DIR, *unwrap_value(resource['agent']).split(':')[-2:])
            self.add_finding(resource['name'], path, self.find_program_problem(path))

    def add_finding(self, name, program, problem):
        self.found.append({'name': unwrap_value(name), 'program': program, 'problem': problem})

    def merge_problems(self, problems):
        """Merges in the problems that Pacemaker itself reports."""
        for name, problem in problems.items():
            known = next((one for one in self.found if one['name'] == name), None)
            if known:
                known['problem'] = known['problem'] or problem
            else:
                self.add_finding(name, None, problem)

    @staticmethod
    def find_program_problem(program):
        if not os.path.exists(program):
            return f'{program} does not exist'
        return (
            None
            if os.path.isfile(program) and os.access(program, os.X_OK)
            else f'{program} is not executable'
        )

    def audit_script_check(self, name, words, user):
        program = next(
            (
                word
                for word in (words[2].split() if words[:2] == ['/bin/sh', '-c'] else words)
                if word != '/usr/bin/env'
            ),
            '',
        )
        problem = self.find_program_problem(program) if program.startswith('/') else None
        if (
            self.no_links
            and words[0].startswith('/')
            and os.path.realpath(os.path.dirname(words[0])) != os.path.dirname(words[0])
        ):
            problem = problem or (
                f'this version of keepalived ignores the check, because the path {words[0]} '
                'contains a symbolic link'
            )
        self.add_finding(
            name, program, problem or (self.run_check_once(words, user) if self.run else None)
        )

    @staticmethod
    def run_check_once(words, user):
        """Runs a check in the same way as keepalived. Returns a description of the failure, or
        None.
        """
        try:
            account = pwd.getpwnam(user)
            credentials = {'user': account.pw_uid, 'group': account.pw_gid, 'extra_groups': []}
        except KeyError:
            # keepalived falls back to root only if its default account is missing.
            if user != CHECK_USER:
                return f'not run, because user {user} does not exist'
            credentials = {}
        try:
            status = subprocess.run(
                words,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL,
                cwd='/',
                timeout=CHECK_TIMEOUT_S,
                check=False,
                start_new_session=True,
                **credentials,
            ).returncode
        except subprocess.TimeoutExpired:
            return f'timed out after {CHECK_TIMEOUT_S} s'
        except OSError as error:
            return f'cannot execute the check: {error.strerror}'
        return f'failed with exit status {status}' if status else None


class Observer:
    def __init__(self, files, in_json, run_checks):
        self.in_json, notes = in_json, ImportReport()
        loaded = [
            (path, command.read_input_file(path)) for path in files
        ] or command.load_local_cluster_config()
        try:
            source = command.select_converter(loaded, notes, True)
            config = source.convert()
        except ImportRejected as error:
            raise command.Failed(
                command.EXIT_ERRORS,
                error.file or loaded[0][0],
                mask_control_chars(error.text),
                error.line,
            ) from None
        addresses = [
            resource
            for group in config['groups']
            for resource in group['resources']
            if resource['type'] == 'fip'
        ]
        if not addresses and not (isinstance(source, Pacemaker) and config['groups']):
            raise command.Failed(
                command.EXIT_ERRORS,
                loaded[0][0],
                'this cluster has no floating IP to observe',
            )
        self.names = {
            address: unwrap_value(node['name'])
            for node in config.get('nodes', [])
            for address in unwrap_value(node.get('links', []))
        }
        self.owners = [
            OwnershipTracker(address, self.make_address_printer(address))
            for address in dict.fromkeys(
                unwrap_value(one['address']).partition('/')[0] for one in addresses
            )
        ]
        interfaces = {
            unwrap_value(one['address']).partition('/')[0]: unwrap_value(one.get('interface'))
            for one in addresses
        }
        self.checks = HealthCheckAudit(source, config, run_checks)
        self.groups = (
            crmmon.PacemakerTracker(source, self.make_event_printer)
            if isinstance(source, Pacemaker)
            else None
        )
        self.followed = self.groups.followed if self.groups else []
        self.tool = command.find_tool()
        self.config = validate_and_repair(self.tool, source, config)[0].text()
        budget = (
            (run_config_check(self.tool, self.config) or {}).get('budget', {})
            if len(config['nodes']) > 1
            else {}
        )
        self.expected = [
            {
                'group': group['name'],
                'typical': group['outage']['typical_us'] / 1e6,
                'worst': group['outage']['worst_us'] / 1e6,
            }
            for group in budget.get('groups', [])
        ]
        self.lost, self.to_check = notes.count(True), notes.count(False)
        self.kind, self.stopped = type(source).__name__.lower(), False
        try:
            self.listener = address_watch.Listener(self.owners, interfaces)
        except PermissionError:
            raise command.Failed(
                EXIT_DENIED, 'this node', 'observing addresses requires root'
            ) from None

    # ---- live output ----

    def make_event_printer(self, what):
        def say(at, text):
            if not self.in_json:
                print(
                    f'{monotonic_to_datetime(at):%Y-%m-%d %H:%M:%S.%f}'[:-3],
                    f'{what}: {text}',
                    flush=True,
                )

        return say

    def make_address_printer(self, address):
        say = self.make_event_printer(address)
        return lambda at, text, *machines: say(at, text.format(*map(self.machine_name, machines)))

    def machine_name(self, machine):
        """Returns the machine's node name if it is known, otherwise its address."""
        if machine is None or machine == address_watch.HERE:
            return machine and local_machine.local_host_name()
        if isinstance(machine, str):  # a node name from Pacemaker
            return machine
        mac = ':'.join(f'{byte:02x}' for byte in machine)
        address = self.listener.stations.get(machine)
        if not address:  # fall back to the kernel's ARP table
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
            duration = f' for {format_duration(seconds)}' if seconds else ''
            print(
                f'observing {self.kind} on {local_machine.local_host_name()}{duration}. '
                'Press Ctrl-C to stop',
                flush=True,
            )
            for address in self.listener.unseen:
                print(
                    f'{address}: not observed, because this node has no other address on that '
                    'interface'
                )
        self.listener.probe_node_addresses(self.names)
        if self.groups:
            self.groups.poll.start()
        while not self.stopped and (seconds is None or time.monotonic() - self.began < seconds):
            self.listener.process_events()
            if self.groups:
                self.groups.process_events()
        self.ended = time.monotonic()
        for one in self.owners:
            one.finish(self.ended)
        self.listener.close()
        self.predictions = []
        if self.groups:
            self.groups.finish(self.ended)
            self.checks.merge_problems(self.groups.problems())
            self.predictions = prediction.predict_holdfast_outcomes(
                self.tool, self.config, self.followed, self.groups.names
            )
        self.checks = self.checks.found

    # ---- final report ----

    def as_json(self):
        def when(at):
            return monotonic_to_datetime(at).isoformat(timespec='milliseconds')

        def nobody(change, **more):
            at, seconds, before, after = change
            return {
                'since': when(at),
                'seconds': round(seconds, 3),
                'before': self.machine_name(before),
                'after': self.machine_name(after),
                **more,
            }

        def two(found):
            at, seconds, *machines = found
            return {
                'since': when(at),
                'seconds': round(seconds, 3),
                'nodes': [self.machine_name(machine) for machine in machines],
            }

        return json.dumps(
            {
                'schema': 1,
                'cluster': self.kind,
                'node': local_machine.local_host_name(),
                'since': when(self.began),
                'seconds': round(self.ended - self.began, 3),
                'addresses': [
                    {
                        'address': one.address,
                        'followed': one.address not in self.listener.unseen,
                        'nobody': [nobody(change) for change in one.changes],
                        'two': [two(found) for found in one.both],
                    }
                    for one in self.owners
                ],
                'groups': [
                    {
                        'group': one.name,
                        'two': [two(found) for found in one.owners.both],
                        'nobody': [
                            nobody(change, reason=reason and reason.text, holdfast=text)
                            for change, reason, text in zip(one.owners.changes, one.reasons, texts)
                        ],
                    }
                    for one, texts in zip(self.followed, self.predictions)
                ],
                'checks': self.checks,
                'holdfast': self.expected,
                'config': self.config,
                'not_imported': self.lost,
                'to_check': self.to_check,
            },
            indent=2,
            ensure_ascii=False,
        )

    def print_report(self):
        print(
            f'\nThe configuration that Holdfast would use (settings not imported: {self.lost}, '
            f'settings to check: {self.to_check}. '
            'To list them: holdfast import):\n'
        )
        print(self.config)
        print(
            f'Observed from {local_machine.local_host_name()} for '
            f'{format_duration(self.ended - self.began)}:'
        )
        for one in self.owners + [group.owners for group in self.followed]:
            moved = [
                seconds
                for _, seconds, before, after in one.changes
                if before and after and before != after
            ]
            away = [
                seconds
                for _, seconds, before, after in one.changes
                if not before or not after or before == after
            ]
            found = [
                format_count_and_longest(moved, 'failover{s}, without an owner for {longest}'),
                format_count_and_longest(away, '{times} without an owner, for {longest}'),
                format_count_and_longest(
                    [seconds for _, seconds, *_ in one.both],
                    '{times} with two owners, for {longest}',
                ),
            ]
            uneventful = (
                'not observed'
                if one.address in self.listener.unseen
                else 'always one owner'
                if one.owner
                else 'did not run'
            )
            print(f'  {one.address}: {"; ".join(filter(None, found)) or uneventful}')
        for one in self.checks:
            if one['problem']:
                print(f'  check {one["name"]} does not work: {one["problem"]}')
        if self.expected:
            print('With Holdfast, if a node fails:')
        for group in self.expected:
            print(
                f'  {group["group"]}: typical outage {format_duration(group["typical"])}, at '
                f'most {format_duration(group["worst"])}'
            )
        predictions = [
            (change[0], one.name, text)
            for one, texts in zip(self.followed, self.predictions)
            for change, text in zip(one.owners.changes, texts)
            if text
        ]
        if predictions:
            print('What Holdfast would have done:')
        for at, name, text in sorted(predictions):
            print(f'  {monotonic_to_datetime(at):%Y-%m-%d %H:%M:%S} group {name}: {text}')

    def exit_status(self):
        return (
            EXIT_FINDINGS
            if any(
                one.changes or one.both
                for one in self.owners + [group.owners for group in self.followed]
            )
            or any(one['problem'] for one in self.checks)
            else EXIT_NO_FINDINGS
        )


def format_count_and_longest(found, text):
    """Formats the number of durations in `found` and the longest of them."""
    many = len(found) > 1
    return found and f'{len(found)} ' + text.format(
        s='s' if many else '',
        times='times' if many else 'time',
        longest=('up to ' if many else '') + format_duration(max(found)),
    )


def main(argv):
    """holdfast(8) passes these arguments: [--for SECONDS] [--run-checks] [--json] [--] [FILE...]"""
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
            return command.EXIT_USAGE
    sys.stdout.reconfigure(encoding='utf-8', errors='replace')
    sys.stderr.reconfigure(encoding='utf-8', errors='replace')
    try:
        observer = Observer(argv, in_json, run_checks)
    except command.Failed as error:
        return command.report_fatal_error(error, in_json)
    observer.follow(seconds)
    if in_json:
        print(observer.as_json())
    else:
        observer.print_report()
    return observer.exit_status()
