# SPDX-License-Identifier: GPL-3.0-or-later
"""A service with a configuration and its test, for the tests of standbys (G16c, G16f)."""
import json

from test_service import ADD, CLUSTER, SERVER
from test_service_add import Hosts

CHECK = 'holdfast service check app'
PROFILE = '/etc/holdfast/profiles/app.conf'
DROP_IN = '/etc/systemd/system/app.service.d/a.conf'
# The test fails with the text that follows "error" in the configuration, and tries to write.
TEST = 'touch /var/written /run/written 2>/dev/null; ! grep ^error /etc/shop/main'
AS_SHOP = 'setpriv --reuid shop --regid shop --clear-groups'
CERTIFICATE = '-----BEGIN CERTIFICATE-----\n{}\n'


class Standby(Hosts):
    """The files are compared, but copied only by a command."""

    MAIN = 'certificate "/etc/ssl/shop/live.pem";\n'
    follows = False

    def start_cluster(self):
        return self.up().create_cluster(CLUSTER.replace(' stall_timeout = "1s";', ''))

    def add_service(self, lines=''):
        keys = f'configuration = [ "/etc/shop" ]; test = [ "/bin/sh", "-c", "{TEST}" ];'
        self.write_on_hosts(PROFILE, f'units = [ "app.service" ];\n{keys}\n')
        self.write_on_hosts('/etc/shop/main', self.MAIN)
        self.install_unit(f'ExecStart={SERVER} 8080\n{lines}')
        self.run('n1', f'systemctl start app; {ADD} --isolate --yes --local-data')
        if not self.follows:
            self.stop_following()

    def stop_following(self, service='app'):
        self.run('n1', f'holdfast set {service} follow_owner=false --yes')

    def findings(self, *kinds):
        """Returns the texts of the unaccepted findings; by default, of all but the notes."""
        kinds = kinds or ('obstacle', 'difference')
        result = json.loads(self.run('n3', f'{CHECK} --json || true'))
        assert result['complete'], result
        found = [f for f in result['findings'] if not f['accepted']]
        return [f['text'] for f in found if f['kind'] in kinds]

    def problems(self, code):
        problems = self.status('n3')['verdict']['problems']
        return ''.join(problem['message'] for problem in problems if problem['code'] == code)

    def wait_problem(self, code, text):
        """Waits for a problem with the text, or for none if the text is empty."""
        self.wait(
            f'{code}: {text or "none"}',
            lambda: text in self.problems(code) if text else not self.problems(code),
            90,
        )


class Followers(Standby):
    """The standby follows the configuration, and the document root that it names."""

    MAIN = Standby.MAIN + 'root /srv/site;\n'
    TREES = '/etc/shop /srv/site'
    follows = True

    def add_service(self, lines=''):
        self.run('n1', 'mkdir -p /srv/site')
        super().add_service(lines)

    def list_files(self, node):
        names = f"find {self.TREES} -printf '%p %y %m %u %g %l\\n'"
        contents = f'find {self.TREES} -type f -exec cksum {{}} +'
        return self.run(node, f'({names} || true; {contents} || true) 2>&1 | sort | cat -v')

    def wait_in_step(self):
        self.wait('equal files', lambda: self.list_files('n1') == self.list_files('n2'))
        self.wait_for('n3', 'holdfast status')
