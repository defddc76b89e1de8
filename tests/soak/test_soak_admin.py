# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks the random administrator without a cluster: its oracles, its coverage and its shortening.
"""
import contextlib
import io
import math
import re
import types
from pathlib import Path
from unittest import mock

import pytest

import admin_oracles as oracles
import lib
from admin_keys import EXCLUDED_KEYS, KEYS
from admin_oracles import CERTAIN, POSSIBLE, SECOND, Freeze, Ledger, Notes
from admin_oracles import Observation, Outage, Violation
from admin_outside import Arrival
from admin_rigs import RIGS, select_resources
from admin_runs import RIG_CYCLE, choose_kinds, random_steps, shorten
from admin_session import Session
from admin_steps import ACTIONS, EXCLUDED_COMMANDS, Step

RESOURCES = select_resources(['service'])
SERVED = Observation({'db': 'n1', 'app': 'n1', 'ip': 'n1'}, True)
DOWN = Observation({}, False)


def violates(oracle):
    return pytest.raises(Violation, match=f'^{oracle}: ')


# ---- The ledger ----


@pytest.fixture
def ledger(tmp_path):
    return Ledger(tmp_path / 'ledger', RESOURCES)


def feed(ledger, *lines):
    """Appends lines of the form 'SERVICE NODE INSTANCE EVENT', at the times 10, 11, ..."""
    ledger.path.write_text(''.join(f'{10 + i} {line}\n' for i, line in enumerate(lines)))
    ledger.read()


@pytest.mark.parametrize('node', ['n1', 'n2'])
def test_write_after_another_start_is_a_second_writer(ledger, node):
    with violates('two-writers'):
        feed(ledger, 'db n1 1 start', f'db {node} 2 start-by-hand', 'db n1 1 write')


def test_takeover_from_a_killed_writer_is_accepted(ledger):
    feed(ledger, 'db n1 1 start', 'db n1 1 write', 'db n2 2 start', 'db n2 2 write')
    assert ledger.running(13)['db'].node == 'n2'
    assert not ledger.running(14)


def test_incomplete_line_is_read_later(ledger):
    ledger.path.write_text('10 db n1 1 start\n11 db n1 1 wri')
    ledger.read()
    ledger.path.write_text('10 db n1 1 start\n11 db n1 1 write\n')
    ledger.read()
    assert ledger.running(11)


def test_line_that_is_completed_during_the_read_stays_whole(ledger):
    class GrowingFile(io.FileIO):
        """Gets the rest of its last line just after a read has reached its end."""

        def readinto(self, buffer):
            count = super().readinto(buffer)
            if not count:
                ledger.path.write_text('10 db n1 1 start\n11 db n1 1 write\n')
            return count

        readall = io.RawIOBase.readall
        read = io.RawIOBase.read

    ledger.path.write_text('10 db n1 1 start\n11 db n1 1 wri')
    with mock.patch('builtins.open', lambda path, _: io.BufferedReader(GrowingFile(path))):
        ledger.read()
    ledger.read()
    assert ledger.running(11)


STOPPED_TOGETHER = 'db n1 1 start', 'app n1 2 start', 'db n1 1 stopping', 'app n1 2 write'


def test_dependent_must_stop_first(ledger):
    with violates('stop-order'):
        feed(ledger, *STOPPED_TOGETHER)


def test_stop_order_is_not_checked_in_maintenance(ledger):
    ledger.unordered = {'web'}
    feed(ledger, *STOPPED_TOGETHER)


def test_ordered_stop_is_accepted(ledger):
    feed(
        ledger,
        *('db n1 1 start', 'app n1 2 start', 'app n1 2 stopping', 'app n1 2 write'),
        *('app n1 2 exit', 'db n1 1 stopping', 'db n1 1 write', 'db n1 1 exit'),
    )
    assert not ledger.running(0)


def test_restart_is_an_interruption(ledger):
    feed(ledger, 'db n1 1 start', 'db n1 1 write')
    before = ledger.running(0)
    oracles.check_undisturbed(before, ledger.running(0))
    feed(ledger, 'db n1 1 start', 'db n1 1 write', 'db n1 2 start', 'db n1 2 write')
    with violates('interrupted'):
        oracles.check_undisturbed(before, ledger.running(0))


# ---- The outside of isolated services ----

OLD, NEW = ('db', 'n1', 1), ('db', 'n2', 500000)


@pytest.fixture
def takeover(tmp_path):
    """The ledger of an isolated service whose old instance is still running."""
    ledger = Ledger(tmp_path / 'ledger', RESOURCES, has_outside=True)
    feed(ledger, 'db n1 1 start', 'db n2 500000 start', 'db n2 500000 write', 'db n1 1 write')
    return ledger


@pytest.mark.parametrize('oracle, written', [('two-instances', 500000), ('late-data', 1000)])
def test_old_instance_must_not_be_heard_after_the_takeover(takeover, oracle, written):
    takeover.record_arrival(Arrival(500001, 'TCP database', NEW, 500000))
    takeover.record_arrival(Arrival(499999, 'TCP database', OLD, 1000))
    with violates(oracle):
        takeover.record_arrival(Arrival(500001, 'TCP database', OLD, written))


def test_spare_service_is_heard_without_a_ledger(takeover):
    takeover.record_arrival(Arrival(500001, 'TCP database', ('spare', 'n2', 1), 500000))
    assert not any(instance.heard for instance in takeover.instances.values())


def test_late_data_counts_only_after_a_start_on_another_node(ledger):
    late, starts = Arrival(500001, 'TCP database', OLD, 1000), ['db n1 1 start', 'db n1 2 start']
    feed(ledger, *starts)
    ledger.record_arrival(late)
    feed(ledger, *starts, 'db n2 3 start', 'db n1 4 start')
    with violates('late-data'):
        ledger.record_arrival(late)


def test_isolation_does_not_excuse_two_writers_on_one_node(tmp_path):
    ledger = Ledger(tmp_path / 'ledger', RESOURCES, has_outside=True)
    with violates('two-writers'):
        feed(ledger, 'db n1 1 start', 'db n1 2 start', 'db n1 1 write')


def test_service_must_be_heard_on_every_channel(takeover):
    def check():
        oracles.check_heard(Notes(RESOURCES), takeover, lambda *_: {'TCP a', 'UDP a'}, 10)

    takeover.record_arrival(Arrival(500001, 'TCP a', NEW, 500000))
    with violates('not-served'):
        check()
    takeover.record_arrival(Arrival(500001, 'UDP a', NEW, 500000))
    check()


# ---- The floating IP ----


def make_watch(tmp_path, *senders):
    path = tmp_path / 'watch'
    path.write_text(''.join(f'{t} {sender}\n' for t in (5000, 10000) for sender in senders))
    watch = lib.Watch(path)
    watch.now = lambda: 20000
    return watch


def test_two_answering_nodes_are_two_owners(tmp_path):
    oracles.check_single_address(make_watch(tmp_path, '=n1', 'n1'), 0)
    with violates('two-owners'):
        oracles.check_single_address(make_watch(tmp_path, '=n1', '=n2'), 0)


def test_address_that_the_client_does_not_reach_is_not_served(tmp_path, ledger):
    feed(ledger)
    notes = Notes(select_resources([]))
    oracles.check_service(notes, oracles.observe(ledger, make_watch(tmp_path, '=n1', 'n1'), 0))
    with violates('not-served'):
        oracles.check_service(notes, oracles.observe(ledger, make_watch(tmp_path, '=n1'), 0))


# ---- Service and status ----


def make_notes(settings=(), out=None):
    notes = Notes(RESOURCES)
    notes.settings.update(settings)
    notes.outage = out and Outage(out, None, lambda: True)
    return notes


@pytest.mark.parametrize(
    'notes, seen',
    [
        (make_notes(), DOWN),
        (make_notes(), Observation({'db': 'n1', 'ip': 'n1'}, True)),
        (make_notes(), Observation({**SERVED.nodes, 'db': 'n2'}, True)),
        (make_notes(out='n1'), DOWN),
        (make_notes({('standby', 'n1'): CERTAIN}), DOWN),
    ],
)
def test_group_must_be_served_if_it_can_be(notes, seen):
    with violates('not-served'):
        oracles.check_service(notes, seen)


@pytest.mark.parametrize(
    'notes',
    [
        make_notes({('stopped', 'web'): POSSIBLE}),
        make_notes({('stopped', 'app'): POSSIBLE}),
        make_notes({('maintenance', 'cluster'): CERTAIN}),
        make_notes({('standby', 'n2'): POSSIBLE}, out='n1'),
    ],
)
def test_group_may_be_down_for_a_reason(notes):
    oracles.check_service(notes, DOWN)
    oracles.check_service(notes, SERVED)


def test_stopped_group_must_not_run():
    with violates('not-stopped'):
        oracles.check_service(make_notes({('stopped', 'web'): CERTAIN}), SERVED)


def make_statuses(level='healthy', state='Online', current='n1', members=('n1', 'n2')):
    status = {
        'verdict': {'level': level, 'reasons': []},
        'view': {'members': members},
        'groups': [{'name': 'web', 'status': state, 'current': current}],
    }
    return {'n1': status, 'n2': status}


@pytest.mark.parametrize(
    'oracle, notes, seen, statuses',
    [
        ('status', make_notes({('maintenance', 'web'): CERTAIN}), DOWN, make_statuses()),
        ('status', make_notes(out='n2'), SERVED, make_statuses(members=['n1'])),
        ('status', make_notes(out='n2'), SERVED, make_statuses('degraded')),
        ('status', make_notes(), SERVED, make_statuses(current='n2')),
        ('status', make_notes(), SERVED, make_statuses('degraded', 'Offline', None)),
        ('status', make_notes(), SERVED, make_statuses('down')),
        ('status', make_notes({('stopped', 'web'): CERTAIN}), DOWN, make_statuses('maintenance')),
        ('no-member', make_notes(), SERVED, make_statuses(members=['n1'])),
        ('no-member', make_notes(), SERVED, {**make_statuses(), 'n2': None}),
    ],
)
def test_status_must_agree_with_the_observations(oracle, notes, seen, statuses):
    with violates(oracle):
        oracles.check_status(notes, seen, statuses)


def test_true_status_is_accepted():
    oracles.check_status(make_notes(), SERVED, make_statuses())
    alone = {**make_statuses('degraded', members=['n1']), 'n2': None}
    oracles.check_status(make_notes(out='n2'), SERVED, alone)


def test_repaired_cluster_must_be_healthy():
    oracles.check_healthy(make_statuses())
    with violates('not-healthy'):
        oracles.check_healthy(make_statuses('degraded'))


@pytest.mark.parametrize(
    'pid, name, since, until, is_excused',
    [
        (7, 'ABRT', -20, math.inf, True),
        (8, 'ABRT', -20, math.inf, False),
        (7, 'SEGV', -20, math.inf, False),
        (7, 'ABRT', -1, math.inf, False),
        (7, 'ABRT', -60, -30, False),
    ],
)
def test_only_the_abort_of_a_frozen_daemon_is_no_crash(pid, name, since, until, is_excused):
    now, session = lib.Watch.now(), Session(mock.MagicMock(names=['n1'], resources=RESOURCES), None)
    session.freezes = [Freeze('n1', 7, now + since * SECOND, now + until * SECOND)]
    crash = f'holdfastd (pid {pid}, "holdfastd") crashed with SIG{name}'
    assert session.is_frozen_abort(crash) == is_excused


# ---- The generator ----


class DrySession(Session):
    """Records the scripts instead of running them. Every script succeeds."""

    def __init__(self, rig_class, kinds):
        rig = mock.MagicMock(
            names=[f'n{i + 1}' for i in range(rig_class.size)],
            daemons=[f'n{i + 1}' for i in range(rig_class.size)],
            unit=lambda node: 'holdfast',
            resources=select_resources(kinds),
            hosts=rig_class.hosts,
            excluded_actions=rig_class.excluded_actions,
            has_fencing=rig_class.has_fencing,
            has_outside=rig_class.has_outside,
            has_optional_witness=rig_class.has_optional_witness,
            has_watchdog=rig_class.has_watchdog,
            is_manual=rig_class.is_manual,
            heartbeat_link=rig_class.heartbeat_link,
            has_power=lambda node: False,
        )
        writer = types.SimpleNamespace(is_by_hand=False, node='n1')
        super().__init__(rig, mock.MagicMock(newest=dict.fromkeys(rig.resources, writer)))
        self.scripts = []

    def shell(self, node, script, interrupt=None):
        self.scripts.append(script)
        return True

    def join(self, node, invitation, options=''):
        self.scripts += [invitation, 'holdfast join']

    def read_file(self, node, path):
        resources = ' '.join(resource.config() for resource in self.rig.resources.values())
        return f'groups = ( {resources} );'

    def wait(self, *_, **__):
        pass

    settle = wait_up_to = wait

    def undisturbed(self, groups):
        return contextlib.nullcontext()


def run_dry(seed, count=60):
    rig = RIG_CYCLE[seed % len(RIG_CYCLE)]
    session, steps = DrySession(RIGS[rig], choose_kinds(seed, rig)), []
    for step in random_steps(seed, count)(session):
        step.run(session)
        steps.append(step)
    return session, steps


@pytest.fixture(scope='module')
def dry_runs():
    return [run_dry(seed) for seed in range(90)]


def test_every_command_is_used_or_excluded(dry_runs):
    source = Path(lib.TOP, 'cli/commands.c').read_text(encoding='utf-8')
    table = set(re.findall(r'^\t\{"([a-z -]+)"', source.partition('cli_commands[] =')[2], re.M))
    assert {'status', 'group move', 'help'} <= table
    scripts = '\n'.join(script for session, _ in dry_runs for script in session.scripts)
    used = {name for name in table if re.search(rf'\bholdfast {name}\b', scripts)}
    entries = {entry for names in EXCLUDED_COMMANDS.values() for entry in names.split(', ')}
    excluded = {name for name in table if {name, name.split()[0]} & entries}
    assert not table - used - excluded, 'add an action, or a reason to EXCLUDED_COMMANDS'
    assert not used & excluded
    assert entries <= table | {name.split()[0] for name in table}


def test_every_key_is_changed_or_excluded():
    snapshot = Path(lib.TOP, 'tests/golden/compat/config.txt').read_text(encoding='utf-8')
    table = set(re.findall(r'^(\S+\.\w+): exists', snapshot, re.M))
    entries = set(' '.join(EXCLUDED_KEYS.values()).split())
    excluded = {key for key in table if {key, key.partition('.')[0]} & entries}
    assert table - excluded == set(KEYS), 'add a value or a reason to admin_keys.py'


@pytest.mark.slow
def test_every_action_occurs(dry_runs):
    taken = {step.action for _, steps in dry_runs for step in steps}
    assert set(ACTIONS) - taken == {'stay-idle'}  # Only --replay runs that one.


@pytest.mark.slow
def test_a_run_ends_with_everything_undone(dry_runs):
    for session, _ in dry_runs:
        assert not (session.notes.settings or session.notes.outage or session.edit)


@pytest.mark.slow
def test_a_fault_is_repeated_after_its_repair(dry_runs):
    for _, steps in dry_runs:
        faults = [step for step in steps if ACTIONS[step.action].kind == 'fault']
        assert faults[0::2][: len(faults) // 2] == faults[1::2]


@pytest.mark.slow
def test_the_seed_determines_the_steps(dry_runs):
    assert run_dry(0)[1] == dry_runs[0][1] != dry_runs[5][1]


@pytest.mark.slow
def test_printed_steps_can_be_replayed(dry_runs):
    assert all(Step.parse(str(step)) == step for _, steps in dry_runs for step in steps)


def test_shortening_keeps_only_the_cause():
    def fails(steps):
        return steps if {3, 17, 29} <= set(steps) else None

    assert shorten(list(range(30)), fails, lambda: True) == [3, 17, 29]
    assert shorten(list(range(30)), fails, lambda: False) == list(range(30))
