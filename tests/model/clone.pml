/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A promotable clone with a replication check (docs/design/clones.md, G71, G72 and G83 to G87).
 * Nodes 0 and 1 have replicas, and node 2 is a witness. A position is the set of writes that a
 * replica has. The model never forces a replication step, so it covers replicas that stop
 * replicating without an error.
 */
#ifndef WRITES
#define WRITES 2
#endif
#ifndef RECORDS
#define RECORDS 2
#endif
#ifndef FAULTS
#define FAULTS 3
#endif
#define NONE 3
#define contains(a, b) (((a) & (b)) == (b))

byte data[2], writes, faults;
byte primary = 0;
bool on[3] = true;
/* The versions of the position record, and the version that each node has in memory and on disk. */
byte position[RECORDS + 1], newest;
byte in_memory[3], on_disk[3];
bool informed[3] = true, outdated[3];
/* For the assertions only: the writes that the next primary must have. */
byte promised;
byte i, stored, durable, seen;

#define members (on[0] + on[1] + on[2])
#define knows(n) (on[n] && informed[n])
#ifdef MUTANT_CURRENT
#define current (members >= 2)
#else
#define current (members == 3 || knows(0) + knows(1) + knows(2) >= 2)
#endif
#ifdef MUTANT_VOLATILE
#define committed (stored >= 2)
#else
#define committed (stored >= 2 && durable)
#endif

/*
 * Sends a new position record to the members, and counts the nodes that have stored it (G71, G87).
 */
inline record(value)
{
	newest++;
	position[newest] = value;
	for (i : 0 .. 2) {
		if
		:: !on[i]
		:: on[i] ->
			in_memory[i] = newest;
			informed[i] = true;
			if
			:: on_disk[i] = newest; outdated[i] = false; stored++; durable++
			:: /* The state directory is full. */
#ifndef MUTANT_OUTDATED
				outdated[i] = true;
#endif
				stored++
			:: /* The state directory is read-only. */
#ifdef MUTANT_READ_ONLY
				stored++;
#endif
				skip
			fi
		fi
	}
}

inline reset_scratch()
{
	i = 0; stored = 0; durable = 0; seen = 0
}

inline try_promotion(n)
{
	for (i : 0 .. 2) {
		seen = (on[i] && in_memory[i] > seen -> in_memory[i] : seen)
	}
	if
#ifndef MUTANT_COMPARE
	:: !contains(data[n], position[seen])
#endif
#ifndef MUTANT_NEWEST
	:: on[1 - n] && data[1 - n] != data[n] && contains(data[1 - n], data[n])
#endif
	:: else ->
		assert(contains(data[n], promised));
		/* The other replica is about to be overwritten, so it must not be ahead. */
		assert(!on[1 - n] || data[1 - n] == data[n] || !contains(data[1 - n], data[n]));
		if
		:: newest < RECORDS -> record(data[n])
		:: else
		fi;
		if
		:: committed -> primary = n; promised = data[n]
		:: else
		fi
	fi
}

active [2] proctype instance()
{
end:	do
	:: d_step { primary == _pid && writes < WRITES -> data[_pid] = data[_pid] | 1 << writes; writes++ }
	:: d_step { primary == 1 - _pid && on[_pid] -> data[_pid] = data[primary] }
	:: atomic { /* The primary records its position periodically (G83). */
		primary == _pid && current && newest < RECORDS ->
		record(data[_pid]);
		promised = (committed -> data[_pid] : promised);
		reset_scratch()
	}
	:: atomic { /* a planned demotion (G86) */
		primary == _pid && current && newest < RECORDS ->
#ifdef MUTANT_FINAL
		record(position[newest - 1]);
#else
		record(data[_pid]);
#endif
		promised = (committed -> data[_pid] : promised);
		primary = NONE;
		reset_scratch()
	}
	:: atomic { /* a promotion (G85) */
		primary == NONE && on[_pid] && current ->
		try_promotion(_pid);
		reset_scratch()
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
		informed[self] = !outdated[self];
		primary = (primary == self || members < 2 -> NONE : primary)
	}
	:: d_step { !on[self] -> on[self] = true }
	od
}
