# SPDX-License-Identifier: GPL-3.0-or-later
"""MariaDB on a replicated volume in virtual machines, for the benchmark `disturbances`."""
import collections
import os
import sys
import time
from pathlib import Path

from lib import TOP, Watch, check, sh
from rig import MARIADB_TABLE, Measurement

# The lab reads this variable when it is imported. The image is that of test_vm_volume.py.
os.environ['LAB'] = os.environ.get('LAB', '/tmp/lab') + '-volume'
sys.path.insert(0, f'{TOP}/tests/lab')
import vm_mariadb
from vm_mariadb import ALL, DATABASE, HOSTS
from vm_service import guest, lab, package, wait

BUSY_CLIENT_TIMEOUT_S = 120


class SingleMachine(Measurement):
    members = hosts = (1,)
    never_recovers = ('power_cut',)
    service_address = DATABASE
    client_netns = lab.NS
    # An emulated machine could not accept 20 connections a second.
    period_s, timeout_s, gap_min_us = 0.25, 3, 750000

    def __enter__(self):
        check(not lab.vms(), f'another lab is running in {lab.LAB}')
        return self

    def __exit__(self, error, *_):
        try:
            for i in filter(lab.pid, lab.vms()) if error else ():
                print(guest(i, 'holdfast status; holdfast events -n 40', 30, check=False))
        finally:
            lab.down()

    def up(self):
        vm_mariadb.boot(self.members)
        guest(1, MARIADB_TABLE)
        return self

    def configure(self):
        guest(1, f'ip address add {DATABASE}/24 dev eth0')

    def add_service(self):
        pass

    def is_idle(self):
        return True

    def wait(self, what, condition, _):
        return wait(what, condition)

    def outage(self, _, seconds):
        with vm_mariadb.dropping(*vm_mariadb.ports_of()):
            time.sleep(seconds)

    def pause(self, i, seconds):
        lab.freeze(i, seconds)

    def power_cut(self, i):
        lab.power(i, 'off')
        since = Watch.now() + 500000  # A reply may have been on its way.
        wait('the failover', lambda: self.watch.replies(since))
        lab.power(i, 'on')
        lab.wait(i)

    def find_server(self):
        return vm_mariadb.find_instance(self.hosts)

    def count_power_events(self):
        """Nothing can reset or power off these machines."""
        return collections.Counter()

    def measure(self, name, *arguments):
        writer = vm_mariadb.Writer(BUSY_CLIENT_TIMEOUT_S)
        writer.wait_for_commit()
        since, connections = time.monotonic(), writer.connections
        result = super().measure(name, *arguments)
        writer.wait_for_commit()
        writer.stop()
        result['connection_kept'] &= writer.connections == connections
        result['busy_connection_outage_s'] = round(writer.silence(since), 2)
        result['rows_lost'] = {
            table: len(vm_mariadb.find_lost_rows(writer.rows(), table))
            for table in vm_mariadb.TABLES
        }
        return result

    def measure_service(self, unit, disturbances):
        self.unit = unit
        self.add_service()
        return self.measure_all(disturbances)


class Volume(SingleMachine):
    members, hosts = ALL, HOSTS
    never_recovers = ()
    measured_unit = 'mariadb'

    def __init__(self, previous_release=False):
        if previous_release:
            build = Path(sh(f'{TOP}/tests/compat/build-previous-release').stdout.strip())
            (self.package,) = map(str, build.glob('holdfast_*.deb'))
        else:
            self.package = package()

    def configure(self):
        vm_mariadb.create_cluster(self.package)

    def add_service(self):
        lines = vm_mariadb.add_database().splitlines()
        print(*(line for line in lines if 'failover' in line), sep='\n', flush=True)

    def is_idle(self):
        return vm_mariadb.is_healthy()
