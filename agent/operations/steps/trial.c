/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rehearses the start with files that have just been copied (G16c, G16f). */
#include "agent/operations/steps/standby.h"

#include <string.h>

#define MANAGER_PATH "/org/freedesktop/systemd1"

const char *trial_find_obstacle(const struct standby *s)
{
	_cleanup_(manifest_free) struct manifest manifest = {0};
	_cleanup_free_ struct finding *finding = NULL;

	if (s->following.database && client_rules_test(s) == TEST_FAILED)
		return "its client rules have an error";
	if (!standby_is_unit(s))
		return "";
	manifest_collect(s, &manifest);
	finding = rehearse_start(s, &manifest);
	return message_keep_text(finding && finding->kind == FINDING_OBSTACLE ? finding->text : "");
}

struct copy_trial trial_begin(const struct standby *s, const struct file_list *wanted)
{
	struct copy_trial trial = {.obstacle = ""};

	for (size_t i = 0; i < wanted->n; i++)
		trial.changes_units |= strstr(wanted->files[i]->path, "/systemd/") != NULL;
	trial.has_passed =
		(!standby_is_unit(s) ||
		 strcmp(unit_get_string(s->unit, UNIT_INTERFACE, "LoadState"), "loaded") == 0) &&
		!*trial_find_obstacle(s);
	return trial;
}

void trial_reload_changed_units(const struct copy_trial *trial)
{
	if (trial->changes_units)
		(void)sd_bus_call_method(unit_get_bus(), MANAGER_NAME, MANAGER_PATH,
					 MANAGER_NAME ".Manager", "Reload", NULL, NULL, "");
}

bool trial_may_keep_copies(const struct standby *s, void *userdata)
{
	struct copy_trial *trial = userdata;

	trial_reload_changed_units(trial);
	trial->obstacle = trial->has_passed ? trial_find_obstacle(s) : "";
	return !*trial->obstacle;
}

void trial_activate(const struct standby *s, const struct file_list *copied)
{
	if (s->following.database)
		client_rules_reload(s);
	else if (!standby_is_unit(s))
		node_files_activate(copied);
	else if (s->clone && unit_is_running(s->unit))
		(void)sd_bus_call_method(unit_get_bus(), MANAGER_NAME, MANAGER_PATH,
					 MANAGER_NAME ".Manager", "ReloadUnit", NULL, NULL, "ss",
					 s->unit, "fail");
}
