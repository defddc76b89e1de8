/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_LOOK_H
#define HF_TEST_STORY_LOOK_H

/*
 * Queries of the state that node `at` reports, returned by value. They implement expressions such
 * as `n0.g1.state` in scenarios.
 */
#include "tests/unit/core_fixture.h"

static inline struct core_self_info self_at(const struct world *w, uint8_t at)
{
	struct core_self_info info;

	core_get_self_info(w->core[at], w->now, &info);
	return info;
}

static inline struct core_cluster_info cluster_at(const struct world *w, uint8_t at)
{
	struct core_cluster_info info;

	core_get_cluster_info(w->core[at], w->now, &info);
	return info;
}

static inline struct core_disk_info disk_at(const struct world *w, uint8_t at)
{
	struct core_disk_info info;

	core_get_disk_info(w->core[at], w->now, &info);
	return info;
}

static inline struct core_peer_info peer_at(const struct world *w, uint8_t at, uint8_t node)
{
	struct core_peer_info info;

	core_get_peer_info(w->core[at], node, w->now, &info);
	return info;
}

static inline struct core_fence_info fence_at(const struct world *w, uint8_t at, uint8_t node)
{
	struct core_fence_info info;

	core_get_fence_info(w->core[at], node, w->now, &info);
	return info;
}

static inline struct core_group_info group_at(const struct world *w, uint8_t at, uint16_t group)
{
	struct core_group_info info;

	core_get_group_info(w->core[at], group, w->now, &info);
	return info;
}

static inline struct core_monitor_info monitor_at(const struct world *w, uint8_t at,
						  uint16_t monitor)
{
	struct core_monitor_info info;

	core_get_monitor_info(w->core[at], monitor, &info);
	return info;
}

static inline struct core_volume_info volume_at(const struct world *w, uint8_t at, uint8_t volume)
{
	struct core_volume_info info;

	core_get_volume_info(w->core[at], volume, &info);
	return info;
}

static inline enum resource_state resource_at(const struct world *w, uint8_t at, uint16_t resource)
{
	return core_get_resource_state(w->core[at], resource, at);
}

/* Returns the first running node that considers itself the coordinator, or fails the test. */
static inline uint8_t coordinator(const struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++)
		if (!w->dead[i] && !w->frozen[i] && self_at(w, i).view.epoch &&
		    self_at(w, i).view.coordinator == i)
			return i;
	fail_msg("no coordinator");
	return 0;
}

static inline uint8_t first_running(const struct world *w)
{
	uint8_t i = 0;

	while (w->dead[i] || w->frozen[i])
		i++;
	return i;
}

static inline node_mask all_nodes(const struct world *w)
{
	return (node_mask)(node_bit(w->n) - 1);
}

#endif
