# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that the data which a service writes outside its group's disks are reported (G16d), on
nodes that boot systemd. test_applications.py does the same with real packages and clients.
"""
import re

import pytest

from machines import CONFIG
from test_service import ADD, CLUSTER, SERVER, Services

pytestmark = [pytest.mark.root, pytest.mark.netns, pytest.mark.slow]

HOSTS = 'n1', 'n2'
REPORT_WITHIN_S = 60
# The service runs each line that arrives in its FIFO, in a process that exits at once.
WRITER = f"""cd /; mkfifo -m 666 /run/app/commands
{SERVER} 8080 &
while :; do sh -e /run/app/commands; echo $? >/run/app/status; done
"""
UNIT = 'ExecStart=sh /opt/writer\nRuntimeDirectory=app\nCacheDirectory=declared\n'


class Writers(Services):
    def prepare(self, lines='', directories=''):
        for node in HOSTS:
            self.write(node, '/opt/writer', WRITER)
            self.run(node, f'useradd --system shop; {directories}')
        self.install_unit(UNIT + lines)

    def add(self, options=''):
        output = self.run('n1', f'{ADD} --isolate --yes {options}')
        self.run('n1', 'holdfast group move app n1 || holdfast status')
        self.wait_for('n1', 'test -p /run/app/commands')
        return output

    def as_service(self, script, node='n1'):
        self.run(node, f"rm -f /run/app/status; cat >/run/app/commands <<'END'\n{script}\nEND")
        assert self.wait_for(node, 'grep . /run/app/status').strip() == '0'

    def reported(self, node='n3'):
        """Returns the directories in the status. By default it asks the witness."""
        reasons = ' '.join(self.status(node)['verdict']['reasons'])
        return set(re.findall(r"has data in ('.*?'|\S+) on n", reasons))

    def wait_reported(self, *directories):
        self.wait(
            f'a report of {directories}',
            lambda: self.reported() >= set(directories),
            REPORT_WITHIN_S,
        )

    def texts(self, name):
        return sorted(event['text'] for event in self.events('n3', name))

    def problem(self, node, code):
        problems = self.status(node)['verdict']['problems']
        return next((problem for problem in problems if problem['code'] == code), None)


@pytest.fixture
def c(use_cluster):
    config = CLUSTER.replace(' stall_timeout = "1s";', '')
    return use_cluster(Writers(3)).up().create_cluster(config)


def test_upload_is_reported_until_it_is_accepted(c):
    """Field case data-1."""
    uploads = '/var/www/site/uploads'
    c.prepare('User=shop', f'install -d -o shop {uploads} /var/www/site/themes /var/cache/keys')
    c.run('n2', 'install -o shop /etc/hostname /var/cache/keys')
    plan = c.add('--local-data=/var/www/site/themes/')
    assert f'It can also write to {uploads}, which will not move' in plan, plan
    assert 'It has files in /var/cache/keys, which will not move' in plan, plan
    assert 'Each node keeps its own /var/www/site/themes.' in plan and 'incomplete' in plan, plan

    # As PHP does, the service receives the file elsewhere, and renames it.
    c.as_service(
        f'echo a >/var/www/site/themes/a; mkdir -p {uploads}/2027/01\n'
        f'echo a >/tmp/upload; mv /tmp/upload {uploads}/2027/01/a.png'
    )
    c.wait_reported(uploads)
    assert c.reported() == {uploads}
    c.run('n3', 'holdfast status', status=1)

    # No planned action leaves them behind, unless the administrator insists.
    c.wait_for('n2', 'holdfast may reboot n1', status=1)
    for command in 'may reboot n1', 'node standby n1', 'node stop n1 --yes', 'group move app':
        refusal = c.run('n2', f'holdfast {command}', status=1)
        assert f'would leave its data in {uploads} behind' in refusal
    c.run('n1', re.search('To insist: (.*)', refusal)[1])

    # The data are still on n1 after a move and after the restart of any daemon.
    for node in 'n1', 'n3':
        c.run(node, 'systemctl restart holdfast')
        c.wait_for(node, 'holdfast status | grep "has data in"', status=1)
    c.wait('the repeated event', lambda: len(c.events('n3', 'data-unprotected')) > 1)
    assert not c.events('n3', 'data-unprotected-ended')

    # The node that has reported the directory need not be there to withdraw it.
    c.run('n1', 'pkill -STOP -f "holdfast-tool [o]bserve"')
    pid = c.main_pid('n2')
    remedy = c.problem('n3', 'data-unprotected')['remedy']
    assert f'holdfast service add app.service --data {uploads} --from n1;' in remedy, remedy
    c.run('n2', re.search('accept that: (.*)', remedy)[1])
    c.wait('the acceptance', lambda: not c.reported())
    assert c.main_pid('n2') == pid
    assert f'[ "/var/www/site/themes", "{uploads}" ]' in c.path('n1', CONFIG).read_text()
    c.run('n1', 'pkill -CONT -f "holdfast-tool [o]bserve"')
    c.wait('the end', lambda: c.texts('data-unprotected-ended') == [uploads])
    c.wait_healthy()


def test_only_persistent_data_of_the_service_count(c):
    """Field case data-2. The last write is reported last, and so proves the others were judged."""
    c.prepare(directories='mkdir -p /srv/{read,other,temporary,last} /var/cache/keys /opt/app/logs')
    c.add()
    c.run('n1', 'echo a >/srv/read/a; systemd-run --wait --unit app2 sh -c "echo a >/srv/other/a"')
    # A container has a unit with the same name.
    c.run(
        'n1',
        'nested=/sys/fs/cgroup/machine.slice/guest.scope/system.slice/app.service\n'
        'mkdir -p $nested; sh -c "echo \\$\\$ >$nested/cgroup.procs; echo a >/srv/other/b"',
    )
    harmless = (
        'cat /srv/read/a; echo a >/srv/temporary/a; rm /srv/temporary/a\n'
        'for file in /var/log/a /tmp/a /var/tmp/a /run/a /opt/app/a.pid /var/cache/declared/a \\\n'
        '    /var/cache/keys/a /var/cache/keys/b /opt/app/logs/a; do echo a >$file; done\n'
    )
    c.as_service(f'{harmless}sleep 6; echo a >/srv/last/a')
    c.wait_reported('/srv/last')
    assert c.reported() == {'/srv/last'}
    assert c.texts('cache-assumed') == ['/opt/app/logs', '/var/cache/keys']

    # A cache is not mentioned again by the next observer. A directory that is gone is forgotten.
    c.run('n1', 'pkill -KILL -f "holdfast-tool [o]bserve"')
    c.wait('the note', lambda: c.problem('n1', 'writes-unobserved'))
    assert c.reported() == {'/srv/last'}
    c.wait('the next observer', lambda: not c.problem('n1', 'writes-unobserved'))
    c.run('n1', 'rm -r /srv/last')
    c.as_service(f'sync; {harmless}sleep 6; echo a >/srv/temporary/a')
    c.wait_reported('/srv/temporary')
    assert c.reported() == {'/srv/temporary'}
    assert c.texts('cache-assumed') == ['/opt/app/logs', '/var/cache/keys']


def test_no_way_of_writing_hides_a_directory(c):
    names = 'mapped', 'bound', 'maildir', 'replaced', 'busy'
    c.prepare(
        'BindPaths=/srv/bound:/var/log',
        f'mkdir -p /srv/{{{",".join(names)}}}; truncate -s 4096 /srv/mapped/a',
    )
    c.add()
    c.as_service(
        """python3 -c 'import mmap; mmap.mmap(0, 0)[0] = 1' <>/srv/mapped/a
echo a >/var/log/a
echo a >/tmp/a; ln /tmp/a /srv/maildir/a; rm /tmp/a
(cd /srv/replaced; while :; do date >new; mv new state; sleep 2; done) &
for i in $(seq 10000); do echo a >/tmp/$i; done; echo a >/srv/busy/a"""
    )
    c.wait_reported(*(f'/srv/{name}' for name in names))


def test_accepted_subdirectory_hides_no_other_data(c):
    c.prepare(directories='mkdir -p /srv/{site/thumbs,site/uploads,single/thumbs}')
    c.add()
    c.as_service('echo a >/srv/site/thumbs/a; sleep 6; echo a >/srv/site/uploads/a')
    c.as_service('echo a >/srv/single/thumbs/a')
    c.wait_reported('/srv/site', '/srv/single')
    c.run('n1', 'holdfast service add app --local-data=/srv/site/thumbs,/srv/single/thumbs')
    c.wait('the end', lambda: c.texts('data-unprotected-ended'))
    assert c.reported() == {'/srv/site'}


def test_hostile_names_reach_no_command(c):
    c.prepare('User=shop', 'install -d -o shop "/opt/app/my files" /opt/app/b; chown shop /opt/app')
    c.add()
    c.as_service(
        """cd /opt/app; echo a >'my files/a'
for name in "a'; touch x; '" "$(printf 'a\\033[2J\\377')" a,b $(seq -s '' 90); do
    mkdir "$name"; echo a >"$name/a"
done"""
    )
    c.wait_reported('/opt/app')
    assert c.reported() <= {'/opt/app', "'/opt/app/my files'"}


def test_node_without_ebpf_says_so(c):
    c.prepare()
    c.add()
    assert not c.problem('n2', 'writes-unobserved')
    c.run('n2', 'mount -t tmpfs none /sys/kernel/btf; pkill -KILL -f "holdfast-tool [o]bserve"')
    c.wait_for('n2', 'holdfast status | grep "the kernel has no BTF"')
    c.run('n2', 'holdfast status')
    c.run('n1', 'holdfast service remove app --yes')
    for node in HOSTS:
        c.wait_for(node, 'pgrep -f "holdfast-tool [o]bserve"', status=1)
    assert not c.problem('n2', 'writes-unobserved')


def test_bare_acceptance_covers_only_the_data_that_were_found(c):
    """The account also owns the directory beside the queue, from which it may rename files."""
    directories = '/var/lib/app /var/db/post/incoming /var/db/post/queue'
    c.prepare('User=shop', f'install -d -o shop {directories}')
    assert 'Each node keeps its own /var/lib/app.' in c.add('--local-data')
    c.as_service('echo a >/var/lib/app/a; echo a >/var/db/post/queue/a')
    c.wait_reported('/var/db/post')
    assert c.reported() == {'/var/db/post'} and c.problem('n1', 'local-data')


def test_writes_of_a_login_session_are_reported(c):
    """The process leaves the unit's cgroup, as pam_systemd makes it do."""
    c.prepare(directories='mkdir /srv/uploads')
    c.add()
    c.as_service("systemd-run --scope --unit session-c1 sh -c 'echo a >/srv/uploads/a'")
    c.wait_reported('/srv/uploads')
