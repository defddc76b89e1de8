/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The entry point of `holdfast-postgres step`. Only this file runs as root (U50). */
#include "agent/drivers/postgres/account.h"
#include "agent/drivers/postgres/admin/step.h"
#include "lib/util/parse.h"

#include <regex.h>
#include <string.h>
#include <sys/stat.h>

static const struct {
	const char *name;
	pg_step_fn *run;
} steps[] = {
	{"check-primary", step_check_primary},	 {"check-standby", step_check_standby},
	{"save-state", step_save_state},	 {"finish-creation", step_finish_creation},
	{"get-timeline", step_get_timeline},	 {"restore-files", step_restore_files},
	{"start-server", step_start_server},	 {"drop-objects", step_drop_objects},
	{"check-settings", step_check_settings}, {"write-settings", step_write_settings},
	{"get-pending", step_get_pending},	 {"restart-server", step_restart_server},
};

/*
 * Starts the server's systemd unit. This runs as root, and the unit name comes from an unprivileged
 * user, so only the names of PostgreSQL's packaged units are accepted. If no server is running
 * afterwards, the step falls back to pg_ctl.
 */
static void start_packaged_unit(struct pg_step *step, const char *unit)
{
	const char *const argv[] = {"/bin/systemctl", "start", unit, NULL};
	regex_t pattern;
	char *error;

	if (regcomp(&pattern, "^postgresql(-[0-9]+|@[A-Za-z0-9_.-]+)?\\.service$", REG_EXTENDED) !=
	    0)
		return;
	if (regexec(&pattern, unit, 0, NULL, 0) == 0 && !step_run_program(argv, &error))
		step_add_note(step, "cannot start %s: %s", unit, error);
	regfree(&pattern);
}

static void run_step(struct pg_step *step, pg_step_fn *run)
{
	const char *run_directory = field_get_string(step->input, "run_directory");
	const char *data = step->instance.data.path;
	char errmsg[POSTGRES_TEXT_SIZE] = "cannot write to the run directory";

	if (!run || parse_object_name(step->instance.name) < 0 || step->instance.name[0] == '.' ||
	    (data ? data[0] != '/' : run != step_check_primary)) {
		step_add_problem(
			step, "received an unknown or incomplete request. Check that all nodes run "
			      "the same version of Holdfast");
		return;
	}
	if (run == step_restart_server)
		step->supervisor = postgres_connect_supervisor(run_directory, step->instance.name);
	if (run == step_start_server)
		start_packaged_unit(step, field_get_string(step->input, "unit"));
	if (pg_account_create_socket_directory(run_directory) < 0 ||
	    pg_account_enter(&step->instance, run_directory,
			     field_get_string(step->input, "admin_group"), errmsg) < 0)
		step_add_problem(step, "%s", errmsg);
	else
		run(step);
}

int step_main(void)
{
	const json_t *input = json_loadf(stdin, 0, NULL);
	struct pg_step step = {.instance = {.name = field_get_string(input, "database"),
					    .user = field_get_string(input, "user"),
					    .config_file = json_string_value(
						    json_object_get(input, "config_file")),
					    .port = (uint16_t)field_get_int(input, "port"),
					    .data.path = json_string_value(
						    json_object_get(input, "data_directory"))},
			       .input = input,
			       .output = json_pack("{s:[], s:[]}", "problems", "notes"),
			       .supervisor = -1};
	pg_step_fn *run = NULL;

	(void)umask(077);
	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
		if (field_equals(input, "step", steps[i].name))
			run = steps[i].run;
	run_step(&step, run);
	return json_dumpfd(step.output, STDOUT_FILENO, JSON_COMPACT) < 0 ? EXIT_FAILURE
									 : EXIT_SUCCESS;
}
