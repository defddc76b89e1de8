/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of a parked group (docs/design/parking.md, L30 to L33). Node A runs the group at
 * first. The instance must never serve again once another node has been assigned the group. With
 * HUNG, A may also release a group whose disk hangs (docs/design/volumes.md, U15c).
 *
 * Nodes may run the previous release (L35), and PARKED also stands for the stop of L36. Unlike in
 * the code, a node vouches despite the views that it has coordinated. That only adds behaviours.
 *
 * cluster.pml shows that lease expiry is a valid down confirmation, so this model has no time. It
 * has what that model omits: records that pass from view to view, and are lost in a restart.
 *
 * The model covers L30 to L33 for one group on three nodes. Views and heartbeats are arbitrary, a
 * deposed coordinator may still act, and a restart loses the newer records. Some nodes may have a
 * configuration without parking, or run the previous release. Unlike in the code, a node vouches
 * despite the views that it has coordinated, which only adds behaviours.
 *
 * - Checked: an instance never serves again after its group was assigned to another node, also if
 *   the group has returned since.
 * - Bounds: 4 epochs, one restart, and 3 versions of the record in a view; not all at once.
 * - Not modelled: time, which cluster.pml covers, L34, stop requests, and a second group. The
 *   mutant p_lease_first stands for a lease that begins for another group.
 *
 * The defects of the mutants:
 * - p_ignores_exclusion, p_restart_vouches: A node vouches although it may have missed a record.
 * - p_adopts_old_lease: An adoption hides a view that excluded the owner (L32).
 * - p_stays_parked: The instance survives an assignment to another node and back.
 * - p_owner_vouches: The owner's own word counts.
 * - p_trusts_previous: The owner parks a group that the previous release has adopted without L32.
 * - p_any_stop_continues: A lease begins during a stop that an assignment to another node has
 *   caused.
 */
#ifndef A
#define A 0 /* Node 0 coordinates all its views, and node 2 none. */
#endif
#ifndef EMAX
#define EMAX 3
#endif
#ifndef RESTARTS
#define RESTARTS 0
#endif
#ifndef OLD
#define OLD 0 /* mask of the nodes whose configuration has no parking */
#endif
#ifndef PREVIOUS
#define PREVIOUS 0 /* mask of the nodes that have the same configuration, but cannot park */
#endif
#ifndef WRITES
#define WRITES 2 /* record versions in each view, not counting an assignment to another node */
#endif

#define N	 3
#define BIT(i)	 (1 << (i))
#define HAS(m,i) (((m) >> (i)) & 1)
#define COORD(m) (HAS(m, 0) -> 0 : 1)
#define EPOCH(v) ((v) / 4)

#define OFF	 0
#define ON	 1
#define PARKED	 2
#define STOPPING 3
#define RELEASED 4 /* The stop hangs, and A reports the group as OFFLINE (U15c). */

byte promised[N], accepted[N]; /* `accepted` is a member mask; 0: no view */
byte version[N];	       /* of the group's record: epoch * 4 + counter */
bool names_a[N];	       /* The record names A as the owner. */
byte excluded[N];	       /* newest epoch that the node may have accepted without A (L8) */
byte followed[N];	       /* like `excluded`, but only views that another node coordinated */
byte unknown[N];	       /* Records older than this epoch may have been revoked (L31). */
byte state = ON, lease = 1;    /* of A; `lease` is its lease epoch, or 0 */
byte unproven;		       /* newest epoch that A accepted from a node in PREVIOUS */
bool taken;		       /* Another node has been assigned the group. */
bool returned;		       /* The group has been assigned to A again, by G3. */
bool first = true;	       /* A's first instance has not stopped yet. */
byte restarts;

/* For each coordinator: the members that have its record, and what they reported with it. */
byte synced[N], vouching[N], seen_state[N], seen_lease[N];

#define SAFE !(taken && lease && state != OFF && (first || !returned))

#ifdef MUTANT_OLD_VOUCHES
#define VOUCHES(i) (HAS(OLD | PREVIOUS, i) || EPOCH(version[i]) >= unknown[i])
#else
#define VOUCHES(i) (!HAS(OLD | PREVIOUS, i) && EPOCH(version[i]) >= unknown[i])
#endif

inline forget_reports(i)
{
	synced[i] = 0; vouching[i] = 0; seen_state[i] = 0; seen_lease[i] = 0
}

inline set_record(i, v, owner)
{
	version[i] = v; names_a[i] = owner;
	forget_reports(i);
#ifndef MUTANT_STAYS_PARKED
	state = ((i) == A && !names_a[i] && state != OFF && state != RELEASED -> STOPPING : state) /* G2, L30 */
#endif
}

inline accept(i, e, m)
{
#ifndef MUTANT_IGNORES_EXCLUSION
	unknown[i] = (followed[i] > unknown[i] -> followed[i] : unknown[i]);
#endif
	promised[i] = e; accepted[i] = m;
	excluded[i] = (HAS(m, A) -> excluded[i] : e);
	followed[i] = (HAS(m, A) || COORD(m) == (i) -> followed[i] : e);
	unproven = ((i) == A && HAS(PREVIOUS, COORD(m)) -> e : unproven);
	forget_reports(i)
}

#define SAME_VIEW(j,i) (accepted[j] && accepted[i] == accepted[j] && promised[i] == promised[j])
#define COORDINATES(j) (accepted[j] && COORD(accepted[j]) == (j))

inline hear(j, i)
{
	if
	:: version[i] > version[j] -> set_record(j, version[i], names_a[i])
	:: else
	fi;
	if
	:: COORDINATES(j) && SAME_VIEW(j, i) && version[i] == version[j] ->
		synced[j] = synced[j] | BIT(i);
		vouching[j] = vouching[j] | (VOUCHES(i) -> BIT(i) : 0);
		seen_state[j] = ((i) == A -> state : seen_state[j]);
		seen_lease[j] = ((i) == A -> lease : seen_lease[j])
	:: else
	fi
}

/* ---- the coordinator ---- */

#define IN_SYNC(j)     (COORDINATES(j) && (synced[j] | BIT(j)) == accepted[j])
#define RECOMMITTED(j) (COORDINATES(j) && EPOCH(version[j]) == promised[j])
#define MAY_WRITE(j)   (RECOMMITTED(j) && version[j] % 4 < WRITES)
#define STATE(j)       ((j) == A -> state : seen_state[j])
#define LEASE(j)       ((j) == A -> lease : seen_lease[j])
#define VOUCHERS(j)    (vouching[j] | (VOUCHES(j) -> BIT(j) : 0))
#ifdef MUTANT_OWNER_VOUCHES
#define VOUCHED(j) VOUCHERS(j)
#else
/* The only quorum without A consists of both other nodes, so it contains each voucher. */
#define VOUCHED(j) (VOUCHERS(j) & ~BIT(A))
#endif
/* Nodes with different objects are never in sync (C3), and parking is part of the objects. */
#define MAY_RECOMMIT(j) (IN_SYNC(j) && EPOCH(version[j]) < promised[j] && \
	!(HAS(OLD, j) && HAS(accepted[j], A)))

#ifdef MUTANT_ADOPTS_OLD_LEASE
#define ADOPTS(j) (STATE(j) == ON)
#elif defined(MUTANT_ADOPTS_PARKED)
#define ADOPTS(j) (STATE(j) == PARKED)
#else
#define ADOPTS(j) (STATE(j) == ON && LEASE(j) == promised[j])
#endif
/* Vouching says nothing about an owner that has stopped the group, so it is not kept (G4, L31). */
#define MAY_HOLD(j) (!HAS(accepted[j], A) || STATE(j) == ON || STATE(j) == PARKED)
#ifdef MUTANT_KEEPS_STOPPED
#define MAY_KEEP(j) (names_a[j] && VOUCHED(j))
#elif defined(MUTANT_KEEPS_ABSENT)
#define MAY_KEEP(j) (names_a[j] && MAY_HOLD(j) && (VOUCHED(j) || !HAS(accepted[j], A)))
#else
/* The previous release adopts a running group without the wait of L32. */
#define MAY_KEEP(j) (names_a[j] && !HAS(OLD, j) && \
	(HAS(PREVIOUS, j) -> STATE(j) == ON : MAY_HOLD(j) && (VOUCHED(j) || ADOPTS(j))))
#endif

#ifdef MUTANT_COUNTS_AS_STOPPED
#define STOPPED(j) (STATE(j) == OFF || STATE(j) == PARKED)
#else
#define STOPPED(j) (STATE(j) == OFF || STATE(j) == RELEASED)
#endif
/* G3 and Q1. A down confirmation says nothing about a lease from a later view. */
#define FREE(j) (HAS(accepted[j], A) -> STOPPED(j) : (!lease || lease > promised[j]))
#ifdef MUTANT_NO_ACK
#define KNOWN(j) (!HAS(accepted[j], A) || IN_SYNC(j))
#else
#define KNOWN(j) IN_SYNC(j)
#endif

/*
 * A recommit that clears the owner may assign the group in the same step, before any member has the
 * new record. The assignment needs no record here: it is one more record that does not name A.
 */
#define DECIDES(j)                                                                             \
	:: d_step { MAY_RECOMMIT(j) && MAY_KEEP(j) -> set_record(j, promised[j] * 4 + 1, true); \
		printf("%d keeps the owner\n", j) }                                            \
	:: d_step { MAY_RECOMMIT(j) -> taken = taken || FREE(j);                               \
		set_record(j, promised[j] * 4 + 1, false);                                     \
		printf("%d clears the owner, taken %d\n", j, taken); assert(SAFE) }            \
	:: d_step { MAY_WRITE(j) && names_a[j] -> set_record(j, version[j] + 1, false);        \
		printf("%d unassigns\n", j) }                                                  \
	:: d_step { RECOMMITTED(j) && KNOWN(j) && !names_a[j] && FREE(j) && !taken ->          \
		taken = true; printf("%d assigns another node\n", j); assert(SAFE) }           \
	:: d_step { MAY_WRITE(j) && IN_SYNC(j) && !names_a[j] && HAS(accepted[j], A) ->        \
		returned = true; set_record(j, version[j] + 1, true);                          \
		printf("%d assigns A again\n", j) }

/* ---- node A ---- */

#define ASSIGNED (accepted[A] && names_a[A] && EPOCH(version[A]) == promised[A])
#ifdef MUTANT_OLD_RECORD
#define CONFIRMED names_a[A]
#else
#define CONFIRMED ASSIGNED
#endif
#ifdef MUTANT_LEASE_FIRST /* as if the confirmation of another group were enough */
#define MAY_BEGIN true
#elif defined(MUTANT_LEASE_RETURNS)
#define MAY_BEGIN (state == OFF || state == RELEASED || state == PARKED && CONFIRMED)
#elif defined(MUTANT_ANY_STOP_CONTINUES)
#define MAY_BEGIN (state == OFF || (state == PARKED || state == STOPPING) && CONFIRMED)
#else
#define MAY_BEGIN (state == OFF || state == PARKED && CONFIRMED)
#endif
#ifdef MUTANT_TRUSTS_PREVIOUS
#define MAY_PARK true
#else
#define MAY_PARK (lease >= unproven)
#endif

#define GRANTS(i)                                                                              \
	:: d_step { (i) != A && SAME_VIEW(A, i) && (lease -> excluded[i] <= lease : MAY_BEGIN) -> \
		lease = promised[A]; state = (state == PARKED -> ON : state);                  \
		printf("%d grants, state %d\n", i, state); assert(SAFE) }

/* ---- views and faults ---- */

/* In the worst case, only the first record has reached the disk (P2, P3, S1). */
inline restart(i)
{
	restarts++;
	accepted[i] = 0; excluded[i] = ((i) == A -> 0 : promised[i]);
#ifndef MUTANT_RESTART_VOUCHES
	unknown[i] = promised[i] + 1;
#endif
	set_record(i, 5, true);
	state = ((i) == A && state != OFF -> STOPPING : state);
	lease = ((i) == A -> 0 : lease)
}

byte proposed = 3; /* mask of the epochs that are in use */

#define PROPOSES(e,m)                                                                          \
	:: d_step { (e) <= EMAX && !HAS(proposed, e) && (e) > promised[COORD(m)] ->            \
		proposed = proposed | BIT(e); accept(COORD(m), e, m);                          \
		printf("view %d of members %d is proposed\n", e, m) }
#define PROPOSALS(e) PROPOSES(e, 3) PROPOSES(e, 5) PROPOSES(e, 6) PROPOSES(e, 7)
#define HEARS(j,i)                                                                             \
	:: d_step { true -> hear(j, i); printf("%d hears %d\n", j, i) }                        \
	:: d_step { COORDINATES(i) && HAS(accepted[i], j) && promised[i] > promised[j] ->      \
		accept(j, promised[i], accepted[i]); printf("%d accepts the view of %d\n", j, i) }
#define LIVES(i) GRANTS(i)                                                                     \
	:: d_step { restarts < RESTARTS -> restart(i); printf("%d restarts\n", i) }

inline begin(i)
{
	promised[i] = 1; accepted[i] = 7; version[i] = 5; names_a[i] = true
}

active proctype cluster()
{
	d_step { begin(0); begin(1); begin(2) }
	do
	PROPOSALS(2) PROPOSALS(3) PROPOSALS(4)
	HEARS(0, 1) HEARS(0, 2) HEARS(1, 0) HEARS(1, 2) HEARS(2, 0) HEARS(2, 1)
	DECIDES(0) DECIDES(1)
	LIVES(0) LIVES(1) LIVES(2)
	:: d_step { lease -> state = (state != ON -> state : (MAY_PARK -> PARKED : STOPPING));
		lease = 0; accepted[A] = 0; forget_reports(A); printf("the lease ends\n") }
#ifdef MUTANT_KEEPS_LEASE
	:: d_step { state != OFF -> state = RELEASED; printf("A releases\n") }
#elif defined(HUNG)
	:: d_step { state != OFF -> lease = 0; accepted[A] = 0; forget_reports(A);
		state = RELEASED; printf("A gives up its lease\n") }
#endif
	:: d_step { state != OFF -> state = OFF; first = false; printf("A stops\n") }
	:: d_step { state == OFF && lease && ASSIGNED -> state = ON; printf("A starts\n");
		assert(SAFE) }
	od
}
