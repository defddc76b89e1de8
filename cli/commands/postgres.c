/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The clients of `holdfast postgres create` and `promote`. */
#include "cli/call.h"
#include "cli/operation.h"
#include "include/status.h"

#include <string.h>
#include <unistd.h>

/* The planner cannot read the terminal, and has no working directory of the user's. */
enum cli_exit cli_postgres_create(struct cli *cli, const struct cli_args *args)
{
	const char *address = cli_option_value(args, "address");
	const char *data = cli_option_value(args, "data-directory");
	_cleanup_free_ char *cwd = data && data[0] != '/' ? get_current_dir_name() : NULL;
	char typed[128] = "";
	json_t *input;

	if (!address && cli->interactive && !cli->host &&
	    !field_find_by_name(call_get_status(cli), "databases", args->arg[0] ?: "db")) {
		fputs("Floating IP for clients of the database, such as 10.0.0.100/24: ", cli->err);
		fflush(cli->err);
		if (fgets(typed, sizeof typed, cli->in))
			typed[strcspn(typed, " \t\r\n")] = '\0';
	}
	input = json_pack("{s:o}", "address", status_string_to_json(address ?: typed));
	if (data &&
	    json_object_set_new(input, "data_directory",
				cwd ? json_sprintf("%s/%s", cwd, data) : json_string(data)) < 0)
		cli_usage_error(cli, "--data-directory must be valid UTF-8");
	return cli_run_operation_with_input(cli, args, input);
}

enum cli_exit cli_postgres_promote(struct cli *cli, const struct cli_args *args)
{
	if (!field_find_by_name(call_get_status(cli), "databases", args->arg[0]))
		cli_fail_exit(cli, CLI_FAILED, "NoSuchDatabase",
			      "there is no database '%s'. To list them: holdfast postgres list",
			      args->arg[0]);
	return cli_volume_promote_stale_replica(cli, args);
}
