# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the CLUSTERPRO X commands as real scripts use them, with grep, awk and cut on the output.
"""
import os

import pytest

from lib import BIN, VIP, Cluster, check, sh

pytestmark = pytest.mark.netns

COMMAND_NAMES = (
    'clpstat clpcl clpgrp clprsc clpmonctrl clptoratio clpdown clpstdn clprexec clplogcmd '
    'clplogcc clpcfctrl'
).split()
MONITORS = (
    'monitors = ( { name = "gate1"; type = "script"; command = [ "/bin/true" ]; interval = "1s"; '
    '} );'
)


def test_clusterpro_commands(use_cluster):
    """The queries and commands from published scripts give the same results as with CLUSTERPRO."""
    c = use_cluster(Cluster(more=MONITORS).up())
    os.mkdir(f'{c.dir}/bin')
    for name in COMMAND_NAMES:
        os.symlink(f'{BIN}/holdfast-compat', f'{c.dir}/bin/{name}')

    def run(node, script, code=0):
        env = c.env | {'PATH': f'{c.dir}/bin:{c.env["PATH"]}', 'HOLDFAST_SOCKET': c.socket(node)}
        r = sh('sh', '-c', script, check=False, env=env)
        check(r.returncode == code, f'{node}: {script}: exit {r.returncode}: {r.stdout}{r.stderr}')
        return r.stdout.strip()

    def same(node, script, expected):
        output = run(node, script)
        check(output == expected, f'{node}: {script}: "{output}", not "{expected}"')

    owner = c.wait_stable()
    standby = next(n for n in c.names if n != owner)
    c.wait_monitor(owner, 'gate1', 'Normal')
    c.wait_group(owner, 'web')
    c.wait_agreed()
    c.wait_forwarding()
    same(standby, 'clpgrp -n web', owner)
    same(standby, "clpstat | grep 'web ' -A1 | grep current | awk '{print $3}'", owner)
    same(
        standby,
        f"clpstat -n | grep {standby} | awk '{{print $1}}' | cut -c 2-",
        f'server{c.names.index(standby)}',
    )
    same(standby, "clpstat -n | grep 'on server' | grep -v Offline | wc -l", '3')
    same(standby, "clpstat | grep fip1 | sed 's/ //g' | awk -F : '{print $2}'", 'Online')
    same(standby, "clpstat | sed -n '$p' | grep -cE '^ =+$'", '1')
    same(standby, "clpstat | sed -n 1p | grep -c 'CLUSTER STATUS'", '1')
    same(
        standby,
        "clpstat --sv | grep Server | awk 'NR==2' | awk '{print $3}' | sed -e 's/]//g'",
        c.names[1],
    )
    same(standby, "clpstat --rsc fip1 | grep IP | awk -F: '{print $2}' | sed -e 's/ //g'", VIP)
    same(standby, "clpstat --hb lanhb1 | grep -o 'HB.*'", 'HB0 : lanhb1]')
    same(standby, "clpstat --local | grep fip1 | sed 's/ //g' | awk -F ':' '{print $2}'", 'Offline')
    same(standby, "clpstat --local | grep current | awk '{print $3}'", owner)
    same(owner, "clpstat --local | grep fip1 | sed 's/ //g' | awk -F ':' '{print $2}'", 'Online')
    same(standby, "clpmonctrl -v | grep Resource | awk '{print $3}'", 'gate1')
    for view in (
        '-g',
        '-m',
        '-m -r',
        '-p',
        '-f',
        '-i --detail',
        '--fnc',
        '--local --long',
        f'-h {owner}',
    ):
        check(run(standby, f'clpstat {view}').startswith('==='), view)
    same(standby, 'clpgrp -m web', 'Command succeeded.')
    c.wait(
        f'another than {owner} to have it', lambda: run(owner, 'clpgrp -n web') not in ('', owner)
    )
    same(standby, 'clpgrp -t web', 'Command succeeded.')
    c.wait_agreed()
    same(standby, 'clpgrp -n web', '')  # scripts test for empty output with `[ "$node" = "" ]`
    run(standby, 'clpgrp -s web -h ' + owner)
    c.wait_agreed()
    same(standby, 'clpgrp -n web', owner)
    same(standby, 'clprsc -n fip1; clprsc -v fip1', f'{owner}\nOnline')
    same(standby, f'clpmonctrl -s -h {owner} -m gate1', 'Command succeeded.')
    c.wait_monitor(owner, 'gate1', 'Suspend', owner)
    run(standby, f'clpmonctrl -r -h {owner} -m gate1')
    run(standby, 'clptoratio -r 2 -t 1d')
    c.wait_agreed()
    same(standby, 'clptoratio -s', 'present toratio : 2')
    run(standby, 'clptoratio -i')
    same(standby, 'clpcl -s -a', '\n'.join(f'Start {n} : Command succeeded.' for n in c.names))
    run(standby, 'clpcl --suspend && clpstat --cl --detail | grep -q "Status  *: Suspend$"')
    run(standby, 'clpcl --resume; clplogcmd -m "a word" -l warn')
    c.wait('the event of clplogcmd', lambda: c.events(standby, 'user-message'))
    [event] = c.events(standby, 'user-message')
    assert (event['severity'], event['message'].endswith(': a word')) == ('warning', True), event
    run(standby, 'HOLDFAST_SOCKET=/nonexistent clplogcmd -m "$(printf "not UTF-8: \\377")"')

    work = f'{c.dir}/work'
    os.mkdir(work)
    run(standby, f'clplogcc -o {work}/missing', 1)
    run(standby, f'clplogcc -t type2 -o {work} && tar -tf {work}/*.tar* | grep -q {owner}/')
    run(standby, f'clpcfctrl --pull -l -x {work} && sed -i s/gate1/gate2/ {work}/holdfast.conf')
    assert 'holdfast import' in run(
        standby, f'touch {work}/clp.conf; clpcfctrl --push -l -x {work} 2>&1', 1
    )
    run(standby, f'rm {work}/clp.conf; clpcfctrl --push -l -x {work}')
    c.wait_monitor(owner, 'gate2', 'Normal')
    run(standby, 'clpgrp -n nope', 1)
    run(standby, 'clpgrp -z', 1)
    run(standby, 'HOLDFAST_SOCKET=/nonexistent clpstat', 4)
