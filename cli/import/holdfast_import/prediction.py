# SPDX-License-Identifier: GPL-3.0-or-later
"""Predicts what Holdfast would have done when Pacemaker moved a group.

Holdfast's own decision code replays the event, starting from the placement at that time.
"""
import json
import subprocess

from .owners import format_duration

SIMULATIONS_MAX = 16  # limit on distinct simulations, because each costs CPU time


def run_simulator(tool, state, *options):
    """Returns {group: (node or None, outage in seconds or None)}, or {} if the configuration is
    incomplete.
    """
    try:
        done = subprocess.run(
            [tool, 'simulate', 'json', *options],
            input=json.dumps(state),
            capture_output=True,
            text=True,
            timeout=30,
            check=False,
        )
        return {
            group['name']: (
                group['after'],
                None if group['outage_us'] is None else group['outage_us'] / 1e6,
            )
            for group in json.loads(done.stdout)['groups']
        }
    except (OSError, ValueError, KeyError, subprocess.TimeoutExpired):
        return {}


def describe_prediction(group, found, last):
    if not found:
        return None
    node, seconds = found
    if node is None or seconds is None:
        return 'would stay down until an administrator intervenes'
    programs = any(made['type'] != 'fip' for made in group.made['resources'])
    return f'would {"stay" if node == last and not seconds else "run"} on {node}' + (
        f' after {format_duration(seconds)}'
        f'{" plus the time to stop and start its services" if programs else ""}'
        if seconds
        else ''
    )


def predict_holdfast_outcomes(tool, config, followed, names):
    """Predicts how Holdfast would have handled each observed failover. Returns one list per group,
    with a description (or None) per failover."""
    results, texts = {}, []
    for group in followed:
        texts.append([])
        for change, reason in zip(group.owners.changes, group.reasons):
            text = None
            if reason and reason.ask == 'restart':
                text = f'would first be restarted on {names.get(change[2])}'
            elif reason and reason.ask and reason.before:
                kind, _, what = reason.ask.partition('=')
                event = reason.ask if kind == 'move' else f'{kind}={names.get(what)}'
                placed, up = reason.before
                key = json.dumps([event, placed, up])
                if key not in results and len(results) < SIMULATIONS_MAX:
                    state = {
                        'config': config,
                        'placement': {
                            'nodes': [names.get(node) for node in up],
                            'groups': {
                                one.name: placed[one.name] and names.get(placed[one.name])
                                for one in followed
                            },
                        },
                    }
                    results[key] = run_simulator(tool, state, event)
                text = describe_prediction(
                    group, results.get(key, {}).get(group.name), names.get(change[2])
                )
            texts[-1].append(text)
    return texts
