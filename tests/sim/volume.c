/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Models the actual behaviour of DRBD for the two replicas of each volume (docs/design/volumes.md,
 * U2 and U8): which replica acknowledges writes, which is overwritten when they connect, and when
 * the daemon learns of it. A replica that can acknowledge writes is assumed to do so continuously.
 * These invariants hold at every instant:
 *
 * U2  Two replicas never both acknowledge writes.
 * U5  A replica that lacks an acknowledged write is never used.
 * U8  The newest data is never overwritten.
 * U18 A rolled-back replica connects only with new metadata, and is overwritten without an
 *     administrator only while its peer has every acknowledged write and it has no
 *     writes of its own.
 * X1  No node is fenced for the sake of groups whose data the surviving nodes lack.
 *
 * I2 also requires that a group runs wherever its data is complete (tests/sim/recovery.c).
 * If an administrator forces the use of stale data, that data counts as the newest.
 */
#include "tests/sim/world.h"

#include <string.h>

enum replica_event {
	REPLICA_SEND_REPORT,
	REPLICA_APPLY_DIRECTIVE,
	REPLICA_CONNECT,
	REPLICA_RESYNC_DONE,
	REPLICA_ADVANCE_STAMP
};

static unsigned int count_drbd_volumes(const struct world *w)
{
	return sim_has_database(w) ? 0 : w->s->config.n_volumes;
}

static struct sim_replica *peer_replica(struct sim_volume *v, const struct sim_replica *x)
{
	return &v->replica[x == &v->replica[0]];
}

static struct sim_replica *replica_on_node(struct sim_volume *v, unsigned int node)
{
	return v->replica[0].node == node   ? &v->replica[0]
	       : v->replica[1].node == node ? &v->replica[1]
					    : NULL;
}

/* Returns the volume that the resource promotes, or NULL if there is none. */
static struct sim_volume *volume_for_resource(struct world *w, unsigned int resource)
{
	const struct core_config *c = &w->s->config;

	for (unsigned int v = 0; v < c->n_volumes; v++)
		if (c->volumes[v].resource == resource)
			return &w->volumes.volume[v];
	return NULL;
}

/*
 * Schedules an event for a replica. The event carries the number of the current replica directive
 * or connection, which may be obsolete by the time the event is handled.
 */
static void schedule_replica_event(struct world *w, const struct sim_volume *v,
				   const struct sim_replica *x, enum replica_event kind,
				   uint64_t us)
{
	world_schedule_event(w, w->now + us,
			     (struct sim_event){.type = SIM_EVENT_REPLICA,
						.node = x->node,
						.a = (uint32_t)(v - w->volumes.volume),
						.link = (uint8_t)kind,
						.b = kind == REPLICA_APPLY_DIRECTIVE
							     ? x->directive.number
							     : v->n_connects});
}

static uint64_t random_helper_delay_us(struct world *w)
{
	uint64_t us = rng_range_log(&w->net.rng, 10, w->s->config.interval_us / 8 + 11);

	return w->volumes.slow && rng_chance(&w->net.rng, 700)
		       ? rng_below(&w->net.rng, w->volumes.slow_us)
		       : us;
}

/* ---- invariants ---- */

static bool acknowledges_writes(const struct world *w, const struct sim_volume *v,
				const struct sim_replica *x)
{
	const struct node *n = &w->node[x->node];

	return x->primary && n->up && !n->paused && (x->standalone || v->link == SIM_IN_SYNC);
}

static void apply_writes_and_check(struct world *w, struct sim_volume *v)
{
	unsigned int id = (unsigned int)(v - w->volumes.volume);

	if (acknowledges_writes(w, v, &v->replica[0]) && acknowledges_writes(w, v, &v->replica[1]))
		world_report_violation(w, "U2", "n%u and n%u acknowledge writes to v%u",
				       v->replica[0].node, v->replica[1].node, id);
	for (struct sim_replica *x = v->replica; x < v->replica + 2; x++) {
		if (!acknowledges_writes(w, v, x))
			continue;
		if (!x->has_all_writes)
			world_report_violation(w, "U5", "n%u uses old data of v%u", x->node, id);
		if (v->link != SIM_IN_SYNC)
			peer_replica(v, x)->has_all_writes = false;
	}
}

/*
 * Records that the replica's kernel state has changed. The volume helper reports the change after a
 * delay.
 */
static void notify_replica_change(struct world *w, struct sim_volume *v, struct sim_replica *x)
{
	x->change++;
	schedule_replica_event(w, v, x, REPLICA_SEND_REPORT, random_helper_delay_us(w));
}

static void notify_both_replicas(struct world *w, struct sim_volume *v)
{
	notify_replica_change(w, v, &v->replica[0]);
	notify_replica_change(w, v, &v->replica[1]);
	apply_writes_and_check(w, v);
}

/* ---- stamps and rolled-back disks (U18) ---- */

/* Advances the stamp of a replica that is in use, and sometimes takes a snapshot before that. */
static void advance_stamp(struct world *w, struct sim_volume *v, struct sim_replica *x)
{
	const struct node *n = &w->node[x->node];

	if (w->now < w->s->faults_end_us)
		schedule_replica_event(w, v, x, REPLICA_ADVANCE_STAMP, USEC_PER_SEC / 2);
	if (!n->core || node_is_stalled(n) || x->directive.stamp_action != STAMP_ADVANCE ||
	    (!x->primary && v->link == SIM_DISCONNECTED))
		return;
	if (!x->diverged && (!x->snapshot.stamp || rng_chance(&w->net.rng, 100)))
		x->snapshot = (struct sim_replica_image){x->stamp, x->consistent, x->ahead,
							 x->last_primary};
	x->stamp += v->link == SIM_DISCONNECTED ? STAMP_STEP_STANDALONE : STAMP_STEP_CONNECTED;
	schedule_replica_event(w, v, x, REPLICA_SEND_REPORT, random_helper_delay_us(w));
}

static uint64_t *get_stored_stamp(struct world *w, unsigned int node, const struct sim_volume *v,
				  const struct sim_replica *x)
{
	struct node *n = &w->node[node];
	struct sim_snapshot *snapshot = n->witness.disk.snapshot;
	struct durable_state *state = snapshot ? &snapshot->content.state : &n->disk;

	return &state->volumes[v - w->volumes.volume].desired.stamps[x - v->replica];
}

static bool is_quorate_alone(const struct world *w, unsigned int node)
{
	uint32_t total = 0;

	for (unsigned int i = 0; i < w->n_nodes; i++)
		total += world_node_votes(w, i);
	return world_node_votes(w, node) * 2 > total ||
	       w->node[node].disk.cluster.voters == node_bit(node);
}

/*
 * Restores the snapshot of a replica whose node has lost power, provided that all state files have
 * a newer stamp. If every view needs another node, the node forgets that stamp too.
 */
static void maybe_roll_back(struct world *w, struct sim_volume *v, struct sim_replica *x)
{
	const struct core_config *c = &w->s->config;

	if (!x->snapshot.stamp || w->now >= w->s->faults_end_us || v->forced_node != NODE_NONE)
		return;
	for (unsigned int i = 0; i < w->n_nodes; i++)
		if (*get_stored_stamp(w, i, v, x) <= x->snapshot.stamp)
			return;
	if (rng_chance(&w->net.rng, 400))
		return;
	sim_trace(w, x->node, "volume  v%td: the disk is rolled back", v - w->volumes.volume);
	x->stamp = x->snapshot.stamp;
	x->consistent = x->snapshot.consistent;
	x->ahead = x->snapshot.ahead;
	x->last_primary = x->snapshot.last_primary;
	x->has_all_writes = x->split_brain = x->blank = false;
	x->diverged = v->rolled_back = true;
	x->rolled_back_at = w->now;
	if (c->n_nodes == 3 && !c->disk_timeout_us && !c->fence_tie &&
	    !is_quorate_alone(w, x->node))
		*get_stored_stamp(w, x->node, v, x) = x->stamp;
}

static void raise_stamp(struct world *w, struct sim_volume *v, struct sim_replica *x)
{
	x->stamp = x->directive.required_stamp + STAMP_MARGIN;
	x->diverged = false;
	notify_replica_change(w, v, x);
}

static void reinitialize_replica(struct world *w, struct sim_volume *v, struct sim_replica *x)
{
	sim_trace(w, x->node, "volume  v%td: new metadata", v - w->volumes.volume);
	x->consistent = x->ahead = x->last_primary = x->has_all_writes = x->split_brain = false;
	x->blank = true;
	raise_stamp(w, v, x);
}

static void apply_stamp_action(struct world *w, struct sim_volume *v, struct sim_replica *x)
{
	struct sim_replica *o = peer_replica(v, x);

	if (x->stamp >= x->directive.required_stamp)
		return;
	if (!v->rolled_back && !x->diverged)
		world_report_violation(w, "U18", "the intact replica on n%u counts as rolled back",
				       x->node);
	if (x->directive.stamp_action == STAMP_ACCEPT) {
		o->diverged = !o->blank;
		raise_stamp(w, v, x);
	} else if (x->directive.stamp_action == STAMP_REINITIALIZE && !x->primary) {
		/* The core cannot know of a rollback that the peer has suffered just now. */
		if (x->consistent && !o->has_all_writes && o->rolled_back_at <= x->rolled_back_at)
			world_report_violation(w, "U18", "n%u discards data that n%u may lack",
					       x->node, o->node);
		if (x->consistent && x->ahead)
			world_report_violation(w, "U18", "n%u discards writes made without n%u",
					       x->node, o->node);
		reinitialize_replica(w, v, x);
	}
}

/* ---- the replication link ---- */

static bool can_replicas_communicate(const struct world *w, const struct sim_volume *v)
{
	const struct node *a = &w->node[v->replica[0].node], *b = &w->node[v->replica[1].node];
	bool shared = w->s->replicas_share_link &&
		      (w->net.cut[a->id][b->id][0] || w->net.cut[b->id][a->id][0]);

	return a->up && b->up && !a->paused && !b->paused && !w->volumes.cut && !shared;
}

static void disconnect_replicas(struct world *w, struct sim_volume *v)
{
	sim_trace(w, -1, "volume  v%td: its copies lose each other", v - w->volumes.volume);
	v->link = SIM_DISCONNECTED;
	notify_both_replicas(w, v);
}

static void schedule_connect_attempt(struct world *w, struct sim_volume *v, uint64_t us)
{
	if (v->link == SIM_DISCONNECTED && v->replica[0].may_connect && v->replica[1].may_connect &&
	    can_replicas_communicate(w, v))
		schedule_replica_event(w, v, v->replica, REPLICA_CONNECT, us);
}

void sim_volume_on_topology_change(struct world *w)
{
	for (unsigned int i = 0; i < count_drbd_volumes(w); i++) {
		struct sim_volume *v = &w->volumes.volume[i];

		if (v->link != SIM_DISCONNECTED && !can_replicas_communicate(w, v))
			disconnect_replicas(w, v);
		apply_writes_and_check(w, v);
		schedule_connect_attempt(w, v, random_helper_delay_us(w));
	}
}

/* Returns the replica that overwrites the other in a resync, or NULL if both have the same data. */
static struct sim_replica *find_resync_source(struct sim_volume *v)
{
	struct sim_replica *a = &v->replica[0], *b = &v->replica[1];

	if (a->ahead != b->ahead)
		return a->ahead ? a : b;
	if (a->consistent != b->consistent)
		return a->consistent ? a : b;
	if (a->primary != b->primary)
		return a->primary ? a : b;
	return a->last_primary == b->last_primary ? NULL : a->last_primary ? a : b;
}

static void start_resync(struct world *w, struct sim_volume *v, struct sim_replica *source)
{
	struct sim_replica *x = peer_replica(v, source);

	if (x->has_all_writes && !source->has_all_writes)
		world_report_violation(w, "U8",
				       "n%u overwrites the newest data of v%td with old ones",
				       source->node, v - w->volumes.volume);
	x->consistent = x->has_all_writes = false;
	source->ahead = true;
	source->standalone = source->primary;
	v->link = SIM_RESYNC;
	v->source = (uint8_t)(source - v->replica);
	schedule_replica_event(w, v, x, REPLICA_RESYNC_DONE,
			       rng_range_log(&w->net.rng, 10, 4 * w->s->config.timeout_us));
}

/*
 * Models a behaviour of DRBD: a suspended primary resumes its I/O automatically when a reattached
 * peer connects. This happens only if the generation IDs of both replicas match.
 */
static bool maybe_resume_suspended_io(struct world *w, struct sim_volume *v)
{
	for (struct sim_replica *x = v->replica; x < v->replica + 2; x++) {
		const struct sim_replica *o = peer_replica(v, x);

		if (!x->primary || x->standalone || x->ahead || !o->reattached || !o->consistent ||
		    o->ahead)
			continue;
		sim_trace(w, x->node, "volume  v%td: goes on since the other one is back",
			  v - w->volumes.volume);
		x->standalone = x->ahead = true;
		return true;
	}
	return false;
}

static void connect_replicas(struct world *w, struct sim_volume *v)
{
	struct sim_replica *a = &v->replica[0], *b = &v->replica[1],
			   *source = find_resync_source(v);

	if (v->link != SIM_DISCONNECTED || !a->may_connect || !b->may_connect ||
	    !can_replicas_communicate(w, v))
		return;
	if (a->diverged || b->diverged)
		world_report_violation(w, "U18",
				       "the replica on n%u connects with its old metadata",
				       a->diverged ? a->node : b->node);
	/* A primary refuses to be overwritten, and the replicas try again later. */
	if ((a->primary && b->primary) || (source && peer_replica(v, source)->primary)) {
		schedule_replica_event(w, v, a, REPLICA_CONNECT, w->s->config.timeout_us);
		return;
	}
	if (maybe_resume_suspended_io(w, v)) {
		schedule_replica_event(w, v, a, REPLICA_CONNECT, random_helper_delay_us(w));
		notify_both_replicas(w, v);
		return;
	}
	if ((a->ahead && b->ahead) || (!a->consistent && !b->consistent)) {
		if (!a->split_brain && a->consistent && b->consistent) {
			sim_trace(w, -1, "volume  v%td: split", v - w->volumes.volume);
			a->split_brain = b->split_brain = true;
			notify_both_replicas(w, v);
		}
		return;
	}
	v->n_connects++;
	sim_trace(w, -1, "volume  v%td: n%u and n%u meet%s%s", v - w->volumes.volume, a->node,
		  b->node, source == a ? ", the first is newer" : "",
		  source == b ? ", the second is newer" : "");
	if (source)
		start_resync(w, v, source);
	else
		v->link = SIM_IN_SYNC;
	a->reattached = b->reattached = a->blank = b->blank = false;
	notify_both_replicas(w, v);
}

static void finish_resync(struct world *w, struct sim_volume *v, uint64_t n_connects)
{
	struct sim_replica *source = &v->replica[v->source], *x = peer_replica(v, source);

	if (v->link != SIM_RESYNC || v->n_connects != n_connects)
		return;
	v->link = SIM_IN_SYNC;
	v->rolled_back = false;
	x->consistent = true;
	x->has_all_writes = source->has_all_writes;
	source->standalone = source->ahead = x->ahead = false;
	source->last_primary = x->last_primary = source->primary;
	sim_trace(w, -1, "volume  v%td: in sync", v - w->volumes.volume);
	notify_both_replicas(w, v);
}

/* ---- the volume helper ---- */

static node_mask visible_primaries(struct sim_volume *v, const struct sim_replica *x)
{
	const struct sim_replica *o = peer_replica(v, x);

	return (x->primary ? node_bit(x->node) : 0) |
	       (v->link != SIM_DISCONNECTED && o->primary ? node_bit(o->node) : 0);
}

static void report_replica_state(struct world *w, struct sim_volume *v, struct sim_replica *x)
{
	struct node *n = &w->node[x->node];
	node_mask other = node_bit(peer_replica(v, x)->node);
	struct core_event event = {.type = CORE_EVENT_VOLUME};

	if (!n->core ||
	    (x->change == x->reported && x->applied_directive == x->reported_directive &&
	     x->stamp == x->reported_stamp))
		return;
	if (n->paused) { /* the helper is paused too, and reports later */
		schedule_replica_event(w, v, x, REPLICA_SEND_REPORT, w->s->config.interval_us);
		return;
	}
	event.volume = (struct replica_report){
		.volume = (uint8_t)(v - w->volumes.volume),
		.state = x->split_brain	 ? REPLICA_SPLIT_BRAIN
			 : x->consistent ? REPLICA_CONSISTENT
					 : REPLICA_PARTIAL,
		.frozen = x->primary && !x->standalone && v->link == SIM_DISCONNECTED,
		.hung = x->hung,
		.ahead = x->ahead,
		.seq = x->change,
		.applied_directive = x->applied_directive,
		.connected = v->link != SIM_DISCONNECTED ? other : 0,
		.in_sync = v->link == SIM_IN_SYNC ? other : 0,
		.promoted = visible_primaries(v, x),
		.wall_s = 1 + w->now / USEC_PER_SEC,
		.stamp = x->stamp,
	};
	x->reported_stamp = x->stamp;
	x->reported = x->change;
	x->reported_directive = x->applied_directive;
	node_post_event(w, n, &event);
}

void sim_volume_queue_directive(struct world *w, const struct node *n,
				const struct replica_directive *directive)
{
	struct sim_volume *v = &w->volumes.volume[directive->volume];
	struct sim_replica *x = replica_on_node(v, n->id);

	if (sim_has_database(w))
		return; /* The database's supervisor fetches the directive in its next step. */
	if (!x) {
		world_report_violation(w, "bound", "n%u has no copy of v%u", n->id,
				       directive->volume);
		return;
	}
	x->directive = *directive;
	schedule_replica_event(w, v, x, REPLICA_APPLY_DIRECTIVE, random_helper_delay_us(w));
}

/*
 * Disconnects a replica at the request of the daemon. In such a graceful disconnect, the primary
 * continues and the leaving replica marks itself outdated.
 */
static void disconnect_on_directive(struct world *w, struct sim_volume *v, struct sim_replica *x)
{
	struct sim_replica *o = peer_replica(v, x);

	if (x->directive.leaving && v->link == SIM_IN_SYNC && o->primary) {
		x->consistent = false;
		o->standalone = o->ahead = true;
	}
	disconnect_replicas(w, v);
}

static void apply_replica_directive(struct world *w, struct sim_volume *v, struct sim_replica *x,
				    uint64_t number)
{
	const struct replica_directive *directive = &x->directive;

	if (!w->node[x->node].core || directive->number != number || x->applied_directive == number)
		return;
	x->may_connect = directive->may_connect != 0;
	if (!x->may_connect && v->link != SIM_DISCONNECTED)
		disconnect_on_directive(w, v, x);
	apply_stamp_action(w, v, x);
	if (directive->resume_io && x->primary && !x->standalone && v->link == SIM_DISCONNECTED &&
	    directive->report_seq == x->change) {
		sim_trace(w, x->node, "volume  v%td: goes on alone", v - w->volumes.volume);
		x->standalone = x->ahead = true;
		x->change++;
		apply_writes_and_check(w, v);
	}
	x->applied_directive = (uint32_t)number;
	schedule_replica_event(w, v, x, REPLICA_SEND_REPORT, random_helper_delay_us(w));
	schedule_connect_attempt(w, v, random_helper_delay_us(w));
}

void sim_volume_on_daemon_start(struct world *w, const struct node *n)
{
	if (sim_has_database(w))
		sim_database_on_daemon_start(w, n);
	for (unsigned int i = 0; i < count_drbd_volumes(w); i++) {
		struct sim_volume *v = &w->volumes.volume[i];
		struct sim_replica *x = replica_on_node(v, n->id);

		if (!x)
			continue;
		x->may_connect = x->may_connect && v->link != SIM_DISCONNECTED;
		x->applied_directive = x->reported_directive = 0;
		x->directive = (struct replica_directive){0};
		if (w->s->disk_rollbacks && !x->stamp) {
			x->stamp = 1;
			advance_stamp(w, v, x);
		}
		notify_replica_change(w, v, x);
	}
}

void sim_volume_handle_event(struct world *w, const struct sim_event *e)
{
	struct sim_volume *v = &w->volumes.volume[e->a];
	struct sim_replica *x = replica_on_node(v, e->node);

	if (sim_has_database(w)) {
		sim_database_step(w, &w->node[e->node]);
		return;
	}
	switch ((enum replica_event)e->link) {
	case REPLICA_SEND_REPORT:
		report_replica_state(w, v, x);
		break;
	case REPLICA_APPLY_DIRECTIVE:
		apply_replica_directive(w, v, x, e->b);
		break;
	case REPLICA_CONNECT:
		if (v->n_connects == e->b)
			connect_replicas(w, v);
		break;
	case REPLICA_ADVANCE_STAMP:
		advance_stamp(w, v, x);
		break;
	case REPLICA_RESYNC_DONE:
	default:
		finish_resync(w, v, e->b);
	}
}

/* ---- resources ---- */

bool sim_volume_promote(struct world *w, const struct node *n, unsigned int resource)
{
	const struct sim_resource *r = &n->resource[resource];
	struct sim_volume *v = volume_for_resource(w, resource);
	struct sim_replica *x = v ? replica_on_node(v, n->id) : NULL, *o;

	if (!v)
		return true;
	if (sim_has_database(w))
		return sim_database_promote(w, n);
	if (!x)
		return false;
	o = peer_replica(v, x);
	if (r->standalone && (x->may_connect || v->link != SIM_DISCONNECTED))
		world_report_violation(w, "U6", "n%u is promoted alone, and not cut off", n->id);
	if ((v->link != SIM_DISCONNECTED && o->primary) || (!x->consistent && !r->force) ||
	    (v->link == SIM_DISCONNECTED && !r->standalone)) {
		sim_trace(w, n->id, "volume  v%td cannot be promoted", v - w->volumes.volume);
		return false;
	}
	if (v->forced_node == n->id) {
		x->has_all_writes = true;
		o->has_all_writes = false;
	}
	v->forced_node = NODE_NONE;
	x->blank = false;
	x->primary = x->consistent = x->last_primary = true;
	o->last_primary = false;
	x->standalone = v->link != SIM_IN_SYNC;
	x->ahead = x->ahead || x->standalone;
	notify_replica_change(w, v, x);
	if (v->link != SIM_DISCONNECTED)
		notify_replica_change(w, v, o);
	apply_writes_and_check(w, v);
	return true;
}

/*
 * Demotes the resource's replica. Suspended writes are never acknowledged, because their writers
 * have already been killed (U7).
 */
void sim_volume_demote(struct world *w, const struct node *n, unsigned int resource)
{
	struct sim_volume *v = volume_for_resource(w, resource);
	struct sim_replica *x = v ? replica_on_node(v, n->id) : NULL;

	if (sim_has_database(w) && sim_volume_is_promoted(w, n, resource))
		sim_database_stop_server(w, n);
	if (!x || !x->primary)
		return;
	x->reattached = x->reattached || (v->link == SIM_DISCONNECTED && !x->standalone);
	x->primary = x->standalone = false;
	notify_both_replicas(w, v);
}

bool sim_volume_is_promoted(struct world *w, const struct node *n, unsigned int resource)
{
	struct sim_volume *v = volume_for_resource(w, resource);
	const struct sim_replica *x = v ? replica_on_node(v, n->id) : NULL;

	if (v && sim_has_database(w))
		return w->volumes.database.server[n->id].primary;
	return x && x->primary;
}

void sim_volume_on_power_off(struct world *w, const struct node *n)
{
	if (sim_has_database(w))
		sim_database_stop_server(w, n);
	for (unsigned int i = 0; i < count_drbd_volumes(w); i++) {
		struct sim_replica *x = replica_on_node(&w->volumes.volume[i], n->id);

		if (!x)
			continue;
		x->primary = x->standalone = x->may_connect = false;
		x->reattached = true;
		maybe_roll_back(w, &w->volumes.volume[i], x);
	}
}

void sim_volume_apply_fault(struct world *w, const struct fault *f, int delta)
{
	if (f->type == FAULT_REPLICA_CUT)
		w->volumes.cut = (uint8_t)(w->volumes.cut + delta);
	if (f->type == FAULT_REPLICA_SLOW) {
		w->volumes.slow = (uint8_t)(w->volumes.slow + delta);
		w->volumes.slow_us = f->value;
	}
	for (unsigned int i = 0; f->type == FAULT_REPLICA_HANG && i < count_drbd_volumes(w); i++) {
		struct sim_replica *x = replica_on_node(&w->volumes.volume[i], f->node);

		if (!x)
			continue;
		x->hung = (uint8_t)(x->hung + delta);
		notify_replica_change(w, &w->volumes.volume[i], x);
	}
	sim_volume_on_topology_change(w);
}

/* ---- groups ---- */

static int find_group_volume(const struct world *w, unsigned int group)
{
	const struct core_config *c = &w->s->config;

	for (int v = 0; v < c->n_volumes; v++)
		if (c->resources[c->volumes[v].resource].group == group)
			return v;
	return -1;
}

/* Returns whether one of `nodes` has all data of the group, or the group has no volume. */
static bool nodes_have_group_data(const struct world *w, unsigned int group, node_mask nodes)
{
	int i = find_group_volume(w, group);
	const struct sim_volume *v = &w->volumes.volume[i < 0 ? 0 : i];

	if (i < 0 || node_mask_has(nodes, v->forced_node))
		return true;
	for (const struct sim_replica *x = v->replica; x < v->replica + 2; x++)
		if (x->has_all_writes && x->consistent && node_mask_has(nodes, x->node))
			return true;
	return false;
}

void sim_volume_check_fencing(struct world *w, const struct node *n)
{
	struct core_self_info self;
	struct core_group_info info;
	ha_time now = {node_local_time(n, w->now)};

	if (!count_drbd_volumes(w))
		return;
	core_get_self_info(n->core, now, &self);
	for (uint16_t g = 0; g < w->s->config.n_groups; g++) {
		core_get_group_info(n->core, g, now, &info);
		if (info.desired.target_state == TARGET_ONLINE &&
		    nodes_have_group_data(w, g, self.proposed | self.view.members))
			return;
	}
	world_report_violation(w, "X1", "n%u has somebody switched off for data that are not there",
			       n->id);
}

bool sim_volume_prevents_fencing(const struct world *w, const struct node *n,
				 const struct node *dead)
{
	struct core_volume_info volume;
	struct core_group_info info;

	for (uint16_t g = 0; g < w->s->config.n_groups; g++) {
		int v = find_group_volume(w, g);

		core_get_group_info(n->core, g, (ha_time){node_local_time(n, w->now)}, &info);
		if (info.desired.target_state != TARGET_ONLINE)
			continue;
		if (v < 0)
			return false;
		core_get_volume_info(n->core, (uint8_t)v, &volume);
		if (volume.up_to_date & ~node_bit(dead->id))
			return false;
	}
	return w->s->config.n_volumes > 0;
}

bool sim_volume_blocks_group(const struct world *w, unsigned int group,
			     const struct core_group_info *info, node_mask present)
{
	int v = find_group_volume(w, group);

	return v >= 0 && info->blocked == GROUP_BLOCK_DATA &&
	       ((w->s->config.volumes[v].replica_nodes & ~present) ||
		w->volumes.volume[v].rolled_back ||
		(sim_has_database(w) && sim_database_may_be_blocked(w, present)));
}

bool sim_volume_is_data_absent(const struct world *w, unsigned int group,
			       const struct core_group_info *info, node_mask present)
{
	if (sim_has_database(w))
		return info->blocked == GROUP_BLOCK_DATA && sim_database_may_be_blocked(w, present);
	return info->blocked == GROUP_BLOCK_DATA && !nodes_have_group_data(w, group, present);
}

void sim_volume_on_forced_promote(struct world *w, const struct event *e)
{
	w->volumes.volume[e->arg[0]].forced_node = e->node;
}

/*
 * Resolves a split brain. The volume's record names the current replica, and the other replica is
 * overwritten (U13).
 */
static void resolve_split_brain(struct world *w, struct sim_volume *v, node_mask current)
{
	for (struct sim_replica *x = v->replica; x < v->replica + 2; x++) {
		x->split_brain = false;
		if (!node_mask_has(current, x->node))
			x->ahead = x->consistent = x->has_all_writes = false;
		notify_replica_change(w, v, x);
	}
	schedule_connect_attempt(w, v, random_helper_delay_us(w));
}

bool sim_volume_admin_repair(struct world *w, unsigned int group,
			     const struct core_group_info *info)
{
	uint8_t id = world_find_coordinator(w);
	int i = find_group_volume(w, group);
	struct sim_volume *v = &w->volumes.volume[i < 0 ? 0 : i];
	struct core_volume_info volume;

	if (i < 0 || id >= w->n_nodes || !w->node[id].core)
		return false;
	if (sim_has_database(w))
		return info->blocked == GROUP_BLOCK_DATA && sim_database_admin_repair(w);
	core_get_volume_info(w->node[id].core, (uint8_t)i, &volume);
	if (v->replica[0].split_brain && node_mask_count(volume.desired.up_to_date) == 1) {
		resolve_split_brain(w, v, volume.desired.up_to_date);
		return true;
	}
	for (struct sim_replica *x = v->replica; x < v->replica + 2; x++)
		if (volume.on[x->node].replica_state == REPLICA_ROLLED_BACK &&
		    (volume.desired.request.number || x->ahead) &&
		    volume.up_to_date == node_bit(peer_replica(v, x)->node) &&
		    x->stamp < x->directive.required_stamp) {
			reinitialize_replica(w, v, x); /* `volume heal` (U18c, U18d) */
			return true;
		}
	for (struct sim_replica *x = v->replica;
	     info->blocked == GROUP_BLOCK_DATA && x < v->replica + 2; x++) {
		const struct sim_command promote = {.node = id,
						    .kind = REQUEST_VOLUME_PROMOTE,
						    .target = x->node,
						    .object = (uint16_t)i,
						    .value = 1 + w->now / USEC_PER_SEC};

		struct node *absent = &w->node[peer_replica(v, x)->node];

		if (!w->node[x->node].core || node_mask_has(w->lost, x->node) ||
		    (absent->up && !node_mask_has(w->lost, absent->id) && !v->rolled_back))
			continue;
		/* The administrator first powers the absent node off. */
		if (absent->up && node_mask_has(w->lost, absent->id)) {
			w->lost &= ~node_bit(absent->id);
			invariant_on_departure(w, absent);
			node_crash(w, absent, false);
		}
		command_issue(w, &promote);
		return true;
	}
	return false;
}

/*
 * Returns the time that volumes add to a recovery. Before a group can start, the nodes exchange
 * several replica reports, directives and record updates. The start itself may also fail.
 */
uint64_t sim_volume_recovery_bound(const struct schedule *s)
{
	const struct core_config *c = &s->config;
	uint64_t latency_us = s->delay_us + s->delay_jitter_us + 2 * s->disk_us + c->interval_us;

	if (!c->n_volumes)
		return 0;
	/* If the cluster has lost its records, the replicas first have to connect and resync. */
	return 12 * latency_us + 2 * (s->start_us + s->stop_us) +
	       (s->state_lost ? 12 : 4) * c->timeout_us;
}
