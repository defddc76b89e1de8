# SPDX-License-Identifier: GPL-3.0-or-later
"""The cutover steps for keepalived and Pacemaker, used by `holdfast cutover`.

Both follow docs/design/cutover.md, so that a group never runs on two machines at once.
"""
import contextlib
import ctypes
import glob
import os
import re
import shlex
import signal
import socket
import struct
import subprocess
import time

from . import address_watch, local_machine
from .keepalived import REASONS, walk_lines
from .keepalivedconf import KEEPALIVED_DIR
from .owners import format_duration
from .reachability import find_duplicate
from .target import Commented, parse_unicast_address, sanitize_name, split_command_line
from .virtualmac import find_virtual_mac
from .vrrpscripts import controls_keepalived

TIMEOUT_S = 60
ADDRESS_REPAIR_S = 10  # the time for Holdfast to restore an address that keepalived removed
STOP_SCRIPT_KEYWORDS = (
    'notify_stop',
    'notify',
    'shutdown_script',
    'notify_fifo_script',
    'vrrp_notify_fifo_script',
)
# Settings that take effect only while keepalived runs, and that Holdfast does not replace.
LOST_KEYWORDS = 'virtual_server', 'static_ipaddress', 'static_routes', 'static_rules'
# The exit status of scripts/keepalived-status is STATUS_BASE plus these flags.
STATUS_BASE, RUNNING, ENABLED = 10, 1, 2
RESET_WARNING = 'resets the open TCP connections of floating IPs, unless reset_connections = false'
OCF_ROOT_DIR = '/usr/lib/ocf'
VRRP, OUTGOING, ALL_PACKETS, ATTACH_FILTER = 112, 4, 3, 26


class CutoverAborted(Exception):
    """The cutover cannot continue. Running services keep running."""


def unwrap_value(value):
    return value.value if isinstance(value, Commented) else value


def sort_groups_by_dependency(groups):
    """Returns the group names in start order, each after the groups that it waits for."""
    done = []
    while len(done) < len(groups):
        ready = [
            name
            for name in groups
            if name not in done
            and not set(groups[name].get('start_after', [])) & set(groups) - set(done)
        ]
        done += ready or [name for name in groups if name not in done]
    return done


def format_manual_cutover_steps(groups):
    """Returns instructions for a manual cutover from CLUSTERPRO X. They are untested and based on
    its documentation, so to be safe they stop one cluster before starting the other."""
    names = sort_groups_by_dependency(groups)

    def order(verb, wanted):
        return ' && '.join(f'holdfast group {verb} {name} --wait' for name in wanted)

    return '\n'.join(
        (
            'the cutover from CLUSTERPRO X is manual. Run these steps as root:',
            '  1. On one node: clpcl -t -a. This stops the cluster and its services on all nodes',
            '  2. On every node, when clpstat shows no server online: systemctl disable clusterpro',
            '  3. On every node: systemctl enable --now holdfast',
            '  4. On one node, if holdfast status shows the groups as stopped: '
            f'{order("start", names)}',
            'To roll back:',
            f'  1. On one node: {order("stop", reversed(names))}',
            '  2. On every node: systemctl disable --now holdfast',
            '  3. On every node: systemctl enable clusterpro. Then on one of them: clpcl -s -a',
        )
    )


def run_command(*words):
    return subprocess.run(
        words, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )


@contextlib.contextmanager
def undo_on_failure(undo, outcome, command):
    """Calls `undo` if the block fails for any reason, and then raises CutoverAborted. `outcome`
    describes the restored state, and `command` restores it by hand."""
    try:
        yield
    except Exception as error:
        try:
            undo()
        except Exception as second:  # pylint: disable=broad-except
            raise CutoverAborted(
                f'{error}. The rollback also failed: {second}. Correct this, and then run: '
                f'{command}'
            ) from None
        raise CutoverAborted(f'{error}. {outcome}') from None


def find_processes(*words):
    """Returns the /proc directories of the processes whose arguments include `words` in order.

    Processes in other network namespaces, such as those of containers, belong to other nodes.
    """
    found, wanted = [], os.fsencode('\0'.join(['', *words, '']))
    for directory in glob.glob('/proc/[0-9]*'):
        with contextlib.suppress(OSError), open(f'{directory}/cmdline', 'rb') as file:
            matches = wanted in b'\0' + file.read()
            if matches and os.path.samefile(f'{directory}/ns/net', '/proc/self/ns/net'):
                found.append(directory)
    return found


def find_waiting_notify_calls(group):
    """Returns the pids of the group's notify calls that wait in vrrpscripts.CUTOVER_GUARD."""
    found = []
    for directory in find_processes('until-cutover'):
        with contextlib.suppress(OSError), open(f'{directory}/environ', 'rb') as file:
            if f'HOLDFAST_GROUP={group}'.encode() in file.read().split(b'\0'):
                found.append(int(os.path.basename(directory)))
    return found


class VrrpAdvertSniffer:
    """Detects from outgoing VRRP advertisements which virtual routers this node is the master
    of."""

    def __init__(self):
        accept = (
            (0x30, 0, 0, 9),
            (0x15, 2, 0, VRRP),
            (0x30, 0, 0, 6),
            (0x15, 0, 1, VRRP),
            (0x6, 0, 0, 0xFFFF),
            (0x6, 0, 0, 0),
        )
        # The filter accepts only VRRP over IPv4 or IPv6, so that a busy network causes no load.
        code = b''.join(struct.pack('HBBI', *one) for one in accept)
        buffer = ctypes.create_string_buffer(code)
        self.sock = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ALL_PACKETS))
        self.sock.setsockopt(
            socket.SOL_SOCKET,
            ATTACH_FILTER,
            struct.pack('HL', len(accept), ctypes.addressof(buffer)),
        )

    def wait(self, wanted, seconds):
        """Returns whether this node advertises all `wanted` virtual routers within `seconds`."""
        seen, end = set(), time.monotonic() + seconds
        while wanted - seen and time.monotonic() < end:
            self.sock.settimeout(max(0.001, end - time.monotonic()))
            try:
                data, (_, _, direction, *_) = self.sock.recvfrom(2048)
            except socket.timeout:  # not a TimeoutError before Python 3.10
                break
            head = 40 if data[0] >> 4 == 6 else (data[0] & 15) * 4
            if direction == OUTGOING and len(data) > head + 2 and data[head + 2]:
                seen.add((data[0] >> 4, data[head + 1]))
        return not wanted - seen


class Keepalived:
    """Cutover from keepalived. All groups are handed over together by stopping the service, because
    keepalived cannot release a single VRRP instance."""

    title = 'keepalived'

    def __init__(self, holdfast, source, groups, partly, _lock):
        if partly:
            raise CutoverAborted(
                'a cutover from keepalived must include all groups. Repeat the command without '
                'group names'
            )
        self.holdfast, self.groups, self.here = (
            holdfast,
            groups,
            sanitize_name(local_machine.local_host_name()),
        )
        own = source.nodes.index(self.here) if self.here in source.nodes else 0
        self.instances, self.lines = source.instances[own], list(walk_lines(source.roots[own]))
        self.addresses = {
            address for one in self.instances for address, *_ in one.addresses + one.more
        }
        nodes = {
            node
            for name, group in holdfast.groups().items()
            if name in groups
            for node in group['nodes']
        }
        if self.here not in nodes:
            raise CutoverAborted(
                f'{self.here} is not a node of these groups. Run this command on '
                f'{" or ".join(sorted(nodes))}'
            )
        self.others, self.started = sorted(nodes - {self.here}), []
        self.has_foreign_master = False
        self.probe_keepalived_nodes()

    def probe_keepalived_nodes(self):
        """Finds out on which nodes keepalived runs, and on which it is enabled at boot."""
        states = {
            node: self.holdfast.run_remote_script(node, 'keepalived-status') for node in self.others
        }
        script = os.path.join(os.path.dirname(__file__), '..', 'scripts', 'keepalived-status')
        states[self.here] = run_command('sh', script).returncode
        for node, status in states.items():
            if status not in range(STATUS_BASE, STATUS_BASE + RUNNING + ENABLED + 1):
                raise CutoverAborted(
                    f'cannot determine whether keepalived is running on {node}: the script '
                    f'keepalived-status exited with status {status}'
                )
        self.runs = [node for node in self.others if states[node] - STATUS_BASE & RUNNING]
        self.runs_here = bool(states[self.here] - STATUS_BASE & RUNNING)
        self.enabled = [node for node, status in states.items() if status - STATUS_BASE & ENABLED]

    def nodes_to_stop(self):
        """Returns the other nodes on which keepalived runs, or would run after a reboot."""
        return [node for node in self.others if node in self.runs or node in self.enabled]

    def choose_node(self, _current):
        return self.here if self.runs_here else None

    @staticmethod
    def run_systemctl(*verbs):
        return run_command('systemctl', '--quiet', *verbs, 'keepalived').returncode

    def local_virtual_addresses(self):
        kernel = address_watch.NetlinkMonitor()
        kernel.sock.close()
        return {address for address, _ in kernel.addresses} & self.addresses

    def locate_group(self, name, _ours):
        wanted = {
            unwrap_value(resource['address']).partition('/')[0]
            for resource in self.groups[name]['resources']
            if resource['type'] == 'fip'
        }
        if self.runs_here and (wanted <= self.local_virtual_addresses() or not self.runs):
            return self.here
        return self.runs[0] if len(self.runs) == 1 else 'another node' if self.runs else None

    def is_cutover_complete(self, back):
        return (
            self.runs_here and self.runs == self.others and len(self.enabled) > len(self.others)
            if back
            else not self.runs_here and not self.runs and not self.enabled
        )

    def takeover_seconds(self):
        """Returns the seconds that the local keepalived needs to take over a free address."""
        return max(
            (256 - one.priority) / 256 * (self.interval(one) if one.version == '3' else 1)
            for one in self.instances
        )

    @staticmethod
    def interval(instance):
        text = instance.line.value('advert_int', '1')
        return float(text) if re.fullmatch(r'\d+(\.\d+)?', text) else 1

    def describe_steps(self, back, state):
        """Returns a human-readable list of the steps. Raises CutoverAborted if they are
        impossible."""
        if (
            self.runs
            and not self.runs_here
            and (not back or any(manager != 'holdfast' for manager, _ in state.values()))
        ):
            raise CutoverAborted(
                f'keepalived is not running on this node. Run this command on {self.runs[0]}'
            )
        if back:
            away = [
                name
                for name, (manager, node) in state.items()
                if manager == 'holdfast' and node != self.here
            ]
            return [
                *(f'move group {name} to {self.here}' for name in away),
                f'start keepalived on {self.here}, and wait until it is master',
                'stop the groups in Holdfast (outage: about '
                f'{format_duration(self.takeover_seconds() + 0.05)})',
                *(f'start keepalived on {node}' for node in self.others),
                f'warning: stopping the groups {RESET_WARNING}',
            ]
        self.check_addresses()
        self.check_unicast_peers()
        missing = (
            sorted(self.addresses - self.local_virtual_addresses())
            if self.runs_here and self.runs
            else []
        )
        if missing and len(missing) == len(self.addresses):
            raise CutoverAborted(
                f'{self.here} is not the keepalived master for {missing[0]}. Nothing was changed. '
                'Run this command on the master to avoid an outage'
            )
        return [
            *(f'stop and disable keepalived on {node}' for node in self.nodes_to_stop()),
            *(
                [
                    f'wait until keepalived moves {", ".join(missing)} to {self.here} (outage: '
                    f'about {format_duration(self.takeover_seconds() + 0.05)})'
                ]
                if missing
                else []
            ),
            f'start the groups in Holdfast on {self.here} (no outage)',
            *([f'stop keepalived on {self.here} (outage: about 50 ms)'] if self.runs_here else []),
            *(f'warning: {text}' for text in self.list_warnings()),
        ]

    def list_warnings(self):
        if self.runs_here:
            yield f'undoing a failed cutover {RESET_WARNING}'
        for line in self.lines:
            if line.key in STOP_SCRIPT_KEYWORDS:
                yield (
                    f'keepalived runs {line.rest()} ({line.key}) when it stops, which may '
                    'interrupt the service. Afterwards, Holdfast runs the MASTER script (if any) '
                    'on this node. No script is run on the other nodes'
                )
            if line.key in LOST_KEYWORDS:
                yield f'{line.key} in {line.file}:{line.number}: {REASONS[line.key]}'
            is_script = line.key == 'script' or line.key.startswith('notify')
            if is_script and controls_keepalived(line.rest(), KEEPALIVED_DIR):
                yield (
                    f'{line.rest()} refers to keepalived. Review this script: after the cutover, '
                    'stopping keepalived no longer moves the addresses, and starting keepalived '
                    'makes them active on two nodes'
                )

    def check_addresses(self):
        """Checks that Holdfast has each of keepalived's addresses, with the same virtual MAC."""
        for line in self.lines if self.runs_here else []:
            if line.key == 'use_ipvlan':
                raise CutoverAborted(
                    f'{line.file}:{line.number}: use_ipvlan is not supported. Nothing was changed. '
                    'Remove it on all nodes, restart keepalived, and run this command again'
                )
        ours = {
            one['provides']: one.get('virtual_mac') for one in self.holdfast.status()['resources']
        }
        for instance in self.instances:
            for entry in instance.addresses + instance.more:
                mac, address = find_virtual_mac(instance, entry), entry[0]
                if address not in ours:
                    raise CutoverAborted(
                        f'Holdfast has no floating IP {address}. Nothing was changed. Import the '
                        'current keepalived.conf'
                    )
                if mac and ours[address] != mac:
                    raise CutoverAborted(
                        f'keepalived uses a virtual MAC address for {address}. Nothing was '
                        f'changed. Set virtual_mac = "{mac}" for this floating IP'
                    )

    def check_unicast_peers(self):
        """Refuses a peer on which the cutover cannot stop keepalived. Holdfast knows only the
        heartbeat addresses of a node, so each node may account for one unknown address."""
        node_of = {
            parse_unicast_address(address): node['name']
            for node in self.holdfast.status()['nodes']
            for address in node['addresses']
        }
        kernel = address_watch.NetlinkMonitor()
        kernel.sock.close()
        node_of.update({address: self.here for address, _ in kernel.addresses})
        for instance in self.instances if self.runs_here else []:
            peers = {
                parse_unicast_address(line.words[0])
                for block in instance.line.all('unicast_peer')
                for line in block.block or []
            } - {None}
            unknown = sorted(peers - set(node_of))
            unmatched = set(self.others) - {node_of.get(peer) for peer in peers}
            foreign = sorted(
                peer for peer in peers if node_of.get(peer) not in (None, self.here, *self.others)
            ) or (unknown if len(unknown) > len(unmatched) else [])
            if foreign:
                raise CutoverAborted(
                    f'vrrp_instance {instance.name}: unicast_peer {" or ".join(foreign)} is not a '
                    'node of the groups, and would become master. Nothing was changed. Add that '
                    'host to the groups, or stop keepalived there and remove it from unicast_peer'
                )

    def require_single_owner(self):
        """Waits until any remaining VRRP backup has become master, which takes less than four
        advertisement intervals, and raises CutoverAborted if one has."""
        if address := find_duplicate(self.addresses, 4 * max(map(self.interval, self.instances))):
            self.has_foreign_master = True
            raise CutoverAborted(
                f'{address} is also active on another host after keepalived stopped on '
                f'{self.here}. Stop keepalived on the VRRP backups that are not nodes of the groups'
            )

    def wait_for_local_addresses(self, seconds):
        end = time.monotonic() + seconds
        while self.local_virtual_addresses() != self.addresses and time.monotonic() < end:
            time.sleep(0.02)
        return self.local_virtual_addresses() == self.addresses

    def run_script_or_abort(self, node, script):
        if self.holdfast.run_remote_script(node, script):
            raise CutoverAborted(f'script {script} failed on {node}. See the journal of that node')

    def cut_over(self, state, require_answers):
        with undo_on_failure(
            self.restore_keepalived,
            'The cutover was rolled back to keepalived'
            if self.runs_here
            else 'The groups that this command started have been stopped',
            'holdfast cutover --back',
        ):
            for node in self.nodes_to_stop():
                self.run_script_or_abort(node, 'keepalived-stop')
            if self.runs_here and not self.wait_for_local_addresses(self.election_seconds()):
                raise CutoverAborted(f'keepalived did not move all addresses to {self.here}')
            self.replace_local_keepalived(state)
            if self.runs_here:
                self.require_single_owner()
            require_answers(ADDRESS_REPAIR_S)
        self.runs, self.runs_here = [], False

    def election_seconds(self):
        """Returns how long to wait for the local keepalived to become master."""
        return 5 + 5 * max(map(self.interval, self.instances))

    def replace_local_keepalived(self, state):
        # Disable keepalived before Holdfast starts a group, so that a sudden reboot cannot start
        # both.
        if self.run_systemctl('disable') and self.here in self.enabled:
            raise CutoverAborted(f'cannot disable keepalived on {self.here}')
        node = [self.here] if self.runs_here else []
        # The MASTER call of an interrupted cutover may have timed out since. After a failed
        # rollback, keepalived's BACKUP or FAULT script has run after that call.
        not_notified = [
            name
            for name in self.groups
            if state[name][0] == 'both' and not find_waiting_notify_calls(name)
        ]
        for name in sort_groups_by_dependency(self.groups):
            if state[name][0] in ('old', 'nobody'):
                self.started.append(name)
                self.holdfast.run_group_command('start', name, *node)
        self.holdfast.require_online(self.groups, *node)
        if not self.runs_here:
            return
        if self.run_systemctl('stop'):
            raise CutoverAborted(f'cannot stop keepalived on {self.here}')
        if not self.wait_for_local_addresses(ADDRESS_REPAIR_S):
            raise CutoverAborted(f'Holdfast did not restore all addresses on {self.here}')
        self.run_master_scripts_last(not_notified)

    def run_master_scripts_last(self, not_notified):
        """Runs the MASTER scripts where a script of keepalived would otherwise run last.
        keepalived does not wait for its stop scripts, so they can outlast Holdfast's own call."""
        commands = [
            split_command_line(line.words[1])[0]
            + (['INSTANCE', line.parent.rest(), 'STOP'] if line.key == 'notify' else [])
            for line in self.lines
            if line.key in STOP_SCRIPT_KEYWORDS and line.rest().strip()
        ]
        names, end = not_notified, time.monotonic() + TIMEOUT_S
        while any(find_processes(*words) for words in commands) and time.monotonic() < end:
            names = self.groups
            time.sleep(0.05)
        for name in names:
            if notify := self.groups[name].get('notify'):
                variables = 'HOLDFAST_TO=online', f'HOLDFAST_NODE={self.here}'
                # No pipes, because a service that the script starts would keep them open.
                subprocess.call(['env', *variables, 'timeout', str(TIMEOUT_S), *notify], cwd='/')

    def start_local_keepalived(self):
        """Starts keepalived beside Holdfast, and waits until it is the master of all instances."""
        adverts = VrrpAdvertSniffer()
        wanted = {
            (6 if one.addresses and ':' in one.addresses[0][0] else 4, int(one.id))
            for one in self.instances
            if one.id.isdigit()
        }
        if self.run_systemctl('start') or not adverts.wait(wanted, self.election_seconds()):
            raise CutoverAborted(
                f'keepalived did not become master on {self.here} (see: journalctl -u keepalived)'
            )

    def stop_groups(self, names):
        known = self.holdfast.groups()
        for name in reversed(sort_groups_by_dependency(self.groups)):
            group = known[name]
            if name in names and (group['current'] or group['target_state'] != 'offline'):
                self.holdfast.run_group_command('stop', name)
                # A delayed MASTER call would otherwise run whenever keepalived next stops.
                for pid in find_waiting_notify_calls(name):
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGUSR1)

    def restart_keepalived(self, running, enabled):
        """Starts and enables keepalived on the given nodes. Holdfast must have stopped its groups,
        or an address could get two owners, at once or after a reboot."""
        if self.here in enabled and self.run_systemctl('enable'):
            raise CutoverAborted(f'cannot enable keepalived on {self.here}')
        for node in self.others:
            if node in running:
                self.run_script_or_abort(node, 'keepalived-start')
            if node in enabled:
                self.run_script_or_abort(node, 'keepalived-enable')

    def restore_keepalived(self):
        """Undoes a failed cutover."""
        if self.has_foreign_master:
            # The local keepalived may remain a backup, and waiting would prolong the conflict.
            self.stop_groups(self.groups)
            if self.run_systemctl('start'):
                raise CutoverAborted(f'cannot start keepalived on {self.here}')
        elif self.runs_here and self.run_systemctl('is-active'):
            self.start_local_keepalived()
        self.stop_groups(self.groups if self.runs_here else self.started)
        self.restart_keepalived(self.runs, self.enabled)

    def roll_back_cutover(self, state, require_answers):
        ours = [name for name in self.groups if state[name][0] in ('holdfast', 'both')]

        def restore_holdfast():
            self.probe_keepalived_nodes()
            for node in self.nodes_to_stop():
                self.run_script_or_abort(node, 'keepalived-stop')
            known, manager = self.holdfast.groups(), 'both' if self.runs_here else 'holdfast'
            self.replace_local_keepalived(
                {name: (manager if known[name]['current'] else 'old',) for name in self.groups}
            )

        with (
            undo_on_failure(restore_holdfast, 'Holdfast keeps the groups', 'holdfast cutover')
            if len(ours) == len(self.groups) and not self.runs_here
            else contextlib.nullcontext()
        ):
            for name in ours:
                if state[name][1] != self.here:
                    self.holdfast.run_group_command('move', name, self.here)
            # Beside a running peer, the local keepalived may rightly remain a backup.
            if ours or not self.runs:
                self.start_local_keepalived()
            self.stop_groups(self.groups)
            if not self.runs and not self.wait_for_local_addresses(self.election_seconds()):
                raise CutoverAborted(f'keepalived did not add all addresses on {self.here}')
            require_answers(self.election_seconds())
            self.restart_keepalived(self.others, [self.here, *self.others])
        self.probe_keepalived_nodes()

    @staticmethod
    def closing_message(back):
        return (
            "Now run 'systemctl disable --now holdfast' on every node. Do not restart Holdfast: "
            'it would stop the resources that it finds running'
            if back
            else (
                'keepalived is stopped and disabled on all nodes. To roll back, run: holdfast '
                'cutover --back'
            )
        )


class Pacemaker:
    """Cutover from Pacemaker, one group at a time. The group is put into maintenance mode, so
    Pacemaker leaves it alone, even after a reboot, and Holdfast can adopt it."""

    title = 'Pacemaker'

    def __init__(self, holdfast, source, groups, _partly, lock):
        self.lock = lock
        self.holdfast, self.groups, self.ids, self.starters = holdfast, groups, {}, {}
        self.multiple = set()  # the ids of top-level resources that run on several nodes
        for group in source.groups:
            name = unwrap_value(group.made['name'])
            tops = [self.top_level_resource(unit.node) for unit in group.units]
            if name in groups and any(unit.roles for unit in group.units):
                raise CutoverAborted(
                    f'group {name} has a promotable clone and needs a manual cutover; see '
                    'PROMOTABLE CLONES in holdfast-from-pacemaker(7). Name the other groups to '
                    'cut them over'
                )
            if name in groups:
                self.ids[name] = list(dict.fromkeys(top.get('id') for top in tops))
                self.multiple |= {
                    top.get('id') for top in tops if top.tag not in ('group', 'primitive')
                }
                self.starters[name] = [
                    self.make_start_command(one)
                    for top in tops
                    for one in self.primitives(top)
                    if not getattr(source.cib.of.get(one.get('id')), 'head', None)
                ]
        for group in source.groups:
            name, ids = unwrap_value(group.made['name']), {
                self.top_level_resource(unit.node).get('id') for unit in group.units
            }
            shared = next(
                (other for other in self.ids if other != name and ids & set(self.ids[other])), None
            )
            if shared and name not in groups and not any(unit.head for unit in group.units):
                raise CutoverAborted(
                    f'{shared} and {name} belong to the same Pacemaker resource. Name both '
                    'groups'
                )
        self.wait_until_idle()

    @staticmethod
    def wait_until_idle():
        """Waits for Pacemaker to finish pending transitions. Until then, the resource locations
        that it reports are unreliable."""
        if run_command('crm_resource', '--wait', f'--timeout={TIMEOUT_S}s').returncode:
            raise CutoverAborted(
                f'Pacemaker is not responding, or is still busy after {TIMEOUT_S} s'
            )

    @staticmethod
    def top_level_resource(node):
        while node.parent is not None and node.parent.tag != 'resources':
            node = node.parent
        return node

    def primitives(self, node):
        return (
            [node]
            if node.tag == 'primitive'
            else [one for child in node.children for one in self.primitives(child)]
        )

    @staticmethod
    def make_start_command(node):
        """Returns a shell command that starts a primitive on this node, bypassing Pacemaker.

        The command calls systemctl or the OCF agent directly, because `crm_resource --force-start`
        cannot start systemd units and adds half a second of outage. crm_resource is the fallback
        for other agent classes, and for parameters that are not plain values."""
        kind, agent, sets = node.get('class'), node.get('type'), node.all('instance_attributes')
        if kind == 'systemd':
            return shlex.join(['systemctl', 'start', agent])
        pairs = [pair for one in sets for pair in one.children]
        if (
            kind != 'ocf'
            or len(sets) > 1
            or not all(
                pair.tag == 'nvpair'
                and re.fullmatch(r'\w+', pair.get('name') or '')
                and not pair.get('value', 'lrm://').startswith('lrm://')
                for pair in pairs
            )
        ):
            return shlex.join(
                ['crm_resource', '--resource', node.get('id'), '--force-start', '--force']
            )
        known = {
            'OCF_ROOT': OCF_ROOT_DIR,
            'OCF_RA_VERSION_MAJOR': '1',
            'OCF_RA_VERSION_MINOR': '1',
            'OCF_RESOURCE_INSTANCE': node.get('id'),
            'OCF_RESOURCE_PROVIDER': node.get('provider'),
            'OCF_RESOURCE_TYPE': agent,
            'OCF_RESKEY_CRM_meta_timeout': f'{TIMEOUT_S}000',
            **{f'OCF_RESKEY_{pair.get("name")}': pair.get('value') for pair in pairs},
        }
        return ' '.join(
            [
                *(f'{name}={shlex.quote(value)}' for name, value in known.items()),
                shlex.join(
                    [
                        'timeout',
                        str(TIMEOUT_S),
                        f'{OCF_ROOT_DIR}/resource.d/{node.get("provider")}/{agent}',
                        'start',
                    ]
                ),
            ]
        )

    @staticmethod
    def run_crm_resource(name, *words):
        return run_command('crm_resource', '--resource', name, *words)

    def is_in_maintenance(self, name):
        return all(
            self.run_crm_resource(one, '--meta', '--get-parameter', 'maintenance').stdout.strip()
            == 'true'
            for one in self.ids[name]
        )

    def locate_in_pacemaker(self, name):
        """Returns the node on which Pacemaker believes the group to run, or None."""
        found = [
            re.findall(r'is running on: (\S+)', self.run_crm_resource(one, '--locate').stdout)
            for one in self.ids[name]
        ]
        return sanitize_name(found[0][0]) if all(found) else None

    def locate_group(self, name, ours):
        return None if ours and self.is_in_maintenance(name) else self.locate_in_pacemaker(name)

    def is_cutover_complete(self, back):
        return all(self.is_in_maintenance(name) != back for name in self.groups)

    def describe_steps(self, back, _state):
        if back:
            return [
                f"group {name}: stop it in Holdfast, and start it on this node with Pacemaker's "
                'agents (outage: one restart)'
                for name in reversed(sort_groups_by_dependency(self.groups))
            ]
        return [
            f'group {name}: put it into maintenance mode in Pacemaker, and adopt its resources '
            'in Holdfast (no outage)'
            for name in sort_groups_by_dependency(self.groups)
        ]

    @staticmethod
    def choose_node(current):
        return current

    def cut_over(self, state, require_answers):
        begun = []

        def restore_pacemaker():
            for name in reversed(begun):
                self.return_group_to_pacemaker(name)
            self.wait_until_idle()

        with undo_on_failure(
            restore_pacemaker, 'The cutover was rolled back to Pacemaker', 'holdfast cutover --back'
        ):
            for name in sort_groups_by_dependency(self.groups):
                if state[name][0] != 'holdfast':
                    begun.append(name)
                    self.adopt_group(name)
            self.holdfast.require_online(self.groups)
            require_answers(ADDRESS_REPAIR_S)

    def adopt_group(self, name):
        for one in self.ids[name]:
            if self.run_crm_resource(
                one, '--meta', '--set-parameter', 'maintenance', '--parameter-value', 'true'
            ).returncode:
                raise CutoverAborted(f'cannot put {one} into maintenance mode: crm_resource failed')
        self.wait_until_idle()
        node = self.locate_in_pacemaker(name)
        self.holdfast.run_group_command('start', name, *[node] if node else [])

    def return_group_to_pacemaker(self, name):
        """Hands a group back to Pacemaker, with a script that continues if this process is killed.

        The group is down between the stop and the start, and Pacemaker would need seconds to start
        it. The script therefore runs the resource agents on this node while the group is in
        maintenance mode, and then makes Pacemaker probe the group again. It starts nothing after a
        failed start, because a database without its file system would initialize itself below the
        mount point.
        """
        here, tops, current = (
            sanitize_name(run_command('crm_node', '--name').stdout.strip()),
            self.ids[name],
            self.holdfast.groups()[name]['current'],
        )
        quick = current and not self.multiple & set(tops)
        if quick and current != here:
            quick = not self.holdfast.run(
                'group', 'move', name, here, '--wait', f'--timeout={TIMEOUT_S}'
            ).returncode
        steps = [
            shlex.join(
                [*self.holdfast.command, 'group', 'stop', name, '--wait', f'--timeout={TIMEOUT_S}']
            ),
            *([' && '.join(self.starters[name]) + ' || :'] if quick else []),
            *(
                shlex.join(['crm_resource', '--resource', one, '--refresh', '--force']) + ' || :'
                for one in tops
            ),
            f'crm_resource --wait --timeout={TIMEOUT_S}s || :',
            *(
                shlex.join(
                    [
                        'crm_resource',
                        '--resource',
                        one,
                        '--meta',
                        '--delete-parameter',
                        'maintenance',
                    ]
                )
                for one in tops
            ),
        ]
        # Pass the script in a memory file, because it may contain a password and command lines are
        # public.
        script = os.memfd_create('cutover')
        os.write(script, '\n'.join(steps).encode())
        with subprocess.Popen(
            ['sh', '-e', f'/dev/fd/{script}'],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
            pass_fds=[self.lock, script],
        ) as chain:
            os.close(script)
            if chain.wait():
                raise CutoverAborted(
                    f'cannot return group {name} to Pacemaker. Check its state with: holdfast '
                    f'group list {name}'
                )

    def roll_back_cutover(self, state, require_answers):
        begun = []

        def restore_holdfast():
            for name in reversed(begun):
                if state[name][0] == 'holdfast' and not self.holdfast.groups()[name]['current']:
                    self.adopt_group(name)

        with undo_on_failure(restore_holdfast, 'Holdfast keeps the groups', 'holdfast cutover'):
            for name in reversed(sort_groups_by_dependency(self.groups)):
                if self.is_in_maintenance(name) or self.holdfast.groups()[name]['current']:
                    begun.append(name)
                    self.return_group_to_pacemaker(name)
            self.wait_until_idle()
            require_answers(ADDRESS_REPAIR_S)

    @staticmethod
    def closing_message(back):
        return (
            "Now run 'systemctl disable --now holdfast' on every node. Do not restart Holdfast: "
            'it would stop the resources that it finds running'
            if back
            else 'Pacemaker is still running, but no longer manages these groups. To roll back, '
            "run 'holdfast cutover --back'. To finish the migration, run on every node: "
            'systemctl disable --now pacemaker corosync'
        )
