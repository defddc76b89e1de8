/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: the directories that do not move with the service. */
#include "cli/commands/config.h"
#include "lib/service/layout.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"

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
			cli_usage_error(s->cli, "--local-data needs full paths, not '%s'", path);
		strings_append(s->request.local_directories, path);
	}
}

void service_print_local_directories(const struct service *s, FILE *out)
{
	const char *path;

	each_string (path, s->request.local_directories)
		text_printf(out, "Each node keeps its own %s.\n", path);
}

/* Each unit on each node has its own list, and a search may precede the choice of the storage. */
static bool is_listed_as_data(const struct service *s, const char *path)
{
	return string_array_contains(s->data, path) ||
	       string_array_contains(s->plan.mount_points, path);
}

void service_print_writable_directories(const struct service *s, FILE *out)
{
	const char *path;

	if (s->local_data || service_is_clone(s))
		return;
	each_string (path, s->used)
		if (!is_listed_as_data(s, path))
			text_printf(out,
				    "It has files in %s, which will not move with it. Check "
				    "whether it needs them.\n",
				    path);
	each_string (path, s->writable)
		if (!is_listed_as_data(s, path) && !string_array_contains(s->used, path))
			text_printf(out, "It can also write to %s, which will not move with it.\n",
				    path);
	if (s->runs_as_root)
		fputs("It has processes of root, which can write anywhere.\n", out);
	fputs("The list of its data can be incomplete. The status will report other directories\n"
	      "in which it stores files. Add one with --data DIR, or exclude one with\n"
	      "--local-data=DIR.\n",
	      out);
}

void service_print_data(const struct service *s, FILE *out)
{
	const char *path;

	each_string (path, s->plan.mount_points)
		if (fnmatch(STORAGE_MOUNT_POINTS "/*", path, 0) != 0)
			text_printf(out, "The data in %s will move with it.\n", path);
	each_string (path, s->data)
		text_printf(out, "Each node keeps its own %s.\n", path);
	service_print_local_directories(s, out);
	service_print_writable_directories(s, out);
}

void service_accept_local_directories(const struct service *s)
{
	struct cli *cli = s->cli;

	if (!service_is_config_active(cli, s->old_text))
		cli_fail_exit(cli, CLI_FAILED, "Conflict",
			      "the configuration has changed meanwhile. Repeat this command");
	if (strcmp(s->plan.text, s->old_text) != 0 &&
	    !service_apply_text(cli, s->plan.text, NULL, PRINT_ON_FAILURE))
		cli_fail_exit(cli, cli->failure ?: CLI_FAILED, "NotApplied",
			      "the new configuration was not confirmed. Check: holdfast status");
}
