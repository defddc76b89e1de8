# SPDX-License-Identifier: GPL-3.0-or-later
"""The events of a week, and the two installations of MariaDB that go through them.

The cluster has vm1 to vm3, and the single server is vm4. Times are seconds.
"""
import json
import socket
import time
import typing

import vm_debian
import vm_mariadb as db
from vm_mariadb import ALL, DATABASE, HOSTS, WITNESS
from vm_service import guest, lab, package, status, wait

SINGLE = 4
NEXT_RELEASE = '13'
SHORTEST_DOWNTIME = 1  # A shorter time between two commits counts as a slow reply.
REPAIR = 600  # The test does not wait for the repair of a dead machine, but adds this time.
BLACKOUT = 5  # the time without power


class Shop(db.Writer):
    """Commits a row every 0.1 s. It retries sooner than TCP and ARP do, whose timers would round
    the outages up to whole seconds."""

    PAUSE = 0

    def __init__(self, machine):
        lab.sh(lab.ns('sysctl net.ipv4.neigh.br0.retrans_time_ms=100'))
        super().__init__(timeout_s=1, address=f'10.77.0.{machine}', tables=['synced'])

    def connect(self):
        socket.create_connection((self.address, 3306), timeout=0.1).close()
        return super().connect()

    def downtime(self, since):
        times = [at for at, _ in self.acknowledged if at >= since]
        gaps = (b - a for a, b in zip(times, times[1:]))
        return sum(gap for gap in gaps if gap > SHORTEST_DOWNTIME)


class Installation:
    """The events that happen in the same way with and without Holdfast."""

    def __init__(self, machines):
        self.machines, self.is_clustered = machines, False
        self.owner = machines[0]  # the machine that ran MariaDB when the current event began
        self.client = Shop(self.owner)
        self.downtimes = {}  # by the name of the event

    def settle(self):
        """Waits for normal operation, and returns an ID of MariaDB's process."""
        self.client.wait_for_commit()
        if self.is_clustered:
            wait('a healthy cluster', db.is_healthy, interval=2)
            self.client.wait_for_commit()
        self.owner, instance = db.find_instance(HOSTS if self.is_clustered else [self.owner])
        return instance

    def go_through(self, event):
        """Measures the downtime, and returns whether MariaDB has kept running. An event that has no
        method does not concern the installation, and costs it nothing."""
        if not hasattr(self, event.method):
            self.downtimes[event.name] = 0
            return True
        before = self.settle()
        since = self.client.acknowledged[-1][0]
        added = getattr(self, event.method)(*event.arguments) or 0
        after = self.settle()
        self.downtimes[event.name] = self.client.downtime(since) + added
        return after == before

    def find_lost_rows(self):
        return db.find_lost_rows(self.client.rows(), 'synced', self.client.address)

    def blink(self, seconds):
        with db.dropping(*(match for i in self.machines for match in db.ports_of(i))):
            time.sleep(seconds)

    def blink_owner(self, seconds):
        with db.dropping(*db.ports_of(self.owner)):
            time.sleep(seconds)

    def pause_owner(self, seconds):
        lab.freeze(self.owner, seconds)

    def upgrade_mariadb(self):
        vm_debian.run_apt(self.owner, lab.THIS_RELEASE, 'install --reinstall mariadb-server')

    def reboot_owner(self):
        vm_debian.reboot(self.owner)

    def blackout(self):
        for i in self.machines:
            lab.power(i, 'off')
        time.sleep(BLACKOUT)
        db.in_parallel(self.boot, self.machines)

    @staticmethod
    def wait_for_new_tables(i):
        """A new version of MariaDB converts its tables in the background, which slows it down."""
        script = 'grep -s ^11 /var/lib/mysql/mariadb_upgrade_info'
        wait(f'the upgrade of the tables on vm{i}', lambda: guest(i, script, check=False), 2)

    @staticmethod
    def boot(i):
        lab.power(i, 'on')
        vm_debian.wait_booted(i)


class SingleServer(Installation):
    def __init__(self):
        super().__init__([SINGLE])

    def pause_standby(self, seconds):
        self.pause_owner(seconds)

    def cut_power(self):
        lab.power(self.owner, 'off')
        self.boot(self.owner)
        return REPAIR

    def upgrade_debian(self):
        vm_debian.run_apt(self.owner, NEXT_RELEASE, 'full-upgrade')
        vm_debian.boot_kernel(self.owner, NEXT_RELEASE)
        self.wait_for_new_tables(self.owner)


class Cluster(Installation):
    """The README's cluster. It is a single server before `set_up` and after `uninstall`."""

    def __init__(self):
        super().__init__(ALL)

    @property
    def standby(self):
        return 3 - self.owner

    def set_up(self):
        db.create_cluster(package())
        print(db.add_database())
        self.client.address, self.is_clustered = DATABASE, True

    def move(self):
        guest(self.owner, f'holdfast group move mariadb vm{self.standby} --wait')

    def pause_standby(self, seconds):
        lab.freeze(self.standby, seconds)

    def upgrade_holdfast(self):
        for i in WITNESS, self.standby, self.owner:
            db.install(i, package())
            guest(i, 'sync')
            self.settle()

    def upgrade_mariadb(self):
        vm_debian.run_apt(self.standby, lab.THIS_RELEASE, 'install --reinstall mariadb-server')
        super().upgrade_mariadb()

    def reboot_standby(self):
        vm_debian.reboot(self.standby)

    def reboot_witness(self):
        vm_debian.reboot(WITNESS)

    def grow_volume(self):
        guest(self.owner, 'holdfast volume resize mariadb-data 600M')
        assert int(guest(self.owner, 'df -m --output=size /var/lib/mysql | tail -1')) > 500

    def lose_witness(self):
        lab.power(WITNESS, 'off')
        wait('the loss of the witness', lambda: 'node-lost' in json.dumps(status(self.owner)))
        self.client.wait_for_commit()
        self.boot(WITNESS)

    def cut_power(self):
        lab.power(self.owner, 'off')
        since = time.monotonic()
        wait('the failover', lambda: f'vm{self.standby}' in self.client.served_since(since))
        self.boot(self.owner)

    def upgrade_debian(self):
        """Follows the steps of docs/install.md."""
        i = self.standby
        guest(i, f'holdfast node standby vm{i}')
        vm_debian.run_apt(i, NEXT_RELEASE, 'full-upgrade', [package(release=NEXT_RELEASE)])
        guest(i, f'dpkg-query -W holdfast | grep deb{NEXT_RELEASE}')
        # The eBPF programs of the new release's compiler must load on the old kernel.
        assert 'eBPF datapath: not' not in guest(i, 'holdfast status', check=False)
        vm_debian.boot_kernel(i, NEXT_RELEASE)
        guest(i, '! systemctl is-enabled mariadb')
        wait(f'the daemon of vm{i}', lambda: (status(i) or {}).get('quorate'))
        guest(i, f'holdfast node unstandby vm{i}')
        print(guest(i, 'holdfast service check mariadb 2>&1', check=False))
        self.settle()
        self.move()
        self.wait_for_new_tables(i)

    def uninstall(self):
        """Follows docs/install.md."""
        guest(self.owner, 'holdfast service remove mariadb --keep-running --yes')
        guest(self.owner, 'holdfast cluster stop --yes')
        self.is_clustered = False
        for i in HOSTS:
            guest(i, 'systemctl disable --now holdfast && holdfastd --ebpf-detach')
        for i in ALL:
            guest(i, 'apt-get -qy purge holdfast')


class Event(typing.NamedTuple):
    name: str
    method: str  # of an installation; may return seconds that count as downtime
    arguments: tuple = ()
    is_brief: bool = False  # a blink, or a pause that is too short for a failover
    may_restart: bool = False
    copies_data: bool = False
    is_lengthy: bool = False  # happens to both installations at once, to save a quarter of an hour


MOVES = Event('move', 'move', may_restart=True), Event('move back', 'move', may_restart=True)
WEEK = (
    Event('set-up', 'set_up', may_restart=True, copies_data=True),
    *MOVES,
    *(Event(f'network fails for {s} s', 'blink', (s,), is_brief=True) for s in (1, 5, 30)),
    Event('owner is cut off for 2 s', 'blink_owner', (2,), is_brief=True),
    Event('owner pauses for 2 s', 'pause_owner', (2,), is_brief=True),
    Event('standby pauses for 5 s', 'pause_standby', (5,), is_brief=True),
    Event('owner pauses for 15 s', 'pause_owner', (15,), may_restart=True),
    Event('upgrade of Holdfast', 'upgrade_holdfast'),
    Event('upgrade of MariaDB', 'upgrade_mariadb', may_restart=True),
    Event('reboot of the witness', 'reboot_witness'),
    Event('reboot of the standby', 'reboot_standby'),
    Event('reboot of the owner', 'reboot_owner', may_restart=True),
    Event('volume grows', 'grow_volume'),
    Event('witness dies', 'lose_witness'),
    Event('owner dies', 'cut_power', may_restart=True),
    Event('blackout', 'blackout', may_restart=True),
    Event('upgrade to Debian 13', 'upgrade_debian', may_restart=True, is_lengthy=True),
    Event('uninstall', 'uninstall', may_restart=True, copies_data=True),
    Event('reboot of the plain server', 'reboot_owner', may_restart=True),
)
