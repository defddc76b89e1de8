/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Orders about volumes that several nodes carry out together, step by step: more room, and the end
 * of a split (docs/volumes.md, U13). Another process asks the nodes for the steps
 * (agent/peers/steps.h); each does its own by VolumeStep. Old data are used by asking the core.
 */
#include "agent/api/command.h"
#include "agent/api/jobs.h"
#include "agent/api/order.h"
#include "agent/api/pair.h"
#include "agent/api/volume_steps.h"
#include "agent/files/files.h"
#include "agent/peers/steps.h"

#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#define STEPS_LIMIT_US (60 * USEC_PER_SEC)

/* ---- parameters ---- */

int steps_get_volume(const struct api *api, struct ctl_call *call, const json_t *parameters)
{
	const char *name = json_string_value(json_object_get(parameters, "volume"));
	int i = name ? config_find_volume(api->host->config, name) : -1;

	if (!name)
		ctl_reply_invalid(call, "volume");
	else if (i < 0)
		ctl_reply_no_such(call, kind_find("volume"), name);
	return i < 0 ? -1 : i;
}

/* ---- one step of another node's order ---- */

static void on_step(void *userdata, bool good, const char *problem)
{
	struct ctl_call *call = userdata;

	if (good)
		ctl_reply(call, NULL);
	else
		ctl_refuse(call, "failed", "%s", problem);
}

void ctl_volume_step(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *step = json_string_value(json_object_get(parameters, "step"));
	const char *name = json_string_value(json_object_get(parameters, "name"));
	const char *path = json_string_value(json_object_get(parameters, "path"));
	struct volume_order order = {0};
	struct api *api = userdata;
	uint64_t id;
	int what = step ? steps_find(step) : -1, r;

	if (!ctl_get_number(call, parameters, "volume", 0, &id) ||
	    !ctl_get_flag(call, parameters, "force", &order.force))
		return;
	if (what < 0 || (name && parse_name(name) < 0) ||
	    (path && strlen(path) >= sizeof order.path)) {
		ctl_reply_invalid(call, what < 0		       ? "step"
					: name && parse_name(name) < 0 ? "name"
								       : "path");
		return;
	}
	if (what == VOLUME_SNAPSHOT &&
	    volumes_snapshot(api->volumes, (uint32_t)id, VOLUME_SNAPSHOTS_MAX - 1)) {
		ctl_refuse(call, "too-long", "it has %d snapshots already. Delete one first",
			   VOLUME_SNAPSHOTS_MAX);
		return;
	}
	order.what = (uint8_t)what;
	order.id = (uint32_t)id;
	(void)snprintf(order.name, sizeof order.name, "%s", name ? name : "");
	(void)snprintf(order.path, sizeof order.path, "%s", path ? path : "");
	r = volumes_order(api->volumes, &order, on_step, call);
	if (r < 0)
		ctl_refuse(call, "failed", "%s",
			   *volumes_problem(api->volumes) ? volumes_problem(api->volumes)
							  : strerror(-r));
}

/* ---- all steps ---- */

void steps_add(struct steps *s, uint8_t node, enum volume_order_kind what, const char *name,
	       bool force)
{
	int n = snprintf(s->text + s->n, sizeof s->text - s->n, "%s %s %" PRIu32 " %s %d\n",
			 s->api->host->config->nodes[node].name, steps_word(what), s->id,
			 *name ? name : "-", force);

	s->n += n > 0 && (size_t)n < sizeof s->text - s->n ? (size_t)n : 0;
}

static void on_done(void *userdata, bool ok, const char *answer, size_t)
{
	struct steps *s = userdata;

	if (ok && s->then)
		s->then(s->api, s->parameters);
	else
		jobs_end(s->api, s->job, ok ? NULL : answer);
	json_decref(s->parameters);
	free(s);
}

void steps_begin(const struct steps *first, struct ctl_call *call, uint8_t kind,
		 const struct volume_config *volume)
{
	const char *origin = call ? ctl_call_origin(call) : NULL;
	struct order order = {.kind = kind,
			      .id = volume->id,
			      .value = first->value,
			      .uid = call ? ctl_call_uid(call) : 0};
	struct api *api = first->api;
	int from = origin ? config_find_node(api->host->config, origin) : api->host->self;
	struct steps *s = malloc(sizeof *s);
	struct files_job job = {
		.lane = FILES_STEPS,
		.limit_us = STEPS_LIMIT_US,
		/* what nobody has asked for is not asked for again either */
		.args = {"steps", api->host->config->socket_path, call ? "all" : "part"},
		.done = on_done,
		.userdata = s};
	int r;

	if (!s) {
		if (call)
			ctl_reply_checked(call, NULL);
		return;
	}
	*s = *first;
	json_incref(s->parameters);
	job.text = s->text;
	job.n = s->n;
	order.from = from < 0 ? NODE_NONE : (uint8_t)from;
	memcpy(order.object, volume->name, NAME_SIZE);
	r = files_run(api->files, &job);
	if (r < 0) {
		json_decref(s->parameters);
		free(s);
		if (call)
			ctl_refuse(call, answer_code_to_string(ANSWER_BUSY),
				   "too many commands wait on this node. Try again later");
		return;
	}
	s->job = jobs_begin(api, &order);
	if (call)
		ctl_reply_checked(call, json_pack("{s:I}", "job", (json_int_t)s->job));
}

void steps_name_by_time(const char *prefix, char ret[NAME_SIZE])
{
	time_t now = (time_t)(clock_wall_us() / USEC_PER_SEC);
	struct tm tm;
	size_t n = (size_t)snprintf(ret, NAME_SIZE, "%s", prefix);

	if (gmtime_r(&now, &tm))
		(void)strftime(ret + n, NAME_SIZE - n, "%Y%m%d-%H%M%S", &tm);
}

/* ---- more room ---- */

static void resize_if_it_fits(struct api *api, struct ctl_call *call, json_t *parameters,
			      const struct volume_config *volume)
{
	struct steps steps = {.api = api,
			      .id = volume->id,
			      .then = volume_resize,
			      .parameters = parameters,
			      .value = volume_new_size(parameters)};
	char bytes[24];

	(void)snprintf(bytes, sizeof bytes, "%" PRIu64, volume_new_size(parameters));
	for (uint8_t i = 0; i < volume->n_nodes; i++)
		steps_add(&steps, volume->nodes[i], VOLUME_FIT, bytes, false);
	steps_begin(&steps, call, JOB_VOLUME_MODIFY, volume);
}

/* First all its nodes are asked whether they have room. What is wrong otherwise is said as for all
 * orders. */
void ctl_volume_modify(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *name = json_string_value(json_object_get(parameters, "volume"));
	json_int_t bytes = json_integer_value(json_object_get(parameters, "bytes"));
	struct api *api = userdata;
	int i = name ? config_find_volume(api->host->config, name) : -1;
	const struct volume_config *volume = i < 0 ? NULL : &api->host->config->volumes[i];

	if (!volume || volume->deleted_s || bytes <= 0 || bytes > (json_int_t)VOLUME_BYTES_MAX ||
	    (uint64_t)bytes <= volume->bytes)
		ctl_volume_order(call, parameters, userdata);
	else if (pair_fits(api, call, volume, (uint64_t)bytes))
		resize_if_it_fits(api, call, parameters, volume);
}

/* ---- the end of a split ---- */

/* A node with a copy that is no member: its copy stays cut off (U4). NODE_NONE: there is none. */
static uint8_t who_is_out(const struct api *api, const struct verdict_volume *fact)
{
	unsigned int n;

	node_mask_for_each (n, fact->copies) {
		if (!api->facts->nodes[n].member)
			return (uint8_t)n;
	}
	return NODE_NONE;
}

/* False: the call has been answered. */
static bool can_heal(const struct api *api, struct ctl_call *call, uint8_t index, uint8_t keep,
		     bool force)
{
	const struct volume_config *volume = &api->host->config->volumes[index];
	const struct verdict_volume *fact = &api->facts->volumes[index];
	const char *name = api->host->config->nodes[keep].name;
	uint8_t out = who_is_out(api, fact);
	bool split = false;
	unsigned int n;

	node_mask_for_each (n, fact->copies)
		split |= fact->on[n].copy == COPY_SPLIT;
	if (!node_mask_has(fact->copies, keep))
		ctl_refuse(call, "bad-target", "node %s has no copy of volume %s", name,
			   volume->name);
	else if (!split)
		ctl_refuse(call, "nothing-to-do", "the copies of volume %s are not split",
			   volume->name);
	else if (out != NODE_NONE)
		ctl_refuse(call, "target-down",
			   "node %s has a copy of volume %s, and is not in the cluster. Repeat "
			   "this command when it is",
			   api->host->config->nodes[out].name, volume->name);
	else if (!node_mask_has(fact->intent.current, keep))
		ctl_refuse(call, "in-use",
			   "volume %s works with the data of another node. To use those of %s "
			   "instead: holdfast group stop %s, then holdfast volume promote %s %s "
			   "--accept-data-loss, then repeat this command",
			   volume->name, name,
			   fact->group < api->facts->n_groups ? api->facts->groups[fact->group].name
							      : volume->name,
			   volume->name, name);
	else if (!volume->thin && !force)
		ctl_refuse(call, "data-loss",
			   "no snapshot can be kept of the data that are overwritten: volume %s is "
			   "not thin. To accept that: --accept-data-loss",
			   volume->name);
	else
		return true;
	return false;
}

void ctl_volume_heal(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *keep = json_string_value(json_object_get(parameters, "keep"));
	struct api *api = userdata;
	const struct volume_config *volume;
	struct steps steps = {.api = api};
	int i = steps_get_volume(api, call, parameters), node;
	char lost[NAME_SIZE];
	bool force;

	if (i < 0 || !ctl_get_flag(call, parameters, "accept_data_loss", &force))
		return;
	node = keep ? config_find_node(api->host->config, keep) : -1;
	if (node < 0 && keep &&
	    (strcmp(keep, api->host->config->cluster_name) == 0 ||
	     config_find(api->host->config, CONFIG_SITE, keep) >= 0)) {
		pair_heal(api, call, &api->host->config->volumes[i],
			  config_find(api->host->config, CONFIG_SITE, keep) < 0, force);
		return;
	}
	if (node < 0) {
		if (keep)
			ctl_reply_no_such(call, kind_find("server"), keep);
		else
			ctl_reply_invalid(call, "keep");
		return;
	}
	facts_collect(api, clock_boot());
	if (!can_heal(api, call, (uint8_t)i, (uint8_t)node, force))
		return;
	volume = &api->host->config->volumes[i];
	steps.id = volume->id;
	steps_name_by_time("lost-", lost);
	for (uint8_t k = 0; k < volume->n_nodes; k++)
		if (volume->nodes[k] != node)
			steps_add(&steps, volume->nodes[k], VOLUME_DISCARD, lost, force);
	steps_add(&steps, (uint8_t)node, VOLUME_KEEP, "", false);
	steps_begin(&steps, call, JOB_VOLUME_HEAL, volume);
}

/* ---- old data ---- */

/* The index of a database among the core's volumes; -1: there is none of that name. */
static int find_database(const struct config *config, const char *name)
{
	for (uint8_t i = 0; name && i < config->n_databases; i++)
		if (strcmp(config->resources[config->databases[i].resource].name, name) == 0)
			return config_database_volume(config, &config->databases[i]);
	return -1;
}

void ctl_volume_promote(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	int found = find_database(config, json_string_value(json_object_get(parameters, "volume")));
	int i = found < 0 ? steps_get_volume(api, call, parameters) : found;
	int node = i < 0 ? -1 : ctl_get_object(config, call, parameters, "server");
	const struct verdict_volume *fact;
	char since[DURATION_STRLEN];
	bool consent;

	if (node < 0 || !ctl_get_flag(call, parameters, "accept_data_loss", &consent))
		return;
	facts_collect(api, clock_boot());
	fact = &api->facts->volumes[i];
	if (!consent && !node_mask_has(fact->complete, (unsigned int)node)) {
		ctl_refuse(call, "data-loss",
			   "the copy of %s %s on %s %s%s%s: what was written since then would be "
			   "lost. To accept that: --accept-data-loss",
			   verdict_noun(fact), fact->name, config->nodes[node].name,
			   fact->doubt ? "may be old" : "is old", fact->old_us ? " for " : "",
			   fact->old_us ? format_time_span(since, fact->old_us) : "");
		return;
	}
	command_enter(api, call, parameters,
		      (struct command){.kind = REQUEST_VOLUME_PROMOTE,
				       .target = (uint8_t)node,
				       .group = fact->group,
				       .object = (uint16_t)i,
				       .value = clock_wall_us() / USEC_PER_SEC});
}
