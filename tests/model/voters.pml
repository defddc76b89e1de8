/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of changes of the voters on three nodes (docs/design/voters.md, V10 to V12, V14 and V15).
 *
 * A view forms in one step, which cluster.pml justifies, but its members may stay in it while other
 * views form. The coordinator changes the voters to any set of its members, or back to all nodes.
 * The voter record also stands for every other record, because they are stored together.
 *
 * The model covers V10 to V12, V14 and V15 for three nodes. A view forms in one step, and its
 * members may keep it while other views form. Records spread and reach the disks at any time.
 *
 * - Checked: a lease includes a grant from a member of each view that takes over (I1); a new view
 *   knows every record that was on all disks of an earlier one (I5).
 * - Bounds: 3 epochs, 4 or 5 versions of the record, and one restart, one lost state directory or
 *   the lease of one node; not all at once.
 * - Not modelled: time, the choice of the voters (V13), Q5, and forced quorum. A step without a
 *   recommit needs more epochs than fit into memory, so it has no mutant.
 *
 * The defects of the mutants:
 * - n_no_joint, n_either: The voters change in one step, or a majority of either set is enough.
 * - n_memory: A step follows a record that the members have not stored.
 * - n_old_lease, n_unconfirmed: A member or an absent node keeps a lease from the old voters.
 * - n_lost_votes: The vote of a node with lost state counts.
 */
#ifndef EMAX
#define EMAX 3
#endif
#ifndef WRITES
#define WRITES 4 /* versions of the record, including recommits */
#endif
#ifndef RESTARTS
#define RESTARTS 0
#endif
#ifndef LOSSES
#define LOSSES 0 /* of a state directory */
#endif

#define BIT(i)	     (1 << (i))
#define HAS(m, i)    (((m) >> (i)) & 1)
#define ALL	     7
#define COUNT(m)     (HAS(m, 0) + HAS(m, 1) + HAS(m, 2))
#define FIRST(m)     (HAS(m, 0) -> 0 : (HAS(m, 1) -> 1 : 2))
#define MAJORITY(m, set) (2 * COUNT((m) & (set)) > COUNT(set))

/* The versions of the record are numbered as they are written. Their order is that of N1. */
byte epoch_of[WRITES + 1], voters[WRITES + 1] = ALL, next[WRITES + 1] = ALL;
byte written;
#define NEWER(a, b) (epoch_of[a] > epoch_of[b] || (epoch_of[a] == epoch_of[b] && (a) > (b)))
#ifdef MUTANT_EITHER
#define QUORUM(m, r) (MAJORITY(m, voters[r]) || MAJORITY(m, next[r]))
#else
#define QUORUM(m, r) (MAJORITY(m, voters[r]) && MAJORITY(m, next[r]))
#endif

byte epoch = 1, members[EMAX + 1] = ALL;
byte confirmed = BIT(1); /* the epochs in which all absent nodes are confirmed down */
byte view[3] = 1;	 /* the installed epoch, or 0 */
byte record[3], stored[3];
byte lost; /* nodes that know that they have lost their state (P7) */
byte restarts, losses;

/* The lease of node HOLDER: its epoch, and a quorum whose grants support it. */
#ifndef HOLDER
#define HOLDER 0
#endif
byte lease, granters;

byte accepted; /* the newest version that was on the disks of all members of its view (I5) */

hidden byte i, m, best, present, durable;

inline end_lease(n)
{
	lease = (n == HOLDER -> 0 : lease);
	granters = (n == HOLDER -> 0 : granters)
}

/* Sets `best` to the newest record of the nodes in `m`. */
inline find_newest()
{
	best = 0;
	for (i : 0 .. 2) {
		best = (HAS(m, i) && NEWER(record[i], best) -> record[i] : best)
	}
}

#ifdef MUTANT_LOST_VOTES
#define MAY_FORM QUORUM(m, best)
#else
#define MAY_FORM (QUORUM(m & ~lost, best) || m == ALL) /* V15 */
#endif

inline form_view(nodes)
{
	d_step {
		epoch < EMAX;
		m = nodes;
		find_newest();
		if
		:: MAY_FORM ->
			epoch++;
			members[epoch] = m;
			printf("view %d has the nodes %d and version %d\n", epoch, m, best);
			/* If the only copy was lost, a view of all nodes continues without it. */
			assert(!NEWER(accepted, best) || (m == ALL && lost));
			accepted = (NEWER(accepted, best) -> best : accepted);
			for (i : 0 .. 2) {
				view[i] = (HAS(m, i) -> epoch : view[i]);
				record[i] = (HAS(m, i) -> best : record[i])
			}
		:: else
		fi
	}
}

/* Sets `present` to the nodes that still have the view of `n`. */
inline find_present(n)
{
	present = 0;
	for (i : 0 .. 2) {
		present = present | (view[i] == view[n] -> BIT(i) : 0)
	}
}

#define COORDINATES(n) (view[n] && FIRST(members[view[n]]) == n)

/* The coordinator waits until the members' grants to absent nodes have expired (Q1). */
inline confirm_absent_nodes(n)
{
	d_step {
		COORDINATES(n) && !HAS(confirmed, view[n]);
		find_present(n);
		if
		:: present == members[view[n]] ->
			printf("view %d takes over\n", view[n]);
			confirmed = confirmed | BIT(view[n]);
			if
			:: !HAS(present, HOLDER) && lease && lease < view[n] ->
				assert(granters & present); /* I1 */
				end_lease(HOLDER)
			:: else
			fi
		:: else
		fi
	}
}

inline write_record(n, from, to)
{
	written++;
	epoch_of[written] = view[n]; voters[written] = from; next[written] = to;
	record[n] = written;
	printf("node %d writes version %d: voters %d, next %d\n", n, written, from, to)
}

inline recommit(n)
{
	d_step {
		COORDINATES(n) && epoch_of[record[n]] < view[n] && written < WRITES;
		best = record[n];
		write_record(n, voters[best], next[best])
	}
}

/* Sets `durable` to the members that have acknowledged the record of coordinator `n` (V12). */
inline find_acknowledgements(n)
{
	durable = 0;
	for (i : 0 .. 2) {
		if
		:: view[i] == view[n] &&
#ifdef MUTANT_MEMORY
		   record[i] == record[n] &&
#else
		   stored[i] == record[n] &&
#endif
#ifndef MUTANT_OLD_LEASE
		   (i != HOLDER || !lease || QUORUM(granters, record[n])) && /* V14 */
#endif
		   true -> durable = durable | BIT(i)
		:: else
		fi
	}
}

#ifdef MUTANT_UNCONFIRMED
#define IS_CONFIRMED(n) true
#else
#define IS_CONFIRMED(n) HAS(confirmed, view[n])
#endif

/* Takes one step towards the voters `wanted`. The step may undo a change that has begun (V12). */
inline change_voters(n, wanted)
{
	d_step {
		COORDINATES(n) && epoch_of[record[n]] == view[n] && IS_CONFIRMED(n) &&
		written < WRITES &&
		QUORUM(members[view[n]], record[n]) && MAJORITY(members[view[n]], wanted) &&
		(wanted == ALL || !(wanted & ~members[view[n]]));
		find_acknowledgements(n);
		best = record[n];
		if
		:: durable == members[view[n]] && (voters[best] != wanted || next[best] != wanted) ->
			accepted = (NEWER(best, accepted) -> best : accepted);
			lost = lost & ~durable;
			if
			:: next[best] == wanted -> write_record(n, wanted, wanted)
			:: next[best] != wanted && next[best] != voters[best] ->
				write_record(n, voters[best], voters[best])
#ifdef MUTANT_NO_JOINT
			:: else -> write_record(n, wanted, wanted)
#else
			:: else -> write_record(n, voters[best], wanted)
#endif
			fi
		:: else
		fi
	}
}

/* The members in `from` that have the view of `n` grant, and `n` counts by its newest record. */
inline renew_lease(n, from)
{
	d_step {
		n == HOLDER && view[n] && HAS(from, n) && QUORUM(from, record[n]);
		find_present(n);
		if
		:: !(from & ~present) -> lease = view[n]; granters = from
		:: else
		fi
	}
}

inline receive(n, from)
{
	d_step {
		NEWER(record[from], record[n]);
		record[n] = record[from]
	}
}

inline store(n)
{
	d_step {
		stored[n] != record[n];
		stored[n] = record[n]
	}
}

inline restart(n)
{
	d_step {
		restarts < RESTARTS;
		printf("node %d restarts\n", n);
		restarts++; record[n] = stored[n]; view[n] = 0;
		end_lease(n)
	}
}

inline lose_state(n)
{
	d_step {
		losses < LOSSES;
		printf("node %d loses its state\n", n);
		losses++; lost = lost | BIT(n); record[n] = 0; stored[n] = 0; view[n] = 0;
		end_lease(n)
	}
}

#define EACH_SET(action, n) \
	:: action(n, 1) :: action(n, 2) :: action(n, 3) :: action(n, 4) \
	:: action(n, 5) :: action(n, 6) :: action(n, 7)

active [3] proctype node()
{
end:	do
	:: receive(_pid, (_pid + 1) % 3)
	:: receive(_pid, (_pid + 2) % 3)
	:: store(_pid)
	:: restart(_pid)
	:: lose_state(_pid)
	:: recommit(_pid)
	:: confirm_absent_nodes(_pid)
	EACH_SET(change_voters, _pid)
#ifdef LEASES
	EACH_SET(renew_lease, _pid)
#endif
	od
}

active proctype network()
{
end:	do
	:: form_view(1) :: form_view(2) :: form_view(3) :: form_view(4)
	:: form_view(5) :: form_view(6) :: form_view(7)
	od
}
