# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the packages on unmodified Debian, and the stock machines themselves."""
import json
import re
from pathlib import Path

import pytest

import stock
from lib import TOP, sh
from machines import StockMachines
from test_guides import CURL
from test_installed_paths import check_installed_paths

pytestmark = [pytest.mark.root, pytest.mark.stock]
EXCLUDE_DOCUMENTATION = 'echo "path-exclude=/usr/share/doc/*" >/etc/dpkg/dpkg.cfg.d/no-doc'


def test_machine_is_unmodified_and_confined(use_cluster):
    c = use_cluster(StockMachines(1)).up()
    c.run('n1', f'. /etc/os-release; test $VERSION_ID = {stock.RELEASE}')
    assert not c.run('n1', 'dpkg --verify')
    c.run('n1', 'systemctl is-system-running --wait || ! systemctl --failed')
    c.run('n1', 'echo "tmpfs /mnt tmpfs" >>/etc/fstab; systemctl daemon-reload')
    c.run('n1', 'systemctl start mnt.mount; systemctl is-active cron')
    # Opening a file changes nothing, in case the confinement is broken.
    c.run('n1', 'mknod /dev/other c 1 3')
    for prefix in '', 'systemd-run --wait --pipe':
        for path in '/proc/sys/vm/swappiness', '/sys/class/mem/null/uevent', '/dev/other':
            c.run('n1', f'test -e {path} || exit 0; {prefix} bash -c ": >>{path}"', status=1)
        capabilities = c.run('n1', f'{prefix} setpriv --dump')
        assert 'net_admin' in capabilities and not re.search('sys_(time|module)', capabilities)


def read_readme_example():
    """Returns each code block of the README's example as a list of (command, hosts). The hosts are
    those that the comment after the command names."""
    text = Path(TOP, 'README.md').read_text(encoding='utf-8')
    section = re.search(r'(?ms)^## Example.*?(?=^## )', text)[0]
    blocks = []
    for block in re.findall(r'(?m)(?:^    .*\n)+', section):
        lines = [line.split('# on ') for line in block.splitlines()]
        blocks.append([(c.strip(), re.findall(r'n\d|client|other', hosts)) for c, hosts in lines])
    return blocks


def type_commands(c, block, other=None):
    """Runs the commands in order and once each. `setup` keeps running during the `join` commands
    that follow it, and supplies their codes. `other` is the node that has not failed."""
    waiting = []
    for command, hosts in block:
        if command.startswith('holdfast setup'):
            waiting.append(c.terminal(*hosts, command))
        elif command.startswith('holdfast join'):
            printed = waiting[0].expect(r'(holdfast join \S+)\s.*?code: (\S+)\s')
            assert command.removesuffix(' --witness') == printed[1]
            waiting.append(c.terminal(*hosts, command))
            waiting[-1].expect('(?i)code.*: ')
            waiting[-1].child.sendline(printed[2])
        else:
            for terminal in waiting:
                assert terminal.finish() == 0, terminal.output
            waiting = []
            assert hosts, f'the README does not say where to run "{command}"'
            for host in hosts:
                c.run(other if host == 'other' else host, command)


def test_readme_example(use_cluster):
    installation, after_failure = read_readme_example()
    c = use_cluster(StockMachines(3, holdfast=None)).up()
    type_commands(c, installation)
    for node in 'n1', 'n2':
        c.run(node, 'hostname >/var/www/html/index.html')
    for _ in range(2):
        owner = c.wait_for('client', f'{CURL} http://10.0.0.100/').strip()
        (standby,) = {'n1', 'n2'} - {owner}
        c.run(standby, 'systemctl is-active nginx', status=3)
        c.die(owner)
        c.wait_for('client', f'{CURL} http://10.0.0.100/ | grep {standby}')
        type_commands(c, after_failure, standby)
        c.boot(owner)
        c.wait_healthy()


def test_prometheus_loads_all_rules(use_cluster):
    c = use_cluster(StockMachines(1, holdfast=None)).up()
    c.run('n1', EXCLUDE_DOCUMENTATION)
    c.apt_install('--no-install-recommends ./holdfast*.deb prometheus')
    c.run('n1', 'systemctl start holdfast-rest')
    c.wait_for('n1', 'install /var/lib/holdfast-rest/certificate.pem /etc/prometheus/holdfast.pem')
    rules = Path(TOP, 'packaging/prometheus/holdfast.rules.yml').read_text(encoding='utf-8')

    c.run('n1', 'cp /usr/share/holdfast/prometheus/prometheus.yml /etc/prometheus')
    c.run('n1', 'systemctl restart prometheus')
    reply = json.loads(c.wait_for('n1', f'{CURL} http://127.0.0.1:9090/api/v1/rules'))
    loaded = [rule['name'] for group in reply['data']['groups'] for rule in group['rules']]
    assert loaded and sorted(loaded) == sorted(re.findall(r'- (?:alert|record): (\S+)', rules))


def test_packages_have_the_documented_paths(tmp_path):
    stock.prepare_root()
    for package in stock.build_packages():
        sh('dpkg-deb', '--extract', str(package), str(tmp_path))
    check_installed_paths(tmp_path)
