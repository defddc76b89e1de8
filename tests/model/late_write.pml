/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of late writes to a reserved disk (docs/design/disk.md, rules E3, E6 to E8 and E13;
 * docs/design/disk-paths.md).
 *
 * A node's writes wait in a queue, for any length of time, until a path works. The target accepts a
 * write if it has no reservation or the writer is registered. The model checks that the target
 * never accepts a write that was issued before another node mounted the disk.
 *
 * With FORGET, the target may lose all registrations. With HANG, a daemon may hang or be cut off
 * while its kernel keeps running. With WATCHDOG, such a node is reset before its lease counts as
 * expired (W3).
 *
 * With PARK, node 0 may park its group (docs/design/parking.md, L43). It keeps writing, and
 * the other nodes may take the disk at any time until a view keeps it as the owner. The model also
 * checks that the group never resumes after another node has mounted the disk.
 *
 * The model covers E3, E6 to E8 and E13. It has three nodes whose writes can be queued
 * indefinitely, paths that come and go, failing stops, hanging daemons, and a target that forgets
 * its registrations.
 *
 * - Checked: the target never accepts a write that was issued before another node mounted the disk.
 *   That holds with watchdogs (w_watchdog), and without them if the target forgets nothing
 *   (w_reservation). w_unguarded shows that one of the two is needed.
 * - Not modelled: leases and views, epochs of keys, several disks, and paused virtual machines.
 *
 * The defects of the mutants:
 * - w_counts: A failed stop counts as complete.
 * - w_release: Every stop releases the reservation.
 * - w_lazy: A stop completes while writes are still queued.
 *
 * With PARK (w_parked), one node parks its group (L43), and the target forgets nothing.
 *
 * - Also checked: the group never resumes after another node has mounted the disk.
 * - Not modelled: vouching, and the deadlines of readings and watchdogs. A successor is assigned
 *   the group and preempts in one step. In reality, only vouching excludes a successor that has
 *   been assigned the group and has not preempted yet.
 *
 * The defects of the mutants:
 * - w_no_reading, w_old_reading: The group resumes without a reading that was sent in the installed
 *   view.
 * - w_parked_stopped: The successor releases the reservation while the former owner is parked (E8).
 * - w_parks_volatile: A disk whose reservations do not persist is parked, although only the
 *   watchdog protected it.
 */

#define N    3
#define NONE N

#define OFFLINE	    0
#define ONLINE	    1
#define STOPPING    2
#define STOP_FAILED 3
#define PARKED	    4

byte state[N];	/* state of the disk resource, as the daemon reports it */
bool absent[N]; /* the daemon does not act, and its lease has expired */
bool mounted[N];
bool queued[N]; /* writes in the page cache, in multipath or in the SCSI layer */
bool stale[N];	/* another node has mounted the disk after this node */
bool no_path[N];
byte holder = NONE; /* the reservation holder, which is the only registered node (E1) */

/* The parked owner. */
bool no_lease[N]; /* the daemon acts, but the other nodes do not wait for it */
bool kept;	  /* the installed view keeps the owner, so no other node takes the disk */
#define NO_READING 0
#define SENT	   1
#define GOOD	   2 /* the target has answered with the owner's key */
byte reading;

#ifdef MUTANT_PARKED_STOPPED
#define MEMBER_STOPPED(n) (!absent[n] && (state[n] == OFFLINE || state[n] == PARKED))
#else
#define MEMBER_STOPPED(n) (!absent[n] && state[n] == OFFLINE)
#endif
#define MAY_REGISTER	  (holder == i || !mounted[i])
#define GIVEN_UP(n)	  ((absent[n] && state[n] != STOP_FAILED) || (no_lease[n] && !kept))
#define MAY_TAKE_FROM(n)  (n == i || state[n] == OFFLINE || GIVEN_UP(n))
#ifdef MUTANT_RELEASE
#define CONFIRMED(n) true
#else
#define CONFIRMED(n) (n == i || MEMBER_STOPPED(n))
#endif
#ifdef MUTANT_LAZY
#define DRAINED true
#else
#define DRAINED (!queued[i])
#endif

/* Only a disk whose reservations persist is parked. */
#if defined(FORGET) && !defined(MUTANT_PARKS_VOLATILE)
#define MAY_PARK false
#else
#define MAY_PARK true
#endif
#ifdef MUTANT_NO_READING
#define MAY_RESUME kept
#else
#define MAY_RESUME (kept && reading == GOOD)
#endif

inline end_parking()
{
	if
	:: no_lease[i] -> no_lease[i] = false; kept = false; reading = NO_READING
	:: else
	fi
}

inline reset()
{
	end_parking();
	mounted[i] = false;
	queued[i] = false;
	stale[i] = false
}

active [N] proctype node()
{
	byte i = _pid;

end:	do
	/* ---- the kernel and the storage ---- */
	:: d_step { mounted[i] && !queued[i] -> queued[i] = true }
	:: d_step { no_path[i] = !no_path[i] }
	:: d_step { queued[i] && !no_path[i] ->
		assert(!(stale[i] && (holder == NONE || holder == i)));
		queued[i] = false
	   }
#ifdef FORGET
	:: d_step { holder == i -> holder = NONE }
#endif

	/* ---- the daemon ---- */
	/* Reserve and mount the disk only if no other node may be using it (E3, E6). */
	:: d_step { !absent[i] && !no_lease[i] && !no_path[i] && state[i] != ONLINE &&
		    MAY_REGISTER && MAY_TAKE_FROM(0) && MAY_TAKE_FROM(1) && MAY_TAKE_FROM(2) ->
		holder = i;
		mounted[i] = true;
		state[i] = ONLINE;
		stale[(i + 1) % N] = mounted[(i + 1) % N] || queued[(i + 1) % N];
		stale[(i + 2) % N] = mounted[(i + 2) % N] || queued[(i + 2) % N]
	   }
	:: d_step { !absent[i] && (state[i] == ONLINE || state[i] == STOP_FAILED) ->
		state[i] = STOPPING
	   }
	/* A stop without a working path makes the queued writes fail (E14). */
	:: d_step { !absent[i] && (state[i] == STOPPING || state[i] == STOP_FAILED) && no_path[i] ->
		queued[i] = false
	   }
	/* A stop succeeds only when no write is queued (E13). */
	:: d_step { !absent[i] && state[i] == STOPPING && DRAINED ->
		mounted[i] = false;
		stale[i] = stale[i] && queued[i];
		state[i] = OFFLINE;
		end_parking();
		/*
		 * Release the reservation only if all other nodes are known to have stopped (E8).
		 */
		if
		:: holder == i && !no_path[i] && CONFIRMED(0) && CONFIRMED(1) && CONFIRMED(2) ->
			holder = NONE
		:: else
		fi
	   }
#ifdef MUTANT_COUNTS
	:: d_step { !absent[i] && state[i] == STOPPING -> state[i] = OFFLINE }
#else
	:: d_step { !absent[i] && state[i] == STOPPING -> state[i] = STOP_FAILED }
#endif
	:: d_step { reset(); state[i] = OFFLINE; absent[i] = false } /* a reboot */
#ifdef PARK
	:: d_step { i == 0 && !absent[i] && state[i] == ONLINE && MAY_PARK ->
		state[i] = PARKED;
		no_lease[i] = true
	   }
	/* A view is installed or lost. Only a reading that is sent afterwards counts. */
	:: d_step { !absent[i] && state[i] == PARKED ->
		kept = !kept;
#ifndef MUTANT_OLD_READING
		reading = NO_READING
#endif
	   }
	:: d_step { !absent[i] && state[i] == PARKED -> reading = SENT }
	:: d_step { state[i] == PARKED && reading == SENT && !no_path[i] && holder == i ->
		reading = GOOD
	   }
	:: d_step { !absent[i] && state[i] == PARKED && MAY_RESUME ->
		assert(!stale[i]);
		state[i] = ONLINE;
		end_parking()
	   }
	/* A reading is bad or overdue, or the group stops for another reason. */
	:: d_step { !absent[i] && state[i] == PARKED ->
		state[i] = STOPPING;
		kept = false;
		reading = NO_READING
	   }
#endif
#ifdef HANG
	:: d_step { !absent[i] ->
		absent[i] = true;
#if defined(WATCHDOG) && !defined(MUTANT_UNGUARDED)
		reset()
#endif
	   }
	/* The node stops its resources before it rejoins (S1, L8). */
	:: d_step { absent[i] && !queued[i] -> reset(); state[i] = OFFLINE; absent[i] = false }
#endif
	od
}
