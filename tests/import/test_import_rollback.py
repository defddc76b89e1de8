# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests how `holdfast cutover --back` returns a group to Pacemaker, with and without a failing
step.
"""
import os

import pytest

from holdfast_import import old_cluster

FINAL_STEPS = ['refresh', 'wait', 'delete']
# Each case: the step that fails, and the steps that are executed.
SCENARIOS = [
    ('', ['stop', 'disk', 'database', 'address', *FINAL_STEPS]),
    ('disk', ['stop', 'disk', *FINAL_STEPS]),  # a database must not start on the empty mount point
    ('address', ['stop', 'disk', 'database', 'address', *FINAL_STEPS]),
    ('stop', ['stop']),
]
FAKE_TOOL = '''#!/bin/sh
for word; do case $word in stop | --refresh | --wait | --delete-parameter | disk | database | \
address)
    word=${word#--} word=${word%-parameter}
    echo "$word" >>HERE/done; [ "$word" != "$FAILS" ]; exit ;; esac; done
echo n1
'''


class Holdfast:
    def __init__(self, here):
        self.command = [f'{here}/holdfast']

    @staticmethod
    def groups():
        return {'db': {'current': 'n1'}}


@pytest.mark.parametrize(
    'fails, steps', SCENARIOS, ids=[fails or 'nothing' for fails, _ in SCENARIOS]
)
def test_return_group(fails, steps, tmp_path, monkeypatch):
    here = str(tmp_path)
    for name in ('holdfast', 'crm_resource', 'crm_node', 'agent'):
        with open(f'{here}/{name}', 'w', encoding='ascii') as file:
            file.write(FAKE_TOOL.replace('HERE', here))
        os.chmod(f'{here}/{name}', 0o755)
    monkeypatch.setenv('PATH', here, prepend=':')
    monkeypatch.setenv('FAILS', fails)
    old = old_cluster.Pacemaker.__new__(old_cluster.Pacemaker)
    old.lock, old.holdfast, old.multiple, old.ids = (
        os.open('/dev/null', os.O_RDONLY),
        Holdfast(here),
        set(),
        {'db': ['top']},
    )
    old.starters = {'db': [f'agent {one}' for one in ('disk', 'database', 'address')]}
    try:
        old.return_group_to_pacemaker('db')
        stopped = False
    except old_cluster.CutoverAborted:
        stopped = True
    with open(f'{here}/done', encoding='ascii') as file:
        assert file.read().split() == steps
    assert stopped == (fails == 'stop')
