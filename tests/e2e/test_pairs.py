# SPDX-License-Identifier: GPL-3.0-or-later
"""Volumes of two sites: paired, copied, used at the other one and back; a site that is lost, and a split."""
import os
import time

import pytest

from lib import Varlink, check, report, sh
from test_sites import refused, wait_state
from test_volumes import Volumes, ready
from trouble import find_manager

pytestmark = [pytest.mark.root, pytest.mark.slow]

PATIENCE = 240  # a pair takes some twenty commands of DRBD and LVM to begin, each a process


class Site(Volumes):
    """A cluster with a name and an address of its own."""
    NAME = 'tokyo'
    MORE = ''  # of the section site

    def __init__(self, **kw):
        super().__init__(more=f'site = {{ address = "10.{self.NET}.0.1"; start_wait = "10s"; {self.MORE}}};', groups='( )', **kw)

    def config_text(self, node):
        return super().config_text(node).replace('name = "e2e"', f'name = "{self.NAME}"')

    def pair(self, node='', name='db'):
        v = self.volume(node or self.names[2], name)
        return v and v['pair']

    def wait_pair(self, name='db', node='', **wanted):
        def so():
            pair = self.pair(node, name) or {}
            return all(pair.get(k) == v for k, v in wanted.items()) and pair
        return self.wait(f'the pair of {name} at {self.NAME} to be {wanted}', so, PATIENCE)

    def owner(self, name='db'):
        return self.wait_group(self.names[2], name)['current']

    def used_on(self):
        """Nodes where programs can use it."""
        return [n for n, node in self.drbd.nodes.items() if 'holdfast-db' in node.tops]

    def wait_used(self):
        return self.wait(f'{self.NAME} to use it', self.used_on, PATIENCE)[0]

    def in_step(self, node):
        with self.drbd.lock:
            return [r.resync for r in self.drbd.nodes[node].resources.values() if r.name.endswith('-site')] == ['Established']

    def write(self, node, name, data):
        """It has returned when the other site has them, if that is in sync: the stand-in copies them a moment later, DRBD does not."""
        super().write(node, name, data)
        with self.drbd.lock:
            for r in self.drbd.nodes[node].resources.values():
                if r.name.endswith('-site') and r.resync == 'Established':
                    r.settle()


class Osaka(Site):
    NAME = 'osaka'
    STEM = 'm'
    NET = 94


class Pair:
    """Volume db at both sites."""
    SITES = Site, Osaka

    def connect(self):
        """Two clusters that know nothing of each other."""
        self.here, self.there = self.both = self.SITES[0](), self.SITES[1]()
        for c in self.both:
            ready(c)
        here, there = self.both
        sh('ip', '-n', here.ns('sw'), 'link', 'add', 'wan', 'type', 'veth', 'peer', 'name', 'wan', 'netns', there.ns('sw'))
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
        """The first node of the second site, which decides there, does not hear the other site. Its other nodes do."""
        c = self.there
        rules = ''.join(f'{way} "p{c.names[0]}-0" tcp {end} 7412 drop; ' for way in ('iifname', 'oifname') for end in ('sport', 'dport'))
        sh('ip', 'netns', 'exec', c.ns('sw'), 'nft', '-f', '-', input=f"""table bridge deaf
delete table bridge deaf
table bridge deaf {{ chain dropped {{ type filter hook forward priority 0; {rules if deaf else ''}}}; }}
""")

    def pair(self):
        key = self.here.cli('n3', 'volume', 'pair', 'db').stdout.strip()
        refused(self.there, 'm3', 'volume', 'pair', 'db', self.there.key(key), words='add --overwrite')
        self.there.cli('m1', 'volume', 'pair', 'db', self.there.key(key), '--overwrite', '--wait')
        refused(self.there, 'm3', 'volume', 'pair', 'none', self.there.key(key), words='used already')
        self.wait_active()

    def wait_active(self):
        self.here.wait('both sites to know which of them has it in use', lambda: self.agree() and not time.sleep(1) and self.agree(), PATIENCE)

    def agree(self):
        """One of them may have yet to hear the last word of the other."""
        here, there = (c.pair() or {} for c in self.both)
        return here.get('state') == there.get('state') == 'active' and here['source'] != there['source']


def test_site_replication(use_cluster):
    """A volume is copied to another site, used there, and back; agents that are killed meanwhile change nothing."""
    p = use_cluster(Pair())
    p.pair()
    here, there = p.both
    check(not there.used_on(), 'the copy can be written')
    here.cli('n3', 'volume', 'switch', 'db', '--wait')
    owner = there.wait_used()
    check(not here.used_on() and there.read(owner, 'db') == b'one', 'it has other data there')
    there.write(owner, 'db', b'two')
    p.wait_active()

    there.cli('m3', 'volume', 'switch', 'db')
    for c in p.both:
        owner = c.owner()
        c.kill_agent(owner)
        c.start(owner)
    owner = here.wait_used()
    check(not there.used_on() and here.read(owner, 'db') == b'two', 'it has other data at home')
    p.wait_active()

    here.cli('n1', 'volume', 'pair', 'db', '--mode', 'SnapshotsOnly')
    for c in p.both:
        c.wait_pair(state='idle')
    here.write(owner, 'db', b'three')
    here.cli('n1', 'volume', 'snapshot', 'db', 'monday', '--wait')
    there.wait('the other site to keep it', lambda: 'monday' in [s['name'] for s in there.volume('m1', 'db')['snapshots']])
    there.wait_pair(state='idle')
    refused(there, 'm1', 'volume', 'switch', 'db', words='--mode Async')
    there.cli('m1', 'volume', 'pair', 'db', '--mode', 'Sync')
    p.wait_active()
    check(here.pair()['mode'] == 'Sync', 'the mode is not changed there')

    here.cli('n1', 'volume', 'pause', 'db')
    there.wait_pair(state='paused', paused='there')
    here.cli('n2', 'volume', 'resume', 'db')
    p.wait_active()
    here.cli('n1', 'volume', 'unpair', 'db', '--yes')
    there.cli('m1', 'volume', 'unpair', 'db', '--yes')
    check(there.read(there.wait_used(), 'db') == b'three', 'the copy is lost')


def overruled_by_deaf(p):
    """A node that does not hear the other site is told to do without it, while the data of that site arrive: it is asked all the same."""
    here, there = p.both
    if there.owner() == 'm1':
        there.cli('m3', 'group', 'move', 'db', 'm2', '--wait')
        p.wait_active()
    p.deafen()
    wait_state(there, 'm1', 'disconnected')
    there.cli('m1', 'volume', 'switch', 'db', '--accept-data-loss', '--wait')
    check(there.read(there.wait_used(), 'db') == b'one' and not here.used_on(), 'both sites use it')
    check(not any(c.events(n, kind) for c in p.both for n in c.names for kind in ('pair-forced', 'pair-split')), 'a site that is there was overruled')
    p.deafen(False)
    p.wait_active()


def test_site_replication_cut(use_cluster):
    """A link that is cut in the middle of a switch leaves one site in use; what a person decides then is a split, and healed."""
    p = use_cluster(Pair())
    p.pair()
    here, there = p.both
    overruled_by_deaf(p)
    here.cli('n3', 'volume', 'switch', 'db')
    p.cut()
    here.wait('one of them to use it', lambda: here.used_on() or there.used_on())
    check(not (here.used_on() and there.used_on()), 'both use it')
    p.cut(False)
    p.wait_active()
    source, copy = (here, there) if here.pair()['source'] else (there, here)

    p.cut()
    source.wait_pair(state='cut')
    source.write(source.wait_used(), 'db', b'ours')
    copy.wait_pair(state='cut')
    refused(copy, copy.names[0], 'volume', 'switch', 'db', words='--accept-data-loss')
    copy.cli(copy.names[0], 'volume', 'switch', 'db', '--accept-data-loss', '--wait')
    owner = copy.wait_used()
    check(copy.read(owner, 'db') == b'one', 'it is not the last state')
    copy.write(owner, 'db', b'theirs')
    p.cut(False)
    for c in p.both:
        c.wait_pair(state='split')
        check(c.used_on(), 'it was stopped')
    source.cli(source.names[0], 'volume', 'heal', 'db', '--keep', copy.NAME, '--wait')
    p.wait_active()
    check(not source.used_on() and copy.read(copy.wait_used(), 'db') == b'theirs', 'the wrong data were kept')


def test_site_replication_site_lost(use_cluster):
    """A whole site is lost: the other one takes over by command, and the old one becomes its copy when it is back."""
    p = use_cluster(Pair())
    p.pair()
    here, there = p.both
    here.kill_agent('n3')
    owner = here.wait_used()
    there.cli('m2', 'volume', 'switch', 'db', '--accept-data-loss')  # it is asked first, and lost before it can answer
    for n in [owner, *(n for n in here.drbd.nodes if n != owner)]:  # nobody is left who could use it for a moment
        here.power_off(n)
    owner = there.wait_used()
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
    check(not here.used_on() and there.used_on(), 'the old site uses it')


def test_site_replication_wait(use_cluster):
    """Where writes wait for the other site, so does who takes over: the status says it, and it begins when the link is back."""
    p = use_cluster(Pair())
    p.pair()
    here, there = p.both
    here.cli('n3', 'volume', 'pair', 'db', '--mode', 'Sync', '--when-cut', 'wait')
    there.wait_pair(when_cut='wait', mode='Sync')
    p.wait_active()
    owner = here.wait_used()
    heir = next(n for n in here.drbd.nodes if n != owner)
    p.cut()
    here.power_off(owner)
    here.wait_pair(state='cut')
    check(not here.used_on(), 'it did not wait')
    p.cut(False)
    check(here.wait_used() == heir and here.read(heir, 'db') == b'one', 'data are lost')


def use(c, more=''):
    """A program that needs the volume, in a group of the file."""
    c.make_service()
    hosts = ', '.join(f'"{n}"' for n in c.drbd.nodes)
    c.groups = (f'( {{ name = "data"; {more} nodes = [ {hosts} ]; accept_split_brain_risk = true; resources = ( '
                f'{{ type = "volume"; name = "disk"; volume = "db"; }}, {c.service("app", depends="disk")} ); }} )')
    new = f'{c.dir}/new.conf'
    with open(new, 'w', encoding='utf-8') as f:
        f.write(c.config_text(c.names[0]))
    c.cli(c.names[0], 'config', 'apply', new, '--yes', '--stop-groups')


def use_by_role(p):
    """The first site is the active one, and runs it."""
    here, _ = p.both
    for c in p.both:
        use(c, 'site = "active";')
    here.wait('the other site to be heard again', lambda: here.cli('n3', 'site', 'promote', '--wait', check=False).returncode == 0, PATIENCE)
    here.wait('the program to run', lambda: here.running('app'))
    return p.both


def test_site_replication_program(use_cluster):
    """Both sites have the same group: its program runs where the volume is in use, and nowhere else."""
    p = use_cluster(Pair())
    here, there = p.both
    for c in p.both:
        use(c)
        c.wait('the program to run', lambda c=c: c.running('app'))
    key = here.cli('n3', 'volume', 'pair', 'db').stdout.strip()
    refused(there, 'm3', 'volume', 'pair', 'db', there.key(key), '--overwrite', words='holdfast group stop data')
    there.cli('m3', 'group', 'stop', 'data', '--wait')
    there.cli('m3', 'volume', 'pair', 'db', there.key(key), '--overwrite')
    there.cli('m3', 'group', 'start', 'data')
    p.wait_active()
    check(here.running('app') and not there.running('app'), 'it runs at the wrong site')
    there.wait_group('m3', 'data')
    for c in p.both:
        c.wait(f'{c.NAME} to be healthy',
               lambda c=c: c.cli(c.names[2], 'status', check=False).returncode == 0)
    source, copy = p.both
    for _ in range(2):
        source.cli(source.names[0], 'volume', 'switch', 'db', '--wait')
        copy.wait('its program to run', lambda c=copy: c.running('app'))
        check(not source.running('app'), 'it runs at both sites')
        p.wait_active()
        source, copy = copy, source
    owner = here.running('app')[0]
    here.power_off(owner)
    here.wait('the other node to have it', lambda: [n for n in here.running('app') if n != owner])
    check(not there.running('app'), 'it runs at both sites')


def test_site_replication_ended(use_cluster):
    """The copy of another site is used when the pair ends there: its file system is mounted once its volume has a device, and no sooner."""
    p = use_cluster(Pair())
    here, there = p.both
    here.within(here.owner(), 'mkfs.ext4 -q /dev/holdfast/volume/db')  # so the first copy has it
    p.pair()
    folder = f'{there.dir}/srv'
    os.makedirs(folder)
    there.groups = (f'( {{ name = "app"; nodes = [ "m1", "m2" ]; resources = ( {{ type = "volume"; name = "disk"; volume = "db"; }}, '
                    f'{{ type = "disk"; name = "files"; device = "/dev/holdfast/volume/db"; mount_point = "{folder}"; depends = "disk"; }} ); }} )')
    with open(f'{there.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(there.config_text('m1'))
    there.cli('m1', 'config', 'apply', f.name, '--yes', '--stop-groups')
    owner = there.wait_group('m3', 'app')['current']
    p.wait_active()
    there.cli('m3', 'volume', 'unpair', 'db', '--yes', '--wait')
    there.wait('the file system', lambda: os.path.ismount(f'/proc/{there.tree(owner)[0]}/root{folder}'))
    check(not there.events(owner, 'resource-start-failed'), 'it was started too early')
    report(f'mounted on {owner}')


def test_site_role(use_cluster):
    """A group that only the active site runs: its volume and data follow when the sites are switched, or one is lost (docs/sites.md, Z10)."""
    p = use_cluster(Pair())
    here, there = use_by_role(p)
    there.cli('m1', 'volume', 'pair', 'db', there.key(here.cli('n3', 'volume', 'pair', 'db').stdout), '--overwrite', '--wait')
    p.wait_active()
    for source, copy, data in ((here, there, b'two'), (there, here, b'six')):
        source.write(source.wait_used(), 'db', data)
        copy.cli(copy.names[2], 'site', 'promote', '--wait')
        copy.wait('its program to run', lambda c=copy: c.running('app'), PATIENCE)
        check(not source.running('app') and not source.used_on(), 'it runs at both sites')
        check(copy.read(copy.wait_used(), 'db') == data, 'it has other data there')
        p.wait_active()
    here.kill_agent('n3')
    for n in list(here.drbd.nodes):
        here.power_off(n)
    wait_state(there, 'm2', 'disconnected')
    promote = ('m3', 'site', 'promote', '--accept-data-loss', '--wait')  # refused while any node still counts the other site as there
    there.wait('the other site to be given up', lambda: there.cli(*promote, check=False).returncode == 0, PATIENCE)
    there.wait('the program to run at the site that is left', lambda: there.running('app'), PATIENCE)
    check(there.read(there.wait_used(), 'db') == b'six', 'data are lost')


def test_site_role_interrupted(use_cluster):
    """The active site is lost during the first copy: the other one takes the role, but not a half of the data."""
    p = use_cluster(Pair())
    here, there = use_by_role(p)
    here.drbd.resync_s = 600
    there.cli('m1', 'volume', 'pair', 'db', there.key(here.cli('n3', 'volume', 'pair', 'db').stdout), '--overwrite')
    there.wait_pair(state='copying')
    if there.wait_group('m3', 'data')['current'] != 'm2':
        there.cli('m3', 'group', 'move', 'data', 'm2', '--wait')
        there.wait_pair(state='copying')
    p.cut()
    wait_state(there, 'm2', 'disconnected')
    promote = ('m3', 'site', 'promote', '--accept-data-loss')
    there.wait('the other site to be given up', lambda: there.cli(*promote, check=False).returncode == 0, PATIENCE)
    there.wait('the role', lambda: 'active' in there.cli('m1', 'site', 'status', check=False).stdout, PATIENCE)
    there.wait_pair(state='cut')
    check(not there.used_on() and not there.pair()['source'], 'a half copy counts')
    here.drbd.resync_s = 0.05
    p.deafen()
    p.cut(False)
    there.wait_pair(state='active')
    time.sleep(2)  # in which it could take the volume from a site that it only does not hear
    check(not there.pair()['source'], 'a site that is there was overruled')
    p.deafen(False)
    there.wait('the program to run with all data', lambda: there.running('app'), PATIENCE)
    check(not here.running('app'), 'it runs at both sites')
    check(there.read(there.wait_used(), 'db') == b'one', 'data are lost')
    here.wait('the device to go, which nobody uses any more', lambda: not here.used_on())
    for c in p.both:  # the site that is there again is asked for its data, not overruled
        false = [e for n in c.names for kind in ('pair-split', 'pair-forced') for e in c.events(n, kind)]
        check(not false, f'{c.NAME} was alarmed for nothing: {false}')


def orders(c):
    """Processes of managers that last for more than a moment: a question takes milliseconds."""
    def questions():
        managers = [str(pid) for n in c.names if (pid := find_manager(c.agents[n].pid))]
        return set(sh('pgrep', '--parent', ','.join(managers), check=False).stdout.split())
    first = questions()
    time.sleep(1)
    return first & questions()


def test_site_late_takeover(use_cluster):
    """A site takes the role while the other is cut off. Its order to take the volume has to wait for another change of the
    configuration, and the other site is back meanwhile: that site is asked for its newer data, not overruled (Y7)."""
    p = use_cluster(Pair())
    here, there = use_by_role(p)
    there.cli('m1', 'volume', 'pair', 'db', there.key(here.cli('n3', 'volume', 'pair', 'db').stdout), '--overwrite', '--wait')
    p.wait_active()
    with Varlink(there.socket('m1')) as first:
        there.wait('our turn', lambda: 'error' not in first.call('ConfigReserve', id='first'))
        p.cut()
        there.wait_pair(state='cut')
        here.write(here.wait_used(), 'db', b'two')
        promote = ('m3', 'site', 'promote', '--accept-data-loss')
        there.wait('the other site to be given up', lambda: there.cli(*promote, check=False).returncode == 0, PATIENCE)
        waiting = there.wait('the order to wait', lambda: orders(there), PATIENCE)
        p.cut(False)
        for n in there.names:
            wait_state(there, n, 'connected')
    there.wait('the order to end', lambda: not waiting & orders(there))
    there.wait('the program to run', lambda: there.running('app'), PATIENCE)
    check(not any(there.events(n, 'pair-forced') for n in there.names), 'a site that is back was overruled')
    p.wait_active()
    check(there.read(there.wait_used(), 'db') == b'two', 'data are lost')
    check(not here.running('app'), 'it runs at both sites')
