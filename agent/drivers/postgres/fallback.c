/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/fallback.h"

#include "agent/drivers/postgres/files.h"
#include "agent/drivers/postgres/query.h"
#include "agent/drivers/postgres/warnings.h"
#include "lib/util/file.h"
#include "lib/util/hash.h"

#include <string.h>

#define FILE_MAX (16 << 20)

#define AUTO_CONF(instance)	     PG_PATH("%s/postgresql.auto.conf", (instance)->data.path)
#define AUTO_CONF_SNAPSHOT(instance) PG_PATH("%s/last-valid.auto.conf", (instance)->runtime_dir)
/* This file is beside the data directory, so that a base backup does not copy it. */
#define AUTO_CONF_REJECTED(instance) PG_PATH("%s.invalid.auto.conf", (instance)->data.path)

/* Returns the administrator's settings in the syntax of postgresql.conf, and all errors. */
static const char settings_query[] =
	"SELECT string_agg(name || ' = ''' || replace(replace(replace(setting, chr(92), "
	"repeat(chr(92), 2)), '''', ''''''), chr(10), chr(92) || 'n') || '''' || chr(10), '' "
	"ORDER BY seqno) FILTER (WHERE sourcefile <> current_setting('config_file') "
	"AND sourcefile NOT LIKE '%/postgresql.auto.conf'), "
	"string_agg(concat(substring(sourcefile, '[^/]*$'), ':', sourceline, ': ') || error, '; ' "
	"ORDER BY seqno) FROM pg_file_settings";

/* Returns the text of a file, which the caller frees, or NULL if the file cannot be read. */
static char *load_text(const char *path)
{
	char *text = NULL;
	size_t n;

	return file_load(path, FILE_MAX, &text, &n, NULL) < 0 ? NULL : text;
}

static bool has_text(const char *path, const char *expected)
{
	_cleanup_free_ char *text = load_text(path);

	return text && strcmp(text, expected) == 0;
}

/*
 * Replaces postgresql.auto.conf, whose content is `text`, with its snapshot if it is the cause of
 * the errors. The server always reads this file, so no include can take its place.
 */
static void restore_auto_conf(const struct maintenance_pass *pass, const char *text,
			      const char *snapshot)
{
	const struct pg_instance *instance = pass->instance;
	_cleanup_free_ char *valid = load_text(AUTO_CONF_SNAPSHOT(instance));

	if (!valid || strcmp(valid, text) == 0 || pg_server_is_config_valid(instance, snapshot) ||
	    !has_text(AUTO_CONF(instance), text) ||
	    pg_files_store(AUTO_CONF_REJECTED(instance), text, strlen(text)) < 0 ||
	    pg_files_store(AUTO_CONF(instance), valid, strlen(valid)) < 0)
		return;
	pg_log_action("restored the last valid postgresql.auto.conf, because the current one is "
		      "invalid");
	/* The server may have ignored a reload that Holdfast requested in the meantime. */
	(void)pg_query_run(pass->local, "SELECT pg_reload_conf()", NULL);
}

static bool save_snapshots(const struct pg_instance *instance, const char *snapshot,
			   const char *settings, const char *auto_conf)
{
	/* If postgresql.auto.conf has changed meanwhile, `auto_conf` has not been validated. */
	return pg_files_store(snapshot, settings, strlen(settings)) >= 0 &&
	       (!auto_conf ||
		(has_text(AUTO_CONF(instance), auto_conf) &&
		 pg_files_store(AUTO_CONF_SNAPSHOT(instance), auto_conf, strlen(auto_conf)) >= 0));
}

static void warn_if_auto_conf_was_rejected(const struct pg_instance *instance)
{
	const char *path = AUTO_CONF_REJECTED(instance);

	if (pg_files_exist(path))
		pg_warning_set(
			PG_WARNING_CONFIG_ERROR,
			"an invalid postgresql.auto.conf was set aside. Review and delete %s",
			basename(path));
	else
		pg_warning_clear(PG_WARNING_CONFIG_ERROR);
}

static uint32_t checksum_text(uint32_t sum, const char *text)
{
	return text ? crc32c(sum, text, strlen(text)) : sum;
}

void pg_fallback_check_config(const struct maintenance_pass *pass)
{
	static uint32_t validated;
	const struct pg_instance *instance = pass->instance;
	const char *snapshot = PG_PATH("%s/last-valid.conf", instance->runtime_dir);
	const char *fallback = PG_PATH("%s/" SERVER_FALLBACK_FILE, instance->runtime_dir);
	_cleanup_free_ char *auto_conf = load_text(AUTO_CONF(instance));
	_cleanup_rows_ PGresult *rows = pg_query_rows(pass->local, settings_query, NULL);
	const char *settings = rows ? PQgetvalue(rows, 0, 0) : "";
	const char *errors = rows ? PQgetvalue(rows, 0, 1) : "";
	uint32_t sum = checksum_text(checksum_text(checksum_text(1, settings), errors), auto_conf);
	bool active = pg_files_exist(fallback), current = rows && !active;
	struct pgdata data = instance->data;
	char admin_config[PATH_MAX];

	pgdata_load_state(&data);
	if (data.record.state < DATA_REWOUND)
		return;
	pg_server_find_config_file(instance, admin_config);
	/*
	 * pg_file_settings also reports an error for a valid change that needs a restart, so
	 * confirm any error with a separate check.
	 */
	if ((current && (sum == validated || !*errors)) ||
	    pg_server_is_config_valid(instance, admin_config)) {
		if (current && sum != validated &&
		    save_snapshots(instance, snapshot, settings, auto_conf))
			validated = sum;
		(void)unlink(fallback);
		warn_if_auto_conf_was_rejected(instance);
		return;
	}
	validated = 0;
	if (!active || *errors)
		pg_warning_set(PG_WARNING_CONFIG_ERROR, "invalid configuration: %s",
			       *errors ? errors : "see the server log");
	if (!active && link(snapshot, fallback) == 0)
		pg_log_action(
			"using the last valid settings, because the configuration is invalid");
	if (auto_conf)
		restore_auto_conf(pass, auto_conf, snapshot);
}
