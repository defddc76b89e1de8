/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_SIM_ARBITER_H
#define HF_TESTS_SIM_ARBITER_H

/*
 * Two nodes with an arbiter (--two): which node serves an address on the segment, and which reaches
 * the arbiter. tests/sim/arbiter.c has the model and the invariants, and tests/sim/arbiter_gen.c
 * generates the schedules.
 */

#include "include/core.h"
#include "tests/sim/schedule.h"

#define PAIR_SIZE	     2
#define ARBITER_GROUPS_MAX   40
#define ARBITER_GROUPS_USUAL 3
/* The pseudo node ID of the arbiter, for use as a packet's sender or receiver. */
#define ARBITER_ENDPOINT PAIR_SIZE

enum port_direction { PORT_INBOUND = 1, PORT_OUTBOUND = 2 };

struct world;
struct node;
struct sim_event;

/* The state of an address probe that a daemon runs for CORE_ACTION_PROBE_ADDRESS. */
struct sim_address_probe {
	uint32_t operation; /* the core's operation number; 0: no probe is in progress */
	bool claim;
	bool unicast;	   /* each probe also goes to the peer's hardware address */
	bool claimed;	   /* the peer has sent a claim since this probe began */
	uint8_t remaining; /* probes still to be sent */
	uint64_t started_at, ends_at;
};

/* State of one direction of an impaired switch port. Each fault has a separate state. */
struct sim_port_state {
	uint64_t burst_until, busy_until;
	unsigned int queued;
	bool dropping;
};

struct sim_arbiter {
	/*
	 * By sender and receiver: the number of active faults that block frames other than
	 * heartbeats.
	 */
	uint8_t cut_frames[PAIR_SIZE][PAIR_SIZE];
	uint8_t cut_arbiter[PAIR_SIZE];
	struct sim_address_probe address_probe[PAIR_SIZE][ARBITER_GROUPS_MAX];
	/* By group: the time since which both nodes have served it on one segment, or NEVER. */
	uint64_t both_since[ARBITER_GROUPS_MAX];
	/* By group: for how long rule A8 permits the current double ownership. */
	uint64_t excused_us[ARBITER_GROUPS_MAX];
	/* By group: the time since which no node has served it, or NEVER. */
	uint64_t none_since[ARBITER_GROUPS_MAX];
	/*
	 * By group and node: when the node last served the group while its peer could observe that.
	 */
	uint64_t seen_at[ARBITER_GROUPS_MAX][PAIR_SIZE];
	node_mask serving[ARBITER_GROUPS_MAX]; /* the nodes that serve the group now */
	uint64_t healed_at;
	/* By group: the node that must keep the group after a partition has healed. */
	node_mask must_continue[ARBITER_GROUPS_MAX];
	/* By node: the time at which it lost contact with both its peer and the arbiter. */
	uint64_t isolated_since[PAIR_SIZE];
	uint64_t arbiter_changed_at, frames_changed_at;
	uint64_t changed_at; /* last change of any node or of the network */
	struct sim_port_state port[FAULTS_MAX][2];
	/* history of lost pings, one bit each, the newest in bit 0 */
	uint64_t pings_lost[PAIR_SIZE];
	/*
	 * By node: the run ID of the last daemon to which the simulator has reported its MAC
	 * address.
	 */
	uint64_t macs_run_id[PAIR_SIZE];
	uint64_t protected_groups; /* bit g: schedule.healthy_node must keep group g */
	bool protected_groups_set;
};

/* ---- tests/sim/arbiter.c ---- */
void sim_arbiter_init(struct world *w);
/* Call after any change that may affect which node can serve. */
void sim_arbiter_on_topology_change(struct world *w);
/* Call when a fault ends. If nothing else is wrong, the current owners must keep their groups. */
void sim_arbiter_on_fault_end(struct world *w);
void sim_arbiter_check_stop(struct world *w, const struct node *n, unsigned int resource);
void sim_arbiter_on_daemon_exit(struct world *w, const struct node *n);
/* Returns whether both daemons run and the view is stable. The arbiter then has no influence. */
bool sim_arbiter_both_nodes_up(const struct world *w);
/*
 * Sends a ping to the arbiter. `operation` is 0 for a periodic ping; otherwise it identifies a
 * control ping that the core has requested.
 */
void sim_arbiter_send_ping(struct world *w, struct node *n, uint32_t operation);
void sim_arbiter_on_ping_event(struct world *w, struct node *n, const struct sim_event *e);
void sim_arbiter_start_probe(struct world *w, struct node *n, const struct core_action *action);
void sim_arbiter_cancel_probe(struct world *w, struct node *n, uint32_t operation);
void sim_arbiter_on_probe_event(struct world *w, struct node *n, const struct sim_event *e);
/*
 * Checks for double owners, in place of the usual check of I1. Call whenever a resource may have
 * begun or ceased to serve.
 */
void sim_arbiter_check_owners(struct world *w);
void sim_arbiter_check_service(struct world *w);
/*
 * Returns whether the other node has stopped gracefully and now waits for `n` or for an
 * administrator (A12).
 */
bool sim_arbiter_is_awaited(const struct world *w, const struct node *n);
/*
 * Returns the longest time that the rounds of address probes can take before a takeover (A5), in
 * microseconds, or 0 without an arbiter.
 */
uint64_t sim_arbiter_max_probing_us(const struct schedule *s);
/*
 * Returns how long, in microseconds, a group may be unserved while a node could serve it
 * (docs/design/protocol.md, A9).
 */
uint64_t sim_arbiter_max_outage_us(const struct schedule *s);

/* ---- tests/sim/arbiter_net.c ---- */
/* Returns the delay in microseconds that impaired ports add to a packet, or NEVER if it is lost. */
uint64_t sim_port_transit_us(struct world *w, uint8_t from, uint8_t to);
/* Returns whether isolated switch ports drop the datagrams that `from` sends to `to` now. */
bool sim_ports_drop_datagram(const struct world *w, uint8_t from, uint8_t to);
bool sim_switch_passes_broadcast(struct world *w);

/* ---- tests/sim/arbiter_gen.c ---- */
void sim_arbiter_gen_schedule(const struct schedule_options *options, struct schedule *s);

#endif
