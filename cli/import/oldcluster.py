# SPDX-License-Identifier: GPL-3.0-or-later
"""The cutover steps for keepalived and Pacemaker, used by `holdfast cutover`.

Both follow docs/design/cutover.md, so that a group never runs on two machines at once.
"""
import ctypes
import os
import re
import shlex
import socket
import struct
import subprocess
import time

import here
import listen
from keepalived import walk_lines
from owners import format_duration
from target import Commented, sanitize_name

TIMEOUT_S = 60
ADDRESS_REPAIR_S = 10  # the time for Holdfast to restore an address that keepalived removed
STOP_SCRIPT_KEYWORDS = (
    'notify_stop',
    'notify',
    'shutdown_script',
    'notify_fifo_script',
    'vrrp_notify_fifo_script',
)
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
            except TimeoutError:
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
                'keepalived can only hand over all groups at once. Name all groups or none'
            )
        self.holdfast, self.groups, self.here = (
            holdfast,
            groups,
            sanitize_name(here.local_host_name()),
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
            for node in group['servers']
        }
        if self.here not in nodes:
            raise CutoverAborted(
                f'{self.here} is not a node of these groups. Run this command on '
                f'{" or ".join(sorted(nodes))}'
            )
        self.others = sorted(nodes - {self.here})
        self.probe_keepalived_nodes()

    def probe_keepalived_nodes(self):
        """Finds out on which nodes keepalived runs."""
        exit_codes = {
            node: self.holdfast.run_remote_script(node, 'keepalived-look') for node in self.others
        }
        exit_codes[self.here] = self.run_systemctl('is-active')
        # systemctl exits with 3 if the unit is inactive, and with 4 if it does not exist.
        unknown = [node for node, status in exit_codes.items() if status not in (0, 3, 4)]
        if unknown:
            raise CutoverAborted(
                f'cannot determine whether keepalived is running on {unknown[0]}: systemctl '
                f'exited with status {exit_codes[unknown[0]]}'
            )
        self.runs, self.runs_here = [
            node for node in self.others if exit_codes[node] == 0
        ], exit_codes[self.here] == 0

    @staticmethod
    def run_systemctl(*verbs):
        return run_command('systemctl', '--quiet', *verbs, 'keepalived').returncode

    def local_virtual_addresses(self):
        kernel = listen.NetlinkMonitor()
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
            self.runs_here and self.runs == self.others
            if back
            else not self.runs_here and not self.runs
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
            ]
        self.reject_virtual_interfaces()
        missing = (
            sorted(self.addresses - self.local_virtual_addresses())
            if self.runs_here and self.runs
            else []
        )
        if missing and len(missing) == len(self.addresses):
            raise CutoverAborted(
                f'another node is the keepalived master for {missing[0]}. Run this command on '
                'that node to avoid an outage'
            )
        return [
            *(f'stop and disable keepalived on {node}' for node in self.runs),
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
            *(
                f'warning: keepalived runs {line.rest()} ({line.key}) when it stops, which may '
                'interrupt the service. Holdfast then runs the MASTER script on this node, but no '
                'script on the other nodes'
                for line in self.lines
                if line.key in STOP_SCRIPT_KEYWORDS
            ),
        ]

    def reject_virtual_interfaces(self):
        """Holdfast cannot adopt an address from an interface that keepalived has created."""
        for line in self.lines if self.runs_here else []:
            for word in {'use_vmac', 'use_vmac_addr', 'use_ipvlan'} & set(line.words):
                raise CutoverAborted(
                    f'{line.file}:{line.number}: {word} is not supported. Nothing was changed. '
                    'Remove it on all nodes, restart keepalived, and run this command again'
                )

    def wait_for_local_addresses(self, seconds):
        end = time.monotonic() + seconds
        while self.local_virtual_addresses() != self.addresses and time.monotonic() < end:
            time.sleep(0.02)
        return self.local_virtual_addresses() == self.addresses

    def run_script_or_abort(self, node, script):
        if self.holdfast.run_remote_script(node, script):
            raise CutoverAborted(f'script {script} failed on {node}. See the journal of that node')

    def cut_over(self, state):
        was_enabled = self.run_systemctl('is-enabled') == 0
        try:
            self.transfer_addresses(state)
        except CutoverAborted as error:
            if not self.runs_here:
                raise
            try:
                self.restore_keepalived(was_enabled)
            except CutoverAborted as second:
                raise CutoverAborted(
                    f'{error}. The rollback also failed: {second}. Correct this, and then run: '
                    'holdfast cutover --back'
                ) from None
            raise CutoverAborted(f'{error}. The cutover was rolled back to keepalived') from None
        self.probe_keepalived_nodes()

    def transfer_addresses(self, state):
        for node in self.runs:
            self.run_script_or_abort(node, 'keepalived-stop')
        if self.runs_here and not self.wait_for_local_addresses(3 * self.takeover_seconds() + 5):
            raise CutoverAborted(f'keepalived did not move all addresses to {self.here}')
        # Disable keepalived before Holdfast starts a group, so that a sudden reboot cannot start
        # both.
        if self.run_systemctl('disable') and self.runs_here:
            raise CutoverAborted(f'cannot disable keepalived on {self.here}')
        node = [self.here] if self.runs_here else []
        for name in sort_groups_by_dependency(self.groups):
            if state[name][0] in ('old', 'nobody'):
                self.holdfast.run_group_command('start', name, *node)
        self.holdfast.require_online(self.groups, *node)
        if self.run_systemctl('stop'):
            raise CutoverAborted(f'cannot stop keepalived on {self.here}')
        if self.runs_here and not self.wait_for_local_addresses(ADDRESS_REPAIR_S):
            raise CutoverAborted(f'Holdfast did not restore all addresses on {self.here}')

    def restore_keepalived(self, enable):
        """Undoes a failed cutover. keepalived is restarted on the other nodes only after Holdfast
        has stopped its groups, so that no address gets two owners."""
        if self.run_systemctl('start'):
            raise CutoverAborted(f'cannot start keepalived on {self.here}')
        known = self.holdfast.groups()
        for name in reversed(sort_groups_by_dependency(self.groups)):
            if known[name]['current'] or known[name]['wanted'] != 'offline':
                self.holdfast.run_group_command('stop', name)
        if enable:
            self.run_systemctl('enable')
        for node in self.runs:
            self.run_script_or_abort(node, 'keepalived-start')

    def roll_back_cutover(self, state):
        adverts = VrrpAdvertSniffer()
        for name, (manager, node) in state.items():
            if manager == 'holdfast' and node != self.here:
                self.holdfast.run_group_command('move', name, self.here)
        wanted = {
            (6 if one.addresses and ':' in one.addresses[0][0] else 4, int(one.id))
            for one in self.instances
            if one.id.isdigit()
        }
        if self.run_systemctl('start') or not adverts.wait(
            wanted, 5 + 5 * max(map(self.interval, self.instances))
        ):
            if not self.runs_here:
                self.run_systemctl('stop')
            raise CutoverAborted(
                f'keepalived did not become master on {self.here}, so Holdfast keeps the groups. '
                'See: journalctl -u keepalived'
            )
        for name in reversed(sort_groups_by_dependency(self.groups)):
            if state[name][0] in ('holdfast', 'both'):
                self.holdfast.run_group_command('stop', name)
        # Enable keepalived last, so that a sudden reboot cannot start both it and Holdfast's
        # groups.
        self.run_systemctl('enable')
        for node in self.others:
            self.run_script_or_abort(node, 'keepalived-start')
        self.wait_for_local_addresses(3 * self.takeover_seconds() + 5)
        self.probe_keepalived_nodes()

    @staticmethod
    def closing_message(back):
        return (
            "Now run 'systemctl disable --now holdfast' on every node. If Holdfast is restarted "
            'instead, it stops the resources that it finds running'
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
        self.lock, self.holdfast, self.groups, self.ids, self.starters = (
            lock,
            holdfast,
            groups,
            {},
            {},
        )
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

    def cut_over(self, state):
        for name in sort_groups_by_dependency(self.groups):
            if state[name][0] == 'holdfast':
                continue
            for one in self.ids[name]:
                if self.run_crm_resource(
                    one, '--meta', '--set-parameter', 'maintenance', '--parameter-value', 'true'
                ).returncode:
                    raise CutoverAborted(
                        f'cannot put {one} into maintenance mode: crm_resource failed'
                    )
            try:
                self.wait_until_idle()
                node = self.locate_in_pacemaker(name)
                self.holdfast.run_group_command('start', name, *[node] if node else [])
            except CutoverAborted as error:
                self.return_group_to_pacemaker(name)
                raise CutoverAborted(f'{error}. Group {name} was returned to Pacemaker') from None

    def return_group_to_pacemaker(self, name):
        """Hands a group back to Pacemaker, with a script that continues if this command is killed.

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
        script = os.memfd_create('changeover')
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

    def roll_back_cutover(self, _state):
        for name in reversed(sort_groups_by_dependency(self.groups)):
            if self.is_in_maintenance(name) or self.holdfast.groups()[name]['current']:
                self.return_group_to_pacemaker(name)
        self.wait_until_idle()

    @staticmethod
    def closing_message(back):
        return (
            "Now run 'systemctl disable --now holdfast' on every node. If Holdfast is restarted "
            'instead, it stops the resources that it finds running'
            if back
            else 'Pacemaker is still running, but no longer manages these groups. To roll back, '
            "run 'holdfast cutover --back'. To finish the migration, run on every node: "
            'systemctl disable --now pacemaker corosync'
        )
