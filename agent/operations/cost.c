/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/operations/cost.h"

#include "lib/util/parse.h"

#define NOTICEABLE_US (50 * USEC_PER_MSEC)

static bool adds_watchdog(const struct config *from, const struct config *to)
{
	return to->watchdog.device && !from->watchdog.device;
}

static bool switches_to_fencing(const struct config *from, const struct config *to)
{
	return to->takeover == TAKEOVER_FENCE && from->takeover != TAKEOVER_FENCE;
}

static uint64_t get_takeover_us(const struct config *config, uint16_t group)
{
	struct config_failover_times times;

	config_compute_failover_times(config, &times);
	return config_group_takeover_time(config, group, &times).typical_us;
}

/* Names the group that loses most. */
static json_t *describe_added_time(const struct config *from, const struct config *to)
{
	uint64_t most_us = NOTICEABLE_US;
	const char *group = NULL;

	for (uint16_t g = 0; g < to->n_groups; g++) {
		int before = config_find_group(from, to->groups[g].name);

		if (before < 0 ||
		    get_takeover_us(to, g) <= get_takeover_us(from, (uint16_t)before) + most_us)
			continue;
		most_us = get_takeover_us(to, g) - get_takeover_us(from, (uint16_t)before);
		group = to->groups[g].name;
	}
	if (!group)
		return json_string(
			"this adds 0 s to the failover from a node that stops responding");
	return json_sprintf("this adds about %.1f s to the failover of group %s from a node that "
			    "stops responding",
			    (double)most_us / USEC_PER_SEC, group);
}

json_t *cost_describe_new_protections(const struct config *from, const struct config *to)
{
	json_t *lines = json_array();
	char time[DURATION_STRLEN];

	if (!adds_watchdog(from, to) && !switches_to_fencing(from, to) &&
	    to->fencing.n_devices <= from->fencing.n_devices && to->n_links <= from->n_links)
		return lines;
	(void)json_array_append_new(lines, describe_added_time(from, to));
	if (switches_to_fencing(from, to))
		(void)json_array_append_new(
			lines, json_string("if a node fails together with its fence devices, the "
					   "failover waits for 'holdfast fence confirm'"));
	if (to->fencing.n_devices > from->fencing.n_devices && to->takeover != TAKEOVER_FENCE &&
	    !config_has_group_needing_fencing(to))
		(void)json_array_append_new(
			lines,
			json_string("takeover is still \"lease\". To make failovers wait for "
				    "fencing: holdfast set cluster takeover=fence"));
	if (adds_watchdog(from, to))
		(void)json_array_append_new(
			lines, json_sprintf("a node whose holdfastd hangs for %s is reset",
					    format_duration(time, to->watchdog.timeout_us)));
	return lines;
}
