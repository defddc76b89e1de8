# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests fence_holdfast_redfish against the emulator. tests/unit/test_fence_redfish.c tests the
parsers.
"""
import contextlib
import json
import socket
import threading
import time

import pytest

from redfish_emulator import CHASSIS, DROP, ROOT, SESSIONS, Bmc, Certificate, System
from redfish_emulator import error, link, part
from test_fence_agents import PROMPT, agent, expect, needs_uid_0

SYSTEM = f'{ROOT}/Systems/1'


@pytest.fixture(scope='module')
def certificate(tmp_path_factory):
    return Certificate(tmp_path_factory.mktemp('certificate'))


@pytest.fixture
def start_bmc(certificate):
    """Returns a function that starts an emulator for this test."""
    with contextlib.ExitStack() as stack:

        def start(systems=None, certificate=certificate, **options):
            bmc = Bmc(certificate, systems, **options)
            stack.callback(bmc.stop)
            bmc.pin, bmc.system = certificate.pin, bmc.systems[0]
            return bmc

        yield start


@pytest.fixture
def bmc(start_bmc):
    return start_bmc()


def redfish(bmc, action, env=None, **more):
    """Runs the agent with long timeouts. If the agent waits for any of them, it takes longer than
    PROMPT seconds and the test notices."""
    parameters = (
        dict(
            ip=bmc.address,
            ipport=bmc.port,
            username='admin',
            password='secret',
            ssl_pin=bmc.pin,
            power_timeout=60,
            login_timeout=60,
            shell_timeout=60,
            confirm_wait=0,
        )
        | more
    )
    return agent(
        'redfish',
        env,
        action=action,
        **{name: value for name, value in parameters.items() if value is not None},
    )


def refused(bmc, *words, actions=('status', 'off'), **more):
    """Checks that the actions fail at once, name the device and the cause, and do not change the
    power state.
    """
    __tracebackhide__ = True
    for action in actions:
        result = expect(
            redfish(bmc, action, **more), 1, f'{bmc.address}:{bmc.port}', *words, within=PROMPT
        )
        assert not result.out, result
    assert not any(system.commands for system in bmc.systems)


def intercept(bmc, method, reply, path=None, times=None):
    """Replaces the reply to matching requests. `reply` may be a function of the request."""
    seen = []

    def handle(request):
        if request.command != method or path not in (None, request.path) or len(seen) == times:
            return None
        seen.append(request.path)
        return reply(request) if callable(reply) else reply

    bmc.intercept = handle
    return seen


def test_actions(bmc):
    bmc.system.delay = 0  # so that the number of requests is known
    expect(redfish(bmc, 'status'), 0, 'Status: ON')
    expect(redfish(bmc, 'monitor'), 0)
    assert expect(redfish(bmc, 'identify'), 0).out.split('\n') == [
        f'uuid={bmc.system.uuid}',
        'serial=SN-1',
        'name=host-1',
    ]
    bmc.requests, bmc.connections = [], 0
    expect(redfish(bmc, 'off', env={'https_proxy': 'http://127.0.0.1:9'}), 0, 'Powered OFF')
    assert bmc.requests == [
        ('GET', f'{ROOT}/Systems'),
        ('GET', SYSTEM),
        ('POST', bmc.system.target),
        ('GET', SYSTEM),
        ('GET', SYSTEM),
    ]
    assert bmc.connections == 1
    expect(redfish(bmc, 'status'), 2, 'Status: OFF')
    expect(redfish(bmc, 'off'), 0)  # succeeds although the BMC answers 409
    expect(redfish(bmc, 'on'), 0, 'Powered ON')
    expect(redfish(bmc, 'reboot'), 0, 'Rebooted')
    expect(redfish(bmc, 'reset'), 0, 'is not confirmed')
    expect(redfish(bmc, 'diag'), 0, 'is not confirmed')
    expect(redfish(bmc, 'soft'), 0, 'Powered OFF')
    assert bmc.system.commands == [
        'ForceOff',
        'ForceOff',
        'On',
        'ForceOff',
        'On',
        'ForceRestart',
        'Nmi',
        'GracefulShutdown',
    ]


def test_ipv6(start_bmc):
    expect(redfish(start_bmc(address='::1'), 'off'), 0)


# ---- certificates ----


def test_pin(bmc, certificate, tmp_path):
    other = Certificate(tmp_path).pin
    bmc.system.power = 'Off'
    refused(bmc, 'does not match ssl_pin', ssl_pin=other)
    refused(bmc, 'is not trusted', 'set ssl_pin or ssl_ca_file', ssl_pin=None, actions=['off'])
    shown = expect(redfish(bmc, 'certificate', ssl_pin=other), 0).out.split('\n')
    assert shown == [
        f'ssl_pin={bmc.pin}',
        f'fingerprint={certificate.fingerprint}',
        'subject=CN=emulated BMC',
    ]
    assert not bmc.credentials_seen
    expect(redfish(bmc, 'status', ssl_pin=f'{other};{bmc.pin}'), 2)
    expect(redfish(bmc, 'status', ssl_pin=None, ssl_insecure=1), 2)


def test_pin_is_checked_on_every_connection(bmc, tmp_path):
    """Another device takes over the BMC's address between the command and the readings of the power
    state.
    """
    other = Certificate(tmp_path)

    def replace(request):
        bmc.tls = other.server_context()
        return *bmc.answer(request)[:2], {'Connection': 'close'}

    intercept(bmc, 'POST', replace)
    expect(redfish(bmc, 'off'), 1, 'does not match ssl_pin', within=PROMPT)


@needs_uid_0
def test_ca_file(bmc, start_bmc, certificate, tmp_path):
    other = Certificate(tmp_path, names='DNS:bmc.example')
    refused(bmc, 'is not trusted', ssl_pin=None, ssl_ca_file=other.path)
    refused(bmc, 'is not trusted', ssl_ca_file=other.path, actions=['off'])
    refused(bmc, 'does not match', ssl_pin=other.pin, ssl_ca_file=certificate.path, actions=['off'])
    refused(bmc, 'No such file', ssl_ca_file=tmp_path / 'missing', actions=['off'])
    assert not bmc.credentials_seen
    expect(redfish(bmc, 'status', ssl_pin=None, ssl_ca_file=certificate.path), 0)
    misnamed = start_bmc(certificate=other)
    refused(misnamed, 'is not trusted', ssl_pin=None, ssl_ca_file=other.path, actions=['off'])
    expect(redfish(misnamed, 'status'), 0)  # a pinned certificate need not match the host name


# ---- credentials and sessions ----


def test_wrong_credentials(bmc):
    bmc.system.power = 'Off'
    refused(bmc, 'rejected the credentials of user "admin"', password='wrong')
    for auth in ('basic', 'session'):
        refused(bmc, 'rejected the credentials', password='wrong', auth=auth, actions=['off'])
    refused(bmc, 'HTTP 403', 'privileges', username='watcher', password='looking', actions=['off'])
    intercept(bmc, 'GET', error(403, 'AccessDenied', 'The password "secret" has expired.'))
    assert 'secret' not in expect(redfish(bmc, 'status'), 1, 'HTTP 403').err


def test_sessions(bmc):
    bmc.session_limit = 0
    expect(redfish(bmc, 'status'), 0)  # Basic authentication needs no session
    bmc.basic = False
    refused(bmc, 'session limit', actions=['status'])
    bmc.session_limit, bmc.requests = 1, []
    expect(redfish(bmc, 'reboot'), 0, 'Rebooted')
    assert bmc.requests.count(('POST', SESSIONS)) == 1
    expect(redfish(bmc, 'status', systems_uri=f'{ROOT}/Systems/9'), 1, 'HTTP 404')
    assert not bmc.sessions, 'a session was left open'
    # the session expires
    intercept(bmc, 'POST', lambda _: bmc.sessions.clear(), bmc.system.target, times=1)
    expect(redfish(bmc, 'off'), 0)
    assert not bmc.sessions and bmc.system.commands == ['ForceOff', 'On', 'ForceOff']


def test_off_waits_for_a_free_session(bmc):
    intercept(bmc, 'POST', error(503, 'SessionLimitExceeded', 'Full.'), SESSIONS, times=2)
    expect(redfish(bmc, 'off', auth='session'), 0)


# ---- selection of the system ----


def test_several_systems(start_bmc):
    systems = [System('1'), System('10', 'Off'), System('2')]
    bmc = start_bmc(systems)
    refused(bmc, 'several systems', 'systems_uri', SYSTEM, actions=['status', 'off', 'identify'])
    refused(bmc, 'HTTP 404', 'systems_uri', systems_uri=f'{ROOT}/Systems/3')
    # The agent must reject a chassis resource, even though it reports the power state Off.
    refused(bmc, 'not a computer system', systems_uri=f'{ROOT}/Chassis/1')
    refused(bmc, 'not a computer system', systems_uri=f'{ROOT}/Systems', actions=['off'])
    assert expect(redfish(bmc, 'list'), 0).out.split() == [f'{s.path},' for s in systems]

    for reply, cause in (
        ((200, systems[1].resource(), {}), 'with the system'),
        ((307, None, {'Location': systems[1].path}), 'redirects'),
    ):
        intercept(bmc, 'GET', reply, SYSTEM)
        refused(bmc, cause, systems_uri=SYSTEM)
    intercept(bmc, 'POST', (307, None, {'Location': systems[2].target}), systems[0].target)
    refused(bmc, 'redirects', systems_uri=SYSTEM, actions=['off'])

    expect(redfish(bmc, 'off', systems_uri=systems[2].path + '/'), 0)
    assert [system.commands for system in systems] == [[], [], ['ForceOff']]


def test_discovery(bmc):
    """The agent finds the system collection and the reset action by following the BMC's links. It
    sends ForceOn if the BMC offers that instead of On.
    """
    collection = bmc.get(f'{ROOT}/Systems')
    root = bmc.get(ROOT) | {'Systems': {'@odata.id': f'{ROOT}/Hosts'}}
    replies = {
        ROOT: (200, root, {}),
        f'{ROOT}/Hosts': (200, collection, {}),
        f'{ROOT}/Systems': (404, None, {}),
    }
    intercept(bmc, 'GET', lambda request: replies.get(request.path))
    bmc.system.target = f'{SYSTEM}/Actions/Oem/Power'
    bmc.system.reset_types = ['ForceOn', 'ForceOff']
    expect(redfish(bmc, 'reboot'), 0, 'Rebooted')
    assert bmc.system.commands == ['ForceOff', 'ForceOn']


def test_bmc_without_force_off(bmc):
    bmc.system.reset_types.remove('ForceOff')
    refused(bmc, 'does not offer the reset type ForceOff', actions=['monitor', 'off'])


def test_redirects(bmc, start_bmc):
    origin = f'https://127.0.0.1:{bmc.port}'
    bmc.intercept = lambda request: (
        None
        if request.path.endswith('/')
        else (308, None, {'Location': f'{origin}{request.path}/'})
    )
    expect(redfish(bmc, 'reboot'), 0, 'Rebooted')
    bmc.system.commands = []
    other = start_bmc([System(power='Off')])  # another BMC with the same certificate
    for location in (f'https://127.0.0.1:{other.port}{SYSTEM}', f'http{origin[5:]}{SYSTEM}'):
        intercept(bmc, 'GET', (302, None, {'Location': location}), SYSTEM)
        refused(bmc, 'not the configured device', actions=['status'])
    assert other.connections == 0
    intercept(bmc, 'GET', (302, None, {'Location': SYSTEM}))
    refused(bmc, 'more than 3 times', actions=['status'])


# ---- power states ----


def test_only_off_counts_as_off(bmc):
    for state, code in (('PoweringOff', 0), ('PoweringOn', 0), ('Paused', 0), (None, 1)):
        bmc.system.script = [state]
        expect(redfish(bmc, 'status'), code)
    # The agent takes the first reading before it sends the command. The last two readings are the
    # only consecutive ones that report Off.
    bmc.system.obeys = False
    bmc.system.script = [
        'On',
        'PoweringOff',
        'PoweringOff',
        'Off',
        'PoweringOn',
        'PoweringOn',
        'Off',
        'Paused',
        'Paused',
        'Off',
        None,
        'Off',
        'Off',
        'unread',
    ]
    expect(redfish(bmc, 'off'), 0)
    assert bmc.system.script == ['unread']


def test_on_waits_for_the_end_of_the_transition(bmc):
    bmc.system.script = ['Off', 'PoweringOff', 'On', 'unread']
    expect(redfish(bmc, 'on'), 0)
    assert bmc.system.script == ['unread']


@pytest.mark.parametrize('states, wait', [(['On', 'On'], None), (['On', 'PoweringOff'], 0.5)])
def test_pause_between_the_confirming_readings(bmc, states, wait):
    """The agent pauses between the two readings that confirm Off. It skips the pause only after the
    BMC has reported a power transition, and never if the administrator has set confirm_wait.
    """
    times, bmc.system.delay = [], 0
    intercept(bmc, 'GET', lambda _: times.append(time.monotonic()))
    bmc.system.script = states.copy()
    expect(redfish(bmc, 'off', confirm_wait=wait), 0)
    assert times[-1] - times[-2] >= 0.5


def test_unusable_replies(bmc):
    """Each invalid reply contains the power state Off, which the agent must not accept."""
    off = json.dumps(System(power='Off').resource()).encode()
    for reply, cause in (
        ((200, off[:-1], {}), 'not valid JSON'),
        ((200, off + b' ' * 2**20, {}), 'more than 1048576 bytes'),
        ((200, off, {'Content-Length': 9999, 'Connection': 'close'}), 'not reply'),
        ((202, off, {}), 'HTTP 202'),
        ((500, off, {}), 'HTTP 500'),
    ):
        intercept(bmc, 'GET', reply, SYSTEM)
        refused(bmc, cause, actions=['status'])


def test_unreachable(bmc):
    with socket.socket() as reserved:
        reserved.bind(('127.0.0.1', 0))
        port = reserved.getsockname()[1]
        expect(
            redfish(bmc, 'off', ipport=port, power_timeout=0.2),
            1,
            'not confirmed off',
            f'cannot connect to BMC 127.0.0.1:{port}',
        )
        reserved.listen()  # connections now succeed, but nothing answers
        expect(
            redfish(bmc, 'status', ipport=port, login_timeout=0.3),
            1,
            'cannot connect',
            within=PROMPT,
        )


# ---- repetition of commands ----


def test_task(bmc):
    bmc.tasks, bmc.system.delay = [], 1.2
    expect(redfish(bmc, 'off'), 0)
    assert bmc.system.commands == ['ForceOff']
    bmc.system.power, bmc.system.obeys, bmc.task_fails = 'On', False, True
    expect(redfish(bmc, 'off'), 1, 'task failed', 'controller does not respond', within=PROMPT)


@pytest.mark.slow
def test_completed_task_confirms_nothing_and_is_not_repeated(bmc):
    bmc.tasks, bmc.system.obeys = [], False
    expect(redfish(bmc, 'off', power_timeout=12, stonith_status_sleep=1), 1, 'not confirmed off')
    assert bmc.system.commands == ['ForceOff']


def test_command_is_repeated_when_the_power_returns(bmc):
    bmc.system.obeys, bmc.system.script = False, ['On', 'Off', 'On', 'Off', 'Off']
    expect(redfish(bmc, 'off'), 0)
    assert bmc.system.commands == ['ForceOff', 'ForceOff']


def test_starting_bmc_is_not_believed(bmc):
    """While a BMC is starting, it wrongly reports Off for a running system and rejects commands.
    The agent must not trust that reading."""
    bmc.system.script = ['Off'] * 3
    intercept(bmc, 'POST', error(503, 'ServiceTemporarilyUnavailable', 'Starting.'), times=2)
    expect(redfish(bmc, 'off'), 0)
    assert bmc.system.state() == 'Off'


@pytest.mark.parametrize(
    'reply', [DROP, error(500, 'InternalError', 'Failed.')], ids=['drop', '500']
)
def test_doubtful_command_is_repeated_once(bmc, reply):
    """A command with an unclear outcome is repeated only once, because the BMC may have queued it.
    The BMC reports Off only after three more polls.
    """
    seen = intercept(bmc, 'POST', reply)
    bmc.system.script = ['On'] * 4 + ['Off'] * 2
    expect(redfish(bmc, 'off'), 0)
    assert len(seen) == 2
    # The agent reads the power state before it repeats the command. libcurl would repeat it without
    # that check.
    assert [method for method, _ in bmc.requests[2:5]] == ['POST', 'GET', 'POST']


@pytest.mark.slow
def test_unanswered_command_is_not_repeated(bmc):
    ended = threading.Event()
    seen = intercept(bmc, 'POST', lambda _: ended.wait() and DROP)
    result = redfish(bmc, 'off', login_timeout=2, shell_timeout=2, power_timeout=12)
    ended.set()
    expect(result, 1, 'not confirmed off')
    assert len(seen) == 1


def test_cached_power_state_delays_the_confirmation_only(bmc):
    bmc.system.cached_for, bmc.system.shows_transition = 0.5, False
    assert expect(redfish(bmc, 'off'), 0, 'Powered OFF').seconds > 0.5
    assert bmc.system.commands == ['ForceOff']


@pytest.mark.parametrize('action, words', [('off', 'power is on'), ('on', 'HTTP 409')])
def test_failure_is_explained_within_the_deadline(bmc, action, words):
    bmc.system.obeys = False
    if action == 'on':
        bmc.system.power, bmc.system.refuses_on_for = 'Off', 60
        bmc.system.changed = time.monotonic(), 'On'
    expect(redfish(bmc, action, deadline=3), 1, words)


@pytest.mark.slow
def test_device_that_answers_may_take_longer_than_the_default_timeout(bmc):
    bmc.system.delay, bmc.system.refuses_on_for = 21, 45
    expect(redfish(bmc, 'off', power_timeout=None), 0, 'Powered OFF')
    bmc.system.delay = 0
    expect(redfish(bmc, 'on', power_timeout=None), 0, 'Powered ON')


@pytest.mark.parametrize('has_action_info', [False, True])
def test_check_reports_state_identity_and_missing_commands(bmc, has_action_info):
    bmc.system.has_action_info = has_action_info
    expect(redfish(bmc, 'check'), 0, bmc.system.uuid, 'lacks=PowerCycle\n', 'Status: ON')
    assert len(bmc.requests) == 2 + has_action_info
    refused(bmc, 'does not offer the reset type PowerCycle', actions=['cycle'])
    bmc.system.reset_types.remove('ForceOff')
    refused(bmc, 'does not offer the reset type ForceOff', actions=['check', 'monitor'])
    bmc.system.power = 'Off'
    expect(redfish(bmc, 'check'), 2, 'Status: OFF')


def test_unlisted_reset_type_that_is_rejected_is_not_repeated(bmc):
    bmc.system.overrides = {'Actions': {'#ComputerSystem.Reset': {'target': bmc.system.target}}}
    refused(bmc, 'PowerCycle', 'HTTP 400', actions=['cycle'])


def read_faults(result):
    return dict(line.split('=', 1) for line in expect(result, 0).out.splitlines())


def test_sensors(bmc):
    assert not read_faults(redfish(bmc, 'sensors'))
    bmc.system.sensors = {'celsius': 43, 'supply': 'Critical'}
    assert read_faults(redfish(bmc, 'sensors')).keys() == {'warm', 'power_supply'}
    bmc.system.sensors = {'celsius': 50, 'fan': 'Warning'}
    faults = read_faults(redfish(bmc, 'sensors'))
    assert faults.keys() == {'overheating', 'fan'} and 'Inlet, 50 C' in faults['overheating']
    assert ('POST', SESSIONS) not in bmc.requests
    intercept(bmc, 'GET', error(503, 'ServiceInUnknownState', 'Starting.'), f'{CHASSIS}/Thermal')
    expect(redfish(bmc, 'sensors'), 1, 'HTTP 503')


def test_sensors_of_the_newer_schema(bmc):
    limits = {'UpperCritical': {'Reading': 90}}
    cpu = part('CPU', 'OK', ReadingType='Temperature', Reading=95, Thresholds=limits)
    documents = {
        CHASSIS: {'Sensors': link(f'{CHASSIS}/S'), 'PowerSubsystem': link(f'{CHASSIS}/P')},
        f'{CHASSIS}/S?$expand=.': {'Members': [cpu]},
        f'{CHASSIS}/P': {'PowerSupplyRedundancy': [part('Group 1', 'Warning')]},
    }
    intercept(bmc, 'GET', lambda r: r.path in documents and (200, documents[r.path], {}))
    assert read_faults(redfish(bmc, 'sensors')).keys() == {'overheating', 'power_supply'}
