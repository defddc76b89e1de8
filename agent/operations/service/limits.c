/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: what the profiles say about an application's storage and limits. */
#include "agent/operations/service/service.h"

#include <string.h>

/* Takes each key from the first node that has it. */
struct profile service_read_profile(const struct service *s, const char *unit)
{
	struct profile found = message_empty(profile);
	const char *node;

	each_string (node, s->draft.nodes) {
		const struct profile there = message_decode(
			profile, service_try_step(s, node, unit, "describe-profile", NULL));

		if (!*found.limits)
			found.limits = there.limits;
		if (!*found.unsynced)
			found.unsynced = there.unsynced;
		if (!*found.mount_options)
			found.mount_options = there.mount_options;
		if (!*found.durability)
			found.durability = there.durability;
		found.units = found.units ?: there.units;
		found.data = found.data ?: there.data;
		found.data_command = found.data_command ?: there.data_command;
	}
	return found;
}

bool service_is_unknown_application(const char *unit, const struct profile *profile)
{
	return !profile->units && unit_name_has_type(unit, ".service");
}

/* Nothing says that an unknown application syncs its writes, so its file system must. */
static const char *get_wanted_options(const struct service *s, const char *unit)
{
	const struct profile profile = service_read_profile(s, unit);

	if (service_is_unknown_application(unit, &profile) && !s->accepts_data_loss)
		return "sync";
	return profile.mount_options;
}

void service_choose_mount_options(struct service *s)
{
	each_item (entry, s->resolved.units) {
		const char *wanted = get_wanted_options(s, entry->unit);
		const char *others = s->request.mount_options;

		if (*wanted && strcmp(wanted, others) != 0 &&
		    !service_has_mount_option(others, wanted))
			s->request.mount_options =
				message_format("%s%s%s", others, *others ? "," : "", wanted);
	}
}

bool service_has_mount_option(const char *options, const char *option)
{
	_cleanup_free_ char *copy = strdup(options);

	for (char *rest = copy, *word; (word = strsep(&rest, ","));)
		if (strcmp(word, option) == 0)
			return true;
	return false;
}

/* Other services may use a disk that the group already has, so the administrator decides. */
static void print_missing_options(const struct planned_disk *disk, const char *unit,
				  const char *wanted, json_t *out)
{
	_cleanup_free_ char *copy = strdup(wanted);

	for (char *rest = copy, *option; (option = strsep(&rest, ","));)
		/* durability.c decides whether the service can do without the option sync. */
		if (*option && strcmp(option, "sync") != 0 &&
		    !service_has_mount_option(disk->options, option))
			plan_add_line(
				out,
				"%s needs the mount option %s for its data. If they are on "
				"resource %s, "
				"add it to the key 'options' there with 'holdfast config edit'.",
				unit, option, disk->resource);
}

void service_print_limits(const struct service *s, json_t *out)
{
	bool adds_storage = s->draft.new_disk.present || s->request.replicas.n;

	if (adds_storage && *s->request.mount_options)
		plan_add_line(out, "Its file system will be mounted with the options %s.",
			      s->request.mount_options);
	each_item (entry, s->resolved.units) {
		const char *unit = entry->unit;
		const struct profile found = service_read_profile(s, unit);

		if (adds_storage && service_is_unknown_application(unit, &found) &&
		    !s->accepts_data_loss)
			plan_add_line(out,
				      "%s has no profile. If it syncs its own writes, it is faster "
				      "with --accept-data-loss, which leaves out the option sync.",
				      unit);
		if (!adds_storage)
			each_item (disk, s->draft.disks)
				print_missing_options(disk, unit, found.mount_options, out);
		if (*found.limits)
			plan_add_line(out, "Limits of %s: %s", unit, found.limits);
	}
}
