# SPDX-License-Identifier: GPL-3.0-or-later
"""The README's cluster: two nodes and a witness that `setup` and `join` have configured."""
from lib import sh
from machines import Machines, StockMachines


class ReadmeCluster(Machines):
    def __init__(self):
        super().__init__(3)

    @property
    def daemons(self):
        return ['n1', 'n2']

    def set_up(self):
        self.up()
        terminals = [self.terminal('n1', 'holdfast setup --witness --cluster front --ip none')]
        for node, options in ('n2', ''), ('n3', '--witness'):
            command, code = terminals[0].expect(r'(holdfast join \S+).*?code: (\S+)\s').groups()
            terminals.append(self.terminal(node, f'{command} {options}'))
            terminals[-1].expect('(?i)code.*: ')
            terminals[-1].child.sendline(code)
        for terminal in terminals:
            assert terminal.finish() == 0, terminal.output
        self.wait_healthy()
        return self

    def install_unit(self, lines, name='app'):
        for node in self.daemons:
            unit = f'[Service]\n{lines}\n[Install]\nWantedBy=multi-user.target\n'
            self.write(node, f'/etc/systemd/system/{name}.service', unit)
            self.run(node, 'systemctl daemon-reload')

    def main_pid(self, node, unit='app'):
        return int(self.run(node, f'systemctl show --value -p MainPID {unit}'))

    def block(self, node, blocked=True):
        """Also blocks the management network, because `setup` has made it a heartbeat link."""
        state = '0' if blocked else '3'
        sh('bridge', '-n', self.ns('sw'), 'link', 'set', 'dev', f'p{node}-m', 'state', state)
        super().block(node, blocked)


class StockReadmeCluster(ReadmeCluster, StockMachines):
    def install_postfix(self):
        """The nodes relay to the witness's machine, which has the mailboxes of n3.test."""
        self.apt_install('postfix')
        for node in self.daemons:
            self.run(node, 'postconf relayhost=[10.0.0.3]; systemctl restart postfix')
        self.run('n3', 'postconf mydestination=n3.test alias_maps=; systemctl restart postfix')

    def read_mail(self):
        mailbox = self.path('n3', '/var/mail/root')
        return mailbox.read_text() if mailbox.exists() else ''
