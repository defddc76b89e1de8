/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Validates the table of contents of a backup, which is untrusted input (BK5). */
#include "cli/archive/archive.h"

#include "lib/util/parse.h"
#include "lib/util/utf8.h"

#include <string.h>

#define MANIFEST_MAX   (8 * 1024 * 1024)
#define NODE_FILES_MAX 4096
/*
 * Upper limit for the manifest's incarnation and timestamp. Event numbers are derived from
 * the incarnation (the daemon's start count) by multiplication, and must not overflow.
 */
#define COUNTER_MAX (1LL << 36)
/* After a forced quorum, the epoch contains the calendar time (X11, V17). */
#define EPOCH_LIMIT	((json_int_t)(EPOCH_MAX / 16 * 15))
#define PATH_LENGTH_MAX 1024

bool manifest_is_valid_path(const char *path)
{
	return *path == '/' && strlen(path) <= PATH_LENGTH_MAX && utf8_is_printable(path) &&
	       !strstr(path, "/../") && strcmp(basename(path), "..") != 0;
}

static bool has_counter(const json_t *manifest, const char *name, json_int_t max)
{
	const json_t *value = json_object_get(manifest, name);

	return json_is_integer(value) && json_integer_value(value) >= 0 &&
	       json_integer_value(value) <= max;
}

static const char *check_node(const json_t *node, const json_t *files)
{
	const json_t *config = json_object_get(files, field_get_string(node, "config")), *entry;
	size_t total = 0;

	if (parse_object_name(field_get_string(node, "name")) < 0)
		return "it contains an invalid node name";
	if (!config || json_string_length(config) > CONFIG_FILE_MAX ||
	    strlen(json_string_value(config)) != json_string_length(config))
		return "the configuration of a node is missing or invalid";
	if (json_array_size(field_get_array(node, "files")) > NODE_FILES_MAX)
		return "it contains more than 4096 files for one node";
	field_each (entry, node, "files") {
		const json_t *content = json_object_get(files, field_get_string(entry, "member"));

		total += json_string_length(content);
		if (!manifest_is_valid_path(field_get_string(entry, "path")))
			return "it contains a path that is relative, unprintable or includes "
			       "\"..\"";
		if (field_get_int(entry, "mode") & ~0755)
			return "it contains a file with unsafe permissions";
		if (!content || json_string_length(content) > BACKUP_FILE_MAX ||
		    total > TAR_READ_MAX)
			return "a file in its manifest is missing or too large";
	}
	return NULL;
}

static const char *check_manifest(const json_t *manifest, const json_t *files)
{
	size_t n = json_array_size(field_get_array(manifest, "nodes"));
	const json_t *node;

	if (!manifest)
		return "it was not created by holdfast backup";
	if (field_get_int(manifest, "format") != MANIFEST_FORMAT)
		return "this version of Holdfast does not support its format";
	if (!has_counter(manifest, "epoch", EPOCH_LIMIT) ||
	    !has_counter(manifest, "incarnation", COUNTER_MAX) ||
	    !has_counter(manifest, "created_s", COUNTER_MAX) || n == 0 || n > NODES_MAX)
		return "its manifest is invalid";
	field_each (node, manifest, "nodes") {
		const char *problem = check_node(node, files);

		if (problem)
			return problem;
	}
	return NULL;
}

json_t *manifest_parse(const json_t *files, const char **ret_problem)
{
	const char *text = field_get_string(files, MANIFEST_NAME);
	json_t *manifest =
		strlen(text) > MANIFEST_MAX ? NULL : json_loads(text, JSON_REJECT_DUPLICATES, NULL);

	*ret_problem = check_manifest(manifest, files);
	if (!*ret_problem)
		return manifest;
	json_decref(manifest);
	return NULL;
}
