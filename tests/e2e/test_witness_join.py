# SPDX-License-Identifier: GPL-3.0-or-later
"""Adds, replaces and converts a witness as docs/witness.md describes, while the groups run."""
import json
import re

import pytest

from guide import Guide
from machines import CONFIG, Machines
from test_guides import PAIR, PING, WITNESSED, join, place, starts
from test_node_admission import begin_join

pytestmark = [pytest.mark.root, pytest.mark.slow]
JOIN = 'holdfast join 10.0.0.1/7413'
BLOCK_PORT = (
    'nft "table inet f { chain c { type filter hook input priority 0; udp dport 7414 drop; }; }"'
)


def witness_key(c):
    found = re.search(r'witness_key = "(\w+)"', c.run('n1', f'cat {CONFIG}'))
    return found and found[1]


def served_clusters(c):
    reply = c.wait_for('n3', 'holdfast-witness status --json | grep .')
    return [cluster['name'] for cluster in json.loads(reply)['clusters']]


def check_has_no_secret(c, node):
    cluster_key = c.path('n1', '/etc/holdfast/key').read_text().split()[-1]
    c.run(node, f'grep -rqsF {cluster_key} /etc/holdfast /var/lib/holdfast* /root', status=1)
    c.run(node, f'test ! -e {CONFIG}; ! pgrep -x holdfastd')
    assert c.run(node, 'ps -o user= -C holdfast-witness').strip() != 'root'


def check_failover(c):
    """The pair has no arbiter any more, so only the witness's vote can make this work."""
    c.die('n1')
    c.wait_group('n2', 'web', current=['n2'])
    c.wait_for('client', f'{PING} 10.0.0.100')
    c.boot('n1')
    c.wait_healthy()
    place(c, 'web', 'n1')


def refuse(c, invitation, options, reason):
    inviter, joiner = begin_join(c, invitation, 'n3', options=options)
    assert joiner.finish() == 1 and reason in joiner.output, joiner.output
    inviter.expect('enter this code')  # It invites the next machine.
    inviter.child.sendintr()
    inviter.finish()


def test_addition(use_cluster):
    c = use_cluster(Machines(3)).up().create_cluster(PAIR, ['n1', 'n2'])
    place(c, 'web', 'n1')
    before = starts(c, 'n1')

    refuse(c, 'add --witness', '', 'is expected to be a witness')
    c.run('n3', 'test ! -e /etc/holdfast/key')
    c.run('n3', BLOCK_PORT)
    refuse(c, 'add --witness', ' --witness', 'Open UDP port 7414')
    assert not served_clusters(c) and not witness_key(c)
    c.run('n3', 'nft delete table inet f')

    for node in 'n1', 'n2':
        c.run(node, f'chmod 644 {CONFIG}')
    guide = Guide(c, 'witness.md')
    join(c, guide.custom(), 'n3', guide.custom())
    for node in 'n1', 'n2':
        assert c.run(node, f'stat -c %a {CONFIG}').strip() == '640'
    assert 'front' in c.wait_for('n3', 'holdfast status')
    guide.through('Check the witness')
    c.wait_healthy()
    assert served_clusters(c) == ['front'] and starts(c, 'n1') == before
    check_has_no_secret(c, 'n3')
    check_failover(c)

    old_key = witness_key(c)
    assert 'still voting' in c.run('n1', 'holdfast node replace n3', status=1)
    c.run('n3', 'holdfast-witness remove front')
    c.wait_members('n1', ['n1', 'n2'])
    before = starts(c, 'n1')
    refuse(c, 'replace n3', '', 'is expected to be a witness')
    join(c, 'holdfast node replace n3', 'n3', f'{JOIN} --witness')
    c.wait_healthy()
    assert witness_key(c) != old_key and starts(c, 'n1') == before
    check_failover(c)


def test_conversion_and_its_reversal(use_cluster):
    c = use_cluster(Machines(3)).up().create_cluster(WITNESSED)
    place(c, 'web', 'n1')
    guide = Guide(c, 'witness.md')
    while not guide.blocks[0].section.startswith('Convert'):
        guide.blocks.pop(0)

    before = starts(c, 'n1')
    join(c, guide.custom(), 'n3', f'{JOIN} --witness')
    guide.through('Convert a witness that is a full node')
    c.wait_healthy()
    assert starts(c, 'n1') == before
    check_has_no_secret(c, 'n3')

    c.run('n1', 'holdfast keygen --rotate /etc/holdfast/key')
    c.path('n2', '/etc/holdfast/key').write_bytes(c.path('n1', '/etc/holdfast/key').read_bytes())
    for commands in '', "sed -i '$d' /etc/holdfast/key;":
        for node in 'n1', 'n2':
            c.run(node, f'{commands} systemctl reload holdfast')
        c.wait_healthy()
    assert starts(c, 'n1') == before
    check_failover(c)

    before = starts(c, 'n1')
    undo = guide.custom()
    c.wait_members('n1', ['n1', 'n2'])
    join(c, undo, 'n3', JOIN)
    c.wait_healthy()
    assert not witness_key(c) and starts(c, 'n1') == before
    c.run('n3', 'holdfast node list')
    check_failover(c)
