/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Schedules the checks of a standby, one at a time, and reports their findings (G16c). */
#include "agent/daemon/node/standby_check.h"

#include "agent/daemon/node/prereq_client.h"
#include "include/config_mounts.h"
#include "include/resource_type.h"
#include "include/status.h"
#include "include/config_systemd.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/program.h"
#include "lib/util/utf8.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define FIRST_CHECK_US	    (5 * USEC_PER_SEC)
#define INTERVAL_US	    (30 * USEC_PER_SEC)
#define CONFIRM_US	    (3 * USEC_PER_SEC)
#define PAUSE_US	    USEC_PER_SEC /* between two jobs */
#define LAUNCHER_TIMEOUT_US (5 * USEC_PER_SEC)
#define CHECK_TIMEOUT_US    (120 * USEC_PER_SEC)
#define OUTPUT_MAX	    1024

static const struct {
	const char *key; /* in the output of the step */
	uint16_t begins, ends;
} topics[STANDBY_TOPIC_COUNT_] = {
	[STANDBY_DIFFERENCE] = {"difference", EVENT_STANDBY_DIFFERS, EVENT_STANDBY_MATCHES},
	[STANDBY_RISK] = {"risk", EVENT_WRITES_AT_RISK, EVENT_WRITES_AT_RISK_ENDED},
	[STANDBY_OBSTACLE] = {"obstacle", EVENT_REHEARSAL_FAILED, EVENT_REHEARSAL_PASSED},
	[STANDBY_UNCHECKED] = {"unchecked", EVENT_STANDBY_UNCHECKED, EVENT_STANDBY_CHECKED},
};

uint8_t standby_check_find_owner(const struct daemon_context *ctx, uint16_t group)
{
	struct core_group_info info;

	core_get_group_info(ctx->core, group, clock_boottime(), &info);
	return info.state == GROUP_ONLINE ? info.current : (uint8_t)NODE_NONE;
}

node_mask standby_check_get_members(const struct daemon_context *ctx)
{
	struct core_self_info info;

	assert(ctx->self < NODES_MAX);
	core_get_self_info(ctx->core, clock_boottime(), &info);
	return info.view.members | node_bit(ctx->self);
}

static bool is_standby(const struct daemon_context *ctx, uint16_t g)
{
	const struct group_config *group = &ctx->config->groups[g];
	struct core_group_info info;

	core_get_group_info(ctx->core, g, clock_boottime(), &info);
	return memchr(group->nodes, ctx->self, group->n_nodes) && info.current != ctx->self &&
	       info.desired.target_state == TARGET_ONLINE;
}

static const char *get_service_unit(const struct resource_config *r)
{
	const char *unit = r->type->get_unit ? r->type->get_unit(r) : "";

	return strcmp(strrchr(unit, '.') ?: "", ".service") == 0 ? unit : NULL;
}

/* ---- the input of a step ---- */

static json_t *list_addresses(const struct node_config *node)
{
	json_t *addresses = json_array();
	char text[INET6_ADDRSTRLEN];

	for (uint8_t i = 0; i < node->n_links; i++)
		if (*address_format(&node->link[i], text))
			(void)json_array_append_new(addresses, json_string(text));
	return addresses;
}

static json_t *describe_nodes(const struct daemon_context *ctx, node_mask nodes, bool is_owner)
{
	const node_mask members = standby_check_get_members(ctx);
	json_t *peers = json_array(), *addresses = json_object();
	unsigned int n;

	node_mask_for_each (n, nodes) {
		const struct node_config *node = &ctx->config->nodes[n];

		(void)json_object_set_new(addresses, node->name, list_addresses(node));
		if (n != ctx->self && members & node_bit(n))
			(void)json_array_append_new(peers, json_string(node->name));
	}
	return json_pack("{s:s, s:b, s:o, s:o}", "self", ctx->config->nodes[ctx->self].name,
			 "is_owner", is_owner, "peers", peers, "addresses", addresses);
}

static json_t *describe_database(const struct resource_config *r)
{
	if (!config_is_postgres(r))
		return NULL;
	const struct database_config database = r->type->database(r);

	return json_pack("{s:s, s:s, s:s?}", "user", database.user, "data_directory",
			 database.data_directory, "config_file", database.config_file);
}

/* Returns NULL unless the standbys follow the owner (G16f). Commands always can, for a database. */
static json_t *describe_following(const struct daemon_context *ctx, const struct resource_config *r)
{
	const struct group_config *group = &ctx->config->groups[r->group];
	json_t *following, *content;
	node_mask nodes = 0;

	if (config_get_following(r) != FOLLOWING_ON && !config_is_postgres(r))
		return NULL;
	for (uint8_t i = 0; i < group->n_nodes; i++)
		nodes |= node_bit(group->nodes[i]);
	following =
		describe_nodes(ctx, nodes, standby_check_find_owner(ctx, r->group) == ctx->self);
	content = json_array();
	for (char *const *path = systemd_get_content_paths(r); path && *path; path++)
		(void)json_array_append_new(content, json_string(*path));
	(void)json_object_set_new(following, "content_paths", content);
	(void)json_object_set_new(following, "database", describe_database(r));
	return following;
}

json_t *standby_check_describe_node(const struct daemon_context *ctx)
{
	const struct config *config = ctx->config;
	json_t *following, *groups;
	node_mask nodes = 0;

	if (config->shares_node_files != FOLLOWING_ON || config->nodes[ctx->self].witness)
		return json_object();
	for (uint8_t n = 0; n < config->n_nodes; n++)
		nodes |= config->nodes[n].witness ? 0 : node_bit(n);
	following = describe_nodes(ctx, nodes, true);
	groups = json_array();
	for (size_t i = 0; i < VARLINK_ACCESS_COUNT_; i++)
		(void)json_array_append_new(groups, json_string(config->access_group[i]));
	(void)json_object_set_new(following, "access_groups", groups);
	return json_pack("{s:s, s:s, s:s, s:s?, s:o}", "socket", config->socket_path,
			 "run_directory", config->run_directory, "state_directory",
			 config->state_directory, "key_file", config->key_file, "following",
			 following);
}

const char *standby_check_get_subject(const struct resource_config *r,
				      char ret[static SUBJECT_SIZE])
{
	if (!config_is_postgres(r))
		return get_service_unit(r) ?: "/";
	(void)snprintf(ret, SUBJECT_SIZE, "%s" FOLLOWED_DATABASE_SUFFIX, r->name);
	return ret;
}

json_t *standby_check_describe_resource(const struct daemon_context *ctx, uint16_t index)
{
	const struct config *config = ctx->config;
	const struct resource_config *r = &config->resources[index];
	_cleanup_(config_free_mounts) struct config_mounts *mounts = config_collect_mounts(config);
	json_auto_t *points = json_array(), *addresses = json_array(), *units = json_array();
	json_auto_t *compared = json_array(), *local = json_array();
	uint8_t owner = standby_check_find_owner(ctx, r->group);
	char text[INET6_ADDRSTRLEN];
	bool has_storage = false;

	if (!mounts)
		return NULL;
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *other = &config->resources[i];

		if (mounts->path[i])
			(void)json_array_append_new(points, json_string(mounts->path[i]));
		has_storage |= mounts->path[i] && other->group == r->group;
		if (get_service_unit(other))
			(void)json_array_append_new(units, json_string(get_service_unit(other)));
		if (other->fip && other->group == r->group &&
		    inet_ntop(other->fip->family, &other->fip->address, text, sizeof text))
			(void)json_array_append_new(addresses, json_string(text));
		for (char **path = other->local_directories;
		     other->group == r->group && path && *path; path++)
			(void)json_array_append_new(local, json_string(*path));
	}
	for (char *const *path = systemd_get_compared_paths(r); path && *path; path++)
		(void)json_array_append_new(compared, json_string(*path));
	return json_pack(
		"{s:O, s:O, s:s?, s:s, s:s, s:s, s:s?, s:O, s:O, s:O, s:b, s:b, s:b, s:o*}",
		"compared_paths", compared, "local_directories", local, "owner",
		owner == NODE_NONE || owner == ctx->self ? NULL : config->nodes[owner].name,
		"socket", config->socket_path, "run_directory", config->run_directory,
		"state_directory", config->state_directory, "key_file", config->key_file,
		"mount_points", points, "addresses", addresses, "units", units, "clone",
		r->everywhere, "has_storage", has_storage && !r->everywhere && !r->local_data,
		"provided",
		prereq_may_be_provided(config, index) || config->groups[r->group].n_start_after,
		"following", describe_following(ctx, r));
}

json_t *standby_check_describe_unit(const struct daemon_context *ctx, const char *unit)
{
	char subject[SUBJECT_SIZE];

	if (strcmp(unit, FOLLOWED_NODE) == 0)
		return standby_check_describe_node(ctx);
	for (uint16_t i = 0; i < ctx->config->n_resources; i++)
		if (strcmp(standby_check_get_subject(&ctx->config->resources[i], subject), unit) ==
		    0)
			return standby_check_describe_resource(ctx, i);
	return json_object();
}

/* ---- the differences of all nodes ---- */

struct standby_difference *standby_check_find(struct standby_check *check, const char *group,
					      uint8_t node, uint8_t topic)
{
	for (size_t i = 0; i < STANDBY_DIFFERENCES_MAX; i++) {
		struct standby_difference *d = &check->differences[i];

		if (group ? *d->text && d->node == node && d->topic == topic &&
				    strcmp(d->group, group) == 0
			  : !*d->text)
			return d;
	}
	return NULL;
}

void standby_check_apply_event(struct standby_check *check, const struct event *event)
{
	const struct config *config = check->ctx->config;
	struct standby_difference *d;
	uint8_t topic = 0;

	if (event->id == EVENT_AGENT_STARTED || event->id == EVENT_AGENT_RESUMED)
		for (d = check->differences; d < check->differences + STANDBY_DIFFERENCES_MAX; d++)
			if (d->node == event->origin)
				*d->text = '\0';
	if (event->id == EVENT_FILES_COPIED && event->origin == check->ctx->self)
		standby_check_repeat(check);
	while (topic < STANDBY_TOPIC_COUNT_ && event->id != topics[topic].begins &&
	       event->id != topics[topic].ends)
		topic++;
	if (topic == STANDBY_TOPIC_COUNT_ || event->group >= config->n_groups)
		return;
	d = standby_check_find(check, config->groups[event->group].name, event->origin, topic)
		    ?: standby_check_find(check, NULL, 0, 0);
	if (!d)
		return;
	*d = (struct standby_difference){
		.node = event->origin, .topic = topic, .in_files = event->arg[0]};
	(void)snprintf(d->group, sizeof d->group, "%s", config->groups[event->group].name);
	if (event->id == topics[topic].begins)
		memcpy(d->text, event->text, sizeof d->text);
}

static void report_topic(struct standby_check *check, uint16_t group, uint8_t topic)
{
	struct daemon_context *ctx = check->ctx;
	const struct standby_difference *known =
		standby_check_find(check, ctx->config->groups[group].name, ctx->self, topic);
	const char *text = "";
	bool in_files = false;
	struct event event;

	for (uint16_t i = 0; i < ctx->config->n_resources && !in_files; i++) {
		const struct standby_result *result = &check->results[i];

		if (ctx->config->resources[i].group != group || !*result->found[topic])
			continue;
		in_files = topic == STANDBY_DIFFERENCE && result->differs_in_files;
		if (!*text || in_files)
			text = result->found[topic];
	}
	/* An event that finds no free entry would be repeated for ever. */
	if (known ? strcmp(known->text, text) == 0
		  : !*text || !standby_check_find(check, NULL, 0, 0))
		return;
	event = context_make_event(ctx, *text ? topics[topic].begins : topics[topic].ends);
	event.group = group;
	event.arg[0] = in_files;
	(void)snprintf(event.text, sizeof event.text, "%s", text);
	ctx->log_event(ctx, &event);
}

/* ---- results ---- */

/*
 * A single finding may come from files that were just being replaced, or that an administrator is
 * changing on one node after the other. Returns true if the finding still needs its confirmation.
 */
static bool update_finding(char text[static EVENT_TEXT_SIZE], bool *seen, const char *found)
{
	bool is_first = *found && !*seen;

	*seen = *found;
	if (!is_first)
		(void)utf8_sanitize(text, EVENT_TEXT_SIZE, found, strlen(found));
	return is_first;
}

/* A finding that is NULL or missing is unknown, and leaves the earlier one in place. */
static void record_result(struct standby_result *result, const char *failure, const json_t *found)
{
	bool confirm = failure && update_finding(result->failure, &result->saw_failure, failure);

	for (size_t t = 0; t < STANDBY_TOPIC_COUNT_; t++) {
		const char *text = json_string_value(json_object_get(found, topics[t].key));

		if (text)
			confirm |= update_finding(result->found[t], &result->saw[t], text);
	}
	if (json_object_get(found, "difference"))
		result->differs_in_files = field_get_bool(found, "in_files");
	result->due = ha_time_add(clock_boottime(), confirm ? CONFIRM_US : INTERVAL_US);
}

static void end_job(struct standby_check *check)
{
	check->job = 0;
	check->idle_until = ha_time_add(clock_boottime(), PAUSE_US);
}

static void on_launcher_done(uint32_t, const struct proc_result *end, void *userdata)
{
	struct standby_check *check = userdata;

	end_job(check);
	record_result(&check->launcher,
		      end->aborted ? "it cannot start programs. Restart holdfast.service there"
				   : "",
		      NULL);
}

static void on_check_done(uint32_t, const struct proc_result *end, void *userdata)
{
	struct standby_check *check = userdata;
	_cleanup_close_ int output = check->output;
	char text[OUTPUT_MAX];
	ssize_t n = proc_succeeded(end) ? pread(output, text, sizeof text, 0) : 0;
	json_auto_t *reply = n > 0 ? json_loadb(text, (size_t)n, 0, NULL) : NULL;
	struct standby_result *result = &check->results[check->resource];

	end_job(check);
	if (check->outdated)
		return;
	if (end->aborted) {
		record_result(result, "the rehearsal of its start hangs", NULL);
	} else if (!reply || json_object_get(reply, "failure")) {
		/* An old failure must not outlast the means to check it. */
		const char *reason = reply ? field_get_string(reply, "failure") : end->text;
		json_auto_t *found = json_pack("{s:s, s:o}", "obstacle", "", "unchecked",
					       status_string_to_json(reason));

		record_result(result, "", found);
	} else {
		record_result(result, json_string_value(json_object_get(reply, "obstacle")), reply);
	}
	check->unreported = true;
}

const char *standby_check_get_failure(const struct standby_check *check, uint16_t group)
{
	const struct config *config = check->ctx->config;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const char *text = *check->launcher.failure ? check->launcher.failure
							    : check->results[i].failure;

		if (*text && config->resources[i].group == group && !config->resources[i].fip)
			return is_standby(check->ctx, group) ? text : NULL;
	}
	return NULL;
}

/* ---- jobs ---- */

static void start_launcher_check(struct standby_check *check)
{
	const struct proc_program program = {
		.name = "rehearsal",
		.argv = (char *[]){(char[]){"/bin/true"}, NULL},
		.timeout_us = ha_time_scale(LAUNCHER_TIMEOUT_US, check->ctx->timeout_ratio),
		.dies_with_parent = true};
	int r = proc_job_start(check->ctx->jobs, &program, on_launcher_done, check);

	if (r > 0)
		check->job = (uint32_t)r;
	else
		on_launcher_done(0, &(struct proc_result){.aborted = true}, check);
}

static void start_unit_check(struct standby_check *check, uint16_t index)
{
	json_auto_t *step =
		json_pack("{s:s, s:s, s:o}", "step", "summarize-standby", "unit",
			  get_service_unit(&check->ctx->config->resources[index]), "context",
			  standby_check_describe_resource(check->ctx, index));
	_cleanup_free_ char *text = json_dumps(step, JSON_COMPACT);
	_cleanup_close_ int input = text ? file_create_memfd("input", text, strlen(text)) : -ENOMEM;
	_cleanup_close_ int output = file_create_memfd("output", "", 0);
	char path[PATH_MAX];
	const struct proc_program program = {
		.name = "standby",
		.argv = (char *[]){path, (char[]){"unit"}, NULL},
		.input = input,
		.output = output,
		.timeout_us = ha_time_scale(CHECK_TIMEOUT_US, check->ctx->timeout_ratio),
		.dies_with_parent = true};
	int r = input < 0    ? input
		: output < 0 ? output
			     : program_find_executable("holdfast-tool", path);

	if (r >= 0)
		r = proc_job_start(check->ctx->jobs, &program, on_check_done, check);
	check->resource = index;
	check->outdated = false;
	if (r < 0) {
		record_result(&check->results[index], "", NULL);
		return;
	}
	check->job = (uint32_t)r;
	check->output = TAKE_FD(output);
}

static bool is_due(struct standby_result *result, ha_time now)
{
	if (!result->due.us)
		result->due = ha_time_add(now, FIRST_CHECK_US);
	return ha_time_reached(result->due, now);
}

/* Findings last while a group has no owner, and end when this node is no longer its standby. */
static void forget_result(struct standby_check *check, uint16_t index)
{
	for (size_t t = 0; t < STANDBY_TOPIC_COUNT_; t++)
		check->unreported |= *check->results[index].found[t] != '\0';
	check->outdated |= check->resource == index;
	check->results[index] = (struct standby_result){0};
}

void standby_check_start_if_due(struct standby_check *check, ha_time now)
{
	const struct config *config = check->ctx->config;
	uint16_t next = UINT16_MAX;
	bool needs_launcher = false;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		struct standby_result *result = &check->results[i];

		if (r->fip || !is_standby(check->ctx, r->group)) {
			forget_result(check, i);
			continue;
		}
		(void)snprintf(result->resource, sizeof result->resource, "%s", r->name);
		/* A check must not compete with a failover. */
		if (standby_check_find_owner(check->ctx, r->group) == NODE_NONE)
			continue;
		needs_launcher = true;
		if (get_service_unit(r) && is_due(result, now) &&
		    (next == UINT16_MAX || ha_time_before(result->due, check->results[next].due)))
			next = i;
	}
	for (uint16_t g = 0; check->unreported && g < config->n_groups; g++)
		for (size_t t = 0; t < STANDBY_TOPIC_COUNT_; t++)
			report_topic(check, g, (uint8_t)t);
	check->unreported = false;
	if (check->job || !ha_time_reached(check->idle_until, now))
		return;
	if (needs_launcher && is_due(&check->launcher, now))
		start_launcher_check(check);
	else if (next != UINT16_MAX && !check->launcher.saw_failure)
		start_unit_check(check, next);
}

void standby_check_repeat(struct standby_check *check)
{
	check->outdated = true;
	for (uint16_t i = 0; i < check->ctx->config->n_resources; i++)
		check->results[i].due = clock_boottime();
}

void standby_check_reload(struct standby_check *check)
{
	const struct config *config = check->ctx->config;
	_cleanup_free_ struct standby_result *old = malloc(sizeof check->results);

	if (old)
		memcpy(old, check->results, sizeof check->results);
	memset(check->results, 0, sizeof check->results);
	for (uint16_t i = 0; old && i < config->n_resources; i++) {
		for (size_t k = 0; get_service_unit(&config->resources[i]) && k < RESOURCES_MAX;
		     k++)
			if (strcmp(old[k].resource, config->resources[i].name) == 0)
				check->results[i] = old[k];
		check->results[i].due = HA_TIME_ZERO;
	}
	check->outdated = check->unreported = true;
}
