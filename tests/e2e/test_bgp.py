# SPDX-License-Identifier: GPL-3.0-or-later
"""Routed floating IPs with real BIRD and FRR, configured as in 'bgp.md' (docs/design/bgp.md)."""
import fcntl
import itertools
import re
import signal
import struct
import time
from pathlib import Path

import pytest

from lib import BIN, EXIT_HOT_RESTART, check_lost_requests, other_node
from routed_cluster import ADDRESSES, ROUTER, ROUTING_PROCESSES, TOLERANT_TIMERS, RoutedCluster

pytestmark = pytest.mark.root
slow = pytest.mark.slow
both_daemons = pytest.mark.parametrize('daemon', ['bird', 'frr'])
GUARD = {'holdfast-guard'}
WITHDRAWN = 'lease of this node has expired; removed'
UNSAFE_EDITS = {
    'bird': [('bfd on;', ''), ('restart off', 'restart on'), ('hold time 9;', '')],
    'frr': [
        ('bfd profile FAST', 'description x'),
        ('1 bfd\n', '1 description x\n'),
        ('restart-disable', 'restart'),
        ('timers bgp 1 9', ''),
    ],
}


@pytest.fixture
def start(use_cluster):
    """Returns a function that starts a cluster, and returns it with the owner of its group."""

    def start_cluster(daemon='bird', **options):
        c = use_cluster(RoutedCluster(daemon, **options)).up()
        c.wait_stable()
        wait_status(c, 'n1', 'healthy')
        owner = c.wait_owner()
        c.wait_served(owner)
        wait_guard_ready(c, owner)
        return c, owner

    return start_cluster


def wait_status(c, node, *texts):
    def shown():
        status = ' '.join(c.cli(node, 'status', check=False).stdout.split())
        return all(text in status for text in texts)

    c.wait(f'the status to say {texts}', shown)


def wait_takeover(c, old):
    new = c.wait_owner([n for n in c.names if n != old])
    c.wait_served(new)
    return new


def wait_guard_ready(c, node):
    """Waits for the lock that the guard takes once it has the lease and the addresses. The group
    can be online before that.
    """
    path = Path(c.dir, node, 'run/bgp-guard.lock')

    def locked():
        query = struct.pack('hhqqi4x', fcntl.F_WRLCK, 0, 0, 0, 0)  # struct flock
        with path.open('rb') as file:
            reply = fcntl.fcntl(file, fcntl.F_GETLK, query)
        return struct.unpack_from('h', reply)[0] != fcntl.F_UNLCK

    c.wait(f'the guard of {node} to be ready', lambda: path.exists() and locked())


def wait_barred(c, node):
    """Waits until all nodes, and thus the coordinator, know that clients cannot reach `node`."""
    row = {'node': node, 'reason': 'link'}
    for n in c.names:
        c.wait(f'{n} to bar {node}', lambda n=n: row in c.group(n, 'web')['unmet_prerequisites'])


def wait_guard_withdrew(c, node):
    """The guard's message distinguishes its work from the expiry of the address's lifetime."""
    log = Path(c.dir, f'{node}.log')
    for address in ADDRESSES:
        c.wait('the guard to withdraw', lambda a=address: f'{WITHDRAWN} {a} ' in log.read_text())


def move(c, node):
    c.wait(
        f'{node} to accept the group',
        lambda: not c.cli(node, 'group', 'move', 'web', node, '--wait', check=False).returncode,
    )
    c.wait_served(node)


def hot_restart(c, node):
    c.signal(node, signal.SIGUSR2, tree=False)
    assert c.agents[node].wait() == EXIT_HOT_RESTART
    c.start(node)
    c.wait_members(node, c.names)


def apply_config(c, node):
    """Applies the cluster's settings, and waits until every node has stored them."""
    edited = Path(c.dir, 'edited')
    edited.write_text(c.config_text(node))
    c.cli(node, 'config', 'apply', '--yes', '--stop-groups', str(edited))
    for n in c.names:
        file = Path(c.dir, n, 'conf')
        c.wait(f'{n} to store it', lambda f=file: c.extra in f.read_text())


def lifetimes(c, node):
    addresses = c.run_in(node, 'ip', 'addr', 'show', 'lo').stdout
    return [int(seconds) for seconds in re.findall(r'valid_lft (\d+)sec', addresses)]


def check_config(c):
    script = f'{c.own_mounts("n1")} {BIN}/holdfast config check {c.dir}/n1/conf 2>&1'
    return ' '.join(c.run_in('n1', 'sh', '-c', script).stdout.split())


def count_starts(c, node):
    return len(c.events(node, 'group-online'))


@slow
@pytest.mark.parametrize('daemon', ['bird', 'frr'])
def test_route_follows_move_hang_and_power_cut(start, daemon):
    c, owner = start(daemon, extra='stall_timeout = "1s";')
    owner = other_node(c, owner)
    move(c, owner)

    c.freeze(owner)
    successor = wait_takeover(c, owner)
    wait_guard_withdrew(c, owner)
    c.thaw(owner)
    c.wait_members(owner, c.names)
    c.wait_served(successor)

    c.power_off(successor)
    wait_takeover(c, successor)
    c.boot(successor)
    c.wait_members(successor, c.names)
    move(c, successor)


@slow
@pytest.mark.parametrize('kernel', ['auto', 'off'])
def test_killed_daemon_loses_route(start, kernel):
    groups = RoutedCluster.GROUPS.replace('"web";', '"web"; accept_split_brain_risk = true;')
    c, owner = start(groups=groups, extra=f'ebpf = "{kernel}";')
    c.kill_agent(owner)
    wait_takeover(c, owner)
    wait_guard_withdrew(c, owner)
    c.wait('the guard to exit', lambda: not c.pids(owner, GUARD))


@slow
def test_route_expires_without_daemon_and_guard(start):
    """BIRD must notice the expiry at once. It sees that of a route only at its next scan."""
    timers = (*TOLERANT_TIMERS, ('protocol device {}', 'protocol device { scan time 3600; }'))
    c, owner = start(extra='stall_timeout = "1s";', timers=timers)
    c.signal_processes(owner, GUARD, signal.SIGSTOP)
    c.freeze(owner)
    wait_takeover(c, owner)
    assert WITHDRAWN not in Path(c.dir, f'{owner}.log').read_text()


@slow
def test_dead_guard_is_replaced(start):
    c, owner = start(extra='stall_timeout = "1s";')
    (first,) = c.pids(owner, GUARD)
    c.signal_processes(owner, GUARD, signal.SIGKILL)
    c.wait('a new guard', lambda: set(c.pids(owner, GUARD)) - {first})
    wait_status(c, owner, 'healthy')
    c.freeze(owner)
    wait_guard_withdrew(c, owner)


@slow
def test_lifetimes_are_renewed_together_and_rarely(start):
    """Case env-11: ntpd rescans the addresses only after 2 s without any change."""
    c, owner = start()
    monitor = ['timeout', '12', 'ip', '-timestamp', '-oneline', 'monitor', 'address']
    output = c.run_in(owner, *monitor, check=False).stdout
    stamps = re.findall(r'Timestamp: (.*) (\d+) usec', output)
    times = [time.mktime(time.strptime(day)) + int(us) / 1e6 for day, us in stamps]
    assert len(times) >= 4 and max(b - a for a, b in zip(times, times[1:])) > 3, output
    assert len(times) <= 10, output


@slow
def test_clients_in_the_subnets_of_the_nodes(start):
    """Case env-6: an ICMP redirect would tie such a client to the node in its subnet."""
    c, owner = start()
    clients = [c.add_local_client(n) for n in c.names]
    for node in [*c.names, owner]:
        if c.wait_owner() != node:
            c.cli(node, 'group', 'move', 'web', node)
        c.wait_served(node)
        for client, address in itertools.product(clients, ADDRESSES):
            c.run_in(client, 'ping', '-c3', '-i0.1', '-w20', address)


@slow
@both_daemons
def test_reload_of_routing_daemon_keeps_sessions(start, daemon):
    """Case env-7. The commands are those of ExecReload= in the packages' units."""
    c, owner = start(daemon)
    changes = c.count_route_changes()
    for _ in range(2):
        c.run_routing(
            owner, 'birdc configure' if daemon == 'bird' else '/usr/lib/frr/frrinit.sh reload'
        )
        c.wait_sessions()
    wait_status(c, owner, 'healthy')
    assert c.count_route_changes() == changes and c.wait_owner() == owner


@slow
@both_daemons
def test_routine_work_keeps_route(start, daemon):
    c, owner = start(daemon, extra='stall_timeout = "1s";')
    watch = c.start_watch()
    c.wait('replies', watch.replies)
    since, changes = watch.now(), c.count_route_changes()

    c.extra = 'stall_timeout = "30s";'
    apply_config(c, owner)
    c.wait('the addresses to get a longer lifetime', lambda: min(lifetimes(c, owner)) > 20)
    c.freeze(owner)
    time.sleep(6)  # longer than the previous lifetime
    c.thaw(owner)
    hot_restart(c, owner)
    c.kill_agent(owner)
    c.start(owner)
    c.wait_members(owner, c.names)
    c.wait('the earlier guards to exit', lambda: len(c.pids(owner, GUARD)) == 1)

    assert c.count_route_changes() == changes
    check_lost_requests(c, watch, since, 2)
    c.wait_served(owner)


@slow
@both_daemons
def test_node_without_session_is_avoided(start, daemon):
    c, owner = start(daemon)
    deaf, healthy = (n for n in c.names if n != owner)
    c.ask_router(f'disable bgp{2 * c.number(deaf)}')  # only its IPv6 session
    wait_status(c, owner, 'degraded', deaf, 'has no established BGP session that exports IPv6')
    wait_barred(c, deaf)
    refusal = c.cli(owner, 'group', 'move', 'web', deaf, check=False)
    assert refusal.returncode and 'BGP session' in refusal.stderr

    c.kill_routing(owner)
    c.wait_served(healthy)
    wait_status(c, healthy, "neither BIRD nor FRR's bgpd is running")
    c.start_routing(owner)
    c.ask_router('enable all')
    wait_status(c, healthy, 'healthy')

    # FRR's bfdd keeps running, so only the hold time removes the route.
    c.signal_processes(healthy, {'bird', 'bgpd'}, signal.SIGSTOP)
    wait_status(c, wait_takeover(c, healthy), 'does not answer on /run/')


@slow
@both_daemons
def test_router_failure_stops_nothing(start, daemon):
    c, owner = start(daemon)
    starts = count_starts(c, owner)
    c.signal_processes(ROUTER, ROUTING_PROCESSES, signal.SIGSTOP)
    wait_status(c, owner, 'down', 'has no established BGP session')
    for node in c.names:
        hot_restart(c, node)
    wait_status(c, owner, 'down', 'has no established BGP session')
    c.extra = 'stall_timeout = "6s";'
    apply_config(c, owner)
    time.sleep(2)
    assert c.address_owners() == [owner]

    c.kill_routing(ROUTER)
    c.start_routing(ROUTER)
    wait_status(c, owner, 'healthy')
    c.wait_served(owner)
    assert count_starts(c, owner) == starts

    # A failover does not wait for the router, so that the service is ready when it returns.
    c.kill_routing(ROUTER)
    wait_status(c, owner, 'down', 'has no established BGP session')
    c.power_off(owner)
    c.wait_owner([n for n in c.names if n != owner])


@slow
@both_daemons
def test_filtered_address_moves(start, daemon):
    c, owner = start(daemon)
    if daemon == 'bird':
        file = c.file(owner, '/etc/bird/bird.conf')
        file.write_text(file.read_text().replace('192.0.2.0', '198.51.100.0'))
        c.run_routing(owner, 'birdc configure')
    else:
        rule = 'ip prefix-list FLOATING seq 5 deny any'
        c.run_routing(owner, f'vtysh -c configure -c "{rule}" -c end -c "clear bgp * soft out"')
    new = wait_takeover(c, owner)
    reason = f'no BGP session announces {ADDRESSES[0]}'
    c.wait('the event of the old owner', lambda: reason in c.cli(new, 'events').stdout)


@slow
@both_daemons
def test_standby_with_wrong_routing_configuration(start, daemon):
    c, owner = start(daemon)
    static, silent = (n for n in c.names if n != owner)
    if daemon == 'bird':
        route = f'protocol static {{ ipv6; route {ADDRESSES[1]}/128 blackhole; }}'
        c.edit_routing(static, ('protocol device {}', 'protocol device {} ' + route))
        c.edit_routing(silent, ('export where net ~ [ 192.0.2.0/24{32,32} ]', 'export none'))
    else:
        c.edit_routing(
            static,
            (' timers bgp', ' no bgp network import-check\n timers bgp'),
            ('ipv6 unicast\n', f'ipv6 unicast\n  network {ADDRESSES[1]}/128\n'),
        )
        policy = c.for_node('neighbor 10.0.1.1 prefix-list FLOATING out', silent)
        c.edit_routing(silent, (policy, ''))
    c.wait_sessions()
    wait_status(c, static, f'BGP announces {ADDRESSES[1]} from a node that does not hold it')
    wait_status(c, silent, 'no established BGP session that exports IPv4')
    wait_barred(c, silent)
    assert c.cli(owner, 'group', 'move', 'web', silent, check=False).returncode


@slow
def test_hung_zebra_keeps_group_and_bars_standby(start):
    c, owner = start('frr')
    standby = other_node(c, owner)
    starts = count_starts(c, owner)
    c.signal_processes(owner, {'zebra'}, signal.SIGSTOP)
    wait_status(c, owner, 'degraded', 'zebra daemon is not responding')
    time.sleep(2)  # longer than the grace period after which the group would move
    c.wait_served(owner)
    assert count_starts(c, owner) == starts
    c.signal_processes(owner, {'zebra'}, signal.SIGCONT)
    wait_status(c, owner, 'healthy')

    c.signal_processes(standby, {'zebra'}, signal.SIGSTOP)
    wait_status(c, owner, 'degraded', 'zebra daemon is not responding')
    wait_barred(c, standby)
    assert c.cli(owner, 'group', 'move', 'web', standby, check=False).returncode


@slow
def test_dead_zebra_is_reported_and_its_route_ends_with_the_repair(start):
    """bgpd goes on announcing an address that was removed while zebra was dead."""
    c, owner = start('frr')
    target = other_node(c, owner)
    c.signal_processes(owner, {'watchfrr'}, signal.SIGSTOP)
    c.signal_processes(owner, {'zebra'}, signal.SIGKILL)
    wait_status(c, owner, 'degraded', 'zebra daemon is not responding')
    c.wait_served(owner)
    c.cli(owner, 'group', 'move', 'web', target, '--wait')
    c.wait_routes(*sorted([owner, target]))
    wait_status(c, owner, f'still attracts the traffic for {ADDRESSES[0]}')
    wait_barred(c, owner)
    c.signal_processes(owner, {'watchfrr'}, signal.SIGCONT)
    c.wait_served(target)
    wait_status(c, target, 'healthy')


@slow
def test_addresses_added_and_removed_by_config_apply(use_cluster):
    local = '( { name = "lan"; resources = ( { type = "fip"; address = "10.0.1.99"; name = "ip"; '
    local += '} ); nodes = [ "n1" ]; } )'
    c = use_cluster(RoutedCluster(groups=local, extra='stall_timeout = "1s";')).up()
    c.wait_group('n1', 'lan')
    c.wait_forwarding()
    assert not c.pids('n1', GUARD)
    for groups in c.GROUPS, local, c.GROUPS:
        c.groups = groups
        apply_config(c, 'n1')
        if groups == local:
            c.wait_routes()
            c.wait('the helpers to exit', lambda: not c.pids('n1', GUARD | {'holdfast-bgp'}))
        else:
            c.wait_served(c.wait_owner())
    owner = c.wait_owner()
    wait_guard_ready(c, owner)
    c.freeze(owner)
    wait_guard_withdrew(c, owner)


@slow
@both_daemons
def test_config_check_reports_routing_daemon(use_cluster, daemon):
    c = use_cluster(RoutedCluster(daemon)).up(start=False)
    c.wait('a clean result', lambda: not re.search('cannot announce|BGP session', check_config(c)))
    c.edit_routing('n1', *UNSAFE_EDITS[daemon])
    warnings = 'has no working BFD session', 'uses graceful restart', 'has a hold time of'
    c.wait('two of each warning', lambda: list(map(check_config(c).count, warnings)) == [2, 2, 2])
    c.kill_routing(ROUTER)
    remedy = 'birdc show protocols' if daemon == 'bird' else 'show bgp neighbors'
    c.wait('the missing session to be reported', lambda: remedy in check_config(c))
    c.kill_routing('n1')
    assert "neither BIRD nor FRR's bgpd is running. Run systemctl enable" in check_config(c)


@slow
def test_default_graceful_restart_of_frr_is_reported(use_cluster):
    """With both daemons' defaults, the route of a hung bgpd outlasts its session, despite BFD."""
    c = use_cluster(RoutedCluster('frr')).up(start=False)
    c.edit_routing(ROUTER, ('graceful restart off;', ''))
    c.edit_routing('n1', (' bgp graceful-restart-disable\n', ''))
    c.wait_sessions()
    for node in 'n1', 'n2':
        c.ip(node, f'addr add {ADDRESSES[0]}/32 dev lo')
    c.wait('two routes', lambda: c.announcers(ADDRESSES[0]) == ['n1', 'n2'])
    warnings = check_config(c).count('Set "bgp graceful-restart-disable"')
    for node in 'n1', 'n2':
        c.signal_processes(node, {'watchfrr', 'bgpd'}, signal.SIGSTOP)
    c.wait('the sessions to end', lambda: c.ask_router('show protocols').count('Established') == 2)
    c.wait('only the stale route of n1', lambda: c.announcers(ADDRESSES[0]) == ['n1'])
    time.sleep(2)
    assert c.announcers(ADDRESSES[0]) == ['n1'] and warnings == 2


@slow
def test_reloading_bird_changes_no_route(start):
    """`birdc configure` undoes `disable` and `enable`, so the routes must not depend on those."""
    c, owner = start(extra='stall_timeout = "1s";')

    def reload_all():
        changes = c.count_route_changes()
        for node in c.names:
            assert 'Reconfigured' in c.run_routing(node, 'birdc configure').stdout
        time.sleep(2)
        assert c.count_route_changes() == changes

    reload_all()
    c.wait_served(owner)
    c.freeze(owner)
    successor = wait_takeover(c, owner)
    reload_all()
    c.wait_served(successor)


@slow
def test_frr_without_neighbours_is_not_eligible(start):
    """FRR reports success for these queries, with a warning in the place of the data."""
    c, owner = start('frr')
    lonely, empty = (n for n in c.names if n != owner)
    removals = c.for_node('-c "no neighbor 10.0.1.1" -c "no neighbor fd00:1::1"', lonely)
    c.run_routing(lonely, f'vtysh -c configure -c "router bgp 65001" {removals}')
    c.run_routing(empty, 'vtysh -c configure -c "no router bgp 65001"')
    for node in lonely, empty:
        wait_status(c, node, 'FRR has no established BGP session')
        wait_barred(c, node)
