# SPDX-License-Identifier: GPL-3.0-or-later
"""Commands in an SSH session to a floating IP (case env-14).

A pseudo-terminal stands in for the session. It is closed after the warning, as sshd would close it.
"""
import os

import pexpect
import pytest

from lib import BIN, VIP, Cluster, other_node, sh

pytestmark = [pytest.mark.netns, pytest.mark.slow]
WARNING = f'this SSH session uses the floating IP {VIP}, and ends if group web'


def log_in(c, node, address, command):
    """Runs the command without the session's variables, as sudo does."""
    session = f'10.90.0.254 40000 {address} 22'
    return pexpect.spawn(
        'sh',
        ['-c', f'env -u SSH_CONNECTION {BIN}/holdfast --socket {c.socket(node)} {command}; true'],
        env=os.environ | {'SSH_CONNECTION': session},
        encoding='utf-8',
        timeout=60,
    )


def hang_up_after_warning(c, node, command):
    session = log_in(c, node, VIP, command)
    session.expect_exact(WARNING)
    session.close()


def list_children(pid):
    return sh('pgrep', '-P', str(pid), check=False).stdout.split()


def count(c, node, event):
    return sum(e['origin'] == node for e in c.events(node, event))


def test_commands_warn_and_outlive_the_session(use_cluster):
    c = use_cluster(Cluster().up())
    owner = c.wait_stable()
    assert 'SSH' not in log_in(c, owner, VIP, 'status').read()
    own = log_in(c, owner, c.address(owner, 0), f'group move web {other_node(c, owner)}')
    assert 'SSH' not in own.read()

    owner = c.wait_stable()
    before = count(c, owner, 'group-online')
    hang_up_after_warning(c, owner, 'drill web --back --yes')
    c.wait('the drill to move the group back', lambda: count(c, owner, 'group-online') > before)


@pytest.mark.parametrize('terminal', [True, False])
def test_node_is_returned_to_service_if_its_shell_is_gone(use_cluster, tmp_path, terminal):
    """The group's stop waits until the session has ended."""
    c = Cluster(
        groups=f'''( {{ name = "web"; accept_split_brain_risk = true; resources = (
  {{ type = "fip"; name = "ip"; address = "{VIP}/24"; }},
  {{ type = "exec"; name = "app"; start = [ "/bin/true" ]; stop = [ "/bin/sh", "-c",
     "touch {tmp_path}/stopping; while [ -e {tmp_path}/hold ]; do sleep 0.1; done" ]; }} ); }} )'''
    )
    owner = use_cluster(c.up()).wait_stable()
    c.wait_group(owner, 'web', current=[owner])
    (tmp_path / 'hold').touch()
    (tmp_path / 'stopping').unlink(missing_ok=True)
    reader = '' if terminal else f'| until [ -e {tmp_path}/stopping ]; do sleep 0.1; done'
    session = log_in(c, owner, VIP, f'may reboot --take {reader}')
    c.wait('the stop', (tmp_path / 'stopping').exists)
    if terminal:
        session.close()
    else:
        c.wait('the reader to exit', lambda: len(list_children(session.pid)) == 1)
    (tmp_path / 'hold').unlink()
    c.wait_owner([n for n in c.names if n != owner])
    c.wait_stable()
    c.wait('the lock', lambda: not c.cli(owner, 'may', 'reboot', check=False).returncode)
