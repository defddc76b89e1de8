/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A promotable clone with a replication check (docs/design/clones.md, G71 to G76 and G83 to G87).
 * Nodes 0 and 1 have replicas, and node 2 is a witness. A position is the set of writes that a
 * replica has. The model never forces a replication step, so it covers replicas that stop
 * replicating without an error.
 *
 * The core's record is a single durable variable here, because volume.pml checks its replication.
 *
 * The model covers the in-sync set, the attributes and the position record (G71 to G76, G83 to
 * G87), with two replicas and a witness. Replicas stop silently and go back in time, nodes reboot
 * or miss a write, and state directories become full at any time.
 *
 * - Checked: a promoted replica has every write of the last published record, which after a planned
 *   demotion is every write; it knows every attribute on which the agent has relied; no replica
 *   that is present is ahead of it.
 * - Bounds: 2 writes, 2 versions of the attributes, and 2 restarts or power failures.
 * - Not modelled: the replication of the core's record (volume.pml), concurrent writers of
 *   attributes, scores, unknown positions and liveness. tests/sim/ocf/ covers the last three.
 *
 * Each of these mutants shows that:
 * - o_memory: A replica that has an agent's write only in memory must leave the in-sync set.
 * - o_required: A replica may join the set only with the attributes of the last such write.
 * - o_join: Their sequence number must be published when it joins.
 * - o_volatile: A number may be published only if its attributes are on some disk.
 */
#ifndef WRITES
#define WRITES 2
#endif
#ifndef RECORDS
#define RECORDS 2
#endif
#ifndef FAULTS
#define FAULTS 2
#endif
#define NONE 3
#define contains(a, b) (((a) & (b)) == (b))

byte data[2], writes, faults;
byte primary = 0;
bool on[3] = true;
/* The position in each version of the attributes, and each node's version in memory and on disk. */
byte position[RECORDS + 1], newest;
byte in_memory[3], on_disk[3];
/* The core's record, and the version that a replica needs to join the in-sync set. */
bool in_sync[2] = true;
byte published, required;
/* For the assertions only: the writes and the attributes that the next primary must have. */
byte promised, relied_on;
byte i, seen;

#define members (on[0] + on[1] + on[2])
#define other (1 - _pid)
#define has_disk(n) (on_disk[n] == newest)
#ifdef MUTANT_VOLATILE
#define durable true
#else
#define durable (has_disk(0) || has_disk(1) || has_disk(2))
#endif

/* Sends a new version of the attributes to the members (G71, G87). */
inline record(value)
{
	newest++;
	position[newest] = value;
	for (i : 0 .. 2) {
		if
		:: i != _pid /* The node does not answer. */
		:: on[i] -> in_memory[i] = newest /* Its state directory is full. */
		:: on[i] -> in_memory[i] = newest; on_disk[i] = newest
		fi
	}
	i = 0
}

inline publish()
{
	if
	:: durable -> published = newest; promised = data[_pid]
	:: else
	fi
}

/* Some published version must survive a power loss, or else no replica could be promoted. */
#define published_survives \
	(on_disk[0] >= published || on_disk[1] >= published || on_disk[2] >= published)

inline try_promotion()
{
	for (i : 0 .. 2) {
		if
		:: on[i] && in_memory[i] > seen -> seen = in_memory[i]
		:: i != _pid || in_memory[i] <= seen
		fi
	}
	if
#ifndef MUTANT_CURRENT
	:: seen < published
#endif
#ifndef MUTANT_COMPARE
	:: !contains(data[_pid], position[seen])
#endif
#ifndef MUTANT_NEWEST
	:: on[other] && data[other] != data[_pid] && contains(data[other], data[_pid])
#endif
	:: else ->
		assert(contains(data[_pid], promised));
		assert(seen >= relied_on);
		/* The other replica is about to be overwritten, so it must not be ahead. */
		assert(!on[other] || data[other] == data[_pid] || !contains(data[other], data[_pid]));
		if
		:: newest < RECORDS ->
			record(data[_pid]);
			if
			:: durable -> in_sync[other] = false; required = newest; primary = _pid; publish()
			:: else
			fi
		:: else
		fi
	fi;
	i = 0; seen = 0
}

active [2] proctype instance()
{
end:	do
	:: d_step { primary == _pid && writes < WRITES -> data[_pid] = data[_pid] | 1 << writes; writes++ }
	:: d_step { primary == other && on[_pid] -> data[_pid] = data[primary] }
	:: atomic { /* The primary records its position periodically (G83). */
		primary == _pid && newest < RECORDS ->
		record(data[_pid]);
		publish();
		assert(published_survives)
	}
	:: atomic { /* The agent writes an attribute, and relies on it before it is published (G71). */
		primary == _pid && newest < RECORDS ->
		record(position[in_memory[_pid]]);
		if
		:: durable ->
#ifdef MUTANT_MEMORY
			in_sync[other] = in_sync[other] && in_memory[other] == newest;
#else
			in_sync[other] = in_sync[other] && has_disk(other);
#endif
			required = newest;
			relied_on = newest;
			/* A primary without a disk is covered only by the published number. */
			published = (has_disk(_pid) -> published : newest)
		:: else
		fi
	}
	:: d_step { /* A replica joins the in-sync set (G75, G84). */
		primary == other && on[_pid] && !in_sync[_pid] &&
#ifndef MUTANT_REQUIRED
		in_memory[_pid] >= required &&
#endif
		contains(data[_pid], position[in_memory[_pid]]) ->
		in_sync[_pid] = true;
#if !defined(MUTANT_JOIN) && !defined(MUTANT_REQUIRED)
		published = (required > published -> required : published)
#endif
	}
	:: atomic { /* a planned demotion (G86) */
		primary == _pid && newest < RECORDS ->
#ifdef MUTANT_FINAL
		record(position[newest - 1]);
#else
		record(data[_pid]);
#endif
		publish();
		primary = NONE
	}
	:: atomic { /* a promotion (G76, G85) */
		primary == NONE && on[_pid] && members >= 2 && in_sync[_pid] ->
		try_promotion()
	}
	:: atomic { /* The instance restarts, and may lose recent writes. */
		faults < FAULTS -> faults++;
		primary = (primary == _pid -> NONE : primary);
		select(i : 0 .. WRITES);
		data[_pid] = data[_pid] & ((1 << i) - 1);
		i = 0
	}
	od
}

#define self (_pid - 2)
active [3] proctype machine()
{
end:	do
	:: d_step {
		on[self] && faults < FAULTS -> faults++;
		on[self] = false;
		in_memory[self] = on_disk[self];
		primary = (primary == self || members < 2 -> NONE : primary)
	}
	:: d_step { !on[self] -> on[self] = true }
	od
}
