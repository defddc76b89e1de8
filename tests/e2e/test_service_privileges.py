# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs every step of the `service` commands against an account that wants to become root.

test_standby.py, test_service_paths.c and test_service_replicate.c attack single steps in depth.
"""
import json
import re
from pathlib import Path

import pytest

from lib import TOP
from machines import Machines

HOME = '/var/lib/shop'
# The account owns each program that its unit names, and each of them records who has run it.
SET_UP = f"""
useradd --system --home-dir {HOME} shop
install -d -m 700 /var/private; echo s3cret >/var/private/key
install -d -o shop {HOME} /etc/shop
install -m 666 /dev/null /var/callers
cd {HOME}; runuser -u shop -- sh -ec '
    for name in docker docker-compose podman; do
        printf "#!/bin/sh\\nid -u >>/var/callers; exec sleep 600\\n" >$name; chmod +x $name
    done
    for directory in . /etc/shop; do
        ln -s /var/private $directory/link; ln -s /var/private/key $directory/key
        mkfifo $directory/fifo; echo include /var/private/key >$directory/main.conf
    done'
"""
UNIT = f"""[Service]
Environment=PATH={HOME}:/usr/sbin:/usr/bin
WorkingDirectory={HOME}
ExecStart=runuser -u shop -- {HOME}/docker-compose --file {HOME}/fifo up
ExecReload={HOME}/docker
[Install]
WantedBy=multi-user.target
"""
PRIVATE_FILES = 'find /var/private -printf "%p %U %m %C@\\n"; cat /var/private/key'


def list_documented_steps():
    page = Path(TOP, 'docs/man/holdfast-security.7').read_text().replace('\\-', '-')
    section = page.partition('.SH STEPS OF THE SERVICE COMMANDS')[2].partition('\n.SH ')[0]
    tags = re.findall(r'^\.TP\n\.BR? (.*)', section, re.M)
    return re.findall(r'[a-z-]+', ' '.join(tags))


def test_security_page_lists_every_step():
    """Field case root-6."""
    source = ''.join(path.read_text() for path in Path(TOP, 'agent/operations/steps').glob('*.c'))
    compared = re.findall(r'strcmp\(step, "([a-z-]+)"\)', source)
    in_table = re.findall(r'\t\{"([a-z-]+)", (?:\.run = |[a-z]\w+(?:, true|, false)?\},)', source)
    assert sorted(list_documented_steps()) == sorted({*compared, *in_table})


@pytest.mark.root
@pytest.mark.netns
@pytest.mark.slow
def test_no_step_serves_a_hostile_account(use_cluster):
    """Field case root-1, and its siblings."""
    c = use_cluster(Machines(1)).up()
    c.run('n1', SET_UP)
    c.write('n1', '/etc/systemd/system/shop.service', UNIT)
    c.run('n1', 'systemctl daemon-reload; systemctl start shop; mkdir -p /run/holdfast')
    uid = c.run('n1', 'id -u shop')
    c.wait_for('n1', 'test -s /var/callers')
    private = c.run('n1', PRIVATE_FILES)

    for step in list_documented_steps():
        for path in f'{HOME}/link', f'{HOME}/link/key', '/etc/shop/key':
            keys = dict.fromkeys(('path', 'directory', 'device'), path)
            keys |= {'units': ['shop.service'], 'volume': 'shop', 'paths': [path], 'seconds': 60}
            keys['address'] = '10.0.0.100'
            context = {'state_directory': '/var/lib/holdfast', 'run_directory': '/run/holdfast'}
            call = {'unit': 'shop.service', 'step': step, 'input': keys, 'context': context}
            call['run_directory'] = context['run_directory']
            tool = 'timeout 60 /usr/libexec/holdfast/holdfast-tool unit'
            reply = c.run('n1', f"echo '{json.dumps(call)}' | {tool} || test $? != 124")
            assert json.loads(reply).get('failure') != 'invalid step', step
            assert 's3cret' not in reply and b's3cret'.hex() not in reply, step
        assert set(c.run('n1', 'cat /var/callers').split()) == {uid.strip()}, step
        assert c.run('n1', PRIVATE_FILES) == private, step
