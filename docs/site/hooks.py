# SPDX-License-Identifier: GPL-3.0-or-later
"""MkDocs hooks that derive the navigation, render the manual pages and set up offline search."""
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File

DOCS = Path(__file__).resolve().parent.parent
LINK = re.compile(r'\[([^\]]+)\]\(([^)#\s:]+)(#[^)]*)?\)')
MAN_PAGE = re.compile(r'(.*/)?man/[\w.-]+\.[1-8]')
# Administrators use the search, so it omits the documents for developers.
UNSEARCHED = re.compile(
    r'design/|decisions/|site/|(ARCHITECTURE|releasing|index|reference)\.html|.*#see-also$'
)


def page_for(target):
    return f'{target}.md' if MAN_PAGE.fullmatch(target) else target


def on_config(config):
    config['nav'] = [{'Overview': 'README.md'}]
    for section in (DOCS / 'README.md').read_text(encoding='utf-8').split('\n## ')[1:]:
        links = re.findall(f'(?m)^- {LINK.pattern}', section)
        pages = [{title: page_for(target)} for title, target, _ in links]
        config['nav'].append({section.partition('\n')[0]: pages})
    return config


def on_files(files, config):
    for source in [file for file in files if MAN_PAGE.fullmatch(file.src_uri)]:
        page = File(page_for(source.src_uri), str(DOCS), config['site_dir'], False)
        page.abs_src_path = source.abs_src_path
        files.remove(source)
        files.append(page)
    return files


def link_man_page(match):
    name = f'{match[1]}.{match[2]}'
    return f'<a href="{name}.html">{match[0]}</a>' if (DOCS / 'man' / name).exists() else match[0]


def render_man_page(path):
    """Returns mandoc's HTML with Markdown headings, from which MkDocs builds the search index."""
    page = path.read_text(encoding='utf-8')
    if '\n.\\" keys ' in page:
        generator = [sys.executable, '-B', 'packaging/schema/key_manual.py', path]
        page = subprocess.check_output(generator, cwd=DOCS.parent, encoding='utf-8')
    html = subprocess.check_output(['mandoc', '-Thtml', '-Ofragment'], input=page, encoding='utf-8')
    html = html.partition('<div class="manual-text">')[2].rpartition('</div>')[0]
    html = re.sub(r'</?section[^>]*>', '', html)
    html = re.sub(r'(?s)<a class="permalink"[^>]*>(.*?)</a>', r'\1', html)
    html = re.sub(r'(<\w+[^<>]*?) id="[^"]*"', r'\1', html)
    html = re.sub(r'(?s)<pre>.*?</pre>', lambda pre: pre[0].replace('<br/>\n', ''), html)
    html = re.sub(r'<b>([\w.-]+)</b>\((\d)\)', link_man_page, html)
    parts = re.split(r'(?s)<h\d class="S([hs])">(.*?)</h\d>', html)
    text = f'# {path.stem}({path.suffix[1:]})\n'
    for kind, title, body in zip(parts[1::3], parts[2::3], parts[3::3]):
        level = '##' if kind == 'h' else '###'
        text += f'\n{level} {" ".join(title.split())}\n\n<div class="man">{body}</div>\n'
    return text


def on_page_markdown(markdown, page, **_):
    source = Path(page.file.abs_src_path)
    if source.suffix != '.md':
        return render_man_page(source)

    def rewrite_link(match):
        target = (source.parent / match[2]).resolve()
        if target.is_dir() or target.exists() and DOCS not in target.parents:
            return match[1]  # a part of the source tree that has no page on the site
        return f'[{match[1]}]({page_for(match[2])}{match[3] or ""})'

    return LINK.sub(rewrite_link, re.sub(r'(?m)^ *<!-- test: .* -->\n', '', markdown))


def on_page_content(html, **_):
    """Marks the added and removed lines of diffs."""

    def mark(diff):
        text = re.sub(r'(?m)^\+.*', r'<ins>\g<0></ins>', diff[0])
        return re.sub(r'(?m)^-.*', r'<del>\g<0></del>', text)

    return re.sub(r'(?<=<code class="language-diff">)[^<]*', mark, html)


def add_missing_scripts(site):
    """The theme in Debian 12 refers to scripts that its package renames or omits."""
    for name in re.findall(r'src="(js/[^"]+)"', (site / 'index.html').read_text(encoding='utf-8')):
        if not (site / name).exists():
            source = next(site.glob('js/jquery*'), None) if 'jquery' in name else None
            (site / name).write_bytes(source.read_bytes() if source else b'')


def on_post_build(config):
    add_missing_scripts(Path(config['site_dir']))
    install_search(Path(config['site_dir'], 'search'))


def read_search_terms():
    """Returns the further search terms of each section, by its location on the site."""
    text = (DOCS / 'site/search-terms.txt').read_text(encoding='utf-8')
    lines = re.findall(r'(?m)^([\w-]+)#(\S+): (.*)', text)
    return {f'{page}.html#{anchor}': terms for page, anchor, terms in lines}


def read_thesaurus():
    """Returns pairs of the words that a query may have and the words that they also find."""
    lines = re.findall(r'(?m)^\w.*', (DOCS / 'site/thesaurus.txt').read_text(encoding='utf-8'))
    return [[line.partition('->')[0], line.rpartition('->')[2]] for line in lines]


def install_search(search):
    """Replaces the search of MkDocs, which browsers block for pages opened from a file."""
    entries = json.loads((search / 'search_index.json').read_text(encoding='utf-8'))['docs']
    titles = {entry['location']: entry['title'] for entry in entries}
    terms = read_search_terms()
    if unknown := sorted(terms.keys() - titles.keys()):
        raise PluginError(f'search-terms.txt names sections that do not exist: {unknown}')
    sections = [
        {
            **entry,
            'page': titles[entry['location'].partition('#')[0]],
            'terms': terms.get(entry['location'], ''),
        }
        for entry in entries
        if '#' in entry['location'] and not UNSEARCHED.match(entry['location'])
    ]
    data = f'var sections = {json.dumps(sections)}, thesaurus = {json.dumps(read_thesaurus())};'
    (search / 'sections.js').write_text(data, encoding='ascii')
    shutil.copy(DOCS / 'site/search.js', search / 'main.js')
