/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What this node writes to its disk, and when (rules P1 to P4). */
#include "core/internal.h"

#include <string.h>

/* How far ahead the reserve should be (rule P2). */
static uint64_t reserve_goal(const struct core *c)
{
	return c->membership.highest_epoch + EPOCH_BLOCK;
}

/* Rule B12: what half of the votes decides is durable when the other half can read it, too. For
 * that it is enough that its coordinator has written it. Rule J4: nobody changes over before. */
static uint64_t durable_digest(const struct core *c)
{
	bool half = c->cfg.disk_timeout_us && is_coordinator(c) &&
		    !core_majority(c, own(c)->installed.members);

	if (hold_outlives_halves(c))
		return 0;
	return half ? c->qdisk.digest : c->persist.digest;
}

void persist_step(struct core *c)
{
	own(c)->durable_digest = durable_digest(c);
	if (c->membership.highest_epoch + EPOCH_BLOCK / 2 > c->persist.epoch_reserve &&
	    c->membership.highest_epoch + EPOCH_BLOCK / 2 > c->persist.reserve_in_flight)
		todo(c, TODO_PERSIST);
	ratio_lower_lease_max(c);
	if (!todo_is(c, TODO_PERSIST) || c->persist.busy ||
	    !ha_time_reached(c->persist.retry_at, c->now))
		return;
	todo_done(c, TODO_PERSIST);
	c->persist.busy = true;
	c->persist.generation_in_flight = ++c->persist.generation;
	c->persist.reserve_in_flight = reserve_goal(c);
	ratio_persist_begun(c);
	c->persist.digest_in_flight = own(c)->intent_digest;
	c->persist.incarnation_in_flight = own(c)->incarnation;
	c->arbiter.pair.stop_mark_in_flight = c->arbiter.pair.stop_mark;
	c->arbiter.pair.stop_mark_stored &= c->arbiter.pair.stop_mark;
	core_act(c, CORE_ACTION_PERSIST);
}

static void store_failed(struct core *c, int error)
{
	todo(c, TODO_PERSIST);
	c->persist.retry_at = ha_time_add(c->now, STORE_RETRY_US);
	c->persist.reserve_in_flight = 0;
	if (!own(c)->store_failed)
		core_say(c, EVENT_STORE_FAILED, c->self, (uint64_t)-error);
	own(c)->store_failed = true;
}

void persist_done(struct core *c, uint64_t generation, int result)
{
	if (!c->persist.busy || generation != c->persist.generation_in_flight)
		return;
	c->persist.busy = false;
	if (result < 0) {
		store_failed(c, result);
		return;
	}
	if (own(c)->store_failed)
		core_say(c, EVENT_STORE_RECOVERED, c->self);
	own(c)->store_failed = false;
	c->persist.epoch_reserve = c->persist.reserve_in_flight;
	c->persist.digest = c->persist.digest_in_flight;
	c->arbiter.pair.stop_mark_stored = c->arbiter.pair.stop_mark_in_flight;
	c->persist.lease_max_us = c->persist.lease_max_in_flight;
	if (c->persist.incarnation_in_flight == own(c)->incarnation &&
	    !c->node.incarnation_stored) {
		c->node.incarnation_stored = true;
		c->heartbeat.next_at = c->now;
	}
	todo(c, TODO_PLACE);
}

/* What this node may have forgotten it does not write down as if it knew it (rule U11). */
static void write_volumes(const struct core *c, struct durable_state *ret)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++) {
		struct volume_row *row = &ret->volumes[ret->n_volumes];

		if (c->replicas.entries[v].doubt)
			continue;
		memcpy(row->name, c->cfg.volumes[v].name, NAME_SIZE);
		row->id = c->cfg.volumes[v].id;
		row->intent = c->desired.volumes[v];
		ret->n_volumes++;
	}
	for (uint16_t i = 0; i < c->replicas.n_retired && ret->n_volumes < VOLUMES_MAX; i++)
		ret->volumes[ret->n_volumes++] = c->replicas.retired[i];
}

void core_durable(const struct core *c, struct durable_state *ret)
{
	memset(ret, 0, sizeof *ret);
	ret->generation = c->persist.generation_in_flight;
	ret->incarnation = c->persist.incarnation_in_flight;
	ret->epoch_reserve = c->persist.reserve_in_flight;
	ret->lease_max_us = c->persist.lease_max_in_flight;
	ret->forgetful = own(c)->forgetful;
	ret->cluster = c->desired.cluster;
	ret->ratio_left_us = ratio_left_us(c, c->now);
	ret->n_groups = c->cfg.n_groups;
	ret->n_nodes = c->cfg.n_nodes;
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		memcpy(ret->group_names[g], c->cfg.groups[g].name, NAME_SIZE);
	ret->n_resources = c->cfg.n_resources;
	for (uint16_t i = 0; i < c->cfg.n_resources; i++) {
		memcpy(ret->resource_names[i], c->cfg.resources[i].name, NAME_SIZE);
		ret->resource_groups[i] = c->cfg.resources[i].group;
	}
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		memcpy(ret->node_names[n], c->cfg.nodes[n].name, NAME_SIZE);
		ret->known[n] = is_self(c, n) ? 0 : c->peers[n].known;
		ret->known_stamp[n] = c->peers[n].known_stamp;
		ret->known_blank[n] =
			is_self(c, n) ? c->arbiter.pair.stop_mark_in_flight : c->peers[n].blank;
	}
	memcpy(ret->group_intents, c->desired.groups, sizeof c->desired.groups);
	memcpy(ret->node_intents, c->desired.nodes, sizeof c->desired.nodes);
	ret->n_monitors = c->cfg.n_monitors;
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		memcpy(ret->monitor_names[i], c->cfg.monitors[i].name, NAME_SIZE);
	memcpy(ret->monitor_intents, c->desired.monitors, sizeof c->desired.monitors);
	write_volumes(c, ret);
}
