/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates two nodes with an arbiter: pings to the arbiter and address probes on the network
 * segment. The following checks replace I1 and I2 and extend I3 (docs/design/protocol.md, rules A1
 * to A9):
 *
 * I1  Two nodes that reach each other on the segment never both serve an address for longer
 *     than a lease. No node takes an address that the other served a moment ago.
 * I3  A sole owner keeps its groups when heartbeats resume, unless the other node takes over
 *     before the first heartbeat arrives.
 * I2  If a node that reaches the arbiter could serve, a group is never unserved for longer
 *     than the time that `config check` prints.
 *
 * These time bounds do not hold with impaired switch ports (tests/sim/arbiter_net.c). In
 * that case a healthy node must keep its groups, and the other node must never serve them.
 */
#include "include/pair.h"
#include "tests/sim/world.h"

#include <string.h>

#define CLAIM_PROBES 3

/* The stages of a ping and of an address probe, as stored in sim_event.link. */
enum ping_stage { PING_DUE, PING_REPLY };
enum probe_stage { PROBE_DUE, PROBE_ARRIVES, CLAIM_ARRIVES, REPLY_ARRIVES };

void sim_arbiter_init(struct world *w)
{
	memset(&w->arbiter, 0, sizeof(w->arbiter));
	w->arbiter.isolated_since[0] = w->arbiter.isolated_since[1] = NEVER;
	for (unsigned int g = 0; g < ARBITER_GROUPS_MAX; g++)
		w->arbiter.both_since[g] = w->arbiter.none_since[g] = NEVER;
	for (uint8_t n = 0; (w->s->arbiter || w->s->config.pings_arbiter) && n < PAIR_SIZE; n++)
		world_schedule_event(w, w->s->boot_us[n],
				     (struct sim_event){.type = SIM_EVENT_ARBITER, .node = n});
}

void sim_arbiter_on_topology_change(struct world *w)
{
	memset(w->arbiter.must_continue, 0, sizeof(w->arbiter.must_continue));
	w->arbiter.changed_at = w->now;
}

void sim_arbiter_on_daemon_exit(struct world *w, const struct node *n)
{
	if (w->s->arbiter)
		memset(w->arbiter.address_probe[n->id], 0, sizeof(w->arbiter.address_probe[n->id]));
	sim_arbiter_on_topology_change(w);
}

bool sim_arbiter_both_nodes_up(const struct world *w)
{
	return w->node[0].core && w->node[1].core && w->now >= w->changing_until;
}

/* ---- the arbiter ---- */

static uint64_t random_path_delay_us(struct world *w)
{
	return w->s->delay_us + rng_below(&w->net.rng, w->s->delay_jitter_us + 1);
}

static bool random_packet_loss(struct world *w)
{
	return !w->faults_over && w->s->loss_permille &&
	       rng_chance(&w->net.rng, w->s->loss_permille);
}

/* Returns the latency of one packet in microseconds, or NEVER if the packet is lost. */
static uint64_t packet_latency_us(struct world *w, uint8_t from, uint8_t to)
{
	uint64_t us = random_packet_loss(w) ? NEVER : sim_port_transit_us(w, from, to);

	return us == NEVER ? NEVER : us + random_path_delay_us(w);
}

void sim_arbiter_send_ping(struct world *w, struct node *n, uint32_t operation)
{
	uint64_t out_us = w->arbiter.cut_arbiter[n->id]
				  ? NEVER
				  : packet_latency_us(w, n->id, ARBITER_ENDPOINT);
	uint64_t back_us = out_us == NEVER ? NEVER : packet_latency_us(w, ARBITER_ENDPOINT, n->id);

	/* As in the daemon, a complete outage of the arbiter does not count as packet loss. */
	w->arbiter.pings_lost[n->id] =
		w->arbiter.cut_arbiter[n->id]
			? 0
			: w->arbiter.pings_lost[n->id] << 1 | (back_us == NEVER);
	if (back_us != NEVER)
		world_schedule_event(w, w->now + out_us + back_us,
				     (struct sim_event){.type = SIM_EVENT_ARBITER,
							.node = n->id,
							.link = PING_REPLY,
							.a = operation,
							.b = node_local_time(n, w->now)});
}

static uint8_t recent_ping_loss_percent(const struct world *w, uint8_t node)
{
	int lost = __builtin_popcountll(w->arbiter.pings_lost[node] << (64 - PAIR_RECENT_PINGS));

	return (uint8_t)((unsigned int)lost * 100 / PAIR_RECENT_PINGS);
}

static void report_mac_to_core(struct world *w, struct node *n)
{
	const struct core_event event = {.type = CORE_EVENT_MACS, .macs = {1, {{2, [5] = n->id}}}};

	if (!w->s->exchange_macs || w->arbiter.macs_run_id[n->id] == n->run_id)
		return;
	w->arbiter.macs_run_id[n->id] = n->run_id;
	node_post_event(w, n, &event);
}

void sim_arbiter_on_ping_event(struct world *w, struct node *n, const struct sim_event *e)
{
	const struct core_event reply = {
		.type = CORE_EVENT_ARBITER,
		.arbiter = {.asked = {e->b},
			    .operation = e->a,
			    .loss_percent = recent_ping_loss_percent(w, n->id)}};

	if (e->link == PING_REPLY) {
		if (!w->arbiter.cut_arbiter[n->id] && e->b <= node_local_time(n, w->now))
			node_post_event(w, n, &reply);
		return;
	}
	if (n->core && !node_is_stalled(n)) {
		report_mac_to_core(w, n);
		sim_arbiter_send_ping(w, n, 0);
	}
	world_schedule_event(w, w->now + w->s->config.interval_us,
			     (struct sim_event){.type = SIM_EVENT_ARBITER, .node = n->id});
}

/* ---- which node serves ---- */

/*
 * Returns whether the node serves the group as seen on the network, without the exemptions of
 * sim_resource_is_serving().
 */
static bool is_serving_group(const struct world *w, const struct node *n, unsigned int group)
{
	/* Each group has one resource, so the group's index is also the resource's. */
	return n->resource[group].running && n->up && !n->paused &&
	       (!w->s->config.resources[group].address || node_has_valid_lease(w, n));
}

static bool group_has_address(const struct world *w, unsigned int group)
{
	/* Each group has one resource, so the group's index is also the resource's. */
	return w->s->config.resources[group].address;
}

static bool is_segment_connected(const struct world *w)
{
	return !w->arbiter.cut_frames[0][1] && !w->arbiter.cut_frames[1][0];
}

/* ---- address probes ---- */

static void finish_address_probe(struct world *w, struct node *n, unsigned int group,
				 enum address_probe_result result)
{
	struct sim_address_probe *q = &w->arbiter.address_probe[n->id][group];
	struct core_event event = {
		.type = CORE_EVENT_ADDRESS_PROBED,
		.asked = {q->operation, (uint8_t)result,
			  result == ADDRESS_PROBE_NO_REPLY ? NULL : "02:00:00:00:00:01"}};

	sim_trace(w, n->id, "asked   for g%u%s: %s", group, q->claim ? ", claims it" : "",
		  result == ADDRESS_PROBE_NO_REPLY	? "nobody answers"
		  : result == ADDRESS_PROBE_REPLIED	? "answered"
		  : result == ADDRESS_PROBE_UNCONFIRMED ? "cancelled"
							: "claimed by others");
	q->operation = 0;
	node_post_event(w, n, &event);
}

static void send_arp_frame(struct world *w, uint8_t from, unsigned int group,
			   enum probe_stage stage)
{
	uint8_t to = (uint8_t)(1 - from);
	uint64_t us = w->arbiter.cut_frames[from][to] ? NEVER : packet_latency_us(w, from, to);

	if (us != NEVER)
		world_schedule_event(w, w->now + us,
				     (struct sim_event){.type = SIM_EVENT_ARP_PROBE,
							.node = to,
							.link = (uint8_t)stage,
							.a = group});
}

/* Sends the next probe, or reports the result after the last one. */
static void advance_address_probe(struct world *w, struct node *n, unsigned int group)
{
	struct sim_address_probe *q = &w->arbiter.address_probe[n->id][group];
	enum probe_stage stage = q->claim ? CLAIM_ARRIVES : PROBE_ARRIVES;

	if (w->now >= q->ends_at) {
		finish_address_probe(w, n, group,
				     q->claimed ? ADDRESS_PROBE_CLAIMED : ADDRESS_PROBE_NO_REPLY);
		return;
	}
	if (q->remaining > 0 && !node_is_stalled(n)) {
		if (sim_switch_passes_broadcast(w))
			send_arp_frame(w, n->id, group, stage);
		if (q->unicast)
			send_arp_frame(w, n->id, group, stage);
	}
	q->remaining = (uint8_t)(q->remaining ? q->remaining - 1 : 0);
	world_schedule_event(
		w, q->ends_at - (q->ends_at - q->started_at) * q->remaining / CLAIM_PROBES,
		(struct sim_event){
			.type = SIM_EVENT_ARP_PROBE, .node = n->id, .a = group, .b = q->operation});
}

void sim_arbiter_start_probe(struct world *w, struct node *n, const struct core_action *action)
{
	uint8_t probes = action->address_probe.claim ? CLAIM_PROBES : 1;

	/* A new address probe for a group replaces one that the core has abandoned. */
	w->arbiter.address_probe[n->id][action->address_probe.group] =
		(struct sim_address_probe){.operation = action->address_probe.operation,
					   .claim = action->address_probe.claim,
					   .unicast = action->address_probe.peer.n > 0,
					   .remaining = action->address_probe.listen ? 0 : probes,
					   .started_at = w->now,
					   .ends_at = w->now + action->address_probe.wait_us};
	advance_address_probe(w, n, action->address_probe.group);
}

void sim_arbiter_cancel_probe(struct world *w, struct node *n, uint32_t operation)
{
	for (unsigned int g = 0; g < w->s->config.n_groups; g++)
		if (w->arbiter.address_probe[n->id][g].operation == operation)
			finish_address_probe(w, n, g, ADDRESS_PROBE_UNCONFIRMED);
}

void sim_arbiter_on_probe_event(struct world *w, struct node *n, const struct sim_event *e)
{
	struct sim_address_probe *q = &w->arbiter.address_probe[n->id][e->a];

	if (e->link == PROBE_DUE) {
		if (n->core && q->operation == e->b)
			advance_address_probe(w, n, e->a);
	} else if (e->link == REPLY_ARRIVES) {
		if (n->core && q->operation)
			finish_address_probe(w, n, e->a, ADDRESS_PROBE_REPLIED);
	} else {
		q->claimed |= e->link == CLAIM_ARRIVES;
		if (is_serving_group(w, n, e->a))
			send_arp_frame(w, n->id, e->a, REPLY_ARRIVES);
	}
}

/* ---- invariants ---- */

/*
 * Returns how long both nodes may serve the same address: one lease, plus the time that the daemon
 * has to react to the end of its lease.
 */
static uint64_t max_double_owner_us(const struct schedule *s)
{
	return s->config.lease_us + s->config.lease_us / 500 + s->config.lease_margin_us;
}

/*
 * Returns the additional time for which a group may have two owners. The time is needed when only
 * one node knows of the conflict and that node does not act at once (A8).
 */
static uint64_t conflict_grace_us(const struct world *w)
{
	const struct schedule *s = w->s;

	if (!w->net.cut[0][1][0] == !w->net.cut[1][0][0])
		return 0;
	if (recent_ping_loss_percent(w, 0) >= PAIR_LOSSY_PERCENT ||
	    recent_ping_loss_percent(w, 1) >= PAIR_LOSSY_PERCENT)
		return PAIR_ROUNDS_MAX * pair_probe_interval_us(s->config.timeout_us);
	/* After a machine was paused, the heartbeats that it receives appear to be delayed. */
	for (size_t i = 0; i < s->n_faults; i++)
		if (s->faults[i].type == FAULT_PAUSE && s->faults[i].at_us < w->now)
			return s->config.lease_us + 2 * s->config.interval_us;
	return 0;
}

/*
 * Returns the worst-case duration of the address probes before a takeover. In the worst case, the
 * peer has just replied, and the groups of both nodes need all probe rounds.
 */
uint64_t sim_arbiter_max_probing_us(const struct schedule *s)
{
	uint64_t rounds = 2 * (PAIR_ROUNDS_MAX + PAIR_CLAIM_ROUNDS) +
			  PAIR_ROUNDS_A_GROUP * s->config.n_groups;

	return s->arbiter ? rounds * pair_probe_interval_us(s->config.timeout_us) : 0;
}

uint64_t sim_arbiter_max_outage_us(const struct schedule *s)
{
	const struct core_config *c = &s->config;

	return sim_arbiter_max_probing_us(s) + 2 * c->timeout_us + c->lease_us + c->lease_us / 500 +
	       c->lease_margin_us + 3 * c->interval_us + s->start_us + s->stop_us +
	       8 * (s->delay_us + s->delay_jitter_us);
}

static bool was_stalled_recently(const struct world *w, const struct node *n)
{
	return node_is_stalled(n) ||
	       (n->stalled_local &&
		node_local_time(n, w->now) < n->stalled_local + sim_arbiter_max_outage_us(w->s));
}

static bool is_peer_reachable(const struct world *w, const struct node *n)
{
	struct core_peer_info info;

	if (!n->core || node_is_stalled(n))
		return false;
	core_get_peer_info(n->core, (uint8_t)(1 - n->id), (ha_time){node_local_time(n, w->now)},
			   &info);
	return info.paths != 0;
}

/* Returns whether at least one of the two owners of a group can learn of the conflict (A8). */
static bool is_conflict_detectable(const struct world *w)
{
	return is_segment_connected(w) || is_peer_reachable(w, &w->node[0]) ||
	       is_peer_reachable(w, &w->node[1]);
}

/*
 * Returns whether the partition has healed so recently that the peer cannot have noticed yet.
 * Either node may then give up a group (A8).
 */
static bool has_just_healed(const struct world *w)
{
	const struct schedule *s = w->s;

	return w->now < w->arbiter.healed_at + s->config.interval_us * 9 / 8 + s->delay_us +
				s->delay_jitter_us + s->step_jitter_us;
}

/*
 * Checks that a node takes an address only after it has seen no owner for the duration of a lease
 * (A5).
 */
static void check_takeover_delay(struct world *w, unsigned int group, node_mask serving)
{
	node_mask before = w->arbiter.serving[group];
	unsigned int new_owner = before == 1 ? 1 : 0;
	uint64_t seen_at = w->arbiter.seen_at[group][1 - new_owner];

	w->arbiter.serving[group] = serving;
	for (unsigned int n = 0; n < PAIR_SIZE; n++)
		if (is_segment_connected(w) && node_mask_has(serving, n) &&
		    w->now >= w->arbiter.frames_changed_at + w->s->config.interval_us)
			w->arbiter.seen_at[group][n] = w->now;
	if (serving == 3 && node_mask_count(before) == 1 && has_just_healed(w))
		w->arbiter.must_continue[group] = 0;
	if (serving != 3 || node_mask_count(before) != 1 || !group_has_address(w, group) ||
	    w->s->loss_permille || w->s->impaired_ports || was_stalled_recently(w, &w->node[0]) ||
	    was_stalled_recently(w, &w->node[1]) || !seen_at)
		return;
	if (w->now < seen_at + w->s->config.lease_us)
		world_report_violation(w, "I1", "n%u takes g%u, for which n%u answered at %.6f",
				       new_owner, group, 1 - new_owner, (double)seen_at / 1e6);
}

/*
 * Returns whether a node leaves gracefully in this schedule. After a graceful leave, the remaining
 * node does not need the arbiter (A3).
 */
static bool schedule_has_leave(const struct schedule *s)
{
	for (size_t i = 0; i < s->n_faults; i++)
		if (s->faults[i].type == FAULT_LEAVE)
			return true;
	return false;
}

bool sim_arbiter_is_awaited(const struct world *w, const struct node *n)
{
	const struct node *other = &w->node[n->id ? 0 : 1];
	struct core_self_info self;

	if (!w->s->arbiter || !other->core || !schedule_has_leave(w->s))
		return false;
	core_get_self_info(other->core, (ha_time){node_local_time(other, w->now)}, &self);
	return self.awaits_peer;
}

/*
 * Checks that an isolated node stops serving, which its kernel enforces (A3). The node may continue
 * after a graceful stop of the other node, but the other node must then take over nothing (A12).
 */
static void check_isolated_node_stops(struct world *w, const struct node *n)
{
	const struct node *other = &w->node[1 - n->id];
	/*
	 * The peer's kernel keeps granting the lease even if the peer's daemon is not running (K8).
	 */
	bool peer_grants = (other->core && !node_is_stalled(other)) || (w->s->probes && other->up);
	bool together = false;
	uint64_t *since = &w->arbiter.isolated_since[n->id];
	uint64_t bound = max_double_owner_us(w->s) + w->s->config.timeout_us +
			 (w->s->probes ? w->s->config.stall_timeout_us : 0);

	for (unsigned int k = 0; k < w->s->config.n_links; k++)
		together |= peer_grants && !w->net.cut[0][1][k] && !w->net.cut[1][0][k];
	if (!w->arbiter.cut_arbiter[n->id] || together)
		*since = NEVER;
	else if (*since == NEVER)
		*since = w->now;
	if (*since == NEVER || w->now < *since + bound || was_stalled_recently(w, n))
		return;
	for (unsigned int g = 0; g < w->s->config.n_groups; g++)
		if (group_has_address(w, g) && is_serving_group(w, n, g) &&
		    (!schedule_has_leave(w->s) || is_serving_group(w, other, g)))
			world_report_violation(w, "I1", "n%u answers for g%u, cut off since %.6f",
					       n->id, g, (double)*since / 1e6);
}

/* Checks rules A5 and A8 in scenarios with a healthy node. */
static void check_healthy_node_keeps_groups(struct world *w)
{
	const struct schedule *s = w->s;
	const struct node *n = &w->node[s->healthy_node], *other = &w->node[1 - s->healthy_node];

	if (w->now < s->healthy_from_us || w->now >= s->healthy_until_us)
		return;
	for (unsigned int g = 0; g < s->config.n_groups; g++) {
		if (!w->arbiter.protected_groups_set && w->arbiter.serving[g] == node_bit(n->id))
			w->arbiter.protected_groups |= UINT64_C(1) << g;
		if (!(w->arbiter.protected_groups >> g & 1))
			continue;
		if (is_serving_group(w, other, g))
			world_report_violation(w, "I1", "n%u takes g%u from a healthy owner",
					       other->id, g);
		else if (!is_serving_group(w, n, g))
			world_report_violation(w, "I3", "n%u is healthy, and gives up g%u", n->id,
					       g);
	}
	w->arbiter.protected_groups_set = true;
}

void sim_arbiter_check_owners(struct world *w)
{
	check_healthy_node_keeps_groups(w);
	check_isolated_node_stops(w, &w->node[0]);
	check_isolated_node_stops(w, &w->node[1]);
	for (unsigned int g = 0; g < w->s->config.n_groups; g++) {
		bool first = is_serving_group(w, &w->node[0], g),
		     second = is_serving_group(w, &w->node[1], g);
		uint64_t *both = &w->arbiter.both_since[g], *none = &w->arbiter.none_since[g];

		check_takeover_delay(w, g, (node_mask)(first | second << 1));
		if (!first || !second || !is_conflict_detectable(w) || !group_has_address(w, g) ||
		    w->s->impaired_ports)
			*both = NEVER;
		else if (*both == NEVER)
			*both = w->now;
		if (first || second)
			*none = NEVER;
		else if (*none == NEVER)
			*none = w->now;
		if (*both == NEVER)
			continue;
		w->stats.overlaps++;
		if (w->now - *both > w->stats.longest_double_us)
			w->stats.longest_double_us = w->now - *both;
		if (w->now == *both || conflict_grace_us(w) > w->arbiter.excused_us[g])
			w->arbiter.excused_us[g] = conflict_grace_us(w);
		if (w->now - *both > max_double_owner_us(w->s) + w->arbiter.excused_us[g])
			world_report_violation(w, "I1", "g%u is answered by both nodes since %.6f",
					       g, (double)*both / 1e6);
	}
}

/*
 * Returns whether the node may still be in its start-up wait. The wait is measured on the node's
 * own clock, so it may also still be running shortly after a stall.
 */
static bool is_node_starting(const struct world *w, const struct node *n)
{
	const struct core_config *c = &w->s->config;
	uint64_t bound = c->startup_wait_us + 2 * c->timeout_us + sim_arbiter_max_outage_us(w->s);

	return w->now < n->booted_at + bound ||
	       node_local_time(n, w->now) < n->stalled_local + bound;
}

/*
 * Returns whether the node could serve a group: its daemon has been running for long enough and
 * reaches the arbiter. A node defers to a starting peer if heartbeats pass only from the peer to
 * the node.
 */
static bool could_node_serve(const struct world *w, const struct node *n)
{
	const struct node *other = &w->node[1 - n->id];
	struct core_self_info self;

	if (!n->core || was_stalled_recently(w, n) || w->arbiter.cut_arbiter[n->id] ||
	    n->leave_requested || is_node_starting(w, n) ||
	    (other->core && is_node_starting(w, other) && w->net.cut[n->id][other->id][0]))
		return false;
	core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, &self);
	return self.mode == NODE_MODE_ONLINE && !sim_arbiter_is_awaited(w, other);
}

void sim_arbiter_check_service(struct world *w)
{
	uint64_t bound = sim_arbiter_max_outage_us(w->s) + recovery_owner_wait_us(w->s);

	if (!w->s->arbiter || w->now < w->arbiter.changed_at + bound || w->s->loss_permille ||
	    w->s->impaired_ports)
		return;
	for (unsigned int g = 0; g < w->s->config.n_groups; g++) {
		uint64_t since = w->arbiter.none_since[g];

		/* A failed stop blocks the group on every node that learns of the failure (G3). */
		if (since == NEVER || w->now < since + bound ||
		    w->node[0].resource[g].stop_failed || w->node[1].resource[g].stop_failed)
			continue;
		if (could_node_serve(w, &w->node[0]) || could_node_serve(w, &w->node[1]))
			world_report_violation(w, "I2", "nobody answers for g%u since %.6f", g,
					       (double)since / 1e6);
	}
}

void sim_arbiter_on_fault_end(struct world *w)
{
	bool healthy = w->s->arbiter && !w->arbiter.cut_arbiter[0] && !w->arbiter.cut_arbiter[1] &&
		       !w->net.cut[0][1][0] && !w->net.cut[1][0][0] && !w->s->loss_permille &&
		       !w->s->impaired_ports &&
		       w->now >= w->arbiter.arbiter_changed_at + 2 * w->s->config.timeout_us;

	for (unsigned int n = 0; n < PAIR_SIZE; n++)
		healthy = healthy && w->node[n].core && !is_node_starting(w, &w->node[n]) &&
			  !was_stalled_recently(w, &w->node[n]) && !w->node[n].leave_requested;
	w->arbiter.healed_at = w->now;
	for (unsigned int g = 0; healthy && g < w->s->config.n_groups; g++)
		w->arbiter.must_continue[g] =
			node_mask_count(w->arbiter.serving[g]) == 1 ? w->arbiter.serving[g] : 0;
}

void sim_arbiter_check_stop(struct world *w, const struct node *n, unsigned int resource)
{
	/* Each group has one resource, so the resource's index is also the group's. */
	if (w->s->arbiter && node_mask_has(w->arbiter.must_continue[resource], n->id))
		world_report_violation(w, "I3", "n%u gives up g%u though heartbeats pass again",
				       n->id, resource);
}
