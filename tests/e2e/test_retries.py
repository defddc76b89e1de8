# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the retries of failed starts with real systemd units (G20, G20a)."""
import pytest

from test_unknown_state import Services, unit

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

ADDRESS = '{ name = "ip"; type = "fip"; address = "10.0.0.100/24"; }'
FAILURES = {
    'start-fails': 'ExecStartPre=/bin/test ! -e /run/broken',
    'exits-soon': 'ExecStart=\n'
    'ExecStart=/bin/sh -c "sleep 0.3; test ! -e /run/broken && exec sleep 7003"',
}


@pytest.fixture(name='c')
def services_fixture(use_cluster):
    return use_cluster(Services()).up()


def break_app(c, owner, failure):
    for node in ('n1', 'n2'):
        c.write(
            node,
            '/etc/systemd/system/app.service.d/broken.conf',
            f'[Service]\nExecStop=\n{FAILURES[failure]}\n',
        )
        c.run(node, 'touch /run/broken; systemctl daemon-reload')
    c.run(owner, 'systemctl kill --signal=KILL app')


def repair_app(c):
    for node in ('n1', 'n2'):
        c.run(node, 'rm /run/broken')


@pytest.mark.parametrize('owner', ['n1', 'n2'])
def test_service_returns_after_its_start_has_failed_everywhere(c, owner):
    c.create(ADDRESS, unit('app.service', 'depends = "ip";'))
    if owner != 'n1':
        c.run('n1', f'holdfast group move g {owner} --wait')
    break_app(c, owner, 'start-fails')
    c.wait('the last failure', lambda: c.status('n3')['groups'][0]['status'] == 'Error')
    repair_app(c)
    c.wait_group('n3', 'g')


@pytest.mark.parametrize('failure', FAILURES)
def test_retries_of_an_exporter_spare_the_service(c, failure):
    c.create(ADDRESS, unit('db.service', 'depends = "ip";'), unit('app.service', 'depends = "db";'))
    break_app(c, 'n1', failure)
    c.wait('the first failure', lambda: c.events('n1', 'group-retry-wait'))
    before = c.copies(7002)
    c.wait('a failed retry', lambda: len(c.events('n1', 'group-retry-wait')) > 1)
    status = c.status('n1')
    assert 'resource app' in str(status['verdict'])
    assert (status['groups'][0]['service'], status['groups'][0]['served']) == ('partial', True)
    repair_app(c)
    c.wait('the next retry', lambda: c.copies(7003), 60)
    assert c.copies(7002) == before != []
