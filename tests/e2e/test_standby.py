# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a standby rehearses the start of a service and compares its files with the owner's
(G16c), and `holdfast service sync`. test_applications.py runs the tests of the shipped profiles.
"""
import json

import pytest

from standby import AS_SHOP, CERTIFICATE, CHECK, DROP_IN, PROFILE, Standby
from test_service import CLUSTER, SERVER

pytestmark = [pytest.mark.root, pytest.mark.netns]

SYNC_OLDER = 'holdfast service sync app'
# Most tests damage the standby, whose files are then the newer ones.
SYNC = f'{SYNC_OLDER} --replace-newer'


@pytest.fixture
def c(use_cluster):
    return use_cluster(Standby(3)).start_cluster()


@pytest.mark.slow
def test_broken_standby_is_reported_and_repaired(c):
    """Field case app-8."""
    c.add_service()
    c.run('n2', 'echo error in password=s3cret >>/etc/shop/main')
    c.wait_problem('prerequisite-unmet', 'app.service: its configuration fails the test')
    c.wait_problem('standby-differs', 'standby n2 differs from the owner of group app: /etc/shop/m')
    c.run('n1', 'holdfast may reboot', status=1)
    assert 'would fail to start on n2' in c.run('n1', 'holdfast group move app', status=1)
    assert 'error in password=s3cret' in c.run('n1', CHECK, status=1)
    c.run('n2', '! (holdfast events --json; holdfast status --json; journalctl) | grep s3cret')
    c.run('n2', 'test ! -e /var/written -a ! -e /run/written')

    c.refuses(SYNC, 'n2: replace /etc/shop/main', status=64)
    c.run('n1', f'{SYNC} --dry-run')
    c.run('n2', 'grep s3cret /etc/shop/main')
    c.run('n3', f'{SYNC} --yes')
    c.run('n2', 'grep s3cret /var/lib/holdfast/service-backups/*/etc/shop/main')
    c.wait_healthy()
    c.wait_problem('standby-differs', '')
    c.run('n1', 'holdfast may reboot')
    c.run('n1', 'test $(journalctl | grep -c "UnitStep.* on n2") = 1')
    c.run('n2', 'systemctl is-system-running; ! systemctl --all | grep holdfast-rehearsal')


@pytest.mark.slow
def test_rehearsal(c):
    """Field cases app-9 and app-10. A sound standby lacks what its unit's start creates."""
    c.add_service('StateDirectory=shop\nWorkingDirectory=/var/lib/shop\nExecStartPre=true')
    assert not c.findings()
    c.run('n2', 'test ! -e /var/lib/shop')
    for setting, text in {
        'Group=none': 'one of its groups is missing',
        'SupplementaryGroups=none': 'one of its groups is missing',
        'WorkingDirectory=/opt/none': 'WorkingDirectory= cannot be entered',
        'ReadWritePaths=/opt/none': 'a path of its sandbox is missing',
        'NetworkNamespacePath=/opt/none': 'its network namespace is missing',
        'LoadCredential=key:/opt/none': 'one of its credentials is missing',
        'BindReadOnlyPaths=/opt/none': 'a path of its sandbox is missing',
        'BindPaths=/etc:/opt/a\nWorkingDirectory=/opt/none': 'WorkingDirectory= cannot be entered',
        'User=lp\nWorkingDirectory=~': 'WorkingDirectory= cannot be entered',
        '[Unit]\nRequires=none.service': 'it requires none.service (not-found)',
        '[Unit]\nConditionPathExists=/opt/none': 'one of its conditions is not met',
        '[Unit]\nAssertHost=n1': 'one of its conditions is not met',
        'WorkingDirectory=-/opt/none\nReadWritePaths=-/opt/none /run/none\nDynamicUser=yes': '',
    }.items():
        c.write('n2', DROP_IN, f'[Service]\n{setting}\n')
        c.run('n2', 'systemctl daemon-reload')
        found = ''.join(c.findings('obstacle'))
        assert text in found and bool(text) == bool(found), setting
    assert f'n2: remove  {DROP_IN}' in c.run('n1', f'{SYNC} --yes')
    assert not c.findings()

    for error, counts in {
        'cannot bind 10.0.0.100:80': False,
        'Read-only file system': False,
        'cannot reach 110.0.0.100': True,
        '/etc/a: No such file or directory': True,
        'unknown directive resolvr': True,
    }.items():
        c.write('n2', '/etc/shop/main', f'error: {error}\n')
        assert bool(c.findings('obstacle')) == counts, error
    c.run('n1', f'{SYNC} --yes')

    c.run('n2', f'systemd-run --unit hook {SERVER} --bind 127.0.0.1 8080')
    c.wait_problem('prerequisite-unmet', 'has port 8080 outside app.service')
    c.run('n2', 'systemctl stop hook')
    c.wait_problem('prerequisite-unmet', '')

    c.run('n2', 'pkill -STOP -x holdfast-exec')
    c.wait_problem('prerequisite-unmet', 'cannot start programs')
    c.run('n2', 'pkill -CONT -x holdfast-exec')
    c.wait_problem('prerequisite-unmet', '')


@pytest.mark.slow
def test_edit_is_not_undone_after_a_failover(c):
    """Field case data-3."""
    c.add_service()
    c.run('n1', CHECK)
    c.run('n1', f'echo port 81 >>/etc/shop/main; touch /etc/shop/old; {SYNC_OLDER} --yes')
    c.run('n1', CHECK)
    assert len(set(c.on_hosts('stat -c %y /etc/shop/main'))) == 1
    c.run('n1', 'cd /etc/shop; echo port 82 >>main; echo new >new; rm old')
    c.run('n1', 'holdfast group move app n2 --force')

    output = c.run('n3', CHECK, status=1)
    assert 'n1: /etc/shop/main differs (newer on n1: ' in output, output
    assert 'holdfast service sync app --from n1' in output, output
    c.refuses(f'{SYNC_OLDER} --yes', 'is newer on n1')
    c.run('n2', 'touch /etc/shop/.main.swp; rm /etc/shop/.main.swp')
    for path in '/etc/shop/new', '/etc/shop/old':
        c.refuses(f'{SYNC_OLDER} {path} --yes', 'may be newer on n1')
    c.run('n1', 'cd /etc/shop; grep 82 main; test -e new -a ! -e old')

    assert 'reload app.service on n2' in c.run('n3', f'{SYNC} --from n1 --yes')
    c.run('n2', f'cd /etc/shop; grep 82 main; test -e new -a ! -e old; {CHECK}')
    c.run('n2', 'grep -r 81 /var/lib/holdfast/service-backups; echo port 83 >>/etc/shop/main')
    c.refuses(f'{SYNC_OLDER} --from n1 --yes', 'is newer on n2')

    # On a standby that has not changed since it matched the owner, nothing needs the option.
    c.run('n2', f'cd /etc/shop; rm new; touch -d 2020-01-01 main; chmod 775 .; {SYNC_OLDER} --yes')
    c.run('n1', f'{CHECK}; chmod 700 /etc/shop')
    c.refuses(f'{SYNC_OLDER} --yes', 'may be newer on n1')


@pytest.mark.slow
def test_failing_files_replace_no_passing_ones(c):
    c.add_service()
    c.run('n2', 'echo error in line 2 >>/etc/shop/main')
    assert '--from n2' not in c.run('n1', CHECK, status=1)
    c.refuses(f'{SYNC} --from n2 --yes', 'files of n2', 'holdfast service sync app --from n1')
    c.refuses(f'{SYNC} --from n2 /etc/shop/main --yes', 'n1: the previous files were restored')
    c.run('n1', f'! grep error /etc/shop/main; {SYNC_OLDER} --from n1 --yes; {CHECK}')

    c.run('n1', 'echo error in line 2 >>/etc/shop/main')
    c.refuses(f'{SYNC} --yes', 'files of n1', 'holdfast service sync app --from n2')
    c.run('n1', f'{SYNC_OLDER} --from n2 --yes; ! grep error /etc/shop/main')


@pytest.mark.slow
def test_script_of_the_command_is_compared(c):
    """Field case data-6."""
    c.write('n1', '/srv/worker/run', 'exec sleep infinity\n')
    c.install_unit('ExecStart=/bin/sh /srv/worker/run')
    c.run('n1', 'systemctl start app; holdfast service add app --isolate --yes --local-data')
    c.wait_for('n2', 'test -e /srv/worker/run')
    c.stop_following()
    c.run('n2', 'rm -r /srv/worker')
    assert '/srv/worker/run is missing' in c.findings()
    assert c.findings('obstacle') == ['app.service: its script /srv/worker/run is missing']
    c.run('n1', f'{SYNC} /srv/worker/run --yes; {CHECK}; holdfast group move app n2')

    # The file may be one that the service keeps changing.
    c.run('n2', f'echo : >>/srv/worker/run; {CHECK} --accept --yes; echo : >>/srv/worker/run')
    assert not c.findings()


@pytest.mark.slow
def test_added_paths_are_compared(c):
    """Field case data-6: no file of the web server names the configuration of its application."""
    c.on_hosts('useradd --system shop; install -d -o shop /opt/site; mkdir /etc/blog /etc/private')
    c.add_service()
    c.run('n1', 'echo password | tee /etc/blog/config.php /etc/private/key /usr/share/blog.ini')
    c.run('n1', f'{AS_SHOP} ln -s /etc/private /opt/site/link')
    assert not c.findings()
    assert 'compared_paths' in c.run('n1', f'{SYNC_OLDER} /etc/blog --yes')

    pid = c.run('n1', 'systemctl show -p MainPID app')
    key = 'compared_paths = [ "/etc/blog", "/usr/share/blog.*", "/opt/site/link/*" ];'
    c.run('n3', f"sed 's|unit = .app.service.;|& {key}|' /etc/holdfast/holdfast.conf >/root/new")
    c.run('n3', 'holdfast config apply --yes /root/new')
    assert c.findings() == ['/etc/blog/config.php is missing', '/usr/share/blog.ini is missing']
    c.wait_problem('standby-differs', '/etc/blog/config.php is missing')
    c.run('n1', f'{SYNC} --yes; {CHECK}')
    c.run('n2', 'grep password /etc/blog/config.php; test ! -e /etc/private/key')
    assert c.run('n1', 'systemctl show -p MainPID app') == pid


@pytest.mark.slow
def test_disk_that_only_the_owner_mounts(c):
    """The cluster does not know the disk. The standby must neither mount it nor fill its place."""
    mount = '[Mount]\nWhat=none\nWhere=/etc/shop/disk\nType=tmpfs\n'
    c.write_on_hosts('/etc/systemd/system/etc-shop-disk.mount', mount)
    c.on_hosts('mkdir -p /etc/shop/disk')
    c.add_service('WorkingDirectory=/etc/shop/disk')
    c.run('n1', 'mountpoint /etc/shop/disk; touch /etc/shop/disk/rows')
    c.run('n2', 'touch /etc/shop/disk/hidden')
    assert not c.findings()
    c.run('n2', f'{SYNC} --from n2 --yes; ! mountpoint /etc/shop/disk')
    assert c.run('n1', 'ls /etc/shop/disk') == 'rows\n'


@pytest.mark.slow
def test_service_without_a_profile_or_a_port(c):
    c.run('n2', 'useradd --system other')
    c.on_hosts('useradd --system shop; touch /etc/worker.ini /etc/default/worker')
    c.install_unit(
        'ExecStart=tail -f /etc/worker.ini\nEnvironmentFile=/etc/default/worker\nUser=shop'
    )
    c.run('n1', 'systemctl start app; holdfast service add app --isolate --yes')
    c.stop_following()
    c.run('n1', 'echo a >/etc/worker.ini; chmod 600 /etc/default/worker')
    c.run('n2', "sed -i '/^Package: coreutils$/,/^$/ s/^Version: /&9:/' /var/lib/dpkg/status")
    # The end of the terminal would kill a process that has not left its session yet.
    stray = f'setsid -f {AS_SHOP} tail -f /etc/worker.ini &>/dev/null <&1'
    c.run('n2', f'{stray}; until pgrep -u shop -x tail; do sleep 0.05; done')
    expected = (
        'is a second copy of app.service',
        '/etc/default/worker has another owner or mode',
        '/etc/worker.ini differs',
        'package coreutils is 9:',
        'account shop has the IDs',
    )
    found = c.findings()
    assert len(found) == len(expected) and all(map(str.__contains__, found, expected)), found


@pytest.mark.slow
def test_acceptance_outlasts_a_move_but_not_a_change(c):
    c.add_service()
    for node in 'n1', 'n2':
        c.write(node, f'/etc/ssl/archive/{node}.pem', CERTIFICATE.format(node))
        c.run(node, f'mkdir /etc/ssl/shop; ln -s ../archive/{node}.pem /etc/ssl/shop/live.pem')
    c.run('n1', 'for i in $(seq 400); do seq $i >/etc/shop/a-file-with-a-long-name-$i; done')
    c.run('n1', 'seq 50000 >/etc/shop/large')
    c.run('n1', f'{SYNC} /etc/shop --yes')
    assert len(set(c.on_hosts('cat /etc/shop/* | cksum'))) == 1
    assert c.findings() == ['/etc/ssl/archive/n1.pem is missing', '/etc/ssl/shop/live.pem differs']
    c.run('n1', f'{SYNC} --yes')
    c.run('n2', 'grep n1 /etc/ssl/shop/live.pem')

    c.on_hosts('hostname >/etc/shop/name')
    c.wait_problem('standby-differs', '/etc/shop/name differs')
    c.run('n3', 'holdfast status', status=1)
    c.run('n1', f'{CHECK} --accept --yes; {SYNC} --yes; {CHECK}')
    c.wait_problem('standby-differs', '')
    c.run('n2', 'grep n2 /etc/shop/name; holdfast group move app n2')
    assert not c.findings()
    c.run('n2', 'echo more >>/etc/shop/name')
    assert c.findings() == ['/etc/shop/name differs']


@pytest.mark.slow
def test_account_gains_nothing(c):
    """Field cases pg-16 and pg-17: the account controls a directory of the configuration."""
    c.run('n2', 'useradd --system other')
    c.on_hosts('useradd --system shop; install -d -o shop -g shop /etc/shop/own /etc/shop/own/sub')
    c.on_hosts('install -d -m 700 /etc/private; hostname >/etc/private/key')
    c.add_service()
    as_shop = f'cd /etc/shop/own; {AS_SHOP} sh -ec'
    c.run('n1', f'{as_shop} "ln -s /etc/private/key read; echo include /etc/private/key >list"')
    c.run('n1', f'{as_shop} "echo new | tee key >sub/key; cp /bin/true run; chmod 4755 run"')
    c.run('n2', f'{as_shop} "ln -s /etc/private/key key; rmdir sub; ln -s /etc/private sub"')
    c.run('n2', 'echo error >>/etc/shop/main')
    assert 'another account can change it' in c.findings('note')[0]
    assert not c.findings('obstacle') and '/etc/private' not in ''.join(c.findings())

    c.run('n1', f'{SYNC} /etc/shop/own/sub/key --yes | grep "has a symbolic link"', status=1)
    c.run('n1', f'{SYNC} --yes')
    assert c.run('n2', 'stat -c %U:%a /etc/private; cat /etc/private/*') == 'root:700\nn2\n'
    modes = c.run('n2', 'cd /etc/shop/own; stat -c "%U %A" key read run sub/key').splitlines()
    assert modes == [f'shop {m}' for m in ('-rw-r--r--', 'lrwxrwxrwx', '-rwxr-xr-x', '-rw-r--r--')]


@pytest.mark.slow
def test_configuration_of_others_is_not_tested(c):
    c.on_hosts('useradd --system shop; install -d -o shop /opt/site')
    c.add_service()
    c.run('n2', 'echo error >>/etc/shop/main')
    for change in (
        'echo "a { include /opt/site/*.conf; }" >/etc/shop/a',
        'echo IncludeOptional /opt/site/ >/etc/shop/a',
        'ln -s /opt/site /etc/shop/a',
        'install -m 664 /dev/null /etc/shop/a',
        'install -o shop /dev/null /etc/shop/a.dpkg-new',
    ):
        c.run('n2', f'rm -f /etc/shop/a*; {change}')
        assert c.findings('note') and not c.findings('obstacle'), change

    c.run('n2', 'rm /etc/shop/a*; sed -i "s/touch.*main/id -un; false/" ' + PROFILE)
    c.write('n2', DROP_IN, '[Service]\nDynamicUser=yes\nUser=shop\n')
    assert '\n  nobody\n' in c.run('n2', f'systemctl daemon-reload; {CHECK}', status=1)

    # An account's files on the owner cannot switch off the rehearsal.
    c.run('n1', 'cd /etc/shop; truncate -s 4M $(seq 20)')
    assert c.findings('obstacle') and 'too many files' in c.findings('difference')[0]
    c.wait_problem('standby-unchecked', 'too many files')
    assert 'too many files' not in c.problems('standby-differs')


# Reports what it can reach. The configuration refers to it in words that Holdfast does not know.
PLUGIN = """id -u; echo "groups $(id -G) environment ${TOKEN:-none}"
for path in /etc/holdfast/key /etc/holdfast/holdfast.conf /proc/1/root/etc/holdfast/key; do
    head -c 1 $path >/dev/null 2>&1 && echo reached $path
done
for path in /var/lib/holdfast /run/holdfast /dev/pts /proc; do
    [ -z "$(ls $path 2>/dev/null)" ] || echo reached $path
done
kill -0 $(cat /opt/site/pid) 2>/dev/null && echo reached a process
holdfast status >/dev/null 2>&1 && echo reached the socket
bash -c ': </dev/tcp/10.0.0.100/8080' 2>/dev/null && echo reached the network
"""


@pytest.mark.slow
def test_code_that_the_configuration_loads_is_confined(c):
    """Field case root-2."""
    c.on_hosts('useradd --system shop; install -d -o shop /opt/site')
    c.on_hosts('echo TOKEN=s3cret | install -m 600 /dev/stdin /etc/default/shop')
    c.add_service('EnvironmentFile=/etc/default/shop\nSupplementaryGroups=disk')
    c.write('n2', '/opt/site/plugin', PLUGIN)
    c.run('n2', 'chown shop /opt/site/plugin; pgrep -xo holdfastd >/opt/site/pid')
    assert c.run('n2', 'sh /opt/site/plugin').count('reached') == 10

    def use_test(script):
        c.run('n2', f"sed -i 's|\"-c\", .*|\"-c\", \"{script}\" ];|' {PROFILE}")

    use_test('sh /opt/site/plugin; false')
    output = c.run('n1', CHECK, status=1)
    assert '\n  0\n' in output and 'environment s3cret' in output, output
    assert 'reached' not in output, output

    # The periodic test shows no output, so the report is read from its private /tmp.
    use_test('sh /opt/site/plugin >/tmp/report; exec sleep 19.5')
    pid = c.wait('the periodic test', lambda: c.run('n2', "pgrep -fx 'sleep 19.5' || true"), 90)
    report = c.run('n2', f'cat /proc/{int(pid)}/root/tmp/report; kill {pid}')
    assert report == '65534\ngroups 65534 environment none\n'


@pytest.mark.slow
def test_periodic_test_does_not_blame_what_only_root_can_read(c):
    c.on_hosts('install -d -m 710 /etc/keys; touch /etc/keys/a.key')
    c.add_service()
    step = '{"unit": "app.service", "step": "summarize-standby", "context": {"clone": false}}'
    for error, counts in {
        'cannot open a.key: Permission denied': False,
        "file '/etc/keys/a.key' does not exist or is empty": False,
        'host not found in upstream': False,
        "file '/etc/none.key' does not exist or is empty": True,
    }.items():
        c.write('n2', '/etc/shop/main', f'error: {error}\n')
        summary = c.run('n2', f"echo '{step}' | /usr/libexec/holdfast/holdfast-tool unit")
        assert bool(json.loads(summary)['obstacle']) == counts, error
        assert bool(c.findings('obstacle')) == ('host' not in error), error


@pytest.mark.slow
def test_copy_is_no_more_accessible_than_its_original(c):
    """Field case root-3."""
    c.on_hosts('useradd --system shop')
    c.add_service()
    c.on_hosts('echo key /opt/keys/a.pem >>/etc/shop/main; mkdir -p /etc/ssl/shop /opt/keys')
    c.run('n1', 'chmod 700 /etc/ssl/shop /opt/keys')
    for path in '/etc/ssl/shop/live.pem', '/opt/keys/a.pem':
        c.write('n1', path, CERTIFICATE)
    assert '/etc/ssl/shop admits more accounts than on the owner' in c.findings()

    refusal = c.run('n1', f'{SYNC} /opt/keys/a.pem --yes', status=1)
    assert '/opt/keys admits more accounts' in ' '.join(refusal.split())
    c.run('n1', f'{SYNC} --yes', status=1)
    c.run('n2', 'test ! -e /opt/keys/a.pem -a ! -e /etc/ssl/shop/live.pem')

    # A key that protects itself is copied, and so is one below another private directory.
    c.run('n1', f'chmod 600 /etc/ssl/shop/live.pem; {SYNC} --yes')
    c.run('n2', 'chmod 700 /opt')
    c.run('n1', f'{SYNC} /opt/keys/a.pem --yes')
    c.run('n2', 'cat /etc/ssl/shop/live.pem /opt/keys/a.pem')
    assert c.run('n2', 'stat -c %a /etc/ssl/shop /opt') == '755\n700\n'


@pytest.mark.slow
def test_sync_keeps_what_is_not_configuration(c):
    c.on_hosts('useradd --system shop; install -d -o shop /etc/shop/own; touch /etc/common.env')
    c.on_hosts('install -d -m 700 /etc/shop/own/private; touch /etc/shop/own/private/key~')
    c.add_service()
    c.on_hosts('echo hook ssh -i /root/id /srv/www/a.pem >>/etc/shop/main')
    c.run('n1', 'mkdir /srv/www')
    c.run('n2', 'mkdir /srv/large; ln -s large /srv/www; mkdir /etc/shop/old; touch $_/{a,a~}')
    for node in 'n1', 'n2':
        c.write(node, '/root/id', CERTIFICATE.format(node))
        c.write(node, '/srv/www/a.pem', CERTIFICATE)
    c.write('n2', DROP_IN, '[Service]\nEnvironmentFile=/etc/common.env\n')
    c.run('n2', 'systemctl daemon-reload')
    assert '/root/id differs; to copy it, add its path' in c.run('n1', f'{SYNC} --yes')
    c.run('n2', 'ls /etc/common.env /srv/www/a.pem; test -L /srv/www -a ! -e /etc/shop/old/a')
    assert c.findings() == ['/root/id differs']
    c.run('n1', f'{SYNC} /root/id --yes; {CHECK}')

    c.run('n1', f'cd /etc/shop/own; {AS_SHOP} sh -c "mv private private~; mkdir private"')
    assert 'cannot change /etc/shop/own/private' in c.run('n1', f'{SYNC} --yes', status=1)
    assert c.run('n2', 'stat -c %U:%a /etc/shop/own/private') == 'root:700\n'


@pytest.mark.slow
def test_sync_copies_selinux_labels(c):
    """Without SELinux, a label is an ordinary extended attribute."""
    c.add_service()
    c.run('n1', 'cd /etc/shop; echo new >>main; mkdir keys; touch keys/a; ln -s main link')
    loop = (
        'cd /etc/shop; python3 -c "import os\n'
        "for i, path in enumerate(['main', 'keys', 'keys/a', 'link']):\n"
        "    name, label = 'security.selinux', b'system_u:object_r:cert_t:s0:c%d\\0' % i\n"
        '    {}"'
    )
    c.run('n1', loop.format('os.setxattr(path, name, label, follow_symlinks=False)'))
    c.run('n1', f'{SYNC} --yes')
    c.run('n2', loop.format('assert os.getxattr(path, name, follow_symlinks=False) == label, path'))


@pytest.mark.slow
def test_standby_without_ipv6(use_cluster):
    """Field case app-9."""
    config = CLUSTER.replace('"10.0.0.99/24";', '"fd00::99/64"; interface = "eth0";')
    c = use_cluster(Standby(3)).up().create_cluster(config)
    c.run('n1', 'holdfast group move other n1 || holdfast group is-active other')
    for value, text in (1, 'eth0: IPv6 is disabled'), (0, ''):
        c.run('n2', f'echo {value} >/proc/sys/net/ipv6/conf/eth0/disable_ipv6')
        c.wait_problem('prerequisite-unmet', text)
