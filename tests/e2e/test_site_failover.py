# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests two sites of two nodes each, with etcd members at three locations.

At most one site may be active during any partition, failure or switchover. The third location is
the hub that connects the two sites.
"""
import base64
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import threading
import time

import pytest

from lib import BIN, Cluster, Failure, require_dependency, realtime_priority, report, sh
from lib import check_safety

pytestmark = pytest.mark.root

NETS = {'here': 90, 'there': 94, 'third': 98}
TOGGLES = int(os.environ.get('TOGGLES', '10'))
TOOLS = '/usr/local/lib/holdfast-test'


def check(condition, what):
    if not condition:
        raise Failure(what)


def find_test_tool(program):
    require_dependency('tools')
    return shutil.which(program) or f'{TOOLS}/{program}'


class Site(Cluster):
    """Two nodes with a floating IP that runs only on the active site."""

    def __init__(self, name, stem, more, scheme='http'):
        self.STEM, self.NET = stem, NETS[name]
        self.vip = f'10.{self.NET}.0.200'
        urls = ', '.join(f'"{scheme}://10.{net}.0.241:2379"' for net in NETS.values())
        hosts = f'"{stem}1", "{stem}2"'
        super().__init__(
            nodes=2,
            extra=f'arbiter = "10.{self.NET}.0.254"; stall_timeout = "1s";',
            more=f'''site = {{ address = "10.{self.NET}.0.1"; etcd = [ {urls} ]; \
{'' if 'lease = ' in more else 'lease = "3s"; '}{more} }};''',
            groups=f'''( {{ name = "web"; site = "active"; nodes = [ {hosts} ];
  resources = ( {{ type = "fip"; name = "ip"; address = "{self.vip}/24"; \
check = "100ms"; }} ); }} )''',
        )

    def has_vip(self):
        for n in self.names:
            responder = self.responders.get(n)
            try:
                with open(f'/proc/{responder.pid}/net/fib_trie', encoding='ascii') as f:
                    if 'host LOCAL' in f.read().partition(f'-- {self.vip}\n')[2].partition('--')[0]:
                        return True
            except OSError:
                pass
        return False


class SitesWithEtcd:
    SITE = Site

    def __init__(self, more='', scheme='http'):
        self.scheme, self.authority = scheme, 'strange'
        self.certificates = tempfile.mkdtemp(prefix='hf-', dir='/tmp')
        if scheme == 'https':
            more += f' etcd_ca_file = "{self.certificates}/known-ca.pem";'
        self.here, self.there = (
            self.SITE(*name, more, scheme) for name in (('here', 'n'), ('there', 'm'))
        )
        self.etcd = {}
        self.dir = self.here.dir
        self.both = 0
        self.ends = False

    def __enter__(self):
        for c in (self.here, self.there):
            c.up(start=False)
        self.connect()
        for authority in ('strange', 'known') if self.scheme == 'https' else ():
            self.create_certificate(authority)
        for name in NETS:
            self.start_etcd(name)
        for c in (self.here, self.there):
            for n in c.names:
                c.start(n)
        for c in (self.here, self.there):
            for n in c.names:
                c.wait_members(n, c.names)
        key = self.here.cli('n1', 'site', 'pair').stdout.strip()
        self.there.cli('m1', 'site', 'pair', self.there.key(key))
        self.here.wait(
            'the sites to be connected',
            lambda: all(
                json.loads(c.cli(c.names[0], 'site', 'list', '--json').stdout)['sites'][0]['state']
                == 'connected'
                for c in (self.here, self.there)
            ),
        )
        self.watcher = threading.Thread(target=self.watch, daemon=True)
        self.watcher.start()
        return self

    def __exit__(self, kind, *_):
        for c in (self.here, self.there) if kind else ():
            print(c.cli(c.names[0], 'events', '-n', '30', check=False).stdout)
        self.ends = True
        for p in self.etcd.values():
            p.kill()
            p.wait()
        for name in ['hub', *NETS]:
            sh('ip', 'netns', 'del', self.ns(name), check=False)
        shutil.rmtree(self.certificates)
        self.here.close()
        self.there.close()
        check_safety(['both sites served at the same time'] if self.both else [])

    def ns(self, name):
        return f'{self.here.prefix}etcd-{name}'

    def watch(self):
        """Counts how often both sites have their address at the same time."""
        while not self.ends:
            # Check the first site twice. Otherwise a site switchover between two readings would
            # count as an overlap.
            self.both += self.here.has_vip() and self.there.has_vip() and self.here.has_vip()
            time.sleep(0.01)

    # ---- Network ----
    def connect(self):
        """Creates a hub that is linked to the network switch of each site, and an etcd host at each
        location.
        """
        sh('ip', 'netns', 'add', self.ns('hub'))
        sh(
            'ip',
            '-n',
            self.ns('hub'),
            'link',
            'add',
            'br0',
            'type',
            'bridge',
            'stp_state',
            '0',
            'mcast_snooping',
            '0',
        )
        sh('ip', '-n', self.ns('hub'), 'link', 'set', 'br0', 'up')
        for name, c in (('here', self.here), ('there', self.there)):
            self.plug(name, c.ns('sw'), 'wan')
        for name in NETS:
            sh('ip', 'netns', 'add', self.ns(name))
            sh('ip', '-n', self.ns(name), 'link', 'set', 'lo', 'up')
            switch = {'here': self.here.ns('sw'), 'there': self.there.ns('sw')}.get(
                name, self.ns('hub')
            )
            sh(
                'ip',
                '-n',
                switch,
                'link',
                'add',
                'etcd',
                'type',
                'veth',
                'peer',
                'name',
                'eth0',
                'netns',
                self.ns(name),
            )
            sh('ip', '-n', switch, 'link', 'set', 'etcd', 'master', 'br0', 'up')
            sh('ip', '-n', self.ns(name), 'link', 'set', 'eth0', 'up')
            sh('ip', '-n', self.ns(name), 'addr', 'add', f'10.{NETS[name]}.0.241/24', 'dev', 'eth0')
            self.routes(self.ns(name), NETS[name])
        for c in (self.here, self.there):
            for n in c.names:
                self.routes(c.ns(n), c.NET)

    def plug(self, name, switch, port):
        sh(
            'ip',
            '-n',
            self.ns('hub'),
            'link',
            'add',
            name,
            'type',
            'veth',
            'peer',
            'name',
            port,
            'netns',
            switch,
        )
        sh('ip', '-n', self.ns('hub'), 'link', 'set', name, 'master', 'br0', 'up')
        sh('ip', '-n', switch, 'link', 'set', port, 'master', 'br0', 'up')

    @staticmethod
    def routes(ns, own):
        for net in NETS.values():
            if net != own:
                sh('ip', '-n', ns, 'route', 'add', f'10.{net}.0.0/24', 'dev', 'eth0')

    def boot(self, c, node):
        c.boot(node)
        self.routes(c.ns(node), c.NET)

    def cut(self, name, cut=True):
        sh('ip', '-n', self.ns('hub'), 'link', 'set', name, 'down' if cut else 'up')

    # ---- etcd ----
    def create_certificate(self, authority):
        """Creates the certificate authority `authority`, and issues one certificate that all etcd
        members share."""
        at = f'{self.certificates}/{authority}'
        names = ','.join(f'IP:10.{net}.0.241' for net in NETS.values())
        with open(f'{at}.ext', 'w', encoding='ascii') as f:
            f.write(f'subjectAltName={names}\n')
        new = [
            'openssl',
            'req',
            '-newkey',
            'ec',
            '-pkeyopt',
            'ec_paramgen_curve:prime256v1',
            '-nodes',
            '-subj',
            f'/CN={authority}',
        ]
        sh(*new, '-x509', '-days', '2', '-keyout', f'{at}-ca.key', '-out', f'{at}-ca.pem')
        sh(*new, '-keyout', f'{at}.key', '-out', f'{at}.csr')
        sh(
            'openssl',
            'x509',
            '-req',
            '-in',
            f'{at}.csr',
            '-CA',
            f'{at}-ca.pem',
            '-CAkey',
            f'{at}-ca.key',
            '-CAcreateserial',
            '-days',
            '2',
            '-extfile',
            f'{at}.ext',
            '-out',
            f'{at}.pem',
        )

    def restart_etcd(self):
        for p in self.etcd.values():
            p.kill()
            p.wait()
        for name in NETS:
            self.start_etcd(name)

    def call_etcd(self, path, **what):
        done = sh(
            'ip',
            'netns',
            'exec',
            self.ns('third'),
            'curl',
            '-s',
            '-f',
            '-m',
            '5',
            f'{self.scheme}://10.{NETS["third"]}.0.241:2379/v3/{path}',
            '--cacert',
            f'{self.certificates}/known-ca.pem',
            '-d',
            json.dumps(what),
        )
        return json.loads(done.stdout)

    def start_etcd(self, name):
        ip = f'10.{NETS[name]}.0.241'
        at = f'{self.certificates}/{self.authority}'
        tls = (
            ['--cert-file', f'{at}.pem', '--key-file', f'{at}.key']
            if self.scheme == 'https'
            else []
        )
        members = ','.join(f'{n}=http://10.{net}.0.241:2380' for n, net in NETS.items())
        args = [
            'ip',
            'netns',
            'exec',
            self.ns(name),
            find_test_tool('etcd'),
            '--name',
            name,
            '--data-dir',
            f'{self.dir}/etcd-{name}',
            *tls,
            '--listen-client-urls',
            f'{self.scheme}://{ip}:2379',
            '--advertise-client-urls',
            f'{self.scheme}://{ip}:2379',
            '--listen-peer-urls',
            f'http://{ip}:2380',
            '--initial-advertise-peer-urls',
            f'http://{ip}:2380',
            '--initial-cluster',
            members,
            '--heartbeat-interval',
            '100',
            '--election-timeout',
            '1000',
            '--pre-vote',
        ]
        with open(f'{self.dir}/etcd-{name}.log', 'ab') as out:
            self.etcd[name] = subprocess.Popen(
                args, stdout=out, stderr=out, stdin=subprocess.DEVNULL, start_new_session=True
            )
        self.here.processes.append(self.etcd[name])

    def freeze_etcd(self, names, frozen=True):
        for name in names:
            os.kill(self.etcd[name].pid, signal.SIGSTOP if frozen else signal.SIGCONT)

    # ---- Queries and waits ----
    def active(self):
        return [c for c in (self.here, self.there) if c.has_vip()]

    def wait_active(self, c, what):
        self.here.wait(
            f'{what}: site {c.STEM} to serve' if c else f'{what}: no site to serve',
            lambda: self.active() == ([c] if c else []),
        )

    def check_single_active(self):
        check(not self.both, f'both sites served, seen {self.both} times')


def try_promote(site, node):
    """Promotes the site and returns True. Returns False if the node is not yet in contact with the
    site that has just become active.
    """
    result = site.cli(node, 'site', 'promote', '--wait', check=False)
    check(result.returncode == 0 or 'unreachable from this site' in result.stderr, result.stderr)
    return result.returncode == 0


@pytest.mark.slow
def test_site_switch(use_cluster):
    """Each site is promoted gracefully. Then both request a site switchover at the same time, and
    exactly one succeeds.
    """
    w = use_cluster(SitesWithEtcd())
    w.here.wait(  # Until etcd has started, the status reports that instead.
        'n1 to report that no site is active',
        lambda: 'no site is active yet' in w.here.cli('n1', 'site', 'status', check=False).stdout,
    )
    w.here.cli('n2', 'site', 'promote', '--wait')
    w.wait_active(w.here, 'first')
    times = []
    for site, node in ((w.there, 'm2'), (w.here, 'n1')):
        begin = time.monotonic()
        site.wait(f'{node} to reach the active site', lambda: try_promote(site, node))
        times.append(time.monotonic() - begin)
        w.wait_active(site, 'promote')
    won = 0
    for _ in range(TOGGLES):
        before = w.active()
        with realtime_priority():  # the second command must start before the first has finished
            run = [
                subprocess.Popen(
                    [
                        os.path.join(BIN, 'holdfast'),
                        '--socket',
                        c.socket(n),
                        'site',
                        'switch',
                        '--wait',
                    ],
                    stdout=subprocess.DEVNULL,
                    stderr=subprocess.PIPE,
                    text=True,
                )
                for c, n in ((w.here, 'n1'), (w.there, 'm1'))
            ]
        codes = [p.wait() for p in run]
        errors = [p.stderr.read() for p in run]
        check(sorted(codes) == [0, 1], f'both toggled: {codes} {errors}')
        won += codes.index(0)
        w.wait_active(w.there if before == [w.here] else w.here, 'toggled')
    w.check_single_active()
    report(
        f'in {times[0]:.1f} and {times[1]:.1f} s; {TOGGLES} toggles at both, {won} won by the '
        'second site'
    )


def names_third_etcd_member(c):
    status = ' '.join(c.cli(c.names[0], 'status', check=False).stdout.split())
    return f'10.{NETS["third"]}.0.241:2379 does not answer' in status


@pytest.mark.slow
def test_isolated_site_fails_over(use_cluster):
    """The active site is isolated, and the other site takes over automatically."""
    w = use_cluster(
        SitesWithEtcd('failover = "auto"; failover_after = "12s"; failover_hold = "0s";')
    )
    w.here.cli('n1', 'site', 'promote', '--wait')
    w.wait_active(w.here, 'first')
    w.freeze_etcd(['third'])  # simulate one slow etcd member
    time.sleep(6)
    check(w.active() == [w.here], 'one slow member of etcd was too much')
    # No failover is possible now, and both sites must say so (case last-7).
    for c in (w.here, w.there):
        c.wait('the status to name the member', lambda c=c: names_third_etcd_member(c), 60)
    w.freeze_etcd(['third'], False)
    w.there.wait('the warning to end', lambda: not names_third_etcd_member(w.there))
    w.cut('here')
    begin = time.monotonic()
    w.wait_active(w.there, 'the active site is cut off')
    took = time.monotonic() - begin
    promised = re.search(
        r'at the other site within ([0-9.]+) s',
        w.there.cli('m1', 'config', 'check', f'{w.there.dir}/m1/conf').stdout,
    )
    check(
        promised and took < float(promised[1]) + 3,
        f'{took:.1f} s, promised: {promised and promised[1]}',
    )
    w.cut('here', False)
    time.sleep(3)
    check(w.active() == [w.there], 'the other one is back, and took the role')
    w.check_single_active()
    report(f'replaced {took:.1f} s after it was cut off')


def check_stays_active(w, c, lasts, what):
    end = time.monotonic() + lasts
    while time.monotonic() < end:
        check(w.active() == [c], f'{what}: {[a.STEM for a in w.active()]} serve')
        time.sleep(0.05)


@pytest.mark.slow
def test_site_without_etcd(use_cluster):
    """While etcd is down, the active site keeps running with a lease that the passive site grants.
    It stops when it loses that lease too.
    """
    # The lease is long because other tests load the CPUs.
    w = use_cluster(
        SitesWithEtcd(
            'lease = "8s"; failover = "auto"; failover_after = "12s"; failover_hold = "0s";'
        )
    )
    w.here.cli('n1', 'site', 'promote', '--wait')
    w.wait_active(w.here, 'first')
    w.there.wait('the other site to have read it', lambda: w.there.events('m1', 'site-passive'))
    w.freeze_etcd(NETS)
    check_stays_active(w, w.here, 12, 'without etcd')

    def says(c, node, *command, words):
        c.wait(
            f'{" ".join(command)} to say "{words}"',
            lambda: words in c.cli(node, *command, check=False).stdout,
        )

    says(w.here, 'n2', 'status', words='online, but etcd is unavailable')
    says(w.here, 'n2', 'site', 'status', words='the other site confirms that it is passive')
    says(
        w.there,
        'm2',
        'site',
        'status',
        words='remains passive, and has confirmed this to the other site',
    )
    for c, node, subcommand in ((w.here, 'n1', 'switch'), (w.there, 'm1', 'promote')):
        r = c.cli(node, 'site', subcommand, check=False)
        check(
            r.returncode == 1 and 'nothing was changed' in r.stderr,
            f'{subcommand}: {r.returncode} {r.stderr}',
        )
    # The nodes of the passive site, which grants the lease, fail one after the other.
    for node in w.there.names:
        w.there.power_off(node)
        check_stays_active(w, w.here, 5, f'{node} is off')
        w.boot(w.there, node)
        w.there.wait_members(node, w.there.names)
    check_stays_active(w, w.here, 5, 'both are back')

    w.cut('here')
    w.wait_active(None, 'nor does the other site answer')
    says(w.here, 'n1', 'status', words='neither etcd nor the other site answers')
    w.cut('here', False)
    w.wait_active(w.here, 'the other site answers')
    for node in w.here.names:
        w.here.power_off(node)
    for node in w.here.names:
        w.boot(w.here, node)
    for node in w.here.names:
        w.here.wait_members(node, w.here.names)
    says(w.here, 'n1', 'site', 'status', words='To run the groups here: holdfast site promote')
    check(not w.active(), 'a new life has begun by itself')
    w.here.cli('n1', 'site', 'promote')
    w.wait_active(w.here, 'promote')

    w.freeze_etcd(NETS, False)
    check_stays_active(w, w.here, 5, 'etcd is back')
    w.here.wait(
        'the sites to switch',
        lambda: w.there.cli('m1', 'site', 'promote', '--wait', check=False).returncode == 0,
    )
    w.wait_active(w.there, 'switched')
    w.check_single_active()


@pytest.mark.slow
def test_site_etcd_cluster_is_replaced(use_cluster):
    """Replaces the etcd cluster in the configuration while one node is off, and changes it back.

    An unreachable etcd is rejected. A reachable etcd is accepted. The site record in the old etcd
    is then no longer renewed, but the other site must not become active.
    """
    w = use_cluster(
        SitesWithEtcd('failover = "auto"; failover_after = "12s"; failover_hold = "0s";')
    )
    w.here.cli('n1', 'site', 'promote', '--wait')
    w.wait_active(w.here, 'first')
    w.here.power_off('n2')
    w.wait_active(w.here, 'n2 is off')
    text, path = w.here.config_text('n1'), f'{w.here.dir}/new.conf'
    urls = re.search(r'etcd = \[.*?\];', text)[0]

    def apply(etcd):
        with open(path, 'w', encoding='utf-8') as f:
            f.write(text.replace(urls, f'etcd = [ "{etcd}" ];' if etcd else urls))
        return w.here.cli('n1', 'config', 'apply', path, '--yes', check=False)

    r = apply('http://10.98.0.99:2379')
    check(r.returncode == 1 and 'etcd is not reachable from this' in r.stderr, f'a wrong etcd: {r}')
    check_stays_active(w, w.here, 4, 'a wrong etcd was refused')
    other = f'http://10.{NETS["third"]}.0.241:2479'
    with open(f'{w.dir}/etcd-other.log', 'ab') as out:
        w.etcd['other'] = subprocess.Popen(
            [
                'ip',
                'netns',
                'exec',
                w.ns('third'),
                find_test_tool('etcd'),
                '--data-dir',
                f'{w.dir}/etcd-other',
                '--listen-client-urls',
                other,
                '--advertise-client-urls',
                other,
                '--listen-peer-urls',
                'http://127.0.0.1:2480',
            ],
            stdout=out,
            stderr=out,
            stdin=subprocess.DEVNULL,
            start_new_session=True,
        )
    end = time.monotonic() + 30
    # retry, because this etcd has only just been started
    while time.monotonic() < end and (r := apply(other)).returncode:
        time.sleep(1)
    check(r.returncode == 0, f'another etcd: {r}')
    # Observe for long enough that the other site would take over if it considered this site lost.
    check_stays_active(w, w.here, 20, 'it asks another etcd')
    r = apply(None)
    check(r.returncode == 0, f'the way back: {r}')
    check_stays_active(w, w.here, 5, 'it asks the same one again')
    w.boot(w.here, 'n2')
    w.here.wait_members('n2', w.here.names)
    w.here.wait(
        'the sites to switch',
        lambda: w.there.cli('m1', 'site', 'promote', '--wait', check=False).returncode == 0,
    )
    w.wait_active(w.there, 'switched')
    w.check_single_active()


def tamper_with_record(w, seen):
    """Tampers with the site record in etcd, alternately marking the other site as active and
    replaying an old value.
    """
    key = base64.b64encode(b'/holdfast/site/').decode()
    end = base64.b64encode(b'/holdfast/site0').decode()
    for kv in w.call_etcd('kv/range', key=key, range_end=end)['kvs']:
        if not base64.b64decode(kv['key']).endswith(b'/active'):
            continue
        value = json.loads(base64.b64decode(kv['value']))
        seen.append(kv['value'])
        if len(seen) % 2 == 0:
            w.call_etcd('kv/put', key=kv['key'], value=seen[0])
            return
        sites = json.loads(w.there.cli('m1', 'site', 'status', '--json').stdout)['sites']
        value.update(
            active=next(s['id'] for s in sites if s['id'] != value['active']),
            held=False,
            term=value['term'] + 1,
        )
        w.call_etcd(
            'kv/put', key=kv['key'], value=base64.b64encode(json.dumps(value).encode()).decode()
        )
        return
    raise Failure('there is no record')


@pytest.mark.slow
def test_site_distrusts_bad_certificate_and_record(use_cluster):
    """An untrusted etcd certificate is reported. Neither that certificate nor a tampered site
    record in etcd causes a switchover.
    """
    w = use_cluster(SitesWithEtcd(scheme='https'))
    w.here.wait(
        'the status to say why',
        lambda: 'certificate' in w.here.cli('n1', 'site', 'status', check=False).stdout,
    )
    r = w.here.cli('n1', 'site', 'promote', '--accept-data-loss', check=False)
    check(r.returncode == 1 and 'certificate' in r.stderr, f'promote: {r.stderr}')
    w.authority = 'known'
    w.restart_etcd()
    w.here.wait(
        'etcd to answer', lambda: w.here.cli('n1', 'site', 'promote', check=False).returncode == 0
    )
    w.wait_active(w.here, 'first')
    seen = []
    for _ in range(5):
        tamper_with_record(w, seen)
        time.sleep(1)
        check(w.active() == [w.here], 'an edited record has switched the sites')
    w.there.cli('m1', 'site', 'promote', '--wait')
    w.wait_active(w.there, 'promote')
    w.check_single_active()
