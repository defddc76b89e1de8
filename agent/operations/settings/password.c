/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Stores the password of a fence device on all nodes. Each password gets a new file, so that it
 * comes into force with the configuration that names it: on all nodes, or on none.
 */
#include "agent/operations/settings/settings.h"

#include "fence/run/level.h"

#include <inttypes.h>
#include <string.h>
#include <sys/random.h>

static json_t *make_request(const json_t *arguments, const char *password)
{
	return json_pack("{s:s, s:s*}", "path", field_get_string(arguments, "path"), "secret",
			 password);
}

/* The password was only in the memory of the first runner. */
static bool store_password(struct operation *op, const json_t *arguments)
{
	const json_t *node;

	if (op->is_resumed)
		return operation_fail(op, OPERATION_FAILED, "Interrupted",
				      "it was interrupted before all nodes had the password");
	field_each (node, arguments, "nodes") {
		json_auto_t *reply = cluster_call(
			op, json_string_value(node), "SecretPut",
			make_request(arguments, field_get_string(op->input, "password")),
			OPERATION_CALL_US);

		if (!reply)
			return false;
	}
	return true;
}

/* A file that stays on a dead node is harmless, because nothing names it. */
static bool delete_password(struct operation *op, const json_t *arguments)
{
	const json_t *node;

	field_each (node, arguments, "nodes")
		json_decref(cluster_try(op, json_string_value(node), "SecretPut",
					make_request(arguments, NULL), OPERATION_CALL_US));
	return true;
}

const struct step_type step_store_password = {
	.name = "store-password", .run = store_password, .undo = delete_password};

bool password_is_accepted(const char *agent)
{
	_cleanup_free_ struct fence_metadata *metadata =
		operation_require(calloc(1, sizeof *metadata));
	char path[PATH_MAX], errmsg[FENCE_METADATA_ERRMSG_SIZE];

	return fence_unit_find_agent(agent, path, errmsg, sizeof errmsg) < 0 ||
	       fence_metadata_read(path, metadata, errmsg) < 0 ||
	       fence_metadata_find_param(metadata, "password");
}

const char *password_plan(struct operation *op, struct plan *plan, const char *device)
{
	const char *key_file = op->config->key_file;
	json_t *nodes = json_array(), *path;
	const json_t *node;
	uint32_t random = 0;

	field_each (node, op->status, "nodes") {
		if (!status_node_runs_daemon(node))
			continue;
		if (field_equals(node, "state", "unreachable") ||
		    field_equals(node, "state", "unknown"))
			operation_refuse(
				op, OPERATION_FAILED, "NodeAbsent",
				"nothing was changed, because %s is unreachable, and would "
				"lack the password. Start it first. If it is lost: holdfast "
				"node replace %s",
				field_get_string(node, "name"), field_get_string(node, "name"));
		(void)json_array_append(nodes, json_object_get(node, "name"));
	}
	if (getrandom(&random, sizeof random, 0) != sizeof random)
		operation_refuse(op, OPERATION_FAILED, "Error", "cannot generate random numbers");
	path = operation_require(json_sprintf("%.*s/%s-%08" PRIx32 ".secret",
					      (int)(strrchr(key_file, '/') - key_file), key_file,
					      device, random));
	plan_add_step(plan, &step_store_password,
		      json_pack("{s:O, s:o}", "path", path, "nodes", nodes));
	return json_string_value(path);
}
