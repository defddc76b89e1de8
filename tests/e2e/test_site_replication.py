# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests volume replication between two sites: pairing, the initial sync, switchover and back, the
loss of a site, and split brain.
"""
import os
import time

import pytest

from lib import Varlink, check, report, sh
from test_sites import check_rejected, wait_site_state
from test_volumes import VolumeCluster, start_cluster
from trouble import find_manager

pytestmark = [pytest.mark.root, pytest.mark.slow]

# A long timeout in seconds, because setting up the replication takes about twenty DRBD and LVM
# commands.
REPLICATION_TIMEOUT_S = 240


class Site(VolumeCluster):
    """A cluster with its own name and site address."""

    NAME = 'tokyo'
    MORE = ''  # additional keys of the `site` section

    def __init__(self, **kw):
        super().__init__(
            more=f'site = {{ address = "10.{self.NET}.0.1"; start_wait = "10s"; {self.MORE}}};',
            groups='( )',
            **kw,
        )

    def config_text(self, node):
        return super().config_text(node).replace('name = "e2e"', f'name = "{self.NAME}"')

    def pair(self, node='', name='db'):
        v = self.volume(node or self.names[2], name)
        return v and v['pair']

    def wait_pair(self, name='db', node='', **wanted):
        def so():
            pair = self.pair(node, name) or {}
            return all(pair.get(k) == v for k, v in wanted.items()) and pair

        return self.wait(
            f'the pair of {name} at {self.NAME} to be {wanted}', so, REPLICATION_TIMEOUT_S
        )

    def owner(self, name='db'):
        return self.wait_group(self.names[2], name)['current']

    def nodes_with_device(self):
        """Returns the nodes on which the volume's device is available to services."""
        return [n for n, node in self.drbd.nodes.items() if 'holdfast-db' in node.tops]

    def wait_device(self):
        node = self.wait(f'{self.NAME} to use it', self.nodes_with_device, REPLICATION_TIMEOUT_S)[0]
        link = f'/proc/{self.daemon_pid(node)}/root/dev/holdfast/volume/db'
        self.wait('the link to the device', lambda: os.path.lexists(link))
        return node

    def is_in_sync(self, node):
        with self.drbd.lock:
            return [
                r.resync
                for r in self.drbd.nodes[node].resources.values()
                if r.name.endswith('-site')
            ] == ['Established']

    def write(self, node, name, data):
        """Writes data, and waits until an in-sync remote site has it. The wait is needed because
        the fake DRBD, unlike the real one, replicates with a short delay.
        """
        super().write(node, name, data)
        with self.drbd.lock:
            for r in self.drbd.nodes[node].resources.values():
                if r.name.endswith('-site') and r.resync == 'Established':
                    r.settle()


class Osaka(Site):
    NAME = 'osaka'
    STEM = 'm'
    NET = 94


class SitePair:
    """Two paired sites, each with a volume named db."""

    SITES = Site, Osaka

    def connect(self):
        """Starts two independent clusters and connects their networks."""
        self.here, self.there = self.both = self.SITES[0](), self.SITES[1]()
        for c in self.both:
            start_cluster(c)
        here, there = self.both
        sh(
            'ip',
            '-n',
            here.ns('sw'),
            'link',
            'add',
            'wan',
            'type',
            'veth',
            'peer',
            'name',
            'wan',
            'netns',
            there.ns('sw'),
        )
        for c in self.both:
            sh('ip', '-n', c.ns('sw'), 'link', 'set', 'wan', 'master', 'br0', 'up')
            self.route(c)

    def __enter__(self):
        self.connect()
        here, there = self.both
        there.cli('m3', 'site', 'pair', there.key(here.cli('n3', 'site', 'pair').stdout))
        for c in self.both:
            c.cli(c.names[2], 'volume', 'create', 'db', '8M', '--thin', '--wait')
        here.write(here.owner(), 'db', b'one')
        return self

    def route(self, c, names=None):
        other = self.there if c is self.here else self.here
        for n in names or c.names:
            sh('ip', '-n', c.ns(n), 'route', 'add', f'10.{other.NET}.0.0/24', 'dev', 'eth0')

    def __exit__(self, *_):
        for c in self.both:
            c.close()

    def cut(self, cut=True):
        sh('ip', '-n', self.here.ns('sw'), 'link', 'set', 'wan', 'down' if cut else 'up')

    def deafen(self, deaf=True):
        """Blocks the inter-site traffic of the second site's coordinator (its first node) only."""
        c = self.there
        rules = ''.join(
            f'{way} "p{c.names[0]}-0" tcp {end} 7412 drop; '
            for way in ('iifname', 'oifname')
            for end in ('sport', 'dport')
        )
        sh(
            'ip',
            'netns',
            'exec',
            c.ns('sw'),
            'nft',
            '-f',
            '-',
            input=f"""table bridge deaf
delete table bridge deaf
table bridge deaf {{ chain dropped {{ type filter hook forward priority 0; \
{rules if deaf else ''}}}; }}
""",
        )

    def pair(self):
        key = self.here.cli('n3', 'volume', 'pair', 'db').stdout.strip()
        check_rejected(
            self.there, 'm3', 'volume', 'pair', 'db', self.there.key(key), words='add --overwrite'
        )
        self.there.cli('m1', 'volume', 'pair', 'db', self.there.key(key), '--overwrite', '--wait')
        check_rejected(
            self.there, 'm3', 'volume', 'pair', 'none', self.there.key(key), words='been used'
        )
        self.wait_active()

    def wait_active(self):
        self.here.wait(
            'both sites to know which of them has it in use',
            lambda: self.agree() and not time.sleep(1) and self.agree(),
            REPLICATION_TIMEOUT_S,
        )

    def agree(self):
        """Returns whether both sites report active replication, with exactly one source."""
        here, there = (c.pair() or {} for c in self.both)
        return (
            here.get('state') == there.get('state') == 'active'
            and here['source'] != there['source']
        )


def test_site_replication(use_cluster):
    """A volume is replicated to another site and switched over and back, even while daemons are
    killed.
    """
    p = use_cluster(SitePair())
    p.pair()
    here, there = p.both
    check(not there.nodes_with_device(), 'the copy can be written')
    here.cli('n3', 'volume', 'switch', 'db', '--wait')
    owner = there.wait_device()
    check(
        not here.nodes_with_device() and there.read(owner, 'db') == b'one',
        'it has other data there',
    )
    there.write(owner, 'db', b'two')
    p.wait_active()

    there.cli('m3', 'volume', 'switch', 'db')
    for c in p.both:
        owner = c.owner()
        c.kill_agent(owner)
        c.start(owner)
    owner = here.wait_device()
    check(
        not there.nodes_with_device() and here.read(owner, 'db') == b'two',
        'it has other data at home',
    )
    p.wait_active()

    here.cli('n1', 'volume', 'pair', 'db', '--mode', 'SnapshotsOnly')
    for c in p.both:
        c.wait_pair(state='idle')
    here.write(owner, 'db', b'three')
    here.cli('n1', 'volume', 'snapshot', 'db', 'monday', '--wait')
    there.wait(
        'the other site to keep it',
        lambda: 'monday' in [s['name'] for s in there.volume('m1', 'db')['snapshots']],
    )
    there.wait_pair(state='idle')
    check_rejected(there, 'm1', 'volume', 'switch', 'db', words='--mode Async')
    there.cli('m1', 'volume', 'pair', 'db', '--mode', 'Sync')
    p.wait_active()
    check(here.pair()['mode'] == 'Sync', 'the mode is not changed there')

    here.cli('n1', 'volume', 'pause', 'db')
    there.wait_pair(state='paused', paused='there')
    here.cli('n2', 'volume', 'resume', 'db')
    p.wait_active()
    here.cli('n1', 'volume', 'unpair', 'db', '--yes')
    there.cli('m1', 'volume', 'unpair', 'db', '--yes')
    check(there.read(there.wait_device(), 'db') == b'three', 'the copy is lost')


def check_forced_switch_asks_peer(p):
    """Forces a switchover from a node that cannot reach the other site, although replication
    between the sites still works. The cluster must ask the other site to hand over, and must not
    take the volume by force.
    """
    here, there = p.both
    if there.owner() == 'm1':
        there.cli('m3', 'group', 'move', 'db', 'm2', '--wait')
        p.wait_active()
    p.deafen()
    wait_site_state(there, 'm1', 'disconnected')
    there.cli('m1', 'volume', 'switch', 'db', '--accept-data-loss', '--wait')
    check(
        there.read(there.wait_device(), 'db') == b'one' and not here.nodes_with_device(),
        'both sites use it',
    )
    check(
        not any(
            c.events(n, kind)
            for c in p.both
            for n in c.names
            for kind in ('pair-forced', 'pair-split')
        ),
        'a site that is there was overruled',
    )
    p.deafen(False)
    p.wait_active()


def test_site_replication_cut(use_cluster):
    """A link cut during a switchover leaves one active site. A forced switchover then causes split
    brain, which is resolved.
    """
    p = use_cluster(SitePair())
    p.pair()
    here, there = p.both
    check_forced_switch_asks_peer(p)
    here.cli('n3', 'volume', 'switch', 'db')
    p.cut()
    here.wait(
        'one of them to use it', lambda: here.nodes_with_device() or there.nodes_with_device()
    )
    check(not (here.nodes_with_device() and there.nodes_with_device()), 'both use it')
    p.cut(False)
    p.wait_active()
    source, replica = (here, there) if here.pair()['source'] else (there, here)

    p.cut()
    source.wait_pair(state='disconnected')
    source.write(source.wait_device(), 'db', b'ours')
    replica.wait_pair(state='disconnected')
    check_rejected(replica, replica.names[0], 'volume', 'switch', 'db', words='--accept-data-loss')
    replica.cli(replica.names[0], 'volume', 'switch', 'db', '--accept-data-loss', '--wait')
    owner = replica.wait_device()
    check(replica.read(owner, 'db') == b'one', 'it is not the last state')
    replica.write(owner, 'db', b'theirs')
    p.cut(False)
    for c in p.both:
        c.wait_pair(state='split')
        check(c.nodes_with_device(), 'it was stopped')
    source.cli(source.names[0], 'volume', 'heal', 'db', '--keep', replica.NAME, '--wait')
    p.wait_active()
    check(
        not source.nodes_with_device() and replica.read(replica.wait_device(), 'db') == b'theirs',
        'the wrong data were kept',
    )


def test_site_replication_site_lost(use_cluster):
    """After a site is lost, the other takes over by command. The lost site returns as the
    replica."""
    p = use_cluster(SitePair())
    p.pair()
    here, there = p.both
    here.kill_agent('n3')
    owner = here.wait_device()
    # The first site is asked to hand over, but is lost before it can reply.
    there.cli('m2', 'volume', 'switch', 'db', '--accept-data-loss')
    # Power off all storage nodes, so that none can briefly take the volume over.
    for n in [owner, *(n for n in here.drbd.nodes if n != owner)]:
        here.power_off(n)
    owner = there.wait_device()
    check(there.read(owner, 'db') == b'one', 'data are lost')
    there.write(owner, 'db', b'two')
    for n in here.names:
        if n in here.drbd.nodes:
            here.boot(n)
            p.route(here, [n])
        else:
            here.start(n)
    for n in here.names:
        here.wait_members(n, here.names)
    p.wait_active()
    check(not here.nodes_with_device() and there.nodes_with_device(), 'the old site uses it')


def test_failover_waits_for_remote_site(use_cluster):
    """With `--on-disconnect wait`, a local failover also waits for the other site, and continues
    when the link returns.
    """
    p = use_cluster(SitePair())
    p.pair()
    here, there = p.both
    here.cli('n3', 'volume', 'pair', 'db', '--mode', 'Sync', '--on-disconnect', 'wait')
    there.wait_pair(on_disconnect='wait', mode='Sync')
    p.wait_active()
    owner = here.wait_device()
    standby = next(n for n in here.drbd.nodes if n != owner)
    p.cut()
    here.power_off(owner)
    here.wait_pair(state='disconnected')
    check(not here.nodes_with_device(), 'it did not wait')
    p.cut(False)
    check(here.wait_device() == standby and here.read(standby, 'db') == b'one', 'data are lost')


def add_volume_service(c, more=''):
    """Configures a group with a service that depends on the volume."""
    c.make_service()
    hosts = ', '.join(f'"{n}"' for n in c.drbd.nodes)
    c.groups = (
        f'( {{ name = "data"; {more} nodes = [ {hosts} ]; accept_split_brain_risk = true; '
        'resources = ( '
        f'{{ type = "volume"; name = "disk"; volume = "db"; }}, '
        f'{c.service("app", depends="disk")} ); }} )'
    )
    new = f'{c.dir}/new.conf'
    with open(new, 'w', encoding='utf-8') as f:
        f.write(c.config_text(c.names[0]))
    c.cli(c.names[0], 'config', 'apply', new, '--yes', '--stop-groups')


def add_active_site_service(p):
    """Configures the service for the active site only, and promotes the first site."""
    here, _ = p.both
    for c in p.both:
        add_volume_service(c, 'site = "active";')
    here.wait(
        'the other site to be heard again',
        lambda: here.cli('n3', 'site', 'promote', '--wait', check=False).returncode == 0,
        REPLICATION_TIMEOUT_S,
    )
    here.wait('the program to run', lambda: here.running('app'))
    return p.both


def test_service_runs_only_on_source_site(use_cluster):
    """Both sites have the same group. Its service runs only on the site where the volume is
    active."""
    p = use_cluster(SitePair())
    here, there = p.both
    for c in p.both:
        add_volume_service(c)
        c.wait('the program to run', lambda c=c: c.running('app'))
    key = here.cli('n3', 'volume', 'pair', 'db').stdout.strip()
    check_rejected(
        there,
        'm3',
        'volume',
        'pair',
        'db',
        there.key(key),
        '--overwrite',
        words='holdfast group stop data',
    )
    there.cli('m3', 'group', 'stop', 'data', '--wait')
    there.cli('m3', 'volume', 'pair', 'db', there.key(key), '--overwrite')
    there.cli('m3', 'group', 'start', 'data')
    p.wait_active()
    check(here.running('app') and not there.running('app'), 'it runs at the wrong site')
    there.wait_group('m3', 'data')
    for c in p.both:
        c.wait(
            f'{c.NAME} to be healthy',
            lambda c=c: c.cli(c.names[2], 'status', check=False).returncode == 0,
        )
    source, replica = p.both
    for _ in range(2):
        source.cli(source.names[0], 'volume', 'switch', 'db', '--wait')
        replica.wait('its program to run', lambda c=replica: c.running('app'))
        check(not source.running('app'), 'it runs at both sites')
        p.wait_active()
        source, replica = replica, source
    owner = here.running('app')[0]
    here.power_off(owner)
    here.wait('the other node to have it', lambda: [n for n in here.running('app') if n != owner])
    check(not there.running('app'), 'it runs at both sites')


def test_replica_is_usable_after_unpairing(use_cluster):
    """After unpairing, the replica becomes usable. Its file system is mounted only once the volume
    has a device.
    """
    p = use_cluster(SitePair())
    here, there = p.both
    # Create the file system first, so that the initial sync includes it.
    here.within(here.owner(), 'mkfs.ext4 -q /dev/holdfast/volume/db')
    p.pair()
    directory = f'{there.dir}/srv'
    os.makedirs(directory)
    there.groups = (
        f'( {{ name = "app"; nodes = [ "m1", "m2" ]; resources = ( {{ type = "volume"; name = '
        f'"disk"; volume = "db"; }}, '
        f'{{ type = "disk"; name = "files"; device = "/dev/holdfast/volume/db"; mount_point = '
        f'"{directory}"; depends = "disk"; }} ); }} )'
    )
    with open(f'{there.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(there.config_text('m1'))
    there.cli('m1', 'config', 'apply', f.name, '--yes', '--stop-groups')
    owner = there.wait_group('m3', 'app')['current']
    p.wait_active()
    there.cli('m3', 'volume', 'unpair', 'db', '--yes', '--wait')
    there.wait(
        'the file system', lambda: os.path.ismount(f'/proc/{there.tree(owner)[0]}/root{directory}')
    )
    check(not there.events(owner, 'resource-start-failed'), 'it was started too early')
    report(f'mounted on {owner}')


def test_volume_follows_site_role(use_cluster):
    """If a group runs only on the active site, its volume moves with the active role, both in a
    switchover and after the loss of a site (docs/design/sites.md, Z10).
    """
    p = use_cluster(SitePair())
    here, there = add_active_site_service(p)
    there.cli(
        'm1',
        'volume',
        'pair',
        'db',
        there.key(here.cli('n3', 'volume', 'pair', 'db').stdout),
        '--overwrite',
        '--wait',
    )
    p.wait_active()
    for source, replica, data in ((here, there, b'two'), (there, here, b'six')):
        source.write(source.wait_device(), 'db', data)
        replica.cli(replica.names[2], 'site', 'promote', '--wait')
        replica.wait(
            'its program to run', lambda c=replica: c.running('app'), REPLICATION_TIMEOUT_S
        )
        check(not source.running('app') and not source.nodes_with_device(), 'it runs at both sites')
        check(replica.read(replica.wait_device(), 'db') == data, 'it has other data there')
        p.wait_active()
    here.kill_agent('n3')
    for n in list(here.drbd.nodes):
        here.power_off(n)
    wait_site_state(there, 'm2', 'disconnected')
    # The command is rejected while any node still considers the other site reachable.
    promote = ('m3', 'site', 'promote', '--accept-data-loss', '--wait')
    there.wait(
        'the other site to be given up',
        lambda: there.cli(*promote, check=False).returncode == 0,
        REPLICATION_TIMEOUT_S,
    )
    there.wait(
        'the program to run at the site that is left',
        lambda: there.running('app'),
        REPLICATION_TIMEOUT_S,
    )
    check(there.read(there.wait_device(), 'db') == b'six', 'data are lost')


def test_incomplete_replica_is_not_used(use_cluster):
    """The active site is lost during the initial sync. The other site becomes active, but does not
    use the incomplete replica.
    """
    p = use_cluster(SitePair())
    here, there = add_active_site_service(p)
    here.drbd.resync_s = 600
    there.cli(
        'm1',
        'volume',
        'pair',
        'db',
        there.key(here.cli('n3', 'volume', 'pair', 'db').stdout),
        '--overwrite',
    )
    there.wait_pair(state='syncing')
    if there.wait_group('m3', 'data')['current'] != 'm2':
        there.cli('m3', 'group', 'move', 'data', 'm2', '--wait')
        there.wait_pair(state='syncing')
    p.cut()
    wait_site_state(there, 'm2', 'disconnected')
    promote = ('m3', 'site', 'promote', '--accept-data-loss')
    there.wait(
        'the other site to be given up',
        lambda: there.cli(*promote, check=False).returncode == 0,
        REPLICATION_TIMEOUT_S,
    )
    there.wait(
        'the role',
        lambda: 'active' in there.cli('m1', 'site', 'status', check=False).stdout,
        REPLICATION_TIMEOUT_S,
    )
    there.wait_pair(state='disconnected')
    check(not there.nodes_with_device() and not there.pair()['source'], 'a half copy counts')
    here.drbd.resync_s = 0.05
    p.deafen()
    p.cut(False)
    there.wait_pair(state='active')
    # Wait, so that the test would notice a wrong takeover from a site that is only unreachable.
    time.sleep(2)
    check(not there.pair()['source'], 'a site that is there was overruled')
    p.deafen(False)
    there.wait(
        'the program to run with all data', lambda: there.running('app'), REPLICATION_TIMEOUT_S
    )
    check(not here.running('app'), 'it runs at both sites')
    check(there.read(there.wait_device(), 'db') == b'one', 'data are lost')
    here.wait('the device to go, which nobody uses any more', lambda: not here.nodes_with_device())
    # The active site must ask the returning site for its data, and must not take the volume by
    # force.
    for c in p.both:
        false = [
            e for n in c.names for kind in ('pair-split', 'pair-forced') for e in c.events(n, kind)
        ]
        check(not false, f'{c.NAME} was alarmed for nothing: {false}')


def running_jobs(c):
    """Returns the pids of the managers' long-running jobs. Processes that answer queries are left
    out; they last only milliseconds.
    """

    def questions():
        managers = [str(pid) for n in c.names if (pid := find_manager(c.agents[n].pid))]
        return set(sh('pgrep', '--parent', ','.join(managers), check=False).stdout.split())

    first = questions()
    time.sleep(1)
    return first & questions()


def test_delayed_takeover_asks_returned_site(use_cluster):
    """A site becomes active during a link cut, but its volume takeover must wait for another
    configuration change.

    The other site returns in the meantime. The active site must then ask for the newer data instead
    of taking the volume by force (Y7).
    """
    p = use_cluster(SitePair())
    here, there = add_active_site_service(p)
    there.cli(
        'm1',
        'volume',
        'pair',
        'db',
        there.key(here.cli('n3', 'volume', 'pair', 'db').stdout),
        '--overwrite',
        '--wait',
    )
    p.wait_active()
    with Varlink(there.socket('m1')) as first:
        there.wait('our turn', lambda: 'error' not in first.call('ConfigReserve', id='first'))
        p.cut()
        there.wait_pair(state='disconnected')
        here.write(here.wait_device(), 'db', b'two')
        promote = ('m3', 'site', 'promote', '--accept-data-loss')
        there.wait(
            'the other site to be given up',
            lambda: there.cli(*promote, check=False).returncode == 0,
            REPLICATION_TIMEOUT_S,
        )
        waiting = there.wait(
            'the order to wait', lambda: running_jobs(there), REPLICATION_TIMEOUT_S
        )
        p.cut(False)
        for n in there.names:
            wait_site_state(there, n, 'connected')
    there.wait('the order to end', lambda: not waiting & running_jobs(there))
    there.wait('the program to run', lambda: there.running('app'), REPLICATION_TIMEOUT_S)
    check(
        not any(there.events(n, 'pair-forced') for n in there.names),
        'a site that is back was overruled',
    )
    p.wait_active()
    check(there.read(there.wait_device(), 'db') == b'two', 'data are lost')
    check(not here.running('app'), 'it runs at both sites')
