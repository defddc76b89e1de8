# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that planned actions wait for a standby that is not ready, or are refused (G120)."""
import re

import pytest

from standby import CHECK, Followers, Standby

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

PLANNED = 'group move app', 'node standby n1', 'node stop n1 --yes', 'may reboot n1'


def expect_refusals(c, text):
    for command in PLANNED:
        assert text in c.run('n3', f'holdfast {command}', status=1), command
    c.run('n3', 'holdfast status', status=1)


def test_move_just_after_an_edit_awaits_the_copy(use_cluster):
    c = use_cluster(Followers(3)).start_cluster()
    c.add_service('ExecStartPre=cp -rT /srv/site /run/served')
    c.wait_in_step()
    for number, (owner, standby) in enumerate([('n1', 'n2'), ('n2', 'n1')] * 2):
        edit = f'seq {number} 300000 >/srv/site/page'
        c.run(owner, f'{edit}; holdfast group move app {standby}')
        c.run(standby, f'seq {number} 300000 | cmp - /run/served/page')


def test_conflict_holds_planned_actions_but_no_failover(use_cluster):
    c = use_cluster(Followers(3)).start_cluster()
    c.add_service()
    c.wait_in_step()
    c.run('n2', 'echo edit >>/etc/shop/main')
    c.wait_problem('standby-conflict', '/etc/shop/main')
    expect_refusals(c, 'would serve other files on n2')
    c.die('n1')
    c.wait_group('n3', 'app', current=['n2'])


def test_difference_is_refused_until_it_is_accepted(use_cluster):
    c = use_cluster(Standby(3)).start_cluster()
    c.add_service()
    c.run('n1', 'echo deny >>/etc/shop/main')
    c.wait_problem('standby-differs', '/etc/shop/main')
    expect_refusals(c, 'would serve other files on n2')
    refusal = c.run('n3', 'holdfast group move app', status=1)
    assert re.search('accept that: (.*?)[.] ', refusal)[1] == CHECK
    c.run('n1', f'{CHECK} --accept; holdfast group move app')
