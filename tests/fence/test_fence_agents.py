# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the fence agents against real programs on the loopback interface: ipmi_sim, a Modbus server
and fence_ipmilan.
"""
import contextlib
import os
import re
import resource
import signal
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

import peers
from harness import BUILD

RNG = '/usr/share/cluster/relaxng/metadata.rng'
# To prove that an agent does not wait for a timeout, a test sets timeouts of a minute and expects
# the result within PROMPT seconds. That leaves a wide margin for a loaded machine.
LONG_TIMEOUTS = dict(power_timeout=60, login_timeout=60)
PROMPT = 15
# A power_timeout for tests in which the timeout must expire. It is long enough for the agent to
# read the power state first.
EXPIRING = 5
# The agents accept scripts and password files only if root owns them. User ID 0 of a user namespace
# is sufficient.
needs_uid_0 = pytest.mark.skipif(os.geteuid() != 0, reason='needs files that user ID 0 owns')


@pytest.fixture
def start_peer():
    """Returns a function that creates an emulated device from a class and its arguments. The device
    exists for this test only.
    """
    with contextlib.ExitStack() as stack:

        def start(kind, *arguments, **options):
            peer = kind(*arguments, **options)
            stack.callback(peer.stop)
            return peer

        yield start


@pytest.fixture
def bmc(start_peer):
    """An ipmi_sim whose machine is powered on."""
    return start_peer(peers.Bmc)


@pytest.fixture
def pdu(start_peer):
    """A Modbus TCP server with eight outlets, all switched on."""
    server = start_peer(peers.Pdu, f'{BUILD}/test/fence_pdu', 'tcp')
    reset_pdu(server)
    return server


class Result:
    def __init__(self, code, out, err, seconds):
        self.code, self.out, self.err, self.seconds = code, out.strip(), err.strip(), seconds

    def __repr__(self):
        return f'exit {self.code} after {self.seconds:.2f} s, said {self.out!r}, {self.err!r}'


def run(argv, text='', env=None, limit=90):
    begin = time.monotonic()
    p = subprocess.run(
        argv,
        input=text,
        capture_output=True,
        text=True,
        timeout=limit,
        errors='replace',
        env=dict(os.environ, **(env or {})),
    )
    return Result(p.returncode, p.stdout, p.stderr, time.monotonic() - begin)


def lines(params):
    return ''.join(f'{k}={v}\n' for k, v in params.items())


def agent(name, env=None, **params):
    return run([f'{BUILD}/bin/fence_holdfast_{name}'], lines(params), env)


def ipmilan(**params):
    return run(['/usr/bin/python3', '-W', 'ignore', '/usr/sbin/fence_ipmilan'], lines(params))


def expect(result, code, *words, within=None):
    """Checks the exit status, the output and the duration. An error must be a single line on
    stderr.
    """
    __tracebackhide__ = True
    output = result.out + '\n' + result.err
    assert result.code == code, f'exit {code} expected: {result}'
    for w in words:
        assert w in output, f'{w!r} expected: {result}'
    assert (
        code != 1 or result.err.count('\n') == 0 and result.err
    ), f'one sentence expected: {result}'
    assert within is None or result.seconds < within, f'{within} s expected: {result}'
    return result


def lan(bmc, **more):
    """Returns the agent's parameters for `bmc`. A test that expects a timeout overrides the timeout
    with a shorter one.
    """
    return (
        dict(
            ip=getattr(bmc, 'address', '127.0.0.1'),
            ipport=bmc.port,
            username='admin',
            password='secret',
            cipher=3,
            workaround_flags='opensesspriv',
            power_timeout=20,
        )
        | more
    )


# ---- IPMI ----


def with_defaults(bmc, **more):
    """Returns only the parameters that docs/fencing.md sets, and the port."""
    return dict(ip='127.0.0.1', ipport=bmc.port, username='admin', password='secret') | more


def test_ipmi_defaults_work_with_ipmi_sim(bmc):
    expect(agent('ipmi', action='reboot', **with_defaults(bmc)), 0, 'Rebooted')
    expect(agent('ipmi', action='status', **with_defaults(bmc, password='no')), 1, 'password')


def test_ipmi_defaults_work_with_pyghmi(start_peer, tmp_path):
    """Case env-2: this BMC answers a request for cipher suite 17 with suite 3."""
    pytest.importorskip('pyghmi', reason='packaging/install-deps tools')
    bmc = start_peer(peers.ForeignDevice, 'bmc', tmp_path)
    expect(agent('ipmi', action='off', **with_defaults(bmc)), 0, 'Powered OFF')
    assert bmc.power() == '0'
    expect(agent('ipmi', action='on', **with_defaults(bmc)), 0, 'Powered ON')
    assert not expect(agent('ipmi', action='identify', **with_defaults(bmc)), 0).out
    (tmp_path / 'logins').unlink()
    expect(agent('ipmi', action='off', **with_defaults(bmc, password='no')), 1, 'password invalid')
    assert bmc.power() == '1' and len((tmp_path / 'logins').read_text().split()) == 2


@pytest.mark.parametrize('suites', [None, [1, 2, 3, 17]])
def test_ipmi_wrong_password_is_tried_with_one_suite(start_peer, suites):
    """Every failed login brings the account closer to being locked."""
    import bmc17

    bmc = start_peer(bmc17.Bmc17)
    bmc.listed_suites = suites
    expect(agent('ipmi', action='off', **with_defaults(bmc, password='no')), 1, 'suite 17: passw')
    assert bool(bmc.pages_read) == bool(suites) and bmc.refused_suites == 0


def test_ipmi_actions(bmc):
    expect(agent('ipmi', action='status', **lan(bmc)), 0, 'Status: ON')
    expect(agent('ipmi', action='monitor', **lan(bmc)), 0)
    expect(agent('ipmi', action='off', **lan(bmc)), 0, 'Success: Powered OFF')
    assert bmc.power() == '0'
    expect(agent('ipmi', action='status', **lan(bmc)), 2, 'Status: OFF')
    # As with fence_ipmilan, `monitor` succeeds whenever the BMC is reachable.
    expect(agent('ipmi', action='monitor', **lan(bmc)), 0)
    expect(agent('ipmi', action='off', **lan(bmc)), 0)  # repeating `off` succeeds
    expect(agent('ipmi', action='on', **lan(bmc)), 0, 'Success: Powered ON')
    assert bmc.power() == '1'
    bmc.reset()
    expect(agent('ipmi', action='reboot', **lan(bmc)), 0, 'Success: Rebooted')
    assert bmc.power() == '1' and bmc.lines('orders') == ['power 0', 'power 1']
    assert bmc.lines('readings')[:2] == ['0', '0'], bmc.lines('readings')
    bmc.reset()
    expect(agent('ipmi', action='reset', **lan(bmc)), 0, 'is not confirmed')
    assert bmc.lines('orders') == ['reset 1']
    bmc.reset()
    expect(agent('ipmi', action='soft', **lan(bmc)), 0, 'Powered OFF')
    assert bmc.lines('orders') == ['shutdown 1']
    # ipmi_sim does not support the diagnostic interrupt, and the agent must report that.
    bmc.reset()
    expect(
        agent('ipmi', action='diag', **lan(bmc)),
        1,
        'diagnostic interrupt',
        'invalid or unsupported',
    )
    expect(agent('ipmi', action='list', **lan(bmc)), 0, 'N/A')
    expect(agent('ipmi', action='validate-all', **lan(bmc)), 0)


def test_ipmi_identify(start_peer):
    guid = '00112233445566778899aabbccddeeff'
    bmc = start_peer(peers.Bmc, guid=guid)
    assert expect(agent('ipmi', action='identify', **lan(bmc)), 0).out == f'uuid={guid}'
    reader = lan(bmc, username='watcher', password='looking', privlvl='user')
    assert expect(agent('ipmi', action='identify', **reader), 0).out == f'uuid={guid}'
    assert not expect(agent('ipmi', action='identify', **lan(bmc, password='wrong')), 1).out
    expect(agent('ipmi', action='metadata'), 0, '<action name="identify"')


def run_power_cycle(bmc, **params):
    bmc.reset()
    r = agent('ipmi', **params)
    assert peers.wait_for(lambda: bmc.lines('orders')[-1:] == ['power 1']), 'the cycle did not end'
    return r


@pytest.mark.slow
def test_ipmi_cycle(bmc):
    expect(run_power_cycle(bmc, action='cycle', **lan(bmc)), 0, 'Power cycled')
    expect(run_power_cycle(bmc, action='reboot', method='cycle', **lan(bmc)), 0, 'Power cycled')
    assert bmc.lines('orders') == ['power 0', 'power 1']
    bmc.reset('lie')
    expect(
        agent('ipmi', action='cycle', **lan(bmc, power_timeout=EXPIRING)),
        1,
        'did not report power off',
    )
    bmc.reset(power='0')  # ipmi_sim continues the power cycle only once the power is off
    assert peers.wait_for(lambda: bmc.lines('orders')[-1:] == ['power 1']), 'the cycle did not end'


@pytest.mark.slow
def test_ipmi_1_5(bmc):
    for auth in ('md5', 'md2', 'password', 'none'):
        expect(
            agent(
                'ipmi', action='status', **lan(bmc, lanplus=0, auth=auth, workaround_flags='none')
            ),
            0,
            'ON',
        )
    expect(
        agent(
            'ipmi', action='off', **lan(bmc, lanplus=0, workaround_flags='none', power_timeout=15)
        ),
        0,
    )
    assert bmc.power() == '0'
    expect(
        agent(
            'ipmi',
            action='status',
            **lan(bmc, lanplus=0, workaround_flags='none', password='wrong'),
        ),
        1,
    )


def test_ipmi_ciphers(bmc):
    for suite in (1, 2, 3):
        expect(agent('ipmi', action='status', **lan(bmc, cipher=suite)), 0, 'ON')
    expect(
        agent('ipmi', action='status', **lan(bmc, cipher='auto', **LONG_TIMEOUTS)),
        0,
        'ON',
        within=PROMPT,
    )
    expect(
        agent('ipmi', action='status', **lan(bmc, cipher=17, **LONG_TIMEOUTS)),
        1,
        'cipher suite 17',
        within=PROMPT,
    )
    expect(
        agent('ipmi', action='off', **lan(bmc, cipher=17, power_timeout=2)), 1, 'not confirmed off'
    )
    assert bmc.power() == '1' and not bmc.lines('orders')
    expect(agent('ipmi', action='off', **lan(bmc, cipher='auto')), 0)
    assert bmc.power() == '0'


def test_ipmi_cipher_17(start_peer):
    """Tests cipher suite 17 against our own emulator, because ipmi_sim lacks SHA-256. ipmitool
    validates the emulator.
    """
    import bmc17  # python3-cryptography is too slow to import during collection

    bmc = start_peer(bmc17.Bmc17)
    for suite in ('17', 'auto'):
        bmc.power, bmc.orders, bmc.sealed = 1, [], 0
        params = lan(bmc, cipher=suite, workaround_flags='none', **LONG_TIMEOUTS)
        expect(agent('ipmi', action='status', **params), 0, 'Status: ON', within=PROMPT)
        expect(agent('ipmi', action='off', **params), 0, 'Powered OFF', within=PROMPT)
        assert bmc.orders == [0] and bmc.sealed >= 8, f'{bmc.orders}, {bmc.sealed}'
    expect(
        agent('ipmi', action='status', **lan(bmc, cipher=3, **LONG_TIMEOUTS)),
        1,
        'cipher suite 3',
        within=PROMPT,
    )
    # `identify` reports nothing, because the emulator lacks the IPMI command that this action uses.
    assert not expect(agent('ipmi', action='identify', **params), 0).out
    for bmc.refusal, status in ((b'\xc0', 1), (b'\xd4', 0), (b'\xff', 0), (b'\xc1', 0)):
        assert not expect(agent('ipmi', action='identify', **params), status).out  # 0xc0 means busy
    bmc.power = 1
    # The login fails with cipher suite 17, and the BMC does not support suite 3. The agent must
    # fail instead of retrying.
    expect(
        agent(
            'ipmi',
            action='off',
            **lan(bmc, cipher='auto', password='wrong', workaround_flags='none', **LONG_TIMEOUTS),
        ),
        1,
        within=PROMPT,
    )
    expect(
        agent(
            'ipmi',
            action='off',
            **lan(bmc, cipher=17, username='nobody', workaround_flags='none', **LONG_TIMEOUTS),
        ),
        1,
        within=PROMPT,
    )
    assert bmc.orders == [0] and bmc.power == 1
    r = run(
        [
            'ipmitool',
            '-I',
            'lanplus',
            '-C',
            '17',
            '-H',
            '127.0.0.1',
            '-p',
            str(bmc.port),
            '-U',
            'admin',
            '-P',
            'secret',
            '-N',
            '1',
            '-R',
            '10',
            'chassis',
            'power',
            'status',
        ]
    )
    expect(r, 0, 'Chassis Power is on')


def test_ipmi_auto_cipher_falls_back_on_no_reply(bmc, start_peer):
    # Emulates a BMC that ignores an Open Session request for an unknown cipher suite.
    silent = start_peer(
        peers.UdpProxy,
        bmc.port,
        lambda data, n: []
        if data[4:6] == b'\x06\x11'
        and b'\x03\x08\x00\x00\x00' not in data
        and data[17:18] != b'\x00'
        else [(0, data)],
    )
    bmc.reset()
    r = agent('ipmi', action='off', **lan(silent, cipher='auto', power_timeout=60, login_timeout=4))
    expect(r, 0, within=PROMPT)


def test_ipmi_credentials(bmc):
    # A wrong password must not be retried, because that would delay the next fence level.
    expect(
        agent('ipmi', action='off', **lan(bmc, password='wrong', **LONG_TIMEOUTS)),
        1,
        'password',
        within=PROMPT,
    )
    expect(
        agent('ipmi', action='off', **lan(bmc, username='nobody', **LONG_TIMEOUTS)),
        1,
        within=PROMPT,
    )
    params = lan(
        bmc,
        username='watcher',
        password='looking',
        lanplus=0,
        workaround_flags='none',
        **LONG_TIMEOUTS,
    )
    # ipmi_sim checks privileges only for IPMI 1.5
    expect(agent('ipmi', action='off', **params), 1, 'privilege', within=PROMPT)
    expect(
        agent('ipmi', action='off', **lan(bmc, hexadecimal_kg='00112233', **LONG_TIMEOUTS)),
        1,
        within=PROMPT,
    )
    assert bmc.power() == '1' and not bmc.lines('orders')
    expect(
        agent(
            'ipmi',
            action='status',
            **lan(bmc, username='watcher', password='looking', privlvl='user'),
        ),
        0,
        'ON',
    )


def test_ipmi_kg(start_peer):
    # ipmi_sim uses only 16 of the key's 20 bytes
    bmc = start_peer(peers.Bmc, more='  bmc_key "abcdefghijklmnop"\n')
    key = b'abcdefghijklmnop'.hex()
    expect(agent('ipmi', action='status', **lan(bmc, hexadecimal_kg=key)), 0, 'ON')
    expect(agent('ipmi', action='status', **lan(bmc, hexadecimal_kg='0x' + key)), 0, 'ON')
    expect(agent('ipmi', action='status', **lan(bmc, hexadecimal_kg='00' + key[2:])), 1)
    expect(agent('ipmi', action='status', **lan(bmc)), 1)


def test_ipmi_ipv6(start_peer):
    bmc = start_peer(peers.Bmc, address='::1')
    expect(agent('ipmi', action='off', **lan(bmc)), 0)
    assert bmc.power() == '0'
    expect(agent('ipmi', action='status', **lan(bmc, lanplus=0, workaround_flags='none')), 2)


@pytest.mark.slow
def test_ipmi_unresponsive_bmc_times_out(start_peer):
    sink = start_peer(peers.UdpProxy)
    for params in ({}, {'cipher': 'auto'}, {'lanplus': 0, 'workaround_flags': 'none'}):
        # 5 s is the default login_timeout
        expect(
            agent('ipmi', action='status', **lan(sink, login_timeout=1, **params)),
            1,
            'timeout',
            within=5,
        )
    expect(
        agent('ipmi', action='off', **lan(sink, power_timeout=3, login_timeout=1)),
        1,
        'not confirmed off',
        within=PROMPT,
    )
    expect(
        agent('ipmi', action='off', **lan(sink, deadline=1, **LONG_TIMEOUTS)),
        1,
        'deadline of 1 s',
        within=PROMPT,
    )
    assert sink.heard > 0


@pytest.mark.slow
def test_ipmi_slow_network(bmc, start_peer):
    slow = start_peer(peers.UdpProxy, bmc.port, lambda data, n: [(0.3, data)])
    expect(
        agent('ipmi', action='off', **lan(slow, power_timeout=60, login_timeout=10)), 0, within=35
    )
    assert bmc.power() == '0'


@pytest.mark.slow
def test_ipmi_slow_machine(bmc):
    bmc.reset('slow 0.7')
    expect(agent('ipmi', action='off', **lan(bmc, power_timeout=60)), 0, within=20)


@pytest.mark.slow
def test_ipmi_late_power_off(bmc):
    bmc.reset('late 3')
    r = expect(agent('ipmi', action='off', **lan(bmc, **LONG_TIMEOUTS)), 0, within=PROMPT)
    assert r.seconds > 3 and bmc.power() == '0'


@pytest.mark.slow
def test_ipmi_ignored_power_off(bmc):
    bmc.reset('lie')
    expect(agent('ipmi', action='off', **lan(bmc, power_timeout=8)), 1, 'accepted, but power is on')
    # The command is sent only once. A second one, if queued, would power off the node while it
    # boots.
    assert len(bmc.lines('orders')) == 1


def test_ipmi_ignored_reboot_and_shutdown(bmc):
    bmc.reset('lie')
    expect(agent('ipmi', action='reboot', **lan(bmc, power_timeout=EXPIRING)), 1, 'power is on')
    assert 'power 1' not in bmc.lines('orders')
    expect(agent('ipmi', action='soft', **lan(bmc, power_timeout=EXPIRING)), 1, 'power is on')


def test_ipmi_power_returns(bmc):
    bmc.reset('flip 1')  # off for one reading, then on again
    expect(agent('ipmi', action='off', **lan(bmc, power_timeout=EXPIRING)), 1, 'then on again')


def test_ipmi_ignored_power_on(bmc):
    bmc.reset('lie', power='0')
    expect(agent('ipmi', action='on', **lan(bmc, power_timeout=EXPIRING)), 1, 'still off')


@pytest.mark.slow
def test_ipmi_dead_bmc_is_not_confirmed_off(bmc):
    """An unreachable BMC never counts as off. Here the BMC dies after the command, before two
    readings have confirmed that the power is off.
    """
    bmc.reset('late 60')
    p = subprocess.Popen(
        [f'{BUILD}/bin/fence_holdfast_ipmi'],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )
    p.stdin.write(lines(dict(action='off', **lan(bmc, login_timeout=1, power_timeout=6))))
    p.stdin.close()
    assert peers.wait_for(lambda: bmc.lines('readings')), 'no reading'
    bmc.stop()
    assert p.wait(30) == 1, p.stderr.read()
    assert 'not confirmed off' in p.stderr.read()


def test_ipmi_chassis_error_is_not_confirmed_off(bmc):
    bmc.reset('broken')
    expect(agent('ipmi', action='status', **lan(bmc)), 1)
    expect(agent('ipmi', action='off', **lan(bmc, power_timeout=2)), 1, 'not confirmed off')


@pytest.mark.slow
def test_ipmi_corrupt_replies_never_confirm_off(bmc):
    """The machine stays on, so corrupted or random replies must never confirm that it is off."""
    bmc.reset('lie')

    def ask(seed):
        bad = peers.UdpProxy(bmc.port, peers.reply_corrupter(seed))
        params = lan(
            bad,
            power_timeout=1,
            login_timeout=1,
            lanplus=seed % 3 != 0,
            workaround_flags='none' if seed % 3 == 0 else 'opensesspriv',
        )
        r = agent('ipmi', action='off' if seed % 2 else 'status', **params)
        bad.stop()
        return seed, r, bad.answered

    with ThreadPoolExecutor(6) as pool:
        answers = list(pool.map(ask, range(12)))
    for seed, r, _ in answers:
        assert r.code in (0, 1) and 'OFF' not in r.out, f'seed {seed}: {r}'
    heard = sum(n for _, _, n in answers)
    assert heard > 20, heard


@pytest.mark.slow
def test_ipmi_in_band(tmp_path):
    """The agent controls the local machine in band. A preloaded library fakes the ioctls of the
    kernel's IPMI driver.
    """
    d = str(tmp_path)
    env = {'LD_PRELOAD': f'{BUILD}/test/fence_ipmi_kernel.so', 'HOLDFAST_TEST_BMC': d}
    params = dict(inband=1, device=d + '/ipmi0', power_timeout=EXPIRING)
    peers.write(d + '/power', '1\n')
    expect(agent('ipmi', env, action='status', **params), 0, 'ON')
    expect(agent('ipmi', env, action='monitor', **params), 0)
    for action, number, code in (
        ('reset', 3, 0),
        ('diag', 4, 0),
        ('cycle', 2, 1),
        ('soft', 5, 1),
        ('off', 0, 0),
    ):
        r = agent('ipmi', env, action=action, **params)
        with open(d + '/orders', encoding='utf-8') as f:
            assert f.read().split('\n')[-2] == f'control {number}', action
        # The actions `cycle` and `soft` fail because the fake machine stays on.
        assert r.code == code, f'{action}: {r}'
    expect(agent('ipmi', env, action='status', **params), 2, 'OFF')
    expect(agent('ipmi', env, action='on', **params), 0, 'ON')
    expect(agent('ipmi', env, action='reboot', **params), 1, 'cannot power itself on')
    expect(agent('ipmi', action='status', inband=1, device='/dev/no-ipmi'), 1, '/dev/no-ipmi')


@pytest.mark.root  # reads /proc/PID/environ of a process that is not dumpable
def test_ipmi_password_is_not_exposed(start_peer, tmp_path):
    sink = start_peer(peers.UdpProxy)
    d = str(tmp_path)
    highest = resource.getrlimit(resource.RLIMIT_CORE)[1]
    with subprocess.Popen(
        ['prlimit', f'--core={highest}', f'{BUILD}/bin/fence_holdfast_ipmi'],
        cwd=d,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    ) as p:
        p.stdin.write(
            lines(dict(action='off', verbose=1, **lan(sink, password='s3cr3tw0rd'))).encode()
        )
        p.stdin.close()
        assert peers.wait_for(lambda: sink.heard > 0)
        for what in ('cmdline', 'environ'):
            with open(f'/proc/{p.pid}/{what}', 'rb') as f:
                assert b's3cr3tw0rd' not in f.read(), what
        with open(f'/proc/{p.pid}/limits', encoding='utf-8') as f:
            assert re.search(r'core file size +1 +1 ', f.read())
        os.kill(p.pid, signal.SIGABRT)
        _, p.returncode = os.waitpid(p.pid, 0)
        assert b's3cr3tw0rd' not in p.stderr.read()
    assert not os.WCOREDUMP(p.returncode), 'the agent dumped core'


@needs_uid_0
def test_ipmi_password_sources(bmc, tmp_path):
    d = str(tmp_path)
    peers.write(d + '/pw', 'secret\n')
    peers.write(d + '/script', '#!/bin/sh\necho secret\n')
    os.chmod(d + '/pw', 0o600)
    os.chmod(d + '/script', 0o700)
    bmc.reset()
    params = lan(bmc)
    del params['password']
    expect(agent('ipmi', action='status', password_file=d + '/pw', **params), 0, 'ON')
    expect(agent('ipmi', action='status', password_script=d + '/script', **params), 0, 'ON')
    r = run(
        [
            f'{BUILD}/bin/fence_holdfast_ipmi',
            '-o',
            'status',
            '-a',
            '127.0.0.1',
            '-u',
            str(bmc.port),
            '-l',
            'admin',
            '-C',
            '3',
            '-W',
            'opensesspriv',
            '--password-file',
            d + '/pw',
        ]
    )
    expect(r, 0, 'ON')
    os.chmod(d + '/pw', 0o644)
    expect(
        agent('ipmi', action='status', password_file=d + '/pw', **params),
        1,
        'can be read by users other than root',
    )
    r = expect(
        run([f'{BUILD}/bin/fence_holdfast_ipmi', '-o', 'off', '-p', 'hunter2']),
        1,
        'visible to all users',
    )
    assert 'hunter2' not in r.err


def sleeps_without_socket(pid):
    try:
        files = [os.readlink(f'/proc/{pid}/fd/{n}') for n in os.listdir(f'/proc/{pid}/fd')]
    except FileNotFoundError:  # the process has just closed a descriptor
        return False
    return not any('socket:' in name for name in files) and process_state(pid) == 'S'


def process_state(pid):
    """Returns the state letter of proc(5), or None if the process no longer exists."""
    try:
        with open(f'/proc/{pid}/stat', encoding='utf-8') as f:
            return f.read().rpartition(') ')[2][0]
    except (FileNotFoundError, ProcessLookupError):
        return None


def find_in_memory(pid, word):
    """Returns the name of the mapping for each occurrence of `word` in the memory of a process."""
    found = []
    with open(f'/proc/{pid}/maps', encoding='utf-8') as maps, open(
        f'/proc/{pid}/mem', 'rb', 0
    ) as mem:
        for line in maps:
            begin, end, permissions, name = re.match(
                r'(\w+)-(\w+) (\S+) \S+ \S+ \d+ *(.*)', line
            ).groups()
            if permissions[0] != 'r' or name.startswith('[v'):
                continue
            mem.seek(int(begin, 16))
            found += [name or 'anonymous'] * mem.read(int(end, 16) - int(begin, 16)).count(word)
    return found


@pytest.mark.root  # reads the memory of a process that is not dumpable
@pytest.mark.parametrize(
    'params', [{}, dict(lanplus=0, workaround_flags='none')], ids=['2.0', '1.5']
)
@pytest.mark.slow
def test_ipmi_password_only_in_locked_memory(bmc, params):
    """Between two sessions, the only copy of the password is in locked memory."""
    p = subprocess.Popen(
        [f'{BUILD}/bin/fence_holdfast_ipmi'],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    p.stdin.write(
        lines(
            lan(
                bmc,
                action='off',
                username='keeper',
                password='hF9-zQ-pass',
                confirm_wait=3,
                power_timeout=30,
            )
            | params
        )
    )
    p.stdin.close()
    # Wait until the agent has read the state once and closed its session. It then sleeps for
    # confirm_wait.
    assert peers.wait_for(lambda: bmc.lines('readings'))
    assert peers.wait_for(lambda: sleeps_without_socket(p.pid)), 'the session was not closed'
    p.send_signal(signal.SIGSTOP)  # the search may take longer than confirm_wait
    try:
        # Also search for fragments of the password, which could remain where registers were saved
        # on the stack.
        for part in (b'hF9-zQ-pass', b'hF9-z', b'9-zQ-', b'Q-pass'):
            assert find_in_memory(p.pid, part) == [
                'anonymous'
            ], f'{part}: {find_in_memory(p.pid, part)}'
    finally:
        p.send_signal(signal.SIGCONT)
    assert p.wait(30) == 0


# ---- fence agent conventions ----

CONVENTIONS = [
    ('1', dict(action='status')),
    ('0', dict(action='status')),
    ('1', dict(action='monitor')),
    ('0', dict(action='monitor')),
    ('1', dict(action='validate-all')),
    ('1', dict(action='list')),
    ('1', dict(action='off')),
    ('0', dict(action='off')),
    ('0', dict(action='on')),
    ('1', dict(action='reboot')),
    ('1', dict(action='STATUS')),
    ('1', dict(action='frob')),
    ('1', dict(action='status', password='wrong')),
    ('1', dict(action='validate-all', ip=None)),
    ('1', dict(action='status', ip=None)),
    ('1', dict(action='status', frob=1)),
    ('1', dict(action='status', nodename='n1', pcmk_host_list='n1')),
]


@pytest.mark.parametrize(
    'power, more',
    [
        pytest.param(
            power,
            more,
            id='-'.join([f'power{power}', more['action'], *list(more)[1:]]),
            marks=() if more in ({'action': 'status'}, {'action': 'off'}) else pytest.mark.slow,
        )
        for power, more in CONVENTIONS
    ],
)
def test_same_results_as_fence_ipmilan(bmc, power, more):
    """The same input gives the same exit status and output with fence_ipmilan and with our
    agent."""
    base = dict(
        ip='127.0.0.1', ipport=bmc.port, username='admin', password='secret', lanplus=1, cipher=3
    )
    results = []
    for tool in (ipmilan, lambda **p: agent('ipmi', workaround_flags='opensesspriv', **p)):
        bmc.reset(power=power)
        r = tool(
            **{k: v for k, v in (base | {'power_timeout': 20} | more).items() if v is not None}
        )
        results.append((r, bmc.power()))
    (theirs, their_power), (ours, our_power) = results
    assert theirs.code == ours.code and their_power == our_power, f'{more}: {theirs}; {ours}'
    if more['action'] in ('status', 'reboot', 'on') and theirs.code != 1:
        assert theirs.out == ours.out, f'{more}: {theirs}; {ours}'


@pytest.mark.parametrize('name', ['ipmi', 'libvirt', 'modbus', 'proxmox', 'redfish', 'script'])
def test_metadata(name):
    r = expect(agent(name, action='metadata'), 0, f'<resource-agent name="fence_holdfast_{name}"')
    assert run([f'{BUILD}/bin/fence_holdfast_{name}', '-o', 'metadata']).out == r.out
    expect(run(['xmllint', '--noout', '--relaxng', RNG, '-'], r.out), 0)
    with open(f'{peers.HERE}/../../docs/man/fence_holdfast_{name}.8', encoding='utf-8') as f:
        page = f.read()
    for word in re.findall(r'<parameter name="(\w+)"', r.out):
        assert re.search(
            rf'^\.(TP|B|BR) ?.*\b{word}\b', page, re.M
        ), f'{word} is not in the manual page of {name}'


def test_metadata_matches_fence_ipmilan():
    """Parameters that both agents have use the same option letter and type."""
    ours = run([f'{BUILD}/bin/fence_holdfast_ipmi', '-o', 'metadata']).out
    theirs = run(
        ['/usr/bin/python3', '-W', 'ignore', '/usr/sbin/fence_ipmilan', '-o', 'metadata']
    ).out
    pattern = re.compile(
        r'<parameter name="(\w+)".*?<getopt mixed="(?:-(\w), )?--([\w-]+).*?<content type="(\w+)"',
        re.S,
    )
    a, b = ({m[0]: m[1:] for m in pattern.findall(x)} for x in (ours, theirs))
    common = set(a) & set(b)
    assert {
        'action',
        'ip',
        'ipport',
        'username',
        'password',
        'cipher',
        'privlvl',
        'lanplus',
        'power_timeout',
        'login_timeout',
        'shell_timeout',
        'power_wait',
        'delay',
        'method',
        'hexadecimal_kg',
    } <= common
    for name in common - {'verbose'}:
        assert (
            a[name][0] == b[name][0] and a[name][2] == b[name][2]
        ), f'{name}: {a[name]}, theirs {b[name]}'
    missing = {
        'on',
        'off',
        'reboot',
        'status',
        'monitor',
        'metadata',
        'validate-all',
        'diag',
    } - set(re.findall(r'<action name="([\w-]+)"', ours))
    assert not missing, missing


# ---- Modbus ----


def reset_pdu(pdu, *commands):
    pdu.say('honest')
    for i in range(8):
        pdu.say(f'set {i} 1')
    for c in commands:
        pdu.say(c)


def outlets(pdu, **more):
    return dict(
        dict(ip='127.0.0.1', ipport=pdu.port, plug='0,1', power_timeout=20, confirm_wait=0.1),
        **more,
    )


def test_modbus_actions(pdu):
    expect(agent('modbus', action='status', **outlets(pdu)), 0, 'Status: ON')
    expect(agent('modbus', action='off', **outlets(pdu)), 0, 'Powered OFF')
    assert pdu.say('get') == '00111111'
    expect(agent('modbus', action='status', **outlets(pdu)), 2, 'Status: OFF')
    pdu.say('set 1 1')  # the node counts as off only if both outlets are off
    expect(agent('modbus', action='status', **outlets(pdu)), 0, 'Status: ON')
    pdu.say('set 0 1')
    pdu.say('set 1 0')
    expect(agent('modbus', action='status', **outlets(pdu)), 0, 'Status: ON')
    expect(agent('modbus', action='on', **outlets(pdu)), 0, 'Powered ON')
    reset_pdu(pdu)
    expect(agent('modbus', action='reboot', **outlets(pdu)), 0, 'Rebooted')
    assert pdu.say('orders').split() == ['0=0', '1=0', '0=1', '1=1']
    expect(agent('modbus', action='monitor', **outlets(pdu)), 0)
    expect(agent('modbus', action='monitor', **outlets(pdu, plug='')), 0)
    r = expect(
        agent('modbus', action='list', **outlets(pdu, plug='', outlets='n1:0+1,n2:2/102')), 0
    )
    assert r.out == 'n1,0+1\nn2,2/102'
    expect(
        agent(
            'modbus',
            action='off',
            **outlets(pdu, plug='n2', outlets='n1:0+1,n2:2/102', read_table='discrete'),
        ),
        0,
    )
    assert pdu.say('get') == '11011111'
    expect(agent('modbus', action='cycle', **outlets(pdu)), 1, 'action=cycle is not supported')


def test_modbus_works_with_pymodbus(start_peer, tmp_path):
    pytest.importorskip('pymodbus', reason='packaging/install-deps tools')
    pdu = start_peer(peers.ForeignDevice, 'pdu', tmp_path)
    params = dict(ip='127.0.0.1', ipport=pdu.port, plug='0,3')
    expect(agent('modbus', action='off', **params), 0, 'Powered OFF')
    assert pdu.power() == '01101111'
    expect(agent('modbus', action='status', **params), 2, 'Status: OFF')
    expect(agent('modbus', action='on', **params), 0, 'Powered ON')
    assert pdu.power() == '11111111'
    expect(agent('modbus', action='status', **params | {'plug': 8}), 1, 'address')


def test_modbus_registers(pdu):
    both = outlets(
        pdu, table='holding', read_table='input', read_offset=100, on_value=2, off_value=5
    )
    expect(agent('modbus', action='on', **both), 0)
    assert pdu.say('get') == '22111111'
    expect(agent('modbus', action='off', **both), 0)
    assert pdu.say('get') == '55111111'
    expect(agent('modbus', action='status', **both), 2)
    expect(agent('modbus', action='off', **outlets(pdu, read_table='discrete', read_offset=100)), 0)
    # This Modbus TCP server ignores the unit number.
    expect(agent('modbus', action='status', **outlets(pdu, unit=7)), 2)
    expect(
        agent('modbus', action='off', **outlets(pdu, plug='20', **LONG_TIMEOUTS)),
        1,
        'address 20',
        'Illegal data address',
        within=PROMPT,
    )


@pytest.mark.slow
def test_modbus_faulty_outlet_is_not_confirmed_off(pdu):
    reset_pdu(pdu, 'lie 1')
    expect(
        agent('modbus', action='off', **outlets(pdu, power_timeout=EXPIRING)),
        1,
        'accepted, but power is on',
    )
    assert pdu.say('get') == '01111111'
    reset_pdu(pdu, 'lie 1')
    expect(
        agent('modbus', action='reboot', **outlets(pdu, power_timeout=EXPIRING)), 1, 'power is on'
    )
    assert '=1' not in pdu.say('orders'), 'switched on before all were off'
    reset_pdu(pdu, 'flip 0 1')
    expect(
        agent('modbus', action='off', **outlets(pdu, power_timeout=EXPIRING)), 1, 'then on again'
    )
    reset_pdu(pdu, 'odd 1 7')
    params = outlets(pdu, table='holding', power_timeout=EXPIRING)
    expect(
        agent('modbus', action='off', **params),
        1,
        'address 1 has the value 7, which is neither on (1) nor off (0)',
    )
    expect(agent('modbus', action='status', **params), 1, 'neither')
    expect(agent('modbus', action='monitor', **params), 1, 'neither')


@pytest.mark.slow
def test_modbus_unresponsive_pdu_times_out(pdu):
    reset_pdu(pdu, 'silent 1')
    expect(
        agent('modbus', action='status', **outlets(pdu, shell_timeout=1)), 1, 'timed out', within=5
    )
    expect(
        agent('modbus', action='off', **outlets(pdu, shell_timeout=1, power_timeout=2)),
        1,
        'not confirmed off',
        within=PROMPT,
    )
    expect(
        agent(
            'modbus', action='off', **outlets(pdu, deadline=1, shell_timeout=60, **LONG_TIMEOUTS)
        ),
        1,
        'deadline of 1 s',
        within=PROMPT,
    )


def test_modbus_tolerates_slow_replies(pdu):
    reset_pdu(pdu, 'slow 300')
    expect(agent('modbus', action='off', **outlets(pdu)), 0)


def test_modbus_connection_refused(pdu):
    # Keep the port bound, so that no other test can listen on it.
    with socket.socket() as reserved:
        reserved.bind(('127.0.0.1', 0))
        params = outlets(pdu, ipport=reserved.getsockname()[1])
        expect(agent('modbus', action='off', **params | {'power_timeout': 1}), 1, 'refused')
        expect(agent('modbus', action='monitor', **params), 1, 'refused')


def test_modbus_rejects_corrupt_replies(pdu, start_peer):
    """The agent accepts a valid "off" reply, but none of the corrupted variants of that reply."""
    good = start_peer(peers.TcpResponder, lambda q: q[:4] + bytes((0, 4, q[6], q[7], 1, 0)))
    expect(agent('modbus', action='status', **outlets(pdu, ipport=good.port)), 2)

    def ask(seed):
        bad = peers.TcpResponder(peers.modbus_noise(seed))
        r = agent(
            'modbus',
            action='off' if seed % 2 else 'status',
            **outlets(pdu, ipport=bad.port, power_timeout=1, shell_timeout=0.5, login_timeout=1),
        )
        heard = peers.wait_for(lambda: bad.heard)  # the server's thread may be delayed
        bad.stop()
        return seed, r, heard

    with ThreadPoolExecutor(6) as pool:
        for seed, r, heard in pool.map(ask, range(20)):
            assert heard and r.code == 1, f'seed {seed}: {r}'


@pytest.mark.slow
def test_modbus_serial(start_peer):
    line = start_peer(peers.SerialLine)
    pdu = start_peer(peers.Pdu, f'{BUILD}/test/fence_pdu', 'rtu', line.ends[0])
    params = dict(device=line.ends[1], plug='2,3', power_timeout=20, shell_timeout=10)
    expect(agent('modbus', action='status', **params), 0, 'ON')
    expect(agent('modbus', action='off', **params), 0)
    assert pdu.say('get') == '11001111'
    expect(agent('modbus', action='reboot', **params), 0)
    assert pdu.say('get') == '11111111'
    params['shell_timeout'] = 1
    # No device has this Modbus unit number.
    expect(agent('modbus', action='status', **dict(params, unit=9)), 1, 'timed out')
    # The libmodbus server discards this request, because it mistakes it for the reply of unit 9.
    agent('modbus', action='status', **params)
    pdu.say('lie 3')
    expect(agent('modbus', action='off', **dict(params, power_timeout=EXPIRING)), 1, 'power is on')
    # The PDU replies after the timeout. A late reply must not be attributed to another outlet.
    pdu.say('honest')
    pdu.say('set 2 0')
    pdu.say('set 3 1')
    pdu.say('lie 3')
    pdu.say('slow 700')
    r = agent('modbus', action='off', **dict(params, shell_timeout=0.4, power_timeout=6))
    assert r.code == 1, r
    expect(
        agent('modbus', action='status', **dict(params, device='/dev/no-line')), 1, '/dev/no-line'
    )


# ---- scripts ----


@needs_uid_0
def test_script_agent_runs_force_stop_script(tmp_path):
    d = str(tmp_path)
    path = d + '/forcestop.sh'

    def put(text, mode=0o700):
        peers.write(path, '#!/bin/sh\n' + text)
        os.chmod(path, mode)

    put(f'env >{d}/env\necho noise\n[ "$CLP_SERVER_DOWN" = n2 ]\n')
    env = {'SECRET': 'x', 'CLP_SERVER_DOWN': 'evil'}
    expect(
        agent('script', env, action='off', script=path, plug='n2', server_local='n1'),
        0,
        'Powered OFF',
    )
    with open(d + '/env', encoding='utf-8') as f:
        seen = f.read().split('\n')
    assert {'CLP_FORCESTOP_MODE=1', 'CLP_SERVER_DOWN=n2', 'CLP_SERVER_LOCAL=n1'} <= set(seen), seen
    assert 'SECRET=x' not in seen
    expect(agent('script', action='monitor', script=path, nodename='n2'), 0)
    with open(d + '/env', encoding='utf-8') as f:
        assert 'CLP_FORCESTOP_MODE=0' in f.read()
    put('exit 7\n')
    r = agent('script', action='off', script=path, plug='n2')
    expect(r, 1, 'exit status 7')
    expect(agent('script', action='monitor', script=path, plug='n2'), 1, 'exit status 7')
    put(f"trap '' TERM\nsleep 61 &\necho $! >{d}/pid\nwait\n")
    expect(
        agent('script', action='off', script=path, plug='n2', power_timeout=EXPIRING),
        1,
        'was killed',
        within=PROMPT,
    )
    with open(d + '/pid', encoding='utf-8') as f:
        pid = int(f.read())
    assert peers.wait_for(lambda: process_state(pid) in (None, 'Z'))
    expect(
        agent('script', action='off', script=path, plug='n2', deadline=1),
        1,
        'deadline of 1 s',
        within=PROMPT,
    )
    with open(d + '/pid', encoding='utf-8') as f:
        pid = int(f.read())
    assert peers.wait_for(lambda: process_state(pid) in (None, 'Z'))
    put('exit 0\n', 0o777)
    expect(
        agent('script', action='off', script=path, plug='n2'),
        1,
        'can be written by users other than root',
    )
    put('exit 0\n')
    expect(agent('script', action='off', script=path), 1, 'plug is missing')
    expect(
        agent('script', action='off', script='forcestop.sh', plug='n2'), 1, 'not an absolute path'
    )
    expect(
        agent('script', action='status', script=path, plug='n2'),
        1,
        'action=status is not supported',
    )
    expect(agent('script', action='validate-all', script=path), 0)
    os.remove(path)
    expect(agent('script', action='validate-all', script=path), 1, 'No such file')


@pytest.mark.parametrize('fault', ['busy_until', 'silent_until'])
def test_ipmi_fallback_suite_does_not_hide_a_passing_fault(start_peer, fault):
    """The BMC lacks the fallback suite, and cannot open a session at first."""
    import bmc17

    bmc = start_peer(bmc17.Bmc17)
    params = with_defaults(bmc, login_timeout=2, confirm_wait=0)
    setattr(bmc, fault, time.monotonic() + 60)
    expect(agent('ipmi', action='status', **params), 1, 'suite 17', 'suite 3')
    setattr(bmc, fault, time.monotonic() + 1.2)
    expect(agent('ipmi', action='off', **params), 0, 'Powered OFF')
    assert bmc.orders == [0]


def test_ipmi_operator_suffices(start_peer):
    import bmc17

    bmc = start_peer(bmc17.Bmc17)
    bmc.user_level = 3
    params = with_defaults(bmc, confirm_wait=0)
    expect(agent('ipmi', action='off', **params), 0, 'Powered OFF')
    expect(agent('ipmi', action='status', **params, privlvl='administrator'), 1, 'suite 17')


def test_ipmi_asks_for_administrator_only_if_the_bmc_insists(start_peer):
    import bmc17

    bmc = start_peer(bmc17.Bmc17)
    bmc.switching_level = 4
    params = with_defaults(bmc, confirm_wait=0)
    expect(agent('ipmi', action='off', **params, privlvl='operator'), 1, 'privilege', within=PROMPT)
    expect(agent('ipmi', action='off', **params), 0, 'Powered OFF')
    assert bmc.orders == [0]


def ipmi_sensor(number, name, kind, reading_type):
    """Returns the commands of ipmi_sim that add a sensor with a full record (IPMI 2.0, 43.1)."""
    body = bytes((0x20, 0, number, 7, 1, 0x7F, 0x68, kind, reading_type)) + b'\xff\x7f' * 3
    body += bytes((0 if reading_type == 1 else 0xC0, 1, 0, 0, 1)) + bytes(22)
    body += bytes((0xC0 | len(name),)) + name.encode()
    record = ' '.join(map(hex, bytes((number, 0, 0x51, 1, len(body))) + body))
    bits = '1' * 15
    return (
        f'sensor_add 0x20 0 {number} {kind} {reading_type}\nmain_sdr_add 0x20 {record}\n'
        f'sensor_set_event_support 0x20 0 {number} enable scanning per-state '
        f'{bits} {bits} {bits} {bits}\n'
    )


@pytest.mark.parametrize(
    'celsius, supply_state, faults',
    [(24, 0, set()), (43, 3, {'warm', 'power_supply'}), (50, 0, {'overheating'})],
)
def test_ipmi_sensors(start_peer, tmp_path, celsius, supply_state, faults):
    """State 0 of a power supply is its presence, and state 3 the loss of its input."""
    sensors = (
        ipmi_sensor(1, 'Inlet', 1, 1)
        + 'sensor_set_threshold 0x20 0 1 settable 111000 60 47 42 0 0 0\n'
        + f'sensor_set_value 0x20 0 1 {celsius} 0\n'
        + ipmi_sensor(2, 'PS 2', 8, 0x6F)
        + f'sensor_set_bit 0x20 0 2 {supply_state} 1 0\n'
    )
    bmc = start_peer(peers.Bmc, sensors=sensors)
    for cache in ('', tmp_path / 'sdr', tmp_path / 'sdr'):
        out = expect(agent('ipmi', action='sensors', **lan(bmc, sdr_cache=cache)), 0).out
        assert {line.partition('=')[0] for line in out.splitlines()} == faults, out
    assert (tmp_path / 'sdr').exists()


def test_ipmi_bmc_without_sensors(bmc):
    assert not expect(agent('ipmi', action='sensors', **lan(bmc)), 0).out
