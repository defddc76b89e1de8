# SPDX-License-Identifier: GPL-3.0-or-later
"""Breaks a standby without telling Holdfast, and then takes the status at its word."""
import time
import typing

from admin_oracles import Violation, check_healthy
from admin_rigs import OCF_AGENT
from admin_steps import KEY, WAIT, action, cut_power, kill_daemon, repair
from machines import CONFIG

# Seconds. This allows for two rounds of the slowest periodic check (docs/monitoring.md).
DETECTION_LIMIT = 75
STATE = '/var/lib/holdfast'
DROP_IN = '/run/systemd/system/app.service.d'


class Breakage(typing.NamedTuple):
    script: str
    undo: str
    applies: typing.Callable = lambda rig: True


def hide(path, applies=lambda rig: True):
    return Breakage(f'mv {path} {path}.hidden', f'mv {path}.hidden {path}', applies)


def has(*names):
    return lambda rig: rig.resources.keys() & set(names)


def change_unit(settings):
    return Breakage(
        f'mkdir -p {DROP_IN}; printf "[Service]\\n{settings}\\n" >{DROP_IN}/soak.conf; '
        'systemctl daemon-reload',
        f'rm {DROP_IN}/soak.conf; systemctl daemon-reload',
        has('app'),
    )


def drop_output(match, applies):
    chain = f'chain out {{ type filter hook output priority 0; {match} drop; }};'
    return Breakage(f"nft 'table ip soak {{ {chain} }}'", 'nft delete table ip soak', applies)


BREAKAGES = {
    'nothing': Breakage('true', 'true'),
    'masked-unit': Breakage('systemctl mask app', 'systemctl unmask app', has('app')),
    'unit-account': change_unit('User=no-such-account'),
    'unit-program': change_unit('ExecStart=\\nExecStart=/usr/bin/no-such-program'),
    'script': hide(OCF_AGENT, has('store', 'queue', 'app')),
    'key': hide(KEY),
    'config': hide(CONFIG),
    'host-name': Breakage('hostname renamed-$(hostname)', 'hostname $(hostname | cut -d- -f2)'),
    'state-directory': Breakage(f'chattr -R +i {STATE}', f'chattr -R -i {STATE}'),
    'fence-secret': hide('/etc/holdfast/bmc.secret', lambda rig: rig.has_fencing),
    'arbiter': drop_output('ip daddr 10.0.0.254', lambda rig: 'arbiter' in rig.cluster_keys),
}


def count_healthy_nodes(s):
    statuses = filter(None, map(s.rig.status, s.rig.daemons))
    return sum(status['verdict']['level'] == 'healthy' for status in statuses)


def wait_for_verdicts(s, healthy_nodes):
    """Returns whether that many nodes have said "healthy" within the detection limit."""
    return s.wait_up_to(DETECTION_LIMIT, lambda: count_healthy_nodes(s) == healthy_nodes)


def check_single_failures(s, p, standby):
    """Each of these failures must be survived, because a node has said "healthy"."""
    owner = p.node
    try:
        p.node = standby
        kill_daemon(s, p)
        s.settle()
        wait_for_verdicts(s, len(s.rig.daemons))
        p.node = owner
        cut_power(s, p)
        s.settle()
    except Violation as violation:
        raise Violation('false-healthy', f'with {p.what} on {standby}: {violation}') from violation


def applicable_breakages(s, _):
    return [name for name, breakage in BREAKAGES.items() if breakage.applies(s.rig)]


def may_break(s, p):
    return not (s.notes.settings or s.edit) and BREAKAGES[p.what].applies(s.rig)


def vacate_standby(s, p):
    """Moves all groups away from the standby of the step's group, and returns that node."""
    standby = s.node('peer', p.group)
    for group in s.notes.groups:
        if s.notes.owners[group] == standby:
            s.holdfast(f'group move {group} {p.node} {WAIT}')
    s.settle(lambda seen, statuses: check_healthy(statuses))
    return standby


@action('node', 2, may_break, what=applicable_breakages)
def break_standby(s, p):
    standby, breakage = vacate_standby(s, p), BREAKAGES[p.what]
    s.redundancy.wait_for_silence()
    assert s.shell(standby, breakage.script), f'cannot break {p.what}'
    is_reported = p.what != 'nothing' and wait_for_verdicts(s, 0)
    s.counts[f'broken standbys, {"reported" if is_reported else "not reported"}: {p.what}'] += 1
    try:
        if is_reported:
            s.note(f'    {s.rig.status(p.node)["verdict"]["reasons"]}')
            s.predictions.compare()
            s.redundancy.expect_alerts(p.what)
        else:
            check_single_failures(s, p, standby)
    finally:
        s.shell(standby, breakage.undo)
    if s.notes.outage:
        repair(s, p)
    wait_for_verdicts(s, len(s.rig.daemons))
    s.settle(lambda seen, statuses: check_healthy(statuses))


@action('command', 0, seconds=(3600,))
def stay_idle(s, p):
    """Only --replay runs this step. No node may ever doubt the health of an undisturbed cluster."""
    deadline = time.monotonic() + float(p.seconds)
    earlier = s.alerts.sent()
    with s.undisturbed(s.notes.groups):
        while time.monotonic() < deadline:
            statuses = {node: status for node in s.rig.daemons if (status := s.rig.status(node))}
            check_healthy(statuses)
            if sent := s.alerts.sent()[len(earlier) :]:
                raise Violation('alert', f'an undisturbed cluster has reported {sent}')
            s.counts['healthy verdicts of an idle cluster'] += len(statuses)
            s.counts['status queries that took over 0.5 s'] += len(s.rig.daemons) - len(statuses)
            s.pause(0.5)
