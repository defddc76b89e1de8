/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Repeats the test of `service add` for settings that lose acknowledged writes (G16e). Settings can
 * change later, and a service may have been configured without that command.
 */
#include "agent/operations/steps/standby.h"
#include "include/status.h"

#include <fnmatch.h>

static bool needs_test(const struct standby *s)
{
	const char *pattern;

	for (char **directory = s->local_directories; *directory; directory++)
		each_string (pattern, s->profile.data)
			if (fnmatch(pattern, *directory, 0) == 0)
				return false;
	return s->has_storage && *s->profile.durability;
}

json_t *risk_test_settings(const struct standby *s, const struct manifest *manifest)
{
	const struct durability_request request = {.data = "elsewhere"};
	char path[PATH_MAX], fingerprint[FINGERPRINT_SIZE];
	json_auto_t *files = NULL, *last = NULL, *result = NULL;

	if (!needs_test(s))
		return json_array();
	(void)snprintf(path, sizeof path, "%s/risks-%s", s->run_directory, s->unit);
	files = file_list_to_json(&manifest->files);
	fingerprint_json(files, fingerprint);
	last = s->requested ? NULL : json_load_file(path, 0, NULL);
	/* Some scripts start the application's own tools, which is too costly for every check. */
	if (field_equals(last, "files", fingerprint))
		return json_incref(json_object_get(last, "lines"));
	const struct durability_report report =
		application_test_durability(s->unit, &s->profile, &request);

	result = json_pack("{s:s, s:O}", "files", fingerprint, "lines", report.lines);
	if (!report.failed)
		(void)json_dump_file(result, path, JSON_COMPACT);
	return json_incref(report.lines);
}

json_t *risk_ask_owner(const struct standby *s)
{
	json_auto_t *reply =
		needs_test(s) ? owner_run_step(s, "describe-risks", json_object()) : NULL;

	return json_incref(json_object_get(reply, "lines"));
}

json_t *risk_describe(const struct standby *s, const json_t *)
{
	_cleanup_(manifest_free) struct manifest manifest = {0};

	manifest_collect(s, &manifest);
	return json_pack("{s:o*}", "lines", risk_test_settings(s, &manifest));
}
