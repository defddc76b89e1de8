# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the script of each profile finds a setting that loses writes, and that its remedy ends
the finding. test_applications.py has the real servers.
"""
import re

import pytest

from lib import TOP, require_dependency, sh

pytestmark = pytest.mark.root

# Each run gets the same private /etc, in which systemctl knows no running unit.
PRIVATE_ETC = """mount --bind etc/ /etc; PATH=$PWD/bin:$PATH; exec sh -ec "$0" """
REDIS = 'redis.sh redis-server.service here redis-server /etc/redis.conf'
DURABLE_REDIS = 'appendonly yes\nappendfsync always\n'
MY_CNF = 'mysql/my.cnf'
MARIADB = 'mariadb.sh mariadb.service elsewhere'


class Node:
    def __init__(self, directory):
        self.directory = directory
        (directory / 'etc/mysql/mariadb.conf.d').mkdir(parents=True)
        (directory / 'bin').mkdir()
        (directory / 'bin/systemctl').symlink_to('/bin/false')
        sh('cp', '-a', '/etc/passwd', '/etc/group', '/etc/alternatives', self.etc(''))
        self.write('pam.d/runuser', 'auth required pam_permit.so\nsession required pam_permit.so\n')

    def etc(self, name):
        return self.directory / 'etc' / name

    def write(self, name, text):
        self.etc(name).parent.mkdir(parents=True, exist_ok=True)
        self.etc(name).write_text(text)

    def run(self, script):
        return sh('unshare', '--mount', 'sh', '-ec', PRIVATE_ETC, script, cwd=self.directory).stdout

    def test(self, command):
        return self.run(f'sh {TOP}/agent/operations/profiles/{command}')

    def correct(self, findings):
        commands = re.findall(r'(?m)^  (.*)', findings)
        assert commands, findings
        self.run('\n'.join(commands))


@pytest.fixture
def node(tmp_path):
    return Node(tmp_path)


@pytest.mark.parametrize(
    'command, file, text',
    [
        (REDIS, 'redis.conf', '# appendonly yes\n'),
        (REDIS, 'redis.conf', 'appendonly yes\r\nappendfsync "everysec"'),
        (REDIS, 'redis.conf', f'{DURABLE_REDIS}No-Appendfsync-On-Rewrite YES\n'),
        (MARIADB, MY_CNF, 'innodb_flush_log_at_trx_commit = 2'),
        (MARIADB, MY_CNF, 'log_bin'),
        (MARIADB, MY_CNF, 'default-storage-engine = MyISAM'),
        ('cups.sh cups.service here', 'cups/cupsd.conf', 'Port 631\n'),
        ('kea.sh kea.service here kea-dhcp4 -c /etc/k.conf', 'k.conf', '{ "persist" : false }'),
        ('mosquitto.sh mosquitto.service here', 'mosquitto/mosquitto.conf', 'persistence true\n'),
        ('openldap.sh slapd.service here', 'ldap/slapd.conf', 'database mdb\ndbnosync\n'),
    ],
)
def test_remedy_ends_the_finding(node, command, file, text):
    if command == MARIADB:
        require_dependency('databases')
        text = f'[mysqld]\n{text}\n!includedir /etc/mysql/mariadb.conf.d/\n'
    node.write(file, text)
    node.correct(node.test(command))
    assert not node.test(command)


def test_redis_settings_from_other_places(node):
    node.write('redis.conf', f'{DURABLE_REDIS}include /etc/redis.d/*.conf\n')
    assert not node.test(REDIS)
    assert 'ExecStart' in node.test(f'{REDIS} --appendonly no --daemonize no')
    node.write('redis.d/a.conf', 'appendfsync no\n')
    assert node.test(REDIS)


def test_redis_would_ignore_its_snapshot(node):
    node.write('redis.conf', f'dir /etc/data\n{DURABLE_REDIS}')
    node.write('data/dump.rdb', 'keys')
    findings = node.test(REDIS)
    assert findings.startswith('! ')
    node.correct(findings)
    assert node.etc('data/appendonly.aof').read_text() == 'keys' and not node.test(REDIS)


def test_myisam_tables_count_only_where_the_data_are(node):
    require_dependency('databases')
    node.write(MY_CNF, '[mysqld]\ndatadir = /etc/data\n')
    node.write('data/mysql/user.MYD', '')
    assert not node.test('mariadb.sh mariadb.service here')
    node.write('data/shop/orders.MYD', '')
    assert 'shop/orders' in node.test('mariadb.sh mariadb.service here')
    assert not node.test(MARIADB)


@pytest.mark.parametrize(
    'name, is_fixed', [('', False), ('rabbit', False), ('a@$HOST', False), ('a@localhost', True)]
)
def test_rabbitmq_needs_a_name_without_the_host(node, name, is_fixed):
    node.write('rabbitmq/rabbitmq-env.conf', f'#NODENAME=a@b\nNODENAME={name}\n')
    assert node.test('rabbitmq.sh rabbitmq-server.service here')[:2] == '! ' * (not is_fixed)
