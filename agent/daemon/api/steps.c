/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Methods that run one step of a command in a helper program. DatabaseStep serves `holdfast
 * postgres create` and `set` (docs/design/postgres-admin.md), and UnitStep serves `holdfast
 * service`. MonitorTry serves `holdfast set`. StorageCheck and VolumeChecksums inspect storage. The
 * input and the output are passed in memory files.
 */
#include "agent/daemon/api/internal.h"

#include "include/ipc/monitor.h"
#include "include/ipc/postgres.h"
#include "include/ipc/volume.h"
#include "include/ipc/worker.h"
#include "lib/util/address.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define OUTPUT_MAX (48 * 1024)

/*
 * Handles the exit of the helper. The output is untrusted, because the database server's
 * user can control it. The daemon therefore limits its size, and only forwards it to the client.
 */
static void on_step_exit(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct api *api = userdata;
	struct step *step = api->steps;
	_cleanup_free_ char *text = malloc(OUTPUT_MAX);
	json_t *output;
	ssize_t n;

	while (step->job != job)
		step++;
	n = text && proc_succeeded(end) ? pread(step->output, text, OUTPUT_MAX, 0) : 0;
	output = n > 0 ? json_loadb(text, (size_t)n, 0, NULL) : NULL;
	if (step->call && json_is_object(output))
		api_reply_or_oom(step->call, json_pack("{s:O}", "output", output));
	else if (step->call)
		api_reject_call(step->call, "failed", "%s: %s", step->program,
				*end->text ? end->text : "invalid output");
	if (field_get_bool(output, "standby_changed"))
		standby_check_repeat(api->standby);
	json_decref(output);
	(void)close(step->output);
	*step = (struct step){0};
}

bool step_drop_call(struct api *api, const struct varlink_call *call)
{
	for (size_t i = 0; i < STEPS_MAX; i++)
		if (api->steps[i].job && api->steps[i].call == call) {
			api->steps[i].call = NULL;
			return true;
		}
	return false;
}

static json_t *peers_to_json(const struct daemon_context *ctx, const json_t *names)
{
	json_t *peers = json_array();

	for (uint8_t n = 0; n < ctx->config->n_nodes; n++) {
		const struct node_config *node = &ctx->config->nodes[n];
		char text[INET6_ADDRSTRLEN];
		json_t *addresses;

		if (n == ctx->self || !string_array_contains(names, node->name))
			continue;
		addresses = json_array();
		for (uint8_t i = 0; i < node->n_links; i++) {
			if (*address_format(&node->link[i], text))
				(void)json_array_append_new(addresses, json_string(text));
		}
		(void)json_array_append_new(
			peers, json_pack("{s:s, s:o}", "name", node->name, "addresses", addresses));
	}
	return peers;
}

/*
 * Adds this node's settings to the step's input. If the database is already configured, adds the
 * database's settings too.
 */
static int complete_input(const struct daemon_context *ctx, const json_t *parameters, json_t *input)
{
	const struct config *config = ctx->config;
	const char *name = field_get_string(parameters, "database");
	int r = json_object_update_new(
		input, json_pack("{s:s, s:s, s:s, s:s?, s:o}", "step",
				 field_get_string(parameters, "step"), "database", name,
				 "run_directory", config->run_directory, "admin_group",
				 config->access_group[VARLINK_ACCESS_ADMIN], "peers",
				 peers_to_json(ctx, field_get_array(input, "nodes"))));

	for (uint8_t i = 0; r >= 0 && i < config->n_databases; i++) {
		const struct database_config *database = &config->databases[i];

		if (strcmp(config->resources[database->resource].name, name) == 0)
			r = json_object_update_new(
				input, json_pack("{s:s, s:s, s:s?}", "user", database->user,
						 "data_directory", database->data_directory,
						 "config_file", database->config_file));
	}
	return r;
}

struct step_helper {
	const char *name, *program, *subcommand;
	char *arguments[5];
};

static int spawn_step(struct api *api, const struct step_helper *helper, const char *text,
		      struct step *step)
{
	_cleanup_close_ int input = file_create_memfd("step-input", text, strlen(text));
	_cleanup_close_ int output = file_create_memfd("step-output", "", 0);
	char path[PATH_MAX], *argv[] = {path,
					(char *)(uintptr_t)helper->subcommand,
					helper->arguments[0],
					helper->arguments[1],
					helper->arguments[2],
					helper->arguments[3],
					helper->arguments[4],
					NULL};
	const struct proc_program program = {.name = helper->name,
					     .argv = argv,
					     .input = input,
					     .output = output,
					     .timeout_us = POSTGRES_STEP_TIMEOUT_US};
	int r = input < 0    ? input
		: output < 0 ? output
			     : program_find_executable(helper->program, path);

	if (r >= 0)
		r = proc_job_start(api->ctx->jobs, &program, on_step_exit, api);
	if (r >= 0)
		*step = (struct step){
			.job = (uint32_t)r, .program = helper->program, .output = TAKE_FD(output)};
	return r;
}

/* `input` is NULL if memory has run out. */
static void begin_step(struct api *api, struct varlink_call *call, const struct step_helper *helper,
		       const json_t *input)
{
	_cleanup_free_ char *text = input ? json_dumps(input, JSON_COMPACT) : NULL;
	size_t i = 0;
	int r;

	while (i < STEPS_MAX && api->steps[i].job)
		i++;
	if (i == STEPS_MAX) {
		api_reject_call(call, "busy", "too many commands are running on this node");
		return;
	}
	r = text ? spawn_step(api, helper, text, &api->steps[i]) : -ENOMEM;
	if (r < 0)
		api_reject_call(call, "not-run", "cannot run %s: %s", helper->program,
				strerror(-r));
	else
		api->steps[i].call = call;
}

void method_database_step(struct varlink_call *call, json_t *parameters, void *userdata)
{
	static const struct step_helper helper = {"postgres", POSTGRES_PROGRAM, "step", {0}};
	struct api *api = userdata;
	json_t *input = json_object_get(parameters, "input");

	if (!json_is_object(input))
		varlink_reply_invalid_param(call, "input");
	else
		begin_step(api, call, &helper,
			   complete_input(api->ctx, parameters, input) < 0 ? NULL : input);
}

void method_unit_step(struct varlink_call *call, json_t *parameters, void *userdata)
{
	static const struct step_helper helper = {"unit", "holdfast-tool", "unit", {0}};
	struct api *api = userdata;
	json_t *context =
		standby_check_describe_unit(api->ctx, field_get_string(parameters, "unit"));

	/* Each standby asks for the description twice a minute (G16c), and a copy is polled. */
	if (strncmp(field_get_string(parameters, "step"), "describe", strlen("describe")) != 0 &&
	    !field_equals(parameters, "step", "announce-files"))
		api_log_command(call);
	json_t *added = json_pack("{s:o, s:s}", "context", context, "run_directory",
				  api->ctx->config->run_directory);

	begin_step(api, call, &helper,
		   json_object_update_new(parameters, added) < 0 ? NULL : parameters);
}

void method_monitor_try(struct varlink_call *call, json_t *parameters, void *userdata)
{
	static const struct step_helper helper = {
		"check", WORKER_PROGRAM, MONITOR_TRIAL_ARGUMENT, {0}};

	begin_step(userdata, call, &helper, parameters);
}

#define ARGUMENT_SIZE (VOLUME_LVM_SIZE + 16)

/* Runs holdfast-volume with the parameters `volume` and `bytes`, and up to two more arguments. */
static void inspect_storage(struct api *api, struct varlink_call *call, const json_t *parameters,
			    const char *action, char more[2][ARGUMENT_SIZE])
{
	char directory[PATH_MAX + 32], id[ARGUMENT_SIZE], size[ARGUMENT_SIZE];
	const struct step_helper helper = {
		"volume",
		VOLUME_PROGRAM,
		action,
		{directory, id, size, more[0], *more[1] ? more[1] : NULL}};
	uint64_t volume, bytes;

	if (!api_get_number_param(call, parameters, "volume", 0, &volume) ||
	    !api_get_number_param(call, parameters, "bytes", 0, &bytes))
		return;
	(void)snprintf(directory, sizeof directory, "directory=%s/" VOLUME_RUN_SUBDIR,
		       api->ctx->config->run_directory);
	(void)snprintf(id, sizeof id, "id=%" PRIu64, volume);
	(void)snprintf(size, sizeof size, "bytes=%" PRIu64, bytes);
	begin_step(api, call, &helper, parameters);
}

void method_volume_checksums(struct varlink_call *call, json_t *parameters, void *userdata)
{
	char more[2][ARGUMENT_SIZE] = {""};
	uint64_t offset;

	if (!api_get_number_param(call, parameters, "offset", 0, &offset))
		return;
	(void)snprintf(more[0], ARGUMENT_SIZE, "offset=%" PRIu64, offset);
	inspect_storage(userdata, call, parameters, "checksums", more);
}

void method_storage_check(struct varlink_call *call, json_t *parameters, void *userdata)
{
	char more[2][ARGUMENT_SIZE];

	(void)snprintf(more[0], ARGUMENT_SIZE, "group=%s",
		       field_get_string(parameters, "volume_group"));
	(void)snprintf(more[1], ARGUMENT_SIZE, "pool=%s",
		       field_get_string(parameters, "thin_pool"));
	inspect_storage(userdata, call, parameters, "storage", more);
}
