/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of the BPF datapath (docs/design/kernel.md, K1 to K10) on top of views and leases
 * (docs/design/protocol.md). Nodes 0 and 1 are granters, and A is the holder of the lease under test. Each
 * node consists of a daemon and a kernel that keeps running without it.
 *
 * There is one process. Each of its steps is a step of one daemon or one kernel, or one tick of
 * time. The actions that follow a decision of the core (stores into the map, revoking a delegation)
 * are separate steps, so a daemon may crash or freeze forever between any two. A message carries
 * the sender's current state to the receiver in a single step. With LATE, one message at a time may
 * be delayed indefinitely.
 *
 * The model checks Q1, on which I1 rests: once the coordinator of a view without A has confirmed
 * that A's lease has expired, no lease that began before that view is ever valid in A's kernel.
 * Groups are not modelled; A is assumed to serve whenever its kernel has a valid lease.
 *
 * -DMUTANT_X breaks one rule; test_model.py expects spin to find two owners then.
 *
 * The model has a lease holder and two granters, and covers K1 to K10. Each node consists of a
 * daemon and a kernel that continues without it. Both can be interrupted between their accesses to
 * the shared map.
 *
 * - Checked: once a view without the holder has a down confirmation (Q1, or Q6 in k_dark), no
 *   earlier lease is valid in the holder's kernel (I1). When the faults stop, an unresponsive but
 *   reachable holder keeps its lease, also with a frozen granter, and an abandoned one is replaced
 *   after one lease (I2 and I3, in kernel_calm.pml).
 * - Bounds: 3 epochs. Token grants and delegations are checked separately for all views. Their
 *   combination, a restart and a late probe are checked only for two overlapping views.
 * - Not modelled: groups, incarnations, the epoch test of K5, several grants in the map, late
 *   heartbeats, a stale read of the map (K7), and K12.
 *
 * Each of these mutants shows that:
 * - k_aba: The kernel must check L8 last, because a delegation can be revoked and renewed during a
 *   probe (K9).
 * - k_not_kept, k_same_lease: A refusal must outlive the lease that it ends (K5, Q6).
 * - k_restart_lease: A new daemon must end the old lease (K10).
 *
 * Spin finds no violation without the generation of tokens, or without K4's condition that the
 * lease is valid. Both are precautions, and have no mutant.
 */
#ifndef L
#define L 2 /* lease, in ticks */
#endif
#ifndef EMAX
#define EMAX 3 /* highest epoch; initially view 1 of all nodes is installed */
#endif
#ifndef RESTARTS
#define RESTARTS 0
#endif

#define A	  2
#define ALL	  7
#define OUTSIDE	  3 /* members of a view without A */
#define NONE	  3
#define BIT(i)	  (1 << (i))
#define HAS(m,i)  (((m) >> (i)) & 1)
#define MAX(a,b)  ((a) > (b) -> (a) : (b))
#define LESS(t)	  ((t) -> (t) - 1 : 0)
/* The lowest ID coordinates (V2). A has the lowest ID with FIRST, and otherwise the highest. */
#ifdef FIRST
#define COORD(m) (HAS(m, A) -> A : 0)
#else
#define COORD(m) (HAS(m, 0) -> 0 : 1)
#endif
#define SAY(text,a,b) printf(text, a, b)

/* State of every core. The accepted view is (promised, accepted); accepted is 0 if it has none. */
byte promised[3], accepted[3];
/*
 * On the coordinator: the members that have accepted its view. The view is installed once all
 * members have accepted it.
 */
byte told[3];

/* State of A's core. */
byte installed, since, lease; /* view epoch; lease epoch (L8); ticks until the lease expires */
/* The map update that A's daemon still has to store. */
byte todo;
#define WORD  1 /* extends the current lease */
#define BEGIN 2
#define END   3
/*
 * A map update consists of two stores, in either order. This variable names the store that is
 * already done, or is 0 if neither is.
 */
byte half;
/*
 * State of A's kernel. The model does not number lease generations; it drops the state of the old
 * generation when a new one begins.
 */
byte k_lease; /* ticks until the lease in the kernel expires (K3) */
byte k_epoch; /* lease_epoch in the map */
byte k_begun; /* epoch in which the lease began; used only by the invariant */
bit k_refused;
/* With DARK, the kernel also knows A's installed epoch and the newest view that excludes A (K5). */
#ifdef DARK
byte k_installed, k_dark;
bit reborn; /* k_dark is to be reset after a restart (K10) */
#define OVER	  (k_refused || k_installed < k_dark)
#define LEASE	  (k_lease && !OVER -> k_lease : 0)
#define UNTOLD	  (installed != k_installed)
#define MAY(part) (half != (part) && ((part) == 2 || half == 2)) /* the lease is stored last */
#else
#define OVER	  k_refused
#define LEASE	  k_lease
#define UNTOLD	  false
#define MAY(part) (half != (part))
#endif

/* State of the granters' daemons regarding A. */
byte at[2]; /* the daemon's next action */
#define CLEAR	    1 /* revoke the delegation */
#define READ	    2 /* read granted_at */
#define START_CLEAR 3 /* the same two actions at daemon start-up */
#define START_NOW   4
byte given[2];		      /* ticks until the node's grants to A have certainly expired (L4) */
byte excluded[2];	      /* highest epoch that the node has accepted without A (L8) */
/*
 * The remaining ticks of a grant based on A's newest heartbeat, and the lease epoch in that
 * heartbeat.
 */
byte stamp[2], stamp_epoch[2];
/*
 * The remaining ticks of a grant based on the newest token from A's kernel, and the lease epoch in
 * that token.
 */
byte token[2], token_epoch[2];
#ifdef MUTANT_START_KEEPS
/*
 * The daemon has restarted, and does not know that its predecessor's delegation is still in force.
 */
bit restarted[2];
#endif
/* State of the granters' kernels. */
byte deleg[2]; /* 0: no delegation; otherwise 1 + grant_excluded (K8) */
byte granted_at[2]; /* ticks until the kernel's last delegated grant expires */
/*
 * The state of a probe from A that a granter's kernel is processing. The kernel may be preempted
 * during that work.
 */
byte p_state, p_at, p_left, p_epoch;
#define CHECKED 1
#define NOTED	2
#define GRANTED 3 /* the reply is in flight */

byte wait; /* node 0: ticks until the grants of node 1 expire (Q1) */
byte cleared = 0; /* newest view without A whose coordinator has confirmed A down */
byte restarts;
#ifdef LATE
byte l_kind, l_to, l_left;
#define GRANT  1 /* a delayed grant to A's kernel; l_left is its remaining ticks */
#define ANSWER 2 /* a delayed reply from A's kernel; l_left is its lease epoch */
#endif
hidden byte r;
#ifdef CALM
hidden byte round, kept, highest, k;
#endif

#define I1 (LEASE == 0 || k_begun >= cleared)

/* ---- conditions for grants ---- */

#ifdef MUTANT_K6_OLD
#define SINCE(e,b) true
#else
#define SINCE(e,b) ((e) >= excluded[b])
#endif
#ifdef MUTANT_K6_ZERO
#define TOKEN_OK(b,e) ((e) == 0 || SINCE(e, b))
#else
#define TOKEN_OK(b,e) ((e) && SINCE(e, b))
#endif
/*
 * True if b may grant to A: A has no lease, or b has not excluded A since the lease's epoch e (L8).
 */
#define STAMP_OK(b,e) ((e) == 0 || (e) >= excluded[b])
#define GRANTS(b)     (HAS(accepted[b], A))
/* The delegation as stored in the map (K8). */
#ifdef MUTANT_K8_EXCLUDED
#define DELEGATED(b,e) (deleg[b] && (e))
#else
#define DELEGATED(b,e) (deleg[b] && (e) && (e) >= deleg[b] - 1)
#endif

/* Clears timestamps and tokens that can no longer lead to a grant. This reduces the state space. */
inline settle(b)
{
	if
	:: stamp[b] == 0 || !STAMP_OK(b, stamp_epoch[b]) -> stamp[b] = 0; stamp_epoch[b] = 0
	:: else
	fi;
	if
	:: token[b] == 0 || !TOKEN_OK(b, token_epoch[b]) -> token[b] = 0; token_epoch[b] = 0
	:: else
	fi
}

inline forget_probe()
{
	p_state = 0; p_at = 0; p_left = 0; p_epoch = 0
}

inline forget_late()
{
#ifdef LATE
	l_kind = 0; l_to = 0; l_left = 0
#else
	skip
#endif
}

/* Discards A's earlier heartbeat timestamps, so that no grant can be based on them (L7, D1). */
inline forget_stamps()
{
	stamp[0] = 0; stamp[1] = 0; stamp_epoch[0] = 0; stamp_epoch[1] = 0;
	forget_probe()
}

/* Starts a new lease generation, which invalidates all earlier tokens (K1). */
inline next_generation()
{
/* Dropping old tokens is a precaution on which safety does not depend. */
#ifndef MUTANT_GENERATION
	token[0] = 0; token[1] = 0; token_epoch[0] = 0; token_epoch[1] = 0;
	forget_late();
#endif
	k_refused = 0
}

/* ---- A's daemon ---- */

/* A's lease ends, and A discards its view (V6). */
inline lapse()
{
	since = 0; lease = 0; installed = 0; accepted[A] = 0; told[A] = 0;
	forget_stamps();
	todo = END
}

/*
 * Reads the kernel's lease state and handles an expired lease. Every step of the core does this
 * first (K7, T3).
 */
inline look()
{
	if
	:: since ->
#ifndef MUTANT_REFUSAL
		if
		:: OVER -> lapse()
		:: else
		fi;
#endif
#ifndef MUTANT_K7
		lease = (since && LEASE > lease -> k_lease : lease);
#endif
		if
		:: since && !lease -> lapse()
		:: else
		fi
	:: else
	fi
}

/*
 * Schedules a map update if the core's lease differs from the kernel's. Every step of the core does
 * this last.
 */
inline leave()
{
	todo = (todo == 0 && since && (since != k_epoch || UNTOLD || lease > k_lease && !k_refused) ->
		WORD : todo)
}

/* A processes a heartbeat of b, which has accepted the same view (V5, L8). */
inline same_view(b)
{
	if
	:: COORD(accepted[A]) == A ->
		told[A] = told[A] | BIT(b);
		installed = (told[A] == accepted[A] -> promised[A] : installed)
	:: COORD(accepted[A]) == (b) && told[b] == accepted[b] -> installed = promised[A]
	:: else
	fi;
	if
	:: r && installed == promised[A] && todo == 0 ->
		lease = MAX(lease, r);
		if
		:: !since -> forget_stamps(); todo = BEGIN
		:: else
		fi;
		since = installed
	:: else
	fi
}

#define OFFERS(j,i) (HAS(accepted[i], j) && COORD(accepted[i]) == (i) && promised[i] > promised[j])

/*
 * Node A receives the newest heartbeat from b. If `takes` is set, A accepts the view that the
 * heartbeat proposes.
 */
inline hear(b, takes)
{
	look();
	r = (GRANTS(b) && stamp[b] -> stamp[b] : 0);
	given[b] = MAX(given[b], r);
	/* A's lease ends when A learns of a newer view that excludes it (L6). */
	if
	:: since && accepted[b] && !HAS(accepted[b], A) && promised[b] > installed -> lapse(); r = 0
	:: else
	fi;
	/* Accept the proposed view (V4). */
	if
	:: takes -> accept(A, promised[b], accepted[b])
	:: else
	fi;
	lease = (since && r > lease -> r : lease);
	if
	:: accepted[A] && accepted[A] == accepted[b] && promised[A] == promised[b] -> same_view(b)
	:: else
	fi;
	leave()
}

inline hear_answer()
{
	look();
	lease = (since && p_left > lease -> p_left : lease);
	forget_probe();
	leave()
}

/* Stores the lease expiry, which is one of the two stores of a map update (K2). */
inline store_word()
{
	if
	:: todo == WORD -> k_lease = (k_refused || k_lease >= lease -> k_lease : lease)
	:: todo == BEGIN -> next_generation(); k_lease = lease; k_begun = since
	:: todo == END -> next_generation(); k_lease = 0; k_begun = 0
	fi;
#ifdef DARK
	k_dark = (reborn -> 0 : k_dark); reborn = 0;
#endif
	assert(I1)
}

inline store(part)
{
	if
	:: part == 1 -> store_word()
	:: else -> k_epoch = since;
#ifdef DARK
		k_installed = installed; assert(I1)
#endif
	fi;
	todo = (half -> 0 : todo);
	half = (half -> 0 : part)
}

/* A's daemon crashes at any instruction, while its kernel keeps running (K10). */
inline restart_holder()
{
	restarts++;
	lapse();
	half = 0;
#ifdef DARK
	reborn = 1;
#endif
#ifdef MUTANT_RESTART_LEASE /* the old lease is not ended */
	todo = 0
#endif
}

/* ---- A's kernel ---- */

/* A grant extends the kernel's lease, but cannot revive an expired one (K4). */
inline take_grant(left)
{
/*
 * This mutant lets a grant revive an expired lease. Forbidding that is only a precaution.
 */
#ifdef MUTANT_LAPSE
	k_lease = (k_begun && !k_refused && (left) > k_lease -> (left) : k_lease);
#else
	k_lease = (LEASE && (left) > k_lease -> (left) : k_lease);
#endif
	assert(I1)
}

/* A peer's refusal ends the kernel's lease at once (K5). */
inline refuse()
{
	k_lease = 0; k_refused = 1
}

/* Node 0 probes A's kernel with its installed view and gets an immediate reply (Q6). */
inline darken()
{
#ifdef DARK
#ifndef MUTANT_SAME_LEASE
	k_refused = (k_lease && !OVER -> 1 : k_refused);
#endif
#ifndef MUTANT_NOT_KEPT
	k_dark = MAX(k_dark, promised[0]);
#endif
	cleared = promised[0];
	assert(I1)
#endif
}

/* ---- the granters' daemons ---- */

inline accept(j, e, m)
{
	promised[j] = e; accepted[j] = m;
	told[j] = (COORD(m) == (j) -> BIT(j) : 0)
}

/* The core has accepted a view, possibly without A, but has not announced it yet (K9). */
inline accept_granter(b, e, m)
{
	accept(b, e, m);
	wait = ((b) == 0 -> 0 : wait);
	excluded[b] = (HAS(m, A) -> excluded[b] : e);
	at[b] = (HAS(m, A) || !deleg[b] -> 0 : CLEAR);
#ifdef MUTANT_TAKE_BACK
	at[b] = 0;
#elif defined(MUTANT_START_KEEPS)
	at[b] = (restarted[b] -> 0 : at[b]);
#endif
	settle(b)
}

inline take_back(b)
{
	if
#ifdef MUTANT_READ_FIRST
	:: at[b] == CLEAR -> given[b] = MAX(given[b], granted_at[b]); at[b] = READ
	:: at[b] == READ -> deleg[b] = 0; at[b] = 0
#else
	:: at[b] == CLEAR -> deleg[b] = 0; at[b] = READ
	:: at[b] == READ ->
#ifndef MUTANT_GRANTED_AT
		given[b] = MAX(given[b], granted_at[b]);
#endif
		at[b] = 0
#endif
	:: at[b] == START_CLEAR -> deleg[b] = 0; at[b] = START_NOW
	:: at[b] == START_NOW ->
#ifndef MUTANT_START_NOW
		given[b] = L; /* assume that the previous daemon has just granted a lease (L5) */
#endif
		at[b] = 0
	fi
}

/* A granter's daemon crashes at any instruction, while its kernel keeps running (K10). */
inline restart_granter(b)
{
	restarts++;
	accepted[b] = 0; told[b] = 0;
	wait = ((b) == 0 -> 0 : wait);
	given[b] = 0; excluded[b] = promised[b];
	stamp[b] = 0; token[b] = 0; stamp_epoch[b] = 0; token_epoch[b] = 0;
	at[b] = START_CLEAR;
#ifdef MUTANT_START_KEEPS
	given[b] = L; at[b] = 0; restarted[b] = 1
#elif defined(MUTANT_START_NOW) /* the wait of L5 starts before the revocation */
	given[b] = L
#endif
}

/* b receives A's newest heartbeat. */
inline hear_holder(b)
{
	stamp[b] = L; stamp_epoch[b] = since;
	told[b] = (accepted[b] && accepted[A] == accepted[b] && promised[A] == promised[b] &&
		COORD(accepted[b]) == (b) -> told[b] | BIT(A) : told[b]);
	settle(b)
}

/* View agreement between nodes 0 and 1. */
#define TOGETHER (accepted[0] && accepted[0] == accepted[1] && promised[0] == promised[1])
inline hear_told()
{
	told[0] = told[0] | BIT(1);
	wait = (accepted[0] == OUTSIDE -> MAX(wait, given[1]) : 0)
}

/*
 * True if node 0 may confirm that A is down: it has a view without A, and all grants to A have
 * expired (Q1).
 */
#define PROOF (accepted[0] == OUTSIDE && told[0] == OUTSIDE && at[0] == 0 && wait == 0 && \
	given[0] == 0 && cleared != promised[0])

/* b receives a reply from A's kernel, whose lease epoch is e. */
inline take_token(b, e)
{
	token[b] = L; token_epoch[b] = e;
	settle(b)
}

/* ---- the granters' kernels: K8, in the order of lease_delegated() ---- */

inline probe(b)
{
	p_state = CHECKED; p_at = b; p_left = L; p_epoch = since
}

inline probe_on()
{
	if
#ifdef MUTANT_NOTE_LAST
	:: p_state == CHECKED && DELEGATED(p_at, p_epoch) -> p_state = NOTED
	:: p_state == NOTED ->
		granted_at[p_at] = MAX(granted_at[p_at], p_left); p_state = GRANTED
#else
	:: p_state == CHECKED ->
		granted_at[p_at] = MAX(granted_at[p_at], p_left); p_state = NOTED
#ifdef MUTANT_K8_OFF
	:: p_state == NOTED && false -> p_state = GRANTED
#elif defined(MUTANT_REREAD)
	:: p_state == NOTED -> p_state = GRANTED
#elif defined(MUTANT_ABA)
	:: p_state == NOTED && deleg[p_at] -> p_state = GRANTED
#else
	:: p_state == NOTED && DELEGATED(p_at, p_epoch) -> p_state = GRANTED
#endif
#endif
	:: else -> forget_probe() /* nothing is granted */
	fi
}

/* ---- time ---- */

inline tick_granter(b)
{
	given[b] = LESS(given[b]); stamp[b] = LESS(stamp[b]); token[b] = LESS(token[b]);
	granted_at[b] = LESS(granted_at[b]);
	settle(b)
}

inline tick()
{
	lease = LESS(lease); k_lease = LESS(k_lease); wait = LESS(wait);
	tick_granter(0); tick_granter(1);
	p_left = LESS(p_left);
	if
	:: p_left == 0 -> forget_probe()
	:: else
	fi;
#ifdef LATE
	if
	:: l_kind == GRANT -> l_left = LESS(l_left);
		if
		:: l_left == 0 -> forget_late()
		:: else
		fi
	:: else
	fi
#endif
}

inline begin()
{
	promised[0] = 1; promised[1] = 1; promised[2] = 1;
	accepted[0] = ALL; accepted[1] = ALL; accepted[2] = ALL;
	told[COORD(ALL)] = ALL;
	installed = 1;
	stamp[0] = L; stamp[1] = L;
#ifndef COLD /* with COLD, there are no grants yet */
	since = 1; lease = L; k_lease = L; k_epoch = 1; k_begun = 1;
#ifdef DARK
	k_installed = 1;
#endif
	stamp_epoch[0] = 1; stamp_epoch[1] = 1;
	given[0] = L; given[1] = L
#endif
}

#ifdef CALM
#include "kernel_calm.pml"
#endif

/* ---- steps ---- */

#define GRANTER(b)                                                                             \
	:: d_step { todo == 0 && at[b] == 0 -> hear_holder(b);                                 \
		SAY("%d hears A, lease epoch %d\n", b, since) }                                \
	:: d_step { restarts < RESTARTS -> restart_granter(b);                                 \
		SAY("%d restarts, promise %d\n", b, promised[b]) }                             \
	:: d_step { at[b] -> take_back(b); SAY("%d takes back, given %d\n", b, given[b]) }     \
	:: d_step { todo == 0 && at[b] == 0 -> hear(b, 0);                                     \
		SAY("A hears %d, lease %d\n", b, lease) }                                      \
	:: d_step { todo == 0 && at[b] == 0 && OFFERS(A, b) -> hear(b, 1);                     \
		SAY("A accepts the view of %d, epoch %d\n", b, promised[A]) }
/* Steps between b's daemon and A's kernel (K6). */
#define PROBES(b)                                                                              \
	:: d_step { at[b] == 0 && TOKEN_OK(b, k_epoch) -> take_token(b, k_epoch);              \
		SAY("%d hears A's kernel, lease epoch %d\n", b, k_epoch) }                     \
	:: d_step { at[b] == 0 && GRANTS(b) && token[b] ->                                     \
		given[b] = MAX(given[b], token[b]); take_grant(token[b]);                      \
		SAY("%d probes A's kernel, which has %d\n", b, k_lease) }
/*
 * During heartbeat offload, the prober uses an older token but grants a full lease, counted from
 * the current time (K22).
 */
#ifdef MUTANT_AGED_RECEIPT
#define COUNTED(b) token[b]
#else
#define COUNTED(b) L
#endif
#define PACES(b)                                                                               \
	:: d_step { at[b] == 0 && GRANTS(b) && token[b] ->                                     \
		given[b] = MAX(given[b], COUNTED(b)); take_grant(L);                           \
		SAY("%d paces A's kernel, which has %d\n", b, k_lease) }
/* Steps between A's daemon and b's kernel (K8). */
#define DELEGATES(b)                                                                           \
	:: d_step { at[b] == 0 && GRANTS(b) && !deleg[b] -> deleg[b] = 1 + excluded[b];        \
		SAY("%d delegates, excluded %d\n", b, excluded[b]) }                           \
	:: d_step { at[b] == 0 && deleg[b] -> at[b] = CLEAR;                                   \
		SAY("%d is to take back (%d)\n", b, 0) }                                       \
	:: d_step { todo == 0 && since && p_state == 0 && DELEGATED(b, since) -> probe(b);     \
		SAY("A probes the kernel of %d, lease epoch %d\n", b, since) }

#define ACCEPTS(b,i)                                                                           \
	:: d_step { at[b] == 0 && at[i] == 0 && OFFERS(b, i) ->                                \
		accept_granter(b, promised[i], accepted[i]);                                   \
		SAY("%d accepts the view of %d\n", b, i) }
#define PROPOSES(i,e,m)                                                                        \
	:: d_step { at[i] == 0 && (e) > promised[i] -> accept_granter(i, e, m);                \
		SAY("%d proposes members %d\n", i, m) }
#ifdef LATE
#define LATER(b)                                                                               \
	:: d_step { at[b] == 0 && GRANTS(b) && token[b] && l_kind == 0 ->                      \
		given[b] = MAX(given[b], token[b]); l_kind = GRANT; l_left = token[b];         \
		SAY("a probe of %d is under way, %d\n", b, l_left) }                           \
	:: d_step { TOKEN_OK(b, k_epoch) && l_kind == 0 ->                                     \
		l_kind = ANSWER; l_to = b; l_left = k_epoch;                                   \
		SAY("an answer to %d is under way, lease epoch %d\n", b, l_left) }             \
	:: d_step { l_kind == ANSWER && l_to == (b) && at[b] == 0 -> take_token(b, l_left);    \
		forget_late(); SAY("%d hears A's kernel, late (%d)\n", b, 0) }
#endif

#ifdef FEW /* two overlapping views only */
#define PROPOSALS(e)
#elif defined(FIRST)
#define PROPOSALS(e)                                                                           \
	PROPOSES(0, e, 3)                                                                      \
	:: d_step { todo == 0 && (e) > promised[A] -> look(); accept(A, e, ALL); leave();      \
		SAY("A proposes members %d, epoch %d\n", ALL, e) }                             \
	:: d_step { todo == 0 && (e) > promised[A] -> look(); accept(A, e, 5); leave();        \
		SAY("A proposes members %d, epoch %d\n", 5, e) }                               \
	:: d_step { todo == 0 && (e) > promised[A] -> look(); accept(A, e, 6); leave();        \
		SAY("A proposes members %d, epoch %d\n", 6, e) }
#else
#define PROPOSALS(e) PROPOSES(0, e, 3) PROPOSES(0, e, 5) PROPOSES(0, e, 7) PROPOSES(1, e, 6)
#endif

active proctype kernel()
{
	d_step { begin(); skip }
	do
	GRANTER(0) GRANTER(1)
#ifndef NO_TOKENS
	PROBES(0) PROBES(1)
#endif
#ifdef AGED
	PACES(0) PACES(1)
#endif
#ifndef NO_DELEGATION
#ifndef ONE
	DELEGATES(0)
#endif
	DELEGATES(1)
#endif
	ACCEPTS(1, 0)
#ifdef FIRST
	:: d_step { at[0] == 0 && todo == 0 && OFFERS(0, A) ->
		accept_granter(0, promised[A], accepted[A]); SAY("%d accepts the view of A (%d)\n", 0, 0) }
	:: d_step { at[1] == 0 && todo == 0 && OFFERS(1, A) ->
		accept_granter(1, promised[A], accepted[A]); SAY("%d accepts the view of A (%d)\n", 1, 0) }
#endif
#ifdef FEW
	PROPOSES(0, 2, 3) PROPOSES(1, 3, 6)
#endif
	PROPOSALS(2)
#if EMAX >= 3
	PROPOSALS(3)
#endif
#if EMAX >= 4
	PROPOSALS(4)
#endif
#ifdef LATE
	LATER(0) LATER(1)
	:: d_step { l_kind == GRANT -> take_grant(l_left); forget_late();
		SAY("A's kernel takes a late probe, has %d (%d)\n", k_lease, 0) }
#endif
	:: d_step { at[0] == 0 && at[1] == 0 && TOGETHER && COORD(accepted[0]) == 0 &&
		!HAS(told[0], 1) -> hear_told(); SAY("0 hears 1, told %d, wait %d\n", told[0], wait) }
	:: d_step { PROOF -> cleared = promised[0]; SAY("0 has its proof for epoch %d (%d)\n", cleared, 0);
		assert(I1) }
	:: d_step { p_state && p_state != GRANTED -> probe_on();
		SAY("a kernel goes on with A's probe: %d, of %d\n", p_state, p_at) }
	:: d_step { p_state == GRANTED && todo == 0 -> hear_answer();
		SAY("A hears a kernel, lease %d (%d)\n", lease, 0) }
	:: d_step { todo && MAY(1) -> store(1); SAY("A stores its word, %d (%d)\n", k_lease, 0) }
	:: d_step { todo && MAY(2) -> store(2); SAY("A stores its lease epoch, %d (%d)\n", k_epoch, 0) }
	:: d_step { todo == 0 && since -> look(); leave(); SAY("A looks, lease %d (%d)\n", lease, todo) }
	:: d_step { restarts < RESTARTS -> restart_holder(); SAY("A restarts, promise %d (%d)\n", promised[A], 0) }
#ifdef DARK
	:: d_step { accepted[0] == OUTSIDE && told[0] == OUTSIDE && cleared != promised[0] &&
		k_installed < promised[0] -> darken();
		SAY("A's kernel says that it is dark, epoch %d (%d)\n", promised[0], 0) }
#endif
#ifdef CALM /* a refusal only shortens a lease, so I1 does not depend on it */
	:: d_step { k_lease && (accepted[0] == OUTSIDE || accepted[1] == OUTSIDE) -> refuse();
		SAY("A's kernel is refused (%d, %d)\n", 0, 0) }
#endif
#ifdef CALM
	CALMS
#endif
	:: d_step { true -> tick(); SAY("tick: lease %d, kernel's %d\n", lease, k_lease) }
	od
}
