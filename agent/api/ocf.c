/* SPDX-License-Identifier: GPL-3.0-or-later */
/* OcfExchange: what OCF agents keep in the cluster (docs/roles.md, G71). Another process reads,
 * merges and writes it. */
#include "agent/api/internal.h"
#include "include/ocf_roles.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define LIMIT_US (10 * USEC_PER_SEC)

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
