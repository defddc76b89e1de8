/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of a parked group in a cluster of two nodes (docs/design/parking.md, L39).
 * Node A runs the group at first. An instance must never serve again once B has taken its group.
 *
 * The tie-breaker is a quorum disk, or with ARBITER a gateway. disk.pml shows that the disk lock is
 * exclusive, and two.pml that a node takes only an address that its peer does not serve.
 *
 * The model covers the evidence of L39 for two nodes with a quorum disk or an arbiter.
 *
 * - Checked: an instance never serves again after the peer has taken its group.
 * - Bounds: 4 epochs with the disk and 5 with the arbiter, and one restart of the peer.
 * - Not modelled: time, lost writes of the disk, an arbiter that lets both nodes serve, and the
 *   peer's own instance.
 *
 * The defects of the mutants:
 * - h_any_slot, h_same_epoch: The disk vouches although the peer may have had a newer view, or has
 *   written the record itself.
 * - h_restart_vouches, h_taker_vouches: The peer vouches after a restart, or after it has taken the
 *   group.
 * - h_no_word, h_arbiter_vouches: The instance resumes without the peer's word.
 */
#ifndef A
#define A 0 /* Node 0 coordinates the views of both nodes. */
#endif
#ifndef EMAX
#define EMAX 4
#endif
#ifndef RESTARTS
#define RESTARTS 1 /* of B; a restart of A ends the instance */
#endif

#define B	 (1 - A)
#define BIT(i)	 (1 << (i))
#define BOTH	 3
#define EPOCH(v) ((v) / 4)
#define FIRST	 5 /* the version of the first record, which names A */

#define OFF	 0
#define ON	 1
#define PARKED	 2
#define STOPPING 3

byte promised[2], accepted[2]; /* `accepted` is a member mask; 0: no view */
byte version[2];	       /* of the group's record: epoch * 4 + counter */
bool names_a[2];	       /* The record names A as the owner. */
byte state = ON, lease = 1;    /* of A; `lease` is its lease epoch, or 0 */
byte began_in = 1;	       /* the epoch in which A's lease began */
byte started_in = 1;	       /* the epoch in which A's instance was started or adopted */
bool displaced;		       /* B has taken the group while A's instance existed. */
bool b_vouches = true;	       /* no restart or takeover since the last common recommit */
byte proposed = 3;	       /* mask of the epochs that are in use */
byte restarts;

/* What node 0 knows in a view of both nodes, once the two have the same record. */
bool synced, seen_vouches;
byte seen_state, seen_lease;

/* The quorum disk. */
byte holder = 2;	     /* the node with the lock; 2: none */
byte reserved;		     /* highest epoch of a view of one node (B12) */
byte stored_version = FIRST; /* B's copy of the record */
bool stored_names_a = true;
byte slot_epoch;	     /* the highest epoch in B's slot */
byte excluded, unknown;	     /* of B, as in parking.pml */

#ifdef ARBITER
#define B_VOUCHES b_vouches
#else
#define B_VOUCHES (EPOCH(version[B]) >= unknown) /* L31 */
#endif

#define SAFE !(displaced && lease && state != OFF)

#define ALONE(i)       (accepted[i] == BIT(i))
#define TOGETHER       (accepted[0] == BOTH && accepted[1] == BOTH && promised[0] == promised[1])
#define RECOMMITTED(i) (accepted[i] && EPOCH(version[i]) == promised[i])
#define NEXT(i)	       (RECOMMITTED(i) -> version[i] + 1 : promised[i] * 4 + 1)
#define MAY_WRITE(i)   (!RECOMMITTED(i) || version[i] % 4 < 3)

inline forget_reports(i)
{
	if
	:: (i) == 0 -> synced = false; seen_vouches = false; seen_state = 0; seen_lease = 0
	:: else
	fi
}

inline accept(n, e, m)
{
#ifndef ARBITER
	unknown = ((n) == B && excluded > unknown -> excluded : unknown);
	excluded = ((n) == B && (m) == BIT(B) -> e : excluded);
#endif
	promised[n] = e; accepted[n] = m;
	forget_reports(n)
}

inline set_record(i, v, owner)
{
	version[i] = v; names_a[i] = owner;
	if
	:: EPOCH(version[i]) > promised[i] -> accept(i, EPOCH(version[i]), 0) /* L6, A4 */
	:: else
	fi;
	forget_reports(i);
	state = ((i) == A && !names_a[i] && state != OFF -> STOPPING : state); /* G2, L30 */
	b_vouches = b_vouches || (i) == B && accepted[B] == BOTH && RECOMMITTED(B)
}

inline hear(j, i)
{
	if
	:: version[i] > version[j] -> set_record(j, version[i], names_a[i])
	:: else
	fi;
	if
	:: (j) == 0 && TOGETHER && version[0] == version[1] ->
		synced = true; seen_vouches = B_VOUCHES; seen_state = state; seen_lease = lease
	:: else
	fi
}

/*
 * Only a node whose clock stood still acts after it has lost the lock (L6). That does not count
 * against an instance that a later view has started, or has adopted under its lease.
 */
inline take()
{
#ifdef ARBITER
	displaced = displaced || state != OFF;
#else
	displaced = displaced || state != OFF && started_in < promised[B];
#endif
#ifndef MUTANT_TAKER_VOUCHES
	b_vouches = false;
#endif
	printf("B takes the group\n"); assert(SAFE)
}

/* A paused node may act on its view after it has lost the lock, but not with a new lock (B7). */
inline acquire_lock(i)
{
	holder = i; accepted[i] = (ALONE(i) -> 0 : accepted[i]); printf("%d has the lock\n", i)
}

/* Spin rejects NEXT() as an argument (tests/findings/spin-rejects-conditional-inline-argument.sh). */
#define WRITE(i,owner,text) version[i] = NEXT(i); set_record(i, version[i], owner); printf(text, i)
#define KEEP_OWNER(i)	    WRITE(i, true, "%d keeps the owner\n")
#define CLEAR_OWNER(i)	    WRITE(i, false, "%d clears the owner\n")
#define ASSIGN_A(i)	    WRITE(i, true, "%d assigns A\n")

/* ---- views of both nodes ---- */

#define IN_SYNC (accepted[0] == BOTH && synced)
#define STATE	(A == 0 -> state : seen_state)
#define LEASE	(A == 0 -> lease : seen_lease)
#ifdef MUTANT_NO_WORD
#define VOUCHED true
#else
#define VOUCHED (B == 0 -> B_VOUCHES : seen_vouches)
#endif
#define MAY_KEEP (names_a[0] && \
	(VOUCHED && (STATE == ON || STATE == PARKED) || STATE == ON && LEASE == promised[0]))

/* ---- views of one node ---- */

#ifdef ARBITER
#define TIE_BREAKER(i,e) true
#ifdef MUTANT_ARBITER_VOUCHES
#define A_KEEPS (state == ON || state == PARKED)
#else
#define A_KEEPS (state == ON) /* A7 */
#endif
#else
#define TIE_BREAKER(i,e) (holder == (i) && (e) > reserved)
#ifdef MUTANT_ANY_SLOT
#define DISK_VOUCHES (holder == A)
#elif defined(MUTANT_SAME_EPOCH)
#define DISK_VOUCHES (holder == A && slot_epoch <= EPOCH(version[A]))
#else
#define DISK_VOUCHES (holder == A && slot_epoch < EPOCH(version[A]))
#endif
#define A_KEEPS (DISK_VOUCHES && (state == ON || state == PARKED) || \
	state == ON && lease == promised[A])
#endif

#define ASSIGNED (names_a[A] && RECOMMITTED(A))
#define MAY_BEGIN (state == OFF || state == PARKED && ASSIGNED)
#ifdef ARBITER /* L8 does not hold (A4). */
#define GRANTED (TOGETHER || ALONE(A))
#else /* `reserved` stands for the newest view that B has accepted without A. */
#define GRANTED (TOGETHER && (!lease || lease >= reserved) || ALONE(A) && holder == A)
#endif

#define PROPOSES(e)                                                                            \
	:: d_step { (e) <= EMAX && !((proposed >> (e)) & 1) && (e) > promised[0] ->            \
		proposed = proposed | BIT(e); accept(0, e, BOTH);                              \
		printf("view %d of both is proposed\n", e) }                                   \
	GOES_ALONE(0, e) GOES_ALONE(1, e)
#define GOES_ALONE(i,e)                                                                        \
	:: d_step { (e) <= EMAX && !((proposed >> (e)) & 1) && (e) > promised[i] &&            \
		TIE_BREAKER(i, e) -> proposed = proposed | BIT(e); accept(i, e, BIT(i));       \
		reserved = e; slot_epoch = ((i) == B -> e : slot_epoch);                       \
		printf("%d installs view %d alone\n", i, e) }

inline begin(i)
{
	promised[i] = 1; accepted[i] = BOTH; version[i] = FIRST; names_a[i] = true
}

active proctype cluster()
{
	d_step { begin(0); begin(1) }
	do
	PROPOSES(2) PROPOSES(3) PROPOSES(4) PROPOSES(5)
	:: d_step { accepted[0] == BOTH && promised[0] > promised[1] ->
		accept(1, promised[0], BOTH); printf("1 accepts the view of both\n") }
	:: d_step { true -> hear(0, 1); printf("0 hears 1\n") }
	:: d_step { true -> hear(1, 0); printf("1 hears 0\n") }

	:: d_step { IN_SYNC && !RECOMMITTED(0) && MAY_KEEP -> KEEP_OWNER(0) }
	:: d_step { IN_SYNC && MAY_WRITE(0) && (names_a[0] || !RECOMMITTED(0)) -> CLEAR_OWNER(0) }
	:: d_step { IN_SYNC && RECOMMITTED(0) && MAY_WRITE(0) && !names_a[0] -> ASSIGN_A(0) }

	:: d_step { ALONE(A) && !RECOMMITTED(A) && names_a[A] && A_KEEPS ->
		started_in = (state == ON && lease == promised[A] -> lease : started_in);
		KEEP_OWNER(A) }
	:: d_step { ALONE(A) && MAY_WRITE(A) && (names_a[A] || !RECOMMITTED(A)) -> CLEAR_OWNER(A) }
	:: d_step { ALONE(A) && RECOMMITTED(A) && MAY_WRITE(A) && !names_a[A] -> ASSIGN_A(A) }

#ifdef ARBITER
	:: d_step { ALONE(B) && !RECOMMITTED(B) && (!lease || state == OFF) -> /* A5, A7 */
		CLEAR_OWNER(B); take() }
#else
	:: d_step { ALONE(B) && !RECOMMITTED(B) && names_a[B] && B_VOUCHES -> KEEP_OWNER(B) }
	:: d_step { ALONE(B) && MAY_WRITE(B) && (names_a[B] || !RECOMMITTED(B)) -> CLEAR_OWNER(B) }
	:: d_step { ALONE(B) && RECOMMITTED(B) && !names_a[B] &&
		(!lease || began_in > promised[B]) -> take() } /* Q1, B11 */
	:: d_step { ALONE(B) && holder == B || TOGETHER && version[A] == version[B] ->
		stored_version = version[B]; stored_names_a = names_a[B]; /* B12, B12a */
		printf("B stores its record\n") }
	:: d_step { holder != B -> acquire_lock(B) }
	:: d_step { holder != A -> acquire_lock(A);
		if
		:: stored_version > version[A] -> set_record(A, stored_version, stored_names_a)
		:: else
		fi }
#endif

	:: d_step { GRANTED && (lease || MAY_BEGIN) -> began_in = (lease -> began_in : promised[A]);
		lease = promised[A]; state = (state == PARKED -> ON : state);
		printf("A has a lease, state %d\n", state); assert(SAFE) }
	:: d_step { lease -> lease = 0; began_in = 0; accepted[A] = 0; forget_reports(A);
		state = (state == ON -> PARKED : state); printf("the lease ends\n") }
	:: d_step { state != OFF -> state = OFF; displaced = false; started_in = 0;
		printf("A stops\n") }
	:: d_step { state == OFF && lease && ASSIGNED -> state = ON; started_in = promised[A];
		printf("A starts\n") }

	/* In the worst case, only the first record has reached B's own disk (P3). */
	:: d_step { restarts < RESTARTS -> restarts++; accepted[B] = 0;
		set_record(B, FIRST, true);
#ifndef MUTANT_RESTART_VOUCHES
		b_vouches = false; unknown = promised[B] + 1;
#else
		b_vouches = true; unknown = 0; excluded = 0;
#endif
		printf("B restarts\n") }
	od
}
