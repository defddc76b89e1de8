# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests replicated volumes, from the commands to the data. tests/volume/standin.py simulates DRBD
and LVM.
"""
import contextlib
import json
import os
import subprocess
import time

import pytest

from lib import BUILD, VIP, Cluster, Varlink, check, report
from standin import TOOLS, FakeStorage

pytestmark = pytest.mark.root

BLOCK_SIZE = 4096


class VolumeCluster(Cluster):
    """Two nodes with disks, and a witness."""

    DISKS = 2

    def __init__(
        self, more='', storage='storage = { volume_group = "vg0"; thin_pool = "pool"; };', **kw
    ):
        super().__init__(
            nodes=self.DISKS + 1,
            witnesses=(f'{self.STEM}{self.DISKS + 1}',),
            more=storage + more,
            **kw,
        )
        disks = self.names[:-1]
        self.drbd = FakeStorage(
            f'{self.dir}/drbd', disks, build=BUILD, netns={n: self.ns(n) for n in disks}
        )

    def own_mounts(self, node):
        """Overlays /usr/sbin with the fake tools, because the daemon does not pass its environment
        to helpers.
        """
        if node not in self.drbd.nodes:
            return ''
        tools = f'{self.dir}/{node}/tools'
        os.makedirs(tools, exist_ok=True)
        for name in TOOLS:
            with open(f'{tools}/{name}', 'w', encoding='ascii') as f:
                f.write(
                    f'#!/bin/sh\nexport STANDIN={self.drbd.path} STANDIN_NODE={node}\n'
                    f'exec {self.drbd.directory}/bin/{name} "$@"\n'
                )
            os.chmod(f'{tools}/{name}', 0o755)
        return (
            f'{self.drbd.nodes[node].mounts()} mount -t overlay tools -o '
            f'lowerdir={tools}:/usr/sbin /usr/sbin; '
        )

    def close(self):
        if self.drbd:
            self.kill_all_processes()
            self.drbd.close()
            self.drbd = None
        super().close()

    def power_off(self, node):
        """Stops the fake DRBD first, so that it cannot react to the end of the other processes."""
        if node not in self.drbd.nodes:
            super().power_off(node)
            return
        self.drbd.nodes[node].power_off()
        super().power_off(node)
        for other in self.drbd.nodes:
            if other != node:
                self.drbd.cut(node, other)
        # Discard any changes that the node's processes made meanwhile.
        self.drbd.nodes[node].power_off()

    def boot(self, node):
        for other in self.drbd.nodes:
            if other != node and node in self.drbd.nodes:
                self.drbd.reconnect(node, other)
        super().boot(node)

    def volume(self, node, name):
        listed = json.loads(self.cli(node, 'volume', 'list', '--json').stdout)['volumes']
        return next((v for v in listed if v['name'] == name), None)

    def copies(self, node, name):
        v = self.volume(node, name)
        return v and {c['node']: c['state'] for c in v['replicas']}

    def wait_replicas(self, node, name, **wanted):
        self.wait(f'the daemon on {node}', lambda: self.status(node))  # it may have just started
        return self.wait(f'{name} to be {wanted}', lambda: self.copies(node, name) == wanted)

    def within(self, node, script, data=b''):
        """Runs a shell script in the node's mount namespace, and returns its output."""
        r = subprocess.run(
            ['nsenter', '-t', str(self.daemon_pid(node)), '-m', 'sh', '-c', script],
            input=data,
            capture_output=True,
            check=False,
        )
        check(r.returncode == 0, f'{script}: {r.stderr}')
        return r.stdout

    def write(self, node, name, data):
        self.within(
            node,
            f'dd of=/dev/holdfast/volume/{name} bs={BLOCK_SIZE} conv=notrunc,fsync status=none',
            data.ljust(BLOCK_SIZE, b'\0'),
        )

    def read(self, node, name):
        return self.within(
            node, f'dd if=/dev/holdfast/volume/{name} bs={BLOCK_SIZE} count=1 status=none'
        ).rstrip(b'\0')


def start_cluster(c):
    c.up()
    for n in c.daemons:
        c.wait_members(n, c.names)


@pytest.mark.slow
def test_volume_lifecycle(use_cluster):
    """A volume is created, fails over with its data, and is restored after deletion."""
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '64M', '--thin', '--wait')
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    owner = c.wait_group('n1', 'db')['current']
    c.write(owner, 'db', b'precious')
    for _ in range(2):  # the second resize has nothing to do
        c.cli(owner, 'volume', 'resize', 'db', '128M', '--wait', '--timeout', '60')
    with Varlink(c.socket(owner)) as agent:
        for name in ('before', 'again', 'later'):
            job = agent.call('VolumeSnapshot', volume='db', name=name)['parameters']['job']
            reply = agent.call('JobGet', job=job, wait_us=15000000)['parameters']
            check(reply['job'].get('state') == 'succeeded', f'the job is {reply}')
    peer = 'n2' if owner == 'n1' else 'n1'
    c.power_off(owner)
    c.wait_group(peer, 'db', current=[peer])
    check(c.read(peer, 'db') == b'precious', 'data are lost')
    c.write(peer, 'db', b'newer')
    c.boot(owner)
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    c.cli('n3', 'group', 'move', 'db', owner)
    c.wait_group(peer, 'db', current=[owner])
    check(c.read(owner, 'db') == b'newer', 'old data')
    c.cli('n1', 'volume', 'delete', 'db', '--yes', '--wait')
    c.cli('n1', 'volume', 'restore', 'db', '--wait')
    owner = c.wait_group('n1', 'db')['current']
    check(c.read(owner, 'db') == b'newer', 'a restored volume has other data')
    c.cli('n1', 'volume', 'delete', 'db', '--purge', '--yes', '--wait')
    c.wait('it to be gone', lambda: c.volume('n1', 'db') is None)


def test_volume_owner_isolated(use_cluster):
    """An isolated owner acknowledges no more writes and releases the volume. Its replica is
    resynced later.
    """
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '8M', '--wait')
    owner = c.wait_group('n3', 'db')['current']
    peer = 'n2' if owner == 'n1' else 'n1'
    c.write(owner, 'db', b'one')
    c.cut(owner)
    c.drbd.cut('n1', 'n2')
    c.wait_group('n3', 'db', current=[peer])
    check(c.read(peer, 'db') == b'one', 'data are lost')
    c.write(peer, 'db', b'two')
    c.wait('the old owner to give it up', lambda: not c.drbd.nodes[owner].tops)
    c.reconnect(owner)
    c.drbd.reconnect('n1', 'n2')
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    check(c.read(peer, 'db') == b'two', 'the wrong copy was kept')
    report(f'taken over from {owner}, whose copy was brought up to date')


@pytest.mark.slow
def test_volume_survives_config_changes(use_cluster):
    """Volumes survive `config apply` and a manually replaced configuration file. A job continues
    even if the daemon that accepted it dies.
    """
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '64M')
    c.kill_agent('n3')
    c.start('n3')
    c.wait_replicas('n1', 'db', n1='in-sync', n2='in-sync')
    c.wait_group('n1', 'db')
    c.detection = '400ms'
    new = f'{c.dir}/new.conf'
    with open(new, 'w', encoding='utf-8') as f:
        f.write(c.config_text('n1'))
    c.wait_members('n1', c.names)
    c.cli('n1', 'config', 'apply', new, '--yes')
    c.wait_replicas('n2', 'db', n1='in-sync', n2='in-sync')
    c.wait_group('n2', 'db')
    c.kill_agent('n2')
    c.write_config('n2')
    c.start('n2')
    c.wait_members('n2', c.names)
    c.wait_replicas('n2', 'db', n1='in-sync', n2='in-sync')
    c.wait_group('n2', 'db')


@pytest.mark.slow
def test_volume_creation_waits_for_node(use_cluster):
    """Creating a volume while one node is off reports the reason for the wait, and completes when
    the node returns.
    """
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.power_off('n2')
    c.wait_members('n1', ['n1', 'n3'])
    log = f'{c.dir}/create'
    creation = c.spawn(
        'n3',
        [
            f'{BUILD}/bin/holdfast',
            '--socket',
            c.socket('n3'),
            'volume',
            'create',
            'db',
            '8M',
            '--wait',
        ],
        'create',
    )

    def told():
        with open(log, encoding='utf-8') as f:
            return f.read()

    c.wait('the reason', lambda: 'n2' in told())
    output = told()
    c.boot('n2')
    c.wait('its end', lambda: creation.poll() == 0)
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    c.power_off('n2')
    c.wait_members('n1', ['n1', 'n3'])
    c.cli('n1', 'volume', 'delete', 'db', '--purge', '--yes')
    told = c.volume('n1', 'db')['message']
    check('being removed' in told, f'it cannot be restored, and is said to be: {told}')
    c.cli('n1', 'volume', 'create', 'db', '16M')  # The name can be reused even while n2 is off.
    check(c.volume('n1', 'db')['bytes'] == 16 << 20, 'that is the old one')
    c.boot('n2')
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    c.wait(
        'the old one to be gone',
        lambda: len(json.loads(c.cli('n3', 'volume', 'list', '--json').stdout)['volumes']) == 1,
    )
    report(output.strip())


@pytest.mark.slow
def test_volume_resize(use_cluster):
    """A resize fails with a reason, and keeps the old size, if a node lacks space or is off."""
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '8M', '--wait')
    c.wait_group('n3', 'db')

    def refused(word):
        r = c.cli('n3', 'volume', 'resize', 'db', '64M', '--wait', '--timeout', '30', check=False)
        check(r.returncode == 1 and word in r.stderr and 'n2' in r.stderr, f'{r}')
        check(
            c.volume('n3', 'db')['bytes'] == 8 << 20, f'the new size stays: {c.volume("n3", "db")}'
        )
        return r.stderr.strip()

    c.drbd.nodes['n2'].free = 12 << 20
    output = refused('12MiB free')
    c.drbd.nodes['n2'].free = 1 << 30
    c.power_off('n2')
    c.wait_members('n1', ['n1', 'n3'])
    output += '; ' + refused('cannot reach')
    c.boot('n2')
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    c.wait_forwarding()
    c.cli('n3', 'volume', 'resize', 'db', '64M', '--wait', '--timeout', '60')
    report(output)


@pytest.mark.slow
def test_full_thin_pool_is_reported(use_cluster):
    """A node reports a nearly full thin pool until space is available again."""
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '8M', '--thin', '--wait')
    for percent, status in (
        (94.6, 'on n2, the thin pool vg0/pool is 90 % full'),
        (20, 'healthy'),
    ):
        c.drbd.nodes['n2'].pool_percent = percent
        # A snapshot triggers an immediate check of the pool.
        c.cli('n1', 'volume', 'snapshot', 'db', f's{percent:.0f}', '--wait')
        c.wait(status, lambda status=status: status in c.cli('n2', 'status', check=False).stdout)


@pytest.mark.slow
def test_snapshot_fails_when_daemon_is_killed(use_cluster):
    """The daemon is killed during a snapshot. Its successor resumes and reports the job as
    failed."""
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '8M', '--thin', '--wait')
    owner = c.wait_group('n3', 'db')['current']
    kernel = c.drbd.nodes[owner]
    kernel.trouble = ('hang', kernel.count + 1)
    with Varlink(c.socket(owner)) as agent:
        job = agent.call('VolumeSnapshot', volume='db', name='monday')['parameters']['job']
    c.wait('it to be under way', lambda: kernel.count >= kernel.trouble[1])
    c.kill_agent(owner)
    c.start(owner)
    c.wait('the next agent to answer', lambda: c.status(owner))
    check(c.events(owner, 'agent-resumed'), 'the daemon did not resume')
    for n in c.names:
        with Varlink(c.socket(n)) as agent:
            c.wait(f'{n} to know the job', lambda: 'error' not in agent.call('JobGet', job=job))
            reply = agent.call('JobGet', job=job, wait_us=15000000)['parameters']['job']
            check(reply['state'] == 'failed', f'{n} says of the job: {reply}')
    # The helpers of the killed daemon may take a moment to exit.
    c.wait(
        'it to be made',
        lambda: c.cli(owner, 'volume', 'snapshot', 'db', 'monday', '--wait', check=False).returncode
        == 0,
    )
    report(reply['message'])


@pytest.mark.slow
def test_partial_snapshot_can_be_retried(use_cluster):
    """A snapshot that fails on one replica fails as a whole, and can be retried."""
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '8M', '--thin', '--wait')
    c.wait_group('n3', 'db')
    kernel = c.drbd.nodes['n2']
    for n in ('n1', 'n2'):  # A snapshot includes only the replicas that the node knows are in sync.
        c.wait_replicas(n, 'db', n1='in-sync', n2='in-sync')
    c.cli('n2', 'volume', 'snapshot', 'db', 'tuesday', '--wait')
    # Make the snapshot name collide with an existing one on n2.
    kernel.volumes['vg0/hf-1.wednesday'] = kernel.volumes['vg0/hf-1.tuesday']
    refused = c.cli('n1', 'volume', 'snapshot', 'db', 'wednesday', '--wait', check=False)
    check(refused.returncode == 1 and 'n2' in refused.stderr, refused)
    del kernel.volumes['vg0/hf-1.wednesday']
    c.wait(
        'it to be made',
        lambda: c.cli(
            'n1', 'volume', 'snapshot', 'db', 'wednesday', '--wait', check=False
        ).returncode
        == 0,
    )
    report(refused.stderr.strip())


@pytest.mark.slow
def test_volume_duplicate_snapshot_name(use_cluster):
    """A snapshot is deleted and recreated while a node is down. That node's old snapshot is not
    confused with the new one.
    """
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '8M', '--thin', '--wait')
    c.wait_group('n3', 'db')
    c.cli('n3', 'volume', 'snapshot', 'db', 'nightly', '--wait')
    c.cli('n3', 'node', 'stop', 'n2', '--wait', '--yes')
    c.wait_members('n3', ['n1', 'n3'])  # Snapshot commands involve every member with a replica.
    c.kill_agent('n2')
    c.drbd.nodes['n2'].volumes['vg0/hf-1.nightly'].time -= 86400  # make the snapshot a day older
    c.wait_group('n3', 'db', current='n1')
    for how in (['--delete'], []):
        c.cli('n3', 'volume', 'snapshot', 'db', 'nightly', *how, '--wait')
    c.start('n2')
    c.wait(
        'n2 to join',
        lambda: c.cli('n2', 'node', 'start', 'n2', '--wait', check=False).returncode == 0,
    )
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    c.cli('n3', 'group', 'stop', 'db', '--wait')

    def places():
        return sorted(
            s['nodes']
            for s in json.loads(c.cli('n3', 'volume', 'snapshots', 'db', '--json').stdout)[
                'snapshots'
            ]
        )

    c.wait('both to be listed', lambda: places() == [['n1'], ['n2']])
    for command in (
        ('restore', 'db', 'nightly', '--yes'),
        ('snapshot', 'db', 'nightly', '--mount', c.dir),
    ):
        refused = c.cli('n3', 'volume', *command, check=False)
        check(refused.returncode == 1 and 'two snapshots' in refused.stderr, f'{refused}')
    agent = Varlink(c.socket('n3'))  # Bypass the checks of the CLI, as other API clients do.
    job = agent.call('VolumeRestore', volume='db', snapshot='nightly')['parameters']['job']
    c.wait(
        'the order to fail',
        lambda: 'different snapshots' in json.dumps(agent.call('JobGet', job=job)),
    )
    c.cli('n3', 'node', 'stop', 'n2', '--wait', '--yes')
    c.wait_members('n3', ['n1', 'n3'])
    c.cli('n3', 'volume', 'restore', 'db', 'nightly', '--yes')
    c.cli('n3', 'group', 'start', 'db')
    c.wait('its data to come back', lambda: c.events('n1', 'volume-rolled-back'))
    report(refused.stderr.strip())


@contextlib.contextmanager
def invalidated_job(c, node, method, words, **parameters):
    """Queues a job for volume "db" behind a slow snapshot of volume "other" on `node`.

    The body of the `with` block makes the queued job invalid. The job must then fail before it
    touches a replica, with an error that contains `words`.
    """
    kernel = c.drbd.nodes[node]
    with Varlink(c.socket('n3')) as agent:
        kernel.waits = 'lvcreate'
        agent.call('VolumeSnapshot', volume='other', name='slow')
        c.wait(
            'the slow snapshot to begin',
            lambda: any('--snapshot' in w for w in kernel.log if 'hf-2.slow' in w),
        )
        job = agent.call(method, volume='db', **parameters)['parameters']['job']
        yield
        check(
            agent.call('JobGet', job=job)['parameters']['job']['state'] == 'running',
            'the order has not waited',
        )
        kernel.waits = None
        end = agent.call('JobGet', job=job, wait_us=15000000)['parameters']['job']
    touched = [
        w for n in c.drbd.nodes.values() for w in n.log if any('.lost-' in word for word in w)
    ]
    check(not touched, f'its steps have begun: {touched}')
    check(end['state'] == 'failed' and words in end['message'], f'the job is {end}')


def create_two_volumes(c):
    """Creates the volumes that invalidated_job() needs, and returns the owner of "db"."""
    start_cluster(c)
    for name in ('db', 'other'):
        c.cli('n3', 'volume', 'create', name, '8M', '--thin', '--wait')
    c.cli('n3', 'group', 'stop', 'other', '--wait')
    return c.wait_group('n3', 'db')['current']


@pytest.mark.slow
def test_queued_restore_fails_if_volume_in_use(use_cluster):
    """The group is started while a restore is queued. The restore fails, and the volume keeps its
    data.
    """
    c = use_cluster(VolumeCluster())
    owner = create_two_volumes(c)
    c.write(owner, 'db', b'old')
    c.cli('n3', 'volume', 'snapshot', 'db', 'monday', '--wait')
    c.write(owner, 'db', b'new')
    c.cli('n3', 'group', 'stop', 'db', '--wait')
    with invalidated_job(c, owner, 'VolumeRestore', 'volume db is in use', snapshot='monday'):
        c.cli('n3', 'group', 'start', 'db', owner, '--wait')
    for command in ('stop', 'start'):
        c.cli('n3', 'group', command, 'db', '--wait')
    check(
        c.read(c.wait_group('n3', 'db')['current'], 'db') == b'new',
        'it has got the data of the snapshot',
    )


@pytest.mark.slow
def test_volume_restore(use_cluster):
    """Lists, mounts and restores snapshots from a node without a replica. The restore survives a
    killed daemon.
    """
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '8M', '--thin', '--wait')
    owner = c.wait_group('n3', 'db')['current']
    directory, device = f'{c.dir}/files', '/dev/holdfast/volume/db'
    os.makedirs(directory)

    def put(word):
        c.within(
            owner,
            f'mount {device} {directory} && echo {word} > {directory}/word && umount {directory}',
        )

    c.within(owner, f'mkfs.ext4 -q {device}')
    put('old')
    c.cli('n3', 'volume', 'snapshot', 'db', 'monday', '--wait')
    listed = json.loads(c.cli('n3', 'volume', 'snapshots', 'db', '--json').stdout)
    check(
        json.loads(c.cli('n3', 'volume', 'snapshots', '1', '--json').stdout) == listed,
        'by its id it has other snapshots',
    )
    check(
        [(s['name'], sorted(s['nodes']), s['bytes']) for s in listed['snapshots']]
        == [('monday', ['n1', 'n2'], 8 << 20)],
        f'{listed}',
    )
    put('new')

    def snapshots():
        return sorted(
            s['name']
            for s in json.loads(c.cli('n3', 'volume', 'snapshots', 'db', '--json').stdout)[
                'snapshots'
            ]
        )

    c.cli('n3', 'volume', 'snapshot', 'db', '--keep-for', '1d')
    first = snapshots()[0]
    check(len(snapshots()) == 2 and first != 'monday', f'{snapshots()}')
    c.wait(
        'a second to pass',
        lambda: time.strftime('%Y%m%d-%H%M%S', time.gmtime(time.time() - 1)) > first,
    )
    c.cli('n3', 'volume', 'snapshot', 'db', '--keep-for', '500ms')
    c.wait('the older one to go', lambda: first not in snapshots())
    check('monday' in snapshots() and len(snapshots()) == 2, f'{snapshots()}')
    output = c.cli('n3', 'volume', 'snapshot', 'db', 'monday', '--mount', directory).stdout
    on = 'n1' if ' on n1 ' in output else 'n2'
    check(
        c.within(on, f'cat {directory}/word; umount {directory}') == b'old\n',
        'the snapshot has other data',
    )
    back = ('volume', 'restore', 'db', 'monday', '--yes')
    refused = c.cli('n3', *back, check=False)
    check(refused.returncode == 1 and 'is in use' in refused.stderr, f'{refused}')
    c.cli('n3', 'group', 'stop', 'db', '--wait')
    c.cli('n3', *back)
    refused = c.cli('n3', 'volume', 'snapshot', 'db', 'monday', '--delete', check=False)
    check(refused.returncode == 1, f'it removes what is needed: {refused}')
    commands = c.drbd.nodes[owner].log
    before = len(commands)
    c.cli('n3', 'group', 'start', 'db', owner)
    c.wait(
        'the rollback to begin',
        lambda: any(w[0] == 'lvchange' and 'vg0/hf-1.monday' in w for w in commands[before:]),
    )
    c.kill_agent(owner)
    c.start(owner)
    # The other nodes may still show the state from before the kill, so the new daemon is asked.
    c.wait_members(owner, c.names)
    owner = c.wait_group(owner, 'db')['current']
    link = f'{c.drbd.nodes[owner].directory}/holdfast/volume/db'
    c.wait('the volume', lambda: os.path.islink(link))
    check(
        c.within(owner, f'mount {device} {directory}; cat {directory}/word; umount {directory}')
        == b'old\n',
        'it has not got its data back',
    )
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    c.wait('the event about the rollback', lambda: c.events(owner, 'volume-rolled-back'))
    names = sorted(
        s['name']
        for s in json.loads(c.cli('n3', 'volume', 'snapshots', '--json').stdout)['snapshots']
    )
    check(
        len(names) == 3 and names[1].startswith('lost-'),
        f'what was there before is not kept: {names}',
    )
    report(f'read on {on}')


@pytest.mark.slow
def test_volume_restore_backing_device(use_cluster):
    """A file system on a restored volume is mounted only after the rollback, even if a node was off
    when the restore was requested.
    """
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '64M', '--thin', '--wait')
    owner = c.wait_group('n3', 'db')['current']
    directory, device = f'{c.dir}/srv', '/dev/holdfast/volume/db'
    os.makedirs(directory)
    c.within(owner, f'mkfs.ext4 -q {device}')
    c.groups = (
        f'( {{ name = "app"; nodes = [ "n1", "n2" ]; resources = ( {{ type = "volume"; name = '
        f'"disk"; volume = "db"; }}, '
        f'{{ type = "disk"; name = "files"; device = "{device}"; mount_point = "{directory}"; '
        f'depends = "disk"; }} ); }} )'
    )
    with open(f'{c.dir}/new.conf', 'w', encoding='utf-8') as f:
        f.write(c.config_text('n1'))
    c.cli('n1', 'config', 'apply', f'{c.dir}/new.conf', '--yes', '--stop-groups')
    owner = c.wait_group('n3', 'app')['current']
    c.within(owner, f'mountpoint -q {directory} && echo old >{directory}/word && sync')
    c.cli('n3', 'volume', 'snapshot', 'db', 'monday', '--wait')
    c.within(owner, f'echo new >{directory}/word && sync')
    c.cli('n3', 'group', 'stop', 'app', '--wait')
    c.power_off('n2')
    c.wait_members('n3', ['n1', 'n3'])
    c.cli('n3', 'volume', 'restore', 'db', 'monday', '--yes')
    c.boot('n2')
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    c.cli('n3', 'group', 'start', 'app', 'n1')
    c.wait('the file system', lambda: os.path.ismount(f'/proc/{c.tree("n1")[0]}/root{directory}'))
    check(c.within('n1', f'cat {directory}/word') == b'old\n', 'it has other data')
    check(not c.events('n1', 'resource-start-failed'), 'it was started too early')


@pytest.mark.slow
def test_volume_group_change_is_rejected(use_cluster):
    """`config check` and `config apply` reject a change of the LVM volume group, which would hide a
    volume's data.
    """
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '8M', '--wait')
    new = f'{c.dir}/new.conf'
    with open(new, 'w', encoding='utf-8') as f:
        f.write(c.config_text('n1').replace('"vg0"', '"vg1"'))
    for words in (('check', new), ('apply', new, '--yes')):
        refused = c.cli('n1', 'config', *words, check=False)
        check(
            refused.returncode != 0
            and 'would hide the data of volume "db"' in refused.stdout + refused.stderr,
            f'{words}: {refused}',
        )
    report(refused.stderr.strip())


def test_first_volume_is_added_online(use_cluster):
    """One command adds the first volume to a running cluster, without interrupting its floating
    IP."""
    c = use_cluster(VolumeCluster(storage=''))
    start_cluster(c)
    c.wait_stable()
    refused = c.cli('n3', 'volume', 'create', 'db', '8M', check=False)
    check(refused.returncode == 1 and '--volume-group' in refused.stderr, f'{refused}')
    w = c.start_watch()
    c.wait('the first replies', w.replies)
    since = w.now()
    c.cli('n3', 'volume', 'create', 'db', '8M', '--volume-group', 'vg0/pool', '--thin', '--wait')
    done = w.now()
    c.wait('the client to continue', lambda: len(w.questions(done)) > 1 and w.replies(done))
    until = w.replies(done)[-1][0]
    outage = w.outage_ms(since, until)
    # Count only lost requests. A process that is delayed by machine load answers late, but still
    # answers.
    lost, asked = w.lost(since, until)
    check(lost / asked * (until - since) < 300000, f'{lost} of {asked} requests were lost')
    c.wait_replicas('n1', 'db', n1='in-sync', n2='in-sync')
    again = c.cli('n3', 'volume', 'create', 'more', '8M', '--volume-group', 'vg1', check=False)
    check(again.returncode == 1 and 'uses volume group "vg0"' in again.stderr, f'{again}')
    gone = c.cli('n3', 'node', 'remove', 'n2', '--yes', check=False)
    check(gone.returncode == 1 and 'n2 has a replica of volume db' in gone.stderr, f'{gone}')
    report(f'the longest silence was {outage:.0f} ms')


@pytest.mark.slow
def test_volume_split_brain_is_healed(use_cluster):
    """Promoting a stale replica causes a split brain. A command resolves the split brain once both
    nodes are members again.
    """
    c = use_cluster(VolumeCluster())
    owner = create_two_volumes(c)
    peer = 'n2' if owner == 'n1' else 'n1'
    c.power_off(peer)
    alone = c.drbd.nodes[owner]
    c.wait(
        'writes to go on alone',
        lambda: c.copies('n3', 'db')[peer] != 'in-sync'
        and not any(r.frozen for r in alone.resources.values()),
    )
    c.write(owner, 'db', b'lost')
    c.power_off(owner)
    c.boot(peer)
    c.wait(
        'it to be taken',
        lambda: c.cli(
            'n3', 'volume', 'promote', 'db', peer, '--accept-data-loss', check=False
        ).returncode
        == 0,
    )
    c.wait_group('n3', 'db', current=[peer])
    c.write(peer, 'db', b'kept')
    c.boot(owner)
    c.wait('the split to be told', lambda: 'split' in c.copies('n3', 'db').values())
    heal = ('volume', 'heal', 'db', '--keep', peer, '--wait')
    out = f'node {owner} has a replica of volume db but is not in the cluster'
    c.wait_replicas('n3', 'other', n1='in-sync', n2='in-sync')
    with invalidated_job(c, peer, 'VolumeHeal', out, keep=peer):
        c.cli('n3', 'node', 'stop', owner, '--yes', '--wait')
        c.wait_members('n3', [peer, 'n3'])
    output = c.cli('n3', *heal, check=False).stderr
    check(out in output, output)
    c.cli('n3', 'node', 'start', owner, '--wait')
    c.wait('both to be there', lambda: c.cli('n3', *heal, check=False).returncode == 0)
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    check(c.read(peer, 'db') == b'kept', 'the wrong copy was kept')
    report(f'the data of {peer} stay')


@pytest.mark.slow
def test_replication_link_selection(use_cluster):
    """Replication avoids the client link by default. If replication is configured to use that link
    and the link fails, replication changes to another link and the group moves.
    """
    c = use_cluster(VolumeCluster(links=2))
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '8M', '--wait')
    kernels = [c.drbd.nodes[n] for n in ('n1', 'n2')]

    def goes_by(network):
        return all(
            r.link == 'Connected' and network in r.here
            for k in kernels
            for r in k.resources.values()
        ) and c.copies('n3', 'db') == {'n1': 'in-sync', 'n2': 'in-sync'}

    def apply(storage=''):
        c.more = c.more.replace('thin_pool = "pool";', f'thin_pool = "pool"; {storage}')
        with open(f'{c.dir}/new.conf', 'w', encoding='utf-8') as f:
            f.write(c.config_text('n1'))
        c.cli('n1', 'config', 'apply', f'{c.dir}/new.conf', '--yes', '--stop-groups')

    c.groups = (
        f'( {{ name = "web"; nodes = [ "n1", "n2" ]; accept_split_brain_risk = true; resources = '
        f'( {{ type = "volume"; name = "disk"; volume = "db"; }}, '
        f'{{ type = "fip"; name = "fip1"; address = "{VIP}/24"; check = "100ms"; }} ); }} )'
    )
    apply()
    c.wait('the other link to be used', lambda: goes_by('10.91.'))
    apply('copy_link = 1;')
    c.wait('the link that was asked for', lambda: goes_by('10.90.'))
    owner = c.wait_group('n3', 'web')['current']
    peer = 'n2' if owner == 'n1' else 'n1'
    c.write(owner, 'db', b'one')
    c.cut(owner, 0)
    c.drbd.cut('n1', 'n2', '10.90.')
    begin = time.monotonic()
    c.wait_group('n3', 'web', current=[peer])
    took = time.monotonic() - begin
    check(c.read(peer, 'db') == b'one', 'data are lost')
    c.wait('the other link to be used', lambda: goes_by('10.91.'))
    c.power_off(owner)
    c.write(peer, 'db', b'two')
    report(f'moved in {took:.1f} s')


@pytest.mark.slow
def test_frozen_file_system_on_a_volume_is_no_failure_under_a_timeout_ratio(use_cluster):
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n3', 'volume', 'create', 'db', '16M', '--wait')
    owner = c.wait_group('n3', 'db')['current']
    directory, device = f'{c.dir}/files', '/dev/holdfast/volume/db'
    c.within(owner, f'mkfs.ext4 -q {device}; mkdir {directory}')
    for command in (
        'group add app nodes=n1,n2 accept_split_brain_risk=true',
        'resource add app data type=volume volume=db',
        f'resource add app disk type=disk device={device} mount_point={directory} depends=data',
        f'monitor add write type=disk path={directory} method=write target=disk interval=1s '
        'timeout=2s',
    ):
        c.cli('n1', *command.split(), '--yes')
    owner = c.wait_group('n3', 'app')['current']

    def count_stops_after_freeze():
        c.within(owner, f'fsfreeze -f {directory}; sleep 8; fsfreeze -u {directory}; sleep 3')
        return len(c.events(owner, 'resource-stopping'))

    stops = len(c.events(owner, 'resource-stopping'))
    c.cli(owner, 'timeouts', 'set', '10', '2m', '--wait')
    assert count_stops_after_freeze() == stops
    assert c.copies('n3', 'db') == {'n1': 'in-sync', 'n2': 'in-sync'}
    # Without the ratio, the same freeze is a failure.
    c.cli(owner, 'timeouts', 'reset', '--wait')
    assert count_stops_after_freeze() > stops
