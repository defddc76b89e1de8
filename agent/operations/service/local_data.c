/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: the directories that do not move with the service. */
#include "agent/operations/service/service.h"

#include <fnmatch.h>
#include <string.h>

void service_read_local_data_option(struct service *s, const char *value)
{
	_cleanup_free_ char *list = NULL;

	s->local_data = value && !*value;
	if (!value || !*value)
		return;
	list = strdup(value);
	s->request.local_directories = message_keep(json_array());
	for (char *rest = list, *path; (path = strsep(&rest, ","));) {
		size_t length = strlen(path);

		while (length > 1 && path[length - 1] == '/')
			path[--length] = '\0';
		if (*path != '/')
			service_refuse_usage(s, "--local-data needs full paths, not '%s'", path);
		strings_append(s->request.local_directories, path);
	}
}

void service_accept_found_data(struct service *s)
{
	const char *path;

	if (!s->local_data)
		return;
	s->request.local_data = true;
	if (!s->request.local_directories)
		s->request.local_directories = message_keep(json_array());
	each_string (path, s->data)
		if (*path == '/')
			strings_add(s->request.local_directories, path);
	/* Without any directory, the key local_data would turn the observer off (G16d). */
	if (!json_array_size(s->request.local_directories))
		strings_append(
			s->request.local_directories,
			message_format("/var/lib/%.*s", (int)strcspn(s->unit, "@."), s->unit));
}

void service_print_local_directories(const struct service *s, json_t *out)
{
	const char *path;

	each_string (path, s->request.local_directories)
		plan_add_line(out, "Each node keeps its own %s.", path);
}

/* Each unit on each node has its own list, and a search may precede the choice of the storage. */
static bool is_listed_as_data(const struct service *s, const char *path)
{
	return string_array_contains(s->data, path) ||
	       string_array_contains(s->draft.mount_points, path);
}

void service_print_writable_directories(const struct service *s, json_t *out, json_t *caveats)
{
	const char *path;

	if (s->local_data || service_is_clone(s))
		return;
	each_string (path, s->used)
		if (!is_listed_as_data(s, path))
			plan_add_line(out,
				      "It has files in %s, which will not move with it. Check "
				      "whether it needs them.",
				      path);
	each_string (path, s->writable)
		if (!is_listed_as_data(s, path) && !string_array_contains(s->used, path))
			plan_add_line(out, "It can also write to %s, which will not move with it.",
				      path);
	if (s->runs_as_root)
		plan_add_line(caveats, "It has processes of root, which can write anywhere.");
	plan_add_line(
		caveats,
		"The list of its data can be incomplete. The status will report other directories "
		"in which it stores files. Add one with --data DIR, or exclude one with "
		"--local-data=DIR.");
}

void service_print_data(const struct service *s, struct plan *plan)
{
	const struct profile profile = service_read_profile(s, s->unit);
	json_t *out = plan->lines;
	const char *path;

	each_string (path, s->draft.mount_points)
		if (fnmatch(STORAGE_MOUNT_POINTS "/*", path, 0) != 0)
			plan_add_line(out, "The data in %s will move with it.", path);
	each_string (path, s->data)
		if (!string_array_contains(s->request.local_directories, path))
			plan_add_line(out, "Each node keeps its own %s.", path);
	service_print_local_directories(s, out);
	/* The profile of a known application names its data. */
	service_print_writable_directories(s, out, profile.units ? plan->details : out);
}
