/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of the quorum disk lock (docs/design/disk.md, rules B5 to B9). Each of two sides has a
 * slot on a disk whose reads and writes take arbitrarily long. A side acquires the lock with a
 * write. The lock is valid for L ticks from the submission of that write.
 *
 * Only the order of claim numbers is modelled. A new claim is higher than all claims that its side
 * has read. If the other side has written its slot after that read, either claim may be the higher
 * one.
 *
 * The model covers B5 to B9. Two sides have a slot each, every read and write can take any time,
 * and a daemon can die while its lock remains valid.
 *
 * - Checked: both sides never hold the lock at once.
 * - Not modelled: torn blocks, more than two sides, clock drift, and liveness.
 */
#ifndef L
#define L 2
#endif
#define WAIT (L + 1) /* includes the margin for clock drift */
#ifndef RESTARTS
#define RESTARTS 1
#endif

/* Content of the disk. */
byte top;	 /* the side with the higher claim */
bool held[2];
bool written[2]; /* the slot has changed since the other side read it */

/* Timers, which saturate at WAIT. */
byte left[2];	 /* ticks until the side's lock expires */
byte age[2];	 /* ticks since the side submitted its write, or since it started */
byte quiet[2];	 /* ticks since the side last saw the other slot change */
byte restarts;

#define UP(x) x = (x < WAIT -> x + 1 : WAIT)

active proctype clock()
{
	do
	:: d_step {
		left[0] = (left[0] -> left[0] - 1 : 0);
		left[1] = (left[1] -> left[1] - 1 : 0);
		UP(age[0]); UP(age[1]);
		UP(quiet[0]); UP(quiet[1]);
		assert(!(left[0] && left[1]))
	   }
	od
}

/* Disk operations. Each models the instant at which a read or a submitted write takes effect. */
inline look()
{
	d_step {
		if
		:: written[1 - i] -> written[1 - i] = false; quiet[i] = 0; news = true
		:: else -> news = false
		fi;
		above = (top != i);
		other = held[1 - i]
	}
}

inline put(h)
{
	d_step { held[i] = h; written[i] = true }
}

inline claim(h)
{
	atomic {
		if
		:: top = i
		:: written[1 - i] -> top = 1 - i
		fi;
		put(h)
	}
}

/* A side may restart at any moment. Its lock stays valid, since its groups keep running. */
#define MAY_END :: restarts < RESTARTS -> restarts++; goto start

proctype side(byte i)
{
	bool above, other, news;

start:	atomic { above = false; other = false; news = false; age[i] = 0; quiet[i] = 0 }
#ifndef MUTANT_START
	/*
	 * After a restart, the side waits until any lock held by its previous incarnation has
	 * expired (B9).
	 */
	if
	:: age[i] == WAIT
	/* The side has stopped the resources that its previous incarnation left running. */
	:: left[i] = 0
	fi;
#endif
/* Wait until the other side has no lock, or has not written for the duration of a lock (B6). */
free:
	atomic {
		look();
		if
#ifndef MUTANT_QUIET
		:: other && quiet[i] < WAIT -> goto free
#endif
		:: else
		fi
	}
	claim(false);
	atomic {
		look();
		if
#ifndef MUTANT_AGAIN
		:: other && news -> goto free
#endif
		:: above -> goto free
		:: else
		fi
	}
take:	age[i] = 0;
	put(true);
#ifdef MUTANT_SENT
	age[i] = 0;
#endif
	atomic {
		if
		:: look()
		MAY_END
		fi;
		if
#ifndef MUTANT_LAST
		:: above -> goto more
#endif
		:: else
		fi;
		left[i] = (age[i] < L && left[i] < L - age[i] -> L - age[i] : left[i]);
		if
		:: left[i] -> goto take
		:: left[i] = 0 /* the side releases the lock, or renews it too late */
		MAY_END
		fi
	}
	put(false);
	goto free;
/* The other side has written a higher claim while this side may hold the lock. Claim again (B8). */
more:
	claim(true);
	atomic {
		look();
		if
#ifndef MUTANT_MORE
		:: other && quiet[i] < WAIT -> left[i] = 0
#endif
		:: above -> goto more
		:: else -> goto take
		fi
	}
	put(false);
	goto free
}

init { atomic { run side(0); run side(1) } }
