/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/resource/postgres/fallback.h"

#include "agent/resource/postgres/files.h"
#include "agent/resource/postgres/query.h"
#include "agent/resource/postgres/warnings.h"
#include "lib/util/hash.h"

#include <string.h>

/* Returns the administrator's settings in the syntax of postgresql.conf, and all errors. */
static const char settings_query[] =
	"SELECT string_agg(name || ' = ''' || replace(replace(replace(setting, chr(92), "
	"repeat(chr(92), 2)), '''', ''''''), chr(10), chr(92) || 'n') || '''' || chr(10), '' "
	"ORDER BY seqno) FILTER (WHERE sourcefile <> current_setting('config_file') "
	"AND sourcefile NOT LIKE '%/postgresql.auto.conf'), "
	"string_agg(concat(substring(sourcefile, '[^/]*$'), ':', sourceline, ': ') || error, '; ' "
	"ORDER BY seqno) FROM pg_file_settings";

void pg_fallback_check_config(const struct maintenance_pass *pass)
{
	static uint32_t validated;
	const char *snapshot = PG_PATH("%s/last-valid.conf", pass->instance->runtime_dir);
	const char *fallback = PG_PATH("%s/" SERVER_FALLBACK_FILE, pass->instance->runtime_dir);
	_cleanup_rows_ PGresult *rows = pg_query_rows(pass->local, settings_query, NULL);
	const char *settings = rows ? PQgetvalue(rows, 0, 0) : "";
	const char *errors = rows ? PQgetvalue(rows, 0, 1) : "";
	uint32_t sum = crc32c(crc32c(1, settings, strlen(settings)), errors, strlen(errors));
	bool active = pg_files_exist(fallback), current = rows && !active;
	struct pgdata data = pass->instance->data;

	pgdata_load_state(&data);
	if ((current && sum == validated) || data.record.state < DATA_REWOUND)
		return;
	/*
	 * pg_file_settings also reports an error for a valid change that needs a restart, so
	 * confirm any error with a separate check.
	 */
	if ((current && !*errors) || pg_server_is_admin_config_valid(pass->instance)) {
		if (current && pg_files_store(snapshot, settings, strlen(settings)) >= 0)
			validated = sum;
		(void)unlink(fallback);
		pg_warning_clear(PG_WARNING_CONFIG_ERROR);
		return;
	}
	validated = 0;
	if (!active || *errors)
		pg_warning_set(PG_WARNING_CONFIG_ERROR, "invalid configuration: %s",
			       *errors ? errors : "see the server log");
	if (!active && link(snapshot, fallback) == 0)
		pg_log_action(
			"using the last valid settings, because the configuration is invalid");
}
