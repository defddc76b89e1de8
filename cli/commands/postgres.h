/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CLI_COMMANDS_POSTGRES_H
#define HF_CLI_COMMANDS_POSTGRES_H

/*
 * Shared by the `holdfast postgres` commands. They consist of named steps, such as
 * "check-settings", that the agents run on the database's nodes (docs/design/postgres-admin.md).
 */

#include "cli/call.h"
#include "cli/text.h"
#include "include/cluster.h"
#include "include/status.h"

#define POSTGRES_POLL_MS 100

struct postgres_command {
	struct cli *cli;
	const char *name;	      /* Name of the database. */
	const char *self;	      /* The node whose agent `cli` calls. */
	const char *nodes[NODES_MAX]; /* The database's nodes, primary first. */
	size_t n_nodes;
	json_t *input;	  /* JSON parameters that are passed to every step. */
	json_t *problems; /* Array of error messages, each of which includes a node name. */
};

/*
 * Initializes a command for the database `name`. `name` and `status` must outlive the returned
 * struct.
 */
struct postgres_command postgres_begin_command(struct cli *cli, const char *name,
					       const json_t *status);
void postgres_add_node(struct postgres_command *command, const char *node);
void postgres_add_problem(struct postgres_command *command, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
static inline size_t postgres_count_problems(const struct postgres_command *command)
{
	return json_array_size(command->problems);
}
/*
 * Asks the agent on command->nodes[node] to run the administration step named `step`. Appends the
 * step's errors to command->problems and prints its progress messages. Takes ownership of `input`,
 * which may be NULL. Returns the JSON output, or NULL if the step did not run. The output is
 * untrusted, because the step runs as the PostgreSQL user.
 */
json_t *postgres_run_step(struct postgres_command *command, size_t node, const char *step,
			  json_t *input);
/* Prints all problems, followed by `outcome`, and exits with CLI_FAILED. */
_Noreturn void postgres_fail_exit(const struct postgres_command *command, const char *error_id,
				  const char *outcome);
/* Returns the database's entry in the status, or exits with an error. */
const json_t *postgres_require_database(struct cli *cli, const json_t *status, const char *name);

#define postgres_print_progress(command, ...) \
	(text_printf(cli_progress_stream((command)->cli), __VA_ARGS__), (void)fflush(NULL))

#endif
