# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the Ansible role (holdfast-ansible(7)) creates and changes a cluster, using the
packaged playbook and Debian's ansible-core.

The pair consists of namespaces with private files, and a fake of systemctl runs the daemon. The
cluster with a witness has the real systemd.
"""
import json
import os
import re
import shlex
from pathlib import Path

import pytest

from lib import BIN, TOP, VIP, Cluster, check, sh
from machines import Machines
from test_guides import PING
from test_witness_join import check_has_no_secret

pytestmark = pytest.mark.root

SYSTEMCTL = '''#!/bin/sh
# All that the role and the module of Ansible ask for
case $1 in
show) [ -e /run/started ] && echo ActiveState=active || echo ActiveState=inactive; \
echo LoadState=loaded ;;
is-active) [ -e /run/started ] ;;
is-enabled) [ -e /etc/holdfast/enabled ] ;;
enable) : >/etc/holdfast/enabled ;;
start) : >/run/started; setsid -f holdfastd >/run/log 2>&1 </dev/null ;;
*) exit 1 ;;
esac
'''
MACHINE_SCRIPT = '''hostname "$1"
own="$2/$1"
mkdir -p "$own/etc/holdfast" "$own/var/lib/holdfast"
: >"$own/etc/resolv.conf" # nobody would answer
echo "127.0.0.1 localhost $1" >"$own/etc/hosts"
for part in etc var; do mount -t overlay -o "lowerdir=$own/$part:/$part" none "/$part" || exit; done
for part in etc/holdfast var/lib/holdfast; do mount --bind "$own/$part" "/$part" || exit; done
mount -t tmpfs tmpfs /run
mkdir -p /run/lock
echo ready
exec sleep infinity
'''


class AnsibleMachines(Cluster):
    """Machines that have the programs installed but no configuration."""

    def make_machine(self, node):
        machine = self.spawn(
            node,
            ['unshare', '--mount', '--uts', 'sh', '-c', MACHINE_SCRIPT, 'sh', node, self.dir],
            f'{node}.machine',
        )
        sh('ip', '-n', self.ns(node), 'route', 'add', 'default', 'via', '10.90.0.254')
        self.write(
            f'{node}.sh',
            f'#!/bin/sh\nexec nsenter -t {machine.pid} -m -u -n env '
            f'PATH="{self.dir}/bin:{BIN}:$PATH" /bin/sh "$@"\n',
        )
        with open(f'{self.dir}/{node}.machine', encoding='ascii') as f:
            self.wait(f'{node} to be there', lambda: f.read() == 'ready\n' or f.seek(0))

    def write(self, name, text):
        os.makedirs(os.path.dirname(f'{self.dir}/{name}'), exist_ok=True)
        with open(f'{self.dir}/{name}', 'w', encoding='ascii') as f:
            f.write(text)
        os.chmod(f'{self.dir}/{name}', 0o755)

    def on(self, node, command):
        return sh(f'{self.dir}/{node}.sh', '-c', command)


def play(c, *args):
    """Runs the playbook, and returns the number of changed tasks for each machine."""
    result = sh(
        'ansible-playbook',
        '-i',
        f'{c.dir}/inventory.json',
        f'{TOP}/packaging/ansible/example/site.yml',
        *args,
        check=False,
        env=os.environ
        | {
            'ANSIBLE_ROLES_PATH': f'{TOP}/packaging/ansible',
            'ANSIBLE_LOCAL_TEMP': f'{c.dir}/tmp',
            'ANSIBLE_REMOTE_TEMP': f'{c.dir}/tmp',
            'ANSIBLE_PIPELINING': '1',
            'LC_ALL': 'C.UTF-8',
            'ANSIBLE_NOCOLOR': '1',
            'ANSIBLE_HOME': f'{c.dir}/home',
        },
    )
    errors = ''.join(re.findall('fatal: .*', result.stdout))[:2000]
    check(
        result.returncode == 0,
        f'ansible-playbook {" ".join(args)}: {errors} {result.stderr[-500:]}',
    )
    return {
        n: int(changed)
        for n, changed in re.findall(r'(?m)^(\w+) +: ok=.* changed=(\d+)', result.stdout)
    }


@pytest.mark.slow
def test_playbook_creates_and_updates_cluster(use_cluster):
    """The playbook creates a two-node cluster, changes it online, and is idempotent."""
    c = use_cluster(AnsibleMachines(nodes=2))
    c.make_net()
    c.write('bin/systemctl', SYSTEMCTL)
    for n in c.names:
        c.make_machine(n)
    c.write(
        'inventory.json',
        json.dumps(
            {
                'front': {
                    'hosts': {
                        n: {
                            'ansible_connection': 'local',
                            'ansible_shell_executable': f'{c.dir}/{n}.sh',
                            'ansible_python_interpreter': '/usr/bin/python3',
                        }
                        for n in c.names
                    },
                    'vars': {
                        'holdfast_package': '',
                        'holdfast_cluster': 'front',
                        'holdfast_ip': f'{VIP}/24',
                        'holdfast_arbiter': '10.90.0.254',
                        'ansible_become': False,
                    },
                }
            }
        ),
    )
    check(
        all(play(c).values()) and len(c.address_owners()) == 1,
        f'{c.address_owners()} have the address',
    )
    new = '-eholdfast_more=monitors=({type="ping";name="gateway";addresses="10.90.0.254";});'
    result = play(c, new)
    check(sorted(result.values()) == [0, 1], f'a change is told as {result}')
    check(
        all('gateway' in c.on(n, 'holdfast monitor list').stdout for n in c.names),
        'not every node has the new monitor',
    )
    result = play(c, new)
    check(set(result.values()) == {0}, f'the same once more is told as {result}')


@pytest.mark.slow
def test_playbook_gives_the_witness_no_secret(use_cluster):
    c = use_cluster(Machines(3)).up()
    hosts = {}
    for node in c.names:
        shell = Path(c.dir, f'{node}.sh')
        shell.write_text(f'#!/bin/sh\nexec {shlex.join(c.login_prefix(node))} /bin/sh "$@"\n')
        shell.chmod(0o755)
        c.run(node, f'mkdir -p {c.dir}; test -e {shell} || ln -s /bin/sh {shell}')
        hosts[node] = {
            'ansible_shell_executable': str(shell),
            'holdfast_links': [f'10.0.0.{c.number(node)}'],
            'holdfast_witness': node == 'n3',
        }
    variables = {
        'ansible_become': False,
        'ansible_connection': 'local',
        'ansible_python_interpreter': '/usr/bin/python3',
        'holdfast_package': '',
        'holdfast_cluster': 'front',
        'holdfast_ip': '10.0.0.100/24',
    }
    inventory = {'front': {'hosts': hosts, 'vars': variables}}
    Path(c.dir, 'inventory.json').write_text(json.dumps(inventory), encoding='ascii')

    assert all(play(c).values())
    c.wait_healthy()
    check_has_no_secret(c, 'n3')
    assert not any(play(c, '--check').values()) and not any(play(c).values())

    owner = c.status('n1')['groups'][0]['current']
    c.die(owner)
    c.wait_for('client', f'{PING} 10.0.0.100')
