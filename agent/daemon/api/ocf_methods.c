/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * API methods for holdfast-ocf (docs/design/clones.md). Failovers depend on them, so they do not go
 * through the manager.
 */
#include "agent/daemon/api/internal.h"
#include "include/ipc/ocf.h"
#include "include/resource.h"
#include "lib/status/status_common.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define EXCHANGE_TIMEOUT_US (10 * USEC_PER_SEC)

/* ---- OcfGetContext: what the core knows about one clone (include/ipc/ocf.h) ---- */

/* Returns the members to which the coordinator could assign the group once its clone is ready. */
static node_mask find_available_nodes(const struct daemon_context *ctx, node_mask members,
				      ha_time now)
{
	const struct config *config = ctx->config;
	node_mask nodes = 0;
	unsigned int n;

	node_mask_for_each (n, members) {
		struct core_peer_info info;

		core_get_peer_info(ctx->core, (uint8_t)n, now, &info);
		if (info.phase == NODE_MODE_ONLINE && !info.standby && !info.maintenance)
			nodes |= node_bit(n);
	}
	for (uint16_t m = 0; m < config->n_monitors; m++) {
		struct core_monitor_info info;

		if (!monitor_error_bans_groups(&config->monitors[m]))
			continue;
		core_get_monitor_info(ctx->core, m, &info);
		node_mask_for_each (n, members)
			nodes &= info.on[n].status == MONITOR_ERROR ? ~node_bit(n) : nodes;
	}
	return nodes;
}

static node_mask find_blocked_nodes(const struct core_group_info *group)
{
	node_mask nodes = group->banned_on;

	for (unsigned int n = 0; n < NODES_MAX; n++)
		nodes |= group->unmet_prereq[n] == PREREQ_MISSING ? node_bit(n) : 0;
	return nodes;
}

static json_t *record_to_json(const struct daemon_context *ctx, uint16_t resource,
			      struct log_position sequence, ha_time now)
{
	int volume = config_resource_volume_index(ctx->config, resource);
	struct core_clone_record record;

	if (volume < 0)
		return json_null();
	core_get_clone_record(ctx->core, (uint8_t)volume, sequence, now, &record);
	return json_pack("{s:o, s:s?, s:o, s:o, s:b, s:b, s:b, s:b, s:b}", "in_sync",
			 status_node_names_json(ctx->config, record.desired.up_to_date),
			 "last_owner", config_node_name(ctx->config, record.desired.last_owner),
			 "acknowledged", ocf_sequence_to_json(record.desired.acknowledged),
			 "required", ocf_sequence_to_json(record.required), "maybe_stale",
			 record.maybe_stale, "forced", record.desired.force, "committed",
			 record.committed, "may_promote", record.may_promote, "unused",
			 !record.desired.acknowledged.timeline && !record.desired.history);
}

static void add_instances(const struct daemon_context *ctx, uint16_t i, node_mask members,
			  ha_time now, json_t *context)
{
	static const char *const roles[RESOURCE_STATE_COUNT_] = {[RESOURCE_STARTING] = "promoting",
								 [RESOURCE_ONLINE] = "promoted",
								 [RESOURCE_STOPPING] = "demoting"};
	const struct config *config = ctx->config;
	struct resource_summary all = status_summarize_resource(
		config, ctx->core, i, status_reporting_nodes(config, ctx->core, ctx->self, now));
	node_mask active = all.standby;

	if (roles[all.state]) {
		active |= node_bit(all.current);
		(void)json_object_set_new(context, roles[all.state],
					  json_string(config->nodes[all.current].name));
	}
	(void)json_object_set_new(context, "active",
				  status_node_names_json(config, active & members));
}

static json_t *context_to_json(const struct daemon_context *ctx, uint16_t i,
			       struct log_position sequence)
{
	const struct config *config = ctx->config;
	uint16_t g = config->resources[i].group;
	ha_time now = clock_boottime();
	struct core_group_info group;
	struct core_peer_info node;
	struct core_self_info self;
	node_mask available, absent;
	json_t *context;

	core_get_self_info(ctx->core, now, &self);
	core_get_group_info(ctx->core, g, now, &group);
	core_get_peer_info(ctx->core, ctx->self, now, &node);
	absent = config_get_daemon_nodes(config) & ~self.view.members;
	/* The instance of an owner for which the cluster waits may continue (G74, L34). */
	if (group.desired.owner != NODE_NONE)
		absent &= ~node_bit(group.desired.owner);
	available = find_available_nodes(ctx, self.view.members, now) & ~group.failed_on;
	context = json_pack("{s:s, s:s, s:I, s:b, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "self",
			    config->nodes[ctx->self].name, "group", config->groups[g].name, "epoch",
			    (json_int_t)(self.lease_valid ? self.view.epoch : 0), "maintenance",
			    group.in_maintenance || node.maintenance, "checked",
			    config->resources[i].replication == REPLICATION_CHECKED, "members",
			    status_node_names_json(config, self.view.members), "absent",
			    status_node_names_json(config, absent), "nodes",
			    status_group_nodes_json(config, g), "available",
			    status_node_names_json(config, available), "failed_on",
			    status_node_names_json(config, group.failed_on), "blocked",
			    status_node_names_json(config, find_blocked_nodes(&group)), "record",
			    record_to_json(ctx, i, sequence, now));
	if (context)
		add_instances(ctx, i, self.view.members, now, context);
	return context;
}

void method_ocf_get_context(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const struct daemon_context *ctx = ((struct api *)userdata)->ctx;
	int i = config_find_resource(ctx->config, field_get_string(parameters, "resource"));
	struct log_position sequence = ocf_sequence_from_json(parameters, "sequence");
	bool is_ocf = i >= 0 && strcmp(ctx->config->resources[i].type->name, "ocf") == 0;

	api_reply_or_oom(call, json_pack("{s:o}", "context",
					 is_ocf ? context_to_json(ctx, (uint16_t)i, sequence)
						: json_object()));
}

/* ---- OcfReport: evidence for the record of a promotable clone (G71, G83, G84) ---- */

static void log_discarded_writes(struct daemon_context *ctx, uint16_t resource, const char *text)
{
	struct event event = context_make_event(ctx, EVENT_WRITES_DISCARDED);

	event.resource = resource;
	event.group = ctx->config->resources[resource].group;
	(void)snprintf(event.text, sizeof event.text, "%s", text);
	ctx->log_event(ctx, &event);
}

void method_ocf_report(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct daemon_context *ctx = ((struct api *)userdata)->ctx;
	int i = config_find_resource(ctx->config, field_get_string(parameters, "resource"));
	int volume = i < 0 ? -1 : config_resource_volume_index(ctx->config, (uint16_t)i);
	struct log_position sequence = ocf_sequence_from_json(parameters, "sequence");
	struct replica_report report = {.volume = (uint8_t)volume};

	if (volume < 0 || ctx->config->resources[i].replication == REPLICATION_NONE) {
		varlink_reply_invalid_param(call, "resource");
		return;
	}
	if (field_equals(parameters, "kind", OCF_REPORT_DISCARDED)) {
		log_discarded_writes(ctx, (uint16_t)i, field_get_string(parameters, "text"));
		api_reply_or_oom(call, json_object());
		return;
	}
	if (field_equals(parameters, "kind", OCF_REPORT_PUBLISHED)) {
		report.acknowledged = sequence;
	} else if (field_equals(parameters, "kind", OCF_REPORT_VERIFIED)) {
		report.database =
			(struct database_observed){.position = sequence, .verified = true};
	} else if (field_equals(parameters, "kind", OCF_REPORT_STORED)) {
		report.database.position = sequence;
		report.in_sync = node_bit(ctx->self);
		for (uint8_t n = 0; n < ctx->config->n_nodes; n++)
			if (string_array_contains(field_get_array(parameters, "nodes"),
						  ctx->config->nodes[n].name))
				report.in_sync |= node_bit(n);
	} else {
		varlink_reply_invalid_param(call, "kind");
		return;
	}
	ctx->post_event(ctx, &(struct core_event){.type = CORE_EVENT_VOLUME, .volume = report});
	api_reply_or_oom(call, json_object());
}

/* ---- OcfExchange: values that OCF agents store in the cluster (G71) ---- */

struct ocf_exchange {
	struct ocf_exchange *next;
	struct varlink_call *call; /* NULL: the client has disconnected */
	uint32_t job;
	int output;
};

bool ocf_exchange_drop_call(struct api *api, const struct varlink_call *call)
{
	for (struct ocf_exchange *e = api->exchanges; e; e = e->next)
		if (e->call == call) {
			e->call = NULL;
			return true;
		}
	return false;
}

static void free_exchange(struct ocf_exchange **at)
{
	struct ocf_exchange *e = *at;

	*at = e->next;
	cleanup_closep(&e->output);
	free(e);
}

void ocf_exchange_free_all(struct api *api)
{
	while (api->exchanges)
		free_exchange(&api->exchanges);
}

static void on_values_stored(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct api *api = userdata;
	struct ocf_exchange **at = &api->exchanges;
	_cleanup_free_ char *text = NULL;
	size_t n;

	while (*at && (*at)->job != job)
		at = &(*at)->next;
	if (!*at)
		return;
	if ((*at)->call && proc_succeeded(end) && lseek((*at)->output, 0, SEEK_SET) == 0 &&
	    file_read_all((*at)->output, OCF_VALUES_MAX, &text, &n) >= 0)
		api_reply_or_oom((*at)->call, json_pack("{s:s}", "values", text));
	else if ((*at)->call)
		api_reject_call((*at)->call, "failed", "the node attributes cannot be stored: %s",
				end->text);
	free_exchange(at);
}

static int start_storing_values(struct api *api, const char *resource, const char *values,
				int output)
{
	const struct config *config = api->ctx->config;
	char path[PATH_MAX], name[NAME_SIZE + 32], state[PATH_MAX + 32], run[PATH_MAX + 32];
	char *argv[] = {path, (char *)"--keep", NULL}, *env[] = {name, state, run, NULL};
	_cleanup_close_ int input = file_create_memfd("holdfast-values", values, strlen(values));
	const struct proc_program program = {.name = resource,
					     .argv = argv,
					     .env = env,
					     .input = input,
					     .output = output,
					     .timeout_us = EXCHANGE_TIMEOUT_US};
	int r = input < 0    ? input
		: output < 0 ? output
			     : program_find_executable(OCF_ROLES_PROGRAM, path);

	(void)snprintf(name, sizeof name, OCF_ENV_RESOURCE "=%s", resource);
	(void)snprintf(state, sizeof state, OCF_ENV_STATE "=%s", config->state_directory);
	(void)snprintf(run, sizeof run, OCF_ENV_RUN "=%s", config->run_directory);
	return r < 0 ? r : proc_job_start(api->ctx->jobs, &program, on_values_stored, api);
}

/*
 * Handles OcfExchange by starting a helper process that reads the stored values of an OCF resource,
 * merges in the new ones and writes the result.
 */
void method_ocf_exchange(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const char *resource = field_get_string(parameters, "resource");
	int index = config_find_resource(api->ctx->config, resource), r;
	_cleanup_close_ int output = -1;
	struct ocf_exchange *e;

	if (index < 0 || !api->ctx->config->resources[index].everywhere) {
		varlink_reply_invalid_param(call, "resource");
		return;
	}
	output = file_create_memfd("holdfast-values", "", 0);
	e = calloc(1, sizeof *e);
	r = e ? start_storing_values(api, resource, field_get_string(parameters, "values"), output)
	      : -ENOMEM;
	if (r < 0) {
		free(e);
		api_reject_call(call, "failed", "cannot run " OCF_ROLES_PROGRAM ": %s",
				strerror(-r));
		return;
	}
	*e = (struct ocf_exchange){api->exchanges, call, (uint32_t)r, TAKE_FD(output)};
	api->exchanges = e;
}
