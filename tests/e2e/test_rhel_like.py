# SPDX-License-Identifier: GPL-3.0-or-later
"""The RPMs on machines that resemble RHEL: Debian with dnf, firewalld and NetworkManager.

RPM's database knows nothing of Debian's libraries, so the package `base` claims to provide them.
"""
import json
import re
import shlex
import shutil
import textwrap
from pathlib import Path

import pytest
import yaml

import stock
from lib import TOP, sh
from machines import CONFIG, StockMachines
from test_guides import CURL, PING, place, starts
from test_playbook import play

pytestmark = [pytest.mark.root, pytest.mark.stock]
PAIR = ['n1', 'n2']
PREPARE = '''
echo 'Red Hat Enterprise Linux release 9.5 (Plow)' >/etc/redhat-release
mkdir -p /etc/rpm /etc/yum.repos.d /etc/dnf/vars
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
echo 9 >/etc/dnf/vars/releasever
printf '[main]\\nenabled=0\\n' >/etc/dnf/plugins/local.conf  # RHEL lacks this plugin
rpm --install /root/base-*.rpm
for k in 0 1; do
    nmcli connection add type ethernet con-name link$k ifname eth$k ipv6.method disabled \\
        ipv4.method manual ipv4.addresses 10.$k.0.{number}/24
done
nmcli connection modify link0 ipv4.gateway 10.0.0.254
nmcli connection modify link1 connection.zone internal
nmcli connection up link0; nmcli connection up link1
firewall-cmd --permanent --add-port=8080/tcp; firewall-cmd --reload
'''
SPEC = '''Name: {name}
Version: {version}
Release: 1
Summary: {name}
License: GPL-3.0-or-later
BuildArch: noarch
{header}
%description
{body}
'''
# As in RHEL's packages, the old version restarts the service after an upgrade.
SERVICE = '''%install
mkdir -p %{buildroot}/usr/lib/systemd/system
printf '[Service]\\nExecStart=python3 -m http.server 8080\\nExecStopPost=sleep 3\\n' \\
    >%{buildroot}/usr/lib/systemd/system/shop.service
%postun
systemctl daemon-reload
[ $1 = 0 ] || systemctl try-restart shop
%files
/usr/lib/systemd/system/shop.service'''


def build_package(directory, name, version=1, header='', body='%files'):
    spec = directory / 'spec'
    spec.write_text(SPEC.format(name=name, version=version, header=header, body=body))
    places = (f'--define={macro} {directory}' for macro in ('_topdir', '_rpmdir'))
    sh('rpmbuild', '-bb', *places, str(spec))


def query(package, *options):
    return sh('rpm', '-qp', *options, str(package)).stdout.splitlines()


@pytest.fixture(scope='module')
def release(tmp_path_factory):
    """A directory with the signed repository, and with the other packages in `noarch`."""
    top = tmp_path_factory.mktemp('rpm')
    (top / 'release/el9').mkdir(parents=True)
    needs = set()
    for package in stock.build_rpms().glob('*.x86_64.rpm'):
        shutil.copy(package, top / 'release/el9')
        names = query(package, '--requires')
        needs |= {name for name in names if not re.match('holdfast|rpmlib|config', name)}
    build_package(top, 'base', header=''.join(f'Provides: {need}\n' for need in needs))
    build_package(top, 'kernel')
    for version in 1, 2:
        build_package(top, 'shop', version, body=SERVICE)
    script = f'''export GNUPGHOME=$(mktemp -d) KEY=test@holdfast.invalid
trap 'gpgconf --kill gpg-agent; rm -r "$GNUPGHOME"' EXIT
gpg --batch --passphrase '' --quick-generate-key $KEY rsa2048 sign 1d
{TOP}/packaging/make-repository {top}/release'''
    sh('sh', '-ec', script)
    return top


class RhelLikeMachines(StockMachines):
    def __init__(self, top):
        super().__init__(3, holdfast=None)
        self.top = top

    def install(self, image):
        shutil.copytree(self.top / 'noarch', image / 'root')
        shutil.copytree(self.top / 'release', image / 'opt/holdfast')

    def prepare(self):
        depends = sh('dpkg-deb', '--field', str(self.packages[-1]), 'Depends').stdout
        libraries = ' '.join(re.findall(r'\blib[\w.+-]+', depends))
        self.apt_install(
            '--no-install-recommends rpm dnf dnf-plugins-core gpg gpg-agent '
            'firewalld network-manager '
            f'iputils-ping {libraries}'
        )
        for node in self.names:
            self.run(node, PREPARE.format(number=self.number(node)))
        return self


def add_repository(c, node):
    page = Path(TOP, 'docs/install.md').read_text(encoding='utf-8')
    script = textwrap.dedent(re.search(r'(?s)    cat >/etc/yum.*?\n    S\n', page)[0])
    c.run(node, script.replace('https://www.example.com', 'file:///opt'))


def join(c, invitation, node, options=''):
    """Both commands ask whether to open each zone of the firewall."""
    inviter = c.terminal('n1', invitation)
    command, code = inviter.expect(r'(holdfast join \S+)\s.*?code: (\S+)\s').groups()
    joiner = c.terminal(node, f'{command} {options}')
    joiner.expect('(?i)code.*: ')
    joiner.child.sendline(code)
    for terminal in joiner, inviter:
        assert terminal.finish() == 0, inviter.output + joiner.output


def daemon(c, node):
    return c.run(node, 'systemctl show -P MainPID holdfast')


def test_contents():
    packages = {query(p, '--qf=%{NAME}')[0]: p for p in stock.build_rpms().glob('*[0-9]-1*64.rpm')}
    assert 'holdfast-modbus' not in packages
    assert not re.search('modbus|python|libpq', str(query(packages['holdfast'], '--requires')))
    assert '/usr/sbin/holdfastd-' in str(query(packages['holdfast-debuginfo'], '--list'))
    assert 'clusterpro' in query(packages['holdfast-compat'], '--conflicts')


def test_life_cycle(use_cluster, release):
    c = use_cluster(RhelLikeMachines(release)).up().prepare()
    for node in c.names:
        add_repository(c, node)
        c.run(node, 'dnf -y install holdfast --exclude="*+next*"')
    join(c, 'holdfast setup --cluster front --ip 10.0.0.100/24 --arbiter 10.0.0.254', 'n2')
    join(c, 'holdfast node add', 'n3', '--witness')
    c.wait_healthy()
    assert '"10.0.0.2", "10.1.0.2"' in c.run('n1', f'cat {CONFIG}'), 'a zone blocks the second link'
    for node in PAIR:
        c.run(node, 'dnf -y install shop-1-*.rpm')
    c.run('n1', 'holdfast service add shop --address 10.0.0.100/24 --isolate')
    group = c.status('n1')['groups'][0]['name']
    place(c, group, 'n1')
    c.wait_healthy()

    before = starts(c, 'n1')
    for command in 'upgrade', 'downgrade':
        c.run('n3', f'dnf -y {command} holdfast')
        c.wait_healthy()
        for node in reversed(PAIR):
            pid = daemon(c, node)
            assert 'has taken over' in c.run(node, f'dnf -y {command} holdfast')
            assert daemon(c, node) != pid
            c.wait_healthy()
    for node in reversed(PAIR):
        c.run(node, 'dnf -y upgrade shop-2-*.rpm')
    c.run('n1', 'firewall-cmd --reload; nmcli connection up link1')
    c.wait_healthy()
    c.wait_for('client', f'{CURL} http://10.0.0.100:8080/')
    assert starts(c, 'n1') == before and not c.events('n1', 'resource-lost')

    c.die('n1')
    c.wait_group('n2', group, current=['n2'])
    c.wait_for('client', f'{CURL} http://10.0.0.100:8080/')
    c.boot('n1')
    c.wait_healthy()

    check_automatic_reboot(c, 'n1')
    c.run('n2', 'dnf -y remove holdfast')
    c.wait_group('n1', group, current=['n1'])
    c.wait_for('client', f'{PING} 10.0.0.100')
    c.run('n2', f'test -e {CONFIG}; test ! -e /usr/libexec/holdfast; ! pgrep holdfastd')


def check_automatic_reboot(c, node):
    c.write(node, '/root/bin/systemctl', '#!/bin/sh\necho "would $*"\n')
    command = 'chmod +x bin/*; PATH=/root/bin:$PATH /usr/libexec/holdfast/holdfast-reboot'
    assert 'would reboot' not in c.run(node, command)
    c.run(node, 'systemctl start holdfast-reboot.service')  # dnf must work in the sandbox.
    c.run(node, 'dnf -y install kernel-*.rpm')
    assert 'would reboot' in c.run(node, command)
    c.run(node, 'holdfast may reboot --release; dpkg --remove dnf-plugins-core')
    assert 'dnf-plugins-core' in c.run(node, command, status=1)


def test_ansible_creates_the_cluster_of_the_readme(use_cluster, release):
    c = use_cluster(RhelLikeMachines(release)).up().prepare()
    example = Path(TOP, 'packaging/ansible/example/inventory-service.yml')
    front = yaml.safe_load(example.read_text(encoding='utf-8'))['front']
    (package,) = release.glob('release/el9/holdfast-[0-9]*[0-9]-1*.rpm')
    front['vars'].update(
        ansible_become=False,
        ansible_connection='local',
        ansible_python_interpreter='/usr/bin/python3',
        holdfast_package='',
    )
    for node, variables in front['hosts'].items():
        shell = Path(c.dir, f'{node}.sh')
        shell.write_text(f'#!/bin/sh\nexec {shlex.join(c.login_prefix(node))} /bin/sh "$@"\n')
        shell.chmod(0o755)
        c.run(node, f'mkdir -p {c.dir}; ln -s /bin/sh {shell}')  # Ansible's modules run it again.
        number = c.number(node)
        variables.update(
            ansible_shell_executable=str(shell),
            holdfast_links=[f'10.{k}.0.{number}' for k in (0, 1)],
        )
        c.run(node, f'dnf -y install /opt/holdfast/el9/{package.name}')
    c.apt_install('nginx', PAIR)

    def run(*options):
        Path(c.dir, 'inventory.json').write_text(json.dumps({'front': front}))
        return sum(play(c, *options).values())

    assert run()
    c.wait_healthy()
    assert c.events('n1', 'group-online') and 'witness = true' in c.run('n1', f'cat {CONFIG}')
    c.wait_for('n3', f'{PING} 10.0.0.100')
    before = starts(c, 'n1')
    assert (run('--check'), run()) == (0, 0)
    front['vars']['holdfast_detection_time'] = '2s'
    assert (run(), run()) == (1, 0)
    c.wait_healthy()
    assert starts(c, 'n1') == before and 'nginx.service' in c.run('n2', f'cat {CONFIG}')
