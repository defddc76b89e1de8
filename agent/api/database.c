/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Databases of the status (docs/postgres.md). Their copies are judged as those of volumes. */
#include "agent/api/internal.h"

#include <stdio.h>

json_t *status_database(struct api *api, size_t index, ha_time)
{
	const struct config *config = api->host->config;
	const struct database_config *database = &config->databases[index];
	const struct verdict_volume *fact =
		&api->facts->volumes[config_database_volume(config, database)];
	const struct verdict_group *group = &api->facts->groups[fact->group];
	const struct postgres_report *report = databases_report(api->databases, database->id);
	const char *status = "Normal";
	struct verdict verdict = {.level = VERDICT_HEALTHY};

	verdict_check_volume(api->facts, fact, &verdict);
	if (!api->facts->quorate)
		status = "Unknown";
	else if (!group->wanted)
		status = "Offline";
	else if (verdict.level == VERDICT_DOWN || group->current == NODE_NONE)
		status = "Error";
	else if (!fact->on[group->current].with) /* its group is there, but no primary */
		status = "Offline";
	else if (verdict.level != VERDICT_HEALTHY || fact->complete != fact->copies)
		status = "Caution";
	return status_json(database, .name = fact->name, .status = status,
			   .message = verdict.n_reasons ? verdict.reasons[0] : NULL,
			   .current = names_node(config, group->current), .group = group->name,
			   .copies = status_copies(api, config->groups[fact->group].nodes, fact),
			   .behind_bytes = report && report->behind_bytes >= 0
						   ? (uint64_t)report->behind_bytes
						   : STATUS_NONE,
			   .created = !verdict_is_new_database(fact));
}
