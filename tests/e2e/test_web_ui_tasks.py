# SPDX-License-Identifier: GPL-3.0-or-later
"""Does the tasks of docs/tasks.md in a real browser, on stock machines with Holdfast's packages.
After the role has been granted, the shell only observes.

PICTURES=DIRECTORY saves screenshots of all views, of which docs/web-ui.md uses three.
"""
import json
import sys
from types import SimpleNamespace

import pytest

from lib import TOP
from machines import StockMachines
from test_delegation import in_client_namespace, start_api_servers
from test_guides import CURL, WITNESSED

sys.path.append(f'{TOP}/tests/rest')
import rig  # noqa: E402
from test_rest_web_ui import Browser  # noqa: E402

pytestmark = [pytest.mark.root, pytest.mark.stock]

GRANT = (
    'holdfast set cluster configure_group=holdfast-configure '
    'offered_units=nginx,memcached,redis-server --yes'
)
SLOW_START = '/etc/systemd/system/nginx.service.d/slow.conf'


class ServiceBrowser(Browser):
    def fill(self, name, value):
        field = f'page.locator("[name={name}]")'
        self.do(
            f'await {field}.evaluate(e => e.tagName) === "SELECT" '
            f'? await {field}.selectOption({json.dumps(value)}) '
            f': await {field}.fill({json.dumps(value)})'
        )

    def look_at(self, name, full=True):
        """Audits the view in both colour schemes, and saves its screenshots."""
        self.screenshot(f'page-{name}', full)
        self.check_accessibility(name)
        self.do('await page.emulateMedia({colorScheme: "dark"})')
        self.check_accessibility(f'{name}, dark')
        self.do('await page.setViewportSize({width: 390, height: 800})')
        self.screenshot(f'page-{name}-phone', full)
        self.do('await page.setViewportSize({width: 1280, height: 900})')
        self.do('await page.emulateMedia({colorScheme: "light"})')

    def confirm(self, label, command):
        """Confirms the plan, which must show `command`, and waits until its job has completed."""
        self.see('dialog.plan', command)
        self.click(label, 'dialog.plan')
        self.wait_for_job()

    def wait_for_job(self):
        self.do('await page.locator(".job b", {hasText: /Completed|Failed/}).waitFor()')
        assert self.texts('.job b') == ['Completed'], self.texts('.job')

    def open_service(self, name):
        self.open_view('Services')
        self.do(f'await page.getByRole("link", {{name: "{name}", exact: true}}).click()')
        self.see('.service h2', name)

    def preview(self, **values):
        for key, value in values.items():
            self.fill(key, value)
        self.click('Preview the change')

    def change(self, name, **values):
        self.open_service(name)
        self.preview(**values)
        self.confirm('Apply', f'set {name} ')

    def plan_protection(self, unit, address=''):
        self.open_view('Services')
        self.do('await page.getByRole("link", {name: "Protect a service"}).click()')
        self.fill('unit', unit)
        self.fill('address', address)
        self.click('Show the plan')


@pytest.fixture
def c(use_cluster):
    c = use_cluster(StockMachines(3)).up().create_cluster(WITNESSED.partition('groups = ')[0])
    c.apt_install('nginx memcached redis-server', ['n1', 'n2'])
    for node in 'n1', 'n2':
        c.run(node, 'useradd -G holdfast-configure bob; echo bob:password | chpasswd')
    c.run('n1', GRANT)
    start_api_servers(c)
    return c


@pytest.fixture
def b(c):
    with in_client_namespace(c, ServiceBrowser) as browser:
        browser.log_in(SimpleNamespace(tls=True, address='10.0.0.1', port=rig.PORT), 'bob')
        browser.see('.verdict', 'healthy')
        yield browser


def protect_services(c, b):
    b.plan_protection('cron.service')
    b.see('dialog.plan .refusal', 'offered_units')
    b.see('dialog.plan', 'holdfast service add cron')
    b.click('Cancel', 'dialog.plan')

    b.plan_protection('redis-server.service')
    b.see('fieldset', '/var/lib/redis')
    b.do('await page.check("[name=data][value=shared]")')
    b.fill('detail', '/dev/sdb')
    b.look_at('data')
    b.click('Show the plan')
    b.see('dialog.plan .refusal', 'nly root')
    b.see('dialog.plan', 'holdfast service add redis-server --disk=/dev/sdb')
    b.click('Cancel', 'dialog.plan')
    b.do('await page.check("[name=data][value=local]")')
    b.click('Show the plan')
    b.see('dialog.plan .transcript', 'Protection of redis-server')
    b.click('Cancel', 'dialog.plan')

    b.plan_protection('nginx.service', '10.0.0.100/24')
    b.see('dialog.plan .transcript', 'isolation')
    b.look_at('plan', full=False)
    b.click('Protect', 'dialog.plan')
    b.see('.job h2', 'Protect nginx')
    b.do('await page.reload()')
    b.wait_for_job()
    b.look_at('job')
    c.wait_for('client', f'{CURL} http://10.0.0.100/')

    b.plan_protection('memcached.service')
    b.confirm('Protect', 'holdfast service add memcached')
    b.open_view('Services')
    b.see('tr:has-text("nginx")', '10.0.0.100')
    b.see('tr:has-text("memcached")', 'online')
    b.look_at('services')


def check_concurrent_change(c, b):
    b.open_service('nginx')
    b.fill('restarts', '3')
    c.run('n2', 'holdfast set nginx retries=4 --yes')
    b.click('Preview the change')
    b.see('dialog.plan .refusal', 'has changed the configuration')
    b.click('Cancel', 'dialog.plan')
    b.see('.settings .scenario', 'Your entries are kept')
    b.click('Preview the change')
    b.confirm('Apply', 'restarts=3')


def copy_file_to_standby(c, b, owner):
    standby = 'n2' if owner == 'n1' else 'n1'
    c.run(owner, 'holdfast set nginx follow_owner=false --yes')
    c.write(owner, '/etc/nginx/conf.d/new.conf', '# new\n')
    b.open_service('nginx')
    b.click('Compare')
    b.see('[aria-label=Standbys] li', 'new.conf')
    b.look_at('service')
    b.click(f'Copy from {owner}')
    b.confirm('Copy', f'holdfast service sync nginx --from={owner}')
    c.run(standby, 'test -e /etc/nginx/conf.d/new.conf')
    c.run(owner, 'holdfast set nginx follow_owner=true --yes')


def find_drill_in_chart(b):
    b.open_service('nginx')
    b.click('Test a failover')
    b.see('dialog.plan', 'holdfast drill nginx')
    b.click('Test a failover', 'dialog.plan')
    b.wait_for_job()
    b.see('.job', 'The measured outage was')
    b.open_service('nginx')
    b.see('.service dd', 'passed with an outage of')
    b.open_view('Availability')
    mark = '.availability li:has(h3:has-text("nginx")) circle:has(title:has-text("drill"))'
    b.see(mark)
    b.look_at('availability')
    exported = b.do(
        'const download = page.waitForEvent("download"); '
        'await page.getByRole("button", {name: "Export the interruptions"}).click(); '
        'return await (await download).path()'
    )
    with open(exported, encoding='utf-8') as csv:
        assert 'drill' in csv.read()
    b.do(f'await page.locator({json.dumps(mark)}).last().click()')
    b.see('main', 'drill nginx')
    b.look_at('interruption')


def test_tasks_in_the_browser(c, b):
    def owner(group='nginx'):
        return c.wait_group('n1', group)['current']

    def instance():
        return owner(), c.run(owner(), 'systemctl show -P InvocationID nginx')

    protect_services(c, b)
    before = instance()
    b.open_service('nginx')
    b.click('Restart')
    b.confirm('Restart', 'holdfast service restart nginx')
    assert instance() != before
    b.change('nginx', address='10.0.0.110/24')
    c.wait_for('client', f'{CURL} http://10.0.0.110/')

    before = instance()
    b.change('nginx', check='http://10.0.0.110/index.nginx-debian.html', interval='10s')
    check_concurrent_change(c, b)
    b.change('nginx', failover_delay='2s')
    keys = ' '.join(c.run('n1', 'holdfast set nginx').split())
    for text in 'debian.html', 'interval 10s', 'restarts 3', 'retries 4', 'failover_delay 2s':
        assert text in keys
    copy_file_to_standby(c, b, owner())
    assert instance() == before

    b.open_service('nginx')
    b.preview(nodes='n2,n1', failback='auto')
    b.see('dialog.plan .transcript', 'failback')
    b.look_at('change', full=False)
    b.confirm('Apply', 'nodes=n2,n1')
    assert owner() == 'n2'
    b.change('nginx', ban='n2')
    assert owner() == 'n1'
    b.change('nginx', ban='')
    b.change('memcached', apart='nginx')
    assert owner('memcached') != owner()

    c.add_watchdogs()
    b.open_view('Services')
    b.preview(watchdog='true')
    b.confirm('Apply', 'holdfast set cluster watchdog=true')
    assert c.status('n1')['watchdog']

    node = owner('memcached')
    process = c.run(node, 'systemctl show -P MainPID memcached')
    b.open_service('memcached')
    b.click('Hand back to systemd')
    b.confirm('Hand back to systemd', 'holdfast service remove memcached --keep-running')
    assert c.run(node, 'systemctl show -P MainPID memcached') == process

    b.do('await page.reload()')  # The page may have changed nodes while the daemons restarted.
    find_drill_in_chart(b)
    assert b.audited and b.do('return complaints') == []


def test_remedy_and_progress_after_the_loss_of_the_serving_node(c, b):
    c.run('n1', 'holdfast service add nginx --address 10.0.0.100/24 --yes')
    for node in 'n1', 'n2':
        c.run(node, 'mv /etc/nginx/nginx.conf /root')
    c.run('n1', '! holdfast service restart nginx')
    b.see('.verdict button', 'Start nginx')
    b.look_at('remedy')
    b.click('Start nginx', '.verdict')
    for node in 'n1', 'n2':  # only now, because an automatic retry would remove the button
        c.run(node, 'mv /root/nginx.conf /etc/nginx')
    b.confirm('Start', 'holdfast group start nginx')
    c.wait_for('client', f'{CURL} http://10.0.0.100/')

    for node in 'n1', 'n2':
        c.write(node, SLOW_START, '[Service]\nExecStartPre=/bin/sleep 10\n')
        c.run(node, 'systemctl daemon-reload')
    b.open_service('nginx')
    b.click('Restart')
    b.see('dialog.plan', 'holdfast service restart nginx')
    b.click('Restart', 'dialog.plan')
    b.see('.job', 'holdfast service restart nginx')
    c.die('n1')
    b.see('header', 'Live from n2')
    b.see('.job .refusal', 'n1 has left the cluster')
    b.see('.job', 'holdfast service restart nginx')
