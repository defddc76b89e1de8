# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the checks of a standby (G16c) with Debian's server packages."""
import json

import pytest

from machines import StockMachines
from test_service import CLUSTER
from standby import Standby

pytestmark = [pytest.mark.root, pytest.mark.stock, pytest.mark.apps]

# The package, the unit and a configuration file of each application whose profile has a test.
TESTED = (
    ('apache2', 'apache2', 'apache2/apache2.conf'),
    ('bind9', 'named', 'bind/named.conf.local'),
    ('dnsmasq', 'dnsmasq', 'dnsmasq.d/a.conf'),
    ('dovecot-imapd', 'dovecot', 'dovecot/dovecot.conf'),
    ('freeradius', 'freeradius', 'freeradius/3.0/clients.conf'),
    ('haproxy', 'haproxy', 'haproxy/haproxy.cfg'),
    ('mariadb-server', 'mariadb', 'mysql/mariadb.conf.d/50-server.cnf'),
    ('nginx', 'nginx', 'nginx/sites-available/default'),
    ('postfix', 'postfix', 'postfix/main.cf'),
    ('samba', 'smbd', 'samba/smb.conf'),
    ('squid', 'squid', 'squid/squid.conf'),
    ('unbound', 'unbound', 'unbound/unbound.conf'),
)


class StockStandby(Standby, StockMachines):
    pass


def run_step(c, unit, name):
    """Runs a standby's step without an owner, so that one machine serves for all packages."""
    context = {'state_directory': '/nonexistent'}
    step = json.dumps({'unit': f'{unit}.service', 'step': name, 'context': context})
    return json.loads(c.run('n1', f"echo '{step}' | /usr/libexec/holdfast/holdfast-tool unit"))


def test_profiles_find_a_syntax_error(use_cluster):
    c = use_cluster(StockMachines(1, 'holdfast_*.deb')).up()
    c.run('n1', 'printf "#!/bin/sh\\nexit 101" | install /dev/stdin /usr/sbin/policy-rc.d')
    c.apt_install('--no-install-recommends ' + ' '.join(package for package, _, _ in TESTED))
    c.run('n1', 'systemctl daemon-reload; echo "frontend a\n bind :81" >>/etc/haproxy/haproxy.cfg')

    def rehearse(unit, name='check-standby'):
        return run_step(c, unit, name)

    c.run('n1', 'touch /root/began')
    sound = {unit: rehearse(unit)['findings'] for _, unit, _ in TESTED}
    # Other tests add packages to the repository that all machines share.
    ignored = '! -path "*/journal/*" ! -path "/var/cache/holdfast-test/*"'
    written = c.run('n1', f'find /etc /var /run -newer /root/began {ignored}')
    for _, unit, file in TESTED:
        # MariaDB starts despite a syntax error in an included file, but not with an unknown option.
        line = 'wrong=1' if unit == 'mariadb' else '[wrong {'
        c.run('n1', f'echo "{line}" >>/etc/{file}')
    broken = {unit: [f['kind'] for f in rehearse(unit)['findings']] for _, unit, _ in TESTED}
    missed = [unit for _, unit, _ in TESTED if not rehearse(unit, 'summarize-standby')['obstacle']]
    print(sound, broken, missed, written, sep='\n')
    assert not missed, 'the periodic test, which does not run as root, has missed these errors'
    assert not any(sound.values())
    assert all(kinds == ['obstacle'] for kinds in broken.values())
    assert all(path.startswith('/run/systemd') for path in written.split())


def test_apache(use_cluster):
    """Field cases app-8 and app-10."""
    config = CLUSTER.replace(' stall_timeout = "1s";', '')
    c = use_cluster(StockStandby(3, 'holdfast_*.deb')).up().create_cluster(config)
    c.apt_install('apache2 ssl-cert', ['n1', 'n2'])
    c.on_hosts('a2enmod ssl; a2ensite default-ssl')
    c.run('n1', 'holdfast service add apache2 --address 10.0.0.100/24 --isolate --yes')
    c.wait('one certificate', lambda: len(set(c.on_hosts('cat /etc/ssl/certs/*snakeoil.pem'))) == 1)

    # The end of the terminal would hang up a server that has not yet left its session.
    c.run('n2', 'setsid --wait apache2ctl graceful')
    c.wait_for('n2', 'ss -Hltn sport = 80 | grep .')
    c.wait_problem('prerequisite-unmet', 'outside apache2.service')
    c.run('n2', 'apache2ctl stop; echo Wrong >/etc/apache2/conf-enabled/new.conf')
    c.wait_problem('prerequisite-unmet', 'its configuration fails the test')
    c.run('n1', 'holdfast service sync apache2 --replace-newer --yes')
    c.run('n1', 'holdfast service check apache2')
    c.run('n1', 'holdfast group move apache2 n2')
    certificate = c.run('n1', 'cat /etc/ssl/certs/ssl-cert-snakeoil.pem')
    assert certificate in c.wait_for('n3', 'openssl s_client 10.0.0.100:443 </dev/null')
    c.wait_healthy()


def test_stock_packages_match_their_standby(use_cluster):
    """Field case data-11: each node has generated its own keys."""
    config = CLUSTER.replace(' stall_timeout = "1s";', '')
    c = use_cluster(StockStandby(3, 'holdfast_*.deb')).up().create_cluster(config)
    c.apt_install('--no-install-recommends apache2 memcached nsd ssl-cert vsftpd', ['n1', 'n2'])
    add = 'holdfast service add {} --isolate --yes --local-data'
    for unit in 'apache2', 'nsd', 'vsftpd':
        c.run('n1', add.format(f'{unit} --check none'))
        assert 'each node has generated its own' in c.run('n1', f'holdfast service check {unit}')

    c.stop_following('nsd')
    c.run('n1', 'echo >>/etc/nsd/nsd.conf; touch -d tomorrow /etc/nsd/nsd_server.pem')
    output = c.run('n1', 'holdfast service check nsd', status=1)
    assert 'nsd.conf differs' in output and 'nsd_server.pem differs' in output, output

    c.refuses(add.format('memcached --address 10.0.0.100/24'), "'-l' in /etc/memcached.conf")


def test_sound_configurations_need_neither_root_nor_the_network(use_cluster):
    """The test runs without a network, and periodically as nobody (field case root-2)."""
    c = use_cluster(StockMachines(1, 'holdfast_*.deb')).up()
    c.run('n1', 'printf "#!/bin/sh\\nexit 101" | install /dev/stdin /usr/sbin/policy-rc.d')
    c.apt_install('--no-install-recommends apache2 haproxy nginx squid ssl-cert')
    c.run('n1', 'cat /etc/ssl/*/ssl-cert-snakeoil.* | install -m 600 /dev/stdin /etc/haproxy/a.pem')
    c.run('n1', 'systemctl daemon-reload; a2enmod ssl; a2ensite default-ssl')
    for unit, file, text in (
        ('apache2', 'apache2/conf-enabled/a.conf', ''),
        ('haproxy', 'haproxy/haproxy.cfg', 'listen a\n bind :444 ssl crt /etc/haproxy/a.pem'),
        ('haproxy', 'haproxy/haproxy.cfg', ' server b backend.example:80'),
        ('nginx', 'nginx/conf.d/a.conf', 'server { listen 4 ssl; include snippets/snake*; }'),
        ('nginx', 'nginx/conf.d/a.conf', 'upstream b { server backend.example; }'),
        ('squid', 'squid/conf.d/a.conf', 'acl b src backend.example'),
    ):
        c.run('n1', f"echo '{text}' >>/etc/{file}")
        assert not run_step(c, unit, 'check-standby')['findings'], text
