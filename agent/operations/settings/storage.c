/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `volume create --volume-group` first writes the section `storage`, if the cluster lacks it. */
#include "agent/operations/settings/settings.h"

#include "include/config_editor.h"

#include <string.h>

#define CHECK_US (120 * USEC_PER_SEC)

static bool is_in_list(const char *list, const char *name)
{
	size_t n = strlen(name);

	for (const char *at = list; (at = strstr(at, name)); at++)
		if ((at == list || at[-1] == ',') && (!at[n] || at[n] == ','))
			return true;
	return false;
}

/* A name that does not exist must not stay in the configuration. */
static void check_volume_group(struct operation *op, const char *group, const char *pool)
{
	const char *nodes = operation_get_option(op, "nodes");
	unsigned int asked = 0;
	const json_t *node;

	field_each (node, op->status, "nodes") {
		const char *name = field_get_string(node, "name"), *failure;
		json_auto_t *reply = NULL;

		if (!field_get_bool(node, "can_host") ||
		    (nodes ? !is_in_list(nodes, name) : ++asked > 2))
			continue;
		reply = cluster_try(op, name, "StorageCheck",
				    json_pack("{s:s, s:s*, s:i}", "volume_group", group,
					      "thin_pool", pool, "bytes", 0),
				    CHECK_US);
		failure = field_get_string(field_get_object(reply, "output"), "failure");
		if (*failure)
			operation_refuse(op, OPERATION_FAILED, "CheckFailed", "%s: %s", name,
					 failure);
	}
}

void plan_storage(struct operation *op, struct plan *plan)
{
	const struct config_place place = {.section = CONFIG_STORAGE};
	const char *old_group = op->config->storage.volume_group,
		   *old_pool = op->config->storage.thin_pool;
	char *pool = operation_require(strdup(operation_get_option(op, "volume-group") ?: ""));
	const char *group = strsep(&pool, "/");
	char *text = operation_require(strdup(op->text));

	pool = pool && *pool ? pool : NULL;
	if (old_group &&
	    (strcmp(old_group, group) != 0 || (pool && old_pool && strcmp(old_pool, pool) != 0)))
		operation_refuse(
			op, OPERATION_FAILED, "NotChanged",
			"the configuration already uses volume group \"%s\" for volumes. To "
			"see or change that: holdfast set storage",
			old_group);
	/* The job tells a cluster with an arbiter that it cannot have volumes. */
	if (old_group ? !pool || old_pool : config_has_arbiter(op->config))
		return;
	if (config_editor_set(&text, place, "volume_group", json_string(group)) < 0 ||
	    config_editor_set(&text, place, "thin_pool", json_string(pool)) < 0)
		operation_refuse(op, OPERATION_FAILED, "Error", "out of memory");
	if (!cluster_parse(op, text))
		operation_exit(op);
	check_volume_group(op, group, pool);
	(void)plan_add_commit(op, plan, (struct commit){.text = text});
}
