/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is shown of fencing: what the core decides joined with what the checks here say. */
#include "agent/api/fence.h"
#include "agent/api/internal.h"
#include "agent/guard/watchdog.h"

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

enum fence_check fence_check_over_all(const struct core_fence_info *info, uint8_t target,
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

static bool is_off(const struct host *host, uint8_t n, const struct core_fence_info *info,
		   ha_time now)
{
	struct core_peer_info peer;

	core_peer_info(host->core, n, now, &peer);
	return info->off != 0 && info->off >= peer.incarnation;
}

void fence_look(const struct host *host, uint8_t target, ha_time now, struct core_fence_info *ret)
{
	struct core_peer_info peer;
	bool heard;

	core_fence_info(host->core, target, now, ret);
	core_peer_info(host->core, target, now, &peer);
	heard = peer.state != PEER_UNKNOWN && peer.state != PEER_SILENT && peer.state != PEER_LEFT;
	if ((ret->state != FENCE_FAILED && ret->state != FENCE_DELAYED) ||
	    (!heard && !is_off(host, target, ret, now)))
		return;
	ret->state = FENCE_IDLE;
	ret->executor = NODE_NONE;
	ret->wait_us = 0;
}

/* Who is asked about the devices: the members; without a view this node alone. */
static node_mask askers(const struct host *host, ha_time now)
{
	struct core_self_info self;

	core_self_info(host->core, now, &self);
	return self.view.members | node_bit(host->self);
}

enum fence_check fence_check_now(const struct host *host, uint8_t target,
				 const struct core_fence_info *info, ha_time now)
{
	enum fence_check check = fence_check_over_all(info, target, askers(host, now));

	return check == FENCE_CHECK_NONE && host->config->nodes[target].n_fence_levels > 0
		       ? FENCE_CHECK_UNKNOWN
		       : check;
}

/* "pdu:3" */
static char *device_name(const char *device, const char *plug, char name[2 * NAME_SIZE + 1])
{
	(void)snprintf(name, 2 * NAME_SIZE + 1, "%s%s%s", device, *plug ? ":" : "", plug);
	return name;
}

/* ---- GetStatus ---- */

static bool is_shown(const struct host *host, uint8_t n, const struct core_fence_info *info)
{
	return host->config->nodes[n].n_fence_levels > 0 || info->executor != NODE_NONE ||
	       info->state != FENCE_IDLE || info->confirmed_by_person || info->waived;
}

/* The first device of a target that was in error here, and what it said; NULL: none was. */
static const char *problem(const struct api *api, uint8_t target, char text[PROBLEM_SIZE])
{
	char name[2 * NAME_SIZE + 1];
	const struct fence_device *d;

	for (size_t i = 0; (d = fencing_device(api->fencing, i)); i++) {
		if (d->target != target || d->state != FENCE_DEVICE_ERROR)
			continue;
		(void)snprintf(text, PROBLEM_SIZE, "%s: %s", device_name(d->device, d->plug, name),
			       d->text);
		return text;
	}
	return NULL;
}

json_t *status_fencing(const struct api *api, ha_time now)
{
	const struct host *host = api->host;
	char text[PROBLEM_SIZE];
	json_t *rows = json_array();
	struct core_fence_info info;

	for (uint8_t n = 0; n < host->config->n_nodes; n++) {
		fence_look(host, n, now, &info);
		if (!is_shown(host, n, &info))
			continue;
		(void)json_array_append_new(
			rows,
			status_json(fencing, .server = host->config->nodes[n].name,
				    .check = check_word(fence_check_now(host, n, &info, now)),
				    .check_text = problem(api, n, text),
				    .state = fence_state_to_string((enum fence_state)info.state),
				    .executor = names_node(host->config, info.executor),
				    .wait_us = info.wait_us, .rounds = info.rounds,
				    .off = is_off(host, n, &info, now),
				    .by_person = info.confirmed_by_person, .waived = info.waived));
	}
	return rows;
}

json_t *status_watchdog(const struct api *api, ha_time now)
{
	struct watchdog_status w;
	const char *state;

	watchdog_status(api->watchdog, now, &w);
	state = !w.device ? "off" : w.silent ? "silent" : w.armed ? "armed" : "refused";
	return status_json(watchdog, .state = state, .device = w.device,
			   .identity = w.identity && *w.identity ? w.identity : NULL,
			   .timeout_us = w.timeout_us,
			   .text = w.error && *w.error ? w.error
				   : w.nowayout	       ? "it cannot be disarmed (nowayout)"
						       : NULL);
}

/* ---- FenceStatus ---- */

/* The devices that fence this node are checked by other nodes: here they are "Unused". */
static const char *device_word(const struct api *api, const struct fence_device *d)
{
	if (d->target == api->host->self)
		return "Unused";
	return d->state == FENCE_DEVICE_NORMAL	? "Normal"
	       : d->state == FENCE_DEVICE_ERROR ? "Error"
						: "Unknown";
}

/* The devices of a level are in the order of the configuration. */
static json_t *level_json(const struct api *api, uint8_t n, uint8_t level)
{
	const struct fencing_config *fencing = &api->host->config->fencing;
	const struct fence_use_config *uses = api->host->config->nodes[n].fence[level].devices;
	char name[2 * NAME_SIZE + 1];
	json_t *devices = json_array();
	const struct fence_device *d;
	uint64_t timeout_us = 0;
	size_t n_used = 0;

	for (size_t i = 0; (d = fencing_device(api->fencing, i)); i++) {
		const struct fence_device_config *device;

		if (d->target != n || d->level != level)
			continue;
		device = &fencing->devices[uses[n_used++].device];
		if (device->timeout_us > timeout_us)
			timeout_us = device->timeout_us;
		(void)json_array_append_new(
			devices,
			json_pack("{s:s, s:s, s:s, s:o, s:I, s:o, s:I}", "name",
				  device_name(d->device, d->plug, name), "agent", device->agent,
				  "status", device_word(api, d), "checked_wall_us",
				  d->checked_wall_us ? json_integer((json_int_t)d->checked_wall_us)
						     : json_null(),
				  "took_us", (json_int_t)d->took_us, "text", status_text(d->text),
				  "longest_off_us", (json_int_t)d->longest_off_us));
	}
	return json_pack("{s:o, s:I}", "devices", devices, "timeout_us", (json_int_t)timeout_us);
}

static json_t *levels_json(const struct api *api, uint8_t n)
{
	json_t *levels = json_array();

	for (uint8_t l = 0; l < api->host->config->nodes[n].n_fence_levels; l++)
		(void)json_array_append_new(levels, level_json(api, n, l));
	return levels;
}

static json_t *checks_json(const struct host *host, uint8_t n, const struct core_fence_info *info,
			   node_mask members)
{
	json_t *rows = json_array();
	unsigned int by;

	node_mask_for_each (by, members & ~node_bit(n)) {
		if (by < host->config->n_nodes && info->check_by[by] != FENCE_CHECK_NONE)
			(void)json_array_append_new(
				rows, json_pack("{s:s, s:s}", "server",
						host->config->nodes[by].name, "status",
						check_word((enum fence_check)info->check_by[by])));
	}
	return rows;
}

/* Whether a record is about the target; NODE_NONE: about any. */
static bool is_about(const struct host *host, const struct fence_record *r, uint8_t target)
{
	const char *name = names_node(host->config, target);

	return target == NODE_NONE || (name && strcmp(r->target, name) == 0);
}

/* The newest order to switch it off, if that has failed. */
static const struct fence_record *last_failure(const struct api *api, uint8_t target)
{
	const struct fence_record *r;

	for (size_t i = 0; (r = fencing_record(api->fencing, i)); i++)
		if (r->verb == FENCE_VERB_OFF && is_about(api->host, r, target))
			return r->ok ? NULL : r;
	return NULL;
}

static json_t *target_json(const struct api *api, uint8_t n, ha_time now)
{
	const struct host *host = api->host;
	const struct fence_record *failure = last_failure(api, n);
	struct core_fence_info info;
	struct core_peer_info peer;
	bool here;

	fence_look(host, n, now, &info);
	core_peer_info(host->core, n, now, &peer);
	here = info.state == FENCE_RUNNING && info.executor == host->self;
	return json_pack(
		"{s:s, s:o, s:s, s:o, s:I, s:I, s:b, s:b, s:b, s:b, s:b, s:b, s:s, s:o, s:o, s:o, "
		"s:I, s:I, s:o, s:o}",
		"name", host->config->nodes[n].name, "levels", levels_json(api, n), "check",
		check_word(fence_check_now(host, n, &info, now)), "checks",
		checks_json(host, n, &info, askers(host, now)), "off", (json_int_t)info.off,
		"incarnation", (json_int_t)peer.incarnation, "by_person", info.confirmed_by_person,
		"waived", info.waived, "with", info.with, "member",
		peer.state == PEER_MEMBER || peer.state == PEER_STALLED, "self", n == host->self,
		"alive", verdict_is_alive(&api->facts->nodes[n]), "state",
		fence_state_to_string((enum fence_state)info.state), "executor",
		status_text(names_node(host->config, info.executor)), "level",
		here ? json_integer(info.level + 1) : json_null(), "try",
		here ? json_integer(info.try_number + 1) : json_null(), "rounds",
		(json_int_t)info.rounds, "wait_us", (json_int_t)info.wait_us, "failure_wall_us",
		failure ? json_integer((json_int_t)failure->wall_us) : json_null(), "failure_text",
		status_text(failure ? failure->text : NULL));
}

void ctl_fence_status(struct ctl_call *call, json_t *, void *userdata)
{
	const struct api *api = userdata;
	const struct config *config = api->host->config;
	ha_time now = clock_boot();
	json_t *servers = json_array();
	struct core_self_info self;

	core_self_info(api->host->core, now, &self);
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].removed)
			(void)json_array_append_new(servers, target_json(api, n, now));
	ctl_reply_checked(call,
			  json_pack("{s:I, s:s, s:s, s:s, s:b, s:s, s:b, s:b, s:o}", "now_wall_us",
				    (json_int_t)clock_wall_us(), "cluster", config->cluster_name,
				    "self", config->nodes[api->host->self].name, "takeover",
				    config->takeover == TAKEOVER_FENCE ? "fence" : "lease",
				    "tie_breaking", config_fence_tie(config), "action",
				    config->fencing.off ? "off" : "reboot", "tie", self.tie,
				    "lease_by_half", self.lease_by_half, "servers", servers));
}

/* ---- FenceHistory ---- */

json_t *ctl_fence_step_json(const struct fence_step *step)
{
	char device[2 * NAME_SIZE + 1];

	return json_pack("{s:i, s:o, s:s, s:b, s:I, s:o}", "level", step->level + 1, "device",
			 status_text(device_name(step->device, step->plug, device)), "step",
			 step->step, "ok", step->ok, "took_us", (json_int_t)step->took_us, "text",
			 status_text(step->text));
}

static json_t *order_json(const struct fence_record *r)
{
	json_t *steps = json_array();

	for (unsigned int i = 0; i < r->n_steps; i++) {
		struct fence_step step = r->steps[i];

		step.level = r->level;
		(void)json_array_append_new(steps, ctl_fence_step_json(&step));
	}
	return json_pack("{s:I, s:s, s:s, s:i, s:s, s:o, s:b, s:s, s:I, s:o, s:o}", "wall_us",
			 (json_int_t)r->wall_us, "server", r->target, "order",
			 fence_verb_to_string(r->verb), "level", r->level + 1, "by", r->by, "uid",
			 r->uid == (uid_t)-1 ? json_null() : json_integer((json_int_t)r->uid), "ok",
			 r->ok, "power",
			 fence_power_word_to_string((enum fence_power_word)r->power), "took_us",
			 (json_int_t)r->took_us, "text", status_text(r->text), "steps", steps);
}

json_t *ctl_fence_orders(const struct api *api, uint8_t target, size_t max)
{
	json_t *orders = json_array();
	const struct fence_record *r;

	for (size_t i = 0; (r = fencing_record(api->fencing, i)) && json_array_size(orders) < max;
	     i++)
		if (is_about(api->host, r, target))
			(void)json_array_append_new(orders, order_json(r));
	return orders;
}
