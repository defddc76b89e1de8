/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Helpers for the `holdfast postgres` commands, and the clients of `create` and `promote`. */
#include "cli/commands/postgres.h"

#include "cli/operation.h"
#include "include/ipc/postgres.h"

#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#define FAILURE_TIMEOUT_US (30 * USEC_PER_SEC)

struct postgres_command postgres_begin_command(struct cli *cli, const char *name,
					       const json_t *status)
{
	return (struct postgres_command){.cli = cli,
					 .name = name,
					 .self = field_get_string(status, "self"),
					 .input = json_pack("{s:[]}", "nodes"),
					 .problems = json_array()};
}

void postgres_add_node(struct postgres_command *command, const char *node)
{
	if (command->n_nodes == NODES_MAX)
		return;
	command->nodes[command->n_nodes++] = node;
	(void)json_array_append_new(json_object_get(command->input, "nodes"), json_string(node));
}

void postgres_add_problem(struct postgres_command *command, const char *format, ...)
{
	char text[1200];
	va_list args;

	va_start(args, format);
	(void)vsnprintf(text, sizeof text, format, args);
	va_end(args);
	if (json_array_append_new(command->problems, status_string_to_json(text)) < 0)
		cli_fail_exit(command->cli, CLI_FAILED, "OutOfMemory", "out of memory");
}

json_t *postgres_run_step(struct postgres_command *command, size_t node, const char *step,
			  json_t *input)
{
	struct cli target = cli_copy_nonfatal(command->cli);
	const char *name = command->nodes[node];
	const json_t *text;
	json_t *output;

	target.json = false; /* Standard output is reserved for the final result. */
	if (strcmp(name, command->self) != 0)
		target.host = name;
	input = input ? input : json_object();
	(void)json_object_update(input, command->input);
	output = json_object_get(call_agent(&target, "DatabaseStep",
					    json_pack("{s:s, s:s, s:o}", "database", command->name,
						      "step", step, "input", input),
					    POSTGRES_STEP_TIMEOUT_US + CALL_TIMEOUT_US),
				 "output");
	if (!output && target.failure == CLI_DENIED)
		cli_fail_exit(command->cli, CLI_DENIED, "PermissionDenied",
			      "run this command as root");
	if (!output)
		postgres_add_problem(command, "%s: the node did not complete the step %s", name,
				     step);
	field_each (text, output, "problems")
		postgres_add_problem(command, "%s: %s", name,
				     json_is_string(text) ? json_string_value(text)
							  : "invalid output");
	field_each (text, output, "notes")
		postgres_print_progress(command, "%s: %s\n", name, json_string_value(text));
	return output;
}

void postgres_fail_exit(const struct postgres_command *command, const char *error_id,
			const char *outcome)
{
	struct cli *cli = command->cli;

	for (size_t i = 0; i < postgres_count_problems(command); i++)
		text_printf(cli->err, "%s\n",
			    json_string_value(json_array_get(command->problems, i)));
	if (cli->json)
		(void)cli_print_json(cli,
				     json_pack("{s:{s:s, s:s}, s:O}", "error", "name", error_id,
					       "message", outcome, "problems", command->problems));
	cli->json = false;
	cli_fail_exit(cli, CLI_FAILED, error_id, "%s", outcome);
}

const json_t *postgres_require_database(struct cli *cli, const json_t *status, const char *name)
{
	const json_t *database = field_find_by_name(status, "databases", name);

	if (!database)
		cli_fail_exit(cli, CLI_FAILED, "NoSuchDatabase",
			      "there is no database '%s'. To list them: holdfast postgres list",
			      name);
	return database;
}

/* The planner cannot read the terminal, and has no working directory of the user's. */
enum cli_exit cli_postgres_create(struct cli *cli, const struct cli_args *args)
{
	const char *address = cli_option_value(args, "address");
	const char *data = cli_option_value(args, "data-directory");
	_cleanup_free_ char *cwd = data && data[0] != '/' ? get_current_dir_name() : NULL;
	uint64_t timeout_us = cli_option_duration_us(cli, args, "timeout", FAILURE_TIMEOUT_US);
	char typed[128] = "";
	json_t *input;

	if (!address && cli->interactive && !cli->host &&
	    !field_find_by_name(call_get_status(cli), "databases", args->arg[0] ?: "db")) {
		fputs("Floating IP for clients of the database, such as 10.0.0.100/24: ", cli->err);
		fflush(cli->err);
		if (fgets(typed, sizeof typed, cli->in))
			typed[strcspn(typed, " \t\r\n")] = '\0';
	}
	input = json_pack("{s:o, s:I}", "address", status_string_to_json(address ?: typed),
			  "timeout_us", (json_int_t)timeout_us);
	if (data &&
	    json_object_set_new(input, "data_directory",
				cwd ? json_sprintf("%s/%s", cwd, data) : json_string(data)) < 0)
		cli_usage_error(cli, "--data-directory must be valid UTF-8");
	return cli_run_operation_with_input(cli, args, input);
}

enum cli_exit cli_postgres_promote(struct cli *cli, const struct cli_args *args)
{
	(void)postgres_require_database(cli, call_get_status(cli), args->arg[0]);
	return cli_volume_promote_stale_replica(cli, args);
}
