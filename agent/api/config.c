/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The methods that bring another configuration: its text comes in parts, is checked and kept, and
 * is then agreed on by the cluster, or written by an agent that has stopped. */
#include "agent/apply/apply.h"
#include "include/config_take.h"
#include "include/deciders.h"
#include "agent/api/internal.h"
#include "agent/files/files.h"

#include "util/clock.h"
#include "util/log.h"
#include "util/utf8.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ANSWER_GRACE_US (500 * USEC_PER_MSEC)
#define CHECK_US	(30 * USEC_PER_SEC)
#define GET_PART	(32 * 1024)

static void drop_upload(struct upload *upload)
{
	free(upload->text);
	*upload = (struct upload){0};
}

void ctl_config_done(struct ctl_config *c)
{
	drop_upload(&c->upload);
	free(TAKE_PTR(c->unchecked));
	json_decref(TAKE_PTR(c->prepared));
}

bool ctl_config_gone(struct api *api, const struct ctl_call *call)
{
	struct ctl_config *c = &api->ctl_config;

	if (c->checking == call)
		c->checking = NULL;
	else if (c->preparing == call)
		c->preparing = NULL;
	else if (c->installing == call)
		c->installing = NULL;
	else
		return false;
	return true;
}

void ctl_config_client_gone(struct api *api, const void *client)
{
	if (api->ctl_config.reserving != client)
		return;
	api->ctl_config.reserving = NULL;
	apply_give_up(api->apply);
	api->host->turn(api->host);
}

static const char *string_of(json_t *parameters, const char *name)
{
	return json_string_value(json_object_get(parameters, name));
}

/* ---- ConfigReserve, ConfigPut ---- */

static void refuse_reserved(const struct api *api, struct ctl_call *call)
{
	ctl_refuse(call, "busy",
		   "another 'config apply' is under way, on node %s. Wait until it has ended",
		   api->ctl_config.reserved_by);
}

static bool is_id(const char *id)
{
	return id && *id && strlen(id) <= UPLOAD_ID_MAX;
}

/* Groups may be stopped for a client's text: no other text replaces it until the client goes. */
void ctl_config_reserve(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const char *id = string_of(parameters, "id"), *origin = ctl_call_origin(call);
	struct api *api = userdata;
	struct ctl_config *c = &api->ctl_config;

	if (!is_id(id)) {
		ctl_reply_invalid(call, "id");
	} else if (c->reserving && c->reserving != ctl_call_client(call)) {
		refuse_reserved(api, call);
	} else {
		c->reserving = ctl_call_client(call);
		(void)snprintf(c->reserved, sizeof c->reserved, "%s", id);
		(void)snprintf(c->reserved_by, sizeof c->reserved_by, "%s",
			       origin ? origin : api->host->config->nodes[api->host->self].name);
		ctl_reply(call, NULL);
	}
}

static int add_part(struct upload *upload, const char *text, size_t n)
{
	char *more;

	if (n > APPLY_TEXT_MAX - upload->n)
		return -EFBIG;
	more = realloc(upload->text, upload->n + n + 1);
	if (!more)
		return -ENOMEM;
	upload->text = more;
	memcpy(more + upload->n, text, n + 1);
	upload->n += n;
	return 0;
}

void ctl_config_put(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct upload *upload = &api->ctl_config.upload;
	const char *id = string_of(parameters, "id"), *text = string_of(parameters, "text");
	uint64_t offset;
	int r;

	if (!is_id(id) || !text) {
		ctl_reply_invalid(call, text ? "id" : "text");
		return;
	}
	if (api->ctl_config.reserving && strcmp(id, api->ctl_config.reserved) != 0) {
		refuse_reserved(api, call);
		return;
	}
	if (!ctl_get_number(call, parameters, "offset", UINT64_MAX, &offset))
		return;
	if (offset == 0) {
		drop_upload(upload);
		(void)snprintf(upload->id, sizeof upload->id, "%s", id);
	}
	if (strcmp(upload->id, id) != 0 || offset != upload->n) {
		ctl_refuse(call, "busy", "another configuration is being sent to this node");
		return;
	}
	r = add_part(upload, text, strlen(text));
	if (r == -EFBIG) {
		drop_upload(upload);
		ctl_refuse(call, "too-long", "a configuration has at most 1 MiB");
		return;
	}
	ctl_reply_checked(call, r < 0 ? NULL : json_pack("{s:I}", "size", (json_int_t)upload->n));
}

/* ---- ConfigPrepare ---- */

/* Returns `list`. */
static json_t *add_problems(json_t *list, const struct config_report *report)
{
	for (size_t i = 0; i < report->n; i++) {
		const struct config_problem *p = &report->problem[i];

		(void)json_array_append_new(list, json_pack("{s:I, s:b, s:s}", "line",
							    (json_int_t)p->line, "warning",
							    p->warning, "text", p->text));
	}
	return list;
}

/* An array of the lines of a text. */
static json_t *lines_json(const char *text)
{
	json_t *list = text ? json_array() : NULL;

	while (list && *text) {
		size_t n = strcspn(text, "\n");
		char *line = strndup(text, n);

		if (json_array_append_new(list, status_text(line)) < 0) {
			json_decref(list);
			list = NULL;
		}
		free(line);
		text += n + (text[n] == '\n');
	}
	return list;
}

static json_t *affected_json(const struct config *from, const struct config *to)
{
	uint8_t affected[GROUPS_MAX / 8];
	json_t *list = json_array();

	config_affected(from, to, affected);
	for (uint16_t g = 0; list && g < from->n_groups; g++)
		if (affected[g / 8] & 1U << g % 8)
			(void)json_array_append_new(list, json_string(from->groups[g].name));
	return list;
}

static json_t *prepared_json(const struct api *api, const struct config_report *report)
{
	const struct config *to = api->apply->pending;
	char hash[24];

	(void)snprintf(hash, sizeof hash, "%016" PRIx64, to->hash);
	return json_pack("{s:s, s:b, s:I, s:o, s:o, s:o}", "hash", hash, "removed",
			 api->apply->pending_removes_us, "generation",
			 (json_int_t)api->apply->generation_max, "problems",
			 add_problems(json_array(), report), "affected",
			 affected_json(api->host->config, to), "restart",
			 lines_json(api->apply->pending_reasons));
}

/* Adds the lines of `found` to the problems. False: an error is among them. */
static bool add_found(json_t *prepared, const char *found)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);

	if (!report)
		return false;
	config_report_add_lines(report, found);
	add_problems(json_object_get(prepared, "problems"), report);
	return report->errors == 0;
}

static void on_kept(void *userdata, bool ok, const char *found)
{
	struct api *api = userdata;
	struct ctl_config *c = &api->ctl_config;
	struct ctl_call *call = c->preparing;
	json_t *prepared = c->prepared;

	c->preparing = NULL;
	c->prepared = NULL;
	if (ok && prepared && !add_found(prepared, found)) {
		(void)json_object_set_new(prepared, "hash", json_string(""));
		apply_forget(api->apply);
	}
	if (!call) { /* the client has gone: nobody will ask for the rest */
		json_decref(prepared);
		apply_forget(api->apply);
	} else if (ok) {
		ctl_reply_checked(call, prepared);
	} else {
		json_decref(prepared);
		ctl_refuse(call, "store-failed", "%s", found);
	}
}

static void reply_problems(struct ctl_call *call, const struct config_report *report)
{
	ctl_reply_checked(call,
			  json_pack("{s:s, s:b, s:i, s:o, s:[], s:[]}", "hash", "", "removed", 0,
				    "generation", 0, "problems", add_problems(json_array(), report),
				    "affected", "restart"));
}

/*
 * What this node is to have. Who brings a file does not change what agents write in it; an order of
 * an agent changes nothing else, and must be made of what is in force. NULL: no memory.
 */
static char *whole_text(const struct api *api, const char *base)
{
	const char *text = api->ctl_config.upload.text;

	return base ? config_join(api->apply->text, text) : config_join(text, api->apply->text);
}

/* The configuration that the text was made of (`base`) is no longer in force. */
static bool is_outdated(const struct api *api, const char *base)
{
	uint64_t hash;

	return base && (files_parse_hash(base, &hash) < 0 || hash != api->host->config->hash);
}

static void refuse_prepare(struct ctl_call *call, int error)
{
	if (error == -ESTALE)
		ctl_refuse(call, "busy", "the configuration has changed meanwhile");
	else if (error == -EBUSY)
		ctl_refuse(call, "busy", "another configuration is being applied on this node");
	else
		ctl_refuse(call, "failed", "%s", strerror(-error));
}

static void on_checked(void *userdata, bool ok, const char *problems, size_t)
{
	struct api *api = userdata;
	struct ctl_config *c = &api->ctl_config;
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = TAKE_PTR(c->unchecked);
	struct ctl_call *call = TAKE_PTR(c->checking);
	int r;

	if (!call)
		return; /* the client has gone */
	if (!ok || !report) {
		ctl_refuse(call, "store-failed", "%s", report ? problems : "no memory");
		return;
	}
	config_report_add_lines(report, problems);
	if (c->made_of != api->host->config->hash)
		r = -ESTALE;
	else
		r = report->errors ? -EINVAL
				   : apply_prepare(api->apply, text, report, on_kept, api);
	if (r == -EINVAL) {
		reply_problems(call, report);
	} else if (r < 0) {
		refuse_prepare(call, r);
	} else {
		if (c->by_people)
			apply_check_edits(api->apply, report);
		c->preparing = call;
		json_decref(c->prepared);
		c->prepared = prepared_json(api, report);
	}
}

/* This process reads the text only when holdfast-work has found no error in it. */
static int have_checked(struct api *api, struct ctl_call *call, const char *base)
{
	struct ctl_config *c = &api->ctl_config;
	_cleanup_free_ char *text = whole_text(api, base);
	const struct files_job job = {.lane = FILES_DISK,
				      .limit_us = CHECK_US,
				      .args = {"check"},
				      .text = text,
				      .n = text ? strlen(text) : 0,
				      .done = on_checked,
				      .userdata = api};
	int r = text ? files_run(api->apply->files, &job) : -ENOMEM;

	if (r < 0)
		return r;
	c->checking = call;
	c->unchecked = TAKE_PTR(text);
	c->made_of = api->host->config->hash;
	c->by_people = !base;
	return 0;
}

void ctl_config_prepare(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct ctl_config *c = &api->ctl_config;
	const char *id = string_of(parameters, "id"), *base = string_of(parameters, "base");
	int r;

	if (!id || !c->upload.text || strcmp(id, c->upload.id) != 0) {
		ctl_reply_invalid(call, "id");
		return;
	}
	if (is_outdated(api, base))
		r = -ESTALE;
	else if (c->unchecked || api->apply->state == APPLY_KEEPING)
		r = -EBUSY;
	else
		r = have_checked(api, call, base);
	drop_upload(&c->upload);
	if (r < 0)
		refuse_prepare(call, r);
}

/* Not left to the manager: one that is broken on some node would keep all from a change. */
void ctl_config_state(struct ctl_call *call, json_t *, void *userdata)
{
	const struct api *api = userdata;
	const struct host *host = api->host;
	struct core_cluster_info cluster;
	struct core_peer_info self;
	char hash[17];

	core_cluster_info(host->core, clock_boot(), &cluster);
	core_peer_info(host->core, host->self, clock_boot(), &self);
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, host->config->hash);
	ctl_reply_checked(call, json_pack("{s:s, s:I, s:o, s:b}", "hash", hash, "generation",
					  (json_int_t)cluster.intent.config_generation, "problem",
					  status_text(api->apply->problem), "stopped",
					  self.phase == NODE_MODE_STOPPED));
}

void ctl_config_forget(struct ctl_call *call, json_t *, void *userdata)
{
	struct api *api = userdata;

	if (apply_agreed(api->apply)) {
		ctl_refuse(call, "busy", "the cluster is already changing to this configuration");
		return;
	}
	apply_forget(api->apply);
	ctl_reply(call, NULL);
	api->host->turn(api->host);
}

/* ---- ConfigCommit, ConfigInstall ---- */

/* Reads the parameter "hash". False: it is no hash, and the call has been answered. */
static bool read_hash(struct ctl_call *call, json_t *parameters, uint64_t *ret)
{
	const char *text = string_of(parameters, "hash");

	if (text && files_parse_hash(text, ret) >= 0)
		return true;
	ctl_reply_invalid(call, "hash");
	return false;
}

/* Every member could take the pending configuration now (rule C4). False: the call is answered. */
static bool all_can_take(const struct api *api, struct ctl_call *call, bool leave)
{
	struct core_self_info self;
	char why[APPLY_PROBLEM];
	unsigned int n;

	core_self_info(api->host->core, clock_boot(), &self);
	node_mask_for_each (n, self.view.members) {
		if (apply_can_take(api->host, api->apply->pending, (uint8_t)n, leave, why))
			continue;
		ctl_refuse(call, "group-running", "%s", why);
		return false;
	}
	return true;
}

/*
 * Rule C8. A node that is away goes on by the former arbiter, if it lives: then this node must not
 * go by another one. False: the call has been answered.
 */
static bool may_change_arbiter(const struct api *api, struct ctl_call *call)
{
	const struct config *config = api->host->config;
	struct core_peer_info info;

	if (!config_has_arbiter(config) ||
	    !(config_new_deciders(config, api->apply->pending) & DECIDER_ARBITER))
		return true;
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		core_peer_info(api->host->core, n, clock_boot(), &info);
		if (n == api->host->self || config->nodes[n].removed || info.state == PEER_MEMBER ||
		    info.state == PEER_LEFT || proof_is_off(info.proof))
			continue;
		ctl_refuse(call, "unproven",
			   "node %s is unreachable, and may still use the former "
			   "arbiter. Start it; or, if it has no power: holdfast fence "
			   "confirm %s",
			   config->nodes[n].name, config->nodes[n].name);
		return false;
	}
	return true;
}

void ctl_config_commit(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct apply *a = api->apply;
	uint64_t hash;
	bool leave, wait;

	if (!read_hash(call, parameters, &hash) ||
	    !ctl_get_flag(call, parameters, "leave_running", &leave) ||
	    !ctl_get_flag(call, parameters, "wait", &wait))
		return;
	if (a->state != APPLY_READY || a->pending->hash != hash || a->pending_restart) {
		ctl_refuse(call, "not-ready",
			   "this node does not have the new configuration ready");
		return;
	}
	if (!all_can_take(api, call, leave) || !may_change_arbiter(api, call))
		return;
	command_enter(api, call,
		      (struct command){.kind = REQUEST_CONFIG,
				       .target = NODE_NONE,
				       .group = UINT16_MAX,
				       .object = UINT16_MAX,
				       .value = hash,
				       .wait = wait});
}

bool ctl_config_is_awaited(const struct api *api)
{
	for (size_t i = 0; i < COMMANDS_MAX; i++)
		if (api->entered[i].call && api->entered[i].command.kind == REQUEST_CONFIG)
			return true;
	return false;
}

static void on_installed(void *userdata, bool ok, const char *why)
{
	struct api *api = userdata;
	struct ctl_config *c = &api->ctl_config;
	struct ctl_call *call = c->installing;

	c->installing = NULL;
	if (!ok) {
		log_err("cannot install the new configuration: %s", why);
		if (call)
			ctl_refuse(call, "store-failed", "%s", why);
		return;
	}
	if (call)
		ctl_reply(call, NULL);
	log_notice("restarting with the new configuration");
	/* The answer may have a way to go through the channel, which ends with this agent. */
	api->apply->again_at = ha_time_add(clock_boot(), ANSWER_GRACE_US);
	api->host->turn(api->host);
}

void ctl_config_install(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct apply *a = api->apply;
	struct core_self_info self;
	uint64_t hash, generation;
	int r;

	if (!read_hash(call, parameters, &hash) ||
	    !ctl_get_number(call, parameters, "generation", 0, &generation))
		return;
	if (generation == 0 || generation > EPOCH_MAX) {
		ctl_reply_invalid(call, "generation");
		return;
	}
	core_self_info(api->host->core, clock_boot(), &self);
	if (self.mode != NODE_MODE_STOPPED) {
		ctl_refuse(call, "running",
			   "the cluster service is running here. Stop it first: holdfast cluster "
			   "stop");
		return;
	}
	if (a->state != APPLY_READY || a->pending->hash != hash) {
		ctl_refuse(call, "not-ready",
			   "this node does not have the new configuration ready");
		return;
	}
	r = apply_install(api->apply, generation, on_installed, api);
	if (r < 0)
		ctl_refuse(call, "failed", "%s", strerror(-r));
	else
		api->ctl_config.installing = call;
}

/* ---- ConfigGet ---- */

void ctl_config_get(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct apply *a = api->apply;
	bool any = json_is_null(json_object_get(parameters, "hash")) ||
		   !json_object_get(parameters, "hash");
	uint64_t hash = api->host->config->hash, at;
	const char *text = a->text;
	size_t n;
	json_t *reply;
	char hex[24];

	if ((!any && !read_hash(call, parameters, &hash)) ||
	    !ctl_get_number(call, parameters, "offset", 0, &at))
		return;
	if (hash != api->host->config->hash)
		text = a->state == APPLY_READY && a->pending->hash == hash ? a->pending_text : NULL;
	if (!text) {
		ctl_refuse(call, "no-such-configuration", "this node does not have it");
		return;
	}
	n = strlen(text);
	if (at > n) {
		ctl_reply_invalid(call, "offset");
		return;
	}
	(void)snprintf(hex, sizeof hex, "%016" PRIx64, hash);
	reply = json_pack("{s:s%, s:I, s:s}", "text", text + at,
			  utf8_part(text + at, n - at, GET_PART), "total", (json_int_t)n, "hash",
			  hex);
	if (reply)
		ctl_reply(call, reply);
	else
		ctl_refuse(call, "not-utf-8", "the file is not UTF-8, or there is no memory");
}
