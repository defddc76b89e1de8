# SPDX-License-Identifier: GPL-3.0-or-later
"""`holdfast cutover`: the cutover from the old cluster on this node to Holdfast, and back.

The steps run in a detached process, which completes or undoes them even if the command is killed.
The command keeps no state. It derives its progress from where the groups run. See
docs/design/cutover.md.
"""
import contextlib
import fcntl
import json
import os
import re
import subprocess
import sys
import threading
import time

from . import address_watch, command, local_machine
from .detach import run_detached
from .old_cluster import (
    Keepalived,
    Pacemaker,
    CutoverAborted,
    unwrap_value,
    format_manual_cutover_steps,
)
from .owners import OwnershipTracker, format_duration
from .reachability import find_answering
from .repair import validate_and_repair
from .target import UNTIL_CUTOVER, ImportReport, ImportRejected, Commented, mask_control_chars

EXIT_DONE, EXIT_NOT_DONE, EXIT_DENIED = 0, 1, 77
TIMEOUT_S = 60  # the time for either cluster to start or stop a group
ANSWER_S = 2  # the time for an address to answer while nothing changes
NOT_VERIFIED = (
    'No other host confirmed that this address is reachable, before or after the cutover. '
    'Test it from a client'
)
UNMET_PREREQUISITES = {
    'missing': 'an interface, a program or a kernel feature is missing',
    'link': 'the link of a floating IP is down',
    'monitor': 'a health check fails',
}
# Serializes cutovers. The process that outlives a killed command keeps holding the lock.
LOCK_FILE = '/run/holdfast-cutover.lock'


class HoldfastCli:
    """Controls Holdfast through the holdfast command."""

    def __init__(self, socket):
        directory = os.path.dirname(os.path.abspath(sys.argv[0]))
        program = next(
            (
                path
                for path in (f'{directory}/holdfast', f'{directory}/../../bin/holdfast')
                if os.path.exists(path)
            ),
            'holdfast',
        )
        self.command = [program, '--socket', socket]

    def run(self, *words):
        return subprocess.run(
            [*self.command, *words],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )

    def status(self):
        result = self.run('status', '--json')
        with contextlib.suppress(ValueError):
            if 'groups' in (status := json.loads(result.stdout)):
                return status
        raise CutoverAborted(
            result.stderr.strip().removeprefix('holdfast: ') or 'holdfastd is not responding'
        )

    def groups(self):
        return {group['name']: group for group in self.status()['groups']}

    def node_addresses(self):
        return [address for node in self.status()['nodes'] for address in node['addresses']]

    def require_ready(self, places):
        """Raises CutoverAborted if Holdfast already knows that it cannot start a group. `places`
        maps each group to its node, or to None if any node will do."""
        status = self.status()
        groups = {group['name']: group for group in status['groups']}
        nodes = {node['name']: node for node in status['nodes']}
        for name, node in places.items():
            reasons = [
                UNMET_PREREQUISITES[one['reason']]
                for one in groups[name]['unmet_prerequisites']
                if one['node'] == node and one['reason'] in UNMET_PREREQUISITES
            ]
            if not status['quorate']:
                reasons.append('this node has no quorum')
            elif not groups[name]['managed']:
                reasons.append('the group is in maintenance mode')
            elif node and node not in groups[name]['nodes']:
                reasons.append("the node is not in the group's node list")
            elif node and (nodes[node]['standby'] or nodes[node]['mode'] != 'online'):
                reasons.append('the node is stopped or in standby')
            if reasons:
                raise CutoverAborted(
                    f'Holdfast cannot start group {name}{f" on {node}" if node else ""}: '
                    f'{reasons[0]}. Nothing was changed (see: holdfast status {name})'
                )

    def run_group_command(self, *words):
        """Runs a `holdfast group` command and waits until it has finished."""
        result = self.run('group', *words, '--wait', f'--timeout={TIMEOUT_S}')
        if result.returncode:
            reason = (result.stderr.strip() or result.stdout.strip()).rpartition('\n')[2]
            raise CutoverAborted(f"'holdfast group {' '.join(words)}' failed: {reason}")

    def require_online(self, names, node=None):
        """Waits for pending starts, and raises CutoverAborted unless the groups are online."""
        deadline = time.monotonic() + TIMEOUT_S
        for name in names:
            while 'Pending' in (group := self.groups()[name])['status']:
                if time.monotonic() > deadline:
                    break
                time.sleep(0.1)
            if not group['served'] or node not in (None, group['current']):
                raise CutoverAborted(
                    f'group {name} is not online{f" on {node}" if node else ""} in Holdfast '
                    f'(see: holdfast status {name})'
                )

    def run_remote_script(self, node, name):
        """Runs a script on another node and returns its exit status."""
        result = self.run('--host', node, 'script', 'run', name, '--json')
        message = f'cannot run script {name} on node {node}: {result.stderr.strip()}'
        with contextlib.suppress(ValueError, KeyError):
            reply = json.loads(result.stdout)
            if 'exit_code' in reply:
                return reply['exit_code']
            if reply['error']['name'] == 'not-run':
                message += (
                    '. Install it on that node with: install -D -t /etc/holdfast/scripts '
                    '/usr/share/holdfast/import/scripts/*'
                )
        raise CutoverAborted(message)


class OutageMeter(threading.Thread):
    """Measures for how long each address has no owner, or two, during the cutover."""

    def __init__(self, addresses):
        super().__init__(daemon=True)
        self.owners = [OwnershipTracker(address, lambda *_: None) for address in addresses]
        self.listener, self.ended = address_watch.Listener(self.owners, {}), False

    def run(self):
        while not self.ended:
            self.listener.process_events()

    def stop_and_report(self):
        self.ended = True
        self.join()
        now = time.monotonic()
        for one in self.owners:
            one.finish(now)
        return [
            {
                'address': one.address,
                'measured': one.address not in self.listener.unseen,
                'nobody': round(max([seconds for _, seconds, *_ in one.changes], default=0), 3),
                'two': round(max([seconds for _, seconds, *_ in one.both], default=0), 3),
            }
            for one in self.owners
        ]


class Cutover:
    def __init__(self, socket, names, lock):
        # Ignore maintenance flags in the CIB. An earlier cutover may have set them, and the
        # importer would treat the flagged resources as disabled.
        notes = ImportReport()
        loaded = [
            (path, re.sub(rb'<nvpair [^>]*name="maintenance"[^>]*/>', b'', data))
            for path, data in command.load_local_cluster_config()
        ]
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
        validate_and_repair(command.find_tool(), source, config)
        self.holdfast, kinds = HoldfastCli(socket), {
            'Keepalived': Keepalived,
            'Pacemaker': Pacemaker,
        }
        groups = {unwrap_value(group['name']): group for group in config['groups']}
        if type(source).__name__ not in kinds:
            raise CutoverAborted(
                format_manual_cutover_steps(
                    {
                        name: group
                        for name, group in groups.items()
                        if not self.is_autostart_blocked(group)
                    }
                    or groups
                )
            )
        unknown = [name for name in names if name not in groups]
        if unknown:
            raise CutoverAborted(
                f'the old cluster has no group {unknown[0]}. Its groups are: {", ".join(groups)}'
            )
        known = self.holdfast.groups()
        missing = [name for name in names or groups if name not in known]
        if missing:
            raise CutoverAborted(
                f'Holdfast has no group {missing[0]}. First import this cluster: holdfast import '
                '--stopped'
            )
        # A group that was imported incompletely is only started if the user names it.
        self.groups = {
            name: group
            for name, group in groups.items()
            if (name in names if names else not self.is_autostart_blocked(group))
        }
        if not self.groups:
            raise CutoverAborted(
                'every group is disabled or was imported incompletely. Specify the groups to '
                'migrate on the command line'
            )
        self.old = kinds[type(source).__name__](
            self.holdfast, source, self.groups, len(self.groups) < len(groups), lock
        )
        self.addresses = list(
            dict.fromkeys(
                unwrap_value(resource['address']).partition('/')[0]
                for group in self.groups.values()
                for resource in group['resources']
                if resource['type'] == 'fip'
            )
        )

    @staticmethod
    def is_autostart_blocked(group):
        held = group.get('autostart')
        return isinstance(held, Commented) and held.comment != UNTIL_CUTOVER

    def locate_groups(self):
        """Returns {group: (manager, node)}, where manager is 'holdfast', 'old', 'both' or
        'nobody'."""
        known, state = self.holdfast.groups(), {}
        for name in self.groups:
            ours = known[name]['current']
            theirs = self.old.locate_group(name, ours)
            state[name] = (
                ('both' if theirs else 'holdfast') if ours else 'old' if theirs else 'nobody'
            ), ours or theirs
        return state

    def print_group_locations(self, state):
        words = {
            'both': f'managed by both Holdfast and {self.old.title}',
            'holdfast': 'managed by Holdfast',
            'old': f'managed by {self.old.title}',
            'nobody': 'not running',
        }
        for name, (manager, node) in state.items():
            print(f'group {name}: {words[manager]}{f" on {node}" if node else ""}', flush=True)

    def run(self, back, dry_run, yes, in_json):
        state, found, wanted = self.locate_groups(), [], 'old' if back else 'holdfast'
        if not in_json:
            self.print_group_locations(state)
        if all(manager == wanted for manager, _ in state.values()) and self.old.is_cutover_complete(
            back
        ):
            return self.print_result(state, found, wanted, in_json, back)
        steps = self.old.describe_steps(back, state)
        if not back:
            self.holdfast.require_ready(
                {
                    name: self.old.choose_node(node)
                    for name, (manager, node) in state.items()
                    if manager in ('old', 'nobody')
                }
            )
        if not in_json:
            print('\n'.join(['Planned steps:', *(f'  {step}' for step in steps)]), flush=True)
        if dry_run:
            return self.print_result(state, found, wanted, in_json, back, steps)
        self.ask_confirmation(yes)
        try:
            result = run_detached('holdfast-cutover', lambda: self.run_steps(back, state))
        except KeyboardInterrupt:
            raise CutoverAborted(
                'the cutover continues in the background. Run this command again to see the result'
            ) from None
        if not result:
            raise CutoverAborted(
                'the process that performs the cutover has died. Run this command again to '
                'continue. See also: journalctl -t holdfast-cutover'
            )
        if 'error' in result:
            raise CutoverAborted(result['error'])
        return self.print_result(result['groups'], result['addresses'], wanted, in_json, back)

    def run_steps(self, back, state):
        """Performs the cutover, or restores the earlier state. Runs in the detached process."""
        meter = OutageMeter(self.addresses)
        meter.start()
        try:
            gateway = local_machine.default_gateway()
            hosts = list(filter(None, [*self.holdfast.node_addresses(), gateway]))
            expected = find_answering(self.addresses, hosts, ANSWER_S)

            def require_answers(seconds):
                if silent := sorted(expected - find_answering(expected, hosts, seconds)):
                    raise CutoverAborted(f'{silent[0]} no longer answers on the network')

            (self.old.roll_back_cutover if back else self.old.cut_over)(state, require_answers)
            answering = expected | find_answering(set(self.addresses) - expected, hosts, ANSWER_S)
            time.sleep(1)  # let the outage meter see what happens just after the cutover
            found = [
                {**one, 'answers': one['address'] in answering} for one in meter.stop_and_report()
            ]
            return {'groups': self.locate_groups(), 'addresses': found}
        except CutoverAborted as error:
            return {'error': str(error)}

    @staticmethod
    def ask_confirmation(yes):
        if not yes and not sys.stdin.isatty():
            raise command.Failed(
                command.EXIT_USAGE,
                'holdfast',
                'confirmation is required. Use --yes to run without a terminal',
            )
        if not yes:
            print('Continue? [y/N] ', end='', file=sys.stderr, flush=True)
            if sys.stdin.readline()[:1] not in ('y', 'Y'):
                raise CutoverAborted('nothing was changed')

    def print_result(self, state, found, wanted, in_json, back, steps=None):
        done = all(manager == wanted for manager, _ in state.values())
        if done and not back and not steps:
            self.holdfast.require_online(self.groups)
        if in_json:
            print(
                json.dumps(
                    {
                        'schema': 1,
                        'cluster': self.old.title,
                        'done': done,
                        'steps': steps or [],
                        'groups': [
                            {'group': name, 'by': manager, 'node': node}
                            for name, (manager, node) in state.items()
                        ],
                        'addresses': found,
                    },
                    indent=2,
                    ensure_ascii=False,
                )
            )
            return EXIT_DONE if done or steps else EXIT_NOT_DONE
        if steps:
            return EXIT_DONE
        for one in found:
            print(
                f'{one["address"]}: '
                + (
                    'not measured, because this node has no other address on that interface'
                    if not one['measured']
                    else f'without an owner for {format_duration(one["nobody"])}'
                    if one['nobody']
                    else 'always had an owner'
                )
                + (f', with two owners for {format_duration(one["two"])}' if one['two'] else '')
                + ('' if one['answers'] else f'. {NOT_VERIFIED}')
            )
        if found:
            self.print_group_locations(state)
        if done:
            print(self.old.closing_message(back))
        return EXIT_DONE if done else EXIT_NOT_DONE


def main(argv):
    """holdfast(8) passes these arguments:
    --socket PATH [--back] [--dry-run] [--yes] [--json] [--] [GROUP...]
    """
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
        return command.report_fatal_error(
            command.Failed(EXIT_DENIED, local_machine.local_host_name(), 'a cutover requires root'),
            '--json' in options,
        )
    try:
        lock = os.open(LOCK_FILE, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            if '--json' not in options:
                print('Waiting for an earlier cutover to finish', flush=True)
            fcntl.flock(lock, fcntl.LOCK_EX)
        return Cutover(socket, argv, lock).run(
            '--back' in options, '--dry-run' in options, '--yes' in options, '--json' in options
        )
    except command.Failed as error:
        return command.report_fatal_error(error, '--json' in options)
    except CutoverAborted as error:
        if '--json' in options:
            print(
                json.dumps(
                    {'schema': 1, 'error': {'name': 'CutoverFailed', 'message': str(error)}},
                    indent=2,
                )
            )
        print(f'holdfast: {error}', file=sys.stderr)
        return EXIT_NOT_DONE
