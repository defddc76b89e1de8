/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The cluster row, and commands about nodes and the whole cluster (rules O1 to O5, R, C1, C2). */
#include "core/internal.h"
#include "util/hash.h"

/* ---- the row ---- */

static void say_change(struct core *c, const struct cluster_intent *former)
{
	const struct cluster_intent *row = &c->desired.cluster;

	if (row->mode != former->mode)
		core_say(c,
			 row->mode == CLUSTER_SUSPENDED ? EVENT_CLUSTER_SUSPENDED
							: EVENT_CLUSTER_RESUMED,
			 row->request.node, row->request.number);
	if (row->config_generation > former->config_generation) {
		core_say(c, EVENT_CONFIG_AGREED, NODE_NONE, row->config_generation,
			 row->config_hash);
		c->reconfig.agreed_at = c->now;
	}
}

void operate_merge(struct core *c, uint8_t node, const struct vector_head *h)
{
	const struct cluster_intent former = c->desired.cluster, *row = &h->cluster;

	if (row->version.epoch && version_compare(&row->version, &former.version) == 0)
		ratio_heard(c, h->ratio_left_us);
	if (!lease_row_is_newer(c, node, &row->version, &former.version))
		return;
	c->desired.cluster = *row;
	if (row->ratio == former.ratio && request_is(&row->request, &former.request))
		ratio_heard(c, h->ratio_left_us); /* re-affirmed in another view */
	else
		ratio_begin(c, h->ratio_left_us);
	say_change(c, &former);
	site_changed(c, &former);
	intent_changed(c);
}

void operate_reaffirm(struct core *c)
{
	if (c->desired.cluster.version.epoch)
		c->desired.cluster.version = intent_next_version(c);
}

static void begin_row(struct core *c, const struct request *r)
{
	c->desired.cluster.version = intent_next_version(c);
	c->desired.cluster.request = r->id;
}

uint8_t operate_set_mode(struct core *c, const struct request *r)
{
	uint8_t mode = r->kind == REQUEST_CLUSTER_SUSPEND ? CLUSTER_SUSPENDED : CLUSTER_RUN;
	const struct cluster_intent former = c->desired.cluster;

	if (c->desired.cluster.mode == mode)
		return ANSWER_NOTHING_TO_DO;
	begin_row(c, r);
	c->desired.cluster.mode = mode;
	say_change(c, &former);
	intent_changed(c);
	return ANSWER_NONE;
}

uint8_t operate_reset_ratio(struct core *c, const struct request *r)
{
	if (c->desired.cluster.ratio <= 1)
		return ANSWER_NOTHING_TO_DO;
	begin_row(c, r);
	c->desired.cluster.ratio = 1;
	intent_changed(c);
	return ANSWER_NONE;
}

uint8_t operate_set_ratio(struct core *c, const struct request *r)
{
	if (r->ratio == 1 && r->value <= RATIO_TIME_MAX_US)
		return operate_reset_ratio(c, r);
	if (r->ratio < 2 || r->ratio > RATIO_MAX || r->value == 0 || r->value > RATIO_TIME_MAX_US)
		return ANSWER_BAD_VALUE;
	begin_row(c, r);
	c->desired.cluster.ratio = r->ratio;
	ratio_begin(c, r->value);
	intent_changed(c);
	return ANSWER_NONE;
}

/* ---- the configuration ---- */

/* Members that run with that configuration; or have it ready, too. */
static node_mask have_config(const struct core *c, uint64_t hash, bool ready)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		const struct vector_head *h = &c->peers[n].head;
		uint64_t pending = h->pending_hash;
		uint64_t running = h->config_hash;

		if (running == hash || (ready && pending == hash))
			mask |= node_bit(n);
	}
	return mask;
}

/* Rule J3: where a half can be enough, who is away could decide by it without knowing. */
static bool can_regroup(const struct core *c)
{
	bool halves = c->cfg.arbiter || c->cfg.fence_tie || c->cfg.disk_timeout_us;
	node_mask members = own(c)->installed.members;

	return core_majority(c, members) &&
	       !(halves && (core_voters(c) & ~members & ~c->reconfig.removes)) &&
	       place_are_out(c, c->reconfig.removes) &&
	       (!c->reconfig.changes_takeover || place_are_off(c, core_all(c) & ~members));
}

uint8_t operate_set_config(struct core *c, const struct request *r)
{
	const struct cluster_intent former = c->desired.cluster;

	if (r->value == 0)
		return ANSWER_BAD_VALUE;
	if (r->value == former.config_hash &&
	    have_config(c, r->value, false) == own(c)->installed.members)
		return ANSWER_NOTHING_TO_DO;
	/* all members change to it, or none: each must have checked it (C1); and one after the
	 * other, or some could miss what others go by (J4) */
	if (c->desired.cluster.regroups || (c->reconfig.changes_members && !can_regroup(c)) ||
	    have_config(c, r->value, true) != own(c)->installed.members)
		return ANSWER_NOT_READY;
	begin_row(c, r);
	if (c->desired.cluster.config_generation < c->cfg.config_generation)
		c->desired.cluster.config_generation = c->cfg.config_generation;
	c->desired.cluster.config_generation++;
	c->desired.cluster.config_hash = r->value;
	c->desired.cluster.regroups = c->reconfig.changes_members;
	c->desired.cluster.fences = c->reconfig.changes_members && c->reconfig.changes_takeover;
	say_change(c, &former);
	intent_changed(c);
	return ANSWER_NONE;
}

static bool is_open(const struct core *c, const struct request_id *id)
{
	uint8_t k = own(c)->installed.coordinator;
	const struct vector_head *h = &c->peers[k].head;

	if (!own(c)->installed.epoch)
		return true; /* the others may never hear of it */
	if (!is_self(c, k) && !c->peers[k].heard)
		return false;
	for (uint8_t i = 0; i < h->n_answers; i++)
		if (request_is(&h->answers[i].id, id) && h->answers[i].code == ANSWER_NONE)
			return true;
	return false;
}

/* Some node runs with that configuration already: so it was agreed on. */
static bool has_begun(const struct core *c, uint64_t hash)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (c->peers[n].heard && c->peers[n].head.config_hash == hash)
			return true;
	return false;
}

/* Rule J3: with a quorum disk who does not know may have run something by a half. */
static bool strangers_are_out(const struct core *c)
{
	return !c->cfg.disk_timeout_us ||
	       place_are_out(c, core_voters(c) & ~own(c)->installed.members);
}

/* The row of the change is on all members' disks (J3), or was before others were lost (J9). */
static bool all_know(const struct core *c)
{
	return (own(c)->installed.epoch && rows_durability(c) == DURABLE_EVERYWHERE &&
		strangers_are_out(c)) ||
	       ((c->desired.cluster.fences || c->cfg.disk_timeout_us) &&
		c->reconfig.durable_generation == c->desired.cluster.config_generation);
}

/*
 * Rule C1: all apply a configuration, or none. Its row is on our disk, and the command that wrote
 * it waits for no other disk, or somebody has begun. A lost coordinator leaves the row to the next.
 */
static bool is_agreed(const struct core *c)
{
	if (c->desired.cluster.regroups) /* rule J3 */
		return (all_know(c) || has_begun(c, c->desired.cluster.config_hash)) &&
		       regroup_is_our_turn(c);
	return own(c)->durable_digest == own(c)->intent_digest &&
	       (!is_open(c, &c->desired.cluster.request) ||
		has_begun(c, c->desired.cluster.config_hash));
}

static void tell_ready(struct core *c, uint64_t hash)
{
	if (own(c)->pending_hash == hash)
		return;
	own(c)->pending_hash = hash;
	todo(c, TODO_SEND | TODO_PLACE);
}

void operate_config_step(struct core *c)
{
	const struct cluster_intent *newest = regroup_agreed(c);

	if (c->desired.cluster.regroups && all_know(c))
		c->reconfig.durable_generation = c->desired.cluster.config_generation;
	if (!newest->config_hash || newest->config_hash == c->cfg.config_hash ||
	    newest->config_hash != c->reconfig.ready_hash)
		return;
	tell_ready(c, c->reconfig.ready_hash); /* whoever brought it */
	if (newest->config_generation == c->reconfig.reported_generation ||
	    (newest->config_hash == c->desired.cluster.config_hash && !is_agreed(c)))
		return;
	c->reconfig.reported_generation = newest->config_generation;
	struct core_action *a = core_act(c, CORE_ACTION_CONFIG);
	a->config.generation = newest->config_generation;
	a->config.hash = newest->config_hash;
}

void operate_config_ready(struct core *c, const struct core_event *event)
{
	uint64_t hash = event->config_ready.hash;

	if (hash && hash != c->reconfig.ready_hash)
		core_say(c, EVENT_CONFIG_READY, c->self, c->cfg.config_generation, hash);
	c->reconfig.ready_hash = hash;
	tell_ready(c, event->config_ready.given_up ? 0 : hash);
	c->reconfig.changes_members = event->config_ready.regroups;
	c->reconfig.changes_takeover = event->config_ready.fences;
	c->reconfig.removes = event->config_ready.removes;
	c->reconfig.reported_generation = 0;
	todo(c, TODO_SEND);
}

/* ---- nodes ---- */

static bool heard(const struct core *c, uint8_t node)
{
	return is_self(c, node) || (c->peers[node].heard && !c->peers[node].mismatch);
}

static void write_node(struct core *c, const struct request *r, uint8_t node, uint8_t wanted,
		       uint8_t power)
{
	const struct peer *p = &c->peers[node];

	c->desired.nodes[node] = (struct node_intent){
		.version = intent_next_version(c),
		.request = r->id,
		.incarnation = p->head.incarnation,
		.wanted = wanted,
		.power = power,
	};
	if (wanted == WANTED_ONLINE)
		detect_release(c, node);
	intent_changed(c);
}

/* What follows for the machines when they have left. */
static uint8_t power_of(uint8_t kind)
{
	if (kind == REQUEST_NODE_SHUTDOWN || kind == REQUEST_CLUSTER_SHUTDOWN)
		return POWER_SHUTDOWN;
	return kind == REQUEST_NODE_REBOOT || kind == REQUEST_CLUSTER_REBOOT ? POWER_REBOOT
									     : POWER_NONE;
}

static bool is_stopped(uint8_t mode)
{
	return mode == NODE_MODE_STOPPED || mode == NODE_MODE_STOPPING;
}

/* An order to leave would change nothing for `node`. One that was told to stay may not know yet. */
static bool is_leaving(const struct core *c, uint8_t node, uint8_t power)
{
	const struct node_intent *row = &c->desired.nodes[node];
	const struct vector_head *h = &c->peers[node].head;
	bool stays = row->version.epoch && row->incarnation == h->incarnation &&
		     row->wanted == WANTED_ONLINE && h->mode == NODE_MODE_STOPPING;

	return power == POWER_NONE && is_stopped(h->mode) && !stays;
}

/* Members where a group that is wanted runs, or from where it is on its way. */
static node_mask runs_on(const struct core *c, uint16_t group)
{
	node_mask on = 0;
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		uint8_t state = c->peers[n].groups[group].state;

		if (state == GROUP_STARTING || state == GROUP_ONLINE || state == GROUP_STOPPING)
			on |= node_bit(n);
	}
	return c->desired.groups[group].wanted == WANTED_ONLINE ? on : 0;
}

/* Rule O5: why a group that could go on without this node would not. */
static uint8_t price_of_leaving(const struct core *c, uint8_t node)
{
	node_mask staying = 0;
	unsigned int n;

	if (!node_mask_has(own(c)->installed.members, node) || place_leaves(c, node))
		return ANSWER_NONE;
	node_mask_for_each (n, own(c)->installed.members & ~node_bit(node))
		staying |= heard(c, (uint8_t)n) && !place_leaves(c, n) ? node_bit(n) : 0;
	bool needed = c->cfg.nodes[node].votes && !core_can_go_on(c, staying);
	bool stuck = fence_is_stuck(c);
	for (uint16_t g = 0; (needed || stuck) && g < c->cfg.n_groups; g++) {
		node_mask on = runs_on(c, g);
		bool stays = on & staying, moves = on && !stays && place_possible(c, g, staying);

		if (needed && (stays || moves))
			return ANSWER_NEEDED;
		if (stuck && moves)
			return ANSWER_UNPROVEN;
	}
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		if (node_mask_has(runs_on(c, g), node) && copies_old_in(c, g, staying))
			return ANSWER_OLD_COPY; /* it could run nowhere until that node is back */
	return ANSWER_NONE;
}

/* Rule O6. */
static bool has_other_permit(const struct core *c, uint8_t node)
{
	unsigned int n;

	node_mask_for_each (n, core_all(c) & ~node_bit(node))
		if (place_has_permit(c, n))
			return true;
	return false;
}

uint8_t operate_node_leave(struct core *c, const struct request *r)
{
	uint8_t power = power_of(r->kind), price;
	bool asks = r->value == VALUE_PERMIT;

	if (!heard(c, r->target) && !node_mask_has(detect_quarantined(c), r->target))
		return ANSWER_TARGET_DOWN;
	if (is_leaving(c, r->target, power) && (!asks || place_has_permit(c, r->target)))
		return ANSWER_NOTHING_TO_DO;
	if (asks && has_other_permit(c, r->target))
		return ANSWER_BUSY;
	price = r->force ? (uint8_t)ANSWER_NONE : price_of_leaving(c, r->target);
	if (price != ANSWER_NONE)
		return price;
	write_node(c, r, r->target, WANTED_OFFLINE, power);
	return ANSWER_NONE;
}

uint8_t operate_node_come(struct core *c, const struct request *r)
{
	bool quarantined = node_mask_has(detect_quarantined(c), r->target);
	struct node_intent *row = &c->desired.nodes[r->target];

	if (!heard(c, r->target) && !quarantined && r->value == VALUE_PERMIT &&
	    row->wanted == WANTED_OFFLINE) { /* rule O6: taken back from who does not return */
		row->version = intent_next_version(c);
		row->request = r->id;
		row->wanted = WANTED_ONLINE;
		intent_changed(c);
		return ANSWER_NONE;
	}
	if (!heard(c, r->target) && !quarantined)
		return ANSWER_TARGET_DOWN;
	if (!place_leaves(c, r->target) && !quarantined)
		return ANSWER_NOTHING_TO_DO;
	write_node(c, r, r->target, WANTED_ONLINE, POWER_NONE);
	return ANSWER_NONE;
}

/* Rule O3: all rows in one step, so that no candidate is left and nothing wanders. */
uint8_t operate_cluster_leave(struct core *c, const struct request *r)
{
	uint8_t power = power_of(r->kind);
	bool any = false;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		if (!heard(c, n) || is_leaving(c, n, power))
			continue;
		write_node(c, r, n, WANTED_OFFLINE, power);
		any = true;
	}
	return any ? ANSWER_NONE : ANSWER_NOTHING_TO_DO;
}

uint8_t operate_cluster_come(struct core *c, const struct request *r)
{
	bool any = false;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		if (!heard(c, n) || !place_leaves(c, n))
			continue;
		write_node(c, r, n, WANTED_ONLINE, POWER_NONE);
		any = true;
	}
	return any ? ANSWER_NONE : ANSWER_NOTHING_TO_DO;
}

/* A former coordinator wrote a row for this very command. */
bool operate_written(const struct core *c, const struct request *r)
{
	if (request_is(&c->desired.cluster.request, &r->id))
		return true;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (request_is(&c->desired.nodes[n].request, &r->id))
			return true;
	return false;
}
