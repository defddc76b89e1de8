/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of which replica of a volume may be promoted (docs/design/volumes.md, rules U3 to U8
 * and U18). It has two replicas, the DRBD link between them, and the cluster's record of the in-sync
 * replicas. cluster.pml covers the durability of records and the uniqueness of the coordinator, so
 * here the record is a single variable that nodes see with a delay. The model assumes no
 * cooperation from a previous owner: its daemon may freeze forever while its kernel keeps running.
 *
 * PARK adds the parked owner (docs/design/parking.md, L38). No step depends on vouching, which
 * parking.pml checks, so the volume record alone must protect the data.
 *
 * The model covers U2 to U8: two replicas, their DRBD link, the cluster's record of the replicas in
 * sync, and the owner's delayed reports. The previous owner's kernel continues indefinitely. All
 * state directories may be lost while the volume is unused (U11b).
 *
 * - Checked: both replicas never acknowledge writes at once; a promoted replica has every
 *   acknowledged write; the record always names a consistent replica that has them all; the
 *   replicas never both begin a new data generation, which would be a split brain.
 * - Not modelled: the durability and merging of records, a node that learns the record late,
 *   failing disks, and confirmations by an administrator.
 *
 * Each of these mutants shows that:
 * - v_thaw: When a rebooted replica connects, DRBD acknowledges the suspended writes of the owner
 *   before it marks that replica as outdated. This was observed on real machines.
 * - v_overwrite: Without U8, the only replica in sync can be overwritten if it was never promoted.
 *
 * With ROLLBACK (v_rollback), the disk of a node that is off may go back in time (U18b, U18c). The
 * model assumes that the cluster remembers a newer stamp. The simulator has the stamps themselves,
 * and the administrator's choice (U18d).
 *
 * With PARK (v_parked), the owner parks its group (L38). It may be paused, restarted, powered off
 * or replaced meanwhile, with its link up or down. The nodes without a promoted replica may lose
 * their records (U11a).
 *
 * - Also checked: a group resumes only with every acknowledged write; suspended writes are
 *   discarded only for the reasons that the proposal lists; a possibly stale record cannot keep a
 *   volume suspended forever.
 * - Assumed: a daemon knows that its lease has ended, which is false if its clock stood still.
 * - Not modelled: vouching, the page cache, and the separate steps of a discard (U7, U8a).
 *
 * A promoted replica may always connect in the model. Spin finds no violation, so the proposal's
 * rule against such connections is a precaution, and has no mutant.
 *
 * The defects of the mutants:
 * - v_resumes_replaced, v_resumes_stale: The group resumes although the record names another last
 *   owner, or is possibly stale.
 * - v_parked_proves, v_stopping_proves: A volume that is in use without a lease counts as proof
 *   that its record is the newest (U11a).
 * - v_parked_unused: A rebooted replica connects because it regards a parked volume as unused (U8).
 * - v_discards_parked, v_discards_in_view, v_times_out: Writes are discarded that could still have
 *   been resumed.
 * - v_never_gives_up, v_never_times_out: The owner waits for a record that cannot be restored while
 *   it has the volume.
 */

#define BIT(x) (1 << (x))
#define BOTH   3

/* State of the cluster. */
byte current = BOTH; /* the record: replicas with every acknowledged write */
bool known = true;   /* the record still exists; otherwise the replicas decide (U11) */
#define NONE   2
byte owner;	     /* the node to which the group is assigned */

/* State of DRBD. */
#define CUT    0
#define RESYNC 1 /* the replica that is not `good` is being overwritten */
#define SAME   2 /* a write is acknowledged when both replicas have it */
byte link = SAME;
bool primary[2];
/*
 * The replica acknowledges writes without its peer. If this is false, a broken link suspends I/O.
 */
bool alone[2];
bool good[2];  /* the replica's metadata marks it as consistent and not outdated */
bool ahead[2]; /* the replica's generation IDs show writes without the peer */
bool has[2];   /* ground truth: the replica has every acknowledged write */
#define OFF    1
#define BOOTED 2
/*
 * Tracks a power loss since the replicas were last connected. The value is OFF until the node
 * rejoins, and BOOTED afterwards.
 */
byte outage[2];

/* Rollbacks of a disk outside Holdfast (U18). They happen only if ROLLBACK is defined. */
bool behind[2];	  /* the replica's stamp is lower than the one that the cluster remembers */
bool diverged[2]; /* ground truth: the replica lacks blocks that DRBD's bitmaps do not mark */
bool lost;	  /* ground truth: a rollback has hit the only usable replica with all writes */

/* Each daemon's report of the in-sync replicas, and how far that report has propagated. */
byte word[2];	/* in-sync replicas according to the owner; 0: no report */
byte heard[2];	/* the report as received by the coordinator */
bool newest[2]; /* `heard` is the newest report */
bool in_row[2]; /* the record reflects the newest report */
/*
 * Which of its reports the daemon has seen confirmed in the cluster's record: 1 means the newest
 * report, and 2 an older one.
 */
byte leave[2];
/* The replica is about to be promoted standalone, so it does not connect to its peer. */
bool solo[2];
byte before[2]; /* the record before the standalone promotion began */

#ifdef PARK
/* The state of the group on a node whose replica is promoted. Only LEASED reaches clients. */
#define LEASED	 0
#define PARKED	 1
#define STOPPING 2 /* without a lease; the node's own record still names it as the last owner */
#define REPLACED 3 /* the daemon has seen a record with another last owner */
byte phase[2];
bool no_view[2];
/* The peer's lease has ended (Q1), and the group is not parked on x (L31). */
#define RELEASED(x) (!(primary[1 - (x)] && phase[1 - (x)] == LEASED) && phase[x] != PARKED)
#else
#define RELEASED(x) true
#endif

#define ACKNOWLEDGES(x) (primary[x] && (alone[x] || link == SAME))
#define SUSPENDED(x)	(primary[x] && !ACKNOWLEDGES(x))
/* DRBD reports a split brain if both replicas have begun a new data generation. */
#define SPLIT_BRAIN	(ahead[0] && ahead[1] && !behind[0] && !behind[1])
#define SOUND                                                      \
	assert(!(ACKNOWLEDGES(0) && ACKNOWLEDGES(1)));             \
	assert(!SPLIT_BRAIN);                                      \
	assert(lost ||                                             \
	       ((current & 1 || !known) && good[0] && has[0]) ||   \
	       ((current & 2 || !known) && good[1] && has[1]))

inline say(m)
{
	word[i] = m;
	newest[i] = false;
	in_row[i] = false;
	leave[i] = (leave[i] -> 2 : 0)
}

inline forget(x)
{
	word[x] = 0; heard[x] = 0; newest[x] = false; in_row[x] = false; leave[x] = 0; solo[x] = false
}

inline demote()
{
#ifdef PARK
	phase[i] = LEASED; no_view[i] = false;
#endif
	primary[i] = false; alone[i] = false
}

inline cut()
{
#ifdef MUTANT_FREEZE
	alone[0] = primary[0];
	alone[1] = primary[1];
	ahead[0] = ahead[0] || alone[0];
	ahead[1] = ahead[1] || alone[1];
#endif
	link = CUT
}

/* These rules are macros so that mutants can replace them. */
#define MAY(x)	  (leave[x] == 1)
#define NOBODY(x) (!outage[x] || !primary[1 - (x)])
#define UNUSED	  (!primary[0] && !primary[1])
#define VERIFIED(x) (!behind[x])
#define INTACT(x) (known && (current & BIT(x)) && good[x] && !behind[x] && outage[x] != OFF)
#define JOINS(x)  (outage[x] != OFF && VERIFIED(x) && (known -> KNOWN_JOINS(x) : UNUSED))
#define KNOWN_JOINS(x) ((!(current & BIT(x)) || primary[x] || ahead[x] || \
		   (current == BOTH && NOBODY(x) && (!word[x] || leave[x] == 1 && word[x] == BOTH))))
#define IN_ROW(x) (current & BIT(x))
#define WHOLE(x)  (good[x] && !behind[x])
#define OWNS(x)	  (owner == x)
#define SHRUNK(x) MAY(x)
/*
 * True if the record lists only x as in sync although the peer is in sync too, because x has
 * written nothing without the peer.
 */
#define FOR_NOTHING(x) (current == BIT(x) && !ahead[x] && WHOLE(x) && !primary[x] && link == CUT)
#ifdef MUTANT_ROLLED_BACK
#undef WHOLE
#define WHOLE(x) good[x]
#endif
#ifdef MUTANT_BITMAP
#undef VERIFIED
#define VERIFIED(x) true
#endif
#ifdef MUTANT_DISCARD
#undef INTACT
#define INTACT(x) true
#endif
#ifdef MUTANT_NOTHING
#undef FOR_NOTHING
#define FOR_NOTHING(x) (current == BIT(x) && good[x] && !primary[x] && link == CUT)
#endif
#ifdef MUTANT_OLD_LEAVE
#undef MAY
#define MAY(x) (leave[x] != 0)
#endif
#ifdef MUTANT_OVERWRITE
#undef JOINS
#define JOINS(x) true
#endif
#ifdef MUTANT_THAW
#undef NOBODY
#define NOBODY(x) true
#endif
#ifdef MUTANT_CURRENT
#undef IN_ROW
#define IN_ROW(x) true
#endif
#ifdef MUTANT_FLAG
#undef WHOLE
#define WHOLE(x) true
#endif
#ifdef MUTANT_OWNER
#undef OWNS
#define OWNS(x) true
#endif
#ifdef MUTANT_SHRINK
#undef SHRUNK
#define SHRUNK(x) true
#endif

/* The rules for a parked owner. */
#define MAYBE_STALE(x) (!no_view[x] && !known)
#define LAST_OWNER(x)  (!no_view[x] && known && owner == x)
#define RESUMES(x)     LAST_OWNER(x)
#define TIMES_OUT(x)   (!SUSPENDED(x) || MAYBE_STALE(x))
#define GIVES_UP(x)    (no_view[x] || MAYBE_STALE(x))
#define DISCARDS(x)    (phase[x] == REPLACED || (phase[x] == STOPPING && GIVES_UP(x)))
#define PROVES(x)      (phase[x] == LEASED)
#ifdef MUTANT_RESUMES_REPLACED
#undef RESUMES
#define RESUMES(x) (!no_view[x] && known)
#endif
#ifdef MUTANT_RESUMES_STALE
#undef RESUMES
#define RESUMES(x) (LAST_OWNER(x) || MAYBE_STALE(x))
#endif
#ifdef MUTANT_PARKED_PROVES
#undef PROVES
#define PROVES(x) (phase[x] == LEASED || phase[x] == PARKED)
#endif
#ifdef MUTANT_STOPPING_PROVES
#undef PROVES
#define PROVES(x) (phase[x] == LEASED || phase[x] == STOPPING)
#endif
#ifdef MUTANT_PARKED_UNUSED
#undef NOBODY
#define NOBODY(x) (!outage[x] || !primary[1 - (x)] || phase[1 - (x)] != LEASED)
#endif
#ifdef MUTANT_DISCARDS_PARKED
#undef DISCARDS
#define DISCARDS(x) (phase[x] == REPLACED || (phase[x] != LEASED && GIVES_UP(x)))
#endif
#ifdef MUTANT_DISCARDS_IN_VIEW
#undef GIVES_UP
#define GIVES_UP(x) true
#endif
#ifdef MUTANT_TIMES_OUT
#undef TIMES_OUT
#define TIMES_OUT(x) true
#endif
#ifdef MUTANT_NEVER_GIVES_UP
#undef GIVES_UP
#define GIVES_UP(x) no_view[x]
#endif
#ifdef MUTANT_NEVER_TIMES_OUT
#undef TIMES_OUT
#define TIMES_OUT(x) (!SUSPENDED(x))
#endif

proctype side(byte i)
{
	byte o = 1 - i;

	do
	/* ---- DRBD ---- */
	:: d_step { primary[i] && alone[i] -> has[o] = false; SOUND }
	:: d_step { link != CUT -> cut(); SOUND }
	:: d_step { /* graceful disconnect by an admin: the peer is marked outdated */
		link == SAME && primary[i] ->
		link = CUT; good[o] = false; alone[i] = true; ahead[i] = true; SOUND
	   }
	/*
	 * The replicas connect (U8). If neither is ahead, the last primary is the resync source.
	 * The model does not track the last primary and allows either replica.
	 */
	:: d_step {
		link == CUT && !primary[o] && !solo[0] && !solo[1] && !ahead[o] && good[i] &&
		JOINS(0) && JOINS(1) ->
		link = RESYNC; good[o] = false; alone[i] = primary[i]; ahead[i] = true;
		outage[0] = 0; outage[1] = 0; SOUND
	   }
	/*
	 * A suspended primary connects to a rebooted peer. Its pending writes are acknowledged
	 * before the peer is marked outdated.
	 */
	:: d_step {
		link == CUT && primary[i] && !primary[o] && !alone[i] && !ahead[0] && !ahead[1] && outage[o] && !solo[o] && good[0] && good[1] &&
		JOINS(0) && JOINS(1) ->
		has[o] = false; ahead[i] = true; SOUND
	   }
	:: d_step {
		link == RESYNC && !good[o] -> link = SAME; good[o] = true;
		has[o] = has[i] && !diverged[o];
		alone[i] = false; ahead[i] = false; SOUND
	   }

	/* ---- the owner's daemon: U4 ---- */
	:: d_step { primary[i] && link != SAME && word[i] != BIT(i) -> say(BIT(i)) }
	:: d_step { primary[i] && link == SAME && word[i] != BOTH -> say(BOTH) }
	:: d_step { in_row[i] && leave[i] != 1 -> leave[i] = 1 }
	:: d_step {
		primary[i] && link == CUT && word[i] == BIT(i) && MAY(i) && !alone[i] ->
		alone[i] = true; ahead[i] = true; SOUND
	   }

	/* ---- promotion: U5, U6 ---- */
	:: d_step {
		owner == i && !primary[0] && !primary[1] && link == SAME && !solo[i] ->
		assert(has[i]); primary[i] = true; SOUND
	   }
	:: d_step {
		owner == i && !primary[i] && !solo[i] && WHOLE(i) && outage[i] != OFF ->
		before[i] = (FOR_NOTHING(i) -> BOTH : current);
		cut(); solo[i] = true; say(BIT(i)); SOUND
	   }
	/* The daemon restarts in another view before the standalone promotion completes. */
	:: d_step { solo[i] -> forget(i) }
	:: d_step { owner == i && !solo[i] && word[i] != BOTH && FOR_NOTHING(i) -> say(BOTH) }
	:: d_step {
		owner == i && solo[i] && word[i] == BIT(i) && SHRUNK(i) ->
		assert(has[i]); primary[i] = true; alone[i] = true; ahead[i] = true; solo[i] = false; SOUND
	   }
	:: d_step { /* promotion failed before any write: restore the record */
		owner == i && solo[i] && word[i] == BIT(i) -> say(before[i])
	   }
	:: d_step { solo[i] && word[i] == before[i] && leave[i] == 1 -> solo[i] = false }
#ifdef PARK
	:: d_step { ACKNOWLEDGES(i) && phase[i] != PARKED -> demote(); SOUND }
#else
	:: d_step { primary[i] -> demote(); SOUND }
#endif
	:: d_step { owner != i && !primary[i] && word[i] -> forget(i) }
	:: d_step { /* power loss */
		demote(); link = CUT; outage[i] = OFF; forget(i); SOUND
	   }
	/* The node rejoins. Earlier reports that its replica is in sync become invalid. */
	:: d_step {
		outage[i] == OFF -> outage[i] = BOOTED;
		if
		:: heard[o] & BIT(i) -> heard[o] = 0; newest[o] = false
		:: else
		fi;
		if
		:: primary[o] && word[o] == BOTH -> word[o] = BIT(o); newest[o] = false; in_row[o] = false; leave[o] = (leave[o] -> 2 : 0)
		:: else
		fi
	   }

#ifdef PARK
	/* ---- an owner without a lease. A paused daemon takes none of its steps. ---- */
	:: d_step { primary[i] && phase[i] == LEASED -> phase[i] = PARKED }
	:: d_step { phase[i] != LEASED -> no_view[i] = !no_view[i] }
	:: d_step {
		phase[i] == PARKED && RESUMES(i) ->
		assert(has[i] && !(primary[o] && phase[o] == LEASED)); phase[i] = LEASED
	   }
	/* A command stops the group, a resource exits, or no node vouches. */
	:: d_step { phase[i] == PARKED -> phase[i] = STOPPING }
	/* The daemon restarts without a lease. */
	:: d_step { phase[i] == PARKED || phase[i] == STOPPING -> phase[i] = STOPPING; forget(i) }
	:: d_step { /* park_timeout, which must not lose writes that a view could still resume */
		phase[i] == PARKED && TIMES_OUT(i) ->
		assert(!(SUSPENDED(i) && known && owner == i)); phase[i] = STOPPING
	   }
	:: d_step { phase[i] != LEASED && !no_view[i] && known && owner != i -> phase[i] = REPLACED }
	:: d_step { /* U7 discards the suspended writes, and attaches the disk again */
		SUSPENDED(i) && DISCARDS(i) ->
		assert(phase[i] == REPLACED || (phase[i] == STOPPING && !LAST_OWNER(i)));
		demote(); link = CUT; outage[i] = BOOTED; SOUND
	   }
	/*
	 * U4 needs a record, and U11b and U12 restore one only while the volume is unused. The
	 * owner must therefore be able to end this wait by itself.
	 */
	:: d_step {
		SUSPENDED(i) && phase[i] != LEASED && MAYBE_STALE(i) ->
		assert((phase[i] == PARKED -> TIMES_OUT(i) : DISCARDS(i)))
	   }

	/* ---- only nodes with a promoted replica keep their copy of the record: U11a ---- */
	:: d_step {
		known && primary[i] -> known = false; current = BOTH; owner = NONE;
		if
		:: !primary[o] -> forget(o)
		:: else
		fi
	   }
	/* The coordinator recommits that copy, with the owner's report, because it is in use. */
	:: d_step {
		!known && primary[i] && !no_view[i] && PROVES(i) && newest[i] && heard[i] ->
		assert(has[i]); known = true; owner = i; current = heard[i]; SOUND
	   }
#endif

#ifdef ROLLBACK
	/* ---- a disk is rolled back while its node is off: U18 ---- */
	:: d_step {
		known && outage[i] == OFF && !behind[i] ->
		lost = lost || !((current & BIT(o)) && good[o] && has[o]);
		has[i] = false; good[i] = true; ahead[i] = false; behind[i] = true; diverged[i] = true
	   }
	/* The snapshot may also be from a time when the replica ran standalone. */
	:: d_step { outage[i] == OFF && behind[i] -> ahead[i] = true }
	/*
	 * New metadata, so that DRBD copies all data (U18c). If the replica is ahead, this step is
	 * the administrator's `volume heal`.
	 */
	:: d_step {
		behind[i] && outage[i] != OFF && !primary[i] && INTACT(o) ->
		assert(has[o]);
		good[i] = false; ahead[i] = false; behind[i] = false; diverged[i] = false; SOUND
	   }
#endif

	/* ---- the coordinator: U4, U5 ---- */
	:: d_step { word[i] && !newest[i] -> heard[i] = word[i]; newest[i] = true }
	:: d_step { heard[i] && OWNS(i) -> current = heard[i]; in_row[i] = newest[i]; SOUND }
	:: d_step {
		known && owner != i && IN_ROW(i) && WHOLE(i) && outage[i] != OFF && RELEASED(i) ->
		owner = i; forget(i)
	   }

	/* ---- all state directories are lost: U11 ---- */
	:: d_step {
		known && UNUSED && !behind[0] && !behind[1] && !lost ->
		known = false; current = BOTH; owner = NONE; forget(0); forget(1)
	   }
	:: d_step {
		!known && UNUSED && link == SAME && outage[i] != OFF && outage[o] != OFF ->
		assert(has[0] && has[1]); known = true; SOUND
	   }
	od
}

init
{
	atomic {
		good[0] = true; good[1] = true; has[0] = true; has[1] = true; primary[0] = true;
		run side(0);
		run side(1)
	}
}
