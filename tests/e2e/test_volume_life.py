# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows a volume from its creation to the removal of Holdfast, with real file systems and a real
MariaDB on simulated DRBD and LVM. tests/lab/test_vm_volume_life.py repeats this on real DRBD.
"""
import json
import os
import shutil

import pytest

from guide import Guide
from machines import CONFIG
from volume_machines import CLUSTER, HOSTS, VolumeMachines

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow, pytest.mark.timeout(1200)]

GROUP = """groups = ( { name = "app"; nodes = [ "n1", "n2" ]; resources = (
  { type = "volume"; name = "data-vol"; volume = "data"; },
  { type = "disk"; name = "data-fs"; device = "/dev/holdfast/volume/data";
    mount_point = "/srv/data"; depends = "data-vol"; },
  { type = "systemd"; name = "app-service"; unit = "app.service"; depends = "data-fs";
    isolate_on_quorum_loss = true; } ); } );"""
# Like a database, the service cannot start without room for its log.
APP = """[Service]
ExecStartPre=sh -c "fallocate -l 20M /srv/data/log && rm /srv/data/log"
ExecStart=sleep infinity
"""
MARIADB = """[Service]
User=mysql
RuntimeDirectory=mysqld
Type=notify
ExecStart=/usr/sbin/mariadbd --no-defaults --datadir=/var/lib/mysql --skip-grant-tables \\
  --socket=/run/mysqld/mysqld.sock --innodb-log-file-size=8M
[Install]
WantedBy=multi-user.target
"""
ROWS = 'mariadb -BNe "SELECT GROUP_CONCAT(n ORDER BY n) FROM shop.t"'


@pytest.fixture
def c(use_cluster):
    return use_cluster(VolumeMachines()).up().create_cluster(CLUSTER)


def find_warning(c, node):
    problems = c.status(node)['verdict']['problems']
    return next((json.dumps(p) for p in problems if p['code'] == 'filesystem-filling'), None)


def level(c, node):
    return next(r for r in c.status(node)['resources'] if r['name'] == 'data-fs')


@pytest.mark.skipif(not shutil.which('mkfs.xfs'), reason='needs xfsprogs')
def test_volume_fills_up_and_grows(c):
    """XFS, because a mounted ext4 grows only with CAP_SYS_RESOURCE, which many containers lack."""
    c.run('n1', 'holdfast volume create data 320M --volume-group vg0 --wait')
    c.run(c.wait_group('n3', 'data')['current'], 'mkfs.xfs -q /dev/holdfast/volume/data')
    for node in HOSTS:
        c.write(node, '/etc/systemd/system/app.service', APP)
        c.run(node, 'mkdir /srv/data')
    text = c.path('n1', CONFIG).read_text().replace('groups = ();', GROUP)
    c.path('n1', '/root/new').write_text(text)
    c.run('n1', 'holdfast config apply new --yes --stop-groups')
    owner = c.wait_group('n3', 'app')['current']
    c.wait('the level on the witness', lambda: level(c, 'n3')['used_percent'] is not None)
    assert level(c, 'n3')['used_percent'] < 50
    c.wait_healthy()

    def leave_free(mib):
        free = f'$(df -m --output=avail /srv/data | tail -1) - {mib}'
        c.run(owner, f'fallocate -l $(({free}))M $(mktemp -p /srv/data); sync')

    leave_free(25)
    assert 'volume resize data' in c.wait('the warning', lambda: find_warning(c, 'n3'))
    assert 'its file system has grown' in c.run('n3', 'holdfast volume resize data 448M')
    c.wait('the new size', lambda: level(c, 'n3')['size_bytes'] > 350 << 20)
    c.wait_healthy()

    # The service fails before the next periodic reading, and then starts on no node.
    c.run(owner, 'echo row >/srv/data/row')
    leave_free(3)
    c.run(owner, 'systemctl kill -s KILL app')
    c.wait_for('n3', 'grep "volume data of group app .* 100 % full" <(holdfast status)')
    c.wait_for('n3', 'grep "failed on every available node" <(holdfast status)')
    c.run('n3', 'holdfast group stop app --wait')
    for node in c.names:
        assert 'was last' in find_warning(c, node)
    assert 'is not mounted' in c.run('n3', 'holdfast volume resize data 640M')
    c.run('n3', 'holdfast group start app --wait')
    c.run(c.wait_group('n3', 'app')['current'], 'grep row /srv/data/row')
    c.wait('the end of the warning', lambda: not find_warning(c, 'n3'))


@pytest.mark.skipif(not shutil.which('mariadbd'), reason='needs mariadb-server')
def test_database_is_restored_from_a_snapshot_and_leaves_the_cluster(c):
    def insert(n):
        owner = c.wait_group('n3', 'mariadb')['current']
        c.wait_for(owner, ROWS)
        return c.run(owner, f'mariadb -e "INSERT INTO shop.t VALUES ({n})"; {ROWS}')

    for node in HOSTS:
        c.write(node, '/usr/lib/systemd/system/mariadb.service', MARIADB)
        c.run(node, 'id mysql || useradd --uid 801 mysql')
    c.run(
        'n1',
        'install -d -o mysql /var/lib/mysql; mariadb-install-db --no-defaults --user=mysql '
        '--datadir=/var/lib/mysql --innodb-log-file-size=8M; systemctl enable --now mariadb\n'
        'mariadb -e "CREATE DATABASE shop; CREATE TABLE shop.t (n INT) SELECT 1 AS n"',
    )
    add = 'holdfast service add mariadb --address 10.0.0.100/24 --isolate --yes --check none'
    output = c.run('n1', f'{add} --replicate --snapshots --volume-group vg0 --size 160M')
    assert 'thin pool vg0/holdfast-pool will be created' in output, output
    c.run('n3', 'holdfast group move mariadb n1 --wait')
    assert insert(2) == '1,2\n'
    with Guide(c, 'volumes.md') as guide:
        with c.drbd.instant_snapshots():
            guide.through('Take snapshots')
        assert insert(3) == '1,2,3\n'
        guide.step()
        assert 'starts its services when' in guide.output
        assert 'another site' not in c.run('n1', 'holdfast status || :')
    assert insert(4) == '1,2,4\n'

    c.run('n3', 'holdfast group move mariadb n1 --wait')
    with Guide(c, 'install.md', 'Uninstall') as guide:
        guide.through('Hand the services back to systemd')
        assert c.run('n1', ROWS) == '1,2,4\n'
        c.run('n1', 'mariadb -e "INSERT INTO shop.t VALUES (5)"')
        guide.through('Stop Holdfast')
        guide.blocks.pop(0)  # These machines have no package to purge.
        c.run('n1', 'rm -r /usr/*bin/holdfast* /usr/libexec/holdfast /etc/holdfast; sync')
        c.die('n1')
        os.unlink(f'{c.dir}/n1/prepare-root')  # The server boots without the fake storage.
        c.boot('n1')
        c.wait_for('n1', ROWS)
    assert c.run('n1', ROWS) == '1,2,4,5\n'
    c.run('n1', '! grep /dev/loop /proc/self/mountinfo')
    c.run('client', ': </dev/tcp/10.0.0.100/3306')
