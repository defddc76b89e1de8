/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What holdfast-ocf asks for (docs/roles.md). Failovers depend on it, so it is not left to the
 * manager. */
#include "agent/api/internal.h"
#include "include/ocf_roles.h"
#include "include/resource.h"
#include "report/rows.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define LIMIT_US (10 * USEC_PER_SEC)

/* ---- OcfLook: what the status says about one resource, by the same names ---- */

static json_t *look_at_servers(const struct host *host, ha_time now)
{
	const struct config *config = host->config;
	json_t *servers = json_array();
	node_mask unfit = 0;

	for (uint16_t m = 0; m < config->n_monitors; m++) {
		struct core_monitor_info info;

		if (!monitor_keeps_away(&config->monitors[m]))
			continue;
		core_monitor_info(host->core, m, &info);
		for (uint8_t n = 0; n < config->n_nodes; n++)
			unfit |= info.on[n].status == MONITOR_ERROR ? node_bit(n) : 0;
	}
	for (size_t i = 0; i < config_count_nodes(config); i++) {
		const struct node_config *node = config_node(config, i);
		uint8_t n = (uint8_t)(node - config->nodes);
		struct core_peer_info info;

		core_peer_info(host->core, n, now, &info);
		(void)json_array_append_new(
			servers, json_pack("{s:s, s:i, s:I, s:s, s:b}", "name", node->name, "votes",
					   node->votes, "incarnation", (json_int_t)info.incarnation,
					   "mode", node_mode_to_string((enum node_mode)info.phase),
					   "unfit", node_mask_has(unfit, n)));
	}
	return servers;
}

static json_t *look_at_group(const struct host *host, uint16_t g, ha_time now)
{
	const struct config *config = host->config;
	struct core_group_info info;

	core_group_info(host->core, g, now, &info);
	return json_pack("{s:s, s:s, s:s?, s:o, s:o, s:o}", "name", config->groups[g].name,
			 "wanted", info.intent.wanted == WANTED_ONLINE ? "online" : "offline",
			 "owner", names_node(config, info.intent.owner), "servers",
			 status_candidates(config, g), "failed_on",
			 status_nodes(config, info.failed_on), "obstacles",
			 status_obstacles(config, g, &info));
}

static json_t *look_at_resource(const struct host *host, uint16_t i, ha_time now)
{
	const struct config *config = host->config;
	const struct resource_config *resource = &config->resources[i];
	struct resource_summary all = resource_summary(
		config, host->core, i, nodes_known(config, host->core, host->self, now));

	return json_pack("{s:s, s:s, s:s, s:s, s:s?, s:o}", "name", resource->name, "type",
			 resource->type->name, "group", config->groups[resource->group].name,
			 "status", resource_state_word(all.state), "current",
			 names_node(config, all.current), "standby",
			 status_nodes(config, all.standby));
}

void ctl_ocf_look(struct ctl_call *call, json_t *parameters, void *userdata)
{
	const struct host *host = ((struct api *)userdata)->host;
	const struct config *config = host->config;
	int i = config_find_resource(config, field_string(parameters, "resource"));
	ha_time now = clock_boot();
	struct core_cluster_info cluster;
	struct core_disk_info disk;
	struct core_self_info self;

	if (i < 0) {
		ctl_reply_checked(call, json_pack("{s:{}}", "scene"));
		return;
	}
	core_self_info(host->core, now, &self);
	core_cluster_info(host->core, now, &cluster);
	core_disk_info(host->core, now, &disk);
	ctl_reply_checked(
		call,
		json_pack("{s:{s:s, s:b, s:b, s:b, s:b, s:{s:I, s:o}, s:o, s:[o], s:[o]}}", "scene",
			  "self", config->nodes[host->self].name, "suspended",
			  cluster.intent.mode == CLUSTER_SUSPENDED, "lease_valid", self.lease_valid,
			  "alone", self.alone, "has_disk", disk.state != DISK_STATE_NONE, "view",
			  "epoch", (json_int_t)self.view.epoch, "members",
			  status_nodes(config, self.view.members), "servers",
			  look_at_servers(host, now), "groups",
			  look_at_group(host, config->resources[i].group, now), "resources",
			  look_at_resource(host, (uint16_t)i, now)));
}

/* ---- OcfExchange: what OCF agents keep in the cluster (G71). Another process reads, merges and
 * writes it ---- */

struct exchange {
	struct exchange *next;
	struct ctl_call *call; /* NULL: its client has gone */
	uint32_t job;
	int output;
};

bool exchanges_gone(struct api *api, const struct ctl_call *call)
{
	for (struct exchange *e = api->exchanges; e; e = e->next)
		if (e->call == call) {
			e->call = NULL;
			return true;
		}
	return false;
}

static void forget(struct exchange **at)
{
	struct exchange *e = *at;

	*at = e->next;
	cleanup_closep(&e->output);
	free(e);
}

void exchanges_done(struct api *api)
{
	while (api->exchanges)
		forget(&api->exchanges);
}

/*
 * Rule G72: by the quorum disk, nodes outside this view have had no view of their own that is newer
 * than this epoch. A node writes down a hold before it has one, and a limit with it (B12).
 * null: not known.
 */
static json_t *find_disk_epoch(const struct host *host)
{
	struct core_disk_info disk;
	struct core_self_info self;
	uint64_t newest = 0;

	core_disk_info(host->core, clock_boot(), &disk);
	core_self_info(host->core, clock_boot(), &self);
	for (uint8_t n = 0; n < host->config->n_nodes; n++) {
		const struct disk_beat *slot = &disk.beats[n];
		bool idle = !slot->hold_us && slot->installed && slot->installed < slot->epoch;
		uint64_t most = idle ? slot->installed : slot->epoch;

		if (node_mask_has(self.view.members, n))
			continue;
		if (!disk.held || !node_mask_has(disk.against, n) || !slot->incarnation)
			return json_null();
		newest = most > newest ? most : newest;
	}
	return json_integer((json_int_t)newest);
}

static void kept(uint32_t job, const struct proc_end *end, void *userdata)
{
	struct api *api = userdata;
	struct exchange **at = &api->exchanges;
	_cleanup_free_ char *text = NULL;
	size_t n;

	while (*at && (*at)->job != job)
		at = &(*at)->next;
	if (!*at)
		return;
	if ((*at)->call && proc_is_good(end) && lseek((*at)->output, 0, SEEK_SET) == 0 &&
	    file_read_all((*at)->output, OCF_VALUES_MAX, &text, &n) >= 0)
		ctl_reply_checked((*at)->call, json_pack("{s:s, s:o}", "values", text, "disk_epoch",
							 find_disk_epoch(api->host)));
	else if ((*at)->call)
		ctl_refuse((*at)->call, "failed", "the values cannot be stored: %s", end->text);
	forget(at);
}

static int keep(struct api *api, const char *resource, const char *values, int output)
{
	const struct config *config = api->host->config;
	char path[PATH_MAX], name[NAME_SIZE + 32], state[PATH_MAX + 32], run[PATH_MAX + 32];
	char *argv[] = {path, (char *)"--keep", NULL}, *env[] = {name, state, run, NULL};
	_cleanup_close_ int input = file_in_memory("holdfast-values", values, strlen(values));
	const struct proc_program program = {.name = resource,
					     .argv = argv,
					     .env = env,
					     .input = input,
					     .output = output,
					     .limit_us = LIMIT_US};
	int r = input < 0 ? input : output < 0 ? output : program_find(OCF_ROLES_PROGRAM, path);

	(void)snprintf(name, sizeof name, OCF_ENV_RESOURCE "=%s", resource);
	(void)snprintf(state, sizeof state, OCF_ENV_STATE "=%s", config->state_directory);
	(void)snprintf(run, sizeof run, OCF_ENV_RUN "=%s", config->run_directory);
	return r < 0 ? r : proc_job_run(api->host->jobs, &program, kept, api);
}

void ctl_ocf_exchange(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const char *resource = field_string(parameters, "resource");
	int index = config_find_resource(api->host->config, resource), r;
	_cleanup_close_ int output = -1;
	struct exchange *e;

	if (index < 0 || !api->host->config->resources[index].everywhere) {
		ctl_reply_invalid(call, "resource");
		return;
	}
	output = file_in_memory("holdfast-values", "", 0);
	e = calloc(1, sizeof *e);
	r = e ? keep(api, resource, field_string(parameters, "values"), output) : -ENOMEM;
	if (r < 0) {
		free(e);
		ctl_refuse(call, "failed", "cannot run " OCF_ROLES_PROGRAM ": %s", strerror(-r));
		return;
	}
	*e = (struct exchange){api->exchanges, call, (uint32_t)r, TAKE_FD(output)};
	api->exchanges = e;
}
