# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests Holdfast with the installed agents of the package fence-agents, and the table of what their
"off" means (lib/config/fence_agents.c). The hypervisors behind the agents are simulated.
"""
import http.server
import json
import os
import re
import subprocess
import threading
import urllib.parse
from pathlib import Path

import pytest

from harness import BIN, TOP

pytestmark = pytest.mark.skipif(
    os.geteuid() != 0 or not os.path.exists('/usr/sbin/fence_virsh'),
    reason='needs the package fence-agents, and files that user ID 0 owns',
)

# Stands in for ssh and for the virsh of the host. The file "state" has the state of the guest.
LIBVIRT_HOST = """#!/bin/sh
cd "${0%/*}"
while printf '[EXPECT]# '; read -r tool command guest; do
	[ "$tool" = virsh ] || exit 0
	[ -e state ] || { echo "error: failed to get domain '$guest'"; continue; }
	case $command in
	domstate) cat state;;
	destroy) echo 'shut off' >state;;
	start) echo running >state;;
	esac
done
"""


def write_config(directory, agent, more='', **parameters):
    pairs = ' '.join(f'{name} = "{value}";' for name, value in parameters.items())
    (directory / 'conf').write_text(
        f'''cluster = {{ name = "c"; takeover = "fence"; }};
fencing = {{ devices = ( {{ name = "d"; agent = "{agent}"; {more}
                           parameters = {{ {pairs} }}; }} ); }};
nodes = ( {{ name = "n1"; links = [ "10.0.0.1" ]; fence = ( {{ devices = "d:vm 1"; }} ); }},
          {{ name = "n2"; links = [ "10.0.0.2" ]; fence = ( {{ devices = "d:vm&2"; }} ); }} );
'''
    )
    return directory / 'conf'


def run_fence_process(config, action):
    """Runs `action` against n2 as the daemon does, and returns the final result."""
    done = subprocess.run(
        [f'{BIN}/holdfastd', '--fence', '--config', config, '--node', 'n1', 'n2', '1', action],
        capture_output=True,
        check=False,
    )
    return json.loads(done.stdout.splitlines()[-1])


def list_problems(config, severity):
    done = subprocess.run(
        [f'{BIN}/holdfast-tool', 'check', config, '--file'], capture_output=True, check=False
    )
    problems = json.loads(done.stdout)['problems']
    return '\n'.join(one['text'] for one in problems if one['severity'] == severity)


def read_table():
    return json.loads(subprocess.check_output([f'{BIN}/holdfast-tool', 'fence-agents']))


# ---- the table ----


def test_table_covers_installed_agents():
    installed = {path.name for path in Path('/usr/sbin').glob('fence_*')}
    installed.discard('fence_legacy')  # a part of Pacemaker, which `make bench` installs
    assert {name for name in installed - set(read_table()) if 'holdfast' not in name} == set()


def test_manual_agrees_with_table():
    listed = {}
    for section in Path(f'{TOP}/docs/fence-agents.md').read_text().split('\n## ')[1:]:
        for names, version, text in re.findall(r'^\| (fence_.*) \| (.*) \| (.*) \|', section, re.M):
            for name in names.split(', '):
                listed[name] = (section.split('\n')[0].lower(), version, text)
    assert listed == {
        name: (entry['off'], entry['version'], entry['behaviour'])
        for name, entry in read_table().items()
    }


@pytest.mark.parametrize('mechanism', ['power', 'storage'])
@pytest.mark.parametrize(
    'agent', ['fence_sbd', '/usr/sbin/fence_dummy', 'fence_crosslink', 'fence_compute']
)
def test_agent_that_proves_nothing_is_rejected(tmp_path, agent, mechanism):
    config = write_config(tmp_path, agent, f'mechanism = "{mechanism}";')
    assert 'cannot confirm that a node is off' in list_problems(config, 'error')


@pytest.mark.parametrize('action', ['off', 'status', 'check'])
def test_agent_that_proves_nothing_is_never_run(tmp_path, action):
    """A daemon may still run a configuration that an earlier version has accepted."""
    agent = tmp_path / 'fence_sbd'
    agent.write_text(f'#!/bin/sh\ntouch {tmp_path}/ran\necho Status: OFF\nexit 2\n')
    agent.chmod(0o700)
    result = run_fence_process(write_config(tmp_path, agent), action)
    assert result['result'] == 'failed' and 'cannot confirm that a node is off' in result['text']
    assert not (tmp_path / 'ran').exists()


# ---- switches ----


def virsh_config(directory, state, **parameters):
    (directory / 'ssh').write_text(LIBVIRT_HOST)
    (directory / 'ssh').chmod(0o700)
    if state:
        (directory / 'state').write_text(state + '\n')
    return write_config(
        directory,
        'fence_virsh',
        ip='127.0.0.1',
        username='fence',
        identity_file=directory / 'ssh',
        ssh_path=directory / 'ssh',
        **parameters,
    )


@pytest.mark.parametrize(
    'name, value',
    [('missing_as_off', 'false'), ('missing_as_off', '0'), ('missing-as-off', 'No ')],
)
def test_false_switch_is_not_passed(tmp_path, name, value):
    """The guest has migrated to another host."""
    config = virsh_config(tmp_path, None, **{name: value})
    result = run_fence_process(config, 'status')
    assert (result['result'], result['state']) == ('failed', 'unknown')
    assert 'missing_as_off' not in list_problems(config, 'warning')


def test_other_false_values_are_passed(tmp_path):
    """fence_ilo4 enables lanplus by default, and 0 is an ordinary value for a number."""
    agent = tmp_path / 'fence_recorder'
    agent.write_text(
        f'#!/bin/sh\n[ $# = 0 ] || exec /usr/sbin/fence_ilo4 "$@"\ncat >{tmp_path}/input\n'
    )
    agent.chmod(0o700)
    config = write_config(tmp_path, agent, lanplus='0', cipher='0', use_sudo='off', verbose='1')
    assert run_fence_process(config, 'status')['state'] == 'on'
    lines = (tmp_path / 'input').read_text().splitlines()
    assert lines[3:] == ['lanplus=0', 'cipher=0', 'verbose=1']


@pytest.mark.parametrize('name', ['missing_as_off', 'missing-as-off'])
def test_true_missing_as_off_is_warned_about(tmp_path, name):
    config = write_config(tmp_path, 'fence_bladecenter', **{name: 'yes'})
    assert 'missing_as_off' in list_problems(config, 'warning')


def test_config_check_treats_false_switch_as_unset(tmp_path):
    assert not list_problems(write_config(tmp_path, 'fence_azure_arm', network_fencing=0), 'error')
    config = write_config(tmp_path, 'fence_pve', pve_node_auto='false')
    assert 'needs the name of the Proxmox host' in list_problems(config, 'error')
    config = write_config(tmp_path, 'fence_ipmilan', ip='127.0.0.1', port_as_ip=0)
    checked = subprocess.run(
        [f'{BIN}/holdfast-tool', 'check', config], capture_output=True, text=True, check=False
    )
    assert 'ignores the plug' in checked.stderr


# ---- suspended guests ----


@pytest.mark.parametrize(
    'state, result',
    [
        ('running', 'confirmed'),
        ('paused', 'confirmed'),
        ('pmsuspended', 'failed'),
        ('in shutdown', 'failed'),
        ('shut off', 'failed'),  # also the state after `virsh managedsave` and after a migration
    ],
)
def test_virsh_confirms_only_what_it_switched_off(tmp_path, state, result):
    config = virsh_config(tmp_path, state)
    assert run_fence_process(config, 'off')['result'] == result
    assert 'suspended' in list_problems(config, 'warning')


def test_guest_suspended_after_first_reading(tmp_path):
    config = virsh_config(tmp_path, 'running')
    (tmp_path / 'ssh').write_text(
        LIBVIRT_HOST.replace('cat state', 'cat state; echo pmsuspended >state')
    )
    assert run_fence_process(config, 'off')['result'] == 'failed'


def test_power_cycle_does_not_resume_guest(tmp_path):
    assert run_fence_process(virsh_config(tmp_path, 'shut off'), 'cycle')['result'] == 'failed'
    assert (tmp_path / 'state').read_text() == 'shut off\n'


class VCenter(http.server.BaseHTTPRequestHandler):
    """The part of the vSphere REST API that fence_vmware_rest uses."""

    def reply(self, value):
        body = json.dumps({'value': value}).encode()
        self.send_response(200)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        query = urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query)
        states = query.get('filter.power_states') if self.server.filters_states else None
        found = query['filter.names'] == ['vm&2'] and (not states or self.server.state in states)
        self.reply([{'vm': 'vm-2', 'name': 'vm&2', 'power_state': self.server.state}] * found)

    def do_POST(self):
        if self.path.endswith('/power/stop'):
            self.server.state = 'POWERED_OFF'
        self.reply('session')

    def do_DELETE(self):
        self.reply(None)

    def log_message(self, *_):
        pass


@pytest.mark.parametrize(
    'state, filters_states, result',
    [
        ('POWERED_ON', True, 'confirmed'),
        ('POWERED_OFF', True, 'confirmed'),
        ('SUSPENDED', True, 'failed'),
        ('SUSPENDED', False, 'failed'),
    ],
)
def test_vmware_tells_powered_off_from_suspended(tmp_path, state, filters_states, result):
    (tmp_path / 'secret').write_text('secret\n')
    (tmp_path / 'secret').chmod(0o600)
    with http.server.HTTPServer(('127.0.0.1', 0), VCenter) as server:
        server.state, server.filters_states = state, filters_states
        threading.Thread(target=server.serve_forever, daemon=True).start()
        config = write_config(
            tmp_path,
            'fence_vmware_rest',
            f'secrets = {{ password = "{tmp_path}/secret"; }};',
            ip='127.0.0.1',
            ipport=server.server_port,
            username='fence',
            filter='filter.names=other',
        )
        answer = run_fence_process(config, 'off')
        server.shutdown()
    assert answer['result'] == result, answer
