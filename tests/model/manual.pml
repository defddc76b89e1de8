/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of the manual mode of two nodes (docs/design/voters.md, V18 to V20).
 *
 * The vote moves in one step, which voters.pml justifies. The nodes lose power and contact at any
 * time. The administrator forces a quorum only while the other node is off, but that node may boot
 * at any later time, with or without contact.
 *
 * The model covers V18 to V20. Two nodes lose power and contact at any time, and an administrator
 * forces a quorum while the other node is off.
 *
 * - Checked: the nodes never both serve (I1); a node that serves without the administrator's
 *   consent has every acknowledged write.
 * - Bounds: 7 versions of the record.
 * - Not modelled: leases and the joint record, which voters.pml covers.
 *
 * The defects of the mutants:
 * - m_any_node: A node without the vote continues alone.
 * - m_remembers_view: A node continues alone after a boot.
 * - m_absent_is_left: A node that has vanished counts as having left cleanly.
 * - m_trusts_own_data: The last known voter needs no consent to a loss of data.
 */
#ifndef WRITES
#define WRITES 5 /* versions of the record */
#endif

#define PEER (1 - _pid)

/* The cluster record on the disk of each node. Versions are numbered as they are written. */
byte version[2], voter[2];
bool start_needs_all[2] = true;
byte written;

bool on[2] = true, has_joined[2] = true;
bool together = true; /* both nodes are in one view */
bool alone[2];	      /* the node has a view of its own, and serves */
bool saw_departure[2];

byte acknowledged, data[2]; /* the newest write of a client, and the newest one in each replica */
/* The administrator had to promise that this node stays off until it reaches its peer (V20). */
bool kept_off[2];

#define IS_CURRENT(n) (data[n] == acknowledged)

inline write_record(n, new_voter, needs_all)
{
	written++;
	version[n] = written; voter[n] = new_voter; start_needs_all[n] = needs_all
}

inline copy_record(from, to)
{
	version[to] = version[from]; voter[to] = voter[from];
	start_needs_all[to] = start_needs_all[from]
}

inline power_off()
{
	on[_pid] = false; together = false; alone[_pid] = false; saw_departure[_pid] = false;
#ifndef MUTANT_REMEMBERS_VIEW
	has_joined[_pid] = false
#endif
}

#ifdef MUTANT_ANY_NODE
#define HAS_VOTE true
#else
#define HAS_VOTE (voter[_pid] == _pid)
#endif

#ifdef MUTANT_ABSENT_IS_LEFT
#define PEER_HAS_LEFT true
#else
#define PEER_HAS_LEFT saw_departure[_pid]
#endif

#ifdef MUTANT_TRUSTS_OWN_DATA
#define NEEDS_CONSENT (voter[_pid] != _pid)
#else
#define NEEDS_CONSENT true
#endif

active [2] proctype node()
{
end:	do
	:: d_step { on[_pid] -> power_off() }
	:: d_step { !on[_pid] && !kept_off[_pid] -> on[_pid] = true }
	:: d_step { together && voter[_pid] == PEER -> power_off(); saw_departure[PEER] = true }
	:: d_step { together -> together = false }
	/* The nodes meet, and the one with the newest record brings the other up to date. */
	:: d_step {
		!together && on[_pid] && (on[PEER] || kept_off[PEER]) &&
		version[_pid] >= version[PEER] && written < WRITES ->
		on[PEER] = true; kept_off[PEER] = false; together = true;
		has_joined[0] = true; has_joined[1] = true; alone[0] = false; alone[1] = false;
		saw_departure[0] = false; saw_departure[1] = false;
		write_record(_pid, voter[_pid], true); copy_record(_pid, PEER);
		data[0] = acknowledged; data[1] = acknowledged
	   }
	:: d_step { /* V18 */
		together && voter[_pid] == PEER && written < WRITES ->
		write_record(_pid, _pid, true); copy_record(_pid, PEER)
	   }
	:: d_step { /* V19 */
		on[_pid] && !together && !alone[_pid] && HAS_VOTE &&
		(has_joined[_pid] || !start_needs_all[_pid]) ->
		alone[_pid] = true; has_joined[_pid] = true;
		assert(!alone[PEER]); /* I1 */
		assert(IS_CURRENT(_pid))
	   }
	:: d_step { /* V19 */
		alone[_pid] && start_needs_all[_pid] && PEER_HAS_LEFT && written < WRITES ->
		write_record(_pid, _pid, false)
	   }
	:: d_step {
		alone[_pid] && data[PEER] == acknowledged && acknowledged < 3 ->
		acknowledged++; data[_pid] = acknowledged
	   }
	:: d_step { /* V20 */
		on[_pid] && !on[PEER] && !alone[_pid] && written < WRITES &&
		!(voter[_pid] == _pid && (has_joined[_pid] || !start_needs_all[_pid])) ->
		assert(NEEDS_CONSENT || IS_CURRENT(_pid));
#ifndef MUTANT_ABSENT_IS_LEFT
		kept_off[PEER] = !start_needs_all[PEER];
#endif
		write_record(_pid, _pid, true);
		has_joined[_pid] = true; alone[_pid] = true;
		data[PEER] = (IS_CURRENT(_pid) -> data[PEER] : 255); data[_pid] = acknowledged
	   }
	od
}
