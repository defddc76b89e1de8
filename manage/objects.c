/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Servers, groups, resources and monitors of the status, with the state words of CLUSTERPRO's
 * displays. */
#include "manage/question.h"

#include "include/resource.h"
#include "report/command.h"

#include <string.h>

json_t *status_rows(const struct question *q, size_t n, status_row *row)
{
	json_t *rows = or_end(json_array());

	for (size_t i = 0; i < n; i++)
		(void)json_array_append_new(rows, or_end(row(q, i)));
	return rows;
}

/* ---- servers ---- */

static const char *link_status(bool used, bool up)
{
	return !used ? "Unused" : up ? "Normal" : "Error";
}

static json_t *link_json(const struct question *q, uint8_t peer, uint8_t link,
			 const struct core_peer_info *info)
{
	const struct config *config = q->config;
	const struct sockaddr_storage *ours = &config->nodes[q->self].link[link];
	const struct sockaddr_storage *theirs = &config->nodes[peer].link[link];
	bool used = ours->ss_family != AF_UNSPEC && theirs->ss_family != AF_UNSPEC;
	uint8_t bit = (uint8_t)(1U << link);
	char own_text[INET6_ADDRSTRLEN], peer_text[INET6_ADDRSTRLEN];
	const struct hb_link_stats s = q->board->nodes[peer].links[link];
	uint64_t silent_ms = STATUS_NONE, heard_us = 0;

	if (s.last_heard.us)
		silent_ms = ha_time_since(q->board->links_at, s.last_heard) / USEC_PER_MSEC;
	if (s.heard_since.us)
		heard_us = ha_time_since(q->board->links_at, s.heard_since);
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

static json_t *links_json(const struct question *q, uint8_t node, const struct core_peer_info *info)
{
	json_t *links = json_array();

	if (node == q->self)
		return links;
	for (uint8_t k = 0; k < q->config->n_links; k++)
		(void)json_array_append_new(links, link_json(q, node, k, info));
	return links;
}

/* Whom `node` hears on which links, by its newest word. */
static json_t *paths_json(const struct question *q, uint8_t node)
{
	json_t *paths = json_object();

	for (uint8_t to = 0; to < q->config->n_nodes; to++) {
		uint8_t mask = core_paths(q->core, node, to);
		json_t *links = json_array();

		for (uint8_t k = 0; k < q->config->n_links; k++)
			if (mask & 1U << k)
				(void)json_array_append_new(links, json_integer(k));
		if (to == node || !mask)
			json_decref(links);
		else
			(void)json_object_set_new(paths, q->config->nodes[to].name, links);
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
static json_t *monitors_in_error(const struct question *q, uint8_t node, bool keep_away)
{
	json_t *names = json_array();

	for (uint16_t m = 0; m < q->facts->n_monitors; m++) {
		const struct verdict_monitor *monitor = &q->facts->monitors[m];

		if (node_mask_has(monitor->in_error, node) &&
		    (!keep_away || monitor_keeps_away(&q->config->monitors[m])))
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
static const char *disk_status(const struct question *q, uint8_t node)
{
	const struct verdict_facts *facts = q->facts;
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

static const char *arbiter_reach(const struct verdict_node *node)
{
	static const char *const words[] = {[ARBITER_REACH_UNKNOWN] = NULL,
					    [ARBITER_REACH_GOOD] = "good",
					    [ARBITER_REACH_UNSTABLE] = "unstable",
					    [ARBITER_REACH_LOST] = "lost"};

	return node->reached ? words[node->connectivity.arbiter] : NULL;
}

json_t *status_server(const struct question *q, size_t index)
{
	const struct node_config *config = config_node(q->config, index);
	uint8_t n = (uint8_t)(config - q->config->nodes);
	struct core_peer_info info;
	bool cut_off = q->facts->nodes[n].cut_off; /* which is not silence, nor well */
	bool heard, stalled, starved;

	core_peer_info(q->core, n, q->now, &info);
	heard = n != q->self && info.state != PEER_UNKNOWN;
	stalled = info.state == PEER_STALLED && info.stalled_us;
	starved = q->facts->nodes[n].reached && info.connectivity.starved;
	return status_json(
		server, .name = config->name, .id = n, .self = n == q->self, .votes = config->votes,
		.hosts = !config->witness,
		.status = cut_off ? "Caution" : server_status(&info, links_ok(q->facts, n)),
		.state = cut_off ? "cut-off" : peer_state_to_string((enum peer_state)info.state),
		.mode = node_mode_to_string((enum node_mode)info.phase),
		.incarnation = info.incarnation,
		.silence_us = heard ? info.silence_us : STATUS_NONE,
		.stalled_us = stalled ? info.stalled_us : STATUS_NONE,
		.kernel_rtt_us =
			info.kernel_known && info.kernel_rtt_us ? info.kernel_rtt_us : STATUS_NONE,
		.quarantine_us = info.quarantine_us, .config_differs = info.config_differs,
		.disk_status = disk_status(q, n), .grants_us = info.grants_us,
		.permit = info.permit, .proof = proof_to_string((enum proof)info.proof),
		.arbiter = arbiter_reach(&q->facts->nodes[n]),
		.lease_delay_us =
			starved ? info.connectivity.delay_ms * USEC_PER_MSEC : STATUS_NONE,
		.hears = status_nodes(q->config, info.hears), .paths = paths_json(q, n),
		.monitors_in_error = monitors_in_error(q, n, false),
		.critical_in_error = monitors_in_error(q, n, true),
		.links = links_json(q, n, &info));
}

/* ---- groups ---- */

/* Who has left and is not heard may have come back where we do not hear him. */
static bool is_known_stopped(const struct question *q, uint8_t node)
{
	return q->facts->nodes[node].state == PEER_LEFT &&
	       (node == q->self || core_paths(q->core, q->self, node));
}

/* Outside of a view we know our own part only, and that who has left in good order runs nothing:
 * what does not run here may run elsewhere, unless all have left. */
static bool knows_all(const struct question *q)
{
	for (uint8_t n = 0; n < q->config->n_nodes && !q->facts->quorate; n++)
		if (!q->config->nodes[n].removed && !is_known_stopped(q, n))
			return false;
	return true;
}

static const char *group_status(const struct question *q, const struct core_group_info *info)
{
	static const char *const words[GROUP_STATE_COUNT_] = {
		[GROUP_OFFLINE] = "Offline",   [GROUP_STARTING] = "Online Pending",
		[GROUP_ONLINE] = "Online",     [GROUP_STOPPING] = "Offline Pending",
		[GROUP_STOP_FAILED] = "Error", [GROUP_UNKNOWN] = "Unknown",
	};

	if (group_is_given_up(info))
		return "Error";
	if (info->current != NODE_NONE && !node_mask_has(q->known, info->current))
		return "Unknown";
	if (info->state == GROUP_OFFLINE && !knows_all(q))
		return "Unknown";
	return info->state < GROUP_STATE_COUNT_ ? words[info->state] : "Unknown";
}

static json_t *resource_names(const struct question *q, uint16_t group)
{
	json_t *names = json_array();

	for (uint16_t i = 0; i < q->config->n_resources; i++)
		if (q->config->resources[i].group == group)
			(void)json_array_append_new(names,
						    json_string(q->config->resources[i].name));
	return names;
}

static json_t *group_names(const struct question *q, const uint16_t *groups, uint8_t n)
{
	json_t *names = json_array();

	for (uint8_t i = 0; i < n; i++)
		(void)json_array_append_new(names, json_string(q->config->groups[groups[i]].name));
	return names;
}

static json_t *exclusion_names(const struct question *q, uint16_t group)
{
	json_t *names = json_array();

	for (uint8_t i = 0; i < q->config->n_exclusions; i++) {
		const struct exclusion_config *rule = &q->config->exclusions[i];

		if (rule->groups[group / 8] & 1U << group % 8)
			(void)json_array_append_new(names, json_string(rule->name));
	}
	return names;
}

static const char *waits_for(const struct question *q, const struct core_group_info *info)
{
	return info->waits_for < q->config->n_groups ? q->config->groups[info->waits_for].name
						     : NULL;
}

static json_t *blocked_json(const struct question *q, const struct core_group_info *info)
{
	enum group_block block = (enum group_block)info->blocked;
	const char *other = block == GROUP_BLOCK_ANSWERED ? info->answered_by : waits_for(q, info);
	char text[VERDICT_TEXT_SIZE];

	if (block == GROUP_BLOCK_NONE)
		return json_null();
	return json_pack("{s:s, s:s}", "word", group_block_to_string(block), "text",
			 verdict_block(block, other, text));
}

/* What ends the group on this node when the lease ends; NULL: nobody takes it over by a lease. */
static const char *enforcement(const struct question *q, uint16_t g)
{
	if (config_group_unenforced(q->config, g))
		return "agent";
	if (!config_group_needs_kernel(q->config, g))
		return NULL;
	return q->board->kernel.enforces[g] ? "kernel" : "agent";
}

json_t *status_group(const struct question *q, size_t index)
{
	uint16_t g = (uint16_t)index;
	const struct group_config *config = &q->config->groups[g];
	enum group_service service = service_of(q->facts, &q->facts->groups[g]);
	struct core_group_info info;

	core_group_info(q->core, g, q->now, &info);
	return status_json(
		group, .name = config->name, .status = group_status(q, &info),
		.service = service_word(service), .served = service_is_served(service),
		.wanted = info.intent.wanted == WANTED_ONLINE ? "online" : "offline",
		.current = names_node(q->config, info.current),
		.owner = names_node(q->config, info.intent.owner), .comment = config->comment,
		.start = config->autostart ? "auto" : "manual",
		.failover = config->failover_manual ? "manual" : "auto",
		.failback = config->failback ? "auto" : "manual",
		.servers = status_candidates(q->config, g), .resources = resource_names(q, g),
		.start_after = group_names(q, config->start_after, config->n_start_after),
		.stop_after = group_names(q, config->stop_after, config->n_stop_after),
		.exclusions = exclusion_names(q, g), .enforcement = enforcement(q, g),
		.uptime_us = info.online_us, .failovers = info.intent.failovers,
		.failovers_total = q->board->failovers[g], .failover_limit = config->failover_limit,
		.blocked = blocked_json(q, &info), .waits_for = waits_for(q, &info),
		.failed_on = status_nodes(q->config, info.failed_on),
		.may_run_on = names_node(q->config, info.may_run_on),
		.cause = intent_cause_to_string((enum intent_cause)info.intent.cause),
		.obstacles = status_obstacles(q->config, g, &info));
}

/* ---- resources ---- */

/* Since its own check last found it running here. */
static uint64_t found_us(const struct question *q, uint16_t resource)
{
	ha_time at = q->board->found_at[resource];

	if (!at.us || core_resource_state(q->core, resource, q->self) != RESOURCE_ONLINE)
		return STATUS_NONE;
	return ha_time_since(q->now, at);
}

json_t *status_resource(const struct question *q, size_t index)
{
	uint16_t i = (uint16_t)index;
	const struct resource_config *config = &q->config->resources[i];
	const struct group_config *group = &q->config->groups[config->group];
	struct resource_summary all = resource_summary(q->config, q->core, i, q->known);
	json_t *servers = json_array();
	bool unknown = !knows_all(q);

	for (uint8_t k = 0; k < group->n_nodes; k++) {
		uint8_t node = group->nodes[k];
		enum resource_state state = core_resource_state(q->core, i, node);
		bool known = node_mask_has(q->known, node);

		unknown |= q->facts->nodes[node].member && !known;
		/* Most are offline on most nodes: left out, or a status would be megabytes. */
		if (known && state != RESOURCE_OFFLINE && state != RESOURCE_STANDBY)
			(void)json_array_append_new(servers,
						    json_pack("{s:s, s:s}", "server",
							      q->config->nodes[node].name, "status",
							      resource_state_word(state)));
	}
	return status_json(
		resource, .name = config->name,
		.status = all.current == NODE_NONE && unknown ? "Unknown"
							      : resource_state_word(all.state),
		.current = names_node(q->config, all.current), .type = config->type->name,
		.comment = config->comment, .group = group->name, .found_us = found_us(q, i),
		.stopped = command_has_stopped(q->config, q->core, i, q->now), .servers = servers,
		.standby = status_nodes(q->config, all.standby));
}

/* ---- monitors ---- */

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

static json_t *server_json(const struct question *q, const struct core_monitor_info *info,
			   unsigned int node)
{
	const struct monitor_actual *on = &info->on[node];
	json_t *json = json_pack("{s:s, s:s}", "server", q->config->nodes[node].name, "status",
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

static json_t *servers_json(const struct question *q, const struct core_monitor_info *info,
			    node_mask nodes, const char *elsewhere)
{
	json_t *servers = json_array();
	unsigned int n;

	node_mask_for_each (n, nodes)
		if (!is_plain(info, n) || strcmp(status_on(info, n), elsewhere) != 0)
			(void)json_array_append_new(servers, server_json(q, info, n));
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

static json_t *statistics_json(const struct question *q, uint16_t m)
{
	const struct board_monitor *word = &q->board->monitors[m];
	const struct monitor_stats s = word->stats;

	if (!node_mask_has(q->config->monitors[m].nodes, q->self))
		return json_null();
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
static void add_left(const struct question *q, node_mask nodes, struct core_monitor_info *info)
{
	unsigned int n;

	node_mask_for_each (n, nodes)
		if (info->on[n].status == MONITOR_UNUSED && q->facts->nodes[n].state == PEER_LEFT)
			info->on[n].status = MONITOR_OFFLINE;
}

json_t *status_monitor(const struct question *q, size_t index)
{
	uint16_t m = (uint16_t)index;
	const struct monitor_config *config = &q->config->monitors[m];
	struct core_monitor_info info;
	const char *elsewhere;

	core_monitor_info(q->core, m, &info);
	add_left(q, config->nodes, &info);
	elsewhere = most_frequent(&info, config->nodes);
	return status_json(
		monitor, .name = config->name, .type = config_monitor_type_to_string(config->type),
		.comment = config->comment,
		.status = knows_all(q) ? monitor_status(info.status) : "Unknown",
		.critical = config->critical, .recovery = recovery_name(q->config, config),
		.nodes = nodes_json(q->config, config->nodes),
		.servers = servers_json(q, &info, config->nodes, elsewhere), .elsewhere = elsewhere,
		.statistics = statistics_json(q, m));
}

/* ---- exclusion rules ---- */

json_t *status_exclusion(const struct question *q, size_t index)
{
	const struct config *config = q->config;
	const struct exclusion_config *rule = &config->exclusions[index];
	json_t *groups = json_array();

	for (uint16_t g = 0; g < config->n_groups; g++)
		if (rule->groups[g / 8] & 1U << g % 8)
			(void)json_array_append_new(groups, json_string(config->groups[g].name));
	return status_json(exclusion, .name = rule->name,
			   .kind = rule->absolute ? "absolute" : "normal", .groups = groups);
}
