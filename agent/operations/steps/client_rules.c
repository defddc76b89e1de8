/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * PostgreSQL's rules for clients, which replication does not carry (G16f). The server's account can
 * move them with hba_file, so root looks only in the directory of postgresql.conf.
 */
#include "agent/operations/steps/standby.h"

#include <string.h>

#define QUERY_TIMEOUT_US (10 * USEC_PER_SEC)

static const char *get_setting(const struct standby *s, const char *name)
{
	return field_get_string(s->following.database, name);
}

static bool read_data_file(const struct standby *s, const char *name, struct content *ret)
{
	return entry_read_path(s, message_format("%s/%s", get_setting(s, "data_directory"), name),
			       ret)
		       .type == ENTRY_FILE;
}

/* As the driver finds it: the configured one, Debian's, or the data directory. */
static const char *find_directory(const struct standby *s)
{
	const char *data = get_setting(s, "data_directory"), *file = get_setting(s, "config_file");
	_cleanup_(content_free) struct content version = {0};
	const char *debian;

	if (*file)
		return message_format("%.*s", (int)(basename(file) - file) - 1, file);
	if (!read_data_file(s, "PG_VERSION", &version))
		return data;
	debian = message_format("/etc/postgresql/%lu/%s", strtoul(version.data, NULL, 10),
				basename(data));
	return access(message_format("%s/postgresql.conf", debian), F_OK) == 0 ? debian : data;
}

json_t *client_rules_list(const struct standby *s)
{
	const char *directory = find_directory(s),
		   *rules = message_format("%s/pg_hba.conf", directory);

	if (entry_read_path(s, rules, NULL).type == ENTRY_ABSENT)
		return json_array();
	return json_pack("[s, s+]", rules, directory, "/pg_ident.conf");
}

/* Returns the first line of the result, or NULL. The fourth and fifth lines name the socket. */
static const char *run_query(const struct standby *s, const char *query)
{
	_cleanup_(content_free) struct content pid_file = {0};
	_cleanup_free_ char *output = NULL;
	const char *lines[5] = {0};
	json_auto_t *command = NULL;
	char *rest;

	if (!read_data_file(s, "postmaster.pid", &pid_file))
		return NULL;
	rest = pid_file.data;
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
		lines[i] = strsep(&rest, "\n");
	command = json_pack("[s, s, s, s, s, s, s, s, s, s]", "/usr/bin/psql", "-XAtw", "-p",
			    lines[3], "-h", lines[4], "-d", "postgres", "-c", query);
	if (!command ||
	    !application_run(command, get_setting(s, "user"), QUERY_TIMEOUT_US, false, &output))
		return NULL;
	return message_format("%.*s", (int)strcspn(output, "\n"), output);
}

enum test_result client_rules_test(const struct standby *s)
{
	/* A rule that can never match has an error too, but is loaded. */
	const char *rules = run_query(s, "SELECT count(*) > 0 AND bool_and(type IS NOT NULL) "
					 "FROM pg_catalog.pg_hba_file_rules");
	/* PostgreSQL 14 lacks this view. */
	const char *maps =
		run_query(s, "SELECT count(error) = 0 FROM pg_catalog.pg_ident_file_mappings");

	if (!rules)
		return TEST_INCONCLUSIVE;
	return strcmp(rules, "t") == 0 && strcmp(maps ?: "t", "t") == 0 ? TEST_PASSED : TEST_FAILED;
}

void client_rules_reload(const struct standby *s)
{
	(void)run_query(s, "SELECT pg_catalog.pg_reload_conf()");
}
