/* SPDX-License-Identifier: GPL-3.0-or-later */
/* File systems of different groups that are mounted in one another, or in one place (rule G31). */
#include "config/internal.h"

#include <string.h>

static bool share_a_node(const struct config *config, uint16_t a, uint16_t b)
{
	for (uint8_t x = 0; x < config->n_exclusions; x++) {
		const struct exclusion_config *rule = &config->exclusions[x];

		if (rule->absolute && rule_has(rule, a) && rule_has(rule, b))
			return false;
	}
	return nodes_of(&config->groups[a]) & nodes_of(&config->groups[b]);
}

/* Rule G21: it runs only where the other one does, and stops before it. */
static bool follows(const struct config *config, uint16_t group, uint16_t other)
{
	bool with[GROUPS_MAX] = {false}, again = true;

	with[group] = true;
	while (again) {
		again = false;
		for (uint16_t g = 0; g < config->n_groups; g++) {
			const struct group_config *at = &config->groups[g];

			if (!with[g] || !at->start_same_node || at->start_wait_continue)
				continue;
			for (uint8_t k = 0; k < at->n_start_after; k++) {
				again |= !with[at->start_after[k]];
				with[at->start_after[k]] = true;
			}
		}
	}
	return with[other];
}

static void check_pair(const struct config *config, const struct config_mounts *m, uint16_t inner,
		       uint16_t outer, struct config_report *report)
{
	const struct resource_config *r = &config->resources[inner];
	const struct resource_config *around = &config->resources[outer];
	bool same = strcmp(m->path[inner], m->path[outer]) == 0;

	if (same && r->group == around->group && inner > outer)
		config_error(report, CONFIG_RESOURCE, r, "resource \"%s\" has the same mount_point",
			     around->name);
	if (r->group == around->group || !share_a_node(config, r->group, around->group))
		return;
	if (same && inner > outer)
		config_error(report, CONFIG_RESOURCE, r,
			     "resource \"%s\" of group \"%s\" has the same mount_point. Choose "
			     "another one, or keep the groups on different nodes (exclusions)",
			     around->name, config->groups[around->group].name);
	if (config_is_inside(m->path[inner], m->path[outer]) &&
	    !follows(config, r->group, around->group))
		config_error(
			report, CONFIG_RESOURCE, r,
			"%.100s is on the file system of group \"%s\" (resource \"%s\"), which "
			"can be on another node. Put both in one group, or set start_after = "
			"\"%s\" and start_after_same_node = true",
			m->path[inner], config->groups[around->group].name, around->name,
			config->groups[around->group].name);
}

void config_check_mounts(const struct config *config, struct config_report *report)
{
	_cleanup_(config_free_mounts) struct config_mounts *m = config_find_mounts(config);

	for (uint16_t i = 0; m && i < config->n_resources; i++)
		for (uint16_t k = 0; m->path[i] && k < config->n_resources; k++)
			if (k != i && m->path[k])
				check_pair(config, m, i, k, report);
}
