/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs the script that the key `durability` of a profile names (holdfast-profile(5)). */
#include "agent/operations/steps/application.h"
#include "lib/util/time.h"

#include <string.h>

#define SCRIPT_TIMEOUT_US (30 * USEC_PER_SEC)
#define LINES_MAX	  40
#define LINE_LENGTH_MAX	  600
#define MANDATORY_MARK	  "! "

/* The script reads files that the service's account controls, so it gets no more privileges. */
static const char *choose_account(const char *unit, const struct profile *profile)
{
	const char *own = unit_get_string(unit, SERVICE_INTERFACE, "User");

	if (*profile->durability_user)
		return profile->durability_user;
	if (unit_get_bool(unit, "DynamicUser"))
		return "nobody";
	return *own ? own : NULL;
}

struct durability_report application_test_durability(const char *unit,
						     const struct profile *profile,
						     const struct durability_request *request)
{
	struct durability_report report = {.lines = message_keep(json_array())};
	json_auto_t *command = json_array(), *words = NULL;
	_cleanup_free_ char *output = NULL;
	char *line;

	if (!*profile->durability)
		return report;
	words = unit_list_start_words(unit);
	strings_append(command, "/bin/sh");
	strings_append(command, profile->durability);
	strings_append(command, unit);
	strings_append(command, request->data);
	(void)json_array_extend(command, words);
	report.failed = !application_run(command, choose_account(unit, profile), SCRIPT_TIMEOUT_US,
					 false, &output);
	for (char *rest = output;
	     (line = strsep(&rest, "\n")) && json_array_size(report.lines) < LINES_MAX;) {
		bool is_marked = strncmp(line, MANDATORY_MARK, strlen(MANDATORY_MARK)) == 0;

		line[strnlen(line, LINE_LENGTH_MAX)] = '\0';
		report.mandatory |= is_marked;
		if (*line)
			strings_append(report.lines,
				       line + (is_marked ? strlen(MANDATORY_MARK) : 0));
	}
	if (report.failed)
		strings_append(
			report.lines,
			message_format("Its settings are unknown, because %s has failed. Check "
				       "that its configuration is valid.",
				       profile->durability));
	return report;
}
