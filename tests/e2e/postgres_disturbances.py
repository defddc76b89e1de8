# SPDX-License-Identifier: GPL-3.0-or-later
"""Network outages and pauses for the PostgreSQL soak test (docs/design/parking.md).

Each function disturbs the cluster for about `seconds`, and repairs it. It returns whether the
primary must have continued. That depends on the measured duration, which is longer on a busy
machine.
"""
import contextlib
import signal
import threading
import time

import ledger
from disturbances import must_outlast_outage, must_outlast_pause
from lib import sh

# The timers that the status does not report, in seconds.
FIXED_TIMERS = {
    'grace period of a standby': 1,  # L41
    'wait for stragglers': 2,  # L34
    'standby_timeout': 3,
    'stall_timeout': 5,
    'wal_sender_timeout': 10,
}
LONG_TIMER = 5  # A longer timer is chosen less often, in proportion to its length.


def choose_duration(c):
    """Returns the name of a timer, and a duration in seconds that is close to that timer.

    Some timers begin with the disturbance, and others only when the lease has ended.
    """
    timers = {name: seconds for name, seconds in (FIXED_TIMERS | c.timers).items() if seconds}
    (name,) = c.random.choices(list(timers), [min(1, LONG_TIMER / s) for s in timers.values()])
    lease = c.timers['lease']
    if name in ('detection_time', 'lease'):
        return name, timers[name] * c.random.uniform(0.4, 1.3)
    return name, timers[name] + c.random.uniform(-0.4, lease + 0.3)


def set_blocked(c, nodes, is_blocked):
    """Like Cluster.block(), but for several nodes at the same moment."""
    ports = ''.join(f'link set dev p{node}-0 state {0 if is_blocked else 3}\n' for node in nodes)
    sh('bridge', '-n', c.ns('sw'), '-batch', '-', input=ports)


def disconnect(c, nodes, seconds):
    """Returns for how many seconds the nodes were cut off."""
    began = time.monotonic()
    set_blocked(c, nodes, True)
    time.sleep(seconds)
    set_blocked(c, nodes, False)
    return time.monotonic() - began


def pause(c, node, seconds):
    """Returns for how many seconds the node was paused.

    The supervisor stops first and continues last. It would otherwise find a suspended server (U45),
    which the pause of a whole machine never shows.
    """
    began = time.monotonic()
    c.send(node, 'holdfast', signal.SIGSTOP)
    c.send(node, '', signal.SIGSTOP)
    disconnect(c, [node], seconds)
    c.send(node, 'postgres', signal.SIGCONT)
    c.send(node, '', signal.SIGCONT)
    return time.monotonic() - began


def must_outlast_silence(c, node, lasted):
    """A silent primary may be replaced by a synchronous standby after failover_delay."""
    return node != c.primary or must_outlast_pause(
        lasted, c.timers['failover_delay'] or c.timers['detection_time'] / 2
    )


def disturb_network(c, node, seconds):
    return must_outlast_outage(disconnect(c, c.names, seconds), c.timers['park_timeout'])


def disturb_network_repeatedly(c, node, seconds):
    """The later outages begin while the nodes rejoin, or just after the group has resumed."""
    began = time.monotonic()
    disconnect(c, c.names, seconds)
    for _ in range(c.random.randint(1, 3)):
        time.sleep(c.random.uniform(0, 1.5))
        disconnect(c, c.names, c.timers['lease'] * c.random.uniform(0.5, 2))
    return must_outlast_outage(time.monotonic() - began, c.timers['park_timeout'])


def disturb_network_unevenly(c, node, seconds):
    """One node returns after the others, which may then replace it."""
    began = time.monotonic()
    set_blocked(c, [node], True)
    disconnect(c, [peer for peer in c.names if peer != node], seconds)
    late = disconnect(c, [node], c.random.uniform(0, 4))
    return must_outlast_outage(
        time.monotonic() - began, c.timers['park_timeout']
    ) and must_outlast_silence(c, node, late if seconds > 2 * c.timers['lease'] else seconds + late)


def disturb_one_link(c, node, seconds):
    return must_outlast_silence(c, node, disconnect(c, [node], seconds))


def disturb_by_pause(c, node, seconds):
    return must_outlast_silence(c, node, pause(c, node, seconds))


@contextlib.contextmanager
def stale_standbys(c):
    """Cuts the replication, so that commits are asynchronous and no standby can take over."""
    rule = 'iifname != lo tcp dport 5432 ip saddr != ' + c.address('c', 0) + ' drop'
    chain = 'add chain inet t i { type filter hook input priority 0; }'
    c.run_in(c.primary, 'nft', f'add table inet t; {chain}; add rule inet t i {rule}')
    c.wait(
        'asynchronous commits',
        lambda: c.mode == 'strict' or c.ask('SHOW synchronous_standby_names') == [''],
    )
    yield
    c.run_in(c.primary, 'nft', 'delete table inet t')


def disturb_network_without_standby(c, node, seconds):
    with stale_standbys(c):
        return disturb_network(c, node, seconds)


def disturb_by_pause_without_standby(c, node, seconds):
    """In strict mode the last standby stays in sync, and may take over (U25)."""
    with stale_standbys(c):
        lasted = pause(c, c.primary, seconds)
    if c.mode == 'strict':
        return must_outlast_silence(c, c.primary, lasted)
    return must_outlast_outage(lasted, c.timers['park_timeout'])


def disturb_switchover(c, node, seconds):
    c.cli(node, 'group', 'move', 'db', c.other(c.primary), check=False)
    time.sleep(c.random.random() * 0.4)
    disconnect(c, c.names, seconds)
    return False


DISTURBANCES = [step for name, step in dict(globals()).items() if name.startswith('disturb_')]


class StaleReads:
    """Asks each server for the row that was acknowledged last. A server that claims to be the
    primary and lacks that row has been replaced, and must not have answered (L40).
    """

    def __init__(self, c):
        self.found = []
        for node in c.PAIR:
            thread = threading.Thread(target=self.read, args=(c, node), daemon=True)
            c.ledger.threads.append(thread)
            thread.start()

    def read(self, c, node):
        while not c.ledger.ended.wait(0.05):
            with contextlib.suppress(OSError):
                ledger.enter_netns(c.ns(node))
                with contextlib.closing(ledger.Session(c.address(node, 0), 2)) as session:
                    while not c.ledger.ended.wait(0.05):
                        self.check_row(session, node, c.ledger.acknowledged[-1])

    def check_row(self, session, node, row):
        query = f'SELECT pg_is_in_recovery() OR EXISTS (SELECT FROM ledger WHERE n = {row[0]})'
        if session.ask(query) == ['f']:
            self.found.append(f'{node} lacked row {row[0]}, which {row[2]} had acknowledged')
