/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks for nested or identical mount points in different groups (rule G31). */
#include "lib/config/internal.h"

#include <string.h>

static bool groups_can_share_node(const struct config *config, uint16_t a, uint16_t b)
{
	for (uint8_t x = 0; x < config->n_exclusions; x++) {
		const struct exclusion_config *rule = &config->exclusions[x];

		if (rule->absolute && exclusion_has_group(rule, a) && exclusion_has_group(rule, b))
			return false;
	}
	return group_node_mask(&config->groups[a]) & group_node_mask(&config->groups[b]);
}

/*
 * Returns true if `group` is colocated with `other` and always stops before `other` does (rule
 * G21).
 */
static bool group_runs_only_with_group(const struct config *config, uint16_t group, uint16_t other)
{
	bool colocated[GROUPS_MAX] = {false}, again = true;

	colocated[group] = true;
	while (again) {
		again = false;
		for (uint16_t g = 0; g < config->n_groups; g++) {
			const struct group_config *at = &config->groups[g];

			if (!colocated[g] || !at->start_same_node || at->start_wait_continue)
				continue;
			for (uint8_t k = 0; k < at->n_start_after; k++) {
				again |= !colocated[at->start_after[k]];
				colocated[at->start_after[k]] = true;
			}
		}
	}
	return colocated[other];
}

static void check_mount_point_conflict(const struct config *config, const struct config_mounts *m,
				       uint16_t inner, uint16_t outer, struct config_report *report)
{
	const struct resource_config *r = &config->resources[inner];
	const struct resource_config *outer_resource = &config->resources[outer];
	bool same = strcmp(m->path[inner], m->path[outer]) == 0;

	if (same && r->group == outer_resource->group && inner > outer)
		config_error(report, CONFIG_RESOURCE, r, "resource \"%s\" has the same mount_point",
			     outer_resource->name);
	if (r->group == outer_resource->group ||
	    !groups_can_share_node(config, r->group, outer_resource->group))
		return;
	if (same && inner > outer)
		config_error(report, CONFIG_RESOURCE, r,
			     "resource \"%s\" of group \"%s\" has the same mount_point. Choose "
			     "another one, or keep the groups on different nodes (exclusions)",
			     outer_resource->name, config->groups[outer_resource->group].name);
	if (config_path_is_inside(m->path[inner], m->path[outer]) &&
	    !group_runs_only_with_group(config, r->group, outer_resource->group))
		config_error(
			report, CONFIG_RESOURCE, r,
			"%.100s is on the file system of group \"%s\" (resource \"%s\"), which "
			"can be on another node. Put both in one group, or set start_after = "
			"\"%s\" and start_after_same_node = true",
			m->path[inner], config->groups[outer_resource->group].name,
			outer_resource->name, config->groups[outer_resource->group].name);
}

void config_check_mounts(const struct config *config, struct config_report *report)
{
	_cleanup_(config_free_mounts) struct config_mounts *m = config_collect_mounts(config);

	for (uint16_t i = 0; m && i < config->n_resources; i++)
		for (uint16_t k = 0; m->path[i] && k < config->n_resources; k++)
			if (k != i && m->path[k])
				check_mount_point_conflict(config, m, i, k, report);
}
