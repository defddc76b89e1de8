/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/api/busy.h"

#include "agent/api/command.h"
#include "util/clock.h"

bool busy_possible(const struct verdict_facts *f)
{
	return f->quorate && !f->suspended;
}

/* It stays as it is until a person does something. */
static bool is_given_up(const struct verdict_group *g)
{
	return g->failed || g->state == GROUP_STOP_FAILED ||
	       (g->state == GROUP_OFFLINE && group_block_is_error((enum group_block)g->blocked));
}

/* What a silent node said last of its groups is history. */
static bool is_known(const struct verdict_facts *f, const struct verdict_group *g)
{
	return g->state != GROUP_UNKNOWN &&
	       (g->current >= f->n_nodes ||
		(f->nodes[g->current].member && f->nodes[g->current].state != PEER_SILENT));
}

/*
 * Between what is wanted and what is. A group that is down and has no owner is on its way only for
 * the moment in which one is chosen; after that it waits for a server, a proof or a person.
 */
static bool is_between(const struct verdict_facts *f, const struct verdict_group *g)
{
	bool up = g->state == GROUP_ONLINE;

	if (is_given_up(g) || !is_known(f, g))
		return false;
	if (g->state == GROUP_STARTING || g->state == GROUP_STOPPING)
		return true;
	if (!g->wanted)
		return up;
	return up ? g->owner != g->current : g->owner != NODE_NONE;
}

bool busy_group(const struct verdict_facts *f, uint16_t group)
{
	const struct verdict_group *g = &f->groups[group];

	/* Who waits for another group is on its way if that one is. */
	for (uint16_t n = 0; n < f->n_groups && g->waits_for < f->n_groups && !is_given_up(g); n++)
		g = &f->groups[g->waits_for];
	return busy_possible(f) && g->blocked == GROUP_BLOCK_NONE && is_between(f, g);
}

/* A node that cannot leave, since a group there does not stop, is not busy: it needs a person. */
bool busy_node(const struct verdict_facts *f, uint8_t node)
{
	for (uint16_t g = 0; g < f->n_groups && f->nodes[node].changing; g++)
		if (f->groups[g].current == node && is_given_up(&f->groups[g]))
			return false;
	return f->nodes[node].changing;
}

bool command_stands_by(const struct host *host, uint16_t group)
{
	struct core_self_info self;
	unsigned int n;

	core_self_info(host->core, clock_boot(), &self);
	node_mask_for_each (n, self.view.members) {
		for (uint16_t i = 0; i < host->config->n_resources; i++)
			if (host->config->resources[i].group == group &&
			    core_resource_state(host->core, i, (uint8_t)n) == RESOURCE_STANDBY)
				return true;
	}
	return false;
}
