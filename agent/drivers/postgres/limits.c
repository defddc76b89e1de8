/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/limits.h"

#include "agent/drivers/postgres/server.h"
#include "agent/drivers/postgres/warnings.h"

#include <string.h>

#define CONTROLDATA_TIMEOUT_US (20 * USEC_PER_SEC)

const char *const pg_limit_names[PG_LIMITS] = {"max_connections", "max_worker_processes",
					       "max_wal_senders", "max_prepared_transactions",
					       "max_locks_per_transaction"};

struct pg_limits pg_limits_parse_control_data(const char *text)
{
	static const char *const labels[PG_LIMITS] = {
		"\nmax_connections setting:", "\nmax_worker_processes setting:",
		"\nmax_wal_senders setting:", "\nmax_prepared_xacts setting:",
		"\nmax_locks_per_xact setting:"};
	struct pg_limits limits = {0};

	/* pg_controldata succeeds even if the checksum is wrong. */
	if (strcasestr(text, "CRC checksum does not match"))
		return limits;
	for (size_t i = 0; i < PG_LIMITS; i++) {
		const char *at = strstr(text, labels[i]);

		if (at)
			limits.value[i] = (unsigned int)strtoul(at + strlen(labels[i]), NULL, 10);
	}
	return limits;
}

struct pg_limits pg_limits_read_required(const struct pg_instance *instance)
{
	char program[PATH_MAX], text[8192] = "";
	const char *const argv[] = {program, instance->data.path, NULL};
	struct proc_output output = {.data = text, .size = sizeof text - 1};

	if (pg_server_find_program(pgdata_major_version(&instance->data), "pg_controldata",
				   program) >= 0)
		(void)proc_run_and_wait(
			&(struct proc_program){.argv = (char **)(uintptr_t)argv,
					       .timeout_us = CONTROLDATA_TIMEOUT_US},
			&output);
	return pg_limits_parse_control_data(text);
}

bool pg_limits_update_overrides(struct pg_limits *overrides, const struct pg_instance *instance)
{
	struct pg_limits next = pg_limits_read_required(instance);
	bool increased = false;

	for (size_t i = 0; i < PG_LIMITS; i++) {
		char configured[PATH_MAX] = "";

		if (next.value[i])
			pg_server_query_setting(instance, pg_limit_names[i], configured);
		if (!*configured || strtoul(configured, NULL, 10) >= next.value[i])
			next.value[i] = 0;
		if (next.value[i] <= overrides->value[i])
			continue;
		increased = true;
		pg_log_action("starting with %s = %u instead of %.10s for WAL replay",
			      pg_limit_names[i], next.value[i], configured);
	}
	*overrides = next;
	return increased;
}
