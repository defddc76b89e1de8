# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks that the manual is complete, that the commands it mentions exist, and that its search
finds the common terms."""
import ast
import functools
import json
import re
from pathlib import Path

import pytest

from guide import read_blocks
from lib import BIN, TOP, require_dependency, sh

DOCS = Path(TOP, 'docs')
PAGES = sorted(DOCS.glob('*.md'))
# A search for each term must list the given page among the first three results.
SEARCHES = {
    'floating-ips': ['VIP', 'virtual IP', 'IPv6', 'AWS', 'haproxy', 'nginx', 'reverse proxy'],
    'bgp': ['BGP', 'BIRD', 'FRR'],
    'service': ['watchdog', 'cron', 'init script', 'podman', 'docker'],
    'shared-disk': ['SBD', 'shared disk'],
    'nfs': ['NFS'],
    'firewall': ['conntrackd', 'NAT'],
    'fencing': ['STONITH', 'iDRAC', 'iLO', 'IPMI', 'PDU', 'Proxmox', 'VMware', 'UPS', 'NUT'],
    'tasks': [
        'restart service', 'manual failover', 'switchover', 'cleanup', 'logs', 'failback',
        'nopreempt', 'colocation', 'anti-affinity', 'preferred node', 'health check',
        'track_script', 'notify_master',
    ],
    'maintenance': [
        'drain', 'maintenance mode', 'reboot', 'kernel update', 'add node', 'replace node',
        'hostname', 'change IP address', 'redundant ring', 'second link',
    ],
    'monitoring': ['Nagios', 'Prometheus', 'email', 'syslog'],
    'web-ui': ['rotate key', 'read-only user', 'TLS certificate'],
    'install': ['upgrade', 'rollback', 'downgrade', 'SELinux', 'AppArmor', 'uninstall', 'ports'],
    'troubleshooting': ['force quorum', 'flapping', 'duplicate IP'],
}
# Likewise for each question, and the section whose address begins with the given text.
QUESTIONS = {
    'How do I reboot a node safely?': 'maintenance.html#reboot-a-node',
    'How do I switch over to the second machine?': 'tasks.html#move-a-group',
    'Which ports must I open in the firewall?': 'install.html#firewall-ports',
    'How do I get an email when a node fails?': 'monitoring.html#email',
    'Why did my service fail over?': 'tasks.html#read-the-logs',
    'How do I replace a dead server?': 'maintenance.html#replace-or-reinstall',
    'How do I change the virtual IP address?': 'floating-ips.html#change-a-vip',
    'How do I make a volume bigger?': 'volumes.html#resize-a-volume',
    'How do I upgrade without downtime?': 'install.html#upgrade-holdfast',
    'How do I back up the configuration?': 'backup.html#create-a-backup',
    'Can I use only two servers?': 'two-nodes.html#two-nodes',
    'We want a text message when node2 fails': 'monitoring.html#email',
    'The file system is at 95 percent': 'volumes.html#when-a-file-system',
    "My service won't start on the other node": 'troubleshooting.html#a-group-does-not-start',
}


def test_index_lists_every_page():
    index = (DOCS / 'README.md').read_text() + (DOCS / 'reference.md').read_text()
    pages = {str(page.relative_to(DOCS)) for page in [*PAGES, *DOCS.glob('man/*.[1-8]')]}
    unlisted = {page for page in pages if f']({page})' not in index}
    assert unlisted == {'README.md', 'ARCHITECTURE.md', 'releasing.md'}
    assert 'design/' not in index


def test_installed_manual_has_no_dead_link(tmp_path):
    sh(f'{TOP}/packaging/install-manual', str(tmp_path))
    links = {
        (page.name, target)
        for page in tmp_path.glob('*.md')
        for target in re.findall(r'\]\(([^)#:]+)[)#]', page.read_text())
    }
    assert ('install.md', 'CHANGELOG.md') in links
    assert {link for link in links if not (tmp_path / link[1]).is_file()} == set()


def test_manual_pages_name_existing_guides():
    for page in DOCS.glob('man/*.[1-8]'):
        for name in re.findall(r'[\w-]+\.md\b', page.read_text().replace('\\-', '-')):
            assert (DOCS / name.removeprefix('fI')).exists() or Path(TOP, name).exists(), page.name


def test_application_page_is_current():
    page = sh(f'{DOCS}/site/applications.py').stdout
    assert (DOCS / 'applications.md').read_text() == page, 'run `make application-page`'


def blocks_of_guide_tests():
    """Yields the page and the line of each block that a test passes to a `Guide`."""
    for path in Path(TOP, 'tests/e2e').glob('test_*.py'):
        for call in ast.walk(ast.parse(path.read_text())):
            if isinstance(call, ast.Call) and getattr(call.func, 'id', None) == 'Guide':
                page, *part = map(ast.literal_eval, call.args[1:])
                keywords = {item.arg: ast.literal_eval(item.value) for item in call.keywords}
                yield from ((page, block.line) for block in read_blocks(page, *part, **keywords))


def test_marked_blocks_are_run():
    tested = set(blocks_of_guide_tests())
    for page in PAGES:
        blocks = list(read_blocks(page.name))
        marked = [block.line for block in blocks if block.action not in ('none', 'skip')]
        if marked and page.name != 'bgp.md':  # routed_cluster.py unpacks all its blocks
            untested = [line for line in marked if (page.name, line) not in tested]
            assert not untested, f'no test runs these blocks of {page.name}'
            unmarked = [b.line for b in blocks if b.action == 'none' and b.language == 'sh']
            assert not unmarked, f'{page.name} has commands without a test directive'


@functools.cache
def help_text(*words):
    result = sh(f'{BIN}/holdfast', *words, '--help', check=False)
    return '' if result.returncode else result.stdout


def test_commands_and_options_exist():
    """Checks that every command and option in the manual exists. This covers commands that no guide
    test runs, including those mentioned in prose."""
    assert not help_text('group', 'teleport')
    unknown = []
    for page in PAGES:
        pattern = r'(?m)(?:^ *|`)holdfast ([a-z]+(?: [a-z][a-z-]*\b)?)([^`#|&;\n]*)'
        for command, rest in re.findall(pattern, page.read_text()):
            options = re.findall(r'--[a-z-]+', help_text(*command.split()))
            if not options or set(re.findall(r'--[a-z-]+', rest)) - set(options):
                unknown.append(f'{page.name}: holdfast {command}{rest}')
    assert not unknown, '\n'.join(unknown)


@pytest.fixture(scope='module')
def site(tmp_path_factory):
    require_dependency('docs')
    directory = tmp_path_factory.mktemp('site')
    sh('/usr/bin/python3', '-B', '-m', 'mkdocs', 'build', '-s', '-d', str(directory), cwd=TOP)
    return directory


@pytest.mark.slow
@pytest.mark.group('site')
def test_site_is_self_contained(site):
    pages = {p: p.read_text() for p in site.rglob('*.html') if p.name != '404.html'}
    assert 'detection_time' in pages[site / 'man/holdfast.conf.5.html']
    for path, html in pages.items():
        assert not re.search(r'<(script|link|img)[^>]*(src|href)="(https?:)?//', html), path
        for name, anchor in set(re.findall(r'<a [^>]*href="([^":#]*)#([^"]+)"', html)):
            target = (path.parent / name).resolve() if name else path
            found = f'id="{anchor}"' in pages[target]
            assert found, f'{path}: broken link to {name}#{anchor}'


@pytest.mark.slow
@pytest.mark.group('site')
def test_search_finds_usual_terms(site):
    require_dependency('page')
    expected = {term: f'{page}.html' for page, terms in SEARCHES.items() for term in terms}
    expected |= QUESTIONS
    results = json.loads(sh('node', f'{TOP}/tests/manual/search.mjs', str(site), *expected).stdout)
    misses = {
        term: results[term][:3]
        for term, address in expected.items()
        if not any(link.startswith(address) for link in results[term][:3])
    }
    assert not misses, json.dumps(misses, indent=1)
