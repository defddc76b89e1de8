# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests the web UI in a real browser: what users see and do while the cluster changes, and what
attackers cannot do.

PICTURES=DIRECTORY saves the screenshots that docs/ uses.
"""
import contextlib
import json
import os
import shutil
import subprocess
import tarfile
import time

import pytest

import rig
from lib import report
from rig import check, expect

pytestmark = pytest.mark.root

DRIVER = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'browser.mjs')
PICTURES = os.environ.get('PICTURES')
OPEN_PAGES = 50
FIRST_VIEW = (
    'new Promise(done => { const look = () => document.querySelector(".verdict") ? '
    'done(performance.now()) : requestAnimationFrame(look); look(); })'
)
HOSTILE = (
    '<img src=x '
    'onerror="window.hacked=1">\'"><script>window.hacked=1</script>{{7*7}}javascript:alert(1)'
)


def require_browser():
    modules = [
        f'/usr/local/lib/holdfast-test/node_modules/{name}-core' for name in ('playwright', 'axe')
    ]
    if not shutil.which('chromium') or not all(map(os.path.exists, modules)):
        pytest.skip('chromium, playwright-core or axe-core is missing: packaging/install-deps page')


class Browser:
    def __init__(self):
        self.process = subprocess.Popen(
            ['node', DRIVER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
        )
        self.hear()

    def hear(self):
        line = self.process.stdout.readline()
        check(line, 'the browser has ended')
        reply = json.loads(line)
        check('error' not in reply, reply.get('error'))
        return reply['value']

    def do(self, script):
        self.process.stdin.write(json.dumps(script) + '\n')
        self.process.stdin.flush()
        return self.hear()

    def see(self, selector, text=''):
        """Waits until an element that matches `selector` contains `text`."""
        self.do(
            f'await page.locator({json.dumps(selector)}, {{hasText: '
            f'{json.dumps(text)}}}).first().waitFor()'
        )

    def click(self, name, inside='body'):
        self.do(
            f'await page.locator({json.dumps(inside)}).getByRole("button", {{name: '
            f'{json.dumps(name)}, exact: true}}).first().click()'
        )

    def go_to(self, name):
        """Moves the focus to the named element, using only the keyboard."""
        self.do(
            f'for (let i = 0; i < 60; i++) {{ await page.keyboard.press("Tab"); '
            'if (await page.evaluate("document.activeElement.innerText.trim()") === '
            f'{json.dumps(name)}) return; }} '
            f'throw new Error({json.dumps(f"{name} is out of reach for the keyboard")})'
        )

    def press(self, name):
        self.go_to(name)
        self.do('await page.keyboard.press("Enter")')

    def check_accessibility(self, what):
        """Checks that the current view passes the accessibility audit and fits a narrow screen."""
        faults = self.do('return await audit()')
        self.audited = faults is not None
        check(not faults, f'{what}: {faults}')
        wide = self.do(
            'await page.setViewportSize({width: 320, height: 640}); '
            'const seen = await page.evaluate(`[document.documentElement.scrollWidth, '
            'document.querySelector("header .name")?.offsetHeight ?? 0]`); '
            'await page.setViewportSize({width: 1280, height: 900}); return seen'
        )
        check(
            wide[0] <= 320 and wide[1] < 40,
            f'{what}: on a screen of 320 pixels it is {wide[0]} wide, and the name of the cluster '
            f'{wide[1]} high',
        )

    def texts(self, selector):
        return self.do(f'return await page.locator({json.dumps(selector)}).allInnerTexts()')

    def open_view(self, name):
        self.do(f'await page.locator("nav a", {{hasText: "{name}"}}).click()')

    def download_report(self):
        """Returns the names of the files in the report, without its top directory."""
        self.open_view('Report')
        path = self.do(
            'const download = page.waitForEvent("download"); '
            'await page.click(".support button"); return await (await download).path()'
        )
        with tarfile.open(path) as archive:
            return [name.partition('/')[2] for name in archive.getnames()]

    def open_group(self, name):
        """The pointer asks for a prediction, whose arrival can move the target during a click."""
        self.do(
            f'const pill = page.locator(".map .pill:not(.ghost)", {{hasText: "{name}"}}); '
            'await pill.hover(); '
            'await page.locator(".future [aria-busy=false]").waitFor(); await pill.click()'
        )

    def log_in(self, gateway, user, password='password'):
        scheme = 'https' if gateway.tls else 'http'
        self.do(f'await page.goto("{scheme}://{gateway.address}:{gateway.port}/")')
        self.submit_login(user, password)

    def submit_login(self, user, password='password'):
        self.do(
            f'await page.fill("[name=user]", "{user}"); await page.fill("[name=password]", '
            f'"{password}"); await page.press("[name=password]", "Enter")'
        )

    def screenshot(self, name, full=True):
        if PICTURES:
            self.do('await page.locator(".progress p").last().waitFor({state: "detached"})')
            self.do('await page.mouse.move(2, 2); await page.evaluate("scrollTo(0, 0)")')
            self.do(
                f'await page.waitForTimeout(900); await page.screenshot({{path: '
                f'"{PICTURES}/{name}.png", fullPage: {str(full).lower()}}})'
            )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait(rig.lib.WAIT_TIMEOUT)


def expect_group_on_node(b, group, node):
    b.see(f'.node:has(h3:has-text("{node}")) .pill:not(.ghost)', group)


def check_login_and_move(r, b):
    """Logs in and moves a group using only the keyboard. The events must name the user."""
    b.log_in(r.main['server1'], 'user', 'wrong')
    b.see('#login-why', 'Authentication failed.')
    b.check_accessibility('the login')
    b.log_in(r.main['server1'], 'user')
    b.see('.verdict', 'healthy')
    for n in (1, 2, 3):
        expect_group_on_node(b, f'failover{n}', f'server{n}')
    check(
        b.do('return await page.evaluate("document.activeElement.tagName")') == 'H1',
        'after the login the keyboard is nowhere',
    )
    b.screenshot('page-light', full=False)
    b.go_to('server2')
    b.see('.future [aria-busy=false]', 'If server2 fails: group failover2 will probably move to')
    b.check_accessibility('the overview')
    b.do('await page.hover(".node")')
    b.see('.future', 'If server1 fails: group failover1 will probably move to')
    b.do('await page.mouse.move(2, 2)')
    b.press('failover1')
    b.see('dialog', 'Preferred nodes')
    b.press('Move to server2')
    b.see('dialog .scenario', 'group failover1 will probably move to server2')
    b.check_accessibility('a command')
    b.press('Move to server2')
    expect_group_on_node(b, 'failover1', 'server2')
    b.see('.progress', 'completed in')
    b.see('.events', 'from user: group move failover1')


def process_tree(pid):
    with contextlib.suppress(OSError):
        for task in os.listdir(f'/proc/{pid}/task'):
            with open(f'/proc/{pid}/task/{task}/children', encoding='ascii') as f:
                for child in f.read().split():
                    yield from process_tree(int(child))
    yield pid


@contextlib.contextmanager
def raised_priority(*pids):
    """Raises the priority of these processes and their descendants above the machine's other
    load."""
    old_priorities = {}
    for pid in (p for top in pids for p in process_tree(top)):
        with contextlib.suppress(OSError):
            for task in map(int, os.listdir(f'/proc/{pid}/task')):
                old_priorities[task] = os.getpriority(os.PRIO_PROCESS, task)
                os.setpriority(os.PRIO_PROCESS, task, -15)
    try:
        yield
    finally:
        for task, nice in old_priorities.items():
            with contextlib.suppress(OSError):
                os.setpriority(os.PRIO_PROCESS, task, nice)


def measure_first_view(r, b):
    """Measures the time in ms from a reload until a logged-in user sees the cluster."""
    with raised_priority(b.process.pid, r.main['server1'].process.pid):
        took = [
            b.do(
                f'await page.reload({{waitUntil: "commit"}}); return await '
                f'page.evaluate({json.dumps(FIRST_VIEW)})'
            )
            for _ in range(6)
        ]
    files = b.do(
        'return await page.evaluate(`["navigation", "resource"].flatMap(t => '
        'performance.getEntriesByType(t)).map(e => [e.name, e.transferSize]).filter(([name]) => '
        '!name.includes("/api/"))`)'
    )
    # 300 bytes is the size of a "not modified" reply. The duration is not checked, because it
    # depends on the machine.
    check(
        len(dict(files)) <= 17 and all(n <= 300 for _, n in files),
        f'a page that the browser knows loads {files}',
    )
    return f'first view after {min(took):.0f} ms'


def pause_monitor(b):
    b.do('await page.locator("table button", {hasText: "spare3"}).click()')
    b.click('Pause on server3', 'dialog')
    b.click('Pause on server3', 'dialog')
    b.see('.progress', 'Pause spare3 on server3: completed in')
    b.see('tr:has-text("spare3") td:nth-child(4)', 'Paused')
    b.do('await page.locator("table button", {hasText: "spare3"}).click()')
    b.click('Resume on server3', 'dialog')
    b.click('Resume on server3', 'dialog')
    b.see('.progress', 'Resume spare3 on server3: completed in')


def check_rejected_command(r, b):
    """The UI shows the cluster's reason for rejecting a command."""
    r.flag('slow-stop-exec1')
    expect(r.main['server2'].post('groups/failover1/move', target='server3'), 200)
    b.open_group('failover1')
    b.click('Stop', 'dialog')
    b.click('Stop', 'dialog')
    b.see('dialog .refusal', 'group failover1: another operation is in progress')
    b.do('await page.keyboard.press("Escape")')
    r.flag('slow-stop-exec1', False)
    expect_group_on_node(b, 'failover1', 'server3')


def run_command(b, kind, name, label):
    if kind == 'group':
        b.open_group(name)
    else:
        b.click(name, '.map')
    b.click(label, 'dialog')
    b.click(label, 'dialog form')


def wait_for_completion(b):
    b.do('await page.locator("dialog").waitFor({state: "detached"})')
    b.see('.progress p:last-child', 'completed in')


def check_group_restart(r, b):
    """The events name the user, and a restart that does not complete is not shown as a success."""
    before = len(r.events('server2', 'group-online'))
    run_command(b, 'group', 'failover2', 'Restart')
    wait_for_completion(b)
    r.wait('the start', lambda: len(r.events('server2', 'group-online')) > before)
    b.see('.events', 'from user: group start failover2')
    r.flag('slow-stop-exec2')
    run_command(b, 'group', 'failover2', 'Restart')
    b.see('.pill', 'Stopping')
    r.cli('server1', 'group', 'stop', 'failover2', '--no-wait')
    r.flag('slow-stop-exec2', False)
    b.see('dialog .refusal', 'superseded')
    b.do('await page.keyboard.press("Escape")')
    r.do('server1', 'group', 'start', 'failover2')


def check_failed_move(r, b):
    """A move whose start fails is shown as failed, although the group runs again."""
    r.order('exec2', 'start', 'server1')
    run_command(b, 'group', 'failover2', 'Move to server1')
    b.see('.progress p:last-child', 'did not start on server1')
    r.repair('exec2', 'start', 'server1')
    r.settle_group('failover2')
    r.do('server1', 'group', 'move', 'failover2', 'server1')
    r.do('server1', 'group', 'move', 'failover2', 'server2')


def check_standby_and_maintenance(r, b):
    """Only the affected nodes and groups are labelled, and no move to such a node is offered."""
    node, group = '.node h3:has-text("server3")', '[aria-label=Groups] li:has(h3)'
    run_command(b, 'group', 'failover2', 'Start maintenance')
    wait_for_completion(b)
    b.see(f'{group}:has-text("failover2")', '(in maintenance)')
    assert sum('in maintenance' in text for text in b.texts(f'{group}, .node')) == 1
    run_command(b, 'group', 'failover2', 'End maintenance')
    wait_for_completion(b)
    for start, end, label in (
        ('Start maintenance', 'End maintenance', ', in maintenance'),
        ('Standby', 'End standby', ', standby'),
    ):
        run_command(b, 'node', 'server3', start)
        wait_for_completion(b)
        b.see(node, label)
        assert sum(label in text for text in b.texts('.node h3')) == 1
        b.open_group('failover2')
        b.see('dialog button', 'Move to server1')
        assert 'Move to server3' not in b.texts('dialog button')
        b.do('await page.keyboard.press("Escape")')
        run_command(b, 'node', 'server3', end)
        wait_for_completion(b)
        b.see(f'{node}:not(:has-text("{label}"))')
    r.do('server1', 'group', 'move', 'failover3', 'server3')
    expect_group_on_node(b, 'failover3', 'server3')  # The move shifts the next click's target.


def check_node_loss(r, b):
    """When the node that serves the UI fails, the UI reports this, connects to another node and
    shows the failover.
    """
    expect(
        rig.retry_while_busy(
            r, lambda: r.main['server2'].post('groups/failover1/move', target='server1')
        ),
        200,
    )
    expect_group_on_node(b, 'failover1', 'server1')
    r.settle_group('failover1')
    r.expect_double_start('exec1', 'exec2', 'exec3')  # accept_split_brain_risk
    r.cut('server1')
    b.see('.source', 'Live from server2, because server1 did not respond')
    b.do(
        'await page.locator(".node:has(h3:has-text(\\"server1\\")) .pill").waitFor({state: '
        '"detached"})'
    )
    b.see('.failovers', 'group failover1 failed over from server1 to')
    b.do(
        'await page.locator(".failovers a", {hasText: "group failover1 failed '
        'over"}).first().click()'
    )
    b.see('.timeline', 'last heartbeat from server1')
    b.see('.timeline .outage', 'Out of service for')
    b.do('await page.click("summary")')
    b.check_accessibility('a timeline')
    b.screenshot('page-timeline')
    r.reconnect('server1')
    r.wait('server1 to be back', lambda: r.status('server2')['verdict']['level'] == 'healthy')


def check_overview(r, b):
    """Checks that the first section of the web UI shows which node has which address, even on a
    phone-sized screen."""
    assert b.texts('main h2')[:2] == ['Groups', 'Nodes']
    resource = next(x for x in r.status('server2')['resources'] if x['name'] == 'fip2')
    assert resource['provides'].startswith('10.')
    b.see('.groups > li:has-text("Online on server2")', resource['provides'])
    b.see('tr:has-text("fipw2") td[data-label=server3]', 'Idle')
    b.do('await page.setViewportSize({width: 390, height: 844})')
    name, button, group = (
        b.do(f'return await page.locator("{selector}").first().boundingBox()')
        for selector in ('header .name', 'header > button', '.groups > li')
    )
    assert abs(name['y'] - button['y']) < 15, 'the header has wrapped'
    assert group['y'] + group['height'] < 844
    b.screenshot('page-phone', full=False)
    b.do('await page.setViewportSize({width: 1280, height: 900})')


def check_configuration_and_report(r, b):
    expect(r.main['server2'].ask('GET', 'config', user='reader'), 200)
    expect(r.main['server2'].ask('GET', 'report'), 200)
    b.open_view('Configuration')
    b.see('pre', 'name = "failover2"')
    b.see('pre', '(hidden)')
    b.check_accessibility('the configuration')
    names = b.download_report()
    assert {f'{node}/events.txt' for node in r.names} <= set(names)
    assert 'server1/kernel.txt' not in names, 'only administrators may read the kernel log'
    b.check_accessibility('the report')
    b.open_view('Overview')


def check_event_filters(r, b):
    def wait_rows(selector, condition):
        r.wait('the filter', lambda: (rows := b.texts(selector)) and all(map(condition, rows)))

    b.open_view('Overview')
    b.do('await page.selectOption("[name=severity]", "info")')
    b.do('await page.locator("[name=text]").pressSequentially("server1 UNREACHABLE")')
    wait_rows('.events .message', lambda text: 'unreachable' in text)
    b.do('await page.fill("[name=text]", "no-such-text")')
    b.see('.events', 'No events match')
    b.do('await page.fill("[name=text]", ""); await page.selectOption("[name=node]", "server3")')
    wait_rows('.events .origin', lambda text: text == 'server3')
    b.do('await page.selectOption("[name=node]", "")')
    b.do('await page.selectOption("[name=severity]", "warning")')
    wait_rows('.events .message', lambda text: text.startswith(('warning:', 'error:')))


def check_no_quorum(r, b):
    """Checks that the web UI of the only surviving node shows that node's local view, and keeps
    updating it without quorum."""
    lost = ('server1', 'server3')
    b.do('await look()')
    b.log_in(r.main['server2'], 'user')
    b.see('.verdict', 'healthy')
    r.expect_double_start('exec1', 'exec2', 'exec3')  # accept_split_brain_risk
    for node in lost:
        r.cut(node)
    b.see('.verdict.no-quorum', 'no quorum')
    b.see('.source', 'Live from server2 (local view)')
    b.do('await page.reload()')
    b.see('.node:has-text("server2")', 'No quorum')
    for node in lost:
        b.see('.node.bad', node)
    b.see('.events', 'server3')
    verdict = b.texts('.verdict')[0]
    assert '3 of 3' not in verdict and 'systemctl' not in verdict
    assert r.main['server2'].get('status').data['status']['verdict']['level'] == 'no quorum'
    b.check_accessibility('the view without quorum')
    b.screenshot('page-no-quorum', full=False)
    b.open_view('Configuration')
    b.see('pre', 'name = "failover2"')
    assert 'server2/status.json' in b.download_report()
    for node in lost:
        r.reconnect(node)
    b.see('.verdict', 'healthy')


def check_read_only_user(r, b):
    """A read-only user sees everything but has no buttons, and the API rejects that user's
    commands.
    """
    b.do('await look({colorScheme: "dark"})')
    b.log_in(r.main['server2'], 'reader')
    b.see('.verdict', 'healthy')
    b.check_accessibility('the overview in the dark')
    b.screenshot('page-dark')
    b.open_group('failover2')
    b.see('dialog', 'Preferred nodes')
    check(
        b.do('return await page.locator("dialog .buttons button").allInnerTexts()') == ['Close'],
        'a reader has buttons',
    )
    b.do('await page.keyboard.press("Escape")')
    b.click('server3', '.map')
    b.see('dialog', 'Votes')
    assert b.texts('dialog .buttons button') == ['Close']
    b.do('await page.keyboard.press("Escape")')
    for path, verbs in (
        ('groups/failover2', ('stop', 'restart', 'suspend', 'resume')),
        ('servers/server3', ('standby', 'unstandby', 'suspend', 'resume')),
    ):
        for verb in verbs:
            expect(r.main['server2'].ask('POST', f'{path}/{verb}', user='reader'), 403)
    expect(r.main['server2'].ask('GET', 'report', user='reader'), 403)
    b.open_view('Report')
    b.see('.support', 'Only operators can download')
    b.open_view('Overview')


def check_database_card(r, b):
    """Checks the card of a database pair, with a status taken from test_postgres_faults in
    tests/e2e/test_postgres.py.
    """
    with r.main['server2'].client(look=False) as c:
        status = c.get('status').data['status']
    copies = [
        {'node': 'server1', 'state': 'stale', 'percent': None, 'left_us': None},
        {'node': 'server2', 'state': 'in-sync', 'percent': None, 'left_us': None},
    ]
    status['databases'] = [
        {
            'name': 'db',
            'status': 'Caution',
            'current': 'server2',
            'group': 'db',
            'replicas': copies,
            'lag_bytes': 4096,
            'created': True,
            'message': 'database db has only one replica in sync: the replica on server1 '
            'cannot be used (stale)',
        }
    ]
    body = f'data: {json.dumps({"status": status, "sites": [], "node": "server2"})}\n\n'
    b.do(
        f'await page.route("**/api/v1/status", route => route.fulfill({{contentType: '
        f'"text/event-stream", body: {json.dumps(body)}}}))'
    )
    b.do('await page.reload()')
    for text in (
        'Warning, primary on server2, lag 4 KiB',
        'only one replica in sync',
        'in sync',
        'stale',
    ):
        b.see('[aria-label=Databases]', text)
    b.do('await page.unroute("**/api/v1/status")')


def check_hostile_input(r, b):
    """Untrusted strings are shown as text, only our own scripts run, and other origins can neither
    call the API nor frame the UI.
    """
    g = r.main['server2']
    with g.client(look=False) as c:
        head = c.ask('GET', '/').headers
        policy = head['Content-Security-Policy']
        check(
            "script-src 'self';" in policy
            and "frame-ancestors 'none'" in policy
            and '10.0.0.1' not in str(head),
            policy,
        )
        evil = {'Origin': 'http://evil.example'}
        expect(c.ask('POST', 'groups/failover2/stop', headers=evil), 403)
        check(
            'Access-Control-Allow-Origin' not in c.ask('GET', 'groups', headers=evil).headers,
            'a stranger may read',
        )
        expect(
            c.ask(
                'OPTIONS',
                'groups',
                headers={'Origin': f'http://{r.main["server1"].address}:{g.port}'},
            ),
            204,
        )
        status = c.get('status').data['status']

    def spoil(part):
        if isinstance(part, dict):
            return {
                key: HOSTILE
                if key in ('text', 'comment', 'message', 'cluster', 'type', 'name')
                and isinstance(value, str)
                else spoil(value)
                for key, value in part.items()
            }
        return [spoil(p) for p in part] if isinstance(part, list) else part

    spoilt = {
        'status': spoil({**status, 'warnings': [HOSTILE]}),
        'sites': [{'name': HOSTILE, 'state': HOSTILE}],
        'node': HOSTILE,
    }
    events = {
        'events': [
            {
                'number': 10**9,
                'severity': HOSTILE,
                'message': HOSTILE,
                'group': HOSTILE,
                'origin': HOSTILE,
                'local_wall_us': 1,
            }
        ]
    }
    body = f'data: {json.dumps(spoilt)}\n\ndata: {json.dumps(events)}\n\n'
    b.do(
        f'await page.route("**/api/v1/status", route => route.fulfill({{contentType: '
        f'"text/event-stream", body: {json.dumps(body)}}}))'
    )
    b.do('await page.reload()')
    b.see('.verdict', 'onerror')
    b.see('.events', 'onerror')
    check(
        b.do(
            'return [await page.locator("img[src=x], script:not([src])").count(), await '
            'page.evaluate("String(window.hacked)")]'
        )
        == [0, 'undefined'],
        'a text has become more than that',
    )


def measure_open_pages_cost(r):
    """Checks that many open browser tabs add almost nothing to the daemon's CPU time."""
    with r.gateway() as g:
        head = (
            rig.request_head('GET', f'{rig.V1}status', 'user', 'Accept: text/event-stream')
            + b'\r\n'
        )
        pages = [g.raw(head) for _ in range(OPEN_PAGES)]
        try:
            for p in pages:
                check(b'text/event-stream' in p.recv(4096), 'no stream')
            pid = r.agents['server2'].pid

            def used():  # the daemon has only one thread
                with open(f'/proc/{pid}/schedstat', encoding='ascii') as f:
                    return int(f.read().split()[0]) / 1e9

            time.sleep(1)  # wait until the first status has been sent
            began, before = time.monotonic(), used()
            time.sleep(4)
            with_pages = (used() - before) / (time.monotonic() - began)
        finally:
            for p in pages:
                p.close()
        time.sleep(1)
        began, before = time.monotonic(), used()
        time.sleep(4)
        without = (used() - before) / (time.monotonic() - began)
    check(with_pages - without < 0.01, f'{with_pages:.2%} of a processor, {without:.2%} without')
    return f'{OPEN_PAGES} open pages cost the agent {with_pages - without:.2%} of a processor'


@pytest.mark.slow
@pytest.mark.usefixtures('three_nodes')
def test_web_ui(r):
    """Runs all checks of the web UI. They share one browser, because it starts slowly."""
    require_browser()
    r.tidy()
    with Browser() as b:
        check_login_and_move(r, b)
        view = measure_first_view(r, b)
        pause_monitor(b)
        for part in (
            check_overview,
            check_configuration_and_report,
            check_standby_and_maintenance,
            check_group_restart,
            check_failed_move,
            check_rejected_command,
            check_node_loss,
            check_event_filters,
            check_no_quorum,
            check_read_only_user,
            check_database_card,
            check_hostile_input,
        ):
            part(r, b)
        check(not b.do('return complaints'), f'{b.do("return complaints")}')
        took = b.do('return Math.round(performance.now())')
    r.tidy()
    check(b.audited, 'the accessibility audit did not run')
    report(
        f'seen, moved, refused, lost and found in {took / 1000:.0f} s; {view}; '
        f'{measure_open_pages_cost(r)}'
    )
