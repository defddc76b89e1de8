# SPDX-License-Identifier: GPL-3.0-or-later
"""Validates the Redfish emulator against three third-party Redfish clients."""
import importlib.util
import json
import shutil

import pytest

from redfish_emulator import SESSIONS, Bmc, Certificate, System
from test_fence_agents import agent, lines, run

pytestmark = pytest.mark.slow


@pytest.fixture(scope='module')
def certificate(tmp_path_factory):
    return Certificate(tmp_path_factory.mktemp('certificate'))


@pytest.fixture
def bmc(certificate):
    bmc = Bmc(certificate, [System('1'), System('2')])
    yield bmc
    bmc.stop()


def test_fence_redfish(bmc, certificate):
    """The same input gives the same exit status, output and power state with fence_redfish and with
    our agent.
    """
    system = bmc.systems[0]
    common = dict(
        ip=bmc.address,
        ipport=bmc.port,
        username='admin',
        password='secret',
        systems_uri=system.path,
    )
    for power, more in (
        ('On', {'action': 'off'}),
        ('Off', {'action': 'status'}),
        ('On', {'action': 'reboot'}),
        ('Off', {'action': 'off', 'password': 'x'}),
    ):
        system.power = power
        theirs = run(
            ['/usr/bin/python3', '-W', 'ignore', '/usr/sbin/fence_redfish'],
            lines(common | more),
            {'REQUESTS_CA_BUNDLE': certificate.path, 'no_proxy': '*'},
        )
        expected = theirs.code, theirs.out, system.state(), system.commands
        system.power, system.commands = power, []
        ours = agent('redfish', ssl_pin=certificate.pin, **common | more)
        assert (ours.code, ours.out, system.state(), system.commands) == expected, (theirs, ours)
        system.commands = []


@pytest.mark.skipif(not shutil.which('redfishtool'), reason='redfishtool is not installed')
def test_redfishtool(bmc):
    def redfishtool(*arguments, password='secret'):
        return run(
            [
                'redfishtool',
                '-r',
                f'{bmc.address}:{bmc.port}',
                '-S',
                'Always',
                '-T',
                '60',
                '-u',
                'admin',
                '-p',
                password,
                *arguments,
            ],
            env={'no_proxy': '*'},
        )

    result = redfishtool('-A', 'Session', 'Systems', '-I', '2', 'reset', 'ForceOff')
    assert result.code == 0, result
    assert ('POST', SESSIONS) in bmc.requests and not bmc.sessions
    assert [system.state() for system in bmc.systems] == ['On', 'Off']
    result = redfishtool('Systems', '-I', '2', '-P', 'PowerState', 'get')
    assert json.loads(result.out) == {'PowerState': 'Off'}, result
    result = redfishtool('Systems', 'list', password='wrong')
    assert result.code != 0 and '401' in result.err, result


SUSHY = '''
import sys, sushy
url, certificate = sys.argv[1:]
# The package of Debian 12 lacks the files of the standard message registries.
sushy.Sushy._get_standard_message_registry_collection = lambda _: []

def connect():
    auth = sushy.auth.SessionAuth('admin', 'secret')
    return sushy.Sushy(url, verify=certificate, auth=auth), auth

root, auth = connect()
first, second = root.get_system_collection().get_members()
print(first.uuid, first.serial_number, first.hostname, first.power_state.value)
print(sushy.ResetType.FORCE_OFF in first.get_allowed_reset_system_values())
first.reset_system(sushy.ResetType.FORCE_OFF)
first.refresh()
task = root.get_task_monitor('/redfish/v1/TaskService/TaskMonitors/0')
print(first.power_state.value, task.is_processing)
for refused in (lambda: second.reset_system(sushy.ResetType.ON), connect):
    try:
        refused()
    except sushy.exceptions.HTTPError as error:
        print(error.status_code, error.detail)
auth.close()
'''


@pytest.mark.skipif(not importlib.util.find_spec('sushy'), reason='python3-sushy is not installed')
def test_sushy(bmc, certificate):
    """Drives the emulator with the Redfish client sushy. This covers certificates, sessions and
    their limit, tasks, power transitions and error replies.
    """
    first = bmc.systems[0]
    bmc.tasks, bmc.session_limit, first.delay = [], 1, 3600
    result = run(
        [
            '/usr/bin/python3',
            '-c',
            SUSHY,
            f'https://{bmc.address}:{bmc.port}/redfish/v1',
            certificate.path,
        ],
        env={'REQUESTS_CA_BUNDLE': certificate.path, 'no_proxy': '*'},
    )
    assert result.out.split('\n') == [
        f'{first.uuid} SN-1 host-1 On',
        'True',
        'PoweringOff True',
        '409 The system is in that state already.',
        '503 All sessions are in use.',
    ], result
    assert not bmc.sessions
