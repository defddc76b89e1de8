# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands of CLUSTERPRO X as scripts in the field use them: their output goes through grep, awk and cut."""
import os

import pytest

from lib import BIN, VIP, Cluster, check, sh

pytestmark = pytest.mark.netns

NAMES = 'clpstat clpcl clpgrp clprsc clpmonctrl clptoratio clpdown clpstdn clprexec clplogcmd'.split()
MONITORS = 'monitors = ( { name = "gate1"; type = "script"; command = [ "/bin/true" ]; interval = "1s"; } );'


def test_clusterpro_commands(use_cluster):
    """The questions and orders of public scripts are answered as there."""
    c = use_cluster(Cluster(more=MONITORS).up())
    os.mkdir(f'{c.dir}/bin')
    for name in NAMES:
        os.symlink(f'{BIN}/holdfast-compat', f'{c.dir}/bin/{name}')

    def run(node, script, code=0):
        env = c.env | {'PATH': f'{c.dir}/bin:{c.env["PATH"]}', 'HOLDFAST_SOCKET': c.socket(node)}
        r = sh('sh', '-c', script, check=False, env=env)
        check(r.returncode == code, f'{node}: {script}: exit {r.returncode}: {r.stdout}{r.stderr}')
        return r.stdout.strip()

    def same(node, script, expected):
        said = run(node, script)
        check(said == expected, f'{node}: {script}: "{said}", not "{expected}"')
    owner = c.wait_stable()
    heir = next(n for n in c.names if n != owner)
    c.wait_monitor(owner, 'gate1', 'Normal')
    c.wait_group(owner, 'web')
    c.wait_agreed()
    c.wait_channels()
    same(heir, 'clpgrp -n web', owner)
    same(heir, "clpstat | grep 'web ' -A1 | grep current | awk '{print $3}'", owner)
    same(heir, f"clpstat -n | grep {heir} | awk '{{print $1}}' | cut -c 2-", f'server{c.names.index(heir)}')
    same(heir, "clpstat -n | grep 'on server' | grep -v Offline | wc -l", '3')
    same(heir, "clpstat | grep fip1 | sed 's/ //g' | awk -F : '{print $2}'", 'Online')
    same(heir, "clpstat | sed -n '$p' | grep -cE '^ =+$'", '1')
    same(heir, "clpstat | sed -n 1p | grep -c 'CLUSTER STATUS'", '1')
    same(heir, "clpstat --sv | grep Server | awk 'NR==2' | awk '{print $3}' | sed -e 's/]//g'", c.names[1])
    same(heir, "clpstat --rsc fip1 | grep IP | awk -F: '{print $2}' | sed -e 's/ //g'", VIP)
    same(heir, "clpstat --hb lanhb1 | grep -o 'HB.*'", 'HB0 : lanhb1]')
    same(heir, "clpstat --local | grep fip1 | sed 's/ //g' | awk -F ':' '{print $2}'", 'Offline')
    same(heir, "clpstat --local | grep current | awk '{print $3}'", owner)
    same(owner, "clpstat --local | grep fip1 | sed 's/ //g' | awk -F ':' '{print $2}'", 'Online')
    same(heir, "clpmonctrl -v | grep Resource | awk '{print $3}'", 'gate1')
    for view in ('-g', '-m', '-m -r', '-p', '-f', '-i --detail', '--fnc', '--local --long', f'-h {owner}'):
        check(run(heir, f'clpstat {view}').startswith('==='), view)
    same(heir, 'clpgrp -m web', 'Command succeeded.')
    c.wait(f'another than {owner} to have it', lambda: run(owner, 'clpgrp -n web') not in ('', owner))
    same(heir, 'clpgrp -t web', 'Command succeeded.')
    c.wait_agreed()
    same(heir, 'clpgrp -n web', '')  # as `[ "$node" = "" ]` expects
    run(heir, 'clpgrp -s web -h ' + owner)
    c.wait_agreed()
    same(heir, 'clpgrp -n web', owner)
    same(heir, 'clprsc -n fip1; clprsc -v fip1', f'{owner}\nOnline')
    same(heir, f'clpmonctrl -s -h {owner} -m gate1', 'Command succeeded.')
    c.wait_monitor(owner, 'gate1', 'Suspend', owner)
    run(heir, f'clpmonctrl -r -h {owner} -m gate1')
    run(heir, 'clptoratio -r 2 -t 1d')
    c.wait_agreed()
    same(heir, 'clptoratio -s', 'present toratio : 2')
    run(heir, 'clptoratio -i')
    same(heir, 'clpcl -s -a', '\n'.join(f'Start {n} : Command succeeded.' for n in c.names))
    run(heir, 'clpcl --suspend; clpcl --resume; clplogcmd -m "a word" -l warn')
    run(heir, 'clpgrp -n nope', 1)
    run(heir, 'clpgrp -z', 1)
