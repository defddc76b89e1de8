/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_SIM_BPF_H
#define HF_TESTS_SIM_BPF_H

/* The BPF datapath of a simulated node, which uses the real map and the real logic of hb/bpf. */

#include "include/core.h"

#include <linux/types.h>

#include "hb/bpf/layout.h"

#define SIM_LINKS_MAX 3

struct world;
struct node;
struct rng;

/*
 * The UDP transport's state for the probes to one peer on one link. It is reset whenever the daemon
 * restarts.
 */
struct probe_path {
	/* stamps of the last probe and reply, in microseconds */
	uint64_t last_probe_stamp, last_reply_stamp;
	uint64_t arrived_at;	    /* local time at which `newest` arrived */
	struct kernel_probe newest; /* newest unread reply */
	bool has_unread;
	uint16_t count; /* datagrams in the socket */
};

struct sim_bpf {
	bool enabled; /* this node has the BPF datapath */
	bool sends_probes;
	struct kernel_state map;
	/*
	 * The lease generation in the BPF map from which the current daemon counts its lease
	 * numbers.
	 */
	uint64_t base_generation;
	struct kernel_probe *queued; /* probes that reached a paused machine */
	size_t n_queued;
	bool wakeup_pending;
	uint64_t probed_at
		/*
		 * The time of each peer's last probe, as in hb/bpf/wakeup_timer.h. It is reset
		 * whenever the daemon restarts.
		 */
		[NODES_MAX];
	struct probe_path path[NODES_MAX][SIM_LINKS_MAX];
};

void sim_bpf_on_power_on(struct world *w, struct node *n);
/* Adopts the map and ends the previous daemon's lease (K10). Call before creating the core. */
void sim_bpf_adopt_map(struct world *w, struct node *n);
/* Copies the nodes and votes of the daemon's configuration into the map (J3). */
void sim_bpf_update_votes(struct node *n);
/* These four functions update the map in the same way as agent/daemon/loop.c. */
void sim_bpf_on_heartbeat_sent(struct world *w, struct node *n, uint64_t sequence);
void sim_bpf_record_progress(struct world *w, struct node *n);
void sim_bpf_set_lease(struct world *w, struct node *n, const struct core_action *action);
void sim_bpf_update_delegations(struct world *w, struct node *n, struct core_event *ret);
/*
 * Returns whether the core must learn of the kernel's grants before it processes any other event.
 */
bool sim_bpf_must_read_grants(const struct world *w, const struct node *n);
void sim_bpf_read_grants(const struct world *w, const struct node *n, struct core_event *ret);
/* Delivers a probe or a reply to the machine. */
void sim_bpf_receive_packet(struct world *w, struct node *n, const struct kernel_probe *p);
/* Handles the expiry of the timer that a probe from `prober` armed at local time `set_at`. */
void sim_bpf_on_wakeup_timer(struct world *w, struct node *n, uint8_t prober, uint64_t set_at);
void sim_bpf_drain_probes(struct world *w, struct node *n); /* call when a paused machine resumes */
/* call when a stalled daemon resumes */
void sim_bpf_drain_replies(struct world *w, struct node *n);
void sim_bpf_on_daemon_exit(struct node *n);
bool sim_bpf_has_lease(const struct world *w, const struct node *n);
/*
 * Returns the local time at which the lease will end if no further grants arrive, or 0 if the node
 * has no lease.
 */
uint64_t sim_bpf_lease_expiry(const struct node *n);

/* A recorded probe, for replay attacks. tests/sim/probe.c implements the functions below. */
struct probe_record {
	struct kernel_probe probe;
	bool valid;
};
void sim_send_probe(struct world *w, struct node *n);
void sim_net_transmit_probe(struct world *w, uint8_t from, uint8_t to,
			    const struct kernel_probe *p);
void sim_net_replay_probes(struct world *w, uint8_t from, uint8_t to, struct rng *rng);

#endif
