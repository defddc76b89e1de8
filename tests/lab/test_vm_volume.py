# SPDX-License-Identifier: GPL-3.0-or-later
"""Stock MariaDB and Samba get replicated volumes with one command, on real DRBD, and their disks
then fail (field cases vol-1 to vol-9). vm3 is a witness, and there is no fencing.
"""
import json
import pathlib
import re
import subprocess
import threading
import time

import pytest

from vm_mariadb import ADD_DATABASE, ALL, DATABASE, DISK, GUIDE, HOSTS, PACKAGES, query, run_client
from vm_service import HERE, guest, install, lab, status, wait
from volume import break_disk, hang_disk, resume_disk

pytestmark = [pytest.mark.vm, pytest.mark.slow, pytest.mark.root, pytest.mark.timeout(1800)]

SHARE = '10.77.0.202'
CONFIG = '''cluster = { name = "check"; detection_time = "5s"; stall_timeout = "20s"; };
nodes = ( { name = "vm1"; links = [ "10.77.0.1", "10.78.0.1" ]; },
          { name = "vm2"; links = [ "10.77.0.2", "10.78.0.2" ]; },
          { name = "vm3"; links = [ "10.77.0.3", "10.78.0.3" ]; witness = true; } );
groups = ();
'''


@pytest.fixture(scope='module', autouse=True)
def cluster(machines):
    machines.use_image('-volume', PACKAGES)
    machines.diagnostics += '; holdfast volume list; cat /proc/drbd'
    machines.start(len(ALL), set_up, ('san=0', 'data=1G', 'mem=512'))


def set_up(config=CONFIG):
    guest(3, 'systemctl disable --now mariadb smbd nmbd')
    install(ALL)
    for i in HOSTS:
        guest(i, 'systemctl disable --now nmbd')
        guest(i, re.search(r'sed .*bind-address.*\n.*', GUIDE)[0])
    for i in ALL:
        guest(
            i,
            f"umask 077; cat >/etc/holdfast/holdfast.conf <<'EOF'\n{config}EOF\n"
            'systemctl enable --now holdfast; sync',
        )
    guest(
        1,
        'mariadb -e "CREATE DATABASE shop; CREATE TABLE shop.ledger (n BIGINT PRIMARY KEY); '
        "INSERT INTO shop.ledger VALUES (1), (2), (3); CREATE USER shop IDENTIFIED BY 'shop'; "
        'GRANT ALL ON shop.* TO shop"',
    )
    wait('the cluster', lambda: len(((status(3) or {}).get('view') or {}).get('members', ())) == 3)


class Writer(threading.Thread):
    """Inserts rows through any of `hosts`, and checks at the end that none is lost."""

    def __init__(self, *hosts):
        super().__init__(daemon=True)
        self.hosts, self.rows, self.done = hosts or (DATABASE,), {}, threading.Event()

    def run(self):
        while not self.done.wait(0.2):
            for host in self.hosts:
                row = time.time_ns()
                if query(f'INSERT INTO ledger VALUES ({row})', host) is not None:
                    self.rows[row] = time.monotonic()
                    break

    def wait_for_row(self):
        count = len(self.rows)
        wait('a commit', lambda: len(self.rows) > count + 1)

    def longest_pause(self):
        times = list(self.rows.values())
        return max(b - a for a, b in zip(times, times[1:]))

    def __enter__(self):
        self.start()
        self.wait_for_row()
        return self

    def __exit__(self, error, *_):
        if not error:
            self.wait_for_row()
        self.done.set()
        self.join()
        if not error:
            stored = wait('the rows', lambda: query('SELECT * FROM ledger'))
            assert {1, 2, 3, *self.rows} <= set(map(int, stored.split()))


def refusal(i, command):
    return guest(i, f'! {command} 2>&1')


def owner(group='mariadb'):
    groups = (status(3) or {}).get('groups', ())
    found = next((g for g in groups if g['name'] == group and g['status'] == 'Online'), None)
    return found and int(found['current'][2:])


def problems():
    seen = (status(3) or {}).get('verdict', {}).get('problems', ())
    return {p['code']: f"{p['message']} {p.get('remedy')}" for p in seen}


def wait_in_sync():
    def states():
        volumes = json.loads(guest(3, 'holdfast volume list --json'))['volumes']
        return {r['state'] for v in volumes if not v.get('deleted_wall_us') for r in v['replicas']}

    wait('the replicas', lambda: states() == {'in-sync'} and owner())
    return owner()


def event_names():
    events = json.loads(guest(3, 'holdfast events --all -n 1000 --json'))['events']
    return [e['name'] for e in events]


def test_nothing_is_chosen_silently():
    assert 'add --from NODE' in refusal(1, f'{ADD_DATABASE} --empty-disk {DISK}')
    assert '--empty-disk DEVICE' in refusal(1, f'{ADD_DATABASE} --from vm1')
    assert 'there is no volume group' in refusal(1, f'{ADD_DATABASE} --from vm1 --volume-group x')
    assert 'cannot use /dev/vda' in refusal(1, f'{ADD_DATABASE} --from vm1 --empty-disk /dev/vda')


def kill_when(i, command, condition):
    guest(
        i,
        f'{command} >/tmp/output & until {condition}; do kill -0 $! || exit; sleep 0.1; done; '
        'kill -KILL $!',
    )


@pytest.mark.parametrize('step', ('Copying /var', 'Copying the last changes'))
def test_killed_copy_is_undone(step):
    command = f'{ADD_DATABASE} --from vm1 --empty-disk {DISK} --size 300M'
    kill_when(2, command, f'grep -q "^{step}" /tmp/output')
    assert 'start it again' in guest(2, 'holdfast service remove mariadb --yes')
    for i in HOSTS if 'last' in step else ():
        guest(i, 'systemctl enable --now mariadb')
    wait('the volume to go', lambda: not guest(1, 'lvs --noheadings'))
    assert query('SELECT COUNT(*) FROM ledger', '10.77.0.1') == '3\n'


def test_mariadb_keeps_the_rows_written_during_the_copy():
    with Writer('10.77.0.1', DATABASE) as writer:
        print(guest(2, f'{ADD_DATABASE} --from vm1 --size 300M 2>&1'))
    print(f'longest pause: {writer.longest_pause():.1f} s')
    for i in HOSTS:
        guest(i, 'test -s /var/lib/mysql.before-holdfast/ibdata1')
    standby = 3 - wait_in_sync()
    guest(standby, 'systemctl start mariadb || true; ! systemctl -q is-active mariadb')
    with Writer():
        guest(3, f'holdfast group move mariadb vm{standby} --wait')


def test_protected_samba_gets_its_files_replicated():
    for i in HOSTS:
        guest(
            i,
            "mkdir /srv/files; printf '[global]\\nmap to guest = bad user\\nnetbios name = files\\n"
            "[files]\\npath = /srv/files\\nguest ok = yes\\n' >/etc/samba/smb.conf",
        )
    guest(1, f'holdfast service add smbd --address {SHARE}/24 --isolate --yes --local-data')
    first = owner('smbd')
    guest(
        first,
        'cd /srv/files; echo old >a; ln a b; ln -s /etc/shadow c; chown nobody a; '
        'setfacl -m u:daemon:r a; setfattr -n user.colour -v red a',
    )
    describe = 'cd /srv/files; stat -c "%N %U %h %a %Y" *; getfacl a; getfattr -d a'
    before = guest(first, describe)
    replicate = 'holdfast service add smbd --replicate --size 200M --yes'
    guest(first, 'systemd-run --unit=writer -p StandardOutput=append:/srv/files/a sleep 1d')
    assert 'another program still writes to /srv/files/' in refusal(3, replicate)
    guest(first, 'systemctl stop writer; systemctl is-active smbd')
    kill_when(first, replicate, 'test -e /srv/files.before-holdfast')
    assert 'warning' not in guest(3, f'{replicate} 2>&1')
    wait_in_sync()
    guest(3, f'holdfast group move smbd vm{3 - first} --wait')
    assert guest(3 - first, describe) == before
    fetch = 'smbclient', '-N', f'//{SHARE}/files', '-c', 'get a -'
    assert 'old' in wait('the file', lambda: run_client(*fetch))
    assert 'local-data' not in problems()

    # Only this test runs the observer (G16d) on the distribution's kernel.
    join = 'echo $$ >/sys/fs/cgroup/system.slice/smbd.service/cgroup.procs'
    guest(3 - first, f"mkdir /srv/more; sh -c '{join}; echo later >/srv/more/a'")
    wait('the report', lambda: 'has data in /srv/more' in json.dumps(status(3)))
    guest(3, 'holdfast service add smbd --data /srv/more --yes')
    assert guest(owner('smbd'), 'cat /srv/more/a') == 'later\n'
    guest(3, f'holdfast group move smbd vm{3 - first} --wait')

    # The original is outdated now, so neither a removal nor a repetition may return to it.
    guest(3 - first, 'echo new >/srv/files/a')
    guest(3, 'holdfast service remove smbd --yes')
    guest(first, 'systemctl start smbd; ! systemctl -q is-active smbd')
    add = f'holdfast service add smbd --address {SHARE}/24 --isolate --yes --replicate'
    assert 'were copied to volume' in refusal(1, add.removesuffix(' --replicate'))
    assert 'already has the data of /srv/files' in guest(1, add)
    assert guest(owner('smbd'), 'cat /srv/files/a') == 'new\n'
    guest(3, 'holdfast group stop smbd --wait')


def read_guide_blocks(heading):
    """Returns the code blocks of a section of the guide, with sizes that suit the machines."""
    text = pathlib.Path(HERE, '../../docs/volumes.md').read_text(encoding='utf-8')
    section = text.split(f'## {heading}\n')[1].split('\n## ')[0]
    section = section.replace('100G', '32M').replace('200G', '64M').replace('vg0', 'holdfast')
    return re.findall(r'```\w+\n(.*?)```', section, re.S)


def test_guide_creates_and_resizes_a_volume():
    create, make_file_system, change = read_guide_blocks('Create a volume manually')
    (resize,) = read_guide_blocks('Resize a volume')
    guest(1, f'set -e; {create}')
    guest(wait('the volume', lambda: owner('data')), make_file_system)
    added = ' '.join(line[1:] for line in change.splitlines() if line.startswith('+'))
    guest(
        1,
        f"cat >/tmp/edit <<'EOF'\n/name = \"smbd\"/,/resources = (/s|resources = (|&{added}|\nEOF\n"
        "EDITOR='sed -i -f /tmp/edit' holdfast config edit --yes --stop-groups",
    )
    guest(3, 'holdfast group start smbd --wait')
    first = owner('smbd')
    guest(first, f'set -e; echo kept >/srv/data/file; {resize}')
    guest(first, 'dd if=/dev/urandom of=/srv/data/large bs=1M count=40 conv=fsync')
    before = guest(first, 'md5sum /srv/data/{file,large}')
    wait_in_sync()
    guest(3, f'holdfast group move smbd vm{3 - first} --wait')
    assert guest(3 - first, 'md5sum /srv/data/{file,large}') == before
    guest(3, 'holdfast volume verify data && holdfast group stop smbd --wait')


def test_synchronous_writes_flush_both_disks():
    def count_flushes():
        stat = f'/sys/class/block/$(basename $(readlink {DISK}))/stat'
        return [int(guest(i, f'cat {stat}').split()[15]) for i in HOSTS]

    first, before = wait_in_sync(), count_flushes()
    guest(first, 'cd /var/lib/mysql; dd if=/dev/zero of=x bs=4k count=200 oflag=sync && rm x')
    assert min(b - a for a, b in zip(before, count_flushes())) >= 200


def test_timer_verifies_the_volumes_that_are_due():
    def verified():
        """Only a node with a replica knows the time."""
        volumes = json.loads(guest(1, 'holdfast volume list --json'))['volumes']
        return next(v for v in volumes if v['name'] == 'mariadb-data').get('verified_wall_us')

    wait_in_sync()
    for i in HOSTS:
        guest(i, 'systemctl is-active holdfast-verify.timer && systemctl start holdfast-verify')
    assert not verified(), 'a new volume is not due for 30 days'
    for i in HOSTS:
        guest(
            i,
            'systemctl cat holdfast-verify | sed s/30d/1s/ >/run/systemd/system/due.service; '
            'systemctl start due',
        )
    wait('the result', verified)


def test_verification_under_load_and_repair():
    first = wait_in_sync()
    volume = json.loads(guest(3, 'holdfast volume list --json'))['volumes']
    replica = f"/dev/holdfast/hf-{next(v['id'] for v in volume if v['name'] == 'mariadb-data')}"
    with Writer():
        guest(3, 'holdfast volume verify mariadb-data')
        guest(3 - first, f'dd if=/dev/urandom of={replica} bs=4k seek=70000 count=1 oflag=direct')
        assert 'differ in at least 16 KiB' in refusal(3, 'holdfast volume verify mariadb-data')
        wait('the problem', lambda: 'replicas-diverged' in problems())
        guest(3, f'holdfast volume heal mariadb-data --keep vm{first} --accept-data-loss --wait')
        wait('its end', lambda: 'replicas-diverged' not in problems())
        assert wait_in_sync() == first
        guest(3, 'holdfast volume verify mariadb-data')


def test_short_stall_changes_nothing():
    first, stops = wait_in_sync(), event_names().count('group-stopping')
    with Writer():
        hang_disk(first)
        time.sleep(10)  # the length of the fault
        resume_disk(first)
    assert wait_in_sync() == first and event_names().count('group-stopping') == stops


@pytest.mark.parametrize('_', range(2))
def test_hung_disk_is_failed_over(_):
    first = wait_in_sync()
    with Writer(DATABASE, f'10.77.0.{first}') as writer:
        hang_disk(first)
        wait('the takeover', lambda: owner() == 3 - first)
        writer.wait_for_row()
        print(f'writes resumed after {writer.longest_pause():.1f} s', problems())
        resume_disk(first)
        assert wait_in_sync() == 3 - first


def test_hung_disk_of_the_standby_causes_no_failover():
    first = wait_in_sync()
    with Writer() as writer:
        hang_disk(3 - first)
        wait('the report', lambda: 'not responding' in problems().get('replica-unusable', ''))
        writer.wait_for_row()
        resume_disk(3 - first)
        assert wait_in_sync() == first
    print(f'writes waited for {writer.longest_pause():.1f} s')


def test_full_thin_pools_need_only_lvextend():
    for i in HOSTS:
        guest(i, 'lvcreate -qy --thinpool pool --size 40M holdfast')
    guest(
        1,
        "holdfast config show | sed '/thin_pool/d; s/volume_group =/thin_pool = \"pool\"; &/' "
        '>/tmp/new.conf; holdfast config apply /tmp/new.conf --yes',
    )
    guest(1, 'holdfast volume create thin 100M --thin --wait')
    first = wait('the volume', lambda: owner('thin'))
    write = 'dd if=/dev/urandom of=/dev/holdfast/volume/thin bs=1M oflag=direct status=none'
    guest(first, f'{write} count=34')
    wait('the warning', lambda: 'holdfast/pool' in problems().get('pool-full', ''))
    read = 'head -c 34M /dev/holdfast/volume/thin | md5sum'
    before = guest(first, read)
    guest(first, f'! {write} seek=34 count=20', 180)  # A full pool queues writes for 60 s.
    wait('the advice', lambda: 'thin pool is full' in str(problems()))
    print(problems())
    for i in HOSTS:
        guest(i, 'lvextend --size +100M holdfast/pool')
    wait_in_sync()
    assert guest(wait('the volume', lambda: owner('thin')), read) == before
    guest(3, 'holdfast volume verify thin && holdfast volume delete thin --purge --yes --wait')


def test_dead_disk_is_left_and_replaced():
    first = wait_in_sync()
    with Writer():
        break_disk(first)
        wait('the report', lambda: 'replica-unusable' in problems())
        assert 'only working replica' in refusal(3 - first, 'holdfast may reboot --take')
        wait('the move', lambda: owner() == 3 - first)
        print(problems())
        assert 'volume-disk-dead' in event_names()
        guest(first, 'systemctl --no-block poweroff')
        wait('the shutdown', lambda: not lab.pid(first))
        subprocess.run(['fallocate', '-p', '-l', '1G', f'{lab.vmdir(first)}/data.raw'], check=True)
        lab.power(first, 'on')
        lab.wait(first)
        guest(first, f'udevadm settle; vgcreate holdfast {DISK}')
        wait_in_sync()
        guest(3, f'holdfast group move mariadb vm{first} --wait')
