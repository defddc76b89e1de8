# SPDX-License-Identifier: GPL-3.0-or-later
"""Presents the cases of the cmocka programs as pytest items. See tests/unit/README.md.

Cases are listed from the source, so collection starts no process. The selected cases of a program
that have the same markers form a batch. The first item of a batch runs the program, and each item
reports its own part of the output.
"""
import collections
import contextlib
import functools
import os
import re
import signal
import subprocess
import tempfile
import time

import pytest

from harness import BUILD, TOP
from harness.process import enter_idle_priority

TIMEOUT = 300  # seconds for one program
EXIT_SKIPPED = 77
CASE = {'.c': re.compile(r'\w*TEST(?:_WITH)?\((\w+)'), '.story': re.compile(r'story (.+)')}
MARKERS = re.compile(r'(?:/\*|#) pytest(, all cases)?: ([\w, ]*\w)')
# The pattern is not anchored at the start of a line, because the code under test also prints.
EVENT = re.compile(r'\[ +(RUN|OK|FAILED|SKIPPED|ERROR) +\] (.*)\n')
SUMMARY = re.compile(r'\[=+\] (?:\S+: )?\d+ test\(s\) run\.\n(?:.*\n)*?(?=\[=+\]|\Z)')

Run = collections.namedtuple('Run', 'status output results outputs')


def parse_cmocka_output(output):
    """Returns two dicts keyed by case name: the result of each run of the case, and its output."""
    results, outputs = collections.defaultdict(list), collections.defaultdict(str)
    output = SUMMARY.sub('', output)
    current, start = None, 0
    for event in EVENT.finditer(output):
        kind, name = event.groups()
        if kind == 'RUN':
            outputs[current] += output[start : event.start()]
            current, start = name, event.end()
            results[name].append('UNFINISHED')
        elif name == current and results[name][-1] in ('UNFINISHED', 'OK'):
            results[name][-1] = kind
    outputs[current] += output[start:]
    return results, outputs


def run_program(program, excluded, idle):
    """Runs all cases except the `excluded` ones and returns a Run, whose status is None after a
    timeout.
    """
    environment = {k: v for k, v in os.environ.items() if not k.startswith('CMOCKA_')}
    environment['TESTS_EXCLUDED'] = '\n'.join(['', *excluded, ''])
    begin = time.monotonic()
    # Output goes to a file, because a leftover child process would keep a pipe open.
    with tempfile.TemporaryFile('a+', errors='replace') as log:
        with subprocess.Popen(
            [program],
            cwd=TOP,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=idle,
            preexec_fn=enter_idle_priority if idle else os.setpgrp,
        ) as process:
            try:
                # At idle priority the duration depends on the load, so only pytest's own timeout
                # applies.
                status = process.wait(None if idle else TIMEOUT)
            except subprocess.TimeoutExpired:
                status = None
            finally:
                with contextlib.suppress(ProcessLookupError, PermissionError):
                    os.killpg(process.pid, signal.SIGKILL)
        log.seek(0)
        output = log.read()
    if not excluded:  # Save the duration of a full run. tests/quick uses it to select programs.
        with contextlib.suppress(OSError), open(f'{program}.ms', 'w', encoding='ascii') as file:
            print(round((time.monotonic() - begin) * 1000), file=file)
    return Run(status, output, *parse_cmocka_output(output))


class Program(pytest.File):
    """A file tests/unit/test_NAME.c or tests/stories/NAME.story."""

    def collect(self):
        is_story = self.path.suffix == '.story'
        stem = f'test_story_{self.path.stem}' if is_story else self.path.stem
        self.executable = os.path.join(BUILD, 'test', stem)
        self.names, self.runs = [], {}
        common, case_markers = [], []
        for number, line in enumerate(self.path.read_text(encoding='utf-8').split('\n')):
            if found := MARKERS.match(line):
                (common if found[1] else case_markers).extend(found[2].split(', '))
            elif found := CASE[self.path.suffix].match(line):
                name = found[1].strip() if is_story else f'test_{found[1]}'
                if name in self.names:
                    raise self.CollectError(f'{self.path} has two cases named "{name}"')
                self.names.append(name)
                markers, case_markers = sorted({*common, *case_markers}), []
                yield Case.from_parent(
                    self, name=name, line=number, markers=markers, batch='-'.join([stem, *markers])
                )
        if not self.names:
            raise self.CollectError(f'{self.path} has no test cases')


class Case(pytest.Item):
    """One cmocka TEST() or one scenario of a .story file."""

    def __init__(self, *, line, markers, batch, **arguments):
        super().__init__(**arguments)
        self.line, self.batch, self.case = line, batch, self.name
        for marker in markers:
            self.add_marker(marker)
        self.add_marker(pytest.mark.group(batch))

    def reportinfo(self):
        return self.path, self.line, f'{self.path.name}: {self.case}'

    def repr_failure(self, excinfo, style=None):
        if excinfo.errisinstance(pytest.fail.Exception):
            return str(excinfo.value)
        return super().repr_failure(excinfo, style)

    @functools.cached_property
    def selected(self):
        """Returns the names of the cases in this batch that the session runs."""
        return [
            item.case
            for item in self.session.items
            if isinstance(item, Case) and item.batch == self.batch
        ]

    def run_batch(self):
        program = self.parent
        if self.batch not in program.runs:
            # Store an empty result first. If the run is interrupted, the other cases then fail
            # instead of starting the program again.
            program.runs[self.batch] = Run(None, '', {}, {}), self.selected
            excluded = [name for name in program.names if name not in self.selected]
            idle = self.get_closest_marker('compute') is not None
            run = run_program(program.executable, excluded, idle)
            program.runs[self.batch] = run, self.selected
        return program.runs[self.batch]

    def runtest(self):
        program = os.path.relpath(self.parent.executable, TOP)
        if not os.path.exists(self.parent.executable):
            pytest.fail(f'{program} does not exist; run `make build-tests`')
        run, selected = self.run_batch()
        results, output = set(run.results.get(self.case, [])), run.outputs.get(self.case, '')
        ending = f'{program} ' + (
            'did not finish' if run.status is None else f'ended with status {run.status}'
        )
        if run.status == EXIT_SKIPPED and not run.results:
            self.skip(run.output)
        if not results:
            pytest.fail(f'The case did not run: {ending}.\n{run.output[-2000:]}')
        if results - {'OK', 'SKIPPED'}:
            pytest.fail(f'{output}{ending}' if 'UNFINISHED' in results else output)
        if self.case == selected[-1]:
            self.check_program(run, selected, ending)
        if 'SKIPPED' in results:
            self.skip(output)
        print(output, end='')

    @staticmethod
    def check_program(run, selected, ending):
        """Reports failures that belong to no case, such as a memory leak detected at exit."""
        if unknown := set(run.results) - set(selected):
            pytest.fail(f'These cases ran but were not found in the source: {sorted(unknown)}')
        all_good = all(
            set(run.results.get(name, ['missing'])) <= {'OK', 'SKIPPED'} for name in selected
        )
        if all_good and run.status != 0:
            pytest.fail(f'No case failed, but {ending}.\n{run.output[-8000:]}')

    def skip(self, output):
        reason = EVENT.sub('', output).strip() or 'this kernel or machine lacks a needed feature'
        if not (self.get_closest_marker('root') or self.get_closest_marker('netns')):
            pytest.fail(f'A unit test must not be skipped: {reason}')
        pytest.skip(reason)
