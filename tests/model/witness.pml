/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of the snapshot in which a witness keeps the records (docs/design/witness.md, WT3, WT4
 * and WT6 to WT8), for two data nodes and the witness.
 *
 * A record is twice its epoch, plus a flag that a coordinator sets once. In the object's record,
 * the flag stands for a command, or for a replica that is no longer in sync. With CONFIG, the
 * object exists only in a second configuration, which the cluster record selects.
 *
 * A view forms in one step, as in rows.pml, and a deposed coordinator continues indefinitely. An
 * offer arrives at once or never. With LATE, one is recorded, and arrives any number of times.
 *
 * The model covers WT3, WT4 and WT6 to WT8 for two data nodes and an honest witness without the
 * cluster key. A deposed coordinator keeps making offers, and one offer may be delayed and
 * replayed. The witness crashes with a snapshot that is not on its disk, one of the three loses its
 * state, or a data node misses a new object. With RESET, a node with lost state votes at once.
 *
 * - Checked: a recommitted record has every entry that was safely stored, so no command is
 *   forgotten (I5) and no stale replica is promoted. With RESET, this is checked only for a record
 *   that the coordinator regards as current (U11a).
 * - Bounds: 3 epochs, 2 or 3 offers, and one crash, loss of state or configuration change; not all
 *   at once.
 * - Not modelled: leases, changes of the voters, stamps, seals, records that a data node has not
 *   stored yet, and a hostile witness. The simulator covers these.
 *
 * The defects of the mutants:
 * - y_any_base, y_any_number: The witness takes an offer whose writer has not merged its snapshot,
 *   or an earlier offer of the same writer.
 * - y_any_incarnation: A recorded offer gives a witness that has lost its state an old record with
 *   a mark.
 * - y_not_merged: The coordinator recommits without the witness's snapshot.
 * - y_memory: A snapshot counts as stored while it is only in the witness's memory.
 * - y_writers_mark: The mark says whether the writer has missed a record, and not the witness.
 * - y_old_member: A deposed coordinator sets the mark for a later incarnation of the witness.
 * - y_old_config: A node that has missed a configuration replaces the snapshot, and drops a record.
 */
#ifndef EMAX
#define EMAX 3
#endif
#ifndef OFFERS
#define OFFERS 3
#endif
#ifndef CRASHES
#define CRASHES 0 /* of the witness */
#endif
#ifndef LOSES
#define LOSES 0 /* state directories */
#endif

#define W	    2
#define ALL	    7
#define BIT(x)	    (1 << (x))
#define HAS(m, x)   (((m) & BIT(x)) != 0)
#define MANY(m)	    ((m) == 3 || (m) >= 5)
#define MAX(a, b)   ((a) > (b) -> (a) : (b))
#define FLAG(r)	    ((r) & 1)
#define EPOCH(r)    ((r) >> 1)
#define COORDINATES (view[i] && (i == 0 || !HAS(members[i], 0)))

typedef Snapshot {
	byte id;     /* 0: none */
	byte writer; /* one value for each incarnation of a data node */
	byte object;
	bool cluster;
	bool config; /* The writer has the object. */
	bool current /* the mark of WT7 */
}

Snapshot held, disk; /* in the witness's memory and on its disk */
byte incarnation;    /* of the witness */
Snapshot late;	     /* a recorded offer, with its base and its addressee */
byte late_base, late_incarnation;

/* A data node stores its records at once. */
byte object[2], writer[2];
bool cluster[2], config[2];
bool stale[2]; /* The node may have lost the object's record (U11a). */
/* What each data node knows of the witness: the snapshot that it has merged, and the incarnation. */
byte base[2], addressee[2];
bool base_current[2];

byte view[3], last;
/* Of the view of each data node: its members, and the incarnation in which the witness joined. */
byte members[2], member_incarnation[2];
bool recommitted[2];
byte recovering; /* the nodes whose votes do not count yet (P7) */
byte offers, crashes, loses;
bool accepted;	/* The flag was safely stored, so a client or the owner relies on it (N4, U4a). */
byte forgot_in; /* the newest view that has recommitted the object's record without the flag */

/* These rules are macros so that mutants can replace them. */
#define FOLLOWS(s, b) \
	(held.id && held.writer == s.writer -> held.id < s.id : held.id == (b))
#define ADDRESSED(n)	((n) == incarnation)
#define MERGED		(base[i] == held.id && addressee[i] == incarnation)
#define STORED		disk
#define MARK		((base_current[i] && config[i]) || WRITTEN_WITH_WITNESS)
#define HAS_AGREED(r)	(config[i] == MAX(cluster[i], r))
#define WRITTEN_WITH_WITNESS \
	(view[i] && HAS(members[i], W) && EPOCH(object[i]) == view[i] && \
	 addressee[i] == member_incarnation[i])

#ifdef MUTANT_ANY_BASE
#undef FOLLOWS
#define FOLLOWS(s, b) (held.writer != s.writer || held.id < s.id)
#endif
#ifdef MUTANT_ANY_NUMBER
#undef FOLLOWS
#define FOLLOWS(s, b) ((held.id && held.writer == s.writer) || held.id == (b))
#endif
#ifdef MUTANT_ANY_INCARNATION
#undef ADDRESSED
#define ADDRESSED(n) true
#endif
#ifdef MUTANT_NOT_MERGED
#undef MERGED
#define MERGED true
#endif
#ifdef MUTANT_MEMORY
#undef STORED
#define STORED held
#endif
#ifdef MUTANT_WRITERS_MARK
#undef MARK
#define MARK (!stale[i])
#endif
#ifdef MUTANT_OLD_MEMBER
#undef WRITTEN_WITH_WITNESS
#define WRITTEN_WITH_WITNESS (view[i] && HAS(members[i], W) && EPOCH(object[i]) == view[i])
#endif
#ifdef MUTANT_OLD_CONFIG
#undef HAS_AGREED
#define HAS_AGREED(r) (config[i] == cluster[i])
#endif

/* The witness has the settings of its snapshot's writer. Without a snapshot, any will do. */
#define SAME_CONFIG(x) (!held.id || held.config == config[x])

inline copy(to, from)
{
	to.id = from.id; to.writer = from.writer; to.object = from.object;
	to.cluster = from.cluster; to.config = from.config; to.current = from.current
}

inline clear(s)
{
	s.id = 0; s.writer = 0; s.object = 0; s.cluster = 0; s.config = false; s.current = false
}

inline merge(x, other_object, other_cluster)
{
	object[x] = (config[x] -> MAX(object[x], other_object) : 0);
	cluster[x] = MAX(cluster[x], other_cluster);
	stale[x] = stale[x] && !(view[x] && EPOCH(object[x]) == view[x])
}

inline seal(s)
{
	offers++;
	s.id = offers; s.writer = writer[i]; s.object = object[i]; s.cluster = cluster[i];
	s.config = config[i]; s.current = MARK
}

inline join(x, m)
{
	if
	:: HAS(m, x) ->
		view[x] = last; members[x] = m; recommitted[x] = false;
		member_incarnation[x] = (HAS(m, W) -> incarnation : 0)
	:: else
	fi
}

inline form_view(m)
{
	last++;
	join(0, m);
	join(1, m);
	view[W] = (HAS(m, W) -> last : view[W])
}

#define CAN_FORM(m) \
	(last < EMAX && ((m) == ALL || !((m) & recovering)) && \
	 (((m) & 3) != 3 || config[0] == config[1]) && (!HAS(m, W) || SAME_CONFIG((m) == 6)))

#define PEER	     (1 - i)
#define WITH_PEER    HAS(members[i], PEER)
#define WITH_WITNESS HAS(members[i], W)
#define ALL_PRESENT \
	((!WITH_PEER || (view[PEER] == view[i] && config[PEER] == config[i])) && \
	 (!WITH_WITNESS || (view[W] == view[i] && SAME_CONFIG(i))))
/* The members that have lost no record of the object. */
#define INTACT \
	((stale[i] -> 0 : BIT(i)) | (WITH_PEER && !stale[PEER] -> BIT(PEER) : 0) | \
	 (WITH_WITNESS && base_current[i] -> BIT(W) : 0))
/* U4a asks for the witness's disk only if the other data node is absent. */
#define SAFELY_STORED(field) \
	((!WITH_PEER || field[PEER] == field[i]) && \
	 (!WITH_WITNESS || (held.field == field[i] && (WITH_PEER || STORED.field == field[i]))))

#define MAY_OFFER \
	(offers < OFFERS && \
	 (held.object != object[i] || held.cluster != cluster[i] || held.config != config[i]) && \
	 (COORDINATES || (base[i] && base[i] == held.id && held.config != config[i])))

#ifdef CONFIG
bool agreed; /* The command that changes the configuration was accepted (C1). */
#endif

proctype data_node(byte i)
{
	Snapshot offer;

	end: do
	/* Fetch the snapshot (WT3, WT8). */
	:: d_step {
		SAME_CONFIG(i) || HAS_AGREED(held.cluster) ->
		merge(i, held.object, held.cluster);
		base[i] = held.id; base_current[i] = held.current; addressee[i] = incarnation
	   }
	/* Offer a snapshot, which arrives at once or is recorded (WT4). */
	:: d_step {
		MAY_OFFER && ADDRESSED(addressee[i]) ->
		seal(offer);
		if
		:: FOLLOWS(offer, base[i]) ->
			copy(held, offer); base[i] = offer.id; base_current[i] = offer.current
		:: else -> offers--
		fi;
		clear(offer)
	   }
#ifdef LATE
	:: d_step {
		MAY_OFFER && !late.id ->
		seal(late); late_base = base[i]; late_incarnation = addressee[i]
	   }
#endif
	:: d_step { config[PEER] == config[i] -> merge(i, object[PEER], cluster[PEER]) }

	/* Recommit (N3, WT6, U11a). */
	:: d_step {
		COORDINATES && !recommitted[i] && ALL_PRESENT && (!WITH_WITNESS || MERGED) ->
		if
		:: WITH_PEER -> merge(i, object[PEER], cluster[PEER])
		:: else
		fi;
		recommitted[i] = true;
#ifndef RESET
		assert(!accepted || !config[i] || FLAG(object[i]) || view[i] < last);
#endif
		if
		:: config[i] && (MANY(INTACT) || !loses) ->
			assert(!accepted || FLAG(object[i]) || view[i] < last);
			object[i] = 2 * view[i] + FLAG(object[i]);
			stale[i] = false;
			forgot_in = (FLAG(object[i]) -> forgot_in : MAX(forgot_in, view[i]))
		:: else
		fi
	   }
	:: d_step { COORDINATES && EPOCH(object[i]) == view[i] -> object[i] = object[i] | 1 }
	:: d_step {
		!accepted && COORDINATES && object[i] == 2 * view[i] + 1 && ALL_PRESENT &&
		SAFELY_STORED(object) ->
		assert(forgot_in <= view[i]); accepted = true
	   }
	/* All members have stored the same records (P7). */
	:: d_step {
		recovering && COORDINATES && members[i] == ALL && ALL_PRESENT &&
		SAFELY_STORED(object) && disk.object == object[i] -> recovering = 0
	   }
	:: d_step {
		loses < LOSES && !recovering && last ->
		loses++; writer[i] = writer[i] + 2; view[i] = 0; members[i] = 0; stale[i] = true;
		object[i] = 0; cluster[i] = 0; base[i] = 0; base_current[i] = false;
#ifndef RESET
		recovering = BIT(i)
#endif
	   }
#ifdef CONFIG
	:: d_step { COORDINATES && recommitted[i] -> cluster[i] = true }
	:: d_step {
		COORDINATES && recommitted[i] && cluster[i] && ALL_PRESENT &&
		SAFELY_STORED(cluster) -> agreed = true
	   }
	/* A node gets the text from its peer, or from an administrator. */
	:: d_step {
		agreed && !config[i] -> config[i] = true; base[i] = 0; base_current[i] = false;
		object[i] = (COORDINATES && recommitted[i] && cluster[i] -> 2 * view[i] : 0)
	   }
#endif
	od
}

inline restart_witness()
{
	copy(held, disk); incarnation++; view[W] = 0
}

proctype witness()
{
	end: do
	:: d_step { held.id != disk.id -> copy(disk, held) }
	:: d_step { late.id && ADDRESSED(late_incarnation) && FOLLOWS(late, late_base) -> copy(held, late) }
	:: d_step { crashes < CRASHES -> crashes++; restart_witness() }
	:: d_step {
		loses < LOSES && !recovering && last ->
		loses++; clear(disk); restart_witness();
#ifndef RESET
		recovering = BIT(W)
#endif
	   }
	:: d_step { CAN_FORM(3) -> form_view(3) }
	:: d_step { CAN_FORM(5) -> form_view(5) }
	:: d_step { CAN_FORM(6) -> form_view(6) }
	:: d_step { CAN_FORM(ALL) -> form_view(ALL) }
	od
}

init
{
	atomic {
		writer[1] = 1;
#ifndef CONFIG
		config[0] = true; config[1] = true;
#endif
		run data_node(0); run data_node(1); run witness()
	}
}
