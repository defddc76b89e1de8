# SPDX-License-Identifier: GPL-3.0-or-later
"""Protects a worker that sends mail through the Postfix of its node, on the README's cluster. The
witness's machine has the mailbox.
"""
import collections
import re
import time

import pytest

from readme_cluster import StockReadmeCluster

pytestmark = [pytest.mark.root, pytest.mark.stock]

# Each second has one job, which every running instance would send.
WORKER = """#!/bin/sh -e
while sleep "$(date +1-0.%N | bc)"; do
    printf 'Subject: job %s on %s\\n' "$(date +%s)" "$(hostname)" | /usr/sbin/sendmail root@n3.test
done
"""
OUTAGE_S = 30


def read_jobs(c):
    """Returns the nodes that have sent each job."""
    jobs = collections.defaultdict(list)
    for job, node in re.findall(r'Subject: job (\d+) on (\w+)', c.read_mail()):
        jobs[int(job)].append(node)
    return jobs


def wait_for_jobs(c, node):
    """Waits for five new jobs from `node`."""
    since = time.time()

    def count():
        return sum(job > since and node in nodes for job, nodes in read_jobs(c).items())

    c.wait(f'mail from {node}', lambda: count() >= 5)


def test_mail_is_sent_once(use_cluster):
    c = use_cluster(StockReadmeCluster()).set_up()
    c.install_postfix()
    c.apt_install('bc', c.daemons)
    for node in c.daemons:
        c.write(node, '/usr/local/worker', WORKER)
    c.install_unit('User=www-data\nExecStart=/bin/sh -e /usr/local/worker')
    output = c.run('n1', 'holdfast service add app --check none --local-data --yes')
    owner = re.search(r'runs on (\S+), in group', output)[1]
    other = 'n2' if owner == 'n1' else 'n1'
    wait_for_jobs(c, owner)

    c.block(owner)
    end = time.monotonic() + OUTAGE_S
    wait_for_jobs(c, other)
    time.sleep(max(end - time.monotonic(), 0))  # the length of the fault
    c.block(owner, False)
    c.wait_healthy()
    c.wait_for(owner, 'postqueue -f; mailq | grep "is empty"')
    wait_for_jobs(c, other)
    assert not {job: nodes for job, nodes in read_jobs(c).items() if len(nodes) > 1}
