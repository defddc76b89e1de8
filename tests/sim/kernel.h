/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SIM_KERNEL_H
#define HF_SIM_KERNEL_H

/* The kernel path of a simulated node: the real map and the real logic of hb/bpf. */

#include "include/core.h"

#include <linux/types.h>

#include "hb/bpf/layout.h"

#define SIM_LINKS_MAX 3

struct world;
struct node;
struct rng;

/* What hb_lan knows of one path of probes; it begins anew with each agent. */
struct probe_path {
	uint64_t last_probe_stamp, last_reply_stamp;  /* newest stamps, us */
	uint64_t arrived_at;	    /* local, of `newest` */
	struct kernel_probe newest; /* answer that nobody has read yet */
	bool has_unread;
	uint16_t count; /* datagrams in the socket */
};

struct sim_bpf {
	bool enabled;  /* this node has the kernel path */
	bool sends_probes; /* its agent sends probes */
	struct kernel_state map;
	uint64_t base_generation;		   /* generation of the present agent's lease number 0 */
	struct kernel_probe *queued; /* probes that reached a paused machine */
	size_t n_queued;
	bool wakeup_pending;
	uint64_t probed_at[NODES_MAX]; /* what hb/bpf/alarm.h notes; of the present agent */
	struct probe_path path[NODES_MAX][SIM_LINKS_MAX];
};

void sim_bpf_on_power_on(struct world *w, struct node *n);
/* Rule K10; before the core is made. */
void sim_bpf_adopt_map(struct world *w, struct node *n);
/* Its agent goes by other votes (rule J3). */
void sim_bpf_update_votes(struct node *n);
/* The agent's glue: what agent/loop.c does with the map. */
void datapath_on_heartbeat_sent(struct world *w, struct node *n, uint64_t sequence);
void datapath_record_progress(struct world *w, struct node *n);
void datapath_set_lease(struct world *w, struct node *n, const struct core_action *action);
void datapath_update_delegations(struct world *w, struct node *n, struct core_event *ret);
/* Whether the core is to be told what the kernel was granted, before it takes in anything else. */
bool sim_bpf_must_read_grants(const struct world *w, const struct node *n);
void sim_bpf_read_grants(const struct world *w, const struct node *n, struct core_event *ret);
/* A probe or an answer reaches the machine. */
void sim_bpf_receive_packet(struct world *w, struct node *n, const struct kernel_probe *p);
/* The timer that a probe of `pacer` has set at the local time `set_at` runs out. */
void sim_bpf_on_wakeup_timer(struct world *w, struct node *n, uint8_t prober, uint64_t set_at);
void sim_bpf_drain_probes(struct world *w, struct node *n);	   /* a paused machine goes on */
void sim_bpf_drain_replies(struct world *w, struct node *n); /* a stalled agent does */
void sim_bpf_on_daemon_exit(struct node *n);
bool sim_bpf_has_lease(const struct world *w, const struct node *n);
/* When the lease in force ends by what is known; local time. 0: there is none. */
uint64_t sim_bpf_lease_expiry(const struct node *n);

/* probe.c, the way of probes over the network. */
struct probe_record {
	struct kernel_probe probe;
	bool valid;
};
void dad_send_probe(struct world *w, struct node *n);
void sim_net_transmit_probe(struct world *w, uint8_t from, uint8_t to, const struct kernel_probe *p);
void sim_net_replay_probes(struct world *w, uint8_t from, uint8_t to, struct rng *rng);

#endif
