/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_CORE_KERNEL_H
#define HF_TEST_CORE_KERNEL_H

/*
 * Simulates the BPF datapath for the core test fixture: the state map of each node, probes that
 * take DELAY_US in each direction, and the daemon's writes to the map. The decisions are made by
 * the real code in hb/bpf/lease.h and hb/bpf/writer.h.
 */
#include <linux/types.h>
#include <string.h>

#include "hb/bpf/writer.h"
#include "include/core.h"
#include "tests/kernel_probe.h"
#include "tests/unit/test.h"

#define PACKETS_MAX 512

/* A probe or a probe reply in flight. */
struct probe_packet {
	ha_time at;
	uint8_t from, to;
	struct kernel_probe probe;
};

struct kernels {
	struct kernel_state node[NODES_MAX];
	bool gone[NODES_MAX]; /* The daemon process has exited. */
	bool off[NODES_MAX];  /* The kernel answers no probes. */
	uint64_t number[NODES_MAX],
		/*
		 * `number` is the latest lease number, and `base` the last one before this daemon
		 * started.
		 */
		base[NODES_MAX];
	struct probe_packet notes[PACKETS_MAX];
	unsigned int n_notes;
	bool lose[NODES_MAX][NODES_MAX]; /* Drop both probes and replies. */
	bool lose_probes[NODES_MAX][NODES_MAX];
	unsigned int answers, grants;
	/*
	 * The wakeup timers of hb/bpf/wakeup_timer.h, by node and prober: when each was set and
	 * when it expires.
	 */
	ha_time paced[NODES_MAX][OFFLOAD_NODES_MAX], rings[NODES_MAX][OFFLOAD_NODES_MAX];
	bool no_timers[NODES_MAX];
};

/* Takes over the state map, as a starting daemon does (K10). */
static inline void kernel_boot(struct kernels *k, const struct core_config *config, uint8_t i)
{
	struct kernel_state *s = &k->node[i];

	lease_reset_state(s);
	k->base[i] = lease_unpack_generation(s->lease);
	s->self = i;
	for (uint8_t n = 0; n < config->n_nodes; n++)
		s->peer[n].configured = n != i;
	s->progress_at = 0;
}

static inline void kernel_update_votes(struct kernels *k, uint8_t i, const struct core *core)
{
	uint32_t votes[NODES_MAX];

	core_get_kernel_votes(core, votes);
	lease_set_votes(&k->node[i], votes);
}

static inline void kernel_set_lease(struct kernels *k, uint8_t i, const struct core_action *a)
{
	k->number[i] = a->lease.number;
	lease_ignore_grants(&k->node[i], a->lease.daemon_only);
	lease_publish(&k->node[i], k->base[i] + a->lease.number, a->lease.until.us, a->lease.epoch,
		      a->lease.installed);
}

static inline void kernel_send(struct kernels *k, const struct probe_packet *n)
{
	if (k->lose[n->from][n->to])
		return;
	assert_true(k->n_notes < PACKETS_MAX);
	k->notes[k->n_notes++] = *n;
}

static inline void kernel_send_probe(struct kernels *k, uint8_t from, uint8_t to,
				     const struct bpf_probe_request *p, ha_time at)
{
	struct probe_packet n = {
		.at = at,
		.from = from,
		.to = to,
		.probe = kernel_probe_from_core(from, to, p),
	};

	k->grants += p->grant;
	if (!k->lose_probes[from][to])
		kernel_send(k, &n);
}

/* Handles a probe that has arrived, and sends the reply. */
static inline void kernel_answer_probe(struct kernels *k, struct probe_packet *n, uint64_t delay_us)
{
	struct probe_packet back = {
		.at = ha_time_add(n->at, delay_us), .from = n->to, .to = n->from};
	uint64_t alarm_us = k->no_timers[n->to] ? 0 : n->probe.progress;

	if (k->off[n->to] ||
	    !lease_process_probe(&k->node[n->to], &n->probe, k->gone[n->to], n->at.us))
		return;
	if (alarm_us && n->probe.flags & KERNEL_FLAG_GRANT) {
		k->paced[n->to][n->from] = n->at;
		k->rings[n->to][n->from] = ha_time_add(n->at, alarm_us);
	}
	back.probe = n->probe;
	k->answers++;
	kernel_send(k, &back);
}

/* Builds the event with which the daemon reports the state map to the core (K7). */
static inline struct core_event kernel_read(const struct kernels *k, uint8_t i)
{
	const struct kernel_state *s = &k->node[i];
	struct core_event e = {.type = CORE_EVENT_BPF_STATE, .kernel.lease = k->number[i]};

	for (uint8_t n = 0; n < NODES_MAX; n++)
		e.kernel.until[n].us = lease_get_grant_expiry(s, n);
	memcpy(e.kernel.probed_at, k->paced[i], sizeof e.kernel.probed_at);
	if (lease_is_ended_by_newer_view(s, lease_unpack_generation(s->lease))) {
		e.kernel.refused_epoch = s->refused_epoch;
		e.kernel.refused_by = (uint8_t)s->refused_by;
	}
	return e;
}

/*
 * Writes a delegation to the map. The caller must pass the returned event to the core before it
 * executes any other action (K9).
 */
static inline struct core_event kernel_delegate(struct kernels *k, uint8_t i,
						const struct delegation *d)
{
	struct core_event e = {.type = CORE_EVENT_DELEGATION_REVOKED, .revoked.number = d->number};
	__u64 granted_at[NODES_MAX], incarnation[NODES_MAX], excluded[NODES_MAX];

	for (uint8_t n = 0; n < NODES_MAX; n++) {
		incarnation[n] = d->incarnation[n];
		excluded[n] = d->excluded[n];
	}
	lease_set_delegations(&k->node[i], incarnation, excluded, d->lease_us, granted_at);
	for (uint8_t n = 0; n < NODES_MAX; n++)
		e.revoked.granted_at[n].us = granted_at[n];
	return e;
}

#endif
