/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_TWO_H
#define HF_SIM_TWO_H

/* Two nodes with an arbiter (--two): who answers for an address on the segment, and who reaches the
 * arbiter. two.c has what must hold, two_draw.c what happens. */

#include "include/core.h"
#include "tests/sim/schedule.h"

#define PAIR_SIZE		 2
#define ARBITER_GROUPS_MAX 40
#define ARBITER_GROUPS_USUAL 3
#define ARBITER_ENDPOINT	 PAIR_SIZE /* as the end of a path */

enum port_direction { PORT_INBOUND = 1, PORT_OUTBOUND = 2 };

struct world;
struct node;
struct sim_event;

/* CORE_ACTION_ASK, as agents carry it out. */
struct sim_address_probe {
	uint32_t operation; /* 0: none is open */
	bool claim;
	bool unicast; /* each probe also goes to the peer's hardware address */
	bool claimed; /* by the other one, since it began */
	uint8_t remaining; /* probes to be sent */
	uint64_t started_at, ends_at;
};

/* One direction of a port, under one fault. */
struct sim_port_state {
	uint64_t burst_until, busy_until;
	unsigned int queued;
	bool dropping;
};

struct sim_arbiter {
	uint8_t cut_frames[PAIR_SIZE][PAIR_SIZE]; /* from, to: how many faults cut it, but for heartbeats */
	uint8_t cut_arbiter[PAIR_SIZE];
	struct sim_address_probe address_probe[PAIR_SIZE][ARBITER_GROUPS_MAX];
	uint64_t both_since[ARBITER_GROUPS_MAX];	 /* two answer on one segment; NEVER */
	uint64_t excused_us[ARBITER_GROUPS_MAX];	 /* of that time, by rule A8 */
	uint64_t none_since[ARBITER_GROUPS_MAX];	 /* nobody answers; NEVER */
	uint64_t seen_at[ARBITER_GROUPS_MAX][PAIR_SIZE]; /* it answered, and the other could hear it */
	node_mask serving[ARBITER_GROUPS_MAX];	 /* who answers now */
	uint64_t healed_at;
	node_mask must_continue[ARBITER_GROUPS_MAX]; /* who is to go on with it: heartbeats pass again */
	uint64_t isolated_since[PAIR_SIZE];	    /* it has neither the other one nor an arbiter */
	uint64_t arbiter_changed_at, frames_changed_at;	    /* their ways changed last */
	uint64_t changed_at;		    /* anything about nodes or network */
	struct sim_port_state port[FAULTS_MAX][2];
	uint64_t pings_lost[PAIR_SIZE]; /* a bit for each, the newest lowest */
	uint64_t macs_run_id[PAIR_SIZE];	  /* the run of the agent that was told its MAC */
	uint64_t protected_groups;		  /* bit g: schedule.healthy must keep that group */
	bool protected_groups_set;		  /* `kept` has been set */
};

/* ---- two.c ---- */
void sim_arbiter_init(struct world *w);
/* What somebody can do may be another thing from now on. */
void sim_arbiter_on_topology_change(struct world *w);
/* Heartbeats may pass again, and nothing else is wrong. */
void sim_arbiter_on_fault_end(struct world *w);
void sim_arbiter_check_stop(struct world *w, const struct node *n, unsigned int resource);
void sim_arbiter_on_daemon_exit(struct world *w, const struct node *n);
/* Both run: whether the arbiter answers is nothing to them. */
bool sim_arbiter_both_nodes_up(const struct world *w);
/* Each agent pings the arbiter all the time, and when its core asks for a control ping. */
void sim_arbiter_send_ping(struct world *w, struct node *n, uint32_t operation);
void sim_arbiter_on_ping_event(struct world *w, struct node *n, const struct sim_event *e);
void sim_arbiter_start_probe(struct world *w, struct node *n, const struct core_action *action);
void sim_arbiter_on_probe_event(struct world *w, struct node *n, const struct sim_event *e);
/* Instead of I1; whenever something may have begun or ceased to answer. */
void sim_arbiter_check_owners(struct world *w);
void sim_arbiter_check_service(struct world *w);
/* The other node has stopped cleanly and waits for this one, or for an administrator (A12). */
bool sim_arbiter_is_awaited(const struct world *w, const struct node *n);
/* The longest time for probe rounds (A5); 0 without an arbiter. */
uint64_t sim_arbiter_max_probing_us(const struct schedule *s);
/* How long nobody may serve a group while a node could (docs/protocol.md, A9). */
uint64_t sim_arbiter_max_outage_us(const struct schedule *s);

/* ---- two_net.c ---- */
/* What impaired ports add to the way of one packet; NEVER: it is lost. */
uint64_t sim_port_transit_us(struct world *w, uint8_t from, uint8_t to);
bool sim_switch_passes_broadcast(struct world *w);

/* ---- two_draw.c ---- */
void sim_arbiter_gen_schedule(const struct schedule_options *options, struct schedule *s);

#endif
