/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Counts the restarts of a group on this node against one limit, whether a resource has exited, a
 * start has failed or a monitor has found an error (G18a).
 */
#include "agent/core/state.h"

/* Whether a monitor has restarted the group, and has not yet been healthy for long (M4). */
static bool has_suspicious_monitor(const struct core *c, uint16_t group)
{
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++) {
		const struct core_monitor_config *cfg = &c->cfg.monitors[i];
		const struct monitor *m = &c->monitors.entries[i];

		if (!m->run || !m->restarts)
			continue;
		if (cfg->recovery == RECOVER_GROUP && cfg->target == group)
			return true;
		if (cfg->recovery == RECOVER_RESOURCE &&
		    c->cfg.resources[cfg->target].group == group)
			return true;
	}
	return false;
}

uint8_t restart_limit_used(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];
	ha_time since = ha_time_max(g->since, g->restarted_at);

	if (g->state != GROUP_ONLINE || !c->cfg.failure_expiry_us ||
	    ha_time_since(c->now, since) < c->cfg.failure_expiry_us)
		return g->restarts;
	/* A check may need longer than `failure_expiry` to notice that the service hangs again. */
	return has_suspicious_monitor(c, group) ? g->restarts : 0;
}

bool restart_limit_take(struct core *c, uint16_t group)
{
	const struct core_group_config *cfg = &c->cfg.groups[group];
	struct group *g = &c->groups.entries[group];
	uint8_t used = restart_limit_used(c, group);

	if (!cfg->limits_restarts || used >= cfg->restarts)
		return false;
	g->restarts = (uint8_t)(used + 1);
	g->restarted_at = c->now;
	return true;
}

/*
 * Whether the last restart of the group is still in progress, and began while this instance of the
 * resource ran. One failure often ends several units of a service, and must count only once.
 */
static bool is_part_of_last_restart(const struct core *c, uint16_t resource)
{
	const struct group *g = &c->groups.entries[c->cfg.resources[resource].group];

	if (!g->restarts || !ha_time_before(c->groups.resources[resource].started, g->restarted_at))
		return false;
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		const struct resource *other = &c->groups.resources[i];

		if (i != resource && !other->stop && other->state != RESOURCE_ONLINE)
			return true;
	}
	return false;
}

bool restart_limit_take_for_exit(struct core *c, uint16_t resource)
{
	return is_part_of_last_restart(c, resource) ||
	       restart_limit_take(c, c->cfg.resources[resource].group);
}
