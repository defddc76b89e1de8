# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a service owns its parts, and that its addition ends even if its node dies."""
import json

import pytest

from machines import CONFIG
from test_service import ADD, CLUSTER, SERVER
from test_service_add import ADDRESS, Hosts

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

STATE = 'systemctl is-enabled app || true; systemctl is-active app || true'


@pytest.fixture
def c(use_cluster):
    return use_cluster(Hosts(3)).up().create_cluster(CLUSTER)


def list_services(c, prefix=''):
    reply = json.loads(c.run('n1', f'{prefix} holdfast service list --json'))
    return {service['name']: service for service in reply['services']}


def test_service_is_removed_with_its_later_parts(c):
    c.install_unit()
    c.install_unit(f'ExecStart={SERVER} 8081', 'second')
    c.run('n1', f'{ADD} --isolate --yes')
    first_id = list_services(c)['app']['id']
    url = f'http://{ADDRESS}/hostname'
    c.run('n1', f'holdfast set app address=10.0.0.100/24,10.0.0.101/24 check={url} --yes')
    assert list_services(c)['app']['checks'] == [url]
    assert url in c.run('n1', 'holdfast monitor list --json')
    viewer = 'runuser -u games -g holdfast-view --'
    assert 'hostname' not in list_services(c, viewer)['app']['checks'][0]
    assert url not in c.run('n1', f'{viewer} holdfast monitor list --json')
    assert '10.0.0.101' in c.run('n1', 'holdfast service remove app --yes')
    assert list(list_services(c)) == ['other'] and not c.status('n1')['monitors']
    c.on_hosts('! ip address | grep 10.0.0.10[01]')

    # An address that two services share leaves with the last one.
    c.run('n1', f'{ADD} --isolate --yes')
    assert list_services(c)['app']['id'] not in (None, first_id)
    c.run('n1', ADD.replace('app', 'second') + ' --isolate --yes')
    c.run('n1', 'holdfast service remove app --yes')
    c.expect_answer('10.0.0.100:8081', c.wait_group('n1', 'app')['current'])
    c.run('n1', 'holdfast service remove second --yes')
    assert list(list_services(c)) == ['other']
    c.run('n1', f'! grep 10.0.0.100 {CONFIG}')


@pytest.mark.parametrize('victim', ['runner', 'node'])
@pytest.mark.parametrize('moment', ['stop', 'start'])
def test_addition_ends_although_it_is_killed(c, victim, moment):
    """The command runs on the witness, and is held up while a unit stops or starts."""
    setting, node = {'stop': ('ExecStop', 'n2'), 'start': ('ExecStartPre', 'n1')}[moment]
    gate = 'touch /run/reached; while [ -e /var/hold ]; do sleep 0.1; done'
    c.install_unit(f'ExecStart={SERVER} 8080\n{setting}=/bin/sh -c "{gate}"')
    c.on_hosts('systemctl enable --now app; rm -f /run/reached')
    c.run(node, 'touch /var/hold')
    command = c.terminal('n3', f'{ADD} --isolate --yes')
    c.wait_for(node, 'test -e /run/reached')
    if victim == 'runner':
        c.run('n3', 'kill -9 $(pgrep -f "holdfast-operation [r]un")')
        assert command.finish() == 1 and 'has died' in command.output, command.output
    else:
        c.die('n3')
    c.run(node, 'rm /var/hold')
    c.wait_for('n1', '! ls /var/lib/holdfast/operations/*.open')
    c.expect_answer(ADDRESS, 'n1')
    assert [state.split() for state in c.on_hosts(STATE)] == [
        ['disabled', 'active'],
        ['disabled', 'inactive'],
    ]
    assert list_services(c)['app']['checks']


def test_node_that_has_missed_an_undo_enables_its_unit_again(c):
    gate = 'touch /run/reached; while [ -e /var/hold ]; do sleep 0.1; done; exit 1'
    c.install_unit(f'ExecStart={SERVER} 8080\nExecStartPre=/bin/sh -c "{gate}"')
    c.on_hosts('systemctl enable app')
    c.run('n1', 'touch /var/hold')
    command = c.terminal('n3', f'{ADD} --isolate --yes')
    c.wait_for('n1', 'test -e /run/reached')
    c.die('n2')
    c.wait_members('n3', ['n1', 'n3'])
    c.run('n1', 'rm /var/hold')
    assert command.finish() and 'when it returns' in command.output, command.output
    c.boot('n2')
    c.wait_for('n2', 'systemctl is-enabled app')
    c.wait('the event', lambda: c.events('n2', 'operation-undone'))
