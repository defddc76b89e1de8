# SPDX-License-Identifier: GPL-3.0-or-later
"""Two nodes and a witness on one network, for the benchmarks `service` and `disturbances`. A
subclass can leave out the witness through `members`.
"""
from lib import check
from machines import RebootingMachines

ADDRESS = '10.0.0.100'
HOSTS, WITNESS = ('n1', 'n2'), 'n3'
WATCHDOG = '/dev/emulated/watchdog'
PACEMAKER_PACKAGES = 'corosync pacemaker pacemaker-cli-utils pacemaker-common sbd'
COROSYNC = """totem {
  version: 2
  cluster_name: front
}
quorum {
  provider: corosync_votequorum
}
nodelist {
%s}
"""
COROSYNC_NODE = '  node {{\n    name: n{0}\n    nodeid: {0}\n    ring0_addr: 10.0.0.{0}\n  }}\n'
# The two timeouts are those of "Setting up diskless SBD" in the Administration Guide of SUSE Linux
# Enterprise High Availability. Debian's /etc/default/sbd already has that guide's values.
CONFIGURE_PACEMAKER = f"""crm_attribute --name stonith-watchdog-timeout --update 10
crm_attribute --name stonith-timeout --update 15
crm_attribute --type rsc_defaults --name resource-stickiness --update 100
crm_attribute --node {WITNESS} --name standby --update on
"""
PACEMAKER_GROUP = f"""cibadmin --create --scope resources --xml-text '<group id="web">
  <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
    <instance_attributes id="ip-parameters">
      <nvpair id="ip-address" name="ip" value="{ADDRESS}"/>
      <nvpair id="ip-prefix" name="cidr_netmask" value="24"/>
    </instance_attributes>
    <operations><op id="ip-monitor" name="monitor" interval="10s"/></operations>
  </primitive>
  <primitive id="{{0}}" class="systemd" type="{{0}}">
    <operations><op id="{{0}}-monitor" name="monitor" interval="60s"/></operations>
  </primitive>
</group>'
"""


class Trio(RebootingMachines):
    members = [*HOSTS, WITNESS]
    watchdog_user = 'holdfast.service'

    def install(self, image):
        super().install(image)
        self.install_watchdog(image, self.watchdog_user)

    def address_commands(self, name, k):
        return [] if k else super().address_commands(name, k)

    def connect_management(self, name, address):
        """Removes the address, because `holdfast setup` would use this network for heartbeats."""
        super().connect_management(name, address)
        if name in self.names:
            self.ip(name, 'addr flush dev mgmt')

    def run_parallel(self, nodes, script):
        for terminal in [self.terminal(node, script) for node in nodes]:
            check(terminal.finish() == 0, terminal.output)

    def join_options(self, node):
        return '--witness' if node == WITNESS else ''

    def set_up_holdfast(self, options=''):
        command = f'holdfast setup --cluster front --nodes {len(self.members)} --ip none --yes'
        setup = self.terminal('n1', f'{command} {options}')
        terminals = [setup]
        for node in self.members[1:]:
            code = setup.expect(r'code: (\S+)\s')[1]
            join = f'holdfast join 10.0.0.1 --yes {self.join_options(node)}'
            terminals.append(self.terminal(node, join))
            terminals[-1].expect('(?i)code.*: ')
            terminals[-1].child.sendline(code)
        for terminal in terminals:
            check(terminal.finish() == 0, terminal.output)
        self.wait_for('n1', 'holdfast status')

    def set_up_pacemaker(self):
        nodes = ''.join(COROSYNC_NODE.format(self.number(node)) for node in self.members)
        for node in self.members:
            self.write(node, '/etc/corosync/corosync.conf', COROSYNC % nodes)
        self.run_parallel(
            self.members,
            f'sed -i s,=/dev/watchdog,={WATCHDOG}, /etc/default/sbd\n'
            'systemctl enable sbd corosync pacemaker; systemctl start pacemaker',
        )
        self.wait_for('n1', 'crm_mon -1 | grep "Online: . n1 n2 n3"')
        self.run('n1', CONFIGURE_PACEMAKER)
