/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is shown of fencing: what the core decides joined with what the checks here say. */
#include "manage/question.h"

#include "util/clock.h"

#include <stdio.h>
#include <string.h>

#define PROBLEM_SIZE (FENCE_TEXT + 2 * NAME_SIZE + 4)

/* ---- words ---- */

static const char *check_word(enum fence_check check)
{
	static const char *const words[FENCE_CHECK_COUNT_] = {
		[FENCE_CHECK_UNKNOWN] = "Unknown",  [FENCE_CHECK_NORMAL] = "Normal",
		[FENCE_CHECK_DEGRADED] = "Caution", [FENCE_CHECK_ERROR] = "Error",
		[FENCE_CHECK_NONE] = "Unused",
	};

	return check < FENCE_CHECK_COUNT_ ? words[check] : "Unknown";
}

static enum fence_check check_over_all(const struct core_fence_info *info, uint8_t target,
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

bool fence_is_recorded_off(const struct question *q, uint8_t n, const struct core_fence_info *info)
{
	struct core_peer_info peer;

	core_peer_info(q->core, n, q->now, &peer);
	return info->off != 0 && info->off >= peer.incarnation;
}

void fence_look(const struct question *q, uint8_t target, struct core_fence_info *ret)
{
	struct core_peer_info peer;
	bool heard;

	core_fence_info(q->core, target, q->now, ret);
	core_peer_info(q->core, target, q->now, &peer);
	heard = peer.state != PEER_UNKNOWN && peer.state != PEER_SILENT && peer.state != PEER_LEFT;
	if ((ret->state != FENCE_FAILED && ret->state != FENCE_DELAYED) ||
	    (!heard && !fence_is_recorded_off(q, target, ret)))
		return;
	ret->state = FENCE_IDLE;
	ret->executor = NODE_NONE;
	ret->wait_us = 0;
}

/* Who is asked about the devices: the members; without a view this node alone. */
static node_mask askers(const struct question *q)
{
	struct core_self_info self;

	core_self_info(q->core, q->now, &self);
	return self.view.members | node_bit(q->self);
}

enum fence_check fence_check_now(const struct question *q, uint8_t target,
				 const struct core_fence_info *info)
{
	enum fence_check check = check_over_all(info, target, askers(q));

	return check == FENCE_CHECK_NONE && q->config->nodes[target].n_fence_levels > 0
		       ? FENCE_CHECK_UNKNOWN
		       : check;
}

bool fence_is_pending(const struct question *q, uint8_t target, const struct core_fence_info *info)
{
	return check_over_all(info, target, askers(q)) == FENCE_CHECK_UNKNOWN;
}

static const char *verification_word(const struct question *q, uint8_t target)
{
	return fence_verification_to_string(q->board->nodes[target].fence.verification);
}

static const char *unless_empty(const char *text)
{
	return *text ? text : NULL;
}

/* "pdu:3" */
static char *device_name(const char *device, const char *plug, char name[2 * NAME_SIZE + 1])
{
	(void)snprintf(name, 2 * NAME_SIZE + 1, "%s%s%s", device, *plug ? ":" : "", plug);
	return name;
}

/* ---- GetStatus ---- */

static bool is_shown(const struct question *q, uint8_t n, const struct core_fence_info *info)
{
	return q->config->nodes[n].n_fence_levels > 0 || info->executor != NODE_NONE ||
	       info->state != FENCE_IDLE || info->confirmed_by_person || info->waived;
}

/* The first device of a target that was in error here, and what it said; NULL: none was. */
static const char *problem(const struct question *q, uint8_t target, char text[PROBLEM_SIZE])
{
	char name[2 * NAME_SIZE + 1];
	const struct fence_device *all = q->board->devices;

	if (q->board->nodes[target].fence.fault[0])
		return q->board->nodes[target].fence.fault;
	for (const struct fence_device *d = all; d < all + q->board->n_devices; d++) {
		if (d->target != target || target == q->self || d->state != FENCE_DEVICE_ERROR)
			continue;
		(void)snprintf(text, PROBLEM_SIZE, "%s: %s", device_name(d->device, d->plug, name),
			       d->text);
		return text;
	}
	return NULL;
}

json_t *status_fencing(const struct question *q)
{
	char text[PROBLEM_SIZE];
	json_t *rows = json_array();
	struct core_fence_info info;

	for (uint8_t n = 0; n < q->config->n_nodes; n++) {
		fence_look(q, n, &info);
		if (!is_shown(q, n, &info))
			continue;
		(void)json_array_append_new(
			rows,
			status_json(fencing, .server = q->config->nodes[n].name,
				    .check = check_word(fence_check_now(q, n, &info)),
				    .check_text = problem(q, n, text),
				    .verification = verification_word(q, n),
				    .state = fence_state_to_string((enum fence_state)info.state),
				    .executor = names_node(q->config, info.executor),
				    .wait_us = info.wait_us, .rounds = info.rounds,
				    .off = fence_is_recorded_off(q, n, &info),
				    .by_person = info.confirmed_by_person, .waived = info.waived));
	}
	return rows;
}

/* ---- FenceStatus ---- */

/* The devices that fence this node are checked by other nodes: here they are "Unused". */
static const char *device_word(const struct question *q, const struct fence_device *d)
{
	if (d->target == q->self)
		return "Unused";
	return d->state == FENCE_DEVICE_NORMAL	? "Normal"
	       : d->state == FENCE_DEVICE_ERROR ? "Error"
						: "Unknown";
}

/* The devices of a level are in the order of the configuration. */
static json_t *level_json(const struct question *q, uint8_t n, uint8_t level)
{
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
	uint8_t n_outlets =
		config_fence_outlets(q->config, &q->config->nodes[n].fence[level], outlets);
	char name[2 * NAME_SIZE + 1];
	json_t *devices = json_array();
	const struct fence_device *all = q->board->devices;
	uint64_t timeout_us = 0;
	size_t n_used = 0;

	for (const struct fence_device *d = all; d < all + q->board->n_devices; d++) {
		const struct fence_device_config *device;

		if (d->target != n || d->level != level || n_used == n_outlets)
			continue;
		device = outlets[n_used++].device;
		if (device->timeout_us > timeout_us)
			timeout_us = device->timeout_us;
		(void)json_array_append_new(
			devices,
			json_pack("{s:s, s:s, s:s, s:s, s:o, s:I, s:o, s:I}", "name",
				  device_name(d->device, d->plug, name), "agent", device->agent,
				  "status", device_word(q, d), "verification",
				  fence_verification_to_string(d->verification), "checked_wall_us",
				  d->checked_wall_us ? json_integer((json_int_t)d->checked_wall_us)
						     : json_null(),
				  "took_us", (json_int_t)d->took_us, "text", status_text(d->text),
				  "longest_off_us", (json_int_t)d->longest_off_us));
	}
	return json_pack("{s:o, s:I}", "devices", devices, "timeout_us", (json_int_t)timeout_us);
}

static json_t *levels_json(const struct question *q, uint8_t n)
{
	json_t *levels = json_array();

	for (uint8_t l = 0; l < q->config->nodes[n].n_fence_levels; l++)
		(void)json_array_append_new(levels, level_json(q, n, l));
	return levels;
}

static json_t *checks_json(const struct question *q, uint8_t n, const struct core_fence_info *info,
			   node_mask members)
{
	json_t *rows = json_array();
	unsigned int by;

	node_mask_for_each (by, members & ~node_bit(n)) {
		if (by < q->config->n_nodes && info->check_by[by] != FENCE_CHECK_NONE)
			(void)json_array_append_new(
				rows, json_pack("{s:s, s:s}", "server", q->config->nodes[by].name,
						"status",
						check_word((enum fence_check)info->check_by[by])));
	}
	return rows;
}

static json_t *target_json(const struct question *q, uint8_t n)
{
	const struct board_node *node = &q->board->nodes[n];
	bool failed = node->fence_failed_wall_us != 0;
	struct core_fence_info info;
	struct core_peer_info peer;
	bool here;

	fence_look(q, n, &info);
	core_peer_info(q->core, n, q->now, &peer);
	here = info.state == FENCE_RUNNING && info.executor == q->self;
	return json_pack(
		"{s:s, s:o, s:s, s:o, s:I, s:I, s:b, s:b, s:b, s:b, s:b, s:b, s:s, s:o, s:o, s:o, "
		"s:I, s:I, s:o, s:o, s:s, s:o, s:o}",
		"name", q->config->nodes[n].name, "levels", levels_json(q, n), "check",
		check_word(fence_check_now(q, n, &info)), "checks",
		checks_json(q, n, &info, askers(q)), "off", (json_int_t)info.off, "incarnation",
		(json_int_t)peer.incarnation, "by_person", info.confirmed_by_person, "waived",
		info.waived, "with", info.with, "member",
		peer.state == PEER_MEMBER || peer.state == PEER_STALLED, "self", n == q->self,
		"alive", verdict_is_alive(&q->facts->nodes[n]), "state",
		fence_state_to_string((enum fence_state)info.state), "executor",
		status_text(names_node(q->config, info.executor)), "level",
		here ? json_integer(info.level + 1) : json_null(), "try",
		here ? json_integer(info.try_number + 1) : json_null(), "rounds",
		(json_int_t)info.rounds, "wait_us", (json_int_t)info.wait_us, "failure_wall_us",
		failed ? json_integer((json_int_t)node->fence_failed_wall_us) : json_null(),
		"failure_text", status_text(failed ? node->fence_failure : NULL), "verification",
		verification_word(q, n), "fault", status_text(unless_empty(node->fence.fault)),
		"on_failure", status_text(unless_empty(node->fence.on_failure)));
}

json_t *answer_fence_status(struct question *q)
{
	const struct config *config = q->config;
	json_t *servers = json_array();
	struct core_self_info self;

	core_self_info(q->core, q->now, &self);
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].removed)
			(void)json_array_append_new(servers, target_json(q, n));
	return json_pack("{s:I, s:s, s:s, s:s, s:b, s:s, s:b, s:b, s:o}", "now_wall_us",
			 (json_int_t)clock_wall_us(), "cluster", config->cluster_name, "self",
			 config->nodes[q->self].name, "takeover",
			 config->takeover == TAKEOVER_FENCE ? "fence" : "lease", "tie_breaking",
			 config_fence_tie(config), "action", config->fencing.off ? "off" : "reboot",
			 "tie", self.tie, "lease_by_half", self.lease_by_half, "servers", servers);
}
