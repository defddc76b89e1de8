# SPDX-License-Identifier: GPL-3.0-or-later
"""An xdist scheduler that keeps the processors busy without disturbing timing-sensitive tests.

Most tests wait for timeouts of real daemons, and a few only compute. Each test belongs to one of
three queues, and each queue starts with its longest tests (durations.txt):

- `compute` tests have one worker for each processor, for the whole run;
- ordinary tests share all other workers;
- `serial` tests run one at a time, after the last ordinary test has finished.

The xdist controller does not collect tests and therefore cannot see markers. A worker writes them
to a plan file, which the scheduler reads.
"""
import collections
import json
import os

from xdist.scheduler import LoadScheduling

from harness import TOP, session_path

DURATIONS = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'durations.txt')
SHORT_SECONDS = 3  # durations.txt omits shorter tests
QUEUES = COMPUTE, SERIAL, ORDINARY = 'compute', 'serial', 'ordinary'


def read_durations():
    with open(DURATIONS, encoding='utf-8') as file:
        lines = (line.rstrip('\n').split(' ', 1) for line in file if not line.startswith('#'))
        return {test: int(seconds) for seconds, test in lines}


def still_exists(test):
    """Returns whether the file of a test ID still mentions the test's name."""
    path, _, name = test.partition('::')
    try:
        with open(os.path.join(TOP, path), encoding='utf-8') as file:
            return name.removeprefix('test_').partition('[')[0] in file.read()
    except FileNotFoundError:
        return False


def update_durations(measured):
    """Writes `measured`, which maps test IDs to seconds, to durations.txt. Tests that have not run
    keep their entries."""
    known = {test: seconds for test, seconds in read_durations().items() if still_exists(test)}
    durations = {**known, **measured}
    with open(DURATIONS, 'w', encoding='utf-8') as file:
        file.write(
            '# Seconds per test, used to start long tests first and to plan the nightly run.\n'
            '# To update the entries of some tests: make check PYTEST_ARGS=--update-durations\n'
        )
        file.writelines(
            f'{seconds:.0f} {test}\n'
            for test, seconds in sorted(durations.items())
            if seconds >= SHORT_SECONDS
        )


def write_plan(items):
    """Records the queue and the group of each collected test, in collection order."""

    def classify(item):
        group = item.get_closest_marker('group')
        queue = next(filter(item.get_closest_marker, (SERIAL, COMPUTE)), ORDINARY)
        return queue, group.args[0] if group else item.nodeid

    with open(session_path('plan.json'), 'w', encoding='utf-8') as file:
        json.dump([classify(item) for item in items], file)


class QueueScheduling(LoadScheduling):
    """Distributes the three queues among the xdist workers.

    A worker runs a test only after it has received the next one or has been told to shut down.
    """

    def __init__(self, config, log, processors=None):
        super().__init__(config, log)
        self.processors = processors or len(os.sched_getaffinity(0))
        self.plan = []  # test index -> (queue, group)
        self.queues = {}  # queue name -> batches of test indices
        self.queue_of = {}  # worker -> queue name

    def schedule(self):
        if self.collection is None:
            if not self._check_nodes_have_same_collection():
                return
            self.collection = next(iter(self.node2collection.values()))
            if not self.collection:
                return
            with open(session_path('plan.json'), encoding='utf-8') as file:
                self.plan = [tuple(entry) for entry in json.load(file)]
            self.pending[:] = range(len(self.collection))
            self._fill_queues()
        self._feed_workers()

    def check_schedule(self, node, duration=0):
        self._feed_workers()

    def remove_node(self, node):
        """Requeues the tests of a crashed worker, and returns the test that it was running."""
        self.queue_of.pop(node, None)
        unfinished = self.node2pending.pop(node)
        if unfinished:
            self.pending.extend(unfinished[1:])
            self._fill_queues()
        if self.collection:
            self._feed_workers()
        return self.collection[unfinished[0]] if unfinished else None

    def _fill_queues(self):
        durations, batches = read_durations(), collections.defaultdict(list)
        for index in sorted(self.pending):
            batches[self.plan[index]].append(index)
        self.queues = {name: collections.deque() for name in QUEUES}
        for (queue, _), batch in batches.items():
            self.queues[queue].append(batch)
        # The serial queue is not sorted, because the order of its tests does not affect the total
        # time.
        for name in (COMPUTE, ORDINARY):
            self.queues[name] = collections.deque(
                sorted(
                    self.queues[name],
                    key=lambda batch: -sum(
                        durations.get(self.collection[index], 0) for index in batch
                    ),
                )
            )

    def _choose_queue(self, node):
        """Returns the name of the queue that `node` serves next, or None if the worker is not
        needed.
        """
        others = collections.Counter(
            queue
            for worker, queue in self.queue_of.items()
            if worker is not node and not worker.shutting_down
        )
        workers = {COMPUTE: self.processors, ORDINARY: self.numnodes, SERIAL: 1}
        return next(
            (
                queue
                for queue in (self.queue_of.get(node), *workers)
                if queue and self.queues[queue] and others[queue] < workers[queue]
            ),
            None,
        )

    def _others_run_ordinary_tests(self, node):
        return any(
            self.plan[index][0] == ORDINARY
            for worker, tests in self.node2pending.items()
            if worker is not node
            for index in tests
        )

    def _feed_workers(self):
        # Assign tests in two rounds, so that the longest tests go to different workers.
        for wanted in (1, 2):
            for node, tests in self.node2pending.items():
                if len(tests) >= wanted or node.shutting_down or node not in self.node2collection:
                    continue
                queue = self.queue_of[node] = self._choose_queue(node)
                if queue is None:
                    node.shutdown()
                    continue
                if queue == SERIAL and self._others_run_ordinary_tests(node):
                    continue
                batch = self.queues[queue].popleft()
                for index in batch:
                    self.pending.remove(index)
                tests.extend(batch)
                node.send_runtest_some(batch)
