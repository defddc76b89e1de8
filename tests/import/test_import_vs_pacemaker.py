# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares placement with crm_simulate for generated CIBs, at the start and after each node fails.
"""
import glob
import os
import random
import re
import subprocess

import pytest

from differential import Imported, seeds
from lib import report, require_dependency

TREE = '/var/cache/holdfast-test/pacemaker/usr'  # unpacked by packaging/install-deps
NODES = ['n1', 'n2', 'n3']
# The report entries that excuse a different placement of the resources that they concern.
ANNOUNCED = 'balances|negative score|regardless of scores|displaces|advisory|keeps running'


def nvpairs(tag, owner, values):
    pairs = ''.join(f'<nvpair id="{owner}-{k}" name="{k}" value="{v}"/>' for k, v in values.items())
    return f'<{tag} id="{owner}-{tag}">{pairs}</{tag}>'


def generate_resource(rng, i):
    size, members = rng.choice([1, 1, 2, 3]), ''
    for k in range(size):
        name = f'r{i}-{k}' if size > 1 else f'r{i}'
        meta = {'target-role': 'Stopped'} if rng.random() < 0.04 else {}
        members += (
            f'<primitive id="{name}" class="ocf" provider="heartbeat" type="IPaddr2">'
            + nvpairs('instance_attributes', name, {'ip': f'10.0.{i}.{k + 1}'})
            + nvpairs('meta_attributes', name, meta)
            + '</primitive>\n'
        )
    return f'<group id="r{i}">\n{members}</group>\n' if size > 1 else members


def generate(seed):
    """Returns a CIB, and a label for each resource that is equal if constraints connect them."""
    rng = random.Random(seed)
    count, opt_in, constraints, component = rng.randint(1, 4), rng.random() < 0.15, '', {}
    for i in range(count):
        name, kind, other = f'r{i}', rng.random() if i else 1, f'r{rng.randrange(i or 1)}'
        component[name] = component[other] if kind < 0.6 else name
        for node in rng.sample(NODES, rng.choice([2, 3, 3] if opt_in else [0, 1, 2, 2, 3, 3])):
            (score,) = rng.choices(
                [rng.randint(1, 300), 'INFINITY', '-INFINITY', -50], [45, 2, 4, 1]
            )
            constraints += f'<rsc_location id="l-{name}-{node}" rsc="{name}" node="{node}" '
            constraints += f'score="{score}"/>\n'
        if kind < 0.55:
            (score,) = rng.choices(['INFINITY', '-INFINITY', 100], [12, 1, 1])
            constraints += f'<rsc_colocation id="c-{name}" rsc="{name}" with-rsc="{other}" '
            constraints += f'score="{score}"/>\n'
        if 0.3 < kind < 0.6:
            constraints += f'<rsc_order id="o-{name}" first="{other}" then="{name}"/>\n'
    options = {'stonith-enabled': 'false', 'symmetric-cluster': str(not opt_in).lower()}
    defaults = {'resource-stickiness': rng.choice([0, 1, 100, 'INFINITY'])}
    nodes = ''.join(f'<node id="{node}" uname="{node}"/>' for node in NODES)
    text = f'''<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"
have-quorum="1"><configuration>
<crm_config>{nvpairs("cluster_property_set", "o", options)}</crm_config><nodes>{nodes}</nodes>
<resources>{"".join(generate_resource(rng, i) for i in range(count))}</resources>
<constraints>{constraints}</constraints>
<rsc_defaults>{nvpairs("meta_attributes", "d", defaults)}</rsc_defaults>
</configuration><status/></cib>'''
    return text, component


def crm_simulate(directory, *options):
    """Returns {resource: node} for the resources that run after the transition."""
    env = dict(os.environ, CIB_shadow_dir=str(directory), PATH=f'{TREE}/sbin:/usr/sbin:/usr/bin')
    env['LD_LIBRARY_PATH'] = ':'.join(glob.glob(f'{TREE}/lib/*-linux-*'))
    if os.path.isdir(f'{TREE}/share/pacemaker'):
        env['PCMK_schema_directory'] = f'{TREE}/share/pacemaker'
    output = subprocess.check_output(
        ['crm_simulate', '-S', *options], cwd=directory, env=env, text=True
    )
    revised = output.split('Revised Cluster Status:')[1]
    return dict(re.findall(r'\* (\S+)\s+\(\S+\):\s+Started (\S+)', revised))


@pytest.mark.slow
@pytest.mark.compute
def test_placement_matches_crm_simulate(tmp_path):
    require_dependency('pacemaker')
    silent, differing, announced, inputs = [], set(), 0, seeds(40)
    for seed in inputs:
        text, component = generate(seed)
        (tmp_path / 'cib.xml').write_text(text)
        imported = Imported([('cib.xml', text.encode())])
        excused = {
            component[re.search(r'r\d', path).group()]
            for _, path, _ in imported.announcements(ANNOUNCED)
        }
        announced += bool(excused)
        start = imported.simulate(NODES, {})
        up = [f'--node-up={node}' for node in NODES]
        results = {None: (start, crm_simulate(tmp_path, '-x', 'cib.xml', '-O', 'up.xml', *up))}
        for node in NODES:
            theirs = crm_simulate(tmp_path, '-x', 'up.xml', f'--node-fail={node}')
            results[node] = imported.simulate(NODES, start, node), theirs
        for node, (ours, theirs) in results.items():
            for name in {*ours, *theirs}:
                if ours.get(name) != theirs.get(name):
                    differing.add(seed)
                    if component[name[:2]] not in excused:
                        silent.append((seed, node, name, ours.get(name), theirs.get(name)))
    report(f'{len(inputs)} CIBs: {len(differing)} differ, {announced} have an announcement')
    assert not silent, f'(seed, failed node, resource, Holdfast, Pacemaker): {silent}'
    assert announced < 0.7 * len(inputs), 'the announcements excuse too many inputs'
