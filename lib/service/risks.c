/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/service/risks.h"

bool risks_describe(const char *unit, const json_t *nodes, struct durability_report *reports,
		    json_t *lines)
{
	const size_t n = json_array_size(nodes);
	bool mandatory = false;
	const char *line;

	for (size_t i = 0; i < n; i++)
		if (!reports[i].present)
			reports[i].lines = message_keep(json_pack(
				"[s]", "Its settings are unknown, because the node has not "
				       "tested them. Upgrade Holdfast there."));
	for (size_t i = 0; i < n; i++) {
		const char *names = strings_get(nodes, i);

		mandatory |= reports[i].mandatory;
		if (!json_array_size(reports[i].lines))
			continue;
		for (size_t k = i + 1; k < n; k++) {
			if (!json_equal(reports[i].lines, reports[k].lines))
				continue;
			names = message_format("%s and %s", names, strings_get(nodes, k));
			reports[k].lines = NULL;
		}
		strings_append(lines, message_format("%s on %s:", unit, names));
		each_string (line, reports[i].lines)
			strings_append(lines, message_format("  %s", line));
	}
	return mandatory;
}
