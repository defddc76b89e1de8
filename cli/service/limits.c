/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: what the profiles say about an application's storage and limits. */
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"

#include <string.h>

/* The strings are "" if the profile has no such key. */
struct profile_limits {
	const char *limits, *unsynced, *mount_options;
};

/* Takes each key from the first node that has it. A node with version 0.10.0 reports none. */
static struct profile_limits read_limits(const struct service *s, const char *unit)
{
	struct cli quiet = cli_copy_quiet(s->cli);
	struct profile_limits found = {"", "", ""};
	const json_t *node;

	field_each (node, s->plan, "nodes") {
		const json_t *reply =
			service_run_step(&(struct service){.cli = &quiet}, json_string_value(node),
					 unit, "describe-profile", NULL);

		if (!*found.limits)
			found.limits = field_get_string(reply, "limits");
		if (!*found.unsynced)
			found.unsynced = field_get_string(reply, "unsynced");
		if (!*found.mount_options)
			found.mount_options = field_get_string(reply, "mount_options");
	}
	return found;
}

void service_choose_mount_options(const struct service *s)
{
	const json_t *entry;

	field_each (entry, s->resolved, "units") {
		const char *wanted = read_limits(s, field_get_string(entry, "unit")).mount_options;
		const char *others = field_get_string(s->options, "mount_options");

		if (*wanted && strcmp(wanted, others) != 0)
			(void)json_object_set_new(
				s->options, "mount_options",
				json_sprintf("%s%s%s", others, *others ? "," : "", wanted));
	}
}

static bool has_option(const char *options, const char *option)
{
	_cleanup_free_ char *copy = strdup(options);

	for (char *rest = copy, *word; (word = strsep(&rest, ","));)
		if (strcmp(word, option) == 0)
			return true;
	return false;
}

/* Other services may use a disk that the group already has, so the administrator decides. */
static void print_missing_options(const json_t *disk, const char *unit, const char *wanted,
				  FILE *out)
{
	_cleanup_free_ char *copy = strdup(wanted);

	for (char *rest = copy, *option; (option = strsep(&rest, ","));)
		if (*option && !has_option(field_get_string(disk, "options"), option))
			text_printf(
				out,
				"%s needs the mount option %s for its data. If they are on "
				"resource %s,\n"
				"add it to the key 'options' there with 'holdfast config edit'.\n",
				unit, option, field_get_string(disk, "resource"));
}

void service_print_limits(const struct service *s, FILE *out)
{
	bool has_storage = json_array_size(field_get_array(s->plan, "mount_points"));
	bool adds_storage = json_object_get(s->plan, "new_disk") ||
			    json_array_size(field_get_array(s->options, "replicas"));
	const json_t *entry, *disk;

	if (adds_storage && *field_get_string(s->options, "mount_options"))
		text_printf(out, "Its file system will be mounted with the options %s.\n",
			    field_get_string(s->options, "mount_options"));
	field_each (entry, s->resolved, "units") {
		const char *unit = field_get_string(entry, "unit");
		const struct profile_limits found = read_limits(s, unit);

		if (!adds_storage)
			field_each (disk, s->plan, "disks")
				print_missing_options(disk, unit, found.mount_options, out);
		if (*found.limits)
			text_printf(out, "Limits of %s: %s\n", unit, found.limits);
		if (*found.unsynced && has_storage)
			text_printf(out, "In a power cut: %s\n", found.unsynced);
	}
}
