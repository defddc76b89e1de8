/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Two nodes with an arbiter (docs/design/protocol.md, rules A2 to A8 and A12): one floating IP on one
 * segment. One iteration of the loop is one tick, and one probe round; a lease lasts L ticks. Any
 * fault may begin or end between two ticks, FAULTS times in all.
 *
 * LOSS adds lost and delayed packets at a standby, and a limit on broadcasts. MAINTENANCE adds clean
 * stops and reboots. QUEUE adds a queue that holds one heartbeat while a cable is out. ISOLATION
 * adds switch ports that reach only the gateway, which is the arbiter (A27).
 *
 * The model covers A2 to A8, A12 and A27, with one floating IP and faults of cables, the arbiter,
 * heartbeats and daemons. LOSS adds lost and delayed packets at a standby and a limit on
 * broadcasts, MAINTENANCE clean stops and reboots, QUEUE a heartbeat that arrives after a failover,
 * and ISOLATION switch ports that reach only the gateway.
 *
 * - Checked: both nodes never answer at once; a node yields only to a peer that serves; without
 *   faults, the address is served if a node can serve it.
 * - Assumed: loss favours the control ping over the probe at most LUCK times. The real guarantee
 *   under loss is a probability, which Spin cannot compute.
 * - Not modelled: lost claims, a lossy owner, several groups, commands, views and records.
 *
 * Each of these mutants shows that:
 * - t_control: If any reply of the arbiter counts, a standby that receives almost nothing takes
 *   over.
 * - t_a12: A reboot during maintenance needs rule A12.
 * - t_a27: Without heartbeats through the gateway, both nodes answer behind isolated ports.
 * - t_budget: One probe for each group exceeds the broadcast limit of a switch.
 * - t_stale: A delayed heartbeat must not stop the new owner.
 * - t_a6: A flapping cable can end the waits of both nodes in the same tick, whatever their ranks
 *   (A6).
 */
#ifndef L
#define L 2
#endif
#ifndef WAIT
#define WAIT (L + 1) /* wait before a takeover: one lease plus the margin (A5) */
#endif
#ifndef FAULTS
#define FAULTS 4
#endif
/*
 * Packet loss is arbitrary, but the model assumes that it does not affect only the address probes.
 * Between two replies of the owner, there are at most LUCK rounds in which the probe's reply is
 * lost while the control ping succeeds. Rule A5 gives the probability that this assumption fails.
 */
#define LUCK   2
#define ROUNDS (LUCK + 1)
#define HOLD   2 /* ticks for which the heartbeats keep their detour */
#define LIMIT  1 /* broadcasts per tick that a rate-limiting switch forwards */
#ifdef MUTANT_BUDGET
#define PROBES 2 /* probes per round, one per group; only one group is modelled */
#else
#define PROBES 1
#endif

bool port[2] = true;  /* the node's network cable is plugged in */
bool arbiter = true;  /* the arbiter is up */
bool filter;	      /* only heartbeats between the two nodes are dropped */
bool isolated;	      /* no frame passes directly between the two nodes */
byte detour[2];	      /* ticks for which the node also sends its heartbeats through the gateway */
bool lossy[2];	      /* while the node is a standby, packets to it may be lost or late */
bool limited;	      /* the switch limits broadcasts */
byte state[2];	      /* state of the node's daemon */
#define RUNS	0
#define FROZEN	1     /* the daemon hangs, but its kernel keeps running */
#define STOPPED 2     /* stopped gracefully */

bool on[2];	      /* the address is configured */
byte lease[2];	      /* ticks until the lease expires and the kernel blocks the address */
byte silent[2];	      /* ticks without a heartbeat from the peer */
byte unserved[2];     /* ticks in which the node's address probes got no reply */
/* the ticks counted in `unserved` in which the arbiter answered the control ping */
byte valid[2];
byte luck[2];	      /* rounds counted so far against the limit LUCK */
bool late[2];	      /* a delayed reply to the node's probe is in flight */
bool left[2];	      /* the peer's last heartbeat announced a stop (A3) */
bool mark[2];	      /* the node has recorded its graceful stop on disk (A12) */
/* a heartbeat that names this node as the owner is delayed in a network queue */
bool queued[2];
bool outdated[2];     /* the peer has started the group since the heartbeat was queued */
byte newer;	      /* the node that took over last, and so has the newer record (A4) */
byte none;	      /* ticks in which no node served the address */
byte faults, quiet;   /* quiet: ticks since the last fault */
bool claim[2];	      /* the node has announced that it will take over */

/* What each node observes in the current tick; false between ticks. */
bool hears[2], serves[2], reaches[2], claims[2], replied[2], echoed[2], stale[2];
bool drop_beat[2], drop_ping[2], drop_control[2], drop_reply[2], delay_reply[2];

#define ANSWERS(i) (on[i] && lease[i] > 0)
#define SEGMENT	   (port[0] && port[1] && !isolated)
#ifdef MUTANT_A27
#define ROUTED(i)  false
#else
#define ROUTED(i)  (port[0] && port[1] && arbiter && detour[i])
#endif
#define HEARS(i)   ((SEGMENT || ROUTED(1 - (i))) && !filter && state[1 - (i)] == RUNS && state[i] == RUNS)
#define TOGETHER   (hears[0] && hears[1])
#define WELL(i)	   (port[i] && state[i] == RUNS && !mark[i])
#define LONG	   (3 * WAIT + L)
#define MIN(a,b)   ((a) < (b) -> (a) : (b))

#ifdef MUTANT_A5
#define REPLIED(i) false
#else
#define REPLIED(i) replied[i]
#endif
#ifdef MUTANT_CONTROL
#define PROVEN(i) (unserved[i] >= WAIT)
#else
#define PROVEN(i) (unserved[i] >= WAIT && valid[i] >= ROUNDS)
#endif
#ifdef MUTANT_STALE
#define CURRENT(i) true
#else
#define CURRENT(i) !outdated[1 - (i)]
#endif

inline take(i)
{
	on[i] = true; lease[i] = L; newer = i; outdated[1 - i] = queued[1 - i]
}

/* One tick of a daemon, based on its observations at the start of the tick. */
inline act(i)
{
	if
	:: state[i] != RUNS ->
		/*
		 * A daemon that resumes notices that it was not running, and discards its earlier
		 * probe results.
		 */
		unserved[i] = 0; valid[i] = 0;
		claim[i] = false
	:: else ->
		silent[i] = (hears[i] -> 0 : MIN(silent[i] + 1, WAIT));
#ifdef ISOLATION
		/* A heartbeat also tells its receiver whether the sender hears it. */
		detour[i] = (!TOGETHER -> HOLD : (detour[i] -> detour[i] - 1 : 0));
#endif
		left[i] = left[i] && !hears[i];
		mark[i] = mark[i] && !TOGETHER;
		unserved[i] = (REPLIED(i) || hears[i] || !reaches[i] || on[i] ||
			       claims[1 - i] && SEGMENT && !claim[i] -> 0 : MIN(unserved[i] + 1, WAIT));
		valid[i] = (unserved[i] == 0 -> 0 : MIN(valid[i] + echoed[i], ROUNDS));
		if
		/*
		 * The peer's grants, the arbiter's replies or the peer's graceful stop renew the
		 * lease (A2, A3).
		 */
		:: ANSWERS(i) && (TOGETHER || reaches[i] || left[i]) -> lease[i] = L
#ifdef MUTANT_A3
		:: on[i] && !hears[i] && !reaches[i] -> lease[i] = L
#endif
		:: else
		fi;
		if
		:: on[i] && !lease[i] -> on[i] = false
		/*
		 * If both nodes have the address, the node with the older record releases it.
		 * Without heartbeats, node 1 releases it (A8).
		 */
		:: on[i] && hears[i] && serves[1 - i] && newer != i -> on[i] = false
		:: on[i] && !hears[i] && replied[i] && i == 1 -> on[i] = false
		/* A heartbeat says that the peer serves and cannot reach this node (A8). */
		:: on[i] && stale[i] && CURRENT(i) -> assert(serves[1 - i]); on[i] = false
		/* If the nodes reach each other, node 0 gets the address. */
		:: !on[i] && TOGETHER && !on[1 - i] && !serves[1 - i] && i == 0 -> take(i)
		/*
		 * The node claims the address, and takes it in the next tick if there is no rival
		 * claim (A5, A6).
		 */
		:: !on[i] && !hears[i] && reaches[i] && !mark[i] && silent[i] >= WAIT && PROVEN(i) ->
			if
#ifndef MUTANT_A6
			:: !claim[i] -> claim[i] = true
#endif
			:: claim[i] && claims[1 - i] && SEGMENT && i == 1 -> claim[i] = false; unserved[i] = 0
			:: else -> claim[i] = false; take(i)
			fi
		:: else -> claim[i] = false
		fi
	fi
}

/* A node announces its stop only if the peer is reachable, and writes the stop mark first (A12). */
inline stop_or_boot(i)
{
	if
	:: state[i] == RUNS ->
		if
		:: HEARS(i) ->
			left[1 - i] = true;
#ifndef MUTANT_A12
			mark[i] = true
#endif
		:: else
		fi;
		state[i] = STOPPED; on[i] = false; lease[i] = 0; left[i] = false; silent[i] = 0
	:: state[i] == STOPPED -> state[i] = RUNS
	fi
}

inline pull_or_plug(i)
{
#ifdef QUEUE
	queued[i] = queued[i] || (port[i] && ANSWERS(i));
#endif
	port[i] = !port[i]
}

inline fault()
{
	if
	:: pull_or_plug(0)
	:: pull_or_plug(1)
	:: arbiter = !arbiter
#ifdef ISOLATION
	:: isolated = !isolated /* With a filter too, the nodes could not learn of each other. */
#else
	:: filter = !filter
#endif
	:: state[0] != STOPPED -> state[0] = (state[0] == RUNS -> FROZEN : RUNS)
	:: state[1] != STOPPED -> state[1] = (state[1] == RUNS -> FROZEN : RUNS)
#ifdef LOSS
	:: lossy[0] = !lossy[0]
	:: lossy[1] = !lossy[1]
	:: limited = !limited
#endif
#ifdef MAINTENANCE
	:: stop_or_boot(0)
	:: stop_or_boot(1)
#endif
	fi;
	faults++;
	quiet = 0
}

inline maybe(what)
{
	if
	:: what = true
	:: skip
	fi
}

/* A round in which the owner cannot reply also counts against LUCK. */
#define UNDROPPED(i) (SEGMENT && ANSWERS(1 - (i)) || on[i] -> 0 : MIN(luck[i] + 1, LUCK))

inline choose_loss(i)
{
	if
	:: lossy[i] && !on[i] ->
		maybe(drop_beat[i]);
		if
		:: drop_ping[i] = true; drop_control[i] = true
		:: drop_control[i] = true /* only the control ping is lost */
		:: skip
		fi;
		if
		:: drop_control[i] || luck[i] < LUCK ->
			drop_reply[i] = true;
			maybe(delay_reply[i]);
			luck[i] = luck[i] + !drop_control[i]
		:: luck[i] = UNDROPPED(i)
		fi
	:: else -> luck[i] = UNDROPPED(i)
	fi;
	if
	:: limited && PROBES > LIMIT -> maybe(drop_reply[i])
	:: else
	fi
}

inline observe(i)
{
	hears[i] = HEARS(i) && !drop_beat[i];
	serves[i] = ANSWERS(i);
	claims[i] = claim[i];
	reaches[i] = port[i] && arbiter && !drop_ping[i];
	echoed[i] = reaches[i] && !drop_control[i];
	replied[i] = late[i] || (SEGMENT && ANSWERS(1 - i) && !drop_reply[i]);
	late[i] = SEGMENT && ANSWERS(1 - i) && delay_reply[i];
	stale[i] = queued[1 - i] && SEGMENT && !filter
}

inline end_tick(i)
{
	lease[i] = (lease[i] -> lease[i] - 1 : 0);
	queued[i] = queued[i] && !port[i];
	outdated[i] = outdated[i] && queued[i];
	hears[i] = false; serves[i] = false; reaches[i] = false; claims[i] = false;
	replied[i] = false; echoed[i] = false; stale[i] = false;
	drop_beat[i] = false; drop_ping[i] = false; drop_control[i] = false;
	drop_reply[i] = false; delay_reply[i] = false
}

active proctype world()
{
	on[0] = true; lease[0] = L;
	do
	:: atomic { faults < FAULTS -> fault() }
	:: atomic {
		/*
		 * Keep this branch always enabled, so that time can pass before all faults have
		 * been injected.
		 */
		skip;
#ifdef LOSS
		choose_loss(0); choose_loss(1);
#endif
		d_step {
			observe(0); observe(1);
			act(0); act(1);
			end_tick(0); end_tick(1);
			none = (ANSWERS(0) && port[0] || ANSWERS(1) && port[1] -> 0 : MIN(none + 1, LONG + 1));
			quiet = (lossy[0] || lossy[1] -> 0 : MIN(quiet + 1, LONG + 1));
			printf("ports %d%d, arbiter %d, filter %d, lossy %d%d, limit %d, agents %d%d: on %d%d, leases %d%d, claims %d%d\n",
			       port[0], port[1], arbiter, filter, lossy[0], lossy[1], limited, state[0], state[1],
			       on[0], on[1], lease[0], lease[1], claim[0], claim[1]);
			assert(!(ANSWERS(0) && ANSWERS(1)));
			/*
			 * Liveness: without recent faults, the address is served if any node can
			 * serve it.
			 */
			assert(!(quiet > LONG && none > LONG && arbiter && (WELL(0) || WELL(1))))
		}
	   }
	od
}
