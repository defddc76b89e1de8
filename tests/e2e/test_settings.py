# SPDX-License-Identifier: GPL-3.0-or-later
"""`holdfast set`, the names of services, and placement rules as states, with real systemd units."""
import concurrent.futures
import json

import pytest

from machines import CONFIG, Machines
from postgres_cluster import Databases
from test_guides import WITNESSED, place

pytestmark = [pytest.mark.root, pytest.mark.slow]
UNIT = """[Service]
ExecStart=/usr/bin/python3 -m http.server --directory /usr/share/doc {}
User=www-data
"""
CLIENT = '10.0.0.21'
COMMENT = '# Ask the network team first.'


@pytest.fixture
def c(use_cluster):
    """The service `app` is in the group `web`, and `shop` has a group of its own."""
    config = WITNESSED.replace('groups = (', f'{COMMENT}\ngroups = (')
    cluster = use_cluster(Machines(3)).up().create_cluster(config)
    for node in 'n1', 'n2':
        cluster.write(node, '/etc/systemd/system/app.service', UNIT.format('8080'))
        cluster.write(node, '/etc/systemd/system/shop.service', UNIT.format('-b 10.0.0.101 81'))
        cluster.run(node, 'sed -i /User=/d /etc/systemd/system/shop.service')
    for name, address, port in ('app', '10.0.0.100', 8080), ('shop', '10.0.0.101', 81):
        options = f'--address {address}/24 --check http://{address}:{port}/ --isolate --local-data'
        cluster.run('n1', f'holdfast service add {name} {options} --yes')
    for group in 'web', 'shop':
        place(cluster, group, 'n1')
    return cluster


def service(c, name):
    return json.loads(c.run('n2', f'holdfast service list {name} --json'))['services'][0]


def invocation(c, name):
    return c.run(service(c, name)['node'], f'systemctl show -P InvocationID {name}')


def misplaced(c):
    problems = c.status('n2')['verdict']['problems']
    return {p['object']: p['severity'] for p in problems if p['code'] == 'misplaced'}


def config_files(c):
    return {c.path(node, CONFIG).read_text() for node in c.names}


def test_names_checks_and_addresses(c):
    table = c.run('n1', 'holdfast service list').splitlines()
    assert table[1].split()[:4] == ['app', 'online', 'n1', '10.0.0.100'], table
    assert service(c, 'app.service')['protection'] == 'isolation'
    for command in 'status app', 'group is-active app', 'resource list app', 'monitor list app':
        c.run('n1', f'holdfast {command}')
    assert 'web ' in c.run('n1', 'holdfast simulate --move app@n2')
    for command in 'group move', 'resource restart', 'status', 'service restart', 'service remove':
        assert "Did you mean 'app'?" in c.run('n1', f'holdfast {command} apq', status=1)
    keys = json.loads(c.run('n1', 'holdfast set app --json'))['keys']
    (meaning,) = (key['help'] for key in keys if key['key'] == 'failback')
    assert 'preferred node' in meaning and meaning in c.run('n1', 'holdfast set app')
    assert c.run('n1', 'holdfast __complete set app failb').startswith(f'failback=\t{meaning}')
    assert c.run('n1', 'holdfast __complete set app failback = a').split() == ['auto']
    started = invocation(c, 'app')
    c.run('n2', 'holdfast service restart app')
    assert invocation(c, 'app') != started

    started, files = invocation(c, 'app'), config_files(c)
    for check, reason in ('http://10.0.0.100:8080/typo', '404'), ('tcp:9', 'refused'):
        assert reason in c.run('n2', f'holdfast set app check={check} --yes', status=1)
    assert 'status 1' in c.run('n2', 'holdfast set app check=/bin/false --yes', status=1)
    assert 'listens only on' in c.run('n2', 'holdfast set shop address=10.0.0.111/24', status=1)
    assert 'same subnet' in c.run('n2', 'holdfast set app address=10.9.0.1/24 --yes', status=1)
    assert '"5s" -> "7s"' in c.run('n2', 'holdfast set app interval=7s --dry-run')
    c.run('n2', 'holdfast set app address=10.0.0.110/24 </dev/null', status=64)
    assert config_files(c) == files

    c.run('n2', 'holdfast set app check=tcp:8080 interval=7s </dev/null')
    c.run('n2', 'holdfast set app address=10.0.0.100,10.0.0.120/24 </dev/null')
    c.wait_for('client', 'curl -fs -o /dev/null http://10.0.0.120:8080/')
    assert invocation(c, 'app') == started and service(c, 'app')['checks'] == ['tcp:8080']

    outages = c.run('n2', 'holdfast explain app --list')
    c.run('n2', 'holdfast set app address=10.0.0.100,10.0.0.121/24 --yes')
    c.wait_for('client', 'curl -fs -o /dev/null http://10.0.0.121:8080/')
    assert invocation(c, 'app') == started and c.run('n2', 'holdfast explain app --list') == outages

    c.ip('c', f'addr add {CLIENT}/24 dev eth0')
    before = config_files(c)
    for addresses in f'{CLIENT}/24', f'10.0.0.100,10.0.0.121,{CLIENT}/24':
        refusal = c.run('n2', f'holdfast set app address={addresses} --yes', status=1)
        assert 'another machine' in refusal
    assert config_files(c) == before and invocation(c, 'app') == started

    assert 'warning' not in c.run('n2', 'holdfast unset app interval --yes')
    c.run('n2', 'holdfast set app address=10.0.0.110/24 --yes')
    c.wait_for('client', 'curl -fs -o /dev/null http://10.0.0.110:8080/')
    c.wait_monitor('n1', 'app-check', 'Normal')
    (text,) = config_files(c)
    assert COMMENT in text and '10.0.0.100' not in text and '10.0.0.12' not in text


def test_change_that_keeps_a_service_down_is_undone(c):
    place(c, 'web', 'n2')
    before = config_files(c)
    # The trial of the check is the time in which another machine takes the address.
    script = '#!/bin/sh\ntouch /run/trial\nuntil [ -e /run/go ]; do sleep 0.1; done\n'
    c.write('n2', '/usr/local/bin/slow', script)
    c.run('n2', 'chmod 755 /usr/local/bin/slow')
    command = f'holdfast set app address=10.0.0.100,{CLIENT}/24 check=/usr/local/bin/slow --yes'
    with concurrent.futures.ThreadPoolExecutor() as pool:
        output = pool.submit(c.run, 'n1', command, status=1)
        c.wait_for('n2', 'test -e /run/trial')
        c.ip('c', f'addr add {CLIENT}/24 dev eth0')
        c.run('n2', 'touch /run/go')
        assert 'was undone' in output.result()
    assert config_files(c) == before
    assert (service(c, 'app')['condition'], service(c, 'app')['node']) == ('online', 'n2')

    # While its systemd reloads, n2 still reports the missing unit after n1 has recovered.
    generator = '/etc/systemd/system-generators/slow'
    c.run('n2', f'install -D /dev/null {generator}')
    c.write('n2', generator, '#!/bin/sh\nsleep 1\n')
    assert 'was undone' in c.run('n1', 'holdfast set app unit=typo.service --yes', status=1)
    assert config_files(c) == before and service(c, 'app')['node'] == 'n2'

    # The command does not name the first node of a group, so nothing else may start it earlier.
    c.run('n1', 'holdfast set app nodes=n2,n1 --yes')
    assert 'was undone' in c.run('n1', 'holdfast set app unit=typo.service --yes', status=1)
    assert service(c, 'app')['node'] == 'n2'


def test_service_can_be_left_down_after_a_crash(c):
    c.run('n2', 'holdfast set shop restarts=0 failover=manual --yes')
    c.run('n1', 'systemctl kill -s KILL shop')
    c.wait_for('n2', '{ holdfast status shop || true; } | grep "shop is not started"')
    c.run('n2', 'holdfast group start shop --wait; holdfast set shop failovers=0 --yes')
    c.run('n1', 'systemctl kill -s KILL shop')
    c.wait_for('n2', 'holdfast explain shop | grep "^Later: "')


def test_edits_by_hand_are_not_lost(c):
    output = c.run('n1', "EDITOR='sed -i s/network/storage/' holdfast config edit")
    assert 'was not installed' in output
    assert 'storage team' in c.run('n1', 'cat ' + output.split('Your version is in ')[1].strip())

    c.run('n2', f'sed -i s/5s/6s/ {CONFIG}')
    c.wait_for('n2', '{ holdfast status || true; } | grep "changed by hand"')
    assert 'manual edits' in c.run('n1', 'holdfast set app restarts=3 </dev/null', status=64)


def test_concurrent_change_is_not_undone(c):
    """The trial of the check is the time in which the other administrator acts."""
    script = '#!/bin/sh\n[ -e /run/done ] || { touch /run/done; holdfast set shop comment=mine; }\n'
    c.write('n1', '/usr/local/bin/slow', script)
    c.run('n1', 'chmod 755 /usr/local/bin/slow')
    assert 'meanwhile' in c.run('n2', 'holdfast set app check=/usr/local/bin/slow --yes', status=1)
    (text,) = config_files(c)
    assert 'mine' in text and '/usr/local/bin/slow' not in text


def test_rules_hold_or_are_reported(c):
    def nodes():
        return service(c, 'app')['node'], service(c, 'shop')['node']

    other = invocation(c, 'shop')
    assert 'web will move from n1 to n2' in c.run('n1', 'holdfast set app ban=n1 --dry-run')
    c.run('n1', 'holdfast set app ban=n1 </dev/null', status=64)
    c.run('n1', 'holdfast set app ban=n1 --yes')
    assert nodes() == ('n2', 'n1') and not misplaced(c)

    assert 'no longer be banned from n1' in c.run('n1', 'holdfast set app nodes=n2,n1 --dry-run')
    assert 'holdfast group move web' in c.run('n1', 'holdfast set app ban=n2 --no-move --yes')
    assert misplaced(c) == {'web': 'degraded'} and nodes() == ('n2', 'n1')
    c.run('n1', 'holdfast set app interval=9s </dev/null')  # An unrelated change moves nothing.
    c.run('n1', 'holdfast group move web')
    c.run('n1', 'holdfast unset app ban --yes')
    assert nodes() == ('n1', 'n1') and not misplaced(c)

    c.run('n1', 'holdfast set app apart=shop --yes')
    assert nodes() == ('n2', 'n1') and invocation(c, 'shop') == other
    c.run('n1', 'holdfast group move app n1')
    assert misplaced(c) == {'shop': 'info'}
    c.run('n1', 'holdfast set apart1 kind=absolute --no-move --yes')
    assert misplaced(c) == {'shop': 'degraded'}
    c.run('n1', 'holdfast group move shop; holdfast unset app apart --yes')

    assert 'shop will move from n2 to n1' in c.run('n1', 'holdfast set shop together=app --yes')
    assert nodes() == ('n1', 'n1') and not misplaced(c)
    refusal = c.run('n1', 'holdfast service remove app --keep-running --yes', status=1)
    assert 'holdfast unset shop together' in refusal
    assert 'shop will restart' in c.run('n1', 'holdfast set app address=10.0.0.9/24 --dry-run')
    c.run('n1', 'holdfast node standby n2')
    assert 'will stay on n1' in c.run('n1', 'holdfast set app ban=n1 --yes')
    assert misplaced(c) == {'web': 'degraded'}
    c.run('n1', 'holdfast node unstandby n2; holdfast group move web')
    c.wait('both groups to move', lambda: nodes() == ('n2', 'n2') and not misplaced(c))


def test_failback_is_predicted(c):
    c.die('n1')
    c.wait_group('n2', 'web', current=['n2'])
    assert 'n1 is unreachable' in c.run('n2', 'holdfast set app comment=away --yes')
    c.boot('n1')
    c.wait_healthy()
    assert 'web will move from n2 to n1' in c.run('n2', 'holdfast set app failback=auto --yes')
    c.wait_group('n2', 'web', current=['n1'])
    # A command has named n1, so the cluster would not fail back by itself.
    c.run('n2', 'holdfast group move shop n1; holdfast service restart shop')
    c.run('n2', 'holdfast set shop nodes=n2,n1 failback=auto --yes')
    assert service(c, 'shop')['node'] == 'n2'


def test_ban_of_a_database_names_its_replica(use_cluster):
    c = use_cluster(Databases(witnesses=[]))
    c.PAIR = tuple(c.names)
    c.set_up().create('--standby', 'n2,n3')
    (service,) = json.loads(c.cli('n2', 'service', 'list', '--json').stdout)['services']
    assert service['protection'] == 'replication' and service['data']
    before = c.postmaster('n1')
    refused = c.cli('n2', 'set', 'db', 'ban=n1', '--yes', check=False)
    assert refused.returncode == 1 and 'Move the group first' in refused.stderr
    assert 'no longer have a replica on n3' in c.cli('n2', 'set', 'db', 'ban=n3', '--yes').stdout
    assert c.postmaster('n1') == before
