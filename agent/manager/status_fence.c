/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The fencing status: the core's decisions, combined with the results of this node's device checks.
 */
#include "agent/manager/request.h"

#include "lib/util/clock.h"

#include <stdio.h>
#include <string.h>

#define PROBLEM_SIZE (FENCE_TEXT + 2 * NAME_SIZE + 4)

/* ---- summaries ---- */

static const char *fence_check_name(enum fence_check check)
{
	static const char *const names[FENCE_CHECK_COUNT_] = {
		[FENCE_CHECK_UNKNOWN] = "Unknown",  [FENCE_CHECK_NORMAL] = "Normal",
		[FENCE_CHECK_DEGRADED] = "Caution", [FENCE_CHECK_ERROR] = "Error",
		[FENCE_CHECK_NONE] = "Unused",
	};

	return check < FENCE_CHECK_COUNT_ ? names[check] : "Unknown";
}

static enum fence_check combine_member_checks(const struct core_fence_info *info, uint8_t target,
					      node_mask members)
{
	unsigned int count[FENCE_CHECK_COUNT_] = {0}, n;

	node_mask_for_each (n, members & ~node_bit(target)) {
		if (info->check_by[n] < FENCE_CHECK_COUNT_)
			count[info->check_by[n]]++;
	}
	if (count[FENCE_CHECK_NORMAL] + count[FENCE_CHECK_DEGRADED] == 0) {
		if (count[FENCE_CHECK_ERROR])
			return FENCE_CHECK_ERROR;
		return count[FENCE_CHECK_UNKNOWN] ? FENCE_CHECK_UNKNOWN : FENCE_CHECK_NONE;
	}
	return count[FENCE_CHECK_DEGRADED] || count[FENCE_CHECK_ERROR] ? FENCE_CHECK_DEGRADED
								       : FENCE_CHECK_NORMAL;
}

bool fence_is_recorded_off(const struct request_context *req, uint8_t n,
			   const struct core_fence_info *info)
{
	struct core_peer_info peer;

	core_get_peer_info(req->core, n, req->now, &peer);
	return info->off_incarnation != 0 && info->off_incarnation >= peer.incarnation;
}

void fence_get_effective_info(const struct request_context *req, uint8_t target,
			      struct core_fence_info *ret)
{
	struct core_peer_info peer;
	bool reachable;

	core_get_fence_info(req->core, target, req->now, ret);
	core_get_peer_info(req->core, target, req->now, &peer);
	reachable = peer.state != PEER_UNKNOWN && peer.state != PEER_UNREACHABLE &&
		    peer.state != PEER_LEFT;
	if ((ret->state != FENCE_FAILED && ret->state != FENCE_DELAYED) ||
	    (!reachable && !fence_is_recorded_off(req, target, ret)))
		return;
	ret->state = FENCE_IDLE;
	ret->executor = NODE_NONE;
	ret->wait_us = 0;
}

/* Returns the nodes whose device checks count: the members, and always this node. */
static node_mask checking_nodes(const struct request_context *req)
{
	struct core_self_info self;

	core_get_self_info(req->core, req->now, &self);
	return (self.view.members & config_get_daemon_nodes(req->config)) | node_bit(req->self);
}

enum fence_check fence_combined_check(const struct request_context *req, uint8_t target,
				      const struct core_fence_info *info)
{
	enum fence_check check = combine_member_checks(info, target, checking_nodes(req));

	return check == FENCE_CHECK_NONE && req->config->nodes[target].n_fence_levels > 0
		       ? FENCE_CHECK_UNKNOWN
		       : check;
}

bool fence_check_is_pending(const struct request_context *req, uint8_t target,
			    const struct core_fence_info *info)
{
	return combine_member_checks(info, target, checking_nodes(req)) == FENCE_CHECK_UNKNOWN;
}

static const char *verification_name(const struct request_context *req, uint8_t target)
{
	return fence_verification_to_string(req->shm->nodes[target].fence.verification);
}

static const char *null_if_empty(const char *text)
{
	return *text ? text : NULL;
}

/* Formats the name of a fence device with its optional plug, for example "pdu:3". */
static char *format_device_name(const char *device, const char *plug, char name[2 * NAME_SIZE + 1])
{
	(void)snprintf(name, 2 * NAME_SIZE + 1, "%s%s%s", device, *plug ? ":" : "", plug);
	return name;
}

/* ---- GetStatus ---- */

static bool has_fencing_status(const struct request_context *req, uint8_t n,
			       const struct core_fence_info *info)
{
	return req->config->nodes[n].n_fence_levels > 0 || info->executor != NODE_NONE ||
	       info->state != FENCE_IDLE || info->confirmed_by_admin || info->votes_discounted;
}

/*
 * Returns a description of the first known problem with the fence devices of `target`: a
 * verification fault, or else a device that failed this node's check. Returns NULL if there is no
 * problem.
 */
static const char *describe_first_device_error(const struct request_context *req, uint8_t target,
					       char text[PROBLEM_SIZE])
{
	char name[2 * NAME_SIZE + 1];
	const struct fence_device *all = req->shm->devices;

	if (req->shm->nodes[target].fence.fault[0])
		return req->shm->nodes[target].fence.fault;
	for (const struct fence_device *d = all; d < all + req->shm->n_devices; d++) {
		if (d->target != target || target == req->self || d->state != FENCE_DEVICE_ERROR)
			continue;
		(void)snprintf(text, PROBLEM_SIZE, "%s: %s",
			       format_device_name(d->device, d->plug, name), d->text);
		return text;
	}
	return NULL;
}

json_t *status_fencing_to_json(const struct request_context *req)
{
	char text[PROBLEM_SIZE];
	json_t *entries = json_array();
	struct core_fence_info info;

	for (uint8_t n = 0; n < req->config->n_nodes; n++) {
		fence_get_effective_info(req, n, &info);
		if (!has_fencing_status(req, n, &info))
			continue;
		(void)json_array_append_new(
			entries,
			status_json(fencing, .node = req->config->nodes[n].name,
				    .check = fence_check_name(fence_combined_check(req, n, &info)),
				    .check_text = describe_first_device_error(req, n, text),
				    .verification = verification_name(req, n),
				    .state = fence_state_to_string((enum fence_state)info.state),
				    .executor = config_node_name(req->config, info.executor),
				    .wait_us = info.wait_us, .rounds = info.rounds,
				    .off = fence_is_recorded_off(req, n, &info),
				    .confirmed_by_admin = info.confirmed_by_admin,
				    .votes_discounted = info.votes_discounted));
	}
	return entries;
}

/* ---- FenceStatus ---- */

/*
 * Returns the display status of a fence device. The devices that fence this node are checked only
 * by other nodes, so they are shown as "Unused" here.
 */
static const char *device_status_name(const struct request_context *req,
				      const struct fence_device *d)
{
	if (d->target == req->self)
		return "Unused";
	return d->state == FENCE_DEVICE_NORMAL	? "Normal"
	       : d->state == FENCE_DEVICE_ERROR ? "Error"
						: "Unknown";
}

/*
 * Returns the status of one fencing level of node `n`. Its devices are listed in configuration
 * order.
 */
static json_t *fence_level_to_json(const struct request_context *req, uint8_t n, uint8_t level)
{
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
	uint8_t n_outlets = config_list_fence_outlets(req->config,
						      &req->config->nodes[n].fence[level], outlets);
	char name[2 * NAME_SIZE + 1];
	json_t *devices = json_array();
	const struct fence_device *all = req->shm->devices;
	uint64_t timeout_us = 0;
	size_t n_used = 0;

	for (const struct fence_device *d = all; d < all + req->shm->n_devices; d++) {
		const struct fence_device_config *device;

		if (d->target != n || d->level != level || n_used == n_outlets)
			continue;
		device = outlets[n_used++].device;
		if (device->timeout_us > timeout_us)
			timeout_us = device->timeout_us;
		(void)json_array_append_new(
			devices,
			json_pack("{s:s, s:s, s:s, s:s, s:o, s:I, s:o, s:I}", "name",
				  format_device_name(d->device, d->plug, name), "agent",
				  device->agent, "status", device_status_name(req, d),
				  "verification", fence_verification_to_string(d->verification),
				  "checked_wall_us",
				  d->checked_wall_us ? json_integer((json_int_t)d->checked_wall_us)
						     : json_null(),
				  "took_us", (json_int_t)d->took_us, "text",
				  status_string_to_json(d->text), "longest_off_us",
				  (json_int_t)d->longest_off_us));
	}
	return json_pack("{s:o, s:I}", "devices", devices, "timeout_us", (json_int_t)timeout_us);
}

static json_t *fence_levels_to_json(const struct request_context *req, uint8_t n)
{
	json_t *levels = json_array();

	for (uint8_t l = 0; l < req->config->nodes[n].n_fence_levels; l++)
		(void)json_array_append_new(levels, fence_level_to_json(req, n, l));
	return levels;
}

static json_t *member_checks_to_json(const struct request_context *req, uint8_t n,
				     const struct core_fence_info *info, node_mask members)
{
	json_t *entries = json_array();
	unsigned int by;

	node_mask_for_each (by, members & ~node_bit(n)) {
		if (by < req->config->n_nodes && info->check_by[by] != FENCE_CHECK_NONE)
			(void)json_array_append_new(
				entries,
				json_pack("{s:s, s:s}", "node", req->config->nodes[by].name,
					  "status",
					  fence_check_name((enum fence_check)info->check_by[by])));
	}
	return entries;
}

static json_t *fence_target_to_json(const struct request_context *req, uint8_t n)
{
	const struct shm_node *node = &req->shm->nodes[n];
	bool failed = node->fence_failed_wall_us != 0;
	struct core_fence_info info;
	struct core_peer_info peer;
	bool here;

	fence_get_effective_info(req, n, &info);
	core_get_peer_info(req->core, n, req->now, &peer);
	here = info.state == FENCE_RUNNING && info.executor == req->self;
	return json_pack(
		"{s:s, s:o, s:s, s:o, s:I, s:I, s:b, s:b, s:b, s:b, s:b, s:b, s:s, s:o, s:o, s:o, "
		"s:I, s:I, s:o, s:o, s:s, s:o, s:o}",
		"name", req->config->nodes[n].name, "levels", fence_levels_to_json(req, n), "check",
		fence_check_name(fence_combined_check(req, n, &info)), "checks",
		member_checks_to_json(req, n, &info, checking_nodes(req)), "off",
		(json_int_t)info.off_incarnation, "incarnation", (json_int_t)peer.incarnation,
		"confirmed_by_admin", info.confirmed_by_admin, "votes_discounted",
		info.votes_discounted, "was_member", info.was_synced_member, "member",
		peer.state == PEER_MEMBER || peer.state == PEER_UNRESPONSIVE, "self",
		n == req->self, "alive", health_node_has_power(&req->health->nodes[n]), "state",
		fence_state_to_string((enum fence_state)info.state), "executor",
		status_string_to_json(config_node_name(req->config, info.executor)), "level",
		here ? json_integer(info.level + 1) : json_null(), "attempt",
		here ? json_integer(info.try_number + 1) : json_null(), "rounds",
		(json_int_t)info.rounds, "wait_us", (json_int_t)info.wait_us, "failure_wall_us",
		failed ? json_integer((json_int_t)node->fence_failed_wall_us) : json_null(),
		"failure_text", status_string_to_json(failed ? node->fence_failure : NULL),
		"verification", verification_name(req, n), "fault",
		status_string_to_json(null_if_empty(node->fence.fault)), "on_failure",
		status_string_to_json(null_if_empty(node->fence.on_failure)));
}

json_t *handle_fence_status(struct request_context *req)
{
	const struct config *config = req->config;
	json_t *servers = json_array();
	struct core_self_info self;

	core_get_self_info(req->core, req->now, &self);
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].removed)
			(void)json_array_append_new(servers, fence_target_to_json(req, n));
	return json_pack("{s:I, s:s, s:s, s:s, s:b, s:s, s:b, s:b, s:o}", "now_wall_us",
			 (json_int_t)clock_wall_us(), "cluster", config->cluster_name, "self",
			 config->nodes[req->self].name, "takeover",
			 config->takeover == TAKEOVER_FENCE ? "fence" : "lease", "tie_breaking",
			 config_fencing_breaks_tie(config), "action",
			 config->fencing.off ? "off" : "reboot", "even_split", self.even_split,
			 "lease_by_even_split", self.lease_by_even_split, "nodes", servers);
}
