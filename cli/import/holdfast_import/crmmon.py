# SPDX-License-Identifier: GPL-3.0-or-later
"""Observes a running Pacemaker through `crm_mon`, read-only: where each group runs and why it
moved.
"""
import queue
import subprocess
import threading
import time

from . import xmltree
from .owners import OwnershipTracker
from .target import ImportRejected, mask_control_chars

COMMAND = ['/usr/sbin/crm_mon', '-1', '--output-as=xml']
TIMEOUT_S = 30  # for one call of crm_mon
IDLE_POLL_S, BUSY_POLL_S = 1, 0.2  # The poll intervals, normally and while a group is down.
ACTIVE_ROLES = {'Started', 'Promoted', 'Master'}
# OCF exit codes of errors that will not go away, such as "not installed" and "not configured".
PERMANENT_OCF_ERRORS = {'2', '3', '4', '5', '6'}


def is_attribute_true(node, name):
    return node.get(name) == 'true'


def failed_resource_name(failure):
    """Extracts the resource name from a failure's op_key (RESOURCE_OPERATION_INTERVAL)."""
    return (failure.get('op_key') or '').rsplit('_', 2)[0].partition(':')[0]


class CrmMonPoller(threading.Thread):
    """Polls in a thread, because crm_mon can be slow. Queues (time, tree), where tree is None on
    failure.
    """

    def __init__(self):
        super().__init__(daemon=True)
        self.said, self.ended, self.busy = queue.SimpleQueue(), threading.Event(), False

    @staticmethod
    def query_crm_mon():
        try:
            done = subprocess.run(
                COMMAND,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                timeout=TIMEOUT_S,
                check=False,
                start_new_session=True,
            )
            return xmltree.parse_xml(done.stdout) if done.returncode == 0 else None
        except (OSError, ImportRejected, subprocess.TimeoutExpired):
            return None

    def run(self):
        while not self.ended.is_set():
            tree = self.query_crm_mon()
            self.said.put((time.monotonic(), tree))
            self.ended.wait(BUSY_POLL_S if self.busy else IDLE_POLL_S)


class MoveReason:
    """The reason why a group left its node.

    `ask` is the event to pass to Holdfast's simulator, or None if no simulation is needed. `before`
    is the cluster state before the outage: ({group: node}, online nodes)."""

    def __init__(self, text, ask, before, more=''):
        self.text, self.ask, self.before, self.more = text, ask, before, more


class CrmMonSnapshot:
    """The parsed output of one call of crm_mon."""

    def __init__(self, tree):
        def children(name):
            found = tree.find(name)
            return found.children if found else []

        self.nodes = {node.get('name'): node for node in children('nodes')}
        self.online = [
            name for name, node in self.nodes.items() if is_attribute_true(node, 'online')
        ]
        self.failures = {
            (one.get('op_key'), one.get('node'), one.get('call'), one.get('last-rc-change')): one
            for one in children('failures')
        }
        self.resources = {}
        for one in tree.find('resources').within('resource') if tree.find('resources') else []:
            self.resources.setdefault((one.get('id') or '').partition(':')[0], []).append(one)


class GroupTracker:
    """Tracks one group. `parts` are its Pacemaker resources, and `only` is the node of a clone
    instance.
    """

    def __init__(self, made, units, tell):
        self.made, self.name, self.tell, self.only = made, made['name'], tell, units[0].at
        self.parts = {part.at.get('id') for unit in units for part in unit.resources}
        self.owners = OwnershipTracker(f'group {self.name}', self.say)
        # The failures that were already seen, and the cluster's placement when the group last ran.
        self.known, self.before = set(), None
        # The MoveReason of the current outage, and that of each earlier change of owner.
        self.reason, self.reasons = None, []

    def say(self, at, text, *nodes):
        text = text.format(*nodes)
        if len(self.owners.changes) > len(self.reasons):
            self.reasons.append(self.reason)
            text += f'. Reason: {self.reason.text}{self.reason.more}' if self.reason else ''
        self.tell(at, text)

    def running_nodes(self, state):
        """Returns the nodes on which all resources of the group run."""
        found = [
            {
                node.get('name')
                for one in state.resources.get(part, [])
                if one.get('role') in ACTIVE_ROLES and not is_attribute_true(one, 'failed')
                for node in one.all('node')
            }
            for part in self.parts
        ]
        return {
            node
            for node in set.intersection(*found)
            if self.only in (None, node) and node in state.online
        }

    def find_move_reason(self, state, news):
        last = self.owners.owner
        node = state.nodes.get(last)
        if any(
            one.get('target_role') == 'Stopped'
            for part in self.parts
            for one in state.resources.get(part, [])
        ):
            return MoveReason('stopped by a command', None, self.before)
        if node and (
            is_attribute_true(node, 'shutdown')
            or node.get('expected_up') == 'false'
            and not is_attribute_true(node, 'unclean')
        ):
            return MoveReason(f'Pacemaker was stopped on {last}', f'leave={last}', self.before)
        if last not in state.online or is_attribute_true(node, 'unclean'):
            return MoveReason(f'{last} was lost', f'down={last}', self.before)
        if is_attribute_true(node, 'standby'):
            return MoveReason(f'{last} is on standby', f'leave={last}', self.before)
        if not news:
            return MoveReason('moved by a command or a rule', f'move={self.name}', self.before)
        text = (
            f'{failed_resource_name(news[-1])} failed on {news[-1].get("node")}: '
            f'{news[-1].get("exitstatus")}'
        )
        interval = news[-1].get('interval') or ''
        more = (
            f'. The monitor interval is {int(interval) / 1000:g} s, so the outage may have begun '
            'up to that much earlier'
            if news[-1].get('task') == 'monitor' and interval.isdecimal() and int(interval)
            else ''
        )
        return MoveReason(mask_control_chars(text), 'restart', self.before, more)

    def update_from_snapshot(self, at, state, before):
        """Updates the group from a snapshot. Returns True if the group runs, or has never run."""
        own = {
            key: one
            for key, one in state.failures.items()
            if failed_resource_name(one) in self.parts
        }
        new_failures = (
            [one for key, one in own.items() if key not in self.known] if self.before else []
        )
        runs, last = self.running_nodes(state), self.owners.owner
        if (
            last
            and (last not in runs or new_failures)
            and (not self.reason or self.reason.ask == f'move={self.name}')
        ):
            self.reason = self.find_move_reason(state, new_failures)
        # The group stopped and restarted on the same node between two polls.
        if last in runs and new_failures and last in self.owners.runs:
            self.owners.record_gone(last)
        for node in runs:
            self.owners.record_seen(node, at)
        for node in set(self.owners.runs) - runs:
            self.owners.record_gone(node)
        if runs:
            self.reason, self.known, self.before = None, set(own), before
        return bool(runs) or not self.owners.owner

    def finish(self, at, end=True):
        (self.owners.finish if end else self.owners.reset_observation)(at)
        self.reasons += [self.reason] * (len(self.owners.changes) - len(self.reasons))


class PacemakerTracker:
    """Tracks all groups imported from Pacemaker. `reporter` returns the event printer for a
    group.
    """

    def __init__(self, source, reporter):
        self.names = source.names
        self.followed = [
            GroupTracker(group.made, group.units, reporter(f'group {group.made["name"]}'))
            for group in source.groups
            if any(unit.resources for unit in group.units)
        ]
        self.primitives = {
            made.at.get('id'): made
            for group in source.groups
            for unit in group.units
            for made in unit.resources
        }
        self.poll, self.seen, self.last = CrmMonPoller(), True, None

    def process_events(self):
        while not self.poll.said.empty():
            at, tree = self.poll.said.get()
            if tree and tree.find('nodes'):
                self.seen, self.last = True, CrmMonSnapshot(tree)
                before = {
                    one.name: next(iter(one.running_nodes(self.last)), None)
                    for one in self.followed
                }, self.last.online
                self.poll.busy = not all(
                    [one.update_from_snapshot(at, self.last, before) for one in self.followed]
                )
            elif self.seen:
                self.seen = False
                for one in self.followed:
                    one.finish(at, False)
                    one.tell(at, 'not observed, because Pacemaker is not responding on this node')

    def finish(self, at):
        self.poll.ended.set()
        for one in self.followed:
            one.finish(at)

    def problems(self):
        """Returns {resource: the reason why its health check does not work}."""
        found = {}
        for name, made in self.primitives.items():
            checks = [
                one
                for one in made.at.within('op')
                if one.get('name') == 'monitor'
                and one.get('enabled', 'true') != 'false'
                and (one.get('interval') or '0').lstrip('0')[:1].isdigit()
            ]
            if not checks and not made.at.get('template'):
                found[name] = (
                    'Pacemaker never checks this resource, because it has no recurring monitor '
                    'operation'
                )
        for one in self.last.failures.values() if self.last else []:
            if one.get('exitcode') in PERMANENT_OCF_ERRORS:
                found[failed_resource_name(one)] = mask_control_chars(
                    f'cannot run on {one.get("node")}: {one.get("exitstatus")}'
                )
        return found
