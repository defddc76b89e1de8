# SPDX-License-Identifier: GPL-3.0-or-later
"""Verifies the Promela models exhaustively with spin, and checks that spin finds every mutant."""
import glob
import os
import re
import shlex
import shutil

import pytest

from harness import BUILD, TOP
from harness.process import run_idle

pytestmark = pytest.mark.compute

FULL = os.environ.get('FULL', '') not in ('', '0')

# The prefix of a name selects the model. Names without one of these prefixes use cluster.pml.
MODELS = {
    'k_': 'kernel.pml',
    'f_': 'fence.pml',
    't_': 'two.pml',
    'q_': 'disk.pml',
    'v_': 'volume.pml',
    'o_': 'clone.pml',
    'd_': 'database.pml',
    'r_': 'rows.pml',
    's_': 'sites.pml',
    'w_': 'late_write.pml',
    'x_': 'storage_fence.pml',
    'p_': 'parking.pml',
    'h_': 'parking_pair.pml',
    'n_': 'voters.pml',
    'm_': 'manual.pml',
    'y_': 'witness.pml',
    'j_': 'margin.pml',
}

# Maps the name of each model configuration to its preprocessor definitions. HOSTS is the mask of
# the nodes that can run the group; the other nodes are witnesses.
CONFIGURATIONS = {
    'witness': 'HOSTS=3 EMAX=3 RESTARTS=1 I4',
    'three': 'HOSTS=7 EMAX=2 RESTARTS=1',
    'moves': 'HOSTS=3 EMAX=2 RESTARTS=1 ROWS=4',
    'late3': 'HOSTS=5 EMAX=3 LATE=1 COLD FEW',
    'arbiter': 'HOSTS=3 EMAX=3 ARBITER',
    'pair': 'HOSTS=3 EMAX=4 RESTARTS=2 ROWS=3 PAIR',
    'word': 'HOSTS=3 EMAX=3 WORD FEW',
    'withdrawn': 'HOSTS=5 EMAX=3 V7 FEW',
    'calm': 'HOSTS=3 EMAX=2 RESTARTS=1 CALM=5',
    'k_hold': 'NO_DELEGATION EMAX=3',
    'k_first': 'NO_DELEGATION EMAX=3 FIRST',
    'k_late': 'NO_DELEGATION EMAX=3 FEW RESTARTS=1 LATE',
    'k_aged': 'NO_DELEGATION EMAX=3 FEW RESTARTS=1 AGED',
    'k_name': 'NO_TOKENS EMAX=3 FEW',
    'k_restart': 'NO_TOKENS EMAX=3 FEW ONE RESTARTS=1',
    'k_both': 'EMAX=3 FEW ONE',
    'k_dark': 'NO_DELEGATION EMAX=3 DARK',
    'k_dark_cold': 'NO_DELEGATION EMAX=3 FEW DARK COLD RESTARTS=1',
    'k_calm': 'NO_DELEGATION EMAX=2 FEW RESTARTS=1 CALM',
    'k_calm1': 'NO_TOKENS EMAX=2 FEW ONE CALM',
    'f_leave': 'LEAVE',
    'f_lives': 'LIVES0=3 VIEWS=3',
    'f_person': 'PERSON VIEWS=3',
    'f_lying': 'LYING VIEWS=2 COMMANDS=1',
    'f_cold': 'COLD PERSON VIEWS=2',
    't_two': 'FAULTS=5 MAINTENANCE QUEUE',
    't_isolation': 'FAULTS=4 ISOLATION',
    't_loss': 'FAULTS=3 LOSS',
    'q_hold': '',
    'v_copies': '',
    'v_rollback': 'ROLLBACK',
    'v_parked': 'PARK',
    'o_clone': '',
    'd_two': 'N=2',
    'd_three': 'N=3',
    'r_two': 'N=2 EMAX=3 LOSES=1',
    's_sites': '',
    's_pledge': 'PLEDGE TERMS=3',
    'w_watchdog': 'FORGET HANG WATCHDOG',
    'w_reservation': 'HANG',
    'w_parked': 'PARK HANG',
    'x_storage': '',
    'p_first': 'A=0 EMAX=4 RESTARTS=1',
    'p_last': 'A=2 EMAX=4',
    'p_back': 'A=1 WRITES=3 RESTARTS=1',
    'p_old': 'A=0 OLD=2',
    'p_hung': 'A=1 HUNG RESTARTS=1',
    'p_previous': 'A=2 PREVIOUS=2 EMAX=4',
    'h_disk_first': 'A=0',
    'h_disk_last': 'A=1',
    'h_arbiter_first': 'A=0 ARBITER EMAX=5',
    'h_arbiter_last': 'A=1 ARBITER EMAX=5',
    'n_steps': 'WRITES=5',
    'n_lease_first': 'LEASES HOLDER=0',
    'n_lease_last': 'LEASES HOLDER=2',
    'n_restart': 'RESTARTS=1',
    'n_lost': 'LOSSES=1',
    'm_pair': 'WRITES=7',
    'y_crash': 'CRASHES=1',
    'y_late': 'LATE',
    'y_loss': 'LOSES=1 OFFERS=2',
    'y_reset': 'LOSES=1 RESET LATE OFFERS=2',
    'y_config': 'CONFIG',
    'j_longer': '',
    'j_shorter': 'SHORTER',
    'j_fenced': 'FENCED',
}
# Configurations with larger bounds, which are checked only with FULL=1. They need up to 7 GB each.
FULL_CONFIGURATIONS = {
    'witness0': 'HOSTS=6 EMAX=3',
    't_two10': 'FAULTS=10',
    't_all': 'FAULTS=5 LOSS MAINTENANCE QUEUE',
    'q_hold2': 'RESTARTS=2',
    'late': 'HOSTS=3 EMAX=2 LATE=2',
    'arbiter1': 'HOSTS=3 EMAX=3 RESTARTS=1 ARBITER',
    'witness4': 'HOSTS=3 EMAX=4',
    'witness2': 'HOSTS=3 EMAX=3 RESTARTS=2',
    'three3': 'HOSTS=7 EMAX=3',
    'word3': 'HOSTS=3 EMAX=3 WORD',
    'word1': 'HOSTS=7 EMAX=2 RESTARTS=1 WORD',
    'late4': 'HOSTS=3 EMAX=2 LATE=2 RESTARTS=1',
    'calm3': 'HOSTS=7 EMAX=2 CALM=5',
    'f_lives0': 'LIVES0=3 LEAVE',
    'f_lives1': 'LIVES1=3 LEAVE',
    'f_views': 'VIEWS=5 COMMANDS=3',
    'f_person3': 'PERSON LIVES0=3 VIEWS=3',
    'f_cold3': 'COLD PERSON VIEWS=3',
    's_pledge4': 'PLEDGE',
}
# A mutant breaks one rule: k_aba is kernel.pml with MUTANT_ABA. The suffix _i4 marks a second
# search for the same mutant, which also checks invariant I4.
MUTANTS = {
    'no_wait': 'HOSTS=3',
    'p2_off': 'HOSTS=3 RESTARTS=1',
    'p2_off_i4': 'HOSTS=3 RESTARTS=1 I4',
    'quorum': 'HOSTS=3',
    'grant_after': 'HOSTS=3',
    'stale_epoch': 'HOSTS=3',
    'stale_epoch_i4': 'HOSTS=3 I4',
    'v6_off': 'HOSTS=3',
    'v7_keeps': 'HOSTS=5 V7 FEW',
    'g1_off': 'HOSTS=3',
    'g3_last_owner': 'HOSTS=3',
    'g4_left': 'HOSTS=3',
    'l5_off': 'HOSTS=3 RESTARTS=1',
    'l7_begin': 'HOSTS=5 LATE=1 COLD FEW',
    'l8_off': 'HOSTS=3',
    'l8_not_here': 'HOSTS=3',
    'leftover': 'HOSTS=3',
    'no_ack': 'HOSTS=3 EMAX=2 ROWS=2',
    'arbiter_both': 'HOSTS=3 ARBITER',
    'q5_any_promise': 'HOSTS=3 WORD',
    'q5_one_member': 'HOSTS=3 WORD',
    'k_k6_old': 'NO_DELEGATION FEW',
    'k_aged_receipt': 'NO_DELEGATION FEW AGED',
    'k_k6_zero': 'NO_DELEGATION FEW',
    'k_take_back': 'NO_TOKENS FEW',
    'k_granted_at': 'NO_TOKENS FEW',
    'k_k8_excluded': 'NO_TOKENS FEW',
    'k_reread': 'NO_TOKENS FEW',
    'k_note_last': 'NO_TOKENS FEW',
    'k_read_first': 'NO_TOKENS FEW',
    'k_aba': 'NO_TOKENS FEW',
    'k_start_keeps': 'NO_TOKENS FEW ONE RESTARTS=1',
    'k_start_now': 'NO_TOKENS FEW ONE RESTARTS=1',
    'k_restart_lease': 'NO_DELEGATION FEW RESTARTS=1',
    'k_not_kept': 'NO_DELEGATION DARK COLD',
    'k_same_lease': 'NO_DELEGATION DARK',
    'k_refusal': 'NO_DELEGATION FEW CALM',
    'k_k7': 'NO_DELEGATION FEW CALM',
    'k_k8_off': 'NO_TOKENS FEW ONE CALM',
    'f_takeover': 'I1_ONLY',
    'f_boot_fence': '',
    'f_unverified': 'LYING I1_ONLY VIEWS=2 COMMANDS=1',
    'f_answer_verifies': 'LYING I1_ONLY VIEWS=2 COMMANDS=1',
    'f_verification_kept': 'LYING I1_ONLY VIEWS=2 COMMANDS=1',
    'f_unproven': '',
    'f_waive_kept': '',
    'f_older_life': '',
    'n_no_joint': '',
    'n_either': 'LEASES',
    'n_memory': 'WRITES=5 RESTARTS=1',
    'n_old_lease': 'WRITES=5 LEASES',
    'n_unconfirmed': 'WRITES=5 LEASES HOLDER=2',
    'n_lost_votes': 'WRITES=5 LOSSES=1',
    'm_any_node': '',
    'm_remembers_view': '',
    'm_absent_is_left': '',
    'm_trusts_own_data': '',
    'y_any_base': '',
    'y_any_number': 'LATE',
    'y_any_incarnation': 'LOSES=1 RESET LATE OFFERS=2',
    'y_not_merged': '',
    'y_memory': 'CRASHES=1',
    'y_writers_mark': 'LOSES=1 RESET OFFERS=2',
    'y_old_member': 'LOSES=1 RESET OFFERS=2',
    'y_old_config': 'CONFIG',
    'f_with_head': '',
    'f_with_kept': '',
    'f_waive_without': 'LEAVE',
    'f_jump': 'COLD PERSON VIEWS=2',
    'f_jump_same': 'COLD PERSON VIEWS=2',
    'f_jump_clockless': 'COLD PERSON VIEWS=2',
    'f_first_life': 'COLD PERSON VIEWS=2',
    't_a3': '',
    't_a5': '',
    't_a6': '',
    't_control': 'FAULTS=1 LOSS',
    't_a12': 'FAULTS=3 MAINTENANCE',
    't_a27': 'FAULTS=1 ISOLATION',
    't_budget': 'FAULTS=2 LOSS',
    't_stale': 'FAULTS=2 QUEUE',
    'q_start': '',
    'q_quiet': '',
    'q_again': '',
    'q_sent': '',
    'q_last': '',
    'q_more': '',
    'v_freeze': '',
    'v_old_leave': '',
    'v_shrink': '',
    'v_overwrite': '',
    'v_thaw': '',
    'v_current': '',
    'v_flag': '',
    'v_owner': '',
    'v_nothing': '',
    'v_rolled_back': 'ROLLBACK',
    'v_bitmap': 'ROLLBACK',
    'v_discard': 'ROLLBACK',
    'v_resumes_replaced': 'PARK',
    'v_resumes_stale': 'PARK',
    'v_parked_proves': 'PARK',
    'v_stopping_proves': 'PARK',
    'v_parked_unused': 'PARK',
    'v_discards_parked': 'PARK',
    'v_discards_in_view': 'PARK',
    'v_times_out': 'PARK',
    'v_never_gives_up': 'PARK',
    'v_never_times_out': 'PARK',
    'o_compare': '',
    'o_newest': '',
    'o_final': '',
    'o_current': '',
    'o_join': 'RECORDS=3',
    'o_memory': 'RECORDS=3',
    'o_required': 'RECORDS=3',
    'o_volatile': '',
    'd_unstored': 'N=2',
    'd_silent': 'N=2',
    'd_quorum': '',
    'd_streaming': 'N=2',
    'd_compare': 'N=2',
    'd_impatient': 'N=2',
    'd_forget': 'N=2',
    'd_restarted': 'N=2',
    'd_overwrite': 'N=2',
    'd_unclean': 'N=2',
    'r_forgot': 'N=2 LOSES=1',
    'r_sure': 'N=2 EMAX=3 LOSES=1',
    's_free': '',
    's_compare': '',
    's_sent': '',
    's_stopped': '',
    's_undo': '',
    's_over': '',
    's_pledge': 'PLEDGE',
    's_pledge_taker': 'PLEDGE',
    's_pledge_start': 'PLEDGE TERMS=3',
    'w_counts': 'FORGET',
    'w_lazy': '',
    'w_release': 'HANG',
    'w_unguarded': 'FORGET HANG WATCHDOG',
    'w_no_reading': 'PARK',
    'w_old_reading': 'PARK',
    'w_parked_stopped': 'PARK',
    'w_parks_volatile': 'PARK FORGET HANG WATCHDOG',
    'j_lease_suffices': '',
    'j_early_end': 'SHORTER',
    'j_old_grants': '',
    'j_still_needed': 'SHORTER',
    'j_group_by_lease': 'FENCED',
    'x_rejoin': '',
    'x_no_lease': '',
    'x_old_lease': '',
    'x_late_result': '',
    'x_old_report': '',
    'p_old_vouches': 'OLD=6',
    'p_stays_parked': '',
    'p_ignores_exclusion': '',
    'p_owner_vouches': '',
    'p_adopts_old_lease': 'EMAX=4',
    'p_adopts_parked': '',
    'p_keeps_absent': 'EMAX=4 RESTARTS=1',
    'p_keeps_stopped': 'A=2 EMAX=4',
    'p_counts_as_stopped': 'A=2',
    'p_no_ack': '',
    'p_old_record': '',
    'p_lease_first': '',
    'p_keeps_lease': 'HUNG',
    'p_lease_returns': 'HUNG',
    'p_restart_vouches': 'RESTARTS=1',
    'p_trusts_previous': 'A=2 PREVIOUS=2 EMAX=4',
    'p_any_stop_continues': '',
    'h_any_slot': '',
    'h_same_epoch': '',
    'h_restart_vouches': '',
    'h_no_word': 'ARBITER',
    'h_taker_vouches': 'ARBITER',
    'h_arbiter_vouches': 'ARBITER',
}

# No change of the C code can affect a model, so `make check` only tries the machinery on the model
# of the lease. The nightly run checks all models after a change in this directory.
QUICK_CONFIGURATIONS = ('pair',)
QUICK_MUTANTS = ('no_wait',)

# The searches that run long enough to benefit from an optimized build and a large hash table. The
# size of the table affects only the speed, because colliding states are chained.
LONG_SEARCHES = ('witness', 'three', 'moves', 'calm', 's_sites', 's_pledge', *FULL_CONFIGURATIONS)


class Search:
    """One run of the verifier. Its files stay in build/model/NAME."""

    def __init__(self, name, model, definitions):
        self.directory = os.path.join(BUILD, 'model', name)
        self.model = model
        self.definitions = [f'-D{word}' for word in definitions.split()]
        self.commands = []
        shutil.rmtree(self.directory, ignore_errors=True)
        os.makedirs(self.directory)
        for path in glob.glob(os.path.join(TOP, 'tests/model/*.pml')):
            shutil.copy(path, self.directory)

    def fail(self, reason, output):
        pytest.fail(
            f'{output}\n{reason}; to reproduce: cd {self.directory} && '
            + ' && '.join(self.commands),
            pytrace=False,
        )

    def run(self, *command):
        self.commands.append(shlex.join(command))
        # Use huge pages, because the speed of a search is limited by memory latency.
        result = run_idle(
            command,
            cwd=self.directory,
            env=dict(os.environ, GLIBC_TUNABLES='glibc.malloc.hugetlb=1'),
        )
        if result.returncode != 0:
            self.fail(f'{command[0]} exited with status {result.returncode}', result.stdout)
        return result.stdout

    def verify(self, long=False):
        """Generates, compiles and runs the verifier, and returns its report."""
        self.run('spin', '-a', *self.definitions, self.model)
        self.run(
            'gcc',
            '-O2' if long else '-Og',
            '-fwhole-program',
            '-w',
            '-DSAFETY',
            '-DNOREDUCE',
            '-DNOCOMP',
            f'-DMEMLIM={7000 if FULL else 2900}',
            '-o',
            'pan',
            'pan.c',
        )
        report = self.run('./pan', '-m100000', '-w24' if long else '-w22')
        for path in glob.glob(os.path.join(self.directory, 'pan*')):
            os.unlink(path)
        print(report)
        return report

    def counterexample(self):
        """Returns the steps that lead to the error that the search found, or an empty string."""
        if not os.path.exists(os.path.join(self.directory, f'{self.model}.trail')):
            return ''
        command = ['spin', '-t', '-T', *self.definitions, self.model]
        self.commands.append(shlex.join(command))
        return run_idle(command, cwd=self.directory).stdout.partition('\n#processes')[0]


def model_of(name):
    return MODELS.get(name[:2], 'cluster.pml')


def cases(table, quick, marks=()):
    assert set(quick) <= set(table)
    return [
        pytest.param(
            name, definitions, id=name, marks=[] if name in quick else [pytest.mark.slow, *marks]
        )
        for name, definitions in table.items()
    ]


@pytest.mark.parametrize(
    'name, definitions',
    [
        *cases(CONFIGURATIONS, QUICK_CONFIGURATIONS),
        *cases(FULL_CONFIGURATIONS if FULL else {}, (), [pytest.mark.timeout(3600)]),
    ],
)
def test_invariants_hold(name, definitions):
    search = Search(name, model_of(name), definitions)
    report = search.verify(long=name in LONG_SEARCHES)
    if not re.search(r'errors: 0$', report, re.M):
        search.fail('the search found an error', search.counterexample())
    if re.search('not completed|max search depth too small|[Ss]earch truncated', report):
        search.fail('the search was not exhaustive', '')


@pytest.mark.parametrize('name, definitions', cases(MUTANTS, QUICK_MUTANTS))
def test_mutant_is_found(name, definitions):
    rule = (name[2:] if name[:2] in MODELS else name).removesuffix('_i4')
    search = Search(f'mutant_{name}', model_of(name), f'{definitions} MUTANT_{rule.upper()}')
    report = search.verify()
    steps = search.counterexample()
    print(steps)
    # Require an assertion failure. Another kind of error, such as a deadlock, would not prove that
    # an invariant detects the mutant.
    if 'assertion violated' not in report or not steps:
        search.fail('the search found no violated invariant', '')
