# SPDX-License-Identifier: GPL-3.0-or-later
"""The Holdfast side of the differential tests: imports files and runs the real decision core."""
import os
import re
import types

import command
import foresight
from harness import BIN
from target import ConfigWriter, ImportReport


def seeds(default):
    """IMPORT_SEEDS=N selects a longer run."""
    return range(int(os.environ.get('IMPORT_SEEDS', default)))


class Imported:
    def __init__(self, files):
        report = ImportReport()
        self.config = command.select_converter(files, report, False).convert()
        self.text = ConfigWriter([], self.config).text()
        self.notes = [(line, path, text) for _, line, path, text, _ in report.notes]

    def announcements(self, pattern):
        return [note for note in self.notes if re.search(pattern, note[2])]

    def simulate(self, nodes, before, down=None, fails=lambda monitor, node: False):
        """Takes and returns {resource: node or None}. `down` is a node that loses power."""
        groups = [types.SimpleNamespace(name=g['name'], made=g) for g in self.config['groups']]
        owners = {g.name: before.get(g.made['resources'][0]['name']) for g in groups}
        status = foresight.make_simulated_status(groups, dict(zip(nodes, nodes)), owners, nodes)
        status['groups'] = [row for row in status['groups'] if row['current']]
        status['resources'] = [one for row in status['groups'] for one in row['resources']]
        status['monitors'] = [
            {
                'name': monitor['name'],
                'servers': [
                    {'server': node, 'status': 'Error' if fails(monitor, node) else 'Normal'}
                    for node in monitor.get('nodes', nodes)
                ],
            }
            for monitor in self.config['monitors']
        ]
        result = foresight.run_simulator(
            f'{BIN}/holdfast-tool',
            {'config': self.text, 'status': status},
            'for=20s',
            *(
                f'fail={monitor["name"]}@{row["server"]}'
                for monitor in status['monitors']
                for row in monitor['servers']
                if row['status'] == 'Error'
            ),
            *([f'down={down}'] if down else []),
        )
        assert len(result) == len(groups), f'cannot simulate:\n{self.text}'
        return {one['name']: result[g.name][0] for g in groups for one in g.made['resources']}
