# SPDX-License-Identifier: GPL-3.0-or-later
"""docs/benchmarks.md: a bench writes its own section there, with a plot, machine and versions. Nobody else does, but for what stands
below LIMITS in a section: that is written by people, and stays."""
import json
import os
import re
import subprocess
import time

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PAGE = os.environ.get('PAGE', os.path.join(TOP, 'docs/benchmarks.md'))
PLOTS = os.path.splitext(PAGE)[0]
LIMITS = '### What limits it\n'


def save_results(name, figures):
    """For tests/bench/publish."""
    directory = os.path.join(os.environ.get('BUILD', 'build'), 'bench')
    os.makedirs(directory, exist_ok=True)
    write(f'{directory}/{name}.json', json.dumps(figures, indent=1))


def first_match(path, pattern):
    with open(path, encoding='utf-8') as f:
        found = re.search(pattern, f.read(), re.M)
    return found[1].strip() if found else 'unknown'


def first_output_line(*command):
    """The first line; empty if the program is not installed or fails."""
    try:
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.partition('\n')[0].strip()
    except (OSError, subprocess.CalledProcessError):
        return ''


def describe_machine():
    """One line: when, on what, which version."""
    return (f'{time.strftime("%-d %B %Y")}; {os.cpu_count()} processors ({first_match("/proc/cpuinfo", r"^model name.*: (.*)$")}), '
            f'Linux {os.uname().release}, {first_match("/etc/os-release", r"^PRETTY_NAME=.(.*).$")}, Holdfast {first_output_line("git", "-C", TOP, "rev-parse", "--short=8", "HEAD") or "of an unknown commit"}')


def write(path, text):
    with open(path, 'w', encoding='utf-8') as f:
        f.write(text)


def publish(titles, title, text, plot, versions=''):
    """Puts the section in the place of its former one, or where `titles`, of all sections, have it. `plot`: (name, SVG)."""
    with open(PAGE, encoding='utf-8') as f:
        intro, *sections = re.split(r'^(?=## )', f.read(), flags=re.M)
    previous = next((s for s in sections if s.startswith(f'## {title}\n')), '')
    limits = previous.partition(LIMITS)[2].strip()
    name, svg = plot
    os.makedirs(PLOTS, exist_ok=True)
    write(f'{PLOTS}/{name}.svg', svg)
    section = (f'## {title}\n{text.strip()}\n\n![{title}]({os.path.basename(PLOTS)}/{name}.svg)\n\n{describe_machine()}{versions}.\n'
               + (f'\n{LIMITS}{limits}\n' if limits else ''))
    sections = [s for s in sections if s is not previous] + [section]
    place = {f'## {t}': i for i, t in enumerate(titles)}
    sections.sort(key=lambda s: place.get(s.partition('\n')[0], len(place)))
    write(PAGE, '\n'.join(part.strip() + '\n' for part in [intro, *sections]))
