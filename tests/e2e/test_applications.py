# SPDX-License-Identifier: GPL-3.0-or-later
"""Protects Debian's server packages with `holdfast service add`, from the state in which APT leaves
them. The witness runs each application's own client.
"""
import re
from typing import NamedTuple

import pytest

import stock
from machines import StockMachines
from test_service import CLUSTER

pytestmark = [pytest.mark.root, pytest.mark.stock, pytest.mark.apps]

HOSTS = 'n1', 'n2'
FIP = '10.0.0.100'
CURL = 'curl --silent --show-error --max-time 5'
DIG = f'host -W 3 -t A localhost. {FIP}'
PHP, POSTGRESQL = {'12': ('8.2', 15), '13': ('8.4', 17)}[stock.RELEASE]


class Application(NamedTuple):
    packages: str
    units: str
    client: str  # succeeds if the service works
    client_packages: str = ''
    settings: str = ''  # the changes that the profile's advice asks for
    refusal: str = ''  # why the command fails without those changes, if that is tested
    data: tuple = ()
    has_check: bool = True


APPLICATIONS = {
    'nginx': Application('nginx', 'nginx', f'{CURL} --fail http://{FIP}/'),
    'haproxy': Application(
        'haproxy',
        'haproxy',
        f'{CURL} --fail http://{FIP}/up',
        settings=r'printf "frontend a\n bind :80\n monitor-uri /up\n" >>/etc/haproxy/haproxy.cfg',
    ),
    'apache2': Application(
        'apache2 php-fpm',
        f'apache2 php{PHP}-fpm',
        f'{CURL} http://{FIP}/a.php | grep -x 42',
        settings=f'a2enmod proxy_fcgi; a2enconf php{PHP}-fpm\n'
        "echo '<?= 6 * 7 ?>' >/var/www/html/a.php",
    ),
    'tomcat': Application('tomcat10', 'tomcat10', f'{CURL} --fail http://{FIP}:8080/'),
    'squid': Application(
        'squid',
        'squid',
        f'{CURL} --head --proxy {FIP}:3128 http://a.invalid/ | grep ^X-Squid-Error',
        settings='echo "shutdown_lifetime 1 seconds" >>/etc/squid/squid.conf',
    ),
    'bind9': Application('bind9', 'bind9', f'host -W 3 -c CH -t TXT version.bind {FIP}', 'host'),
    'unbound': Application(
        'unbound',
        'unbound',
        DIG,
        'host',
        r'printf "server:\n interface-automatic: yes\n access-control: 10.0.0.0/24 allow\n" '
        '>/etc/unbound/unbound.conf.d/cluster.conf',
    ),
    'dnsmasq': Application('dnsmasq', 'dnsmasq', DIG, 'host'),
    'freeradius': Application(
        'freeradius',
        'freeradius',
        f'echo Message-Authenticator=0x00 | radclient -r 1 {FIP} status word',
        'freeradius-utils',
        r'printf "client a {\n ipaddr = 10.0.0.3\n secret = word\n}\n" '
        '>>/etc/freeradius/3.0/clients.conf',
        has_check=False,
    ),
    'postfix': Application(
        'postfix',
        'postfix',
        f'echo a | {CURL} smtp://{FIP} --mail-from a@a.test --mail-rcpt root@localhost -T -',
        data=('/var/spool/postfix',),
    ),
    'dovecot': Application(
        'dovecot-imapd dovecot-pop3d',
        'dovecot',
        f'{CURL} --insecure --ssl-reqd --user a:word imap://{FIP}/',
        settings='useradd -m -G mail a; echo a:word | chpasswd',
        data=('/home', '/var/mail'),
    ),
    'samba': Application(
        'samba',
        'smbd',
        f'smbclient -N -L {FIP} | grep IPC',
        'smbclient',
        r'mkdir /opt/a; printf "[a]\npath = /opt/a\n" >>/etc/samba/smb.conf',
        data=('/home', '/opt/a', '/var/lib/samba'),
    ),
    'vsftpd': Application(
        'vsftpd',
        'vsftpd',
        f'{CURL} ftp://{FIP}/',
        settings=r'printf "anonymous_enable=YES\nwrite_enable=YES\n" >>/etc/vsftpd.conf',
        data=('/home', '/srv/ftp'),
    ),
    'openldap': Application(
        'slapd', 'slapd', f'ldapwhoami -x -H ldap://{FIP}', 'ldap-utils', data=('/var/lib/ldap',)
    ),
    'mosquitto': Application(
        'mosquitto',
        'mosquitto',
        f'mosquitto_pub -h {FIP} -q 1 -t a -m a',
        'mosquitto-clients',
        r'printf "listener 1883\nallow_anonymous true\n" >/etc/mosquitto/conf.d/cluster.conf',
        data=('/var/lib/mosquitto',),
    ),
    'rabbitmq': Application(
        'rabbitmq-server',
        'rabbitmq-server',
        f'amqp-declare-queue --server {FIP} --queue a',
        'amqp-tools',
        'echo NODENAME=rabbit@localhost >>/etc/rabbitmq/rabbitmq-env.conf\n'
        'echo loopback_users = none >/etc/rabbitmq/rabbitmq.conf',
        data=('/var/lib/rabbitmq',),
    ),
    'redis': Application(
        'redis-server',
        'redis',
        f'redis-cli -h {FIP} -a word ping | grep PONG',
        'redis-tools',
        r'printf "bind * -::*\nrequirepass word\n" >>/etc/redis/redis.conf',
        refusal="(?s)only on 127.0.0.1:6379.*Redis needs 'bind",
        data=('/var/lib/redis',),
    ),
    'mariadb': Application(
        'mariadb-server',
        'mysql',
        f'mariadb -h {FIP} -u a -pword -e "select 1"',
        'mariadb-client',
        """mariadb -e "create user a identified by 'word'"\n"""
        r'printf "[mysqld]\nbind-address = *\n" >/etc/mysql/mariadb.conf.d/99-cluster.cnf',
        data=('/var/lib/mysql',),
    ),
    'postgresql': Application(
        'postgresql',
        'postgresql',
        f'psql -h {FIP} -U postgres -c "select 1"',
        'postgresql-client',
        f"pg_conftool {POSTGRESQL} main set listen_addresses '*'\n"
        f'echo host all all 10.0.0.3/32 trust >>/etc/postgresql/{POSTGRESQL}/main/pg_hba.conf',
        data=(f'/var/lib/postgresql/{POSTGRESQL}/main',),
    ),
    'prometheus': Application(
        '--no-install-recommends prometheus',
        'prometheus',
        f'{CURL} --fail http://{FIP}:9090/-/ready',
        data=('/var/lib/prometheus',),
    ),
    # No profile describes this one.
    'memcached': Application(
        'memcached',
        'memcached',
        f'memcping --servers={FIP}',
        'libmemcached-tools',
        "sed -i '/^-l /d' /etc/memcached.conf",
        has_check=False,
    ),
}


def add_command(units):
    return f'holdfast service add {units} --address {FIP}/24 --isolate --yes'


@pytest.fixture
def c(use_cluster):
    config = CLUSTER.replace(' stall_timeout = "1s";', '')
    return use_cluster(StockMachines(3, 'holdfast_*.deb')).up().create_cluster(config)


@pytest.mark.parametrize('name', APPLICATIONS)
def test_application(c, name):
    app = APPLICATIONS[name]
    add, group = add_command(app.units), app.units.split()[0]
    c.apt_install(app.packages, HOSTS)
    if app.client_packages:
        c.apt_install(f'--no-install-recommends {app.client_packages}', ['n3'])
    if app.refusal:
        output = c.run('n1', f'{add} --local-data', status=1)
        assert re.search(app.refusal, output), output
    for node in HOSTS if app.settings else ():
        c.run(node, f'{app.settings}\nsystemctl restart {app.units}')

    if app.data:
        output = c.run('n1', add, status=1)
        assert tuple(sorted(re.findall(r'(?m)^  (/.*)', output))) == app.data, output
    output = c.run('n1', f'{add} --local-data' if app.data else add)
    print(output)
    assert ('The health check of' in output) == app.has_check, output
    c.wait_for('n3', app.client)
    c.run('n1', f'holdfast group move {group} n2')
    c.wait_for('n3', app.client)
    c.wait_healthy()
    assert not c.events('n3', 'monitor-caution') + c.events('n3', 'resource-lost')

    if app.has_check:
        unit = re.search(r'The health check of (\S+)', output)[1]
        c.wait_monitor('n2', f'{group}-check', 'Normal')
        c.run('n2', f'systemctl kill --signal STOP {unit}')
        c.wait('a warning', lambda: c.events('n3', 'monitor-caution'))


def test_answers_from_another_address_are_refused(c):
    """Field case app-7."""
    c.apt_install('unbound', HOSTS)
    for node in HOSTS:
        c.write(node, '/etc/unbound/unbound.conf.d/a.conf', 'server:\n interface: 0.0.0.0\n')
    output = c.run('n1', add_command('unbound'), status=1)
    assert 'comes from another address' in output and 'interface-automatic' in output, output


def test_packet_sockets_are_refused(c):
    """Field case app-7."""
    c.apt_install('kea-dhcp4-server', HOSTS)
    output = c.run('n1', add_command('kea-dhcp4-server'), status=1)
    assert re.search('packet socket. Set up fencing or watchdogs', output), output
