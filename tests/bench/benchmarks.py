# SPDX-License-Identifier: GPL-3.0-or-later
"""Updates docs/benchmarks.md.

Each benchmark generates its own section, with a plot, the machine and the software versions. Only
the text below the LIMITS heading of a section is written by hand, and it is preserved.
"""
import json
import os
import re
import subprocess
import textwrap

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PAGE = os.environ.get('PAGE', os.path.join(TOP, 'docs/benchmarks.md'))
PLOTS = os.path.splitext(PAGE)[0]
WRK_REPORT = os.path.join(TOP, 'tests/bench/wrk_report.lua')
LIMITS = '### Limiting factors\n'
# Separates the text of a section from the details that are printed, but not published.
DETAILS = '\n\nDetails:\n\n'


def save_results(name, figures):
    """Saves the results of a benchmark for tests/bench/publish."""
    directory = os.path.join(os.environ.get('BUILD', 'build'), 'bench')
    os.makedirs(directory, exist_ok=True)
    write(f'{directory}/{name}.json', json.dumps(figures, indent=1))


def first_match(path, pattern):
    with open(path, encoding='utf-8') as f:
        found = re.search(pattern, f.read(), re.M)
    return found[1].strip() if found else 'unknown'


def first_output_line(*command):
    """Returns the first line of the command's output, or '' if the program is missing or fails."""
    try:
        return (
            subprocess.run(command, capture_output=True, text=True, check=True)
            .stdout.partition('\n')[0]
            .strip()
        )
    except (OSError, subprocess.CalledProcessError):
        return ''


def describe_machine():
    """Returns one line with the hardware and the operating system."""
    return (
        f'{os.cpu_count()} processors ({first_match("/proc/cpuinfo", r"^model name.*: (.*)$")}), '
        f'{first_match("/etc/os-release", r"^PRETTY_NAME=.(.*).$")}'
    )


def write(path, text):
    with open(path, 'w', encoding='utf-8') as f:
        f.write(text)


def wrap_prose(text):
    """Wraps Markdown at 100 columns, except for tables, headings and images."""
    wrapper = textwrap.TextWrapper(100, break_long_words=False, break_on_hyphens=False)
    return re.sub(r'(?m)^[^|#!\n].{100,}', lambda line: wrapper.fill(line[0]), text)


def replace_row(cells):
    """Replaces the row of the overview, the table before the first section, that begins with the
    same cell. The overview also has rows that are written by hand."""
    with open(PAGE, encoding='utf-8') as f:
        intro, separator, sections = f.read().partition('\n## ')
    row = f'| {" | ".join(cells)} |'
    intro = re.sub(rf'(?m)^\| {re.escape(cells[0])} \|.*', lambda _: row, intro)
    write(PAGE, intro + separator + sections)


def publish(titles, title, text, plot, versions=''):
    """Replaces the section `title` of docs/benchmarks.md, or inserts it if it is new. `titles`
    lists all sections in order. `plot` is (name, SVG text).
    """
    with open(PAGE, encoding='utf-8') as f:
        intro, *sections = re.split(r'^(?=## )', f.read(), flags=re.M)
    previous = next((s for s in sections if s.startswith(f'## {title}\n')), '')
    limits = previous.partition(LIMITS)[2].strip()
    text = text.partition(DETAILS)[0]
    name, svg = plot
    os.makedirs(PLOTS, exist_ok=True)
    write(f'{PLOTS}/{name}.svg', svg)
    section = (
        f'## {title}\n{text.strip()}\n\n![{title}]({os.path.basename(PLOTS)}/{name}.svg)\n\n'
        f'{describe_machine()}{versions}.\n' + (f'\n{LIMITS}{limits}\n' if limits else '')
    )
    if previous:
        sections[sections.index(previous)] = wrap_prose(section)
    else:
        earlier = tuple(f'## {t}\n' for t in titles[: titles.index(title)])
        last = max((i for i, s in enumerate(sections) if s.startswith(earlier)), default=-1)
        sections.insert(last + 1, wrap_prose(section))
    write(PAGE, '\n'.join(part.strip() + '\n' for part in [intro, *sections]))
