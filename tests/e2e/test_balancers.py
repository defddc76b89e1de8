# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests which site role the API servers report to load balancers, with two sites that share etcd.
The servers must never report two active sites, nor report a site as active when its role is
unknown.
"""
import json
import signal
import threading
import time

import pytest

import rig
import test_rest_federation as document
import test_site_failover
from lib import check, report

pytestmark = [pytest.mark.root, pytest.mark.slow]


class Site(rig.ApiServerMixin, test_site_failover.Site):
    """A site with an API server on each node."""


class SitesWithApi(test_site_failover.SitesWithEtcd):
    SITE = Site

    def __enter__(self):
        super().__enter__()
        self.both = 0
        self.gateways = {}
        for c in (self.here, self.there):
            self.routes(c.ns('c'), c.NET)
        self.here.enter()
        for c in (self.here, self.there):
            for n in c.names:
                self.gateways[n] = rig.ApiServer(c, n, rig.PORT, scheme='https').start()
        return self

    def ask(self, node, path, method='GET', user=None):
        """Sends a request to the /tcf/ endpoint `path`, and returns the body and the HTTP status of
        the reply.
        """
        reply = self.gateways[node].ask(method, f'/tcf/{path}', user=user, look=False)
        return reply.body.decode(), reply.status

    def heard(self):
        """Returns the HTTP status of is_active on each node, as a load balancer would see it."""
        return {n: self.ask(n, 'is_active')[1] for n in self.gateways}

    def wait_is_active(self, **wanted):
        return self.here.wait(f'load balancers to hear {wanted}', lambda: self.heard() == wanted)


def poll_for_two_active(w, ends, seen):
    """Repeatedly asks site A, site B and site A again whether they are active. One switchover can
    occur between the requests, but not two, so three positive replies indicate two active sites.
    """
    while not ends.is_set():
        first, there, again = (w.ask(n, 'is_active')[1] for n in ('n2', 'm2', 'n2'))
        seen.append((first, there, again) == (200, 200, 200))


def site_roles(text):
    return [site['status'] for site in json.loads(text)]


def run_documented_examples(w):
    """Runs each example of the TCF-worker documentation verbatim on the active site."""
    rig.lib.sh('ip', '-n', w.here.ns('n1'), 'addr', 'add', f'{document.ADDRESS}/32', 'dev', 'lo')
    rig.lib.sh(
        'ip', '-n', w.here.ns('c'), 'route', 'add', document.ADDRESS, 'via', w.here.address('n1', 0)
    )
    with rig.ApiServer(w.here, 'n1', 8080, anonymous_role='admin'):
        for command, text, status in document.EXAMPLES:
            # Names and IDs differ from the example, and a site may still be stopping, so compare
            # only the roles and retry.
            if text[0] == '[':
                w.here.wait(
                    f'{command} to say what the document says',
                    lambda c=command, t=text: site_roles(document.run_curl(c)[0]) == site_roles(t),
                )
                continue
            reply_body, got = document.run_curl(command)
            check(
                (reply_body, got) == (text, status),
                f'{command}: {reply_body} {got}, not {text} {status}',
            )


def test_is_active_follows_site_role(use_cluster):
    """HTTP commands change the active site, and is_active follows the change, even without etcd or
    with a hung daemon.
    """
    # Use a long site lease, because etcd must reply within a tenth of the lease duration, even
    # while other tests load the CPUs.
    w = use_cluster(SitesWithApi('lease = "8s";'))
    check(200 not in w.heard().values(), 'a site is active that nobody has promoted')
    check(w.ask('n1', 'promote', 'POST')[1] == 401, 'anybody may promote')
    check(w.ask('n1', 'promote', 'POST', 'user') == ('active', 200), 'not promoted')
    w.wait_is_active(n1=200, n2=200, m1=418, m2=418)
    ends, seen = threading.Event(), []
    watcher = threading.Thread(target=poll_for_two_active, args=(w, ends, seen), daemon=True)
    watcher.start()
    w.there.wait(
        'm2 to reach the active site',
        lambda: site_roles(w.ask('m2', 'clusters')[0]) == ['passive', 'active'],
    )
    begin = time.monotonic()
    toggled = w.ask('m2', 'toggle', 'POST', 'user')
    check(toggled == ('active', 200), f'not toggled: {toggled}')
    took = time.monotonic() - begin
    w.wait_is_active(n1=418, n2=418, m1=200, m2=200)
    check(w.ask('m1', 'promote', 'POST', 'user') == ('active', 200), 'it was active already')
    w.here.wait(
        'the other one to have finished',
        lambda: site_roles(w.ask('m1', 'clusters')[0]) == ['active', 'passive'],
    )
    check(w.ask('m1', 'demote', 'POST', 'user') == ('passive', 200), 'not demoted')
    w.wait_is_active(n1=200, n2=200, m1=418, m2=418)

    w.here.signal('n1', signal.SIGSTOP, tree=False)
    w.here.wait('nobody to be sent to a frozen agent', lambda: w.ask('n1', 'is_active')[1] == 500)
    w.here.signal('n1', signal.SIGCONT, tree=False)
    w.wait_is_active(n1=200, n2=200, m1=418, m2=418)
    w.freeze_etcd(['here', 'third'])
    w.here.wait(
        'the site to go on without etcd',
        lambda: 'etcd is unavailable' in w.here.cli('n1', 'status', check=False).stdout,
    )
    w.wait_is_active(n1=200, n2=200, m1=418, m2=418)
    w.freeze_etcd(['here', 'third'], False)
    # The examples need etcd. Wait for it explicitly, because the replies to is_active do not show
    # whether etcd is back.
    w.here.wait(
        'the site to hold its lease in etcd again',
        lambda: 'etcd is unavailable' not in w.here.cli('n1', 'status', check=False).stdout,
    )
    w.wait_is_active(n1=200, n2=200, m1=418, m2=418)
    run_documented_examples(w)
    ends.set()
    watcher.join()
    check(not any(seen), 'load balancers heard of two that are active')
    w.check_single_active()
    report(f'switched in {took:.1f} s')


SERVICE = """import http.server, sys
class Service(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header('Content-Length', '1')
        self.end_headers()
        self.wfile.write(sys.argv[1].encode())
    def log_message(self, *_):
        pass
http.server.ThreadingHTTPServer(('', 80), Service).serve_forever()
"""

# HAProxy reaches each site at its floating IP, and checks its health through the API server of one
# node.
BALANCER = """defaults
  mode http
  timeout connect 1s
  timeout client 5s
  timeout server 5s
frontend clients
  bind 127.0.0.1:8000
  default_backend sites
backend sites
  option httpchk
  http-check send meth GET uri /tcf/is_active
  http-check expect status 200
  default-server check check-ssl verify none port {port} inter 100ms fall 1 rise 1
  server here {here}:80 addr {here_gateway}
  server there {there}:80 addr {there_gateway}
"""


def test_haproxy_routes_to_active_site(use_cluster):
    """With is_active as its health check, HAProxy sends clients to the active site, and to neither
    site if the role is unknown.
    """
    w = use_cluster(SitesWithApi())
    for c in (w.here, w.there):
        for n in c.names:
            c.spawn(n, ['python3', '-c', SERVICE, n[0]], f'{n}.http')
    with open(f'{w.dir}/haproxy.cfg', 'w', encoding='ascii') as f:
        f.write(
            BALANCER.format(
                port=rig.PORT,
                here=w.here.vip,
                there=w.there.vip,
                here_gateway=w.gateways['n2'].address,
                there_gateway=w.gateways['m2'].address,
            )
        )
    w.here.spawn(
        'c',
        [test_site_failover.find_test_tool('haproxy'), '-db', '-f', f'{w.dir}/haproxy.cfg'],
        'haproxy.log',
    )

    def served():
        return w.here.run_in(
            'c',
            'curl',
            '-s',
            '-m',
            '2',
            '-o',
            '-',
            '-w',
            '%{http_code}',
            'http://127.0.0.1:8000/',
            check=False,
        ).stdout[-4:]

    w.here.wait('nobody to be served while no site is active', lambda: served().endswith('503'))
    times = []
    for c, node in ((w.here, 'n1'), (w.there, 'm1'), (w.here, 'n2')):
        begin = time.monotonic()
        c.wait(
            f'{node} to reach the active site',
            lambda c=c, node=node: test_site_failover.try_promote(c, node),
        )
        w.here.wait(f'clients to reach site {c.STEM}', lambda c=c: served() == f'{c.STEM}200')
        times.append(time.monotonic() - begin)
    w.freeze_etcd(['here', 'third'])
    w.cut('here')
    w.here.wait(
        'nobody to be served without etcd and the other site', lambda: served().endswith('503')
    )
    w.cut('here', False)
    w.freeze_etcd(['here', 'third'], False)
    w.here.wait('clients to reach it again', lambda: served() == 'n200')
    w.here.wait(
        'explain to name the promotion',
        lambda: 'this site became the active one' in w.here.cli('n1', 'explain', 'web').stdout,
    )
    w.check_single_active()
    report(f'clients follow a switch within {max(times[1:]):.1f} s')
