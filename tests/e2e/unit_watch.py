# SPDX-License-Identifier: GPL-3.0-or-later
"""Detects the double start of a systemd resource on the containers of machines.py."""
import contextlib
import re
import threading
from pathlib import Path

PERIOD = 0.1  # seconds; a shorter overlap can be missed


def exclusive_units(config):
    """Returns the services that must not have processes on two nodes. An isolated service may keep
    running after a takeover."""
    return {
        unit[1].removesuffix('.service') + '.service'
        for entry in re.findall(r'\{[^{}]*\}', re.sub(r'(?m)^\s*#.*', '', config))
        if (unit := re.search(r'\bunit\s*=\s*"([^"]+)"', entry))
        and re.search(r'\btype\s*=\s*"systemd"', entry)
        and not re.search(r'\b(clone|isolate_on_quorum_loss)\s*=\s*true', entry)
    }


def has_processes(root, unit):
    template, is_instance, _ = unit.replace('-', r'\x2d').partition('@')
    cgroup = f'system-{template}.slice/{unit}' if is_instance else unit
    with contextlib.suppress(OSError):
        events = root / 'sys/fs/cgroup/system.slice' / cgroup / 'cgroup.events'
        return 'populated 1' in events.read_text()
    return False


class UnitWatch(threading.Thread):
    """Reads the nodes' cgroups, and leaves the same marker as the fake service of lib.py."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.cluster = cluster
        # A unit counts once it has been seen on at most one node, because its package may have
        # started it everywhere before it became a resource.
        self.armed = set()

    def run(self):
        while not self.cluster.ended.wait(PERIOD):
            self.check_units()

    def check_units(self):
        roots = {}  # unit -> the root directories of the nodes on which it is a resource
        for container in list(self.cluster.agents.values()):
            with contextlib.suppress(OSError, ValueError):
                init = int(Path(f'/proc/{container.pid}/task/{container.pid}/children').read_text())
                root = Path(f'/proc/{init}/root')
                for unit in exclusive_units((root / 'etc/holdfast/holdfast.conf').read_text()):
                    roots.setdefault(unit, []).append(root)
        self.armed &= roots.keys()
        for unit, nodes in roots.items():
            running = [root for root in nodes if has_processes(root, unit)]
            if len(running) < 2 <= len(nodes):
                self.armed.add(unit)
            # The first node is read again, because the unit may have moved between two readings.
            elif running[1:] and unit in self.armed and has_processes(running[0], unit):
                Path(self.cluster.dir, f'{unit}.double').touch()
