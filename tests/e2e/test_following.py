# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a standby follows the files of the owner by itself (G16f)."""
import os
import statistics
import time

import pytest

from lib import report
from standby import AS_SHOP, CERTIFICATE, CHECK, DROP_IN, PROFILE, Followers
from test_service import CLUSTER

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

SYNC = 'holdfast service sync app --yes'
BACKUPS = '/var/lib/holdfast/service-backups'


@pytest.fixture
def c(use_cluster):
    return use_cluster(Followers(3)).start_cluster()


def test_changes_reach_the_standby(c):
    c.on_hosts('useradd --system shop')
    c.run('n1', 'mkdir -p /srv/site/old; echo first >/srv/site/old/page')
    c.add_service()
    c.wait_in_step()

    c.run(
        'n1',
        '''cd /srv/site; echo deny >>/etc/shop/main; rm -r old; install -d -o shop -m 750 new
        seq 2000000 >new/large; ln -s new/large link; touch $'\\xff name'; chmod 600 new/large
        mkdir many; for i in $(seq 300); do echo $i >many/$i; done''',
    )
    c.wait_in_step()
    c.run('n2', f'grep first {BACKUPS}/*/srv/site/old/page; {CHECK}')
    assert c.events('n3', 'files-copied')

    # Certbot writes new files and moves the links. The standby has never had that directory.
    for number in 1, 2:
        c.write('n1', f'/etc/ssl/archive/{number}.pem', CERTIFICATE.format(number))
        link = f'ln -sf ../archive/{number}.pem /etc/ssl/shop/live.pem'
        c.run('n1', f'mkdir -p /etc/ssl/shop; {link}')
        c.wait_for('n2', f'grep -x {number} /etc/ssl/shop/live.pem')

    c.run('n1', 'echo last >>/etc/shop/main; holdfast group move app n2')
    c.run('n2', 'grep last /etc/shop/main')
    c.run('n2', 'cd /srv/site; rm -r many link; echo file >many; mkdir link; touch link/a')
    c.wait_in_step()
    c.write('n2', DROP_IN, '[Service]\nNice=3\n')
    c.run('n2', 'systemctl daemon-reload')
    c.wait_for('n1', 'systemctl show -p Nice app | grep =3')

    c.run('n1', f'touch -d "8 days ago" {BACKUPS}/*; mkdir {BACKUPS}/by-hand; touch -d 2020-1-1 $_')
    c.run('n2', 'touch /srv/site/last')
    c.wait_for('n1', f'test $(ls {BACKUPS}) = by-hand')


def test_only_a_passing_configuration_is_copied(c):
    c.add_service()
    c.wait_in_step()
    c.run('n1', 'echo error in line 3 >>/etc/shop/main; echo a >/srv/site/a')
    c.wait_problem('standby-behind', 'the configuration on n1 fails its test')
    c.wait_for('n2', 'test -e /srv/site/a')

    # The owner may be using this one, and it may be what protects the new file.
    c.run('n1', 'sed -i "s/^error.*/error: Network is unreachable/" /etc/shop/main')
    c.run('n1', 'echo b >/srv/site/b')
    c.wait_problem('standby-behind', 'inconclusive')
    c.run('n2', '! grep error /etc/shop/main; test ! -e /srv/site/b')
    c.run('n1', SYNC)
    c.wait_in_step()

    c.run('n1', 'sed -i /^error/d /etc/shop/main')
    c.wait_in_step()
    c.run('n2', f"sed -i 's|! grep ^error|! grep ^new|' {PROFILE}")
    c.run('n1', 'echo new option >>/etc/shop/main')
    c.wait_problem('standby-behind', "would not start with the owner's configuration")
    c.run('n2', '! grep new /etc/shop/main')


def test_edit_on_a_standby_is_a_conflict(c):
    c.add_service()
    c.wait_in_step()
    c.run('n2', 'echo mine >>/etc/shop/main; echo mine >/srv/site/mine')
    c.wait_problem('standby-conflict', '/etc/shop/main was edited on n2, and 1 more')
    c.run('n1', 'echo a >/srv/site/a')
    c.wait_for('n2', 'test -e /srv/site/a; grep mine /etc/shop/main /srv/site/mine')
    assert 'holdfast service sync app --from n2' in c.run('n1', CHECK, status=1)
    c.refuses(SYNC, 'is newer on n2')
    c.run('n1', f'{SYNC} --from n2; grep mine /etc/shop/main')
    c.wait_in_step()

    for node in 'n2', 'n1':
        c.run(node, 'echo same >>/etc/shop/main; rm /srv/site/a')
    c.wait_in_step()
    c.run('n1', 'echo later >>/etc/shop/main')
    c.wait_in_step()

    c.run('n2', 'echo two >/srv/site/mine')
    c.wait_problem('standby-conflict', 'was edited on n2')
    c.run('n1', 'echo one >/srv/site/mine')
    c.wait_problem('standby-conflict', 'was changed on both nodes')
    c.run('n1', f'{SYNC} --replace-newer')
    c.wait_in_step()
    c.run('n2', f'grep two {BACKUPS}/*/srv/site/mine')

    c.run('n1', 'holdfast service add app --local-data=/etc/shop/id --yes')
    c.run('n1', 'echo 1 >/etc/shop/id; touch /srv/site/b')
    c.run('n2', 'echo 2 >/etc/shop/id')
    c.wait_for('n2', 'test -e /srv/site/b')
    c.run('n1', CHECK)
    assert c.on_hosts('cat /etc/shop/id') == ['1\n', '2\n']


def test_node_that_was_away(c):
    c.add_service()
    c.wait_in_step()
    c.die('n2')
    c.run('n1', 'echo away >>/etc/shop/main; echo a >/srv/site/a')
    c.boot('n2')
    c.wait_in_step()

    # The outdated node takes over, and must not undo the edit that it has missed.
    c.run('n2', 'systemctl stop holdfast')
    c.run('n1', 'echo missed >/srv/site/a; holdfast group stop app')
    c.run('n2', 'systemctl start holdfast')
    c.wait_for('n2', 'holdfast node standby n1')
    c.run('n2', 'holdfast group start app')
    c.wait_problem('standby-conflict', '/srv/site/a was edited on n1')
    c.run('n1', 'grep missed /srv/site/a')


def test_new_machine_becomes_complete(c):
    c.on_hosts('useradd --system shop')
    c.run('n1', 'install -d -o shop /srv/site/own; touch /srv/site/own/a')
    c.add_service()
    c.wait_in_step()
    c.run(
        'n2',
        '''systemctl stop holdfast; userdel shop
        rm -r /var/lib/holdfast/follow /etc/shop /srv/site /etc/systemd/system/app.service*
        systemctl daemon-reload; systemctl start holdfast''',
    )
    c.wait_problem('standby-behind', 'needs an account that does not exist here: shop')
    c.run('n2', 'useradd --system shop')
    c.wait_in_step()
    c.run('n1', 'holdfast group move app n2')


def test_missing_directory_is_no_deletion(c):
    c.on_hosts('mkdir -p /srv/site/disk; mount -t tmpfs -o size=4M none /srv/site/disk')
    c.run('n1', 'echo a >/srv/site/a; echo b >/srv/site/disk/b')
    c.add_service()
    c.wait_in_step()
    c.run('n1', 'mount -o remount,size=9M /srv/site/disk; head -c 4100000 /dev/zero >$_/large')
    c.wait_problem('standby-behind', 'No space left')
    c.run('n1', 'rm /srv/site/disk/large')
    c.wait_in_step()

    c.run('n1', 'umount /srv/site/disk')
    c.wait_problem('standby-behind', '/srv/site/disk/b is missing or unmounted on n1')
    c.run('n1', 'mv /srv/site /srv/away')
    c.wait_problem('standby-behind', '/srv/site/a is missing or unmounted on n1')
    c.run('n2', 'cat /srv/site/a /srv/site/disk/b')
    c.run('n1', f'mv /srv/away /srv/site; {SYNC} /srv/site/disk/b')
    c.wait_problem('standby-behind', '')
    c.run('n2', 'test -e /srv/site/a -a ! -e /srv/site/disk/b')


def test_files_that_name_the_host(c):
    c.on_hosts('mkdir /etc/shop; echo "node $(hostname)" >/etc/shop/name')
    key = '/etc/ssh/ssh_host_shop_key'
    c.on_hosts(f'mkdir -p /etc/ssh; echo "-----BEGIN OPENSSH $(hostname)" >{key}')
    c.on_hosts(f'echo HostKey {key} >/etc/shop/keys')
    c.add_service()
    c.wait_for('n2', 'test -e /srv/site')
    c.run('n2', f'grep n2 {key}; {SYNC} {key} --replace-newer')
    assert "/etc/shop/name names each node's own host" in c.run('n1', CHECK)
    c.run('n1', 'echo listen 10.0.0.1:80 >/etc/shop/listen; echo more >>/etc/shop/name')
    c.wait_problem('standby-conflict', '/etc/shop/listen has the address of n1, and 1 more')
    c.run('n2', 'test ! -e /etc/shop/listen; grep n2 /etc/shop/name')
    c.run('n1', f'{SYNC} --replace-newer; echo more >>/etc/shop/listen')
    c.wait_in_step()


def test_rolling_upgrade_is_no_conflict(c):
    def upgrade(node, number):
        c.run(
            node,
            f'''mkdir -p shop/{{DEBIAN,etc/shop}}
            echo {number} | tee shop/etc/shop/{{a,new{number}}}
            ls shop/etc/shop/* | cut -c5- >shop/DEBIAN/conffiles
            printf 'Package: shop\\nVersion: {number}\\nArchitecture: all\\n' >shop/DEBIAN/control
            dpkg-deb --build shop; dpkg --force-confold --install shop.deb''',
        )

    for node in 'n1', 'n2':
        upgrade(node, 1)
    c.add_service()
    c.wait_in_step()
    upgrade('n2', 2)
    assert '/etc/shop/a belongs to another version' in c.run('n1', CHECK)
    c.run('n1', 'holdfast group move app n2')
    upgrade('n1', 2)
    c.wait_in_step()
    assert not c.events('n3', 'files-conflict')


def test_following_is_offered_and_can_be_turned_off(c):
    c.add_service()
    c.wait_in_step()
    c.run('n1', 'holdfast set app follow_owner=false --yes')
    c.wait_for('n2', 'pgrep -f "holdfast-tool [f]ollow"', status=1)
    assert not c.problems('files-unfollowed')
    c.run('n1', 'holdfast unset app follow_owner --yes; echo a >/srv/site/a')
    problems = c.status('n1')['verdict']['problems']
    (offer,) = [problem for problem in problems if problem['code'] == 'files-unfollowed']
    c.run('n1', f'{offer["command"]} --yes')
    c.wait_in_step()


def test_account_gains_nothing(c):
    c.run('n2', 'useradd --system other')
    c.on_hosts('useradd --system shop; install -d -o shop -g shop /srv/site /srv/site/sub')
    c.on_hosts('install -d -m 700 /etc/private /srv/site/private; hostname >/etc/private/key')
    c.on_hosts('touch /srv/site/private/key')
    c.add_service()
    c.wait_in_step()
    as_shop = f'cd /srv/site; {AS_SHOP} sh -ec'
    c.run('n1', f'{as_shop} "ln -s /etc/private read; echo root /etc/private >list.conf"')
    c.run('n1', f'{as_shop} "cp /bin/true run; chmod 4755 run"')
    c.wait_for('n2', 'cd /srv/site; test "$(stat -c "%U %a" run)" = "shop 755" -a -L read')

    c.run('n2', f'{as_shop} "ln -s /etc/private/key key; rmdir sub; ln -s /etc/private sub"')
    c.wait_problem('standby-conflict', '/srv/site/key was edited on n2')
    c.run('n1', f'{as_shop} "echo new | tee key >sub/key; chmod 755 run; touch last"')
    c.wait_for('n2', 'test -e /srv/site/last')
    c.run('n1', f'{SYNC} --replace-newer')
    c.wait_in_step()
    assert c.run('n2', 'stat -c %U:%a /etc/private; cat /etc/private/*') == 'root:700\nn2\n'

    # Renaming root's directory must not hand over the files that stay in it on the standby.
    c.run('n2', 'touch /srv/site/private/key~')
    c.run('n1', f'{as_shop} "mv private private~; mkdir private"')
    c.wait_problem('standby-behind', 'cannot change /srv/site/private')
    assert c.run('n2', 'stat -c %U:%a /srv/site/private') == 'root:700\n'


def test_configuration_of_others_is_not_copied(c):
    c.on_hosts('useradd --system shop')
    c.add_service()
    c.wait_in_step()
    c.run('n1', 'install -o shop /dev/null /etc/shop/a; echo root /root >/etc/shop/a')
    c.wait_problem('standby-behind', 'inconclusive')
    c.run('n2', 'test ! -e /etc/shop/a')


def test_copy_is_no_more_accessible_than_its_original(c):
    c.on_hosts('mkdir -p /etc/ssl/shop /srv/site; install -d -m 700 /srv/site/closed')
    c.add_service()
    c.wait_in_step()
    c.run('n1', 'chmod 700 /etc/ssl/shop')
    c.write('n1', '/etc/ssl/shop/live.pem', CERTIFICATE)
    c.wait_problem('standby-behind', '/etc/ssl/shop admits more accounts')
    c.run('n2', 'test ! -e /etc/ssl/shop/live.pem; chmod 700 /etc/ssl/shop')
    c.wait_for('n2', 'test -e /etc/ssl/shop/live.pem')

    c.run('n2', 'echo secret >/srv/site/closed/own')
    c.wait_problem('standby-conflict', 'closed/own')
    c.run('n1', 'chmod 755 /srv/site/closed; touch /srv/site/last')
    c.wait_for('n2', 'test -e /srv/site/last')
    assert c.run('n2', 'stat -c %a /srv/site/closed') == '700\n'


def test_nodes_share_their_own_settings(use_cluster):
    config = CLUSTER.replace('stall_timeout = "1s"', 'share_node_files = true')
    c = use_cluster(Followers(3)).up().create_cluster(config)
    c.write('n2', '/etc/holdfast/notify', '#!/bin/sh\necho "$HOLDFAST_STATE" >>/root/alerts\n')
    c.run('n2', 'chmod 700 /etc/holdfast/notify; systemctl enable --now holdfast-notify')
    c.run('n1', 'useradd -G holdfast alice; systemctl enable --now holdfast-rest')
    c.write('n1', PROFILE, 'units = [ "app.service" ];\n')
    complete = f'for u in notify rest; do systemctl is-active holdfast-$u; done; cat {PROFILE}'
    for node in 'n1', 'n2':
        c.wait_for(node, f'{complete}; stat -c %a /etc/holdfast/notify | grep 700')
    c.run('n3', 'test ! -e /etc/holdfast/notify')
    c.wait_problem('node-incomplete', 'n2 is not set up like the others: it lacks the account a')

    c.run('n2', 'useradd -G holdfast alice')
    c.run('n1', f'echo wrong >>{PROFILE}')
    c.wait_problem('node-incomplete', 'the configuration on n1 fails its test')
    c.run('n2', f'! grep wrong {PROFILE}')
    c.run('n1', f'sed -i /wrong/d {PROFILE}')

    # A new machine has none of this, and must not take that for a deletion.
    c.run(
        'n2',
        f'''systemctl stop holdfast; systemctl disable --now holdfast-notify holdfast-rest
        rm -r /var/lib/holdfast/follow /etc/holdfast/notify {PROFILE}; systemctl start holdfast''',
    )
    c.wait_for('n2', complete)
    c.wait_problem('node-incomplete', '')
    c.run('n2', 'systemctl disable --now holdfast-rest')
    c.wait_for('n1', 'systemctl is-active holdfast-rest', status=3)


@pytest.mark.timeout(0)
def test_unchanged_files_cost_nothing(c):
    """FILES sets the size of the document root. The times are only reported."""
    count = int(os.environ.get('FILES', 2000))
    create = f'for d in $(seq {count // 100}); do mkdir $d; seq 100 | split -l 1 - $d/; done'
    c.run('n1', f'mkdir /srv/site; cd /srv/site; {create}')
    began = time.monotonic()
    c.add_service()
    c.wait('the first copy', lambda: c.events('n3', 'files-copied') or time.sleep(1), 1200)
    report(f'{count} files: added and copied in {time.monotonic() - began:.0f} s')
    assert c.run('n2', 'find /srv/site -type f | wc -l') == f'{count}\n'

    # The follower's processor time includes that of its passes.
    follower = '/proc/$(pgrep -of "holdfast-tool [f]ollow")'
    usage = f'cut -d " " -f 14-17 {follower}/stat; grep RssAnon {follower}/status'

    def is_idle(seconds):
        before = c.on_hosts(usage)
        time.sleep(seconds)
        return c.on_hosts(usage) == before

    c.wait('a minute without a pass', lambda: is_idle(15) and is_idle(45), 240)
    report(f'idle followers: {c.on_hosts(usage)}')
    delays = []
    for number in range(5):
        c.path('n1', f'/srv/site/1/new{number}').touch()
        began = time.monotonic()
        c.wait('the copy', c.path('n2', f'/srv/site/1/new{number}').exists)
        delays.append(time.monotonic() - began)
        c.wait('the end of the passes', lambda: is_idle(5))
    report(f'delay: median {statistics.median(delays):.1f} s, at most {max(delays):.1f} s')
