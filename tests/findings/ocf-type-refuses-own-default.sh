#!/bin/bash
# SPDX-License-Identifier: GPL-3.0-or-later
# Some OCF resource agents declare a parameter type that their own default value violates.
#
# An agent's metadata declares each parameter as string, integer or boolean. A cluster manager that
# validates values against these types rejects working configurations. rabbitmq-server-ha declares
# an IP address, a port and two paths as boolean. pingd declares its name and a duration as integer,
# and jboss does so for a file name suffix.
#
# Workaround: validate only the parameter names against the metadata.
#
# Seen with resource-agents 1:4.12.0-2 of Debian 12: see the seven expected lines below. Runs only the action meta-data, which starts nothing.
set -eu
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
(cd "$tmp" && apt-get -qq -o APT::Sandbox::User=root download resource-agents=1:4.12.0-2 >/dev/null)
dpkg-deb -x "$tmp"/resource-agents_*.deb "$tmp/root"
got=$(python3 - "$tmp/root/usr/lib/ocf" <<'PYTHON'
import os, re, subprocess, sys
import xml.etree.ElementTree as ElementTree
root = sys.argv[1]
fits = {'integer': r'-?\d+', 'boolean': r'(?i)true|false|yes|no|on|off|0|1'}
for agent in ('jboss', 'pingd', 'rabbitmq-server-ha'):
    told = subprocess.run([f'{root}/resource.d/heartbeat/{agent}', 'meta-data'], check=True, capture_output=True,
                          env={'OCF_ROOT': root, 'PATH': os.environ['PATH']}).stdout
    for parameter in ElementTree.fromstring(told).iter('parameter'):
        content = parameter.find('content')
        kind, default = content.get('type'), content.get('default')
        if default and not re.fullmatch(fits.get(kind, '.*'), default):
            print(agent, parameter.get('name'), kind, default)
PYTHON
)
echo "$got"
[ "$got" = "jboss rotate_logsuffix integer .%F
pingd dampen integer 1s
pingd name integer pingd
rabbitmq-server-ha mnesia_base boolean /var/lib/rabbitmq/mnesia
rabbitmq-server-ha host_ip boolean 127.0.0.1
rabbitmq-server-ha node_port boolean 5672
rabbitmq-server-ha erlang_cookie_file boolean /var/lib/rabbitmq/.erlang.cookie" ] || { echo "it behaves otherwise now"; exit 1; }
