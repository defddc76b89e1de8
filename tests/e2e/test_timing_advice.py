# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that `holdfast config check` suggests a shorter detection time based on measured
heartbeats.
"""
import re
import socket
import threading

import pytest

from lib import BIN, Cluster, check, report, sh

pytestmark = pytest.mark.netns

LONG_HISTORY_US = 90 * 86400 * 1000000  # 90 days, in microseconds


class LongHistoryProxy:
    """A proxy for the daemon's socket that pretends that heartbeats have been measured for 90
    days."""

    def __init__(self, path, agent):
        self.agent, self.server = agent, socket.socket(socket.AF_UNIX)
        self.server.bind(path)
        self.server.listen()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        while True:
            client = self.server.accept()[0]
            agent = socket.socket(socket.AF_UNIX)
            agent.connect(self.agent)
            for ends in ((client, agent, False), (agent, client, True)):
                threading.Thread(target=self.carry, args=ends, daemon=True).start()

    @staticmethod
    def carry(source, target, change):
        """Forwards only complete messages, because a number could be split across two reads."""
        rest = b''
        while data := source.recv(65536):
            complete, end, rest = (rest + data).rpartition(b'\0')
            if change:
                complete = re.sub(
                    rb'"connected_us": ?\d+', b'"connected_us":%d' % LONG_HISTORY_US, complete
                )
            target.sendall(complete + end)
        target.shutdown(socket.SHUT_WR)


@pytest.mark.slow
def test_timing_advice(use_cluster):
    """With one heartbeat per second, a detection time below 10 s is suggested."""
    c = use_cluster(Cluster(detection='10s', groups='()').up())
    c.wait_members('n1', c.names)
    older = f'{c.dir}/older'
    LongHistoryProxy(older, c.socket('n1'))

    def advice(path):
        output = sh(
            f'{BIN}/holdfast', '--socket', path, 'config', 'check', f'{c.dir}/n1/conf', check=False
        ).stdout
        found = re.search(
            r'In the last 90 days, the longest gap .*\n.* detection_time = "(\d+)ms"',
            output,
        )
        return int(found[1]) if found else 0

    # The first heartbeats are sent in quick succession, so wait for a regular interval.
    c.wait('the pause between two heartbeats', lambda: advice(older) > 3900)
    suggested_ms = advice(older)
    check(suggested_ms <= 7000, f'{suggested_ms} ms')
    check(not advice(c.socket('n1')), 'that was measured for some seconds only')
    report(f'10 s could be {suggested_ms} ms')
