/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The runner's calls to the daemons. */
#include "agent/operations/operation.h"

#include "lib/util/clock.h"
#include "lib/util/delegation.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#define COMMAND_US (300 * USEC_PER_SEC)

static void free_client(struct varlink_client **client)
{
	(void)varlink_client_free(*client);
}
#define _cleanup_client_ _cleanup_(free_client)

/* ---- calls ---- */

/* The client has a message for each error of the daemons, so the text is only for the journal. */
bool cluster_fail_call(struct operation *op, const struct varlink_client *client, int r)
{
	const json_t *parameters = NULL;
	const char *error = NULL;

	if (r == -EREMOTEIO && client) {
		error = varlink_client_error(client);
		parameters = varlink_client_error_parameters(client);
	}
	(void)operation_fail(op, OPERATION_FAILED, "Error", "%s",
			     json_string_value(json_object_get(parameters, "message"))
				     ?: error ?: strerror(-r));
	(void)json_object_update_new(op->failure,
				     json_pack("{s:i, s:s*, s:o*}", "errno",
					       r == -EREMOTEIO && !error ? ECONNRESET : -r, "error",
					       error, "parameters", json_deep_copy(parameters)));
	return false;
}

struct varlink_client *cluster_connect(struct operation *op, const char *node)
{
	char error[VARLINK_HOST_ERROR_SIZE] = "";
	struct varlink_client *client = NULL;
	const char *host = node ?: op->host;
	int r = host ? varlink_client_connect_host(op->socket, host, error, &client)
		     : varlink_client_connect(op->socket, &client);

	if (r < 0 && *error)
		(void)operation_fail(op, OPERATION_NO_AGENT, "NoAgent", "%s", error);
	else if (r < 0)
		(void)operation_fail(op, OPERATION_NO_AGENT, "NoAgent",
				     "holdfastd not reachable at %s: %s", op->socket, strerror(-r));
	return client;
}

json_t *cluster_call(struct operation *op, const char *node, const char *method, json_t *parameters,
		     uint64_t timeout_us)
{
	json_auto_t *owned = parameters;
	_cleanup_client_ struct varlink_client *client = cluster_connect(op, node);
	json_t *reply = NULL;
	int r = client ? varlink_client_call(client, method, TAKE_PTR(owned), timeout_us, &reply)
		       : 0;

	if (r < 0)
		(void)cluster_fail_call(op, client, r);
	return reply;
}

json_t *cluster_try(const struct operation *op, const char *node, const char *method,
		    json_t *parameters, uint64_t timeout_us)
{
	struct operation quiet = {.socket = op->socket, .host = op->host};
	json_t *reply = cluster_call(&quiet, node, method, parameters, timeout_us);

	json_decref(quiet.failure);
	return reply;
}

/* Takes ownership of `reply`. */
static json_t *take_field(json_t *reply, const char *name)
{
	json_t *field = json_incref(json_object_get(reply, name));

	json_decref(reply);
	return field;
}

json_t *cluster_try_step(const struct operation *op, const char *node, struct node_step step,
			 uint64_t timeout_us)
{
	json_t *parameters = json_pack("{s:s, s:s, s:o*}", "unit", step.unit, "step", step.name,
				       "input", step.input);

	return take_field(cluster_try(op, node, "UnitStep", parameters, timeout_us), "output");
}

/* ---- the state of the cluster ---- */

json_t *cluster_get_status(const struct operation *op)
{
	return take_field(cluster_try(op, NULL, "GetStatus", NULL, OPERATION_CALL_US), "status");
}

const char *cluster_find_owner(const json_t *status, const char *group)
{
	const json_t *found = field_find_by_name(status, "groups", group);

	return field_equals(found, "status", "Online") ? field_get_string(found, "current") : NULL;
}

char *cluster_get_text(struct operation *op)
{
	json_auto_t *hash = NULL; /* keeps all parts from the same configuration */
	_cleanup_free_ char *text = NULL;
	size_t n = 0, total = 1;

	while (n < total) {
		json_auto_t *reply = cluster_call(
			op, NULL, "ConfigGet",
			json_pack("{s:I, s:O*}", "offset", (json_int_t)n, "hash", hash),
			OPERATION_CALL_US);
		const char *part = field_get_string(reply, "text");

		if (reply && !*part)
			(void)operation_fail(op, OPERATION_FAILED, "BadMessage",
					     "the reply from holdfastd is incomplete");
		if (!*part)
			return NULL;
		text = operation_require(realloc(text, n + strlen(part) + 1));
		n = (size_t)(stpcpy(text + n, part) - text);
		total = (size_t)field_get_int(reply, "total");
		hash = hash ?: json_incref(json_object_get(reply, "hash"));
	}
	return TAKE_PTR(text);
}

struct config *cluster_parse(struct operation *op, const char *text)
{
	_cleanup_free_ struct config_report *report = operation_require(calloc(1, sizeof *report));
	struct config *config = NULL;
	size_t i = 0;

	if (config_load_text("", text, &config, report) >= 0)
		return config;
	while (i + 1 < report->n && report->problem[i].warning)
		i++;
	(void)operation_fail(op, OPERATION_FAILED, "InvalidSetting", "%s",
			     report->n ? report->problem[i].text : "out of memory");
	return NULL;
}

bool cluster_load_status(struct operation *op)
{
	op->status =
		take_field(cluster_call(op, NULL, "GetStatus", NULL, OPERATION_CALL_US), "status");
	return op->status;
}

bool cluster_load(struct operation *op)
{
	const char *permitted = delegation_get_config_hash();

	op->text = cluster_get_text(op);
	op->config = op->text ? cluster_parse(op, op->text) : NULL;
	if (!op->config)
		return false;
	if (permitted && strtoull(permitted, NULL, 16) != op->config->hash)
		return operation_fail(op, OPERATION_FAILED, "Conflict",
				      "nothing was changed, because another command has changed "
				      "the configuration meanwhile");
	return cluster_load_status(op);
}

const char *cluster_find_version(const struct operation *op, const json_t *status,
				 const char *version)
{
	const json_t *node, *reply = NULL;

	field_each (node, status, "nodes")
		if (!reply && status_node_runs_daemon(node) &&
		    (field_get_bool(node, "self") || field_equals(node, "state", "member")))
			reply = cluster_try(
				op,
				field_get_bool(node, "self") ? NULL
							     : field_get_string(node, "name"),
				"GetConfigVersion", json_pack("{s:s}", "version", version),
				OPERATION_CALL_US);
	return json_string_value(json_object_get(reply, "text"));
}

json_t *cluster_simulate(const struct operation *op, const char *text, const char *fault)
{
	json_auto_t *state = cluster_try(op, NULL, "GetPrediction", NULL, OPERATION_CALL_US);
	const char *argv[] = {"holdfast-tool", "simulate", "json", fault, NULL};
	_cleanup_close_ int in = -1, out = memfd_create("prediction", MFD_CLOEXEC);
	_cleanup_free_ char *input = NULL, *output = NULL;
	size_t n;

	if (text)
		(void)json_object_set_new(state, "changed", json_pack("{s:s}", "config", text));
	input = json_dumps(state, JSON_COMPACT);
	in = input ? file_create_memfd("state", input, strlen(input)) : -1;
	if (in < 0 || out < 0 ||
	    program_run_and_wait((char *const *)(uintptr_t)argv, in, out, -1) != 0 ||
	    lseek(out, 0, SEEK_SET) < 0 || file_read_all(out, 16 * 1024 * 1024, &output, &n) < 0)
		return NULL;
	return json_loadb(output, n, 0, NULL);
}

/* ---- commands ---- */

static void report_progress(const struct operation *op, const char *subject, const char *text)
{
	size_t n = strlen(subject);

	if (strncmp(text, subject, n) == 0 && text[n] == ' ')
		operation_say(op, OPERATION_PROGRESS, "%s", text);
	else
		operation_say(op, OPERATION_PROGRESS, "%s: %s", subject, text);
}

bool cluster_command(struct operation *op, const char *method, const char *subject,
		     json_t *parameters)
{
	/* A restart always waits, and has this limit for its stop and again for its start. */
	const uint64_t restart_us = 2 * (uint64_t)field_get_int(parameters, "timeout_us");
	const ha_time deadline = ha_time_add(clock_boottime(), COMMAND_US + restart_us);
	_cleanup_client_ struct varlink_client *client = cluster_connect(op, NULL);
	json_auto_t *last = NULL;
	int r;

	if (!client)
		return false;
	if (!restart_us)
		(void)json_object_set_new(parameters, "wait", json_true());
	for (r = varlink_client_call_more(client, method, parameters); r >= 0;) {
		json_auto_t *reply = NULL;
		const char *progress;

		r = varlink_client_next_reply(client, ha_time_since(deadline, clock_boottime()),
					      &reply);
		if (r <= 0)
			break;
		progress = field_get_string(reply, "progress");
		if (field_get_bool(reply, "failed"))
			return operation_fail(op, OPERATION_FAILED, "CommandFailed", "%s: %s",
					      subject, progress);
		if (*progress && !field_equals(last, "progress", progress))
			report_progress(op, subject, progress);
		if (field_get_bool(reply, "done") ||
		    field_equals(reply, "outcome", "nothing-to-do"))
			return true;
		json_decref(last);
		last = TAKE_PTR(reply);
	}
	return cluster_fail_call(op, client, r ?: -ECONNRESET);
}

bool cluster_command_group(struct operation *op, const char *method, const char *group,
			   const char *node)
{
	char subject[NAME_SIZE + 8];

	(void)snprintf(subject, sizeof subject, "group %s", group);
	return cluster_command(op, method, subject,
			       json_pack("{s:s, s:s*}", "group", group, "node", node));
}
