# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests online changes of the nodes, votes, links and takeover mode (docs/design/protocol.md, J1 to
J9).
"""
import threading
import time

import pytest

from lib import EXIT_HOT_RESTART, check, check_single_owner, other_node, report, sh
from power import PoweredCluster
from test_fencing import check_rejoin, check_fenced_takeover
from test_bpf_datapath import make_bpf_cluster, check_no_request_lost, wait_datapath_ready
from test_qdisk import QdiskFipCluster, QdiskFencedCluster

pytestmark = pytest.mark.root


class FakeServiceManager:
    """Restarts daemons that were killed or exited for a hot restart, as systemd would."""

    def __init__(self, c, delay=0):
        self.c, self.over, self.started, self.delay = c, threading.Event(), [], delay
        self.thread = threading.Thread(target=self.run, daemon=True)

    def run(self):
        while not self.over.wait(0.05):
            for n, agent in list(self.c.agents.items()):
                if agent.poll() in (-9, EXIT_HOT_RESTART):
                    self.started.append(n)
                    time.sleep(self.delay)
                    self.c.start(n)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        self.thread.join()


def make_supervised_cluster(nodes, **kw):
    c = make_bpf_cluster(nodes=nodes, **kw)
    c.env['INVOCATION_ID'] = 'test'  # systemd sets this variable
    return c


def known_node_names(c, node):
    return sorted(s['name'] for s in (c.status(node) or {'nodes': []})['nodes'])


def link_statuses(c, node):
    """Returns the status of each link to the other nodes."""
    return [
        k['status']
        for s in (c.status(node) or {'nodes': []})['nodes']
        if not s['self']
        for k in s['links']
    ]


def write_new_config(c, text):
    path = f'{c.dir}/new.conf'
    with open(path, 'w', encoding='utf-8') as f:
        f.write(text)
    return path


def apply_config(c, node, text):
    return c.cli(node, 'config', 'apply', write_new_config(c, text), '--yes')


def test_node_added(use_cluster):
    """A fourth node is added while a client is being served."""
    c = use_cluster(make_supervised_cluster(4))
    all_nodes, new = c.names, c.names[-1]
    c.names, all_groups = all_nodes[:-1], c.groups
    c.groups = all_groups.replace(f', "{new}"', '')
    c.up()
    owner, w = wait_datapath_ready(c)
    c.names, c.groups = all_nodes, all_groups
    c.make_host(new)
    c.write_config(new)
    c.start_responder(new)
    c.start(new)  # The new node waits until the other nodes have it in their configuration.
    since = w.now()
    with FakeServiceManager(c) as manager:
        result = apply_config(c, other_node(c, owner), c.config_text(owner))
        c.wait(
            'all to know all nodes',
            lambda: all(known_node_names(c, n) == all_nodes for n in all_nodes),
        )
        c.wait_stable()
    check(
        sorted(manager.started) == all_nodes[:-1], f'{manager.started} were started again: {result}'
    )
    check(c.address_owners() == [owner], 'the group moved')
    check_single_owner(w, since, w.now())
    longest_gap = check_no_request_lost(c, w, since)
    c.cli(owner, 'group', 'move', 'web', new, '--wait')
    c.wait('the new node to own the group', lambda: c.address_owners() == [new])
    report(
        f'no reply lost, longest silence {longest_gap:.0f} ms; then the group moved to the new node'
    )


@pytest.mark.slow
def test_votes_and_links(use_cluster):
    """Changes a vote and adds a second heartbeat link. An unsafe change is rejected up front."""
    c = use_cluster(make_supervised_cluster(3, links=2))
    c.heartbeat = [0]
    c.up()
    owner, w = wait_datapath_ready(c)
    since = w.now()
    with FakeServiceManager(c):
        more = c.config_text(owner).replace(f'name = "{owner}";', f'name = "{owner}"; votes = 2;')
        apply_config(c, owner, more)
        c.wait(
            'the other votes',
            lambda: all((c.status(n) or {}).get('votes_total') == 4 for n in c.names),
        )
        refused = c.cli(
            owner,
            'config',
            'apply',
            write_new_config(c, more.replace('votes = 2', 'votes = 9')),
            '--yes',
            check=False,
        )
        check(
            refused.returncode
            and 'one node or one vote at a time' in refused.stdout + refused.stderr,
            refused,
        )
        c.heartbeat = [0, 1]
        apply_config(c, other_node(c, owner), c.config_text(owner))
        c.wait('both links', lambda: all(link_statuses(c, n) == ['Normal'] * 4 for n in c.names))
    check(c.address_owners() == [owner], 'the group moved')
    check_single_owner(w, since, w.now())
    report(f'no reply lost, longest silence {check_no_request_lost(c, w, since):.0f} ms')


@pytest.mark.slow
@pytest.mark.parametrize('before, after', [([1, 0], [0]), ([0], [1, 0])], ids=['remove', 'insert'])
def test_links_are_renumbered(use_cluster, before, after):
    """Each restart outlasts a lease, while the nodes know the kept link by different numbers."""
    c = use_cluster(make_supervised_cluster(3, links=2))
    c.heartbeat = before
    _, w = wait_datapath_ready(c.up())
    c.cli('n1', 'group', 'move', 'web', 'n3', '--wait', check=False)
    c.wait('replies from n3', lambda: c.wait_stable() == 'n3' and w.replies(w.now() - 100000))
    since = w.now()
    with FakeServiceManager(c, delay=1.5):
        c.heartbeat = after
        apply_config(c, 'n1', c.config_text('n1'))
        expected = ['Normal'] * 2 * len(after)
        c.wait('the links', lambda: all(link_statuses(c, n) == expected for n in c.names))
    check(c.address_owners() == ['n3'], 'the group moved')
    check_no_request_lost(c, w, since)


def remove_node(c, node, gone):
    """Removes `gone` with a command on `node`, waits for its daemon to exit, and returns the
    owner."""
    c.cli(node, 'node', 'remove', gone, '--yes')
    c.names = [n for n in c.names if n != gone]
    c.others = [*c.others, gone]  # its namespace still exists and must be cleaned up
    c.wait('all to know that', lambda: all(known_node_names(c, n) == c.names for n in c.names))
    c.wait(f'{gone} to end', lambda: c.agents[gone].poll() == 78)
    return c.wait_stable()


@pytest.mark.slow
def test_node_removed(use_cluster):
    """A standby is removed and restarted with its old configuration. Then a new machine joins under
    the same name.
    """
    c = use_cluster(make_supervised_cluster(4))
    c.up()
    all_nodes, old = c.names, c.config_text
    owner, w = wait_datapath_ready(c)
    gone = other_node(c, owner)
    since = w.now()
    with FakeServiceManager(c):
        check(
            remove_node(c, next(n for n in all_nodes if n not in (owner, gone)), gone) == owner,
            'the group moved',
        )
        check_single_owner(w, since, w.now())
        longest_gap = check_no_request_lost(c, w, since)
        text = (c.status(owner) or {})['verdict']['text']
        check('nodes 3 of 3' in text, text)
        c.names = all_nodes
        c.write_config(gone, old(gone))
        c.names = [n for n in all_nodes if n != gone]
        c.start(gone)
        c.wait(
            'it to be seen',
            lambda: f'node {gone} was removed, but holdfastd still runs there'
            in c.cli(owner, 'status', check=False).stdout,
        )
        check(not (c.status(gone) or {'view': None})['view'], 'who was removed has a view')
        check(
            c.wait_stable() == owner and not c.has_address(gone), 'who was removed runs something'
        )
    # A running service manager could restart the killed daemon with its old configuration.
    c.kill_agent(gone)
    del c.agents[gone]
    with FakeServiceManager(c):
        sh('rm', '-rf', f'{c.dir}/{gone}/state')
        c.names = all_nodes
        c.write_config(gone)
        c.start(gone)
        apply_config(c, owner, c.config_text(owner))
        c.wait(
            'all to know all nodes',
            lambda: all(known_node_names(c, n) == all_nodes for n in all_nodes),
        )
        c.wait_stable()
        c.cli(owner, 'group', 'move', 'web', gone, '--wait')
        c.wait('the new one to own the group', lambda: c.address_owners() == [gone])
    report(
        f'no reply lost, longest silence {longest_gap:.0f} ms; the new machine of that name runs '
        'the group'
    )


@pytest.mark.slow
def test_owner_removed(use_cluster):
    """The owner is removed while a client is being served. Invalid removals are rejected with a
    reason.
    """
    c = use_cluster(make_supervised_cluster(4))
    c.up()
    owner, w = wait_datapath_ready(c)
    command_node = other_node(c, owner)
    since = w.now()
    for name, message in (
        (command_node, 'cannot remove itself'),
        ('n9', 'there is no node n9'),
    ):
        refused = c.cli(command_node, 'node', 'remove', name, '--yes', check=False)
        check(refused.returncode == 1 and message in refused.stderr, refused)
    with FakeServiceManager(c):
        new_owner = remove_node(c, command_node, owner)
        check_single_owner(w, since, w.now())
        outage = w.outage_ms(since, w.now())
        check(outage < 3000, f'silent for {outage} ms')
        dead = next(n for n in c.names if n not in (command_node, new_owner))
        refused = c.cli(command_node, 'node', 'remove', dead, '--yes', check=False)
        check(refused.returncode and 'Two machines alone cannot' in refused.stderr, refused)
    report(f'the group moved in {outage:.0f} ms')


@pytest.mark.slow
def test_node_with_two_votes_is_removed_in_steps(use_cluster):
    """A node has so many votes that it cannot be removed in a single step. The command is rejected
    and does not stop the node.
    """
    c = use_cluster(make_supervised_cluster(4))
    old = c.more_of_node
    c.more_of_node = lambda n: 'votes = 2;' if n == 'n4' else old(n)
    c.up()
    wait_datapath_ready(c)
    refused = c.cli('n1', 'node', 'remove', 'n4', '--yes', check=False)
    check(refused.returncode == 1 and 'n4 has 2 votes' in refused.stderr, refused)
    check(not c.events('n1', 'request-received'), 'it was told to stop')
    c.more_of_node = old
    with FakeServiceManager(c):
        apply_config(c, 'n1', c.config_text('n1'))
        c.wait(
            'the other votes',
            lambda: all((c.status(n) or {}).get('votes_total') == 4 for n in c.names),
        )
        c.wait_stable()
        remove_node(c, 'n1', 'n4')


class SwitchableCluster(PoweredCluster):
    """A cluster whose nodes have BMCs, so that it supports both takeover modes."""

    takeover = 'lease'

    def config_text(self, node):
        arbiter = (
            f'; arbiter = "{self.address("c", 0)}"'
            if len(self.names) == 2 and self.takeover == 'lease'
            else ''
        )
        return (
            super()
            .config_text(node)
            .replace('takeover = "fence"', f'takeover = "{self.takeover}"{arbiter}')
        )


class SwitchableQdiskCluster(QdiskFencedCluster):
    takeover = 'lease'

    def config_text(self, node):
        return (
            super().config_text(node).replace('takeover = "fence"', f'takeover = "{self.takeover}"')
        )


def change_takeover(c, takeover):
    """Changes the takeover mode while a client is being served. Returns the longest gap between
    replies, in ms.
    """
    owner, w = wait_datapath_ready(c)
    c.takeover = takeover
    since = w.now()
    with FakeServiceManager(c) as manager:
        result = apply_config(c, other_node(c, owner), c.config_text(owner))
        c.wait('all daemons to restart', lambda: set(manager.started) == set(c.names))
        c.wait_stable()
    check(sorted(manager.started) == c.names, f'{manager.started} were started again: {result}')
    check(c.address_owners() == [owner], 'the group moved')
    check(not any(t > since for n in c.names for t in c.offs(n)), 'a node was switched off')
    check_single_owner(w, since, w.now())
    return check_no_request_lost(c, w, since)


@pytest.mark.slow
def test_takeover_changed(use_cluster):
    """Changes from leases to fencing and back. After each change the owner crashes, and the new
    mode governs the takeover.
    """
    c = use_cluster(SwitchableCluster(nodes=3))
    c.env['INVOCATION_ID'] = 'test'
    c.up()
    longest_gaps = [change_takeover(c, 'fence')]
    owner, since = c.address_owners()[0], c.watch.now()
    c.crash(owner)
    new_owner, fenced = check_fenced_takeover(c, owner, since)
    check_rejoin(c, owner, new_owner, since)
    longest_gaps.append(change_takeover(c, 'lease'))
    since = c.watch.now()
    c.crash(new_owner)
    c.wait('another node to serve', lambda: [n for n in c.address_owners() if n != new_owner])
    c.wait('its replies', lambda: c.watch.replies(c.watch.now() - 200000))
    check(
        not [t for t in c.offs(new_owner) if t > since], 'it was switched off, though leases decide'
    )
    leased = c.watch.outage_ms(since, c.watch.now())
    report(
        f'no reply lost, longest silence {max(longest_gaps):.0f} ms; then a failover by fencing '
        f'took {fenced:.0f} ms, '
        f'by leases {leased:.0f} ms'
    )


@pytest.mark.slow
@pytest.mark.parametrize('nodes', (2, 3))
def test_fencing_after_a_link_is_removed(use_cluster, nodes):
    """The last reply on the removed link must not count as a kernel that still answers (X29)."""
    c = use_cluster(PoweredCluster(nodes))
    c.env['INVOCATION_ID'] = 'test'
    c.heartbeat = [0, 1]
    owner = c.up().wait_stable()
    c.wait('both links', lambda: all(set(link_statuses(c, n)) == {'Normal'} for n in c.names))
    with FakeServiceManager(c):
        c.heartbeat = [0]
        apply_config(c, owner, c.config_text(owner))
        expected = ['Normal'] * (nodes - 1)
        c.wait('one link', lambda: all(link_statuses(c, n) == expected for n in c.names))
    c.crash(c.wait_stable())
    c.wait('a takeover', lambda: [n for n in c.address_owners() if n != owner])


def crash_unfenced(c):
    """Crashes the owner, checks that its peer takes over without fencing, and returns the outage in
    ms.
    """
    owner, since = c.address_owners()[0], c.watch.now()
    c.crash(owner)
    c.wait('the other one to serve', lambda: c.address_owners() == [other_node(c, owner)])
    c.wait('its replies', lambda: c.watch.replies(c.watch.now() - 200000))
    check(not [t for t in c.offs(owner) if t > since], 'it was switched off, though leases decide')
    return c.watch.outage_ms(since, c.watch.now())


@pytest.mark.slow
def test_takeover_changed_on_pair(use_cluster):
    """A two-node cluster changes from an arbiter to fencing and back. The arbiter then breaks the
    tie in a failover.
    """
    c = use_cluster(SwitchableCluster(nodes=2))
    c.env['INVOCATION_ID'] = 'test'
    c.up()
    longest_gap = max(change_takeover(c, takeover) for takeover in ('fence', 'lease'))
    outage = crash_unfenced(c)
    report(
        f'no reply lost, longest silence {longest_gap:.0f} ms; then a failover by the arbiter '
        f'took {outage:.0f} ms'
    )


def wait_qdisk_normal(c):
    c.wait('the quorum disk', lambda: all(c.disk(n).get('status') == 'Normal' for n in c.names))


@pytest.mark.slow
def test_member_change_with_quorum_disk(use_cluster):
    """A two-node cluster with a quorum disk gains a third node, changes a vote, and removes the
    node again. The disk then breaks the tie in a partition.
    """
    c = use_cluster(QdiskFipCluster(nodes=3))
    c.env['INVOCATION_ID'] = 'test'
    all_nodes, new = c.names, c.names[-1]
    c.names, all_groups = all_nodes[:-1], c.default_groups().replace(
        'accept_split_brain_risk = true;', ''
    )
    c.groups = all_groups.replace(f', "{new}"', '')
    c.up()
    owner, w = wait_datapath_ready(c)
    wait_qdisk_normal(c)
    c.names, c.groups = all_nodes, all_groups
    c.make_host(new)
    c.write_config(new)
    c.start_responder(new)
    c.start(new)
    since = w.now()
    with FakeServiceManager(c):
        apply_config(c, owner, c.config_text(owner))
        c.wait(
            'all to know all nodes',
            lambda: all(known_node_names(c, n) == all_nodes for n in all_nodes),
        )
        c.wait_stable()
        more = c.config_text(owner).replace(f'name = "{owner}";', f'name = "{owner}"; votes = 2;')
        for text, votes in ((more, 4), (c.config_text(owner), 3)):
            apply_config(c, owner, text)
            c.wait(
                'the other votes',
                lambda votes=votes: all(
                    (c.status(n) or {}).get('votes_total') == votes for n in c.names
                ),
            )
            c.wait_stable()
        check(remove_node(c, owner, new) == owner, 'the group moved')
    check_single_owner(w, since, w.now())
    longest_gap = check_no_request_lost(c, w, since)
    wait_qdisk_normal(c)
    since = w.now()
    c.block(other_node(c, owner))
    c.wait('the vote of the disk', lambda: c.disk(owner).get('vote') and c.status(owner)['quorate'])
    c.block(other_node(c, owner), False)
    check(c.wait_stable() == owner, 'the group moved')
    check_single_owner(w, since, w.now())
    report(
        f'no reply lost, longest silence {longest_gap:.0f} ms; then the disk decided in '
        f'{w.outage_ms(since, w.now()):.0f} ms'
    )


@pytest.mark.slow
def test_takeover_with_quorum_disk(use_cluster):
    """A two-node cluster with a quorum disk changes to fencing and back. The disk's vote then
    allows a failover.
    """
    c = use_cluster(SwitchableQdiskCluster())
    c.env['INVOCATION_ID'] = 'test'
    c.up()
    wait_qdisk_normal(c)
    longest_gap = max(change_takeover(c, takeover) for takeover in ('fence', 'lease'))
    wait_qdisk_normal(c)
    outage = crash_unfenced(c)
    report(
        f'no reply lost, longest silence {longest_gap:.0f} ms; then a failover took {outage:.0f} ms'
    )
