# SPDX-License-Identifier: GPL-3.0-or-later
"""Randomly kills, stops and starves the manager processes of a cluster (docs/design/manager.md).

`make soak T=manager` enables this in every test.
"""
import collections
import contextlib
import os
import random
import resource
import signal
import threading

# the number of faults of each kind that this process has injected
fault_counts = collections.Counter()


def find_manager(agent):
    """Returns the pid of the long-running manager, a grandchild of the daemon, or None if there is
    none.
    """
    parents, managers = {}, []
    for pid in map(int, filter(str.isdigit, os.listdir('/proc'))):
        with contextlib.suppress(OSError), open(
            f'/proc/{pid}/stat', encoding='utf-8', errors='replace'
        ) as f:
            name, _, rest = f.read().partition('(')[2].rpartition(') ')
            parents[pid] = int(rest.split()[1])
            if name == 'holdfast-manage' and rest[0] != 'Z':
                managers.append(pid)
    return next((pid for pid in managers if parents.get(parents[pid]) == agent), None)


def starve(pid):
    os.sched_setscheduler(pid, os.SCHED_IDLE, os.sched_param(0))
    resource.prlimit(pid, resource.RLIMIT_AS, (1 << 23, 1 << 23))


MANAGER_FAULTS = {
    'kill': lambda pid: os.kill(pid, signal.SIGKILL),
    'freeze': lambda pid: os.kill(pid, signal.SIGSTOP),
    'starve': starve,
}


class ManagerFaultInjector(threading.Thread):
    def __init__(self, cluster, seed):
        super().__init__(daemon=True)
        self.cluster, self.random, self.over = cluster, random.Random(seed), threading.Event()
        self.start()

    def run(self):
        while not self.over.wait(self.random.uniform(0, 1)):
            agents = list(self.cluster.agents.values())
            manager = find_manager(self.random.choice(agents).pid) if agents else None
            what = self.random.choice(list(MANAGER_FAULTS))
            if manager:
                with contextlib.suppress(ProcessLookupError, FileNotFoundError):
                    if what == 'starve':  # The kernel sends SIGSEGV if the stack cannot grow.
                        self.cluster.expect_crash(manager)
                    MANAGER_FAULTS[what](manager)
                    fault_counts[what] += 1

    def end(self):
        self.over.set()
        self.join()
