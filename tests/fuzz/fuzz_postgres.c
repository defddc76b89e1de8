/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the messages between the PostgreSQL supervisor and the daemon, and the files that the
 * supervisor reads. The parsers must not crash, only plain text may reach a log or a configuration
 * file, and the lines that Holdfast adds to a file must remain a single block.
 */
#include "agent/drivers/postgres/archive.h"
#include "agent/drivers/postgres/files.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_ipc_messages(const char *text)
{
	json_t *json = json_loads(text, 0, NULL);
	struct postgres_report report;
	struct postgres_directive directive;

	if (postgres_report_from_json(json, &report) >= 0)
		assert(report.replica_state < REPLICA_STATE_COUNT_ &&
		       !strpbrk(report.problem, "\n\033"));
	if (postgres_directive_from_json(json, &directive) >= 0)
		assert(!strpbrk(directive.peer, "'\"\n ") && !strpbrk(directive.secret, "'\n:") &&
		       !strpbrk(directive.peer_addresses[0], "'\n "));
	json_decref(json);
}

static void fuzz_archive_names(const char *text)
{
	struct archive_backlog backlog;
	struct wal_segment segment;
	char name[WAL_NAME_SIZE];

	if (pg_archive_parse_backlog(text, &backlog))
		assert(!strchr(backlog.names, '/'));
	if (!pg_files_parse_segment(text, 16 << 20, &segment))
		return;
	pg_files_format_segment(segment, 16 << 20, name);
	assert(strcmp(name, text) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size), *once = NULL, *twice = NULL;
	struct pgdata_record note;

	assert(text);
	fuzz_ipc_messages(text);
	fuzz_archive_names(text);
	if (pgdata_parse_record(text, &note) >= 0)
		assert(note.state < DATA_STATE_COUNT_);
	(void)pgdata_find_timeline_end(text, 2);
	(void)pgdata_parse_history(text);
	once = pg_server_replace_hba_block(text, "local\n");
	twice = once ? pg_server_replace_hba_block(once, "local\n") : NULL;
	assert(once && twice && strcmp(once, twice) == 0);
	return 0;
}
