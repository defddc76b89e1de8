/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of the life of a storage fencing confirmation (docs/design/fencing.md, X6, X14, X22,
 * X23). Nodes 0 and 1 fence the third node, the target, which survives and can undo the fencing in
 * any installed view that contains it.
 *
 * -DMUTANT_X breaks one rule; test_model.py expects spin to find a violation then.
 *
 * The model covers X6, X14, X22 and X23. Two nodes cut a third off from the storage. That node
 * survives, and may restore its access in any installed view that contains it. Devices act and
 * report at any time, and leases end at any time.
 *
 * - Checked: in the newest view, a confirmation counts only while the target is cut off.
 * - Bounds: 5 epochs.
 * - Not modelled: groups, restarts, late heartbeats, and an on that arrives after its view (the
 *   limit in X23). L8 is assumed; cluster.pml verifies it.
 *
 * Each of these mutants shows that:
 * - x_rejoin: A confirmation must end when its node rejoins (X22).
 * - x_no_lease, x_old_lease: Only a lease that continues into a view proves that no view was
 *   missed.
 * - x_late_result, x_old_report: A result or a report from an earlier view must not count.
 */
#ifndef EMAX
#define EMAX 5
#endif
#define TARGET	 2
#define BIT(i)	 (1 << (i))
#define OTHER(i) (1 - (i))

byte epoch = 1;		/* the newest proposed view */
byte members[EMAX + 1];
bit installed[EMAX + 1];
byte newest = 1;	/* the newest installed view */
bit cut;		/* the target has no access to the storage */

byte accepted[2] = 1;	/* 0: the node has lost its lease, and needs a new view */
byte promised[2] = 1;
byte lease[2] = 1;	/* the lease epoch; 0: no lease */
bit missed[2];		/* a view was installed without the node since its lease began */
byte confirmed[2];	/* epoch of the node's confirmation; 0: none */
byte attempt[2];	/* the view in which the node's fence attempt began; 0: none */
bit done[2];		/* the device has carried that attempt out */

#define HAS(e,i)     ((members[e] & BIT(i)) != 0)
#define ACCEPTS(i)   (!HAS(epoch, i) || accepted[i] == epoch)
/* A node that has accepted a view without the target, and knows that the view is installed. */
#define EXCLUDES(i)  (installed[accepted[i]] && !HAS(accepted[i], TARGET))

#ifdef MUTANT_OLD_LEASE
#define COUNTS(i) (confirmed[i] != 0)
#else
#define COUNTS(i) (confirmed[i] && (confirmed[i] >= accepted[i] || lease[i] == accepted[i]))
#endif
#ifdef MUTANT_LATE_RESULT
#define RESULT_COUNTS(i) EXCLUDES(i)
#else
#define RESULT_COUNTS(i) (EXCLUDES(i) && attempt[i] == accepted[i])
#endif
#ifdef MUTANT_OLD_REPORT
#define REPORT_COUNTS(from,to) true
#else
#define REPORT_COUNTS(from,to) (lease[from] >= accepted[to])
#endif

inline accept(i)
{
#ifndef MUTANT_REJOIN
	confirmed[i] = (HAS(epoch, TARGET) -> 0 : confirmed[i]); /* X22 */
#endif
#ifndef MUTANT_NO_LEASE
	confirmed[i] = (lease[i] -> confirmed[i] : 0); /* X23 */
#endif
	accepted[i] = epoch; promised[i] = epoch
}

inline install()
{
	newest = epoch; installed[epoch] = 1;
	missed[0] = (HAS(epoch, 0) -> missed[0] : 1);
	missed[1] = (HAS(epoch, 1) -> missed[1] : 1)
}

#define PROPOSE(mask)                                                                          \
	:: d_step { epoch < EMAX -> epoch++; members[epoch] = mask;                            \
		printf("view %d proposed, members %d\n", epoch, mask) }
#define NODE(i)                                                                                \
	:: d_step { HAS(epoch, i) && promised[i] < epoch -> accept(i);                         \
		printf("%d accepts view %d\n", i, epoch) }                                     \
	/* L8: a lease does not continue across a view that its node has missed. */           \
	:: d_step { accepted[i] == newest && lease[i] != newest && (!lease[i] || !missed[i]) ->\
		lease[i] = newest; missed[i] = 0; printf("%d has a lease in %d\n", i, newest) }\
	:: d_step { lease[i] -> lease[i] = 0; accepted[i] = 0;                                 \
		printf("%d loses its lease\n", i) }                                            \
	:: d_step { EXCLUDES(i) && !attempt[i] -> attempt[i] = accepted[i];                    \
		printf("%d begins to fence\n", i) }                                            \
	:: d_step { attempt[i] && !done[i] -> cut = 1; done[i] = 1;                            \
		printf("the device of %d cuts the target off\n", i) }                          \
	:: d_step { done[i] -> confirmed[i] = (RESULT_COUNTS(i) -> accepted[i] : confirmed[i]);\
		attempt[i] = 0; done[i] = 0; printf("%d gets its result\n", i) }               \
	:: d_step { confirmed[OTHER(i)] && EXCLUDES(i) && REPORT_COUNTS(OTHER(i), i) ->        \
		confirmed[i] = accepted[i]; printf("%d adopts the report\n", i) }              \
	:: d_step { accepted[i] == newest && EXCLUDES(i) && COUNTS(i) ->                       \
		printf("%d takes over\n", i); assert(cut) }

active proctype cluster()
{
	d_step { members[1] = 7; installed[1] = 1 }
end:	do
	PROPOSE(3) PROPOSE(5) PROPOSE(6) PROPOSE(7)
	:: d_step { newest < epoch && ACCEPTS(0) && ACCEPTS(1) -> install();
		printf("view %d is installed\n", epoch) }
	:: d_step { cut && HAS(newest, TARGET) -> cut = 0;
		printf("the target restores its access\n") }
	NODE(0) NODE(1)
	od
}
