# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the contents of an imported file gain no privileges."""
from holdfast_import import observe
from holdfast_import.target import Commented, ConfigWriter


def test_comments_cannot_become_settings():
    text = 'first\nsecond = 1;'
    section = {'#note': f'# {text}', 'name': Commented('a"b', text)}
    lines = ConfigWriter([text], {'#note': f'# {text}', 'cluster': section}).lines
    syntax = ' '.join(line.partition('#')[0] for line in lines).split()
    assert syntax == ['cluster', '=', '{', 'name', '=', r'"a\"b";', '};']


def test_check_of_unknown_user_is_not_run_as_root(tmp_path):
    problem = observe.HealthCheckAudit.run_check_once(['touch', tmp_path / 'ran'], 'no-such-user')
    assert not (tmp_path / 'ran').exists()
    assert 'no-such-user does not exist' in problem
