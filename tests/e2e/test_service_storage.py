# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that `holdfast service add` moves several directories to one shared disk, also later
(docs/design/applications.md). test_service_replicate.c tests the copy itself.
"""
import json

import pytest

from test_service import ADD, CLUSTER, CONFIG, SERVER
from test_service_add import ADDRESS, DISK, HOSTS, Hosts

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

TOP = '/var/lib/holdfast-data/app-disk'
# The last write of the unit comes with its stop.
WRITER = """ExecStart=sh -c "while :; do sleep 0.2; done"
ExecStopPost=sh -c "echo stop >>/var/late/deep/stops"
"""


@pytest.fixture
def c(use_cluster):
    c = use_cluster(Hosts(3))
    c.add_disk(DISK)
    c.up().create_cluster(CLUSTER).emulate_reservations()
    c.run('n1', f'mkfs.ext4 -q {DISK}')
    c.on_hosts('useradd --uid 801 shop; install -d -o shop /srv/app; hostname >/srv/app/hostname')
    c.install_unit(f'ExecStart={SERVER} 8080 --directory /srv/app\nUser=shop')
    return c


def move(c, node):
    c.run('n3', f'holdfast group move app {node} --wait')
    c.run(HOSTS[node == 'n1'], '! grep /dev/loop /proc/self/mountinfo')


def kill_when(c, command, condition):
    """Kills the runner of the command, and waits until another one has ended the operation."""
    c.run(
        'n1',
        f'{command} >/tmp/output 2>&1 & until {condition}; do kill -0 $!; done\n'
        'kill -9 $(pgrep -P $!)',
    )
    c.wait_for('n1', '! ls /var/lib/holdfast/operations/*.open')


def test_directories_share_a_disk(c):
    c.run('n1', 'mkdir -p /var/db/rows; echo 1 >/var/db/rows/a; systemctl start app')
    add = f'{ADD} --isolate --yes --data /var/db/rows'
    c.refuses(add + ' --from n1', 'has no storage yet. Add --disk DEVICE .* or --replicate')
    add += f' --disk {DISK}'
    c.refuses(add, '--from NODE', status=64)
    add += ' --from n1'
    c.run('n1', 'chmod 700 /var/db')
    c.refuses(add, 'keeps other accounts out on n1, but not on n2')
    c.run('n1', 'chmod 755 /var/db')
    c.run('n2', f'mkdir /mnt; mount -o ro {DISK} /mnt')
    c.refuses(add, 'n2: cannot use .* busy')
    c.run('n2', 'umount /mnt')
    c.refuses(f'{add} --dry-run', '/srv/app will be copied from n1', status=0)
    c.run('n1', add)
    move(c, 'n2')
    c.expect_answer(ADDRESS, 'n1')
    assert c.run('n2', 'cat /var/db/rows/a; echo 2 >/var/db/rows/a') == '1\n'
    c.run('n1', 'systemctl start app; ! systemctl is-active app; grep n1 /srv/app/hostname')

    # A restart of the daemon finds the mounts, and a lost one is noticed.
    pid = c.main_pid('n2')
    c.run('n2', 'systemctl kill --kill-whom=main -s KILL holdfast')
    c.wait_for('n2', 'holdfast status')
    owner = c.wait_group('n3', 'app')['current']
    assert owner != 'n2' or c.main_pid('n2') == pid
    c.run(owner, 'umount /var/db/rows')
    c.wait_for(owner, 'grep 2 /var/db/rows/a')
    c.wait_for(owner, 'systemctl is-active app')

    # A process that keeps a bind mount busy must not keep the disk.
    c.run(owner, 'systemd-run --unit=user --working-directory=/var/db/rows sleep 999')
    other = HOSTS[owner == 'n1']
    move(c, other)
    c.run(owner, '! systemctl is-active user')

    # The originals are outdated, so a removal must not return to them.
    assert f'stay on {DISK}' in c.run('n1', 'holdfast service remove app --yes')
    c.refuses(f'{ADD} --isolate --yes --local-data', f'Add --disk {DISK} to use them')
    assert 'already has the data of' in c.run('n1', f'{ADD} --isolate --yes --disk {DISK}')
    c.run(c.group('n3', 'app')['current'], 'grep 2 /var/db/rows/a')

    # The same holds for a unit that an upgrade has renamed.
    c.run('n1', 'holdfast service remove app --yes')
    c.install_unit('ExecStart=sleep infinity', 'app2')
    renamed = ADD.replace('app', 'app2') + ' --isolate --yes --check none'
    c.refuses(f'{renamed} --local-data=/var/db/rows', f'Add --disk {DISK} to use them')
    output = c.run('n1', f'{renamed} --disk {DISK} --data /var/db/rows')
    assert 'already has the data of /var/db/rows' in output, output
    c.run(c.group('n3', 'app2')['current'], 'grep 2 /var/db/rows/a')


def test_directory_is_added_later(c):
    c.on_hosts('mkdir -p /var/late/deep; chown shop /var/late')
    c.install_unit(WRITER, 'writer')
    both = ADD.replace('app', 'app writer')
    c.run('n1', f'{both} --isolate --yes --local-data')
    move(c, 'n1')
    late = 'holdfast service add writer --yes --data /var/late/deep'
    c.refuses(late, 'has no storage yet')
    first = f'holdfast service add app --yes --data /srv/app --disk {DISK}'
    c.refuses(first, '/srv/app has files on n1, and some on n2')
    c.run('n3', f'{first} --from n1')
    move(c, 'n1')

    def count_stops(node):
        return int(c.run(node, 'cat /var/late/deep/stops | wc -l'))

    # A failure restarts the service on the original, and leaves nothing behind.
    c.run('n1', 'systemd-run --unit=other -p StandardOutput=append:/var/late/open sleep 999')
    c.refuses(late, 'another program still writes to /var/late/open')
    c.run('n1', 'systemctl stop other; systemctl is-active app writer')
    assert c.run('n1', f'ls {TOP}/.holdfast') == 'srv-app\n'

    guards = '/etc/systemd/system/writer.service.d/*.conf'
    kill_when(c, late, 'grep -q "^Copying the last" /tmp/output')
    c.run('n1', f'! grep /var/late {guards}; systemctl is-active app writer')
    assert c.run('n1', f'ls {TOP}/.holdfast') == 'srv-app\n'

    stops = count_stops('n1')
    kill_when(c, late, f'test $(cat {guards} | grep -c complete=yes) = 2')
    # The account controls the parent, so that one moves.
    c.run('n1', 'findmnt /var/late')
    owner = c.group('n3', 'app')['current']
    assert count_stops(owner) == stops + 1
    move(c, HOSTS[owner == 'n1'])
    assert count_stops(HOSTS[owner == 'n1']) == stops + 2
    c.expect_answer(ADDRESS, 'n1')
    c.refuses(late, 'already on the storage')
    c.run('n1', 'holdfast status')


def test_late_confirmation_deletes_no_finished_copy(c):
    c.on_hosts('mkdir /var/late')
    c.run('n1', f'{ADD} --isolate --yes --disk {DISK} --from n1')
    move(c, 'n1')
    late = 'holdfast service add app --data /var/late'
    # As a node that was unreachable during an undo would, both keep an unfinished guard.
    guard = {'directory': '/var/late', 'device': DISK, 'mount_point': TOP, 'source': 'n1'}
    step = json.dumps({'unit': 'app.service', 'step': 'add-guard', 'input': guard})
    c.on_hosts(f"echo '{step}' | /usr/libexec/holdfast/holdfast-tool unit")
    waiting = [c.terminal('n2', command) for command in ('holdfast service remove app', late)]
    for terminal in waiting:
        terminal.child.expect('Delete it|Add and restart')
    c.run('n1', f'{late} --yes --local-data=/var/own; echo new >/var/late/a')
    c.run('n1', f'grep "local_directories.*/var/own" {CONFIG}')
    for terminal in waiting:
        terminal.child.sendline('y')
        assert terminal.finish() == 1 and 'meanwhile' in terminal.output, terminal.output
    c.run('n1', 'grep new /var/late/a')


def test_other_service_of_the_group_waits_for_the_directory(c):
    c.install_unit('WorkingDirectory=/srv/app\nExecStart=sleep infinity', 'other')
    c.on_hosts("sed -i '1a sleep 0.3' /usr/libexec/holdfast/holdfast-disk")
    for add in ADD, ADD.replace('app', 'other'):
        c.run('n1', f'{add} --isolate --yes --check none --local-data=/srv/app')
    move(c, 'n1')
    c.run('n1', f'holdfast service add app --yes --data /srv/app --disk {DISK} --from n1')
    c.run('n1', 'test /proc/$(systemctl show --value -p MainPID other)/cwd -ef /srv/app')
    c.run('n1', 'holdfast service remove app --yes')


def test_disk_of_an_account_takes_no_further_directory(c):
    c.run('n1', f'mkdir /mnt; mount {DISK} /mnt; cp -a /srv/app/. /mnt; umount /mnt')
    c.on_hosts('mkdir /var/db')
    c.run('n1', f'mount {DISK} /mnt; chown root /mnt; umount /mnt')
    c.refuses(f'{ADD} --isolate --disk {DISK} --from n1', 'already has files, such as hostname')
    c.run('n1', f'mount {DISK} /mnt; chown shop /mnt; umount /mnt')
    add = f'{ADD} --isolate --yes --disk {DISK} --mount-point /srv/app'
    c.refuses(f'{add} --data /var/db', 'must belong to root')
    c.run('n1', add)
    c.refuses('holdfast service add app --yes --data /var/db', 'an account other than root')

    # A bind mount that is configured by hand refuses such a source too.
    owner = c.group('n3', 'app')['current']
    c.run(owner, f'! grep bind {CONFIG}; mkdir /srv/app/sub; ln -s /var/db /var/link')
    bind = '/usr/libexec/holdfast/holdfast-disk bind start disk=/srv/app'
    assert 'only root' in c.run(owner, f'{bind} source=/sub mount_point=/var/db', status=1)
    c.run(owner, 'chown root /srv/app; ln -s /etc /srv/app/link')
    for paths in '/link /var/db', '/missing /var/db', '/sub /var/link':
        c.run(owner, f'{bind} source={paths.replace(" ", " mount_point=")}', status=1)
    c.run(owner, f'{bind} source=/sub mount_point=/var/db')


def test_profile_asks_for_mount_options(c):
    """Field case data-12."""
    keys = 'units = [ "app.service" ]; limits = "Only IPv4."; mount_options = "sync,nodev";\n'
    c.write_on_hosts('/etc/holdfast/profiles/app.conf', keys)
    output = c.run('n1', f'{ADD} --isolate --yes --disk {DISK} --from n1')
    assert 'Limits of app.service: Only IPv4.' in output, output
    c.run(c.group('n3', 'app')['current'], 'findmnt /srv/app | grep nodev | grep -w sync')

    c.on_hosts('mkdir /var/db; sed -i s/nodev/noexec/ /etc/holdfast/profiles/app.conf')
    output = c.run('n1', 'holdfast service add app --data /var/db --dry-run')
    assert 'needs the mount option noexec' in output and 'option sync' not in output, output


def test_move_is_undone_if_the_service_fails_on_the_storage(c):
    """The start renames a file into the directory, which fails once that is a mount point."""
    rename = """import os; open('/opt/in/a', 'w'); os.rename('/opt/in/a', '/opt/out/a')"""
    c.on_hosts('mkdir -p /opt/in /opt/out; hostname >/opt/out/hostname')
    c.install_unit(f'ExecStartPre=python3 -c "{rename}"\nExecStart={SERVER} 8080 -d /opt/out')
    c.run('n1', f'{ADD} --yes --local-data; holdfast group move app n2 --wait')
    before = c.path('n1', CONFIG).read_text()
    add = f'holdfast service add app --yes --disk {DISK} --from n2 --data'
    assert 'runs on its original data again' in c.run('n1', f'{add} /opt/out', status=1)
    c.expect_answer(ADDRESS, 'n2')
    assert c.path('n1', CONFIG).read_text() == before
    c.on_hosts('! grep -r ConditionPathIsMountPoint /etc/systemd/system')

    c.run('n1', f'{add} /opt')
    move(c, 'n1')
    c.run('n1', f'test -e {TOP}/.holdfast/*out.before-holdfast/hostname')
    c.expect_answer(ADDRESS, 'n2')


def test_directories_of_a_spool_stay_together(c):
    c.on_hosts('install -d -o shop /var/spool/post/incoming /var/spool/post/queue')
    add = f'{ADD} --disk {DISK} --from n1 --data /var/spool/post/queue --dry-run'
    c.refuses(add, '/var/spool/post will be copied', status=0)
