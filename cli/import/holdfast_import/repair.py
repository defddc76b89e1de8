# SPDX-License-Identifier: GPL-3.0-or-later
"""Validates the imported configuration with `config check`, and removes the parts that it rejects.

Each removal is reported with its reason, and groups that depend on it do not start automatically.
"""
import functools
import json
import re
import subprocess
import tempfile

from .target import UNTIL_CUTOVER, Commented, ConfigWriter

REPAIR_ROUNDS_MAX = 40
REQUIRED_KEYS = {
    'name',
    'type',
    'address',
    'device',
    'mount_point',
    'unit',
    'agent',
    'start',
    'stop',
    'resource',
    'addresses',
    'interface',
    'command',
    'links',
    'nodes',
    'resources',
    'groups',
    'devices',
    'id',
}
START_ORDER_KEYS = ('start_after', 'start_after_same_node', 'start_wait', 'start_wait_timeout')


def run_config_check(tool, text):
    """Runs `config check` on the configuration text, and reads only the stop scripts of the local
    machine. Returns the parsed result, or None if the tool cannot be run."""
    try:
        with tempfile.TemporaryFile() as file:
            file.write(text.encode('utf-8', 'replace'))
            file.flush()
            done = subprocess.run(
                [tool, 'check', f'/proc/self/fd/{file.fileno()}', '--file-and-guests'],
                pass_fds=[file.fileno()],
                stdin=subprocess.DEVNULL,
                capture_output=True,
                timeout=60,
                check=False,
            )
        return json.loads(done.stdout)
    except (OSError, ValueError, subprocess.TimeoutExpired):
        return None


@functools.lru_cache(maxsize=None)
def list_fence_agents(tool):
    """Returns the table of known fence agents by name. It is empty if the tool cannot be run; the
    result of the import is then reported as not checked."""
    try:
        return json.loads(
            subprocess.check_output([tool, 'fence-agents'], stdin=subprocess.DEVNULL, timeout=60)
        )
    except (OSError, ValueError, subprocess.SubprocessError):
        return {}


def list_config_problems(tool, text):
    """Returns [(line, "error" or "warning", text)], or None if the tool cannot be run."""
    found = run_config_check(tool, text)
    return found and [
        (problem['line'], problem['severity'], problem['text']) for problem in found['problems']
    ]


def disable_group_autostart(group, why):
    """Sets autostart = false on the group, with `why` as the comment."""
    held = group.get('autostart')
    if held is not False and (not isinstance(held, Commented) or held.comment == UNTIL_CUTOVER):
        group.pop('autostart', None)
        resources = group.pop('resources', [])
        group['autostart'] = Commented(False, why)
        group['resources'] = resources


class Repair:
    def __init__(self, config, lost):
        # lost(settings, text) adds an entry to the import report
        self.config, self.report_not_imported = config, lost

    def group_of(self, settings):
        return next(
            (
                group
                for group in self.config.get('groups', [])
                if settings is group
                or any(
                    settings is r or settings in [v for v in r.values() if isinstance(v, dict)]
                    for r in group['resources']
                )
            ),
            None,
        )

    def find_reported_object(self, settings):
        """Returns the object to name in the report. Parameters are reported under their
        resource."""
        group = self.group_of(settings)
        return (
            settings
            if settings.at or not group
            else next((r for r in group['resources'] if settings in r.values()), group)
        )

    def remove_references(self, lists, name):
        for settings in lists:
            for key in ('depends', 'start_after', 'stop_after', 'groups'):
                if name in settings.get(key, []):
                    settings[key] = [other for other in settings[key] if other != name]
                    if not settings[key]:
                        del settings[key]
                    yield settings

    def drop_group(self, group):
        groups = self.config['groups']
        groups[:] = [other for other in groups if other is not group]
        for other in self.remove_references(groups, group['name']):
            if 'start_after' not in other:
                other.pop('start_after_same_node', None)
            disable_group_autostart(other, f'depends on {group["name"]}, which is not imported')
        for _ in self.remove_references(self.config.get('exclusions', []), group['name']):
            pass
        self.config['exclusions'] = [
            one for one in self.config.get('exclusions', []) if len(one.get('groups', [])) > 1
        ]
        self.config['monitors'] = [
            one for one in self.config.get('monitors', []) if one.get('target') != group['name']
        ]

    def drop_object(self, settings, text):
        """Removes one object from the configuration. Returns False if it cannot be removed."""
        group = self.group_of(settings)
        if group is settings:
            self.report_not_imported(settings, text)
            self.drop_group(group)
        elif group:
            resource = next(
                r for r in group['resources'] if r is settings or settings in r.values()
            )
            self.report_not_imported(resource, text)
            group['resources'] = [other for other in group['resources'] if other is not resource]
            for _ in self.remove_references(group['resources'], resource['name']):
                pass
            disable_group_autostart(group, f'{resource["name"]} is missing')
            if not group['resources']:
                self.drop_group(group)
        else:
            for key in ('monitors', 'exclusions'):
                if any(one is settings for one in self.config.get(key, [])):
                    self.report_not_imported(settings, text)
                    controls_placement = settings.get('controls_placement')
                    for group in self.config['groups'] if controls_placement else []:
                        if group['name'] == settings.get('target'):
                            disable_group_autostart(
                                group, f'its monitor {settings["name"]} is missing'
                            )
                    self.config[key] = [one for one in self.config[key] if one is not settings]
                    return True
            return False
        return True

    def repair_setting(self, place, text):
        settings, key = place
        if settings is None or settings is self.config:
            return False
        group = self.group_of(settings)
        if (
            group is settings
            and key is None
            and 'start_after' in settings
            and ('never start' in text or 'wait' in text)
        ):
            for word in START_ORDER_KEYS:
                settings.pop(word, None)
        elif key and key not in REQUIRED_KEYS and not settings.get('controls_placement'):
            settings.pop(key, None)
        else:
            return self.drop_object(settings, text)
        self.report_not_imported(self.find_reported_object(settings), text)
        if group:
            disable_group_autostart(group, 'not all of its settings are imported')
        return True


def report_agent_warnings(source, writer, problems):
    """Copies the warnings of `config check` about faults of agents and guests to the report."""
    for line, _, text in problems:
        fault = re.search(
            r'(known fault of agent|with missing_as_off,|Holdfast cannot verify) .*', text
        )
        if fault and 0 < line <= len(writer.places):
            source.report_to_check(writer.places[line - 1][0], fault.group())


def validate_and_repair(tool, source, config):
    """Repeatedly runs `config check` and removes the settings that it rejects.

    Returns (ConfigWriter, remaining problems). Each problem is (line, severity, text). The list is
    None if `config check` could not be run."""
    repair = Repair(config, source.report_not_imported) if source.repairs else None
    for _ in range(REPAIR_ROUNDS_MAX):
        writer = ConfigWriter(source.head, config)
        problems = list_config_problems(tool, writer.text())
        errors = [(line, text) for line, kind, text in problems or [] if kind == 'error']
        repaired, seen = False, set()
        for line, text in errors if repair else []:
            place = writer.places[line - 1] if 0 < line <= len(writer.places) else (None, None)
            if id(place[0]) not in seen:
                seen.add(id(place[0]))
                repaired |= repair.repair_setting(place, text)
        if not repaired:
            break
    report_agent_warnings(source, writer, problems or [])
    return writer, problems
