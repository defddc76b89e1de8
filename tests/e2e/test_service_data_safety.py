# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the defaults of `holdfast service add` keep a former owner off a shared disk (E38),
and acknowledged writes on it. Each remedy is run as it is printed.
"""
import json
import re

import pytest

from lib import require_dependency
from machines import CONFIG
from test_service import ADD, CLUSTER, ENABLE_WATCHDOG, SERVER
from test_service_add import ADDRESS, DISK, HOSTS, Hosts

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

REDIS = 'redis-cli -h 10.0.0.100 -a word --no-auth-warning'
REDIS_UNIT = """Type=notify
User=redis
ExecStart=/usr/bin/redis-server /etc/redis/redis.conf --supervised systemd"""
ADD_REDIS = f'{ADD.replace("app", "redis")} --yes --disk {DISK} --from n1'
UNRESERVED_GROUP = f"""groups = ( {{ name = "old"; resources = (
  {{ type = "disk"; name = "data"; device = "{DISK}"; mount_point = "/srv/old"; }} ); }},"""


def boot(use_cluster, virtual=False):
    c = use_cluster(Hosts(3))
    c.add_disk(DISK, size='128M')
    c.up()
    c.run('n1', f'mkfs.ext4 -q {DISK}')
    c.on_hosts(f'ln -sf {str(virtual).lower()} /usr/bin/systemd-detect-virt')
    return c


def find_command(output, start='holdfast set'):
    return re.search(f'({start} \\S+ \\S+=\\w+)', ' '.join(output.split()))[1]


def install_app(c):
    c.on_hosts('useradd --uid 801 shop; install -d -o shop /srv/app')
    c.run('n1', 'hostname >/srv/app/hostname')
    c.install_unit(f'ExecStart={SERVER} 8080 --directory /srv/app\nUser=shop')


def test_disk_is_reserved_although_the_cluster_has_watchdogs(use_cluster):
    c = boot(use_cluster, virtual=True).create_cluster(CLUSTER)
    c.emulate_reservations()
    c.add_watchdogs()
    c.run('n1', ENABLE_WATCHDOG)
    install_app(c)
    print(c.run('n1', f'{ADD} --yes --disk {DISK}'))
    c.run('n1', f'grep "reservation = true" {CONFIG}; holdfast group move app n2 --wait')
    c.expect_answer(ADDRESS, 'n1')
    c.wait_healthy()


def test_running_service_is_not_stopped_for_a_disk_without_reservations(use_cluster):
    c = boot(use_cluster, virtual=True).create_cluster(CLUSTER)
    c.add_watchdogs()
    install_app(c)
    c.run('n1', f'{ADD} --yes --local-data; holdfast group move app n1 --wait')
    pid, add = c.main_pid('n1'), f'holdfast service add app --yes --data /srv/app --disk {DISK}'

    c.run('n1', find_command(c.run('n1', add, status=1)) + ' --yes')
    for _ in HOSTS:
        output = c.run('n1', add, status=1)
        print(output)
        assert 'is a virtual machine' in output and 'set up fencing' in ' '.join(output.split())
        c.run('n1', find_command(output))
    assert c.main_pid('n1') == pid
    print(c.run('n1', add))
    c.run('n1', f'! grep reservation {CONFIG}; holdfast group move app n2 --wait')
    c.expect_answer(ADDRESS, 'n1')
    c.wait_healthy()


def test_existing_disk_of_virtual_machines_is_a_problem_until_it_is_reserved(use_cluster):
    c = boot(use_cluster)
    c.run('n2', 'ln -sf true /usr/bin/systemd-detect-virt')
    c.add_watchdogs()
    config = CLUSTER.replace('groups = (', UNRESERVED_GROUP)
    c.create_cluster(config.replace('name = "c";', 'name = "c"; watchdog = true;'), status=1)
    c.wait_group('n1', 'old')
    for node in c.names:
        c.wait_for(node, '{ holdfast status --json || true; } | grep disk-unprotected')
    c.run('n2', 'holdfast config check; holdfast set old comment=unrelated')
    (problem,) = c.status('n1')['verdict']['problems']
    remedy = find_command(problem['remedy']) + ' --yes'

    c.refuses(remedy, 'does not support', 'fencing')
    c.emulate_reservations()
    print(c.run('n1', remedy))
    c.wait_healthy()
    c.refuses('holdfast set data reservation=false --yes', 'n2 is a virtual machine')


def test_disk_that_an_agent_mounts_needs_the_same_protection(use_cluster):
    c = boot(use_cluster)
    c.add_watchdogs()
    group = f'''groups = ( {{ name = "old"; resources = ( {{ type = "ocf"; name = "data";
      agent = "ocf:heartbeat:Filesystem";
      parameters = {{ device = "{DISK}"; directory = "/srv/old"; fstype = "ext4"; }}; }} ); }},'''
    config = CLUSTER.replace('groups = (', group)
    c.on_hosts('mkdir /srv/old')
    c.run('n2', 'ln -sf true /usr/bin/systemd-detect-virt')
    c.create_cluster(config.replace('name = "c";', 'name = "c"; watchdog = true;'), status=1)
    c.wait_for('n1', '{ holdfast status --json || true; } | grep disk-unprotected')
    c.run('n1', 'holdfast set node:n2 machine=physical --yes')
    c.wait_healthy()
    c.refuses('holdfast unset node:n2 machine --yes', 'n2 is a virtual machine', 'type "disk"')


def test_unknown_application_keeps_what_it_has_not_synced(use_cluster):
    c = boot(use_cluster).create_cluster(CLUSTER)
    c.emulate_reservations()
    install_app(c)
    assert 'does not sync itself' in c.run('n1', f'{ADD} --yes --disk {DISK} --accept-data-loss')
    c.on_hosts('mkdir /srv/more')
    add = 'holdfast service add app --yes --data /srv/more'
    c.run('n1', find_command(c.run('n1', add, status=1)) + ' --yes')
    c.wait_group('n1', 'app')
    c.run('n1', add)
    owner = c.wait_group('n1', 'app')['current']
    c.run(owner, 'echo saved >/srv/more/file')
    c.cut_power(owner, '/srv/more')
    c.wait_for(HOSTS[owner == 'n1'], 'grep saved /srv/more/file')


def install_redis(c):
    c.write_on_hosts('/etc/redis/redis.conf', 'dir /var/lib/redis\nrequirepass word\n')
    c.install_unit(REDIS_UNIT, 'redis-server')
    c.on_hosts(
        'ln -sf redis-check-rdb /usr/bin/redis-server; install -d -o redis /var/lib/redis\n'
        'chown -R redis /etc/redis; systemctl start redis-server'
    )
    c.run('n1', 'redis-cli -a word set first 1')


def wait_for_risk(c):
    def is_reported():
        return 'writes-at-risk' in [p['code'] for p in c.status('n3')['verdict']['problems']]

    c.wait('the next check of the standby', is_reported, limit=90)


def test_redis_keeps_every_acknowledged_write(use_cluster):
    require_dependency('databases')
    c = boot(use_cluster).create_cluster(CLUSTER)
    c.emulate_reservations()
    install_redis(c)
    add = ADD_REDIS
    refusal = c.run('n1', add, status=1)
    print(refusal)
    result = json.loads(c.run('n1', f'{add} --json 2>/dev/null', status=1))
    assert result['error']['name'] == 'DataLoss'
    c.refuses(f'{add} --accept-data-loss --dry-run', 'can lose acknowledged writes', status=0)
    c.on_hosts(re.search(r'(?m)^    (.*)', refusal)[1])
    c.run('n1', add)

    owner = c.group('n3', 'redis')['current']
    written = c.run('client', f'seq 500 | sed "s/.*/set & &/" | {REDIS} | grep -c OK')
    c.cut_power(owner, '/var/lib/holdfast-data/redis-disk')
    c.wait_group('n3', 'redis', current=[HOSTS[owner == 'n1']])
    stored = c.wait_for('client', f'{REDIS} dbsize | grep -o "[0-9]*$"')
    assert (int(written), int(stored)) == (500, 501)


def test_settings_that_lose_writes_are_found_later(use_cluster):
    require_dependency('databases')
    c = boot(use_cluster).create_cluster(CLUSTER)
    c.emulate_reservations()
    install_redis(c)
    c.run('n1', f'{ADD_REDIS} --accept-data-loss')
    c.run('n1', 'holdfast service check redis')

    # The remedies also work for a service that is in use. They are run in the printed order.
    c.on_hosts('rm /var/lib/holdfast/accepted-*')
    wait_for_risk(c)
    owner = c.group('n3', 'redis')['current']
    standby = HOSTS[owner == 'n1']
    c.run('client', f'{REDIS} set second 2')
    output = c.run('n1', 'holdfast service check redis', status=1)
    assert f'first on {owner}' in output
    for node in owner, standby:
        c.run(node, re.search(r'(?m)^    (.*)', output)[1])
    c.run('n1', 'holdfast service check redis')
    c.wait_healthy()
    c.run('n1', f'holdfast group move redis {standby} --wait')
    assert c.run('client', f'{REDIS} dbsize').split()[-1] == '2'

    c.run(standby, 'echo appendfsync no >>/etc/redis/redis.conf')  # only on the new owner
    wait_for_risk(c)
    c.run('n1', 'holdfast service check redis --accept --yes')
    c.wait_healthy()
