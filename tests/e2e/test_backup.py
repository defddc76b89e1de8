# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests `holdfast report`, `backup` and `restore` (docs/design/backup.md)."""
import gzip
import io
import json
import re
import shutil
import tarfile
import time
from pathlib import Path

import pytest

import postgres_cluster
from lib import BIN, VIP, Cluster, Varlink, sh
from test_disks import ReservedDiskCluster
from test_qdisk import QdiskWatchdogPair
from test_volumes import VolumeCluster, start_cluster

pytestmark = pytest.mark.root


def write_file(path, text, mode=0o600):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)
    Path(path).chmod(mode)


def read_archive(path):
    assert Path(path).stat().st_mode & 0o777 == 0o600
    with tarfile.open(path) as tar:
        return {m.name.partition('/')[2]: tar.extractfile(m).read().decode() for m in tar}


class PrivateEtcCluster(Cluster):
    """Each node has its own /etc/holdfast, and a journalctl that prints DIR/NODE/journal."""

    def own_mounts(self, node):
        home = f'{self.dir}/{node}'
        for name in ('etc', 'lower/holdfast'):
            Path(home, name).mkdir(parents=True, exist_ok=True)
        write_file(f'{home}/bin/journalctl', f'#!/bin/sh\ncat {home}/journal\n', 0o755)
        return (
            f'mount -t overlay etc -o lowerdir={home}/lower:/etc /etc && '
            f'mount --bind {home}/etc /etc/holdfast && '
            f'mount -t overlay bin -o lowerdir={home}/bin:/usr/bin /usr/bin || exit;'
        )


def run_on(c, node, *args, check=True):
    mounts = c.own_mounts(node) if isinstance(c, PrivateEtcCluster) else ''
    command = [f'{BIN}/holdfast', '--socket', c.socket(node), *args]
    return c.run_in(node, 'sh', '-c', f'{mounts} exec "$@"', 'sh', *command, check=check)


def back_up(c):
    c.wait_forwarding()
    c.cli('n1', 'backup', f'{c.dir}/backup')


def restore(c, node, *more, check=True):
    options = ['--node', node, '--config', f'{c.dir}/{node}/conf', '--allow', c.dir, *more]
    return run_on(c, node, 'restore', f'{c.dir}/backup', *options, check=check)


def lose_all_nodes(c):
    """Powers off all nodes and erases Holdfast's files. Application data survives."""
    for node in c.names:
        if c.agents[node].poll() is None:
            c.freeze(node)
    for node in c.names:
        if c.agents[node].poll() is None:
            c.power_off(node)
        shutil.rmtree(f'{c.dir}/{node}/state')
        Path(c.dir, node, 'conf').unlink()
        # Take the link down, so that the search for running nodes fails at once.
        c.ip(node, 'link set eth0 down')
    for path in [Path(c.dir, 'key'), *Path(c.dir).glob('*.on.*')]:
        path.unlink()


def rebuild(c, *more, nodes=None):
    for node in nodes or c.names:
        restore(c, node, *more)
    for node in nodes or c.names:
        c.boot(node)
    for node in nodes or c.names:
        c.wait_members(node, nodes or c.names)


def expect_refusal(result, text):
    assert result.returncode == 1 and text in result.stderr, result


def test_report(use_cluster):
    """The report covers all reachable nodes (BK1), and contains none of their secrets (BK2)."""
    c = use_cluster(PrivateEtcCluster())
    write_file(f'{c.dir}/check', '#!/bin/sh\necho "rejected $1 $3"; exit 1\n', 0o755)
    c.more = f'''# The old password was CANARY0.
monitors = ( {{ name = "login"; type = "script"; comment = "token=CANARY1"; retries = 0;
  command = [ "{c.dir}/check", "CANARY2-positional", "--password", "CANARY3" ]; }} );
fencing = {{ devices = ( {{ name = "bmc"; agent = "/bin/false";
  secrets = {{ password = "{c.dir}/bmc"; }}; }} ); }};'''
    write_file(f'{c.dir}/bmc', 'CANARY4 "quoted"\n')
    start_cluster(c)
    key = Path(c.dir, 'key').read_text().split()[-1]
    for node in c.names:
        write_file(f'{c.dir}/{node}/etc/old.secret', f'CANARY5{node}\n')
        write_file(
            f'{c.dir}/{node}/journal',
            f'x{key} CANARY4 "quoted" CANARY5{node}\n'
            + 'a line that makes the journal larger than one reply\n' * 6000
            + f'mysql://app:CANARY6@db/ last line of {node}\n',
        )
    owner = c.wait_stable()
    c.wait_forwarding()
    c.wait('the failed check', lambda: any('rejected' in e['text'] for e in c.events('n1')))
    for node in c.names:
        c.wait(f'{node} to list the start', lambda n=node: c.events(n, 'group-online'))

    def create_report(node):
        options = ['--force', '--json', '--config', f'{c.dir}/{node}/conf']
        result = json.loads(run_on(c, node, 'report', f'{c.dir}/report', *options).stdout)
        files = read_archive(result['file'])
        lines = '\n'.join(files.values()).splitlines()
        assert not [line for line in lines if 'CANARY' in line or key in line]
        return result['nodes'], files

    nodes, files = create_report('n1')
    assert nodes == c.names
    for node in c.names:
        assert f'last line of {node}' in files[f'{node}/journal.txt']
        assert f'inet {c.address(node, 0)}/' in files[f'{node}/network.txt']
        assert json.loads(files[f'{node}/status.json'])['status']['self'] == node
        assert VIP in files[f'{node}/holdfast.conf'] and 'web' in files[f'{node}/events.txt']
        assert 'Linux' in files[f'{node}/versions.txt']
    assert f'inet {VIP}' in files[f'{owner}/network.txt']
    assert not [name for name in files if 'unfiltered' in name]
    for access, method, parameters in (
        ('view', 'GetReport', {}),
        ('operate', 'GetReport', {'service_logs': True}),
        ('operate', 'GetBackup', {}),
    ):
        with Varlink(c.socket('n1')) as client:
            client.call('DropPrivileges', access=access, origin='n2', uid=1000)
            assert client.call(method, **parameters)['error'].endswith('PermissionDenied')

    c.kill_agent('n3')
    nodes, files = create_report('n1')
    assert nodes == ['n1', 'n2'] and 'node n3 is not included' in files['README.txt']
    _, files = create_report('n3')
    assert 'last line of n3' in files['local/journal.txt'] and VIP in files['local/holdfast.conf']


def test_report_does_not_confirm_parts_of_a_secret(use_cluster):
    """Guesses in the log stay as they are, but a secret at the end of a long line is hidden
    (BK2)."""
    c = use_cluster(PrivateEtcCluster())
    secret = 'CANARY' + 'x' * 60
    write_file(f'{c.dir}/check', f'#!/bin/sh\necho "{"no " * 15}$2"; exit 1\n', 0o755)
    c.more = f'''monitors = ( {{ name = "login"; type = "script"; retries = 0;
  command = [ "{c.dir}/check", "--password", "{secret}" ]; }} );'''
    start_cluster(c)
    key = Path(c.dir, 'key').read_text().split()[-1]
    guesses = [key[:12], key[:11] + 'g', key[-12:]]
    alert = {'sent': True, 'resolved': False}
    with Varlink(c.socket('n1')) as client:
        for guess in guesses:
            assert 'error' not in client.call('AlertRecord', **alert, subject=guess)
    c.wait('the failed check', lambda: any('no no' in e['text'] for e in c.events('n1')))
    c.wait_forwarding()
    run_on(c, 'n1', 'report', f'{c.dir}/report')
    files = read_archive(f'{c.dir}/report')
    assert [guess for guess in guesses if guess in files['n1/events.txt']] == guesses
    assert not [name for name, text in files.items() if 'CANARY' in text]


SNIFFER = """import socket, sys
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
while sys.stdout.buffer.write(s.recv(2000)):
    sys.stdout.flush()
"""


def test_output_of_a_check_is_encrypted_between_nodes(use_cluster):
    """Root sees it on every node, but the network does not (BK10)."""
    c = Cluster()
    script = f'#!/bin/sh\n[ ! -e {c.dir}/bad ] || {{ echo "customer CANARY"; exit 1; }}\n'
    write_file(f'{c.dir}/check', script, 0o755)
    c.more = f'''monitors = ( {{ name = "app"; type = "script"; nodes = "n2"; retries = 0;
  interval = "200ms"; command = [ "{c.dir}/check" ]; }} );'''
    use_cluster(c.up()).wait_stable()
    c.spawn('n1', ['/usr/bin/python3', '-c', SNIFFER], 'packets')
    packets = Path(c.dir, 'packets')
    c.wait('the first packet', lambda: packets.stat().st_size)
    Path(c.dir, 'bad').touch()
    c.wait('the output to reach n1', lambda: 'CANARY' in str(c.events('n1')))
    c.wait('its packet', lambda: re.search(b'CANARY|output hidden', packets.read_bytes()))
    assert b'CANARY' not in packets.read_bytes()


def test_backup_and_restore(use_cluster):
    """A restore gives each node its own files back (BK3), and is refused while a daemon runs (BK6).
    The restored counters are higher than any that the cluster used after the backup (BK7).
    """
    c = use_cluster(PrivateEtcCluster())
    script = Path(c.dir, 'scripts/check')
    write_file(script, '#!/bin/sh\n', 0o700)
    c.more = f'monitors = ( {{ name = "check"; type = "script"; command = [ "{script}" ]; }} );'
    start_cluster(c)
    for node in c.names:
        write_file(f'{c.dir}/{node}/etc/private/bmc', f'password of {node}', 0o644)
        Path(c.dir, node, 'etc/private').chmod(0o700)
    back_up(c)
    assert read_archive(f'{c.dir}/backup')['n2/holdfast.conf'] == c.config_text('n2')
    expect_refusal(c.cli('n1', 'backup', f'{c.dir}/backup', check=False), 'already exists')
    assert 'Nothing was changed' in restore(c, 'n1', '--dry-run').stdout
    expect_refusal(restore(c, 'n1', '--force', check=False), 'is running on this node')
    c.kill_agent('n3')
    expect_refusal(restore(c, 'n3', '--force', check=False), 'is running on node n1')
    expect_refusal(c.cli('n1', 'backup', f'{c.dir}/partial', check=False), 'n3 is not included')
    assert 'n2/holdfast.conf' in read_archive(f'{c.dir}/partial')
    c.start('n3')
    c.wait_stable()
    before = c.status('n3')
    old_state = Path(c.dir, 'n3/state/state').read_bytes()

    lose_all_nodes(c)
    for directory in [script.parent, *Path(c.dir).glob('*/etc/private')]:
        shutil.rmtree(directory)
    for node in c.names:
        restore(c, node)
        secret = Path(c.dir, node, 'etc/private/bmc')
        assert secret.read_text() == f'password of {node}' and not secret.stat().st_mode & 0o77
    expect_refusal(restore(c, 'n1', check=False), '--force')
    restore(c, 'n1', '--force')
    c.boot('n1')
    c.boot('n2')
    c.wait('n1 to hear n2', lambda: (s := c.status('n1')) and s['nodes'][1]['incarnation'])
    time.sleep(2)
    assert not c.status('n1')['quorate'], 'the old n3 could still be running'
    c.boot('n3')
    c.wait_stable()
    c.wait_monitor('n1', 'check', 'Normal')
    after = c.status('n3')
    assert after['view']['epoch'] > before['view']['epoch']
    for old, new in zip(before['nodes'], after['nodes']):
        assert new['incarnation'] > old['incarnation']

    # Case env-13: the old n3 boots. It must not take the incarnation from its successor (P11).
    c.kill_agent('n3')
    Path(c.dir, 'n3/state/state').write_bytes(old_state)
    c.start('n3')
    assert c.agents['n3'].wait(60) == 0
    assert 'was replaced or restored' in Path(c.dir, 'n3.log').read_text()
    assert c.status('n1')['nodes'][2]['incarnation'] == after['nodes'][2]['incarnation']


def test_restore_revives_no_token_and_starts_no_stopped_group(use_cluster):
    """The restore cannot know which tokens were revoked after the backup (BK12)."""
    c = Cluster()
    spare = '{ type = "fip"; name = "spare-ip"; address = "10.90.0.201/24"; }'
    web = c.default_groups().rpartition(')')[0]
    c.groups = f'{web}, {{ name = "spare"; resources = ( {spare} ); }} )'
    use_cluster(c.up()).wait_stable()
    c.cli('n1', 'token', 'create', 'stolen')
    c.cli('n1', 'group', 'stop', 'spare', '--wait')
    back_up(c)
    lose_all_nodes(c)
    for node in c.names:
        printed = restore(c, node, '--node', node.upper()).stdout
        assert 'group start spare' in printed and 'token create stolen --role view' in printed
    for node in c.names:
        c.boot(node)
    c.wait_group('n1', 'web')
    for node in c.names:
        assert json.loads(c.cli(node, 'token', 'list', '--json').stdout)['tokens'] == []
    assert [g['target_state'] for g in c.status('n1')['groups']] == ['online', 'offline']
    c.cli('n1', 'group', 'start', 'spare', 'N2.example.org', '--wait')
    c.cli('n1', 'token', 'create', 'stolen', '--role', 'view')


def test_restore_rejects_hostile_archives(tmp_path):
    """A rejected archive changes nothing (BK5)."""
    root = tmp_path / 'root'
    allowed, outside = root / 'allowed', root / 'allowed-not'
    (allowed / 'shared').mkdir(parents=True)
    (allowed / 'shared').chmod(0o777)
    outside.mkdir()
    (allowed / 'link').symlink_to(outside)
    (allowed / 'dangling').symlink_to(outside / 'file')

    def pack(path=allowed / 'key', mode=0o600, state=allowed / 'state', kind=b'0', **changes):
        entry = dict(path=str(path), mode=mode, member='key', user='root', group='root')
        nodes = [dict(name='n1', config='conf', files=[entry])]
        manifest = dict(format=1, epoch=1, incarnation=1, created_s=1, nodes=nodes) | changes
        config = f'''cluster = {{ name = "c"; }};
            agent = {{ state_directory = "{state}"; run_directory = "/nonexistent"; }};
            nodes = ( {{ name = "n1"; links = [ "10.0.0.1" ]; }} ); groups = ( );'''
        files = {'manifest.json': json.dumps(manifest), 'conf': config, 'key': 'k'}
        data = io.BytesIO()
        with tarfile.open(fileobj=data, mode='w:gz', format=tarfile.USTAR_FORMAT) as tar:
            for name, text in files.items():
                member = tarfile.TarInfo(name)
                member.size, member.type = len(text), kind
                tar.addfile(member, io.BytesIO(text.encode()))
        return data.getvalue()

    def run(data, *prefix, force=('--force',), allow=(f'--allow={allowed}',)):
        (tmp_path / 'backup').write_bytes(data)
        command = [f'{BIN}/holdfast', '--socket=/nonexistent', 'restore', f'{tmp_path}/backup']
        options = ['--node=n1', *force, *allow, f'--config={allowed}/conf']
        return sh(*prefix, 'unshare', '--net', *command, *options, check=False)

    before = sorted(root.rglob('*'))
    for data, message in (
        (pack(outside / 'file'), '--allow'),
        (pack(allowed / 'link/new/file'), '--allow'),
        (pack(state=outside), '--allow'),
        (pack(allowed / 'dangling'), 'cannot restore'),
        (pack(allowed / 'new/../../file'), '".."'),
        (pack('file'), 'relative'),
        (pack(allowed / 'two\nlines'), 'unprintable'),
        (pack(allowed / 'shared/file'), 'root'),
        (pack(allowed / 'state/state'), 'conflicts'),
        (pack(allowed / 'conf'), 'conflicts'),
        (pack('/dev/null'), 'not a regular file'),
        (pack(mode=0o4755), 'unsafe permissions'),
        (pack(mode=0o620), 'unsafe permissions'),
        (pack(mode=0o602), 'unsafe permissions'),
        (pack(kind=tarfile.SYMTYPE), 'a link'),
        (pack(epoch=2**62), 'manifest is invalid'),
        (pack(format=2), 'format'),
        (pack()[:-4], 'truncated'),
        (pack()[:-8] + bytes(4) + pack()[-4:], 'damaged'),
        (gzip.compress(bytes(1 << 20)) * 65, 'larger than'),
        (b'', 'not a gzip file'),
    ):
        expect_refusal(run(data), message)
        assert sorted(root.rglob('*')) == before, message
    # Without --allow, the working directory is not a permitted destination.
    expect_refusal(run(pack(), 'env', f'--chdir={root}', allow=()), '--allow')
    assert sorted(root.rglob('*')) == before
    assert run(pack()).returncode == 0 and (allowed / 'key').read_text() == 'k'

    (allowed / 'key').chmod(0o644)
    assert run(pack()).returncode == 0
    assert [path.stat().st_mode & 0o777 for path in allowed.glob('key*')] == [0o600]

    # A file that differs is replaced only with --force, and is kept under another name.
    (allowed / 'key').write_text('newer')
    shutil.rmtree(allowed / 'state')
    expect_refusal(run(pack(), force=()), '--force')
    assert run(pack()).returncode == 0
    assert (allowed / 'key.before-restore-1').read_text() == 'newer'

    entry = dict(mode=0o600, member='key', user='root', group='root')
    deep = [entry | dict(path=f'{outside}/{i}' + '/d' * 450) for i in range(400)]
    peak_kb = 'import os, sys; print(os.wait4(os.spawnvp(1, "env", sys.argv), 0)[2].ru_maxrss)'
    result = run(pack(nodes=[dict(name='n1', config='conf', files=deep)]), 'python3', '-c', peak_kb)
    assert '--allow' in result.stderr and int(result.stdout.split()[-1]) < 80_000

    # This restore fails halfway, because the name of the file's copy is too long.
    write_file(allowed / ('x' * 250), 'old')
    expect_refusal(run(pack(allowed / ('x' * 250))), 'cannot restore')
    assert not (allowed / 'conf').exists() and list(allowed.glob('conf.before-restore-*'))


def test_restore_does_not_trust_stale_volume(use_cluster):
    """The replica on n1 was in sync when the backup was made, but is stale at the time of the
    restore (BK8). The backup also lists the volume as deleted, and the restore must not purge it
    (BK4).
    """
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n1', 'volume', 'create', 'db', '64M', '--wait')
    c.cli('n1', 'volume', 'delete', 'db', '--yes', '--wait')
    back_up(c)
    c.cli('n1', 'volume', 'restore', 'db', '--wait')
    c.write(c.wait_group('n1', 'db')['current'], 'db', b'old')
    c.wait_replicas('n3', 'db', n1='in-sync', n2='in-sync')
    c.power_off('n1')
    c.wait_group('n2', 'db', current=['n2'])
    c.write('n2', 'db', b'new')
    lose_all_nodes(c)
    restore(c, 'n2', '--partial')
    rebuild(c, '--partial', nodes=['n1', 'n3'])
    c.wait_group('n1', 'web')
    c.cli('n1', 'group', 'start', 'db', check=False)  # It did not run at the time of the backup.
    c.wait('the volume to be blocked', lambda: c.group('n1', 'db')['blocked'])
    time.sleep(2)
    assert not c.group('n1', 'db')['current']
    c.boot('n2')
    assert c.read(c.wait_group('n1', 'db')['current'], 'db') == b'new'


@pytest.mark.slow
def test_restore_does_not_serve_empty_volume(use_cluster):
    """Blank disks are not mistaken for a new volume, even after another reboot (BK8)."""
    c = use_cluster(VolumeCluster())
    start_cluster(c)
    c.cli('n1', 'volume', 'create', 'db', '64M', '--wait')
    back_up(c)
    lose_all_nodes(c)
    for node in c.drbd.nodes.values():
        node.volumes.clear()
        for device in Path(node.directory, 'vg0').iterdir():
            device.unlink()
    rebuild(c)
    for action in (c.power_off, c.boot):
        for node in c.names:
            action(node)
    c.wait_group('n1', 'web')
    c.wait('new replicas', lambda: set(c.copies('n1', 'db').values()) <= {'stale', 'syncing'})
    time.sleep(5)
    assert not c.group('n1', 'db')['current']
    c.cli('n1', 'volume', 'promote', 'db', 'n1', '--accept-data-loss', '--wait')
    c.wait_replicas('n1', 'db', n1='in-sync', n2='in-sync')


@pytest.mark.slow
def test_restore_waits_for_choice_of_primary():
    with postgres_cluster.pair() as c:
        back_up(c)
        stale = c.settle()
        c.power_off(stale)
        c.wait_written([c.other(stale)])
        lose_all_nodes(c)
        rebuild(c)
        c.wait('the database to be blocked', lambda: c.group('n1', 'db')['blocked'])
        time.sleep(3)
        assert not c.database('n1')['current']
        command = ['postgres', 'promote', 'db', c.other(stale), '--accept-data-loss']
        c.wait_status_reason('n3', 'To use the most advanced one: holdfast ' + ' '.join(command))
        assert all(replica['position'] for replica in c.database('n3')['replicas'])
        c.wait('the promotion', lambda: c.cli('n1', *command, check=False).returncode == 0)
        c.settle()
        c.check_rows('after the restore')


@pytest.mark.slow
def test_restore_preempts_newer_reservation(use_cluster):
    """The restored cluster preempts a SCSI reservation key that was registered after the backup
    (BK7)."""
    c = use_cluster(ReservedDiskCluster())
    start_cluster(c)
    back_up(c)
    c.cli('n1', 'group', 'stop', 'db', '--wait')
    c.power_off('n2')
    shutil.rmtree(f'{c.dir}/n2/state')  # raises the epoch by a million
    c.boot('n2')
    c.wait_members('n2', c.names)
    # A node that has joined is refused as a target until it has stopped its orphans (S1).
    for node in c.names:
        c.wait('n2 to be online', lambda n=node: c.status(n)['nodes'][1]['mode'] == 'online')
    c.cli('n2', 'group', 'start', 'db', 'n2', '--wait')
    assert c.writers() == ['n2']
    lose_all_nodes(c)
    rebuild(c)
    assert c.wait_group('n1', 'db')['current'] == 'n1' and c.writers() == ['n1']


@pytest.mark.slow
def test_restore_with_newer_quorum_disk(use_cluster):
    """A restore works although the quorum disk holds records of a configuration that is newer than
    the backup."""
    c = use_cluster(QdiskWatchdogPair().up())
    c.whole()
    back_up(c)
    text = Path(c.dir, 'n1/conf').read_text()
    write_file(f'{c.dir}/next', text.replace('resources =', 'comment = "later"; resources =', 1))
    c.cli('n1', 'config', 'apply', f'{c.dir}/next', '--yes')
    c.lose('n2')
    c.wait_members('n1', ['n1'])
    c.wait_taken_over('n1')
    lose_all_nodes(c)
    rebuild(c)
    c.whole()
    c.lose('n1')
    c.wait_taken_over('n2')
