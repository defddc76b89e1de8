/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Spin model of two sites, one of them active, that share a record in etcd (docs/design/sites.md,
 * Z1 to Z6). A site's write takes effect at any time or never, and its reply arrives at any time or
 * never. A site lease (`right`) is acquired with a write, and lasts L ticks from the sending of
 * that write. A waiting site counts one tick more, to allow for clock drift. All daemons of a site
 * may crash at any moment, while its groups keep running until its lease expires. Site 0 has a
 * second member, which learns of the site's role and leases arbitrarily late and also renews the
 * etcd record.
 *
 * Nodes read the record at the moment of their decision. An earlier read would change nothing,
 * because a write fails if the record has changed since. Sites are assumed to stop their groups
 * before their lease expires.
 *
 * With PLEDGE, a site may also stay active on a peer-site lease (Z12). The granting site's state is
 * a single counter that outlives its daemons, and the third node is omitted.
 *
 * The model covers Z1 to Z6, and Z12 in s_pledge. Requests to etcd and their replies arrive at any
 * time or never, site leases expire, sites lose their state, and a member may learn its site's role
 * late.
 *
 * - Checked: both sites never serve at once.
 * - Not modelled: a record that is restored from a backup, and stops that take too long.
 *
 * Each of these mutants shows that:
 * - s_over: A node must not overwrite a newer switch than it knows, even with a valid site lease.
 * - s_undo: Undoing a switch needs a new term, because the original request can still arrive.
 */
#ifndef L
#define L 1
#endif
#define WAIT (L + 1)
#ifndef TERMS
#define TERMS 4
#endif
#ifndef RESTARTS
#define RESTARTS 1
#endif
#define MEMBER 2 /* the third node, which belongs to site 0 */
#define NOBODY 3

mtype = { passive, takes, acts, leaves };
/* The state of a write. `late` means that the sender no longer waits for the reply. */
mtype = { none, flies, late, done };

/* The record in etcd. */
byte term = 1;
bit who = 0;
bool held = true;
byte stands = 0; /* ticks since the record was written */
byte writer = NOBODY; /* the record's last writer, unless that node has restarted */

typedef node_state {
	mtype role;
	byte term;    /* term of the site's role record, as known to this node */
	bool runs;    /* the node's groups are running */
	byte right;   /* ticks left of the site lease */
	byte rterm;   /* term of the site lease */
	bool kept;    /* a handover has begun, but its write has not been sent */
	bool undo;
	/* The node's pending write, which acquires or renews the etcd record. */
	mtype order;
	bool good;    /* the record has not changed since the write was sent */
	bool old;     /* sent by a previous incarnation */
	byte oterm;
	byte age;
	/* A write that hands the record over to the other site. */
	byte gives;   /* term of the handover; 0 if no handover can take effect */
	/* A request for a peer-site lease. */
	byte asked;   /* 1 + ticks since the request; 0: none */
	bool promised /* granted; the reply is in flight */
}
node_state s[3];
byte restarts;
byte pledge[2]; /* by site: ticks during which the site must not become active */

#define SITE(n) (n == 1)
#define HOLDS(n) (s[n].right > 0 && s[n].rterm == s[n].term)
#define ACTIVE(n) (s[n].role == acts || s[n].role == leaves)
#define SERVES(n) (s[n].runs && s[n].right > 0)
#define TOP(n) (s[n].term > term -> s[n].term : term)
/* The site's next term. One site uses even terms and the other odd ones. */
#define NEXT(n) (TOP(n) + (TOP(n) % 2 == n -> 2 : 1))
#ifdef MUTANT_OVER
#define NEWEST(n) true
#else
#define NEWEST(n) (term <= s[n].term)
#endif
#ifdef MUTANT_FREE
#define FREE true
#else
#define FREE (!held || stands >= WAIT)
#endif
/* True if the node's site may remain the active one. */
#define MINE(n) (NEWEST(n) && (HOLDS(n) || (who == SITE(n) && (FREE || (writer == n && term == s[n].term)))))

/*
 * A site that has granted a lease to the other site must not take over until that lease has expired
 * (Z12).
 */
#define MAY_TAKE(n) (!pledge[n])
#ifdef MUTANT_PLEDGE
#define MAY_FOLLOW(n) true
#elif defined(MUTANT_PLEDGE_TAKER)
#define MAY_FOLLOW(n) (who != n || !held || s[n].role != passive || !pledge[n])
#else
#define MAY_FOLLOW(n) (who != n || !held || ACTIVE(n) || !pledge[n])
#endif
/* A restarted site must assume that it has granted a peer-site lease. */
#ifdef MUTANT_PLEDGE_START
#define PLEDGE_AGAIN(n) pledge[n] = 0
#elif defined(PLEDGE)
#define PLEDGE_AGAIN(n) pledge[n] = WAIT
#else
#define PLEDGE_AGAIN(n) skip
#endif

#ifdef PLEDGE
#define ALONE true
#else
#define ALONE false
#endif

proctype clock()
{
	byte i;

end:	do
	:: d_step {
		stands = (stands < WAIT -> stands + 1 : stands);
		i = 0;
		do
		:: i < 3 ->
			s[i].right = (s[i].right -> s[i].right - 1 : 0);
			s[i].rterm = (s[i].right -> s[i].rterm : 0);
			s[i].runs = s[i].runs && s[i].right;
			s[i].age = ((s[i].order == flies || s[i].order == done) && s[i].age < L -> s[i].age + 1 : s[i].age);
			s[i].asked = (s[i].asked && s[i].asked <= L -> s[i].asked + 1 : s[i].asked);
			i++
		:: else -> break
		od;
		pledge[0] = (pledge[0] -> pledge[0] - 1 : 0);
		pledge[1] = (pledge[1] -> pledge[1] - 1 : 0);
		i = 0
	   }
	od
}

/* The record has changed, so all other writes in flight will fail. */
inline written()
{
#ifndef MUTANT_COMPARE
	s[0].good = false; s[1].good = false; s[2].good = false; s[0].gives = 0; s[1].gives = 0;
#endif
	stands = 0
}

inline forgets(n)
{
	s[n].order = none; s[n].good = false; s[n].old = false; s[n].oterm = 0; s[n].age = 0
}

inline gets_right(n)
{
	if
#ifdef MUTANT_SENT
	:: true -> s[n].right = L; s[n].rterm = s[n].oterm
#else
	:: s[n].age < L -> s[n].right = L - s[n].age; s[n].rterm = s[n].oterm
	:: else
#endif
	fi
}

byte n_term;
inline orders(n)
{
	d_step { s[n].order = flies; s[n].good = true; s[n].old = false; s[n].age = 0; s[n].oterm = n_term; n_term = 0 }
}

/* Steps of every node: renew the site lease and start the groups when allowed. */
inline lives(n)
{
	if
	:: s[n].order == none && ACTIVE(n) && !s[n].undo && MINE(n) -> n_term = s[n].term; orders(n)
	:: (s[n].order == flies || s[n].order == late) && s[n].good -> d_step {
		written(); term = s[n].oterm; who = SITE(n); held = true; writer = (s[n].old -> NOBODY : n);
		if
		:: s[n].order == flies -> s[n].order = done; s[n].good = false
		:: else -> forgets(n)
		fi }
	:: s[n].order == done -> d_step { gets_right(n); forgets(n) }
	:: s[n].order == flies && s[n].good -> s[n].order = late; s[n].age = 0
	/* The write has failed, or the request or its reply was lost. */
	:: s[n].order != none -> d_step { forgets(n) }
	:: s[n].role == acts && HOLDS(n) && !s[n].runs ->
		s[n].runs = true;
		assert(!((SERVES(0) || SERVES(MEMBER)) && SERVES(1)))
#ifdef PLEDGE
	:: !s[n].asked && s[n].role == acts && !s[n].right -> s[n].asked = 1
	:: s[n].asked && !s[n].promised && s[1 - SITE(n)].role == passive -> d_step {
		s[n].promised = true; pledge[1 - SITE(n)] = WAIT }
	:: s[n].promised -> d_step {
		if
		:: s[n].role == acts && s[n].asked <= L -> s[n].right = L + 1 - s[n].asked; s[n].rterm = s[n].term
		:: else
		fi;
		s[n].asked = 0; s[n].promised = false }
#endif
	fi
}

proctype site(bit i)
{
end:	do
	:: atomic { lives(i) }

	/*
	 * The site finds a newer term in etcd and adopts the role that the record assigns to it
	 * (Z5).
	 */
	:: atomic { term > s[i].term && MAY_FOLLOW(i) -> d_step {
		s[i].term = term; s[i].undo = false; s[i].kept = false;
		if
		:: who == i -> s[i].role = acts
		:: else -> s[i].role = passive; s[i].runs = false; s[i].right = 0; s[i].rterm = 0
		fi } }

	/* The active site begins to hand over to the other site (Z6). */
	:: atomic { s[i].role == acts -> s[i].role = leaves; s[i].kept = true }
	:: atomic { s[i].role == leaves && s[i].runs -> s[i].runs = false }
	:: atomic { s[i].role == leaves && !s[i].undo -> d_step {
		if
#ifdef MUTANT_UNDO
		:: true -> s[i].role = acts; s[i].kept = false
#else
		:: s[i].kept -> s[i].role = acts; s[i].kept = false
		:: else -> s[i].undo = true
#endif
		fi } }
	:: atomic { s[i].undo && s[i].order == none && MINE(i) && NEXT(i) <= TERMS -> n_term = NEXT(i); orders(i) }
	:: atomic { s[i].role == leaves && !s[i].undo && NEWEST(i) && !s[i].gives &&
#ifndef MUTANT_STOPPED
		    !s[i].runs && (i == 1 || ALONE || (!s[MEMBER].runs && s[MEMBER].role == leaves && s[MEMBER].term == s[0].term)) &&
#endif
		    NEXT(i) <= TERMS -> s[i].kept = false; s[i].gives = NEXT(i) }
	:: atomic { s[i].gives -> d_step { /* the handover takes effect */
		term = s[i].gives; who = 1 - i; held = false; writer = NOBODY; s[i].gives = 0; written() } }
	:: atomic { s[i].role == passive -> s[i].role = takes }
	:: atomic { s[i].role == takes && s[i].order == none && NEWEST(i) && FREE && MAY_TAKE(i) && NEXT(i) <= TERMS ->
		n_term = NEXT(i); orders(i) }
#ifdef PLEDGE
	/* The site abandons its takeover, although its write to etcd may still take effect. */
	:: atomic { s[i].role == takes -> s[i].role = passive }
#endif

	/* All daemons of the site restart. State on disk and running groups are unaffected. */
	:: atomic { restarts < RESTARTS -> d_step {
		restarts++; PLEDGE_AGAIN(i); s[i].undo = false; s[i].kept = false; s[i].rterm = 0;
		writer = (writer == i -> NOBODY : writer);
		if
		:: s[i].good -> s[i].order = late; s[i].old = true; s[i].age = 0
		:: else -> forgets(i)
		fi } }
	od
}

/* The second member of site 0 learns of the role record and of site leases at any time. */
proctype member()
{
end:	do
	:: atomic { lives(MEMBER) }
	:: atomic { s[MEMBER].term != s[0].term || s[MEMBER].role != s[0].role -> d_step {
		s[MEMBER].term = s[0].term; s[MEMBER].role = s[0].role;
		s[MEMBER].runs = s[MEMBER].runs && s[0].role == acts;
		if
		:: s[0].role == passive || s[0].role == takes -> s[MEMBER].right = 0; s[MEMBER].rterm = 0
		:: else
		fi } }
	:: atomic { HOLDS(0) && s[MEMBER].term == s[0].term && s[MEMBER].right < s[0].right ->
		s[MEMBER].right = s[0].right; s[MEMBER].rterm = s[0].rterm }
	:: atomic { HOLDS(MEMBER) && s[MEMBER].term == s[0].term && ACTIVE(0) && s[0].right < s[MEMBER].right ->
		s[0].right = s[MEMBER].right; s[0].rterm = s[MEMBER].rterm }
	od
}

init {
	atomic {
		s[0].role = acts; s[0].term = 1; s[0].right = L; s[0].rterm = 1; s[0].runs = true; s[0].order = none;
		s[1].role = passive; s[1].term = 1; s[1].order = none;
		s[MEMBER].role = acts; s[MEMBER].term = 1; s[MEMBER].order = none;
		run clock(); run site(0); run site(1);
#ifndef PLEDGE
		run member()
#endif
	}
}
