# SPDX-License-Identifier: GPL-3.0-or-later
"""The demo shows a failover, hands over a healthy cluster and removes it at the end of input."""
import os
import re
import subprocess

import pytest

from harness import TOP


@pytest.mark.parametrize('options, mode', [
    pytest.param(['--loopback'], 'loopback', id='loopback'),
    pytest.param([], 'network namespaces', id='namespaces', marks=pytest.mark.netns)])
def test_demo(options, mode):
    result = subprocess.run([f'{TOP}/tests/demo/demo', *options], env={**os.environ, 'KEEP': '1'},
                            stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    assert result.stdout.startswith(f'Mode: {mode}')
    assert re.search(r'down for [0-9.]+ seconds, then node n\d ran it. Two nodes never',
                     result.stdout)
    assert re.search(r'keeps running\nhealthy: .*nodes 3 of 3', result.stdout)
    assert not os.path.exists(os.path.dirname(re.search(r'--socket (\S+)"', result.stdout)[1]))


@pytest.mark.root
@pytest.mark.parametrize('environment, mode', [
    ('user', 'network namespaces'), ('restricted-user', 'loopback'), ('container', 'loopback')])
def test_demo_without_privileges(environment, mode):
    result = subprocess.run(['tests/run-unprivileged', environment, 'tests/run-in-namespace',
                             'tests/demo/demo'], cwd=TOP, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr
    assert result.stdout.startswith(f'Mode: {mode}')
    assert 'Two nodes never replied at once' in result.stdout
