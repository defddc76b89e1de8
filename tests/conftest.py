# SPDX-License-Identifier: GPL-3.0-or-later
"""Hooks for all tests: skips by privilege, and the closing lines of a run."""
import os

import pytest

from harness import cmocka, environment

os.umask(0o022)  # some tests run programs as other users, which must be able to read their files


def pytest_collect_file(file_path, parent):
    if file_path.match('tests/unit/test_*.c') or file_path.match('tests/stories/*.story'):
        return cmocka.Program.from_parent(parent, path=file_path)
    return None


def pytest_collection_modifyitems(items):
    for item in items:
        for marker in ('root', 'netns'):
            reason = item.get_closest_marker(marker) and environment.skip_reason(marker)
            if reason:
                item.add_marker(pytest.mark.skip(reason=reason))
                break


def pytest_unconfigure(config):
    reporter = config.pluginmanager.get_plugin('terminalreporter')
    if reporter and not hasattr(config, 'workerinput') and not config.option.collectonly:
        def count(*outcomes):
            return sum(len(reporter.stats.get(outcome, [])) for outcome in outcomes)
        reporter.write_line(f'{count("passed")} passed, {count("failed", "error")} failed')
