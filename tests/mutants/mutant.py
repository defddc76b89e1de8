# SPDX-License-Identifier: GPL-3.0-or-later
"""Builds a mutant in a private build directory, and runs its tests there. See README.md."""
import dataclasses
import glob
import os
import re
import shlex
import shutil
import sys
from pathlib import Path
from xml.etree import ElementTree

from harness import BUILD, TOP
from harness.process import run_idle

# The selection of `make check` (tests/tests.mk).
MAKE_CHECK = 'not (vm or stock or stress or slow)'
PYTEST_USAGE_ERROR = 4
LINE = re.compile(
    r'^(?:(file|program|test) ([^\n]*)|<<<<\n(.*?)\n====\n(.*?)\n?^>>>>)$', re.M | re.S
)


class MutantError(Exception):
    """The mutant could not be tried, so nothing is known about its tests."""


@dataclasses.dataclass
class Mutant:
    sources: dict = dataclasses.field(default_factory=dict)  # the changed text of each file
    programs: list = dataclasses.field(default_factory=list)  # names in BUILD/bin
    tests: list = dataclasses.field(default_factory=list)  # pytest IDs


def parse(text):
    mutant, path = Mutant(), None
    for key, value, old, new in LINE.findall(text):
        if key == 'program':
            mutant.programs.append(value)
        elif key == 'test':
            mutant.tests.append(value)
        elif key == 'file':
            path = value
        else:
            source = mutant.sources.get(path) or Path(TOP, path).read_text(encoding='utf-8')
            if source.count(old) != 1:
                raise MutantError(f'the old text occurs {source.count(old)} times in {path}')
            mutant.sources[path] = source.replace(old, new)
    if not mutant.tests:
        raise MutantError('the mutant names no test')
    if not all(path.endswith('.c') for path in mutant.sources):
        raise MutantError('only C source files can be mutated')
    return mutant


def list_targets(mutant):
    """Returns the programs to link, relative to a build directory."""
    targets = {f'bin/{program}' for program in mutant.programs}
    for test in mutant.tests:
        path = Path(test.partition('::')[0])
        if path.suffix == '.c':
            targets.add(f'test/{path.stem}')
        elif path.suffix == '.story':
            targets.add(f'test/test_story_{path.stem}')
    return targets


def mirror_build(private, targets):
    """Fills `private` with links to all of BUILD but `targets`, and returns those files."""
    shutil.rmtree(private, ignore_errors=True)
    for directory in 'bin', 'test':
        # A program finds its helpers next to its real path, so these must be hard links. The
        # harness writes to the .ms files.
        shutil.copytree(
            f'{BUILD}/{directory}',
            private / directory,
            symlinks=True,
            ignore=shutil.ignore_patterns('*.ms'),
            copy_function=os.link,
        )
    for target in targets:
        (private / target).unlink(missing_ok=True)
    for directory in 'obj', 'lib':
        (private / directory).symlink_to(f'{BUILD}/{directory}')
    patterns = 'bin/*', 'lib/*.a', 'obj/**/*.o'
    return [path for p in patterns for path in glob.glob(f'{private}/{p}', recursive=True)]


def make(private, *arguments):
    command = ['make', f'B={private}', '--assume-old=libraries', '--assume-old=cmocka']
    result = run_idle([*command, *arguments], cwd=TOP)
    if result.returncode != 0:
        raise MutantError(f'the mutant does not build:\n{result.stdout}')


def build(mutant, private):
    targets = list_targets(mutant)
    unchanged = mirror_build(private, targets)
    objects = []
    for path, text in mutant.sources.items():
        source = private / 'src' / path
        source.parent.mkdir(parents=True, exist_ok=True)
        source.write_text(text, encoding='utf-8')
        objects.append(str(source.with_suffix('.o')))
        recipe = '$(CC) $(ALL_CPPFLAGS) $(ALL_CFLAGS) -w -g0 -c -o $@ $<'
        make(private, f'--eval={objects[-1]}: {source}; {recipe}', objects[-1])
    # LDFLAGS precede all other objects, and the linker keeps the first definition of a symbol.
    make(
        private,
        f'LDFLAGS={shlex.join(objects)} -Wl,--allow-multiple-definition,--strip-debug',
        *(f'--assume-old={path}' for path in unchanged),
        *(f'{private}/{target}' for target in targets),
    )


def read_outcomes(report):
    """Maps the ID of each test in a JUnit report to "passed", "failed" or why it did not run."""
    outcomes = {}
    for case in ElementTree.parse(report).iter('testcase'):
        failure = case.find('failure')
        if case.find('skipped') is not None:
            outcome = f'was skipped: {case.find("skipped").get("message")}'
        elif failure is None:
            outcome = 'passed' if case.find('error') is None else 'has an error in a fixture'
        elif 'The case did not run' in failure.text:  # See tests/harness/cmocka.py.
            outcome = 'did not run'
        else:
            outcome = 'failed'
        # A test that fails and then has an error in its teardown is listed twice.
        outcomes.setdefault(f'{case.get("file")}::{case.get("name")}', outcome)
    return outcomes


def run_tests(tests, private):
    """Runs those `tests` that `make check` selects. Returns their outcomes and pytest's output."""
    report = private / 'report.xml'
    result = run_idle(
        [sys.executable, '-m', 'pytest', '-q', '-p', 'no:cacheprovider', '-m', MAKE_CHECK]
        + [f'--junitxml={report}', f'--failure-log={private}/failures.log', *tests],
        cwd=TOP,
        env=dict(os.environ, BUILD=os.path.relpath(private, TOP), PYTEST_ADDOPTS=''),
    )
    if result.returncode == PYTEST_USAGE_ERROR:
        raise MutantError(f'pytest does not find the tests:\n{result.stdout}')
    return read_outcomes(report), result.stdout


def try_mutant(mutant, name):
    """Returns the mutant's tests that have passed; all others have failed. Raises MutantError if
    the mutant does not build or a test did not run.
    """
    private = Path(BUILD, 'mutants', f'tests-{name}')
    try:
        build(mutant, private)
        outcomes, output = run_tests(mutant.tests, private)
    finally:
        shutil.rmtree(private, ignore_errors=True)
    print(output)
    for test in mutant.tests:
        outcome = outcomes.get(test, 'is not among the tests of `make check`')
        if outcome not in ('passed', 'failed'):
            raise MutantError(f'{test} {outcome}')
    return [test for test in mutant.tests if outcomes[test] == 'passed']
