/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The nodes, groups, resources and monitors in the status, with the state names that CLUSTERPRO
 * displays.
 */
#include "agent/manager/request.h"

#include "include/config_values.h"
#include "include/resource_type.h"
#include "lib/status/command.h"
#include "lib/util/mac.h"
#include "lib/util/percent.h"

#include <string.h>

json_t *status_list_to_json(const struct request_context *req, size_t n, status_entry_fn *to_json)
{
	json_t *list = exit_if_null(json_array());

	for (size_t i = 0; i < n; i++)
		(void)json_array_append_new(list, exit_if_null(to_json(req, i)));
	return list;
}

/* ---- nodes ---- */

static const char *link_status_name(bool used, bool up)
{
	return !used ? "Unused" : up ? "Normal" : "Error";
}

static json_t *link_to_json(const struct request_context *req, uint8_t peer, uint8_t link,
			    const struct core_peer_info *info)
{
	const struct config *config = req->config;
	const struct sockaddr_storage *ours = &config->nodes[req->self].link[link];
	const struct sockaddr_storage *theirs = &config->nodes[peer].link[link];
	bool used = ours->ss_family != AF_UNSPEC && theirs->ss_family != AF_UNSPEC;
	uint8_t bit = (uint8_t)(1U << link);
	char own_text[INET6_ADDRSTRLEN], peer_text[INET6_ADDRSTRLEN];
	const struct hb_link_stats s = req->shm->nodes[peer].links[link];
	uint64_t silent_ms = STATUS_NONE, heard_us = 0;

	if (s.last_received.us)
		silent_ms = ha_time_since(req->shm->links_at, s.last_received) / USEC_PER_MSEC;
	if (s.reachable_since.us)
		heard_us = ha_time_since(req->shm->links_at, s.reachable_since);
	return status_json(link, .link = link, .address = config_format_link(ours, own_text),
			   .peer_address = config_format_link(theirs, peer_text), .open = s.open,
			   .status = link_status_name(used, (info->paths & bit) != 0),
			   .heartbeat_age_ms = silent_ms, .sent = s.sent, .received = s.received,
			   .lost = s.lost, .late = s.late, .gap_us_max = s.gap_us_max,
			   .connected_us = heard_us, .duplicate = s.duplicate,
			   .send_errors = s.send_errors, .rtt_us_p50 = s.rtt_us_p50,
			   .rtt_us_p99 = s.rtt_us_p99, .rtt_us_max = s.rtt_us_max,
			   .responder_status = link_status_name(used && info->kernel_known,
								(info->kernel_paths & bit) != 0),
			   .responder_probes = s.probes, .responder_replies = s.probe_replies);
}

static json_t *node_links_to_json(const struct request_context *req, uint8_t node,
				  const struct core_peer_info *info)
{
	json_t *links = json_array();

	if (node == req->self)
		return links;
	for (uint8_t k = 0; k < req->config->n_links; k++)
		(void)json_array_append_new(links, link_to_json(req, node, k, info));
	return links;
}

/*
 * Lists the peers that `node` receives heartbeats from, and on which links, according to its last
 * heartbeat.
 */
static json_t *heartbeat_paths_to_json(const struct request_context *req, uint8_t node)
{
	json_t *paths = json_object();

	for (uint8_t to = 0; to < req->config->n_nodes; to++) {
		uint8_t mask = core_get_working_links(req->core, node, to);
		json_t *links = json_array();

		for (uint8_t k = 0; k < req->config->n_links; k++)
			if (mask & 1U << k)
				(void)json_array_append_new(links, json_integer(k));
		if (to == node || !mask)
			json_decref(links);
		else
			(void)json_object_set_new(paths, req->config->nodes[to].name, links);
	}
	return paths;
}

static const char *member_status_name(const struct core_peer_info *info, bool links_ok)
{
	static const char *const state_names[NODE_MODE_COUNT_] = {
		[NODE_MODE_UNKNOWN] = "Unknown",
		[NODE_MODE_STARTING] = "Online Pending",
		[NODE_MODE_STOPPING] = "Offline Pending",
		[NODE_MODE_STOPPED] = "Offline",
		[NODE_MODE_ONLINE] = "Online",
	};

	if (info->mode == NODE_MODE_ONLINE && !links_ok)
		return "Caution";
	return info->mode < NODE_MODE_COUNT_ ? state_names[info->mode] : "Unknown";
}

static const char *node_status_name(const struct core_peer_info *info, bool links_ok)
{
	static const char *const state_names[PEER_STATE_COUNT_] = {
		[PEER_UNKNOWN] = "Unknown",	[PEER_REACHABLE] = "Caution",
		[PEER_UNREACHABLE] = "Offline", [PEER_LEFT] = "Offline",
		[PEER_ISOLATED] = "Caution",	[PEER_QUARANTINED] = "Caution",
		[PEER_MISMATCH] = "Caution",	[PEER_UNRESPONSIVE] = "Caution",
	};

	if (info->phase != info->mode)
		return info->phase == NODE_MODE_STARTING ? "Online Pending" : "Offline Pending";
	if (info->state == PEER_MEMBER)
		return member_status_name(info, links_ok);
	/*
	 * A reachable non-member is shown as stopped or starting, according to its mode. If it
	 * reports being online, it has been excluded from the cluster, and the table above yields
	 * "Caution".
	 */
	if (info->state == PEER_REACHABLE && info->mode != NODE_MODE_ONLINE)
		return info->mode == NODE_MODE_STOPPED ? "Offline" : "Online Pending";
	return info->state < PEER_STATE_COUNT_ ? state_names[info->state] : "Unknown";
}

/*
 * Lists the monitors that report an error on `node`. If `keep_away` is set, lists only the monitors
 * that ban groups from the node.
 */
static json_t *failed_monitors_to_json(const struct request_context *req, uint8_t node,
				       bool keep_away)
{
	json_t *names = json_array();

	for (uint16_t m = 0; m < req->health->n_monitors; m++) {
		const struct health_monitor *monitor = &req->health->monitors[m];

		if (node_mask_has(monitor->in_error, node) &&
		    (!keep_away || monitor_error_bans_groups(&req->config->monitors[m])))
			(void)json_array_append_new(names, json_string(monitor->name));
	}
	return names;
}

/* Returns true if no link between `node` and this node is down. */
static bool are_all_links_up(const struct health_input *facts, uint8_t node)
{
	return facts->nodes[node].links_down[facts->self] == 0;
}

/*
 * Returns the display status of the quorum disk for `node`, which is shown like a heartbeat link.
 * For this node, it says whether the disk is usable. For another node, it says whether that node
 * writes to the disk.
 */
static const char *qdisk_status_name(const struct request_context *req, uint8_t node)
{
	const struct health_input *facts = req->health;
	bool works = facts->disk.state == QDISK_STATE_OK;

	if (facts->disk.state == QDISK_STATE_NONE)
		return NULL;
	if (node != facts->self && !works)
		return "Unknown";
	if (facts->disk.state == QDISK_STATE_STARTING)
		return "Unknown";
	return node == facts->self ? link_status_name(true, works)
				   : link_status_name(true, facts->nodes[node].on_disk);
}

static const char *arbiter_reachability_name(const struct health_node *node)
{
	static const char *const state_names[] = {[ARBITER_REACH_UNKNOWN] = NULL,
						  [ARBITER_REACH_GOOD] = "good",
						  [ARBITER_REACH_UNSTABLE] = "unstable",
						  [ARBITER_REACH_LOST] = "lost"};

	return node->reachable ? state_names[node->connectivity.arbiter] : NULL;
}

static json_t *node_addresses_to_json(const struct config *config, const struct node_config *node)
{
	json_t *addresses = json_array();
	char text[INET6_ADDRSTRLEN];

	for (uint8_t k = 0; k < config->n_links; k++)
		if (node->link[k].ss_family != AF_UNSPEC)
			(void)json_array_append_new(
				addresses, json_string(config_format_link(&node->link[k], text)));
	return addresses;
}

json_t *status_node_to_json(const struct request_context *req, size_t index)
{
	const struct node_config *config = config_get_present_node(req->config, index);
	uint8_t n = (uint8_t)(config - req->config->nodes);
	struct core_peer_info info;
	/*
	 * A node that writes to the quorum disk but is unreachable over the network is shown as
	 * "Caution", because it is still running.
	 */
	bool cut_off = req->health->nodes[n].cut_off;
	bool seen, stalled, starved;

	core_get_peer_info(req->core, n, req->now, &info);
	seen = n != req->self && info.state != PEER_UNKNOWN;
	stalled = info.state == PEER_UNRESPONSIVE && info.unresponsive_us;
	starved = req->health->nodes[n].reachable && info.connectivity.starved;
	return status_json(
		node, .name = config->name, .id = n, .self = n == req->self, .votes = config->votes,
		.can_host = !config->witness, .keyless = config_is_keyless(req->config, n),
		.addresses = node_addresses_to_json(req->config, config),
		.status = cut_off ? "Caution"
				  : node_status_name(&info, are_all_links_up(req->health, n)),
		.state = cut_off ? "cut-off" : peer_state_to_string((enum peer_state)info.state),
		.mode = node_mode_to_string((enum node_mode)info.phase),
		.incarnation = info.incarnation,
		.heartbeat_age_us = seen ? info.silence_us : STATUS_NONE,
		.stalled_us = stalled ? info.unresponsive_us : STATUS_NONE,
		.responder_rtt_us =
			info.kernel_known && info.kernel_rtt_us ? info.kernel_rtt_us : STATUS_NONE,
		.quarantine_us = info.quarantine_us, .config_differs = info.config_differs,
		.disk_status = qdisk_status_name(req, n), .grants_lease = info.grants_us,
		.reboot_lock = info.has_reboot_lock, .standby = info.standby,
		.maintenance = info.maintenance,
		.disk_slow = req->health->nodes[n].reachable && info.connectivity.slow_disk,
		.fenceable = health_is_fenceable(&req->health->nodes[n]),
		.down_confirmation =
			down_confirmation_to_string((enum down_confirmation)info.down_confirmation),
		.arbiter = arbiter_reachability_name(&req->health->nodes[n]),
		.lease_delay_us =
			starved ? info.connectivity.delay_ms * USEC_PER_MSEC : STATUS_NONE,
		.reachable_nodes = status_node_names_json(req->config, info.reachable_peers),
		.paths = heartbeat_paths_to_json(req, n),
		.monitors_in_error = failed_monitors_to_json(req, n, false),
		.critical_in_error = failed_monitors_to_json(req, n, true),
		.links = node_links_to_json(req, n, &info));
}

/* ---- groups ---- */

/*
 * Returns whether `node` is known to be stopped. A node that has left the cluster counts as stopped
 * only while it is reachable, because an unreachable node may have restarted unnoticed.
 */
static bool is_node_known_stopped(const struct request_context *req, uint8_t node)
{
	return req->health->nodes[node].state == PEER_LEFT &&
	       (node == req->self || core_get_working_links(req->core, req->self, node));
}

/*
 * Returns whether this node knows where groups run in the whole cluster. This is the case if it has
 * quorum, or if all nodes are known to be stopped, so that no group runs anywhere.
 */
static bool is_cluster_state_known(const struct request_context *req)
{
	for (uint8_t n = 0; n < req->config->n_nodes && !req->health->quorate; n++)
		if (config_runs_daemon(req->config, n) && !is_node_known_stopped(req, n))
			return false;
	return true;
}

static const char *group_status_name(const struct request_context *req,
				     const struct core_group_info *info)
{
	static const char *const state_names[GROUP_STATE_COUNT_] = {
		[GROUP_OFFLINE] = "Offline",	   [GROUP_STARTING] = "Online Pending",
		[GROUP_ONLINE] = "Online",	   [GROUP_STOPPING] = "Offline Pending",
		[GROUP_STOP_FAILED] = "Error",	   [GROUP_UNKNOWN] = "Unknown",
		[GROUP_PARKED] = "Online Pending",
	};

	if (group_has_failed_for_good(info))
		return "Error";
	if (info->current != NODE_NONE && !node_mask_has(req->known, info->current))
		return "Unknown";
	if (info->state == GROUP_OFFLINE && !is_cluster_state_known(req))
		return "Unknown";
	return info->state < GROUP_STATE_COUNT_ ? state_names[info->state] : "Unknown";
}

static json_t *resource_names_to_json(const struct request_context *req, uint16_t group)
{
	json_t *names = json_array();

	for (uint16_t i = 0; i < req->config->n_resources; i++)
		if (req->config->resources[i].group == group)
			(void)json_array_append_new(names,
						    json_string(req->config->resources[i].name));
	return names;
}

static json_t *group_names_to_json(const struct request_context *req, const uint16_t *groups,
				   uint8_t n)
{
	json_t *names = json_array();

	for (uint8_t i = 0; i < n; i++)
		(void)json_array_append_new(names,
					    json_string(req->config->groups[groups[i]].name));
	return names;
}

static json_t *exclusion_names_to_json(const struct request_context *req, uint16_t group)
{
	json_t *names = json_array();

	for (uint8_t i = 0; i < req->config->n_exclusions; i++) {
		const struct exclusion_config *rule = &req->config->exclusions[i];

		if (rule->groups[group / 8] & 1U << group % 8)
			(void)json_array_append_new(names, json_string(rule->name));
	}
	return names;
}

static const char *awaited_group_name(const struct request_context *req,
				      const struct core_group_info *info)
{
	return info->waits_for < req->config->n_groups ? req->config->groups[info->waits_for].name
						       : NULL;
}

static json_t *group_block_to_json(const struct request_context *req,
				   const struct core_group_info *info)
{
	enum group_block block = (enum group_block)info->blocked;
	const char *other = block == GROUP_BLOCK_ADDRESS_IN_USE ? info->address_holder
								: awaited_group_name(req, info);
	char text[HEALTH_TEXT_SIZE];

	if (block == GROUP_BLOCK_NONE)
		return json_null();
	return json_pack("{s:s, s:s}", "code", group_block_to_string(block), "text",
			 health_format_block_reason(block, other, text));
}

/*
 * Returns the component that stops the group on this node when the lease expires, or NULL if its
 * failover does not depend on a lease.
 */
static const char *lease_enforcement_name(const struct request_context *req, uint16_t g)
{
	if (config_is_group_unenforced(req->config, g))
		return "agent";
	if (!config_group_needs_bpf(req->config, g))
		return NULL;
	return req->shm->bpf.enforces[g] ? "kernel" : "agent";
}

static uint64_t number_or_none(const json_t *object, const char *name)
{
	return object ? (uint64_t)field_get_int(object, name) : STATUS_NONE;
}

json_t *status_group_to_json(const struct request_context *req, size_t index)
{
	uint16_t g = (uint16_t)index;
	const struct group_config *config = &req->config->groups[g];
	enum group_service service = health_classify_group(req->health, &req->health->groups[g]);
	const json_t *history = availability_get_summary(req, config->name);
	struct core_group_info info;

	core_get_group_info(req->core, g, req->now, &info);
	return status_json(
		group, .name = config->name, .status = group_status_name(req, &info),
		.service = health_service_name(service), .served = health_is_serving(service),
		.target_state = info.desired.target_state == TARGET_ONLINE ? "online" : "offline",
		.current = config_node_name(req->config, info.current),
		.owner = config_node_name(req->config, info.desired.owner),
		.comment = config->comment, .start = config->autostart ? "auto" : "manual",
		.failover = config->failover_manual ? "manual" : "auto",
		.failback = config->failback ? "auto" : "manual",
		.nodes = status_group_nodes_json(req->config, g),
		.resources = resource_names_to_json(req, g),
		.start_after = group_names_to_json(req, config->start_after, config->n_start_after),
		.stop_after = group_names_to_json(req, config->stop_after, config->n_stop_after),
		.exclusions = exclusion_names_to_json(req, g),
		.enforcement = lease_enforcement_name(req, g), .uptime_us = info.online_us,
		.parked = info.state == GROUP_PARKED, .maintenance = info.desired.maintenance,
		.managed = !info.in_maintenance, .failovers = info.desired.failovers,
		.failovers_total = req->shm->failovers[g],
		.failover_limit =
			config->limits_failovers ? config->failovers : config->failover_limit,
		.blocked = group_block_to_json(req, &info),
		.waits_for = awaited_group_name(req, &info),
		.failed_on = status_node_names_json(req->config, info.failed_on),
		.switchover = switchover_state_to_string((enum switchover_state)info.switchover),
		.needed_for_commits = status_node_names_json(req->config, info.needed_for_commits),
		.stale_on = status_node_names_json(req->config, info.stale_on),
		.failover_node = config_node_name(
			req->config,
			health_get_failover_node(req->health, &req->health->groups[g])),
		.standbys_in_sync = status_node_names_json(req->config, info.standbys_in_sync),
		.may_run_on = config_node_name(req->config, info.may_run_on),
		.cause = placement_cause_to_string((enum placement_cause)info.desired.cause),
		.last_interruption =
			json_incref(json_object_get(history, "last_interruption")) ?: json_null(),
		.interruptions_30d = number_or_none(history, "interruptions"),
		.planned_downtime_30d_us = number_or_none(history, "planned_us"),
		.unplanned_downtime_30d_us = number_or_none(history, "unplanned_us"),
		.unobserved_30d_us = number_or_none(history, "unobserved_us"),
		.unmet_prerequisites = status_unmet_prereqs_json(req->config, g, &info));
}

/* ---- resources ---- */

/*
 * Returns the time since the built-in health check last found the resource running on this node, or
 * STATUS_NONE.
 */
static uint64_t time_since_check_passed_us(const struct request_context *req, uint16_t resource)
{
	ha_time at = req->shm->check_passed_at[resource];

	if (!at.us || core_get_resource_state(req->core, resource, req->self) != RESOURCE_ONLINE)
		return STATUS_NONE;
	return ha_time_since(req->now, at);
}

json_t *status_resource_to_json(const struct request_context *req, size_t index)
{
	uint16_t i = (uint16_t)index;
	const struct resource_config *config = &req->config->resources[i];
	const struct group_config *group = &req->config->groups[config->group];
	struct resource_summary all =
		status_summarize_resource(req->config, req->core, i, req->known);
	json_t *servers = json_array();
	bool unknown = !is_cluster_state_known(req);
	char provides[RESOURCE_DESCRIPTION_SIZE] = "", mac[MAC_TEXT_SIZE] = "";
	const struct fill_level *level = &req->shm->fill_levels[i];
	const bool has_level = level->state != FILL_UNKNOWN;

	if (config->fip && config->fip->has_virtual_mac)
		mac_format(mac, config->fip->virtual_mac);
	if (config->type->describe)
		config->type->describe(req->config, config, provides);
	for (uint8_t k = 0; k < group->n_nodes; k++) {
		uint8_t node = group->nodes[k];
		enum resource_state state = core_get_resource_state(req->core, i, node);
		bool known = node_mask_has(req->known, node);

		unknown |= req->health->nodes[node].member && !known;
		/*
		 * Most resources are offline on most nodes. Listing the offline states would make
		 * the status megabytes long.
		 */
		if (known && state != RESOURCE_OFFLINE && state != RESOURCE_STANDBY)
			(void)json_array_append_new(
				servers,
				json_pack("{s:s, s:s}", "node", req->config->nodes[node].name,
					  "status", resource_state_display_name(state)));
	}
	return status_json(
		resource, .name = config->name,
		.status = all.current == NODE_NONE && unknown
				  ? "Unknown"
				  : resource_state_display_name(all.state),
		.current = config_node_name(req->config, all.current), .type = config->type->name,
		.provides = provides, .comment = config->comment, .group = group->name,
		.virtual_mac = mac[0] ? mac : NULL,
		.check_age_us = time_since_check_passed_us(req, i),
		.size_bytes = has_level ? level->size_bytes : STATUS_NONE,
		.available_bytes = has_level ? level->available_bytes : STATUS_NONE,
		.used_percent = has_level ? percent_used(level->size_bytes, level->available_bytes)
					  : STATUS_NONE,
		.full_in_us = level->full_in_us ?: STATUS_NONE,
		.stopped = is_resource_stopped_by_admin(req->config, req->core, i, req->now),
		.nodes = servers, .standby = status_node_names_json(req->config, all.standby));
}

/* ---- monitors ---- */

static const char *monitor_status_name(uint8_t status)
{
	static const char *const state_names[MONITOR_STATUS_COUNT_] = {
		[MONITOR_OFFLINE] = "Offline",	 [MONITOR_NORMAL] = "Normal",
		[MONITOR_CAUTION] = "Caution",	 [MONITOR_ERROR] = "Error",
		[MONITOR_SUSPENDED] = "Suspend", [MONITOR_UNUSED] = "Unused",
	};

	return status < MONITOR_STATUS_COUNT_ ? state_names[status] : "Unknown";
}

/*
 * Returns the display status of a monitor on `node`. It is "Unknown" for a node outside the view.
 */
static const char *monitor_status_name_on_node(const struct core_monitor_info *info,
					       unsigned int node)
{
	uint8_t status = info->on[node].status;

	return status == MONITOR_UNUSED ? "Unknown" : monitor_status_name(status);
}

/* Returns true if there is nothing to report about the monitor on this node besides its status. */
static bool monitor_has_no_details(const struct core_monitor_info *info, unsigned int node)
{
	const struct monitor_observed *on = &info->on[node];

	return !on->restarts && !on->failovers && !on->final &&
	       !node_mask_has(info->desired.failing | info->desired.suspended, node);
}

static json_t *monitor_on_node_to_json(const struct request_context *req,
				       const struct core_monitor_info *info, unsigned int node)
{
	const struct monitor_observed *on = &info->on[node];
	json_t *json = json_pack("{s:s, s:s}", "node", req->config->nodes[node].name, "status",
				 monitor_status_name_on_node(info, node));

	if (json && on->restarts)
		(void)json_object_set_new(json, "restarts", json_integer(on->restarts));
	if (json && on->failovers)
		(void)json_object_set_new(json, "failovers", json_integer(on->failovers));
	if (json && on->final)
		(void)json_object_set_new(json, "final", json_true());
	if (json && node_mask_has(info->desired.failing, node))
		(void)json_object_set_new(json, "failing", json_true());
	if (json && node_mask_has(info->desired.suspended, node))
		(void)json_object_set_new(json, "suspended", json_true());
	return json;
}

/*
 * Returns the status that the monitor has on most of `nodes`. Nodes with that status are not listed
 * individually, because the output could otherwise be megabytes long.
 */
static const char *most_common_monitor_status(const struct core_monitor_info *info, node_mask nodes)
{
	unsigned int count[MONITOR_STATUS_COUNT_] = {0}, best = MONITOR_UNUSED, n;

	node_mask_for_each (n, nodes)
		if (info->on[n].status < MONITOR_STATUS_COUNT_ && monitor_has_no_details(info, n))
			count[info->on[n].status]++;
	for (unsigned int i = 0; i < MONITOR_STATUS_COUNT_; i++)
		best = count[i] > count[best] ? i : best;
	return best == MONITOR_UNUSED ? "Unknown" : monitor_status_name((uint8_t)best);
}

static json_t *monitor_exceptions_to_json(const struct request_context *req,
					  const struct core_monitor_info *info, node_mask nodes,
					  const char *elsewhere)
{
	json_t *servers = json_array();
	unsigned int n;

	node_mask_for_each (n, nodes)
		if (!monitor_has_no_details(info, n) ||
		    strcmp(monitor_status_name_on_node(info, n), elsewhere) != 0)
			(void)json_array_append_new(servers, monitor_on_node_to_json(req, info, n));
	return servers;
}

/*
 * Returns the names of the nodes on which a monitor runs, or JSON null if these are all the nodes
 * that can host groups.
 */
static json_t *monitor_nodes_to_json(const struct config *config, node_mask nodes)
{
	node_mask hosting = 0;

	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].witness)
			hosting |= node_bit(n);
	return nodes == hosting ? json_null() : status_node_names_json(config, nodes);
}

static json_t *monitor_statistics_to_json(const struct request_context *req, uint16_t m)
{
	const struct shm_monitor *last = &req->shm->monitors[m];
	const struct monitor_stats s = last->stats;

	if (!node_mask_has(req->config->monitors[m].nodes, req->self))
		return json_null();
	if (s.checks == 0 && last->wall_us == 0)
		return json_null();
	return status_json(statistics, .checks = s.checks, .failures = s.failures,
			   .timeouts = s.timeouts, .last_us = s.last_us, .mean_us = s.mean_us,
			   .p99_us = s.p99_us, .max_us = s.max_us, .text = last->text,
			   .last_wall_us = last->wall_us ? last->wall_us : STATUS_NONE);
}

static const char *recovery_target_name(const struct config *config,
					const struct monitor_config *monitor)
{
	switch ((enum recovery_target)monitor->recovery) {
	case RECOVER_RESOURCE:
		return config->resources[monitor->target].name;
	case RECOVER_GROUP:
		return config->groups[monitor->target].name;
	case RECOVER_NODE:
		return "node";
	case RECOVER_NOTHING:
	default:
		return NULL;
	}
}

/*
 * Shows the monitor as offline on each node that has left gracefully, because such a node runs no
 * monitors.
 */
static void mark_departed_nodes_offline(const struct request_context *req, node_mask nodes,
					struct core_monitor_info *info)
{
	unsigned int n;

	node_mask_for_each (n, nodes)
		if (info->on[n].status == MONITOR_UNUSED &&
		    req->health->nodes[n].state == PEER_LEFT)
			info->on[n].status = MONITOR_OFFLINE;
}

json_t *status_monitor_to_json(const struct request_context *req, size_t index)
{
	uint16_t m = (uint16_t)index;
	const struct monitor_config *config = &req->config->monitors[m];
	_cleanup_free_ char *url = config_hide_url_path(config->url);
	struct core_monitor_info info;
	const char *elsewhere;

	core_get_monitor_info(req->core, m, &info);
	mark_departed_nodes_offline(req, config->nodes, &info);
	elsewhere = most_common_monitor_status(&info, config->nodes);
	return status_json(
		monitor, .name = config->name, .type = config_monitor_type_to_string(config->type),
		.url = status_shows_urls(req) ? config->url : url, .comment = config->comment,
		.status =
			is_cluster_state_known(req) ? monitor_status_name(info.status) : "Unknown",
		.critical = config->critical, .recovery = recovery_target_name(req->config, config),
		.configured_nodes = monitor_nodes_to_json(req->config, config->nodes),
		.nodes = monitor_exceptions_to_json(req, &info, config->nodes, elsewhere),
		.default_status = elsewhere, .statistics = monitor_statistics_to_json(req, m));
}

/* ---- exclusion rules ---- */

json_t *status_exclusion_to_json(const struct request_context *req, size_t index)
{
	const struct config *config = req->config;
	const struct exclusion_config *rule = &config->exclusions[index];
	json_t *groups = json_array();

	for (uint16_t g = 0; g < config->n_groups; g++)
		if (rule->groups[g / 8] & 1U << g % 8)
			(void)json_array_append_new(groups, json_string(config->groups[g].name));
	return status_json(exclusion, .name = rule->name,
			   .kind = rule->absolute ? "absolute" : "normal", .groups = groups);
}
