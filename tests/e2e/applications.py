# SPDX-License-Identifier: GPL-3.0-or-later
"""Describes how test_applications.py installs, configures and uses each application."""
from typing import NamedTuple

import stock
from test_guides import IMPORT_IMAGE

FIP = '10.0.0.100'
CURL = 'curl --silent --show-error --max-time 5'
DIG = f'host -W 3 -t A localhost. {FIP}'
PHP, POSTGRESQL = {'12': ('8.2', 15), '13': ('8.4', 17)}[stock.RELEASE]
LOGIN = 'id a || useradd -m -G mail a; echo a:word | chpasswd'


class Application(NamedTuple):
    """The commands `write` and `read` run on a client. They store and find the record number $N."""

    packages: str
    read: str  # without data: succeeds if the service works
    write: str = ''
    data: tuple = ()  # what `service add` finds
    client_packages: str = ''
    settings: str = ''  # an administrator's configuration, and what the profile's advice asks for
    contents: str = ''  # creates data on n1 alone, before the service is added
    read_on_owner: bool = False  # the protocol cannot read
    server_packages: str = ''  # to reinstall, if they are not `packages`
    units: str = ''  # if no profile names them
    signal: str = ''  # sends the signal $S to the server, if `systemctl kill` cannot
    has_check: bool = True
    later: tuple = ()  # the further data that the status reports after a client's write


ZONE = r'''
printf '$TTL 60\n@ SOA a. a. 1 60 60 60 60\n@ NS a.\n' >/var/lib/bind/a.zone
echo 'zone "a.test" { type primary; file "/var/lib/bind/a.zone"; allow-update { 10.0.0.3; }; };' \
    >>/etc/bind/named.conf.local
'''
# BIND creates the keys at its next start, in /var/cache/bind.
SIGNED_ZONE = r'''
printf '$TTL 60\n@ SOA a. a. 1 60 60 60 60\n@ NS a.\n' >/var/lib/bind/a.zone
cat >>/etc/bind/named.conf.local <<END
zone "a.test" { type primary; file "/var/lib/bind/a.zone"; allow-update { 10.0.0.3; };
    dnssec-policy default; };
END
'''
KEYS = f'dig +short +time=3 @{FIP} a.test DNSKEY | sort | grep .'
WORDPRESS = f'''a2enmod proxy_fcgi; a2enconf php{PHP}-fpm
sed -i 's,/var/www/html,/usr/share/wordpress\\nAlias /wp-content /var/lib/wordpress/wp-content,' \\
    /etc/apache2/sites-available/000-default.conf
printf '<Directory /var/lib/wordpress/wp-content>\\nRequire all granted\\n</Directory>\\n' \\
    >/etc/apache2/conf-enabled/wordpress.conf
cat >/etc/wordpress/config-default.php <<END
<?php
define('DB_NAME', 'a'); define('DB_USER', 'a'); define('DB_PASSWORD', 'word');
define('DB_HOST', 'localhost'); define('WP_CONTENT_DIR', '/var/lib/wordpress/wp-content');
define('WP_HTTP_BLOCK_EXTERNAL', true); define('DISABLE_WP_CRON', true);
END'''
INSTALL_WORDPRESS = f'''mariadb -e "create database a"
mariadb -e "grant all on a.* to a@localhost identified by 'word'"
curl --silent --header 'Host: {FIP}' 'http://localhost/wp-admin/install.php?step=2' \\
    -d 'weblog_title=a&user_name=a&admin_password=word&admin_password2=word&admin_email=a@a.test' |
    grep Success'''
UPLOAD = f'''{CURL} http://{FIP}/xmlrpc.php -d "<methodCall><methodName>wp.uploadFile</methodName>
<params><param><value>1</value></param><param><value>a</value></param>
<param><value>word</value></param><param><value><struct>
<member><name>name</name><value>$N.txt</value></member>
<member><name>type</name><value>text/plain</value></member>
<member><name>bits</name><value><base64>$(echo record$N | base64)</base64></value></member>
</struct></value></param></params></methodCall>" | grep -om1 'http://[^<]*txt' >url$N'''
EXIM = '''sed -i -e "s/^dc_local_interfaces=.*/dc_local_interfaces=''/" \\
    -e "s/^dc_other_hostnames=.*/dc_other_hostnames=a.test/" /etc/exim4/update-exim4.conf.conf
'''
CUPS = '''sed -i -e 's/^Listen localhost:631/Port 631/' -e 's/^ *Order allow,deny/&\\nAllow all/' \\
    /etc/cups/cupsd.conf
systemctl restart cups; lpadmin -p a -v file:/dev/null; cupsaccept a'''
KEA = f'''cat >/etc/kea/kea-dhcp4.conf <<END
{{ "Dhcp4": {{ "interfaces-config": {{ "interfaces": [ "eth0/{FIP}" ] }},
  "lease-database": {{ "type": "memfile" }},
  "subnet4": [ {{ "id": 1, "subnet": "10.0.0.0/24",
                 "pools": [ {{ "pool": "10.0.0.150 - 10.0.0.199" }} ] }} ] }} }}
END'''
# A server that has lost the lease offers an address from the beginning of its pool.
DHCP = 'busybox udhcpc -i eth0 -fqn -t 2 -T 1 -s /bin/true -C -x 0x3d:ff0$N'
LEASE = f'2>&1 | grep "lease of 10.0.0.19$N obtained from {FIP}"'
LDAP_PASSWORD = r'''printf '%s\n' 'dn: olcDatabase={1}mdb,cn=config' 'replace: olcRootPW' \
    'olcRootPW: word' | ldapmodify -Y EXTERNAL -H ldapi://'''
IMAP = f'{CURL} --insecure --ssl-reqd --user a:word imap://{FIP}/INBOX'
SMB = f'smbclient //{FIP}/a -U a%word -c'
MARIADB = f'mariadb -h {FIP} --connect-timeout 5 -u a -pword a -Ne'
PSQL = f'PGCONNECT_TIMEOUT=5 psql -h {FIP} -U postgres -Atc'
REDIS = f'timeout 5 redis-cli -h {FIP} -a word'
# Prometheus stores its own measurements. A record is the time of the newest one.
SAMPLE = (
    f"""{CURL} http://{FIP}:9090/api/v1/query -d 'query=timestamp(up{{job="prometheus"}})'"""
    ' -d time=$(cat time$N) | grep value'
)
HANDSHAKE = f'timeout 5 openssl s_client </dev/null 2>&1 -connect {FIP}'
ICINGA = '''sed -i 's/^.*const NodeName.*/const NodeName = "monitor"/' /etc/icinga2/constants.conf
icinga2 api setup --cn monitor'''

SHOP_IMAGE = r'''
mkdir -p /etc/containers image/cgi-bin image/data
printf '%s\n' '#!/busybox sh' 'echo "$QUERY_STRING" >"/data/$QUERY_STRING"' \
    '/busybox sync "/data/$QUERY_STRING" /data' 'printf "\r\nstored"' >image/cgi-bin/put
chmod 755 image/cgi-bin/put
''' + IMPORT_IMAGE.replace('apt install busybox-static', '')
SHOP = {
    'write': f'{CURL} http://{FIP}/cgi-bin/put?$N | grep stored',
    'read': f'{CURL} --fail http://{FIP}/data/$N',
    'units': 'shop',
}
INSTALL_SHOP = '''
[Install]
WantedBy=multi-user.target
END
systemctl enable shop'''
PODMAN_UNIT = r'''cat >/etc/systemd/system/shop.service <<'END'
[Service]
Type=notify
NotifyAccess=all
Delegate=yes
KillMode=mixed
ExecStart=/usr/bin/podman run --name shop --replace --rm --detach --pull=never \
    --cgroups=split --sdnotify=conmon --volume orders:/data \
    --publish 80:8080 registry.example.com/shop:1
ExecStop=/usr/bin/podman stop --ignore shop
ExecStopPost=/usr/bin/podman rm --force --ignore shop'''
COMPOSE = 'docker-compose' if stock.RELEASE == '12' else 'docker compose'
DOCKER = 'docker.io docker-compose' + ' docker-cli' * (stock.RELEASE != '12')
# The unit stays active whatever happens to its containers, and the worker has no port.
COMPOSE_PROJECT = f'''mkdir /opt/shop; cat >/opt/shop/docker-compose.yml <<END
services:
  web:
    image: registry.example.com/shop:1
    ports: [ "80:8080" ]
    volumes: [ "orders:/data" ]
  worker:
    image: registry.example.com/shop:1
volumes:
  orders:
END
cat >/etc/systemd/system/shop.service <<END
[Unit]
Requires=docker.service
After=docker.service
[Service]
Type=oneshot
RemainAfterExit=yes
WorkingDirectory=/opt/shop
ExecStart=/usr/bin/{COMPOSE} up --detach
ExecStop=/usr/bin/{COMPOSE} down'''
# The kill hits the container without a port, and the freeze hits the web server.
SIGNAL_COMPOSE = '''name=web; [ $S != KILL ] || name=worker
kill -$S $(docker top $(docker ps --quiet --filter name=$name) -o pid | tail -n +2)'''

APPLICATIONS = {
    'nginx': Application('nginx', f'{CURL} --fail http://{FIP}/'),
    'haproxy': Application(
        'haproxy',
        f'{CURL} --fail http://{FIP}/up',
        settings=r'printf "frontend a\n bind :80\n monitor-uri /up\n" >>/etc/haproxy/haproxy.cfg',
    ),
    'apache2': Application(
        f'apache2 php{PHP}-fpm',
        f'{CURL} http://{FIP}/a.php | grep -x 42',
        settings=f'a2enmod proxy_fcgi; a2enconf php{PHP}-fpm\n'
        "echo '<?= 6 * 7 ?>' >/var/www/html/a.php",
    ),
    'tomcat': Application('tomcat10', f'{CURL} --fail http://{FIP}:8080/'),
    'squid': Application(
        'squid',
        f'{CURL} --head --proxy {FIP}:3128 http://a.invalid/ | grep ^X-Squid-Error',
        settings='echo "shutdown_lifetime 1 seconds" >>/etc/squid/squid.conf',
    ),
    'bind9': Application(
        'bind9',
        f'host -W 3 -t TXT $N.a.test {FIP} | grep descriptive',
        rf'printf "server {FIP}\nzone a.test\nadd $N.a.test 60 TXT a\nsend\n" | nsupdate -t 5',
        ('/var/lib/bind',),
        'bind9-dnsutils',
        ZONE,
    ),
    'bind9-signed': Application(
        'bind9',
        f'{KEYS} | cmp - keys; host -W 3 -t TXT $N.a.test {FIP} | grep descriptive',
        rf'printf "server {FIP}\nzone a.test\nadd $N.a.test 60 TXT a\nsend\n" | nsupdate -t 5'
        f'\n[ -s keys ] || {KEYS} >keys',
        ('/var/cache/bind', '/var/lib/bind'),
        'bind9-dnsutils',
        SIGNED_ZONE,
        units='bind9',
    ),
    'wordpress': Application(
        f'--no-install-recommends wordpress apache2 php{PHP}-fpm php-xml mariadb-server',
        f'{CURL} $(cat url$N) | grep record$N',
        UPLOAD,
        ('/var/lib/mysql',),
        settings=WORDPRESS,
        contents=INSTALL_WORDPRESS,
        server_packages=f'wordpress apache2 php{PHP}-fpm',
        units=f'apache2 php{PHP}-fpm mariadb',
        later=('/var/lib/wordpress/wp-content',),
    ),
    'exim': Application(
        'exim4-daemon-light',
        'grep "^From $N@" /var/mail/a',
        f'echo a | {CURL} smtp://{FIP} --mail-from $N@a.test --mail-rcpt a@a.test -T -',
        ('/var/lib/exim4', '/var/spool/exim4'),
        settings=f'{LOGIN}\n{EXIM}',
        read_on_owner=True,
        units='exim4',
        later=('/var/mail',),
    ),
    # The printer is stopped, so the jobs stay in its queue.
    'cups': Application(
        '--no-install-recommends cups-daemon cups-client',
        f'lpstat -h {FIP} -o a | grep "^$(cat job$N) "',
        f'echo a | lp -h {FIP} -d a | grep -o "a-[0-9]*" >job$N',
        ('/etc/cups', '/var/cache/cups', '/var/spool/cups'),
        'cups-client',
        CUPS,
    ),
    'unbound': Application(
        'unbound',
        DIG,
        client_packages='host',
        settings=r'printf "server:\n interface-automatic: yes\n access-control: 10.0.0.0/24 '
        r'allow\n" >/etc/unbound/unbound.conf.d/cluster.conf',
    ),
    'dnsmasq': Application('dnsmasq', DIG, client_packages='host'),
    'kea': Application(
        'kea-dhcp4-server',
        f'{DHCP} {LEASE}',
        f'{DHCP} -r 10.0.0.19$N {LEASE}',
        ('/var/lib/kea',),
        'busybox-static',
        KEA,
        has_check=False,
    ),
    'freeradius': Application(
        'freeradius',
        f'echo Message-Authenticator=0x00 | radclient -r 1 {FIP} status word',
        client_packages='freeradius-utils',
        settings=r'printf "client a {\n ipaddr = 10.0.0.3\n secret = word\n}\n" '
        '>>/etc/freeradius/3.0/clients.conf',
        has_check=False,
    ),
    # One copy of each mail is delivered, and the other one stays in the queue.
    'postfix': Application(
        'postfix',
        'grep "^From $N@" /var/mail/root; postqueue -p | grep " $N@a.test"',
        f'echo a | {CURL} smtp://{FIP} --mail-from $N@a.test --mail-rcpt root@localhost '
        '--mail-rcpt a@b.test -T -',
        ('/var/mail', '/var/spool/postfix'),
        settings='postconf mynetworks=10.0.0.0/24 defer_transports=smtp '
        'mailbox_delivery_lock=fcntl',
        contents='touch /var/mail/root.lock',  # as after a power cut during a delivery
        read_on_owner=True,
    ),
    'dovecot': Application(
        'dovecot-imapd dovecot-pop3d',
        f'{IMAP} --request "SEARCH SUBJECT record$N" | grep "SEARCH [0-9]"',
        rf'printf "Subject: record$N\r\n\r\na\r\n" >mail; {IMAP} -T mail',
        ('/home', '/var/mail'),
        settings=f'{LOGIN}; echo "mbox_write_locks = fcntl" >/etc/dovecot/conf.d/99-cluster.conf',
        server_packages='dovecot-core dovecot-imapd',
    ),
    'samba': Application(
        'samba',
        f'{SMB} "get $N -" | grep record$N',
        f'echo record$N >file; {SMB} "put file $N"',
        ('/home', '/opt/a', '/var/lib/samba'),
        'smbclient',
        f'{LOGIN}; install -d -o a /opt/a\n'
        'if systemctl -q is-active winbind; then systemctl disable --now winbind; fi\n'
        r'printf "[global]\nnetbios name = files\n[a]\npath = /opt/a\nwritable = yes\n" '
        '>>/etc/samba/smb.conf',
        r'printf "word\nword\n" | smbpasswd -sa a',
    ),
    'vsftpd': Application(
        'vsftpd',
        f'{CURL} --user a:word ftp://{FIP}/$N | grep record$N',
        f'echo record$N | {CURL} --user a:word -T - ftp://{FIP}/$N',
        ('/home', '/srv/ftp'),
        settings=f'{LOGIN}; echo write_enable=YES >>/etc/vsftpd.conf',
    ),
    'openldap': Application(
        'slapd ldap-utils',
        f'ldapsearch -x -H ldap://{FIP} -b ou=$N,dc=nodomain',
        r'printf "dn: ou=$N,dc=nodomain\nobjectClass: organizationalUnit\n" | '
        f'ldapadd -x -H ldap://{FIP} -D cn=admin,dc=nodomain -w word',
        ('/var/lib/ldap',),
        'ldap-utils',
        LDAP_PASSWORD,
    ),
    'mosquitto': Application(
        'mosquitto',
        f'mosquitto_sub -h {FIP} -t $N -C 1 -W 3',
        f'mosquitto_pub -h {FIP} -q 1 --retain -t $N -m a',
        ('/var/lib/mosquitto',),
        'mosquitto-clients',
        r'printf "listener 1883\nallow_anonymous true\n" >/etc/mosquitto/conf.d/cluster.conf',
    ),
    # The consumer's command fails, so that the message stays in its queue.
    'rabbitmq': Application(
        'rabbitmq-server',
        f'{{ timeout 5 amqp-consume -s {FIP} -q $N -c 1 -- sh -c "cat; false" || :; }} | '
        'grep record$N',
        f'amqp-declare-queue -s {FIP} -d -q $N; amqp-publish -s {FIP} -p -r $N -b record$N',
        ('/var/lib/rabbitmq',),
        'amqp-tools',
        'systemctl stop rabbitmq-server\n'
        'echo NODENAME=rabbit@localhost >>/etc/rabbitmq/rabbitmq-env.conf\n'
        'echo loopback_users = none >/etc/rabbitmq/rabbitmq.conf',
    ),
    'redis': Application(
        'redis-server',
        f'{REDIS} get $N | grep record$N',
        f'{REDIS} set $N record$N | grep OK',
        ('/var/lib/redis',),
        'redis-tools',
        r'printf "bind * -::*\nrequirepass word\n" >>/etc/redis/redis.conf',
    ),
    'mariadb': Application(
        'mariadb-server',
        f'{MARIADB} "select n from t" | grep -x $N',
        f'{MARIADB} "insert into t values ($N)"',
        ('/var/lib/mysql',),
        'mariadb-client',
        r'printf "[mysqld]\nbind-address = *\n" >/etc/mysql/mariadb.conf.d/99-cluster.cnf',
        'mariadb -e "create database a; create table a.t (n int); '
        '''grant all on a.* to a identified by 'word'"''',
    ),
    'postgresql': Application(
        'postgresql',
        f'{PSQL} "select n from t" | grep -x $N',
        f'{PSQL} "insert into t values ($N)"',
        (f'/var/lib/postgresql/{POSTGRESQL}/main',),
        'postgresql-client',
        f"pg_conftool {POSTGRESQL} main set listen_addresses '*'\n"
        f'echo host all all 10.0.0.3/32 trust >>/etc/postgresql/{POSTGRESQL}/main/pg_hba.conf',
        'runuser -u postgres -- psql -c "create table t (n int)"',
        server_packages=f'postgresql-common postgresql-{POSTGRESQL}',
    ),
    'prometheus': Application(
        '--no-install-recommends prometheus',
        f'{SAMPLE} | cmp - sample$N',
        f'echo $(($(date +%s) - 2)) >time$N; {SAMPLE} >sample$N',
        ('/var/lib/prometheus',),
    ),
    'rsync': Application(
        'rsync',
        f'rsync --timeout 5 {FIP}::a/$N copy; grep record$N copy',
        f'echo record$N >file; rsync --timeout 5 --fsync file {FIP}::a/$N',
        ('/srv/rsync',),
        'rsync',
        'install -d -o nobody /srv/rsync\n'
        r'printf "[a]\npath = /srv/rsync\nread only = no\n" >/etc/rsyncd.conf',
        units='rsync',
    ),
    'apt-cacher-ng': Application(
        'apt-cacher-ng',
        f'{CURL} --fail http://{FIP}:3142/acng-report.html',
        units='apt-cacher-ng',
    ),
    # The server bans a client that connects more than 10 times in two minutes.
    'mumble': Application(
        'mumble-server',
        f'{HANDSHAKE}:64738 | grep "BEGIN CERTIFICATE"',
        data=('/var/lib/mumble-server',),
        units='mumble-server',
    ),
    'icinga2': Application(
        '--no-install-recommends icinga2',
        f'{CURL} --insecure https://{FIP}:5665/v1 | grep Unauthorized',
        data=('/var/lib/icinga2', '/var/lib/nagios', '/var/spool/icinga2'),
        settings=ICINGA,
        server_packages='icinga2-bin icinga2-common',
        units='icinga2',
    ),
    # PAM opens a session for each login.
    'pure-ftpd': Application(
        'pure-ftpd',
        f'{CURL} --user a:word ftp://{FIP}/$N | grep record$N',
        f'echo record$N | {CURL} --user a:word -T - ftp://{FIP}/$N',
        settings=LOGIN,
        units='pure-ftpd',
        later=('/home/a',),
    ),
    # The server renames each mail from one directory of its spool to another, where it stays.
    'opensmtpd': Application(
        'opensmtpd',
        'smtpctl show queue | grep "|$N@a.test|"',
        f'echo "Subject: a" | {CURL} --crlf smtp://{FIP} --mail-from $N@a.test '
        '--mail-rcpt a@b.test -T -',
        ('/var/lib/opensmtpd',),
        settings=r'printf "listen on 0.0.0.0\naction a relay host 10.0.0.3\n'
        r'match from any for any action a\n" >/etc/smtpd.conf',
        read_on_owner=True,
        units='opensmtpd',
        later=('/var/spool/smtpd',),
    ),
    'podman': Application(
        '--no-install-recommends podman runc netavark iptables busybox-static',
        data=('/var/lib/containers/storage/volumes/orders/_data',),
        settings=SHOP_IMAGE + PODMAN_UNIT + INSTALL_SHOP,
        server_packages='podman',
        signal='kill -$S $(podman top shop hpid | tail -n +2)',
        **SHOP,
    ),
    'compose': Application(
        f'--no-install-recommends {DOCKER} iptables busybox-static',
        data=('/var/lib/docker/volumes/shop_orders/_data',),
        settings=SHOP_IMAGE.replace('podman', 'docker') + COMPOSE_PROJECT + INSTALL_SHOP,
        server_packages='docker.io docker-compose',
        signal=SIGNAL_COMPOSE,
        **SHOP,
    ),
}
# No profile describes this one.
MEMCACHED = Application(
    'memcached',
    f'memcping --servers={FIP}',
    client_packages='libmemcached-tools',
    settings="sed -i '/^-l /d' /etc/memcached.conf",
    units='memcached',
)
if stock.RELEASE != '12':  # Debian 12 has no package.
    APPLICATIONS['netatalk'] = Application(
        'netatalk',
        # DSIGetStatus, whose reply names the server's type.
        rf'exec 3<>/dev/tcp/{FIP}/548; {{ printf "\0\3"; head -c 14 /dev/zero; }} >&3'
        '\ntimeout 5 grep -a Netatalk <&3',
        data=('/var/lib/netatalk',),
        units='netatalk',
    )


class Change(NamedTuple):
    """An administrator's edit on the owner, and a command that succeeds only after it."""

    edit: str
    seen: str
    on_owner: bool = False  # No simple client shows the setting.


def append(path, line, seen=''):
    return Change(f"echo '{line}' >>{path}", seen or f"grep -Fx '{line}' {path}", not seen)


STATUS = f'{CURL} --output /dev/null --write-out %{{http_code}}'
PUBLISH = 'cd /var/www/html; echo news >index.html; mkdir private; echo secret >private/a'
PUBLISHED = f'{CURL} http://{FIP}/ | grep news; {STATUS} http://{FIP}/private/a | grep 403'
NAMED = append('/etc/bind/named.conf.local', '// changed')
# The test restarts the service after each edit.
CHANGES = {
    'nginx': Change(
        "sed -i 's|^\tserver_name _;|& location /private { deny all; }|' "
        f'/etc/nginx/sites-available/default; {PUBLISH}',
        PUBLISHED,
    ),
    'haproxy': append(
        '/etc/haproxy/haproxy.cfg',
        ' http-request return status 418 if { path /tea }',
        f'{STATUS} http://{FIP}/tea | grep 418',
    ),
    'apache2': Change(
        r'printf "<Location /private>\nRequire all denied\n</Location>\n" '
        f'>/etc/apache2/conf-available/a.conf; a2enconf a; {PUBLISH}',
        PUBLISHED,
    ),
    'tomcat': append('/etc/tomcat10/catalina.properties', 'shop.changed=true'),
    'squid': append(
        '/etc/squid/squid.conf',
        'visible_hostname changed.test',
        f'{CURL} --proxy {FIP}:3128 http://a.invalid/ | grep changed.test',
    ),
    'bind9': NAMED,
    'bind9-signed': NAMED,
    'wordpress': append(
        '/etc/apache2/conf-enabled/wordpress.conf',
        'Redirect 410 /gone',
        f'{STATUS} http://{FIP}/gone | grep 410',
    ),
    'exim': append('/etc/exim4/update-exim4.conf.conf', '# changed'),
    # This directory is on the shared disk, where only a sync outlasts a power cut.
    'cups': Change(
        'echo "# changed" >>/etc/cups/cupsd.conf; sync /etc/cups/cupsd.conf',
        'grep "# changed" /etc/cups/cupsd.conf',
        True,
    ),
    'unbound': append(
        '/etc/unbound/unbound.conf.d/cluster.conf',
        ' local-data: "new.example. A 192.0.2.7"',
        f'host -W 3 -t A new.example. {FIP} | grep 192.0.2.7',
    ),
    'dnsmasq': append(
        '/etc/dnsmasq.d/a.conf',
        'address=/new.example/192.0.2.7',
        f'host -W 3 -t A new.example. {FIP} | grep 192.0.2.7',
    ),
    'kea': append('/etc/kea/kea-dhcp4.conf', '// changed'),
    'freeradius': Change(
        """sed -i '1i new Cleartext-Password := "word"' """
        '/etc/freeradius/3.0/mods-config/files/authorize',
        f'echo User-Name=new,User-Password=word | radclient -r 1 {FIP} auth word',
    ),
    'postfix': Change(
        "postconf 'smtpd_banner=$myhostname changed'",
        f'{CURL} --verbose smtp://{FIP} --request NOOP 2>&1 | grep "220 .* changed"',
    ),
    'dovecot': append(
        '/etc/dovecot/conf.d/99-cluster.conf',
        'login_greeting = changed',
        f'{IMAP} --verbose --request NOOP 2>&1 | grep "OK .*changed"',
    ),
    'samba': Change(
        r'printf "[new]\npath = /opt/a\n" >>/etc/samba/smb.conf',
        f'smbclient //{FIP}/new -U a%word -c ls',
    ),
    'vsftpd': append(
        '/etc/vsftpd.conf',
        'ftpd_banner=changed',
        f'{CURL} --verbose --user a:word ftp://{FIP}/ 2>&1 | grep "220 changed"',
    ),
    'openldap': Change(
        r"printf '%s\n' 'dn: olcDatabase={1}mdb,cn=config' 'replace: olcSizeLimit' "
        "'olcSizeLimit: 77' | ldapmodify -Y EXTERNAL -H ldapi://",
        'ldapsearch -Y EXTERNAL -H ldapi:// -b cn=config olcSizeLimit | grep ": 77"',
        True,
    ),
    'mosquitto': Change(
        'echo listener 1884 >>/etc/mosquitto/conf.d/cluster.conf',
        f'mosquitto_pub -h {FIP} -p 1884 -t new -m a',
    ),
    'rabbitmq': append('/etc/rabbitmq/rabbitmq.conf', 'heartbeat = 77'),
    'redis': append(
        '/etc/redis/redis.conf', 'maxclients 777', f'{REDIS} config get maxclients | grep 777'
    ),
    'mariadb': append(
        '/etc/mysql/mariadb.conf.d/99-cluster.cnf',
        'max_connections = 77',
        f'{MARIADB} "select @@max_connections" | grep -x 77',
    ),
    'postgresql': append(
        f'/etc/postgresql/{POSTGRESQL}/main/postgresql.conf',
        'work_mem = 7MB',
        f'{PSQL} "show work_mem" | grep -x 7MB',
    ),
    'prometheus': Change(
        "sed -i 's/monitor: .example./monitor: changed/' /etc/prometheus/prometheus.yml",
        f'{CURL} http://{FIP}:9090/api/v1/status/config | grep changed',
    ),
    'rsync': Change(
        r'printf "[new]\npath = /srv/rsync\n" >>/etc/rsyncd.conf',
        f'rsync --timeout 5 {FIP}::new/',
    ),
    'apt-cacher-ng': append(
        '/etc/apt-cacher-ng/acng.conf',
        'ReportPage: new.html',
        f'{CURL} --fail http://{FIP}:3142/new.html',
    ),
    'mumble': append('/etc/mumble-server.ini', '; changed')
    if stock.RELEASE == '12'
    else append('/etc/mumble/mumble-server.ini', '; changed'),
    'icinga2': append('/etc/icinga2/constants.conf', 'const Changed = true'),
    'pure-ftpd': append(
        '/etc/pure-ftpd/conf/MaxClientsNumber',
        '77',
        f'{CURL} --verbose --user a:word ftp://{FIP}/ 2>&1 | grep "of 77 allowed"',
    ),
    'opensmtpd': append(
        '/etc/smtpd.conf',
        'listen on 0.0.0.0 port 2525',
        f'{CURL} smtp://{FIP}:2525 --request NOOP',
    ),
    'netatalk': append('/etc/netatalk/afp.conf', '; changed'),
    'podman': append('/etc/systemd/system/shop.service', '# changed'),
    'compose': append('/opt/shop/docker-compose.yml', '# changed'),
}
