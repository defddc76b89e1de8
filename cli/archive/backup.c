/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast backup`: the configuration, keys and scripts of all nodes (BK3). */
#include "cli/archive/archive.h"

#include "lib/util/hex.h"
#include "lib/util/utf8.h"

#include <string.h>

#define BASE_NAME_MAX 50

struct backup {
	json_t *files, *manifest;
	const char *hash; /* hash of the local node's configuration */
};

/* Returns the summary of a node's configuration, which is the last of its replies to GetBackup. */
static const json_t *get_summary(const json_t *result)
{
	const json_t *replies = field_get_array(result, "replies");

	return json_array_get(replies, json_array_size(replies) - 1);
}

static void add_member(struct backup *b, const char *member, const json_t *reply)
{
	const char *digits = field_get_string(reply, "data");
	size_t n = strlen(digits) / 2;
	_cleanup_free_ char *data = check_alloc(malloc(n + 1));

	if (hex_decode(digits, n, data) < 0 ||
	    json_object_set_new(b->files, member, json_stringn_nocheck(data, n)) < 0)
		archive_fail(EXIT_FAILURE, "BadReply", "received invalid data for %s", member);
}

static json_t *add_files(struct backup *b, const char *node, const json_t *result)
{
	json_t *entries = check_alloc(json_array()), *reply;
	size_t i;

	json_array_foreach (field_get_array(result, "replies"), i, reply) {
		const char *path = field_get_string(reply, "path"), *name = basename(path), *member;

		if (json_object_get(reply, "omitted"))
			archive_warn("%s on node %s is not included: %s", path, node,
				     field_get_string(reply, "omitted"));
		if (!*path || !json_object_get(reply, "data"))
			continue;
		member = archive_format("%s/%zu-%.*s", node, i + 1,
					(int)utf8_prefix_length(name, strlen(name), BASE_NAME_MAX),
					name);
		add_member(b, member, reply);
		(void)json_object_del(reply, "data");
		(void)json_object_set_new(reply, "member", json_string(member));
		(void)json_array_append(entries, reply);
	}
	return entries;
}

static void raise_counter(json_t *manifest, const json_t *summary, const char *name)
{
	if (field_get_int(summary, name) > field_get_int(manifest, name))
		(void)json_object_set(manifest, name, json_object_get(summary, name));
}

/*
 * Checks that a node's replies are sufficient to restore the node. Returns NULL if they are, and
 * otherwise a description of the problem.
 */
static const char *find_problem(const struct backup *b, const json_t *result)
{
	const json_t *summary = get_summary(result), *reply;

	if (json_object_get(result, "error"))
		return field_get_string(result, "error");
	if (!field_equals(summary, "hash", b->hash))
		return "its configuration differs from that of this node";
	field_each (reply, result, "replies")
		if (field_equals(reply, "path", field_get_string(summary, "key_file")) &&
		    json_object_get(reply, "data"))
			return NULL;
	return archive_format("the cluster key %s is missing or has unsafe permissions",
			      field_get_string(summary, "key_file"));
}

static void add_node(struct backup *b, const char *node, const json_t *result)
{
	const char *member = archive_format("%s/holdfast.conf", node);
	const json_t *summary = get_summary(result);

	add_member(b, member, summary);
	raise_counter(b->manifest, summary, "epoch");
	raise_counter(b->manifest, summary, "incarnation");
	(void)json_array_append_new(json_object_get(b->manifest, "nodes"),
				    json_pack("{s:s, s:s, s:o}", "name", node, "config", member,
					      "files", add_files(b, node, result)));
}

/* A restore starts only the groups that the administrator wanted to run, as a whole (BK12). */
static json_t *list_running_groups(const json_t *status)
{
	json_t *names = check_alloc(json_array());
	const json_t *group, *resource;

	field_each (group, status, "groups") {
		const char *name = field_get_string(group, "name");
		bool is_wanted = field_equals(group, "target_state", "online") &&
				 !field_get_bool(group, "maintenance");

		field_each (resource, status, "resources")
			if (field_equals(resource, "group", name))
				is_wanted &= !field_get_bool(resource, "stopped");
		if (is_wanted)
			(void)json_array_append_new(names, json_string(name));
	}
	return names;
}

static void add_manifest(struct backup *b)
{
	_cleanup_free_ char *text = check_alloc(json_dumps(b->manifest, JSON_INDENT(2)));
	const char *problem;

	(void)json_object_set_new(b->files, MANIFEST_NAME, json_string(text));
	json_decref(manifest_parse(b->files, &problem));
	if (problem)
		archive_fail(EXIT_FAILURE, "BadReply", "the backup would be unusable: %s", problem);
}

int archive_backup_main(int, char **argv)
{
	const char *problem, *node, *path;
	json_t *results, *result, *saved;
	const json_t *status;
	struct backup b;
	bool complete;

	archive_init(argv);
	status = archive_get_status(&problem);
	if (!status)
		archive_fail(ARCHIVE_EXIT_NO_DAEMON, "NoAgent",
			     "%s. Start it, or create the backup on another node", problem);
	results = archive_gather(status, "GetBackup", archive_keep(json_object()));
	saved = archive_keep(json_array());
	result = json_object_get(results, field_get_string(status, "self"));
	b.hash = field_get_string(get_summary(result), "hash");
	b.files = archive_keep(json_object());
	b.manifest = archive_keep(
		json_pack("{s:i, s:s, s:I, s:i, s:i, s:[], s:O}", "format", MANIFEST_FORMAT,
			  "version", HOLDFAST_VERSION, "created_s", (json_int_t)time(NULL), "epoch",
			  0, "incarnation", 0, "nodes", "warnings", archive_get_warnings()));
	problem = find_problem(&b, result);
	if (problem)
		archive_fail(EXIT_FAILURE, "Failed", "cannot create a backup: %s", problem);
	json_object_foreach (results, node, result) {
		problem = find_problem(&b, result);
		if (problem) {
			archive_warn("node %s is not included: %s", node, problem);
			continue;
		}
		add_node(&b, node, result);
		(void)json_array_append_new(saved, json_string(node));
	}
	(void)json_object_set_new(b.manifest, "running_groups", list_running_groups(status));
	add_manifest(&b);
	complete = json_array_size(saved) == json_object_size(results);
	path = archive_save("backup", b.files, TAR_READ_MAX);
	archive_print("Wrote a backup of %zu of %zu nodes to %s.", json_array_size(saved),
		      json_object_size(results), path);
	archive_print("It contains the cluster key and passwords, but no application data.");
	archive_print("Store it in a safe place outside the cluster.");
	archive_print_json(json_pack("{s:o, s:O, s:b}", "file", status_string_to_json(path),
				     "nodes", saved, "complete", complete));
	return complete ? EXIT_SUCCESS : EXIT_FAILURE;
}
