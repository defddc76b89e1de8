/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * API methods for holdfast-ocf (docs/design/clones.md). Failovers depend on them, so they do not go
 * through the manager.
 */
#include "agent/api/internal.h"
#include "include/ipc/ocf.h"
#include "include/resource.h"
#include "agent/report/status_common.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define EXCHANGE_TIMEOUT_US (10 * USEC_PER_SEC)

/* ---- OcfGetContext: the status of one resource, with the field names of GetStatus ---- */

static json_t *ocf_nodes_to_json(const struct daemon_context *ctx, ha_time now)
{
	const struct config *config = ctx->config;
	json_t *servers = json_array();
	node_mask unfit = 0;

	for (uint16_t m = 0; m < config->n_monitors; m++) {
		struct core_monitor_info info;

		if (!monitor_error_bans_groups(&config->monitors[m]))
			continue;
		core_get_monitor_info(ctx->core, m, &info);
		for (uint8_t n = 0; n < config->n_nodes; n++)
			unfit |= info.on[n].status == MONITOR_ERROR ? node_bit(n) : 0;
	}
	for (size_t i = 0; i < config_count_nodes(config); i++) {
		const struct node_config *node = config_get_present_node(config, i);
		uint8_t n = (uint8_t)(node - config->nodes);
		struct core_peer_info info;

		core_get_peer_info(ctx->core, n, now, &info);
		(void)json_array_append_new(
			servers,
			json_pack("{s:s, s:i, s:I, s:s, s:b}", "name", node->name, "votes",
				  node->votes, "incarnation", (json_int_t)info.incarnation, "mode",
				  node_mode_to_string((enum node_mode)info.phase), "ineligible",
				  node_mask_has(unfit, n) || info.standby || info.maintenance));
	}
	return servers;
}

static json_t *ocf_group_to_json(const struct daemon_context *ctx, uint16_t g, ha_time now)
{
	const struct config *config = ctx->config;
	struct core_group_info info;

	core_get_group_info(ctx->core, g, now, &info);
	return json_pack("{s:s, s:s, s:s?, s:o, s:o, s:o}", "name", config->groups[g].name,
			 "target_state",
			 info.desired.target_state == TARGET_ONLINE ? "online" : "offline", "owner",
			 config_node_name(config, info.desired.owner), "nodes",
			 status_group_nodes_json(config, g), "failed_on",
			 status_node_names_json(config, info.failed_on), "unmet_prerequisites",
			 status_unmet_prereqs_json(config, g, &info));
}

static json_t *ocf_resource_to_json(const struct daemon_context *ctx, uint16_t i, ha_time now)
{
	const struct config *config = ctx->config;
	const struct resource_config *resource = &config->resources[i];
	struct resource_summary all = status_summarize_resource(
		config, ctx->core, i, status_reporting_nodes(config, ctx->core, ctx->self, now));

	return json_pack("{s:s, s:s, s:s, s:s, s:s?, s:o, s:b}", "name", resource->name, "type",
			 resource->type->name, "group", config->groups[resource->group].name,
			 "status", resource_state_display_name(all.state), "current",
			 config_node_name(config, all.current), "standby",
			 status_node_names_json(config, all.standby), "replication_checked",
			 resource->replication == REPLICATION_CHECKED);
}

void method_ocf_get_context(struct varlink_call *call, json_t *parameters, void *userdata)
{
	const struct daemon_context *ctx = ((struct api *)userdata)->ctx;
	const struct config *config = ctx->config;
	int i = config_find_resource(config, field_get_string(parameters, "resource"));
	ha_time now = clock_boottime();
	struct core_group_info group;
	struct core_peer_info node;
	struct core_disk_info disk;
	struct core_self_info self;

	if (i < 0) {
		api_reply_or_oom(call, json_pack("{s:{}}", "context"));
		return;
	}
	core_get_self_info(ctx->core, now, &self);
	core_get_group_info(ctx->core, config->resources[i].group, now, &group);
	core_get_peer_info(ctx->core, ctx->self, now, &node);
	core_get_disk_info(ctx->core, now, &disk);
	api_reply_or_oom(call,
			 json_pack("{s:{s:s, s:b, s:b, s:b, s:b, s:{s:I, s:o}, s:o, s:[o], s:[o]}}",
				   "context", "self", config->nodes[ctx->self].name, "suspended",
				   group.in_maintenance || node.maintenance, "lease_valid",
				   self.lease_valid, "arbiter_quorum", self.arbiter_quorum,
				   "has_disk", disk.state != QDISK_STATE_NONE, "view", "epoch",
				   (json_int_t)self.view.epoch, "members",
				   status_node_names_json(config, self.view.members), "nodes",
				   ocf_nodes_to_json(ctx, now), "groups",
				   ocf_group_to_json(ctx, config->resources[i].group, now),
				   "resources", ocf_resource_to_json(ctx, (uint16_t)i, now)));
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

/*
 * Returns an upper bound for the newest membership epoch in which any absent node took part, or
 * JSON null if no bound is known (G72). The bound is read from the quorum disk, where each node
 * records its epoch before it acquires the disk lock (B12).
 */
static json_t *find_absent_nodes_epoch(const struct daemon_context *ctx)
{
	struct core_disk_info disk;
	struct core_self_info self;
	uint64_t newest = 0;

	core_get_disk_info(ctx->core, clock_boottime(), &disk);
	core_get_self_info(ctx->core, clock_boottime(), &self);
	for (uint8_t n = 0; n < ctx->config->n_nodes; n++) {
		const struct qdisk_heartbeat *slot = &disk.slots[n];
		bool idle = !slot->lock_us && slot->installed && slot->installed < slot->epoch;
		uint64_t most = idle ? slot->installed : slot->epoch;

		if (node_mask_has(self.view.members, n))
			continue;
		if (!disk.locked || !node_mask_has(disk.against, n) || !slot->incarnation)
			return json_null();
		newest = most > newest ? most : newest;
	}
	return json_integer((json_int_t)newest);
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
		api_reply_or_oom((*at)->call, json_pack("{s:s, s:o}", "values", text, "disk_epoch",
							find_absent_nodes_epoch(api->ctx)));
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
