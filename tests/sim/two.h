/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_TWO_H
#define HF_SIM_TWO_H

/* Two nodes with an arbiter (--two): who answers for an address on the segment, and who reaches the
 * arbiter. two.c has what must hold, two_draw.c what happens. */

#include "include/core.h"
#include "tests/sim/schedule.h"

#define TWO		 2
#define TWO_GROUPS_DRAWN 40
#define TWO_GROUPS_USUAL 3
#define TWO_ARBITER	 TWO /* as the end of a path */

enum two_direction { TWO_INBOUND = 1, TWO_OUTBOUND = 2 };

struct world;
struct node;
struct happening_entry;

/* CORE_ACTION_ASK, as agents carry it out. */
struct two_question {
	uint32_t operation; /* 0: none is open */
	bool claim;
	bool unicast; /* each probe also goes to the peer's hardware address */
	bool claimed; /* by the other one, since it began */
	uint8_t left; /* probes to be sent */
	uint64_t began, ends;
};

/* One direction of a port, under one fault. */
struct two_port {
	uint64_t burst_until, busy_until;
	unsigned int held;
	bool dropping;
};

struct two {
	uint8_t cut_frames[TWO][TWO]; /* from, to: how many faults cut it, but for heartbeats */
	uint8_t cut_arbiter[TWO];
	struct two_question question[TWO][TWO_GROUPS_DRAWN];
	uint64_t both_since[TWO_GROUPS_DRAWN];	 /* two answer on one segment; NEVER */
	uint64_t excused_us[TWO_GROUPS_DRAWN];	 /* of that time, by rule A8 */
	uint64_t none_since[TWO_GROUPS_DRAWN];	 /* nobody answers; NEVER */
	uint64_t seen_at[TWO_GROUPS_DRAWN][TWO]; /* it answered, and the other could hear it */
	node_mask answers[TWO_GROUPS_DRAWN];	 /* who answers now */
	uint64_t healed_at;
	node_mask healed[TWO_GROUPS_DRAWN]; /* who is to go on with it: heartbeats pass again */
	uint64_t lost_since[TWO];	    /* it has neither the other one nor an arbiter */
	uint64_t arbiter_at, frames_at;	    /* their ways changed last */
	uint64_t changed_at;		    /* anything about nodes or network */
	struct two_port port[FAULTS_MAX][2];
	uint64_t pings_lost[TWO]; /* a bit for each, the newest lowest */
	uint64_t macs_run[TWO];	  /* the run of the agent that was told its MAC */
	uint64_t kept;		  /* bit g: schedule.healthy must keep that group */
	bool keeps;		  /* `kept` has been set */
};

/* ---- two.c ---- */
void two_set_up(struct world *w);
/* What somebody can do may be another thing from now on. */
void two_changed(struct world *w);
/* Heartbeats may pass again, and nothing else is wrong. */
void two_healed(struct world *w);
void two_stops(struct world *w, const struct node *n, unsigned int resource);
void two_agent_gone(struct world *w, const struct node *n);
/* Both run: whether the arbiter answers is nothing to them. */
bool two_together(const struct world *w);
/* Each agent pings the arbiter all the time, and when its core asks for a control ping. */
void two_ping(struct world *w, struct node *n, uint32_t operation);
void two_arbiter(struct world *w, struct node *n, const struct happening_entry *e);
void two_ask(struct world *w, struct node *n, const struct core_action *action);
void two_question(struct world *w, struct node *n, const struct happening_entry *e);
/* Instead of I1; whenever something may have begun or ceased to answer. */
void two_owners(struct world *w);
void two_look(struct world *w);
/* The other node has stopped cleanly and waits for this one, or for an administrator (A12). */
bool two_is_awaited(const struct world *w, const struct node *n);
/* The longest time for probe rounds (A5); 0 without an arbiter. */
uint64_t two_probing_us(const struct schedule *s);
/* How long nobody may serve a group while a node could (docs/protocol.md, A9). */
uint64_t two_outage(const struct schedule *s);

/* ---- two_net.c ---- */
/* What impaired ports add to the way of one packet; NEVER: it is lost. */
uint64_t two_transit_us(struct world *w, uint8_t from, uint8_t to);
bool two_broadcast_passes(struct world *w);

/* ---- two_draw.c ---- */
void schedule_make_two(const struct schedule_options *options, struct schedule *s);

#endif
