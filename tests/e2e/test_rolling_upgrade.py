# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows docs/install.md from this build to a fictitious next version and back, while a client is
served. The versions differ in a state field, a heartbeat section and a configuration key."""
import time
from pathlib import Path

import pytest

import lib
import next_version
from lib import SETTLE_TIME, check, check_single_owner, other_node, report
from test_bpf_datapath import (
    check_no_request_lost,
    make_bpf_cluster,
    wait_datapath_active,
    wait_datapath_ready,
)
from test_hostile import view_epochs
from test_state_loss import stop_daemon

pytestmark = [pytest.mark.root, pytest.mark.slow, pytest.mark.timeout(2400)]

EXIT_REFUSED = 75
# Waits for a heartbeat with the new section, from the address in argv[1].
SNIFFER = f'''
import socket, sys
s = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x0800))
while True:
    packet = s.recv(2000)
    if packet[12:16] == socket.inet_aton(sys.argv[1]) and b'{next_version.MARKER}' in packet:
        break
'''


def hand_over_command(c, node, programs):
    return [f'{programs}/holdfastd', '--hand-over', '--config', f'{c.dir}/{node}/conf']


def wait_version(c, node, is_next):
    version = c.wait(f'{node} to answer', lambda: c.status(node))['version']
    check((version == next_version.VERSION) == is_next, f'{node} runs version {version}')
    c.wait_stable()
    wait_datapath_active(c)


def upgrade(c, node, programs):
    """Does what the package and systemd do."""
    command = c.spawn(node, hand_over_command(c, node, programs), 'hand-over.log')
    c.wait('the old daemon to exit', lambda: c.agents[node].poll() is not None)
    check(c.agents[node].returncode == lib.EXIT_HOT_RESTART, 'the old daemon has failed')
    c.programs[node] = programs
    c.start(node)
    check(command.wait() == 0, f'the hot restart of {node} has failed')
    wait_version(c, node, True)


def roll_back(c, node):
    """The old version cannot resume a state with an unknown field, so the node is restarted."""
    refused = c.run_in(node, *hand_over_command(c, node, lib.BIN), check=False)
    check(refused.returncode == EXIT_REFUSED and 'next_version_field' in refused.stderr, refused)
    check(c.agents[node].poll() is None, 'the newer daemon has exited')
    stop_daemon(c, node)
    del c.programs[node]
    c.start(node)
    wait_version(c, node, False)
    check(not c.events(node, 'state-lost'), f'{node} cannot read the newer state file')


def apply(c, node, with_new_key):
    text = c.config_text(node)
    if with_new_key:
        text = text.replace('type = "fip";', f'type = "fip"; {next_version.KEY} = 1;')
    with open(f'{c.dir}/new.conf', 'w', encoding='utf-8') as file:
        file.write(text)
    command = f'{c.programs.get(node, lib.BIN)}/holdfast', '--socket', c.socket(node)
    return lib.sh(*command, 'config', 'apply', f'{c.dir}/new.conf', '--yes', check=False)


def wait_config_files(c, with_new_key):
    """A node writes its configuration file only after it has applied the configuration."""
    for node in c.names:
        file = Path(c.dir, node, 'conf')
        c.wait(
            f'{node} to write its configuration file',
            lambda f=file: (next_version.KEY in f.read_text()) == with_new_key,
        )


def wait_served_by(c, w, node):
    c.wait(f'{node} to answer', lambda: w.answering_nodes(w.now() - 200000, w.now()) == [node])


def test_upgrade_and_rollback(use_cluster):
    programs = next_version.build()
    c = use_cluster(make_bpf_cluster(detection='1s').up())
    owner, w = wait_datapath_ready(c)
    start, epochs = w.now(), view_epochs(c)
    others = [n for n in c.names if n != owner]

    upgrade(c, owner, programs)
    c.run_in(others[0], 'timeout', '60', '/usr/bin/python3', '-c', SNIFFER, c.address(owner, 0))
    early = apply(c, owner, True)
    check(early.returncode and next_version.KEY in early.stdout + early.stderr, early)
    for node in others:
        upgrade(c, node, programs)
    used = apply(c, owner, True)
    check(used.returncode == 0, used)
    wait_config_files(c, True)
    time.sleep(SETTLE_TIME)
    check(view_epochs(c) == epochs, 'the upgrade has changed the membership')
    check(c.address_owners() == [owner], 'the upgrade has moved the group')
    upgrade_gap = check_no_request_lost(c, w, start)

    # The old version must refuse the new key, and leave the running daemon alone.
    too_early = c.run_in(owner, *hand_over_command(c, owner, lib.BIN), check=False)
    check(too_early.returncode and next_version.KEY in too_early.stderr, too_early)
    removed = apply(c, owner, False)
    check(removed.returncode == 0, removed)
    wait_config_files(c, False)
    since = w.now()
    for node in others:
        roll_back(c, node)
    check_no_request_lost(c, w, since)
    roll_back(c, owner)
    wait_served_by(c, w, c.wait_owner())
    rollback_gap = w.outage_ms(since, w.now())

    # In a mixed cluster, each version must take over from the other after a power cut.
    newer = other_node(c, c.wait_owner())
    upgrade(c, newer, programs)
    c.cli(newer, 'group', 'move', 'web', newer, '--wait')
    c.power_off(newer)
    older = c.wait_owner([n for n in c.names if n != newer])
    wait_served_by(c, w, older)
    c.boot(newer)
    wait_version(c, newer, True)
    third = next(n for n in c.names if n not in (newer, older))
    upgrade(c, third, programs)
    c.cli(older, 'group', 'move', 'web', older, '--wait')
    c.power_off(older)
    wait_served_by(c, w, c.wait_owner([newer, third]))
    check_single_owner(w, start, w.now())
    report(f'longest silence: {upgrade_gap:.0f} ms in the upgrade, {rollback_gap:.0f} ms back')
