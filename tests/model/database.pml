/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of which replica of a database may be promoted (docs/design/postgres.md, rules U21 to
 * U23, U25 and U28 to U30). It follows one commit through any number of failovers and changes of
 * the record, so a WAL position is a single bit: whether the replica has that commit.
 *
 * A standby stops silently by never taking a step. One replica may lose the commit in a restart. A
 * node may be unable to store the record, so an election may use the last safely stored record or
 * any later one. A deposed primary keeps running, and serves the standbys that follow it. A primary
 * may also restart in place, without an election (docs/design/postgres-admin.md, U56).
 *
 * The model follows one commit through failovers and changes of the record, with two or three
 * replicas (U21 to U23, U25, U28 to U30). Standbys stop silently, a report may never be stored, and
 * one replica may lose the commit in a restart. The primary may restart in place (U56); the model
 * assumes that a clean shutdown loses no WAL.
 *
 * - Checked: a promoted replica has the acknowledged commit, unless the cluster did not remember
 *   its position yet and all intact copies are absent; a deposed primary acknowledges nothing new.
 * - Not modelled: timeline numbers, late heartbeats and strict mode. The simulator has those.
 */

#ifndef N
#define N 3
#endif
#define ALL	 ((1 << N) - 1)
#define BIT(x)	 (1 << (x))
#define COUNT(s) (((s) & 1) + ((s) >> 1 & 1) + ((s) >> 2 & 1))
#define MAJORITY(s, of) (2 * COUNT((s) & (of)) > COUNT(of))

/* All of these are sets of replicas. */
byte has;	   /* the replicas that have the commit */
byte follows = ALL; /* the primary, and the standbys that stream from it */
byte verified = ALL;
byte primary = 1;  /* empty while no primary runs */
byte stored = ALL; /* the record that is safely stored */
byte reported = ALL, wanted = ALL;
byte damaged;

bool written, acknowledged;
bool remembered; /* the cluster's acknowledged position includes the commit */
bool superseded; /* a replica without the commit was promoted, and has begun another timeline */

/* These rules are macros so that mutants can replace them. */
#define COMMIT_RULE(s) (MAJORITY(s, stored) && MAJORITY(s, reported) && MAJORITY(s, wanted))
#define CAUGHT_UP(s)   (!(has & primary) || !((s) & ~has))
#define READ_QUORUM(s) (2 * COUNT((s) & record) >= COUNT(record))
#define FINAL	       (present & record & ~follows)
#define AHEAD	       (has & me -> 0 : has & FINAL)
#define ALL_REPORTED   (FINAL == (present & record))
#define REACHED	       (!remembered || has & me)
#define TRUSTED	       verified
#define OVERWRITABLE   (!((stored | reported) & me) && primary)
#define CLEAN_SHUTDOWN (!crashed)
#ifdef MUTANT_UNCLEAN
#undef CLEAN_SHUTDOWN
#define CLEAN_SHUTDOWN true
#endif
#ifdef MUTANT_UNSTORED
#undef COMMIT_RULE
#define COMMIT_RULE(s) (MAJORITY(s, reported) && MAJORITY(s, wanted))
#endif
#ifdef MUTANT_SILENT
#undef CAUGHT_UP
#define CAUGHT_UP(s) true
#endif
#ifdef MUTANT_QUORUM
#undef READ_QUORUM
#define READ_QUORUM(s) ((s) & record)
#endif
#ifdef MUTANT_STREAMING
#undef FINAL
#define FINAL (present & record & ~primary)
#endif
#ifdef MUTANT_COMPARE
#undef AHEAD
#define AHEAD 0
#endif
#ifdef MUTANT_IMPATIENT
#undef ALL_REPORTED
#define ALL_REPORTED true
#endif
#ifdef MUTANT_FORGET
#undef REACHED
#define REACHED true
#endif
#ifdef MUTANT_RESTARTED
#undef TRUSTED
#define TRUSTED ALL
#endif
#ifdef MUTANT_OVERWRITE
#undef OVERWRITABLE
#define OVERWRITABLE true
#endif

/* Tries to promote `me`, with the members `present` and the given record. */
inline elect()
{
	if
	:: FINAL & me && REACHED && (READ_QUORUM(FINAL & TRUSTED & ~AHEAD) ||
				     (ALL_REPORTED && READ_QUORUM(FINAL) && !AHEAD)) ->
		/*
		 * An acknowledged commit may be lost only in the documented case: a replica has
		 * recently lost the commit, and every replica that still has it is absent.
		 */
		assert(!acknowledged || has & me ||
		       (damaged && !remembered && !(has & present & record)));
		if
		:: has & me ->
			primary = me; follows = me;
			stored = record; reported = record; wanted = record
		/* From now on, the old primary must not acknowledge the commit. */
		:: else -> superseded = true
		fi
	:: else
	fi
}

active [N] proctype replica()
{
	byte me = BIT(_pid), present, record;
	bool crashed;

end:	do
	/* ---- the primary ---- */
	:: d_step { primary == me && !written -> written = true; has = me }
	:: d_step {
		primary == me && has & me && !acknowledged && COMMIT_RULE(has & follows) ->
		assert(!superseded); acknowledged = true
	   }
	:: d_step { primary == me && acknowledged -> remembered = true }

	/* ---- the primary adds or drops this replica: U22 ---- */
	:: d_step { primary && primary != me -> wanted = wanted ^ me }
	:: d_step {
		primary == me && reported == stored && !(wanted & ~follows) && CAUGHT_UP(wanted) ->
		reported = wanted
	   }
	:: d_step { primary == me && !superseded -> stored = reported }

	/* ---- a standby: U25, U28 ---- */
	:: d_step { primary && !superseded -> follows = follows | me }
	:: d_step { primary != me -> follows = follows & ~me }
	:: d_step {
		primary && primary != me && follows & me ->
		has = (has & primary -> has | me : has); verified = verified | me
	   }
	:: d_step { primary != me && OVERWRITABLE -> has = has & ~me; follows = follows & ~me }

	/* ---- a restart, possibly with a loss of WAL ---- */
	:: atomic {
		if
		:: !damaged && has & me -> crashed = true; damaged = me; has = has & ~me
		:: true
		fi;
		if
		/* In place, even if the primary was deposed meanwhile. Its standbys disconnect. */
		:: primary == me && CLEAN_SHUTDOWN ->
			assert(!acknowledged || has & me); follows = me
		:: primary = primary & ~me; follows = follows & ~me; verified = verified & ~me
		fi;
		crashed = false
	   }

	/* ---- a promotion: U29, U30 ---- */
	:: atomic {
		!superseded ->
		select(present : 1 .. ALL);
		if
		:: record = stored
		:: record = reported
		fi;
		elect();
		present = 0; record = 0
	   }
	od
}
