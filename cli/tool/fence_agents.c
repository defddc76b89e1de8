/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Prints the table of known fence agents for the importer. */
#include "cli/tool/tools.h"

#include "include/fence_agents.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

int fence_agents_main(int, char **)
{
	static const char *const meanings[] = {
		[FENCE_OFF_POWER] = "power removed",
		[FENCE_OFF_VM_STOPPED] = "virtual machine stopped",
		[FENCE_OFF_AMBIGUOUS] = "possibly still alive",
		[FENCE_OFF_STORAGE] = "storage access cut",
		[FENCE_OFF_NOTHING] = "nothing proven",
	};
	json_t *table = check_alloc(json_object());
	int r;

	for (const struct fence_known_agent *known = fence_known_agents; known->names; known++)
		for (const char *at = known->names; *at; at += strspn(at, ", ")) {
			size_t n = strcspn(at, ",");
			_cleanup_free_ char *name = check_alloc(strndup(at, n));
			json_t *entry =
				json_pack("{s:s, s:s, s:s, s:s?}", "off", meanings[known->off],
					  "version", known->version, "behaviour", known->behaviour,
					  "advice", known->advice);

			if (json_object_set_new(table, name, entry) < 0)
				errx(EX_OSERR, "cannot allocate memory");
			at += n;
		}
	r = json_dumpf(table, stdout, JSON_COMPACT);
	json_decref(table);
	return r < 0 || fflush(stdout) != 0 ? EX_IOERR : 0;
}
