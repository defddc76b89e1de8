# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests tests/bench/publish with made-up results.

Checks each section and plot, the order of the sections, and that hand-written text below
"Limiting factors" is preserved. The generated page is left in pytest's temporary directory.
"""
import json
import os
import subprocess
import sys
import xml.dom.minidom

from harness import TOP

PAGE = """# Benchmarks
Of nobody.

| floating IP, link cut, fast settings | old | old | keepalived | old |
| by hand | 1 s | 2 s | Patroni | 0.5 |

## Many nodes
Old figures.

### Limiting factors
Processors: 12 s.

## Written by a person
It stays.
"""


def trial(silence, both=0, back=0, steps=None):
    phase = lambda gap: {'worst_gap_ms': gap, 'both_answer_ms': both}
    return {'fault': phase(silence), 'heal': phase(back), **({'steps': steps} if steps else {})}


def run(cost=None, **trials):
    return {
        'trials': trials,
        **(
            {
                'cost': {
                    role: {'cpu_pct': cpu, 'wakeups': 100, 'packets': 400, 'pss_kib': 4096}
                    for role, cpu in cost.items()
                }
            }
            if cost
            else {}
        ),
    }


STEPS = {'node-unreachable': 31, 'takeover-safe': 40, 'group-online': 42}
SERVER = {'rate': 10000, 'p99_ms': 4, 'user_us': 20, 'kernel_us': 10, 'rss': 50, 'pss': 40}
RESULTS = {
    'results/holdfast-kernel': run(
        {'active': 5.4, 'standby': 2.5},
        cut=[trial(54, back=36, steps=STEPS), trial(61, back=51, steps=STEPS)],
    ),
    'results/keepalived-0.01': run(
        {'active': 1.5, 'standby': 0.4},
        cut=[trial(37, back=15), trial(57, 60, 374), {'error': 'none active'}],
    ),
    'results/holdfast-default': run(cut=[trial(1240)]),
    'results/holdfast-pair': run(cut=[trial(340)], off=[trial(360)]),
    'results/keepalived-default': run(cut=[trial(3400)], off=[trial(3000)]),
    'results/keepalived-other': dict(run(cut=[trial(1360)]), set=['root=/nowhere', 'release=13']),
    'results/holdfast-agent': run(idle=[trial(3)], kill=[trial(4)], move=[trial(90)]),
    'results/holdfast-restart': run(restart=[trial(2)]),
    'results/keepalived-agent': run(kill=[trial(5, 1350)], restart=[trial(1800, 3)]),
    'addresses': [
        {
            'addresses': n,
            'cuts': 5,
            'cut_to_first': 300,
            'cut_to_last': 300 + n / 10,
            'order_to_last': 1 + n / 10,
            'kernel_ms': n / 40,
        }
        for n in (1, 400)
    ],
    'many': [
        {
            'nodes': n,
            'groups': 50,
            'agreed_s': n / 8,
            'processor_s': n / 4,
            'busy_percent': 90,
            'simulated_ms': 1200,
            'cpu_percent': n / 16,
            'packets_a_second': 16 * n,
            'apply_ms': 40 * n,
            'apply_processor_s': n / 10,
            'apply_busy_percent': 90,
        }
        for n in (16, 32)
    ],
    'rest': [
        {
            'scheme': s,
            'path': '/api/v1/groups',
            'connections': 32,
            'Holdfast': dict(SERVER, rate=25000),
            'Node.js': SERVER,
            'least': dict(SERVER, rate=30000),
        }
        for s in ('http', 'https')
    ],
}


def publish(directory, path=''):
    """Runs the script and returns the page. With the default empty PATH, no competitor is
    found.
    """
    page = f'{directory}/benchmarks.md'
    env = dict(os.environ, BUILD=directory, PAGE=page, PUBLISH='1', PATH=path)
    subprocess.run(
        [sys.executable, f'{TOP}/tests/bench/publish'],
        env=env,
        check=True,
        stdout=subprocess.DEVNULL,
    )
    with open(f'{directory}/benchmarks.md', encoding='utf-8') as f:
        return f.read()


def test_publish_generates_page_and_plots(tmp_path):
    directory = str(tmp_path)
    os.makedirs(f'{directory}/bench/results', exist_ok=True)
    for name, found in RESULTS.items():
        with open(f'{directory}/bench/{name}.json', 'w', encoding='utf-8') as f:
            json.dump(found, f)
    with open(f'{directory}/benchmarks.md', 'w', encoding='utf-8') as f:
        f.write(PAGE)
    page = publish(directory)
    heads = [line[3:] for line in page.split('\n') if line.startswith('## ')]
    assert heads[:2] == ['Outage of a floating IP', 'Idle cost'] and len(heads) == 7, heads
    assert heads[-2:] == ['API server', 'Written by a person'], heads
    many = page.partition('## Many nodes\n')[2].partition('\n## ')[0]
    assert 'Old figures' not in page and '| 32 | 50 | 4.0 s |' in many, 'old figures have stayed'
    assert many.endswith('\n### Limiting factors\nProcessors: 12 s.\n'), 'hand-written text is gone'
    overview = page.partition('\n## ')[0]
    assert '| 57.5 ms | 47 ms | keepalived | 1.22 |\n| by hand | 1 s |' in overview
    assert '| 2, 2 (and 1 failed) | 57.5 / 61 | 47 / 57 | 1.22 | 0, 60 |' in page
    assert '| power loss, two nodes | 1, 1 | 360 / 360 | 3,000 / 3,000 | 0.12 |' in page
    assert '| 25,000 | 10,000 | 2.5 |' in page, 'the ratio to Node.js is wrong'
    assert 'baseline' not in page, 'the details were published'
    plots = sorted(os.listdir(f'{directory}/benchmarks'))
    assert len(plots) == 6 and all(f'(benchmarks/{p})' in page for p in plots), f'plots: {plots}'
    drawn = [open(f'{directory}/benchmarks/{p}', encoding='utf-8').read() for p in plots]
    for p in drawn:
        assert xml.dom.minidom.parseString(p).getElementsByTagName('title'), 'a plot has no title'
    assert 'Keepalived v' not in page, 'a competitor that is not installed has a version'
    assert publish(directory) == page and drawn == [
        open(f'{directory}/benchmarks/{p}', encoding='utf-8').read() for p in plots
    ], 'the same figures give another page'
    with open(
        f'{directory}/keepalived',
        'w',
        encoding='utf-8',
        opener=lambda p, flags: os.open(p, flags, 0o755),
    ) as f:
        f.write('#!/bin/sh\necho "Keepalived v2.2.7 (01/16,2022)" >&2\n')
    assert ', Keepalived v2.2.7.\n' in publish(
        directory, f'{directory}:/usr/bin:/bin'
    ), 'the version of the competitor is missing'
