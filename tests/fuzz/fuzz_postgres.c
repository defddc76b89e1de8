/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the keeper of a PostgreSQL and the agent read of each other, and what the keeper reads of
 * files: no crash, nothing but plain text reaches a log or a configuration, and our lines stay one
 * block. */
#include "postgres/server.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_messages(const char *text)
{
	json_t *json = json_loads(text, 0, NULL);
	struct postgres_report report;
	struct postgres_clearance leave;

	if (postgres_report_from_json(json, &report) >= 0)
		assert(report.copy < COPY_STATE_COUNT_ && !strpbrk(report.problem, "\n\033"));
	if (postgres_clearance_from_json(json, &leave) >= 0)
		assert(!strpbrk(leave.other, "'\"\n ") && !strpbrk(leave.secret, "'\n:") &&
		       !strpbrk(leave.theirs[0], "'\n "));
	json_decref(json);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size), *once = NULL, *twice = NULL;
	struct data_note note;

	assert(text);
	check_messages(text);
	if (data_note_parse(text, &note) >= 0)
		assert(note.state < DATA_STATE_COUNT_);
	(void)data_history_end(text, 2);
	once = server_put_block(text, "local\n");
	twice = once ? server_put_block(once, "local\n") : NULL;
	assert(once && twice && strcmp(once, twice) == 0);
	return 0;
}
