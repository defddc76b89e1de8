# SPDX-License-Identifier: GPL-3.0-or-later
"""Rules about the whole tree. Each function yields its findings.

`symbols` maps each C file of the product to a dictionary of symbol names and their nm(1) types.
"""
import collections
import fnmatch
import glob
import os
import re

from lint_cache import closure, snapshot
from lint_tools import execute

LICENCE = 'SPDX-License-Identifier: GPL-3.0-or-later'
MAX_CYCLE = 3
README_WORDS_MAX = 900  # as `wc -w` counts them
UNDEFINED = ('U', 'w')

DAEMON = 'build/bin/holdfastd'
DAEMON_MAIN = 'agent/daemon/main.c'
# The files that may be linked into the daemon: its own, the core's, and the libraries that
# lib/README.md marks as part of it.
DAEMON_FILES = re.compile(
    r'agent/(core|daemon)/.*|(fence/run|hb/(bpf|loader|udp|wire)|lib/config/resource|'
    r'lib/(config|events|ipc|net|proc|resource|site|startup|status|store|util|varlink))/[^/]+'
)

PURE_FILES = '''agent/core/*.c lib/events/*.c lib/util/conftext.c lib/util/digest.c lib/util/hash.c
    lib/util/lines.c lib/util/parse.c lib/util/utf8.c lib/store/*_codec.c disk/quorum/layout.c
    disk/volume/drbd_events.c disk/volume/plan.c hb/wire/wire*.c agent/manager/report/health*.c
    agent/manager/report/timeline*.c lib/status/event_names.c agent/helpers/monitor/plan.c
    agent/helpers/monitor/parse.c agent/drivers/postgres/fsm.c hb/wire/witness*.c
    lib/util/hex.c agent/manager/report/history.c agent/manager/report/history_report.c'''.split()
PURE_FUNCTIONS = re.compile(
    'mem(cpy|set|cmp|move|r?chr)|str(n?[cl]|p|r|s)[a-z]*|strerrordesc_np|__(mem|str)[a-z]+_chk|'
    '__v?snprintf_chk|v?snprintf|(__isoc(99|23)_)?sscanf|__assert_fail|__stack_chk_fail|'
    '__ctype_b_loc|bsearch|qsort|_GLOBAL_OFFSET_TABLE_|__popcountdi2|__errno_location'
)
PURITY_EXCEPTIONS = {
    r'agent/core/(core|reconfigure|snapshot|witness/witness_local)\.c': 'malloc|calloc|free',
    r'hb/.*': 'digest_[a-z]+|explicit_bzero',
    r'hb/wire/witness_cipher\.c': 'nettle_chacha_poly1305_[a-z_]+',
    r'lib/util/lines\.c': 'explicit_bzero',
    r'lib/util/digest\.c': 'nettle_[a-z0-9_]+|explicit_bzero',
    r'(agent/manager/report|agent/helpers/monitor|lib/status)/.*': 'malloc|calloc|free|'
    'store_[a-z_]+|status_text|json_[a-z_]+|config_(find|get)_object',
}


def definitions(symbols, paths):
    return {
        name: path
        for path in paths
        for name, kind in symbols[path].items()
        if kind not in UNDEFINED and name != 'main'
    }


def duplicates(symbols):
    """Checks that each global symbol is defined in only one file, even among files that are never
    linked together.
    """
    files = collections.defaultdict(list)
    for path in sorted(symbols):
        for name in definitions(symbols, [path]):
            files[name].append(path)
    for name, (first, *others) in files.items():
        for path in others:
            yield f'{path}: {name} is also defined in {first}'


def purity(symbols):
    """Checks that the pure files use no clock, I/O or allocation. They may call only each other and
    the functions on an allow-list.
    """
    pure = set()
    for pattern in PURE_FILES:
        matches = fnmatch.filter(symbols, pattern)
        if not matches:
            yield f'{pattern}: no such file compiles'
        pure.update(matches)
    defined = definitions(symbols, pure)
    for path in sorted(pure):
        allowed = [names for files, names in PURITY_EXCEPTIONS.items() if re.fullmatch(files, path)]
        for name, kind in symbols[path].items():
            if (
                kind in UNDEFINED
                and name not in defined
                and not PURE_FUNCTIONS.fullmatch(name)
                and not any(re.fullmatch(names, name) for names in allowed)
            ):
                yield f'{path}: calls {name}'


def call_graph(symbols):
    """Maps each file to the files that it uses, and each of those to the symbols that it uses."""
    defined = definitions(symbols, symbols)
    graph = {path: collections.defaultdict(list) for path in symbols}
    for path, names in symbols.items():
        for name, kind in names.items():
            if kind in UNDEFINED and name in defined:
                graph[path][defined[name]].append(name)
    return graph


def daemon_inputs():
    """Checks the objects and archives from which the Makefile links the daemon."""
    process = execute(['make', '--question', '--print-data-base', DAEMON], MAKEFLAGS='')
    prerequisites = dict(re.findall(r'^(build/\S+): ([^|=\n]*)(?:\||$)', process.stdout, re.M))
    if DAEMON not in prerequisites:
        yield f'Makefile: no rule for {DAEMON}: {process.stderr.strip()}'
        return
    for target in closure(DAEMON, lambda target: set(prerequisites.get(target, '').split())):
        match = re.fullmatch(r'build/obj/(.*)\.o', target)
        # An object without a source in the tree holds data that the Makefile has generated.
        if match and os.path.exists(source := f'{match[1]}.c'):
            if not DAEMON_FILES.fullmatch(source):
                yield f'{source}: the Makefile must not link this file into holdfastd'


def processes(symbols):
    """Checks that the daemon calls only DAEMON_FILES, and that agent/daemon holds exactly the code
    that runs only in the daemon. Like the linker, this follows the symbols from main().
    """
    if DAEMON_MAIN not in symbols:
        yield f'{DAEMON_MAIN}: no such file compiles'
        return
    graph = call_graph(symbols)
    linked = closure(DAEMON_MAIN, lambda caller: graph[caller].keys())
    for caller, callees in graph.items():
        in_daemon = caller.startswith('agent/daemon/')
        if in_daemon and caller not in linked:
            yield f'{caller}: is not linked into holdfastd'
        for callee, names in callees.items():
            uses = f'{caller}: uses {" ".join(names)} of {callee}'
            if caller in linked and not DAEMON_FILES.fullmatch(callee):
                yield f'{uses}, which must not be linked into holdfastd'
            if not in_daemon and callee.startswith('agent/daemon/'):
                yield f'{uses}, which belongs to holdfastd alone'


def cycles(symbols):
    """Checks that no dependency cycle has more than MAX_CYCLE files."""
    graph = call_graph(symbols)
    reachable = {path: closure(path, lambda caller: graph[caller].keys()) for path in graph}
    for cycle in {
        frozenset(other for other in reachable[path] if path in reachable[other]) for path in graph
    }:
        if len(cycle) > MAX_CYCLE:
            yield '\n'.join(
                [
                    f'{len(cycle)} files call each other in a cycle:',
                    *(
                        f'    {caller} -> {callee}: {" ".join(names)}'
                        for caller in sorted(cycle)
                        for callee, names in sorted(graph[caller].items())
                        if callee in cycle
                    ),
                ]
            )


def licence(paths):
    for path in paths:
        if LICENCE not in '\n'.join(snapshot(path).text.split('\n', 3)[:3]):
            yield f'{path}:1: no SPDX line'


def readmes(directories):
    for directory in sorted({*directories, 'include', 'udev', 'packaging', 'docs', 'tests'}):
        if os.path.isdir(directory) and not os.path.exists(f'{directory}/README.md'):
            yield f'{directory}: no README.md'
    words = len(snapshot('README.md').text.split()) if os.path.exists('README.md') else 0
    if words > README_WORDS_MAX:
        yield f'README.md: {words} words, more than {README_WORDS_MAX}; move details to the manual'


def units(paths):
    """Checks that the systemctl commands in messages and documents name existing units."""
    for path in paths:
        for number, line in enumerate(snapshot(path).text.split('\n'), 1):
            if 'systemctl' not in line:
                continue
            for unit in re.findall(r'systemctl [a-z]+ (holdfast[a-z-]*)', line):
                if not os.path.exists(f'packaging/{unit}.service'):
                    yield f'{path}:{number}: there is no unit {unit}'
            if path.endswith('.c') and re.search(r'systemctl( [a-z]+)? ?"$', line):
                yield f'{path}:{number}: keep the command on one line, so that it can be checked'


def sandbox():
    """Checks the security exposure score of each systemd unit. The score must not be worse than the
    one documented in the unit's comment and in holdfast-security(7).
    """
    manual = 'docs/man/holdfast-security.7'
    for unit in sorted(glob.glob('packaging/*.service')):
        match = re.search(r'analyze security` rates this unit (\d+\.\d)', snapshot(unit).text)
        if not match:
            yield f'{unit}: does not state its rating'
            continue
        process = execute(
            [
                'systemd-analyze',
                'security',
                '--offline=true',
                '--no-pager',
                f'--threshold={int(match[1].replace(".", ""))}',
                unit,
            ]
        )
        if process.returncode:
            actual = (process.stderr + process.stdout).strip().rpartition('\n')[2]
            yield f'{unit}: {actual}, but the unit states {match[1]}'
        if not re.search(f'(^|rated ){re.escape(match[1])} ', snapshot(manual).text, re.M):
            yield f'{manual}: does not say that {unit} is rated {match[1]}'


def mutants(paths):
    """Each mutant must still apply to the source (tests/sim/mutant, tests/mutants)."""
    for path in paths:
        changes = re.findall(
            r'^(?:file ([^\n]*)|<<<<\n(.*?)\n====\n(.*?)\n?^>>>>)$',
            snapshot(path).text,
            re.M | re.S,
        )
        source, texts = None, {}
        for name, old, new in changes:
            if name:
                source = name
                continue
            text = texts.get(source) or snapshot(source or '').text
            if text.count(old) != 1:
                yield f'{path}: its old text occurs {text.count(old)} times in {source}, not once'
            texts[source] = text.replace(old, new)
        if not texts:
            yield f'{path}: it changes nothing'
