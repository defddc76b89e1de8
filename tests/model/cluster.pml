/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of views, grants, leases and takeover for one group. Rule numbers refer to
 * docs/design/protocol.md.
 *
 * There is one process. Each of its steps is one step of a node's core, or one tick of time. A
 * frozen, partitioned or crashed node simply takes no steps. "j hears i" models the receipt of a
 * heartbeat: j reads the newest state of i, at any time or never. With LATE, one heartbeat at a
 * time may also be delayed indefinitely, unless a newer one arrives first (D2). The choice of
 * membership (V1) is nondeterministic, so any view that V4 permits may be proposed and accepted at
 * any time.
 *
 * -DMUTANT_X breaks one rule; test_model.py expects spin to find two owners then.
 *
 * The model has one group, and three nodes with or without witnesses, two nodes with an exclusive
 * arbiter, or two nodes alone. It covers views (V2, V4 to V6), leases (L1 to L8), Q1, the group's
 * record (G1 to G4, N2, N3), and the restart of a daemon whose floating IP keeps answering (P2, L5,
 * S1).
 *
 * Time is discrete, and a lease lasts two ticks. Nodes receive and act at any time or never, which
 * covers loss, partitions and freezes. Failure detection is arbitrary, because safety does not
 * depend on it.
 *
 * - Checked: two nodes never serve the group at once (I1), and promises grow (I4). When the faults
 *   stop, exactly one node of a quorum serves after five ticks, and an owner with an unbroken lease
 *   keeps the group (I2 and I3, in calm.pml).
 * - Bounds: 2 to 4 epochs, up to 2 restarts, 1 to 4 record changes in a view, and one delayed
 *   heartbeat. With 3 epochs, that heartbeat goes only from node 0 to node 2, unless FULL is set.
 * - Not modelled: clock drift, margins, longer leases (P4), more than three nodes, unequal votes,
 *   Q2, Q3, commands, quarantine, resources, several groups, the convergence of V1 and V2, and the
 *   later re-examination of an abandoned view (L8). The simulator covers these. Two machines with
 *   one node name (P11) are covered only by state_loss.story and test_backup.py.
 *
 * Each of these mutants shows that:
 * - l8_off: A node that missed its exclusion must not get grants from a later view for its old
 *   lease (L8).
 * - l7_begin: Only stamps that were sent since a lease began may extend it (L7).
 * - no_ack: An OFFLINE report counts only together with the record that unassigns the group (G3).
 * - g4_left: Only ONLINE counts as running, and not a group that is stopping or orphaned (G4).
 * - v7_keeps: A withdrawal counts only if the proposer can no longer install the view (V7, L8).
 * - leftover: No lease may begin while a resource of the previous one may still answer (L8).
 */
#ifndef HOSTS
#define HOSTS ALL /* nodes that may run the group; the others are witnesses */
#endif
#ifndef L
#define L 2 /* lease, in ticks */
#endif
#ifdef WORD
#define V7 /* nodes may withdraw from an accepted view */
#endif
#ifndef EMAX
#define EMAX 3 /* highest epoch; initially view 1 of all nodes is installed */
#endif
#ifndef RESTARTS
#define RESTARTS 0
#endif
#ifndef ROWS
#define ROWS 1 /* record writes by a coordinator per view */
#endif
#ifdef PAIR /* two nodes without a tie-breaker */
#define FIRST 3
#else
#define FIRST ALL
#endif

#define N	 3
#define ALL	 7
#define NOBODY	 3
#define BIT(i)	 (1 << (i))
#define HAS(m,i) (((m) >> (i)) & 1)
#define HOST(i)	 HAS(HOSTS, i)
/* the member with the lowest ID coordinates (V2) */
#define COORD(m) (HAS(m, 0) -> 0 : (HAS(m, 1) -> 1 : 2))
#define OTHER(m) (HAS(m, 0) -> (HAS(m, 1) -> 2 : 1) : 0) /* non-member of a two-node view */
#define P(i,j)	 ((i) * N + (j))
#define SAY(text,a,b) printf(text, a, b)

/* State of node i. Its accepted view is (promised, accepted); accepted is 0 if it has none. */
byte promised[N];
byte accepted[N];  /* member mask of the accepted view */
byte installed[N]; /* epoch of the installed view; 0: none */
byte since[N];	   /* epoch of the node's current lease; 0: no valid lease (L8) */
byte lease[N];	   /* ticks until the lease expires; one peer's grant is enough */
byte group[N];
#define OFF  0
#define ON   1
#define LEFT 2	   /* stopping after lease expiry, or orphaned; may still serve */
byte owner[N];	   /* the group's owner according to this node's record */
byte version[N];   /* version of the group's record: epoch * 8 + counter */

/*
 * For each coordinator, the masks of the members that have accepted its view, that run the group,
 * and that have stopped the group.
 */
byte told[N], on[N], off[N];
byte acked[N];	      /* members that have the newest record */
byte wait[N];	      /* ticks until the members' grants to the absent node expire */

/* Grants of node i to other nodes. */
byte stamp[N];	      /* mask of the peers to which the node is granting a lease */
byte given[N * N];    /* ticks until the grants of i to j have certainly expired (L4) */
byte excluded[N * N]; /* highest epoch that i may have accepted without j (L8) */
/* The previous value of `excluded`, which is restored if a view without j is abandoned. */
byte before[N * N];
byte restarts;
#ifdef WORD
/*
 * State for rule Q5: a node outside the view counts as down if the node itself reports that it runs
 * nothing.
 */
/* 1 + the epoch that j has promised, if j last reported having no view and no group */
byte word[N * N];
byte included[N * N]; /* highest epoch that i may have accepted with j */
/* On the coordinator: the highest `included` value that any member has for the absent node. */
byte left_out[N];
#endif
#ifdef V7
byte drew[N]; /* epoch of the last proposal that the node has withdrawn (L8) */
#endif
#ifdef I4
byte high[N]; /* highest epoch that the node has ever accepted */
#endif

/* The heartbeat being received (v_), and the delayed heartbeat (l_). */
hidden byte v_promised, v_accepted, v_installed, v_group, v_owner, v_version, v_grant, v_clear;
#ifdef LATE
byte l_to = NOBODY, l_from, l_promised, l_accepted, l_installed, l_group, l_owner, l_version;
byte l_grant, l_clear, l_since, l_stamped;
#endif
#ifdef MUTANT_G3_LAST_OWNER
byte known[N], known_version[N]; /* owner in the newest record of any view */
#endif
hidden byte k, base;
#ifdef WORD
hidden byte v_left_out;
#endif
#ifdef CALM
hidden byte round, pass, highest, kept, lapsed;
#endif

#define ANSWERS(i) (group[i] != OFF && lease[i] > 0)
#define I1 (!(ANSWERS(0) && ANSWERS(1)) && !(ANSWERS(0) && ANSWERS(2)) && \
	    !(ANSWERS(1) && ANSWERS(2)))

/* ---- state reduction: values that no longer matter are normalized ---- */

/* Clears j's record of having excluded i, if the exclusion is older than the lease of i. */
inline settle_one(j, i)
{
	base = (since[i] -> since[i] : (installed[i] -> installed[i] : promised[i]));
	excluded[P(j, i)] = (!HOST(i) || excluded[P(j, i)] <= base -> 0 : excluded[P(j, i)]);
	before[P(j, i)] = (!excluded[P(j, i)] || before[P(j, i)] <= base -> 0 : before[P(j, i)])
}

inline settle(i)
{
	settle_one(0, i); settle_one(1, i); settle_one(2, i)
}

/* Normalizes a coordinator that has written its last record. */
inline settle_done(j)
{
#ifdef CALM
	skip
#else
	if
	:: (version[j] & 7) == ROWS -> forget_members(j)
	:: else
	fi
#endif
}

/* Normalizes a node that cannot accept any further view. */
inline settle_dead(j)
{
#ifdef CALM
	skip
#else
	if
	:: promised[j] == EMAX && !accepted[j] ->
		for (k : 0 .. N - 1) {
			given[P(j, k)] = 0; excluded[P(j, k)] = 0; excluded[P(k, j)] = 0;
			before[P(j, k)] = 0; before[P(k, j)] = 0
		}
	:: else
	fi
#endif
}

/* ---- views ---- */

inline forget_members(j)
{
	told[j] = 0; on[j] = 0; off[j] = 0; acked[j] = 0; wait[j] = 0;
#ifdef WORD
	left_out[j] = 0
#endif
}

inline forget_view(j)
{
	since[j] = 0; installed[j] = 0; accepted[j] = 0;
	owner[j] = NOBODY; version[j] = 0;
	stamp[j] = 0;
	before[P(j, 0)] = 0; before[P(j, 1)] = 0; before[P(j, 2)] = 0;
	forget_members(j)
}

/*
 * Makes the peers discard the heartbeat timestamps of j, so that grants based on those timestamps
 * no longer count. This happens when j's lease begins or expires, and when j restarts (L7, D1).
 */
inline forget_stamps(j)
{
	for (k : 0 .. N - 1) { stamp[k] = stamp[k] & ~BIT(j) }
#ifdef LATE
	l_grant = (l_to == j -> 0 : l_grant);
	l_stamped = (l_from == j -> 0 : l_stamped)
#endif
}

/* The lease of j ends (V6). */
inline lapse(j)
{
	lease[j] = 0;
	group[j] = (group[j] == ON -> LEFT : group[j]);
#ifdef CALM
	lapsed = lapsed | BIT(j);
#endif
#ifdef MUTANT_V6_OFF
	since[j] = 0;
#else
	forget_view(j);
#endif
	forget_stamps(j);
	settle(j);
	settle_dead(j)
}

/*
 * True if coordinator k has abandoned the view that j accepted, and never installed that view (L8).
 */
#ifdef MUTANT_L8_NOT_HERE
#define CAME_TO_NOTHING(j,k) (installed[j] != promised[j])
#else
#ifdef V7
#define DREW(j,k) (drew[k] == promised[j])
#else
#define DREW(j,k) false
#endif
#define CAME_TO_NOTHING(j,k)                                                 \
	((k) == j -> installed[j] != promised[j]                             \
		  : DREW(j, k) || promised[k] > promised[j] && installed[k] && \
			    installed[k] < promised[j])
#endif

inline accept(j, e, m)
{
	if
	:: accepted[j] && CAME_TO_NOTHING(j, COORD(accepted[j])) ->
		for (k : 0 .. N - 1) {
			excluded[P(j, k)] =
				(HAS(accepted[j], k) -> excluded[P(j, k)] : before[P(j, k)])
		}
	:: else
	fi;
#ifdef I4
	assert((e) > high[j]);
	high[j] = e;
#endif
	promised[j] = e;
	accepted[j] = m;
#ifndef MUTANT_G1_OFF
	owner[j] = NOBODY; version[j] = (e) * 8;
#endif
	forget_members(j);
#ifndef MUTANT_GRANT_AFTER
	stamp[j] = stamp[j] & (m);
#endif
	for (k : 0 .. N - 1) {
		before[P(j, k)] = (HAS(m, k) -> 0 : excluded[P(j, k)]);
		excluded[P(j, k)] = (HAS(m, k) -> excluded[P(j, k)] : e)
	}
#ifdef WORD
	for (k : 0 .. N - 1) { included[P(j, k)] = (HAS(m, k) -> (e) : included[P(j, k)]) }
#endif
	settle_one(j, 0); settle_one(j, 1); settle_one(j, 2)
}

#ifdef V7
inline withdraw(i)
{
	if
	:: COORD(accepted[i]) == i ->
		drew[i] = promised[i];
		for (k : 0 .. N - 1) {
			excluded[P(i, k)] =
				(HAS(accepted[i], k) -> excluded[P(i, k)] : before[P(i, k)])
		}
	:: else
	fi;
#ifndef MUTANT_V7_KEEPS
	forget_view(i);
	forget_stamps(i)
#endif
}
#endif

inline propose(i, e, m)
{
	accept(i, e, m);
	told[i] = BIT(i);
	owner[i] = NOBODY; version[i] = (e) * 8;
#ifdef MUTANT_QUORUM
	installed[i] = ((m) == BIT(i) -> e : installed[i]);
	since[i] = ((m) == BIT(i) -> e : since[i]);
	lease[i] = ((m) == BIT(i) -> L : lease[i])
#endif
}

/* ---- receiving ---- */

#ifdef MUTANT_L8_OFF
#define MAY_GRANT(j,i,lease_since) true
#else
#define MAY_GRANT(j,i,lease_since) (!(lease_since) || excluded[P(j, i)] <= (lease_since))
#endif
#ifdef MUTANT_LEFTOVER
#define MAY_BEGIN(j) true
#else
/* A new lease cannot begin while the group is still stopping or orphaned (L9). */
#define MAY_BEGIN(j) (group[j] != LEFT)
#endif
#ifdef MUTANT_STALE_EPOCH
#define NEWER(j,e) ((e) != promised[j])
#else
#define NEWER(j,e) ((e) > promised[j])
#endif
#ifdef MUTANT_GRANT_AFTER
#define GRANTS(j,i) true
#else
#define GRANTS(j,i) HAS(accepted[j], i)
#endif

#ifdef MUTANT_G1_OFF
#define HAS_ROW(j) (v_version == version[j] || v_version < promised[j] * 8)
#else
#define HAS_ROW(j) (v_version == version[j])
#endif

#ifdef MUTANT_G4_LEFT
#define IS_ON(state) ((state) != OFF)
#else
#define IS_ON(state) ((state) == ON)
#endif
#ifdef CALM
#define MORE_ROWS(j) true
#else
#define MORE_ROWS(j) ((version[j] & 7) < ROWS)
#endif

/* j processes a heartbeat of i, which has accepted the same view (V5, N1, G3, L8). */
inline same_view(j, i)
{
	if
	:: COORD(accepted[j]) == i && v_installed == promised[j] -> installed[j] = v_installed
	:: else
	fi;
	if
	:: COORD(accepted[j]) == j && MORE_ROWS(j) ->
		told[j] = told[j] | BIT(i);
		on[j] = on[j] & ~BIT(i) | (IS_ON(v_group) -> BIT(i) : 0);
		off[j] = off[j] & ~BIT(i) | (v_group == OFF -> BIT(i) : 0);
		acked[j] = acked[j] & ~BIT(i) | (HAS_ROW(j) -> BIT(i) : 0);
		wait[j] = (v_clear > wait[j] -> v_clear : wait[j]);
#ifdef WORD
		left_out[j] = (v_left_out > left_out[j] -> v_left_out : left_out[j]);
#endif
		installed[j] = (told[j] == accepted[j] -> promised[j] : installed[j])
	:: else
	fi;
	if
	:: v_version > version[j] && (v_version & 7) -> version[j] = v_version; owner[j] = v_owner
	:: else
	fi;
	/* A lease begins, or is carried over into a newer view. */
	if
	:: v_grant && installed[j] == promised[j] && (since[j] || MAY_BEGIN(j)) ->
		lease[j] = (v_grant > lease[j] -> v_grant : lease[j]);
#ifndef MUTANT_L7_BEGIN
		if
		:: !since[j] -> forget_stamps(j)
		:: else
		fi;
#endif
		since[j] = installed[j]
	:: else
	fi
}

inline other_view(j, i)
{
#ifdef MUTANT_L8_OFF
	if
	:: v_grant && !since[j] && installed[j] && MAY_BEGIN(j) ->
		since[j] = installed[j]; lease[j] = v_grant
	:: else
	fi;
#endif
	told[j] = told[j] & ~BIT(i); on[j] = on[j] & ~BIT(i);
	off[j] = off[j] & ~BIT(i); acked[j] = acked[j] & ~BIT(i)
}

/*
 * Node j processes a heartbeat from node i, which is stored in the v_ variables. If `takes` is set,
 * j accepts the view that the heartbeat proposes.
 */
inline receive(j, i, takes)
{
	/* The sender has installed a newer view without j (L6). */
	if
	:: since[j] && v_accepted && v_installed == v_promised && !HAS(v_accepted, j) &&
	   v_promised > installed[j] -> lapse(j)
	:: else
	fi;
#ifdef WORD
	word[P(j, i)] = (!v_accepted && v_group == OFF -> v_promised + 1 : 0);
	/*
	 * When a node without a view learns that a view was installed without it, the node raises
	 * its promised epoch to the epoch of that view (V7).
	 */
	if
	:: !accepted[j] && v_accepted && v_installed == v_promised && !HAS(v_accepted, j) &&
	   v_promised > promised[j] -> promised[j] = v_promised
	:: else
	fi;
#endif
	/* Accept the coordinator's proposal if it includes j and is newer than j's promise (V4). */
	if
	:: takes && HAS(v_accepted, j) && COORD(v_accepted) == i && NEWER(j, v_promised) ->
		accept(j, v_promised, v_accepted)
	:: else
	fi;
	/* Extend a running lease (L2, L3). */
	if
	:: since[j] && v_grant > lease[j] -> lease[j] = v_grant
	:: else
	fi;
	if
	:: accepted[j] && v_accepted == accepted[j] && v_promised == promised[j] -> same_view(j, i)
	:: else -> other_view(j, i)
	fi;
#ifdef MUTANT_G3_LAST_OWNER
	if
	:: known_version[i] > known_version[j] ->
		known_version[j] = known_version[i]; known[j] = known[i]
	:: else
	fi;
#endif
	settle(j);
	assert(I1)
}

inline load(j, i)
{
	v_promised = promised[i]; v_accepted = accepted[i]; v_installed = installed[i];
	v_group = group[i]; v_owner = owner[i]; v_version = version[i];
	v_grant = (HAS(stamp[i], j) -> given[P(i, j)] : 0);
	v_clear = (accepted[i] && accepted[i] != ALL -> given[P(i, OTHER(accepted[i]))] : 0);
#ifdef WORD
	v_left_out = (accepted[i] && accepted[i] != ALL -> included[P(i, OTHER(accepted[i]))] : 0)
#endif
}

/* j receives the newest timestamp of i, together with its lease epoch `since` (L1, L8). */
inline take_stamp(j, i, lease_since)
{
	if
	:: HOST(i) && GRANTS(j, i) && MAY_GRANT(j, i, lease_since) ->
		stamp[j] = stamp[j] | BIT(i);
		given[P(j, i)] = L
	:: else
	fi
}

inline read(j, i, takes)
{
	load(j, i);
#ifdef LATE
	/* A newer heartbeat supersedes the delayed one from the same sender (D2). */
	if
	:: l_to == j && l_from == i -> forget_late()
	:: else
	fi;
#endif
	receive(j, i, takes);
	take_stamp(j, i, since[i])
}

#define OFFERS(j,i) (HAS(accepted[i], j) && COORD(accepted[i]) == (i) && NEWER(j, promised[i]))

#ifdef ARBITER /* node 2 replies at once and accepts the newest proposal */
inline exchange(i, takes)
{
#ifdef MUTANT_ARBITER_BOTH
	promised[2] = 0; /* the arbiter forgets its promise */
#endif
	read(2, i, takes);
	read(i, 2, 0)
}
#endif

#ifdef LATE
inline forget_late()
{
	l_to = NOBODY; l_from = 0; l_promised = 0; l_accepted = 0; l_installed = 0;
	l_group = 0; l_owner = 0; l_version = 0; l_grant = 0; l_clear = 0;
	l_since = 0; l_stamped = 0
}

inline send_late(j, i)
{
	load(j, i);
	l_to = j; l_from = i; l_promised = v_promised; l_accepted = v_accepted;
	l_installed = v_installed; l_group = v_group; l_owner = v_owner; l_version = v_version;
	l_grant = v_grant; l_clear = v_clear; l_since = since[i]; l_stamped = 1
}

inline receive_late(j, i, takes)
{
	v_promised = l_promised; v_accepted = l_accepted; v_installed = l_installed;
	v_group = l_group; v_owner = l_owner; v_version = l_version;
	v_grant = l_grant; v_clear = l_clear;
	receive(j, i, takes);
	/*
	 * A real grant begins when the heartbeat is sent (L2). In the model, the grant begins when
	 * the heartbeat arrives, which is the worst case for safety.
	 */
	if
	:: l_stamped -> take_stamp(j, i, l_since)
	:: else
	fi;
	forget_late()
}
#endif

/* ---- groups ---- */

/*
 * A node acts as coordinator only as long as it has promised no epoch newer than its installed view
 * (N2, N3).
 */
#define COORDINATES(j) (accepted[j] && COORD(accepted[j]) == (j) && \
	installed[j] == promised[j] && told[j] == accepted[j])

/* True if the node absent from j's view is confirmed to run nothing (Q1). */
#ifdef MUTANT_NO_WAIT
#define PROOF(j) true
#elif defined(MUTANT_QUORUM)
#define PROOF(j) (accepted[j] == ALL || \
	wait[j] == 0 && given[P(j, 0)] == 0 && given[P(j, 1)] == 0)
#elif defined(MUTANT_G3_LAST_OWNER)
#define PROOF(j) (known[j] == NOBODY || HAS(accepted[j], known[j]) || \
	wait[j] == 0 && given[P(j, OTHER(accepted[j]))] == 0)
#elif defined(WORD) /* only the absent node's own report counts (Q5), as with fencing */
#define ABSENT(j) P(j, OTHER(accepted[j]))
#ifdef MUTANT_Q5_ANY_PROMISE
#define PROOF(j) (accepted[j] == ALL || word[ABSENT(j)])
#elif defined(MUTANT_Q5_ONE_MEMBER)
#define PROOF(j) (accepted[j] == ALL || word[ABSENT(j)] > included[ABSENT(j)])
#else
#define PROOF(j) (accepted[j] == ALL || \
	word[ABSENT(j)] > included[ABSENT(j)] && word[ABSENT(j)] > left_out[j])
#endif
#else
#define PROOF(j) (accepted[j] == ALL || !HOST(OTHER(accepted[j])) || \
	wait[j] == 0 && given[P(j, OTHER(accepted[j]))] == 0)
#endif

/*
 * Node n may become the owner in two cases. Either n already runs the group (G4), or no other node
 * can be running it and all other nodes know that the group has no owner (G3).
 */
#ifdef MUTANT_NO_ACK
#define FREE(j,n)  (owner[j] != (n))
#define ACKED(j,i) true
#else
#define FREE(j,n)  (owner[j] == NOBODY)
#define ACKED(j,i) HAS(acked[j], i)
#endif
#define QUIET(j,n,i) ((i) == (n) || !HAS(accepted[j], i) || \
	((i) == (j) -> group[j] == OFF : HAS(off[j], i) && ACKED(j, i)))
#define RUNS(j,n) ((n) == (j) -> IS_ON(group[j]) : HAS(on[j], n))
#define CAN_OWN(j,n) (COORDINATES(j) && HAS(accepted[j] & HOSTS, n) && FREE(j, n) && \
	(RUNS(j, n) || QUIET(j, n, 0) && QUIET(j, n, 1) && QUIET(j, n, 2) && PROOF(j)))

inline write_row(j, n)
{
	owner[j] = n; version[j]++; acked[j] = 0;
#ifdef MUTANT_G3_LAST_OWNER
	known[j] = n; known_version[j] = version[j];
#endif
	settle_done(j)
}

/* True if the group is assigned to i in its current, installed view (G1). */
#ifdef MUTANT_G1_OFF
#define ORDERED(i) (installed[i] && installed[i] == version[i] / 8 && owner[i] == (i))
#elif defined(MUTANT_V6_OFF)
#define ORDERED(i) (installed[i] && installed[i] == promised[i] && owner[i] == (i))
#else
#define ORDERED(i) (accepted[i] && installed[i] == promised[i] && owner[i] == (i))
#endif
#define CAN_START(i) (group[i] == OFF && ORDERED(i) && since[i] && lease[i])

inline stop(i)
{
	group[i] = OFF;
	lease[i] = (since[i] -> lease[i] : 0)
}

/* ---- faults and time ---- */

/* The daemon crashes and a new one starts. The floating IP stays configured (P2, L5, S1). */
inline restart(j)
{
	restarts++;
	group[j] = (group[j] == OFF -> OFF : LEFT);
	lease[j] = (group[j] == OFF -> 0 : lease[j]);
	forget_view(j);
	forget_stamps(j);
#ifdef LATE
	/* Drop a delayed heartbeat that was meant for the previous incarnation (D1). */
	if
	:: l_to == j -> forget_late()
	:: else
	fi;
#endif
#ifdef MUTANT_P2_OFF
	promised[j] = 1;
#endif
	for (k : 0 .. N - 1) {
#ifdef MUTANT_L5_OFF
		given[P(j, k)] = 0;
#else
		given[P(j, k)] = (HOST(k) && k != j -> L : 0);
#endif
		excluded[P(j, k)] = (k != j -> promised[j] : 0);
#ifdef WORD
		included[P(j, k)] = promised[j];
		word[P(j, k)] = 0
#endif
	}
	settle_one(j, 0); settle_one(j, 1); settle_one(j, 2);
	settle(j);
	settle_dead(j)
}

/* Ends the expired grants and the expired lease of j, before j can take any other step (T3). */
inline expire(j)
{
	for (k : 0 .. N - 1) { stamp[j] = (given[P(j, k)] -> stamp[j] : stamp[j] & ~BIT(k)) }
	if
	:: since[j] && !lease[j] -> lapse(j)
	:: else
	fi
}

inline tick()
{
	for (k : 0 .. N * N - 1) { given[k] = (given[k] -> given[k] - 1 : 0) }
	for (k : 0 .. N - 1) {
#ifdef MUTANT_QUORUM
		lease[k] = (lease[k] && accepted[k] != BIT(k) -> lease[k] - 1 : lease[k]);
#else
		lease[k] = (lease[k] -> lease[k] - 1 : 0);
#endif
		wait[k] = (wait[k] -> wait[k] - 1 : 0)
	}
#ifdef LATE
	l_grant = (l_grant -> l_grant - 1 : 0);
#endif
	expire(0); expire(1); expire(2)
}

inline begin(j)
{
	promised[j] = 1; accepted[j] = FIRST; installed[j] = 1;
	owner[j] = NOBODY; version[j] = 8;
#ifndef COLD /* with COLD, there are no grants yet */
	since[j] = HOST(j); lease[j] = (HOST(j) -> L : 0);
	stamp[j] = HOSTS & FIRST & ~BIT(j);
#endif
	told[j] = (j == 0 -> FIRST : 0); off[j] = told[j] & ~BIT(j); acked[j] = off[j];
	for (k : 0 .. N - 1) { given[P(j, k)] = (HAS(stamp[j], k) -> L : 0) }
#ifdef WORD
	for (k : 0 .. N - 1) { included[P(j, k)] = 1 }
#endif
#ifdef MUTANT_G3_LAST_OWNER
	known[j] = NOBODY;
#endif
}

#ifdef CALM
#include "calm.pml"
#endif

/* ---- steps ---- */

#define HEARS(j,i)                                                                             \
	:: d_step { true -> read(j, i, 0); SAY("%d hears %d\n", j, i) }                        \
	:: d_step { OFFERS(j, i) -> read(j, i, 1); SAY("%d accepts the view of %d\n", j, i) }
/*
 * One heartbeat at a time may be delayed: from node 0 to node 2 with LATE=1, between any two nodes
 * with LATE=2.
 */
#define HEARS_LATE(j,i)                                                                        \
	:: d_step { l_to == NOBODY -> send_late(j, i); SAY("%d is to hear %d late\n", j, i) }  \
	:: d_step { l_to == (j) && l_from == (i) -> receive_late(j, i, 0);                     \
		SAY("%d hears %d, late\n", j, i) }                                             \
	:: d_step { l_to == (j) && l_from == (i) -> receive_late(j, i, 1);                     \
		SAY("%d accepts the late view of %d\n", j, i) }
#define EXCHANGES(i)                                                                           \
	:: d_step { true -> exchange(i, 0); SAY("%d asks arbiter %d\n", i, 2) }                \
	:: d_step { HAS(accepted[i], 2) -> exchange(i, 1); SAY("%d claims arbiter %d\n", i, 2) }
#define PROPOSES(i,e,m)                                                                        \
	:: d_step { (e) > promised[i] -> propose(i, e, m);                                     \
		SAY("%d proposes members %d\n", i, m) }
#define WRITES(j,n)                                                                            \
	:: d_step { (version[j] & 7) < ROWS && CAN_OWN(j, n) -> write_row(j, n);                          \
		SAY("%d makes %d the owner\n", j, n) }
#define RELEASES(j)                                                                            \
	:: d_step { (version[j] & 7) < ROWS && COORDINATES(j) && owner[j] != NOBODY ->                    \
		write_row(j, NOBODY); SAY("%d makes %d the owner\n", j, NOBODY) }
#define LIVES(i)                                                                               \
	:: d_step { CAN_START(i) -> group[i] = ON; SAY("%d starts, lease %d\n", i, lease[i]);  \
		assert(I1) }                                                                   \
	:: d_step { group[i] != OFF -> stop(i); SAY("%d stops, lease %d\n", i, lease[i]) }     \
	:: d_step { restarts < RESTARTS -> restart(i);                                         \
		SAY("%d restarts, promise %d\n", i, promised[i]) }

/* Node i withdraws from a view that it has accepted but not installed (V7). */
#define WITHDRAWS(i)                                                                           \
	:: d_step { accepted[i] && !installed[i] -> withdraw(i);                               \
		SAY("%d withdraws, promise %d\n", i, promised[i]) }

#ifdef PAIR
#define PROPOSALS(e) PROPOSES(0, e, 3)
#elif defined(MUTANT_QUORUM)
#define PROPOSALS(e) PROPOSES(0, e, 1) PROPOSES(1, e, 2)
#else
#define PROPOSALS(e) PROPOSES(0, e, 3) PROPOSES(0, e, 5) PROPOSES(0, e, 7) PROPOSES(1, e, 6)
#endif

active proctype cluster()
{
	d_step { begin(0); begin(1); begin(2); skip }
	do
	HEARS(0, 1) HEARS(1, 0)
#ifdef ARBITER
	EXCHANGES(0) EXCHANGES(1)
#elif !defined(PAIR)
	HEARS(0, 2) HEARS(1, 2) HEARS(2, 0) HEARS(2, 1)
#endif
#ifdef LATE
	HEARS_LATE(2, 0)
#if LATE == 2
	HEARS_LATE(0, 1) HEARS_LATE(0, 2) HEARS_LATE(1, 0) HEARS_LATE(1, 2) HEARS_LATE(2, 1)
#endif
#endif
#ifdef FEW /* two overlapping views only */
	PROPOSES(0, 2, 3) PROPOSES(1, 3, 6)
#else
	PROPOSALS(2)
#if EMAX >= 3
	PROPOSALS(3)
#endif
#endif
#if EMAX >= 4
	PROPOSALS(4)
#endif
	WRITES(0, 0) WRITES(0, 1) WRITES(0, 2) WRITES(1, 1) WRITES(1, 2)
	RELEASES(0) RELEASES(1)
	LIVES(0) LIVES(1)
#ifndef PAIR
	LIVES(2)
#endif
#ifdef V7
	WITHDRAWS(0) WITHDRAWS(1) WITHDRAWS(2)
#endif
#ifdef CALM
	CALMS(7, 0) CALMS(3, 0) CALMS(5, 0) CALMS(6, 1)
#endif
	:: d_step { true -> tick(); SAY("tick: leases of 0 and 1 are %d, %d\n", lease[0], lease[1]) }
	od
}
