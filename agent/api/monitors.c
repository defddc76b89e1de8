/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Monitors and exclusion rules of the status. */
#include "agent/api/internal.h"
#include "include/monitor.h"

#include <string.h>

void monitors_heard(struct api *api, const struct event *event, uint64_t wall_us)
{
	struct monitor_word *word;

	if ((event->id != EVENT_MONITOR_NORMAL && event->id != EVENT_MONITOR_CAUTION &&
	     event->id != EVENT_MONITOR_ERROR) ||
	    event->arg[0] >= api->host->config->n_monitors)
		return;
	word = &api->monitor_words[event->arg[0]];
	word->wall_us = wall_us;
	memcpy(word->text, event->text, sizeof word->text);
}

static const char *monitor_status(uint8_t status)
{
	static const char *const words[MONITOR_STATUS_COUNT_] = {
		[MONITOR_OFFLINE] = "Offline",	 [MONITOR_NORMAL] = "Normal",
		[MONITOR_CAUTION] = "Caution",	 [MONITOR_ERROR] = "Error",
		[MONITOR_SUSPENDED] = "Suspend", [MONITOR_UNUSED] = "Unused",
	};

	return status < MONITOR_STATUS_COUNT_ ? words[status] : "Unknown";
}

/* Of a node outside of the view nothing is known now. */
static const char *status_on(const struct core_monitor_info *info, unsigned int node)
{
	uint8_t status = info->on[node].status;

	return status == MONITOR_UNUSED ? "Unknown" : monitor_status(status);
}

/* Nothing is to be said of the monitor on this node but its status. */
static bool is_plain(const struct core_monitor_info *info, unsigned int node)
{
	const struct monitor_actual *on = &info->on[node];

	return !on->restarts && !on->failovers && !on->final &&
	       !node_mask_has(info->intent.failing | info->intent.suspended, node);
}

static json_t *server_json(const struct host *host, const struct core_monitor_info *info,
			   unsigned int node)
{
	const struct monitor_actual *on = &info->on[node];
	json_t *json = json_pack("{s:s, s:s}", "server", host->config->nodes[node].name, "status",
				 status_on(info, node));

	if (json && on->restarts)
		(void)json_object_set_new(json, "restarts", json_integer(on->restarts));
	if (json && on->failovers)
		(void)json_object_set_new(json, "failovers", json_integer(on->failovers));
	if (json && on->final)
		(void)json_object_set_new(json, "final", json_true());
	if (json && node_mask_has(info->intent.failing, node))
		(void)json_object_set_new(json, "failing", json_true());
	if (json && node_mask_has(info->intent.suspended, node))
		(void)json_object_set_new(json, "suspended", json_true());
	return json;
}

/* The monitor's status on most servers, which are left out: else a status would be megabytes. */
static const char *most_frequent(const struct core_monitor_info *info, node_mask nodes)
{
	unsigned int count[MONITOR_STATUS_COUNT_] = {0}, best = MONITOR_UNUSED, n;

	node_mask_for_each (n, nodes)
		if (info->on[n].status < MONITOR_STATUS_COUNT_ && is_plain(info, n))
			count[info->on[n].status]++;
	for (unsigned int i = 0; i < MONITOR_STATUS_COUNT_; i++)
		best = count[i] > count[best] ? i : best;
	return best == MONITOR_UNUSED ? "Unknown" : monitor_status((uint8_t)best);
}

static json_t *servers_json(const struct host *host, const struct core_monitor_info *info,
			    node_mask nodes, const char *elsewhere)
{
	json_t *servers = json_array();
	unsigned int n;

	node_mask_for_each (n, nodes)
		if (!is_plain(info, n) || strcmp(status_on(info, n), elsewhere) != 0)
			(void)json_array_append_new(servers, server_json(host, info, n));
	return servers;
}

/* null: all that host groups. */
static json_t *nodes_json(const struct config *config, node_mask nodes)
{
	node_mask hosting = 0;

	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].witness)
			hosting |= node_bit(n);
	return nodes == hosting ? json_null() : status_nodes(config, nodes);
}

static json_t *statistics_json(const struct api *api, uint16_t m)
{
	const struct monitor_word *word = &api->monitor_words[m];
	struct monitor_stats s;

	if (!node_mask_has(api->host->config->monitors[m].nodes, api->host->self) || !api->monitors)
		return json_null();
	monitor_stats(api->monitors, m, &s);
	if (s.checks == 0 && word->wall_us == 0)
		return json_null();
	return status_json(statistics, .checks = s.checks, .failures = s.failures,
			   .timeouts = s.timeouts, .last_us = s.last_us, .mean_us = s.mean_us,
			   .p99_us = s.p99_us, .max_us = s.max_us, .text = word->text,
			   .last_wall_us = word->wall_us ? word->wall_us : STATUS_NONE);
}

static const char *recovery_name(const struct config *config, const struct monitor_config *monitor)
{
	switch ((enum recovery_target)monitor->recovery) {
	case RECOVER_RESOURCE:
		return config->resources[monitor->target].name;
	case RECOVER_GROUP:
		return config->groups[monitor->target].name;
	case RECOVER_NODE:
		return "server";
	case RECOVER_NOTHING:
	default:
		return NULL;
	}
}

/* Who has left in good order checks nothing. */
static void add_left(const struct api *api, node_mask nodes, struct core_monitor_info *info)
{
	unsigned int n;

	node_mask_for_each (n, nodes)
		if (info->on[n].status == MONITOR_UNUSED && api->facts->nodes[n].state == PEER_LEFT)
			info->on[n].status = MONITOR_OFFLINE;
}

json_t *status_monitor(struct api *api, size_t index, ha_time)
{
	uint16_t m = (uint16_t)index;
	const struct monitor_config *config = &api->host->config->monitors[m];
	struct core_monitor_info info;
	const char *elsewhere;

	if (m == 0 && api->monitors)
		monitor_stats_refresh(api->monitors); /* for who looks again */
	core_monitor_info(api->host->core, m, &info);
	add_left(api, config->nodes, &info);
	elsewhere = most_frequent(&info, config->nodes);
	return status_json(
		monitor, .name = config->name, .type = config_monitor_type_to_string(config->type),
		.comment = config->comment,
		.status = status_knows_all(api) ? monitor_status(info.status) : "Unknown",
		.critical = config->critical, .recovery = recovery_name(api->host->config, config),
		.nodes = nodes_json(api->host->config, config->nodes),
		.servers = servers_json(api->host, &info, config->nodes, elsewhere),
		.elsewhere = elsewhere, .statistics = statistics_json(api, m));
}

/* ---- exclusion rules ---- */

json_t *status_exclusion(struct api *api, size_t index, ha_time)
{
	const struct config *config = api->host->config;
	const struct exclusion_config *rule = &config->exclusions[index];
	json_t *groups = json_array();

	for (uint16_t g = 0; g < config->n_groups; g++)
		if (rule->groups[g / 8] & 1U << g % 8)
			(void)json_array_append_new(groups, json_string(config->groups[g].name));
	return status_json(exclusion, .name = rule->name,
			   .kind = rule->absolute ? "absolute" : "normal", .groups = groups);
}
