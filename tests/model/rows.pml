/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of the cluster's record of a volume (docs/design/volumes.md, rules U4a and U11). The
 * record is recommitted in each view. The record holds one flag (`word`). A node acts on the flag
 * once enough nodes have received it. A crashed node loses its memory, and some nodes also lose
 * their disks.
 *
 * View formation is covered by fence.pml and cluster.pml. Here a view needs a majority, or half of
 * the votes if the other nodes are off and have shared a view with the proposer.
 *
 * The model covers U4a and U11a: a record that is rewritten in each view, and one entry on which a
 * node acts. Nodes restart and lose their volatile state, and one loses all state.
 *
 * - Checked: a coordinator that regards the record as current has every entry that was acted on.
 * - Bounds: two nodes. The search with three or four (-DN=3) has never been run to its end.
 * - Not modelled: confirmations by an administrator, and the quorum disk.
 */
#ifndef N
#define N 3
#endif
#ifndef EMAX
#define EMAX 4
#endif
#ifndef LOSES
#define LOSES 0
#endif
#define ALL	((1 << N) - 1)
#define BIT(x)	(1 << (x))
#define COUNT(m) (((m) & 1) + ((m) >> 1 & 1) + ((m) >> 2 & 1) + ((m) >> 3 & 1))
#define MANY(m) (2 * COUNT(m) > N)
#define HALF(m) (2 * COUNT(m) == N)
#define LOWEST(m) ((m) & 1 -> 0 : ((m) & 2 -> 1 : ((m) & 4 -> 2 : 3)))

/* Per node: whether it runs, its view, and the record's epoch and flag in memory and on disk. */
bool up[N], word[N], disk_word[N];
byte view[N], row[N], disk_row[N];
byte with[N];  /* nodes whose records this node has seen in this incarnation (X4) */
/* The value of `with` when this node last knew the volume's current record. */
byte sure[N];
/*
 * The node may have lost the records from before this epoch. The value 0 means that no records are
 * lost, and NEVER that any record may be lost.
 */
byte lost[N];
#define NEVER 255
byte loses = LOSES;

byte last = 1;		   /* the newest view */
byte members[EMAX + 1];
byte know[EMAX + 1];	   /* per view: nodes that have reported the flag */
byte keep[EMAX + 1];	   /* per view: nodes that have the flag on disk */
/* The highest epoch that any member of the newest view had before that view. */
byte stood;
/*
 * The newest view in which the records were merged, and the newest in which the record was
 * recommitted.
 */
byte synced = 1, known = 1;
bool known_word;
bool acted;

/* These rules are macros so that mutants can replace them. */
#define KEPT(k, m) ((k) == (m) || MANY(k) || (HALF(k) && (m) == ALL))
#define TOLD(k, m) ((k) == (m))
#define STOOD	   (stood && newest >= stood)
#define SURE(x)	   sure[x]
#define FORGOT(x)  (lost[x] != 0)
#ifdef MUTANT_HALF
#undef KEPT
#define KEPT(k, m) ((k) == (m) || MANY(k) || HALF(k))
#endif
#ifdef MUTANT_ANY
#undef KEPT
#define KEPT(k, m) (k)
#endif
#ifdef MUTANT_TOLD
#undef TOLD
#define TOLD(k, m) true
#endif
#ifdef MUTANT_STOOD
#undef STOOD
#define STOOD stood
#endif
#ifdef MUTANT_SURE
#undef SURE
#define SURE(x) with[x]
#endif
#ifdef MUTANT_FORGOT
#undef FORGOT
#define FORGOT(x) false
#endif

inline learn(x, o)
{
	row[x] = row[o];
	word[x] = word[o];
	lost[x] = (row[x] >= lost[x] -> 0 : lost[x]);
	sure[x] = (row[x] == view[x] -> sure[x] | with[x] : sure[x])
}

#define NEWER(o, x) (row[o] > row[x] || (row[o] == row[x] && word[o] && !word[x]))

/* All members have reported their records. The coordinator merges and recommits them. */
inline sync()
{
	newest = 0; said = false; knowing = 0; k = 0;
	do
	:: k < N && members[last] & BIT(k) ->
		if
		:: row[k] > newest -> newest = row[k]; said = word[k]
		:: row[k] == newest -> said = said || word[k]
		:: else
		fi;
		knowing = knowing | (FORGOT(k) -> 0 : BIT(k));
		k++
	:: k < N && !(members[last] & BIT(k)) -> k++
	:: k == N -> break
	od;
	k = 0;
	do
	:: k < N && members[last] & BIT(k) ->
		row[k] = newest; word[k] = said; with[k] = with[k] | members[last]; k++
	:: k < N && !(members[last] & BIT(k)) -> k++
	:: k == N -> break
	od;
	synced = last;
	if
	:: STOOD || MANY(knowing) || (knowing == members[last] && !(ALL & ~members[last] & ~SURE(i))) ->
		assert(!acted || said);
		row[i] = last; lost[i] = 0; known = last; known_word = said;
		sure[i] = sure[i] | with[i]
	:: else
	fi;
	newest = 0; said = false; knowing = 0; k = 0
}

inline all_there()
{
	k = 0; there = true;
	do
	:: k < N -> there = there && (!(members[last] & BIT(k)) || view[k] == last); k++
	:: k == N -> break
	od;
	k = 0
}

inline propose()
{
	k = 0; there = true; newest = 0;
	do
	:: k < N ->
		there = there && (m & BIT(k) -> up[k] : MANY(m) || (!up[k] && with[i] & BIT(k)));
		newest = (m & BIT(k) && view[k] > newest -> view[k] : newest);
		k++
	:: k == N -> break
	od;
	if
	:: there && (MANY(m) || HALF(m)) ->
		last++; members[last] = m; stood = newest; k = 0;
		do
		:: k < N ->
			view[k] = (m & BIT(k) -> last : view[k]);
			lost[k] = (m & BIT(k) && lost[k] == NEVER -> last : lost[k]);
			k++
		:: k == N -> break
		od
	:: else
	fi;
	k = 0; m = 0; there = false; newest = 0
}

proctype node(byte i)
{
	byte k, m, newest, knowing;
	bool said, there;

	do
	:: d_step {
		up[i] && !lost[i] && (disk_row[i] != row[i] || disk_word[i] != word[i]) ->
		disk_row[i] = row[i]; disk_word[i] = word[i]
	   }
	:: d_step {
		up[i] -> up[i] = false; view[i] = 0; with[i] = 0; sure[i] = 0;
		row[i] = disk_row[i]; word[i] = disk_word[i]; lost[i] = (disk_row[i] -> 0 : NEVER)
	   }
	:: d_step { !up[i] -> up[i] = true }
	:: d_step {
		!up[i] && loses && !lost[i] ->
		loses--; lost[i] = NEVER; row[i] = 0; word[i] = false; disk_row[i] = 0; disk_word[i] = false
	   }
	:: d_step { view[i] -> view[i] = 0 } /* the node's lease has ended */
	:: d_step { view[i] && NEWER(LOWEST(members[view[i]]), i) -> learn(i, LOWEST(members[view[i]])) }

	/* The coordinator sets the flag, and the members report it. */
	:: d_step {
		view[i] && row[i] == view[i] && !word[i] && i == LOWEST(members[view[i]]) -> word[i] = true
	   }
	:: d_step {
		view[i] && row[i] == view[i] && word[i] && !(know[view[i]] & BIT(i)) ->
		know[view[i]] = know[view[i]] | BIT(i)
	   }
	:: d_step {
		view[i] && disk_row[i] == view[i] && disk_word[i] && !(keep[view[i]] & BIT(i)) ->
		keep[view[i]] = keep[view[i]] | BIT(i)
	   }
	:: d_step {
		!acted && view[i] && TOLD(know[view[i]], members[view[i]]) && know[view[i]] & BIT(i) &&
		KEPT(keep[view[i]], members[view[i]]) ->
		assert(known <= view[i] || known_word); acted = true
	   }

	/* Propose a view with any set of members that includes this node. */
	:: atomic {
		up[i] && last < EMAX ->
		m = BIT(i);
		do
		:: m < ALL -> m++
		:: break
		od;
		d_step { if :: m & BIT(i) -> propose() :: else -> m = 0 fi }
	   }
	:: d_step {
		view[i] == last && synced < last && i == LOWEST(members[last]) -> all_there();
		if :: there -> sync() :: else fi; there = false
	   }
	od
}

init
{
	byte n;

	atomic {
		members[1] = ALL;
		do
		:: n < N -> up[n] = true; view[n] = 1; row[n] = 1; disk_row[n] = 1; with[n] = ALL; sure[n] = ALL; n++
		:: n == N -> break
		od;
		n = 0;
		do
		:: n < N -> run node(n); n++
		:: n == N -> break
		od
	}
}
