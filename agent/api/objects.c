/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Servers, groups and resources of the status, with the state words of CLUSTERPRO's displays. */
#include "agent/api/internal.h"
#include "include/resource.h"
#include "agent/machine/kernel.h"

#include "util/clock.h"

json_t *status_nodes(const struct config *config, node_mask nodes)
{
	json_t *names = json_array();
	unsigned int n;

	node_mask_for_each (n, nodes)
		if (n < config->n_nodes)
			(void)json_array_append_new(names, json_string(config->nodes[n].name));
	return names;
}

/* ---- servers ---- */

static const char *link_status(bool used, bool up)
{
	return !used ? "Unused" : up ? "Normal" : "Error";
}

static json_t *link_json(struct api *api, uint8_t peer, uint8_t link,
			 const struct core_peer_info *info)
{
	const struct config *config = api->host->config;
	const struct sockaddr_storage *ours = &config->nodes[api->host->self].link[link];
	const struct sockaddr_storage *theirs = &config->nodes[peer].link[link];
	bool used = ours->ss_family != AF_UNSPEC && theirs->ss_family != AF_UNSPEC;
	uint8_t bit = (uint8_t)(1U << link);
	char own_text[INET6_ADDRSTRLEN], peer_text[INET6_ADDRSTRLEN];
	struct hb_link_stats s;
	uint64_t silent_ms = STATUS_NONE, heard_us = 0;

	hb_lan_link_stats(api->lan, peer, link, &s);
	if (s.last_heard.us)
		silent_ms = ha_time_since(clock_boot(), s.last_heard) / USEC_PER_MSEC;
	if (s.heard_since.us)
		heard_us = ha_time_since(clock_boot(), s.heard_since);
	return status_json(link, .link = link, .address = config_link_text(ours, own_text),
			   .peer_address = config_link_text(theirs, peer_text), .open = s.open,
			   .status = link_status(used, (info->paths & bit) != 0),
			   .last_heard_ms = silent_ms, .sent = s.sent, .received = s.received,
			   .lost = s.lost, .late = s.late, .gap_us_max = s.gap_us_max,
			   .heard_us = heard_us, .duplicate = s.duplicate,
			   .send_errors = s.send_errors, .rtt_us_p50 = s.rtt_us_p50,
			   .rtt_us_p99 = s.rtt_us_p99, .rtt_us_max = s.rtt_us_max,
			   .kernel_status = link_status(used && info->kernel_known,
							(info->kernel_paths & bit) != 0),
			   .kernel_probes = s.probes, .kernel_answers = s.answers);
}

static json_t *links_json(struct api *api, uint8_t node, const struct core_peer_info *info)
{
	json_t *links = json_array();

	if (node == api->host->self)
		return links;
	for (uint8_t k = 0; k < api->host->config->n_links; k++)
		(void)json_array_append_new(links, link_json(api, node, k, info));
	return links;
}

/* Whom `node` hears on which links, by its newest word. */
static json_t *paths_json(const struct host *host, uint8_t node)
{
	json_t *paths = json_object();

	for (uint8_t to = 0; to < host->config->n_nodes; to++) {
		uint8_t mask = core_paths(host->core, node, to);
		json_t *links = json_array();

		for (uint8_t k = 0; k < host->config->n_links; k++)
			if (mask & 1U << k)
				(void)json_array_append_new(links, json_integer(k));
		if (to == node || !mask)
			json_decref(links);
		else
			(void)json_object_set_new(paths, host->config->nodes[to].name, links);
	}
	return paths;
}

static const char *member_status(const struct core_peer_info *info, bool links_ok)
{
	static const char *const words[NODE_MODE_COUNT_] = {
		[NODE_MODE_UNKNOWN] = "Unknown",
		[NODE_MODE_STARTING] = "Online Pending",
		[NODE_MODE_STOPPING] = "Offline Pending",
		[NODE_MODE_STOPPED] = "Offline",
		[NODE_MODE_ONLINE] = "Online",
	};

	if (info->mode == NODE_MODE_ONLINE && !links_ok)
		return "Caution";
	return info->mode < NODE_MODE_COUNT_ ? words[info->mode] : "Unknown";
}

static const char *server_status(const struct core_peer_info *info, bool links_ok)
{
	static const char *const words[PEER_STATE_COUNT_] = {
		[PEER_UNKNOWN] = "Unknown",  [PEER_HEARD] = "Caution",
		[PEER_SILENT] = "Offline",   [PEER_LEFT] = "Offline",
		[PEER_ISOLATED] = "Caution", [PEER_QUARANTINED] = "Caution",
		[PEER_MISMATCH] = "Caution", [PEER_STALLED] = "Caution",
	};

	if (info->phase != info->mode)
		return info->phase == NODE_MODE_STARTING ? "Online Pending" : "Offline Pending";
	if (info->state == PEER_MEMBER)
		return member_status(info, links_ok);
	if (info->state == PEER_HEARD && info->mode != NODE_MODE_ONLINE) /* else it is kept out */
		return info->mode == NODE_MODE_STOPPED ? "Offline" : "Online Pending";
	return info->state < PEER_STATE_COUNT_ ? words[info->state] : "Unknown";
}

/* The monitors that are in error on `node`; or only those that keep groups away from it. */
static json_t *monitors_in_error(const struct api *api, uint8_t node, bool keep_away)
{
	json_t *names = json_array();

	for (uint16_t m = 0; m < api->facts->n_monitors; m++) {
		const struct verdict_monitor *monitor = &api->facts->monitors[m];

		if (node_mask_has(monitor->in_error, node) &&
		    (!keep_away || monitor->critical || monitor->gate == GATE_REQUIRED))
			(void)json_array_append_new(names, json_string(monitor->name));
	}
	return names;
}

/* No link between `node` and this node is down. */
static bool links_ok(const struct verdict_facts *facts, uint8_t node)
{
	return facts->nodes[node].links_down[facts->self] == 0;
}

/* The quorum disk, shown as a heartbeat: whether this node can use it, or another one does. */
static const char *disk_status(const struct api *api, uint8_t node)
{
	const struct verdict_facts *facts = api->facts;
	bool works = facts->disk.state == DISK_STATE_WORKS;

	if (facts->disk.state == DISK_STATE_NONE)
		return NULL;
	if (node != facts->self && !works)
		return "Unknown";
	if (facts->disk.state == DISK_STATE_STARTING)
		return "Unknown";
	return node == facts->self ? link_status(true, works)
				   : link_status(true, facts->nodes[node].on_disk);
}

json_t *status_server(struct api *api, size_t index, ha_time now)
{
	const struct host *host = api->host;
	const struct node_config *config = config_node(host->config, index);
	uint8_t n = (uint8_t)(config - host->config->nodes);
	struct core_peer_info info;
	bool cut_off = api->facts->nodes[n].cut_off; /* which is not silence, nor well */
	bool heard, stalled;

	core_peer_info(host->core, n, now, &info);
	heard = n != host->self && info.state != PEER_UNKNOWN;
	stalled = info.state == PEER_STALLED && info.stalled_us;
	return status_json(
		server, .name = config->name, .id = n, .self = n == host->self,
		.votes = config->votes, .hosts = !config->witness,
		.status = cut_off ? "Caution" : server_status(&info, links_ok(api->facts, n)),
		.state = cut_off ? "cut-off" : peer_state_to_string((enum peer_state)info.state),
		.mode = node_mode_to_string((enum node_mode)info.phase),
		.incarnation = info.incarnation,
		.silence_us = heard ? info.silence_us : STATUS_NONE,
		.stalled_us = stalled ? info.stalled_us : STATUS_NONE,
		.kernel_rtt_us =
			info.kernel_known && info.kernel_rtt_us ? info.kernel_rtt_us : STATUS_NONE,
		.quarantine_us = info.quarantine_us, .config_differs = info.config_differs,
		.disk_status = disk_status(api, n), .grants_us = info.grants_us,
		.permit = info.permit, .proof = proof_to_string((enum proof)info.proof),
		.hears = status_nodes(host->config, info.hears), .paths = paths_json(host, n),
		.monitors_in_error = monitors_in_error(api, n, false),
		.critical_in_error = monitors_in_error(api, n, true),
		.links = links_json(api, n, &info));
}

/* ---- groups ---- */

/* Wanted, and down until a person does something about a failure. */
static bool given_up(const struct core_group_info *info)
{
	return info->failed || (info->state == GROUP_OFFLINE &&
				group_block_is_error((enum group_block)info->blocked));
}

/* What an absent node said last is history: nothing is known of it now. Without a quorum for
 * the next one, the view still has those who are silent. */
static bool state_known(const struct api *api, uint8_t node)
{
	const struct verdict_node *fact = &api->facts->nodes[node];

	return node == api->host->self || (fact->member && fact->state != PEER_SILENT);
}

/* Who has left and is not heard may have come back where we do not hear him. */
static bool is_known_stopped(const struct api *api, uint8_t node)
{
	return api->facts->nodes[node].state == PEER_LEFT &&
	       (node == api->host->self || core_paths(api->host->core, api->host->self, node));
}

bool status_knows_all(const struct api *api)
{
	for (uint8_t n = 0; n < api->host->config->n_nodes && !api->facts->quorate; n++)
		if (!api->host->config->nodes[n].removed && !is_known_stopped(api, n))
			return false;
	return true;
}

/* The group's service by the facts, but with `info`, which is newer than they are. */
static enum group_service group_service(const struct api *api, uint16_t g,
					const struct core_group_info *info)
{
	struct verdict_group fact = api->facts->groups[g];

	*(struct core_group_info *)&fact = *info;
	return service_of(api->facts, &fact);
}

static const char *group_status(const struct api *api, const struct core_group_info *info)
{
	static const char *const words[GROUP_STATE_COUNT_] = {
		[GROUP_OFFLINE] = "Offline",   [GROUP_STARTING] = "Online Pending",
		[GROUP_ONLINE] = "Online",     [GROUP_STOPPING] = "Offline Pending",
		[GROUP_STOP_FAILED] = "Error", [GROUP_UNKNOWN] = "Unknown",
	};

	if (given_up(info))
		return "Error";
	if (info->current != NODE_NONE && !state_known(api, info->current))
		return "Unknown";
	if (info->state == GROUP_OFFLINE && !status_knows_all(api))
		return "Unknown";
	return info->state < GROUP_STATE_COUNT_ ? words[info->state] : "Unknown";
}

static json_t *resource_names(const struct host *host, uint16_t group)
{
	json_t *names = json_array();

	for (uint16_t i = 0; i < host->config->n_resources; i++)
		if (host->config->resources[i].group == group)
			(void)json_array_append_new(names,
						    json_string(host->config->resources[i].name));
	return names;
}

static json_t *group_names(const struct host *host, const uint16_t *groups, uint8_t n)
{
	json_t *names = json_array();

	for (uint8_t i = 0; i < n; i++)
		(void)json_array_append_new(names,
					    json_string(host->config->groups[groups[i]].name));
	return names;
}

static json_t *exclusion_names(const struct host *host, uint16_t group)
{
	json_t *names = json_array();

	for (uint8_t i = 0; i < host->config->n_exclusions; i++) {
		const struct exclusion_config *rule = &host->config->exclusions[i];

		if (rule->groups[group / 8] & 1U << group % 8)
			(void)json_array_append_new(names, json_string(rule->name));
	}
	return names;
}

static const char *waits_for(const struct host *host, const struct core_group_info *info)
{
	return info->waits_for < host->config->n_groups ? host->config->groups[info->waits_for].name
							: NULL;
}

static json_t *blocked_json(const struct host *host, const struct core_group_info *info)
{
	enum group_block block = (enum group_block)info->blocked;
	const char *other =
		block == GROUP_BLOCK_ANSWERED ? info->answered_by : waits_for(host, info);
	char text[VERDICT_TEXT_SIZE];

	if (block == GROUP_BLOCK_NONE)
		return json_null();
	return json_pack("{s:s, s:s}", "word", group_block_to_string(block), "text",
			 verdict_block(block, other, text));
}

/* What ends the group on this node when the lease ends; NULL: nobody takes it over by a lease. */
static const char *enforcement(const struct api *api, uint16_t g)
{
	if (config_group_unenforced(api->host->config, g))
		return "agent";
	if (!config_group_needs_kernel(api->host->config, g))
		return NULL;
	return kernel_enforces_group(api->kernel, g) ? "kernel" : "agent";
}

static void add_obstacle(json_t *obstacles, const char *server, const char *what)
{
	(void)json_array_append_new(obstacles,
				    json_pack("{s:s, s:s}", "server", server, "what", what));
}

static json_t *obstacles_json(const struct host *host, const struct group_config *config,
			      const struct core_group_info *info)
{
	json_t *obstacles = json_array();

	for (uint8_t k = 0; k < config->n_nodes; k++) {
		uint8_t n = config->nodes[k];
		enum group_obstacle obstacle = (enum group_obstacle)info->obstacle[n];
		const char *name = host->config->nodes[n].name;

		if (obstacle != OBSTACLE_NONE)
			add_obstacle(obstacles, name, group_obstacle_to_string(obstacle));
		if (node_mask_has(info->shut_out, n))
			add_obstacle(obstacles, name, "gate");
	}
	return obstacles;
}

static json_t *allowed_names(const struct host *host, const struct group_config *config)
{
	json_t *names = json_array();

	for (uint8_t k = 0; k < config->n_nodes; k++)
		(void)json_array_append_new(
			names, json_string(host->config->nodes[config->nodes[k]].name));
	return names;
}

json_t *status_group(struct api *api, size_t index, ha_time now)
{
	const struct host *host = api->host;
	uint16_t g = (uint16_t)index;
	const struct group_config *config = &host->config->groups[g];
	struct core_group_info info;
	enum group_service service;

	core_group_info(host->core, g, now, &info);
	service = group_service(api, g, &info);
	return status_json(
		group, .name = config->name, .status = group_status(api, &info),
		.service = service_word(service), .served = service_is_served(service),
		.wanted = info.intent.wanted == WANTED_ONLINE ? "online" : "offline",
		.current = names_node(host->config, info.current),
		.owner = names_node(host->config, info.intent.owner), .comment = config->comment,
		.start = config->autostart ? "auto" : "manual",
		.failover = config->failover_manual ? "manual" : "auto",
		.failback = config->failback ? "auto" : "manual",
		.servers = allowed_names(host, config), .resources = resource_names(host, g),
		.start_after = group_names(host, config->start_after, config->n_start_after),
		.stop_after = group_names(host, config->stop_after, config->n_stop_after),
		.exclusions = exclusion_names(host, g), .enforcement = enforcement(api, g),
		.uptime_us = info.online_us, .failovers = info.intent.failovers,
		.failovers_total = api->failovers[g], .failover_limit = config->failover_limit,
		.blocked = blocked_json(host, &info), .waits_for = waits_for(host, &info),
		.failed_on = status_nodes(host->config, info.failed_on),
		.may_run_on = names_node(host->config, info.may_run_on),
		.cause = intent_cause_to_string((enum intent_cause)info.intent.cause),
		.obstacles = obstacles_json(host, config, &info));
}

/* ---- resources ---- */

/* How a state is called; and of the states on all nodes the highest rank is the resource's. */
static const struct {
	const char *word;
	unsigned int rank;
} resource_states[RESOURCE_STATE_COUNT_] = {
	[RESOURCE_OFFLINE] = {"Offline", 1},
	[RESOURCE_UNKNOWN] = {"Unknown", 2},
	[RESOURCE_STOPPING] = {"Offline Pending", 3},
	[RESOURCE_START_FAILED] = {"Online Failure", 4},
	[RESOURCE_STOP_FAILED] = {"Offline Failure", 5},
	[RESOURCE_STARTING] = {"Online Pending", 6},
	[RESOURCE_ONLINE] = {"Online", 7},
	[RESOURCE_STANDBY] = {"Offline", 1}, /* listed apart, in "standby" */
};

bool status_is_stopped(const struct host *host, uint16_t i, ha_time now)
{
	const struct resource_config *resources = host->config->resources;
	struct core_group_info info;
	uint16_t bit = 0; /* within its group: they stand in the order of groups */

	while (bit < i && resources[i - bit - 1].group == resources[i].group)
		bit++;
	core_group_info(host->core, resources[i].group, now, &info);
	return (info.intent.stopped[bit / 8] & 1U << bit % 8) != 0;
}

/* Since its own check last found it running here. */
static uint64_t found_us(const struct api *api, uint16_t resource, ha_time now)
{
	struct monitor_stats stats = {0};

	if (api->monitors &&
	    core_resource_state(api->host->core, resource, api->host->self) == RESOURCE_ONLINE)
		monitor_stats(api->monitors, monitor_of_resource(api->host->config, resource),
			      &stats);
	return stats.good.us ? ha_time_since(now, stats.good) : STATUS_NONE;
}

json_t *status_resource(struct api *api, size_t index, ha_time now)
{
	uint16_t i = (uint16_t)index;
	const struct resource_config *config = &api->host->config->resources[i];
	const struct group_config *group = &api->host->config->groups[config->group];
	json_t *servers = json_array(), *standby = json_array();
	enum resource_state best = RESOURCE_OFFLINE;
	uint8_t current = NODE_NONE;
	bool unknown = !status_knows_all(api);

	for (uint8_t k = 0; k < group->n_nodes; k++) {
		uint8_t node = group->nodes[k];
		enum resource_state state = RESOURCE_OFFLINE;

		unknown |= api->facts->nodes[node].member && !state_known(api, node);
		if (state_known(api, node))
			state = core_resource_state(api->host->core, i, node);
		if (state == RESOURCE_STANDBY)
			(void)json_array_append_new(
				standby, json_string(api->host->config->nodes[node].name));
		/* Most are offline on most nodes: left out, or a status would be megabytes. */
		if (state == RESOURCE_OFFLINE || state == RESOURCE_STANDBY)
			continue;
		(void)json_array_append_new(servers,
					    json_pack("{s:s, s:s}", "server",
						      api->host->config->nodes[node].name, "status",
						      resource_states[state].word));
		if (resource_states[state].rank <= resource_states[best].rank)
			continue;
		best = state;
		current = node;
	}
	return status_json(
		resource, .name = config->name,
		.status = best == RESOURCE_OFFLINE && unknown ? "Unknown"
							      : resource_states[best].word,
		.current = names_node(api->host->config, current), .type = config->type->name,
		.comment = config->comment, .group = group->name, .found_us = found_us(api, i, now),
		.stopped = status_is_stopped(api->host, i, now), .servers = servers,
		.standby = standby);
}
