/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of an even split between two nodes (docs/design/fencing.md, X3, X4, X7 to X9, L9, X11, X16),
 * with takeover = "fence", one group and one record that commands change.
 *
 * There is one process. Each of its steps is a step of a node's core, a fence device or an
 * administrator, or a fault. "j hears i" means that j reads the newest state of i, at any time or
 * never. The records may or may not be included, because every fragment of a heartbeat has the
 * header but only one has the records. A node may consider the other unreachable at any time.
 *
 * Time is not modelled. A lease lasts arbitrarily long, and a group serves until it is stopped or
 * its node is off, with or without a lease. Safety therefore does not rest on leases here.
 *
 * -DMUTANT_X breaks one rule; test_model.py expects spin to find a violation then.
 *
 * The model has two nodes with takeover = "fence", one group and one record of commands. It covers
 * X3, X4, X7 to X9, X11, Q2, Q3, G1 to G4, N2 to N4, V4 to V6 and S3. Nodes restart, lose power and
 * boot at any time, and both may fence at once. A fence action can take effect late or never, and
 * can report a failure although it has worked. Leases never end, so I1 does not depend on them
 * here.
 *
 * - Checked: I1; there are never two views of one node each; an accepted command is not forgotten
 *   unless an administrator's confirmation gives it up (I5); records with the same version are
 *   equal (I4); a node never fences a peer that has discounted its vote (X4).
 * - Bounds: 2 incarnations of each node (3 of one in f_lives), 3 or 4 epochs besides the jumps of
 *   X11, and 2 commands. f_cold starts with both nodes down. f_lying adds a device that always
 *   reads off (X16, X20).
 * - Not modelled: time (X10, retries and levels), late heartbeats (D2), writes that are not yet
 *   durable (N4), and more than two nodes (X5, X6a). The simulator covers these. X29 only delays or
 *   drops a confirmation, which the model allows at any time.
 *
 * Each of these mutants shows that:
 * - f_with_head: A node that has just joined may continue alone only after it has received the
 *   records.
 * - f_jump_same, f_jump_clockless: If administrators confirm both halves in turn, only a clock can
 *   order the results.
 * - f_first_life: Fencing a node whose incarnation is unknown must not count against its first
 *   incarnation.
 */
/*
 * Number of incarnations of each node. Both start in their first incarnation, in view 1 of both
 * nodes. With COLD, they start powered off.
 */
#ifndef LIVES0
#define LIVES0 2
#endif
#ifndef LIVES1
#define LIVES1 2
#endif
#define LIVES(i) ((i) == 0 -> LIVES0 : LIVES1)
#ifndef VIEWS
#define VIEWS 4 /* highest epoch within each block of BLOCK epochs */
#endif
#ifndef COMMANDS
#define COMMANDS 2
#endif

#define BOTH	 3
#define NOBODY	 2
#define BIT(i)	 (1 << (i))
#define OTHER(i) (1 - (i))
#define MAX(a,b) ((a) > (b) -> (a) : (b))
#define SAY(text,a,b) printf(text, a, b)

/* State of the machine, which outlives the daemon. */
bit up[2];
byte life[2];	   /* incarnation of the current or last daemon */
byte group[2];
#define OFF  0
#define ON   1
#define LEFT 2	   /* stopping, or orphaned by a previous daemon */
byte promised[2];
byte row[2];	   /* epoch of the record; at most one write per view */
byte value[2];	   /* number of the command that wrote the record */

/* State of the daemon. */
bit stopped[2];	   /* the node has left the cluster gracefully (S3) */
byte seen[2];	   /* highest epoch seen */
byte accepted[2];  /* members of the view with epoch promised[i]; 0: none */
bit installed[2];  /* the accepted view is installed */
byte owner[2];	   /* the group's owner in the accepted view */
byte heard[2];	   /* newest known incarnation of the peer */
byte over[2];	   /* newest incarnation of the peer known to have ended (Q2, Q3) */
#define UNBORN 9   /* the peer was off before any incarnation of it was seen */
bit with[2], waived[2];
/* The coordinator's (node 0) knowledge of node 1, from its newest heartbeat. */
bit newborn;	   /* node 1 has restarted since the view was proposed */
bit same;	   /* node 1 has the same records (N3) */
byte tells;	   /* 0: unknown; otherwise 1 + the state of the group on node 1 */

/* Request by i to power the peer off. */
byte order[2];
#define ORDERED	 1
#define DONE	 2 /* the peer is off, but that is not yet confirmed */
byte order_life[2]; /* incarnation to which the confirmation applies */

/*
 * With LYING, the device with which i fences the peer may be connected to nothing, and then always
 * reads "off". This fault is introduced by a change of the device's settings, which happens at most
 * once. `verified` is stored on i's disk.
 */
bit lies[2], verified[2], changed;

/*
 * The number of commands written so far, and the newest accepted command, which must never be lost.
 */
byte commands, must;

#define AUTHORITY(i) (up[i] && accepted[i] && installed[i])
#define ALONE(i)     (AUTHORITY(i) && accepted[i] == BIT(i))
#ifdef I1_ONLY
#define I1	     (!(group[0] != OFF && group[1] != OFF))
#define I5(i)	     true
#else
#define I1	     (!(group[0] != OFF && group[1] != OFF) && !(ALONE(0) && ALONE(1)))
#define I5(i)	     (value[i] >= must)
#endif

/* ---- incarnations ---- */

inline forget_member(i)
{
	if
	:: (i) == 0 -> newborn = 0; same = 0; tells = 0
	:: else
	fi
}

inline forget_view(i)
{
	accepted[i] = 0; installed[i] = 0; owner[i] = NOBODY;
	forget_member(i)
}

inline forget(i)
{
	forget_view(i);
	stopped[i] = 0; seen[i] = promised[i];
	heard[i] = 0; over[i] = 0;
#ifndef MUTANT_WITH_KEPT
	with[i] = 0;
#endif
	waived[i] = 0;
	/*
	 * Drop the pending fence request. If it were executed late, the effect would equal a power
	 * loss of the peer, which the model already covers.
	 */
	order[i] = 0; order_life[i] = 0
}

inline switch_off(i)
{
	up[i] = 0; group[i] = OFF;
	forget(i);
	if
	:: life[i] == LIVES(i) -> promised[i] = 0; seen[i] = 0; row[i] = 0; value[i] = 0
	:: else
	fi
}

/* A new daemon starts after a crash of the daemon or of the machine (P2). */
inline begin(i)
{
	group[i] = (group[i] == OFF -> OFF : LEFT);
	forget(i);
	up[i] = 1; life[i]++
}

/* ---- views ---- */

inline accept(i, e, m)
{
	promised[i] = e; seen[i] = MAX(seen[i], e);
	accepted[i] = m; installed[i] = 0; owner[i] = NOBODY;
	forget_member(i);
#ifndef MUTANT_WAIVE_KEPT
	waived[i] = (m == BOTH -> 0 : waived[i])
#endif
}

/* i installs a view that contains only itself (X9). */
inline go_alone(i)
{
	accept(i, seen[i] + 1, BIT(i));
	installed[i] = 1;
	assert(I1);
	assert(I5(i))
}

/* j processes a heartbeat of i, which has accepted the same two-node view (V5, N3, N4). */
inline same_view(j, i)
{
	if
	:: (j) == 0 && !newborn ->
		installed[j] = 1;
		tells = (owner[j] == NOBODY -> 1 + group[i] : 0);
		same = (row[i] == row[j]);
		assert(!same || I5(j));
		must = (same && row[j] == promised[j] -> MAX(must, value[j]) : must)
	:: (j) == 1 && installed[i] -> installed[j] = 1
	:: else
	fi;
	/* j now has all of the peer's records (X9). */
	if
	:: installed[j] && row[i] == row[j] -> with[j] = 1
#ifdef MUTANT_WITH_HEAD
	:: installed[j] -> with[j] = 1
#endif
	:: else
	fi
}

inline merge(j, i)
{
	/* Equal record versions must have equal contents (I4). */
	assert(row[i] != row[j] || value[i] == value[j]);
	if
	:: row[i] > row[j] -> row[j] = row[i]; value[j] = value[i]
	:: else
	fi;
	if
	:: accepted[j] == BOTH && accepted[i] == BOTH && promised[i] == promised[j] &&
		owner[i] != NOBODY -> owner[j] = owner[i]
	:: else
	fi
}

/*
 * Node j receives a heartbeat from node i. `rows` says whether the heartbeat includes the records,
 * and `takes` whether j accepts the proposed view.
 */
inline hear(j, i, takes, rows)
{
	if
	:: life[i] != heard[j] ->
		heard[j] = life[i];
#ifndef MUTANT_OLDER_LIFE
		over[j] = 0;
#endif
		newborn = ((j) == 0 -> accepted[j] == BOTH : newborn)
	:: else
	fi;
	seen[j] = MAX(seen[j], MAX(promised[i], row[i]));
	over[j] = (stopped[i] -> life[i] : over[j]);
	if
	:: takes && promised[i] > promised[j] -> accept(j, promised[i], BOTH)
	:: else
	fi;
	if
	:: rows -> merge(j, i)
	:: else
	fi;
	if
	:: accepted[j] == BOTH && accepted[i] == BOTH && promised[i] == promised[j] ->
		same_view(j, i)
	:: (j) == 0 -> tells = 0; same = 0
	:: else
	fi
}

/* ---- the peer is down: X4, X7, X9, X11 ---- */

#ifdef MUTANT_BOOT_FENCE
#define WITH_TO_FENCE(i) true
#else
#define WITH_TO_FENCE(i) with[i]
#endif
#ifdef MUTANT_OLDER_LIFE
#define OUT(i) (over[i] != 0)
#elif defined(MUTANT_UNPROVEN) || defined(MUTANT_TAKEOVER)
#define OUT(i) true
#else
#define OUT(i) (over[i] && over[i] >= heard[i])
#endif
#ifdef MUTANT_WAIVE_WITHOUT
#define MAY_WAIVE(i) OUT(i)
#else
#define MAY_WAIVE(i) (with[i] && OUT(i))
#endif
#ifdef MUTANT_TAKEOVER
#define PROOF(i) true
#else
#define PROOF(i) (over[i] && over[i] >= heard[i])
#endif

#ifdef MUTANT_FIRST_LIFE
#define KNOWN(i) MAX(heard[i], 1)
#else
#define KNOWN(i) heard[i]
#endif
inline order_off(i)
{
	order[i] = ORDERED; order_life[i] = KNOWN(i);
#ifndef I1_ONLY
	assert(!waived[OTHER(i)]) /* a booting node must not fence the survivor */
#endif
}

inline carry_out(i)
{
	if
	:: !lies[i] -> switch_off(OTHER(i))
	:: else
	fi;
	order[i] = DONE
}

#if defined(LYING) && !defined(MUTANT_UNVERIFIED)
#define TRUSTS(i) verified[i]
#else
#define TRUSTS(i) true
#endif
#ifdef MUTANT_ANSWER_VERIFIES
#define READS_ON(i) true
#else
#define READS_ON(i) (!lies[i])
#endif

/* New settings point the fence device at the wrong target, and reset its verification (X20). */
inline change_settings(i)
{
	changed = 1; lies[i] = 1;
#ifndef MUTANT_VERIFICATION_KEPT
	verified[i] = 0
#endif
}

inline is_off(i, n)
{
	over[i] = (n == 0 && heard[i] == 0 -> UNBORN : MAX(over[i], n));
#ifndef MUTANT_OLDER_LIFE
	over[i] = (over[i] < heard[i] -> 0 : over[i])
#endif
}

/*
 * Epochs come in blocks of 8, and each epoch jump enters a new block. A later jump gets a higher
 * block, as with a correct clock. With MUTANT_JUMP_CLOCKLESS, a node chooses the block without a
 * clock, using only the epochs that it knows.
 */
#define BLOCK	   8
#define NEXT(e)	   (((e) / BLOCK + 1) * BLOCK)
#define OWN(i,e)   (((e) / BLOCK % 2 == (i) -> (e) / BLOCK + 2 : (e) / BLOCK + 1) * BLOCK)
inline confirm_by_person(i)
{
	order_life[i] = KNOWN(i);
	is_off(i, order_life[i]);
	order_life[i] = 0;
	if
	:: !with[i] ->
		/* Commands that only the peer has accepted are lost, as the manual warns. */
		must = value[i];
#ifdef MUTANT_JUMP_SAME
		seen[i] = NEXT(seen[i]);
#elif defined(MUTANT_JUMP_CLOCKLESS)
		seen[i] = OWN(i, seen[i]);
#elif !defined(MUTANT_JUMP)
		seen[i] = NEXT(MAX(seen[0], seen[1]));
#endif
		with[i] = 1
	:: else
	fi
}

/* ---- groups and commands ---- */

/*
 * True if i may write records: it is alone in its view, or it coordinates and both nodes have the
 * same records (N2, N3).
 */
#define WRITES(i) (AUTHORITY(i) && (accepted[i] == BIT(i) || (i) == 0 && same && !newborn))
/*
 * The group may be assigned to n if n already runs it (G4), or if the other node certainly does not
 * (G3).
 */
#define RUNS(n)	 ((n) == 0 -> group[0] == ON : tells == 1 + ON)
#define QUIET(n) ((n) == 1 -> group[0] == OFF : tells == 1 + OFF)
#define CAN_OWN(i,n) (WRITES(i) && owner[i] == NOBODY && (accepted[i] == BOTH -> \
	RUNS(n) || QUIET(n) : (n) == (i) && (group[i] == ON || PROOF(i))))

inline write_owner(i, n)
{
	owner[i] = n;
	tells = ((i) == 0 -> 0 : tells)
}

inline command(i)
{
	assert(I5(i));
	commands++;
	value[i] = commands; row[i] = promised[i];
	same = ((i) == 0 -> 0 : same);
	must = (accepted[i] == BIT(i) -> commands : must)
}

/* ---- steps ---- */

#define HEARS(j,i)                                                                             \
	:: d_step { up[i] && up[j] && !stopped[j] -> hear(j, i, 0, 0);                         \
		SAY("%d hears %d\n", j, i) }                                                   \
	:: d_step { up[i] && up[j] && !stopped[j] -> hear(j, i, 0, 1);                         \
		SAY("%d hears %d with rows\n", j, i) }
#define IS_ACTIVE(i) (up[i] && !stopped[i])
#define MAY_PROPOSE(i) (IS_ACTIVE(i) && seen[i] % BLOCK < VIEWS)
#define NODE(i)                                                                                \
	:: d_step { MAY_PROPOSE(i) && waived[i] -> go_alone(i);                                \
		SAY("%d is alone in epoch %d\n", i, promised[i]) }                             \
	:: d_step { AUTHORITY(i) -> group[i] = (group[i] == ON -> LEFT : group[i]);            \
		forget_view(i); SAY("%d loses its lease (%d)\n", i, group[i]) }                \
	:: d_step { CAN_OWN(i, 0) -> write_owner(i, 0); SAY("%d makes %d the owner\n", i, 0) }      \
	:: d_step { CAN_OWN(i, 1) -> write_owner(i, 1); SAY("%d makes %d the owner\n", i, 1) }      \
	:: d_step { AUTHORITY(i) && owner[i] == (i) && group[i] == OFF && !stopped[i] ->       \
		group[i] = ON; SAY("%d starts (%d)\n", i, 0); assert(I1) }                     \
	:: d_step { up[i] && group[i] != OFF -> group[i] = OFF; SAY("%d stops (%d)\n", i, 0) } \
	:: d_step { WRITES(i) && row[i] < promised[i] && commands < COMMANDS -> command(i);    \
		SAY("%d writes command %d\n", i, value[i]) }                                   \
	:: d_step { IS_ACTIVE(i) && WITH_TO_FENCE(i) && TRUSTS(i) && !waived[i] &&            \
		order[i] == 0 ->                                                               \
		order_off(i); SAY("%d orders life %d off\n", i, order_life[i]) }               \
	:: d_step { order[i] == ORDERED -> carry_out(i);                                       \
		SAY("%d is switched off (%d)\n", OTHER(i), order[i]) }                         \
	:: d_step { order[i] == DONE -> is_off(i, order_life[i]); order[i] = 0;                \
		order_life[i] = 0; SAY("%d has it confirmed, life %d\n", i, over[i]) }         \
	:: d_step { order[i] -> order[i] = 0; order_life[i] = 0;                               \
		SAY("the order of %d has failed (%d)\n", i, 0) }                               \
	:: d_step { IS_ACTIVE(i) && !waived[i] && MAY_WAIVE(i) -> waived[i] = 1;               \
		SAY("%d waives life %d\n", i, over[i]) }                                       \
	:: d_step { up[i] -> switch_off(i); SAY("%d loses power in life %d\n", i, life[i]) }   \
	:: d_step { !up[i] && life[i] < LIVES(i) -> begin(i); SAY("%d boots, life %d\n", i, life[i]) } \
	:: d_step { up[i] && life[i] < LIVES(i) -> begin(i);                                      \
		SAY("the agent of %d is restarted, life %d\n", i, life[i]) }
#define VERIFIES(i)                                                                            \
	:: d_step { IS_ACTIVE(i) && up[OTHER(i)] && !verified[i] && READS_ON(i) ->             \
		verified[i] = 1; SAY("%d verifies its device (%d)\n", i, lies[i]) }            \
	:: d_step { !changed && order[i] == 0 -> change_settings(i);                           \
		SAY("the device of %d has wrong settings (%d)\n", i, lies[i]) }
#define LEAVES(i)                                                                              \
	:: d_step { IS_ACTIVE(i) && group[i] == OFF -> forget(i); stopped[i] = 1;              \
		SAY("%d has left in life %d\n", i, life[i]) }
#define CONFIRMS(i)                                                                            \
	:: d_step { IS_ACTIVE(i) && !up[OTHER(i)] && !(with[i] && OUT(i)) ->                   \
		confirm_by_person(i); SAY("a person tells %d, seen %d\n", i, seen[i]) }

active proctype halves()
{
	d_step {
		owner[0] = NOBODY; owner[1] = NOBODY;
#ifdef COLD /* no node has ever run */
		skip
#else
		up[0] = 1; up[1] = 1; life[0] = 1; life[1] = 1;
		promised[0] = 1; promised[1] = 1; seen[0] = 1; seen[1] = 1;
		accepted[0] = BOTH; accepted[1] = BOTH; installed[0] = 1; installed[1] = 1;
		heard[0] = 1; heard[1] = 1; with[0] = 1; with[1] = 1;
		same = 1; tells = 1
#endif
	}
	do
	HEARS(0, 1) HEARS(1, 0)
	:: d_step { up[0] && !stopped[0] && IS_ACTIVE(1) && accepted[0] == BOTH &&
		promised[0] > promised[1] -> hear(1, 0, 1, 0);
		SAY("1 accepts the view of 0, epoch %d (%d)\n", promised[1], 0) }
	:: d_step { MAY_PROPOSE(0) && heard[0] -> accept(0, seen[0] + 1, BOTH);
		SAY("0 proposes both, epoch %d (%d)\n", promised[0], 0) }
	NODE(0) NODE(1)
#ifdef LEAVE
	LEAVES(0) LEAVES(1)
#endif
#ifdef LYING
	VERIFIES(0) VERIFIES(1)
#endif
#ifdef PERSON
	CONFIRMS(0) CONFIRMS(1)
#endif
	:: !up[0] && !up[1] -> skip
	od
}
