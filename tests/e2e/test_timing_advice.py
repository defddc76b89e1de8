# SPDX-License-Identifier: GPL-3.0-or-later
"""`holdfast config check` says how fast failures could be detected, by what the heartbeats of this cluster were like."""
import re
import socket
import threading

import pytest

from lib import BIN, Cluster, check, report, sh

pytestmark = pytest.mark.netns

LONG_HISTORY_US = 90 * 86400 * 1000000  # microseconds


class LongHistoryProxy:
    """A socket by which everything is as at the agent's, but for how long heartbeats have come."""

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
        """Whole messages, since a number may come in two parts."""
        rest = b''
        while data := source.recv(65536):
            complete, end, rest = (rest + data).rpartition(b'\0')
            if change:
                complete = re.sub(rb'"heard_us": ?\d+', b'"heard_us":%d' % LONG_HISTORY_US, complete)
            target.sendall(complete + end)
        target.shutdown(socket.SHUT_WR)


def test_timing_advice(use_cluster):
    """Beats come each second: nobody needs 10 s to notice that they do not."""
    c = use_cluster(Cluster(detection='10s', groups='()').up())
    c.wait_members('n1', c.names)
    older = f'{c.dir}/older'
    LongHistoryProxy(older, c.socket('n1'))

    def advice(path):
        output = sh(f'{BIN}/holdfast', '--socket', path, 'config', 'check', f'{c.dir}/n1/conf', check=False).stdout
        found = re.search(r'In the last 90 days no heartbeat came more than .*\n.* detection_time = "(\d+)ms"', output)
        return int(found[1]) if found else 0
    c.wait('the pause between two heartbeats', lambda: advice(older) > 3900)  # the first ones follow at once
    suggested_ms = advice(older)
    check(suggested_ms <= 7000, f'{suggested_ms} ms')
    check(not advice(c.socket('n1')), 'that was measured for some seconds only')
    report(f'10 s could be {suggested_ms} ms')
