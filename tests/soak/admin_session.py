# SPDX-License-Identifier: GPL-3.0-or-later
"""An administrator's session on one cluster: it runs commands, and waits for the oracles."""
import collections
import contextlib
import re
import signal
import subprocess
import time
from pathlib import Path

import pexpect

import admin_oracles as oracles
import lib
from admin_oracles import CERTAIN, POSSIBLE, SECOND, Notes, Outage, Violation
from admin_rigs import FENCE_TIMEOUT, HOSTS
from machines import CONFIG

TICK = 0.05
STABLE_TIME = 0.25  # for how many seconds the oracles must be satisfied after a step
SETTLE_LIMIT = 30  # seconds; a failover takes at most 8 s, or twice that with extended timeouts
COMMAND_LIMIT = 45
CRASH = re.compile(r'holdfast.*(code=dumped|status=\d+/(SEGV|ABRT|BUS|ILL|FPE))')
ABORT = re.compile(r'\[ *([\d.]+)\] .*holdfast\.service: Main process exited, .*/ABRT')


class Unchecked:
    """Takes the place of an oracle until the cluster has settled, and in a dry run."""

    def __getattr__(self, name):
        return lambda *arguments: []


class Session:
    def __init__(self, rig, ledger):
        self.rig, self.ledger = rig, ledger
        self.notes = Notes(rig.resources, rig.is_manual)
        self.timeline = []  # (time, text)
        self.step = {}  # the parameters of the current step
        self.edit = None  # (node, the original text, the pid of its daemon) for an unapplied edit
        self.address_checked = lib.Watch.now()
        self.joined = dict.fromkeys(rig.names, 0)  # node -> when it joined with an empty event log
        self.freezes = []
        self.counts = collections.Counter()  # for the summary
        self.unwanted_at = []  # times at which a command may have kept the floating IP stopped
        self.alerts = self.predictions = self.redundancy = Unchecked()  # see admin_runs.py

    def note(self, text):
        self.timeline.append((lib.Watch.now(), text))

    # ---- Nodes ----
    def node(self, role, group):
        """Resolves 'owner', 'peer' or 'witness', which are relative to the group."""
        owner = self.notes.owners[group]
        return {'owner': owner, 'peer': lib.other_node(self.rig, owner), 'witness': 'n3'}[role]

    def console(self, avoid=None):
        """Returns the node at which the administrator types the current step's commands."""
        wanted = self.node(self.step.get('via', 'owner'), self.step.get('group', 'web'))
        unusable = avoid, *self.notes.absent_nodes(), self.notes.diverged
        return next((node for node in (wanted, *HOSTS) if node not in unusable), wanted)

    def read_file(self, node, path):
        return self.rig.path(node, path).read_text(encoding='utf-8')

    def applied_config(self):
        node = self.console()
        return self.edit[1] if self.edit and self.edit[0] == node else self.read_file(node, CONFIG)

    def begin_outage(self, node, repair, holds, is_symmetric=False, is_planned=False):
        notes = self.notes
        # A command may have moved the groups since they were last observed.
        is_moving = notes.is_manual and ('crashed' in self.step or 'during' in self.step)
        if not is_planned and (is_moving or notes.may_have_the_only_vote(node)):
            is_symmetric = True
        outage = Outage(node, repair, holds, is_symmetric, is_planned, tuple(notes.settings))
        if notes.outage and notes.outage.node != node:
            notes.second_outage = outage
        else:
            notes.outage = outage

    def begin_power_outage(self, node, is_planned=False):
        self.begin_outage(
            node,
            lambda: self.power_on(node),
            lambda: not self.rig.has_power(node),
            is_planned=is_planned,
        )

    def power_on(self, node, after=0):
        """Starts a node that stays off for `after` seconds, and waits for its daemon. If its peer
        powers it off again, the administrator lets that fencing finish.
        """
        self.rig.power_on(node, after)

        def is_up():
            self.rig.power_on(node, max(after, FENCE_TIMEOUT * self.rig.has_fencing))
            return self.rig.status(node) if node in self.rig.daemons else self.rig.find_daemon(node)

        self.wait(f'holdfastd on {node} to start', is_up)

    def erase_state(self, node):
        """Removes the state directory, with the event log, of a node that is off."""
        self.note(f'erases the state of {node}')
        self.rig.erase_state(node)
        self.joined[node] = lib.Watch.now()

    # ---- Commands ----
    def shell(self, node, script, interrupt=None):
        """Runs a script, and returns whether it has succeeded.

        `interrupt` is HOW@SECONDS, where HOW is a signal for the script, `daemon` to kill the
        node's holdfastd, or `power` for a power cut of the node.
        """
        self.note(f'{node}# {script}')
        how, _, delay = (interrupt or f'KILL@{COMMAND_LIMIT}').partition('@')
        try:
            process = self.rig.start_shell(node, script)
        except lib.Failure as error:
            self.note(f'    {error}')
            return False
        try:
            output = process.communicate(timeout=float(delay))[0]
        except subprocess.TimeoutExpired:
            self.note(f'    interrupted by {how}')
            if how in ('power', 'daemon'):
                self.step['crashed'] = node
            if how == 'power':
                self.rig.die(node)
                self.begin_power_outage(node)
            elif how == 'daemon':
                self.rig.send_signal(self.rig.find_daemon(node), signal.SIGKILL)
            else:
                self.rig.send_signal(-process.pid, getattr(signal, f'SIG{how}'))
            output = process.communicate(timeout=COMMAND_LIMIT)[0]
        for line in output.splitlines()[-8:]:
            self.note(f'    {line}')
        if process.returncode:
            self.note(f'    exit status {process.returncode}')
        return not process.returncode

    def holdfast(self, command, node=None):
        """Runs a command. The step's interruption, if any, hits its first command."""
        interrupt = self.step.pop('interrupt', None)
        return self.shell(node or self.console(), f'holdfast {command}', interrupt)

    def insist(self, command, node=None):
        """Runs a command, and runs it again if a signal has interrupted it."""
        may_repeat = self.step.get('interrupt', '')[:1].isupper()
        return self.holdfast(command, node) or may_repeat and self.holdfast(command, node)

    def join(self, node, invitation, options=''):
        """Runs the command that prints a join code, and enters that code on the new node."""
        self.note(f'{invitation}; holdfast join on {node}')
        terminals = [self.rig.terminal(self.console(avoid=node), invitation)]
        try:
            command, code = (
                terminals[0].expect(r'(?s)(holdfast join [\d./]+)\s.*?code: (\S+)\s').groups()
            )
            terminals.append(self.rig.terminal(node, f'{command} {options}'))
            terminals[1].expect('(?i)code.*: ')
            terminals[1].child.sendline(code)
            statuses = [terminal.finish() for terminal in terminals]
        except pexpect.ExceptionPexpect:
            statuses = [1]
        for terminal in terminals:
            terminal.child.close(force=True)
            self.note(terminal.output + terminal.child.before)
        if any(statuses):
            raise Violation('stuck', f'{node} could not join the cluster')
        self.joined[node] = lib.Watch.now()

    def change_setting(self, command):
        """Returns whether the command is certain to last. An arbiter stores no commands, so one
        that only half of a pair knows is lost if the other half takes over."""
        return self.insist(command) and not (self.notes.diverged and self.rig.is_arbiter_pair)

    def set(self, setting, command):
        before = self.notes.settings.setdefault(setting, POSSIBLE)
        self.update_stop_order()
        self.notes.settings[setting] = CERTAIN if self.change_setting(command) else before

    def clear(self, setting, command):
        if setting in self.notes.settings:
            self.notes.settings[setting] = POSSIBLE
        if self.change_setting(command):
            self.notes.settings.pop(setting, None)

    def doubt(self, kind):
        """Notes that the settings of this kind may have been lost."""
        for subject in self.notes.subjects(kind):
            self.notes.settings[kind, subject] = POSSIBLE

    # ---- Oracles ----
    def update_stop_order(self):
        """In maintenance mode, a shutdown leaves the services to systemd."""
        self.ledger.read()
        self.ledger.unordered = {
            group
            for group in self.notes.groups
            if self.notes.maintenance(group) or self.notes.diverged
        }

    def is_frozen_abort(self, crash):
        return crash.endswith('SIGABRT') and any(
            f'(pid {freeze.pid},' in crash and freeze.excuses(lib.Watch.now())
            for freeze in self.freezes
        )

    def observe(self, since=0):
        """Checks the safety properties, and returns what is running."""
        if self.rig.trouble:
            raise lib.Failure(self.rig.trouble[0])
        if crashes := [text for text in lib.take_crashes() if not self.is_frozen_abort(text)]:
            raise Violation('crash', '; '.join(crashes))
        if self.edit and self.rig.find_daemon(self.edit[0]) != self.edit[2]:
            self.notes.diverged = self.edit[0]
        since_checked, self.address_checked = self.address_checked, lib.Watch.now()
        oracles.check_single_address(self.rig.watch, since_checked - SECOND // 10)
        # The ledger is read later, so that it has the start of every instance that was heard.
        arrivals = self.rig.outside.take_arrivals() if self.rig.has_outside else []
        seen = oracles.observe(self.ledger, self.rig.watch, since)
        for arrival in arrivals:
            self.ledger.record_arrival(arrival)
        for name, node in reversed(seen.nodes.items()):
            self.notes.owners[self.rig.resources[name].group] = node
        return seen

    def wait(self, what, condition, limit=SETTLE_LIMIT, oracle='stuck'):
        deadline = time.monotonic() + limit
        while not condition():
            self.observe()
            if time.monotonic() > deadline:
                raise Violation(oracle, f'waited {limit} s for {what}')
            time.sleep(TICK)

    def pause(self, seconds, until=lambda: False):
        end = time.monotonic() + seconds
        self.wait('the end of a pause', lambda: until() or time.monotonic() > end)

    def wait_up_to(self, seconds, condition):
        """Returns whether the condition came true in time. Unlike in `wait`, it need not."""
        deadline = time.monotonic() + seconds
        while not condition():
            if time.monotonic() > deadline:
                return False
            self.pause(0.5)
        return True

    def settle(self, also=lambda seen, statuses: None):
        """Waits until the oracles, and the check `also`, have been satisfied for a moment."""
        start = satisfied_since = lib.Watch.now()
        while True:
            time.sleep(TICK)
            seen, now = self.observe(start), lib.Watch.now()
            statuses = {node: self.rig.status(node) for node in self.rig.daemons}
            try:
                oracles.check_service(self.notes, seen)
                oracles.check_status(self.notes, seen, statuses)
                if self.rig.has_outside:
                    fresh = max(start, now - oracles.FRESH_US)
                    oracles.check_heard(self.notes, self.ledger, self.rig.expected_channels, fresh)
                also(seen, statuses)
            except Violation:
                if now > start + SETTLE_LIMIT * SECOND:
                    raise
                satisfied_since = now
            if now >= satisfied_since + STABLE_TIME * SECOND:
                if not self.notes.is_wanted('web'):
                    self.unwanted_at.append(now)
                return self.update_stop_order()

    def expect(self, names, node):
        """Waits until the resources run on the node, or nowhere if the node is None."""

        def check(seen, _):
            if node and node == self.step.get('crashed'):
                return  # The command finished just before its interruption caused a failover.
            for name in names:
                if seen.nodes.get(name) != node:
                    raise Violation(
                        'no-effect',
                        f'the command has succeeded, but {name} runs on '
                        f'{seen.nodes.get(name, "no node")} instead of {node or "no node"}',
                    )

        self.settle(check)

    @contextlib.contextmanager
    def undisturbed(self, groups):
        """Checks that the enclosed commands do not stop the services of these groups."""
        self.observe()
        before = {
            name: instance
            for name, instance in self.ledger.running(lib.Watch.now() - oracles.FRESH_US).items()
            if self.rig.resources[name].group in groups
            and self.rig.resources[name].kind != 'timer'
            and not instance.stopping
        }
        yield
        end = lib.Watch.now()
        self.settle()
        self.pause(2, lambda: before.keys() <= self.ledger.running(end).keys())
        oracles.check_undisturbed(before, self.ledger.running(end))

    def check_crashes(self):
        """Reads the journals, which also show exceptions, and need no support by the kernel."""
        for node in self.rig.names:
            freezes = [freeze for freeze in self.freezes if freeze.node == node]
            for line in self.rig.journal(node).splitlines():
                abort = ABORT.match(line)
                if abort and any(freeze.excuses(float(abort[1]) * SECOND) for freeze in freezes):
                    continue
                if any(sign.search(line) for sign in (CRASH, lib.CRASH_MESSAGE, lib.TRACEBACK)):
                    raise Violation('crash', line)

    def save_logs(self, directory):
        """Writes one timeline of the steps, the services' events and the journals of all nodes."""
        entries = [(at, f'ADMIN   {text}') for at, text in self.timeline]
        entries += [(at, f'SERVICE {text}') for at, text in self.ledger.history]
        for node in self.rig.names:
            entries += [(at, f'POWER   {node} {state}') for at, state in self.rig.power_log(node)]
            entries += [
                (float(at) * SECOND, f'        {text}')
                for at, text in re.findall(r'^\[ *([\d.]+)\] (.*)', self.rig.journal(node), re.M)
                if re.search(r'holdfast|\b(db|app|mail|parts?|wants|wanted|job|dbus)\.', text)
            ]
        entries.sort(key=lambda entry: entry[0])
        Path(directory).mkdir(parents=True, exist_ok=True)
        Path(directory, 'holdfast.conf').write_text(self.rig.config_text(), encoding='utf-8')
        Path(directory, 'timeline').write_text(
            ''.join(f'{(at - entries[0][0]) / SECOND:8.3f} {text}\n' for at, text in entries),
            encoding='utf-8',
        )
