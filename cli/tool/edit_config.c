/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Edits the configuration text for `node remove` and `volume create`. */
#include "include/config_replicas.h"
#include "cli/tool/tools.h"
#include "lib/util/conftext.h"
#include "lib/util/confwrite.h"

#include <jansson.h>
#include <string.h>
#include <sysexits.h>

#define ERRMSG_SIZE CONFIG_EDIT_ERRMSG_SIZE

/*
 * Returns whether the configurations `from` and `to` list the same nodes, except that node `name`
 * is marked as removed in `to`.
 */
static bool are_other_nodes_unchanged(const struct config *from, const struct config *to,
				      const char *name)
{
	for (uint8_t n = 0; n < from->n_nodes; n++)
		if (n >= to->n_nodes || strcmp(from->nodes[n].name, to->nodes[n].name) != 0 ||
		    to->nodes[n].removed !=
			    (from->nodes[n].removed || strcmp(from->nodes[n].name, name) == 0))
			return false;
	return to->n_nodes == from->n_nodes;
}

int edit_parse_config(const char *text, struct config **ret, char errmsg[ERRMSG_SIZE])
{
	_cleanup_free_ struct config_report *report = check_alloc(calloc(1, sizeof *report));
	int r = config_load_text("", text, ret, report);

	for (size_t i = report->n; r < 0 && i > 0; i--)
		if (!report->problem[i - 1].warning)
			(void)snprintf(errmsg, ERRMSG_SIZE, "%s", report->problem[i - 1].text);
	return r;
}

char *edit_enable_manual_mode(const char *text)
{
	_cleanup_free_ char *next =
		config_text_replace_cluster_key(text, "manual_mode", "manual_mode = true; ");
	char errmsg[ERRMSG_SIZE];
	struct config *config = NULL;
	bool applies = next && edit_parse_config(next, &config, errmsg) >= 0 &&
		       config_is_manual_mode(config);

	(void)config_free(config);
	return applies ? TAKE_PTR(next) : NULL;
}

static bool has_replica_on_node(const struct volume_config *volume, int node)
{
	return node >= 0 && memchr(volume->nodes, node, volume->n_nodes);
}

/* Returns the first unpurged volume that has a replica on the node, or NULL. */
static const struct volume_config *find_volume_on_node(const struct config *config,
						       const char *name)
{
	int n = config_find_node(config, name);

	for (uint8_t i = 0; i < config->n_volumes; i++)
		if (has_replica_on_node(&config->volumes[i], n) && !config->volumes[i].purged_s)
			return &config->volumes[i];
	return NULL;
}

/*
 * Tells the user how to move the node's replica elsewhere, or how to add a node that can hold the
 * replica.
 */
static void format_move_replica_first_error(const struct config *config,
					    const struct volume_config *volume, const char *name,
					    char errmsg[ERRMSG_SIZE])
{
	const char *to = NULL;

	for (uint8_t n = 0; !to && n < config->n_nodes; n++)
		if (!config->nodes[n].witness && !config->nodes[n].removed &&
		    config_get_replica_role(config, volume, n) == CONFIG_REPLICA_NONE)
			to = config->nodes[n].name;
	if (to)
		(void)snprintf(errmsg, ERRMSG_SIZE,
			       "%s has a replica of volume %s. Move the replica first (no "
			       "downtime): holdfast volume move %s %s %s --wait",
			       name, volume->name, volume->name, name, to);
	else
		(void)snprintf(
			errmsg, ERRMSG_SIZE,
			"%s has a replica of volume %s, and no other node can store it. Add a "
			"node: holdfast node add. To replace %s with another machine, power %s "
			"off and run holdfast node replace %s. Or remove the volume with all its "
			"data: holdfast volume delete %s --purge",
			name, volume->name, name, name, name, volume->name);
}

/*
 * Returns the configuration text without the purged volumes that have a replica on node `name`.
 * Appends their IDs to `ids`, so that `node remove` can have the cluster drop them first.
 */
static char *drop_purged_volumes(const char *text, const struct config *config, const char *name,
				 json_t *ids)
{
	_cleanup_free_ struct config *copy = check_alloc(malloc(sizeof *copy));
	_cleanup_free_ char *managed = NULL;
	int n = config_find_node(config, name);

	/* This is a shallow copy, so only the struct itself is freed. */
	memcpy(copy, config, sizeof *copy);
	copy->n_volumes = 0;
	for (uint8_t i = 0; i < config->n_volumes; i++)
		if (has_replica_on_node(&config->volumes[i], n) && config->volumes[i].purged_s)
			(void)json_array_append_new(ids, json_integer(config->volumes[i].id));
		else
			copy->volumes[copy->n_volumes++] = config->volumes[i];
	if (copy->n_volumes == config->n_volumes)
		return check_alloc(strdup(text));
	managed = check_alloc(config_print_managed(copy));
	return check_alloc(config_replace_managed_part(text, managed));
}

/* Turns the manual mode on if the remaining nodes need it, and returns whether it did so. */
static bool fall_back_to_manual_mode(char **text)
{
	char errmsg[ERRMSG_SIZE];
	struct config *config = NULL;
	char *manual = edit_parse_config(*text, &config, errmsg) < 0
			       ? edit_enable_manual_mode(*text)
			       : NULL;

	(void)config_free(config);
	if (!manual)
		return false;
	free(*text);
	*text = manual;
	return true;
}

/* Returns the configuration text with node `name` removed, or NULL with a message in `errmsg`. */
static char *remove_node_from_config(const char *text, const char *name, json_t *reply,
				     char errmsg[ERRMSG_SIZE])
{
	_cleanup_free_ char *rest = NULL, *next = NULL;
	json_t *purged = check_alloc(json_array());
	struct config *from = NULL, *to = NULL;
	const struct volume_config *volume = NULL;
	char problem[ERRMSG_SIZE] = "";
	bool ok = false;

	if (edit_parse_config(text, &from, problem) >= 0) {
		volume = find_volume_on_node(from, name);
		rest = drop_purged_volumes(text, from, name, purged);
		next = config_text_remove_node(rest, name);
	}
	(void)json_object_set_new(reply, "purged", purged);
	(void)json_object_set_new(reply, "needs_manual_mode",
				  json_boolean(next && fall_back_to_manual_mode(&next)));
	if (volume)
		format_move_replica_first_error(from, volume, name, errmsg);
	else if (!from || (next && edit_parse_config(next, &to, problem) < 0))
		(void)snprintf(errmsg, ERRMSG_SIZE,
			       "removing %s makes the configuration invalid: %.500s", name,
			       problem);
	else if (!next || !are_other_nodes_unchanged(from, to, name))
		(void)snprintf(
			errmsg, ERRMSG_SIZE,
			"cannot find the entry for %s in the configuration. Copy the file, "
			"replace the entry with { name = \"%s\"; removed = true; } and apply it: "
			"holdfast config apply COPY",
			name, name);
	else
		ok = true;
	(void)config_free(from);
	(void)config_free(to);
	return ok ? TAKE_PTR(next) : NULL;
}

/* ---- Volume storage ---- */

static char *format_storage_setting(const char *location, const char *pool)
{
	_cleanup_free_ char *group = check_alloc(strndup(location, strcspn(location, "/")));

	return check_alloc(
		*pool ? confwrite_format(
				"storage = { volume_group = \"%s\"; thin_pool = \"%s\"; };", group,
				pool)
		      : confwrite_format("storage = { volume_group = \"%s\"; };", group));
}

/* Returns the text with `pool` in its section `storage`, or NULL. */
static char *add_thin_pool(const char *text, const char *pool)
{
	_cleanup_free_ char *setting = check_alloc(confwrite_format(" thin_pool = \"%s\";", pool));
	bool is_storage = false;
	char *next = NULL;
	int depth = 0;

	for (const char *at = text, *end; *at && (end = conftext_token_end(at)); at = end) {
		if (*at == '{' && is_storage)
			return asprintf(&next, "%.*s%s%s", (int)(end - text), text, setting, end) <
					       0
				       ? NULL
				       : next;
		depth += (*at == '{') - (*at == '}');
		is_storage |= depth == 0 && (size_t)(end - at) == strlen("storage") &&
			      strncmp(at, "storage", strlen("storage")) == 0;
	}
	return NULL;
}

/*
 * Returns the configuration text with a `storage` setting for `location` ("vg0" or "vg0/pool"),
 * inserted before the section that holdfastd maintains. Returns "" if no change is needed. Also
 * returns "" if this cluster cannot have volumes, which the agent will report later.
 */
static char *set_volume_storage(const char *text, const char *location, json_t *,
				char errmsg[ERRMSG_SIZE])
{
	_cleanup_free_ char *managed = config_replace_managed_part("", text), *next = NULL;
	int n = managed ? (int)(strlen(text) - strlen(managed)) : 0;
	int group = (int)strcspn(location, "/");
	const char *pool = location[group] ? location + group + 1 : "";
	_cleanup_free_ char *setting = format_storage_setting(location, pool);
	struct config *from = NULL, *to = NULL;
	bool same, needs, lacks_pool;

	if (!managed || edit_parse_config(text, &from, errmsg) < 0)
		return NULL;
	needs = !from->storage.volume_group && !config_has_arbiter(from);
	lacks_pool = *pool && from->storage.volume_group && !from->storage.thin_pool;
	same = !from->storage.volume_group ||
	       ((int)strlen(from->storage.volume_group) == group &&
		strncmp(from->storage.volume_group, location, (size_t)group) == 0 &&
		(!*pool || lacks_pool || strcmp(from->storage.thin_pool, pool) == 0));
	if (!same)
		(void)snprintf(errmsg, ERRMSG_SIZE,
			       "the configuration already uses volume group \"%s\" for volumes. To "
			       "change the storage section: holdfast config edit",
			       from->storage.volume_group);
	(void)config_free(from);
	if (!same || !(needs || lacks_pool))
		return same ? strdup("") : NULL;
	if (lacks_pool)
		next = add_thin_pool(text, pool);
	else if (asprintf(&next, "%.*s%s%s\n%s", n, text, n && text[n - 1] != '\n' ? "\n" : "",
			  setting, managed) < 0)
		next = NULL;
	if (!next || edit_parse_config(next, &to, errmsg) < 0)
		return NULL;
	(void)config_free(to);
	return TAKE_PTR(next);
}

/* ---- Entry points of the subcommands ---- */

/*
 * Reads the JSON input, calls `make` with the configuration text and the value of the field `key`,
 * and prints the edited text or an error as JSON. `make` may add fields to the reply.
 */
static int run_config_edit(int argc, const char *key, const char *error,
			   char *(*make)(const char *text, const char *value, json_t *reply,
					 char errmsg[ERRMSG_SIZE]))
{
	json_t *input = argc == 1 ? json_loadf(stdin, 0, NULL) : NULL, *reply;
	const char *text = json_string_value(json_object_get(input, "text"));
	const char *value = json_string_value(json_object_get(input, key));
	char errmsg[ERRMSG_SIZE] = "";
	int r;

	if (!text || !value)
		return EX_USAGE;
	reply = check_alloc(json_object());
	_cleanup_free_ char *next = make(text, value, reply, errmsg);
	(void)json_object_set_new(reply, next ? "text" : "error",
				  next ? json_string(next)
				       : json_pack("{s:s, s:s}", "name", error, "message", errmsg));
	r = json_dumpf(reply, stdout, JSON_ENSURE_ASCII);
	json_decref(reply);
	json_decref(input);
	return r < 0 || fflush(stdout) != 0 ? EX_IOERR : EX_OK;
}

int edit_remove_node_main(int argc, char **)
{
	return run_config_edit(argc, "node", "NotRemoved", remove_node_from_config);
}

int edit_set_storage_main(int argc, char **)
{
	return run_config_edit(argc, "storage", "NotChanged", set_volume_storage);
}
