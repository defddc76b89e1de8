/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of a change of the lease margin that covers watchdogs (docs/design/protocol.md, J11).
 * Nodes 0 and 1 grant leases to the owner, whose service ends only when its watchdog fires.
 *
 * -DMUTANT_X breaks one rule; test_model.py expects spin to find a violation then.
 *
 * The model covers J11. Two nodes grant leases to an owner, whose service ends only when its
 * watchdog fires. The three nodes learn of the change and switch in any order. The owner hangs or
 * is cut off at any time, and the other two restart at any time. SHORTER removes the last such
 * service. FENCED removes the watchdog instead, so that the group then needs fencing (Q8).
 *
 * - Checked: no node takes over while the owner's service runs (I1).
 * - Bounds: one change, a lease of 2 units of time, and margins of 1 and 5.
 * - Not modelled: epochs, clock drift, tie-breakers, and the owner's return.
 *
 * Each of these mutants shows that:
 * - j_lease_suffices: During the change, an absent node must be off.
 * - j_early_end: The change must last until the owner has switched or is off.
 * - j_old_grants: A node that switches must extend the wait for its earlier grants.
 * - j_still_needed: The margin cannot shrink while a service needs the watchdog.
 * - j_group_by_lease: An expired lease is not enough for a group that nothing stops with it.
 */
#define OWNER 2
#define LEASE 2
#if defined(SHORTER) || defined(FENCED)
#define MARGIN(i) (switched[i] -> 1 : 5)
#else
#define MARGIN(i) (switched[i] -> 5 : 1)
#endif
#define MAX(a,b) (a > b -> a : b)
#define DOWN(x)	 x = (x > 0 -> x - 1 : 0)

bit knows[3];	 /* the record that announces the change is on the node's disk */
bit switched[3]; /* the node uses the new configuration */
bit over[2];	 /* the node has the record that ends the change */
byte wait[2];	 /* time until the node's grants count as expired (L4) */
bit excluded;	 /* nodes 0 and 1 have installed a view without the owner */

byte lease;	 /* the rest of the owner's lease */
byte timer;	 /* time until the watchdog resets the owner */
bit runs, hangs, confirmed_off;

#ifdef MUTANT_LEASE_SUFFICES
#define NEEDS_OFF(i) false
#else
#define NEEDS_OFF(i) (knows[i] && !over[i])
#endif
/* FENCED removes the watchdog while the service runs, so its group then needs fencing (Q8). */
#ifdef FENCED
#define OUTLASTS_LEASE(i) switched[i]
#else
#define OUTLASTS_LEASE(i) false
#endif
#ifdef MUTANT_GROUP_BY_LEASE
#define LEASE_COUNTS !NEEDS_OFF(0)
#else
#define LEASE_COUNTS (!NEEDS_OFF(0) && !OUTLASTS_LEASE(0))
#endif
#ifdef MUTANT_EARLY_END
#define OWNER_IS_DONE true
#else
#define OWNER_IS_DONE (excluded -> confirmed_off : switched[OWNER])
#endif
/* The margin shrinks only with the last service that needs it, which is stopped first (C4). */
#if defined(SHORTER) && !defined(MUTANT_STILL_NEEDED)
#define MAY_RUN	   !switched[OWNER]
#define MAY_SWITCH !runs
#else
#define MAY_RUN	   true
#define MAY_SWITCH true
#endif
#define ALL_KNOW (knows[0] && knows[1] && (knows[OWNER] || excluded))

/* The owner feeds its watchdog until its lease ends, and only a feeding sets a timeout (W2). */
#define FEED timer = (lease -> lease + MARGIN(OWNER) : timer)

inline switch_grantor(i)
{
	switched[i] = 1;
#ifndef MUTANT_OLD_GRANTS
	wait[i] = MAX(wait[i], LEASE + MARGIN(i))
#endif
}

#define GRANTOR(i)                                                                             \
	:: d_step { !excluded && !hangs -> lease = LEASE; FEED;                                \
		wait[i] = MAX(wait[i], LEASE + MARGIN(i)); printf("%d grants\n", i) }          \
	:: d_step { !knows[i] && (!excluded || knows[1 - i]) -> knows[i] = 1;                  \
		printf("%d learns of the change\n", i) }                                       \
	:: d_step { !switched[i] && ALL_KNOW -> switch_grantor(i); printf("%d switches\n", i) }\
	:: d_step { !over[i] && (over[1 - i] || (switched[0] && switched[1] && OWNER_IS_DONE)) \
		-> over[i] = 1; printf("the change is over for %d\n", i) }                     \
	:: d_step { wait[i] = LEASE + MARGIN(i); printf("%d restarts (L5)\n", i) }

/* The members of a view have the same margin (D4), and a takeover waits for their records. */
#define AGREE (switched[0] == switched[1] && knows[0] == knows[1])

active proctype cluster()
{
end:	do
	GRANTOR(0) GRANTOR(1)
	:: d_step { DOWN(wait[0]); DOWN(wait[1]); DOWN(lease); DOWN(timer);
		runs = (timer || OUTLASTS_LEASE(OWNER) -> runs : 0); printf("time passes\n") }
	:: d_step { !runs && !hangs && lease && MAY_RUN -> runs = 1; printf("the service starts\n") }
	:: d_step { runs && !hangs -> runs = 0; printf("the service stops\n") }
	:: d_step { !hangs -> hangs = 1; printf("the owner hangs\n") }
	:: d_step { !knows[OWNER] && !hangs && !excluded -> knows[OWNER] = 1;
		printf("the owner learns of the change\n") }
	:: d_step { !switched[OWNER] && !hangs && knows[0] && knows[1] && knows[OWNER] &&
		MAY_SWITCH -> switched[OWNER] = 1; FEED; printf("the owner switches\n") }
	:: d_step { !excluded && switched[0] == switched[1] -> excluded = 1;
		printf("a view without the owner is installed\n") }
	:: d_step { excluded && !confirmed_off -> confirmed_off = 1; runs = 0; hangs = 1;
		printf("the owner is switched off\n") }
	:: d_step { excluded && AGREE && (confirmed_off || (LEASE_COUNTS && !wait[0] && !wait[1]))
		-> printf("node 0 takes over\n"); assert(!runs) }
	od
}
