# SPDX-License-Identifier: GPL-3.0-or-later
"""Inserts known defects into a small repository, and checks that lint reports them.

Tests that need the packages of `packaging/install-deps lint` are marked slow, because `make check`
does not install those. So are the tests that start lint several times.
"""
import os
import re
import shutil
import subprocess

import pytest

import lint_cache
import lint_cleanup
from harness import TOP
from lint_types import NODE_MODULES

PROLOGUE = '#include "lib/util/cleanup.h"\n'


class Repository:
    def __init__(self, path):
        self.path = path
        self.environment = {
            name: value for name, value in os.environ.items() if not name.startswith('GIT_')
        }
        self.environment['XDG_CACHE_HOME'] = str(path.parent / 'cache')

    def write(self, name, text):
        (self.path / name).parent.mkdir(parents=True, exist_ok=True)
        (self.path / name).write_text(text)

    def git(self, *arguments):
        subprocess.run(
            ['git', '-c', 'user.name=test', '-c', 'user.email=test@example.org', *arguments],
            cwd=self.path,
            env=self.environment,
            check=True,
        )

    def lint(self, check, *arguments, fails=False):
        process = subprocess.run(
            [self.path / 'tests/lint/run', '--only', check, *arguments],
            env=self.environment,
            capture_output=True,
            text=True,
            check=False,
        )
        assert (process.returncode, process.stderr) == (int(fails), ''), process.stdout
        return process.stdout


@pytest.fixture
def repository(tmp_path):
    repository = Repository(tmp_path / 'clone')
    shutil.copytree(
        f'{TOP}/tests/lint',
        repository.path / 'tests/lint',
        ignore=shutil.ignore_patterns('__pycache__'),
    )
    (repository.path / 'lib/util').mkdir(parents=True)
    for name in ('.clang-tidy', '.flake8', '.shellcheckrc', '.gitignore', 'lib/util/cleanup.h'):
        shutil.copy(f'{TOP}/{name}', repository.path / name)
    repository.git('init', '--quiet')
    return repository


def require(program):
    if not shutil.which(program):
        pytest.skip(f'needs {program}: packaging/install-deps lint')


MEMORY_DEFECTS = {
    'use_after_free': (
        'char *p = malloc(1); if (!p) return 0; free(p); *p = 1; return 0;',
        'after it is (freed|released)',
    ),
    'leak': ('char *p = malloc(1); if (n) return 0; free(p); return 0;', 'leak'),
    'freed_by_hand_and_by_cleanup': (
        '_cleanup_free_ char *p = malloc(1); free(p); return 0;',
        '(free|release already) released',
    ),
    'returned_after_cleanup': (
        '_cleanup_free_ char *p = malloc(1); return p;',
        'after it is (freed|released)',
    ),
    'overwritten': ('_cleanup_free_ char *p = malloc(1); p = malloc(2); return 0;', 'leak'),
    'taken_and_dropped': ('_cleanup_free_ char *p = malloc(1); TAKE_PTR(p); return 0;', 'leak'),
}


@pytest.mark.slow
@pytest.mark.parametrize('defect', MEMORY_DEFECTS)
def test_memory_defect_is_found(repository, defect):
    require('clang-tidy')
    body, message = MEMORY_DEFECTS[defect]
    repository.write('new/a.c', f'{PROLOGUE}char *f(int n) {{ {body} }}\n')
    assert re.search(f'{message}.*unix.Malloc', repository.lint('clang-tidy', fails=True))


@pytest.mark.slow
@pytest.mark.parametrize('tool', ['clang-tidy', 'cppcheck'])
def test_only_memory_without_cleanup_leaks(repository, tool):
    require(tool)
    body = 'char *p = malloc(1); if (n) return 0; return TAKE_PTR(p);'
    repository.write('new/a.c', f'{PROLOGUE}char *f(int n) {{ _cleanup_free_ {body} }}\n')
    repository.lint(tool)
    repository.write('new/a.c', f'{PROLOGUE}char *f(int n) {{ {body} }}\n')
    for _ in range(2):  # run twice, because the cache must not hide the finding
        assert re.search('^new/a.c:2:.*leak', repository.lint(tool, fails=True), re.M)


@pytest.mark.slow
def test_finding_in_header_of_new_directory(repository):
    require('clang-tidy')
    repository.write('new/a.h', 'static inline int same(int n) { return n == n; }\n')
    repository.write('new/a.c', '#include "new/a.h"\n')
    output = repository.lint('clang-tidy', 'new/a.h', fails=True)
    assert re.search('^new/a.h:1:.*misc-redundant-expression', output, re.M)


@pytest.mark.slow
@pytest.mark.parametrize(
    'tool, name, text, code',
    [
        ('flake8', 'tests/findings/a.py', 'import os\n', 'F401'),
        ('flake8', 'packaging/a', '#!/usr/bin/python3\nprint(missing)\n', 'F821'),
        ('shellcheck', 'tests/findings/a.sh', '# shellcheck shell=sh\nrm $1\n', 'SC2086'),
        ('shellcheck', 'packaging/a', '#!/bin/bash\nrm $1\n', 'SC2086'),
    ],
    ids=['python-extension', 'python-shebang', 'shell-extension', 'shell-shebang'],
)
def test_script_finding(repository, tool, name, text, code):
    require(tool)
    repository.write(name, text)
    assert re.search(f'^{name}:.*{code}', repository.lint(tool, name, fails=True), re.M)


def test_missing_licence(repository):
    repository.write('a.py', '')
    repository.write('a.ini', '')
    output = repository.lint('licence', fails=True)
    assert 'a.py:1: no SPDX line' in output and 'a.ini:1: no SPDX line' in output


@pytest.mark.slow
def test_impure_call_and_cycle(repository):
    repository.write(
        'agent/core/clock.c', '#include <time.h>\nlong now(void) { return time(0); }\n'
    )
    for n in range(4):
        callee = f'f{(n + 1) % 4}'
        repository.write(f'new/{n}.c', f'void {callee}(void); void f{n}(void) {{ {callee}(); }}\n')
    output = repository.lint('purity', '--only', 'cycles', fails=True)
    assert 'agent/core/clock.c: calls time' in output and '4 files call each other' in output


@pytest.mark.slow
@pytest.mark.parametrize(
    'directory, allowed',
    [
        ('lib/resource', True),
        ('lib/resource/inspect', False),
        ('agent/helpers/tcp', False),
    ],
)
def test_only_permitted_files_are_linked_into_the_daemon(repository, directory, allowed):
    repository.write('agent/daemon/main.c', 'int first(void); int main(void) { return first(); }')
    repository.write('lib/util/first.c', 'int second(void); int first(void) { return second(); }')
    repository.write(f'{directory}/second.c', 'int second(void) { return 0; }')
    repository.write(
        'Makefile',
        'build/bin/holdfastd: build/obj/agent/daemon/main.o build/lib/liba.a | build/bin/other\n'
        f'build/lib/liba.a: build/obj/lib/util/first.o build/obj/{directory}/second.o\n'
        'build/bin/other: build/obj/rest/main.o\n',
    )
    repository.write('rest/main.c', 'int main(void) { return 0; }')
    output = repository.lint('daemon', fails=not allowed)
    assert (f'{directory}/second.c' in output) == (not allowed)
    output = repository.lint('processes', fails=not allowed)
    assert ('must not be linked into holdfastd' in output) == (not allowed)


@pytest.mark.slow
def test_code_of_the_daemon_runs_only_in_the_daemon(repository):
    repository.write('agent/daemon/main.c', 'int main(void) { return 0; }')
    repository.lint('processes')
    repository.write('agent/daemon/a.c', 'int shared(void) { return 0; }')
    repository.write('agent/helpers/main.c', 'int shared(void); int main() { return shared(); }')
    output = repository.lint('processes', fails=True)
    assert 'agent/daemon/a.c: is not linked into holdfastd' in output
    assert 'agent/helpers/main.c: uses shared of agent/daemon/a.c' in output


@pytest.mark.slow
def test_duplicate_global_symbol(repository):
    common = 'static int hidden; int main(void) { return hidden; }\n'
    repository.write('one/a.c', common + 'int count; void probe(void) {}\n')
    repository.write('two/b.c', common + 'void probe(void); void call(void) { probe(); }\n')
    repository.lint('duplicates')
    repository.write('two/b.c', common + 'int count; int probe(int n) { return n; }\n')
    output = repository.lint('duplicates', fails=True)
    assert re.findall(r'two/b.c: (\w+) is also defined in one/a.c', output) == ['count', 'probe']


def write_two_sources(repository):
    repository.write('new/inner.h', '')
    repository.write('new/outer.h', '#include "new/inner.h"\n')
    repository.write('new/a.c', '#include "new/outer.h"\nint a;\n')
    repository.write('new/b.c', 'int b;\n')


@pytest.mark.slow
def test_cache_is_shared_by_clones_and_follows_headers(repository):
    write_two_sources(repository)
    assert '2 analysed, 0 unchanged' in repository.lint('symbols')
    other = Repository(repository.path.with_name('other'))
    shutil.copytree(repository.path, other.path, copy_function=shutil.copy)
    other.write('new/inner.h', 'extern int a;\n')
    assert '1 analysed, 1 unchanged' in other.lint('symbols')
    assert '2 analysed, 0 unchanged' in other.lint('symbols', '--full')


@pytest.mark.slow
def test_base_follows_headers_and_configuration(repository):
    require('clang-tidy')
    write_two_sources(repository)
    repository.git('add', '.')
    repository.git('commit', '--quiet', '--message', 'base')
    (repository.path / 'new/inner.h').unlink()
    assert '1 analysed, 0 unchanged, 1 not checked' in repository.lint(
        'clang-tidy', '--base', 'HEAD', fails=True
    )
    repository.write('new/inner.h', '')
    repository.write('.clang-tidy', 'Checks: -*,cert-err34-c\n')
    assert '(2 analysed, 0 unchanged)' in repository.lint('clang-tidy', '--base', 'HEAD')


def test_cache_drops_least_recently_used(tmp_path, monkeypatch):
    monkeypatch.setenv('XDG_CACHE_HOME', str(tmp_path))
    cache = lint_cache.Cache()
    for age, key in enumerate('abc'):
        cache.put(key, key)
        os.utime(f'{cache.directory}/{key}', (age, age))
    cache.get('a')
    cache.prune(limit=2)
    assert [cache.get(key) for key in 'abc'] == ['a', None, 'c']


CONTROL_FLOW = r'''
#include <stdio.h>
#define TRACED _cleanup_(trace)
#define each(i) for (int i = 0; i < 3; i++)
static void trace(int *p) { printf("%d ", *p); *p = -1; }
static int f(int n)
{
    TRACED int a = 1, b = (n, 2);
    if (n == 0) return a; else if (n == 1) return b; /* return } */
    each(i) {
        _cleanup_(trace) int c = 10 + i;
        each(j) if (j) break;
        switch (n) {
        case 2: continue;
        case 3: { TRACED int d = 20; break; }
        case 4: goto out;
        default: break;
        }
        do { TRACED int e = 30; if (n == 5) continue; } while (0);
        if (n == 6) break;
    }
out:
    return a + b;
}
static void g(int n) { TRACED int a = 40; if (n) return; puts("}"); }
int main(void) { for (int n = 0; n < 8; n++) { printf("= %d\n", f(n)); g(n); } }
'''


def test_expanded_cleanups_behave_like_the_compiler(tmp_path):
    def output(text):
        subprocess.run(
            [
                'gcc',
                '-w',
                '-D_cleanup_(f)=__attribute__((cleanup(f)))',
                '-x',
                'c',
                '-',
                '-o',
                tmp_path / 'program',
            ],
            input=text,
            text=True,
            check=True,
        )
        return subprocess.check_output([tmp_path / 'program'])

    expanded = lint_cleanup.expand(CONTROL_FLOW, [])
    # After the expansion, the cleanup attribute remains only in the macro's definition.
    assert expanded.count('TRACED') == expanded.count('_cleanup_') == 1
    assert expanded.count('\n') == CONTROL_FLOW.count('\n')
    assert output(expanded) == output(CONTROL_FLOW)


def test_unsupported_cleanup_is_refused():
    with pytest.raises(lint_cleanup.Unsupported):
        lint_cleanup.expand('void f(void) { for (_cleanup_(g) int i = 0;;) {} }', [])


@pytest.mark.slow
@pytest.mark.parametrize(
    'name, text, finding',
    [
        ('README.md', 'A service never runs\non two nodes at once.\n', 'is stronger than'),
        ('README.md', '- The kernel stops its floating IPs.\n- XDP\n', 'lacks its limit'),
        ('docs/install.md', '| RHEL 9 | `make rpm` |\n', 'lacks its limit'),
        ('docs/man/a.5', '.EX\ng = { accept_split_brain_risk = true; };\n.EE\n', 'an example sets'),
        ('packaging/a.yml', 'accept_split_brain_risk: true\n', 'an example sets'),
    ],
    ids=['absolute', 'limit-elsewhere', 'untested-system', 'manual-example', 'shipped-example'],
)
def test_claim_is_too_strong(repository, name, text, finding):
    repository.write(name, text)
    assert re.search(f'^{name}:.*{finding}', repository.lint('claims', fails=True), re.M)


def test_main_readme_is_too_long(repository):
    for directory in 'lib/util', 'include', 'udev', 'packaging', 'docs', 'tests':
        repository.write(f'{directory}/README.md', 'word\n' * 901)
    repository.write('README.md', 'word\n' * 900)
    repository.lint('readmes')
    repository.write('README.md', 'word\n' * 901)
    assert 'README.md: 901 words' in repository.lint('readmes', fails=True)


@pytest.mark.slow
@pytest.mark.parametrize(
    'name, text, lines',
    [
        (
            'new/a.c',
            '/*\n * A lull.\n */\nint run_errand;\nchar *s = "errand /* lull */";\n',
            '2 4 5 5',
        ),
        ('new/a.c', '/* It\'s `errand`. */\nint amend, shell; // he\n', '2'),
        ('new/a.py', '"""A lull."""\nx = \'errand # lull\'\nclass RunErrand: pass\n', '1 3'),
        ('new/a.sh', 'echo errand\ntrue # somebody\n', '2'),
        ('docs/a.md', 'Use `--lull` and lull.story.\n```\nerrand\n```\nA folder.\n', '5'),
        ('new/a.c', 'char *key = "lull_us";\n', '1'),
        ('new/a.varlink', '# all servers\nmethod NodeSuspend()\ntype A (servers: int)\n', '2 3'),
        ('tests/golden/compat/metrics.txt', 'holdfast_everywhere: gauge\n', '1'),
        ('tests/a.story', 'story a lull ends\n', '1'),
        ('tests/test_a.py', 'def test_patience(): pass\n', '1'),
    ],
    ids='c c-citation python shell markdown key varlink metric story test'.split(),
)
def test_retired_word(repository, name, text, lines):
    repository.write(name, text)
    output = repository.lint('words', fails=True)
    assert re.findall(rf'^{name}:(\d+): .* is retired', output, re.M) == lines.split()


@pytest.mark.slow
@pytest.mark.parametrize(
    'good, bad',
    [
        ('[b](b.md)', '[b](../b.md)'),
        ('[b](b.md#the-title)', '[b](b.md#title)'),
        ('`lib/util/cleanup.h`', '`lib/cleanup.h`'),
        ('`lib/util/`', '`lib/utils/`'),
        ('`clean*.h`', '`clean*.c`'),
        ('pytest new/test_a.py::test_one', 'pytest new/test_a.py::test_on'),
    ],
    ids=['link', 'anchor', 'file', 'directory', 'pattern', 'test'],
)
def test_stale_reference(repository, good, bad):
    repository.write('docs/b.md', '# The title\n')
    repository.write('new/test_a.py', 'def test_one(): pass\n')
    repository.write('docs/a.md', f'See {good}.\nSee {bad}.\n')
    output = repository.lint('references', fails=True)
    assert re.findall(r'^docs/a.md:(\d+):', output, re.M) == ['2']


def test_long_markdown_line(repository):
    long = 'word ' * 20 + 'x'
    lines = [long[1:], long, '', f'| {long} |', '', f'    {long}', '', '- item', f'    {long}']
    repository.write('a.md', '\n'.join([*lines, '```', long, '```', 'x' * 101]))
    output = repository.lint('markdown', fails=True)
    assert re.findall(r'^a.md:(\d+):', output, re.M) == ['2', '9']


@pytest.mark.slow
def test_rule_index_follows_documents(repository):
    repository.write('docs/design/a.md', '- **L10 Last.** Text\n- **L2 Two\n  lines.** Text\n')
    assert 'run make rule-index' in repository.lint('rules', fails=True)
    repository.lint('rules', '--write-index')
    repository.lint('rules')
    index = (repository.path / 'docs/design/rules.md').read_text()
    assert '| [L2](a.md) | Two lines |\n| [L10](a.md) | Last |' in index
    repository.write('docs/b.md', '**L2 Again.** Text\n\n- L3 Text\n')
    output = repository.lint('rules', fails=True)
    assert all(text in output for text in ('L2 is also defined', 'L3 has no title', 'out of date'))


def test_duplicate_decision_number(repository):
    repository.write('docs/decisions/001-a.md', '')
    repository.lint('decisions')
    repository.write('docs/decisions/001-b.md', '')
    assert 'has the same number' in repository.lint('decisions', fails=True)


def test_long_function_is_only_advice(repository):
    function = 'void f(void)\n{\n' + '\tg();\n' * 71 + '}\n'
    repository.write('new/a.c', function)
    assert 'advice: f() has 71 lines' in repository.lint('sizes')
    repository.write('new/a.c', function + ';' * 101)
    assert '101 columns' in repository.lint('sizes', fails=True)


@pytest.mark.slow
def test_misspelling(repository):
    require('codespell')
    repository.write('a.md', 'Nodes receive heartbeats.\n')
    repository.lint('codespell', 'a.md')
    repository.write('a.md', 'Nodes receive heartbeats.\n'.replace('ei', 'ie'))
    assert re.search('^a.md:1: .* receive', repository.lint('codespell', 'a.md', fails=True), re.M)


def test_timer_must_say_whether_it_scales(repository):
    repository.write('tests/lint/timers.txt', '')
    repository.write('agent/a.c', '#define POLL_US 1\n#define SILENT_US 2\n')
    assert 'a.c:2: pass SILENT_US' in repository.lint('timers', '--quick', fails=True)
    repository.write('tests/lint/timers.txt', '# A reason.\nagent/a.c\n    SILENT_US\n')
    repository.lint('timers', '--quick')
    repository.write('agent/a.c', '#define HUNG_US 2\nha_time_scale(HUNG_US, ratio)\n')
    assert 'has no timer SILENT_US' in repository.lint('timers', '--quick', fails=True)
    repository.write('tests/lint/timers.txt', '')
    repository.lint('timers', '--quick')


def test_mutant_must_apply_to_the_source(repository):
    mutant = 'file lib/a.c\n<<<<\na < b\n====\na <= b\n>>>>\n<<<<\nwait();\n====\n>>>>\n'
    repository.write('tests/sim/mutants/1-bound.mutant', mutant)
    repository.write('lib/a.c', 'if (a < b)\n\twait();\n')
    repository.lint('mutants', '--quick')
    for source in ('if (b > a)\n\twait();\n', 'if (a < b)\n\twait();\nwait();\n'):
        repository.write('lib/a.c', source)
        assert '1-bound.mutant' in repository.lint('mutants', '--quick', fails=True)


UNTYPED_PYTHON = 'def twice(n):\n    return 2 * n\n'
MISTYPED_JAVASCRIPT = 'export const length = (1).length;\n'


@pytest.mark.slow
@pytest.mark.parametrize(
    'check, name, text, code, exempt',
    [
        ('mypy', 'cli/a.py', UNTYPED_PYTHON, 'no-untyped-def', 'docs/site/hooks.py'),
        ('mypy', 'cli/a', f'#!/usr/bin/python3\n{UNTYPED_PYTHON}', 'no-untyped-def', 'tests/a.py'),
        ('eslint', 'tests/a.mjs', 'missing();\n', 'no-undef', 'rest/page/main.js'),
        ('tsc', 'rest/a.js', MISTYPED_JAVASCRIPT, 'TS2339', 'tests/a.js'),
    ],
    ids=['python', 'python-shebang', 'eslint', 'tsc'],
)
def test_only_new_files_are_checked(repository, check, name, text, code, exempt):
    require('mypy' if check == 'mypy' else f'{NODE_MODULES}/.bin/{check}')
    repository.write(exempt, text)
    repository.lint(check)
    repository.write(name, text)
    assert code in repository.lint(check, fails=True)


@pytest.mark.slow
def test_new_javascript_may_import_an_exempt_file(repository):
    require(f'{NODE_MODULES}/.bin/tsc')
    repository.write('rest/page/dom.js', MISTYPED_JAVASCRIPT)
    repository.write('rest/page/a.js', "export {length} from './dom.js';\n")
    repository.lint('tsc')
