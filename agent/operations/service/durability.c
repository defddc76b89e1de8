/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add`: finds the acknowledged writes that a takeover would lose. The next owner
 * gets only what has reached the storage, even if the former owner was merely paused.
 */
#include "agent/operations/service/service.h"
#include "lib/service/risks.h"

#include <fnmatch.h>

#define COMMAND_INDENT	 4
#define ACCEPTANCE	 ". To accept the loss, add --accept-data-loss"
#define add_risk(s, ...) strings_append((s)->risks, message_format(__VA_ARGS__))

static bool keeps_data_on_each_node(const struct service *s, const struct profile *profile)
{
	const char *path, *pattern;

	each_string (path, s->request.local_directories)
		each_string (pattern, profile->data)
			if (fnmatch(pattern, path, 0) == 0)
				return true;
	return s->local_data;
}

/* A unit that only joins a group with storage may have nothing there. */
static bool uses_storage(const struct service *s, const struct profile *profile)
{
	return s->migration || s->draft.new_disk.present ||
	       ((profile->data || profile->data_command) && !keeps_data_on_each_node(s, profile));
}

/* ---- the settings of the application ---- */

/* Says whether the script on `node` sees the data that the service will use. */
static const char *locate_data(const struct service *s, const char *node)
{
	const struct migration *m = s->migration;
	const char *holder = m ? m->nodes[m->source] : *s->running_on ? s->running_on : NULL;

	if (s->mount_point)
		holder = NULL;
	each_item (instance, s->instances)
		if (instance->mounted)
			holder = instance->node;
	if (!holder || service_has_moved_data(s))
		return "unmounted";
	return strcmp(holder, node) == 0 ? "here" : "elsewhere";
}

/* Returns whether a finding must be corrected. */
static bool add_risks_of_settings(struct service *s, const char *unit)
{
	struct durability_report reports[NODES_MAX] = {0};
	const char *node;

	each_string (node, s->draft.nodes)
		reports[node_i] = message_decode(
			durability_report,
			service_try_step(
				s, node, unit, "test-durability",
				message_json(durability_request, .data = locate_data(s, node))));
	return risks_describe(unit, s->draft.nodes, reports, s->risks);
}

/* ---- the file system ---- */

/* The plan gives a new disk or volume its options. Other services may use an existing one. */
static void add_risks_of_disks(struct service *s, const char *unit)
{
	const struct migration *m = s->migration;

	if (s->draft.new_disk.present || s->request.replicas.n) {
		if (service_has_mount_option(s->request.mount_options, "sync"))
			return;
		add_risk(s, "%s, which has no profile:", unit);
		add_risk(s, "  It loses the writes that it does not sync itself.");
		return;
	}
	each_item (disk, s->draft.disks) {
		if (service_has_mount_option(disk->options, "sync") ||
		    (m && strcmp(m->device ?: "", disk->device) != 0))
			continue;
		add_risk(s, "%s on resource %s:", unit, disk->resource);
		add_risk(s, "  It may acknowledge writes before they are on disk. To mount the "
			    "file system with the option sync:");
		/* An option with a value may be a passphrase. */
		if (strchr(disk->options, '='))
			add_risk(s, "    holdfast config edit");
		else
			add_risk(s, "    holdfast set resource:%s options=%s%ssync", disk->resource,
				 disk->options, *disk->options ? "," : "");
	}
}

/* ---- the decision ---- */

static const char *describe_way_out(const struct service *s, bool mandatory)
{
	const char *line;

	each_string (line, s->risks)
		if (strspn(line, " ") >= COMMAND_INDENT)
			return message_format("Run the commands above as root on those nodes, and "
					      "repeat this command%s",
					      mandatory ? "" : ACCEPTANCE);
	return "To accept that, add --accept-data-loss";
}

void service_check_durability(struct service *s)
{
	bool mandatory = false;
	const char *line;

	if (!json_array_size(s->draft.mount_points))
		return;
	each_item (entry, s->resolved.units) {
		const struct profile profile = service_read_profile(s, entry->unit);

		if (!uses_storage(s, &profile))
			continue;
		if (*profile.durability)
			mandatory |= add_risks_of_settings(s, entry->unit);
		if (service_has_mount_option(profile.mount_options, "sync") ||
		    service_is_unknown_application(entry->unit, &profile))
			add_risks_of_disks(s, entry->unit);
		if (!*profile.unsynced)
			continue;
		add_risk(s, "%s, with any settings:", entry->unit);
		add_risk(s, "  %s", profile.unsynced);
	}
	s->has_accepted_risks = json_array_size(s->risks) && s->accepts_data_loss && !mandatory;
	if (!json_array_size(s->risks) || s->has_accepted_risks)
		return;
	each_string (line, s->risks)
		service_warn(s, "%s", line);
	if (s->request.no_restart)
		service_warn(s, "Restart the service after a change of its settings.");
	operation_refuse(s->op, OPERATION_FAILED, "DataLoss",
			 "nothing was changed, because a takeover could lose data of %s. %s",
			 s->unit, describe_way_out(s, mandatory));
}

void service_record_accepted_risks(const struct service *s)
{
	const char *node;

	if (!s->has_accepted_risks)
		return;
	each_item (entry, s->resolved.units)
		each_string (node, s->draft.nodes)
			(void)service_try_step(s, node, entry->unit, "accept-risks", NULL);
}
