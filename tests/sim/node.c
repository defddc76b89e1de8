/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A simulated node: its clock, its sockets, and the start, stall and crash of its machine and
 * daemon.
 */
#include "tests/sim/world.h"

#include <errno.h>
#include <string.h>

#define MILLION 1000000ULL

/* ---- the node's clock ---- */

static uint64_t node_clock_rate(const struct world *w, const struct node *n)
{
	return (uint64_t)((int64_t)MILLION + w->s->rate_ppm[n->id]);
}

uint64_t node_local_time(const struct node *n, uint64_t true_us)
{
	if (n->paused)
		return n->paused_at_local;
	return n->base_local + (true_us - n->base_true) * n->rate / MILLION;
}

/* Returns the first true time at which the node's clock shows `local_us` or later. */
uint64_t node_true_time(const struct node *n, uint64_t local_us)
{
	if (local_us <= n->base_local)
		return n->base_true;
	if (local_us - n->base_local > UINT64_MAX / MILLION / 4)
		return NEVER;
	return n->base_true + ((local_us - n->base_local) * MILLION + n->rate - 1) / n->rate;
}

bool node_is_stalled(const struct node *n)
{
	return n->frozen || n->paused;
}

/* ---- datagrams ---- */

/*
 * Returns whether the heartbeat obliges the node to conclude that it was evicted. This is an
 * independent implementation of L6.
 */
static bool is_eviction_heartbeat(const struct world *w, const struct node *n,
				  const struct heartbeat *v)
{
	const struct heartbeat_header *header = &v->header;
	struct core_self_info self;

	if (sim_is_witness(w, header->node))
		return false; /* WT10 */
	core_get_self_info(n->core, HA_TIME_ZERO, &self);
	for (unsigned int g = 0; g < v->n_groups && header->safety_hash == n->config.safety_hash;
	     g++)
		if (v->desired_groups[g].version.epoch > w->inv.history[n->id].promised)
			return header->peer[n->id].incarnation == self.incarnation;
	return header->peer[n->id].incarnation == self.incarnation && self.view.epoch &&
	       header->installed.epoch > self.view.epoch &&
	       !node_mask_has(header->installed.members, n->id);
}

/*
 * Records the timeout that a peer promises in its heartbeat (R4). Only the peer's newest heartbeat
 * to this incarnation counts. A peer that is configured with different nodes or votes promises no
 * timeout, and its earlier promise ends. This node then uses its own timeout.
 */
static void record_promised_timeout(struct node *n, const struct heartbeat_header *header)
{
	uint64_t *promised = &n->promised_us[header->node];
	struct core_self_info self;

	core_get_self_info(n->core, HA_TIME_ZERO, &self);
	if (header->peer[n->id].incarnation != self.incarnation ||
	    header->incarnation != n->seen_incarnation[header->node] ||
	    header->sequence != n->seen_sequence[header->node])
		return;
	if (header->safety_hash == n->config.safety_hash)
		*promised = header->timeout_us;
	else if (*promised > n->config.timeout_us)
		*promised = n->config.timeout_us;
}

static void receive_heartbeat(struct world *w, struct node *n, struct sim_datagram *datagram,
			      uint8_t link)
{
	const struct heartbeat_header *header = &datagram->heartbeat.header;
	uint64_t *incarnation = &n->seen_incarnation[datagram->from];
	uint64_t *sequence = &n->seen_sequence[datagram->from];
	struct core_event event = {.type = CORE_EVENT_HEARTBEAT};

	if (datagram->from >= n->config.n_nodes)
		return; /* the UDP transport would drop an unknown sender */
	/*
	 * A node that has resumed from a pause is exempt from I1 until it learns of its eviction.
	 * If the daemon is about to freeze in mid-step, the node stops serving only when that step
	 * completes or its kernel learns of the eviction.
	 */
	if (n->just_woke && !n->interruption.armed &&
	    is_eviction_heartbeat(w, n, &datagram->heartbeat) &&
	    (header->incarnation > *incarnation ||
	     (header->incarnation == *incarnation && header->sequence > *sequence)))
		n->just_woke = false;
	if (header->incarnation > *incarnation) {
		*incarnation = header->incarnation;
		*sequence = 0;
	}
	if (header->incarnation == *incarnation && header->sequence > *sequence)
		*sequence = header->sequence;
	if (!sim_is_witness(w, datagram->from)) /* Its timeout is not believed (WT10). */
		record_promised_timeout(n, header);
	if (w->s->fencing)
		sim_fence_on_heartbeat(w, n, header);
	if (w->trace.datagrams)
		sim_trace(w, n->id,
			  "hear    n%u seq %llu link %u, which wants %#x%s and keeps out %#x",
			  datagram->from, (unsigned long long)header->sequence, link,
			  header->proposed, header->agreed ? " as all do" : "",
			  header->quarantined);
	event.heartbeat.heartbeat = sim_net_decode_for_node(n, datagram);
	event.heartbeat.link = link;
	node_step(w, n, &event);
}

static void queue_heartbeat(struct world *w, struct node *n, struct sim_datagram *datagram,
			    uint8_t link)
{
	struct inbox *inbox = &n->inbox[datagram->from];
	const struct heartbeat_header *header = &datagram->heartbeat.header;

	if (inbox->count[link] >= w->s->inbox_size)
		return; /* the socket buffer is full, so the datagram is dropped */
	inbox->count[link]++;
	if (inbox->newest && (inbox->newest->heartbeat.header.incarnation > header->incarnation ||
			      (inbox->newest->heartbeat.header.incarnation == header->incarnation &&
			       inbox->newest->heartbeat.header.sequence > header->sequence)))
		return;
	datagram_unref(inbox->newest);
	datagram->references++;
	inbox->newest = datagram;
	inbox->link = link;
}

void node_deliver_datagram(struct world *w, struct node *n, struct sim_datagram *datagram,
			   uint8_t link)
{
	w->stats.datagrams++;
	if (datagram->for_witness != sim_is_witness(w, n->id))
		return; /* The receiver does not accept that key from this sender (WT2). */
	if (sim_is_hostile(w, n->id))
		sim_hostile_receive_heartbeat(w, &datagram->heartbeat.header);
	if (!n->core)
		return;
	if (node_is_stalled(n))
		queue_heartbeat(w, n, datagram, link);
	else
		receive_heartbeat(w, n, datagram, link);
}

static void clear_inboxes(struct node *n)
{
	for (unsigned int i = 0; i < n->config.n_nodes; i++) {
		datagram_unref(n->inbox[i].newest);
		memset(&n->inbox[i], 0, sizeof(n->inbox[i]));
	}
}

/* ---- stalls ---- */

void node_freeze(struct world *w, struct node *n, bool pause)
{
	if (!n->core || node_is_stalled(n))
		return;
	n->paused_at_local = node_local_time(n, w->now);
	n->frozen = !pause;
	n->paused = pause;
	if (pause)
		sim_volume_on_topology_change(w);
}

void node_free_memory(struct node *n)
{
	n->core = core_free(n->core);
	n->saved_core = core_free(n->saved_core);
	clear_inboxes(n);
	step_discard_interrupted(n);
	free(n->bpf.queued);
	n->bpf.queued = NULL;
}

static void drain_inboxes(struct world *w, struct node *n)
{
	for (unsigned int i = 0; i < n->config.n_nodes; i++) {
		struct sim_datagram *datagram = TAKE_PTR(n->inbox[i].newest);
		uint8_t link = n->inbox[i].link;

		memset(&n->inbox[i], 0, sizeof(n->inbox[i]));
		if (datagram && n->core && !w->violated && !node_is_stalled(n))
			receive_heartbeat(w, n, datagram, link);
		datagram_unref(datagram);
	}
	/* Deliver the probe replies after the heartbeats, as the UDP transport does. */
	sim_bpf_drain_replies(w, n);
}

static void drain_deferred_events(struct world *w, struct node *n)
{
	size_t n_events = n->n_deferred;

	/* if the daemon stalls again, the remaining events are queued again in order */
	n->n_deferred = 0;
	for (size_t i = 0; i < n_events && n->core && !w->violated; i++)
		node_post_event(w, n, &n->deferred[i].event);
}

/*
 * Resumes a stalled daemon, which handles its timer, its sockets and the deferred events in random
 * order.
 */
void node_resume(struct world *w, struct node *n)
{
	bool tick_first = rng_chance(&n->rng, 600), sockets_first = rng_chance(&n->rng, 500);

	if (!node_is_stalled(n))
		return;
	if (n->paused) {
		n->base_local = n->paused_at_local;
		n->base_true = w->now;
		n->woke_local = n->base_local;
		/* Storage fencing does not end the floating IPs of a paused machine (X13). */
		n->just_woke = n->config.takeover == TAKEOVER_LEASE || w->s->storage_fencing;
	}
	n->frozen = n->paused = false;
	n->stalled_local = node_local_time(n, w->now);
	sim_trace(w, n->id, "awake");
	node_set_timer(w, n);
	if (n->just_woke)
		sim_watchdog_arm(w, n);
	sim_bpf_drain_probes(w, n);
	sim_volume_on_topology_change(w);
	invariant_check_single_owner(w);
	step_resume_interrupted(w, n);
	if (!tick_first)
		sim_clone_on_daemon_wake(w, n);
	if (tick_first && n->core && !node_is_stalled(n) && n->next_tick_at <= w->now)
		node_tick(w, n);
	if (sockets_first)
		drain_inboxes(w, n);
	drain_deferred_events(w, n);
	drain_inboxes(w, n);
	sim_clone_on_daemon_wake(w, n);
}

/* ---- boot and crash ---- */

static void power_on_machine(struct world *w, struct node *n)
{
	n->up = true;
	n->base_true = w->now;
	n->base_local = rng_range(&n->rng, 1000, 20 * USEC_PER_SEC); /* time since boot */
	n->rate = node_clock_rate(w, n);
	n->lease_until = HA_TIME_ZERO;
	n->addresses_until_local = 0;
	n->lease_end_local = n->woke_local = n->stalled_local = n->resource_fault_local = 0;
	n->just_woke = n->watchdog_armed = n->unpowered = false;
	sim_bpf_on_power_on(w, n);
	sim_fence_on_power_on(w, n);
	for (unsigned int r = 0; r < n->config.n_resources; r++)
		n->resource[r] = (struct sim_resource){0};
}

void node_boot(struct world *w, struct node *n)
{
	bool orphans[RESOURCES_MAX] = {false}, powered = n->up;
	int r;

	if (n->core || sim_member_is_unused_spare(w, n) || sim_is_hostile(w, n->id))
		return;
	if (!n->up)
		power_on_machine(w, n);
	if (sim_try_hot_restart(w, n)) {
		client_link_report_state(w, n);
		sim_unfiltered_report(w, n);
		sim_system_disk_report(w, n);
		sim_volume_on_daemon_start(w, n);
		return;
	}
	for (unsigned int i = 0; powered && i < n->config.n_resources; i++)
		orphans[i] = n->resource[i].running || rng_chance(&n->rng, 100) ||
			     sim_volume_is_promoted(w, n, i);
	sim_clone_restore_state(w, n, orphans);
	sim_bpf_adopt_map(w, n);
	n->config.kernel = n->bpf.enabled;
	n->config.lease_us = rng_range(&n->rng, w->s->config.lease_us, w->s->max_lease_us);
	n->tx_state = (struct hb_tx_state){0}; /* the transmit state is per process */
	if (sim_is_witness(w, n->id))
		r = sim_witness_start(w, n);
	else
		r = core_new(&n->config, n->has_state_file ? &n->disk : NULL, orphans,
			     (ha_time){node_local_time(n, w->now)}, &n->core);
	if (r < 0) {
		world_report_violation(w, "start", "n%u: core_new says %s", n->id, strerror(-r));
		return;
	}
	n->run_id++;
	sim_back_up_node_disk(n);
	n->booted_at = w->now;
	/*
	 * Treat the time without a daemon as a stall, so that the checks allow orphaned resources
	 * to stop late.
	 */
	n->stalled_local = node_local_time(n, w->now);
	n->view = (struct view){0};
	n->frozen = n->paused = n->leave_requested = false;
	memset(n->seen_incarnation, 0, sizeof(n->seen_incarnation));
	memset(n->seen_sequence, 0, sizeof(n->seen_sequence));
	memset(n->promised_us, 0, sizeof(n->promised_us));
	if (!w->s->handover)
		n->pending_config = 0;
	n->monitor_failing = 0;
	sim_fence_on_daemon_start(n);
	w->stats.restarts += n->run_id > 1;
	invariant_on_daemon_start(w, n);
	sim_trace(w, n->id, "boots%s", powered ? " the agent" : "");
	sim_arbiter_on_topology_change(w);
	sim_qdisk_on_topology_change(w);
	node_set_timer(w, n);
	if (n->pending_config) /* The text is durable (C5). */
		ops_abandon_pending_config(w, n);
	if (w->s->started_at_boot || w->s->by_hand)
		sim_resource_probe_unmanaged(w, n, orphans, !powered && w->s->started_at_boot);
	sim_unfiltered_report(w, n);
	client_link_report_shared_links(w, n);
	if (n->client_link_faults)
		client_link_report_state(w, n);
	sim_system_disk_report(w, n);
	sim_volume_on_daemon_start(w, n);
	sim_volume_on_topology_change(w);
}

static void commit_state_write(struct world *w, struct node *n)
{
	invariant_check_state_write(w, n, &n->disk_next);
	n->disk = n->disk_next;
	n->has_state_file = true;
	if (sim_is_witness(w, n->id))
		sim_witness_copy_file(&n->witness.disk, &n->witness.disk_next);
}

/*
 * Decides at random whether a state write that was in progress has reached the disk. The core never
 * learns the outcome.
 */
static void resolve_interrupted_write(struct world *w, struct node *n)
{
	if (!n->disk_pending)
		return;
	n->disk_pending = false;
	if (rng_chance(&n->rng, 500))
		return;
	commit_state_write(w, n);
}

void node_on_daemon_exit(struct world *w, struct node *n)
{
	resolve_interrupted_write(w, n);
	clear_inboxes(n);
	step_discard_interrupted(n);
	sim_bpf_on_daemon_exit(n);
	sim_fence_on_daemon_exit(w, n);
	sim_arbiter_on_daemon_exit(w, n);
	sim_qdisk_on_daemon_exit(w, n);
	n->n_deferred = 0;
	n->next_tick_at = NEVER;
	n->killed_local = node_local_time(n, w->now);
}

void node_crash(struct world *w, struct node *n, bool daemon_only)
{
	if (n->core)
		node_on_daemon_exit(w, n);
	n->core = core_free(n->core);
	n->saved_core = core_free(n->saved_core);
	for (size_t i = 0; i < w->n_commands; i++)
		w->command[i].awaiting_reply =
			w->command[i].awaiting_reply && w->command[i].node != n->id;
	for (unsigned int r = 0; r < n->config.n_resources; r++) {
		struct sim_resource *res = &n->resource[r];

		res->pending = res->hangs = res->killed = false;
		if (daemon_only)
			continue;
		res->running = res->online = false;
		w->inv.running[r] &= ~node_bit(n->id);
	}
	if (n->paused) { /* only a power cut can crash a paused machine */
		n->base_local = n->paused_at_local;
		n->base_true = w->now;
	}
	n->frozen = n->paused = false;
	if (!daemon_only) {
		sim_clone_on_power_off(n);
		sim_qdisk_on_power_off(w, n);
		n->up = false;
		sim_volume_on_power_off(w, n);
		sim_volume_on_topology_change(w);
	}
	sim_qdisk_on_topology_change(w);
	invariant_check_single_owner(w);
}

void node_complete_state_write(struct world *w, struct node *n, uint64_t run_id)
{
	struct core_event event = {.type = CORE_EVENT_PERSISTED};

	if (n->run_id != run_id || !n->disk_pending)
		return;
	n->disk_pending = false;
	event.persisted.generation = n->disk_next.generation;
	if (n->disk_fail && rng_chance(&n->rng, 900))
		event.persisted.result = rng_chance(&n->rng, 500) ? -EIO : -ENOSPC;
	/* An error does not prove that nothing was written. */
	if (!event.persisted.result || rng_chance(&n->rng, 300))
		commit_state_write(w, n);
	node_post_event(w, n, &event);
}
