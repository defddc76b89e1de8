# SPDX-License-Identifier: GPL-3.0-or-later
"""Everything that the random administrator does, and the generator that chooses among it.

A step is an action with parameters, written as `reboot group=web on=owner`. It names nodes by their
role for a group, so that it keeps its meaning when earlier steps are removed from a sequence.

Actions by kind:
- commands: groups, resources, monitors, timeouts, standby, maintenance mode, stops and reboots of
  nodes and of the cluster, fencing, config apply, config edit, drills, key rotation, node replace,
  service add and service remove
- interruptions: SIGINT, SIGHUP or SIGKILL for a command, or a power cut or a killed daemon on its
  node, after 20 to 300 ms
- by hand: stopping and starting services in maintenance mode; editing holdfast.conf without
  applying it; reboot, power-off, hot restart; restarting holdfast, dbus, journald or systemd
- silent breakage: on a standby: a masked unit; a missing account, program, script, key,
  configuration or fence secret; another host name; a read-only state directory; a blocked arbiter
  (admin_health.py)
- failing actions: a start fails for 0.5 to 12 s on all nodes, on the owner or on the only survivor;
  a stop fails for as long during a move or restart; each with the group on the coordinator or
  elsewhere (admin_failures.py)
- predicted failures: a crash, power cut or reboot of any node, also while another is stopped; the
  same for the owner while a standby cannot probe, has failed its last start, or lacks a unit, an
  account, a link, the arbiter or its fence secret, or with manual failover (admin_predictions.py)
- neglect: a shutdown, standby or maintenance mode outlasts its grace period; a node crashes after a
  planned reboot (admin_redundancy.py)
- the last node: a second node leaves cleanly; the last node restarts or loses power; the others
  return in any order, without contact to it, or without their state; blackouts; cluster
  force-quorum (admin_voters.py)
- disturbances: in the rig parking: a network outage of all nodes, or a paused node, for about as
  long as each timer (admin_disturbances.py)
- faults: power cut, kernel crash, pulled cables, lost heartbeats; a hung node, daemon or service; a
  killed daemon, helper or service

admin_changes.py changes one configuration key, removes and adds the witness of the rig trio, or
replaces it under a new name, and then undoes the change. Meanwhile a node loses its power or its
daemon, except during an installation in a stopped cluster. admin_keys.py has a new value, or a
reason for its absence, for every key. Some values are invalid on their own, and test only the
refusal.
"""
import random
import re
import signal
import time
import types
import typing

import lib
from admin_oracles import CERTAIN, POSSIBLE, Freeze, Violation, check_healthy
from admin_rigs import ADDED, ADDED_ADDRESS, FENCE_TIMEOUT, MONITOR
from machines import CONFIG

WAIT = '--wait --timeout 15s'
KEY = '/etc/holdfast/key'
ENDS_SPLIT = 'repair', 'restore', 'replace-owner'
HANG_STOP = '/run/hang-stop'  # see tests/e2e/writer.c

# The commands of cli/commands.c that no action uses, by reason. A first word stands for all its
# commands. test_soak_admin.py checks that this table is complete.
EXCLUDED_COMMANDS = {
    'changes nothing in the cluster': (
        'status, events, explain, availability, group list, resource list, monitor list, '
        'node list, service list, token list, '
        'fence status, fence history, timeouts show, config show, config check, config export, '
        'config diff, config log, backup, report, simulate, import, observe, version, help, '
        'group is-active'
    ),
    'needs DRBD, which containers lack; see make soak T=volume and make soak T=commands': 'volume',
    'is an edit, like set; see tests/e2e/test_changes.py': (
        'address, notify, link, config revert, group add, group set, group remove, resource add, '
        'resource set, resource remove, monitor add, monitor set, monitor remove, fence add, '
        'fence set, fence remove'
    ),
    'needs a service that escapes; see tests/e2e/test_leaks.py': 'group clear-leak',
    'needs files that differ; see tests/e2e/test_standby.py': 'service check, service sync',
    'is group restart or resource restart; see tests/e2e/test_settings.py': 'service restart',
    'needs the API server; see tests/e2e/test_first_cluster.py': 'certificate',
    'needs a mail server; see tests/e2e/test_alert_channels.py': 'alert',
    'needs a database; see make soak T=postgres': 'postgres',
    'needs a witness without `join`; see tests/e2e/test_witness.py': 'config ticket',
    'needs a second cluster; see tests/e2e/test_site_failover.py': 'site',
    'needs a quorum disk, which no rig has; see tests/e2e/test_qdisk.py': 'disk',
    'needs another cluster manager; see tests/e2e/test_cutover.py': 'cutover',
    'runs only where no cluster exists; see tests/e2e/test_guides.py': 'setup, restore',
}


class Step(typing.NamedTuple):
    action: str
    parameters: dict

    def __str__(self):
        return ' '.join([self.action, *(f'{k}={v}' for k, v in self.parameters.items())])

    @classmethod
    def parse(cls, text):
        name, *words = text.split()
        if name not in ACTIONS:
            raise ValueError(f'unknown action: {name}')
        return cls(name, dict(word.split('=') for word in words))

    def resolve(self, s):
        """Returns the parameters as attributes. `node` is the node that has the role `on`."""
        p = types.SimpleNamespace(**{'group': 'web', 'interrupt': '', **self.parameters})
        if p.group not in s.notes.groups:
            return None
        p.node = s.node(self.parameters.get('on', 'owner'), p.group)
        return p

    def applies(self, s):
        action, p, outage = ACTIONS[self.action], self.resolve(s), s.notes.outage
        if not p or outage and outage.is_symmetric and self.action not in ENDS_SPLIT:
            return False
        if outage and (action.kind in ('node', 'fault') or p.interrupt[:1].islower()):
            return False  # Only admin_voters.py takes a second node out of service.
        return self.action not in s.rig.excluded_actions and bool(action.when(s, p))

    def run(self, s):
        s.step = dict(self.parameters)
        ACTIONS[self.action].function(s, self.resolve(s))
        s.settle()


class Action(typing.NamedTuple):
    function: typing.Callable
    kind: str  # a key of SCALES; 'node' and 'fault' can take a node out of service
    weight: float
    when: typing.Callable  # the precondition, a function of the session and the parameters
    choices: dict  # parameter -> its values, or a function of the session and the group


ACTIONS = {}


def action(kind, weight, when=lambda s, p: True, **choices):
    def register(function):
        ACTIONS[function.__name__.replace('_', '-')] = Action(function, kind, weight, when, choices)
        return function

    return register


# ---- Parameters and preconditions ----

HOST = ('owner', 'owner', 'peer')
DELAYS = (0.02, 0.05, 0.1, 0.2, 0.3)
SIGNALS = [f'{how}@{delay}' for how in ('INT', 'HUP', 'KILL') for delay in DELAYS]
NODE_FAULTS = [f'{how}@{delay}' for how in ('power', 'daemon') for delay in DELAYS]
SIGNALLED = {'via': HOST, 'interrupt': [None] * 20 + SIGNALS}
INTERRUPTED = {'via': HOST, 'interrupt': [None] * 20 + SIGNALS + NODE_FAULTS}
LASTING = (None, None, None, 0.3, 1, 2)  # seconds until the repair; None leaves it to a later step


def any_node(s, _):
    return HOST + ('owner', 'witness') * (len(s.rig.names) > 2)


def any_resource(s, group):
    return s.notes.members(group)


def has(kind):
    return lambda s, p: s.notes.subjects(kind)


def is_managed(s, p):
    return s.notes.must_run(p.group)


def is_movable(s, p):
    return is_managed(s, p) and len(s.notes.usable_hosts()) == 2


def is_complete(s, _):
    return not s.notes.outage


def reaches_all_nodes(s, p):
    """A node whose daemon runs with an edited file may be no member, and then gets no commands.
    holdfast-witness never gets any."""
    takes_commands = p.node in s.rig.daemons and not s.notes.diverged
    return getattr(p, 'by', None) == 'systemctl' or takes_commands


def has_fencing(s, _):
    return s.rig.has_fencing


def is_idle_and_isolated(s, _):
    return s.rig.has_outside and not (s.notes.settings or s.notes.outage or s.edit)


def groups_at_rest(s):
    """Returns the groups that Holdfast has no reason to stop or move."""
    notes = s.notes
    return [g for g in notes.groups if notes.must_run(g) or notes.maintenance(g) == CERTAIN]


# ---- Groups and resources ----


@action('routine', 6, is_movable, **INTERRUPTED)
def move_group(s, p):
    target = s.node('peer', p.group)
    if s.holdfast(f'group move {p.group} {target} {WAIT}'):
        s.expect(s.notes.members(p.group), target)


@action('command', 5, is_managed, **INTERRUPTED)
def restart_group(s, p):
    s.holdfast(f'group restart {p.group} --timeout 15s')


@action('command', 2, lambda s, p: not s.notes.maintenance(p.group), **INTERRUPTED)
def stop_group(s, p):
    s.set(('stopped', p.group), f'group stop {p.group} {WAIT}')


def may_start(s, p):
    return s.notes.usable_hosts() and not s.notes.maintenance(p.group)


@action('undo', 20, lambda s, p: p.group in has('stopped')(s, p) and may_start(s, p), **INTERRUPTED)
def start_group(s, p):
    s.clear(('stopped', p.group), f'group start {p.group} {WAIT}')


def resource_name(s, name):
    """Returns the resource's current name in the configuration."""
    if name == ADDED.name:
        return name
    return re.search(rf'name = "({name}-rx*)"', s.applied_config())[1]


def with_dependents(s, name):
    names = [name]
    for resource in s.rig.resources.values():
        if resource.depends in names:
            names.append(resource.name)
    return names


@action('command', 3, is_managed, resource=any_resource, **INTERRUPTED)
def restart_resource(s, p):
    s.holdfast(f'resource restart {resource_name(s, p.resource)} --timeout 15s')


@action('command', 2, is_managed, resource=any_resource, **INTERRUPTED)
def stop_resource(s, p):
    names = with_dependents(s, p.resource)
    s.notes.settings.update({('stopped', name): POSSIBLE for name in names})
    if s.insist(f'resource stop {resource_name(s, p.resource)} {WAIT}'):
        s.expect(names, None)


def stopped_resources(s, p):
    return [name for name in s.notes.members(p.group) if name in s.notes.subjects('stopped')]


def may_start_resources(s, p):
    return stopped_resources(s, p) and may_start(s, p) and p.group not in has('stopped')(s, p)


@action('undo', 20, may_start_resources, **SIGNALLED)
def start_resources(s, p):
    for name in stopped_resources(s, p):
        s.clear(('stopped', name), f'resource start {resource_name(s, name)} {WAIT}')


@action('command', 2, is_movable, back=('no', 'yes'), **SIGNALLED)
def drill(s, p):
    s.holdfast(f'drill {p.group} --yes --force --timeout 15s ' + '--back' * (p.back == 'yes'))


# ---- Monitors and timeouts ----


@action('command', 1, **INTERRUPTED)
def suspend_monitor(s, _):
    s.set(('suspended', 'web'), f'monitor suspend {MONITOR} {WAIT}')


@action('undo', 10, has('suspended'), **INTERRUPTED)
def resume_monitor(s, _):
    s.clear(('suspended', 'web'), f'monitor resume {MONITOR} {WAIT}')


@action('command', 1, lambda s, p: s.notes.must_run('web'), **SIGNALLED)
def fail_monitor(s, _):
    s.set(('failing', 'web'), f'monitor fail {MONITOR} --node {s.node("owner", "web")} {WAIT}')
    s.pause(2)  # the recovery begins with the next check


@action('undo', 30, has('failing'), **SIGNALLED)
def unfail_monitor(s, _):
    s.clear(('failing', 'web'), f'monitor unfail {MONITOR} {WAIT}')


@action('command', 1, **INTERRUPTED)
def extend_timeouts(s, _):
    s.set(('timeouts', 'cluster'), f'timeouts set 2 1h {WAIT}')


@action('undo', 15, has('timeouts'), **INTERRUPTED)
def reset_timeouts(s, _):
    s.clear(('timeouts', 'cluster'), f'timeouts reset {WAIT}')


@action('command', 0.5, **SIGNALLED)
def run_script(s, _):
    s.holdfast('script run nothing')


# ---- Maintenance mode, and work by hand ----


def scope_option(subject):
    if subject == 'cluster':
        return ''
    return f'--node {subject} ' if re.fullmatch(r'n\d', subject) else f'--group {subject} '


@action(
    'routine',
    8,
    lambda s, p: not s.notes.subjects('maintenance'),
    scope=('group', 'group', 'group', 'cluster', 'cluster', 'node'),
    **INTERRUPTED,
)
def begin_maintenance(s, p):
    subject = {'group': p.group, 'node': p.node}.get(p.scope, 'cluster')
    s.set(('maintenance', subject), f'maintenance on {scope_option(subject)}{WAIT}')


def may_work_by_hand(s, p):
    """A copy on a node outside the cluster does not hold its group back (docs/guarantees.md)."""
    notes = s.notes
    return (
        notes.maintenance(p.group) == CERTAIN
        and notes.is_wanted(p.group)
        and notes.owners[p.group] in notes.usable_hosts()
        and notes.owners[p.group] != notes.diverged
        and notes.members(p.group) != ['ip']
    )


def work_by_hand(s, group, verb):
    """Starts or stops the group's services in the right order, on the node that ran them last."""
    resources = [r for r in s.rig.resources.values() if r.group == group and r.kind != 'fip']
    commands = [r.command_by_hand(verb) for r in resources[:: 1 if verb == 'start' else -1]]
    s.shell(s.notes.owners[group], '; '.join(commands))


@action('command', 12, may_work_by_hand)
def stop_by_hand(s, p):
    work_by_hand(s, p.group, 'stop')


@action('command', 12, may_work_by_hand)
def start_by_hand(s, p):
    work_by_hand(s, p.group, 'start')


@action('undo', 35, has('maintenance'), services=('start',) * 3 + ('leave',), **INTERRUPTED)
def end_maintenance(s, p):
    """The manual says to make sure first that the services run again on the same node."""
    for group in s.notes.groups:
        if p.services == 'start' and may_work_by_hand(s, types.SimpleNamespace(group=group)):
            work_by_hand(s, group, 'start')
    for subject in s.notes.subjects('maintenance'):
        s.clear(('maintenance', subject), f'maintenance off {scope_option(subject)}{WAIT}')


@action('command', 3, lambda s, p: len(s.notes.usable_hosts()) == 2, on=HOST, **INTERRUPTED)
def standby(s, p):
    s.set(('standby', p.node), f'node standby {p.node} {WAIT}')


@action('undo', 20, has('standby'), **INTERRUPTED)
def unstandby(s, _):
    for node in s.notes.subjects('standby'):
        s.clear(('standby', node), f'node unstandby {node} {WAIT}')


# ---- The configuration ----


def change_config(s, p):
    """Returns the configuration with a new comment, or with a new name for one resource."""
    text = s.applied_config()
    if p.change == 'rename' and p.resource != ADDED.name:
        name = resource_name(s, p.resource)
        return text.replace(f'"{name}"', f'"{name[:-1] if name[-1] == "x" else name + "x"}"')
    return re.sub(r'revision (\d+)', lambda match: f'revision {int(match[1]) + 1}', text)


CHANGES = {'change': ('rename', 'rename', 'comment'), 'resource': any_resource}


def may_configure(s, p):
    return is_complete(s, p) and not s.edit and (p.change == 'comment' or is_managed(s, p))


@action('command', 4, may_configure, by=('apply', 'edit'), **CHANGES, **INTERRUPTED)
def configure(s, p):
    s.rig.path(s.console(), '/root/new.conf').write_text(change_config(s, p))
    if p.by == 'apply':
        s.holdfast('config apply --yes --stop-groups new.conf')
    else:
        editor = "EDITOR='cp new.conf' holdfast config edit --yes --stop-groups"
        s.shell(s.console(), editor, p.interrupt)


@action('routine', 5, lambda s, p: is_complete(s, p) and not s.edit, on=HOST, **CHANGES)
def edit_file(s, p):
    """Edits holdfast.conf on one node, and does not apply it."""
    original = s.read_file(p.node, CONFIG)
    s.note(f'edits {CONFIG} on {p.node}')
    s.rig.path(p.node, CONFIG).write_text(change_config(s, p))
    s.edit = p.node, original, s.rig.find_daemon(p.node)


@action('undo', 25, lambda s, p: is_complete(s, p) and s.edit)
def revert_file(s, _):
    node, original, _ = s.edit
    s.rig.path(node, CONFIG).write_text(original)
    if s.notes.diverged:
        s.shell(node, 'systemctl restart holdfast')
    s.edit = s.notes.diverged = None


@action('command', 0.5, is_complete)
def rotate_key(s, _):
    with s.undisturbed(groups_at_rest(s)):
        s.holdfast(f'keygen --rotate {KEY}', 'n1')
        key = s.rig.path('n1', KEY).read_bytes()
        for node in s.rig.daemons:
            s.rig.path(node, KEY).write_bytes(key)
        for script in 'true', f"sed -i '$d' {KEY}":
            for node in s.rig.daemons:
                s.shell(node, f'{script}; systemctl reload holdfast')
            s.settle()


def has_added(s):
    return ADDED.group in s.notes.groups


def change_services(s, command):
    with s.undisturbed([group for group in s.notes.groups if group != ADDED.group]):
        if not s.holdfast(f'service {command} --yes'):
            raise Violation('refused', f'"service {command}" has failed in a healthy cluster')
        if command.startswith('remove'):
            s.notes.groups.remove(ADDED.group)
        else:
            s.notes.groups.append(ADDED.group)


@action(
    'routine',
    25,
    lambda s, p: is_idle_and_isolated(s, p) and not has_added(s),
    running=('no', 'yes'),
    on=HOST,
    via=HOST,
)
def add_service(s, p):
    s.settle(lambda seen, statuses: check_healthy(statuses))
    s.rig.resources[ADDED.name], s.notes.owners[ADDED.group] = ADDED, p.node
    if p.running == 'yes':
        s.shell(p.node, ADDED.command_by_hand('start'))
    # The service listens on no port, and writes to its node's ledger.
    options = '--isolate --check none --local-data'
    change_services(s, f'add {ADDED.name} --address {ADDED_ADDRESS}/24 {options}')


@action('routine', 25, lambda s, p: is_idle_and_isolated(s, p) and has_added(s), via=HOST)
def remove_service(s, _):
    s.settle(lambda seen, statuses: check_healthy(statuses))
    change_services(s, f'remove {ADDED.name}')
    s.expect([ADDED.name], None)


# ---- System services ----


@action('node', 6, on=any_node)
def restart_holdfast(s, p):
    with s.undisturbed([g for g in s.notes.groups if s.notes.maintenance(g) == CERTAIN]):
        s.shell(p.node, f'systemctl restart {s.rig.unit(p.node)}')


@action('node', 3, on=any_node)
def upgrade(s, p):
    """Does what the package's postinst script does: a hot restart, or a restart of the witness."""
    is_daemon = p.node in s.rig.daemons
    restart = 'holdfastd --hand-over' if is_daemon else 'systemctl restart holdfast-witness'
    with s.undisturbed([] if s.edit else groups_at_rest(s)):
        s.shell(p.node, f'systemctl daemon-reload; {restart}')


@action('command', 3, is_complete, on=HOST, what=('dbus', 'dbus', 'systemd-journald', 'systemd'))
def restart_system_service(s, p):
    with s.undisturbed(groups_at_rest(s)):
        verb = 'daemon-reexec' if p.what == 'systemd' else f'restart {p.what}'
        s.shell(p.node, f'systemctl {verb}')


# ---- Nodes and the whole cluster ----


def run_until_rebooted(s, nodes, command, is_power_off=False):
    """Calls `command`, and waits for the nodes to boot again if it has had that effect."""
    boots = dict(s.rig.boots)

    def have_booted():
        for node in nodes:
            s.rig.power_on(node, 0 if is_power_off else FENCE_TIMEOUT)
        return all(s.rig.boots[node] > boots[node] for node in nodes)

    def is_going_down():
        return any(not s.rig.status(node) for node in nodes) or have_booted()

    # A command also fails if its own node shuts down before it has printed the result.
    if not command():
        s.pause(3, is_going_down)
        if not is_going_down():
            return
    s.wait(f'{", ".join(nodes)} to reboot', have_booted)


@action(
    'node',
    5,
    reaches_all_nodes,
    on=any_node,
    by=('systemctl', 'systemctl', 'holdfast', 'lock'),
    **SIGNALLED,
)
def reboot(s, p):
    if p.by == 'lock' and not s.insist('may reboot --take', p.node):
        s.holdfast('may reboot --release', p.node)
    elif p.by == 'holdfast':
        command = f'node reboot {p.node} --yes --force --no-wait'
        run_until_rebooted(s, [p.node], lambda: s.holdfast(command))
    else:
        run_until_rebooted(s, [p.node], lambda: s.shell(p.node, 'systemctl reboot'))


@action('node', 1, on=HOST, **SIGNALLED)
def take_reboot_lock(s, p):
    s.holdfast('may reboot --take', p.node)
    s.holdfast('may reboot --release', p.node)


@action('node', 2, reaches_all_nodes, on=any_node, **SIGNALLED)
def stop_node(s, p):
    is_stopped = s.insist(f'node stop {p.node} --yes --force {WAIT}', s.console(avoid=p.node))
    start = f'node start {p.node} {WAIT}'
    s.begin_outage(p.node, lambda: s.holdfast(start, p.node), lambda: is_stopped, is_planned=True)


@action('node', 2, reaches_all_nodes, on=any_node, by=('systemctl', 'holdfast'))
def shut_down_node(s, p):
    if p.by == 'systemctl':
        s.shell(p.node, 'systemctl poweroff')
    elif not s.holdfast(f'node shutdown {p.node} --yes --force --no-wait', s.console(p.node)):
        return
    s.begin_power_outage(p.node, is_planned=True)
    boots = s.rig.boots[p.node]
    s.wait(
        f'{p.node} to power off', lambda: not s.rig.has_power(p.node) or s.rig.boots[p.node] > boots
    )


@action('node', 2, reaches_all_nodes, by=('stop', 'stop', 'reboot', 'shutdown'), **SIGNALLED)
def restart_cluster(s, p):
    s.doubt('stopped')
    if p.by == 'stop':
        s.insist(f'cluster stop --yes {WAIT}')
        s.holdfast(f'cluster start {WAIT}')
    else:
        command = f'cluster {p.by} --yes --no-wait'
        run_until_rebooted(s, s.rig.daemons, lambda: s.holdfast(command), p.by == 'shutdown')


def allows_replacement(s, _):
    """`node replace` succeeds only if the cluster becomes healthy, apart from planned work."""
    return not s.edit and all(kind in ('standby', 'stopped') for kind, _ in s.notes.settings)


@action('node', 1, allows_replacement, on=any_node)
def replace_node(s, p):
    (fence_off if s.rig.has_fencing else cut_power)(s, p)
    s.settle()
    s.rig.die(p.node)
    s.rig.erase_holdfast(p.node)
    s.rig.boot(p.node)
    s.join(p.node, f'holdfast node replace {p.node}', '--witness' * (p.node not in s.rig.daemons))
    s.notes.outage = None


@action('node', 2, has_fencing, on=HOST)
def fence_off(s, p):
    def repair():
        s.holdfast(f'fence on {p.node}', s.console(avoid=p.node))
        s.power_on(p.node)

    s.holdfast(f'fence off {p.node} --yes', s.console(avoid=p.node))
    s.begin_outage(p.node, repair, lambda: not s.rig.has_power(p.node))


@action('node', 2, has_fencing, on=HOST, by=('reset', 'cycle', 'test'), **SIGNALLED)
def power_cycle(s, p):
    command = f'fence {p.by} {p.node} --yes' + ' --power-cycle' * (p.by == 'test')
    run_until_rebooted(s, [p.node], lambda: s.holdfast(command, s.console(avoid=p.node)))


@action('command', 10, lambda s, p: s.notes.outage and not s.rig.has_power(s.notes.outage.node))
def confirm_off(s, _):
    s.holdfast(f'fence confirm {s.notes.outage.node} --i-checked-that-it-is-off')


# ---- Faults ----


@action('undo', 70, lambda s, p: s.notes.outage)
def repair(s, _):
    notes = s.notes
    notes.outages()[-1].repair()
    if notes.second_outage:
        notes.second_outage = None
    else:
        notes.outage, notes.is_forced = None, False


def repair_if_brief(s, p):
    if hasattr(p, 'lasting'):
        s.pause(float(p.lasting))
        repair(s, p)


@action('fault', 2, on=any_node, lasting=LASTING)
def cut_power(s, p):
    s.rig.die(p.node)
    s.begin_power_outage(p.node)
    repair_if_brief(s, p)


@action('fault', 1, on=any_node, lasting=LASTING)
def crash_kernel(s, p):
    s.rig.crash(p.node)
    s.begin_power_outage(p.node)
    repair_if_brief(s, p)


def pull_cables(s, p, links, is_symmetric):
    def plug():
        s.rig.set_cables(p.node, links, True)
        for node in s.rig.names:  # A node that has lost a fence race may have stayed off.
            s.power_on(node, FENCE_TIMEOUT)

    s.rig.set_cables(p.node, links, False)
    s.begin_outage(p.node, plug, lambda: True, is_symmetric)
    repair_if_brief(s, p)


@action('fault', 2, on=any_node, lasting=LASTING)
def unplug(s, p):
    pull_cables(s, p, (0, 1), s.rig.has_fencing)


@action('fault', 2, lambda s, p: s.rig.heartbeat_link, on=any_node, lasting=LASTING)
def cut_heartbeats(s, p):
    pull_cables(s, p, (s.rig.heartbeat_link,), s.rig.has_fencing)


def hang(s, p, resume):
    """The hang ends early if the node is reset, or systemd replaces the daemon."""
    freeze = Freeze(p.node, s.rig.find_daemon(p.node), lib.Watch.now())
    s.freezes.append(freeze)

    def end():
        resume()
        freeze.until = lib.Watch.now()
        s.power_on(p.node, FENCE_TIMEOUT)

    s.begin_outage(p.node, end, lambda: s.rig.find_daemon(p.node) in (freeze.pid, None))
    repair_if_brief(s, p)


@action('fault', 1.5, on=any_node, lasting=LASTING)
def hang_node(s, p):
    s.rig.set_frozen(p.node, True)
    hang(s, p, lambda: s.rig.set_frozen(p.node, False))


@action('fault', 1.5, on=any_node, lasting=LASTING)
def hang_daemon(s, p):
    s.rig.send_signal(s.rig.find_daemon(p.node), signal.SIGSTOP)
    hang(s, p, lambda: s.rig.send_signal(s.rig.find_daemon(p.node), signal.SIGCONT))


@action('fault', 8, on=any_node)
def kill_daemon(s, p):
    s.rig.send_signal(s.rig.find_daemon(p.node), signal.SIGKILL)


@action('fault', 1.5, on=HOST, which=range(8))
def kill_helper(s, p):
    helpers = sorted(entry for entry in s.rig.holdfast_processes(p.node) if entry[0] != 'holdfastd')
    if helpers:
        name, pid = helpers[int(p.which) % len(helpers)]
        s.note(f'kills {name} on {p.node}')
        s.rig.send_signal(pid, signal.SIGKILL)


def is_watched(s, p):
    """Holdfast cannot watch the processes of an exec resource that it has not started."""
    instance = s.ledger.newest.get(p.resource)
    if not instance or instance.is_by_hand and s.rig.resources[p.resource].kind == 'exec':
        return False
    return is_movable(s, p)


def signal_service(s, p, name):
    s.shell(p.node, f'kill -{name} $(cat /run/{p.resource}.pid)')


@action('service-fault', 3, is_watched, resource=any_resource)
def kill_service(s, p):
    signal_service(s, p, 'KILL')


def has_health_check(s, p):
    checked = ['store'] if s.notes.subjects('suspended') else ['store', 'app']
    return p.resource in checked and is_movable(s, p)


@action('service-fault', 3, has_health_check, resource=any_resource)
def hang_service(s, p):
    signal_service(s, p, 'STOP')


# ---- Attacks on isolation ----


def drop_frames(s, p, sides, links):
    s.begin_outage(p.node, s.rig.drop_frames([p.node], sides, links), lambda: True)


def lose_daemon(s, p):
    """Kills the daemon, and keeps systemd from restarting it."""
    unit = s.rig.unit(p.node)
    directory = f'/run/systemd/system/{unit}.service.d'
    s.shell(
        p.node,
        f'mkdir -p {directory}; printf "[Service]\\nRestart=no\\n" >{directory}/soak.conf; '
        'systemctl daemon-reload',
    )
    kill_daemon(s, p)
    script = f'rm {directory}/soak.conf; systemctl daemon-reload; systemctl start {unit}'
    s.begin_outage(p.node, lambda: s.shell(p.node, script), lambda: True)


def restart_daemon(s, p):
    kill_daemon(s, p)
    s.begin_outage(p.node, lambda: s.power_on(p.node), lambda: False)


def stop_daemon(s, p):
    s.shell(p.node, f'systemctl stop --no-block {s.rig.unit(p.node)}')
    script = f'systemctl start --no-block {s.rig.unit(p.node)}'
    s.begin_outage(p.node, lambda: s.shell(p.node, script), lambda: True)


def lose_clients(s, p):
    """The node keeps its lease, so it stops its services while their data is still queued."""
    pull_cables(s, p, (0,), False)
    if hasattr(p, 'stop'):  # No node may take over before the stop has ended.
        s.pause(2)
    elif not hasattr(p, 'brief'):
        s.wait('the address to move', lambda: s.observe().nodes.get('ip') not in (None, p.node))


# These faults end the node's lease, so the other node must take over even if a stop hangs.
LEASE_FAULTS = {
    'power': cut_power,
    'cables': unplug,
    'heartbeats': cut_heartbeats,
    'dead-ports': lambda s, p: drop_frames(s, p, ('iifname', 'oifname'), (0, 1)),
    'inbound': lambda s, p: drop_frames(s, p, ('oifname',), (1,)),
    'outbound': lambda s, p: drop_frames(s, p, ('iifname',), (0, 1)),
    'hung-node': hang_node,
    'hung-daemon': hang_daemon,
    'lost-daemon': lose_daemon,
}
FAULTS = {
    **LEASE_FAULTS,
    'killed-daemon': restart_daemon,
    'stopped-daemon': stop_daemon,
    'client-cable': lose_clients,
}
STOP_TIMEOUT = 8  # seconds, as in the rigs
# For how many seconds a stop continues to hang after the repair.
STOP_OVERRUN = {'hangs': 0.7, 'times-out': 9}


def start_command(s, p):
    """Starts the step's `group move` or `config apply`, and lets it run for a moment."""
    name, _, delay = p.during.partition('@')
    command = f'holdfast group move {p.group} --wait --timeout 2s'
    if name == 'apply':
        change = types.SimpleNamespace(change='comment')
        s.rig.path(s.console(), '/root/new.conf').write_text(change_config(s, change))
        command = 'holdfast config apply --yes new.conf'
    s.note(f'{s.console()}# {command} &')
    process = s.rig.start_shell(s.console(), command)
    s.pause(float(delay))
    return process


def end_hanging_stops(s, p):
    s.pause(STOP_OVERRUN[p.stop])
    s.note(f'ends the hanging stops on {p.node}')
    if p.stop == 'hangs':
        s.rig.path(p.node, HANG_STOP).unlink(missing_ok=True)
    else:  # A failed stop needs an administrator, who resets the node.
        s.rig.die(p.node)
        s.power_on(p.node)


def is_healthy(s):
    statuses = map(s.rig.status, s.rig.daemons)
    return all(status and status['verdict']['level'] == 'healthy' for status in statuses)


def count_takeovers(s, before):
    for name, old in before.items():
        new = s.ledger.newest[name]
        if new.node != old.node:
            is_alive = old.last_write > new.started
            s.counts['takeovers of a service' + ' that was still running' * is_alive] += 1


@action(
    'fault',
    10,
    is_idle_and_isolated,
    fault=(*FAULTS, 'hung-daemon', 'heartbeats'),
    on=('owner',) * 8 + ('peer', 'witness'),
    stop=[None] * 16 + ['hangs'] * 7 + ['times-out'],
    during=[None] * 10 + [f'{name}@{delay}' for name in ('move', 'apply') for delay in DELAYS],
    via=HOST,
    # about when the lease, stall_timeout, failover_delay or park_timeout ends
    brief=(None,) * 12 + (0.2, 0.3, 0.4, 1.1, 1.3, 1.4, 6.3),
)
def disrupt(s, p):
    """Injects and repairs one fault, perhaps during a command and with stops that hang."""
    before, stop, began = dict(s.ledger.newest), getattr(p, 'stop', None), time.monotonic()
    if stop:
        s.rig.path(p.node, HANG_STOP).touch()
    command = hasattr(p, 'during') and start_command(s, p)
    s.note(f'injects {p.fault} on {p.node}')
    FAULTS[p.fault](s, p)
    if hasattr(p, 'brief'):
        s.pause(float(p.brief))
    elif p.fault in LEASE_FAULTS:
        s.settle()
    elif p.fault == 'stopped-daemon':
        s.pause(2, lambda: not s.rig.find_daemon(p.node))
    s.note(f'repairs {p.node}')
    repair(s, p)
    if stop:
        end_hanging_stops(s, p)
    # On a busy machine, the stop has timed out by now. Holdfast repeats it after 30 s (G15).
    if stop == 'hangs' and time.monotonic() - began > STOP_TIMEOUT:
        s.wait_up_to(30, lambda: is_healthy(s))
    if command:
        s.wait('the command to end', lambda: command.poll() is not None)
        s.note(f'    {command.communicate()[0].strip()}')
    s.settle(lambda seen, statuses: check_healthy(statuses))
    s.counts[f'faults: {p.fault}'] += 1
    s.counts[f'faults with a stop that {stop}'] += bool(stop)
    s.counts['faults during a command'] += bool(command)
    count_takeovers(s, before)


# ---- The end of a run ----


@action('undo', 0)
def restore(s, _):
    """Repairs and undoes everything. The cluster must then become healthy."""
    undo_steps = [
        Step(name, {'group': group, 'services': 'leave'})
        for name in (
            'repair repair revert-file end-maintenance unstandby unfail-monitor resume-monitor '
            'reset-timeouts start-group start-resources'
        ).split()
        for group in s.notes.groups
    ]
    for step in undo_steps:
        if step.applies(s):
            step.run(s)
    s.settle(lambda seen, statuses: check_healthy(statuses))
    s.redundancy.wait_for_silence()


# The factors from which a run chooses one for each action. A fault takes up to four steps, because
# it is repaired and repeated.
SCALES = {
    'command': (0, 1, 1, 3),
    'routine': (1, 2),
    'undo': (1,),
    'node': (0, 1, 1, 3),
    'fault': (0, 0.5, 0.5, 1.5),
    'service-fault': (0, 1, 1, 3),
    'voters': (0, 1, 1, 3),
}


class Generator:
    """Chooses steps at random, with three biases that make deep states likely.

    Each run scales the weights differently, and omits some actions ("swarm testing"). Consecutive
    steps mostly concern the same group. While the administrator is in the middle of a job, that is
    in maintenance mode or with an edited file, the group stays the same, and nodes fail and restart
    more often.
    """

    def __init__(self, seed, without=(), only=()):
        self.random = random.Random(f'steps {seed}')
        self.weights = {
            name: entry.weight * self.random.choice(SCALES[entry.kind])
            for name, entry in ACTIONS.items()
        }
        self.weights.update(dict.fromkeys(without, 0))
        if only:
            self.weights = {name: ACTIONS[name].weight for name in only}
        self.group = None
        self.fault = None  # the last fault, until it has been repeated

    def draw(self, s):
        is_busy = s.edit or s.notes.subjects('maintenance')
        weights = [
            weight * (2.5 if is_busy and ACTIONS[name].kind in ('node', 'fault') else 1)
            for name, weight in self.weights.items()
        ]
        name = self.random.choices(list(self.weights), weights)[0]
        is_same = self.group and self.random.random() < (0.95 if is_busy else 0.6)
        parameters = {'group': self.group if is_same else self.random.choice(s.notes.groups)}
        for key, values in ACTIONS[name].choices.items():
            values = values(s, parameters['group']) if callable(values) else values
            if (value := self.random.choice(values)) is not None:
                parameters[key] = str(value)
        return Step(name, parameters)

    def next_step(self, s):
        if self.fault and not s.notes.outage:
            step, self.fault = self.fault, None
            if step.applies(s):
                return step
        while not (step := self.draw(s)).applies(s):
            pass
        self.group = step.parameters['group']
        if ACTIONS[step.action].kind.endswith('fault') and not self.fault:
            self.fault = step
        return step
