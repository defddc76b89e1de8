# SPDX-License-Identifier: GPL-3.0-or-later
"""The Holdfast side of the differential tests: imports files and runs the real decision core."""
import os
import re
import types

from holdfast_import import command, prediction
from harness import BIN
from lib import report
from holdfast_import.target import ConfigWriter, ImportReport

ANNOUNCED_SHARE_MAX = 0.2


def seeds(default):
    """IMPORT_SEEDS=N selects the first N seeds, and IMPORT_SEEDS=A:B those from A to B - 1."""
    return range(*map(int, os.environ.get('IMPORT_SEEDS', str(default)).split(':')))


def check_announcement_rate(has_announcement):
    """An announcement excuses a difference, so too many of them would make the tests worthless."""
    inputs = range(500)
    count = sum(bool(has_announcement(seed)) for seed in inputs)
    report(f'{count} of {len(inputs)} inputs have an announcement')
    assert count <= ANNOUNCED_SHARE_MAX * len(inputs)


class Imported:
    def __init__(self, files):
        entries = ImportReport()
        self.config = command.select_converter(files, entries, False).convert()
        self.text = ConfigWriter([], self.config).text()
        self.notes = [(line, path, text) for _, line, path, text, _ in entries.notes]

    def announcements(self, pattern):
        return [note for note in self.notes if re.search(pattern, note[2])]

    def simulate(self, nodes, before, down=None, fails=lambda monitor, node: False):
        """Takes and returns {resource: node or None}. `down` is a node that loses power."""
        groups = [types.SimpleNamespace(name=g['name'], made=g) for g in self.config['groups']]
        owners = {g.name: before.get(g.made['resources'][0]['name']) for g in groups}
        placement = {
            'nodes': nodes,
            'groups': {name: node for name, node in owners.items() if node},
            'monitor_errors': {
                monitor['name']: [n for n in monitor.get('nodes', nodes) if fails(monitor, n)]
                for monitor in self.config['monitors']
            },
        }
        result = prediction.run_simulator(
            f'{BIN}/holdfast-tool',
            {'config': self.text, 'placement': placement},
            'for=20s',
            *([f'down={down}'] if down else []),
        )
        assert len(result) == len(groups), f'cannot simulate:\n{self.text}'
        return {one['name']: result[g.name][0] for g in groups for one in g.made['resources']}
