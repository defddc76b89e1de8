# SPDX-License-Identifier: GPL-3.0-or-later
"""Compares placement with crm_simulate for generated CIBs: at the start, after each node fails, and
after that node returns.
"""
import glob
import os
import random
import re
import subprocess

import pytest

from differential import Imported, check_announcement_rate, seeds
from lib import report, require_dependency

TREE = '/var/cache/holdfast-test/pacemaker/usr'  # unpacked by packaging/install-deps
NODES = ['n1', 'n2', 'n3']
# Only a report entry with a concrete example excuses a difference. General warnings do not.
ANNOUNCED = 'the placement differs'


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


def import_cib(text):
    return Imported([('cib.xml', text.encode())])


def run_failures(directory, imported):
    """Yields (event, Holdfast's placement, Pacemaker's placement)."""
    start = imported.simulate(NODES, {})
    up = [f'--node-up={node}' for node in NODES]
    yield 'start', start, crm_simulate(directory, '-x', 'cib.xml', '-O', 'up.xml', *up)
    for node in NODES:
        ours = imported.simulate(NODES, start, node)
        theirs = crm_simulate(directory, '-x', 'up.xml', '-O', 'down.xml', f'--node-fail={node}')
        yield f'{node} fails', ours, theirs
        # A node that has rebooted has no operation history.
        down = directory / 'down.xml'
        history = rf'(?s)<node_state id="{node}".*?</node_state>'
        down.write_text(re.sub(history, '', down.read_text()))
        theirs = crm_simulate(directory, '-x', 'down.xml', f'--node-up={node}')
        yield f'{node} returns', imported.simulate(NODES, ours), theirs


@pytest.mark.slow
@pytest.mark.compute
def test_placement_matches_crm_simulate(tmp_path):
    require_dependency('pacemaker')
    silent, differing, announced, inputs = [], set(), 0, seeds(30)
    for seed in inputs:
        text, component = generate(seed)
        # Schema validation would take most of the run time of crm_simulate.
        (tmp_path / 'cib.xml').write_text(text.replace('pacemaker-3.9', 'none'))
        imported = import_cib(text)
        excused = {
            component[re.search(r'r\d', path).group()]
            for _, path, _ in imported.announcements(ANNOUNCED)
        }
        announced += bool(excused)
        for event, ours, theirs in run_failures(tmp_path, imported):
            for name in {*ours, *theirs}:
                if ours.get(name) != theirs.get(name):
                    differing.add(seed)
                    if component[name[:2]] not in excused:
                        silent.append((seed, event, name, ours.get(name), theirs.get(name)))
    report(f'{len(inputs)} CIBs: {len(differing)} differ, {announced} have an announcement')
    assert not silent, f'(seed, event, resource, Holdfast, Pacemaker): {silent}'


@pytest.mark.slow
def test_few_cibs_need_an_announcement():
    check_announcement_rate(lambda seed: import_cib(generate(seed)[0]).announcements(ANNOUNCED))
